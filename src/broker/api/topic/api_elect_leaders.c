/* SPDX-License-Identifier: Apache-2.0
 *
 * api_elect_leaders.c -- ElectLeaders (KIP-183, KIP-460), on the controller leader: transfers the
 * leadership of partitions to their preferred leaders.
 *
 * The current leader transfers only to a replica that has every committed record, so no record is
 * lost.  The controller repeats its request to the leaders until the preferred ones lead or the
 * time is over.  There are no unclean elections: without a majority, a partition has no leader.
 *
 * Locality: shard 0.
 */
#include "base/map.h"
#include "base/time_units.h"
#include "broker/access/access.h"
#include "broker/access/audit.h"
#include "broker/api/api.h"
#include "broker/controller/controller.h"
#include "broker/peer/live_brokers.h"
#include "broker/reconcile/leader_transfer.h"
#include "broker/route/delayed_operation.h"
#include "broker/route/topic_place.h"
#include "broker/state/broker_shard.h"
#include "wire/elect_leaders.h"

#define ELECTION_PREFERRED 0
#define ELECTION_UNCLEAN 1

#define RETRY_NS 250000000ull
#define WAIT_MS_MAX 60000

typedef struct elect_leaders_response_replica_election_result elected_topic;
typedef struct elect_leaders_response_partition_result elected_partition;

/* One partition that waits for its preferred leader. */
struct election {
    uint64_t raft_group_id;
    uint32_t preferred;
    bool is_duplicate; /* an earlier election of the request asks for the same transfer */
    elected_partition *result;
};

struct election_work {
    struct request *request;
    const struct elect_leaders_request *body;
    struct elect_leaders_response response;
    struct election *waiting;
    uint32_t waiting_count;
    struct delayed_operation condition;
    struct io_timer retry;
};

static void decide(elected_partition *result, enum wire_error error, const char *message)
{
    result->error_code = (int16_t)error;
    result->error_message = wire_string_from(message);
}

/* ---- Waiting ---- */

/* Returns false while the preferred leader does not lead. */
static bool decide_if_elected(const struct election_work *work, const struct election *election)
{
    int32_t leader = topic_place_leader(work->request->shard, election->raft_group_id).id;
    if (leader == (int32_t)election->preferred) {
        decide(election->result, WIRE_ERROR_NONE, NULL);
    }
    return leader == (int32_t)election->preferred;
}

static void elect_leaders_waited(struct delayed_operation *condition, bool in_time)
{
    struct election_work *work = container_of(condition, struct election_work, condition);
    (void)in_time;
    io_timer_stop(work->request->shard->loop, &work->retry);
    for (uint32_t i = 0; i < work->waiting_count; i++) {
        if (decide_if_elected(work, &work->waiting[i])) {
            continue;
        }
        if (!controller_is_leader(work->request->shard)) {
            decide(work->waiting[i].result, WIRE_ERROR_NOT_CONTROLLER,
                   "Another broker became the controller during the election: try again.");
        } else {
            decide(work->waiting[i].result, WIRE_ERROR_REQUEST_TIMED_OUT,
                   "The leader did not transfer leadership to the preferred leader in time.");
        }
    }
    elect_leaders_respond(work->request, &work->response);
}

/* Looks at the last elections alone, because this runs in every turn. */
static bool is_over(struct delayed_operation *condition)
{
    struct election_work *work = container_of(condition, struct election_work, condition);
    while (work->waiting_count > 0 &&
           decide_if_elected(work, &work->waiting[work->waiting_count - 1])) {
        work->waiting_count--;
    }
    return work->waiting_count == 0 || !controller_is_leader(work->request->shard);
}

/* Returns false, with the partition decided, when no transfer is possible. */
static bool request_transfer(struct broker_shard *shard, const struct election *election)
{
    const struct cluster_topic *topic = NULL;
    uint32_t number = 0;
    if (!cluster_group_find(shard->metadata, election->raft_group_id, &topic, &number)) {
        decide(election->result, WIRE_ERROR_UNKNOWN_TOPIC_OR_PARTITION,
               "The topic was deleted while the request was in progress.");
        return false;
    }
    if (!broker_is_live(shard, election->preferred)) {
        decide(election->result, WIRE_ERROR_PREFERRED_LEADER_NOT_AVAILABLE,
               "The broker of the preferred leader is not running.");
        return false;
    }
    if (fitness_is_better(FITNESS_STARTING, broker_fitness(shard, election->preferred))) {
        decide(
            election->result, WIRE_ERROR_PREFERRED_LEADER_NOT_AVAILABLE,
            "The broker of the preferred leader is not fit to lead: see flotilla cluster status.");
        return false;
    }
    struct topic_place_leader leader = topic_place_leader(shard, election->raft_group_id);
    if (leader.id < 0 && !topic_place_expects_leader(shard, election->raft_group_id)) {
        decide(election->result, WIRE_ERROR_PREFERRED_LEADER_NOT_AVAILABLE,
               "The partition cannot elect a leader: see flotilla cluster health.");
        return false;
    }
    if (!election->is_duplicate && leader.id > 0 && leader.id != (int32_t)election->preferred) {
        leader_transfer_request(shard, election->raft_group_id, (uint32_t)leader.id,
                                election->preferred);
    }
    return true;
}

