/* SPDX-License-Identifier: Apache-2.0
 *
 * modern_private.h -- the internals of a modern group, for the files of this module.
 *
 * docs/internals/design/groups.md explains the epochs, the journal and the migration.
 *
 * Invariants: a partition stands in assigned or revoking of at most one member, and owners names
 * that member.  The consumer_group around a modern group has no members of its own.  Its state is
 * STABLE while the modern group has members, and otherwise EMPTY.
 *
 * Locality: the shard of the partition.
 */
#ifndef CONSUMER_MODERN_MODERN_PRIVATE_H
#define CONSUMER_MODERN_MODERN_PRIVATE_H

#include "consumer/classic/classic_private.h"
#include "consumer/modern/modern.h"
#include "wire/writer.h"

#define MODERN_EPOCH_FIRST 1 /* of a group that never had a member */
#define MODERN_DECODED_BYTES_MAX (256u << 20)
/* A member that waits for partitions or for the next target asks again after this time. */
#define MODERN_WAITING_INTERVAL_MS 500
#define MODERN_GROUP_IS_FULL "The group has as many members as the broker allows."
#define MODERN_OTHER_KIND "The group is not a consumer group."

struct modern_target_record;

/* Kafka's numbers, with which the keys of records begin. */
enum modern_record_type {
    MODERN_RECORD_EPOCH = 3,
    MODERN_RECORD_MEMBER = 5,
    MODERN_RECORD_TARGET_EPOCH = 6,
    MODERN_RECORD_TARGET = 7,
    MODERN_RECORD_CURRENT = 8,
    MODERN_RECORD_PATTERN = 16,
};

/* Kafka's numbers, which records hold. */
enum modern_member_state {
    MODERN_MEMBER_STABLE = 0,
    MODERN_MEMBER_UNREVOKED = 1,  /* has to give up partitions, and keeps its epoch until then */
    MODERN_MEMBER_UNRELEASED = 2, /* waits for partitions that other members still own */
};

struct modern_partition {
    struct uuid topic_id;
    int32_t index;
    int32_t epoch; /* the member's epoch when it got the partition (KIP-1251) */
};
#define MODERN_PARTITION_KEY_BYTES offsetof(struct modern_partition, epoch)

/* Ascending and distinct; all zero when empty. */
struct modern_partitions {
    struct modern_partition *items;
    uint32_t count;
    uint32_t capacity;
};

/* The name of a subscribed topic, which all subscribers in a group share. */
struct modern_name {
    struct consumer_text text;
    uint32_t users;
    int32_t job_index; /* while a job is made; -1: no such topic */
};

/* Ascending and distinct; all zero when empty. */
struct modern_names {
    struct modern_name **items;
    int32_t count;
    size_t bytes; /* in a record */
};

struct modern_pattern {
    struct consumer_text text;
    uint32_t users;
    struct modern_names topics;
    uint64_t metadata_version; /* at the last match; 0: this coordinator has not matched yet */
    int64_t next_match_ms;
    bool is_unwritten;
};

struct modern_member {
    struct list_node node;           /* in modern->members, in the order of joining */
    struct list_node unwritten_node; /* in modern->unwritten */
    uint32_t unwritten_types;        /* a bit for each record type that may have changed */
    struct consumer_text id;

    /* The profile. */
    struct consumer_text instance_id; /* null: dynamic */
    struct consumer_text rack;
    struct consumer_text client_id;
    struct consumer_text client_host;
    struct consumer_text assignor;
    struct modern_names topics;
    struct modern_pattern *pattern; /* or NULL */
    int32_t rebalance_timeout_ms;
    struct member_protocol *protocols; /* only classic members have some */
    int32_t protocol_count;
    size_t bytes; /* of the profile without topics, in records */

    int32_t epoch;
    int32_t previous_epoch; /* the one that the client has if it lost the last responses */
    enum modern_member_state state;
    struct modern_partitions assigned;
    struct modern_partitions revoking;
    struct modern_partitions target;

    int32_t session_timeout_ms;
    int64_t heard_ms;
    int64_t rebalance_deadline_ms; /* for revoking; of a classic member, for its join or sync */
    bool awaits_sync; /* a classic member has joined, and has not asked for its assignment */
    struct streams_member *streams; /* NULL outside streams groups */
};

