/* SPDX-License-Identifier: Apache-2.0
 *
 * listener_rules.c -- see listener_rules.h.
 *
 * A function named ..._fault() returns the broken rule as a sentence, or NULL.
 */
#include "broker/config/listener_rules.h"

#include "base/assert.h"
#include "base/units.h"
#include "broker/config/config_value.h"
#include "broker/config/listener_table.h"
#include "io/stream.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-"

/* The listener of each purpose that the list lacks. */
static const struct {
    const char *name;
    const char *key;
} implied[] = {
    [LISTENER_FOR_CLIENTS] = {LISTENER_DEFAULT_NAME, "kafka_listener"},
    [LISTENER_FOR_BROKERS] = {"brokers", "peer_listener"},
    [LISTENER_FOR_ADMIN] = {"admin", "admin_listener"},
    [LISTENER_FOR_REGISTRY] = {"registry", "registry_listener"},
};

bool listener_host_is_loopback(const char *host)
{
    struct io_address address;
    if (io_address_parse(&address, host, 0)) {
        return io_address_is_loopback(&address);
    }
    return strcmp(host, "localhost") == 0;
}

bool listener_host_is_wildcard(const char *host)
{
    static const uint8_t zeros[16];
    struct io_address address;
    return io_address_parse(&address, host, 0) && memcmp(address.bytes, zeros, sizeof zeros) == 0;
}

static size_t count_for(const struct broker_config *config, enum listener_purpose purpose)
{
    size_t count = 0;
    for (size_t i = 0; i < config->listener_count; i++) {
        count += config->listeners[i].purpose == purpose;
    }
    return count;
}

/* ---- One entry of the list ---- */

static const char *place_fault(const struct broker_config *config,
                               const struct listener_config *listener)
{
    if (*listener->host == 0) {
        return "address is missing: set it to host:port";
    }
    for (const struct listener_config *other = config->listeners; other < listener; other++) {
        if (strcasecmp(other->name, listener->name) == 0) {
            return "another listener has the same name: rename one";
        }
        if (other->port != 0 && other->port == listener->port &&
            strcmp(other->host, listener->host) == 0) {
            return "another listener has the same address: choose another port";
        }
    }
    size_t max = listener->purpose == LISTENER_FOR_CLIENTS ? CLIENT_LISTENERS_MAX : 1;
    if (count_for(config, listener->purpose) > max) {
        return "a broker has up to eight listeners for clients, and one for each other purpose";
    }
    return NULL;
}

static const char *purpose_fault(const struct listener_config *listener)
{
    if (listener->purpose == LISTENER_FOR_ADMIN && *listener->advertised_host != 0) {
        return "the admin port is not advertised: remove advertised";
    }
    if (listener->purpose == LISTENER_FOR_REGISTRY && *listener->advertised_host != 0) {
        return "the schema registry is not advertised: remove advertised";
    }
    if (listener->purpose != LISTENER_FOR_BROKERS) {
        return NULL;
    }
    if (listener->sasl != 0 || listener->client_certificates == LISTENER_CERTIFICATES_WANTED ||
        strcmp(listener->principal_rules, "DEFAULT") != 0) {
        return "brokers always prove who they are by the URI in their certificate: remove sasl, "
               "client_certificates and principal_rules";
    }
    if (listener_has_tls(listener) && *listener->tls_ca == 0) {
        return "TLS between brokers needs tls_ca";
    }
    if (strcmp(listener->advertised_host, LISTENER_ADVERTISED_AUTO) == 0) {
        return "auto is for clients: set advertised to an address, or remove it";
    }
    return NULL;
}

static const char *tls_fault(const struct listener_config *listener)
{
    bool has_tls = listener_has_tls(listener);
    if (has_tls != (*listener->tls_key != 0)) {
        return "tls_certificate and tls_key go together: set both or none";
    }
    if (listener->client_certificates != LISTENER_CERTIFICATES_NONE && *listener->tls_ca == 0) {
        return "client_certificates needs tls_ca, the authority that signs them";
    }
    if (!has_tls && *listener->tls_ca != 0) {
        return "tls_ca needs tls_certificate and tls_key";
    }
    if (has_tls || listener->allow_plain_without_tls) {
        return NULL;
    }
    if ((listener->sasl & LISTENER_SASL_PLAIN) != 0) {
        return "PLAIN without TLS shows passwords to the network: set tls_certificate and tls_key, "
               "or allow_plain_without_tls: true";
    }
    if ((listener->sasl & LISTENER_SASL_OAUTHBEARER) != 0 &&
        !listener_host_is_loopback(listener->host)) {
        return "OAUTHBEARER without TLS shows tokens to the network: set tls_certificate and "
               "tls_key, or allow_plain_without_tls: true";
    }
    return NULL;
}

static void report(const struct listener_config *listener, const char *fault, const char *place,
                   struct config_faults *faults)
{
    if (fault != NULL) {
        config_faults_add(faults, "%s: listener %s: %s", place, listener->name, fault);
    }
}

