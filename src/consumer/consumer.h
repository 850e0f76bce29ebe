/* SPDX-License-Identifier: Apache-2.0
 *
 * consumer.h -- consumer groups: their members, assignments and committed offsets.
 *
 * A group belongs to one partition of __consumer_offsets (cluster/internal_topic.h).  A
 * consumer_table is the state of one such partition.  The state has two layers, kept and live.
 *
 * The kept layer is the content of the partition's log: the newest metadata records of each group,
 * the newest committed offset of each of its topic partitions, and those of open transactions.
 * Every replica applies the log and has the same kept layer, which is also the whole snapshot.  The
 * live layer holds sessions, rebalances and waiting members.  Only the coordinator has it.  A
 * replica that begins to lead makes it from the kept layer with fresh sessions, so members of a
 * lost coordinator continue.  A replica that stops leading drops it.
 *
 * modern.h has the groups of KIP-848.  States of a classic group (KIP-62, KIP-134, KIP-345,
 * KIP-394):
 *
 *     EMPTY -> PREPARING_REBALANCE -> COMPLETING_REBALANCE -> STABLE
 *                 ^       |  ^                 |                |
 *                 |       v  `-----------------+----------------'
 *                 `---- EMPTY        DEAD: deleted, or all that was kept has expired
 *
 * Does no I/O and reads no clock.  The host sets the time, appends records and reports the results.
 * Locality: the shard of the partition.
 */
#ifndef CONSUMER_CONSUMER_H
#define CONSUMER_CONSUMER_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/list.h"
#include "base/uuid.h"
#include "wire/coordinator_write.h"
#include "wire/cursor.h"
#include "wire/error.h"

#include <stdbool.h>
#include <stdint.h>

struct consumer_table;
struct consumer_group;

struct consumer_limits {
    int32_t session_timeout_min_ms;
    int32_t session_timeout_max_ms;
    int32_t initial_rebalance_delay_ms; /* time that a new group waits for more members */
    int32_t members_max;
    int32_t offset_metadata_length_max; /* UTF-16 units, as Kafka counts */
    int64_t offsets_retention_ms; /* of a group without members, or a topic not subscribed to */
    uint32_t record_bytes_max;    /* maximum size of a batch of the partition */
    uint64_t offsets_bytes_max;   /* commits may not add to this many offsets_bytes; 0: no limit */
};

/* State of a partition in the cluster's metadata. */
enum consumer_partition_state {
    CONSUMER_PARTITION_ABSENT,
    CONSUMER_PARTITION_PRESENT,
    CONSUMER_PARTITION_UNSURE, /* the metadata is not loaded yet */
};

struct consumer_host {
    /* Appends a batch, takes over a reference to it, and calls write->done exactly once, but never
     * from inside this call. */
    void (*append)(void *owner, struct buf *batch, struct coordinator_write *write);
    /* Writes a new unique id of 36 characters and a final NUL. */
    void (*unique_id)(void *owner, char text[37]);
    /* Finds a partition by the name of its topic.  When PRESENT, topic_id gets the id of the topic
     * that has this name now. */
    enum consumer_partition_state (*find_partition)(void *owner, struct wire_string topic,
                                                    int32_t partition, struct uuid *topic_id);
    void *owner;
};

/* kinds/kind_table.h makes a table.  Requires that no request waits: call consumer_table_follow()
 * first if the table led. */
void consumer_table_free(struct consumer_table *table);

/* ---- What is kept ---- */

/* Applies one committed batch of the partition, in log order.  Ignores and counts records of
 * unknown kinds, such as those of newer group types. */
void consumer_table_apply(struct consumer_table *table, const uint8_t *batch, size_t length);
void consumer_table_snapshot_write(const struct consumer_table *table, struct buf **content);
/* Returns false and leaves the table empty when the bytes are invalid. */
bool consumer_table_snapshot_restore(struct consumer_table *table, const uint8_t *content,
                                     size_t length);
void consumer_table_reset(struct consumer_table *table);

/* ---- Leading ---- */

/* Sets the monotonic and the wall-clock time in milliseconds.  Call this before any call below;
 * now_ms never falls. */
void consumer_table_set_time(struct consumer_table *table, int64_t now_ms, int64_t wall_ms);
/* Makes this replica the coordinator.  It must have applied everything that was committed before.
 */
