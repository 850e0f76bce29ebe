/* SPDX-License-Identifier: Apache-2.0
 *
 * backup_pins.c -- see backup_pins.h.
 */
#include "broker/backup/backup_pins.h"

#include "base/memory.h"
#include "broker/backup/backup_message.h"
#include "broker/backup/backup_outage.h"
#include "broker/backup/backup_proof.h"
#include "broker/backup/partition_pin.h"
#include "broker/coordinator/coordinator.h"
#include "broker/ownership/archive_store.h"
#include "broker/partition/partition.h"
#include "broker/tier/range_upload.h"
#include "txn/txn.h"

#define LEASE_NS (30000 * NS_PER_MS)
#define LEADER_CHANGED "the leader has changed"
#define TIER_REMEDY ": trim the topic, or name it in backup_exclude_topics"

/* A call that is still to be answered. */
struct caller {
    struct broker_shard *shard;
    uint32_t broker_id;
    struct tell_backup_request call; /* without its texts and bytes */
    uint64_t term;                   /* in which this broker took the call */
};

struct pin {
    uint64_t raft_group_id;
    uint64_t term;
    int64_t start_offset;       /* of the log when it was pinned */
    struct archive_object last; /* the newest upload, for a repeated call */
    struct upload *upload;      /* NULL: none runs */
    struct backup_outage outage;
};

/* An object comes from the local log, or is a copy from the remote tier.  A proof takes the
 * place of the uploads that it saves. */
struct upload {
    struct caller caller;
    struct pin *pin; /* NULL: dropped meanwhile */
    struct range_upload range;
    struct io_store_request copy;
    struct buf_slice content; /* of the copy; a reference */
    struct io_work check;
    bool is_damaged;
    struct backup_proof proof;
};

struct backup_pins {
    struct broker_shard *shard;
    int64_t cut_id;
    struct map pins; /* by Raft group */
    struct io_timer lease;
    uint32_t upload_count;
};

static void answer(const struct caller *caller, struct tell_backup_request body)
{
    body.kind = BACKUP_ANSWER;
    body.call_id = caller->call.call_id;
    body.leader_term = (int64_t)caller->term;
    backup_message_send(caller->shard, caller->broker_id, &body);
}

static void put_off(const struct caller *caller)
{
    answer(caller, (struct tell_backup_request){.error_code = BACKUP_NOT_YET});
}

static void refuse(const struct caller *caller, const char *reason)
{
    answer(caller, (struct tell_backup_request){.error_code = WIRE_ERROR_UNKNOWN_SERVER_ERROR,
                                                .error = wire_string_from(reason)});
}

static struct partition *partition_of(const struct caller *caller)
{
    return partition_find(caller->shard, (uint64_t)caller->call.raft_group_id);
}

/* ---- Pins ---- */

static struct pin *pin_of(const struct caller *caller)
{
    const struct backup_pins *pins = caller->shard->backup_pins;
    struct pin *pin = map_get(&pins->pins, (uint64_t)caller->call.raft_group_id);
    return pin != NULL && pin->term == caller->term && pins->cut_id == caller->call.cut_id ? pin
                                                                                           : NULL;
}

static void drop_pin(struct broker_shard *shard, struct pin *pin)
{
    partition_pin(partition_find(shard, pin->raft_group_id), -1);
    if (pin->upload != NULL) {
        pin->upload->pin = NULL;
        range_upload_cancel(&pin->upload->range);
        io_store_cancel(shard->store, &pin->upload->copy);
        backup_proof_cancel(&pin->upload->proof);
    }
    memory_free(pin);
}

static void drop_pins(struct backup_pins *pins)
{
    size_t position = 0;
    struct pin *pin;
    while ((pin = map_next(&pins->pins, &position)) != NULL) {
        drop_pin(pins->shard, pin);
    }
    map_free(&pins->pins);
}

static void lease_ended(struct io_timer *timer)
{
    drop_pins(container_of(timer, struct backup_pins, lease));
}

static void add_pin(const struct caller *caller, int64_t start_offset)
{
    struct pin *pin = memory_allocate(sizeof *pin);
    *pin = (struct pin){.raft_group_id = (uint64_t)caller->call.raft_group_id,
                        .term = caller->term,
                        .start_offset = start_offset};
    struct pin *earlier = map_put(&caller->shard->backup_pins->pins, pin->raft_group_id, pin);
    if (earlier != NULL) {
        drop_pin(caller->shard, earlier);
    }
    partition_pin(partition_of(caller), start_offset);
}

/* ---- The cut ---- */

/* The start is the one from before the cut.  An application that commits its offsets and deletes
 * the records before them thus leaves no group of the back-up without its data. */
