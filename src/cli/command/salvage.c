/* SPDX-License-Identifier: Apache-2.0
 *
 * salvage.c -- flotilla salvage: prints the records in the directory of a replica that a broker has
 * kept aside (replica/diverged.h), in the form that `flotilla produce -i json` reads.
 *
 * Segments are plain sequences of Kafka's record batches, so the command needs no broker.
 */
#include "base/array.h"
#include "base/map.h"
#include "base/text.h"
#include "cli/client/records.h"
#include "cli/command/command_table.h"
#include "cli/tool/message_json.h"
#include "cli/tool/output.h"
#include "wire/marker.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#define OFFSET_IN_NAME "-at-"
#define RECORD_BYTES_MAX 4096
#define RECORD_OWNER_BYTES 29     /* cluster id, broker id, group id, join */
#define DESCRIPTION_HEAD_BYTES 11 /* length, version, group id */
#define SEGMENT_NAME_BYTES 24     /* 20 digits and ".log" */

struct salvaged_batch {
    struct wire_batch head; /* its data is mapped until the process ends */
    /* The offset from which a consumer with read_committed sees the batch: its last one, or that of
     * the marker that commits it.  -1: it is aborted or open. */
    int64_t visible_offset;
};

struct salvage {
    int64_t from_offset;
    struct salvaged_batch *batches;
    size_t count;
    size_t capacity;
    bool has_gap;
};

/* ---- Reading ---- */

static int64_t base_offset_of(const char *path)
{
    return strtoll(path + strlen(path) - SEGMENT_NAME_BYTES, NULL, 10);
}

/* A gap below from_offset counts too, because it may hide a part or the abort of a transaction. */
static void report_gap(struct salvage *salvage, int64_t first_offset, int64_t end_offset)
{
    if (first_offset < end_offset) {
        salvage->has_gap = true;
        tool_fail(
            "the offsets %lld to %lld are damaged or missing; check any transaction around them",
            (long long)first_offset, (long long)end_offset - 1);
    }
}

/* Notes the batches of a segment, and returns the offset behind the last one.  Behind damage it
 * looks for the next whole batch.  A recycled file ends with old batches, which have lower offsets.
 * Returns -1 after a message. */
static int64_t read_segment(struct salvage *salvage, const char *path)
{
    struct stat status;
    int descriptor = open(path, O_RDONLY | O_CLOEXEC);
    bool is_open = descriptor >= 0 && fstat(descriptor, &status) == 0;
    size_t length = is_open ? (size_t)status.st_size : 0;
    const uint8_t *data =
        length > 0 ? mmap(NULL, length, PROT_READ, MAP_PRIVATE, descriptor, 0) : NULL;
    if (!is_open || data == MAP_FAILED) {
        tool_fail("cannot read %s: %s", tool_shown(path), strerror(errno));
        return -1;
    }
    close(descriptor);
    int64_t offset = base_offset_of(path);
    int64_t begun_end = offset; /* behind the last batch that has at least a fitting header */
    for (size_t at = 0; at < length;) {
        struct wire_batch head;
        bool fits = wire_batch_read(&head, data + at, length - at) && head.base_offset >= offset &&
                    head.base_offset - offset <= INT32_MAX && head.last_offset_delta >= 0;
        if (fits && head.base_offset == offset) {
            begun_end = offset + head.last_offset_delta + 1;
        }
        if (!fits || !wire_batch_crc_matches(&head)) {
            at++;
            continue;
        }
        report_gap(salvage, offset, head.base_offset);
        at += head.total_bytes;
        offset = head.base_offset + head.last_offset_delta + 1;
        begun_end = offset;
        if (offset > salvage->from_offset || wire_batch_is_transactional(&head)) {
            array_reserve(salvage->batches, salvage->capacity, salvage->count + 1);
            salvage->batches[salvage->count++] = (struct salvaged_batch){.head = head};
        }
    }
    report_gap(salvage, offset, begun_end);
    return begun_end;
}

/* Returns false after a message. */
static bool read_segments(struct salvage *salvage, const glob_t *segments)
{
    int64_t first_offset = base_offset_of(segments->gl_pathv[0]);
    if (first_offset > salvage->from_offset) {
        tool_fail("warning: this copy begins at offset %lld; earlier records were deleted, or are "
                  "only in tiered storage",
                  (long long)first_offset);
    }
    for (size_t i = 0; i < segments->gl_pathc; i++) {
        bool is_last = i + 1 == segments->gl_pathc;
        int64_t end_offset = read_segment(salvage, segments->gl_pathv[i]);
        if (end_offset < 0) {
            return false;
        }
        if (!is_last) {
            report_gap(salvage, end_offset, base_offset_of(segments->gl_pathv[i + 1]));
        }
    }
    return true;
}

/* A transactional batch is visible when the next marker of its producer commits, so this walks
 * backwards.  Returns the number of records that have no marker. */
static long long find_visible(struct salvage *salvage)
{
    struct map next_markers; /* by producer id + 1: the batch, which is visible if it commits */
    long long undecided = 0;
    map_init(&next_markers);
    for (size_t i = salvage->count; i-- > 0;) {
        struct salvaged_batch *batch = &salvage->batches[i];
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
            undecided += next_marker == NULL && batch->head.base_offset >= salvage->from_offset
                             ? batch->head.record_count
                             : 0;
        }
    }
    map_free(&next_markers);
    return undecided;
}

