/* SPDX-License-Identifier: Apache-2.0
 *
 * login.c -- see login.h.
 *
 * A login serves one request at a time, and the connection reads no other meanwhile.  The request
 * may wait for three things: the broker's knowledge of its users, a check beside the loop, and the
 * delay of a refusal.
 *
 * A shard runs one check at a time and takes the addresses in turn.  A connection has at most one
 * check waiting, so the limits of connections bound the queue.
 */
#include "broker/connection/login.h"

#include "base/assert.h"
#include "base/memory.h"
#include "broker/connection/admission.h"
#include "broker/connection/connection_internal.h"
#include "broker/login/jwks_keeper.h"
#include "broker/login/sasl_facts.h"
#include "broker/state/broker_shard.h"
#include "cluster/credential.h"

#include <string.h>

#define REFUSAL_DELAY_NS 100000000ull /* Kafka's connection.failed.authentication.delay.ms */
#define READY_LOOK_NS 50000000ull
#define REPEAT_NS 1000000000ull /* least time between the logins of a connection */

struct login {
    struct connection_table *table;
    struct connection *connection; /* NULL: closed during the check */
    struct sasl_server *server;
    struct request *request; /* NULL: the client is to send the next one */
    login_encoder encode;
    struct login_response refusal;
    bool is_refusal_reported;
    struct io_timer timer;
    struct fair_entry waiting; /* in the table's queue checks */
    struct io_work check;
    const struct sasl_result *check_result;
};

static void take_result(struct login *login, const struct sasl_result *result);

/* ---- Responses ---- */

static void respond(struct request *request, login_encoder encode,
                    const struct login_response *response, bool closes)
{
    struct wire_writer body;
    wire_writer_init(&body, 128);
    encode(request, response, &body);
    /* A bare token has no place for an error. */
    request->wants_no_response = closes && request->version == LOGIN_BARE_VERSION;
    request->finish(request, &body, closes);
}

static void respond_to_request(struct login *login, enum session_stage stage,
                               struct login_response response)
{
    struct request *request = login->request;
    login->request = NULL;
    login->connection->session.stage = stage;
    respond(request, login->encode, &response, response.error != WIRE_ERROR_NONE);
}

static void call_later(struct login *login, void (*fire)(struct io_timer *timer), uint64_t delay_ns)
{
    struct io_loop *loop = login->table->shard->loop;
    io_timer_init(&login->timer, fire);
    io_timer_start(loop, &login->timer, io_clock_ns(loop) + delay_ns);
}

static void report_refusal(struct login *login, const char *user, const char *reason)
{
    if (!login->is_refusal_reported) {
        login->is_refusal_reported = true;
        connection_session_report_refusal(login->connection, user, reason);
    }
}

static void send_refusal(struct io_timer *timer)
{
    struct login *login = container_of(timer, struct login, timer);
    respond_to_request(login, SESSION_BUSY, login->refusal);
}

static void refuse(struct login *login, enum wire_error error, const char *message)
{
    report_refusal(login, "", message);
    login->refusal = (struct login_response){.error = error, .message = message};
    call_later(login, send_refusal, REFUSAL_DELAY_NS);
}

/* ---- Life ---- */

/* Gives the request to the login of its connection, which begins if there is none. */
static struct login *hold(struct request *request, login_encoder encode)
{
    struct connection *connection = connection_of(request);
    struct login *login = connection->session.login;
    if (login == NULL) {
        login = connection->session.login = memory_allocate_zeroed(sizeof *login);
        login->table = connection->shard->connections;
        login->connection = connection;
    }
    ensure(login->request == NULL);
    login->request = request;
    login->encode = encode;
    connection->session.stage = SESSION_BUSY;
    return login;
}

static void login_free(struct login *login)
{
    sasl_server_free(login->server);
    memory_free(login);
}

