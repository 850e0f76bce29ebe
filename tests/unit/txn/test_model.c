/* SPDX-License-Identifier: Apache-2.0
 *
 * test_model.c -- runs seeded histories of one transactional id: rival producers, late and repeated
 * requests, a slow log, timeouts, expiry and changes of leader.
 *
 * The rules:
 * - A marker reaches every partition that a producer was allowed to write to.
 * - In transactions v2 an epoch has one outcome, in all answers and markers.
 * - A fenced producer never succeeds again.
 * - Every request is answered, and every transaction ends.
 * - Markers follow a committed decision, and replicas are equal (harness.c).
 */
#include "harness.h"

#include "base/prng.h"

enum { SEEDS = 600, STEPS = 600, SLOTS = 6, TOPICS = 3, PARTITIONS = 3, PRODUCER_IDS = 128 };

struct slot {
    struct harness_request asked;
    bool is_busy;
    bool is_fenced; /* when the request was submitted */
};

struct model {
    struct harness harness;
    struct prng prng;
    uint64_t seed;
    struct slot slots[SLOTS];
    struct txn_producer granted[STEPS + 1];
    size_t granted_count;
    int16_t fenced_below[PRODUCER_IDS];
    bool awaits_marker[TOPICS][PARTITIONS];
    uint8_t outcomes[PRODUCER_IDS][2 * STEPS]; /* by epoch; a bit for commit and one for abort */
    uint32_t commits;
};

static void demand(const struct model *model, bool holds, const char *rule)
{
    if (!holds) {
        fail_msg("seed %d: %s", (int)model->seed, rule);
    }
}

static void note_outcome(struct model *model, int64_t producer_id, int epoch, bool commits)
{
    model->outcomes[producer_id][epoch] |= commits ? 1 : 2;
    demand(model, model->outcomes[producer_id][epoch] != 3, "an epoch has two outcomes");
}

static void take_success(struct model *model, const struct slot *slot)
{
    const struct txn_request *request = &slot->asked.request;
    const struct txn_partition *partition = &slot->asked.partition;
    bool was_expired = request->kind == TXN_INIT && request->granted.id != request->producer.id;
    demand(model, !slot->is_fenced || was_expired, "a fenced producer has succeeded");
    if (request->kind == TXN_ADD || request->kind == TXN_VERIFY) {
        model->awaits_marker[partition->topic.length - 1][partition->index] |=
            !partition->is_missing;
        return;
    }
    demand(model, request->granted.id < PRODUCER_IDS, "the model is too small");
    model->granted[model->granted_count++] = request->granted;
    if (request->kind != TXN_INIT && request->is_transactions_v2) {
        note_outcome(model, request->producer.id, request->producer.epoch,
                     request->kind == TXN_COMMIT);
    }
    int16_t *fence = &model->fenced_below[request->granted.id];
    if (request->producer.id < 0 && request->granted.epoch > *fence) {
        *fence = request->granted.epoch;
    }
}

static void take_answers(struct model *model)
{
    for (struct slot *slot = model->slots; slot < model->slots + SLOTS; slot++) {
        if (slot->is_busy && slot->asked.is_answered) {
            slot->is_busy = false;
            if (slot->asked.request.error == WIRE_ERROR_NONE) {
                take_success(model, slot);
            }
        }
    }
}

