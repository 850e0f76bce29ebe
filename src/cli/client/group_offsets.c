/* SPDX-License-Identifier: Apache-2.0
 *
 * group_offsets.c -- see group_offsets.h.
 */
#include "cli/client/group_offsets.h"

#include "base/assert.h"
#include "wire/alter_share_group_offsets.h"
#include "wire/delete_share_group_offsets.h"
#include "wire/mirrored_commit.h"
#include "wire/offset_commit.h"
#include "wire/offset_delete.h"
#include "wire/offset_fetch.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define VERSION_WITH_GROUPS 8 /* of OffsetFetch */

/* ---- Reading ---- */

typedef struct offset_fetch_response_offset_fetch_response_group fetched_group;
typedef struct offset_fetch_response_offset_fetch_response_partitions fetched_partition;

/* Gives the response about a single group the layout of the later versions. */
static void convert_single(struct admin_client *admin, struct wire_string name,
                           struct offset_fetch_response *response)
{
    fetched_group *group = admin_allocate(admin, 1, sizeof *group);
    *group = (fetched_group){
        .group_id = name,
        .topics = admin_allocate(admin, (size_t)response->topics_count, sizeof *group->topics),
        .topics_count = response->topics_count,
        .error_code = response->error_code};
    for (int32_t i = 0; i < response->topics_count; i++) {
        const struct offset_fetch_response_offset_fetch_response_topic *topic =
            &response->topics[i];
        fetched_partition *rows =
            admin_allocate(admin, (size_t)topic->partitions_count, sizeof *rows);
        for (int32_t j = 0; j < topic->partitions_count; j++) {
            const struct offset_fetch_response_offset_fetch_response_partition *row =
                &topic->partitions[j];
            rows[j] =
                (fetched_partition){row->partition_index, row->committed_offset,
                                    row->committed_leader_epoch, row->metadata, row->error_code};
        }
        group->topics[i] = (struct offset_fetch_response_offset_fetch_response_topics){
            .name = topic->name, .partitions = rows, .partitions_count = topic->partitions_count};
    }
    response->groups = group;
    response->groups_count = 1;
}

static void take_group(struct admin_client *admin, const fetched_group *group,
                       struct group_offsets *offsets)
{
    size_t count = 0;
    for (int32_t i = 0; i < group->topics_count; i++) {
        count += (size_t)group->topics[i].partitions_count;
    }
    offsets->items = admin_allocate(admin, count, sizeof *offsets->items);
    offsets->count = 0;
    offsets->error = group->error_code;
    for (int32_t i = 0; i < group->topics_count; i++) {
        const char *topic = admin_copy_string(admin, group->topics[i].name);
        for (int32_t j = 0; j < group->topics[i].partitions_count; j++) {
            const fetched_partition *row = &group->topics[i].partitions[j];
            offsets->items[offsets->count++] = (struct group_offset){
                .topic = topic,
                .partition = row->partition_index,
                .offset = row->committed_offset,
                .metadata = {admin_copy_string(admin, row->metadata), MAX(row->metadata.length, 0)},
                .has_epoch = row->committed_leader_epoch >= 0,
                .has_mirror_mark = row->committed_leader_epoch == WIRE_MIRRORED_COMMIT_EPOCH,
                .error = row->error_code};
        }
    }
}

