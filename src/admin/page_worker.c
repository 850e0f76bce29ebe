/* SPDX-License-Identifier: Apache-2.0
 *
 * page_worker.c -- see page_worker.h.
 */
#include "admin/page_worker.h"

#include "base/memory.h"

#include <pthread.h>
#include <time.h>

#define AGAIN_NS 2000000

struct page_worker {
    pthread_mutex_t mutex;
    pthread_cond_t changed;
    pthread_t thread;
    struct list waiting;
    int64_t room; /* works that may still wait */
    bool has_thread;
    bool is_stopped;
};

struct page_worker *page_worker_new(uint32_t waiting_max)
{
    struct page_worker *worker = memory_allocate_zeroed(sizeof *worker);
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
    pthread_cond_signal(&worker->changed);
    pthread_mutex_unlock(&worker->mutex);
    if (worker->has_thread) {
        pthread_join(worker->thread, NULL);
    }
}

void page_worker_free(struct page_worker *worker)
{
    pthread_cond_destroy(&worker->changed);
    pthread_mutex_destroy(&worker->mutex);
    memory_free(worker);
}

static struct page refuse(void)
{
    return page_of_error(MHD_HTTP_SERVICE_UNAVAILABLE, "The admin port is busy. Try again.");
}

static void *serve_in_order(void *argument)
{
    struct page_worker *worker = argument;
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
        work->page = is_stopped ? refuse() : work->route->serve(&work->request);
        if (work->page.status == PAGE_NOT_YET) {
            nanosleep(&(struct timespec){.tv_nsec = AGAIN_NS}, NULL);
            pthread_mutex_lock(&worker->mutex);
            worker->room--;
            list_append(&worker->waiting, &work->node);
            continue;
        }
        work->has_page = true;
        MHD_resume_connection(connection);
        pthread_mutex_lock(&worker->mutex);
    }
    pthread_mutex_unlock(&worker->mutex);
    return NULL;
}

bool page_worker_submit(struct page_worker *worker, struct page_work *work)
{
    pthread_mutex_lock(&worker->mutex);
    if (!worker->has_thread && !worker->is_stopped) {
        worker->has_thread = pthread_create(&worker->thread, NULL, serve_in_order, worker) == 0;
    }
    bool is_taken = worker->has_thread && !worker->is_stopped && worker->room > 0;
    if (is_taken) {
        MHD_suspend_connection(work->request.connection);
        worker->room--;
        list_append(&worker->waiting, &work->node);
        pthread_cond_signal(&worker->changed);
    } else {
        work->page = refuse();
    }
    pthread_mutex_unlock(&worker->mutex);
    return is_taken;
}
