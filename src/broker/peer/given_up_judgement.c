/* SPDX-License-Identifier: Apache-2.0
 *
 * given_up_judgement.c -- judges a data directory; see given_up_directories.h.
 *
 * Locality: any shard.
 */
#include "broker/peer/given_up_directories.h"
#include "broker/state/broker_process.h"

enum cluster_directory_verdict given_up_directories_judge(const struct broker_shard *shard,
                                                          uint32_t broker_id,
                                                          const struct cluster_directory *directory)
{
    enum cluster_directory_verdict verdict =
        cluster_directory_judge(shard->metadata, broker_id, directory);
    if (verdict != CLUSTER_DIRECTORY_CURRENT) {
        return verdict == CLUSTER_DIRECTORY_LEFT ? CLUSTER_DIRECTORY_CURRENT : verdict;
    }
    const struct given_up_directories *given_up = shard->broker->given_up;
    for (uint32_t i = 0; i < given_up->count; i++) {
        if (given_up->entries[i].broker_id == broker_id &&
            uuid_equal(&given_up->entries[i].directory_id, &directory->id)) {
            return given_up->entries[i].may_return ? CLUSTER_DIRECTORY_DISPLACED
                                                   : CLUSTER_DIRECTORY_LOST;
        }
    }
    return CLUSTER_DIRECTORY_CURRENT;
}
