/* SPDX-License-Identifier: Apache-2.0
 *
 * tombstone_rounds.c -- see tombstone_rounds.h.
 *
 * A round without all answers proves nothing and is dropped when the next one begins.  So is a
 * message that cannot be sent.
 */
#include "broker/compaction/tombstone_rounds.h"

#include "base/array.h"
#include "base/memory.h"
#include "base/trace.h"
#include "broker/compaction/partition_compaction.h"
#include "broker/compaction/tombstone_floor.h"
#include "broker/partition/partition_state.h"
#include "broker/peer/peer_link.h"
#include "broker/route/shard_call.h"
#include "broker/state/broker_process.h"
#include "log/compaction/compaction.h"

#include <inttypes.h>
#include <stdlib.h>

/* Shortest time between two rounds, so that responses can arrive, even if compaction_check_ms is
 * shorter. */
#define ROUND_MS_MIN 1000u
#define GROUPS_AT_ONCE_MAX 4096 /* of one message */

/* A query on its way to a broker. */
struct addressed_query {
    uint32_t to;
    struct tell_compacted_request_query query;
};

struct tombstone_rounds {
    struct broker_shard *shard;
    struct addressed_query *queries; /* of the new round */
    uint32_t count;
    uint32_t capacity;
};

/* ---- A partition ---- */

/* Returns the partition of the metadata, or NULL while the metadata has not caught up with the
 * moment of the start, or does not know the partition. */
static const struct cluster_partition *assignment_of(const struct partition *partition)
{
    const struct cluster_topic *topic = NULL;
    uint32_t number = 0;
    if (!partition->shard->metadata_is_loaded ||
        !cluster_group_find(partition->shard->metadata, partition->spec.raft_group_id, &topic,
                            &number)) {
        return NULL;
    }
    return &topic->partitions[number];
}

/* Describes this broker's copy.  Returns false when there is nothing to report. */
static bool copy_of(const struct partition *partition, struct tombstone_copy *copy)
{
    const struct cluster_partition *assignment = assignment_of(partition);
    if (!partition_shows_log(partition) || assignment == NULL ||
        replica_group_is_damaged(partition->shard->replicas, partition->spec.raft_group_id)) {
        return false;
    }
    struct replica_group_view view;
    replica_group_view(partition->group, &view);
    *copy = (struct tombstone_copy){
        .term = view.term,
        .assignment_version = assignment->assignment_version,
        .copy_id = partition->copy_id,
        .offset = log_compacted_offset(replica_group_log(partition->group)),
    };
    return true;
}

/* Returns false when the holders cannot be known for certain now.  The metadata must be at least as
 * new as the decision that the members follow.  Then every copy that may become a member again is
 * listed, or is a member. */
static bool find_holders(const struct partition *partition, struct tombstone_holders *holders)
{
    const struct cluster_partition *assignment = assignment_of(partition);
    struct replica_group_view view;
    replica_group_view(partition->group, &view);
    if (assignment == NULL || !view.is_membership_committed ||
        view.membership_version > assignment->assignment_version) {
        return false;
    }
    *holders = (struct tombstone_holders){.term = view.term,
                                          .assignment_version = assignment->assignment_version};
    bool fits = tombstone_holders_add(holders, partition->shard->broker_id);
    for (uint32_t i = 0; i < view.member_count; i++) {
        fits = tombstone_holders_add(holders, view.members[i].node_id) && fits;
    }
    for (uint32_t i = 0; i < assignment->replica_count; i++) {
        fits = tombstone_holders_add(holders, assignment->replicas[i]) && fits;
    }
    return fits;
}

static void take_floor(struct partition *partition, uint64_t floor)
{
    if (floor > partition->tombstone_floor) {
        trace_debug("group %" PRIu64 ": every copy was compacted up to offset %" PRIu64,
                    partition->spec.raft_group_id, floor);
        partition->tombstone_floor = floor;
    }
}

/* ---- The leader begins a round ---- */

