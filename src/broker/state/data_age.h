/* SPDX-License-Identifier: Apache-2.0
 *
 * data_age.h -- the time by which a shard measures the age of data (age_clock.h).
 *
 * Locality: the shard that is passed.
 */
#ifndef BROKER_STATE_DATA_AGE_H
#define BROKER_STATE_DATA_AGE_H

#include "broker/state/shard_service.h"
#include "broker/state/steady_clock.h"

extern const struct shard_service data_age_service;

int64_t data_age_time_ms(struct broker_shard *shard);
/* Returns the time for deletions by age, or 0 so that none happens.  0 is for a broker with an
 * empty disk that has joined others and can only rely on its own wall clock. */
int64_t data_age_deletion_time_ms(struct broker_shard *shard);
/* Returns this broker's time for delayed records. */
struct time_range data_age_steady_time(struct broker_shard *shard);

#endif
