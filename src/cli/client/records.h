/* SPDX-License-Identifier: Apache-2.0
 *
 * records.h -- checks and walks the batches and records in the bytes of a response.
 *
 * Locality: main thread.
 */
#ifndef CLI_CLIENT_RECORDS_H
#define CLI_CLIENT_RECORDS_H

#include "cli/tool/message.h"
#include "wire/batch.h"

/* Batch, record and message are valid until the next step. */
struct records {
    struct wire_batch batch;
    struct wire_record record;
    int64_t offset;         /* of the record */
    struct message message; /* see records_decode() */
    const char *error;      /* why the walk has ended early, or NULL */
    /* Private: */
    struct wire_bytes rest;
    struct wire_record_reader *reader; /* NULL before the batch's first record */
    struct arena arena;
};

/* Borrows topic and bytes.  The walk leaves out a last batch that is cut off. */
void records_open(struct records *records, const char *topic, int32_t partition,
                  struct wire_bytes bytes);
void records_close(struct records *records);

/* Goes to the next record that is no transaction marker, and decodes it. */
bool records_next(struct records *records);

/* Goes to the next batch, and decompresses nothing. */
bool records_next_batch(struct records *records);
/* Goes to the next record or marker of the present batch. */
bool records_next_in_batch(struct records *records);
/* Fills the message from the present record. */
void records_decode(struct records *records);

#endif