static void confirmed(void *context, bool is_confirmed)
{
    struct caller *caller = context;
    struct partition_extent extent;
    const struct pin *pin = pin_of(caller);
    if (!is_confirmed || !partition_extent(partition_of(caller), &extent) ||
        extent.term != caller->term) {
        put_off(caller);
    } else if (caller->call.kind != BACKUP_NOTE) {
        answer(caller, (struct tell_backup_request){0});
    } else if (pin == NULL) {
        refuse(caller, LEADER_CHANGED);
    } else {
        answer(caller, (struct tell_backup_request){.start_offset = pin->start_offset,
                                                    .end_offset = extent.committed_offset,
                                                    .clean_offset = extent.clean_offset,
                                                    .is_compacted = extent.is_compacted});
    }
    memory_free(caller);
}

static void confirm(const struct caller *caller)
{
    struct caller *copy = memory_allocate(sizeof *copy);
    *copy = *caller;
    partition_read_barrier(partition_of(caller), confirmed, copy);
}

/* A replaced coordinator may take the hold, but fails the read barrier of the release. */
static void hold_or_release(const struct caller *caller, struct coordinator *coordinator)
{
    struct txn_table *table = coordinator_enter(coordinator);
    bool holds = caller->call.kind == BACKUP_HOLD;
    enum txn_cut cut = holds ? txn_table_hold(table, caller->call.cut_id)
                             : txn_table_release(table, caller->call.cut_id);
    coordinator_leave(coordinator);
    if (cut == TXN_CUT_BROKEN) {
        refuse(caller, "the transaction coordinator has changed, or could not wait for the cut");
    } else if (cut == TXN_CUT_MARKING) {
        put_off(caller);
    } else if (holds) {
        answer(caller, (struct tell_backup_request){0});
    } else {
        confirm(caller);
    }
}

/* ---- Uploads ---- */

static void answer_with_object(const struct caller *caller, const struct archive_object *object)
{
    struct wire_writer writer;
    wire_writer_init(&writer, ARCHIVE_OBJECT_ENCODED_BYTES);
    archive_object_encode(object, &writer);
    answer(caller, (struct tell_backup_request){
                       .object = {writer.buf->data, ARCHIVE_OBJECT_ENCODED_BYTES}});
    wire_writer_free(&writer);
}

static struct upload *add_upload(struct pin *pin, const struct upload *upload)
{
    pin->upload = memory_allocate(sizeof *upload);
    *pin->upload = *upload;
    upload->caller.shard->backup_pins->upload_count++;
    return pin->upload;
}

static void remove_upload(struct upload *upload)
{
    if (upload->pin != NULL) {
        upload->pin->upload = NULL;
    }
    upload->caller.shard->backup_pins->upload_count--;
    buf_release(upload->content.buf);
    memory_free(upload);
}

static bool still_leads(const struct caller *caller)
{
    struct partition_extent extent;
    return partition_extent(partition_of(caller), &extent) && extent.term == caller->term;
}

static void take_object(const struct caller *caller, struct pin *pin,
                        const struct archive_object *object)
{
    pin->last = *object;
    pin->outage = (struct backup_outage){0};
    bool is_last = object->end_offset >= caller->call.end_offset;
    partition_pin(partition_of(caller), is_last ? -1 : object->end_offset);
    if (still_leads(caller)) {
        partition_note_proven(partition_of(caller), object);
    }
    answer_with_object(caller, object);
}

/* The caller repeats a call that is put off, which then finds the records wherever they are. */
static void end_upload(struct upload *upload, enum io_store_result result, const char *error)
{
    const struct caller *caller = &upload->caller;
    struct pin *pin = upload->pin;
    if (pin == NULL) {
        /* the round is over */
    } else if (result == IO_STORE_OK && partition_pin_has_yielded(partition_of(caller))) {
        refuse(caller, "a full disk has let compaction run between the cut and the upload");
    } else if (result == IO_STORE_OK) {
        take_object(caller, pin, &upload->range.object);
    } else if (result == IO_STORE_REFUSED || result == IO_STORE_MISSING) {
        refuse(caller, error);
    } else if (result == IO_STORE_CANCELLED ||
               backup_outage_allows_retry(&pin->outage, caller->shard)) {
        put_off(caller);
    } else {
        answer(caller, (struct tell_backup_request){.error_code = BACKUP_ARCHIVE_DOWN,
                                                    .error = wire_string_from(error)});
    }
    remove_upload(upload);
}

static void uploaded(struct range_upload *range, enum range_upload_result result, const char *error)
{
    end_upload(container_of(range, struct upload, range),
               result == RANGE_UPLOAD_GONE         ? IO_STORE_CANCELLED
               : result == RANGE_UPLOAD_UNREADABLE ? IO_STORE_REFUSED
                                                   : range->store_result,
               error);
}

