/* SPDX-License-Identifier: Apache-2.0
 *
 * alive_mark.h -- records the last time at which this process was alive, for the next process on
 * the same data directory.  A wall clock that is wrong at the next start then deletes nothing
 * (age_clock.h).
 *
 * Locality: shard 0.
 */
#ifndef BROKER_DISK_ALIVE_MARK_H
#define BROKER_DISK_ALIVE_MARK_H

#include "broker/state/shard_service.h"

/* Writes the mark every minute, and at the stop. */
extern const struct shard_service alive_mark_service;

#endif
