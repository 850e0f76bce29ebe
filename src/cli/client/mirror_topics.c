/* SPDX-License-Identifier: Apache-2.0
 *
 * mirror_topics.c -- see mirror_topics.h.
 */
#include "cli/client/mirror_topics.h"

#include "base/memory.h"
#include "cli/client/partitions.h"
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
    const struct topic_result *result =
        topics_create(admin, &admin->bootstrap, &name, 1, &settings, false);
    if (result == NULL) {
        return WIRE_ERROR_NETWORK_EXCEPTION;
    }
    return admin_take_error(admin, result->error, result->message);
}

int16_t mirror_topic_promote(struct admin_client *admin, const char *name)
{
    const struct config_change removals[] = {{MIRROR_SOURCE_CONFIG, NULL},
                                             {MIRROR_ERROR_CONFIG, NULL}};
    return configs_change_topic(admin, name, removals, 2);
}

/* ---- Appends ---- */

struct mirror_append mirror_append_nothing(struct admin_partition *partition, const char *source)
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
    struct mirror_append_request request = {.timeout_ms = admin->options->timeout_ms,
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

static void take_result(struct admin_client *admin, struct admin_partition *partition,
                        const struct mirror_append_response_partition_result *result)
{
    partition->error = result->error_code;
    if (result->error_code != WIRE_ERROR_NONE) {
        partition->error_message = admin_copy_string(admin, result->error_message);
        return;
    }
    partition->offsets[OFFSET_START] = result->log_start_offset;
    partition->offsets[OFFSET_END] = result->end_offset;
    partition->mirror =
        (struct admin_mirror){result->source_epoch, result->source_end_offset, result->silent_ms};
}

/* unanswered: the error of the partitions that wait for this response. */
static bool receive(struct admin_client *admin, struct admin_broker *leader, int16_t unanswered)
{
    struct mirror_append_response response;
    if (!ADMIN_RECEIVE(admin, leader, mirror_append, &response)) {
        return false;
    }
    for (int32_t i = 0; i < response.topics_count; i++) {
        const struct mirror_append_response_topic_result *topic = &response.topics[i];
        for (int32_t j = 0; j < topic->partitions_count; j++) {
            struct admin_partition *partition =
                admin_find_partition(admin, topic->name, topic->partitions[j].index);
            if (partition != NULL && partition->error == unanswered) {
                take_result(admin, partition, &topic->partitions[j]);
            }
        }
    }
    return true;
}

bool mirror_append_receive(struct admin_client *admin, struct admin_broker *leader)
{
    return receive(admin, leader, WIRE_ERROR_NONE);
}

static bool request_append(struct admin_client *admin, struct admin_broker *leader,
                           struct admin_partition **partitions, int32_t count, void *append)
{
    (void)partitions;
    return mirror_append_send(admin, leader, append, count) &&
           receive(admin, leader, WIRE_ERROR_NETWORK_EXCEPTION);
}

bool mirror_append(struct admin_client *admin, const struct mirror_append *append)
{
    append->partition->is_chosen = true;
    bool is_appended = partitions_call_leaders(admin, request_append, (void *)append);
    append->partition->is_chosen = false;
    return is_appended;
}

static bool request_query(struct admin_client *admin, struct admin_broker *leader,
                          struct admin_partition **partitions, int32_t count, void *context)
{
    const char *const *sources = context;
    struct mirror_append queries[PARTITIONS_PER_REQUEST_MAX];
    for (int32_t i = 0; i < count; i++) {
        queries[i] =
            mirror_append_nothing(partitions[i], sources[partitions[i]->topic - admin->topics]);
    }
    return request_append(admin, leader, partitions, count, queries);
}

void mirror_query(struct admin_client *admin, const char *const *sources)
{
    partitions_try_leaders(admin, request_query, (void *)sources);
}
