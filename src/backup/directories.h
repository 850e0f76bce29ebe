/* SPDX-License-Identifier: Apache-2.0
 *
 * directories.h -- compares the data directories at the time of a back-up with those of today.
 *
 * With none in common, the back-up is that of another cluster with the same id.  With one missing,
 * an operator may have given up acknowledged records, and their offsets may hold others now.
 *
 * Locality: that of the metadata.
 */
#ifndef BACKUP_DIRECTORIES_H
#define BACKUP_DIRECTORIES_H

#include "archive/manifest.h"
#include "cluster/cluster.h"

/* Replaces the record's directories with those in use.  The caller frees both arrays. */
void backup_directories_note(struct backup_manifest_record *record,
                             const struct cluster_metadata *metadata);
/* Returns how many of the record's directories are in use. */
int32_t backup_directories_in_use(const struct backup_manifest_record *record,
                                  const struct cluster_metadata *metadata);
/* Returns how many directories both records have. */
int32_t backup_directories_shared(const struct backup_manifest_record *record,
                                  const struct backup_manifest_record *other);

#endif
