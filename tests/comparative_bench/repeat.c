/* SPDX-License-Identifier: Apache-2.0
 *
 * repeat.c -- a client that costs next to nothing: it sends prepared requests again and again.
 *
 *     bench_repeat SECONDS BYTES_MAX CONNECTIONS DEPTH copy|discard PORT FILE [PORT FILE ...]
 *
 * Each port of the loopback address gets CONNECTIONS connections, each with DEPTH copies of the
 * frame in FILE in flight.  Sending ends after SECONDS, or after BYTES_MAX bytes unless that is 0;
 * the program then awaits all responses.  It reads only their lengths.  With "discard" the kernel
 * does not even copy their bodies.  The program prints "ready" when it is connected, and one JSON
 * object at its end, whose "responses" has a count for each port.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <netinet/tcp.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

#define FIRST_TARGET 6 /* index among the arguments */
#define TARGETS_MAX 64
#define CONNECTIONS_MAX 16384 /* to all ports */
#define EVENTS_MAX 256
#define LENGTH_BYTES 4

struct target {
    const char *request;
    size_t request_bytes;
    uint64_t responses;
};

struct connection {
    struct target *target;
    size_t sent_bytes;     /* of the request that is on its way */
    size_t missing_bytes;  /* of the response that is on its way, once its length is whole */
    uint32_t length_bytes; /* received bytes of that length */
    uint32_t in_flight;
    int socket;
};

struct run {
    struct target targets[TARGETS_MAX];
    struct connection connections[CONNECTIONS_MAX];
    uint64_t bytes_max;
    uint64_t request_bytes;
    uint64_t response_bytes;
    uint32_t target_count;
    uint32_t connection_count;
    uint32_t depth;
    uint32_t in_flight;
    int poller;
    bool discards;
    bool has_time;
};

static void check(bool holds, const char *what)
{
    if (!holds) {
        fprintf(stderr, "bench_repeat: %s%s%s\n", what, errno != 0 ? ": " : "",
                errno != 0 ? strerror(errno) : "");
        _exit(1);
    }
}

