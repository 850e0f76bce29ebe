/* SPDX-License-Identifier: Apache-2.0
 *
 * missing_mount.h -- starts a broker in the empty mount point of its disk, and mounts the disk
 * later.
 *
 * Without --init the broker must refuse to start.  With --init, as in a pod, it takes the mount
 * point for a new disk, and the cluster must take the true disk back afterwards.
 */
#ifndef CLUSTER_SIM_MISSING_MOUNT_H
#define CLUSTER_SIM_MISSING_MOUNT_H

#include <stdbool.h>
#include <stdint.h>

struct cluster_sim;

struct missing_mount {
    uint32_t host;   /* 0: none */
    bool is_mounted; /* again, and the broker has yet to register */
    bool inits;
    uint64_t until_ns;
};

bool missing_mount_may_begin(const struct cluster_sim *sim, uint32_t host);
void missing_mount_begin(struct missing_mount *mount, struct cluster_sim *sim, uint32_t host,
                         bool inits, uint64_t span_ns);
/* Checks the broker, and mounts its disk when the time is over, or at once with is_calm. */
void missing_mount_watch(struct missing_mount *mount, struct cluster_sim *sim, bool is_calm);
/* Returns true when the missing mount explains why the host's last process ended by itself. */
bool missing_mount_excuses(const struct missing_mount *mount, const struct cluster_sim *sim,
                           uint32_t host);

#endif
