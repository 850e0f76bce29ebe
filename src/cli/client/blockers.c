/* SPDX-License-Identifier: Apache-2.0
 *
 * blockers.c -- see blockers.h.
 *
 * A transaction may end between the responses of leader and coordinator.  So it counts as hanging
 * only when the leader shows it both before and after the coordinator has denied it.
 */
#include "cli/client/blockers.h"

#include "base/array.h"
#include "cli/client/partitions.h"
#include "cli/client/transactions.h"
#include "wire/describe_producers.h"
#include "wire/write_txn_markers.h"

#include <stdlib.h>
#include <sys/param.h>

void blockers_free(struct blockers *blockers)
{
    memory_free(blockers->items);
    *blockers = (struct blockers){0};
}

int64_t blockers_held_back(const struct blocker *blocker)
{
    return blocker->end_offset - blocker->start_offset;
}

/* ---- The leaders ---- */

struct search {
    struct partition_set partitions;
    int64_t *end_offsets; /* transactions that begin later are left out */
    struct blockers *found;
};

static void take_producers(const struct search *search, int32_t position,
                           const struct describe_producers_response_partition_response *response)
{
    struct blockers *blockers = search->found;
    for (int32_t i = 0; i < response->active_producers_count; i++) {
        const struct describe_producers_response_producer_state *producer =
            &response->active_producers[i];
        int64_t start = producer->current_txn_start_offset;
        if (start >= 0 && start < search->end_offsets[position]) {
            array_reserve(blockers->items, blockers->capacity, blockers->count + 1);
            blockers->items[blockers->count++] =
                (struct blocker){.partition = search->partitions.items[position],
                                 .start_offset = start,
                                 .end_offset = search->end_offsets[position],
                                 .producer_id = producer->producer_id,
                                 .producer_epoch = producer->producer_epoch,
                                 .coordinator_epoch = producer->coordinator_epoch,
                                 .transactional_id = {NULL, -1}};
        }
    }
}

static bool request_producers(struct admin_client *admin, const struct leader_part *part,
                              void *context)
{
    struct describe_producers_request_topic_request topics[PARTITIONS_PER_REQUEST_MAX];
    int32_t indexes[PARTITIONS_PER_REQUEST_MAX];
    struct describe_producers_request request = {.topics = topics};
    struct describe_producers_response response;
    for (int32_t i = 0; i < part->partitions.count; i++) {
        const struct admin_partition *partition = part->partitions.items[i];
        if (partition_set_begins_topic(&part->partitions, i)) {
            topics[request.topics_count++] = (struct describe_producers_request_topic_request){
                .name = wire_string_from(partition->topic->name), .partition_indexes = &indexes[i]};
        }
        topics[request.topics_count - 1].partition_indexes_count++;
        indexes[i] = partition->index;
    }
    if (!ADMIN_CALL(admin, part->leader, describe_producers, &request, &response)) {
        return false;
    }
    for (int32_t i = 0; i < response.topics_count; i++) {
        const struct describe_producers_response_topic_response *topic = &response.topics[i];
        for (int32_t j = 0; j < topic->partitions_count; j++) {
            int32_t position =
                leaders_take_result(admin, part, topic->name, topic->partitions[j].partition_index,
                                    topic->partitions[j].error_code);
            if (position >= 0) {
                take_producers(context, position, &topic->partitions[j]);
            }
        }
    }
    return true;
}

static int compare_blockers(const void *left, const void *right)
{
    const struct blocker *first = left;
    const struct blocker *second = right;
    if (first->partition != second->partition) {
        return first->partition > second->partition ? 1 : -1;
    }
    return (first->start_offset > second->start_offset) -
           (first->start_offset < second->start_offset);
}

static bool call_leaders(struct admin_client *admin, struct search *search)
{
    struct blockers *blockers = search->found;
    bool is_complete = leaders_call(admin, &search->partitions, request_producers, search, NULL);
    if (blockers->count > 0) {
        qsort(blockers->items, blockers->count, sizeof *blockers->items, compare_blockers);
    }
    return is_complete;
}

/* Takes the partitions in ascending order. */
static void add_partition(struct admin_client *admin, struct search *search,
                          const struct admin_partition *partition, int64_t end_offset)
{
    partition_set_add(admin, &search->partitions, partition);
    search->end_offsets[search->partitions.count - 1] = end_offset;
}

/* A partition without a leader keeps transactions open elsewhere, so nothing waits for it. */
static bool find_reachable(struct admin_client *admin, const struct partition_set *partitions,
                           const struct offset_range *ranges, struct partition_set *reachable)
{
    bool is_complete = true;
    for (int32_t i = 0; i < partitions->count; i++) {
        const struct admin_partition *partition = partitions->items[i];
        if (ranges[i].end >= 0) {
            partition_set_add(admin, reachable, partition);
        } else if (is_complete && !partition->topic->is_deleted) {
            tool_fail("%s-%d: no leader answers; flotilla cluster health says why",
                      partition->topic->name, partition->index);
            is_complete = false;
        }
    }
    return is_complete;
}

