/* SPDX-License-Identifier: Apache-2.0
 *
 * test_metadata_proof.c -- a new coordinator over a controller whose answers the test gives.
 */
#include "broker/coordinator/metadata_proof.h"
#include "broker/state/broker_shard.h"
#include "cluster/metadata.h"
#include "consumer/doubt.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct cluster_metadata metadata;
static struct broker_shard shard;
static struct metadata_proof proof;
static bool knows_all_topics;

bool consumer_table_knows_all_topics(const struct consumer_table *table)
{
    (void)table;
    return knows_all_topics;
}

void producer_ids_await_block(struct broker_shard *asking, struct producer_id_wait *wait)
{
    list_append(&asking->producer_ids.waiting, &wait->node);
    asking->producer_ids.is_fetching = true;
}

static void answer(int64_t producer_id)
{
    assert_ptr_equal(list_take_first(&shard.producer_ids.waiting), &proof.wait.node);
    shard.producer_ids.is_fetching = false;
    proof.wait.done(&proof.wait, producer_id);
}

static bool holds_after_tick(void)
{
    metadata_proof_advance(&proof, &shard, NULL);
    return metadata_proof_holds(&proof, &shard);
}

static int set_up(void **state)
{
    (void)state;
    shard = (struct broker_shard){.metadata = &metadata, .metadata_is_loaded = true};
    proof = (struct metadata_proof){0};
    metadata.next_producer_id = 1000;
    list_init(&shard.producer_ids.waiting);
    knows_all_topics = false;
    return 0;
}

static void known_topics_are_proof_until_the_metadata_is_loaded_again(void **state)
{
    (void)state;
    knows_all_topics = true;
    assert_true(holds_after_tick());
    knows_all_topics = false;
    assert_true(holds_after_tick());
    assert_false(shard.producer_ids.is_fetching);
    shard.metadata_loaded_ns++;
    assert_false(metadata_proof_holds(&proof, &shard));
    assert_false(holds_after_tick());
}

static void the_record_must_be_committed_and_applied(void **state)
{
    (void)state;
    assert_false(holds_after_tick());
    answer(-1);
    assert_false(holds_after_tick());
    answer(1000);
    assert_false(holds_after_tick());
    metadata.next_producer_id = 2000;
    assert_true(holds_after_tick());
}

static void a_request_of_an_earlier_term_proves_nothing(void **state)
{
    (void)state;
    assert_false(holds_after_tick());
    metadata_proof_drop(&proof);
    assert_true(list_is_empty(&shard.producer_ids.waiting));
    assert_false(holds_after_tick());
    answer(0);
    assert_false(holds_after_tick());
    answer(1000);
    metadata.next_producer_id = 2000;
    assert_true(holds_after_tick());
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(known_topics_are_proof_until_the_metadata_is_loaded_again, set_up),
        cmocka_unit_test_setup(the_record_must_be_committed_and_applied, set_up),
        cmocka_unit_test_setup(a_request_of_an_earlier_term_proves_nothing, set_up),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
