/* SPDX-License-Identifier: Apache-2.0
 *
 * addresses.c -- see addresses.h.
 *
 * A broker tells its admin address as the config admin_listener.  Behind a tunnel or in a container
 * that address may belong to somebody else, so the server there must name the same cluster and
 * broker.
 */
#include "cli/client/addresses.h"

#include "base/assert.h"
#include "cli/client/configs.h"
#include "cli/tool/names.h"
#include "cli/tool/output.h"
#include "cli/tool/units.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define DEFAULT_ADMIN "127.0.0.1:9644,127.0.0.1:9645,127.0.0.1:9646"
#define DEFAULT_ADMIN_PORT_FIRST 9644
#define DEFAULT_ADMIN_PORT_LAST 9646
#define TRY_MS_MAX 5000 /* longest wait for a broker that hangs */
#define FRESH_MS 30000  /* a long command then looks for new brokers */
#define ADDRESS_BYTES 300

/* A kind of HTTP server that brokers have. */
struct port {
    const char *name;
    const char *config;
    const char *advice;
    /* Returns whether the server is the broker's own, or else sets the admin client's error. */
    bool (*verify)(struct admin_client *admin, const struct admin_broker *broker,
                   const char *address);
};

static void append(char **list, const char *address)
{
    char *before = *list;
    int length =
        asprintf(list, "%s%s%s", before != NULL ? before : "", before != NULL ? "," : "", address);
    ensure(length >= 0);
    free(before);
}

/* Turns the address at which a broker listens into one that the tool can dial.  Returns false with
 * the admin client's error. */
static bool locate(struct admin_client *admin, const struct admin_broker *broker, const char *name,
                   const char *listener, char address[ADDRESS_BYTES])
{
    char host[CHANNEL_HOST_BYTES];
    char peer[CHANNEL_HOST_BYTES];
    char place[ADDRESS_BYTES - sizeof "http://"];
    int port = (int)strtol(channel_split_address(listener, host), NULL, 10);
    bool is_here = channel_find_peer(&broker->channel, peer);
    bool is_loopback = channel_host_is_loopback(host);
    if (port == 0) {
        return admin_fail(admin, "it has no %s", name);
    }
    if (is_loopback && !is_here) {
        return admin_fail(admin, "its %s %s is open only on its own machine", name, listener);
    }
    /* A certificate is more likely to list the advertised name than an address. */
    bool is_same_host =
        strcmp(host, "0.0.0.0") == 0 || strcmp(host, "::") == 0 || strcmp(host, peer) == 0;
    channel_write_address(place, sizeof place, is_same_host ? broker->channel.host : host, port);
    /* TLS is given up only within this machine, and admin_http.c then holds the secrets back. */
    bool is_plain = admin->options->security->uses_tls && is_loopback &&
                    admin_http_is_plain(admin->options, place);
    snprintf(address, ADDRESS_BYTES, "%s%s", is_plain ? "http://" : "", place);
    return true;
}

static bool verify_admin(struct admin_client *admin, const struct admin_broker *broker,
                         const char *address)
{
    struct admin_http_error error;
    json_t *view = admin_http_get(admin->options, address, "/v1/cluster", &error);
    if (view == NULL) {
        admin->is_refused = admin->is_refused || error.is_refusal;
        return admin_fail(admin, "%s", error.text);
    }
    bool is_same = member_number(view, "broker") == broker->id &&
                   member_is(view, "cluster_id", admin->cluster_id);
    json_decref(view);
    return is_same || admin_fail(admin, "another broker answers at its admin address %s", address);
}

static bool verify_registry(struct admin_client *admin, const struct admin_broker *broker,
                            const char *address)
{
    struct admin_http_error error;
    void *connection = NULL;
    json_t *identity;
    (void)broker;
    int status = admin_http_ask_registry(admin->options, &connection, address, "GET",
                                         "/v1/metadata/id", NULL, &identity, &error);
    bool is_same = member_is(json_object_get(json_object_get(identity, "scope"), "clusters"),
                             "kafka-cluster", admin->cluster_id);
    admin_http_close(connection);
    json_decref(identity);
    if (status != 200) {
        admin->is_refused = admin->is_refused || error.is_refusal;
        return admin_fail(admin, "%s", error.text);
    }
    return is_same || admin_fail(admin, "the registry of another cluster answers at %s", address);
}

static const struct port admin_port = {"admin port", "admin_listener",
                                       "--admin names an admin address by hand", verify_admin};
static const struct port registry_port = {"registry_listener", "registry_listener",
                                          "--registry names a schema registry by hand",
                                          verify_registry};

static bool find_address(struct admin_client *admin, struct admin_broker *broker,
                         const struct port *port, char address[ADDRESS_BYTES])
{
    json_t *configs = configs_of_broker(admin, broker, port->config);
    const char *listener =
        json_string_value(json_object_get(json_object_get(configs, port->config), "value"));
    bool is_found =
        json_is_object(configs) &&
        locate(admin, broker, port->name, listener != NULL ? listener : ":0", address) &&
        port->verify(admin, broker, address);
    admin->is_refused = admin->is_refused || json_is_null(configs);
    json_decref(configs);
    return is_found;
}

static bool is_same_address(const char *left, const char *right)
{
    char hosts[2][CHANNEL_HOST_BYTES];
    return strcmp(channel_split_address(left, hosts[0]), channel_split_address(right, hosts[1])) ==
               0 &&
           (strcmp(hosts[0], hosts[1]) == 0 ||
            (channel_host_is_loopback(hosts[0]) && channel_host_is_loopback(hosts[1])));
}

