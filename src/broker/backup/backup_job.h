/* SPDX-License-Identifier: Apache-2.0
 *
 * backup_job.h -- one piece of the controller leader's work: the making of a back-up, or a sweep.
 *
 * Locality: shard 0.
 */
#ifndef BROKER_BACKUP_BACKUP_JOB_H
#define BROKER_BACKUP_BACKUP_JOB_H

#include "broker/backup/backup_round.h"
#include "broker/backup/backup_scan.h"

#define BACKUP_UNFINISHED_RESTORE                                                                  \
    "a restore is not finished: repeat its command, or delete its topics"

/* Passes from job to job within one term.  A running job uses it on other threads. */
struct backup_memory {
    struct leftovers *leftovers;
    struct backup_plan *plan; /* of a back-up that is not complete; NULL: none */
};

enum backup_job_result {
    BACKUP_JOB_DONE,
    BACKUP_JOB_FAILED,
    BACKUP_JOB_ABANDONED, /* this broker no longer leads in the job's term */
};

/* Allocated and zeroed by its owner, which sets the fields up to done. */
struct backup_job {
    struct broker_shard *shard;
    uint64_t term;
    struct backup_memory memory; /* the owner takes it back in done */
    char name[BACKUP_NAME_SIZE]; /* of the back-up that the job is about, or "" */
    uint32_t *cut_count;         /* rises over all jobs of this process */
    bool has_own_backup;         /* see backup_scope_is_unfinished() */
    /* Called whenever a sweep has read the archive. */
    void (*listed)(struct backup_job *job, const struct catalog *catalog);
    /* Called once, and may free the job.  failure is borrowed from the job and its memory. */
    void (*done)(struct backup_job *job, enum backup_job_result result, const char *failure);

    struct backup_summary created;  /* of a complete back-up */
    uint64_t cut_ns;                /* the beginning of its last round */
    struct catalog_unknown unknown; /* of a sweep, if has_counted_unknown */
    bool has_counted_unknown;
    /* Private: */
    void (*next)(struct backup_job *job);
    void (*compute)(struct backup_job *job);
    struct io_work work;
    struct backup_scan scan;
    struct catalog *catalog;
    struct backup_round round;
    struct io_timer pause;
    uint32_t futile_rounds;
    int32_t finished_max; /* of partitions in any round */
    uint64_t gain_count;  /* of the plan, after the last round */
    struct buf *manifest;
    struct catalog_rules rules;
    char restored_name[BACKUP_NAME_SIZE];
    int64_t confirmed_ms; /* of the monotonic clock */
};

/* Returns the term in which this broker leads the controller, or 0. */
uint64_t backup_leader_term(const struct broker_shard *shard);

void backup_job_create(struct backup_job *job, bool is_full);
/* deletes: the back-up of the job's name goes. */
void backup_job_sweep(struct backup_job *job, bool deletes);
/* Ends a job whose term is over: at once, or after the request or work that is under way. */
void backup_job_abandon(struct backup_job *job);
struct backup_progress backup_job_progress(const struct backup_job *job);

/* Leaves the memory zeroed. */
void backup_memory_free(struct backup_memory *memory);

#endif