/* The statements of a member about itself, borrowed from a request, a record or the member. */
struct modern_profile {
    struct wire_string id;
    struct wire_string instance_id;
    struct wire_string rack;
    struct wire_string client_id;
    struct wire_string client_host;
    struct wire_string assignor;
    const struct wire_string *topics;
    int32_t topic_count; /* -1: not changed */
    struct wire_string pattern;
    int32_t rebalance_timeout_ms;
    int32_t session_timeout_ms;
    const struct consumer_protocol *protocols;
    int32_t protocol_count;
};

/* The steps in which a streams group differs.  streams_private.h describes their functions. */
struct streams_job;
struct streams_steps {
    void (*follow_topics)(struct modern_group *modern, uint64_t hash);
    bool (*task_is_taken)(const struct modern_group *modern, const struct modern_member *member,
                          const struct modern_partition *task);
    bool (*task_is_promoted)(const struct modern_partition *task,
                             const struct modern_partitions *set);
    void (*change_roles)(const struct modern_member *member, struct modern_partitions *assigned,
                         const struct modern_partitions *revoking);
    const struct modern_partition *(*task_reading)(const struct modern_group *modern,
                                                   const struct modern_member *member,
                                                   struct wire_string topic, int32_t partition);
    struct streams_job *(*job_new)(const struct modern_group *modern, struct arena *arena,
                                   size_t *size);
    void (*job_run)(const struct streams_job *job, struct modern_partitions *targets);
    void (*job_adapt)(const struct streams_job *job, int32_t index,
                      const struct modern_member *member, struct modern_partitions *target);
    void (*member_free)(struct modern_group *modern, struct modern_member *member);
    void (*group_free)(struct modern_group *modern);
};

struct modern_group {
    struct consumer_group *group;
    struct streams_group *streams;     /* NULL: no streams group */
    const struct streams_steps *steps; /* set with streams */
    int32_t epoch;
    int32_t target_epoch;
    int64_t target_ms;      /* wall clock: the last assignment, or the leave of the last member */
    int64_t next_target_ms; /* earliest time of the next assignment */
    struct modern_job *job; /* computes the next target; or NULL */
    uint64_t metadata_hash;
    uint64_t metadata_version; /* of metadata_hash */
    bool ignores_racks; /* no member has a rack, or no replica of a subscribed topic has one */
    bool is_outdated;   /* the input of the assignor has changed, but the epoch has not */

    struct list members;
    int32_t member_count;
    int32_t classic_count;
    struct map supported; /* by classic members: name -> struct protocol_support */
    int32_t rack_count;   /* members with a rack */
    int32_t votes[ASSIGNOR_COUNT];
    size_t bytes; /* of all profiles and lists of topics, in records */
    struct map by_id;
    struct map by_instance;
    struct map owners;   /* key bytes of a modern_partition -> member */
    struct map names;    /* of struct modern_name */
    struct map patterns; /* of struct modern_pattern */
    struct list unwritten;
    struct list departed; /* of struct modern_departure, since the last write began */
};

/* A member id whose records need tombstones. */
struct modern_departure {
    struct list_node node;
    struct consumer_text id;
};

static inline struct modern_member *modern_member_at(struct list_node *node)
{
    return container_of(node, struct modern_member, node);
}

static inline bool modern_member_is_classic(const struct modern_member *member)
{
    return member->protocol_count > 0;
}

static inline const struct modern_host *modern_host_of(const struct modern_group *modern)
{
    return &modern->group->table->modern_host;
}

/* ---- modern_partitions.c ---- */

/* Appends.  The caller adds in ascending order, or sorts afterwards. */
void modern_partitions_add(struct modern_partitions *set, struct modern_partition partition);
void modern_partitions_add_topic(struct modern_partitions *set, const struct uuid *topic_id,
                                 const int32_t *indexes, int32_t count);
/* Sorts, and drops repetitions. */
void modern_partitions_sort(struct modern_partitions *set);
void modern_partitions_free(struct modern_partitions *set);
struct modern_partitions modern_partitions_copy(const struct modern_partitions *set);
/* These two ignore epochs. */
const struct modern_partition *modern_partitions_find(const struct modern_partitions *set,
                                                      const struct modern_partition *partition);
bool modern_partitions_equal(const struct modern_partitions *left,
                             const struct modern_partitions *right);
/* Lists the set topic by topic, in its order.  Returns false when the arena is exhausted. */
bool modern_partitions_list(const struct modern_partitions *set, struct arena *arena,
                            struct modern_assignment *listed);
/* The same with the names of the topics, and without deleted topics. */
bool modern_partitions_list_named(const struct modern_partitions *set,
                                  const struct modern_host *host, struct arena *arena,
                                  struct modern_assignment *listed);

