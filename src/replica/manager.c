/* SPDX-License-Identifier: Apache-2.0
 *
 * manager.c -- creates, stops and frees the manager, finds groups, and scans the disk.
 */
#include "replica/manager.h"

#include "base/array.h"
#include "base/assert.h"
#include "base/divisor.h"
#include "base/memory.h"
#include "base/trace.h"
#include "replica/back_pressure.h"
#include "replica/group_vote.h"
#include "replica/quarantine.h"
#include "replica/turn.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Time for which a stopping manager waits for its transfers of leadership. */
#define TRANSFER_NS 1000000000ull
/* Time in which it then closes groups with their last writes; docker and others kill after 10 s. */
#define GOOD_ORDER_NS 3000000000ull

static void tombstones_saved(void *owner, int result)
{
    struct replica_manager *manager = owner;
    require(result <= 0);
    if (result < 0) {
        replica_manager_disk_failed(manager, result);
    }
    replica_stop_tombstones_saved(manager, result);
}

/* Creates groups/ and tombstones/ and reads all tombstones. */
static bool open_directories(struct replica_manager *manager, char *error, size_t error_size)
{
    char path[REPLICA_PATH_SIZE];
    snprintf(path, sizeof path, "%s/groups", manager->options.data_directory);
    int result = io_directory_make(path);
    result = result < 0 ? result : io_directory_sync(manager->options.data_directory);
    if (result < 0) {
        snprintf(error, error_size, "%s: %s", path, strerror(-result));
        return false;
    }
    snprintf(path, sizeof path, "%s/tombstones", manager->options.data_directory);
    struct replica_tombstones_options options = {.loop = manager->loop,
                                                 .directory = path,
                                                 .data_directory = manager->options.data_directory,
                                                 .shard = manager->shard,
                                                 .broker_id = manager->options.broker_id,
                                                 .cluster_id = manager->options.cluster_id,
                                                 .saved = tombstones_saved,
                                                 .owner = manager};
    return replica_tombstones_open(&manager->tombstones, &options, error, error_size) &&
           io_directory_sync(manager->options.data_directory) == 0;
}

static void init_lists(struct replica_manager *manager)
{
    struct list *lists[] = {&manager->dirty,
                            &manager->applying,
                            &manager->responses,
                            &manager->decided_barriers,
                            &manager->spare_sends,
                            &manager->learner_sends,
                            &manager->retiring,
                            &manager->installing,
                            &manager->opens_waiting,
                            &manager->closes_waiting,
                            &manager->tombstones_waiting,
                            &manager->tombstones_writing,
                            &manager->open_close.opens,
                            &manager->open_close.closes};
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        list_init(lists[i]);
    }
}

struct replica_manager *replica_manager_new(const struct replica_manager_options *options,
                                            char *error, size_t error_size)
{
    require(options->shard != NULL && options->broker_id != 0 && error_size > 0);
    require(options->heartbeat_ms >= 10 && options->election_ms > 2 * options->heartbeat_ms);
    struct replica_manager *manager = memory_allocate_zeroed(sizeof *manager);
    manager->options = *options;
    manager->loop = shard_loop(options->shard);
    manager->shard = shard_id(options->shard);
    manager->shard_count = shard_count(options->shard);
    error[0] = '\0';
    if (!open_directories(manager, error, error_size)) {
        memory_free(manager);
        return NULL;
    }
    int result = commit_checkpoint_new(&manager->checkpoint, manager);
    if (result != 0) {
        snprintf(error, error_size, "cannot read or write %s/" COMMIT_CHECKPOINT_NAME ": %s",
                 options->data_directory, strerror(-result));
        replica_tombstones_close(&manager->tombstones);
        memory_free(manager);
        return NULL;
    }
    map_init(&manager->groups);
    map_init(&manager->peers);
    map_init(&manager->quarantine_failed);
    init_lists(manager);
    replica_frame_reader_init(&manager->reader);
    manager->stream = log_stream_new(manager->loop);
    if (manager->options.disk_costs != NULL) {
        log_stream_set_costs(manager->stream, manager->options.disk_costs);
    }
    back_pressure_begin(manager);
    replica_open_files_begin(manager);
    replica_turn_begin(manager);
    replica_snapshot_budget_begin(manager);
    replica_diverged_watch_init(&manager->diverged_watch, manager);
    replica_scrubber_start(&manager->scrubber, manager);
    return manager;
}

