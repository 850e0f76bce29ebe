/* SPDX-License-Identifier: Apache-2.0
 *
 * commit.c -- OffsetCommit and TxnOffsetCommit: checks who may commit offsets for a group, and
 * stores them.
 *
 * Members of the present generation may commit.  While the group has no members, any client may
 * commit without a generation.  Tools reset groups this way, and consumers that assign their own
 * partitions commit this way.
 *
 * A transaction may always commit without naming a member, as clients before KIP-447 do.  Its
 * offsets are pending, so the next owner of a partition waits for them, and a rebalance need not
 * refuse them.
 *
 * Locality: the shard of the partition.
 */
#include "consumer/consumer_private.h"
#include "consumer/pending.h"
#include "wire/batch.h"
#include "wire/marker.h"

static void respond_all(struct consumer_commit *commit, enum wire_error error)
{
    for (int32_t i = 0; i < commit->offset_count; i++) {
        if (commit->offsets[i].error == WIRE_ERROR_NONE) {
            commit->offsets[i].error = error;
        }
    }
    commit->done(commit);
}

static void note_pending_writes(struct consumer_group *group, const struct consumer_commit *commit,
                                void (*note)(struct consumer_group *group, struct wire_string topic,
                                             int32_t index))
{
    for (int32_t i = 0; i < commit->offset_count; i++) {
        if (commit->offsets[i].error == WIRE_ERROR_NONE) {
            note(group, commit->offsets[i].topic, commit->offsets[i].partition);
        }
    }
}

static void kept(struct coordinator_write *write, enum wire_error error)
{
    struct consumer_commit *commit = container_of(write, struct consumer_commit, write.write);
    if (commit->is_transactional) {
        note_pending_writes(commit->write.group, commit, pending_write_end);
    }
    consumer_offsets_written(&commit->write);
    respond_all(commit, error);
}

/* Checks the member.  group is NULL for the first commit of a group without members. */
static enum wire_error check(struct consumer_group *group, const struct consumer_commit *commit)
{
    bool is_member =
        commit->generation >= 0 || commit->member_id.length > 0 || commit->instance_id.length >= 0;
    if (group == NULL && commit->generation >= 0) {
        return commit->knows_missing_groups ? WIRE_ERROR_GROUP_ID_NOT_FOUND
                                            : WIRE_ERROR_ILLEGAL_GENERATION;
    }
    if (group == NULL) {
        return WIRE_ERROR_NONE;
    }
    if (group->state == CONSUMER_GROUP_DEAD) {
        return WIRE_ERROR_COORDINATOR_NOT_AVAILABLE;
    }
    if (!group->kind->takes_offsets) {
        return WIRE_ERROR_GROUP_ID_NOT_FOUND;
    }
    if (commit->generation < 0 && group->state == CONSUMER_GROUP_EMPTY) {
        return WIRE_ERROR_NONE;
    }
    if (!is_member) {
        return commit->is_transactional ? WIRE_ERROR_NONE : WIRE_ERROR_UNKNOWN_MEMBER_ID;
    }
    return group->kind->check_commit(group, commit);
}

/* Counts UTF-16 units: a character has two when its UTF-8 has four bytes, else one. */
static bool is_longer(struct wire_string text, int32_t max)
{
    int32_t length = 0;
    for (int32_t i = 0; text.length > max && i < text.length; i++) {
        uint8_t byte = (uint8_t)text.data[i];
        length += (byte & 0xc0) != 0x80;
        length += byte >= 0xf0;
    }
    return length > max;
}

/* Checks the offset and finds its topic.  A commit with a topic id never applies to a later topic
 * of the same name. */
