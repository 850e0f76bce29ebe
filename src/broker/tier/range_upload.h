/* SPDX-License-Identifier: Apache-2.0
 *
 * range_upload.h -- writes committed batches of a local replica into the archive, as one object.
 *
 * An upload waits for its share of archive_memory_bytes, reads and checks the batches, and sends
 * them with their trailer.  The shard only copies the batches; other threads do the rest.
 *
 * Locality: the shard of the partition, which has a store.
 */
#ifndef BROKER_TIER_RANGE_UPLOAD_H
#define BROKER_TIER_RANGE_UPLOAD_H

#include "archive/key.h"
#include "io/store.h"

struct partition;

enum range_upload_result {
    RANGE_UPLOAD_OK,
    RANGE_UPLOAD_GONE,       /* cancelled, or the replica no longer runs or has the first offset */
    RANGE_UPLOAD_UNREADABLE, /* the local log is damaged, or its disk fails */
    RANGE_UPLOAD_FAILED,     /* the store has failed; the object may exist all the same */
};

/* Embedded in its owner, which sets the fields up to done and keeps the struct until done. */
struct range_upload {
    struct archive_folder folder;
    int64_t first_offset; /* may lie inside a batch */
    /* The end of a batch, above first_offset and not above the high watermark.  The object ends
     * earlier when it has reached archive_object_bytes_max(). */
    int64_t limit_offset;
    bool ends_with_term; /* the object also ends before a batch of another leader epoch */
    /* Set to store a lost object again; borrowed until done.  The same bytes get the same key.
     * Other bytes get a new key with may_differ, and else fail the upload. */
    const struct archive_object *original;
    bool may_differ;
    /* Called when the fields object, leader_epoch and is_all_dated are set.  The owner may now
     * start the next upload, at object.end_offset.  May be NULL. */
    void (*sending)(struct range_upload *upload);
    /* Called once, in a later turn.  error: the reason for UNREADABLE and FAILED; borrowed. */
    void (*done)(struct range_upload *upload, enum range_upload_result result, const char *error);

    struct archive_object object;
    int32_t leader_epoch;              /* of the last batch */
    bool is_all_dated;                 /* the object has records, and a timestamp in each batch */
    enum io_store_result store_result; /* for FAILED */
    struct upload_job *job;            /* private */
};

/* The partition must run (partition_view()); it may end before the upload does. */
void range_upload_start(struct partition *partition, struct range_upload *upload);
/* Makes done come soon, with RANGE_UPLOAD_GONE.  Harmless after done. */
void range_upload_cancel(struct range_upload *upload);

#endif
