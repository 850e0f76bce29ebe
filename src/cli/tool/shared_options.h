/* SPDX-License-Identifier: Apache-2.0
 *
 * shared_options.h -- the options that every command of the tool takes, and the environment
 * variables that stand in for them.
 *
 * Locality: main thread.
 */
#ifndef CLI_TOOL_SHARED_OPTIONS_H
#define CLI_TOOL_SHARED_OPTIONS_H

#include "cli/tool/tool.h"

enum shared_option {
    SHARED_BROKERS,
    SHARED_ADMIN,
    SHARED_REGISTRY,
    SHARED_COMMAND_CONFIG,
    SHARED_TLS,
    SHARED_TLS_CA,
    SHARED_TLS_CERTIFICATE,
    SHARED_TLS_KEY,
    SHARED_USER,
    SHARED_PASSWORD_FILE,
    SHARED_MECHANISM,
    SHARED_TOKEN_FILE,
    SHARED_ADMIN_TOKEN_FILE,
    SHARED_ALLOW_PLAIN,
    SHARED_PARTITIONER,
    SHARED_PROFILE, /* a profile holds the options above */
    SHARED_TIMEOUT,
    SHARED_OUTPUT,
    SHARED_HELP,
    SHARED_COUNT,
};

/* Ends with a row without a name. */
extern const struct tool_option shared_options[SHARED_COUNT + 1];

/* Returns the environment variable of a row, or NULL. */
const char *shared_options_variable(int option);
/* Fills the options and their security settings from options->shared, and from a profile or the
 * environment.  The caller releases options->profiles.  Returns false after a message. */
bool shared_options_take(struct tool_options *options, bool uses_profiles);
/* Fills the options for a second cluster from a profile, its addresses or both; either may be NULL.
 * kind: SHARED_BROKERS or SHARED_REGISTRY.  The environment and the first cluster's login are not
 * used.  Otherwise like the function above. */
bool shared_options_take_other(struct tool_options *other, const struct tool_options *first,
                               enum shared_option kind, const char *addresses,
                               const char *profile_name);

#endif
