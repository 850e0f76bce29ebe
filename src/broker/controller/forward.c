/* SPDX-License-Identifier: Apache-2.0
 *
 * forward.c -- see forward.h.
 *
 * Every forward passes through shard 0, which calls the leader (call/peer_call.h), or waits until a
 * leader is known.  A leader that stops begins no request, so these wait for its successor.
 *
 * When another broker becomes the leader, new requests go there at once.  The former leader gets
 * FORMER_LEADER_NS to respond to the requests that it has.  A leader that lets a request time out
 * is treated as a former one, unless the group's replica here still hears from it.
 *
 * A broker without a vote in the controller group may miss a change of leader.  So a broker that
 * knows no leader asks the others in turn, and their NOT_CONTROLLER responses name the leader.
 *
 * Locality: shard 0, except the first and the last step.
 */
#include "broker/controller/forward.h"

#include "base/assert.h"
#include "base/memory.h"
#include "base/time_units.h"
#include "broker/access/access.h"
#include "broker/call/peer_call.h"
#include "broker/connection/request.h"
#include "broker/controller/controller.h"
#include "broker/peer/peer_link.h"
#include "broker/state/broker_process.h"
#include "wire/forward.h"

#include <stdio.h>

#define RETRY_NS (50 * NS_PER_MS)
/* For the request of a client, which has a timeout of its own: longer than clients set that. */
#define RESPONSE_TIMEOUT_NS (120000 * NS_PER_MS)
#define FORMER_LEADER_NS (5000 * NS_PER_MS)

struct forwarder {
    struct broker_shard *shard;
    struct list waiting; /* forwards that wait for a leader */
    struct list sent;    /* forwards that wait for the response of another broker */
    struct io_timer retry;
    uint32_t hint; /* the leader that another broker named; 0: none */
    /* Its address, which is missing in the old metadata of a broker that was removed unawares. */
    char hint_host[CLUSTER_HOST_BYTES_MAX + 1];
    uint16_t hint_port; /* 0: that broker knew no address */
    /* The last broker that responded that it does not lead; 0: none.  Counts more than the group's
     * replica here, which hears nothing when this broker is no member. */
    uint32_t denied;
    size_t candidate_position; /* position of the next broker to ask when no leader is known */
    bool is_paused;            /* requests of clients wait */
};

struct forward {
    struct shard_message message;
    struct list_node node; /* in a list of the forwarder */
    struct broker_shard *origin;
    struct peer_call call; /* its body holds a reference */
    uint64_t deadline_ns;
    /* The sender.  Unless it is this broker, the deadline only limits the search for a leader, and
     * without a leader the request is run here. */
    struct client client;
    enum wire_error error;
    const char *drop_reason;     /* why there is no response */
    struct wire_writer response; /* without a buf: none */
    /* Replaces done for a forward of forward_request(), whose context is the request. */
    void (*request_done)(struct request *request, struct wire_writer *response, const char *reason);
    forward_done done;
    void *context;
};

static void forward_try(struct forwarder *forwarder, struct forward *forward);

/* ---- Back to the shard of the caller ---- */

static void deliver_to_origin(struct shard *shard, struct shard_message *message)
{
    (void)shard;
    struct forward *forward = container_of(message, struct forward, message);
    struct buf *response = forward->response.buf;
    if (forward->request_done == NULL) {
        struct wire_cursor cursor;
        wire_cursor_init(&cursor, response != NULL ? response->data : NULL,
                         response != NULL ? response->length_bytes : 0, NULL);
        forward->done(forward->context, forward->error, &cursor);
        buf_release(response);
    } else if (response != NULL) {
        forward->request_done(forward->context, &forward->response, NULL);
    } else {
        forward->request_done(forward->context, NULL, forward->drop_reason);
    }
    buf_release(forward->call.body.buf);
    memory_free(forward);
}

