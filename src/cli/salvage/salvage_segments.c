/* SPDX-License-Identifier: Apache-2.0
 *
 * salvage_segments.c -- finds the whole batches in the segment files, and prints those that a
 * consumer with read_committed would see.
 */
#include "cli/salvage/salvage.h"

#include "base/array.h"
#include "base/map.h"
#include "base/text.h"
#include "cli/client/records.h"
#include "cli/tool/message_json.h"
#include "cli/tool/output.h"
#include "wire/marker.h"

#include <stdio.h>
#include <sys/param.h>

#define UNDECIDED (-1)
#define ABORTED (-2)

/* The batches of one producer up to its next marker, or up to a gap, which may hide a marker. */
struct transaction {
    int64_t producer_id;
    int64_t first_offset;
    int64_t last_offset;
    int64_t commit_offset;   /* of its marker, or UNDECIDED or ABORTED */
    size_t gap_count;        /* of the scan at its batches */
    size_t earlier;          /* the place + 1 of its producer's batches before that gap; 0: none */
    const char *next_marker; /* "commits" or "aborts"; NULL: none follows */
    bool is_kept;
    bool may_begin_earlier; /* in the archive, which is not read */
};

struct salvaged_batch {
    struct wire_batch head;
    size_t transaction; /* its place in the scan + 1; 0: none */
};

struct scan {
    struct salvage *salvage;
    int64_t next_offset; /* behind the last whole batch */
    int64_t begun_end;   /* behind the last batch that has at least a fitting header */
    int64_t next_base;   /* of the next segment file */
    struct salvaged_batch *batches;
    size_t count;
    size_t capacity;
    struct transaction *transactions;
    size_t transaction_count;
    size_t transaction_capacity;
    size_t gap_count;
    struct map open; /* by producer id + 1: the place of its transaction + 1 */
    /* The same keys, of the producers whose later transactions are known to begin in the scan. */
    struct map begun;
};

/* ---- Transactions ---- */

static void report_archived_begin(struct salvage *salvage, int64_t producer_id)
{
    salvage_doubt(
        salvage,
        "a transaction of producer %lld may begin below offset %lld, in the archive: give "
        "its archive_url to --archive",
        (long long)producer_id, (long long)salvage->start_offset);
}

/* Returns true unless an earlier marker or the sequence 0 shows where the transaction begins. */
static bool may_begin_earlier(struct scan *scan, const struct wire_batch *head, bool is_marker)
{
    uint64_t key = (uint64_t)head->producer_id + 1;
    bool is_begun = map_take(&scan->begun, key) != NULL;
    map_put(&scan->begun, key, scan);
    return scan->salvage->skips_archive && !is_begun && (is_marker || head->base_sequence != 0);
}

static size_t note_transactional(struct scan *scan, const struct wire_batch *head)
{
    uint64_t key = (uint64_t)head->producer_id + 1;
    size_t number = (uintptr_t)map_take(&scan->open, key);
    bool continues = number > 0 && scan->transactions[number - 1].gap_count == scan->gap_count;
    struct wire_marker marker;
    bool is_marker = wire_marker_read(&marker, head);
    bool is_cut = may_begin_earlier(scan, head, is_marker);
    if (is_marker) {
        if (is_cut && marker.is_commit && head->base_offset >= scan->salvage->from_offset) {
            report_archived_begin(scan->salvage, head->producer_id);
        }
        if (continues) {
            scan->transactions[number - 1].commit_offset =
                marker.is_commit ? head->base_offset : ABORTED;
        }
        for (; number > 0; number = scan->transactions[number - 1].earlier) {
            scan->transactions[number - 1].next_marker = marker.is_commit ? "commits" : "aborts";
        }
        return 0;
    }
    if (!continues) {
        array_reserve(scan->transactions, scan->transaction_capacity, scan->transaction_count + 1);
        scan->transactions[scan->transaction_count++] = (struct transaction){
            .producer_id = head->producer_id,
            .first_offset = MAX(head->base_offset, scan->salvage->first_offset),
            .commit_offset = UNDECIDED,
            .gap_count = scan->gap_count,
            .earlier = number,
            .may_begin_earlier = is_cut};
        number = scan->transaction_count;
    }
    scan->transactions[number - 1].last_offset = head->base_offset + head->last_offset_delta;
    map_put(&scan->open, key, (void *)(uintptr_t)number);
    return number;
}

static bool take_kept(struct salvage *salvage, int64_t offset)
{
    for (size_t i = 0; i < salvage->kept_count; i++) {
        if (salvage->kept[i] == offset) {
            salvage->kept[i] = salvage->kept[--salvage->kept_count];
            return true;
        }
    }
    return false;
}