static void request_transfers(struct election_work *work)
{
    struct broker_shard *shard = work->request->shard;
    uint32_t count = 0;
    for (uint32_t i = 0; i < work->waiting_count; i++) {
        if (!decide_if_elected(work, &work->waiting[i]) &&
            request_transfer(shard, &work->waiting[i])) {
            work->waiting[count++] = work->waiting[i];
        }
    }
    work->waiting_count = count;
    io_timer_start(shard->loop, &work->retry, io_now_ns(shard->loop) + RETRY_NS);
}

static void retry_due(struct io_timer *timer)
{
    request_transfers(container_of(timer, struct election_work, retry));
}

/* Writes one line, because a request may name all partitions of the cluster. */
static void audit_elections(const struct election_work *work)
{
    const struct cluster_topic *topic = NULL;
    uint32_t number = 0;
    if (cluster_group_find(work->request->shard->metadata, work->waiting[0].raft_group_id, &topic,
                           &number)) {
        audit_change(work->request,
                     "ordered the election of broker %u for %s-%u (elections in the request: %u)",
                     work->waiting[0].preferred, topic->name, number, work->waiting_count);
    }
}

static void wait_for_leaders(struct election_work *work)
{
    struct broker_shard *shard = work->request->shard;
    int32_t wait_ms = work->body->timeout_ms < WAIT_MS_MAX ? work->body->timeout_ms : WAIT_MS_MAX;
    uint64_t wait_ns = wait_ms > 0 ? (uint64_t)wait_ms * NS_PER_MS : 0;
    struct map seen;
    map_init(&seen);
    for (uint32_t i = 0; i < work->waiting_count; i++) {
        work->waiting[i].is_duplicate =
            map_put(&seen, work->waiting[i].raft_group_id, work) != NULL;
    }
    map_free(&seen);
    io_timer_init(&work->retry, retry_due);
    request_transfers(work);
    work->condition.holds = is_over;
    work->condition.done = elect_leaders_waited;
    delayed_operation_start(shard, &work->condition, io_now_ns(shard->loop) + wait_ns);
}

/* ---- The request ---- */

/* Decides a partition at once, or lets it wait for its leader. */
static void begin(struct election_work *work, const struct cluster_topic *topic, int32_t number,
                  elected_partition *result)
{
    const struct broker_shard *shard = work->request->shard;
    uint64_t raft_group_id = topic_place_group(topic, number);
    elect_leaders_response_partition_result_init(result);
    result->partition_id = number;
    decide(result, WIRE_ERROR_NONE, NULL);
    if (raft_group_id == 0) {
        decide(result, WIRE_ERROR_UNKNOWN_TOPIC_OR_PARTITION,
               "The topic has no partition with this number.");
        return;
    }
    int32_t leader = topic_place_leader(shard, raft_group_id).id;
    uint32_t preferred = cluster_partition_preferred_leader(&topic->partitions[number]);
    const struct cluster_broker *broker = cluster_broker_find(shard->metadata, preferred);
    if (work->body->election_type == ELECTION_UNCLEAN) {
        enum wire_error error = leader >= 0 ? WIRE_ERROR_ELECTION_NOT_NEEDED
                                            : WIRE_ERROR_ELIGIBLE_LEADERS_NOT_AVAILABLE;
        decide(result, error,
               leader >= 0 ? "The partition has a leader."
                           : "Only a replica that a majority elects may lead: there are no unclean "
                             "elections.");
    } else if (leader == (int32_t)preferred) {
        decide(result, WIRE_ERROR_ELECTION_NOT_NEEDED,
               "The preferred leader is already the leader.");
    } else if (broker == NULL || broker->is_leaving || !broker_is_live(shard, preferred)) {
        decide(result, WIRE_ERROR_PREFERRED_LEADER_NOT_AVAILABLE,
               "The broker of the preferred leader is not running, or is leaving the cluster.");
    } else {
        work->waiting[work->waiting_count++] = (struct election){
            .raft_group_id = raft_group_id, .preferred = preferred, .result = result};
    }
}

