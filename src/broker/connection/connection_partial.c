/* SPDX-License-Identifier: Apache-2.0
 *
 * connection_partial.c -- limits the memory that incomplete requests take together.
 *
 * Each connection may send a request of request_bytes_max, and many connections that do so at once
 * could take all memory.  While incomplete requests exceed their common limit, the shard reads
 * only the request that began first.  Its connection is closed if it sends nothing more, and
 * request_partial_ms still limits how long any request may take.
 *
 * The shard checks the sizes by a timer, the sooner the less memory is left.  A report of every
 * received piece would cost more.
 *
 * Locality: the shard of the connections.
 */
#include "broker/connection/connection_internal.h"
#include "broker/state/broker_shard.h"

#define LOOK_MIN_NS 1000000ull
#define LOOK_MAX_NS 20000000ull
#define RECEIVED_BYTES_PER_NS_MAX 4 /* more than a shard copies from its sockets */
#define STILL_NS 2000000000ull

static size_t held_bytes(const struct connection *connection)
{
    size_t length = 0;
    (void)io_stream_input(connection->stream, &length, NULL);
    return length;
}

static void set_waiting(struct connection *connection, bool waits)
{
    if (connection->waits_for_room == waits || connection->is_closing) {
        return;
    }
    connection->waits_for_room = waits;
    if (waits) {
        io_stream_pause(connection->stream);
    } else if (!connection->is_blocked) {
        io_stream_resume(connection->stream);
    }
}

/* Reads the request that began first, while the others wait. */
static void attend_first(struct connection *connection, uint64_t now_ns)
{
    size_t held = held_bytes(connection);
    if (connection->waits_for_room || list_is_linked(&connection->in_queue) ||
        held != connection->partial_bytes) {
        connection->partial_seen_ns = now_ns;
        connection->partial_bytes = held;
    } else if (now_ns - connection->partial_seen_ns >= STILL_NS) {
        connection_refuse(connection, "its half sent request stood still while others waited for "
                                      "room (requests_partial_bytes_max)");
    }
    set_waiting(connection, false);
}

static uint64_t limit_bytes(const struct connection_table *table)
{
    return limit_account_allowance(&table->partial_memory, shard_count(table->shard->shard));
}

/* Starts the timer, so that it fires before incomplete requests can grow far beyond their limit. */
static void look_later(struct connection_table *table, size_t held)
{
    const struct broker_shard *shard = table->shard;
    uint64_t pause_ns = LOOK_MAX_NS;
    if (!table->partials_are_over) {
        uint64_t limit = limit_bytes(table);
        pause_ns = (limit > held ? limit - held : 0) / RECEIVED_BYTES_PER_NS_MAX /
                   shard_count(shard->shard);
        pause_ns = pause_ns < LOOK_MIN_NS ? LOOK_MIN_NS : pause_ns;
        pause_ns = pause_ns > LOOK_MAX_NS ? LOOK_MAX_NS : pause_ns;
    }
    io_timer_start(shard->loop, &table->partial_timer, io_now_ns(shard->loop) + pause_ns);
}

static void look(struct io_timer *timer)
{
    struct connection_table *table = container_of(timer, struct connection_table, partial_timer);
    const struct broker_shard *shard = table->shard;
    if (list_is_empty(&table->partials)) {
        limit_account_set(&table->partial_memory, 0);
        return;
    }
    size_t held = 0;
    list_for_each(&table->partials, node)
    {
        held += held_bytes(container_of(node, struct connection, partial));
    }
    limit_account_set(&table->partial_memory, held);
    bool is_over = held > limit_bytes(table);
    table->partials_are_over = is_over;
    uint64_t now_ns = io_now_ns(shard->loop);
    const struct list_node *first = list_first(&table->partials);
    list_for_each(&table->partials, node)
    {
        struct connection *connection = container_of(node, struct connection, partial);
        if (is_over && node == first) {
            attend_first(connection, now_ns);
        } else {
            set_waiting(connection, is_over);
        }
    }
    look_later(table, held);
}

void connection_partial_init(struct connection_table *table)
{
    table->partial_memory.limit = broker_memory_limit(table->shard, MEMORY_PARTIAL_REQUESTS);
    list_init(&table->partials);
    io_timer_init(&table->partial_timer, look);
}

void connection_partial_begin(struct connection *connection, size_t frame_bytes)
{
    struct connection_table *table = connection->shard->connections;
    if (connection->is_peer || frame_bytes <= CONNECTION_SMALL_BYTES ||
        list_is_linked(&connection->partial)) {
        return;
    }
    bool is_first = list_is_empty(&table->partials);
    list_append(&table->partials, &connection->partial);
    if (is_first && (table->partials_are_over || !io_timer_is_running(&table->partial_timer))) {
        table->partials_are_over = false;
        look_later(table, 0);
    }
    set_waiting(connection, table->partials_are_over);
}

void connection_partial_end(struct connection *connection)
{
    struct connection_table *table = connection->shard->connections;
    if (table->partials_are_over && list_is_linked(&connection->partial)) {
        struct io_loop *loop = connection->shard->loop;
        io_timer_start(loop, &table->partial_timer, io_now_ns(loop)); /* the next one may go on */
    }
    list_remove(&connection->partial);
    connection->partial_bytes = 0;
    set_waiting(connection, false);
}
