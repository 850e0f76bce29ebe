/* SPDX-License-Identifier: Apache-2.0
 *
 * pools.h -- the form in which both assignors see a group.
 *
 * A pool consists of all topics with the same subscribers, and has a seat for each subscriber.  Any
 * partition of a pool fits any of its seats.  So an assignor first decides how many partitions each
 * seat gets, and placement.c then chooses them.  Most groups have a single pool.
 *
 * Private: for this folder alone.
 */
#ifndef CONSUMER_ASSIGNOR_POOLS_H
#define CONSUMER_ASSIGNOR_POOLS_H

#include "base/arena.h"
#include "consumer/assignor/assignor.h"

struct seat {
    struct pool *pool;
    struct subscriber *subscriber;
    struct seat *next; /* of the same subscriber */
    int32_t had;       /* partitions in the last assignment */
    int32_t count;     /* partitions now */
    int32_t quota;     /* partitions that the seat must get */
    bool takes_extra;  /* the seat may get a partition above its quota */
};

struct subscriber {
    const struct assignor_member *member;
    int32_t index; /* in the job */
    int32_t rack;  /* 0: none */
    int32_t load;  /* sum of the counts of its seats */
    struct seat *seats;
};

struct pool_topic {
    int32_t pool;
    int32_t partition_count;
    int32_t index; /* in the job */
};

struct pool {
    const struct pool_topic *topics; /* ascending by partition count */
    int32_t topic_count;
    int32_t partition_count;
    struct seat *seats; /* in the order of the subscribers */
    int32_t seat_count;
    int32_t extras; /* partitions beyond all quotas */
};

struct pools {
    const struct assignor_job *job;
    struct arena arena;
    struct subscriber *subscribers; /* static members by instance id, then the others by id */
    struct pool *all;               /* ascending by seat count; only the first may have no seat */
    int32_t count;
    struct wire_string racks[ASSIGNOR_RACKS_MAX + 1];
    int32_t rack_count; /* including rack 0 */
};

/* A partition, or for "range" the partitions with the same number in several topics. */
struct assignment_unit {
    uint64_t near;     /* a bit for each rack that has a replica, and always for rack 0 */
    struct seat *old;  /* the seat that should keep the unit, or NULL */
    struct seat *seat; /* the result */
    int32_t rack;      /* the rack that rack_match.c has chosen; -1: none */
    int32_t number;    /* "uniform": of the partition; the units of a topic stand together */
};

void pools_init(struct pools *pools, const struct assignor_job *job);
void pools_free(struct pools *pools);
/* Returns zeroed memory that lasts until pools_free(). */
void *pools_allocate(struct pools *pools, int32_t count, size_t size_bytes);
/* Returns the value for unit.near. */
uint64_t pools_near(const struct pools *pools, int32_t topic, int32_t partition);

/* balance.c: changes the counts of all seats, beginning at had, until the loads are even. */
void balance_pools(struct pools *pools);
/* Sets the quotas and extras that make the loads most even while other pools stay as they are. */
void balance_set_quotas(struct pool *pool);
/* placement.c: seats as many units as the pool has quotas and extras; sets counts and loads. */
void placement_run(struct pool *pool, int32_t rack_count, struct assignment_unit *units,
                   int32_t count);

void assignor_uniform(struct pools *pools);
void assignor_range(struct pools *pools);

static inline void seat_set_count(struct seat *seat, int32_t count)
{
    seat->subscriber->load += count - seat->count;
    seat->count = count;
}

#endif
