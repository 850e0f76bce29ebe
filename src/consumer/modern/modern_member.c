/* SPDX-License-Identifier: Apache-2.0
 *
 * modern_member.c -- one member of a modern group: its profile, its partitions, and its entries in
 * the group's tables.
 *
 * Locality: the shard of the partition.
 */
#include "base/assert.h"
#include "base/memory.h"
#include "consumer/modern/modern_private.h"

#define RECORDS_PER_MEMBER 4 /* with that of its pattern */
#define RECORD_HEAD_BYTES 48
#define PROTOCOL_HEAD_BYTES 8

static const struct wire_string null_string = {NULL, -1};

/* ---- Finding ---- */

struct modern_member *modern_member_find(const struct modern_group *modern, struct wire_string id)
{
    return id.length > 0 ? map_get_bytes(&modern->by_id, id.data, (size_t)id.length) : NULL;
}

struct modern_member *modern_member_static(const struct modern_group *modern,
                                           struct wire_string instance_id)
{
    return instance_id.length > 0
               ? map_get_bytes(&modern->by_instance, instance_id.data, (size_t)instance_id.length)
               : NULL;
}

struct modern_member *modern_member_predecessor(const struct modern_group *modern,
                                                struct wire_string id,
                                                struct wire_string instance_id)
{
    return instance_id.length > 0 ? modern_member_static(modern, instance_id)
                                  : modern_member_find(modern, id);
}

enum wire_error modern_member_check(const struct modern_group *modern, struct wire_string id,
                                    struct wire_string instance_id, struct modern_member **member)
{
    *member = modern_member_predecessor(modern, id, instance_id);
    if (*member == NULL) {
        return WIRE_ERROR_UNKNOWN_MEMBER_ID;
    }
    return consumer_text_equal(&(*member)->id, id.data, id.length) ? WIRE_ERROR_NONE
                                                                   : WIRE_ERROR_FENCED_INSTANCE_ID;
}

/* ---- The profile ---- */

size_t modern_profile_bytes(const struct consumer_group *group,
                            const struct modern_profile *profile)
{
    size_t key_bytes = (size_t)group->id.length + wire_string_bytes(profile->id);
    size_t bytes = RECORDS_PER_MEMBER * (RECORD_HEAD_BYTES + key_bytes) +
                   wire_string_bytes(profile->instance_id) + wire_string_bytes(profile->rack) +
                   wire_string_bytes(profile->client_id) + wire_string_bytes(profile->client_host) +
                   2 * wire_string_bytes(profile->pattern);
    for (int32_t i = 0; i < profile->protocol_count; i++) {
        const struct consumer_protocol *protocol = &profile->protocols[i];
        bytes += wire_string_bytes(protocol->name) +
                 (size_t)((int64_t)protocol->metadata.length + PROTOCOL_HEAD_BYTES);
    }
    return bytes;
}

/* Adds the member to the group's counts, or with a sign of -1 takes it out. */
static void count(struct modern_group *modern, const struct modern_member *member, int32_t sign)
{
    enum assignor assignor;
    if (assignor_find(consumer_text_view(&member->assignor), &assignor)) {
        modern->votes[assignor] += sign;
    }
    modern->classic_count += modern_member_is_classic(member) ? sign : 0;
    modern->rack_count += member->rack.length > 0 ? sign : 0;
    modern->bytes = sign > 0 ? modern->bytes + member->bytes : modern->bytes - member->bytes;
}

static bool is_same(const struct consumer_text *text, struct wire_string string)
{
    return string.length < 0 ? text->length < 0
                             : consumer_text_equal(text, string.data, string.length);
}

/* Returns true when the text has changed. */
static bool update_text(struct consumer_text *text, struct wire_string string)
{
    if (is_same(text, string)) {
        return false;
    }
    consumer_text_set(text, string.data, string.length);
    return true;
}

bool modern_member_update(struct modern_group *modern, struct modern_member *member,
                          const struct modern_profile *profile)
{
    bool has_new_vote = !is_same(&member->assignor, profile->assignor);
    enum assignor old_assignor = has_new_vote ? modern_group_assignor(modern) : ASSIGNOR_UNIFORM;
    count(modern, member, -1);
    bool has_new_rack = update_text(&member->rack, profile->rack);
    bool has_changed = member->rebalance_timeout_ms != profile->rebalance_timeout_ms;
    has_changed |= update_text(&member->client_id, wire_string_or_empty(profile->client_id));
    has_changed |= update_text(&member->client_host, wire_string_or_empty(profile->client_host));
    has_changed |= update_text(&member->assignor, profile->assignor);
    if (member->protocol_count > 0 || profile->protocol_count > 0) {
        consumer_support_remove(&modern->supported, member->protocols, member->protocol_count);
        consumer_protocols_free(member->protocols, member->protocol_count);
        member->protocols = consumer_protocols_copy(profile->protocols, profile->protocol_count);
        member->protocol_count = profile->protocol_count;
        consumer_support_add(&modern->supported, member->protocols, member->protocol_count);
        member->rebalance_deadline_ms = CONSUMER_NEVER_MS;
        has_changed = true;
    }
    member->rebalance_timeout_ms = profile->rebalance_timeout_ms;
    member->session_timeout_ms = profile->session_timeout_ms;
    member->bytes = modern_profile_bytes(modern->group, profile);
    count(modern, member, 1);

    bool has_new_subscription = modern_pattern_set(modern, member, profile->pattern);
    if (profile->topic_count >= 0) {
        has_new_subscription |=
            modern_names_set(modern, &member->topics, profile->topics, profile->topic_count);
    }
    modern->is_outdated |= has_new_vote && modern_group_assignor(modern) != old_assignor;
    if (has_new_rack) {
        modern->is_outdated |= !modern->ignores_racks;
        modern->metadata_version = 0; /* the hash covers racks only while a member has one */
    }
    if (has_changed || has_new_rack || has_new_subscription) {
        modern_journal_note(modern, member, MODERN_RECORD_MEMBER);
    }
    modern_member_touch(modern, member);
    return has_new_subscription;
}

