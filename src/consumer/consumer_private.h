/* SPDX-License-Identifier: Apache-2.0
 *
 * consumer_private.h -- the internals of a consumer group, for the files of this module.
 *
 * Invariants: the table contains a group while the log keeps something of it, or while it has
 * members or promised member ids, or is DEAD.  members, by_id and (for static ones) by_instance
 * hold the same members.  The leader is one of them or NULL.  A member waits in join only while the
 * group is PREPARING_REBALANCE, or for the log (classic_static_member.c) while it is STABLE.  A
 * member waits in sync only while the group is COMPLETING_REBALANCE.
 *
 * Locality: the shard of the partition.
 */
#ifndef CONSUMER_CONSUMER_PRIVATE_H
#define CONSUMER_CONSUMER_PRIVATE_H

#include "base/map.h"
#include "consumer/consumer.h"
#include "consumer/hosts.h"
#include "consumer/kind.h"

#define CONSUMER_PROTOCOL_TYPE "consumer"
#define CONSUMER_MEMBER_ID_PREFIX_BYTES_MAX 200
#define CONSUMER_MEMBER_ID_BYTES_MAX (CONSUMER_MEMBER_ID_PREFIX_BYTES_MAX + 38)
#define MODERN_RECORD_VERSION 0 /* of the values in kept.c */
#define CONSUMER_NEVER_MS INT64_MAX
/* A member that waits for the response to its first join sends no heartbeats.  After this time it
 * is removed, because its client may be gone. */
#define CONSUMER_NEW_MEMBER_TIMEOUT_MS (5 * 60 * 1000)

/* Bytes that the struct owns; length -1: null. */
struct consumer_text {
    char *data;
    int32_t length;
};

enum consumer_group_state {
    CONSUMER_GROUP_EMPTY,
    CONSUMER_GROUP_PREPARING_REBALANCE,
    CONSUMER_GROUP_COMPLETING_REBALANCE,
    CONSUMER_GROUP_STABLE,
    CONSUMER_GROUP_DEAD,
    CONSUMER_GROUP_STATES,
};

/* A protocol that at least one member of a group offers. */
struct protocol_support {
    struct consumer_text name;
    int32_t member_count;
    int32_t votes;                            /* 0, except while the group chooses its protocol */
    const struct member_protocol *last_added; /* a list that repeats the name counts once */
};

struct member_protocol {
    struct consumer_text name;
    struct consumer_text metadata;
    struct protocol_support *support; /* NULL: a repeated name, or the member is detached */
};

struct consumer_member {
    struct consumer_group *group;
    struct list_node node; /* in group->members, in the order of joining */
    struct consumer_text id;
    struct consumer_text instance_id; /* null: dynamic */
    struct consumer_text client_id;
    struct consumer_text client_host;
    struct member_protocol *protocols;
    int32_t protocol_count;
    int64_t record_bytes; /* of its largest metadata, its instance id and its client id */
    struct consumer_text assignment;
    int32_t session_timeout_ms;
    int32_t rebalance_timeout_ms;
    int64_t session_deadline_ms;
    bool is_new;                /* has never had a response to a join */
    bool has_synced;            /* in this generation */
    struct consumer_join *join; /* it waits in, or NULL */
    struct consumer_sync *sync; /* it waits in, or NULL */
};

/* A member id that a client got and has not joined with yet (KIP-394). */
struct promised_member {
    struct list_node node;
    struct consumer_text id;
    int64_t deadline_ms;
};

/* The committed offset of a group for one partition.  One allocation holds the struct, the key and
 * the metadata. */
struct kept_offset {
    struct consumer_group *group; /* set with in_topic, once the offset is committed */
    struct list_node in_topic;    /* in topic_offsets.offsets */
    int64_t offset;
    int32_t leader_epoch;
    int64_t commit_ms;      /* wall clock */
    int64_t moved_ms;       /* commit_ms of the first commit of this offset; not stored */
    int64_t expire_ms;      /* wall clock, of old records; -1: by the table's retention */
    uint64_t log_order;     /* greater for a later record; not stored */
    struct uuid topic_id;   /* zero: the record has none */
    bool is_being_replaced; /* set by the sweep: a commit or deletion is in progress */
    int32_t partition;
    int32_t topic_length;
    int32_t metadata_length;
    uint8_t bytes[]; /* partition (4, big-endian), topic, metadata; the first two are the key */
};

