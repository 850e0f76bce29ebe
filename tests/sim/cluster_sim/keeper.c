/* SPDX-License-Identifier: Apache-2.0
 *
 * keeper.c -- commits offsets, and asks for all committed offsets of the group, one request at a
 * time.
 *
 * The keeper judges an answer only if the coordinator knew every topic before the request.  A
 * coordinator that lags behind takes a deleted topic for the live one of the same name.  A commit
 * names its topic by name; so a commit without a clear answer, or one sent while its topic was
 * deleted, may count for the next topic.
 */
#include "cluster_sim/keeper.h"

#include "base/assert.h"
#include "base/memory.h"
#include "cluster_sim/cluster_sim.h"
#include "cluster_sim/rest.h"
#include "wire/error.h"
#include "wire/find_coordinator.h"
#include "wire/offset_commit.h"
#include "wire/offset_fetch.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define GROUP "keeper"
#define PAUSE_NS 150000000ull
#define REQUEST_MS 5000
#define LIFE_SIZE 12
/* For each API the first version that can ask for everything, for one group in a request. */
#define FIND_VERSION 3
#define COMMIT_VERSION 8
#define FETCH_VERSION 7

struct sim_keeper {
    struct client *client;
    struct cluster_sim *sim;
    struct io_timer timer;
    uint32_t coordinator; /* 0: must be looked for */
    uint32_t topic;       /* the topic of the commit on its way */
    bool may_judge;       /* whether the last answer can be judged */
    uint32_t topic_count; /* number of topics when the request was sent */
    enum history_topic_state states[HISTORY_TOPICS_MAX];
    bool may_be_late[HISTORY_TOPICS_MAX]; /* a commit for this topic may meet a later topic of the
                                             name */
    uint64_t judged;
};

static void rest(struct sim_keeper *keeper)
{
    struct io_loop *loop = client_loop(keeper->client);
    io_timer_start(loop, &keeper->timer, io_now_ns(loop) + PAUSE_NS);
}

/* Returns false when there is no valid answer; then the keeper looks for the coordinator again. */
static bool makes_sense(struct sim_keeper *keeper, enum client_result result, bool is_decoded,
                        const char *api)
{
    if (result == CLIENT_ANSWERED && !is_decoded) {
        sim_world_fail(client_world(keeper->client), "protocol: a %s answer makes no sense", api);
    }
    if (result != CLIENT_ANSWERED || !is_decoded) {
        keeper->coordinator = 0;
        return false;
    }
    return true;
}

/* ---- The coordinator ---- */

static void found(void *context, enum client_result result, struct wire_cursor *body)
{
    struct sim_keeper *keeper = context;
    struct find_coordinator_response response;
    bool is_decoded = result == CLIENT_ANSWERED &&
                      find_coordinator_response_decode(&response, FIND_VERSION, body);
    if (makes_sense(keeper, result, is_decoded, "FindCoordinator") &&
        response.error_code == WIRE_ERROR_NONE && response.node_id > 0) {
        keeper->coordinator = (uint32_t)response.node_id;
    }
    rest(keeper);
}

static void find(struct sim_keeper *keeper)
{
    struct find_coordinator_request body;
    struct wire_writer writer;
    find_coordinator_request_init(&body);
    body.key = wire_string_from(GROUP);
    client_begin(keeper->client, CLIENT_FIND_COORDINATOR, &writer);
    find_coordinator_request_encode(&body, FIND_VERSION, &writer);
    client_send(keeper->client, client_any_broker(keeper->client), CLIENT_FIND_COORDINATOR, &writer,
                REQUEST_MS, found, keeper);
}

/* ---- To commit ---- */

