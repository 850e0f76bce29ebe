/* SPDX-License-Identifier: Apache-2.0
 *
 * key.h -- the keys of objects in the archive.
 *
 *     <cluster id>/<tiered or backup>/<topic id>/<group id>/<first>-<end>-<term>-<nonce>
 *
 * Keys consist of [a-z0-9/-], which every server signs alike.  The cluster id follows from the
 * cluster's name, and group ids begin at the same number in every cluster.  So the random topic id
 * keeps a cluster that was made anew away from the objects of its predecessor.
 *
 * Locality: plain data.
 */
#ifndef ARCHIVE_KEY_H
#define ARCHIVE_KEY_H

#include "archive/object.h"
#include "base/uuid.h"

#define ARCHIVE_KEY_BYTES 192 /* space for every key and prefix, with the final 0 */

enum archive_area {
    ARCHIVE_AREA_TIERED, /* objects that a partition's Raft log names */
    ARCHIVE_AREA_BACKUP, /* objects that only manifests name */
};

/* The folder of one partition's objects. */
struct archive_folder {
    struct uuid cluster_id;
    enum archive_area area;
    struct uuid topic_id;
    uint64_t group_id;
};

/* These write into key, which has ARCHIVE_KEY_BYTES, and return it.  Prefixes end with '/'. */
char *archive_cluster_prefix(char *key, const struct uuid *cluster_id);
char *archive_area_prefix(char *key, const struct uuid *cluster_id, enum archive_area area);
char *archive_topic_prefix(char *key, const struct archive_folder *folder);
char *archive_folder_prefix(char *key, const struct archive_folder *folder);
char *archive_key(char *key, const struct archive_folder *folder,
                  const struct archive_object *object);

/* Fills the folder, and the object's offsets, term and nonce; its other fields become 0.  Returns
 * false unless archive_key() would write exactly this key. */
bool archive_key_parse(const char *key, struct archive_folder *folder,
                       struct archive_object *object);

#endif
