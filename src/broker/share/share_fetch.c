/* SPDX-License-Identifier: Apache-2.0
 *
 * share_fetch.c -- see share_fetch.h.
 *
 * A response holds stored batches by reference, and names the acquired offsets among them.  A
 * leader that was replaced without noticing could deliver a record whose acceptance its successor
 * has answered.  So records leave only when their locks are stored, which a replaced leader cannot
 * do.
 */
#include "broker/share/share_fetch.h"

#include "base/assert.h"
#include "broker/partition/appender.h"
#include "broker/partition/partition.h"
#include "broker/share/share_partition.h"
#include "broker/state/broker_shard.h"
#include "log/fetched.h"

struct share_part {
    struct scatter_part part; /* first */
    struct share_item *next;  /* with which the next search begins */
    int64_t records_left;
    uint64_t bytes;
    uint64_t left_bytes;    /* bytes that this search has left, because bytes_min is not reached */
    uint32_t pending_count; /* of saves, confirmations, a load, and running functions */
    bool is_loading;
    bool is_acquiring;
    bool has_error;
};

static struct share_item *item_of(struct scatter_item *head)
{
    return container_of(head, struct share_item, head);
}

static struct share_part *part_of(const struct share_item *item)
{
    return container_of(item->head.part, struct share_part, part);
}

static struct share_scatter *request_of(const struct share_part *part)
{
    return container_of(part->part.scatter, struct share_scatter, scatter);
}

static bool may_wait(const struct share_part *part)
{
    return part->part.type == &share_second_round && !part->part.is_stopped &&
           io_now_ns(part->part.call.shard->loop) < part->part.scatter->deadline_ns;
}

static bool is_last_look(const struct share_part *part)
{
    return part->part.type == &share_second_round && !may_wait(part);
}

/* Returns the part when it waits for nothing more. */
static void release(struct share_part *part)
{
    ensure(part->pending_count > 0);
    if (--part->pending_count == 0 && !part->is_acquiring) {
        counter_add(&part->part.call.shard->stats.fetch_bytes, part->bytes);
        scatter_part_done(&part->part);
    }
}

void share_item_withhold(struct share_item *item, enum wire_error error)
{
    if (item->fetched != NULL) {
        log_fetched_release(item->fetched);
    }
    item->fetched = NULL;
    item->acquired_count = 0;
    item->head.error = error;
}

/* ---- Saving ---- */

static void locks_saved(struct share_wait *wait, enum wire_error error)
{
    struct share_item *item = container_of(wait, struct share_item, lock_save);
    const struct share_scatter *request = request_of(part_of(item));
    struct share_partition *share =
        error == WIRE_ERROR_REQUEST_TIMED_OUT
            ? share_partition_find(scatter_item_shard(&item->head), request->group_id,
                                   item->head.raft_group_id)
            : NULL;
    for (int32_t i = 0; share != NULL && i < item->acquired_count; i++) {
        share_window_disown(
            &share->window, request->holder.owner,
            (struct share_span){item->acquired[i].first_offset, item->acquired[i].last_offset + 1});
    }
    if (error != WIRE_ERROR_NONE) {
        share_item_withhold(item, WIRE_ERROR_NOT_LEADER_OR_FOLLOWER);
    }
    release(part_of(item));
}

/* ---- Acknowledgements ---- */

static void forwarded(struct share_wait *wait, enum wire_error error)
{
    struct share_item *item = container_of(wait, struct share_item, save);
    item->forward = NULL;
    item->acknowledge_error = error == WIRE_ERROR_NONE ? error : item->acknowledge_error;
    release(part_of(item));
}

/* The item keeps its error unless the present leader takes the acknowledgements. */
static void forward(struct share_item *item)
{
    item->save.wake = forwarded;
    part_of(item)->pending_count += share_locks_forward(request_of(part_of(item)), item);
}

static void saved(struct share_wait *wait, enum wire_error error)
{
    struct share_item *item = container_of(wait, struct share_item, save);
    item->acknowledge_error = error;
    if (error == WIRE_ERROR_NOT_LEADER_OR_FOLLOWER) {
        forward(item);
    }
    release(part_of(item));
}

