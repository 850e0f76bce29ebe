/* SPDX-License-Identifier: Apache-2.0
 *
 * auditor.c -- see auditor.h.
 *
 * - left-open: at rest no coordinator lists an unfinished transaction, every replica is stable up
 *   to its high watermark, and the group's offsets are stable.
 */
#include "cluster_sim/pipeline/auditor.h"

#include "cluster_sim/cluster_sim.h"
#include "cluster_sim/pipeline/pipeline_internal.h"
#include "wire/list_transactions.h"

#define PAUSE_MS_MAX 150

static void roam(struct actor *actor);
static void audit_replica(struct actor *actor);
static void audit_offset(struct actor *actor);

static struct auditor *auditor_of(struct actor *actor)
{
    return container_of(actor, struct auditor, reading.actor);
}

/* ---- The audit ---- */

static void begin_turn(struct auditor *auditor, actor_step step, uint32_t turn)
{
    auditor->turn = turn;
    auditor->reading.position = 0;
    auditor->reading.is_at_end = false;
    actor_next(&auditor->reading.actor, step, 0);
}

static void offset_audited(struct actor *actor)
{
    begin_turn(auditor_of(actor), audit_offset, auditor_of(actor)->turn + 1);
}

static void audit_offset(struct actor *actor)
{
    struct auditor *auditor = auditor_of(actor);
    if (auditor->turn == actor->plan->partitions) {
        auditor->awaited = NULL;
        actor_next(actor, roam, 0);
        return;
    }
    auditor->awaited = "left-open: the group's offsets do not become stable";
    auditor->reading.partition = auditor->turn;
    reading_resume(&auditor->reading, offset_audited);
}

static void audit_replica(struct actor *actor)
{
    struct auditor *auditor = auditor_of(actor);
    struct reading *reading = &auditor->reading;
    const struct pipeline_plan *plan = actor->plan;
    uint32_t places = PIPELINE_TOPICS * plan->partitions;
    uint32_t broker = auditor->turn / places; /* the first round reads at the leaders */
    reading->topic = auditor->turn % PIPELINE_TOPICS;
    reading->partition = auditor->turn % places / PIPELINE_TOPICS;
    auditor->awaited = "left-open: read_committed does not reach the end of a replica";
    bool is_read = reading->is_at_end &&
                   reading->position >=
                       actor->pipeline->ledger.logs[reading->topic][reading->partition].length;
    if (broker > (plan->reads_followers ? actor->pipeline->sim->swarm.brokers : 0)) {
        begin_turn(auditor, audit_offset, 0);
    } else if (is_read || (broker != 0 && pipeline_replica(actor->pipeline, broker, reading->topic,
                                                           reading->partition) == NULL)) {
        actor_trace(actor, "is done with %s-%u on broker %u",
                    actor_topic(actor, reading->topic)->name, reading->partition, broker);
        begin_turn(auditor, audit_replica, auditor->turn + 1);
    } else {
        reading_fetch(reading, broker, 0, audit_replica);
    }
}

static bool listed(struct actor *actor, int16_t version, struct wire_cursor *body)
{
    struct list_transactions_response response;
    if (!list_transactions_response_decode(&response, version, body)) {
        return false;
    }
    bool are_finished = response.error_code == WIRE_ERROR_NONE;
    for (int32_t i = 0; i < response.transaction_states_count; i++) {
        struct wire_string state = response.transaction_states[i].transaction_state;
        are_finished = are_finished && (wire_string_equal(state, "Empty") ||
                                        wire_string_equal(state, "CompleteCommit") ||
                                        wire_string_equal(state, "CompleteAbort"));
    }
    if (are_finished) {
        begin_turn(auditor_of(actor), actor->step, auditor_of(actor)->turn + 1);
    } else {
        actor_retry(actor);
    }
    return true;
}

static void audit_coordinator(struct actor *actor)
{
    struct auditor *auditor = auditor_of(actor);
    const struct cluster_sim *sim = actor->pipeline->sim;
    uint32_t broker = auditor->turn;
    if (broker > sim->swarm.brokers) {
        begin_turn(auditor, audit_replica, 0);
    } else if (sim->stays_down[broker] || sim->is_out[broker]) {
        begin_turn(auditor, audit_coordinator, broker + 1);
    } else {
        struct list_transactions_request body;
        struct wire_writer writer;
        list_transactions_request_init(&body);
        list_transactions_request_encode(
            &body, actor_begin(actor, CLIENT_LIST_TRANSACTIONS, &writer), &writer);
        actor_send(actor, broker, &writer, listed);
    }
}

void auditor_begin_audit(struct auditor *auditor)
{
    auditor->awaited = "left-open: a coordinator lists an unfinished transaction";
}

/* ---- Under faults ---- */

static void rest(struct actor *actor)
{
    actor_next(actor, roam, actor_draw(actor, PAUSE_MS_MAX));
}

static void keep_position(struct actor *actor)
{
    const struct reading *reading = &auditor_of(actor)->reading;
    auditor_of(actor)->positions[reading->topic][reading->partition] = reading->position;
    rest(actor);
}

static void roam(struct actor *actor)
{
    struct auditor *auditor = auditor_of(actor);
    struct reading *reading = &auditor->reading;
    reading->topic = actor_draw(actor, PIPELINE_TOPICS);
    reading->partition = actor_draw(actor, actor->plan->partitions);
    reading->position = auditor->positions[reading->topic][reading->partition];
    if (actor_whim(actor, 20)) {
        reading->position = actor_draw(actor, (uint32_t)reading->position + 1);
    }
    if (auditor->awaited != NULL) {
        begin_turn(auditor, audit_coordinator, 1);
    } else if (actor_whim(actor, 15)) {
        reading_resume(reading, rest);
    } else {
        uint32_t broker = actor->plan->reads_followers ? client_any_broker(actor->client) : 0;
        reading_fetch(reading, broker, actor_draw(actor, PAUSE_MS_MAX), keep_position);
    }
}

void auditor_start(struct auditor *auditor, struct pipeline *pipeline)
{
    actor_start(&auditor->reading.actor, pipeline, "auditor", 0, roam);
    auditor->reading.actor.request_ms = ACTOR_REQUEST_MS / 4;
}
