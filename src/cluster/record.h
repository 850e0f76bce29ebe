/* SPDX-License-Identifier: Apache-2.0
 *
 * record.h -- the kinds of controller records.
 *
 * A record consists of its kind (uint16), the version of its schema (uint16) and its body, encoded
 * by the schema of that name in src/wire/schemas.  Logs and snapshots keep records for ever.  So
 * new kinds are added at the end, and a kind never changes its number or meaning.
 *
 * Locality: any.
 */
#ifndef CLUSTER_RECORD_H
#define CLUSTER_RECORD_H

#include "cluster/cluster.h"
#include "wire/cursor.h"
#include "wire/writer.h"

/* kind, number, schema, where it may stand */
#define CLUSTER_RECORD_TABLE(X)                                                                    \
    X(BROKER_REGISTERED, 1, broker_registered, LOG_AND_SNAPSHOT)                                   \
    X(TOPIC_CREATED, 2, topic_created, LOG)                                                        \
    X(TOPIC_DELETED, 3, topic_deleted, LOG)                                                        \
    X(PARTITIONS_ADDED, 4, partitions_added, LOG)                                                  \
    X(TOPIC_CONFIG_CHANGED, 5, topic_config_changed, LOG)                                          \
    X(PRODUCER_IDS_ALLOCATED, 6, producer_ids_allocated, LOG)                                      \
    X(TOPIC_STATE, 7, topic_state, SNAPSHOT)                                                       \
    X(CLUSTER_COUNTERS, 8, cluster_counters, SNAPSHOT)                                             \
    X(PARTITION_REASSIGNED, 9, partition_reassigned, LOG)                                          \
    X(REASSIGNMENT_COMPLETED, 10, reassignment_completed, LOG)                                     \
    X(BROKER_LEAVING, 11, broker_leaving, LOG_AND_SNAPSHOT)                                        \
    X(BROKER_UNREGISTERED, 12, broker_unregistered, LOG)                                           \
    X(BROKER_CONFIG_CHANGED, 13, broker_config_changed, LOG_AND_SNAPSHOT)                          \
    X(DIRECTORY_GIVEN_UP, 14, directory_given_up, LOG_AND_SNAPSHOT)                                \
    X(ACLS_CHANGED, 15, acls_changed, LOG_AND_SNAPSHOT)                                            \
    X(CREDENTIALS_CHANGED, 16, credentials_changed, LOG_AND_SNAPSHOT)                              \
    X(QUOTAS_CHANGED, 17, quotas_changed, LOG_AND_SNAPSHOT)                                        \
    X(FEATURES_RAISED, 18, features_raised, LOG_AND_SNAPSHOT)                                      \
    X(GROUP_CONFIG_CHANGED, 19, group_config_changed, LOG_AND_SNAPSHOT)                            \
    X(TIERING_STATE, 20, tiering_state, SNAPSHOT)                                                  \
    X(IDS_SKIPPED, 21, ids_skipped, LOG)                                                           \
    X(BROKER_DRAINED, 22, broker_drained, LOG_AND_SNAPSHOT)                                        \
    X(ARCHIVE_CLAIMED, 23, archive_claimed, LOG_AND_SNAPSHOT)

enum cluster_record_kind {
#define X(name, number, schema, place) CLUSTER_RECORD_##name = number,
    CLUSTER_RECORD_TABLE(X)
#undef X
};

/* Where a kind may stand. */
enum cluster_record_place {
    CLUSTER_RECORD_IN_LOG = 1,
    CLUSTER_RECORD_IN_SNAPSHOT = 2,
    CLUSTER_RECORD_IN_LOG_AND_SNAPSHOT = 3,
};

/* The version that is written for every kind except those below. */
#define CLUSTER_RECORD_VERSION 0
#define CLUSTER_RECORD_TOPIC_STATE_VERSION 3
#define CLUSTER_RECORD_BROKER_REGISTERED_VERSION 5
#define CLUSTER_RECORD_GROUP_CONFIG_VERSION 1
#define CLUSTER_RECORD_ASSIGNMENT_VERSION 1 /* of the three kinds that assign replicas */
/* Only for records with the leader epoch of a deleted topic, which need level 17. */
#define CLUSTER_RECORD_DELETED_EPOCH_VERSION 1
/* Written into snapshots from CLUSTER_LEVEL_SAFE_DEFAULTS on. */
#define CLUSTER_RECORD_FEATURES_SNAPSHOT_VERSION 1

/* Maximum memory for the arrays of a decoded record. */
#define CLUSTER_RECORD_DECODED_BYTES(length) (4096 + (size_t)(length)*32)

/* Writes the kind and version that precede the body. */
void cluster_record_begin(struct wire_writer *writer, enum cluster_record_kind kind);
void cluster_record_begin_version(struct wire_writer *writer, enum cluster_record_kind kind,
                                  int16_t version);

/* Enclose a record of a snapshot: begin reserves space for the length, which end fills in. */
size_t cluster_record_frame_begin(struct wire_writer *writer);
void cluster_record_frame_end(struct wire_writer *writer, size_t position);

/* Writes a whole BROKER_REGISTERED record, which logs and snapshots share. */
void cluster_record_write_broker(struct wire_writer *writer, const struct cluster_broker *broker,
                                 const struct uuid *cluster_id, const struct uuid *founding_id);

/* Writes a whole BROKER_LEAVING record. */
void cluster_record_write_leaving(struct wire_writer *writer, uint32_t broker_id, bool is_leaving);
/* Writes a whole BROKER_DRAINED record. */
void cluster_record_write_drained(struct wire_writer *writer, uint32_t broker_id,
                                  enum cluster_drain drain);

#endif