static void acknowledge(struct share_part *part, struct share_item *item)
{
    struct broker_shard *shard = part->part.call.shard;
    const struct share_scatter *request = request_of(part);
    struct share_partition *share =
        share_partition_find(shard, request->group_id, item->head.raft_group_id);
    struct partition_lead lead;
    if (share == NULL || share->phase != SHARE_READY) {
        bool leads = partition_lead(partition_find(shard, item->head.raft_group_id), &lead);
        item->acknowledge_error =
            leads ? WIRE_ERROR_INVALID_RECORD_STATE : WIRE_ERROR_NOT_LEADER_OR_FOLLOWER;
        forward(item);
        return;
    }
    share_partition_refresh(share);
    share_partition_mark_due(share);
    item->acknowledge_error = share_window_acknowledge(
        &share->window, request->holder, item->acknowledgements, item->acknowledgement_count);
    if (item->acknowledge_error == WIRE_ERROR_NONE &&
        !share_partition_await_save(share, &item->save)) {
        part->pending_count++;
    }
}

/* ---- Acquiring from one partition ---- */

enum stretch_kind {
    STRETCH_COMPACTED,
    STRETCH_NO_JOBS,
    STRETCH_WHOLE_BATCHES,
    STRETCH_SINGLE_RECORDS,
};

/* Gathers neighbouring batches of one kind. */
struct sifting {
    struct share_partition *share;
    struct share_claim *claim;
    const struct log_fetched *fetched;
    struct share_span stretch;
    enum stretch_kind kind;
    bool is_exact;
    struct wire_batch last;
};

static void end_stretch(struct sifting *sifting)
{
    if (sifting->kind < STRETCH_WHOLE_BATCHES) {
        share_window_skip(&sifting->share->window, sifting->stretch,
                          sifting->kind == STRETCH_COMPACTED ? SHARE_DROPPED_COMPACTION
                                                             : SHARE_SKIPPED);
    } else {
        sifting->claim->is_exact = sifting->kind == STRETCH_SINGLE_RECORDS;
        share_window_acquire(&sifting->share->window, sifting->claim, sifting->stretch);
    }
    sifting->stretch.first_offset = sifting->stretch.end_offset;
}

static void extend(struct sifting *sifting, int64_t end_offset, enum stretch_kind kind)
{
    if (end_offset <= sifting->stretch.end_offset) {
        return;
    }
    if (kind != sifting->kind && sifting->stretch.first_offset < sifting->stretch.end_offset) {
        end_stretch(sifting);
    }
    sifting->kind = kind;
    sifting->stretch.end_offset = end_offset;
}

/* No producer has chosen the size of a batch with delayed records or dead letters. */
static enum stretch_kind kind_of(const struct sifting *sifting, const struct wire_batch *batch)
{
    const struct share_partition *share = sifting->share;
    if (wire_batch_is_control(batch) ||
        (share->reads_committed && partition_has_aborted(share->partition, batch))) {
        return STRETCH_NO_JOBS;
    }
    if (batch->record_count == 0) {
        return STRETCH_COMPACTED;
    }
    return sifting->is_exact || append_may_have_written(batch) ? STRETCH_SINGLE_RECORDS
                                                               : STRETCH_WHOLE_BATCHES;
}

/* librdkafka never acknowledges a response that has only gaps.  So a claim begins in a batch with
 * gaps only at the first offered offset, and only if that has a record.  Returns false when the
 * fetch must wait for the next offer. */
static bool may_claim_gaps(struct sifting *sifting, const struct wire_batch *batch)
{
    if (sifting->stretch.first_offset < sifting->stretch.end_offset) {
        end_stretch(sifting);
        return sifting->claim->count > 0;
    }
    int64_t offered = sifting->stretch.first_offset;
    int64_t gap_end = sifting->last.total_bytes == 0
                          ? share_trim_gap_end(sifting->share, batch, sifting->fetched, offered)
                          : offered;
    extend(sifting, gap_end, STRETCH_COMPACTED);
    return gap_end == offered;
}

