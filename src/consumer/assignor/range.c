/* SPDX-License-Identifier: Apache-2.0
 *
 * range.c -- cuts each topic into consecutive ranges, in the order of its subscribers.
 *
 * The last assignment plays no part, as in Kafka.  Partitions leave their range only to reach a
 * member in their rack.
 */
#include "consumer/assignor/pools.h"

static void cut_ranges(struct pool *pool, struct assignment_unit *units, int32_t count)
{
    pool->extras = count % pool->seat_count;
    for (int32_t i = 0; i < pool->seat_count; i++) {
        struct seat *seat = &pool->seats[i];
        seat->quota = count / pool->seat_count;
        seat->takes_extra = true;
        for (int32_t left = seat->quota + (i < pool->extras); left > 0; left--) {
            *units++ = (struct assignment_unit){.near = UINT64_MAX, .old = seat};
        }
    }
}

/* Gives the same owners to topics with the same partition count. */
static void assign_together(struct pools *pools, struct pool *pool, const struct pool_topic *first,
                            const struct pool_topic *end)
{
    int32_t count = first->partition_count;
    struct assignment_unit *units = pools_allocate(pools, count, sizeof *units);
    cut_ranges(pool, units, count);
    for (const struct pool_topic *topic = first; topic < end; topic++) {
        for (int32_t i = 0; i < count; i++) {
            units[i].near &= pools_near(pools, topic->index, i);
        }
    }
    placement_run(pool, pools->rack_count, units, count);
    for (const struct pool_topic *topic = first; topic < end; topic++) {
        for (int32_t i = 0; i < count; i++) {
            pools->job->topics[topic->index].owners[i] = units[i].seat->subscriber->index;
        }
    }
}

void assignor_range(struct pools *pools)
{
    for (int32_t i = 0; i < pools->count; i++) {
        struct pool *pool = &pools->all[i];
        const struct pool_topic *first = pool->topics;
        for (int32_t j = 1; j <= pool->topic_count; j++) {
            if (j == pool->topic_count ||
                pool->topics[j].partition_count != first->partition_count) {
                assign_together(pools, pool, first, &pool->topics[j]);
                first = &pool->topics[j];
            }
        }
    }
}
