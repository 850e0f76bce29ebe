/* SPDX-License-Identifier: Apache-2.0
 *
 * replica.h -- the Raft manager of a shard: it hosts the shard's groups, runs them once in each
 * turn of the loop, and exchanges their messages with other brokers.
 *
 * In each turn the manager collects the effects of all groups that something happened to.  Their
 * writes go to the log stream in one submit, and all messages to one broker leave in one frame.
 * Committed entries are applied.  Heartbeats of all groups share the frames.
 *
 * States of a group:
 *
 *     ABSENT -> STARTING -> RUNNING -> STOPPING -> ABSENT
 *                   |           |          `-> DELETING -> TOMBSTONED
 *                   |           `-> FAILED   (disk error or damage: not served, its files stay)
 *                   `-> FAILED
 *
 * A damaged replica that runs serves what is whole.  Once its group has removed it from the
 * members, its directory is moved aside, never deleted, and an empty replica joins in its place
 * (quarantine.c).
 *
 * A deletion makes a tombstone durable before it unlinks the first file.  A tombstone names a whole
 * group, or one placement of a replica and all earlier ones.  A placement numbers the data of
 * a replica on this broker: the owner gives a higher number to a replica that is added again.  A
 * deleted group or placement never starts again, and its late messages are dropped.
 *
 * Not here: topics, Kafka, sockets (the owner hands in connected, authenticated streams).
 *
 * Locality: one manager for each shard; every call on that shard unless marked "may block".
 */
#ifndef REPLICA_REPLICA_H
#define REPLICA_REPLICA_H

#include "base/counter.h"
#include "base/shared_limit.h"
#include "base/uuid.h"
#include "io/shard.h"
#include "io/stream.h"
#include "log/disk_costs.h"
#include "log/log.h"
#include "raft/membership.h"
#include "replica/applier.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct replica_manager;
struct replica_group;

#define REPLICA_DESCRIPTION_BYTES_MAX 1024
#define REPLICA_PLACEMENT_NONE UINT32_MAX /* above every placement */

struct replica_manager_options {
    struct shard *shard;
    /* Holds groups/ and tombstones/; borrowed for the manager's lifetime. */
    const char *data_directory;
    uint32_t broker_id;
    /* Stamped into every group directory; a directory of another cluster is refused. */
    struct uuid cluster_id;
    uint32_t heartbeat_ms;
    uint32_t election_ms;              /* default 500; the timeout is drawn from [n, 2n) */
    uint64_t learner_bytes_per_second; /* for the backlog of all learners; 0: no bound */
    /* The managers of a broker share these five.  NULL: this manager is alone, or has no limit. */
    _Atomic uint64_t *learner_due_ns; /* when the rate has paid for all sends so far */
    struct log_disk_costs *disk_costs;
    struct shared_limit *unflushed_limit;
    struct shared_limit *unsent_limit;
    struct shared_limit *cache_limit;
    uint64_t scrub_bytes_per_second; /* rate at which the scrubber reads; 0: no scrubbing */
    uint64_t scrub_interval_ms;      /* minimum time between the starts of two passes */
    uint32_t open_files_max;         /* descriptors of all logs (io/file_pool.h); 0: no pool */
    uint64_t frame_bytes_max;        /* the limit of other brokers; 0: none */
    /* Time for which the news of a partition's commit may wait for another frame to its follower.
     */
    uint32_t commit_notice_ms;
    /* Reports, once, that a write or sync failed: nothing more can become durable, and the process
     * must end. */
    void (*disk_failed)(void *owner, int result);
    /* Asked on the worker thread before a group is opened.  False refuses the group with
     * REPLICA_NO_FILES; group 1 is opened all the same.  NULL: always true. */
    bool (*are_files_left)(void);
    /* Returns true once the format of the data directory lets `commit-checkpoint` mark the replicas
     * that are their group's only voter.  May be NULL. */
    bool (*may_mark_only_voters)(void *owner);
    /* Asks for a stream to a broker, unless there is one.  May be NULL. */
    void (*peer_wanted)(void *owner, uint32_t broker_id);
    void *owner;
};

