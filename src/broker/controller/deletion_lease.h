/* SPDX-License-Identifier: Apache-2.0
 *
 * deletion_lease.h -- keeps a broker from deleting records on its own word.
 *
 * Each replica applies retention and compaction by itself, and any replica may lead later.  So one
 * broker that is wrong loses the records for consumers.  The responses to PeerPing correct it:
 *
 * - Its metadata may lack a change of configs.  A committed change is in the logs of a majority of
 *   the controllers.  A broker that has applied all that a majority has therefore knows every
 *   change from before its pings, and may delete for METADATA_WAIT_NS after them.  The response to
 *   a change waits as long for a broker that has not applied it (metadata_wait.h).
 * - Its clock may be wrong.  Ages count at most by the clocks of most brokers (cluster_time.h), and
 *   the timestamps that it gives are not behind those clocks.
 * - Its config file may have other topic_defaults.  A default removes a record only if the files of
 *   all brokers that it has heard of do so.
 *
 * The shards read the result through state/data_age.h and the rules of their topics.
 *
 * Locality: shard 0, which passes the lease to the other shards behind the metadata that it proves.
 */
#ifndef BROKER_CONTROLLER_DELETION_LEASE_H
#define BROKER_CONTROLLER_DELETION_LEASE_H

#include "broker/state/shard_service.h"

extern const struct shard_service deletion_lease_service;

/* Returns the last index of this broker's controller log, or -1 while the broker cannot vouch for
 * that log. */
int64_t deletion_lease_controller_index(const struct broker_shard *shard);

#endif
