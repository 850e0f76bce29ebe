/* SPDX-License-Identifier: Apache-2.0
 *
 * record_page.c -- chooses a range of offsets in each partition, reads the ranges, and merges them
 * by time.
 *
 * A log is read forward only.  So the newest records are those of the last offsets, and when these
 * exceed the budget, a further attempt takes fewer offsets.  It takes more when markers or
 * compaction leave too few records.  A follower of a busy topic gets a sample from one small fetch,
 * so its cost does not grow with the traffic.
 *
 * A search is a reading forward with a filter.  It ends with its budget like any other, and the
 * HTTP client goes on from there, so the broker keeps no state and a search needs no stop.
 *
 * Records below the last stable offset are fetched with read_committed, which names the aborted
 * transactions.  For the others, the leaders name the open transactions.
 */
#include "admin/api/record_page.h"

#include "admin/api/record_query.h"
#include "admin/api/record_range.h"
#include "admin/api/topic_client.h"
#include "base/memory.h"
#include "broker/partition/partition_scatter.h"
#include "io/clock.h"

#include <string.h>

#define FETCHED_BYTES_MAX (16 << 20) /* these three for one attempt */
#define UNPACKED_BYTES_MAX (64 << 20)
#define KEPT_BYTES_MAX (16 << 20)
#define FETCH_BYTES (4 << 20)
#define SAMPLE_BYTES (256 << 10)
#define PARTITION_BYTES_FIRST (32 << 10)
#define PARTITION_BYTES_MAX (2 << 20)
#define FETCHES_MAX 64
#define FETCHING_S 8 /* no further fetch begins later */
#define LIMIT_DIVISOR 8
#define WIDENING 4

struct reading {
    struct record_query query;
    struct topic_client client;
    struct record_budget budget;
    struct record_decoder decoder;
    bool is_forward;
    bool is_sample;
    bool fetches_stable; /* the running fetch is one with read_committed */
    int64_t deadline_s;
    int64_t offset_count;                      /* between lows and highs */
    int64_t lows[RECORD_QUERY_PARTITIONS_MAX]; /* the bounds that log and query set */
    int64_t highs[RECORD_QUERY_PARTITIONS_MAX];
    int64_t starts[RECORD_QUERY_PARTITIONS_MAX]; /* of the logs */
    int64_t ends[RECORD_QUERY_PARTITIONS_MAX];
    int64_t stables[RECORD_QUERY_PARTITIONS_MAX];                 /* the last stable offsets */
    struct record_batches held_back[RECORD_QUERY_PARTITIONS_MAX]; /* with the open transactions */
    struct record_range ranges[RECORD_QUERY_PARTITIONS_MAX];
};

static int64_t now_s(void)
{
    return io_monotonic_ms() / 1000;
}

static int64_t clamp(int64_t value, int64_t min, int64_t max)
{
    return value > max ? max : value < min ? min : value;
}

static bool has_failed(const struct reading *reading, uint32_t position)
{
    return reading->client.errors[position] != WIRE_ERROR_NONE;
}

/* ---- Reading ---- */

static void find_bounds(struct reading *reading)
{
    struct record_query *query = &reading->query;
    topic_client_find_offsets(&reading->client, OFFSET_EARLIEST, reading->starts);
    topic_client_find_offsets(&reading->client, OFFSET_LATEST, reading->ends);
    topic_client_find_stable_offsets(&reading->client, reading->stables);
    if (query->position == RECORDS_FROM_TIME) {
        topic_client_find_offsets(&reading->client, query->time_ms, query->offsets);
    }
    for (uint32_t i = 0; i < reading->client.count; i++) {
        if (has_failed(reading, i)) {
            continue;
        }
        int64_t end = reading->ends[i];
        int64_t start = clamp(reading->starts[i], 0, end);
        bool is_given = query->offsets[i] >= 0;
        int64_t given = is_given ? clamp(query->offsets[i], start, end) : end;
        bool is_low = reading->is_forward || (query->position == RECORDS_FOLLOW && is_given);
        reading->lows[i] = is_low ? given : start;
        reading->highs[i] = is_low ? end : given;
        reading->offset_count += reading->highs[i] - reading->lows[i];
    }
}

static void take_open_transaction(void *context, uint32_t position,
                                  const struct describe_producers_response_producer_state *producer)
{
    struct record_batches *held = &((struct reading *)context)->held_back[position];
    size_t count = held->transaction_count++;
    if ((count & (count - 1)) == 0) {
        held->transactions =
            memory_reallocate(held->transactions, (2 * count + 1) * sizeof *held->transactions);
    }
    held->transactions[count] = (struct fetch_response_aborted_transaction){
        producer->producer_id, producer->current_txn_start_offset};
}

