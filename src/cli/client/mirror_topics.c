/* SPDX-License-Identifier: Apache-2.0
 *
 * mirror_topics.c -- see mirror_topics.h.
 */
#include "cli/client/mirror_topics.h"

#include "base/memory.h"
#include "cli/client/topics.h"
#include "wire/mirror_append.h"

/* ---- Topics ---- */

int16_t mirror_topic_create(struct admin_client *admin, const char *name, const char *source,
                            int32_t partition_count, int16_t replication_factor,
                            const struct config_change *configs, int32_t config_count)
{
    const struct topic_settings settings = {
        .partition_count = partition_count,
        .replication_factor = replication_factor,
        .configs = admin_allocate(admin, (size_t)config_count + 1, sizeof *configs),
        .config_count = config_count + 1};
    for (int32_t i = 0; i < config_count; i++) {
        settings.configs[i] = configs[i];
    }
    settings.configs[config_count] = (struct config_change){MIRROR_SOURCE_CONFIG, source};
    return topics_create_one(admin, name, &settings, false);
}

int16_t mirror_topic_promote(struct admin_client *admin, const char *name)
{
    const struct config_change removals[] = {{MIRROR_SOURCE_CONFIG, NULL},
                                             {MIRROR_ERROR_CONFIG, NULL}};
    return configs_change_topic(admin, name, removals, 2);
}

void mirror_topics_await_aborts(struct admin_client *admin, const struct partition_set *partitions,
                                const struct offset_range *ranges)
{
    int64_t deadline_ms = leaders_long_wait(admin).deadline_ms;
    struct partition_set waiting = {0};
    for (int32_t i = 0; i < partitions->count; i++) {
        if (ranges[i].end > 0) {
            partition_set_add(admin, &waiting, partitions->items[i]);
        }
    }
    int64_t *stable_offsets;
    while (waiting.count > 0 && partitions_list_stable(admin, &waiting, &stable_offsets)) {
        int32_t count = 0;
        for (int32_t i = 0; i < waiting.count; i++) {
            int32_t position = partition_set_find(partitions, waiting.items[i]);
            if (partition_is_blocked(ranges[position], stable_offsets[i])) {
                waiting.items[count++] = waiting.items[i];
            }
        }
        waiting.count = count;
        if (count > 0 && !admin_refresh(admin, deadline_ms)) {
            break;
        }
    }
    if (waiting.count > 0) {
        tool_fail("%s: consumers with read_committed wait until the leaders have aborted the open "
                  "transactions",
                  waiting.items[0]->topic->name);
    }
}

/* ---- Appends ---- */

struct mirror_append mirror_append_nothing(const struct admin_partition *partition,
                                           const char *source)
{
    return (struct mirror_append){.partition = partition,
                                  .source = source,
                                  .to_offset = -1,
                                  .log_start_offset = -1,
                                  .source_end_offset = -1};
}

bool mirror_append_send(struct admin_client *admin, struct admin_broker *leader,
                        const struct mirror_append *appends, int32_t count)
{
    struct mirror_append_request_topic *topics = memory_allocate((size_t)count * sizeof *topics);
    struct mirror_append_request_partition *rows = memory_allocate((size_t)count * sizeof *rows);
    /* The broker gives up before the connection does, so that the tool learns the reason. */
    struct mirror_append_request request = {.timeout_ms = admin->options->timeout_ms / 4 * 3,
                                            .topics = topics};
    for (int32_t i = 0; i < count; i++) {
        const struct mirror_append *append = &appends[i];
        if (i == 0 || append->partition->topic != appends[i - 1].partition->topic) {
            topics[request.topics_count++] = (struct mirror_append_request_topic){
                .name = wire_string_from(append->partition->topic->name),
                .source = wire_string_from(append->source),
                .partitions = &rows[i]};
        }
        topics[request.topics_count - 1].partitions_count++;
        rows[i] = (struct mirror_append_request_partition){
            .index = append->partition->index,
            .from_offset = append->from_offset,
            .records = {.length = append->records.length,
                        .payload =
                            append->records.length > 0 ? (void *)append->records.data : NULL},
            .to_offset = append->to_offset,
            .log_start_offset = append->log_start_offset,
            .source_end_offset = append->source_end_offset};
    }
    bool is_sent = ADMIN_SEND(admin, leader, mirror_append, &request);
    memory_free(topics);
    memory_free(rows);
    return is_sent;
}

