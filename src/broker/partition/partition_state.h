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
 * Private: other folders use partition.h and partition_scatter.h.
 */
#ifndef BROKER_PARTITION_PARTITION_STATE_H
#define BROKER_PARTITION_PARTITION_STATE_H

#include "base/list.h"
#include "broker/partition/partition.h"
#include "broker/partition/partition_mirror.h"
#include "broker/partition/partition_scatter.h"
#include "broker/partition/partition_transactions.h"
#include "log/compaction.h"
#include "producer/producer.h"
#include "replica/applier.h"

enum partition_state { PARTITION_STARTING, PARTITION_RUNNING, PARTITION_STOPPING };

struct tier_rules {
    bool is_enabled;            /* remote.storage.enable */
    bool copies;                /* not remote.log.copy.disable */
    struct log_retention local; /* local.retention.* */
    struct log_retention lag;   /* the segments that this would drop are due for upload */
};

/* The topic's configs as numbers, looked up once for each change. */
struct partition_rules {
    bool is_known; /* the rules are the topic's; false: defaults, as the metadata lacks the topic */
    bool is_mirror; /* the topic has a mirror.source */
    bool log_append_time;
    bool delays; /* the topic has a delay.target */
    int64_t delay_ms;
    int compression; /* enum wire_compression; -1: as the producer chose */
    int compression_level;
    bool deletes_old; /* retention deletes whole segments; false where only compaction may delete */
    bool compacts;    /* cleanup.policy says compact */
    struct log_compaction_rules compaction;
    int64_t message_bytes_max;
    size_t record_bytes_max; /* of a record in a compressed batch, decompressed */
    int64_t timestamp_before_max_ms;
    int64_t timestamp_after_max_ms;
    uint32_t insync_replicas_min;
    struct log_retention retention;
    bool tiers; /* tier.is_enabled, and this broker can do it */
    struct tier_rules tier;
    struct log_options log;
};

struct archive_list;
struct delay_forwarder;
struct delay_progress;
struct hosted_table;
struct partition_stopping;
struct tier_leader;
struct tombstone_proof;

struct partition {
    struct applier applier;
    struct broker_shard *shard;
    struct partition_spec spec;
    struct partition_rules rules;
    enum partition_state state;
    bool is_foreign;
    struct partition_stopping
        *stopping; /* a stop in progress, or one that waits for the start; else NULL */
    struct replica_group *group; /* from RUNNING on */
    struct applier_leadership leadership;
    uint64_t leads_since_ns; /* start of this broker's newest leadership */
    struct producer_table *producers;
    struct partition_transactions transactions;
    struct hosted_table *hosted;  /* of an internal topic only, else NULL */
    uint64_t compaction_retry_ns; /* after a failed compaction: earliest time of the next */
    bool is_pinned;               /* by a back-up, from pinned_offset on (partition_pin.h) */
    uint64_t pinned_offset;
    /* Compaction may remove tombstones below this offset (tombstone_floor.h).  Known since the
     * start. */
    uint64_t tombstone_floor;
    struct tombstone_proof *tombstone_proof; /* NULL while there is nothing to prove */
    /* Identifies this copy of the data.  Changes at each start, and when a leader's snapshot
     * replaces the data. */
    uint64_t copy_id;
    uint64_t saved_offset; /* offsets below are flushed here */
    struct list commits;   /* produce items that wait for the majority (acks=-1) */
    struct list saves;     /* produce items that wait for this broker's flush (acks=1) */
    struct list held; /* produce items that are not appended yet: they wait for space in the log, or
                         for the leader to be ready */
    uint64_t held_bytes;           /* Invariant: the sum of their batches */
    uint64_t held_bytes_max;       /* beyond this limit, batches are refused for the moment */
    uint64_t leader_checks;        /* numbers the checks of the leadership (partition_append.c) */
    struct list_node subject_wait; /* linked while a held batch waits for the registry */
    struct list fetches;           /* fetch items that wait for data */
    uint64_t fetch_pass;           /* the shard's last one that has read here */
    uint32_t fetch_pass_items;     /* items of that pass that name this partition */
    struct list offsets;           /* offset items that wait for a leader that takes over */
    struct list deletes;           /* delete items that wait for the log's start to move */
    struct list observers;         /* partition_observer.h */
    struct partition_traffic traffic;
    struct archive_list *tier;       /* the applied list of objects; NULL: never tiered */
    struct tier_leader *tier_leader; /* on the leader of a tiered partition, else NULL */
    int64_t tier_probed_offset;      /* end of the newest object that this replica has found */
    bool is_probing_tier;
    struct partition_mirror mirror;
    int64_t delay_stamp_ms;                  /* time of the newest batch of a delay topic */
    struct delay_progress *delay_progress;   /* the newest applied one; NULL: none */
    struct delay_forwarder *delay_forwarder; /* on the leader of a delay topic, else NULL */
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

/* Complete the items that waited for the committed or the flushed offset to move, or for space. */
void partition_complete_committed(struct partition *partition, uint64_t high_watermark);
void partition_complete_saved(struct partition *partition);
/* Returns the retriable error with which the leader refuses batches for lack of space or of
 * replicas in sync, or NONE. */
enum wire_error partition_check_replicas(const struct partition *partition, bool needs_all,
                                         const char **message);
/* Adds the batch to the traffic of the partition and of its shard. */
void partition_count_appended(struct partition *partition, const struct wire_batch *batch);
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
