/* SPDX-License-Identifier: Apache-2.0
 *
 * sasl_facts.c -- converts the metadata and the config for the module auth.
 */
#include "broker/login/sasl_facts.h"

#include "broker/login/jwks_keeper.h"
#include "cluster/credential.h"

#include <string.h>

#define MODEL_SEARCH_MAX 64

_Static_assert(CLUSTER_SALT_BYTES_MAX <= SCRAM_SALT_BYTES_MAX &&
                   CLUSTER_KEY_BYTES_MAX <= SCRAM_KEY_BYTES_MAX,
               "a stored credential fits");
_Static_assert(CLUSTER_SECRET_BYTES == SASL_DECOY_KEY_BYTES, "the secret is the decoy key");

/* Looks among the first credentials alone, so that many users do not slow a login down. */
static const struct cluster_credential *find_model(const struct cluster_metadata *metadata,
                                                   enum cluster_mechanism mechanism)
{
    const struct cluster_credential *each = cluster_credential_next(metadata, NULL);
    for (size_t i = 0; each != NULL && i < MODEL_SEARCH_MAX; i++) {
        if (each->mechanism == (int8_t)mechanism) {
            return each;
        }
        each = cluster_credential_next(metadata, each);
    }
    return NULL;
}

static bool find_credential(const void *metadata, const char *user, enum scram_hash hash,
                            struct scram_credential *credential)
{
    enum cluster_mechanism mechanism =
        hash == SCRAM_SHA_256 ? CLUSTER_SCRAM_SHA_256 : CLUSTER_SCRAM_SHA_512;
    const struct cluster_credential *stored =
        user != NULL ? cluster_credential_find(metadata, wire_string_from(user), mechanism)
                     : find_model(metadata, mechanism);
    if (stored == NULL) {
        return false;
    }
    *credential = (struct scram_credential){
        .hash = hash,
        .iterations = (uint32_t)stored->iterations,
        .salt_bytes = (size_t)stored->salt.length,
    };
    memcpy(credential->salt, stored->salt.data, credential->salt_bytes);
    memcpy(credential->stored_key, stored->stored_key.data, (size_t)stored->stored_key.length);
    memcpy(credential->server_key, stored->server_key.data, (size_t)stored->server_key.length);
    return true;
}

void sasl_facts_gather(struct broker_shard *shard, struct sasl_context *context)
{
    const struct broker_config *config = shard->config;
    *context = (struct sasl_context){
        .find_credential = find_credential,
        .users = shard->metadata,
        .keys = jwks_keeper_keys(shard),
        .token_rules = {.issuer = config->oauth_issuer,
                        .audience = config->oauth_audience,
                        .principal_claim = config->oauth_principal_claim,
                        .clock_skew_ms = config->oauth_clock_skew_ms},
        .wall_ms = io_wall_ms(shard->loop),
    };
    memcpy(context->decoy_key, cluster_secret(shard->metadata), sizeof context->decoy_key);
    io_random_secure(shard->loop, context->random, sizeof context->random);
}
