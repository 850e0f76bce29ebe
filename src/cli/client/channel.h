/* SPDX-License-Identifier: Apache-2.0
 *
 * channel.h -- a blocking connection of the tool to one broker, plain or with TLS.
 *
 * A function that returns false has written the channel's error.
 *
 * Locality: main thread; blocks.
 */
#ifndef CLI_CLIENT_CHANNEL_H
#define CLI_CLIENT_CHANNEL_H

#include "cli/tool/security.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define CHANNEL_HOST_BYTES 256

enum channel_failure {
    CHANNEL_SILENT,  /* no connection, or no response in time */
    CHANNEL_BROKEN,  /* the broker closed the connection, or sent another protocol */
    CHANNEL_REFUSED, /* the settings do not fit the broker, so another try is useless */
};

struct channel {
    char address[272];
    char host[CHANNEL_HOST_BYTES];
    int descriptor;
    struct ssl_st *tls; /* NULL: plain */
    int timeout_ms;
    bool shows_wait; /* a terminal shows how long channel_await() has waited */
    enum channel_failure failure;
    char error[512];
};

/* Connects to "host:port".  The caller closes the channel, after a failure too. */
bool channel_open(struct channel *channel, const char *address, int timeout_ms);
/* Shakes hands, and verifies the broker's certificate for the host of the address. */
bool channel_start_tls(struct channel *channel, const struct security *security);
/* Keeps address and error.  A second call does nothing. */
void channel_close(struct channel *channel);

void channel_limit_waiting(struct channel *channel, int timeout_ms);
bool channel_send(struct channel *channel, const uint8_t *data, size_t length);
/* Waits for the first byte of a response, if the channel shows its waits. */
bool channel_await(struct channel *channel);
bool channel_receive(struct channel *channel, uint8_t *data, size_t length);

/* Writes "<address>: ..." as the channel's error.  Returns false. */
bool channel_fail(struct channel *channel, enum channel_failure failure, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Writes the numeric address of the other end.  Returns whether that end is on this machine. */
bool channel_find_peer(const struct channel *channel, char host[CHANNEL_HOST_BYTES]);

/* Reads "[PROTOCOL://]host[:port]" as librdkafka does.  Returns the port, by default Kafka's. */
const char *channel_split_address(const char *address, char host[CHANNEL_HOST_BYTES]);
void channel_write_address(char *address, size_t size, const char *host, int port);
bool channel_host_is_loopback(const char *host);

/* Returns whether a TLS server responds at the address, with any certificate. */
bool channel_finds_tls(const char *address, int timeout_ms);

#endif
