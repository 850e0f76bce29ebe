/* SPDX-License-Identifier: Apache-2.0
 *
 * archive_verify.c -- flotilla archive verify: reads all records that only the archive has.
 *
 * The leaders download the objects, and check them against the checksums in their Raft logs.
 */
#include "cli/client/log_cursor.h"
#include "cli/command/command_table.h"
#include "cli/tool/output.h"
#include "cli/tool/progress.h"

#define FETCH_BYTES (4 << 20)

struct tally {
    long long partitions; /* with remote records */
    long long failed;
    long long records;
    long long bytes;
};

/* Returns false after a message. */
static bool read_range(struct admin_client *admin, const struct admin_partition *partition,
                       struct offset_range range, struct tally *tally)
{
    struct log_cursor cursor;
    do {
        log_cursor_open(&cursor, admin, partition, range, FETCH_BYTES);
        while (log_cursor_next_batch(&cursor)) {
            const struct wire_batch *batch = &cursor.records.batch;
            tally->bytes += (long long)batch->total_bytes;
            while (log_cursor_next_in_batch(&cursor)) {
                tally->records += !wire_batch_is_control(batch);
            }
            progress_show("%s-%d: offset %lld of %lld", partition->topic->name, partition->index,
                          (long long)cursor.next_offset, (long long)range.end);
        }
        log_cursor_close(&cursor);
        if (cursor.state == LOG_CURSOR_FAILED) {
            tool_fail("%s-%d: the archive fails at offset %lld, and the local log starts at %lld; "
                      "the leader's log names the object and its offsets",
                      partition->topic->name, partition->index, (long long)cursor.next_offset,
                      (long long)range.end);
        }
        struct offset_range log;
        if (cursor.state != LOG_CURSOR_DELETED || !partition_list_range(admin, partition, &log)) {
            return cursor.state == LOG_CURSOR_COMPLETE;
        }
        range.start = log.start; /* retention has overtaken the cursor */
    } while (range.start > cursor.next_offset);
    return tool_refuse("%s-%d: the log has become shorter", partition->topic->name,
                       partition->index);
}

/* Returns false after a message. */
static bool choose_partitions(const struct tool_options *options, struct partition_set *partitions)
{
    struct admin_client *admin = options->admin;
    for (int32_t i = 0; tool_positional(options, 0) == NULL && i < admin->topic_count; i++) {
        if (!admin->topics[i].is_internal) {
            partition_set_add_topic(admin, partitions, &admin->topics[i]);
        }
    }
    for (int i = 0; tool_positional(options, i) != NULL; i++) {
        const char *name = tool_positional(options, i);
        const struct admin_topic *topic = admin_find_topic(admin, wire_string_from(name));
        if (topic == NULL) {
            return tool_refuse("there is no topic %s", tool_shown(name));
        }
        partition_set_add_topic(admin, partitions, topic);
    }
    return true;
}

static int run_archive_verify(const struct tool_options *options)
{
    struct admin_client *admin = options->admin;
    struct partition_set partitions = {0};
    struct offset_range *ranges = NULL;
    int64_t *local_starts = NULL;
    admin->skips_deleted = tool_positional(options, 0) == NULL;
    if (!admin_connect(admin) || !choose_partitions(options, &partitions) ||
        !partitions_list_local_starts(admin, &partitions, &local_starts) ||
        !partitions_list_ranges(admin, &partitions, &ranges)) {
        return TOOL_FAILED;
    }
    struct tally tally = {0};
    for (int32_t i = 0; i < partitions.count; i++) {
        const struct offset_range remote = {ranges[i].start, local_starts[i]};
        if (remote.start >= 0 && remote.start < remote.end) {
            bool has_failed = !read_range(admin, partitions.items[i], remote, &tally);
            tally.partitions += has_failed || !partitions.items[i]->topic->is_deleted;
            tally.failed += has_failed;
        }
    }
    progress_end();
    for (int32_t i = 0; i < admin->topic_count; i++) {
        if (admin->topics[i].is_deleted) {
            tool_fail("warning: skipped the topic %s, which the cluster no longer lists",
                      admin->topics[i].name);
        }
    }
    int status = tool_report(
        options,
        json_pack("{sI sI sI sI}", "partitions", tally.partitions, "failed_partitions",
                  tally.failed, "records", tally.records, "bytes", tally.bytes),
        "%lld of %lld partitions with remote records are whole: read %lld records, %lld bytes\n",
        tally.partitions - tally.failed, tally.partitions, tally.records, tally.bytes);
    return tally.failed > 0 ? TOOL_FAILED : status;
}

const struct tool_command command_archive_verify = {
    .group = "archive",
    .name = "verify",
    .usage = "[TOPIC...]",
    .text = "Reads all records that tiered topics have in the archive alone.",
    .details = "The leaders download and check them, except those that are in their caches. "
               "A partition ends at its first unreadable offset, and the exit status is then 1. "
               "The command reads no backup; use flotilla backup verify for those.",
    .examples = TOOL_EXAMPLES("flotilla archive verify events"),
    .positionals_max = TOOL_ANY_COUNT,
    .run = run_archive_verify,
};
