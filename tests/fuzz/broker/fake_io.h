/* SPDX-License-Identifier: Apache-2.0
 *
 * fake_io.h -- one loop and its streams, in place of src/io.  The caller decides when bytes arrive
 * or leave, when work beside the loop ends, and how time passes.
 */
#ifndef FUZZ_BROKER_FAKE_IO_H
#define FUZZ_BROKER_FAKE_IO_H

#include "io/stream.h"

#define FAKE_STREAM_BYTES_MAX (256u << 10)

struct io_stream {
    const struct io_stream_handler *handler; /* NULL: closed */
    void *owner;
    struct io_address address;
    struct buf *sent;      /* all bytes of the peer */
    size_t received_bytes; /* how many of them have reached the input */
    struct buf *input;
    size_t consumed_bytes; /* of input */
    size_t expected_bytes;
    size_t queued_bytes;
    bool is_paused;
    bool is_closing;
    bool closes_after_sending;
};

/* Sets the time back.  Requires that no timer runs and no work waits. */
void fake_loop_reset(void);
/* Lets time pass, fires the timers that are due, and runs the turn hook. */
void fake_loop_turn(uint64_t passed_ms);
/* Runs the oldest work beside the loop, if there is any. */
void fake_loop_work(void);

void fake_stream_open(struct io_stream *stream, struct io_address address);
/* The peer sends.  Bytes beyond FAKE_STREAM_BYTES_MAX are lost. */
void fake_stream_write(struct io_stream *stream, const void *bytes, size_t length);
/* The peer reads all queued bytes. */
void fake_stream_read(struct io_stream *stream);
/* Hands new bytes to the owner unless the stream is paused, and completes a close. */
void fake_stream_turn(struct io_stream *stream);

#endif
