/* SPDX-License-Identifier: Apache-2.0
 *
 * spread.c -- evens out replicas or leaders: within each topic, then by weight, then by number.
 *
 * Each step lowers one of three measures and raises no earlier one, so the planner comes to rest:
 *
 *   1. for each topic, the squares of its counts on the brokers, and what exceeds a shard's fair
 * part;
 *   2. the squares of the brokers' weights, or zero while no two differ by more than a tolerance;
 *   3. the squares of the brokers' and shards' counts over all topics.
 *
 * A step moves one partition, or swaps two of one topic.  A replica that the plan moves anyway
 * takes another way at no cost, so the first round prefers such steps.
 */
#include "balance/layout.h"

#include "base/memory.h"

#define ROUNDS_MAX 6
#define SWAP_PARTNERS_MAX 256
#define SWAP_PARTNERS_MIN 32 /* among thousands of partitions, any good one will do */
#define MANY_PARTITIONS 10000
#define SWAP_TRIES_MAX 1000000    /* in vain, in one round, for all brokers together */
#define COPIED_BYTES_A_BYTE_MAX 8 /* for each byte that a swap evens out */

static const struct layer_rules {
    int32_t shard_percent; /* of the mean, which a shard may hold of a topic */
    int32_t shard_factor;  /* the worth of one partition beyond that; a broker's is 2 */
    int64_t tolerance_percent;
    int64_t tolerance_min;
    enum balance_goal weight_goal;
} rules[LAYERS] = {
    [LAYER_REPLICAS] = {120, 1, 8, 2 << 20, BALANCE_BYTES},
    [LAYER_LEADERS] = {100, 5, 15, 64 << 10, BALANCE_LOAD},
};

struct spread {
    struct layout *layout;
    enum layer layer;
    bool is_frugal; /* the first round: no broker gives away what it would have to get back */
    int64_t mean_weight;
    int64_t tolerance;
    int64_t topic_total; /* replicas or leaders of the open topic */
    struct tally lowest; /* of each number, among the usable brokers */
    int64_t highest_weight;
    int64_t *swap_tries;   /* left, by broker */
    int64_t *due_permille; /* by broker, as the next; see deal() */
    int64_t *unseen;
};

/* A replica or leadership, and a broker that might take it. */
struct step {
    struct layout_partition *partition;
    uint32_t from;
    uint32_t to;
};

static const struct tally *tally_of(const struct spread *spread, uint32_t broker)
{
    return &spread->layout->brokers[broker].tallies[spread->layer];
}

static void find_extremes(struct spread *spread)
{
    struct tally lowest = {.count = INT32_MAX, .topic_count = INT32_MAX, .weight = INT64_MAX};
    int64_t highest = 0;
    for (uint32_t i = 0; i < spread->layout->broker_count; i++) {
        const struct tally *tally = tally_of(spread, i);
        if (spread->layout->brokers[i].is_usable) {
            lowest.count = tally->count < lowest.count ? tally->count : lowest.count;
            lowest.weight = tally->weight < lowest.weight ? tally->weight : lowest.weight;
            highest = tally->weight > highest ? tally->weight : highest;
            lowest.topic_count =
                tally->topic_count < lowest.topic_count ? tally->topic_count : lowest.topic_count;
        }
    }
    spread->lowest = lowest;
    spread->highest_weight = highest;
}

static void take_step(struct spread *spread, const struct step *step, enum balance_goal goal)
{
    layout_move(spread->layout, spread->layer, step->partition, step->from, step->to, goal);
    find_extremes(spread);
}

/* ---- Judging a step ---- */

static bool is_allowed(const struct spread *spread, const struct step *step)
{
    const struct layout *layout = spread->layout;
    const struct layout_broker *to = &layout->brokers[step->to];
    uint32_t rack = layout->input->leader_rack;
    if (!to->is_usable || step->to == step->from ||
        (rack != 0 && layout->brokers[step->from].rack == rack && to->rack != rack)) {
        return false;
    }
    if (spread->layer == LAYER_LEADERS) {
        return replicas_have(&step->partition->replicas, step->to);
    }
    return !replicas_have(&step->partition->replicas, step->to) &&
           layout_keeps_racks(layout, step->partition, step->from, step->to) &&
           layout_has_room(layout, step->partition, step->to, DISK_PERCENT_FOR_SPREAD);
}

/* Returns true when the partition's shard holds more than its part of the topic, with so many more
 * partitions than now.  One replica too many is not worth a copy. */
