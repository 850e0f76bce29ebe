/* SPDX-License-Identifier: Apache-2.0
 *
 * group_open.c -- opens a group's directory on the worker thread: checks its owner, opens the log,
 * reads the snapshot, and checks that both match.  After any contradiction the disk stays as it is.
 *
 * Record, log and names are durable before the group runs; a killed process may have left them in
 * the page cache only.  A few groups sync their files side by side, and many share syncs of the
 * whole file system.
 */
#include "base/assert.h"
#include "base/trace.h"
#include "log/settle.h"
#include "replica/manager.h"
#include "replica/quarantine.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#define FILES_OF_A_GROUP 3 /* record, control log and active segment */

static void fail(struct replica_open *open, enum replica_result result, const char *reason)
{
    require(result != REPLICA_OK);
    open->result = result;
    snprintf(open->error, sizeof open->error, "%s", reason);
}

/* Maps an errno.  A missing file descriptor says nothing about the disk. */
static enum replica_result result_of(int error)
{
    require(error < 0);
    return error == -EMFILE || error == -ENFILE ? REPLICA_NO_FILES : REPLICA_DISK_FAILED;
}

static void fail_system(struct replica_open *open, int error)
{
    fail(open, result_of(error), strerror(-error));
}

static void create(struct replica_open *open, const char *data_directory)
{
    int result = replica_record_create(data_directory, &open->record, &open->record_file);
    if (result < 0) {
        fail_system(open, result);
    }
}

static void check_record(struct replica_open *open, const struct replica_group_record *found)
{
    require(open->result == REPLICA_OK);
    const struct replica_manager_options *options = &open->manager->options;
    if (!replica_record_is_ours(found, &options->cluster_id, options->broker_id,
                                open->record.raft_group_id)) {
        fail(open, REPLICA_FOREIGN, "stamped with another cluster, broker or group id");
    } else if (strcmp(found->applier_name, open->record.applier_name) != 0) {
        fail(open, REPLICA_DAMAGED, "the directory is of another kind of group");
    } else if (found->placement < open->floor) {
        fail(open, REPLICA_DISK_FAILED, "the directory of a deleted replica is still there");
    } else {
        open->record = *found; /* the founding record takes precedence over the request */
    }
}

/* Opens a record that was found.  A group that has never run writes its record again, because the
 * first sync may have failed, and another would then succeed without writing. */
static int hold_record(struct replica_open *open, bool has_run)
{
    char path[REPLICA_PATH_SIZE];
    replica_group_path(open->manager->options.data_directory, open->record.raft_group_id, "/group",
                       path);
    struct buf *content = NULL;
    int result = has_run ? 0 : io_path_read(path, REPLICA_RECORD_BYTES_MAX, &content);
    if (result == 0) {
        result = io_file_open(&open->record_file, path, IO_OPEN_WRITE);
    }
    if (result == 0 && content != NULL) {
        result = io_file_write(open->record_file, 0, content->data, content->length_bytes);
    }
    buf_release(content);
    return result;
}

/* Syncs the record, unless the sync that settles the log will. */
static void save_record(struct replica_open *open)
{
    bool syncs = log_is_settled(open->log);
    bool has_run = open->found.term > 0;
    int result = open->record_file == NULL && (syncs || !has_run) ? hold_record(open, has_run) : 0;
    if (result == 0 && syncs) {
        open->sync_result = io_file_sync(open->record_file);
        result = open->sync_result;
    }
    if (result < 0) {
        fail_system(open, result);
    }
}

/* A replica that has run here must not be founded a second time: it would vote without its past. */
static void fail_lost(struct replica_open *open, enum replica_record_state state)
{
    open->result = REPLICA_DAMAGED;
    snprintf(open->error, sizeof open->error,
             "%s is missing; the replica had %llu entries on this broker",
             state == RECORD_ABSENT ? "its directory" : "the content of its file \"group\"",
             (unsigned long long)open->log_options.durable.saved_index);
}

