/* SPDX-License-Identifier: Apache-2.0
 *
 * repair.c -- moves the replicas that are in a wrong place: on a leaving, dead or full broker, in a
 * crowded rack, or all outside the rack in which the leader belongs.
 */
#include "balance/layout.h"

#define DISK_PERCENT_FOR_REPAIR 90
#define DISK_FILLS_PERCENT 85
#define DISK_RELIEVED_PERCENT 80
#define DISK_GAP_PERCENT 3 /* by which the receiver stays emptier, so that nothing moves back */
#define RANKS 6

/* A replica that a goal may move. */
struct replica {
    struct layout *layout;
    struct layout_partition *partition;
    uint32_t from;
};

/* Returns how many replicas of the partition are in the rack of this broker. */
static uint32_t count_in_rack_of(const struct replica *replica, uint32_t broker)
{
    return layout_count_in_rack(replica->layout, replica->partition,
                                replica->layout->brokers[broker].rack);
}

static bool is_running(const struct layout_broker *broker)
{
    return broker->given->state < BALANCE_BROKER_DOWN;
}

static bool can_take(const struct replica *replica, uint32_t to, int64_t percent)
{
    return replica->layout->brokers[to].is_usable &&
           layout_has_room(replica->layout, replica->partition, to, percent);
}

/* ---- The goals: which replicas must move, and which brokers may take them ---- */

/* Returns true for a replica on a leaving broker.  Also returns true for a replica that a move off
 * a leaving broker adds on a broker that is now long down.  Such a move would never end, so the
 * leaving broker could never go. */
static bool blocks_decommission(const struct replica *replica)
{
    const struct layout_broker *broker = &replica->layout->brokers[replica->from];
    const struct balance_partition *given = replica->partition->given;
    for (uint32_t i = 0;
         broker->given->state == BALANCE_BROKER_LONG_DOWN && i < given->replicas.count; i++) {
        if (given->replicas.brokers[i] == replica->from && (given->successors >> i & 1) != 0) {
            return true;
        }
    }
    return broker->given->is_leaving;
}

static bool is_running_and_staying(const struct replica *replica, uint32_t to)
{
    const struct layout_broker *broker = &replica->layout->brokers[to];
    return is_running(broker) && !broker->given->is_leaving;
}

static bool shares_rack(const struct replica *replica)
{
    return replica->partition->is_free && count_in_rack_of(replica, replica->from) > 1;
}

static bool is_in_emptier_rack(const struct replica *replica, uint32_t to)
{
    return count_in_rack_of(replica, to) + 1 < count_in_rack_of(replica, replica->from) &&
           can_take(replica, to, DISK_PERCENT_FOR_REPAIR);
}

static bool is_on_dead_broker(const struct replica *replica)
{
    return replica->layout->brokers[replica->from].is_dead &&
           !replica->partition->given->is_explicit;
}

static bool gives_rack_no_majority(const struct replica *replica, uint32_t to)
{
    return (layout_keeps_racks(replica->layout, replica->partition, replica->from, to) ||
            2 * (count_in_rack_of(replica, to) + 1) < replica->partition->replicas.count) &&
           can_take(replica, to, DISK_PERCENT_FOR_REPAIR);
}

static int64_t disk_percent(const struct layout_broker *broker, int64_t departed_bytes)
{
    const struct balance_broker *given = broker->given;
    int64_t used_bytes = given->disk_total_bytes - given->disk_free_bytes - departed_bytes;
    return given->disk_total_bytes >= 100 ? used_bytes / (given->disk_total_bytes / 100) : 0;
}

static bool is_on_filling_disk(const struct replica *replica)
{
    const struct layout_broker *broker = &replica->layout->brokers[replica->from];
    return replica->partition->is_free && layout_weight(replica->partition, LAYER_REPLICAS) > 0 &&
           replicas_have(&replica->partition->given->replicas, replica->from) &&
           disk_percent(broker, 0) >= DISK_FILLS_PERCENT &&
           disk_percent(broker, broker->departing_bytes) >= DISK_RELIEVED_PERCENT;
}

static bool has_emptier_disk(const struct replica *replica, uint32_t to)
{
    const struct layout_broker *broker = &replica->layout->brokers[replica->from];
    int64_t percent =
        disk_percent(broker, broker->departing_bytes + replica->partition->given->bytes) -
        DISK_GAP_PERCENT;
    return can_take(replica, to,
                    percent > DISK_PERCENT_FOR_SPREAD ? percent : DISK_PERCENT_FOR_SPREAD) &&
           layout_keeps_racks(replica->layout, replica->partition, replica->from, to);
}

static bool lacks_leader_rack(const struct replica *replica)
{
    return replica->partition->is_free &&
           layout_count_in_rack(replica->layout, replica->partition,
                                replica->layout->input->leader_rack) == 0;
}

static bool is_in_leader_rack(const struct replica *replica, uint32_t to)
{
    return replica->layout->brokers[to].rack == replica->layout->input->leader_rack &&
           can_take(replica, to, DISK_PERCENT_FOR_SPREAD);
}

static const struct {
    bool (*must_move)(const struct replica *replica);
    bool (*may_take)(const struct replica *replica, uint32_t to);
} goals[] = {
    [BALANCE_LEAVING] = {blocks_decommission, is_running_and_staying},
    [BALANCE_RACKS] = {shares_rack, is_in_emptier_rack},
    [BALANCE_DEAD] = {is_on_dead_broker, gives_rack_no_majority},
    [BALANCE_DISK] = {is_on_filling_disk, has_emptier_disk},
    [BALANCE_LEADER_RACK] = {lacks_leader_rack, is_in_leader_rack},
};

