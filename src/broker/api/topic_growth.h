/* SPDX-License-Identifier: Apache-2.0
 *
 * topic_growth.h -- creates topics, and adds partitions to topics, on the controller leader.
 *
 * A CreateTopics request takes these steps:
 *
 *  1. request_dispatch() forwards the request to the controller leader, unless this broker is it.
 *  2. api_create_topics() decodes the request and makes an item for each topic.
 *  3. topic_growth_run() refuses topics that the request names twice.
 *  4. proposal_line_run() takes the topics one after another, and for each that the client has the
 *     right for:
 *     a. create_topics_plan() chooses brokers and Raft group ids (cluster_plan_create_topic()) and
 *        writes the controller record, whose partitions count for the client's quota,
 *     b. controller_propose() appends the record to the controller log,
 *     c. controller_apply() applies the committed record to the metadata of all shards and calls
 *        topic_growth_committed(),
 *     d. controller_start_groups() sends StartPartitionRaftGroup (1003) to the brokers with a
 *        replica, where api_start_partition_raft_group() starts it.
 *  5. raft_group_flows_leader_known() hears of each new leader, and the last one ends the wait.
 *  6. metadata_wait_begin() waits until all live brokers have applied the records.
 *  7. create_topics_respond() sends the response.
 *
 * The groups of several topics start side by side.  Steps 5 and 6 end at the client's timeout.
 * With timeout 0, the response leaves after step 4.
 *
 * CreatePartitions takes the same steps from api_create_partitions.c.
 *
 * Locality: shard 0.
 */
#ifndef BROKER_API_TOPIC_GROWTH_H
#define BROKER_API_TOPIC_GROWTH_H

#include "base/arena.h"
#include "base/uuid.h"
#include "broker/controller/metadata_wait.h"
#include "broker/controller/proposal_line.h"
#include "broker/quota/quota.h"
#include "cluster/cluster.h"
#include "wire/cursor.h"

#include <stdbool.h>
#include <stdint.h>

struct request;
struct topic_growth;

/* Limit for one request, because shard 0 plans all its topics in one turn.  Each topic of a larger
 * request is refused. */
#define TOPIC_GROWTH_TOPICS_MAX 10000

struct topic_growth_item {
    struct topic_growth *growth;
    struct wire_string name;
    struct cluster_problem problem; /* error and message of the response */
    struct uuid topic_id;           /* of the new or changed topic; zero: nothing was committed */
    uint32_t new_partition_count;   /* by the plan */
    bool is_repeat; /* the request names the topic before; the response has it there */
};

/* The parts that differ between CreateTopics and CreatePartitions. */
struct topic_growth_kind {
    /* Writes the controller record of a topic, or sets the item's problem. arena: only for this
     * plan. */
    void (*plan)(struct topic_growth *growth, uint32_t position, struct arena *arena,
                 struct wire_writer *record);
    /* Sends the response, which frees the request and the growth. */
    void (*respond)(struct topic_growth *growth);
    int16_t throttling_error_version; /* the first that knows THROTTLING_QUOTA_EXCEEDED */
    const char *refused_message;      /* message when the record was not committed */
    const char *late_message;         /* message when leaders are missing at the deadline */
};

/* Embedded in its owner, which lives in the request's arena. */
struct topic_growth {
    struct proposal_line line; /* line.count items */
    const struct topic_growth_kind *kind;
    struct request *request;
    struct topic_growth_item *items;
    bool is_waited_for; /* the client waits: its timeout is above 0 */
    bool is_committed;  /* false: the request only validates */
    bool is_changed;    /* a record was committed */
    uint64_t deadline_ns;
    struct quota_mutations mutations;
    struct metadata_wait wait;
};

/* Makes the items; the caller then fills in their names.  Returns false when there are too many;
 * the request is dropped then. */
bool topic_growth_init(struct topic_growth *growth, const struct topic_growth_kind *kind,
                       struct request *request, uint32_t count, int32_t timeout_ms,
                       bool validate_only);
void topic_growth_run(struct topic_growth *growth);

void topic_growth_refuse(struct topic_growth_item *item, enum wire_error error,
                         const char *message);

/* Reads the brokers for the replicas of a partition.  Returns false when there are too many, or
 * when an id is negative. */
bool topic_growth_read_replicas(struct cluster_assignment *assignment, const int32_t *broker_ids,
                                int32_t count);

#endif
