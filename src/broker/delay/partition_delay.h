/* SPDX-License-Identifier: Apache-2.0
 *
 * partition_delay.h -- the state of a delay topic's partition.  docs/internals/design/delay.md
 * explains the whole.
 *
 * Locality: the shard of the partition.
 *
 * Private: for this folder alone.
 */
#ifndef BROKER_DELAY_PARTITION_DELAY_H
#define BROKER_DELAY_PARTITION_DELAY_H

#include "broker/clock/steady_clock.h"
#include "broker/partition/partition_state.h"
#include "delay/progress.h"

/* With clocks further apart, a stamp would be a guess. */
#define DELAY_DOUBT_MS_MAX 60000
/* The answer to a broker's own batch at delayed_records_max.  The appender retries it. */
#define DELAY_ERROR_FULL WIRE_ERROR_THROTTLING_QUOTA_EXCEEDED

extern const struct partition_feature delay_feature;

struct partition_delay {
    int64_t stamp_ms; /* time of the newest batch */
    bool has_progress;
    struct delay_progress progress;    /* the newest applied one, or DELAY_PROGRESS_NONE */
    struct delay_forwarder *forwarder; /* NULL unless this broker leads */
};

static inline struct partition_delay *delay_of(const struct partition *partition)
{
    return partition_attached(partition, &delay_feature);
}

/* Returns true when the clocks are so far apart that delay topics refuse records. */
bool delay_doubts_time(const struct broker_shard *shard, struct time_range time);

/* Starts, wakes or ends the forwarder, as the partition now needs. */
void delay_forwarder_follow(struct partition *partition);
/* Accepts NULL. */
void delay_forwarder_end(struct delay_forwarder *forwarder);

#endif
