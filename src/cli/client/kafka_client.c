/* SPDX-License-Identifier: Apache-2.0
 *
 * kafka_client.c -- makes the tool's clients of librdkafka, with its settings for TLS and SASL.
 */
#include "cli/client/kafka_client.h"
#include "cli/client/addresses.h"
#include "cli/client/admin_client.h"
#include "cli/client/client_tls.h"

#include <stdio.h>
#include <time.h>

#define ERROR_BYTES 512
#define FIRST_TRY_MS 250
#define SETUP_MIN_MS 5000
/* The lifetime that librdkafka is told; it asks for the token again before the end. */
#define TOKEN_LIFETIME_S 5

/* Drops the client's log lines about connections; the result of an operation says enough. */
static void ignore_log(const rd_kafka_t *client, int level, const char *facility, const char *text)
{
    (void)client;
    (void)level;
    (void)facility;
    (void)text;
}

/* Keeps the last error of a connection, for rd_kafka_poll().  Skips "all brokers are down", which
 * says less than the error before.  Prints the first late refusal, which would else look like a
 * slow cluster. */
static void keep_problem(rd_kafka_t *client, int error, const char *reason, void *context)
{
    (void)client;
    struct tool_problem *problem = ((const struct tool_options *)context)->problem;
    if (error != RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN) {
        snprintf(problem->text, sizeof problem->text, "%s", reason);
    }
    if (problem->reports_refusal &&
        (error == RD_KAFKA_RESP_ERR__AUTHENTICATION || error == RD_KAFKA_RESP_ERR__SSL)) {
        problem->reports_refusal = false;
        tool_fail("%s", reason);
    }
}

/* Runs on a thread of librdkafka.  The broker takes principal and expiry from the token itself. */
static void give_token(rd_kafka_t *client, const char *unused, void *context)
{
    (void)unused;
    const struct tool_options *options = context;
    struct secret token;
    char error[ERROR_BYTES];
    security_current_token(options->security, &token);
    if (rd_kafka_oauthbearer_set_token(client, token.text, (time(NULL) + TOKEN_LIFETIME_S) * 1000,
                                       "flotilla", NULL, 0, error,
                                       sizeof error) != RD_KAFKA_RESP_ERR_NO_ERROR) {
        rd_kafka_oauthbearer_set_token_failure(client, "--token-file holds no usable token");
    }
    secret_wipe(&token);
}

/* Runs on a thread of librdkafka, for each certificate of a broker's chain. */
static int verify_certificate(rd_kafka_t *client, const char *broker, int32_t broker_id, int *fault,
                              int depth, const char *der, size_t length, char *error,
                              size_t error_size, void *context)
{
    (void)client;
    (void)broker;
    (void)broker_id;
    (void)context;
    *fault = client_tls_verify(der, length, depth, *fault);
    snprintf(error, error_size, "%s", X509_verify_cert_error_string(*fault));
    return *fault == X509_V_OK;
}

/* Sets pairs of names and values, up to the name NULL.  Skips the value NULL. */
static bool set_all(rd_kafka_conf_t *config, const char *const *set, char error[ERROR_BYTES])
{
    for (; set != NULL && *set != NULL; set += 2) {
        if (set[1] != NULL &&
            rd_kafka_conf_set(config, set[0], set[1], error, ERROR_BYTES) != RD_KAFKA_CONF_OK) {
            return false;
        }
    }
    return true;
}

static const char *protocol_of(const struct security *security)
{
    if (security->mechanism != NULL) {
        return security->uses_tls ? "SASL_SSL" : "SASL_PLAINTEXT";
    }
    return security->uses_tls ? "SSL" : "PLAINTEXT";
}

/* Returns the time for one attempt to connect.  A broker's name may still lead to the address of a
 * container that is gone, where nothing answers.  The client resolves the name again only for its
 * next attempt, which must come well before the messages time out. */
static int setup_timeout_ms(const struct tool_options *options)
{
    return options->timeout_ms / 6 > SETUP_MIN_MS ? options->timeout_ms / 6 : SETUP_MIN_MS;
}

