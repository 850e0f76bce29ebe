/* SPDX-License-Identifier: Apache-2.0
 *
 * config_file.h -- a broker config file (YAML: one mapping of the keys in
 * broker/config/config_table.h).
 *
 * Locality: main thread.
 */
#ifndef CLI_CONFIG_FILE_H
#define CLI_CONFIG_FILE_H

#include "broker/config/config_table.h"

#include <stdbool.h>
#include <stddef.h>

/* Sets the values of the file in config, which keeps its other values.  Returns false with
 * "file:line: the mistake, the allowed values" in error. */
bool config_file_read(struct broker_config *config, const char *path, char *error,
                      size_t error_size);
/* Replaces a key's value by that of a flag.  The flag for listeners holds YAML, as the file does.
 */
bool config_flag_read(struct broker_config *config, const struct config_row *row, const char *text,
                      char *error, size_t error_size);

#endif
