/* SPDX-License-Identifier: Apache-2.0
 *
 * classic_sync.c -- SyncGroup: takes the assignments from the leader of a generation, writes them
 * to the log, and then responds to the members.  So the next coordinator knows them too.
 *
 * Locality: the shard of the partition.
 */
#include "base/assert.h"
#include "base/memory.h"
#include "consumer/classic/classic_private.h"
#include "wire/batch.h"

struct metadata_write {
    struct coordinator_write write;
    struct consumer_group *group; /* NULL: nobody waits */
    int32_t generation;
};

/* ---- Responses ---- */

void consumer_refuse_sync(struct consumer_sync *sync, enum wire_error error)
{
    require(error != WIRE_ERROR_NONE);
    sync->error = error;
    sync->done(sync);
}

static void send_assignment(struct consumer_group *group, struct consumer_member *member,
                            struct consumer_sync *sync)
{
    consumer_member_touch(group, member);
    sync->error = WIRE_ERROR_NONE;
    sync->response_protocol_type = consumer_text_export(sync->arena, &group->protocol_type);
    sync->response_protocol = consumer_text_export(sync->arena, &group->protocol);
    sync->assignment = consumer_text_export_bytes(sync->arena, &member->assignment);
    if (sync->assignment.length < 0) {
        consumer_refuse_sync(sync, WIRE_ERROR_UNKNOWN_SERVER_ERROR);
        return;
    }
    sync->done(sync);
}

void consumer_respond_syncs(struct consumer_group *group, enum wire_error error)
{
    list_for_each(&group->members, node)
    {
        struct consumer_member *member = container_of(node, struct consumer_member, node);
        struct consumer_sync *sync = member->sync;
        member->sync = NULL;
        if (sync == NULL) {
            continue;
        }
        if (error != WIRE_ERROR_NONE) {
            consumer_refuse_sync(sync, error);
        } else {
            send_assignment(group, member, sync);
        }
    }
}

/* ---- Keeping ---- */

static void kept_unseen(struct coordinator_write *write, enum wire_error error)
{
    (void)error; /* the log has an older state, which the next coordinator corrects */
    memory_free(container_of(write, struct metadata_write, write));
}

void consumer_group_keep_metadata(struct consumer_group *group)
{
    struct wire_batch_writer batch;
    struct metadata_write *metadata = memory_allocate_zeroed(sizeof *metadata);
    metadata->write.done = kept_unseen;
    wire_batch_writer_begin(&batch, group->table->wall_ms);
    consumer_write_metadata(group, &batch);
    group->table->host.append(group->table->host.owner, wire_batch_writer_finish(&batch),
                              &metadata->write);
}

static void keep_assignments(struct consumer_group *group, const struct consumer_sync *sync);

static void kept(struct coordinator_write *write, enum wire_error error)
{
    struct metadata_write *metadata = container_of(write, struct metadata_write, write);
    struct consumer_group *group = metadata->group;
    ensure(group->writing == metadata);
    group->writing = NULL;
    bool is_of_now = group->state == CONSUMER_GROUP_COMPLETING_REBALANCE &&
                     group->generation == metadata->generation;
    memory_free(metadata);
    if (!is_of_now && group->leader != NULL && group->leader->sync != NULL) {
        keep_assignments(group, group->leader->sync); /* a later generation waited for this write */
    } else if (!is_of_now) {
        (void)consumer_group_drop_if_idle(group);
    } else if (error != WIRE_ERROR_NONE) {
        consumer_respond_syncs(group, error);
        consumer_group_rebalance(group);
    } else {
        consumer_group_enter(group, CONSUMER_GROUP_STABLE);
        consumer_respond_syncs(group, WIRE_ERROR_NONE);
    }
}

