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
 * partitions.  When one of these partitions changes, the whole ask is read again at the end of the
 * turn.  When data must come from disk first, the ask waits for the log to load it.
 *
 * A consumer gives up its position when it hears that the log ends before it.  So only a leader
 * that a majority has confirmed says so: any other replica may lack records that the consumer has
 * read.
 *
 * Locality: the shard of the partitions.
 */
#include "broker/partition/partition_state.h"

#include "base/assert.h"
#include "base/memory.h"
#include "broker/partition/read_replica.h"
#include "broker/partition/upkeep.h"
#include "broker/state/broker_shard.h"
#include "log/compact_prefix.h"
#include "wire/fetch.h"

#include <errno.h>
#include <string.h>

/* Limit for references and positions of the batches found, far above what one response needs. */
#define RESULTS_BYTES_MAX (16u * 1024 * 1024)

/* Returns true when the ask must answer with what it has: its deadline has come, or the home shard
 * has stopped it. */
static bool is_due(const struct fetch_ask *ask)
{
    return io_now_ns(ask->shard->loop) >= ask->deadline_ns;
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
    item->log_start_offset = (int64_t)log_start_offset(replica_group_log(partition->group));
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
    item->is_follower = error != WIRE_ERROR_NONE && item->ask->may_read_follower &&
                        read_replica_may_serve(partition);
    if (error == WIRE_ERROR_NONE || item->is_follower) {
        error = partition_check_epoch(partition, item->current_leader_epoch, &item->head);
    }
    return error;
}

/* A follower that is behind the client waits, because it may soon receive what the client has read.
 * It compares logs only up to what it knows to be committed. */
