/* SPDX-License-Identifier: Apache-2.0
 *
 * stream.h -- connected byte streams: TCP, plain or under TLS, and the listeners that accept them.
 *
 * Receiving copies nothing.  Bytes arrive in a buf.  The owner reads them there, takes a reference
 * on the buf for data that it keeps, and consumes them.  Sending takes slices of bufs, and ranges
 * of files (sendfile on plain streams), by reference.  Everything queued in a turn leaves at its
 * end in as few system calls as possible.
 *
 * States: CONNECTING -> (HANDSHAKING ->) OPEN -> CLOSED.  on_open is called once.  on_close is
 * called exactly once for every stream, as the last call, after which the stream is freed.  No
 * handler runs inside io_stream_connect(), io_stream_send() or io_stream_close(): the loop calls
 * them later.
 *
 * Locality: the loop's own thread.
 */
#ifndef IO_STREAM_H
#define IO_STREAM_H

#include "base/buf.h"
#include "io/loop.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct io_file;
struct io_tls; /* io/tls.h */
struct io_stream;
struct io_listener;

/* An IPv4 or IPv6 address with port.  IPv4-mapped IPv6 is stored as IPv4. */
struct io_address {
    uint8_t family; /* 4 or 6 */
    uint16_t port;
    uint8_t bytes[16]; /* IPv4 uses the first four */
};

#define IO_ADDRESS_TEXT_SIZE 64

/* The reason that on_close and on_refused get when the deadline ends a TLS handshake. */
#define IO_REASON_HANDSHAKE_TIMEOUT "timed out during the TLS handshake"

/* "127.0.0.1:9092", "[::1]:9092".  text: IO_ADDRESS_TEXT_SIZE bytes; returns text. */
char *io_address_format(const struct io_address *address, char *text);
/* The same without brackets and port. */
char *io_address_format_host(const struct io_address *address, char *text);
/* Parses a literal address without a port.  Returns false for other texts. */
bool io_address_parse(struct io_address *address, const char *host, uint16_t port);
bool io_address_is_loopback(const struct io_address *address);
/* Finds up to max addresses of this machine that other machines may reach, IPv4 first.  Returns
 * their number. */
size_t io_addresses_of_machine(struct io_address *addresses, size_t max);

/* The result of comparing a host name or literal address with an address; ports do not count. */
enum io_host_verdict {
    IO_HOST_OTHER,
    IO_HOST_SAME,
    IO_HOST_UNDECIDED, /* the name is being resolved; ask again */
};

enum io_host_verdict io_host_compare(struct io_loop *loop, const char *host,
                                     const struct io_address *address);

struct io_stream_handler {
    void (*on_open)(struct io_stream *stream);
    /* io_stream_input() has new bytes. */
    void (*on_data)(struct io_stream *stream);
    /* The send queue has fallen below its low-water mark after exceeding the high one; may be NULL.
     */
    void (*on_drained)(struct io_stream *stream);
    /* reason: "" when this side or the peer closed in an orderly way, else the error; borrowed. */
    void (*on_close)(struct io_stream *stream, const char *reason);
};

struct io_listener_options {
    struct io_address address;
    struct io_tls *tls;    /* NULL: plain; outlives the listener */
    bool share_port;       /* SO_REUSEPORT: one listener per shard on the same port */
    bool bind_only;        /* tests the port, and takes no connection; close it in the same turn */
    uint32_t handshake_ms; /* a TLS handshake takes no longer */
    /* TLS handshakes in progress, for a listener that unauthenticated clients reach.  They then
     * compute beside the loop (handshake.h).  0: no limit, and the loop computes. */
    uint32_t handshakes_max;
    /* Returns true when the peer may connect.  Called at accept, before any byte is read and before
     * TLS.  A refused connection is closed at once.  NULL admits every peer. */
    bool (*admit)(struct io_listener *listener, const struct io_address *peer);
    /* Takes an OPEN stream: sets its owner and handler by io_stream_adopt(), or closes it. */
    void (*on_accept)(struct io_listener *listener, struct io_stream *stream);
    /* Reports a stream that has failed between accept and OPEN, in the TLS handshake; may be NULL.
     */
    void (*on_refused)(struct io_listener *listener, const struct io_address *peer,
                       const char *reason);
    void *owner;
};

/* Returns NULL on failure, with a message in error that names address and cause. */
struct io_listener *io_listener_open(struct io_loop *loop,
                                     const struct io_listener_options *options, char *error,
                                     size_t error_size);
void io_listener_close(struct io_listener *listener);
/* Accepts nothing for this long.  New connections wait in the kernel meanwhile. */
void io_listener_rest(struct io_listener *listener, uint64_t rest_ns);
void *io_listener_owner(const struct io_listener *listener);
/* Returns true when this connection leaves the process at most a quarter of its descriptors.  These
 * are for files, and for the peers that the caller still admits.  Call this inside admit. */
