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

#define MEASURE_NS 1000000000ull
#define RECYCLING_FREE_DIVISOR 10
#define MEASURES_PER_RESERVE 8
#define MEASURE_BYTES_MIN (256u << 10)
#define FILES_MIN 256u /* enough for some dozens of new partitions */
#define AGAIN_BYTES                                                                                \
    (1ull << 20) /* bytes free beyond the reserve at which the shard takes data again */

struct disk_space {
    struct broker_shard *shard;
    struct io_work work;
    bool is_measuring;
    bool adjusts_ballast; /* shard 0 */
    /* Counts the ballast as used also after it was given back.  Its removal thus frees space for
     * the broker's own files, and does not let producers go on. */
    struct io_free_space measured;
    struct io_free_space known; /* the shard's copy, which no running check writes */
    int result;
    uint64_t next_measure_bytes; /* of the bytes that the shard has written */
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

/* ---- Measuring, where it may block ---- */

/* Subtracts down to 0.  UINT64_MAX means an unknown amount, and stays. */
static uint64_t subtract(uint64_t left, uint64_t taken)
{
    if (left == UINT64_MAX) {
        return left;
    }
    return left > taken ? left - taken : 0;
}

static bool has_room_for_ballast(const struct disk_space *space)
{
    uint64_t reserve = space->shard->config->disk_reserve_bytes;
    return space->measured.free_bytes > reserve + reserve / 8 + BALLAST_BYTES &&
           space->measured.free_files > 2 * FILES_MIN;
}

static void measure(struct io_work *work)
{
    struct disk_space *space = container_of(work, struct disk_space, work);
    const char *directory = space->shard->config->data_directory;
    struct io_free_space *measured = &space->measured;
    space->result = io_path_free_space(directory, measured);
    if (space->result != 0) {
        return;
    }
    bool is_held = ballast_is_there(directory);
    if (!is_held) {
        measured->free_bytes = subtract(measured->free_bytes, BALLAST_BYTES);
        measured->free_files = subtract(measured->free_files, BALLAST_FILES);
    }
    if (!space->adjusts_ballast) {
        return;
    }
    if (is_held && (measured->free_bytes < BALLAST_BYTES || measured->free_files < BALLAST_FILES)) {
        ballast_give_back(directory);
    } else if (!is_held && has_room_for_ballast(space)) {
        space->adjusts_ballast = ballast_take(directory) != -EOPNOTSUPP;
    }
}

/* ---- On the shard ---- */

static bool is_short(const struct disk_space *space)
{
    uint64_t reserve = space->shard->config->disk_reserve_bytes;
    if (space->shard->is_short_of_space) {
        return space->measured.free_bytes <= reserve + reserve / 8 + AGAIN_BYTES ||
               space->measured.free_files <= FILES_MIN + FILES_MIN / 8;
    }
    return space->measured.free_bytes <= reserve || space->measured.free_files <= FILES_MIN;
}

/* Returns the shard's part of the upper half of the reserve. */
static uint64_t usable_reserve_bytes(const struct disk_space *space)
{
    const struct broker_shard *shard = space->shard;
    if (space->measured.free_files <= FILES_MIN / 2) {
        return 0;
    }
    return subtract(space->measured.free_bytes, shard->config->disk_reserve_bytes / 2) /
           shard->broker->shard_count;
}

/* Returns true while the logs may keep old segments as spare files.  They must free these long
 * before the shard would refuse data, so a tenth of the disk must be free beyond the reserve. */
static bool may_recycle(const struct disk_space *space)
{
    const struct broker_shard *shard = space->shard;
    const struct io_free_space *measured = &space->measured;
    return !is_short(space) && subtract(measured->free_bytes, shard->config->disk_reserve_bytes) >=
                                   measured->total_bytes / RECYCLING_FREE_DIVISOR;
}

static void apply_measure(struct io_work *work)
{
    struct disk_space *space = container_of(work, struct disk_space, work);
    struct broker_shard *shard = space->shard;
    space->is_measuring = false;
    if (space->result < 0) {
        trace_debug("cannot read the free space under %s: %s", shard->config->data_directory,
                    strerror(-space->result)); /* the last known values stay */
        return;
    }
    space->known = space->measured;
    replica_manager_recycle_segments(shard->replicas,
                                     may_recycle(space) ? shard->config->segment_recycle_ms : 0);
    replica_manager_allow_reserve(shard->replicas, usable_reserve_bytes(space));
    if (is_short(space) != shard->is_short_of_space) {
        set_short(shard, !shard->is_short_of_space, &space->measured);
    }
}

static uint64_t written_bytes(const struct broker_shard *shard)
{
    return counter_read(&replica_log_stats(shard->replicas)->bytes_written);
}

/* Measures on a worker, so that a disk that hangs does not block the shard. */
static void start_measuring(struct broker_shard *shard)
{
    struct disk_space *state = shard->disk_space;
    if (!state->is_measuring) {
        uint64_t bytes =
            shard->config->disk_reserve_bytes / MEASURES_PER_RESERVE / shard->broker->shard_count;
        state->next_measure_bytes =
            written_bytes(shard) + (bytes > MEASURE_BYTES_MIN ? bytes : MEASURE_BYTES_MIN);
        state->is_measuring = true;
        list_node_init(&state->work.node);
        io_work_submit(shard->loop, &state->work);
    }
}

/* Measures again when the shard has written its part of an eighth of the reserve.  A fast writer,
 * such as a restore, could otherwise use up the whole reserve between two ticks. */
static void end_turn(struct broker_shard *shard)
{
    if (written_bytes(shard) >= shard->disk_space->next_measure_bytes &&
        shard->config->disk_reserve_bytes > 0 && !shard->is_closing) {
        start_measuring(shard);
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
                                             .work = {.run = measure, .done = apply_measure},
                                             .next_measure_bytes = MEASURE_BYTES_MIN,
                                             .adjusts_ballast = broker_shard_id(shard) == 0};
}

static void start(struct broker_shard *shard)
{
    measure(&shard->disk_space->work);
    apply_measure(&shard->disk_space->work);
}

static bool is_idle(const struct broker_shard *shard)
{
    return !shard->disk_space->is_measuring;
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
    .tick = start_measuring,
    .tick_ns = MEASURE_NS,
    .is_idle = is_idle,
    .free = free_state,
};
