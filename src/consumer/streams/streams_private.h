/* SPDX-License-Identifier: Apache-2.0
 *
 * streams_private.h -- the parts that a streams group adds to a modern group.
 *
 * A task is a modern_partition, whose topic id is made up of the task's role and subtopology.  The
 * id of a standby task also holds the process.  So the table of owners, which gives a partition to
 * one member, gives an active task to one member, and a standby task to one member of each process.
 *
 * Invariants: no two members of a process hold the same task, in whatever roles.  The topology is
 * replaced only while the group has no members.
 *
 * Locality: the shard of the partition.
 */
#ifndef CONSUMER_STREAMS_STREAMS_PRIVATE_H
#define CONSUMER_STREAMS_STREAMS_PRIVATE_H

#include "consumer/modern/modern_private.h"
#include "consumer/streams/streams.h"
#include "consumer/streams/streams_topology.h"

#define STREAMS_STANDBY_CONFIG "num.standby.replicas" /* in the record of the epoch */
#define STREAMS_STATE_FIRST 1 /* in records, the number of MODERN_MEMBER_STABLE */

/* Kafka's numbers, with which the keys of records begin. */
enum streams_record_type {
    STREAMS_RECORD_EPOCH = 17,
    STREAMS_RECORD_MEMBER = 19,
    STREAMS_RECORD_TARGET_EPOCH = 20,
    STREAMS_RECORD_TARGET = 21,
    STREAMS_RECORD_CURRENT = 22,
    STREAMS_RECORD_TOPOLOGY = 23,
};

enum streams_role { STREAMS_ACTIVE, STREAMS_STANDBY };

/* The progress of a task's state, by a member's word. */
struct streams_offset {
    int32_t subtopology;
    int32_t partition;
    int64_t offset;
};

struct streams_offsets {
    struct streams_offset *items;
    int32_t count;
};

struct streams_member {
    struct consumer_text process_id;
    uint64_t process; /* a hash of the id; never stored */
    int32_t topology_epoch;
    struct consumer_text host; /* of the endpoint for interactive queries; null: none */
    uint16_t port;
    struct consumer_text *tags;     /* keys and values in turn */
    int32_t tag_count;              /* of pairs */
    size_t bytes;                   /* of the above in records */
    struct streams_offsets offsets; /* not stored, and neither are the end offsets */
    struct streams_offsets end_offsets;
};

struct streams_group {
    struct streams_topology *topology;
    struct modern_names names; /* of all topics of the topology */
    bool is_configured;        /* the topology has seen the topics of modern->metadata_hash */
    int32_t validated_epoch;   /* the topology's epoch while all its topics are right; else -1 */
    int32_t standby_count;     /* the config at the group's epoch */
    int32_t endpoints_epoch;
    struct consumer_text stopper; /* the member that has asked all to shut down; or null */
    int64_t next_creation_ms;
};

/* ---- streams_kind.c ---- */

extern const struct group_kind streams_kind;
extern const struct streams_steps streams_steps;

/* ---- streams_tasks.c ---- */

struct modern_partition streams_task(enum streams_role role, int32_t subtopology, int32_t partition,
                                     uint64_t process);
enum streams_role streams_role_of(const struct uuid *id);
int32_t streams_subtopology_of(const struct uuid *id);
/* Appends tasks to a set.  Returns false when the topology has no such subtopology. */
bool streams_tasks_add(struct modern_partitions *set, const struct streams_topology *topology,
                       const struct modern_member *member, enum streams_role role,
                       struct wire_string id, const int32_t *partitions, int32_t count);
void streams_drop_standbys(struct modern_partitions *set);
/* Returns true when another member keeps the member from taking the task. */
bool streams_task_is_taken(const struct modern_group *modern, const struct modern_member *member,
                           const struct modern_partition *task);
/* Returns true for a standby task that the set has as an active task. */
bool streams_task_is_promoted(const struct modern_partition *task,
                              const struct modern_partitions *set);
