/* SPDX-License-Identifier: Apache-2.0
 *
 * faults.c -- the faults that last, each with its bounds and the rules that only it has.
 */
#include "cluster_sim/lasting/fleet.h"
#include "cluster_sim/lasting/inspection.h"
#include "cluster_sim/producer.h"

static struct sim_host *victim_of(const struct fleet *fleet)
{
    return sim_host_at(fleet->world, fleet->victim);
}

static struct inspected_metadata metadata_of(const struct fleet *fleet)
{
    return inspect_metadata(sim_host_at(fleet->world, fleet->witness), fleet->victim);
}

/* ---- Disks ---- */

/* The load leaves a backlog that leaders could send again and again. */
static void fill_disk(struct fleet *fleet)
{
    sim_disk_set_capacity(victim_of(fleet), sim_disk_used(victim_of(fleet)) + (128 << 20));
    fleet_load(fleet, 1000);
    (void)fleet_pass(fleet, 4 * FLEET_SECOND);
}

static void slow_disk(struct fleet *fleet)
{
    uint64_t ns = (400 + prng_below(&fleet->prng, 1600)) * FLEET_MS;
    sim_disk_set_syncs(victim_of(fleet), ns, ns);
}

static void hang_disk(struct fleet *fleet)
{
    sim_disk_slow(victim_of(fleet), 3600 * FLEET_SECOND);
}

static void slow_all_disks(struct fleet *fleet)
{
    uint64_t changes = metadata_of(fleet).changes;
    for (uint32_t id = 1; id <= fleet->size; id++) {
        sim_disk_set_syncs(sim_host_at(fleet->world, id), 500 * FLEET_MS, 700 * FLEET_MS);
    }
    if (fleet_pass(fleet, 20 * FLEET_SECOND) && metadata_of(fleet).changes != changes) {
        sim_world_fail(fleet->world, "rest: leaders have moved, although all disks are slow");
    }
}

/* ---- Links ---- */

static void move_far(struct fleet *fleet)
{
    for (uint32_t id = 1; id <= fleet->size; id++) {
        if (id != fleet->victim) {
            sim_network_set_distance(fleet->world, fleet->victim, id, 150 * FLEET_MS);
        }
    }
}

static bool has_slow_network(struct fleet *fleet, uint32_t id)
{
    return inspect_fitness(sim_host_at(fleet->world, id)) == FITNESS_SLOW_NETWORK;
}

/* A wrong verdict would last for 20 seconds. */
static void check_none_is_slow(struct fleet *fleet)
{
    for (uint32_t id = 1; id <= fleet->size; id++) {
        if (has_slow_network(fleet, id)) {
            sim_world_fail(fleet->world, "fitness: broker %u is slow, although all links are equal",
                           id);
        }
    }
}

static void move_all_far(struct fleet *fleet)
{
    for (uint32_t one = 1; one <= fleet->size; one++) {
        for (uint32_t other = 1; other < one; other++) {
            sim_network_set_distance(fleet->world, one, other, 150 * FLEET_MS);
        }
    }
    if (fleet_pass(fleet, 20 * FLEET_SECOND)) {
        check_none_is_slow(fleet);
    }
}

static void limit_sending(struct fleet *fleet, uint32_t from, bool has_one_queue)
{
    for (uint32_t to = 1; to <= fleet->size; to++) {
        if (to != from) {
            sim_network_set_bandwidth(fleet->world, from, to, 800000, has_one_queue);
        }
    }
}

/* Any other leader of the hot partition would fill its links too.  With one queue, the brokers
 * learn that only by a transfer, and one back to the preferred leader. */
static void fill_equal_links(struct fleet *fleet)
{
    bool has_one_queue = prng_below(&fleet->prng, 2) == 0;
    for (uint32_t id = 1; id <= fleet->size; id++) {
        limit_sending(fleet, id, has_one_queue);
    }
    for (uint32_t round = 0; round < (has_one_queue ? 4 : 2); round++) {
        fleet_saturate(fleet, 1);
        if (!has_one_queue || round == 3) {
            check_none_is_slow(fleet);
        }
    }
    if (!has_one_queue) {
        fleet_check_health(fleet, "link_slow");
    }
}

