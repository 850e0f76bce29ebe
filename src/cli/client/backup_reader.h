/* SPDX-License-Identifier: Apache-2.0
 *
 * backup_reader.h -- finds back-ups in an archive (archive_options.h), and reads their manifests
 * and objects.  Needs no broker, and writes nothing.
 *
 * Locality: main thread; blocks.
 */
#ifndef CLI_CLIENT_BACKUP_READER_H
#define CLI_CLIENT_BACKUP_READER_H

#include "archive/manifest.h"
#include "cluster/cluster.h"
#include "io/store.h"

struct backup_place {
    struct uuid cluster_id;
    char name[BACKUP_NAME_SIZE];
};

/* Lists the back-ups of all clusters, the oldest first.  Returns false after a message.  The caller
 * frees *places in both cases. */
bool backup_places_list(struct io_store *store, struct backup_place **places, size_t *count);
/* Finds the back-up of this name, or for NULL the newest one.  cluster_id may be NULL.  Returns
 * false after a message, also when the newest ones of several clusters are in question. */
bool backup_place_choose(struct io_store *store, const struct uuid *cluster_id, const char *name,
                         struct backup_place *place);

struct backup {
    struct manifest manifest;
    struct cluster_metadata *metadata; /* has the topic of every partition in the manifest */
    /* The defaults of topics.  A manifest of version 0 tells only the dynamic ones. */
    struct topic_config defaults;
    struct buf *content;
    char error[IO_STORE_ERROR_SIZE];
};

/* Reads and checks a manifest.  Returns false with the back-up's error.  The caller calls
 * backup_free() in both cases. */
bool backup_load(struct backup *backup, struct io_store *store, const struct backup_place *place);
void backup_free(struct backup *backup);

/* ---- Objects ---- */

struct backup_download {
    const manifest_partition *partition;
    struct archive_object object;
    /* Whole and checked, unless there is a fault; the batches are its first object.batch_bytes. */
    struct io_store_request request;
    const char *fault; /* NULL: none */
};

struct backup_downloads;

/* Reads a limited number of bytes ahead.  The store and the back-up must outlive the result. */
struct backup_downloads *backup_downloads_new(struct io_store *store, const struct backup *backup);
void backup_downloads_free(struct backup_downloads *downloads);
void backup_downloads_add_object(struct backup_downloads *downloads,
                                 const manifest_partition *partition, size_t position);
/* Queues the partition's objects that end after this offset. */
void backup_downloads_add(struct backup_downloads *downloads, const manifest_partition *partition,
                          int64_t offset);
/* Returns the queued objects in their order, and then NULL.  The object is in request.body, and
 * valid until the next call. */
const struct backup_download *backup_downloads_next(struct backup_downloads *downloads);

#endif