static bool fetch_groups(struct admin_client *admin, struct admin_broker *coordinator,
                         struct group_offsets *groups, int32_t count, bool needs_stable)
{
    require(count > 0 && count <= GROUPS_PER_REQUEST_MAX);
    struct offset_fetch_request_offset_fetch_request_group rows[GROUPS_PER_REQUEST_MAX];
    const struct offset_fetch_request request = {.group_id = groups->group,
                                                 .topics_count = -1,
                                                 .groups = rows,
                                                 .groups_count = count,
                                                 .require_stable = needs_stable,
                                                 .with_mirror_marks = admin->reads_mirror_marks};
    struct offset_fetch_response response;
    for (int32_t i = 0; i < count; i++) {
        rows[i] = (struct offset_fetch_request_offset_fetch_request_group){
            .group_id = groups[i].group, .topics_count = -1};
        groups[i] = (struct group_offsets){.group = groups[i].group,
                                           .error = WIRE_ERROR_UNKNOWN_SERVER_ERROR};
    }
    int16_t version = count > 1 ? VERSION_WITH_GROUPS : admin_version_of_offset_fetch;
    if (!ADMIN_CALL_VERSION(admin, coordinator, offset_fetch, version, &request, &response)) {
        return false;
    }
    if (version < VERSION_WITH_GROUPS) {
        convert_single(admin, groups->group, &response);
    }
    for (int32_t i = 0; i < count; i++) {
        for (int32_t j = 0; j < response.groups_count; j++) {
            if (wire_string_same(response.groups[j].group_id, groups[i].group)) {
                take_group(admin, &response.groups[j], &groups[i]);
            }
        }
    }
    return true;
}

bool group_offsets_fetch(struct admin_client *admin, struct admin_broker *coordinator,
                         struct group_offsets *groups, int32_t count, bool needs_stable)
{
    int32_t step = ADMIN_SERVES(admin, offset_fetch, VERSION_WITH_GROUPS) ? count : 1;
    for (int32_t i = 0; i < count; i += step) {
        if (!fetch_groups(admin, coordinator, &groups[i], step, needs_stable)) {
            return false;
        }
    }
    return true;
}

/* ---- The items of a change ---- */

struct change;
typedef int16_t change_request(struct admin_client *admin, struct admin_broker *coordinator,
                               struct change *change);

struct change {
    change_request *request;
    struct group_offsets *offsets;
    struct arena arena; /* of the request's arrays */
};

struct item_key {
    struct wire_string topic;
    int32_t partition;
};

static int compare_key(const void *left, const void *right)
{
    const struct item_key *key = left;
    const struct group_offset *item = right;
    int order = wire_string_compare(key->topic, wire_string_from(item->topic));
    return order != 0 ? order
                      : (key->partition > item->partition) - (key->partition < item->partition);
}

static int compare_items(const void *left, const void *right)
{
    const struct group_offset *item = left;
    return compare_key(&(struct item_key){wire_string_from(item->topic), item->partition}, right);
}

static void *allocate_rows(struct change *change, size_t row_bytes)
{
    return arena_allocate_array(&change->arena, (size_t)change->offsets->count, row_bytes);
}

static bool begins_topic(const struct group_offsets *offsets, int32_t position)
{
    return position == 0 ||
           strcmp(offsets->items[position].topic, offsets->items[position - 1].topic) != 0;
}

static void take_error(const struct group_offsets *offsets, struct wire_string topic,
                       int32_t partition, int16_t error)
{
    struct group_offset *item = bsearch(&(struct item_key){topic, partition}, offsets->items,
                                        (size_t)offsets->count, sizeof *item, compare_key);
    if (item != NULL) {
        item->error = error;
    }
}

/* Returns an item's error that concerns the whole group, or that another try may cure. */
static int16_t find_group_error(const struct group_offsets *offsets)
{
    for (int32_t i = 0; i < offsets->count; i++) {
        int16_t error = offsets->items[i].error;
        if (error == WIRE_ERROR_UNKNOWN_MEMBER_ID) {
            return WIRE_ERROR_NON_EMPTY_GROUP;
        }
        if (error == WIRE_ERROR_GROUP_AUTHORIZATION_FAILED ||
            wire_error_is_retriable((enum wire_error)error)) {
            return error;
        }
    }
    return WIRE_ERROR_NONE;
}

/* ---- The requests of a change; repeating them is harmless ---- */

