/* SPDX-License-Identifier: Apache-2.0
 *
 * data_age.c -- see data_age.h.
 */
#include "broker/state/data_age.h"

#include "base/min_max.h"
#include "base/time_units.h"
#include "broker/state/broker_process.h"

#define RETRY_MS 1000
#define CLOCK_TOLERANCE_MS 1000   /* covers the round trip with which the other clocks are read */
#define JUMP_MS_MIN (3600 * 1000) /* a smaller jump hardly changes an age of days */
#define PATIENCE_MS ((int64_t)(AGE_CLOCK_PATIENCE_NS / NS_PER_MS))

/* Returns the time of most brokers' clocks, or own_ms while that is unknown. */
static int64_t majority_time_ms(const struct broker_shard *shard, int64_t own_ms)
{
    int64_t monotonic_ms = (int64_t)(io_now_ns(shard->loop) / NS_PER_MS);
    return shard->majority_lead_ms != 0 ? monotonic_ms + shard->majority_lead_ms : own_ms;
}

int64_t data_age_time_ms(struct broker_shard *shard)
{
    int64_t own_ms =
        age_clock_ms(&shard->age_clock, io_wall_ms(shard->loop), io_now_ns(shard->loop));
    int64_t limit_ms = majority_time_ms(shard, own_ms) + CLOCK_TOLERANCE_MS;
    return (own_ms < limit_ms ? own_ms : limit_ms) + shard->age_lead_ms;
}

int64_t data_age_stamp_ms(const struct broker_shard *shard)
{
    int64_t wall_ms = io_wall_ms(shard->loop);
    int64_t limit_ms = majority_time_ms(shard, wall_ms) - CLOCK_TOLERANCE_MS;
    return wall_ms > limit_ms ? wall_ms : limit_ms;
}

struct time_range data_age_present(const struct broker_shard *shard)
{
    int64_t earliest_ms = majority_time_ms(shard, io_wall_ms(shard->loop));
    return (struct time_range){earliest_ms, earliest_ms + shard->majority_spread_ms};
}

static int64_t running_ms(const struct broker_shard *shard)
{
    return (int64_t)(io_now_ns(shard->loop) / NS_PER_MS) + shard->age_lead_ms;
}

void data_age_take_majority(struct broker_shard *shard, int64_t lead_ms, int64_t spread_ms)
{
    if (shard->majority_lead_ms != 0 &&
        (llabs(lead_ms - shard->majority_lead_ms) > JUMP_MS_MIN ||
         llabs(spread_ms - shard->majority_spread_ms) > JUMP_MS_MIN)) {
        shard->settled_ms = running_ms(shard) + PATIENCE_MS;
    }
    shard->majority_lead_ms = lead_ms;
    shard->majority_spread_ms = spread_ms;
}

bool data_age_is_settled(const struct broker_shard *shard)
{
    return shard->majority_lead_ms != 0 && running_ms(shard) >= shard->settled_ms;
}

bool data_age_may_exceed(const struct broker_shard *shard, int64_t timestamp_ms, int64_t age_ms)
{
    int64_t latest_ms = data_age_present(shard).latest_ms;
    if (!data_age_is_settled(shard) &&
        shard->broker->directory.alive_ms != AGE_CLOCK_NOTHING_KNOWN) {
        latest_ms = max_i64(latest_ms, shard->broker->directory.alive_ms);
    }
    return shard->majority_lead_ms == 0 || timestamp_ms < latest_ms - age_ms;
}

bool data_age_has_lease(const struct broker_shard *shard)
{
    return io_now_ns(shard->loop) < shard->deletion_lease_ns;
}

uint64_t data_age_check_pause_ns(const struct broker_shard *shard, uint32_t interval_ms)
{
    bool has_missed = shard->metadata_is_loaded && !data_age_has_lease(shard);
    return (uint64_t)(has_missed && interval_ms > RETRY_MS ? RETRY_MS : interval_ms) * NS_PER_MS;
}

int64_t data_age_deletion_time_ms(struct broker_shard *shard)
{
    int64_t time_ms = data_age_time_ms(shard);
    bool came_later =
        atomic_load(&shard->broker->first_founded_group_id) != CLUSTER_FIRST_PARTITION_GROUP_ID;
    bool is_proven = age_clock_is_proven(&shard->age_clock, io_now_ns(shard->loop));
    return came_later && !is_proven ? 0 : time_ms;
}

struct time_range data_age_steady_time(struct broker_shard *shard)
{
    return steady_clock_read(&shard->steady_clock, io_wall_ms(shard->loop),
                             io_boot_ns(shard->loop));
}

static void start(struct broker_shard *shard)
{
    age_clock_begin(&shard->age_clock, io_wall_ms(shard->loop), io_now_ns(shard->loop),
                    shard->broker->directory.alive_ms);
    shard->settled_ms = running_ms(shard) + PATIENCE_MS;
}

static void notice_clock_jumps(struct broker_shard *shard)
{
    (void)data_age_time_ms(shard);
    (void)data_age_steady_time(shard);
}

const struct shard_service data_age_service = {
    .name = "data_age",
    .start = start,
    .end_turn = notice_clock_jumps,
};
