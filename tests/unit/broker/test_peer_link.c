/* SPDX-License-Identifier: Apache-2.0
 *
 * test_peer_link.c -- tests when a broker gives up the link to another one that does not answer:
 * over a slow network, and to a process that hangs.  Also tests the fitness of a broker whose link
 * has ended.
 *
 * Broker 2 is a plain socket from which the test reads.  The test also sets the clock.
 */
#define _GNU_SOURCE
#include "../cluster/cluster_fixture.h"
#include "loop_turn.h"

#include "broker/peer/given_up_directories.h"
#include "broker/peer/live_brokers.h"
#include "broker/peer/peer_guard.h"
#include "broker/peer/peer_link.h"
#include "broker/peer/peer_presence.h"
#include "broker/peer/peer_request_frame.h"
#include "broker/route/leader_feed.h"
#include "broker/state/broker_hooks.h"
#include "broker/state/broker_process.h"

#include "broker/peer/peer_profile.h"
#include "broker/state/broker_end.h"
#include "wire/peer_hello.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define SECOND_NS 1000000000ull
#define PATIENCE_TURNS 100000
#define RECEIVE_BYTES (512 * 1024)       /* about what the kernel of broker 2 buffers */
#define BACKLOG_BYTES (24 * 1024 * 1024) /* more than both kernels buffer */

/* ---- The clock ---- */

static uint64_t ahead_ns;

/* Replaces the C library's function. */
int clock_gettime(clockid_t clock, struct timespec *now)
{
    int result = (int)syscall(SYS_clock_gettime, clock, now);
    uint64_t ns = (uint64_t)now->tv_nsec + ahead_ns;
    now->tv_sec += (time_t)(ns / SECOND_NS);
    now->tv_nsec = (long)(ns % SECOND_NS);
    return result;
}

/* ---- The rest of the broker ---- */

void broker_request_return(struct broker *broker)
{
    (void)broker;
    fail_msg("the broker takes its data directory back");
}

_Noreturn void broker_abandon_outdated(struct wire_string message)
{
    fail_msg("the broker gives up: %.*s", (int)message.length, message.data);
    abort();
}

static bool has_stream[2];             /* by shard, as its replicas see it */
static uint32_t announcements;         /* of shard 1 */
static bool had_stream_when_announced; /* shard 1 */

/* A shard's replica manager is its element of has_stream. */
static bool *stream_flag(struct replica_manager *manager)
{
    return (bool *)manager;
}

static void peer_connected(struct broker_shard *shard, uint32_t broker_id)
{
    (void)broker_id;
    if (broker_shard_id(shard) == 1) {
        announcements++;
        had_stream_when_announced = has_stream[1];
    }
}

static const struct broker_hooks hooks = {.peer_connected = peer_connected};

void replica_peer_set_window(struct replica_manager *manager, uint32_t broker_id, uint64_t bytes)
{
    (void)manager;
    (void)broker_id;
    (void)bytes;
}

bool replica_peer_is_in_use(struct replica_manager *manager, uint32_t broker_id)
{
    (void)manager;
    return broker_id != 0;
}

bool replica_peer_is_busy(struct replica_manager *manager, uint32_t broker_id)
{
    return replica_peer_is_in_use(manager, broker_id);
}

void replica_want_members(struct replica_manager *manager)
{
    (void)manager;
}

void replica_peer_attach(struct replica_manager *manager, uint32_t broker_id,
                         struct io_stream *stream)
{
    (void)broker_id;
    *stream_flag(manager) = stream != NULL;
}

void replica_peer_detach(struct replica_manager *manager, uint32_t broker_id, bool process_gone)
{
    (void)broker_id;
    (void)process_gone;
    *stream_flag(manager) = false;
}

bool peer_presence_is_connected(const struct peer_presence *presence, uint32_t broker_id)
{
    (void)presence;
    (void)broker_id;
    return true;
}

bool peer_presence_is_live(const struct peer_presence *presence, uint32_t broker_id,
                           uint64_t now_ns)
{
    (void)now_ns;
    return peer_presence_is_connected(presence, broker_id);
}

/* ---- Broker 2 ---- */

struct fixture {
    struct broker broker;
    struct peer_guard_policy guard;
    struct given_up_directories given_up;
    struct broker_config config;
    struct broker_shard shard;
    int listener;
    uint16_t port; /* of the listener */
    int accepted;
    struct uuid incarnation; /* of broker 2 */
};

