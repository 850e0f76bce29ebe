/* SPDX-License-Identifier: Apache-2.0
 *
 * cluster_view.h -- the cluster as its controller leader sees it; every other broker may be behind.
 *
 * Locality: main thread; blocks.
 */
#ifndef CLI_CLIENT_CLUSTER_VIEW_H
#define CLI_CLIENT_CLUSTER_VIEW_H

#include "cli/client/admin_http.h"
#include "cli/tool/tool.h"

/* Returns /v1/cluster of the controller leader, which the caller releases.  Returns NULL when the
 * leader is not among the admin addresses of the options; reason then says what to do. */
json_t *cluster_view(const struct tool_options *options, struct admin_http_error *reason);

/* Returns the row {id, live, leaving, rack, replicas, ...} of a broker, which belongs to the view.
 * Returns NULL when the view is NULL or has no such broker. */
json_t *cluster_view_broker(const json_t *view, long long broker_id);

/* Reads the broker that `flotilla cluster COMMAND` names.  Returns false after a message. */
bool cluster_view_take_broker_id(const struct tool_options *options, const char *command,
                                 int64_t *broker_id);

#endif
