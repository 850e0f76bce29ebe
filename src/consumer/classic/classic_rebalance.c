/* SPDX-License-Identifier: Apache-2.0
 *
 * classic_rebalance.c -- moves a group to the next generation: waits for members and chooses the
 * protocol.
 *
 * A group that was empty waits shortly for more members, and again whenever one joins, up to the
 * rebalance timeout (KIP-134).  It does not wait for clients that only have an id.  Any other group
 * waits until all its members have joined again, or until the longest of their rebalance timeouts
 * has passed.
 *
 * Locality: the shard of the partition.
 */
#include "base/assert.h"
#include "consumer/classic/classic_private.h"

static int32_t longest_rebalance_timeout(const struct consumer_group *group)
{
    int32_t longest = 0;
    list_for_each(&group->members, node)
    {
        const struct consumer_member *member = container_of(node, struct consumer_member, node);
        longest = member->rebalance_timeout_ms > longest ? member->rebalance_timeout_ms : longest;
    }
    return longest;
}

/* ---- The join phase ---- */

static void set_join_deadline(struct consumer_group *group, int64_t wait_ms)
{
    group->join_deadline_ms = group->table->now_ms + wait_ms;
    consumer_group_wake_at(group, group->join_deadline_ms);
}

void consumer_group_rebalance(struct consumer_group *group)
{
    if (group->state == CONSUMER_GROUP_PREPARING_REBALANCE) {
        return;
    }
    if (group->state == CONSUMER_GROUP_COMPLETING_REBALANCE) {
        consumer_respond_syncs(group, WIRE_ERROR_REBALANCE_IN_PROGRESS);
    }
    int64_t timeout_ms = longest_rebalance_timeout(group);
    int64_t delay_ms = group->table->limits.initial_rebalance_delay_ms;
    group->was_empty = group->state == CONSUMER_GROUP_EMPTY;
    group->is_first_delay = group->was_empty && delay_ms > 0;
    if (group->is_first_delay) {
        delay_ms = delay_ms < timeout_ms ? delay_ms : timeout_ms;
        group->delay_left_ms = timeout_ms - delay_ms;
        group->got_members_in_delay = false;
        set_join_deadline(group, delay_ms);
    } else {
        set_join_deadline(group, timeout_ms);
    }
    consumer_group_enter(group, CONSUMER_GROUP_PREPARING_REBALANCE);
}

/* ---- The protocol ---- */

bool consumer_group_all_support(const struct consumer_group *group, struct wire_string protocol)
{
    return consumer_support_count(&group->supported, protocol) == group->member_count;
}

static bool is_candidate(const struct consumer_group *group, const struct member_protocol *protocol)
{
    return protocol->support != NULL && protocol->support->member_count == group->member_count;
}

/* A member votes for its first protocol that all members support. */
static void vote(const struct consumer_group *group, const struct consumer_member *member)
{
    for (int32_t i = 0; i < member->protocol_count; i++) {
        if (is_candidate(group, &member->protocols[i])) {
            member->protocols[i].support->votes++;
            return;
        }
    }
}

/* Returns the protocol with the most votes, borrowed from a member.  The present protocol wins a
 * tie, because a restarted member changes the order of the others. */
static const struct consumer_text *choose_protocol(const struct consumer_group *group)
{
    list_for_each(&group->members, node)
    {
        vote(group, container_of(node, struct consumer_member, node));
    }
    /* Every vote is for a protocol that all members support, so the first member's list has all
     * candidates. */
    const struct consumer_member *first =
        container_of(list_first(&group->members), struct consumer_member, node);
    const struct consumer_text *chosen = NULL;
    int32_t max = -1;
    for (int32_t i = 0; i < first->protocol_count; i++) {
        if (!is_candidate(group, &first->protocols[i])) {
            continue;
        }
        const struct consumer_text *candidate = &first->protocols[i].name;
        int32_t votes = first->protocols[i].support->votes;
        first->protocols[i].support->votes = 0;
        bool is_present = consumer_text_equal(&group->protocol, candidate->data, candidate->length);
        if (votes > max || (votes == max && is_present)) {
            max = votes;
            chosen = candidate;
        }
    }
    ensure(chosen != NULL); /* a join without a common protocol is refused */
    return chosen;
}

