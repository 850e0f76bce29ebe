/* SPDX-License-Identifier: Apache-2.0
 *
 * data_age.h -- the time by which a shard measures the age of data (age_clock.h).
 *
 * Locality: the shard that is passed.
 */
#ifndef BROKER_STATE_DATA_AGE_H
#define BROKER_STATE_DATA_AGE_H

#include "broker/clock/steady_clock.h"
#include "broker/state/shard_service.h"

extern const struct shard_service data_age_service;

/* Returns the time of the age clock, but at most a second more than the clocks of most brokers. */
int64_t data_age_time_ms(struct broker_shard *shard);
/* Returns the time with which the broker stamps data of its own: the wall clock, unless that is
 * behind the clocks of most brokers.  The others would else take new data for expired. */
int64_t data_age_stamp_ms(const struct broker_shard *shard);
/* Sets majority_lead_ms and majority_spread_ms of the shard. */
void data_age_take_majority(struct broker_shard *shard, int64_t lead_ms, int64_t spread_ms);
/* Returns the wall clock of most brokers.  The range is wide when no majority agrees, as with one
 * wrong clock of two.  Unlike the age clock, it does not lag by the downtime after a start. */
struct time_range data_age_present(const struct broker_shard *shard);
/* Returns true when data_age_present() has run for AGE_CLOCK_PATIENCE_NS without a start or a jump.
 * Before that it may be far too early, as before a time server has set it, so no age may count from
 * it. */
bool data_age_is_settled(const struct broker_shard *shard);
/* Returns true when the timestamp is older than age_ms by the latest time that it may be.  Until
 * the time is settled, that is at least the end of the last run.  In the first moments after a
 * start, while the broker awaits any other broker's clock, every timestamp may be that old. */
bool data_age_may_exceed(const struct broker_shard *shard, int64_t timestamp_ms, int64_t age_ms);
/* Returns true while the configs that this shard knows are proven to be those in force.  Retention
 * and compaction must not remove records otherwise (controller/deletion_lease.h). */
bool data_age_has_lease(const struct broker_shard *shard);
/* Returns the pause after a check that recurs every interval_ms.  A check without the lease is
 * repeated sooner: in a large cluster idle links ping so rarely that the lease has regular gaps. */
uint64_t data_age_check_pause_ns(const struct broker_shard *shard, uint32_t interval_ms);
/* Returns the time for deletions by age, or 0 so that none happens.  0 is for a broker with an
 * empty disk that has joined others and can only rely on its own wall clock. */
int64_t data_age_deletion_time_ms(struct broker_shard *shard);
/* Returns this broker's time for delayed records. */
struct time_range data_age_steady_time(struct broker_shard *shard);

#endif