/* ---- Printing ---- */

/* Reads the file `group` (replica/group_directory.c) and its description (partition_spec_encode()).
 * The brokers cannot tell the partition, because they may have given its group id to another. */
static void name_partition(void)
{
    uint8_t record[RECORD_BYTES_MAX];
    FILE *file = fopen("group", "rbe");
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, record, file != NULL ? fread(record, 1, sizeof record, file) : 0,
                     NULL);
    if (file != NULL) {
        fclose(file);
    }
    (void)wire_read_int32(&cursor);
    bool has_placement = wire_read_uint16(&cursor) >= 2;
    (void)wire_read_raw(&cursor, RECORD_OWNER_BYTES + (has_placement ? sizeof(uint32_t) : 0));
    (void)wire_read_raw(&cursor, (uint8_t)wire_read_int8(&cursor)); /* the applier */
    (void)wire_read_raw(&cursor, wire_read_uint16(&cursor));        /* the founding members */
    (void)wire_read_raw(&cursor, DESCRIPTION_HEAD_BYTES);
    uint16_t length = wire_read_uint16(&cursor);
    const char *topic = (const char *)wire_read_raw(&cursor, length);
    (void)wire_read_uuid(&cursor);
    uint32_t partition = wire_read_uint32(&cursor);
    if (cursor.error == NULL) {
        tool_fail("this is a replica of topic %.*s, partition %u", length, topic, partition);
    }
}

/* Returns false after a message.  The lines name no topic and no partition, so that the operator
 * chooses both. */
static bool print_batch(const struct wire_batch *head, int64_t from_offset)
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
        tool_fail("the batch at offset %lld is unreadable: %s", (long long)head->base_offset,
                  records.error);
    }
    records_close(&records);
    return records.error == NULL;
}

/* A transaction comes whole if its commit is lost, because the partition has probably aborted the
 * records that it still has. */
static int print_visible(struct salvage *salvage)
{
    bool is_whole = !salvage->has_gap;
    long long undecided = find_visible(salvage);
    long long earlier = 0;
    for (size_t i = 0; i < salvage->count; i++) {
        const struct wire_batch *head = &salvage->batches[i].head;
        bool is_earlier =
            wire_batch_is_transactional(head) && head->base_offset < salvage->from_offset;
        if (salvage->batches[i].visible_offset >= salvage->from_offset) {
            is_whole &= print_batch(head, is_earlier ? 0 : salvage->from_offset);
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
    return is_whole ? TOOL_DONE : TOOL_FAILED;
}

/* ---- The command ---- */

static int run_salvage(const struct tool_options *options)
{
    char directory[PATH_MAX];
    if (tool_positional(options, 0) == NULL) {
        return tool_usage("salvage needs the directory of a replica");
    }
    if (realpath(tool_positional(options, 0), directory) == NULL || chdir(directory) != 0) {
        return tool_fail("cannot open %s: %s", tool_shown(tool_positional(options, 0)),
                         strerror(errno));
    }
    const char *named_offset = strstr(strrchr(directory, '/'), OFFSET_IN_NAME);
    struct salvage salvage = {
        .from_offset =
            named_offset != NULL ? strtoll(named_offset + strlen(OFFSET_IN_NAME), NULL, 10) : -1};
    if (!tool_take_number(options, "--from", 0, INT64_MAX, &salvage.from_offset)) {
        return TOOL_USAGE;
    }
    name_partition();
    if (salvage.from_offset < 0) {
        return tool_usage(
            "the name of the directory has no offset, so the partition may still have "
            "some of these records: look at them with --from 0, and give --from the "
            "first one that it lacks");
    }
    glob_t segments;
    int status = TOOL_FAILED;
    if (glob("????????????????????.log", 0, NULL, &segments) != 0) {
        tool_fail("%s has no segment: name the directory of one replica, below groups/",
                  tool_shown(directory));
    } else if (read_segments(&salvage, &segments)) {
        status = print_visible(&salvage);
    }
    globfree(&segments);
    memory_free(salvage.batches);
    return status;
}

const struct tool_command command_salvage = {
    .group = "salvage",
    .name = "",
    .usage = "DIRECTORY [--from OFFSET]",
    .text = "Prints the records of a replica that a broker has kept aside.",
    .details =
        "A broker keeps a replica as groups/ID.diverged-N-at-OFFSET when it has committed\n"
        "records that its partition has lost.  The command prints those from OFFSET on, one\n"
        "JSON object a line, without aborted and open transactions.  A transaction that was\n"
        "committed from OFFSET on comes whole.  The command needs no broker.",
    .options =
        TOOL_OPTIONS({"--from", 0, "OFFSET", "begin here (default: the offset in the name)"}),
    .examples = TOOL_EXAMPLES("flotilla salvage /var/lib/flotilla/groups/1001.diverged-1-at-4711"),
    .positionals_max = 1,
    .is_local = true,
    .run = run_salvage,
};
