/* SPDX-License-Identifier: Apache-2.0
 *
 * diverged.c -- stops a replica that has diverged from its group, and watches the directories that
 * such replicas leave (diverged.h).
 */
#include "replica/diverged.h"

#include "base/trace.h"
#include "replica/group_directory.h"
#include "replica/manager.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CONTROLLER_GROUP_ID 1
#define COUNT_PAUSE_NS (2000 * NS_PER_MS)

/* ---- The replica ---- */

void replica_group_report_divergence(struct replica_group *group, uint64_t offset,
                                     const char *reason)
{
    if (group->state != GROUP_RUNNING) {
        return;
    }
    group->divergence = (struct replica_divergence){.is_found = true, .offset = offset};
    trace_error("group %" PRIu64 ": this broker may have the last copy of acknowledged records; "
                "the replica is kept aside",
                group->id);
    replica_group_fail(group, REPLICA_DAMAGED, reason);
}

bool replica_group_has_diverged(struct replica_manager *manager, uint64_t raft_group_id)
{
    const struct replica_group *group = map_get(&manager->groups, raft_group_id);
    return group != NULL && group->divergence.is_found;
}

void replica_diverged_free_path(const char *data_directory, uint64_t raft_group_id, uint64_t offset,
                                char *path)
{
    uint32_t number = 0;
    do {
        char suffix[64];
        int length = snprintf(suffix, sizeof suffix, REPLICA_DIVERGED_SUFFIX "%" PRIu32, ++number);
        if (offset != REPLICA_OFFSET_UNKNOWN && raft_group_id != CONTROLLER_GROUP_ID) {
            snprintf(suffix + length, sizeof suffix - (size_t)length, "-at-%" PRIu64, offset);
        }
        replica_group_path(data_directory, raft_group_id, suffix, path);
    } while (io_path_exists(path));
}

bool replica_diverged_doubts_deletions(const char *data_directory)
{
    char path[REPLICA_PATH_SIZE];
    return io_path_exists(
        replica_group_path(data_directory, CONTROLLER_GROUP_ID, REPLICA_DIVERGED_SUFFIX "1", path));
}

/* ---- The watch ---- */

static bool count_name(const char *name, void *context)
{
    struct replica_diverged_watch *watch = context;
    const struct replica_manager *manager = watch->manager;
    char *suffix = NULL;
    uint64_t raft_group_id = strtoull(name, &suffix, 10);
    watch->count +=
        strncmp(suffix, REPLICA_DIVERGED_SUFFIX, strlen(REPLICA_DIVERGED_SUFFIX)) == 0 &&
        replica_shard_of_group(raft_group_id, manager->shard_count) == manager->shard;
    return true;
}

static void count_directories(struct io_work *work)
{
    struct replica_diverged_watch *watch = container_of(work, struct replica_diverged_watch, work);
    char path[REPLICA_PATH_SIZE];
    snprintf(path, sizeof path, "%s/groups", watch->manager->options.data_directory);
    watch->count = 0;
    watch->result = io_directory_list(path, count_name, watch);
}

static void counted(struct io_work *work)
{
    struct replica_diverged_watch *watch = container_of(work, struct replica_diverged_watch, work);
    struct replica_manager *manager = watch->manager;
    watch->is_counting = false;
    manager->works--;
    if (watch->result == 0) {
        counter_set(&manager->stats.diverged_directories, watch->count);
    }
    if (manager->is_stopping) {
        replica_manager_wake(manager);
    } else if (watch->count > 0 || watch->result != 0 || watch->is_outdated) {
        io_timer_start(manager->loop, &watch->timer, io_now_ns(manager->loop) + COUNT_PAUSE_NS);
    }
}

static void begin_count(struct io_timer *timer)
{
    struct replica_diverged_watch *watch =
        container_of(timer, struct replica_diverged_watch, timer);
    watch->is_counting = true;
    watch->is_outdated = false;
    watch->manager->works++;
    io_work_submit(watch->manager->loop, &watch->work);
}

void replica_diverged_watch_init(struct replica_diverged_watch *watch,
                                 struct replica_manager *manager)
{
    *watch = (struct replica_diverged_watch){.manager = manager,
                                             .work = {.run = count_directories, .done = counted}};
    list_node_init(&watch->work.node);
    io_timer_init(&watch->timer, begin_count);
}

void replica_diverged_watch_start(struct replica_diverged_watch *watch)
{
    watch->is_outdated = true;
    if (!watch->is_counting && !watch->manager->is_stopping) {
        io_timer_start(watch->manager->loop, &watch->timer, 0);
    }
}

void replica_diverged_watch_stop(struct replica_diverged_watch *watch)
{
    io_timer_stop(watch->manager->loop, &watch->timer);
}