static bool set_connection(rd_kafka_conf_t *config, const struct tool_options *options,
                           char error[ERROR_BYTES])
{
    const struct security *security = options->security;
    struct admin_http_error problem;
    const char *brokers = addresses_of_kafka(options, &problem);
    if (brokers == NULL) {
        snprintf(error, ERROR_BYTES, "%s", problem.text);
        return false;
    }
    if (security->uses_tls) {
        if (client_tls_trust(security, error, ERROR_BYTES) == NULL) {
            return false;
        }
        rd_kafka_conf_set_ssl_cert_verify_cb(config, verify_certificate);
    }
    char setup_timeout[16];
    snprintf(setup_timeout, sizeof setup_timeout, "%d", setup_timeout_ms(options));
    /* clang-format off */
    const char *const set[] = {
        "bootstrap.servers", brokers,
        "socket.connection.setup.timeout.ms", setup_timeout,
        "reconnect.backoff.max.ms", "1000", /* as in Java; the default is a third of our timeout */
        "security.protocol", protocol_of(security),
        "ssl.endpoint.identification.algorithm", "https",
        "ssl.ca.location", security->tls_ca,
        "ssl.certificate.location", security->tls_certificate,
        "ssl.key.location", security->tls_key,
        "sasl.mechanism", security->mechanism,
        "sasl.username", security->user,
        "sasl.password", security->user != NULL ? security->secret.text : NULL,
        NULL};
    /* clang-format on */
    if (security->token_file != NULL) {
        rd_kafka_conf_set_oauthbearer_token_refresh_cb(config, give_token);
        rd_kafka_conf_enable_sasl_queue(config, 1);
    }
    return set_all(config, set, error);
}

static rd_kafka_resp_err_t wait_for_broker(rd_kafka_t *client, int timeout_ms)
{
    const rd_kafka_metadata_t *metadata;
    rd_kafka_resp_err_t error = rd_kafka_metadata(client, 0, NULL, &metadata, timeout_ms);
    if (error == RD_KAFKA_RESP_ERR_NO_ERROR) {
        rd_kafka_metadata_destroy(metadata);
    }
    while (rd_kafka_poll(client, 0) > 0) {
    }
    return error;
}

/* Checks that a broker responds, so that a missing cluster is reported soon and as such.
 * librdkafka tries a wrong password or certificate for ever, and only guesses why a connection has
 * ended.  So the tool's own connection looks for a refusal when librdkafka fails. */
static bool reach(const struct tool_options *options, rd_kafka_t *client)
{
    struct tool_problem *problem = options->problem;
    rd_kafka_resp_err_t error = RD_KAFKA_RESP_ERR__TIMED_OUT;
    bool has_probed = false;
    *problem = (struct tool_problem){0};
    for (int left_ms = options->reach_ms, try_ms = FIRST_TRY_MS; left_ms > 0; try_ms *= 2) {
        /* The last try is the longest, so that a slow broker has time to respond. */
        int wait_ms = left_ms < 3 * try_ms ? left_ms : try_ms;
        left_ms -= wait_ms;
        error = wait_for_broker(client, wait_ms);
        if (error == RD_KAFKA_RESP_ERR_NO_ERROR) {
            problem->reports_refusal = true;
            return true;
        }
        if (!has_probed && *problem->text != 0) {
            has_probed = true;
            if (admin_is_refused(options)) {
                return false;
            }
        }
    }
    return tool_refuse("no broker answered within %d ms; is --brokers right? (%s)",
                       options->reach_ms,
                       *problem->text != 0 ? problem->text : rd_kafka_err2str(error));
}

rd_kafka_t *tool_client(const struct tool_options *options, rd_kafka_type_t type,
                        const char *const *set,
                        void (*on_delivery)(rd_kafka_t *client, const rd_kafka_message_t *message,
                                            void *context))
{
    char error[ERROR_BYTES];
    rd_kafka_conf_t *config = rd_kafka_conf_new();
    rd_kafka_conf_set_log_cb(config, ignore_log);
    rd_kafka_conf_set_error_cb(config, keep_problem);
    rd_kafka_conf_set_opaque(config, (void *)options);
    if (on_delivery != NULL) {
        rd_kafka_conf_set_dr_msg_cb(config, on_delivery);
    }
    bool good = set_connection(config, options, error) && set_all(config, set, error);
    rd_kafka_t *client = good ? rd_kafka_new(type, config, error, sizeof error) : NULL;
    if (client == NULL) {
        rd_kafka_conf_destroy(config);
        if (good) {
            client_tls_explain_identity(options->security, error, sizeof error);
        }
        tool_fail("%s", error);
        return NULL;
    }
    if (options->security->token_file != NULL) {
        rd_kafka_error_destroy(rd_kafka_sasl_background_callbacks_enable(client));
    }
    if (!reach(options, client)) {
        rd_kafka_destroy(client);
        return NULL;
    }
    return client;
}

const char *tool_error_text(rd_kafka_resp_err_t error)
{
    if (error == RD_KAFKA_RESP_ERR__UNKNOWN_TOPIC) {
        return "there is no such topic";
    }
    if (error == RD_KAFKA_RESP_ERR__UNKNOWN_PARTITION) {
        return "the topic has no such partition";
    }
    if (error == RD_KAFKA_RESP_ERR__MSG_TIMED_OUT || error == RD_KAFKA_RESP_ERR__TIMED_OUT) {
        return "the request timed out; flotilla cluster health may say why";
    }
    return error > 0 ? admin_error_text((int16_t)error) : rd_kafka_err2str(error);
}
