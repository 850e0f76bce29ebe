/* SPDX-License-Identifier: Apache-2.0
 *
 * window_codec.h -- the stored form of a window with its locks, outcomes and deferred records.
 *
 * Locality: plain data.
 *
 * Private: others use records.h.
 */
#ifndef SHARE_WINDOW_CODEC_H
#define SHARE_WINDOW_CODEC_H

#include "share/window.h"
#include "wire/cursor.h"
#include "wire/writer.h"

/* is_whole: the bytes need no checkpoint. */
void window_encode(const struct share_window *window, bool is_whole, struct wire_writer *writer);
/* Call this before each state.  Returns a new buf when a checkpoint is due, or NULL. */
struct buf *window_take_checkpoint(struct share_deferred *deferred);
int64_t window_checkpoint_id(struct wire_bytes checkpoint);
/* Fills a window that was reset to the start offset.  Returns false for invalid bytes. */
bool window_decode(struct share_window *window, struct wire_bytes bytes,
                   struct wire_bytes checkpoint);

#endif
