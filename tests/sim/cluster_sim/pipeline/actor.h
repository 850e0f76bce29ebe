/* SPDX-License-Identifier: Apache-2.0
 *
 * actor.h -- a client of the pipeline that takes one step after the other.
 *
 * A step ends by naming the next one, or by sending a request whose answer does so.  The actor
 * repeats the step when no answer comes.
 */
#ifndef TESTS_SIM_CLUSTER_SIM_PIPELINE_ACTOR_H
#define TESTS_SIM_CLUSTER_SIM_PIPELINE_ACTOR_H

#include "cluster_sim/client.h"
#include "cluster_sim/pipeline/plan.h"
#include "wire/error.h"

#define ACTOR_REQUEST_MS 4000
#define ACTOR_NAME_SIZE 24

/* The numbers are those of FindCoordinator. */
enum actor_coordinator { ACTOR_GROUP, ACTOR_TRANSACTION, ACTOR_COORDINATORS };

struct actor;
typedef void (*actor_step)(struct actor *actor);
/* Returns false when the answer makes no sense. */
typedef bool (*actor_answer)(struct actor *actor, int16_t version, struct wire_cursor *body);

struct actor {
    struct pipeline *pipeline;
    const struct pipeline_plan *plan;
    struct client *client; /* NULL: not started */
    char name[ACTOR_NAME_SIZE];
    struct io_timer timer;
    actor_step step;
    uint32_t request_ms;
    uint32_t coordinators[ACTOR_COORDINATORS]; /* 0: unknown */
    /* Called, if set, for a request without an answer, which may take effect at any later time. */
    void (*lost)(struct actor *actor);

    /* The current request. */
    enum client_api api;
    actor_answer answer;
    enum actor_coordinator sought;
};

/* Makes a client on a new host.  Traces call the actor "<kind>-<number>". */
void actor_start(struct actor *actor, struct pipeline *pipeline, const char *kind, uint32_t number,
                 actor_step first);
void actor_stop(struct actor *actor);

void actor_next(struct actor *actor, actor_step step, uint32_t delay_ms);
/* Repeats the step after a pause, and looks for its coordinator again. */
void actor_retry(struct actor *actor);
/* Returns whether a client repeats its request after this error. */
bool actor_error_is_temporary(int16_t error);
/* Fails the run for an error that does not belong to the request. */
void actor_reject(struct actor *actor, int16_t error);

/* Both functions return 0 when the broker is unknown.  They have ended the step then, which is
 * repeated. */
uint32_t actor_coordinator(struct actor *actor, enum actor_coordinator kind, const char *key);
uint32_t actor_leader(struct actor *actor, uint32_t topic, uint32_t partition);

/* Begins a request in writer, and returns the version in which to encode its body. */
int16_t actor_begin(struct actor *actor, enum client_api api, struct wire_writer *writer);
void actor_send(struct actor *actor, uint32_t broker, struct wire_writer *writer,
                actor_answer answer);
/* Draws a fault on the broker with this chance, in worlds with ambushes. */
void actor_expose(struct actor *actor, uint32_t broker, uint32_t percent);
/* Draws the version of an API. */
void actor_speak(struct actor *actor, enum client_api api, int16_t min, int16_t max);

uint32_t actor_draw(struct actor *actor, uint32_t bound);
/* Returns true with this chance, but never after the faults have ended. */
bool actor_whim(struct actor *actor, uint32_t percent);
/* Returns the true time. */
uint64_t actor_now_ms(const struct actor *actor);
struct history_topic *actor_topic(const struct actor *actor, uint32_t topic);
#define actor_trace(actor, format, ...)                                                            \
    sim_world_trace(client_world((actor)->client), "%s: " format, (actor)->name, __VA_ARGS__)

#endif
