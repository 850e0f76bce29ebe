/* SPDX-License-Identifier: Apache-2.0
 *
 * api_describe_quorum.c -- DescribeQuorum (KIP-595, KIP-836), on the controller leader: lists the
 * voters and learners of the controller group and how far each has replicated.
 *
 * Kafka's tools know the group as partition __cluster_metadata-0, whose offsets count every entry
 * of its log.  Raft index i is therefore offset i - 1, and the end of a log that reaches index i
 * is offset i.
 *
 * Locality: shard 0.
 */
#include "base/time_units.h"
#include "broker/access/access.h"
#include "broker/api/api.h"
#include "broker/controller/controller.h"
#include "broker/state/broker_shard.h"
#include "io/loop.h"
#include "wire/describe_quorum.h"

#define METADATA_TOPIC "__cluster_metadata"
#define LISTENER_NAME "PEER"

typedef struct describe_quorum_response_partition_data described_partition;
typedef struct describe_quorum_response_topic_data described_topic;
typedef struct describe_quorum_response_replica_state replica_state;

struct quorum {
    struct request *request;
    struct replica_group_view view;
    replica_state *states; /* voters, then learners and observers */
    int32_t voter_count;
    int32_t learner_count;
};

static int64_t time_of(const struct quorum *quorum, uint64_t ns_ago)
{
    if (ns_ago == UINT64_MAX) {
        return -1;
    }
    return io_wall_ms(quorum->request->shard->loop) - (int64_t)(ns_ago / NS_PER_MS);
}

static void add_state(struct quorum *quorum, const struct replica_member_view *member)
{
    replica_state *state = &quorum->states[quorum->voter_count + quorum->learner_count];
    bool is_leader = member->node_id == quorum->view.leader;
    describe_quorum_response_replica_state_init(state);
    state->replica_id = (int32_t)member->node_id;
    state->log_end_offset = (int64_t)(is_leader ? quorum->view.last_index : member->match_index);
    state->last_fetch_timestamp = time_of(quorum, member->heard_ns_ago);
    state->last_caught_up_timestamp = time_of(quorum, member->caught_up_ns_ago);
    quorum->voter_count += member->is_voter ? 1 : 0;
    quorum->learner_count += member->is_voter ? 0 : 1;
}

static void add_states(struct quorum *quorum, bool voters)
{
    for (uint32_t i = 0; i < quorum->view.member_count; i++) {
        if (quorum->view.members[i].is_voter == voters) {
            add_state(quorum, &quorum->view.members[i]);
        }
    }
}

static void add_observers(struct quorum *quorum)
{
    const struct broker_shard *shard = quorum->request->shard;
    const struct cluster_broker *broker = NULL;
    struct replica_member_view observer;
    size_t position = 0;
    while ((broker = cluster_broker_next(shard->metadata, &position)) != NULL) {
        if (controller_view_observer(shard, broker->id, &observer)) {
            add_state(quorum, &observer);
        }
    }
}

static void describe_partition(struct quorum *quorum, bool is_ours, described_partition *result)
{
    if (!is_ours) {
        result->error_code = WIRE_ERROR_UNKNOWN_TOPIC_OR_PARTITION;
        result->error_message =
            wire_string_from("The quorum is that of " METADATA_TOPIC "-0, and no other.");
        return;
    }
    result->leader_id = (int32_t)quorum->view.leader;
    result->leader_epoch = (int32_t)quorum->view.term;
    result->high_watermark = (int64_t)quorum->view.commit_index;
    result->current_voters = quorum->states;
    result->current_voters_count = quorum->voter_count;
    result->observers = &quorum->states[quorum->voter_count];
    result->observers_count = quorum->learner_count;
}

static void describe_topics(struct quorum *quorum, struct describe_quorum_response *response)
{
    for (int32_t i = 0; i < response->topics_count; i++) {
        const described_topic *topic = &response->topics[i];
        bool is_ours = wire_string_equal(topic->topic_name, METADATA_TOPIC);
        for (int32_t j = 0; j < topic->partitions_count; j++) {
            described_partition *partition = &topic->partitions[j];
            partition->error_message = wire_string_from(NULL);
            describe_partition(quorum, is_ours && partition->partition_index == 0, partition);
        }
    }
}

/* Lists the addresses at which the members reach each other.  Omits a member that is not registered
 * yet. */
static bool describe_nodes(const struct quorum *quorum, struct describe_quorum_response *response)
{
    struct arena *arena = &quorum->request->arena;
    uint32_t count = quorum->view.member_count;
    response->nodes = arena_allocate_array(arena, count, sizeof(*response->nodes));
    struct describe_quorum_response_listener *listeners =
        arena_allocate_array(arena, count, sizeof(*listeners));
    if (response->nodes == NULL || listeners == NULL) {
        return false;
    }
    for (uint32_t i = 0; i < count; i++) {
        const struct cluster_broker *broker =
            cluster_broker_find(quorum->request->shard->metadata, quorum->view.members[i].node_id);
        if (broker == NULL) {
            continue;
        }
        struct describe_quorum_response_node *node = &response->nodes[response->nodes_count++];
        describe_quorum_response_node_init(node);
        describe_quorum_response_listener_init(&listeners[i]);
        listeners[i].name = wire_string_from(LISTENER_NAME);
        listeners[i].host = wire_string_from(broker->peer_host);
        listeners[i].port = broker->peer_port;
        node->node_id = (int32_t)broker->id;
        node->listeners = &listeners[i];
        node->listeners_count = 1;
    }
    return true;
}

static bool describe_quorum_describe(struct quorum *quorum,
                                     const struct describe_quorum_request *body,
                                     struct describe_quorum_response *response)
{
    size_t count = RAFT_MEMBERS_MAX + cluster_broker_count(quorum->request->shard->metadata);
    quorum->states = arena_allocate_array(&quorum->request->arena, count, sizeof *quorum->states);
    if (quorum->states == NULL) {
        return false;
    }
    add_states(quorum, true);
    add_states(quorum, false);
    add_observers(quorum);
    if (!describe_quorum_response_init_for(response, body, &quorum->request->arena)) {
        return false;
    }
    describe_topics(quorum, response);
    return describe_nodes(quorum, response);
}

void api_describe_quorum(struct request *request, struct describe_quorum_request *body)
{
    struct describe_quorum_response response;
    struct quorum quorum = {.request = request};
    describe_quorum_response_init(&response);
    enum wire_error denial = access_check_cluster(request);
    if (denial != WIRE_ERROR_NONE) {
        response.error_code = (int16_t)denial;
        response.error_message = wire_string_from(access_denial_message(request));
    } else if (!controller_view(request->shard, &quorum.view)) {
        response.error_code = WIRE_ERROR_NOT_LEADER_OR_FOLLOWER;
        response.error_message =
            wire_string_from("The controller leader cannot be reached: try again.");
    } else if (!describe_quorum_describe(&quorum, body, &response)) {
        request_drop_over_budget(request);
        return;
    } else {
        response.error_message = wire_string_from(NULL);
    }
    describe_quorum_respond(request, &response);
}
