/* SPDX-License-Identifier: Apache-2.0
 *
 * pending.c -- holds the offsets of open transactions until a marker commits or drops them.
 *
 * Among the commits that count, the last one in the log wins.  The place of the marker does not
 * matter, because compaction keeps the last record of a key too.  A tombstone deletes the pending
 * offsets of its key for the same reason.
 *
 * Invariants: a transaction has at least one offset.  A pending partition has an offset or a write.
 *
 * Locality: the shard of the partition.
 */
#include "consumer/pending.h"

#include "base/assert.h"
#include "base/memory.h"

struct pending_transaction {
    struct list offsets; /* of pending_offset.in_transaction */
};

/* A topic partition of a group, whose offset a transaction may change. */
struct pending_partition {
    struct consumer_group *group;
    struct kept_offset *key; /* has only topic and partition */
    struct map offsets;      /* producer id -> struct pending_offset */
    uint32_t writes;         /* offsets on their way into the log */
};

/* ---- Partitions ---- */

static struct pending_partition *find_partition(const struct consumer_group *group,
                                                struct wire_string topic, int32_t index)
{
    return consumer_offset_look_up(&group->pending_partitions, topic, index);
}

static struct pending_partition *find_or_make_partition(struct consumer_group *group,
                                                        struct wire_string topic, int32_t index)
{
    struct pending_partition *partition = find_partition(group, topic, index);
    if (partition == NULL) {
        const struct kept_offset no_fields = {0};
        partition = memory_allocate_zeroed(sizeof *partition);
        partition->group = group;
        partition->key = kept_offset_new(topic, index, &no_fields, wire_string_from(""));
        map_init(&partition->offsets);
        map_put_bytes(&group->pending_partitions, partition->key->bytes,
                      kept_offset_key_bytes(partition->key), partition);
    }
    return partition;
}

static void drop_partition_if_idle(struct pending_partition *partition)
{
    if (partition->offsets.count > 0 || partition->writes > 0) {
        return;
    }
    map_take_bytes(&partition->group->pending_partitions, partition->key->bytes,
                   kept_offset_key_bytes(partition->key));
    map_free(&partition->offsets);
    memory_free(partition->key);
    memory_free(partition);
}

void pending_write_begin(struct consumer_group *group, struct wire_string topic, int32_t index)
{
    find_or_make_partition(group, topic, index)->writes++;
}

void pending_write_end(struct consumer_group *group, struct wire_string topic, int32_t index)
{
    struct pending_partition *partition = find_partition(group, topic, index);
    require(partition != NULL && partition->writes > 0);
    partition->writes--;
    drop_partition_if_idle(partition);
}

const struct kept_offset *pending_key_find(const struct consumer_group *group,
                                           struct wire_string topic, int32_t index)
{
    const struct pending_partition *partition = find_partition(group, topic, index);
    return partition != NULL ? partition->key : NULL;
}

const struct kept_offset *pending_new_key_next(const struct consumer_group *group, size_t *position)
{
    const struct pending_partition *partition;
    while ((partition = map_next(&group->pending_partitions, position)) != NULL) {
        const struct kept_offset *key = partition->key;
        if (consumer_offset_find(group, kept_offset_topic(key), key->partition) == NULL) {
            return key;
        }
    }
    return NULL;
}

bool pending_topics_are_known(const struct consumer_group *group)
{
    size_t position = 0;
    const struct pending_partition *partition;
    while ((partition = map_next(&group->pending_partitions, &position)) != NULL) {
        size_t offset_position = 0;
        const struct pending_offset *offset;
        while ((offset = map_next(&partition->offsets, &offset_position)) != NULL) {
            struct uuid topic_id;
            if (consumer_offset_state(group->table, offset->kept, &topic_id) !=
                CONSUMER_PARTITION_PRESENT) {
                return false;
            }
        }
    }
    return true;
}

