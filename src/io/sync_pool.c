/* SPDX-License-Identifier: Apache-2.0
 *
 * sync_pool.c -- up to 16 at a time: the caller, and threads that wait for it.
 *
 * Three threads start with the pool, and the others when a round first has steps for them.
 *
 * A round is a run of steps; whoever is free takes the next step of it until none is left.  The
 * caller returns when every step taken is finished too.
 *
 * Locality: the fields of a round under the mutex; the steps are only read.
 */
#include "io/sync_pool.h"

#include "base/assert.h"
#include "base/memory.h"
#include "io/thread.h"

#include <pthread.h>

#define SYNC_POOL_THREADS_FIRST 3
#define SYNC_POOL_THREADS_MAX 15
#define SYNC_POOL_STACK_BYTES (256 * 1024)

struct io_sync_pool {
    pthread_t threads[SYNC_POOL_THREADS_MAX];
    uint32_t thread_count;     /* the caller's, like the next */
    uint32_t thread_count_max; /* falls to thread_count when the system refuses a thread */
    pthread_mutex_t mutex;
    pthread_cond_t begun;
    pthread_cond_t finished;
    const struct io_flush_step *steps; /* of the running round */
    _Atomic uint64_t *progress;        /* likewise */
    uint32_t count;
    uint32_t taken; /* Invariant: completed <= taken <= count */
    uint32_t completed;
    int result;
    bool is_ending;
};

/* Takes and executes steps until none is left; called and left with the mutex held. */
static void sync_pool_take_steps(struct io_sync_pool *pool)
{
    while (pool->taken < pool->count) {
        struct io_file *file = pool->steps[pool->taken].file;
        pool->taken++;
        pthread_mutex_unlock(&pool->mutex);
        int result = io_file_sync(file);
        io_progress_note(pool->progress);
        pthread_mutex_lock(&pool->mutex);
        if (result != 0 && pool->result == 0) {
            pool->result = result;
        }
        pool->completed++;
        if (pool->completed == pool->count) {
            pthread_cond_signal(&pool->finished);
        }
    }
}

static void *sync_pool_main(void *argument)
{
    struct io_sync_pool *pool = argument;
    pthread_mutex_lock(&pool->mutex);
    while (!pool->is_ending) {
        sync_pool_take_steps(pool);
        if (!pool->is_ending) {
            pthread_cond_wait(&pool->begun, &pool->mutex);
        }
    }
    pthread_mutex_unlock(&pool->mutex);
    return NULL;
}

/* Returns 0, or a negative errno when the system refuses a thread. */
static int sync_pool_grow(struct io_sync_pool *pool, uint32_t thread_count)
{
    while (pool->thread_count < thread_count && pool->thread_count < pool->thread_count_max) {
        int result = io_thread_start(&pool->threads[pool->thread_count], "flusher-sync",
                                     SYNC_POOL_STACK_BYTES, sync_pool_main, pool);
        if (result != 0) {
            pool->thread_count_max = pool->thread_count;
            return result;
        }
        pool->thread_count++;
    }
    return 0;
}

struct io_sync_pool *io_sync_pool_new(int *error)
{
    struct io_sync_pool *pool = memory_allocate_zeroed(sizeof *pool);
    pthread_mutex_init(&pool->mutex, NULL);
    pthread_cond_init(&pool->begun, NULL);
    pthread_cond_init(&pool->finished, NULL);
    pool->thread_count_max = SYNC_POOL_THREADS_MAX;
    *error = sync_pool_grow(pool, SYNC_POOL_THREADS_FIRST);
    return pool;
}

void io_sync_pool_free(struct io_sync_pool *pool)
{
    pthread_mutex_lock(&pool->mutex);
    pool->is_ending = true;
    pthread_cond_broadcast(&pool->begun);
    pthread_mutex_unlock(&pool->mutex);
    for (uint32_t i = 0; i < pool->thread_count; i++) {
        pthread_join(pool->threads[i], NULL);
    }
    pthread_cond_destroy(&pool->finished);
    pthread_cond_destroy(&pool->begun);
    pthread_mutex_destroy(&pool->mutex);
    memory_free(pool);
}

int io_sync_pool_run(struct io_sync_pool *pool, const struct io_flush_step *steps, uint32_t count,
                     _Atomic uint64_t *progress)
{
    require(count > 0);
    (void)sync_pool_grow(pool, count - 1); /* with fewer threads it is slower, no more */
    pthread_mutex_lock(&pool->mutex);
    ensure(pool->completed == pool->count);
    pool->steps = steps;
    pool->progress = progress;
    pool->count = count;
    pool->taken = 0;
    pool->completed = 0;
    pool->result = 0;
    for (uint32_t i = 1; i < count && i <= pool->thread_count; i++) {
        pthread_cond_signal(&pool->begun);
    }
    sync_pool_take_steps(pool);
    while (pool->completed < pool->count) {
        pthread_cond_wait(&pool->finished, &pool->mutex);
    }
    int result = pool->result;
    pthread_mutex_unlock(&pool->mutex);
    return result;
}
