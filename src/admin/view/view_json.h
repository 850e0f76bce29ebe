/* SPDX-License-Identifier: Apache-2.0
 *
 * view_json.h -- the JSON documents of a cluster view, which docs/operating/MONITORING.md
 * describes.
 *
 * Does no I/O.  Locality: the owner of the view.
 */
#ifndef ADMIN_VIEW_VIEW_JSON_H
#define ADMIN_VIEW_VIEW_JSON_H

#include "admin/view/filtered_view.h"
#include "admin/view/history.h"

/* Returns the document at one of these paths; the caller frees it with free().  name: of one topic
 * or group, or NULL.  Returns NULL when the HTTP client sees nothing of this name. */
char *view_json(const struct filtered_view *filtered, const struct history *history,
                const char *path, const char *name);

#endif