static uint16_t listen_as_broker_2(struct fixture *fixture)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t length = sizeof address;
    int bytes = RECEIVE_BYTES;
    fixture->listener = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    assert_true(fixture->listener >= 0);
    assert_int_equal(setsockopt(fixture->listener, SOL_SOCKET, SO_RCVBUF, &bytes, sizeof bytes), 0);
    assert_int_equal(bind(fixture->listener, (struct sockaddr *)&address, length), 0);
    assert_int_equal(listen(fixture->listener, 1), 0);
    assert_int_equal(getsockname(fixture->listener, (struct sockaddr *)&address, &length), 0);
    return ntohs(address.sin_port);
}

/* Reads at most this many of the available bytes. */
static size_t read_some(const struct fixture *fixture, size_t max)
{
    static uint8_t bytes[65536];
    size_t taken = 0;
    ssize_t got = 1;
    while (taken < max && got > 0) {
        size_t room = max - taken < sizeof bytes ? max - taken : sizeof bytes;
        got = recv(fixture->accepted, bytes, room, MSG_DONTWAIT);
        taken += got > 0 ? (size_t)got : 0;
    }
    return taken;
}

static void answer_hello(struct fixture *fixture, int16_t error)
{
    struct peer_hello_response answer;
    struct wire_writer writer;
    peer_hello_response_init(&answer);
    answer.error_code = error;
    answer.broker_id = 2;
    answer.shard_count = 1;
    answer.incarnation = fixture->incarnation;
    wire_writer_init(&writer, 64);
    wire_write_int32(&writer, 0); /* the size */
    wire_write_int32(&writer, 0); /* the hello's correlation id */
    peer_hello_response_encode(&answer, 0, &writer);
    struct peer_profile profile = {
        .features[CLUSTER_FEATURE_FLOTILLA].level_max = CLUSTER_LEVEL_FLOOR,
        .origin.founding = PEER_FOUNDING_JOINED,
        .request_count = 2,
        .requests = {{RAFT_FRAME_TYPE, 0, 0}, {PEER_PING_TYPE, 0, PEER_PING_VERSION_FLOOR}}};
    peer_profile_write(&profile, &writer);
    wire_patch_int32(&writer, 0, (int32_t)wire_writer_length(&writer) - 4);
    struct buf *frame = wire_writer_take(&writer);
    assert_int_equal(send(fixture->accepted, frame->data, frame->length_bytes, 0),
                     frame->length_bytes);
    buf_release(frame);
}

/* ---- Broker 1 ---- */

static void turn(struct fixture *fixture)
{
    loop_turn(fixture->shard.loop);
}

static bool is_attached(struct fixture *fixture)
{
    return peer_link_is_attached(fixture->shard.links, 2);
}

static void await_hello(struct fixture *fixture)
{
    for (int i = 0; fixture->accepted < 0 && i < PATIENCE_TURNS; i++) {
        turn(fixture);
        fixture->accepted = accept(fixture->listener, NULL, NULL);
    }
    assert_true(fixture->accepted >= 0);
    while (read_some(fixture, 1000) == 0) {
        turn(fixture);
    }
}

static void connect_brokers(struct fixture *fixture)
{
    await_hello(fixture);
    answer_hello(fixture, WIRE_ERROR_NONE);
    for (int i = 0; !is_attached(fixture) && i < PATIENCE_TURNS; i++) {
        turn(fixture);
    }
    assert_true(is_attached(fixture));
}

static void open_shard(struct fixture *fixture, struct shards *shards, uint32_t number)
{
    static char own_host[] = "127.0.0.1";
    memset(fixture, 0, sizeof *fixture);
    fixture->accepted = -1;
    fixture->broker.shards = shards;
    fixture->broker.shard_states = &fixture->shard;
    fixture->broker.shard_count = shard_count(shards_get(shards, 0));
    fixture->broker.peer_port = 1;
    fixture->guard.own_broker_id = 1;
    fixture->broker.guard = &fixture->guard;
    fixture->broker.given_up = &fixture->given_up;
    fixture->shard.hooks = &hooks;
    fixture->config.peer_advertised_host = own_host;
    fixture->broker.knows_origin = true;
    fixture->shard.broker = &fixture->broker;
    fixture->shard.config = &fixture->config;
    fixture->shard.shard = shards_get(shards, number);
    fixture->shard.loop = shard_loop(fixture->shard.shard);
    shard_set_owner(fixture->shard.shard, &fixture->shard);
    fixture->shard.broker_id = 1;
    fixture->shard.majority_lead_ms = 1; /* known, so a new link waits for its turn to ping */
    fixture->shard.replicas = (struct replica_manager *)&has_stream[number];
    fixture->shard.metadata = cluster_metadata_new();
    peer_link_service.make(&fixture->shard);
    fixture->port = listen_as_broker_2(fixture);
    peer_links_introduce(fixture->shard.links, 2, wire_string_from("127.0.0.1"), fixture->port);
    connect_brokers(fixture);
}

static int open(void **state)
{
    static struct fixture fixture;
    open_shard(&fixture, shards_new(1, 1), 0);
    *state = &fixture;
    return 0;
}

