/* SPDX-License-Identifier: Apache-2.0
 *
 * partition_read.c -- reads from partitions for consumers, and lets fetches wait for data.
 *
 * The leader serves a fetch, or a follower where that is allowed (read_replica.h).  Both return
 * only what they know to be committed.  A read looks up indexes in memory and takes references on
 * file ranges or slices; it copies no payload.
 * With read_committed a read ends at the last stable offset, and names the aborted transactions in
 * its data.  The consumer skips their records.
 *
 * A fetch that has to wait drops what it has read.  Its items stand in the lists of their
 * partitions.  When one of these partitions changes, the whole part is read again at the end of the
 * turn.  When data must come from disk first, the part waits for the log to load it.  An item
 * whose data must come from the archive waits as for new data, so it holds up no other item.
 *
 * A consumer gives up its position when it hears that the log ends before it.  So only a leader
 * that a majority has confirmed says so: any other replica may lack records that the consumer has
 * read.
 *
 * Locality: the shard of the partitions.
 */
#include "broker/partition/partition_state.h"

#include "base/assert.h"
#include "broker/partition/partition_reader.h"
#include "broker/partition/partition_tier.h"
#include "broker/partition/read_replica.h"
#include "broker/state/broker_shard.h"
#include "log/compaction/compact_prefix.h"
#include "log/fetched.h"
#include "wire/fetch.h"

#include <string.h>

/* Limit for references and positions of the batches found, far above what one response needs. */
#define RESULTS_BYTES_MAX (16u * 1024 * 1024)

/* A fetch that names a partition more often gets no further records of it, and does not wait.
 * Each copy could cost a read from disk, and a waiting fetch is read again after every commit. */
#define DUPLICATES_READ_MAX 4

static struct fetch_item *fetch_item_of(struct scatter_item *head)
{
    return container_of(head, struct fetch_item, head);
}

static struct fetch_part *part_of(const struct fetch_item *item)
{
    return container_of(item->head.part, struct fetch_part, part);
}

static const struct fetch_scatter *request_of(const struct scatter_part *part)
{
    return container_of(part->scatter, struct fetch_scatter, scatter);
}

/* Returns true when the part must return with what it has. */
static bool is_due(const struct scatter_part *part)
{
    return part->is_stopped || io_now_ns(part->call.shard->loop) >= part->scatter->deadline_ns;
}

/* ---- One partition ---- */

/* Returns true when the client's log differs from ours: the client has read beyond the end of its
 * last epoch here. */
static bool diverges(const struct partition *partition, struct fetch_item *item)
{
    uint64_t term = 0;
    uint64_t end_offset = 0;
    if (item->last_fetched_epoch < 0) {
        return false;
    }
    const struct log *log = replica_group_log(partition->group);
    if (!log_term_end_offset(log, (uint64_t)item->last_fetched_epoch, &term, &end_offset)) {
        return false; /* the log no longer knows this epoch; only the offset decides */
    }
    if (term == (uint64_t)item->last_fetched_epoch && (int64_t)end_offset >= item->offset) {
        return false;
    }
    item->diverging_epoch = (int32_t)term;
    item->diverging_end_offset = (int64_t)end_offset;
    return true;
}

static void look_at_ends(const struct partition *partition, struct fetch_item *item)
{
    item->high_watermark = (int64_t)replica_high_watermark(partition->group);
    item->last_stable_offset = (int64_t)partition_stable_offset(partition);
    item->log_start_offset = (int64_t)partition_log_start(partition);
}

static enum wire_error check_range(const struct partition *partition, const struct fetch_item *item)
{
    uint64_t end = log_next_offset(replica_group_log(partition->group));
    bool is_in_range = item->offset >= item->log_start_offset && (uint64_t)item->offset <= end;
    return is_in_range ? WIRE_ERROR_NONE : WIRE_ERROR_OFFSET_OUT_OF_RANGE;
}

/* Checks whether this replica may serve the client, by its leadership and the client's leader
 * epoch. */
static enum wire_error check_leadership(const struct partition *partition, struct fetch_item *item)
{
    enum wire_error error = partition_leads(partition, &item->head);
    item->is_follower = error != WIRE_ERROR_NONE &&
                        request_of(item->head.part)->may_read_follower &&
                        read_replica_may_serve(partition);
    if (error == WIRE_ERROR_NONE || item->is_follower) {
        error = partition_check_epoch(partition, item->current_leader_epoch, &item->head);
    }
    return error;
}

