/* SPDX-License-Identifier: Apache-2.0
 *
 * cluster.h -- the cluster's metadata as a state machine: brokers, topics, partitions and their
 * Raft groups, configs, producer id blocks.  acl.h, credential.h and quota.h read its other parts.
 *
 * cluster_apply() takes the records of the controller log in order, and queries read the result.
 * The same records give the same state on every broker.  Each shard keeps its own copy, so shards
 * share nothing.  A change takes three steps: a plan function checks a request against the state
 * and writes a record, the controller's Raft group commits the record, and cluster_apply() changes
 * the state.
 *
 * Group id 1 is the controller.  Partitions get ids from 1001 upward, and no id is used twice.  So
 * a group below next_group_id that is not in the metadata was deleted.
 *
 * Does no I/O and knows no time.  Locality: the shard that owns the copy.
 */
#ifndef CLUSTER_CLUSTER_H
#define CLUSTER_CLUSTER_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/map.h"
#include "base/uuid.h"
#include "cluster/topic_rules.h"
#include "wire/cursor.h"
#include "wire/error.h"
#include "wire/writer.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define CLUSTER_CONTROLLER_GROUP_ID 1
#define CLUSTER_FIRST_PARTITION_GROUP_ID 1001
#define CLUSTER_TOPIC_NAME_BYTES_MAX 249
#define CLUSTER_REPLICAS_MAX 15
#define CLUSTER_HOST_BYTES_MAX 255
#define CLUSTER_PARTITIONS_PER_TOPIC_MAX 100000
#define CLUSTER_PARTITIONS_PER_REQUEST_MAX 10000 /* new ones at once, which bounds the record */
#define CLUSTER_PARTITIONS_MAX 1000000           /* of all topics */
#define CLUSTER_BROKERS_MAX 1000                 /* in stored metadata */
#define CLUSTER_BROKERS_ADMITTED_MAX 128
#define CLUSTER_DIRECTORY_STARTS_MAX 16
#define CLUSTER_PRODUCER_IDS_PER_BLOCK_MAX 1000000
#define CLUSTER_ENDPOINTS_MAX 32 /* of one broker */
#define CLUSTER_LISTENER_BYTES_MAX 32
#define CLUSTER_DEFAULT_LISTENER "PLAINTEXT"
/* The client id of reassignments whose replicas the tool has chosen, and not its user. */
#define CLUSTER_PLANNER_CLIENT_ID "flotilla-planner"
#define CLUSTER_ACLS_MAX 200000
#define CLUSTER_CREDENTIALS_MAX 100000
#define CLUSTER_QUOTAS_MAX 100000           /* entities */
#define CLUSTER_NAMES_BYTES_MAX (32u << 20) /* of all ACLs, and of all entities */

/* The data directory of a broker, as the broker describes it (docs/internals/design/identity.md).
 */
struct cluster_directory {
    struct uuid id; /* zero: sent by an earlier version, which has no such id */
    /* Every start of the process on this directory has a number, one above the previous one, and an
     * id. Both are durable in the directory before the broker sends them.  starts[] holds the last
     * start that the broker knows to be registered, all later ones, and the present one.  If the
     * cluster knows a start from first_start on that is not in starts[], the broker ran on another
     * copy of this directory, and this copy lacks the votes of that run. */
    uint64_t first_start; /* the number of starts[0] */
    uint32_t start_count;
    struct uuid starts[CLUSTER_DIRECTORY_STARTS_MAX];
};

/* An address at which clients reach a listener.  A listener may have several. */
struct cluster_endpoint {
    char listener[CLUSTER_LISTENER_BYTES_MAX + 1];
    char host[CLUSTER_HOST_BYTES_MAX + 1];
    uint16_t port;
};

/* A drained broker leads only what no other can.  The numbers are stored. */
enum cluster_drain { CLUSTER_DRAIN_NONE, CLUSTER_DRAIN_LASTING, CLUSTER_DRAIN_UNTIL_RESTART };