static void close_shard(struct fixture *fixture)
{
    peer_link_service.close(&fixture->shard);
    while (!peer_link_service.is_idle(&fixture->shard)) {
        turn(fixture);
    }
    peer_link_service.free(&fixture->shard);
    close(fixture->accepted);
    close(fixture->listener);
    cluster_metadata_free(fixture->shard.metadata);
}

static int close_all(void **state)
{
    struct fixture *fixture = *state;
    close_shard(fixture);
    shards_free(fixture->broker.shards);
    return 0;
}

static void send_bytes(struct fixture *fixture, size_t length)
{
    struct buf *frame = buf_new(length);
    memset(frame->data, 0, length);
    frame->data[4] = RAFT_FRAME_TYPE >> 8; /* behind the size */
    frame->data[5] = RAFT_FRAME_TYPE & 0xff;
    frame->length_bytes = length;
    assert_true(peer_link_send(fixture->shard.links, 2, frame));
    buf_release(frame);
}

/* Waits until the kernel of broker 2 has confirmed its data.  The kernel must not delay the
 * confirmation. */
static void confirm(const struct fixture *fixture)
{
    int yes = 1;
    assert_int_equal(setsockopt(fixture->accepted, IPPROTO_TCP, TCP_QUICKACK, &yes, sizeof yes), 0);
}

/* Lets a second pass in which broker 2 reads this many bytes.  The work of the kernels takes real
 * time. */
static void pass_second(struct fixture *fixture, size_t read_bytes)
{
    size_t taken = 0;
    for (int i = 0; taken < read_bytes && i < PATIENCE_TURNS; i++) {
        taken += read_some(fixture, read_bytes - taken);
        turn(fixture);
    }
    assert_int_equal(taken, read_bytes);
    for (int i = 0; i < 4; i++) {
        confirm(fixture);
        ahead_ns += SECOND_NS / 4;
        turn(fixture);
    }
}

/* ---- Tests ---- */

static void test_a_backlog_that_moves_is_an_answer(void **state)
{
    struct fixture *fixture = *state;
    send_bytes(fixture, BACKLOG_BYTES);
    for (size_t i = 0; i < 20; i++) {
        pass_second(fixture, BACKLOG_BYTES / 24);
        assert_true(is_attached(fixture));
        assert_true(peer_link_responds(fixture->shard.links, 2));
    }
}

static void test_a_backlog_that_stands_is_none(void **state)
{
    struct fixture *fixture = *state;
    send_bytes(fixture, BACKLOG_BYTES);
    for (int i = 0; i < 12; i++) {
        pass_second(fixture, 0);
    }
    assert_false(is_attached(fixture));
}

/* The kernel of broker 2 accepts small messages for hours. */
static void test_what_is_sent_behind_the_ping_is_none(void **state)
{
    struct fixture *fixture = *state;
    for (int i = 0; i < 12 && is_attached(fixture); i++) {
        send_bytes(fixture, 100);
        pass_second(fixture, 0);
        assert_true(i < 4 || !peer_link_responds(fixture->shard.links, 2));
    }
    assert_false(is_attached(fixture));
}

static enum fitness fitness_after_hello(struct fixture *fixture, struct uuid incarnation)
{
    peer_links_redial(&fixture->shard, 2, &incarnation);
    for (int i = 0; i < 4; i++) {
        turn(fixture);
    }
    return broker_reported_fitness(&fixture->shard, 2);
}

static void end_link_after(struct fixture *fixture, enum fitness reported)
{
    size_t position = 0;
    peer_links_next(fixture->shard.links, &position)->fitness = reported;
    close(fixture->accepted);
    fixture->accepted = -1;
    for (int i = 0; is_attached(fixture) && i < PATIENCE_TURNS; i++) {
        turn(fixture);
    }
    assert_false(is_attached(fixture));
}

/* The connection from broker 2 outlasts the link to it. */
static void stop_broker_2(struct fixture *fixture)
{
    struct cluster_change change;
    struct cluster_broker broker = {.id = 2,
                                    .kafka_host = "127.0.0.1",
                                    .kafka_port = 1,
                                    .peer_host = "127.0.0.1",
                                    .peer_port = fixture->port};
    fixture_register(fixture->shard.metadata, &broker, &change);
    fixture->shard.presence = (struct peer_presence *)fixture; /* the fakes do not read it */
    end_link_after(fixture, FITNESS_STOPPING);
    assert_int_equal(broker_reported_fitness(&fixture->shard, 2), FITNESS_STOPPING);
}

