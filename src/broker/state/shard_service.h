/* SPDX-License-Identifier: Apache-2.0
 *
 * shard_service.h -- a service is a part of a shard that lives as long as the shard: the
 * reconciler, retention, the links to other brokers.
 *
 * A service describes its life in one struct, and has one row in broker/shard_service_table.c.  The
 * shard takes each step for all its services, in the order of the table; only free runs backwards.
 *
 * Locality: make and free on the main thread while no loop runs, all else on the shard.
 */
#ifndef BROKER_STATE_SHARD_SERVICE_H
#define BROKER_STATE_SHARD_SERVICE_H

#include <stdbool.h>
#include <stdint.h>

struct broker_shard;

/* Every function may be NULL. */
struct shard_service {
    const char *name;    /* of the task (base/task.h); needed with end_turn or tick */
    bool is_for_shard_0; /* the other shards do not have the service */
    void (*make)(struct broker_shard *shard);
    void (*start)(struct broker_shard *shard);    /* before the first turn */
    void (*end_turn)(struct broker_shard *shard); /* after the Raft groups have had their turn */
    /* Periodic work, from start until stop.  The pause before each tick is tick_ns, or else the
     * result of next_tick_ns; a pause of 0 ends the ticks. */
    void (*tick)(struct broker_shard *shard);
    uint64_t tick_ns;
    uint64_t (*next_tick_ns)(const struct broker_shard *shard);
    void (*stop)(struct broker_shard *shard);  /* before the Raft groups stop: begin no new work */
    void (*close)(struct broker_shard *shard); /* after the last responses: end all waits */
    /* Returns true when free may be called.  The shard asks after close. */
    bool (*is_idle)(const struct broker_shard *shard);
    void (*free)(struct broker_shard *shard); /* also of a service that never started */
};

/* table: ends with NULL.  Call this when the replica manager exists, whose turn hook runs first. */
void shard_services_make(struct broker_shard *shard, const struct shard_service *const *table);
void shard_services_start(struct broker_shard *shard);
void shard_services_stop(struct broker_shard *shard);
/* Sets shard->is_closing first. */
void shard_services_close(struct broker_shard *shard);
bool shard_services_are_idle(const struct broker_shard *shard);
void shard_services_free(struct broker_shard *shard);

#endif