static void set_assignments(struct consumer_group *group, const struct consumer_sync *sync)
{
    list_for_each(&group->members, node)
    {
        consumer_text_set(&container_of(node, struct consumer_member, node)->assignment, NULL, 0);
    }
    for (int32_t i = 0; i < sync->assignment_count; i++) {
        const struct consumer_assignment *each = &sync->assignments[i];
        struct consumer_member *member = consumer_member_find(group, each->member_id);
        if (member != NULL && each->assignment.length > 0) {
            consumer_text_set(&member->assignment, each->assignment.data, each->assignment.length);
        }
    }
}

static void keep_assignments(struct consumer_group *group, const struct consumer_sync *sync)
{
    struct consumer_table *table = group->table;
    struct wire_batch_writer batch;
    set_assignments(group, sync);
    wire_batch_writer_begin(&batch, table->wall_ms);
    consumer_write_metadata(group, &batch);
    struct buf *buf = wire_batch_writer_finish(&batch);
    if (buf->length_bytes > table->limits.record_bytes_max) {
        buf_release(buf);
        consumer_respond_syncs(group, WIRE_ERROR_UNKNOWN_SERVER_ERROR);
        consumer_group_rebalance(group);
        return;
    }
    struct metadata_write *metadata = memory_allocate_zeroed(sizeof *metadata);
    metadata->write.done = kept;
    metadata->group = group;
    metadata->generation = group->generation;
    group->writing = metadata;
    table->host.append(table->host.owner, buf, &metadata->write);
}

/* ---- The request ---- */

static bool differs(struct wire_string given, const struct consumer_text *known)
{
    return given.length >= 0 && !consumer_text_equal(known, given.data, given.length);
}

static enum wire_error check(const struct consumer_group *group, const struct consumer_sync *sync,
                             struct consumer_member **member)
{
    if (group == NULL) {
        return WIRE_ERROR_UNKNOWN_MEMBER_ID;
    }
    if (group->state == CONSUMER_GROUP_DEAD) {
        return WIRE_ERROR_COORDINATOR_NOT_AVAILABLE;
    }
    enum wire_error error =
        consumer_member_check(group, sync->member_id, sync->instance_id, member);
    if (error != WIRE_ERROR_NONE) {
        return error;
    }
    if (sync->generation != group->generation) {
        return WIRE_ERROR_ILLEGAL_GENERATION;
    }
    if (differs(sync->protocol_type, &group->protocol_type) ||
        differs(sync->protocol, &group->protocol)) {
        return WIRE_ERROR_INCONSISTENT_GROUP_PROTOCOL;
    }
    return group->state == CONSUMER_GROUP_PREPARING_REBALANCE ? WIRE_ERROR_REBALANCE_IN_PROGRESS
                                                              : WIRE_ERROR_NONE;
}

void consumer_sync(struct consumer_table *table, struct consumer_sync *sync)
{
    sync->assignment = (struct wire_bytes){NULL, 0};
    sync->response_protocol = (struct wire_string){NULL, -1};
    sync->response_protocol_type = (struct wire_string){NULL, -1};

    enum wire_error error = consumer_group_check(table, sync->group_id);
    struct consumer_group *group =
        error == WIRE_ERROR_NONE ? consumer_group_find(table, sync->group_id) : NULL;
    if (group != NULL && group->kind->classic_requests != NULL) {
        group->kind->classic_requests->sync(group->modern, sync);
        return;
    }
    struct consumer_member *member = NULL;
    error = error == WIRE_ERROR_NONE ? check(group, sync, &member) : error;
    if (error != WIRE_ERROR_NONE) {
        consumer_refuse_sync(sync, error);
        return;
    }
    member->has_synced = true;
    if (group->state == CONSUMER_GROUP_STABLE) {
        send_assignment(group, member, sync);
        return;
    }
    ensure(group->state == CONSUMER_GROUP_COMPLETING_REBALANCE);
    if (member->sync != NULL) { /* it asked again */
        consumer_refuse_sync(member->sync, WIRE_ERROR_REBALANCE_IN_PROGRESS);
    }
    member->sync = sync;
    if (member == group->leader && group->writing == NULL) {
        keep_assignments(group, sync);
    }
}
