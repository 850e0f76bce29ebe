/* SPDX-License-Identifier: Apache-2.0
 *
 * transactor.c -- decides the next step of a transactional producer.
 *
 *     ApiVersions -> InitProducerId -> (OffsetFetch -> Fetch) -> [AddPartitionsToTxn] -> Produce
 *                 -> ([AddOffsetsToTxn] -> TxnOffsetCommit) -> EndTxn
 *
 * Only workers take the steps in (), and only transactions v1 has those in [].
 *
 * In transactions v1 no broker can tell a late request from one of the next transaction.  So a
 * producer takes a new epoch after a transaction with an unanswered request.  In the second
 * protocol the producer goes on, and the brokers must refuse the late request.
 *
 * - epoch-twice: a new producer gets an epoch above all earlier ones of its transactional id.
 * - epoch-too-high: no producer gets the last epoch, which markers need.
 * - expired-early: the coordinator knows an id for transactional_id_expiration_ms after its last
 * use.
 * - fenced-for-nothing: only a rival or a time-out fences a producer.  Applications end at such an
 *   error.
 */
#include "cluster_sim/pipeline/transactor.h"

#include "base/assert.h"
#include "cluster_sim/cluster_sim.h"
#include "cluster_sim/pipeline/epochs.h"
#include "cluster_sim/pipeline/pipeline_internal.h"

#include <inttypes.h>
#include <string.h>

#define IDLE_MS 200
#define CLOCKS_APART_MS 200 /* where the wall clocks count as true */
#define DELETION_MS_MAX 1500
#define RESTART_MS_MAX 3000
#define TWIN_RESTART_MS_MAX 10000

static void begin(struct actor *actor);

static struct ledger *ledger_of(const struct transactor *transactor)
{
    return &transactor->reading.actor.pipeline->ledger;
}

static bool is_worker(const struct transactor *transactor)
{
    return transactor->partitions != 0 || transactor->member != NULL;
}

static bool world_has(const struct transactor *transactor, enum swarm_fault fault)
{
    return transactor->reading.actor.pipeline->sim->swarm.has[fault];
}

bool transactor_reuses_sequences(const struct transactor *transactor)
{
    return world_has(transactor, SWARM_REUSE) && !transactor->is_transactions_v2;
}

/* Sources and twins end with the faults, wherever they are.  Only time-outs end their transactions.
 */
static bool ends(struct transactor *transactor)
{
    transactor->has_ended = transactor->reading.actor.pipeline->is_quiet &&
                            (transactor->is_twin || !is_worker(transactor));
    return transactor->has_ended;
}

static void start_anew(struct actor *actor)
{
    struct transactor *transactor = transactor_of(actor);
    transactor->transaction = 0;
    transactor->producer_id = -1;
    transactor->epoch = -1;
    transactor->timeout_ms = 1000 + actor_draw(actor, 6000);
    if (!ends(transactor)) {
        actor_next(actor, transactor_choose_protocol, 0);
    }
}

static void die(struct transactor *transactor)
{
    struct actor *actor = &transactor->reading.actor;
    actor_trace(actor, "dies in transaction %u", transactor->transaction);
    actor_next(actor, start_anew,
               actor_draw(actor, transactor->is_twin ? TWIN_RESTART_MS_MAX : RESTART_MS_MAX));
}

/* ---- The content of a transaction ---- */

/* inputs: NULL for a source. */
static void add_batch(struct transactor *transactor, uint32_t topic, const uint32_t *inputs,
                      uint32_t count)
{
    struct actor *actor = &transactor->reading.actor;
    uint32_t partition = actor_draw(actor, actor->plan->partitions);
    require(transactor->batch_count < TRANSACTOR_BATCHES_MAX);
    transactor->batches[transactor->batch_count++] = (struct transactor_batch){
        .owner = transactor,
        .topic = topic,
        .partition = partition,
        .first_value = ledger_of(transactor)->value_count + 1,
        .count = count,
        .sequence = transactor->sequences[topic][partition],
    };
    transactor->sequences[topic][partition] += (int32_t)count;
    for (uint32_t i = 0; topic != PIPELINE_SCRATCH && i < count; i++) {
        (void)ledger_add(ledger_of(transactor), topic, partition,
                         actor_draw(actor, actor->plan->keys), inputs == NULL ? 0 : inputs[i]);
    }
}