void consumer_table_lead(struct consumer_table *table);
/* Ends that, and responds to all waiting requests with NOT_COORDINATOR.  The host must have failed
 * all writes before. */
void consumer_table_follow(struct consumer_table *table);
bool consumer_table_leads(const struct consumer_table *table);
/* Ends expired sessions and rebalances.  The host calls this about ten times a second while it
 * leads. */
void consumer_table_tick(struct consumer_table *table);
/* Writes tombstones for offsets of deleted topics.  The host calls this soon after the deletion of
 * a topic, and soon after the table begins to lead. */
void consumer_table_forget_topics(struct consumer_table *table);
/* Also writes tombstones for expired offsets and groups.  The host calls this every few minutes. */
void consumer_table_expire(struct consumer_table *table);

/* ---- Requests ----
 *
 * The caller fills in a struct for each request and keeps it, with everything it points to, until
 * done.  done is called exactly once, perhaps from inside the call.  Results are allocated from
 * arena, which the caller owns.  A table that does not lead responds with NOT_COORDINATOR.
 */

struct consumer_protocol {
    struct wire_string name;
    struct wire_bytes metadata;
};

struct consumer_joined_member {
    struct wire_string id;
    struct wire_string instance_id;
    struct wire_bytes metadata;
};

/* JoinGroup; classic/classic.h has its function, and that of SyncGroup. */
struct consumer_join {
    struct wire_string group_id;
    struct wire_string member_id;   /* empty: new */
    struct wire_string instance_id; /* null: dynamic membership */
    struct wire_string client_id;
    struct wire_string client_host;
    struct wire_string protocol_type;
    const struct consumer_protocol *protocols; /* in the order of preference */
    int32_t protocol_count;
    int32_t session_timeout_ms;
    int32_t rebalance_timeout_ms;
    bool requires_member_id; /* the client joins again with the id it is given (KIP-394) */
    bool can_skip_assignment;
    struct arena *arena;
    void (*done)(struct consumer_join *join);
    void *context;

    enum wire_error error;
    int32_t generation;
    struct wire_string response_protocol_type;
    struct wire_string response_protocol; /* null: none */
    struct wire_string leader;
    struct wire_string response_member_id;
    bool skip_assignment;
    struct consumer_joined_member *members; /* for the leader only */
    int32_t member_count;
};

struct consumer_assignment {
    struct wire_string member_id;
    struct wire_bytes assignment;
};

struct consumer_sync {
    struct wire_string group_id;
    struct wire_string member_id;
    struct wire_string instance_id;
    struct wire_string protocol_type; /* null: not given */
    struct wire_string protocol;      /* null: not given */
    int32_t generation;
    const struct consumer_assignment *assignments; /* from the leader */
    int32_t assignment_count;
    struct arena *arena;
    void (*done)(struct consumer_sync *sync);
    void *context;

    enum wire_error error;
    struct wire_string response_protocol_type;
    struct wire_string response_protocol;
    struct wire_bytes assignment;
};

/* Returns NONE, or why this group cannot have members here.  The group with the empty id only takes
 * commits. */
enum wire_error consumer_group_check(const struct consumer_table *table,
                                     struct wire_string group_id);

struct consumer_offset {
    struct wire_string topic;
    struct uuid topic_id; /* in a request: the topic that is meant; zero: the one with that name */
    int32_t partition;
    int64_t offset; /* fetched: -1 when nothing was committed */
    int32_t leader_epoch;
    struct wire_string metadata;
    enum wire_error error;
    bool is_denied; /* the client lacks the permission on the topic: nothing is committed or deleted
                     */
};

/* Offsets that are being written to the log; private to this module. */
struct consumer_offsets_write {
    struct coordinator_write write;
    struct list_node node; /* in group->offsets_writes or table->waiting_deletions */
    struct consumer_group *group;
    const struct consumer_offset *offsets;
    int32_t offset_count;
};