/* Completes the next assignment of a member, so that its tasks change roles in one step. */
void streams_change_roles(const struct modern_member *member, struct modern_partitions *assigned,
                          const struct modern_partitions *revoking);
/* Returns the member's active task that reads the partition, or NULL. */
const struct modern_partition *streams_task_reading(const struct modern_group *modern,
                                                    const struct modern_member *member,
                                                    struct wire_string topic, int32_t partition);

/* Makes results in an arena.  When that is exhausted, arrays are empty and strings are null. */
struct streams_output {
    struct arena *arena;
    bool is_exhausted;
};
void *streams_output_array(struct streams_output *output, int32_t *count, size_t item_bytes);
struct wire_string streams_output_string(struct streams_output *output, struct wire_string string);
/* Lists the tasks of a role.  Each entry's topic is the id of its subtopology. */
struct modern_assignment streams_output_tasks(struct streams_output *output,
                                              const struct streams_topology *topology,
                                              const struct modern_partitions *set,
                                              enum streams_role role);

/* Every message has types of its own for the same lists, so these two are macros.  field is an
 * array of a message, with its count beside it. */
#define STREAMS_OUTPUT_ARRAY(output, field, count)                                                 \
    ((field##_count) = (count),                                                                    \
     (field) = streams_output_array(output, &(field##_count), sizeof *(field)))
#define STREAMS_OUTPUT_TASKS(output, field, topology, set, role)                                   \
    do {                                                                                           \
        struct modern_assignment tasks = streams_output_tasks(output, topology, set, role);        \
        STREAMS_OUTPUT_ARRAY(output, field, tasks.topic_count);                                    \
        for (int32_t at = 0; at < (field##_count); at++) {                                         \
            (field)[at].subtopology_id = tasks.topics[at].topic;                                   \
            (field)[at].partitions = tasks.topics[at].partitions;                                  \
            (field)[at].partitions_count = tasks.topics[at].partition_count;                       \
        }                                                                                          \
    } while (0)

/* ---- streams_group.c ---- */

/* Makes the group a streams group if it is none, and takes over the topology. */
void streams_set_topology(struct modern_group *modern, struct streams_topology *topology);
void streams_group_free(struct modern_group *modern);
/* Configures the topology for the present topics, whose hash is given. */
void streams_follow_topics(struct modern_group *modern, uint64_t hash);
void streams_touch_endpoints(struct modern_group *modern);

/* Returns an upper bound for the bytes that the member's statements add to its records. */
size_t streams_profile_bytes(const struct streams_member *member,
                             const struct streams_group_heartbeat_request *body);
/* Takes over the member's statements in a heartbeat. */
void streams_member_update(struct modern_group *modern, struct modern_member *member,
                           const struct streams_group_heartbeat_request *body);
/* Frees the part of a member that leaves the group. */
void streams_member_free(struct modern_group *modern, struct modern_member *member);

/* ---- streams_job.c ---- */

/* Copies the input of the assignor into the arena, and adds its size to *size. */
struct streams_job *streams_job_new(const struct modern_group *modern, struct arena *arena,
                                    size_t *size);
/* Fills in a target for each member, in the group's order.  Any thread may call this function. */
void streams_job_run(const struct streams_job *job, struct modern_partitions *targets);
/* Fits a target to its member, which may have come back in another process meanwhile. */
void streams_job_adapt(const struct streams_job *job, int32_t index,
                       const struct modern_member *member, struct modern_partitions *target);

/* ---- streams_records.c, streams_restore.c: operations of kind.h ---- */

void streams_write_changes(struct consumer_group *group, struct wire_batch_writer *batch);
bool streams_restore(struct consumer_group *group);

/* ---- streams_response.c ---- */

/* Returns false when the arena is exhausted. */
bool streams_respond(struct modern_group *modern, const struct modern_member *member,
                     bool sends_tasks, struct streams_heartbeat *heartbeat);

#endif