static void open_transaction(struct transactor *transactor, int64_t offset)
{
    struct actor *actor = &transactor->reading.actor;
    transactor->transaction =
        ledger_begin(ledger_of(transactor), transactor->reading.partition, offset);
    transactor->begin_ms = actor_now_ms(actor);
    transactor->batch_count = 0;
    transactor->ends_sent = 0;
    actor_trace(actor, "transaction %u of %s, producer %" PRId64 " epoch %d, protocol %d",
                transactor->transaction, transactor->id->name, transactor->producer_id,
                transactor->epoch, transactor->is_transactions_v2 ? 2 : 1);
    if (world_has(transactor, SWARM_TXN_CHURN) &&
        actor_topic(actor, PIPELINE_SCRATCH)->state == HISTORY_TOPIC_LIVE &&
        actor_whim(actor, 60)) {
        add_batch(transactor, PIPELINE_SCRATCH, NULL, 1);
    }
    actor_next(actor,
               transactor->is_transactions_v2 ? transactor_produce : transactor_add_partitions, 0);
}

static void invent(struct transactor *transactor)
{
    struct actor *actor = &transactor->reading.actor;
    open_transaction(transactor, 0);
    for (uint32_t left = 1 + actor_draw(actor, TRANSACTOR_DRAWN_BATCHES_MAX); left > 0; left--) {
        uint32_t topic = actor_draw(actor, 3) == 0 ? PIPELINE_TABLE : PIPELINE_INPUT;
        add_batch(transactor, topic, NULL, 1 + actor_draw(actor, 2));
    }
}

static void transform(struct actor *actor)
{
    struct transactor *transactor = transactor_of(actor);
    const struct reading *reading = &transactor->reading;
    uint32_t count = reading->value_count;
    int64_t offset = count == 0
                         ? reading->position
                         : ledger_of(transactor)->values[reading->values[count - 1]].offset + 1;
    transactor->positions[reading->partition] = offset;
    transactor->resumed |= 1u << reading->partition;
    if (count == 0) {
        actor_next(actor, begin, 0);
        return;
    }
    uint32_t first = 1 + actor_draw(actor, count);
    open_transaction(transactor, offset);
    add_batch(transactor, PIPELINE_OUTPUT, reading->values, first);
    add_batch(transactor, PIPELINE_TABLE, reading->values, count);
    if (first < count) {
        add_batch(transactor, PIPELINE_OUTPUT, reading->values + first, count - first);
    }
}

static void consume(struct actor *actor)
{
    reading_fetch(&transactor_of(actor)->reading, 0, IDLE_MS, transform);
}

/* Turns to the worker's next partition. */
static void work(struct transactor *transactor)
{
    struct reading *reading = &transactor->reading;
    uint32_t count = reading->actor.plan->partitions;
    uint32_t owned = transactor->partitions;
    if (transactor->member != NULL) {
        if (transactor->identity.changes != transactor->member->identity.changes) {
            transactor->resumed = 0;
        }
        transactor->identity = transactor->member->identity;
        owned = transactor->member->owned & subscriber_topic_bits(PIPELINE_INPUT, count);
    }
    if (owned == 0) {
        actor_next(&reading->actor, begin, IDLE_MS);
        return;
    }
    do {
        reading->partition = (reading->partition + 1) % count;
    } while ((owned >> reading->partition & 1) == 0);
    if ((transactor->resumed >> reading->partition & 1) == 0) {
        reading_resume(reading, consume);
    } else {
        reading->position = transactor->positions[reading->partition];
        actor_next(&reading->actor, consume, 0);
    }
}

