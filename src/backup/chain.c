/* SPDX-License-Identifier: Apache-2.0
 *
 * chain.c -- see chain.h.
 */
#include "backup/chain.h"

#include "base/assert.h"

#include <string.h>

void backup_chain_init(struct backup_chain *chain, uint64_t raft_group_id)
{
    *chain = (struct backup_chain){.record.raft_group_id = (int64_t)raft_group_id};
    wire_writer_init(&chain->objects, ARCHIVE_OBJECT_ENCODED_BYTES);
}

void backup_chain_free(struct backup_chain *chain)
{
    wire_writer_free(&chain->objects);
    buf_release(chain->ahead);
}

void backup_chain_adopt(struct backup_chain *chain, const manifest_partition *earlier)
{
    chain->record = *earlier;
    wire_write_raw(&chain->objects, earlier->objects.data, (size_t)earlier->objects.length);
}

manifest_partition backup_chain_record(const struct backup_chain *chain)
{
    manifest_partition record = chain->record;
    record.objects =
        (struct wire_bytes){chain->objects.buf->data, (int32_t)wire_writer_length(&chain->objects)};
    return record;
}

static int64_t reach_of(const manifest_partition *record, size_t object_count)
{
    int64_t end = object_count > 0 ? manifest_object_at(record, object_count - 1).end_offset : 0;
    return end > record->start_offset ? end : record->start_offset;
}

int64_t backup_chain_reach(const struct backup_chain *chain)
{
    manifest_partition record = backup_chain_record(chain);
    return reach_of(&record, manifest_object_count(&record));
}

static void forget_ahead(struct backup_chain *chain)
{
    buf_release(chain->ahead);
    chain->ahead = NULL;
}

static void keep_objects(struct backup_chain *chain, size_t first, size_t end)
{
    struct buf *buf = chain->objects.buf;
    buf->length_bytes = (end - first) * ARCHIVE_OBJECT_ENCODED_BYTES;
    memmove(buf->data, buf->data + first * ARCHIVE_OBJECT_ENCODED_BYTES, buf->length_bytes);
    forget_ahead(chain);
}

void backup_chain_truncate(struct backup_chain *chain, size_t count)
{
    keep_objects(chain, 0, count);
}

/* ---- Earlier objects ---- */

/* Compaction may have removed a tombstone for a record in the earlier objects.  Only a leader that
 * has led since then knows that it has not: any other may have received a compacted log. */
static bool may_continue(const manifest_partition *before, int64_t offset,
                         const struct tell_backup_request *note)
{
    return note->clean_offset <= offset &&
           (!note->is_compacted || note->leader_term == before->leader_term);
}

/* Returns how many of the first objects can share a back-up with uploads from the noted log. */
static size_t count_fitting(const manifest_partition *before,
                            const struct tell_backup_request *note)
{
    size_t count = manifest_object_count(before);
    /* A restore reads is_compacted as the state at the cut, not that of earlier objects. */
    if (count == 0 || note->end_offset < before->end_offset ||
        note->is_compacted != before->is_compacted) {
        return 0;
    }
    if (note->start_offset < manifest_object_at(before, 0).first_offset &&
        !may_continue(before, note->start_offset, note)) {
        return 0;
    }
    if (reach_of(before, count) >= note->end_offset) {
        return count;
    }
    count -= manifest_object_at(before, count - 1).batch_bytes < BACKUP_SMALL_OBJECT_BYTES;
    return may_continue(before, reach_of(before, count), note) ? count : 0;
}

void backup_chain_take_note(struct backup_chain *chain, const struct tell_backup_request *note)
{
    manifest_partition before = backup_chain_record(chain);
    size_t end = count_fitting(&before, note);
    size_t first = note->start_offset < note->end_offset ? 0 : end;
    while (first < end && manifest_object_at(&before, first).end_offset <= note->start_offset) {
        first++;
    }
    /* Objects that stay unchanged also stay those of their leader. */
    if (first == end || reach_of(&before, end) < note->end_offset) {
        chain->record.leader_term = note->leader_term;
    }
    keep_objects(chain, first, end);
    chain->record.is_compacted = note->is_compacted;
    chain->record.start_offset = note->start_offset;
    chain->record.end_offset = note->end_offset;
    chain->noted_term = note->leader_term;
    chain->needs_proof = first < end;
}

struct wire_bytes backup_chain_unproven(const struct backup_chain *chain)
{
    require(chain->needs_proof);
    const struct buf *buf = chain->objects.buf;
    return (struct wire_bytes){buf->data + buf->length_bytes - ARCHIVE_OBJECT_ENCODED_BYTES,
                               ARCHIVE_OBJECT_ENCODED_BYTES};
}

/* The log may begin before the objects: each replica has its own retention, and a return to a copy
 * brings deleted records back. */
void backup_chain_take_proof(struct backup_chain *chain, bool is_proven)
{
    manifest_partition record = backup_chain_record(chain);
    chain->needs_proof = false;
    if (!is_proven) {
        backup_chain_truncate(chain, 0);
        chain->record.leader_term = chain->noted_term;
    } else if (record.start_offset < manifest_object_at(&record, 0).first_offset) {
        chain->ahead = wire_writer_take(&chain->objects);
        wire_writer_init(&chain->objects, ARCHIVE_OBJECT_ENCODED_BYTES);
    }
}

/* ---- Uploads ---- */

static bool append(struct backup_chain *chain, const struct archive_object *object)
{
    int64_t next = backup_chain_reach(chain);
    bool fits = next < chain->record.end_offset && object->first_offset <= next &&
                next < object->end_offset;
    if (fits) {
        archive_object_encode(object, &chain->objects);
    }
    return fits;
}

static void join_ahead(struct backup_chain *chain)
{
    const manifest_partition ahead = {
        .objects = {chain->ahead->data, (int32_t)chain->ahead->length_bytes}};
    if (manifest_object_at(&ahead, 0).first_offset > backup_chain_reach(chain)) {
        return;
    }
    for (size_t i = 0; i < manifest_object_count(&ahead); i++) {
        struct archive_object object = manifest_object_at(&ahead, i);
        (void)append(chain, &object);
    }
    forget_ahead(chain);
}

bool backup_chain_extend(struct backup_chain *chain, const struct archive_object *object)
{
    bool fits = append(chain, object);
    if (chain->ahead != NULL) {
        join_ahead(chain);
    }
    return fits;
}
