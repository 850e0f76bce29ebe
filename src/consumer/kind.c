/* SPDX-License-Identifier: Apache-2.0
 *
 * kind.c -- lists the kinds of groups, and changes the kind of a group.
 *
 * Locality: the shard of the partition.
 */
#include "base/assert.h"
#include "consumer/modern/modern_private.h"

#include <string.h>

static const struct group_kind *const kinds[CONSUMER_GROUP_TYPES] = {
    [CONSUMER_TYPE_CLASSIC] = &classic_kind,
    [CONSUMER_TYPE_CONSUMER] = &modern_kind,
    [CONSUMER_TYPE_STREAMS] = &streams_kind,
    [CONSUMER_TYPE_SHARE] = &share_kind,
};

const char *consumer_group_type_name(enum consumer_group_type type)
{
    return kinds[type]->name;
}

const struct group_kind *group_kind_of_record(int type)
{
    for (size_t i = 0; i < CONSUMER_GROUP_TYPES; i++) {
        if (group_kind_has_record(kinds[i], type)) {
            return kinds[i];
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
    require(group->kind == &classic_kind && kind != &classic_kind);
    set_kind(group, kind);
    group->state = CONSUMER_GROUP_EMPTY;
    consumer_text_set(&group->protocol_type, kind->protocol_type,
                      (int32_t)strlen(kind->protocol_type));
}

void consumer_group_drop_kind(struct consumer_group *group)
{
    if (group->kind != &classic_kind) {
        group->kind->destroy(group);
        set_kind(group, &classic_kind);
    }
    group->journal.has_changes = false;
}

void consumer_group_delete_kind(struct consumer_group *group)
{
    consumer_group_drop_kind(group);
    modern_journal_note_removal(group);
    modern_journal_write(group);
}

/* A change of the kind deletes the records of the old kind in the batch that writes the new ones.
 * Should a log have records of several kinds, every coordinator still chooses the same. */
static const struct group_kind *kept_kind(const struct consumer_group *group)
{
    const struct group_kind *chosen = &classic_kind;
    size_t position = 0;
    const struct modern_kept *kept;
    while ((kept = map_next(&group->modern_kept, &position)) != NULL) {
        const struct group_kind *kind = group_kind_of_record(kept->type);
        chosen = kind->type > chosen->type ? kind : chosen;
    }
    return chosen;
}

bool consumer_group_restore_kind(struct consumer_group *group)
{
    bool is_classic =
        group->kept_value.length >= 0 || group->table->modern_host.metadata_version == NULL;
    return (is_classic ? &classic_kind : kept_kind(group))->restore(group);
}
