/* SPDX-License-Identifier: Apache-2.0
 *
 * test_migration.c -- classic members in a modern group, and the change of a group's type.
 */
#include "stage.h"
#include "wire/field.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define ALL 0xfu /* the partitions of t0 */

static struct actor *settle(struct stage *stage, int index, enum actor_kind kind,
                            const char *instance_id)
{
    struct actor *actor = actor_start(stage, index, kind);
    actor->instance_id = instance_id;
    stage_play(stage, 15);
    return actor;
}

/* ---- Upgrade ---- */

static void a_classic_member_keeps_reading_through_an_upgrade(void **state)
{
    struct stage *stage = *state;
    struct actor *old = settle(stage, 0, ACTOR_COOPERATIVE, NULL);
    struct actor *young = actor_start(stage, 1, ACTOR_MODERN);
    assert_int_equal(actor_ask(young), WIRE_ERROR_NONE);
    assert_int_equal(young->epoch, old->epoch + 1);
    stage_fail_over(stage, 0, STAGE_COMPACTED_LOG);
    for (int i = 0; i < 10; i++) {
        stage_play(stage, 1);
        assert_int_not_equal(old->owned, 0);
        assert_int_equal(old->owned & young->owned, 0);
    }
    assert_int_equal(__builtin_popcountll(young->owned), 2);
    assert_int_equal(old->join.leader.length, 0);
    assert_string_equal(stage_modern_view(stage).state, "Stable");
}

static void an_upgrade_respects_a_cooperative_revocation(void **state)
{
    struct stage *stage = *state;
    struct actor *old = settle(stage, 0, ACTOR_COOPERATIVE, NULL);
    (void)actor_start(stage, 1, ACTOR_COOPERATIVE);
    for (int i = 0; i < 10 && old->assigned == ALL; i++) {
        stage_play(stage, 1);
    }
    assert_true(old->owned == ALL && old->assigned != ALL);
    struct actor *young = actor_start(stage, 2, ACTOR_MODERN);
    assert_int_equal(actor_ask(young), WIRE_ERROR_NONE);
    assert_int_equal(young->owned, 0);
}

static void policy_and_custom_assignors_forbid_an_upgrade(void **state)
{
    struct stage *stage = *state;
    stage->settings.may_upgrade = false;
    struct actor *old = settle(stage, 0, ACTOR_EAGER, NULL);
    struct actor *young = settle(stage, 1, ACTOR_MODERN, NULL);
    assert_int_equal(young->error, WIRE_ERROR_GROUP_ID_NOT_FOUND);
    old->has_user_data = true;
    old->phase = ACTOR_JOINING;
    stage_play(stage, 3);
    stage->settings.may_upgrade = true;
    assert_int_equal(actor_ask(young), WIRE_ERROR_GROUP_ID_NOT_FOUND);
    assert_int_equal(actor_ask(old), WIRE_ERROR_NONE);
    stage->settings.may_upgrade = false;
    actor_close(old);
    assert_int_equal(actor_ask(young), WIRE_ERROR_NONE); /* an empty group may always change */
}

static void an_empty_group_continues_its_epochs(void **state)
{
    struct stage *stage = *state;
    int32_t epoch = 0;
    for (int i = 0; i < 6; i++) {
        struct actor *actor = settle(stage, 0, i % 2 == 0 ? ACTOR_MODERN : ACTOR_EAGER, NULL);
        assert_true(actor->epoch > epoch);
        epoch = actor->epoch;
        actor_close(actor);
        stage_finish_writes(stage);
        if (i >= 2) {
            stage_fail_over(stage, 0, STAGE_COMPACTED_LOG);
        }
    }
}

static enum wire_error send_join(struct actor *actor)
{
    consumer_join(actor->stage->table, &actor->join);
    stage_finish_writes(actor->stage);
    return actor->error;
}