/* The committed offsets of all groups for one topic id, which may be zero; never empty. */
struct topic_offsets {
    struct uuid topic_id;
    struct list offsets;
};

/* The newest committed record of a key.  One allocation holds the struct, key and value. */
struct kept_record {
    int16_t type;
    struct wire_string name; /* member id or pattern, inside the key */
    struct wire_bytes value;
    int32_t key_length;
    uint8_t bytes[];
};

/* The writes of a group that is not classic (journal.c).  They may outlast its live layer. */
struct consumer_journal {
    struct coordinator_write write;
    struct list responses; /* held until the present or the next write ends */
    bool is_writing;
    bool has_changes;       /* since the last write began */
    bool has_removals;      /* among these changes */
    bool was_classic;       /* the next write deletes the classic metadata record */
    bool is_ending_classic; /* the present write does */
};

struct consumer_group {
    struct consumer_table *table;
    struct consumer_text id;

    /* Kept. */
    struct consumer_text kept_value; /* the newest metadata record's value; null: none */
    struct map kept_records;         /* key bytes -> struct kept_record; kept_value outranks them */
    struct map offsets;              /* key bytes -> struct kept_offset */
    struct list pending_offsets;     /* of open transactions, in log order (pending.h) */
    struct map pending_partitions;   /* key bytes -> struct pending_partition */
    struct list offsets_writes;      /* of consumer_offsets_write.node: commits and deletions */
    /* A client deleted its last offsets; the group stays until the next sweep. */
    bool is_remembered;

    /* Live. */
    const struct group_kind *kind;
    struct modern_group *modern; /* of consumer groups and share groups; or NULL */
    struct share_group *share;   /* or NULL */
    struct consumer_journal journal;
    /* The newest metadata value given to the log; null: it is kept. */
    struct consumer_text sent_value;
    enum consumer_group_state state;
    int32_t generation;
    struct consumer_text protocol_type;
    struct consumer_text protocol;
    int64_t state_since_ms; /* wall clock */
    struct list members;
    int32_t member_count;
    int32_t joined_count; /* members that wait in a join */
    int64_t member_bytes; /* the ids and record_bytes of all members */
    struct map supported; /* name -> struct protocol_support */
    struct map by_id;
    struct map by_instance;
    struct consumer_member *leader;
    struct list promised;
    struct map promised_by_id;
    int64_t join_deadline_ms;       /* latest end of PREPARING_REBALANCE */
    int64_t delay_left_ms;          /* remaining time by which the first rebalance may be delayed */
    bool was_empty;                 /* before the present or last rebalance */
    bool is_first_delay;            /* the join phase ends at its deadline only */
    bool got_members_in_delay;      /* since the delay was last put off */
    int64_t sync_deadline_ms;       /* COMPLETING_REBALANCE */
    int64_t due_ms;                 /* earliest time at which a deadline can expire */
    struct list_node in_awake;      /* in table->awake */
    uint64_t swept_number;          /* table->sweep_number at the last sweep for deleted topics */
    struct metadata_write *writing; /* the assignment that is being written to the log, or NULL */
    struct departures *departures;  /* the write for members that have left, or NULL */
    int32_t
        returns; /* static members whose new id is being written; the join phase waits for them */
};

struct consumer_table {
    const struct group_kind *const *kinds; /* by enum consumer_group_type */
    struct consumer_host host;
    struct modern_host modern_host;
    struct share_host share_host;
    struct consumer_limits limits;
    struct map groups;       /* by id */
    struct map transactions; /* producer id -> struct pending_transaction */
    struct map topics;       /* topic id -> struct topic_offsets */
    struct list awake;       /* has every group with a deadline */
    size_t cleanup_bytes;    /* of sweeps and deletions of groups, on their way into the log */
    struct list waiting_deletions; /* of consumer_group_delete.write.node */
    bool has_topics_to_forget;     /* a sweep for deleted topics ran out of room */
    bool has_offsets_to_expire;    /* a sweep by age did */
    int64_t expiry_wall_ms;        /* the time that the host gave to the last sweep by age */
    uint64_t sweep_number;
    uint64_t offsets_applied; /* the newest kept_offset.log_order */
    int64_t now_ms;
    int64_t wall_ms;
    bool leads;
    bool doubts_metadata; /* doubt.h */
    uint64_t offset_count;
    uint64_t offsets_bytes; /* kept_offset_record_bytes() of committed and pending offsets */
    uint64_t member_count;  /* of all kinds */
    uint64_t type_counts[CONSUMER_GROUP_TYPES];
    uint64_t rebalances;
    uint64_t records_unknown;
};

