/* SPDX-License-Identifier: Apache-2.0
 *
 * diverged.h -- keeps the directory of a replica that holds committed entries which its group has
 * lost, and counts such directories for the alarm.
 *
 * Example: broker 2 returns from a snapshot of its disk and elects a leader with the lagging broker
 * 3, while broker 1 is down.  Broker 1 then has the last copy of some acknowledged records, and the
 * new leader tells it to cut them.  The replica stops instead (replica_group_report_divergence()),
 * and an empty one takes its place (quarantine.c).  Its directory becomes
 *
 *     groups/<id>.diverged-<n>-at-<first offset that differs, if that is known>
 *
 * No broker ever deletes such a directory.  The alarm lasts until an operator has removed it.
 *
 * Locality: the shard of the manager; the functions with a data_directory where blocking is
 * allowed.
 *
 * Private: for this module alone.
 */
#ifndef REPLICA_DIVERGED_H
#define REPLICA_DIVERGED_H

#include "io/file.h"
#include "io/loop.h"

#define REPLICA_DIVERGED_SUFFIX ".diverged-"

struct replica_manager;

struct replica_divergence {
    bool is_found;
    uint64_t offset; /* the first one that the group has lost, or has given to another record */
};

struct replica_diverged_watch {
    struct replica_manager *manager;
    struct io_timer timer;
    struct io_work work;
    bool is_counting;
    bool is_outdated; /* a directory may have come since the running count began */
    uint64_t count;   /* belongs to the work while is_counting */
    int result;       /* the same */
};

void replica_diverged_watch_init(struct replica_diverged_watch *watch,
                                 struct replica_manager *manager);
/* Counts this shard's diverged directories into the manager's stats, and goes on doing so until
 * none is left.  Call this when one was found or made. */
void replica_diverged_watch_start(struct replica_diverged_watch *watch);
void replica_diverged_watch_stop(struct replica_diverged_watch *watch);

/* Writes a name for the diverged directory of a group that no directory has yet. */
void replica_diverged_free_path(const char *data_directory, uint64_t raft_group_id, uint64_t offset,
                                char *path);
/* Returns true while this broker keeps a diverged replica of the controller group.  The metadata
 * may then have forgotten a topic, so it does not prove that a replica is needless. */
bool replica_diverged_doubts_deletions(const char *data_directory);

#endif
