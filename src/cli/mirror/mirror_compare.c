/* SPDX-License-Identifier: Apache-2.0
 *
 * mirror_compare.c -- reads a partition on both sides, and compares the records and the outcomes
 * of their transactions.
 *
 * Each side compacts by itself.  So in a compacted topic one side may lack a record, if that record
 * is a tombstone or was aborted, or if a later committed one has its key.  The source's records
 * beyond the target's end count for both sides, because the target will get them.
 */
#include "cli/mirror/mirror_steps.h"

#include "base/array.h"
#include "base/hash.h"
#include "base/memory.h"
#include "cli/client/log_cursor.h"
#include "cli/tool/progress.h"
#include "cli/tool/units.h"

#include <string.h>
#include <sys/param.h>

#define MARKER_TYPE_POSITION 3 /* in the key of a transaction marker; 0: abort */

/* Reads one side's batches, and their records where that is necessary. */
struct side {
    struct admin_client *admin;
    const struct admin_partition *partition;
    struct offset_range log;
    struct log_cursor cursor;
    struct buf *renumbered; /* the present batch as the mirror copies it, or NULL */
    bool may_lack_end;
    bool is_at_record;       /* false before the batch's first record */
    int64_t offset;          /* of the record, or else of the batch; INT64_MAX at the end */
    struct map transactions; /* producer id -> its open transaction */
};

/* A record of a compacted topic. */
struct keyed {
    uint64_t key; /* a hash */
    int64_t offset;
    const struct side *side; /* the only one that has the record; NULL: both */
    bool is_tombstone;
};

/* A record that only one side has, and that nothing has replaced so far. */
struct unmatched {
    struct keyed record;
    struct unmatched *next; /* with the same key */
};

struct transaction {
    int64_t first_offset;
    int64_t committed_offset; /* of a record that is committed on the other side; -1: none */
    bool is_compacted;        /* is the target's, and the source has compacted it, so it must end */
    struct keyed *records;    /* only those whose key has an unmatched record */
    size_t count;
    size_t capacity;
};

struct comparison {
    struct mirror *mirror;
    struct side sides[2]; /* source and target */
    struct map unmatched; /* by the hash of the key */
    size_t unended_count; /* of the target's transactions that the source has compacted */
    bool is_compacted;
    bool allows_trim;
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
    if (!side->is_at_record) {
        buf_release(side->renumbered);
        side->renumbered = wire_batch_renumber(&side->cursor.records.batch);
    }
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
                    (struct offset_range){offset, side->log.end}, MIRROR_FETCH_BYTES);
    side->cursor.may_lack_end = side->may_lack_end;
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

/* ---- Keys ---- */

/* Forgets the unmatched records of a key within a range.  side: the only one; NULL: both. */
static void forget(struct comparison *comparison, uint64_t key, struct offset_range range,
                   const struct side *side)
{
    struct unmatched *first = map_take(&comparison->unmatched, key);
    for (struct unmatched **link = &first; *link != NULL;) {
        struct unmatched *at = *link;
        if (at->record.offset >= range.start && at->record.offset < range.end &&
            (side == NULL || side == at->record.side)) {
            *link = at->next;
            memory_free(at);
        } else {
            link = &at->next;
        }
    }
    if (first != NULL) {
        map_put(&comparison->unmatched, key, first);
    }
}

/* A committed record replaces the earlier ones, but a tombstone deletes only where it stands. */
static void replace_earlier(struct comparison *comparison, const struct keyed *record)
{
    forget(comparison, record->key, (struct offset_range){0, record->offset},
           record->is_tombstone ? record->side : NULL);
}

static void take_keyed(struct comparison *comparison, const struct side *side, bool is_alone,
                       struct transaction *transaction)
{
    const struct wire_record *record = &side->cursor.records.record;
    const struct keyed keyed = {
        .key =
            record->key.length > 0 ? hash_bytes(record->key.data, (size_t)record->key.length) : 0,
        .offset = side->offset,
        .side = is_alone ? side : NULL,
        .is_tombstone = record->value.length < 0};
    if (is_alone && (!keyed.is_tombstone || transaction != NULL)) {
        struct unmatched *unmatched = memory_allocate(sizeof *unmatched);
        unmatched->record = keyed;
        unmatched->next = map_put(&comparison->unmatched, keyed.key, unmatched);
    }
    if (transaction == NULL) {
        replace_earlier(comparison, &keyed);
    } else if (map_get(&comparison->unmatched, keyed.key) != NULL) {
        array_reserve(transaction->records, transaction->capacity, transaction->count + 1);
        transaction->records[transaction->count++] = keyed;
    }
}

/* ---- Transactions ---- */

