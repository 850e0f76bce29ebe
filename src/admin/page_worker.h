/* SPDX-License-Identifier: Apache-2.0
 *
 * page_worker.h -- threads that serve slow pages in order, while their connections are suspended.
 * A thread starts when a page finds no idle one.
 *
 * Locality: the thread of a port submits; the main thread makes, stops and frees.
 */
#ifndef ADMIN_PAGE_WORKER_H
#define ADMIN_PAGE_WORKER_H

#include "admin/pages.h"
#include "base/list.h"

struct page_worker;

struct page_work {
    struct list_node node;
    const struct route *route;
    struct page_request request;
    struct page page; /* stays PAGE_NOT_YET when the worker has stopped */
    _Atomic bool is_done;
};

struct page_worker *page_worker_new(uint32_t waiting_max, uint32_t threads_max);
/* Resumes all connections, as libmicrohttpd demands before it stops, and refuses further work. */
void page_worker_stop(struct page_worker *worker);
void page_worker_free(struct page_worker *worker);

/* Suspends the request's connection until the work is done.  Returns false when the worker takes
 * no more. */
bool page_worker_submit(struct page_worker *worker, struct page_work *work);

#endif
