/* SPDX-License-Identifier: Apache-2.0
 *
 * backup_scan.h -- the controller leader's requests to the archive: fills a catalog, deletes its
 * garbage, and writes a manifest.  Another thread reads the pages and manifests into the catalog.
 *
 * Locality: shard 0.
 */
#ifndef BROKER_BACKUP_BACKUP_SCAN_H
#define BROKER_BACKUP_BACKUP_SCAN_H

#include "backup/catalog.h"
#include "broker/backup/backup_outage.h"
#include "io/file.h"
#include "io/store.h"

#define BACKUP_SCAN_REQUESTS_MAX 8

enum backup_scan_depth {
    BACKUP_SCAN_KEYS,   /* reads no manifest */
    BACKUP_SCAN_NEWEST, /* reads until catalog_newest() has one */
    BACKUP_SCAN_ALL,
};

struct scan_request {
    struct io_store_request request;
    struct backup_scan *scan;
};

/* Embedded and zeroed by its owner, which sets the first four fields.  Does one task at a time. */
struct backup_scan {
    struct broker_shard *shard;
    struct uuid cluster_id;
    bool is_patient; /* fills and writes outlast an outage (backup_outage.h) */
    void (*done)(struct backup_scan *scan); /* called once for each task, perhaps at once */
    char error[IO_STORE_ERROR_SIZE];        /* "": the task has succeeded */
    /* Tasks go on without a key that the archive refuses. */
    char read_error[IO_STORE_ERROR_SIZE];   /* of a manifest in the last fill, or "" */
    char delete_error[IO_STORE_ERROR_SIZE]; /* of any deletion so far, or "" */
    /* Private: */
    enum backup_scan_depth depth;
    int64_t began_ms;
    struct backup_outage outage;
    struct io_timer pause;
    bool is_paused;
    struct io_work work;
    uint32_t failures_in_a_row;
    struct catalog *catalog;
    struct io_store_page *page;
    struct buf_slice content;
    uint32_t running_count;
    struct scan_request requests[BACKUP_SCAN_REQUESTS_MAX];
};

/* The arguments are borrowed until done. */
void backup_scan_fill(struct backup_scan *scan, struct catalog *empty,
                      enum backup_scan_depth depth);
void backup_scan_delete_garbage(struct backup_scan *scan, struct catalog *catalog);
void backup_scan_write(struct backup_scan *scan, enum manifest_kind kind, const char *name,
                       struct buf *manifest);
/* Ends a task that waits for its next attempt, without calling done.  Returns false for any other.
 */
bool backup_scan_cancel(struct backup_scan *scan);

#endif
