/* SPDX-License-Identifier: Apache-2.0
 *
 * jobs.c -- the threads beside a loop: flushers, which work step by step, and workers.  Each
 * worker is a fiber whose blocking calls take time while the loop continues.
 */
#include "base/assert.h"
#include "fiber.h"
#include "file_parts.h"
#include "io/file.h"
#include "io/progress.h"
#include "loop_parts.h"

static void flusher_step_ended(struct sim_event *event);

static void worker_init(struct sim_worker *worker, struct io_loop *loop)
{
    worker->loop = loop;
    list_init(&worker->queue);
    list_init(&worker->done);
}

void jobs_init(struct io_loop *loop)
{
    list_init(&loop->parallel_flushes);
    list_init(&loop->done_flushes);
    worker_init(&loop->worker, loop);
    worker_init(&loop->long_worker, loop);
    worker_init(&loop->sync_worker, loop);
    for (struct sim_flusher *flusher = loop->flushers; flusher < loop->flushers + SIM_FLUSHERS;
         flusher++) {
        flusher->loop = loop;
        list_init(&flusher->queue);
        flusher->step_end = (struct sim_event){
            .kind = SIM_EVENT_FLUSH, .process = loop->process, .run = flusher_step_ended};
    }
}

/* ---- Flushes ---- */

static struct io_flush *flusher_first(const struct sim_flusher *flusher)
{
    struct list_node *node = list_first(&flusher->queue);
    return node != NULL ? container_of(node, struct io_flush, node) : NULL;
}

/* Returns the step under way, or NULL when the first flush has none left. */
static const struct io_flush_step *flusher_step(const struct sim_flusher *flusher)
{
    const struct io_flush *flush = flusher_first(flusher);
    return flusher->loop->flush_poison == 0 && flusher->step < flush->step_count
               ? &flush->steps[flusher->step]
               : NULL;
}

static void flusher_begin_step(struct sim_flusher *flusher)
{
    const struct io_flush_step *step = flusher_step(flusher);
    uint64_t duration_ns =
        step != NULL ? file_operation_ns(flusher->loop->host, io_flush_step_syncs(step)) : 1;
    sim_event_schedule(&the_world->events, &flusher->step_end, the_world->now_ns + duration_ns);
}

static void flusher_begin(struct sim_flusher *flusher)
{
    flusher->step = 0;
    flusher->began_ns = host_clock_ns(flusher->loop->host);
    flusher_begin_step(flusher);
}

static int flusher_execute(const struct io_flush_step *step)
{
    switch (step->kind) {
    case IO_FLUSH_WRITE:
        return file_write_slices(step->file, step->position, step->slices, step->slice_count);
    case IO_FLUSH_TRUNCATE:
        return file_truncate(step->file, step->position);
    case IO_FLUSH_SYNC:
        return file_sync(step->file);
    case IO_FLUSH_SYNC_DIRECTORY:
        return file_sync_directory(the_world->host, step->path);
    }
    unreachable_code();
}

static void flusher_finish(struct sim_flusher *flusher)
{
    struct io_loop *loop = flusher->loop;
    struct io_flush *flush = flusher_first(flusher);
    flush->result = loop->flush_poison;
    flush->begin_ns = flusher->began_ns;
    flush->duration_ns = host_clock_ns(loop->host) - flusher->began_ns;
    list_remove(&flush->node);
    list_append(&loop->done_flushes, &flush->node);
    loop->flush_count--;
    loop_wake(loop);
    if (flush->is_parallel && !list_is_empty(&loop->parallel_flushes)) {
        list_append(&flusher->queue, list_take_first(&loop->parallel_flushes));
    }
    if (!list_is_empty(&flusher->queue)) {
        flusher_begin(flusher);
    } else if (loop->worker.awaited_by != NULL) {
        fiber_unpark(loop->worker.awaited_by);
    }
}

static void flusher_take_step(struct sim_flusher *flusher)
{
    const struct io_flush_step *step = flusher_step(flusher);
    if (step != NULL) {
        file_count_operation();
        flusher->loop->flush_poison = flusher_execute(step);
        flusher->step++;
        ensure(flusher->loop->flush_poison <= 0);
        io_progress_note(flusher_first(flusher)->progress);
    }
    if (flusher_step(flusher) != NULL) {
        flusher_begin_step(flusher);
    } else {
        flusher_finish(flusher);
    }
}

/* Ends a step of the flusher, in which the process may crash. */
static void flusher_step_ended(struct sim_event *event)
{
    struct sim_flusher *flusher = container_of(event, struct sim_flusher, step_end);
    struct io_loop *loop = flusher->loop;
    struct sim_world *world = the_world;
    struct sim_process *process = loop->process;
    world->host = loop->host;
    world->process = process;
    trace_set_shard(-1);
    if (_setjmp(world->turn_exit) == 0) {
        flusher_take_step(flusher);
    }
    world->host = NULL;
    world->process = NULL;
    if (process != NULL && process->is_ending) {
        process_destroy(process);
    }
}

