/* SPDX-License-Identifier: Apache-2.0
 *
 * backup_keeper.c -- see backup_keeper.h.  A job is a chain of steps, each of which names the next:
 *
 *     create:  scan, rounds, scan, write the draft, confirm, write the manifest, sweep
 *     sweep:   scan, confirm, delete; once more when a manifest was among the deleted
 */
#include "broker/backup/backup_keeper.h"

#include "base/memory.h"
#include "base/trace.h"
#include "broker/backup/backup_round.h"
#include "broker/backup/backup_scan.h"
#include "broker/controller/advertised_controller.h"
#include "broker/controller/controller.h"
#include "cluster/feature.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define TICK_NS (250 * NS_PER_MS)
#define FUTILE_ROUNDS_MAX 6
#define ROUND_PAUSE_MS 250 /* doubles with each futile round */
#define RETRY_MIN_MS 1000  /* of a failed job; doubles likewise */
#define RETRY_MAX_MS 300000

struct job;
typedef void (*job_step)(struct job *job);

struct job {
    struct backup_keeper *keeper;
    uint64_t term;
    char name[BACKUP_NAME_SIZE]; /* "": a sweep alone */
    bool creates;                /* until the manifest is written */
    bool deletes;
    bool is_full;
    job_step next;
    struct backup_scan scan;
    struct catalog *catalog;
    struct catalog *earlier; /* the catalog that had the deleted manifests */
    struct backup_round round;
    struct io_timer pause;
    uint32_t futile_rounds;
    int32_t finished_max; /* of partitions in any round */
    struct buf *manifest;
};

struct backup_keeper {
    struct broker_shard *shard;
    struct job *job;
    uint64_t term; /* the fields below belong to this term of the leadership; 0: a follower */
    uint64_t led_since_ns;
    uint32_t cut_count;
    struct backup_summary *summaries; /* NULL: the archive was not read yet */
    size_t summary_count;
    bool needs_sweep;
    uint64_t retry_ns;
    uint64_t retry_pause_ms;
    bool has_failed_to_create;
    char failed_name[BACKUP_NAME_SIZE];
    char failure[1024];
};

static uint64_t leader_term(const struct broker_shard *shard)
{
    struct replica_group_view view;
    bool leads = !shard->is_closing && controller_takes_requests(shard);
    return leads && controller_view(shard, &view) ? view.term : 0;
}

static const struct backup_summary *newest_whole(const struct backup_keeper *keeper)
{
    for (size_t i = keeper->summary_count; i-- > 0;) {
        if (keeper->summaries[i].fault == NULL && !keeper->summaries[i].is_foreign) {
            return &keeper->summaries[i];
        }
    }
    return NULL;
}

/* ---- The chain of a job ---- */

static void end_job(struct job *job)
{
    backup_round_cancel(&job->round);
    io_timer_stop(job->keeper->shard->loop, &job->pause);
    backup_plan_free(job->round.plan);
    catalog_free(job->catalog);
    catalog_free(job->earlier);
    buf_release(job->manifest);
    job->keeper->job = NULL;
    memory_free(job);
}

static void fail(struct job *job, const char *reason)
{
    struct backup_keeper *keeper = job->keeper;
    if (job->creates) {
        trace_warn("back-up %s has failed: %s", job->name, reason);
    } else {
        trace_warn("the controller cannot list or delete back-ups: %s", reason);
    }
    counter_add(&keeper->shard->stats.backups_failed, job->creates);
    if (job->name[0] != '\0' || !keeper->has_failed_to_create) {
        memcpy(keeper->failed_name, job->name, sizeof job->name);
        snprintf(keeper->failure, sizeof keeper->failure, "%s", reason);
        keeper->has_failed_to_create = job->creates;
    }
    uint64_t pause_ms = keeper->retry_pause_ms > 0 ? 2 * keeper->retry_pause_ms : RETRY_MIN_MS;
    keeper->retry_pause_ms = pause_ms < RETRY_MAX_MS ? pause_ms : RETRY_MAX_MS;
    keeper->retry_ns = io_now_ns(keeper->shard->loop) + keeper->retry_pause_ms * NS_PER_MS;
    end_job(job);
}

