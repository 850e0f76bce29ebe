/* SPDX-License-Identifier: Apache-2.0
 *
 * archive_owner.h -- finds out whether this cluster owns its archive
 * (docs/internals/design/archive.md).
 *
 * Every broker lists the archive's markers each retention_check_ms.  The controller leader also
 * renews the claim, so that every copy of the cluster falls behind.
 *
 * Locality: shard 0; archive_ownership() on any shard.
 */
#ifndef BROKER_OWNERSHIP_ARCHIVE_OWNER_H
#define BROKER_OWNERSHIP_ARCHIVE_OWNER_H

#include "archive/claim.h"
#include "broker/state/shard_service.h"

extern const struct shard_service archive_owner_service;

/* Returns this broker's last verdict.  All that deletes objects, or local copies of them, asks. */
enum archive_ownership archive_ownership(const struct broker_shard *shard);
/* Returns that verdict for operators.  A broker with lagging metadata seems fenced, so only the
 * controller leader says so. */
enum archive_ownership archive_reported_ownership(const struct broker_shard *shard);

/* Writes the record of a claim that outbids all markers of the last listing.  The broker must
 * have an archive. */
void archive_owner_write_takeover(struct broker_shard *shard, struct wire_writer *record);

#endif
