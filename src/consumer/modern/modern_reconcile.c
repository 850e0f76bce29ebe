/* SPDX-License-Identifier: Apache-2.0
 *
 * modern_reconcile.c -- moves one member from the partitions that it owns to its target.
 *
 * A member first gives up what is not in its target, and keeps its epoch until the client confirms
 * this.  Then the member takes the target's epoch, and each missing partition as soon as it is
 * free.  So a partition never has two owners, and members never wait for each other in a circle.
 *
 * Locality: the shard of the partition.
 */
#include "consumer/modern/modern_private.h"

/* A client that says nothing still owns what it owned. */
static bool owns_any(const struct modern_partitions *owned, const struct modern_partitions *set)
{
    for (uint32_t i = 0; i < set->count; i++) {
        if (owned == NULL || modern_partitions_find(owned, &set->items[i]) != NULL) {
            return true;
        }
    }
    return false;
}

bool modern_member_wants(const struct modern_group *modern, const struct modern_member *member,
                         const struct modern_partition *partition)
{
    const struct modern_host *host = modern_host_of(modern);
    struct modern_topic topic;
    return modern->target_epoch == modern->epoch || modern->streams != NULL ||
           (host->topic_by_id(host->owner, &partition->topic_id, &topic) &&
            modern_member_subscribes(member, topic.name));
}

static bool is_taken(const struct modern_group *modern, const struct modern_member *member,
                     const struct modern_partition *partition)
{
    if (modern->streams != NULL) {
        return modern->steps->task_is_taken(modern, member, partition);
    }
    const void *owner = map_get_bytes(&modern->owners, partition, MODERN_PARTITION_KEY_BYTES);
    const struct modern_host *host = modern_host_of(modern);
    struct modern_topic topic;
    if (owner == NULL && modern->classic_count > 0 &&
        host->topic_by_id(host->owner, &partition->topic_id, &topic)) {
        const struct modern_partition by_name = {migration_stand_in(topic.name), partition->index,
                                                 0};
        owner = map_get_bytes(&modern->owners, &by_name, MODERN_PARTITION_KEY_BYTES);
    }
    return owner != NULL && owner != member;
}

bool modern_member_is_blocked(const struct modern_group *modern, const struct modern_member *member)
{
    for (uint32_t i = 0; i < member->target.count; i++) {
        if (is_taken(modern, member, &member->target.items[i])) {
            return true;
        }
    }
    return false;
}

/* Sorts the assigned partitions into those that stay and those that go. */
static void split(const struct modern_group *modern, const struct modern_member *member,
                  struct modern_partitions *staying, struct modern_partitions *going)
{
    for (uint32_t i = 0; i < member->assigned.count; i++) {
        const struct modern_partition *partition = &member->assigned.items[i];
        bool stays = modern_partitions_find(&member->target, partition) != NULL &&
                     modern_member_wants(modern, member, partition);
        stays |=
            modern->streams != NULL && modern->steps->task_is_promoted(partition, &member->target);
        modern_partitions_add(stays ? staying : going, *partition);
    }
    modern_partitions_sort(going);
}

/* Adds the free partitions of the target.  Returns false when some are not free. */
static bool add_missing(const struct modern_group *modern, const struct modern_member *member,
                        struct modern_partitions *assigned)
{
    bool is_complete = true;
    for (uint32_t i = 0; i < member->target.count; i++) {
        struct modern_partition partition = member->target.items[i];
        if (modern_partitions_find(&member->assigned, &partition) != NULL ||
            !modern_member_wants(modern, member, &partition)) {
            continue;
        }
        if (is_taken(modern, member, &partition)) {
            is_complete = false;
        } else {
            partition.epoch = modern->target_epoch;
            modern_partitions_add(assigned, partition);
        }
    }
    modern_partitions_sort(assigned);
    return is_complete;
}

bool modern_reconcile(struct modern_group *modern, struct modern_member *member,
                      const struct modern_partitions *owned, bool has_new_subscription)
{
    bool is_revoking = owns_any(owned, &member->revoking);
    bool has_arrived =
        member->state == MODERN_MEMBER_STABLE && member->epoch == modern->target_epoch;
    if ((is_revoking || has_arrived) && !has_new_subscription) {
        return false;
    }
    struct modern_partitions assigned = {0};
    struct modern_partitions revoking = {0};
    if (is_revoking) {
        revoking = modern_partitions_copy(&member->revoking);
    } else {
        member->rebalance_deadline_ms = CONSUMER_NEVER_MS;
    }
    split(modern, member, &assigned, &revoking);
    bool is_complete = true;
    if (!owns_any(owned, &revoking)) {
        modern_partitions_free(&revoking);
        is_complete = add_missing(modern, member, &assigned);
        member->epoch = modern->target_epoch;
    }
    if (modern->streams != NULL) {
        modern->steps->change_roles(member, &assigned, &revoking);
    }
    bool has_changed = !modern_partitions_equal(&member->assigned, &assigned);
    modern_member_hold(modern, member, assigned, revoking);
    if (!is_complete) {
        member->state = MODERN_MEMBER_UNRELEASED;
    }
    return has_changed;
}
