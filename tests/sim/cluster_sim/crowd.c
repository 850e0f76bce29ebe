/* SPDX-License-Identifier: Apache-2.0
 *
 * crowd.c -- asks for the topic until it exists.
 */
#include "cluster_sim/crowd.h"

#include "base/memory.h"
#include "wire/create_topics.h"
#include "wire/error.h"

#define NAME "crowd"
#define PAUSE_NS 300000000ull
#define REQUEST_MS 60000

struct sim_crowd {
    struct client *client;
    struct io_timer timer;
    uint32_t partitions;
    uint32_t replicas;
    bool is_made;
};

static void created(void *context, enum client_result result, struct wire_cursor *body)
{
    struct sim_crowd *crowd = context;
    struct create_topics_response response;
    struct io_loop *loop = client_loop(crowd->client);
    bool is_decoded = result == CLIENT_ANSWERED &&
                      create_topics_response_decode(
                          &response, client_version(crowd->client, CLIENT_CREATE_TOPICS), body) &&
                      response.topics_count == 1;
    int16_t code = is_decoded ? response.topics[0].error_code : WIRE_ERROR_REQUEST_TIMED_OUT;
    crowd->is_made = code == WIRE_ERROR_NONE || code == WIRE_ERROR_TOPIC_ALREADY_EXISTS;
    if (!crowd->is_made) {
        io_timer_start(loop, &crowd->timer, io_now_ns(loop) + PAUSE_NS);
    }
}

static void create(struct io_timer *timer)
{
    struct sim_crowd *crowd = container_of(timer, struct sim_crowd, timer);
    struct create_topics_request_creatable_topic asked;
    struct create_topics_request body;
    struct wire_writer writer;
    create_topics_request_creatable_topic_init(&asked);
    asked.name = wire_string_from(NAME);
    asked.num_partitions = (int32_t)crowd->partitions;
    asked.replication_factor = (int16_t)crowd->replicas;
    create_topics_request_init(&body);
    body.topics = &asked;
    body.topics_count = 1;
    body.timeout_ms = REQUEST_MS / 2;
    client_begin(crowd->client, CLIENT_CREATE_TOPICS, &writer);
    create_topics_request_encode(&body, client_version(crowd->client, CLIENT_CREATE_TOPICS),
                                 &writer);
    client_send(crowd->client, client_any_broker(crowd->client), CLIENT_CREATE_TOPICS, &writer,
                REQUEST_MS, created, crowd);
}

struct sim_crowd *sim_crowd_new(struct client *client, uint32_t partitions, uint32_t replicas)
{
    struct sim_crowd *crowd = memory_allocate_zeroed(sizeof *crowd);
    crowd->client = client;
    crowd->partitions = partitions;
    crowd->replicas = replicas;
    io_timer_init(&crowd->timer, create);
    io_timer_start(client_loop(client), &crowd->timer, io_now_ns(client_loop(client)));
    return crowd;
}

void sim_crowd_free(struct sim_crowd *crowd)
{
    io_timer_stop(client_loop(crowd->client), &crowd->timer);
    memory_free(crowd);
}

bool sim_crowd_is_made(const struct sim_crowd *crowd)
{
    return crowd->is_made;
}