static void committed(void *context, enum client_result result, struct wire_cursor *body)
{
    struct sim_keeper *keeper = context;
    const struct history_topic *topic = &client_history(keeper->client)->topics[keeper->topic];
    struct offset_commit_response response;
    bool is_decoded = result == CLIENT_ANSWERED &&
                      offset_commit_response_decode(&response, COMMIT_VERSION, body) &&
                      response.topics_count == 1 && response.topics[0].partitions_count == 1;
    bool makes = makes_sense(keeper, result, is_decoded, "OffsetCommit");
    int16_t error = makes ? response.topics[0].partitions[0].error_code : WIRE_ERROR_NONE;
    if (error != WIRE_ERROR_NONE) {
        keeper->coordinator = 0;
    }
    if (!makes || error != WIRE_ERROR_NONE || topic->state != HISTORY_TOPIC_LIVE) {
        keeper->may_be_late[keeper->topic] = true;
    }
    rest(keeper);
}

static void commit(struct sim_keeper *keeper, uint32_t partition_index)
{
    const struct history_topic *topic = &client_history(keeper->client)->topics[keeper->topic];
    struct offset_commit_request_offset_commit_request_partition partition;
    struct offset_commit_request_offset_commit_request_topic asked;
    struct offset_commit_request body;
    struct wire_writer writer;
    char life[LIFE_SIZE];
    (void)snprintf(life, sizeof life, "%" PRIu32, keeper->topic);
    offset_commit_request_offset_commit_request_partition_init(&partition);
    partition.partition_index = (int32_t)partition_index;
    partition.committed_offset = topic->partitions[partition_index].acked_max + 1;
    partition.committed_metadata = wire_string_from(life);
    offset_commit_request_offset_commit_request_topic_init(&asked);
    asked.name = wire_string_from(topic->name);
    asked.partitions = &partition;
    asked.partitions_count = 1;
    offset_commit_request_init(&body);
    body.group_id = wire_string_from(GROUP);
    body.generation_id_or_member_epoch = -1;
    body.member_id = wire_string_from("");
    body.topics = &asked;
    body.topics_count = 1;
    client_begin(keeper->client, CLIENT_OFFSET_COMMIT, &writer);
    offset_commit_request_encode(&body, COMMIT_VERSION, &writer);
    client_send(keeper->client, keeper->coordinator, CLIENT_OFFSET_COMMIT, &writer, REQUEST_MS,
                committed, keeper);
}

/* ---- To ask ---- */

static uint32_t newest_of(const struct history *history, struct wire_string name)
{
    uint32_t i = history->topic_count;
    while (i > 0 && !wire_string_equal(name, history->topics[i - 1].name)) {
        i--;
    }
    return i == 0 ? HISTORY_TOPICS_MAX : i - 1;
}

static uint32_t life_of(struct wire_string metadata)
{
    char text[LIFE_SIZE];
    if (metadata.length <= 0 || metadata.length >= LIFE_SIZE) {
        return HISTORY_TOPICS_MAX;
    }
    memcpy(text, metadata.data, (size_t)metadata.length);
    text[metadata.length] = 0;
    return (uint32_t)strtoul(text, NULL, 10);
}

static void judge(struct sim_keeper *keeper, struct wire_string name, int64_t offset,
                  struct wire_string metadata)
{
    const struct history *history = client_history(keeper->client);
    uint32_t newest = newest_of(history, name);
    uint32_t life = life_of(metadata);
    if (life >= keeper->topic_count || !wire_string_equal(name, history->topics[life].name)) {
        sim_world_fail(client_world(keeper->client),
                       "commit-phantom: %.*s: %ld is told, which nobody committed",
                       (int)name.length, name.data, (long)offset);
        return;
    }
    if (newest >= keeper->topic_count) {
        return; /* the name was given again while the request was on its way */
    }
    enum history_topic_state state = history->topics[newest].state;
    bool is_settled = state == keeper->states[newest] &&
                      (state == HISTORY_TOPIC_LIVE || state == HISTORY_TOPIC_DELETED);
    bool is_right = state == HISTORY_TOPIC_LIVE && life == newest;
    if (is_settled && !is_right && !keeper->may_be_late[life]) {
        sim_world_fail(client_world(keeper->client),
                       "outlived-commit: %s: %ld is told, which was committed for topic %u; topic "
                       "%u of the name %s",
                       history->topics[newest].name, (long)offset, life, newest,
                       state == HISTORY_TOPIC_LIVE ? "lives" : "was the last, and is deleted");
    }
}