static inline const struct group_kind *consumer_classic_kind(const struct consumer_table *table)
{
    return table->kinds[CONSUMER_TYPE_CLASSIC];
}

static inline bool consumer_group_is_classic(const struct consumer_group *group)
{
    return group->kind->type == CONSUMER_TYPE_CLASSIC;
}

/* ---- text.c: bytes of one's own ---- */

struct consumer_text consumer_text_copy(const void *data, int32_t length);
struct consumer_text consumer_text_of(struct wire_string string);
void consumer_text_free(struct consumer_text *text);
/* Replaces the bytes and frees the old ones. */
void consumer_text_set(struct consumer_text *text, const void *data, int32_t length);
bool consumer_text_equal(const struct consumer_text *text, const void *data, int32_t length);
static inline struct wire_string consumer_text_view(const struct consumer_text *text)
{
    return (struct wire_string){text->data, text->length};
}
static inline struct wire_bytes consumer_text_bytes(const struct consumer_text *text)
{
    return (struct wire_bytes){(const uint8_t *)text->data, text->length};
}
/* Copy into an arena; return the null string when it is exhausted. */
struct wire_string consumer_text_export(struct arena *arena, const struct consumer_text *text);
struct wire_bytes consumer_text_export_bytes(struct arena *arena, const struct consumer_text *text);
/* Copies a string, which may be null.  Returns false when the arena is exhausted. */
bool consumer_string_export(struct arena *arena, struct wire_string string,
                            struct wire_string *copy);

/* ---- table.c ---- */

/* kinds has a row for each enum consumer_group_type, and must outlive the table. */
struct consumer_table *consumer_table_with_kinds(const struct group_kind *const *kinds,
                                                 const struct consumer_host *host,
                                                 const struct consumer_limits *limits);
struct consumer_group *consumer_group_find(const struct consumer_table *table,
                                           struct wire_string id);
struct consumer_group *consumer_group_make(struct consumer_table *table, struct wire_string id);
/* Removes the group if the log keeps nothing of it and it has no members.  Returns true when it is
 * gone. */
bool consumer_group_drop_if_idle(struct consumer_group *group);
/* Removes groups that stayed only because a client had deleted their last offsets. */
void consumer_table_forget_emptied(struct consumer_table *table);
/* Changes the state; the table of states must allow this. */
void consumer_group_enter(struct consumer_group *group, enum consumer_group_state state);
const char *consumer_group_state_name(enum consumer_group_state state);
void consumer_group_wake_at(struct consumer_group *group, int64_t ms);

/* ---- protocols.c ---- */

struct member_protocol *consumer_protocols_copy(const struct consumer_protocol *protocols,
                                                int32_t count);
void consumer_protocols_free(struct member_protocol *protocols, int32_t count);
bool consumer_protocols_have(const struct member_protocol *protocols, int32_t count,
                             struct wire_string name);
/* Count a member's protocols in a group's map of struct protocol_support, and take them out. */
void consumer_support_add(struct map *supported, struct member_protocol *protocols, int32_t count);
void consumer_support_remove(struct map *supported, struct member_protocol *protocols,
                             int32_t count);
/* Returns the number of members that offer the protocol. */
int32_t consumer_support_count(const struct map *supported, struct wire_string name);

/* ---- member.c ---- */

struct consumer_member *consumer_member_new(struct consumer_group *group,
                                            const struct consumer_join *join,
                                            struct wire_string id);
/* Removes the member from the group and frees it.  Its waiting requests must have their responses.
 */
void consumer_member_remove(struct consumer_group *group, struct consumer_member *member);
/* The two steps of consumer_member_remove(), and the reverse of the first. */
void consumer_member_detach(struct consumer_group *group, struct consumer_member *member);
void consumer_member_free(struct consumer_member *member); /* or NULL */
void consumer_member_attach(struct consumer_group *group, struct consumer_member *member);
struct consumer_member *consumer_member_find(const struct consumer_group *group,
                                             struct wire_string id);
struct consumer_member *consumer_member_static(const struct consumer_group *group,
                                               struct wire_string instance_id);