static void begin(struct actor *actor)
{
    struct transactor *transactor = transactor_of(actor);
    if (ends(transactor)) {
        return;
    }
    if (is_worker(transactor)) {
        work(transactor);
    } else {
        invent(transactor);
    }
}

/* ---- Its end ---- */

static void give_up(struct transactor *transactor, const struct transactor_batch *batch)
{
    int32_t *sequence = &transactor->sequences[batch->topic][batch->partition];
    if (!transactor_reuses_sequences(transactor)) {
        transactor->is_epoch_spoiled = true;
    } else if (*sequence == batch->sequence + (int32_t)batch->count) {
        *sequence = batch->sequence;
        transactor->has_rewound = true;
    }
}

static void abort_it(struct actor *actor)
{
    struct transactor *transactor = transactor_of(actor);
    for (uint32_t i = transactor->batch_count; i > 0; i--) {
        if (!transactor->batches[i - 1].is_acked) {
            give_up(transactor, &transactor->batches[i - 1]);
        }
    }
    transactor->commits = false;
    transactor->resumed = 0;
    ledger_aborted(ledger_of(transactor), transactor->transaction, "aborted-read",
                   "its producer aborted it");
    actor_next(actor, transactor_end, 0);
}

static void commit_it(struct actor *actor)
{
    struct transactor *transactor = transactor_of(actor);
    if (transactor->id->producer_id == transactor->producer_id &&
        transactor->id->epoch > transactor->epoch) {
        ledger_aborted(ledger_of(transactor), transactor->transaction, "wrong-outcome",
                       "its producer was a zombie");
    }
    transactor->commits = true;
    ledger_ask_commit(ledger_of(transactor), transactor->transaction);
    actor_next(actor, transactor_end, 0);
}

static void begin_epoch(struct transactor *transactor)
{
    struct transactor_id *id = transactor->id;
    if (id->producer_id != transactor->producer_id || id->epoch < transactor->epoch) {
        id->producer_id = transactor->producer_id;
        id->epoch = transactor->epoch;
    }
    if (transactor->epoch > EPOCHS_GRANTED_MAX || transactor->epoch < 0) {
        sim_world_fail(client_world(transactor->reading.actor.client),
                       "epoch-too-high: %s gets epoch %d", id->name, transactor->epoch);
    }
    transactor->is_epoch_spoiled = false;
    transactor->has_rewound = false;
    memset(transactor->sequences, 0, sizeof transactor->sequences);
}

static void initialized(struct transactor *transactor)
{
    struct actor *actor = &transactor->reading.actor;
    if (transactor->producer_id == transactor->id_before &&
        transactor->epoch <= transactor->epoch_before) {
        sim_world_fail(client_world(actor->client), "epoch-twice: %s gets epoch %d after %d",
                       transactor->id->name, transactor->epoch, transactor->epoch_before);
    }
    begin_epoch(transactor);
    transactor->resumed = 0;
    transactor->used_ms = transactor->init_ms;
    /* Only a new producer may find the epochs spent. */
    bool restarts = world_has(transactor, SWARM_EPOCHS) && transactor->epoch < EPOCHS_SPENT_MIN &&
                    actor_whim(actor, 70);
    actor_next(actor, restarts ? start_anew : begin, 0);
}

static void ended(struct transactor *transactor)
{
    struct actor *actor = &transactor->reading.actor;
    actor_trace(actor, "transaction %u is %s", transactor->transaction,
                transactor->commits ? "committed" : "aborted");
    if (transactor->commits) {
        transactor->used_ms = transactor->begin_ms;
        ledger_committed(ledger_of(transactor), transactor->transaction, "wrong-outcome",
                         "its commit is confirmed");
    }
    if (transactor->is_transactions_v2) {
        begin_epoch(transactor);
    }
    transactor->transaction = 0;
    bool bumps = transactor->is_epoch_spoiled || actor_whim(actor, 3);
    uint32_t pause_ms = actor_whim(actor, 60) ? actor_draw(actor, actor->plan->pause_ms) : 0;
    if (actor->plan->id_expiration_ms > 0 && actor_whim(actor, 15)) {
        pause_ms = actor_draw(actor, 2 * actor->plan->id_expiration_ms);
    }
    actor_next(actor, bumps ? transactor_choose_protocol : begin, pause_ms);
}