static void told(void *context, enum client_result result, struct wire_cursor *body)
{
    struct sim_keeper *keeper = context;
    struct offset_fetch_response response;
    bool is_decoded =
        result == CLIENT_ANSWERED && offset_fetch_response_decode(&response, FETCH_VERSION, body);
    rest(keeper);
    if (!makes_sense(keeper, result, is_decoded, "OffsetFetch")) {
        return;
    }
    if (response.error_code != WIRE_ERROR_NONE) {
        keeper->coordinator = 0;
        return;
    }
    for (int32_t i = 0; keeper->may_judge && i < response.topics_count; i++) {
        for (int32_t j = 0; j < response.topics[i].partitions_count; j++) {
            const struct offset_fetch_response_offset_fetch_response_partition *partition =
                &response.topics[i].partitions[j];
            if (partition->committed_offset >= 0) {
                judge(keeper, response.topics[i].name, partition->committed_offset,
                      partition->metadata);
            }
        }
    }
    keeper->judged += keeper->may_judge;
}

static void ask(struct sim_keeper *keeper)
{
    const struct history *history = client_history(keeper->client);
    struct offset_fetch_request body;
    struct wire_writer writer;
    keeper->topic_count = history->topic_count;
    for (uint32_t i = 0; i < history->topic_count; i++) {
        keeper->states[i] = history->topics[i].state;
    }
    keeper->may_judge = rest_host_knows_the_metadata(keeper->sim, keeper->coordinator);
    offset_fetch_request_init(&body);
    body.group_id = wire_string_from(GROUP);
    body.topics = NULL;
    body.topics_count = -1; /* all topics */
    client_begin(keeper->client, CLIENT_OFFSET_FETCH, &writer);
    offset_fetch_request_encode(&body, FETCH_VERSION, &writer);
    client_send(keeper->client, keeper->coordinator, CLIENT_OFFSET_FETCH, &writer, REQUEST_MS, told,
                keeper);
}

/* ---- What next ---- */

/* Chooses a live topic, preferably one that may be deleted. */
static bool choose_topic(struct sim_keeper *keeper)
{
    const struct history *history = client_history(keeper->client);
    uint32_t seen = 0;
    for (uint32_t i = 0; i < history->topic_count; i++) {
        const struct history_topic *topic = &history->topics[i];
        if (topic->churns && topic->state == HISTORY_TOPIC_LIVE &&
            prng_below(client_prng(keeper->client), ++seen) == 0) {
            keeper->topic = i;
        }
    }
    return seen > 0;
}

static void due(struct io_timer *timer)
{
    struct sim_keeper *keeper = container_of(timer, struct sim_keeper, timer);
    struct prng *prng = client_prng(keeper->client);
    const struct history *history = client_history(keeper->client);
    if (keeper->coordinator == 0) {
        find(keeper);
    } else if (prng_below(prng, 3) != 0 && choose_topic(keeper)) {
        commit(keeper, (uint32_t)prng_below(prng, history->topics[keeper->topic].partition_count));
    } else {
        ask(keeper);
    }
}

struct sim_keeper *sim_keeper_new(struct client *client, struct cluster_sim *sim)
{
    struct sim_keeper *keeper = memory_allocate_zeroed(sizeof *keeper);
    keeper->client = client;
    keeper->sim = sim;
    client_speak(client, CLIENT_FIND_COORDINATOR, FIND_VERSION);
    client_speak(client, CLIENT_OFFSET_COMMIT, COMMIT_VERSION);
    client_speak(client, CLIENT_OFFSET_FETCH, FETCH_VERSION);
    io_timer_init(&keeper->timer, due);
    rest(keeper);
    return keeper;
}

void sim_keeper_free(struct sim_keeper *keeper)
{
    io_timer_stop(client_loop(keeper->client), &keeper->timer);
    memory_free(keeper);
}

uint64_t sim_keeper_judged(const struct sim_keeper *keeper)
{
    return keeper->judged;
}
