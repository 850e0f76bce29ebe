/* SPDX-License-Identifier: Apache-2.0
 *
 * partitions.c -- the partitions of a transaction: sorted arrays, in the shape of the record.
 *
 * Locality: the shard of the partition.
 */
#include "base/memory.h"
#include "txn/txn_private.h"

#include <string.h>

#define TOPIC_BYTES 64

/* These two return false when the element is absent; *position is where it belongs. */
static bool find_topic(const txn_state *state, struct wire_string name, int32_t *position)
{
    const txn_topic *topics = state->transaction_partitions;
    int32_t low = 0;
    for (int32_t high = state->transaction_partitions_count; low < high;) {
        int32_t middle = low + (high - low) / 2;
        if (wire_string_compare(topics[middle].topic, name) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    *position = low;
    return low < state->transaction_partitions_count &&
           wire_string_compare(topics[low].topic, name) == 0;
}

static bool find_index(const txn_topic *topic, int32_t index, int32_t *position)
{
    int32_t low = 0;
    for (int32_t high = topic->partition_ids_count; low < high;) {
        int32_t middle = low + (high - low) / 2;
        if (topic->partition_ids[middle] < index) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    *position = low;
    return low < topic->partition_ids_count && topic->partition_ids[low] == index;
}

bool txn_partitions_have(const txn_state *state, struct wire_string topic, int32_t index)
{
    int32_t position = 0;
    return find_topic(state, topic, &position) &&
           find_index(&state->transaction_partitions[position], index, &position);
}

size_t txn_partitions_growth(const txn_state *state, const struct txn_request *request)
{
    size_t bytes = 0;
    for (uint32_t i = 0; i < request->partition_count; i++) {
        struct wire_string topic = request->partitions[i].topic;
        bool is_counted =
            i > 0 && wire_string_compare(request->partitions[i - 1].topic, topic) == 0;
        int32_t position = 0;
        if (!is_counted && !find_topic(state, topic, &position)) {
            bytes += TOPIC_BYTES + (size_t)topic.length;
        }
        if (!txn_partitions_have(state, topic, request->partitions[i].index)) {
            bytes += sizeof(int32_t);
        }
    }
    return bytes;
}

/* Returns the array with a gap at the position.  Its capacity is the count, rounded up to a power
 * of two. */
static void *open_gap(void *elements, size_t element_bytes, int32_t *count, int32_t position)
{
    size_t before = (size_t)(*count)++;
    if ((before & (before - 1)) == 0) {
        elements = memory_reallocate(elements, (before > 0 ? 2 * before : 1) * element_bytes);
    }
    uint8_t *gap = (uint8_t *)elements + (size_t)position * element_bytes;
    memmove(gap + element_bytes, gap, (before - (size_t)position) * element_bytes);
    return elements;
}

void txn_partitions_add(struct txn_table *table, struct txn_entry *entry, struct wire_string topic,
                        int32_t index)
{
    txn_state *state = &entry->state;
    size_t bytes = 0;
    int32_t position = 0;
    if (!find_topic(state, topic, &position)) {
        char *name = memory_allocate((size_t)topic.length);
        memcpy(name, topic.data, (size_t)topic.length);
        state->transaction_partitions = open_gap(state->transaction_partitions, sizeof(txn_topic),
                                                 &state->transaction_partitions_count, position);
        state->transaction_partitions[position] = (txn_topic){.topic = {name, topic.length}};
        bytes += TOPIC_BYTES + (size_t)topic.length;
    }
    txn_topic *found = &state->transaction_partitions[position];
    if (!find_index(found, index, &position)) {
        found->partition_ids =
            open_gap(found->partition_ids, sizeof index, &found->partition_ids_count, position);
        found->partition_ids[position] = index;
        bytes += sizeof index;
    }
    entry->partitions_bytes += bytes;
    table->partitions_bytes += bytes;
}

void txn_partitions_clear(struct txn_table *table, struct txn_entry *entry)
{
    txn_state *state = &entry->state;
    for (int32_t i = 0; i < state->transaction_partitions_count; i++) {
        memory_free((void *)state->transaction_partitions[i].topic.data);
        memory_free(state->transaction_partitions[i].partition_ids);
    }
    memory_free(state->transaction_partitions);
    state->transaction_partitions = NULL;
    state->transaction_partitions_count = 0;
    state->newest_group_id = 0;
    table->partitions_bytes -= entry->partitions_bytes;
    entry->partitions_bytes = 0;
}
