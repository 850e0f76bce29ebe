/* SPDX-License-Identifier: Apache-2.0
 *
 * table.c -- see table.h.
 *
 * A snapshot is its version, and then each key and its value behind their lengths.
 */
#include "share/table.h"

#include "base/assert.h"
#include "base/memory.h"

#define SNAPSHOT_VERSION 0

/* ---- Entries ---- */

static size_t bytes_of(const struct buf *value)
{
    return value != NULL ? sizeof *value + value->length_bytes : 0;
}

static struct share_entry *find(const struct share_table *table, struct wire_bytes key)
{
    return map_get_bytes(&table->by_key, key.data, (size_t)key.length);
}

static struct share_entry *find_or_make(struct share_table *table, struct wire_bytes key)
{
    struct share_entry *entry = find(table, key);
    if (entry == NULL) {
        entry = memory_allocate_zeroed(sizeof *entry + (size_t)key.length);
        entry->key.data = memcpy(entry->key_bytes, key.data, (size_t)key.length);
        entry->key.length = key.length;
        list_append(&table->entries, &entry->node);
        map_put_bytes(&table->by_key, entry->key.data, (size_t)key.length, entry);
        table->bytes += sizeof *entry + (size_t)key.length;
    }
    return entry;
}

static void replace(struct share_version *version, struct share_version next)
{
    buf_release(version->value);
    *version = next;
}

static struct share_version version_of(const share_state *state, struct wire_bytes value)
{
    struct buf *copy = buf_new((size_t)value.length);
    copy->length_bytes = (size_t)value.length;
    memcpy(copy->data, value.data, (size_t)value.length);
    return (struct share_version){copy, (uint64_t)state->raft_group_id, state->sequence,
                                  state->leader_epoch, state->checkpoint_id != 0};
}

static void commit(struct share_table *table, struct share_entry *entry, struct share_version next)
{
    table->bytes += bytes_of(next.value) - bytes_of(entry->committed.value);
    replace(&entry->committed, next);
}

/* Sets the number of proposed records of the entry that are not committed yet.  Frees an entry that
 * has neither such records nor a committed value. */
static void set_pending(struct share_table *table, struct share_entry *entry, uint32_t count)
{
    entry->pending_count = count;
    if (count > 0) {
        return;
    }
    replace(&entry->proposed, (struct share_version){0});
    if (entry->committed.value == NULL) {
        table->bytes -= sizeof *entry + (size_t)entry->key.length;
        map_take_bytes(&table->by_key, entry->key.data, (size_t)entry->key.length);
        list_remove(&entry->node);
        memory_free(entry);
    }
}

const struct share_version *share_entry_newest(const struct share_entry *entry)
{
    return entry->pending_count > 0 ? &entry->proposed : &entry->committed;
}

void share_table_init(struct share_table *table, size_t bytes_max)
{
    *table = (struct share_table){.bytes_max = bytes_max};
    list_init(&table->entries);
    map_init(&table->by_key);
    arena_init(&table->arena, SHARE_STATE_DECODED_BYTES_MAX);
}

void share_table_follow(struct share_table *table)
{
    list_for_each(&table->entries, node)
    {
        set_pending(table, container_of(node, struct share_entry, node), 0);
    }
}

void share_table_clear(struct share_table *table)
{
    list_for_each(&table->entries, node)
    {
        commit(table, container_of(node, struct share_entry, node), (struct share_version){0});
    }
    share_table_follow(table);
    ensure(table->bytes == 0);
    map_free(&table->by_key);
    arena_free(&table->arena);
    share_table_init(table, table->bytes_max);
}

/* The state is valid until the next call. */
static bool decode(struct share_table *table, share_state *state, struct wire_bytes value)
{
    arena_reset(&table->arena);
    return share_state_decode(state, value, &table->arena);
}

/* ---- Changes ---- */

