/* SPDX-License-Identifier: Apache-2.0
 *
 * peer_link.c -- see peer_link.h.
 */
#include "broker/peer/peer_link.h"

#include "base/arena.h"
#include "base/assert.h"
#include "base/map.h"
#include "base/memory.h"
#include "base/time_units.h"
#include "base/trace.h"
#include "broker/peer/peer_dial.h"
#include "broker/peer/peer_presence.h"
#include "broker/peer/peer_request_frame.h"
#include "broker/state/broker_hooks.h"
#include "broker/state/broker_process.h"
#include "broker/state/lasting_delay.h"
#include "wire/peer_ping.h"

#include <inttypes.h>
#include <string.h>

#define CONNECT_MS 1000
/* After a TLS handshake has timed out.  Brokers that lack processor time would otherwise spend all
 * of it on handshakes that the other side has given up. */
#define CONNECT_SLOW_MS 5000
#define BACKOFF_MIN_MS 50
#define BACKOFF_MAX_MS 1000
/* After a connection has lasted this long, the next attempt comes early.  Otherwise a peer that
 * accepts and closes at once would be dialled, and logged, twenty times a second. */
#define HELD_NS 5000000000ull
#define SILENT_NS 10000000000ull
#define IDLE_PINGS_A_TURN 8
#define IDLE_PING_TURNS_MAX 10
#define PEAK_KEPT_PERCENT 95ULL
#define SWEEP_TURNS 60
/* So few brokers share all their groups, and every shard dials them in advance. */
#define FEW_BROKERS 3

struct peer_links {
    struct broker_shard *shard;
    struct map links;    /* broker id -> struct peer_link */
    struct map statuses; /* broker id -> struct peer_status of shard 0; empty on that shard */
    struct io_timer ping;
    uint64_t ping_due_ns;
    uint64_t ping_turns;
    bool is_stopping;
};

struct peer_link {
    struct peer_links *links;
    struct peer_dial dial;
    uint32_t broker_id;
    struct io_timer retry;
    uint32_t backoff_ms;
    struct peer_status status;
    struct lasting_delay round_trip;
    struct lasting_delay comparable_trip;
    uint64_t delivered_bytes; /* up to the last answered ping */
    uint64_t delivered_ns;
    uint32_t bytes_per_ms; /* delivered between the last two responses */
    bool is_wanted;        /* since the last sweep */
    bool is_unused;        /* closed by a sweep */
    bool is_shared;        /* the other shards have its status */
    bool was_handshake_slow;
    struct uuid incarnation;  /* of the process that was attached last */
    uint64_t ping_sent_ns;    /* time at which the unanswered ping was sent; 0: none */
    uint64_t ping_due_ns;     /* earlier than that when this broker lacks processor time */
    struct io_stream_way way; /* arrived: last known value; end: position behind the ping */
    bool has_reported_votes;
    int32_t replicas_without_vote;
    char introduced_host[CLUSTER_HOST_BYTES_MAX + 1]; /* "": nobody said */
    uint16_t introduced_port;
};

static struct peer_link *link_of(struct peer_dial *dial)
{
    return container_of(dial, struct peer_link, dial);
}

static void link_dial(struct peer_link *link)
{
    char host[CLUSTER_HOST_BYTES_MAX + 1];
    uint16_t port = 0;
    if (!link->links->is_stopping &&
        peer_address_find(link->links->shard, link->broker_id, host, &port)) {
        peer_dial_open(&link->dial, link->broker_id, host, port,
                       link->was_handshake_slow ? CONNECT_SLOW_MS : CONNECT_MS);
    }
}

static void retry_due(struct io_timer *timer)
{
    link_dial(container_of(timer, struct peer_link, retry));
}

/* ---- Shard 0 as the link of all shards ---- */

static bool is_on_shard_0(const struct peer_links *links)
{
    return broker_shard_id(links->shard) == 0;
}

struct link_message {
    struct shard_message message;
    uint32_t broker_id;
    struct peer_status *status; /* of a link of shard 0; NULL: a frame for shard 0 */
    bool has_attached;
    struct uuid incarnation; /* of the attached process */
    struct buf *frame;
};

static void give_up_replaced(struct peer_link *link)
{
    link->backoff_ms = BACKOFF_MIN_MS;
    peer_dial_give_up(&link->dial, "another process has taken its place", true);
}

