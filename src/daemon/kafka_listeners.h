/* SPDX-License-Identifier: Apache-2.0
 *
 * kafka_listeners.h -- joins Kafka's listeners, advertised.listeners and
 * listener.security.protocol.map by name into Flotilla's listeners.
 *
 * The one in controller.listener.names becomes the listener for brokers.  All others serve
 * clients, Kafka's listener between brokers too.  Only PLAINTEXT is translated.
 *
 * Locality: main thread.
 */
#ifndef DAEMON_KAFKA_LISTENERS_H
#define DAEMON_KAFKA_LISTENERS_H

#include "broker/config/config_table.h"
#include "daemon/kafka_variables.h"

/* Writes the IP address of a host name.  The empty name stands for all addresses of IPv6 and IPv4.
 * Returns false when the name has none. */
typedef bool kafka_host_resolver(const char *host, char *address, size_t size);

/* Takes the variables of the listeners.  If they name any, these replace kafka_listener, and set
 * allow_insecure: the word PLAINTEXT asks for an open broker. */
void kafka_listeners_read(struct kafka_variables *variables, kafka_host_resolver *resolve,
                          struct broker_config *config, struct config_faults *faults);

#endif
