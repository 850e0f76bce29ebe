/* SPDX-License-Identifier: Apache-2.0
 *
 * modern_group.c -- the begin and end of a modern group, and its limits.
 *
 * Locality: the shard of the partition.
 */
#include "base/assert.h"
#include "base/memory.h"
#include "consumer/modern/modern_private.h"

void modern_set_host(struct consumer_table *table, const struct modern_host *host)
{
    require(!table->leads && host->metadata_version != NULL);
    table->modern_host = *host;
}

uint64_t modern_metadata_version(const struct consumer_table *table)
{
    return table->modern_host.metadata_version(table->modern_host.owner);
}

struct modern_settings modern_settings_of(const struct consumer_group *group)
{
    const struct modern_host *host = &group->table->modern_host;
    struct modern_settings settings;
    host->get_settings(host->owner, consumer_text_view(&group->id), group->kind->type, &settings);
    return settings;
}

/* ---- Life ---- */

struct modern_group *modern_group_new(struct consumer_group *group, const struct group_kind *kind)
{
    consumer_group_become(group, kind);
    struct modern_group *modern = memory_allocate_zeroed(sizeof *modern);
    modern->group = group;
    modern->epoch = MODERN_EPOCH_FIRST;
    modern->target_epoch = MODERN_EPOCH_FIRST;
    modern->target_ms = group->table->wall_ms;
    list_init(&modern->members);
    list_init(&modern->unwritten);
    list_init(&modern->departed);
    map_init(&modern->supported);
    map_init(&modern->by_id);
    map_init(&modern->by_instance);
    map_init(&modern->owners);
    map_init(&modern->names);
    map_init(&modern->patterns);
    group->modern = modern;
    return modern;
}

void modern_group_free(struct consumer_group *group)
{
    struct modern_group *modern = group->modern;
    modern_job_drop(modern);
    list_for_each(&modern->members, node)
    {
        modern_member_remove(modern, modern_member_at(node));
    }
    if (modern->streams != NULL) {
        modern->steps->group_free(modern);
    }
    ensure(modern->owners.count == 0 && modern->names.count == 0 && modern->bytes == 0);
    group->journal.has_removals |= !list_is_empty(&modern->departed);
    modern_journal_forget_departures(modern);
    map_free(&modern->supported);
    map_free(&modern->by_id);
    map_free(&modern->by_instance);
    map_free(&modern->owners);
    map_free(&modern->names);
    map_free(&modern->patterns);
    memory_free(modern);
    group->modern = NULL;
}

/* ---- The kind ---- */

static bool subscribes(const struct consumer_group *group, struct wire_string topic)
{
    return map_get_bytes(&group->modern->names, topic.data, (size_t)topic.length) != NULL;
}

static bool try_downgrade(struct consumer_group *group, struct wire_batch_writer *batch)
{
    bool may_downgrade = migration_may_downgrade(group->modern);
    if (may_downgrade) {
        migration_downgrade(group, batch);
    }
    return may_downgrade;
}

const struct group_kind modern_kind = {
    .type = CONSUMER_TYPE_CONSUMER,
    .name = "consumer",
    .protocol_type = CONSUMER_PROTOCOL_TYPE,
    .takes_classic_members = true,
    .takes_offsets = true,
    .group_keys = 1u << MODERN_RECORD_EPOCH | 1u << MODERN_RECORD_TARGET_EPOCH,
    .named_keys = 1u << MODERN_RECORD_MEMBER | 1u << MODERN_RECORD_TARGET |
                  1u << MODERN_RECORD_CURRENT | 1u << MODERN_RECORD_PATTERN,
    .restore = modern_group_restore,
    .destroy = modern_group_free,
    .check_deadlines = modern_check_deadlines,
    .check_commit = modern_commit_check,
    .subscribes = subscribes,
    .classic_requests = &migration_requests,
    .downgrade_empty = migration_downgrade_empty,
    .try_downgrade = try_downgrade,
    .view_head = modern_view_head,
    .view_members = modern_view_members,
    .walk_members = modern_walk_members,
    .write_changes = modern_write_changes,
    .note_all = modern_journal_note_all,
    .is_live = modern_is_live,
};

/* ---- Limits ---- */

/* A change must be atomic, so one batch must hold a whole group.  The other half is for
 * assignments. */
size_t modern_bytes_max(const struct consumer_table *table)
{
    return table->limits.record_bytes_max / 2;
}

const char *modern_group_lacks_room(const struct modern_group *modern,
                                    const struct modern_member *member,
                                    const struct modern_profile *profile, size_t more_bytes)
{
    const struct consumer_group *group = modern->group;
    if (member == NULL && modern->member_count >= modern_settings_of(group).members_max) {
        return MODERN_GROUP_IS_FULL;
    }
    size_t added = modern_profile_bytes(group, profile) +
                   modern_names_bytes(profile->topics, profile->topic_count) + more_bytes;
    size_t freed = 0;
    if (member != NULL) {
        freed = member->bytes + (profile->topic_count >= 0 ? member->topics.bytes : 0);
    }
    if (added > freed && modern->bytes - freed + added > modern_bytes_max(group->table)) {
        return "The subscriptions of the group are too large to store. Subscribe by a shared "
               "pattern, or split the group.";
    }
    return NULL;
}