/* ---- Partitions ---- */

static void release(struct modern_group *modern, struct modern_partitions *set)
{
    for (uint32_t i = 0; i < set->count; i++) {
        map_take_bytes(&modern->owners, &set->items[i], MODERN_PARTITION_KEY_BYTES);
    }
    modern_partitions_free(set);
}

static struct modern_partitions claim(struct modern_group *modern, struct modern_member *member,
                                      struct modern_partitions set)
{
    uint32_t wanted = set.count;
    set.count = 0;
    for (uint32_t i = 0; i < wanted; i++) {
        if (map_get_bytes(&modern->owners, &set.items[i], MODERN_PARTITION_KEY_BYTES) == NULL) {
            struct modern_partition *claimed = &set.items[set.count++];
            *claimed = set.items[i];
            map_put_bytes(&modern->owners, claimed, MODERN_PARTITION_KEY_BYTES, member);
        }
    }
    return set;
}

void modern_member_hold(struct modern_group *modern, struct modern_member *member,
                        struct modern_partitions assigned, struct modern_partitions revoking)
{
    release(modern, &member->assigned);
    release(modern, &member->revoking);
    member->assigned = claim(modern, member, assigned);
    member->revoking = claim(modern, member, revoking);
    member->state = member->revoking.count > 0 ? MODERN_MEMBER_UNREVOKED : MODERN_MEMBER_STABLE;
    modern_journal_note(modern, member, MODERN_RECORD_CURRENT);
}

const struct modern_partition *modern_member_holds(const struct modern_member *member,
                                                   const struct modern_partition *partition)
{
    const struct modern_partition *held = modern_partitions_find(&member->assigned, partition);
    return held != NULL ? held : modern_partitions_find(&member->revoking, partition);
}

/* ---- Life ---- */

static struct modern_member *add(struct modern_group *modern, struct wire_string instance_id)
{
    struct modern_member *member = memory_allocate_zeroed(sizeof *member);
    member->instance_id = consumer_text_of(instance_id.length > 0 ? instance_id : null_string);
    member->rack.length = -1;
    member->assignor.length = -1;
    list_node_init(&member->unwritten_node);
    list_append(&modern->members, &member->node);
    modern->member_count++;
    modern->group->table->member_count++;
    modern->group->state = CONSUMER_GROUP_STABLE;
    if (instance_id.length > 0) {
        map_put_bytes(&modern->by_instance, member->instance_id.data, (size_t)instance_id.length,
                      member);
    }
    return member;
}

struct modern_member *modern_member_admit(struct modern_group *modern, struct wire_string id,
                                          struct wire_string instance_id)
{
    require(id.length > 0);
    struct modern_member *member = modern_member_predecessor(modern, id, instance_id);
    struct modern_member *namesake = modern_member_find(modern, id);
    if (namesake != NULL && namesake == member) {
        return member;
    }
    if (namesake != NULL) {
        modern_member_remove(modern, namesake); /* the client now has another instance id */
    }
    if (member == NULL) {
        member = add(modern, instance_id);
    } else {
        map_take_bytes(&modern->by_id, member->id.data, (size_t)member->id.length);
        modern_journal_note_departure(modern, member);
    }
    consumer_text_set(&member->id, id.data, id.length);
    map_put_bytes(&modern->by_id, member->id.data, (size_t)id.length, member);
    member->epoch = MODERN_EPOCH_JOIN;
    member->previous_epoch = MODERN_EPOCH_JOIN;
    member->rebalance_deadline_ms = CONSUMER_NEVER_MS;
    modern_journal_note(modern, member, MODERN_RECORD_MEMBER);
    modern_journal_note(modern, member, MODERN_RECORD_TARGET);
    modern_journal_note(modern, member, MODERN_RECORD_CURRENT);
    return member;
}

void modern_member_remove(struct modern_group *modern, struct modern_member *member)
{
    struct consumer_group *group = modern->group;
    count(modern, member, -1);
    release(modern, &member->assigned);
    release(modern, &member->revoking);
    (void)modern_names_set(modern, &member->topics, NULL, 0);
    (void)modern_pattern_set(modern, member, null_string);
    list_remove(&member->node);
    list_remove(&member->unwritten_node);
    map_take_bytes(&modern->by_id, member->id.data, (size_t)member->id.length);
    if (member->instance_id.length > 0) {
        map_take_bytes(&modern->by_instance, member->instance_id.data,
                       (size_t)member->instance_id.length);
    }
    modern->is_outdated = true;
    modern_journal_note_departure(modern, member);
    group->table->member_count--;
    if (--modern->member_count == 0) {
        group->state = CONSUMER_GROUP_EMPTY;
        group->state_since_ms = group->table->wall_ms;
        modern->target_ms = group->table->wall_ms;
        modern->next_target_ms = 0;
    }
    if (member->streams != NULL) {
        modern->steps->member_free(modern, member);
    }
    modern_partitions_free(&member->target);
    consumer_support_remove(&modern->supported, member->protocols, member->protocol_count);
    consumer_protocols_free(member->protocols, member->protocol_count);
    consumer_text_free(&member->id);
    consumer_text_free(&member->instance_id);
    consumer_text_free(&member->rack);
    consumer_text_free(&member->client_id);
    consumer_text_free(&member->client_host);
    consumer_text_free(&member->assignor);
    memory_free(member);
}
