/* SPDX-License-Identifier: Apache-2.0
 *
 * partitions.c -- see partitions.h.
 */
#include "cli/client/partitions.h"

#include "wire/describe_log_dirs.h"
#include "wire/list_offsets.h"

#include <sys/param.h>

#define TIME_OF_END (-1)
#define TIME_OF_START (-2)
#define TIME_OF_LOCAL_START (-4)
#define TIME_OF_LATEST_TIERED (-5)
#define LOCAL_START_VERSION 8 /* of ListOffsets */
#define LATEST_TIERED_VERSION 9

/* ---- Offsets ---- */

struct search {
    int64_t time_ms;
    bool reads_committed;
    int64_t *offsets;
};

static struct search new_search(struct admin_client *admin, const struct partition_set *partitions,
                                int64_t time_ms)
{
    int64_t *offsets = admin_allocate(admin, (size_t)partitions->count, sizeof *offsets);
    for (int32_t i = 0; i < partitions->count; i++) {
        offsets[i] = -1;
    }
    return (struct search){.time_ms = time_ms, .offsets = offsets};
}

static bool request_offsets(struct admin_client *admin, const struct leader_part *part,
                            void *context)
{
    const struct search *search = context;
    struct list_offsets_request_list_offsets_topic topics[PARTITIONS_PER_REQUEST_MAX];
    struct list_offsets_request_list_offsets_partition requested[PARTITIONS_PER_REQUEST_MAX];
    struct list_offsets_request request = {
        .replica_id = -1, .isolation_level = (int8_t)search->reads_committed, .topics = topics};
    struct list_offsets_response response;
    for (int32_t i = 0; i < part->partitions.count; i++) {
        const struct admin_partition *partition = part->partitions.items[i];
        if (partition_set_begins_topic(&part->partitions, i)) {
            topics[request.topics_count++] = (struct list_offsets_request_list_offsets_topic){
                .name = wire_string_from(partition->topic->name), .partitions = &requested[i]};
        }
        topics[request.topics_count - 1].partitions_count++;
        list_offsets_request_list_offsets_partition_init(&requested[i]);
        requested[i].partition_index = partition->index;
        requested[i].timestamp = search->time_ms;
    }
    int16_t version = search->time_ms == TIME_OF_LOCAL_START     ? LOCAL_START_VERSION
                      : search->time_ms == TIME_OF_LATEST_TIERED ? LATEST_TIERED_VERSION
                                                                 : admin_version_of_list_offsets;
    if (!ADMIN_CALL_VERSION(admin, part->leader, list_offsets, version, &request, &response)) {
        return false;
    }
    for (int32_t i = 0; i < response.topics_count; i++) {
        const struct list_offsets_response_list_offsets_topic_response *topic = &response.topics[i];
        for (int32_t j = 0; j < topic->partitions_count; j++) {
            int16_t error = topic->partitions[j].error_code;
            int32_t position = leaders_take_result(admin, part, topic->name,
                                                   topic->partitions[j].partition_index, error);
            if (position >= 0 && error == WIRE_ERROR_NONE) {
                search->offsets[position] = topic->partitions[j].offset;
            }
        }
    }
    return true;
}

static struct offset_range *join(struct admin_client *admin, int32_t count, const int64_t *starts,
                                 const int64_t *ends)
{
    struct offset_range *ranges = admin_allocate(admin, (size_t)count, sizeof *ranges);
    for (int32_t i = 0; i < count; i++) {
        ranges[i] = starts[i] >= 0 && ends[i] >= 0 ? (struct offset_range){starts[i], ends[i]}
                                                   : (struct offset_range){-1, -1};
    }
    return ranges;
}

struct offset_range *partitions_try_ranges(struct admin_client *admin,
                                           const struct partition_set *partitions,
                                           struct partition_error *errors)
{
    const struct leaders_wait wait = leaders_short_wait(admin);
    struct search starts = new_search(admin, partitions, TIME_OF_START);
    struct search ends = new_search(admin, partitions, TIME_OF_END);
    if (errors == NULL) {
        errors = admin_allocate(admin, (size_t)partitions->count, sizeof *errors);
    }
    leaders_try(admin, partitions, wait, request_offsets, &starts, errors);
    leaders_try(admin, partitions, wait, request_offsets, &ends, errors);
    return join(admin, partitions->count, starts.offsets, ends.offsets);
}

int64_t *partitions_try_ends(struct admin_client *admin, const struct partition_set *partitions,
                             struct partition_error *errors)
{
    struct search ends = new_search(admin, partitions, TIME_OF_END);
    leaders_try(admin, partitions, leaders_short_wait(admin), request_offsets, &ends, errors);
    return ends.offsets;
}

int64_t *partitions_try_local_starts(struct admin_client *admin,
                                     const struct partition_set *partitions)
{
    struct search search = new_search(admin, partitions, TIME_OF_LOCAL_START);
    struct partition_error *errors =
        admin_allocate(admin, (size_t)partitions->count, sizeof *errors);
    leaders_try(admin, partitions, leaders_short_wait(admin), request_offsets, &search, errors);
    return search.offsets;
}

