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
#include "cli/client/log_cursor.h"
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
    const struct admin_partition *partition;
    struct offset_range log;
    struct log_cursor cursor;
    bool is_at_record;       /* false before the batch's first record */
    int64_t offset;          /* of the record, or else of the batch; INT64_MAX at the end */
    struct map transactions; /* producer id -> whether its open transaction is aborted */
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

enum outcome {
    OUTCOME_COMPARED,  /* up to the end, or to a difference */
    OUTCOME_OVERTAKEN, /* a side has deleted records before they were read */
    OUTCOME_FAILED,    /* after a message */
};

/* ---- One side ---- */

static bool measure(struct side *side)
{
    return partition_list_range(side->admin, side->partition, &side->log);
}

static const struct wire_batch *batch_of(const struct side *side)
{
    return &side->cursor.records.batch;
}

static void next_batch(struct side *side)
{
    side->is_at_record = false;
    side->offset = log_cursor_next_batch(&side->cursor) ? batch_of(side)->base_offset : INT64_MAX;
}

/* Goes to the next record, or else to the next batch. */
static void advance(struct side *side)
{
    if (log_cursor_next_in_batch(&side->cursor)) {
        side->is_at_record = true;
        side->offset = side->cursor.records.offset;
    } else {
        next_batch(side);
    }
}

