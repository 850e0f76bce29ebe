/* SPDX-License-Identifier: Apache-2.0
 *
 * fake_broker.c -- see fake_broker.h.
 */
#include "fuzz/broker/fake_broker.h"

#include "base/assert.h"
#include "broker/connection/admission.h"
#include "broker/connection/listener.h"
#include "broker/connection/listener_address.h"
#include "broker/login/jwks_keeper.h"
#include "broker/login/sasl_facts.h"
#include "broker/state/broker_process.h"
#include "cluster/credential.h"
#include "io/process.h"
#include "log/log.h"

#include <string.h>

struct fake_broker fake_broker;

/* ---- The user ---- */

/* One iteration keeps the check of a password fast. */
static const struct scram_credential *the_credential(void)
{
    static struct scram_credential credential = {.hash = SCRAM_SHA_256, .salt_bytes = 16};
    if (credential.iterations == 0) {
        credential.iterations = 1;
        scram_set_password(&credential, FAKE_PASSWORD, strlen(FAKE_PASSWORD));
    }
    return &credential;
}

static bool find_credential(const void *users, const char *user, enum scram_hash hash,
                            struct scram_credential *credential)
{
    (void)users;
    *credential = *the_credential();
    return hash == SCRAM_SHA_256 &&
           (user == NULL || (!fake_broker.user_is_deleted && strcmp(user, FAKE_USER) == 0));
}

void sasl_facts_gather(struct broker_shard *shard, struct sasl_context *context)
{
    (void)shard;
    *context = (struct sasl_context){.find_credential = find_credential};
}

const struct cluster_credential *cluster_credential_find(const struct cluster_metadata *metadata,
                                                         struct wire_string user,
                                                         enum cluster_mechanism mechanism)
{
    (void)metadata;
    (void)user;
    static struct cluster_credential stored;
    stored.stored_key = (struct wire_bytes){the_credential()->stored_key, 32};
    return mechanism == CLUSTER_SCRAM_SHA_256 && !fake_broker.user_is_deleted ? &stored : NULL;
}

uint64_t cluster_credential_changes(const struct cluster_metadata *metadata)
{
    (void)metadata;
    return fake_broker.user_is_deleted ? 1 : 0;
}

/* Returns an empty set, so every token is refused. */
struct jwks *jwks_keeper_keys(struct broker_shard *shard)
{
    (void)shard;
    static const char text[] = "{\"keys\":[]}";
    static struct jwks *keys;
    if (keys == NULL) {
        keys = jwks_parse(text, strlen(text), NULL, 0);
    }
    return keys;
}

void jwks_keeper_hurry(struct broker_shard *shard)
{
    (void)shard;
}

/* ---- Quotas ---- */

uint32_t quota_request_begin(struct broker_shard *shard, struct quota_use *use, int16_t type,
                             struct wire_string principal, struct wire_string client_id,
                             size_t frame_bytes)
{
    (void)shard;
    (void)principal;
    (void)client_id;
    (void)frame_bytes;
    use->bytes_delay_ms = fake_broker.throttle_ms;
    return type == PRODUCE_TYPE ? use->bytes_delay_ms : 0;
}

uint32_t quota_request_end(struct broker_shard *shard, const struct quota_use *use,
                           struct wire_writer *response)
{
    (void)shard;
    return response != NULL ? use->bytes_delay_ms : 0;
}

void quota_work_begin(struct broker_shard *shard, struct quota_meter time)
{
    (void)shard;
    (void)time;
}

void quota_work_end(struct broker_shard *shard)
{
    (void)shard;
}

/* ---- The listener ---- */

void listener_dialled_host(const struct broker_shard *shard, const struct listener_config *listener,
                           const struct io_stream *stream, char host[CLIENT_HOST_BYTES_MAX + 1])
{
    (void)shard;
    (void)listener;
    (void)stream;
    host[0] = '\0';
}

void listener_release_slot(struct broker_shard *shard, uint32_t slot)
{
    (void)slot;
    require(shard->broker->admission->total > 0);
    shard->broker->admission->total--;
}

void listener_report_unauthorized(struct broker_shard *shard, const struct io_address *peer,
                                  const char *check, const char *detail)
{
    (void)shard;
    (void)peer;
    (void)check;
    (void)detail;
}

void listener_peer_gone(struct broker_shard *shard, const struct peer_identity *peer)
{
    (void)shard;
    (void)peer;
    unreachable_code();
}

/* ---- The process ---- */

uint32_t shard_count(const struct shard *shard)
{
    (void)shard;
    return 1;
}

uint32_t io_process_descriptors_max(void)
{
    return UINT32_MAX;
}

uint64_t io_process_take_memory_peak(void)
{
    return 0;
}

void io_process_trim_memory(void)
{
    fake_broker.untrimmed_connections = 0;
}

void log_fetched_release(struct log_fetched *fetched)
{
    (void)fetched;
    unreachable_code();
}
