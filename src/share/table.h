/* SPDX-License-Identifier: Apache-2.0
 *
 * table.h -- the states of share-partitions that one partition of __share_group_state holds.
 *
 * Only the leader of a share-partition changes its state.  Each change carries the leader's term
 * and a sequence that rises within the term, and the table refuses an older one.  A new leader
 * loads by writing its term, which fences the leader before.
 *
 * Every change writes a record, even a repeated one.  So the commit of this record proves that the
 * table was current.  A checkpoint is an entry of its own, and changes in the batch of its state.
 *
 * Locality: the shard of the partition.
 */
#ifndef SHARE_TABLE_H
#define SHARE_TABLE_H

#include "base/list.h"
#include "base/map.h"
#include "share/records.h"
#include "wire/batch.h"

/* The numbers are those of TellShares. */
enum share_store_action {
    SHARE_STORE_LOAD, /* keeps the stored state; without one, stores the value as a fence */
    SHARE_STORE_WRITE,
    SHARE_STORE_DELETE,
};

struct share_version {
    struct buf *value; /* NULL: none, or deleted */
    uint64_t raft_group_id;
    int64_t sequence;
    int32_t leader_epoch;
    bool has_checkpoint;
};

struct share_entry {
    struct list_node node;
    struct share_version committed;
    struct share_version proposed; /* counts while pending_count > 0 */
    uint32_t pending_count;        /* records that this leader has written and not yet applied */
    struct wire_bytes key;
    uint8_t key_bytes[];
};

struct share_table {
    struct list entries; /* by their last commit, so all replicas write the same snapshot */
    struct map by_key;
    struct arena arena;
    size_t bytes; /* of the committed values and all entries */
    size_t bytes_max;
};

void share_table_init(struct share_table *table, size_t bytes_max);
/* Frees all entries.  The table may be used again. */
void share_table_clear(struct share_table *table);

/* Adds the record of a change to the batch, which the leader then proposes.  A load gets a
 * reference to the value with its checkpoint in *loaded.  Otherwise returns an error and adds
 * nothing: FENCED_LEADER_EPOCH  a later change came first FENCED_STATE_EPOCH   a write has found
 * the state deleted POLICY_VIOLATION     the table has no room for another state INVALID_REQUEST
 * key or value is malformed */
enum wire_error share_table_store(struct share_table *table, enum share_store_action action,
                                  struct wire_bytes key, struct wire_bytes value,
                                  struct wire_batch_writer *batch, struct buf **loaded);
/* Adds the tombstone of an entry whose topic is deleted. */
void share_table_remove(struct share_entry *entry, struct wire_batch_writer *batch);
/* Returns the version that the leader's next change meets. */
const struct share_version *share_entry_newest(const struct share_entry *entry);
/* Applies a committed batch, and ignores records that it cannot read. */
void share_table_apply(struct share_table *table, const uint8_t *data, size_t length);
/* Forgets what was proposed, when the leadership ends or the log has refused a batch. */
void share_table_follow(struct share_table *table);

/* Returns a new buf, or NULL for an empty table. */
struct buf *share_table_snapshot_write(const struct share_table *table);
/* Returns false for invalid content, and leaves the table empty then. */
bool share_table_snapshot_restore(struct share_table *table, const uint8_t *content, size_t length);

#endif
