/* SPDX-License-Identifier: Apache-2.0
 *
 * share_offsets.c -- the requests that list, reset and delete the state of a share group.
 *
 * Locality: the shard of the partition.
 */
#include "base/memory.h"
#include "consumer/share/share_private.h"

#define DELETION_WAIT_MS 10000 /* the deletion goes on after its request has failed */

struct waiter {
    struct list_node node;
    int64_t deadline_ms;
    void (*respond)(void *request, enum wire_error error);
    void *request;
};

/* ---- DescribeShareGroupOffsets ---- */

enum wire_error share_list_partitions(const struct consumer_table *table,
                                      struct wire_string group_id, struct arena *arena,
                                      struct modern_assignment *listed)
{
    *listed = (struct modern_assignment){NULL, 0};
    const struct consumer_group *group = consumer_group_find(table, group_id);
    if (group == NULL || group->kind != &share_kind) {
        return WIRE_ERROR_NONE;
    }
    struct modern_partitions set = {0};
    size_t position = 0;
    const struct share_topic *topic;
    while ((topic = map_next(&group->share->topics, &position)) != NULL) {
        for (int32_t i = 0; !topic->is_deleting && i < topic->partition_count; i++) {
            if (topic->partitions[i] != SHARE_PARTITION_UNUSED) {
                modern_partitions_add_topic(&set, &topic->id, &i, 1);
            }
        }
    }
    modern_partitions_sort(&set);
    bool fits = modern_partitions_list_named(&set, &table->modern_host, arena, listed);
    modern_partitions_free(&set);
    return fits ? WIRE_ERROR_NONE : WIRE_ERROR_UNKNOWN_SERVER_ERROR;
}

/* ---- Waiting for deletions ---- */

static bool is_deleting(const struct consumer_group *group)
{
    size_t position = 0;
    const struct share_topic *topic;
    while ((topic = map_next(&group->share->topics, &position)) != NULL) {
        if (topic->is_deleting) {
            return true;
        }
    }
    return false;
}

static void begin_deletion(struct share_topic *topic)
{
    if (!topic->is_deleting) {
        topic->is_deleting = true;
        topic->retry_ms = 0;
        share_note_topics(topic->group);
    }
}

static void await_deletions(struct consumer_group *group,
                            void (*respond)(void *request, enum wire_error error), void *request)
{
    struct waiter *waiter = memory_allocate(sizeof *waiter);
    *waiter = (struct waiter){.deadline_ms = group->table->now_ms + DELETION_WAIT_MS,
                              .respond = respond,
                              .request = request};
    list_append(&group->share->waiters, &waiter->node);
    consumer_group_wake_at(group, group->table->now_ms);
    consumer_journal_write(group);
}

void share_check_waiters(struct consumer_group *group)
{
    bool is_over = !list_is_empty(&group->share->waiters) && !is_deleting(group);
    struct list due;
    list_init(&due);
    list_for_each(&group->share->waiters, node)
    {
        int64_t deadline_ms = container_of(node, struct waiter, node)->deadline_ms;
        if (is_over || deadline_ms <= group->table->now_ms) {
            list_remove(node);
            list_append(&due, node);
        } else {
            consumer_group_wake_at(group, deadline_ms);
        }
    }
    list_for_each(&due, node)
    {
        struct waiter *waiter = container_of(node, struct waiter, node);
        if (is_over) {
            consumer_journal_respond(group, waiter->respond, waiter->request);
        } else {
            waiter->respond(waiter->request, WIRE_ERROR_COORDINATOR_NOT_AVAILABLE);
        }
        memory_free(waiter);
    }
}

void share_refuse_waiters(struct consumer_group *group, enum wire_error error)
{
    struct list_node *node;
    while ((node = list_take_first(&group->share->waiters)) != NULL) {
        struct waiter *waiter = container_of(node, struct waiter, node);
        waiter->respond(waiter->request, error);
        memory_free(waiter);
    }
}

/* ---- AlterShareGroupOffsets and DeleteShareGroupOffsets ---- */

static void respond_change(void *request, enum wire_error error)
{
    struct share_change *change = request;
    change->error = error;
    change->done(change);
}

static bool is_all_refused(const struct share_change *change)
{
    for (int32_t i = 0; i < change->offset_count; i++) {
        if (change->offsets[i].error == WIRE_ERROR_NONE) {
            return false;
        }
    }
    return change->offset_count > 0;
}

