/* SPDX-License-Identifier: Apache-2.0
 *
 * test_names.c -- dialling by name while name servers are slow, dead or wrong.
 *
 * getaddrinfo() is this file's own: it knows the names below and takes as long as a test says.
 */
#include "io/stream.h"

#include "echo.h"

#include "base/trace.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define LIMIT_MS 20000
#define STEP_US 2000

/* ---- Name servers ---- */

static atomic_bool is_slow; /* the servers do not answer for names that begin with "slow" */
static atomic_bool is_gone; /* nor know any name */
static atomic_int asked;    /* look-ups begun */
static atomic_int under_way;
static atomic_int under_way_max;

static struct addrinfo *entry_new(const char *literal, struct addrinfo *next)
{
    struct addrinfo *entry = calloc(1, sizeof *entry);
    struct sockaddr_storage *storage = calloc(1, sizeof *storage);
    struct sockaddr_in *ipv4 = (struct sockaddr_in *)storage;
    ipv4->sin_family = AF_INET;
    inet_pton(AF_INET, literal, &ipv4->sin_addr);
    entry->ai_family = AF_INET;
    entry->ai_addrlen = sizeof *ipv4;
    entry->ai_addr = (struct sockaddr *)storage;
    entry->ai_next = next;
    return entry;
}

int getaddrinfo(const char *name, const char *service, const struct addrinfo *hints,
                struct addrinfo **found)
{
    (void)service;
    (void)hints;
    atomic_fetch_add(&asked, 1);
    int now = atomic_fetch_add(&under_way, 1) + 1;
    if (now > atomic_load(&under_way_max)) {
        atomic_store(&under_way_max, now);
    }
    while (strncmp(name, "slow", 4) == 0 && atomic_load(&is_slow)) {
        usleep(STEP_US);
    }
    atomic_fetch_sub(&under_way, 1);
    if (atomic_load(&is_gone) || strcmp(name, "unknown") == 0) {
        return EAI_NONAME;
    }
    *found = entry_new("127.0.0.1", NULL);
    if (strcmp(name, "two") == 0) {
        *found = entry_new("127.0.0.2", *found);
    }
    return 0;
}

void freeaddrinfo(struct addrinfo *found)
{
    while (found != NULL) {
        struct addrinfo *next = found->ai_next;
        free(found->ai_addr);
        free(found);
        found = next;
    }
}

/* ---- Dialling ---- */

static char warnings[4096];

static void keep_warning(enum trace_level level, const char *line, void *context)
{
    (void)level;
    (void)context;
    size_t used = strlen(warnings);
    snprintf(warnings + used, sizeof warnings - used, "%s\n", line);
}

static void begin(struct echo *echo)
{
    atomic_store(&is_slow, false);
    atomic_store(&is_gone, false);
    atomic_store(&asked, 0);
    atomic_store(&under_way_max, 0);
    warnings[0] = 0;
    trace_install(keep_warning, NULL, TRACE_WARN);
    echo_begin(echo);
    echo_listen(echo, NULL);
    echo->stops_when_opened = true;
}

static void dial_within(struct echo *echo, const char *host, uint32_t connect_ms)
{
    struct io_connect_options options = {
        .host = host, .port = io_listener_address(echo->listener).port, .connect_ms = connect_ms};
    echo->client = io_stream_connect(echo->loop, &options, echo_client_handler(), echo);
}

static void hang_up(struct echo *echo)
{
    int closed = echo->client_closed;
    io_stream_close(echo->client);
    while (echo->client_closed == closed) {
        echo_run(echo, 1);
    }
}

static void test_a_late_answer_is_used(void **state)
{
    (void)state;
    struct echo echo;
    begin(&echo);
    atomic_store(&is_slow, true);
    dial_within(&echo, "slow", 300);
    assert_false(echo_run(&echo, 600)); /* longer than a connection may take */
    assert_int_equal(echo.client_closed, 0);
    atomic_store(&is_slow, false);
    assert_true(echo_run(&echo, LIMIT_MS));
    assert_int_equal(echo.opened, 1);
    echo_end(&echo);
}

static void test_known_addresses_are_dialled_while_a_look_up_lasts_or_fails(void **state)
{
    (void)state;
    struct echo echo;
    begin(&echo);
    dial_within(&echo, "slow", 5000);
    assert_true(echo_run(&echo, LIMIT_MS));
    hang_up(&echo);
    assert_false(echo_run(&echo, 1100)); /* then the answer is not fresh any more */
    atomic_store(&is_slow, true);
    dial_within(&echo, "slow", 5000);
    assert_true(echo_run(&echo, LIMIT_MS));
    assert_int_equal(echo.opened, 2);
    assert_int_equal(atomic_load(&under_way), 1);
    hang_up(&echo);
    atomic_store(&is_gone, true);
    atomic_store(&is_slow, false);
    dial_within(&echo, "slow", 5000);
    assert_true(echo_run(&echo, LIMIT_MS));
    assert_int_equal(echo.opened, 3);
    echo_end(&echo);
}

