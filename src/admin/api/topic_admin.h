/* SPDX-License-Identifier: Apache-2.0
 *
 * topic_admin.h -- configs of topics and queues, more partitions, and deletions (kafka_call.h).
 *
 * Locality: a worker of the admin port.
 */
#ifndef ADMIN_API_TOPIC_ADMIN_H
#define ADMIN_API_TOPIC_ADMIN_H

#include "admin/api/page.h"

struct page topic_admin_list_configs(const struct page_request *request);
struct page topic_admin_alter_configs(const struct page_request *request);
struct page topic_admin_add_partitions(const struct page_request *request);
struct page topic_admin_delete(const struct page_request *request);

#endif
