/* SPDX-License-Identifier: Apache-2.0
 *
 * broker.c -- starts the broker process.  Every check that can refuse the start happens here,
 * before a thread runs.
 *
 * Locality: the main thread.
 */
#include "broker/broker.h"

#include "auth/principal_rules.h"
#include "base/assert.h"
#include "base/memory.h"
#include "base/trace.h"
#include "broker/api/fault_dispatch.h"
#include "broker/api/request_dispatch.h"
#include "broker/api/request_table.h"
#include "broker/config/config_table.h"
#include "broker/connection/admission.h"
#include "broker/connection/listener_address.h"
#include "broker/controller/first_admin.h"
#include "broker/fault/fault_rule.h"
#include "broker/first_start.h"
#include "broker/identity/generation_store.h"
#include "broker/login/jwks_keeper.h"
#include "broker/ownership/archive_store.h"
#include "broker/peer/certificate_watch.h"
#include "broker/peer/given_up_directories.h"
#include "broker/peer/peer_guard.h"
#include "broker/quota/quota_ledger.h"
#include "broker/shard_parts.h"
#include "broker/state/broker_hooks.h"
#include "broker/state/broker_process.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

static bool prepare_listeners(struct broker *broker, char *error, size_t error_size)
{
    for (size_t i = 0; i < broker->config->client_listener_count; i++) {
        struct client_listener *listener = &broker->client_listeners[i];
        char cause[256];
        listener->config = &broker->config->listeners[i];
        listener->port = listener->config->port;
        listener->principal_rules =
            principal_rules_parse(listener->config->principal_rules, cause, sizeof cause);
        if (listener->principal_rules == NULL) {
            snprintf(error, error_size, "listener %s: principal_rules: %s", listener->config->name,
                     cause);
            return false;
        }
    }
    return certificate_watch_start(broker->certificates, broker, error, error_size);
}

static void log_listeners(const struct broker *broker)
{
    for (size_t i = 0; i < broker->config->client_listener_count; i++) {
        const struct listener_config *config = broker->client_listeners[i].config;
        if (!config->is_implied) {
            trace_info("Listener %s serves clients at %s:%u by %s", config->name, config->host,
                       broker->client_listeners[i].port, listener_protocol(config));
        }
    }
}

/* The calls from lower folders into higher ones. */
static const struct broker_hooks broker_hooks = {
    .find_request = request_configuration_find,
    .dispatch_request = request_dispatch,
    .run_with_faults = fault_dispatch,
    .peer_connected = broker_shard_peer_connected,
    .leader_changed = broker_shard_leader_changed,
    .metadata_changed = broker_shard_metadata_changed,
    .partition_features = partition_feature_table,
};

static void deliver_stop(struct shard *shard, struct shard_message *message)
{
    (void)message;
    broker_shard_stop_all(shard_owner(shard));
}

static struct uuid random_uuid(struct io_loop *loop)
{
    uint64_t bits[2];
    io_random_secure(loop, bits, sizeof bits);
    return uuid_from_random(bits[0], bits[1]);
}

static bool prepare_shards(struct broker *broker, char *error, size_t error_size)
{
    struct generations generations = {0};
    int result = generation_store_read(broker->config->data_directory, &broker->own_generations,
                                       &generations);
    if (result != 0) {
        snprintf(error, error_size, "cannot read the generations of data directory %s: %s",
                 broker->config->data_directory, strerror(-result));
        return false;
    }
    broker->shard_states =
        memory_allocate_zeroed(broker->shard_count * sizeof broker->shard_states[0]);
    for (uint32_t i = 0; i < broker->shard_count; i++) {
        struct broker_shard *state = &broker->shard_states[i];
        state->broker = broker;
        state->config = broker->config;
        state->hooks = &broker_hooks;
        state->memory = broker->memory;
        state->producer_memory.limit = &broker->memory[MEMORY_PRODUCERS];
        state->request_pool = &broker->request_pool;
        state->shard = shards_get(broker->shards, i);
        state->cluster_id = broker->directory.cluster_id;
        state->data_format = broker->directory.format;
        state->generations = generations;
        state->broker_id = broker->config->broker_id;
        if (!broker_shard_prepare(state, error, error_size)) {
            return false;
        }
    }
    return true;
}

static bool open_directory(struct broker *broker, bool is_returning, const struct uuid *fresh_id,
                           char *error, size_t error_size)
{
    const struct broker_config *config = broker->config;
    if (is_returning) {
        return data_directory_take_back(&broker->directory, config, fresh_id, &broker->incarnation,
                                        error, error_size);
    }
    if (!first_start_check_place(config->data_directory, error, error_size) ||
        !first_start_is_past_or_allowed(config->data_directory, error, error_size) ||
        !data_directory_open(&broker->directory, config, fresh_id, &broker->incarnation, error,
                             error_size)) {
        return false;
    }
    first_start_end(config->data_directory);
    return true;
}