bool consumer_group_keeps_protocol(const struct consumer_group *group)
{
    const struct consumer_text *chosen = choose_protocol(group);
    return consumer_text_equal(&group->protocol, chosen->data, chosen->length);
}

/* ---- The end of the join phase ---- */

static void drop_absent(struct consumer_group *group)
{
    list_for_each(&group->members, node)
    {
        struct consumer_member *member = container_of(node, struct consumer_member, node);
        /* A static member may be restarting; only the end of its session removes it. */
        if (member->join == NULL && member->instance_id.length < 0) {
            consumer_member_remove(group, member);
        }
    }
}

/* Chooses the leader.  Returns false when no member can lead. */
static bool choose_leader(struct consumer_group *group)
{
    if (group->leader != NULL && group->leader->join != NULL) {
        return true;
    }
    list_for_each(&group->members, node)
    {
        struct consumer_member *member = container_of(node, struct consumer_member, node);
        if (member->join != NULL) {
            group->leader = member;
            return true;
        }
    }
    return false;
}

static void become_empty(struct consumer_group *group)
{
    consumer_group_enter(group, CONSUMER_GROUP_EMPTY);
    consumer_text_set(&group->protocol, NULL, -1);
    consumer_group_keep_metadata(group);
}

static void begin_generation(struct consumer_group *group)
{
    const struct consumer_text *protocol = choose_protocol(group);
    consumer_text_set(&group->protocol, protocol->data, protocol->length);
    consumer_group_enter(group, CONSUMER_GROUP_COMPLETING_REBALANCE);
    group->sync_deadline_ms = group->table->now_ms + longest_rebalance_timeout(group);
    consumer_group_wake_at(group, group->sync_deadline_ms);
    list_for_each(&group->members, node)
    {
        container_of(node, struct consumer_member, node)->has_synced = false;
    }
    list_for_each(&group->members, each)
    {
        struct consumer_member *member = container_of(each, struct consumer_member, node);
        if (member->join != NULL) {
            consumer_respond_generation(group, member, &group->leader->id);
        }
    }
}

static void complete(struct consumer_group *group)
{
    require(group->state == CONSUMER_GROUP_PREPARING_REBALANCE);
    group->is_first_delay = false;
    drop_absent(group);
    if (group->member_count > 0 && !choose_leader(group)) {
        set_join_deadline(group, longest_rebalance_timeout(group));
        return;
    }
    group->generation = group->generation < INT32_MAX ? group->generation + 1 : 1;
    group->table->rebalances++;
    if (group->member_count == 0) {
        become_empty(group);
    } else {
        begin_generation(group);
    }
}

void consumer_group_complete_if_joined(struct consumer_group *group)
{
    if (group->state != CONSUMER_GROUP_PREPARING_REBALANCE || group->is_first_delay ||
        group->returns > 0 || (group->promised_by_id.count > 0 && !group->was_empty)) {
        return;
    }
    if (group->joined_count == group->member_count) {
        complete(group);
    }
}

void consumer_group_join_phase_is_over(struct consumer_group *group)
{
    if (group->is_first_delay && group->got_members_in_delay && group->delay_left_ms > 0) {
        int64_t delay_ms = group->table->limits.initial_rebalance_delay_ms;
        delay_ms = delay_ms < group->delay_left_ms ? delay_ms : group->delay_left_ms;
        group->delay_left_ms -= delay_ms;
        group->got_members_in_delay = false;
        set_join_deadline(group, delay_ms);
        return;
    }
    complete(group);
}

void consumer_expel(struct consumer_group *group, struct consumer_member *member)
{
    consumer_member_remove(group, member);
    if (group->state == CONSUMER_GROUP_STABLE ||
        group->state == CONSUMER_GROUP_COMPLETING_REBALANCE) {
        consumer_group_rebalance(group);
    }
    consumer_group_complete_if_joined(group);
}
