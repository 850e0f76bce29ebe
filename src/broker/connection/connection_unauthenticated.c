/* SPDX-License-Identifier: Apache-2.0
 *
 * connection_unauthenticated.c -- limits the memory of connections that have yet to
 * authenticate by SASL.
 *
 * Each unauthenticated connection is charged the most that it can hold.  Above the limit, the
 * oldest unauthenticated connection of the address with the highest charge is closed.  Refusing new
 * connections instead would let silent unauthenticated connections keep every client out.
 *
 * Locality: the shard of the connections; each shard has an equal share of the limit.
 */
#include "broker/connection/admission.h"
#include "broker/connection/connection_internal.h"
#include "broker/state/broker_process.h"
#include "io/process.h"

#define INPUT_BYTES 2048u            /* size of the receive buffer, unless a frame needs more */
#define UNAUTHENTICATED_BYTES 16384u /* the connection, its login, input and responses */
#define TLS_BYTES 45056u             /* OpenSSL's session with ML-KEM keys, and one record */
#define FRAME_COPIES 2u              /* a token is copied for its check beside the loop */

static void publish(struct connection_table *table)
{
    struct connection_stats *stats = &table->shard->stats.connection;
    counter_set(&stats->unauthenticated_open, table->unauthenticated.count);
    counter_set(&stats->unauthenticated_bytes, table->unauthenticated.weight);
}

static void evict_one(struct connection_table *table, const char *why)
{
    struct connection *connection = container_of(
        fair_queue_oldest_of_heaviest(&table->unauthenticated), struct connection, unauthenticated);
    connection_unauthenticated_end(connection);
    connection_evict(connection, &table->shard->stats.connection.closed_unauthenticated_limit, why);
}

void connection_unauthenticated_expect(struct connection *connection, size_t frame_bytes)
{
    const struct broker_shard *shard = connection->shard;
    struct connection_table *table = shard->connections;
    size_t bytes = UNAUTHENTICATED_BYTES +
                   (listener_has_tls(connection->listener) ? TLS_BYTES : 0) +
                   (frame_bytes > INPUT_BYTES ? FRAME_COPIES * frame_bytes : 0);
    if (bytes <= connection->unauthenticated.weight) {
        return;
    }
    fair_queue_set_weight(&table->unauthenticated, &connection->unauthenticated, bytes);
    uint64_t share = shard->config->unauthenticated_bytes_max / shard_count(shard->shard);
    while (table->unauthenticated.weight > share && table->unauthenticated.count > 1) {
        evict_one(table, "it has not authenticated, and newer connections need the memory "
                         "(unauthenticated_bytes_max)");
    }
    publish(table);
}

void connection_unauthenticated_begin(struct connection *connection)
{
    const struct broker_shard *shard = connection->shard;
    struct connection_table *table = shard->connections;
    bool took_last_place =
        atomic_load(&shard->broker->admission->total) >= shard->limits.connections_max;
    if (took_last_place && table->unauthenticated.count > 0) {
        evict_one(table, "it has not authenticated, and newer connections need the place "
                         "(connections_max)");
    } else if (table->unauthenticated.count > 0 &&
               table->unauthenticated.count >=
                   io_process_descriptors_max() / 4 / shard_count(shard->shard)) {
        evict_one(table, "it has not authenticated, and such connections may take only a quarter "
                         "of the open files (ulimit -n, LimitNOFILE)");
    }
    io_stream_limit_input(connection->stream, INPUT_BYTES);
    fair_queue_append(&table->unauthenticated, &connection->unauthenticated,
                      admission_slot(&connection->sender->client.address));
    connection_unauthenticated_expect(connection, 0);
}

void connection_unauthenticated_end(struct connection *connection)
{
    struct connection_table *table = connection->shard->connections;
    if (connection_is_unauthenticated(connection)) {
        io_stream_limit_input(connection->stream, 0);
        fair_queue_remove(&table->unauthenticated, &connection->unauthenticated);
        publish(table);
    }
}
