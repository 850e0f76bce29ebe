/* SPDX-License-Identifier: Apache-2.0
 *
 * forward.c -- see forward.h.
 *
 * Every forward passes through shard 0.  If this broker leads the controller group, shard 0 runs
 * the request itself.  Otherwise it sends a Forward request (1002) to the leader over one standing
 * connection, or waits until a leader is known.  A leader that stops begins no request, so these
 * wait for its successor.
 *
 * When another broker becomes the leader, new requests go there at once.  The connection to the
 * former leader stays open for a while, because that broker may still respond to the requests that
 * it has.  A leader that lets a request time out is treated as a former one, unless the group's
 * replica here still hears from it.
 *
 * A broker without a vote in the controller group may miss a change of leader.  So a broker that
 * knows no leader asks the others in turn, and their NOT_CONTROLLER responses name the leader.
 *
 * States of a forward: WAITING -> run here or sent to the leader -> responded to or timed out ->
 * back on the shard of its caller.
 *
 * Locality: shard 0, except the first and the last step.
 */
#include "broker/controller/forward.h"

#include "base/assert.h"
#include "base/memory.h"
#include "broker/access/access.h"
#include "broker/connection/client.h"
#include "broker/connection/nested_request.h"
#include "broker/controller/controller.h"
#include "broker/controller/relay.h"
#include "broker/peer/peer_dial.h"
#include "broker/peer/peer_link.h"
#include "broker/peer/peer_request.h"
#include "broker/state/broker_hooks.h"
#include "broker/state/broker_process.h"
#include "wire/forward.h"

#include <stdio.h>
#include <string.h>

#define RETRY_NS 50000000ull
#define RESPONSE_TIMEOUT_MS 120000 /* longer than clients let a request wait on the leader */
/* For a former leader: it responds to its requests when it hears of its successor. */
#define FORMER_LEADER_NS 5000000000ull

/* A connection to the leader, or to a former one. */
struct forward_link {
    struct list_node node; /* forwarder->links */
    struct forwarder *forwarder;
    struct peer_client *client;
    uint32_t broker_id;
    bool is_left; /* gets no new requests: another broker leads, or may lead */
};

struct forwarder {
    struct broker_shard *shard;
    struct list waiting; /* for a leader */
    struct io_timer retry;
    struct list links;
    struct forward_link *link; /* gets new requests; NULL: none.  The other links only wait. */
    uint32_t hint;             /* the leader that another broker named; 0: none */
    char hint_host[CLUSTER_HOST_BYTES_MAX + 1];
    uint16_t hint_port; /* 0: that broker knew no address */
    /* The last broker that responded that it does not lead; 0: none.  Counts more than the group's
     * replica here, which hears nothing when this broker is no member. */
    uint32_t denied;
    size_t candidate_position; /* position of the next broker to ask when no leader is known */
    struct relay *relay;       /* NULL: has stopped */
    uint32_t client_requests;  /* requests of clients that await the response of a leader */
    bool is_paused;            /* requests of clients wait */
    bool is_stopping;
};

struct forward {
    struct shard_message message;
    struct list_node node; /* forwarder->waiting */
    struct broker_shard *origin;
    const struct request_configuration *configuration;
    int16_t version;
    struct wire_string client_id; /* borrowed from the client's request */
    struct buf_slice body;        /* with a reference */
    uint64_t deadline_ns;
    /* The sender.  Unless it is this broker, the deadline only limits the search for a leader, and
     * without a leader the request is run here. */
    struct client client;
    enum wire_error error;
    const char *drop_reason;     /* of the handler, if the request ran here and got no response */
    struct wire_writer response; /* without a buf: none */
    /* Replaces done for a forward of forward_request(), whose context is the request. */
    void (*request_done)(struct request *request, struct wire_writer *response, const char *reason);
    forward_done done;
    void *context;
};

