/* SPDX-License-Identifier: Apache-2.0
 *
 * mirror_verify.c -- reads each partition on both sides, and compares the records.
 *
 * Each side compacts by itself.  So in a compacted topic one side may lack a record, if that record
 * is a tombstone or was aborted, or if a later one has its key.
 */
#include "cli/mirror/mirror.h"

#include "base/hash.h"
#include "base/memory.h"
#include "cli/client/partitions.h"
#include "cli/client/records.h"
#include "cli/tool/output.h"
#include "cli/tool/progress.h"
#include "cli/tool/units.h"

#include <string.h>
#include <sys/param.h>

#define FETCH_BYTES_MAX (4 << 20)
#define MARKER_TYPE_POSITION 3 /* in the key of a transaction marker; 0: abort */

/* Reads one side's batches, and their records where that is necessary. */
struct side {
    struct admin_client *admin;
    struct admin_partition *partition;
    int64_t offset; /* of the record, or else of the batch; INT64_MAX at the end */
    int64_t fetch_offset;
    struct wire_bytes rest;
    struct wire_batch batch;
    struct wire_record_reader *reader; /* NULL before the batch's first record */
    struct wire_record record;
    struct map transactions; /* producer id -> whether its open transaction is aborted */
    bool has_failed;
};

/* A record that only one side has, and that nothing has replaced so far. */
struct unmatched {
    int64_t offset;
    const struct side *side;
    const bool *is_aborted; /* NULL outside a transaction */
};

struct comparison {
    struct mirror *mirror;
    struct side sides[2]; /* source and target */
    struct map unmatched; /* by the hash of the key */
    int64_t start_offset; /* of the range that both sides have, as the next field */
    int64_t end_offset;
    int64_t records;
    int64_t differing_offset; /* -1: none */
    const char *difference;
};

/* ---- One side ---- */

static bool measure(struct side *side)
{
    side->partition->is_chosen = true;
    side->has_failed |= !partitions_list_offsets(side->admin);
    side->partition->is_chosen = false;
    return !side->has_failed;
}

static bool take_batch(struct side *side)
{
    struct wire_batch *batch = &side->batch;
    if (side->rest.length <= 0 ||
        !wire_batch_read(batch, side->rest.data, (size_t)side->rest.length) ||
        batch->data == NULL) {
        return false;
    }
    side->rest = (struct wire_bytes){side->rest.data + batch->total_bytes,
                                     side->rest.length - (int32_t)batch->total_bytes};
    if (batch->magic != 2 || !wire_batch_crc_matches(batch) || batch->base_offset < 0 ||
        batch->base_offset > INT64_MAX / 2) {
        tool_fail("%s-%d: the batch after offset %lld is damaged", side->partition->topic->name,
                  side->partition->index, (long long)side->fetch_offset);
        side->has_failed = true;
        return false;
    }
    side->fetch_offset =
        MAX(side->fetch_offset + 1, batch->base_offset + batch->last_offset_delta + 1);
    return true;
}

static void next_batch(struct side *side)
{
    if (side->reader != NULL) {
        wire_record_reader_close(side->reader);
        side->reader = NULL;
    }
    bool has_batch = side->fetch_offset < side->partition->offsets[OFFSET_END] && take_batch(side);
    if (!has_batch && !side->has_failed &&
        side->fetch_offset < side->partition->offsets[OFFSET_END]) {
        side->has_failed = !records_fetch(side->admin, side->partition, side->fetch_offset,
                                          FETCH_BYTES_MAX, &side->rest);
        has_batch = !side->has_failed && take_batch(side);
    }
    side->offset = has_batch ? side->batch.base_offset : INT64_MAX;
}

/* Goes to the next record, or else to the next batch. */
static void advance(struct side *side)
{
    if (side->reader == NULL) {
        side->reader = wire_record_reader_open(&side->batch, SIZE_MAX / 2);
    }
    if (wire_record_reader_next(side->reader, &side->record)) {
        side->offset = side->batch.base_offset + side->record.offset_delta;
        return;
    }
    if (wire_record_reader_error(side->reader) != NULL) {
        tool_fail("%s-%d: offset %lld: %s", side->partition->topic->name, side->partition->index,
                  (long long)side->offset, wire_record_reader_error(side->reader));
        side->has_failed = true;
    }
    next_batch(side);
}

/* ---- Both sides ---- */

static bool is_same(struct wire_bytes left, struct wire_bytes right)
{
    return left.length == right.length &&
           (left.length <= 0 || memcmp(left.data, right.data, (size_t)left.length) == 0);
}

