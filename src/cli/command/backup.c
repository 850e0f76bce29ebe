/* SPDX-License-Identifier: Apache-2.0
 *
 * backup.c -- flotilla backup create, list, verify and delete.
 *
 * The controller leader makes and deletes back-ups, and goes on when the tool ends.  The tool reads
 * the archive itself for verify, and for list with --from.
 */
#include "base/memory.h"
#include "base/units.h"
#include "cli/client/admin_client.h"
#include "cli/client/archive_options.h"
#include "cli/client/backup_reader.h"
#include "cli/command/command_table.h"
#include "cli/tool/document.h"
#include "cli/tool/output.h"
#include "cli/tool/progress.h"
#include "cli/tool/table.h"
#include "cli/tool/units.h"
#include "wire/alter_backups.h"
#include "wire/describe_backups.h"

#include <stdio.h>

#define POLL_MS 100
#define ATTEMPTS_MAX 4

/* ---- The controller ---- */

/* Waits for a busy controller without a limit, and for a missing one until the timeout. */
static bool may_repeat(const struct admin_client *admin, int16_t error, int64_t *deadline_ms)
{
    if (error == WIRE_ERROR_COORDINATOR_LOAD_IN_PROGRESS) {
        progress_show("waiting until the controller has finished other work on backups");
        *deadline_ms = units_monotonic_ms() + admin->options->timeout_ms;
    } else if (error != WIRE_ERROR_NOT_CONTROLLER || units_monotonic_ms() >= *deadline_ms) {
        return false;
    }
    return progress_pause(POLL_MS);
}

/* Returns false after a message. */
static bool describe(struct admin_client *admin, struct describe_backups_response *response)
{
    const struct describe_backups_request request = {0};
    int64_t deadline_ms = units_monotonic_ms() + admin->options->timeout_ms;
    bool has_response;
    do {
        has_response = ADMIN_CALL_ANY(admin, describe_backups, &request, response);
    } while (!admin->is_refused &&
             may_repeat(admin, has_response ? response->error_code : WIRE_ERROR_NOT_CONTROLLER,
                        &deadline_ms));
    return (has_response ? admin_check_error("cannot list the backups", response->error_code,
                                             response->error_message)
                         : admin_report(admin)) == TOOL_DONE;
}

/* Begins a job and waits for its end.  Returns its name, or NULL after a message. */
static const char *run_once(struct admin_client *admin, const struct alter_backups_request *request,
                            const char *subject, struct describe_backups_response *state)
{
    struct alter_backups_response response;
    int64_t deadline_ms = units_monotonic_ms() + admin->options->timeout_ms;
    do {
        if (!ADMIN_CALL_ANY(admin, alter_backups, request, &response)) {
            admin_report(admin);
            return NULL;
        }
    } while (may_repeat(admin, response.error_code, &deadline_ms));
    if (admin_check_error(subject, response.error_code, response.error_message) != TOOL_DONE) {
        return NULL;
    }
    const char *name = admin_copy_string(admin, response.name);
    while (describe(admin, state)) {
        if (!wire_string_equal(state->work_name, name)) {
            return name;
        }
        if (state->partitions > 0) {
            progress_show("backup %s: %d of %d partitions, %s", tool_shown(name), state->finished,
                          state->partitions, units_size(state->uploaded_bytes).text);
        }
        progress_pause(POLL_MS);
    }
    return NULL;
}

static const struct describe_backups_response_backup *
find(const struct describe_backups_response *state, const char *name)
{
    for (int32_t i = 0; i < state->backups_count; i++) {
        if (wire_string_equal(state->backups[i].name, name)) {
            return &state->backups[i];
        }
    }
    return NULL;
}

/* Repeats a job that has ended with its controller leader.  Returns as run_once() does. */
static const char *run_job(struct admin_client *admin, const struct alter_backups_request *request,
                           const char *subject, struct describe_backups_response *state)
{
    for (int attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
        const char *name = run_once(admin, request, subject, state);
        if (name == NULL) {
            return NULL;
        }
        bool creates = request->deleted_name.length < 0;
        bool is_done = (find(state, name) != NULL) == creates;
        if (wire_string_equal(state->failed_name, name) && !(creates && is_done)) {
            admin_check_error(subject, WIRE_ERROR_UNKNOWN_SERVER_ERROR, state->failure);
            return NULL;
        }
        if (is_done) {
            progress_end();
            return name;
        }
    }
    tool_fail("%s: the controller leader keeps changing", subject);
    return NULL;
}

static json_t *row_of(const struct describe_backups_response_backup *backup,
                      const struct uuid *cluster_id)
{
    char id[UUID_TEXT_LENGTH + 1];
    bool is_read = backup->cut_ms > 0;
    return json_pack("{so ss so so so so so}", "name", tool_json_view(backup->name), "cluster_id",
                     uuid_format(cluster_id, id), "time_ms",
                     tool_json_number(is_read ? backup->cut_ms : -1), "partitions",
                     tool_json_number(is_read ? backup->partitions : -1), "bytes",
                     tool_json_number(is_read ? backup->bytes : -1), "uploaded_bytes",
                     tool_json_number(is_read ? backup->uploaded_bytes : -1), "fault",
                     backup->fault.length > 0 ? tool_json_view(backup->fault) : json_null());
}

