/* SPDX-License-Identifier: Apache-2.0
 *
 * kafka_listeners.c -- see kafka_listeners.h.
 */
#include "daemon/kafka_listeners.h"

#include "base/assert.h"
#include "broker/config/listener_rules.h"
#include "broker/config/listener_table.h"
#include "io/stream.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#define ITEM_BYTES_MAX 320
#define BLANKS " \t\r\n"

/* An element of a list, cut in two at a separator: NAME://host:port, or NAME:PROTOCOL. */
struct item {
    char name[ITEM_BYTES_MAX];
    char value[ITEM_BYTES_MAX]; /* "": the element has no separator */
};

struct translation {
    const struct kafka_variable *listeners; /* each may be NULL */
    const struct kafka_variable *advertised;
    const struct kafka_variable *protocols;
    const struct kafka_variable *controller_names;
    kafka_host_resolver *resolve;
    struct broker_config *config;
    struct config_faults *faults;
};

/* Reads the next element that is not empty, and moves *list behind it.  Returns false at the end.
 */
static bool next_item(const char **list, const char *separator, struct item *item)
{
    const char *text = *list + strspn(*list, "," BLANKS);
    size_t length = strcspn(text, ",");
    *list = text + length;
    while (length > 0 && strchr(BLANKS, text[length - 1]) != NULL) {
        length--;
    }
    snprintf(item->name, sizeof item->name, "%.*s", (int)length, text);
    char *middle = strstr(item->name, separator);
    const char *value = middle != NULL ? middle + strlen(separator) : "";
    memcpy(item->value, value, strlen(value) + 1);
    if (middle != NULL) {
        *middle = 0;
    }
    return length > 0;
}

static bool find_item(const struct kafka_variable *variable, const char *separator,
                      const char *name, struct item *item)
{
    for (const char *list = variable != NULL ? variable->value : "";
         next_item(&list, separator, item);) {
        if (strcasecmp(item->name, name) == 0) {
            return true;
        }
    }
    return false;
}

static bool is_for_controllers(const struct translation *translation, const char *name)
{
    struct item item;
    return find_item(translation->controller_names, ":", name, &item);
}

/* An open listener must never stand in for a secured one. */
static bool check_protocol(const struct translation *translation, const char *origin,
                           const char *name)
{
    struct item mapped;
    const char *protocol = is_for_controllers(translation, name) && translation->protocols == NULL
                               ? "PLAINTEXT"
                               : name;
    if (find_item(translation->protocols, ":", name, &mapped)) {
        protocol = mapped.value + strspn(mapped.value, BLANKS);
    }
    if (strcasecmp(protocol, "PLAINTEXT") == 0) {
        return true;
    }
    if (strcasecmp(protocol, "SSL") == 0 || strncasecmp(protocol, "SASL_", strlen("SASL_")) == 0) {
        config_faults_add(translation->faults,
                          "%s: listener %.40s uses %.40s, and Flotilla translates only PLAINTEXT: "
                          "set up TLS and SASL with Flotilla's own key listeners",
                          origin, name, protocol);
    } else {
        config_faults_add(translation->faults,
                          "%s: listener %.40s has no security protocol: add %.40s:PLAINTEXT to "
                          "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP",
                          origin, name, name);
    }
    return false;
}

static bool set_key(const struct translation *translation, const char *origin,
                    struct listener_config *listener, const char *key, const char *text)
{
    char error[512];
    bool good = listener_config_set(listener, listener_row_find(key), text, error, sizeof error);
    if (!good) {
        config_faults_add(translation->faults, "%s: listener %.40s: %s", origin, listener->name,
                          error);
    }
    return good;
}

/* Sets an address in Kafka's form, whose host may be empty. */
static bool set_address(const struct translation *translation, const char *origin,
                        struct listener_config *listener, const char *key, const char *address,
                        const char *empty_host)
{
    char text[2 * ITEM_BYTES_MAX];
    snprintf(text, sizeof text, "%s%s", *address == ':' ? empty_host : "", address);
    return set_key(translation, origin, listener, key, text);
}

/* Kafka listens at the address of a host name and advertises the name.  Flotilla's listeners take
 * addresses alone. */
static bool resolve_name(const struct translation *translation, const char *origin,
                         struct listener_config *listener, const char *given)
{
    struct io_address parsed;
    char address[IO_ADDRESS_TEXT_SIZE];
    char text[2 * IO_ADDRESS_TEXT_SIZE];
    if (io_address_parse(&parsed, listener->host, 0) || listener_host_is_loopback(listener->host)) {
        return true;
    }
    if (!translation->resolve(listener->host, address, sizeof address)) {
        config_faults_add(
            translation->faults,
            "%s: listener %.40s: the host %s has no address: use the container's name, or 0.0.0.0",
            origin, listener->name, listener->host);
        return false;
    }
    snprintf(text, sizeof text, "[%s]:%u", address, listener->port);
    return (listener->purpose != LISTENER_FOR_CLIENTS ||
            set_key(translation, origin, listener, "advertised", given)) &&
           set_key(translation, origin, listener, "address", text);
}