static bool is_shard_crowded(const struct spread *spread, const struct layout_partition *partition,
                             uint32_t position, int32_t more)
{
    const struct layout_broker *broker = &spread->layout->brokers[position];
    int64_t held =
        tally_of(spread, position)->topic_shard_counts[layout_shard(broker, partition)] + more;
    int64_t slack = spread->layer == LAYER_REPLICAS ? 2 : 1;
    return broker->shard_count > 1 &&
           (held - slack) * 100 * spread->layout->usable_count * broker->shard_count >=
               spread->topic_total * rules[spread->layer].shard_percent;
}

/* Returns by how much the step lowers the first measure. */
static int32_t topic_gain(const struct spread *spread, const struct step *step)
{
    int32_t gap =
        tally_of(spread, step->from)->topic_count - tally_of(spread, step->to)->topic_count;
    return 2 * (gap - 1) + rules[spread->layer].shard_factor *
                               (is_shard_crowded(spread, step->partition, step->from, 0) -
                                is_shard_crowded(spread, step->partition, step->to, 1));
}

/* Returns the weight that is evened out when this much moves; not above 0: none. */
static int64_t weight_gain(const struct spread *spread, const struct step *step, int64_t weight)
{
    int64_t gap = tally_of(spread, step->from)->weight - tally_of(spread, step->to)->weight;
    return gap <= spread->tolerance ? 0 : weight < gap - weight ? weight : gap - weight;
}

static int64_t copied_bytes(const struct spread *spread, const struct step *step)
{
    const struct balance_partition *given = step->partition->given;
    int64_t copies =
        replicas_have(&given->replicas, step->from) - replicas_have(&given->replicas, step->to);
    return spread->layer == LAYER_REPLICAS ? copies * given->bytes : 0;
}

static bool evens_weight(const struct spread *spread, const struct step *step)
{
    int64_t weight = layout_weight(step->partition, spread->layer);
    bool crosses_mean =
        tally_of(spread, step->from)->weight - weight <
            spread->mean_weight - spread->tolerance / 2 ||
        tally_of(spread, step->to)->weight + weight > spread->mean_weight + spread->tolerance / 2;
    return weight > 0 && 3 * weight_gain(spread, step, weight) >= weight &&
           !(spread->is_frugal && crosses_mean);
}

static bool evens_count(const struct spread *spread, const struct step *step)
{
    const struct layout_broker *brokers = spread->layout->brokers;
    const struct tally *from = tally_of(spread, step->from);
    const struct tally *to = tally_of(spread, step->to);
    int64_t weight = layout_weight(step->partition, spread->layer);
    int32_t gain = 2 * (from->count - to->count - 1);
    if (spread->layer == LAYER_LEADERS) {
        gain += from->shard_counts[layout_shard(&brokers[step->from], step->partition)] -
                to->shard_counts[layout_shard(&brokers[step->to], step->partition)] - 1;
    }
    /* Differences far within the tolerance are noise, and would release such steps one by one. */
    bool stays_even =
        spread->highest_weight - spread->lowest.weight + 2 * weight <= spread->tolerance / 2;
    return gain > 0 && (weight == 0 || stays_even || weight <= from->weight - to->weight);
}

/* ---- Single moves ---- */

static bool is_lighter(const struct tally *one, const struct tally *other, enum balance_goal goal)
{
    bool is_by_count = goal == BALANCE_COUNT || one->weight == other->weight;
    return is_by_count ? one->count < other->count : one->weight < other->weight;
}

/* Returns the first place in by_rack from this one on whose rack may take the replica. */
static uint32_t skip_closed_racks(const struct layout *layout, const struct step *step,
                                  uint32_t place)
{
    while (
        place < layout->broker_count && layout->by_rack[place].rack_size > 0 &&
        !layout_keeps_racks(layout, step->partition, step->from, layout->by_rack[place].broker)) {
        place += layout->by_rack[place].rack_size;
    }
    return place;
}