/* ---- create and delete ---- */

static int run_backup_create(const struct tool_options *options)
{
    const struct alter_backups_request request = {.deleted_name = wire_string_from(NULL),
                                                  .is_full = tool_has_flag(options, "--full")};
    const char *subject = "cannot make a backup";
    struct describe_backups_response state;
    const char *name = run_job(options->admin, &request, subject, &state);
    if (name == NULL) {
        return TOOL_FAILED;
    }
    const struct describe_backups_response_backup *backup = find(&state, name);
    if (backup->fault.length > 0) {
        return admin_check_error(subject, WIRE_ERROR_UNKNOWN_SERVER_ERROR, backup->fault);
    }
    if (wire_string_equal(state.failed_name, name)) {
        admin_check_error("the backup is whole, but the clean-up after it has failed",
                          WIRE_ERROR_UNKNOWN_SERVER_ERROR, state.failure);
    }
    return tool_report(options, row_of(backup, &state.cluster_id),
                       "made backup %s: %s, of which %s are new\n", tool_shown(name),
                       units_size(backup->bytes).text, units_size(backup->uploaded_bytes).text);
}

static int run_backup_delete(const struct tool_options *options)
{
    const struct alter_backups_request request = {
        .deleted_name = wire_string_from(tool_positional(options, 0))};
    if (request.deleted_name.length < 0) {
        return tool_usage("backup delete needs the name of a backup");
    }
    const char *subject = "cannot delete the backup";
    struct describe_backups_response state;
    const char *name = run_job(options->admin, &request, subject, &state);
    if (name == NULL) {
        return TOOL_FAILED;
    }
    return tool_report(options, json_pack("{so}", "name", tool_json_text(name)),
                       "deleted backup %s\n", tool_shown(name));
}

/* ---- list ---- */

static struct table_cell fault_cell(const json_t *row)
{
    return table_cell(COLOUR_RED, "%s", member_text(row, "fault"));
}

static void print_list(const json_t *rows)
{
    static const struct table_column columns[] = {{"NAME", .text = "name"},
                                                  {"CLUSTER", .text = "cluster_id"},
                                                  {">PARTITIONS", .count = "partitions"},
                                                  {">SIZE", .size = "bytes"},
                                                  {">NEW", .size = "uploaded_bytes"},
                                                  {"FAULT", .cell = fault_cell},
                                                  {0}};
    table_print(rows, columns);
}

static json_t *row_of_manifest(const struct backup *backup, const struct backup_place *place)
{
    const struct backup_manifest_record *record = &backup->manifest.record;
    bool is_valid = backup->error[0] == '\0';
    const struct describe_backups_response_backup summary = {
        .name = wire_string_from(place->name),
        .fault = wire_string_from(backup->error),
        .cut_ms = is_valid ? record->cut_ms : 0,
        .partitions = record->partitions_count,
        .bytes = is_valid ? manifest_object_bytes(record) : 0,
        .uploaded_bytes = record->uploaded_bytes,
    };
    return row_of(&summary, &place->cluster_id);
}

static bool list_archive(const struct tool_options *options, const char *url, json_t *rows)
{
    struct io_store *store = archive_open(options, url);
    struct backup_place *places = NULL;
    size_t count = 0;
    bool is_listed = store != NULL && backup_places_list(store, &places, &count);
    for (size_t i = 0; is_listed && i < count; i++) {
        struct backup backup;
        (void)backup_load(&backup, store, &places[i]);
        json_array_append_new(rows, row_of_manifest(&backup, &places[i]));
        backup_free(&backup);
    }
    memory_free(places);
    io_store_close(store);
    return is_listed;
}

static int run_backup_list(const struct tool_options *options)
{
    const char *url = tool_take_option(options, "--from");
    struct describe_backups_response state = {0};
    json_t *rows = json_array();
    if (url != NULL ? !list_archive(options, url, rows) : !describe(options->admin, &state)) {
        json_decref(rows);
        return TOOL_FAILED;
    }
    for (int32_t i = 0; i < state.backups_count; i++) {
        json_array_append_new(rows, row_of(&state.backups[i], &state.cluster_id));
    }
    progress_end();
    tool_print(options, rows, print_list);
    return TOOL_DONE;
}

/* ---- verify ---- */

