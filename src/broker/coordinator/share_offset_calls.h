/* SPDX-License-Identifier: Apache-2.0
 *
 * share_offset_calls.h -- makes calls about the state of a share group in many partitions at once.
 *
 * Locality: any shard; done runs on the shard that has started the calls.
 */
#ifndef BROKER_COORDINATOR_SHARE_OFFSET_CALLS_H
#define BROKER_COORDINATOR_SHARE_OFFSET_CALLS_H

#include "base/uuid.h"
#include "broker/share/share_offset_call.h"

struct share_offset_item {
    struct share_offset_call call; /* first; the owner fills in action and start_offset */
    struct uuid topic_id;
    int32_t partition;
    enum wire_error error; /* a call that has an error at the start is not made */
    /* Private: */
    struct share_offset_calls *calls;
};

/* The owner fills in the fields up to done, and leaves the struct and its zeroed items in place. */
struct share_offset_calls {
    struct wire_string group_id;
    struct share_offset_item *items;
    size_t count;
    void (*done)(struct share_offset_calls *calls);
    /* Private, and zero at the start: */
    struct broker_shard *shard;
    uint64_t last_start_ns;
    size_t next;
    size_t running;
};

/* Calls done when every item has its outcome, perhaps from inside this function.  A limited
 * number of calls run at once.  Calls that cannot start within five seconds get
 * COORDINATOR_NOT_AVAILABLE. */
void share_offset_calls_start(struct broker_shard *shard, struct share_offset_calls *calls);
/* Ends the calls without calling done. */
void share_offset_calls_cancel(struct share_offset_calls *calls);

#endif