static void return_to_origin(struct peer_call *call, const struct peer_call_result *result)
{
    struct forward *forward = container_of(call, struct forward, call);
    forward->error = result->error;
    forward->drop_reason = result->error == WIRE_ERROR_INVALID_REQUEST
                               ? result->reason
                               : "the controller leader did not respond";
    if (result->body != NULL) {
        require(result->body->splice_count == 0);
        forward->response = (struct wire_writer){.buf = buf_reference(result->body->buf),
                                                 .throttle_end = result->body->throttle_end};
    }
    list_node_init(&forward->message.node);
    forward->message.deliver = deliver_to_origin;
    shard_post(broker_shard_at(forward->origin->broker, 0)->shard, broker_shard_id(forward->origin),
               &forward->message);
}

/* ---- Running a request on this broker ---- */

static void run_here(struct forwarder *forwarder, struct forward *forward)
{
    forward->call.broker_id = forwarder->shard->broker_id;
    forward->call.done = return_to_origin;
    peer_call_start(forwarder->shard, &forward->call);
}

/* No leader will run the request.  The handler here refuses a client in the form of its request. */
static void refuse(struct forwarder *forwarder, struct forward *forward, enum wire_error error)
{
    if (forward->client.is_broker) {
        return_to_origin(&forward->call, &(struct peer_call_result){.error = error});
    } else {
        run_here(forwarder, forward);
    }
}

/* ---- Waiting for a leader ---- */

static void wait_for_leader(struct forwarder *forwarder, struct forward *forward)
{
    list_append(&forwarder->waiting, &forward->node);
    if (!io_timer_is_running(&forwarder->retry)) {
        io_timer_start(forwarder->shard->loop, &forwarder->retry,
                       io_now_ns(forwarder->shard->loop) + RETRY_NS);
    }
}

static void try_waiting(struct forwarder *forwarder)
{
    struct list mine;
    struct list_node *node = NULL;
    list_init_from(&mine, &forwarder->waiting);
    while ((node = list_take_first(&mine)) != NULL) {
        forward_try(forwarder, container_of(node, struct forward, node));
    }
}

static void retry_due(struct io_timer *timer)
{
    try_waiting(container_of(timer, struct forwarder, retry));
}

/* ---- Asking the leader ---- */

/* The broker has not run the request, because it does not lead.  Another broker may be asked. */
static void take_denial(struct forwarder *forwarder, uint32_t from,
                        const struct forward_response *response)
{
    forwarder->denied = from;
    /* A hint at this broker would outlast its leadership, because no response corrects it. */
    bool names_another =
        response->leader_id != from && response->leader_id != forwarder->shard->broker_id;
    forwarder->hint = names_another ? response->leader_id : 0;
    snprintf(forwarder->hint_host, sizeof forwarder->hint_host, "%.*s",
             (int)wire_string_bytes(response->leader_host), response->leader_host.data);
    forwarder->hint_port = response->leader_port;
    if (forwarder->hint != 0) {
        peer_links_introduce(forwarder->shard->links, forwarder->hint, response->leader_host,
                             response->leader_port);
    }
}

/* A broker that no longer leads responds when it hears of its successor, but it may hang.  The
 * requests that have not left for it yet come back in the next turn. */
static void leave(struct forwarder *forwarder, struct forward *forward)
{
    peer_call_hurry(&forward->call, io_now_ns(forwarder->shard->loop) + FORMER_LEADER_NS);
}

/* A leader that hangs gets a successor.  A broker that is no member of the group hears of the
 * successor only from other brokers, so it asks them next. */
static void note_silence(struct forwarder *forwarder, uint32_t broker_id, enum wire_error error)
{
    if (forwarder->hint == broker_id) {
        forwarder->hint = 0;
    }
    if (error != WIRE_ERROR_REQUEST_TIMED_OUT || controller_leader(forwarder->shard) == broker_id) {
        return;
    }
    list_for_each(&forwarder->sent, node)
    {
        struct forward *other = container_of(node, struct forward, node);
        if (other->call.broker_id == broker_id) {
            leave(forwarder, other);
        }
    }
}

