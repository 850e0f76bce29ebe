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
#include "broker/access/access.h"
#include "broker/api/api.h"
#include "broker/api/audit.h"
#include "broker/controller/controller.h"
#include "broker/partition/partition_scatter.h"
#include "broker/peer/live_brokers.h"
#include "broker/reconcile/leader_transfer.h"
#include "broker/route/delayed_operation.h"
#include "broker/route/topic_place.h"
#include "broker/state/broker_shard.h"
#include "wire/elect_leaders.h"

#include <string.h>

#define ELECTION_PREFERRED 0
#define ELECTION_UNCLEAN 1

#define ASK_AGAIN_NS 250000000ull
#define WAIT_MS_MAX 60000

typedef struct elect_leaders_response_replica_election_result elected_topic;
typedef struct elect_leaders_response_partition_result elected_partition;

/* One partition that waits for its preferred leader. */
struct election {
    uint64_t group_id;
    uint32_t preferred;
    elected_partition *result;
};

struct election_work {
    struct request *request;
    struct elect_leaders_request body;
    struct elect_leaders_response response;
    struct election *waiting;
    uint32_t waiting_count;
    struct delayed_operation condition;
    struct io_timer ask_again;
};

static void decide(elected_partition *result, enum wire_error error, const char *message)
{
    result->error_code = (int16_t)error;
    result->error_message = topic_place_string(message);
}

/* ---- The answer ---- */

static void elect_leaders_respond(struct election_work *work)
{
    struct wire_writer writer;
    wire_writer_init(&writer, 256);
    elect_leaders_response_encode(&work->response, work->request->version, &writer);
    request_respond(work->request, &writer);
}

/* ---- Waiting ---- */

/* Returns false while the preferred leader does not lead. */
static bool decide_if_elected(const struct election_work *work, const struct election *election)
{
    int32_t leader = topic_place_leader(work->request->shard, election->group_id).id;
    if (leader == (int32_t)election->preferred) {
        decide(election->result, WIRE_ERROR_NONE, NULL);
    }
    return leader == (int32_t)election->preferred;
}

