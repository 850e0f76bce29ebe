/* SPDX-License-Identifier: Apache-2.0
 *
 * records.h -- the records of __share_group_state: Kafka's ShareSnapshot, one key for each
 * share-partition.
 *
 * The newest value of a key replaces all earlier ones, so plain compaction suffices.  A tagged
 * field replaces Kafka's state batches; a reader that skips it takes all records from the start
 * offset on for unfinished.  Old states have the batches instead, and are still read.
 *
 * The checkpoint of the deferred records (deferred.h) is large and seldom changes.  It travels as a
 * field of a state, and is stored under a second key.
 *
 * Locality: plain data.
 */
#ifndef SHARE_RECORDS_H
#define SHARE_RECORDS_H

#include "share/window.h"
#include "wire/share_snapshot_key.h"
#include "wire/share_snapshot_value.h"

typedef struct share_snapshot_key_record share_key;
/* With a negative start_offset there is no state yet, and the value only fences earlier leaders. */
typedef struct share_snapshot_value_record share_state;

/* Enough for the arena of share_state_decode(). */
#define SHARE_STATE_DECODED_BYTES_MAX (4u << 20)

void share_key_encode(const share_key *key, struct wire_writer *writer);
void share_state_encode(const share_state *state, struct wire_writer *writer);
/* Encodes a state with the start offset and all records of a window. */
void share_state_encode_window(share_state state, const struct share_window *window,
                               struct wire_writer *writer);
/* Does the same for the table, which must store each such state in turn.  Leaves out a checkpoint
 * that the table has. */
void share_state_encode_change(share_state state, struct share_window *window,
                               struct wire_writer *writer);
/* Returns a new buf with the key under which the checkpoint of a valid key is stored. */
struct buf *share_checkpoint_key(struct wire_bytes key);
bool share_key_is_checkpoint(struct wire_bytes key);
/* Sets the field checkpoint from the value of that key, which it borrows. */
void share_state_join(share_state *state, struct wire_bytes checkpoint_value);

/* Both return false for bytes that no broker of this cluster has written. */
bool share_key_decode(share_key *key, struct wire_bytes bytes);
bool share_state_decode(share_state *state, struct wire_bytes bytes, struct arena *arena);
/* Returns whether the bytes are a state with this start offset. */
bool share_state_starts_at(struct wire_bytes bytes, int64_t start_offset);
/* Replaces the records of a window by those of a decoded state that has a start offset.  Returns
 * false for invalid records, and leaves the window reset to this offset. */
bool share_state_restore(const share_state *state, struct share_window *window);

#endif
