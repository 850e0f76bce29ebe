/* SPDX-License-Identifier: Apache-2.0
 *
 * control_group.h -- reads the limits that control groups set for this process.
 *
 * In both functions root is the directory above /proc and /sys, "" except in tests.
 *
 * Locality: any thread that may block.
 */
#ifndef IO_CONTROL_GROUP_H
#define IO_CONTROL_GROUP_H

#include <stdint.h>

/* Returns the processor time (cpu.max, cpu.cfs_quota_us) in processors, rounded up; UINT32_MAX: no
 * limit. */
uint32_t io_processors_granted(const char *root);
/* Returns the memory (memory.max, memory.high, memory.limit_in_bytes); UINT32_MAX: no limit. */
uint32_t io_mebibytes_granted(const char *root);

#endif