/* This shard's link may still lead to a process that lost power.  The replicas learn that before
 * the link has closed, or the announcement would tell the new process that it is in sync. */
static void forget_earlier_process(struct peer_links *links, const struct link_message *posted)
{
    struct peer_link *link = map_get(&links->links, posted->broker_id);
    if (link != NULL && link->status.is_attached &&
        !uuid_equal(&link->incarnation, &posted->incarnation)) {
        give_up_replaced(link);
        replica_peer_detach(links->shard->replicas, link->broker_id, true);
    }
}

static void deliver_link_message(struct shard *shard, struct shard_message *message)
{
    struct link_message *posted = container_of(message, struct link_message, message);
    struct broker_shard *state = shard_owner(shard);
    if (posted->status == NULL) {
        peer_link_send_in_order(state->links, posted->broker_id, posted->frame);
    } else if (!state->is_closing) {
        map_put(&state->links->statuses, posted->broker_id, posted->status);
        if (posted->has_attached) {
            forget_earlier_process(state->links, posted);
            state->hooks->peer_connected(state, posted->broker_id);
        }
    }
    buf_release(posted->frame);
    memory_free(posted);
}

static void post(const struct peer_links *links, uint32_t to, struct link_message content)
{
    struct link_message *posted = memory_allocate(sizeof *posted);
    *posted = content;
    list_node_init(&posted->message.node);
    posted->message.deliver = deliver_link_message;
    shard_post(links->shard->shard, to, &posted->message);
}

static void share_status(struct peer_link *link)
{
    const struct peer_links *links = link->links;
    for (uint32_t to = 1; is_on_shard_0(links) && to < links->shard->broker->shard_count; to++) {
        post(links, to,
             (struct link_message){.broker_id = link->broker_id,
                                   .status = &link->status,
                                   .has_attached = link->status.is_attached,
                                   .incarnation = link->incarnation});
    }
    link->is_shared = true;
}

/* ---- Opening and closing ---- */

static uint64_t turns_between_pings(const struct peer_links *links)
{
    uint64_t turns = 1 + links->links.count / IDLE_PINGS_A_TURN;
    return turns < IDLE_PING_TURNS_MAX ? turns : IDLE_PING_TURNS_MAX;
}

uint64_t peer_links_ping_ns_max(const struct peer_links *links)
{
    return turns_between_pings(links) * PEER_LINK_PING_NS;
}

void peer_links_ping_all_next(struct peer_links *links)
{
    links->ping_turns = turns_between_pings(links) - 1;
}

static void note_response(struct peer_link *link)
{
    link->status.responded_ns = io_now_ns(link->links->shard->loop);
    link->status.overdue_ns = link->status.responded_ns + PEER_LINK_RESPONSE_NS;
}

static void link_ready(struct peer_dial *dial)
{
    struct peer_link *link = link_of(dial);
    struct broker_shard *shard = link->links->shard;
    link->status.attached_ns = io_now_ns(shard->loop);
    note_response(link); /* the hello */
    link->ping_sent_ns = 0;
    link->status.latest_trip_ms = UINT32_MAX;
    link->delivered_bytes = 0;
    link->delivered_ns = link->status.attached_ns;
    link->status.disk_answers = true;
    if (link->status.fitness != FITNESS_STOPPING ||
        !uuid_equal(&link->incarnation, &dial->incarnation)) {
        link->status.fitness = FITNESS_STARTING; /* until the first ping */
    }
    link->incarnation = dial->incarnation;
    link->status.reached_count = 0;
    link->status.directory_id = dial->directory_id;
    link->status.is_gone = false;
    link->status.is_attached = true;
    link->has_reported_votes = false;
    trace_info("Connected to broker %" PRIu32 " at %s:%u", link->broker_id, dial->host, dial->port);
    replica_peer_attach(shard->replicas, link->broker_id, dial->stream);
    if (is_on_shard_0(link->links)) {
        shard->hooks->peer_connected(shard, link->broker_id);
        share_status(link);
    }
    /* Until a ping has brought another broker's time, every record counts as late (data_age.h). */
    if (is_on_shard_0(link->links) && shard->majority_lead_ms == 0) {
        peer_links_ping_all_next(link->links);
        link->links->ping_due_ns = io_now_ns(shard->loop);
        io_timer_start(shard->loop, &link->links->ping, link->links->ping_due_ns);
    }
}

