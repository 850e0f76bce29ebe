/* SPDX-License-Identifier: Apache-2.0
 *
 * buf.h -- payload bytes with a reference count.  The log writes, the peers receive and the
 * consumers read the same bytes that a producer has sent.
 *
 * The count is atomic: one shard may take a reference and another may drop it.  The creator of a
 * buf writes the bytes before anyone else holds a reference; after that they are read-only.  The
 * only exception is the header of a record batch: the owner of the partition writes base offset and
 * leader epoch there before it shares the batch.
 */
#ifndef BASE_BUF_H
#define BASE_BUF_H

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

struct budget;

struct buf {
    _Atomic uint32_t references;
    size_t capacity_bytes;
    size_t length_bytes; /* Invariant: length_bytes <= capacity_bytes */
    uint8_t *data;
    struct budget *pool; /* counts capacity_bytes (budget.h); NULL: none */
};

/* A range of bytes inside a buf.  A slice does not keep the buf: a holder of the slice takes a
 * reference.  buf may be NULL for bytes of static storage. */
struct buf_slice {
    struct buf *buf;
    const uint8_t *data;
    size_t length_bytes;
};

/* Returns a new buf with one reference and length 0. */
struct buf *buf_new(size_t capacity_bytes);
struct buf *buf_reference(struct buf *buf); /* returns buf; accepts NULL */
void buf_release(struct buf *buf);          /* frees with the last reference; accepts NULL */

static inline struct buf_slice buf_whole(struct buf *buf)
{
    return (struct buf_slice){buf, buf->data, buf->length_bytes};
}

#endif
