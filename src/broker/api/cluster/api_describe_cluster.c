/* SPDX-License-Identifier: Apache-2.0
 *
 * api_describe_cluster.c -- DescribeCluster: lists the running brokers and names the controller
 * leader.
 *
 * Locality: the shard of the request.
 */
#include "broker/access/access.h"
#include "broker/api/api.h"
#include "broker/api/leader_endpoints.h"
#include "broker/connection/listener_address.h"
#include "broker/controller/advertised_controller.h"
#include "broker/controller/first_metadata.h"
#include "broker/peer/live_brokers.h"
#include "broker/route/topic_place.h"
#include "broker/state/broker_shard.h"
#include "wire/describe_cluster.h"

#define ENDPOINTS_OF_BROKERS 1
#define ENDPOINTS_OF_CONTROLLERS 2

static enum wire_error describe_cluster_check(const struct describe_cluster_request *body,
                                              const char **message)
{
    if (body->endpoint_type == ENDPOINTS_OF_BROKERS) {
        return WIRE_ERROR_NONE;
    }
    if (body->endpoint_type == ENDPOINTS_OF_CONTROLLERS) {
        *message = "This is a broker's listener, not a controller's.";
        return WIRE_ERROR_MISMATCHED_ENDPOINT_TYPE;
    }
    *message = "The endpoint type is unknown.";
    return WIRE_ERROR_UNSUPPORTED_ENDPOINT_TYPE;
}

/* Lists brokers that are down as fenced, if the client asked for fenced brokers.  Returns false
 * when the request has been dropped. */
static bool describe_brokers(struct request *request, bool include_fenced,
                             struct describe_cluster_response *response)
{
    const struct broker_shard *shard = request->shard;
    size_t count = cluster_broker_count(shard->metadata);
    response->brokers = request_allocate(request, count, sizeof(*response->brokers));
    if (response->brokers == NULL) {
        return false;
    }
    size_t position = 0;
    const struct cluster_broker *broker;
    while ((broker = cluster_broker_next(shard->metadata, &position)) != NULL) {
        bool is_live = broker_is_running(shard, broker->id);
        struct listener_address address;
        if ((!is_live && !include_fenced) || !listener_address_find(request, broker, &address)) {
            continue;
        }
        struct describe_cluster_response_describe_cluster_broker *node =
            &response->brokers[response->brokers_count++];
        describe_cluster_response_describe_cluster_broker_init(node);
        node->broker_id = (int32_t)broker->id;
        node->host = wire_string_from(address.host);
        node->port = address.port;
        node->rack = wire_string_from(broker->rack[0] == '\0' ? NULL : broker->rack);
        node->is_fenced = !is_live;
    }
    return true;
}

static void serve(struct request *request, void *decoded)
{
    const struct describe_cluster_request *body = decoded;
    const char *message = NULL;
    char cluster_id[UUID_TEXT_LENGTH + 1];
    struct describe_cluster_response response;
    describe_cluster_response_init(&response);
    response.error_code = (int16_t)describe_cluster_check(body, &message);
    response.error_message = wire_string_from(message);
    response.endpoint_type = body->endpoint_type;
    struct uuid id = advertised_cluster_id(request->shard);
    response.cluster_id = wire_string_from(uuid_format(&id, cluster_id));
    response.controller_id = leader_endpoints_controller(request);
    if (body->include_cluster_authorized_operations) {
        response.cluster_authorized_operations = access_cluster_operations(request);
    }
    if (response.error_code != WIRE_ERROR_NONE ||
        describe_brokers(request, body->include_fenced_brokers, &response)) {
        describe_cluster_respond(request, &response);
    }
}

void api_describe_cluster(struct request *request, struct describe_cluster_request *body)
{
    first_metadata_await(request, body, serve);
}
