/* SPDX-License-Identifier: Apache-2.0
 *
 * backup_job.c -- see backup_job.h.  A job is a chain of steps, each of which names the next:
 *
 *     create:  scan, plan, rounds, scan, check, write the draft, confirm, write the manifest
 *     sweep:   scan, confirm, prove ownership, choose, delete; once more when manifests were chosen
 *
 * Steps that look up every object run on another thread.
 */
#include "broker/backup/backup_job.h"

#include "backup/scope.h"
#include "base/trace.h"
#include "broker/controller/advertised_controller.h"
#include "broker/controller/controller.h"
#include "broker/ownership/archive_owner.h"

#include <string.h>

#define FUTILE_ROUNDS_MAX 6
#define ROUND_PAUSE_MS 250 /* doubles with each futile round */
#define OWNERSHIP_PAUSE_NS (50 * NS_PER_MS)
#define OWNERSHIP_WAIT_MS 5000

typedef void (*job_step)(struct backup_job *job);

uint64_t backup_leader_term(const struct broker_shard *shard)
{
    struct replica_group_view view;
    bool leads = !shard->is_closing && controller_takes_requests(shard);
    return leads && controller_view(shard, &view) ? view.term : 0;
}

static void forget_plan(struct backup_memory *memory)
{
    backup_plan_free(memory->plan);
    memory->plan = NULL;
}

void backup_memory_free(struct backup_memory *memory)
{
    backup_plan_free(memory->plan);
    leftovers_free(memory->leftovers);
    *memory = (struct backup_memory){0};
}

/* ---- The chain ---- */

static void end(struct backup_job *job, enum backup_job_result result, const char *failure)
{
    backup_round_cancel(&job->round);
    io_timer_stop(job->shard->loop, &job->pause);
    catalog_free(job->catalog);
    buf_release(job->manifest);
    job->done(job, result, failure);
}

static void go_on(void *context, bool may_lead)
{
    struct backup_job *job = context;
    if (!may_lead || backup_leader_term(job->shard) != job->term) {
        end(job, BACKUP_JOB_ABANDONED, NULL);
    } else if (job->scan.error[0] != '\0') {
        end(job, BACKUP_JOB_FAILED, job->scan.error);
    } else {
        job->next(job);
    }
}

static void scanned(struct backup_scan *scan)
{
    go_on(container_of(scan, struct backup_job, scan), true);
}

static void round_ended(struct backup_round *round)
{
    go_on(container_of(round, struct backup_job, round), true);
}

static void paused(struct io_timer *timer)
{
    go_on(container_of(timer, struct backup_job, pause), true);
}

static void computed(struct io_work *work)
{
    go_on(container_of(work, struct backup_job, work), true);
}

static void run_computation(struct io_work *work)
{
    struct backup_job *job = container_of(work, struct backup_job, work);
    job->compute(job);
}

static void compute_then(struct backup_job *job, job_step compute, job_step next)
{
    job->compute = compute;
    job->next = next;
    job->work = (struct io_work){.run = run_computation, .done = computed};
    list_node_init(&job->work.node);
    io_long_work_submit(job->shard->loop, &job->work);
}

static void scan_then(struct backup_job *job, enum backup_scan_depth depth, job_step next)
{
    job->next = next;
    catalog_free(job->catalog);
    job->catalog = catalog_new(&job->scan.cluster_id, job->shard->metadata);
    backup_scan_fill(&job->scan, job->catalog, depth);
}

static void pause_then(struct backup_job *job, uint64_t pause_ns, job_step next)
{
    job->next = next;
    io_timer_start(job->shard->loop, &job->pause, io_now_ns(job->shard->loop) + pause_ns);
}

static void confirm_then(struct backup_job *job, job_step next)
{
    job->next = next;
    controller_confirm_leadership(job->shard, go_on, job);
}

static void begin(struct backup_job *job)
{
    job->scan.shard = job->round.shard = job->shard;
    job->scan.cluster_id = advertised_cluster_id(job->shard);
    job->scan.done = scanned;
    job->round.done = round_ended;
    io_timer_init(&job->pause, paused);
    if (job->memory.leftovers == NULL) {
        job->memory.leftovers = leftovers_new(job->shard->config->archive_orphan_retention_ms);
    }
}

