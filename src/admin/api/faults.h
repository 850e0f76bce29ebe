/* SPDX-License-Identifier: Apache-2.0
 *
 * faults.h -- the pages that add, list and remove the rules of fault injection, and advance the
 * clock of ages (docs/guides/TESTING_WITH_FLOTILLA.md).  A change is answered when all shards have
 * it.
 *
 * Locality: the worker for faults, which owns the broker's fault_rules and age_lead_ms.
 */
#ifndef ADMIN_API_FAULTS_H
#define ADMIN_API_FAULTS_H

#include "admin/api/page.h"

struct page faults_add(const struct page_request *request);
struct page faults_list(const struct page_request *request);
struct page faults_remove(const struct page_request *request);
struct page faults_advance_clock(const struct page_request *request);

/* Logs a change or an event with its sender.  Takes over the details. */
void faults_audit(const struct page_request *request, const char *message, json_t *details);

#endif
