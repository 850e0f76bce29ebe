/* SPDX-License-Identifier: Apache-2.0
 *
 * group_start.c -- starts a group: refuses invalid requests at once, has the worker thread open the
 * directory (group_open.c), and creates the Raft core from the result.
 *
 * The founding record in an existing directory takes precedence over the request.
 */
#include "base/assert.h"
#include "base/memory.h"
#include "replica/manager.h"
#include "replica/membership_codec.h"
#include "replica/quarantine.h"

#include <string.h>

#define INFLIGHT_MESSAGES_MAX 64
#define UNCOMMITTED_BYTES_MAX (64u << 20)

/* ---- The request ---- */

static bool is_spec_sound(const struct replica_group_spec *spec)
{
    return spec->placement < REPLICA_PLACEMENT_NONE && spec->applier != NULL &&
           spec->applier->type != NULL &&
           strlen(spec->applier->type->name) < REPLICA_APPLIER_NAME_SIZE &&
           spec->description_length <= REPLICA_DESCRIPTION_BYTES_MAX &&
           (spec->join || raft_membership_is_valid(&spec->members));
}

/* Returns the result for a request to start a group that exists already. */
static enum replica_result refusal(const struct replica_group *group,
                                   const struct replica_group_spec *spec)
{
    switch (group->state) {
    case GROUP_STARTING:
    case GROUP_RUNNING:
        return REPLICA_ALREADY_RUNNING;
    case GROUP_FAILED:
        return group->failure;
    case GROUP_STOPPING:
        return REPLICA_BUSY;
    case GROUP_DELETING: /* an earlier placement, which will be gone soon */
        ensure(spec->placement >= group->floor);
        return REPLICA_BUSY;
    case GROUP_GONE:
    case GROUP_STATES:
        break;
    }
    unreachable_code();
}

static enum replica_result check(struct replica_manager *manager,
                                 const struct replica_group_spec *spec)
{
    if (spec->raft_group_id == 0) {
        return REPLICA_INVALID_GROUP_ID;
    }
    if (replica_shard_of_group(spec->raft_group_id, manager->shard_count) != manager->shard ||
        !is_spec_sound(spec)) {
        return REPLICA_BAD_REQUEST;
    }
    if (spec->placement < replica_tombstones_floor(&manager->tombstones, spec->raft_group_id)) {
        return REPLICA_DELETED;
    }
    const struct replica_group *group = map_get(&manager->groups, spec->raft_group_id);
    if (group != NULL) {
        return refusal(group, spec);
    }
    return manager->is_stopping ? REPLICA_BUSY : REPLICA_OK;
}

static void fill_record(struct replica_group_record *record, const struct replica_manager *manager,
                        const struct replica_group_spec *spec)
{
    require(spec->description_length <= REPLICA_DESCRIPTION_BYTES_MAX);
    record->cluster_id = manager->options.cluster_id;
    record->broker_id = manager->options.broker_id;
    record->raft_group_id = spec->raft_group_id;
    record->placement = spec->placement;
    record->join = spec->join;
    if (!spec->join) {
        record->members = spec->members;
    }
    memcpy(record->applier_name, spec->applier->type->name, strlen(spec->applier->type->name));
    record->description_length = spec->description_length;
    if (spec->description_length > 0) {
        memcpy(record->description, spec->description, spec->description_length);
    }
}

void replica_group_start(struct replica_manager *manager, const struct replica_group_spec *spec,
                         void (*done)(void *context, enum replica_result result,
                                      struct replica_group *group),
                         void *context)
{
    require(done != NULL);
    enum replica_result result = check(manager, spec);
    if (result != REPLICA_OK) {
        replica_respond_start(manager, done, context, result, NULL);
        return;
    }
    struct replica_group *group = replica_group_new(manager, spec->raft_group_id, spec->applier);
    group->placement = spec->placement;
    group->snapshot_bytes = spec->snapshot_bytes;
    group->drops_prefix = spec->drop_prefix_after_snapshot;
    struct replica_open *open = memory_allocate_zeroed(sizeof *open);
    open->manager = manager;
    open->group = group;
    open->done = done;
    open->context = context;
    open->log_options = spec->log;
    open->floor = replica_tombstones_floor(&manager->tombstones, spec->raft_group_id);
    open->first_candidate = spec->first_candidate;
    open->skipped_terms = spec->skipped_terms;
    fill_record(&open->record, manager, spec);
    const struct commit_checkpoint_entry *entry =
        commit_checkpoint_find(manager->checkpoint, spec->raft_group_id);
    if (entry != NULL) {
        open->has_run_here = true;
        open->snapshot_index_min = entry->snapshot_index;
        open->is_in_doubt = entry->is_in_doubt;
        open->log_options.durable = entry->durable;
    }
    list_node_init(&open->node);
    ensure(group->state == GROUP_STARTING && open->floor <= spec->placement);
    list_append(&manager->opens_waiting, &open->node);
    replica_group_hold(group);
    replica_manager_wake(manager);
}