static double now_seconds(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

static uint64_t number(const char *text, uint64_t least, uint64_t most)
{
    char *end;
    uint64_t value = strtoull(text, &end, 10);
    check(end != text && *end == 0 && value >= least && value <= most, "a number is out of range");
    return value;
}

static void count_responses(struct run *run, struct connection *connection, const uint8_t *bytes,
                            size_t size)
{
    for (size_t at = 0; at < size;) {
        if (connection->length_bytes < LENGTH_BYTES) {
            connection->missing_bytes = connection->missing_bytes << 8 | bytes[at++];
            connection->length_bytes++;
        } else {
            size_t part =
                size - at < connection->missing_bytes ? size - at : connection->missing_bytes;
            connection->missing_bytes -= part;
            at += part;
        }
        if (connection->length_bytes == LENGTH_BYTES && connection->missing_bytes == 0) {
            connection->length_bytes = 0;
            connection->in_flight--;
            connection->target->responses++;
            run->in_flight--;
        }
    }
}

/* Reads until the socket is empty, because the poller reports only edges. */
static void receive(struct run *run, struct connection *connection)
{
    static uint8_t buffer[1 << 18];
    for (;;) {
        bool is_body = connection->length_bytes == LENGTH_BYTES;
        size_t room = sizeof buffer;
        if (run->discards && !is_body) {
            room = LENGTH_BYTES - connection->length_bytes;
        } else if (run->discards && connection->missing_bytes < room) {
            room = connection->missing_bytes;
        }
        errno = 0;
        ssize_t size =
            recv(connection->socket, buffer, room, run->discards && is_body ? MSG_TRUNC : 0);
        if (size < 0 && errno == EAGAIN) {
            return;
        }
        check(size > 0, "the broker closed a connection");
        run->response_bytes += (size_t)size;
        count_responses(run, connection, buffer, (size_t)size);
        if ((size_t)size < room) {
            return;
        }
    }
}

static bool may_begin_request(const struct run *run, const struct connection *connection)
{
    return run->has_time && connection->in_flight < run->depth &&
           (run->bytes_max == 0 || run->request_bytes < run->bytes_max);
}

static void transmit(struct run *run, struct connection *connection)
{
    const struct target *target = connection->target;
    while (connection->sent_bytes > 0 || may_begin_request(run, connection)) {
        ssize_t size = send(connection->socket, target->request + connection->sent_bytes,
                            target->request_bytes - connection->sent_bytes, MSG_NOSIGNAL);
        if (size < 0 && errno == EAGAIN) {
            return;
        }
        check(size > 0, "the broker closed a connection");
        if (connection->sent_bytes == 0) {
            connection->in_flight++;
            run->in_flight++;
            run->request_bytes += target->request_bytes;
        }
        connection->sent_bytes = (connection->sent_bytes + (size_t)size) % target->request_bytes;
    }
}

static void open_connection(struct run *run, struct target *target, uint16_t port)
{
    check(run->connection_count < CONNECTIONS_MAX, "too many connections");
    struct connection *connection = &run->connections[run->connection_count++];
    *connection = (struct connection){.target = target, .socket = socket(AF_INET, SOCK_STREAM, 0)};
    check(connection->socket >= 0, "socket");
    struct sockaddr_in address = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    check(connect(connection->socket, (struct sockaddr *)&address, sizeof address) == 0, "connect");
    int on = 1;
    struct epoll_event event = {.events = EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET,
                                .data.ptr = connection};
    check(setsockopt(connection->socket, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) == 0 &&
              fcntl(connection->socket, F_SETFL, O_NONBLOCK) == 0 &&
              epoll_ctl(run->poller, EPOLL_CTL_ADD, connection->socket, &event) == 0,
          "options of a socket");
}

static void add_target(struct run *run, uint16_t port, const char *path, uint64_t connections)
{
    check(run->target_count < TARGETS_MAX, "too many ports");
    int file = open(path, O_RDONLY);
    check(file >= 0, path);
    struct target *target = &run->targets[run->target_count++];
    target->request_bytes = (size_t)lseek(file, 0, SEEK_END);
    target->request = mmap(NULL, target->request_bytes, PROT_READ, MAP_PRIVATE, file, 0);
    check(target->request != MAP_FAILED, path);
    close(file);
    for (uint64_t i = 0; i < connections; i++) {
        open_connection(run, target, port);
    }
}

/* Returns the seconds until the last response. */
static double repeat(struct run *run, double seconds)
{
    double begin = now_seconds();
    run->has_time = true;
    do {
        struct epoll_event events[EVENTS_MAX];
        int count = epoll_wait(run->poller, events, EVENTS_MAX, -1);
        for (int i = 0; i < count; i++) {
            receive(run, events[i].data.ptr);
            transmit(run, events[i].data.ptr);
            check((events[i].events & EPOLLRDHUP) == 0, "the broker closed a connection");
        }
        run->has_time = now_seconds() - begin < seconds;
    } while (run->in_flight > 0);
    return now_seconds() - begin;
}

int main(int count, char **arguments)
{
    static struct run run;
    check(count > FIRST_TARGET && (count - FIRST_TARGET) % 2 == 0,
          "usage: bench_repeat SECONDS BYTES_MAX CONNECTIONS DEPTH copy|discard PORT FILE ...");
    run.bytes_max = number(arguments[2], 0, UINT64_MAX);
    run.depth = (uint32_t)number(arguments[4], 1, UINT16_MAX);
    run.discards = strcmp(arguments[5], "discard") == 0;
    run.poller = epoll_create1(0);
    for (int i = FIRST_TARGET; i < count; i += 2) {
        add_target(&run, (uint16_t)number(arguments[i], 1, UINT16_MAX), arguments[i + 1],
                   number(arguments[3], 1, CONNECTIONS_MAX));
    }
    puts("ready");
    fflush(stdout);
    double seconds = repeat(&run, strtod(arguments[1], NULL));
    printf("{\"seconds\": %.6f, \"response_bytes\": %" PRIu64 ", \"responses\": [", seconds,
           run.response_bytes);
    for (uint32_t i = 0; i < run.target_count; i++) {
        printf("%s%" PRIu64, i > 0 ? ", " : "", run.targets[i].responses);
    }
    puts("]}");
    return 0;
}