bool io_listener_is_scarce(const struct io_listener *listener);
/* Returns the bound address, with the real port if port 0 was requested. */
struct io_address io_listener_address(const struct io_listener *listener);

struct io_connect_options {
    const char *host; /* name or literal; borrowed for the call */
    uint16_t port;
    struct io_tls *tls;  /* NULL: plain */
    uint32_t connect_ms; /* connection and handshake together take no longer */
};

/* Dials.  A failure is reported by on_close, never at once.  The name is resolved beside the loop,
 * and the dial waits for that up to five seconds before connect_ms begin.  A later dial of the same
 * name continues the lookup, and uses the addresses known from before while the answer is slow. */
struct io_stream *io_stream_connect(struct io_loop *loop, const struct io_connect_options *options,
                                    const struct io_stream_handler *handler, void *owner);

void io_stream_adopt(struct io_stream *stream, const struct io_stream_handler *handler,
                     void *owner);
/* Move an open stream to another loop, with its handler, its unconsumed input and its queue.  Call
 * the first outside the stream's handlers; it returns false, and the stream stays, when the stream
 * is closing.  The next call for the stream is the second, on the thread of the new loop. */
bool io_stream_leave(struct io_stream *stream);
void io_stream_enter(struct io_stream *stream, struct io_loop *loop);
void *io_stream_owner(const struct io_stream *stream);
const struct io_address *io_stream_peer_address(const struct io_stream *stream);
/* Returns the address of this side of an open stream.  Asks the kernel. */
struct io_address io_stream_local_address(const struct io_stream *stream);

/* Returns the subject of the peer's verified certificate as RFC 2253 and Java write it
 * ("CN=ann,O=Example"), or NULL without one.  Borrowed until the stream closes. */
const char *io_stream_peer_subject(const struct io_stream *stream);
/* Returns the host name that a TLS client has dialled (SNI), or NULL unless this side's certificate
 * is valid for that name.  At most 255 bytes; borrowed until the stream closes. */
const char *io_stream_server_name(const struct io_stream *stream);

/* Return the URIs (subject alternative names) of the peer's verified certificate; count 0 on a
 * plain stream.  Borrowed until the stream closes. */
size_t io_stream_peer_uri_count(const struct io_stream *stream);
const char *io_stream_peer_uri(const struct io_stream *stream, size_t position);

/* Closes the streams whose peers' certificates the renewed CA certificates (io_tls_refresh()) no
 * longer trust.  Each turn verifies a few streams. */
void io_streams_verify_again(struct io_loop *loop);

/* Returns the unconsumed bytes, which stay in place until consumed.  buf (may be NULL) receives the
 * buf that holds them, borrowed: keep it with buf_reference(). */
const uint8_t *io_stream_input(struct io_stream *stream, size_t *length, struct buf **buf);
void io_stream_consume(struct io_stream *stream, size_t length);
/* Tells the stream that on_data needs length bytes, counted from the first unconsumed one.  The
 * next buf is made large enough.  The caller has limited length. */
void io_stream_expect(struct io_stream *stream, size_t length);
/* Keeps the bufs of the input at this size, unless more is expected or left unconsumed.  0 lifts
 * the limit. */
void io_stream_limit_input(struct io_stream *stream, size_t bytes);
/* Stops reading, so that TCP slows the peer down. */
void io_stream_pause(struct io_stream *stream);
void io_stream_resume(struct io_stream *stream);

/* Queues bytes, with a reference of its own on slice.buf.  Without a buf, the bytes must outlive
 * the stream. */
void io_stream_send(struct io_stream *stream, struct buf_slice slice);
/* Queues a range of a file, with a reference of its own on the file. */
void io_stream_send_file(struct io_stream *stream, struct io_file *file, uint64_t position,
                         size_t length);
/* Returns the number of queued bytes that the kernel has not taken yet. */
size_t io_stream_queued_bytes(const struct io_stream *stream);

/* The progress of sending, in bytes since the connection was made. */
struct io_stream_way {
    uint64_t arrived; /* confirmed by the peer's kernel, whether or not its process has read them */
    /* The value of arrived when everything queued now has arrived; TLS adds a little. */
    uint64_t end;
};

/* Asks the kernel, so do not call this for every message.  All 0 where the kernel does not know. */
struct io_stream_way io_stream_way(const struct io_stream *stream);

/* Closes at the end of the turn and drops queued bytes.  on_close follows. */
void io_stream_close(struct io_stream *stream);
/* Closes when everything queued has been sent.  After that the stream discards the peer's bytes for
 * up to a second, so that the peer can read the last ones from here. */
void io_stream_close_after_sending(struct io_stream *stream);

#endif