/* Moves the partition off step.from to the broker that serves the goal best, if any does. */
static bool try_move(struct spread *spread, struct step step, enum balance_goal goal)
{
    const struct balance_replicas *replicas = &step.partition->replicas;
    bool is_leader = spread->layer == LAYER_LEADERS;
    int32_t gain_max =
        2 * (tally_of(spread, step.from)->topic_count - 1) +
        rules[spread->layer].shard_factor * is_shard_crowded(spread, step.partition, step.from, 0);
    int32_t best_gain = goal == BALANCE_TOPIC ? 1 : 0;
    uint32_t best = NO_BROKER;
    if (gain_max - 2 * spread->lowest.topic_count < best_gain) {
        return false;
    }
    for (uint32_t i = 0; i < (is_leader ? replicas->count : spread->layout->broker_count); i++) {
        i = is_leader ? i : skip_closed_racks(spread->layout, &step, i);
        if (i == spread->layout->broker_count) {
            break;
        }
        step.to = is_leader ? replicas->brokers[i] : spread->layout->by_rack[i].broker;
        const struct tally *to = tally_of(spread, step.to);
        int32_t needed =
            best_gain + (best != NO_BROKER && !is_lighter(to, tally_of(spread, best), goal));
        if (gain_max - 2 * to->topic_count >= needed &&
            (goal == BALANCE_TOPIC ||
             (goal == BALANCE_COUNT ? evens_count : evens_weight)(spread, &step)) &&
            is_allowed(spread, &step) && topic_gain(spread, &step) >= needed) {
            best = step.to;
            best_gain = topic_gain(spread, &step);
        }
    }
    step.to = best;
    if (best != NO_BROKER) {
        take_step(spread, &step, goal);
    }
    return best != NO_BROKER;
}

/* ---- Swaps ---- */

static int32_t shard_gain(const struct spread *spread, uint32_t position,
                          const struct layout_partition *leaving,
                          const struct layout_partition *coming)
{
    const struct layout_broker *broker = &spread->layout->brokers[position];
    return layout_shard(broker, leaving) == layout_shard(broker, coming)
               ? 0
               : is_shard_crowded(spread, leaving, position, 0) -
                     is_shard_crowded(spread, coming, position, 1);
}

/* Returns a number above 0 for a swap that serves the goal; the higher, the better. */
static int64_t swap_score(const struct spread *spread, const struct step *there,
                          const struct step *back, enum balance_goal goal)
{
    int64_t weight = layout_weight(there->partition, spread->layer) -
                     layout_weight(back->partition, spread->layer);
    int64_t gain = weight_gain(spread, there, weight);
    /* Or a hot partition would follow every change in the traffic of the small ones. */
    int64_t gain_min = goal == BALANCE_LOAD && weight > 0 ? weight / 3 : 0;
    if ((goal != BALANCE_TOPIC && gain <= gain_min) || !is_allowed(spread, there) ||
        !is_allowed(spread, back)) {
        return 0;
    }
    int32_t shards = shard_gain(spread, there->from, there->partition, back->partition) +
                     shard_gain(spread, back->from, back->partition, there->partition);
    int64_t cost = copied_bytes(spread, there) + copied_bytes(spread, back);
    if (goal == BALANCE_TOPIC) {
        return shards > 0 ? INT64_MAX / 2 - cost : 0;
    }
    return shards < 0 || (spread->is_frugal && cost > gain) ? 0
                                                            : COPIED_BYTES_A_BYTE_MAX * gain - cost;
}

static void try_swap(struct spread *spread, struct step there, enum balance_goal goal)
{
    const struct layout *layout = spread->layout;
    uint32_t partners =
        layout->input->partition_count < MANY_PARTITIONS ? SWAP_PARTNERS_MAX : SWAP_PARTNERS_MIN;
    uint32_t stride = (1 + layout->topic_size / partners) | 1; /* odd, to meet all shards */
    struct step best = {0};
    int64_t best_score = 0;
    int64_t tries = 0;
    for (uint32_t i = (uint32_t)(there.partition - layout->topic) % stride;
         i < layout->topic_size && spread->swap_tries[there.from] > 0; i += stride) {
        struct step back = {.partition = &layout->topic[i], .to = there.from};
        for (uint32_t j = 0;
             back.partition->is_free && j < holder_count(back.partition, spread->layer);
             j++, tries++) {
            there.to = back.from = back.partition->replicas.brokers[j];
            int64_t score = swap_score(spread, &there, &back, goal);
            best = score > best_score ? back : best;
            best_score = score > best_score ? score : best_score;
        }
    }
    if (best.partition == NULL) {
        spread->swap_tries[there.from] -= tries;
        return;
    }
    there.to = best.from;
    take_step(spread, &there, goal);
    take_step(spread, &best, goal);
}

/* ---- Passes over a topic ---- */

/* Hands on what a broker has too many of.  Picks at even distances through the sizes, so that the
 * bytes follow the numbers. */
