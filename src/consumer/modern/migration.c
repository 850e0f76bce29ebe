/* SPDX-License-Identifier: Apache-2.0
 *
 * migration.c -- turns a running classic group into a modern one, and back.
 *
 * The first modern member upgrades its group, and the group goes back when only classic members are
 * left.  Members keep their ids and partitions.  The generation becomes the epoch, and the reverse.
 *
 * Locality: the shard of the partition.
 */
#include "base/assert.h"
#include "base/memory.h"
#include "consumer/modern/modern_private.h"

#define PARTITION_BYTES 12 /* in records: twice its index, and an epoch */

static struct consumer_protocol *view_protocols(const struct member_protocol *protocols,
                                                int32_t count)
{
    struct consumer_protocol *views = memory_allocate((size_t)count * sizeof views[0]);
    for (int32_t i = 0; i < count; i++) {
        views[i].name = consumer_text_view(&protocols[i].name);
        views[i].metadata = consumer_text_bytes(&protocols[i].metadata);
    }
    return views;
}

/* ---- Upgrade ---- */

/* A classic member in the terms of a modern group. */
struct migrant {
    struct modern_profile profile;
    struct consumer_protocol *protocols;
    struct modern_partitions assigned;
    struct modern_partitions owned; /* at its last join */
    struct modern_member *member;
};

static bool read_migrant(const struct modern_host *host, const struct consumer_member *classic,
                         struct arena *arena, struct migrant *migrant)
{
    migrant->protocols = view_protocols(classic->protocols, classic->protocol_count);
    migrant->profile = (struct modern_profile){
        .id = consumer_text_view(&classic->id),
        .instance_id = consumer_text_view(&classic->instance_id),
        .client_id = consumer_text_view(&classic->client_id),
        .client_host = consumer_text_view(&classic->client_host),
        .assignor = wire_string_from(NULL),
        .rebalance_timeout_ms = classic->rebalance_timeout_ms,
        .session_timeout_ms = classic->session_timeout_ms,
        .protocols = migrant->protocols,
        .protocol_count = classic->protocol_count,
    };
    return migration_read_subscription(host, consumer_text_bytes(&classic->protocols[0].metadata),
                                       arena, &migrant->profile, &migrant->owned) &&
           migration_read_assignment(host, consumer_text_bytes(&classic->assignment),
                                     &migrant->assigned);
}

/* Returns NULL, or the obstacle.  A member whose first join is open owns nothing, and joins anew.
 */
static const char *read_migrants(const struct consumer_group *group, struct arena *arena,
                                 struct migrant *migrants, int32_t *count)
{
    size_t bytes = 0;
    list_for_each(&group->members, node)
    {
        const struct consumer_member *classic = container_of(node, struct consumer_member, node);
        if (classic->is_new) {
            continue;
        }
        struct migrant *migrant = &migrants[(*count)++];
        if (!read_migrant(&group->table->modern_host, classic, arena, migrant)) {
            return "The classic members of the group use a custom assignor or format. Change their "
                   "assignor, or stop them first.";
        }
        bytes += modern_profile_bytes(group, &migrant->profile) +
                 modern_names_bytes(migrant->profile.topics, migrant->profile.topic_count) +
                 PARTITION_BYTES * ((size_t)migrant->assigned.count + migrant->owned.count);
        if (bytes > modern_bytes_max(group->table)) {
            return "The classic members have too many topics or partitions. Stop them first.";
        }
    }
    return NULL;
}

static struct modern_partitions copy_with_epoch(const struct modern_partitions *set, int32_t epoch)
{
    struct modern_partitions copy = modern_partitions_copy(set);
    for (uint32_t i = 0; i < copy.count; i++) {
        copy.items[i].epoch = epoch;
    }
    return copy;
}

static void settle_migrants(struct modern_group *modern, struct migrant *migrants, int32_t count)
{
    for (int32_t i = 0; i < count; i++) {
        const struct modern_profile *profile = &migrants[i].profile;
        struct modern_member *member =
            modern_member_admit(modern, profile->id, profile->instance_id);
        (void)modern_member_update(modern, member, profile);
        modern_member_hold(modern, member, copy_with_epoch(&migrants[i].assigned, modern->epoch),
                           (struct modern_partitions){0});
        member->target = modern_partitions_copy(&member->assigned);
        member->epoch = modern->epoch;
        member->previous_epoch = modern->epoch;
        migrants[i].member = member;
    }
    /* A cooperative member may still read partitions that its last assignment took from it. */
    for (int32_t i = 0; i < count; i++) {
        struct modern_member *member = migrants[i].member;
        modern_member_hold(modern, member, modern_partitions_copy(&member->assigned),
                           copy_with_epoch(&migrants[i].owned, modern->epoch));
    }
}

void migration_continue_epochs(struct modern_group *modern, int32_t generation)
{
    if (generation > MODERN_EPOCH_FIRST) {
        modern->epoch = generation;
        modern->target_epoch = generation;
    }
}

static void become_modern(struct consumer_group *group, struct migrant *migrants, int32_t count)
{
    struct modern_group *modern = modern_group_new(group, &modern_kind);
    migration_continue_epochs(modern, group->generation);
    settle_migrants(modern, migrants, count);
    group->journal.was_classic |= group->generation != 0;
    modern_journal_note_all(group);
    consumer_group_dismiss(group, WIRE_ERROR_REBALANCE_IN_PROGRESS);
}

