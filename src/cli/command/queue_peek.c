/* SPDX-License-Identifier: Apache-2.0
 *
 * queue_peek.c -- flotilla queue peek: shows unfinished jobs or dead letters.
 *
 * The command reads the state of each share-partition, and then its records with plain Fetch.  So
 * it acquires nothing.  The dead letters are those that a dry run of the redrive finds.
 */
#include "base/array.h"
#include "base/list.h"
#include "cli/client/configs.h"
#include "cli/client/log_cursor.h"
#include "cli/client/queues.h"
#include "cli/client/redrive_client.h"
#include "cli/command/command_table.h"
#include "cli/tool/message_json.h"
#include "cli/tool/output.h"
#include "cli/tool/table.h"
#include "share/records.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define COUNT_DEFAULT 100
#define TABLE_ROWS_MAX 10000 /* further rows begin another table */
#define CELL_BYTES 60
#define FETCH_BYTES (256 << 10)
#define GAP_MAX 1000 /* a new fetch passes more finished offsets than these */

struct span {
    struct offset_range offsets;
    const char *state;
    int attempts; /* -1: unknown */
};

struct peek {
    struct redrive_client client;
    int64_t count_left;
    bool parks;       /* the jobs that are given up wait for no dead letter */
    bool only_parked; /* --parked */
    bool reads_committed;
    json_t *rows;
    struct arena arena; /* for one job at a time */
    struct span *spans; /* the unfinished offsets of one partition */
    size_t span_count;
    size_t span_capacity;
};

/* ---- Output ---- */

static void print_rows(struct peek *peek)
{
    static const struct table_column columns[] = {
        {"TOPIC", .text = "topic"},          {">PARTITION", .number = "partition"},
        {">OFFSET", .number = "offset"},     {"STATE", .text = "state"},
        {">ATTEMPTS", .number = "attempts"}, {"KEY", .text = "key"},
        {"VALUE", .text = "value"},          {0}};
    table_print(peek->rows, columns);
    json_array_clear(peek->rows);
}

static json_t *make_cell(struct message_bytes bytes)
{
    size_t length = MIN(bytes.length, CELL_BYTES);
    while (length > 0 && length < bytes.length && (bytes.data[length] & 0xc0) == 0x80) {
        length--; /* keeps a character of UTF-8 whole */
    }
    json_t *start =
        tool_json_view((struct wire_string){length > 0 ? bytes.data : "", (int32_t)length});
    json_t *cell =
        json_sprintf("%s%s", json_string_value(start), length < bytes.length ? "..." : "");
    json_decref(start);
    return cell;
}

/* Takes over the further members of the row. */
static void show(struct peek *peek, const struct message *job, json_t *more)
{
    bool is_json = peek->client.admin->options->json;
    json_t *row = is_json
                      ? message_to_json(job, &peek->arena)
                      : json_pack("{so si sI so so}", "topic", tool_json_text(job->topic),
                                  "partition", job->partition, "offset", (json_int_t)job->offset,
                                  "key", make_cell(job->key), "value", make_cell(job->value));
    json_object_update_new(row, more);
    if (is_json) {
        tool_write_json(row, JSON_COMPACT);
        putchar('\n');
        json_decref(row);
    } else {
        if (json_array_size(peek->rows) == TABLE_ROWS_MAX) {
            print_rows(peek);
        }
        json_array_append_new(peek->rows, row);
    }
    arena_reset(&peek->arena);
    peek->count_left--;
}

/* ---- Unfinished jobs ---- */

static void add_span(struct peek *peek, struct span span)
{
    if (peek->only_parked && strcmp(span.state, "parked") != 0) {
        return;
    }
    array_reserve(peek->spans, peek->span_capacity, peek->span_count + 1);
    peek->spans[peek->span_count++] = span;
}

static int compare_spans(const void *left, const void *right)
{
    int64_t first = ((const struct span *)left)->offsets.start;
    int64_t second = ((const struct span *)right)->offsets.start;
    return (first > second) - (first < second);
}

static const char *name_state(const struct peek *peek, enum share_record_state state, int attempts)
{
    if (state == SHARE_AVAILABLE) {
        return attempts > 0 ? "retrying" : "waiting";
    }
    return state == SHARE_ACQUIRED ? "held" : peek->parks ? "parked" : "given-up";
}