/* ---- modern_subscription.c ---- */

size_t modern_names_bytes(const struct wire_string *topics, int32_t count);
/* Replaces the names.  Returns true when they have changed. */
bool modern_names_set(struct modern_group *modern, struct modern_names *names,
                      const struct wire_string *topics, int32_t count);
bool modern_names_have(const struct modern_names *names, struct wire_string topic);
/* Copies the names into the arena.  Returns NULL when the arena is exhausted. */
struct wire_string *modern_names_list(const struct modern_names *names, struct arena *arena);
struct modern_pattern *modern_pattern_find(const struct modern_group *modern,
                                           struct wire_string text);
/* Returns true when the member had another pattern.  A new pattern has no topics yet. */
bool modern_pattern_set(struct modern_group *modern, struct modern_member *member,
                        struct wire_string text);
/* Returns the sum over all members of the topics that their patterns match. */
size_t modern_match_count(const struct modern_group *modern);
bool modern_member_subscribes(const struct modern_member *member, struct wire_string topic);

/* ---- modern_member.c ---- */

struct modern_member *modern_member_find(const struct modern_group *modern, struct wire_string id);
struct modern_member *modern_member_static(const struct modern_group *modern,
                                           struct wire_string instance_id);
/* Returns NONE and sets *member, or returns UNKNOWN_MEMBER_ID or FENCED_INSTANCE_ID. */
enum wire_error modern_member_check(const struct modern_group *modern, struct wire_string id,
                                    struct wire_string instance_id, struct modern_member **member);
/* Returns the member whose place a joining client would take, or NULL. */
struct modern_member *modern_member_predecessor(const struct modern_group *modern,
                                                struct wire_string id,
                                                struct wire_string instance_id);
/* Returns the member with these ids: the predecessor, with its partitions, or a new one. */
struct modern_member *modern_member_admit(struct modern_group *modern, struct wire_string id,
                                          struct wire_string instance_id);
/* Takes over everything but the ids.  Returns true when the subscription has changed. */
bool modern_member_update(struct modern_group *modern, struct modern_member *member,
                          const struct modern_profile *profile);
/* Returns an upper bound for the bytes that a profile without its topics takes in records. */
size_t modern_profile_bytes(const struct consumer_group *group,
                            const struct modern_profile *profile);
/* Replaces the member's partitions and takes both sets.  Leaves out what another member owns. */
void modern_member_hold(struct modern_group *modern, struct modern_member *member,
                        struct modern_partitions assigned, struct modern_partitions revoking);
/* Returns the entry in assigned or revoking, or NULL. */
const struct modern_partition *modern_member_holds(const struct modern_member *member,
                                                   const struct modern_partition *partition);
void modern_member_remove(struct modern_group *modern, struct modern_member *member);

/* ---- modern_group.c ---- */

extern const struct group_kind modern_kind;

/* Gives a classic group the kind, and a live layer without members. */
struct modern_group *modern_group_new(struct consumer_group *group, const struct group_kind *kind);
void modern_group_free(struct consumer_group *group);
struct modern_settings modern_settings_of(const struct consumer_group *group);
/* Returns 0 while the metadata is not loaded. */
uint64_t modern_metadata_version(const struct consumer_table *table);
/* Returns the most bytes that the profiles and lists of topics of a group may take. */
size_t modern_bytes_max(const struct consumer_table *table);
/* Returns NULL, or why the group has no room for this profile and more_bytes.  member may be NULL.
 */
const char *modern_group_lacks_room(const struct modern_group *modern,
                                    const struct modern_member *member,
                                    const struct modern_profile *profile, size_t more_bytes);

/* ---- modern_heartbeat.c ---- */

/* The steps that another kind of group adds to a heartbeat.  A step that returns false has set the
 * heartbeat's error. */