struct cluster_broker {
    uint32_t id;
    struct uuid incarnation; /* new at every start of the process */
    char kafka_host[CLUSTER_HOST_BYTES_MAX + 1];
    uint16_t kafka_port;
    char peer_host[CLUSTER_HOST_BYTES_MAX + 1];
    uint16_t peer_port;
    char rack[CLUSTER_HOST_BYTES_MAX + 1]; /* "": none */
    bool is_leaving; /* it gets no new replicas, its replicas move away, and then it is unregistered
                      */
    enum cluster_drain drain;
    struct cluster_directory directory; /* of its data */
    /* The first group that the broker may found.  Groups with a lower id existed before it first
     * registered with this directory.  0 in a proposed registration, above 0 in a registered
     * broker. */
    uint64_t first_founded_group_id;
    uint32_t replicas_max; /* number of replicas whose files the broker may open; 0: unknown */
    /* A registered broker has at least one endpoint.  If its registration named none, this is
     * kafka_host and kafka_port under the name CLUSTER_DEFAULT_LISTENER. */
    uint32_t endpoint_count;
    struct cluster_endpoint endpoints[CLUSTER_ENDPOINTS_MAX];
};

/* Appends an endpoint.  Returns false when there are too many, or a part is empty or too long. */
bool cluster_broker_add_endpoint(struct cluster_broker *broker, struct wire_string listener,
                                 struct wire_string host, uint16_t port);

/* State of a replica in a reassignment: whether it held the partition before, and whether it is in
 * the target. */
enum cluster_replica_state {
    CLUSTER_REPLICA_SETTLED,   /* before and after */
    CLUSTER_REPLICA_ADDING,    /* only after */
    CLUSTER_REPLICA_REMOVING,  /* only before */
    CLUSTER_REPLICA_WITHDRAWN, /* neither: an earlier target had it, so its broker may have started
                                  it */
};

/*
 * During a reassignment, replicas[] lists every replica that may still hold the log: first those of
 * the target in their new order, then the others.
 *
 * Every placement of a replica on a broker has a number: 0 for a founding replica, else the
 * assignment version of the reassignment that added it.  A number that has left the list never
 * returns.  So a broker may delete a replica whose number is not in the list and not above the
 * known assignment version.
 */
struct cluster_partition {
    uint64_t raft_group_id;
    uint32_t assignment_version; /* number of reassignments that were started */
    uint32_t replica_count;
    uint32_t replicas[CLUSTER_REPLICAS_MAX];   /* broker ids; the first is the preferred leader */
    uint32_t placements[CLUSTER_REPLICAS_MAX]; /* of replicas; Invariant: <= assignment_version */
    uint8_t states[CLUSTER_REPLICAS_MAX];      /* of replicas: enum cluster_replica_state */
    bool is_explicit;                          /* an operator has chosen the replicas */
    bool has_lost_founder; /* a founding replica has left the list, so the group has had a leader */
};

struct cluster_topic {
    char name[CLUSTER_TOPIC_NAME_BYTES_MAX + 1];
    uint32_t name_length;
    struct uuid id;
    bool is_internal;
    uint32_t partition_count;
    struct cluster_partition *partitions; /* position = partition number */
    struct topic_config config;           /* overrides of the defaults */
    struct topic_rules rules;             /* on the broker that owns this copy; always up to date */
};

struct cluster_metadata;

struct cluster_metadata *cluster_metadata_new(void);
void cluster_metadata_free(struct cluster_metadata *metadata);

/* The broker that owns a copy of the metadata, as far as the rules of topics depend on it. */
struct cluster_owner {
    uint32_t broker_id;
    struct topic_config defaults; /* of its config file; borrowed */
    bool has_archive;
};

void cluster_set_owner(struct cluster_metadata *metadata, const struct cluster_owner *owner);
/* Returns the defaults of topics that the owner's config file and dynamic configs set.  The caller
 * clears them. */
