/* SPDX-License-Identifier: Apache-2.0
 *
 * txn.h -- the transactional ids of one partition of __transaction_state: requests and committed
 * records in, records, markers and responses out (docs/internals/design/transactions.md).
 *
 * Every replica stores the committed record of each id.  The leader also has each id's newest
 * state, which runs ahead of the log, and decides requests on it at once.  A response or a marker
 * leaves only when the state behind it is committed.
 *
 * Locality: the shard of the partition.  Callbacks must not call the table, except that done may
 * submit a request.
 */
#ifndef TXN_TXN_H
#define TXN_TXN_H

#include "base/buf.h"
#include "base/list.h"
#include "wire/error.h"
#include "wire/transaction_log_value.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* A request waits this long for the markers of the transaction before. */
#define TXN_HOLD_MS 2000
/* A request waits this long for its record, then gets COORDINATOR_NOT_AVAILABLE. */
#define TXN_COMMIT_WAIT_MS 30000
/* A hold for the cut of a back-up ends by itself after this time. */
#define TXN_CUT_MS 5000
/* Limit for the partitions of one transaction: 4 bytes each, and 64 and the name for each topic. */
#define TXN_PARTITIONS_BYTES_MAX (1u << 20)
/* The version of a transaction whose end has raised the producer's epoch (KIP-890). */
#define TXN_VERSION_BUMPED 2

/* The numbers are those of Kafka's records. */
enum txn_status {
    TXN_EMPTY,
    TXN_ONGOING,
    TXN_PREPARE_COMMIT,
    TXN_PREPARE_ABORT,
    TXN_COMPLETE_COMMIT,
    TXN_COMPLETE_ABORT,
    TXN_DEAD,                /* the id does not exist; never stored */
    TXN_PREPARE_EPOCH_FENCE, /* only a name that clients may ask for */
    TXN_STATUSES,
};

const char *txn_status_name(enum txn_status status);

/* The state of an id is its record, with topics and partitions in ascending order.  Two fields are
 * not Kafka's:
 *
 * newest_group_id      the highest Raft group among the transaction's partitions.  Metadata that
 *                      has reached this group proves that a missing partition was deleted.
 * last_producer_epoch  the epoch before the last bump, if its holder may still learn the new one;
 *                      otherwise -1.  Retries therefore work across a change of coordinator. */
typedef struct transaction_log_value_record txn_state;
typedef struct transaction_log_value_record_partitions_schema txn_topic;

/* Decodes the value of a record.  Returns false when no table has written it. */
bool txn_state_decode(txn_state *state, struct wire_bytes value, struct arena *arena);

/* ---- Requests ---- */

struct txn_producer {
    int64_t id; /* -1: none */
    int16_t epoch;
};

struct txn_partition {
    struct wire_string topic; /* a valid name */
    int32_t index;
    int64_t raft_group_id;
    bool is_missing; /* the response to TXN_VERIFY */
};

enum txn_request_kind { TXN_INIT, TXN_ADD, TXN_VERIFY, TXN_COMMIT, TXN_ABORT, TXN_DESCRIBE };

/* The request and all that it points to belong to the table until done. */
struct txn_request {
    enum txn_request_kind kind;
    struct wire_string transactional_id;
    struct txn_producer producer;
    bool is_transactions_v2;
    int32_t timeout_ms;               /* TXN_INIT */
    struct txn_partition *partitions; /* TXN_ADD and TXN_VERIFY */
    uint32_t partition_count;
    bool has_fresh_id;
    int64_t fresh_id; /* a producer id that was never used */
    /* Called once, perhaps from inside txn_table_submit(). */
    void (*done)(struct txn_request *request);

    /* The response: */
    enum wire_error error;
    bool needs_fresh_id; /* with COORDINATOR_NOT_AVAILABLE: submit the request again with one */
    /* No write has proven that this broker still led when it decided.  The caller must confirm
     * that before it passes the response on. */
    bool needs_confirmation;
    struct txn_producer granted; /* TXN_INIT, TXN_COMMIT, TXN_ABORT: for the next transaction */
    struct buf *record;          /* TXN_DESCRIBE: the committed value, a reference for the caller */

