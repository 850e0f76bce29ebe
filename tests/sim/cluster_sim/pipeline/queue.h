/* SPDX-License-Identifier: Apache-2.0
 *
 * queue.h -- the part of a pipeline that uses a share group.
 *
 * A clerk sets up the topics and the group, writes jobs, and reads the dead letters at the end.
 * In worlds with `cross` the jobs may come from transactions instead (enum queue_source).
 * Workers acquire jobs, and accept, release, reject, renew, overrun or abandon them.  Some jobs are
 * poison, which every worker releases.  job_book.c has the rules.
 *
 * Some worlds have a queue without any config, whose topic keeps records for only a second.  Its
 * workers also suffer outages, in which they release every job, and the clerk redrives the parked
 * ones.  When the faults end, the workers are mended, and must get every job.
 */
#ifndef TESTS_SIM_CLUSTER_SIM_PIPELINE_QUEUE_H
#define TESTS_SIM_CLUSTER_SIM_PIPELINE_QUEUE_H

#include "broker/share/share_offset_call.h"
#include "cluster_sim/pipeline/actor.h"
#include "share/window.h"

#define QUEUE_GROUP "queue"
#define QUEUE_JOBS_TOPIC "jobs"
#define QUEUE_LETTERS_TOPIC "dlq.jobs"
#define QUEUE_WORKERS 3
#define QUEUE_HELD_MAX 2048
#define QUEUE_JOBS_MAX 4096 /* in a partition */

enum queue_topic { QUEUE_JOBS, QUEUE_LETTERS, QUEUE_STATE, QUEUE_TOPICS };

/* One delivery of a job, as its worker knows it. */
struct delivery {
    uint32_t partition;
    int64_t offset;
    int32_t count;
    uint32_t value;
    uint64_t asked_ms;
    uint64_t reign; /* the leader's process and term; 0: these have changed during the request */
    int8_t verdict; /* enum share_acknowledge_type */
};

struct job {
    uint32_t value;    /* 0: unknown */
    bool was_accepted; /* perhaps without an answer, as the next one */
    bool was_rejected;
    bool has_letter;
    uint64_t finished_ms;  /* first answer to an acceptance; 0: none */
    uint64_t overtaken_ms; /* first delivery of a later job of its key; 0: none */
    int32_t count_min;     /* of a delivery that is asked for after count_ms */
    uint64_t count_ms;
    uint64_t due_ms; /* end of the back-off before the delivery count_min; 0: none */
    struct delivery last;
    struct queue_worker *holder; /* of the last delivery, until it acknowledges */
};

struct queue_worker {
    struct actor actor;
    int32_t epochs[CLIENT_BROKERS_MAX];      /* of its share sessions */
    uint32_t unanswered[CLIENT_BROKERS_MAX]; /* requests that may still reach each broker */
    uint32_t broker;
    uint64_t asked_ms;
    uint64_t reigns[PIPELINE_PARTITIONS_MAX]; /* when it asked */
    bool is_robbed; /* another worker got a held job, so the session must have ended */
    bool is_closing;
    bool is_straying; /* asks any broker for all partitions, as with very old metadata */
    uint32_t held_count;
    int32_t records_max; /* of the last ShareFetch */
    bool takes_whole_batches;
    struct delivery held[QUEUE_HELD_MAX]; /* ascending */
};

struct queue {
    struct actor clerk;
    uint32_t topics[QUEUE_TOPICS]; /* in the pipeline's history */
    bool is_configured;
    bool has_defaults;      /* and so no dead-letter topic */
    bool has_redriven;      /* from now on a delivery count may begin anew at any time */
    uint64_t redrive_ms;    /* the first redrive comes no earlier, unless the faults end */
    uint64_t outage_end_ms; /* the workers release all jobs until then */
    uint32_t backoff_ms;
    bool begins_late;          /* it owes the jobs from its first delivery on */
    uint64_t letters_topic_ms; /* the dead-letter topic is missing until then */
    uint32_t partition;        /* of the clerk's request */
    uint32_t value_count;
    uint32_t batch_count;
    int64_t letters_read;
    uint64_t delivery_count;
    bool is_held[PIPELINE_PARTITIONS_MAX]; /* against retention */
    uint64_t group_ids[PIPELINE_PARTITIONS_MAX];
    int64_t first_delivered[PIPELINE_PARTITIONS_MAX]; /* INT64_MAX: none */
    struct job jobs[PIPELINE_PARTITIONS_MAX][QUEUE_JOBS_MAX];
    struct queue_churn *churn; /* NULL: the world has none */
    struct queue_worker workers[QUEUE_WORKERS];
};

/* ---- queue_clerk.c ---- */

struct queue *queue_new(struct pipeline *pipeline);
void queue_free(struct queue *queue);
/* Sets configs of a group; pairs has names and values. */
void queue_configure(struct actor *actor, const char *group, const char *const pairs[][2],
                     int32_t count, actor_answer answer);

/* Sends a heartbeat with the epoch 0 or -1, as the member that has the name of the actor. */
void queue_beat(struct actor *actor, const char *group, const char *topic, int32_t epoch,
                actor_answer answer);
/* Releases up to count parked jobs of a partition. */
void queue_redrive(struct actor *actor, const char *group, const char *topic, int32_t partition,
                   int32_t count, actor_answer answer);

/* ---- queue_churn.c ---- */

struct queue_churn *queue_churn_new(struct pipeline *pipeline);
void queue_churn_free(struct queue_churn *churn);
/* Returns NULL when every job has ended, and otherwise what is missing. */
const char *queue_churn_finish(struct queue_churn *churn);

/* ---- queue_worker.c ---- */

void queue_worker_start(struct queue_worker *worker, struct pipeline *pipeline, uint32_t number);

/* ---- job_book.c ---- */

void job_written(struct queue *queue, uint32_t partition, int64_t offset, uint32_t value);
void job_delivered(struct queue *queue, struct queue_worker *worker,
                   const struct delivery *delivery);
/* Call the first when a verdict is sent or the job is given up, the second after its success. */
void job_let_go(struct queue *queue, const struct queue_worker *worker,
                const struct delivery *delivery);
void job_acknowledged(struct queue *queue, const struct delivery *delivery, uint64_t sent_ms);
/* Call this when an answer shows that the worker's session has lasted. */
void job_session_lasted(const struct queue_worker *worker);
void job_lettered(struct queue *queue, const struct delivery *letter);
/* Gets the counts at the partition's leader, and returns the number of offsets that they leave out.
 * Returns -1 while no leader has the state. */
int64_t job_counts_of(struct actor *actor, const char *group, uint64_t raft_group_id,
                      struct share_progress *progress);
/* Returns NULL when every job has ended, and otherwise what is missing. */
const char *job_book_finish(struct queue *queue);

#endif