const char *migration_upgrade(struct consumer_group *group)
{
    if (group->member_count > 0 && !consumer_group_uses_consumer_protocol(group)) {
        return "The members of the group are not consumers. Choose another group id.";
    }
    if (group->member_count > 0 && !modern_settings_of(group).may_upgrade) {
        return "The group has classic members, and the migration policy forbids an upgrade.";
    }
    struct arena arena;
    arena_init(&arena, MODERN_DECODED_BYTES_MAX);
    struct migrant *migrants =
        memory_allocate_zeroed((size_t)group->member_count * sizeof migrants[0]);
    int32_t count = 0;
    const char *obstacle = read_migrants(group, &arena, migrants, &count);
    if (obstacle == NULL) {
        become_modern(group, migrants, count);
    }
    for (int32_t i = 0; i < count; i++) {
        memory_free(migrants[i].protocols);
        modern_partitions_free(&migrants[i].assigned);
        modern_partitions_free(&migrants[i].owned);
    }
    memory_free(migrants);
    arena_free(&arena);
    return obstacle;
}

/* ---- Downgrade ---- */

/* A member keeps its id when it joins again.  If epochs began anew, it could get an earlier epoch
 * a second time, and a transaction from then could commit its offsets.  The generation comes first
 * in the log, because the second batch may be lost. */
void migration_downgrade_empty(struct consumer_group *group)
{
    int32_t epoch = group->modern->epoch;
    consumer_group_drop_kind(group);
    group->generation = epoch;
    consumer_group_keep_metadata(group);
    consumer_journal_note_removal(group);
    consumer_journal_write(group);
}

bool migration_all_support(const struct modern_group *modern, struct wire_string protocol)
{
    return consumer_support_count(&modern->supported, protocol) == modern->classic_count;
}

/* Returns NULL when the members have no protocol in common. */
static const struct consumer_text *common_protocol(const struct modern_group *modern)
{
    const struct modern_member *first = modern_member_at(modern->members.head.next);
    for (int32_t i = 0; i < first->protocol_count; i++) {
        if (migration_all_support(modern, consumer_text_view(&first->protocols[i].name))) {
            return &first->protocols[i].name;
        }
    }
    return NULL;
}

/* A classic group has one generation and knows no revocations.  Until the members fit into that,
 * the group stays modern, and their next joins bring them there.  No earlier member has had an
 * epoch above the target's, so the generations repeat none. */
static bool is_one_generation(const struct modern_group *modern)
{
    int32_t epoch = modern_member_at(modern->members.head.next)->epoch;
    list_for_each(&modern->members, node)
    {
        const struct modern_member *member = modern_member_at(node);
        if (member->epoch != epoch || member->revoking.count > 0 || member->awaits_sync) {
            return false;
        }
    }
    return epoch >= MODERN_EPOCH_FIRST && epoch >= modern->target_epoch;
}

/* A classic assignment can hold only topics whose names this broker knows. */
static bool knows_all_topics(const struct modern_group *modern)
{
    const struct modern_host *host = modern_host_of(modern);
    list_for_each(&modern->members, node)
    {
        const struct modern_partitions *assigned = &modern_member_at(node)->assigned;
        for (uint32_t i = 0; i < assigned->count; i++) {
            struct modern_topic topic;
            if (!host->topic_by_id(host->owner, &assigned->items[i].topic_id, &topic)) {
                return false;
            }
        }
    }
    return true;
}

bool migration_may_downgrade(const struct modern_group *modern)
{
    const struct consumer_group *group = modern->group;
    return modern->member_count > 0 && modern->classic_count == modern->member_count &&
           modern->member_count <= group->table->limits.members_max && group->writing == NULL &&
           group->returns == 0 && modern_metadata_version(group->table) != 0 &&
           modern_settings_of(group).may_downgrade && is_one_generation(modern) &&
           common_protocol(modern) != NULL && knows_all_topics(modern);
}

static void add_classic(struct consumer_group *group, const struct modern_member *member)
{
    struct consumer_protocol *protocols = view_protocols(member->protocols, member->protocol_count);
    const struct consumer_join join = {.instance_id = consumer_text_view(&member->instance_id),
                                       .client_id = consumer_text_view(&member->client_id),
                                       .client_host = consumer_text_view(&member->client_host),
                                       .protocols = protocols,
                                       .protocol_count = member->protocol_count,
                                       .session_timeout_ms = member->session_timeout_ms,
                                       .rebalance_timeout_ms = member->rebalance_timeout_ms};
    struct consumer_member *classic =
        consumer_member_new(group, &join, consumer_text_view(&member->id));
    classic->assignment = migration_write_assignment(&group->table->modern_host, member);
    classic->is_new = false;
    classic->has_synced = true;
    group->generation = member->epoch;
    memory_free(protocols);
}

/* The group always rebalances, because only a client that knows that it leads watches the topics
 * for new partitions.  The record names no leader, which tells this to the next coordinator. */
void migration_downgrade(struct consumer_group *group, struct wire_batch_writer *batch)
{
    const struct consumer_text *protocol = common_protocol(group->modern);
    require(protocol != NULL);
    consumer_text_set(&group->protocol, protocol->data, protocol->length);
    list_for_each(&group->modern->members, node)
    {
        add_classic(group, modern_member_at(node));
    }
    consumer_group_drop_kind(group);
    group->state = CONSUMER_GROUP_STABLE;
    kept_records_write_tombstones(group, batch);
    consumer_write_metadata(group, batch);
    consumer_group_rebalance(group);
}
