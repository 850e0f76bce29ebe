/* SPDX-License-Identifier: Apache-2.0
 *
 * backup_keeper.c -- see backup_keeper.h.
 */
#include "broker/backup/backup_keeper.h"

#include "backup/scope.h"
#include "base/memory.h"
#include "base/trace.h"
#include "broker/backup/backup_job.h"
#include "broker/controller/controller.h"
#include "broker/ownership/archive_owner.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TICK_NS (250 * NS_PER_MS)
#define RETRY_MIN_MS 1000 /* of a failed job; doubles with each failure */
#define RETRY_MAX_MS 300000
#define UNKNOWN_SWEEP_NS (NS_PER_SECOND * 6 * 3600) /* between sweeps while objects are unknown */
/* A restore brings the schemas first, so internal topics alone may be the beginning of one. */
#define FIRST_TOPIC_WAIT_MS 600000

struct retry {
    uint64_t due_ns;
    uint64_t pause_ms;
};

struct backup_keeper {
    struct broker_shard *shard;
    struct backup_job *job;
    uint32_t cut_count;
    uint64_t term; /* the fields below belong to this term of the leadership; 0: a follower */
    struct backup_memory memory;      /* unless the job has it */
    struct backup_summary *summaries; /* NULL: the archive was not read yet */
    size_t summary_count;
    char last_name[BACKUP_NAME_SIZE]; /* the highest of any manifest, draft or job */
    struct catalog_unknown unknown;
    struct backup_scope scope; /* of the metadata at the next index */
    uint64_t scope_index;
    uint64_t empty_ns;     /* last time without topics, or the beginning of the term */
    uint64_t restoring_ns; /* last time of a restore; 0: a back-up has followed */
    struct retry creation;
    struct retry sweep;
    bool has_verdict; /* on the owner of the archive; a later check may have failed */
    bool has_failed_to_create;
    char failed_name[BACKUP_NAME_SIZE];
    char failure[1024];
};

static const struct backup_summary *newest_whole(const struct backup_keeper *keeper)
{
    for (size_t i = keeper->summary_count; i-- > 0;) {
        if (keeper->summaries[i].fault == NULL && !keeper->summaries[i].is_foreign) {
            return &keeper->summaries[i];
        }
    }
    return NULL;
}

/* ---- Jobs ---- */

static void take_summaries(struct backup_job *job, const struct catalog *catalog)
{
    struct backup_keeper *keeper = job->shard->backup_keeper;
    memory_free(keeper->summaries);
    keeper->summaries = catalog_summaries(catalog, &keeper->summary_count);
    if (strcmp(catalog_last_name(catalog), keeper->last_name) > 0) {
        snprintf(keeper->last_name, sizeof keeper->last_name, "%s", catalog_last_name(catalog));
    }
}

static struct backup_job *new_job(struct backup_keeper *keeper, const char *name,
                                  void (*done)(struct backup_job *job,
                                               enum backup_job_result result, const char *failure))
{
    struct backup_job *job = memory_allocate_zeroed(sizeof *job);
    job->shard = keeper->shard;
    job->term = keeper->term;
    job->memory = keeper->memory;
    snprintf(job->name, sizeof job->name, "%s", name);
    job->has_own_backup = newest_whole(keeper) != NULL;
    job->cut_count = &keeper->cut_count;
    job->listed = take_summaries;
    job->done = done;
    keeper->memory = (struct backup_memory){0};
    keeper->sweep.due_ns = 0;
    keeper->job = job;
    return job;
}

static void free_job(struct backup_keeper *keeper)
{
    struct backup_job *job = keeper->job;
    if (job->term == keeper->term) {
        keeper->memory = job->memory;
    } else {
        backup_memory_free(&job->memory);
    }
    memory_free(job);
    keeper->job = NULL;
}

static void note_failure(struct backup_keeper *keeper, struct retry *retry, const char *failure)
{
    const char *name = keeper->job->name;
    if (name[0] != '\0' || !keeper->has_failed_to_create) {
        memcpy(keeper->failed_name, name, sizeof keeper->failed_name);
        snprintf(keeper->failure, sizeof keeper->failure, "%s", failure);
        keeper->has_failed_to_create = retry == &keeper->creation;
    }
    uint64_t pause_ms = retry->pause_ms > 0 ? 2 * retry->pause_ms : RETRY_MIN_MS;
    retry->pause_ms = pause_ms < RETRY_MAX_MS ? pause_ms : RETRY_MAX_MS;
    retry->due_ns = io_now_ns(keeper->shard->loop) + retry->pause_ms * NS_PER_MS;
}