static bool sift(const struct wire_batch *batch, void *context)
{
    struct sifting *sifting = context;
    enum stretch_kind kind = kind_of(sifting, batch);
    extend(sifting, batch->base_offset, STRETCH_COMPACTED); /* the log has passed over them */
    if (kind == STRETCH_SINGLE_RECORDS && batch->record_count <= batch->last_offset_delta &&
        sifting->claim->count == 0 && !may_claim_gaps(sifting, batch)) {
        return false;
    }
    extend(sifting, batch->base_offset + batch->last_offset_delta + 1, kind);
    sifting->last = *batch;
    return true;
}

/* Takes over the references.  Without memory the request is dropped, which releases the records. */
static void keep(struct share_item *item, struct share_partition *share,
                 struct log_fetched *fetched, const struct share_claim *claim)
{
    struct arena *arena = &item->head.part->arena;
    item->acquired = arena_allocate_array(arena, claim->count, sizeof *item->acquired);
    item->fetched = log_fetched_move(fetched, arena);
    if (item->acquired == NULL || item->fetched == NULL) {
        share_item_withhold(item, WIRE_ERROR_KAFKA_STORAGE_ERROR);
        return;
    }
    for (uint32_t i = 0; i < claim->count; i++) {
        const struct share_acquired *range = &claim->acquired[i];
        item->acquired[item->acquired_count++] = (struct share_fetch_response_acquired_records){
            range->first_offset, range->last_offset, range->delivery_count};
    }
    part_of(item)->bytes += item->fetched->length_bytes;
    item->lock_save.wake = locks_saved;
    part_of(item)->pending_count += !share_partition_await_save(share, &item->lock_save);
}

static void acquire(struct share_item *item, struct share_partition *share, int64_t first_offset,
                    struct log_fetched *fetched)
{
    struct share_part *part = part_of(item);
    struct share_claim *claim = &share->shard->shares->claim;
    *claim = (struct share_claim){.holder = request_of(part)->holder,
                                  .records_left = part->records_left,
                                  .acquired = claim->acquired,
                                  .capacity = claim->capacity};
    struct sifting sifting = {.share = share,
                              .claim = claim,
                              .fetched = fetched,
                              .stretch = {first_offset, first_offset},
                              .is_exact =
                                  request_of(part)->is_exact || share->window.rules.orders_keys};
    if (log_fetched_walk(fetched, sift, &sifting) != 0 && claim->count == 0) {
        item->head.error = WIRE_ERROR_KAFKA_STORAGE_ERROR;
    } else {
        end_stretch(&sifting);
    }
    share->due_ns = 0;
    share_partition_mark_due(share);
    if (claim->count == 0) {
        log_fetched_release(fetched);
        return;
    }
    share->record_bytes =
        (int64_t)fetched->length_bytes / ((int64_t)fetched->end_offset - first_offset);
    part->records_left = claim->is_closed ? 0 : claim->records_left;
    share_trim(share, &sifting.last,
               (struct share_span){claim->acquired[0].first_offset,
                                   claim->acquired[claim->count - 1].last_offset + 1},
               fetched);
    partition_count_read(share->partition, fetched->length_bytes);
    keep(item, share, fetched, claim);
}

/* Returns true when the fetch leaves these batches, because the part lacks its share of bytes_min.
 * After the deadline of the first fetch that left them, any fetch takes them.  Otherwise a busy
 * partition of another shard could end every fetch early, and they would never be delivered. */
static bool waits_for_more(struct share_part *part, struct share_partition *share,
                           struct share_span offer, const struct log_fetched *fetched)
{
    const struct share_scatter *request = request_of(part);
    uint64_t deadline_ns = request->scatter.deadline_ns;
    uint64_t due_ns =
        share->due_ns != 0 && share->due_ns < deadline_ns ? share->due_ns : deadline_ns;
    uint64_t ready_bytes = part->left_bytes + fetched->length_bytes;
    if (ready_bytes * request->scatter.part_count >= request->bytes_min ||
        (int64_t)fetched->end_offset < share_partition_visible_end(share) ||
        offer.end_offset - offer.first_offset >= part->records_left ||
        io_now_ns(share->shard->loop) >= due_ns) {
        return false;
    }
    part->left_bytes = ready_bytes;
    share->due_ns = due_ns;
    return true;
}

