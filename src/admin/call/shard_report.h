/* SPDX-License-Identifier: Apache-2.0
 *
 * shard_report.h -- reports of one shard: its groups, its replicas without a vote, and on shard 0
 * the cluster.
 *
 * The shard copies plain values in its own turn; the asking thread formats them.
 *
 * Locality: shard_report_ask() on the admin thread; nothing here is shared while it is written.
 */
#ifndef ADMIN_CALL_SHARD_REPORT_H
#define ADMIN_CALL_SHARD_REPORT_H

#include "broker/broker.h"
#include "broker/fitness/vote_census.h"
#include "broker/peer/peer_profile.h"
#include "broker/state/fitness.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define SHARD_REPORT_WAIT_MS 1000

struct group_report {
    struct replica_group_view view;
    char topic[CLUSTER_TOPIC_NAME_BYTES_MAX +
               1]; /* "" for the controller group, and while the metadata is not loaded */
    uint32_t partition;
};

struct broker_report {
    struct cluster_broker broker;
    enum fitness fitness;
    uint64_t transferable_count; /* partitions that it leads, and that have other replicas */
    bool is_live;
    uint64_t replica_count; /* replicas that are being added or removed included */
    uint64_t leader_count;
    bool is_voter; /* has a vote in the controller group, as far as this broker knows */
    /* The last response of another broker about its replicas without a vote. */
    bool has_told_votes;
    int32_t replicas_without_vote; /* VOTES_UNKNOWN: the broker has no metadata yet */
    struct peer_profile profile;   /* zero: this broker has never reached the other one */
};

/* Parts of a report.  A request without any part only checks that the shard answers. */
enum report_part {
    REPORT_GROUPS = 1,
    REPORT_VOTES = 2,
    REPORT_CLUSTER = 4, /* shard 0 only */
};

struct shard_report {
    unsigned int parts; /* enum report_part */
    struct group_report *groups;
    size_t group_count;
    bool metadata_is_loaded;
    uint32_t controller_leader;
    struct uuid cluster_id;
    int16_t feature_levels[CLUSTER_FEATURES];
    struct vote_census votes; /* zero while the metadata is not loaded */
    struct broker_report *brokers;
    size_t broker_count;
    size_t topic_count;
    size_t partition_count;
    size_t leaderless_partition_count;
};

/* Asks the shard for these parts and waits.  Returns NULL when the shard did not answer within
 * wait_ms.  The caller frees the report. */
struct shard_report *shard_report_ask(struct broker_shard *shard, unsigned int parts,
                                      uint32_t wait_ms);
void shard_report_free(struct shard_report *report); /* accepts NULL */

#endif
