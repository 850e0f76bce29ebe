/* SPDX-License-Identifier: Apache-2.0
 *
 * disk_space.c -- see disk_space.h.
 *
 * Locality: one a shard.
 */
#include "broker/disk/disk_space.h"

#include "base/list.h"
#include "base/memory.h"
#include "base/trace.h"
#include "broker/state/broker_process.h"
#include "broker/state/broker_shard.h"
#include "io/ballast.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#define LOOK_NS 1000000000ull
#define RECYCLING_FREE_DIVISOR 10
#define LOOKS_PER_RESERVE 8
#define LOOK_BYTES_MIN (256u << 10)
#define FILES_MIN 256u /* enough for some dozens of new partitions */
#define AGAIN_BYTES                                                                                \
    (1ull << 20) /* bytes free beyond the reserve at which the shard takes data again */

struct disk_space {
    struct broker_shard *shard;
    struct io_work work;
    bool is_looking;
    bool adjusts_ballast; /* shard 0 */
    /* Counts the ballast as used also after it was given back.  Its removal thus frees space for
     * the broker's own files, and does not let producers go on. */
    struct io_free_space measured;
    struct io_free_space known; /* the shard's copy, which no running check writes */
    int result;
    uint64_t next_look_bytes; /* of the bytes that the shard has written */
};

static void set_short(struct broker_shard *shard, bool is_short,
                      const struct io_free_space *measured)
{
    shard->is_short_of_space = is_short;
    counter_set(&shard->stats.shards_short_of_space, is_short);
    replica_manager_refuse_data(shard->replicas, is_short);
    if (!is_short) {
        trace_info("the disk under %s has space again: %" PRIu64 " bytes are free",
                   shard->config->data_directory, measured->free_bytes);
        return;
    }
    if (measured->free_files <= FILES_MIN) {
        trace_error("the disk under %s is nearly full: the file system has space for only %" PRIu64
                    " more files (inodes); the broker takes no new data until there is space",
                    shard->config->data_directory, measured->free_files);
    } else {
        trace_error("the disk under %s is nearly full: %" PRIu64
                    " bytes are free, and disk_reserve_bytes is %" PRIu64
                    "; the broker takes no new data until there is space",
                    shard->config->data_directory, measured->free_bytes,
                    shard->config->disk_reserve_bytes);
    }
}

/* ---- Looking, where it may block ---- */

/* Subtracts down to 0.  UINT64_MAX means an unknown amount, and stays. */
static uint64_t subtract(uint64_t left, uint64_t taken)
{
    if (left == UINT64_MAX) {
        return left;
    }
    return left > taken ? left - taken : 0;
}

static bool has_room_for_ballast(const struct disk_space *looked)
{
    uint64_t reserve = looked->shard->config->disk_reserve_bytes;
    return looked->measured.free_bytes > reserve + reserve / 8 + BALLAST_BYTES &&
           looked->measured.free_files > 2 * FILES_MIN;
}

static void look(struct io_work *work)
{
    struct disk_space *looked = container_of(work, struct disk_space, work);
    const char *directory = looked->shard->config->data_directory;
    struct io_free_space *measured = &looked->measured;
    looked->result = io_path_free_space(directory, measured);
    if (looked->result != 0) {
        return;
    }
    bool is_held = ballast_is_there(directory);
    if (!is_held) {
        measured->free_bytes = subtract(measured->free_bytes, BALLAST_BYTES);
        measured->free_files = subtract(measured->free_files, BALLAST_FILES);
    }
    if (!looked->adjusts_ballast) {
        return;
    }
    if (is_held && (measured->free_bytes < BALLAST_BYTES || measured->free_files < BALLAST_FILES)) {
        ballast_give_back(directory);
    } else if (!is_held && has_room_for_ballast(looked)) {
        looked->adjusts_ballast = ballast_take(directory) != -EOPNOTSUPP;
    }
}

/* ---- On the shard ---- */