/* A follower that is behind the client waits, because it may soon receive what the client has read.
 * It compares logs only up to what it knows to be committed.  The remote tier is left to the
 * leader, because a follower's list of objects may lag. */
static enum wire_error check_follower(const struct partition *partition, struct fetch_item *item)
{
    if ((partition->rules.tiers || partition->tier != NULL) &&
        item->offset < (int64_t)log_start_offset(replica_group_log(partition->group))) {
        return WIRE_ERROR_NOT_LEADER_OR_FOLLOWER;
    }
    enum wire_error error = check_range(partition, item);
    if (error != WIRE_ERROR_NONE && item->offset >= item->log_start_offset) {
        return WIRE_ERROR_NOT_LEADER_OR_FOLLOWER;
    }
    if (error == WIRE_ERROR_NONE && item->offset > item->high_watermark) {
        return is_due(item->head.part) ? WIRE_ERROR_OFFSET_NOT_AVAILABLE : WIRE_ERROR_NONE;
    }
    item->diverges = error == WIRE_ERROR_NONE && diverges(partition, item);
    return error;
}

static void loaded(struct log_wait *wait);

static void lead_judged(void *context, bool confirmed)
{
    struct fetch_item *item = context;
    item->lead = confirmed ? FETCH_LEAD_CONFIRMED : FETCH_LEAD_LOST;
    if (item->is_loading) {
        loaded(&item->wait);
    }
}

/* Returns false when the lead is lost, or while the item waits for the majority's word. */
static bool confirm_lead(const struct partition *partition, struct fetch_item *item)
{
    if (item->lead == FETCH_LEAD_UNKNOWN) {
        replica_read_barrier(partition->group, lead_judged, item);
        item->is_loading = item->lead == FETCH_LEAD_UNKNOWN;
        part_of(item)->loading += item->is_loading;
    }
    return item->lead == FETCH_LEAD_CONFIRMED;
}

static enum wire_error check(const struct partition *partition, struct fetch_item *item)
{
    enum wire_error error = check_leadership(partition, item);
    if (error != WIRE_ERROR_NONE) {
        return error;
    }
    look_at_ends(partition, item);
    if (item->is_follower) {
        return check_follower(partition, item);
    }
    item->diverges = diverges(partition, item);
    error = item->diverges ? WIRE_ERROR_NONE : check_range(partition, item);
    bool is_beyond =
        item->diverges || (error != WIRE_ERROR_NONE && item->offset >= item->log_start_offset);
    if (is_beyond && !confirm_lead(partition, item)) {
        item->diverges = false;
        return WIRE_ERROR_NOT_LEADER_OR_FOLLOWER;
    }
    if (error == WIRE_ERROR_NONE && !item->diverges &&
        request_of(item->head.part)->may_read_follower) {
        item->preferred_replica =
            read_replica_choose(partition, request_of(item->head.part)->rack, item->offset);
    }
    return error;
}

/* Lists the aborted transactions in the data.  Returns false when that is impossible now; the data
 * must not be sent then. */
static bool list_aborted(const struct producer_aborts *aborts, struct fetch_item *item,
                         const struct log_fetched *fetched)
{
    int64_t end_offset = (int64_t)fetched->end_offset;
    struct producer_abort_walk walk = producer_aborts_within(aborts, item->offset, end_offset);
    if (producer_abort_next(&walk) == NULL) {
        return true;
    }
    /* A snapshot may still list a transaction whose marker compaction has removed.  A consumer
     * would wait for this marker, and skip the committed records of the producer meanwhile. */
    int64_t first_offset = item->offset;
    if (compact_prefix_skip(fetched, &first_offset) != 0) {
        item->head.error = WIRE_ERROR_KAFKA_STORAGE_ERROR;
        return false;
    }
    walk = producer_aborts_within(aborts, first_offset, end_offset);
    item->aborted = arena_allocate_array(&item->head.part->arena, producer_abort_count(walk),
                                         sizeof *item->aborted);
    const struct producer_abort *entry;
    while (item->aborted != NULL && (entry = producer_abort_next(&walk)) != NULL) {
        item->aborted[item->aborted_count++] = (struct fetch_response_aborted_transaction){
            .producer_id = entry->producer_id, .first_offset = entry->first_offset};
    }
    return item->aborted != NULL;
}