static void link_closed(struct peer_dial *dial, const char *reason, bool process_gone)
{
    struct peer_link *link = link_of(dial);
    struct broker_shard *shard = link->links->shard;
    link->was_handshake_slow = strcmp(reason, IO_REASON_HANDSHAKE_TIMEOUT) == 0;
    if (link->status.is_attached || link->status.attached_ns == 0) {
        link->status.is_gone = process_gone; /* a later refusal may come from a firewall */
    }
    if (link->status.is_attached) {
        link->status.is_attached = false;
        if (link->ping_sent_ns != 0) {
            peer_request_count(shard, PEER_PING_TYPE, false, link->ping_sent_ns);
        }
        if (io_now_ns(shard->loop) - link->status.attached_ns >= HELD_NS) {
            link->backoff_ms = BACKOFF_MIN_MS;
        }
        trace_info("Connection to broker %" PRIu32 " at %s:%u ended: %s", link->broker_id,
                   dial->host, dial->port, reason);
        replica_peer_detach(shard->replicas, link->broker_id, process_gone);
    } else {
        trace_debug("cannot reach broker %" PRIu32 " at %s:%u: %s", link->broker_id, dial->host,
                    dial->port, reason);
    }
    if (!link->links->is_stopping && !link->is_unused) {
        io_timer_start(shard->loop, &link->retry,
                       io_now_ns(shard->loop) + link->backoff_ms * NS_PER_MS);
        link->backoff_ms =
            link->backoff_ms * 2 < BACKOFF_MAX_MS ? link->backoff_ms * 2 : BACKOFF_MAX_MS;
    }
}

/* ---- Does it live? ---- */

static int16_t ping_version(const struct peer_link *link)
{
    return peer_profile_highest(&link->dial.profile, PEER_PING_TYPE, PEER_PING_VERSION_MAX);
}

/* The broker has read its clock at some moment between the ping and its answer. */
static void note_time(struct peer_link *link, const struct peer_ping_response *response)
{
    bool has_time = response->earliest_ms > 0 && response->earliest_ms <= response->latest_ms &&
                    response->latest_ms <= INT64_MAX / 4;
    if (has_time) {
        int64_t sent_ms = (int64_t)(link->ping_sent_ns / NS_PER_MS);
        int64_t now_ms = (int64_t)(io_clock_ns(link->links->shard->loop) / NS_PER_MS);
        link->status.earliest_lead_ms = response->earliest_ms - now_ms - 1;
        link->status.latest_lead_ms = response->latest_ms - sent_ms + 1;
    }
    link->status.has_time = has_time;
}

/* A ping waits behind this broker's own appends, and that load would follow the leaderships to any
 * other broker.  So the end that sends more is judged by the quicker of the two connections, plus
 * the lateness of its own ping. */
static void note_round_trip(struct peer_link *link, const struct peer_ping_response *response)
{
    struct peer_status *status = &link->status;
    uint64_t now_ns = io_clock_ns(link->links->shard->loop);
    uint64_t trip_ns = now_ns - link->ping_due_ns;
    uint64_t reverse_ns =
        link->ping_sent_ns - link->ping_due_ns + response->reverse_trip_ms * NS_PER_MS;
    uint64_t bytes =
        link->way.end > link->delivered_bytes ? link->way.end - link->delivered_bytes : 0;
    uint32_t bytes_per_ms = (uint32_t)(bytes / ((now_ns - link->delivered_ns) / NS_PER_MS + 1));
    link->bytes_per_ms = bytes_per_ms;
    status->sent_bytes_per_ms = response->sent_bytes_per_ms;
    status->hot_trip_ms = response->hot_trip_ms;
    status->latest_trip_ms = (uint32_t)(trip_ns / NS_PER_MS);
    status->peak_bytes_per_ms = (uint32_t)(status->peak_bytes_per_ms * PEAK_KEPT_PERCENT / 100);
    if (status->latest_trip_ms < FITNESS_SLOW_MS && bytes_per_ms > status->peak_bytes_per_ms) {
        status->peak_bytes_per_ms = bytes_per_ms;
    }
    link->delivered_bytes += bytes;
    link->delivered_ns = now_ns;

    bool sends_more = bytes_per_ms > response->reverse_peak_bytes_per_ms;
    status->round_trip_ms = lasting_delay_add(&link->round_trip, trip_ns);
    status->comparable_trip_ms = lasting_delay_add(
        &link->comparable_trip, sends_more && reverse_ns < trip_ns ? reverse_ns : trip_ns);
}