static bool fill_listener(const struct translation *translation, const char *origin,
                          struct listener_config *listener, const struct item *item)
{
    struct item advertised;
    const char *address = item->value;
    if (translation->listeners == NULL && strrchr(address, ':') != NULL) {
        address = strrchr(address, ':'); /* Confluent's image listens at the advertised ports */
    }
    if (is_for_controllers(translation, item->name)) {
        listener->purpose = LISTENER_FOR_BROKERS;
    }
    char any[IO_ADDRESS_TEXT_SIZE];
    bool has_ipv6 =
        listener->purpose == LISTENER_FOR_CLIENTS && translation->resolve("", any, sizeof any);
    if (!set_key(translation, origin, listener, "name", item->name) ||
        !set_address(translation, origin, listener, "address", address,
                     has_ipv6 ? "[::]" : "0.0.0.0") ||
        !resolve_name(translation, origin, listener, address)) {
        return false;
    }
    /* The other brokers find a controller by controller.quorum.voters. */
    return !find_item(translation->advertised, "://", item->name, &advertised) ||
           (listener->purpose == LISTENER_FOR_BROKERS && *advertised.value == ':') ||
           set_address(translation, translation->advertised->name, listener, "advertised",
                       advertised.value, LISTENER_ADVERTISED_AUTO);
}

static void add_listener(const struct translation *translation, const char *origin,
                         const struct item *item)
{
    if (*item->value == 0) {
        config_faults_add(translation->faults, "%s: '%.100s' is not NAME://host:port", origin,
                          item->name);
        return;
    }
    if (!check_protocol(translation, origin, item->name)) {
        return;
    }
    struct listener_config *listener = listener_config_add(translation->config);
    if (listener == NULL) {
        config_faults_add(translation->faults, "%s: the list has too many listeners", origin);
    } else if (fill_listener(translation, origin, listener, item)) {
        listener_rules_admit_last(translation->config, origin, translation->faults);
    } else {
        listener_config_remove_last(translation->config);
    }
}

static void check_advertised_names(const struct translation *translation)
{
    struct item item;
    struct item listener;
    if (translation->listeners == NULL || translation->advertised == NULL) {
        return;
    }
    for (const char *list = translation->advertised->value; next_item(&list, "://", &item);) {
        if (!find_item(translation->listeners, "://", item.name, &listener)) {
            config_faults_add(translation->faults, "%s: %s has no listener named '%.100s'",
                              translation->advertised->name, translation->listeners->name,
                              item.name);
        }
    }
}

static void set_broker_key(struct broker_config *config, const char *key, const char *text)
{
    char error[256];
    bool good = broker_config_set(config, config_row_find(key), text, error, sizeof error);
    ensure(good);
}

/* Compose files often give clients the default port of peer_listener.  A broker without a listener
 * for controllers is alone, so any free port will do. */
static void yield_peer_port(struct broker_config *config)
{
    bool has_listener_for_brokers = false;
    bool takes_peer_port = false;
    for (size_t i = 0; i < config->listener_count; i++) {
        const struct listener_config *listener = &config->listeners[i];
        has_listener_for_brokers |= listener->purpose == LISTENER_FOR_BROKERS;
        takes_peer_port |= listener->port == config->peer_port;
    }
    if (takes_peer_port && !has_listener_for_brokers) {
        config->peer_port = 0;
    }
}

void kafka_listeners_read(struct kafka_variables *variables, kafka_host_resolver *resolve,
                          struct broker_config *config, struct config_faults *faults)
{
    const struct translation translation = {
        .listeners = kafka_variables_take(variables, "listeners"),
        .advertised = kafka_variables_take(variables, "advertised.listeners"),
        .protocols = kafka_variables_take(variables, "listener.security.protocol.map"),
        .controller_names = kafka_variables_take(variables, "controller.listener.names"),
        .resolve = resolve,
        .config = config,
        .faults = faults,
    };
    (void)kafka_variables_take(variables, "inter.broker.listener.name");
    const struct kafka_variable *source =
        translation.listeners != NULL ? translation.listeners : translation.advertised;
    if (source == NULL) {
        return;
    }
    if (config->listener_count > 0) {
        config_faults_add(faults, "%s: the config file has listeners too: remove one of the two",
                          source->name);
        return;
    }
    set_broker_key(config, "kafka_listener", config_row_find("kafka_listener")->default_text);
    set_broker_key(config, "kafka_advertised", "");
    config->allow_insecure = true;
    struct item item;
    for (const char *list = source->value;
         next_item(&list, "://", &item) && !config_faults_is_full(faults);) {
        add_listener(&translation, source->name, &item);
    }
    check_advertised_names(&translation);
    yield_peer_port(config);
}