static void elect_leaders_waited(struct delayed_operation *condition, bool in_time)
{
    struct election_work *work = container_of(condition, struct election_work, condition);
    (void)in_time;
    io_timer_stop(work->request->shard->loop, &work->ask_again);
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
    elect_leaders_respond(work);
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
static bool ask(struct broker_shard *shard, const struct election *election)
{
    const struct cluster_topic *topic = NULL;
    uint32_t number = 0;
    if (!cluster_group_find(shard->metadata, election->group_id, &topic, &number)) {
        decide(election->result, WIRE_ERROR_UNKNOWN_TOPIC_OR_PARTITION,
               "The topic was deleted while the request was in progress.");
        return false;
    }
    if (!broker_is_live(shard, election->preferred)) {
        decide(election->result, WIRE_ERROR_PREFERRED_LEADER_NOT_AVAILABLE,
               "The broker of the preferred leader is not running.");
        return false;
    }
    struct topic_place_leader leader = topic_place_leader(shard, election->group_id);
    if (leader.id > 0 && leader.id != (int32_t)election->preferred) {
        leader_transfer_request(shard, election->group_id, (uint32_t)leader.id,
                                election->preferred);
    }
    return true;
}

static void ask_all(struct election_work *work)
{
    struct broker_shard *shard = work->request->shard;
    uint32_t count = 0;
    for (uint32_t i = 0; i < work->waiting_count; i++) {
        if (!decide_if_elected(work, &work->waiting[i]) && ask(shard, &work->waiting[i])) {
            work->waiting[count++] = work->waiting[i];
        }
    }
    work->waiting_count = count;
    io_timer_start(shard->loop, &work->ask_again, io_now_ns(shard->loop) + ASK_AGAIN_NS);
}

static void ask_again_due(struct io_timer *timer)
{
    ask_all(container_of(timer, struct election_work, ask_again));
}

/* Writes one line, because a request may name all partitions of the cluster. */
static void audit_elections(const struct election_work *work)
{
    const struct cluster_topic *topic = NULL;
    uint32_t number = 0;
    if (cluster_group_find(work->request->shard->metadata, work->waiting[0].group_id, &topic,
                           &number)) {
        audit_change(work->request,
                     "ordered the election of broker %u for %s-%u (elections in the request: %u)",
                     work->waiting[0].preferred, topic->name, number, work->waiting_count);
    }
}

static void wait_for_leaders(struct election_work *work)
{
    struct broker_shard *shard = work->request->shard;
    int32_t wait_ms = work->body.timeout_ms < WAIT_MS_MAX ? work->body.timeout_ms : WAIT_MS_MAX;
    uint64_t wait_ns = wait_ms > 0 ? (uint64_t)wait_ms * 1000000u : 0;
    io_timer_init(&work->ask_again, ask_again_due);
    ask_all(work);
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
    uint64_t group_id = topic_place_group(topic, number);
    elect_leaders_response_partition_result_init(result);
    result->partition_id = number;
    decide(result, WIRE_ERROR_NONE, NULL);
    if (group_id == 0) {
        decide(result, WIRE_ERROR_UNKNOWN_TOPIC_OR_PARTITION,
               "The topic has no partition with this number.");
        return;
    }
    int32_t leader = topic_place_leader(shard, group_id).id;
    uint32_t preferred = cluster_partition_preferred_leader(&topic->partitions[number]);
    const struct cluster_broker *broker = cluster_broker_find(shard->metadata, preferred);
    if (work->body.election_type == ELECTION_UNCLEAN) {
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
        work->waiting[work->waiting_count++] =
            (struct election){.group_id = group_id, .preferred = preferred, .result = result};
    }
}

/* Allocates memory for this many topics and partitions.  Returns false when there are too many. */
static bool make_room(struct election_work *work, size_t topics, size_t partitions)
{
    struct arena *arena = &work->request->arena;
    if (partitions > SCATTER_ITEMS_MAX) {
        return false;
    }
    arena->limit_bytes += topics * (sizeof(elected_topic) + 64 + CLUSTER_TOPIC_NAME_BYTES_MAX) +
                          partitions * (sizeof(elected_partition) + sizeof(struct election)) + 128;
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

static bool begin_asked(struct election_work *work)
{
    size_t partitions = 0;
    for (int32_t i = 0; i < work->body.topic_partitions_count; i++) {
        partitions += (size_t)work->body.topic_partitions[i].partitions_count;
    }
    if (!make_room(work, (size_t)work->body.topic_partitions_count, partitions)) {
        return false;
    }
    for (int32_t i = 0; i < work->body.topic_partitions_count; i++) {
        const struct elect_leaders_request_topic_partitions *asked =
            &work->body.topic_partitions[i];
        enum wire_error error = WIRE_ERROR_NONE;
        const struct cluster_topic *topic =
            topic_place_by_name(work->request->shard, asked->topic, &error);
        elected_topic *result = add_topic(work, asked->topic, (size_t)asked->partitions_count);
        if (result == NULL) {
            return false;
        }
        result->partition_result_count = asked->partitions_count;
        for (int32_t j = 0; j < asked->partitions_count; j++) {
            elected_partition *partition = &result->partition_result[j];
            if (topic != NULL) {
                begin(work, topic, asked->partitions[j], partition);
                continue;
            }
            elect_leaders_response_partition_result_init(partition);
            partition->partition_id = asked->partitions[j];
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
    if (!make_room(work, cluster_topic_count(metadata), partitions)) {
        return false;
    }
    position = 0;
    while ((topic = cluster_topic_next(metadata, &position)) != NULL) {
        char *name = arena_allocate(&work->request->arena, topic->name_length);
        elected_topic *result =
            name == NULL ? NULL
                         : add_topic(work, (struct wire_string){name, (int32_t)topic->name_length},
                                     topic->partition_count);
        if (result == NULL) {
            return false;
        }
        memcpy(name, topic->name, topic->name_length);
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

/* Gives each partition the error of the whole request too, because version 0 has no other place for
 * it. */
static void elect_leaders_refuse(struct election_work *work, enum wire_error error)
{
    work->response.error_code = (int16_t)error;
    work->response.replica_election_results_count = 0;
    bool good = true;
    if (work->body.topic_partitions_count > 0) {
        good = begin_asked(work);
        for (int32_t i = 0; i < work->response.replica_election_results_count; i++) {
            const elected_topic *topic = &work->response.replica_election_results[i];
            for (int32_t j = 0; j < topic->partition_result_count; j++) {
                decide(&topic->partition_result[j], error, wire_error_text(error));
            }
        }
    }
    if (good) {
        elect_leaders_respond(work);
    } else {
        request_drop(work->request, "more partitions than a request may name");
    }
}

void api_elect_leaders(struct request *request)
{
    struct wire_cursor cursor = request_cursor(request);
    struct election_work *work = arena_allocate(&request->arena, sizeof(*work));
    if (work == NULL || !elect_leaders_request_decode(&work->body, request->version, &cursor) ||
        !request_body_ends(request, &cursor)) {
        request_malformed(request, &cursor);
        return;
    }
    work->request = request;
    elect_leaders_response_init(&work->response);
    enum wire_error denial = access_check_cluster(request);
    if (denial != WIRE_ERROR_NONE) {
        elect_leaders_refuse(work, denial);
    } else if (request->shard->controller == NULL || !controller_is_leader(request->shard)) {
        elect_leaders_refuse(work, WIRE_ERROR_NOT_CONTROLLER);
    } else if (work->body.election_type != ELECTION_PREFERRED &&
               work->body.election_type != ELECTION_UNCLEAN) {
        elect_leaders_refuse(work, WIRE_ERROR_INVALID_REQUEST);
    } else if (work->body.topic_partitions_count < 0 ? !begin_all(work) : !begin_asked(work)) {
        request_drop(request, "more partitions than a request may name");
    } else if (work->waiting_count == 0) {
        elect_leaders_respond(work);
    } else {
        audit_elections(work);
        wait_for_leaders(work);
    }
}
