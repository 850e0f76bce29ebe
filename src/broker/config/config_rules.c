/* SPDX-License-Identifier: Apache-2.0
 *
 * config_rules.c -- the rules between config keys, and values that are derived from other keys.
 */
#include "broker/config/config_table.h"

#include "base/memory.h"
#include "base/trace.h"
#include "base/units.h"
#include "broker/config/config_value.h"
#include "broker/config/identity.h"
#include "broker/config/listener_rules.h"
#include "cluster/cluster.h"
#include "cluster/feature.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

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

static void check_tls(const struct broker_config *config, struct config_faults *faults)
{
    int given = (*config->peer_tls_ca != 0) + (*config->peer_tls_certificate != 0) +
                (*config->peer_tls_key != 0);
    if (given != 0 && given != 3) {
        config_faults_add(
            faults,
            "peer_tls_ca, peer_tls_certificate and peer_tls_key go together: set all or none");
    }
}

static void take_log_level(struct broker_config *config, struct config_faults *faults)
{
    static const char *const levels[] = {"debug", "info", "warn", "error"};
    const char *name = strcasecmp(config->log_level, "warning") == 0 ? "warn" : config->log_level;
    for (size_t i = 0; i < sizeof levels / sizeof levels[0]; i++) {
        if (strcasecmp(name, levels[i]) == 0) {
            config_text_set(&config->log_level, levels[i]);
            return;
        }
    }
    config_faults_add(faults, "log_level: '%s' is not allowed; it takes debug, info, warn or error",
                      config->log_level);
}

/* Checks the list of the config file, before derive() adds to it. */
static void check_controllers(const struct broker_config *config, struct config_faults *faults)
{
    for (size_t i = 0; i < config->controller_count; i++) {
        const struct broker_config_member *member = &config->controllers[i];
        if (listener_host_is_wildcard(member->host)) {
            config_faults_add(
                faults,
                "controllers: other brokers cannot connect to broker %u at %s; name its address",
                member->id, member->host);
        }
        if (member->id != config->broker_id && member->port == config->peer_port &&
            strcmp(member->host, config->peer_host) == 0) {
            config_faults_add(
                faults,
                "controllers: broker %u has the address of this broker's own peer_listener, "
                "%s:%u, but this is broker %u: correct broker_id or peer_listener",
                member->id, member->host, member->port, config->broker_id);
        }
    }
}

/* A broker with a longer rack could not register, because no record of the metadata can hold it. */
static void check_rack(const struct broker_config *config, struct config_faults *faults)
{
    size_t length = strlen(config->rack);
    if (length > CLUSTER_HOST_BYTES_MAX) {
        config_faults_add(faults, "rack: %zu bytes are too many; up to %d are allowed", length,
                          CLUSTER_HOST_BYTES_MAX);
    }
}

static void check_peer_advertised(const struct broker_config *config, struct config_faults *faults)
{
    if (listener_host_is_wildcard(config->peer_advertised_host)) {
        config_faults_add(
            faults,
            "peer_advertised: other brokers cannot connect to %s; set an address or a host "
            "name that leads to this broker",
            config->peer_advertised_host);
    }
}

static void take_first_admin(struct broker_config *config, struct config_faults *faults)
{
    if ((*config->first_admin == 0) != (*config->first_admin_password_file == 0)) {
        config_faults_add(
            faults, "first_admin and first_admin_password_file go together: set both or none");
    }
    if (strcmp(config->first_admin, "ANONYMOUS") == 0) {
        config_faults_add(
            faults,
            "first_admin: ANONYMOUS is the name of every client that has not authenticated; "
            "choose another");
    }
    if (*config->first_admin != 0) {
        size_t size = sizeof "User:" + strlen(config->first_admin);
        char *principal = memory_allocate(size);
        snprintf(principal, size, "User:%s", config->first_admin);
        config->super_users =
            memory_reallocate(config->super_users, (config->super_user_count + 1) * sizeof(char *));
        config->super_users[config->super_user_count++] = principal;
    }
}