void listener_rules_admit_last(struct broker_config *config, const char *place,
                               struct config_faults *faults)
{
    require(config->listener_count > 0);
    const struct listener_config *listener = &config->listeners[config->listener_count - 1];
    size_t length = strlen(listener->name);
    if (length == 0 || length > LISTENER_NAME_BYTES_MAX ||
        strspn(listener->name, NAME_CHARACTERS) != length) {
        config_faults_add(faults,
                          "%s: a listener needs a name of up to %d letters, digits, '_', '-'",
                          place, LISTENER_NAME_BYTES_MAX);
        listener_config_remove_last(config);
        return;
    }
    const char *misplaced = place_fault(config, listener);
    report(listener, misplaced, place, faults);
    report(listener, purpose_fault(listener), place, faults);
    report(listener, tls_fault(listener), place, faults);
    if (misplaced != NULL) {
        listener_config_remove_last(config);
    }
}

/* ---- The list and the keys for single listeners ---- */

static void sort_by_purpose(struct broker_config *config)
{
    struct listener_config *list = config->listeners;
    for (size_t i = 1; i < config->listener_count; i++) {
        for (size_t j = i; j > 0 && list[j - 1].purpose > list[j].purpose; j--) {
            struct listener_config earlier = list[j - 1];
            list[j - 1] = list[j];
            list[j] = earlier;
        }
    }
}

static void add_implied(struct broker_config *config, enum listener_purpose purpose)
{
    if (count_for(config, purpose) == 0) {
        struct listener_config *listener = listener_config_add(config);
        ensure(listener != NULL);
        listener->purpose = purpose;
        listener->is_implied = true;
        config_text_set(&listener->name, implied[purpose].name);
    }
}

/* Gives the listener the address of its key, or the key that of a listener from the list. */
static void share_address(struct broker_config *config, struct listener_config *listener,
                          char **host, uint16_t *port)
{
    if (listener->is_implied) {
        config_text_set(&listener->host, *host);
        listener->port = *port;
        return;
    }
    char value[IO_ADDRESS_TEXT_SIZE];
    const struct config_row *row = config_row_find(implied[listener->purpose].key);
    if (**host != 0 &&
        strcmp(broker_config_format(config, row, value, sizeof value), row->default_text) != 0 &&
        (*port != listener->port || strcmp(*host, listener->host) != 0)) {
        config->displaced_key = row->name;
    }
    config_text_set(host, listener->host);
    *port = listener->port;
}

static void share_text(char **of_listener, char **of_key)
{
    if (**of_listener != 0) {
        config_text_set(of_key, *of_listener);
    } else {
        config_text_set(of_listener, *of_key);
    }
}

/* A listener for brokers without files of its own keeps those of peer_tls_..., so that naming the
 * listener never turns TLS off. */
static void complete_for_brokers(struct broker_config *config, struct listener_config *listener)
{
    share_address(config, listener, &config->peer_host, &config->peer_port);
    share_text(&listener->tls_ca, &config->peer_tls_ca);
    share_text(&listener->tls_certificate, &config->peer_tls_certificate);
    share_text(&listener->tls_key, &config->peer_tls_key);
    if (listener_has_tls(listener)) {
        listener->client_certificates = LISTENER_CERTIFICATES_REQUIRED;
    }
    if (*listener->advertised_host != 0) {
        config_text_set(&config->peer_advertised_host, listener->advertised_host);
        config->peer_advertised_port = listener->advertised_port;
    }
}

static void derive_advertised(struct listener_config *listener)
{
    bool is_empty = *listener->advertised_host == 0;
    if (strcmp(listener->advertised_host, LISTENER_ADVERTISED_AUTO) == 0 ||
        (is_empty && !listener->is_implied && listener_host_is_wildcard(listener->host))) {
        listener->is_advertised_auto = true;
    }
    if (is_empty || listener->is_advertised_auto) {
        config_text_set(&listener->advertised_host, listener->host);
    }
    if (listener->advertised_port == 0) {
        listener->advertised_port = listener->port;
    }
}

static void complete_for_clients(struct broker_config *config)
{
    struct listener_config *first = &config->listeners[0];
    share_address(config, first, &config->kafka_host, &config->kafka_port);
    if (first->is_implied) {
        config_text_set(&first->advertised_host, config->advertised_host);
        first->advertised_port = config->advertised_port;
    } else if (*config->advertised_host != 0) {
        config->displaced_key = "kafka_advertised";
    }
    for (size_t i = 0; i < config->client_listener_count; i++) {
        derive_advertised(&config->listeners[i]);
    }
    config_text_set(&config->advertised_host, first->advertised_host);
    config->advertised_port = first->advertised_port;
}

/* ---- Listeners and the other keys ---- */

