/* SPDX-License-Identifier: Apache-2.0
 *
 * kafka_config_value.c -- see kafka_config_value.h.
 *
 * Only the listeners for clients count: the others do not speak Kafka's protocol.
 */
#include "broker/config/kafka_config_value.h"

#include "broker/config/config_value.h"
#include "broker/config/listener_table.h"

#include <stdio.h>
#include <string.h>

static void write_addresses(const struct broker_config *config, bool is_advertised, char *text,
                            size_t size)
{
    for (size_t i = 0; i < config->client_listener_count; i++) {
        const struct listener_config *listener = &config->listeners[i];
        config_text_append(text, size, "%s%s://", i > 0 ? "," : "", listener->name);
        if (is_advertised) {
            config_address_append(text, size,
                                  listener->is_advertised_auto ? "" : listener->advertised_host,
                                  listener->advertised_port);
        } else {
            config_address_append(text, size, listener->host, listener->port);
        }
    }
}

static void write_protocols(const struct broker_config *config, char *text, size_t size)
{
    for (size_t i = 0; i < config->client_listener_count; i++) {
        config_text_append(text, size, "%s%s:%s", i > 0 ? "," : "", config->listeners[i].name,
                           listener_protocol(&config->listeners[i]));
    }
}

/* Returns the mechanisms of all listeners, and the strictest demand for certificates with its
 * rules. */
static struct listener_config sum_up(const struct broker_config *config)
{
    struct listener_config sum = {0};
    for (size_t i = 0; i < config->client_listener_count; i++) {
        const struct listener_config *listener = &config->listeners[i];
        sum.sasl |= listener->sasl;
        if (listener->client_certificates > sum.client_certificates) {
            sum.client_certificates = listener->client_certificates;
            sum.principal_rules = listener->principal_rules;
        }
    }
    return sum;
}

bool kafka_config_value(const struct broker_config *config, const char *name, char *text,
                        size_t size)
{
    static const char *const demands[] = {"none", "requested", "required"};
    /* Tools show their pages for ACLs when they find this name. */
    static const char authorizer[] = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
    struct listener_config sum = sum_up(config);
    text[0] = 0;
    if (strcmp(name, "listeners") == 0) {
        write_addresses(config, false, text, size);
    } else if (strcmp(name, "advertised.listeners") == 0) {
        write_addresses(config, true, text, size);
    } else if (strcmp(name, "listener.security.protocol.map") == 0) {
        write_protocols(config, text, size);
    } else if (strcmp(name, "sasl.enabled.mechanisms") == 0) {
        config_value_format(&sum, listener_row_find("sasl"), text, size);
    } else if (strcmp(name, "ssl.client.auth") == 0) {
        snprintf(text, size, "%s", demands[sum.client_certificates]);
    } else if (strcmp(name, "ssl.principal.mapping.rules") == 0) {
        snprintf(text, size, "%s", sum.principal_rules != NULL ? sum.principal_rules : "DEFAULT");
    } else if (strcmp(name, "authorizer.class.name") == 0) {
        snprintf(text, size, "%s", config->authorization ? authorizer : "");
    } else if (strcmp(name, "sasl.oauthbearer.clock.skew.seconds") == 0) {
        snprintf(text, size, "%u", config->oauth_clock_skew_ms / 1000);
    } else {
        return false;
    }
    return true;
}
