/* SPDX-License-Identifier: Apache-2.0
 *
 * controls.h -- reads the control entries of a log, which are all in memory.
 *
 * Locality: the shard of the log.
 */
#ifndef LOG_CONTROLS_H
#define LOG_CONTROLS_H

#include "log/entry.h"

struct log;

/* Finds the first control entry after the index.  Returns false when there is none.  The payload is
 * borrowed until the log changes. */
bool log_control_after(const struct log *log, uint64_t index, struct log_entry *entry);

#endif