enum replica_result {
    REPLICA_OK,
    REPLICA_INVALID_GROUP_ID, /* id 0: "invalid raft group ID" */
    REPLICA_ALREADY_RUNNING,  /* "Raft group already running" */
    REPLICA_NOT_RUNNING,      /* "Raft group not running" */
    REPLICA_DELETED,          /* tombstoned: "Raft group was deleted" */
    REPLICA_SUPERSEDED,       /* a later placement of the replica runs here */
    REPLICA_FOREIGN,          /* the directory belongs to another cluster or broker */
    REPLICA_DAMAGED,          /* the log is damaged */
    REPLICA_DISK_FAILED,
    REPLICA_NO_FILES, /* the process has no file descriptor left; try again later */
    REPLICA_NOT_LEADER,
    REPLICA_NOT_READY, /* leader without a committed entry of its term */
    REPLICA_FULL,      /* too many uncommitted or unflushed bytes; try again after proposable() */
    REPLICA_BUSY,
    REPLICA_BAD_REQUEST,
    REPLICA_TOO_LARGE, /* the log or a follower would refuse the batch */
};

/* Returns the sentence for log lines and responses. */
const char *replica_result_text(enum replica_result result);

/* Returns the shard that hosts a group: a fixed function of the id, which is > 0.  Shard 0 hosts
 * group 1. */
uint32_t replica_shard_of_group(uint64_t raft_group_id, uint32_t shard_count);
/* Shards of two brokers can share groups when their numbers differ by a multiple of the result. */
uint32_t replica_shard_stride(uint32_t shard_count, uint32_t other_shard_count);

/* Creates groups/ and tombstones/ and reads the tombstones.  May block.  Returns NULL, with a
 * message in error, on failure. */
struct replica_manager *replica_manager_new(const struct replica_manager_options *options,
                                            char *error, size_t error_size);
/* Frees the manager.  Every group must be absent (see replica_manager_stop). */
void replica_manager_free(struct replica_manager *manager);

/* Changes options.learner_bytes_per_second. */
void replica_set_learner_rate(struct replica_manager *manager, uint64_t bytes_per_second);

/* Calls visit for every valid group directory of this shard without a tombstone, and finishes
 * deletions that a crash interrupted.  May block; call it before the loop runs. */
void replica_manager_scan(struct replica_manager *manager,
                          void (*visit)(uint64_t raft_group_id, const uint8_t *description,
                                        size_t description_length, void *context),
                          void *context);

/* While set, followers accept no data from their leaders, because the disk is nearly full.  Group 1
 * is exempt, and so are essential appliers, transaction markers and the writes of consensus itself.
 */
void replica_manager_refuse_data(struct replica_manager *manager, bool refuses);
/* Lets these followers still take so many bytes of uncommitted batches, until the next call.  A
 * leader that knows their refusal sends only those that stand before a control entry. */
void replica_manager_allow_reserve(struct replica_manager *manager, uint64_t bytes);
/* See log_stream_recycle(). */
void replica_manager_recycle_segments(struct replica_manager *manager, uint64_t recycle_ms);
/* See log_stream_advance_ages(). */
void replica_manager_advance_ages(struct replica_manager *manager, uint64_t lead_ms);

/* While set, the replicas here campaign one election timeout later, so that others win if they can.
 */
void replica_manager_defer_campaigns(struct replica_manager *manager, bool defers);

/* ---- Starting and stopping groups ---- */

struct replica_group_spec {
    uint64_t raft_group_id;
    uint32_t placement;             /* of this replica; 0: founding member */
    struct raft_membership members; /* founding voters, the same on every replica (join = false) */
    bool join;                      /* the replica starts empty, and a running group adds it */
    uint32_t first_candidate;       /* founding voter that leads first if it can (raft.h) */
    uint32_t skipped_terms;         /* by the first election (raft.h) */
    struct applier *applier;
    struct log_options log;
    const void *description; /* returned by a later scan; at most REPLICA_DESCRIPTION_BYTES_MAX */
    size_t description_length;
    uint64_t snapshot_bytes; /* applied bytes between two applier snapshots; 0: only at a stop */
    /* Set for the controller, which does not need the log before a snapshot. */
    bool drop_prefix_after_snapshot;
};

