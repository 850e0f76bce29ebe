/* SPDX-License-Identifier: Apache-2.0
 *
 * page_worker.c -- see page_worker.h.
 */
#include "admin/page_worker.h"

#include "base/memory.h"
#include "io/heap_trim.h"

#include <pthread.h>
#include <time.h>

#define AGAIN_NS 2000000

struct page_worker {
    pthread_mutex_t mutex;
    pthread_cond_t changed;
    struct list waiting;
    int64_t room;        /* works that may still wait */
    uint32_t work_count; /* waiting or being served */
    bool is_stopped;
    uint32_t thread_count;
    uint32_t threads_max;
    pthread_t threads[];
};

struct page_worker *page_worker_new(uint32_t waiting_max, uint32_t threads_max)
{
    struct page_worker *worker =
        memory_allocate_zeroed(sizeof *worker + threads_max * sizeof worker->threads[0]);
    worker->threads_max = threads_max;
    pthread_mutex_init(&worker->mutex, NULL);
    pthread_cond_init(&worker->changed, NULL);
    list_init(&worker->waiting);
    worker->room = waiting_max;
    return worker;
}

void page_worker_stop(struct page_worker *worker)
{
    pthread_mutex_lock(&worker->mutex);
    worker->is_stopped = true;
    pthread_cond_broadcast(&worker->changed);
    pthread_mutex_unlock(&worker->mutex);
    for (uint32_t i = 0; i < worker->thread_count; i++) {
        pthread_join(worker->threads[i], NULL);
    }
}

void page_worker_free(struct page_worker *worker)
{
    pthread_cond_destroy(&worker->changed);
    pthread_mutex_destroy(&worker->mutex);
    memory_free(worker);
}

static void *serve_in_order(void *argument)
{
    struct page_worker *worker = argument;
    io_heap_trim_add_thread();
    pthread_mutex_lock(&worker->mutex);
    while (!worker->is_stopped || !list_is_empty(&worker->waiting)) {
        struct list_node *node = list_take_first(&worker->waiting);
        if (node == NULL) {
            pthread_cond_wait(&worker->changed, &worker->mutex);
            continue;
        }
        worker->room++;
        bool is_stopped = worker->is_stopped;
        pthread_mutex_unlock(&worker->mutex);
        struct page_work *work = container_of(node, struct page_work, node);
        struct MHD_Connection *connection = work->request.connection;
        if (!is_stopped) {
            work->page = work->route->call != NULL
                             ? kafka_call_serve(&work->request, work->route->call)
                             : work->route->serve(&work->request);
        }
        if (!is_stopped && work->page.status == PAGE_NOT_YET) {
            nanosleep(&(struct timespec){.tv_nsec = AGAIN_NS}, NULL);
            pthread_mutex_lock(&worker->mutex);
            worker->room--;
            list_append(&worker->waiting, &work->node);
            continue;
        }
        work->is_done = true;
        MHD_resume_connection(connection);
        pthread_mutex_lock(&worker->mutex);
        worker->work_count--;
    }
    pthread_mutex_unlock(&worker->mutex);
    return NULL;
}

bool page_worker_submit(struct page_worker *worker, struct page_work *work)
{
    pthread_mutex_lock(&worker->mutex);
    if (!worker->is_stopped && worker->thread_count < worker->threads_max &&
        worker->thread_count <= worker->work_count &&
        pthread_create(&worker->threads[worker->thread_count], NULL, serve_in_order, worker) == 0) {
        worker->thread_count++;
    }
    bool is_taken = worker->thread_count > 0 && !worker->is_stopped && worker->room > 0;
    if (is_taken) {
        MHD_suspend_connection(work->request.connection);
        worker->room--;
        worker->work_count++;
        list_append(&worker->waiting, &work->node);
        pthread_cond_signal(&worker->changed);
    }
    pthread_mutex_unlock(&worker->mutex);
    return is_taken;
}
