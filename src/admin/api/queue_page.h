/* SPDX-License-Identifier: Apache-2.0
 *
 * queue_page.h -- GET /v1/queues: the share groups, with their members and unfinished records.
 *
 * The coordinators are asked for each request, so a cluster without queues pays nothing.
 *
 * Locality: a worker of the admin port.
 */
#ifndef ADMIN_API_QUEUE_PAGE_H
#define ADMIN_API_QUEUE_PAGE_H

#include "admin/api/page.h"

struct page queue_page_serve(const struct page_request *request);

#endif
