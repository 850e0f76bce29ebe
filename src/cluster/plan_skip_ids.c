/* SPDX-License-Identifier: Apache-2.0
 *
 * plan_skip_ids.c -- writes the record that skips the ids which a recovery may have forgotten.
 *
 * Two producers with one id would lose acknowledged batches as duplicates.  Two partitions with one
 * group id would mix their logs.  The distance is random, because a second restore of the same
 * copies cannot know the ids that were given out after the first.
 *
 * Locality: the shard that owns the copy.
 */
#include "cluster/feature.h"
#include "cluster/record.h"
#include "wire/ids_skipped.h"
#include "wire/producer_ids_allocated.h"

#define SKIPPED_IDS_MIN 100000000u

void cluster_plan_skip_ids(const struct cluster_metadata *metadata, bool skips_group_ids,
                           uint64_t random, struct wire_writer *record)
{
    if (cluster_feature_level(metadata, CLUSTER_FEATURE_FLOTILLA) >= CLUSTER_LEVEL_RECOVERY) {
        uint32_t count = SKIPPED_IDS_MIN + (uint32_t)(random % (UINT32_MAX - SKIPPED_IDS_MIN));
        const struct ids_skipped_record skipped = {.group_ids = skips_group_ids ? count : 0,
                                                   .producer_ids = count};
        cluster_record_begin(record, CLUSTER_RECORD_IDS_SKIPPED);
        ids_skipped_record_encode(&skipped, CLUSTER_RECORD_VERSION, record);
    } else {
        const struct producer_ids_allocated_record unowned = {
            .count = CLUSTER_PRODUCER_IDS_PER_BLOCK_MAX};
        cluster_record_begin(record, CLUSTER_RECORD_PRODUCER_IDS_ALLOCATED);
        producer_ids_allocated_record_encode(&unowned, CLUSTER_RECORD_VERSION, record);
    }
}
