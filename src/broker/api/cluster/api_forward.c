/* SPDX-License-Identifier: Apache-2.0
 *
 * api_forward.c -- Forward (1002): serves a request that another broker has received, because this
 * one is the controller leader, or because its schema says `relayed` (call/peer_call.h).  The
 * response contains that of the inner request.
 *
 * Locality: shard 0.
 */
#include "broker/api/api.h"
#include "broker/api/request_table.h"
#include "broker/config/client_login.h"
#include "broker/connection/client.h"
#include "broker/connection/nested_request.h"
#include "broker/controller/controller.h"
#include "broker/peer/peer_dial.h"
#include "broker/state/broker_process.h"
#include "wire/error.h"
#include "wire/forward.h"

#include <string.h>

static void respond_with_inner(struct request *request, enum wire_error error,
                               const struct wire_writer *inner)
{
    struct forward_response response;
    forward_response_init(&response);
    response.error_code = (int16_t)error;
    char host[CLUSTER_HOST_BYTES_MAX + 1] = "";
    response.leader_id = controller_leader(request->shard);
    (void)peer_address_find(request->shard, response.leader_id, host, &response.leader_port);
    response.leader_host = wire_string_from(host);
    response.throttle_end = inner != NULL ? (uint32_t)inner->throttle_end : 0;
    size_t length = inner != NULL ? wire_writer_length(inner) : 0;
    struct wire_writer body;
    wire_writer_init(&body, length + 32 + strlen(host));
    forward_response_encode(&response, request->version, &body);
    if (inner != NULL) { /* Body is the last field, and empty so far */
        wire_patch_int32(&body, wire_writer_length(&body) - sizeof(int32_t),
                         (int32_t)(length + inner->spliced_bytes));
        nested_request_append_body(&body, &request->arena, inner);
    }
    request_respond(request, &body);
}

static void inner_done(void *context, struct wire_writer *inner, const char *reason)
{
    (void)reason;
    struct request *request = context;
    respond_with_inner(request, inner != NULL ? WIRE_ERROR_NONE : WIRE_ERROR_INVALID_REQUEST,
                       inner);
}

static enum wire_error check_forward(struct broker_shard *shard,
                                     const struct request_configuration *configuration,
                                     int16_t version, const struct client *client)
{
    if (configuration == NULL || version < configuration->version_min ||
        version > configuration->version_max) {
        return WIRE_ERROR_UNSUPPORTED_VERSION;
    }
    if (configuration->is_relayed && (client->is_broker || request_is_for_clients(configuration))) {
        bool is_anonymous = strcmp(client->principal, CLIENT_ANONYMOUS) == 0;
        return is_anonymous && client_login_is_demanded(shard->config)
                   ? WIRE_ERROR_SASL_AUTHENTICATION_FAILED
                   : WIRE_ERROR_NONE;
    }
    if (configuration->class != REQUEST_ON_CONTROLLER &&
        configuration->class != REQUEST_CONTROLLER) {
        return WIRE_ERROR_UNSUPPORTED_VERSION;
    }
    return controller_takes_requests(shard) ? WIRE_ERROR_NONE : WIRE_ERROR_NOT_CONTROLLER;
}

static bool read_address(struct io_address *address, struct wire_bytes bytes, uint16_t port)
{
    if (bytes.length != 4 && bytes.length != 16) {
        return false;
    }
    address->family = bytes.length == 4 ? 4 : 6;
    address->port = port;
    memcpy(address->bytes, bytes.data, (size_t)bytes.length);
    return true;
}

static bool read_client(struct client *client, const struct forward_request *forward)
{
    *client = (struct client){.is_broker = forward->is_broker, .needs_acls = forward->needs_acls};
    return client->is_broker ||
           (wire_string_to_text(forward->principal, client->principal, sizeof client->principal) &&
            wire_string_to_text(forward->listener, client->listener, sizeof client->listener) &&
            read_address(&client->address, forward->address, forward->port) &&
            read_address(&client->local_address, forward->local_address, forward->local_port));
}

void api_forward(struct request *request, struct forward_request *forward)
{
    struct client client;
    if (forward->body.length < 0 || !read_client(&client, forward)) {
        request_drop_malformed(request, "malformed body");
        return;
    }
    const struct request_configuration *configuration =
        request_configuration_find(forward->request_type);
    enum wire_error error =
        check_forward(request->shard, configuration, forward->request_version, &client);
    if (error != WIRE_ERROR_NONE) {
        respond_with_inner(request, error, NULL);
        return;
    }
    struct nested_request nested = {
        .configuration = configuration,
        .version = forward->request_version,
        .client_id = forward->client_id,
        .frame = request->frame,
        .body = forward->body.data,
        .body_length = (size_t)forward->body.length,
        .client = &client,
        .peer_broker_id = request->peer_broker_id,
        .is_dispatched = configuration->is_relayed,
        .done = inner_done,
        .context = request,
    };
    nested_request_run(request->shard, &nested);
}