static void other_applications_share_no_group_with_modern_consumers(void **state)
{
    struct stage *stage = *state;
    struct actor *young = settle(stage, 0, ACTOR_MODERN, NULL);
    struct actor *worker = actor_start(stage, 1, ACTOR_EAGER);
    worker->instance_id = "worker";
    actor_prepare_join(worker)->protocol_type = wire_string_from("connect");
    assert_int_equal(send_join(worker), WIRE_ERROR_INCONSISTENT_GROUP_PROTOCOL);
    actor_close(young);
    stage_finish_writes(stage);
    actor_prepare_join(worker)->protocol_type = wire_string_from("connect");
    assert_int_equal(send_join(worker), WIRE_ERROR_NONE);
    assert_int_equal(actor_ask(actor_start(stage, 0, ACTOR_MODERN)), WIRE_ERROR_GROUP_ID_NOT_FOUND);
}

static void a_consumer_without_room_does_not_upgrade_the_group(void **state)
{
    struct stage *stage = *state;
    struct actor *old = settle(stage, 0, ACTOR_EAGER, "anna");
    struct actor *young = actor_start(stage, 1, ACTOR_MODERN);
    stage->settings.members_max = 1;
    assert_int_equal(actor_ask(young), WIRE_ERROR_GROUP_MAX_SIZE_REACHED);
    assert_int_equal(actor_ask(old), WIRE_ERROR_NONE);
    young->instance_id = "anna";
    assert_int_equal(actor_ask(young), WIRE_ERROR_NONE);
}

static void claims_beyond_a_batch_forbid_an_upgrade(void **state)
{
    enum { CLAIMS = STAGE_BATCH_BYTES / 10 };
    struct stage *stage = *state;
    struct actor *old = settle(stage, 0, ACTOR_COOPERATIVE, NULL);
    struct wire_writer writer;
    wire_writer_init(&writer, 128);
    wire_write_int16(&writer, 1);
    wire_write_int32(&writer, 0);  /* topics */
    wire_write_int32(&writer, -1); /* user data */
    wire_write_int32(&writer, 1);
    wire_write_string(&writer, false, false, wire_string_from("t0"));
    wire_write_int32(&writer, CLAIMS);
    for (int32_t i = 0; i < CLAIMS; i++) {
        wire_write_int32(&writer, i);
    }
    (void)actor_prepare_join(old);
    old->protocol.metadata =
        (struct wire_bytes){writer.buf->data, (int32_t)wire_writer_length(&writer)};
    assert_int_equal(send_join(old), WIRE_ERROR_NONE);
    wire_writer_free(&writer);
    assert_int_equal(actor_ask(actor_start(stage, 1, ACTOR_MODERN)), WIRE_ERROR_GROUP_ID_NOT_FOUND);
    assert_false(stage_view(stage).type == CONSUMER_TYPE_CONSUMER);
}

/* ---- Classic members of a modern group ---- */

static void a_classic_join_must_be_readable_and_fit(void **state)
{
    struct stage *stage = *state;
    (void)settle(stage, 0, ACTOR_MODERN, NULL);
    (void)settle(stage, 1, ACTOR_EAGER, NULL);
    struct actor *old = actor_start(stage, 2, ACTOR_EAGER);
    (void)actor_prepare_join(old);
    old->protocol.name = wire_string_from("other");
    assert_int_equal(send_join(old), WIRE_ERROR_INCONSISTENT_GROUP_PROTOCOL);
    (void)actor_prepare_join(old);
    old->protocol.metadata.length = 7;
    assert_int_equal(send_join(old), WIRE_ERROR_INCONSISTENT_GROUP_PROTOCOL);
    static const uint8_t huge[STAGE_BATCH_BYTES / 2] = {0xff}; /* is not even decoded */
    (void)actor_prepare_join(old);
    old->protocol.metadata = (struct wire_bytes){huge, sizeof huge};
    assert_int_equal(send_join(old), WIRE_ERROR_GROUP_MAX_SIZE_REACHED);
    stage->settings.members_max = 2;
    assert_int_equal(actor_ask(old), WIRE_ERROR_GROUP_MAX_SIZE_REACHED);
}

static void a_classic_member_that_does_not_join_again_is_removed(void **state)
{
    struct stage *stage = *state;
    struct actor *old = settle(stage, 1, ACTOR_EAGER, NULL);
    struct actor *young = actor_start(stage, 0, ACTOR_MODERN);
    for (int ms = 0; ms <= STAGE_REBALANCE_MS; ms += 1000) {
        assert_int_equal(young->owned, 0);
        old->phase = ACTOR_BEATING;
        stage_play(stage, 1);
    }
    assert_int_equal(old->error, WIRE_ERROR_UNKNOWN_MEMBER_ID);
    assert_int_equal(young->owned, ALL);
}

