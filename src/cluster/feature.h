/* SPDX-License-Identifier: Apache-2.0
 *
 * feature.h -- the feature levels of a cluster: which formats and messages its brokers may use.
 *
 * A cluster without a record about a feature is at the feature's lowest level.  A level rises only
 * when every broker has shown that it supports the new one, and never falls
 * (docs/internals/design/formats.md).
 *
 * Locality: the shard that owns the copy of the metadata.
 */
#ifndef CLUSTER_FEATURE_H
#define CLUSTER_FEATURE_H

#include "cluster/cluster.h"

enum cluster_feature {
    CLUSTER_FEATURE_FLOTILLA,    /* formats on disk and in the controller log */
    CLUSTER_FEATURE_GROUP,       /* protocols of consumer groups */
    CLUSTER_FEATURE_TRANSACTION, /* protocols of transactions */
    CLUSTER_FEATURE_SHARE,       /* share groups */
    CLUSTER_FEATURE_STREAMS,     /* groups of Kafka Streams */
    CLUSTER_FEATURES,
};

/* The levels of CLUSTER_FEATURE_FLOTILLA. */
#define CLUSTER_LEVEL_FIRST 1
#define CLUSTER_LEVEL_WRITE_AHEAD 2
#define CLUSTER_LEVEL_TRANSACTIONS 2 /* and groups of the consumer protocol */
#define CLUSTER_LEVEL_LOSS_DETECTION 3
#define CLUSTER_LEVEL_QUEUES 4    /* share groups, streams groups and delayed messages */
#define CLUSTER_LEVEL_ARCHIVE 5   /* mirror topics, back-ups and tiered storage */
#define CLUSTER_LEVEL_REGISTRY 6  /* the schema registry and schema validation */
#define CLUSTER_LEVEL_RECOVERY 7  /* a recovery skips group ids */
#define CLUSTER_LEVEL_BALANCE 8   /* drained brokers, explicit assignments, more than 16 brokers */
#define CLUSTER_LEVEL_OWNERSHIP 9 /* the claim on the archive */
#define CLUSTER_LEVEL_BACKUP_DEFAULTS 10 /* a manifest has the defaults of topics */
#define CLUSTER_LEVEL_ORIGINS 11         /* of mirrored commits and promoted topics */
#define CLUSTER_LEVEL_SHARE_LOCKS 12     /* stored locks and outcomes of queues, share.ordering */
#define CLUSTER_LEVEL_RECYCLING 13       /* recycled segments */
#define CLUSTER_LEVEL_FOUNDING_ID 14     /* a random id beside a chosen cluster id */
#define CLUSTER_LEVEL_GENERATIONS 15     /* of a data directory, one for each other broker */
#define CLUSTER_LEVEL_WITNESSES 16       /* the same, one for each other data directory */
#define CLUSTER_LEVEL_SAFE_DEFAULTS 17   /* see docs/internals/design/formats.md */
#define CLUSTER_LEVEL_NEWEST CLUSTER_LEVEL_SAFE_DEFAULTS

/* The levels of the other features mean what they mean in Kafka. */
#define CLUSTER_GROUP_CONSUMER_PROTOCOL 1      /* KIP-848 */
#define CLUSTER_TRANSACTION_FLEXIBLE_RECORDS 1 /* tagged fields in __transaction_state */
#define CLUSTER_TRANSACTIONS_V2 2              /* KIP-890: an epoch for each transaction */
#define CLUSTER_SHARE_GROUPS 1                 /* KIP-932 */
#define CLUSTER_SHARE_DEAD_LETTERS 2           /* KIP-1191 */
#define CLUSTER_STREAMS_GROUPS 1               /* KIP-1071 */

/* A feature and the levels that this build supports.  Level 0 means off, as in Kafka. */
struct cluster_feature_row {
    const char *name;
    int16_t level_min;
    int16_t level_max;
    int16_t formats_needed; /* the level of CLUSTER_FEATURE_FLOTILLA that turning it on needs */
};

extern const struct cluster_feature_row cluster_feature_table[CLUSTER_FEATURES];

/* Returns CLUSTER_FEATURES when this build does not know the name. */
enum cluster_feature cluster_feature_find(struct wire_string name);
int16_t cluster_feature_level(const struct cluster_metadata *metadata,
                              enum cluster_feature feature);
/* Returns true when the partition was created below level 17.  A broker that did not derive the
 * timestamps of batch headers from their records may then have led it. */
bool cluster_group_predates_true_times(const struct cluster_metadata *metadata,
                                       uint64_t raft_group_id);
/* Returns a number that grows with every change of a level. */
int64_t cluster_features_epoch(const struct cluster_metadata *metadata);

/* Writes the record that raises each feature to its level.  Returns false and writes nothing when
 * no level is above the present one. */
bool cluster_features_write_raise(const struct cluster_metadata *metadata,
                                  const int16_t levels[CLUSTER_FEATURES],
                                  struct wire_writer *record);

/* ---- Planning an operator's request ---- */

/* The numbers are those of UpdateFeatures. */
enum cluster_feature_direction {
    CLUSTER_FEATURE_UPGRADE = 1,
    CLUSTER_FEATURE_SAFE_DOWNGRADE = 2,
    CLUSTER_FEATURE_UNSAFE_DOWNGRADE = 3,
};

struct cluster_feature_update {
    struct wire_string name;
    int16_t level;
    int8_t direction; /* enum cluster_feature_direction, unchecked */
};

/* The levels that a running process of a broker supports, by its own word. */
struct cluster_feature_support {
    uint32_t broker_id;
    struct uuid incarnation;
    int16_t level_max[CLUSTER_FEATURES];
};

struct cluster_feature_request {
    const struct cluster_feature_update *updates;
    size_t update_count;
    const struct cluster_feature_support *supports; /* of the brokers that respond now */
    size_t support_count;
};

/* Accepts all updates or none.  A higher level needs the support of every broker that responds, and
 * a response from the registered process of every registered broker.  The record stays empty when
 * no level changes. */
void cluster_plan_update_features(const struct cluster_metadata *metadata,
                                  const struct cluster_feature_request *request,
                                  struct wire_writer *record, struct cluster_problem *problem);

#endif
