/* SPDX-License-Identifier: Apache-2.0
 *
 * security.c -- see security.h.
 */
#include "cli/tool/security.h"

#include "cli/tool/tool.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

bool security_mechanism_is(const struct security *security, const char *name)
{
    return security->mechanism != NULL && strcmp(security->mechanism, name) == 0;
}

const char *security_password_mechanism(const char *text)
{
    static const char *const names[] = {"SCRAM-SHA-512", "SCRAM-SHA-256", "PLAIN"};
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (text == NULL || strcasecmp(text, names[i]) == 0) {
            return names[i];
        }
    }
    return NULL;
}

/* Completes the settings.  Returns NULL, or how they contradict each other. */
static const char *settle(struct security *security)
{
    if ((security->tls_certificate == NULL) != (security->tls_key == NULL)) {
        return "--tls-certificate and --tls-key go together";
    }
    if (security->tls_ca != NULL || security->tls_certificate != NULL) {
        security->uses_tls = true;
    }
    if (security->user != NULL) {
        if (security->token_file != NULL) {
            return "--user and --token-file do not go together";
        }
        security->mechanism = security_password_mechanism(security->mechanism);
        if (security->mechanism == NULL) {
            return "--mechanism takes SCRAM-SHA-512, SCRAM-SHA-256 or PLAIN";
        }
    } else if (security->password_file != NULL || security->mechanism != NULL) {
        return "--password-file and --mechanism need --user";
    } else if (security->token_file != NULL) {
        security->mechanism = "OAUTHBEARER";
    }
    bool shows_secret = security->token_file != NULL || security_mechanism_is(security, "PLAIN");
    if (shows_secret && !security->uses_tls && !security->allows_plain_without_tls) {
        return "without TLS, the network can read a token or a password of PLAIN: add --tls-ca "
               "FILE, or --allow-plain-without-tls";
    }
    return NULL;
}

static bool check_readable(const char *option, const char *path)
{
    if (path != NULL && access(path, R_OK) != 0) {
        return tool_refuse("%s %s: %s", option, path, strerror(errno));
    }
    return true;
}

/* The message leaves the path out, in case the secret itself was given for it. */
static bool read_secret(struct secret *secret, const char *option, const char *path,
                        const char *(*read)(struct secret *secret, const char *path))
{
    const char *problem = path != NULL ? read(secret, path) : NULL;
    if (problem != NULL) {
        tool_usage("%s: %s", option, problem);
    }
    return problem == NULL;
}

static bool take_password(struct security *security)
{
    if (security->user == NULL) {
        return true;
    }
    if (security->password_file != NULL) {
        bool is_read =
            read_secret(&security->secret, "--password-file", security->password_file, secret_read);
        secret_note_blanks(&security->secret, "--password-file");
        return is_read;
    }
    if (security->password != NULL) {
        snprintf(security->secret.text, sizeof security->secret.text, "%s", security->password);
        return true;
    }
    const char *problem = secret_ask(&security->secret, "Password", security->user);
    if (problem != NULL) {
        tool_usage("%s: add --password-file FILE", problem);
    }
    return problem == NULL;
}

bool security_prepare(struct security *security)
{
    const char *problem = settle(security);
    if (problem != NULL) {
        return tool_refuse("%s", problem);
    }
    return check_readable("--tls-ca", security->tls_ca) &&
           check_readable("--tls-certificate", security->tls_certificate) &&
           check_readable("--tls-key", security->tls_key) &&
           read_secret(&security->secret, "--token-file", security->token_file, secret_read) &&
           read_secret(&security->admin_token, "--admin-token-file", security->admin_token_file,
                       secret_read_listed) &&
           take_password(security);
}

void security_wipe(struct security *security)
{
    secret_wipe(&security->secret);
    secret_wipe(&security->admin_token);
    properties_free(&security->properties);
}

void security_current_token(const struct security *security, struct secret *token)
{
    struct stat status;
    if (stat(security->token_file, &status) != 0 || !S_ISREG(status.st_mode) ||
        secret_read(token, security->token_file) != NULL) {
        *token = security->secret;
    }
}
