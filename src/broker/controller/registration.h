/* SPDX-License-Identifier: Apache-2.0
 *
 * registration.h -- registers this broker with the controller leader.
 *
 * The broker repeats RegisterBroker until the metadata shows the incarnation of this process.
 *
 * Locality: shard 0.
 *
 * Private: for this folder alone.
 */
#ifndef BROKER_CONTROLLER_REGISTRATION_H
#define BROKER_CONTROLLER_REGISTRATION_H

#include "broker/state/shard_service.h"

#include <stdbool.h>

struct registration;

extern const struct shard_service registration_service;

/* Looks at once whether to register: a leader became known, or the metadata changed. */
void registration_wake(struct registration *registration);

/* Returns true when the metadata shows this process. */
bool registration_is_done(const struct broker_shard *shard);

#endif
