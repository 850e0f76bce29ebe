/* SPDX-License-Identifier: Apache-2.0
 *
 * fake_io.h -- a disk in memory that can lose power, and a loop that runs one step at a time.
 *
 * This file implements the parts of io/file.h and io/loop.h that the log uses.  A file has a
 * visible and a durable content, and a directory visible and durable names.  A power cut keeps
 * everything synced, and a random part of the rest, sector by sector and name by name.
 */
#ifndef TESTS_LOG_FAKE_IO_H
#define TESTS_LOG_FAKE_IO_H

#include "base/prng.h"
#include "io/file.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

void fake_reset(void);
/* Runs one flush step or one work.  Returns false when none waits. */
bool fake_step(void);
/* Steps likewise, but leaves the works of io_sync_work_submit() waiting. */
bool fake_step_short(void);
/* Runs one of these long works, also in the middle of a flush. */
bool fake_step_long(void);
void fake_run(void); /* until nothing waits */
/* Holds up the flushes that begin with this file; NULL lets them go on. */
void fake_hang(const char *path);
/* Makes every write, sync and open fail with this negative errno from now on; 0 ends that. */
void fake_fail(int error);
/* Makes the nth file operation from now on (1: the next) fail with this negative errno; reads
 * count.  With is_lasting every later write, sync and open fails too, as if the process had died
 * there.  FAKE_SHORT_READ makes a read end early, as in a file that was cut meanwhile. */
#define FAKE_SHORT_READ 1
void fake_fail_at(uint32_t nth, int error, bool is_lasting);
bool fake_fault_is_ahead(void); /* the nth operation has not come yet */
/* Begins another process: pending flushes fail, and the disk works again. */
void fake_restart(void);
/* Acts as a failed sync: unsaved pages become clean, and no sync writes them before another write
 * does. */
void fake_lose_unsynced(void);
/* Cuts the power: pending flushes and works fail, and only what survived is on the disk. */
void fake_cut_power(struct prng *prng);
void fake_advance_ms(int64_t ms);
/* cold: io_file_read_cached gives nothing until the file is read */
void fake_page_cache(bool is_cold);
struct io_loop *fake_loop(void);

/* These functions show and change the content of files. */
uint8_t *fake_file(const char *path, size_t *size); /* NULL when there is none; borrowed */
void fake_file_put(const char *path, const void *data, size_t size); /* durable */
size_t fake_file_count(void);
uint64_t fake_sync_count(void);             /* of files */
uint64_t fake_read_bytes(void);             /* of open files */
void fake_set_free_bytes(uint64_t bytes);   /* as io_path_free_space() reports them */
uint64_t fake_held_bytes(const char *path); /* by io_path_hold() */
void fake_refuse_holding(int error);        /* 0: io_path_hold() works again */

#endif
