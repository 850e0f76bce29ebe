/* SPDX-License-Identifier: Apache-2.0
 *
 * time_units.h -- the factors between units of time.
 *
 * Nanoseconds are unsigned, like the monotonic clock.  The other factors are of type int, and so
 * keep the sign of the time that they convert.
 */
#ifndef BASE_TIME_UNITS_H
#define BASE_TIME_UNITS_H

#define NS_PER_US 1000ull
#define NS_PER_MS 1000000ull
#define NS_PER_SECOND 1000000000ull

#define MS_PER_HOUR 3600000
#define MS_PER_DAY 86400000
#define SECONDS_PER_DAY 86400

#endif