void backup_job_abandon(struct backup_job *job)
{
    if (job->round.is_running || io_timer_is_running(&job->pause) ||
        backup_scan_cancel(&job->scan)) {
        end(job, BACKUP_JOB_ABANDONED, NULL);
    }
}

struct backup_progress backup_job_progress(const struct backup_job *job)
{
    return job->round.plan != NULL ? backup_plan_progress(job->round.plan)
                                   : (struct backup_progress){0};
}

/* ---- Sweeping ---- */

static void confirm_catalog(struct backup_job *job);

static void swept(struct backup_job *job)
{
    const struct backup_scan *scan = &job->scan;
    const char *error = scan->delete_error[0] != '\0' ? scan->delete_error : scan->read_error;
    end(job, error[0] != '\0' ? BACKUP_JOB_FAILED : BACKUP_JOB_DONE, error);
}

/* Chooses no manifests again, because the archive may have refused to delete one. */
static void sweep_again(struct backup_job *job)
{
    job->rules.deleted_name = "";
    job->rules.keep = 0;
    scan_then(job, BACKUP_SCAN_ALL, confirm_catalog);
}

static void delete_garbage(struct backup_job *job)
{
    job->next = job->has_counted_unknown ? swept : sweep_again;
    backup_scan_delete_garbage(&job->scan, job->catalog);
}

static void choose_garbage(struct backup_job *job)
{
    const struct backup_memory *memory = &job->memory;
    if (catalog_choose_manifests(job->catalog, &job->rules, memory->leftovers)) {
        return;
    }
    if (memory->plan != NULL) {
        backup_plan_spare(memory->plan, job->catalog);
    }
    job->unknown = catalog_choose_leftovers(job->catalog, memory->leftovers, job->confirmed_ms);
    job->has_counted_unknown = true;
}

/* Health names a lost ownership, so only an operator's deletion fails for it. */
static void await_ownership(struct backup_job *job)
{
    enum archive_ownership ownership = archive_ownership(job->shard);
    int64_t waited_ms = (int64_t)(io_now_ns(job->shard->loop) / NS_PER_MS) - job->confirmed_ms;
    if (archive_ownership_allows_deletion(ownership)) {
        compute_then(job, choose_garbage, delete_garbage);
    } else if (archive_ownership_is_lost(ownership)) {
        end(job, job->rules.deleted_name[0] != '\0' ? BACKUP_JOB_FAILED : BACKUP_JOB_DONE,
            "this cluster does not own the archive: see flotilla cluster health");
    } else if (waited_ms < OWNERSHIP_WAIT_MS) {
        pause_then(job, OWNERSHIP_PAUSE_NS, await_ownership);
    } else {
        end(job, BACKUP_JOB_FAILED, "the check of the archive's owner fails: see the broker's log");
    }
}

/* No later leader had begun when the catalog was complete, so all manifests that any can build on
 * are in the catalog. */
static void judge_catalog(struct backup_job *job)
{
    const struct backup_scope scope = backup_scope_of(job->shard->metadata);
    memcpy(job->restored_name, scope.restored_name, sizeof job->restored_name);
    job->confirmed_ms = (int64_t)(io_now_ns(job->shard->loop) / NS_PER_MS);
    job->listed(job, job->catalog);
    await_ownership(job);
}

static void confirm_catalog(struct backup_job *job)
{
    confirm_then(job, judge_catalog);
}

void backup_job_sweep(struct backup_job *job, bool deletes)
{
    begin(job);
    if (deletes) {
        forget_plan(&job->memory); /* it may share objects that the operator wants erased */
    }
    job->rules = (struct catalog_rules){.deleted_name = deletes ? job->name : "",
                                        .keep = job->shard->config->backup_keep,
                                        .spared_name = job->restored_name};
    scan_then(job, BACKUP_SCAN_ALL, confirm_catalog);
}

/* ---- Creating ---- */