static void copy_written(struct io_store_request *request)
{
    end_upload(container_of(request, struct upload, copy), request->result, request->error);
}

static void check_copy(struct io_work *work)
{
    struct upload *upload = container_of(work, struct upload, check);
    upload->is_damaged = archive_object_check(&upload->range.object, upload->content.data,
                                              upload->content.length_bytes) != NULL;
}

/* The copy gets a key of its own, because a sweep may still be deleting an earlier copy. */
static void write_copy(struct io_work *work)
{
    struct upload *upload = container_of(work, struct upload, check);
    struct broker_shard *shard = upload->caller.shard;
    struct archive_object *object = &upload->range.object;
    if (upload->is_damaged || upload->pin == NULL) {
        end_upload(upload, IO_STORE_REFUSED, "an object of the remote tier is damaged" TIER_REMEDY);
        return;
    }
    upload->copy = (struct io_store_request){.operation = IO_STORE_PUT,
                                             .slices = &upload->content,
                                             .slice_count = 1,
                                             .done = copy_written};
    io_random_secure(shard->loop, &object->nonce, sizeof object->nonce);
    archive_key(upload->copy.key, &upload->range.folder, object);
    io_store_submit(shard->store, &upload->copy);
}

static void copy_read(struct io_store_request *request)
{
    struct upload *upload = container_of(request, struct upload, copy);
    upload->content =
        (struct buf_slice){request->body, request->body->data, request->body->length_bytes};
    if (request->result != IO_STORE_OK) {
        end_upload(upload, request->result,
                   request->result == IO_STORE_MISSING
                       ? "an object of the remote tier is missing" TIER_REMEDY
                       : request->error);
        return;
    }
    upload->check = (struct io_work){.run = check_copy, .done = write_copy};
    list_node_init(&upload->check.node);
    io_work_submit(upload->caller.shard->loop, &upload->check);
}

static struct archive_folder folder_of(const struct caller *caller)
{
    return (struct archive_folder){caller->call.cluster_id, ARCHIVE_AREA_BACKUP,
                                   partition_spec_of(partition_of(caller))->topic_id,
                                   (uint64_t)caller->call.raft_group_id};
}

static void start_upload(const struct caller *caller, struct pin *pin, bool is_local)
{
    struct broker_shard *shard = caller->shard;
    struct partition *partition = partition_of(caller);
    struct upload upload = {
        .caller = *caller,
        .pin = pin,
        .range = {.folder = folder_of(caller),
                  .first_offset = caller->call.start_offset,
                  .limit_offset = caller->call.end_offset,
                  .done = uploaded},
        .copy = {.operation = IO_STORE_GET, .done = copy_read},
    };
    if (!is_local) {
        if (!partition_remote_object(partition, caller->call.start_offset, &upload.range.object,
                                     upload.copy.key)) {
            refuse(caller, "the remote tier lacks an offset");
            return;
        }
        upload.copy.length_bytes = archive_object_bytes(&upload.range.object);
        upload.copy.body = archive_buf_new(shard, ARCHIVE_UPLOAD, upload.copy.length_bytes);
        if (upload.copy.body == NULL) {
            put_off(caller);
            return;
        }
    }
    if (is_local) {
        range_upload_start(partition, &add_upload(pin, &upload)->range);
    } else {
        io_store_submit(shard->store, &add_upload(pin, &upload)->copy);
    }
}

static bool must_wait(const struct caller *caller, const struct pin *pin,
                      const struct partition_extent *extent)
{
    return pin->upload != NULL || extent->high_watermark < caller->call.end_offset ||
           io_now_ns(caller->shard->loop) < pin->outage.retry_ns;
}

static void serve_upload(const struct caller *caller, const struct partition_extent *extent)
{
    struct pin *pin = pin_of(caller);
    int64_t offset = caller->call.start_offset;
    if (offset >= caller->call.end_offset) {
        partition_pin(partition_of(caller), -1);
        answer(caller, (struct tell_backup_request){0});
    } else if (pin == NULL) {
        refuse(caller, LEADER_CHANGED);
    } else if (pin->last.first_offset <= offset && offset < pin->last.end_offset) {
        answer_with_object(caller, &pin->last);
    } else if (must_wait(caller, pin, extent)) {
        put_off(caller);
    } else if (offset < extent->start_offset && offset < extent->local_start_offset) {
        refuse(caller, "records were deleted between the cut and their upload");
    } else {
        start_upload(caller, pin, offset >= extent->local_start_offset);
    }
}

/* ---- Proofs ---- */

static void vouch_for(const struct caller *caller, const struct archive_object *object)
{
    partition_note_proven(partition_of(caller), object);
    answer_with_object(caller, object);
}

