/* SPDX-License-Identifier: Apache-2.0
 *
 * manager.h -- the state of a manager, for the files of this module.
 *
 * Locality: one shard.
 */
#ifndef REPLICA_MANAGER_H
#define REPLICA_MANAGER_H

#include "base/list.h"
#include "base/map.h"
#include "io/file_pool.h"
#include "io/loop.h"
#include "replica/commit_checkpoint.h"
#include "replica/due.h"
#include "replica/frame.h"
#include "replica/group.h"
#include "replica/heartbeats.h"
#include "replica/peer.h"
#include "replica/replica.h"
#include "replica/scrubber.h"
#include "replica/send_window.h"
#include "replica/snapshot_budget.h"
#include "replica/tombstones.h"

#define REPLICA_TICK_NS 10000000ull

/* Maximum number of groups that one work on the worker thread opens, and that it closes. */
#define REPLICA_OPEN_CLOSE_BATCH 32
/* The same for groups that are opened in bulk. */
#define REPLICA_OPEN_BULK 1024

/* A callback that runs at the end of the turn, because its caller is still inside the call. */
struct replica_response {
    struct list_node node;
    void (*start_done)(void *context, enum replica_result result, struct replica_group *group);
    void (*stop_done)(void *context, enum replica_result result);
    void *context;
    enum replica_result result;
    struct replica_group *group;
};

/* The work that opens and closes groups off the loop.  Only one runs at a time. */
struct replica_open_close {
    struct io_work work;
    struct list opens;  /* of struct replica_open */
    struct list closes; /* of struct replica_close */
    int sync_result;    /* of the syncs that the opens share */
    bool is_running;
};

struct replica_manager {
    struct replica_manager_options options;
    struct io_loop *loop;
    uint32_t shard;
    uint32_t shard_count;
    struct io_turn_hook hook;
    struct io_timer tick_timer;
    uint64_t hook_ns; /* time of the turn in which the hook last ran */
    struct map groups;
    struct replica_tombstones tombstones;
    struct commit_checkpoint *checkpoint;
    struct map peers;
    /* The peers of the map in an array, because each turn reads them often. */
    struct replica_peer **peers_all;
    uint32_t peer_count;
    struct replica_due due;
    uint64_t heartbeat_due_ticks; /* next heartbeat frame (heartbeats.c) */
    /* Earliest tick at which a peer may be silent for too long (heartbeats.c). */
    uint64_t silence_due_ticks;
    struct replica_stats stats;

    /* Work of the turn. */
    struct list dirty;
    struct list applying;
    struct list retiring;   /* groups that left RUNNING in this turn */
    struct list installing; /* of struct replica_install */
    struct list responses;
    struct list decided_barriers; /* barriers to be answered at the end of the turn */
    struct log_stream *stream;
    struct log_write *writes;
    uint32_t write_count;
    uint32_t write_capacity;
    bool is_in_apply;
    bool is_in_hook;
    uint64_t *changed; /* ids of groups led here that changed (in_sync.h) */
    uint32_t changed_count;
    uint32_t changed_capacity;
    struct replica_frame_reader reader;
    struct list spare_sends; /* of struct replica_send */

    /* Sends to learners are spread over time (learner_rate.h). */
    struct list learner_sends; /* of struct replica_send that wait for their time */
    uint64_t learner_due_ns;   /* time of the next send */
    struct io_timer learner_timer;
    uint32_t learner_reads; /* running reads that the rate has not paid for yet */

    struct send_window_loan large_window;
    /* Effects of one group that feed the core again, and so wait for their release (turn.c). */
    struct raft_send *sends;
    uint32_t send_capacity;
    uint32_t *snapshots;
    uint32_t snapshot_capacity;

    /* Memory (back_pressure.h). */
    struct limit_account unflushed;
    struct limit_account unsent;
    struct limit_account cached;
    struct list awaiting_room; /* groups, the longest waiting first */

    /* Opening and closing. */
    struct list opens_waiting;      /* of struct replica_open */
    struct list closes_waiting;     /* groups */
    struct list tombstones_waiting; /* groups whose tombstone the next flush writes */
    struct list tombstones_writing; /* groups whose tombstone the running flush writes */
    struct replica_open_close open_close;
    struct io_file_pool *files; /* NULL: none */
    uint32_t works;             /* pending flushes and works that point to the manager */

    /* Stopping all groups. */
    bool is_stopping;
    bool is_transferring;
    /* Time after which groups are closed without their last writes; 0: no limit. */
    uint64_t hurry_from_ns;
    struct io_timer stop_timer;
    void (*stop_done)(void *context);
    void *stop_context;

