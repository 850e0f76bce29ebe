/* SPDX-License-Identifier: Apache-2.0
 *
 * view_layout.h -- begins a cluster view with what every broker knows: metadata, leaders, replicas
 * in sync, live brokers.
 *
 * Locality: any thread that may block; shard 0 does the work.
 */
#ifndef ADMIN_VIEW_VIEW_LAYOUT_H
#define ADMIN_VIEW_VIEW_LAYOUT_H

#include "admin/view/view.h"

struct broker;

/* Returns a new view, which is empty until the metadata is loaded.  Returns NULL when shard 0
 * does not answer. */
struct cluster_view *view_layout(struct broker *broker);

struct broker_shard;

/* Does the part of this on shard 0.  data is a new struct cluster_view. */
void view_layout_fill(struct broker_shard *shard, void *data);

#endif
