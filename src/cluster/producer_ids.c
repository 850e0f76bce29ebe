/* SPDX-License-Identifier: Apache-2.0
 *
 * producer_ids.c -- see producer_ids.h.
 */
#include "cluster/producer_ids.h"

#include "cluster/metadata.h"

bool cluster_has_allocated(const struct cluster_metadata *metadata, int64_t producer_id)
{
    return producer_id >= 0 && producer_id < metadata->next_producer_id;
}

int64_t cluster_next_producer_id(const struct cluster_metadata *metadata)
{
    return metadata->next_producer_id;
}
