/* SPDX-License-Identifier: Apache-2.0
 *
 * metadata_proof.c -- see metadata_proof.h.
 */
#include "broker/coordinator/metadata_proof.h"

#include "broker/state/broker_shard.h"
#include "cluster/producer_ids.h"
#include "consumer/doubt.h"

static void block_arrived(struct producer_id_wait *wait, int64_t producer_id)
{
    struct metadata_proof *proof = container_of(wait, struct metadata_proof, wait);
    bool is_of_use = proof->step == PROOF_AWAITS_BLOCK && producer_id >= 0;
    proof->step = is_of_use ? PROOF_AWAITS_RECORD : PROOF_MUST_REQUEST;
    proof->producer_id = producer_id;
}

static void await_block(struct metadata_proof *proof, struct broker_shard *shard)
{
    if (shard->is_closing) {
        return;
    }
    bool is_old = proof->step == PROOF_NONE && shard->producer_ids.is_fetching;
    proof->step = is_old ? PROOF_AWAITS_OLD_BLOCK : PROOF_AWAITS_BLOCK;
    proof->wait.done = block_arrived;
    list_node_init(&proof->wait.node);
    producer_ids_await_block(shard, &proof->wait);
}

void metadata_proof_advance(struct metadata_proof *proof, struct broker_shard *shard,
                            const struct consumer_table *table)
{
    if (!shard->metadata_is_loaded) {
        return;
    }
    if (proof->loaded_ns != shard->metadata_loaded_ns) {
        metadata_proof_drop(proof);
        proof->loaded_ns = shard->metadata_loaded_ns;
    }
    if ((proof->step == PROOF_NONE && consumer_table_knows_all_topics(table)) ||
        (proof->step == PROOF_AWAITS_RECORD &&
         cluster_has_allocated(shard->metadata, proof->producer_id))) {
        proof->step = PROOF_DONE;
    } else if (proof->step == PROOF_NONE || proof->step == PROOF_MUST_REQUEST) {
        await_block(proof, shard);
    }
}

bool metadata_proof_holds(const struct metadata_proof *proof, const struct broker_shard *shard)
{
    return proof->step == PROOF_DONE && proof->loaded_ns == shard->metadata_loaded_ns;
}

void metadata_proof_drop(struct metadata_proof *proof)
{
    if (proof->step == PROOF_AWAITS_OLD_BLOCK || proof->step == PROOF_AWAITS_BLOCK) {
        list_remove(&proof->wait.node);
    }
    proof->step = PROOF_NONE;
}
