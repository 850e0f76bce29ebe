/* SPDX-License-Identifier: Apache-2.0
 *
 * headers.h -- gives the headers of a consumed message whole.
 *
 * librdkafka cuts the key of a header off at a zero byte.  Such a record is fetched once more, by
 * a request of the tool's own.
 *
 * Locality: main thread; blocks.
 */
#ifndef CLI_CLIENT_HEADERS_H
#define CLI_CLIENT_HEADERS_H

#include "cli/client/log_cursor.h"

#include <librdkafka/rdkafka.h>

/* Begins as {0}.  Keeps the last fetched batch, whose further records may be needed too. */
struct headers_source {
    struct admin_client admin; /* without options until the first fetch */
    struct log_cursor cursor;
};

/* Fills the headers of a message, which has its topic, partition and offset already.  They borrow
 * from the arena, the consumed message and the source until the next call.  Returns false when they
 * are not whole. */
bool headers_take(struct headers_source *source, const struct tool_options *options,
                  const rd_kafka_message_t *consumed, struct message *message, struct arena *arena);
void headers_source_free(struct headers_source *source);

#endif
