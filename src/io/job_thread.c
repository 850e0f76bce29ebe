/* SPDX-License-Identifier: Apache-2.0
 *
 * job_thread.c -- one queue in, one queue back, and the threads between them.
 *
 * Jobs are few (a flush a turn, opening files, cold reads), so the queues are guarded by a mutex;
 * the loop takes it only when has_finished says that something waits.  A semaphore wakes the
 * thread: it costs two system calls a job, a condition variable five.
 *
 * Locality: queues by either thread under the mutex.
 */
#include "io/job_thread.h"

#include "base/assert.h"
#include "base/memory.h"
#include "base/trace.h"
#include "io/heap_trim.h"
#include "io/loop_internal.h"
#include "io/thread.h"

#include <errno.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define SHRINK_NS 5000000000ull

struct io_job_thread {
    struct io_source source;
    struct io_loop *loop;
    const char *name;
    const struct io_job_thread_kind *kind;
    void *owner;
    uint32_t job_count;      /* the loop's, like the next four: submitted and not delivered */
    uint32_t job_count_peak; /* since the timer has started */
    struct io_timer shrink_timer;
    uint32_t thread_count;     /* without those that were told to end */
    uint32_t thread_count_max; /* falls for a while when the system refuses a thread */
    pthread_mutex_t mutex;
    sem_t submitted;      /* posted for each job, and once more to end each thread */
    struct list waiting;  /* guarded */
    struct list finished; /* guarded */
    _Atomic bool has_finished;
    bool is_closing;        /* guarded */
    uint32_t running_count; /* guarded, like the threads */
    pthread_t threads[];    /* has room for as many again that were told to end */
};

static bool job_thread_is_pending(struct io_source *source)
{
    struct io_job_thread *jobs = container_of(source, struct io_job_thread, source);
    return atomic_load(&jobs->has_finished);
}

static struct list_node *job_thread_take_finished(struct io_job_thread *jobs)
{
    pthread_mutex_lock(&jobs->mutex);
    struct list_node *job = list_take_first(&jobs->finished);
    if (job == NULL) {
        atomic_store(&jobs->has_finished, false);
    }
    pthread_mutex_unlock(&jobs->mutex);
    return job;
}

static void job_thread_deliver(struct io_source *source)
{
    struct io_job_thread *jobs = container_of(source, struct io_job_thread, source);
    struct list_node *job = job_thread_take_finished(jobs);
    while (job != NULL) {
        jobs->job_count--;
        jobs->kind->done(job);
        job = job_thread_take_finished(jobs);
    }
}

/* Nobody joins a thread that ends before the others.  The caller holds the mutex. */
static void job_thread_leave(struct io_job_thread *jobs)
{
    uint32_t at = 0;
    while (!pthread_equal(jobs->threads[at], pthread_self())) {
        at++;
    }
    jobs->threads[at] = jobs->threads[--jobs->running_count];
    pthread_detach(pthread_self());
}

/* Returns NULL when the thread is to end. */
static struct list_node *job_thread_await(struct io_job_thread *jobs)
{
    while (sem_wait(&jobs->submitted) != 0) {
        ensure(errno == EINTR);
    }
    pthread_mutex_lock(&jobs->mutex);
    struct list_node *job = list_take_first(&jobs->waiting);
    if (job == NULL && !jobs->is_closing) {
        job_thread_leave(jobs);
    }
    pthread_mutex_unlock(&jobs->mutex);
    return job;
}

static void *job_thread_main(void *argument)
{
    struct io_job_thread *jobs = argument;
    if (jobs->kind->gives_way) {
        io_thread_give_way();
    } else if (jobs->kind->more_threads_max > 0) {
        io_thread_unpin();
    }
    struct list_node *job;
    while ((job = job_thread_await(jobs)) != NULL) {
        if (jobs->kind->more_threads_max == 0) { /* the flusher's pool allocates nothing */
            io_heap_trim_add_thread();
        }
        jobs->kind->run(jobs->owner, job);
        pthread_mutex_lock(&jobs->mutex);
        list_append(&jobs->finished, job);
        atomic_store(&jobs->has_finished, true);
        pthread_mutex_unlock(&jobs->mutex);
        io_loop_wake(jobs->loop);
    }
    return NULL;
}

static bool job_thread_has_grown(const struct io_job_thread *jobs)
{
    return jobs->thread_count > 1 + jobs->kind->more_threads_first;
}

