/* SPDX-License-Identifier: Apache-2.0
 *
 * coordinator_kind.h -- the broker's columns of the table of internal topics
 * (cluster/internal_topic_table.h), and the way from a key to its coordinator.
 *
 * Locality: any shard, whose copy of the metadata is read.
 */
#ifndef BROKER_ROUTE_COORDINATOR_KIND_H
#define BROKER_ROUTE_COORDINATOR_KIND_H

#include "broker/access/access.h"
#include "cluster/internal_topic.h"
#include "wire/create_topics.h"
#include "wire/error.h"

struct broker_shard;
struct cluster_topic;
struct request;

struct coordinator_kind {
    size_t partitions; /* place of a uint32_t in struct broker_config, as is replicas */
    size_t replicas;
    bool has_one_partition;                                       /* in place of partitions */
    struct create_topics_request_creatable_topic_config *configs; /* ends with a zeroed one */
    enum access_target key_target; /* the resource that a key names */
    enum wire_error missing_error; /* while the topic is missing; 0: COORDINATOR_NOT_AVAILABLE */
    bool is_restorable;            /* tools may write to the topic although its coordinators run */
    bool is_essential; /* followers take records on a nearly full disk, because others wait */
};

/* By enum internal_topic_id. */
extern const struct coordinator_kind coordinator_kinds[];

/* Returns the replicas that the config wants for the topic. */
uint32_t coordinator_kind_replicas(const struct broker_shard *shard, enum internal_topic_id id);
/* Fills in the partitions, replicas and configs with which the topic is created. */
void coordinator_kind_shape(const struct broker_shard *shard, enum internal_topic_id id,
                            struct create_topics_request_creatable_topic *topic);
/* Returns the Raft group whose leader coordinates a key.  Returns 0 with
 * COORDINATOR_LOAD_IN_PROGRESS while the metadata is unknown, and otherwise with missing_error.
 * Neither is final, because this broker's metadata may lag. */
uint64_t coordinator_raft_group(const struct broker_shard *shard, enum internal_topic_id id,
                                struct wire_string key, enum wire_error *error);
/* Returns true when the sender of the request may write to a topic.  Coordinators apply the records
 * of an internal topic.  A client that copied all topics of another cluster would therefore change
 * the committed offsets here.  Kafka's tools that restore such a topic use the client id
 * __admin_client. */
bool coordinator_lets_write(const struct request *request, const struct cluster_topic *topic);
/* Limits the shard's log lines of coordinators: one a minute for each cause and subject. */
bool coordinator_may_log(struct broker_shard *shard, const char *cause, struct wire_string subject);

#endif