static void abandon(struct job *job)
{
    if (job->creates) {
        trace_info("back-up %s ends unfinished, because this broker no longer leads the controller",
                   job->name);
        counter_add(&job->keeper->shard->stats.backups_failed, 1);
    }
    end_job(job);
}

static void go_on(void *context, bool may_lead)
{
    struct job *job = context;
    if (!may_lead || leader_term(job->keeper->shard) != job->term) {
        abandon(job);
    } else if (job->scan.error[0] != '\0') {
        fail(job, job->scan.error);
    } else {
        job->next(job);
    }
}

static void scanned(struct backup_scan *scan)
{
    go_on(container_of(scan, struct job, scan), true);
}

static void round_ended(struct backup_round *round)
{
    go_on(container_of(round, struct job, round), true);
}

static void paused(struct io_timer *timer)
{
    go_on(container_of(timer, struct job, pause), true);
}

static void scan_then(struct job *job, job_step next)
{
    job->next = next;
    catalog_free(job->catalog);
    job->catalog = catalog_new(&job->scan.cluster_id);
    backup_scan_fill(&job->scan, job->catalog);
}

static void confirm_then(struct job *job, job_step next)
{
    job->next = next;
    controller_confirm_leadership(job->keeper->shard, go_on, job);
}

/* ---- Sweeping ---- */

static void sweep(struct job *job);

static void swept(struct job *job)
{
    struct backup_keeper *keeper = job->keeper;
    keeper->needs_sweep = false;
    if (!keeper->has_failed_to_create) {
        keeper->failure[0] = keeper->failed_name[0] = '\0';
        keeper->retry_pause_ms = keeper->retry_ns = 0;
    }
    end_job(job);
}

static void sweep_again(struct job *job)
{
    catalog_free(job->earlier);
    job->earlier = job->catalog;
    job->catalog = NULL;
    sweep(job);
}

/* No later leader had begun when the catalog was complete, so all manifests that any can build on
 * are in the catalog. */
static void delete_garbage(struct job *job)
{
    struct backup_keeper *keeper = job->keeper;
    memory_free(keeper->summaries);
    keeper->summaries = catalog_summaries(job->catalog, &keeper->summary_count);
    const struct catalog_rules rules = {
        .deleted_name = job->deletes ? job->name : "",
        .keep = keeper->shard->config->backup_keep,
        .metadata = keeper->shard->metadata,
        .earlier = job->earlier,
    };
    job->next = catalog_choose_garbage(job->catalog, &rules) ? sweep_again : swept;
    backup_scan_delete_garbage(&job->scan, job->catalog);
}

static void confirm_catalog(struct job *job)
{
    confirm_then(job, delete_garbage);
}

static void sweep(struct job *job)
{
    scan_then(job, confirm_catalog);
}

/* ---- Creating ---- */

static void created(struct job *job)
{
    struct backup_progress progress = backup_plan_progress(job->round.plan);
    trace_info("back-up %s is complete: %" PRId64 " new bytes", job->name, progress.uploaded_bytes);
    job->creates = job->keeper->has_failed_to_create = false;
    sweep(job);
}

static void write_manifest(struct job *job)
{
    job->next = created;
    backup_scan_write(&job->scan, MANIFEST_FINAL, job->name, job->manifest);
}

/* Every later leader then sees the draft, and spares its objects however late the manifest is. */
static void confirm_draft(struct job *job)
{
    confirm_then(job, write_manifest);
}