static void put_query(struct tombstone_rounds *rounds, uint32_t to,
                      const struct partition *partition)
{
    array_reserve(rounds->queries, rounds->capacity, rounds->count + 1);
    rounds->queries[rounds->count++] = (struct addressed_query){
        .to = to,
        .query = {.raft_group_id = (int64_t)partition->spec.raft_group_id,
                  .floor = (int64_t)partition->tombstone_floor},
    };
}

static void query_holders(struct tombstone_rounds *rounds, struct partition *partition,
                          uint64_t number)
{
    struct broker_shard *shard = rounds->shard;
    struct tombstone_holders holders;
    struct tombstone_copy own;
    if (!find_holders(partition, &holders) || !copy_of(partition, &own) || own.offset == 0) {
        return;
    }
    if (compaction_of(partition)->proof == NULL) {
        compaction_of(partition)->proof =
            memory_allocate_zeroed(sizeof *compaction_of(partition)->proof);
    }
    tombstone_proof_begin(compaction_of(partition)->proof, number, &holders);
    take_floor(partition, tombstone_proof_take(compaction_of(partition)->proof, number,
                                               shard->broker_id, &own));
    for (uint32_t i = 0; i < holders.count; i++) {
        if (holders.brokers[i] != shard->broker_id) {
            put_query(rounds, holders.brokers[i], partition);
        }
    }
}

static int compare_addressees(const void *left, const void *right)
{
    uint32_t left_to = ((const struct addressed_query *)left)->to;
    uint32_t right_to = ((const struct addressed_query *)right)->to;
    return left_to < right_to ? -1 : left_to > right_to;
}

static void send(struct broker_shard *shard, uint32_t to,
                 const struct tell_compacted_request *message)
{
    /* The next round asks again if this request gets lost. */
    (void)peer_link_notify(shard->links, to, TELL_COMPACTED_TYPE, tell_compacted_request_encode,
                           message);
}

static void send_queries(struct tombstone_rounds *rounds, uint64_t number)
{
    if (rounds->count == 0) {
        return;
    }
    struct tell_compacted_request message;
    tell_compacted_request_init(&message);
    message.round = (int64_t)number;
    message.queries = memory_allocate(GROUPS_AT_ONCE_MAX * sizeof message.queries[0]);
    qsort(rounds->queries, rounds->count, sizeof rounds->queries[0], compare_addressees);
    for (uint32_t i = 0; i < rounds->count; i++) {
        message.queries[message.queries_count++] = rounds->queries[i].query;
        bool is_last = i + 1 == rounds->count || rounds->queries[i + 1].to != rounds->queries[i].to;
        if (is_last || message.queries_count == GROUPS_AT_ONCE_MAX) {
            send(rounds->shard, rounds->queries[i].to, &message);
            message.queries_count = 0;
        }
    }
    memory_free(message.queries);
    rounds->count = 0;
}

static void drop_proof(struct partition *partition)
{
    struct partition_compaction *compaction = compaction_of(partition);
    if (compaction != NULL) {
        memory_free(compaction->proof);
        compaction->proof = NULL;
    }
}

static uint64_t round_pause_ns(const struct broker_shard *shard)
{
    uint32_t pause_ms = shard->config->compaction_check_ms;
    return (pause_ms > ROUND_MS_MIN ? pause_ms : ROUND_MS_MIN) * NS_PER_MS;
}

static void round_due(struct broker_shard *shard)
{
    struct tombstone_rounds *rounds = shard->tombstone_rounds;
    struct partition *partition = NULL;
    size_t position = 0;
    uint64_t number = (io_random(shard->loop) >> 1) | 1;
    while ((partition = map_next(&shard->partitions, &position)) != NULL) {
        if (partition_shows_log(partition) && partition->rules.compacts &&
            replica_leadership(partition->group).is_leader) {
            query_holders(rounds, partition, number);
        } else {
            drop_proof(partition);
        }
    }
    send_queries(rounds, number);
}

/* ---- A message ---- */

struct received_part {
    uint32_t from;
    struct tell_compacted_request body; /* the message owns its arrays */
};