static void note_unknown(struct backup_keeper *keeper, const struct catalog_unknown *unknown)
{
    if (unknown->count > keeper->unknown.count) {
        trace_warn("the archive has objects that no backup names: %" PRIu64 " with %" PRIu64
                   " bytes, such as %s; they stay for archive_orphan_retention_ms",
                   unknown->count, unknown->bytes, unknown->example_key);
    }
    keeper->unknown = *unknown;
}

static void swept(struct backup_job *job, enum backup_job_result result, const char *failure)
{
    struct backup_keeper *keeper = job->shard->backup_keeper;
    if (result != BACKUP_JOB_ABANDONED && job->has_counted_unknown) {
        note_unknown(keeper, &job->unknown);
    }
    if (result == BACKUP_JOB_FAILED) {
        trace_warn("the controller cannot list or delete backups: %s", failure);
        note_failure(keeper, &keeper->sweep, failure);
    } else if (result == BACKUP_JOB_DONE) {
        uint64_t again_ns = io_now_ns(keeper->shard->loop) + UNKNOWN_SWEEP_NS;
        keeper->sweep = (struct retry){.due_ns = job->unknown.count > 0 ? again_ns : UINT64_MAX};
        if (!keeper->has_failed_to_create) {
            keeper->failure[0] = keeper->failed_name[0] = '\0';
        }
    }
    free_job(keeper);
}

/* A back-up that cannot be read back leaves the next one due, and without a pause the schedule
 * would fill the archive. */
static void swept_after_creation(struct backup_job *job, enum backup_job_result result,
                                 const char *failure)
{
    struct backup_keeper *keeper = job->shard->backup_keeper;
    const struct backup_summary *newest = newest_whole(keeper);
    if (result != BACKUP_JOB_ABANDONED && (newest == NULL || strcmp(newest->name, job->name) < 0)) {
        keeper->creation.due_ns =
            io_now_ns(job->shard->loop) + job->shard->config->backup_interval_ms * NS_PER_MS;
    }
    swept(job, result, failure);
}

static void add_backup(struct backup_keeper *keeper)
{
    const struct backup_summary summary = keeper->job->created;
    trace_info("backup %s is complete: %" PRId64 " new bytes", summary.name,
               summary.uploaded_bytes);
    keeper->summaries =
        memory_reallocate(keeper->summaries, (keeper->summary_count + 1) * sizeof summary);
    keeper->summaries[keeper->summary_count++] = summary;
    keeper->has_failed_to_create = false;
    keeper->creation = (struct retry){0};
    if (keeper->job->cut_ns > keeper->restoring_ns) {
        keeper->restoring_ns = 0;
    }
    free_job(keeper);
    backup_job_sweep(new_job(keeper, summary.name, swept_after_creation), false);
}

static void created(struct backup_job *job, enum backup_job_result result, const char *failure)
{
    struct backup_keeper *keeper = job->shard->backup_keeper;
    if (result == BACKUP_JOB_DONE) {
        add_backup(keeper);
        return;
    }
    if (result == BACKUP_JOB_FAILED) {
        trace_warn("backup %s has failed: %s", job->name, failure);
        note_failure(keeper, &keeper->creation, failure);
    } else {
        trace_info("backup %s ends unfinished, because this broker no longer leads the controller",
                   job->name);
    }
    counter_add(&keeper->shard->stats.backups_failed, 1);
    free_job(keeper);
}

/* A failed job's manifest may still arrive, so no name may be used twice.  While the clock is
 * behind the last name, the term in the last two digits tells the leaders apart. */
static void advance_name(struct backup_keeper *keeper)
{
    char name[BACKUP_NAME_SIZE];
    backup_name_after(name, io_wall_ms(keeper->shard->loop), "");
    bool is_new = strcmp(name, keeper->last_name) > 0;
    while (!is_new) {
        backup_name_after(name, 0, keeper->last_name);
        memcpy(keeper->last_name, name, sizeof name);
        is_new = strtoull(name + strlen(name) - 2, NULL, 10) == keeper->term % 100;
    }
    memcpy(keeper->last_name, name, sizeof name);
}

static void create(struct backup_keeper *keeper, bool is_full)
{
    advance_name(keeper);
    backup_job_create(new_job(keeper, keeper->last_name, created), is_full);
}

/* ---- The schedule ---- */