/* Returns the transaction of the side's batch of records, or NULL. */
static struct transaction *transaction_of(struct side *side)
{
    const struct wire_batch *batch = batch_of(side);
    if (!wire_batch_is_transactional(batch) || batch->record_count == 0) {
        return NULL;
    }
    struct transaction *transaction = map_get(&side->transactions, (uint64_t)batch->producer_id);
    if (transaction == NULL) {
        transaction = memory_allocate(sizeof *transaction);
        *transaction = (struct transaction){.first_offset = side->offset, .committed_offset = -1};
        map_put(&side->transactions, (uint64_t)batch->producer_id, transaction);
    }
    return transaction;
}

static void differ_unended(struct comparison *comparison, const struct transaction *transaction,
                           const struct side *side)
{
    differ(comparison, transaction->first_offset,
           side == comparison->sides ? "lacks the marker of its transaction in the source"
                                     : "lacks the marker of its transaction in the target");
}

/* Ends a transaction of one side by the marker at which a side stands. */
static void end_transaction(struct comparison *comparison, struct side *side,
                            const struct side *marked)
{
    const struct wire_bytes type = marked->cursor.records.record.key;
    bool is_abort = type.length > MARKER_TYPE_POSITION && type.data[MARKER_TYPE_POSITION] == 0;
    struct transaction *transaction =
        map_take(&side->transactions, (uint64_t)batch_of(marked)->producer_id);
    if (transaction == NULL) {
        return;
    }
    if (side != marked && marked->offset < comparison->end_offset) {
        differ_unended(comparison, transaction, side);
    } else if (is_abort && transaction->committed_offset >= 0) {
        differ(comparison, transaction->committed_offset,
               side == comparison->sides ? "is committed only in the target"
                                         : "is committed only in the source");
    }
    for (size_t i = 0; i < transaction->count; i++) {
        const struct keyed *record = &transaction->records[i];
        if (!is_abort) {
            replace_earlier(comparison, record);
        }
        /* A marker that is still to be copied may be that of a later transaction. */
        if (is_abort || (record->is_tombstone && side == marked)) {
            forget(comparison, record->key,
                   (struct offset_range){record->offset, record->offset + 1}, side);
        }
    }
    comparison->unended_count -= transaction->is_compacted;
    memory_free(transaction->records);
    memory_free(transaction);
}

/* ---- The walk ---- */

/* Takes the side's record or marker, which the other side has too or not. */
static void take_record(struct comparison *comparison, struct side *side, bool is_pair)
{
    struct side *other = &comparison->sides[side == comparison->sides];
    bool is_alone = !is_pair && side->offset < comparison->end_offset;
    if (wire_batch_is_control(batch_of(side))) {
        end_transaction(comparison, side, side);
        if (!is_pair) {
            end_transaction(comparison, other, side);
        }
        return;
    }
    struct transaction *transaction = transaction_of(side);
    bool is_committed = is_pair && !wire_batch_is_transactional(batch_of(other));
    if (transaction != NULL && is_committed && transaction->committed_offset < 0) {
        transaction->committed_offset = side->offset;
    }
    if (transaction != NULL && (is_committed || is_alone) && other == comparison->sides &&
        !transaction->is_compacted) {
        transaction->is_compacted = true;
        comparison->unended_count++;
    }
    if (comparison->is_compacted && side->cursor.records.record.key.length >= 0) {
        take_keyed(comparison, side, is_alone, transaction);
    }
}

static bool is_same_record(const struct side *source, const struct side *target)
{
    const struct wire_record *theirs = &source->cursor.records.record;
    const struct wire_record *ours = &target->cursor.records.record;
    return (batch_of(source)->producer_id == batch_of(target)->producer_id ||
            !wire_batch_is_transactional(batch_of(source))) &&
           theirs->timestamp_ms == ours->timestamp_ms && is_same(theirs->key, ours->key) &&
           is_same(theirs->value, ours->value) && is_same(theirs->headers, ours->headers);
}

/* Takes a batch that both sides have byte for byte, without decompressing it. */
static bool take_same_batch(struct comparison *comparison)
{
    struct side *source = &comparison->sides[0];
    struct side *target = &comparison->sides[1];
    if (source->offset != target->offset || source->offset < comparison->start_offset ||
        source->is_at_record || target->is_at_record || comparison->unmatched.count > 0 ||
        wire_batch_is_control(batch_of(source)) ||
        !is_same(checksummed(batch_of(source)), checksummed(batch_of(target)))) {
        return false;
    }
    comparison->records += batch_of(source)->record_count;
    for (struct side *side = source; side <= target; side++) {
        (void)transaction_of(side);
        next_batch(side);
    }
    return true;
}