static enum wire_error check_follower(const struct partition *partition, struct fetch_item *item)
{
    enum wire_error error = check_range(partition, item);
    if (error != WIRE_ERROR_NONE && item->offset >= item->log_start_offset) {
        return WIRE_ERROR_NOT_LEADER_OR_FOLLOWER;
    }
    if (error == WIRE_ERROR_NONE && item->offset > item->high_watermark) {
        return is_due(item->ask) ? WIRE_ERROR_OFFSET_NOT_AVAILABLE : WIRE_ERROR_NONE;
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
        item->ask->loading += item->is_loading;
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
    if (error == WIRE_ERROR_NONE && !item->diverges && item->ask->may_read_follower) {
        item->preferred_replica = read_replica_choose(partition, item->ask->rack, item->offset);
    }
    return error;
}

/* Copies the result into the ask's arena, without unused slices. */
static struct log_fetched *keep(struct fetch_ask *ask, struct log_fetched *fetched)
{
    size_t size =
        offsetof(struct log_fetched, slices) + fetched->slice_count * sizeof(struct buf_slice);
    struct log_fetched *kept = arena_allocate(&ask->results, size);
    if (kept == NULL) {
        log_fetched_release(fetched);
        return NULL;
    }
    memcpy(kept, fetched, size);
    return kept;
}

/* Lists the aborted transactions in the data.  Returns false when that is impossible now; the data
 * must not be sent then. */
static bool list_aborted(const struct partition *partition, struct fetch_item *item,
                         const struct log_fetched *fetched)
{
    const struct producer_aborts *aborts = producer_aborts(partition->producers);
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
    item->aborted = arena_allocate_array(&item->ask->results, producer_abort_count(walk),
                                         sizeof *item->aborted);
    const struct producer_abort *entry;
    while (item->aborted != NULL && (entry = producer_abort_next(&walk)) != NULL) {
        item->aborted[item->aborted_count++] = (struct fetch_response_aborted_transaction){
            .producer_id = entry->producer_id, .first_offset = entry->first_offset};
    }
    return item->aborted != NULL;
}

/* bytes_left: what the share may still return.  The first data may exceed it; otherwise no client
 * could read a batch above all limits. */
static void read_item(const struct partition *partition, struct fetch_item *item,
                      uint64_t bytes_left, bool is_first)
{
    bool is_elsewhere = item->diverges || item->preferred_replica != 0;
    bool is_read_committed = item->ask->is_read_committed;
    int64_t end_offset = is_read_committed ? item->last_stable_offset : item->high_watermark;
    if (item->is_loading || is_elsewhere || item->offset >= end_offset) {
        return;
    }
    uint64_t limit = item->bytes_max > 0 ? (uint64_t)item->bytes_max : 0;
    limit = limit < bytes_left ? limit : bytes_left;

    struct log_fetched fetched;
    memset(&fetched, 0, offsetof(struct log_fetched, slices));
    int result = log_fetch_records(replica_group_log(partition->group), (uint64_t)item->offset,
                                   (uint64_t)end_offset, limit, &fetched, &item->wait);
    if (result == -EAGAIN) {
        item->is_loading = true;
        item->ask->loading++;
        return;
    }
    if (replica_read_met_damage(result)) {
        replica_group_report_damage(partition->group, "a consumer has asked for damaged data");
    }
    if (result != 0) {
        item->head.error =
            result == -ERANGE ? WIRE_ERROR_OFFSET_OUT_OF_RANGE : WIRE_ERROR_KAFKA_STORAGE_ERROR;
        return;
    }
    if ((fetched.length_bytes > limit && !is_first) ||
        (is_read_committed && !list_aborted(partition, item, &fetched))) {
        log_fetched_release(&fetched);
        return;
    }
    if (fetched.length_bytes > 0) {
        /* The log returns only whole batches, so half of the limit counts as full.  Waiting also
         * adds nothing when the log has stopped before the end, as at the end of a segment. */
        item->is_full =
            fetched.length_bytes >= limit / 2 || fetched.end_offset < (uint64_t)end_offset;
        item->fetched = keep(item->ask, &fetched);
    }
}

/* ---- The ask ---- */

static struct fetch_item *item_at(const struct fetch_ask *ask, uint32_t position)
{
    return container_of(ask->ask.items[position], struct fetch_item, head);
}

/* The result of reading all items once. */
struct look {
    uint64_t bytes;
    bool is_final; /* some item does not wait: it has an error, for instance */
};

static void look_at_item(struct fetch_ask *ask, struct fetch_item *item, struct look *look)
{
    item->diverges = false;
    item->preferred_replica = 0;
    item->is_full = false;
    item->fetched = NULL;
    item->aborted_count = 0;
    item->put_off = WIRE_ERROR_NONE;
    struct partition *partition = partition_find(ask->shard, item->head.group_id);
    item->head.error =
        partition == NULL ? WIRE_ERROR_NOT_LEADER_OR_FOLLOWER : check(partition, item);
    if (partition != NULL && partition_takes_over(partition) && !is_due(ask)) {
        item->put_off = item->head.error; /* this replica is about to lead: wait for it */
        item->head.error = WIRE_ERROR_NONE;
    } else if (item->head.error == WIRE_ERROR_NONE) {
        uint64_t bytes_left = look->bytes < ask->bytes_max ? ask->bytes_max - look->bytes : 0;
        if (bytes_left > 0 || look->bytes == 0) {
            read_item(partition, item, bytes_left, look->bytes == 0);
        }
    }
    look->bytes += item->fetched == NULL ? 0 : item->fetched->length_bytes;
    look->is_final = look->is_final || item->head.error != WIRE_ERROR_NONE || item->diverges ||
                     item->is_full || item->preferred_replica != 0;
}

static void release_results(struct fetch_ask *ask)
{
    for (uint32_t i = 0; i < ask->ask.count; i++) {
        struct fetch_item *item = item_at(ask, i);
        if (item->fetched != NULL) {
            log_fetched_release(item->fetched);
            item->fetched = NULL;
        }
    }
    arena_reset(&ask->results);
}

static void stop_watching(struct fetch_ask *ask)
{
    list_remove(&ask->node);
    for (uint32_t i = 0; i < ask->ask.count; i++) {
        list_remove(&item_at(ask, i)->watch);
    }
}

static void watch(struct fetch_ask *ask)
{
    for (uint32_t i = 0; i < ask->ask.count; i++) {
        struct fetch_item *item = item_at(ask, i);
        struct partition *partition = partition_find(ask->shard, item->head.group_id);
        if (partition != NULL) {
            list_append(&partition->fetches, &item->watch);
        }
    }
}

static void answer(struct fetch_ask *ask, uint64_t bytes)
{
    for (uint32_t i = 0; i < ask->ask.count; i++) {
        struct fetch_item *item = item_at(ask, i);
        if (item->put_off != WIRE_ERROR_NONE) {
            item->head.error = item->put_off;
        }
        if (item->fetched != NULL) {
            partition_find(ask->shard, item->head.group_id)->bytes_out +=
                item->fetched->length_bytes;
        }
    }
    io_timer_stop(ask->shard->loop, &ask->timer);
    map_take(&ask->shard->upkeep->waiting_fetches, ask->number);
    ask->ask.unanswered = 0;
    counter_add(&ask->shard->stats.fetch_bytes, bytes);
    ask_return(ask->shard, &ask->ask);
}

static void look(struct fetch_ask *ask)
{
    struct look found = {0};
    stop_watching(ask);
    for (uint32_t i = 0; i < ask->ask.count; i++) {
        look_at_item(ask, item_at(ask, i), &found);
    }
    bool is_enough = is_due(ask) || found.is_final || found.bytes >= ask->bytes_min;
    if (is_enough && ask->loading == 0) {
        answer(ask, found.bytes);
        return;
    }
    release_results(ask);
    map_put(&ask->shard->upkeep->waiting_fetches, ask->number, ask);
    if (ask->loading == 0) {
        watch(ask);
    }
}

/* Ends the wait of an item for the disk or the majority. */
static void loaded(struct log_wait *wait)
{
    struct fetch_item *item = container_of(wait, struct fetch_item, wait);
    struct fetch_ask *ask = item->ask;
    ensure(item->is_loading && ask->loading > 0);
    item->is_loading = false;
    ask->loading--;
    if (ask->loading == 0) {
        look(ask);
    }
}

static void deadline(struct io_timer *timer)
{
    struct fetch_ask *ask = container_of(timer, struct fetch_ask, timer);
    if (ask->loading == 0) {
        look(ask);
    }
}

void fetch_ask_look(struct fetch_ask *ask)
{
    require(ask->loading == 0);
    look(ask);
}

void fetch_perform(struct broker_shard *shard, struct ask *base)
{
    struct fetch_ask *ask = container_of(base, struct fetch_ask, ask);
    require(base->count > 0);
    ask->shard = shard;
    base->unanswered = base->count;
    list_node_init(&ask->node);
    arena_init(&ask->results, RESULTS_BYTES_MAX);
    for (uint32_t i = 0; i < base->count; i++) {
        struct fetch_item *item = item_at(ask, i);
        item->ask = ask;
        item->wait = (struct log_wait){.resume = loaded};
        item->is_loading = false;
        item->lead = FETCH_LEAD_UNKNOWN;
        list_node_init(&item->watch);
    }
    ask->loading = 0;
    io_timer_init(&ask->timer, deadline);
    io_timer_start(shard->loop, &ask->timer, ask->deadline_ns);
    look(ask);
}

/* ---- Sending and stopping ---- */

void fetch_ask_send(struct fetch_ask *ask, uint32_t to)
{
    struct broker_shard *home = ask->ask.home;
    ask->number = ++home->upkeep->fetches_sent * SHARDS_MAX + broker_shard_id(home);
    ask_send(&ask->ask, to);
}

/* Names the ask by its number, because the ask may have answered before the message arrives. */
struct fetch_stop {
    struct shard_message message;
    uint64_t number;
};

static void stop_fetch(const struct broker_shard *shard, uint64_t number)
{
    struct fetch_ask *ask = map_get(&shard->upkeep->waiting_fetches, number);
    if (ask == NULL) {
        return; /* it has answered */
    }
    ask->deadline_ns = 0;
    if (ask->loading == 0) {
        look(ask);
    }
}

static void deliver_stop(struct shard *shard, struct shard_message *message)
{
    struct fetch_stop *stop = container_of(message, struct fetch_stop, message);
    stop_fetch(shard_owner(shard), stop->number);
    memory_free(stop);
}

void fetch_ask_stop(const struct fetch_ask *ask, uint32_t to)
{
    struct broker_shard *home = ask->ask.home;
    if (to == broker_shard_id(home)) {
        stop_fetch(home, ask->number);
        return;
    }
    if (ask->number == 0) {
        return; /* it is not sent yet */
    }
    struct fetch_stop *stop = memory_allocate_zeroed(sizeof *stop);
    stop->message.deliver = deliver_stop;
    list_node_init(&stop->message.node);
    stop->number = ask->number;
    shard_post(home->shard, to, &stop->message);
}

/* ---- What the group tells ---- */

void partition_wake_fetches(struct partition *partition)
{
    struct list_node *node;
    while ((node = list_take_first(&partition->fetches)) != NULL) {
        struct fetch_item *item = container_of(node, struct fetch_item, watch);
        upkeep_fetch_is_due(partition->shard->upkeep, item->ask);
    }
}
