/* SPDX-License-Identifier: Apache-2.0
 *
 * outcome.c -- see outcome.h.
 */
#include "share/outcome.h"

const char *share_obstacle_text(int obstacle)
{
    static const char *const texts[SHARE_OBSTACLES] = {
        [SHARE_OBSTACLE_NONE] = "",
        [SHARE_OBSTACLE_LETTER_TOPIC_MISSING] = "dead letters wait for their topic: create it",
        [SHARE_OBSTACLE_LETTER_TOPIC_PREFIX] =
            "dead letters wait for their topic: choose one whose name begins with dlq.",
        [SHARE_OBSTACLE_LETTER_TOPIC_CONSENT] =
            "dead letters wait for their topic: set its errors.deadletterqueue.group.enable=true",
        [SHARE_OBSTACLE_LETTER_TOPIC_REFUSES] =
            "dead letters wait, because their topic takes no writes: see the leader's log",
        [SHARE_OBSTACLE_LETTER_NEEDS_KEY] =
            "dead letters without a key wait: choose a topic that is not compacted",
        [SHARE_OBSTACLE_UNREADABLE] =
            "the leader cannot read some records: check its disk and the archive",
        [SHARE_OBSTACLE_STATE_NOT_STORED] =
            "the leader cannot store the state: check the partitions of __share_group_state",
        [SHARE_OBSTACLE_TOO_MANY_RETRIES] =
            "records in back-off fill the window: mend workers, or lower share.retry.backoff.ms",
        [SHARE_OBSTACLE_TOO_MANY_PARKED] =
            "parked records fill the window: mend workers, and run flotilla queue redrive",
        [SHARE_OBSTACLE_LETTER_TOO_LARGE] =
            "dead letters of more than 16 MiB wait: raise max.message.bytes of their topic",
        [SHARE_OBSTACLE_LETTER_NEEDS_READ] =
            "dead letters wait: the user who named their topic lacks Read on the topic of the jobs",
        [SHARE_OBSTACLE_LETTER_NEEDS_WRITE] =
            "dead letters wait: the user who named their topic lacks Write on it or a delay.target",
        [SHARE_OBSTACLE_LETTER_TARGET_VALIDATES] =
            "dead letters wait: choose a topic that forwards to no other topic with validation",
    };
    return obstacle >= 0 && obstacle < SHARE_OBSTACLES ? texts[obstacle]
                                                       : "records wait: see the leader's log";
}
