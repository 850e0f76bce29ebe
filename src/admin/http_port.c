/* SPDX-License-Identifier: Apache-2.0
 *
 * http_port.c -- joins libmicrohttpd with the limits, TLS, the gate and the pages.
 *
 * A plain port without a login, from admin_listener or registry_listener, has only libmicrohttpd's
 * limits.  Every other port also limits its HTTP clients, and has a second thread for deadlines and
 * renewals.
 */
#include "admin/http_port.h"

#include "admin/guard/admin_tls.h"
#include "admin/guard/http_clients.h"
#include "base/array.h"
#include "base/memory.h"
#include "broker/state/broker_process.h"
#include "io/address.h"
#include "io/clock.h"
#include "io/heap_trim.h"

#include <gnutls/abstract.h>
#include <microhttpd.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define HEADER_BYTES_MAX ((size_t)16 * 1024) /* beside Authorization, which may be as long */
/* libmicrohttpd keeps the headers here, a second copy of the cookies, and an index of both. */
#define CONNECTION_BYTES_MAX (64 * 1024)
#define CONNECTION_TIMEOUT_S 10
#define DISMISSED_MAX 8 /* connections that libmicrohttpd has yet to close */
#define MAINTENANCE_NS 100000000
#define BODIES_BYTES_MAX ((size_t)64 << 20) /* of all requests of a port */
#define UNSENT_BYTES_MAX ((size_t)64 << 20) /* beyond them, a port refuses huge pages */
#define HUGE_PAGE_BYTES ((size_t)1 << 20)
#define KEEP_ALIVE_NS 60000000000ull /* a certificate is checked only when a connection begins */
#define CONSOLE_HEADER "X-Flotilla-Console"

/* Headers of every response.  A browser runs only the console's own files, and makes no markup from
 * any string. */
static const char *const common_headers[][2] = {
    {"X-Content-Type-Options", "nosniff"},
    {"Cache-Control", "no-store"},
    {"Cross-Origin-Resource-Policy", "same-origin"},
    {"Content-Security-Policy",
     "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
     "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
     "require-trusted-types-for 'script'"},
};

struct http_port {
    struct MHD_Daemon *daemon;
    struct http_port_setup setup;
    struct gate *gate;     /* NULL: everybody passes */
    struct admin_tls *tls; /* NULL: plain */
    struct http_clients *http_clients;
    int64_t connection_count;
    size_t bodies_bytes;
    size_t unsent_bytes;
    pthread_t maintenance;
    _Atomic bool maintenance_runs;
};

/* The state of a connection, on a port that limits its clients. */
struct visit {
    struct http_client http_client;
    struct io_address address;
    struct admin_tls_session *tls; /* NULL: plain */
    uint64_t began_ns;
    struct gate_pass pass;
};

/* A request, from its first line to the end of its response. */
struct http_exchange {
    struct page_work work;
    char *body;
    size_t body_capacity;
    size_t body_bytes_max; /* counted in bodies_bytes */
    bool keeps_alive;
    char target[];
};

/* ---- Connections ---- */

static enum MHD_Result admit(void *context, const struct sockaddr *peer, socklen_t length)
{
    (void)length;
    struct http_port *port = context;
    struct io_address address;
    if (port->http_clients == NULL ||
        (io_address_from_kernel(&address, peer) &&
         http_clients_admit(port->http_clients, &address, io_monotonic_ns()))) {
        return MHD_YES;
    }
    counter_add(&port->setup.stats->connections_refused, 1);
    return MHD_NO;
}

static struct visit *begin_visit(struct http_port *port, struct MHD_Connection *connection)
{
    struct visit *visit = memory_allocate_zeroed(sizeof *visit);
    int socket = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
    const struct sockaddr *peer =
        MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CLIENT_ADDRESS)->client_addr;
    (void)io_address_from_kernel(&visit->address, peer); /* admit() has checked the family */
    visit->began_ns = io_monotonic_ns();
    http_clients_add(port->http_clients, &visit->http_client, socket, &visit->address,
                     visit->began_ns);
    if (port->tls != NULL) {
        gnutls_session_t session =
            MHD_get_connection_info(connection, MHD_CONNECTION_INFO_GNUTLS_SESSION)->tls_session;
        visit->tls = admin_tls_begin(port->tls, session);
    }
    return visit;
}

