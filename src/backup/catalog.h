/* SPDX-License-Identifier: Apache-2.0
 *
 * catalog.h -- one look at a cluster's back-ups in the archive: which are whole, and which keys may
 * be deleted.
 *
 * The caller adds all listed keys, and then the manifests that the catalog asks for.  Only a
 * controller leader that is confirmed after this may delete (docs/design/backup.md).
 *
 * Does no I/O.  Locality: its owner.
 */
#ifndef BACKUP_CATALOG_H
#define BACKUP_CATALOG_H

#include "archive/manifest.h"
#include "cluster/cluster.h"

/* Until this age, a manifest may still follow a draft, or name an object of an unknown topic. */
#define CATALOG_GRACE_MS (24 * 3600 * INT64_C(1000))

struct backup_summary {
    char name[BACKUP_NAME_SIZE];
    const char *fault; /* static; NULL: the manifest is valid, and all its objects are listed */
    bool is_foreign;   /* made by another cluster with this id */
    int32_t partition_count;
    int64_t cut_ms;
    int64_t bytes;
    int64_t uploaded_bytes;
};

struct catalog;

struct catalog *catalog_new(const struct uuid *cluster_id);
void catalog_free(struct catalog *catalog); /* accepts NULL */

/* Ignores a key that no back-up of the cluster has written. */
void catalog_add_key(struct catalog *catalog, const char *key, uint64_t bytes, int64_t age_ms);
/* Returns the key of the next manifest to read, or NULL after the last one. */
const char *catalog_unread_key(struct catalog *catalog);
/* Takes the content of this key, and its own reference if it needs one. */
void catalog_take_manifest(struct catalog *catalog, struct buf *content,
                           const struct cluster_metadata *metadata);

/* Returns the back-ups by ascending name, in an array that the caller frees. */
struct backup_summary *catalog_summaries(const struct catalog *catalog, size_t *count);
/* Returns the newest valid manifest of this cluster, borrowed, or NULL. */
const struct buf *catalog_newest(const struct catalog *catalog);
/* Returns how many of the partition's first objects are listed with their size. */
size_t catalog_listed_count(const struct catalog *catalog, const manifest_partition *partition);

/* Returns true when all objects of a valid manifest are listed with their size. */
bool catalog_has_objects(const struct catalog *catalog, const struct buf *content);

struct catalog_rules {
    const char *deleted_name; /* or "" */
    uint32_t keep;            /* the cluster's newest whole back-ups; 0: all back-ups stay */
    const struct cluster_metadata *metadata;
    const struct catalog *earlier; /* the catalog that has chosen manifests; may be NULL */
};

/* Chooses the keys to delete.  Returns true when a manifest is among them.  Objects are chosen only
 * otherwise, by a catalog that has seen the manifests gone. */
bool catalog_choose_garbage(struct catalog *catalog, const struct catalog_rules *rules);
/* Returns the next chosen key, or NULL. */
const char *catalog_next_garbage(struct catalog *catalog);

#endif
