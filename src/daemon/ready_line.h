/* SPDX-License-Identifier: Apache-2.0
 *
 * ready_line.h -- prints the words of Kafka's log that Testcontainers waits for, once the broker is
 * ready in the sense of /readyz.  They go to standard output, so log_level cannot hide them.
 *
 * Locality: started and stopped by the main thread; has a thread of its own until then.
 */
#ifndef DAEMON_READY_LINE_H
#define DAEMON_READY_LINE_H

#include "broker/broker.h"

struct ready_line;

/* Returns NULL, after a warning, when no thread can be started. */
struct ready_line *ready_line_start(struct broker *broker, uint32_t broker_id);
/* Ends the waiting, from any thread.  Shards that have ended would let each look wait in vain.
 * Accepts NULL. */
void ready_line_cancel(struct ready_line *line);
/* Must precede broker_free().  Accepts NULL. */
void ready_line_stop(struct ready_line *line);

#endif
