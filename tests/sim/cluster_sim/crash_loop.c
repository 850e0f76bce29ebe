/* SPDX-License-Identifier: Apache-2.0
 *
 * crash_loop.c -- see crash_loop.h.
 */
#include "cluster_sim/crash_loop.h"

#include "cluster_sim/cluster_sim.h"
#include "io/loop.h"

#include <stdio.h>
#include <string.h>

#define ENDS_MAX 4
#define PAUSE_MS_MAX 3000
#define END_PATIENCE_MS 5000
#define LAST_LIFE_MS_MAX 2500
#define KILL_OPERATION_MAX 400

struct choice {
    struct crash_loop *loop;
    uint32_t seen;
};

static uint64_t draw(struct crash_loop *loop, uint64_t bound)
{
    return prng_below(&loop->prng, bound);
}

static void postpone(struct crash_loop *loop, const struct cluster_sim *sim, uint64_t ms)
{
    loop->due_ns = sim_world_now_ns(sim->world) + ms * NS_PER_MS;
}

/* Takes each file with the same chance, and then its extension, its name or its folder. */
static bool consider_file(const char *path, uint64_t size_bytes, void *context)
{
    struct choice *choice = context;
    struct crash_loop *loop = choice->loop;
    (void)size_bytes;
    if (draw(loop, ++choice->seen) != 0) {
        return true;
    }
    const char *name = strrchr(path, '/') + 1;
    const char *extension = strrchr(name, '.');
    if (draw(loop, 3) == 0) {
        snprintf(loop->part, sizeof loop->part, "%.*s", (int)(name - 1 - path), path);
    } else {
        snprintf(loop->part, sizeof loop->part, "%s", extension != NULL ? extension : name);
    }
    return true;
}

static void arrange_end(struct crash_loop *loop, struct cluster_sim *sim)
{
    struct sim_host *host = sim->hosts[loop->host];
    if (draw(loop, 4) == 0) {
        sim_host_crash_at_operation(host, 1 + draw(loop, KILL_OPERATION_MAX), SIM_CRASH_KILL);
    } else {
        atlas_fail_sync(sim->atlas, loop->host, loop->part);
    }
    postpone(loop, sim, END_PATIENCE_MS);
}

static void begin(struct crash_loop *loop, struct cluster_sim *sim)
{
    loop->host = 1 + (uint32_t)draw(loop, sim->swarm.brokers);
    if (sim_host_state(sim->hosts[loop->host]) != SIM_HOST_RUNNING) {
        return;
    }
    loop->is_running = true;
    loop->ends_left = 1 + (uint32_t)draw(loop, ENDS_MAX);
    loop->starts = sim_host_starts(sim->hosts[loop->host]);
    loop->part[0] = '\0';
    sim_disk_list(sim->hosts[loop->host], consider_file, &(struct choice){.loop = loop});
    sim_world_trace(sim->world, "fault crashloop of broker %u: %u ends, at syncs of \"%s\"",
                    loop->host, loop->ends_left, loop->part);
    arrange_end(loop, sim);
}

static void advance(struct crash_loop *loop, struct cluster_sim *sim)
{
    struct sim_host *host = sim->hosts[loop->host];
    if (sim->start_due_ns[loop->host] != 0) {
        sim->start_due_ns[loop->host] = sim_world_now_ns(sim->world);
    }
    if (loop->ends_left > 0 && sim_host_starts(host) != loop->starts) {
        loop->starts = sim_host_starts(host);
        if (--loop->ends_left > 0) {
            arrange_end(loop, sim);
        } else {
            postpone(loop, sim, draw(loop, LAST_LIFE_MS_MAX));
        }
    }
    if (sim_world_now_ns(sim->world) >= loop->due_ns) {
        sim_disk_drop_faults(host); /* the broker may sync no such path */
        sim_host_crash_at_operation(host, 1, SIM_CRASH_POWER);
        loop->is_running = false;
        postpone(loop, sim, draw(loop, PAUSE_MS_MAX));
    }
}

void crash_loop_watch(struct crash_loop *loop, struct cluster_sim *sim)
{
    if (sim->phase != CLUSTER_SIM_SAFETY || atlas_awaits_refusal(sim->atlas)) {
        return;
    }
    if (loop->host == 0) {
        prng_init(&loop->prng, sim->swarm.seed ^ 0x63726173686c6f6full);
    }
    if (loop->is_running) {
        advance(loop, sim);
    } else if (sim_world_now_ns(sim->world) >= loop->due_ns) {
        begin(loop, sim);
    }
}