static void note_fitness(struct peer_link *link, const struct peer_ping_response *response)
{
    struct broker_shard *shard = link->links->shard;
    struct peer_status *status = &link->status;
    enum fitness fitness = fitness_from_wire(response->fitness);
    if (fitness != status->fitness) {
        status->fitness_since_ns = io_now_ns(shard->loop);
        status->fitness = (uint8_t)fitness;
    }
    status->disk_answers = response->disk_answers;
    status->flush_ms = response->flush_ms;
    status->nearest_ms = response->round_trip_ms;
    replica_peer_set_window(shard->replicas, link->broker_id, response->window_bytes);
    status->reached_count = is_on_shard_0(link->links) ? (uint32_t)response->reached_count : 0;
    if (status->reached_count > 0) {
        size_t bytes = status->reached_count * sizeof status->reached[0];
        status->reached =
            memcpy(memory_reallocate(status->reached, bytes), response->reached, bytes);
    }
}

static void note_lease_terms(struct peer_link *link, const struct peer_ping_response *response)
{
    struct peer_status *status = &link->status;
    status->asked_ns = link->ping_sent_ns;
    status->controller_index = response->controller_index;
    status->has_cleanup = ping_version(link) >= 6;
    status->cleanup = (struct topic_cleanup){{response->retention_ms, response->retention_bytes},
                                             response->compacts,
                                             response->expires,
                                             response->min_compaction_lag_ms,
                                             response->delete_retention_ms};
}

static bool link_responded(struct peer_dial *dial, const uint8_t *frame, size_t length)
{
    struct peer_link *link = link_of(dial);
    struct peer_ping_response response;
    struct wire_cursor cursor;
    struct arena arena;
    arena_init(&arena, sizeof(uint32_t) * 4 * CLUSTER_BROKERS_MAX);
    wire_cursor_init(&cursor, frame, length, &arena);
    (void)wire_read_int32(&cursor); /* the correlation id, as there is one ping at a time */
    if (link->ping_sent_ns == 0 ||
        !peer_ping_response_decode(&response, ping_version(link), &cursor) ||
        !wire_expect_end(&cursor)) {
        arena_free(&arena);
        return false;
    }
    peer_request_count(link->links->shard, PEER_PING_TYPE, true, link->ping_sent_ns);
    note_time(link, &response);
    note_round_trip(link, &response);
    note_fitness(link, &response);
    note_lease_terms(link, &response);
    note_response(link);
    arena_free(&arena);
    link->ping_sent_ns = 0;
    link->has_reported_votes = true;
    link->replicas_without_vote = response.replicas_without_vote;
    if (response.generation > 0) {
        generations_note(&link->links->shard->generations, link->broker_id, &dial->directory_id,
                         (uint64_t)response.generation);
    }
    return true;
}

static void send_ping(struct peer_link *link)
{
    struct peer_ping_request ping;
    struct wire_writer writer;
    const struct broker *broker = link->links->shard->broker;
    peer_ping_request_init(&ping);
    ping.directory_id = broker->own_directory.id;
    ping.generation = (int64_t)own_generation_to_announce(
        &broker->own_generations, &(struct witness){link->broker_id, link->dial.directory_id});
    peer_request_frame_begin(&writer, PEER_PING_TYPE, 0);
    peer_request_frame_set_version(&writer, ping_version(link));
    peer_ping_request_encode(&ping, ping_version(link), &writer);
    peer_request_frame_send(&writer, link->dial.stream);
    link->ping_sent_ns = io_clock_ns(link->links->shard->loop);
    link->ping_due_ns = link->links->ping_due_ns;
    link->way = io_stream_way(link->dial.stream);
}

/* On a slow link a ping may wait long behind earlier bytes.  While these arrive, the other broker
 * is there.  Bytes sent after the ping prove nothing: the kernel accepts them even for a process
 * that hangs. */
