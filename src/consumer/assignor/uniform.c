/* SPDX-License-Identifier: Apache-2.0
 *
 * uniform.c -- balances all partitions together, beginning at the last assignment.
 */
#include "base/assert.h"
#include "consumer/assignor/pools.h"

/* seat_of: space for a seat of each member. */
static struct parcel *read_owners(struct pools *pools, struct pool *pool, struct seat **seat_of)
{
    struct parcel *parcels = pools_allocate(pools, pool->partition_count, sizeof *parcels);
    for (int32_t i = 0; i < pool->seat_count; i++) {
        seat_of[pool->seats[i].subscriber->index] = &pool->seats[i];
    }
    struct parcel *parcel = parcels;
    for (int32_t i = 0; i < pool->topic_count; i++) {
        const struct pool_topic *topic = &pool->topics[i];
        for (int32_t partition = 0; partition < topic->partition_count; partition++, parcel++) {
            int32_t owner = pools->job->topics[topic->index].owners[partition];
            require(owner >= ASSIGNOR_NOBODY && owner < pools->job->member_count);
            struct seat *seat = owner != ASSIGNOR_NOBODY ? seat_of[owner] : NULL;
            if (seat != NULL && seat->pool == pool) {
                parcel->old = seat;
                seat->had++;
            }
            parcel->number = partition;
            parcel->near = pools_near(pools, topic->index, partition);
        }
    }
    return parcels;
}

static void write_owners(const struct assignor_job *job, const struct pool *pool,
                         const struct parcel *parcel)
{
    for (int32_t i = 0; i < pool->topic_count; i++) {
        const struct assignor_topic *topic = &job->topics[pool->topics[i].index];
        for (int32_t partition = 0; partition < topic->partition_count; partition++, parcel++) {
            topic->owners[partition] = parcel->seat->subscriber->index;
        }
    }
}

void assignor_uniform(struct pools *pools)
{
    struct seat **seat_of = pools_allocate(pools, pools->job->member_count, sizeof(struct seat *));
    struct parcel **parcels = pools_allocate(pools, pools->count, sizeof(struct parcel *));
    for (int32_t i = 0; i < pools->count; i++) {
        parcels[i] = read_owners(pools, &pools->all[i], seat_of);
    }
    balance_pools(pools);
    for (int32_t i = 0; i < pools->count; i++) {
        struct pool *pool = &pools->all[i];
        balance_set_quotas(pool);
        placement_run(pool, pools->rack_count, parcels[i], pool->partition_count);
        write_owners(pools->job, pool, parcels[i]);
    }
}
