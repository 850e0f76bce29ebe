/* SPDX-License-Identifier: Apache-2.0
 *
 * records.h -- reads the records that the admin client has fetched.
 *
 * Locality: main thread; blocks.
 */
#ifndef CLI_CLIENT_RECORDS_H
#define CLI_CLIENT_RECORDS_H

#include "cli/client/admin_client.h"
#include "cli/tool/message.h"
#include "wire/batch.h"

/* Walks the records of whole batches, without transaction markers. */
struct records {
    struct message message; /* the present one, until the next call */
    int64_t end_offset;     /* behind the batches that were read to their end */
    const char *error;      /* why the walk has ended early, or NULL */
    /* Private: */
    struct wire_bytes rest;
    struct wire_batch batch;
    struct wire_record_reader *reader;
    struct arena arena;
};

/* Borrows topic and bytes. */
void records_open(struct records *records, const char *topic, int32_t partition,
                  struct wire_bytes bytes);
bool records_next(struct records *records);
void records_close(struct records *records);
/* Gives the message the headers of a record.  They point into the record and the arena. */
void records_take_headers(struct wire_record record, struct message *message, struct arena *arena);

/* Fetches batches from the one that holds the offset on, and at least that one.  The bytes are
 * empty when the offset is outside of the partition, and valid until the client's next request.
 * No partition may be chosen.  Returns false after a message. */
bool records_fetch(struct admin_client *admin, struct admin_partition *partition, int64_t offset,
                   int32_t bytes_max, struct wire_bytes *bytes);

#endif