static void open_record(struct replica_open *open)
{
    require(open->record_file == NULL);
    const char *data_directory = open->manager->options.data_directory;
    struct replica_group_record found;
    int result = 0;
    enum replica_record_state state =
        replica_record_find(data_directory, open->record.raft_group_id, &found, &result);
    if (open->has_run_here && !open->record.join &&
        (state == RECORD_ABSENT || state == RECORD_INCOMPLETE)) {
        fail_lost(open, state);
        return;
    }
    switch (state) {
    case RECORD_WHOLE:
        check_record(open, &found);
        break;
    case RECORD_INCOMPLETE:
        open->log_options.durable = (struct log_durable){0};
        open->result = replica_directory_remove_incomplete(
            data_directory, open->record.raft_group_id, open->manager->stream, &open->log_options);
        if (open->result == REPLICA_OK) {
            create(open, data_directory);
        }
        break;
    case RECORD_ABSENT:
        create(open, data_directory);
        break;
    case RECORD_DAMAGED:
        fail(open, REPLICA_DAMAGED, "its file \"group\" is damaged");
        break;
    case RECORD_UNREADABLE:
        fail_system(open, result);
        break;
    }
}

static void open_log(struct replica_open *open, const char *path, bool defers_syncs)
{
    require(open->log == NULL);
    struct log_options options = open->log_options;
    options.defers_syncs = defers_syncs;
    if (open->record.join || options.durable.term == 0) {
        options.durable = (struct log_durable){0}; /* without a vote it may have less */
    }
    int result = log_open(&open->log, open->manager->stream, path, &options, &open->found,
                          open->error, sizeof open->error);
    if (result < 0) {
        open->log = NULL;
        open->result = result == -EBADMSG ? REPLICA_DAMAGED : result_of(result);
    }
}

static void close_log(struct replica_open *open)
{
    if (open->log != NULL) {
        log_detach(open->log);
        if (log_is_settled(open->log)) {
            log_close(open->log);
        } else {
            log_abandon(open->log);
        }
        open->log = NULL;
    }
}

/* Returns true when the log has the entry (index, term), begins right after it, or begins later. */
static bool log_reaches(const struct log_found *found, uint64_t index, uint64_t term)
{
    if (index + 1 < found->first_index) {
        return true;
    }
    if (index + 1 == found->first_index) {
        return found->prefix_term == term;
    }
    if (index > found->last_index) {
        return false;
    }
    uint64_t term_there = found->prefix_term;
    for (size_t i = 0; i < found->term_start_count; i++) {
        if (found->term_starts[i].first_index <= index) {
            term_there = found->term_starts[i].term;
        }
    }
    return term_there == term;
}

/* Finishes the install of a leader's snapshot.  A crash had come after the snapshot was durable and
 * before the log was reset. */
static void finish_install(struct replica_open *open, const char *path)
{
    require(open->snapshot.is_installed);
    int result = replica_snapshot_reset_log(open->log, &open->snapshot.place);
    close_log(open);
    if (result < 0) {
        fail_system(open, result);
        return;
    }
    open_log(open, path, false);
}

static void check_snapshot(struct replica_open *open, const char *path)
{
    require(open->snapshot.envelope != NULL && open->log != NULL);
    const struct replica_snapshot_place *place = &open->snapshot.place;
    const struct log_found *found = &open->found;
    if (place->index < open->snapshot_index_min && !open->record.join) {
        /* Compaction may have removed the tombstones and markers that undo parts of it. */
        fail(open, REPLICA_DAMAGED, "its file \"snapshot\" is an older copy");
    } else if (open->snapshot.is_installed) {
        if (!log_reaches(found, place->log_index, place->log_term)) {
            finish_install(open, path);
        }
    } else if (place->index > found->last_index || !log_reaches(found, place->index, place->term)) {
        fail(open, REPLICA_DAMAGED, "the log ends before the snapshot that was made from it");
    }
    if (open->result == REPLICA_OK && place->index + 1 < found->first_index) {
        fail(open, REPLICA_DAMAGED, "entries are missing between the snapshot and the log");
    }
}

static void open_snapshot(struct replica_open *open, const char *path)
{
    require(open->snapshot.envelope == NULL && open->log != NULL);
    uint64_t index;
    uint64_t term;
    uint64_t next_offset;
    struct buf *envelope = NULL;
    int result = log_snapshot_read(path, &index, &term, &next_offset, &envelope);
    if (result == 0 && !replica_snapshot_unwrap(&open->snapshot, envelope)) {
        result = -EBADMSG;
    }
    buf_release(envelope);
    if (result == 0) {
        check_snapshot(open, path);
    } else if (result != -ENOENT && result != -EBADMSG) {
        fail_system(open, result);
    } else if (open->found.first_index > 1) {
        fail(open, REPLICA_DAMAGED,
             "the log's beginning is gone, and its snapshot missing or damaged");
    } else if (result == -EBADMSG) {
        trace_warn("group %llu: its snapshot is damaged; the whole log is applied again",
                   (unsigned long long)open->record.raft_group_id);
    }
}

