/* SPDX-License-Identifier: Apache-2.0
 *
 * founding.c -- see founding.h.  Asks the other controllers and stores the founders.
 *
 * Locality: shard 0.
 */
#include "broker/controller/founding.h"

#include "base/arena.h"
#include "base/array.h"
#include "base/assert.h"
#include "base/memory.h"
#include "base/trace.h"
#include "broker/call/peer_call.h"
#include "broker/peer/peer_link.h"
#include "broker/peer/peer_origin.h"
#include "broker/state/broker_end.h"
#include "broker/state/broker_process.h"
#include "wire/find_founders.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define ROUND_NS 200000000ull /* between two rounds of requests */
#define RESPONSE_ARENA_BYTES 4096
#define ROUNDS_A_LINE 50 /* between two log lines about missing controllers */

/* Another configured controller. */
struct founding_peer {
    struct founding *founding;
    struct founding_response last;
    bool is_pending;
    struct peer_call call;
    char reason[160]; /* of the last request that got no response */
};

struct founding {
    struct broker_shard *shard;
    struct io_timer timer;
    struct founding_peer peers[DATA_DIRECTORY_FOUNDERS_MAX];
    uint32_t peer_count;
    bool is_candidate; /* this broker is one of its configured controllers */
    uint32_t rounds;
    bool is_writing;
    bool is_stopping;
    struct data_directory_founder founders[DATA_DIRECTORY_FOUNDERS_MAX]; /* durable */
    uint32_t founder_count;
    struct uuid told_founding_id; /* of the broker that has told the founders */
    void (*done)(void *context);
    void *context;
};

/* ---- The rule ---- */

uint32_t founding_decide(uint32_t own_id, const struct uuid *own_directory_id,
                         const struct founding_response *others, uint32_t other_count,
                         struct data_directory_founder *founders)
{
    uint32_t count = 0;
    require(other_count < DATA_DIRECTORY_FOUNDERS_MAX);
    founders[count++] = (struct data_directory_founder){own_id, *own_directory_id};
    for (uint32_t i = 0; i < other_count; i++) {
        const struct founding_response *other = &others[i];
        if (other->broker_id < own_id || !other->has_responded || !other->is_agreed) {
            return 0;
        }
        uint32_t at = count++;
        while (founders[at - 1].broker_id > other->broker_id) { /* stops at own_id, the lowest */
            founders[at] = founders[at - 1];
            at--;
        }
        founders[at] = (struct data_directory_founder){other->broker_id, other->directory_id};
    }
    return count;
}

/* ---- Storing the founders ---- */

struct founders_work {
    struct io_work work;
    struct founding *founding;
    struct data_directory *directory;
    struct data_directory_founder founders[DATA_DIRECTORY_FOUNDERS_MAX];
    uint32_t founder_count;
    int result;
};

static void write_run(struct io_work *work)
{
    struct founders_work *writing = container_of(work, struct founders_work, work);
    writing->result =
        data_directory_set_founders(writing->directory, writing->founders, writing->founder_count);
}

static void finish(struct founding *founding)
{
    void (*done)(void *context) = founding->done;
    founding->done = NULL;
    if (done != NULL && !founding->is_stopping) {
        done(founding->context);
    }
}

static void write_done(struct io_work *work)
{
    struct founders_work *writing = container_of(work, struct founders_work, work);
    struct founding *founding = writing->founding;
    if (writing->result != 0) {
        broker_abandon("the data directory's meta file cannot be written");
    }
    founding->is_writing = false;
    memcpy(founding->founders, writing->founders, sizeof founding->founders);
    founding->founder_count = writing->founder_count;
    memory_free(writing);
    finish(founding);
}

static void keep(struct founding *founding, const struct data_directory_founder *founders,
                 uint32_t founder_count)
{
    if (founding->is_writing || founding->founder_count > 0) {
        return;
    }
    struct founders_work *writing = memory_allocate_zeroed(sizeof *writing);
    writing->founding = founding;
    writing->directory = &founding->shard->broker->directory;
    memcpy(writing->founders, founders, founder_count * sizeof founders[0]);
    writing->founder_count = founder_count;
    writing->work.run = write_run;
    writing->work.done = write_done;
    list_node_init(&writing->work.node);
    founding->is_writing = true;
    io_timer_stop(founding->shard->loop, &founding->timer);
    io_work_submit(founding->shard->loop, &writing->work);
}

static void found(struct founding *founding)
{
    struct founding_response others[DATA_DIRECTORY_FOUNDERS_MAX];
    struct data_directory_founder founders[DATA_DIRECTORY_FOUNDERS_MAX];
    for (uint32_t i = 0; i < founding->peer_count; i++) {
        others[i] = founding->peers[i].last;
    }
    const struct broker_shard *shard = founding->shard;
    uint32_t count = founding->is_candidate
                         ? founding_decide(shard->broker_id, &shard->broker->directory.id, others,
                                           founding->peer_count, founders)
                         : 0;
    if (count > 0) {
        trace_info("No configured controller belongs to a controller group: this broker founds "
                   "one of %" PRIu32,
                   count);
        keep(founding, founders, count);
    }
}