/* A leader that does not tell them still gives its records, which then show as held back. */
static void find_open_transactions(struct reading *reading)
{
    int64_t wanted[RECORD_QUERY_PARTITIONS_MAX];
    enum wire_error errors[RECORD_QUERY_PARTITIONS_MAX];
    struct topic_client client = reading->client;
    client.errors = memcpy(errors, client.errors, client.count * sizeof *errors);
    for (uint32_t i = 0; i < client.count; i++) {
        wanted[i] = reading->stables[i] < reading->highs[i] ? 0 : -1;
    }
    topic_client_find_transactions(
        &client, &(struct topic_transactions){wanted, take_open_transaction, reading});
}

static void begin_attempt(struct reading *reading, int64_t limit)
{
    reading->budget = (struct record_budget){
        .limit = (size_t)limit,
        .shown_bytes = (size_t)reading->query.shown_bytes,
        .fetched_bytes = FETCHED_BYTES_MAX,
        .unpacked_bytes = UNPACKED_BYTES_MAX,
        .kept_bytes = KEPT_BYTES_MAX,
        .filter = reading->query.filter,
        .decoder = reading->decoder.source != NULL ? &reading->decoder : NULL,
    };
    for (uint32_t i = 0; i < reading->client.count; i++) {
        int64_t low = reading->lows[i];
        int64_t high = reading->highs[i];
        int64_t part =
            reading->is_sample ? 1 + limit * (high - low) / reading->offset_count : limit;
        int64_t from = reading->is_forward ? low : clamp(high - clamp(part, 1, limit), low, high);
        json_decref(reading->ranges[i].records);
        reading->ranges[i] = (struct record_range){reading->client.first + (int32_t)i, from, from,
                                                   high, json_array()};
    }
}

static void take_batches(void *context, uint32_t position,
                         struct fetch_response_partition_data *data)
{
    struct reading *reading = context;
    struct record_batches batches = reading->held_back[position];
    batches.bytes = (struct wire_bytes){data->records.data, data->records.length};
    batches.is_held_back = !reading->fetches_stable;
    if (!batches.is_held_back) {
        batches.transactions = data->aborted_transactions;
        batches.transaction_count = (size_t)clamp(data->aborted_transactions_count, 0, INT32_MAX);
    }
    record_range_take(&reading->ranges[position], &reading->budget, batches);
}

static bool needs_records(const struct reading *reading, uint32_t position)
{
    return !has_failed(reading, position) &&
           !record_range_is_complete(&reading->ranges[position], &reading->budget);
}

/* Fetches for the ranges that stand on one side of their last stable offset. */
static void fetch_ranges(struct reading *reading, int32_t partition_bytes, bool is_stable)
{
    int64_t offsets[RECORD_QUERY_PARTITIONS_MAX];
    for (uint32_t i = 0; i < reading->client.count; i++) {
        int64_t next = reading->ranges[i].next;
        offsets[i] =
            needs_records(reading, i) && (next < reading->stables[i]) == is_stable ? next : -1;
    }
    reading->fetches_stable = is_stable;
    topic_client_fetch(&reading->client,
                       &(struct topic_fetch){offsets, partition_bytes,
                                             reading->is_sample ? SAMPLE_BYTES : FETCH_BYTES,
                                             take_batches, reading, is_stable});
}

/* Returns false when a limit has ended the reading before all ranges were complete. */
static bool read_ranges(struct reading *reading)
{
    int32_t partition_bytes = PARTITION_BYTES_FIRST;
    for (uint32_t fetches = 0;; fetches++) {
        bool are_complete = true;
        for (uint32_t i = 0; i < reading->client.count; i++) {
            are_complete = are_complete && !needs_records(reading, i);
        }
        if (are_complete || fetches == (reading->is_sample ? 1 : FETCHES_MAX) ||
            record_budget_is_spent(&reading->budget) ||
            (fetches > 0 && now_s() > reading->deadline_s)) {
            return are_complete;
        }
        fetch_ranges(reading, partition_bytes, true);
        fetch_ranges(reading, partition_bytes, false);
        partition_bytes *= partition_bytes < PARTITION_BYTES_MAX ? 4 : 1;
    }
}

/* Reads further back, once, when a range has offsets without records.  Keeps the earlier result
 * when that exceeds the budget. */
static void widen_ranges(struct reading *reading, int64_t limit)
{
    struct record_range narrow[RECORD_QUERY_PARTITIONS_MAX];
    bool is_short = false;
    for (uint32_t i = 0; i < reading->client.count; i++) {
        narrow[i] = reading->ranges[i];
        is_short = is_short || (!has_failed(reading, i) && narrow[i].from > reading->lows[i] &&
                                json_array_size(narrow[i].records) < (size_t)limit);
    }
    if (!is_short) {
        return;
    }
    for (uint32_t i = 0; i < reading->client.count; i++) {
        reading->ranges[i].records = NULL;
    }
    begin_attempt(reading, limit * WIDENING);
    bool is_complete = read_ranges(reading);
    for (uint32_t i = 0; i < reading->client.count; i++) {
        json_decref(is_complete ? narrow[i].records : reading->ranges[i].records);
        reading->ranges[i] = is_complete ? reading->ranges[i] : narrow[i];
    }
}