static bool prepare(struct broker *broker, bool is_returning, char *error, size_t error_size)
{
    const struct broker_config *config = broker->config;
    if (config->broker_id == 0 || config->broker_id > INT32_MAX) {
        snprintf(error, error_size, "broker_id must be 1 to %d", INT32_MAX);
        return false;
    }
    broker->shards = shards_new(config->shards, 0);
    broker->shard_count = shards_count(broker->shards);
    if (!shards_make_threads(broker->shards, error, error_size)) {
        return false;
    }
    struct io_loop *loop = shard_loop(shards_get(broker->shards, 0));
    broker->incarnation = random_uuid(loop);
    uint64_t secret = 0;
    io_random_secure(loop, &secret, sizeof secret);
    broker->quota_ledger = quota_ledger_new(secret);
    struct uuid fresh_directory_id = random_uuid(loop);
    if (!open_directory(broker, is_returning, &fresh_directory_id, error, error_size)) {
        return false;
    }
    bool is_told = cluster_directory_take(
        &broker->own_directory, &broker->directory.id, (int64_t)broker->directory.first_start,
        broker->directory.starts, (int32_t)broker->directory.start_count);
    ensure(is_told);
    given_up_directories_load(broker->given_up, config->data_directory);
    atomic_init(&broker->first_founded_group_id, broker->directory.first_founded_group_id);
    return peer_guard_policy_init(broker->guard, config, &broker->directory.cluster_id, loop, error,
                                  error_size) &&
           prepare_listeners(broker, error, error_size) &&
           jwks_keeper_start(broker, error, error_size) &&
           archive_store_open(broker, error, error_size) &&
           first_admin_load(&broker->first_admin, config, loop, error, error_size) &&
           prepare_shards(broker, error, error_size);
}

static struct broker *start(const struct broker_config *config, bool is_returning, char *error,
                            size_t error_size)
{
    struct broker *broker = memory_allocate_zeroed(sizeof *broker);
    broker->config = config;
    broker->disk_costs.fixed_threshold_bytes = (uint32_t)config->wal_threshold_bytes;
    request_pool_init(&broker->request_pool, config);
    for (enum memory_use use = 0; use < MEMORY_USE_COUNT; use++) {
        broker->memory[use].bytes_max = memory_budget_limit(config, use);
    }
    broker->peer_port = config->peer_port;
    broker->stop.deliver = deliver_stop;
    broker->guard = memory_allocate_zeroed(sizeof *broker->guard);
    broker->given_up = memory_allocate_zeroed(sizeof *broker->given_up);
    broker->certificates = memory_allocate_zeroed(sizeof *broker->certificates);
    broker->admission = memory_allocate_zeroed(sizeof *broker->admission);
    if (!prepare(broker, is_returning, error, error_size)) {
        broker_free(broker);
        return NULL;
    }
    broker->kafka_port = broker->client_listeners[0].port;
    trace_info("Broker %" PRIu32 " of cluster %s starts: clients at %s:%u, brokers at %s:%u, "
               "%" PRIu32 " shards",
               config->broker_id, config->cluster_name, config->kafka_host, broker->kafka_port,
               config->peer_host, broker->peer_port, broker->shard_count);
    log_listeners(broker);
    listener_endpoints_gather(broker);
    broker_config_warn(config);
    shards_start(broker->shards, broker_shard_run);
    return broker;
}

struct broker *broker_start(const struct broker_config *config, char *error, size_t error_size)
{
    return start(config, false, error, error_size);
}

struct broker *broker_return(const struct broker_config *config, char *error, size_t error_size)
{
    return start(config, true, error, error_size);
}

void broker_request_reload(struct broker *broker)
{
    certificate_watch_hurry(broker->certificates);
}

enum broker_end broker_wait(struct broker *broker)
{
    shards_join(broker->shards);
    return broker->is_returning ? BROKER_END_RETURNING : BROKER_END_STOPPED;
}

void broker_free(struct broker *broker)
{
    archive_store_free(broker);
    for (uint32_t i = 0; broker->shard_states != NULL && i < broker->shard_count; i++) {
        broker_shard_free(&broker->shard_states[i]);
        fault_rules_release(broker->shard_states[i].fault_rules);
    }
    fault_rules_release(broker->fault_rules);
    if (broker->shards != NULL) {
        shards_free(broker->shards);
    }
    memory_free(broker->shard_states);
    jwks_keeper_free(broker->token_keys);
    certificate_watch_free(broker->certificates);
    for (size_t i = 0; i < CLIENT_LISTENERS_MAX; i++) {
        principal_rules_free(broker->client_listeners[i].principal_rules);
    }
    peer_guard_policy_free(broker->guard);
    given_up_directories_free(broker->given_up);
    quota_ledger_free(broker->quota_ledger);
    memory_free(broker->first_admin);
    memory_free(broker->guard);
    memory_free(broker->given_up);
    memory_free(broker->certificates);
    memory_free(broker->admission);
    memory_free(broker);
}

uint16_t broker_kafka_port(const struct broker *broker)
{
    return broker->kafka_port;
}

uint16_t broker_peer_port(const struct broker *broker)
{
    return broker->peer_port;
}