/* ---- Answers ---- */

/* Goes on inside a transaction, unless a whim intervenes. */
static void advance(struct transactor *transactor, actor_step step)
{
    struct actor *actor = &transactor->reading.actor;
    if (actor_whim(actor, 1)) {
        die(transactor);
    } else if (actor_whim(actor, 7)) {
        actor_next(actor, abort_it, 0);
    } else if (transactor->batches[0].topic == PIPELINE_SCRATCH && actor_whim(actor, 5)) {
        actor->pipeline->founder.is_urged = true;
        actor_next(actor, step, actor_draw(actor, DELETION_MS_MAX));
    } else {
        actor_next(actor, step, actor_whim(actor, 2) ? actor_draw(actor, 5000) : 0);
    }
}

static void succeeded(struct transactor *transactor)
{
    struct actor *actor = &transactor->reading.actor;
    actor_step offsets =
        transactor->is_transactions_v2 ? transactor_commit_offset : transactor_add_offsets;
    switch ((int)actor->api) {
    case CLIENT_API_VERSIONS:
        actor_next(actor, transactor_init, 0);
        break;
    case CLIENT_INIT_PRODUCER_ID:
        initialized(transactor);
        break;
    case CLIENT_ADD_PARTITIONS_TO_TXN:
        advance(transactor, transactor_produce);
        break;
    case CLIENT_PRODUCE:
        advance(transactor, is_worker(transactor) ? offsets : commit_it);
        break;
    case CLIENT_ADD_OFFSETS_TO_TXN:
        advance(transactor, transactor_commit_offset);
        break;
    case CLIENT_TXN_OFFSET_COMMIT:
        advance(transactor, commit_it);
        break;
    case CLIENT_END_TXN:
        ended(transactor);
        break;
    default:
        unreachable_code();
    }
}

/* A new coordinator knows the age of a transaction only by the wall clocks. */
static bool may_be_fenced(const struct transactor *transactor)
{
    const struct actor *actor = &transactor->reading.actor;
    return transactor->id->is_contested ||
           (transactor->is_epoch_spoiled && !transactor->is_transactions_v2) ||
           actor_now_ms(actor) - transactor->begin_ms > transactor->timeout_ms * 3 / 4 ||
           !swarm_has_true_clocks(&actor->pipeline->sim->swarm);
}

/* The transactional id has another producer id, or none, after its expiry or its last epoch. */
static bool may_have_lost_id(const struct transactor *transactor)
{
    const struct actor *actor = &transactor->reading.actor;
    bool may_be_idle = actor_now_ms(actor) - transactor->used_ms + CLOCKS_APART_MS >
                           actor->plan->id_expiration_ms * 3 / 4 ||
                       transactor->id->is_contested ||
                       !swarm_has_true_clocks(&actor->pipeline->sim->swarm);
    return (world_has(transactor, SWARM_ID_EXPIRY) && may_be_idle) ||
           (world_has(transactor, SWARM_EPOCHS) && may_be_fenced(transactor));
}

