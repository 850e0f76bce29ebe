/* SPDX-License-Identifier: Apache-2.0
 *
 * queues.h -- describes share groups: their members, and how far they are in each partition.
 *
 * Locality: main thread; blocks.
 */
#ifndef CLI_CLIENT_QUEUES_H
#define CLI_CLIENT_QUEUES_H

#include "cli/client/group_offsets.h"
#include "cli/client/groups.h"

/* Replaces the group's document by {queue, state, coordinator, members: [{member, client, host,
 * assigned}], partitions: [{topic, partition, start, figures}], figures}.  The figures are lag,
 * in_flight, retrying, dead_letters_waiting and oldest_ms, the age of the oldest unfinished record.
 * Further ones are waiting, parked, accepted, dead_letters, dropped, dropped_by_..., the text
 * obstacle, and grace_ms, the time until retention drops unfinished records.
 * A queue that does not exist has the state "Dead".  Returns false after a message. */
bool queues_describe(struct admin_client *admin, struct group *queue);
/* Does the same, and also returns false after a message when the queue does not exist. */
bool queues_describe_existing(struct admin_client *admin, struct group *queue);
/* Fills a queue, whose name is set, with its start offsets in the client's memory.  Returns false
 * with the client's error. */
bool queues_fetch_starts(struct admin_client *admin, struct admin_broker *coordinator,
                         struct group_offsets *queue);
/* Sets offset and share_state of one partition; the state is valid until the next request.  Returns
 * false after a message. */
bool queues_fetch_state(struct admin_client *admin, struct group *queue,
                        struct group_offset *place);
/* Sets has_had_members of up to GROUPS_PER_REQUEST_MAX listed queues.  Returns the first error. */
int16_t queues_find_unused(struct admin_client *admin, struct admin_broker *coordinator,
                           struct group *queues, int32_t count);

#endif
