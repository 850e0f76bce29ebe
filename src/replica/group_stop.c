/* SPDX-License-Identifier: Apache-2.0
 *
 * group_stop.c -- stops, deletes or quarantines a group, in these steps:
 * 1. The group leaves RUNNING at once.
 * 2. At the end of the turn it leaves service (replica_group_retire).
 * 3. For a deletion, the tombstone becomes durable.
 * 4. The last hold ends.
 * 5. The worker thread writes a snapshot, closes the log, and for a deletion removes the
 * directory.
 * 6. The group is gone, and the requests are answered.
 */
#include "base/assert.h"
#include "base/memory.h"
#include "base/trace.h"
#include "log/compaction/compaction.h"
#include "replica/manager.h"
#include "replica/quarantine.h"

#include <stdio.h>
#include <string.h>

/* With fewer bytes, applying them again at the next start takes no longer than a snapshot now. */
#define STOP_SNAPSHOT_BYTES (1u << 20)

/* ---- The request ---- */

static void add_waiter(struct replica_group *group,
                       void (*done)(void *context, enum replica_result result), void *context)
{
    struct replica_stop_waiter *waiter = memory_allocate_zeroed(sizeof *waiter);
    waiter->done = done;
    waiter->context = context;
    list_node_init(&waiter->node);
    list_append(&group->stop_waiters, &waiter->node);
}

/* Returns the reason why the group cannot be stopped with this floor, or REPLICA_OK. */
static enum replica_result check_stop(const struct replica_group *group, uint32_t floor)
{
    if (group->state == GROUP_DELETING) {
        return floor > group->floor ? REPLICA_BUSY : REPLICA_OK;
    }
    return floor > 0 && group->placement >= floor ? REPLICA_SUPERSEDED : REPLICA_OK;
}

/* floor is 0 to keep the data, else the floor of the tombstone. */
static void stop(struct replica_manager *manager, uint64_t raft_group_id, uint32_t floor,
                 void (*done)(void *context, enum replica_result result), void *context)
{
    require(done != NULL);
    struct replica_group *group = map_get(&manager->groups, raft_group_id);
    uint32_t old_floor = replica_tombstones_floor(&manager->tombstones, raft_group_id);
    enum replica_result result = group != NULL ? check_stop(group, floor) : REPLICA_OK;
    if (raft_group_id == 0) {
        replica_respond_stop(manager, done, context, REPLICA_INVALID_GROUP_ID);
    } else if (result != REPLICA_OK) {
        replica_respond_stop(manager, done, context, result);
    } else if (group != NULL) {
        add_waiter(group, done, context);
        replica_group_begin_stop(group, floor);
    } else if (floor == 0) {
        replica_respond_stop(manager, done, context,
                             old_floor > 0 ? REPLICA_DELETED : REPLICA_NOT_RUNNING);
    } else if (floor <= old_floor) {
        commit_checkpoint_forget(manager->checkpoint, raft_group_id);
        replica_respond_stop(manager, done, context,
                             REPLICA_OK); /* deleted before: the same response again */
    } else if (manager->is_stopping && !manager->is_transferring) {
        /* The tombstone's flush would outlast the stop.  The next start removes the replica. */
        replica_respond_stop(manager, done, context, REPLICA_BUSY);
    } else {
        group = replica_group_new(manager, raft_group_id, NULL);
        add_waiter(group, done, context);
        replica_group_begin_stop(group, floor);
    }
}

void replica_group_stop(struct replica_manager *manager, uint64_t raft_group_id, bool delete_data,
                        void (*done)(void *context, enum replica_result result), void *context)
{
    stop(manager, raft_group_id, delete_data ? REPLICA_PLACEMENT_NONE : 0, done, context);
}

void replica_group_remove(struct replica_manager *manager, uint64_t raft_group_id,
                          uint32_t placement,
                          void (*done)(void *context, enum replica_result result), void *context)
{
    require(placement < REPLICA_PLACEMENT_NONE);
    stop(manager, raft_group_id, placement + 1, done, context);
}

static void begin_tombstone(struct replica_group *group)
{
    require(group->state == GROUP_DELETING && group->floor > group->placement);
    require(!group->is_tombstone_due);
    struct replica_manager *manager = group->manager;
    list_remove(&group->close_node); /* a waiting close comes after the tombstone */
    if (!group->is_closing_on_worker) {
        group->is_closing = false;
    }
    group->is_tombstone_due = true;
    replica_tombstones_add(&manager->tombstones, group->id, group->floor);
    list_append(&manager->tombstones_waiting, &group->close_node);
    replica_manager_wake(manager);
}

void replica_group_begin_stop(struct replica_group *group, uint32_t floor)
{
    require(group->state != GROUP_GONE);
    enum replica_group_state from = group->state;
    bool delete_data = floor > 0;
    if (from == GROUP_DELETING || (from == GROUP_STOPPING && !delete_data)) {
        return; /* already stopping */
    }
    replica_group_move(group, delete_data ? GROUP_DELETING : GROUP_STOPPING);
    if (delete_data) {
        group->floor = floor;
        begin_tombstone(group);
    }
    if (from == GROUP_RUNNING) {
        replica_group_begin_retire(group);
    } else if (group->holds == 0) {
        replica_group_released(group);
    }
}

