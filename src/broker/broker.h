/* SPDX-License-Identifier: Apache-2.0
 *
 * broker.h -- the broker process: its start, its end and its ports.  broker_end.h asks for the end.
 *
 * Locality: the main thread.
 */
#ifndef BROKER_BROKER_H
#define BROKER_BROKER_H

#include "broker/config/config.h"
#include "broker/state/broker_shard.h"

#include <stddef.h>
#include <stdint.h>

struct broker;

enum broker_end {
    BROKER_END_STOPPED,
    BROKER_END_RETURNING, /* the cluster takes the data directory back: call broker_return() */
};

/* Starts everything and returns.  Returns NULL, with the reason in error, when something refuses to
 * start. */
struct broker *broker_start(const struct broker_config *config, char *error, size_t error_size);
/* Does the same after BROKER_END_RETURNING and broker_free(), in the same process.  The data
 * directory gets a new id, and its replicas keep their data but lose their votes. */
struct broker *broker_return(const struct broker_config *config, char *error, size_t error_size);
/* Makes the broker look for renewed certificate files now.  Any thread may call this. */
void broker_request_reload(struct broker *broker);
/* Waits until the broker has ended.  A broker that gives up ends the process itself. */
enum broker_end broker_wait(struct broker *broker);
void broker_free(struct broker *broker);

/* The ports that were bound; a configured 0 took a free one. */
uint16_t broker_kafka_port(const struct broker *broker);
uint16_t broker_peer_port(const struct broker *broker);

#endif