void io_flush_submit(struct io_loop *loop, struct io_flush *flush)
{
    require(flush->done != NULL);
    require(flush->steps != NULL || flush->step_count == 0);
    struct sim_flusher *flusher = &loop->flushers[flush->is_parallel];
    while (flush->is_parallel && !list_is_empty(&flusher->queue) &&
           flusher + 1 < loop->flushers + SIM_FLUSHERS) {
        flusher++;
    }
    bool is_idle = list_is_empty(&flusher->queue);
    list_append(flush->is_parallel && !is_idle ? &loop->parallel_flushes : &flusher->queue,
                &flush->node);
    loop->flush_count++;
    if (is_idle) {
        flusher_begin(flusher);
    }
}

/* ---- Works ---- */

static void worker_main(void *context)
{
    struct sim_worker *worker = context;
    for (;;) {
        struct list_node *node = list_take_first(&worker->queue);
        if (node == NULL) {
            worker->is_busy = false;
            if (worker->loop->worker.awaited_by != NULL) {
                fiber_unpark(worker->loop->worker.awaited_by);
            }
            fiber_park();
            continue;
        }
        worker->is_busy = true;
        struct io_work *work = container_of(node, struct io_work, node);
        work->run(work);
        list_append(&worker->done, &work->node);
        loop_wake(worker->loop);
    }
}

static void worker_submit(struct sim_worker *worker, struct io_work *work)
{
    require(work->run != NULL && work->done != NULL);
    list_append(&worker->queue, &work->node);
    worker->is_busy = true;
    if (worker->fiber == NULL) {
        worker->fiber = fiber_new(worker->loop->process, worker_main, worker);
    } else {
        fiber_unpark(worker->fiber);
    }
}

void io_work_submit(struct io_loop *loop, struct io_work *work)
{
    worker_submit(&loop->worker, work);
}

void io_long_work_submit(struct io_loop *loop, struct io_work *work)
{
    worker_submit(&loop->long_worker, work);
}

void io_sync_work_submit(struct io_loop *loop, struct io_work *work)
{
    worker_submit(&loop->sync_worker, work);
}

void io_compute_submit(struct io_loop *loop, struct io_work *work)
{
    worker_submit(&loop->long_worker, work);
}

/* Runs the items one after another.  Any order of their ends is correct, so the world may choose
 * one. */
void io_run_side_by_side(void (*run)(void *item), void *const *items, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        run(items[i]);
    }
}

/* ---- Both ---- */

void jobs_deliver(struct io_loop *loop)
{
    struct list done;
    struct list_node *node = NULL;
    list_init(&done);
    while ((node = list_take_first(&loop->done_flushes)) != NULL) {
        list_append(&done, node);
    }
    while ((node = list_take_first(&done)) != NULL) {
        struct io_flush *flush = container_of(node, struct io_flush, node);
        flush->done(flush);
    }
    while ((node = list_take_first(&loop->worker.done)) != NULL ||
           (node = list_take_first(&loop->long_worker.done)) != NULL ||
           (node = list_take_first(&loop->sync_worker.done)) != NULL) {
        list_append(&done, node);
    }
    while ((node = list_take_first(&done)) != NULL) {
        struct io_work *work = container_of(node, struct io_work, node);
        work->done(work);
    }
}

void jobs_finish(struct io_loop *loop)
{
    loop->worker.awaited_by = the_world->fiber;
    while (loop->worker.is_busy || loop->long_worker.is_busy || loop->sync_worker.is_busy ||
           loop->flush_count > 0) {
        fiber_park();
    }
    loop->worker.awaited_by = NULL;
}

void jobs_abandon(struct io_loop *loop)
{
    for (struct sim_flusher *flusher = loop->flushers; flusher < loop->flushers + SIM_FLUSHERS;
         flusher++) {
        if (sim_event_is_scheduled(&flusher->step_end) && flusher_step(flusher) != NULL) {
            file_abandon_step(flusher_step(flusher));
        }
        sim_event_cancel(&the_world->events, &flusher->step_end);
    }
}

void jobs_resume(struct io_loop *loop)
{
    for (size_t i = 0; i < SIM_FLUSHERS; i++) {
        struct sim_event *event = &loop->flushers[i].step_end;
        if (sim_event_is_scheduled(event) && event->at_ns >= SIM_NEVER_NS) {
            sim_event_schedule(&the_world->events, event, the_world->now_ns);
        }
    }
}