/* ---- What was found, as the core wants it ---- */

struct found_membership {
    struct raft_membership membership;
    uint64_t index;
};

/* Finds the newest two memberships, newest first.  The founding one has index 0. */
static bool find_memberships(const struct replica_open *open, struct found_membership *found)
{
    size_t count = 0;
    for (size_t i = 0; i < open->found.membership_count && count < 2; i++) {
        const struct log_membership_entry *entry = &open->found.memberships[i];
        if (!replica_membership_decode(&found[count].membership, entry->payload,
                                       entry->payload_length)) {
            return false;
        }
        found[count++].index = entry->index;
    }
    const struct replica_snapshot *snapshot = &open->snapshot;
    if (count == 0 && snapshot->envelope != NULL &&
        snapshot->place.membership_index <= open->found.last_index) {
        found[count].membership = snapshot->place.membership;
        found[count++].index = snapshot->place.membership_index;
    }
    for (; count < 2; count++) {
        found[count].membership = open->record.members;
        found[count].index = 0;
    }
    ensure(found[0].index >= found[1].index);
    return true;
}

/* Converts the term starts into spans that begin at the log's first index. */
static size_t fill_spans(const struct log_found *found, struct raft_term_span *spans)
{
    size_t count = 0;
    if (found->last_index < found->first_index) {
        return 0;
    }
    if (found->term_start_count == 0 || found->term_starts[0].first_index > found->first_index) {
        spans[count++] = (struct raft_term_span){found->prefix_term, found->first_index};
    }
    for (size_t i = 0; i < found->term_start_count; i++) {
        uint64_t first = found->term_starts[i].first_index;
        if (first <= found->first_index) {
            count = 0;
            first = found->first_index;
        }
        spans[count++] = (struct raft_term_span){found->term_starts[i].term, first};
    }
    ensure(count <= found->term_start_count + 1);
    return count;
}

static struct raft *new_core(const struct replica_open *open,
                             const struct found_membership *memberships,
                             const struct raft_term_span *spans, size_t span_count)
{
    struct replica_manager *manager = open->manager;
    const struct log_found *found = &open->found;
    struct raft_options options = {
        .raft_group_id = open->record.raft_group_id,
        .seed = io_random(manager->loop),
        .node_id = manager->options.broker_id,
        .heartbeat_ticks = (uint32_t)(manager->options.heartbeat_ms * 1000000ull / REPLICA_TICK_NS),
        .election_ticks = (uint32_t)(manager->options.election_ms * 1000000ull / REPLICA_TICK_NS),
        .quiesce_ticks = (uint32_t)(REPLICA_QUIESCE_MS * 1000000ull / REPLICA_TICK_NS),
        .inflight_messages_max = INFLIGHT_MESSAGES_MAX,
        .inflight_bytes_max = SEND_WINDOW_BYTES,
        .uncommitted_bytes_max = UNCOMMITTED_BYTES_MAX,
        .first_candidate = open->first_candidate,
        .skipped_terms = open->skipped_terms,
        /* Opening many groups takes long enough without an election timeout after it. */
        .begins_at_once = open->is_bulk,
        .may_vote = !open->group->is_joining,
    };
    uint64_t applied = open->snapshot.envelope != NULL ? open->snapshot.place.index : 0;
    uint64_t commit = applied < found->last_index ? applied : found->last_index;
    struct raft_state state = {
        .term = found->term,
        .vote = found->vote,
        .first_index = found->first_index,
        .last_index = found->last_index,
        .prefix_term = found->prefix_term,
        .commit = commit < found->first_index ? found->first_index - 1 : commit,
        .earlier_commit = open->log_options.durable.commit_index,
        .spans = spans,
        .span_count = span_count,
        .membership = memberships[0].membership,
        .membership_index = memberships[0].index,
        .membership_committed = memberships[1].membership,
        .membership_committed_index = memberships[1].index,
    };
    ensure(state.commit + 1 >= state.first_index && state.commit <= state.last_index);
    return raft_new(&options, &state, replica_now_ticks(manager));
}

