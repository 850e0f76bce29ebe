/* SPDX-License-Identifier: Apache-2.0
 *
 * quarantine.c -- handles a replica with damaged data.  A running one first serves what is whole.
 * Once its group continues without its vote, its directory is moved aside and an empty replica
 * joins.
 *
 * A damaged replica that runs remains a member.  Its votes and acknowledgements stay valid; only
 * some bytes cannot be read.  As a leader it transfers its leadership, so that followers and
 * clients get these bytes from another replica.  The empty file groups/<id>/damaged keeps the
 * finding across a restart, after which the scrubber might need days to come to those bytes again.
 *
 * Nothing is deleted.  The directory is moved to groups/<id>.damaged-<n>, at most
 * REPLICA_DAMAGED_KEPT_MAX times for each group; after that an operator must remove one.  The empty
 * replica in its place must join, because the votes of the old one are unknown.  Its directory is
 * first made durable as groups/<id>.joining:
 *
 *     the crash came          | the restart finds          | and does
 *     before the first rename | <id>, perhaps <id>.joining | goes on with <id>
 *     between the two renames | <id>.joining alone         | the second rename
 *
 * So no restart ever finds an empty replica that believes it may vote.
 *
 * A disk that fails during the renames ends the process, like any failed write, because a power cut
 * may undo them.  The next start finds one of the states in the table and begins again.
 *
 * Locality: the shard; replica_directory_* where blocking is allowed.
 */
#include "replica/quarantine.h"

#include "base/assert.h"
#include "base/memory.h"
#include "base/path.h"
#include "base/trace.h"
#include "replica/manager.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#define DAMAGED_FILE "/damaged"

/* ---- Damage ---- */

struct damage_note {
    struct io_work work;
    struct replica_group *group;
    char path[REPLICA_PATH_SIZE];
    int result;
};

/* The file needs no sync: a power cut that undoes it is like one just before the damaged read. */
static void write_note(struct io_work *work)
{
    struct damage_note *note = container_of(work, struct damage_note, work);
    struct io_file *file = NULL;
    note->result = io_file_open(&file, note->path, IO_OPEN_CREATE);
    io_file_release(file);
}

static void note_written(struct io_work *work)
{
    struct damage_note *note = container_of(work, struct damage_note, work);
    struct replica_group *group = note->group;
    if (note->result < 0) {
        trace_warn("group %llu: a restart will forget its damage, because %s could not be made: %s",
                   (unsigned long long)group->id, note->path, strerror(-note->result));
    }
    memory_free(note);
    group->manager->works--;
    replica_group_unhold(group);
}

static void remember_damage(struct replica_group *group)
{
    struct damage_note *note = memory_allocate_zeroed(sizeof *note);
    note->work = (struct io_work){.run = write_note, .done = note_written};
    list_node_init(&note->work.node);
    note->group = group;
    replica_group_path(group->manager->options.data_directory, group->id, DAMAGED_FILE, note->path);
    replica_group_hold(group);
    group->manager->works++;
    io_work_submit(group->manager->loop, &note->work);
}

bool replica_directory_was_damaged(const char *data_directory, uint64_t raft_group_id)
{
    char path[REPLICA_PATH_SIZE];
    return io_path_exists(replica_group_path(data_directory, raft_group_id, DAMAGED_FILE, path));
}

static void set_damaged(struct replica_group *group, const char *reason)
{
    require(group->state == GROUP_RUNNING && !group->is_damaged);
    group->is_damaged = true;
    counter_add(&group->manager->stats.groups_damaged, 1);
    trace_error("group %llu: its data on this broker is damaged: %s", (unsigned long long)group->id,
                reason);
}

void replica_group_still_damaged(struct replica_group *group)
{
    set_damaged(group, "an earlier run found that, and left the file \"damaged\" in its directory");
}

void replica_group_damaged(struct replica_group *group, const char *reason)
{
    require(group->state == GROUP_RUNNING);
    counter_add(&group->manager->stats.corrupt_reads, 1);
    if (!group->is_damaged) {
        set_damaged(group, reason);
        remember_damage(group);
    }
    if (raft_role(group->raft) == RAFT_LEADER) {
        /* The transfer fails when no other voter is connected; the next damaged read tries again.
         */
        (void)replica_transfer_leadership(group, 0);
    }
}

