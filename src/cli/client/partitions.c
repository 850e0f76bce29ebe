/* SPDX-License-Identifier: Apache-2.0
 *
 * partitions.c -- see partitions.h.
 */
#include "cli/client/partitions.h"

#include "cli/tool/units.h"
#include "wire/describe_log_dirs.h"
#include "wire/list_offsets.h"

#include <sys/param.h>

#define TIME_OF_END (-1)
#define LOCAL_START_VERSION 8 /* of ListOffsets */
#define TIME_OF_LOCAL_START (-4)
#define TIME_OF_START (-2)

/* ---- Requests to leaders ---- */

static bool is_pending(const struct admin_partition *partition)
{
    return partition->is_chosen && partition->error != WIRE_ERROR_NONE &&
           wire_error_is_retriable((enum wire_error)partition->error);
}

static void call_leader(struct admin_client *admin, struct admin_broker *leader,
                        partitions_request *call, void *context)
{
    struct admin_partition *led[PARTITIONS_PER_REQUEST_MAX];
    int32_t count;
    int32_t next = 0;
    do {
        for (count = 0; next < admin->partition_count && count < PARTITIONS_PER_REQUEST_MAX;
             next++) {
            struct admin_partition *partition = &admin->partitions[next];
            if (partition->leader == leader->id && is_pending(partition)) {
                partition->error = WIRE_ERROR_NETWORK_EXCEPTION;
                partition->error_message = NULL;
                led[count++] = partition;
            }
        }
    } while (count > 0 && call(admin, leader, led, count, context));
}

static void call_leaders(struct admin_client *admin, bool awaits_leaders, int64_t deadline_ms,
                         partitions_request *call, void *context)
{
    bool is_any_pending;
    for (int32_t i = 0; i < admin->partition_count; i++) {
        admin->partitions[i].error = WIRE_ERROR_LEADER_NOT_AVAILABLE;
    }
    do {
        for (int32_t i = 0; i < admin->broker_count; i++) {
            call_leader(admin, &admin->brokers[i], call, context);
        }
        is_any_pending = false;
        for (int32_t i = 0; i < admin->partition_count && !is_any_pending; i++) {
            const struct admin_partition *partition = &admin->partitions[i];
            is_any_pending = is_pending(partition) && (awaits_leaders || partition->leader >= 0);
        }
    } while (is_any_pending && admin_refresh(admin, deadline_ms));
}

void partitions_try_leaders(struct admin_client *admin, partitions_request *call, void *context)
{
    call_leaders(admin, false, units_monotonic_ms() + admin->options->reach_ms, call, context);
}

const char *partition_error_text(const struct admin_client *admin,
                                 const struct admin_partition *partition)
{
    if (partition->error == WIRE_ERROR_NETWORK_EXCEPTION) {
        return admin->error;
    }
    bool has_message = partition->error_message != NULL && *partition->error_message != 0;
    return has_message ? partition->error_message : admin_error_text(partition->error);
}

bool partitions_call_leaders(struct admin_client *admin, partitions_request *call, void *context)
{
    call_leaders(admin, true, units_monotonic_ms() + admin->options->timeout_ms, call, context);
    for (int32_t i = 0; i < admin->partition_count; i++) {
        const struct admin_partition *partition = &admin->partitions[i];
        if (partition->is_chosen && partition->error != WIRE_ERROR_NONE) {
            tool_fail("%s-%d: %s", partition->topic->name, partition->index,
                      partition_error_text(admin, partition));
            return false;
        }
    }
    return true;
}

/* ---- Offsets ---- */

struct search {
    enum admin_offset kind;
    int64_t time_ms;
};

static bool request_offsets(struct admin_client *admin, struct admin_broker *leader,
                            struct admin_partition **partitions, int32_t count, void *context)
{
    const struct search *search = context;
    struct list_offsets_request_list_offsets_topic topics[PARTITIONS_PER_REQUEST_MAX];
    struct list_offsets_request_list_offsets_partition requested[PARTITIONS_PER_REQUEST_MAX];
    struct list_offsets_request request = {.replica_id = -1,
                                           .isolation_level =
                                               (int8_t)(search->kind == OFFSET_STABLE),
                                           .topics = topics};
    struct list_offsets_response response;
    for (int32_t i = 0; i < count; i++) {
        if (i == 0 || partitions[i]->topic != partitions[i - 1]->topic) {
            topics[request.topics_count++] = (struct list_offsets_request_list_offsets_topic){
                .name = wire_string_from(partitions[i]->topic->name), .partitions = &requested[i]};
        }
        topics[request.topics_count - 1].partitions_count++;
        list_offsets_request_list_offsets_partition_init(&requested[i]);
        requested[i].partition_index = partitions[i]->index;
        requested[i].timestamp = search->time_ms;
    }
    int16_t version =
        search->kind == OFFSET_LOCAL_START ? LOCAL_START_VERSION : admin_version_of_list_offsets;
    if (!ADMIN_CODEC(admin, list_offsets, version, &request, &response,
                     admin_exchange(admin, leader, LIST_OFFSETS_TYPE, version))) {
        return false;
    }
    for (int32_t i = 0; i < response.topics_count; i++) {
        const struct list_offsets_response_list_offsets_topic_response *topic = &response.topics[i];
        for (int32_t j = 0; j < topic->partitions_count; j++) {
            struct admin_partition *partition =
                admin_find_partition(admin, topic->name, topic->partitions[j].partition_index);
            if (partition != NULL) {
                partition->error = topic->partitions[j].error_code;
                partition->offsets[search->kind] =
                    partition->error == WIRE_ERROR_NONE ? topic->partitions[j].offset : -1;
            }
        }
    }
    return true;
}

