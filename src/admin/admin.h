/* SPDX-License-Identifier: Apache-2.0
 *
 * admin.h -- the broker's HTTP port for monitoring: /metrics (Prometheus text), /healthz, /readyz,
 * the console, and /v1/... (JSON) for the console and the tool.  gate.h decides who may.
 * The REST API of the schema registry is a second port of the same kind.
 *
 * libmicrohttpd serves each port on a thread of its own.  This thread reads counters directly.
 * Reports about groups come from their shards by message, within a second.  Workers serve the pages
 * that wait for other brokers.
 *
 * Locality: started and stopped by the main thread.
 */
#ifndef ADMIN_ADMIN_H
#define ADMIN_ADMIN_H

#include "broker/broker.h"

#include <stddef.h>

struct admin;

/* Opens the ports that the config names.  Returns NULL when a listener cannot be opened; error then
 * names address and cause. */
struct admin *admin_start(struct broker *broker, const struct broker_config *config, char *error,
                          size_t error_size);
/* Accepts NULL. */
void admin_stop(struct admin *admin);

#endif