void replica_group_report_damage(struct replica_group *group, const char *reason)
{
    if (group->state == GROUP_RUNNING) {
        replica_group_damaged(group, reason);
    }
}

bool replica_read_met_damage(int result)
{
    return result == -EBADMSG || result == -EIO; /* wrong bytes, or a medium that has lost them */
}

bool replica_group_is_damaged(struct replica_manager *manager, uint64_t raft_group_id)
{
    const struct replica_group *group = map_get(&manager->groups, raft_group_id);
    return group != NULL && ((group->state == GROUP_RUNNING && group->is_damaged) ||
                             (group->state == GROUP_FAILED && group->failure == REPLICA_DAMAGED));
}

bool replica_group_may_be_quarantined(struct replica_manager *manager, uint64_t raft_group_id)
{
    return replica_group_is_damaged(manager, raft_group_id) &&
           map_get(&manager->quarantine_failed, raft_group_id) == NULL;
}

bool replica_group_may_go_at_once(struct replica_manager *manager, uint64_t raft_group_id)
{
    const struct replica_group *group = map_get(&manager->groups, raft_group_id);
    return group != NULL && (group->divergence.is_found || group->is_outdated);
}

void replica_group_quarantine(struct replica_manager *manager, uint64_t raft_group_id,
                              const void *description, size_t description_length,
                              void (*done)(void *context, enum replica_result result),
                              void *context)
{
    require(description_length <= REPLICA_DESCRIPTION_BYTES_MAX);
    if (!replica_group_may_be_quarantined(manager, raft_group_id)) {
        replica_respond_stop(manager, done, context, REPLICA_NOT_RUNNING);
        return;
    }
    struct replica_group *group = map_get(&manager->groups, raft_group_id);
    ensure(group->successor == NULL && group->applier_type != NULL);
    struct replica_group_record *record = memory_allocate_zeroed(sizeof *record);
    record->cluster_id = manager->options.cluster_id;
    record->broker_id = manager->options.broker_id;
    record->raft_group_id = raft_group_id;
    record->placement = group->placement;
    record->join = true;
    memcpy(record->applier_name, group->applier_type->name, strlen(group->applier_type->name));
    record->description_length = description_length;
    memcpy(record->description, description, description_length);
    group->successor = record;
    replica_group_stop(manager, raft_group_id, false, done, context);
}

void replica_quarantine_ended(struct replica_group *group, enum replica_result result,
                              int disk_error)
{
    require(group->successor != NULL);
    struct replica_manager *manager = group->manager;
    require((result == REPLICA_DISK_FAILED) == (disk_error < 0));
    if (result == REPLICA_OK) {
        counter_add(&manager->stats.replicas_quarantined, 1);
        if (group->divergence.is_found) {
            replica_diverged_watch_start(&manager->diverged_watch);
        }
        return;
    }
    /* Further attempts would fail as well. */
    map_put(&manager->quarantine_failed, group->id, manager);
    if (disk_error < 0) {
        replica_manager_disk_failed(manager, disk_error);
    }
}

/* ---- On disk ---- */

/* Finds the first free name "groups/<id>.damaged-<n>".  Returns false when all are taken. */
static bool find_free_place(const char *data_directory, uint64_t raft_group_id, char *path)
{
    for (uint32_t n = 1; n <= REPLICA_DAMAGED_KEPT_MAX; n++) {
        char suffix[32];
        snprintf(suffix, sizeof suffix, "%s%u", REPLICA_DAMAGED_SUFFIX, n);
        if (!io_path_exists(replica_group_path(data_directory, raft_group_id, suffix, path))) {
            return true;
        }
    }
    return false;
}

static int sync_groups(const char *data_directory)
{
    char path[REPLICA_PATH_SIZE];
    snprintf(path, sizeof path, "%s/groups", data_directory);
    return io_directory_sync(path);
}

