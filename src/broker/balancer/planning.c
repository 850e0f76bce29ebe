/* SPDX-License-Identifier: Apache-2.0
 *
 * planning.c -- see planning.h.
 *
 * Locality: shard 0; compute() on the compute thread.
 */
#include "broker/balancer/planning.h"

#include "base/arena.h"
#include "base/array.h"
#include "broker/call/peer_call.h"
#include "broker/peer/live_brokers.h"
#include "broker/peer/peer_link.h"
#include "broker/peer/peer_profile.h"
#include "io/file.h"
#include "wire/survey_broker.h"

#include <stdlib.h>
#include <string.h>

#define REPORT_WAIT_NS 3000000000ULL
#define AMOUNT_MAX (1LL << 50) /* of a report, so that no sum overflows */

_Static_assert(BALANCE_REPLICAS_MAX == CLUSTER_REPLICAS_MAX, "the planner takes every partition");
_Static_assert(BALANCE_REPLICAS_MAX <= 16, "successors has a bit for each replica");

struct survey {
    struct peer_call call;
    struct job *job;
    struct buf *report; /* NULL: none came in time */
};

struct job {
    struct broker_shard *shard;
    struct planning *planning;
    void (*done)(struct broker_shard *shard, struct planning *planning);
    struct io_timer timer; /* runs while reports are taken */
    struct io_work work;
    uint32_t holds; /* the work, and the surveys that have not ended */
    struct survey surveys[];
};

/* ---- The assignment ---- */

enum balance_broker_state planning_broker_state(const struct broker_shard *shard,
                                                uint32_t broker_id)
{
    if (!broker_is_live(shard, broker_id)) {
        return broker_is_long_down(shard, broker_id) ? BALANCE_BROKER_LONG_DOWN
                                                     : BALANCE_BROKER_DOWN;
    }
    enum fitness fitness = broker_fitness(shard, broker_id);
    if (fitness == FITNESS_STARTING || fitness == FITNESS_STOPPING) {
        return BALANCE_BROKER_RESTARTING;
    }
    return fitness == FITNESS_FIT ? BALANCE_BROKER_FIT : BALANCE_BROKER_UNFIT;
}

/* Numbers a rack by its first broker. */
static uint32_t rack_number(const struct cluster_metadata *metadata, const char *rack)
{
    size_t position = 0;
    const struct cluster_broker *broker = NULL;
    for (uint32_t number = 1;
         rack[0] != '\0' && (broker = cluster_broker_next(metadata, &position)) != NULL; number++) {
        if (strcmp(broker->rack, rack) == 0) {
            return number;
        }
    }
    return 0;
}

static int compare_id(const void *id, const void *broker)
{
    uint32_t left = *(const uint32_t *)id;
    uint32_t right = ((const struct balance_broker *)broker)->id;
    return (left > right) - (left < right);
}

/* Returns false when a replica's broker is not registered. */
static bool copy_replicas(const struct balance_input *input, const struct cluster_partition *from,
                          struct balance_replicas *to)
{
    for (uint32_t i = 0; i < from->replica_count && cluster_partition_wants(from, i); i++) {
        const struct balance_broker *broker = bsearch(
            &from->replicas[i], input->brokers, input->broker_count, sizeof *broker, compare_id);
        if (broker == NULL) {
            return false;
        }
        to->brokers[to->count++] = (uint16_t)(broker - input->brokers);
    }
    return true;
}

static uint16_t find_successors(const struct cluster_metadata *metadata,
                                const struct cluster_partition *partition)
{
    uint32_t added = 0;
    bool has_leaver = false;
    for (uint32_t i = 0; i < partition->replica_count; i++) {
        if (partition->states[i] == CLUSTER_REPLICA_REMOVING) {
            const struct cluster_broker *broker =
                cluster_broker_find(metadata, partition->replicas[i]);
            has_leaver |= broker != NULL && broker->is_leaving;
        } else if (partition->states[i] == CLUSTER_REPLICA_ADDING) {
            added |= 1U << i;
        }
    }
    return has_leaver ? (uint16_t)added : 0;
}