void replica_group_resume_deletion(struct replica_manager *manager, uint64_t raft_group_id)
{
    if (map_get(&manager->groups, raft_group_id) != NULL) {
        return;
    }
    struct replica_group *group = replica_group_new(manager, raft_group_id, NULL);
    group->floor = replica_tombstones_floor(&manager->tombstones, raft_group_id);
    require(group->floor > 0);
    replica_group_move(group, GROUP_DELETING);
    replica_group_released(group);
}

/* ---- Out of service ---- */

void replica_group_begin_retire(struct replica_group *group)
{
    require(group->state != GROUP_RUNNING);
    if (group->log != NULL) {
        log_compaction_cancel(group->log);
    }
    list_remove(&group->dirty_node);
    list_remove(&group->due_node);
    list_remove(&group->apply_node);
    list_append(&group->manager->retiring, &group->apply_node);
    replica_group_hold(group);
    replica_manager_wake(group->manager);
}

void replica_group_retire(struct replica_group *group)
{
    require(group->holds > 0);
    require(group->state != GROUP_RUNNING && !list_is_linked(&group->apply_node));
    replica_sends_forget(group);
    send_window_recount(group);
    list_remove(&group->room_node);
    replica_transfers_end(group);
    replica_install_drop(group);
    replica_barriers_fail(group);
    replica_apply_end(group);
    replica_group_unhold(group);
}

/* ---- Tombstones ---- */

void replica_stop_tombstones_saved(struct replica_manager *manager, int result)
{
    struct list_node *node;
    while ((node = list_take_first(&manager->tombstones_writing)) != NULL) {
        struct replica_group *group = container_of(node, struct replica_group, close_node);
        ensure(group->state == GROUP_DELETING && group->is_tombstone_due);
        group->is_tombstone_due = false;
        if (result < 0) {
            group->tombstone_has_failed = true;
        }
        if (group->holds == 0) {
            replica_group_released(group);
        }
    }
    replica_manager_wake(manager);
}

/* ---- Closing ---- */

void replica_group_released(struct replica_group *group)
{
    require(group->state == GROUP_STOPPING || group->state == GROUP_DELETING);
    require(group->holds == 0);
    if (group->is_tombstone_due || group->is_closing) {
        return;
    }
    ensure(!list_is_linked(&group->close_node));
    group->is_closing = true;
    list_append(&group->manager->closes_waiting, &group->close_node);
    replica_manager_wake(group->manager);
}

/* Returns true when the stop of the manager takes too long.  The rest is then left as a crash would
 * leave it.  Each flush asks again, because a single one may take longer than all others. */
static bool is_hurried(const struct replica_close *close)
{
    return close->hurry_from_ns != 0 && io_clock_ns(close->manager->loop) >= close->hurry_from_ns;
}

struct replica_close *replica_close_new(struct replica_group *group)
{
    require(group->holds == 0 && group->is_closing && !group->is_tombstone_due);
    struct replica_close *close = memory_allocate_zeroed(sizeof *close);
    close->manager = group->manager;
    close->group = group;
    close->is_delete = group->state == GROUP_DELETING && !group->tombstone_has_failed;
    close->result = group->tombstone_has_failed ? REPLICA_DISK_FAILED : REPLICA_OK;
    list_node_init(&close->node);
    group->is_closing_on_worker = true;
    close->successor = group->state == GROUP_STOPPING ? group->successor : NULL;
    close->hurry_from_ns = group->manager->hurry_from_ns;
    if (group->state == GROUP_STOPPING && group->failure == REPLICA_OK && !group->is_damaged &&
        !is_hurried(close) && group->bytes_since_snapshot >= STOP_SNAPSHOT_BYTES &&
        replica_snapshot_is_useful(group)) {
        replica_snapshot_take(group, &close->snapshot);
    }
    /* The turn calls the core of each group in these lists. */
    ensure(!list_is_linked(&group->dirty_node) && !list_is_linked(&group->due_node));
    commit_checkpoint_detach(group);
    const struct commit_checkpoint_entry *entry =
        commit_checkpoint_find(group->manager->checkpoint, group->id);
    if (close->successor != NULL && entry != NULL) {
        close->last_entry = *entry;
    }
    raft_free(group->raft);
    group->raft = NULL;
    close->log = group->log;
    group->log = NULL;
    if (close->log != NULL) {
        replica_scrubber_leave(&group->manager->scrubber, group);
        log_detach(close->log);
    }
    return close;
}

