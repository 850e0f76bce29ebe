/* SPDX-License-Identifier: Apache-2.0
 *
 * topic_admin.h -- configs of topics and queues, more partitions, and deletions (kafka_call.h).
 *
 * Locality: a worker of the admin port.
 */
#ifndef ADMIN_API_TOPIC_ADMIN_H
#define ADMIN_API_TOPIC_ADMIN_H

#include "admin/api/kafka_call.h"

struct page topic_admin_list_configs(struct kafka_call *call);
struct page topic_admin_alter_configs(struct kafka_call *call);
struct page topic_admin_add_partitions(struct kafka_call *call);
struct page topic_admin_delete(struct kafka_call *call);

#endif
