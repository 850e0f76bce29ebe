/* SPDX-License-Identifier: Apache-2.0
 *
 * obstacle.c -- see obstacle.h.
 */
#include "delay/obstacle.h"

static const char *const texts[DELAY_OBSTACLES] = {
    [DELAY_OBSTACLE_NONE] = "",
    [DELAY_OBSTACLE_TARGET_MISSING] = "the topic in delay.target does not exist, or leads back "
                                      "here: create it",
    [DELAY_OBSTACLE_TARGET_READ_ONLY] =
        "the target is a mirror topic or an internal one: promote it, or create it anew",
    [DELAY_OBSTACLE_TARGET_UNAVAILABLE] =
        "a partition of the target has no leader or too few replicas in sync: start its brokers, "
        "or check its min.insync.replicas",
    [DELAY_OBSTACLE_TARGET_REFUSES] =
        "the target refuses the records: read the logs of its leaders",
    [DELAY_OBSTACLE_NO_PRODUCER_ID] =
        "the leader gets no producer id: start a majority of the controller's brokers",
    [DELAY_OBSTACLE_PROGRESS_NOT_STORED] =
        "the delay topic cannot store its progress: check its replicas and their disks",
    [DELAY_OBSTACLE_UNREADABLE] = "the leader cannot read the waiting records: check its disk",
    [DELAY_OBSTACLE_CLOCKS] = "the brokers do not agree on the time: compare their clocks",
    [DELAY_OBSTACLE_TARGET_FULL] = "the target is a delay topic on a full broker: wait for its "
                                   "records to leave, or raise delayed_records_max",
    [DELAY_OBSTACLE_TARGET_DISK] =
        "a leader of the target has a full or failed disk: make room, or replace the disk",
    [DELAY_OBSTACLE_PAUSED] = "the delay topic is paused: set its delay.paused=false",
};

const char *delay_obstacle_text(int obstacle)
{
    return obstacle >= 0 && obstacle < DELAY_OBSTACLES ? texts[obstacle]
                                                       : "the log of the leader names the reason";
}
