/* SPDX-License-Identifier: Apache-2.0
 *
 * calls.c -- the requests and errors of a redrive, and what it asks about its queue.
 */
#include "redrive/names.h"
#include "redrive/run.h"
#include "wire/describe_configs.h"
#include "wire/list_offsets.h"

#include <stdarg.h>
#include <stdio.h>
#include <strings.h>

#define DESCRIBE_CONFIGS_VERSION 4
#define DESCRIBE_SHARE_GROUP_OFFSETS_VERSION 1
#define LIST_OFFSETS_VERSION 6
#define RESOURCE_TOPIC 2
#define RESOURCE_GROUP 32
#define TIME_LATEST (-1)
#define TIME_EARLIEST (-2)
#define DELAY_CHAIN_MAX 16

bool run_call(struct run *run, struct redrive_route route, int16_t type, int16_t version)
{
    struct buf *body = wire_writer_take(&run->request);
    struct redrive_call call = {.route = route,
                                .type = type,
                                .version = version,
                                .request = {body->data, (int32_t)body->length_bytes}};
    wire_writer_init(&run->request, 0);
    buf_release(run->frame);
    arena_reset(&run->decoded);
    run->error = run->host->call(run->host->context, &call);
    run->frame = call.frame;
    buf_release(body);
    if (run->error != WIRE_ERROR_NONE) {
        return false;
    }
    wire_cursor_init(&run->cursor, call.response.data, (size_t)call.response.length, &run->decoded);
    run->error = WIRE_ERROR_REQUEST_TIMED_OUT; /* stays if the response lacks the result */
    return true;
}

bool run_retries(struct run *run, int64_t *deadline_ms)
{
    return run->error != WIRE_ERROR_NONE && wire_error_is_retriable(run->error) &&
           run->host->pause(run->host->context, deadline_ms);
}

bool run_fail(struct run *run, enum wire_error error, const char *format, ...)
{
    char text[sizeof run->result->problem] = ""; /* the last problem may be an argument */
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    memcpy(run->result->problem, text, sizeof text);
    run->result->error = error;
    run->result->may_skip = false;
    return false;
}

bool run_check(struct run *run, const char *subject)
{
    return run->error == WIRE_ERROR_NONE ||
           run_fail(run, run->error, "%s: %s", subject, wire_error_text(run->error));
}

bool run_pass_failed(struct run *run, int64_t letter_offset)
{
    struct redrive_result *result = run->result;
    const struct redrive_letter letter = {.topic = run->letters->topic,
                                          .partition = run->letters->index,
                                          .offset = letter_offset,
                                          .timestamp_ms = -1,
                                          .job_topic = {"", 0},
                                          .job_partition = -1,
                                          .job_offset = -1,
                                          .attempts = -1,
                                          .message = {"", 0}};
    bool may_skip = result->may_skip;
    if (may_skip && run->order->skips_failed) {
        run->host->leave_out(run->host->context, &letter, result->problem);
        result->skipped++;
        result->error = WIRE_ERROR_NONE;
        result->may_skip = false;
        return true;
    }
    run_fail(run, result->error, "%s-%d: the letter at offset %lld cannot go back: %s",
             letter.topic, letter.partition, (long long)letter_offset, result->problem);
    result->may_skip = may_skip;
    return false;
}

const char *run_copy_text(struct run *run, struct wire_string text)
{
    size_t length = wire_string_bytes(text);
    return length > 0 ? memcpy(arena_allocate(&run->arena, length + 1), text.data, length) : "";
}

/* ---- Partitions ---- */

struct redrive_route run_leader_of(const struct run_partition *partition)
{
    return (struct redrive_route){.topic = partition->topic, .partition = partition->index};
}

/* Returns false without a response, and sets run->error. */
static bool try_list_offset(struct run *run, struct redrive_route route, struct wire_string name,
                            int64_t time_ms, int64_t *offset)
{
    struct list_offsets_request_list_offsets_partition row = {
        .partition_index = route.partition, .current_leader_epoch = -1, .timestamp = time_ms};
    struct list_offsets_request_list_offsets_topic topic = {
        .name = name, .partitions = &row, .partitions_count = 1};
    const struct list_offsets_request request = {
        .replica_id = -1, .topics = &topic, .topics_count = 1};
    struct list_offsets_response response;
    if (!RUN_CALL(run, route, list_offsets, LIST_OFFSETS, &request, &response) ||
        response.topics_count != 1 || response.topics->partitions_count != 1) {
        return false;
    }
    run->error = response.topics->partitions->error_code;
    *offset = response.topics->partitions->offset;
    return true;
}

static bool list_offset(struct run *run, const struct run_partition *partition, int64_t time_ms,
                        int64_t *offset)
{
    int64_t deadline_ms = 0;
    do {
        (void)try_list_offset(run, run_leader_of(partition), wire_string_from(partition->topic),
                              time_ms, offset);
    } while (run_retries(run, &deadline_ms));
    return run_check(run, partition->topic);
}

bool run_list_range(struct run *run, struct run_partition *partition)
{
    return list_offset(run, partition, TIME_EARLIEST, &partition->start_offset) &&
           list_offset(run, partition, TIME_LATEST, &partition->end_offset);
}

