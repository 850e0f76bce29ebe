/* SPDX-License-Identifier: Apache-2.0
 *
 * range_upload.c -- see range_upload.h.
 *
 * The batches are copied into one buffer.  References to the log's buffers would keep all else in
 * these buffers alive too, which no limit could bound.
 */
#include "broker/tier/range_upload.h"

#include "base/assert.h"
#include "base/memory.h"
#include "broker/ownership/archive_store.h"
#include "broker/partition/partition_hold.h"
#include "broker/partition/partition_state.h"

#include <errno.h>
#include <string.h>

#define READ_BYTES (1u << 20)
/* The pause before each request for memory, also the first, so that the shards take turns. */
#define MEMORY_PAUSE_NS (2 * NS_PER_MS)
#define MEMORY_PAUSE_NS_MAX (32 * NS_PER_MS)

struct upload_job {
    struct range_upload *upload;
    struct broker_shard *shard;
    uint64_t raft_group_id;
    uint64_t copy_id;
    uint64_t term;
    uint64_t nonce;
    bool is_cancelled;
    bool is_full;
    int64_t next_offset;
    size_t capacity_bytes;
    uint64_t pause_ns;
    struct buf *batches; /* NULL until there is memory */
    struct buf *trailer;
    const char *problem; /* set by the work */
    struct io_timer timer;
    struct log_read read;
    struct io_work work;
    struct archive_writer writer;
    struct buf_slice slices[2];
    struct io_store_request request;
};

static void finish(struct upload_job *job, enum range_upload_result result, const char *error)
{
    buf_release(job->batches);
    buf_release(job->trailer);
    archive_writer_free(&job->writer);
    job->upload->job = NULL;
    job->upload->store_result = job->request.result;
    job->upload->done(job->upload, job->is_cancelled ? RANGE_UPLOAD_GONE : result, error);
    memory_free(job);
}

/* Returns NULL when the upload cannot go on.  The aborts below the kept offsets are forgotten, so
 * the first offset is needed until the end. */
static struct partition *partition_of(const struct upload_job *job)
{
    struct partition *partition = partition_find(job->shard, job->raft_group_id);
    bool has_range = partition != NULL && partition_shows_log(partition) &&
                     partition->copy_id == job->copy_id &&
                     partition_first_kept_offset(partition) <= (uint64_t)job->upload->first_offset;
    return has_range && !job->is_cancelled && !job->shard->is_closing ? partition : NULL;
}

/* ---- Sending ---- */

static void sent(struct io_store_request *request)
{
    struct upload_job *job = container_of(request, struct upload_job, request);
    job->is_cancelled = job->is_cancelled || request->result == IO_STORE_CANCELLED;
    finish(job, request->result == IO_STORE_OK ? RANGE_UPLOAD_OK : RANGE_UPLOAD_FAILED,
           request->error);
}

static void describe(struct io_work *work)
{
    struct upload_job *job = container_of(work, struct upload_job, work);
    job->problem = archive_writer_add(&job->writer, job->batches->data, job->batches->length_bytes);
}

/* Returns NULL when the object may take the place of the lost one. */
static const char *match_original(struct range_upload *upload)
{
    const struct archive_object *original = upload->original;
    if (upload->object.trailer_crc == original->trailer_crc) {
        upload->object.term = original->term;
        upload->object.nonce = original->nonce;
        return NULL;
    }
    return upload->may_differ && upload->object.end_offset == original->end_offset
               ? NULL
               : "the object is lost, and this replica's log gives other bytes";
}

static void send_object(struct io_work *work)
{
    struct upload_job *job = container_of(work, struct upload_job, work);
    if (job->problem == NULL) {
        job->trailer = archive_writer_finish(&job->writer, job->next_offset, job->term, job->nonce,
                                             &job->upload->object);
        job->upload->is_all_dated =
            !job->writer.has_undated_batch && job->upload->object.max_timestamp_ms >= 0;
        job->problem = job->trailer == NULL ? "too many aborted transactions" : NULL;
    }
    if (job->problem == NULL && job->upload->original != NULL) {
        job->problem = match_original(job->upload);
    }
    if (job->problem != NULL || job->is_cancelled) {
        finish(job, RANGE_UPLOAD_UNREADABLE, job->problem);
        return;
    }
    job->slices[0] =
        (struct buf_slice){job->batches, job->batches->data, job->batches->length_bytes};
    job->slices[1] =
        (struct buf_slice){job->trailer, job->trailer->data, job->trailer->length_bytes};
    job->request = (struct io_store_request){
        .operation = IO_STORE_PUT, .slices = job->slices, .slice_count = 2, .done = sent};
    archive_key(job->request.key, &job->upload->folder, &job->upload->object);
    io_store_submit(job->shard->store, &job->request);
    if (job->upload->sending != NULL) {
        job->upload->sending(job->upload);
    }
}

static void end_reading(struct upload_job *job, const struct partition *partition)
{
    struct producer_abort_walk walk = producer_aborts_within(
        producer_aborts(partition->producers), job->upload->first_offset, job->next_offset);
    const struct producer_abort *entry;
    while ((entry = producer_abort_next(&walk)) != NULL) {
        const struct archive_transaction aborted = {.producer_id = entry->producer_id,
                                                    .first_offset = entry->first_offset,
                                                    .marker_offset = entry->marker_offset};
        archive_writer_add_transaction(&job->writer, aborted);
    }
    job->work = (struct io_work){.run = describe, .done = send_object};
    list_node_init(&job->work.node);
    io_work_submit(job->shard->loop, &job->work);
}

/* ---- Reading ---- */

