/* SPDX-License-Identifier: Apache-2.0
 *
 * plan_skip_ids.c -- writes the record that skips the ids which a recovery may have forgotten.
 *
 * Two producers with one id would lose acknowledged batches as duplicates.  Two partitions with one
 * group id would mix their logs.
 *
 * Locality: the shard that owns the copy.
 */
#include "cluster/feature.h"
#include "cluster/record.h"
#include "wire/ids_skipped.h"
#include "wire/producer_ids_allocated.h"

#define GROUP_IDS 1000000
#define PRODUCER_IDS 100000000

void cluster_plan_skip_ids(const struct cluster_metadata *metadata, struct wire_writer *record)
{
    if (cluster_feature_level(metadata, CLUSTER_FEATURE_FLOTILLA) >= CLUSTER_LEVEL_RECOVERY) {
        const struct ids_skipped_record skipped = {.group_ids = GROUP_IDS,
                                                   .producer_ids = PRODUCER_IDS};
        cluster_record_begin(record, CLUSTER_RECORD_IDS_SKIPPED);
        ids_skipped_record_encode(&skipped, CLUSTER_RECORD_VERSION, record);
    } else {
        const struct producer_ids_allocated_record unowned = {
            .count = CLUSTER_PRODUCER_IDS_PER_BLOCK_MAX};
        cluster_record_begin(record, CLUSTER_RECORD_PRODUCER_IDS_ALLOCATED);
        producer_ids_allocated_record_encode(&unowned, CLUSTER_RECORD_VERSION, record);
    }
}