/* libmicrohttpd has already freed the TLS session. */
static void end_visit(struct http_port *port, struct visit *visit)
{
    http_clients_remove(port->http_clients, &visit->http_client);
    if (visit->tls != NULL && !admin_tls_end(visit->tls)) {
        counter_add(&port->setup.stats->handshakes_failed, 1);
    }
    explicit_bzero(&visit->pass, sizeof visit->pass);
    memory_free(visit);
}

static void follow_connection(void *context, struct MHD_Connection *connection, void **visit,
                              enum MHD_ConnectionNotificationCode event)
{
    struct http_port *port = context;
    io_heap_trim_add_thread();
    port->connection_count += event == MHD_CONNECTION_NOTIFY_STARTED ? 1 : -1;
    if (port->http_clients == NULL) {
        return;
    }
    if (event == MHD_CONNECTION_NOTIFY_STARTED) {
        *visit = begin_visit(port, connection);
    } else {
        end_visit(port, *visit);
    }
}

/* libmicrohttpd starts only with a source of certificates.  begin_visit() replaces this one. */
static int give_no_certificate(gnutls_session_t session, const gnutls_datum_t *cas, int ca_count,
                               const gnutls_pk_algorithm_t *algorithms, int algorithm_count,
                               gnutls_pcert_st **chain, unsigned int *chain_length,
                               gnutls_privkey_t *key)
{
    (void)session;
    (void)cas;
    (void)ca_count;
    (void)algorithms;
    (void)algorithm_count;
    *chain = NULL;
    *chain_length = 0;
    *key = NULL;
    return -1;
}

static void *maintain(void *argument)
{
    struct http_port *port = argument;
    while (port->maintenance_runs) {
        http_clients_expire(port->http_clients, io_monotonic_ns());
        if (port->tls != NULL) {
            admin_tls_refresh(port->tls);
        }
        nanosleep(&(struct timespec){.tv_nsec = MAINTENANCE_NS}, NULL);
    }
    return NULL;
}

/* ---- Requests ---- */

/* Returns NULL on a port that does not limit its clients. */
static struct visit *visit_of(struct MHD_Connection *connection)
{
    return MHD_get_connection_info(connection, MHD_CONNECTION_INFO_SOCKET_CONTEXT)->socket_context;
}

static enum page_method read_method(const char *method)
{
    if (strcmp(method, "GET") == 0 || strcmp(method, "HEAD") == 0) {
        return PAGE_GET;
    }
    if (strcmp(method, "DELETE") == 0) {
        return PAGE_DELETE;
    }
    if (strcmp(method, "PUT") == 0) {
        return PAGE_PUT;
    }
    return strcmp(method, "POST") == 0 ? PAGE_POST : PAGE_OTHER_METHOD;
}

static void describe_unauthenticated(const struct listener_config *listener,
                                     struct page_request *request)
{
    struct client *client = &request->client;
    *client = (struct client){.principal = CLIENT_ANONYMOUS};
    snprintf(client->listener, sizeof client->listener, "%s", listener->name);
    (void)io_address_from_kernel(
        &client->address,
        MHD_get_connection_info(request->connection, MHD_CONNECTION_INFO_CLIENT_ADDRESS)
            ->client_addr);
    request->sender = (struct sender){
        .kind = SENDER_ANONYMOUS,
        .is_proxied = page_header(request, "Forwarded") != NULL ||
                      page_header(request, "X-Forwarded-For") != NULL ||
                      page_header(request, "X-Real-IP") != NULL ||
                      page_header(request, "Via") != NULL,
        .address = client->address,
        .host = page_header(request, MHD_HTTP_HEADER_HOST),
        .origin = page_header(request, "Origin"),
        .fetch_site = page_header(request, "Sec-Fetch-Site"),
        .content_type = page_header(request, MHD_HTTP_HEADER_CONTENT_TYPE),
    };
}

