/* SPDX-License-Identifier: Apache-2.0
 *
 * test_connection.c -- tests which requests of a connection reach the dispatcher: around a login,
 * in which order, and at the limit of memory.  Connections are real ones on loopback.
 */
#include "loop_turn.h"

#include "base/memory.h"
#include "broker/api/request_table.h"
#include "broker/config/config_table.h"
#include "broker/connection/admission.h"
#include "broker/connection/client.h"
#include "broker/connection/connection_internal.h"
#include "broker/connection/fair_queue.h"
#include "broker/connection/listener.h"
#include "broker/state/broker_hooks.h"
#include "broker/state/broker_process.h"
#include "cluster/record.h"
#include "wire/credentials_changed.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define PATIENCE_NS 30000000000ull
#define REQUESTS_MAX 8
#define MEMORY_BYTES (1u << 20)

static struct {
    struct broker_config config;
    struct broker broker;
    struct broker_shard shard;
    struct admission admission;
    struct request *requests[REQUESTS_MAX]; /* dispatched; NULL: answered since */
    uint32_t request_count;
    uint32_t closed_count; /* as the clients see it */
} harness;

#define TURN_UNTIL(condition)                                                                      \
    for (uint64_t begun_ns = thread_cpu_ns(); !(condition); loop_turn(harness.shard.loop))         \
    assert_true(thread_cpu_ns() - begun_ns < PATIENCE_NS)

static void keep_request(struct request *request)
{
    assert_true(harness.request_count < REQUESTS_MAX);
    harness.requests[harness.request_count++] = request;
}

static void end_request(uint32_t position)
{
    if (harness.requests[position] != NULL) {
        request_end(harness.requests[position]);
        harness.requests[position] = NULL;
    }
}

static void add_user(const char *user, const char *password)
{
    struct scram_credential credential = {
        .hash = SCRAM_SHA_256, .iterations = SCRAM_ITERATIONS_MIN, .salt_bytes = 16};
    scram_set_password(&credential, password, strlen(password));
    struct credentials_changed_record_change change = {
        .user = wire_string_from(user),
        .mechanism = SCRAM_SHA_256,
        .iterations = SCRAM_ITERATIONS_MIN,
        .salt = {credential.salt, 16},
        .stored_key = {credential.stored_key, 32},
        .server_key = {credential.server_key, 32},
    };
    struct credentials_changed_record record = {.changes = &change, .changes_count = 1};
    struct wire_writer writer;
    wire_writer_init(&writer, 256);
    cluster_record_begin(&writer, CLUSTER_RECORD_CREDENTIALS_CHANGED);
    credentials_changed_record_encode(&record, 0, &writer);
    struct cluster_change applied;
    assert_true(cluster_apply(harness.shard.metadata, writer.buf->data, wire_writer_length(&writer),
                              &applied));
    wire_writer_free(&writer);
}

static int set_up(void **state)
{
    (void)state;
    static const struct broker_hooks hooks = {.find_request = request_configuration_find,
                                              .dispatch_request = keep_request};
    char error[256];
    memset(&harness, 0, sizeof harness);
    broker_config_init(&harness.config);
    assert_true(broker_config_finish(&harness.config, error, sizeof error));
    harness.config.listeners[0].sasl = LISTENER_SASL_PLAIN;
    harness.config.reauthentication_ms = 600000;
    /* This shard may hold MEMORY_BYTES / 2, because an eighth of the limit is kept for the other.
     */
    harness.broker.memory[MEMORY_REQUESTS].bytes_max = MEMORY_BYTES / 2 * 8 / 7;
    harness.broker.memory[MEMORY_PARTIAL_REQUESTS].bytes_max =
        harness.config.requests_partial_bytes_max;
    harness.shard.memory = harness.broker.memory;
    harness.broker.config = &harness.config;
    harness.broker.admission = &harness.admission;
    harness.broker.client_listeners[0].config = &harness.config.listeners[0];
    harness.broker.shard_count = 2;
    harness.broker.shards = shards_new(harness.broker.shard_count, 1);
    harness.shard.broker = &harness.broker;
    harness.shard.config = &harness.config;
    harness.shard.hooks = &hooks;
    harness.shard.shard = shards_get(harness.broker.shards, 1); /* has no listener for brokers */
    harness.shard.loop = shard_loop(harness.shard.shard);
    harness.shard.limits.connections_max = 100;
    harness.shard.limits.connections_per_address_max = 100;
    harness.shard.metadata = cluster_metadata_new();
    harness.shard.metadata_is_loaded = true;
    harness.shard.connections = connection_table_new(&harness.shard);
    assert_true(listener_open_all(&harness.shard, error, sizeof error));
    add_user("ann", "right");
    add_user("bob", "right");
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    listener_close_all(&harness.shard);
    connection_table_close_all(harness.shard.connections);
    TURN_UNTIL(counter_read(&harness.shard.stats.connections_open) == 0);
    for (uint32_t i = 0; i < harness.request_count; i++) {
        end_request(i);
    }
    TURN_UNTIL(connection_table_is_empty(harness.shard.connections));
    assert_int_equal(counter_read(&harness.shard.stats.connection.request_bytes), 0);
    assert_int_equal(counter_read(&harness.shard.stats.connection.unauthenticated_bytes), 0);
    assert_int_equal(harness.admission.total, 0);
    connection_table_free(harness.shard.connections);
    cluster_metadata_free(harness.shard.metadata);
    shards_free(harness.broker.shards);
    broker_config_free(&harness.config);
    return 0;
}