static void fill_narrow_links(struct fleet *fleet)
{
    limit_sending(fleet, fleet->victim, prng_below(&fleet->prng, 2) == 0);
    fleet_saturate(fleet, 3);
    if (!has_slow_network(fleet, fleet->victim)) {
        sim_world_fail(fleet->world, "fitness: a broker that lacks bandwidth is fit");
    }
}

static void break_link(struct fleet *fleet)
{
    sim_network_cut(fleet->world, fleet->victim, fleet->witness);
    if (prng_below(&fleet->prng, 2) == 0) {
        sim_network_cut(fleet->world, fleet->witness, fleet->victim);
    }
}

static void cut_off(struct fleet *fleet)
{
    for (uint32_t id = 1; id <= fleet->size; id++) {
        if (id != fleet->victim) {
            sim_network_cut(fleet->world, fleet->victim, id);
            sim_network_cut(fleet->world, id, fleet->victim);
        }
    }
}

/* ---- Brokers ---- */

static void lose_rack(struct fleet *fleet)
{
    uint32_t held = metadata_of(fleet).held;
    for (uint32_t id = 1; id <= fleet->size; id++) {
        if (fleet_rack(fleet, id) == fleet_rack(fleet, fleet->victim)) {
            sim_host_kill(sim_host_at(fleet->world, id));
        }
    }
    if (!fleet_pass(fleet, 30 * FLEET_SECOND)) {
        return;
    }
    if (metadata_of(fleet).held != held) {
        sim_world_fail(fleet->world, "balance: the replicas of a lost rack have moved");
    }
    fleet_load(fleet, 1); /* a new idempotent producer */
    if (fleet_pass(fleet, 5 * FLEET_SECOND) &&
        (!sim_producer_is_ready(fleet->bulk) || metadata_of(fleet).controller == 0)) {
        sim_world_fail(fleet->world, "liveness: the controllers have stopped with one rack");
    }
}

static bool is_replaced(struct fleet *fleet)
{
    return metadata_of(fleet).held == 0 && !metadata_of(fleet).subject_votes;
}

static void lose_broker(struct fleet *fleet)
{
    sim_host_cut_power(victim_of(fleet));
    (void)fleet_await(fleet, is_replaced, 40, "balance: a dead broker is not replaced");
}

static bool is_victim_ready(struct fleet *fleet)
{
    return inspect_is_ready(victim_of(fleet));
}

static bool has_victim_ended(struct fleet *fleet)
{
    return sim_host_state(victim_of(fleet)) == SIM_HOST_IDLE;
}

static void stop_victim(struct fleet *fleet)
{
    sim_host_terminate(victim_of(fleet));
    (void)fleet_await(fleet, has_victim_ended, 8, "a broker does not end");
}

/* Each broker is stopped as soon as the one before it says that it is ready. */
static void restart_in_turn(struct fleet *fleet)
{
    fleet_load(fleet, 300);
    for (uint32_t turn = 0; turn < 3 && sim_world_failure(fleet->world) == NULL; turn++) {
        fleet->victim = (fleet->victim + fleet->size / 3 - 1) % fleet->size + 1;
        stop_victim(fleet);
        if (fleet_pass(fleet, 3 * FLEET_SECOND)) {
            fleet_start(fleet, fleet->victim);
            (void)fleet_await(fleet, is_victim_ready, 10, "readiness: a broker is not ready");
        }
    }
}

/* The backlog is several times the memory for unflushed bytes, and the disk slower than the
 * network. */
