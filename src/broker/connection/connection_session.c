/* SPDX-License-Identifier: Apache-2.0
 *
 * connection_session.c -- gives a client its principal, and decides which requests it may send
 * before, during and after its session.
 *
 * On a listener with SASL the principal comes from a login (login.h), elsewhere from the client's
 * certificate.  As in Kafka, an expired session closes its connection only at the next request:
 * an idle client authenticates again when it has something to send.
 *
 * Locality: the shard of the connection.
 */
#include "auth/principal_rules.h"
#include "base/trace.h"
#include "broker/connection/connection_internal.h"
#include "broker/state/broker_process.h"
#include "cluster/credential.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* Clients repeat ApiVersions with a lower version.  The limit bounds an unauthenticated client's
 * unsent bytes. */
#define API_VERSIONS_MAX 4
#define LIFETIME_MS_MAX (3650 * 86400000ll) /* clients count it in nanoseconds */

_Static_assert(USER_NAME_BYTES_MAX <= CLIENT_USER_BYTES_MAX, "a principal is never cut short");

/* ---- The audit line ---- */

static void audit(const struct connection *connection, const char *mechanism, const char *user,
                  const char *reason)
{
    const struct broker_shard *shard = connection->shard;
    const struct client *client = &connection->sender->client;
    uint64_t missed = 0;
    if (!line_limit_allows(&shard->connections->audit_lines, io_now_ns(shard->loop), &missed)) {
        return;
    }
    char address[IO_ADDRESS_TEXT_SIZE];
    char quoted_user[256];
    char quoted_reason[256];
    trace_write_fields(TRACE_WARN, "authentication refused",
                       "address=%s listener=%s mechanism=%s user=%s reason=%s suppressed=%" PRIu64,
                       io_address_format(&client->address, address), client->listener, mechanism,
                       trace_quote(quoted_user, sizeof quoted_user, user, strlen(user)),
                       trace_quote(quoted_reason, sizeof quoted_reason, reason, strlen(reason)),
                       missed);
}

void connection_session_report_refusal(const struct connection *connection, const char *user,
                                       const char *reason)
{
    struct connection_stats *stats = &connection->shard->stats.connection;
    const struct session *session = &connection->session;
    if (session->has_mechanism) {
        counter_add(&stats->sasl[session->mechanism].refused, 1);
        audit(connection, sasl_mechanism_name(session->mechanism), user, reason);
    } else {
        counter_add(&stats->refused_without_mechanism, 1);
        audit(connection, "none", user, reason);
    }
}

/* ---- The beginning ---- */

static void set_user(struct connection *connection, const char *user)
{
    struct client *client = &connection->sender->client;
    snprintf(client->principal, sizeof client->principal, CLIENT_PRINCIPAL_TYPE "%s", user);
}

static void take_certificate(struct connection *connection, const char *subject)
{
    struct broker_shard *shard = connection->shard;
    const struct principal_rules *rules =
        shard->broker->client_listeners[connection->listener - shard->config->listeners]
            .principal_rules;
    char user[CLIENT_USER_BYTES_MAX + 1];
    if (!principal_rules_apply(rules, subject, user, sizeof user)) {
        counter_add(&shard->stats.connection.certificate.refused, 1);
        audit(connection, "certificate", subject, "principal_rules give no name for this subject");
        connection_close_now(connection);
        return;
    }
    counter_add(&shard->stats.connection.certificate.accepted, 1);
    set_user(connection, user);
}

void connection_session_begin(struct connection *connection)
{
    if (connection->listener->sasl != 0) {
        connection->session.stage = SESSION_AWAITS_HANDSHAKE;
        connection_unauthenticated_begin(connection);
        return;
    }
    connection->session.stage = SESSION_OPEN;
    connection->session.end_ns = UINT64_MAX;
    const char *subject = io_stream_peer_subject(connection->stream);
    if (subject != NULL) {
        take_certificate(connection, subject);
    }
}