static void send_request(struct model *model)
{
    static const enum txn_request_kind kinds[] = {TXN_INIT,   TXN_ADD,    TXN_ADD,    TXN_ADD,
                                                  TXN_VERIFY, TXN_COMMIT, TXN_COMMIT, TXN_ABORT};
    struct prng *prng = &model->prng;
    struct slot *slot = &model->slots[prng_below(prng, SLOTS)];
    if (slot->is_busy) {
        return;
    }
    enum txn_request_kind kind = kinds[prng_below(prng, sizeof kinds / sizeof kinds[0])];
    size_t age = prng_below(prng, 3) == 0 ? prng_below(prng, 4) : 0;
    bool is_new = age >= model->granted_count || (kind == TXN_INIT && prng_below(prng, 2) == 0);
    struct txn_producer producer =
        is_new ? HARNESS_NOBODY : model->granted[model->granted_count - 1 - age];
    harness_prepare(&model->harness, &slot->asked, kind, producer);
    slot->asked.request.is_transactions_v2 = prng_below(prng, 2) < model->seed % 3;
    slot->asked.partition.topic.length = 1 + (int32_t)prng_below(prng, TOPICS);
    slot->asked.partition.index = (int32_t)prng_below(prng, PARTITIONS);
    slot->is_busy = true;
    slot->is_fenced = !is_new && producer.epoch < model->fenced_below[producer.id];
    txn_table_submit(model->harness.table, &slot->asked.request);
}

static void deliver_markers(struct model *model)
{
    const txn_state *state = model->harness.ending;
    if (state == NULL) {
        return;
    }
    bool commits = state->transaction_status == TXN_PREPARE_COMMIT;
    model->commits += commits;
    if (state->client_transaction_version == TXN_VERSION_BUMPED) {
        note_outcome(model, state->producer_id, state->producer_epoch - 1, commits);
    }
    for (int32_t i = 0; i < state->transaction_partitions_count; i++) {
        const txn_topic *topic = &state->transaction_partitions[i];
        for (int32_t j = 0; j < topic->partition_ids_count; j++) {
            model->awaits_marker[topic->topic.length - 1][topic->partition_ids[j]] = false;
        }
    }
    for (int i = 0; i < TOPICS * PARTITIONS; i++) {
        demand(model, !model->awaits_marker[i / PARTITIONS][i % PARTITIONS], "a marker is missing");
    }
    harness_deliver_markers(&model->harness);
}

static void step(struct model *model)
{
    static const int64_t pauses_ms[] = {TXN_HOLD_MS, HARNESS_TIMEOUT_MS / 2, HARNESS_TIMEOUT_MS,
                                        HARNESS_EXPIRATION_MS};
    uint64_t choice = prng_below(&model->prng, 100);
    if (choice < 40) {
        send_request(model);
    } else if (choice < 62) {
        model->harness.refuses_appends = choice < 42;
        harness_pass(&model->harness, 10);
    } else if (choice < 84) {
        harness_commit_one(&model->harness);
    } else if (choice < 95) {
        deliver_markers(model);
    } else if (choice < 98) {
        harness_fail_over(&model->harness);
    } else {
        harness_pass(&model->harness, pauses_ms[prng_below(&model->prng, 4)]);
    }
    take_answers(model);
}

static void come_to_rest(struct model *model)
{
    model->harness.refuses_appends = false;
    for (int round = 0; round < 4; round++) {
        harness_pass(&model->harness, HARNESS_TIMEOUT_MS);
        harness_flush(&model->harness);
        take_answers(model);
        deliver_markers(model);
    }
    struct txn_counts counts = txn_table_counts(model->harness.table);
    demand(model, counts.open == 0 && counts.ending == 0, "a transaction never ends");
    for (int i = 0; i < SLOTS; i++) {
        demand(model, !model->slots[i].is_busy, "a request is never answered");
    }
    for (int i = 0; i < TOPICS * PARTITIONS; i++) {
        demand(model, !model->awaits_marker[i / PARTITIONS][i % PARTITIONS], "a partition hangs");
    }
}

static void every_history_keeps_the_rules(void **state)
{
    (void)state;
    static struct model model;
    uint32_t commits = 0;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        model = (struct model){.seed = seed};
        prng_init(&model.prng, seed);
        harness_open(&model.harness, 1u << 20);
        for (int i = 0; i < STEPS; i++) {
            step(&model);
        }
        come_to_rest(&model);
        harness_close(&model.harness);
        commits += model.commits;
    }
    assert_true(commits > SEEDS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(every_history_keeps_the_rules)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
