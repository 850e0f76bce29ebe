/* SPDX-License-Identifier: Apache-2.0
 *
 * plan_skip_ids.c -- writes the record that skips the ids which a recovery may have forgotten.
 *
 * Two producers with one id would lose acknowledged batches as duplicates.  Two partitions with one
 * group id would mix their logs.  The distance is random, because a second restore of the same
 * copies cannot know the ids that were given out after the first.
 */
#include "cluster/record.h"
#include "wire/ids_skipped.h"

#define SKIPPED_IDS_MIN 100000000u

static void write_skip(uint32_t group_ids, uint32_t producer_ids, struct wire_writer *record)
{
    const struct ids_skipped_record skipped = {.group_ids = group_ids,
                                               .producer_ids = producer_ids};
    cluster_record_begin(record, CLUSTER_RECORD_IDS_SKIPPED);
    ids_skipped_record_encode(&skipped, CLUSTER_RECORD_VERSION, record);
}

void cluster_plan_skip_ids(bool skips_group_ids, uint64_t random, struct wire_writer *record)
{
    uint32_t count = SKIPPED_IDS_MIN + (uint32_t)(random % (UINT32_MAX - SKIPPED_IDS_MIN));
    write_skip(skips_group_ids ? count : 0, count, record);
}

void cluster_plan_skip_producer_ids(uint64_t count, struct wire_writer *record)
{
    write_skip(0, count < UINT32_MAX ? (uint32_t)count : UINT32_MAX, record);
}
