/* SPDX-License-Identifier: Apache-2.0
 *
 * classic.h -- the requests of classic members.
 *
 * consumer.h has their structs, and the rules for all requests.  A group of another kind that takes
 * classic members gets these requests through its struct classic_requests (kind.h).
 *
 * Locality: the shard of the partition.
 */
#ifndef CONSUMER_CLASSIC_CLASSIC_H
#define CONSUMER_CLASSIC_CLASSIC_H

#include "consumer/consumer.h"

void consumer_join(struct consumer_table *table, struct consumer_join *join);
void consumer_sync(struct consumer_table *table, struct consumer_sync *sync);
/* Responds at once. */
enum wire_error consumer_heartbeat(struct consumer_table *table, struct wire_string group_id,
                                   struct wire_string member_id, struct wire_string instance_id,
                                   int32_t generation);
/* Removes one member at once, by its id, or by its instance id when member_id is empty. */
enum wire_error consumer_leave(struct consumer_table *table, struct wire_string group_id,
                               struct wire_string member_id, struct wire_string instance_id);
/* Writes to the log that members have left a classic group, and then calls write->done, perhaps
 * from inside this call.  Otherwise the next coordinator would wait for their sessions to end. */
void consumer_keep_departures(struct consumer_table *table, struct wire_string group_id,
                              struct coordinator_write *write);

#endif
