/* SPDX-License-Identifier: Apache-2.0
 *
 * shared_options.c -- see shared_options.h.
 */
#include "cli/shared_options.h"

#include <stdlib.h>
#include <string.h>

#define DEFAULT_BROKERS "127.0.0.1:9092,127.0.0.1:9093,127.0.0.1:9094"
#define DEFAULT_ADMIN "127.0.0.1:9644,127.0.0.1:9645,127.0.0.1:9646"
#define DEFAULT_TIMEOUT_MS 30000
#define DEFAULT_REACH_MS 5000

enum shared_option {
    BROKERS,
    ADMIN,
    TLS,
    TLS_CA,
    TLS_CERTIFICATE,
    TLS_KEY,
    USER,
    PASSWORD_FILE,
    MECHANISM,
    TOKEN_FILE,
    ADMIN_TOKEN_FILE,
    ALLOW_PLAIN,
    TIMEOUT,
    OUTPUT,
    OPTION_COUNT,
};

static const struct {
    const char *name;
    const char *value;    /* for the help; NULL: the option takes none */
    const char *variable; /* of the environment, or NULL */
    const char *text;
} rows[OPTION_COUNT] = {
    [BROKERS] = {"--brokers", "LIST", "FLOTILLA_BROKERS",
                 "Kafka addresses (default " DEFAULT_BROKERS ")"},
    [ADMIN] = {"--admin", "LIST", "FLOTILLA_ADMIN", "admin addresses (default " DEFAULT_ADMIN ")"},
    [TLS] = {"--tls", NULL, "FLOTILLA_TLS", "use TLS, and trust the authorities of the system"},
    [TLS_CA] = {"--tls-ca", "FILE", "FLOTILLA_TLS_CA",
                "use TLS, and trust the authorities in this file"},
    [TLS_CERTIFICATE] = {"--tls-certificate", "FILE", "FLOTILLA_TLS_CERTIFICATE",
                         "authenticate with this client certificate"},
    [TLS_KEY] = {"--tls-key", "FILE", "FLOTILLA_TLS_KEY", "the key of the client certificate"},
    [USER] = {"--user", "NAME", "FLOTILLA_USER", "authenticate as this user"},
    [PASSWORD_FILE] = {"--password-file", "FILE", "FLOTILLA_PASSWORD_FILE",
                       "the user's password (default: ask on the terminal)"},
    [MECHANISM] = {"--mechanism", "NAME", "FLOTILLA_MECHANISM",
                   "SCRAM-SHA-512 (default), SCRAM-SHA-256 or PLAIN"},
    [TOKEN_FILE] = {"--token-file", "FILE", "FLOTILLA_TOKEN_FILE",
                    "authenticate with this token (OAUTHBEARER)"},
    [ADMIN_TOKEN_FILE] = {"--admin-token-file", "FILE", "FLOTILLA_ADMIN_TOKEN_FILE",
                          "a token for the admin addresses alone"},
    [ALLOW_PLAIN] = {"--allow-plain-without-tls", NULL, "FLOTILLA_ALLOW_PLAIN_WITHOUT_TLS",
                     "send a password or token although the network can read it"},
    [TIMEOUT] = {"--timeout-ms", "N", NULL,
                 "longest wait for an answer (default 30000, but 5000 for the first answer of the "
                 "cluster)"},
    [OUTPUT] = {"-o", "json", NULL, "print JSON"},
};

void shared_options_print_help(FILE *out)
{
    for (int i = 0; i < OPTION_COUNT; i++) {
        bool is_flag = rows[i].value == NULL;
        fprintf(out, "  %s%s%s", rows[i].name, is_flag ? "" : " ", is_flag ? "" : rows[i].value);
        if (rows[i].variable != NULL) {
            fprintf(out, ", or %s%s", rows[i].variable, is_flag ? "=true" : "");
        }
        fprintf(out, "\n      %s\n", rows[i].text);
    }
}

