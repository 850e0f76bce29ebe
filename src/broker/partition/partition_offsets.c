/* SPDX-License-Identifier: Apache-2.0
 *
 * partition_offsets.c -- finds offsets: the ends of the log, and the first record at or after a
 * time.
 *
 * A search by time may use the worker thread, which also reads from disk for all other clients of
 * the shard.  So the searches of a request run one after the other, share a budget for
 * decompression, and end when the client leaves.
 *
 * Locality: the shard of the group.
 */
#include "broker/partition/partition_state.h"

#include "broker/partition/partition_tier.h"
#include "broker/state/broker_shard.h"

struct offset_part {
    struct scatter_part part; /* first */
    struct list searches;     /* items that wait for the running search */
    size_t unpacked_bytes;    /* taken by its searches from their budgets */
    bool is_searching;
    bool is_beginning_searches;
};

static void begin(struct offset_item *item);

static struct offset_part *part_of(const struct offset_item *item)
{
    return container_of(item->head.part, struct offset_part, part);
}

static void find_nothing(struct offset_item *item)
{
    item->found_offset = -1;
    item->found_timestamp_ms = -1;
    item->found_epoch = -1;
}

static void complete(struct offset_item *item, enum wire_error error)
{
    item->head.error = error;
    if (error != WIRE_ERROR_NONE) {
        find_nothing(item);
    }
    scatter_item_done(&item->head);
}

/* Returns the term in which an offset was written: the first term that ends beyond the offset.  -1:
 * the log does not know. */
static int32_t epoch_of_offset(const struct partition *partition, uint64_t offset)
{
    const struct log *log = replica_group_log(partition->group);
    const struct archive_entry *entry = archive_list_find(partition->tier, (int64_t)offset);
    if (entry != NULL) {
        return entry->leader_epoch;
    }
    uint64_t low = 0;
    uint64_t high = partition->leadership.term;
    uint64_t found_term = 0;
    bool is_known = false;
    while (low <= high) {
        uint64_t middle = low + (high - low) / 2;
        uint64_t term = 0;
        uint64_t end_offset = 0;
        if (log_term_end_offset(log, middle, &term, &end_offset) && end_offset > offset) {
            is_known = true;
            found_term = term;
            if (middle == 0) {
                break;
            }
            high = middle - 1;
        } else {
            low = middle + 1;
        }
    }
    return is_known ? (int32_t)found_term : -1;
}

bool partition_epoch_end(const struct partition *partition, int32_t epoch, int32_t *epoch_found,
                         int64_t *end_offset)
{
    const struct log *log = replica_group_log(partition->group);
    uint64_t term = 0;
    uint64_t end = 0;
    if (epoch < 0 || (uint64_t)epoch > partition->leadership.term) {
        return false;
    }
    if (log_term_end_offset(log, (uint64_t)epoch, &term, &end)) {
        *epoch_found = (int32_t)term;
        *end_offset = (int64_t)end;
    } else if (!archive_list_epoch_end(partition->tier, epoch, epoch_found, end_offset)) {
        *epoch_found = epoch;
        *end_offset = (int64_t)partition_log_start(partition);
    }
    return true;
}

/* ---- Searches by time ---- */

/* Begins the next searches first, because the part ends with its last item. */
static void end_search(struct offset_item *item, enum wire_error error)
{
    struct offset_part *part = part_of(item);
    part->is_searching = false;
    if (!part->is_beginning_searches) { /* a search in memory ends inside begin() */
        struct list_node *node = NULL;
        part->is_beginning_searches = true;
        while (!part->is_searching && (node = list_take_first(&part->searches)) != NULL) {
            begin(container_of(node, struct offset_item, node));
        }
        part->is_beginning_searches = false;
    }
    complete(item, error);
}

static void searched(struct time_search *search, enum read_outcome outcome)
{
    struct offset_item *item = container_of(search, struct offset_item, find);
    part_of(item)->unpacked_bytes += TIME_SEARCH_BUDGET_BYTES_MAX - search->budget_bytes;
    item->found_offset = search->found.offset;
    item->found_timestamp_ms = search->found.timestamp_ms;
    item->found_epoch = search->found.leader_epoch;
    end_search(item, outcome == READ_DATA ? WIRE_ERROR_NONE : WIRE_ERROR_KAFKA_STORAGE_ERROR);
}

static uint64_t visible_end(const struct partition *partition, const struct offset_item *item)
{
    return item->is_read_committed ? partition_stable_offset(partition)
                                   : replica_high_watermark(partition->group);
}

static void find_time(const struct partition *partition, struct offset_item *item)
{
    struct offset_part *part = part_of(item);
    if (part->is_searching) {
        list_append(&part->searches, &item->node);
        return;
    }
    /* Each search gets a whole budget, so that its result is exact.  Clients ask again for the
     * partitions that a request of very dense batches does not reach. */
    if (part->unpacked_bytes >= TIME_SEARCH_BUDGET_BYTES_MAX) {
        complete(item, WIRE_ERROR_KAFKA_STORAGE_ERROR);
        return;
    }
    part->is_searching = true;
    item->find.timestamp_ms = item->timestamp_ms;
    item->find.wants_largest = item->timestamp_ms == OFFSET_MAX_TIMESTAMP;
    item->find.limit_offset = visible_end(partition, item);
    item->find.budget_bytes = TIME_SEARCH_BUDGET_BYTES_MAX;
    item->find.done = searched;
    time_search_start(partition, &item->find);
}

