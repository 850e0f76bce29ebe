/* SPDX-License-Identifier: Apache-2.0
 *
 * modern_journal.c -- notes which records of a modern group may have changed, so that the next
 * write of the journal (consumer/journal.c) encodes only these.
 *
 * Locality: the shard of the partition.
 */
#include "base/memory.h"
#include "consumer/modern/modern_private.h"

void modern_journal_note(struct modern_group *modern, struct modern_member *member,
                         enum modern_record_type type)
{
    if (member->unwritten_types == 0) {
        list_append(&modern->unwritten, &member->unwritten_node);
    }
    member->unwritten_types |= 1u << type;
    modern->group->journal.has_changes = true;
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
    consumer_journal_note_removal(group);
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