/* Forgets all that an earlier leadership has known. */
static void follow_leadership(struct backup_keeper *keeper)
{
    uint64_t term = backup_leader_term(keeper->shard);
    if (keeper->job != NULL && keeper->job->term != term) {
        backup_job_abandon(keeper->job);
    }
    if (term != keeper->term) {
        memory_free(keeper->summaries);
        backup_memory_free(&keeper->memory);
        *keeper = (struct backup_keeper){.shard = keeper->shard,
                                         .job = keeper->job,
                                         .cut_count = keeper->cut_count,
                                         .term = term,
                                         .empty_ns = io_now_ns(keeper->shard->loop)};
    }
}

static void follow_topics(struct backup_keeper *keeper)
{
    const struct broker_shard *shard = keeper->shard;
    struct replica_group_view view;
    if (controller_view(shard, &view) && view.applied_index != keeper->scope_index) {
        keeper->scope_index = view.applied_index;
        keeper->scope = backup_scope_of(shard->metadata);
    }
    if (keeper->scope.restoring_count > 0) {
        keeper->restoring_ns = io_now_ns(shard->loop);
    }
    if (cluster_topic_count(shard->metadata) == 0) {
        keeper->empty_ns = io_now_ns(shard->loop);
    }
}

static bool awaits_restore(const struct backup_keeper *keeper)
{
    return backup_scope_is_unfinished(&keeper->scope, newest_whole(keeper) != NULL);
}

/* Returns the time since a back-up has become due, or a negative number.  A cluster without topics
 * may be waiting for its restore. */
static int64_t lateness_ms(const struct backup_keeper *keeper)
{
    const struct broker_shard *shard = keeper->shard;
    const struct backup_summary *newest = newest_whole(keeper);
    if (shard->config->backup_interval_ms == 0 || cluster_topic_count(shard->metadata) == 0) {
        return -1;
    }
    if (newest == NULL) {
        uint32_t interval_ms = shard->config->backup_interval_ms;
        int64_t wait_ms = interval_ms < FIRST_TOPIC_WAIT_MS ? interval_ms : FIRST_TOPIC_WAIT_MS;
        return (int64_t)((io_now_ns(shard->loop) - keeper->empty_ns) / NS_PER_MS) -
               (keeper->scope.settled_count == 0 ? wait_ms : 0);
    }
    int64_t age_ms = io_wall_ms(shard->loop) - newest->cut_ms;
    return (age_ms >= 0 ? age_ms : -age_ms) - shard->config->backup_interval_ms;
}

static bool is_overdue(const struct backup_keeper *keeper)
{
    return keeper->summaries != NULL &&
           lateness_ms(keeper) > keeper->shard->config->backup_interval_ms;
}

/* The back-ups of a fenced copy would pass for the newest of the real cluster. */
static bool is_due(const struct backup_keeper *keeper)
{
    const struct broker_shard *shard = keeper->shard;
    const struct backup_scope *scope = &keeper->scope;
    bool follows_restore =
        keeper->restoring_ns != 0 && scope->restoring_count == 0 && scope->settled_count > 0;
    return shard->config->backup_interval_ms != 0 && keeper->summaries != NULL &&
           io_now_ns(shard->loop) >= keeper->creation.due_ns && !awaits_restore(keeper) &&
           keeper->has_verdict && archive_ownership(shard) != ARCHIVE_FENCED &&
           (follows_restore || lateness_ms(keeper) >= 0);
}

static void tick(struct broker_shard *shard)
{
    struct backup_keeper *keeper = shard->backup_keeper;
    follow_leadership(keeper);
    keeper->has_verdict |= archive_ownership(shard) != ARCHIVE_UNPROVEN;
    if (keeper->term != 0 && shard->config->backup_interval_ms != 0) {
        follow_topics(keeper);
    }
    const struct backup_summary *newest = newest_whole(keeper);
    counter_set(&shard->stats.backup_time_ms, newest != NULL ? (uint64_t)newest->cut_ms : 0);
    counter_set(&shard->stats.backup_bytes, newest != NULL ? (uint64_t)newest->bytes : 0);
    counter_set(&shard->stats.backup_is_overdue, is_overdue(keeper));
    counter_set(&shard->stats.backup_unknown_bytes, keeper->unknown.bytes);
    /* The first registration gives the cluster its id. */
    if (keeper->term == 0 || keeper->job != NULL || cluster_broker_count(shard->metadata) == 0) {
        return;
    }
    if (is_due(keeper)) {
        create(keeper, false);
    } else if (io_now_ns(shard->loop) >= keeper->sweep.due_ns) {
        backup_job_sweep(new_job(keeper, "", swept), false);
    }
}

/* ---- Requests ---- */

