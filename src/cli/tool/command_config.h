/* SPDX-License-Identifier: Apache-2.0
 *
 * command_config.h -- takes addresses, TLS and login from a Java client's properties file.
 *
 * Locality: main thread.
 */
#ifndef CLI_TOOL_COMMAND_CONFIG_H
#define CLI_TOOL_COMMAND_CONFIG_H

#include "cli/tool/security.h"

/* Fills in what the options have left open, and names each security key that has no effect.  The
 * texts stay until security_wipe().  Returns false after a message. */
bool command_config_apply(const char *path, struct security *security, const char **brokers);

#endif