static void leader_responded(struct peer_call *call, const struct peer_call_result *result)
{
    struct forward *forward = container_of(call, struct forward, call);
    struct forwarder *forwarder = call->shard->forwarder;
    list_remove(&forward->node);
    if (result->error == WIRE_ERROR_NONE) {
        forwarder->denied = 0;
    } else if (result->error == WIRE_ERROR_NOT_CONTROLLER) {
        take_denial(forwarder, call->broker_id, result->envelope);
    } else if (result->envelope == NULL) {
        note_silence(forwarder, call->broker_id, result->error);
    }
    if (peer_call_may_have_run(result->error)) {
        return_to_origin(call, result);
    } else if (result->error == WIRE_ERROR_UNSUPPORTED_VERSION || call->shard->is_closing) {
        refuse(forwarder, forward, result->error);
    } else {
        wait_for_leader(forwarder, forward);
    }
}

/* Returns each configured controller and each registered broker in turn. */
static uint32_t next_candidate(struct forwarder *forwarder)
{
    const struct broker_shard *shard = forwarder->shard;
    size_t configured = shard->config->controller_count;
    size_t position =
        forwarder->candidate_position++ % (configured + cluster_broker_count(shard->metadata));
    if (position < configured) {
        return shard->config->controllers[position].id;
    }
    position -= configured;
    return cluster_broker_next(shard->metadata, &position)->id;
}

/* Returns the id of the broker to ask, or 0 when there is none now. */
static uint32_t choose_leader(struct forwarder *forwarder)
{
    const struct broker_shard *shard = forwarder->shard;
    uint32_t leader = controller_leader(shard);
    if (leader != 0 && leader != forwarder->denied) {
        return leader;
    }
    if (forwarder->hint != 0) {
        return forwarder->hint;
    }
    /* A new leader denies until it is ready, and no news follows that would call a request back
     * from a dead broker. */
    uint32_t guess = next_candidate(forwarder);
    bool is_silent = guess != shard->broker_id && !peer_link_responds(shard->links, guess);
    return leader != 0 && is_silent ? leader : guess;
}

static void send_to_leader(struct forwarder *forwarder, struct forward *forward, uint32_t leader)
{
    struct peer_call *call = &forward->call;
    call->broker_id = leader;
    call->host = forwarder->hint_host;
    call->port = leader == forwarder->hint ? forwarder->hint_port : 0;
    call->deadline_ns = forward->client.is_broker
                            ? forward->deadline_ns
                            : io_now_ns(forwarder->shard->loop) + RESPONSE_TIMEOUT_NS;
    call->done = leader_responded;
    list_append(&forwarder->sent, &forward->node);
    peer_call_start(forwarder->shard, call);
}

static void forward_try(struct forwarder *forwarder, struct forward *forward)
{
    struct broker_shard *shard = forwarder->shard;
    if (controller_takes_requests(shard)) {
        run_here(forwarder, forward);
        return;
    }
    if (shard->is_closing || io_now_ns(shard->loop) >= forward->deadline_ns) {
        refuse(forwarder, forward, WIRE_ERROR_NOT_CONTROLLER);
        return;
    }
    bool is_held = forwarder->is_paused && !forward->client.is_broker;
    uint32_t leader = is_held ? 0 : choose_leader(forwarder);
    if (leader == 0 || leader == shard->broker_id) {
        wait_for_leader(forwarder, forward);
    } else {
        send_to_leader(forwarder, forward, leader);
    }
}

/* ---- From the shard of the caller ---- */

static void deliver_out(struct shard *shard, struct shard_message *message)
{
    struct broker_shard *state = shard_owner(shard);
    forward_try(state->forwarder, container_of(message, struct forward, message));
}

