/* SPDX-License-Identifier: Apache-2.0
 *
 * fault_events.h -- the pages of fault injection that cause a real event, and respond when it has
 * happened (docs/guides/TESTING_WITH_FLOTILLA.md).
 *
 * Locality: a worker of the admin port.
 */
#ifndef ADMIN_API_FAULT_EVENTS_H
#define ADMIN_API_FAULT_EVENTS_H

#include "admin/api/page.h"

/* These three act on the cluster, through whichever broker leads or coordinates. */
struct page fault_event_move_leader(const struct page_request *request);
struct page fault_event_expire_member(const struct page_request *request);
struct page fault_event_abort_transaction(const struct page_request *request);
/* Runs retention and compaction on this broker's replicas of a topic. */
struct page fault_event_clean(const struct page_request *request);

#endif