static void propose(struct share_entry *entry, struct share_version next,
                    struct wire_batch_writer *batch)
{
    replace(&entry->proposed, next);
    entry->pending_count++;
    wire_batch_writer_add(batch, entry->key.data, entry->key.length,
                          next.value != NULL ? next.value->data : NULL,
                          next.value != NULL ? (int32_t)next.value->length_bytes : -1);
}

void share_table_remove(struct share_entry *entry, struct wire_batch_writer *batch)
{
    propose(entry, (struct share_version){0}, batch);
}

static struct wire_bytes view_of(const struct buf *buf)
{
    return (struct wire_bytes){buf->data, (int32_t)buf->length_bytes};
}

static struct share_version encode_version(const share_state *state)
{
    struct wire_writer writer;
    wire_writer_init(&writer, 256);
    share_state_encode(state, &writer);
    struct share_version version = version_of(state, view_of(writer.buf));
    wire_writer_free(&writer);
    return version;
}

/* Returns the stored state with the leader epoch and the sequence of the leader that loads it.
 * Once the table has this version, is_fenced() refuses the writes of the leader before. */
static struct share_version with_new_leader(struct share_table *table, struct share_version version,
                                            int32_t leader_epoch, int64_t sequence)
{
    share_state state;
    bool is_valid = decode(table, &state, view_of(version.value));
    ensure(is_valid);
    state.leader_epoch = leader_epoch;
    state.sequence = sequence;
    return encode_version(&state);
}

/* Returns the value for a leader that loads it: the state together with its checkpoint, which
 * split() has stored under a second key.  The caller releases the buf. */
static struct buf *join_checkpoint(struct share_table *table, struct wire_bytes key,
                                   struct share_version version)
{
    share_state state;
    struct buf *second_key = share_checkpoint_key(key);
    const struct share_entry *entry = find(table, view_of(second_key));
    buf_release(second_key);
    if (entry == NULL || share_entry_newest(entry)->value == NULL ||
        !decode(table, &state, view_of(version.value))) {
        return buf_reference(version.value);
    }
    share_state_join(&state, view_of(share_entry_newest(entry)->value));
    return encode_version(&state).value;
}

static void propose_checkpoint(struct share_table *table, struct wire_bytes key,
                               struct share_version next, struct wire_batch_writer *batch)
{
    struct buf *second_key = share_checkpoint_key(key);
    propose(find_or_make(table, view_of(second_key)), next, batch);
    buf_release(second_key);
}

/* Proposes the checkpoint of a state, and returns the rest. */
static struct share_version split(struct share_table *table, struct wire_bytes key,
                                  share_state state, struct wire_batch_writer *batch)
{
    const share_state holder = {
        .start_offset = -1, .raft_group_id = state.raft_group_id, .checkpoint = state.checkpoint};
    propose_checkpoint(table, key, encode_version(&holder), batch);
    state.checkpoint = (struct wire_bytes){0};
    return encode_version(&state);
}

static bool is_fenced(const struct share_version *newest, const share_state *state)
{
    return state->leader_epoch != newest->leader_epoch ? state->leader_epoch < newest->leader_epoch
                                                       : state->sequence < newest->sequence;
}

enum wire_error share_table_store(struct share_table *table, enum share_store_action action,
                                  struct wire_bytes key, struct wire_bytes value,
                                  struct wire_batch_writer *batch, struct buf **loaded)
{
    share_key names;
    share_state state;
    if (!share_key_decode(&names, key) || !decode(table, &state, value)) {
        return WIRE_ERROR_INVALID_REQUEST;
    }
    const struct share_entry *known = find(table, key);
    struct share_version next =
        known != NULL ? *share_entry_newest(known) : (struct share_version){0};
    bool exists = next.value != NULL;
    if (exists && is_fenced(&next, &state)) {
        return WIRE_ERROR_FENCED_LEADER_EPOCH;
    }
    if (!exists && action == SHARE_STORE_WRITE) {
        return WIRE_ERROR_FENCED_STATE_EPOCH;
    }
    if (!exists && action == SHARE_STORE_LOAD && table->bytes >= table->bytes_max) {
        return WIRE_ERROR_POLICY_VIOLATION;
    }
    if (next.has_checkpoint && action != SHARE_STORE_LOAD && state.checkpoint_id == 0) {
        propose_checkpoint(table, key, (struct share_version){0}, batch);
    }
    if (action == SHARE_STORE_DELETE) {
        next = (struct share_version){0};
    } else if (action == SHARE_STORE_LOAD && exists) {
        next = with_new_leader(table, next, state.leader_epoch, state.sequence);
    } else {
        next = state.checkpoint.length > 0 ? split(table, key, state, batch)
                                           : version_of(&state, value);
    }
    if (action == SHARE_STORE_LOAD) {
        *loaded = join_checkpoint(table, key, next);
    }
    propose(find_or_make(table, key), next, batch);
    return WIRE_ERROR_NONE;
}