/* bytes_left: what the part may still return.  The first data may exceed it; otherwise no client
 * could read a batch above all limits. */
static void read_item(struct partition *partition, struct fetch_item *item, uint64_t bytes_left,
                      bool is_first)
{
    bool is_elsewhere = item->diverges || item->preferred_replica != 0;
    bool is_read_committed = request_of(item->head.part)->is_read_committed;
    int64_t end_offset = is_read_committed ? item->last_stable_offset : item->high_watermark;
    if (item->is_loading || is_elsewhere || item->offset >= end_offset) {
        return;
    }
    uint64_t limit = item->bytes_max > 0 ? (uint64_t)item->bytes_max : 0;
    limit = limit < bytes_left ? limit : bytes_left;

    struct log_fetched fetched;
    memset(&fetched, 0, offsetof(struct log_fetched, slices));
    struct partition_fetch fetch = {.offset = (uint64_t)item->offset,
                                    .end_offset = (uint64_t)end_offset,
                                    .limit_offset = (uint64_t)end_offset,
                                    .bytes_max = limit,
                                    .wait = &item->wait};
    switch (partition_fetch(partition, &fetch, &fetched)) {
    case READ_DATA:
        break;
    case READ_LOADING:
        item->is_loading = true;
        part_of(item)->loading++;
        return;
    case READ_DOWNLOADING:
        return;
    case READ_UNREACHABLE: /* clients ask again at once after an error, so it waits like the data */
        item->put_off = WIRE_ERROR_KAFKA_STORAGE_ERROR;
        return;
    case READ_GONE:
        item->head.error = WIRE_ERROR_OFFSET_OUT_OF_RANGE;
        return;
    case READ_FAILED:
        item->head.error = WIRE_ERROR_KAFKA_STORAGE_ERROR;
        return;
    }
    if ((fetched.length_bytes > limit && !is_first) ||
        (is_read_committed &&
         !list_aborted(partition_aborts_at(partition, fetch.offset), item, &fetched))) {
        log_fetched_release(&fetched);
        return;
    }
    if (fetched.length_bytes > 0) {
        /* The log returns only whole batches, so half of the limit counts as full.  Waiting also
         * adds nothing when the log has stopped before the end, as at the end of a segment. */
        item->is_full =
            fetched.length_bytes >= limit / 2 || fetched.end_offset < (uint64_t)end_offset;
        item->fetched = log_fetched_move(&fetched, &item->head.part->arena);
    }
}

/* ---- The part ---- */

/* The result of reading all items once. */
struct look {
    uint64_t bytes;
    bool is_final; /* some item does not wait: it has an error, for instance */
};

static bool is_named_too_often(struct partition *partition)
{
    if (partition->fetch_pass != partition->shard->fetch_pass) {
        partition->fetch_pass = partition->shard->fetch_pass;
        partition->fetch_pass_items = 0;
    }
    return ++partition->fetch_pass_items > DUPLICATES_READ_MAX;
}

static void look_at_item(struct fetch_item *item, struct look *look)
{
    item->diverges = false;
    item->preferred_replica = 0;
    item->is_full = false;
    item->fetched = NULL;
    item->aborted_count = 0;
    item->put_off = WIRE_ERROR_NONE;
    struct partition *partition = partition_of_item(&item->head);
    item->head.error =
        partition == NULL ? WIRE_ERROR_NOT_LEADER_OR_FOLLOWER : check(partition, item);
    if (partition != NULL && is_named_too_often(partition)) {
        look->is_final = true;
    } else if (partition != NULL && partition_takes_over(partition) && !is_due(item->head.part)) {
        item->put_off = item->head.error; /* this replica is about to lead: wait for it */
        item->head.error = WIRE_ERROR_NONE;
    } else if (item->head.error == WIRE_ERROR_NONE) {
        uint64_t bytes_max = request_of(item->head.part)->bytes_max;
        uint64_t bytes_left = look->bytes < bytes_max ? bytes_max - look->bytes : 0;
        if (bytes_left > 0 || look->bytes == 0) {
            read_item(partition, item, bytes_left, look->bytes == 0);
        }
    }
    look->bytes += item->fetched == NULL ? 0 : item->fetched->length_bytes;
    look->is_final = look->is_final || item->head.error != WIRE_ERROR_NONE || item->diverges ||
                     item->is_full || item->preferred_replica != 0;
}