static void a_static_member_changes_its_protocol_and_keeps_its_partitions(void **state)
{
    struct stage *stage = *state;
    struct actor *old = settle(stage, 0, ACTOR_EAGER, "anna");
    (void)settle(stage, 1, ACTOR_EAGER, "bert");
    struct actor *young = actor_start(stage, 2, ACTOR_MODERN);
    young->instance_id = "anna";
    assert_int_equal(actor_ask(young), WIRE_ERROR_NONE);
    assert_int_equal(young->owned, old->owned);
    assert_int_equal(actor_ask(old), WIRE_ERROR_FENCED_INSTANCE_ID);
}

/* ---- A coordinator whose metadata lacks a topic ---- */

static void catch_up(struct stage *stage, const struct actor *old, struct actor *young)
{
    stage_hide_topics(stage, 0);
    assert_int_equal(actor_ask(young), WIRE_ERROR_NONE);
    for (int i = 0; i < 15; i++) {
        assert_int_equal(old->owned & young->owned, 0);
        stage_play(stage, 1);
    }
    assert_int_equal(old->owned ^ young->owned, ALL);
    assert_int_equal(__builtin_popcountll(young->owned), 2);
}

static void an_upgrade_keeps_the_partitions_of_an_unknown_topic(void **state)
{
    struct stage *stage = *state;
    struct actor *old = settle(stage, 0, ACTOR_EAGER, NULL);
    struct actor *young = actor_start(stage, 1, ACTOR_MODERN);
    stage_hide_topics(stage, 1);
    assert_int_equal(actor_ask(young), WIRE_ERROR_NONE);
    actor_close(young); /* a downgrade would forget them */
    young = actor_start(stage, 2, ACTOR_MODERN);
    assert_int_equal(actor_ask(young), WIRE_ERROR_NONE);
    stage_fail_over(stage, 0, STAGE_COMPACTED_LOG);
    catch_up(stage, old, young);
}

static void a_join_keeps_the_partitions_of_an_unknown_topic(void **state)
{
    struct stage *stage = *state;
    struct actor *old = settle(stage, 0, ACTOR_COOPERATIVE, NULL);
    struct actor *young = actor_start(stage, 1, ACTOR_MODERN);
    assert_int_equal(actor_ask(young), WIRE_ERROR_NONE);
    stage_fail_over(stage, 0, STAGE_APPLIED);
    stage_hide_topics(stage, 1);
    assert_int_equal(actor_ask(old), WIRE_ERROR_REBALANCE_IN_PROGRESS);
    assert_int_equal(actor_ask(old), WIRE_ERROR_NONE);
    catch_up(stage, old, young);
}

static void a_sync_without_an_unknown_topic_is_not_the_last(void **state)
{
    struct stage *stage = *state;
    struct actor *old = settle(stage, 0, ACTOR_EAGER, NULL);
    struct actor *young = settle(stage, 1, ACTOR_MODERN, NULL);
    old->phase = ACTOR_JOINING;
    assert_int_equal(actor_ask(old), WIRE_ERROR_NONE);
    stage_fail_over(stage, 0, STAGE_APPLIED);
    stage_hide_topics(stage, 1);
    assert_int_equal(actor_ask(old), WIRE_ERROR_NONE);
    catch_up(stage, old, young);
}

/* ---- Downgrade ---- */

static void the_next_coordinator_finishes_a_downgrade(void **state)
{
    struct stage *stage = *state;
    struct actor *old = settle(stage, 0, ACTOR_COOPERATIVE, NULL);
    actor_close(settle(stage, 1, ACTOR_MODERN, NULL));
    stage_fail_over(stage, 1, STAGE_COMPACTED_LOG);
    assert_false(stage_view(stage).type == CONSUMER_TYPE_CONSUMER);
    assert_int_equal(actor_ask(old), WIRE_ERROR_REBALANCE_IN_PROGRESS);
    stage_play(stage, 3);
    assert_int_equal(old->owned, ALL);
}

