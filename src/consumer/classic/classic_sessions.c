/* SPDX-License-Identifier: Apache-2.0
 *
 * classic_sessions.c -- Heartbeat, LeaveGroup, and members whose sessions end.
 *
 * A member that waits for a response cannot send heartbeats, so its session does not end.  A member
 * whose first join gets no response within five minutes is removed.  So is a member that sends
 * heartbeats but does not ask for its assignment within the rebalance timeout.
 *
 * Locality: the shard of the partition.
 */
#include "base/memory.h"
#include "consumer/classic/classic_private.h"
#include "wire/batch.h"

/* A record holds all members, so a group has one such write at a time.  Members that leave together
 * then cost a few records, and not one each. */
struct departures {
    struct coordinator_write write;
    struct consumer_group *group;
    struct list covered; /* the callers' writes that end with this one */
    struct list later;   /* the writes that need the next record */
};

/* ---- Heartbeat ---- */

enum wire_error consumer_heartbeat(struct consumer_table *table, struct wire_string group_id,
                                   struct wire_string member_id, struct wire_string instance_id,
                                   int32_t generation)
{
    enum wire_error error = consumer_group_check(table, group_id);
    if (error != WIRE_ERROR_NONE) {
        return error;
    }
    struct consumer_group *group = consumer_group_find(table, group_id);
    if (group == NULL) {
        return WIRE_ERROR_UNKNOWN_MEMBER_ID;
    }
    if (group->state == CONSUMER_GROUP_DEAD) {
        return WIRE_ERROR_COORDINATOR_NOT_AVAILABLE;
    }
    if (group->kind->classic_requests != NULL) {
        return group->kind->classic_requests->heartbeat(group->modern, member_id, instance_id,
                                                        generation);
    }
    struct consumer_member *member = NULL;
    error = consumer_member_check(group, member_id, instance_id, &member);
    if (error != WIRE_ERROR_NONE) {
        return error;
    }
    if (generation != group->generation) {
        return WIRE_ERROR_ILLEGAL_GENERATION;
    }
    consumer_member_touch(group, member);
    return group->state == CONSUMER_GROUP_PREPARING_REBALANCE ? WIRE_ERROR_REBALANCE_IN_PROGRESS
                                                              : WIRE_ERROR_NONE;
}

/* ---- Leaving ---- */

void consumer_refuse_waiting(struct consumer_member *member, enum wire_error error)
{
    if (member->join != NULL) {
        consumer_respond_join(member, error);
    }
    if (member->sync != NULL) {
        struct consumer_sync *sync = member->sync;
        member->sync = NULL;
        consumer_refuse_sync(sync, error);
    }
}

enum wire_error consumer_leave(struct consumer_table *table, struct wire_string group_id,
                               struct wire_string member_id, struct wire_string instance_id)
{
    enum wire_error error = consumer_group_check(table, group_id);
    struct consumer_group *group =
        error == WIRE_ERROR_NONE ? consumer_group_find(table, group_id) : NULL;
    if (error != WIRE_ERROR_NONE || group == NULL) {
        return error != WIRE_ERROR_NONE ? error : WIRE_ERROR_UNKNOWN_MEMBER_ID;
    }
    if (group->kind->classic_requests != NULL) {
        return group->kind->classic_requests->leave(group->modern, member_id, instance_id);
    }
    struct promised_member *promised = consumer_promised_find(group, member_id);
    if (promised != NULL) {
        consumer_promised_remove(group, promised);
        consumer_group_complete_if_joined(group);
        (void)consumer_group_drop_if_idle(group);
        return WIRE_ERROR_NONE;
    }
    struct consumer_member *member = NULL;
    if (member_id.length <= 0 && instance_id.length > 0) {
        member = consumer_member_static(group, instance_id); /* an administrator's request */
        error = member != NULL ? WIRE_ERROR_NONE : WIRE_ERROR_UNKNOWN_MEMBER_ID;
    } else {
        error = consumer_member_check(group, member_id, instance_id, &member);
    }
    if (error == WIRE_ERROR_NONE) {
        consumer_refuse_waiting(member, WIRE_ERROR_UNKNOWN_MEMBER_ID);
        consumer_expel(group, member);
    }
    return error;
}

static void end_writes(struct list *writes, enum wire_error error)
{
    struct list_node *node = NULL;
    while ((node = list_take_first(writes)) != NULL) {
        struct coordinator_write *write = container_of(node, struct coordinator_write, node);
        write->done(write, error);
    }
}