static bool make_core(struct replica_open *open)
{
    require(open->group->raft == NULL);
    struct replica_group *group = open->group;
    struct found_membership memberships[2];
    if (!find_memberships(open, memberships)) {
        return false;
    }
    group->is_joining = open->record.join || open->is_in_doubt;
    group->is_in_doubt = open->is_in_doubt && !open->record.join;
    group->has_doubtful_log = open->is_in_doubt && open->found.last_index > 0;
    group->is_proof_taken = false;
    struct raft_term_span *spans =
        memory_allocate((open->found.term_start_count + 1) * sizeof *spans);
    size_t span_count = fill_spans(&open->found, spans);
    group->raft = new_core(open, memberships, spans, span_count);
    memory_free(spans);
    if (group->raft == NULL) {
        return false;
    }
    uint32_t committed = memberships[0].index <= raft_commit_index(group->raft) ? 0 : 1;
    group->membership = memberships[committed].membership;
    group->membership_index = memberships[committed].index;
    return true;
}

static bool restore_applier(struct replica_open *open)
{
    require(open->group->applier != NULL && open->group->applied_index == 0);
    struct replica_group *group = open->group;
    const struct applier_type *type = group->applier->type;
    type->reset(group->applier);
    if (open->snapshot.envelope == NULL) {
        return true;
    }
    const struct buf_slice *content = &open->snapshot.content;
    group->applier->snapshot_index = open->snapshot.place.index;
    if (!type->snapshot_restore(group->applier, content->data, content->length_bytes)) {
        return false;
    }
    group->applied_index = open->snapshot.place.index;
    group->snapshot_index = open->snapshot.place.index;
    return true;
}

/* ---- Back from the worker ---- */

static enum replica_result bring_to_life(struct replica_open *open)
{
    require(open->group->log != NULL && open->group->state == GROUP_STARTING);
    struct replica_group *group = open->group;
    const char *reason = NULL;
    if (!restore_applier(open)) {
        reason = "its applier refused its snapshot";
    } else if (!make_core(open)) {
        reason = "terms and members in its log contradict each other";
    }
    if (reason != NULL) {
        replica_group_fail(group, REPLICA_DAMAGED, reason);
        return REPLICA_DAMAGED;
    }
    group->leadership.term = raft_term(group->raft);
    log_set_commit(group->log, raft_commit_index(group->raft));
    group->saved_term = open->found.term;
    group->submitted_term = open->found.term;
    replica_group_move(group, GROUP_RUNNING);
    if (open->was_damaged) {
        replica_group_still_damaged(group);
    }
    replica_group_want_members(group);
    commit_checkpoint_attach(group, open->record.join);
    replica_group_touched(group);
    replica_apply_mark(group);
    return REPLICA_OK;
}

/* Takes over what the worker opened, and returns the result for the caller. */
static enum replica_result settle(struct replica_open *open)
{
    require(open->group->log == NULL && open->group->raft == NULL);
    struct replica_group *group = open->group;
    group->log = open->log;
    group->placement = open->record.placement;
    if (group->state == GROUP_STOPPING) {
        return REPLICA_NOT_RUNNING; /* the group was stopped before it was open */
    }
    if (group->state == GROUP_DELETING) {
        return REPLICA_DELETED;
    }
    if (open->result == REPLICA_NO_FILES) {
        /* The owner starts the group again when file descriptors are free; until then the group is
         * absent. */
        group->failure = open->result;
        group->applier = NULL;
        replica_group_begin_stop(group, 0);
        return open->result;
    }
    if (open->result != REPLICA_OK) {
        replica_group_fail(group, open->result, open->error);
        return open->result;
    }
    return bring_to_life(open);
}

void replica_open_done(struct replica_open *open)
{
    struct replica_group *group = open->group;
    enum replica_result result = settle(open);
    ensure((result == REPLICA_OK) == (group->state == GROUP_RUNNING));
    if (group->state == GROUP_FAILED) {
        group->applier = NULL;
    }
    replica_snapshot_release(&open->snapshot);
    open->done(open->context, result, result == REPLICA_OK ? group : NULL);
    memory_free(open);
    replica_group_unhold(group);
}
