/* SPDX-License-Identifier: Apache-2.0
 *
 * disk_room.c -- see disk_room.h.
 *
 * Locality: one a shard.
 */
#include "broker/partition/disk_room.h"

#include "base/list.h"
#include "base/trace.h"
#include "broker/state/broker_shard.h"
#include "broker/state/held_room.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#define LOOK_NS 1000000000ull
#define FILES_MIN 256u /* enough for some dozens of new partitions */
#define AGAIN_BYTES                                                                                \
    (1ull << 20) /* bytes free beyond the reserve at which the shard takes data again */

/* Transfers once only: if all brokers are short of space, leaderships would move in circles. */
static void transfer_leaderships(struct broker_shard *shard)
{
    struct replica_group *group = NULL;
    size_t position = 0;
    while ((group = replica_group_next(shard->replicas, &position)) != NULL) {
        if (replica_group_id(group) != CLUSTER_CONTROLLER_GROUP_ID) {
            (void)replica_transfer_leadership(group, 0); /* refused if this replica does not lead */
        }
    }
}

static void set_short(struct broker_shard *shard, bool is_short, const struct io_free_space *room)
{
    shard->is_short_of_room = is_short;
    counter_set(&shard->stats.shards_short_of_room, is_short);
    replica_manager_refuse_data(shard->replicas, is_short);
    if (!is_short) {
        trace_info("the disk under %s has space again: %" PRIu64 " bytes are free",
                   shard->config->data_directory, room->free_bytes);
        return;
    }
    if (room->free_files <= FILES_MIN) {
        trace_error("the disk under %s is nearly full: the file system has space for only %" PRIu64
                    " more files (inodes); the broker takes no new data until there is space",
                    shard->config->data_directory, room->free_files);
    } else {
        trace_error("the disk under %s is nearly full: %" PRIu64
                    " bytes are free, and disk_reserve_bytes is %" PRIu64
                    "; the broker takes no new data until there is space",
                    shard->config->data_directory, room->free_bytes,
                    shard->config->disk_reserve_bytes);
    }
    transfer_leaderships(shard);
}

/* ---- Looking, where it may block ---- */

/* An unknown amount stays unknown. */
static uint64_t less(uint64_t left, uint64_t taken)
{
    if (left == UINT64_MAX) {
        return left;
    }
    return left > taken ? left - taken : 0;
}

static bool is_plenty(const struct disk_room *looked)
{
    uint64_t reserve = looked->shard->config->disk_reserve_bytes;
    return looked->room.free_bytes > reserve + reserve / 8 + HELD_ROOM_BYTES &&
           looked->room.free_files > 2 * FILES_MIN;
}

static void look(struct io_work *work)
{
    struct disk_room *looked = container_of(work, struct disk_room, work);
    const char *directory = looked->shard->config->data_directory;
    struct io_free_space *room = &looked->room;
    looked->result = io_path_free_space(directory, room);
    if (looked->result != 0) {
        return;
    }
    bool is_held = held_room_is_there(directory);
    if (!is_held) {
        room->free_bytes = less(room->free_bytes, HELD_ROOM_BYTES);
        room->free_files = less(room->free_files, HELD_ROOM_FILES);
    }
    if (!looked->adjusts_held_room) {
        return;
    }
    if (is_held && (room->free_bytes < HELD_ROOM_BYTES || room->free_files < HELD_ROOM_FILES)) {
        held_room_give_back(directory);
    } else if (!is_held && is_plenty(looked)) {
        looked->adjusts_held_room = held_room_take(directory) != -EOPNOTSUPP;
    }
}

/* ---- On the shard ---- */

static bool is_short(const struct disk_room *looked)
{
    uint64_t reserve = looked->shard->config->disk_reserve_bytes;
    if (looked->shard->is_short_of_room) {
        return looked->room.free_bytes <= reserve + reserve / 8 + AGAIN_BYTES ||
               looked->room.free_files <= FILES_MIN + FILES_MIN / 8;
    }
    return looked->room.free_bytes <= reserve || looked->room.free_files <= FILES_MIN;
}

static void looked_at(struct io_work *work)
{
    struct disk_room *looked = container_of(work, struct disk_room, work);
    struct broker_shard *shard = looked->shard;
    looked->is_looking = false;
    if (looked->result < 0) {
        trace_debug("cannot read the free space under %s: %s", shard->config->data_directory,
                    strerror(-looked->result)); /* the last known values stay */
        return;
    }
    looked->known = looked->room;
    if (is_short(looked) != shard->is_short_of_room) {
        set_short(shard, !shard->is_short_of_room, &looked->room);
    }
}

/* A disk that hangs blocks the worker, and nothing else. */
static void look_due(struct io_timer *timer)
{
    struct disk_room *room = container_of(timer, struct disk_room, timer);
    if (!room->is_looking) {
        room->is_looking = true;
        list_node_init(&room->work.node);
        io_work_submit(room->shard->loop, &room->work);
    }
    io_timer_start(room->shard->loop, timer, io_now_ns(room->shard->loop) + LOOK_NS);
}

void disk_room_start(struct disk_room *room, struct broker_shard *shard)
{
    room->shard = shard;
    room->adjusts_held_room = shard->controller != NULL;
    room->work = (struct io_work){.run = look, .done = looked_at};
    look(&room->work);
    looked_at(&room->work);
    io_timer_init(&room->timer, look_due);
    io_timer_start(shard->loop, &room->timer, io_now_ns(shard->loop) + LOOK_NS);
}

void disk_room_stop(struct disk_room *room)
{
    io_timer_stop(room->shard->loop, &room->timer);
}