static enum wire_error check_offset(const struct consumer_table *table,
                                    struct consumer_offset *offset)
{
    if (offset->is_denied) {
        return WIRE_ERROR_TOPIC_AUTHORIZATION_FAILED;
    }
    if (is_longer(offset->metadata, table->limits.offset_metadata_length_max)) {
        return WIRE_ERROR_OFFSET_METADATA_TOO_LARGE;
    }
    /* Accepts any number, as Kafka does: clients commit -2 for "from the earliest offset". */
    struct uuid present_id;
    switch (table->host.find_partition(table->host.owner, offset->topic, offset->partition,
                                       &present_id)) {
    case CONSUMER_PARTITION_PRESENT:
        if (!consumer_offset_is_for(offset, &present_id)) {
            return WIRE_ERROR_UNKNOWN_TOPIC_ID;
        }
        offset->topic_id = present_id;
        return WIRE_ERROR_NONE;
    case CONSUMER_PARTITION_UNSURE:
        return WIRE_ERROR_COORDINATOR_LOAD_IN_PROGRESS;
    case CONSUMER_PARTITION_ABSENT:
        break;
    }
    return consumer_offset_has_topic(offset) ? WIRE_ERROR_UNKNOWN_TOPIC_OR_PARTITION
                                             : WIRE_ERROR_UNKNOWN_TOPIC_ID;
}

/* A full table still takes commits that replace an offset, so running consumers continue.  A
 * transaction holds its offsets beside the old ones, and gets a sixth of the limit for that. */
static bool has_room(const struct consumer_group *group, const struct consumer_offset *offset,
                     bool is_transactional)
{
    uint64_t bytes_max = group->table->limits.offsets_bytes_max;
    if (bytes_max == 0 || group->table->offsets_bytes < bytes_max) {
        return true;
    }
    if (is_transactional && group->table->offsets_bytes >= bytes_max + bytes_max / 6) {
        return false;
    }
    const struct kept_offset *old = consumer_offset_find(group, offset->topic, offset->partition);
    return old != NULL && offset->metadata.length <= old->metadata_length;
}

static void keep(struct consumer_group *group, struct consumer_commit *commit)
{
    struct consumer_table *table = group->table;
    struct wire_batch_writer batch;
    bool fits = true;
    wire_batch_writer_begin(&batch, table->wall_ms);
    for (int32_t i = 0; i < commit->offset_count; i++) {
        struct consumer_offset *offset = &commit->offsets[i];
        offset->error = check_offset(table, offset);
        if (offset->error == WIRE_ERROR_NONE &&
            !has_room(group, offset, commit->is_transactional)) {
            offset->error = WIRE_ERROR_INVALID_COMMIT_OFFSET_SIZE;
        }
        if (offset->error == WIRE_ERROR_NONE && fits) {
            consumer_write_offset(group, offset, table->wall_ms, &batch);
            fits = wire_writer_length(&batch.writer) <= table->limits.record_bytes_max;
        }
    }
    if (batch.record_count == 0 || !fits) {
        wire_batch_writer_drop(&batch);
        (void)consumer_group_drop_if_idle(group);
        respond_all(commit, WIRE_ERROR_INVALID_COMMIT_OFFSET_SIZE);
        return;
    }
    struct buf *buf = wire_batch_writer_finish(&batch);
    if (commit->is_transactional) {
        wire_batch_set_transactional(buf, commit->producer_id, commit->producer_epoch);
        note_pending_writes(group, commit, pending_write_begin);
    }
    consumer_offsets_append(group, buf, commit->offsets, commit->offset_count, kept,
                            &commit->write);
}

void consumer_commit(struct consumer_table *table, struct consumer_commit *commit)
{
    for (int32_t i = 0; i < commit->offset_count; i++) {
        commit->offsets[i].error = WIRE_ERROR_NONE;
    }
    if (commit->instance_id.length == 0) {
        commit->instance_id.length = -1;
    }
    struct consumer_group *group =
        table->leads ? consumer_group_find(table, commit->group_id) : NULL;
    enum wire_error error = table->leads ? check(group, commit) : WIRE_ERROR_NOT_COORDINATOR;
    commit->is_sender_refused = error != WIRE_ERROR_NONE;
    if (commit->is_sender_refused) {
        respond_all(commit, error);
        return;
    }
    keep(group != NULL ? group : consumer_group_make(table, commit->group_id), commit);
}