static bool shares_files(const struct replica_manager *manager)
{
    return manager->files != NULL && manager->options.open_files_max != UINT32_MAX;
}

static bool are_files_left(const struct replica_open *open)
{
    bool (*ask)(void) = open->manager->options.are_files_left;
    return ask == NULL || shares_files(open->manager) || open->record.raft_group_id == 1 || ask();
}

static void begin(void *item)
{
    struct replica_open *open = item;
    require(open->result == REPLICA_OK && open->log == NULL);
    char path[REPLICA_PATH_SIZE];
    if (!are_files_left(open)) {
        open->result = REPLICA_NO_FILES;
        return;
    }
    replica_group_path(open->manager->options.data_directory, open->record.raft_group_id, "", path);
    open_record(open);
    if (open->result == REPLICA_OK) {
        open_log(open, path, open->is_bulk);
    }
    if (open->result == REPLICA_OK) {
        open->was_damaged = replica_directory_was_damaged(open->manager->options.data_directory,
                                                          open->record.raft_group_id);
        save_record(open);
    }
    io_file_release(open->record_file);
    open->record_file = NULL;
}

/* Lets each log take the step that waited for a sync.  Returns true when any needs another. */
static bool settle_logs(struct list *opens)
{
    bool needs_sync = false;
    list_for_each(opens, node)
    {
        struct replica_open *open = container_of(node, struct replica_open, node);
        if (open->result != REPLICA_OK || log_is_settled(open->log)) {
            continue;
        }
        int result = log_settle(open->log);
        if (result < 0) {
            fail_system(open, result);
        }
        needs_sync = needs_sync || !log_is_settled(open->log);
    }
    return needs_sync;
}

static int sync_in_bulk(struct replica_manager *manager, struct list *opens)
{
    int result;
    do {
        result = io_file_pool_sync(manager->files);
    } while (result == 0 && settle_logs(opens));
    return result;
}

static void finish(struct replica_open *open, int sync_result)
{
    char path[REPLICA_PATH_SIZE];
    replica_group_path(open->manager->options.data_directory, open->record.raft_group_id, "", path);
    if (open->result == REPLICA_OK && sync_result < 0) {
        fail_system(open, sync_result);
    }
    if (open->result == REPLICA_OK) {
        open_snapshot(open, path);
    }
    if (open->result != REPLICA_OK) {
        close_log(open);
        replica_snapshot_release(&open->snapshot);
    }
    ensure((open->result == REPLICA_OK) == (open->log != NULL));
    ensure(open->log == NULL || log_is_settled(open->log));
}

bool replica_opens_are_bulk(const struct replica_manager *manager, uint32_t count)
{
    return io_file_pool_sync_pays(manager->files, (size_t)count * FILES_OF_A_GROUP);
}

int replica_opens_run(struct replica_manager *manager, struct list *opens)
{
    void *items[REPLICA_OPEN_BULK];
    uint32_t count = 0;
    list_for_each(opens, node)
    {
        ensure(count < REPLICA_OPEN_BULK);
        items[count++] = container_of(node, struct replica_open, node);
    }
    if (count == 0) {
        return 0;
    }
    bool is_bulk = replica_opens_are_bulk(manager, count);
    for (uint32_t i = 0; i < count; i++) {
        ((struct replica_open *)items[i])->is_bulk = is_bulk;
    }
    if (shares_files(manager)) {
        io_run_side_by_side(begin, items, count);
    } else {
        /* Each group must see which descriptors the one before it has left. */
        for (uint32_t i = 0; i < count; i++) {
            begin(items[i]);
        }
    }
    int result = is_bulk ? sync_in_bulk(manager, opens)
                         : replica_directories_sync(manager->options.data_directory);
    int failure = result < 0 && result_of(result) == REPLICA_DISK_FAILED ? result : 0;
    for (uint32_t i = 0; i < count; i++) {
        struct replica_open *open = items[i];
        finish(open, result);
        failure = failure < 0 ? failure : open->sync_result;
    }
    return failure;
}