struct modern_variant {
    const struct group_kind *kind;
    /* Readies a group of this kind or a classic one for a joining member. */
    bool (*prepare)(struct modern_heartbeat *heartbeat, struct consumer_group *group);
    /* Adds the partitions that a staying member says it owns. */
    bool (*read_owned)(struct modern_heartbeat *heartbeat, const struct modern_group *modern,
                       const struct modern_member *member, struct modern_partitions *owned);
    /* Returns the bytes by which update makes the records grow.  member is NULL for a new one. */
    size_t (*growth)(struct modern_heartbeat *heartbeat, const struct modern_member *member);
    void (*update)(struct modern_heartbeat *heartbeat, struct modern_group *modern,
                   struct modern_member *member);
    void (*leave)(struct modern_heartbeat *heartbeat, struct modern_group *modern);
    /* Takes the place of the assignment in the response.  Returns false when memory is short. */
    bool (*respond)(struct modern_heartbeat *heartbeat, struct modern_group *modern,
                    const struct modern_member *member, bool has_changed, bool sends_assignment);
};
/* variant: NULL for a consumer group. */
void modern_heartbeat_as(struct consumer_table *table, struct modern_heartbeat *heartbeat,
                         const struct modern_variant *variant);

/* Clears the results. */
void modern_heartbeat_begin(struct modern_heartbeat *heartbeat);
/* Takes a struct modern_heartbeat, and the outcome of the write that it has waited for. */
void modern_heartbeat_respond(void *context, enum wire_error write_error);
/* Sets the error of the heartbeat.  Returns false. */
bool modern_refuse(struct modern_heartbeat *request, enum wire_error error, const char *message);
/* A null string is not blank. */
bool modern_is_blank(struct wire_string text);

/* ---- modern_sessions.c ---- */

void modern_member_touch(struct modern_group *modern, struct modern_member *member);
/* Starts the member's rebalance timeout, unless it runs. */
void modern_member_expect(struct modern_group *modern, struct modern_member *member);
void modern_check_deadlines(struct consumer_group *group);

/* ---- modern_target.c ---- */

enum assignor modern_group_assignor(const struct modern_group *modern);
/* Raises the group's epoch if members, subscriptions or subscribed topics have changed. */
void modern_update_epoch(struct modern_group *modern);
/* The same without a look at the topics. */
void modern_advance_epoch(struct modern_group *modern);
/* The same, and computes the target assignment for that epoch if it is due. */
void modern_update_target(struct modern_group *modern);
/* Notes that the group has a new target, and puts off the next one. */
void modern_target_changed(struct modern_group *modern);

/* ---- modern_job.c ---- */

/* Makes the job for the group's epoch, and runs it unless the host does so. */
void modern_job_start(struct modern_group *modern);
/* Gives the group the target of its job.  Returns false when there is no job, or it still runs. */
bool modern_job_finish(struct modern_group *modern);
/* Gives up the result of the group's job, if there is one. */
void modern_job_drop(struct modern_group *modern);

/* ---- modern_reconcile.c ---- */

/* Moves the member towards its target.  owned is the client's statement, or NULL.  Returns true
 * when the member's assigned partitions have changed. */
bool modern_reconcile(struct modern_group *modern, struct modern_member *member,
                      const struct modern_partitions *owned, bool has_new_subscription);
/* Returns false when the target is older than the member's subscription, which lacks the topic. */
bool modern_member_wants(const struct modern_group *modern, const struct modern_member *member,
                         const struct modern_partition *partition);
/* Returns true when another member still owns a partition of the member's target. */
bool modern_member_is_blocked(const struct modern_group *modern,
                              const struct modern_member *member);

/* ---- modern_fencing.c ---- */

enum wire_error modern_commit_check(struct consumer_group *group,
                                    const struct consumer_commit *commit);

/* ---- modern_journal.c ---- */

/* Notes that a record of the member may have changed. */
void modern_journal_note(struct modern_group *modern, struct modern_member *member,
                         enum modern_record_type type);
/* Notes that any record may have changed or become needless. */
void modern_journal_note_all(struct consumer_group *group);
/* Notes that the present id of the member goes. */
void modern_journal_note_departure(struct modern_group *modern, const struct modern_member *member);
void modern_journal_forget_departures(struct modern_group *modern);

/* ---- modern_records.c ---- */

struct modern_encoder {
    struct modern_group *modern;
    struct wire_batch_writer *batch;
    struct arena arena; /* without a limit; reset after each record */
    struct wire_writer value;
};

/* The functions that write the records of one kind of group. */
struct modern_writers {
    void (*group)(struct modern_encoder *encoder);
    void (*profile)(struct modern_encoder *encoder, const struct modern_member *member);
    void (*target)(struct modern_encoder *encoder, const struct modern_member *member);
    void (*current)(struct modern_encoder *encoder, const struct modern_member *member);
};

