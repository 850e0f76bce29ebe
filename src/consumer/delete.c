/* SPDX-License-Identifier: Apache-2.0
 *
 * delete.c -- DeleteGroups and OffsetDelete.
 *
 * Both write tombstones to the log.  The table forgets groups and offsets when the tombstones are
 * applied.
 *
 * Locality: the shard of the partition.
 */
#include "base/memory.h"
#include "consumer/consumer_private.h"
#include "consumer/pending.h"
#include "wire/batch.h"

/* ---- Requests ---- */

static void respond(struct consumer_group_delete *deletion, enum wire_error error)
{
    deletion->error = error;
    deletion->done(deletion);
}

static void offsets_gone(struct coordinator_write *write, enum wire_error error)
{
    struct consumer_group_delete *deletion =
        container_of(write, struct consumer_group_delete, write.write);
    consumer_offsets_written(&deletion->write);
    respond(deletion, error);
}

/* Without a commit there is nothing to delete, which is no error. */
static enum wire_error check_offset(struct consumer_subscriptions *subscriptions,
                                    struct consumer_offset *offset)
{
    const struct consumer_host *host = &subscriptions->group->table->host;
    if (offset->is_denied) {
        return WIRE_ERROR_TOPIC_AUTHORIZATION_FAILED;
    }
    if (host->find_partition(host->owner, offset->topic, offset->partition, &offset->topic_id) ==
        CONSUMER_PARTITION_ABSENT) {
        return WIRE_ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    }
    return consumer_subscriptions_have(subscriptions, offset->topic)
               ? WIRE_ERROR_GROUP_SUBSCRIBED_TO_TOPIC
               : WIRE_ERROR_NONE;
}

static void delete_offsets(struct consumer_group *group, struct consumer_group_delete *deletion)
{
    bool is_free = group->member_count == 0 && consumer_group_is_classic(group);
    if (!group->kind->takes_offsets) {
        respond(deletion, WIRE_ERROR_GROUP_ID_NOT_FOUND);
        return;
    }
    if (!is_free && !consumer_group_tells_subscriptions(group)) {
        respond(deletion, WIRE_ERROR_NON_EMPTY_GROUP);
        return;
    }
    struct wire_batch_writer batch;
    struct consumer_subscriptions subscriptions = {.group = group};
    bool fits = true;
    wire_batch_writer_begin(&batch, group->table->wall_ms);
    for (int32_t i = 0; i < deletion->offset_count && fits; i++) {
        struct consumer_offset *offset = &deletion->offsets[i];
        const struct kept_offset *kept =
            consumer_offset_find(group, offset->topic, offset->partition);
        if (kept == NULL) {
            kept = pending_key_find(group, offset->topic, offset->partition);
        }
        offset->error = check_offset(&subscriptions, offset);
        if (offset->error == WIRE_ERROR_NONE && kept != NULL) {
            consumer_write_offset_tombstone(group, kept, &batch);
            fits = wire_writer_length(&batch.writer) <= group->table->limits.record_bytes_max;
        }
    }
    consumer_subscriptions_free(&subscriptions);
    if (batch.record_count == 0 || !fits) {
        wire_batch_writer_drop(&batch);
        respond(deletion, fits ? WIRE_ERROR_NONE : WIRE_ERROR_MESSAGE_TOO_LARGE);
        return;
    }
    group->is_remembered = true; /* tools ask for one partition after the other */
    consumer_offsets_append(group, wire_batch_writer_finish(&batch), deletion->offsets,
                            deletion->offset_count, offsets_gone, &deletion->write);
}

/* The parts of a deletion end in any order: its own writes, and the journal's tombstones of modern
 * records. */
struct consumer_group_deletion {
    struct consumer_group *group; /* DEAD until all parts have ended */
    struct consumer_group_delete *request;
    int parts_left;
    enum wire_error error; /* the first one */
};

static void part_ended(void *context, enum wire_error part_error)
{
    struct consumer_group_deletion *deletion = context;
    enum wire_error error = deletion->error != WIRE_ERROR_NONE ? deletion->error : part_error;
    if (--deletion->parts_left > 0) {
        deletion->error = error;
        return;
    }
    struct consumer_group_delete *request = deletion->request;
    consumer_group_enter(deletion->group, CONSUMER_GROUP_EMPTY);
    /* The group stays if the deletion failed, or an earlier commit was still in progress. */
    (void)consumer_group_drop_if_idle(deletion->group);
    memory_free(deletion);
    respond(request, error);
}