static void take_result(struct admin_client *admin,
                        const struct mirror_append_response_partition_result *result,
                        struct mirror_state *state)
{
    if (result->error_code != WIRE_ERROR_NONE) {
        state->error = (struct partition_error){result->error_code,
                                                admin_copy_string(admin, result->error_message)};
        return;
    }
    *state = (struct mirror_state){.range = {result->log_start_offset, result->end_offset},
                                   .source_epoch = result->source_epoch,
                                   .source_end_offset = result->source_end_offset,
                                   .silent_ms = result->silent_ms};
}

bool mirror_append_receive(struct admin_client *admin, struct admin_broker *leader,
                           const struct partition_set *partitions, struct mirror_state *states)
{
    struct mirror_append_response response;
    if (!ADMIN_RECEIVE(admin, leader, mirror_append, &response)) {
        return false;
    }
    for (int32_t i = 0; i < response.topics_count; i++) {
        const struct mirror_append_response_topic_result *topic = &response.topics[i];
        for (int32_t j = 0; j < topic->partitions_count; j++) {
            int32_t position = partition_set_find(
                partitions, admin_find_partition(admin, topic->name, topic->partitions[j].index));
            if (position >= 0 && states[position].error.code == WIRE_ERROR_NONE) {
                take_result(admin, &topic->partitions[j], &states[position]);
            }
        }
    }
    return true;
}

struct appending {
    const struct mirror_append *appends;
    struct mirror_state *states;
};

static bool request_appends(struct admin_client *admin, const struct leader_part *part,
                            void *context)
{
    const struct appending *appending = context;
    struct mirror_append appends[PARTITIONS_PER_REQUEST_MAX];
    struct mirror_append_response response;
    for (int32_t i = 0; i < part->partitions.count; i++) {
        appends[i] = appending->appends[part->positions[i]];
    }
    if (!mirror_append_send(admin, part->leader, appends, part->partitions.count) ||
        !ADMIN_RECEIVE(admin, part->leader, mirror_append, &response)) {
        return false;
    }
    for (int32_t i = 0; i < response.topics_count; i++) {
        const struct mirror_append_response_topic_result *topic = &response.topics[i];
        for (int32_t j = 0; j < topic->partitions_count; j++) {
            const struct mirror_append_response_partition_result *result = &topic->partitions[j];
            int32_t position =
                leaders_take_result(admin, part, topic->name, result->index, result->error_code);
            if (position >= 0) {
                take_result(admin, result, &appending->states[position]);
                part->errors[position].message = appending->states[position].error.message;
            }
        }
    }
    return true;
}

bool mirror_append(struct admin_client *admin, const struct mirror_append *append,
                   struct offset_range *range)
{
    const struct admin_partition *partition = append->partition;
    const struct partition_set one = partition_set_of(&partition);
    struct mirror_state state = {0};
    if (!leaders_call(admin, &one, request_appends, &(struct appending){append, &state}, NULL)) {
        return false;
    }
    *range = state.range;
    return true;
}

struct mirror_state *mirror_try_appends(struct admin_client *admin,
                                        const struct partition_set *partitions,
                                        const struct mirror_append *appends)
{
    size_t count = (size_t)partitions->count;
    struct mirror_state *states = admin_allocate(admin, count, sizeof *states);
    struct partition_error *errors = admin_allocate(admin, count, sizeof *errors);
    leaders_try(admin, partitions, leaders_short_wait(admin), request_appends,
                &(struct appending){appends, states}, errors);
    for (size_t i = 0; i < count; i++) {
        states[i].error = errors[i];
    }
    return states;
}

struct mirror_state *mirror_query(struct admin_client *admin,
                                  const struct partition_set *partitions,
                                  const char *const *sources)
{
    struct mirror_append *queries =
        admin_allocate(admin, (size_t)partitions->count, sizeof *queries);
    for (int32_t i = 0; i < partitions->count; i++) {
        queries[i] = mirror_append_nothing(partitions->items[i], sources[i]);
    }
    return mirror_try_appends(admin, partitions, queries);
}