struct consumer_commit {
    struct wire_string group_id;
    struct wire_string member_id;
    struct wire_string instance_id;
    int32_t generation;              /* -1: not as a member */
    bool knows_missing_groups;       /* the client understands GROUP_ID_NOT_FOUND */
    struct consumer_offset *offsets; /* each gets its error */
    int32_t offset_count;
    /* The offsets count once a marker commits the producer's transaction.  The caller has made sure
     * that a marker will come. */
    bool is_transactional;
    int64_t producer_id;
    int16_t producer_epoch;
    void (*done)(struct consumer_commit *commit);
    void *context;
    bool is_sender_refused; /* result: the group takes no commit from this sender */
    struct consumer_offsets_write write;
};
void consumer_commit(struct consumer_table *table, struct consumer_commit *commit);
/* Returns the first offset that a sender outside the group would set back, or NULL.  Only a step
 * back tells a tool from a consumer that assigns partitions to itself. */
const struct consumer_offset *consumer_find_rewind(struct consumer_table *table,
                                                   const struct consumer_commit *commit);

/* Fetches the committed offset for each of offsets, of which topic, topic_id and partition are
 * filled in. Ignores commits for a deleted topic, even if its name is in use again. */
enum wire_error consumer_fetch(struct consumer_table *table, struct wire_string group_id,
                               struct consumer_offset *offsets, int32_t offset_count);
/* Fetches all committed offsets, ascending by topic and partition.  *offsets is NULL when the arena
 * is exhausted.  with_pending adds the partitions that have only pending offsets, with offset -1.
 */
enum wire_error consumer_fetch_all(struct consumer_table *table, struct wire_string group_id,
                                   bool with_pending, struct arena *arena,
                                   struct consumer_offset **offsets, int32_t *offset_count);
/* Gives UNSTABLE_OFFSET_COMMIT to each fetched offset that an open transaction may change. */
void consumer_refuse_unstable(const struct consumer_table *table, struct wire_string group_id,
                              struct consumer_offset *offsets, int32_t offset_count);

/* DeleteGroups, and OffsetDelete when offsets are given. */
struct consumer_group_delete {
    struct wire_string group_id;
    struct consumer_offset *offsets; /* NULL: the whole group; else each gets its error */
    int32_t offset_count;
    void (*done)(struct consumer_group_delete *deletion);
    void *context;
    enum wire_error error;
    struct consumer_offsets_write write;
};
void consumer_group_delete(struct consumer_table *table, struct consumer_group_delete *deletion);

/* ---- Looking ---- */

enum consumer_group_type {
    CONSUMER_TYPE_CLASSIC,
    CONSUMER_TYPE_CONSUMER, /* modern.h */
    CONSUMER_TYPE_STREAMS,  /* streams.h */
    CONSUMER_TYPE_SHARE,    /* share.h */
    CONSUMER_GROUP_TYPES,
};

struct consumer_member_view {
    struct wire_string id;
    struct wire_string instance_id;
    struct wire_string client_id;
    struct wire_string client_host;
    struct wire_bytes metadata;
    struct wire_bytes assignment;
};

struct consumer_group_view {
    struct wire_string id;
    const char *state; /* "Stable", "PreparingRebalance", "CompletingRebalance", "Empty", "Dead" */
    struct wire_string protocol_type;
    struct wire_string protocol;
    struct consumer_member_view *members;
    int32_t member_count;
    /* Each type has its own states.  The protocol of a consumer group is its assignor, and its
     * members' metadata and assignments have the bytes that classic consumers use. */
    enum consumer_group_type type;
};
/* Describes a group; an unknown one is "Dead".  Copies into arena what view points to.  Returns
 * false when the arena is exhausted. */
bool consumer_group_describe(const struct consumer_table *table, struct wire_string group_id,
                             struct arena *arena, struct consumer_group_view *view);
/* Iterates over all groups without their members, from position 0.  view borrows until the next
 * call into the table. */
bool consumer_group_next(const struct consumer_table *table, size_t *position,
                         struct consumer_group_view *view);

struct consumer_stats {
    uint64_t groups;
    uint64_t groups_of_type[CONSUMER_GROUP_TYPES];
    uint64_t members;
    uint64_t offsets;
    uint64_t offsets_bytes;   /* at most, of committed and pending offsets in a snapshot */
    uint64_t rebalances;      /* completed since the table was made */
    uint64_t records_unknown; /* applied records of kinds this version does not know */
};
void consumer_table_stats(const struct consumer_table *table, struct consumer_stats *stats);

#endif
