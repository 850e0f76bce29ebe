/* SPDX-License-Identifier: Apache-2.0
 *
 * raft_recovery.c -- groups that have lost most of their voters for good, and an operator who
 * orders a recovery.
 *
 *     raft_recovery [--seed N] [--seeds K]
 *
 * A group takes entries while some of its nodes lag behind.  Then it loses so many nodes that the
 * others are no majority.  An operator gives the order to the survivors, one after the other and to
 * some of them again, while they crash, restart, have slow disks and lose messages.  One survivor
 * has every committed entry, so the oracle still checks all of Raft's guarantees.  In the end the
 * group must commit, and the lost nodes, which came back empty, must vote again.
 *
 * In other worlds most nodes keep a part of their logs and lose only their votes, and the operator
 * orders that the group go on from its newest log.  Nothing may happen before that order, or when a
 * majority has kept its votes.
 *
 * In some worlds the operator is wrong: all nodes are there and answer.  Then the order must change
 * nothing.
 *
 * Locality: one thread; no clock.
 */
#include "base/assert.h"
#include "base/prng.h"
#include "cluster.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define ELECTION_TICKS 50
#define HEARTBEAT_TICKS 10
#define STORM_TICKS 3000
#define PATIENCE_TICKS 6000
#define NODES_MAX 7

struct course {
    struct cluster *cluster;
    struct prng prng;
    uint32_t node_count;
    uint32_t loss;  /* of 1,000 messages */
    uint32_t crash; /* of 1,000 ticks, for each survivor */
    uint64_t last_sequence;
    bool is_deaf[NODES_MAX + 1]; /* messages to the node are lost */
    bool is_lost[NODES_MAX + 1];
    uint32_t lost[NODES_MAX];
    uint32_t lost_count;
    bool is_from_newest; /* the kind of the operator's order */
};

static bool happens(struct course *course, uint32_t chance)
{
    return prng_below(&course->prng, 1000) < chance;
}

static bool is_up(const struct course *course, uint32_t id)
{
    return cluster_node(course->cluster, id)->raft != NULL;
}

/* ---- Time ---- */

/* New messages may be lost or take some ticks. */
static void draw_fates(struct course *course)
{
    for (size_t i = 0; i < cluster_flight_count(course->cluster);) {
        struct cluster_flight *flight = cluster_flight(course->cluster, i);
        if (flight->sequence > course->last_sequence) {
            course->last_sequence = flight->sequence;
            flight->deliver_ticks += prng_below(&course->prng, 4);
            if (course->is_deaf[flight->message.to] || happens(course, course->loss)) {
                cluster_drop(course->cluster, i);
                continue;
            }
        }
        ++i;
    }
}

static void deliver_due(struct course *course)
{
    draw_fates(course);
    for (size_t i = 0; i < cluster_flight_count(course->cluster);) {
        if (cluster_flight(course->cluster, i)->deliver_ticks <= cluster_now(course->cluster)) {
            cluster_deliver(course->cluster, i);
            draw_fates(course);
            i = 0;
        } else {
            ++i;
        }
    }
}

static void pass_tick(struct course *course)
{
    struct cluster *cluster = course->cluster;
    cluster_set_now(cluster, cluster_now(cluster) + 1);
    for (uint32_t id = 1; id <= course->node_count; id++) {
        struct cluster_node *node = cluster_node(cluster, id);
        cluster_tick(cluster, id);
        if (node->raft != NULL && node->write_count > 0 && happens(course, 400)) {
            cluster_save(cluster, id, 1 + prng_below(&course->prng, node->write_count));
        }
    }
    deliver_due(course);
}

/* ---- Leader ---- */

/* Returns the leader that has committed in its term; 0: none. */
static uint32_t ready_leader(const struct course *course)
{
    uint32_t leader = 0;
    uint64_t term = 0;
    for (uint32_t id = 1; id <= course->node_count; id++) {
        const struct raft *raft = cluster_node(course->cluster, id)->raft;
        if (raft != NULL && raft_is_ready_leader(raft) && raft_term(raft) > term) {
            leader = id;
            term = raft_term(raft);
        }
    }
    return leader;
}

static void propose(struct course *course)
{
    uint32_t leader = ready_leader(course);
    if (leader != 0) {
        (void)cluster_propose(course->cluster, leader, 1 + prng_below(&course->prng, 3), 10);
    }
}

