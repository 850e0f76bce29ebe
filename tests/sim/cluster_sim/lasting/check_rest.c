/* SPDX-License-Identifier: Apache-2.0
 *
 * check_rest.c -- see check_rest.h.
 *
 * The probe's records can take two brokers past the planner's tolerance at any moment, and then
 * replicas must move.  This file recognizes such a plan by the logs' sizes, and then judges the
 * time after it.  All other moves break the rule.
 */
#include "cluster_sim/lasting/check_rest.h"

#include "cluster_sim/lasting/inspection.h"

#include <inttypes.h>

#define SETTLE_NS (15 * FLEET_SECOND)
#define QUIET_BYTES_A_BROKER_SECOND 40000ULL
/* The planner's least tolerance of 2 MiB, less a margin for its rounding and the probe's records.
 */
#define GAP_BYTES_MIN (3 << 19)

struct placement {
    struct inspected_partition partitions[HISTORY_TOPICS_MAX * HISTORY_PARTITIONS_MAX];
};

struct imbalance {
    int64_t gap_bytes; /* between the fullest and the emptiest broker */
    int64_t squares;   /* the sum of the squares of the brokers' bytes */
};

static void find_placement(const struct fleet *fleet, struct placement *placement)
{
    for (uint32_t i = 0; i < fleet->history.topic_count * HISTORY_PARTITIONS_MAX; i++) {
        placement->partitions[i] = inspect_partition(
            fleet->world, fleet->witness, fleet->history.topics[i / HISTORY_PARTITIONS_MAX].name,
            i % HISTORY_PARTITIONS_MAX);
    }
}

static struct imbalance find_imbalance(const struct fleet *fleet, const struct placement *placement,
                                       const struct placement *sizes)
{
    int64_t least = INT64_MAX;
    int64_t most = 0;
    int64_t squares = 0;
    for (uint32_t id = 1; id <= fleet->size; id++) {
        int64_t bytes = 0;
        for (uint32_t i = 0; i < fleet->history.topic_count * HISTORY_PARTITIONS_MAX; i++) {
            bool is_here = (placement->partitions[i].brokers >> id & 1) != 0;
            bytes += is_here ? sizes->partitions[i].bytes : 0;
        }
        least = bytes < least ? bytes : least;
        most = bytes > most ? bytes : most;
        squares += bytes * bytes;
    }
    return (struct imbalance){.gap_bytes = most - least, .squares = squares};
}

/* Both placements count with the same sizes, so only moved replicas make a difference. */
static bool has_evened_out(const struct fleet *fleet, const struct placement *earlier)
{
    struct placement present;
    find_placement(fleet, &present);
    struct imbalance before = find_imbalance(fleet, earlier, &present);
    return before.gap_bytes > GAP_BYTES_MIN &&
           find_imbalance(fleet, &present, &present).squares < before.squares;
}

bool fleet_is_idle(struct fleet *fleet)
{
    struct sim_host *witness = sim_host_at(fleet->world, fleet->witness);
    uint64_t changes = inspect_metadata(witness, 0).changes;
    return fleet_pass(fleet, REST_SECONDS * FLEET_SECOND) &&
           inspect_metadata(witness, 0).changes == changes &&
           inspect_metadata(witness, 0).moving == 0;
}

/* Returns whether the fleet is idle after it has settled.  Its network must then be quiet. */
static bool comes_to_rest(struct fleet *fleet)
{
    struct sim_network_stats before;
    struct sim_network_stats after;
    if (!fleet_pass(fleet, SETTLE_NS)) {
        return false;
    }
    sim_network_stats(fleet->world, &before);
    bool is_idle = fleet_is_idle(fleet);
    sim_network_stats(fleet->world, &after);
    if (is_idle &&
        after.bytes - before.bytes > QUIET_BYTES_A_BROKER_SECOND * REST_SECONDS * fleet->size) {
        sim_world_fail(fleet->world, "rest: the network has carried %" PRIu64 " bytes",
                       after.bytes - before.bytes);
    }
    return is_idle;
}

bool fleet_check_rest(struct fleet *fleet, bool was_idle)
{
    struct placement placement;
    if (sim_world_failure(fleet->world) != NULL) {
        return false;
    }
    find_placement(fleet, &placement);
    bool rests = comes_to_rest(fleet);
    if (!rests && was_idle && sim_world_failure(fleet->world) == NULL &&
        has_evened_out(fleet, &placement)) {
        sim_world_trace(fleet->world, "the planner has evened out the brokers' bytes");
        rests = comes_to_rest(fleet);
    }
    if (!rests) {
        sim_world_fail(fleet->world, "rest: leaders or replicas still move");
    }
    return sim_world_failure(fleet->world) == NULL;
}
