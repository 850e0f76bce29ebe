/* SPDX-License-Identifier: Apache-2.0
 *
 * console_rules.c -- see console_rules.h.
 *
 * A foreign web page can make an operator's browser send requests.  With a login that the browser
 * adds by itself, such a request would change the cluster (CSRF).  And a page whose host name
 * suddenly resolves to the broker could read the responses of a port without a login (DNS
 * rebinding).
 */
#include "admin/guard/console_rules.h"

#include "broker/config/client_login.h"
#include "broker/config/listener_rules.h"

#include <string.h>
#include <strings.h>

#define HOST_SIZE 256
#define JSON_TYPE "application/json"

/* Copies the header Host without port and brackets.  A malformed header gives "". */
static void read_host(const char *header, char host[HOST_SIZE])
{
    host[0] = '\0';
    if (header == NULL) {
        return;
    }
    bool has_brackets = header[0] == '[';
    const char *start = has_brackets ? header + 1 : header;
    size_t length = strcspn(start, has_brackets ? "]" : ":");
    if (length < HOST_SIZE) {
        memcpy(host, start, length);
        host[length] = '\0';
    }
}

static bool names_loopback(const char *host)
{
    struct io_address address;
    return io_address_parse(&address, host, 0) ? io_address_is_loopback(&address)
                                               : strcasecmp(host, "localhost") == 0;
}

/* Returns true for an address, and for a name that the operator has chosen. */
static bool cannot_be_rebound(const struct broker_config *config, const char *host)
{
    for (size_t i = 0; host[0] != '\0' && i < config->listener_count; i++) {
        if (strcasecmp(host, config->listeners[i].advertised_host) == 0) {
            return true;
        }
    }
    for (size_t i = 0; i < config->admin_host_name_count; i++) {
        if (strcasecmp(host, config->admin_host_names[i]) == 0) {
            return true;
        }
    }
    struct io_address address;
    return names_loopback(host) || io_address_parse(&address, host, 0);
}

/* Only a port on loopback relies on being out of reach.  Monitoring calls any other port by names
 * that the broker cannot know.  A request without Host comes from no browser. */
const char *console_refuses_host(const struct broker_config *config, const struct sender *sender)
{
    if (sender->kind != SENDER_ANONYMOUS || sender->host == NULL ||
        !names_loopback(config->admin_host)) {
        return NULL;
    }
    char host[HOST_SIZE];
    read_host(sender->host, host);
    return cannot_be_rebound(config, host)
               ? NULL
               : "Without a login, this port does not answer under this host name. Use localhost, "
                 "or add the name to admin_host_names.";
}

static bool comes_from_another_site(const struct sender *sender)
{
    if (sender->fetch_site != NULL) { /* "none": the user has typed the address */
        return strcmp(sender->fetch_site, "same-origin") != 0 &&
               strcmp(sender->fetch_site, "none") != 0;
    }
    if (sender->origin == NULL) {
        return false;
    }
    const char *scheme_end = strstr(sender->origin, "://");
    return scheme_end == NULL || sender->host == NULL ||
           strcasecmp(scheme_end + strlen("://"), sender->host) != 0;
}

static bool calls_localhost(const struct sender *sender)
{
    char host[HOST_SIZE];
    read_host(sender->host, host);
    return names_loopback(host) && !sender->is_proxied;
}

static bool is_local(const struct sender *sender)
{
    return io_address_is_loopback(&sender->address) && calls_localhost(sender);
}

/* Behind a published port, a browser at localhost comes from the gateway.  Its address does not
 * matter where the operator has opened both the console and the clients' port to the network. */
static bool is_open_to_network(const struct broker_config *config)
{
    for (size_t i = 0; i < config->client_listener_count; i++) {
        if (config->allow_insecure && config->console_open_messages &&
            !listener_host_is_loopback(config->listeners[i].host)) {
            return true;
        }
    }
    return false;
}