static void set_aside(struct replica_close *close)
{
    require(close->is_delete && close->group->floor > 0);
    const struct replica_manager_options *options = &close->manager->options;
    uint64_t raft_group_id = close->group->id;
    struct replica_group_record record;
    enum replica_record_state state =
        replica_record_read(options->data_directory, raft_group_id, &record, &close->error);
    if (state == RECORD_WHOLE &&
        !replica_record_is_ours(&record, &options->cluster_id, options->broker_id, raft_group_id)) {
        close->result = REPLICA_FOREIGN;
        return;
    }
    if (state == RECORD_WHOLE && record.placement >= close->group->floor) {
        close->result = REPLICA_SUPERSEDED;
        return;
    }
    close->error =
        replica_directory_set_aside(options->data_directory, raft_group_id, &close->is_aside);
    close->result = close->error < 0 ? REPLICA_DISK_FAILED : REPLICA_OK;
}

/* Removes the renamed directories after one sync for all.  Without the sync a power cut could bring
 * back an old name with only a part of its files. */
static void remove_aside(struct list *closes)
{
    bool is_synced = false;
    int result = 0;
    list_for_each(closes, node)
    {
        struct replica_close *close = container_of(node, struct replica_close, node);
        const char *data_directory = close->manager->options.data_directory;
        if (!close->is_aside) {
            continue;
        }
        ensure(close->is_delete);
        if (!is_synced) {
            result = replica_directories_sync(data_directory);
            is_synced = true;
        }
        close->error =
            result < 0 ? result : replica_directory_remove_aside(data_directory, close->group->id);
        close->result = close->error < 0 ? REPLICA_DISK_FAILED : REPLICA_OK;
    }
}

static void close_log(struct replica_close *close)
{
    if (close->log == NULL) {
        return;
    }
    if (close->is_delete || is_hurried(close)) {
        log_abandon(close->log);
    } else {
        log_close(close->log);
    }
    /* Connections may still send from the files, whose names can change from now on. */
    char path[REPLICA_PATH_SIZE];
    replica_group_path(close->manager->options.data_directory, close->group->id, "/", path);
    io_file_pool_keep(close->manager->files, path, IO_KEEP_IF_ROOM);
}

static void write_snapshot(struct replica_close *close)
{
    require(close->snapshot.envelope != NULL);
    char path[REPLICA_PATH_SIZE];
    const struct replica_snapshot_place *place = &close->snapshot.place;
    replica_group_path(close->manager->options.data_directory, close->group->id, "", path);
    close->error =
        log_snapshot_write(path, place->index, place->term, place->next_offset,
                           close->snapshot.envelope->data, close->snapshot.envelope->length_bytes);
}

static void run(void *item)
{
    struct replica_close *close = item;
    ensure(close->successor == NULL || !close->is_delete);
    if (close->snapshot.envelope != NULL && !is_hurried(close)) {
        write_snapshot(close);
    }
    close_log(close);
    /* After a hurried stop, the tombstone lets the next start finish a deletion. */
    if (close->is_delete && !is_hurried(close)) {
        set_aside(close);
    } else if (close->successor != NULL) {
        close->result = replica_directory_quarantine(close->manager->options.data_directory,
                                                     close->successor, &close->group->divergence,
                                                     &close->last_entry, &close->quarantine_error);
    }
}

void replica_closes_run(struct list *closes)
{
    void *items[REPLICA_OPEN_BULK];
    uint32_t count = 0;
    list_for_each(closes, node)
    {
        ensure(count < REPLICA_OPEN_BULK);
        items[count++] = container_of(node, struct replica_close, node);
    }
    io_run_side_by_side(run, items, count);
    remove_aside(closes);
}

static void answer_waiters(struct replica_group *group, enum replica_result result)
{
    require(group->state == GROUP_GONE);
    struct list_node *node;
    while ((node = list_take_first(&group->stop_waiters)) != NULL) {
        struct replica_stop_waiter *waiter = container_of(node, struct replica_stop_waiter, node);
        replica_respond_stop(group->manager, waiter->done, waiter->context, result);
        memory_free(waiter);
    }
}

void replica_close_done(struct replica_close *close)
{
    require(close->group->is_closing_on_worker && close->group->holds == 0);
    struct replica_group *group = close->group;
    bool was_quarantine = close->successor != NULL;
    bool was_delete = close->is_delete || (!was_quarantine && close->result == REPLICA_DISK_FAILED);
    enum replica_result result = close->result;
    int quarantine_error = close->quarantine_error;
    if (close->error < 0) {
        trace_error("group %llu: its files could not be closed: %s", (unsigned long long)group->id,
                    strerror(-close->error));
    }
    replica_snapshot_release(&close->snapshot);
    memory_free(close);
    group->is_closing = false;
    group->is_closing_on_worker = false;
    if (was_quarantine) {
        replica_quarantine_ended(group, result, quarantine_error);
    }
    if (group->state == GROUP_DELETING && !was_delete) {
        replica_group_released(group); /* a request to delete came during the close */
        return;
    }
    if (was_delete && result == REPLICA_OK) {
        commit_checkpoint_forget(group->manager->checkpoint, group->id);
    }
    replica_group_move(group, GROUP_GONE);
    answer_waiters(group, result);
    replica_group_free(group);
}
