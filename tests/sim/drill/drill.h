/* SPDX-License-Identifier: Apache-2.0
 *
 * drill.h -- runs one seed: the brokers, their clients, the rules, and the phases.
 *
 * - SETUP: the cluster forms and the topics are created, without faults.
 * - SAFETY: clients send load while atlas.c injects faults.  Rules hold all the time; no progress
 *   is demanded.
 * - HEAL: all faults end.  At random one broker stays down, where its groups bear that.
 * - PROGRESS: every partition takes a write within a bound, all data is read again from its start,
 *   and the replicas agree.
 * - END: every broker is asked to end, and ends with status 0.
 *
 * sim_world_failure() returns the first broken rule.
 */
#ifndef TESTS_SIM_DRILL_DRILL_H
#define TESTS_SIM_DRILL_DRILL_H

#include "broker/config/config.h"
#include "drill/admin.h"
#include "drill/atlas.h"
#include "drill/check.h"
#include "drill/consumer.h"
#include "drill/crew.h"
#include "drill/crowd.h"
#include "drill/curator.h"
#include "drill/expiry.h"
#include "drill/history.h"
#include "drill/keeper.h"
#include "drill/member.h"
#include "drill/mover.h"
#include "drill/overload.h"
#include "drill/pipeline/pipeline.h"
#include "drill/producer.h"
#include "drill/swarm.h"
#include "drill/upgrader.h"
#include "world/world.h"

#include <stdbool.h>
#include <stdint.h>

/* At most 3 producers, 2 consumers, 3 members of the group, and one each of 8 other kinds. */
#define DRILL_CLIENTS_MAX (17 + PIPELINE_CLIENTS_MAX)
#define DRILL_FIRST_CLIENT_HOST 20

enum drill_phase {
    DRILL_SETUP,
    DRILL_SAFETY,
    DRILL_HEAL,
    DRILL_PROGRESS,
    DRILL_END,
};

struct drill {
    struct swarm swarm;
    struct sim_world *world;
    struct prng prng;
    enum drill_phase phase;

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

    struct client *clients[DRILL_CLIENTS_MAX];
    uint32_t client_count;
    struct drill_admin *admin;
    struct drill_upgrader upgrader;
    struct drill_mover *mover;     /* NULL: no replicas move in this world */
    struct drill_curator *curator; /* NULL: no configs change and no records are deleted */
    struct drill_crew *crew;       /* NULL: no brokers join or leave */
    struct drill_crowd *crowd;     /* NULL: no topic has hundreds of partitions */
    struct drill_keeper *keeper;   /* NULL: no group commits offsets of topics that come and go */
    struct pipeline *pipeline;     /* NULL: the world has neither txn nor groups */
    struct drill_producer *producers[DRILL_CLIENTS_MAX];
    uint32_t producer_count;
    struct drill_consumer *consumers[DRILL_CLIENTS_MAX];
    uint32_t consumer_count;
    struct drill_member *members[DRILL_CLIENTS_MAX];
    uint32_t member_count;
    uint64_t compacted;            /* records that compaction removed */
    uint64_t judged_before;        /* answers to the keeper before the cluster was at rest */
    struct drill_producer *prober; /* the producer of the last phase */
    struct drill_consumer *reader; /* the consumer of the last phase */
};

struct drill_totals {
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
    uint64_t joined;    /* brokers that joined */
    uint64_t left;      /* brokers that left */
    uint64_t transactions; /* committed ones */
    uint64_t aborts;
    uint64_t counted;     /* inputs that workers have processed */
    uint64_t assignments; /* received by members of the consumer protocol */
    uint64_t digest;      /* a hash of every event of every seed */
};

/* Runs a seed to its end, with these faults (swarm_draw()) beside the drawn ones.  Returns true if
 * no rule was broken.  Otherwise it prints the rule and how to repeat the run to standard error. */
bool drill_run(uint64_t seed, const char *with, bool is_verbose, const char *program,
               struct drill_totals *totals);

/* Makes a client that knows the topics of this history.  The drill frees the client. */
struct client *drill_add_client(struct drill *drill, struct history *history);

const char *drill_phase_name(enum drill_phase phase);

#endif