static void look_at_way(struct peer_link *link)
{
    uint64_t arrived = io_stream_way(link->dial.stream).arrived;
    if (arrived > link->way.arrived && arrived < link->way.end) {
        note_response(link);
    }
    link->way.arrived = arrived;
}

static bool dials_all(const struct peer_links *links)
{
    return is_on_shard_0(links) || (links->shard->config->controller_count <= FEW_BROKERS &&
                                    cluster_broker_count(links->shard->metadata) <= FEW_BROKERS);
}

/* Followers of one group keep a link to each other, which an election would have to wait for. */
static void close_unused(struct peer_links *links)
{
    size_t position = 0;
    struct peer_link *link = NULL;
    replica_want_members(links->shard->replicas);
    while ((link = map_next(&links->links, &position)) != NULL) {
        link->is_unused =
            !link->is_wanted && !replica_peer_is_in_use(links->shard->replicas, link->broker_id);
        link->is_wanted = false;
        if (link->is_unused) {
            io_timer_stop(links->shard->loop, &link->retry);
            peer_dial_close(&link->dial);
        }
    }
}

static void schedule_pings(struct peer_links *links)
{
    links->ping_due_ns = io_now_ns(links->shard->loop) + PEER_LINK_PING_NS;
    io_timer_start(links->shard->loop, &links->ping, links->ping_due_ns);
}

/* Shard 0 judges the broker by the links of all shards. */
static void publish_load(const struct peer_links *links)
{
    uint64_t bytes_per_ms = 0;
    uint64_t slowest = 0;
    size_t position = 0;
    const struct peer_link *link = NULL;
    while ((link = map_next(&links->links, &position)) != NULL) {
        if (link->status.is_attached && io_now_ns(links->shard->loop) < link->status.overdue_ns) {
            uint64_t trip = (uint64_t)link->status.round_trip_ms << 32 | link->broker_id;
            slowest = trip > slowest && link->status.round_trip_ms > 0 ? trip : slowest;
            bytes_per_ms += link->bytes_per_ms;
        }
    }
    counter_set(&links->shard->stats.link_bytes_per_ms, bytes_per_ms);
    counter_set(&links->shard->stats.slowest_link, slowest);
}

static void ping_due(struct io_timer *timer)
{
    struct peer_links *links = container_of(timer, struct peer_links, ping);
    bool pings_all = ++links->ping_turns % turns_between_pings(links) == 0;
    if (links->ping_turns % SWEEP_TURNS == 0 && !dials_all(links)) {
        close_unused(links);
    }
    size_t position = 0;
    struct peer_link *link = NULL;
    while ((link = map_next(&links->links, &position)) != NULL) {
        if (!link->is_shared) {
            share_status(link); /* other brokers may reach a broker that this one never has */
        }
        if (!link->status.is_attached) {
            continue;
        }
        if (link->ping_sent_ns == 0 && !pings_all &&
            !replica_peer_is_busy(links->shard->replicas, link->broker_id)) {
            link->status.overdue_ns = io_now_ns(links->shard->loop) + PEER_LINK_RESPONSE_NS;
            continue;
        }
        if (link->ping_sent_ns == 0) {
            send_ping(link);
            continue;
        }
        look_at_way(link);
        if (io_now_ns(links->shard->loop) - link->status.responded_ns >= SILENT_NS) {
            peer_dial_give_up(&link->dial, "no answer", false);
        }
    }
    publish_load(links);
    schedule_pings(links);
}

static const struct peer_dial_handler link_handler = {
    .on_ready = link_ready,
    .on_frame = link_responded,
    .on_close = link_closed,
};

static void peer_links_new(struct broker_shard *shard)
{
    struct peer_links *links = memory_allocate_zeroed(sizeof *links);
    links->shard = shard;
    map_init(&links->links);
    map_init(&links->statuses);
    io_timer_init(&links->ping, ping_due);
    shard->links = links;
}

