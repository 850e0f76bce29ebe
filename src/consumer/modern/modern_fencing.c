/* SPDX-License-Identifier: Apache-2.0
 *
 * modern_fencing.c -- checks the member and its epoch when offsets are committed or fetched.
 *
 * Locality: the shard of the partition.
 */
#include "consumer/modern/modern_private.h"

static enum wire_error wrong_epoch(const struct modern_member *member)
{
    return modern_member_is_classic(member) ? WIRE_ERROR_ILLEGAL_GENERATION
                                            : WIRE_ERROR_STALE_MEMBER_EPOCH;
}

/* A commit may cross the heartbeat that raises its member's epoch.  It is good for partitions that
 * the member has owned without a break since the commit's epoch (KIP-1251). */
static bool has_owned_since(const struct modern_group *modern, const struct modern_member *member,
                            const struct consumer_commit *commit)
{
    const struct consumer_host *host = &modern->group->table->host;
    for (int32_t i = 0; i < commit->offset_count; i++) {
        const struct consumer_offset *offset = &commit->offsets[i];
        struct modern_partition partition = {.index = offset->partition};
        if (offset->is_denied ||
            host->find_partition(host->owner, offset->topic, offset->partition,
                                 &partition.topic_id) != CONSUMER_PARTITION_PRESENT) {
            continue; /* gets an error of its own */
        }
        const struct modern_partition *held =
            modern->streams != NULL
                ? modern->steps->task_reading(modern, member, offset->topic, offset->partition)
                : modern_member_holds(member, &partition);
        if (held == NULL || held->epoch > commit->generation) {
            return false;
        }
    }
    return true;
}

enum wire_error modern_commit_check(struct consumer_group *group,
                                    const struct consumer_commit *commit)
{
    const struct modern_group *modern = group->modern;
    const struct modern_member *member = modern_member_find(modern, commit->member_id);
    if (member == NULL) {
        return WIRE_ERROR_UNKNOWN_MEMBER_ID;
    }
    /* Member epochs came with the same version of OffsetCommit as GROUP_ID_NOT_FOUND. */
    if (!modern_member_is_classic(member) && !commit->is_transactional &&
        !commit->knows_missing_groups) {
        return WIRE_ERROR_UNSUPPORTED_VERSION;
    }
    /* A member keeps its epoch from one revocation to the next, so until it reaches the target its
     * epoch does not show what it has given up.  A transaction must not count records twice. */
    bool is_epoch_enough = commit->generation == member->epoch &&
                           (!commit->is_transactional || member->epoch == modern->target_epoch);
    bool is_good = is_epoch_enough ||
                   (commit->generation <= member->epoch && has_owned_since(modern, member, commit));
    return is_good ? WIRE_ERROR_NONE : wrong_epoch(member);
}

enum wire_error modern_fetch_check(const struct consumer_table *table, struct wire_string group_id,
                                   struct wire_string member_id, int32_t member_epoch)
{
    const struct consumer_group *group = consumer_group_find(table, group_id);
    if (group == NULL || group->modern == NULL || !group->kind->takes_offsets ||
        (member_id.length <= 0 && member_epoch < 0)) {
        return WIRE_ERROR_NONE;
    }
    const struct modern_member *member = modern_member_find(group->modern, member_id);
    if (member == NULL) {
        return WIRE_ERROR_UNKNOWN_MEMBER_ID;
    }
    return member_epoch == member->epoch ? WIRE_ERROR_NONE : wrong_epoch(member);
}
