/* SPDX-License-Identifier: Apache-2.0
 *
 * rack_match.h -- puts as many units as possible into racks that have a replica of them.
 *
 * A rack holds the quotas of its seats, and competes with other racks for the pool's extras.
 *
 * Private: for this folder alone.
 */
#ifndef CONSUMER_ASSIGNOR_RACK_MATCH_H
#define CONSUMER_ASSIGNOR_RACK_MATCH_H

#include "consumer/assignor/pools.h"

/* Sets the rack of each unit, and writes how many extras each rack needs.  Parcels that have a
 * seat begin in the seat's rack, and leave only to make room for another unit. */
void rack_match(const struct pool *pool, int32_t rack_count, struct assignment_unit *units,
                int32_t count, int32_t *extras);

#endif
