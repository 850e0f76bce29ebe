/* SPDX-License-Identifier: Apache-2.0
 *
 * partition_markers.h -- appends transaction markers to partitions.
 *
 * Several items may name one partition.  The results:
 *
 *   NONE                            the marker, or an earlier copy, is committed and applied
 *   TRANSACTION_COORDINATOR_FENCED  a later coordinator has written a marker for the producer
 *   INVALID_PRODUCER_EPOCH          the producer has moved on, so the transaction has ended here
 *   NOT_LEADER_OR_FOLLOWER, REQUEST_TIMED_OUT, any other error: send the marker again
 *
 * Locality: see broker/route/scatter.h.
 */
#ifndef BROKER_PARTITION_PARTITION_MARKERS_H
#define BROKER_PARTITION_PARTITION_MARKERS_H

#include "base/list.h"
#include "base/time_units.h"
#include "broker/route/scatter.h"
#include "wire/marker.h"

#include <stdbool.h>
#include <stdint.h>

struct marker_item {
    struct scatter_item head; /* first */
    struct wire_marker marker;
    int8_t transaction_version; /* from 2 on, the marker has a later epoch than its transaction */
    /* The partition's own: */
    struct list_node node;
    uint64_t end_offset; /* the item is done when the high watermark has come this far */
};

/* An item is done within MARKER_WAIT_NS. */
#define MARKER_WAIT_NS (5 * NS_PER_SECOND)
extern const struct scatter_type marker_scatter_type;

#endif