static void job_thread_watch(struct io_job_thread *jobs)
{
    bool was_refused = jobs->thread_count_max <= jobs->kind->more_threads_max;
    if ((job_thread_has_grown(jobs) || was_refused) && !io_timer_is_running(&jobs->shrink_timer)) {
        jobs->job_count_peak = jobs->job_count;
        io_timer_start(jobs->loop, &jobs->shrink_timer, io_now_ns(jobs->loop) + SHRINK_NS);
    }
}

/* Ends the threads that no job has needed lately. */
static void job_thread_shrink(struct io_timer *timer)
{
    struct io_job_thread *jobs = container_of(timer, struct io_job_thread, shrink_timer);
    pthread_mutex_lock(&jobs->mutex);
    bool is_any_ending = jobs->running_count > jobs->thread_count;
    pthread_mutex_unlock(&jobs->mutex);
    while (!is_any_ending && job_thread_has_grown(jobs) &&
           jobs->thread_count > jobs->job_count_peak) {
        jobs->thread_count--;
        sem_post(&jobs->submitted);
    }
    jobs->thread_count_max = 1 + jobs->kind->more_threads_max;
    job_thread_watch(jobs);
}

struct io_job_thread *io_job_thread_new(struct io_loop *loop, const char *name,
                                        const struct io_job_thread_kind *kind, void *owner)
{
    require(kind->run != NULL && kind->done != NULL);
    require(kind->more_threads_first <= kind->more_threads_max);
    uint32_t count_max = 1 + kind->more_threads_max;
    struct io_job_thread *jobs =
        memory_allocate_zeroed(sizeof *jobs + 2 * sizeof jobs->threads[0] * count_max);
    jobs->thread_count_max = count_max;
    jobs->loop = loop;
    jobs->name = name;
    jobs->kind = kind;
    jobs->owner = owner;
    jobs->source.is_pending = job_thread_is_pending;
    jobs->source.deliver = job_thread_deliver;
    pthread_mutex_init(&jobs->mutex, NULL);
    sem_init(&jobs->submitted, 0, 0);
    io_timer_init(&jobs->shrink_timer, job_thread_shrink);
    list_init(&jobs->waiting);
    list_init(&jobs->finished);
    io_source_add(loop, &jobs->source);
    return jobs;
}

void io_job_thread_free(struct io_job_thread *jobs)
{
    io_timer_stop(jobs->loop, &jobs->shrink_timer);
    pthread_mutex_lock(&jobs->mutex);
    jobs->is_closing = true;
    pthread_mutex_unlock(&jobs->mutex);
    for (uint32_t i = 0; i < jobs->thread_count; i++) {
        sem_post(&jobs->submitted);
    }
    for (uint32_t i = 0; i < jobs->running_count; i++) {
        pthread_join(jobs->threads[i], NULL);
    }
    ensure(list_is_empty(&jobs->waiting));
    io_source_remove(&jobs->source);
    sem_destroy(&jobs->submitted);
    pthread_mutex_destroy(&jobs->mutex);
    memory_free(jobs);
}

static int job_thread_grow(struct io_job_thread *jobs, uint32_t count)
{
    int result = 0;
    while (result == 0 && jobs->thread_count < count &&
           jobs->thread_count < jobs->thread_count_max) {
        pthread_mutex_lock(&jobs->mutex);
        result = io_thread_start(&jobs->threads[jobs->running_count], jobs->name,
                                 jobs->kind->stack_bytes, job_thread_main, jobs);
        jobs->running_count += result == 0;
        pthread_mutex_unlock(&jobs->mutex);
        jobs->thread_count += result == 0;
    }
    return result;
}

int io_job_thread_begin(struct io_job_thread *jobs)
{
    return job_thread_grow(jobs, 1 + jobs->kind->more_threads_first);
}

void io_job_thread_submit(struct io_job_thread *jobs, struct list_node *job)
{
    list_node_init(job);
    pthread_mutex_lock(&jobs->mutex);
    list_append(&jobs->waiting, job);
    pthread_mutex_unlock(&jobs->mutex);
    sem_post(&jobs->submitted);
    int result = job_thread_grow(jobs, ++jobs->job_count);
    if (result != 0 && jobs->thread_count > 0) {
        jobs->thread_count_max = jobs->thread_count;
    } else if (result != 0) {
        trace_error("cannot start thread %s: %s", jobs->name, strerror(-result));
        abort();
    }
    jobs->job_count_peak = MAX(jobs->job_count_peak, jobs->job_count);
    job_thread_watch(jobs);
}
