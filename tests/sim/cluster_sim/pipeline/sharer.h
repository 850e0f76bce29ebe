/* SPDX-License-Identifier: Apache-2.0
 *
 * sharer.h -- a member of the pipeline's group.  Each of its lives speaks the classic protocol or
 * that of KIP-848, so the group is converted back and forth while it runs.
 *
 * Members subscribe to the input, and sometimes to the output as well.  They leave, vanish, stand
 * still, and take their time to give up partitions.
 *
 * A set of partitions has PIPELINE_PARTITIONS_MAX bits for each topic.
 */
#ifndef TESTS_SIM_CLUSTER_SIM_PIPELINE_SHARER_H
#define TESTS_SIM_CLUSTER_SIM_PIPELINE_SHARER_H

#include "cluster_sim/pipeline/actor.h"

#define SHARER_ID_SIZE 96
#define SHARER_TOPICS_MAX 2
#define SHARER_OTHERS_MAX 32

struct sharer_identity {
    char id[SHARER_ID_SIZE];
    const char *instance; /* NULL: a dynamic member */
    int32_t epoch;        /* or the generation */
    uint32_t changes;     /* of the owned partitions */
};

/* A member of a classic group, as its leader sees it. */
struct sharer_other {
    char id[SHARER_ID_SIZE];
    uint32_t topic_count;
};

struct sharer {
    struct actor actor;
    uint32_t number;
    uint32_t lives;
    struct sharer_identity identity;
    bool is_classic;
    bool is_steady;       /* the last heartbeat asked for nothing */
    uint32_t topic_count; /* the member subscribes to the first topics */
    uint32_t owned;
    uint32_t disowned; /* a request without an answer may give these up at any time */

    /* Steps of the world; 0: none. */
    uint64_t overlaps[PIPELINE_MEMBERS_MAX]; /* since this and that member shared a partition */
    uint64_t proving;                        /* the current commit left */
    uint64_t proven;                         /* the last acknowledged commit left */

    /* KIP-848 */
    uint32_t assigned;
    uint32_t reported;  /* owned, as the last heartbeat had it */
    uint64_t revoke_ms; /* the member keeps revoked partitions until then */
    bool tells_all;     /* the next heartbeat has unchanged fields too */
    bool uses_regex;
    const char *assignor;

    /* The classic protocol */
    struct sharer_other others[SHARER_OTHERS_MAX];
    uint32_t other_count; /* 0: another member leads */
};

static inline struct sharer *sharer_of(struct actor *actor)
{
    return container_of(actor, struct sharer, actor);
}

static inline uint32_t sharer_bit(uint32_t topic, uint32_t partition)
{
    return 1u << (topic * PIPELINE_PARTITIONS_MAX + partition);
}

static inline uint32_t sharer_topic_bits(uint32_t topic, uint32_t partitions)
{
    return sharer_bit(topic, partitions) - sharer_bit(topic, 0);
}

void sharer_start(struct sharer *sharer, struct pipeline *pipeline, uint32_t number);
/* Returns whether all members are steady, and each subscribed partition has one owner that
 * subscribes to it. */
bool sharers_own_all(const struct sharer *sharers, uint32_t count);

/* ---- sharer.c, for both protocols ---- */

void sharer_begin_life(struct actor *actor);
/* Notes that the coordinator may no longer know the member. */
void sharer_drop_out(struct sharer *sharer);
/* Forgets the ended overlaps that a classic member has not proven before its JoinGroup.  A modern
 * group takes an expelled member back under its old id, so a later commit proves nothing. */
void sharer_forget_unproven(struct sharer *sharer);
void sharer_own(struct sharer *sharer, uint32_t partitions);
/* Chooses the step after a successful heartbeat. */
void sharer_go_on(struct sharer *sharer);
/* Takes any answer to a request to leave. */
bool sharer_left(struct actor *actor, int16_t version, struct wire_cursor *body);
/* Writes the numbers of the set's partitions of a topic, and returns their count. */
int32_t sharer_list(uint32_t set, uint32_t topic, int32_t partitions[PIPELINE_PARTITIONS_MAX]);
void sharer_copy_id(char id[SHARER_ID_SIZE], struct wire_string told);

/* ---- Steps of sharer_classic.c and sharer_consumer.c ---- */

void sharer_classic_join(struct actor *actor);
void sharer_classic_beat(struct actor *actor);
void sharer_classic_leave(struct actor *actor);
void sharer_consumer_join(struct actor *actor);
void sharer_consumer_beat(struct actor *actor);
void sharer_consumer_leave(struct actor *actor);

#endif