static struct peer_link *link_add(struct peer_links *links, uint32_t broker_id)
{
    struct peer_link *link = memory_allocate_zeroed(sizeof *link);
    link->links = links;
    link->broker_id = broker_id;
    link->status.broker_id = broker_id;
    link->status.running_ns = io_now_ns(links->shard->loop);
    link->status.responded_ns = io_now_ns(links->shard->loop);
    link->backoff_ms = BACKOFF_MIN_MS;
    io_timer_init(&link->retry, retry_due);
    peer_dial_init(&link->dial, links->shard, &link_handler);
    map_put(&links->links, broker_id, link);
    if (!io_timer_is_running(&links->ping)) {
        schedule_pings(links);
    }
    return link;
}

static void ensure_link(struct peer_links *links, uint32_t broker_id)
{
    if (broker_id == links->shard->broker_id) {
        return;
    }
    struct peer_link *link = map_get(&links->links, broker_id);
    if (link == NULL) {
        link = link_add(links, broker_id);
    }
    link->is_wanted = true;
    link->is_unused = false;
    /* Dials again a link that was unused, or whose broker's address was unknown. */
    if (link->dial.state == PEER_DIAL_CLOSED && !io_timer_is_running(&link->retry)) {
        link_dial(link);
    }
}

void peer_link_want(struct peer_links *links, uint32_t broker_id)
{
    if (!links->is_stopping && !is_on_shard_0(links) && broker_id != 0) {
        ensure_link(links, broker_id);
    }
}

void peer_links_introduce(struct peer_links *links, uint32_t broker_id, struct wire_string host,
                          uint16_t port)
{
    if (links->is_stopping || port == 0 || broker_id == 0 || broker_id == links->shard->broker_id ||
        host.length < 1 || host.length > CLUSTER_HOST_BYTES_MAX) {
        return;
    }
    struct peer_link *link = map_get(&links->links, broker_id);
    if (link == NULL) {
        link = link_add(links, broker_id);
    }
    memcpy(link->introduced_host, host.data, (size_t)host.length);
    link->introduced_host[host.length] = '\0';
    link->introduced_port = port;
    ensure_link(links, broker_id);
}

void peer_links_spoken_to(struct peer_links *links, uint32_t broker_id)
{
    if (!links->is_stopping && map_get(&links->links, broker_id) != NULL) {
        ensure_link(links, broker_id);
    }
}

static bool introduction_counts(const struct peer_links *links, uint32_t broker_id)
{
    const struct broker_shard *shard = links->shard;
    return !shard->metadata_is_loaded ||
           (shard->presence != NULL && peer_presence_is_connected(shard->presence, broker_id));
}

bool peer_links_find_introduced(const struct peer_links *links, uint32_t broker_id,
                                char host[CLUSTER_HOST_BYTES_MAX + 1], uint16_t *port)
{
    const struct peer_link *link = map_get(&links->links, broker_id);
    if (link == NULL || link->introduced_port == 0 || !introduction_counts(links, broker_id)) {
        return false;
    }
    memcpy(host, link->introduced_host, sizeof link->introduced_host);
    *port = link->introduced_port;
    return true;
}

enum io_host_verdict peer_links_compare(struct peer_links *links, const struct io_address *address)
{
    enum io_host_verdict verdict = IO_HOST_OTHER;
    size_t position = 0;
    const struct peer_link *link = NULL;
    while (verdict != IO_HOST_SAME && (link = map_next(&links->links, &position)) != NULL) {
        char host[CLUSTER_HOST_BYTES_MAX + 1];
        uint16_t port = 0;
        if (peer_address_find(links->shard, link->broker_id, host, &port)) {
            enum io_host_verdict found = io_host_compare(links->shard->loop, host, address);
            verdict = found != IO_HOST_OTHER ? found : verdict;
        }
    }
    return verdict;
}

void peer_links_update(struct peer_links *links)
{
    if (links->is_stopping) {
        return;
    }
    size_t position = 0;
    if (!dials_all(links)) {
        const struct peer_link *link = NULL;
        while ((link = map_next(&links->links, &position)) != NULL) {
            if (link->is_wanted) {
                ensure_link(links, link->broker_id);
            }
        }
        return;
    }
    const struct broker_config *config = links->shard->config;
    for (size_t i = 0; i < config->controller_count; i++) {
        ensure_link(links, config->controllers[i].id);
    }
    const struct cluster_broker *broker = NULL;
    while ((broker = cluster_broker_next(links->shard->metadata, &position)) != NULL) {
        ensure_link(links, broker->id);
    }
}

/* ---- A broker that came back ---- */

