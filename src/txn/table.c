/* SPDX-License-Identifier: Apache-2.0
 *
 * table.c -- the entries of the table, and the beginning and the end of a leadership.
 *
 * Locality: the shard of the partition.
 */
#include "base/assert.h"
#include "base/memory.h"
#include "txn/txn_private.h"

#include <string.h>

#define STORED_BYTES_TYPICAL 160 /* a record without partitions, and the slots of the map */

const char *txn_status_name(enum txn_status status)
{
    static const char *const names[TXN_STATUSES] = {
        "Empty",          "Ongoing",       "PrepareCommit", "PrepareAbort",
        "CompleteCommit", "CompleteAbort", "Dead",          "PrepareEpochFence",
    };
    require(status < TXN_STATUSES);
    return names[status];
}

/* ---- Entries ---- */

size_t txn_entry_bytes(struct wire_string id)
{
    return sizeof(struct txn_entry) + STORED_BYTES_TYPICAL + (size_t)id.length;
}

struct txn_entry *txn_entry_find(const struct txn_table *table, struct wire_string id)
{
    return map_get_bytes(&table->by_id, id.data, (size_t)id.length);
}

struct txn_entry *txn_entry_find_or_make(struct txn_table *table, struct wire_string id)
{
    struct txn_entry *entry = txn_entry_find(table, id);
    if (entry != NULL) {
        return entry;
    }
    entry = memory_allocate_zeroed(sizeof *entry + (size_t)id.length);
    memcpy(entry->id, id.data, (size_t)id.length);
    entry->summary.id = (struct wire_string){entry->id, id.length};
    entry->state.transaction_status = TXN_DEAD;
    list_node_init(&entry->changed_node);
    list_node_init(&entry->phase_node);
    list_init(&entry->held);
    list_append(&table->entries, &entry->node);
    map_put_bytes(&table->by_id, entry->id, (size_t)id.length, entry);
    table->ids_bytes += txn_entry_bytes(id);
    return entry;
}

static void entry_free(struct txn_table *table, struct txn_entry *entry)
{
    ensure(txn_status_of(entry) == TXN_DEAD && list_is_empty(&entry->held));
    table->ids_bytes -= txn_entry_bytes(entry->summary.id);
    map_take_bytes(&table->by_id, entry->id, (size_t)entry->summary.id.length);
    list_remove(&entry->node);
    buf_release(entry->stored);
    memory_free(entry);
}

void txn_entry_drop_if_unused(struct txn_table *table, struct txn_entry *entry,
                              uint64_t applied_offset)
{
    if (entry->stored == NULL && txn_status_of(entry) == TXN_DEAD &&
        !list_is_linked(&entry->changed_node) && entry->end_offset <= applied_offset) {
        entry_free(table, entry);
    }
}

static void set_status(struct txn_table *table, struct txn_entry *entry, enum txn_status status)
{
    if (status == txn_status_of(entry)) {
        return;
    }
    table->counts.ids -= txn_status_of(entry) != TXN_DEAD;
    table->counts.open -= txn_status_of(entry) == TXN_ONGOING;
    table->counts.ending -= txn_is_ending(entry);
    entry->state.transaction_status = (int8_t)status;
    table->counts.ids += status != TXN_DEAD;
    table->counts.open += status == TXN_ONGOING;
    table->counts.ending += txn_is_ending(entry);
    list_remove(&entry->phase_node);
    if (status == TXN_ONGOING) {
        txn_watch_timeout(table, entry);
    }
    txn_watch_expiry(table);
}

void txn_entry_change(struct txn_table *table, struct txn_entry *entry, enum txn_status status)
{
    require(table->leads);
    set_status(table, entry, status);
    entry->has_early_commit = false;
    entry->state.transaction_last_update_timestamp_ms = table->time.wall_ms;
    if (!list_is_linked(&entry->changed_node)) {
        list_append(&table->changed, &entry->changed_node);
    }
}