    /* The table's own: */
    struct list_node node;
    struct list_node held_node;
    int64_t deadline_ms;
    uint64_t end_offset;
};

/* ---- The table ---- */

struct txn_table;

struct txn_host {
    /* Proposes a borrowed batch.  Returns the offset behind it, or 0 when the log takes none now.
     */
    uint64_t (*append)(void *owner, struct buf *batch, uint32_t record_count);
    /* Writes a marker to each partition of a decided transaction.  The arguments stay valid until
     * txn_table_markers_written() or txn_table_follow(). */
    void (*write_markers)(void *owner, struct wire_string id, const txn_state *state);
    /* Reports that the table aborts a transaction at its timeout. */
    void (*timed_out)(void *owner, struct wire_string id, const txn_state *state);
    void *owner;
};

struct txn_limits {
    int32_t timeout_max_ms;
    int64_t id_expiration_ms;
    size_t bytes_max; /* for ids, and once more for partitions; beyond it: POLICY_VIOLATION */
};

struct txn_time {
    int64_t now_ms; /* monotonic */
    int64_t wall_ms;
    int64_t deletion_ms; /* the wall clock as far as it is trusted; ids expire by it */
};

/* All zero on a follower, except for the totals. */
struct txn_counts {
    uint64_t ids;
    uint64_t open;
    uint64_t ending;
    uint64_t committed_total;
    uint64_t aborted_total;
};

struct txn_table *txn_table_new(const struct txn_host *host, const struct txn_limits *limits);
/* The table must not lead. */
void txn_table_free(struct txn_table *table);
void txn_table_set_time(struct txn_table *table, struct txn_time time);
struct txn_counts txn_table_counts(const struct txn_table *table);

/* Begins to coordinate, when all records of earlier leaders are applied. */
void txn_table_lead(struct txn_table *table);
/* Responds to all requests with NOT_COORDINATOR, and forgets all that is not committed. */
void txn_table_follow(struct txn_table *table);

void txn_table_submit(struct txn_table *table, struct txn_request *request);
void txn_table_markers_written(struct txn_table *table, struct wire_string id);
/* Returns the monotonic time of the next txn_table_tick(), or INT64_MAX.  Any call may change it.
 */
int64_t txn_table_due_ms(const struct txn_table *table);
/* Lets the next tick search for expired ids. */
void txn_table_expire_soon(struct txn_table *table);
/* Handles deadlines, and appends all changes since the last tick together. */
void txn_table_tick(struct txn_table *table);

/* ---- The cut of a back-up; the table must lead ---- */

enum txn_cut {
    TXN_CUT_STILL,   /* each transaction has all its markers, or none */
    TXN_CUT_MARKING, /* not yet: ask again */
    TXN_CUT_BROKEN,  /* the hold has ended early, or was not made in this leadership */
};

/* Holds back new markers, and the responses that wait for a commit.  Later cuts have higher ids. */
enum txn_cut txn_table_hold(struct txn_table *table, int64_t cut_id);
/* Ends the hold.  Returns TXN_CUT_STILL when it has lasted until the first such call. */
enum txn_cut txn_table_release(struct txn_table *table, int64_t cut_id);

/* ---- The committed state ---- */

/* Skips records that no table has written: the topic may be older than transactions. */
void txn_table_apply(struct txn_table *table, const uint8_t *data, size_t length);
void txn_table_committed(struct txn_table *table, uint64_t high_watermark);

struct txn_summary {
    struct wire_string id;
    int64_t producer_id;
    int64_t start_ms;
    enum txn_status status;
};

/* Walks the committed ids: start with position 0; returns NULL at the end. */
const struct txn_summary *txn_table_next(const struct txn_table *table, size_t *position);

/* Returns a new buf, or NULL when no id is committed.  Equal logs give equal bytes. */
struct buf *txn_table_snapshot_write(const struct txn_table *table);
/* These two also end the leadership.  Restoring returns false, with an empty table, when the
 * content is invalid. */
bool txn_table_snapshot_restore(struct txn_table *table, const uint8_t *content, size_t length);
void txn_table_reset(struct txn_table *table);

#endif
