/* SPDX-License-Identifier: Apache-2.0
 *
 * relay.c -- keeps connections to the brokers while the admin port asks them.
 *
 * A connection responds in order.  So requests of HTTP clients, which may wait for a disk or a
 * majority, have other connections than this broker's own, and so have calls of the registry.
 */
#include "broker/controller/relay.h"

#include "base/memory.h"
#include "broker/connection/nested_request.h"
#include "broker/peer/peer_dial.h"
#include "broker/peer/peer_link.h"
#include "broker/peer/peer_request.h"
#include "broker/state/broker_hooks.h"
#include "broker/state/broker_shard.h"
#include "wire/forward.h"

#define CLIENT_ID "flotilla-console"
#define RESPONSE_TIMEOUT_MS 20000
#define IDLE_NS 90000000000ull /* longer than the usual pause between two scrapes */

struct relay {
    struct broker_shard *shard;
    struct list links;
    uint32_t running_here;
    void (*stopped)(void *context); /* NULL: not stopping */
    void *context;
};

enum lane { LANE_OF_BROKER, LANE_OF_HTTP_CLIENTS, LANE_OF_REGISTRY };

struct relay_link {
    struct list_node node;
    struct relay *relay;
    struct peer_client *client;
    struct io_timer idle;
    uint64_t opened_ns;
    uint32_t broker_id; /* 0: the link closes */
    enum lane lane;
};

struct relay *relay_new(struct broker_shard *shard)
{
    struct relay *relay = memory_allocate_zeroed(sizeof *relay);
    relay->shard = shard;
    list_init(&relay->links);
    return relay;
}

static void free_if_stopped(struct relay *relay)
{
    if (relay->stopped != NULL && relay->running_here == 0 && list_is_empty(&relay->links)) {
        relay->stopped(relay->context);
        memory_free(relay);
    }
}

void relay_stop(struct relay *relay, void (*stopped)(void *context), void *context)
{
    relay->stopped = stopped;
    relay->context = context;
    list_for_each(&relay->links, node) /* closed links are freed in a later turn */
    {
        peer_client_close(container_of(node, struct relay_link, node)->client);
    }
    free_if_stopped(relay);
}

/* ---- On this broker ---- */

static void ran_here(void *context, struct wire_writer *body, const char *reason)
{
    (void)reason;
    struct relayed *relayed = context;
    struct relay *relay = relayed->relay;
    relayed->done(relayed, body != NULL ? RELAY_RESPONDED : RELAY_SILENT, body);
    relay->running_here--;
    free_if_stopped(relay);
}

static void run_here(struct relay *relay, struct relayed *relayed)
{
    const struct nested_request nested = {
        .configuration = relay->shard->hooks->find_request(relayed->type),
        .version = relayed->version,
        .client_id = wire_string_from(CLIENT_ID),
        .frame = relayed->body,
        .body = relayed->body->data,
        .body_length = relayed->body->length_bytes,
        .client = relayed->client,
        .is_dispatched = true,
        .done = ran_here,
        .context = relayed,
    };
    relayed->relay = relay;
    relay->running_here++;
    nested_request_run(relay->shard, &nested);
}

/* ---- On another broker ---- */

static void link_closed(void *context)
{
    struct relay_link *link = context;
    struct relay *relay = link->relay;
    io_timer_stop(relay->shard->loop, &link->idle);
    list_remove(&link->node);
    memory_free(link);
    free_if_stopped(relay);
}

static void close_link(struct relay_link *link)
{
    link->broker_id = 0;
    peer_client_close(link->client);
}

static void close_idle_link(struct io_timer *timer)
{
    close_link(container_of(timer, struct relay_link, idle));
}

/* Returns true when the connection for Raft was made anew after this one.  A machine that vanishes
 * closes nothing, so this link would notice only after RESPONSE_TIMEOUT_MS that nobody is at its
 * other end. */
static bool is_outdated(const struct relay_link *link)
{
    const struct broker_shard *shard = link->relay->shard;
    uint64_t age_ns = io_now_ns(shard->loop) - link->opened_ns;
    return peer_link_responds(shard->links, link->broker_id) &&
           !peer_link_has_held(shard->links, link->broker_id, age_ns);
}