/* Returns 0 when the session does not end. */
static int64_t lifetime_ms_of(const struct broker_shard *shard, int64_t end_wall_ms)
{
    int64_t configured_ms = shard->config->reauthentication_ms;
    if (end_wall_ms == INT64_MAX) {
        return configured_ms;
    }
    int64_t wall_ms = io_wall_ms(shard->loop);
    int64_t left_ms = end_wall_ms > wall_ms ? end_wall_ms - wall_ms : 1;
    int64_t max_ms = configured_ms != 0 ? configured_ms : LIFETIME_MS_MAX;
    return left_ms < max_ms ? left_ms : max_ms;
}

int64_t connection_session_grant(struct connection *connection, const char *user,
                                 int64_t end_wall_ms)
{
    struct broker_shard *shard = connection->shard;
    counter_add(&shard->stats.connection.sasl[connection->session.mechanism].accepted, 1);
    if (connection_is_unauthenticated(connection)) {
        set_user(connection, user);
        connection_unauthenticated_end(connection);
    } else {
        counter_add(&shard->stats.connection.reauthentications, 1);
    }
    int64_t lifetime_ms = lifetime_ms_of(shard, end_wall_ms);
    connection->session.end_ns =
        lifetime_ms != 0 ? io_now_ns(shard->loop) + (uint64_t)lifetime_ms * 1000000 : UINT64_MAX;
    return lifetime_ms;
}

/* ---- Requests ---- */

bool connection_session_admits(struct connection *connection,
                               const struct request_configuration *configuration)
{
    struct broker_shard *shard = connection->shard;
    struct session *session = &connection->session;
    int16_t type = configuration->type;
    if (session->stage == SESSION_OPEN) {
        if (io_now_ns(shard->loop) < session->end_ns || type == SASL_HANDSHAKE_TYPE) {
            return true;
        }
        connection_evict(connection, &shard->stats.connection.closed_session_expired,
                         "its session has expired, and the client has not authenticated again "
                         "(reauthentication_ms, or the end of its token)");
        return false;
    }
    if (type == SASL_HANDSHAKE_TYPE || type == SASL_AUTHENTICATE_TYPE) {
        return true;
    }
    if (type == API_VERSIONS_TYPE && session->stage == SESSION_AWAITS_HANDSHAKE &&
        session->api_versions_count < API_VERSIONS_MAX) {
        session->api_versions_count++;
        return true;
    }
    char reason[160];
    snprintf(
        reason, sizeof reason,
        "unexpected %s before authentication; clients of this listener need security.protocol=%s",
        configuration->name, listener_protocol(connection->listener));
    connection_session_report_refusal(connection, "", reason);
    connection_close_now(connection);
    return false;
}

/* ---- Deleted users ---- */

static bool has_lost_credential(const struct connection *connection)
{
    enum sasl_mechanism mechanism = connection->session.mechanism;
    if (!connection->session.has_mechanism || mechanism == SASL_OAUTHBEARER ||
        connection_is_unauthenticated(connection)) {
        return false;
    }
    const struct cluster_metadata *metadata = connection->shard->metadata;
    struct wire_string user = wire_string_from(client_user(&connection->sender->client));
    return cluster_credential_find(metadata, user, CLUSTER_SCRAM_SHA_512) == NULL &&
           cluster_credential_find(metadata, user, CLUSTER_SCRAM_SHA_256) == NULL;
}

void connection_table_metadata_changed(struct connection_table *table)
{
    uint64_t changes = cluster_credential_changes(table->shard->metadata);
    if (changes == table->credential_changes) {
        return;
    }
    table->credential_changes = changes;
    list_for_each(&table->connections, node)
    {
        struct connection *connection = container_of(node, struct connection, node);
        if (!connection->is_closing && connection->session.deleted_ns == 0 &&
            has_lost_credential(connection)) {
            connection->session.deleted_ns = io_now_ns(table->shard->loop);
            connection_watch(connection, connection->session.deleted_ns);
        }
    }
}
