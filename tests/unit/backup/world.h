/* SPDX-License-Identifier: Apache-2.0
 *
 * world.h -- leaders of partitions that answer a plan's calls, and an archive in memory.  Every
 * topic has one partition, and an object holds at most ten offsets.
 */
#ifndef TESTS_UNIT_BACKUP_WORLD_H
#define TESTS_UNIT_BACKUP_WORLD_H

#include "../cluster/cluster_fixture.h"
#include "backup/plan.h"

#define WORLD_PARTITIONS_MAX 8
#define WORLD_KEYS_MAX 128

#define WORLD_ORPHAN_MS (3 * CATALOG_GRACE_MS)

struct world_key {
    char key[ARCHIVE_KEY_BYTES];
    uint64_t bytes;
    int64_t age_ms;
    struct buf *content; /* of a manifest */
};

struct world {
    struct cluster_metadata *metadata;
    struct uuid cluster_id;
    struct tell_backup_request leaders[WORLD_PARTITIONS_MAX]; /* their answers to a note */
    uint64_t forgotten_nonce; /* the logs have other records than the uploads up to this one */
    const char *excluded_topics;
    struct leftovers *leftovers;
    uint32_t object_bytes;
    struct world_key keys[WORLD_KEYS_MAX];
    size_t key_count;
    int64_t now_ms;
    uint64_t nonce;
    /* The calls of the last round.  "h0 n1n2" is a hold of partition 0, and then two notes. */
    char calls[512];
    /* May change the world or the answer.  NULL: none. */
    void (*meddle)(struct world *world, const struct tell_backup_request *call,
                   struct tell_backup_request *answer);
};

/* For cmocka. */
int world_open(void **state);
int world_close(void **state);

/* Returns the leader of the new topic.  target: its delay.target, or NULL. */
struct tell_backup_request *world_add_topic(struct world *world, const char *name,
                                            const char *target);
void world_delete_topic(struct world *world, const char *name);
void world_give_up_broker(struct world *world, uint32_t broker_id);
/* Forgets what the controller leader has known. */
void world_change_controller(struct world *world);

/* The caller frees both. */
struct catalog *world_scan(struct world *world);
struct backup_plan *world_plan(struct world *world);
/* Returns the obstacle, or NULL. */
const char *world_run_round(struct world *world, struct backup_plan *plan);
/* Makes a back-up in one round, and returns its manifest in the archive. */
struct world_key *world_back_up(struct world *world, enum manifest_kind kind);
void world_remove_key(struct world *world, const char *key);

#endif
