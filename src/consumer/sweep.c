/* SPDX-License-Identifier: Apache-2.0
 *
 * sweep.c -- deletes offsets whose topic is gone or whose retention time has passed.
 *
 * A commit belongs to the topic whose id it contains.  Fetches ignore it as soon as that topic is
 * deleted (offsets.c), and the sweep writes its tombstone.  Old records have no topic id; the sweep
 * writes them again with the id of the topic that has their name now.
 *
 * A group without members keeps an offset for the retention time after its last member left, or
 * after the commit if that was later (KIP-211).  A group with members keeps an offset of a topic
 * that no member reads for the retention time after the commit.
 *
 * The place of a redrive lasts as long as its dead-letter topic, or old letters would go back
 * again.
 *
 * The sweep writes nothing under the key of a pending offset: its record would undo that commit.
 *
 * A sweep stops when it has no room for more batches (cleanup.c), and a later tick repeats it.
 *
 * Locality: the shard of the partition.
 */
#include "consumer/consumer_private.h"
#include "consumer/pending.h"
#include "redrive/names.h"
#include "wire/batch.h"

#define BATCH_BYTES (1u << 20) /* a larger batch is closed */

struct sweep {
    struct consumer_group *group;
    bool is_by_age;
    struct consumer_subscriptions subscriptions;
    struct wire_batch_writer batch;
    size_t left; /* offsets that stay */
};

/* ---- The log ---- */

/* A failed write ends the sweep, and the next regular one repeats it. */
static void written(void *context, enum wire_error error)
{
    struct consumer_table *table = context;
    if (error != WIRE_ERROR_NONE) {
        table->has_topics_to_forget = false;
        table->has_offsets_to_expire = false;
    }
}

static void close_batch(struct sweep *sweep)
{
    struct consumer_table *table = sweep->group->table;
    if (sweep->batch.record_count == 0) {
        wire_batch_writer_drop(&sweep->batch);
        return;
    }
    consumer_cleanup_append(table, wire_batch_writer_finish(&sweep->batch), written, table);
}

static void close_if_full(struct sweep *sweep)
{
    if (wire_writer_length(&sweep->batch.writer) > BATCH_BYTES) {
        close_batch(sweep);
        wire_batch_writer_begin(&sweep->batch, sweep->group->table->wall_ms);
    }
}

/* ---- One group ---- */

/* Records of this sweep would follow these commits and deletions in the log, and undo them. */
static void mark_those_being_replaced(const struct consumer_group *group)
{
    list_for_each(&group->offsets_writes, node)
    {
        const struct consumer_offsets_write *write =
            container_of(node, struct consumer_offsets_write, node);
        for (int32_t i = 0; i < write->offset_count; i++) {
            struct kept_offset *kept =
                consumer_offset_find(group, write->offsets[i].topic, write->offsets[i].partition);
            if (kept != NULL) {
                kept->is_being_replaced = true;
            }
        }
    }
}

static bool has_expired(struct sweep *sweep, const struct kept_offset *kept)
{
    const struct consumer_group *group = sweep->group;
    const struct consumer_table *table = group->table;
    int64_t since_ms = kept->commit_ms;
    bool is_in_use = group->state != CONSUMER_GROUP_EMPTY;
    if (is_in_use &&
        (group->state != CONSUMER_GROUP_STABLE || !consumer_group_tells_subscriptions(group))) {
        return false;
    }
    if (redrive_is_place(consumer_text_view(&group->id), kept_offset_topic(kept))) {
        return false;
    }
    if (kept->expire_ms >= 0) {
        return !is_in_use && kept->expire_ms <= table->expiry_wall_ms;
    }
    if (!is_in_use && group->protocol_type.length > 0 && group->state_since_ms > since_ms) {
        since_ms = group->state_since_ms;
    }
    return since_ms <= table->expiry_wall_ms - table->limits.offsets_retention_ms &&
           !(is_in_use &&
             consumer_subscriptions_have(&sweep->subscriptions, kept_offset_topic(kept)));
}