/* Returns false when the request's budget is used up, as do the next functions. */
static bool allocate(struct election_work *work, size_t topics, size_t partitions)
{
    struct arena *arena = &work->request->arena;
    work->response.replica_election_results =
        arena_allocate_array(arena, topics, sizeof(elected_topic));
    work->waiting = arena_allocate_array(arena, partitions, sizeof(*work->waiting));
    return work->response.replica_election_results != NULL && work->waiting != NULL;
}

static elected_topic *add_topic(struct election_work *work, struct wire_string name, size_t count)
{
    elected_topic *result =
        &work->response.replica_election_results[work->response.replica_election_results_count];
    elect_leaders_response_replica_election_result_init(result);
    result->topic = name;
    result->partition_result =
        arena_allocate_array(&work->request->arena, count, sizeof(elected_partition));
    if (result->partition_result == NULL) {
        return NULL;
    }
    work->response.replica_election_results_count++;
    return result;
}

/* Gives each partition the refusal of the whole request too, because version 0 has no other place
 * for it. */
static bool begin_requested(struct election_work *work, enum wire_error refusal)
{
    size_t partitions = 0;
    for (int32_t i = 0; i < work->body->topic_partitions_count; i++) {
        partitions += (size_t)work->body->topic_partitions[i].partitions_count;
    }
    if (!allocate(work, (size_t)work->body->topic_partitions_count, partitions)) {
        return false;
    }
    for (int32_t i = 0; i < work->body->topic_partitions_count; i++) {
        const struct elect_leaders_request_topic_partitions *requested =
            &work->body->topic_partitions[i];
        enum wire_error error = refusal;
        const struct cluster_topic *topic =
            error == WIRE_ERROR_NONE
                ? topic_place_by_name(work->request->shard, requested->topic, &error)
                : NULL;
        elected_topic *result =
            add_topic(work, requested->topic, (size_t)requested->partitions_count);
        if (result == NULL) {
            return false;
        }
        result->partition_result_count = requested->partitions_count;
        for (int32_t j = 0; j < requested->partitions_count; j++) {
            elected_partition *partition = &result->partition_result[j];
            if (topic != NULL) {
                begin(work, topic, requested->partitions[j], partition);
                continue;
            }
            elect_leaders_response_partition_result_init(partition);
            partition->partition_id = requested->partitions[j];
            decide(partition, error, wire_error_text(error));
        }
    }
    return true;
}

/* Takes all topics; the response has only the partitions that did not have their preferred
 * leader. */
static bool begin_all(struct election_work *work)
{
    const struct cluster_metadata *metadata = work->request->shard->metadata;
    const struct cluster_topic *topic = NULL;
    size_t position = 0;
    size_t partitions = 0;
    while ((topic = cluster_topic_next(metadata, &position)) != NULL) {
        partitions += topic->partition_count;
    }
    if (!allocate(work, cluster_topic_count(metadata), partitions)) {
        return false;
    }
    position = 0;
    while ((topic = cluster_topic_next(metadata, &position)) != NULL) {
        const char *name = arena_copy_text(&work->request->arena, topic->name);
        elected_topic *result =
            name == NULL ? NULL : add_topic(work, wire_string_from(name), topic->partition_count);
        if (result == NULL) {
            return false;
        }
        for (uint32_t i = 0; i < topic->partition_count; i++) {
            elected_partition *partition =
                &result->partition_result[result->partition_result_count];
            begin(work, topic, (int32_t)i, partition);
            if (partition->error_code != WIRE_ERROR_ELECTION_NOT_NEEDED) {
                result->partition_result_count++;
            }
        }
    }
    return true;
}

static enum wire_error refusal_of(const struct request *request, int8_t election_type)
{
    enum wire_error denial = access_check_cluster(request);
    if (denial != WIRE_ERROR_NONE) {
        return denial;
    }
    if (!controller_is_leader(request->shard)) {
        return WIRE_ERROR_NOT_CONTROLLER;
    }
    return election_type == ELECTION_PREFERRED || election_type == ELECTION_UNCLEAN
               ? WIRE_ERROR_NONE
               : WIRE_ERROR_INVALID_REQUEST;
}

void api_elect_leaders(struct request *request, struct elect_leaders_request *body)
{
    struct election_work *work = request_allocate(request, 1, sizeof *work);
    if (work == NULL) {
        return;
    }
    enum wire_error refusal = refusal_of(request, body->election_type);
    work->request = request;
    work->body = body;
    work->response.error_code = (int16_t)refusal;
    bool fits = body->topic_partitions_count >= 0 ? begin_requested(work, refusal)
                                                  : refusal != WIRE_ERROR_NONE || begin_all(work);
    if (!fits) {
        request_drop_over_budget(request);
    } else if (work->waiting_count == 0) {
        elect_leaders_respond(request, &work->response);
    } else {
        audit_elections(work);
        wait_for_leaders(work);
    }
}
