/* SPDX-License-Identifier: Apache-2.0
 *
 * admin.c -- joins libmicrohttpd with the limits, TLS, the gate and the pages.
 *
 * The plain port of admin_listener, without admin_tokens_file, has only libmicrohttpd's limits.
 * Every other port also limits its HTTP clients, and has a second thread for deadlines and
 * renewals.
 */
#include "admin/admin.h"

#include "admin/guard/admin_tls.h"
#include "admin/guard/http_clients.h"
#include "admin/page_worker.h"
#include "base/memory.h"
#include "broker/state/broker_process.h"
#include "io/address.h"

#include <errno.h>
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
#define BODY_BYTES_MAX ((size_t)256 * 1024)
#define SLOW_PAGES_WAITING_MAX                                                                     \
    8 /* so that messages and changes leave connections for monitoring                             \
       */
#define KEEP_ALIVE_NS 60000000000ull  /* a certificate is checked only when a connection begins */
#define KEEP_ALIVE_CONNECTIONS_MAX 24 /* so that open tabs leave connections for monitoring */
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

struct admin {
    struct MHD_Daemon *daemon;
    struct broker *broker;
    struct gate *gate;     /* NULL: everybody passes */
    struct admin_tls *tls; /* NULL: plain */
    struct http_clients *http_clients;
    struct page_worker *workers[PAGE_WORKERS];
    struct observer *observer;
    struct admin_stats stats;
    struct told_readiness reported;
    int connection_count;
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

/* A request, from the end of its headers to the end of its response. */
struct http_exchange {
    struct page_work work;
    char *body;
    bool keeps_alive;
};

static uint64_t now_ns(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
}

/* ---- Connections ---- */

static enum MHD_Result admit(void *context, const struct sockaddr *peer, socklen_t length)
{
    (void)length;
    struct admin *admin = context;
    struct io_address address;
    if (admin->http_clients == NULL ||
        (io_address_from_kernel(&address, peer) &&
         http_clients_admit(admin->http_clients, &address, now_ns()))) {
        return MHD_YES;
    }
    counter_add(&admin->stats.connections_refused, 1);
    return MHD_NO;
}

static struct visit *begin_visit(struct admin *admin, struct MHD_Connection *connection)
{
    struct visit *visit = memory_allocate_zeroed(sizeof *visit);
    int socket = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
    const struct sockaddr *peer =
        MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CLIENT_ADDRESS)->client_addr;
    (void)io_address_from_kernel(&visit->address, peer); /* admit() has checked the family */
    visit->began_ns = now_ns();
    http_clients_add(admin->http_clients, &visit->http_client, socket, &visit->address,
                     visit->began_ns);
    if (admin->tls != NULL) {
        gnutls_session_t session =
            MHD_get_connection_info(connection, MHD_CONNECTION_INFO_GNUTLS_SESSION)->tls_session;
        visit->tls = admin_tls_begin(admin->tls, session);
    }
    return visit;
}

/* libmicrohttpd has already freed the TLS session. */
static void end_visit(struct admin *admin, struct visit *visit)
{
    http_clients_remove(admin->http_clients, &visit->http_client);
    if (visit->tls != NULL && !admin_tls_end(visit->tls)) {
        counter_add(&admin->stats.handshakes_failed, 1);
    }
    explicit_bzero(&visit->pass, sizeof visit->pass);
    memory_free(visit);
}

