/* SPDX-License-Identifier: Apache-2.0
 *
 * marker.h -- the control batch that ends a transaction in a partition, and the broker's own
 * transactional batches.
 *
 * Locality: any.
 */
#ifndef WIRE_MARKER_H
#define WIRE_MARKER_H

#include "wire/batch.h"

#include <stdbool.h>
#include <stdint.h>

struct wire_marker {
    int64_t producer_id;
    int16_t producer_epoch;
    bool is_commit;
    int32_t coordinator_epoch;
    /* Tells apart the transactions of one producer epoch, which Kafka's marker cannot.  The number
     * rises with each transaction that a coordinator ends in its epoch.  A header of the control
     * record holds it.  0: none, and the batch has exactly Kafka's bytes. */
    int64_t serial;
};

/* Returns a new buf with one reference that holds exactly the control batch. */
struct buf *wire_marker_build(const struct wire_marker *marker, int64_t timestamp_ms);
/* Reads a whole batch.  Returns false when the batch is no marker. */
bool wire_marker_read(struct wire_marker *marker, const struct wire_batch *batch);

/* Makes a batch from wire_batch_writer_finish() a control batch without a producer, which consumers
 * skip.  Updates the checksum. */
void wire_batch_set_control(struct buf *batch);
/* Gives a batch from wire_batch_writer_finish() a producer and the sequence 0.  Updates the
 * checksum. */
void wire_batch_set_producer(struct buf *batch, int64_t producer_id, int16_t producer_epoch);
/* Makes a batch from wire_batch_writer_finish() part of a producer's transaction, with sequence 0.
 * Updates the checksum. */
void wire_batch_set_transactional(struct buf *batch, int64_t producer_id, int16_t producer_epoch);
/* Makes the batch at data an ordinary one of its producer, and updates the checksum. */
void wire_batch_clear_transactional(uint8_t *data, size_t length);

#endif