static enum wire_error check(struct broker_shard *shard, bool begins_job, const char **message)
{
    struct backup_keeper *keeper = shard->backup_keeper;
    if (keeper != NULL) {
        tick(shard);
    }
    if (backup_leader_term(shard) == 0) {
        *message = "The controller has no leader.";
        return WIRE_ERROR_NOT_CONTROLLER;
    }
    if (keeper == NULL) {
        *message = "Backups need archive_url in the config of every broker.";
        return WIRE_ERROR_INVALID_CONFIG;
    }
    if (keeper->summaries == NULL && keeper->failure[0] != '\0') {
        *message = keeper->failure;
        return WIRE_ERROR_KAFKA_STORAGE_ERROR;
    }
    if (keeper->summaries == NULL || (begins_job && keeper->job != NULL)) {
        *message = "The controller is busy with backups.";
        return WIRE_ERROR_COORDINATOR_LOAD_IN_PROGRESS;
    }
    return WIRE_ERROR_NONE;
}

const char *backup_keeper_work_name(const struct broker_shard *shard)
{
    const struct backup_keeper *keeper = shard->backup_keeper;
    return keeper != NULL && keeper->job != NULL ? keeper->job->name : "";
}

enum wire_error backup_keeper_status(struct broker_shard *shard, struct backup_status *status,
                                     const char **message)
{
    enum wire_error error = check(shard, false, message);
    const struct backup_keeper *keeper = shard->backup_keeper;
    *status = (struct backup_status){.work_name = "", .failed_name = "", .failure = ""};
    if (error != WIRE_ERROR_NONE) {
        status->failure = error == WIRE_ERROR_KAFKA_STORAGE_ERROR ? keeper->failure : "";
        return error;
    }
    status->summaries = keeper->summaries;
    status->summary_count = keeper->summary_count;
    status->newest = newest_whole(keeper);
    status->failed_name = keeper->failed_name;
    status->failure = keeper->failure;
    status->is_overdue = is_overdue(keeper);
    status->work_name = backup_keeper_work_name(shard);
    if (keeper->job != NULL) {
        status->progress = backup_job_progress(keeper->job);
    }
    return WIRE_ERROR_NONE;
}

enum wire_error backup_keeper_create(struct broker_shard *shard, bool is_full, const char **message)
{
    enum wire_error error = check(shard, true, message);
    if (error != WIRE_ERROR_NONE) {
        return error;
    }
    follow_topics(shard->backup_keeper);
    if (awaits_restore(shard->backup_keeper)) {
        *message = BACKUP_UNFINISHED_RESTORE;
        return WIRE_ERROR_POLICY_VIOLATION;
    }
    create(shard->backup_keeper, is_full);
    return WIRE_ERROR_NONE;
}

enum wire_error backup_keeper_delete(struct broker_shard *shard, struct wire_string name,
                                     const char **message)
{
    enum wire_error error = check(shard, true, message);
    struct backup_keeper *keeper = shard->backup_keeper;
    for (size_t i = 0; error == WIRE_ERROR_NONE && i < keeper->summary_count; i++) {
        if (wire_string_equal(name, keeper->summaries[i].name)) {
            backup_job_sweep(new_job(keeper, keeper->summaries[i].name, swept), true);
            return WIRE_ERROR_NONE;
        }
    }
    if (error == WIRE_ERROR_NONE) {
        *message = "There is no such backup.";
    }
    return error != WIRE_ERROR_NONE ? error : WIRE_ERROR_RESOURCE_NOT_FOUND;
}

/* ---- Life ---- */

static void make(struct broker_shard *shard)
{
    if (shard->store != NULL) {
        shard->backup_keeper = memory_allocate_zeroed(sizeof *shard->backup_keeper);
        shard->backup_keeper->shard = shard;
    }
}

static uint64_t next_tick_ns(const struct broker_shard *shard)
{
    return shard->backup_keeper != NULL ? TICK_NS : 0;
}

static void close_keeper(struct broker_shard *shard)
{
    if (shard->backup_keeper != NULL) {
        follow_leadership(shard->backup_keeper);
    }
}

static bool is_idle(const struct broker_shard *shard)
{
    return shard->backup_keeper == NULL || shard->backup_keeper->job == NULL;
}

static void free_keeper(struct broker_shard *shard)
{
    memory_free(shard->backup_keeper);
}

const struct shard_service backup_keeper_service = {
    .name = "backup_keeper",
    .is_for_shard_0 = true,
    .make = make,
    .tick = tick,
    .next_tick_ns = next_tick_ns,
    .close = close_keeper,
    .is_idle = is_idle,
    .free = free_keeper,
};
