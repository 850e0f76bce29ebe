/* SPDX-License-Identifier: Apache-2.0
 *
 * admin.c -- joins libmicrohttpd with the limits, TLS, the gate and the pages.
 *
 * The plain port of admin_listener, without admin_tokens_file, has only libmicrohttpd's limits.
 * Every other port also has visitors, and a second thread for deadlines and renewals.
 */
#include "admin/admin.h"

#include "admin/admin_tls.h"
#include "admin/pages.h"
#include "admin/visitors.h"
#include "base/memory.h"
#include "io/address.h"

#include <errno.h>
#include <gnutls/abstract.h>
#include <microhttpd.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define CONNECTION_BYTES_MAX (16 * 1024)
#define CONNECTION_TIMEOUT_S 10
#define DISMISSED_MAX 8 /* connections that libmicrohttpd has yet to close */
#define UPKEEP_NS 100000000

struct admin {
    struct MHD_Daemon *daemon;
    struct broker *broker;
    struct gate *gate;     /* NULL: everybody passes */
    struct admin_tls *tls; /* NULL: plain */
    struct visitors *visitors;
    struct admin_stats stats;
    struct told_readiness told;
    pthread_t upkeep;
    _Atomic bool upkeep_runs;
};

/* The state of a connection, on a port with visitors. */
struct visit {
    struct visitor visitor;
    struct io_address address;
    gnutls_session_t session; /* NULL: plain */
    struct admin_tls_keys *keys;
    bool is_established; /* the TLS handshake is complete */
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
    if (admin->visitors == NULL || (io_address_from_kernel(&address, peer) &&
                                    visitors_admit(admin->visitors, &address, now_ns()))) {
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
    visitors_add(admin->visitors, &visit->visitor, socket, &visit->address, now_ns());
    if (admin->tls != NULL) {
        visit->session =
            MHD_get_connection_info(connection, MHD_CONNECTION_INFO_GNUTLS_SESSION)->tls_session;
        visit->keys = admin_tls_begin(admin->tls, visit->session, &visit->is_established);
    }
    return visit;
}

/* libmicrohttpd has already freed the TLS session. */
static void end_visit(struct admin *admin, struct visit *visit)
{
    visitors_remove(admin->visitors, &visit->visitor);
    if (visit->keys != NULL) {
        counter_add(&admin->stats.handshakes_failed, visit->is_established ? 0 : 1);
        admin_tls_end(visit->keys);
    }
    memory_free(visit);
}

static void follow_connection(void *context, struct MHD_Connection *connection, void **visit,
                              enum MHD_ConnectionNotificationCode event)
{
    struct admin *admin = context;
    if (admin->visitors == NULL) {
        return;
    }
    if (event == MHD_CONNECTION_NOTIFY_STARTED) {
        *visit = begin_visit(admin, connection);
    } else {
        end_visit(admin, *visit);
    }
}

/* libmicrohttpd starts only with a source of certificates.  begin_visit() replaces this one. */
static int give_no_certificate(gnutls_session_t session, const gnutls_datum_t *authorities,
                               int authority_count, const gnutls_pk_algorithm_t *algorithms,
                               int algorithm_count, gnutls_pcert_st **chain,
                               unsigned int *chain_length, gnutls_privkey_t *key)
{
    (void)session;
    (void)authorities;
    (void)authority_count;
    (void)algorithms;
    (void)algorithm_count;
    *chain = NULL;
    *chain_length = 0;
    *key = NULL;
    return -1;
}

static void *keep_up(void *argument)
{
    struct admin *admin = argument;
    while (admin->upkeep_runs) {
        visitors_expire(admin->visitors, now_ns());
        if (admin->tls != NULL) {
            admin_tls_refresh(admin->tls);
        }
        nanosleep(&(struct timespec){.tv_nsec = UPKEEP_NS}, NULL);
    }
    return NULL;
}

/* ---- Requests ---- */

static enum gate_verdict ask_gate(struct gate *gate, struct MHD_Connection *connection,
                                  const struct visit *visit, bool only_reads)
{
    char *subject = visit->session != NULL ? admin_tls_subject(visit->session) : NULL;
    const struct gate_request request = {
        .address = visit->address,
        .authorization =
            MHD_lookup_connection_value(connection, MHD_HEADER_KIND, MHD_HTTP_HEADER_AUTHORIZATION),
        .subject = subject,
        .operation = only_reads ? ACL_OPERATION_DESCRIBE : ACL_OPERATION_ALTER,
        .now_ns = now_ns(),
    };
    enum gate_verdict verdict = gate_check(gate, &request);
    memory_free(subject);
    return verdict;
}

static enum MHD_Result respond(const struct admin *admin, struct MHD_Connection *connection,
                               struct page page)
{
    struct MHD_Response *response =
        MHD_create_response_from_buffer(page.length, page.text, MHD_RESPMEM_MUST_FREE);
    if (response == NULL) {
        free(page.text);
        return MHD_NO;
    }
    MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE, page.content_type);
    MHD_add_response_header(response, "X-Content-Type-Options", "nosniff");
    if (page.status == MHD_HTTP_UNAUTHORIZED) {
        MHD_add_response_header(response, MHD_HTTP_HEADER_WWW_AUTHENTICATE,
                                gate_challenge(admin->gate));
    }
    enum MHD_Result result = MHD_queue_response(connection, page.status, response);
    MHD_destroy_response(response);
    return result;
}