/* ---- An item ---- */

static void find_exactly(const struct partition *partition, struct offset_item *item,
                         uint64_t offset)
{
    item->found_offset = (int64_t)offset;
    item->found_epoch = epoch_of_offset(partition, offset);
}

static void find(const struct partition *partition, struct offset_item *item)
{
    uint64_t end_offset = visible_end(partition, item);
    uint64_t archived_end = (uint64_t)archive_list_end(partition->tier);
    uint64_t start_offset = partition_log_start(partition);
    switch (item->timestamp_ms) {
    case OFFSET_LATEST:
        item->found_offset = (int64_t)end_offset;
        item->found_epoch = (int32_t)partition->leadership.term;
        break;
    case OFFSET_EARLIEST:
        find_exactly(partition, item, start_offset);
        break;
    case OFFSET_EARLIEST_LOCAL:
        find_exactly(partition, item, log_start_offset(replica_group_log(partition->group)));
        break;
    case OFFSET_OF_EPOCH_END:
        (void)partition_epoch_end(partition, item->epoch, &item->found_epoch, &item->found_offset);
        break;
    case OFFSET_LATEST_TIERED:
        if (archived_end > 0) {
            find_exactly(partition, item, archived_end - 1);
        }
        break;
    case OFFSET_EARLIEST_PENDING_UPLOAD:
        if (partition->rules.tiers) {
            find_exactly(partition, item, archived_end > 0 ? archived_end : start_offset);
        }
        break;
    case OFFSET_MAX_TIMESTAMP:
        find_time(partition, item);
        return;
    default:
        if (item->timestamp_ms < 0) {
            complete(item, WIRE_ERROR_UNSUPPORTED_VERSION);
        } else {
            find_time(partition, item);
        }
        return;
    }
    complete(item, WIRE_ERROR_NONE);
}

/* Answers with the end of the log only if this broker was still the leader after the request came.
 * Another leader may have acknowledged more, and a leader that was cut off does not know that yet.
 */
static void lead_confirmed(void *context, bool confirmed)
{
    struct offset_item *item = context;
    struct partition *partition = partition_of_item(&item->head);
    enum wire_error error = WIRE_ERROR_NOT_LEADER_OR_FOLLOWER;
    if (confirmed && partition != NULL) {
        error = partition_leads(partition, &item->head);
    }
    if (error == WIRE_ERROR_NONE) {
        find(partition, item);
    } else {
        complete(item, error);
    }
}

/* A request waits while the leader is taking over, as a produce or a fetch does.  Clients ask for
 * the ends of a log once, and some of them treat a refusal as the response.  The wait ends with the
 * election, whatever its result, or when damage keeps the leader from ever being ready. */
static void begin(struct offset_item *item)
{
    struct partition *partition = partition_of_item(&item->head);
    if (partition == NULL) {
        complete(item, WIRE_ERROR_NOT_LEADER_OR_FOLLOWER);
        return;
    }
    enum wire_error error = partition_leads(partition, &item->head);
    if (error != WIRE_ERROR_NONE && partition_takes_over(partition)) {
        if (partition->leadership.is_blocked) {
            complete(item, WIRE_ERROR_KAFKA_STORAGE_ERROR);
        } else {
            list_append(&partition->offsets, &item->node);
        }
        return;
    }
    if (error == WIRE_ERROR_NONE) {
        error = partition_check_epoch(partition, item->current_leader_epoch, &item->head);
    }
    if (error != WIRE_ERROR_NONE) {
        complete(item, error);
    } else if (item->timestamp_ms == OFFSET_LATEST || item->timestamp_ms == OFFSET_OF_EPOCH_END) {
        replica_read_barrier(partition->group, lead_confirmed, item);
    } else {
        find(partition, item);
    }
}

void partition_find_offsets(struct partition *partition)
{
    struct list waiting;
    struct list_node *node = NULL;
    list_init_from(&waiting, &partition->offsets);
    while ((node = list_take_first(&waiting)) != NULL) {
        begin(container_of(node, struct offset_item, node));
    }
}

static void perform(struct scatter_item *head)
{
    struct offset_item *item = container_of(head, struct offset_item, head);
    if (head == head->part->first) {
        list_init(&part_of(item)->searches);
        part_of(item)->unpacked_bytes = 0;
    }
    list_node_init(&item->node);
    find_nothing(item);
    begin(item);
}

static void drop_searches(struct scatter_part *part)
{
    struct list *searches = &container_of(part, struct offset_part, part)->searches;
    struct list_node *node = NULL;
    while ((node = list_take_first(searches)) != NULL) {
        complete(container_of(node, struct offset_item, node), WIRE_ERROR_REQUEST_TIMED_OUT);
    }
}

const struct scatter_type offset_scatter_type = {
    .perform_item = perform,
    .stop_part = drop_searches,
    .refuses_duplicates = true,
    .part_bytes = sizeof(struct offset_part),
};