/* Returns false when the batch does not belong into this object, or needs a larger buffer. */
static bool take_batch(struct upload_job *job, const struct buf_slice *payload)
{
    struct range_upload *upload = job->upload;
    struct buf *batches = job->batches;
    struct wire_batch batch;
    bool is_batch = wire_batch_read(&batch, payload->data, payload->length_bytes);
    ensure(is_batch); /* the log has checked it */
    bool fits = payload->length_bytes <= job->capacity_bytes - batches->length_bytes;
    if (!fits && batches->length_bytes == 0) {
        buf_release(batches);
        job->batches = NULL;
        job->capacity_bytes = payload->length_bytes;
        return false;
    }
    if (!fits || (upload->ends_with_term && batches->length_bytes > 0 &&
                  batch.leader_epoch != upload->leader_epoch)) {
        job->is_full = true;
        return false;
    }
    memcpy(batches->data + batches->length_bytes, payload->data, payload->length_bytes);
    batches->length_bytes += payload->length_bytes;
    upload->leader_epoch = batch.leader_epoch;
    job->next_offset = batch.base_offset + batch.last_offset_delta + 1;
    return true;
}

static void take_entries(struct log_read *read, int result, const struct log_entry *entries,
                         size_t count)
{
    struct upload_job *job = container_of(read, struct upload_job, read);
    struct partition *partition = partition_of(job);
    if (partition == NULL) {
        finish(job, RANGE_UPLOAD_GONE, NULL);
        return;
    }
    if (result < 0 || count == 0) {
        if (replica_read_met_damage(result)) {
            replica_group_report_damage(partition->group, "an upload has read damaged data");
        }
        finish(job, RANGE_UPLOAD_UNREADABLE, strerror(result < 0 ? -result : ERANGE));
        return;
    }
    for (size_t i = 0; i < count; i++) {
        if (entries[i].kind == LOG_ENTRY_BATCH && !take_batch(job, &entries[i].payload)) {
            break;
        }
    }
    io_timer_start(job->shard->loop, &job->timer, 0); /* one read a turn */
}

static void touch_pages(struct io_work *work)
{
    io_store_touch_pages(container_of(work, struct upload_job, work)->batches);
}

static void begin_reading(struct io_work *work)
{
    struct upload_job *job = container_of(work, struct upload_job, work);
    io_timer_start(job->shard->loop, &job->timer, 0);
}

/* Returns false when a later step goes on.  The page faults of a large buffer cost more than the
 * copy, so another thread takes them. */
static bool take_memory(struct upload_job *job)
{
    job->batches = archive_buf_new(job->shard, ARCHIVE_UPLOAD, job->capacity_bytes);
    if (job->batches == NULL) {
        job->pause_ns = job->pause_ns < MEMORY_PAUSE_NS_MAX ? 2 * job->pause_ns : job->pause_ns;
        io_timer_start(job->shard->loop, &job->timer, io_now_ns(job->shard->loop) + job->pause_ns);
    } else if (job->capacity_bytes > READ_BYTES) {
        job->work = (struct io_work){.run = touch_pages, .done = begin_reading};
        io_compute_submit(job->shard->loop, &job->work);
        return false;
    }
    return job->batches != NULL;
}

static void step(struct io_timer *timer)
{
    struct upload_job *job = container_of(timer, struct upload_job, timer);
    struct partition *partition = partition_of(job);
    if (partition == NULL) {
        finish(job, RANGE_UPLOAD_GONE, NULL);
    } else if (job->is_full || job->next_offset >= job->upload->limit_offset) {
        end_reading(job, partition);
    } else if (job->batches != NULL || take_memory(job)) {
        struct log *log = replica_group_log(partition->group);
        job->read = (struct log_read){
            .after_index = log_index_before(log, (uint64_t)job->next_offset + 1) - 1,
            .last_index = log_index_before(log, (uint64_t)job->upload->limit_offset),
            .bytes_max = READ_BYTES,
            .done = take_entries,
        };
        log_read(log, &job->read);
    }
}

void range_upload_start(struct partition *partition, struct range_upload *upload)
{
    struct broker_shard *shard = partition->shard;
    require(upload->first_offset < upload->limit_offset);
    require((uint64_t)upload->limit_offset <= replica_high_watermark(partition->group));
    uint64_t range_bytes =
        log_size_around(replica_group_log(partition->group), (uint64_t)upload->first_offset,
                        (uint64_t)upload->limit_offset);
    size_t object_bytes = archive_object_bytes_max(shard);
    struct upload_job *job = memory_allocate(sizeof *job);
    *job = (struct upload_job){
        .upload = upload,
        .shard = shard,
        .raft_group_id = partition->spec.raft_group_id,
        .copy_id = partition->copy_id,
        .term = partition->leadership.term,
        .nonce = io_random(shard->loop),
        .next_offset = upload->first_offset,
        .capacity_bytes = range_bytes < object_bytes ? (size_t)range_bytes : object_bytes,
        .pause_ns = MEMORY_PAUSE_NS,
    };
    if (upload->original != NULL) {
        job->capacity_bytes = upload->original->batch_bytes;
    }
    upload->job = job;
    /* A reader takes whole chunks, so small objects get small ones. */
    size_t chunk_bytes =
        object_bytes / 4 < ARCHIVE_CHUNK_BYTES ? object_bytes / 4 : ARCHIVE_CHUNK_BYTES;
    archive_writer_init(&job->writer, upload->first_offset, (uint32_t)chunk_bytes);
    io_timer_init(&job->timer, step);
    io_timer_start(shard->loop, &job->timer, io_now_ns(shard->loop) + job->pause_ns);
}

void range_upload_cancel(struct range_upload *upload)
{
    struct upload_job *job = upload->job;
    if (job != NULL) {
        job->is_cancelled = true;
        io_store_cancel(job->shard->store, &job->request);
    }
}
