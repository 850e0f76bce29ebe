/* SPDX-License-Identifier: Apache-2.0
 *
 * connection_stranger.c -- limits the memory of strangers: connections that have yet to
 * authenticate by SASL.
 *
 * Each stranger is charged the most that it can hold.  Above the limit, the oldest stranger of the
 * address with the highest charge is closed.  Refusing new connections instead would let silent
 * strangers keep every client out.
 *
 * Locality: the shard of the connections; each shard has an equal share of the limit.
 */
#include "broker/connection/admission.h"
#include "broker/connection/connection_internal.h"
#include "broker/state/broker_process.h"
#include "io/process.h"

#define INPUT_BYTES 2048u     /* size of a stranger's receive buffer, unless a frame needs more */
#define STRANGER_BYTES 16384u /* the connection, its SASL exchange, its input and its responses */
#define TLS_BYTES 32768u      /* OpenSSL's session and one record */
#define FRAME_COPIES 2u       /* a token is copied for its check beside the loop */

static void publish(struct connection_table *table)
{
    struct connection_stats *stats = &table->shard->stats.connection;
    counter_set(&stats->unauthenticated_open, table->strangers.count);
    counter_set(&stats->unauthenticated_bytes, table->strangers.weight);
}

static void evict_one(struct connection_table *table, const char *why)
{
    struct connection *connection =
        container_of(fair_queue_oldest_of_heaviest(&table->strangers), struct connection, stranger);
    connection_stranger_end(connection);
    connection_evict(connection, &table->shard->stats.connection.closed_unauthenticated_limit, why);
}

void connection_stranger_expect(struct connection *connection, size_t frame_bytes)
{
    const struct broker_shard *shard = connection->shard;
    struct connection_table *table = shard->connections;
    size_t bytes = STRANGER_BYTES + (listener_has_tls(connection->listener) ? TLS_BYTES : 0) +
                   (frame_bytes > INPUT_BYTES ? FRAME_COPIES * frame_bytes : 0);
    if (bytes <= connection->stranger.weight) {
        return;
    }
    fair_queue_set_weight(&table->strangers, &connection->stranger, bytes);
    uint64_t share = shard->config->unauthenticated_bytes_max / shard_count(shard->shard);
    while (table->strangers.weight > share && table->strangers.count > 1) {
        evict_one(table, "it has not authenticated, and newer connections need the memory "
                         "(unauthenticated_bytes_max)");
    }
    publish(table);
}

void connection_stranger_begin(struct connection *connection)
{
    const struct broker_shard *shard = connection->shard;
    struct connection_table *table = shard->connections;
    bool took_last_place =
        atomic_load(&shard->broker->admission->total) >= shard->limits.connections_max;
    if (took_last_place && table->strangers.count > 0) {
        evict_one(table, "it has not authenticated, and newer connections need the place "
                         "(connections_max)");
    } else if (table->strangers.count > 0 &&
               table->strangers.count >=
                   io_process_descriptors_max() / 4 / shard_count(shard->shard)) {
        evict_one(table, "it has not authenticated, and such connections may take only a quarter "
                         "of the open files (ulimit -n, LimitNOFILE)");
    }
    io_stream_limit_input(connection->stream, INPUT_BYTES);
    fair_queue_append(&table->strangers, &connection->stranger,
                      admission_slot(&connection->sender->client.address));
    connection_stranger_expect(connection, 0);
}

void connection_stranger_end(struct connection *connection)
{
    struct connection_table *table = connection->shard->connections;
    if (connection_is_stranger(connection)) {
        io_stream_limit_input(connection->stream, 0);
        fair_queue_remove(&table->strangers, &connection->stranger);
        publish(table);
    }
}