static void respond_to_queries(struct broker_shard *shard, uint32_t from,
                               const struct tell_compacted_request *body)
{
    struct tell_compacted_request message;
    tell_compacted_request_init(&message);
    message.round = body->round;
    message.replies = memory_allocate((size_t)body->queries_count * sizeof message.replies[0]);
    for (int32_t i = 0; i < body->queries_count; i++) {
        const struct tell_compacted_request_query *query = &body->queries[i];
        struct partition *partition = partition_find(shard, (uint64_t)query->raft_group_id);
        struct tombstone_copy copy;
        if (partition == NULL) {
            continue;
        }
        take_floor(partition, (uint64_t)query->floor);
        if (copy_of(partition, &copy)) {
            message.replies[message.replies_count++] = (struct tell_compacted_request_reply){
                .raft_group_id = query->raft_group_id,
                .term = (int64_t)copy.term,
                .assignment_version = copy.assignment_version,
                .copy_id = (int64_t)copy.copy_id,
                .offset = (int64_t)copy.offset,
            };
        }
    }
    if (message.replies_count > 0) {
        send(shard, from, &message);
    }
    memory_free(message.replies);
}

static void take_copies(struct broker_shard *shard, uint32_t from,
                        const struct tell_compacted_request *body)
{
    for (int32_t i = 0; i < body->replies_count; i++) {
        const struct tell_compacted_request_reply *received = &body->replies[i];
        struct partition *partition = partition_find(shard, (uint64_t)received->raft_group_id);
        if (partition == NULL || compaction_of(partition) == NULL ||
            compaction_of(partition)->proof == NULL) {
            continue; /* this broker no longer leads */
        }
        struct tombstone_copy copy = {
            .term = (uint64_t)received->term,
            .assignment_version = received->assignment_version,
            .copy_id = (uint64_t)received->copy_id,
            .offset = (uint64_t)received->offset,
        };
        take_floor(partition, tombstone_proof_take(compaction_of(partition)->proof,
                                                   (uint64_t)body->round, from, &copy));
    }
}

static void take_part(struct broker_shard *shard, const void *data)
{
    const struct received_part *part = data;
    if (part->body.queries_count > 0) {
        respond_to_queries(shard, part->from, &part->body);
    }
    take_copies(shard, part->from, &part->body);
    memory_free(part->body.queries);
    memory_free(part->body.replies);
}

/* Returns the part of the message about the Raft groups of one shard.  The caller frees its arrays.
 */
static struct tell_compacted_request part_for(const struct broker_shard *shard, uint32_t to,
                                              const struct tell_compacted_request *body)
{
    struct tell_compacted_request part = {
        .round = body->round,
        .queries = memory_allocate((size_t)body->queries_count * sizeof part.queries[0]),
        .replies = memory_allocate((size_t)body->replies_count * sizeof part.replies[0]),
    };
    for (int32_t i = 0; i < body->queries_count; i++) {
        if (shard_of_raft_group(shard, (uint64_t)body->queries[i].raft_group_id) == to) {
            part.queries[part.queries_count++] = body->queries[i];
        }
    }
    for (int32_t i = 0; i < body->replies_count; i++) {
        if (shard_of_raft_group(shard, (uint64_t)body->replies[i].raft_group_id) == to) {
            part.replies[part.replies_count++] = body->replies[i];
        }
    }
    return part;
}

void tombstone_rounds_spread(struct broker_shard *shard, uint32_t from,
                             const struct tell_compacted_request *body)
{
    for (uint32_t to = 0; to < shard->broker->shard_count; to++) {
        const struct received_part part = {from, part_for(shard, to, body)};
        shard_notify(shard, to, take_part, &part, sizeof part);
    }
}

/* ---- Life ---- */

static void tombstone_rounds_new(struct broker_shard *shard)
{
    struct tombstone_rounds *rounds = memory_allocate_zeroed(sizeof *rounds);
    rounds->shard = shard;
    shard->tombstone_rounds = rounds;
}

static void tombstone_rounds_free(struct broker_shard *shard)
{
    memory_free(shard->tombstone_rounds->queries);
    memory_free(shard->tombstone_rounds);
}

const struct shard_service tombstone_rounds_service = {
    .name = "tombstone_rounds",
    .make = tombstone_rounds_new,
    .tick = round_due,
    .next_tick_ns = round_pause_ns,
    .free = tombstone_rounds_free,
};
