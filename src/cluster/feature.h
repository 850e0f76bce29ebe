/* SPDX-License-Identifier: Apache-2.0
 *
 * feature.h -- the feature levels of a cluster: which formats and messages its brokers may use.
 *
 * A level rises only when every broker has shown that it supports the new one, and never falls.
 * This build never acts below a feature's level_min, even where an old controller log has recorded
 * a lower level or none (docs/internals/design/formats.md).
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
#define CLUSTER_LEVEL_FLOOR 16 /* the newest level of the release before */
#define CLUSTER_LEVEL_SAFE_DEFAULTS 17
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
};

extern const struct cluster_feature_row cluster_feature_table[CLUSTER_FEATURES];

/* Returns CLUSTER_FEATURES when this build does not know the name. */
enum cluster_feature cluster_feature_find(struct wire_string name);
/* Returns the level at which this broker acts. */
int16_t cluster_feature_level(const struct cluster_metadata *metadata,
                              enum cluster_feature feature);
/* Returns the level in the controller log, or 0 without one.  In an old cluster that is below
 * level_min, until the first broker registers with a leader of this build. */
int16_t cluster_feature_recorded_level(const struct cluster_metadata *metadata,
                                       enum cluster_feature feature);
/* Returns true when the partition was created below level 17.  A broker that did not derive the
 * timestamps of batch headers from their records may then have led it. */
bool cluster_group_predates_true_times(const struct cluster_metadata *metadata,
                                       uint64_t raft_group_id);
/* Returns a number that grows with every change of a level. */
int64_t cluster_features_epoch(const struct cluster_metadata *metadata);

/* Writes the record that raises each feature to its level.  Returns false and writes nothing when
 * no level is above the recorded one. */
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