static void created(struct backup_job *job)
{
    forget_plan(&job->memory);
    end(job, BACKUP_JOB_DONE, NULL);
}

static void write_manifest(struct backup_job *job)
{
    job->next = created;
    backup_scan_write(&job->scan, MANIFEST_FINAL, job->name, job->manifest);
}

/* Every later leader then sees the draft, and spares its objects however late the manifest is. */
static void confirm_draft(struct backup_job *job)
{
    confirm_then(job, write_manifest);
}

static void write_draft(struct backup_job *job)
{
    if (job->manifest->length_bytes > MANIFEST_BYTES_MAX) {
        end(job, BACKUP_JOB_FAILED,
            "the manifest is too large: make a full backup, which has fewer objects");
    } else if (job->created.fault != NULL) {
        end(job, BACKUP_JOB_FAILED,
            "the archive lacks objects that brokers have uploaded: archive_url must name the "
            "same place on all brokers");
    } else {
        job->next = confirm_draft;
        backup_scan_write(&job->scan, MANIFEST_DRAFT, job->name, job->manifest);
    }
}

static void encode_and_check(struct backup_job *job)
{
    job->manifest = backup_plan_manifest(job->round.plan);
    job->created = catalog_summarize(job->catalog, job->name, job->manifest);
}

static void make_manifest(struct backup_job *job)
{
    compute_then(job, encode_and_check, write_draft);
}

static void start_round(struct backup_job *job);

static void judge_round(struct backup_job *job)
{
    struct backup_progress progress = backup_plan_progress(job->round.plan);
    if (progress.obstacle == NULL) {
        scan_then(job, BACKUP_SCAN_KEYS, make_manifest);
        return;
    }
    if (progress.finished_count > job->finished_max) {
        job->finished_max = progress.finished_count;
        job->futile_rounds = 0;
    }
    if (progress.gain_count > job->gain_count) {
        job->gain_count = progress.gain_count;
        job->futile_rounds = 0;
    }
    if (job->round.has_timed_out || ++job->futile_rounds == FUTILE_ROUNDS_MAX) {
        end(job, BACKUP_JOB_FAILED, progress.obstacle);
        return;
    }
    trace_info("backup %s makes a new cut: %s", job->name, progress.obstacle);
    pause_then(job, ROUND_PAUSE_MS * NS_PER_MS << (job->futile_rounds - 1), start_round);
}

static void start_round(struct backup_job *job)
{
    const struct backup_scope scope = backup_scope_of(job->shard->metadata);
    if (backup_scope_is_unfinished(&scope, job->has_own_backup)) {
        end(job, BACKUP_JOB_FAILED, BACKUP_UNFINISHED_RESTORE);
        return;
    }
    *job->cut_count += 2;
    job->round.cut_id = (int64_t)(job->term << 32 | *job->cut_count);
    job->round.plan = job->memory.plan;
    job->cut_ns = io_now_ns(job->shard->loop);
    job->next = judge_round;
    backup_round_start(&job->round);
}

/* For a full back-up, the scan has read no manifest. */
static void prepare_plan(struct backup_job *job)
{
    struct backup_memory *memory = &job->memory;
    if (memory->plan == NULL) {
        memory->plan = backup_plan_new(
            &job->scan.cluster_id, job->shard->config->backup_exclude_topics, memory->leftovers);
        backup_plan_adopt(memory->plan, job->catalog);
    }
    backup_plan_begin_job(memory->plan, job->name, job->catalog);
    catalog_free(job->catalog);
    job->catalog = NULL;
}

/* An archive that is down from the start fails the job at once, because no work is lost yet. */
static void begin_rounds(struct backup_job *job)
{
    job->scan.is_patient = true;
    compute_then(job, prepare_plan, start_round);
}

void backup_job_create(struct backup_job *job, bool is_full)
{
    struct backup_memory *memory = &job->memory;
    begin(job);
    if (is_full) {
        forget_plan(memory); /* its objects may have records that were erased since */
    }
    scan_then(job, memory->plan == NULL && !is_full ? BACKUP_SCAN_NEWEST : BACKUP_SCAN_KEYS,
              begin_rounds);
}
