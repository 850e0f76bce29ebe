/* SPDX-License-Identifier: Apache-2.0
 *
 * hosts.h -- the functions that the broker supplies for groups that are not classic.
 *
 * The table holds these hosts for all its groups.  modern/modern.h and share/share.h set them.
 */
#ifndef CONSUMER_HOSTS_H
#define CONSUMER_HOSTS_H

#include "consumer/assignor/assignor.h"
#include "consumer/consumer.h"

struct modern_job;
struct share_task;

/* A topic in the cluster's metadata.  Its pointers hold until the call into the table ends. */
struct modern_topic {
    struct uuid id;
    struct wire_string name;
    int32_t partition_count;
    const void *handle; /* the host's */
};

/* Broker configs with the group's own configs laid over them. */
struct modern_settings {
    int32_t session_timeout_ms;
    int32_t heartbeat_interval_ms;
    int32_t assignment_interval_ms; /* least time between two target assignments (KIP-1263) */
    int32_t members_max;
    enum assignor default_assignor; /* wins unless more members name another */
    bool may_upgrade;               /* a classic group with members may become modern */
    bool may_downgrade;             /* a modern group with only classic members becomes classic */
    int32_t initial_delay_ms;       /* streams: time that an empty group waits for more members */
    int32_t standby_count;          /* streams: standby tasks for each stateful task */
};

struct modern_host {
    /* Returns 0 until the metadata is loaded.  Afterwards the number rises at least with every
     * change of topics, replicas, racks or permissions.  Every heartbeat calls this and
     * get_settings. */
    uint64_t (*metadata_version)(void *owner);
    void (*get_settings)(void *owner, struct wire_string group_id, enum consumer_group_type type,
                         struct modern_settings *settings);
    /* Both return false when there is no such topic. */
    bool (*topic_by_name)(void *owner, struct wire_string name, struct modern_topic *topic);
    bool (*topic_by_id)(void *owner, const struct uuid *id, struct modern_topic *topic);
    /* Gives the rack of a partition's replica number 0, 1, ...: null when its broker has none.
     * Returns false after the last replica. */
    bool (*replica_rack)(void *owner, const struct modern_topic *topic, int32_t partition,
                         int32_t replica, struct wire_string *rack);
    /* Tells why a member was removed against its will, for the broker's log. */
    void (*member_expelled)(void *owner, struct wire_string group_id, struct wire_string member_id,
                            const char *reason);
    /* Returns true when the host runs the job and gives it back later; otherwise the table runs it
     * at once.  size: the partitions plus the subscriptions.  May be NULL. */
    bool (*start_job)(void *owner, struct modern_job *job, size_t size);
    void *owner;
};

struct share_host {
    void (*start_task)(void *owner, struct share_task *task);
    /* The host must not touch the task afterwards. */
    void (*cancel_task)(void *owner, struct share_task *task);
    void *owner;
};

#endif