static void add_window(struct peek *peek, const struct share_window *window)
{
    for (uint32_t i = 0; i < window->ranges.count; i++) {
        const struct share_range *range = &window->ranges.at[i];
        add_span(peek, (struct span){{range->first_offset, range->end_offset},
                                     name_state(peek, range->state, range->delivery_count),
                                     range->delivery_count});
    }
    for (uint32_t i = 0; i < window->deferred.list_count; i++) {
        const struct share_deferred_list *list = &window->deferred.lists[i];
        int attempts = list->kind.delivery_count;
        const char *state =
            name_state(peek, list->kind.is_archiving ? SHARE_ARCHIVING : SHARE_AVAILABLE, attempts);
        for (uint32_t j = list->records.first; j < list->records.end; j++) {
            int64_t offset = list->records.at[j].offset;
            add_span(peek, (struct span){{offset, offset + 1}, state, attempts});
        }
    }
    add_span(peek, (struct span){{window->end_offset, INT64_MAX}, "waiting", 0});
    if (peek->span_count > 1) {
        qsort(peek->spans, peek->span_count, sizeof *peek->spans, compare_spans);
    }
}

/* Apache Kafka tells only the start offset. */
static void list_spans(struct peek *peek, const struct group_offset *place)
{
    struct share_window window = {0};
    share_state state;
    peek->span_count = 0;
    if (place->share_state.length > 0 &&
        share_state_decode(&state, place->share_state, &peek->arena) && state.start_offset >= 0 &&
        share_state_restore(&state, &window)) {
        add_window(peek, &window);
    } else if (place->offset >= 0) {
        add_span(peek, (struct span){{place->offset, INT64_MAX}, "unknown", -1});
    }
    share_window_free(&window);
    arena_reset(&peek->arena);
}

/* Shows jobs from a span on, until a gap is worth a new fetch.  Returns the next span. */
static size_t show_spans(struct peek *peek, struct log_cursor *cursor, size_t next)
{
    const struct message *job;
    while (peek->count_left > 0 && (job = log_cursor_next(cursor)) != NULL) {
        while (next < peek->span_count && peek->spans[next].offsets.end <= job->offset) {
            next++;
        }
        if (next == peek->span_count) {
            break;
        }
        const struct span *span = &peek->spans[next];
        if (job->offset >= span->offsets.start) {
            show(peek, job,
                 json_pack("{ss so}", "state", span->state, "attempts",
                           tool_json_number(span->attempts)));
        } else if (span->offsets.start - cursor->batch_end_offset > GAP_MAX) {
            break;
        }
    }
    return next;
}

static bool peek_partition(struct peek *peek, struct group *queue,
                           const struct admin_partition *partition)
{
    struct admin_client *admin = peek->client.admin;
    struct group_offset place = {.topic = partition->topic->name, .partition = partition->index};
    struct log_cursor cursor = {.state = LOG_CURSOR_READING};
    if (!queues_fetch_state(admin, queue, &place)) {
        return false;
    }
    list_spans(peek, &place);
    for (size_t next = 0;
         next < peek->span_count && peek->count_left > 0 &&
         (cursor.state == LOG_CURSOR_READING || cursor.state == LOG_CURSOR_DELETED);) {
        struct offset_range range;
        const struct partition_set one = partition_set_of(&partition);
        int64_t *end_offset = &range.end;
        if (!partition_list_range(admin, partition, &range) ||
            (peek->reads_committed && !partitions_list_stable(admin, &one, &end_offset))) {
            return false;
        }
        range.end = *end_offset;
        range.start = MAX(range.start, MAX(cursor.next_offset, peek->spans[next].offsets.start));
        log_cursor_open(&cursor, admin, partition, range, FETCH_BYTES);
        cursor.reads_committed = peek->reads_committed;
        next = show_spans(peek, &cursor, next);
        log_cursor_close(&cursor);
    }
    return cursor.state != LOG_CURSOR_FAILED;
}