void replica_manager_free(struct replica_manager *manager)
{
    require(manager->groups.count == 0 && manager->works == 0);
    require(list_is_empty(&manager->responses) && list_is_empty(&manager->decided_barriers));
    replica_diverged_watch_stop(&manager->diverged_watch);
    replica_scrubber_free(&manager->scrubber);
    replica_snapshot_budget_end(manager);
    replica_turn_end(manager);
    replica_peers_free(manager);
    replica_sends_free(manager);
    commit_checkpoint_free(manager->checkpoint);
    replica_tombstones_close(&manager->tombstones);
    replica_frame_reader_free(&manager->reader);
    log_stream_free(manager->stream);
    io_file_pool_release(manager->files);
    map_free(&manager->groups);
    map_free(&manager->peers);
    memory_free(manager->peers_all);
    map_free(&manager->quarantine_failed);
    memory_free(manager->writes);
    memory_free(manager->sends);
    memory_free(manager->snapshots);
    memory_free(manager->changed);
    memory_free(manager);
}

uint64_t replica_now_ticks(const struct replica_manager *manager)
{
    return io_now_ns(manager->loop) / REPLICA_TICK_NS;
}

void replica_manager_disk_failed(struct replica_manager *manager, int result)
{
    require(result < 0);
    if (manager->has_disk_failed) {
        return;
    }
    manager->has_disk_failed = true;
    trace_error("the disk failed: %s", strerror(-result));
    if (manager->options.disk_failed != NULL) {
        manager->options.disk_failed(manager->options.owner, result);
    }
}

void replica_manager_refuse_data(struct replica_manager *manager, bool refuses)
{
    manager->refuses_data = refuses;
    log_stream_spare_disk(manager->stream, refuses);
}

void replica_manager_recycle_segments(struct replica_manager *manager, uint64_t recycle_ms)
{
    log_stream_recycle(manager->stream, recycle_ms);
}

void replica_manager_advance_ages(struct replica_manager *manager, uint64_t lead_ms)
{
    log_stream_advance_ages(manager->stream, lead_ms * NS_PER_MS);
}

void replica_manager_allow_reserve(struct replica_manager *manager, uint64_t bytes)
{
    manager->reserve_bytes = bytes;
}

void replica_manager_defer_campaigns(struct replica_manager *manager, bool defers)
{
    manager->defers_campaigns = defers;
}

/* ---- Groups ---- */

uint32_t replica_shard_stride(uint32_t shard_count, uint32_t other_shard_count)
{
    return greatest_common_divisor(shard_count, other_shard_count);
}

uint32_t replica_shard_of_group(uint64_t raft_group_id, uint32_t shard_count)
{
    require(shard_count > 0);
    /* Group ids begin with 1, so group 1, the controller, is always on shard 0. */
    return (uint32_t)((raft_group_id - 1) % shard_count);
}

static struct replica_group *running(struct replica_group *group)
{
    return group != NULL && group->state == GROUP_RUNNING ? group : NULL;
}

struct replica_group *replica_group_find(struct replica_manager *manager, uint64_t raft_group_id)
{
    return running(map_get(&manager->groups, raft_group_id));
}

bool replica_group_is_running(struct replica_manager *manager, uint64_t raft_group_id)
{
    return replica_group_find(manager, raft_group_id) != NULL;
}

const char *replica_group_state_text(struct replica_manager *manager, uint64_t raft_group_id)
{
    const struct replica_group *group = map_get(&manager->groups, raft_group_id);
    if (group != NULL) {
        return replica_group_state_name(group->state);
    }
    return replica_tombstones_floor(&manager->tombstones, raft_group_id) > 0 ? "tombstoned"
                                                                             : "absent";
}

static struct replica_group *next_in(struct replica_manager *manager, size_t *position,
                                     enum replica_group_state state)
{
    struct replica_group *group;
    while ((group = map_next(&manager->groups, position)) != NULL) {
        if (group->state == state) {
            return group;
        }
    }
    return NULL;
}

struct replica_group *replica_group_next(struct replica_manager *manager, size_t *position)
{
    return next_in(manager, position, GROUP_RUNNING);
}