static bool lists_any(const json_t *view, const struct names *addresses)
{
    FOR_EACH_ITEM (broker, json_object_get(view, "brokers")) {
        for (size_t i = 0; i < addresses->count; i++) {
            if (is_same_address(member_text(broker, "kafka"), addresses->items[i])) {
                return true;
            }
        }
    }
    return false;
}

/* Returns the default admin addresses whose cluster has one of the named brokers, or NULL.  Anybody
 * on this machine may listen there, so a tool with credentials does not ask. */
static char *find_default_admin(const struct tool_options *options)
{
    const struct security *security = options->security;
    struct names defaults = {0};
    struct names named = {0};
    char *list = NULL;
    if (security->uses_tls || security->mechanism != NULL || security->admin_token_file != NULL) {
        return NULL;
    }
    names_add_list(&defaults, DEFAULT_ADMIN);
    names_add_list(&named, options->brokers);
    for (size_t i = 0; i < defaults.count; i++) {
        struct admin_http_error error;
        json_t *view = admin_http_get(options, defaults.items[i], "/v1/cluster", &error);
        if (lists_any(view, &named)) {
            append(&list, defaults.items[i]);
        }
        json_decref(view);
    }
    names_free(&named);
    names_free(&defaults);
    return list;
}

static char *find_addresses(const struct tool_options *options, const struct port *port,
                            struct admin_http_error *error)
{
    struct tool_options impatient = *options;
    struct admin_client admin;
    char *list = NULL;
    impatient.timeout_ms = impatient.reach_ms = MIN(options->reach_ms, TRY_MS_MAX);
    impatient.tries_once = true;
    admin_init(&admin, &impatient);
    if (!admin_load_metadata(&admin)) {
        snprintf(error->text, sizeof error->text, "%.290s%s", admin.error,
                 admin.is_refused || port != &admin_port
                     ? ""
                     : "; a broker that waits for its cluster answers only with --admin HOST:PORT");
        list = options->has_default_brokers || port != &admin_port ? NULL
                                                                   : find_default_admin(&impatient);
    }
    if (list != NULL) {
        snprintf(error->text, sizeof error->text, "%.300s", options->brokers);
    }
    for (int32_t i = 0; i < admin.broker_count; i++) {
        char address[ADDRESS_BYTES];
        if (find_address(&admin, &admin.brokers[i], port, address)) {
            append(&list, address);
        } else if (!error->is_refusal) {
            error->is_refusal = admin.is_refused;
            snprintf(error->text, sizeof error->text, "broker %d: %.300s (%s)", admin.brokers[i].id,
                     admin.error, port->advice);
        }
    }
    error->is_refusal = admin.is_refused;
    admin_free(&admin);
    return list;
}

const char *addresses_of_admin(const struct tool_options *options, struct admin_http_error *error)
{
    static char *known;
    static struct admin_http_error left_out;
    static int64_t stale_ms;
    *error = (struct admin_http_error){0};
    if (options->admin_addresses != NULL) {
        return options->admin_addresses;
    }
    if (units_monotonic_ms() >= stale_ms) {
        char *list = find_addresses(options, &admin_port, error);
        if (list != NULL) {
            free(known);
            known = list;
            left_out = *error;
        } else if (known == NULL && !options->has_default_brokers) {
            return NULL;
        }
        stale_ms = units_monotonic_ms() + FRESH_MS;
    }
    *error = left_out;
    return known != NULL ? known : DEFAULT_ADMIN;
}

char *addresses_of_registry(const struct tool_options *options, struct admin_http_error *error)
{
    *error = (struct admin_http_error){0};
    return find_addresses(options, &registry_port, error);
}

static bool names_default_admin(const char *list)
{
    struct names addresses = {0};
    bool is_named = false;
    names_add_list(&addresses, list);
    for (size_t i = 0; i < addresses.count && !is_named; i++) {
        char host[CHANNEL_HOST_BYTES];
        long port = strtol(channel_split_address(addresses.items[i], host), NULL, 10);
        is_named = channel_host_is_loopback(host) && port >= DEFAULT_ADMIN_PORT_FIRST &&
                   port <= DEFAULT_ADMIN_PORT_LAST;
    }
    names_free(&addresses);
    return is_named;
}

const char *addresses_of_kafka(const struct tool_options *options, struct admin_http_error *error)
{
    static char *known;
    struct admin_http_error cause = {.text = "an answer without TLS could name any host"};
    if (!options->has_default_brokers || options->admin_addresses == NULL) {
        return options->brokers;
    }
    bool is_weaker =
        options->security->uses_tls && strstr(options->admin_addresses, "http://") != NULL;
    json_t *view =
        known == NULL && !is_weaker ? admin_http_get_any(options, "/v1/cluster", &cause) : NULL;
    const json_t *brokers = json_object_get(view, "brokers");
    for (size_t i = 0; i < json_array_size(brokers); i++) {
        append(&known, member_text(json_array_get(brokers, i), "kafka"));
    }
    snprintf(error->text, sizeof error->text,
             "--admin tells no Kafka address (%.300s): add --brokers",
             view != NULL ? "no broker has joined yet" : cause.text);
    json_decref(view);
    return known == NULL && names_default_admin(options->admin_addresses) ? options->brokers
                                                                          : known;
}
