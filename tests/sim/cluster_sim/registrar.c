/* SPDX-License-Identifier: Apache-2.0
 *
 * registrar.c -- see registrar.h.  No call is used twice, because its broker may die with it.
 */
#include "cluster_sim/registrar.h"

#include "base/assert.h"
#include "base/memory.h"
#include "broker/broker.h"
#include "broker/remote/registry_call.h"
#include "broker/state/broker_process.h"
#include "broker/state/broker_shard.h"
#include "cluster_sim/cluster_sim.h"
#include "cluster_sim/crossing.h"
#include "cluster_sim/pipeline/validator.h"

#define CALLS_MAX 30000
#define WRITES_MAX 2000
#define FINAL_READS 10 /* at each watch */
#define VALIDATION_ONE_IN                                                                          \
    4 /* watches with calls; lets a copy of a subject stay true for a while                        \
       */

/* The subjects from CROSSED on get one common schema during the setup. */
enum subject { KEPT, SCRATCH, CROSSED, SUBJECTS = CROSSED + 12 };
static const char *const names[SUBJECTS] = {
    "kept",        "scratch",         "input-value", "output-value", "table-value",
    "jobs-value",  "due.later-value", "copy0-value", "copy1-value",  "copy2-value",
    "copy3-value", "copy4-value",     "copy5-value", "due-value"};
static const char *const validated_names[CROSSED] = {VALIDATOR_TOPIC "-value",
                                                     VALIDATOR_TOPIC "-key"};

struct call {
    struct shard_message message;
    struct sim_registrar *registrar;
    enum registry_action action;
    enum subject subject;
    int32_t id;
    int32_t scratch_id; /* the newest when the call began */
    struct uuid guid;   /* of an answered registration */
    bool is_permanent;
    bool is_final;
    char text[12]; /* of a registration: the number of the call */
};

struct sim_registrar {
    struct cluster_sim *sim;
    struct prng prng;
    int64_t stamps[SUBJECTS];
    const struct call *owners[WRITES_MAX + 1]; /* by id: the answered registration */
    bool is_read_again[WRITES_MAX + 1];        /* by id */
    bool has_version[WRITES_MAX + 1];          /* in the kept subject */
    int32_t newest_id;                         /* likewise, as is the next */
    uint32_t unread;
    int32_t scratch_id;
    int32_t deleted_id; /* the first of the scratch subject that is surely deleted */
    uint64_t deleted_ns;
    int32_t common_id;
    uint32_t lacking_common; /* a bit for each subject */
    int32_t final_id;
    uint32_t write_count;
    uint32_t call_count;
    struct call calls[CALLS_MAX];
};

static uint32_t draw(struct sim_registrar *registrar, uint32_t bound)
{
    return (uint32_t)prng_below(&registrar->prng, bound);
}

/* ---- Answers ---- */

static void registered(struct call *call, const struct call_registry_response_entry *entry)
{
    struct sim_registrar *registrar = call->registrar;
    ensure(entry->id <= WRITES_MAX && entry->version <= WRITES_MAX);
    if (registrar->owners[entry->id] != NULL &&
        strcmp(registrar->owners[entry->id]->text, call->text) != 0) {
        sim_world_fail(registrar->sim->world, "id-twice: schemas %s and %s have id %d",
                       registrar->owners[entry->id]->text, call->text, entry->id);
    }
    registrar->owners[entry->id] = call;
    call->guid = entry->guid;
    if (call->subject == KEPT) {
        if (registrar->has_version[entry->version]) {
            sim_world_fail(registrar->sim->world, "version-twice: version %d", entry->version);
        }
        registrar->has_version[entry->version] = true;
        registrar->newest_id = entry->id;
        registrar->unread++;
    } else if (call->subject == SCRATCH) {
        registrar->scratch_id = entry->id;
    } else {
        registrar->common_id = entry->id;
        registrar->lacking_common &= ~(1u << call->subject);
    }
}

static void was_read(struct call *call, const struct call_registry_response *response)
{
    struct sim_registrar *registrar = call->registrar;
    if (response->code != REGISTRY_OK) {
        sim_world_fail(registrar->sim->world, "id-unknown: id %d gets %d", call->id,
                       response->code);
        return;
    }
    struct wire_bytes text = response->entries[0].schema.text;
    if (!wire_string_equal((struct wire_string){(const char *)text.data, text.length},
                           registrar->owners[call->id]->text)) {
        sim_world_fail(registrar->sim->world, "id-twice: id %d has another schema", call->id);
    }
    if (call->is_final && !registrar->is_read_again[call->id]) {
        registrar->is_read_again[call->id] = true;
        registrar->unread--;
    }
}

static void answered(void *context, const struct call_registry_response *response)
{
    struct call *call = context;
    if (response->error_code != WIRE_ERROR_NONE) {
        return;
    }
    call->registrar->stamps[call->subject] = response->stamp;
    if (call->action == REGISTRY_GET_SCHEMA) {
        was_read(call, response);
    } else if (call->action == REGISTRY_REGISTER && response->code == REGISTRY_OK) {
        registered(call, &response->entries[0]);
    } else if (response->code == REGISTRY_OK && call->registrar->deleted_id == 0) {
        call->registrar->deleted_id = call->scratch_id;
        call->registrar->deleted_ns = sim_world_now_ns(call->registrar->sim->world);
    }
}

/* ---- Calls ---- */