struct replica_group *replica_group_next_failed(struct replica_manager *manager, size_t *position)
{
    return next_in(manager, position, GROUP_FAILED);
}

uint64_t replica_next_unopened(struct replica_manager *manager, size_t *position)
{
    const struct commit_checkpoint_entry *entry;
    while ((entry = commit_checkpoint_next(manager->checkpoint, position)) != NULL) {
        if (map_get(&manager->groups, entry->raft_group_id) == NULL) {
            return entry->raft_group_id;
        }
    }
    return 0;
}

const struct replica_stats *replica_stats(const struct replica_manager *manager)
{
    return &manager->stats;
}

const struct log_stream_stats *replica_log_stats(const struct replica_manager *manager)
{
    return log_stream_stats(manager->stream);
}

uint64_t replica_flush_waits_ns(const struct replica_manager *manager)
{
    return log_stream_waits_ns(manager->stream);
}

/* ---- Scan ---- */

#define SCANNED_AT_ONCE 256

struct scan {
    struct replica_manager *manager;
    uint64_t *ids;
    size_t count;
    size_t capacity;
    uint32_t deletions;
};

/* Notes the id in "<id>", "<id>.deleted" and "<id>.joining", if this shard hosts the group.  An id
 * with two of these names is noted twice. */
static bool note_directory(const char *name, void *context)
{
    struct scan *scan = context;
    char *end = NULL;
    uint64_t raft_group_id = strtoull(name, &end, 10);
    bool is_ours =
        end != name && name[0] >= '1' && name[0] <= '9' &&
        (*end == '\0' || strcmp(end, ".deleted") == 0 || strcmp(end, REPLICA_JOINING_SUFFIX) == 0);
    bool is_aside =
        end != name && strncmp(end, REPLICA_DAMAGED_SUFFIX, strlen(REPLICA_DAMAGED_SUFFIX)) == 0;
    if (is_aside) {
        return true;
    }
    if (end != name &&
        strncmp(end, REPLICA_DIVERGED_SUFFIX, strlen(REPLICA_DIVERGED_SUFFIX)) == 0) {
        replica_diverged_watch_start(&scan->manager->diverged_watch);
        return true;
    }
    if (!is_ours) {
        trace_warn("groups/%s is not a group's directory and was left alone", name);
        return true;
    }
    if (replica_shard_of_group(raft_group_id, scan->manager->shard_count) != scan->manager->shard) {
        return true;
    }
    array_reserve(scan->ids, scan->capacity, scan->count + 1);
    scan->ids[scan->count++] = raft_group_id;
    return true;
}

static bool is_ours(const struct replica_manager *manager,
                    const struct replica_group_record *record, uint64_t raft_group_id)
{
    return replica_record_is_ours(record, &manager->options.cluster_id, manager->options.broker_id,
                                  raft_group_id);
}

/* Returns true when a tombstone covers the replica in the directory, or the remains of a deletion.
 */
static bool is_dead(const struct replica_manager *manager, uint64_t raft_group_id,
                    enum replica_record_state state, const struct replica_group_record *record)
{
    uint32_t floor = replica_tombstones_floor(&manager->tombstones, raft_group_id);
    if (state == RECORD_WHOLE) {
        return record->placement < floor;
    }
    /* An unreadable record may belong to a later placement. */
    return floor == REPLICA_PLACEMENT_NONE || (state == RECORD_ABSENT && floor > 0);
}

static void finish_deletion(struct replica_manager *manager, uint64_t raft_group_id,
                            enum replica_record_state state,
                            const struct replica_group_record *record)
{
    require(replica_tombstones_floor(&manager->tombstones, raft_group_id) > 0);
    if (state == RECORD_WHOLE && !is_ours(manager, record, raft_group_id)) {
        trace_error(
            "group %llu: deleted here, but its directory belongs to another cluster or broker",
            (unsigned long long)raft_group_id);
        return;
    }
    int result = replica_directory_delete(manager->options.data_directory, raft_group_id);
    if (result < 0) {
        trace_error("group %llu: its deletion could not be finished: %s",
                    (unsigned long long)raft_group_id, strerror(-result));
    } else {
        trace_info("group %llu: finished a deletion that a crash interrupted",
                   (unsigned long long)raft_group_id);
    }
}