/* Returns false when the records are fewer than the query has asked for, because of a limit. */
static bool read_records(struct reading *reading)
{
    int64_t limit = reading->query.limit;
    reading->deadline_s = now_s() + FETCHING_S;
    reading->is_sample = reading->query.position == RECORDS_FOLLOW && reading->offset_count > limit;
    for (;; limit = (limit + LIMIT_DIVISOR - 1) / LIMIT_DIVISOR) {
        begin_attempt(reading, limit);
        bool is_complete = read_ranges(reading);
        if (is_complete && !reading->is_forward && !reading->is_sample &&
            limit == reading->query.limit) {
            widen_ranges(reading, limit);
        }
        if (is_complete || reading->is_forward || reading->is_sample || limit == 1) {
            return is_complete && limit == reading->query.limit && !reading->is_sample;
        }
    }
}

/* ---- The response ---- */

static int64_t number_of(const json_t *record, const char *name)
{
    return json_integer_value(json_object_get(record, name));
}

/* Returns the position of the record that a range gives next. */
static size_t head_of(const struct reading *reading, const json_t *records)
{
    return reading->is_forward ? 0 : json_array_size(records) - 1;
}

/* Moves records from the ranges into one list, oldest first.  Each partition keeps its order, also
 * where its times do not ascend. */
static json_t *merge_ranges(struct reading *reading)
{
    json_t *merged = json_array();
    while (json_array_size(merged) < (size_t)reading->query.limit) {
        json_t *best = NULL;
        int64_t best_ms = 0;
        for (uint32_t i = 0; i < reading->client.count; i++) {
            json_t *records = reading->ranges[i].records;
            if (json_array_size(records) == 0 || has_failed(reading, i)) {
                continue;
            }
            int64_t ms = number_of(json_array_get(records, head_of(reading, records)), "time_ms");
            if (best == NULL || (reading->is_forward ? ms < best_ms : ms >= best_ms)) {
                best = records;
                best_ms = ms;
            }
        }
        if (best == NULL) {
            break;
        }
        json_array_insert(merged, reading->is_forward ? json_array_size(merged) : 0,
                          json_array_get(best, head_of(reading, best)));
        json_array_remove(best, head_of(reading, best));
    }
    return merged;
}

/* Tells after the merge which offsets the response covers, so that the next page leaves no gap. */
static json_t *describe_partition(const struct reading *reading, uint32_t position)
{
    const struct record_range *range = &reading->ranges[position];
    if (has_failed(reading, position)) {
        json_int_t given = reading->query.offsets[position];
        return json_pack("{si sI sI ss}", "partition", range->partition, "from", given, "to", given,
                         "error", topic_client_error_text(reading->client.errors[position]));
    }
    const json_t *left = json_array_get(range->records, head_of(reading, range->records));
    json_int_t from = range->from;
    json_int_t to = range->to;
    if (reading->is_forward) {
        to = left != NULL ? number_of(left, "offset") : range->next;
    } else if (range->next < range->to) {
        from = to;
    } else if (left != NULL) {
        from = number_of(left, "offset") + 1;
    }
    return json_pack("{si sI sI sI sI}", "partition", range->partition, "from", from, "to", to,
                     "start_offset", (json_int_t)reading->starts[position], "end_offset",
                     (json_int_t)reading->ends[position]);
}

static struct page answer(struct reading *reading, bool is_complete)
{
    enum wire_error error = topic_client_common_error(&reading->client);
    if (error != WIRE_ERROR_NONE) {
        return topic_client_error_page(error, wire_string_from(NULL));
    }
    json_t *records = merge_ranges(reading);
    json_t *partitions = json_array();
    for (uint32_t i = 0; i < reading->client.count; i++) {
        json_array_append_new(partitions, describe_partition(reading, i));
    }
    return page_of_json(MHD_HTTP_OK, json_pack("{so so sb}", "records", records, "partitions",
                                               partitions, "limited", !is_complete));
}

static const char *find_parameter(const void *request, const char *name)
{
    return page_parameter(request, name);
}

struct page record_page_serve(const struct page_request *request)
{
    struct reading reading = {.decoder.source = request->schemas};
    reading.decoder.is_readable =
        wire_string_equal(wire_string_from(page_parameter(request, "readable")), "true");
    const struct record_query *query = &reading.query;
    const char *problem = record_query_read(&reading.query, find_parameter, request);
    if (problem != NULL) {
        return page_of_error(MHD_HTTP_BAD_REQUEST, problem);
    }
    reading.is_forward =
        query->position == RECORDS_FROM_OFFSET || query->position == RECORDS_FROM_TIME;
    topic_client_open(&reading.client, request, query->topic, NULL, (int32_t)query->first_partition,
                      (uint32_t)query->partition_count);
    find_bounds(&reading);
    find_open_transactions(&reading);
    struct page page = answer(&reading, read_records(&reading));
    for (uint32_t i = 0; i < reading.client.count; i++) {
        json_decref(reading.ranges[i].records);
        memory_free(reading.held_back[i].transactions);
    }
    record_decoder_end(&reading.decoder);
    topic_client_close(&reading.client);
    return page;
}