/* Drops what was read.  The end of a load, or else a change in a partition, lets the part go on. */
static void wait_for_data(struct fetch_part *part)
{
    scatter_for_each_item(&part->part, head)
    {
        struct fetch_item *item = fetch_item_of(head);
        struct partition *partition = partition_of_item(head);
        if (item->fetched != NULL) {
            log_fetched_release(item->fetched);
            item->fetched = NULL;
        }
        if (part->loading == 0 && partition != NULL) {
            list_append(&partition->fetches, &item->watch);
        }
    }
    arena_reset(&part->part.arena);
}

static void complete(struct scatter_part *part, uint64_t bytes)
{
    scatter_for_each_item(part, head)
    {
        const struct fetch_item *item = fetch_item_of(head);
        if (item->put_off != WIRE_ERROR_NONE) {
            head->error = item->put_off;
        }
        if (item->fetched != NULL) {
            partition_of_item(head)->traffic.bytes_out += item->fetched->length_bytes;
        }
    }
    counter_add(&part->call.shard->stats.fetch_bytes, bytes);
    scatter_part_done(part);
}

/* Reads all items: the part returns, or goes on waiting. */
static void read_part(struct fetch_part *part)
{
    require(part->loading == 0);
    struct look found = {0};
    part->part.call.shard->fetch_pass++;
    list_remove(&part->node);
    scatter_for_each_item(&part->part, head)
    {
        list_remove(&fetch_item_of(head)->watch);
    }
    scatter_for_each_item(&part->part, head)
    {
        look_at_item(fetch_item_of(head), &found);
    }
    const struct fetch_scatter *request = request_of(&part->part);
    bool is_enough = is_due(&part->part) || found.is_final ||
                     found.bytes * request->scatter.part_count >= request->bytes_min;
    if (is_enough && part->loading == 0) {
        complete(&part->part, found.bytes);
    } else {
        wait_for_data(part);
    }
}

/* Ends the wait of an item for the disk or the majority. */
static void loaded(struct log_wait *wait)
{
    struct fetch_item *item = container_of(wait, struct fetch_item, wait);
    struct fetch_part *part = part_of(item);
    ensure(item->is_loading && part->loading > 0);
    item->is_loading = false;
    part->loading--;
    if (part->loading == 0) {
        read_part(part);
    }
}

static void stop(struct scatter_part *base)
{
    struct fetch_part *part = container_of(base, struct fetch_part, part);
    if (part->loading == 0) {
        read_part(part);
    }
}

static void perform(struct scatter_part *base)
{
    struct fetch_part *part = container_of(base, struct fetch_part, part);
    list_node_init(&part->node);
    scatter_for_each_item(base, head)
    {
        struct fetch_item *item = fetch_item_of(head);
        item->wait.resume = loaded;
        list_node_init(&item->watch);
    }
    read_part(part);
}

const struct scatter_type fetch_scatter_type = {
    .perform_part = perform,
    .stop_part = stop,
    .stops_with_first_part = true,
    .part_bytes = sizeof(struct fetch_part),
    .arena_bytes_max = RESULTS_BYTES_MAX,
};

/* ---- Changes in partitions ---- */

void partition_wake_fetches(struct partition *partition)
{
    struct list_node *node;
    while ((node = list_take_first(&partition->fetches)) != NULL) {
        struct fetch_part *part = part_of(container_of(node, struct fetch_item, watch));
        if (!list_is_linked(&part->node)) {
            list_append(&partition->shard->due_fetches, &part->node);
            io_loop_again(partition->shard->loop);
        }
    }
    partition_notify_observers(partition);
}

/* Parts that become due meanwhile wait for the next turn. */
static void read_due_parts(struct broker_shard *shard)
{
    struct list due;
    struct list_node *node;
    list_init_from(&due, &shard->due_fetches);
    while ((node = list_take_first(&due)) != NULL) {
        read_part(container_of(node, struct fetch_part, node));
    }
}

static void make(struct broker_shard *shard)
{
    list_init(&shard->due_fetches);
}

static bool is_idle(const struct broker_shard *shard)
{
    return list_is_empty(&shard->due_fetches);
}

const struct shard_service fetch_service = {
    .name = "fetch",
    .make = make,
    .end_turn = read_due_parts,
    .is_idle = is_idle,
};
