/* SPDX-License-Identifier: Apache-2.0
 *
 * catalog.h -- one look at a cluster's back-ups in the archive: which are whole, and which keys may
 * be deleted.
 *
 * The caller adds all listed keys, and then the manifests that the catalog asks for.  Only a
 * controller leader that is confirmed after this may delete (docs/internals/design/backup.md).
 *
 * Does no I/O.  Locality: its owner, on any thread.
 */
#ifndef BACKUP_CATALOG_H
#define BACKUP_CATALOG_H

#include "archive/manifest.h"
#include "backup/leftovers.h"
#include "cluster/cluster.h"

/* Until this age, a manifest may still follow a draft. */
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

/* Keeps no pointer into the metadata. */
struct catalog *catalog_new(const struct uuid *cluster_id, const struct cluster_metadata *metadata);
void catalog_free(struct catalog *catalog); /* accepts NULL */

/* Ignores a key that no back-up of the cluster has written. */
void catalog_add_key(struct catalog *catalog, const char *key, uint64_t bytes, int64_t age_ms);
/* Returns the key of the next manifest to read, the newest first, or NULL after the last one. */
const char *catalog_unread_key(struct catalog *catalog);
/* Takes the content of this key, and its own reference if it needs one.  NULL: the archive has not
 * delivered it. */
void catalog_take_manifest(struct catalog *catalog, struct buf *content);

/* Returns the back-ups by ascending name, in an array that the caller frees. */
struct backup_summary *catalog_summaries(const struct catalog *catalog, size_t *count);
/* Returns the highest name of any manifest or draft, or "". */
const char *catalog_last_name(const struct catalog *catalog);
/* Returns the newest valid manifest of this cluster, borrowed, or NULL. */
const struct buf *catalog_newest(const struct catalog *catalog);
/* Returns how many of the partition's first objects are listed with their size. */
size_t catalog_listed_count(const struct catalog *catalog, const manifest_partition *partition);

/* Judges a manifest that is not in the archive yet. */
struct backup_summary catalog_summarize(struct catalog *catalog, const char *name,
                                        const struct buf *content);

struct catalog_rules {
    const char *deleted_name; /* or "" */
    uint32_t keep;            /* the cluster's newest whole back-ups; 0: all back-ups stay */
    const char *spared_name;  /* stays beside these, or "" */
};

/* The unknown objects that stay (leftovers.h). */
struct catalog_unknown {
    uint64_t count;
    uint64_t bytes;
    char example_key[ARCHIVE_KEY_BYTES];
};

/* Keeps the objects of an unfinished back-up from being chosen. */
void catalog_spare(struct catalog *catalog, const manifest_partition *partition);
/* Chooses the manifests to delete, and returns true if there are any.  Their objects are left to a
 * later catalog, which has seen the manifests gone. */
bool catalog_choose_manifests(struct catalog *catalog, const struct catalog_rules *rules,
                              struct leftovers *leftovers);
/* Chooses the drafts and objects to delete.  now_ms: of a monotonic clock. */
struct catalog_unknown catalog_choose_leftovers(struct catalog *catalog,
                                                struct leftovers *leftovers, int64_t now_ms);
/* Returns the next chosen key, or NULL. */
const char *catalog_next_garbage(struct catalog *catalog);

#endif