const struct txn_summary *txn_table_next(const struct txn_table *table, size_t *position)
{
    const struct txn_entry *entry;
    while ((entry = map_next(&table->by_id, position)) != NULL) {
        if (entry->stored != NULL) {
            return &entry->summary;
        }
    }
    return NULL;
}

/* ---- Leadership ---- */

static void revive(struct txn_table *table, struct txn_entry *entry)
{
    struct arena arena;
    txn_state stored;
    struct wire_bytes value = {entry->stored->data, (int32_t)entry->stored->length_bytes};
    arena_init(&arena, TXN_DECODED_BYTES_MAX);
    bool is_decoded = txn_state_decode(&stored, value, &arena);
    ensure(is_decoded);
    entry->state = stored;
    entry->state.transaction_status = TXN_DEAD;
    entry->state.transaction_partitions = NULL;
    entry->state.transaction_partitions_count = 0;
    for (int32_t i = 0; i < stored.transaction_partitions_count; i++) {
        const txn_topic *topic = &stored.transaction_partitions[i];
        for (int32_t j = 0; j < topic->partition_ids_count; j++) {
            txn_partitions_add(table, entry, topic->topic, topic->partition_ids[j]);
        }
    }
    arena_free(&arena);
    set_status(table, entry, entry->summary.status);
    if (txn_is_ending(entry)) {
        table->marking_count++;
        table->host.write_markers(table->host.owner, entry->summary.id, &entry->state);
    }
}

void txn_table_lead(struct txn_table *table)
{
    require(!table->leads);
    table->leads = true;
    table->high_watermark = 0;
    table->append_ms = 0;
    table->timeouts_ms = INT64_MAX;
    table->expiry_ms = INT64_MAX;
    list_for_each(&table->entries, node)
    {
        revive(table, container_of(node, struct txn_entry, node));
    }
}

void txn_table_follow(struct txn_table *table)
{
    table->leads = false;
    table->marking_count = 0;
    table->hold = (struct txn_hold){0};
    struct list_node *first;
    while ((first = list_first(&table->responding)) != NULL ||
           (first = list_first(&table->unwritten)) != NULL ||
           (first = list_first(&table->held)) != NULL) {
        txn_respond_now(container_of(first, struct txn_request, node), WIRE_ERROR_NOT_COORDINATOR);
    }
    list_for_each(&table->entries, node)
    {
        struct txn_entry *entry = container_of(node, struct txn_entry, node);
        set_status(table, entry, TXN_DEAD);
        txn_partitions_clear(table, entry);
        list_remove(&entry->changed_node);
        entry->end_offset = 0;
        txn_entry_drop_if_unused(table, entry, 0);
    }
    ensure(table->counts.ids == 0 && table->partitions_bytes == 0);
}

/* ---- Life ---- */

struct txn_table *txn_table_new(const struct txn_host *host, const struct txn_limits *limits)
{
    struct txn_table *table = memory_allocate_zeroed(sizeof *table);
    table->host = *host;
    table->limits = *limits;
    map_init(&table->by_id);
    list_init(&table->entries);
    list_init(&table->changed);
    list_init(&table->open);
    list_init(&table->deciding);
    list_init(&table->held);
    list_init(&table->unwritten);
    list_init(&table->responding);
    return table;
}

void txn_table_reset(struct txn_table *table)
{
    txn_table_follow(table);
    list_for_each(&table->entries, node)
    {
        entry_free(table, container_of(node, struct txn_entry, node));
    }
    ensure(table->ids_bytes == 0);
}

void txn_table_free(struct txn_table *table)
{
    require(!table->leads);
    txn_table_reset(table);
    map_free(&table->by_id);
    memory_free(table);
}

void txn_table_set_time(struct txn_table *table, struct txn_time time)
{
    table->time = time;
}

struct txn_counts txn_table_counts(const struct txn_table *table)
{
    return table->counts;
}
