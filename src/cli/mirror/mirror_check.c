/* SPDX-License-Identifier: Apache-2.0
 *
 * mirror_check.c -- finds where each partition goes on, and checks that the source still has the
 * history that was copied.
 *
 * A source may have lost records and taken others at their offsets, also while no mirror ran. Three
 * checks notice that, and each finds cases that the others miss:
 *
 *  - The source's end must not be below the target's.
 *  - The target's last record must be the source's record at that offset, unless the source has
 *    compacted it away.  This notices a source that was put back from a copy of its disks.
 *  - Each fetch names the leader epoch of the last batch, which the target stores (mirror_copy.c).
 */
#include "cli/mirror/mirror.h"

#include "base/crc32c.h"
#include "base/memory.h"
#include "cli/client/fetch.h"
#include "wire/batch.h"

#include <sys/param.h>

#define BATCH_BYTES_USUAL (1 << 20) /* a larger batch comes when it is the first of a response */

/* The last record of the target's partition, and then the source's record at its offset. */
struct last_record {
    int64_t offset;
    int32_t batch_bytes;
    bool is_found;
    uint32_t checksum;
};

/* The last records that one side is asked for.  The arrays go with the set. */
struct lookup {
    struct admin_client *side;
    struct partition_set partitions;
    struct fetch_start *starts;
    struct last_record *records;
    struct partition_error *errors;
};

struct checked_end {
    struct checked_key {
        struct uuid topic_id;
        int64_t index;
    } key;
    int64_t offset;
};

/* ---- The last record ---- */

/* Compaction rewrites batches, so the checksum covers only what a consumer sees. */
static uint32_t checksum_of(const struct wire_record *record)
{
    const struct wire_bytes parts[] = {record->key, record->value, record->headers};
    uint32_t checksum = crc32c(0, &record->timestamp_ms, sizeof record->timestamp_ms);
    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++) {
        checksum = parts[i].length > 0 ? crc32c(checksum, parts[i].data, (size_t)parts[i].length)
                                       : checksum;
    }
    return checksum;
}

/* Takes the first batch's last record that is not behind the fetched offset. */
static void take_record(void *context, int32_t position, struct wire_bytes batches)
{
    const struct lookup *lookup = context;
    struct wire_batch batch;
    struct wire_record record;
    if (!wire_batch_read(&batch, batches.data, (size_t)batches.length) || batch.magic != 2 ||
        batch.base_offset < 0) {
        return;
    }
    struct wire_record_reader *reader = wire_record_reader_open(&batch, SIZE_MAX / 2);
    while (wire_record_reader_next(reader, &record) &&
           batch.base_offset <= lookup->starts[position].offset - record.offset_delta) {
        lookup->records[position] =
            (struct last_record){batch.base_offset + record.offset_delta,
                                 (int32_t)batch.total_bytes, true, checksum_of(&record)};
    }
    wire_record_reader_close(reader);
}

static struct lookup lookup_new(const struct mirror *mirror, struct admin_client *side)
{
    size_t count = (size_t)mirror->partition_count;
    return (struct lookup){.side = side,
                           .starts = admin_allocate(side, count, sizeof(struct fetch_start)),
                           .records = admin_allocate(side, count, sizeof(struct last_record)),
                           .errors = admin_allocate(side, count, sizeof(struct partition_error))};
}

/* Takes the partitions in ascending order. */
static void lookup_add(struct lookup *lookup, const struct admin_partition *partition,
                       int64_t offset, int32_t batch_bytes)
{
    lookup->starts[lookup->partitions.count] = (struct fetch_start){offset, batch_bytes};
    partition_set_add(lookup->side, &lookup->partitions, partition);
}

/* A cursor for each partition would cost a round trip each. */
static void lookup_fetch(struct lookup *lookup)
{
    fetch_batches(lookup->side, &lookup->partitions, lookup->starts,
                  leaders_short_wait(lookup->side), take_record, lookup, lookup->errors);
}

/* Returns NULL without a record.  An error takes the partition out of the round. */
static const struct last_record *lookup_result(struct mirror *mirror, const struct lookup *lookup,
                                               struct mirror_partition *partition)
{
    int32_t position = partition_set_find(
        &lookup->partitions, lookup->side == mirror->target ? partition->to : partition->from);
    bool is_fetched =
        position >= 0 && mirror_partition_is_copied(partition) &&
        mirror_partition_is_well(mirror, partition, lookup->side, lookup->errors[position]);
    return is_fetched && lookup->records[position].is_found ? &lookup->records[position] : NULL;
}

static struct checked_key key_of(const struct mirror_partition *partition)
{
    return (struct checked_key){partition->from->topic->id, partition->from->index};
}

