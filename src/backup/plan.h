/* SPDX-License-Identifier: Apache-2.0
 *
 * plan.h -- the making of one back-up: calls to the leaders of partitions out, their answers in,
 * and at last a manifest (docs/internals/design/backup.md).
 *
 * A round is a cut and the uploads up to it.  A step begins when all calls of the one before have
 * ended.  A spoiled round is followed by another, which keeps the uploads that still fit.  So does
 * the job after a failed one.
 *
 * Does no I/O and knows no time.  Locality: its owner.
 */
#ifndef BACKUP_PLAN_H
#define BACKUP_PLAN_H

#include "backup/catalog.h"
#include "backup/chain.h"
#include "wire/error.h"
#include "wire/tell_backup.h"

/* The kinds of TellBackup.  The first five are also the steps of a round, in this order. */
enum backup_kind {
    BACKUP_PIN,     /* partition: stop retention and compaction, and note the log's start */
    BACKUP_HOLD,    /* transaction coordinator: finish the markers, and begin no others */
    BACKUP_NOTE,    /* partition: tell the committed end, behind a read barrier */
    BACKUP_RELEASE, /* transaction coordinator: go on, and confirm that the hold has lasted */
    BACKUP_UPLOAD,  /* partition: upload the next object */
    BACKUP_RENEW,   /* broker: keep the pins of this cut, and drop those of earlier ones */
    BACKUP_ANSWER,
    /* Partition, before its uploads: answer with the call's object if the log has its batches. */
    BACKUP_PROVE,
};

/* An answer with this error asks for the same call again.  Any other error spoils the round. */
#define BACKUP_NOT_YET WIRE_ERROR_LEADER_NOT_AVAILABLE
/* An answer with this error also ends the job: the leader has waited in vain for the archive. */
#define BACKUP_ARCHIVE_DOWN WIRE_ERROR_KAFKA_STORAGE_ERROR

struct backup_plan;
struct backup_entry; /* a partition in the plan; valid until the next round */

struct backup_progress {
    enum backup_kind step;
    const char *obstacle; /* the reason why the round is spoiled; NULL: none */
    int32_t partition_count;
    int32_t finished_count;
    int64_t uploaded_bytes;
    /* Uploads that have brought a partition closer to the job's first cut than it ever was. */
    uint64_t gain_count;
};

/* The plan tells leftovers of its uploads.  excluded_topics: see scope.h.  Both are borrowed. */
struct backup_plan *backup_plan_new(const struct uuid *cluster_id, const char *excluded_topics,
                                    struct leftovers *leftovers);
void backup_plan_free(struct backup_plan *plan); /* accepts NULL */

/* The next three may take long, and run on any thread. */
/* Gives a new plan the objects of the catalog's newest manifest, if it has one. */
void backup_plan_adopt(struct backup_plan *plan, const struct catalog *catalog);
/* Names the back-up, and keeps only the objects that the catalog lists. */
void backup_plan_begin_job(struct backup_plan *plan, const char *name,
                           const struct catalog *catalog);
/* Keeps a sweep from deleting the objects with which the next job goes on. */
void backup_plan_spare(const struct backup_plan *plan, struct catalog *catalog);

/* The metadata is borrowed until the end of the plan, and may change. */
void backup_plan_begin_round(struct backup_plan *plan, const struct cluster_metadata *metadata,
                             int64_t cut_id, int64_t now_ms);
/* Returns the next partition to call in this step, or NULL. */
struct backup_entry *backup_plan_next(struct backup_plan *plan);
/* Returns the entry's call, without its id. */
struct tell_backup_request backup_plan_call(const struct backup_plan *plan,
                                            const struct backup_entry *entry);
/* Returns true when the entry's step has ended.  Otherwise the entry needs another call. */
bool backup_plan_take_answer(struct backup_plan *plan, struct backup_entry *entry,
                             const struct tell_backup_request *answer);
/* Spoils the round, unless the entry's topic has been deleted.  entry may be NULL. */
void backup_plan_spoil(struct backup_plan *plan, const struct backup_entry *entry,
                       struct wire_string reason);
/* Begins the next step.  Returns false at the end of the round. */
bool backup_plan_advance(struct backup_plan *plan);
struct backup_progress backup_plan_progress(const struct backup_plan *plan);

/* After a round without an obstacle: returns the manifest as a new buf.  Runs on any thread. */
struct buf *backup_plan_manifest(const struct backup_plan *plan);

#endif
