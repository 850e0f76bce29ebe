/* SPDX-License-Identifier: Apache-2.0
 *
 * scrubber.h -- reads the files of all groups of a shard slowly and continuously, to find damage
 * while other replicas are still whole.
 *
 * The scrubber reads at a bounded rate, from the medium, and does not disturb the page cache.  A
 * pass covers the groups that run when it begins, one after the other.  The first pass after a
 * start begins at a random segment and wraps around, so that frequent restarts spare no data.
 * Damage is handled by quarantine.h; a damaged snapshot is written again from the applier's state.
 *
 * Locality: one for each manager.
 */
#ifndef REPLICA_SCRUBBER_H
#define REPLICA_SCRUBBER_H

#include "io/loop.h"
#include "log/scrub.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct replica_group;
struct replica_manager;

struct replica_scrubber {
    struct replica_manager *manager;
    struct io_timer timer;
    uint64_t *ids; /* groups of this pass */
    size_t id_count;
    size_t at;
    uint64_t pass_began_ns;
    bool has_begun;              /* a pass has begun since the start */
    struct replica_group *group; /* held during a step, else NULL */
    struct log_scrub scrub;      /* state of the scrub of the group ids[at] */
    struct io_work record_work;
    int record_result;
};

/* Does nothing when the manager's options have no rate. */
void replica_scrubber_start(struct replica_scrubber *scrubber, struct replica_manager *manager);
/* Skips the rest of a group whose log is about to be detached.  No step may hold the group. */
void replica_scrubber_leave(struct replica_scrubber *scrubber, const struct replica_group *group);
/* Begins no further step.  A running step still holds its group. */
void replica_scrubber_stop(struct replica_scrubber *scrubber);
/* No step may be running. */
void replica_scrubber_free(struct replica_scrubber *scrubber);

#endif
