/* SPDX-License-Identifier: Apache-2.0
 *
 * backup_keeper.h -- makes and deletes back-ups on the controller leader, on request and by the
 * schedule (docs/internals/design/backup.md).
 *
 * The keeper does one job at a time, and stores nothing: the archive alone says which back-ups
 * exist.  A sweep follows every back-up, and a new leader begins with one.  A failing sweep never
 * delays a back-up.
 *
 * Locality: shard 0.
 */
#ifndef BROKER_BACKUP_BACKUP_KEEPER_H
#define BROKER_BACKUP_BACKUP_KEEPER_H

#include "backup/plan.h"
#include "broker/state/shard_service.h"

extern const struct shard_service backup_keeper_service;

/* Borrowed for this turn. */
struct backup_status {
    const struct backup_summary *summaries; /* as last seen in the archive, the oldest first */
    size_t summary_count;
    const struct backup_summary *newest; /* of the cluster's whole back-ups; NULL: none */
    const char *work_name;               /* the back-up that is being made or deleted, or "" */
    struct backup_progress progress;
    const char *failed_name; /* of the job that has failed */
    const char *failure;     /* "": no job has failed, or a later one has made up for it */
    bool is_overdue;         /* the schedule has missed a whole interval */
};

/* Returns the name of the back-up that this broker works on, or "".  Changes nothing. */
const char *backup_keeper_work_name(const struct broker_shard *shard);

/* These return NONE, or an error and its *message, which is borrowed for this turn.
 * COORDINATOR_LOAD_IN_PROGRESS: the keeper is busy, so ask again. */
enum wire_error backup_keeper_status(struct broker_shard *shard, struct backup_status *status,
                                     const char **message);
/* Both begin a job, whose name the status then tells. */
enum wire_error backup_keeper_create(struct broker_shard *shard, bool is_full,
                                     const char **message);
enum wire_error backup_keeper_delete(struct broker_shard *shard, struct wire_string name,
                                     const char **message);

#endif
