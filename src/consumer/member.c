/* SPDX-License-Identifier: Apache-2.0
 *
 * member.c -- one member of a classic group: its protocols, its session, and its entries in the
 * group's tables.  The file lies below classic/, because records.c stores and restores members.
 *
 * Locality: the shard of the partition.
 */
#include "base/assert.h"
#include "base/memory.h"
#include "consumer/consumer_private.h"

/* ---- Finding ---- */

struct consumer_member *consumer_member_find(const struct consumer_group *group,
                                             struct wire_string id)
{
    return id.length > 0 ? map_get_bytes(&group->by_id, id.data, (size_t)id.length) : NULL;
}

struct consumer_member *consumer_member_static(const struct consumer_group *group,
                                               struct wire_string instance_id)
{
    return instance_id.length >= 0
               ? map_get_bytes(&group->by_instance, instance_id.data, (size_t)instance_id.length)
               : NULL;
}

enum wire_error consumer_member_check(const struct consumer_group *group, struct wire_string id,
                                      struct wire_string instance_id,
                                      struct consumer_member **member)
{
    if (instance_id.length >= 0) {
        struct consumer_member *holder = consumer_member_static(group, instance_id);
        if (holder == NULL) {
            return WIRE_ERROR_UNKNOWN_MEMBER_ID;
        }
        if (!consumer_text_equal(&holder->id, id.data, id.length)) {
            return WIRE_ERROR_FENCED_INSTANCE_ID;
        }
    }
    *member = consumer_member_find(group, id);
    return *member != NULL ? WIRE_ERROR_NONE : WIRE_ERROR_UNKNOWN_MEMBER_ID;
}

/* ---- Protocols ---- */

/* Returns the most bytes that the client's part of a join can add to the group's record. */
static int64_t record_bytes_of(const struct consumer_join *join)
{
    int64_t metadata_bytes = 0;
    for (int32_t i = 0; i < join->protocol_count; i++) {
        int32_t length = join->protocols[i].metadata.length;
        metadata_bytes = length > metadata_bytes ? length : metadata_bytes;
    }
    return metadata_bytes + join->instance_id.length + join->client_id.length;
}

bool consumer_member_fits_record(const struct consumer_group *group,
                                 const struct consumer_join *join)
{
    const struct consumer_member *replaced = join->member_id.length > 0
                                                 ? consumer_member_find(group, join->member_id)
                                                 : consumer_member_static(group, join->instance_id);
    int64_t freed = replaced != NULL ? replaced->id.length + replaced->record_bytes : 0;
    int64_t bytes = group->member_bytes - freed + record_bytes_of(join);
    return bytes <= group->table->limits.record_bytes_max;
}

static void copy_join(struct consumer_member *member, const struct consumer_join *join)
{
    consumer_protocols_free(member->protocols, member->protocol_count);
    member->protocols = consumer_protocols_copy(join->protocols, join->protocol_count);
    member->protocol_count = join->protocol_count;
    member->record_bytes = record_bytes_of(join);
    member->session_timeout_ms = join->session_timeout_ms;
    member->rebalance_timeout_ms = join->rebalance_timeout_ms;
    consumer_text_set(&member->client_id, join->client_id.data, join->client_id.length);
    consumer_text_set(&member->client_host, join->client_host.data, join->client_host.length);
}

static void add_to_totals(struct consumer_member *member)
{
    member->group->member_bytes += member->id.length + member->record_bytes;
    consumer_support_add(&member->group->supported, member->protocols, member->protocol_count);
}

static void remove_from_totals(struct consumer_member *member)
{
    member->group->member_bytes -= member->id.length + member->record_bytes;
    consumer_support_remove(&member->group->supported, member->protocols, member->protocol_count);
}

void consumer_member_update(struct consumer_member *member, const struct consumer_join *join)
{
    remove_from_totals(member);
    copy_join(member, join);
    add_to_totals(member);
}

bool consumer_member_has_protocols(const struct consumer_member *member,
                                   const struct consumer_join *join)
{
    if (member->protocol_count != join->protocol_count) {
        return false;
    }
    for (int32_t i = 0; i < join->protocol_count; i++) {
        const struct consumer_protocol *other = &join->protocols[i];
        int32_t length = other->metadata.length > 0 ? other->metadata.length : 0;
        if (!consumer_text_equal(&member->protocols[i].name, other->name.data,
                                 other->name.length) ||
            !consumer_text_equal(&member->protocols[i].metadata, other->metadata.data, length)) {
            return false;
        }
    }
    return true;
}