struct redial {
    struct shard_message message;
    uint32_t broker_id;
    struct uuid incarnation;
};

/* Two brokers that refuse each other would otherwise answer each hello with the next one. */
static bool keeps_backoff(const struct peer_link *link)
{
    enum peer_origin_verdict verdict = link->dial.origin_verdict;
    return verdict == PEER_ORIGIN_FOREIGN ||
           (verdict == PEER_ORIGIN_UNDECIDED && !link->links->shard->broker->knows_origin);
}

/* An open connection may lead to an earlier process: a broker that lost power did not close it, and
 * only a response would show that. */
static void redial_link(struct peer_link *link, const struct uuid *incarnation)
{
    struct io_loop *loop = link->links->shard->loop;
    bool is_new_process = !uuid_equal(&link->incarnation, incarnation);
    if (is_new_process) {
        link->status.fitness = FITNESS_STARTING;
    }
    if (link->dial.state == PEER_DIAL_READY && is_new_process) {
        give_up_replaced(link);
    } else if (io_timer_is_running(&link->retry) && !keeps_backoff(link)) {
        io_timer_stop(loop, &link->retry);
        link->backoff_ms = BACKOFF_MIN_MS;
        link_dial(link);
    }
}

static void deliver_redial(struct shard *shard, struct shard_message *message)
{
    struct redial *redial = container_of(message, struct redial, message);
    struct broker_shard *state = shard_owner(shard);
    struct peer_link *link =
        state->links != NULL ? map_get(&state->links->links, redial->broker_id) : NULL;
    if (link != NULL) {
        redial_link(link, &redial->incarnation);
    }
    size_t position = 0;
    while (redial->broker_id == 0 && state->links != NULL &&
           (link = map_next(&state->links->links, &position)) != NULL) {
        redial_link(link, &link->dial.incarnation);
    }
    memory_free(redial);
}

void peer_links_redial(struct broker_shard *shard, uint32_t broker_id,
                       const struct uuid *incarnation)
{
    for (uint32_t to = 0; to < shard->broker->shard_count; to++) {
        struct redial *redial = memory_allocate_zeroed(sizeof *redial);
        list_node_init(&redial->message.node);
        redial->message.deliver = deliver_redial;
        redial->broker_id = broker_id;
        redial->incarnation = *incarnation;
        shard_post(shard->shard, to, &redial->message);
    }
}

static void peer_links_stop(struct broker_shard *shard)
{
    struct peer_links *links = shard->links;
    links->is_stopping = true;
    io_timer_stop(shard->loop, &links->ping);
    size_t position = 0;
    struct peer_link *link = NULL;
    while ((link = map_next(&links->links, &position)) != NULL) {
        io_timer_stop(shard->loop, &link->retry);
        peer_dial_close(&link->dial);
    }
}

static void peer_links_start(struct broker_shard *shard)
{
    peer_links_update(shard->links);
}

static bool peer_links_are_closed(const struct broker_shard *shard)
{
    size_t position = 0;
    struct peer_link *link = NULL;
    while ((link = map_next(&shard->links->links, &position)) != NULL) {
        if (link->dial.state != PEER_DIAL_CLOSED) {
            return false;
        }
    }
    return true;
}

static void peer_links_free(struct broker_shard *shard)
{
    struct peer_links *links = shard->links;
    require(peer_links_are_closed(shard));
    size_t position = 0;
    const struct peer_status *status = NULL;
    while ((status = peer_links_next(links, &position)) != NULL) {
        memory_free(status->reached);
    }
    map_free(&links->statuses);
    map_free_with_values(&links->links);
    memory_free(links);
}

struct peer_status *peer_links_next(const struct peer_links *links, size_t *position)
{
    struct peer_link *link = map_next(&links->links, position);
    return link != NULL ? &link->status : NULL;
}

const struct peer_status *peer_link_status(const struct peer_links *links, uint32_t broker_id)
{
    const struct peer_link *link = map_get(&links->links, broker_id);
    return link != NULL && (link->status.is_attached || is_on_shard_0(links))
               ? &link->status
               : map_get(&links->statuses, broker_id);
}

const struct peer_status *peer_link_status_of_shard_0(const struct peer_links *links,
                                                      uint32_t broker_id)
{
    return is_on_shard_0(links) ? peer_link_status(links, broker_id)
                                : map_get(&links->statuses, broker_id);
}