/* Every broker checks the right before it looks for the partition. */
bool run_check_visible(struct run *run, struct wire_string topic)
{
    int64_t offset = 0;
    if (topic.length == 0 || topic.length >= REDRIVE_TOPIC_SIZE) {
        return true;
    }
    if (!try_list_offset(run, run_leader_of(run->letters), topic, TIME_LATEST, &offset)) {
        return run_check(run, run->letters->topic);
    }
    if (run->error != WIRE_ERROR_TOPIC_AUTHORIZATION_FAILED) {
        return true;
    }
    run_fail(run, run->error, "you have no rights on the topic that it names");
    run->result->may_skip = true;
    return false;
}

/* ---- The queue ---- */

static struct run_topic *make_topic(struct run *run, const char *name, struct uuid id)
{
    int32_t count = run->host->count_partitions(run->host->context, name);
    struct run_topic *topic =
        arena_allocate(&run->arena, sizeof *topic + (size_t)count * sizeof topic->partitions[0]);
    topic->count = count;
    for (int32_t i = 0; i < count; i++) {
        topic->partitions[i] = (struct run_partition){name, id, i, 0, -1};
    }
    return topic;
}

bool run_describe_queue(struct run *run, struct describe_share_group_offsets_response_group *found)
{
    const struct redrive_route route = {.group = run->order->queue};
    struct describe_share_group_offsets_request_group group = {
        .group_id = wire_string_from(route.group), .topics_count = -1};
    const struct describe_share_group_offsets_request request = {
        .groups = &group, .groups_count = 1, .with_progress = true};
    struct describe_share_group_offsets_response response;
    int64_t deadline_ms = 0;
    do {
        if (RUN_CALL(run, route, describe_share_group_offsets, DESCRIBE_SHARE_GROUP_OFFSETS,
                     &request, &response) &&
            response.groups_count == 1) {
            *found = *response.groups;
            run->error = found->error_code;
        }
    } while (run_retries(run, &deadline_ms));
    return run_check(run, route.group);
}

static bool load_topics(struct run *run)
{
    struct describe_share_group_offsets_response_group found = {0};
    if (!run_describe_queue(run, &found)) {
        return false;
    }
    for (int32_t i = 0; i < found.topics_count; i++) {
        const char *name = run_copy_text(run, found.topics[i].topic_name);
        map_put_bytes(&run->topics, name, strlen(name),
                      make_topic(run, name, found.topics[i].topic_id));
    }
    return true;
}

/* Sets run->error, and returns "" without a value. */
static const char *load_config(struct run *run, int8_t type, const char *owner, const char *name)
{
    struct wire_string key = wire_string_from(name);
    struct describe_configs_request_describe_configs_resource resource = {
        .resource_type = type,
        .resource_name = wire_string_from(owner),
        .configuration_keys = &key,
        .configuration_keys_count = 1};
    const struct describe_configs_request request = {.resources = &resource, .resources_count = 1};
    struct describe_configs_response response;
    const char *value = "";
    int64_t deadline_ms = 0;
    do {
        if (RUN_CALL(run, (struct redrive_route){0}, describe_configs, DESCRIBE_CONFIGS, &request,
                     &response) &&
            response.results_count == 1) {
            run->error = response.results->error_code;
            value = response.results->configs_count == 1
                        ? run_copy_text(run, response.results->configs->value)
                        : "";
        }
    } while (run_retries(run, &deadline_ms));
    return value;
}

/* A letter without a copy brings no job back.  A user who may not read a topic's configs goes on.
 */
static bool check_not_forwarded(struct run *run, const char *letters)
{
    const char *copies = load_config(run, RESOURCE_GROUP, run->order->queue,
                                     "errors.deadletterqueue.copy.record.enable");
    const char *topic = strcasecmp(copies, "true") == 0 ? letters : "";
    for (int hops = 0; *topic != 0 && hops < DELAY_CHAIN_MAX; hops++) {
        topic = load_config(run, RESOURCE_TOPIC, topic, "delay.target");
        if (map_get_bytes(&run->topics, topic, strlen(topic)) != NULL) {
            return run_fail(run, WIRE_ERROR_INVALID_CONFIG,
                            "%s needs no redrive: its delay.target sends the letters back to %s",
                            letters, topic);
        }
    }
    return run->error == WIRE_ERROR_TOPIC_AUTHORIZATION_FAILED ||
           run->error == WIRE_ERROR_UNKNOWN_TOPIC_OR_PARTITION || run_check(run, letters);
}

bool run_find_letter_topic(struct run *run, const char **name)
{
    *name = load_config(run, RESOURCE_GROUP, run->order->queue, REDRIVE_TOPIC_CONFIG);
    snprintf(run->result->topic, sizeof run->result->topic, "%s", *name);
    return run_check(run, run->order->queue);
}

struct run_topic *run_load_queue(struct run *run, const char *name)
{
    if (!load_topics(run)) {
        return NULL;
    }
    if (*name == 0) {
        run_fail(run, WIRE_ERROR_RESOURCE_NOT_FOUND,
                 "%s has no dead-letter topic: its config " REDRIVE_TOPIC_CONFIG " is empty",
                 run->order->queue);
        return NULL;
    }
    struct run_topic *letters = make_topic(run, name, (struct uuid){0});
    if (letters->count == 0) {
        run_fail(run, WIRE_ERROR_RESOURCE_NOT_FOUND, "%s: the dead-letter topic does not exist",
                 name);
        return NULL;
    }
    for (int32_t i = 0; i < letters->count; i++) {
        if (!run_list_range(run, &letters->partitions[i])) {
            return NULL;
        }
    }
    return run_is_peek(run) || check_not_forwarded(run, name) ? letters : NULL;
}
