/* SPDX-License-Identifier: Apache-2.0
 *
 * partition_lag.c -- finds the ends of logs, and the times of the records that consumers will read
 * next.
 *
 * A record has the largest timestamp of its batch, so no batch is decompressed.  The reads run one
 * after the other.  Markers and aborted records do not count, because a consumer at rest may stand
 * before them.
 *
 * Locality: the shard of the partitions.
 */
#include "archive/list.h"
#include "broker/partition/partition.h"
#include "broker/partition/partition_reader.h"
#include "broker/report/broker_report.h"
#include "broker/state/broker_shard.h"
#include "log/log.h"

/* The budget of a part.  A read costs a fixed price, and from a file also its bytes. */
#define COST_BYTES_MAX (8u << 20)
#define MEMORY_READ_BYTES (4u << 10)
#define FILE_READ_BYTES (128u << 10)
#define READING_NS 20000000

struct lag_part {
    struct scatter_part part; /* first */
    struct log_read read;
    struct scatter_item *current; /* the item whose record is being read; NULL: none is left */
    uint64_t after_index;         /* progress of that item; 0: not begun */
    uint64_t cost_bytes;
    uint64_t deadline_ns;
    bool is_reading;
    bool waits_for_disk;
};

static void read_times(struct lag_part *part);

static const struct lag_item *lag_item_of(const struct scatter_item *head)
{
    return container_of(head, struct lag_item, head);
}

static bool view_of(const struct scatter_item *item, struct partition_view *view)
{
    return partition_view(partition_find(scatter_item_shard(item), item->raft_group_id), view);
}

/* Returns NULL unless the replica knows the end of the partition, which takes a leader. */
static struct replica_group *group_of(const struct lag_item *item)
{
    struct partition_view view;
    return view_of(&item->head, &view) && view.knows_end ? view.group : NULL;
}

static void pass_item(struct lag_part *part)
{
    part->current = part->current->next;
    part->after_index = 0;
}

static bool is_for_consumers(const struct lag_part *part, const struct wire_batch *batch)
{
    if (batch->record_count == 0 || wire_batch_is_control(batch)) {
        return false;
    }
    const struct partition *partition =
        partition_find(part->part.call.shard, part->current->raft_group_id);
    struct partition_view view;
    /* The batch may have left the disk during the read, and its abort with it. */
    return !partition_view(partition, &view) ||
           batch->base_offset + batch->last_offset_delta <
               (int64_t)log_start_offset(replica_group_log(view.group)) ||
           !partition_has_aborted(partition, batch);
}

static void entries_read(struct log_read *read, int result, const struct log_entry *entries,
                         size_t count)
{
    struct lag_part *part = container_of(read, struct lag_part, read);
    struct measure_lag_response_place *response = lag_item_of(part->current)->response;
    /* Another read of damaged data, or of a rest without records, would find no more. */
    response->was_read = result == 0 ? count == 0 : replica_read_met_damage(result);
    for (size_t i = 0; i < count && !response->was_read; i++) {
        const struct buf_slice *payload = &entries[i].payload;
        struct wire_batch batch;
        part->after_index = entries[i].last_index;
        part->cost_bytes += part->waits_for_disk ? payload->length_bytes : 0;
        if (entries[i].kind == LOG_ENTRY_BATCH &&
            wire_batch_read(&batch, payload->data, payload->length_bytes) &&
            is_for_consumers(part, &batch)) {
            response->was_read = true;
            /* A header from before feature level 17 may lack the largest timestamp. */
            response->record_ms =
                batch.max_timestamp >= 0 ? batch.max_timestamp : batch.base_timestamp;
            response->record_offset = batch.base_offset;
        }
    }
    if (response->was_read || result != 0) {
        pass_item(part);
    }
    part->is_reading = false;
    if (part->waits_for_disk) {
        part->waits_for_disk = false;
        read_times(part);
    }
}

/* A report does not wait for the archive.  The newest record of the object stands for the wanted
 * one, so the lag may be too small by the time that an object spans. */
static void take_archived_time(const struct lag_item *item, int64_t offset)
{
    struct partition_view view;
    const struct archive_entry *entry =
        view_of(&item->head, &view) ? archive_list_find(view.tier, offset) : NULL;
    if (entry != NULL) {
        item->response->was_read = true;
        item->response->record_ms = entry->object.max_timestamp_ms;
    }
}

/* Returns false when the item needs no read. */
static bool begin_read(struct lag_part *part, const struct lag_item *item)
{
    const struct measure_lag_response_place *ends = item->response;
    int64_t offset =
        item->requested->offset > ends->start_offset ? item->requested->offset : ends->start_offset;
    struct replica_group *group =
        item->requested->wants_time && offset < ends->end_offset ? group_of(item) : NULL;
    if (group == NULL || (uint64_t)ends->end_offset > log_next_offset(replica_group_log(group))) {
        return false;
    }
    struct log *log = replica_group_log(group);
    if ((uint64_t)offset < log_start_offset(log)) {
        take_archived_time(item, offset);
        return false;
    }
    part->read = (struct log_read){
        .after_index =
            part->after_index != 0 ? part->after_index : log_index_before(log, (uint64_t)offset),
        .last_index = log_index_before(log, (uint64_t)ends->end_offset),
        .bytes_max = 1,
        .done = entries_read,
    };
    part->is_reading = true;
    part->cost_bytes += MEMORY_READ_BYTES;
    log_read(log, &part->read);
    return true;
}

static void read_times(struct lag_part *part)
{
    while (part->current != NULL && part->cost_bytes < COST_BYTES_MAX &&
           io_now_ns(part->part.call.shard->loop) < part->deadline_ns) {
        if (!begin_read(part, lag_item_of(part->current))) {
            pass_item(part);
        } else if (part->is_reading) {
            part->waits_for_disk = true;
            part->cost_bytes += FILE_READ_BYTES;
            return;
        }
    }
    scatter_part_done(&part->part);
}

static void perform(struct scatter_part *base)
{
    struct lag_part *part = container_of(base, struct lag_part, part);
    const struct broker_shard *shard = base->call.shard;
    part->current = base->first;
    scatter_for_each_item(base, head)
    {
        const struct lag_item *item = lag_item_of(head);
        struct partition_view view;
        if (view_of(head, &view) && view.knows_end) {
            item->response->start_offset = (int64_t)view.start_offset;
            item->response->end_offset = (int64_t)replica_high_watermark(view.group);
            item->response->stable_offset = (int64_t)partition_stable_offset(
                partition_find(base->call.shard, head->raft_group_id));
        }
    }
    bool disk_hangs = counter_read(&shard->stats.shards_with_hung_disk) > 0;
    part->deadline_ns = disk_hangs ? 0 : io_clock_ns(shard->loop) + READING_NS;
    read_times(part);
}

/* Several consumer groups may read one partition, so items may be duplicates. */
const struct scatter_type lag_scatter_type = {
    .perform_part = perform,
    .part_bytes = sizeof(struct lag_part),
};