static enum gate_verdict ask_gate(const struct http_port *port, struct visit *visit,
                                  const char *subject, struct page_request *request)
{
    const struct gate_request question = {
        .pass = &visit->pass,
        .address = visit->address,
        .authorization = page_header(request, MHD_HTTP_HEADER_AUTHORIZATION),
        .subject = subject,
        .operation = request->method == PAGE_GET ? ACL_OPERATION_DESCRIBE : ACL_OPERATION_ALTER,
        .takes_any_user = port->setup.takes_any_user(request),
        .now_ns = request->now_ns,
    };
    enum gate_verdict verdict = gate_check(port->gate, &question);
    if (verdict == GATE_PASSED && visit->pass.is_user) {
        request->sender.kind = SENDER_USER;
        request->sender.is_administrator = visit->pass.may_alter;
        request->sender.is_restricted = visit->pass.is_restricted;
        snprintf(request->client.principal, sizeof request->client.principal,
                 CLIENT_PRINCIPAL_TYPE "%s", visit->pass.user);
    } else if (verdict == GATE_PASSED) {
        request->sender.kind = SENDER_LISTED_TOKEN;
    }
    return verdict;
}

/* The text of a response, until a client that may read slowly has it. */
struct unsent_page {
    struct http_port *port;
    size_t length;
    char *text;
    struct limit_account memory;
};

static void free_unsent(void *context)
{
    struct unsent_page *unsent = context;
    unsent->port->unsent_bytes -= unsent->length;
    limit_account_set(&unsent->memory, 0);
    free(unsent->text);
    memory_free(unsent);
}

/* Takes the page's text.  A large page becomes a refusal while others fill the memory for
 * responses. */
static struct MHD_Response *make_response(struct http_port *port, struct page *page)
{
    struct unsent_page *unsent = memory_allocate_zeroed(sizeof *unsent);
    unsent->memory.limit = &port->setup.blank.broker->memory[MEMORY_HTTP_RESPONSES];
    if ((page->length > BUDGET_SMALL_BYTES && limit_account_is_full(&unsent->memory)) ||
        (page->length > HUGE_PAGE_BYTES && port->unsent_bytes >= UNSENT_BYTES_MAX)) {
        free(page->text);
        *page = port->setup.refuse(MHD_HTTP_SERVICE_UNAVAILABLE, port->setup.busy_text);
    }
    unsent->port = port;
    unsent->length = page->length;
    port->unsent_bytes += page->length;
    unsent->text = page->text;
    page->text = NULL;
    limit_account_set(&unsent->memory, page->length);
    struct MHD_Response *response = MHD_create_response_from_buffer_with_free_callback_cls(
        page->length, unsent->text, free_unsent, unsent);
    if (response == NULL) {
        free_unsent(unsent);
    }
    return response;
}

static enum MHD_Result respond(struct http_port *port, struct http_exchange *exchange)
{
    const struct page_request *request = &exchange->work.request;
    struct page *page = &exchange->work.page;
    struct http_port_stats *stats = port->setup.stats;
    struct MHD_Response *response = make_response(port, page);
    counter_add(page->status >= MHD_HTTP_INTERNAL_SERVER_ERROR ? &stats->responses_failed
                : page->status >= MHD_HTTP_BAD_REQUEST         ? &stats->responses_refused
                                                               : &stats->responses_ok,
                1);
    if (response == NULL) {
        return MHD_NO;
    }
    MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE, page->content_type);
    for (size_t i = 0; i < sizeof common_headers / sizeof common_headers[0]; i++) {
        MHD_add_response_header(response, common_headers[i][0], common_headers[i][1]);
    }
    if (!exchange->keeps_alive) {
        MHD_add_response_header(response, MHD_HTTP_HEADER_CONNECTION, "close");
    }
    if (page->status == MHD_HTTP_UNAUTHORIZED) {
        /* With Basic, a browser would put its own dialog over the console's form. */
        bool is_console = page_header(request, CONSOLE_HEADER) != NULL;
        MHD_add_response_header(response, MHD_HTTP_HEADER_WWW_AUTHENTICATE,
                                is_console ? "Bearer realm=\"admin\"" : gate_challenge(port->gate));
    }
    enum MHD_Result result = MHD_queue_response(request->connection, page->status, response);
    MHD_destroy_response(response);
    return result;
}

