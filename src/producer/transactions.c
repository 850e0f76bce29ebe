/* SPDX-License-Identifier: Apache-2.0
 *
 * transactions.c -- judges markers, and answers questions about transactions.
 *
 * A coordinator repeats a marker that got no response, so the first copy may arrive during the
 * producer's next transaction.  The epoch exposes such a copy in transactions v2.  In v1
 * the coordinator's epoch and the marker's serial do.
 */
#include "producer/transactions.h"
#include "producer/table.h"

enum producer_standing producer_standing(const struct producer_table *table, int64_t id,
                                         int16_t epoch)
{
    const struct producer_state *state = producer_newest_state(table, id);
    if (state == NULL || epoch > state->epoch) {
        return PRODUCER_OUTSIDE;
    }
    if (epoch < state->epoch) {
        return PRODUCER_FENCED;
    }
    return producer_is_open(state) ? PRODUCER_INSIDE : PRODUCER_OUTSIDE;
}

bool producer_has_room(const struct producer_table *table)
{
    return table->open.count < PRODUCER_OPEN_TRANSACTIONS_MAX &&
           table->aborts.count + table->open.count < PRODUCER_ABORTS_MAX;
}

/* The copy of a later coordinator is no repetition: it is written, to fence the earlier one. */
static bool is_repeated(const struct producer_state *state, const struct wire_marker *marker,
                        bool bumps_epoch)
{
    if (state->marker_offset < 0 || marker->producer_epoch != state->epoch ||
        marker->coordinator_epoch != state->coordinator_epoch) {
        return false;
    }
    return bumps_epoch || (marker->serial > 0 && marker->serial <= state->serial);
}

enum producer_verdict producer_check_marker(const struct producer_table *table,
                                            const struct wire_marker *marker, bool bumps_epoch,
                                            uint64_t *end_offset, enum wire_error *error)
{
    const struct producer_state *state = producer_newest_state(table, marker->producer_id);
    if (state == NULL) {
        return PRODUCER_APPEND;
    }
    *end_offset = (uint64_t)producer_newest_offset(state) + 1;
    bool is_late = bumps_epoch && marker->producer_epoch == state->epoch && producer_is_open(state);
    if (marker->producer_epoch < state->epoch || is_late) {
        *error = WIRE_ERROR_INVALID_PRODUCER_EPOCH;
        return PRODUCER_REFUSED;
    }
    if (marker->coordinator_epoch < state->coordinator_epoch) {
        *error = WIRE_ERROR_TRANSACTION_COORDINATOR_FENCED;
        return PRODUCER_REFUSED;
    }
    return is_repeated(state, marker, bumps_epoch) ? PRODUCER_DUPLICATE : PRODUCER_APPEND;
}

int64_t producer_marker_serial(const struct producer_table *table, const struct wire_marker *marker)
{
    const struct producer_state *state = producer_newest_state(table, marker->producer_id);
    bool takes_over = marker->serial == 0 && state != NULL &&
                      marker->coordinator_epoch == state->coordinator_epoch;
    return takes_over ? state->serial : marker->serial;
}

int64_t producer_stable_offset(const struct producer_table *table, int64_t end_offset)
{
    struct list_node *oldest = list_first(&table->open.producers);
    if (oldest == NULL) {
        return end_offset;
    }
    int64_t offset = container_of(oldest, struct producer, node)->committed.transaction_offset;
    return offset < end_offset ? offset : end_offset;
}

size_t producer_open_count(const struct producer_table *table)
{
    return table->open.count;
}

bool producer_knows_transactions(const struct producer_table *table)
{
    return table->knows_transactions;
}

const struct producer_aborts *producer_aborts(const struct producer_table *table)
{
    return &table->aborts;
}

void producer_forget_aborts(struct producer_table *table, int64_t start_offset,
                            int64_t compacted_offset)
{
    producer_aborts_trim(&table->aborts, compacted_offset);
    size_t count = table->aborts.count;
    producer_aborts_trim(&table->aborts, start_offset);
    if (table->aborts.count < count) {
        table->start_offset = start_offset;
    }
}

int64_t producer_start_offset(const struct producer_table *table)
{
    return table->start_offset;
}
