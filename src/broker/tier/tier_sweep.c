/* SPDX-License-Identifier: Apache-2.0
 *
 * tier_sweep.c -- lists a folder of the archive, and deletes the objects that can never count.
 *
 * A partition's leader sweeps its folder: objects below the log's start, and unknown ones after
 * days.  The controller leader sweeps the folders of deleted topics.  Both judge by committed
 * state, and only while the cluster owns the archive.
 *
 * A shard runs one sweep at a time, with one request at a time.
 */
#include "base/memory.h"
#include "base/trace.h"
#include "broker/controller/controller.h"
#include "broker/ownership/archive_owner.h"
#include "broker/tier/orphan_check.h"
#include "broker/tier/tier_state.h"
#include "cluster/tiering.h"

#include <inttypes.h>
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

    /* The state of a partition's leader when the sweep began: */
    uint64_t term;
    int64_t remote_end; /* the list's records below are in the archive alone */
    bool deletes_orphans;

    struct sweep_findings findings;
    uint64_t remote_count;    /* the list's objects that were found, and begin below remote_end */
    int64_t unknown_until_ms; /* when the newest unknown object was stored */
    struct orphan_check check;
    bool needs_check;           /* of the object that was just judged */
    enum orphan_result checked; /* the first result that is not harmless ends the checks */
};

static void begin_next(struct tier_shard *tiers);

/* ---- The verdict ---- */

/* Returns NULL when the leadership of the sweep has ended. */
static struct tier_leader *find_leader(const struct tier_sweep *sweep)
{
    const struct partition *partition = partition_find(sweep->tiers->shard, sweep->raft_group_id);
    bool is_unchanged = partition != NULL && partition_shows_log(partition) &&
                        partition->tier != NULL && partition->leadership.term == sweep->term;
    return is_unchanged ? tier_of(partition)->leader : NULL;
}

enum verdict { NEEDED, DELETED, UNKNOWN, LATER_TERM, AHEAD };

static bool is_switched_off(const struct partition *partition)
{
    return partition->tier->count == 0 && !partition->rules.tier.is_enabled &&
           !tier_has_old_configs(partition);
}

/* Judges an object that is not in the list.  A deletion is right even if this leader is deposed
 * without knowing.  It has applied all notes of earlier terms, knows those of its own, and leaves
 * the objects of later terms alone. */
static enum verdict judge_unlisted(const struct tier_leader *leader,
                                   const struct archive_object *object)
{
    const struct partition *partition = leader->partition;
    if ((uint64_t)object->end_offset > log_next_offset(replica_group_log(partition->group))) {
        return AHEAD;
    }
    if (object->term > partition->leadership.term) {
        return LATER_TERM;
    }
    if (tier_uploads_have(leader, object)) {
        return NEEDED;
    }
    if (object->end_offset <= partition->tier->start_offset) {
        return object->end_offset <= leader->expired_offset ? DELETED : NEEDED;
    }
    return is_switched_off(partition) ? DELETED : UNKNOWN;
}

/* The replacement of a lost object is unknown from its upload until its note is applied. */
static bool may_be_replacement(const struct tier_leader *leader,
                               const struct archive_object *object)
{
    struct replica_group_view view;
    replica_group_view(leader->partition->group, &view);
    return object->term == leader->partition->leadership.term &&
           (leader->tiers->running_repairs > 0 || view.applied_index < leader->replacement_index);
}