static struct forward *forward_new(struct broker_shard *shard, int16_t type, int16_t version,
                                   struct buf_slice body, uint32_t timeout_ms)
{
    struct forward *forward = memory_allocate_zeroed(sizeof *forward);
    forward->origin = shard;
    forward->call = (struct peer_call){.type = type,
                                       .version = version,
                                       .body = body,
                                       .client = &forward->client,
                                       .is_forwarded = true};
    forward->deadline_ns = io_now_ns(shard->loop) + timeout_ms * NS_PER_MS;
    list_node_init(&forward->node);
    list_node_init(&forward->message.node);
    forward->message.deliver = deliver_out;
    return forward;
}

static void post_for_client(struct forward *forward, const struct request *request)
{
    forward->client = *request->client;
    forward->client.needs_acls = access_depends_on_acls(request);
    forward->call.client_id = request->client_id;
    shard_post(request->shard->shard, 0, &forward->message);
}

void forward_to_controller(struct broker_shard *shard, int16_t type, int16_t version,
                           struct wire_writer *body, uint32_t timeout_ms, forward_done done,
                           void *context)
{
    struct forward *forward =
        forward_new(shard, type, version, buf_whole(wire_writer_take(body)), timeout_ms);
    forward->client.is_broker = true;
    forward->done = done;
    forward->context = context;
    shard_post(shard->shard, 0, &forward->message);
}

void forward_for_client(const struct request *request, int16_t type, int16_t version,
                        struct wire_writer *body, uint32_t timeout_ms, forward_done done,
                        void *context)
{
    struct forward *forward =
        forward_new(request->shard, type, version, buf_whole(wire_writer_take(body)), timeout_ms);
    forward->done = done;
    forward->context = context;
    post_for_client(forward, request);
}

void forward_request(struct request *request, uint32_t timeout_ms,
                     void (*done)(struct request *request, struct wire_writer *response,
                                  const char *reason))
{
    struct broker_shard *shard = request->shard;
    struct buf_slice body = {.buf = buf_reference(request->frame),
                             .data = request->body,
                             .length_bytes = request->body_length};
    struct forward *forward =
        forward_new(shard, request->configuration->type, request->version, body, timeout_ms);
    forward->request_done = done;
    forward->context = request;
    post_for_client(forward, request);
}

static void forwarder_new(struct broker_shard *shard)
{
    struct forwarder *forwarder = memory_allocate_zeroed(sizeof *forwarder);
    forwarder->shard = shard;
    list_init(&forwarder->waiting);
    list_init(&forwarder->sent);
    io_timer_init(&forwarder->retry, retry_due);
    shard->forwarder = forwarder;
}

void forwarder_wake(struct forwarder *forwarder)
{
    if (forwarder == NULL) {
        return;
    }
    forwarder->denied = 0;
    uint32_t leader = controller_leader(forwarder->shard);
    list_for_each(&forwarder->sent, node)
    {
        struct forward *forward = container_of(node, struct forward, node);
        if (leader != 0 && forward->call.broker_id != leader) {
            leave(forwarder, forward);
        }
    }
    if (!list_is_empty(&forwarder->waiting)) {
        io_timer_start(forwarder->shard->loop, &forwarder->retry,
                       io_now_ns(forwarder->shard->loop));
    }
}

void forwarder_pause(struct forwarder *forwarder, bool is_paused)
{
    forwarder->is_paused = is_paused;
}

bool forwarder_awaits_leader(const struct forwarder *forwarder)
{
    list_for_each(&forwarder->sent, node)
    {
        if (!container_of(node, struct forward, node)->client.is_broker) {
            return true;
        }
    }
    return false;
}

static void forwarder_close(struct broker_shard *shard)
{
    io_timer_stop(shard->loop, &shard->forwarder->retry);
    try_waiting(shard->forwarder);
}

static void forwarder_free(struct broker_shard *shard)
{
    require(list_is_empty(&shard->forwarder->waiting) && list_is_empty(&shard->forwarder->sent));
    memory_free(shard->forwarder);
}

const struct shard_service forwarder_service = {
    .is_for_shard_0 = true,
    .make = forwarder_new,
    .close = forwarder_close,
    .free = forwarder_free,
};