static void deal(struct spread *spread, struct step step)
{
    int64_t surplus =
        tally_of(spread, step.from)->topic_count -
        (spread->topic_total + spread->layout->usable_count - 1) / spread->layout->usable_count;
    int64_t unseen = spread->unseen[step.from]--;
    if (surplus <= 0 || unseen <= 0) {
        return;
    }
    spread->due_permille[step.from] += surplus * 1000 / unseen;
    if (spread->due_permille[step.from] >= 1000 && try_move(spread, step, BALANCE_TOPIC)) {
        spread->due_permille[step.from] -= 1000;
    }
}

static void even_topic(struct spread *spread, struct step step)
{
    if (!try_move(spread, step, BALANCE_TOPIC) &&
        is_shard_crowded(spread, step.partition, step.from, 0)) {
        try_swap(spread, step, BALANCE_TOPIC);
    }
}

static void even_weight(struct spread *spread, struct step step)
{
    enum balance_goal goal = rules[spread->layer].weight_goal;
    if (tally_of(spread, step.from)->weight - spread->lowest.weight > spread->tolerance &&
        layout_weight(step.partition, spread->layer) > 0 && !try_move(spread, step, goal)) {
        try_swap(spread, step, goal);
    }
}

/* Numbers alone are worth no copy of real data. */
static void even_count(struct spread *spread, struct step step)
{
    if (spread->layer == LAYER_LEADERS ||
        (tally_of(spread, step.from)->count > spread->lowest.count + 1 &&
         step.partition->given->bytes <= rules[LAYER_REPLICAS].tolerance_min)) {
        (void)try_move(spread, step, BALANCE_COUNT);
    }
}

static void open_topic(struct spread *spread, bool deals)
{
    const struct layout *layout = spread->layout;
    spread->topic_total = 0;
    for (uint32_t i = 0; i < layout->topic_size; i++) {
        spread->topic_total += holder_count(&layout->topic[i], spread->layer);
    }
    spread->lowest.topic_count = 0;
    if (spread->topic_total >= layout->usable_count) {
        find_extremes(spread);
    }
    for (uint32_t i = 0; deals && layout->topic_size > 1 && i < layout->broker_count; i++) {
        spread->unseen[i] = tally_of(spread, i)->topic_count;
    }
}

/* Visits all that may move.  Numbers are evened out with the smallest partitions first. */
static void pass(struct spread *spread, void (*visit)(struct spread *spread, struct step step))
{
    struct layout *layout = spread->layout;
    bool is_ascending = visit == even_topic || visit == even_count;
    for (uint32_t i = 0; i < layout->broker_count; i++) {
        spread->swap_tries[i] = SWAP_TRIES_MAX / layout->broker_count;
    }
    while (layout_next_topic(layout)) {
        open_topic(spread, visit == deal);
        for (uint32_t i = 0; i < layout->topic_size; i++) {
            struct step step = {.partition =
                                    &layout->topic[is_ascending ? layout->topic_size - 1 - i : i]};
            for (uint32_t j = holder_count(step.partition, spread->layer);
                 j > 0 && step.partition->is_free; j--) {
                step.from = step.partition->replicas.brokers[j - 1];
                if (layout->brokers[step.from].is_usable) {
                    visit(spread, step);
                }
            }
        }
    }
}

void balance_spread(struct layout *layout, enum layer layer)
{
    size_t count = layout->broker_count;
    int64_t *numbers = memory_allocate_zeroed(3 * count * sizeof *numbers);
    struct spread spread = {.layout = layout,
                            .layer = layer,
                            .swap_tries = numbers,
                            .due_permille = numbers + count,
                            .unseen = numbers + 2 * count};
    for (uint32_t i = 0; i < count; i++) {
        spread.mean_weight += layout->brokers[i].is_usable ? tally_of(&spread, i)->weight : 0;
        spread.due_permille[i] =
            i * 618 % 1000; /* so that the replicas of a partition do not all go */
    }
    spread.mean_weight /= layout->usable_count;
    spread.tolerance = spread.mean_weight / 100 * rules[layer].tolerance_percent;
    if (spread.tolerance < rules[layer].tolerance_min) {
        spread.tolerance = rules[layer].tolerance_min;
    }
    find_extremes(&spread);
    pass(&spread, deal);
    for (uint32_t round = 0; round < ROUNDS_MAX; round++) {
        uint64_t moves_before = layout->move_count;
        spread.is_frugal = round == 0;
        pass(&spread, even_topic);
        pass(&spread, even_weight);
        pass(&spread, even_count);
        if (layout->move_count == moves_before && !spread.is_frugal) {
            break;
        }
    }
    memory_free(numbers);
}