static void test_a_dead_name_delays_no_other_and_is_looked_up_once_at_a_time(void **state)
{
    (void)state;
    struct echo echo;
    begin(&echo);
    atomic_store(&is_slow, true);
    for (int i = 0; i < 10; i++) {
        dial_within(&echo, "slow-and-dead", 1000);
        assert_false(echo_run(&echo, 5));
        hang_up(&echo);
    }
    assert_int_equal(atomic_load(&asked), 1);
    dial_within(&echo, "living", 1000);
    assert_true(echo_run(&echo, LIMIT_MS));
    assert_int_equal(echo.opened, 1);
    assert_int_equal(atomic_load(&under_way), 1); /* the dead one, still */
    echo_end(&echo);                              /* and the loop ends meanwhile */
    atomic_store(&is_slow, false);
}

static void test_a_name_that_does_not_resolve_is_told_once(void **state)
{
    (void)state;
    struct echo echo;
    begin(&echo);
    for (int i = 0; i < 3; i++) {
        dial_within(&echo, "unknown", 1000);
        while (echo.client_closed <= i) {
            echo_run(&echo, 1);
        }
        assert_memory_equal(echo.client_reason, "cannot resolve host: ", 21);
    }
    assert_int_equal(atomic_load(&asked), 1); /* within a second */
    const char *first = strstr(warnings, "Host name unknown does not resolve");
    assert_non_null(first);
    assert_null(strstr(first + 1, "Host name"));
    echo_end(&echo);
}

/* The first address takes connections of a full backlog: SYNs are dropped, as by a firewall. */
static void test_an_address_that_drops_everything_costs_little(void **state)
{
    (void)state;
    struct echo echo;
    struct sockaddr_in address = {.sin_family = AF_INET};
    inet_pton(AF_INET, "127.0.0.2", &address.sin_addr);
    int deaf = socket(AF_INET, SOCK_STREAM, 0);
    for (;; echo_end(&echo)) { /* until the port is free at both addresses */
        begin(&echo);
        address.sin_port = htons(io_listener_address(echo.listener).port);
        if (bind(deaf, (struct sockaddr *)&address, sizeof address) == 0) {
            break;
        }
        assert_int_equal(errno, EADDRINUSE);
    }
    assert_int_equal(listen(deaf, 0), 0);
    int fillers[4];
    for (size_t i = 0; i < 4; i++) {
        fillers[i] = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
        (void)connect(fillers[i], (struct sockaddr *)&address, sizeof address);
    }
    dial_within(&echo, "two", 5000);
    uint64_t begin_ns = io_clock_ns(echo.loop);
    assert_true(echo_run(&echo, LIMIT_MS));
    assert_int_equal(echo.opened, 1);
    assert_true(io_clock_ns(echo.loop) - begin_ns >= 200000000ull); /* it was waited for */
    char text[IO_ADDRESS_TEXT_SIZE];
    assert_memory_equal(io_address_format(io_stream_peer_address(echo.client), text),
                        "127.0.0.1:", 10);
    for (size_t i = 0; i < 4; i++) {
        close(fillers[i]);
    }
    close(deaf);
    echo_end(&echo);
}

static void test_a_host_is_told_by_its_addresses(void **state)
{
    (void)state;
    struct echo echo;
    struct io_address own;
    struct io_address other;
    begin(&echo);
    assert_true(io_address_parse(&own, "127.0.0.1", 5));
    assert_true(io_address_parse(&other, "127.0.0.9", 5));
    assert_int_equal(io_host_compare(echo.loop, "127.0.0.1", &own), IO_HOST_SAME);
    assert_int_equal(io_host_compare(echo.loop, "127.0.0.1", &other), IO_HOST_OTHER);
    atomic_store(&is_slow, true);
    assert_int_equal(io_host_compare(echo.loop, "slow", &own), IO_HOST_UNDECIDED);
    atomic_store(&is_slow, false);
    while (io_host_compare(echo.loop, "slow", &own) == IO_HOST_UNDECIDED) {
        echo_run(&echo, 1);
    }
    assert_int_equal(io_host_compare(echo.loop, "slow", &own), IO_HOST_SAME);
    assert_int_equal(io_host_compare(echo.loop, "slow", &other), IO_HOST_OTHER);
    echo_end(&echo);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_late_answer_is_used),
        cmocka_unit_test(test_known_addresses_are_dialled_while_a_look_up_lasts_or_fails),
        cmocka_unit_test(test_a_dead_name_delays_no_other_and_is_looked_up_once_at_a_time),
        cmocka_unit_test(test_a_name_that_does_not_resolve_is_told_once),
        cmocka_unit_test(test_an_address_that_drops_everything_costs_little),
        cmocka_unit_test(test_a_host_is_told_by_its_addresses),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