/* ---- Clients, which send without waiting ---- */

static void discard_input(struct io_stream *stream)
{
    size_t length = 0;
    (void)io_stream_input(stream, &length, NULL);
    io_stream_consume(stream, length);
}

static void count_close(struct io_stream *stream, const char *reason)
{
    (void)stream;
    (void)reason;
    harness.closed_count++;
}

static struct io_stream *dial(void)
{
    static const struct io_stream_handler handler = {
        .on_open = discard_input, .on_data = discard_input, .on_close = count_close};
    struct io_connect_options options = {
        .host = "127.0.0.1", .port = harness.broker.client_listeners[0].port, .connect_ms = 30000};
    return io_stream_connect(harness.shard.loop, &options, &handler, NULL);
}

static void send_version(struct io_stream *stream, int16_t type, int16_t version, const void *body,
                         size_t length)
{
    struct wire_writer writer;
    wire_writer_init(&writer, 14 + length);
    wire_write_int32(&writer, (int32_t)(10 + length));
    wire_write_int16(&writer, type);
    wire_write_int16(&writer, version);
    wire_write_int32(&writer, 7);  /* correlation id */
    wire_write_int16(&writer, -1); /* no client id */
    wire_write_raw(&writer, body, length);
    io_stream_send(stream,
                   (struct buf_slice){writer.buf, writer.buf->data, wire_writer_length(&writer)});
    wire_writer_free(&writer);
}

static void send_request(struct io_stream *stream, int16_t type, const void *body, size_t length)
{
    send_version(stream, type, 1, body, length);
}

static void send_handshake(struct io_stream *stream)
{
    send_request(stream, SASL_HANDSHAKE_TYPE, "\0\5PLAIN", 7);
}

static struct io_stream *log_in(struct io_stream *stream, const char *user, const char *password)
{
    char body[64] = {0};
    body[3] = (char)snprintf(body + 4, sizeof body - 4, "%c%s%c%s", 0, user, 0, password);
    send_handshake(stream);
    send_request(stream, SASL_AUTHENTICATE_TYPE, body, 4 + (size_t)body[3]);
    return stream;
}

static void send_commit(struct io_stream *stream, size_t length)
{
    void *body = memory_allocate_zeroed(length);
    send_request(stream, OFFSET_COMMIT_TYPE, body, length);
    memory_free(body);
}

/* Returns false when the broker closes the connection instead. */
static bool is_served(struct io_stream *stream)
{
    uint32_t requests = harness.request_count;
    uint32_t closed = harness.closed_count;
    send_commit(stream, 4);
    TURN_UNTIL(harness.request_count > requests || harness.closed_count > closed);
    return harness.request_count > requests;
}

static uint64_t memory_waits(void)
{
    return counter_read(&harness.shard.stats.connection.request_memory_waits);
}

/* ---- Tests ---- */

static void test_only_a_complete_login_lets_requests_pass(void **state)
{
    (void)state;
    assert_false(is_served(dial()));
    struct io_stream *halfway = dial();
    send_handshake(halfway);
    assert_false(is_served(halfway));
    assert_false(is_served(log_in(dial(), "ann", "wrong")));
    assert_true(is_served(log_in(dial(), "ann", "right")));
}

