/* SPDX-License-Identifier: Apache-2.0
 *
 * data_directory.h -- the identity of a data directory: the file `meta`, and the lock that keeps a
 * second process out.
 *
 * Raft is safe only if no replica forgets a vote.  So the cluster must notice a broker that returns
 * with less than it had (docs/internals/design/identity.md).
 *
 * A directory gets a random id at its first start.  A broker with a new disk registers another id,
 * and so joins its groups without a vote instead of founding them again (founding.h).
 *
 * An older copy of a directory has the right id.  To reveal it, each start stores the next number
 * and a random id in `meta`, and the cluster remembers the last start that registered.  Suppose
 * that a copy is taken after start 5, and the broker then registers start 6 with the id A.  The
 * copy calls its next start 6 too, but draws the id B, so cluster/directory.c refuses it.
 *
 * Without `meta` or `commit-checkpoint`, a directory cannot prove that its replicas are whole.  The
 * directory then gets a new id.  Its replicas are in doubt: they keep their data, but vote only
 * after their leaders have readmitted them.
 *
 * Locality: the main thread before the shards run.  The setters block: call them where blocking is
 * allowed, one at a time.
 */
#ifndef BROKER_IDENTITY_DATA_DIRECTORY_H
#define BROKER_IDENTITY_DATA_DIRECTORY_H

#include "base/uuid.h"
#include "broker/config/config.h"
#include "cluster/cluster.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define DATA_DIRECTORY_NO_LIMIT UINT64_MAX
#define DATA_DIRECTORY_FOUNDERS_MAX 7

/* The formats of a whole directory (docs/internals/design/formats.md).  Each has the number of the
 * feature level that brings it.  data_directory_open() converts a directory below the floor. */
#define DATA_FORMAT_FLOOR 16
#define DATA_FORMAT_SAFE_DEFAULTS 17 /* logs and snapshots hold new records */
#define DATA_FORMAT_NEWEST DATA_FORMAT_SAFE_DEFAULTS

/* A broker that founded the controller group, with the directory that it had then. */
struct data_directory_founder {
    uint32_t broker_id;
    struct uuid directory_id;
};

struct data_directory {
    const char *path;
    uint32_t format; /* durable; running shards read their own data_format instead */
    struct uuid cluster_id;
    uint32_t broker_id;
    struct uuid id;
    /* The ids of the starts, numbered from first_start on: the last start that the cluster is
     * known to have registered, and all later ones up to this process's.  When the list is full, a
     * start reuses the last id. */
    uint64_t first_start;
    struct uuid starts[CLUSTER_DIRECTORY_STARTS_MAX];
    uint32_t start_count;
    bool is_renewed;       /* this start gave a directory with replicas a new id */
    bool is_loss_accepted; /* this start found no `meta`, which an operator removes to say so */
    bool has_joined;       /* the cluster has heard of this start */
    /* In ascending order of broker ids; empty until the founders are known. */
    struct data_directory_founder founders[DATA_DIRECTORY_FOUNDERS_MAX];
    uint32_t founder_count;
    /* The last time at which an earlier process was alive on this directory (alive_mark.h).
     * INT64_MAX: no process was. */
    int64_t alive_ms;
    /* Groups with a lower id existed before this directory was first registered.  If such a group
     * is assigned to this broker, an earlier directory was lost, and the replica here has no memory
     * of its votes.  The replica must then join the group and be filled by the others instead of
     * founding the group.  DATA_DIRECTORY_NO_LIMIT until the metadata is known for the first time.
     */
    uint64_t first_founded_group_id;
};

/* Returns the id by which the brokers and data directories of a cluster recognise each other.
 * Every broker derives the same id from the cluster's name.  Clients get a different id
 * (advertised_controller.h). */
struct uuid data_directory_cluster_id(const char *cluster_name);

/* Returns true when a broker has run in the directory: it has `meta`, `commit-checkpoint` or a
 * replica.  Other files prove nothing, because a new file system has `lost+found`. */
bool data_directory_is_used(const char *directory);

/* Locks an existing directory, makes or checks `meta`, takes an old directory to DATA_FORMAT_FLOOR,
 * and records the start.  fresh_id is the id for a new directory, start_id the id of this start.
 * Returns false with a message in error; for a directory of another broker or cluster the message
 * names both ids. */
bool data_directory_open(struct data_directory *directory, const struct broker_config *config,
                         const struct uuid *fresh_id, const struct uuid *start_id, char *error,
                         size_t error_size);

/* Opens the directory a second time, in the process that has locked it.  The broker calls this
 * after the verdict CLUSTER_DIRECTORY_DISPLACED: the broker ran on another disk while this one was
 * unmounted.  The directory gets a new id, and its replicas are in doubt. */
bool data_directory_take_back(struct data_directory *directory, const struct broker_config *config,
                              const struct uuid *fresh_id, const struct uuid *start_id, char *error,
                              size_t error_size);

/* Judges `meta` as data_directory_open() does, but neither locks nor writes.  Returns true also
 * when there is no such file. */
bool data_directory_check(const struct broker_config *config, char *error, size_t error_size);

/* Stores the founders durably.  Returns 0 or a negative errno. */
int data_directory_set_founders(struct data_directory *directory,
                                const struct data_directory_founder *founders,
                                uint32_t founder_count);
/* Records that the cluster has heard of this start, and that the groups below raft_group_id existed
 * before the directory was registered.  Earlier starts are no longer reported, but stay in starts,
 * which other threads read. */
int data_directory_set_joined(struct data_directory *directory, uint64_t raft_group_id);

/* Stores a higher format durably; older builds refuse the directory from then on.  Returns 0 or a
 * negative errno, and then nothing of the new format may be written. */
int data_directory_raise_format(struct data_directory *directory, uint32_t format);

/* Records that this process is alive at alive_ms.  Ignores a failure: the next process then begins
 * its age clock (age_clock.h) at an earlier time, and so only deletes data later. */
void data_directory_set_alive(const struct data_directory *directory, int64_t alive_ms);

#endif