struct topic_config cluster_topic_defaults(const struct cluster_metadata *metadata);
/* Returns the rules that a topic with these overrides has on the owner. */
struct topic_rules cluster_rules_of(const struct cluster_metadata *metadata,
                                    const struct topic_config *own, bool is_internal);

/* The kind of change that a record made, for the code that reacts to it.  Changes of ACLs,
 * credentials and quotas give NONE: their readers compare change counters. */
enum cluster_change_kind {
    CLUSTER_CHANGE_NONE,
    CLUSTER_CHANGE_BROKER,
    CLUSTER_CHANGE_TOPIC_CREATED,
    CLUSTER_CHANGE_TOPIC_DELETED,
    CLUSTER_CHANGE_PARTITIONS_ADDED,
    CLUSTER_CHANGE_TOPIC_CONFIG,
    CLUSTER_CHANGE_IDS_SKIPPED, /* groups with these ids count as deleted */
    CLUSTER_CHANGE_PRODUCER_IDS,
    CLUSTER_CHANGE_REASSIGNMENT, /* begun, altered, cancelled or complete */
    CLUSTER_CHANGE_BROKER_REMOVED,
    CLUSTER_CHANGE_BROKER_CONFIG, /* of one, or with broker_id 0 of all */
};

struct cluster_change {
    enum cluster_change_kind kind;
    enum wire_error
        error; /* the record no longer applies, because another one came first (two creations of one
                  name): nothing changed, and the proposer gets this error */
    uint32_t broker_id;                /* BROKER* */
    struct uuid topic_id;              /* TOPIC_*, PARTITIONS_ADDED, REASSIGNMENT */
    const struct cluster_topic *topic; /* created, extended or configured; for DELETED the topic as
                                        * it was; borrowed until the next apply */
    uint32_t first_new_partition;      /* PARTITIONS_ADDED; 0 of a topic just created */
    uint32_t partition;                /* REASSIGNMENT */
    /* PRODUCER_IDS: the block [first, first + count) is the proposer's. */
    int64_t producer_id_first;
    int32_t producer_id_count;
};

/* Applies the value of one record of the controller log.  The result depends only on the state and
 * the record.  Returns false and changes nothing when the bytes are invalid. */
bool cluster_apply(struct cluster_metadata *metadata, const uint8_t *record, size_t length,
                   struct cluster_change *change);
/* Returns true when the record registers a broker, and fills in that broker and the founding id
 * that the record proposes or repeats.  The record may be uncommitted. */
bool cluster_record_names_broker(const uint8_t *record, size_t length,
                                 struct cluster_broker *broker, struct uuid *founding_id);

void cluster_snapshot_write(const struct cluster_metadata *metadata, struct buf **content);
/* Returns false and leaves the state empty when the bytes are invalid. */
bool cluster_snapshot_restore(struct cluster_metadata *metadata, const uint8_t *content,
                              size_t length);
void cluster_reset(struct cluster_metadata *metadata);

/* ---- Queries; results are borrowed until the next apply ---- */

const struct cluster_broker *cluster_broker_find(const struct cluster_metadata *metadata,
                                                 uint32_t id);
const struct cluster_broker *cluster_broker_next(const struct cluster_metadata *metadata,
                                                 size_t *position); /* ascending ids */
size_t cluster_broker_count(const struct cluster_metadata *metadata);
/* Returns the number of registered brokers that are not leaving. */
uint32_t cluster_staying_broker_count(const struct cluster_metadata *metadata);
/* Returns true when the broker is registered, or has been and has left. */
bool cluster_broker_has_joined(const struct cluster_metadata *metadata, uint32_t broker_id);
/* Returns the cluster id for clients, which the first registration has set.  Returns zero before
 * that, and in a cluster whose first broker registered without an id; there the id follows from the
 * cluster's name. */
