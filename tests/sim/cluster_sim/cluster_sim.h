/* SPDX-License-Identifier: Apache-2.0
 *
 * cluster_sim.h -- runs one seed: the brokers, their clients, the rules, and the phases.
 *
 * - SETUP: the cluster forms and the topics are created, without faults.
 * - SAFETY: clients send load while atlas.c injects faults.  Rules hold all the time; no progress
 *   is demanded.
 * - HEAL: all faults end.  At random one broker stays down, where its groups bear that.
 * - PROGRESS: every partition takes a write within a bound, all data is read again from its start,
 *   and the replicas agree.
 * - END: every broker is asked to end, and ends with status 0.
 *
 * Some worlds then go on with the disasters of backup/disasters.h.
 *
 * sim_world_failure() returns the first broken rule.
 */
#ifndef TESTS_SIM_CLUSTER_SIM_CLUSTER_SIM_H
#define TESTS_SIM_CLUSTER_SIM_CLUSTER_SIM_H

#include "broker/config/config.h"
#include "cluster_sim/admin.h"
#include "cluster_sim/atlas.h"
#include "cluster_sim/backup/backups.h"
#include "cluster_sim/backup/clone.h"
#include "cluster_sim/check.h"
#include "cluster_sim/consumer.h"
#include "cluster_sim/crash_loop.h"
#include "cluster_sim/crew.h"
#include "cluster_sim/crowd.h"
#include "cluster_sim/curator.h"
#include "cluster_sim/delayer.h"
#include "cluster_sim/expiry.h"
#include "cluster_sim/history.h"
#include "cluster_sim/keeper.h"
#include "cluster_sim/member.h"
#include "cluster_sim/mirrorer.h"
#include "cluster_sim/mover.h"
#include "cluster_sim/overload.h"
#include "cluster_sim/pipeline/pipeline.h"
#include "cluster_sim/producer.h"
#include "cluster_sim/registrar.h"
#include "cluster_sim/swarm.h"
#include "cluster_sim/upgrader.h"
#include "world/world.h"

#include <stdbool.h>
#include <stdint.h>

/* At most 3 producers, 2 consumers, 3 members of the group, and one each of 11 other kinds. */
#define CLUSTER_SIM_CLIENTS_MAX (19 + PIPELINE_CLIENTS_MAX)
#define CLUSTER_SIM_FIRST_CLIENT_HOST 20

enum cluster_sim_phase {
    CLUSTER_SIM_SETUP,
    CLUSTER_SIM_SAFETY,
    CLUSTER_SIM_HEAL,
    CLUSTER_SIM_PROGRESS,
    CLUSTER_SIM_END,
};

struct cluster_sim {
    struct swarm swarm;
    struct sim_world *world;
    struct prng prng;
    enum cluster_sim_phase phase;

    struct sim_host *hosts[SWARM_BROKERS_MAX + 1]; /* by broker id; 0 is unused */
    struct broker_config configs[SWARM_BROKERS_MAX + 1];
    bool stays_down[SWARM_BROKERS_MAX + 1];
    bool is_out[SWARM_BROKERS_MAX +
                1]; /* the host's broker is not in the cluster: not yet, or not any more */
    uint64_t start_due_ns[SWARM_BROKERS_MAX + 1];  /* 0: no start is due */
    uint32_t ends_judged[SWARM_BROKERS_MAX + 1];   /* number of starts whose end was checked */
    uint32_t starts_judged[SWARM_BROKERS_MAX + 1]; /* the same for the first groups of a start */
    uint64_t next_watch_ns;

    struct history history;
    struct check_leaders *leaders;
    struct check_groups *groups;
    struct check_raft *raft;
    struct atlas *atlas;

    struct overload overload;
    struct expiry expiry;
    struct crash_loop crash_loop;

    struct client *clients[CLUSTER_SIM_CLIENTS_MAX];
    uint32_t client_count;
    struct sim_admin *admin;
    struct sim_upgrader upgrader;
    struct sim_mover *mover;       /* NULL: no replicas move in this world */
    struct sim_curator *curator;   /* NULL: no configs change and no records are deleted */
    struct sim_crew *crew;         /* NULL: no brokers join or leave */
    struct sim_delayer *delayer;   /* NULL: the world has no delay topic */
    uint64_t crowd_group_id_end;   /* of the groups whose leaders are awaited on slow disks */
    struct sim_crowd *crowd;       /* NULL: no topic has hundreds of partitions */
    struct sim_keeper *keeper;     /* NULL: no group commits offsets of topics that come and go */
    struct sim_tiering *tiering;   /* NULL: the world has no bucket */
    struct pipeline *pipeline;     /* NULL: the world has neither txn nor groups */
    struct sim_mirrorer *mirrorer; /* NULL: the world has no mirror topics */
    struct sim_producer *producers[CLUSTER_SIM_CLIENTS_MAX];
    uint32_t producer_count;
    struct sim_consumer *consumers[CLUSTER_SIM_CLIENTS_MAX];
    uint32_t consumer_count;
    struct sim_member *members[CLUSTER_SIM_CLIENTS_MAX];
    uint32_t member_count;
    uint64_t compacted;          /* records that compaction removed */
    uint64_t remote_bytes;       /* read from the bucket */
    uint64_t judged_before;      /* answers to the keeper before the cluster was at rest */
    struct sim_producer *prober; /* the producer of the last phase */
    struct sim_consumer *reader; /* the consumer of the last phase */

    struct sim_registrar *registrar; /* NULL: the world has no schemas */
    struct sim_backups *backups;     /* NULL: the world has no back-ups */
    struct sim_clone clone;
};

struct cluster_sim_totals {
    uint64_t steps;
    uint64_t simulated_ns;
    uint64_t acked;
    uint64_t read;
    uint64_t faults;
    uint64_t commits;
    uint64_t group_commits; /* acknowledged commits of members of consumer groups */
    uint64_t generations;   /* generations of those groups with an assignment */
    uint64_t compacted; /* records that compaction removed, as running brokers report at the end */
    uint64_t altered;   /* acknowledged changes of configs */
    uint64_t trimmed;   /* acknowledged deletions of records */
    uint64_t delayed;   /* records that have arrived through a delay topic */
    uint64_t remote_bytes; /* read from the bucket, as running brokers report at the end */
    uint64_t joined;       /* brokers that joined */
    uint64_t left;         /* brokers that left */
    uint64_t transactions; /* committed ones */
    uint64_t aborts;
    uint64_t counted;     /* inputs that workers have processed */
    uint64_t assignments; /* received by members of the consumer protocol */
    uint64_t deliveries;  /* of jobs to the workers of a queue */
    uint64_t invalid;     /* batches that schema validation has refused */
    uint64_t backups;     /* manifests that were checked */
    uint64_t complete;    /* worlds with every feature */
    uint64_t digest;      /* a hash of every event of every seed */
};

/* Runs a seed to its end, with these faults (swarm_draw()) beside the drawn ones.  Returns true if
 * no rule was broken.  Otherwise it prints the rule and how to repeat the run to standard error. */
bool cluster_sim_run(uint64_t seed, const char *with, bool is_verbose, const char *program,
                     struct cluster_sim_totals *totals);

/* Makes a client that knows the topics of this history.  The simulation frees the client. */
struct client *cluster_sim_add_client(struct cluster_sim *sim, struct history *history);

const char *cluster_sim_phase_name(enum cluster_sim_phase phase);

#endif
