/* SPDX-License-Identifier: Apache-2.0
 *
 * partition_state.h -- the state of a partition, and the functions that its files call in each
 * other.
 *
 * States: STARTING -> RUNNING -> STOPPING -> gone.  A partition serves requests while it is RUNNING
 * and leads.
 *
 * Invariants: a waiting item is in at most one list.  commits ascends by last offset, because
 * offsets are assigned in order.  Produce items wait only where this broker leads or is taking
 * over.
 *
 * Locality: the shard of the group.
 *
 * Private: also for the folders of features.  Others use partition.h and partition_scatter.h.
 */
#ifndef BROKER_PARTITION_PARTITION_STATE_H
#define BROKER_PARTITION_PARTITION_STATE_H

#include "base/list.h"
#include "broker/partition/partition.h"
#include "broker/partition/partition_feature.h"
#include "broker/partition/partition_scatter.h"
#include "broker/partition/partition_transactions.h"
#include "producer/producer.h"
#include "replica/applier.h"

enum partition_state { PARTITION_STARTING, PARTITION_RUNNING, PARTITION_STOPPING };

struct archive_list;
struct attachment;
struct partition_stopping;

/* Committed offsets without records. */
struct empty_run {
    uint64_t first_offset;
    uint64_t end_offset;
};

struct partition {
    struct applier applier;
    struct broker_shard *shard;
    struct partition_spec spec;
    struct topic_rules rules;
    bool knows_rules; /* false: they are the defaults, as the metadata lacks the topic */
    enum partition_state state;
    struct partition_stopping
        *stopping; /* a stop in progress, or one that waits for the start; else NULL */
    struct replica_group *group; /* from RUNNING on */
    struct applier_leadership leadership;
    uint64_t leads_since_ns; /* start of this broker's newest leadership */
    struct producer_table *producers;
    struct partition_transactions transactions;
    struct attachment *attachments; /* its features; NULL: none */
    bool is_internal;
    bool needs_snapshot_tail; /* a snapshot without one is invalid; set by the tail's feature */
    /* Compaction may remove tombstones below this offset (tombstone_floor.h).  Known since the
     * start. */
    uint64_t tombstone_floor;
    /* Identifies this copy of the data.  Changes at each start, and when a leader's snapshot
     * replaces the data. */
    uint64_t copy_id;
    uint64_t saved_offset; /* offsets below are flushed here */
    struct list commits;   /* produce items that wait for the majority (acks=-1) */
    struct list saves;     /* produce items that wait for this broker's flush (acks=1) */
    struct list held; /* produce items that are not appended yet: they wait for space in the log, or
                         for the leader to be ready */
    uint64_t held_bytes;       /* Invariant: the sum of their batches */
    uint64_t held_bytes_max;   /* beyond this limit, batches are refused for the moment */
    uint64_t leader_checks;    /* numbers the checks of the leadership (partition_append.c) */
    const char *held_message;  /* explains a timeout while a feature holds the line up; else NULL */
    struct list fetches;       /* fetch items that wait for data */
    uint64_t fetch_pass;       /* the shard's last one that has read here */
    uint32_t fetch_pass_items; /* items of that pass that name this partition */
    struct list offsets;       /* offset items that wait for a leader that takes over */
    struct list deletes;       /* delete items that wait for the log's start to move */
    struct list observers;     /* partition_observer.h */
    struct partition_traffic traffic;
    struct traffic_mark {
        uint64_t time_ns;
        uint64_t bytes;
    } traffic_marks[2];                 /* the older one first; see partition_load() */
    size_t producer_bytes;              /* as counted in the shard's account */
    struct archive_list *tier;          /* the remote tier (partition_tier.h); NULL: never tiered */
    const struct remote_reader *remote; /* is set before there is a remote tier */
    uint64_t evicted_offset;            /* see partition_evict_below() */
    struct empty_run empty_run;         /* see partition_fetch() */
};

/* Returns the partition that an item names, or NULL when no replica of it runs here. */
static inline struct partition *partition_of_item(const struct scatter_item *item)
{
    return partition_find(scatter_item_shard(item), item->raft_group_id);
}

/* Returns NONE when this broker may serve requests for the item, else NOT_LEADER_OR_FOLLOWER and
 * the leader. */
enum wire_error partition_leads(const struct partition *partition, struct scatter_item *item);
/* Returns true when the replica runs and its log may be looked at. */
bool partition_shows_log(const struct partition *partition);
/* Returns true while this broker is elected but not ready: entries of earlier leaders must be
 * committed and applied first. */
bool partition_takes_over(const struct partition *partition);
/* Compares the leader epoch that the client knows with this broker's (KIP-320).  -1: the client
 * knows none. */
enum wire_error partition_check_epoch(const struct partition *partition, int32_t epoch,
                                      struct scatter_item *item);

/* Finds the largest epoch up to the given one, and its end offset here (KIP-101, KIP-320).  For an
 * epoch older than the log, these are the epoch itself and the log's start.  Returns false when the
 * epoch is newer than this leader's, or is none. */
bool partition_epoch_end(const struct partition *partition, int32_t epoch, int32_t *epoch_found,
                         int64_t *end_offset);

/* Returns the replicated state in a new buf. */
struct buf *partition_snapshot_write(struct partition *partition);
/* Fills an empty state.  Returns false when the content is not valid; reset the state then. */
bool partition_snapshot_restore(struct partition *partition, const uint8_t *content, size_t length);

/* Complete the items that waited for the committed or the flushed offset to move, or for space. */
void partition_complete_committed(struct partition *partition, uint64_t high_watermark);
void partition_complete_saved(struct partition *partition);
/* Returns the retriable error with which the leader refuses batches for lack of space or of
 * replicas in sync, or NONE. */
enum wire_error partition_check_replicas(const struct partition *partition, bool needs_all,
                                         const char **message);
/* Updates the shard's account after a change of the producer table. */
void partition_count_producers(struct partition *partition);
/* Adds the batch to the traffic of the partition and of its shard. */
void partition_count_appended(struct partition *partition, const struct wire_batch *batch);
/* Proposes a borrowed batch of a feature, past all checks.  Returns the offset behind the batch, or
 * 0 when the log takes none now. */
uint64_t partition_propose_own(struct partition *partition, struct buf *batch);
/* Lets a feature's admit() append other bytes for the same offsets.  Takes over the reference. */
void produce_item_replace_batch(struct produce_item *item, struct buf *batch);
/* Appends or refuses waiting batches, as far as possible now. */
void partition_append_held(struct partition *partition);
/* Forgets silent producers.  wall_ms: the time for deletions by age; 0: unknown. */
void partition_expire_producers(struct partition *partition, int64_t wall_ms);
/* Call these when the leadership is lost. */
void partition_fail_produces(struct partition *partition);
void partition_fail_deletes(struct partition *partition);
/* Call this when the log's start has moved. */
void partition_complete_deletes(struct partition *partition);
/* Call this when the high watermark or the leadership has changed. */
void partition_wake_fetches(struct partition *partition);
/* partition_wake_fetches() ends with this. */
void partition_notify_observers(struct partition *partition);
/* Call this when the leadership has changed.  Finds the offsets for waiting requests, or answers
 * with the leader. */
void partition_find_offsets(struct partition *partition);

#endif
