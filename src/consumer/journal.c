/* SPDX-License-Identifier: Apache-2.0
 *
 * journal.c -- brings the changes of any but a classic group into the log, and holds
 * responses until then.
 *
 * Requests change the live layer at once.  A group has at most one batch on its way, which holds
 * the whole difference between the kept and the live layer.  So the log always shows a state that
 * the group really had, even after a refused write.  Changes during a write share the next one.
 *
 * A failed write undoes nothing.  Its requests get the error, which clients treat as a lost
 * response, and the next write includes its changes.
 *
 * Locality: the shard of the partition.
 */
#include "base/memory.h"
#include "consumer/consumer_private.h"
#include "wire/batch.h"

#define RETRY_MS 1000

struct held_response {
    struct list_node node;
    bool needs_next_write; /* the present write lacks some changes that the response rests on */
    void (*respond)(void *request, enum wire_error error);
    void *request;
};

void consumer_journal_note_removal(struct consumer_group *group)
{
    group->journal.has_removals = true;
    group->journal.has_changes = true;
}

/* A group that has become classic does not try again: its next generation outranks the modern
 * records, and they go with the group. */
static void retry_later(struct consumer_group *group)
{
    group->journal.has_changes = false;
    if (!consumer_group_is_classic(group)) {
        group->kind->note_all(group);
        consumer_group_wake_at(group, group->table->now_ms + RETRY_MS);
    }
}

static void fill_batch(struct consumer_group *group, struct wire_batch_writer *batch)
{
    struct consumer_journal *journal = &group->journal;
    if (group->kind->try_downgrade != NULL && group->kind->try_downgrade(group, batch)) {
        return;
    }
    if (!consumer_group_is_classic(group) &&
        (journal->was_classic || group->kept_value.length >= 0)) {
        consumer_write_metadata_tombstone(group, batch);
    }
    if (journal->has_removals) {
        kept_records_write_tombstones(group, batch);
    }
    if (!consumer_group_is_classic(group)) {
        group->kind->write_changes(group, batch);
    }
}

static void written(struct coordinator_write *write, enum wire_error error);

void consumer_journal_write(struct consumer_group *group)
{
    struct consumer_journal *journal = &group->journal;
    struct consumer_table *table = group->table;
    if (journal->is_writing || !journal->has_changes) {
        return;
    }
    struct wire_batch_writer batch;
    wire_batch_writer_begin(&batch, table->wall_ms);
    fill_batch(group, &batch);
    journal->has_changes = false;
    journal->has_removals = false;
    if (batch.record_count == 0) {
        wire_batch_writer_drop(&batch);
    } else if (wire_writer_length(&batch.writer) > table->limits.record_bytes_max) {
        wire_batch_writer_drop(&batch);
        retry_later(group);
    } else {
        journal->is_writing = true;
        journal->is_ending_classic = journal->was_classic;
        journal->was_classic = false;
        journal->write.done = written;
        table->host.append(table->host.owner, wire_batch_writer_finish(&batch), &journal->write);
    }
}

/* Returns the outcome when consumer_journal_write() has begun no write. */
static enum wire_error outcome_without_write(const struct consumer_journal *journal)
{
    return journal->has_changes ? WIRE_ERROR_GROUP_MAX_SIZE_REACHED : WIRE_ERROR_NONE;
}

static void written(struct coordinator_write *write, enum wire_error error)
{
    struct consumer_group *group = container_of(write, struct consumer_group, journal.write);
    struct consumer_journal *journal = &group->journal;
    enum wire_error next_error = error;
    journal->is_writing = false;
    if (error != WIRE_ERROR_NONE) {
        journal->was_classic |= journal->is_ending_classic;
        retry_later(group);
    } else {
        consumer_journal_write(group);
        next_error = outcome_without_write(journal);
    }
    struct list due;
    list_init(&due);
    list_for_each(&journal->responses, node)
    {
        struct held_response *held = container_of(node, struct held_response, node);
        if (held->needs_next_write && journal->is_writing) {
            held->needs_next_write = false;
        } else {
            list_remove(node);
            list_append(&due, node);
        }
    }
    (void)consumer_group_drop_if_idle(group);
    list_for_each(&due, node)
    {
        struct held_response *held = container_of(node, struct held_response, node);
        held->respond(held->request, held->needs_next_write ? next_error : error);
        memory_free(held);
    }
}

void consumer_journal_respond(struct consumer_group *group,
                              void (*respond)(void *request, enum wire_error error), void *request)
{
    struct consumer_journal *journal = &group->journal;
    consumer_journal_write(group);
    if (!journal->is_writing) {
        respond(request, outcome_without_write(journal));
        return;
    }
    struct held_response *held = memory_allocate(sizeof *held);
    *held = (struct held_response){
        .needs_next_write = journal->has_changes, .respond = respond, .request = request};
    list_append(&journal->responses, &held->node);
}