bool partitions_try_has_remote(struct admin_client *admin, const struct partition_set *partitions,
                               bool *has_remote)
{
    struct search search = new_search(admin, partitions, TIME_OF_LATEST_TIERED);
    struct partition_error *errors =
        admin_allocate(admin, (size_t)partitions->count, sizeof *errors);
    leaders_try(admin, partitions, leaders_short_wait(admin), request_offsets, &search, errors);
    bool is_complete = true;
    *has_remote = false;
    for (int32_t i = 0; i < partitions->count; i++) {
        *has_remote |= search.offsets[i] >= 0;
        is_complete &= errors[i].code == WIRE_ERROR_NONE;
    }
    return *has_remote || is_complete;
}

static bool list(struct admin_client *admin, const struct partition_set *partitions,
                 struct search search)
{
    return leaders_call(admin, partitions, request_offsets, &search, NULL);
}

bool partitions_list_ranges(struct admin_client *admin, const struct partition_set *partitions,
                            struct offset_range **ranges)
{
    const struct search starts = new_search(admin, partitions, TIME_OF_START);
    const struct search ends = new_search(admin, partitions, TIME_OF_END);
    bool is_listed = list(admin, partitions, starts) && list(admin, partitions, ends);
    *ranges = join(admin, partitions->count, starts.offsets, ends.offsets);
    return is_listed;
}

bool partition_list_range(struct admin_client *admin, const struct admin_partition *partition,
                          struct offset_range *range)
{
    const struct partition_set one = partition_set_of(&partition);
    *range = (struct offset_range){-1, -1};
    return list(admin, &one, (struct search){.time_ms = TIME_OF_START, .offsets = &range->start}) &&
           list(admin, &one, (struct search){.time_ms = TIME_OF_END, .offsets = &range->end});
}

bool partitions_list_local_starts(struct admin_client *admin,
                                  const struct partition_set *partitions, int64_t **offsets)
{
    const struct search search = new_search(admin, partitions, TIME_OF_LOCAL_START);
    *offsets = search.offsets;
    return list(admin, partitions, search);
}

bool partitions_list_stable(struct admin_client *admin, const struct partition_set *partitions,
                            int64_t **offsets)
{
    struct search search = new_search(admin, partitions, TIME_OF_END);
    search.reads_committed = true;
    *offsets = search.offsets;
    return list(admin, partitions, search);
}

/* The end was listed first, so no record that arrives meanwhile counts as older than the time. */
bool partitions_search_time(struct admin_client *admin, const struct partition_set *partitions,
                            const struct offset_range *ranges, int64_t time_ms, int64_t **offsets)
{
    const struct search search = new_search(admin, partitions, time_ms);
    *offsets = search.offsets;
    if (!list(admin, partitions, search)) {
        return false;
    }
    for (int32_t i = 0; i < partitions->count; i++) {
        if (search.offsets[i] < 0 || search.offsets[i] > ranges[i].end) {
            search.offsets[i] = ranges[i].end;
        }
    }
    return true;
}

/* ---- Sizes ---- */

static void take_hold(struct admin_client *admin,
                      const struct describe_log_dirs_response_describe_log_dirs_partition *replica,
                      struct partition_size *size)
{
    if (replica->holder.length > 0 &&
        (size->holder == NULL || replica->held_offset < size->held_offset)) {
        size->holder = admin_copy_string(admin, replica->holder);
        size->held_offset = replica->held_offset;
    }
}

static void take_sizes(struct admin_client *admin, const struct partition_set *partitions,
                       const struct describe_log_dirs_response_describe_log_dirs_topic *topic,
                       struct partition_size *sizes)
{
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        int64_t bytes = topic->partitions[i].partition_size;
        int32_t position = partition_set_find(
            partitions,
            admin_find_partition(admin, topic->name, topic->partitions[i].partition_index));
        if (position >= 0) {
            sizes[position].bytes = MAX(sizes[position].bytes, bytes);
            sizes[position].disk_bytes = MAX(sizes[position].disk_bytes, 0) + bytes;
            take_hold(admin, &topic->partitions[i], &sizes[position]);
        }
    }
}

struct partition_size *partitions_try_sizes(struct admin_client *admin,
                                            const struct partition_set *partitions)
{
    const struct describe_log_dirs_request request = {.topics_count = -1, .with_holds = true};
    struct describe_log_dirs_response response;
    struct partition_size *sizes = admin_allocate(admin, (size_t)partitions->count, sizeof *sizes);
    for (int32_t i = 0; i < partitions->count; i++) {
        sizes[i] = (struct partition_size){.bytes = -1, .disk_bytes = -1};
    }
    for (int32_t i = 0; i < admin->broker_count; i++) {
        if (!ADMIN_CALL(admin, &admin->brokers[i], describe_log_dirs, &request, &response)) {
            tool_fail("the sizes leave out broker %d: %s", admin->brokers[i].id, admin->error);
            continue;
        }
        for (int32_t j = 0; j < response.results_count; j++) {
            for (int32_t k = 0; k < response.results[j].topics_count; k++) {
                take_sizes(admin, partitions, &response.results[j].topics[k], sizes);
            }
        }
    }
    return sizes;
}
