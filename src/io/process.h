/* SPDX-License-Identifier: Apache-2.0
 *
 * process.h -- the process: its limit of open files, the boot that it runs in, and its end.
 *
 * Locality: any thread.
 */
#ifndef IO_PROCESS_H
#define IO_PROCESS_H

#include <stdbool.h>
#include <stdint.h>

/* Returns the limit of open descriptors (ulimit -n); UINT32_MAX: no limit. */
uint32_t io_process_descriptors_max(void);

/* Returns how many more descriptors may be opened for new logs and connections.  Some descriptors
 * are reserved: logs in use need them, because a log opens its next file before it closes the old
 * one. */
uint32_t io_process_descriptors_left(void);

/* Gives free memory back to the system, unless another thread is doing so.  May take milliseconds,
 * so call this in a work. */
void io_process_trim_memory(void);

/* Returns the most heap bytes that were in use since the previous call.  Only one thread calls
 * this.
 */
uint64_t io_process_take_memory_peak(void);

#define IO_BOOT_ID_PATH "/proc/sys/kernel/random/boot_id"
#define IO_BOOT_ID_BYTES 36

/* Fills in the text that the kernel draws at each boot.  Returns false where /proc hides it. */
bool io_process_boot_id(char id[IO_BOOT_ID_BYTES]);

/* Ends the process at once: no exit handler runs, and queued data is neither sent nor written. */
_Noreturn void io_process_end(int status);

#endif
