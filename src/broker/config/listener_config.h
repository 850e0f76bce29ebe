/* SPDX-License-Identifier: Apache-2.0
 *
 * listener_config.h -- a named listener: its addresses, its purpose, and how peers prove who they
 * are.  listener_table.h fills the struct.
 *
 * Locality: read by every shard.
 */
#ifndef BROKER_CONFIG_LISTENER_CONFIG_H
#define BROKER_CONFIG_LISTENER_CONFIG_H

#include <stdbool.h>
#include <stdint.h>

#define CLIENT_LISTENERS_MAX 8
#define LISTENERS_MAX (CLIENT_LISTENERS_MAX + 3) /* with one for each other purpose */
#define LISTENER_NAME_BYTES_MAX 32
#define LISTENER_ADVERTISED_AUTO "auto"
#define LISTENER_DEFAULT_NAME "PLAINTEXT" /* of kafka_listener, as in Kafka */

enum listener_purpose {
    LISTENER_FOR_CLIENTS,
    LISTENER_FOR_BROKERS,
    LISTENER_FOR_ADMIN,
    LISTENER_FOR_REGISTRY,
};

enum listener_certificates {
    LISTENER_CERTIFICATES_NONE,
    LISTENER_CERTIFICATES_WANTED, /* a client may come without one, but not with a bad one */
    LISTENER_CERTIFICATES_REQUIRED,
};

enum listener_sasl {
    LISTENER_SASL_PLAIN = 1 << 0,
    LISTENER_SASL_SCRAM_SHA_256 = 1 << 1,
    LISTENER_SASL_SCRAM_SHA_512 = 1 << 2,
    LISTENER_SASL_OAUTHBEARER = 1 << 3,
};

/* Texts are never NULL; "" means not set. */
struct listener_config {
    char *name; /* letters, digits, '_' and '-' */
    enum listener_purpose purpose;
    char *host;
    uint16_t port;           /* 0: any free port */
    bool is_advertised_auto; /* advertised_host is then host, which may be a wildcard */
    char *advertised_host;
    uint16_t advertised_port; /* 0: the port that the listener got */
    char *tls_certificate;
    char *tls_key;
    char *tls_ca;
    enum listener_certificates client_certificates;
    char *principal_rules;
    uint32_t sasl; /* bits of enum listener_sasl; 0: no SASL */
    bool allow_plain_without_tls;
    bool is_implied; /* made from a key such as kafka_listener */
};

static inline bool listener_has_tls(const struct listener_config *listener)
{
    return listener->tls_certificate[0] != '\0';
}

/* Returns Kafka's name of the security protocol. */
static inline const char *listener_protocol(const struct listener_config *listener)
{
    if (listener->sasl != 0) {
        return listener_has_tls(listener) ? "SASL_SSL" : "SASL_PLAINTEXT";
    }
    return listener_has_tls(listener) ? "SSL" : "PLAINTEXT";
}

#endif