static void copy_assignment(const struct broker_shard *shard, struct planning *planning)
{
    const struct cluster_metadata *metadata = shard->metadata;
    struct balance_input *input = &planning->input;
    size_t position = 0;
    const struct cluster_broker *broker = NULL;
    input->last_goal = planning->scope.last_goal;
    input->leader_rack = rack_number(metadata, shard->config->preferred_leader_rack);
    input->brokers = memory_allocate(cluster_broker_count(metadata) * sizeof *input->brokers);
    while ((broker = cluster_broker_next(metadata, &position)) != NULL) {
        input->brokers[input->broker_count++] = (struct balance_broker){
            .id = broker->id,
            .rack = rack_number(metadata, broker->rack),
            .replicas_max = broker->replicas_max,
            .state = planning_broker_state(shard, broker->id),
            .is_leaving = broker->is_leaving,
        };
    }
    size_t capacity = 0;
    const struct cluster_topic *topic = NULL;
    for (position = 0; (topic = cluster_topic_next(metadata, &position)) != NULL;) {
        array_reserve(input->partitions, capacity, input->partition_count + topic->partition_count);
        for (uint32_t i = 0; i < topic->partition_count; i++) {
            const struct cluster_partition *from = &topic->partitions[i];
            struct balance_partition *to = &input->partitions[input->partition_count];
            *to = (struct balance_partition){
                .raft_group_id = from->raft_group_id,
                .topic = (uint32_t)position,
                .is_explicit = from->is_explicit && !planning->scope.includes_explicit,
                .is_moving = cluster_partition_is_moving(from),
                .successors = find_successors(metadata, from),
            };
            input->partition_count += copy_replicas(input, from, &to->replicas);
        }
    }
}

/* ---- On the compute thread ---- */

static int64_t amount(int64_t reported)
{
    return reported > 0 && reported < AMOUNT_MAX ? reported : 0;
}

static void take_replica(struct balance_input *input, uint32_t position,
                         struct balance_partition *partition,
                         const struct survey_broker_response_replica *replica)
{
    int64_t bytes = amount(replica->size_bytes);
    partition->bytes = bytes > partition->bytes ? bytes : partition->bytes;
    partition->load += amount(replica->load);
    /* compute() subtracts the whole size, so that only the rest of a move counts. */
    input->brokers[position].disk_free_bytes += partition->is_moving ? bytes : 0;
}

static bool take_report(struct balance_input *input, uint32_t position, const struct survey *survey,
                        const struct map *partitions)
{
    struct balance_broker *broker = &input->brokers[position];
    struct survey_broker_response report;
    struct wire_cursor cursor;
    struct arena arena;
    arena_init(&arena, 32 * survey->report->length_bytes + 4096);
    wire_cursor_init(&cursor, survey->report->data, survey->report->length_bytes, &arena);
    bool is_read = survey_broker_response_decode(&report, survey->call.version, &cursor) &&
                   report.shards_count <= SHARDS_MAX;
    if (is_read) {
        broker->shard_count = (uint32_t)report.shards_count;
        broker->disk_total_bytes =
            amount(amount(report.disk_total_bytes) - amount(report.disk_unusable_bytes));
        broker->disk_free_bytes =
            amount(report.disk_free_bytes) - amount(report.disk_reserve_bytes);
    }
    for (uint32_t i = 0; is_read && i < broker->shard_count; i++) {
        for (int32_t j = 0; j < report.shards[i].replicas_count; j++) {
            const struct survey_broker_response_replica *replica = &report.shards[i].replicas[j];
            struct balance_partition *partition =
                map_get(partitions, (uint64_t)replica->raft_group_id);
            if (partition != NULL) {
                take_replica(input, position, partition, replica);
            }
        }
    }
    arena_free(&arena);
    return is_read;
}

