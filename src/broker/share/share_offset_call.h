/* SPDX-License-Identifier: Apache-2.0
 *
 * share_offset_call.h -- initializes, describes, resets or deletes the state of one share group in
 * one partition, or releases its parked records.
 *
 * The call goes to the partition's leader, wherever it is, because only the leader writes this
 * state.  A successful call is flushed on a majority.  The first call creates __share_group_state.
 * The state of a deleted topic needs no call: its coordinator removes it.
 *
 * Locality: any shard; done runs on the shard that has started the call.
 */
#ifndef BROKER_SHARE_SHARE_OFFSET_CALL_H
#define BROKER_SHARE_SHARE_OFFSET_CALL_H

#include "broker/share/share_message.h"
#include "share/outcome.h"
#include "wire/cursor.h"

/* The numbers are those of TellShares. */
enum share_offset_action {
    /* Fixes the start offset by share.auto.offset.reset.  Changes nothing when there is a state. */
    SHARE_OFFSET_INITIALIZE,
    SHARE_OFFSET_DESCRIBE,
    /* Forgets all deliveries, and begins at start_offset.  Makes the state if there is none. */
    SHARE_OFFSET_RESET,
    /* Succeeds also when there is no state. */
    SHARE_OFFSET_DELETE,
    /* Applies the acknowledgements in state to the inherited locks of a member. */
    SHARE_OFFSET_ACKNOWLEDGE,
    /* Gives parked records new attempts.  Needs CLUSTER_LEVEL_SAFE_DEFAULTS. */
    SHARE_OFFSET_UNPARK,
};

/* A share-partition as its leader sees it.  Without a state, the numbers are -1 and the counts 0.
 */
struct share_progress {
    int64_t start_offset;  /* the oldest unfinished record, or the next one to come */
    int64_t lag;           /* unfinished offsets below the high watermark that are not parked */
    int64_t oldest_ms;     /* timestamp of the first of them, some seconds ago; -1: none */
    int64_t grace_left_ms; /* until retention drops unfinished records; -1: none is overdue */
    int32_t leader_epoch;
    int32_t acquired;  /* records that members hold */
    int32_t retrying;  /* records that wait for another attempt */
    int32_t archiving; /* records that wait for the dead-letter topic */
    int32_t parked;    /* records that wait for an operator */
    struct share_outcomes outcomes;
    enum share_obstacle obstacle;
};

/* Visits the loaded share-partitions that the shard leads. */
void share_progress_walk(struct broker_shard *shard,
                         void (*visit)(struct wire_string group_id, uint64_t raft_group_id,
                                       const struct share_progress *progress, void *context),
                         void *context);

/* Embedded in its owner, which fills in the fields up to done and leaves the struct in place. */
struct share_offset_call {
    enum share_offset_action action;
    struct wire_string group_id; /* 1 to INT16_MAX bytes; borrowed until the call ends */
    uint64_t raft_group_id;      /* of the partition (topic_place_group()) */
    int64_t start_offset;        /* for SHARE_OFFSET_RESET; not negative */
    /* For SHARE_OFFSET_RESET, borrowed: empty, or a valid state (share/records.h) whose finished
     * records and delivery counts the new one takes over. */
    struct wire_bytes state;
    struct arena
        *state_arena; /* for SHARE_OFFSET_DESCRIBE: gets the state, if it fits; may be NULL */
    uint64_t member;  /* for SHARE_OFFSET_ACKNOWLEDGE */
    /* For SHARE_OFFSET_UNPARK: the most records to release, and afterwards their number. */
    int32_t unpark_count;
    /* For SHARE_OFFSET_UNPARK: lets the leader recognize a repeat after a lost answer; 0: none. */
    int64_t unpark_id;
    bool is_added; /* for SHARE_OFFSET_INITIALIZE: a new state begins at offset 0 */
    /* Called once, within eight seconds, and never from inside share_offset_call_start().  Errors:
     *   NONE
     *   UNKNOWN_TOPIC_OR_PARTITION  the topic is deleted
     *   POLICY_VIOLATION            share_state_bytes_max leaves no room for another state
     *   INVALID_RECORD_STATE        the member does not hold the records
     *   COORDINATOR_NOT_AVAILABLE   no response in time; the action may still take effect */
    void (*done)(struct share_offset_call *call, enum wire_error error);
    struct share_progress progress; /* after the action, with NONE */
    /* Private: */
    struct share_call call;
    uint64_t deadline_ns;
    int32_t state_epoch;
};

/* The owner must end its calls before the shard's services are freed. */
void share_offset_call_start(struct broker_shard *shard, struct share_offset_call *call);
/* Ends a started call without calling done.  Harmless for a call that has ended. */
void share_offset_call_cancel(struct share_offset_call *call);

#endif