/* Returns the number of objects that are not whole, after a message for each. */
static size_t verify_objects(struct io_store *store, const struct backup *backup)
{
    const struct backup_manifest_record *record = &backup->manifest.record;
    struct backup_downloads *downloads = backup_downloads_new(store, backup);
    for (int32_t i = 0; i < record->partitions_count; i++) {
        backup_downloads_add(downloads, &record->partitions[i], 0);
    }
    int64_t total_bytes = manifest_object_bytes(record);
    int64_t read_bytes = 0;
    size_t fault_count = 0;
    const struct backup_download *download;
    while ((download = backup_downloads_next(downloads)) != NULL) {
        const struct cluster_topic *topic;
        uint32_t number;
        if (download->fault != NULL &&
            cluster_group_find(backup->metadata, (uint64_t)download->partition->raft_group_id,
                               &topic, &number)) {
            tool_fail("%s-%u: %s: %s", topic->name, number, download->fault, download->request.key);
        }
        fault_count += download->fault != NULL;
        enum io_store_result result = download->request.result;
        if (result != IO_STORE_OK && result != IO_STORE_MISSING) {
            break; /* the archive fails, and would for every other object */
        }
        read_bytes += (int64_t)archive_object_bytes(&download->object);
        progress_show("verified %s of %s", units_size(read_bytes).text,
                      units_size(total_bytes).text);
    }
    backup_downloads_free(downloads);
    progress_end();
    return fault_count;
}

static void note_omitted_topics(const struct backup *backup)
{
    size_t position = 0;
    const struct cluster_topic *topic;
    while ((topic = cluster_topic_next(backup->metadata, &position)) != NULL) {
        if (!topic->is_internal &&
            manifest_find(&backup->manifest.record, topic->partitions[0].raft_group_id) == NULL) {
            tool_fail("the backup leaves out topic %s", topic->name);
        }
    }
}

static int verify(const struct tool_options *options, struct io_store *store,
                  const struct backup_place *place)
{
    struct backup backup;
    int status = TOOL_FAILED;
    size_t fault_count = 0;
    if (!backup_load(&backup, store, place)) {
        tool_fail("backup %s has no usable manifest: %s", place->name, backup.error);
    } else if ((fault_count = verify_objects(store, &backup)) > 0) {
        tool_fail("backup %s cannot be read whole (%zu %s): `flotilla backup create --full` makes "
                  "one that shares no object with it",
                  place->name, fault_count, fault_count == 1 ? "fault" : "faults");
    } else {
        note_omitted_topics(&backup);
        status = tool_report(options, row_of_manifest(&backup, place), "backup %s is whole: %s\n",
                             place->name,
                             units_size(manifest_object_bytes(&backup.manifest.record)).text);
    }
    backup_free(&backup);
    return status;
}

static int run_backup_verify(const struct tool_options *options)
{
    const char *url = tool_take_option(options, "--from");
    struct describe_backups_response state;
    const struct uuid *cluster_id = NULL;
    if (url == NULL) {
        if (!describe(options->admin, &state)) {
            return TOOL_FAILED;
        }
        url = admin_copy_string(options->admin, state.archive_url);
        cluster_id = &state.cluster_id;
    }
    struct io_store *store = archive_open(options, url);
    struct backup_place place;
    bool is_found = store != NULL &&
                    backup_place_choose(store, cluster_id, tool_positional(options, 0), &place);
    int status = is_found ? verify(options, store, &place) : TOOL_FAILED;
    io_store_close(store);
    return status;
}

const struct tool_command command_backup_create = {
    .group = "backup",
    .name = "create",
    .usage = "",
    .text = "Makes a consistent backup in the cluster's archive, and waits for it.",
    .details = "The brokers need archive_url.  They upload only what earlier backups lack,\n"
               "and go on when the tool is interrupted.",
    .options = TOOL_OPTIONS({"--full", 0, NULL, "upload everything again"}),
    .examples = TOOL_EXAMPLES("flotilla backup create"),
    .run = run_backup_create,
};

const struct tool_command command_backup_list = {
    .group = "backup",
    .name = "list",
    .alias = "ls",
    .usage = "",
    .text = "Lists the backups, the oldest first.",
    .details = "A name is the time of its backup in UTC.  SIZE counts all that a restore reads,\n"
               "and NEW what this backup has uploaded.",
    .options =
        TOOL_OPTIONS({"--from", 0, "URL", "read this archive, and ask no broker"}, ARCHIVE_OPTIONS),
    .examples =
        TOOL_EXAMPLES("flotilla backup list", "flotilla backup list --from file:///mnt/archive"),
    .run = run_backup_list,
};

const struct tool_command command_backup_verify = {
    .group = "backup",
    .name = "verify",
    .usage = "[NAME]",
    .text = "Reads a whole backup, by default the newest, and checks every checksum.",
    .details = "The tool reads the archive itself, so it needs the directory or the keys.",
    .options = TOOL_OPTIONS({"--from", 0, "URL", "the archive (default: that of the cluster)"},
                            ARCHIVE_OPTIONS),
    .examples =
        TOOL_EXAMPLES("flotilla backup verify",
                      "flotilla backup verify 20261227-051300-123 --from file:///mnt/archive"),
    .positionals_max = 1,
    .run = run_backup_verify,
};

const struct tool_command command_backup_delete = {
    .group = "backup",
    .name = "delete",
    .usage = "NAME",
    .text = "Deletes a backup, and the objects that no other one needs.",
    .examples = TOOL_EXAMPLES("flotilla backup delete 20261227-051300-123"),
    .positionals_max = 1,
    .run = run_backup_delete,
};
