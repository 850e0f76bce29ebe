/* SPDX-License-Identifier: Apache-2.0
 *
 * courier.c -- see courier.h.
 */
#include "cluster_sim/pipeline/courier.h"

#include "base/memory.h"

#include <string.h>

/* Delays of milliseconds meet the markers, and delays of seconds meet later transactions. */
#define DELAY_DOUBLINGS 10
#define DELAY_US_FIRST 8000u

struct delayed_request {
    struct list_node node;
    struct io_timer timer;
    struct client *client;
    uint32_t broker;
    enum client_api api;
    int16_t version;
    size_t length;
    uint8_t frame[];
};

static void drop(struct delayed_request *delayed)
{
    io_timer_stop(client_loop(delayed->client), &delayed->timer);
    list_remove(&delayed->node);
    memory_free(delayed);
}

static void delivered(void *context, enum client_result result, struct wire_cursor *body)
{
    (void)result;
    (void)body;
    drop(context);
}

static void deliver(struct io_timer *timer)
{
    struct delayed_request *delayed = container_of(timer, struct delayed_request, timer);
    struct wire_writer writer;
    wire_writer_init(&writer, delayed->length);
    wire_write_raw(&writer, delayed->frame, delayed->length);
    client_speak(delayed->client, delayed->api, delayed->version);
    client_send(delayed->client, delayed->broker, delayed->api, &writer, ACTOR_REQUEST_MS,
                delivered, delayed);
}

void courier_take(struct courier *courier, struct actor *sender, uint32_t broker,
                  const struct wire_writer *writer)
{
    struct io_loop *loop = client_loop(courier->client);
    struct delayed_request *delayed =
        memory_allocate_zeroed(sizeof *delayed + wire_writer_length(writer));
    uint32_t delay_us = actor_draw(sender, DELAY_US_FIRST << actor_draw(sender, DELAY_DOUBLINGS));
    delayed->client = courier->client;
    delayed->broker = broker;
    delayed->api = sender->api;
    delayed->version = client_version(sender->client, sender->api);
    delayed->length = wire_writer_length(writer);
    memcpy(delayed->frame, writer->buf->data, delayed->length);
    list_append(&courier->delayed, &delayed->node);
    io_timer_init(&delayed->timer, deliver);
    io_timer_start(loop, &delayed->timer, io_clock_ns(loop) + delay_us * 1000ull);
    actor_trace(sender, "%s goes to broker %u in %u us", client_api_name(delayed->api), broker,
                delay_us);
}

void courier_stop(struct courier *courier)
{
    struct list_node *node;
    while ((node = list_first(&courier->delayed)) != NULL) {
        drop(container_of(node, struct delayed_request, node));
    }
}