/* Opens or creates the group off the loop.  done is called exactly once, never from inside this
 * function.  The members in an existing directory take precedence over those of the spec. */
void replica_group_start(struct replica_manager *manager, const struct replica_group_spec *spec,
                         void (*done)(void *context, enum replica_result result,
                                      struct replica_group *group),
                         void *context);

/* Stops a group; its applier gets a last leadership_changed() and no further call.  With
 * delete_data, the group gets a tombstone and its directory is removed.  An absent group gets a
 * tombstone as well, so that a start that arrives late is refused. */
void replica_group_stop(struct replica_manager *manager, uint64_t raft_group_id, bool delete_data,
                        void (*done)(void *context, enum replica_result result), void *context);

/* Deletes the replica that runs here if its placement is not above the given one.  This
 * placement and all earlier ones can never start again.  The result is SUPERSEDED, and nothing
 * changes, when a later placement runs. */
void replica_group_remove(struct replica_manager *manager, uint64_t raft_group_id,
                          uint32_t placement,
                          void (*done)(void *context, enum replica_result result), void *context);

/* ---- Damage ---- */

/* Returns true when the group's data here is damaged: the replica runs and serves what is whole, or
 * it has failed. */
bool replica_group_is_damaged(struct replica_manager *manager, uint64_t raft_group_id);
/* Returns true when the group is damaged and no quarantine of it has failed before. */
bool replica_group_may_be_quarantined(struct replica_manager *manager, uint64_t raft_group_id);
/* Returns true when the errno of a failed read means damage, and false when the read may succeed
 * later. */
bool replica_read_met_damage(int result);
/* Reports damage in the group's log that the owner met, in a fetch or a scrub.  A leader transfers
 * its leadership. */
void replica_group_report_damage(struct replica_group *group, const char *reason);
/* Stops serving a running replica whose log is not that of its group from this offset on.  The
 * replica counts as damaged, and its quarantine raises a lasting alarm (diverged.h). */
void replica_group_report_divergence(struct replica_group *group, uint64_t offset,
                                     const char *reason);
#define REPLICA_OFFSET_UNKNOWN UINT64_MAX
bool replica_group_has_diverged(struct replica_manager *manager, uint64_t raft_group_id);
/* Returns true for a damaged replica that its group does not count on: it has diverged, or has no
 * vote and lags behind its leader's compaction. */
bool replica_group_may_go_at_once(struct replica_manager *manager, uint64_t raft_group_id);
/* Stops a damaged replica, moves its directory to groups/<id>.damaged-<n>, and puts an empty
 * replica that must join in its place.  The owner then starts that one.  Call this only when the
 * group's committed membership no longer has this replica: until then its copy may be the one that
 * counts.  done is called once.  Its result is REPLICA_DAMAGED when too many damaged directories
 * exist already, and nothing was moved; REPLICA_NOT_RUNNING when the replica may not be
 * quarantined; REPLICA_DISK_FAILED when the disk failed, which disk_failed() reports too. */
void replica_group_quarantine(struct replica_manager *manager, uint64_t raft_group_id,
                              const void *description, size_t description_length,
                              void (*done)(void *context, enum replica_result result),
                              void *context);

/* Transfers the leadership of all groups that this broker leads, where another voter is connected,
 * then stops all groups. */
void replica_manager_stop(struct replica_manager *manager, void (*done)(void *context),
                          void *context);

struct replica_group *replica_group_find(struct replica_manager *manager, uint64_t raft_group_id);
bool replica_group_is_running(struct replica_manager *manager, uint64_t raft_group_id);
/* Returns "absent", "starting", "running", "failed", "stopping", "deleting" or "tombstoned". */
const char *replica_group_state_text(struct replica_manager *manager, uint64_t raft_group_id);
/* Returns the next running group.  Begin with position 0. */
struct replica_group *replica_group_next(struct replica_manager *manager, size_t *position);
/* Returns the next failed group.  Only replica_group_view() accepts such groups. */
struct replica_group *replica_group_next_failed(struct replica_manager *manager, size_t *position);

/* ---- Use of a group ---- */

