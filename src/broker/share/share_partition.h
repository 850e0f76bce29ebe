/* SPDX-License-Identifier: Apache-2.0
 *
 * share_partition.h -- a share-partition at the leader of its partition: joins the window of one
 * share group (share/window.h) to the log and to __share_group_state.
 *
 *     LOADING -> READY -> DELETING -> gone
 *           `-> ABSENT -^ (a fetch or an order has asked for a state)
 *                     `-> DELETING
 *
 * A share-partition lives for one term of its leader.  Events only mark it as due.  At the end of
 * the turn it then serves orders and waiting fetches, and begins one write for all changes.
 *
 * Locality: the shard of the partition.
 *
 * Private: other folders use share_fetch.h and share_offset_call.h.
 */
#ifndef BROKER_SHARE_SHARE_PARTITION_H
#define BROKER_SHARE_SHARE_PARTITION_H

#include "broker/partition/partition_observer.h"
#include "broker/partition/record_read.h"
#include "broker/partition/time_search.h"
#include "broker/share/share_fetch.h"
#include "broker/share/share_offset_call.h"
#include "broker/state/line_limit.h"
#include "share/table.h"

/* Outlasts the election of a share coordinator. */
#define SHARE_SAVE_WAIT_NS (10 * NS_PER_SECOND)
#define SHARE_UNPARKINGS_MAX 4

enum share_phase { SHARE_LOADING, SHARE_ABSENT, SHARE_READY, SHARE_DELETING, SHARE_GONE };

/* The share-partitions of a shard.  Made with the first one. */
struct share_shard {
    struct broker_shard *shard;
    struct map groups; /* id -> struct share_group */
    struct list partitions;
    struct list due;
    struct io_timer gauges_timer;
    struct line_limit lines;
    struct share_claim claim;   /* for the fetch that is being served */
    struct map indexed_batches; /* share_trim.c */
    size_t indexed_bytes;
    int64_t deferred_count;
    int64_t sequence;       /* of the newest store */
    uint32_t pending_count; /* share-partitions that are not freed, and a creation of the topic */
    bool is_creating_topic;
};

struct share_group {
    struct wire_string id;
    struct map partitions; /* Raft group id -> struct share_partition */
    char id_bytes[];
};

struct share_partition {
    struct list_node node;
    struct list_node due;
    struct partition_observer observer;
    struct broker_shard *shard;
    struct share_group *group; /* NULL when gone, as is partition */
    struct partition *partition;
    uint64_t raft_group_id;
    struct partition_lead lead;
    enum share_phase phase;
    bool is_wanted;  /* a fetch or an order needs a state */
    bool is_placing; /* the log is searched for the first start offset */
    bool reads_committed;
    bool has_fetched;    /* a member has, since the last note of the hold */
    bool is_unreadable;  /* the last read for a fetch has failed */
    uint32_t read_count; /* reads of the log, which keep a share-partition that is gone */
    struct share_window window;
    uint64_t first_version; /* fixes the start offset; nothing is delivered until it is saved */
    int32_t state_epoch;    /* 0: no state; changes with each reset */
    int64_t created_ms;
    int64_t placed_ms;      /* with is_placing: the time of by_timestamp, or INT64_MAX */
    int64_t grace_ms;       /* see struct share_configs */
    int64_t hold_repeat_ms; /* share_holds_follow() proposes nothing before this time */
    int64_t record_bytes;   /* mean size of the records that were read last */
    uint64_t due_ns;        /* records wait for a fetch's min_bytes until then; 0: none waits */
    struct io_timer timer;
    struct list saves;   /* struct share_wait, by ascending version */
    struct list fetches; /* struct share_wait, longest waiting first */
    struct list orders;  /* share_orders.c */
    /* The last orders that released parked records, newest first. */
    struct share_unparking {
        int64_t id;
        int32_t count;
    } unparkings[SHARE_UNPARKINGS_MAX];
    struct time_search find;
    struct share_store {
        struct share_call call;
        enum share_store_action action;
        struct buf *record; /* key and value; NULL: no store is in flight */
        int32_t key_bytes;
        uint64_t version;
        uint32_t expected_waits; /* for which the next write lingers */
        int64_t linger_end_ms;
    } store;
    struct share_oldest {
        struct record_read read;
        int64_t start_offset; /* for which the search runs or ran */
        int64_t timestamp_ms; /* -1: none */
        bool is_reading;
        bool is_found;
    } oldest;
    struct dead_letters *dead_letters; /* NULL: none are being written */
    int64_t dead_letters_retry_ms;
    int64_t dead_letters_offset; /* at which the next round begins */
    enum share_obstacle dead_letters_obstacle;
    int64_t deferred_count;  /* its part of the shard's */
    struct share_keys *keys; /* NULL without the order of keys */
    struct share_call members_call;
    bool asks_for_members;
};

/* ---- share_partition.c ---- */

