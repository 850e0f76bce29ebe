/* SPDX-License-Identifier: Apache-2.0
 *
 * command_config.c -- see command_config.h.
 */
#include "cli/tool/command_config.h"

#include "cli/tool/output.h"
#include "cli/tool/tool.h"

#include <string.h>
#include <strings.h>

#define HOST_CHECK_KEY "ssl.endpoint.identification.algorithm"

static bool check(const char *path, const char *fault)
{
    if (fault != NULL) {
        tool_usage("%s: %s", path, fault);
    }
    return fault == NULL;
}

static bool load(const char *path, struct properties *properties)
{
    struct line_reader reader;
    struct line text;
    line_reader_open(&reader, path);
    bool is_read = line_reader_rest(&reader, &text);
    bool is_good = check(path, is_read ? properties_parse(properties, text) : reader.error);
    if (is_read) {
        explicit_bzero(reader.buffer, reader.end);
    }
    line_reader_close(&reader);
    return is_good;
}

/* Java allows blanks in the list, and the name of a listener before each address. */
static const char *tidy_addresses(char *list)
{
    char *address = list;
    char *out = list;
    for (const char *in = list; *in != 0; in++) {
        if (strncmp(in, "://", 3) == 0) {
            out = address;
            in += 2;
        } else if (*in != ' ' && *in != '\t') {
            *out++ = *in;
            address = *in == ',' ? out : address;
        }
    }
    *out = 0;
    return list;
}

/* ---- TLS ---- */

static bool take_trust_store(struct security *security)
{
    struct properties *properties = &security->properties;
    struct key_store store = {
        .name = "ssl.truststore",
        .location = properties_take(properties, "ssl.truststore.location"),
        .certificates = properties_take(properties, "ssl.truststore.certificates"),
    };
    if (store.location == NULL && store.certificates == NULL) {
        return true;
    }
    (void)properties_take(properties, "ssl.truststore.type");
    store.password = properties_take(properties, "ssl.truststore.password");
    security->tls_ca = security->trust_store_path;
    return key_store_open(&store, security->trust_store_path);
}

static bool take_key_store(struct security *security)
{
    struct properties *properties = &security->properties;
    struct key_store store = {
        .name = "ssl.keystore",
        .needs_key = true,
        .location = properties_take(properties, "ssl.keystore.location"),
        .certificates = properties_take(properties, "ssl.keystore.certificate.chain"),
        .key = properties_take(properties, "ssl.keystore.key"),
    };
    if (store.location == NULL && store.certificates == NULL && store.key == NULL) {
        return true;
    }
    (void)properties_take(properties, "ssl.keystore.type");
    store.password = properties_take(properties, "ssl.keystore.password");
    store.key_password = properties_take(properties, "ssl.key.password");
    security->tls_certificate = security->tls_key = security->key_store_path;
    return key_store_open(&store, security->key_store_path);
}

static bool take_tls(struct security *security)
{
    security->uses_tls = true;
    return (security->tls_ca != NULL || take_trust_store(security)) &&
           (security->tls_certificate != NULL || security->tls_key != NULL ||
            take_key_store(security));
}

/* ---- SASL ---- */

/* Returns the fault, or NULL. */
static const char *take_login(struct security *security)
{
    struct properties *properties = &security->properties;
    if (security->mechanism == NULL) {
        const char *mechanism = properties_take(properties, "sasl.mechanism");
        if (mechanism != NULL && strcasecmp(mechanism, "OAUTHBEARER") == 0) {
            return "the tool fetches no token for OAUTHBEARER: add --token-file FILE";
        }
        if (mechanism == NULL || security_password_mechanism(mechanism) == NULL) {
            return "sasl.mechanism must be SCRAM-SHA-512, SCRAM-SHA-256, PLAIN or OAUTHBEARER";
        }
        security->mechanism = mechanism;
    }
    if (security->user != NULL) {
        return NULL;
    }
    struct jaas_login login;
    char *entry = properties_take(properties, "sasl.jaas.config");
    if (entry == NULL || !properties_parse_jaas(entry, &login) || login.user == NULL ||
        login.password == NULL || login.has_other_options) {
        return "sasl.jaas.config must have the form MODULE required username=\"...\" "
               "password=\"...\"; and no other option";
    }
    security->user = login.user;
    security->password = login.password;
    return strlen(login.password) > SECRET_BYTES_MAX ? "the password is longer than 16 KiB" : NULL;
}

/* ---- The file ---- */

static bool is_about_security(const char *key)
{
    static const char *const words[] = {"security", "ssl.", "sasl.", "auth."};
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        if (strcasestr(key, words[i]) != NULL) {
            return true;
        }
    }
    return false;
}

static void note_ignored(const char *path, const struct properties *properties)
{
    for (size_t i = 0; i < properties->count; i++) {
        const struct property *entry = &properties->entries[i];
        if (strcmp(entry->key, HOST_CHECK_KEY) == 0) {
            if (strcasecmp(entry->value, "https") != 0) {
                tool_fail("%s: ignoring " HOST_CHECK_KEY "; the tool always verifies host names",
                          path);
            }
        } else if (!entry->is_taken && is_about_security(entry->key)) {
            tool_fail("%s: ignoring %s", path, tool_shown(entry->key));
        }
    }
}

static bool take_protocol(const char *path, struct security *security)
{
    const char *protocol = properties_take(&security->properties, "security.protocol");
    protocol = protocol != NULL ? protocol : "PLAINTEXT";
    bool has_sasl = strncasecmp(protocol, "SASL_", strlen("SASL_")) == 0;
    const char *transport = has_sasl ? protocol + strlen("SASL_") : protocol;
    bool has_tls = strcasecmp(transport, "SSL") == 0;
    if (!has_tls && strcasecmp(transport, "PLAINTEXT") != 0) {
        return check(path, "security.protocol must be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL");
    }
    return (!has_tls || take_tls(security)) &&
           (!has_sasl || security->token_file != NULL || check(path, take_login(security)));
}

bool command_config_apply(const char *path, struct security *security, const char **brokers)
{
    struct properties *properties = &security->properties;
    if (!load(path, properties)) {
        return false;
    }
    if (properties_take(properties, "config.providers") != NULL) {
        return check(path, "the tool runs no config.providers: write their values into the file");
    }
    if (!take_protocol(path, security)) {
        return false;
    }
    char *addresses = properties_take(properties, "bootstrap.servers");
    if (*brokers == NULL && addresses != NULL) {
        *brokers = tidy_addresses(addresses);
    }
    note_ignored(path, properties);
    return true;
}