static bool needs_comparing(const struct mirror *mirror, const struct mirror_partition *partition)
{
    const struct checked_key key = key_of(partition);
    const struct checked_end *checked = map_get_bytes(&mirror->checked, &key, sizeof key);
    return mirror_partition_is_copied(partition) &&
           partition->next_offset >
               MAX(partition->copy->range.start, partition->source_start_offset) &&
           (checked == NULL || checked->offset != partition->next_offset);
}

static void compare_last_records(struct mirror *mirror)
{
    struct lookup ours = lookup_new(mirror, mirror->target);
    struct lookup theirs = lookup_new(mirror, &mirror->source);
    struct mirror_partition *end = mirror->partitions + mirror->partition_count;
    for (struct mirror_partition *at = mirror->partitions; at < end; at++) {
        if (needs_comparing(mirror, at)) {
            lookup_add(&ours, at->to, at->next_offset - 1, BATCH_BYTES_USUAL);
        }
    }
    lookup_fetch(&ours);
    for (struct mirror_partition *at = mirror->partitions; at < end; at++) {
        const struct last_record *our = lookup_result(mirror, &ours, at);
        if (our != NULL && our->offset >= at->source_start_offset) {
            lookup_add(&theirs, at->from, our->offset, our->batch_bytes);
        }
    }
    lookup_fetch(&theirs);
    for (struct mirror_partition *at = mirror->partitions; at < end; at++) {
        const struct last_record *our = lookup_result(mirror, &ours, at);
        const struct last_record *their = lookup_result(mirror, &theirs, at);
        if (our != NULL && their != NULL && their->offset == our->offset &&
            their->checksum != our->checksum) {
            mirror_diverge(mirror, at, our->offset);
        }
    }
}

void mirror_keep_checked(struct mirror *mirror)
{
    map_free_with_values(&mirror->checked);
    map_init(&mirror->checked);
    for (int32_t i = 0; i < mirror->partition_count; i++) {
        const struct mirror_partition *partition = &mirror->partitions[i];
        if (mirror_partition_is_copied(partition)) {
            struct checked_end *checked = memory_allocate(sizeof *checked);
            *checked = (struct checked_end){key_of(partition), partition->next_offset};
            memory_free(
                map_put_bytes(&mirror->checked, &checked->key, sizeof checked->key, checked));
        }
    }
}

/* ---- The ends ---- */

static void take_ends(struct mirror *mirror, struct mirror_partition *partition,
                      struct offset_range from, struct partition_error source_error)
{
    const struct offset_range to = partition->copy->range;
    if (!partition->topic->is_copied ||
        !mirror_partition_is_well(mirror, partition, mirror->target, partition->copy->error) ||
        !mirror_partition_is_well(mirror, partition, &mirror->source, source_error)) {
        return;
    }
    if (from.end < 0) {
        mirror_wait(mirror, "%s has no leader in the source", partition->from->topic->name);
        return;
    }
    partition->next_offset = to.end;
    partition->epoch = partition->copy->source_epoch;
    partition->source_start_offset = from.start;
    partition->source_end_offset = partition->round_end_offset = from.end;
    partition->is_checked = true;
    if (from.end < to.end) {
        mirror_diverge(mirror, partition, from.end);
    } else if (partition->from->leader_epoch < partition->epoch && from.start < to.end) {
        mirror_diverge(mirror, partition, to.end - 1);
    }
}

void mirror_check(struct mirror *mirror)
{
    struct admin_client *source = &mirror->source;
    size_t count = (size_t)mirror->partition_count;
    const char **origins = admin_allocate(source, count, sizeof *origins);
    struct partition_error *errors = admin_allocate(source, count, sizeof *errors);
    for (size_t i = 0; i < count; i++) {
        origins[i] = mirror->partitions[i].topic->origin;
    }
    /* The target comes first, because a second mirror may be appending. */
    mirror->copies = mirror_query(mirror->target, &mirror->target_partitions, origins);
    const struct offset_range *ranges =
        partitions_try_ranges(source, &mirror->source_partitions, errors);
    for (size_t i = 0; i < count; i++) {
        mirror->partitions[i].copy = &mirror->copies[i];
        take_ends(mirror, &mirror->partitions[i], ranges[i], errors[i]);
    }
    if (mirror->checked_lost_connections != mirror->source.lost_connections) {
        mirror->checked_lost_connections = mirror->source.lost_connections;
        map_free_with_values(&mirror->checked); /* brokers may have come back with other disks */
        map_init(&mirror->checked);
    }
    compare_last_records(mirror);
}
