/* SPDX-License-Identifier: Apache-2.0
 *
 * obstacle.h -- why a partition of a delay topic cannot forward its due records.
 *
 * Brokers send each other these numbers.
 *
 * Locality: plain data.
 */
#ifndef DELAY_OBSTACLE_H
#define DELAY_OBSTACLE_H

enum delay_obstacle {
    DELAY_OBSTACLE_NONE,
    DELAY_OBSTACLE_TARGET_MISSING,
    DELAY_OBSTACLE_TARGET_READ_ONLY,
    DELAY_OBSTACLE_TARGET_UNAVAILABLE,
    DELAY_OBSTACLE_TARGET_REFUSES,
    DELAY_OBSTACLE_NO_PRODUCER_ID,
    DELAY_OBSTACLE_PROGRESS_NOT_STORED,
    DELAY_OBSTACLE_UNREADABLE,
    DELAY_OBSTACLE_CLOCKS,
    DELAY_OBSTACLE_TARGET_FULL,
    DELAY_OBSTACLE_TARGET_DISK,
    DELAY_OBSTACLE_PAUSED,
    DELAY_OBSTACLES
};

/* Returns the reason and what to do, for operators.  Accepts any number. */
const char *delay_obstacle_text(int obstacle);

#endif