/* Returns NULL after it has responded.  A client without any of the topics makes no group. */
static struct consumer_group *open_empty(struct consumer_table *table, struct share_change *change,
                                         bool may_make)
{
    if (is_all_refused(change)) {
        respond_change(change, WIRE_ERROR_NONE);
        return NULL;
    }
    struct consumer_group *group;
    enum wire_error error = share_group_open(table, change->group_id, may_make, &group);
    if (error == WIRE_ERROR_NONE && group->modern->member_count > 0) {
        error = WIRE_ERROR_NON_EMPTY_GROUP;
    } else if (error == WIRE_ERROR_NONE && may_make && is_deleting(group)) {
        error = WIRE_ERROR_COORDINATOR_LOAD_IN_PROGRESS;
    }
    if (error != WIRE_ERROR_NONE) {
        respond_change(change, error);
        return NULL;
    }
    return group;
}

static bool find_topic(const struct consumer_table *table, struct consumer_offset *offset,
                       struct modern_topic *found)
{
    const struct modern_host *host = &table->modern_host;
    if (offset->error != WIRE_ERROR_NONE) {
        return false;
    }
    bool is_found = host->topic_by_name(host->owner, offset->topic, found);
    offset->topic_id = is_found ? found->id : (struct uuid){{0}};
    offset->error = WIRE_ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    return is_found;
}

void share_claim_partitions(struct consumer_table *table, struct share_change *change)
{
    struct consumer_group *group = open_empty(table, change, true);
    if (group == NULL) {
        return;
    }
    share_claim_added(group);
    for (int32_t i = 0; i < change->offset_count; i++) {
        struct consumer_offset *offset = &change->offsets[i];
        struct modern_topic found;
        if (find_topic(table, offset, &found) && offset->partition >= 0 &&
            offset->partition < found.partition_count) {
            struct share_topic *topic =
                share_topic_make(group, &found.id, found.name, found.partition_count);
            topic->partitions[offset->partition] = SHARE_PARTITION_CLAIMED;
            if (topic->partitions[topic->partition_count - 1] == SHARE_PARTITION_UNUSED) {
                /* Tells the next coordinator that no partition up to here was added. */
                topic->partitions[topic->partition_count - 1] = SHARE_PARTITION_CLAIMED;
            }
            offset->error = WIRE_ERROR_NONE;
            share_note_topics(group);
        }
    }
    consumer_journal_respond(group, respond_change, change);
}

void share_delete_topics(struct consumer_table *table, struct share_change *change)
{
    struct consumer_group *group = open_empty(table, change, false);
    if (group == NULL) {
        return;
    }
    for (int32_t i = 0; i < change->offset_count; i++) {
        struct consumer_offset *offset = &change->offsets[i];
        struct modern_topic found;
        struct share_topic *topic =
            find_topic(table, offset, &found) ? share_topic_find(group, &found.id) : NULL;
        if (topic != NULL) {
            offset->error = WIRE_ERROR_NONE;
            begin_deletion(topic);
        } else {
            offset->topic_id = (struct uuid){{0}};
        }
    }
    await_deletions(group, respond_change, change);
}

/* ---- The end of a group ---- */

struct group_deletion {
    struct consumer_table *table;
    struct consumer_group_delete *request;
};

static void delete_again(void *context, enum wire_error error)
{
    struct group_deletion deletion = *(struct group_deletion *)context;
    memory_free(context);
    if (error == WIRE_ERROR_NONE) {
        consumer_group_delete(deletion.table, deletion.request);
    } else {
        deletion.request->error = error;
        deletion.request->done(deletion.request);
    }
}

bool share_prepare_deletion(struct consumer_group *group, struct consumer_group_delete *deletion)
{
    if (group->share->topics.count == 0) {
        return false;
    }
    size_t position = 0;
    struct share_topic *topic;
    while ((topic = map_next(&group->share->topics, &position)) != NULL) {
        begin_deletion(topic);
    }
    struct group_deletion *context = memory_allocate(sizeof *context);
    *context = (struct group_deletion){group->table, deletion};
    await_deletions(group, delete_again, context);
    return true;
}

/* Unlike in Kafka, a group also remembers its deleted topics.  A topic may be made anew at any time
 * while the group has no members, and the group must then begin at the first record. */
bool share_may_expire(struct consumer_group *group)
{
    if (modern_metadata_version(group->table) != 0 && !group->table->doubts_metadata) {
        share_claim_added(group);
        share_forget_awaited(group);
    }
    return group->share->topics.count == 0 && list_is_empty(&group->share->waiters);
}
