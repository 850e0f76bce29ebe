/* SPDX-License-Identifier: Apache-2.0
 *
 * harness.h -- a table with a log in memory and a follower.  The test decides when the log commits,
 * when markers arrive, and when the leader changes.  All requests name one transactional id, unless
 * the test changes it.
 */
#ifndef TESTS_UNIT_TXN_HARNESS_H
#define TESTS_UNIT_TXN_HARNESS_H

#include "txn/txn.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { HARNESS_TIMEOUT_MS = 60000, HARNESS_EXPIRATION_MS = 3600000, HARNESS_BATCHES_MAX = 64 };

#define HARNESS_NOBODY ((struct txn_producer){-1, -1})

struct harness {
    struct txn_table *table;
    struct txn_table *follower;
    struct txn_time time;
    struct wire_string id;
    struct buf *uncommitted[HARNESS_BATCHES_MAX];
    size_t uncommitted_count;
    uint64_t next_offset;
    uint64_t high_watermark;
    bool refuses_appends;
    const txn_state *ending; /* the transaction whose markers are under way, or NULL */
    int64_t next_producer_id;
    uint32_t timeouts;
};

struct harness_request {
    struct txn_request request;
    struct txn_partition partition;
    struct harness *harness;
    bool is_answered;
};

void harness_open(struct harness *harness, size_t bytes_max);
void harness_close(struct harness *harness);
/* Moves the clocks, and ticks if the table asks for it. */
void harness_pass(struct harness *harness, int64_t time_ms);
void harness_commit_one(struct harness *harness);
void harness_flush(struct harness *harness);
void harness_deliver_markers(struct harness *harness);
void harness_settle(struct harness *harness);
/* Loses the uncommitted batches.  The follower leads, and the old leader installs its snapshot. */
void harness_fail_over(struct harness *harness);
/* Returns the committed status of the id. */
enum txn_status harness_status(const struct harness *harness);

/* Makes a request of transactions v2 about partition 0 of a topic. */
void harness_prepare(struct harness *harness, struct harness_request *asked,
                     enum txn_request_kind kind, struct txn_producer producer);

#endif
