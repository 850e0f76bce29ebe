/* SPDX-License-Identifier: Apache-2.0
 *
 * kafka_config_page.h -- the page about Kafka's configs and their effect in Flotilla.
 *
 * Locality: main thread.
 */
#ifndef DAEMON_KAFKA_CONFIG_PAGE_H
#define DAEMON_KAFKA_CONFIG_PAGE_H

#include <stdio.h>

/* Prints docs/reference/KAFKA_CONFIGS.md from the tables of configs. */
void kafka_config_page_print(FILE *out);

#endif
