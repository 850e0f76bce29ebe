/* SPDX-License-Identifier: Apache-2.0
 *
 * compress.h -- compresses the records of a batch; decompress.h does the opposite.
 *
 * Private: others call the functions of wire/batch.h.
 *
 * Locality: any.
 */
#ifndef WIRE_COMPRESS_H
#define WIRE_COMPRESS_H

#include "base/buf.h"

#include <stddef.h>
#include <stdint.h>

/* Returns a new buf that the caller releases.  Returns NULL when the library refuses; the records
 * should then be stored uncompressed. compression: enum wire_compression, not NONE. */
struct buf *wire_compress(int compression, const uint8_t *data, size_t length);
struct buf *wire_compress_fast(int compression, const uint8_t *data, size_t length);
/* level: in the codec's own numbers.  Snappy has no levels. */
struct buf *wire_compress_at_level(int compression, int level, const uint8_t *data, size_t length);

#endif