struct uuid cluster_metadata_id(const struct cluster_metadata *metadata);
/* Returns an id that is random even if the operator chose the cluster id.  It equals the cluster id
 * in an old cluster whose first registration has stored no such id. */
struct uuid cluster_founding_id(const struct cluster_metadata *metadata);
/* Returns the dynamic configs (dynamic_config.h) of one broker, or with id 0 those of all brokers.
 */
const struct topic_config *cluster_broker_config(const struct cluster_metadata *metadata,
                                                 uint32_t broker_id);
const struct cluster_topic *cluster_topic_find(const struct cluster_metadata *metadata,
                                               const char *name, size_t name_length);
const struct cluster_topic *cluster_topic_find_id(const struct cluster_metadata *metadata,
                                                  const struct uuid *id);
const struct cluster_topic *cluster_topic_next(const struct cluster_metadata *metadata,
                                               size_t *position); /* by name, ascending */
/* Returns the config mirror.source, or NULL when the topic is no mirror. */
const char *cluster_mirror_source(const struct cluster_topic *topic);
/* Returns the topic that the config delay.target of this one names.  Returns NULL when there is
 * none, or when the targets form a loop. */
const struct cluster_topic *cluster_delay_target(const struct cluster_metadata *metadata,
                                                 const struct uuid *topic_id);
/* A walk over the targets that a record of a delay topic passes, one after the other. */
struct cluster_delay_walk {
    const struct cluster_topic *topic; /* at first the delay topic; NULL: the target is missing */
    const char *name;                  /* of the target */
    size_t count;
};
/* Moves to the next target.  Returns false at the end of the chain, and for an ordinary topic. */
bool cluster_delay_walk_next(const struct cluster_metadata *metadata,
                             struct cluster_delay_walk *walk);
/* The limits for a record that passes all targets of a delay topic, one after the other. */
struct cluster_delay_limits {
    int64_t message_bytes_max;
    bool needs_key;
};
/* A missing target counts as a topic without configs. */
struct cluster_delay_limits cluster_delay_limits(const struct cluster_metadata *metadata,
                                                 const struct uuid *topic_id);
size_t cluster_topic_count(const struct cluster_metadata *metadata);
/* Finds the partition of a group.  Returns false when no partition has this group. */
bool cluster_group_find(const struct cluster_metadata *metadata, uint64_t raft_group_id,
                        const struct cluster_topic **topic, uint32_t *partition);
uint64_t cluster_next_group_id(const struct cluster_metadata *metadata);
/* Returns the highest leader epoch of all deleted topics.  New partitions begin above it, because
 * some clients ignore the leaders of a re-created topic while its epoch is below the old one.  The
 * number returns to 0 when it would pass the limit, so half of all epochs remain for elections. */
uint32_t cluster_deleted_epoch(const struct cluster_metadata *metadata);
#define CLUSTER_DELETED_EPOCH_MAX (INT32_MAX / 2)
/* Returns true when the metadata proves the partition of a Raft group deleted. */
bool cluster_group_is_deleted(const struct cluster_metadata *metadata, uint64_t raft_group_id);

/* Returns the number of replicas on a broker, including those that are being added or removed. */
uint64_t cluster_broker_replica_count(const struct cluster_metadata *metadata, uint32_t id);

/* Verdict on the data directory with which a broker comes (directory.c). */
enum cluster_directory_verdict {
    CLUSTER_DIRECTORY_CURRENT,   /* nothing newer is known */
    CLUSTER_DIRECTORY_LEFT,      /* the broker left the cluster with it, and is not registered */
    CLUSTER_DIRECTORY_REPLACED,  /* the broker has registered with another one since */
    CLUSTER_DIRECTORY_LOST,      /* an operator gave it up, and the broker has no other one yet */
    CLUSTER_DIRECTORY_OLD_COPY,  /* an older copy, which lacks a later start of the broker */
    CLUSTER_DIRECTORY_DISPLACED, /* a new disk took its place; it may return under a new id */
};