/* A forward that was sent to a leader. */
struct sent_forward {
    struct forward_link *link; /* open until the request has ended */
    struct forward *forward;   /* NULL: timed out and returned */
    struct io_timer timer;     /* ends at the forward's deadline */
};

static void forward_try(struct forwarder *forwarder, struct forward *forward);

/* ---- Back to the shard of the caller ---- */

static const char *reason_of_failure(const struct forward *forward)
{
    if (forward->drop_reason != NULL) {
        return forward->drop_reason;
    }
    return forward->error == WIRE_ERROR_INVALID_REQUEST
               ? "the controller leader found it malformed or beyond a limit"
               : "the controller leader did not respond";
}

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
        forward->request_done(forward->context, NULL, reason_of_failure(forward));
    }
    buf_release(forward->body.buf);
    memory_free(forward);
}

/* Called on shard 0.  Does not use the forwarder, which may have been freed while a request ran
 * here. */
static void return_to_origin(struct forward *forward, enum wire_error error)
{
    struct broker_shard *shard = broker_shard_at(forward->origin->broker, 0);
    forward->error = error;
    list_node_init(&forward->message.node);
    forward->message.deliver = deliver_to_origin;
    shard_post(shard->shard, broker_shard_id(forward->origin), &forward->message);
}

/* ---- Running a request on this broker ---- */

static void ran_here(void *context, struct wire_writer *body, const char *reason)
{
    struct forward *forward = context;
    if (body != NULL) {
        require(body->splice_count == 0);
        forward->response = (struct wire_writer){.buf = buf_reference(body->buf),
                                                 .throttle_end = body->throttle_end};
    } else {
        forward->drop_reason = reason;
    }
    return_to_origin(forward, body != NULL ? WIRE_ERROR_NONE : WIRE_ERROR_INVALID_REQUEST);
}

static void run_here(struct forwarder *forwarder, struct forward *forward)
{
    bool is_ours = forward->configuration->class == REQUEST_CONTROLLER;
    struct nested_request nested = {
        .configuration = forward->configuration,
        .version = forward->version,
        .client_id = forward->client_id,
        .frame = forward->body.buf,
        .body = forward->body.data,
        .body_length = forward->body.length_bytes,
        .client = &forward->client,
        .peer_broker_id = is_ours ? forwarder->shard->broker_id : 0,
        .done = ran_here,
        .context = forward,
    };
    nested_request_run(forwarder->shard, &nested);
}

