/* SPDX-License-Identifier: Apache-2.0
 *
 * crew.c -- adds a broker, or decommissions one and waits until it has left.
 *
 * The broker ends its process when it learns that it has left, and then the metadata shows it.  A
 * start with its old data would be refused.
 */
#include "cluster_sim/crew.h"

#include "base/assert.h"
#include "base/memory.h"
#include "cluster/cluster.h"
#include "cluster_sim/cluster_sim.h"
#include "cluster_sim/rest.h"
#include "wire/error.h"
#include "wire/unregister_broker.h"

#define PAUSE_NS 500000000ull
#define REQUEST_MS 8000
#define BROKERS_MIN 3
#define UNKNOWN_NS 3000000000ull
#define OPEN_NS                                                                                    \
    30000000000ull /* a request may wait this long for a leader and still succeed then */

struct sim_crew {
    struct client *client;
    struct cluster_sim *sim;
    struct io_timer timer;
    bool works;
    bool is_waiting;  /* True while a request is on its way */
    uint32_t leaving; /* the broker that is leaving; 0: none */
    uint32_t asked;   /* the broker that was asked last; it may have left before the answer */
    bool is_acked;    /* its decommission was acknowledged */
    /* By host: until when an unanswered decommission may still take effect.  The host stays away
     * until then, or it would have to leave again at once. */
    uint64_t open_until_ns[SWARM_BROKERS_MAX + 1];
    bool was_registered;
    uint64_t unknown_since_ns; /* since when the host is down and no leader can say whether it has
                                  left; 0: not so */
    uint64_t joined;
    uint64_t left;
};

static void rest(struct sim_crew *crew)
{
    struct io_loop *loop = client_loop(crew->client);
    crew->is_waiting = false;
    io_timer_start(loop, &crew->timer, io_now_ns(loop) + PAUSE_NS);
}

/* ---- Decommission ---- */

static bool is_temporary(int16_t code)
{
    return code == WIRE_ERROR_NOT_CONTROLLER || code == WIRE_ERROR_REQUEST_TIMED_OUT ||
           code == WIRE_ERROR_COORDINATOR_NOT_AVAILABLE;
}

static void leave_open(struct sim_crew *crew)
{
    crew->open_until_ns[crew->asked] = sim_world_now_ns(crew->sim->world) + OPEN_NS;
}

/* Keeps the broker: the others are too few to hold all replicas.  An earlier request may still take
 * effect. */
static void refused(struct sim_crew *crew)
{
    if (sim_world_now_ns(crew->sim->world) >= crew->open_until_ns[crew->asked]) {
        sim_world_trace(crew->sim->world, "broker %u is to stay", crew->leaving);
        crew->leaving = 0;
    }
}

/* BROKER_ID_NOT_REGISTERED: the broker has left already, or has not joined yet; the crew asks
 * again. */
static void told(void *context, enum client_result result, struct wire_cursor *body)
{
    struct sim_crew *crew = context;
    struct unregister_broker_response response;
    rest(crew);
    if (result == CLIENT_LOST) {
        leave_open(crew);
    }
    if (result != CLIENT_ANSWERED) {
        return;
    }
    if (!unregister_broker_response_decode(
            &response, client_version(crew->client, CLIENT_UNREGISTER_BROKER), body)) {
        sim_world_fail(client_world(crew->client),
                       "protocol: an UnregisterBroker answer makes no sense");
        return;
    }
    int16_t code = response.error_code;
    if (code == WIRE_ERROR_NONE) {
        crew->is_acked = true;
    } else if (is_temporary(code)) {
        leave_open(crew);
    } else if (code == WIRE_ERROR_POLICY_VIOLATION) {
        refused(crew);
    } else if (code != WIRE_ERROR_BROKER_ID_NOT_REGISTERED) {
        sim_world_fail(client_world(crew->client), "protocol: UnregisterBroker is answered with %s",
                       wire_error_name((enum wire_error)code));
    }
}

static void ask_to_leave(struct sim_crew *crew)
{
    struct unregister_broker_request body;
    struct wire_writer writer;
    unregister_broker_request_init(&body);
    body.broker_id = (int32_t)crew->leaving;
    crew->is_waiting = true;
    crew->asked = crew->leaving;
    client_begin(crew->client, CLIENT_UNREGISTER_BROKER, &writer);
    unregister_broker_request_encode(&body, client_version(crew->client, CLIENT_UNREGISTER_BROKER),
                                     &writer);
    client_send(crew->client, client_any_broker(crew->client), CLIENT_UNREGISTER_BROKER, &writer,
                REQUEST_MS, told, crew);
}

bool sim_crew_excuses(const struct sim_crew *crew, uint32_t host)
{
    return crew->leaving == host;
}

/* Keeps the host down for a short time only, because the cluster may have no leader without it.  A
 * restarted broker ends by itself if it has left. */
static bool waits_to_know(struct sim_crew *crew)
{
    uint64_t now_ns = sim_world_now_ns(crew->sim->world);
    crew->unknown_since_ns = crew->unknown_since_ns == 0 ? now_ns : crew->unknown_since_ns;
    return now_ns - crew->unknown_since_ns < UNKNOWN_NS;
}