static void seek(struct side *side, int64_t offset)
{
    log_cursor_close(&side->cursor);
    log_cursor_open(&side->cursor, side->admin, side->partition,
                    (struct offset_range){offset, side->log.end}, FETCH_BYTES_MAX);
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
    const struct wire_record *record = &side->cursor.records.record;
    uint64_t producer_id = (uint64_t)batch_of(side)->producer_id;
    if (wire_batch_is_control(batch_of(side))) {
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
        bool is_transactional = wire_batch_is_transactional(batch_of(side));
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
                               (source->offset == target->offset && !source->is_at_record)
                           ? source
                           : target;
    bool is_pair = source->offset == target->offset;
    bool is_inside =
        low->offset >= comparison->start_offset && low->offset < comparison->end_offset;
    if (is_pair && is_inside && !source->is_at_record && !target->is_at_record &&
        comparison->unmatched.count == 0 &&
        is_same(checksummed(batch_of(source)), checksummed(batch_of(target)))) {
        comparison->records +=
            wire_batch_is_control(batch_of(low)) ? 0 : batch_of(low)->record_count;
        next_batch(source);
        next_batch(target);
        return;
    }
    if (!low->is_at_record) {
        advance(low);
        return;
    }
    const struct wire_record *theirs = &source->cursor.records.record;
    const struct wire_record *ours = &target->cursor.records.record;
    if (is_pair &&
        !(theirs->timestamp_ms == ours->timestamp_ms && is_same(theirs->key, ours->key) &&
          is_same(theirs->value, ours->value) && is_same(theirs->headers, ours->headers))) {
        differ(comparison, low->offset, "differs");
    } else if (!is_pair && is_inside && !is_compacted) {
        differ_alone(comparison, low->offset, low);
    }
    comparison->records += is_pair && is_inside && !wire_batch_is_control(batch_of(low));
    for (struct side *side = source; side <= target; side++) {
        if (side == low || is_pair) {
            if (is_compacted) {
                take_compacted(comparison, side, !is_pair && is_inside);
            }
            advance(side);
        }
    }
}

static bool is_any(const struct side *sides, enum log_cursor_state state)
{
    return sides[0].cursor.state == state || sides[1].cursor.state == state;
}

static enum outcome read_to_ends(struct comparison *comparison, bool is_compacted)
{
    const struct side *sides = comparison->sides;
    for (uint32_t step = 0; comparison->differing_offset < 0; step++) {
        if (is_any(sides, LOG_CURSOR_FAILED)) {
            return OUTCOME_FAILED;
        }
        if (is_any(sides, LOG_CURSOR_DELETED)) {
            return OUTCOME_OVERTAKEN;
        }
        int64_t offset = MIN(sides[0].offset, sides[1].offset);
        if (offset == INT64_MAX ||
            (offset >= comparison->end_offset && comparison->unmatched.count == 0)) {
            break;
        }
        if (step % 256 == 0 && tool_shows_progress(comparison->mirror->target->options)) {
            progress_show("comparing %s-%d, %s offsets to go", sides->partition->topic->name,
                          sides->partition->index,
                          units_count(MAX(comparison->end_offset - offset, 0)).text);
        }
        take_next(comparison, is_compacted);
    }
    return OUTCOME_COMPARED;
}

static bool has_unmatched(const struct comparison *comparison, enum outcome outcome)
{
    return outcome == OUTCOME_COMPARED && comparison->differing_offset < 0 &&
           comparison->unmatched.count > 0;
}

/* Compaction may have used records that have come since the ends were measured.  A record that none
 * of these replaces is a difference. */
static enum outcome settle_unmatched(struct comparison *comparison)
{
    const struct unmatched *unmatched;
    for (struct side *side = comparison->sides; side < comparison->sides + 2; side++) {
        if (!measure(side)) {
            return OUTCOME_FAILED;
        }
        seek(side, side->cursor.next_offset);
    }
    enum outcome outcome = read_to_ends(comparison, true);
    if (!has_unmatched(comparison, outcome)) {
        return outcome;
    }
    for (size_t position = 0; (unmatched = map_next(&comparison->unmatched, &position)) != NULL;) {
        if (unmatched->is_aborted == NULL || !*unmatched->is_aborted) {
            differ_alone(comparison, unmatched->offset, unmatched->side);
        }
    }
    return OUTCOME_COMPARED;
}

static enum outcome compare(struct comparison *comparison, bool is_compacted)
{
    struct side *source = &comparison->sides[0];
    struct side *target = &comparison->sides[1];
    if (!measure(target) || !measure(source)) {
        return OUTCOME_FAILED;
    }
    comparison->start_offset = MAX(source->log.start, target->log.start);
    comparison->end_offset = target->log.end;
    if (source->log.end < target->log.end) {
        differ_alone(comparison, source->log.end, target);
        return OUTCOME_COMPARED;
    }
    if (target->log.start > source->log.start) {
        differ_alone(comparison, source->log.start, source);
        return OUTCOME_COMPARED;
    }
    seek(source, comparison->start_offset);
    seek(target, comparison->start_offset);
    enum outcome outcome = read_to_ends(comparison, is_compacted);
    return has_unmatched(comparison, outcome) ? settle_unmatched(comparison) : outcome;
}

/* A topic gets the highest verdict of its partitions. */
enum verdict { VERDICT_EQUAL, VERDICT_UNKNOWN, VERDICT_DIFFERENT };
static const char *const verdict_names[] = {"equal", "unknown", "different"};

/* Adds to the counts. */
static enum verdict verify_partition(struct mirror *mirror, struct mirror_partition *partition,
                                     int64_t *records, int64_t *lag)
{
    struct comparison comparison;
    enum outcome outcome;
    do {
        comparison =
            (struct comparison){.mirror = mirror,
                                .differing_offset = -1,
                                .sides = {{.admin = &mirror->source, .partition = partition->from},
                                          {.admin = mirror->target, .partition = partition->to}}};
        outcome = compare(&comparison, partition->topic->is_compacted);
        for (struct side *side = comparison.sides; side < comparison.sides + 2; side++) {
            log_cursor_close(&side->cursor);
            map_free(&side->transactions);
        }
        map_free_with_values(&comparison.unmatched);
    } while (outcome == OUTCOME_OVERTAKEN);
    if (outcome == OUTCOME_FAILED) {
        mirror_fail(mirror, "%s-%d could not be compared", partition->from->topic->name,
                    partition->from->index);
    } else if (comparison.differing_offset >= 0) {
        mirror_fail(mirror, "%s-%d: the record at offset %lld %s", partition->from->topic->name,
                    partition->from->index, (long long)comparison.differing_offset,
                    comparison.difference);
    }
    *records += comparison.records;
    *lag +=
        MAX(comparison.sides[0].log.end - MAX(comparison.end_offset, comparison.start_offset), 0);
    if (outcome == OUTCOME_FAILED) {
        return VERDICT_UNKNOWN;
    }
    return comparison.differing_offset < 0 ? VERDICT_EQUAL : VERDICT_DIFFERENT;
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
        enum verdict verdict = VERDICT_EQUAL;
        for (int32_t j = 0; topic->is_copied && j < topic->from->partition_count; j++) {
            enum verdict own = verify_partition(mirror, &topic->partitions[j], &records, &lag);
            verdict = MAX(verdict, own);
        }
        if (topic->is_copied) {
            json_array_append_new(rows, json_pack("{so si sI sI ss}", "topic",
                                                  tool_json_text(topic->from->name), "partitions",
                                                  topic->from->partition_count, "records",
                                                  (json_int_t)records, "lag", (json_int_t)lag,
                                                  "result", verdict_names[verdict]));
        }
    }
    return rows;
}