/* Ends the covered requests, and begins a write for the later ones if they need one. */
static void write_next(struct coordinator_write *write, enum wire_error error)
{
    struct departures *departures = container_of(write, struct departures, write);
    struct consumer_group *group = departures->group;
    struct wire_batch_writer batch;
    end_writes(&departures->covered, error);
    list_init_from(&departures->covered, &departures->later);
    wire_batch_writer_begin(&batch, group->table->wall_ms);
    if (error == WIRE_ERROR_NONE && !list_is_empty(&departures->covered) &&
        consumer_group_is_classic(group) && group->state != CONSUMER_GROUP_DEAD &&
        consumer_write_present_ids(group, &batch)) {
        group->table->host.append(group->table->host.owner, wire_batch_writer_finish(&batch),
                                  write);
        return;
    }
    wire_batch_writer_drop(&batch);
    end_writes(&departures->covered, error);
    memory_free(departures);
    group->departures = NULL;
    (void)consumer_group_drop_if_idle(group);
}

static void journal_written(void *request, enum wire_error error)
{
    struct coordinator_write *write = request;
    write->done(write, error);
}

/* A group of another kind has the departure in its journal. */
void consumer_keep_departures(struct consumer_table *table, struct wire_string group_id,
                              struct coordinator_write *write)
{
    struct consumer_group *group = consumer_group_find(table, group_id);
    if (group == NULL) {
        write->done(write, WIRE_ERROR_NONE);
        return;
    }
    if (!consumer_group_is_classic(group)) {
        consumer_journal_respond(group, journal_written, write);
        return;
    }
    bool is_writing = group->departures != NULL;
    if (!is_writing) {
        group->departures = memory_allocate(sizeof *group->departures);
        *group->departures = (struct departures){.write.done = write_next, .group = group};
        list_init(&group->departures->covered);
        list_init(&group->departures->later);
    }
    list_append(&group->departures->later, &write->node);
    if (!is_writing) {
        write_next(&group->departures->write, WIRE_ERROR_NONE);
    }
}

/* ---- Deadlines ---- */

static bool is_silent(const struct consumer_group *group, const struct consumer_member *member)
{
    bool is_waiting = (member->join != NULL && !member->is_new) || member->sync != NULL;
    return !is_waiting && member->session_deadline_ms <= group->table->now_ms;
}

static void end_silent_sessions(struct consumer_group *group)
{
    list_for_each(&group->members, node)
    {
        struct consumer_member *member = container_of(node, struct consumer_member, node);
        if (is_silent(group, member)) {
            consumer_refuse_waiting(member, WIRE_ERROR_UNKNOWN_MEMBER_ID);
            consumer_expel(group, member);
        }
    }
}

/* Returns true in the states in which members ask for their assignments with SyncGroup. */
static bool has_generation(const struct consumer_group *group)
{
    return group->state == CONSUMER_GROUP_COMPLETING_REBALANCE ||
           group->state == CONSUMER_GROUP_STABLE;
}

/* Removes members that joined the generation but never asked for their assignment, because nobody
 * would read their partitions.  A restarting static member is spared: it is about to ask. */
static void end_unsynced(struct consumer_group *group)
{
    list_for_each(&group->members, node)
    {
        struct consumer_member *member = container_of(node, struct consumer_member, node);
        if (!member->has_synced && member->join == NULL) {
            consumer_expel(group, member);
        }
    }
}

static void break_promises(struct consumer_group *group)
{
    list_for_each(&group->promised, node)
    {
        struct promised_member *promised = container_of(node, struct promised_member, node);
        if (promised->deadline_ms <= group->table->now_ms) {
            consumer_promised_remove(group, promised);
        }
    }
    consumer_group_complete_if_joined(group);
}

static void find_next_deadline(struct consumer_group *group)
{
    group->due_ms = CONSUMER_NEVER_MS;
    if (group->state == CONSUMER_GROUP_PREPARING_REBALANCE) {
        consumer_group_wake_at(group, group->join_deadline_ms);
    }
    list_for_each(&group->members, node)
    {
        const struct consumer_member *member = container_of(node, struct consumer_member, node);
        if (!member->has_synced && has_generation(group)) {
            consumer_group_wake_at(group, group->sync_deadline_ms);
        }
        bool is_waiting = (member->join != NULL && !member->is_new) || member->sync != NULL;
        if (!is_waiting) {
            consumer_group_wake_at(group, member->session_deadline_ms);
        }
    }
    list_for_each(&group->promised, each)
    {
        consumer_group_wake_at(group,
                               container_of(each, struct promised_member, node)->deadline_ms);
    }
}

void consumer_group_check_deadlines(struct consumer_group *group)
{
    int64_t now_ms = group->table->now_ms;
    end_silent_sessions(group);
    break_promises(group);
    if (group->state == CONSUMER_GROUP_PREPARING_REBALANCE && group->join_deadline_ms <= now_ms &&
        group->returns == 0) {
        consumer_group_join_phase_is_over(group);
    } else if (has_generation(group) && group->sync_deadline_ms <= now_ms &&
               group->writing == NULL) {
        end_unsynced(group);
    }
    find_next_deadline(group);
    (void)consumer_group_drop_if_idle(group);
}