bool blockers_find(struct admin_client *admin, const struct partition_set *partitions,
                   struct blockers *blockers)
{
    const struct offset_range *ranges = partitions_try_ranges(admin, partitions, NULL);
    struct partition_set reachable = {0};
    int64_t *stable_offsets;
    bool is_complete = find_reachable(admin, partitions, ranges, &reachable);
    is_complete = partitions_list_stable(admin, &reachable, &stable_offsets) && is_complete;
    struct search search = {
        .end_offsets = admin_allocate(admin, (size_t)reachable.count, sizeof(int64_t)),
        .found = blockers,
    };
    for (int32_t i = 0; i < reachable.count; i++) {
        const struct offset_range range =
            ranges[partition_set_find(partitions, reachable.items[i])];
        if (partition_is_blocked(range, stable_offsets[i])) {
            add_partition(admin, &search, reachable.items[i], range.end);
        }
    }
    return call_leaders(admin, &search) && is_complete;
}

static bool find_again(struct admin_client *admin, const struct blockers *earlier,
                       struct blockers *later)
{
    struct search search = {.end_offsets = admin_allocate(admin, earlier->count, sizeof(int64_t)),
                            .found = later};
    for (size_t i = 0; i < earlier->count; i++) {
        add_partition(admin, &search, earlier->items[i].partition, earlier->items[i].end_offset);
    }
    return call_leaders(admin, &search);
}

/* ---- The coordinators ---- */

static bool call_coordinators(struct admin_client *admin, struct blockers *blockers)
{
    struct transactions transactions = {0};
    struct map by_producer;
    bool is_listed = transactions_list(admin, &transactions);
    bool is_described = true;
    map_init(&by_producer);
    for (size_t i = 0; i < transactions.count; i++) {
        map_put(&by_producer, (uint64_t)transactions.items[i].producer_id, &transactions.items[i]);
    }
    for (size_t i = 0; i < blockers->count && is_described; i++) {
        struct blocker *blocker = &blockers->items[i];
        struct transaction *owner = map_get(&by_producer, (uint64_t)blocker->producer_id);
        if (owner == NULL) {
            continue;
        }
        blocker->transactional_id = owner->id;
        is_described = owner->partitions != NULL || transactions_describe(admin, owner);
        if (is_described) {
            blocker->verdict =
                transactions_includes(owner, blocker->partition) ? BLOCKER_OPEN : BLOCKER_HANGING;
        }
    }
    map_free(&by_producer);
    transactions_free(&transactions);
    return is_listed && is_described;
}

bool blockers_classify(struct admin_client *admin, struct blockers *blockers)
{
    struct blockers later = {0};
    size_t kept = 0;
    bool is_complete = blockers->count == 0 || call_coordinators(admin, blockers);
    is_complete = find_again(admin, blockers, &later) && is_complete;
    for (size_t i = 0; i < blockers->count && later.count > 0; i++) {
        if (bsearch(&blockers->items[i], later.items, later.count, sizeof *later.items,
                    compare_blockers) != NULL) {
            blockers->items[kept++] = blockers->items[i];
        }
    }
    blockers->count = kept;
    blockers_free(&later);
    return is_complete;
}

/* ---- The marker ---- */

/* A marker names no offset, so a second try could abort the producer's next transaction. */
bool blockers_abort(struct admin_client *admin, const struct blocker *blocker)
{
    const struct admin_partition *partition = blocker->partition;
    int32_t index = partition->index;
    struct write_txn_markers_request_writable_txn_marker_topic topic = {
        .name = wire_string_from(partition->topic->name),
        .partition_indexes = &index,
        .partition_indexes_count = 1};
    struct write_txn_markers_request_writable_txn_marker marker = {
        .producer_id = blocker->producer_id,
        .producer_epoch = (int16_t)blocker->producer_epoch,
        .coordinator_epoch = MAX(blocker->coordinator_epoch, 0),
        .topics = &topic,
        .topics_count = 1};
    const struct write_txn_markers_request request = {.markers = &marker, .markers_count = 1};
    struct write_txn_markers_response response;
    const char *reason = admin->error;
    if (ADMIN_CALL(admin, admin_find_broker(admin, partition->leader), write_txn_markers, &request,
                   &response) &&
        admin_expect(admin, response.markers_count == 1 && response.markers->topics_count == 1 &&
                                response.markers->topics->partitions_count == 1)) {
        int16_t error = response.markers->topics->partitions->error_code;
        if (error == WIRE_ERROR_NONE) {
            return true;
        }
        reason = admin_error_text(error);
    }
    return tool_refuse("%s-%d: %s", partition->topic->name, partition->index, reason);
}
