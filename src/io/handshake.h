/* SPDX-License-Identifier: Apache-2.0
 *
 * handshake.h -- the TLS handshakes of a listener that unauthenticated clients reach.
 *
 * A handshake takes about a millisecond of computing and 50 KiB, and an unauthenticated client pays
 * for neither.  So a thread of low priority computes, and a listener has a fixed number of places
 * for handshakes.  A stream asks for a place when its first record has arrived whole, and has no
 * TLS state before.  While streams wait for a place, a client that has not finished within a second
 * loses its own.
 *
 * Locality: the loop's own thread.
 *
 * Private: for this folder alone.
 */
#ifndef IO_HANDSHAKE_H
#define IO_HANDSHAKE_H

#include "io/stream_internal.h"

struct io_handshakes {
    struct io_loop *loop;
    uint32_t free_places;
    struct list queued;    /* without a place, oldest first */
    struct list answered;  /* with a place and past their first step, oldest first */
    struct io_timer timer; /* gives out places */
};

void io_handshakes_init(struct io_handshakes *handshakes, struct io_loop *loop, uint32_t places);
/* Call this when every stream has left. */
void io_handshakes_stop(struct io_handshakes *handshakes);

/* Sets stream->handshake, before io_stream_connected(). */
void io_handshake_begin(struct io_handshakes *handshakes, struct io_stream *stream);
/* Goes on when the socket is ready. */
void io_handshake_continue(struct io_handshake *handshake);

/* The next three accept a stream without a handshake. */

/* Returns true while the other thread uses session and socket.  The stream closes after that. */
bool io_handshake_is_computing(const struct io_stream *stream);
/* Gives up the place, or the wait for one, for good. */
void io_handshake_leave(struct io_stream *stream);
/* Leaves and frees the handshake, which no thread computes any more. */
void io_handshake_end(struct io_stream *stream);

#endif