static void report_undecided(struct scan *scan)
{
    for (size_t i = 0; i < scan->transaction_count; i++) {
        struct transaction *transaction = &scan->transactions[i];
        if (transaction->commit_offset != UNDECIDED ||
            transaction->last_offset < scan->salvage->from_offset) {
            continue;
        }
        transaction->is_kept = take_kept(scan->salvage, transaction->first_offset);
        if (!transaction->is_kept) {
            salvage_doubt(scan->salvage,
                          "left out the transaction of producer %lld at the offsets %lld to %lld, "
                          "because %s%s; if it was committed, add --keep %lld",
                          (long long)transaction->producer_id, (long long)transaction->first_offset,
                          (long long)transaction->last_offset,
                          transaction->next_marker == NULL
                              ? "this copy has no marker for it"
                              : "a gap may hide its marker, although the next readable one ",
                          transaction->next_marker == NULL ? "" : transaction->next_marker,
                          (long long)transaction->first_offset);
        }
    }
}

/* ---- Reading ---- */

/* A gap below from_offset counts too, because it may hide a part of a transaction. */
static void skip_to(struct scan *scan, int64_t offset)
{
    int64_t first_offset = MAX(scan->next_offset, scan->salvage->start_offset);
    if (first_offset < offset) {
        salvage_doubt(scan->salvage, "the offsets %lld to %lld are damaged or missing",
                      (long long)first_offset, (long long)offset - 1);
        scan->gap_count++;
    }
    scan->next_offset = MAX(scan->next_offset, offset);
}

static int64_t end_offset_of(const struct wire_batch *head)
{
    return head->base_offset + head->last_offset_delta + 1;
}

/* A recycled file ends with old batches, which have lower offsets.  A crash may have left batches
 * that a truncation has removed, which have another term than the log has there. */
static bool read_head(const struct scan *scan, struct wire_batch *head, const uint8_t *data,
                      size_t length)
{
    const struct control_log_state *control = &scan->salvage->control;
    if (!wire_batch_read(head, data, length) || head->magic != 2 ||
        head->base_offset < scan->next_offset ||
        head->base_offset - scan->next_offset > INT32_MAX || head->last_offset_delta < 0) {
        return false;
    }
    uint64_t offset = (uint64_t)head->base_offset;
    return !control->was_truncated || offset < control->truncated_to ||
           (uint32_t)head->leader_epoch == log_history_term_at_offset(&control->history, offset);
}

/* No checksum covers the base offset.  So a batch may leave offsets out only behind damage, and
 * only if neither the next batch nor the next file claims them. */
static bool may_jump(const struct scan *scan, const struct wire_batch *head, const uint8_t *end,
                     bool is_behind_damage)
{
    const uint8_t *behind = head->data + head->total_bytes;
    struct wire_batch next;
    return is_behind_damage && end_offset_of(head) <= scan->next_base &&
           !(read_head(scan, &next, behind, (size_t)(end - behind)) &&
             next.base_offset <= head->base_offset && wire_batch_crc_matches(&next));
}

static void note_batch(struct scan *scan, const struct wire_batch *head)
{
    size_t transaction = wire_batch_is_transactional(head) ? note_transactional(scan, head) : 0;
    if (transaction > 0 || end_offset_of(head) > scan->salvage->from_offset) {
        array_reserve(scan->batches, scan->capacity, scan->count + 1);
        scan->batches[scan->count++] = (struct salvaged_batch){*head, transaction};
    }
}

/* Notes the batches of a segment.  Behind damage it looks for the next whole batch. */
static void read_batches(struct scan *scan, const uint8_t *data, size_t length)
{
    bool is_behind_damage = false;
    for (size_t at = 0; at < length;) {
        struct wire_batch head;
        bool fits = read_head(scan, &head, data + at, length - at);
        bool follows = fits && head.base_offset == scan->next_offset;
        if (follows) {
            scan->begun_end = end_offset_of(&head);
        }
        if (!fits || !wire_batch_crc_matches(&head) ||
            !(follows || may_jump(scan, &head, data + length, is_behind_damage))) {
            is_behind_damage = true;
            at++;
            continue;
        }
        skip_to(scan, head.base_offset);
        is_behind_damage = false;
        at += head.total_bytes;
        scan->next_offset = scan->begun_end = end_offset_of(&head);
        if (scan->next_offset > scan->salvage->start_offset) {
            note_batch(scan, &head);
        }
    }
}

