/* SPDX-License-Identifier: Apache-2.0
 *
 * jobs.c -- the threads beside a loop: the flusher, which works step by step, and workers.  Each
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
    list_init(&loop->flusher.queue);
    list_init(&loop->flusher.done);
    worker_init(&loop->worker, loop);
    worker_init(&loop->long_worker, loop);
    worker_init(&loop->sync_worker, loop);
    loop->flusher.step_end = (struct sim_event){
        .kind = SIM_EVENT_FLUSH, .process = loop->process, .run = flusher_step_ended};
}

/* ---- Flushes ---- */

static struct io_flush *flusher_first(const struct sim_flusher *flusher)
{
    struct list_node *node = list_first(&flusher->queue);
    return node != NULL ? container_of(node, struct io_flush, node) : NULL;
}

/* Returns the duration of the current step.  Neighbouring syncs run side by side, so only the first
 * costs its full time. */
static uint64_t flusher_step_ns(const struct io_loop *loop, const struct io_flush *flush,
                                uint32_t step)
{
    uint64_t duration_ns = file_operation_ns(loop->host, io_flush_step_syncs(&flush->steps[step]));
    if (step > 0 && flush->steps[step].kind == IO_FLUSH_SYNC &&
        flush->steps[step - 1].kind == IO_FLUSH_SYNC) {
        duration_ns /= 8;
    }
    return duration_ns;
}

static void flusher_begin_step(struct io_loop *loop)
{
    struct sim_flusher *flusher = &loop->flusher;
    const struct io_flush *flush = flusher_first(flusher);
    uint64_t duration_ns = flusher->poison == 0 && flusher->step < flush->step_count
                               ? flusher_step_ns(loop, flush, flusher->step)
                               : 1;
    sim_event_schedule(&the_world->events, &flusher->step_end, the_world->now_ns + duration_ns);
}

static void flusher_begin(struct io_loop *loop)
{
    loop->flusher.step = 0;
    loop->flusher.began_ns = host_clock_ns(loop->host);
    flusher_begin_step(loop);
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

static void flusher_finish(struct io_loop *loop)
{
    struct sim_flusher *flusher = &loop->flusher;
    struct io_flush *flush = flusher_first(flusher);
    flush->result = flusher->poison;
    flush->begin_ns = flusher->began_ns;
    flush->duration_ns = host_clock_ns(loop->host) - flusher->began_ns;
    list_remove(&flush->node);
    list_append(&flusher->done, &flush->node);
    loop_wake(loop);
    if (!list_is_empty(&flusher->queue)) {
        flusher_begin(loop);
    } else if (loop->worker.awaited_by != NULL) {
        fiber_unpark(loop->worker.awaited_by);
    }
}

static void flusher_take_step(struct io_loop *loop)
{
    struct sim_flusher *flusher = &loop->flusher;
    const struct io_flush *flush = flusher_first(flusher);
    if (flusher->poison == 0 && flusher->step < flush->step_count) {
        file_count_operation();
        flusher->poison = flusher_execute(&flush->steps[flusher->step]);
        flusher->step++;
        ensure(flusher->poison <= 0);
        io_progress_note(flush->progress);
    }
    if (flusher->poison == 0 && flusher->step < flush->step_count) {
        flusher_begin_step(loop);
    } else {
        flusher_finish(loop);
    }
}

/* Ends a step of the flusher, in which the process may crash. */
static void flusher_step_ended(struct sim_event *event)
{
    struct sim_flusher *flusher = container_of(event, struct sim_flusher, step_end);
    struct io_loop *loop = container_of(flusher, struct io_loop, flusher);
    struct sim_world *world = the_world;
    struct sim_process *process = loop->process;
    world->host = loop->host;
    world->process = process;
    trace_set_shard(-1);
    if (_setjmp(world->turn_exit) == 0) {
        flusher_take_step(loop);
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
    bool is_first = list_is_empty(&loop->flusher.queue);
    list_append(&loop->flusher.queue, &flush->node);
    if (is_first) {
        flusher_begin(loop);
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
    while ((node = list_take_first(&loop->flusher.done)) != NULL) {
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
           !list_is_empty(&loop->flusher.queue)) {
        fiber_park();
    }
    loop->worker.awaited_by = NULL;
}

void jobs_abandon(struct io_loop *loop)
{
    struct sim_flusher *flusher = &loop->flusher;
    const struct io_flush *flush = flusher_first(flusher);
    if (sim_event_is_scheduled(&flusher->step_end) && flusher->poison == 0 &&
        flusher->step < flush->step_count) {
        file_abandon_step(&flush->steps[flusher->step]);
    }
    sim_event_cancel(&the_world->events, &flusher->step_end);
}

void jobs_resume(struct io_loop *loop)
{
    struct sim_event *event = &loop->flusher.step_end;
    if (sim_event_is_scheduled(event) && event->at_ns >= SIM_NEVER_NS) {
        sim_event_schedule(&the_world->events, event, the_world->now_ns);
    }
}
