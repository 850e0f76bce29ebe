/* SPDX-License-Identifier: Apache-2.0
 *
 * listener_table.c -- see listener_table.h.
 */
#include "broker/config/listener_table.h"

#include "base/assert.h"
#include "broker/config/config_value.h"

#include <string.h>

#define CONFIG_OBJECT struct listener_config

/* In the order of their enums. */
static const char *const purposes[] = {"clients", "brokers", "admin", "registry", NULL};
static const char *const demands[] = {"none", "wanted", "required", NULL};
static const char *const mechanisms[] = {"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER",
                                         NULL};

static const struct config_row rows[] = {
    TEXT("name", name, "", "",
         "Name of the listener. A client is told the listeners of this name on all brokers."),
    WORD("for", purpose, purposes, "clients", "",
         "Purpose. A broker has up to eight listeners for clients, and one for each other "
         "purpose. registry turns the schema registry on."),
    ADDRESS("address", host, port, "", "", "Address on which the broker listens."),
    ADVERTISED("advertised", advertised_host, advertised_port, "", "",
               "Address that the broker gives out. auto: the address by which each client came. "
               "Empty: address, or auto if address is 0.0.0.0 or [::]."),
    PATH("tls_certificate", tls_certificate, "", "",
         "PEM file with the certificate and its chain. Empty: no TLS. The broker loads changed "
         "files while it runs."),
    PATH("tls_key", tls_key, "", "",
         "PEM file with the certificate's private key, readable by its owner and group alone."),
    PATH("tls_ca", tls_ca, "", "",
         "PEM file with the CA certificates that sign the certificates of the other side, and "
         "their revocation lists if there are any."),
    WORD("client_certificates", client_certificates, demands, "none", "ssl.client.auth",
         "Demand for certificates. wanted admits clients without one. Brokers always need one."),
    TEXT("principal_rules", principal_rules, "DEFAULT", "ssl.principal.mapping.rules",
         "Rules that make a user's name from the subject of a certificate, in Kafka's form."),
    WORDS("sasl", sasl, mechanisms, "", "sasl.enabled.mechanisms",
          "SASL mechanisms, one of which every client must use. Empty: no SASL."),
    BOOLEAN("allow_plain_without_tls", allow_plain_without_tls, "false", "",
            "Allows PLAIN and OAUTHBEARER without TLS, which shows passwords and tokens to the "
            "network."),
};

size_t listener_row_count(void)
{
    return sizeof rows / sizeof rows[0];
}

const struct config_row *listener_row_at(size_t position)
{
    require(position < listener_row_count());
    return &rows[position];
}

const struct config_row *listener_row_find(const char *name)
{
    for (size_t i = 0; i < listener_row_count(); i++) {
        if (strcmp(rows[i].name, name) == 0) {
            return &rows[i];
        }
    }
    return NULL;
}

struct listener_config *listener_config_add(struct broker_config *config)
{
    if (config->listener_count == LISTENERS_MAX) {
        return NULL;
    }
    struct listener_config *listener = &config->listeners[config->listener_count++];
    *listener = (struct listener_config){0};
    for (size_t i = 0; i < listener_row_count(); i++) {
        config_value_init(listener, &rows[i]);
    }
    return listener;
}

void listener_config_remove_last(struct broker_config *config)
{
    require(config->listener_count > 0);
    config->listener_count--;
    for (size_t i = 0; i < listener_row_count(); i++) {
        config_value_free(&config->listeners[config->listener_count], &rows[i]);
    }
}

void listener_config_clear(struct broker_config *config)
{
    while (config->listener_count > 0) {
        listener_config_remove_last(config);
    }
    config->client_listener_count = 0;
}

bool listener_config_set(struct listener_config *listener, const struct config_row *row,
                         const char *text, char *error, size_t error_size)
{
    return config_value_set(listener, row, text, error, error_size);
}
