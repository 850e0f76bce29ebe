/* SPDX-License-Identifier: Apache-2.0
 *
 * admin_http.c -- reads JSON from a broker's admin port or a schema registry, with libcurl.
 *
 * An address has TLS when the Kafka addresses have, unless it begins with http:// or https://.
 */
#include "cli/client/admin_http.h"
#include "base/assert.h"
#include "cli/client/addresses.h"
#include "cli/client/channel.h"
#include "cli/client/client_tls.h"
#include "cli/tool/names.h"
#include "cli/tool/output.h"
#include "cli/tool/tool.h"
#include "io/tls_trust.h"

#include <curl/curl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define RESPONSE_BYTES_MAX (256u << 20)

struct call {
    const struct tool_options *options;
    const char *address; /* without the scheme */
    const char *method;  /* NULL: GET */
    CURL *registry;      /* the open handle of a schema registry; NULL: an admin port */
    bool uses_tls;
    CURLcode result;
    long status;
    char detail[CURL_ERROR_SIZE + 128]; /* also for a path with its fault */
};

struct body {
    char *data;
    size_t length;
};

static size_t take_bytes(char *data, size_t size, size_t count, void *context)
{
    struct body *body = context;
    size_t length = size * count;
    if (length > RESPONSE_BYTES_MAX - body->length) {
        return 0;
    }
    char *grown = realloc(body->data, body->length + length + 1);
    if (grown == NULL) {
        return 0;
    }
    memcpy(grown + body->length, data, length);
    body->data = grown;
    body->length += length;
    grown[body->length] = 0;
    return length;
}

static void take_scheme(struct call *call, const char *scheme, bool uses_tls)
{
    if (strncmp(call->address, scheme, strlen(scheme)) == 0) {
        call->address += strlen(scheme);
        call->uses_tls = uses_tls;
    }
}

/* HTTP carries the password itself, even for a user of SCRAM. */
static bool may_send_secret(const struct call *call)
{
    return call->uses_tls || call->options->security->allows_plain_without_tls;
}

static void set_credentials(CURL *curl, const struct call *call)
{
    const struct security *security = call->options->security;
    struct secret token;
    if (security->admin_token_file != NULL && call->registry == NULL) {
        curl_easy_setopt(curl, CURLOPT_HTTPAUTH, CURLAUTH_BEARER);
        curl_easy_setopt(curl, CURLOPT_XOAUTH2_BEARER, security->admin_token.text);
    } else if (security->token_file != NULL) {
        security_current_token(security, &token);
        curl_easy_setopt(curl, CURLOPT_HTTPAUTH, CURLAUTH_BEARER);
        curl_easy_setopt(curl, CURLOPT_XOAUTH2_BEARER, token.text);
        secret_wipe(&token);
    } else if (security->user != NULL) {
        curl_easy_setopt(curl, CURLOPT_USERNAME, security->user);
        curl_easy_setopt(curl, CURLOPT_PASSWORD, security->secret.text);
    }
}

static CURLcode lend_trust(CURL *curl, void *context, void *trust)
{
    (void)curl;
    return io_tls_trust_lend(trust, context) ? CURLE_OK : CURLE_OUT_OF_MEMORY;
}

static CURLcode set_tls(CURL *curl, struct call *call)
{
    const struct security *security = call->options->security;
    SSL_CTX *trust = client_tls_trust(security, call->detail, sizeof call->detail);
    if (trust == NULL) {
        return CURLE_SSL_CACERT_BADFILE;
    }
    curl_easy_setopt(curl, CURLOPT_SSLVERSION, (long)CURL_SSLVERSION_TLSv1_2);
    curl_easy_setopt(curl, CURLOPT_SSLCERT, security->tls_certificate);
    curl_easy_setopt(curl, CURLOPT_SSLKEY, security->tls_key);
    /* libcurl needs CA certificates only to complete the client's chain. */
    curl_easy_setopt(curl, CURLOPT_CAINFO, security->tls_ca);
    curl_easy_setopt(curl, CURLOPT_CAPATH, NULL);
    curl_easy_setopt(curl, CURLOPT_SSL_CTX_DATA, trust);
    return curl_easy_setopt(curl, CURLOPT_SSL_CTX_FUNCTION, lend_trust);
}