static void check_consensus(const struct broker_config *config, struct config_faults *faults)
{
    if (config->controller_count > 7) {
        config_faults_add(faults, "controllers: %zu brokers are named; up to 7 are allowed",
                          config->controller_count);
    }
    if (config->election_ms < 3 * config->heartbeat_ms) {
        config_faults_add(faults, "election_ms (%u) must be at least three times heartbeat_ms (%u)",
                          config->election_ms, config->heartbeat_ms);
    }
}

/* The default may lie outside the bounds, which bind only the configs of groups. */
static void check_group_bounds(uint32_t min, uint32_t max, const char *kind, const char *name,
                               struct config_faults *faults)
{
    if (min > max) {
        config_faults_add(faults, "group_%s_min_%s (%u) must not be above group_%s_max_%s (%u)",
                          kind, name, min, kind, name, max);
    }
}

static void check_group_times(const char *kind, const struct config_group_time *session,
                              const struct config_group_time *heartbeat,
                              const struct config_group_time *assignment,
                              struct config_faults *faults)
{
    check_group_bounds(session->min_ms, session->max_ms, kind, "session_timeout_ms", faults);
    check_group_bounds(heartbeat->min_ms, heartbeat->max_ms, kind, "heartbeat_interval_ms", faults);
    check_group_bounds(assignment->min_ms, assignment->max_ms, kind, "assignment_interval_ms",
                       faults);
    if (heartbeat->default_ms >= session->default_ms) {
        config_faults_add(faults,
                          "group_%s_heartbeat_interval_ms (%u) must be below "
                          "group_%s_session_timeout_ms (%u)",
                          kind, heartbeat->default_ms, kind, session->default_ms);
    }
}

static void check_share_groups(const struct broker_config *config, struct config_faults *faults)
{
    check_group_times("share", &config->share_session, &config->share_heartbeat,
                      &config->share_assignment, faults);
    check_group_bounds(config->share_lock.min_ms, config->share_lock.max_ms, "share",
                       "record_lock_duration_ms", faults);
    check_group_bounds(config->share_deliveries.min, config->share_deliveries.max, "share",
                       "delivery_count_limit", faults);
    check_group_bounds(config->share_locks.min, config->share_locks.max, "share",
                       "partition_max_record_locks", faults);
}

static void check_consumer_groups(const struct broker_config *config, struct config_faults *faults)
{
    check_group_times("consumer", &config->consumer_session, &config->consumer_heartbeat,
                      &config->consumer_assignment, faults);
    bool are_known = config->group_consumer_assignor_count > 0;
    for (size_t i = 0; i < config->group_consumer_assignor_count; i++) {
        const char *name = config->group_consumer_assignors[i];
        are_known = are_known && (strcmp(name, "uniform") == 0 || strcmp(name, "range") == 0);
    }
    if (!are_known) {
        config_faults_add(faults, "group_consumer_assignors: name uniform, range or both");
    }
}

/* Takes one "name=value".  The list was split at its commas, so the texts after it that contain no
 * '=' belong to the value.  Returns the number of texts taken. */
static size_t take_topic_default(struct broker_config *config, size_t position,
                                 struct config_faults *faults)
{
    char value[1024];
    char reason[128];
    char *const *texts = &config->topic_default_texts[position];
    size_t rest = config->topic_default_text_count - position;
    const char *equals = strchr(texts[0], '=');
    const struct topic_config_row *row =
        equals != NULL ? topic_config_find(texts[0], (size_t)(equals - texts[0])) : NULL;
    if (row == NULL) {
        config_faults_add(faults,
                          "topic_defaults: '%.100s' is not name=value of a topic config, "
                          "such as retention.ms=86400000",
                          texts[0]);
        return 1;
    }
    size_t count = 1;
    size_t length = (size_t)snprintf(value, sizeof value, "%s", equals + 1);
    for (; count < rest && strchr(texts[count], '=') == NULL && length < sizeof value; count++) {
        length += (size_t)snprintf(value + length, sizeof value - length, ",%s", texts[count]);
    }
    struct units_text number;
    const char *plain = units_config_value(row->name, strlen(row->name), value, &number);
    if (length >= sizeof value) {
        config_faults_add(faults, "topic_defaults: the value of %s is too long", row->name);
    } else if (topic_config_check(row, plain, strlen(plain), reason, sizeof reason) != NULL) {
        config_faults_add(faults, "topic_defaults: %s: the value '%.100s' %s", row->name, value,
                          reason);
    } else {
        topic_config_set(&config->topic_defaults, row, plain, strlen(plain));
    }
    return count;
}