bool sim_crew_keeps_down(struct sim_crew *crew, uint32_t host)
{
    enum sim_end end = sim_host_end(crew->sim->hosts[host]);
    if (crew->leaving != host || !crew->was_registered ||
        (end != SIM_END_CLEAN && end != SIM_END_ABANDONED)) {
        return false; /* the simulation restarts a killed broker, which ends by itself if it has
                         left */
    }
    const struct cluster_metadata *metadata = rest_metadata(crew->sim);
    bool has_left = metadata != NULL && cluster_broker_find(metadata, host) == NULL;
    if (has_left) {
        sim_world_trace(crew->sim->world, "broker %u has left", host);
        crew->sim->is_out[host] = true;
        crew->leaving = 0;
        crew->left++;
    }
    return has_left || (metadata == NULL && end == SIM_END_CLEAN && waits_to_know(crew));
}

/* ---- What next ---- */

static uint32_t count_in(const struct cluster_sim *sim)
{
    uint32_t count = 0;
    for (uint32_t i = 1; i <= sim->swarm.brokers; i++) {
        count += sim->is_out[i] ? 0 : 1;
    }
    return count;
}

/* Counts the founders that show a joining broker the way to the cluster.  A founder that joins
 * again itself does not count: it would ask brokers that left before it. */
static uint32_t count_founders(struct cluster_sim *sim)
{
    const struct cluster_metadata *metadata = rest_metadata(sim);
    uint32_t count = 0;
    for (uint32_t i = 1; metadata != NULL && i <= sim->swarm.controllers; i++) {
        count += !sim->is_out[i] && cluster_broker_find(metadata, i) != NULL ? 1 : 0;
    }
    return count;
}

/* Chooses a broker that is out, or one that may leave; 0: none. */
static uint32_t choose(struct sim_crew *crew, bool is_out)
{
    struct cluster_sim *sim = crew->sim;
    bool is_last_founder = count_founders(sim) <= 1;
    uint64_t now_ns = sim_world_now_ns(sim->world);
    uint32_t chosen = 0;
    uint32_t seen = 0;
    for (uint32_t i = 1; i <= sim->swarm.brokers; i++) {
        bool may_leave = !is_last_founder || i > sim->swarm.controllers;
        bool may_change = is_out ? now_ns >= crew->open_until_ns[i] : may_leave;
        if (sim->is_out[i] == is_out && may_change &&
            prng_below(client_prng(crew->client), ++seen) == 0) {
            chosen = i;
        }
    }
    return chosen;
}

/* The simulation starts the process. */
static void join(struct sim_crew *crew, uint32_t host)
{
    struct cluster_sim *sim = crew->sim;
    sim_world_trace(sim->world, "broker %u joins", host);
    if (sim_host_starts(sim->hosts[host]) > 0) {
        sim_host_wipe(sim->hosts[host]);
        check_raft_injured(sim->raft, host);
    }
    sim->is_out[host] = false;
    crew->joined++;
}

static void change(struct sim_crew *crew)
{
    bool adds = count_in(crew->sim) == BROKERS_MIN || prng_below(client_prng(crew->client), 2) == 0;
    uint32_t host = choose(crew, adds);
    if (host != 0 && adds) {
        join(crew, host);
    } else if (host != 0 && !atlas_has_injured(crew->sim->atlas)) {
        sim_world_trace(crew->sim->world, "broker %u is to leave", host);
        crew->leaving = host;
        crew->is_acked = false;
        crew->unknown_since_ns = 0;
        crew->was_registered = false;
    }
}

static void due(struct io_timer *timer)
{
    struct sim_crew *crew = container_of(timer, struct sim_crew, timer);
    require(!crew->is_waiting);
    if (crew->leaving == 0 && crew->works) {
        change(crew);
    }
    if (crew->leaving != 0 && !crew->was_registered) {
        const struct cluster_metadata *metadata = rest_metadata(crew->sim);
        crew->was_registered =
            metadata != NULL && cluster_broker_find(metadata, crew->leaving) != NULL;
    }
    if (crew->leaving != 0 && crew->was_registered && !crew->is_acked) {
        ask_to_leave(crew);
    } else {
        rest(crew);
    }
}

struct sim_crew *sim_crew_new(struct client *client, struct cluster_sim *sim)
{
    struct sim_crew *crew = memory_allocate_zeroed(sizeof *crew);
    crew->client = client;
    crew->sim = sim;
    io_timer_init(&crew->timer, due);
    rest(crew);
    return crew;
}

void sim_crew_free(struct sim_crew *crew)
{
    io_timer_stop(client_loop(crew->client), &crew->timer);
    memory_free(crew);
}

void sim_crew_work(struct sim_crew *crew, bool on)
{
    crew->works = on;
}

bool sim_crew_is_idle(const struct sim_crew *crew)
{
    return crew->leaving == 0 && !crew->is_waiting;
}

uint64_t sim_crew_joined(const struct sim_crew *crew)
{
    return crew->joined;
}

uint64_t sim_crew_left(const struct sim_crew *crew)
{
    return crew->left;
}