/* sent: JSON, or NULL for a request without a body. */
static void perform(struct call *call, const char *path, const char *sent, struct body *body)
{
    char url[ADMIN_HTTP_PATH_BYTES + 512];
    CURL *curl = call->registry != NULL ? call->registry : curl_easy_init();
    if (curl == NULL) {
        call->result = CURLE_FAILED_INIT;
        return;
    }
    snprintf(url, sizeof url, "%s://%s%s", call->uses_tls ? "https" : "http", call->address, path);
    curl_easy_setopt(curl, CURLOPT_URL, url);
    curl_easy_setopt(curl, CURLOPT_PATH_AS_IS, 1L); /* ".." may be a subject */
    curl_easy_setopt(curl, CURLOPT_NOPROXY, "*");
    curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, (long)call->options->timeout_ms);
    curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, call->detail);
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, take_bytes);
    curl_easy_setopt(curl, CURLOPT_WRITEDATA, body);
    curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, call->method);
    struct curl_slist *headers = NULL;
    if (sent != NULL) {
        headers = curl_slist_append(NULL, "Content-Type: application/json");
        curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
        curl_easy_setopt(curl, CURLOPT_POSTFIELDS, sent);
    }
    call->result = call->uses_tls ? set_tls(curl, call) : CURLE_OK;
    if (may_send_secret(call)) {
        set_credentials(curl, call);
    }
    sighandler_t handler = signal(SIGPIPE, SIG_IGN); /* OpenSSL may write to a closed socket */
    if (call->result == CURLE_OK) {
        call->result = curl_easy_perform(curl);
    }
    curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &call->status);
    if (call->registry != NULL) {
        curl_easy_reset(curl); /* keeps the connection */
    } else {
        curl_easy_cleanup(curl);
    }
    curl_slist_free_all(headers);
    signal(SIGPIPE, handler);
    if (call->result == CURLE_SSL_CERTPROBLEM) {
        client_tls_explain_identity(call->options->security, call->detail, sizeof call->detail);
    }
}

static const char *refusal_of_registry(const struct call *call)
{
    const struct security *security = call->options->security;
    if (security->mechanism == NULL) {
        return security->is_of_other_cluster
                   ? "the registry wants authentication: add a --from-profile with a login"
                   : "the registry wants authentication: add --user, --token-file or "
                     "--tls-certificate";
    }
    return may_send_secret(call) ? "authentication failed: wrong user, password or token"
                                 : "the registry wants a password or token but has no TLS: add "
                                   "--allow-plain-without-tls to send it anyway";
}

/* Returns why the broker has refused the caller, or NULL for another HTTP status. */
static const char *refusal_of_status(const struct call *call)
{
    const struct security *security = call->options->security;
    if (call->registry != NULL) {
        return call->status == 401 ? refusal_of_registry(call) : NULL;
    }
    if (call->status == 403) {
        return "you are not authorized: the admin port needs the right to describe the cluster";
    }
    if (call->status != 401) {
        return NULL;
    }
    if (security->mechanism == NULL && security->admin_token_file == NULL) {
        return "the admin port wants authentication: add --user, --admin-token-file or "
               "--tls-certificate";
    }
    return may_send_secret(call) ? "authentication failed: wrong user, password or token"
                                 : "the admin port wants a password or token but has no TLS: add "
                                   "--allow-plain-without-tls to send it anyway";
}

static bool is_broken(CURLcode result)
{
    return result == CURLE_GOT_NOTHING || result == CURLE_SEND_ERROR ||
           result == CURLE_RECV_ERROR || result == CURLE_UNSUPPORTED_PROTOCOL;
}

/* Returns a likely cause for a connection with TLS that has ended without a reason, or "". */
static const char *hint_for_tls(CURLcode result)
{
    if (result == CURLE_SSL_CONNECT_ERROR || result == CURLE_OPERATION_TIMEDOUT) {
        return "; write http:// before an address without TLS";
    }
    return is_broken(result) ? "; the port may want a --tls-certificate that it trusts" : "";
}

/* Returns why TLS has failed, or NULL for another failure of the connection. */
static const char *refusal_of_tls(const struct call *call)
{
    CURLcode result = call->result;
    if (result == CURLE_PEER_FAILED_VERIFICATION || result == CURLE_SSL_CACERT_BADFILE ||
        result == CURLE_SSL_CERTPROBLEM) {
        return call->detail;
    }
    if (!call->uses_tls && is_broken(result) &&
        channel_finds_tls(call->address, call->options->timeout_ms)) {
        return call->registry != NULL ? "the registry wants TLS: write https:// before the address"
                                      : "the admin port wants TLS: add --tls-ca FILE, or write "
                                        "https:// before the address";
    }
    return NULL;
}

static void explain(const struct call *call, struct admin_http_error *error)
{
    const char *refusal = call->result == CURLE_OK ? refusal_of_status(call) : refusal_of_tls(call);
    error->is_refusal = refusal != NULL;
    if (refusal != NULL) {
        snprintf(error->text, sizeof error->text, "%s: %s", call->address, refusal);
    } else if (call->result == CURLE_OK) {
        snprintf(error->text, sizeof error->text, "%s: HTTP status %ld", call->address,
                 call->status);
    } else {
        snprintf(error->text, sizeof error->text, "%s: %s%s", call->address,
                 curl_easy_strerror(call->result),
                 call->uses_tls ? hint_for_tls(call->result) : "");
    }
}

/* Sends the request, with the document as its body unless that is NULL.  The caller frees the
 * response's data. */
static struct body exchange(struct call *call, const char *path, const json_t *document)
{
    struct body body = {NULL, 0};
    char *sent = document != NULL ? json_dumps(document, JSON_COMPACT) : NULL;
    call->uses_tls = call->options->security->uses_tls;
    take_scheme(call, "http://", false);
    take_scheme(call, "https://", true);
    perform(call, path, sent, &body);
    free(sent);
    return body;
}

