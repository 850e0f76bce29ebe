/* SPDX-License-Identifier: Apache-2.0
 *
 * archive_claim.h -- the cluster's newest claim on its archive.
 *
 * The controller commits a claim before it stores the claim's marker (archive/claim.h).  So the
 * metadata knows every marker of its own history, and none that a copy of the cluster stores.
 *
 * Locality: the shard that owns the copy of the metadata.
 */
#ifndef CLUSTER_ARCHIVE_CLAIM_H
#define CLUSTER_ARCHIVE_CLAIM_H

#include "cluster/cluster.h"
#include "wire/archive_claimed.h"

/* The epoch is 0 before the first claim. */
struct archive_claimed_record cluster_archive_claim(const struct cluster_metadata *metadata);
/* Writes the record of a claim.  The record is refused when one of the same or a higher epoch has
 * come first. */
void cluster_archive_claim_write(struct wire_writer *record,
                                 const struct archive_claimed_record *claim);

#endif