static void compute(struct io_work *work)
{
    struct job *job = container_of(work, struct job, work);
    struct balance_input *input = &job->planning->input;
    struct map partitions;
    map_init(&partitions);
    for (uint32_t i = 0; i < input->partition_count; i++) {
        map_put(&partitions, input->partitions[i].raft_group_id, &input->partitions[i]);
    }
    for (uint32_t i = 0; i < input->broker_count; i++) {
        const struct survey *survey = &job->surveys[i];
        bool is_known = survey->report != NULL && take_report(input, i, survey, &partitions);
        if (!is_known && input->brokers[i].state < BALANCE_BROKER_RESTARTING) {
            input->brokers[i].state = BALANCE_BROKER_RESTARTING;
        }
        buf_release(survey->report);
    }
    map_free(&partitions);
    for (uint32_t i = 0; i < input->partition_count; i++) {
        const struct balance_partition *partition = &input->partitions[i];
        for (uint32_t j = 0; partition->is_moving && j < partition->replicas.count; j++) {
            input->brokers[partition->replicas.brokers[j]].disk_free_bytes -= partition->bytes;
        }
    }
    balance_plan(input, &job->planning->plan);
}

/* ---- The reports ---- */

static void let_go(struct job *job)
{
    if (--job->holds == 0) {
        memory_free(job);
    } else if (job->holds == 1 && io_timer_is_running(&job->timer)) {
        io_timer_start(job->shard->loop, &job->timer, io_now_ns(job->shard->loop));
    }
}

static void computed(struct io_work *work)
{
    struct job *job = container_of(work, struct job, work);
    job->done(job->shard, job->planning);
    let_go(job);
}

static void end_wait(struct io_timer *timer)
{
    struct job *job = container_of(timer, struct job, timer);
    job->work = (struct io_work){.run = compute, .done = computed};
    list_node_init(&job->work.node);
    io_compute_submit(job->shard->loop, &job->work);
}

static void reported(struct peer_call *call, const struct peer_call_result *result)
{
    struct survey *survey = container_of(call, struct survey, call);
    if (result->body != NULL && io_timer_is_running(&survey->job->timer)) {
        survey->report = buf_reference(result->body->buf);
    }
    buf_release(call->body.buf);
    let_go(survey->job);
}

static void ask(struct job *job, struct survey *survey, uint32_t broker_id)
{
    const struct peer_profile *profile = peer_link_profile(job->shard->links, broker_id);
    int16_t version = SURVEY_BROKER_VERSION_MAX;
    if (profile != NULL) {
        version = peer_profile_highest(profile, SURVEY_BROKER_TYPE, version);
    }
    struct wire_writer body;
    wire_writer_init(&body, 8);
    survey_broker_request_encode(&(struct survey_broker_request){.omits_groups = true}, version,
                                 &body);
    *survey = (struct survey){.job = job,
                              .call = {.broker_id = broker_id,
                                       .type = SURVEY_BROKER_TYPE,
                                       .version = version,
                                       .body = buf_whole(wire_writer_take(&body)),
                                       .done = reported}};
    job->holds++;
    peer_call_start(job->shard, &survey->call);
}

void planning_start(struct broker_shard *shard, struct planning_scope scope,
                    void (*done)(struct broker_shard *shard, struct planning *planning))
{
    struct planning *planning = memory_allocate_zeroed(sizeof *planning);
    planning->scope = scope;
    copy_assignment(shard, planning);
    const struct balance_input *input = &planning->input;
    struct job *job =
        memory_allocate_zeroed(sizeof *job + input->broker_count * sizeof job->surveys[0]);
    *job = (struct job){.shard = shard, .planning = planning, .done = done, .holds = 2};
    io_timer_init(&job->timer, end_wait);
    io_timer_start(shard->loop, &job->timer, io_now_ns(shard->loop) + REPORT_WAIT_NS);
    for (uint32_t i = 0; i < input->broker_count; i++) {
        if (input->brokers[i].state < BALANCE_BROKER_DOWN) {
            ask(job, &job->surveys[i], input->brokers[i].id);
        }
    }
    let_go(job);
}

void planning_free(struct planning *planning)
{
    if (planning != NULL) {
        memory_free(planning->input.brokers);
        memory_free(planning->input.partitions);
        memory_free(planning->plan.moves);
        memory_free(planning);
    }
}
