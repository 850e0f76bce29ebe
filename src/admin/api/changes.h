/* SPDX-License-Identifier: Apache-2.0
 *
 * changes.h -- a new topic, a test message, and new offsets for a group (kafka_call.h).
 *
 * Locality: a worker of the admin port.
 */
#ifndef ADMIN_API_CHANGES_H
#define ADMIN_API_CHANGES_H

#include "admin/api/page.h"

struct page change_create_topic(const struct page_request *request);
struct page change_send_record(const struct page_request *request);
struct page change_rewind_group(const struct page_request *request);

/* Logs a change that the handlers take for everyday work.  group: may be NULL. */
void change_audit(const struct page_request *request, const char *message, const char *topic,
                  const char *group);

#endif
