/* SPDX-License-Identifier: Apache-2.0
 *
 * manifest.h -- the manifest, which names all that belongs to a back-up, and the keys of back-ups
 * (docs/internals/design/backup.md).
 *
 *     uint32 magic | int16 version | uint32 checksum of the rest | wire/backup_manifest.h
 *
 * A back-up exists when its manifest does.  A topic of the metadata whose partitions the manifest
 * does not list is not in the back-up.
 *
 * Locality: any thread.
 */
#ifndef ARCHIVE_MANIFEST_H
#define ARCHIVE_MANIFEST_H

#include "archive/key.h"
#include "base/arena.h"
#include "base/buf.h"
#include "wire/backup_manifest.h"

#define MANIFEST_BYTES_MAX (256u << 20)
/* A name is a time in UTC, such as 20261227-051300-123.  Later back-ups have higher names. */
#define BACKUP_NAME_SIZE 20

typedef struct backup_manifest_record_partition manifest_partition;

/* The record points into the decoded bytes and into the arena. */
struct manifest {
    struct backup_manifest_record record;
    struct arena arena;
};

/* Returns a new buf.  A record without defaults of topics gets version 0. */
struct buf *manifest_encode(const struct backup_manifest_record *record);
/* Returns NULL, or the fault in words.  The caller calls manifest_free() in both cases. */
const char *manifest_decode(struct manifest *manifest, const uint8_t *data, size_t length);
void manifest_free(struct manifest *manifest);

/* Returns NULL when the back-up lacks the partition. */
const manifest_partition *manifest_find(const struct backup_manifest_record *record,
                                        uint64_t raft_group_id);
/* Returns the size of all objects that the manifest names. */
int64_t manifest_object_bytes(const struct backup_manifest_record *record);

size_t manifest_object_count(const manifest_partition *partition);
struct archive_object manifest_object_at(const manifest_partition *partition, size_t position);
/* Writes into key, which has ARCHIVE_KEY_BYTES, and returns it. */
char *manifest_object_key(char *key, const struct uuid *cluster_id,
                          const manifest_partition *partition, const struct archive_object *object);

/* ---- Names and keys ---- */

/* Two folders beside those of the topics.  A draft is a copy of a manifest, written before it. */
enum manifest_kind { MANIFEST_FINAL, MANIFEST_DRAFT };

/* Writes the name for a time, or the next one after newest if the clock has gone back.  newest is a
 * valid name, or "". */
void backup_name_after(char name[BACKUP_NAME_SIZE], int64_t time_ms, const char *newest);
bool backup_name_is_valid(struct wire_string name);
/* Writes the key of a manifest, or for the name "" that of the folder.  Returns key. */
char *manifest_key(char *key, const struct uuid *cluster_id, enum manifest_kind kind,
                   const char *name);
/* Returns the back-up's name inside the key, or NULL when manifest_key() writes no such key. */
const char *manifest_key_name(const char *key, const struct uuid *cluster_id,
                              enum manifest_kind kind);

#endif
