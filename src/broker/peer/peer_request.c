/* SPDX-License-Identifier: Apache-2.0
 *
 * peer_request.c -- see peer_request.h.
 *
 * Answers come in the order of the requests (connection.c).  So the queue of unanswered requests
 * matches them, and the correlation id is only a check.
 */
#include "broker/peer/peer_request.h"

#include "base/assert.h"
#include "base/list.h"
#include "base/memory.h"
#include "broker/peer/peer_dial.h"
#include "broker/peer/peer_request_frame.h"
#include "broker/state/broker_process.h"
#include "broker/stats/request_type.h"

#define CONNECT_MS 5000
#define CORRELATION_POSITION 8

struct peer_request {
    struct list_node node;
    struct buf *frame; /* until it is sent */
    int16_t type;
    int32_t correlation_id;
    uint64_t sent_ns;
    peer_response_handler handle;
    void *context;
};

struct peer_client {
    struct broker_shard *shard;
    struct peer_dial dial;
    struct io_timer timer;
    uint64_t deadline_ns;
    uint32_t timeout_ms;
    void (*on_connected)(void *context);
    void (*on_closed)(void *context);
    void *context;
    struct list requests; /* unanswered, in order */
    uint32_t pending;
    int32_t last_correlation_id;
    bool closes_when_idle;
    const char *reason;
};

static struct peer_client *client_of(struct peer_dial *dial)
{
    return container_of(dial, struct peer_client, dial);
}

static void finish_request(struct peer_client *client, struct peer_request *pending,
                           struct wire_cursor *cursor, const char *reason)
{
    bool was_sent = pending->frame == NULL;
    list_remove(&pending->node);
    client->pending--;
    peer_request_count(client->shard, pending->type, cursor != NULL, pending->sent_ns);
    pending->handle(pending->context, cursor, was_sent, reason);
    buf_release(pending->frame);
    memory_free(pending);
}

static void send_request(struct peer_client *client, struct peer_request *pending)
{
    if (!peer_dial_may_send(&client->dial, pending->frame)) {
        peer_dial_give_up(&client->dial, "its build does not serve this request", false);
    }
    if (client->dial.is_closed_by_us) {
        return;
    }
    io_stream_send(client->dial.stream, (struct buf_slice){pending->frame, pending->frame->data,
                                                           pending->frame->length_bytes});
    buf_release(pending->frame);
    pending->frame = NULL;
}

static void close_if_idle(struct peer_client *client)
{
    if (client->closes_when_idle && client->pending == 0) {
        peer_client_close(client);
    }
}

static void client_ready(struct peer_dial *dial)
{
    struct peer_client *client = client_of(dial);
    if (client->on_connected != NULL) {
        client->on_connected(client->context);
    }
    list_for_each(&client->requests, node)
    {
        send_request(client, container_of(node, struct peer_request, node));
    }
    close_if_idle(client);
}

static bool client_frame(struct peer_dial *dial, const uint8_t *frame, size_t length)
{
    struct peer_client *client = client_of(dial);
    struct list_node *node = list_first(&client->requests);
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, frame, length, NULL);
    int32_t correlation_id = wire_read_int32(&cursor);
    if (node == NULL ||
        container_of(node, struct peer_request, node)->correlation_id != correlation_id) {
        return false;
    }
    finish_request(client, container_of(node, struct peer_request, node), &cursor, "");
    close_if_idle(client);
    return true;
}

static void client_closed(struct peer_dial *dial, const char *reason, bool process_gone)
{
    struct peer_client *client = client_of(dial);
    (void)process_gone;
    io_timer_stop(client->shard->loop, &client->timer);
    struct list_node *node = NULL;
    while ((node = list_first(&client->requests)) != NULL) {
        finish_request(client, container_of(node, struct peer_request, node), NULL,
                       client->reason != NULL ? client->reason : reason);
    }
    client->on_closed(client->context);
    memory_free(client);
}

