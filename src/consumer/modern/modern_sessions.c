/* SPDX-License-Identifier: Apache-2.0
 *
 * modern_sessions.c -- removes members that fall silent, or that do not follow a rebalance in time.
 *
 * A heartbeat only notes the time.  The group looks at its members when the earliest deadline that
 * it knows has come: in a steady group about once in a session timeout.
 *
 * Locality: the shard of the partition.
 */
#include "consumer/modern/modern_private.h"

static int64_t session_deadline_ms(const struct modern_member *member)
{
    return member->heard_ms + member->session_timeout_ms;
}

void modern_member_touch(struct modern_group *modern, struct modern_member *member)
{
    member->heard_ms = modern->group->table->now_ms;
    consumer_group_wake_at(modern->group, session_deadline_ms(member));
}

void modern_member_expect(struct modern_group *modern, struct modern_member *member)
{
    if (member->rebalance_deadline_ms == CONSUMER_NEVER_MS) {
        member->rebalance_deadline_ms = modern->group->table->now_ms + member->rebalance_timeout_ms;
        consumer_group_wake_at(modern->group, member->rebalance_deadline_ms);
    }
}

/* Returns NULL when the member may stay. */
static const char *reason_to_expel(const struct modern_member *member, int64_t now_ms)
{
    if (session_deadline_ms(member) <= now_ms) {
        return member->epoch == MODERN_EPOCH_AWAY
                   ? "it did not return within its session timeout"
                   : "it sent no heartbeat within its session timeout";
    }
    if (member->rebalance_deadline_ms <= now_ms) {
        return modern_member_is_classic(member)
                   ? "it did not join and sync within its rebalance timeout"
                   : "it did not revoke partitions within its rebalance timeout";
    }
    return NULL;
}

static void check_member(struct modern_group *modern, struct modern_member *member)
{
    struct consumer_group *group = modern->group;
    const char *reason = reason_to_expel(member, group->table->now_ms);
    if (reason == NULL) {
        consumer_group_wake_at(group, session_deadline_ms(member));
        consumer_group_wake_at(group, member->rebalance_deadline_ms);
        return;
    }
    const struct modern_host *host = modern_host_of(modern);
    host->member_expelled(host->owner, consumer_text_view(&group->id),
                          consumer_text_view(&member->id), reason);
    modern_member_remove(modern, member);
}

/* A coordinator without metadata refuses heartbeats, so silence proves nothing. */
static void excuse_member(struct modern_group *modern, struct modern_member *member)
{
    modern_member_touch(modern, member);
    if (member->rebalance_deadline_ms != CONSUMER_NEVER_MS) {
        member->rebalance_deadline_ms = CONSUMER_NEVER_MS;
        modern_member_expect(modern, member);
    }
}

void modern_check_deadlines(struct consumer_group *group)
{
    struct modern_group *modern = group->modern;
    bool has_metadata = modern_metadata_version(group->table) != 0;
    group->due_ms = has_metadata ? CONSUMER_NEVER_MS : group->table->now_ms;
    list_for_each(&modern->members, node)
    {
        if (has_metadata) {
            check_member(modern, modern_member_at(node));
        } else {
            excuse_member(modern, modern_member_at(node));
        }
    }
    modern_update_epoch(modern);
    group->journal.has_changes |= migration_may_downgrade(modern);
    consumer_journal_write(group);
}
