/* SPDX-License-Identifier: Apache-2.0
 *
 * share_keys.c -- reads the keys of records for a window with share.ordering=key.
 *
 * The hashes of one read are kept until the window has taken them, so each batch is decompressed
 * once.  Two keys with the same hash only wait for each other.
 *
 * Locality: the shard of the partition.
 */
#include "base/array.h"
#include "base/hash.h"
#include "broker/share/share_partition.h"
#include "broker/state/broker_shard.h"

#define READ_BYTES (256 << 10)
#define KEYS_MAX 16384
#define RETRY_MS 1000

struct share_keys {
    struct share_partition *share;
    struct record_read read;
    struct share_span span; /* of the keys; empty during a read */
    struct share_record_key *at;
    uint32_t count;
    uint32_t capacity;
    bool is_reading;
    bool is_whole;    /* no batch of the span is damaged */
    int64_t retry_ms; /* 0: the last read has succeeded */
};

static void take_key(struct record_read *read, const struct wire_batch *batch,
                     const struct wire_record *record)
{
    struct share_keys *keys = container_of(read, struct share_keys, read);
    struct share_record_key next = {batch->base_offset + record->offset_delta, SHARE_KEY_NONE};
    if (record->key.length >= 0) {
        next.key = hash_bytes(record->key.data, (size_t)record->key.length) | UINT64_C(1) << 63;
    }
    array_reserve(keys->at, keys->capacity, keys->count + 1);
    keys->at[keys->count++] = next;
    if (keys->count == KEYS_MAX) {
        read->end_offset = (uint64_t)next.offset + 1;
    }
}

/* The records of a batch that its producer has compressed wrongly count as without keys. */
static void read_ended(struct record_read *read, enum wire_error error)
{
    struct share_keys *keys = container_of(read, struct share_keys, read);
    keys->is_reading = false;
    keys->is_whole = error != WIRE_ERROR_CORRUPT_MESSAGE;
    keys->span.end_offset = (int64_t)read->offset;
    keys->retry_ms = keys->span.end_offset == keys->span.first_offset
                         ? keys->share->window.now_ms + RETRY_MS
                         : 0;
    if (share_partition_end_read(keys->share) && keys->retry_ms == 0) {
        share_partition_mark_due(keys->share);
    }
}

static void start_read(struct share_keys *keys, int64_t offset, int64_t visible_end)
{
    keys->span = (struct share_span){offset, offset};
    keys->count = 0;
    keys->is_reading = true;
    keys->read = (struct record_read){.offset = (uint64_t)offset,
                                      .end_offset = (uint64_t)visible_end,
                                      .bytes_max = READ_BYTES,
                                      .visit = take_key,
                                      .done = read_ended};
    keys->share->read_count++;
    record_read_start(keys->share->partition, &keys->read);
}

bool share_keys_are_due(const struct share_partition *share)
{
    const struct share_keys *keys = share->keys;
    return share->phase == SHARE_READY && share->is_wanted &&
           share_window_keys_wanted(&share->window, share_partition_visible_end(share)) >= 0 &&
           (keys == NULL || (!keys->is_reading && share->window.now_ms >= keys->retry_ms));
}

void share_keys_supply(struct share_partition *share)
{
    if (!share_keys_are_due(share)) {
        return;
    }
    int64_t visible_end = share_partition_visible_end(share);
    int64_t offset = share_window_keys_wanted(&share->window, visible_end);
    if (share->keys == NULL) {
        share->keys = memory_allocate_zeroed(sizeof *share->keys);
        share->keys->share = share;
    }
    struct share_keys *keys = share->keys;
    if (offset >= keys->span.first_offset && offset < keys->span.end_offset) {
        share_window_set_keys(&share->window, (struct share_span){offset, keys->span.end_offset},
                              keys->at, keys->count, keys->is_whole);
        share_partition_mark_due(share);
    } else {
        start_read(keys, offset, visible_end);
    }
}

bool share_keys_are_unreadable(const struct share_partition *share)
{
    return share->keys != NULL && share->keys->retry_ms != 0 &&
           share_window_keys_wanted(&share->window, share_partition_visible_end(share)) >= 0;
}

void share_keys_free(struct share_partition *share)
{
    if (share->keys != NULL) {
        memory_free(share->keys->at);
        memory_free(share->keys);
    }
}