void login_end(struct connection *connection)
{
    struct login *login = connection->session.login;
    if (login == NULL) {
        return;
    }
    connection->session.login = NULL;
    login->connection = NULL;
    io_timer_stop(connection->shard->loop, &login->timer);
    fair_queue_remove(&login->table->checks, &login->waiting);
    if (login->request != NULL) {
        request_end(login->request);
    }
    if (login->table->checked != login) {
        login_free(login);
    }
}

/* ---- The handshake ---- */

bool login_offers(const struct request *request, enum sasl_mechanism mechanism)
{
    static const uint32_t bits[SASL_MECHANISM_COUNT] = {
        [SASL_PLAIN] = LISTENER_SASL_PLAIN,
        [SASL_SCRAM_SHA_256] = LISTENER_SASL_SCRAM_SHA_256,
        [SASL_SCRAM_SHA_512] = LISTENER_SASL_SCRAM_SHA_512,
        [SASL_OAUTHBEARER] = LISTENER_SASL_OAUTHBEARER,
    };
    return (connection_of(request)->listener->sasl & bits[mechanism]) != 0;
}

/* A starting broker would refuse a right password, and clients do not try a refused one again.
 * Loaded metadata contains the first administrator. */
static bool can_judge(struct broker_shard *shard, enum sasl_mechanism mechanism)
{
    return mechanism == SASL_OAUTHBEARER ? jwks_keeper_keys(shard) != NULL
                                         : shard->metadata_is_loaded;
}

static void respond_to_handshake_when_ready(struct io_timer *timer)
{
    struct login *login = container_of(timer, struct login, timer);
    struct broker_shard *shard = login->table->shard;
    struct session *session = &login->connection->session;
    uint64_t now_ns = io_now_ns(shard->loop);
    if (now_ns < session->next_login_ns || !can_judge(shard, session->mechanism)) {
        call_later(login, respond_to_handshake_when_ready, READY_LOOK_NS);
        return;
    }
    session->next_login_ns = now_ns + REPEAT_NS;
    login->server = sasl_server_new(session->mechanism);
    respond_to_request(
        login, login->request->version == 0 ? SESSION_AWAITS_BARE_TOKEN : SESSION_AWAITS_TOKEN,
        (struct login_response){0});
}

void login_begin(struct request *request, struct wire_string mechanism_name, login_encoder encode)
{
    struct session *session = &connection_of(request)->session;
    enum session_stage stage = session->stage;
    if (stage == SESSION_OPEN && (session->end_ns == UINT64_MAX || request->version == 0)) {
        respond(request, encode, &(struct login_response){.error = WIRE_ERROR_ILLEGAL_SASL_STATE},
                false);
        return;
    }
    struct login *login = hold(request, encode);
    enum sasl_mechanism mechanism = SASL_PLAIN;
    if (stage == SESSION_AWAITS_TOKEN) {
        refuse(login, WIRE_ERROR_ILLEGAL_SASL_STATE, "second SaslHandshake");
    } else if (!sasl_mechanism_find(mechanism_name.data, (size_t)mechanism_name.length,
                                    &mechanism) ||
               !login_offers(request, mechanism)) {
        refuse(login, WIRE_ERROR_UNSUPPORTED_SASL_MECHANISM,
               "the listener does not offer the client's mechanism");
    } else if (stage == SESSION_OPEN && mechanism != session->mechanism) {
        refuse(login, WIRE_ERROR_UNSUPPORTED_SASL_MECHANISM,
               "re-authentication with another mechanism");
    } else {
        session->has_mechanism = true;
        session->mechanism = mechanism;
        respond_to_handshake_when_ready(&login->timer);
    }
}

/* ---- Checks beside the loop ---- */

static void check_next(struct connection_table *table)
{
    struct fair_entry *entry = table->checked == NULL ? fair_queue_take(&table->checks) : NULL;
    if (entry != NULL) {
        table->checked = container_of(entry, struct login, waiting);
        io_compute_submit(table->shard->loop, &table->checked->check);
    }
}

static void check_run(struct io_work *work)
{
    struct login *login = container_of(work, struct login, check);
    login->check_result = sasl_server_work(login->server);
}

