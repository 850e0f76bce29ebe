/* SPDX-License-Identifier: Apache-2.0
 *
 * gate.c -- authenticates a request, then authorizes it.  Shard 0 looks up credentials and ACLs for
 * every request, so a change holds at once.
 */
#include "admin/guard/gate.h"

#include "admin/call/shard_query.h"
#include "admin/guard/token_file.h"
#include "auth/http_login.h"
#include "auth/principal_rules.h"
#include "base/memory.h"
#include "base/trace.h"
#include "broker/access/access.h"
#include "broker/connection/admission.h"
#include "broker/connection/client.h"
#include "broker/login/jwks_keeper.h"
#include "broker/login/sasl_facts.h"
#include "broker/state/broker_process.h"
#include "cluster/credential.h"

#include <gnutls/gnutls.h>

#include <gnutls/crypto.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define SHARD_WAIT_MS 1000
/* An address may fail so many logins at once, and then one a second. */
#define FAILURES_AT_ONCE 20
#define FAILURE_NS 1000000000ull
#define USER_SIZE (CLIENT_USER_BYTES_MAX + 1)
#define QUOTED_NAME_BYTES 256

struct gate {
    const struct broker_config *config;
    const struct listener_config *listener;
    struct broker_shard *shard;
    struct http_port_stats *stats;
    struct principal_rules *principal_rules;
    struct token_file tokens;
    struct line_limit lines;
    uint8_t digest_key[GATE_DIGEST_BYTES];
    bool has_digest_key;
    uint64_t forgiven_ns[ADMISSION_SLOTS]; /* time from which an address has no failures */
};

static bool takes_passwords(const struct listener_config *listener)
{
    return (listener->sasl & ~(uint32_t)LISTENER_SASL_OAUTHBEARER) != 0;
}

static bool is_admin_port(const struct listener_config *listener)
{
    return listener->purpose == LISTENER_FOR_ADMIN;
}

static const char *tokens_path(const struct broker_config *config,
                               const struct listener_config *listener)
{
    return is_admin_port(listener) ? config->admin_tokens_file : "";
}

bool gate_is_configured(const struct broker_config *config, const struct listener_config *listener)
{
    return listener->sasl != 0 || listener->client_certificates != LISTENER_CERTIFICATES_NONE ||
           tokens_path(config, listener)[0] != '\0';
}

bool gate_check_config(const struct listener_config *listener, char *error, size_t error_size)
{
    if (takes_passwords(listener) && !listener_has_tls(listener) &&
        !listener->allow_plain_without_tls) {
        snprintf(error, error_size,
                 "listener %s: HTTP sends the password itself, also with SCRAM: set "
                 "tls_certificate and tls_key, or allow_plain_without_tls",
                 listener->name);
        return false;
    }
    return true;
}

struct gate *gate_new(struct broker *broker, const struct listener_config *listener,
                      struct http_port_stats *stats, char *error, size_t error_size)
{
    if (!gate_check_config(listener, error, error_size)) {
        return NULL;
    }
    struct gate *gate = memory_allocate_zeroed(sizeof *gate);
    gate->config = broker->config;
    gate->listener = listener;
    gate->shard = broker_shard_at(broker, 0);
    gate->stats = stats;
    gate->has_digest_key = gnutls_rnd(GNUTLS_RND_KEY, gate->digest_key, GATE_DIGEST_BYTES) == 0;
    gate->principal_rules = principal_rules_parse(listener->principal_rules, error, error_size);
    if (gate->principal_rules == NULL ||
        !token_file_open(&gate->tokens, tokens_path(gate->config, listener), error, error_size)) {
        gate_free(gate);
        return NULL;
    }
    return gate;
}

void gate_free(struct gate *gate)
{
    if (gate != NULL) {
        principal_rules_free(gate->principal_rules);
        memory_free(gate);
    }
}

const char *gate_challenge(const struct gate *gate)
{
    if (!is_admin_port(gate->listener)) {
        return takes_passwords(gate->listener) ? "Basic realm=\"registry\", charset=\"UTF-8\""
                                               : "Bearer realm=\"registry\"";
    }
    return takes_passwords(gate->listener) ? "Basic realm=\"admin\", charset=\"UTF-8\""
                                           : "Bearer realm=\"admin\"";
}

/* ---- Refusals ---- */

