/* SPDX-License-Identifier: Apache-2.0
 *
 * jwks_keeper.h -- keeps the keys of oauth_jwks fresh, and gives them to the shards without a lock.
 *
 * The keeper reads a file every second.  It asks an address every oauth_jwks_refresh_ms, and sooner
 * after a failure or a token with an unknown key.  After a failure the old keys stay in use.
 *
 * Locality: as each function says; the keeper's timer runs on shard 0.
 */
#ifndef BROKER_LOGIN_JWKS_KEEPER_H
#define BROKER_LOGIN_JWKS_KEEPER_H

#include "auth/jwks.h"
#include "broker/state/broker_shard.h"

struct jwks_keeper;

/* Sets broker->token_keys if the config has oauth_jwks.  Returns false when the file or the form of
 * the address is wrong, or libcurl is missing.  A server that fails only causes a warning.  Call
 * this before the shards run. */
bool jwks_keeper_start(struct broker *broker, char *error, size_t error_size);
/* Returns what jwks_keeper_start() would, without asking a server. */
bool jwks_keeper_check(const struct broker_config *config, char *error, size_t error_size);
/* Call this after shards_free().  Accepts NULL. */
void jwks_keeper_free(struct jwks_keeper *keeper);

/* Returns the keys, borrowed until the shard's next call, or NULL.  On the shard's thread. */
struct jwks *jwks_keeper_keys(struct broker_shard *shard);
/* Asks for an early download, because a token has named an unknown key.  On any thread. */
void jwks_keeper_hurry(struct broker_shard *shard);

/* Returns true when a listener offers OAUTHBEARER and no token can pass.  On any thread. */
bool jwks_keeper_lacks_keys(const struct broker *broker);
/* Returns true when that has been so since the start.  On any thread. */
bool jwks_keeper_awaits_first_keys(const struct broker *broker);

/* Return the keys in use, and the reads that have failed.  On any thread. */
uint64_t jwks_keeper_key_count(const struct jwks_keeper *keeper);
uint64_t jwks_keeper_failures(const struct jwks_keeper *keeper);

#endif
