/* SPDX-License-Identifier: Apache-2.0
 *
 * hold.c -- keeps the table still for the cut of a back-up.
 *
 * The table overlooks commits for a while, so no new marker and no response to EndTxn leaves.
 *
 * Locality: the shard of the partition.
 */
#include "txn/txn_private.h"

static bool is_on_hold(const struct txn_table *table)
{
    return table->hold.state == TXN_HOLD_ON;
}

static void end_hold(struct txn_table *table, enum txn_hold_state state)
{
    table->hold.state = state;
    txn_table_committed(table, table->hold.high_watermark);
}

bool txn_hold_withholds(struct txn_table *table, uint64_t high_watermark)
{
    table->hold.high_watermark = high_watermark;
    return is_on_hold(table);
}

int64_t txn_hold_due_ms(const struct txn_table *table)
{
    return is_on_hold(table) ? table->hold.deadline_ms : INT64_MAX;
}

void txn_hold_tick(struct txn_table *table)
{
    if (txn_hold_due_ms(table) <= table->time.now_ms) {
        end_hold(table, TXN_HOLD_BROKEN);
    }
}

enum txn_cut txn_table_hold(struct txn_table *table, int64_t cut_id)
{
    if (cut_id > table->hold.cut_id) {
        if (is_on_hold(table)) { /* the new cut must have all that was committed meanwhile */
            end_hold(table, TXN_HOLD_BROKEN);
        }
        table->hold.cut_id = cut_id;
        table->hold.state = TXN_HOLD_ON;
        table->hold.deadline_ms = table->time.now_ms + TXN_CUT_MS;
    }
    if (cut_id != table->hold.cut_id || !is_on_hold(table)) {
        return TXN_CUT_BROKEN;
    }
    return table->marking_count > 0 ? TXN_CUT_MARKING : TXN_CUT_STILL;
}

enum txn_cut txn_table_release(struct txn_table *table, int64_t cut_id)
{
    if (cut_id == table->hold.cut_id && is_on_hold(table)) {
        end_hold(table, TXN_HOLD_RELEASED);
    }
    bool has_lasted = cut_id == table->hold.cut_id && table->hold.state == TXN_HOLD_RELEASED;
    return has_lasted ? TXN_CUT_STILL : TXN_CUT_BROKEN;
}
