/* SPDX-License-Identifier: Apache-2.0
 *
 * uniform.c -- balances all partitions together, beginning at the last assignment.
 */
#include "base/assert.h"
#include "consumer/assignor/pools.h"

/* seat_of: space for a seat of each member. */
static struct assignment_unit *read_owners(struct pools *pools, struct pool *pool,
                                           struct seat **seat_of)
{
    struct assignment_unit *units = pools_allocate(pools, pool->partition_count, sizeof *units);
    for (int32_t i = 0; i < pool->seat_count; i++) {
        seat_of[pool->seats[i].subscriber->index] = &pool->seats[i];
    }
    struct assignment_unit *unit = units;
    for (int32_t i = 0; i < pool->topic_count; i++) {
        const struct pool_topic *topic = &pool->topics[i];
        for (int32_t partition = 0; partition < topic->partition_count; partition++, unit++) {
            int32_t owner = pools->job->topics[topic->index].owners[partition];
            require(owner >= ASSIGNOR_NOBODY && owner < pools->job->member_count);
            struct seat *seat = owner != ASSIGNOR_NOBODY ? seat_of[owner] : NULL;
            if (seat != NULL && seat->pool == pool) {
                unit->old = seat;
                seat->had++;
            }
            unit->number = partition;
            unit->near = pools_near(pools, topic->index, partition);
        }
    }
    return units;
}

static void write_owners(const struct assignor_job *job, const struct pool *pool,
                         const struct assignment_unit *unit)
{
    for (int32_t i = 0; i < pool->topic_count; i++) {
        const struct assignor_topic *topic = &job->topics[pool->topics[i].index];
        for (int32_t partition = 0; partition < topic->partition_count; partition++, unit++) {
            topic->owners[partition] = unit->seat->subscriber->index;
        }
    }
}

void assignor_uniform(struct pools *pools)
{
    struct seat **seat_of = pools_allocate(pools, pools->job->member_count, sizeof(struct seat *));
    struct assignment_unit **units =
        pools_allocate(pools, pools->count, sizeof(struct assignment_unit *));
    for (int32_t i = 0; i < pools->count; i++) {
        units[i] = read_owners(pools, &pools->all[i], seat_of);
    }
    balance_pools(pools);
    for (int32_t i = 0; i < pools->count; i++) {
        struct pool *pool = &pools->all[i];
        balance_set_quotas(pool);
        placement_run(pool, pools->rack_count, units[i], pool->partition_count);
        write_owners(pools->job, pool, units[i]);
    }
}
