/* SPDX-License-Identifier: Apache-2.0
 *
 * recycled_file.h -- the bytes of a recycled segment, and the search for its end after a crash.
 *
 *     file:     batches, end mark, zeros up to a whole page, old bytes, footer
 *     end mark: magic (8), base offset (8), its own position (4), start of its write (4), zero (4),
 *               crc32c (4)
 *     footer:   an end mark with the base offset 0 and the version in place of the start
 *
 * The next write overwrites the end mark.  Sealing cuts the file behind its batches, which makes it
 * an ordinary segment.
 *
 * Locality: plain data; the functions with a file may block.
 */
#ifndef LOG_RECYCLING_RECYCLED_FILE_H
#define LOG_RECYCLING_RECYCLED_FILE_H

#include "log/control_log.h"
#include "log/segment.h"

#define RECYCLED_FORMAT_VERSION 1
#define RECYCLED_MARK_BYTES 32u
#define RECYCLED_MAGIC 0xf10771aa5ec7c1edull
/* No end mark lies further behind the newest checkpoint, which bounds the search. */
#define RECYCLED_REACH_BYTES (16u << 20)

void recycled_mark_encode(uint8_t bytes[RECYCLED_MARK_BYTES], uint64_t base_offset,
                          uint32_t position, uint32_t write_start);
/* Makes a footer durable at the end of a file of this size, which is made if it is missing. */
int recycled_file_prepare(const char *path, uint32_t size_bytes);

/* Lowers *file_size to the end of the batches and fills segment->recycled, if the open file has a
 * footer.  Returns -EBADMSG when a write behind that end had been durable. */
int recycled_file_find_end(struct log_segment *segment, const struct log_checkpoint *checkpoint,
                           uint64_t *file_size);
/* Seals such a segment, and leaves others alone. */
int recycled_file_seal(struct log_segment *segment);

#endif
