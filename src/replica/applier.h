/* SPDX-License-Identifier: Apache-2.0
 *
 * applier.h -- the interface between a Raft group and the state machine that applies its committed
 * entries.
 *
 * Kafka partitions and the controller implement it.  An applier is embedded in its owner and
 * outlives its group.
 *
 * Locality: the shard of the group.  Every function is called from the loop, never from inside a
 * replica function that the applier's owner called, so no handler is entered twice.
 */
#ifndef REPLICA_APPLIER_H
#define REPLICA_APPLIER_H

#include "base/buf.h"
#include "log/entry.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct applier;

/* The leadership of a group, as the applier sees it. */
struct applier_leadership {
    bool is_leader;  /* true once an entry of the leader's own term is committed and applied */
    bool is_blocked; /* this replica cannot read a committed entry, so is_leader will not come */
    uint32_t leader; /* node id; 0: unknown */
    uint64_t term;
};

enum applier_verdict {
    APPLIER_UNDECIDED, /* the group asks again at the leader's next heartbeat */
    APPLIER_KEEPS_LOG,
    APPLIER_REPLACES_LOG,
};

struct applier_type {
    const char *name; /* "partition", "controller" */

    /* Applies one committed batch.  Batches come in log order, each exactly once for this state,
     * snapshots included.  base_offset is the batch's first Kafka offset; entry is borrowed.  The
     * function must not fail: the owner refuses invalid batches before it proposes them. */
    void (*apply)(struct applier *applier, const struct log_entry *entry, uint64_t base_offset);

    /* Reports a new high watermark (a Kafka offset): everything below is committed, applied and
     * durable here, and may be read.  Called at most once a turn. */
    void (*committed)(struct applier *applier, uint64_t high_watermark);

    /* Reports that the offsets below saved_offset are durable here (acks=1).  May be NULL. */
    void (*saved)(struct applier *applier, uint64_t saved_offset);

    /* Applies one committed note (replica_propose_note), in log order among the batches.  The
     * payload is borrowed, and the function must not propose.  May be NULL. */
    void (*note)(struct applier *applier, const uint8_t *payload, size_t length);

    /* Reports, in log order, an entry that has deleted the records before start_offset.  The log's
     * start may have moved further.  May be NULL. */
    void (*start_moved)(struct applier *applier, uint64_t start_offset);

    /* Reports that this broker became leader, lost the leadership, or learned of another leader.
     * After a loss, the outcome of every uncommitted proposal is unknown, and the applier must tell
     * the waiting clients so. */
    void (*leadership_changed)(struct applier *applier,
                               const struct applier_leadership *leadership);

    /* Reports that the group takes proposals again after it answered BUSY, or may take them
     * after FULL or after a note.  May be NULL. */
    void (*proposable)(struct applier *applier);

    /* Says whether a replica in doubt may vote again with the log that it came back with, or must
     * be replaced by an empty one.  Called when a leader offers the vote.  NULL: it keeps the log.
     */
    enum applier_verdict (*judge_doubtful_log)(struct applier *applier);

    /* Writes the whole state into a new buf, which the caller releases. */
    void (*snapshot_write)(struct applier *applier, struct buf **content);
    /* Replaces the state.  Returns false, with an empty state, when the content is not valid. */
    bool (*snapshot_restore)(struct applier *applier, const uint8_t *content, size_t length);
    /* Sets the state before the first entry. */
    void (*reset)(struct applier *applier);
};

struct applier {
    const struct applier_type *type;
    bool is_essential;       /* a follower takes the data even when its disk is nearly full */
    uint64_t snapshot_index; /* during snapshot_restore: the last entry in the content */
};

#endif
