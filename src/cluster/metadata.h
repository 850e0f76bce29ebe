/* SPDX-License-Identifier: Apache-2.0
 *
 * metadata.h -- the state behind cluster.h, for the files of this module.
 *
 * Only apply.c and snapshot.c change the state.  They use the functions below and those of
 * security.h, which keep all indexes consistent.
 *
 * Invariants: brokers ascend by id; topics ascend by name; no two topics have an equal likeness
 * (topic_name.h); inside a topic the group ids ascend with the partition number, and all are below
 * next_group_id; groups maps exactly the group ids of all partitions; given_up holds each directory
 * once, oldest first.
 *
 * Locality: the shard that owns the copy.
 */
#ifndef CLUSTER_METADATA_H
#define CLUSTER_METADATA_H

#include "cluster/cluster.h"
#include "cluster/feature.h"
#include "cluster/group_config.h"
#include "cluster/security.h"
#include "cluster/topic_entry.h"
#include "wire/archive_claimed.h"

struct broker_config_entry {
    uint32_t broker_id; /* 0: of all brokers */
    struct topic_config config;
};

#define METADATA_GIVEN_UP_MAX CLUSTER_BROKERS_MAX

/* A data directory that no broker may accept any more (directory.c). */
struct given_up_directory {
    uint32_t broker_id;
    struct uuid directory_id;
    bool may_return; /* under a new id: CLUSTER_DIRECTORY_DISPLACED */
};

/* The replicas that a broker holds, including those that are being added or removed. */
struct broker_load {
    uint32_t replicas;
    uint32_t leaders; /* replicas that are the first of their partition */
};

/* See tiering.h. */
struct tiering_state {
    uint64_t config_version;
    struct uuid *deleted; /* ids of topics, oldest first */
    size_t deleted_count;
};

struct cluster_metadata {
    struct uuid id; /* the cluster id for clients; zero: it follows from the cluster's name */
    struct uuid founding_id;
    struct cluster_broker *brokers;
    size_t broker_count;
    struct broker_config_entry *broker_configs; /* ascending by broker */
    size_t broker_config_count;
    struct given_up_directory *given_up; /* oldest first; NULL: never any */
    size_t given_up_count;
    struct topic_entry **topics;
    size_t topic_count;
    size_t topic_capacity;
    struct map topics_by_id;
    struct map topics_by_likeness;
    struct map groups;        /* group id -> topic_entry; a binary search finds the partition */
    struct map loads;         /* broker id -> struct broker_load, of brokers with a replica */
    uint64_t partition_count; /* of all topics */
    uint64_t next_group_id;
    int64_t next_producer_id;
    uint32_t deleted_epoch;                  /* see cluster_deleted_epoch() */
    int16_t raised_levels[CLUSTER_FEATURES]; /* 0: the feature is at its lowest level */
    uint64_t first_group_id_of_level_17;     /* 0: flotilla.version is lower */
    struct acl_table *acls;
    struct credential_table credentials;
    struct quota_table quotas;
    struct ordered_set group_configs;
    int64_t latest_queue_start_ms; /* derived from group_configs */
    struct tiering_state tiering;
    struct archive_claimed_record archive_claim;
    struct security_changes changes;
    struct cluster_owner owner; /* in no record and no snapshot */
    struct topic_entry
        *departed; /* deleted by the last record; kept for the code that reacts to the change */
};

/* Finds the topic with this name or a colliding one.  Returns NULL when there is none. */
struct topic_entry *metadata_find_alike(const struct cluster_metadata *metadata, const char *name,
                                        size_t name_length);
struct topic_entry *metadata_find_id(const struct cluster_metadata *metadata,
                                     const struct uuid *id);

/* Resolves the rules of a topic again, or with NULL of all topics. */
void metadata_resolve_rules(struct cluster_metadata *metadata, const struct cluster_topic *topic);
/* Returns true when the chain of delay targets from target on reaches the topic with this name. */
bool metadata_delay_leads_to(const struct cluster_metadata *metadata, struct wire_string name,
                             const char *target);

/* Adds the broker or replaces the one with its id. */
void metadata_put_broker(struct cluster_metadata *metadata, const struct cluster_broker *broker);
/* Removes the broker, which must exist. */
void metadata_remove_broker(struct cluster_metadata *metadata, uint32_t id);

