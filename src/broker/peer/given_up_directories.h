/* SPDX-License-Identifier: Apache-2.0
 *
 * given_up_directories.h -- the data directories of other brokers that the cluster has given up.
 * This broker ignores a broker that comes with such a directory, even before the metadata is known.
 *
 * A broker that has just started has no metadata until its controller group has a leader.  Other
 * brokers connect before that.  A broker with a given-up data directory may bring a log and a term
 * that the cluster went on without (lost_brokers.h): if replicas listened to it, it could become
 * leader and cut off entries committed since.  So each broker keeps a copy of this part of the
 * metadata in its data directory, and starts with this copy.
 *
 * A directory id is given up for good, so an old copy of the list refuses nobody wrongly.
 *
 * Locality: all shards read the list loaded at the start, which does not change; shard 0 owns the
 * rest.
 */
#ifndef BROKER_PEER_GIVEN_UP_DIRECTORIES_H
#define BROKER_PEER_GIVEN_UP_DIRECTORIES_H

#include "base/buf.h"
#include "base/uuid.h"
#include "cluster/cluster.h"

#include <stdbool.h>
#include <stdint.h>

struct broker_shard;

struct given_up_directories {
    uint32_t count;
    struct given_up_entry {
        uint32_t broker_id;
        struct uuid directory_id;
        bool may_return;
    } * entries;
};

/* Loads the copy in the data directory.  The list is empty when the file is missing, or damaged
 * (with a warning).  May block. */
void given_up_directories_load(struct given_up_directories *given_up, const char *data_directory);
void given_up_directories_free(struct given_up_directories *given_up);

/* Judges the data directory of a broker that connects.  A broker that has left the cluster gets
 * CURRENT: it is a member of no group, and its registration is refused (registration.c). */
enum cluster_directory_verdict
given_up_directories_judge(const struct broker_shard *shard, uint32_t broker_id,
                           const struct cluster_directory *directory);

/* Keeps the copy up to date with the metadata.  Owned by shard 0. */
struct given_up_keeper {
    struct broker_shard *shard;
    struct buf *written; /* content of the file; NULL: unknown */
    bool is_writing;
    uint64_t look_again_ns;
};

void given_up_keeper_pass(struct given_up_keeper *keeper);
/* Returns true when the file contains everything that the metadata here says. */
bool given_up_keeper_is_up_to_date(const struct given_up_keeper *keeper);
bool given_up_keeper_is_idle(const struct given_up_keeper *keeper);
void given_up_keeper_free(struct given_up_keeper *keeper);

#endif