static int16_t request_commit(struct admin_client *admin, struct admin_broker *coordinator,
                              struct change *change)
{
    const struct group_offsets *offsets = change->offsets;
    struct offset_commit_request_offset_commit_request_partition *rows =
        allocate_rows(change, sizeof *rows);
    struct offset_commit_request request;
    struct offset_commit_response response;
    offset_commit_request_init(&request);
    request.group_id = offsets->group;
    request.topics = allocate_rows(change, sizeof *request.topics);
    for (int32_t i = 0; i < offsets->count; i++) {
        const struct group_offset *item = &offsets->items[i];
        if (begins_topic(offsets, i)) {
            request.topics[request.topics_count].name = wire_string_from(item->topic);
            request.topics[request.topics_count++].partitions = &rows[i];
        }
        request.topics[request.topics_count - 1].partitions_count++;
        offset_commit_request_offset_commit_request_partition_init(&rows[i]);
        rows[i].partition_index = item->partition;
        rows[i].committed_offset = item->offset;
        rows[i].committed_leader_epoch = item->has_mirror_mark     ? WIRE_MIRRORED_COMMIT_EPOCH
                                         : item->new_epoch != NULL ? *item->new_epoch
                                                                   : -1;
        rows[i].committed_metadata = item->metadata;
    }
    if (!ADMIN_CALL(admin, coordinator, offset_commit, &request, &response)) {
        return WIRE_ERROR_NETWORK_EXCEPTION;
    }
    for (int32_t i = 0; i < response.topics_count; i++) {
        const struct offset_commit_response_offset_commit_response_topic *topic =
            &response.topics[i];
        for (int32_t j = 0; j < topic->partitions_count; j++) {
            take_error(offsets, topic->name, topic->partitions[j].partition_index,
                       topic->partitions[j].error_code);
        }
    }
    return find_group_error(offsets);
}

static int16_t request_deletion(struct admin_client *admin, struct admin_broker *coordinator,
                                struct change *change)
{
    const struct group_offsets *offsets = change->offsets;
    struct offset_delete_request_offset_delete_request_partition *rows =
        allocate_rows(change, sizeof *rows);
    struct offset_delete_request request = {
        .group_id = offsets->group, .topics = allocate_rows(change, sizeof *request.topics)};
    struct offset_delete_response response;
    for (int32_t i = 0; i < offsets->count; i++) {
        if (begins_topic(offsets, i)) {
            request.topics[request.topics_count].name = wire_string_from(offsets->items[i].topic);
            request.topics[request.topics_count++].partitions = &rows[i];
        }
        request.topics[request.topics_count - 1].partitions_count++;
        rows[i].partition_index = offsets->items[i].partition;
    }
    if (!ADMIN_CALL(admin, coordinator, offset_delete, &request, &response)) {
        return WIRE_ERROR_NETWORK_EXCEPTION;
    }
    for (int32_t i = 0; i < response.topics_count; i++) {
        const struct offset_delete_response_offset_delete_response_topic *topic =
            &response.topics[i];
        for (int32_t j = 0; j < topic->partitions_count; j++) {
            take_error(offsets, topic->name, topic->partitions[j].partition_index,
                       topic->partitions[j].error_code);
        }
    }
    return response.error_code;
}

static int16_t request_share_starts(struct admin_client *admin, struct admin_broker *coordinator,
                                    struct change *change)
{
    const struct group_offsets *offsets = change->offsets;
    struct alter_share_group_offsets_request_partition *rows = allocate_rows(change, sizeof *rows);
    struct alter_share_group_offsets_request request = {
        .group_id = offsets->group, .topics = allocate_rows(change, sizeof *request.topics)};
    struct alter_share_group_offsets_response response;
    for (int32_t i = 0; i < offsets->count; i++) {
        const struct group_offset *item = &offsets->items[i];
        if (begins_topic(offsets, i)) {
            request.topics[request.topics_count].topic_name = wire_string_from(item->topic);
            request.topics[request.topics_count++].partitions = &rows[i];
        }
        request.topics[request.topics_count - 1].partitions_count++;
        rows[i] =
            (struct alter_share_group_offsets_request_partition){.partition_index = item->partition,
                                                                 .start_offset = item->offset,
                                                                 .state = item->share_state};
    }
    if (!ADMIN_CALL(admin, coordinator, alter_share_group_offsets, &request, &response)) {
        return WIRE_ERROR_NETWORK_EXCEPTION;
    }
    if (response.error_code != WIRE_ERROR_NONE) {
        return response.error_code;
    }
    for (int32_t i = 0; i < response.responses_count; i++) {
        const struct alter_share_group_offsets_response_topic *topic = &response.responses[i];
        for (int32_t j = 0; j < topic->partitions_count; j++) {
            take_error(offsets, topic->topic_name, topic->partitions[j].partition_index,
                       topic->partitions[j].error_code);
        }
    }
    return find_group_error(offsets);
}