static void take_topic_defaults(struct broker_config *config, struct config_faults *faults)
{
    topic_config_clear(&config->topic_defaults);
    for (size_t i = 0; i < config->topic_default_text_count;) {
        i += take_topic_default(config, i, faults);
    }
}

static void check_names(const struct broker_config *config, struct config_faults *faults)
{
    if (*config->cluster_name == 0) {
        config_faults_add(faults, "cluster_name must not be empty");
    } else if (!cluster_name_is_good(config->cluster_name)) {
        config_faults_add(faults, "cluster_name: '%.80s' is not allowed; " CLUSTER_NAME_RULE,
                          config->cluster_name);
    }
}

static void take_cluster_id(struct broker_config *config, struct config_faults *faults)
{
    const char *text = config->founding_cluster_id_text;
    if (*text != 0 && !uuid_parse(&config->founding_cluster_id, text, strlen(text))) {
        config_faults_add(faults,
                          "founding_cluster_id: '%.80s' is not allowed; it takes 22 characters of "
                          "URL-safe base64, as `kafka-storage random-uuid` prints them",
                          text);
    }
}

void broker_config_finish_with_faults(struct broker_config *config, struct config_faults *faults)
{
    check_names(config, faults);
    take_cluster_id(config, faults);
    check_tls(config, faults);
    listener_rules_finish(config, faults);
    check_controllers(config, faults);
    derive(config);
    take_topic_defaults(config, faults);
    take_log_level(config, faults);
    take_first_admin(config, faults);
    check_consensus(config, faults);
    check_consumer_groups(config, faults);
    check_share_groups(config, faults);
    check_group_times("streams", &config->streams_session, &config->streams_heartbeat,
                      &config->streams_assignment, faults);
    check_rack(config, faults);
    check_peer_advertised(config, faults);
}

bool broker_config_finish(struct broker_config *config, char *error, size_t error_size)
{
    struct config_faults faults = {0};
    broker_config_finish_with_faults(config, &faults);
    bool good = faults.count == 0;
    snprintf(error, error_size, "%s", good ? "" : faults.texts[0]);
    config_faults_free(&faults);
    return good;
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

/* Only warns: a proxy may lead from the advertised address to the listener. */
static void warn_of_hidden_peer_listener(const struct broker_config *config)
{
    if (listener_host_is_loopback(config->peer_host) &&
        !listener_host_is_loopback(config->peer_advertised_host)) {
        trace_warn("Other brokers look for this one at %s, but it listens for them only on %s, a "
                   "loopback address: set peer_listener to 0.0.0.0:%u",
                   config->peer_advertised_host, config->peer_host, config->peer_advertised_port);
    }
}

/* Only warns: the brokers of one machine may have several addresses on purpose. */
void broker_config_warn(const struct broker_config *config)
{
    warn_of_hidden_peer_listener(config);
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
    if (config->founding_level != 0 && config->founding_level < CLUSTER_LEVEL_FLOOR) {
        trace_warn("The key founding_level counts as %d, because no cluster runs below that level: "
                   "remove the key",
                   CLUSTER_LEVEL_FLOOR);
    }
    warn_of_idle_guards(config);
    if (config->fault_injection) {
        trace_warn("Fault injection is on, so callers of the admin port can make requests fail and "
                   "data expire: remove fault_injection unless this broker serves tests");
    }
    if (config->authorization && *config->peer_tls_ca == 0) {
        trace_warn("Authorization is on, but brokers use no TLS, so every process at an address of "
                   "peer_allow can act as a broker: set peer_tls_ca, peer_tls_certificate and "
                   "peer_tls_key");
    }
}