static void write_draft(struct job *job)
{
    job->manifest = backup_plan_manifest(job->round.plan);
    if (job->manifest->length_bytes > MANIFEST_BYTES_MAX) {
        fail(job, "the manifest is too large: make a full back-up, which has fewer objects");
    } else if (!catalog_has_objects(job->catalog, job->manifest)) {
        fail(job, "the archive lacks objects that brokers have uploaded: archive_url must name the "
                  "same place on all brokers");
    } else {
        job->next = confirm_draft;
        backup_scan_write(&job->scan, MANIFEST_DRAFT, job->name, job->manifest);
    }
}

static void start_round(struct job *job);

static void judge_round(struct job *job)
{
    struct backup_progress progress = backup_plan_progress(job->round.plan);
    if (progress.obstacle == NULL) {
        scan_then(job, write_draft);
        return;
    }
    if (progress.finished_count > job->finished_max) {
        job->finished_max = progress.finished_count;
        job->futile_rounds = 0;
    }
    if (job->round.has_met_silence || ++job->futile_rounds == FUTILE_ROUNDS_MAX) {
        fail(job, progress.obstacle);
        return;
    }
    trace_info("back-up %s makes a new cut: %s", job->name, progress.obstacle);
    struct io_loop *loop = job->keeper->shard->loop;
    job->next = start_round;
    io_timer_start(loop, &job->pause,
                   io_now_ns(loop) + (ROUND_PAUSE_MS * NS_PER_MS << (job->futile_rounds - 1)));
}

static void start_round(struct job *job)
{
    job->keeper->cut_count += 2;
    job->round.cut_id = (int64_t)(job->term << 32 | job->keeper->cut_count);
    job->next = judge_round;
    backup_round_start(&job->round);
}

static void make_plan(struct job *job)
{
    job->round.plan =
        backup_plan_new(job->name, &job->scan.cluster_id, job->is_full ? NULL : job->catalog);
    catalog_free(job->catalog);
    job->catalog = NULL;
    start_round(job);
}

/* ---- Beginning a job ---- */

static struct job *new_job(struct backup_keeper *keeper)
{
    struct job *job = memory_allocate_zeroed(sizeof *job);
    job->keeper = keeper;
    job->term = keeper->term;
    job->scan.shard = job->round.shard = keeper->shard;
    job->scan.cluster_id = advertised_cluster_id(keeper->shard);
    job->scan.done = scanned;
    job->round.done = round_ended;
    io_timer_init(&job->pause, paused);
    keeper->needs_sweep = true;
    keeper->job = job;
    return job;
}

static void create(struct backup_keeper *keeper, bool is_full)
{
    struct job *job = new_job(keeper);
    job->creates = true;
    job->is_full = is_full;
    backup_name_after(job->name, io_wall_ms(keeper->shard->loop),
                      keeper->summary_count > 0 ? keeper->summaries[keeper->summary_count - 1].name
                                                : "");
    scan_then(job, make_plan);
}

/* Forgets all that an earlier leadership has known.  A job that waits for the archive or for a
 * barrier ends at its next step. */
static void follow_leadership(struct backup_keeper *keeper)
{
    uint64_t term = leader_term(keeper->shard);
    struct job *job = keeper->job;
    if (job != NULL && job->term != term &&
        (job->round.is_running || io_timer_is_running(&job->pause))) {
        abandon(job);
    }
    if (term != keeper->term) {
        memory_free(keeper->summaries);
        *keeper = (struct backup_keeper){.shard = keeper->shard,
                                         .job = keeper->job,
                                         .term = term,
                                         .led_since_ns = io_now_ns(keeper->shard->loop),
                                         .cut_count = keeper->cut_count,
                                         .needs_sweep = true};
    }
}

static bool has_level(const struct broker_shard *shard)
{
    return cluster_feature_level(shard->metadata, CLUSTER_FEATURE_FLOTILLA) >=
           CLUSTER_LEVEL_ARCHIVE;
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
        return (int64_t)((io_now_ns(shard->loop) - keeper->led_since_ns) / NS_PER_MS);
    }
    int64_t age_ms = io_wall_ms(shard->loop) - newest->cut_ms;
    return (age_ms >= 0 ? age_ms : -age_ms) - shard->config->backup_interval_ms;
}