/* Answers at the end of the headers.  libmicrohttpd then reads no body and no further request. */
static enum MHD_Result handle(void *context, struct MHD_Connection *connection, const char *url,
                              const char *method, const char *version, const char *upload_data,
                              size_t *upload_size, void **connection_context)
{
    (void)version;
    (void)upload_data;
    (void)connection_context;
    struct admin *admin = context;
    struct visit *visit =
        MHD_get_connection_info(connection, MHD_CONNECTION_INFO_SOCKET_CONTEXT)->socket_context;
    bool only_reads =
        *upload_size == 0 && (strcmp(method, "GET") == 0 || strcmp(method, "HEAD") == 0);
    *upload_size = 0;
    const struct page_request request = {
        .broker = admin->broker,
        .stats = &admin->stats,
        .told = &admin->told,
        .now_ns = now_ns(),
        .path = url,
        .only_reads = only_reads,
        .verdict = admin->gate != NULL ? ask_gate(admin->gate, connection, visit, only_reads)
                                       : GATE_PASSED,
    };
    if (visit != NULL && request.verdict == GATE_PASSED) {
        visitors_welcome(admin->visitors, &visit->visitor, now_ns());
    }
    return respond(admin, connection, page_serve(&request));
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
    admin->visitors = visitors_new(config);
    admin->upkeep_runs = true;
    int result = pthread_create(&admin->upkeep, NULL, keep_up, admin);
    if (result != 0) {
        admin->upkeep_runs = false;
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
    unsigned int flags = MHD_USE_POLL_INTERNAL_THREAD;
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
        {MHD_OPTION_CONNECTION_LIMIT, VISITORS_MAX + (admin->visitors != NULL ? DISMISSED_MAX : 0),
         NULL},
        {MHD_OPTION_CONNECTION_MEMORY_LIMIT, CONNECTION_BYTES_MAX, NULL},
        {MHD_OPTION_CONNECTION_TIMEOUT, CONNECTION_TIMEOUT_S, NULL},
        {MHD_OPTION_NOTIFY_CONNECTION, (intptr_t)follow_connection, admin},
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
    if (atomic_exchange(&admin->upkeep_runs, false)) {
        pthread_join(admin->upkeep, NULL);
    }
    if (admin->daemon != NULL) {
        MHD_stop_daemon(admin->daemon);
    }
    visitors_free(admin->visitors);
    admin_tls_free(admin->tls);
    gate_free(admin->gate);
    memory_free(admin);
}