/* ---- Asking the other controllers ---- */

static bool is_own_list(const struct broker_config *config, const uint32_t *ids, int32_t count)
{
    for (size_t i = 0; i < config->controller_count; i++) {
        if (!array_has_id(ids, (size_t)count, config->controllers[i].id)) {
            return false;
        }
    }
    return (size_t)count == config->controller_count;
}

/* Returns false when the list is invalid. */
static bool take_founders(struct founding *founding, const struct find_founders_response *response)
{
    struct data_directory_founder founders[DATA_DIRECTORY_FOUNDERS_MAX];
    if (response->founders_count > DATA_DIRECTORY_FOUNDERS_MAX) {
        return false;
    }
    for (int32_t i = 0; i < response->founders_count; i++) {
        founders[i] = (struct data_directory_founder){response->founders[i].broker_id,
                                                      response->founders[i].directory_id};
        if (founders[i].broker_id == 0 ||
            (i > 0 && founders[i].broker_id <= founders[i - 1].broker_id)) {
            return false;
        }
    }
    keep(founding, founders, (uint32_t)response->founders_count);
    return true;
}

static void take_response(struct founding_peer *peer, struct wire_cursor *cursor,
                          const struct peer_origin *origin)
{
    struct founding *founding = peer->founding;
    struct founding_response *last = &peer->last;
    struct find_founders_response response;
    if (!find_founders_response_decode(&response, 0, cursor) || !wire_expect_end(cursor)) {
        trace_warn("broker %" PRIu32
                   " sent a FindFounders response that cannot be decoded: install the "
                   "same build on all brokers",
                   last->broker_id);
        return;
    }
    if (response.founders_count > 0) {
        if (origin->founding == PEER_FOUNDING_PENDING) {
            return; /* the next round gets the founding id too */
        }
        if (!founding->is_writing && founding->founder_count == 0) {
            founding->told_founding_id = origin->founding_id;
        }
        if (!take_founders(founding, &response)) {
            trace_warn("broker %" PRIu32
                       " sent an invalid list of founders: install the same build on all "
                       "brokers",
                       last->broker_id);
        }
        return;
    }
    last->has_responded = true;
    last->directory_id = response.directory_id;
    last->is_agreed =
        is_own_list(founding->shard->config, response.controllers, response.controllers_count);
    found(founding);
}

static void responded(struct peer_call *call, const struct peer_call_result *result)
{
    struct founding_peer *peer = container_of(call, struct founding_peer, call);
    buf_release(call->body.buf);
    peer->is_pending = false;
    peer->last.has_responded = false;
    if (result->error != WIRE_ERROR_NONE) {
        trace_debug("broker %" PRIu32 " cannot be asked who founded the controller group: %s",
                    peer->last.broker_id, result->reason);
        snprintf(peer->reason, sizeof peer->reason, "%s", result->reason);
    } else if (!peer->founding->is_stopping) {
        struct arena arena;
        struct wire_cursor cursor;
        arena_init(&arena, RESPONSE_ARENA_BYTES);
        wire_cursor_init(&cursor, result->body->buf->data, wire_writer_length(result->body),
                         &arena);
        take_response(peer, &cursor, result->origin);
        arena_free(&arena);
    }
}

static void send_request(struct founding_peer *peer)
{
    struct broker_shard *shard = peer->founding->shard;
    struct find_founders_request request;
    struct wire_writer body;
    find_founders_request_init(&request);
    wire_writer_init(&body, 8);
    find_founders_request_encode(&request, 0, &body);
    peer->is_pending = true;
    peer->call = (struct peer_call){.broker_id = peer->last.broker_id,
                                    .type = FIND_FOUNDERS_TYPE,
                                    .body = buf_whole(wire_writer_take(&body)),
                                    .asks_for_founders = true,
                                    .done = responded};
    peer_call_start(shard, &peer->call);
}

/* Returns true when the other broker closed the connection.  Its log then says why, while this
 * broker gets no reason. */
static bool hung_up(const char *reason)
{
    return strncmp(reason, "closed by the peer", 18) == 0 ||
           strcmp(reason, "connection reset") == 0;
}

static void report_waiting(const struct founding *founding)
{
    for (uint32_t i = 0; i < founding->peer_count; i++) {
        const struct founding_peer *peer = &founding->peers[i];
        const struct founding_response *last = &peer->last;
        if (!last->has_responded) {
            trace_warn(
                "The controller group is not known yet: broker %" PRIu32 " does not answer: %s%s",
                last->broker_id, peer->reason, hung_up(peer->reason) ? "; its log says why" : "");
        } else if (!last->is_agreed) {
            trace_warn("The controller group is not known yet: broker %" PRIu32
                       " has other controllers in its config than this one",
                       last->broker_id);
        }
    }
}