/* Updates the member from a new join, which may have other protocols and timeouts. */
void consumer_member_update(struct consumer_member *member, const struct consumer_join *join);
/* Returns false when the members would no longer fit into one batch after the join. */
bool consumer_member_fits_record(const struct consumer_group *group,
                                 const struct consumer_join *join);
bool consumer_member_has_protocols(const struct consumer_member *member,
                                   const struct consumer_join *join);
const struct consumer_text *consumer_member_metadata(const struct consumer_member *member,
                                                     const struct consumer_text *protocol);
/* Sets the join that the member waits in, or NULL. */
void consumer_member_set_join(struct consumer_member *member, struct consumer_join *join);
/* Restarts the session timeout of the member. */
void consumer_member_touch(struct consumer_group *group, struct consumer_member *member);
/* Finds a member.  Returns NONE and sets *member, or returns UNKNOWN_MEMBER_ID or
 * FENCED_INSTANCE_ID. */
enum wire_error consumer_member_check(const struct consumer_group *group, struct wire_string id,
                                      struct wire_string instance_id,
                                      struct consumer_member **member);
struct promised_member *consumer_promised_find(const struct consumer_group *group,
                                               struct wire_string id);
void consumer_promise(struct consumer_group *group, struct wire_string id,
                      int32_t session_timeout_ms);
void consumer_promised_remove(struct consumer_group *group, struct promised_member *promised);

/* ---- records.c: what is kept, as records ---- */

struct wire_batch_writer;
void consumer_write_metadata(struct consumer_group *group, struct wire_batch_writer *batch);
void consumer_write_metadata_tombstone(const struct consumer_group *group,
                                       struct wire_batch_writer *batch);
void consumer_write_offset(const struct consumer_group *group, const struct consumer_offset *offset,
                           int64_t commit_ms, struct wire_batch_writer *batch);
void consumer_write_offset_tombstone(const struct consumer_group *group,
                                     const struct kept_offset *offset,
                                     struct wire_batch_writer *batch);
/* Writes the kept metadata unchanged. */
void consumer_write_kept_metadata(const struct consumer_group *group,
                                  struct wire_batch_writer *batch);
/* Writes the newest metadata again, with the present ids of static members and without the members
 * that are gone.  Returns false and writes nothing when the log is sure to have these ids. */
bool consumer_write_present_ids(struct consumer_group *group, struct wire_batch_writer *batch);
void consumer_write_kept_offset(const struct consumer_group *group,
                                const struct kept_offset *offset, const struct uuid *topic_id,
                                struct wire_batch_writer *batch);
/* Makes the live group from the kept metadata.  Returns false and leaves the group EMPTY when the
 * metadata is invalid.  The caller begins a rebalance if the group has members but no leader. */
bool consumer_group_restore(struct consumer_group *group);

/* ---- journal.c ---- */

/* Notes that any record may have become needless.  The next write then looks at all of them. */
void consumer_journal_note_removal(struct consumer_group *group);
/* Writes the changes, now or after the present write.  The group may become classic. */
void consumer_journal_write(struct consumer_group *group);
/* The same, and calls respond once the log has all changes so far, or has failed. */
void consumer_journal_respond(struct consumer_group *group,
                              void (*respond)(void *request, enum wire_error error), void *request);

/* ---- kept.c ---- */

struct wire_record;
struct wire_writer;
/* key stands behind the type.  Returns false when no kind of group has such a record. */
bool kept_record_apply(struct consumer_table *table, int16_t type, struct wire_cursor *key,
                       const struct wire_record *record);
void kept_records_clear(struct consumer_group *group);
/* Initializes key and writes it.  Types whose key has no name ignore the name. */
void kept_record_write_key(const struct consumer_group *group, int16_t type,
                           struct wire_string name, struct wire_writer *key);
const struct kept_record *kept_record_find(const struct consumer_group *group, int16_t type,
                                           struct wire_string name);
/* Puts the cursor behind the version of a kept value.  The cursor has failed when there is no such
 * record, or when its version is unknown. */
void kept_record_open(const struct consumer_group *group, int16_t type, struct wire_string name,
                      struct arena *arena, struct wire_cursor *cursor);
/* Adds a record with this value, unless the log has the same.  Frees the value. */
void kept_record_write(const struct consumer_group *group, int16_t type, struct wire_string name,
                       struct wire_writer *value, struct wire_batch_writer *batch);
/* Writes tombstones for kept records of what is no longer live. */
void kept_records_write_tombstones(const struct consumer_group *group,
                                   struct wire_batch_writer *batch);