struct broker_load metadata_broker_load(const struct cluster_metadata *metadata, uint32_t id);
/* Gives a partition of a present topic other replicas. */
void metadata_replace_partition(struct cluster_metadata *metadata,
                                struct cluster_partition *partition,
                                const struct cluster_partition *next);

/* Why a broker may not leave. */
struct metadata_want {
    uint32_t staying;                  /* brokers that would remain; 0: it is the last one */
    const struct cluster_topic *topic; /* the first that has more replicas; NULL: none */
    uint32_t replicas;                 /* of a partition of it */
};

/* Returns true when enough brokers remain for the replicas of every partition after this one
 * leaves. Else fills in want. */
bool metadata_may_leave(const struct cluster_metadata *metadata, uint32_t broker_id,
                        struct metadata_want *want);
/* Returns false when the replicas include a leaving broker, and too few other brokers remain to
 * take its replica. */
bool metadata_may_hold(const struct cluster_metadata *metadata,
                       const struct cluster_partition *target);

/* Remembers that this directory of the broker is given up, and forgets the oldest one when there
 * are too many.  Does nothing when the id is zero. */
void metadata_give_up_directory(struct cluster_metadata *metadata, uint32_t broker_id,
                                const struct uuid *directory_id, bool may_return);
/* Gives up the directory of a broker that registers with another one. */
void metadata_replace_directory(struct cluster_metadata *metadata,
                                const struct cluster_broker *broker, const struct uuid *new_id);
/* Lets no given-up directory of the broker return any more; broker_id 0: of all brokers. */
void metadata_forbid_returns(struct cluster_metadata *metadata, uint32_t broker_id);

/* Returns the dynamic configs of a broker, or with id 0 those of all brokers, to be changed. */
struct topic_config *metadata_broker_config(struct cluster_metadata *metadata, uint32_t broker_id);

/* Returns why the topic cannot be added now, or NONE.  The name, a colliding one or the id may be
 * taken, or there may be too many partitions. */
enum wire_error metadata_addition_error(const struct cluster_metadata *metadata,
                                        const struct topic_entry *entry);
/* Adds the topic and takes ownership of the entry.  Its name, id and groups must be new. */
void metadata_add_topic(struct cluster_metadata *metadata, struct topic_entry *entry);
/* Adds the groups of partitions [first, partition_count), which topic_entry_extend() has added. */
void metadata_add_groups(struct cluster_metadata *metadata, struct topic_entry *entry,
                         uint32_t first);
/* Removes the topic from all indexes; the entry becomes metadata->departed. */
void metadata_remove_topic(struct cluster_metadata *metadata, struct topic_entry *entry);

/* Applies FEATURES_RAISED.  Returns false also when this build does not support a level. */
bool features_apply(struct cluster_metadata *metadata, struct wire_cursor *cursor, int16_t version,
                    struct cluster_change *change);
/* Returns the number of records written. */
size_t features_write_snapshot(struct wire_writer *writer, const struct cluster_metadata *metadata);

/* Call these when the topic's configs have changed, and when it is deleted. */
void tiering_note_configs(struct cluster_metadata *metadata, const struct cluster_topic *topic);
void tiering_note_deletion(struct cluster_metadata *metadata, const struct cluster_topic *topic);
/* Returns the number of records written. */
size_t tiering_write_snapshot(struct wire_writer *writer, const struct cluster_metadata *metadata);
bool tiering_restore(struct cluster_metadata *metadata, struct wire_cursor *cursor,
                     int16_t version);

bool archive_claim_apply(struct cluster_metadata *metadata, struct wire_cursor *cursor,
                         int16_t version, struct cluster_change *change);
/* Returns the number of records written. */
size_t archive_claim_write_snapshot(struct wire_writer *writer,
                                    const struct cluster_metadata *metadata);

void group_configs_init(struct cluster_metadata *metadata);
bool group_configs_can_add(const struct cluster_metadata *metadata,
                           const struct group_config *config);
/* Writes GROUP_CONFIG_CHANGED with the named configs, or for NULL with those that are set. */
void group_config_write(struct wire_writer *writer, const struct group_config *config,
                        const bool is_named[GROUP_CONFIG_KEYS]);
bool group_configs_apply(struct cluster_metadata *metadata, struct wire_cursor *cursor,
                         int16_t version, struct cluster_change *change);
/* Returns the number of records written. */
size_t group_configs_write_snapshot(struct wire_writer *writer,
                                    const struct cluster_metadata *metadata);

#endif
