/* SPDX-License-Identifier: Apache-2.0
 *
 * compact_points.h -- records up to which offset a log was compacted, and when.  These points
 * separate the clean part from the dirty one, and tell how long a tombstone has been kept.
 *
 * The points stand in a file beside the segments, which each compaction replaces as a whole.  A
 * lost file costs only time: the whole log is then dirty, and the retention of every tombstone
 * begins again.  A reset of the log removes the file.
 *
 * Locality: plain data; reading and writing where blocking is allowed.
 */
#ifndef LOG_COMPACTION_COMPACT_POINTS_H
#define LOG_COMPACTION_COMPACT_POINTS_H

#include <stddef.h>
#include <stdint.h>

#define COMPACT_POINTS_MAX 32

struct compact_point {
    uint64_t offset; /* everything below this offset was compacted */
    int64_t time_ms; /* time of that compaction */
};

struct compact_points {
    struct compact_point points[COMPACT_POINTS_MAX]; /* ascending in both fields */
    size_t count;
};

/* Returns the offset of the newest point, or 0 when there is none. */
uint64_t compact_points_offset(const struct compact_points *points);
/* Returns the offset below which everything had been compacted by oldest_ms. */
uint64_t compact_points_older(const struct compact_points *points, int64_t oldest_ms);
/* Adds a point.  When the points are full, the two oldest merge at the later time, so that no
 * tombstone appears older than it is. */
void compact_points_add(struct compact_points *points, uint64_t offset, int64_t time_ms);

int compact_points_write(const char *directory, const struct compact_points *points);
/* Reads the points.  The result is empty when the file is missing or damaged, or names an offset
 * above end_offset. */
void compact_points_read(const char *directory, uint64_t end_offset, struct compact_points *points);
int compact_points_remove(const char *directory);

#endif