static bool take_arguments(const char *values[OPTION_COUNT], struct tool_options *options,
                           int count, char **arguments)
{
    options->arguments = arguments;
    for (int i = 0; i < count; i++) {
        int option = 0;
        while (option < OPTION_COUNT && strcmp(arguments[i], rows[option].name) != 0) {
            option++;
        }
        if (option == OPTION_COUNT) {
            arguments[options->argument_count++] = arguments[i];
        } else if (rows[option].value == NULL) {
            values[option] = "true";
        } else if (++i < count) {
            values[option] = arguments[i];
        } else {
            tool_usage("%s needs a value", rows[option].name);
            return false;
        }
    }
    return true;
}

static const char *from_environment(int option)
{
    const char *value = rows[option].variable != NULL ? getenv(rows[option].variable) : NULL;
    return value != NULL && *value != 0 ? value : NULL;
}

/* Fills in what the arguments left open.  An identity among the arguments replaces the identity of
 * the environment, so that no user is tried with the password of another. */
static void take_environment(const char *values[OPTION_COUNT])
{
    const char *usual_user = from_environment(USER);
    bool has_token = values[TOKEN_FILE] != NULL;
    bool has_user = values[USER] != NULL;
    bool has_other_user = has_user && usual_user != NULL && strcmp(values[USER], usual_user) != 0;
    const bool is_replaced[OPTION_COUNT] = {[USER] = has_token,
                                            [PASSWORD_FILE] = has_token || has_other_user,
                                            [MECHANISM] = has_token,
                                            [TOKEN_FILE] = has_user};
    for (int i = 0; i < OPTION_COUNT; i++) {
        if (values[i] == NULL && !is_replaced[i]) {
            values[i] = from_environment(i);
        }
    }
}

static bool read_flag(const char *const values[OPTION_COUNT], enum shared_option option, bool *flag)
{
    const char *value = values[option] != NULL ? values[option] : "false";
    *flag = strcmp(value, "true") == 0;
    if (!*flag && strcmp(value, "false") != 0) {
        tool_usage("%s takes true or false, not '%s'", rows[option].variable, value);
        return false;
    }
    return true;
}

static bool read_security(const char *const values[OPTION_COUNT], struct security *security)
{
    security->tls_ca = values[TLS_CA];
    security->tls_certificate = values[TLS_CERTIFICATE];
    security->tls_key = values[TLS_KEY];
    security->user = values[USER];
    security->password_file = values[PASSWORD_FILE];
    security->mechanism = values[MECHANISM];
    security->token_file = values[TOKEN_FILE];
    security->admin_token_file = values[ADMIN_TOKEN_FILE];
    return read_flag(values, TLS, &security->uses_tls) &&
           read_flag(values, ALLOW_PLAIN, &security->allows_plain_without_tls);
}

bool shared_options_take(struct tool_options *options, int count, char **arguments)
{
    const char *values[OPTION_COUNT] = {NULL};
    int64_t timeout_ms = DEFAULT_TIMEOUT_MS;
    if (!take_arguments(values, options, count, arguments)) {
        return false;
    }
    take_environment(values);
    if (values[OUTPUT] != NULL && strcmp(values[OUTPUT], "json") != 0) {
        tool_usage("-o takes json, not '%s'", values[OUTPUT]);
        return false;
    }
    if (values[TIMEOUT] != NULL &&
        !tool_parse_number(rows[TIMEOUT].name, values[TIMEOUT], 1, 3600000, &timeout_ms)) {
        return false;
    }
    options->brokers = values[BROKERS] != NULL ? values[BROKERS] : DEFAULT_BROKERS;
    options->admin = values[ADMIN] != NULL ? values[ADMIN] : DEFAULT_ADMIN;
    options->json = values[OUTPUT] != NULL;
    options->timeout_ms = (int)timeout_ms;
    options->reach_ms = values[TIMEOUT] != NULL ? (int)timeout_ms : DEFAULT_REACH_MS;
    return read_security(values, options->security);
}