static void return_far_behind(struct fleet *fleet)
{
    int64_t acked[HISTORY_PARTITIONS_MAX];
    bool
        had_replica[HISTORY_PARTITIONS_MAX]; /* readiness waits for none that a reassignment adds */
    for (uint32_t i = 0; i < HISTORY_PARTITIONS_MAX; i++) {
        had_replica[i] = inspect_end_offset(victim_of(fleet), "t0", i) != INT64_MAX;
    }
    stop_victim(fleet);
    fleet_load(fleet, 8000);
    (void)fleet_pass(fleet, 5 * FLEET_SECOND);
    sim_producer_quiet(fleet->bulk);
    for (uint32_t i = 0; i < HISTORY_PARTITIONS_MAX; i++) {
        acked[i] = history_partition(&fleet->history, 0, i)->acked_max;
    }
    if (!fleet_pass(fleet, FLEET_SECOND)) {
        return;
    }
    sim_disk_set_syncs(victim_of(fleet), 300 * FLEET_MS, 310 * FLEET_MS);
    fleet_start(fleet, fleet->victim);
    bool is_ready = fleet_await(fleet, is_victim_ready, 60, "readiness: a broker is not ready");
    for (uint32_t i = 0; is_ready && i < HISTORY_PARTITIONS_MAX; i++) {
        if (had_replica[i] && inspect_end_offset(victim_of(fleet), "t0", i) <= acked[i]) {
            sim_world_fail(fleet->world, "readiness: the broker is ready, but t0-%u is behind", i);
        }
    }
    sim_disk_set_syncs(victim_of(fleet), FLEET_MS, FLEET_MS);
    (void)fleet_pass(fleet, 10 * FLEET_SECOND);
}

static bool has_its_part(struct fleet *fleet)
{
    return metadata_of(fleet).held > 0 && metadata_of(fleet).moving == 0;
}

/* Producers write more than catch_up_bytes_per_second, and the new broker is some way off. */
static void grow_under_load(struct fleet *fleet)
{
    fleet_load(fleet, 700);
    for (uint32_t id = 1; id <= fleet->size; id++) {
        if (id != fleet->victim) {
            sim_network_set_distance(fleet->world, fleet->victim, id, 20 * FLEET_MS);
        }
    }
    fleet_start(fleet, fleet->victim);
    (void)fleet_await(fleet, has_its_part, 60, "balance: the moves to a new broker do not end");
}

/* New faults go to the end, so that every seed keeps its world. */
const struct lasting_fault lasting_faults[] = {
    {"a full disk", fill_disk, "disk_full", 0, 1000, 3, FLEET_ANY},
    {"a slow disk", slow_disk, "disk_slow", 15000, 250, 3, FLEET_ANY},
    {"a disk that hangs", hang_disk, "disk_hangs", 10000, 1000, 3, FLEET_ANY},
    {"slow disks everywhere", slow_all_disks, "disk_slow", 0, 10000, 3, FLEET_ANY},
    {"a far broker", move_far, "link_slow", 25000, 250, 3, FLEET_ANY},
    {"a broken link", break_link, "link_broken", 15000, 1000, 3, FLEET_ANY},
    {"a broker that is cut off", cut_off, "broker_down", 10000, 1000, 3, FLEET_ANY},
    {"a lost rack", lose_rack, "broker_down", 0, 3000, 3, FLEET_ANY},
    {"a dead broker", lose_broker, "broker_down", 20000, 6000, 6, FLEET_ANY},
    {"a rolling restart", restart_in_turn, NULL, 0, 1000, 3, FLEET_ANY},
    {"a return from far behind", return_far_behind, NULL, 0, 3000, 3, FLEET_ANY},
    {"a new broker", grow_under_load, NULL, 0, 1000, 6, FLEET_WITHOUT_VICTIM},
    {"far brokers everywhere", move_all_far, "link_slow", 0, 1000, 3, FLEET_ANY},
    {"a hot partition", fill_equal_links, NULL, 0, 1500, 3, FLEET_OF_THREE},
    {"little bandwidth", fill_narrow_links, NULL, 20000, 250, 3, FLEET_SMALLEST},
};

const size_t lasting_fault_count = sizeof lasting_faults / sizeof lasting_faults[0];
