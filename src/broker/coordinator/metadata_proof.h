/* SPDX-License-Identifier: Apache-2.0
 *
 * metadata_proof.h -- proves that the shard's metadata is as new as a coordinator's offsets.
 *
 * Only then is an unknown topic a deleted one (consumer/doubt.h).  Mostly the shard knows the
 * topics of all offsets, which is proof enough.  Otherwise it has the controller commit a record,
 * and waits until it has applied that record.  The record allocates producer ids, because
 * controllers of every release write it on request.  Later commits are checked against this shard's
 * metadata.
 *
 * Locality: the shard of the partition.
 */
#ifndef BROKER_COORDINATOR_METADATA_PROOF_H
#define BROKER_COORDINATOR_METADATA_PROOF_H

#include "broker/remote/producer_ids.h"

#include <stdbool.h>
#include <stdint.h>

struct consumer_table;

enum metadata_proof_step {
    PROOF_NONE,
    PROOF_AWAITS_OLD_BLOCK, /* requested before the proof began, so it proves nothing */
    PROOF_MUST_REQUEST,
    PROOF_AWAITS_BLOCK,
    PROOF_AWAITS_RECORD,
    PROOF_DONE,
};

/* Begins zeroed. */
struct metadata_proof {
    enum metadata_proof_step step;
    uint64_t loaded_ns; /* the shard's; metadata that is loaded again may be older than before */
    int64_t producer_id;
    struct producer_id_wait wait;
};

/* The leading coordinator calls this regularly. */
void metadata_proof_advance(struct metadata_proof *proof, struct broker_shard *shard,
                            const struct consumer_table *table);
bool metadata_proof_holds(const struct metadata_proof *proof, const struct broker_shard *shard);
/* The coordinator calls this when it stops leading. */
void metadata_proof_drop(struct metadata_proof *proof);

#endif