static void round_due(struct io_timer *timer)
{
    struct founding *founding = container_of(timer, struct founding, timer);
    if (founding->rounds++ % ROUNDS_A_LINE == ROUNDS_A_LINE - 1) {
        report_waiting(founding);
    }
    for (uint32_t i = 0; i < founding->peer_count; i++) {
        if (!founding->peers[i].is_pending) {
            send_request(&founding->peers[i]);
        }
    }
    io_timer_start(founding->shard->loop, timer, io_now_ns(founding->shard->loop) + ROUND_NS);
}

/* ---- Start and stop ---- */

static void founding_new(struct broker_shard *shard)
{
    const struct broker_config *config = shard->config;
    const struct data_directory *directory = &shard->broker->directory;
    struct founding *founding = memory_allocate_zeroed(sizeof *founding);
    require(config->controller_count <= DATA_DIRECTORY_FOUNDERS_MAX);
    founding->shard = shard;
    io_timer_init(&founding->timer, round_due);
    for (size_t i = 0; i < config->controller_count; i++) {
        if (config->controllers[i].id == config->broker_id) {
            founding->is_candidate = true;
            continue;
        }
        struct founding_peer *peer = &founding->peers[founding->peer_count++];
        peer->founding = founding;
        peer->last.broker_id = config->controllers[i].id;
        snprintf(peer->reason, sizeof peer->reason, "no connection yet");
    }
    memcpy(founding->founders, directory->founders, sizeof founding->founders);
    founding->founder_count = directory->founder_count;
    shard->founding = founding;
}

void founding_start(struct founding *founding, void (*done)(void *context), void *context)
{
    founding->done = done;
    founding->context = context;
    if (founding->founder_count > 0) {
        finish(founding);
        return;
    }
    if (founding->peer_count == 0) {
        found(founding);
        return;
    }
    io_timer_start(founding->shard->loop, &founding->timer, io_now_ns(founding->shard->loop));
}

static void founding_stop(struct broker_shard *shard)
{
    struct founding *founding = shard->founding;
    founding->is_stopping = true;
    io_timer_stop(shard->loop, &founding->timer);
}

static bool founding_is_idle(const struct broker_shard *shard)
{
    return !shard->founding->is_writing;
}

static void founding_free(struct broker_shard *shard)
{
    require(founding_is_idle(shard));
    memory_free(shard->founding);
}

uint32_t founding_founders(const struct founding *founding,
                           const struct data_directory_founder **founders)
{
    *founders = founding->founders;
    return founding->founder_count;
}

bool founding_is_founder(const struct founding *founding)
{
    const struct broker_shard *shard = founding->shard;
    for (uint32_t i = 0; i < founding->founder_count; i++) {
        if (founding->founders[i].broker_id == shard->broker_id) {
            return uuid_equal(&founding->founders[i].directory_id, &shard->broker->directory.id);
        }
    }
    return false;
}

/* ---- The origin ---- */

static void publish_origin(struct founding *founding, const struct uuid *founding_id)
{
    struct broker *broker = founding->shard->broker;
    if (broker->knows_origin || founding->is_stopping) {
        return;
    }
    broker->founder_directory_id = founding->founders[0].directory_id;
    broker->is_founder = founding_is_founder(founding);
    broker->logged_founding_id = peer_origin_founding_id(founding->shard, founding_id);
    atomic_store(&broker->knows_origin, true);
    peer_links_redial(founding->shard, 0, &(struct uuid){0});
}

void founding_note_registration(struct founding *founding, const struct cluster_broker *broker,
                                const struct uuid *founding_id)
{
    /* The first registration proposes its incarnation as the id, and another founder's may win. */
    bool may_be_overwritten = founding->founder_count > 1 && founding_is_founder(founding) &&
                              uuid_equal(founding_id, &broker->incarnation);
    if (!may_be_overwritten) {
        publish_origin(founding,
                       uuid_is_zero(founding_id) ? &founding->shard->cluster_id : founding_id);
    }
}

void founding_note_end_of_log(struct founding *founding)
{
    /* A sole founder needs no link for its first registration, so its links wait for the id. */
    const struct broker_shard *shard = founding->shard;
    bool founds_alone =
        founding->founder_count == 1 && founding_is_founder(founding) &&
        shard->broker->directory.first_founded_group_id == DATA_DIRECTORY_NO_LIMIT &&
        cluster_broker_count(shard->metadata) == 0;
    if (!founds_alone) {
        publish_origin(founding, &founding->told_founding_id);
    }
}

void founding_note_applied_registration(struct founding *founding)
{
    publish_origin(founding, &founding->told_founding_id);
}

const struct shard_service founding_service = {
    .is_for_shard_0 = true,
    .make = founding_new,
    .stop = founding_stop,
    .is_idle = founding_is_idle,
    .free = founding_free,
};