/* Fills in the directory from the fields of a message or record, and copies id and starts. starts
 * may be NULL when there are none.  Returns false and changes nothing when a number is below 0 or
 * there are too many starts. */
bool cluster_directory_take(struct cluster_directory *directory, const struct uuid *id,
                            int64_t first_start, const struct uuid *starts, int32_t start_count);
/* Compares the directory with the metadata.  A directory id that is not CURRENT never becomes so
 * again, whatever is committed later. */
enum cluster_directory_verdict cluster_directory_judge(const struct cluster_metadata *metadata,
                                                       uint32_t broker_id,
                                                       const struct cluster_directory *directory);
/* Returns the next id of a directory that keeps its data.  All ids of one directory begin alike,
 * which tells a new disk from a directory that was only renewed.  fresh_id is random. */
struct uuid cluster_directory_renewed_id(const struct uuid *id, const struct uuid *fresh_id);
/* Iterates over the given-up data directories of registered brokers, from position 0.  Returns
 * false at the end. */
bool cluster_directory_next_given_up(const struct cluster_metadata *metadata, size_t *position,
                                     uint32_t *broker_id, struct uuid *directory_id);
/* Returns true when the metadata remembers another data directory id of the broker than this. */
bool cluster_knows_other_directory(const struct cluster_metadata *metadata, uint32_t broker_id,
                                   const struct uuid *directory_id);
/* Returns the error that refuses the registration: NONE for CURRENT, BROKER_ID_NOT_REGISTERED for
 * LEFT, DUPLICATE_BROKER_REGISTRATION for DISPLACED, else STALE_BROKER_EPOCH. */
enum wire_error cluster_directory_error(enum cluster_directory_verdict verdict);
/* Returns a text for the operator: what is wrong and what to do. */
const char *cluster_directory_text(enum cluster_directory_verdict verdict);

/* Finds the position of a broker in replicas[].  Returns false when the broker has no replica. */
bool cluster_partition_find_replica(const struct cluster_partition *partition, uint32_t broker_id,
                                    uint32_t *position);
/* Returns true during a reassignment, when some replica is not SETTLED. */
bool cluster_partition_is_moving(const struct cluster_partition *partition);
/* Returns true when the replica is in the target: SETTLED or ADDING. */
bool cluster_partition_wants(const struct cluster_partition *partition, uint32_t position);
/* Returns the preferred leader, which is the first replica of the target; 0: the target is empty.
 */
uint32_t cluster_partition_preferred_leader(const struct cluster_partition *partition);
/* Writes the broker ids of the founding replicas, and returns their number while all of them are
 * listed.  A founding replica that starts for the first time starts the group with exactly these
 * members, even if a reassignment has started since.  Returns 0 when one of them has left the list:
 * the group has had a leader, so a replica that starts now has to join it.  founders has room for
 * CLUSTER_REPLICAS_MAX. */
uint32_t cluster_partition_founders(const struct cluster_partition *partition, uint32_t *founders);
/* Returns the number of replicas in the target. */
uint32_t cluster_partition_replication_factor(const struct cluster_partition *partition);
/* Caps min.insync.replicas at the replication factor, as Kafka does.  During a reassignment the
 * smaller of the old and the new factor counts, so that no write waits for the move. */
uint32_t cluster_partition_in_sync_min(const struct cluster_partition *partition,
                                       uint32_t configured);

/* Checks a topic name: 1 to 249 of the characters [a-zA-Z0-9._-], but neither "." nor "..". Returns
 * NULL when the name is valid, else the reason. */
const char *cluster_topic_name_error(const char *name, size_t length);

/* ---- Plans: check, place, write the record ---- */

struct cluster_problem {
    enum wire_error error; /* WIRE_ERROR_NONE: the writer holds the record */
    char message[256];
};