/* Returns what a listener lacks for an address that other machines reach. */
static const char *exposure_fault(const struct broker_config *config,
                                  const struct listener_config *listener)
{
    bool authenticates =
        listener->sasl != 0 || listener->client_certificates == LISTENER_CERTIFICATES_REQUIRED;
    switch (listener->purpose) {
    case LISTENER_FOR_CLIENTS:
        return authenticates ? NULL
                             : "clients are not authenticated: use a loopback address, or an entry "
                               "of listeners with sasl or with client_certificates: required";
    case LISTENER_FOR_BROKERS:
        return authenticates ? NULL
                             : "there is no TLS between brokers: set peer_tls_ca, "
                               "peer_tls_certificate and peer_tls_key";
    case LISTENER_FOR_ADMIN:
        authenticates = authenticates || *config->admin_tokens_file != 0;
        return listener->port == 0 || (authenticates && listener_has_tls(listener))
                   ? NULL
                   : "the admin port is not guarded: use a loopback address, or an entry of "
                     "listeners with TLS and admin_tokens_file";
    case LISTENER_FOR_REGISTRY:
        return listener->port == 0 || authenticates
                   ? NULL
                   : "the schema registry has no login: use a loopback address, or an entry of "
                     "listeners with sasl or with client_certificates: required";
    }
    unreachable_code();
}

static void check_exposure(const struct broker_config *config,
                           const struct listener_config *listener, struct config_faults *faults)
{
    const char *fault = exposure_fault(config, listener);
    if (fault == NULL || config->allow_insecure || listener_host_is_loopback(listener->host)) {
        return;
    }
    char entry[sizeof "listener :" + LISTENER_NAME_BYTES_MAX];
    snprintf(entry, sizeof entry, "listener %s:", listener->name);
    config_faults_add(
        faults, "%s %s is not a loopback address, and %s, or set allow_insecure: true",
        listener->is_implied ? implied[listener->purpose].key : entry, listener->host, fault);
}

static void check_advertised(const struct listener_config *listener, struct config_faults *faults)
{
    if (listener->purpose != LISTENER_FOR_CLIENTS || listener->is_advertised_auto ||
        !listener_host_is_wildcard(listener->advertised_host)) {
        return;
    }
    char entry[sizeof "listener : advertised" + LISTENER_NAME_BYTES_MAX];
    snprintf(entry, sizeof entry, "listener %s: advertised", listener->name);
    config_faults_add(faults,
                      "%s: clients cannot connect to %s; set an address or a host name that leads "
                      "to this broker, or auto",
                      listener->is_implied ? "kafka_advertised" : entry, listener->advertised_host);
}

/* Without these keys the broker would have to accept tokens that were made for others. */
static void check_tokens(const struct broker_config *config, const struct listener_config *listener,
                         struct config_faults *faults)
{
    static const char *const keys[] = {"oauth_jwks", "oauth_issuer", "oauth_audience",
                                       "oauth_principal_claim"};
    if ((listener->sasl & LISTENER_SASL_OAUTHBEARER) == 0) {
        return;
    }
    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++) {
        char beginning[2];
        if (*broker_config_format(config, config_row_find(keys[i]), beginning, sizeof beginning) ==
            0) {
            config_faults_add(
                faults, "listener %s: OAUTHBEARER cannot verify tokens without %s: set that key",
                listener->name, keys[i]);
        }
    }
}

uint32_t listener_split_gateway(const char *text, char *host)
{
    struct io_address address;
    int64_t bits = 0;
    size_t length = strcspn(text, "/");
    snprintf(host, IO_ADDRESS_TEXT_SIZE, "%.*s", (int)length, text);
    bool is_valid = text[length] == '/' && io_address_parse(&address, host, 0) &&
                    units_parse_number(text + length + 1, &bits) &&
                    bits <= (address.family == 4 ? 32 : 128);
    return is_valid ? (uint32_t)bits : 0;
}

void listener_rules_finish(struct broker_config *config, struct config_faults *faults)
{
    char gateway[IO_ADDRESS_TEXT_SIZE];
    if (*config->nat_gateway != 0 && listener_split_gateway(config->nat_gateway, gateway) == 0) {
        config_faults_add(
            faults,
            "nat_gateway: write an address and the length of its prefix, such as 172.17.0.1/16");
    }
    add_implied(config, LISTENER_FOR_CLIENTS);
    add_implied(config, LISTENER_FOR_BROKERS);
    add_implied(config, LISTENER_FOR_ADMIN);
    if (config->registry_port != 0) {
        add_implied(config, LISTENER_FOR_REGISTRY);
    }
    sort_by_purpose(config);
    size_t clients = config->client_listener_count = count_for(config, LISTENER_FOR_CLIENTS);
    complete_for_clients(config);
    complete_for_brokers(config, &config->listeners[clients]);
    share_address(config, &config->listeners[clients + 1], &config->admin_host,
                  &config->admin_port);
    if (count_for(config, LISTENER_FOR_REGISTRY) > 0) {
        share_address(config, &config->listeners[clients + 2], &config->registry_host,
                      &config->registry_port);
    }
    for (size_t i = 0; i < config->listener_count; i++) {
        const struct listener_config *listener = &config->listeners[i];
        check_exposure(config, listener, faults);
        check_advertised(listener, faults);
        check_tokens(config, listener, faults);
    }
}
