/* SPDX-License-Identifier: Apache-2.0
 *
 * transaction_page.h -- GET /v1/transactions: the open transactions of a topic, with their ids.
 *
 * Locality: a worker of the admin port.
 */
#ifndef ADMIN_API_TRANSACTION_PAGE_H
#define ADMIN_API_TRANSACTION_PAGE_H

#include "admin/api/page.h"

struct page transaction_page_serve(const struct page_request *request);

#endif
