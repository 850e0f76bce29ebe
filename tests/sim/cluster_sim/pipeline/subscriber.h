/* SPDX-License-Identifier: Apache-2.0
 *
 * subscriber.h -- a member of the pipeline's group.  Each of its lives speaks the classic protocol
 * or that of KIP-848, so the group is converted back and forth while it runs.
 *
 * Members subscribe to the input, and sometimes to the output as well.  They leave, vanish, stand
 * still, and take their time to give up partitions.
 *
 * A set of partitions has PIPELINE_PARTITIONS_MAX bits for each topic.
 */
#ifndef TESTS_SIM_CLUSTER_SIM_PIPELINE_SUBSCRIBER_H
#define TESTS_SIM_CLUSTER_SIM_PIPELINE_SUBSCRIBER_H

#include "cluster_sim/pipeline/actor.h"

#define SUBSCRIBER_ID_SIZE 96
#define SUBSCRIBER_TOPICS_MAX 2
#define SUBSCRIBER_OTHERS_MAX 32

struct subscriber_identity {
    char id[SUBSCRIBER_ID_SIZE];
    const char *instance; /* NULL: a dynamic member */
    int32_t epoch;        /* or the generation */
    uint32_t changes;     /* of the owned partitions */
};

/* A member of a classic group, as its leader sees it. */
struct subscriber_other {
    char id[SUBSCRIBER_ID_SIZE];
    uint32_t topic_count;
};

struct subscriber {
    struct actor actor;
    uint32_t number;
    uint32_t lives;
    struct subscriber_identity identity;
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
    struct subscriber_other others[SUBSCRIBER_OTHERS_MAX];
    uint32_t other_count; /* 0: another member leads */
};

static inline struct subscriber *subscriber_of(struct actor *actor)
{
    return container_of(actor, struct subscriber, actor);
}

static inline uint32_t subscriber_bit(uint32_t topic, uint32_t partition)
{
    return 1u << (topic * PIPELINE_PARTITIONS_MAX + partition);
}

static inline uint32_t subscriber_topic_bits(uint32_t topic, uint32_t partitions)
{
    return subscriber_bit(topic, partitions) - subscriber_bit(topic, 0);
}

void subscriber_start(struct subscriber *subscriber, struct pipeline *pipeline, uint32_t number);
/* Returns whether all members are steady, and each subscribed partition has one owner that
 * subscribes to it. */
bool subscribers_own_all(const struct subscriber *subscribers, uint32_t count);

/* ---- subscriber.c, for both protocols ---- */

void subscriber_begin_life(struct actor *actor);
/* Notes that the coordinator may no longer know the member. */
void subscriber_drop_out(struct subscriber *subscriber);
/* Forgets the ended overlaps that a classic member has not proven before its JoinGroup.  A modern
 * group takes an expelled member back under its old id, so a later commit proves nothing. */
void subscriber_forget_unproven(struct subscriber *subscriber);
void subscriber_own(struct subscriber *subscriber, uint32_t partitions);
/* Chooses the step after a successful heartbeat. */
void subscriber_go_on(struct subscriber *subscriber);
/* Takes any answer to a request to leave. */
bool subscriber_left(struct actor *actor, int16_t version, struct wire_cursor *body);
/* Writes the numbers of the set's partitions of a topic, and returns their count. */
int32_t subscriber_list(uint32_t set, uint32_t topic, int32_t partitions[PIPELINE_PARTITIONS_MAX]);
void subscriber_copy_id(char id[SUBSCRIBER_ID_SIZE], struct wire_string told);

/* ---- Steps of subscriber_classic.c and subscriber_consumer.c ---- */

void subscriber_classic_join(struct actor *actor);
void subscriber_classic_beat(struct actor *actor);
void subscriber_classic_leave(struct actor *actor);
void subscriber_consumer_join(struct actor *actor);
void subscriber_consumer_beat(struct actor *actor);
void subscriber_consumer_leave(struct actor *actor);

#endif
