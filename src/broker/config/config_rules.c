/* SPDX-License-Identifier: Apache-2.0
 *
 * config_rules.c -- the rules between config keys, and values that are derived from other keys.
 */
#include "broker/config/config_table.h"

#include "base/memory.h"
#include "base/trace.h"
#include "broker/config/identity.h"
#include "broker/config/listener_rules.h"
#include "cluster/cluster.h"

#include <stdio.h>
#include <string.h>

/* Other brokers reach this broker at the address that the controllers list states. */
static void derive_peer_advertised(struct broker_config *config)
{
    const char *host = config->peer_host;
    uint16_t port = config->peer_port;
    for (size_t i = 0; i < config->controller_count; i++) {
        if (config->controllers[i].id == config->broker_id) {
            host = config->controllers[i].host;
            port = config->controllers[i].port;
        }
    }
    memory_free(config->peer_advertised_host);
    config->peer_advertised_host = memory_duplicate_string(host);
    config->peer_advertised_port = port;
}

static void derive(struct broker_config *config)
{
    if (*config->peer_advertised_host == 0) {
        derive_peer_advertised(config);
    }
    if (config->controller_count == 0) {
        memory_free(config->controllers);
        config->controllers = memory_allocate_zeroed(sizeof *config->controllers);
        config->controllers[0].id = config->broker_id;
        config->controllers[0].host = memory_duplicate_string(config->peer_advertised_host);
        config->controllers[0].port = config->peer_advertised_port;
        config->controller_count = 1;
    }
}

static bool check_tls(const struct broker_config *config, char *error, size_t error_size)
{
    int given = (*config->peer_tls_ca != 0) + (*config->peer_tls_certificate != 0) +
                (*config->peer_tls_key != 0);
    if (given != 0 && given != 3) {
        snprintf(error, error_size,
                 "peer_tls_ca, peer_tls_certificate and peer_tls_key go together: set all or none");
        return false;
    }
    return true;
}

static bool check_levels(const struct broker_config *config, char *error, size_t error_size)
{
    static const char *const levels[] = {"debug", "info", "warn", "error"};
    for (size_t i = 0; i < sizeof levels / sizeof levels[0]; i++) {
        if (strcmp(config->log_level, levels[i]) == 0) {
            return true;
        }
    }
    snprintf(error, error_size,
             "log_level: '%s' is not allowed; it takes debug, info, warn or error",
             config->log_level);
    return false;
}

/* Checks the list of the config file, before derive() adds to it. */
static bool check_controllers(const struct broker_config *config, char *error, size_t error_size)
{
    for (size_t i = 0; i < config->controller_count; i++) {
        const struct broker_config_member *member = &config->controllers[i];
        if (listener_host_is_wildcard(member->host)) {
            snprintf(
                error, error_size,
                "controllers: other brokers cannot connect to broker %u at %s; name its address",
                member->id, member->host);
            return false;
        }
        if (member->id != config->broker_id && member->port == config->peer_port &&
            strcmp(member->host, config->peer_host) == 0) {
            snprintf(error, error_size,
                     "controllers: broker %u has the address of this broker's own peer_listener, "
                     "%s:%u, but this is broker %u: correct broker_id or peer_listener",
                     member->id, member->host, member->port, config->broker_id);
            return false;
        }
    }
    return true;
}

/* A broker with a longer rack could not register, because no record of the metadata can hold it. */
static bool check_rack(const struct broker_config *config, char *error, size_t error_size)
{
    size_t length = strlen(config->rack);
    if (length > CLUSTER_HOST_BYTES_MAX) {
        snprintf(error, error_size, "rack: %zu bytes are too many; up to %d are allowed", length,
                 CLUSTER_HOST_BYTES_MAX);
        return false;
    }
    return true;
}

static bool check_peer_advertised(const struct broker_config *config, char *error,
                                  size_t error_size)
{
    if (listener_host_is_wildcard(config->peer_advertised_host)) {
        snprintf(error, error_size,
                 "peer_advertised: other brokers cannot connect to %s; set an address or a host "
                 "name that leads to this broker",
                 config->peer_advertised_host);
        return false;
    }
    return true;
}

static bool take_first_admin(struct broker_config *config, char *error, size_t error_size)
{
    if ((*config->first_admin == 0) != (*config->first_admin_password_file == 0)) {
        snprintf(error, error_size,
                 "first_admin and first_admin_password_file go together: set both or none");
        return false;
    }
    if (strcmp(config->first_admin, "ANONYMOUS") == 0) {
        snprintf(error, error_size,
                 "first_admin: ANONYMOUS is the name of every client that has not authenticated; "
                 "choose another");
        return false;
    }
    if (*config->first_admin != 0) {
        size_t size = sizeof "User:" + strlen(config->first_admin);
        char *principal = memory_allocate(size);
        snprintf(principal, size, "User:%s", config->first_admin);
        config->super_users =
            memory_reallocate(config->super_users, (config->super_user_count + 1) * sizeof(char *));
        config->super_users[config->super_user_count++] = principal;
    }
    return true;
}

static bool check_consensus(const struct broker_config *config, char *error, size_t error_size)
{
    if (config->controller_count > 7) {
        snprintf(error, error_size, "controllers: %zu brokers are named; up to 7 are allowed",
                 config->controller_count);
        return false;
    }
    if (config->election_ms < 3 * config->heartbeat_ms) {
        snprintf(error, error_size,
                 "election_ms (%u) must be at least three times heartbeat_ms (%u)",
                 config->election_ms, config->heartbeat_ms);
        return false;
    }
    return true;
}