/* The same for the records with one name. */
void kept_records_write_tombstones_of(const struct consumer_group *group, struct wire_string name,
                                      struct wire_batch_writer *batch);

/* ---- offsets.c ---- */

struct kept_offset *consumer_offset_find(const struct consumer_group *group,
                                         struct wire_string topic, int32_t partition);
/* Searches any map that has the keys of offsets. */
void *consumer_offset_look_up(const struct map *map, struct wire_string topic, int32_t partition);
struct kept_offset *kept_offset_new(struct wire_string topic, int32_t partition,
                                    const struct kept_offset *fields, struct wire_string metadata);
size_t kept_offset_key_bytes(const struct kept_offset *kept);
/* Returns the most bytes that the record of the offset takes. */
size_t kept_offset_record_bytes(const struct consumer_group *group, const struct kept_offset *kept);
/* Takes over kept, which replaces the partition's committed offset. */
void consumer_offset_keep(struct consumer_group *group, struct kept_offset *kept);
void consumer_offset_forget(struct consumer_group *group, struct wire_string topic,
                            int32_t partition);
void consumer_offsets_clear(struct consumer_group *group);
/* Appends a batch that changes these offsets.  done gets write->group, which stays in the table
 * until consumer_offsets_written(). */
void consumer_offsets_append(struct consumer_group *group, struct buf *batch,
                             const struct consumer_offset *offsets, int32_t offset_count,
                             void (*done)(struct coordinator_write *write, enum wire_error error),
                             struct consumer_offsets_write *write);
/* Must be the first call in done. */
void consumer_offsets_written(struct consumer_offsets_write *write);
/* Returns true when the offset may be for this topic. */
static inline bool consumer_offset_is_for(const struct consumer_offset *offset,
                                          const struct uuid *topic_id)
{
    return uuid_is_zero(&offset->topic_id) || uuid_equal(&offset->topic_id, topic_id);
}
/* Returns false when no topic has the requested id. */
static inline bool consumer_offset_has_topic(const struct consumer_offset *offset)
{
    return offset->topic.length > 0 || uuid_is_zero(&offset->topic_id);
}
/* Returns PRESENT while the topic of the commit exists, and sets topic_id to its id. */
enum consumer_partition_state consumer_offset_state(const struct consumer_table *table,
                                                    const struct kept_offset *kept,
                                                    struct uuid *topic_id);
static inline struct wire_string kept_offset_topic(const struct kept_offset *kept)
{
    return (struct wire_string){(const char *)kept->bytes + 4, kept->topic_length};
}

static inline struct wire_string kept_offset_metadata(const struct kept_offset *kept)
{
    return (struct wire_string){(const char *)kept->bytes + 4 + kept->topic_length,
                                kept->metadata_length};
}

/* ---- cleanup.c, delete.c, sweep.c ---- */

/* Returns false while sweeps and further deletions of groups have to wait for the log. */
bool consumer_cleanup_has_room(const struct consumer_table *table);
/* Appends a batch of a sweep or a deletion, and takes the reference. */
void consumer_cleanup_append(struct consumer_table *table, struct buf *batch,
                             void (*done)(void *context, enum wire_error error), void *context);
/* Begins waiting deletions while there is room, or gives them the error of a failed write. */
void consumer_deletions_resume(struct consumer_table *table, enum wire_error error);
/* Continues a sweep that ran out of room, once its batches are applied. */
void consumer_sweep_resume(struct consumer_table *table);

/* ---- subscription.c ---- */

/* Returns true when the members use the protocol of Kafka's consumers. */
bool consumer_group_uses_consumer_protocol(const struct consumer_group *group);
/* Returns true when the coordinator can tell which topics the members read. */
bool consumer_group_tells_subscriptions(const struct consumer_group *group);

/* The topics that a group reads, for many questions in a row.  The caller sets only group, whose
 * members must not change meanwhile. */
struct consumer_subscriptions {
    const struct consumer_group *group;
    struct map topics; /* a set of names, borrowed from the metadata of classic members */
    bool is_read;
    bool has_invalid;
};
/* Returns true when a member may read this existing topic, or has an invalid subscription. */
bool consumer_subscriptions_have(struct consumer_subscriptions *subscriptions,
                                 struct wire_string topic);
void consumer_subscriptions_free(struct consumer_subscriptions *subscriptions);

#endif
