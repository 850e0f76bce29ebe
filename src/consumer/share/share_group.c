/* SPDX-License-Identifier: Apache-2.0
 *
 * share_group.c -- the begin and end of a share group, and its operations (kind.h).
 *
 * Locality: the shard of the partition.
 */
#include "base/assert.h"
#include "base/memory.h"
#include "consumer/share/share_private.h"

void share_set_host(struct consumer_table *table, const struct share_host *host)
{
    require(!table->leads && table->modern_host.metadata_version != NULL);
    table->share_host = *host;
}

/* ---- Life ---- */

struct modern_group *share_group_new(struct consumer_group *group)
{
    group->share = memory_allocate_zeroed(sizeof *group->share);
    map_init(&group->share->topics);
    list_init(&group->share->waiters);
    return modern_group_new(group, &share_kind);
}

static void note_all(struct consumer_group *group)
{
    modern_journal_note_all(group);
    share_note_topics(group);
}

/* Returns true when the group only waits for the tombstones of its last life. */
static bool is_vacant(const struct consumer_group *group)
{
    return consumer_group_is_classic(group) && group->kept_value.length < 0 &&
           group->sent_value.length < 0 && group->offsets.count == 0 && group->member_count == 0 &&
           group->promised_by_id.count == 0 && group->pending_partitions.count == 0 &&
           list_is_empty(&group->offsets_writes);
}

enum wire_error share_group_open(struct consumer_table *table, struct wire_string group_id,
                                 bool may_make, struct consumer_group **group)
{
    *group = NULL;
    enum wire_error error = consumer_group_check(table, group_id);
    if (error != WIRE_ERROR_NONE) {
        return error;
    }
    if (modern_metadata_version(table) == 0) {
        return WIRE_ERROR_COORDINATOR_LOAD_IN_PROGRESS;
    }
    struct consumer_group *found = consumer_group_find(table, group_id);
    if (found != NULL && found->state == CONSUMER_GROUP_DEAD) {
        return WIRE_ERROR_COORDINATOR_NOT_AVAILABLE;
    }
    if (may_make && (found == NULL || is_vacant(found))) {
        if (group_id.length > SHARE_GROUP_ID_BYTES_MAX) {
            return WIRE_ERROR_INVALID_GROUP_ID;
        }
        found = found != NULL ? found : consumer_group_make(table, group_id);
        (void)share_group_new(found);
        note_all(found);
    }
    if (found == NULL || found->kind != &share_kind) {
        return WIRE_ERROR_GROUP_ID_NOT_FOUND;
    }
    *group = found;
    return WIRE_ERROR_NONE;
}

static void destroy(struct consumer_group *group)
{
    struct share_group *share = group->share;
    share_refuse_waiters(group, WIRE_ERROR_NOT_COORDINATOR);
    size_t position = 0;
    struct share_topic *topic;
    while ((topic = map_next(&share->topics, &position)) != NULL) {
        share_topic_free(topic);
    }
    map_free(&share->topics);
    memory_free(share);
    group->share = NULL;
    modern_group_free(group);
}

/* ---- The kind ---- */

static void check_deadlines(struct consumer_group *group)
{
    modern_check_deadlines(group);
    if (modern_metadata_version(group->table) != 0) {
        share_advance_topics(group);
        consumer_journal_write(group);
    }
    share_check_waiters(group);
}

static void view_head(const struct consumer_group *group, struct consumer_group_view *view)
{
    view->state = group->modern->member_count > 0 ? "Stable" : "Empty";
    view->protocol = wire_string_from("simple");
    view->member_count = group->modern->member_count;
}

enum wire_error share_describe(const struct consumer_table *table, struct wire_string group_id,
                               struct arena *arena, struct modern_group_view *view)
{
    return modern_describe_kind(table, &share_kind, group_id, arena, view);
}

bool share_walk_members(const struct consumer_table *table, struct wire_string group_id,
                        void (*visit)(struct wire_string member_id, void *context), void *context)
{
    const struct consumer_group *group = consumer_group_find(table, group_id);
    if (group == NULL || group->kind != &share_kind) {
        return false;
    }
    list_for_each(&group->modern->members, node)
    {
        visit(consumer_text_view(&modern_member_at(node)->id), context);
    }
    return true;
}

const struct group_kind share_kind = {
    .type = CONSUMER_TYPE_SHARE,
    .name = "share",
    .protocol_type = "share",
    .group_keys =
        1u << SHARE_RECORD_EPOCH | 1u << SHARE_RECORD_TARGET_EPOCH | 1u << SHARE_RECORD_TOPICS,
    .named_keys =
        1u << SHARE_RECORD_MEMBER | 1u << SHARE_RECORD_TARGET | 1u << SHARE_RECORD_CURRENT,
    .restore = share_group_restore,
    .destroy = destroy,
    .check_deadlines = check_deadlines,
    .prepare_deletion = share_prepare_deletion,
    .may_expire = share_may_expire,
    .view_head = view_head,
    .walk_members = modern_walk_members,
    .write_changes = share_write_changes,
    .note_all = note_all,
    .is_live = modern_is_live,
};