static void read_segments(struct scan *scan)
{
    struct salvage *salvage = scan->salvage;
    list_for_each(&salvage->early_batches, node)
    {
        note_batch(scan, &container_of(node, struct early_batch, node)->head);
    }
    for (size_t i = 0; i < salvage->segment_count; i++) {
        scan->next_base =
            i + 1 < salvage->segment_count ? salvage->segment_bases[i + 1] : INT64_MAX;
        if (scan->next_base <= MAX(salvage->start_offset, scan->next_offset)) {
            continue; /* deleted, or joined by compaction: a running broker may remove the file */
        }
        skip_to(scan, salvage->segment_bases[i]);
        scan->begun_end = scan->next_offset;
        size_t length = 0;
        const uint8_t *data =
            salvage_map_file(salvage, (uint64_t)salvage->segment_bases[i], &length);
        read_batches(scan, data, data != NULL ? length : 0);
    }
    skip_to(scan, MAX(scan->begun_end, salvage->end_offset));
}

/* ---- Printing ---- */

/* The lines name no topic and no partition, so that the operator chooses both. */
void salvage_print_batch(struct salvage *salvage, const struct wire_batch *head,
                         int64_t from_offset)
{
    struct records records;
    if (!wire_batch_crc_matches(head)) { /* the disk has failed to read it a second time */
        salvage_doubt(salvage, "the offsets %lld to %lld are damaged or missing",
                      (long long)head->base_offset, (long long)end_offset_of(head) - 1);
        return;
    }
    int unreadable_pages = salvage_unreadable_pages();
    records_open(&records, "", 0, (struct wire_bytes){head->data, (int32_t)head->total_bytes});
    while (records_next(&records)) {
        if (records.offset >= from_offset) {
            salvage->printed_end = records.offset + 1;
            salvage->early_count += records.offset < salvage->from_offset;
            json_t *line = message_to_json(&records.message, &records.arena);
            json_object_del(line, "topic");
            json_object_del(line, "partition");
            json_dumpf(line, stdout, JSON_COMPACT);
            json_decref(line);
            putchar('\n');
        }
    }
    if (records.error != NULL) {
        salvage_doubt(salvage, "the batch at offset %lld is unreadable: %s",
                      (long long)head->base_offset, records.error);
    }
    if (salvage_unreadable_pages() > unreadable_pages) {
        salvage_doubt(
            salvage,
            "the disk failed while the offsets %lld to %lld were printed, so they may be wrong",
            (long long)head->base_offset, (long long)end_offset_of(head) - 1);
    }
    records_close(&records);
}

/* A transaction comes whole if its commit is lost, because the partition has probably aborted the
 * records that it still has. */
static bool is_visible(const struct scan *scan, const struct transaction *transaction)
{
    return transaction->is_kept || transaction->commit_offset >= scan->salvage->from_offset;
}

static void print_visible(const struct scan *scan)
{
    struct salvage *salvage = scan->salvage;
    for (size_t i = 0; i < scan->transaction_count; i++) {
        const struct transaction *transaction = &scan->transactions[i];
        if (transaction->may_begin_earlier && is_visible(scan, transaction)) {
            report_archived_begin(salvage, transaction->producer_id);
        }
    }
    for (size_t i = 0; i < scan->count; i++) {
        const struct wire_batch *head = &scan->batches[i].head;
        size_t number = scan->batches[i].transaction;
        if (number == 0) {
            salvage_print_batch(salvage, head, MAX(salvage->start_offset, salvage->from_offset));
        } else if (is_visible(scan, &scan->transactions[number - 1])) {
            salvage_print_batch(salvage, head, salvage->first_offset);
        }
    }
    if (salvage->early_count > 0) {
        tool_fail("warning: printed %lld record%s below offset %lld, whose transactions were "
                  "committed after it; leave them out if the partition shows them",
                  salvage->early_count, text_plural(salvage->early_count),
                  (long long)salvage->from_offset);
    }
}

void salvage_print_segments(struct salvage *salvage)
{
    struct scan scan = {.salvage = salvage};
    map_init(&scan.open);
    map_init(&scan.begun);
    read_segments(&scan);
    report_undecided(&scan);
    print_visible(&scan);
    if (salvage->printed_end > salvage->committed_end) {
        salvage_doubt(salvage,
                      "printed the offsets %lld to %lld, although this copy does not know them as "
                      "committed; the partition may have other records there",
                      (long long)MAX(salvage->committed_end, salvage->from_offset),
                      (long long)salvage->printed_end - 1);
    }
    if (salvage_unreadable_pages() > 0) {
        salvage_doubt(
            salvage,
            "the disk could not read some pages, so records after offset %lld may be missing too",
            (long long)scan.next_offset - 1);
    }
    map_free(&scan.open);
    map_free(&scan.begun);
    memory_free(scan.transactions);
    memory_free(scan.batches);
}
