/* SPDX-License-Identifier: Apache-2.0
 *
 * security.h -- the tool's settings for TLS and authentication, and the secrets that they name.
 *
 * All three ways to a broker follow them: librdkafka, the admin client and the admin port.
 *
 * Locality: main thread.
 */
#ifndef CLI_TOOL_SECURITY_H
#define CLI_TOOL_SECURITY_H

#include "cli/tool/key_store.h"
#include "cli/tool/properties.h"
#include "cli/tool/secret.h"

#include <stdbool.h>

struct security {
    /* From options and environment; NULL: not given. */
    const char *tls_ca; /* NULL: the CA certificates of the system */
    const char *tls_certificate;
    const char *tls_key;
    const char *user;
    const char *password_file;
    const char *token_file;
    const char *admin_token_file;
    const char *mechanism; /* after security_prepare(): Kafka's name, or NULL without SASL */
    bool uses_tls;
    bool allows_plain_without_tls;
    bool is_of_other_cluster; /* a mirror's source, which has authorities of its own */

    /* From --command-config; the texts above may point here. */
    struct properties properties;
    const char *password;
    char trust_store_path[KEY_STORE_PATH_BYTES];
    char key_store_path[KEY_STORE_PATH_BYTES];

    struct secret secret; /* the user's password, or the token */
    struct secret admin_token;
};

/* Checks and completes the settings, and reads or asks for the secrets.  Returns false after a
 * message. */
bool security_prepare(struct security *security);
void security_wipe(struct security *security);

/* Returns Kafka's spelling of a mechanism that takes a password, or NULL.  text NULL: the default.
 */
const char *security_password_mechanism(const char *text);
bool security_mechanism_is(const struct security *security, const char *name);
/* Reads the token file again, as tokens expire while a command runs.  Gives the first token when
 * the file is a pipe or cannot be read.  Any thread may call this function. */
void security_current_token(const struct security *security, struct secret *token);

#endif
