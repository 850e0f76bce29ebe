/* SPDX-License-Identifier: Apache-2.0
 *
 * archive_options.h -- opens and lists an archive without a broker.  The options are the broker's
 * config keys archive_*.
 *
 * Locality: main thread.
 */
#ifndef CLI_CLIENT_ARCHIVE_OPTIONS_H
#define CLI_CLIENT_ARCHIVE_OPTIONS_H

#include "cli/tool/tool.h"
#include "io/store.h"

/* Rows for TOOL_OPTIONS(). */
/* clang-format off */
#define ARCHIVE_OPTIONS                                                                            \
    {"--endpoint", 0, "URL", "the S3 server of the bucket"},                                       \
    {"--region", 0, "NAME", "the region of the bucket (default us-east-1)"},                       \
    {"--virtual-host", 0, NULL, "put the bucket into the host name, not into the path"},           \
    {"--archive-ca-file", 0, "FILE", "the authorities of the S3 server (default: the system's)"},  \
    {"--credentials", 0, "SOURCE", "file (default), web_identity, container or instance_role"},    \
    {"--credentials-file", 0, "FILE", "the keys of the bucket, or the token of their source"},     \
    {"--credentials-url", 0, "URL", "the address of the source of the keys"},                      \
    {"--role-arn", 0, "ARN", "the role that web_identity assumes"}
/* clang-format on */

/* Returns the store of the URL, or NULL after a message.  The caller calls io_store_close(). */
struct io_store *archive_open(const struct tool_options *options, const char *url);
/* Calls visit for each object in a folder, or for each cluster's folder in "", until it returns
 * false.  Returns false then, and after a message. */
bool archive_visit_folder(struct io_store *store, const char *folder,
                          bool (*visit)(const struct io_store_entry *entry, void *context),
                          void *context);

#endif