bool pending_is_unstable(const struct consumer_group *group, struct wire_string topic,
                         int32_t index)
{
    const struct pending_partition *partition = find_partition(group, topic, index);
    if (partition == NULL) {
        return false;
    }
    size_t position = 0;
    const struct pending_offset *offset;
    while ((offset = map_next(&partition->offsets, &position)) != NULL) {
        struct uuid topic_id;
        if (consumer_offset_state(group->table, offset->kept, &topic_id) !=
            CONSUMER_PARTITION_ABSENT) {
            return true;
        }
    }
    return partition->writes > 0;
}

/* ---- Offsets ---- */

/* The caller takes the offset out of its partition. */
static void free_offset(struct pending_offset *offset)
{
    struct consumer_table *table = offset->partition->group->table;
    uint64_t producer = (uint64_t)offset->producer_id;
    struct pending_transaction *transaction = map_get(&table->transactions, producer);
    list_remove(&offset->in_group);
    list_remove(&offset->in_transaction);
    table->offsets_bytes -= offset->record_bytes;
    memory_free(offset->kept);
    memory_free(offset);
    if (list_is_empty(&transaction->offsets)) {
        memory_free(map_take(&table->transactions, producer));
    }
}

static void remove_offset(struct pending_offset *offset)
{
    struct pending_partition *partition = offset->partition;
    free_offset(map_take(&partition->offsets, (uint64_t)offset->producer_id));
    drop_partition_if_idle(partition);
}

void pending_keep(struct consumer_group *group, int64_t producer_id, struct kept_offset *kept)
{
    struct map *transactions = &group->table->transactions;
    struct pending_transaction *transaction = map_get(transactions, (uint64_t)producer_id);
    if (transaction == NULL) {
        transaction = memory_allocate(sizeof *transaction);
        list_init(&transaction->offsets);
        map_put(transactions, (uint64_t)producer_id, transaction);
    }
    struct pending_offset *offset = memory_allocate(sizeof *offset);
    *offset = (struct pending_offset){
        .partition = find_or_make_partition(group, kept_offset_topic(kept), kept->partition),
        .producer_id = producer_id,
        .record_bytes = kept_offset_record_bytes(group, kept),
        .kept = kept,
    };
    group->table->offsets_bytes += offset->record_bytes;
    list_node_init(&offset->in_group);
    list_node_init(&offset->in_transaction);
    list_append(&group->pending_offsets, &offset->in_group);
    list_append(&transaction->offsets, &offset->in_transaction);
    struct pending_offset *replaced =
        map_put(&offset->partition->offsets, (uint64_t)producer_id, offset);
    if (replaced != NULL) {
        free_offset(replaced);
    }
}

bool pending_is_overtaken(const struct pending_offset *offset)
{
    const struct kept_offset *committed = consumer_offset_find(
        offset->partition->group, kept_offset_topic(offset->kept), offset->kept->partition);
    return committed != NULL && committed->log_order > offset->kept->log_order;
}

void pending_end_transaction(struct consumer_table *table, int64_t producer_id, bool is_commit)
{
    struct pending_transaction *transaction;
    while ((transaction = map_get(&table->transactions, (uint64_t)producer_id)) != NULL) {
        struct pending_offset *offset =
            container_of(list_first(&transaction->offsets), struct pending_offset, in_transaction);
        struct consumer_group *group = offset->partition->group;
        if (is_commit && !pending_is_overtaken(offset)) {
            consumer_offset_keep(group, offset->kept);
            offset->kept = NULL;
        }
        remove_offset(offset);
        (void)consumer_group_drop_if_idle(group);
    }
}

void pending_forget(struct consumer_group *group, struct wire_string topic, int32_t index)
{
    struct pending_partition *partition = find_partition(group, topic, index);
    if (partition == NULL) {
        return;
    }
    size_t position = 0;
    struct pending_offset *offset;
    while ((offset = map_next(&partition->offsets, &position)) != NULL) {
        free_offset(offset);
    }
    map_free(&partition->offsets);
    drop_partition_if_idle(partition);
}

void pending_free(struct consumer_group *group)
{
    list_for_each(&group->pending_offsets, node)
    {
        remove_offset(container_of(node, struct pending_offset, in_group));
    }
    ensure(group->pending_partitions.count == 0);
    map_free(&group->pending_partitions);
}