const char *console_refuses_messages(const struct broker_config *config,
                                     const struct sender *sender)
{
    if (comes_from_another_site(sender)) {
        return "A page of another site may not read messages.";
    }
    if (sender->kind == SENDER_USER) {
        return NULL;
    }
    if (sender->kind == SENDER_LISTED_TOKEN) {
        return "A token of admin_tokens_file may not read messages, configs, access rules, schemas "
               "or transactions. Log in as a user.";
    }
    if (client_login_is_demanded(config)) {
        return "Clients must log in, so messages need a login too. Give the admin listener sasl or "
               "client_certificates.";
    }
    char host[HOST_SIZE];
    read_host(sender->host, host);
    if (config->console_open_messages) {
        return cannot_be_rebound(config, host)
                   ? NULL
                   : "Without a login, messages are shown only under the broker's IP address or "
                     "advertised name.";
    }
    return is_local(sender)
               ? NULL
               : "Without a login, messages are shown only at localhost. Give the admin listener a "
                 "login, or set console_open_messages.";
}

static const char *refuses_forgery(const struct sender *sender, bool has_body)
{
    if (comes_from_another_site(sender)) {
        return "A page of another site may not change the cluster.";
    }
    /* No HTML form has this type, and a foreign script needs a consent that is never given. */
    const char *type = sender->content_type != NULL ? sender->content_type : "";
    if (has_body && (strcspn(type, "; ") != strlen(JSON_TYPE) ||
                     strncasecmp(type, JSON_TYPE, strlen(JSON_TYPE)) != 0)) {
        return "A change needs the header Content-Type: " JSON_TYPE ".";
    }
    return NULL;
}

/* Without a login, a caller gets no more power than it has at the listeners for clients. */
static const char *refuses_anonymous_change(const struct broker_config *config,
                                            const struct sender *sender)
{
    if (client_login_is_demanded(config) || config->authorization) {
        return "The cluster is secured, so changes need a login. Give the admin listener sasl or "
               "client_certificates.";
    }
    if (!config->console_open_changes) {
        return "Changes need a login at the admin listener. On a broker for trials, set "
               "console_open_changes instead.";
    }
    if (!calls_localhost(sender)) {
        return "Without a login, changes are taken only at localhost.";
    }
    return is_local(sender) || is_open_to_network(config)
               ? NULL
               : "Without a login, changes are taken only at localhost. Behind a published port of "
                 "an open broker, set console_open_messages too.";
}

const char *console_refuses_change(const struct broker_config *config, const struct sender *sender,
                                   bool has_body)
{
    const char *reason = NULL;
    if (sender->kind == SENDER_ANONYMOUS) {
        reason = refuses_anonymous_change(config, sender);
    } else if (sender->kind == SENDER_LISTED_TOKEN) {
        reason = "A token of admin_tokens_file may only read. Log in as a user.";
    } else if (!sender->is_administrator) {
        reason = "Changes need the right Alter on the cluster.";
    }
    return reason != NULL ? reason : refuses_forgery(sender, has_body);
}

/* Faults are open where clients need no login.  Tests call a container under any name, but a
 * browser adds Origin to every change. */
const char *console_refuses_faults(const struct broker_config *config, const struct sender *sender,
                                   bool has_body)
{
    bool is_open = sender->kind == SENDER_ANONYMOUS && !client_login_is_demanded(config) &&
                   !config->authorization;
    if (!is_open && (sender->kind != SENDER_USER || !sender->is_administrator)) {
        return "On a secured broker, faults need an administrator who has logged in at the admin "
               "listener.";
    }
    char host[HOST_SIZE];
    read_host(sender->host, host);
    bool is_browser = sender->origin != NULL || sender->fetch_site != NULL;
    if (is_open && is_browser && !cannot_be_rebound(config, host)) {
        return "Without a login, a browser may not cause faults under this host name. Use "
               "localhost, or add the name to admin_host_names.";
    }
    return refuses_forgery(sender, has_body);
}

/* Serializers call the registry under any name, but a browser adds Origin to every change. */
const char *console_refuses_registry(const struct broker_config *config,
                                     const struct sender *sender)
{
    if (comes_from_another_site(sender)) {
        return "A page of another site may not use the schema registry.";
    }
    char host[HOST_SIZE];
    read_host(sender->host, host);
    bool may_be_rebound = sender->origin != NULL || sender->fetch_site != NULL ||
                          (sender->host != NULL && names_loopback(config->registry_host));
    if (sender->kind == SENDER_ANONYMOUS && may_be_rebound && !cannot_be_rebound(config, host)) {
        return "Without a login, the schema registry does not answer under this host name. Use "
               "localhost, or add the name to admin_host_names.";
    }
    return NULL;
}