static void begin(struct shard *shard, struct shard_message *message)
{
    struct call *call = container_of(message, struct call, message);
    bool is_validated =
        call->subject < CROSSED && call->registrar->sim->swarm.has[SWARM_VALIDATION];
    const struct call_registry_request request = {
        .action = (int8_t)call->action,
        .subject = wire_string_from((is_validated ? validated_names : names)[call->subject]),
        .id = call->id,
        .schema = {.type = wire_string_from("AVRO"),
                   .text = {(const uint8_t *)call->text, (int32_t)strlen(call->text)}},
        .stamp = call->registrar->stamps[call->subject],
        .is_permanent = call->is_permanent,
    };
    registry_call(shard_owner(shard), &request, answered, call);
}

static void post(struct sim_registrar *registrar, struct call wanted)
{
    struct cluster_sim *sim = registrar->sim;
    struct broker *broker = sim_host_broker(sim->hosts[1 + draw(registrar, sim->swarm.brokers)]);
    if (broker == NULL || broker->is_stopping || registrar->call_count == CALLS_MAX) {
        return;
    }
    struct call *call = &registrar->calls[registrar->call_count++];
    *call = wanted;
    call->registrar = registrar;
    call->scratch_id = registrar->scratch_id;
    call->message.deliver = begin;
    snprintf(call->text, sizeof call->text, "%u",
             call->subject < CROSSED ? registrar->call_count : 0);
    shard_post_from_outside(
        broker_shard_at(broker, draw(registrar, broker_shard_count(broker)))->shard,
        &call->message);
}

static void read_again(struct sim_registrar *registrar)
{
    for (uint32_t i = 0, posted = 0; i < WRITES_MAX && posted < FINAL_READS; i++) {
        int32_t id = registrar->final_id = registrar->final_id % WRITES_MAX + 1;
        const struct call *owner = registrar->owners[id];
        if (owner != NULL && owner->subject == KEPT && !registrar->is_read_again[id]) {
            post(registrar,
                 (struct call){.action = REGISTRY_GET_SCHEMA, .id = id, .is_final = true});
            posted++;
        }
    }
}

void sim_registrar_watch(struct sim_registrar *registrar)
{
    enum cluster_sim_phase phase = registrar->sim->phase;
    if (phase == CLUSTER_SIM_PROGRESS && registrar->unread > 0) {
        read_again(registrar);
    }
    /* The trial of a crowd waits for a moment at which no group has an uncommitted entry. */
    bool is_crowd_tried = phase == CLUSTER_SIM_SETUP && registrar->sim->crowd != NULL;
    if (phase > CLUSTER_SIM_SAFETY || is_crowd_tried || registrar->write_count >= WRITES_MAX) {
        return;
    }
    if (registrar->sim->swarm.has[SWARM_VALIDATION] && draw(registrar, VALIDATION_ONE_IN) != 0) {
        return;
    }
    for (enum subject subject = CROSSED; subject < SUBJECTS; subject++) {
        if ((registrar->lacking_common >> subject & 1) != 0) {
            post(registrar, (struct call){.action = REGISTRY_REGISTER, .subject = subject});
        }
    }
    if (registrar->newest_id != 0) {
        post(registrar, (struct call){.action = REGISTRY_GET_SCHEMA, .id = registrar->newest_id});
    }
    for (enum subject subject = KEPT; subject < CROSSED; subject++) {
        bool deletes = subject == SCRATCH && draw(registrar, 2) == 0;
        registrar->write_count++;
        post(registrar,
             (struct call){.action = deletes ? REGISTRY_DELETE_SUBJECT : REGISTRY_REGISTER,
                           .subject = subject,
                           .is_permanent = draw(registrar, 2) == 0});
    }
}

struct sim_registrar *sim_registrar_new(struct cluster_sim *sim)
{
    struct sim_registrar *registrar = memory_allocate_zeroed(sizeof *registrar);
    registrar->sim = sim;
    registrar->lacking_common =
        crossing_validates(&sim->swarm) ? (1u << SUBJECTS) - (1u << CROSSED) : 0;
    prng_init(&registrar->prng, sim->swarm.seed);
    return registrar;
}

bool sim_registrar_has_schema(const struct sim_registrar *registrar)
{
    return registrar->newest_id != 0 && registrar->lacking_common == 0;
}

bool sim_registrar_is_done(const struct sim_registrar *registrar)
{
    return registrar->unread == 0;
}

/* ---- Ids for producers ---- */

int32_t sim_registrar_common_id(const struct sim_registrar *registrar)
{
    return registrar->common_id;
}

struct wire_schema_id sim_registrar_draw_kept_id(struct sim_registrar *registrar)
{
    require(registrar->newest_id != 0);
    int32_t id = draw(registrar, 8) == 0
                     ? registrar->newest_id
                     : 1 + (int32_t)draw(registrar, (uint32_t)registrar->newest_id);
    while (registrar->owners[id] == NULL || registrar->owners[id]->subject != KEPT) {
        id++;
    }
    return draw(registrar, 2) == 0 ? wire_schema_id_of_number(id)
                                   : wire_schema_id_of_guid(&registrar->owners[id]->guid);
}

int32_t sim_registrar_scratch_id(const struct sim_registrar *registrar)
{
    return registrar->scratch_id;
}

int32_t sim_registrar_deleted_id(const struct sim_registrar *registrar, uint64_t age_ms)
{
    uint64_t age_ns = sim_world_now_ns(registrar->sim->world) - registrar->deleted_ns;
    return age_ns >= age_ms * NS_PER_MS ? registrar->deleted_id : 0;
}
