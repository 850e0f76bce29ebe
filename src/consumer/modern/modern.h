/* SPDX-License-Identifier: Apache-2.0
 *
 * modern.h -- groups of the consumer protocol (KIP-848), in which the coordinator assigns.
 *
 * Kafka's tools show their type as "consumer".  The code calls them modern, as Kafka's does, and
 * the others classic.  They live in the table of consumer.h and follow its rules for requests.
 * The requests of consumer.h serve their offsets and their classic members.
 *
 * Locality: the shard of the partition.
 */
#ifndef CONSUMER_MODERN_MODERN_H
#define CONSUMER_MODERN_MODERN_H

#include "consumer/hosts.h"

#define MODERN_EPOCH_JOIN 0
#define MODERN_EPOCH_LEAVE (-1)
#define MODERN_EPOCH_AWAY (-2) /* a static member leaves and will come back */

/* ---- The host ---- */

/* A run of the assignor. */
struct modern_job;
/* Any thread may call this function. */
void modern_job_run(struct modern_job *job);
/* Gives a job back after its run, also when the table is gone.  The group takes the result at its
 * next heartbeat. */
void modern_job_return(struct modern_job *job);

/* Call this once, before the table leads.  Without it, the table only keeps modern records. */
void modern_set_host(struct consumer_table *table, const struct modern_host *host);

/* ---- ConsumerGroupHeartbeat ---- */

struct modern_topic_partitions {
    struct uuid topic_id;
    struct wire_string topic; /* only in views */
    int32_t *partitions;
    int32_t partition_count;
};

struct modern_assignment {
    struct modern_topic_partitions *topics;
    int32_t topic_count; /* -1: null */
};

/* The name must hold until modern_heartbeat() returns. */
typedef void modern_topic_found(void *collector, struct wire_string topic);

/* The caller has checked the feature group.version, and the permissions on the group and on topics.
 * The table checks everything else.  Null, or -1, means that a field has not changed. */
struct modern_heartbeat {
    struct wire_string group_id;
    struct wire_string member_id;
    int32_t member_epoch;
    struct wire_string instance_id;
    struct wire_string rack;
    int32_t rebalance_timeout_ms;
    const struct wire_string *topics;
    int32_t topic_count;
    struct wire_string pattern; /* empty: none any more */
    struct wire_string assignor;
    struct modern_assignment owned;
    struct wire_string client_id;
    struct wire_string client_host;
    bool brings_member_id; /* from version 1 on, the client makes its own id (KIP-1082) */
    /* Calls found for each topic whose whole name matches and that this client may describe.
     * Returns NULL, or why the pattern is invalid; that text lives as long as the request.  Called
     * only from inside modern_heartbeat(), for a new pattern or after the metadata has changed.
     * A caller that needs time refuses the pattern, and submits this struct again with the topics.
     */
    const char *(*match_topics)(struct modern_heartbeat *heartbeat, struct wire_string pattern,
                                modern_topic_found *found, void *collector);
    struct arena *arena;
    void (*done)(struct modern_heartbeat *heartbeat);
    void *context;

    enum wire_error error;
    const char *error_message;             /* or NULL */
    struct wire_string response_member_id; /* null after an error */
    int32_t response_epoch;
    int32_t interval_ms;
    struct modern_assignment assignment; /* null: not changed */
    /* The table's: metadata version at the first match_topics; begins as 0. */
    uint64_t match_version;
};
void modern_heartbeat(struct consumer_table *table, struct modern_heartbeat *heartbeat);

/* ---- OffsetFetch ---- */

/* Returns NONE, or why a member may not fetch offsets.  Tools send no member id and the epoch -1.
 */
enum wire_error modern_fetch_check(const struct consumer_table *table, struct wire_string group_id,
                                   struct wire_string member_id, int32_t member_epoch);

/* ---- ConsumerGroupDescribe ---- */

struct modern_member_view {
    struct wire_string id;
    struct wire_string instance_id;
    struct wire_string rack;
    int32_t epoch;
    struct wire_string client_id;
    struct wire_string client_host;
    struct wire_string *topics;
    int32_t topic_count;
    struct wire_string pattern;
    struct modern_assignment assignment; /* without deleted topics, as is target */
    struct modern_assignment target;
    bool is_classic;
};

struct modern_group_view {
    const char *error_message; /* or NULL */
    const char *state;         /* "Empty", "Assigning", "Reconciling", "Stable" */
    int32_t epoch;
    int32_t assignment_epoch;
    const char *assignor;
    struct modern_member_view *members;
    int32_t member_count;
};
/* Copies into arena what view points to.  Returns GROUP_ID_NOT_FOUND for an unknown or classic
 * group, UNKNOWN_SERVER_ERROR when the arena is exhausted, or as consumer_group_check() does. */
enum wire_error modern_describe(const struct consumer_table *table, struct wire_string group_id,
                                struct arena *arena, struct modern_group_view *view);

#endif