static void test_a_request_keeps_its_principal_when_the_connection_is_gone(void **state)
{
    (void)state;
    struct io_stream *stream = log_in(dial(), "ann", "right");
    assert_true(is_served(stream));
    io_stream_close(stream);
    TURN_UNTIL(harness.requests[0]->connection_is_gone);
    assert_string_equal(harness.requests[0]->client->principal, "User:ann");
    assert_false(harness.requests[0]->client->is_broker);
}

static void test_another_user_cannot_prolong_a_session(void **state)
{
    (void)state;
    assert_false(is_served(log_in(log_in(dial(), "ann", "right"), "bob", "right")));
    assert_true(is_served(log_in(log_in(dial(), "ann", "right"), "ann", "right")));
}

static void test_an_expired_session_passes_no_request(void **state)
{
    (void)state;
    harness.config.reauthentication_ms = 1;
    struct io_stream *stream = log_in(dial(), "ann", "right");
    TURN_UNTIL(counter_read(&harness.shard.stats.connection.sasl[SASL_PLAIN].accepted) == 1);
    uint64_t end_ns = io_now_ns(harness.shard.loop) + 1000000;
    TURN_UNTIL(io_now_ns(harness.shard.loop) >= end_ns);
    assert_false(is_served(stream));
}

static void test_connections_close_while_their_passwords_are_checked(void **state)
{
    (void)state;
    for (int i = 0; i < 20; i++) {
        log_in(dial(), "ann", "right");
    }
    TURN_UNTIL(counter_read(&harness.shard.stats.connection.sasl[SASL_PLAIN].accepted) > 0);
    /* tear_down() closes the others, and finds their memory released. */
}

static void test_full_memory_admits_only_one_small_request_of_a_connection(void **state)
{
    (void)state;
    send_commit(log_in(dial(), "ann", "right"), MEMORY_BYTES);
    TURN_UNTIL(harness.request_count == 1);
    send_commit(log_in(dial(), "ann", "right"), 100000);
    struct io_stream *small = log_in(dial(), "bob", "right");
    send_commit(small, 4);
    send_commit(small, 4);
    TURN_UNTIL(harness.request_count >= 2 && memory_waits() >= 2);
    assert_int_equal(harness.request_count, 2);
    assert_string_equal(harness.requests[1]->client->principal, "User:bob");
    end_request(0);
    TURN_UNTIL(harness.request_count == 4);
}

/* Sends a request and closes the connection before the response. */
static void leave_request_behind(size_t length)
{
    uint32_t position = harness.request_count;
    uint32_t closed = harness.closed_count;
    struct io_stream *leaving = log_in(dial(), "ann", "right");
    send_commit(leaving, length);
    TURN_UNTIL(harness.request_count > position);
    io_stream_close(leaving);
    TURN_UNTIL(harness.requests[position]->connection_is_gone && harness.closed_count > closed);
}

static void test_requests_of_closed_connections_neither_stop_others_nor_pile_up(void **state)
{
    (void)state;
    harness.shard.limits.connections_per_address_max = 3;
    leave_request_behind(MEMORY_BYTES);
    leave_request_behind(4);
    leave_request_behind(4);
    assert_false(is_served(log_in(dial(), "ann", "right")));
    end_request(1);
    assert_true(is_served(log_in(dial(), "ann", "right")));
}

static void test_a_closed_connection_frees_its_place_while_there_is_memory(void **state)
{
    (void)state;
    harness.shard.limits.connections_per_address_max = 1;
    leave_request_behind(4);
    assert_true(is_served(log_in(dial(), "ann", "right")));
}

static void test_a_shared_buffer_stays_charged_after_the_close(void **state)
{
    (void)state;
    struct io_stream *stream = log_in(dial(), "ann", "right");
    send_commit(stream, 4);
    send_commit(stream, 4);
    send_commit(stream, 4);
    TURN_UNTIL(harness.request_count == 3);
    const struct buf *buffer = harness.requests[0]->frame;
    assert_ptr_equal(buffer, harness.requests[2]->frame);
    end_request(2);
    io_stream_close(stream);
    TURN_UNTIL(harness.requests[0]->connection_is_gone);
    end_request(1);
    assert_in_range(counter_read(&harness.shard.stats.connection.request_bytes),
                    buffer->capacity_bytes, 2 * buffer->capacity_bytes);
}

static bool reaches_dispatcher(const struct request_configuration *row)
{
    return request_is_for_clients(row) && row->type != SASL_HANDSHAKE_TYPE &&
           row->type != SASL_AUTHENTICATE_TYPE;
}

