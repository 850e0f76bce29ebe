/* SPDX-License-Identifier: Apache-2.0
 *
 * salvage.c -- flotilla salvage: prints the records in the directory of a replica that is damaged,
 * or that a broker has kept aside (replica/diverged.h), in the form that `flotilla produce -i json`
 * reads.
 */
#include "cli/salvage/salvage.h"

#include "base/array.h"
#include "cli/client/archive_options.h"
#include "cli/command/command_table.h"
#include "cli/tool/output.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define OFFSET_IN_NAME "-at-"

/* Returns false after a message. */
static bool read_kept(const struct tool_options *options, struct salvage *salvage)
{
    const char *text;
    int cursor = 0;
    size_t capacity = 0;
    while ((text = tool_next_value(options, "--keep", &cursor)) != NULL) {
        array_reserve(salvage->kept, capacity, salvage->kept_count + 1);
        if (!tool_parse_number("--keep", text, 0, INT64_MAX,
                               &salvage->kept[salvage->kept_count++])) {
            return false;
        }
    }
    return true;
}

static int print_records(struct salvage *salvage, struct io_store *store)
{
    list_init(&salvage->early_batches);
    map_init(&salvage->newest_early);
    salvage_print_archive(salvage, store);
    salvage_print_segments(salvage);
    salvage_drop_early_batches(salvage);
    for (size_t i = 0; i < salvage->kept_count; i++) {
        salvage_doubt(salvage, "--keep %lld: no undecided transaction begins there",
                      (long long)salvage->kept[i]);
    }
    return salvage->is_incomplete ? TOOL_FAILED : TOOL_DONE;
}

static int run_salvage(const struct tool_options *options)
{
    char directory[PATH_MAX];
    const char *given = tool_positional(options, 0);
    if (given == NULL) {
        return tool_usage("salvage needs the directory of a replica");
    }
    if (realpath(given, directory) == NULL || access(directory, R_OK | X_OK) != 0) {
        return tool_fail("cannot open %s: %s", tool_shown(given), strerror(errno));
    }
    const char *named_offset = strstr(strrchr(directory, '/'), OFFSET_IN_NAME);
    struct salvage salvage = {
        .given_path = given,
        .directory = directory,
        .given_start = -1,
        .from_offset =
            named_offset != NULL ? strtoll(named_offset + strlen(OFFSET_IN_NAME), NULL, 10) : -1};
    if (!tool_take_number(options, "--from", 0, INT64_MAX, &salvage.from_offset) ||
        !tool_take_number(options, "--start", 0, INT64_MAX, &salvage.given_start) ||
        !read_kept(options, &salvage)) {
        salvage_free(&salvage);
        return TOOL_USAGE;
    }
    const char *url = tool_take_option(options, "--archive");
    struct io_store *store = url != NULL ? archive_open(options, url) : NULL;
    int status = TOOL_FAILED;
    if ((url == NULL || store != NULL) && salvage_read_replica(&salvage)) {
        status = salvage.from_offset >= 0
                     ? print_records(&salvage, store)
                     : tool_usage("the name of the directory has no offset, so the partition may "
                                  "still have some of these records: look at them with --from 0, "
                                  "and give --from the first one that it lacks");
    }
    salvage_free(&salvage);
    io_store_close(store);
    return status;
}

const struct tool_command command_salvage = {
    .group = "salvage",
    .name = "",
    .usage = "DIRECTORY [--from OFFSET] [--archive URL]",
    .text = "Prints the records of a replica that is damaged or was kept aside.",
    .details =
        "A broker keeps a replica as groups/ID.diverged-N-at-OFFSET when it has committed\n"
        "records that its partition has lost.  The command prints those from OFFSET on, one\n"
        "JSON object a line, without deleted records and aborted transactions.\n"
        "A transaction that was committed from OFFSET on comes whole.\n"
        "The command names the offsets that it cannot read or judge, and then exits with 1.\n"
        "It needs no broker.",
    .options = TOOL_OPTIONS(
        {"--from", 0, "OFFSET", "begin here (default: the offset in the name)"},
        {"--keep", 0, "OFFSET",
         "print the undecided transaction that begins here; may be repeated"},
        {"--start", 0, "OFFSET",
         "the first offset of the partition, for a trim of unknown outcome"},
        {"--archive", 0, "URL", "the brokers' archive_url, for the records of a tiered topic"},
        ARCHIVE_OPTIONS),
    .examples = TOOL_EXAMPLES("flotilla salvage /var/lib/flotilla/groups/1001.diverged-1-at-4711"),
    .positionals_max = 1,
    .is_local = true,
    .run = run_salvage,
};