bool peer_link_responds(const struct peer_links *links, uint32_t broker_id)
{
    return peer_link_has_held(links, broker_id, 0);
}

bool peer_link_has_held(const struct peer_links *links, uint32_t broker_id, uint64_t time_ns)
{
    const struct peer_status *status = peer_link_status(links, broker_id);
    uint64_t now_ns = io_now_ns(links->shard->loop);
    return status != NULL && status->is_attached && status->disk_answers &&
           now_ns < status->overdue_ns && (time_ns == 0 || now_ns >= status->attached_ns + time_ns);
}

bool peer_link_votes(const struct peer_links *links, uint32_t broker_id, int32_t *without)
{
    const struct peer_link *link = map_get(&links->links, broker_id);
    bool is_reported = link != NULL && link->status.is_attached && link->has_reported_votes;
    *without = is_reported ? link->replicas_without_vote : 0;
    return is_reported;
}

bool peer_link_time(const struct peer_links *links, uint32_t broker_id, struct time_range *time)
{
    const struct peer_status *status = peer_link_status_of_shard_0(links, broker_id);
    if (status == NULL || !status->has_time) {
        return false;
    }
    int64_t now_ms = (int64_t)(io_now_ns(links->shard->loop) / NS_PER_MS);
    *time = (struct time_range){now_ms + status->earliest_lead_ms, now_ms + status->latest_lead_ms};
    return true;
}

bool peer_link_is_attached(const struct peer_links *links, uint32_t broker_id)
{
    const struct peer_status *status = peer_link_status(links, broker_id);
    return status != NULL && status->is_attached;
}

const struct peer_profile *peer_link_profile(const struct peer_links *links, uint32_t broker_id)
{
    const struct peer_link *link = map_get(&links->links, broker_id);
    return link != NULL && link->dial.has_profile ? &link->dial.profile : NULL;
}

static void send_frame(struct peer_link *link, struct buf *frame)
{
    io_stream_send(link->dial.stream, (struct buf_slice){frame, frame->data, frame->length_bytes});
    peer_request_count(link->links->shard, peer_request_frame_type(frame), true, 0);
}

bool peer_link_send(struct peer_links *links, uint32_t broker_id, struct buf *frame)
{
    if (!peer_link_is_attached(links, broker_id)) {
        return false;
    }
    peer_link_want(links, broker_id);
    struct peer_link *link = map_get(&links->links, broker_id);
    if (link == NULL || !link->status.is_attached) {
        peer_link_send_in_order(links, broker_id, frame);
        return true;
    }
    bool is_served = peer_dial_may_send(&link->dial, frame);
    if (is_served) {
        send_frame(link, frame);
    }
    return is_served;
}

void peer_link_send_in_order(struct peer_links *links, uint32_t broker_id, struct buf *frame)
{
    if (links->is_stopping) {
        return;
    }
    if (!is_on_shard_0(links)) {
        post(links, 0,
             (struct link_message){.broker_id = broker_id, .frame = buf_reference(frame)});
        return;
    }
    size_t position = 0;
    struct peer_link *link = NULL;
    while ((link = map_next(&links->links, &position)) != NULL) {
        if ((broker_id == 0 || broker_id == link->broker_id) && link->status.is_attached &&
            peer_dial_may_send(&link->dial, frame)) {
            send_frame(link, frame);
        }
    }
}

void peer_links_send(struct peer_links *links, struct buf *frame)
{
    peer_link_send_in_order(links, 0, frame);
}

bool peer_link_send_written(struct peer_links *links, uint32_t broker_id,
                            struct wire_writer *writer)
{
    struct buf *frame = peer_request_frame_take(writer);
    bool is_sent = peer_link_send(links, broker_id, frame);
    buf_release(frame);
    return is_sent;
}

void peer_links_send_written(struct peer_links *links, struct wire_writer *writer)
{
    struct buf *frame = peer_request_frame_take(writer);
    peer_links_send(links, frame);
    buf_release(frame);
}

const struct shard_service peer_link_service = {
    .make = peer_links_new,
    .start = peer_links_start,
    .close = peer_links_stop,
    .is_idle = peer_links_are_closed,
    .free = peer_links_free,
};