/* ---- Choosing ---- */

/* Lower numbers are better, and earlier ones weigh more. */
struct rank {
    int64_t keys[RANKS];
};

static struct rank rank_of(const struct replica *replica, uint32_t to)
{
    const struct layout *layout = replica->layout;
    const struct layout_broker *broker = &layout->brokers[to];
    const struct tally *tally = &broker->tallies[LAYER_REPLICAS];
    int64_t beside =
        count_in_rack_of(replica, to) - (broker->rack == layout->brokers[replica->from].rack);
    return (struct rank){{!layout_has_room(layout, replica->partition, to, 100),
                          2 * beside + (broker->given->state == BALANCE_BROKER_UNFIT),
                          !layout_has_room(layout, replica->partition, to, DISK_FILLS_PERCENT),
                          tally->topic_count, tally->weight, tally->count}};
}

static bool is_better(const struct rank *one, const struct rank *other)
{
    uint32_t i = 0;
    while (i + 1 < RANKS && one->keys[i] == other->keys[i]) {
        i++;
    }
    return one->keys[i] < other->keys[i];
}

/* Returns true when a replica should stay on its leaving broker for now.  The best running broker
 * would put two replicas into one rack, and a broker in a better rack is only down for a short
 * time.  A leaving broker that is down itself does not wait. */
static bool awaits_better_rack(const struct replica *replica, uint32_t best)
{
    const struct layout *layout = replica->layout;
    if (!is_running(&layout->brokers[replica->from]) ||
        layout_keeps_racks(layout, replica->partition, replica->from, best)) {
        return false;
    }
    for (uint32_t to = 0; to < layout->broker_count; to++) {
        const struct balance_broker *given = layout->brokers[to].given;
        if (given->state == BALANCE_BROKER_DOWN && !given->is_leaving &&
            !replicas_have(&replica->partition->replicas, to) &&
            layout_keeps_racks(layout, replica->partition, replica->from, to)) {
            return true;
        }
    }
    return false;
}

static void repair_replica(const struct replica *replica, enum balance_goal goal)
{
    uint32_t best = NO_BROKER;
    struct rank best_rank = {{INT64_MAX}};
    for (uint32_t to = 0; to < replica->layout->broker_count; to++) {
        if (replicas_have(&replica->partition->replicas, to) ||
            !goals[goal].may_take(replica, to)) {
            continue;
        }
        const struct rank rank = rank_of(replica, to);
        if (is_better(&rank, &best_rank)) {
            best = to;
            best_rank = rank;
        }
    }
    if (best != NO_BROKER && (goal != BALANCE_LEAVING || !awaits_better_rack(replica, best))) {
        layout_move(replica->layout, LAYER_REPLICAS, replica->partition, replica->from, best, goal);
    }
}

static void lead_from_preferred_rack(struct layout *layout, struct layout_partition *partition)
{
    const uint16_t *brokers = partition->replicas.brokers;
    uint32_t rack = layout->input->leader_rack;
    for (uint32_t i = 1; i < partition->replicas.count && layout->brokers[brokers[0]].rack != rack;
         i++) {
        if (layout->brokers[brokers[i]].rack == rack && layout->brokers[brokers[i]].is_usable) {
            layout_move(layout, LAYER_LEADERS, partition, brokers[0], brokers[i],
                        BALANCE_LEADER_RACK);
        }
    }
}

/* Begins with the last replica, so that the leader stays if it can. */
static void repair_partition(struct layout *layout, struct layout_partition *partition,
                             enum balance_goal goal)
{
    for (uint32_t i = partition->replicas.count; i > 0; i--) {
        const struct replica replica = {layout, partition, partition->replicas.brokers[i - 1]};
        /* A move needs a leader, and so a majority.  has_majority counts only the target of a
         * running move, whose leader may be among the replicas that the move removes. */
        if (goals[goal].must_move(&replica) &&
            (goal == BALANCE_LEAVING || partition->has_majority || partition->given->is_moving)) {
            repair_replica(&replica, goal);
        }
    }
    if (goal == BALANCE_LEADER_RACK && partition->is_free) {
        lead_from_preferred_rack(layout, partition);
    }
}

/* Returns false while a staying broker has no rack.  An operator sets racks broker by broker, and
 * the brokers without one would meanwhile look like one crowded rack. */
static bool knows_racks(const struct layout *layout)
{
    for (uint32_t i = 0; i < layout->broker_count; i++) {
        if (layout->brokers[i].rack == 0 && !layout->brokers[i].given->is_leaving) {
            return false;
        }
    }
    return true;
}

void balance_repair(struct layout *layout)
{
    for (enum balance_goal goal = 0;
         goal <= BALANCE_LEADER_RACK && goal <= layout->input->last_goal; goal++) {
        if ((goal == BALANCE_RACKS && !knows_racks(layout)) ||
            (goal == BALANCE_LEADER_RACK && layout->input->leader_rack == 0)) {
            continue;
        }
        while (layout_next_topic(layout)) {
            for (uint32_t i = 0; i < layout->topic_size; i++) {
                repair_partition(layout, &layout->topic[i], goal);
            }
        }
    }
}
