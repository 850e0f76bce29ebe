/* SPDX-License-Identifier: Apache-2.0
 *
 * metadata_wait.h -- waits until all live brokers have applied the committed controller log.
 *
 * So a client whose change was acknowledged finds this change at every broker that it asks next.
 * The brokers are asked with AwaitMetadata (1017).  The wait is limited, because a slow broker
 * cannot undo a committed change.
 *
 * Locality: shard 0.
 */
#ifndef BROKER_CONTROLLER_METADATA_WAIT_H
#define BROKER_CONTROLLER_METADATA_WAIT_H

#include "base/list.h"
#include "broker/route/delayed_operation.h"
#include "broker/state/shard_service.h"

#include <stdbool.h>
#include <stdint.h>

#define METADATA_WAIT_NS 2000000000ull

struct metadata_waits;

extern const struct shard_service metadata_wait_service;

/* Embedded in its owner, which fills in the first three fields. */
struct metadata_wait {
    /* Called once, in a later turn: all live brokers have applied the log, or time is up. */
    void (*done)(struct metadata_wait *wait);
    /* Latest time for done, by io_now_ns(); never later than two seconds.  0: two seconds. */
    uint64_t deadline_ns;
    bool awaits_cut_off; /* also waits for the brokers that only other brokers reach */

    bool is_complete; /* for done: no awaited broker is left */

    struct list_node node; /* private, as are the fields below */
    struct delayed_operation condition;
    struct metadata_waits *waits;
    int64_t wait_id;
    uint32_t *awaited; /* ids of the brokers that have not responded yet */
    uint32_t awaited_count;
};

/* Waits for the present commit index if this broker is the controller leader; else calls done soon.
 */
void metadata_wait_begin(struct broker_shard *shard, struct metadata_wait *wait);

/* An AwaitMetadata request, as another broker sent it. */
struct metadata_wait_message {
    uint32_t from;
    int64_t wait_id;
    uint64_t index;
    bool is_applied;
};
void metadata_waits_take(struct metadata_waits *waits, const struct metadata_wait_message *message);

#endif