/* Takes the batch or the record with the lowest offset, from one side or from both. */
static void take_next(struct comparison *comparison)
{
    struct side *source = &comparison->sides[0];
    struct side *target = &comparison->sides[1];
    bool is_pair = source->offset == target->offset;
    struct side *low =
        source->offset < target->offset || (is_pair && !source->is_at_record) ? source : target;
    if (take_same_batch(comparison)) {
        return;
    }
    if (low->is_at_record && is_pair) {
        if (!is_same_record(source, target)) {
            differ(comparison, low->offset, "differs");
        }
        comparison->records += !wire_batch_is_control(batch_of(low));
        take_record(comparison, source, true);
        take_record(comparison, target, true);
        advance(source);
    } else if (low->is_at_record) {
        if (low->offset < comparison->end_offset && !comparison->is_compacted) {
            differ_alone(comparison, low->offset, low);
        }
        take_record(comparison, low, false);
    }
    advance(low);
}

static bool has_questions(const struct comparison *comparison)
{
    return comparison->differing_offset < 0 &&
           (comparison->unmatched.count > 0 || comparison->unended_count > 0);
}

static bool is_any(const struct side *sides, enum log_cursor_state state)
{
    return sides[0].cursor.state == state || sides[1].cursor.state == state;
}

static enum outcome read_to_ends(struct comparison *comparison)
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
            (offset >= comparison->end_offset && !has_questions(comparison))) {
            break;
        }
        if (step % 256 == 0 && tool_shows_progress(comparison->mirror->target->options)) {
            progress_show("comparing %s-%d, %s offsets to go", sides->partition->topic->name,
                          sides->partition->index,
                          units_count(MAX(comparison->end_offset - offset, 0)).text);
        }
        take_next(comparison);
    }
    return OUTCOME_COMPARED;
}

/* Compaction may have used records that have come since the ends were measured.  A record that none
 * of these replaces is a difference. */
static enum outcome settle_questions(struct comparison *comparison)
{
    struct side *source = &comparison->sides[0];
    struct side *target = &comparison->sides[1];
    const struct unmatched *unmatched;
    const struct transaction *open;
    if (!measure(source)) {
        return OUTCOME_FAILED;
    }
    seek(source, source->cursor.next_offset);
    enum outcome outcome = read_to_ends(comparison);
    if (outcome != OUTCOME_COMPARED || !has_questions(comparison)) {
        return outcome;
    }
    for (size_t position = 0; (unmatched = map_next(&comparison->unmatched, &position)) != NULL;) {
        differ_alone(comparison, unmatched->record.offset, unmatched->record.side);
    }
    for (size_t position = 0; (open = map_next(&target->transactions, &position)) != NULL;) {
        if (open->is_compacted) {
            differ_unended(comparison, open, target);
        }
    }
    return OUTCOME_COMPARED;
}

static enum outcome compare(struct comparison *comparison)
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
    if (target->log.start > source->log.start && !comparison->allows_trim) {
        differ_alone(comparison, source->log.start, source);
        return OUTCOME_COMPARED;
    }
    seek(source, comparison->start_offset);
    seek(target, comparison->start_offset);
    enum outcome outcome = read_to_ends(comparison);
    return outcome == OUTCOME_COMPARED && has_questions(comparison) ? settle_questions(comparison)
                                                                    : outcome;
}

static void free_comparison(struct comparison *comparison)
{
    struct transaction *open;
    struct unmatched *unmatched;
    for (struct side *side = comparison->sides; side < comparison->sides + 2; side++) {
        log_cursor_close(&side->cursor);
        buf_release(side->renumbered);
        for (size_t position = 0; (open = map_next(&side->transactions, &position)) != NULL;) {
            memory_free(open->records);
        }
        map_free_with_values(&side->transactions);
    }
    for (size_t position = 0; (unmatched = map_next(&comparison->unmatched, &position)) != NULL;) {
        for (struct unmatched *next; unmatched != NULL; unmatched = next) {
            next = unmatched->next;
            memory_free(unmatched);
        }
    }
    map_free(&comparison->unmatched);
}

struct mirror_compared mirror_compare(struct mirror *mirror,
                                      const struct mirror_partition *partition, bool allows_trim)
{
    struct comparison comparison;
    enum outcome outcome;
    do {
        comparison =
            (struct comparison){.mirror = mirror,
                                .is_compacted = partition->topic->is_compacted,
                                .allows_trim = allows_trim,
                                .differing_offset = -1,
                                .sides = {{.admin = &mirror->source, .partition = partition->from},
                                          {.admin = mirror->target, .partition = partition->to}}};
        comparison.sides[0].may_lack_end = mirror_may_lack_end(mirror, partition->topic);
        outcome = compare(&comparison);
        free_comparison(&comparison);
    } while (outcome == OUTCOME_OVERTAKEN);
    return (struct mirror_compared){
        .has_failed = outcome == OUTCOME_FAILED,
        .records = comparison.records,
        .lag = MAX(
            comparison.sides[0].log.end - MAX(comparison.end_offset, comparison.start_offset), 0),
        .differing_offset = comparison.differing_offset,
        .difference = comparison.difference};
}
