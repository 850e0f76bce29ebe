/* SPDX-License-Identifier: Apache-2.0
 *
 * chain.h -- the objects of one partition in a back-up that is being made: which earlier ones
 * still fit, and which offset is to be uploaded next.
 *
 * A cluster that has gone back in time repeats ids, offsets and terms with other records.  So
 * earlier objects count only after the leader has found the last one's batches in its log.
 *
 * Does no I/O.  Locality: its owner.
 */
#ifndef BACKUP_CHAIN_H
#define BACKUP_CHAIN_H

#include "archive/manifest.h"
#include "wire/tell_backup.h"

/* A smaller last object is uploaded again with the new records, so that objects do not pile up. */
#define BACKUP_SMALL_OBJECT_BYTES (1u << 20)

struct backup_chain {
    manifest_partition record;  /* as last noted, without its objects */
    struct wire_writer objects; /* their descriptions */
    struct buf *ahead;          /* proven ones behind a gap that uploads must fill; NULL: none */
    int64_t noted_term;
    bool needs_proof;
};

void backup_chain_init(struct backup_chain *chain, uint64_t raft_group_id);
void backup_chain_free(struct backup_chain *chain);
/* Fills an empty chain from a manifest. */
void backup_chain_adopt(struct backup_chain *chain, const manifest_partition *earlier);
/* Drops all objects but the first ones. */
void backup_chain_truncate(struct backup_chain *chain, size_t count);

/* Keeps the earlier objects that may fit the new cut. */
void backup_chain_take_note(struct backup_chain *chain, const struct tell_backup_request *note);
/* While needs_proof: returns the description of the object to prove, borrowed. */
struct wire_bytes backup_chain_unproven(const struct backup_chain *chain);
void backup_chain_take_proof(struct backup_chain *chain, bool is_proven);
/* Returns false and ignores an object that lacks the next offset. */
bool backup_chain_extend(struct backup_chain *chain, const struct archive_object *object);

/* Returns the first offset that is still to be uploaded. */
int64_t backup_chain_reach(const struct backup_chain *chain);
/* Returns the record with its objects, which are borrowed until the next change. */
manifest_partition backup_chain_record(const struct backup_chain *chain);

#endif
