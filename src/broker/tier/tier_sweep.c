/* SPDX-License-Identifier: Apache-2.0
 *
 * tier_sweep.c -- lists a folder of the archive, and deletes the objects that can never count.
 *
 * A partition's leader sweeps its folder: objects below the log's start, and orphans of failed
 * uploads and deposed leaders.  The controller leader sweeps the folders of deleted topics.  Both
 * judge by committed state alone, so nothing has to remember an unfinished deletion.
 *
 * A shard runs one sweep at a time, with one request at a time.
 */
#include "base/memory.h"
#include "broker/controller/controller.h"
#include "broker/tier/tier_state.h"
#include "cluster/tiering.h"

#include <stdio.h>

/* A PUT may take effect long after it has failed.  So a tidy folder is swept again after this many
 * grace periods. */
#define LONG_PAUSE_FACTOR 100

struct tier_sweep {
    struct tier_shard *tiers;
    uint64_t raft_group_id; /* 0: the sweep is for deleted topics */
    char folder[ARCHIVE_KEY_BYTES];
    struct io_store_page *page; /* NULL before the first */
    uint32_t position;          /* in page */
    struct io_store_request request;
};

static void begin_next(struct tier_shard *tiers);

/* ---- The verdict ---- */

static struct tier_leader *find_leader(const struct tier_sweep *sweep)
{
    const struct partition *partition = partition_find(sweep->tiers->shard, sweep->raft_group_id);
    return partition != NULL && tier_of(partition) != NULL ? tier_of(partition)->leader : NULL;
}

/* The verdict holds even if this leader is deposed without knowing.  It has applied all notes of
 * earlier terms, knows those of its own, and leaves the objects of later terms alone. */
static bool is_left_over(const struct tier_leader *leader, const struct archive_object *object)
{
    const struct partition *partition = leader->partition;
    bool is_in_grace = object->end_offset > leader->expired_offset &&
                       object->end_offset <= partition->tier->start_offset;
    return object->term <= partition->leadership.term &&
           !archive_list_has(partition->tier, object) && !tier_uploads_have(leader, object) &&
           !is_in_grace;
}

static bool may_delete(const struct tier_sweep *sweep, const char *key)
{
    struct archive_folder folder;
    struct archive_object object;
    if (!archive_key_parse(key, &folder, &object)) {
        return false;
    }
    if (sweep->raft_group_id == 0) {
        return cluster_tiered_topic_is_deleted(sweep->tiers->shard->metadata, &folder.topic_id);
    }
    const struct tier_leader *leader = find_leader(sweep);
    return leader != NULL && leader->partition->tier != NULL && is_left_over(leader, &object);
}

/* ---- One sweep ---- */

static void end_sweep(struct tier_sweep *sweep)
{
    struct tier_shard *tiers = sweep->tiers;
    memory_free(sweep->page);
    memory_free(sweep);
    tiers->running_sweep = NULL;
    begin_next(tiers);
}

static void answered(struct io_store_request *request);

static void submit(struct tier_sweep *sweep, enum io_store_operation operation, const char *key)
{
    sweep->request = (struct io_store_request){.operation = operation, .done = answered};
    (void)snprintf(sweep->request.key, sizeof sweep->request.key, "%s", key);
    sweep->request.cursor = sweep->page != NULL ? sweep->page->cursor : NULL;
    io_store_submit(sweep->tiers->shard->store, &sweep->request);
}

static void go_on(struct tier_sweep *sweep)
{
    const struct io_store_page *page = sweep->page;
    while (sweep->position < page->count) {
        const char *key = page->entries[sweep->position++].key;
        if (may_delete(sweep, key)) {
            submit(sweep, IO_STORE_DELETE, key);
            return;
        }
    }
    if (page->cursor[0] != '\0') {
        submit(sweep, IO_STORE_LIST, sweep->folder);
    } else {
        end_sweep(sweep);
    }
}

static void fail(struct tier_sweep *sweep)
{
    struct tier_shard *tiers = sweep->tiers;
    struct tier_leader *leader = find_leader(sweep);
    if (sweep->request.result != IO_STORE_CANCELLED) {
        tier_log_failure(tiers, "deletion", sweep->folder, sweep->request.error);
    }
    if (leader != NULL) {
        leader->sweep.is_untidy = true;
    } else if (sweep->raft_group_id == 0) {
        tiers->deleted_topics.is_untidy = true;
    }
    end_sweep(sweep);
}