static void follow_connection(void *context, struct MHD_Connection *connection, void **visit,
                              enum MHD_ConnectionNotificationCode event)
{
    struct admin *admin = context;
    admin->connection_count += event == MHD_CONNECTION_NOTIFY_STARTED ? 1 : -1;
    if (admin->http_clients == NULL) {
        return;
    }
    if (event == MHD_CONNECTION_NOTIFY_STARTED) {
        *visit = begin_visit(admin, connection);
    } else {
        end_visit(admin, *visit);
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
    struct admin *admin = argument;
    while (admin->maintenance_runs) {
        http_clients_expire(admin->http_clients, now_ns());
        if (admin->tls != NULL) {
            admin_tls_refresh(admin->tls);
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
    return strcmp(method, "POST") == 0 ? PAGE_POST : PAGE_OTHER_METHOD;
}

static void describe_unauthenticated(struct page_request *request)
{
    struct client *client = &request->client;
    *client = (struct client){.principal = CLIENT_ANONYMOUS};
    snprintf(client->listener, sizeof client->listener, "%s",
             broker_config_admin_listener(request->broker->config)->name);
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

static enum gate_verdict ask_gate(struct gate *gate, struct visit *visit, const char *subject,
                                  struct page_request *request)
{
    const struct gate_request question = {
        .pass = &visit->pass,
        .address = visit->address,
        .authorization = page_header(request, MHD_HTTP_HEADER_AUTHORIZATION),
        .subject = subject,
        .operation = request->method == PAGE_GET ? ACL_OPERATION_DESCRIBE : ACL_OPERATION_ALTER,
        .takes_any_user = page_takes_any_user(request),
        .now_ns = request->now_ns,
    };
    enum gate_verdict verdict = gate_check(gate, &question);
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

static enum MHD_Result respond(const struct admin *admin, struct http_exchange *exchange)
{
    const struct page_request *request = &exchange->work.request;
    struct page *page = &exchange->work.page;
    struct MHD_Response *response =
        MHD_create_response_from_buffer(page->length, page->text, MHD_RESPMEM_MUST_FREE);
    if (response == NULL) {
        return MHD_NO;
    }
    page->text = NULL;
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
                                is_console ? "Bearer realm=\"admin\""
                                           : gate_challenge(admin->gate));
    }
    enum MHD_Result result = MHD_queue_response(request->connection, page->status, response);
    MHD_destroy_response(response);
    return result;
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
static enum MHD_Result take_headers(struct admin *admin, struct http_exchange *exchange)
{
    struct page_work *work = &exchange->work;
    struct page_request *request = &work->request;
    struct visit *visit = visit_of(request->connection);
    if (has_too_large_headers(request)) {
        work->page =
            page_of_error(MHD_HTTP_REQUEST_HEADER_FIELDS_TOO_LARGE, "The headers exceed 16 KiB.");
        return respond(admin, exchange);
    }
    char *subject = NULL;
    if (visit != NULL && visit->tls != NULL && !admin_tls_identify(visit->tls, &subject)) {
        return MHD_NO; /* the certificate was revoked or has expired since the handshake */
    }
    describe_unauthenticated(request);
    request->verdict =
        admin->gate != NULL ? ask_gate(admin->gate, visit, subject, request) : GATE_PASSED;
    memory_free(subject);
    if (visit != NULL && request->verdict == GATE_PASSED) {
        http_clients_welcome(admin->http_clients, &visit->http_client, now_ns());
    }
    work->route = page_route(request, &work->page);
    if (work->route == NULL) {
        return respond(admin, exchange);
    }
    if (work->route->audience == PAGE_FOR_ANYONE) {
        work->page = work->route->serve(request);
        return respond(admin, exchange);
    }
    const char *length = page_header(request, MHD_HTTP_HEADER_CONTENT_LENGTH);
    if (length != NULL && strtoull(length, NULL, 10) > BODY_BYTES_MAX) {
        work->page = page_of_error(MHD_HTTP_CONTENT_TOO_LARGE, "The body exceeds 256 KiB.");
        return respond(admin, exchange);
    }
    /* Connections are few, so only a sender that asks for it keeps one.  Browsers do. */
    const char *wanted = page_header(request, MHD_HTTP_HEADER_CONNECTION);
    exchange->keeps_alive = wanted != NULL && strcasecmp(wanted, "keep-alive") == 0 &&
                            admin->connection_count <= KEEP_ALIVE_CONNECTIONS_MAX &&
                            (visit == NULL || request->now_ns - visit->began_ns < KEEP_ALIVE_NS);
    return MHD_YES;
}

static enum MHD_Result take_body(struct http_exchange *exchange, const char *data, size_t *length)
{
    struct page_request *request = &exchange->work.request;
    if (*length > BODY_BYTES_MAX - request->body_length) {
        return MHD_NO;
    }
    if (exchange->body == NULL) {
        request->body = exchange->body = memory_allocate(BODY_BYTES_MAX);
    }
    memcpy(exchange->body + request->body_length, data, *length);
    request->body_length += *length;
    *length = 0;
    return MHD_YES;
}

/* libmicrohttpd calls this after the headers, for each piece of the body, at the end of the
 * request, and again when a worker has resumed the connection. */
static enum MHD_Result handle(void *context, struct MHD_Connection *connection, const char *url,
                              const char *method, const char *version, const char *upload_data,
                              size_t *upload_size, void **request_context)
{
    (void)version;
    struct admin *admin = context;
    struct http_exchange *exchange = *request_context;
    if (exchange == NULL) {
        *request_context = exchange = memory_allocate_zeroed(sizeof *exchange);
        exchange->work.request = (struct page_request){
            .broker = admin->broker,
            .stats = &admin->stats,
            .observer = admin->observer,
            .reported = &admin->reported,
            .connection = connection,
            .now_ns = now_ns(),
            .method = read_method(method),
            .path = url,
        };
        return take_headers(admin, exchange);
    }
    struct page_work *work = &exchange->work;
    if (work->route == NULL) {
        return MHD_NO; /* a daemon that stops has dropped the refusal */
    }
    if (*upload_size > 0) {
        return take_body(exchange, upload_data, upload_size);
    }
    if (work->route->thread == PAGE_ON_ADMIN_THREAD) {
        work->page = work->route->serve(&work->request);
    } else if (!work->has_page && page_worker_submit(admin->workers[work->route->thread], work)) {
        return MHD_YES;
    }
    return respond(admin, exchange);
}

static void end_exchange(void *context, struct MHD_Connection *connection, void **request_context,
                         enum MHD_RequestTerminationCode reason)
{
    struct admin *admin = context;
    struct http_exchange *exchange = *request_context;
    if (exchange == NULL) {
        return;
    }
    if (admin->http_clients != NULL && reason == MHD_REQUEST_TERMINATED_COMPLETED_OK) {
        http_clients_await_request(admin->http_clients, &visit_of(connection)->http_client,
                                   now_ns());
    }
    free(exchange->work.page.text);
    memory_free(exchange->body);
    memory_free(exchange);
    *request_context = NULL;
}

/* ---- Start and end ---- */

static bool start_guards(struct admin *admin, const struct broker_config *config, char *error,
                         size_t error_size)
{
    const struct listener_config *listener = broker_config_admin_listener(config);
    if (gate_is_configured(config)) {
        admin->gate = gate_new(admin->broker, &admin->stats, error, error_size);
        if (admin->gate == NULL) {
            return false;
        }
    } else if (listener->is_implied) {
        return true;
    }
    if (listener_has_tls(listener)) {
        admin->tls = admin_tls_new(admin->broker, error, error_size);
        if (admin->tls == NULL) {
            return false;
        }
    }
    admin->http_clients = http_clients_new(config);
    admin->maintenance_runs = true;
    int result = pthread_create(&admin->maintenance, NULL, maintain, admin);
    if (result != 0) {
        admin->maintenance_runs = false;
        snprintf(error, error_size, "cannot start a thread for the admin port: %s",
                 strerror(result));
    }
    return result == 0;
}

static bool start_daemon(struct admin *admin, const struct broker_config *config, char *error,
                         size_t error_size)
{
    struct io_address address;
    struct sockaddr_storage storage;
    const char *host =
        strcmp(config->admin_host, "localhost") == 0 ? "127.0.0.1" : config->admin_host;
    if (!io_address_parse(&address, host, config->admin_port)) {
        snprintf(error, error_size, "admin_listener: '%s' is not an address", config->admin_host);
        return false;
    }
    io_address_to_kernel(&address, &storage);
    /* poll(), because select() cannot watch descriptors from 1,024 on, and a broker with many
     * partitions has more. */
    unsigned int flags = MHD_USE_POLL_INTERNAL_THREAD | MHD_ALLOW_SUSPEND_RESUME;
    if (address.family == 6) {
        flags |= MHD_USE_DUAL_STACK; /* [::] accepts IPv4 clients too, as the other listeners do */
    }
    char priorities[] = ADMIN_TLS_PRIORITIES;
    struct MHD_OptionItem tls_options[3] = {{MHD_OPTION_END, 0, NULL}};
    if (admin->tls != NULL) {
        flags |= MHD_USE_TLS;
        tls_options[0] = (struct MHD_OptionItem){MHD_OPTION_HTTPS_PRIORITIES, 0, priorities};
        tls_options[1] =
            (struct MHD_OptionItem){MHD_OPTION_HTTPS_CERT_CALLBACK, 0, give_no_certificate};
    }
    struct MHD_OptionItem options[] = {
        {MHD_OPTION_SOCK_ADDR, 0, &storage},
        {MHD_OPTION_CONNECTION_LIMIT,
         HTTP_CLIENTS_MAX + (admin->http_clients != NULL ? DISMISSED_MAX : 0), NULL},
        {MHD_OPTION_CONNECTION_MEMORY_LIMIT, CONNECTION_BYTES_MAX, NULL},
        {MHD_OPTION_CONNECTION_TIMEOUT, CONNECTION_TIMEOUT_S, NULL},
        {MHD_OPTION_NOTIFY_CONNECTION, (intptr_t)follow_connection, admin},
        {MHD_OPTION_NOTIFY_COMPLETED, (intptr_t)end_exchange, admin},
        {MHD_OPTION_ARRAY, 0, tls_options},
        {MHD_OPTION_END, 0, NULL},
    };
    admin->daemon = MHD_start_daemon(flags, config->admin_port, admit, admin, handle, admin,
                                     MHD_OPTION_ARRAY, options, MHD_OPTION_END);
    if (admin->daemon == NULL) {
        snprintf(error, error_size, "admin_listener %s:%u: %s", config->admin_host,
                 config->admin_port, errno != 0 ? strerror(errno) : "cannot be opened");
    }
    return admin->daemon != NULL;
}

struct admin *admin_start(struct broker *broker, const struct broker_config *config, char *error,
                          size_t error_size)
{
    struct admin *admin = memory_allocate_zeroed(sizeof *admin);
    admin->broker = broker;
    admin->observer = observer_new(broker);
    json_object_seed(0); /* before several threads make objects */
    for (size_t i = 0; i < PAGE_WORKERS; i++) {
        bool takes_all = i == PAGE_ON_STATUS_WORKER || i == PAGE_ON_FAULTS_WORKER;
        admin->workers[i] = page_worker_new(takes_all ? HTTP_CLIENTS_MAX : SLOW_PAGES_WAITING_MAX);
    }
    if (!start_guards(admin, config, error, error_size) ||
        !start_daemon(admin, config, error, error_size)) {
        admin_stop(admin);
        return NULL;
    }
    return admin;
}

void admin_stop(struct admin *admin)
{
    if (admin == NULL) {
        return;
    }
    if (atomic_exchange(&admin->maintenance_runs, false)) {
        pthread_join(admin->maintenance, NULL);
    }
    for (size_t i = 0; i < PAGE_WORKERS; i++) {
        page_worker_stop(admin->workers[i]);
    }
    if (admin->daemon != NULL) {
        MHD_stop_daemon(admin->daemon);
    }
    for (size_t i = 0; i < PAGE_WORKERS; i++) {
        page_worker_free(admin->workers[i]);
    }
    observer_free(admin->observer);
    http_clients_free(admin->http_clients);
    admin_tls_free(admin->tls);
    gate_free(admin->gate);
    memory_free(admin);
}