static const struct peer_dial_handler client_handler = {
    .on_ready = client_ready,
    .on_frame = client_frame,
    .on_close = client_closed,
};

static void deadline_passed(struct io_timer *timer)
{
    struct peer_client *client = container_of(timer, struct peer_client, timer);
    uint64_t now_ns = io_now_ns(client->shard->loop);
    if (client->deadline_ns == 0) {
        struct list_node *node = list_first(&client->requests);
        uint64_t oldest_ns =
            node != NULL ? container_of(node, struct peer_request, node)->sent_ns : now_ns;
        uint64_t due_ns = oldest_ns + client->timeout_ms * 1000000ull;
        if (now_ns < due_ns) {
            io_timer_start(client->shard->loop, timer, due_ns);
            return;
        }
    }
    client->reason = "timed out";
    peer_client_close(client);
}

struct peer_client *peer_client_open(struct broker_shard *shard,
                                     const struct peer_client_options *options)
{
    require(options->on_closed != NULL && (options->deadline_ns != 0 || options->timeout_ms != 0));
    struct peer_client *client = memory_allocate_zeroed(sizeof *client);
    client->shard = shard;
    client->deadline_ns = options->deadline_ns;
    client->timeout_ms = options->timeout_ms;
    client->on_connected = options->on_connected;
    client->on_closed = options->on_closed;
    client->context = options->context;
    list_init(&client->requests);
    io_timer_init(&client->timer, deadline_passed);
    io_timer_start(shard->loop, &client->timer,
                   options->deadline_ns != 0
                       ? options->deadline_ns
                       : io_now_ns(shard->loop) + options->timeout_ms * 1000000ull);
    peer_dial_init(&client->dial, shard, &client_handler);
    client->dial.asks_for_founders = options->asks_for_founders;
    peer_dial_open(&client->dial, options->broker_id, options->host, options->port, CONNECT_MS);
    return client;
}

void peer_client_begin(struct wire_writer *writer, int16_t type)
{
    peer_request_frame_begin(writer, type, 0);
}

void peer_client_send(struct peer_client *client, struct wire_writer *request,
                      peer_response_handler handle, void *context)
{
    struct peer_request *pending = memory_allocate_zeroed(sizeof *pending);
    pending->correlation_id = client->last_correlation_id =
        client->last_correlation_id == INT32_MAX ? 1 : client->last_correlation_id + 1;
    wire_patch_int32(request, CORRELATION_POSITION, pending->correlation_id);
    pending->frame = peer_request_frame_take(request);
    pending->type = peer_request_frame_type(pending->frame);
    pending->sent_ns = io_clock_ns(client->shard->loop);
    pending->handle = handle;
    pending->context = context;
    list_append(&client->requests, &pending->node);
    client->pending++;
    if (client->dial.state == PEER_DIAL_READY) {
        send_request(client, pending);
    }
}

const struct peer_origin *peer_client_origin(const struct peer_client *client)
{
    return &client->dial.profile.origin;
}

bool peer_client_lacks(const struct peer_client *client, int16_t type, int16_t version)
{
    return client->dial.has_profile && !peer_profile_serves(&client->dial.profile, type, version);
}

void peer_client_close(struct peer_client *client)
{
    peer_dial_close(&client->dial);
}

void peer_client_close_when_idle(struct peer_client *client)
{
    client->closes_when_idle = true;
    if (client->dial.state == PEER_DIAL_READY) {
        close_if_idle(client);
    }
}

bool peer_client_close_unconnected(struct peer_client *client)
{
    bool is_connected = client->dial.state == PEER_DIAL_READY;
    if (!is_connected) {
        peer_client_close(client);
    }
    return !is_connected;
}

void peer_client_close_by(struct peer_client *client, uint64_t deadline_ns)
{
    require(deadline_ns != 0);
    if (client->deadline_ns == 0 || deadline_ns < client->deadline_ns) {
        client->deadline_ns = deadline_ns;
        io_timer_start(client->shard->loop, &client->timer, deadline_ns);
    }
}
