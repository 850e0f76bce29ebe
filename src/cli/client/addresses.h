/* SPDX-License-Identifier: Apache-2.0
 *
 * addresses.h -- finds the admin and registry addresses of a cluster by its Kafka addresses, and
 * the reverse.
 *
 * Default addresses count only when the user has named no address, or a default admin address,
 * because another cluster may listen there.
 *
 * Locality: main thread; blocks.
 */
#ifndef CLI_CLIENT_ADDRESSES_H
#define CLI_CLIENT_ADDRESSES_H

#include "cli/client/admin_http.h"

/* Each returns a list separated by commas, which is valid until its next call, or NULL with an
 * error.  Beside a list of admin addresses, the error names a broker that is left out, or is "". */
const char *addresses_of_admin(const struct tool_options *options, struct admin_http_error *error);
const char *addresses_of_kafka(const struct tool_options *options, struct admin_http_error *error);
/* Returns the addresses of the brokers' schema registry, which the caller frees, or NULL with an
 * error. */
char *addresses_of_registry(const struct tool_options *options, struct admin_http_error *error);

#endif
