/* SPDX-License-Identifier: Apache-2.0
 *
 * backup_proof.h -- compares the end of a back-up's object with the log, in whichever tier.
 *
 * The object's trailer has a checksum for each chunk, which covers offset, leader epoch and
 * checksum of every batch.  A proof downloads the trailer alone, and computes the same from the log
 * for the last two chunks.
 *
 * Locality: the shard of the partition, which has a store.
 */
#ifndef BROKER_BACKUP_BACKUP_PROOF_H
#define BROKER_BACKUP_BACKUP_PROOF_H

#include "archive/key.h"
#include "broker/partition/partition_reader.h"
#include "io/store.h"

enum backup_proof_result {
    BACKUP_PROOF_SAME,
    BACKUP_PROOF_NONE,        /* the batches differ, or one side cannot show them */
    BACKUP_PROOF_UNREACHABLE, /* the archive fails for now */
    BACKUP_PROOF_GONE,        /* cancelled, or the replica no longer leads */
};

/* Embedded and zeroed by its owner, which sets the fields up to done and keeps it until then. */
struct backup_proof {
    struct broker_shard *shard;
    struct archive_folder folder;
    struct archive_object object;
    /* Called once, in a later turn.  error: the reason for UNREACHABLE; borrowed. */
    void (*done)(struct backup_proof *proof, enum backup_proof_result result, const char *error);
    /* Private: */
    struct io_store_request request;
    struct archive_trailer trailer;
    struct batch_read read;
    struct io_timer timer;
    uint32_t chunk;     /* the number of the one that is being compared */
    uint32_t heads_crc; /* of the log's batches in that chunk so far */
    int64_t next_offset;
    bool is_cancelled;
};

void backup_proof_start(struct backup_proof *proof);
/* Makes done come soon.  Harmless for a proof that has not begun. */
void backup_proof_cancel(struct backup_proof *proof);

#endif