void partitions_try_offsets(struct admin_client *admin)
{
    int64_t deadline_ms = units_monotonic_ms() + admin->options->reach_ms;
    call_leaders(admin, false, deadline_ms, request_offsets,
                 &(struct search){OFFSET_START, TIME_OF_START});
    call_leaders(admin, false, deadline_ms, request_offsets,
                 &(struct search){OFFSET_END, TIME_OF_END});
    for (int32_t i = 0; i < admin->partition_count; i++) {
        int64_t *offsets = admin->partitions[i].offsets;
        if (offsets[OFFSET_START] < 0 || offsets[OFFSET_END] < 0) {
            offsets[OFFSET_START] = offsets[OFFSET_END] = -1;
        }
    }
}

void partitions_try_local_starts(struct admin_client *admin)
{
    call_leaders(admin, false, units_monotonic_ms() + admin->options->reach_ms, request_offsets,
                 &(struct search){OFFSET_LOCAL_START, TIME_OF_LOCAL_START});
}

bool partitions_list_offsets(struct admin_client *admin)
{
    return partitions_call_leaders(admin, request_offsets,
                                   &(struct search){OFFSET_START, TIME_OF_START}) &&
           partitions_call_leaders(admin, request_offsets,
                                   &(struct search){OFFSET_END, TIME_OF_END});
}

bool partitions_list_stable(struct admin_client *admin)
{
    return partitions_call_leaders(admin, request_offsets,
                                   &(struct search){OFFSET_STABLE, TIME_OF_END});
}

bool partition_is_blocked(const struct admin_partition *partition)
{
    return partition->offsets[OFFSET_STABLE] >= 0 &&
           partition->offsets[OFFSET_STABLE] < partition->offsets[OFFSET_END];
}

/* The end was measured first, so no record that arrives meanwhile counts as older than the time. */
bool partitions_search_time(struct admin_client *admin, int64_t time_ms)
{
    if (!partitions_call_leaders(admin, request_offsets,
                                 &(struct search){OFFSET_TARGET, time_ms})) {
        return false;
    }
    for (int32_t i = 0; i < admin->partition_count; i++) {
        int64_t *offsets = admin->partitions[i].offsets;
        if (offsets[OFFSET_TARGET] < 0 || offsets[OFFSET_TARGET] > offsets[OFFSET_END]) {
            offsets[OFFSET_TARGET] = offsets[OFFSET_END];
        }
    }
    return true;
}

/* ---- Sizes ---- */

static void take_sizes(struct admin_client *admin,
                       const struct describe_log_dirs_response_describe_log_dirs_topic *topic)
{
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        int64_t bytes = topic->partitions[i].partition_size;
        struct admin_partition *partition =
            admin_find_partition(admin, topic->name, topic->partitions[i].partition_index);
        if (partition != NULL) {
            partition->bytes = MAX(partition->bytes, bytes);
            partition->disk_bytes = MAX(partition->disk_bytes, 0) + bytes;
        }
    }
}

void partitions_describe_sizes(struct admin_client *admin)
{
    const struct describe_log_dirs_request request = {.topics_count = -1};
    struct describe_log_dirs_response response;
    for (int32_t i = 0; i < admin->broker_count; i++) {
        if (!ADMIN_CALL(admin, &admin->brokers[i], describe_log_dirs, &request, &response)) {
            tool_fail("the sizes leave out broker %d: %s", admin->brokers[i].id, admin->error);
            continue;
        }
        for (int32_t j = 0; j < response.results_count; j++) {
            for (int32_t k = 0; k < response.results[j].topics_count; k++) {
                take_sizes(admin, &response.results[j].topics[k]);
            }
        }
    }
}
