/* SPDX-License-Identifier: Apache-2.0
 *
 * config_check.h -- flotillad --check: holds a config against this machine, and changes nothing.
 *
 * Locality: main thread.
 */
#ifndef DAEMON_CONFIG_CHECK_H
#define DAEMON_CONFIG_CHECK_H

#include "broker/config/config_table.h"

/* Adds what would refuse a start to faults, except that ports or data are in use.  Prints warnings.
 * A process of root becomes the broker's user for good.  path: the config file, or NULL. */
void config_check(const struct broker_config *config, const char *path,
                  struct config_faults *faults);

/* Returns a listener whose IP address this machine does not have at present, or NULL. */
const struct listener_config *config_check_find_missing_address(const struct broker_config *config);

#endif
