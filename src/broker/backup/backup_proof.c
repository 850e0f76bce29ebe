/* SPDX-License-Identifier: Apache-2.0
 *
 * backup_proof.c -- see backup_proof.h.
 */
#include "broker/backup/backup_proof.h"

#include "base/crc32c.h"
#include "broker/backup/partition_pin.h"
#include "broker/partition/partition.h"
#include "broker/state/broker_shard.h"

#define COMPARED_CHUNKS 2 /* the last one alone may be a single batch */
#define READ_BYTES (1u << 20)

static void finish(struct backup_proof *proof, enum backup_proof_result result, const char *error)
{
    archive_trailer_free(&proof->trailer);
    proof->done(proof, result, error);
}

static void begin_chunk(struct backup_proof *proof, uint32_t number)
{
    const struct archive_trailer *trailer = &proof->trailer;
    proof->chunk = number;
    proof->heads_crc = 0;
    proof->next_offset =
        number > 0 ? trailer->chunks[number - 1].end_offset : trailer->first_offset;
    io_timer_start(proof->shard->loop, &proof->timer, 0);
}

static bool take_batch(struct batch_read *read, const struct wire_batch *batch, struct buf *buf)
{
    (void)buf;
    struct backup_proof *proof = container_of(read, struct backup_proof, read);
    proof->heads_crc = crc32c(proof->heads_crc, batch->data, WIRE_BATCH_CRC_FROM);
    proof->next_offset = batch->base_offset + batch->last_offset_delta + 1;
    return (uint64_t)proof->next_offset < read->end_offset;
}

/* The log may have lost the beginning of a chunk, but must show the last chunk whole. */
static void judge_read(struct batch_read *read, enum read_outcome outcome)
{
    struct backup_proof *proof = container_of(read, struct backup_proof, read);
    const struct archive_chunk *chunk = &proof->trailer.chunks[proof->chunk];
    bool has_advanced = outcome == READ_DATA && (uint64_t)proof->next_offset > read->offset;
    bool is_same = proof->next_offset == chunk->end_offset && proof->heads_crc == chunk->heads_crc;
    if (outcome == READ_UNREACHABLE) {
        finish(proof, BACKUP_PROOF_UNREACHABLE, "the remote tier cannot be read");
    } else if (has_advanced && proof->next_offset < chunk->end_offset) {
        io_timer_start(proof->shard->loop, &proof->timer, 0); /* one read a turn */
    } else if ((is_same || outcome == READ_GONE) && proof->chunk + 1 < proof->trailer.chunk_count) {
        begin_chunk(proof, proof->chunk + 1);
    } else {
        finish(proof, is_same ? BACKUP_PROOF_SAME : BACKUP_PROOF_NONE, NULL);
    }
}

static void read_log(struct io_timer *timer)
{
    struct backup_proof *proof = container_of(timer, struct backup_proof, timer);
    const struct partition *partition = partition_find(proof->shard, proof->folder.group_id);
    struct partition_extent extent;
    if (proof->is_cancelled || !partition_extent(partition, &extent)) {
        finish(proof, BACKUP_PROOF_GONE, NULL);
        return;
    }
    proof->read = (struct batch_read){
        .offset = (uint64_t)proof->next_offset,
        .end_offset = (uint64_t)proof->trailer.chunks[proof->chunk].end_offset,
        .bytes_max = READ_BYTES,
        .visit = take_batch,
        .done = judge_read,
    };
    batch_read_start(partition, &proof->read);
}

static void take_trailer(struct io_store_request *request)
{
    struct backup_proof *proof = container_of(request, struct backup_proof, request);
    if (request->result == IO_STORE_OK) { /* a damaged trailer has no chunks */
        (void)archive_trailer_decode(&proof->trailer, &proof->object, request->body->data,
                                     request->body->length_bytes);
    }
    buf_release(request->body);
    uint32_t count = proof->trailer.chunk_count;
    if (count > 0) {
        begin_chunk(proof, count > COMPARED_CHUNKS ? count - COMPARED_CHUNKS : 0);
    } else if (request->result == IO_STORE_RETRIABLE) {
        finish(proof, BACKUP_PROOF_UNREACHABLE, request->error);
    } else {
        finish(proof, request->result == IO_STORE_CANCELLED ? BACKUP_PROOF_GONE : BACKUP_PROOF_NONE,
               NULL);
    }
}

void backup_proof_start(struct backup_proof *proof)
{
    io_timer_init(&proof->timer, read_log);
    proof->request = (struct io_store_request){.operation = IO_STORE_GET,
                                               .position = proof->object.batch_bytes,
                                               .length_bytes = proof->object.trailer_bytes,
                                               .done = take_trailer};
    archive_key(proof->request.key, &proof->folder, &proof->object);
    io_store_submit(proof->shard->store, &proof->request);
}

void backup_proof_cancel(struct backup_proof *proof)
{
    if (proof->shard != NULL) {
        proof->is_cancelled = true;
        io_store_cancel(proof->shard->store, &proof->request);
    }
}