static enum MHD_Result refuse(struct http_port *port, struct http_exchange *exchange,
                              unsigned int status, const char *text)
{
    exchange->work.page = port->setup.refuse(status, text);
    return respond(port, exchange);
}

static enum MHD_Result refuse_as_busy(struct http_port *port, struct http_exchange *exchange)
{
    return refuse(port, exchange, MHD_HTTP_SERVICE_UNAVAILABLE, port->setup.busy_text);
}

/* Returns the most that the body can be.  Chunks announce no length. */
static size_t announced_body_bytes(const struct http_port *port, const struct page_request *request)
{
    const char *length = page_header(request, MHD_HTTP_HEADER_CONTENT_LENGTH);
    if (page_header(request, MHD_HTTP_HEADER_TRANSFER_ENCODING) != NULL) {
        return port->setup.body_bytes_max;
    }
    return length != NULL ? strtoull(length, NULL, 10) : 0;
}

/* A port keeps only some of its connections, so that idle senders leave room for others. */
static bool may_keep_alive(const struct http_port *port, const struct page_request *request)
{
    const struct visit *visit = visit_of(request->connection);
    const char *wanted = page_header(request, MHD_HTTP_HEADER_CONNECTION);
    return (port->setup.keeps_alive_unasked ||
            (wanted != NULL && strcasecmp(wanted, "keep-alive") == 0)) &&
           port->connection_count <= port->setup.connections_max / 8 * 3 &&
           (visit == NULL || request->now_ns - visit->began_ns < KEEP_ALIVE_NS);
}

static bool has_too_large_headers(const struct page_request *request)
{
    const char *login = page_header(request, MHD_HTTP_HEADER_AUTHORIZATION);
    size_t login_bytes = login != NULL ? strlen(login) : 0;
    size_t bytes =
        MHD_get_connection_info(request->connection, MHD_CONNECTION_INFO_REQUEST_HEADER_SIZE)
            ->header_size;
    return login_bytes > strlen("Bearer ") + HEADER_BYTES_MAX ||
           bytes > login_bytes + HEADER_BYTES_MAX;
}

/* Unauthenticated and refused requests get their response here, at the end of the headers.
 * libmicrohttpd then reads no body and no further request. */
static enum MHD_Result take_headers(struct http_port *port, struct http_exchange *exchange)
{
    struct page_work *work = &exchange->work;
    struct page_request *request = &work->request;
    struct visit *visit = visit_of(request->connection);
    if (has_too_large_headers(request)) {
        return refuse(port, exchange, MHD_HTTP_REQUEST_HEADER_FIELDS_TOO_LARGE,
                      "The headers exceed 16 KiB.");
    }
    char *subject = NULL;
    if (visit != NULL && visit->tls != NULL && !admin_tls_identify(visit->tls, &subject)) {
        return MHD_NO; /* the certificate was revoked or has expired since the handshake */
    }
    describe_unauthenticated(port->setup.listener, request);
    request->verdict = port->gate != NULL ? ask_gate(port, visit, subject, request) : GATE_PASSED;
    memory_free(subject);
    if (visit != NULL && request->verdict == GATE_PASSED) {
        http_clients_welcome(port->http_clients, &visit->http_client, io_monotonic_ns());
    }
    const struct route *route = port->setup.route(request, &work->page);
    if (route == NULL) {
        return respond(port, exchange);
    }
    if (route->audience == PAGE_FOR_ANYONE) {
        work->page = route->serve(request);
        return respond(port, exchange);
    }
    size_t body_bytes = announced_body_bytes(port, request);
    if (body_bytes > port->setup.body_bytes_max) {
        return refuse(port, exchange, MHD_HTTP_CONTENT_TOO_LARGE, port->setup.too_large_text);
    }
    if (body_bytes > BODIES_BYTES_MAX - port->bodies_bytes) {
        return refuse_as_busy(port, exchange);
    }
    port->bodies_bytes += body_bytes;
    exchange->body_bytes_max = body_bytes;
    exchange->keeps_alive = may_keep_alive(port, request);
    work->route = route;
    return MHD_YES;
}