/* Returns true when the response may have these batches now. */
static bool wants(struct share_part *part, struct share_partition *share, struct share_span offer,
                  const struct log_fetched *fetched)
{
    struct share_scatter *request = request_of(part);
    if (part->bytes > 0) {
        return fetched->length_bytes > 0 &&
               part->bytes + fetched->length_bytes <= request->bytes_max;
    }
    if (fetched->length_bytes == 0 || waits_for_more(part, share, offer, fetched)) {
        return false;
    }
    const struct scatter_part *acquirer = NULL;
    if (atomic_compare_exchange_strong(&request->acquirer, &acquirer, &part->part) ||
        acquirer == &part->part) {
        return true;
    }
    part->records_left = 0;
    return false;
}

static void read_item(struct share_part *part, struct share_item *item,
                      struct share_partition *share)
{
    share_partition_refresh(share);
    struct share_span offer = share_partition_offer(share, item->watch.member, part->records_left);
    if (offer.end_offset == 0) {
        return;
    }
    struct log_fetched fetched;
    struct partition_fetch fetch = {
        .offset = (uint64_t)offer.first_offset,
        .end_offset = (uint64_t)offer.end_offset,
        .limit_offset = (uint64_t)share_partition_visible_end(share),
        .bytes_max = request_of(part)->bytes_max - part->bytes,
        .wait = &item->load,
        .end_wait = &item->end_load,
    };
    enum read_outcome outcome = partition_fetch(share->partition, &fetch, &fetched);
    share->is_unreadable = outcome == READ_UNREACHABLE || outcome == READ_FAILED ||
                           (share->is_unreadable && outcome != READ_DATA);
    switch (outcome) {
    case READ_DATA:
        if (wants(part, share, offer, &fetched)) {
            acquire(item, share, offer.first_offset, &fetched);
        } else {
            log_fetched_release(&fetched);
        }
        break;
    case READ_LOADING:
        part->is_loading = true;
        part->pending_count++;
        break;
    case READ_DOWNLOADING:
        break;
    case READ_UNREACHABLE: /* the fetch waits as for new records, until its last look */
        if (is_last_look(part)) {
            item->head.error = WIRE_ERROR_KAFKA_STORAGE_ERROR;
        }
        break;
    case READ_GONE:
    case READ_FAILED:
        item->head.error = WIRE_ERROR_KAFKA_STORAGE_ERROR;
        break;
    }
}

/* ---- The part ---- */

static void end_acquiring(struct share_part *part)
{
    part->is_acquiring = false;
    scatter_for_each_item(&part->part, head)
    {
        list_remove(&item_of(head)->watch.node);
    }
}

/* A fetch that has not waited yet overtakes none that does.  woken: its turn has come here. */
static void look_at_item(struct share_part *part, struct share_item *item, bool is_woken)
{
    struct share_partition *share = share_partition_open(
        part->part.call.shard, request_of(part)->group_id, item->head.raft_group_id);
    if (share == NULL) {
        item->head.error = WIRE_ERROR_NOT_LEADER_OR_FOLLOWER;
        return;
    }
    share->is_wanted = true;
    share->has_fetched = true;
    const struct list_node *longest = list_first(&share->fetches);
    if (is_woken || is_last_look(part) || longest == NULL || longest == &item->watch.node) {
        read_item(part, item, share);
    }
    item->is_drained = share_partition_is_drained(share, item->watch.member);
    bool may_go_on = share_keys_are_due(share);
    if (may_wait(part) && !list_is_linked(&item->watch.node)) {
        list_append(&share->fetches, &item->watch.node);
        may_go_on = true;
    }
    if (may_go_on && !item->is_drained) {
        share_partition_mark_due(share);
    }
}

static bool has_room(const struct share_part *part)
{
    return part->records_left > 0 && part->bytes < request_of(part)->bytes_max;
}

