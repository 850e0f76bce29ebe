/* SPDX-License-Identifier: Apache-2.0
 *
 * txn_private.h -- the inside of the table, and the functions that its files call in each other.
 *
 * Private: others use txn/txn.h.
 *
 * Locality: the shard of the partition.
 */
#ifndef TXN_TXN_PRIVATE_H
#define TXN_TXN_PRIVATE_H

#include "base/map.h"
#include "txn/txn.h"
#include "wire/batch.h"

#define TXN_ID_BYTES_MAX INT16_MAX /* a record's key holds no more */
#define TXN_DECODED_BYTES_MAX (4 * (size_t)TXN_PARTITIONS_BYTES_MAX)

struct txn_entry {
    struct list_node node;      /* in entries */
    struct buf *stored;         /* the committed value; NULL: none */
    struct txn_summary summary; /* of stored; the id is always set */
    /* The leader's: */
    txn_state state; /* owns its topics; TXN_DEAD on a follower */
    size_t partitions_bytes;
    struct list_node changed_node;
    struct list_node phase_node; /* in open or deciding */
    struct list held;            /* requests that wait for the markers */
    uint64_t end_offset;         /* behind the newest proposed record */
    int64_t deadline_ms;         /* of the open transaction, monotonic */
    bool has_early_commit;       /* a commit has found no transaction since the last change */
    char id[];
};

enum txn_hold_state { TXN_HOLD_BROKEN, TXN_HOLD_ON, TXN_HOLD_RELEASED };

struct txn_hold {
    enum txn_hold_state state;
    int64_t cut_id;
    int64_t deadline_ms;
    uint64_t high_watermark; /* the newest one, which the table may not have acted on */
};

struct txn_table {
    struct txn_host host;
    struct txn_limits limits;
    struct txn_time time;
    struct txn_counts counts;
    struct map by_id;
    struct list entries; /* the stored ones are in the order of their newest records */
    bool leads;
    size_t ids_bytes;
    size_t partitions_bytes;
    uint64_t high_watermark;
    size_t marking_count; /* entries whose markers are under way */
    struct txn_hold hold;
    struct list changed;    /* entries whose state is not proposed yet */
    struct list open;       /* entries in TXN_ONGOING */
    struct list deciding;   /* entries whose decision is proposed, by offset */
    struct list held;       /* requests, by deadline */
    struct list unwritten;  /* decided requests of changed entries */
    struct list responding; /* decided requests that wait for a commit */
    int64_t append_ms;      /* earliest time of the next append */
    int64_t timeouts_ms;    /* time of the next search for transactions past their deadline */
    int64_t expiry_ms;      /* time of the next search for expired ids */
};

static inline enum txn_status txn_status_of(const struct txn_entry *entry)
{
    return (enum txn_status)entry->state.transaction_status;
}

static inline bool txn_is_ending(const struct txn_entry *entry)
{
    return txn_status_of(entry) == TXN_PREPARE_COMMIT || txn_status_of(entry) == TXN_PREPARE_ABORT;
}

/* ---- table.c ---- */

struct txn_entry *txn_entry_find(const struct txn_table *table, struct wire_string id);
struct txn_entry *txn_entry_find_or_make(struct txn_table *table, struct wire_string id);
/* Frees an entry that is neither stored nor alive.  Records below applied_offset are applied. */
void txn_entry_drop_if_unused(struct txn_table *table, struct txn_entry *entry,
                              uint64_t applied_offset);
/* Returns the memory that an id takes. */
size_t txn_entry_bytes(struct wire_string id);
/* Sets the status, and has the next tick write the entry's state. */
void txn_entry_change(struct txn_table *table, struct txn_entry *entry, enum txn_status status);

/* ---- partitions.c ---- */

bool txn_partitions_have(const txn_state *state, struct wire_string topic, int32_t index);
/* Returns at least the bytes by which a request's partitions enlarge the set; 0: it has them all.
 */
size_t txn_partitions_growth(const txn_state *state, const struct txn_request *request);
void txn_partitions_add(struct txn_table *table, struct txn_entry *entry, struct wire_string topic,
                        int32_t index);
void txn_partitions_clear(struct txn_table *table, struct txn_entry *entry);

/* ---- decide.c ---- */

/* Changes the state as the request demands.  CONCURRENT_TRANSACTIONS: decide the request again
 * after the markers. */
enum wire_error txn_decide(struct txn_table *table, struct txn_request *request);
/* Aborts an open transaction without its producer, and raises the epoch. */
void txn_fence(struct txn_table *table, struct txn_entry *entry, bool may_recover);
void txn_complete(struct txn_table *table, struct txn_entry *entry);

/* ---- responses.c ---- */

void txn_respond_now(struct txn_request *request, enum wire_error error);
void txn_append_changes(struct txn_table *table);

/* ---- deadlines.c ---- */

void txn_watch_timeout(struct txn_table *table, struct txn_entry *entry);
void txn_watch_expiry(struct txn_table *table);

/* ---- records.c ---- */

void txn_record_write(const struct txn_entry *entry, struct wire_batch_writer *batch);
/* Stores a committed value.  Returns false when the id or the value is invalid. */
bool txn_record_store(struct txn_table *table, struct wire_string id, struct wire_bytes value);

/* Notes a high watermark.  Returns true when the table must not act on it yet. */
bool txn_hold_withholds(struct txn_table *table, uint64_t high_watermark);
int64_t txn_hold_due_ms(const struct txn_table *table);
void txn_hold_tick(struct txn_table *table);

#endif