static int16_t request_share_deletion(struct admin_client *admin, struct admin_broker *coordinator,
                                      struct change *change)
{
    const struct group_offsets *offsets = change->offsets;
    struct delete_share_group_offsets_request request = {
        .group_id = offsets->group, .topics = allocate_rows(change, sizeof *request.topics)};
    struct delete_share_group_offsets_response response;
    for (int32_t i = 0; i < offsets->count; i++) {
        if (begins_topic(offsets, i)) {
            request.topics[request.topics_count++].topic_name =
                wire_string_from(offsets->items[i].topic);
        }
    }
    if (!ADMIN_CALL(admin, coordinator, delete_share_group_offsets, &request, &response)) {
        return WIRE_ERROR_NETWORK_EXCEPTION;
    }
    for (int32_t i = 0; i < response.responses_count; i++) {
        for (int32_t j = 0; j < offsets->count; j++) {
            if (wire_string_equal(response.responses[i].topic_name, offsets->items[j].topic)) {
                offsets->items[j].error = response.responses[i].error_code;
            }
        }
    }
    return response.error_code;
}

static int16_t try_once(struct admin_client *admin, struct admin_broker *coordinator, void *context)
{
    struct change *change = context;
    for (int32_t i = 0; i < change->offsets->count; i++) {
        change->offsets->items[i].error = WIRE_ERROR_UNKNOWN_SERVER_ERROR; /* until the response */
    }
    arena_init(&change->arena, SIZE_MAX / 2);
    int16_t error = change->request(admin, coordinator, change);
    arena_free(&change->arena);
    return error;
}

int16_t group_offsets_try_change(struct admin_client *admin, enum group_offsets_change change,
                                 struct group_offsets *offsets, int32_t *coordinator)
{
    static change_request *const requests[] = {
        [GROUP_OFFSETS_COMMIT] = request_commit,
        [GROUP_OFFSETS_DELETE] = request_deletion,
        [GROUP_OFFSETS_ALTER_SHARE] = request_share_starts,
        [GROUP_OFFSETS_DELETE_SHARE] = request_share_deletion,
    };
    struct change context = {.request = requests[change], .offsets = offsets};
    qsort(offsets->items, (size_t)offsets->count, sizeof *offsets->items, compare_items);
    offsets->error = coordinators_try(admin, COORDINATORS_OF_GROUPS, offsets->group, coordinator,
                                      try_once, &context);
    int16_t error = offsets->error;
    for (int32_t i = 0; error == WIRE_ERROR_NONE && i < offsets->count; i++) {
        error = offsets->items[i].error;
    }
    return error;
}

bool group_offsets_change_each(struct admin_client *admin, enum group_offsets_change change,
                               struct group_offsets *offsets, int32_t *coordinator)
{
    (void)group_offsets_try_change(admin, change, offsets, coordinator);
    return coordinators_check_error(admin, offsets->group, offsets->error);
}

bool group_offsets_change_all(struct admin_client *admin, enum group_offsets_change change,
                              struct group_offsets *offsets, int32_t *coordinator)
{
    int16_t error = group_offsets_try_change(admin, change, offsets, coordinator);
    return coordinators_check_error(admin, offsets->group, error);
}
