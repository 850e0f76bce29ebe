/* SPDX-License-Identifier: Apache-2.0
 *
 * config_sources.h -- makes the broker's config from its sources.  Each wins over those before it:
 * the file, Kafka's variables, Flotilla's variables, the flags.
 *
 * Locality: main thread.
 */
#ifndef DAEMON_CONFIG_SOURCES_H
#define DAEMON_CONFIG_SOURCES_H

#include "broker/config/config_table.h"
#include "daemon/kafka_environment.h"

#define CONFIG_SERVICE_PATH "/etc/flotilla/flotilla.yaml"
#define CONFIG_DEV_DIRECTORY "./flotilla-data"
#define CONFIG_VARIABLE_PREFIX "FLOTILLAD_"

/* The flags that are no keys. */
struct config_sources {
    const char *path; /* NULL: no file */
    bool is_dev;
    bool reads_environment;
    bool reads_kafka_environment;
    bool is_check;
    bool is_init;
    struct kafka_environment_notes kafka_notes;
};

/* Fills sources and config from the arguments after the program's name, which end with NULL.
 * Returns true when config is finished; a broker may use it only if faults stays empty. */
bool config_sources_read(struct config_sources *sources, char *const *arguments,
                         struct broker_config *config, struct config_faults *faults);

#endif
