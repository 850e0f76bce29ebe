/* SPDX-License-Identifier: Apache-2.0
 *
 * outcome.h -- how a share group finishes an offset, and what keeps it from finishing some.
 *
 * The numbers of both enums are stored or sent.
 *
 * Locality: plain data.
 */
#ifndef SHARE_OUTCOME_H
#define SHARE_OUTCOME_H

#include <stdint.h>

enum share_outcome {
    SHARE_ACCEPTED,
    SHARE_DEAD_LETTER,
    SHARE_DROPPED_ATTEMPTS,  /* rejected or out of attempts, with share.give.up.action=drop */
    SHARE_DROPPED_RETENTION, /* or DeleteRecords */
    SHARE_DROPPED_COMPACTION,
    SHARE_SKIPPED, /* a marker or an aborted record, and so no job */
    SHARE_OUTCOMES
};

/* Numbers of offsets. */
struct share_outcomes {
    int64_t of[SHARE_OUTCOMES];
};

enum share_obstacle {
    SHARE_OBSTACLE_NONE,
    SHARE_OBSTACLE_LETTER_TOPIC_MISSING,
    SHARE_OBSTACLE_LETTER_TOPIC_PREFIX,
    SHARE_OBSTACLE_LETTER_TOPIC_CONSENT,
    SHARE_OBSTACLE_LETTER_TOPIC_REFUSES,
    SHARE_OBSTACLE_LETTER_NEEDS_KEY,
    SHARE_OBSTACLE_UNREADABLE,
    SHARE_OBSTACLE_STATE_NOT_STORED,
    SHARE_OBSTACLE_TOO_MANY_RETRIES,
    SHARE_OBSTACLE_TOO_MANY_PARKED,
    SHARE_OBSTACLE_LETTER_TOO_LARGE,
    SHARE_OBSTACLE_LETTER_NEEDS_READ,
    SHARE_OBSTACLE_LETTER_NEEDS_WRITE,
    SHARE_OBSTACLE_LETTER_TARGET_VALIDATES,
    SHARE_OBSTACLES
};

/* Returns what waits and what to do, for operators.  Accepts any number. */
const char *share_obstacle_text(int obstacle);

#endif
