/* SPDX-License-Identifier: Apache-2.0
 *
 * data_age.c -- see data_age.h.
 */
#include "broker/state/data_age.h"

#include "broker/state/broker_process.h"

int64_t data_age_time_ms(struct broker_shard *shard)
{
    return age_clock_ms(&shard->age_clock, io_wall_ms(shard->loop), io_now_ns(shard->loop)) +
           shard->age_lead_ms;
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