/* Operations of kind.h. */
void modern_write_changes(struct consumer_group *group, struct wire_batch_writer *batch);
bool modern_is_live(const struct consumer_group *group, const struct kept_record *kept);
/* Writes the tombstones of departed members, the group's records, and those of changed members. */
void modern_write_changes_with(struct modern_group *modern, const struct modern_writers *writers,
                               struct wire_batch_writer *batch);
struct wire_writer *modern_value_begin(struct modern_encoder *encoder);
/* Adds the record with the encoded value, unless the log has the same.  name: NULL for a record of
 * the whole group. */
void modern_value_add(struct modern_encoder *encoder, int16_t type,
                      const struct consumer_text *name);
/* Other kinds store these two values too, under their own types. */
void modern_write_target(struct modern_encoder *encoder, int16_t type,
                         const struct modern_member *member);
void modern_write_target_epoch(struct modern_encoder *encoder, int16_t type);

/* ---- modern_restore.c ---- */

struct modern_decoder {
    struct modern_group *modern;
    struct arena arena;
    struct wire_cursor value;
};

/* An operation of kind.h. */
bool modern_group_restore(struct consumer_group *group);
/* Does as kept_record_open(), and returns the decoder's cursor. */
struct wire_cursor *modern_value_open(struct modern_decoder *decoder, int16_t type,
                                      struct wire_string name);
/* Gives the group this epoch and hash, and the target's epoch from the record of target_type.
 * Returns false and changes nothing when an epoch is invalid. */
bool modern_restore_epochs(struct modern_decoder *decoder, int32_t epoch, int64_t metadata_hash,
                           int16_t target_type);
/* Calls restore with the name of each record of the type.  Returns false when any call does. */
bool modern_restore_members(struct modern_decoder *decoder, int16_t type,
                            bool (*restore)(struct modern_decoder *decoder, struct wire_string id));
/* Share groups use this step too.  The target is the last step of a member. */
void modern_restore_target(struct modern_member *member, const struct modern_target_record *target);
/* The last step of a restore.  A group that is not whole gets a new epoch. */
void modern_group_end_restore(struct consumer_group *group, bool is_whole);

/* ---- modern_describe.c: operations of kind.h ---- */

/* Does as modern_describe() for a kind that has the live layer of a modern group. */
enum wire_error modern_describe_kind(const struct consumer_table *table,
                                     const struct group_kind *kind, struct wire_string group_id,
                                     struct arena *arena, struct modern_group_view *view);
void modern_view_head(const struct consumer_group *group, struct consumer_group_view *view);
struct consumer_reader modern_member_reader(const struct consumer_table *table,
                                            const struct modern_member *member);
bool modern_walk_members(const struct consumer_group *group,
                         const struct consumer_progress_visitor *visitor, void *context);
bool modern_view_members(const struct consumer_group *group, struct arena *arena,
                         struct consumer_group_view *view);

/* ---- migration.c ---- */

/* Makes a classic group modern.  Returns NULL, or why the group stays classic. */
const char *migration_upgrade(struct consumer_group *group);
bool migration_may_downgrade(const struct modern_group *modern);
/* Makes the group classic, and writes the records that say so. */
void migration_downgrade(struct consumer_group *group, struct wire_batch_writer *batch);
/* Starts the epochs of a new group at the generation of its classic predecessor. */
void migration_continue_epochs(struct modern_group *modern, int32_t generation);
/* Makes a group without members a classic one, whose generations continue its epochs. */
void migration_downgrade_empty(struct consumer_group *group);
/* Returns true when every classic member of the group supports the protocol. */
bool migration_all_support(const struct modern_group *modern, struct wire_string protocol);

/* ---- migration_bytes.c ---- */

/* A classic member may read a topic that this broker has not heard of yet.  It then holds the
 * partitions under this id, until it has given them up.  Records contain such ids. */
struct uuid migration_stand_in(struct wire_string topic);
/* Both return false for unusable bytes, and otherwise add the partitions.  The first fills in
 * topics and rack of the profile, which borrow from the bytes and the arena. */
bool migration_read_subscription(const struct modern_host *host, struct wire_bytes bytes,
                                 struct arena *arena, struct modern_profile *profile,
                                 struct modern_partitions *owned);
bool migration_read_assignment(const struct modern_host *host, struct wire_bytes bytes,
                               struct modern_partitions *assigned);
/* The caller frees the results. */
struct consumer_text migration_write_subscription(const struct modern_member *member);
struct consumer_text migration_write_assignment(const struct modern_host *host,
                                                const struct modern_member *member);

/* ---- migration_requests.c ---- */

extern const struct classic_requests migration_requests;

#endif