static struct wire_bytes checksummed(const struct wire_batch *batch)
{
    return (struct wire_bytes){batch->data + WIRE_BATCH_CRC_FROM,
                               (int32_t)batch->total_bytes - WIRE_BATCH_CRC_FROM};
}

static void differ(struct comparison *comparison, int64_t offset, const char *difference)
{
    if (comparison->differing_offset < 0 || offset < comparison->differing_offset) {
        comparison->differing_offset = offset;
        comparison->difference = difference;
    }
}

static void differ_alone(struct comparison *comparison, int64_t offset, const struct side *side)
{
    differ(comparison, offset,
           side == comparison->sides ? "is missing in the target" : "is missing in the source");
}

/* Takes the side's record, which the other side has too or not. */
static void take_compacted(struct comparison *comparison, struct side *side, bool is_alone)
{
    const struct wire_record *record = &side->record;
    uint64_t producer_id = (uint64_t)side->batch.producer_id;
    if (wire_batch_is_control(&side->batch)) {
        bool *is_aborted = map_take(&side->transactions, producer_id);
        if (is_aborted != NULL) {
            *is_aborted = record->key.length > MARKER_TYPE_POSITION &&
                          record->key.data[MARKER_TYPE_POSITION] == 0;
        }
        return;
    }
    uint64_t key =
        record->key.length > 0 ? hash_bytes(record->key.data, (size_t)record->key.length) : 0;
    memory_free(map_take(&comparison->unmatched, key));
    if (is_alone && record->value.length >= 0 && record->key.length >= 0) {
        bool is_transactional = wire_batch_is_transactional(&side->batch);
        if (is_transactional && map_get(&side->transactions, producer_id) == NULL) {
            map_put(&side->transactions, producer_id, admin_allocate(side->admin, 1, sizeof(bool)));
        }
        struct unmatched *unmatched = memory_allocate(sizeof *unmatched);
        *unmatched =
            (struct unmatched){side->offset, side,
                               is_transactional ? map_get(&side->transactions, producer_id) : NULL};
        map_put(&comparison->unmatched, key, unmatched);
    }
}

/* Takes the batch or the record with the lowest offset, from one side or from both. */
static void take_next(struct comparison *comparison, bool is_compacted)
{
    struct side *source = &comparison->sides[0];
    struct side *target = &comparison->sides[1];
    struct side *low = source->offset < target->offset ||
                               (source->offset == target->offset && source->reader == NULL)
                           ? source
                           : target;
    bool is_pair = source->offset == target->offset;
    bool is_inside =
        low->offset >= comparison->start_offset && low->offset < comparison->end_offset;
    if (is_pair && is_inside && source->reader == NULL && target->reader == NULL &&
        comparison->unmatched.count == 0 &&
        is_same(checksummed(&source->batch), checksummed(&target->batch))) {
        comparison->records += wire_batch_is_control(&low->batch) ? 0 : low->batch.record_count;
        next_batch(source);
        next_batch(target);
        return;
    }
    if (low->reader == NULL) {
        advance(low);
        return;
    }
    const struct wire_record *theirs = &source->record;
    const struct wire_record *ours = &target->record;
    if (is_pair &&
        !(theirs->timestamp_ms == ours->timestamp_ms && is_same(theirs->key, ours->key) &&
          is_same(theirs->value, ours->value) && is_same(theirs->headers, ours->headers))) {
        differ(comparison, low->offset, "differs");
    } else if (!is_pair && is_inside && !is_compacted) {
        differ_alone(comparison, low->offset, low);
    }
    comparison->records += is_pair && is_inside && !wire_batch_is_control(&low->batch);
    for (struct side *side = source; side <= target; side++) {
        if (side == low || is_pair) {
            if (is_compacted) {
                take_compacted(comparison, side, !is_pair && is_inside);
            }
            advance(side);
        }
    }
}

static void read_to_ends(struct comparison *comparison, bool is_compacted)
{
    struct side *sides = comparison->sides;
    next_batch(&sides[0]);
    next_batch(&sides[1]);
    for (uint32_t step = 0;
         comparison->differing_offset < 0 && !sides[0].has_failed && !sides[1].has_failed; step++) {
        int64_t offset = MIN(sides[0].offset, sides[1].offset);
        if (offset == INT64_MAX ||
            (offset >= comparison->end_offset && comparison->unmatched.count == 0)) {
            return;
        }
        if (step % 256 == 0 && tool_shows_progress(comparison->mirror->target->options)) {
            progress_show("comparing %s-%d, %s offsets to go", sides->partition->topic->name,
                          sides->partition->index,
                          units_count(MAX(comparison->end_offset - offset, 0)).text);
        }
        take_next(comparison, is_compacted);
    }
}

