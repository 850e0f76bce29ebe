/* SPDX-License-Identifier: Apache-2.0
 *
 * orphan_check.c -- see orphan_check.h.
 */
#include "broker/tier/orphan_check.h"

#include "broker/partition/partition_tier.h"
#include "broker/state/broker_shard.h"

static bool has_epoch_at(const struct partition *partition, int64_t offset, int32_t epoch)
{
    const struct archive_entry *entry = archive_list_find(partition->tier, offset);
    if (entry != NULL) {
        return entry->leader_epoch == epoch;
    }
    uint64_t term = 0;
    uint64_t end_offset = 0;
    return log_term_end_offset(replica_group_log(partition->group), (uint64_t)epoch, &term,
                               &end_offset) &&
           term == (uint64_t)epoch && end_offset > (uint64_t)offset;
}

static bool compare_batch(struct batch_read *read, const struct wire_batch *batch, struct buf *buf)
{
    (void)buf;
    struct orphan_check *check = container_of(read, struct orphan_check, read);
    const struct wire_batch *head = &check->head;
    bool is_same = batch->base_offset == head->base_offset && batch->crc == head->crc;
    /* The object's first batch may lie before the log's start. */
    bool is_deleted = batch->base_offset > head->base_offset;
    bool repeats_log =
        (is_same || is_deleted) && batch->leader_epoch == head->leader_epoch &&
        has_epoch_at(read->partition, check->object.end_offset - 1, head->leader_epoch);
    check->result = repeats_log ? ORPHAN_HARMLESS : ORPHAN_DIFFERS;
    return false;
}

static void end_read(struct batch_read *read, enum read_outcome outcome)
{
    (void)outcome;
    struct orphan_check *check = container_of(read, struct orphan_check, read);
    check->done(check, check->result);
}

static void take_head(struct io_store_request *request)
{
    struct orphan_check *check = container_of(request, struct orphan_check, request);
    const struct partition *partition = partition_find(check->shard, check->folder.group_id);
    bool is_batch =
        request->result == IO_STORE_OK &&
        wire_batch_read(&check->head, request->body->data, request->body->length_bytes) &&
        check->head.base_offset >= 0 && check->head.base_offset < check->object.end_offset;
    buf_release(request->body);
    if (request->result != IO_STORE_OK || partition == NULL || !partition_shows_log(partition)) {
        check->done(check, ORPHAN_UNREAD);
    } else if (!is_batch) {
        check->done(check, ORPHAN_HARMLESS);
    } else {
        uint64_t offset = (uint64_t)check->head.base_offset;
        uint64_t start_offset = partition_log_start(partition);
        check->read = (struct batch_read){.offset = offset > start_offset ? offset : start_offset,
                                          .end_offset = (uint64_t)check->object.end_offset,
                                          .bytes_max = 1,
                                          .visit = compare_batch,
                                          .done = end_read};
        batch_read_start(partition, &check->read);
    }
}

void orphan_check_start(struct orphan_check *check)
{
    check->result = ORPHAN_UNREAD;
    check->request = (struct io_store_request){
        .operation = IO_STORE_GET, .length_bytes = WIRE_BATCH_HEAD_BYTES, .done = take_head};
    archive_key(check->request.key, &check->folder, &check->object);
    io_store_submit(check->shard->store, &check->request);
}
