/* SPDX-License-Identifier: Apache-2.0
 *
 * plan.h -- the drawn shape of a pipeline, and the names that its clients share.
 */
#ifndef TESTS_SIM_CLUSTER_SIM_PIPELINE_PLAN_H
#define TESTS_SIM_CLUSTER_SIM_PIPELINE_PLAN_H

#include "cluster_sim/tiering.h"

#include <stdbool.h>
#include <stdint.h>

#define PIPELINE_GROUP "workers"
#define PIPELINE_PARTITIONS_MAX 4
#define PIPELINE_MEMBERS_MAX 4
#define PIPELINE_VALUE_WORDS 16

/* The numbers of the topics in the pipeline's own history.  The internal topics follow. */
enum pipeline_topic { PIPELINE_INPUT, PIPELINE_OUTPUT, PIPELINE_TABLE, PIPELINE_TOPICS };
/* Behind the internal topics, in worlds with txnchurn: a topic that is deleted and made anew.  The
 * ledger ignores its values. */
#define PIPELINE_SCRATCH (PIPELINE_TOPICS + 2)

enum queue_source {
    QUEUE_FROM_CLERK,
    QUEUE_FROM_INPUT,  /* the share group reads the transactions of the sources */
    QUEUE_FROM_OUTPUT, /* the output is a delay topic, whose target has the jobs */
};

struct queue_plan {
    enum queue_source source;
    uint32_t lock_ms;
    uint32_t attempts;
    uint32_t unfinished_max;
    uint32_t backoff_ms;
    uint32_t request_ms; /* for which a worker waits for an answer */
    uint32_t key_count;  /* with share.ordering=key; 0: no order */
    bool has_churn;
    bool begins_late; /* share.auto.offset.reset=latest */
};

struct pipeline_plan {
    struct tier_plan tier;    /* the swarm's */
    uint32_t partitions;      /* of each topic */
    uint32_t coordinators;    /* partitions of __transaction_state */
    uint32_t members;         /* 0: workers have fixed partitions */
    uint32_t classic_percent; /* joins with the classic protocol */
    uint32_t session_ms;
    uint32_t transaction_version; /* when the cluster is founded */
    uint32_t pause_ms;            /* longest pause between two transactions of a producer */
    uint32_t delayed_percent;     /* requests that arrive late, or again */
    uint32_t keys;                /* of the table */
    uint32_t segment_bytes;
    uint32_t marker_ms;        /* delete.retention.ms */
    uint32_t snapshot_bytes;   /* applied between two snapshots; 0: as in real brokers */
    uint32_t id_expiration_ms; /* 0: as in real brokers */
    bool reads_followers;
    bool trims_output; /* by retention.bytes */
    bool compacts_internal_topics;
    struct queue_plan queue;
};

static inline bool pipeline_delays(const struct pipeline_plan *plan, uint32_t topic)
{
    return topic == PIPELINE_OUTPUT && plan->queue.source == QUEUE_FROM_OUTPUT;
}

/* Brokers refuse to tier a compacted topic or a delay topic. */
static inline bool pipeline_tiers(const struct pipeline_plan *plan, uint32_t topic)
{
    return plan->tier.memory_bytes > 0 && topic < PIPELINE_TABLE && !pipeline_delays(plan, topic);
}

#endif