static void audit(struct gate *gate, const struct gate_request *request, const char *user,
                  const char *reason)
{
    char quoted_user[QUOTED_NAME_BYTES];
    char quoted_reason[ACL_TEXT_BYTES];
    char address[IO_ADDRESS_TEXT_SIZE];
    uint64_t suppressed;
    if (line_limit_allows(&gate->lines, request->now_ns, &suppressed)) {
        trace_write_fields(TRACE_WARN,
                           is_admin_port(gate->listener)
                               ? "The admin port has refused a request"
                               : "The schema registry has refused a login",
                           "user=%s reason=%s address=%s suppressed=%" PRIu64,
                           trace_quote(quoted_user, sizeof quoted_user, user, strlen(user)),
                           trace_quote(quoted_reason, sizeof quoted_reason, reason, strlen(reason)),
                           io_address_format(&request->address, address), suppressed);
    }
}

static bool is_throttled(const struct gate *gate, const struct gate_request *request)
{
    return gate->forgiven_ns[admission_slot(&request->address)] >
           request->now_ns + (FAILURES_AT_ONCE - 1) * FAILURE_NS;
}

static enum gate_verdict refuse(struct gate *gate, const struct gate_request *request,
                                const char *user, const char *reason)
{
    uint64_t *forgiven_ns = &gate->forgiven_ns[admission_slot(&request->address)];
    if (!is_throttled(gate, request)) {
        *forgiven_ns =
            (*forgiven_ns > request->now_ns ? *forgiven_ns : request->now_ns) + FAILURE_NS;
    }
    counter_add(&gate->stats->logins_refused, 1);
    audit(gate, request, user, reason);
    return GATE_UNAUTHENTICATED;
}

static enum gate_verdict deny(struct gate *gate, const struct gate_request *request,
                              const char *user, const char *reason)
{
    counter_add(&gate->stats->denials, 1);
    audit(gate, request, user, reason);
    return GATE_DENIED;
}

/* ---- Permissions ---- */

struct right_call {
    char principal[sizeof CLIENT_PRINCIPAL_TYPE + USER_SIZE];
    struct acl_question question;
    enum gate_verdict verdict;
    bool may_alter;
    char reason[ACL_TEXT_BYTES];
};

static void decide_permission(struct broker_shard *shard, void *data)
{
    struct right_call *call = data;
    if (!shard->metadata_is_loaded) {
        call->verdict = GATE_UNDECIDED;
        return;
    }
    struct acl_decision decision = access_decide(shard, &call->question);
    call->verdict = decision.is_allowed ? GATE_PASSED : GATE_DENIED;
    if (decision.reason != NULL) {
        acl_format(decision.reason, call->reason);
    } else {
        snprintf(call->reason, sizeof call->reason, "no ACL allows %s on the cluster",
                 acl_operation_name((int)call->question.operation));
    }
    call->question.operation = ACL_OPERATION_ALTER;
    call->may_alter = access_decide(shard, &call->question).is_allowed;
}

static enum gate_verdict accept_user(struct gate *gate, const struct gate_request *request,
                                     const char *user)
{
    counter_add(&gate->stats->logins_accepted, 1);
    struct right_call *call = memory_allocate_zeroed(sizeof *call);
    snprintf(call->principal, sizeof call->principal, CLIENT_PRINCIPAL_TYPE "%s", user);
    call->question = (struct acl_question){
        .principal = wire_string_from(call->principal),
        .address = cluster_address_from(request->address.family, request->address.bytes),
        .operation = request->operation,
        .resource_type = ACL_RESOURCE_CLUSTER,
        .resource_name = wire_string_from(ACL_CLUSTER_NAME),
    };
    if (access_exempts(gate->config, call->principal)) {
        call->verdict = GATE_PASSED;
        call->may_alter = true;
    } else if (!shard_query(gate->shard, (struct shard_query){decide_permission, memory_free, call},
                            SHARD_WAIT_MS)) {
        return GATE_UNDECIDED;
    }
    enum gate_verdict verdict = call->verdict;
    request->pass->is_restricted = verdict == GATE_DENIED;
    if (verdict == GATE_DENIED) {
        verdict = request->takes_any_user ? GATE_PASSED : deny(gate, request, user, call->reason);
    }
    request->pass->is_user = true;
    request->pass->may_alter = call->may_alter;
    snprintf(request->pass->user, sizeof request->pass->user, "%s", user);
    memory_free(call);
    return verdict;
}

/* ---- Logins ---- */

struct login_call {
    struct http_login login;
    struct sasl_server *server;
    const struct sasl_result *result; /* NULL: the shard cannot judge yet */
    uint64_t credential_changes;
};

static void begin_login(struct broker_shard *shard, void *data)
{
    struct login_call *call = data;
    struct sasl_context context;
    sasl_facts_gather(shard, &context);
    call->credential_changes = cluster_credential_changes(shard->metadata);
    if (call->login.mechanism == SASL_PLAIN ? shard->metadata_is_loaded : context.keys != NULL) {
        call->result = sasl_server_step(call->server, &context, call->login.message,
                                        call->login.message_bytes);
    }
}

