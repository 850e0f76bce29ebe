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
#include "cli/tool/tool.h"
#include "log/segment.h"
#include "wire/marker.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

struct salvaged_batch {
    struct wire_batch head; /* its data is mapped until the process ends */
    /* The offset from which a consumer with read_committed sees the batch: its last one, or that of
     * the marker that commits it.  -1: it is aborted or open. */
    int64_t visible_offset;
};

struct scan {
    struct salvage *salvage;
    int64_t next_offset; /* behind the last whole batch */
    int64_t begun_end;   /* behind the last batch that has at least a fitting header */
    struct salvaged_batch *batches;
    size_t count;
    size_t capacity;
};

/* ---- Reading ---- */

/* A gap below from_offset counts too, because it may hide a part or the abort of a transaction. */
static void skip_to(struct scan *scan, int64_t offset)
{
    int64_t first_offset = MAX(scan->next_offset, scan->salvage->start_offset);
    if (first_offset < offset) {
        scan->salvage->is_incomplete = true;
        tool_fail(
            "the offsets %lld to %lld are damaged or missing; check any transaction around them",
            (long long)first_offset, (long long)offset - 1);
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
 * only if the next batch does not claim them. */
static bool may_jump(const struct scan *scan, const struct wire_batch *head, const uint8_t *end,
                     bool is_behind_damage)
{
    const uint8_t *behind = head->data + head->total_bytes;
    struct wire_batch next;
    return is_behind_damage &&
           !(read_head(scan, &next, behind, (size_t)(end - behind)) &&
             next.base_offset <= head->base_offset && wire_batch_crc_matches(&next));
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
        if (scan->next_offset > scan->salvage->start_offset &&
            (scan->next_offset > scan->salvage->from_offset ||
             wire_batch_is_transactional(&head))) {
            array_reserve(scan->batches, scan->capacity, scan->count + 1);
            scan->batches[scan->count++] = (struct salvaged_batch){.head = head};
        }
    }
}

/* The offsets of a file that cannot be read are reported as the next gap. */
static void read_segment(struct scan *scan, int64_t base_offset)
{
    struct stat status;
    skip_to(scan, base_offset);
    scan->begun_end = scan->next_offset;
    char *path =
        log_segment_path(scan->salvage->directory, (uint64_t)base_offset, LOG_SEGMENT_SUFFIX);
    int descriptor = open(path, O_RDONLY | O_CLOEXEC);
    bool is_open = descriptor >= 0 && fstat(descriptor, &status) == 0;
    size_t length = is_open ? (size_t)status.st_size : 0;
    const uint8_t *data =
        length > 0 ? mmap(NULL, length, PROT_READ, MAP_PRIVATE, descriptor, 0) : NULL;
    if (!is_open || data == MAP_FAILED) {
        scan->salvage->is_incomplete = true;
        tool_fail("cannot read %s: %s", tool_shown(path), strerror(errno));
    } else {
        read_batches(scan, data, length);
    }
    if (descriptor >= 0) {
        close(descriptor);
    }
    memory_free(path);
}

/* A transactional batch is visible when the next marker of its producer commits, so this walks
 * backwards.  Returns the number of records that have no marker. */
static long long find_visible(struct scan *scan)
{
    struct map next_markers; /* by producer id + 1: the batch, which is visible if it commits */
    long long undecided = 0;
    map_init(&next_markers);
    for (size_t i = scan->count; i-- > 0;) {
        struct salvaged_batch *batch = &scan->batches[i];
        uint64_t key = (uint64_t)batch->head.producer_id + 1;
        struct wire_marker marker;
        if (!wire_batch_is_transactional(&batch->head)) {
            batch->visible_offset = batch->head.base_offset + batch->head.last_offset_delta;
        } else if (wire_marker_read(&marker, &batch->head)) {
            batch->visible_offset = marker.is_commit ? batch->head.base_offset : -1;
            (void)map_take(&next_markers, key);
            map_put(&next_markers, key, batch);
        } else {
            const struct salvaged_batch *next_marker = map_get(&next_markers, key);
            batch->visible_offset = next_marker != NULL ? next_marker->visible_offset : -1;
            undecided +=
                next_marker == NULL && batch->head.base_offset >= scan->salvage->from_offset
                    ? batch->head.record_count
                    : 0;
        }
    }
    map_free(&next_markers);
    return undecided;
}

/* ---- Printing ---- */

/* The lines name no topic and no partition, so that the operator chooses both. */
void salvage_print_batch(struct salvage *salvage, const struct wire_batch *head,
                         int64_t from_offset)
{
    struct records records;
    records_open(&records, "", 0, (struct wire_bytes){head->data, (int32_t)head->total_bytes});
    while (records_next(&records)) {
        if (records.offset >= from_offset) {
            json_t *line = message_to_json(&records.message, &records.arena);
            json_object_del(line, "topic");
            json_object_del(line, "partition");
            json_dumpf(line, stdout, JSON_COMPACT);
            json_decref(line);
            putchar('\n');
        }
    }
    if (records.error != NULL) {
        salvage->is_incomplete = true;
        tool_fail("the batch at offset %lld is unreadable: %s", (long long)head->base_offset,
                  records.error);
    }
    records_close(&records);
}

/* A transaction comes whole if its commit is lost, because the partition has probably aborted the
 * records that it still has. */
static void print_visible(struct scan *scan)
{
    struct salvage *salvage = scan->salvage;
    long long undecided = find_visible(scan);
    long long earlier = 0;
    for (size_t i = 0; i < scan->count; i++) {
        const struct wire_batch *head = &scan->batches[i].head;
        bool is_earlier =
            wire_batch_is_transactional(head) && head->base_offset < salvage->from_offset;
        if (scan->batches[i].visible_offset >= salvage->from_offset) {
            salvage_print_batch(salvage, head,
                                MAX(salvage->start_offset, is_earlier ? 0 : salvage->from_offset));
            earlier += is_earlier ? head->record_count : 0;
        }
    }
    if (earlier > 0) {
        tool_fail("warning: printed %lld record%s below offset %lld, whose transactions were "
                  "committed after it; leave them out if the partition shows them",
                  earlier, text_plural(earlier), (long long)salvage->from_offset);
    }
    if (undecided > 0) {
        tool_fail("warning: left out %lld record%s of transactions that were open in this copy",
                  undecided, text_plural(undecided));
    }
}

void salvage_print_segments(struct salvage *salvage)
{
    struct scan scan = {.salvage = salvage};
    for (size_t i = 0; i < salvage->segment_count; i++) {
        read_segment(&scan, salvage->segment_bases[i]);
    }
    skip_to(&scan, MAX(scan.begun_end, salvage->end_offset));
    print_visible(&scan);
    memory_free(scan.batches);
}
