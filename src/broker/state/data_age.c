/* SPDX-License-Identifier: Apache-2.0
 *
 * data_age.c -- see data_age.h.
 */
#include "broker/state/data_age.h"

#include "broker/state/broker_process.h"

#define RETRY_MS 1000

int64_t data_age_time_ms(struct broker_shard *shard)
{
    uint64_t now_ns = io_now_ns(shard->loop);
    int64_t own_ms = age_clock_ms(&shard->age_clock, io_wall_ms(shard->loop), now_ns);
    int64_t limit_ms = (int64_t)(now_ns / AGE_CLOCK_NS_A_MS) + shard->age_limit_lead_ms;
    bool is_outvoted = shard->age_limit_lead_ms != 0 && own_ms > limit_ms;
    return (is_outvoted ? limit_ms : own_ms) + shard->age_lead_ms;
}

bool data_age_has_lease(const struct broker_shard *shard)
{
    return io_now_ns(shard->loop) < shard->deletion_lease_ns;
}

uint64_t data_age_check_pause_ns(const struct broker_shard *shard, uint32_t interval_ms)
{
    bool has_missed = shard->metadata_is_loaded && !data_age_has_lease(shard);
    return (uint64_t)(has_missed && interval_ms > RETRY_MS ? RETRY_MS : interval_ms) *
           AGE_CLOCK_NS_A_MS;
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