static void free_login(void *data)
{
    struct login_call *call = data;
    sasl_server_free(call->server);
    explicit_bzero(call, sizeof *call);
    memory_free(call);
}

/* Does the slow part of a login, unless the connection has just shown the same password. */
static enum gate_verdict finish_login(struct gate *gate, const struct gate_request *request,
                                      const struct login_call *call)
{
    struct gate_pass *pass = request->pass;
    const struct gate_pass before = *pass;
    bool has_digest =
        call->login.mechanism == SASL_PLAIN && gate->has_digest_key &&
        gnutls_hmac_fast(GNUTLS_MAC_SHA256, gate->digest_key, GATE_DIGEST_BYTES,
                         call->login.message, call->login.message_bytes, pass->login_digest) == 0;
    if (has_digest && before.credential_changes == call->credential_changes &&
        gnutls_memcmp(before.login_digest, pass->login_digest, GATE_DIGEST_BYTES) == 0) {
        return accept_user(gate, request, before.user);
    }
    const struct sasl_result *result =
        call->result->outcome == SASL_WORK ? sasl_server_work(call->server) : call->result;
    if (result->key_is_unknown) {
        jwks_keeper_hurry(gate->shard);
    }
    enum gate_verdict verdict = result->outcome == SASL_ACCEPTED
                                    ? accept_user(gate, request, result->user)
                                    : refuse(gate, request, result->user, result->reason);
    pass->credential_changes = has_digest && verdict == GATE_PASSED ? call->credential_changes : 0;
    return verdict;
}

static enum gate_verdict check_by_sasl(struct gate *gate, const struct gate_request *request,
                                       const struct http_login *login)
{
    struct login_call *call = memory_allocate_zeroed(sizeof *call);
    call->login = *login;
    call->server = sasl_server_new(login->mechanism);
    if (!shard_query(gate->shard, (struct shard_query){begin_login, free_login, call},
                     SHARD_WAIT_MS)) {
        return GATE_UNDECIDED;
    }
    enum gate_verdict verdict =
        call->result != NULL ? finish_login(gate, request, call) : GATE_UNDECIDED;
    free_login(call);
    return verdict;
}

static enum gate_verdict check_login(struct gate *gate, const struct gate_request *request,
                                     const struct http_login *login)
{
    bool is_token = login->mechanism == SASL_OAUTHBEARER;
    /* Listed tokens are too long to guess, so failures of their address do not lock them out. */
    if (is_token &&
        token_file_holds(&gate->tokens, login->token, login->token_bytes, request->now_ns)) {
        counter_add(&gate->stats->logins_accepted, 1);
        return request->operation == ACL_OPERATION_DESCRIBE
                   ? GATE_PASSED
                   : deny(gate, request, "", "a token of admin_tokens_file may only read");
    }
    if (is_throttled(gate, request)) {
        counter_add(&gate->stats->logins_throttled, 1);
        return GATE_THROTTLED;
    }
    if (is_token && (gate->listener->sasl & LISTENER_SASL_OAUTHBEARER) == 0) {
        return refuse(gate, request, "",
                      is_admin_port(gate->listener) ? "the token is not in admin_tokens_file"
                                                    : "the listener's sasl lacks OAUTHBEARER");
    }
    if (!is_token && !takes_passwords(gate->listener)) {
        return refuse(gate, request, "", "the listener's sasl has no mechanism for passwords");
    }
    return check_by_sasl(gate, request, login);
}

enum gate_verdict gate_check(struct gate *gate, const struct gate_request *request)
{
    request->pass->is_user = false;
    request->pass->may_alter = false;
    if (request->authorization != NULL) {
        struct http_login login;
        bool is_read =
            http_login_read(&login, request->authorization, strlen(request->authorization));
        enum gate_verdict verdict =
            is_read ? check_login(gate, request, &login)
                    : refuse(gate, request, "", "malformed header Authorization");
        explicit_bzero(&login, sizeof login);
        return verdict;
    }
    /* As in Kafka, a certificate names the user only on a listener without SASL. */
    if (request->subject == NULL || gate->listener->sasl != 0) {
        return GATE_UNAUTHENTICATED;
    }
    char user[USER_SIZE];
    if (!principal_rules_apply(gate->principal_rules, request->subject, user, sizeof user)) {
        return refuse(gate, request, request->subject, "principal_rules give the subject no name");
    }
    return accept_user(gate, request, user);
}