/* Takes one "name=value".  The list was split at its commas, so the texts after it that contain no
 * '=' belong to the value.  Returns the number of texts taken, or 0 with a message in error. */
static size_t take_topic_default(struct broker_config *config, size_t position, char *error,
                                 size_t error_size)
{
    char value[1024];
    char reason[128];
    char *const *texts = &config->topic_default_texts[position];
    size_t rest = config->topic_default_text_count - position;
    const char *equals = strchr(texts[0], '=');
    const struct topic_config_row *row =
        equals != NULL ? topic_config_find(texts[0], (size_t)(equals - texts[0])) : NULL;
    if (row == NULL) {
        snprintf(error, error_size, "topic_defaults: '%.100s' is not name=value of a topic config",
                 texts[0]);
        return 0;
    }
    size_t count = 1;
    size_t length = (size_t)snprintf(value, sizeof value, "%s", equals + 1);
    for (; count < rest && strchr(texts[count], '=') == NULL && length < sizeof value; count++) {
        length += (size_t)snprintf(value + length, sizeof value - length, ",%s", texts[count]);
    }
    if (length >= sizeof value) {
        snprintf(error, error_size, "topic_defaults: the value of %s is too long", row->name);
        return 0;
    }
    if (topic_config_check(row, value, length, reason, sizeof reason) != NULL) {
        snprintf(error, error_size, "topic_defaults: %s: the value '%.100s' %s", row->name, value,
                 reason);
        return 0;
    }
    topic_config_set(&config->topic_defaults, row, value, length);
    return count;
}

static bool take_topic_defaults(struct broker_config *config, char *error, size_t error_size)
{
    topic_config_clear(&config->topic_defaults);
    for (size_t i = 0; i < config->topic_default_text_count;) {
        size_t taken = take_topic_default(config, i, error, error_size);
        if (taken == 0) {
            return false;
        }
        i += taken;
    }
    return true;
}

bool broker_config_finish(struct broker_config *config, char *error, size_t error_size)
{
    if (*config->data_directory == 0 || *config->cluster_name == 0) {
        snprintf(error, error_size, "%s must not be empty",
                 *config->data_directory == 0 ? "data_directory" : "cluster_name");
        return false;
    }
    if (!cluster_name_is_good(config->cluster_name)) {
        snprintf(error, error_size, "cluster_name: '%.80s' is not allowed; " CLUSTER_NAME_RULE,
                 config->cluster_name);
        return false;
    }
    if (!check_tls(config, error, error_size) ||
        !listener_rules_finish(config, error, error_size) ||
        !check_controllers(config, error, error_size)) {
        return false;
    }
    derive(config);
    return take_topic_defaults(config, error, error_size) &&
           check_levels(config, error, error_size) && take_first_admin(config, error, error_size) &&
           check_consensus(config, error, error_size) && check_rack(config, error, error_size) &&
           check_peer_advertised(config, error, error_size);
}

static bool spans_machines(const struct broker_config *config)
{
    for (size_t i = 0; i < config->controller_count; i++) {
        if (!listener_host_is_loopback(config->controllers[i].host)) {
            return true;
        }
    }
    return false;
}

/* Warns of keys that look like a guard and are none by themselves. */
static void warn_of_idle_guards(const struct broker_config *config)
{
    if (config->super_user_count > 0 && !config->authorization) {
        trace_warn("The config names an administrator, but every client may do everything, even "
                   "change passwords: set authorization: true");
    }
    for (size_t i = 0; i < config->listener_count; i++) {
        const struct listener_config *listener = &config->listeners[i];
        if (*listener->tls_ca != 0 && listener->sasl == 0 &&
            listener->client_certificates == LISTENER_CERTIFICATES_NONE) {
            trace_warn("Listener %s has tls_ca, but asks no client for a certificate: set "
                       "client_certificates: required, or remove tls_ca",
                       listener->name);
        }
    }
}

static void warn_of_loopback(const char *who, const char *host, const char *key)
{
    if (listener_host_is_loopback(host)) {
        trace_warn("The cluster spans machines, but this broker's address for %s is %s, a loopback "
                   "address: set %s",
                   who, host, key);
    }
}

/* Only warns: the brokers of one machine may have several addresses on purpose. */
void broker_config_warn(const struct broker_config *config)
{
    if (spans_machines(config)) {
        warn_of_loopback("brokers", config->peer_advertised_host, "peer_advertised");
        if (config->client_listener_count == 1) {
            warn_of_loopback("clients", config->advertised_host,
                             config->listeners[0].is_implied ? "kafka_advertised" : "advertised");
        }
    }
    if (config->displaced_key != NULL) {
        trace_warn("The key %s has no effect, because listeners has an entry of the same purpose: "
                   "remove the key",
                   config->displaced_key);
    }
    warn_of_idle_guards(config);
    if (config->authorization && *config->peer_tls_ca == 0) {
        trace_warn("Authorization is on, but brokers use no TLS, so every process at an address of "
                   "peer_allow can act as a broker: set peer_tls_ca, peer_tls_certificate and "
                   "peer_tls_key");
    }
}
