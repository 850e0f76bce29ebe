/* SPDX-License-Identifier: Apache-2.0
 *
 * kind.c -- finds the kind of a record, and changes the kind of a group.
 *
 * Locality: the shard of the partition.
 */
#include "base/assert.h"
#include "consumer/consumer_private.h"

#include <string.h>

const struct group_kind *group_kind_of_record(const struct consumer_table *table, int type)
{
    for (size_t i = 0; i < CONSUMER_GROUP_TYPES; i++) {
        if (group_kind_has_record(table->kinds[i], type)) {
            return table->kinds[i];
        }
    }
    return NULL;
}

static void set_kind(struct consumer_group *group, const struct group_kind *kind)
{
    group->table->type_counts[group->kind->type]--;
    group->table->type_counts[kind->type]++;
    group->kind = kind;
}

void consumer_group_become(struct consumer_group *group, const struct group_kind *kind)
{
    require(consumer_group_is_classic(group) && kind->type != CONSUMER_TYPE_CLASSIC);
    set_kind(group, kind);
    group->state = CONSUMER_GROUP_EMPTY;
    consumer_text_set(&group->protocol_type, kind->protocol_type,
                      (int32_t)strlen(kind->protocol_type));
}

void consumer_group_drop_kind(struct consumer_group *group)
{
    if (!consumer_group_is_classic(group)) {
        group->kind->destroy(group);
        set_kind(group, consumer_classic_kind(group->table));
    }
    group->journal.has_changes = false;
}

void consumer_group_delete_kind(struct consumer_group *group)
{
    consumer_group_drop_kind(group);
    consumer_journal_note_removal(group);
    consumer_journal_write(group);
}

/* A change of the kind deletes the records of the old kind in the batch that writes the new ones.
 * Should a log have records of several kinds, every coordinator still chooses the same. */
static const struct group_kind *kept_kind(const struct consumer_group *group)
{
    const struct group_kind *chosen = consumer_classic_kind(group->table);
    size_t position = 0;
    const struct kept_record *kept;
    while ((kept = map_next(&group->kept_records, &position)) != NULL) {
        const struct group_kind *kind = group_kind_of_record(group->table, kept->type);
        chosen = kind->type > chosen->type ? kind : chosen;
    }
    return chosen;
}

bool consumer_group_restore_kind(struct consumer_group *group)
{
    bool is_classic =
        group->kept_value.length >= 0 || group->table->modern_host.metadata_version == NULL;
    return (is_classic ? consumer_classic_kind(group->table) : kept_kind(group))->restore(group);
}
