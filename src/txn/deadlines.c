/* SPDX-License-Identifier: Apache-2.0
 *
 * deadlines.c -- aborts transactions at their timeout, forgets unused ids, and ends the wait of
 * held requests.  A table without ids has no deadline.
 *
 * Locality: the shard of the partition.
 */
#include "base/min_max.h"
#include "txn/txn_private.h"

#define SEARCH_PAUSE_MIN_MS 100
#define EXPIRY_PAUSE_MAX_MS 600000

/* The wall clock counts only here, for the time under earlier coordinators. */
void txn_watch_timeout(struct txn_table *table, struct txn_entry *entry)
{
    int64_t age_ms = max_i64(table->time.wall_ms - entry->state.transaction_start_timestamp_ms, 0);
    entry->deadline_ms =
        table->time.now_ms + max_i64(entry->state.transaction_timeout_ms - age_ms, 0);
    list_append(&table->open, &entry->phase_node);
    table->timeouts_ms = min_i64(table->timeouts_ms, entry->deadline_ms);
}

static void abort_overdue(struct txn_table *table)
{
    int64_t next_ms = INT64_MAX;
    list_for_each(&table->open, node)
    {
        struct txn_entry *entry = container_of(node, struct txn_entry, phase_node);
        if (entry->deadline_ms <= table->time.now_ms) {
            table->host.timed_out(table->host.owner, entry->summary.id, &entry->state);
            txn_fence(table, entry, true);
        } else {
            next_ms = min_i64(next_ms, entry->deadline_ms);
        }
    }
    table->timeouts_ms = max_i64(next_ms, table->time.now_ms + SEARCH_PAUSE_MIN_MS);
}

void txn_watch_expiry(struct txn_table *table)
{
    if (table->expiry_ms == INT64_MAX && table->counts.ids > 0) {
        int64_t pause_ms = min_i64(table->limits.id_expiration_ms / 4, EXPIRY_PAUSE_MAX_MS);
        table->expiry_ms = table->time.now_ms + max_i64(pause_ms, SEARCH_PAUSE_MIN_MS);
    }
}

void txn_table_expire_soon(struct txn_table *table)
{
    table->expiry_ms = table->time.now_ms;
}

static void forget_unused(struct txn_table *table)
{
    int64_t expired_ms = table->time.deletion_ms - table->limits.id_expiration_ms;
    list_for_each(&table->entries, node)
    {
        struct txn_entry *entry = container_of(node, struct txn_entry, node);
        enum txn_status status = txn_status_of(entry);
        bool is_idle = status != TXN_DEAD && status != TXN_ONGOING && !txn_is_ending(entry);
        if (is_idle && entry->state.transaction_last_update_timestamp_ms <= expired_ms) {
            txn_entry_change(table, entry, TXN_DEAD);
        }
    }
    table->expiry_ms = INT64_MAX;
    txn_watch_expiry(table);
}

static int64_t first_deadline_ms(const struct list *requests)
{
    struct list_node *node = list_first(requests);
    return node != NULL ? container_of(node, struct txn_request, node)->deadline_ms : INT64_MAX;
}

static void end_overdue_waits(const struct list *requests, int64_t now_ms, enum wire_error error)
{
    while (first_deadline_ms(requests) <= now_ms) {
        txn_respond_now(container_of(list_first(requests), struct txn_request, node), error);
    }
}

int64_t txn_table_due_ms(const struct txn_table *table)
{
    if (!table->leads) {
        return INT64_MAX;
    }
    int64_t due_ms = list_is_empty(&table->changed) ? INT64_MAX : table->append_ms;
    due_ms = min_i64(due_ms, first_deadline_ms(&table->held));
    due_ms = min_i64(due_ms, first_deadline_ms(&table->unwritten));
    due_ms = min_i64(due_ms, first_deadline_ms(&table->responding));
    due_ms = min_i64(due_ms, txn_hold_due_ms(table));
    return min_i64(due_ms, min_i64(table->timeouts_ms, table->expiry_ms));
}

void txn_table_tick(struct txn_table *table)
{
    if (!table->leads) {
        return;
    }
    txn_hold_tick(table);
    end_overdue_waits(&table->held, table->time.now_ms, WIRE_ERROR_CONCURRENT_TRANSACTIONS);
    end_overdue_waits(&table->unwritten, table->time.now_ms, WIRE_ERROR_COORDINATOR_NOT_AVAILABLE);
    end_overdue_waits(&table->responding, table->time.now_ms, WIRE_ERROR_COORDINATOR_NOT_AVAILABLE);
    if (table->timeouts_ms <= table->time.now_ms) {
        abort_overdue(table);
    }
    if (table->expiry_ms <= table->time.now_ms) {
        forget_unused(table);
    }
    txn_append_changes(table);
}
