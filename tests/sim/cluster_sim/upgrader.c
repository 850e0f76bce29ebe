/* SPDX-License-Identifier: Apache-2.0
 *
 * upgrader.c -- see upgrader.h.  The cluster may refuse while a broker is away.
 */
#include "cluster_sim/upgrader.h"

#include "cluster/feature.h"
#include "wire/error.h"
#include "wire/update_features.h"

#define PAUSE_MS 500
#define REQUEST_MS 8000

static void ask_later(struct sim_upgrader *upgrader, uint64_t delay_ms)
{
    struct io_loop *loop = client_loop(upgrader->client);
    if (!upgrader->is_stopped) {
        io_timer_start(loop, &upgrader->timer, io_now_ns(loop) + delay_ms * 1000000);
    }
}

static void told(void *context, enum client_result result, struct wire_cursor *body)
{
    struct sim_upgrader *upgrader = context;
    struct client *client = upgrader->client;
    struct update_features_response response;
    if (result == CLIENT_ANSWERED &&
        !update_features_response_decode(&response, client_version(client, CLIENT_UPDATE_FEATURES),
                                         body)) {
        sim_world_fail(client_world(client), "protocol: an UpdateFeatures answer makes no sense");
    } else if (result == CLIENT_ANSWERED && response.error_code == WIRE_ERROR_NONE) {
        sim_world_trace(client_world(client), "%s is raised",
                        cluster_feature_table[upgrader->feature].name);
        if (++upgrader->feature < upgrader->feature_count) {
            ask_later(upgrader, upgrader->delay_ms);
        }
    } else {
        ask_later(upgrader, PAUSE_MS);
    }
}

static void ask(struct io_timer *timer)
{
    struct sim_upgrader *upgrader = container_of(timer, struct sim_upgrader, timer);
    struct client *client = upgrader->client;
    struct update_features_request_feature_update_key update;
    struct update_features_request body;
    struct wire_writer writer;
    update_features_request_feature_update_key_init(&update);
    update.feature = wire_string_from(cluster_feature_table[upgrader->feature].name);
    update.max_version_level = cluster_feature_table[upgrader->feature].level_max;
    update_features_request_init(&body);
    body.timeout_ms = REQUEST_MS / 2;
    body.feature_updates = &update;
    body.feature_updates_count = 1;
    client_begin(client, CLIENT_UPDATE_FEATURES, &writer);
    update_features_request_encode(&body, client_version(client, CLIENT_UPDATE_FEATURES), &writer);
    client_send(client, client_any_broker(client), CLIENT_UPDATE_FEATURES, &writer, REQUEST_MS,
                told, upgrader);
}

void sim_upgrader_start(struct sim_upgrader *upgrader, struct client *client,
                        uint32_t feature_count, uint64_t delay_ms)
{
    upgrader->feature_count = feature_count;
    upgrader->delay_ms = delay_ms;
    upgrader->client = client;
    io_timer_init(&upgrader->timer, ask);
    ask_later(upgrader, delay_ms);
}

void sim_upgrader_stop(struct sim_upgrader *upgrader)
{
    upgrader->is_stopped = true;
    if (upgrader->client != NULL) {
        io_timer_stop(client_loop(upgrader->client), &upgrader->timer);
    }
}
