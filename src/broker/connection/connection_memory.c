/* SPDX-License-Identifier: Apache-2.0
 *
 * connection_memory.c -- limits the memory that the complete requests of clients and their unsent
 * responses take together (requests_bytes_max).
 *
 * At the limit, connections stop reading and wait in the queue.  Two rules prevent a deadlock.  A
 * connection that holds nothing may always send one small request, since waiting requests may need
 * just that one: a JoinGroup waits for the other members.  And when the queue has not moved for
 * response_stall_ms, the connections that hold the most are closed.
 *
 * Requests may outlive their connection.  At the limit they keep its place among connections_max,
 * so that a client that connects again and again cannot pile up small requests.
 *
 * Requests of brokers never wait: they commit the writes that clients wait for.
 *
 * Locality: the shard of the connections; all shards share the limit.
 */
#include "base/assert.h"
#include "base/time_units.h"
#include "broker/connection/connection_internal.h"
#include "broker/connection/listener.h"
#include "broker/state/broker_shard.h"

#define LOOK_NS 20000000ull

static uint64_t allowance(const struct request_memory *memory)
{
    return limit_account_allowance(&memory->account, memory->shard_count);
}

static bool is_full(const struct request_memory *memory)
{
    return memory->held_bytes + memory->orphaned_bytes >= allowance(memory);
}

/* Changes a charge of the connection.  connection NULL: the connection is gone. */
static void recharge(struct connection_table *table, struct connection *connection, size_t *charge,
                     size_t bytes)
{
    struct request_memory *memory = &table->memory;
    if (connection != NULL) {
        connection->held_bytes = connection->held_bytes - *charge + bytes;
        memory->held_bytes = memory->held_bytes - *charge + bytes;
    } else {
        memory->orphaned_bytes = memory->orphaned_bytes - *charge + bytes;
    }
    *charge = bytes;
    limit_account_set(&memory->account, memory->held_bytes + memory->orphaned_bytes);
    counter_set(&table->shard->stats.connection.request_bytes,
                memory->held_bytes + memory->orphaned_bytes);
    if (!list_is_empty(&memory->queue) && !is_full(memory)) {
        io_loop_again(table->shard->loop);
    }
}

/* ---- Charges ---- */

void connection_memory_charge(struct exchange *exchange)
{
    const struct request *request = &exchange->request;
    if (!request->client->is_broker) {
        size_t bytes = sizeof *exchange + budget_used_bytes(&request->budget) +
                       exchange->response_bytes +
                       (exchange->shares_buffer ? 0 : request->frame->capacity_bytes);
        recharge(request->shard->connections, exchange->connection, &exchange->charged_bytes,
                 bytes);
    }
}

void connection_memory_orphan(struct exchange *exchange)
{
    recharge(exchange->request.shard->connections, exchange->connection, &exchange->charged_bytes,
             0);
    exchange->connection = NULL;
    connection_memory_charge(exchange);
}

void connection_memory_release(struct exchange *exchange)
{
    recharge(exchange->request.shard->connections, exchange->connection, &exchange->charged_bytes,
             0);
    if (!exchange->shares_buffer && !list_is_empty(&exchange->sharers)) {
        struct exchange *heir =
            container_of(list_first(&exchange->sharers), struct exchange, sharers.head);
        heir->shares_buffer = false;
        connection_memory_charge(heir);
    }
    list_remove(&exchange->sharers.head);
}

void connection_memory_charge_unsent(struct connection *connection, size_t more_bytes)
{
    if (!connection->is_peer) {
        size_t bytes = connection->unsent_bytes + more_bytes;
        size_t queued_bytes = io_stream_queued_bytes(connection->stream);
        recharge(connection->shard->connections, connection, &connection->unsent_bytes,
                 bytes < queued_bytes ? bytes : queued_bytes);
    }
}

void connection_memory_end(struct connection *connection)
{
    struct connection_table *table = connection->shard->connections;
    list_remove(&connection->in_queue);
    recharge(table, connection, &connection->unsent_bytes, 0);
    ensure(connection->held_bytes == 0);
    if (is_full(&table->memory) && !connection->is_peer) {
        connection->sender->keeps_slot = true;
    } else {
        listener_release_slot(connection->shard, connection->sender->slot);
    }
}

/* ---- The queue ---- */

static bool is_excepted(const struct connection *connection)
{
    return connection->next_frame_bytes <= CONNECTION_SMALL_BYTES && connection->held_bytes == 0;
}

bool connection_memory_admits(struct connection *connection, size_t frame_bytes)
{
    struct broker_shard *shard = connection->shard;
    struct request_memory *memory = &shard->connections->memory;
    connection->next_frame_bytes = frame_bytes;
    connection_memory_charge_unsent(connection, 0);
    if (!is_full(memory) || connection->is_peer || is_excepted(connection)) {
        list_remove(&connection->in_queue);
        return true;
    }
    if (!io_timer_is_running(&memory->timer)) {
        memory->moved_ns = io_now_ns(shard->loop);
        io_timer_start(shard->loop, &memory->timer, memory->moved_ns + LOOK_NS);
    }
    if (!list_is_linked(&connection->in_queue)) {
        list_append(&memory->queue, &connection->in_queue);
        counter_add(&shard->stats.connection.request_memory_waits, 1);
    }
    return false;
}

struct connection *connection_memory_next(struct connection_table *table)
{
    struct request_memory *memory = &table->memory;
    if (list_is_empty(&memory->queue) || is_full(memory)) {
        return NULL;
    }
    memory->moved_ns = io_now_ns(table->shard->loop);
    return container_of(list_take_first(&memory->queue), struct connection, in_queue);
}

/* Streams do not report every byte that they send, so the shard looks while connections wait. */
static void look(struct io_timer *timer)
{
    struct connection_table *table = container_of(timer, struct connection_table, memory.timer);
    struct request_memory *memory = &table->memory;
    struct broker_shard *shard = table->shard;
    if (list_is_empty(&memory->queue)) {
        return;
    }
    struct connection *largest =
        container_of(list_first(&memory->queue), struct connection, in_queue);
    list_for_each(&table->connections, node)
    {
        struct connection *connection = container_of(node, struct connection, node);
        if (connection->unsent_bytes > 0) {
            connection_memory_charge_unsent(connection, 0);
        }
        if (list_is_linked(&connection->in_queue) && is_excepted(connection)) {
            connection_unblock_later(connection);
        }
        largest = connection->held_bytes > largest->held_bytes ? connection : largest;
    }
    uint64_t now_ns = io_now_ns(shard->loop);
    if (memory->held_bytes >= allowance(memory) &&
        now_ns - memory->moved_ns >= shard->config->response_stall_ms * NS_PER_MS) {
        connection_evict(largest, &shard->stats.connection.closed_request_memory,
                         "its requests hold the most memory while others wait for room "
                         "(requests_bytes_max)");
    }
    io_timer_start(shard->loop, timer, now_ns + LOOK_NS);
}

void connection_memory_init(struct connection_table *table)
{
    const struct broker_shard *shard = table->shard;
    table->memory.account.limit = broker_memory_limit(shard, MEMORY_REQUESTS);
    table->memory.shard_count = shard_count(shard->shard);
    list_init(&table->memory.queue);
    io_timer_init(&table->memory.timer, look);
}
