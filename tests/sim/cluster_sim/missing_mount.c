/* SPDX-License-Identifier: Apache-2.0
 *
 * missing_mount.c -- see missing_mount.h.
 */
#include "cluster_sim/missing_mount.h"

#include "broker/state/broker_process.h"
#include "cluster_sim/cluster_sim.h"

#include <string.h>

bool missing_mount_may_begin(const struct cluster_sim *sim, uint32_t host)
{
    const struct broker *broker = sim_host_broker(sim->hosts[host]);
    return broker != NULL && broker->has_joined;
}

void missing_mount_begin(struct missing_mount *mount, struct cluster_sim *sim, uint32_t host,
                         bool inits, uint64_t span_ns)
{
    *mount = (struct missing_mount){
        .host = host, .inits = inits, .until_ns = sim_world_now_ns(sim->world) + span_ns};
    sim_host_kill(sim->hosts[host]);
    sim_host_unmount(sim->hosts[host]);
    sim_host_set_init(sim->hosts[host], inits);
    if (inits) {
        check_raft_injured(sim->raft, host);
    }
    sim_world_trace(sim->world, "host %u: its disk is not mounted%s", host,
                    inits ? ", and it runs --init" : "");
}

void missing_mount_watch(struct missing_mount *mount, struct cluster_sim *sim, bool is_calm)
{
    struct sim_host *host = sim->hosts[mount->host];
    const struct broker *broker = sim_host_broker(host);
    if (mount->is_mounted) {
        /* Until the broker has registered, the cluster may still take all its votes. */
        mount->host = broker != NULL && broker->has_joined ? 0 : mount->host;
        return;
    }
    if (!mount->inits && broker != NULL) {
        sim_world_fail(sim->world, "missing-mount: broker %u runs in an empty mount point",
                       mount->host);
    }
    if (!is_calm && sim_world_now_ns(sim->world) < mount->until_ns) {
        return;
    }
    sim_host_kill(host);
    sim_host_mount(host);
    sim_host_set_init(host, true);
    if (mount->inits) {
        check_raft_injured(sim->raft, mount->host);
    }
    sim_world_trace(sim->world, "host %u: its disk is mounted", mount->host);
    mount->is_mounted = true;
}

bool missing_mount_excuses(const struct missing_mount *mount, const struct cluster_sim *sim,
                           uint32_t host)
{
    return host == mount->host && !mount->inits &&
           strstr(sim_host_end_reason(sim->hosts[host]), "is not mounted") != NULL;
}
