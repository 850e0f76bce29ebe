/* SPDX-License-Identifier: Apache-2.0
 *
 * cluster_health.h -- the cluster's own verdict on its health.
 *
 * Locality: main thread; blocks.
 */
#ifndef CLI_COMMAND_CLUSTER_HEALTH_H
#define CLI_COMMAND_CLUSTER_HEALTH_H

#include "cli/client/admin_http.h"

/* Returns /v1/health, which the caller releases, or NULL with an error. */
json_t *cluster_health_get(const struct tool_options *options, struct admin_http_error *error);
/* Prints each problem with its remedy. */
void cluster_health_print_problems(const json_t *health, FILE *out);

#endif
