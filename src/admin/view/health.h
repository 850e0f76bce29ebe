/* SPDX-License-Identifier: Apache-2.0
 *
 * health.h -- finds what is wrong with the cluster, and says how to fix it.
 *
 * A problem is critical when clients cannot work, and a warning when the next fault may stop them.
 * Consumers that lag and queues without workers are no problem of the cluster.  Records that a
 * broker cannot pass on are a warning that leaves the status as it is, since any owner of a queue
 * can cause it.
 *
 * Does no I/O.  Locality: the owner of the view.
 */
#ifndef ADMIN_VIEW_HEALTH_H
#define ADMIN_VIEW_HEALTH_H

#include "admin/view/filtered_view.h"

#include <jansson.h>

/* Adds "status" and "problems" to the document, the critical problems first. */
void health_judge(const struct filtered_view *filtered, json_t *document);

#endif