static enum MHD_Result take_body(struct http_exchange *exchange, const char *data, size_t *length)
{
    struct page_request *request = &exchange->work.request;
    if (*length > exchange->body_bytes_max - request->body_length) {
        return MHD_NO;
    }
    array_reserve(exchange->body, exchange->body_capacity, request->body_length + *length);
    memcpy(exchange->body + request->body_length, data, *length);
    request->body = exchange->body;
    request->body_length += *length;
    *length = 0;
    return MHD_YES;
}

/* Only this call sees the path before libmicrohttpd decodes it, which makes "%2F" a separator. */
static void *begin_exchange(void *context, const char *target, struct MHD_Connection *connection)
{
    const struct http_port *port = context;
    size_t target_bytes = target != NULL ? strlen(target) : 0;
    struct http_exchange *exchange = memory_allocate_zeroed(sizeof *exchange + target_bytes + 1);
    memcpy(exchange->target, target != NULL ? target : "", target_bytes);
    exchange->work.request = port->setup.blank;
    exchange->work.request.connection = connection;
    exchange->work.request.target = exchange->target;
    return exchange;
}

/* libmicrohttpd calls this after the headers, for each piece of the body, at the end of the
 * request, and again when a worker has resumed the connection. */
static enum MHD_Result handle(void *context, struct MHD_Connection *connection, const char *url,
                              const char *method, const char *version, const char *upload_data,
                              size_t *upload_size, void **request_context)
{
    (void)connection;
    (void)version;
    struct http_port *port = context;
    struct http_exchange *exchange = *request_context;
    struct page_work *work = &exchange->work;
    if (work->request.path == NULL) {
        work->request.now_ns = io_monotonic_ns();
        work->request.method = read_method(method);
        work->request.path = url;
        return take_headers(port, exchange);
    }
    if (work->route == NULL) {
        return MHD_NO; /* a daemon that stops has dropped the refusal */
    }
    if (*upload_size > 0) {
        return take_body(exchange, upload_data, upload_size);
    }
    if (work->route->thread == PAGE_ON_ADMIN_THREAD) {
        work->page = work->route->serve(&work->request);
    } else if (!work->is_done && port->setup.serve_from_cache != NULL &&
               port->setup.serve_from_cache(&work->request, &work->page)) {
        counter_add(&port->setup.stats->cache_hits, 1);
    } else if (!work->is_done &&
               page_worker_submit(port->setup.workers[work->route->thread], work)) {
        return MHD_YES;
    }
    return work->page.status != PAGE_NOT_YET ? respond(port, exchange)
                                             : refuse_as_busy(port, exchange);
}

static void end_exchange(void *context, struct MHD_Connection *connection, void **request_context,
                         enum MHD_RequestTerminationCode reason)
{
    struct http_port *port = context;
    struct http_exchange *exchange = *request_context;
    if (exchange == NULL) {
        return;
    }
    if (port->http_clients != NULL && reason == MHD_REQUEST_TERMINATED_COMPLETED_OK) {
        http_clients_await_request(port->http_clients, &visit_of(connection)->http_client,
                                   io_monotonic_ns());
    }
    port->bodies_bytes -= exchange->body_bytes_max;
    free(exchange->work.page.text);
    memory_free(exchange->body);
    memory_free(exchange);
    *request_context = NULL;
}

/* ---- Start and end ---- */

static bool start_guards(struct http_port *port, char *error, size_t error_size)
{
    const struct listener_config *listener = port->setup.listener;
    struct broker *broker = port->setup.blank.broker;
    if (gate_is_configured(broker->config, listener)) {
        port->gate = gate_new(broker, listener, port->setup.stats, error, error_size);
        if (port->gate == NULL) {
            return false;
        }
    } else if (listener->is_implied) {
        return true;
    }
    if (listener_has_tls(listener)) {
        port->tls = admin_tls_new(broker, listener, error, error_size);
        if (port->tls == NULL) {
            return false;
        }
    }
    port->http_clients = http_clients_new(broker->config, port->setup.connections_max);
    port->maintenance_runs = true;
    int result = pthread_create(&port->maintenance, NULL, maintain, port);
    if (result != 0) {
        port->maintenance_runs = false;
        snprintf(error, error_size, "cannot start a thread for %s: %s", port->setup.key,
                 strerror(result));
    }
    return result == 0;
}