/* Returns false with an error.  The caller frees the response's data in both cases. */
static bool get(const struct tool_options *options, const char *address, const char *path,
                struct body *body, struct admin_http_error *error)
{
    struct call call = {.options = options, .address = address};
    *error = (struct admin_http_error){0};
    *body = exchange(&call, path, NULL);
    if (call.result != CURLE_OK || call.status != 200) {
        explain(&call, error);
        return false;
    }
    return true;
}

json_t *admin_http_get(const struct tool_options *options, const char *address, const char *path,
                       struct admin_http_error *error)
{
    struct body body = {NULL, 0};
    json_t *document = NULL;
    json_error_t problem;
    if (get(options, address, path, &body, error)) {
        document =
            json_loadb(body.data != NULL ? body.data : "", body.length, JSON_ALLOW_NUL, &problem);
        if (document == NULL) {
            snprintf(error->text, sizeof error->text, "%s: not JSON: %s", address, problem.text);
        }
    }
    free(body.data);
    return document;
}

json_t *admin_http_get_text(const struct tool_options *options, const char *address,
                            const char *path, struct admin_http_error *error)
{
    struct body body = {NULL, 0};
    json_t *text = get(options, address, path, &body, error) ? tool_json_text(body.data) : NULL;
    free(body.data);
    return text;
}

json_t *admin_http_send(const struct tool_options *options, const char *address, const char *method,
                        const char *path, const json_t *document, struct admin_http_error *error)
{
    struct call call = {.options = options, .address = address, .method = method};
    struct body body = exchange(&call, path, document);
    json_t *response = call.result == CURLE_OK ? json_loadb(body.data, body.length, 0, NULL) : NULL;
    free(body.data);
    if (response != NULL && call.status / 100 == 2) {
        return response;
    }
    const char *reason = json_string_value(json_object_get(response, "error"));
    if (response == NULL && (call.status == 404 || call.status == 405)) {
        reason = "the broker runs without fault_injection";
    } else if (response == NULL && call.status == 403) {
        reason = "you are not authorized: faults need the right to alter the cluster";
    }
    if (reason != NULL) {
        snprintf(error->text, sizeof error->text, "%s: %s", call.address, reason);
        error->is_refusal = true;
    } else {
        explain(&call, error);
    }
    json_decref(response);
    return NULL;
}

int admin_http_ask_registry(const struct tool_options *options, void **connection,
                            const char *address, const char *method, const char *path,
                            const json_t *document, json_t **response,
                            struct admin_http_error *error)
{
    *connection = *connection != NULL ? *connection : curl_easy_init();
    ensure(*connection != NULL);
    struct call call = {
        .options = options, .address = address, .method = method, .registry = *connection};
    struct body body = exchange(&call, path, document);
    *response = call.result == CURLE_OK
                    ? json_loadb(body.data, body.length, JSON_DECODE_ANY | JSON_ALLOW_NUL, NULL)
                    : NULL;
    free(body.data);
    explain(&call, error);
    return call.result == CURLE_OK ? (int)call.status : 0;
}

void admin_http_close(void *connection)
{
    sighandler_t handler = signal(SIGPIPE, SIG_IGN);
    curl_easy_cleanup(connection);
    signal(SIGPIPE, handler);
}

bool admin_http_is_plain(const struct tool_options *options, const char *address)
{
    struct security none = {0};
    const struct tool_options anonymous = {.timeout_ms = options->timeout_ms, .security = &none};
    struct call call = {.options = &anonymous, .address = address};
    free(exchange(&call, "/healthz", NULL).data);
    return call.result == CURLE_OK;
}

void admin_http_each(const struct tool_options *options,
                     void (*visit)(const char *address, void *context), void *context)
{
    struct admin_http_error error;
    struct names addresses = {0};
    const char *list = addresses_of_admin(options, &error);
    names_add_list(&addresses, list != NULL ? list : "");
    for (size_t i = 0; i < addresses.count; i++) {
        visit(addresses.items[i], context);
    }
    names_free(&addresses);
}

json_t *admin_http_get_any(const struct tool_options *options, const char *path,
                           struct admin_http_error *error)
{
    static size_t first; /* the address that responded last, so that a broker that hangs delays only
                            one call */
    struct names addresses = {0};
    json_t *document = NULL;
    const char *list = addresses_of_admin(options, error);
    if (list == NULL) {
        return NULL;
    }
    names_add_list(&addresses, list);
    *error = (struct admin_http_error){.text = "--admin names no broker"};
    for (size_t i = 0; i < addresses.count && document == NULL; i++) {
        struct admin_http_error next;
        document = admin_http_get(options, addresses.items[first % addresses.count], path, &next);
        first += document == NULL;
        if (!error->is_refusal) {
            *error = next;
        }
    }
    names_free(&addresses);
    return document;
}