static int make_successor(const char *data_directory, const struct replica_group_record *record)
{
    require(record->join);
    char path[REPLICA_PATH_SIZE];
    replica_group_path(data_directory, record->raft_group_id, REPLICA_JOINING_SUFFIX, path);
    int result = io_directory_remove_tree(path); /* left by an interrupted attempt */
    struct io_file *file = NULL;
    if (result == 0) {
        result =
            replica_record_create_beside(data_directory, record, REPLICA_JOINING_SUFFIX, &file);
    }
    if (result == 0) {
        result = io_file_sync(file);
    }
    io_file_release(file);
    result = result < 0 ? result : io_directory_sync(path);
    return result < 0 ? result : sync_groups(data_directory);
}

/* Returns true when the directory belongs to another cluster or broker, and must not be moved. */
static bool is_foreign(const char *data_directory, const struct replica_group_record *record)
{
    struct replica_group_record found;
    int result;
    enum replica_record_state state =
        replica_record_read(data_directory, record->raft_group_id, &found, &result);
    return state == RECORD_WHOLE &&
           !replica_record_is_ours(&found, &record->cluster_id, record->broker_id,
                                   record->raft_group_id);
}

/* The successor takes over the entry in the commit checkpoint.  A failure here stops no repair,
 * because the directory itself may be what is damaged. */
static void keep_entry(const char *directory, const struct commit_checkpoint_entry *entry)
{
    char path[PATH_BYTES_MAX];
    uint8_t bytes[COMMIT_CHECKPOINT_ENTRY_BYTES];
    if (entry->raft_group_id != 0 && path_join(path, directory, COMMIT_CHECKPOINT_ASIDE_NAME)) {
        commit_checkpoint_entry_encode(entry, bytes);
        (void)io_path_replace(path, bytes, sizeof bytes);
    }
}

enum replica_result replica_directory_quarantine(const char *data_directory,
                                                 const struct replica_group_record *record,
                                                 const struct replica_divergence *divergence,
                                                 const struct commit_checkpoint_entry *last_entry,
                                                 int *disk_error)
{
    require(record->join && record->raft_group_id != 0);
    char path[REPLICA_PATH_SIZE];
    char aside[REPLICA_PATH_SIZE];
    char joining[REPLICA_PATH_SIZE];
    unsigned long long raft_group_id = record->raft_group_id;
    *disk_error = 0;
    if (is_foreign(data_directory, record)) {
        return REPLICA_FOREIGN;
    }
    if (divergence->is_found) {
        replica_diverged_free_path(data_directory, record->raft_group_id, divergence->offset,
                                   aside);
    } else if (!find_free_place(data_directory, record->raft_group_id, aside)) {
        trace_error("group %llu: not repaired, because %d damaged directories of it exist already: "
                    "remove one of groups/%llu" REPLICA_DAMAGED_SUFFIX "* and restart the broker",
                    raft_group_id, REPLICA_DAMAGED_KEPT_MAX, raft_group_id);
        return REPLICA_DAMAGED;
    }
    replica_group_path(data_directory, record->raft_group_id, "", path);
    replica_group_path(data_directory, record->raft_group_id, REPLICA_JOINING_SUFFIX, joining);
    bool is_there = io_path_exists(path);
    if (is_there) {
        keep_entry(path, last_entry);
    }
    int result = make_successor(data_directory, record);
    result = result < 0 || !is_there ? result : io_path_rename(path, aside);
    result = result < 0 ? result : io_path_rename(joining, path);
    result = result < 0 ? result : sync_groups(data_directory);
    if (result < 0) {
        trace_error("group %llu: its damaged directory could not be moved aside: %s", raft_group_id,
                    strerror(-result));
        *disk_error = result;
        return REPLICA_DISK_FAILED;
    }
    if (is_there) {
        trace_warn("group %llu: its directory is now %s; an empty replica joins in its place",
                   raft_group_id, aside);
    }
    return REPLICA_OK;
}

int replica_directory_finish_quarantine(const char *data_directory, uint64_t raft_group_id)
{
    char path[REPLICA_PATH_SIZE];
    char joining[REPLICA_PATH_SIZE];
    replica_group_path(data_directory, raft_group_id, "", path);
    replica_group_path(data_directory, raft_group_id, REPLICA_JOINING_SUFFIX, joining);
    if (io_path_exists(path) || !io_path_exists(joining)) {
        return 0;
    }
    int result = io_path_rename(joining, path);
    return result < 0 ? result : sync_groups(data_directory);
}