static bool is_short(const struct disk_space *looked)
{
    uint64_t reserve = looked->shard->config->disk_reserve_bytes;
    if (looked->shard->is_short_of_space) {
        return looked->measured.free_bytes <= reserve + reserve / 8 + AGAIN_BYTES ||
               looked->measured.free_files <= FILES_MIN + FILES_MIN / 8;
    }
    return looked->measured.free_bytes <= reserve || looked->measured.free_files <= FILES_MIN;
}

/* Returns the shard's part of the upper half of the reserve. */
static uint64_t usable_reserve_bytes(const struct disk_space *looked)
{
    const struct broker_shard *shard = looked->shard;
    if (looked->measured.free_files <= FILES_MIN / 2) {
        return 0;
    }
    return subtract(looked->measured.free_bytes, shard->config->disk_reserve_bytes / 2) /
           shard->broker->shard_count;
}

/* Spare files leave long before the broker would refuse data. */
static bool may_recycle(const struct disk_space *looked)
{
    const struct broker_shard *shard = looked->shard;
    const struct io_free_space *measured = &looked->measured;
    return !is_short(looked) && subtract(measured->free_bytes, shard->config->disk_reserve_bytes) >=
                                    measured->total_bytes / RECYCLING_FREE_DIVISOR;
}

static void looked_at(struct io_work *work)
{
    struct disk_space *looked = container_of(work, struct disk_space, work);
    struct broker_shard *shard = looked->shard;
    looked->is_looking = false;
    if (looked->result < 0) {
        trace_debug("cannot read the free space under %s: %s", shard->config->data_directory,
                    strerror(-looked->result)); /* the last known values stay */
        return;
    }
    looked->known = looked->measured;
    replica_manager_recycle_segments(shard->replicas,
                                     may_recycle(looked) ? shard->config->segment_recycle_ms : 0);
    replica_manager_allow_reserve(shard->replicas, usable_reserve_bytes(looked));
    if (is_short(looked) != shard->is_short_of_space) {
        set_short(shard, !shard->is_short_of_space, &looked->measured);
    }
}

static uint64_t written_bytes(const struct broker_shard *shard)
{
    return counter_read(&replica_log_stats(shard->replicas)->bytes_written);
}

/* A disk that hangs blocks the worker, and nothing else. */
static void look_due(struct broker_shard *shard)
{
    struct disk_space *state = shard->disk_space;
    if (!state->is_looking) {
        uint64_t bytes =
            shard->config->disk_reserve_bytes / LOOKS_PER_RESERVE / shard->broker->shard_count;
        state->next_look_bytes =
            written_bytes(shard) + (bytes > LOOK_BYTES_MIN ? bytes : LOOK_BYTES_MIN);
        state->is_looking = true;
        list_node_init(&state->work.node);
        io_work_submit(shard->loop, &state->work);
    }
}

/* A fast writer, such as a restore, would use up the reserve within a second. */
static void end_turn(struct broker_shard *shard)
{
    if (written_bytes(shard) >= shard->disk_space->next_look_bytes &&
        shard->config->disk_reserve_bytes > 0 && !shard->is_closing) {
        look_due(shard);
    }
}

struct io_free_space disk_space_known(const struct broker_shard *shard)
{
    return shard->disk_space->known;
}

static void make(struct broker_shard *shard)
{
    shard->disk_space = memory_allocate(sizeof *shard->disk_space);
    *shard->disk_space = (struct disk_space){.shard = shard,
                                             .work = {.run = look, .done = looked_at},
                                             .next_look_bytes = LOOK_BYTES_MIN,
                                             .adjusts_ballast = broker_shard_id(shard) == 0};
}

static void start(struct broker_shard *shard)
{
    look(&shard->disk_space->work);
    looked_at(&shard->disk_space->work);
}

static bool is_idle(const struct broker_shard *shard)
{
    return !shard->disk_space->is_looking;
}

static void free_state(struct broker_shard *shard)
{
    memory_free(shard->disk_space);
}

const struct shard_service disk_space_service = {
    .name = "disk_space",
    .make = make,
    .start = start,
    .end_turn = end_turn,
    .tick = look_due,
    .tick_ns = LOOK_NS,
    .is_idle = is_idle,
    .free = free_state,
};
