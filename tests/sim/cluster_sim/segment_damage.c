/* SPDX-License-Identifier: Apache-2.0
 *
 * segment_damage.c -- see segment_damage.h.
 */
#include "cluster_sim/segment_damage.h"

#include "cluster_sim/rest.h"
#include "log/compaction/compaction.h"
#include "replica/group.h"
#include "wire/batch.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define GROUPS_PREFIX "data/groups/"

bool segment_byte_is_base_offset(const struct buf *file, uint64_t position)
{
    struct wire_batch batch;
    uint64_t at = 0;
    while (at + BATCH_OFFSET_BYTES <= position &&
           wire_batch_read(&batch, file->data + at, file->length_bytes - (size_t)at) &&
           batch.data != NULL && at + batch.total_bytes <= position) {
        at += batch.total_bytes;
    }
    return position < at + BATCH_OFFSET_BYTES;
}

bool segment_damage_is_visible(const struct buf *file, const uint8_t *image)
{
    struct wire_batch batch;
    size_t at = 0;
    bool differs = false;
    while (wire_batch_read(&batch, file->data + at, file->length_bytes - at) &&
           batch.data != NULL) {
        bool is_moved = memcmp(file->data + at, image + at, BATCH_OFFSET_BYTES) != 0;
        bool is_altered =
            memcmp(file->data + at + BATCH_OFFSET_BYTES, image + at + BATCH_OFFSET_BYTES,
                   batch.total_bytes - BATCH_OFFSET_BYTES) != 0;
        if (is_moved && !is_altered) {
            return false;
        }
        differs = differs || is_altered;
        at += batch.total_bytes;
    }
    return differs && at == file->length_bytes;
}

/* Collects the closed segments of partitions: all but the last one of each group. */
struct closed_segments {
    struct prng *prng;
    char last[SEGMENT_PATH_SIZE]; /* the previous file in order of names; closed if the next file
                                 belongs to the same group */
    char chosen[SEGMENT_PATH_SIZE];
    uint32_t seen;
};

static bool is_segment(const char *path)
{
    size_t length = strlen(path);
    return strncmp(path, "data/groups/", 12) == 0 && strncmp(path, "data/groups/1/", 14) != 0 &&
           strstr(path, "damaged") == NULL && length > 4 && length < SEGMENT_PATH_SIZE &&
           strcmp(path + length - 4, ".log") == 0;
}

static bool consider_segment(const char *path, uint64_t size_bytes, void *context)
{
    struct closed_segments *segments = context;
    (void)size_bytes;
    if (!is_segment(path)) {
        return true;
    }
    size_t directory = (size_t)(strrchr(path, '/') - path) + 1;
    if (strncmp(segments->last, path, directory) == 0 &&
        prng_below(segments->prng, ++segments->seen) == 0) {
        memcpy(segments->chosen, segments->last, sizeof segments->chosen);
    }
    (void)snprintf(segments->last, sizeof segments->last, "%s", path);
    return true;
}

/* Returns whether the segment lies below the checkpoint of its log.  Behind the checkpoint damage
 * may look like a write that a power cut tore (design/log.md).  A broker that is down may have
 * ended before it wrote the checkpoint. */
static bool is_below_checkpoint(struct sim_host *host, const char *path)
{
    static const struct log_compaction_rules rules = {.max_lag_ms = INT64_MAX};
    struct log_compaction_extent extent;
    struct broker *broker = sim_host_broker(host);
    uint64_t raft_group_id = strtoull(path + strlen(GROUPS_PREFIX), NULL, 10);
    uint64_t base_offset = strtoull(strrchr(path, '/') + 1, NULL, 10);
    struct replica_group *group = broker == NULL ? NULL : rest_find_group(broker, raft_group_id);
    if (group == NULL) {
        return false;
    }
    log_compaction_measure(replica_group_log(group), &rules, group->applied_index, 0, &extent);
    return base_offset < extent.end_offset;
}

bool segment_draw_closed(struct sim_host *host, struct prng *prng, char path[SEGMENT_PATH_SIZE])
{
    struct closed_segments segments = {.prng = prng};
    sim_disk_list(host, consider_segment, &segments);
    memcpy(path, segments.chosen, SEGMENT_PATH_SIZE);
    return path[0] != 0 && is_below_checkpoint(host, path);
}
