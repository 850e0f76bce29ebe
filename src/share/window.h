/* SPDX-License-Identifier: Apache-2.0
 *
 * window.h -- the unfinished records of one share group in one partition: their owners, locks,
 * delivery counts and back-off (docs/internals/design/queues.md).
 *
 *     new --> ACQUIRED --> finished
 *              ^    | \
 *              |    v  `--> ARCHIVING --> finished
 *            AVAILABLE <------'
 *
 * ARCHIVING records are given up: a member has rejected them, or their attempts are used up.  With
 * SHARE_GIVE_UP_PARKS they stay in this state, until share_window_unpark() gives them new attempts.
 *
 * The window lists unfinished records alone.  Every other offset below end_offset is finished or
 * deferred (deferred.h), so a slow record costs one range and stops nobody.
 *
 * A lock names a member and its share session, the owner.  An inherited lock comes from an earlier
 * leader, and has no owner.  Only its member may acknowledge the record, or acquire it again.
 *
 * Each change that must be stored raises the version.  A record that has failed moves on only when
 * this version is saved, so no later leader gives it a lower delivery count.
 *
 * Locality: its owner, which also gives it the time.
 */
#ifndef SHARE_WINDOW_H
#define SHARE_WINDOW_H

#include "share/deferred.h"
#include "share/outcome.h"
#include "wire/error.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Bounds the memory and the stored state, also when a large batch passes rules.unfinished_max. */
#define SHARE_UNFINISHED_MAX 16384

/* The fate of a record that is given up. */
enum share_give_up { SHARE_GIVE_UP_PARKS, SHARE_GIVE_UP_WRITES_LETTER, SHARE_GIVE_UP_DROPS };

struct share_rules {
    int32_t lock_ms;
    int32_t delivery_count_limit;
    int32_t unfinished_max;
    int32_t backoff_ms; /* before the second attempt; 0: none */
    int32_t backoff_max_ms;
    int32_t deferred_max;
    enum share_give_up give_up;
    bool orders_keys;
};

enum share_record_state { SHARE_AVAILABLE, SHARE_ACQUIRED, SHARE_ARCHIVING };

enum { SHARE_KEY_UNREAD, SHARE_KEY_NO_RECORD, SHARE_KEY_NONE, SHARE_KEY_HASH_MIN };

struct share_range {
    int64_t first_offset;
    int64_t end_offset;
    int64_t due_ms;   /* end of the lock or of the back-off; 0: none */
    uint64_t member;  /* with SHARE_ACQUIRED */
    uint64_t owner;   /* the same; 0: the lock is inherited */
    uint64_t key;     /* a range with a hash has one record */
    uint64_t version; /* must be saved before the records move on; 0: it is */
    enum share_record_state state;
    int16_t delivery_count;
    bool is_rejected; /* with SHARE_ARCHIVING; otherwise the attempts are used up */
    bool is_next;     /* with orders_keys: no earlier record of its key is left */
};

struct share_ranges {
    struct share_range *at; /* ascending, without overlap */
    uint32_t count;
    uint32_t capacity;
};

struct share_counts {
    int64_t unfinished;
    int64_t acquired; /* among them, as are the next two */
    int64_t retrying;
    int64_t archiving;
    int64_t inherited;   /* among the acquired */
    int64_t backing_off; /* among the retrying */
    int64_t postponed;   /* among the archiving */
};

/* Numbers of records.  The owner may set them back to zero. */
struct share_totals {
    int64_t delivered;
    int64_t redelivered; /* among them */
    int64_t released;
    int64_t rejected;
    int64_t timed_out;
    struct share_outcomes outcomes;
};

/* Begins zeroed.  The owner writes rules and saved_version, and reads the rest. */
struct share_window {
    struct share_rules rules;
    uint64_t saved_version;
    uint64_t version;
    int64_t end_offset; /* the first record that was never delivered */
    int64_t now_ms;
    int64_t due_ms;     /* the next end of a lock or a back-off; INT64_MAX: none */
    int32_t backoff_ms; /* of the rules, when the ranges last followed them; as is the next */
    int32_t backoff_max_ms;
    bool was_isolated; /* the last acquisition */
    struct share_ranges ranges;
    struct share_ranges spare;
    struct share_counts counts; /* of the ranges */
    struct share_deferred deferred;
    struct share_order {
        bool is_marked;
        int64_t ready_count;
        int64_t unread_offset;    /* of the first range whose key is needed; -1: none */
        int64_t empty_end_offset; /* from end_offset up to here the log has no records */
    } order;
    struct share_outcomes outcomes; /* since the last reset */
    struct share_totals totals;
};

void share_window_free(struct share_window *window);
/* Forgets all records, and begins at the offset. */
void share_window_reset(struct share_window *window, int64_t start_offset);
/* Adds stored records at the end of the window.  Offsets between the ranges are finished. */
void share_window_restore(struct share_window *window, struct share_range range);
/* Sets the monotonic time, ends the locks that have run out, and moves records to and from the
 * deferred ones.  Call this also after a change of the rules. */