static bool is_overdue(const struct backup_keeper *keeper)
{
    return keeper->summaries != NULL &&
           lateness_ms(keeper) > keeper->shard->config->backup_interval_ms;
}

static void tick(struct broker_shard *shard)
{
    struct backup_keeper *keeper = shard->backup_keeper;
    follow_leadership(keeper);
    const struct backup_summary *newest = newest_whole(keeper);
    counter_set(&shard->stats.backup_time_ms, newest != NULL ? (uint64_t)newest->cut_ms : 0);
    counter_set(&shard->stats.backup_bytes, newest != NULL ? (uint64_t)newest->bytes : 0);
    counter_set(&shard->stats.backup_is_overdue, is_overdue(keeper));
    /* The first registration gives the cluster its id. */
    if (keeper->term == 0 || keeper->job != NULL || !has_level(shard) ||
        cluster_broker_count(shard->metadata) == 0 || io_now_ns(shard->loop) < keeper->retry_ns) {
        return;
    }
    if (keeper->needs_sweep) {
        sweep(new_job(keeper));
    } else if (lateness_ms(keeper) >= 0) {
        create(keeper, false);
    }
}

/* ---- Requests ---- */

static enum wire_error check(struct broker_shard *shard, bool begins_job, const char **message)
{
    struct backup_keeper *keeper = shard->backup_keeper;
    if (keeper != NULL) {
        tick(shard);
    }
    if (leader_term(shard) == 0) {
        *message = "The controller has no leader.";
        return WIRE_ERROR_NOT_CONTROLLER;
    }
    if (keeper == NULL || !has_level(shard)) {
        *message = keeper == NULL
                       ? "Back-ups need archive_url in the config of every broker."
                       : "Back-ups need flotilla.version 5: run `flotilla cluster upgrade`.";
        return WIRE_ERROR_INVALID_CONFIG;
    }
    if (keeper->summaries == NULL && keeper->failure[0] != '\0') {
        *message = keeper->failure;
        return WIRE_ERROR_KAFKA_STORAGE_ERROR;
    }
    if (keeper->summaries == NULL || (begins_job && keeper->job != NULL)) {
        *message = "The controller is busy with back-ups.";
        return WIRE_ERROR_COORDINATOR_LOAD_IN_PROGRESS;
    }
    return WIRE_ERROR_NONE;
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
    if (keeper->job != NULL) {
        status->work_name = keeper->job->name;
    }
    if (keeper->job != NULL && keeper->job->round.plan != NULL) {
        status->progress = backup_plan_progress(keeper->job->round.plan);
    }
    return WIRE_ERROR_NONE;
}

enum wire_error backup_keeper_create(struct broker_shard *shard, bool is_full, const char **message)
{
    enum wire_error error = check(shard, true, message);
    if (error == WIRE_ERROR_NONE) {
        create(shard->backup_keeper, is_full);
    }
    return error;
}

enum wire_error backup_keeper_delete(struct broker_shard *shard, struct wire_string name,
                                     const char **message)
{
    enum wire_error error = check(shard, true, message);
    struct backup_keeper *keeper = shard->backup_keeper;
    for (size_t i = 0; error == WIRE_ERROR_NONE && i < keeper->summary_count; i++) {
        if (wire_string_equal(name, keeper->summaries[i].name)) {
            struct job *job = new_job(keeper);
            job->deletes = true;
            memcpy(job->name, keeper->summaries[i].name, sizeof job->name);
            sweep(job);
            return WIRE_ERROR_NONE;
        }
    }
    if (error == WIRE_ERROR_NONE) {
        *message = "There is no such back-up.";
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
