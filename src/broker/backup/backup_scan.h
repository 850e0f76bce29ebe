/* SPDX-License-Identifier: Apache-2.0
 *
 * backup_scan.h -- the controller leader's requests to the archive: fills a catalog, deletes its
 * garbage, and writes a manifest.
 *
 * Locality: shard 0.
 */
#ifndef BROKER_BACKUP_BACKUP_SCAN_H
#define BROKER_BACKUP_BACKUP_SCAN_H

#include "backup/catalog.h"
#include "io/store.h"

#define BACKUP_SCAN_REQUESTS_MAX 8

struct broker_shard;

struct scan_request {
    struct io_store_request request;
    struct backup_scan *scan;
};

/* Embedded and zeroed by its owner, which sets the first three fields.  Does one task at a time. */
struct backup_scan {
    struct broker_shard *shard;
    struct uuid cluster_id;
    void (*done)(struct backup_scan *scan); /* called once for each task, perhaps at once */
    char error[IO_STORE_ERROR_SIZE];        /* "": the task has succeeded */
    /* Private: */
    struct catalog *catalog;
    struct io_store_page *page;
    struct buf_slice content;
    uint32_t running_count;
    struct scan_request requests[BACKUP_SCAN_REQUESTS_MAX];
};

/* The arguments are borrowed until done. */
void backup_scan_fill(struct backup_scan *scan, struct catalog *empty);
void backup_scan_delete_garbage(struct backup_scan *scan, struct catalog *catalog);
void backup_scan_write(struct backup_scan *scan, enum manifest_kind kind, const char *name,
                       struct buf *manifest);

#endif