/* Returns false when a side has failed. */
static bool compare(struct comparison *comparison, bool is_compacted)
{
    struct side *sides = comparison->sides;
    const int64_t *theirs = sides[0].partition->offsets;
    const int64_t *ours = sides[1].partition->offsets;
    const struct unmatched *unmatched;
    if (!measure(&sides[1]) || !measure(&sides[0])) {
        return false;
    }
    comparison->start_offset = sides[0].fetch_offset = sides[1].fetch_offset =
        MAX(theirs[OFFSET_START], ours[OFFSET_START]);
    comparison->end_offset = ours[OFFSET_END];
    if (theirs[OFFSET_END] < ours[OFFSET_END]) {
        differ_alone(comparison, theirs[OFFSET_END], &sides[1]);
        return true;
    }
    if (ours[OFFSET_START] > theirs[OFFSET_START]) {
        differ_alone(comparison, theirs[OFFSET_START], &sides[0]);
        return true;
    }
    read_to_ends(comparison, is_compacted);
    /* Compaction may have used records that have come since the ends were measured. */
    if (comparison->unmatched.count > 0 && measure(&sides[0]) && measure(&sides[1])) {
        sides[0].rest.length = sides[1].rest.length = 0;
        read_to_ends(comparison, is_compacted);
    }
    bool is_whole = comparison->differing_offset < 0;
    for (size_t position = 0;
         is_whole && (unmatched = map_next(&comparison->unmatched, &position)) != NULL;) {
        if (unmatched->is_aborted == NULL || !*unmatched->is_aborted) {
            differ_alone(comparison, unmatched->offset, unmatched->side);
        }
    }
    return !sides[0].has_failed && !sides[1].has_failed;
}

/* Returns whether both sides are equal, and adds to the counts. */
static bool verify_partition(struct mirror *mirror, struct mirror_partition *partition,
                             int64_t *records, int64_t *lag)
{
    struct comparison comparison;
    bool is_compared;
    do { /* again if retention has overtaken a reader */
        comparison =
            (struct comparison){.mirror = mirror,
                                .differing_offset = -1,
                                .sides = {{.admin = &mirror->source, .partition = partition->from},
                                          {.admin = mirror->target, .partition = partition->to}}};
        is_compared = compare(&comparison, partition->topic->is_compacted);
        for (struct side *side = comparison.sides; side < comparison.sides + 2; side++) {
            if (side->reader != NULL) {
                wire_record_reader_close(side->reader);
            }
            map_free(&side->transactions);
        }
        map_free_with_values(&comparison.unmatched);
    } while (is_compared && comparison.differing_offset >= 0 && measure(comparison.sides) &&
             MIN(comparison.sides[0].fetch_offset, comparison.sides[1].fetch_offset) <
                 partition->from->offsets[OFFSET_START]);
    if (!is_compared) {
        mirror_fail(mirror, "%s-%d could not be compared", partition->from->topic->name,
                    partition->from->index);
    } else if (comparison.differing_offset >= 0) {
        mirror_fail(mirror, "%s-%d: the record at offset %lld %s", partition->from->topic->name,
                    partition->from->index, (long long)comparison.differing_offset,
                    comparison.difference);
    }
    *records += comparison.records;
    *lag += MAX(partition->from->offsets[OFFSET_END] -
                    MAX(comparison.end_offset, comparison.start_offset),
                0);
    return is_compared && comparison.differing_offset < 0;
}

json_t *mirror_verify(struct mirror *mirror)
{
    json_t *rows = json_array();
    mirror->only_reads = true;
    bool is_planned = mirror_plan(mirror);
    if (*mirror->wait_reason != 0) {
        mirror_fail(mirror, "%s", mirror->wait_reason);
    }
    for (int32_t i = 0; is_planned && i < mirror->source.topic_count; i++) {
        struct mirror_topic *topic = &mirror->topics[i];
        int64_t records = 0;
        int64_t lag = 0;
        bool is_equal = true;
        for (int32_t j = 0; topic->is_copied && j < topic->from->partition_count; j++) {
            is_equal &= verify_partition(mirror, &topic->partitions[j], &records, &lag);
        }
        if (topic->is_copied) {
            json_array_append_new(rows, json_pack("{so si sI sI ss}", "topic",
                                                  tool_json_text(topic->from->name), "partitions",
                                                  topic->from->partition_count, "records",
                                                  (json_int_t)records, "lag", (json_int_t)lag,
                                                  "result", is_equal ? "equal" : "different"));
        }
    }
    return rows;
}