static void look_at(struct sweep *sweep, const struct kept_offset *kept)
{
    struct uuid topic_id;
    enum consumer_partition_state state =
        consumer_offset_state(sweep->group->table, kept, &topic_id);
    if (state == CONSUMER_PARTITION_ABSENT ||
        (state == CONSUMER_PARTITION_PRESENT && sweep->is_by_age && has_expired(sweep, kept))) {
        consumer_write_offset_tombstone(sweep->group, kept, &sweep->batch);
        return;
    }
    sweep->left++;
    if (state == CONSUMER_PARTITION_PRESENT && uuid_is_zero(&kept->topic_id) &&
        kept->expire_ms < 0) {
        consumer_write_kept_offset(sweep->group, kept, &topic_id, &sweep->batch);
    }
}

/* Deletes a group without members and offsets by age as well.  The next generation would otherwise
 * begin with 1 again, while members of the last one may still send requests. */
static bool is_over(const struct sweep *sweep)
{
    const struct consumer_group *group = sweep->group;
    return sweep->left == 0 && group->state == CONSUMER_GROUP_EMPTY &&
           group->promised_by_id.count == 0 && list_is_empty(&group->offsets_writes) &&
           group->pending_partitions.count == 0 &&
           (group->kept_value.length >= 0 || group->kept_records.count > 0);
}

static void sweep_group(struct consumer_group *group, bool is_by_age)
{
    if (!consumer_cleanup_has_room(group->table)) {
        return;
    }
    struct sweep sweep = {.group = group, .is_by_age = is_by_age, .subscriptions.group = group};
    size_t position = 0;
    struct kept_offset *kept;
    mark_those_being_replaced(group);
    wire_batch_writer_begin(&sweep.batch, group->table->wall_ms);
    while ((kept = map_next(&group->offsets, &position)) != NULL) {
        if (kept->is_being_replaced || !consumer_cleanup_has_room(group->table) ||
            pending_key_find(group, kept_offset_topic(kept), kept->partition) != NULL) {
            kept->is_being_replaced = false;
            sweep.left++;
        } else {
            look_at(&sweep, kept);
            close_if_full(&sweep);
        }
    }
    consumer_subscriptions_free(&sweep.subscriptions);
    bool may_expire =
        is_by_age && (group->kind->may_expire == NULL || group->kind->may_expire(group));
    if (may_expire && is_over(&sweep)) {
        consumer_group_delete_kind(group);
        consumer_write_metadata_tombstone(group, &sweep.batch);
    }
    close_batch(&sweep);
}

/* ---- The table, which changes only when the log is applied ---- */

/* Sweeps the groups that have offsets of the topic, unless it exists. */
static void sweep_topic(struct consumer_table *table, const struct topic_offsets *topic)
{
    struct uuid topic_id;
    const struct kept_offset *first =
        container_of(list_first(&topic->offsets), struct kept_offset, in_topic);
    if (!uuid_is_zero(&topic->topic_id) &&
        consumer_offset_state(table, first, &topic_id) != CONSUMER_PARTITION_ABSENT) {
        return;
    }
    list_for_each(&topic->offsets, node)
    {
        struct consumer_group *group = container_of(node, struct kept_offset, in_topic)->group;
        if (group->swept_number != table->sweep_number && group->state != CONSUMER_GROUP_DEAD) {
            group->swept_number = table->sweep_number;
            sweep_group(group, false);
        }
    }
}

void consumer_table_forget_topics(struct consumer_table *table)
{
    size_t position = 0;
    const struct topic_offsets *topic;
    table->sweep_number++;
    while (table->leads && (topic = map_next(&table->topics, &position)) != NULL) {
        sweep_topic(table, topic);
    }
    table->has_topics_to_forget = !consumer_cleanup_has_room(table);
}

static void sweep_by_age(struct consumer_table *table)
{
    size_t position = 0;
    struct consumer_group *group;
    while (table->leads && (group = map_next(&table->groups, &position)) != NULL) {
        if (group->state != CONSUMER_GROUP_DEAD) {
            sweep_group(group, true);
        }
    }
    table->has_offsets_to_expire = !consumer_cleanup_has_room(table);
}

void consumer_table_expire(struct consumer_table *table)
{
    consumer_table_forget_emptied(table);
    table->expiry_wall_ms = table->wall_ms;
    sweep_by_age(table);
}

void consumer_sweep_resume(struct consumer_table *table)
{
    if (table->cleanup_bytes > 0) {
        return;
    }
    if (table->has_offsets_to_expire) {
        sweep_by_age(table);
    } else if (table->has_topics_to_forget) {
        consumer_table_forget_topics(table);
    }
}