struct cluster_assignment {
    uint32_t partition;
    uint32_t replica_count;
    uint32_t replicas[CLUSTER_REPLICAS_MAX];
    bool is_planned; /* of a reassignment: the balancer has chosen the replicas, not an operator */
};

/* The part of new partitions that a live broker gets while others are fitter. */
enum cluster_broker_use { CLUSTER_USE_ALL, CLUSTER_USE_FOLLOWERS, CLUSTER_USE_NOTHING };

/* The controller's knowledge beyond the metadata, for placing partitions.  Zero: none. */
struct cluster_placement_hints {
    uint32_t shard_count;    /* of most brokers */
    const char *leader_rack; /* preferred for leaders */
    enum cluster_broker_use (*use_of)(const void *context, uint32_t broker_id);
    const void *context;
};

struct cluster_topic_request {
    const char *name;
    size_t name_length;
    struct uuid id;             /* chosen by the caller (random) */
    int32_t partition_count;    /* -1: default_partition_count, or given by the assignments */
    int32_t replication_factor; /* -1: default_replication_factor, or given by the assignments */
    const struct cluster_assignment *assignments;
    size_t assignment_count;
    const struct topic_config_entry *config;
    size_t config_count;
    int32_t default_partition_count;
    int32_t default_replication_factor;
    const uint32_t *live_brokers; /* where replicas may be placed, ascending */
    size_t live_broker_count;
    struct cluster_placement_hints hints;
};

/* Puts the replicas of a partition on different brokers, and on different racks as far as there are
 * enough.  Spreads leaders and replicas evenly, and counts those that exist. */
void cluster_plan_create_topic(const struct cluster_metadata *metadata,
                               const struct cluster_topic_request *request,
                               struct wire_writer *record, struct cluster_problem *problem);
/* leader_epoch is the highest known one of the topic's partitions. */
void cluster_plan_delete_topic(const struct cluster_metadata *metadata, const struct uuid *id,
                               uint32_t leader_epoch, struct wire_writer *record,
                               struct cluster_problem *problem);
/* partition_count is the new total.  assignments is empty, or has one entry for each new partition
 * in order, whose partition field is ignored. */
void cluster_plan_create_partitions(const struct cluster_metadata *metadata, const char *name,
                                    size_t name_length, int32_t partition_count,
                                    const struct cluster_assignment *assignments,
                                    size_t assignment_count, const uint32_t *live_brokers,
                                    size_t live_broker_count,
                                    const struct cluster_placement_hints *hints,
                                    struct wire_writer *record, struct cluster_problem *problem);

/* Starts a reassignment of a partition, or gives the running one another target (KIP-455). replicas
 * is the target, the preferred leader first; its partition field is ignored.  The previous replicas
 * stay until the group's leader has made the whole target voters and removed the others.  A target
 * that changes only the order applies at once. */
void cluster_plan_reassign_partition(const struct cluster_metadata *metadata,
                                     const struct uuid *topic_id, uint32_t partition,
                                     const struct cluster_assignment *replicas,
                                     const uint32_t *live_brokers, size_t live_broker_count,
                                     struct wire_writer *record, struct cluster_problem *problem);
/* Cancels a reassignment: the previous replicas become its target.  Fails with
 * NO_REASSIGNMENT_IN_PROGRESS when none runs, or when it was cancelled already. */
void cluster_plan_cancel_reassignment(const struct cluster_metadata *metadata,
                                      const struct uuid *topic_id, uint32_t partition,
                                      struct wire_writer *record, struct cluster_problem *problem);
/* Removes the replicas outside the target from the list.  The group's leader asks for this when a
 * membership of exactly the target, with this assignment version, has committed. */
void cluster_plan_complete_reassignment(const struct cluster_metadata *metadata,
                                        uint64_t raft_group_id, uint32_t assignment_version,
                                        struct wire_writer *record,
                                        struct cluster_problem *problem);

