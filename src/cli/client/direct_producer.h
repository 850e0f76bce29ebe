/* SPDX-License-Identifier: Apache-2.0
 *
 * direct_producer.h -- sends records with the timestamp 0, which librdkafka takes for the present.
 *
 * The producer is idempotent, and has one batch under way at a time.  Records that follow each
 * other in one partition share a batch.
 *
 * Locality: main thread; blocks.
 */
#ifndef CLI_CLIENT_DIRECT_PRODUCER_H
#define CLI_CLIENT_DIRECT_PRODUCER_H

#include "cli/tool/message.h"
#include "cli/tool/tool.h"

struct direct_producer;

/* Opens no connection.  codec: as librdkafka names it.  The options must outlive the producer. */
struct direct_producer *direct_producer_new(const struct tool_options *options, const char *codec);
/* Drops a batch that was not flushed.  Accepts NULL. */
void direct_producer_free(struct direct_producer *producer);

/* Both add the records that a broker has stored to *acknowledged.  After a failure they return
 * false with a message, and later calls fail without one. */
/* Copies a message into the batch, and flushes first when it does not belong there. */
bool direct_producer_add(struct direct_producer *producer, const struct message *message,
                         long long *acknowledged);
bool direct_producer_flush(struct direct_producer *producer, long long *acknowledged);

#endif
