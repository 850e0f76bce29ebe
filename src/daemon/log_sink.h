/* SPDX-License-Identifier: Apache-2.0
 *
 * log_sink.h -- writes trace lines with their time to standard error.
 *
 * A thread of its own writes the lines.  A reader that stands still (a full pipe, a suspended
 * terminal) stops only that thread: lines wait in a bounded queue.  A full queue drops and counts
 * lines, and the log later tells the count.
 *
 * The broker may end right after an error line.  So the thread that logs an error waits a moment
 * until the line is written, unless the reader stands still.
 *
 * Locality: started and ended by the main thread; lines come from all.
 */
#ifndef DAEMON_LOG_SINK_H
#define DAEMON_LOG_SINK_H

struct log_sink;

/* Starts the sink for level "debug", "info", "warn" or "error" and above.  Returns NULL when no
 * thread can be started. */
struct log_sink *log_sink_start(const char *level);
/* Waits until all lines are written, a second at most. */
void log_sink_drain(struct log_sink *sink);

#endif
