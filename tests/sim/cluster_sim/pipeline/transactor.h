/* SPDX-License-Identifier: Apache-2.0
 *
 * transactor.h -- a transactional producer.  A source writes new values to the input.  A worker
 * reads the input, writes one output and one row of the table for each value, and commits its
 * offset.
 *
 * Transactors abort, stand still, and die in the middle of transactions.  A twin has the
 * transactional id of another transactor, so each makes the other a zombie.  The group fences the
 * workers that have a member (KIP-447).
 */
#ifndef TESTS_SIM_CLUSTER_SIM_PIPELINE_TRANSACTOR_H
#define TESTS_SIM_CLUSTER_SIM_PIPELINE_TRANSACTOR_H

#include "cluster_sim/pipeline/reading.h"
#include "cluster_sim/pipeline/subscriber.h"

#define TRANSACTOR_DRAWN_BATCHES_MAX 4
#define TRANSACTOR_BATCHES_MAX                                                                     \
    (TRANSACTOR_DRAWN_BATCHES_MAX + 1) /* with that for the scratch topic */

/* A transactional id, and what all its producers together know. */
struct transactor_id {
    char name[ACTOR_NAME_SIZE];
    int64_t producer_id;
    int16_t epoch;     /* the newest one; -1: none */
    bool is_contested; /* a twin or a late InitProducerId may fence a producer at any time */
};

struct transactor_batch {
    struct transactor *owner;
    uint32_t topic;
    uint32_t partition;
    uint32_t first_value;
    uint32_t count;
    int32_t sequence;
    bool is_oldest; /* when it was sent, the earlier batches of its partition were acknowledged */
    bool is_acked;
    bool is_to_repeat; /* the newest answer was a temporary error */
    bool is_implied;   /* a later batch was then acknowledged: librdkafka reports this one as
                          delivered */
};

struct transactor {
    struct reading reading;
    /* Set before the start.  A source has neither partitions nor a member. */
    struct transactor_id *id;
    bool is_twin;
    uint32_t partitions; /* a bit for each fixed partition of the input */
    const struct subscriber *member;

    bool has_ended;
    bool is_transactions_v2;
    uint32_t timeout_ms;
    int64_t producer_id; /* -1: none */
    int16_t epoch;
    int64_t id_before;     /* the id's producer id when InitProducerId left */
    uint64_t init_ms;      /* time at which that request left */
    uint64_t used_ms;      /* the coordinator has changed the id at this time or later */
    int16_t epoch_before;  /* the id's newest epoch when InitProducerId left */
    bool is_epoch_spoiled; /* a request of this epoch may still arrive, or a sequence is skipped */
    bool has_rewound;      /* sequences of this epoch were taken back at an abort */
    int32_t sequences[PIPELINE_SCRATCH + 1][PIPELINE_PARTITIONS_MAX];
    uint32_t resumed; /* a bit for each valid position */
    int64_t positions[PIPELINE_PARTITIONS_MAX];
    struct subscriber_identity identity; /* the member when the positions became valid */

    /* The current transaction. */
    uint32_t transaction; /* 0: none */
    uint64_t begin_ms;
    struct transactor_batch batches[TRANSACTOR_BATCHES_MAX];
    uint32_t batch_count;
    uint32_t batches_in_flight;
    int16_t produce_error; /* the gravest one of these batches */
    bool loses_answers;    /* the remaining ones of these batches, as on a broken connection */
    bool commits;
    uint32_t ends_sent;
};

static inline struct transactor *transactor_of(struct actor *actor)
{
    return container_of(actor, struct transactor, reading.actor);
}

/* ---- transactor.c: decisions ---- */

void transactor_start(struct transactor *transactor, struct pipeline *pipeline, uint32_t number);
/* Returns whether the transactor takes back the sequences of unanswered batches when it aborts, as
 * librdkafka does. */
bool transactor_reuses_sequences(const struct transactor *transactor);
/* Takes the outcome of the current request.  After NONE the transactor has the told id and epoch.
 */
void transactor_answered(struct transactor *transactor, int16_t error);

/* ---- transactor_calls.c: steps that end in transactor_answered() ---- */

void transactor_choose_protocol(struct actor *actor);
void transactor_init(struct actor *actor);
void transactor_add_partitions(struct actor *actor);
void transactor_produce(struct actor *actor);
void transactor_add_offsets(struct actor *actor);
void transactor_commit_offset(struct actor *actor);
void transactor_end(struct actor *actor);

#endif