/* Adds tombstones for what the log still keeps of the group.  Returns false when the batch is full
 * before the last one. */
static bool add_tombstones(const struct consumer_group *group, struct wire_batch_writer *batch)
{
    size_t position = 0;
    size_t pending_position = 0;
    const struct kept_offset *kept;
    while ((kept = map_next(&group->offsets, &position)) != NULL ||
           (kept = pending_new_key_next(group, &pending_position)) != NULL) {
        consumer_write_offset_tombstone(group, kept, batch);
        if (wire_writer_length(&batch->writer) > group->table->limits.record_bytes_max / 2) {
            return false;
        }
    }
    consumer_write_metadata_tombstone(group, batch);
    return true;
}

/* Writes one batch.  The next one takes its room when it is applied. */
static void write_tombstones(void *context, enum wire_error previous_error)
{
    struct consumer_group_deletion *deletion = context;
    struct consumer_table *table = deletion->group->table;
    if (previous_error != WIRE_ERROR_NONE) {
        part_ended(deletion, previous_error);
        return;
    }
    struct wire_batch_writer batch;
    wire_batch_writer_begin(&batch, table->wall_ms);
    bool is_last = add_tombstones(deletion->group, &batch);
    consumer_cleanup_append(table, wire_batch_writer_finish(&batch),
                            is_last ? part_ended : write_tombstones, deletion);
}

/* Promised member ids do not keep a group: clients that use them get new ones. */
static void delete_group(struct consumer_group *group, struct consumer_group_delete *request)
{
    if (group->state != CONSUMER_GROUP_EMPTY) {
        respond(request, WIRE_ERROR_NON_EMPTY_GROUP);
        return;
    }
    if (group->kind->prepare_deletion != NULL && group->kind->prepare_deletion(group, request)) {
        return;
    }
    if (!consumer_cleanup_has_room(group->table)) {
        list_append(&group->table->waiting_deletions, &request->write.node);
        return;
    }
    list_for_each(&group->promised, node)
    {
        consumer_promised_remove(group, container_of(node, struct promised_member, node));
    }
    group->is_remembered = false;
    consumer_group_delete_kind(group);
    struct consumer_group_deletion *deletion = memory_allocate_zeroed(sizeof *deletion);
    deletion->group = group;
    deletion->request = request;
    deletion->parts_left = 2; /* the journal and the last write */
    consumer_journal_respond(group, part_ended, deletion);
    consumer_group_enter(group, CONSUMER_GROUP_DEAD);
    write_tombstones(deletion, WIRE_ERROR_NONE);
}

void consumer_group_delete(struct consumer_table *table, struct consumer_group_delete *deletion)
{
    enum wire_error error = consumer_group_check(table, deletion->group_id);
    if (error == WIRE_ERROR_INVALID_GROUP_ID && deletion->offsets == NULL) {
        error = WIRE_ERROR_NONE; /* the group of the empty id can be deleted, as in Kafka */
    }
    struct consumer_group *group =
        error == WIRE_ERROR_NONE ? consumer_group_find(table, deletion->group_id) : NULL;
    if (error == WIRE_ERROR_NONE && (group == NULL || group->state == CONSUMER_GROUP_DEAD)) {
        error = WIRE_ERROR_GROUP_ID_NOT_FOUND;
    }
    if (error != WIRE_ERROR_NONE) {
        respond(deletion, error);
    } else if (deletion->offsets != NULL) {
        delete_offsets(group, deletion);
    } else {
        delete_group(group, deletion);
    }
}

void consumer_deletions_resume(struct consumer_table *table, enum wire_error error)
{
    struct list_node *node;
    while (consumer_cleanup_has_room(table) &&
           (node = list_take_first(&table->waiting_deletions)) != NULL) {
        struct consumer_group_delete *request =
            container_of(node, struct consumer_group_delete, write.node);
        if (error != WIRE_ERROR_NONE) {
            respond(request, error);
        } else {
            consumer_group_delete(table, request); /* the group may have changed meanwhile */
        }
    }
}
