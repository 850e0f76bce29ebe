/* SPDX-License-Identifier: Apache-2.0
 *
 * sasl_facts.h -- gives a SASL exchange the cluster's users, the keys for tokens, and the time.
 *
 * Locality: the shard's own thread.
 */
#ifndef BROKER_LOGIN_SASL_FACTS_H
#define BROKER_LOGIN_SASL_FACTS_H

#include "auth/sasl.h"
#include "broker/state/broker_shard.h"

/* Fills the context for one call of sasl_server_step(). */
void sasl_facts_gather(struct broker_shard *shard, struct sasl_context *context);

#endif
