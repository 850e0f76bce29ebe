/* SPDX-License-Identifier: Apache-2.0
 *
 * record_range.h -- turns the batches of a range of offsets into JSON records, within a budget.
 *
 * Locality: any thread.
 */
#ifndef ADMIN_API_RECORD_RANGE_H
#define ADMIN_API_RECORD_RANGE_H

#include "admin/api/record_decoder.h"
#include "admin/api/record_query.h"
#include "wire/fetch.h"

#include <jansson.h>

/* Shared by the ranges of one response.  The budget is spent when a rest is 0 or less. */
struct record_budget {
    size_t limit;           /* records of one range */
    size_t shown_bytes;     /* as in record_query.h */
    int64_t fetched_bytes;  /* the rests */
    int64_t unpacked_bytes; /* decoded ones count too */
    int64_t kept_bytes;
    struct record_filter filter;
    struct record_decoder *decoder; /* NULL: the registry is off */
};

struct record_range {
    int32_t partition;
    int64_t from;
    int64_t next;    /* Invariant: from <= next <= to, and records holds all matches before next */
    int64_t to;      /* the first offset behind the range */
    json_t *records; /* an array, by offset */
};

/* Whole batches, and what is known of their transactions. */
struct record_batches {
    struct wire_bytes bytes;
    bool is_held_back; /* the batches begin at or behind the last stable offset */
    /* The open transactions if held back, else the aborted ones. */
    struct fetch_response_aborted_transaction *transactions;
    size_t transaction_count;
};

bool record_budget_is_spent(const struct record_budget *budget);
bool record_range_is_complete(const struct record_range *range, const struct record_budget *budget);
/* Takes batches that were fetched at next.  The unreadable rest of a batch becomes one record with
 * the field "error". */
void record_range_take(struct record_range *range, struct record_budget *budget,
                       struct record_batches batches);

#endif