/* Some of the others do not hear the leader for a while, and lag behind. */
static void live(struct course *course)
{
    for (uint32_t i = 0; i < PATIENCE_TICKS && ready_leader(course) == 0; i++) {
        pass_tick(course);
    }
    ensure(ready_leader(course) != 0);
    uint32_t leader = ready_leader(course);
    uint32_t deaf = 0;
    for (uint32_t id = 1; id <= course->node_count && deaf < (course->node_count - 1) / 2; id++) {
        course->is_deaf[id] = id != leader && happens(course, 700);
        deaf += course->is_deaf[id];
    }
    for (uint32_t i = 0; i < 100; i++) {
        if (happens(course, 200)) {
            propose(course);
        }
        pass_tick(course);
    }
    memset(course->is_deaf, 0, sizeof(course->is_deaf));
}

/* ---- The loss ---- */

static bool is_whole(const struct course *course, uint32_t id)
{
    const struct raft *raft = cluster_node(course->cluster, id)->raft;
    uint64_t end = cluster_ledger_end(course->cluster);
    return raft_commit_index(raft) >= end && raft_saved_index(raft) >= end;
}

/* Returns a node that has every committed entry. */
static uint32_t find_keeper(struct course *course)
{
    uint32_t keeper = 0;
    for (uint32_t i = 0; keeper == 0 && i < PATIENCE_TICKS; i++) {
        uint32_t id = 1 + (uint32_t)prng_below(&course->prng, course->node_count);
        keeper = is_whole(course, id) ? id : 0;
        if (keeper == 0) {
            pass_tick(course);
        }
    }
    ensure(keeper != 0);
    return keeper;
}

/* A node with every committed entry survives.  So many of the others are lost that the survivors
 * are no majority. */
static void lose_most(struct course *course)
{
    uint32_t keeper = find_keeper(course);
    uint32_t left_max = (course->node_count - 1) / 2;
    uint32_t left = 1 + (uint32_t)prng_below(&course->prng, left_max);
    uint32_t first = (uint32_t)prng_below(&course->prng, course->node_count);
    for (uint32_t i = 0; course->lost_count < course->node_count - left; i++) {
        uint32_t id = 1 + (first + i) % course->node_count;
        if (id != keeper) {
            course->is_lost[id] = true;
            course->lost[course->lost_count++] = id;
        }
    }
    for (uint32_t i = 0; i < course->lost_count; i++) {
        cluster_crash(course->cluster, course->lost[i], 0);
        cluster_wipe(course->cluster, course->lost[i], keeper);
    }
}

/* All nodes crash, and all but `voting` of them lose their votes.  The keeper has every committed
 * entry; the others may lose the end of their logs, or everything. */
static void forget(struct course *course, uint32_t voting)
{
    uint32_t keeper = find_keeper(course);
    uint32_t first = (uint32_t)prng_below(&course->prng, course->node_count);
    uint64_t end = cluster_ledger_end(course->cluster);
    course->is_from_newest = true;
    for (uint32_t i = 0; i < course->node_count; i++) {
        uint32_t id = 1 + (first + i) % course->node_count;
        cluster_crash(course->cluster, id, 0);
        if (i < voting) {
            continue;
        }
        if (id != keeper && happens(course, 150)) {
            course->is_lost[id] = true;
            course->lost[course->lost_count++] = id;
            cluster_wipe(course->cluster, id, 0);
        } else {
            bool is_cut = id != keeper && happens(course, 700);
            cluster_forget(course->cluster, id,
                           is_cut ? prng_below(&course->prng, end + 1) : UINT64_MAX);
        }
    }
    while (cluster_flight_count(course->cluster) > 0) {
        cluster_drop(course->cluster, 0);
    }
}

static void restart(struct course *course, uint32_t id, uint32_t chance)
{
    if (!is_up(course, id) && happens(course, chance)) {
        cluster_start(course->cluster, id);
    }
}

static void tell(struct course *course, uint32_t id)
{
    if (is_up(course, id) && course->is_from_newest) {
        (void)cluster_recover_from_newest(course->cluster, id, course->lost, course->lost_count);
    } else if (is_up(course, id)) {
        (void)cluster_recover(course->cluster, id, course->lost, course->lost_count);
    }
}