/* Returns true when the object is to be deleted, and counts the others. */
static bool judge(struct tier_sweep *sweep, const struct io_store_entry *entry)
{
    struct archive_folder folder;
    struct archive_object object;
    if (!archive_key_parse(entry->key, &folder, &object)) {
        return false;
    }
    if (sweep->raft_group_id == 0) {
        return cluster_tiered_topic_is_deleted(sweep->tiers->shard->metadata, &folder.topic_id);
    }
    const struct tier_leader *leader = find_leader(sweep);
    const struct archive_list *list = leader->partition->tier;
    if (archive_list_has(list, &object)) {
        const struct archive_object *listed = &archive_list_find(list, object.first_offset)->object;
        sweep->remote_count += object.first_offset < sweep->remote_end &&
                               entry->size_bytes == archive_object_bytes(listed);
        return false;
    }
    enum verdict verdict = judge_unlisted(leader, &object);
    sweep->findings.ahead += verdict == AHEAD;
    sweep->findings.unknown += verdict == LATER_TERM;
    if (verdict != UNKNOWN) {
        return verdict == DELETED;
    }
    if (sweep->deletes_orphans && entry->modified_ms <= leader->orphans_until_ms &&
        !may_be_replacement(leader, &object)) {
        return true;
    }
    sweep->findings.unknown++;
    sweep->unknown_until_ms =
        entry->modified_ms > sweep->unknown_until_ms ? entry->modified_ms : sweep->unknown_until_ms;
    sweep->needs_check =
        sweep->checked == ORPHAN_HARMLESS && entry->modified_ms > leader->harmless_until_ms;
    sweep->check.folder = folder;
    sweep->check.object = object;
    return false;
}

/* ---- The findings ---- */

static uint64_t count_lost(const struct tier_sweep *sweep, const struct archive_list *list)
{
    uint64_t count = 0;
    while (count < list->count && list->entries[count].object.first_offset < sweep->remote_end) {
        count++;
    }
    return count > sweep->remote_count ? count - sweep->remote_count : 0;
}

/* The retention of unknown objects begins when a leader finds them, because they may be old when a
 * cluster returns to an older state. */
static void plan_orphans(struct tier_leader *leader, const struct tier_sweep *sweep)
{
    const struct broker_shard *shard = sweep->tiers->shard;
    if (sweep->findings.unknown == 0 || sweep->findings.ahead > 0) {
        leader->orphans_due_ns = 0;
    } else if (leader->orphans_due_ns == 0 || sweep->deletes_orphans) {
        leader->orphans_due_ns =
            io_now_ns(shard->loop) + shard->config->archive_orphan_retention_ms * NS_PER_MS;
        leader->orphans_until_ms = sweep->unknown_until_ms;
        trace_info("tiered storage: %s has %" PRIu64
                   " unknown objects, which stay for archive_orphan_retention_ms",
                   sweep->folder, sweep->findings.unknown);
    }
}

static void take_checks(struct tier_leader *leader, struct tier_sweep *sweep)
{
    bool is_harmless = sweep->checked == ORPHAN_HARMLESS;
    bool differs =
        sweep->checked == ORPHAN_DIFFERS || (!is_harmless && leader->findings.abandoned > 0);
    sweep->findings.abandoned = differs ? sweep->findings.unknown : 0;
    /* An object beyond the end of the log needs its check when the log has grown. */
    leader->harmless_until_ms =
        is_harmless && sweep->findings.ahead == 0 ? sweep->unknown_until_ms : 0;
    leader->sweep.is_untidy |= !is_harmless;
}

static void take_findings(struct tier_leader *leader, struct tier_sweep *sweep)
{
    struct sweep_findings *found = &sweep->findings;
    const struct partition *partition = leader->partition;
    found->lost = count_lost(sweep, partition->tier);
    take_checks(leader, sweep);
    if (found->abandoned > leader->findings.abandoned || found->ahead > leader->findings.ahead ||
        found->lost > leader->findings.lost) {
        trace_warn("tiered storage: %s differs from partition %s-%" PRIu32 ": %" PRIu64
                   " objects are lost, and %" PRIu64
                   " may hold records that the log lacks; see flotilla cluster health",
                   sweep->folder, partition->spec.topic, partition->spec.partition, found->lost,
                   found->ahead + found->abandoned);
    }
    leader->findings = *found;
    leader->sweep.is_untidy |= found->ahead > 0 || found->lost > 0; /* so that the alarm can end */
    plan_orphans(leader, sweep);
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
        const struct io_store_entry *entry = &page->entries[sweep->position++];
        if (judge(sweep, entry)) {
            submit(sweep, IO_STORE_DELETE, entry->key);
            return;
        }
        if (sweep->needs_check) {
            sweep->needs_check = false;
            orphan_check_start(&sweep->check);
            return;
        }
    }
    if (page->cursor[0] != '\0') {
        submit(sweep, IO_STORE_LIST, sweep->folder);
        return;
    }
    if (sweep->raft_group_id != 0) {
        take_findings(find_leader(sweep), sweep);
    }
    end_sweep(sweep);
}