/* Returns NULL unless the share-partition exists on this shard. */
struct share_partition *share_partition_find(struct broker_shard *shard,
                                             struct wire_string group_id, uint64_t raft_group_id);
/* Also makes a missing one.  Returns NULL unless this broker leads the partition. */
struct share_partition *share_partition_open(struct broker_shard *shard,
                                             struct wire_string group_id, uint64_t raft_group_id);
struct share_configs share_partition_configs(const struct share_partition *share);
/* Brings share->lead up to date.  Returns false when the term has ended. */
bool share_partition_leads(struct share_partition *share);
/* Gives the window the time, the configs and the log's start.  Call this before the window is used,
 * and share_partition_mark_due() after it has changed. */
void share_partition_refresh(struct share_partition *share);
void share_partition_mark_due(struct share_partition *share);
/* Begins a new state at the offset. */
void share_partition_begin(struct share_partition *share, int64_t start_offset);
/* Ends all waits with the error, and frees the share-partition. */
void share_partition_drop(struct share_partition *share, enum wire_error error);
/* Ends a read of the log.  Returns false when the share-partition is gone, and may then free it. */
bool share_partition_end_read(struct share_partition *share);
/* Returns the end of the offsets that the group's isolation level shows. */
int64_t share_partition_visible_end(const struct share_partition *share);
/* Returns the offsets to read for a fetch, or an empty span.  member 0: any member. */
struct share_span share_partition_offer(const struct share_partition *share, uint64_t member,
                                        int64_t records_max);
/* Returns true when the state is loaded, and offers nothing. */
bool share_partition_is_drained(const struct share_partition *share, uint64_t member);
/* Returns true when the share coordinator has not taken a write for SHARE_SAVE_WAIT_NS. */
bool share_partition_cannot_save(const struct share_partition *share);
/* Returns true when all changes are saved.  Otherwise wakes the wait when they are, or with
 * REQUEST_TIMED_OUT. */
bool share_partition_await_save(struct share_partition *share, struct share_wait *wait);

/* ---- share_store.c ---- */

/* Replaces the store in flight, if there is one. */
void share_store_start(struct share_partition *share, enum share_store_action action);
/* Begins a write if one is due.  Returns the time at which to call again, or INT64_MAX. */
int64_t share_store_write_changes(struct share_partition *share);
void share_store_cancel(struct share_partition *share);

/* ---- share_orders.c ---- */

void share_orders_serve(struct share_partition *share);
/* has_no_state: the state is deleted or was never made, which fulfils some orders. */
void share_orders_end(struct share_partition *share, enum wire_error error, bool has_no_state);

/* ---- share_gauges.c ---- */

void share_gauges_start(struct share_shard *shares);
/* Moves the window's totals into the shard's counters, and logs drops. */
void share_gauges_add_totals(struct share_partition *share);
struct share_progress share_progress_of(const struct share_partition *share);
/* Allows one line a minute for each group and cause. */
bool share_may_log(const struct share_partition *share, const char *cause);

/* ---- share_holds.c ---- */

/* Gives a new state its hold on retention, and follows the config that turns the hold off. */
void share_holds_follow(struct share_partition *share);
/* Call this when the state is deleted. */
void share_holds_remove(struct share_partition *share);
/* Returns the time until retention drops unfinished records, or -1 when none is overdue. */
int64_t share_holds_grace_left_ms(const struct share_partition *share);

/* ---- share_locks.c ---- */

/* Asks the group's coordinator whether the members of inherited locks are still there. */
void share_locks_check(struct share_partition *share);
void share_locks_cancel(struct share_partition *share);
/* Sends the item's acknowledgements to the present leader, and wakes item->save.  Returns false
 * when it cannot.  The owner may cancel item->forward instead. */
bool share_locks_forward(const struct share_scatter *request, struct share_item *item);
/* Returns false unless the member has inherited locks for all forwarded acknowledgements. */
bool share_locks_acknowledge(struct share_partition *share, uint64_t member,
                             struct wire_bytes forwarded);

/* ---- share_keys.c ---- */

/* Gives the window the keys that it needs, or begins to read them. */
void share_keys_supply(struct share_partition *share);
bool share_keys_are_due(const struct share_partition *share);
bool share_keys_are_unreadable(const struct share_partition *share);
/* No read may be under way. */
void share_keys_free(struct share_partition *share);

/* ---- share_trim.c ---- */

/* May replace a single batch by one that has only the records of the span. */
void share_trim(struct share_partition *share, const struct wire_batch *head,
                struct share_span span, struct log_fetched *fetched);
/* Returns the end of the gap that compaction has left at this offset of the first fetched batch.
 * Returns the offset itself if it has a record, or if the batch is beyond a limit. */
int64_t share_trim_gap_end(struct share_partition *share, const struct wire_batch *head,
                           const struct log_fetched *fetched, int64_t offset);
void share_trim_forget(struct share_shard *shares);

/* ---- dead_letters.c ---- */

void dead_letters_write(struct share_partition *share);
void dead_letters_cancel(struct share_partition *share);

#endif