/* Returns NULL when the broker's address is unknown. */
static struct relay_link *link_to(struct relay *relay, uint32_t broker_id, enum lane lane)
{
    char host[CLUSTER_HOST_BYTES_MAX + 1];
    uint16_t port = 0;
    if (!peer_address_find(relay->shard, broker_id, host, &port)) {
        return NULL;
    }
    list_for_each(&relay->links, node)
    {
        struct relay_link *link = container_of(node, struct relay_link, node);
        if (link->broker_id != broker_id || link->lane != lane) {
            continue;
        }
        if (!is_outdated(link)) {
            return link;
        }
        close_link(link); /* it is freed in a later turn */
    }
    struct relay_link *link = memory_allocate_zeroed(sizeof *link);
    const struct peer_client_options options = {
        .broker_id = broker_id,
        .host = host,
        .port = port,
        .timeout_ms = RESPONSE_TIMEOUT_MS,
        .on_closed = link_closed,
        .context = link,
    };
    link->relay = relay;
    link->broker_id = broker_id;
    link->opened_ns = io_now_ns(relay->shard->loop);
    link->lane = lane;
    link->client = peer_client_open(relay->shard, &options);
    io_timer_init(&link->idle, close_idle_link);
    list_append(&relay->links, &link->node);
    return link;
}

static void broker_responded(void *context, struct wire_cursor *cursor, bool was_sent,
                             const char *reason)
{
    (void)reason;
    struct relayed *relayed = context;
    struct forward_response response;
    if (cursor == NULL || !forward_response_decode(&response, 0, cursor)) {
        relayed->done(relayed, was_sent ? RELAY_SILENT : RELAY_DOWN, NULL);
    } else if (response.error_code == WIRE_ERROR_UNSUPPORTED_VERSION) {
        relayed->done(relayed, RELAY_TOO_OLD, NULL);
    } else if (response.error_code == WIRE_ERROR_SASL_AUTHENTICATION_FAILED) {
        relayed->done(relayed, RELAY_NEEDS_LOGIN, NULL);
    } else if (response.error_code != WIRE_ERROR_NONE) {
        relayed->done(relayed, RELAY_SILENT, NULL);
    } else {
        struct wire_writer body;
        wire_writer_init(&body, (size_t)response.body.length);
        wire_write_raw(&body, response.body.data, (size_t)response.body.length);
        relayed->done(relayed, RELAY_RESPONDED, &body);
        wire_writer_free(&body);
    }
}

static struct wire_bytes address_bytes(const struct io_address *address)
{
    return (struct wire_bytes){address->bytes, address->family == 6 ? 16 : 4};
}

void relay_describe_client(struct forward_request *request, const struct client *client)
{
    request->is_broker = client->is_broker;
    request->needs_acls = client->needs_acls;
    request->principal = wire_string_from(client->principal);
    request->listener = wire_string_from(client->listener);
    request->address = address_bytes(&client->address);
    request->port = client->address.port;
    request->local_address = address_bytes(&client->local_address);
    request->local_port = client->local_address.port;
}

void relay_run(struct relay *relay, struct relayed *relayed)
{
    struct broker_shard *shard = relay->shard;
    if (relayed->broker_id == shard->broker_id) {
        run_here(relay, relayed);
        return;
    }
    enum lane lane = relayed->client->is_broker ? LANE_OF_BROKER : LANE_OF_HTTP_CLIENTS;
    struct relay_link *link = link_to(
        relay, relayed->broker_id, relayed->type == CALL_REGISTRY_TYPE ? LANE_OF_REGISTRY : lane);
    if (link == NULL) {
        relayed->done(relayed, RELAY_DOWN, NULL);
        return;
    }
    struct forward_request request;
    forward_request_init(&request);
    request.request_type = relayed->type;
    request.request_version = relayed->version;
    request.client_id = wire_string_from(CLIENT_ID);
    request.body = (struct wire_bytes){relayed->body->data, (int32_t)relayed->body->length_bytes};
    relay_describe_client(&request, relayed->client);

    struct wire_writer writer;
    peer_client_begin(&writer, FORWARD_TYPE);
    forward_request_encode(&request, 0, &writer);
    io_timer_start(shard->loop, &link->idle, io_now_ns(shard->loop) + IDLE_NS);
    peer_client_send(link->client, &writer, broker_responded, relayed);
}