static void a_downgrade_repeats_no_epoch(void **state)
{
    struct stage *stage = *state;
    struct actor *old = settle(stage, 0, ACTOR_EAGER, NULL);
    struct actor *young = actor_start(stage, 1, ACTOR_MODERN);
    assert_int_equal(actor_ask(young), WIRE_ERROR_NONE);
    int32_t epoch = young->epoch;
    actor_close(young); /* before the classic member has heard of that epoch */
    stage_play(stage, 15);
    assert_false(stage_view(stage).type == CONSUMER_TYPE_CONSUMER);
    assert_true(old->epoch > epoch);
}

static void a_static_member_that_restarts_during_a_downgrade_is_not_fenced(void **state)
{
    struct stage *stage = *state;
    (void)settle(stage, 0, ACTOR_EAGER, "anna");
    actor_close(settle(stage, 1, ACTOR_MODERN, NULL));
    struct actor *again = actor_start(stage, 0, ACTOR_EAGER);
    again->instance_id = "anna";
    assert_int_equal(actor_ask(again), WIRE_ERROR_NONE);
    stage_fail_over(stage, 0, STAGE_APPLIED);
    stage_play(stage, 5);
    assert_int_equal(again->owned, ALL);
}

static void a_classic_generation_outlasts_the_slow_write_of_the_one_before(void **state)
{
    struct stage *stage = *state;
    struct actor *old = settle(stage, 0, ACTOR_EAGER, NULL);
    struct actor *other = settle(stage, 1, ACTOR_EAGER, NULL);
    old->phase = other->phase = ACTOR_JOINING;
    actor_send(old);
    actor_send(other);
    actor_send(old);
    actor_close(other);
    actor_send(old);
    assert_int_equal(actor_ask(old), WIRE_ERROR_NONE);
    assert_int_equal(old->owned, ALL);
}

static void many_members_leave_with_one_look_at_the_topics(void **state)
{
    struct stage *stage = *state;
    for (int i = 0; i < STAGE_ACTORS; i++) {
        actor_start(stage, i, ACTOR_MODERN);
    }
    stage_play(stage, 10);
    stage->topics_found = 0;
    for (int i = 0; i < STAGE_ACTORS - 1; i++) {
        assert_int_equal(consumer_leave(stage->table, wire_string_from(STAGE_GROUP),
                                        wire_string_from(stage->actors[i].id),
                                        wire_string_from(NULL)),
                         WIRE_ERROR_NONE);
        actor_crash(&stage->actors[i]);
    }
    assert_int_equal(stage->topics_found, 1);
    stage_finish_writes(stage);
    stage_fail_over(stage, 0, STAGE_APPLIED);
    stage_play(stage, 5);
    assert_int_equal(stage->actors[STAGE_ACTORS - 1].owned, stage_partitions(stage, 1));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        stage_test(a_classic_member_keeps_reading_through_an_upgrade),
        stage_test(an_upgrade_respects_a_cooperative_revocation),
        stage_test(an_empty_group_continues_its_epochs),
        stage_test(policy_and_custom_assignors_forbid_an_upgrade),
        stage_test(other_applications_share_no_group_with_modern_consumers),
        stage_test(a_consumer_without_room_does_not_upgrade_the_group),
        stage_test(claims_beyond_a_batch_forbid_an_upgrade),
        stage_test(a_classic_join_must_be_readable_and_fit),
        stage_test(a_classic_member_that_does_not_join_again_is_removed),
        stage_test(a_static_member_changes_its_protocol_and_keeps_its_partitions),
        stage_test(an_upgrade_keeps_the_partitions_of_an_unknown_topic),
        stage_test(a_join_keeps_the_partitions_of_an_unknown_topic),
        stage_test(a_sync_without_an_unknown_topic_is_not_the_last),
        stage_test(a_downgrade_repeats_no_epoch),
        stage_test(the_next_coordinator_finishes_a_downgrade),
        stage_test(a_static_member_that_restarts_during_a_downgrade_is_not_fenced),
        stage_test(a_classic_generation_outlasts_the_slow_write_of_the_one_before),
        stage_test(many_members_leave_with_one_look_at_the_topics),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