static void storm(struct course *course)
{
    for (uint32_t i = 0; i < STORM_TICKS; i++) {
        for (uint32_t id = 1; id <= course->node_count; id++) {
            struct cluster_node *node = cluster_node(course->cluster, id);
            if (course->is_lost[id]) {
                restart(course, id, 1);
                continue;
            }
            if (is_up(course, id) && happens(course, course->crash)) {
                cluster_crash(course->cluster, id,
                              prng_below(&course->prng, node->write_count + 1));
            }
            restart(course, id, 20);
            if (happens(course, course->is_from_newest ? 20 : 2)) {
                tell(course, id);
            }
        }
        if (happens(course, 50)) {
            propose(course);
        }
        pass_tick(course);
    }
}

/* ---- Return of the lost nodes ---- */

/* Removes a voter without a vote.  Returns false when there is none. */
static bool remove_voteless(struct course *course, uint32_t leader)
{
    struct raft_membership members = *raft_membership(cluster_node(course->cluster, leader)->raft);
    for (uint32_t i = 0; i < members.voter_count; i++) {
        if (!cluster_node(course->cluster, members.voters[i])->may_vote) {
            members.voter_count -= 1;
            memmove(&members.voters[i], &members.voters[i + 1],
                    (members.voter_count - i) * sizeof(members.voters[0]));
            (void)cluster_change(course->cluster, leader, &members);
            return true;
        }
    }
    return false;
}

/* Takes one step for one lost node: first a learner, then a voter when it has its vote back. */
static void readmit(struct course *course, uint32_t leader)
{
    struct raft_membership members = *raft_membership(cluster_node(course->cluster, leader)->raft);
    for (uint32_t id = 1; id <= course->node_count; id++) {
        bool is_learner = raft_membership_has_learner(&members, id);
        if (raft_membership_has_voter(&members, id) ||
            (is_learner && !cluster_node(course->cluster, id)->may_vote)) {
            continue;
        }
        uint32_t *list = is_learner ? members.voters : members.learners;
        uint32_t *count = is_learner ? &members.voter_count : &members.learner_count;
        if (is_learner) {
            uint32_t place = 0;
            while (members.learners[place] != id) {
                ++place;
            }
            members.learner_count -= 1;
            memmove(&members.learners[place], &members.learners[place + 1],
                    (members.learner_count - place) * sizeof(members.learners[0]));
        }
        uint32_t place = (*count)++;
        for (; place > 0 && list[place - 1] > id; place--) {
            list[place] = list[place - 1];
        }
        list[place] = id;
        (void)cluster_change(course->cluster, leader, &members);
        return;
    }
}

static bool is_healed(const struct course *course)
{
    uint32_t leader = ready_leader(course);
    if (leader == 0) {
        return false;
    }
    for (uint32_t id = 1; id <= course->node_count; id++) {
        if (!cluster_node(course->cluster, id)->may_vote) {
            return false;
        }
    }
    const struct raft *raft = cluster_node(course->cluster, leader)->raft;
    return raft_membership(raft)->voter_count == course->node_count &&
           raft_commit_index(raft) == raft_last_index(raft);
}

static void heal(struct course *course)
{
    course->loss = 0;
    for (uint32_t i = 0; !is_healed(course); i++) {
        ensure(i < PATIENCE_TICKS); /* the group works again, and every node votes */
        for (uint32_t id = 1; id <= course->node_count; id++) {
            restart(course, id, 1000);
        }
        uint32_t leader = ready_leader(course);
        if (leader != 0 && !remove_voteless(course, leader)) {
            readmit(course, leader);
        }
        for (uint32_t id = 1;
             leader == 0 && i % (20 * ELECTION_TICKS) == 0 && id <= course->node_count; id++) {
            if (!course->is_lost[id]) {
                tell(course, id);
            }
        }
        pass_tick(course);
    }
}

/* All nodes are there, but an operator declares most of them lost, when the leader has died and
 * later. */
static void lie(struct course *course)
{
    course->loss = 0;
    uint32_t leader = ready_leader(course);
    cluster_crash(course->cluster, leader, 0);
    for (uint32_t i = 0; i < STORM_TICKS; i++) {
        restart(course, leader, 20);
        if (is_up(course, leader) && happens(course, 20)) {
            uint32_t id = 1 + (uint32_t)prng_below(&course->prng, course->node_count);
            course->lost_count = 0;
            for (uint32_t other = 1; other <= course->node_count; other++) {
                if (other != id) {
                    course->lost[course->lost_count++] = other;
                }
            }
            tell(course, id);
        }
        pass_tick(course);
        leader = leader != 0 ? leader : 1;
        for (uint32_t id = 1; id <= course->node_count; id++) {
            if (is_up(course, id)) {
                ensure(raft_membership(cluster_node(course->cluster, id)->raft)->voter_count ==
                       course->node_count);
            }
        }
    }
}