static void answered(struct io_store_request *request)
{
    struct tier_sweep *sweep = container_of(request, struct tier_sweep, request);
    if (request->result != IO_STORE_OK) {
        fail(sweep);
        return;
    }
    if (request->operation == IO_STORE_LIST) {
        memory_free(sweep->page);
        sweep->page = request->page;
        sweep->position = 0;
    } else {
        counter_add(&sweep->tiers->shard->stats.tier.deleted_objects, 1);
    }
    go_on(sweep);
}

static void begin_next(struct tier_shard *tiers)
{
    if (tiers->running_sweep != NULL || tiers->is_stopped ||
        (!tiers->are_deleted_topics_queued && list_is_empty(&tiers->sweep_queue))) {
        return;
    }
    struct tier_sweep *sweep = memory_allocate_zeroed(sizeof *sweep);
    sweep->tiers = tiers;
    if (tiers->are_deleted_topics_queued) {
        tiers->are_deleted_topics_queued = false;
        archive_area_prefix(sweep->folder, &tiers->shard->cluster_id, ARCHIVE_AREA_TIERED);
    } else {
        const struct tier_leader *leader =
            container_of(list_take_first(&tiers->sweep_queue), struct tier_leader, sweep_node);
        const struct archive_folder folder = partition_tier_folder(leader->partition);
        sweep->raft_group_id = folder.group_id;
        archive_folder_prefix(sweep->folder, &folder);
    }
    tiers->running_sweep = sweep;
    submit(sweep, IO_STORE_LIST, sweep->folder);
}

/* ---- When ---- */

static uint64_t grace_ns(const struct broker_shard *shard)
{
    return (uint64_t)shard->config->archive_delete_delay_ms * NS_PER_MS;
}

/* Returns true when the sweep is due, and then plans the one after the long pause. */
static bool take_due(struct sweep_schedule *schedule, const struct broker_shard *shard)
{
    if (schedule->due_ns == 0 || io_now_ns(shard->loop) < schedule->due_ns) {
        return false;
    }
    schedule->due_ns = io_now_ns(shard->loop) + LONG_PAUSE_FACTOR * grace_ns(shard);
    schedule->is_soon = false;
    return true;
}

/* Plans a sweep after the grace period.  Returns false when none is needed, or one is planned. */
static bool plan(struct sweep_schedule *schedule, const struct broker_shard *shard,
                 bool has_changed)
{
    if (schedule->is_soon || !(schedule->is_untidy || has_changed)) {
        return false;
    }
    *schedule = (struct sweep_schedule){.due_ns = io_now_ns(shard->loop) + grace_ns(shard),
                                        .is_soon = true};
    return true;
}

void tier_sweep_partition(struct tier_leader *leader)
{
    struct tier_shard *tiers = leader->tiers;
    const struct archive_list *list = leader->partition->tier;
    if (list == NULL || tiers->shard->store == NULL) {
        return;
    }
    if (take_due(&leader->sweep, tiers->shard)) {
        leader->expired_offset = leader->planned_offset;
        list_remove(&leader->sweep_node);
        list_append(&tiers->sweep_queue, &leader->sweep_node);
        begin_next(tiers);
    }
    if (plan(&leader->sweep, tiers->shard, list->start_offset != leader->planned_offset)) {
        leader->planned_offset = list->start_offset;
    }
}

void tier_sweep_deleted_topics(struct tier_shard *tiers)
{
    struct broker_shard *shard = tiers->shard;
    if (broker_shard_id(shard) != 0 || !controller_is_leader(shard)) {
        tiers->last_deleted_topic = (struct uuid){0}; /* a new leader begins with a sweep */
        return;
    }
    if (take_due(&tiers->deleted_topics, shard)) {
        tiers->are_deleted_topics_queued = true;
        begin_next(tiers);
    }
    struct uuid last = cluster_last_deleted_tiered_topic(shard->metadata);
    if (plan(&tiers->deleted_topics, shard, !uuid_equal(&last, &tiers->last_deleted_topic))) {
        tiers->last_deleted_topic = last;
    }
}
