/* SPDX-License-Identifier: Apache-2.0
 *
 * state_machine.h -- the contract between the coordinator runtime (coordinator.h) and the state
 * machine of one partition of an internal topic.
 *
 * Every replica applies the committed records.  The leader also serves requests, writes records,
 * and gets ticks.  The runtime does all I/O and reads the clock.
 *
 * Locality: the shard of the partition.
 */
#ifndef BROKER_COORDINATOR_STATE_MACHINE_H
#define BROKER_COORDINATOR_STATE_MACHINE_H

#include "base/buf.h"
#include "wire/coordinator_write.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct broker_shard;
struct coordinator;

/* The runtime calls all functions from apply on between enter and leave. */
struct state_machine {
    /* Returns the empty state, which the other functions take. */
    void *(*create)(struct coordinator *coordinator, struct broker_shard *shard);
    void (*destroy)(void *state);
    /* Sets the monotonic and the wall-clock time.  Returns the table that requests work on. */
    void *(*enter)(void *state, int64_t now_ms, int64_t wall_ms);
    /* Returns the monotonic time of a leader's next tick, or INT64_MAX. */
    int64_t (*leave)(void *state);

    /* Applies one committed batch, in log order. */
    void (*apply)(void *state, const uint8_t *batch, size_t length);
    /* Reports the high watermark, for users of coordinator_propose().  May be NULL. */
    void (*committed)(void *state, uint64_t high_watermark);
    /* Begins to coordinate, when all records of earlier leaders are applied. */
    void (*lead)(void *state, uint64_t term);
    /* Ends that, and fails all waiting requests with NOT_COORDINATOR.  All writes have failed. */
    void (*follow)(void *state);
    void (*tick)(void *state);

    /* Returns a new buf.  A machine with has_optional_snapshot returns NULL while it is empty. */
    struct buf *(*snapshot)(void *state);
    /* These two replace a follower's state.  After invalid content the state is empty. */
    bool (*restore)(void *state, const uint8_t *content, size_t length);
    void (*reset)(void *state);
    bool has_optional_snapshot; /* an old snapshot of the topic may lack this machine's part */
};

/* By enum internal_topic_id. */
extern const struct state_machine *const state_machines[];

/* Proposes a batch and takes over its reference.  Calls write->done once, never from inside this
 * call.  After NOT_COORDINATOR the batch may still be committed: clients repeat their request at
 * the next coordinator. */
void coordinator_write(struct coordinator *coordinator, struct buf *batch,
                       struct coordinator_write *write);
/* Proposes a borrowed batch for a machine whose requests also wait for earlier batches.  Returns
 * the offset behind the batch, or 0 when the log takes none now. */
uint64_t coordinator_propose(struct coordinator *coordinator, struct buf *batch);

#endif
