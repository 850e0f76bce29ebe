/* SPDX-License-Identifier: Apache-2.0
 *
 * controller_addresses.h -- finds the addresses of other brokers in the log of the controller group
 * when this broker starts.
 *
 * The voters must find each other before they can elect a leader.  Brokers that `controllers` does
 * not name have registered their addresses in the controller log, perhaps behind the last snapshot.
 * After a start nobody knows yet which entries behind the snapshot are committed.  So this code
 * takes their addresses as hints.  A broker that responds there still has to prove its identity
 * (peer_dial.c).  The same records tell the cluster id before the metadata does (founding.h).
 *
 * Locality: shard 0.
 *
 * Private: for this folder alone.
 */
#ifndef BROKER_CONTROLLER_CONTROLLER_ADDRESSES_H
#define BROKER_CONTROLLER_CONTROLLER_ADDRESSES_H

#include "replica/replica.h"

#include <stdbool.h>

struct broker_shard;

/* Embedded in struct controller; begins zeroed. */
struct controller_addresses {
    struct broker_shard *shard;
    struct log_read read;
    uint64_t last_index; /* last index to read */
    bool is_reading;
};

/* Reads the log of the controller group, which has just started on this broker, and introduces the
 * brokers in it to the links (peer_link.h).  Stops at the end of the log, when the group stops, or
 * when the metadata is loaded, because the metadata has newer addresses.  Ignores what it cannot
 * read: the replica reports such damage itself. */
void controller_addresses_look_up(struct controller_addresses *addresses,
                                  struct broker_shard *shard, struct replica_group *group);

#endif
