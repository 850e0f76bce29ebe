/* SPDX-License-Identifier: Apache-2.0
 *
 * fleet.h -- worlds of up to 30 brokers in three racks, with one fault that never heals.
 *
 * The other worlds heal before they demand progress.  Here a probe writes to every partition twice
 * a second, and these rules hold while the fault lasts:
 *
 * - liveness: after a grace period, every write is acknowledged within a bound;
 * - health: the verdict is ok before the fault, and names its cause after 30 seconds;
 * - rest: at the end no leader changes, no replica moves, and the network is quiet;
 * - memory: no broker exceeds its part of the budget for unflushed bytes;
 * - safety: a last reader finds every acknowledged record.
 */
#ifndef TESTS_SIM_CLUSTER_SIM_LASTING_FLEET_H
#define TESTS_SIM_CLUSTER_SIM_LASTING_FLEET_H

#include "cluster_sim/cluster_sim.h"

#define FLEET_BROKERS_MAX 30
#define FLEET_RACKS 3
#define FLEET_MS 1000000ULL
#define FLEET_SECOND (1000 * FLEET_MS)

struct fleet {
    struct sim_world *world;
    struct prng prng;
    const struct lasting_fault *fault;
    uint32_t size;
    uint32_t victim;
    uint32_t witness;                                    /* in another rack */
    struct broker_config configs[FLEET_BROKERS_MAX + 1]; /* by broker id */
    struct history history;
    struct client *clients[3];
    struct sim_producer *probe;
    struct sim_producer *bulk; /* NULL: none */
    struct sim_consumer *reader;
    uint64_t probe_due_ns;
    bool is_creating;
};

enum fleet_shape {
    FLEET_ANY,
    FLEET_WITHOUT_VICTIM, /* which has not started yet */
    FLEET_OF_THREE,
    FLEET_SMALLEST, /* three brokers of one shard, so pings share their connections with all data */
};

struct lasting_fault {
    const char *name;
    void (*strike)(struct fleet *fleet);
    const char *problem; /* the code that health must name; NULL: health must be ok */
    uint32_t grace_ms;
    uint32_t write_ms_max;
    uint32_t size_min;
    enum fleet_shape shape;
};

extern const struct lasting_fault lasting_faults[];
extern const size_t lasting_fault_count;

/* The millions of the seed choose the fault, from 1 on, and the rest draws the world.  Smaller
 * seeds take the first twelve faults in turn.  Otherwise as cluster_sim_run(). */
bool lasting_run(uint64_t seed, bool is_verbose, const char *program,
                 struct cluster_sim_totals *totals);

uint32_t fleet_rack(const struct fleet *fleet, uint32_t broker_id);
void fleet_start(struct fleet *fleet, uint32_t broker_id);
/* Lets time pass under the probe's load.  Returns false when a rule is broken. */
bool fleet_pass(struct fleet *fleet, uint64_t ns);
/* Does the same until the condition holds, and reports this finding at the limit. */
bool fleet_await(struct fleet *fleet, bool (*holds)(struct fleet *fleet), uint32_t seconds_max,
                 const char *finding);
/* Demands that health names this problem now, or with NULL none. */
void fleet_check_health(struct fleet *fleet, const char *problem);
/* Writes rounds of about 400 kB to each of the first partitions for 20 seconds, each after the one
 * before is acknowledged. */
void fleet_saturate(struct fleet *fleet, uint32_t partitions);
/* Starts a producer of about this rate. */
void fleet_load(struct fleet *fleet, uint32_t kilobytes_a_second);

#endif
