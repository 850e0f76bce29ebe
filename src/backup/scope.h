/* SPDX-License-Identifier: Apache-2.0
 *
 * scope.h -- says which topics belong into a back-up, and finds unfinished restores.
 *
 * Locality: that of the metadata.
 */
#ifndef BACKUP_SCOPE_H
#define BACKUP_SCOPE_H

#include "archive/manifest.h"
#include "cluster/cluster.h"

/* Returns true for a topic that is being restored, or that matches one of the patterns.  These are
 * names between commas, in which * stands for any text.  Internal topics match none. */
bool backup_scope_omits(const struct cluster_topic *topic, const char *patterns);

/* Counts no internal topics. */
struct backup_scope {
    uint32_t settled_count;
    uint32_t restoring_count;
    char restored_name[BACKUP_NAME_SIZE]; /* the oldest back-up that is being restored, or "" */
};

struct backup_scope backup_scope_of(const struct cluster_metadata *metadata);
/* Returns true when the whole cluster may be in a restore, so that a back-up would pass a part off
 * as the whole.  A cluster with back-ups and topics of its own is only getting some topics back. */
bool backup_scope_is_unfinished(const struct backup_scope *scope, bool has_own_backup);

#endif