/* Returns true when the second request begins while the first has no response. */
static bool overlaps(struct io_stream *stream, const struct request_configuration *first,
                     const struct request_configuration *second)
{
    harness.request_count = 0;
    send_version(stream, first->type, first->version_min, "", 1); /* no tagged fields */
    send_version(stream, second->type, second->version_min, "", 1);
    TURN_UNTIL(harness.request_count > 0);
    const struct connection *connection = connection_of(harness.requests[0]);
    TURN_UNTIL(harness.request_count > 1 || connection->is_blocked);
    bool has_begun = harness.request_count > 1;
    end_request(0);
    TURN_UNTIL(harness.request_count > 1);
    assert_ptr_equal(harness.requests[1]->configuration, second);
    end_request(1);
    return has_begun;
}

static void test_of_all_pairs_of_requests_only_appends_and_commits_overlap(void **state)
{
    (void)state;
    struct io_stream *stream = log_in(dial(), "ann", "right");
    size_t pairs = 0;
    for (size_t i = 0; i < request_table_rows * request_table_rows; i++) {
        const struct request_configuration *first = &request_table[i / request_table_rows];
        const struct request_configuration *second = &request_table[i % request_table_rows];
        if (!reaches_dispatcher(first) || !reaches_dispatcher(second)) {
            continue;
        }
        bool should =
            first == second && (first->type == PRODUCE_TYPE || first->type == OFFSET_COMMIT_TYPE ||
                                first->type == MIRROR_APPEND_TYPE);
        if (overlaps(stream, first, second) != should) {
            fail_msg("%s %s %s", second->name, should ? "waits for" : "overtakes", first->name);
        }
        pairs++;
    }
    assert_true(pairs > 2500);
}

static void test_a_new_login_waits_for_earlier_requests(void **state)
{
    (void)state;
    struct io_stream *stream = log_in(dial(), "ann", "right");
    assert_true(is_served(stream));
    log_in(stream, "ann", "right");
    const struct connection *connection = connection_of(harness.requests[0]);
    TURN_UNTIL(connection->is_blocked);
    assert_int_equal(connection->session.stage, SESSION_OPEN);
    end_request(0);
    assert_true(is_served(stream));
}

static void test_addresses_take_turns_and_the_heaviest_loses_its_oldest(void **state)
{
    (void)state;
    static const uint32_t slots[] = {0, 0, 0, 5, 9, 9};
    static const size_t turns[] = {0, 3, 4, 1, 5, 2};
    struct fair_entry entries[6] = {0};
    struct fair_queue queue;
    fair_queue_init(&queue);
    for (size_t i = 0; i < 6; i++) {
        fair_queue_append(&queue, &entries[i], slots[i]);
        fair_queue_set_weight(&queue, &entries[i], 10);
    }
    assert_ptr_equal(fair_queue_oldest_of_heaviest(&queue), &entries[0]);
    fair_queue_set_weight(&queue, &entries[5], 21);
    assert_ptr_equal(fair_queue_oldest_of_heaviest(&queue), &entries[4]);
    for (size_t i = 0; i < 6; i++) {
        assert_ptr_equal(fair_queue_take(&queue), &entries[turns[i]]);
    }
    assert_null(fair_queue_take(&queue));
    assert_int_equal(queue.weight, 0);
    fair_queue_free(&queue);
}

#define HARNESS_TEST(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        HARNESS_TEST(test_only_a_complete_login_lets_requests_pass),
        HARNESS_TEST(test_a_request_keeps_its_principal_when_the_connection_is_gone),
        HARNESS_TEST(test_another_user_cannot_prolong_a_session),
        HARNESS_TEST(test_an_expired_session_passes_no_request),
        HARNESS_TEST(test_connections_close_while_their_passwords_are_checked),
        HARNESS_TEST(test_full_memory_admits_only_one_small_request_of_a_connection),
        HARNESS_TEST(test_requests_of_closed_connections_neither_stop_others_nor_pile_up),
        HARNESS_TEST(test_a_closed_connection_frees_its_place_while_there_is_memory),
        HARNESS_TEST(test_a_shared_buffer_stays_charged_after_the_close),
        HARNESS_TEST(test_of_all_pairs_of_requests_only_appends_and_commits_overlap),
        HARNESS_TEST(test_a_new_login_waits_for_earlier_requests),
        cmocka_unit_test(test_addresses_take_turns_and_the_heaviest_loses_its_oldest),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
