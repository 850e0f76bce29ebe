/* SPDX-License-Identifier: Apache-2.0
 *
 * balance.c -- decides which brokers are dead, runs the goals, and lists the partitions that have
 * changed.
 */
#include "balance/layout.h"

#include "base/array.h"

static const struct {
    const char *word;
    const char *reason;
} goal_texts[] = {
#define X(name, word, reason) {word, reason},
    BALANCE_GOALS(X)
#undef X
};

const char *balance_goal_word(enum balance_goal goal)
{
    return goal_texts[goal].word;
}

const char *balance_goal_reason(enum balance_goal goal)
{
    return goal_texts[goal].reason;
}

/* Returns true when the broker is down together with most of its rack, or with a third of the
 * cluster.  Such brokers come back with their data, and the others have no room for it. */
static bool is_in_outage(const struct balance_input *input, const struct balance_broker *broker)
{
    uint32_t down = 0;
    uint32_t in_rack = 0;
    uint32_t down_in_rack = 0;
    for (uint32_t i = 0; i < input->broker_count; i++) {
        const struct balance_broker *other = &input->brokers[i];
        bool is_down = other->state >= BALANCE_BROKER_DOWN && !other->is_leaving;
        down += is_down;
        in_rack += other->rack == broker->rack && !other->is_leaving;
        down_in_rack += is_down && other->rack == broker->rack;
    }
    return (down > 1 && 3 * down >= input->broker_count) ||
           (down_in_rack > 1 && 2 * down_in_rack > in_rack);
}

/* Returns the id of a broker that may be back soon, or 0. */
static uint32_t judge_brokers(struct layout *layout)
{
    uint32_t awaited = 0;
    for (uint32_t i = layout->broker_count; i > 0; i--) {
        struct layout_broker *broker = &layout->brokers[i - 1];
        const struct balance_broker *given = broker->given;
        broker->is_dead =
            given->state == BALANCE_BROKER_LONG_DOWN && !is_in_outage(layout->input, given);
        if (given->state >= BALANCE_BROKER_RESTARTING && !broker->is_dead && !given->is_leaving) {
            awaited = given->id;
        }
    }
    return awaited;
}

/* Returns false when the partition stays as it is. */
static bool describe_move(const struct layout *layout, const struct layout_partition *partition,
                          struct balance_move *move)
{
    const struct balance_partition *given = partition->given;
    int64_t copies = 0;
    for (uint32_t i = 0; i < partition->replicas.count; i++) {
        copies += !replicas_have(&given->replicas, partition->replicas.brokers[i]);
    }
    bool is_by_leader = copies == 0 && partition->goals[LAYER_LEADERS] != BALANCE_GOAL_COUNT;
    *move = (struct balance_move){
        .partition = (uint32_t)(given - layout->input->partitions),
        .goal = partition->goals[is_by_leader ? LAYER_LEADERS : LAYER_REPLICAS],
        .bytes = copies * given->bytes,
        .target = partition->replicas,
    };
    return copies > 0 || partition->replicas.brokers[0] != given->replicas.brokers[0];
}

void balance_plan(const struct balance_input *input, struct balance_plan *plan)
{
    struct layout layout;
    layout_init(&layout, input);
    uint32_t awaited = judge_brokers(&layout);
    *plan =
        (struct balance_plan){.awaited_broker = input->last_goal >= BALANCE_TOPIC ? awaited : 0};
    balance_repair(&layout);
    if (input->last_goal >= BALANCE_TOPIC && plan->awaited_broker == 0 && layout.usable_count > 1) {
        balance_spread(&layout, LAYER_REPLICAS);
        balance_spread(&layout, LAYER_LEADERS);
    }
    size_t capacity = 0;
    for (enum balance_goal goal = 0; goal < BALANCE_GOAL_COUNT; goal++) {
        for (uint32_t i = 0; i < input->partition_count; i++) {
            const struct layout_partition *partition = &layout.partitions[i];
            struct balance_move move;
            if ((partition->goals[LAYER_REPLICAS] == goal ||
                 partition->goals[LAYER_LEADERS] == goal) &&
                describe_move(&layout, partition, &move) && move.goal == goal) {
                array_reserve(plan->moves, capacity, plan->move_count + 1);
                plan->moves[plan->move_count++] = move;
            }
        }
    }
    layout_free(&layout);
}