static void test_a_broker_is_stopping_until_its_next_process_connects(void **state)
{
    struct fixture *fixture = *state;
    stop_broker_2(fixture);
    assert_int_equal(fitness_after_hello(fixture, fixture->incarnation), FITNESS_STOPPING);
    assert_int_equal(fitness_after_hello(fixture, fixture_id(1)), FITNESS_STARTING);
}

static void test_a_stopping_broker_is_down_once_its_connections_end(void **state)
{
    struct fixture *fixture = *state;
    stop_broker_2(fixture);
    fixture->shard.presence = NULL;
    assert_int_equal(broker_reported_fitness(&fixture->shard, 2), FITNESS_DOWN);
}

static void await_close(struct fixture *fixture)
{
    char byte;
    for (int i = 0; recv(fixture->accepted, &byte, 1, MSG_DONTWAIT) != 0; i++) {
        assert_true(i < PATIENCE_TURNS);
        turn(fixture);
    }
}

static void test_a_refused_dial_does_not_hide_a_restart(void **state)
{
    struct fixture *fixture = *state;
    stop_broker_2(fixture);
    ahead_ns += SECOND_NS; /* the backoff */
    fixture->incarnation = fixture_id(1);
    await_hello(fixture);
    answer_hello(fixture, WIRE_ERROR_UNKNOWN_SERVER_ERROR);
    await_close(fixture);
    assert_int_equal(fitness_after_hello(fixture, fixture->incarnation), FITNESS_STARTING);
}

static void test_a_broker_that_knows_no_other_clock_pings_at_once(void **state)
{
    struct fixture *fixture = *state;
    end_link_after(fixture, FITNESS_STARTING);
    fixture->shard.majority_lead_ms = 0;
    connect_brokers(fixture);
    turn(fixture);
    turn(fixture);
    assert_true(read_some(fixture, 1000) > 0);
}

static enum fitness fitness_after_reconnect(struct fixture *fixture, enum fitness reported)
{
    end_link_after(fixture, reported);
    ahead_ns += SECOND_NS; /* the backoff */
    connect_brokers(fixture);
    return broker_reported_fitness(&fixture->shard, 2);
}

static void test_a_new_link_keeps_only_the_stop_of_the_same_process(void **state)
{
    struct fixture *fixture = *state;
    assert_int_equal(fitness_after_reconnect(fixture, FITNESS_FIT), FITNESS_STARTING);
    assert_int_equal(fitness_after_reconnect(fixture, FITNESS_STOPPING), FITNESS_STOPPING);
    fixture->incarnation = fixture_id(1);
    assert_int_equal(fitness_after_reconnect(fixture, FITNESS_STOPPING), FITNESS_STARTING);
    assert_int_equal(fitness_after_reconnect(fixture, FITNESS_STOPPING), FITNESS_STOPPING);
}

/* Returns whether the second shard still counted on its stream when it announced its groups. */
static bool announces_over_old_link(struct fixture *first, struct fixture *second)
{
    uint32_t before = announcements;
    (void)fitness_after_reconnect(first, FITNESS_FIT);
    for (int i = 0; announcements == before; i++) {
        assert_true(i < PATIENCE_TURNS);
        turn(first);
        turn(second);
    }
    return had_stream_when_announced;
}

/* Broker 2 loses power, and only shard 0 has noticed that its connection is dead. */
static void test_every_shard_forgets_a_replaced_process_before_it_announces(void **state)
{
    (void)state;
    static struct fixture first;
    static struct fixture second;
    struct shards *shards = shards_new(2, 1);
    open_shard(&first, shards, 0);
    open_shard(&second, shards, 1);
    assert_true(announces_over_old_link(&first, &second));
    first.incarnation = fixture_id(1);
    assert_false(announces_over_old_link(&first, &second));
    await_close(&second);
    close_shard(&second);
    close_shard(&first);
    shards_free(shards);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_backlog_that_moves_is_an_answer, open, close_all),
        cmocka_unit_test_setup_teardown(test_a_backlog_that_stands_is_none, open, close_all),
        cmocka_unit_test_setup_teardown(test_what_is_sent_behind_the_ping_is_none, open, close_all),
        cmocka_unit_test_setup_teardown(test_a_broker_is_stopping_until_its_next_process_connects,
                                        open, close_all),
        cmocka_unit_test_setup_teardown(test_a_stopping_broker_is_down_once_its_connections_end,
                                        open, close_all),
        cmocka_unit_test_setup_teardown(test_a_refused_dial_does_not_hide_a_restart, open,
                                        close_all),
        cmocka_unit_test_setup_teardown(test_a_new_link_keeps_only_the_stop_of_the_same_process,
                                        open, close_all),
        cmocka_unit_test_setup_teardown(test_a_broker_that_knows_no_other_clock_pings_at_once, open,
                                        close_all),
        cmocka_unit_test(test_every_shard_forgets_a_replaced_process_before_it_announces),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