void share_window_set_time(struct share_window *window, int64_t now_ms);
/* Returns the time at which the window changes by itself, or INT64_MAX. */
int64_t share_window_next_ms(const struct share_window *window);
/* Forgets the records before the start of the log. */
void share_window_follow_start(struct share_window *window, int64_t log_start_offset);
/* Forgets the offsets from here on, which a log has lost and will assign again. */
void share_window_truncate(struct share_window *window, int64_t end_offset);

int64_t share_window_start_offset(const struct share_window *window);
int64_t share_window_lag(const struct share_window *window, int64_t high_watermark);
/* Returns the first unfinished offset that is not parked, or the next one to come. */
int64_t share_window_first_unparked(const struct share_window *window);
/* Returns the number of parked records.  The lag and counts.archiving include them. */
int64_t share_window_parked(const struct share_window *window);
/* Returns the counts with the deferred records. */
struct share_counts share_window_counts(const struct share_window *window);
/* Returns how many more records the window takes; may be negative. */
int64_t share_window_room(const struct share_window *window);

/* ---- Acquiring ---- */

struct share_span {
    int64_t first_offset;
    int64_t end_offset;
};

/* Returns the offsets to read for a fetch, or an empty span.  The span begins at the oldest record
 * that may be acquired, and holds at most records_max of them.  It ends before more than gap_max
 * other offsets in a row, which would be sent in vain.  member 0: any member. */
struct share_span share_window_offer(const struct share_window *window, uint64_t member,
                                     int64_t visible_end, int64_t records_max, int64_t gap_max);

struct share_acquired {
    int64_t first_offset;
    int64_t last_offset;
    int16_t delivery_count;
};

struct share_holder {
    uint64_t member; /* not 0 */
    uint64_t owner;  /* 0: the session is on another broker */
};

/* The records that one fetch takes from one window.  Its owner frees acquired. */
struct share_claim {
    struct share_holder holder; /* with an owner */
    int64_t records_left;       /* falls below 0 unless is_exact */
    bool is_exact;              /* otherwise the fetch takes whole batches */
    bool is_closed;             /* it has met a record that may be poison, and takes no more */
    struct share_acquired *acquired;
    uint32_t count;
    uint32_t capacity;
};

/* The owner reads the batches of an offer, and passes each stretch of them to one of these two, in
 * ascending order.  Skipping finishes offsets that hold nothing for members, such as markers. */
void share_window_acquire(struct share_window *window, struct share_claim *claim,
                          struct share_span batches);
void share_window_skip(struct share_window *window, struct share_span batches,
                       enum share_outcome outcome);
/* Turns an owner's locks into inherited ones, because their response was never sent. */
void share_window_disown(struct share_window *window, uint64_t owner, struct share_span span);

/* ---- The order of keys ---- */

struct share_record_key {
    int64_t offset;
    uint64_t key;
};

/* Returns the offset from which the window needs keys, or -1. */
int64_t share_window_keys_wanted(const struct share_window *window, int64_t visible_end);
/* Takes the keys of all records in a span that begins at that offset, in ascending order.
 * is_whole: the other offsets have no record. */
void share_window_set_keys(struct share_window *window, struct share_span span,
                           const struct share_record_key *keys, uint32_t count, bool is_whole);

/* ---- Acknowledging ---- */

/* The numbers are Kafka's. */
enum share_acknowledge_type { SHARE_GAP, SHARE_ACCEPT, SHARE_RELEASE, SHARE_REJECT, SHARE_RENEW };

struct share_acknowledgement {
    int64_t first_offset;
    int64_t last_offset;
    const int8_t *types; /* one for all offsets, or one for each */
    int32_t type_count;
};

/* Returns the highest type, or -1 when the client's acknowledgements are malformed. */
int share_acknowledgements_check(const struct share_acknowledgement *list, int32_t count);
/* Applies all of the checked acknowledgements, or none.  Ignores offsets before the start.  Returns
 * INVALID_REQUEST for a record that was never delivered, and INVALID_RECORD_STATE for one that the
 * holder does not hold. */
enum wire_error share_window_acknowledge(struct share_window *window, struct share_holder holder,
                                         const struct share_acknowledgement *list, int32_t count);
/* Releases the records of an owner that has left.  The attempt counts, because the record may have
 * crashed the owner. */
void share_window_release(struct share_window *window, uint64_t owner);
/* Ends the inherited locks of all other members.  The attempt does not count. */
void share_window_keep_members(struct share_window *window, const uint64_t *members, size_t count);

/* Gives up to count_max parked records all their attempts again.  Returns their number. */
int64_t share_window_unpark(struct share_window *window, int64_t count_max);

/* ---- Dead letters ---- */

/* Further records wait for their letters among the deferred ones. */
#define SHARE_LETTERS_MAX 1024

struct share_letter {
    int64_t offset;
    enum share_outcome outcome;
    int16_t delivery_count;
    bool is_rejected;
    bool is_postponed; /* in place of an outcome: the record lets the others pass for a while */
};

/* Lists the records from an offset on whose letters are due, and whose state is saved. */
uint32_t share_window_list_letters(const struct share_window *window, int64_t from_offset,
                                   struct share_letter letters[SHARE_LETTERS_MAX]);
/* Finishes or postpones such records. */
void share_window_archive(struct share_window *window, const struct share_letter *letters,
                          uint32_t count);

#endif