/* ---- Committed records ---- */

static bool apply_record(struct share_table *table, struct wire_bytes key, struct wire_bytes value)
{
    share_key names;
    share_state state;
    if ((!share_key_decode(&names, key) && !share_key_is_checkpoint(key)) ||
        (value.length >= 0 && !decode(table, &state, value))) {
        return false;
    }
    struct share_entry *entry = find_or_make(table, key);
    commit(table, entry, value.length >= 0 ? version_of(&state, value) : (struct share_version){0});
    list_remove(&entry->node);
    list_append(&table->entries, &entry->node);
    set_pending(table, entry, entry->pending_count - (entry->pending_count > 0));
    return true;
}

void share_table_apply(struct share_table *table, const uint8_t *data, size_t length)
{
    struct wire_batch batch;
    bool is_batch = wire_batch_read(&batch, data, length);
    require(is_batch && batch.data != NULL);
    if (batch.producer_id >= 0 || wire_batch_compression(&batch) != WIRE_COMPRESSION_NONE) {
        return;
    }
    struct wire_record_reader *reader = wire_record_reader_open(&batch, SIZE_MAX);
    struct wire_record record;
    while (wire_record_reader_next(reader, &record)) {
        (void)apply_record(table, record.key, record.value);
    }
    wire_record_reader_close(reader);
}

/* ---- Snapshots ---- */

struct buf *share_table_snapshot_write(const struct share_table *table)
{
    struct wire_writer writer;
    wire_writer_init(&writer, 4096);
    wire_write_int16(&writer, SNAPSHOT_VERSION);
    size_t empty_bytes = wire_writer_length(&writer);
    list_for_each(&table->entries, node)
    {
        const struct share_entry *entry = container_of(node, struct share_entry, node);
        const struct buf *value = entry->committed.value;
        if (value != NULL) {
            wire_write_int32(&writer, entry->key.length);
            wire_write_raw(&writer, entry->key.data, (size_t)entry->key.length);
            wire_write_int32(&writer, (int32_t)value->length_bytes);
            wire_write_raw(&writer, value->data, value->length_bytes);
        }
    }
    if (wire_writer_length(&writer) == empty_bytes) {
        wire_writer_free(&writer);
        return NULL;
    }
    return wire_writer_take(&writer);
}

/* Returns no bytes after an error. */
static struct wire_bytes read_bytes(struct wire_cursor *cursor)
{
    int32_t length = wire_read_int32(cursor);
    const uint8_t *data = length > 0 ? wire_read_raw(cursor, (size_t)length) : NULL;
    return data != NULL ? (struct wire_bytes){data, length} : (struct wire_bytes){cursor->end, 0};
}

bool share_table_snapshot_restore(struct share_table *table, const uint8_t *content, size_t length)
{
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, content, length, NULL);
    share_table_clear(table);
    bool is_valid = wire_read_int16(&cursor) == SNAPSHOT_VERSION && wire_remaining(&cursor) > 0;
    while (is_valid && wire_remaining(&cursor) > 0) {
        struct wire_bytes key = read_bytes(&cursor);
        is_valid = apply_record(table, key, read_bytes(&cursor));
    }
    if (!is_valid) {
        share_table_clear(table);
    }
    return is_valid;
}