static void fenced(struct transactor *transactor, int16_t error)
{
    struct actor *actor = &transactor->reading.actor;
    bool has_lost_id = error == WIRE_ERROR_INVALID_PRODUCER_ID_MAPPING;
    if (has_lost_id ? !may_have_lost_id(transactor) : !may_be_fenced(transactor)) {
        sim_world_fail(client_world(actor->client), "%s: %s of %s is answered with %s",
                       has_lost_id ? "expired-early" : "fenced-for-nothing",
                       client_api_name(actor->api), actor->name,
                       wire_error_name((enum wire_error)error));
    }
    if (actor->api == CLIENT_END_TXN && transactor->ends_sent == 1) {
        ledger_aborted(ledger_of(transactor), transactor->transaction, "wrong-outcome",
                       "its only EndTxn was refused");
    }
    if (transactor->transaction != 0 && actor->api != CLIENT_END_TXN && actor_whim(actor, 50)) {
        actor_next(actor, abort_it, 0);
    } else if (transactor->transaction != 0 && actor_whim(actor, 30)) {
        transactor->transaction = 0;
        actor_next(actor, transactor_init, 0); /* KIP-360 */
    } else {
        die(transactor);
    }
}

static void refused(struct transactor *transactor, int16_t error)
{
    struct actor *actor = &transactor->reading.actor;
    switch (error) {
    case WIRE_ERROR_INVALID_PRODUCER_EPOCH:
    case WIRE_ERROR_INVALID_PRODUCER_ID_MAPPING:
    case WIRE_ERROR_INVALID_TXN_STATE:
    case WIRE_ERROR_PRODUCER_FENCED:
    case WIRE_ERROR_TRANSACTION_ABORTABLE:
        fenced(transactor, error);
        break;
    case WIRE_ERROR_UNKNOWN_PRODUCER_ID: /* transactor_calls.c has judged the reason */
        transactor->is_epoch_spoiled = true;
        actor_next(actor, abort_it, 0);
        break;
    case WIRE_ERROR_FENCED_INSTANCE_ID:
    case WIRE_ERROR_GROUP_ID_NOT_FOUND:
    case WIRE_ERROR_ILLEGAL_GENERATION:
    case WIRE_ERROR_STALE_MEMBER_EPOCH:
    case WIRE_ERROR_UNKNOWN_MEMBER_ID:
        if (transactor->member == NULL || actor->api != CLIENT_TXN_OFFSET_COMMIT) {
            actor_reject(actor, error);
        }
        actor_next(actor, abort_it, IDLE_MS);
        break;
    default:
        actor_reject(actor, error);
    }
}

void transactor_answered(struct transactor *transactor, int16_t error)
{
    struct actor *actor = &transactor->reading.actor;
    if (error != WIRE_ERROR_NONE) {
        actor_trace(actor, "%s: %s", client_api_name(actor->api),
                    wire_error_name((enum wire_error)error));
    }
    if (ends(transactor)) {
        return;
    }
    if (error == WIRE_ERROR_NONE) {
        succeeded(transactor);
    } else if (!actor_error_is_temporary(error)) {
        refused(transactor, error);
    } else if (transactor->transaction != 0 && actor->api != CLIENT_END_TXN &&
               actor_whim(actor, 25)) {
        transactor->is_epoch_spoiled |=
            actor->api != CLIENT_PRODUCE || !transactor_reuses_sequences(transactor);
        actor_next(actor, abort_it, 0);
    } else {
        actor_retry(actor);
    }
}

static void lost(struct actor *actor)
{
    struct transactor *transactor = transactor_of(actor);
    actor_trace(actor, "%s has no answer", client_api_name(actor->api));
    transactor->is_epoch_spoiled = true;
    transactor->id->is_contested |= actor->api == CLIENT_INIT_PRODUCER_ID;
}

void transactor_start(struct transactor *transactor, struct pipeline *pipeline, uint32_t number)
{
    struct actor *actor = &transactor->reading.actor;
    actor_start(actor, pipeline, is_worker(transactor) ? "worker" : "source", number, start_anew);
    actor->lost = lost;
    if (transactor->is_twin) {
        transactor->id->is_contested = true;
        actor_next(actor, start_anew, actor_draw(actor, TWIN_RESTART_MS_MAX));
    }
}