/* The effect of an alteration on a config. */
enum cluster_config_operation {
    CLUSTER_CONFIG_SET,
    CLUSTER_CONFIG_DELETE,   /* back to the default */
    CLUSTER_CONFIG_APPEND,   /* LIST configs: adds elements that are not there */
    CLUSTER_CONFIG_SUBTRACT, /* LIST configs: takes elements away */
};

struct cluster_config_alteration {
    struct topic_config_entry entry; /* value is ignored for DELETE */
    enum cluster_config_operation operation;
};

/* With replace, configs that no alteration names return to their defaults (AlterConfigs).  Without
 * it they stay (IncrementalAlterConfigs). */
void cluster_plan_alter_topic_config(const struct cluster_metadata *metadata, const struct uuid *id,
                                     const struct cluster_config_alteration *alterations,
                                     size_t alteration_count, bool replace,
                                     struct wire_writer *record, struct cluster_problem *problem);
/* Does the same for the dynamic configs of a broker, or with id 0 of all brokers, by the names of
 * dynamic_config.h. */
void cluster_plan_alter_broker_config(const struct cluster_metadata *metadata, uint32_t broker_id,
                                      const struct cluster_config_alteration *alterations,
                                      size_t alteration_count, bool replace,
                                      struct wire_writer *record, struct cluster_problem *problem);
/* The first registration sets the cluster id: chosen_id, or a random one for NULL and zero. */
void cluster_plan_register_broker(const struct cluster_metadata *metadata,
                                  const struct cluster_broker *broker, const struct uuid *chosen_id,
                                  struct wire_writer *record, struct cluster_problem *problem);
/* Marks a broker as leaving.  Fails when too few brokers would remain for the replicas of some
 * topic.  Changes nothing when the broker is leaving already. */
void cluster_plan_decommission_broker(const struct cluster_metadata *metadata, uint32_t broker_id,
                                      struct wire_writer *record, struct cluster_problem *problem);
/* Cancels the leaving of a broker.  Replicas that have moved away do not return. */
void cluster_plan_recommission_broker(const struct cluster_metadata *metadata, uint32_t broker_id,
                                      struct wire_writer *record, struct cluster_problem *problem);
/* Marks a broker as drained, or takes the mark away. */
void cluster_plan_drain_broker(const struct cluster_metadata *metadata, uint32_t broker_id,
                               enum cluster_drain drain, struct wire_writer *record,
                               struct cluster_problem *problem);
/* Removes a leaving broker from the cluster.  Fails while it is not leaving or holds a replica. */
void cluster_plan_unregister_broker(const struct cluster_metadata *metadata, uint32_t broker_id,
                                    struct wire_writer *record, struct cluster_problem *problem);

/* Gives up the data directory of a lost broker by order of an operator.  The cluster continues
 * without its content, so no broker may accept this directory again.  The broker stays registered
 * and may return with an empty one.  Fails when the broker is not registered, or its directory was
 * given up already. */
void cluster_plan_give_up_directory(const struct cluster_metadata *metadata, uint32_t broker_id,
                                    struct wire_writer *record, struct cluster_problem *problem);
/* After a recovery, the cluster takes no displaced directory back: its logs may have other entries
 * at the same terms and indexes.  Writes no record when no directory could return. */
void cluster_plan_forbid_returns(const struct cluster_metadata *metadata,
                                 struct wire_writer *record);

/* Skips count producer ids, or as many of them as one record can. */
void cluster_plan_skip_producer_ids(uint64_t count, struct wire_writer *record);
/* Writes the first record after the controller group may have lost records.  Brokers delete the
 * replicas of skipped group ids. */
void cluster_plan_skip_ids(bool skips_group_ids, uint64_t random, struct wire_writer *record);
void cluster_plan_allocate_producer_ids(const struct cluster_metadata *metadata, uint32_t broker_id,
                                        int32_t count, struct wire_writer *record,
                                        struct cluster_problem *problem);

#endif