static void compared(struct backup_proof *proof, enum backup_proof_result result, const char *error)
{
    struct upload *upload = container_of(proof, struct upload, proof);
    if (upload->pin == NULL || result == BACKUP_PROOF_GONE || !still_leads(&upload->caller)) {
        end_upload(upload, IO_STORE_CANCELLED, NULL);
        return;
    }
    if (result == BACKUP_PROOF_UNREACHABLE) {
        end_upload(upload, IO_STORE_RETRIABLE, error);
        return;
    }
    if (result == BACKUP_PROOF_SAME) {
        vouch_for(&upload->caller, &proof->object);
    } else {
        answer(&upload->caller, (struct tell_backup_request){0});
    }
    upload->pin->outage = (struct backup_outage){0};
    remove_upload(upload);
}

static void serve_proof(const struct caller *caller, const struct partition_extent *extent,
                        struct wire_bytes description)
{
    struct pin *pin = pin_of(caller);
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, description.data, (size_t)description.length, NULL);
    const struct archive_object object = archive_object_decode(&cursor);
    if (pin == NULL || !wire_expect_end(&cursor)) {
        refuse(caller, pin == NULL ? LEADER_CHANGED : "the call names no object");
    } else if (partition_has_proven(partition_of(caller), &object)) {
        vouch_for(caller, &object);
    } else if (must_wait(caller, pin, extent)) {
        put_off(caller);
    } else {
        const struct upload upload = {
            .caller = *caller,
            .pin = pin,
            .proof = {.shard = caller->shard,
                      .folder = folder_of(caller),
                      .object = object,
                      .done = compared},
        };
        backup_proof_start(&add_upload(pin, &upload)->proof);
    }
}

/* ---- Calls ---- */

/* Returns false for a cut that is over. */
static bool renew(struct broker_shard *shard, int64_t cut_id)
{
    if (shard->backup_pins == NULL) {
        shard->backup_pins = memory_allocate_zeroed(sizeof *shard->backup_pins);
        shard->backup_pins->shard = shard;
        map_init(&shard->backup_pins->pins);
        io_timer_init(&shard->backup_pins->lease, lease_ended);
    }
    struct backup_pins *pins = shard->backup_pins;
    if (cut_id > pins->cut_id) {
        drop_pins(pins);
        pins->cut_id = cut_id;
    }
    if (cut_id == pins->cut_id) {
        io_timer_start(shard->loop, &pins->lease, io_now_ns(shard->loop) + LEASE_NS);
    }
    return cut_id == pins->cut_id;
}

void backup_pins_serve(struct broker_shard *shard, uint32_t from_broker_id,
                       const struct tell_backup_request *call)
{
    struct caller caller = {.shard = shard, .broker_id = from_broker_id, .call = *call};
    bool is_current = renew(shard, call->cut_id);
    struct partition_extent extent;
    /* Until the metadata is loaded, the partition may not know that its topic is compacted. */
    if (call->kind == BACKUP_RENEW || !shard->metadata_is_loaded ||
        !partition_extent(partition_of(&caller), &extent)) {
        return; /* the caller repeats its call */
    }
    caller.term = extent.term;
    struct coordinator *coordinator =
        coordinator_find(shard, INTERNAL_TOPIC_TRANSACTIONS, (uint64_t)call->raft_group_id);
    if (!is_current) {
        refuse(&caller, "a later cut has begun");
    } else if (shard->store == NULL) {
        refuse(&caller, "its leader has no archive_url");
    } else if (call->kind == BACKUP_UPLOAD) {
        serve_upload(&caller, &extent);
    } else if (call->kind == BACKUP_PROVE) {
        serve_proof(&caller, &extent, call->object);
    } else if (call->kind == BACKUP_PIN || call->kind == BACKUP_NOTE) {
        if (call->kind == BACKUP_PIN && coordinator == NULL && pin_of(&caller) == NULL) {
            add_pin(&caller, extent.start_offset);
        }
        confirm(&caller);
    } else if (coordinator != NULL && coordinator_leads(coordinator)) {
        hold_or_release(&caller, coordinator);
    }
}

/* ---- Life ---- */

static void close_pins(struct broker_shard *shard)
{
    if (shard->backup_pins != NULL) {
        drop_pins(shard->backup_pins);
        io_timer_stop(shard->loop, &shard->backup_pins->lease);
    }
}

static bool is_idle(const struct broker_shard *shard)
{
    return shard->backup_pins == NULL || shard->backup_pins->upload_count == 0;
}

static void free_pins(struct broker_shard *shard)
{
    memory_free(shard->backup_pins);
}

const struct shard_service backup_pins_service = {
    .close = close_pins, .is_idle = is_idle, .free = free_pins};
