/* SPDX-License-Identifier: Apache-2.0
 *
 * may_stop.h -- says for each broker whether all Raft groups take writes without it.
 *
 * Does no I/O.  Locality: the owner of the view.
 */
#ifndef ADMIN_VIEW_MAY_STOP_H
#define ADMIN_VIEW_MAY_STOP_H

#include "admin/view/view.h"

#include <jansson.h>

/* Adds the member "brokers" to the document. */
void may_stop_judge(const struct cluster_view *view, json_t *document);

#endif