/* The record of one directory.  Many are read side by side, because a cold disk answers slowly. */
struct scanned {
    const char *data_directory;
    uint64_t raft_group_id;
    enum replica_record_state state;
    int result;
    struct replica_group_record record;
};

static void read_record(void *item)
{
    struct scanned *found = item;
    found->state = replica_record_find(found->data_directory, found->raft_group_id, &found->record,
                                       &found->result);
}

/* Reads the records of the next ids, each id once, and returns their number. */
static uint32_t read_records(const struct scan *scan, size_t *next, struct scanned *found)
{
    void *items[SCANNED_AT_ONCE];
    uint32_t count = 0;
    for (; *next < scan->count && count < SCANNED_AT_ONCE; (*next)++) {
        if (*next == 0 || scan->ids[*next] != scan->ids[*next - 1]) {
            found[count].data_directory = scan->manager->options.data_directory;
            found[count].raft_group_id = scan->ids[*next];
            items[count] = &found[count];
            count++;
        }
    }
    io_run_side_by_side(read_record, items, count);
    return count;
}

static void scan_group(struct scan *scan, const struct scanned *found,
                       void (*visit)(uint64_t raft_group_id, const uint8_t *description,
                                     size_t description_length, void *context),
                       void *context)
{
    uint64_t raft_group_id = found->raft_group_id;
    require(raft_group_id != 0);
    static const struct log_options log_options = {
        .segment_bytes = 1u << 30, .segment_ms = UINT32_MAX, .index_interval_bytes = 4096};
    struct replica_manager *manager = scan->manager;
    const struct replica_group_record *record = &found->record;
    enum replica_record_state state = found->state;
    if (is_dead(manager, raft_group_id, state, record)) {
        if (scan->deletions++ < REPLICA_OPEN_CLOSE_BATCH) {
            finish_deletion(manager, raft_group_id, state, record);
        } else {
            replica_group_resume_deletion(manager,
                                          raft_group_id); /* the start does not wait for more */
        }
        return;
    }
    switch (state) {
    case RECORD_WHOLE:
        visit(raft_group_id, record->description, record->description_length, context);
        break;
    case RECORD_ABSENT: /* <id>.deleted without a tombstone was not created here */
        trace_warn("groups/%llu.deleted has no tombstone and was left alone",
                   (unsigned long long)raft_group_id);
        break;
    case RECORD_INCOMPLETE:
        if (commit_checkpoint_find(manager->checkpoint, raft_group_id) == NULL) {
            (void)replica_directory_remove_incomplete(manager->options.data_directory,
                                                      raft_group_id, manager->stream, &log_options);
        } /* else the replica has run, and its start reports the damage */
        break;
    case RECORD_DAMAGED:
        commit_checkpoint_note_damaged(manager->checkpoint, raft_group_id);
        trace_error("group %llu: its file \"group\" is damaged; the directory stays",
                    (unsigned long long)raft_group_id);
        break;
    case RECORD_UNREADABLE:
        trace_error("group %llu: its file \"group\" cannot be read: %s",
                    (unsigned long long)raft_group_id, strerror(-found->result));
        break;
    }
}

static int compare_ids(const void *left, const void *right)
{
    uint64_t a = *(const uint64_t *)left;
    uint64_t b = *(const uint64_t *)right;
    return a < b ? -1 : a > b;
}

void replica_manager_scan(struct replica_manager *manager,
                          void (*visit)(uint64_t raft_group_id, const uint8_t *description,
                                        size_t description_length, void *context),
                          void *context)
{
    require(!manager->open_close.is_running); /* a half created directory would be removed */
    char path[REPLICA_PATH_SIZE];
    snprintf(path, sizeof path, "%s/groups", manager->options.data_directory);
    struct scan scan = {.manager = manager};
    int result = io_directory_list(path, note_directory, &scan);
    if (result < 0) {
        trace_error("%s: %s", path, strerror(-result));
    }
    /* Brokers that start together thus open the replicas of a group at about the same time. */
    if (scan.count > 1) {
        qsort(scan.ids, scan.count, sizeof scan.ids[0], compare_ids);
    }
    struct scanned *found = memory_allocate(SCANNED_AT_ONCE * sizeof *found);
    for (size_t next = 0; next < scan.count;) {
        uint32_t count = read_records(&scan, &next, found);
        for (uint32_t i = 0; i < count; i++) {
            scan_group(&scan, &found[i], visit, context);
        }
    }
    memory_free(found);
    memory_free(scan.ids);
}

