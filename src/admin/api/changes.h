/* SPDX-License-Identifier: Apache-2.0
 *
 * changes.h -- a new topic, a test message, and new offsets for a group (kafka_call.h).
 *
 * Locality: a worker of the admin port.
 */
#ifndef ADMIN_API_CHANGES_H
#define ADMIN_API_CHANGES_H

#include "admin/api/kafka_call.h"

struct page change_create_topic(struct kafka_call *call);
struct page change_send_record(struct kafka_call *call);
struct page change_rewind_group(struct kafka_call *call);

/* Logs a change that the handlers take for everyday work.  group: may be NULL. */
void change_audit(const struct page_request *request, const char *message, const char *topic,
                  const char *group);

#endif