const struct consumer_text *consumer_member_metadata(const struct consumer_member *member,
                                                     const struct consumer_text *protocol)
{
    static const struct consumer_text nothing = {NULL, 0};
    for (int32_t i = 0; i < member->protocol_count; i++) {
        const struct member_protocol *each = &member->protocols[i];
        if (consumer_text_equal(&each->name, protocol->data, protocol->length)) {
            return &each->metadata;
        }
    }
    return &nothing;
}

/* ---- Life ---- */

struct consumer_member *consumer_member_new(struct consumer_group *group,
                                            const struct consumer_join *join, struct wire_string id)
{
    require(id.length > 0 && consumer_member_find(group, id) == NULL);
    struct consumer_member *member = memory_allocate_zeroed(sizeof *member);
    member->id = consumer_text_of(id);
    member->instance_id = consumer_text_of(join->instance_id);
    member->client_id.length = -1;
    member->client_host.length = -1;
    member->assignment = (struct consumer_text){NULL, 0};
    member->is_new = true;
    member->group = group;
    copy_join(member, join);
    consumer_member_attach(group, member);
    consumer_member_touch(group, member);
    return member;
}

void consumer_member_attach(struct consumer_group *group, struct consumer_member *member)
{
    list_append(&group->members, &member->node);
    add_to_totals(member);
    group->member_count++;
    group->table->member_count++;
    map_put_bytes(&group->by_id, member->id.data, (size_t)member->id.length, member);
    if (member->instance_id.length >= 0) {
        void *other = map_put_bytes(&group->by_instance, member->instance_id.data,
                                    (size_t)member->instance_id.length, member);
        ensure(other == NULL);
    }
}

void consumer_member_detach(struct consumer_group *group, struct consumer_member *member)
{
    require(member->join == NULL && member->sync == NULL);
    list_remove(&member->node);
    remove_from_totals(member);
    group->member_count--;
    group->table->member_count--;
    map_take_bytes(&group->by_id, member->id.data, (size_t)member->id.length);
    if (member->instance_id.length >= 0) {
        map_take_bytes(&group->by_instance, member->instance_id.data,
                       (size_t)member->instance_id.length);
    }
    if (group->leader == member) {
        group->leader = NULL;
    }
}

void consumer_member_free(struct consumer_member *member)
{
    if (member == NULL) {
        return;
    }
    consumer_protocols_free(member->protocols, member->protocol_count);
    consumer_text_free(&member->id);
    consumer_text_free(&member->instance_id);
    consumer_text_free(&member->client_id);
    consumer_text_free(&member->client_host);
    consumer_text_free(&member->assignment);
    memory_free(member);
}

void consumer_member_remove(struct consumer_group *group, struct consumer_member *member)
{
    consumer_member_detach(group, member);
    consumer_member_free(member);
}

void consumer_member_set_join(struct consumer_member *member, struct consumer_join *join)
{
    member->group->joined_count += (join != NULL) - (member->join != NULL);
    member->join = join;
}

void consumer_member_touch(struct consumer_group *group, struct consumer_member *member)
{
    member->session_deadline_ms = group->table->now_ms + member->session_timeout_ms;
    consumer_group_wake_at(group, member->session_deadline_ms);
}

/* ---- Promised ids ---- */

struct promised_member *consumer_promised_find(const struct consumer_group *group,
                                               struct wire_string id)
{
    return map_get_bytes(&group->promised_by_id, id.data, wire_string_bytes(id));
}

void consumer_promise(struct consumer_group *group, struct wire_string id,
                      int32_t session_timeout_ms)
{
    struct promised_member *promised = memory_allocate_zeroed(sizeof *promised);
    promised->id = consumer_text_of(id);
    promised->deadline_ms = group->table->now_ms + session_timeout_ms;
    list_append(&group->promised, &promised->node);
    map_put_bytes(&group->promised_by_id, promised->id.data, (size_t)id.length, promised);
    consumer_group_wake_at(group, promised->deadline_ms);
}

void consumer_promised_remove(struct consumer_group *group, struct promised_member *promised)
{
    list_remove(&promised->node);
    map_take_bytes(&group->promised_by_id, promised->id.data, (size_t)promised->id.length);
    consumer_text_free(&promised->id);
    memory_free(promised);
}