static bool start_daemon(struct http_port *port, char *error, size_t error_size)
{
    const struct listener_config *listener = port->setup.listener;
    struct io_address address;
    const char *host = strcmp(listener->host, "localhost") == 0 ? "127.0.0.1" : listener->host;
    if (!io_address_parse(&address, host, listener->port)) {
        snprintf(error, error_size, "%s: '%s' is not an address", port->setup.key, listener->host);
        return false;
    }
    /* libmicrohttpd would not tell why a bind has failed. */
    int fd = io_address_listen(&(struct io_listener_options){.address = address});
    if (fd < 0) {
        snprintf(error, error_size, "%s %s:%u: %s", port->setup.key, listener->host, listener->port,
                 strerror(-fd));
        return false;
    }
    /* poll(), because select() cannot watch descriptors from 1,024 on, and a broker with many
     * partitions has more. */
    unsigned int flags = MHD_USE_POLL_INTERNAL_THREAD | MHD_ALLOW_SUSPEND_RESUME;
    char priorities[] = ADMIN_TLS_PRIORITIES;
    struct MHD_OptionItem tls_options[3] = {{MHD_OPTION_END, 0, NULL}};
    if (port->tls != NULL) {
        flags |= MHD_USE_TLS;
        tls_options[0] = (struct MHD_OptionItem){MHD_OPTION_HTTPS_PRIORITIES, 0, priorities};
        tls_options[1] =
            (struct MHD_OptionItem){MHD_OPTION_HTTPS_CERT_CALLBACK, 0, give_no_certificate};
    }
    struct MHD_OptionItem options[] = {
        {MHD_OPTION_LISTEN_SOCKET, fd, NULL},
        {MHD_OPTION_CONNECTION_LIMIT,
         port->setup.connections_max + (port->http_clients != NULL ? DISMISSED_MAX : 0), NULL},
        {MHD_OPTION_CONNECTION_MEMORY_LIMIT, CONNECTION_BYTES_MAX, NULL},
        {MHD_OPTION_CONNECTION_TIMEOUT, CONNECTION_TIMEOUT_S, NULL},
        {MHD_OPTION_NOTIFY_CONNECTION, (intptr_t)follow_connection, port},
        {MHD_OPTION_URI_LOG_CALLBACK, (intptr_t)begin_exchange, port},
        {MHD_OPTION_NOTIFY_COMPLETED, (intptr_t)end_exchange, port},
        {MHD_OPTION_ARRAY, 0, tls_options},
        {MHD_OPTION_END, 0, NULL},
    };
    port->daemon = MHD_start_daemon(flags, listener->port, admit, port, handle, port,
                                    MHD_OPTION_ARRAY, options, MHD_OPTION_END);
    if (port->daemon == NULL) {
        snprintf(error, error_size,
                 "cannot start the HTTP server of %s: check the limits of processes and open files",
                 port->setup.key);
    }
    return port->daemon != NULL;
}

struct http_port *http_port_start(const struct http_port_setup *setup, char *error,
                                  size_t error_size)
{
    struct http_port *port = memory_allocate_zeroed(sizeof *port);
    port->setup = *setup;
    if (!start_guards(port, error, error_size) || !start_daemon(port, error, error_size)) {
        http_port_stop(port);
        return NULL;
    }
    return port;
}

void http_port_stop(struct http_port *port)
{
    if (port == NULL) {
        return;
    }
    if (atomic_exchange(&port->maintenance_runs, false)) {
        pthread_join(port->maintenance, NULL);
    }
    if (port->daemon != NULL) {
        MHD_stop_daemon(port->daemon);
    }
    http_clients_free(port->http_clients);
    admin_tls_free(port->tls);
    gate_free(port->gate);
    memory_free(port);
}