    struct replica_snapshot_budget snapshot_budget;
    struct replica_scrubber scrubber;
    struct replica_diverged_watch diverged_watch;
    struct map quarantine_failed; /* ids of groups whose quarantine failed */
    bool refuses_data;            /* see replica_manager_refuse_data() */
    uint64_t reserve_bytes;       /* see replica_manager_allow_reserve() */
    bool defers_campaigns;
    bool has_disk_failed;
    uint64_t next_transfer_id;
};

uint64_t replica_now_ticks(const struct replica_manager *manager);
/* Makes sure that the turn hook runs soon, because it has work. */
void replica_manager_wake(struct replica_manager *manager);
/* Reports to the owner, once, that the disk has failed for good. */
void replica_manager_disk_failed(struct replica_manager *manager, int result);
/* Continues the stop of the manager after a group ended or lost its leadership. */
void replica_manager_stop_progress(struct replica_manager *manager);

/* ---- responses.c ---- */

void replica_respond_start(struct replica_manager *manager,
                           void (*done)(void *context, enum replica_result result,
                                        struct replica_group *group),
                           void *context, enum replica_result result, struct replica_group *group);
void replica_respond_stop(struct replica_manager *manager,
                          void (*done)(void *context, enum replica_result result), void *context,
                          enum replica_result result);
void replica_responses_give(struct replica_manager *manager);

/* ---- barriers.c ---- */

/* Calls the callbacks of decided barriers, at the end of the turn. */
void replica_barriers_respond(struct replica_manager *manager);

/* ---- open_close.c ---- */

/* One group to be opened: the request, and the worker's result. */
struct replica_open {
    struct list_node node;
    struct replica_manager *manager;
    struct replica_group *group;
    void (*done)(void *context, enum replica_result result, struct replica_group *group);
    void *context;
    struct log_options log_options;
    struct replica_group_record record; /* first as requested, then as found on disk */
    uint32_t floor;                     /* minimum placement that may start */
    uint32_t first_candidate;           /* broker id; see struct replica_group_spec */
    uint32_t skipped_terms;             /* see struct replica_group_spec */
    bool has_run_here;                  /* the commit checkpoint has an entry of the group */
    uint64_t snapshot_index_min;        /* as this entry says */
    bool is_in_doubt;                   /* as this entry says */

    enum replica_result result;
    bool is_bulk; /* opened with many others */
    struct log *log;
    struct log_found found;
    struct io_file *record_file;      /* a new record that is not synced yet, or NULL */
    int sync_result;                  /* of the record */
    struct replica_snapshot snapshot; /* envelope NULL: none */
    bool was_damaged;                 /* an earlier run has found damage */
    char error[256];
};

/* One group to be closed, and to be removed when is_delete is set. */
struct replica_close {
    struct list_node node;
    struct replica_manager *manager;
    struct replica_group *group;
    struct log *log;                  /* NULL: not open */
    struct replica_snapshot snapshot; /* envelope NULL: none to write */
    /* Record of the replica that takes this one's place, owned by the group; NULL: none. */
    struct replica_group_record *successor;
    struct commit_checkpoint_entry last_entry; /* with a successor; zero: none */
    uint64_t hurry_from_ns;                    /* same as the manager's */
    bool is_delete;
    bool is_aside; /* the directory was renamed and must be removed */
    enum replica_result result;
    int error;
    int quarantine_error; /* errno of the disk while the successor took the group's place, or 0 */
};

/* Makes the pool for the files of all logs. */
void replica_open_files_begin(struct replica_manager *manager);
/* Starts the work when groups wait and none runs. */
void replica_open_close_submit(struct replica_manager *manager);
/* Returns true when so many groups are opened with syncs of the whole file system. */
bool replica_opens_are_bulk(const struct replica_manager *manager, uint32_t count);
/* These functions run off the loop (group_open.c, group_stop.c).  The first returns the negative
 * errno of a failed sync that must end the broker, or 0. */
int replica_opens_run(struct replica_manager *manager, struct list *opens);
void replica_closes_run(struct list *closes);
/* These functions run on the loop again (group_start.c, group_stop.c). */
void replica_open_done(struct replica_open *open);
void replica_close_done(struct replica_close *close);
/* Creates the request to close a group that nothing holds any more. */
struct replica_close *replica_close_new(struct replica_group *group);

/* ---- group_stop.c ---- */

/* Continues the deletions whose tombstones are durable, or with result < 0 never will be. */
void replica_stop_tombstones_saved(struct replica_manager *manager, int result);

#endif