static void check_done(struct io_work *work)
{
    struct login *login = container_of(work, struct login, check);
    login->table->checked = NULL;
    check_next(login->table);
    if (login->connection == NULL) {
        login_free(login);
    } else if (!login->connection->is_closing) {
        take_result(login, login->check_result);
    }
}

static void check_later(struct login *login)
{
    login->check = (struct io_work){.run = check_run, .done = check_done};
    list_node_init(&login->check.node);
    fair_queue_append(&login->table->checks, &login->waiting,
                      admission_slot(&login->request->client->address));
    check_next(login->table);
}

/* ---- Tokens ---- */

static struct login_response reply_of(const struct sasl_result *result)
{
    return (struct login_response){
        .token = {(const uint8_t *)result->reply, (int32_t)result->reply_bytes}};
}

/* An exchange works with a copy of the credential, and the client decides how long it lasts. */
static bool credential_is_current(const struct broker_shard *shard,
                                  const struct sasl_result *result)
{
    const struct cluster_credential *current =
        cluster_credential_find(shard->metadata, wire_string_from(result->user),
                                (enum cluster_mechanism)result->credential.hash);
    return current != NULL && memcmp(current->stored_key.data, result->credential.stored_key,
                                     (size_t)current->stored_key.length) == 0;
}

static void take_proven_user(struct login *login, const struct sasl_result *result)
{
    struct connection *connection = login->connection;
    const char *objection = NULL;
    if (!connection_is_unauthenticated(connection) &&
        strcmp(result->user, client_user(&connection->sender->client)) != 0) {
        objection = "Cannot change principals during re-authentication";
    } else if (connection->session.mechanism != SASL_OAUTHBEARER &&
               !credential_is_current(connection->shard, result)) {
        objection = "Authentication failed: the credential was changed or deleted meanwhile";
    }
    if (objection != NULL) {
        report_refusal(login, result->user, objection);
        refuse(login, WIRE_ERROR_SASL_AUTHENTICATION_FAILED, objection);
        return;
    }
    struct login_response response = reply_of(result);
    response.session_lifetime_ms =
        connection_session_grant(connection, result->user, result->end_wall_ms);
    respond_to_request(login, SESSION_OPEN, response);
    login_end(connection);
}

static void take_result(struct login *login, const struct sasl_result *result)
{
    if (result->outcome == SASL_WORK) {
        check_later(login);
        return;
    }
    if (result->key_is_unknown) {
        jwks_keeper_hurry(login->table->shard);
    }
    if (result->reason != NULL) {
        report_refusal(login, result->user, result->reason);
    }
    if (result->outcome == SASL_ACCEPTED) {
        take_proven_user(login, result);
    } else if (result->outcome == SASL_CONTINUE) {
        bool is_bare = login->request->version == LOGIN_BARE_VERSION;
        respond_to_request(login, is_bare ? SESSION_AWAITS_BARE_TOKEN : SESSION_AWAITS_TOKEN,
                           reply_of(result));
    } else {
        refuse(login, WIRE_ERROR_SASL_AUTHENTICATION_FAILED, result->error_message);
    }
}

void login_continue(struct request *request, struct wire_bytes token, login_encoder encode)
{
    if (connection_of(request)->session.stage == SESSION_OPEN) {
        struct login_response response = {
            .error = WIRE_ERROR_ILLEGAL_SASL_STATE,
            .message = "SaslAuthenticate request received after successful authentication",
        };
        respond(request, encode, &response, false);
        return;
    }
    struct login *login = hold(request, encode);
    if (login->server == NULL) {
        refuse(login, WIRE_ERROR_ILLEGAL_SASL_STATE, "SaslAuthenticate before SaslHandshake");
        return;
    }
    struct sasl_context context;
    sasl_facts_gather(request->shard, &context);
    const struct sasl_result *result =
        sasl_server_step(login->server, &context, token.data, (size_t)token.length);
    memset(request->body, 0,
           request->body_length); /* the receive buffer must not keep a password */
    take_result(login, result);
}