/* Proposes one record batch of record_span offsets.  Its head must be writable, because this
 * function stamps base offset and leader epoch.  After REPLICA_OK the batch stands at *base_offset,
 * and the applier reports the outcome: committed() with high_watermark > base_offset, or
 * leadership_changed(). */
enum replica_result replica_propose(struct replica_group *group, struct buf *buf, uint8_t *batch,
                                    size_t batch_length, uint32_t record_span,
                                    uint64_t *base_offset);
/* Proposes to delete everything before the offset on every replica, for good.  The offset is not
 * above the high watermark; the entry takes no Kafka offset.  After REPLICA_OK the applier reports
 * the outcome: start_moved() once log_start_offset() has reached the offset, or
 * leadership_changed().  Retention removes the files later. */
enum replica_result replica_propose_start(struct replica_group *group, uint64_t start_offset);
/* Proposes a note, which takes no Kafka offset.  The
 * payload is copied, and its length fits (log_note_length_fits).  After REPLICA_OK the applier
 * reports the outcome: note(), or leadership_changed(). */
enum replica_result replica_propose_note(struct replica_group *group, const uint8_t *payload,
                                         size_t length);
/* Lets a leader's applier hear proposable() soon.  For owners that must not propose now, because
 * some group is applying. */
void replica_request_proposable(struct replica_group *group);
enum replica_result replica_propose_membership(struct replica_group *group,
                                               const struct raft_membership *membership);
/* Calls done once.  confirmed is true when this broker was the leader at some moment after the
 * call. */
void replica_read_barrier(struct replica_group *group, void (*done)(void *context, bool confirmed),
                          void *context);
enum replica_result replica_transfer_leadership(struct replica_group *group, uint32_t node_id);

/* Must follow every change that the owner makes to the log's start (retention, DeleteRecords).  The
 * change becomes durable with this turn. */
void replica_log_changed(struct replica_group *group);
/* Moves the start of this replica's log up to the offset, but not beyond the high watermark. */
void replica_raise_start(struct replica_group *group, uint64_t start_offset);

/* Takes an applier snapshot off the loop, if anything was applied since the last one.  Retention
 * drops only entries that a snapshot covers. */
void replica_take_snapshot(struct replica_group *group);

/* Returns the offset of the oldest applier snapshot from which an applier may still start, here or
 * on a follower.  Returns 0 while a snapshot is being written, sent or received, and UINT64_MAX
 * when there is none, so that every applier starts with the first entry. */
uint64_t replica_oldest_snapshot_offset(const struct replica_group *group);

uint64_t replica_group_id(const struct replica_group *group);
uint32_t replica_group_placement(const struct replica_group *group);
/* Drops all messages to this group from earlier placements of the node's replica from now on.
 * Call this before the node becomes a member: the new replica lacks the entries that the earlier
 * one acknowledged. */
void replica_group_expect(struct replica_group *group, uint32_t node_id, uint32_t placement);
struct log *replica_group_log(struct replica_group *group);
/* Returns the Kafka offset below which everything is committed, applied and durable here, and may
 * be shown to consumers. */
uint64_t replica_high_watermark(const struct replica_group *group);
struct applier_leadership replica_leadership(const struct replica_group *group);
/* Returns true when the replica was started with join = true and may not vote yet (joined.c). */
bool replica_group_is_joining(const struct replica_group *group);
/* Gives a replica in doubt its vote back if its log names no other voter.  The log may be an older
 * copy, so the caller must know from elsewhere that the group has no other replica. */
void replica_group_trust_as_only_replica(struct replica_group *group);

struct replica_member_view {
    uint32_t node_id;
    bool is_voter;
    bool is_active;
    uint64_t match_index; /* leader only, else 0 */
    uint64_t lag_indexes; /* leader only, else 0 */
    /* Leader only: time since the last message from the member, and since it last had the leader's
     * whole log.  UINT64_MAX: unknown, or not since this leader was elected. */
    uint64_t heard_ns_ago;
    uint64_t caught_up_ns_ago;
};

