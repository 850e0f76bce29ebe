/* SPDX-License-Identifier: Apache-2.0
 *
 * delay_status.h -- the waiting records in a partition of a delay topic, for reports.
 *
 * Locality: the shard of the partition.
 */
#ifndef BROKER_DELAY_DELAY_STATUS_H
#define BROKER_DELAY_DELAY_STATUS_H

#include "delay/obstacle.h"

#include <stdbool.h>
#include <stdint.h>

struct partition;

struct delay_status {
    uint64_t waiting_count; /* records that the target does not have yet, due ones included */
    int64_t next_due_ms;    /* earliest due time among them, since 1970; -1: none waits */
    bool is_complete;       /* false while a new leader reads the log: more records may wait */
    enum delay_obstacle obstacle; /* NONE until forwarding has stood for a few seconds */
};

/* Returns false unless this broker forwards for the partition.  Accepts a partition of any topic,
 * and visits no records. */
bool delay_status_of(const struct partition *partition, struct delay_status *status);

#endif
