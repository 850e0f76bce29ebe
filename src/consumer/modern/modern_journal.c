/* SPDX-License-Identifier: Apache-2.0
 *
 * modern_journal.c -- brings the changes of any but a classic group into the log, and holds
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
#include "consumer/modern/modern_private.h"
#include "wire/batch.h"

#define RETRY_MS 1000

struct held_response {
    struct list_node node;
    bool needs_next_write; /* the present write lacks some changes that the response rests on */
    void (*respond)(void *request, enum wire_error error);
    void *request;
};

/* ---- Notes ---- */

void modern_journal_note(struct modern_group *modern, struct modern_member *member,
                         enum modern_record_type type)
{
    if (member->unwritten_types == 0) {
        list_append(&modern->unwritten, &member->unwritten_node);
    }
    member->unwritten_types |= 1u << type;
    modern->group->journal.has_changes = true;
}

void modern_journal_note_removal(struct consumer_group *group)
{
    group->journal.has_removals = true;
    group->journal.has_changes = true;
}

void modern_journal_note_departure(struct modern_group *modern, const struct modern_member *member)
{
    struct modern_departure *departure = memory_allocate(sizeof *departure);
    departure->id = consumer_text_of(consumer_text_view(&member->id));
    list_append(&modern->departed, &departure->node);
    modern->group->journal.has_changes = true;
}

void modern_journal_forget_departures(struct modern_group *modern)
{
    struct list_node *node;
    while ((node = list_take_first(&modern->departed)) != NULL) {
        struct modern_departure *departure = container_of(node, struct modern_departure, node);
        consumer_text_free(&departure->id);
        memory_free(departure);
    }
}

void modern_journal_note_all(struct consumer_group *group)
{
    struct modern_group *modern = group->modern;
    modern_journal_note_removal(group);
    list_for_each(&modern->members, node)
    {
        struct modern_member *member = modern_member_at(node);
        modern_journal_note(modern, member, MODERN_RECORD_MEMBER);
        modern_journal_note(modern, member, MODERN_RECORD_TARGET);
        modern_journal_note(modern, member, MODERN_RECORD_CURRENT);
        if (member->pattern != NULL) {
            member->pattern->is_unwritten = true;
        }
    }
}

/* ---- Writing ---- */

/* A group that has become classic does not try again: its next generation outranks the modern
 * records, and they go with the group. */
static void retry_later(struct consumer_group *group)
{
    group->journal.has_changes = false;
    if (group->kind != &classic_kind) {
        group->kind->note_all(group);
        consumer_group_wake_at(group, group->table->now_ms + RETRY_MS);
    }
}

static void fill_batch(struct consumer_group *group, struct wire_batch_writer *batch)
{
    struct modern_journal *journal = &group->journal;
    if (group->kind == &modern_kind && migration_may_downgrade(group->modern)) {
        migration_downgrade(group, batch);
        return;
    }
    if (group->kind != &classic_kind && (journal->was_classic || group->kept_value.length >= 0)) {
        consumer_write_metadata_tombstone(group, batch);
    }
    if (journal->has_removals) {
        modern_write_tombstones(group, batch);
    }
    if (group->kind != &classic_kind) {
        group->kind->write_changes(group, batch);
    }
}

static void written(struct coordinator_write *write, enum wire_error error);

void modern_journal_write(struct consumer_group *group)
{
    struct modern_journal *journal = &group->journal;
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

/* Returns the outcome when modern_journal_write() has begun no write. */
static enum wire_error outcome_without_write(const struct modern_journal *journal)
{
    return journal->has_changes ? WIRE_ERROR_GROUP_MAX_SIZE_REACHED : WIRE_ERROR_NONE;
}

static void written(struct coordinator_write *write, enum wire_error error)
{
    struct consumer_group *group = container_of(write, struct consumer_group, journal.write);
    struct modern_journal *journal = &group->journal;
    enum wire_error next_error = error;
    journal->is_writing = false;
    if (error != WIRE_ERROR_NONE) {
        journal->was_classic |= journal->is_ending_classic;
        retry_later(group);
    } else {
        modern_journal_write(group);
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

void modern_journal_respond(struct consumer_group *group,
                            void (*respond)(void *request, enum wire_error error), void *request)
{
    struct modern_journal *journal = &group->journal;
    modern_journal_write(group);
    if (!journal->is_writing) {
        respond(request, outcome_without_write(journal));
        return;
    }
    struct held_response *held = memory_allocate(sizeof *held);
    *held = (struct held_response){
        .needs_next_write = journal->has_changes, .respond = respond, .request = request};
    list_append(&journal->responses, &held->node);
}