static bool peek_jobs(struct peek *peek, struct group *queue)
{
    json_t *configs = configs_of_group(peek->client.admin, queue->name.data);
    if (configs == NULL) {
        return tool_refuse("%s: %s", queue->name.data, peek->client.admin->error);
    }
    /* A user who may not read the configs sees only committed records. */
    peek->reads_committed =
        !member_is(json_object_get(configs, "share.isolation.level"), "value", "read_uncommitted");
    json_decref(configs);
    struct partition_set partitions = {0};
    bool is_whole = true;
    peek->parks = member_number(queue->document, "parked") > 0;
    groups_add_partitions(peek->client.admin, json_object_get(queue->document, "partitions"),
                          &partitions);
    for (int32_t i = 0; i < partitions.count && peek->count_left > 0; i++) {
        is_whole &= peek_partition(peek, queue, partitions.items[i]);
    }
    return is_whole;
}

/* ---- Dead letters ---- */

static void show_letter(void *context, const struct redrive_letter *letter,
                        const struct wire_record *job)
{
    struct peek *peek = container_of(context, struct peek, client);
    char topic[REDRIVE_TOPIC_SIZE];
    struct records records;
    snprintf(topic, sizeof topic, "%.*s", (int)letter->job_topic.length, letter->job_topic.data);
    records_open(&records, topic, letter->job_partition, (struct wire_bytes){0});
    records.record = *job;
    records.offset = letter->job_offset;
    records_decode(&records);
    show(peek, &records.message,
         json_pack("{ss so s{so si sI so}}", "state", "dead", "attempts",
                   tool_json_number(letter->attempts), "letter", "topic",
                   tool_json_text(letter->topic), "partition", letter->partition, "offset",
                   (json_int_t)letter->offset, "message", tool_json_view(letter->message)));
    records_close(&records);
}

static bool peek_letters(struct peek *peek, const char *queue)
{
    const struct redrive_order order = {
        .queue = queue, .count_max = peek->count_left, .is_dry_run = true, .skips_failed = true};
    struct redrive_host host = redrive_client_host(&peek->client);
    struct redrive_result result;
    host.show = show_letter;
    return redrive_run(&host, &order, &result) || tool_refuse("%s", result.problem);
}

/* ---- The command ---- */

static int run_queue_peek(const struct tool_options *options)
{
    const char *name = tool_positional(options, 0);
    struct peek peek = {.client.admin = options->admin, .count_left = COUNT_DEFAULT};
    if (name == NULL) {
        return tool_usage("queue peek needs a queue");
    }
    peek.only_parked = tool_has_flag(options, "--parked");
    if (!tool_take_number(options, "--count", 1, INT64_MAX, &peek.count_left) ||
        !tool_check_exclusive(options, "--parked --dead-letters")) {
        return TOOL_USAGE;
    }
    struct groups queues = {0};
    struct group *queue = groups_add(&queues, wire_string_from(name));
    peek.rows = json_array();
    message_arena_init(&peek.arena);
    bool is_good = admin_connect(options->admin) &&
                   queues_describe_existing(options->admin, queue) &&
                   (tool_has_flag(options, "--dead-letters") ? peek_letters(&peek, name)
                                                             : peek_jobs(&peek, queue));
    if (!options->json && (is_good || json_array_size(peek.rows) > 0)) {
        print_rows(&peek);
    }
    if (peek.count_left == 0 && !tool_has_flag(options, "--count")) {
        tool_fail("these are the first %d; --count shows more", COUNT_DEFAULT);
    }
    json_decref(peek.rows);
    arena_free(&peek.arena);
    memory_free(peek.spans);
    groups_free(&queues);
    return is_good ? TOOL_DONE : TOOL_FAILED;
}

const struct tool_command command_queue_peek = {
    .group = "queue",
    .name = "peek",
    .usage = "QUEUE",
    .text = "Shows the unfinished messages of a queue, and costs them no attempt.",
    .details = "A message is waiting, held by a worker, retrying, or abandoned.  An abandoned\n"
               "one shows as parked, or as given-up until its dead letter is written.\n"
               "-o json prints whole messages, one a line.",
    .options =
        TOOL_OPTIONS({"--count", 'n', "N", "stop after N messages (default 100)"},
                     {"--parked", 0, NULL, "show only the messages that a redrive would release"},
                     {"--dead-letters", 0, NULL, "show the messages that a redrive would send"}),
    .examples = TOOL_EXAMPLES("flotilla queue peek workers",
                              "flotilla queue peek workers --dead-letters -o json"),
    .positionals_max = 1,
    .run = run_queue_peek,
};
