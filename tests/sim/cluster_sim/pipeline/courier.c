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

struct parcel {
    struct list_node node;
    struct io_timer timer;
    struct client *client;
    uint32_t broker;
    enum client_api api;
    int16_t version;
    size_t length;
    uint8_t frame[];
};

static void drop(struct parcel *parcel)
{
    io_timer_stop(client_loop(parcel->client), &parcel->timer);
    list_remove(&parcel->node);
    memory_free(parcel);
}

static void delivered(void *context, enum client_result result, struct wire_cursor *body)
{
    (void)result;
    (void)body;
    drop(context);
}

static void deliver(struct io_timer *timer)
{
    struct parcel *parcel = container_of(timer, struct parcel, timer);
    struct wire_writer writer;
    wire_writer_init(&writer, parcel->length);
    wire_write_raw(&writer, parcel->frame, parcel->length);
    client_speak(parcel->client, parcel->api, parcel->version);
    client_send(parcel->client, parcel->broker, parcel->api, &writer, ACTOR_REQUEST_MS, delivered,
                parcel);
}

void courier_take(struct courier *courier, struct actor *sender, uint32_t broker,
                  const struct wire_writer *writer)
{
    struct io_loop *loop = client_loop(courier->client);
    struct parcel *parcel = memory_allocate_zeroed(sizeof *parcel + wire_writer_length(writer));
    uint32_t delay_us = actor_draw(sender, DELAY_US_FIRST << actor_draw(sender, DELAY_DOUBLINGS));
    parcel->client = courier->client;
    parcel->broker = broker;
    parcel->api = sender->api;
    parcel->version = client_version(sender->client, sender->api);
    parcel->length = wire_writer_length(writer);
    memcpy(parcel->frame, writer->buf->data, parcel->length);
    list_append(&courier->parcels, &parcel->node);
    io_timer_init(&parcel->timer, deliver);
    io_timer_start(loop, &parcel->timer, io_clock_ns(loop) + delay_us * 1000ull);
    actor_trace(sender, "%s goes to broker %u in %u us", client_api_name(parcel->api), broker,
                delay_us);
}

void courier_stop(struct courier *courier)
{
    struct list_node *node;
    while ((node = list_first(&courier->parcels)) != NULL) {
        drop(container_of(node, struct parcel, node));
    }
}
