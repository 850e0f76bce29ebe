/* SPDX-License-Identifier: Apache-2.0
 *
 * init_command.h -- `flotillad --init`: the operator's word that an empty data directory is a new
 * one, and not a disk that is not mounted.
 *
 * Locality: main thread.
 */
#ifndef DAEMON_INIT_COMMAND_H
#define DAEMON_INIT_COMMAND_H

#include "broker/config/config.h"

#include <stdbool.h>

/* Prepares the data directory of a finished config, and prints the outcome.  May change the user
 * of the process.  Returns false after printing an error. */
bool init_command_run(const struct broker_config *config);

#endif
