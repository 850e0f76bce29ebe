/* SPDX-License-Identifier: Apache-2.0
 *
 * orphan_check.h -- tells the orphan of a failed upload from an object of another history.
 *
 * Two histories part where at least one of them begins a term, and no object spans two terms.  So
 * an object repeats the log if its first batch is the log's, and that term lasts to its end.
 *
 * Locality: the shard of the partition, which has a store.
 */
#ifndef BROKER_TIER_ORPHAN_CHECK_H
#define BROKER_TIER_ORPHAN_CHECK_H

#include "archive/key.h"
#include "broker/partition/partition_reader.h"
#include "io/store.h"

enum orphan_result {
    ORPHAN_HARMLESS, /* repeats the log, or holds no batch */
    ORPHAN_DIFFERS,
    ORPHAN_UNREAD, /* the object or the log cannot be read now */
};

/* Embedded in its owner, which sets the fields up to done and keeps the struct until then. */
struct orphan_check {
    struct broker_shard *shard;
    struct archive_folder folder;
    struct archive_object object; /* as parsed from its key */
    /* Called once, in a later turn. */
    void (*done)(struct orphan_check *check, enum orphan_result result);
    /* Private: */
    struct io_store_request request;
    struct wire_batch head; /* of the object's first batch */
    struct batch_read read;
    enum orphan_result result;
};

void orphan_check_start(struct orphan_check *check);

#endif