/* Looks at all items, from part->next on.  The caller holds the part. */
static void search(struct share_part *part, bool is_woken)
{
    struct share_item *first = part->next;
    part->left_bytes = 0;
    if (atomic_load(&request_of(part)->has_session_ended)) {
        part->records_left = 0;
    }
    do {
        struct share_item *item = part->next;
        if (item->fetches && item->fetched == NULL && item->head.error == WIRE_ERROR_NONE) {
            look_at_item(part, item, is_woken && item == first);
            /* This item has reached bytes_min, so those that had too few are due again. */
            if (item->fetched != NULL && part->left_bytes > 0) {
                part->left_bytes = 0;
                first = item;
            }
            part->has_error = part->has_error || item->head.error != WIRE_ERROR_NONE;
        }
        if (part->is_loading) {
            return;
        }
        part->next = item_of(item->head.next != NULL ? item->head.next : part->part.first);
    } while (part->next != first && has_room(part));
    if (part->bytes > 0 || !has_room(part) || part->has_error || !may_wait(part)) {
        end_acquiring(part);
    }
}

static void woken(struct share_wait *wait, enum wire_error error)
{
    struct share_item *item = container_of(wait, struct share_item, watch);
    struct share_part *part = part_of(item);
    part->pending_count++;
    if (error != WIRE_ERROR_NONE) {
        share_item_withhold(item, error);
        end_acquiring(part);
    } else if (!part->is_loading) {
        part->next = item;
        search(part, true);
    }
    release(part);
}

static void loaded(struct share_part *part)
{
    part->is_loading = false;
    if (part->is_acquiring) {
        search(part, true);
    }
    release(part);
}

static void last_batch_loaded(struct log_wait *wait)
{
    loaded(part_of(container_of(wait, struct share_item, end_load)));
}

static void batches_loaded(struct log_wait *wait)
{
    loaded(part_of(container_of(wait, struct share_item, load)));
}

static void perform(struct scatter_part *base)
{
    struct share_part *part = container_of(base, struct share_part, part);
    struct share_scatter *request = request_of(part);
    bool is_first_round = base->type == &share_first_round;
    part->pending_count = 1;
    part->records_left = request->records_max;
    /* A part that has returned without records does not keep this one from its look. */
    bool is_served = base->is_stopped && atomic_load(&request->acquirer) != NULL;
    part->next = is_first_round || is_served ? NULL : item_of(base->first);
    scatter_for_each_item(base, head)
    {
        struct share_item *item = item_of(head);
        item->save.wake = saved;
        item->watch.wake = woken;
        item->load = (struct log_wait){.resume = batches_loaded};
        item->end_load = (struct log_wait){.resume = last_batch_loaded};
        item->watch.member = request->holder.member;
        list_node_init(&item->save.node);
        list_node_init(&item->watch.node);
        if (is_first_round && item->acknowledgement_count > 0) {
            acknowledge(part, item);
        }
        if (request->first == NULL && request->reports_pending && item->fetches) {
            look_at_item(part, item, false);
        }
        part->next = item == request->first && !base->is_stopped ? item : part->next;
    }
    part->is_acquiring = part->next != NULL;
    if (part->is_acquiring) {
        search(part, false);
    }
    release(part);
}

/* Only the deadline of the second round leaves time for a last look. */
static void stop(struct scatter_part *base)
{
    struct share_part *part = container_of(base, struct share_part, part);
    bool is_due = base->type == &share_second_round &&
                  io_now_ns(base->call.shard->loop) >= base->scatter->deadline_ns;
    part->pending_count++;
    if (!is_due) {
        end_acquiring(part);
    } else if (part->is_acquiring && !part->is_loading) {
        search(part, false);
    }
    scatter_for_each_item(base, head)
    {
        struct share_wait *save = &item_of(head)->save;
        if (list_is_linked(&save->node)) {
            list_remove(&save->node);
            saved(save, WIRE_ERROR_REQUEST_TIMED_OUT);
        } else if (item_of(head)->forward != NULL) {
            share_offset_call_cancel(item_of(head)->forward);
            forwarded(save, WIRE_ERROR_REQUEST_TIMED_OUT);
        }
    }
    release(part);
}

const struct scatter_type share_first_round = {
    .perform_part = perform,
    .stop_part = stop,
    .timeout_ns = SHARE_SAVE_WAIT_NS,
    .part_bytes = sizeof(struct share_part),
};

const struct scatter_type share_second_round = {
    .perform_part = perform,
    .stop_part = stop,
    .stops_with_first_part = true,
    .part_bytes = sizeof(struct share_part),
};