/* ---- Stopping everything ---- */

/* Returns true when another voter, who could lead instead, is connected. */
static bool can_transfer(struct replica_group *group)
{
    require(group->state == GROUP_RUNNING);
    const struct raft_membership *membership = raft_membership(group->raft);
    for (uint32_t i = 0; i < membership->voter_count; i++) {
        const struct replica_peer *peer = replica_peer_find(group->manager, membership->voters[i]);
        if (peer != NULL && peer->stream != NULL) {
            return true;
        }
    }
    return false;
}

static bool leads_something(struct replica_manager *manager)
{
    size_t position = 0;
    struct replica_group *group;
    while ((group = replica_group_next(manager, &position)) != NULL) {
        if (raft_role(group->raft) == RAFT_LEADER && can_transfer(group)) {
            return true;
        }
    }
    return false;
}

static void ignore_result(void *context, enum replica_result result)
{
    (void)context;
    (void)result;
}

static void stop_groups(struct replica_manager *manager)
{
    require(manager->is_stopping && manager->is_transferring);
    manager->is_transferring = false;
    manager->hurry_from_ns = io_now_ns(manager->loop) + GOOD_ORDER_NS;
    io_timer_start(manager->loop, &manager->stop_timer, manager->hurry_from_ns);
    size_t position = 0;
    struct replica_group *group;
    while ((group = map_next(&manager->groups, &position)) != NULL) {
        if (group->state != GROUP_STOPPING && group->state != GROUP_DELETING) {
            replica_group_stop(manager, group->id, false, ignore_result, NULL);
        }
    }
    replica_manager_wake(manager);
}

/* Returns true when the write-ahead stream has ended.  A group that is still being opened has no
 * bytes in it. */
static bool end_write_ahead(struct replica_manager *manager)
{
    return log_stream_end_wal(manager->stream, io_now_ns(manager->loop) >= manager->hurry_from_ns);
}

static void stop_step_timed_out(struct io_timer *timer)
{
    struct replica_manager *manager = container_of(timer, struct replica_manager, stop_timer);
    if (manager->is_transferring) {
        stop_groups(manager);
    } else {
        (void)end_write_ahead(manager);
    }
}

void replica_manager_stop(struct replica_manager *manager, void (*done)(void *context),
                          void *context)
{
    require(!manager->is_stopping && done != NULL);
    manager->is_stopping = true;
    replica_diverged_watch_stop(&manager->diverged_watch);
    replica_scrubber_stop(&manager->scrubber);
    manager->is_transferring = true;
    manager->stop_done = done;
    manager->stop_context = context;
    size_t position = 0;
    struct replica_group *group;
    while ((group = replica_group_next(manager, &position)) != NULL) {
        if (raft_role(group->raft) == RAFT_LEADER) {
            (void)replica_transfer_leadership(group, 0);
        }
    }
    io_timer_init(&manager->stop_timer, stop_step_timed_out);
    io_timer_start(manager->loop, &manager->stop_timer, io_now_ns(manager->loop) + TRANSFER_NS);
    replica_manager_wake(manager);
}

void replica_manager_stop_progress(struct replica_manager *manager)
{
    if (!manager->is_stopping) {
        return;
    }
    if (manager->is_transferring) {
        if (leads_something(manager)) {
            return;
        }
        stop_groups(manager);
    }
    ensure(!manager->is_transferring);
    bool is_idle = end_write_ahead(manager) && manager->groups.count == 0 && manager->works == 0 &&
                   list_is_empty(&manager->responses) &&
                   !replica_tombstones_are_busy(&manager->tombstones) &&
                   commit_checkpoint_finish(manager->checkpoint);
    if (is_idle && manager->stop_done != NULL) {
        void (*done)(void *context) = manager->stop_done;
        manager->stop_done = NULL;
        io_timer_stop(manager->loop, &manager->stop_timer);
        done(manager->stop_context);
    }
}
