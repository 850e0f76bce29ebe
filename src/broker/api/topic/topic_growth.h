/* SPDX-License-Identifier: Apache-2.0
 *
 * topic_growth.h -- creates topics, and adds partitions to topics, on the controller leader.
 *
 * A CreateTopics request takes these steps:
 *
 *  1. request_dispatch() forwards the request to the controller leader, unless this broker is it.
 *  2. api_create_topics() makes a metadata write with an item for each topic.
 *  3. topic_growth_run() refuses topics that the request names twice.
 *  4. metadata_write_run() takes the topics one after another, and for each that the client has the
 *     permission for:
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
#ifndef BROKER_API_TOPIC_TOPIC_GROWTH_H
#define BROKER_API_TOPIC_TOPIC_GROWTH_H

#include "base/uuid.h"
#include "broker/controller/metadata_write.h"

#include <stdbool.h>
#include <stdint.h>

struct topic_growth_item {
    struct metadata_write *write;
    struct wire_string name;
    struct uuid topic_id; /* of the new or changed topic; zero: nothing was committed */
};

/* Lives in the request's arena. */
struct topic_growth {
    struct metadata_write write;
    const char *late_message; /* for a topic whose leaders are missing at the deadline */
    struct topic_growth_item items[];
};

/* Makes the items; the caller then fills in their names.  Returns NULL when the request has been
 * dropped. */
struct topic_growth *topic_growth_new(const struct metadata_write_type *type,
                                      struct request *request, const void *body, int32_t count);
void topic_growth_run(struct topic_growth *growth, int32_t timeout_ms, bool validate_only);

/* The functions for the write's type. */
enum wire_error topic_growth_authorize(struct metadata_write *write, uint32_t position);
void topic_growth_committed(struct metadata_write *write, uint32_t position,
                            const struct cluster_change *change);

#endif
