/* SPDX-License-Identifier: Apache-2.0
 *
 * api_list_transactions.c -- ListTransactions (KIP-664): the transactional ids that this broker
 * coordinates and the client may see, filtered by state, producer id, duration and pattern.
 *
 * Locality: the shard of the request; collect() on every shard.
 */
#include "base/array.h"
#include "broker/access/access.h"
#include "broker/api/api.h"
#include "broker/api/coordinator_fan.h"
#include "broker/coordinator/coordinator.h"
#include "broker/coordinator/txn_coordinator.h"
#include "broker/state/broker_shard.h"
#include "pattern/pattern.h"
#include "wire/list_transactions.h"

#include <stdlib.h>
#include <string.h>

/* A pattern is refused when one id could take this many steps.  It is also refused when all ids so
 * far could, and matching has in fact held the shard for MATCH_NS_MAX. */
#define MATCH_STEPS_MAX (1u << 24)
#define MATCH_NS_MAX (200 * 1000000ull)

typedef struct list_transactions_response_transaction_state listed_id;

struct listing_share {
    struct coordinator_share share; /* first */
    listed_id *ids;                 /* on the heap; their names are in the ask's arena */
    size_t count;
    size_t capacity;
    bool is_loading;
    bool is_cut;
};

struct listing {
    struct coordinator_fan fan;
    struct list_transactions_request body; /* producer ids sorted */
    struct list_transactions_response response;
    uint32_t statuses; /* a bit for each wanted one */
};

static int compare_producer_ids(const void *left, const void *right)
{
    int64_t left_id = *(const int64_t *)left;
    int64_t right_id = *(const int64_t *)right;
    return (left_id > right_id) - (left_id < right_id);
}

static bool passes_filters(const struct listing *listing, const struct txn_summary *summary,
                           int64_t wall_ms)
{
    const struct list_transactions_request *body = &listing->body;
    return (listing->statuses >> summary->status & 1) != 0 &&
           (body->duration_filter < 0 || wall_ms - summary->start_ms > body->duration_filter) &&
           (body->producer_id_filters_count == 0 ||
            bsearch(&summary->producer_id, body->producer_id_filters,
                    (size_t)body->producer_id_filters_count, sizeof(int64_t),
                    compare_producer_ids) != NULL);
}

static void list_id(struct listing_share *share, const struct txn_summary *summary)
{
    char *name = arena_allocate(&share->share.ask.arena, (size_t)summary->id.length);
    if (name == NULL) {
        share->is_cut = true;
        return;
    }
    memcpy(name, summary->id.data, (size_t)summary->id.length);
    array_reserve(share->ids, share->capacity, share->count + 1);
    share->ids[share->count++] = (listed_id){{name, summary->id.length},
                                             summary->producer_id,
                                             wire_string_from(txn_status_name(summary->status))};
}

static void collect(struct coordinator_ask *ask, struct consumer_table *no_table)
{
    (void)no_table;
    struct listing_share *share = container_of(ask, struct listing_share, share.ask);
    const struct listing *listing = container_of(share->share.fan, struct listing, fan);
    struct coordinator *coordinator;
    size_t table_position = 0;
    while ((coordinator = coordinator_next(ask->performing, INTERNAL_TOPIC_TRANSACTIONS,
                                           &table_position, &share->is_loading)) != NULL) {
        const struct txn_table *table = coordinator_enter(coordinator);
        const struct txn_summary *summary;
        size_t position = 0;
        while ((summary = txn_table_next(table, &position)) != NULL) {
            if (passes_filters(listing, summary, io_wall_ms(ask->performing->loop))) {
                list_id(share, summary);
            }
        }
    }
    coordinator_ask_return(ask);
}

static enum pattern_alphabet alphabet_of(const listed_id *ids, int32_t count)
{
    for (int32_t i = 0; i < count; i++) {
        struct wire_string id = ids[i].transactional_id;
        if (!pattern_text_is_ascii(id.data, (size_t)id.length)) {
            return PATTERN_FOR_UTF8;
        }
    }
    return PATTERN_FOR_ASCII;
}

