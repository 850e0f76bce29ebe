/* SPDX-License-Identifier: Apache-2.0
 *
 * config_file.h -- a broker config file (YAML: one mapping of the keys in
 * broker/config/config_table.h).
 *
 * Locality: main thread.
 */
#ifndef DAEMON_CONFIG_FILE_H
#define DAEMON_CONFIG_FILE_H

#include "broker/config/config_table.h"

#include <stdbool.h>
#include <stddef.h>

/* Sets the values of the file in config, which keeps its other values.  Adds every "file:line: the
 * mistake, the allowed values" to faults.  Returns false when the file cannot be read as YAML. */
bool config_file_read(struct broker_config *config, const char *path, struct config_faults *faults);
/* Replaces a key's value by the text of a flag or a variable, whose name is origin.  The text for
 * listeners is YAML, as in the file. */
void config_text_read(struct broker_config *config, const struct config_row *row,
                      const char *origin, const char *text, struct config_faults *faults);

#endif