static void give_up(struct tier_sweep *sweep)
{
    struct tier_shard *tiers = sweep->tiers;
    struct tier_leader *leader = find_leader(sweep);
    if (leader != NULL) {
        leader->sweep.is_untidy = true;
    } else if (sweep->raft_group_id == 0) {
        tiers->deleted_topics.is_untidy = true;
    }
    end_sweep(sweep);
}

static void resume(struct tier_sweep *sweep)
{
    if (archive_ownership_allows_deletion(archive_ownership(sweep->tiers->shard)) &&
        (sweep->raft_group_id == 0 || find_leader(sweep) != NULL)) {
        go_on(sweep);
    } else {
        give_up(sweep);
    }
}

static void checked(struct orphan_check *check, enum orphan_result result)
{
    struct tier_sweep *sweep = container_of(check, struct tier_sweep, check);
    sweep->checked = result;
    if (sweep->tiers->is_stopped) {
        give_up(sweep);
    } else {
        resume(sweep);
    }
}

static void answered(struct io_store_request *request)
{
    struct tier_sweep *sweep = container_of(request, struct tier_sweep, request);
    if (request->result != IO_STORE_OK) {
        if (request->result != IO_STORE_CANCELLED) {
            tier_log_failure(sweep->tiers, "deletion", sweep->folder, request->error);
        }
        give_up(sweep);
        return;
    }
    if (request->operation == IO_STORE_LIST) {
        memory_free(sweep->page);
        sweep->page = request->page;
        sweep->position = 0;
    } else {
        counter_add(&sweep->tiers->shard->stats.tier.deleted_objects, 1);
    }
    resume(sweep);
}

static bool are_orphans_due(const struct tier_leader *leader)
{
    return leader->orphans_due_ns != 0 &&
           io_now_ns(leader->tiers->shard->loop) >= leader->orphans_due_ns;
}

static void begin_next(struct tier_shard *tiers)
{
    if (tiers->running_sweep != NULL || tiers->is_stopped ||
        (!tiers->are_deleted_topics_queued && list_is_empty(&tiers->sweep_queue))) {
        return;
    }
    struct tier_sweep *sweep = memory_allocate_zeroed(sizeof *sweep);
    sweep->tiers = tiers;
    sweep->check = (struct orphan_check){.shard = tiers->shard, .done = checked};
    if (tiers->are_deleted_topics_queued) {
        tiers->are_deleted_topics_queued = false;
        archive_area_prefix(sweep->folder, &tiers->shard->cluster_id, ARCHIVE_AREA_TIERED);
    } else {
        const struct tier_leader *leader =
            container_of(list_take_first(&tiers->sweep_queue), struct tier_leader, sweep_node);
        const struct archive_folder folder = partition_tier_folder(leader->partition);
        sweep->raft_group_id = folder.group_id;
        int64_t list_end = archive_list_end(leader->partition->tier);
        sweep->term = leader->partition->leadership.term;
        sweep->remote_end = leader->local_start < list_end ? leader->local_start : list_end;
        sweep->deletes_orphans = are_orphans_due(leader);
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
    if (archive_ownership_is_lost(archive_ownership(tiers->shard))) {
        leader->sweep.is_untidy = true;
        leader->orphans_due_ns = 0;
        return;
    }
    if (take_due(&leader->sweep, tiers->shard)) {
        leader->local_start =
            (int64_t)log_start_offset(replica_group_log(leader->partition->group));
        leader->expired_offset = leader->planned_offset;
        list_remove(&leader->sweep_node);
        list_append(&tiers->sweep_queue, &leader->sweep_node);
        begin_next(tiers);
    }
    if (plan(&leader->sweep, tiers->shard,
             list->start_offset != leader->planned_offset || are_orphans_due(leader))) {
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