/* Returns false when the pattern is invalid or takes too long. */
static bool keep_matches(struct io_loop *loop, struct wire_string text, listed_id *ids,
                         int32_t *count)
{
    const char *problem = NULL;
    struct pattern *pattern =
        pattern_compile(text.data, (size_t)text.length, alphabet_of(ids, *count), &problem);
    uint64_t deadline_ns = io_clock_ns(loop) + MATCH_NS_MAX;
    uint64_t all_steps = 0;
    int32_t kept = 0;
    bool is_usable = pattern != NULL;
    for (int32_t i = 0; is_usable && i < *count; i++) {
        struct wire_string id = ids[i].transactional_id;
        uint64_t steps = (uint64_t)pattern_steps(pattern) * (uint64_t)id.length;
        all_steps += steps;
        is_usable = steps <= MATCH_STEPS_MAX &&
                    (all_steps <= MATCH_STEPS_MAX || io_clock_ns(loop) < deadline_ns);
        if (is_usable && pattern_matches(pattern, id.data, (size_t)id.length)) {
            ids[kept++] = ids[i];
        }
    }
    pattern_free(pattern);
    *count = kept;
    return is_usable;
}

static bool encode_listing(struct coordinator_fan *fan, struct wire_writer *writer)
{
    struct listing *listing = container_of(fan, struct listing, fan);
    struct list_transactions_response *response = &listing->response;
    struct wire_string pattern = listing->body.transactional_id_pattern;
    struct listing_share *shares = fan->shares;
    size_t total = 0;
    bool is_whole = true;
    for (uint32_t i = 0; i < fan->count; i++) {
        total += shares[i].count;
        is_whole = is_whole && !shares[i].is_cut;
        if (shares[i].is_loading) {
            response->error_code = WIRE_ERROR_COORDINATOR_LOAD_IN_PROGRESS;
        }
    }
    listed_id *ids = memory_allocate(total * sizeof *ids);
    int32_t count = 0;
    for (uint32_t i = 0; i < fan->count; i++) {
        for (size_t j = 0; is_whole && j < shares[i].count; j++) {
            if (access_allows(fan->request, ACCESS_TRANSACTIONAL_ID,
                              shares[i].ids[j].transactional_id)) {
                ids[count++] = shares[i].ids[j];
            }
        }
        memory_free(shares[i].ids);
    }
    if (pattern.length > 0 && !keep_matches(fan->request->shard->loop, pattern, ids, &count)) {
        response->error_code = WIRE_ERROR_INVALID_REGULAR_EXPRESSION;
    }
    response->transaction_states = ids;
    response->transaction_states_count = response->error_code == WIRE_ERROR_NONE ? count : 0;
    list_transactions_response_encode(response, fan->request->version, writer);
    memory_free(ids);
    return is_whole;
}

/* The response names the unknown states, and takes over the request's array for them. */
static void read_state_filters(struct listing *listing)
{
    struct wire_string *names = listing->body.state_filters;
    listing->statuses = listing->body.state_filters_count == 0 ? UINT32_MAX : 0;
    listing->response.unknown_state_filters = names;
    for (int32_t i = 0; i < listing->body.state_filters_count; i++) {
        enum txn_status status = TXN_EMPTY;
        while (status < TXN_STATUSES && !wire_string_equal(names[i], txn_status_name(status))) {
            status++;
        }
        if (status < TXN_STATUSES) {
            listing->statuses |= 1u << status;
        } else {
            names[listing->response.unknown_state_filters_count++] = names[i];
        }
    }
}

void api_list_transactions(struct request *request)
{
    struct wire_cursor cursor = request_cursor(request);
    struct listing *listing = arena_allocate(&request->arena, sizeof *listing);
    if (listing == NULL ||
        !list_transactions_request_decode(&listing->body, request->version, &cursor) ||
        !request_body_ends(request, &cursor)) {
        request_malformed(request, &cursor);
        return;
    }
    struct list_transactions_request *body = &listing->body;
    if (!request_names_fit(request, body->state_filters_count) ||
        !request_names_fit(request, body->producer_id_filters_count) ||
        !coordinator_fan_make(&listing->fan, request, (int32_t)shard_count(request->shard->shard),
                              sizeof(struct listing_share))) {
        return;
    }
    list_transactions_response_init(&listing->response);
    read_state_filters(listing);
    if (body->producer_id_filters_count > 0) {
        qsort(body->producer_id_filters, (size_t)body->producer_id_filters_count, sizeof(int64_t),
              compare_producer_ids);
    }
    listing->fan.perform = collect;
    listing->fan.encode = encode_listing;
    coordinator_fan_send_to_shards(&listing->fan);
}
