/* SPDX-License-Identifier: Apache-2.0
 *
 * pools.c -- orders the members and divides the topics into pools.
 */
#include "consumer/assignor/pools.h"

#include "base/assert.h"

#include <stdlib.h>

void *pools_allocate(struct pools *pools, int32_t count, size_t size_bytes)
{
    void *memory = arena_allocate_array(&pools->arena, (size_t)count, size_bytes);
    ensure(memory != NULL);
    return memory;
}

/* ---- Members ---- */

/* A static member gets a new id at each start, but keeps its place in this order. */
static int compare_subscribers(const void *left, const void *right)
{
    const struct assignor_member *a = ((const struct subscriber *)left)->member;
    const struct assignor_member *b = ((const struct subscriber *)right)->member;
    int order = (a->instance_id.length < 0) - (b->instance_id.length < 0);
    order = order != 0 ? order : wire_string_compare(a->instance_id, b->instance_id);
    return order != 0 ? order : wire_string_compare(a->id, b->id);
}

static int32_t number_rack(struct pools *pools, struct wire_string name)
{
    if (name.length <= 0 || pools->job->is_in_rack == NULL) {
        return 0;
    }
    for (int32_t rack = 1; rack < pools->rack_count; rack++) {
        if (wire_string_compare(pools->racks[rack], name) == 0) {
            return rack;
        }
    }
    if (pools->rack_count > ASSIGNOR_RACKS_MAX) {
        return 0;
    }
    pools->racks[pools->rack_count] = name;
    return pools->rack_count++;
}

static void order_subscribers(struct pools *pools)
{
    const struct assignor_job *job = pools->job;
    struct subscriber *all = pools_allocate(pools, job->member_count, sizeof *all);
    for (int32_t i = 0; i < job->member_count; i++) {
        all[i] = (struct subscriber){.member = &job->members[i], .index = i};
    }
    qsort(all, (size_t)job->member_count, sizeof *all, compare_subscribers);
    for (int32_t i = 0; i < job->member_count; i++) {
        all[i].rack = number_rack(pools, all[i].member->rack);
    }
    pools->subscribers = all;
}

uint64_t pools_near(const struct pools *pools, int32_t topic, int32_t partition)
{
    const struct assignor_job *job = pools->job;
    uint64_t near = 1;
    for (int32_t rack = 1; rack < pools->rack_count; rack++) {
        if (job->is_in_rack(job->context, topic, partition, pools->racks[rack])) {
            near |= 1ull << rack;
        }
    }
    return near;
}

/* ---- Topics ---- */

struct split {
    int32_t subscribed; /* topics of the pool to which the present member subscribes */
    int32_t target;     /* the pool to which these topics go */
};

/* Splits each pool of which the member subscribes to only a part, and counts the member's seats. */
static void split_pools(struct pools *pools, const struct assignor_member *member, int32_t *pool_of,
                        struct split *splits)
{
    for (int32_t i = 0; i < member->topic_count; i++) {
        require(member->topics[i] >= 0 && member->topics[i] < pools->job->topic_count);
        splits[pool_of[member->topics[i]]].subscribed++;
    }
    for (int32_t i = 0; i < member->topic_count; i++) {
        int32_t from = pool_of[member->topics[i]];
        struct split *split = &splits[from];
        struct pool *pool = &pools->all[from];
        if (split->subscribed > 0) {
            pool->topic_count -= split->subscribed;
            split->target = pool->topic_count > 0 ? pools->count++ : from;
            pools->all[split->target].topic_count = split->subscribed;
            pools->all[split->target].seat_count = pool->seat_count + 1;
            split->subscribed = 0;
        }
        pool_of[member->topics[i]] = split->target;
    }
}

static int compare_topics(const void *left, const void *right)
{
    const struct pool_topic *a = left;
    const struct pool_topic *b = right;
    int order = a->pool - b->pool;
    order = order != 0 ? order : a->partition_count - b->partition_count;
    return order != 0 ? order : a->index - b->index;
}

static void list_topics(struct pools *pools, const int32_t *pool_of)
{
    const struct assignor_job *job = pools->job;
    struct pool_topic *topics = pools_allocate(pools, job->topic_count, sizeof *topics);
    for (int32_t i = 0; i < job->topic_count; i++) {
        topics[i] = (struct pool_topic){pool_of[i], job->topics[i].partition_count, i};
        pools->all[pool_of[i]].partition_count += job->topics[i].partition_count;
    }
    qsort(topics, (size_t)job->topic_count, sizeof *topics, compare_topics);
    for (int32_t i = 0; i < pools->count; i++) {
        pools->all[i].topics = topics;
        topics += pools->all[i].topic_count;
    }
}

/* Pools with few seats come first, because their partitions have the least choice. */
static int compare_pools(const void *left, const void *right)
{
    const struct pool *a = left;
    const struct pool *b = right;
    int order = a->seat_count - b->seat_count;
    return order != 0 ? order : a->topics[0].index - b->topics[0].index;
}

static void make_seats(struct pools *pools)
{
    struct pool **begun_by = pools_allocate(pools, pools->job->topic_count, sizeof(struct pool *));
    for (int32_t i = 0; i < pools->count; i++) {
        struct pool *pool = &pools->all[i];
        begun_by[pool->topics[0].index] = pool;
        pool->seats = pools_allocate(pools, pool->seat_count, sizeof *pool->seats);
        pool->seat_count = 0;
    }
    for (int32_t i = 0; i < pools->job->member_count; i++) {
        struct subscriber *subscriber = &pools->subscribers[i];
        for (int32_t j = 0; j < subscriber->member->topic_count; j++) {
            struct pool *pool = begun_by[subscriber->member->topics[j]];
            if (pool != NULL) {
                struct seat *seat = &pool->seats[pool->seat_count++];
                *seat = (struct seat){
                    .pool = pool, .subscriber = subscriber, .next = subscriber->seats};
                subscriber->seats = seat;
            }
        }
    }
}

void pools_init(struct pools *pools, const struct assignor_job *job)
{
    require(job->topic_count > 0);
    *pools = (struct pools){.job = job, .count = 1, .rack_count = 1};
    arena_init(&pools->arena, SIZE_MAX / 2);
    order_subscribers(pools);
    int32_t *pool_of = pools_allocate(pools, job->topic_count, sizeof *pool_of);
    struct split *splits = pools_allocate(pools, job->topic_count, sizeof *splits);
    pools->all = pools_allocate(pools, job->topic_count, sizeof *pools->all);
    pools->all[0].topic_count = job->topic_count;
    for (int32_t i = 0; i < job->member_count; i++) {
        split_pools(pools, &job->members[i], pool_of, splits);
    }
    list_topics(pools, pool_of);
    qsort(pools->all, (size_t)pools->count, sizeof *pools->all, compare_pools);
    make_seats(pools);
}

void pools_free(struct pools *pools)
{
    arena_free(&pools->arena);
}