struct replica_group_view {
    uint64_t raft_group_id;
    const char *applier_name;
    /* "leader", "follower", "candidate", "pre-candidate", "learner", or "failed", where all fields
     * below are 0. */
    const char *role;
    uint32_t leader;
    uint64_t term;
    uint64_t first_index;
    uint64_t last_index;
    uint64_t saved_index;
    uint64_t commit_index;
    uint64_t applied_index;
    uint64_t log_start_offset;
    uint64_t high_watermark;
    uint64_t log_end_offset;
    uint64_t size_bytes;
    uint32_t membership_version; /* of the members below (raft_membership) */
    bool is_membership_committed;
    uint32_t member_count;
    struct replica_member_view members[RAFT_MEMBERS_MAX];
};
void replica_group_view(const struct replica_group *group, struct replica_group_view *view);

/* See raft_set_observers(). */
void replica_group_set_observers(struct replica_group *group, const uint32_t *broker_ids,
                                 uint32_t count);
/* Fills in the leader's view of an observer.  Returns false when the broker is none. */
bool replica_group_view_observer(const struct replica_group *group, uint32_t broker_id,
                                 struct replica_member_view *observer);

/* ---- Peers ---- */

#define REPLICA_PEER_WINDOW_BYTES_MAX (32u << 20)

/* Sets the payload that all groups together may have in flight to a broker, as that broker has told
 * it.  0: the broker refuses data.  A new stream begins with the maximum. */
void replica_peer_set_window(struct replica_manager *manager, uint32_t broker_id, uint64_t bytes);
/* Returns the number of brokers that have lately sent payload to this manager. */
uint32_t replica_sender_count(const struct replica_manager *manager);
/* Calls peer_wanted() for the other members of all running groups. */
void replica_want_members(struct replica_manager *manager);
/* Returns true when a group here has lately sent a message to the broker, or tried to. */
bool replica_peer_is_in_use(struct replica_manager *manager, uint32_t broker_id);
/* Returns true for a few seconds after an append to or from the broker, its attachment, or its
 * silence. */
bool replica_peer_is_busy(struct replica_manager *manager, uint32_t broker_id);

/* Attaches a connected, authenticated stream to a broker.  The manager sends its frames on it until
 * the detach; the caller remains the owner. */
void replica_peer_attach(struct replica_manager *manager, uint32_t broker_id,
                         struct io_stream *stream);
/* Detaches a stream that is closed or closing.  process_gone tells that the peer's process ended
 * (connection reset or refused), so that followers of its groups can start an election at once. */
void replica_peer_detach(struct replica_manager *manager, uint32_t broker_id, bool process_gone);

/* Handles a frame from a broker: the body of a RaftFrame request, which stands in buf.  Items for
 * other shards are skipped.  Returns false when the frame is malformed; the caller then closes the
 * connection. */
bool replica_receive_frame(struct replica_manager *manager, uint32_t from_broker, struct buf *buf,
                           const uint8_t *frame, size_t length);

/* Late messages to tombstoned or absent groups count as dropped; they are no error. */
struct replica_stats {
    struct counter frames_sent;
    struct counter frames_received;
    struct counter messages_sent;
    struct counter messages_received;
    struct counter messages_dropped;
    /* Members of groups here that were silent for an election timeout. */
    struct counter peers_missed;
    struct counter elections_won;
    struct counter groups_running;
    struct counter groups_leading;
    struct counter groups_leaderless;
    struct counter groups_failed;
    struct counter groups_damaged; /* of the running ones */
    struct counter corrupt_reads;  /* reads that met damage in a group's log */
    struct counter replicas_quarantined;
    struct counter diverged_directories; /* a gauge */
    struct counter replicas_rejoined;    /* empty replicas that got their vote back */
    struct counter scrubbed_bytes;
    struct counter scrub_damage_found;
    struct counter scrub_passes; /* passes over all groups of this shard */
    /* wall-clock time at which the latest pass ended; 0: none yet */
    struct counter scrub_last_pass_ms;
    struct counter turn_us_max;
};
const struct replica_stats *replica_stats(const struct replica_manager *manager);
/* Returns how long the running flush of this shard has not finished another file, or 0 when no
 * flush runs. */
uint64_t replica_flush_waits_ns(const struct replica_manager *manager);
const struct log_stream_stats *replica_log_stats(const struct replica_manager *manager);

#endif
