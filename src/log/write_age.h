/* SPDX-License-Identifier: Apache-2.0
 *
 * write_age.h -- tells how long ago an offset was written, whatever the timestamps of its records
 * say.
 *
 * Locality: the shard of the log.
 */
#ifndef LOG_WRITE_AGE_H
#define LOG_WRITE_AGE_H

#include "log/log.h"

/* Returns the time since the last write to the offset's segment, or to the first segment if the
 * offset is deleted.  The offset is at least that old.  Returns 0 when nothing is known. */
int64_t log_write_age_ms(const struct log *log, uint64_t offset, int64_t wall_ms);

#endif