/* ---- Most nodes have lost their votes ---- */

static uint32_t count_votes(const struct course *course)
{
    uint32_t votes = 0;
    for (uint32_t id = 1; id <= course->node_count; id++) {
        votes += cluster_node(course->cluster, id)->may_vote;
    }
    return votes;
}

/* Too few nodes have votes.  Neither time nor an order to all but one of them gives a leader. */
static void forget_most(struct course *course)
{
    uint32_t voting = (uint32_t)prng_below(&course->prng, course->node_count / 2 + 1);
    forget(course, voting);
    uint32_t untold = 1;
    while (course->is_lost[untold]) {
        untold++;
    }
    for (uint32_t i = 0; i < 8 * ELECTION_TICKS; i++) {
        for (uint32_t id = 1; id <= course->node_count; id++) {
            restart(course, id, 1000);
            if (id != untold && i % ELECTION_TICKS == 0) {
                tell(course, id);
            }
        }
        pass_tick(course);
        ensure(ready_leader(course) == 0 && count_votes(course) == voting);
    }
}

/* A majority has kept its votes, so no order may return a vote or change the members. */
static void forget_some(struct course *course)
{
    uint32_t voting = course->node_count / 2 + 1;
    forget(course, voting);
    course->loss = (uint32_t)prng_below(&course->prng, 700);
    storm(course);
    ensure(count_votes(course) == voting);
    for (uint32_t id = 1; id <= course->node_count; id++) {
        restart(course, id, 1000);
        uint32_t voters = raft_membership(cluster_node(course->cluster, id)->raft)->voter_count;
        ensure(voters == course->node_count || course->is_lost[id]);
    }
}

static void run(uint64_t seed)
{
    struct course course = {0};
    prng_init(&course.prng, seed);
    course.node_count = 3 + (uint32_t)prng_below(&course.prng, NODES_MAX - 2);
    course.crash = (uint32_t)prng_below(&course.prng, 6);
    const struct cluster_options options = {.node_count = course.node_count,
                                            .voter_count = course.node_count,
                                            .seed = seed,
                                            .heartbeat_ticks = HEARTBEAT_TICKS,
                                            .election_ticks = ELECTION_TICKS,
                                            .inflight_messages_max = 8,
                                            .inflight_bytes_max = 1 << 20,
                                            .uncommitted_bytes_max = 1 << 20,
                                            .entries_per_message_max = 8};
    course.cluster = cluster_new(&options);
    for (uint32_t id = 1; id <= course.node_count; id++) {
        cluster_start(course.cluster, id);
    }
    live(&course);
    uint64_t kind = prng_below(&course.prng, 8);
    if (kind == 0) {
        lie(&course);
    } else if (kind == 1) {
        forget_some(&course);
    } else {
        (kind < 5 ? lose_most : forget_most)(&course);
        course.loss = (uint32_t)prng_below(&course.prng, 200);
        storm(&course);
        heal(&course);
    }
    cluster_free(course.cluster);
}

int main(int argc, char **argv)
{
    uint64_t seed = 1;
    uint64_t seeds = 2000;
    for (int i = 1; i + 1 < argc; i += 2) {
        if (strcmp(argv[i], "--seed") == 0) {
            seed = strtoull(argv[i + 1], NULL, 10);
        } else if (strcmp(argv[i], "--seeds") == 0) {
            seeds = strtoull(argv[i + 1], NULL, 10);
        }
    }
    if (argc % 2 == 0 || seeds == 0) {
        fprintf(stderr, "usage: raft_recovery [--seed N] [--seeds K]\n");
        return 2;
    }
    for (uint64_t i = 0; i < seeds; i++) {
        fprintf(stderr, "seed %" PRIu64 "\r", seed + i); /* a failing seed is printed last */
        run(seed + i);
    }
    printf("raft_recovery: seeds %" PRIu64 " to %" PRIu64 ": ok\n", seed, seed + seeds - 1);
    return 0;
}