/* No leader will run the request.  The handler here refuses a client in the form of its request. */
static void give_up(struct forwarder *forwarder, struct forward *forward, enum wire_error error)
{
    if (forward->client.is_broker) {
        return_to_origin(forward, error);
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
    list_init(&mine);
    while ((node = list_take_first(&forwarder->waiting)) != NULL) {
        list_append(&mine, node);
    }
    while ((node = list_take_first(&mine)) != NULL) {
        forward_try(forwarder, container_of(node, struct forward, node));
    }
}

static void retry_due(struct io_timer *timer)
{
    try_waiting(container_of(timer, struct forwarder, retry));
}

/* ---- Asking the leader ---- */

static void free_if_stopped(struct forwarder *forwarder)
{
    if (!forwarder->is_stopping || !list_is_empty(&forwarder->links)) {
        return;
    }
    /* Requests that the closing connections had not sent wait again: end them as well. */
    io_timer_stop(forwarder->shard->loop, &forwarder->retry);
    try_waiting(forwarder);
    if (forwarder->relay == NULL) {
        forwarder->shard->forwarder = NULL;
        memory_free(forwarder);
    }
}

static void link_closed(void *context)
{
    struct forward_link *link = context;
    struct forwarder *forwarder = link->forwarder;
    list_remove(&link->node);
    if (forwarder->link == link) {
        forwarder->link = NULL;
    }
    if (forwarder->hint == link->broker_id) {
        forwarder->hint = 0; /* tried in vain */
    }
    memory_free(link);
    free_if_stopped(forwarder);
}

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

static void take_response(struct forwarder *forwarder, struct forward *forward,
                          const struct forward_response *response)
{
    if (response->error_code != WIRE_ERROR_NONE || response->body.length < 0) {
        return_to_origin(forward, (enum wire_error)response->error_code);
        return;
    }
    forwarder->denied = 0;
    wire_writer_init(&forward->response, (size_t)response->body.length);
    wire_write_raw(&forward->response, response->body.data, (size_t)response->body.length);
    forward->response.throttle_end = response->throttle_end;
    return_to_origin(forward, WIRE_ERROR_NONE);
}

static void leader_responded(void *context, struct wire_cursor *cursor, bool was_sent,
                             const char *reason)
{
    (void)reason;
    struct sent_forward *sent = context;
    struct forwarder *forwarder = sent->link->forwarder;
    struct forward *forward = sent->forward;
    uint32_t from = sent->link->broker_id;
    io_timer_stop(forwarder->shard->loop, &sent->timer);
    memory_free(sent);
    if (forward == NULL) {
        return;
    }
    forwarder->client_requests -= forward->client.is_broker ? 0 : 1;
    struct forward_response response;
    if (cursor == NULL && !was_sent) {
        wait_for_leader(forwarder, forward);
    } else if (cursor == NULL || !forward_response_decode(&response, 0, cursor) ||
               !wire_expect_end(cursor)) {
        return_to_origin(forward, WIRE_ERROR_NETWORK_EXCEPTION);
    } else if (response.error_code == WIRE_ERROR_NOT_CONTROLLER) {
        take_denial(forwarder, from, &response);
        wait_for_leader(forwarder, forward);
    } else if (response.error_code == WIRE_ERROR_UNSUPPORTED_VERSION) {
        give_up(forwarder, forward, WIRE_ERROR_UNSUPPORTED_VERSION); /* queued before the hello */
    } else {
        take_response(forwarder, forward, &response);
    }
}

/* Sends nothing more over the link.  If its broker never accepted the connection, the requests come
 * back before the next turn.  Otherwise the broker may have run them and has a while to respond. */
static void leave_link(struct forwarder *forwarder, struct forward_link *link)
{
    link->is_left = true;
    if (forwarder->link == link) {
        forwarder->link = NULL;
    }
    if (!peer_client_close_unconnected(link->client)) {
        peer_client_close_by(link->client, io_now_ns(forwarder->shard->loop) + FORMER_LEADER_NS);
        peer_client_close_when_idle(link->client);
    }
}

/* Notifies the caller, although the leader may run the request, and drops a late response.  A
 * leader that hangs gets a successor.  A broker that is no member of the group hears of the
 * successor only from other brokers, so it leaves the link and asks them. */
static void sent_timed_out(struct io_timer *timer)
{
    struct sent_forward *sent = container_of(timer, struct sent_forward, timer);
    struct forward_link *link = sent->link;
    struct forwarder *forwarder = link->forwarder;
    struct forward *forward = sent->forward;
    sent->forward = NULL;
    return_to_origin(forward, WIRE_ERROR_REQUEST_TIMED_OUT);
    if (!link->is_left && controller_leader(forwarder->shard) != link->broker_id) {
        forwarder->hint = forwarder->hint == link->broker_id ? 0 : forwarder->hint;
        leave_link(forwarder, link);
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

/* A broker that was removed unawares has old metadata, which may lack the leader. */
static bool find_address(const struct forwarder *forwarder, uint32_t leader,
                         char host[CLUSTER_HOST_BYTES_MAX + 1], uint16_t *port)
{
    if (peer_address_find(forwarder->shard, leader, host, port)) {
        return true;
    }
    memcpy(host, forwarder->hint_host, sizeof forwarder->hint_host);
    *port = forwarder->hint_port;
    return leader == forwarder->hint && *port != 0;
}

static bool link_to(struct forwarder *forwarder, uint32_t leader)
{
    struct broker_shard *shard = forwarder->shard;
    if (forwarder->link != NULL && forwarder->link->broker_id == leader) {
        return true;
    }
    char host[CLUSTER_HOST_BYTES_MAX + 1];
    uint16_t port = 0;
    if (!find_address(forwarder, leader, host, &port)) {
        forwarder->hint = forwarder->hint == leader ? 0 : forwarder->hint;
        return false;
    }
    struct forward_link *former = forwarder->link;
    struct forward_link *link = memory_allocate_zeroed(sizeof *link);
    struct peer_client_options options = {
        .broker_id = leader,
        .host = host,
        .port = port,
        .timeout_ms = RESPONSE_TIMEOUT_MS,
        .on_closed = link_closed,
        .context = link,
    };
    link->forwarder = forwarder;
    link->broker_id = leader;
    link->client = peer_client_open(shard, &options);
    list_node_init(&link->node);
    list_append(&forwarder->links, &link->node);
    forwarder->link = link;
    if (former != NULL) {
        peer_client_close_when_idle(former->client);
    }
    return true;
}

static void send_to_leader(struct forwarder *forwarder, struct forward *forward)
{
    struct forward_request request;
    forward_request_init(&request);
    request.request_type = forward->configuration->type;
    request.request_version = forward->version;
    request.client_id = forward->client_id;
    relay_describe_client(&request, &forward->client);
    request.body.data = forward->body.data;
    request.body.length = (int32_t)forward->body.length_bytes;

    struct wire_writer writer;
    peer_client_begin(&writer, FORWARD_TYPE);
    forward_request_encode(&request, 0, &writer);
    struct sent_forward *sent = memory_allocate_zeroed(sizeof *sent);
    sent->link = forwarder->link;
    sent->forward = forward;
    io_timer_init(&sent->timer, sent_timed_out);
    if (forward->client.is_broker) {
        io_timer_start(forwarder->shard->loop, &sent->timer, forward->deadline_ns);
    } else {
        forwarder->client_requests++;
    }
    peer_client_send(forwarder->link->client, &writer, leader_responded, sent);
}

static void forward_try(struct forwarder *forwarder, struct forward *forward)
{
    struct broker_shard *shard = forwarder->shard;
    if (controller_takes_requests(shard)) {
        run_here(forwarder, forward);
        return;
    }
    if (forwarder->is_stopping || io_now_ns(shard->loop) >= forward->deadline_ns) {
        give_up(forwarder, forward, WIRE_ERROR_NOT_CONTROLLER);
        return;
    }
    bool is_held = forwarder->is_paused && !forward->client.is_broker;
    uint32_t leader = is_held ? 0 : choose_leader(forwarder);
    if (leader == 0 || leader == shard->broker_id || !link_to(forwarder, leader)) {
        wait_for_leader(forwarder, forward);
    } else if (peer_client_lacks(forwarder->link->client, forward->configuration->type,
                                 forward->version)) {
        give_up(forwarder, forward, WIRE_ERROR_UNSUPPORTED_VERSION);
    } else {
        send_to_leader(forwarder, forward);
    }
}

/* ---- From the shard of the caller ---- */

static void deliver_out(struct shard *shard, struct shard_message *message)
{
    struct broker_shard *state = shard_owner(shard);
    struct forward *forward = container_of(message, struct forward, message);
    if (state->forwarder == NULL) {
        return_to_origin(forward, WIRE_ERROR_NOT_CONTROLLER);
        return;
    }
    forward_try(state->forwarder, forward);
}

static struct forward *forward_new(struct broker_shard *shard, int16_t type, int16_t version,
                                   struct buf_slice body, uint32_t timeout_ms)
{
    struct forward *forward = memory_allocate_zeroed(sizeof *forward);
    forward->origin = shard;
    forward->configuration = shard->hooks->find_request(type);
    require(forward->configuration != NULL);
    forward->version = version;
    forward->body = body;
    forward->deadline_ns = io_now_ns(shard->loop) + timeout_ms * 1000000ull;
    list_node_init(&forward->node);
    list_node_init(&forward->message.node);
    forward->message.deliver = deliver_out;
    return forward;
}

static struct forward *forward_of_body(struct broker_shard *shard, int16_t type, int16_t version,
                                       struct wire_writer *body, uint32_t timeout_ms)
{
    struct buf *buf = wire_writer_take(body);
    struct buf_slice slice = {.buf = buf, .data = buf->data, .length_bytes = buf->length_bytes};
    struct forward *forward = forward_new(shard, type, version, slice, timeout_ms);
    forward->client_id = wire_string_from(NULL);
    return forward;
}

static void post_for_client(struct forward *forward, const struct request *request)
{
    forward->client = *request->client;
    forward->client.needs_acls = access_depends_on_acls(request);
    forward->client_id = request->client_id;
    shard_post(request->shard->shard, 0, &forward->message);
}

void forward_to_controller(struct broker_shard *shard, int16_t type, int16_t version,
                           struct wire_writer *body, uint32_t timeout_ms, forward_done done,
                           void *context)
{
    struct forward *forward = forward_of_body(shard, type, version, body, timeout_ms);
    forward->client.is_broker = true;
    forward->done = done;
    forward->context = context;
    shard_post(shard->shard, 0, &forward->message);
}

void forward_for_client(const struct request *request, int16_t type, int16_t version,
                        struct wire_writer *body, uint32_t timeout_ms, forward_done done,
                        void *context)
{
    struct forward *forward = forward_of_body(request->shard, type, version, body, timeout_ms);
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
    forwarder->relay = relay_new(shard);
    list_init(&forwarder->waiting);
    list_init(&forwarder->links);
    io_timer_init(&forwarder->retry, retry_due);
    shard->forwarder = forwarder;
}

struct relay *forwarder_relay(const struct forwarder *forwarder)
{
    return forwarder != NULL && !forwarder->is_stopping ? forwarder->relay : NULL;
}

static void leave_former_leaders(struct forwarder *forwarder)
{
    uint32_t leader = controller_leader(forwarder->shard);
    list_for_each(&forwarder->links, node) /* closed links are freed in a later turn */
    {
        struct forward_link *link = container_of(node, struct forward_link, node);
        if (leader != 0 && link->broker_id != leader && !link->is_left) {
            leave_link(forwarder, link);
        }
    }
}

void forwarder_wake(struct forwarder *forwarder)
{
    if (forwarder == NULL) {
        return;
    }
    forwarder->denied = 0;
    leave_former_leaders(forwarder);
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
    return forwarder->client_requests > 0;
}

static void relay_stopped(void *context)
{
    struct forwarder *forwarder = context;
    forwarder->relay = NULL;
    free_if_stopped(forwarder);
}

static void forwarder_stop(struct broker_shard *shard)
{
    struct forwarder *forwarder = shard->forwarder;
    forwarder->is_stopping = true;
    io_timer_stop(shard->loop, &forwarder->retry);
    try_waiting(forwarder);
    list_for_each(&forwarder->links, node) /* closed links are freed in a later turn */
    {
        peer_client_close(container_of(node, struct forward_link, node)->client);
    }
    relay_stop(forwarder->relay, relay_stopped, forwarder);
}

static bool forwarder_is_gone(const struct broker_shard *shard)
{
    return shard->forwarder == NULL;
}

static void forwarder_free(struct broker_shard *shard)
{
    if (!forwarder_is_gone(shard)) { /* the shard never ran */
        forwarder_stop(shard);
    }
}

const struct shard_service forwarder_service = {
    .is_for_shard_0 = true,
    .make = forwarder_new,
    .close = forwarder_stop,
    .is_idle = forwarder_is_gone,
    .free = forwarder_free,
};
