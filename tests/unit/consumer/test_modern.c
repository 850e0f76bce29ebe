/* SPDX-License-Identifier: Apache-2.0
 *
 * test_modern.c -- the consumer protocol (KIP-848), step by step.
 */
#include "stage.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define ALL 0xfu /* the partitions of t0 */

static struct actor *join(struct stage *stage, int index, const char *instance_id)
{
    struct actor *actor = actor_start(stage, index, ACTOR_MODERN);
    actor->instance_id = instance_id;
    (void)actor_ask(actor);
    return actor;
}

static enum wire_error send_prepared(struct actor *actor)
{
    modern_heartbeat(actor->stage->table, &actor->heartbeat);
    stage_finish_writes(actor->stage);
    return actor->error;
}

/* Commits for the lowest of the partitions. */
static enum wire_error commit(const struct actor *actor, int32_t epoch, uint64_t partitions)
{
    const struct consumer_commit request = {.member_id = wire_string_from(actor->id),
                                            .generation = epoch,
                                            .knows_missing_groups = true};
    return stage_commit(actor->stage, request, __builtin_ctzll(partitions));
}

static struct consumer_stats stats_of(const struct stage *stage)
{
    struct consumer_stats stats;
    consumer_table_stats(stage->table, &stats);
    return stats;
}

/* ---- Assignors on another thread ---- */

static void a_late_target_belongs_to_the_epoch_of_its_job(void **state)
{
    struct stage *stage = *state;
    stage->delays_jobs = true;
    struct actor *anna = join(stage, 0, "pod");
    struct actor *bert = join(stage, 1, NULL);
    assert_int_equal(anna->error, WIRE_ERROR_NONE);
    assert_int_equal(anna->owned, 0);
    assert_int_equal(anna->heartbeat.interval_ms, 500);
    actor_close(anna);
    stage_finish_writes(stage);
    anna = join(stage, 0, "pod");
    stage_finish_job(stage);
    assert_int_equal(actor_ask(anna), WIRE_ERROR_NONE);
    assert_int_equal(anna->epoch, 2);
    assert_int_equal(anna->owned, ALL);
    stage_play(stage, 5);
    assert_int_equal(__builtin_popcountll(bert->owned), 2);
    assert_string_equal(stage_view(stage).state, "Stable");
}

static void a_job_outlives_its_group_without_effect(void **state)
{
    struct stage *stage = *state;
    stage->delays_jobs = true;
    actor_close(join(stage, 0, NULL));
    stage_finish_writes(stage);
    stage_finish_job(stage);
    struct actor *bert = join(stage, 1, NULL);
    assert_int_equal(stage_modern_view(stage).assignment_epoch, 3);
    stage_fail_over(stage, 0, STAGE_APPLIED);
    stage_play(stage, 3);
    assert_int_equal(bert->owned, ALL);
}

/* ---- Reconciliation ---- */

static void a_partition_moves_only_after_its_owner_has_let_go(void **state)
{
    struct stage *stage = *state;
    struct actor *anna = join(stage, 0, NULL);
    assert_int_equal(anna->epoch, 2);
    assert_int_equal(anna->owned, ALL);
    struct actor *bert = join(stage, 1, NULL);
    assert_int_equal(bert->epoch, 3);
    assert_int_equal(bert->heartbeat.interval_ms, 500);
    for (int i = 0; i < 3; i++) {
        assert_int_equal(actor_ask(anna), WIRE_ERROR_NONE);
        assert_int_equal(actor_ask(bert), WIRE_ERROR_NONE);
        assert_int_equal(anna->epoch, 2);
        assert_int_equal(bert->owned, 0);
    }
    assert_string_equal(stage_view(stage).state, "Reconciling");
    assert_int_equal(stage_mask(&stage_modern_view(stage).members[0].assignment), ALL);
    actor_revoke(anna);
    assert_int_equal(actor_ask(anna), WIRE_ERROR_NONE);
    assert_int_equal(actor_ask(bert), WIRE_ERROR_NONE);
    assert_int_equal(anna->epoch, 3);
    assert_int_equal(__builtin_popcountll(bert->owned), 2);
    assert_int_equal(anna->owned ^ bert->owned, ALL);
    assert_int_equal(bert->heartbeat.interval_ms, 5000);
    assert_string_equal(stage_view(stage).state, "Stable");
}

static void answers_wait_for_the_log_and_share_its_writes(void **state)
{
    struct stage *stage = *state;
    for (int i = 0; i < STAGE_ACTORS; i++) {
        actor_send(actor_start(stage, i, ACTOR_MODERN));
    }
    assert_true(stage->actors[0].is_waiting);
    stage_finish_write(stage);
    assert_false(stage->actors[0].is_waiting);
    assert_true(stage->actors[1].is_waiting);
    stage_finish_writes(stage);
    assert_int_equal(stage->log_count, 2);
}

static void a_refused_write_is_part_of_the_next(void **state)
{
    struct stage *stage = *state;
    stage->refuses_appends = true;
    struct actor *anna = join(stage, 0, NULL);
    assert_int_equal(anna->error, WIRE_ERROR_COORDINATOR_NOT_AVAILABLE);
    stage->refuses_appends = false;
    assert_int_equal(actor_ask(anna), WIRE_ERROR_NONE);
    stage_fail_over(stage, 0, STAGE_SNAPSHOT);
    assert_int_equal(actor_ask(anna), WIRE_ERROR_NONE);
    assert_int_equal(anna->owned, ALL);
}

static void a_member_survives_many_lost_answers(void **state)
{
    struct stage *stage = *state;
    struct actor *anna = join(stage, 0, NULL);
    for (int32_t count = 5; count <= 8; count++) {
        stage_set_topic(stage, 0, count);
        anna->loses_answer = count < 8;
        (void)actor_ask(anna);
    }
    assert_int_equal(anna->owned, 0xff);
}

static void a_wrong_epoch_is_fenced(void **state)
{
    struct stage *stage = *state;
    struct actor *anna = join(stage, 0, NULL);
    (void)join(stage, 1, NULL);
    stage_play(stage, 3);
    for (int32_t epoch = 1; epoch <= 4; epoch += epoch) {
        anna->epoch = epoch;
        anna->owned =
            epoch == 2 ? ALL : 0; /* the previous epoch is wrong only with foreign partitions */
        assert_int_equal(actor_ask(anna), WIRE_ERROR_FENCED_MEMBER_EPOCH);
    }
    assert_int_equal(actor_ask(anna), WIRE_ERROR_NONE);
    assert_int_equal(anna->epoch, 3);
}

static void targets_keep_their_interval_but_unsubscribing_does_not_wait(void **state)
{
    struct stage *stage = *state;
    stage->settings.assignment_interval_ms = 1000;
    struct actor *anna = join(stage, 0, NULL);
    struct actor *bert = join(stage, 1, NULL);
    actor_subscribe(anna, 0, NULL);
    assert_int_equal(actor_ask(anna), WIRE_ERROR_NONE);
    assert_int_equal(anna->assigned, 0);
    assert_string_equal(stage_view(stage).state, "Assigning");
    stage_play(stage, 1);
    assert_int_equal(bert->owned, ALL);
    assert_int_equal(stats_of(stage).rebalances, 2);
}

/* ---- Time ---- */

static void a_silent_member_goes_at_the_end_of_its_session(void **state)
{
    struct stage *stage = *state;
    struct actor *anna = join(stage, 0, NULL);
    stage_pass(stage, STAGE_SESSION_MS - 1);
    assert_string_equal(stage_view(stage).state, "Stable");
    stage_pass(stage, 1);
    assert_string_equal(stage_view(stage).state, "Empty");
    assert_int_equal(actor_ask(anna), WIRE_ERROR_UNKNOWN_MEMBER_ID);
    assert_int_equal(commit(anna, 2, ALL), WIRE_ERROR_UNKNOWN_MEMBER_ID);
}

static void a_member_that_does_not_let_go_is_removed_also_by_the_next_coordinator(void **state)
{
    struct stage *stage = *state;
    struct actor *anna = join(stage, 0, NULL);
    struct actor *bert = join(stage, 1, NULL);
    assert_int_equal(actor_ask(anna), WIRE_ERROR_NONE);
    stage_fail_over(stage, 0, STAGE_COMPACTED_LOG);
    for (int ms = 0; ms < STAGE_REBALANCE_MS; ms += 5000) {
        assert_int_equal(actor_ask(anna), WIRE_ERROR_NONE);
        assert_int_equal(actor_ask(bert), WIRE_ERROR_NONE);
        assert_int_equal(bert->owned, 0);
        stage_pass(stage, 5000);
    }
    assert_int_equal(actor_ask(anna), WIRE_ERROR_UNKNOWN_MEMBER_ID);
    assert_int_equal(actor_ask(bert), WIRE_ERROR_NONE);
    assert_int_equal(bert->owned, ALL);
}

static void a_coordinator_without_metadata_judges_nobody(void **state)
{
    struct stage *stage = *state;
    struct actor *anna = join(stage, 0, NULL);
    stage->metadata_version = 0;
    stage->partition_counts[0] = 0;
    stage_fail_over(stage, 0, STAGE_SNAPSHOT);
    stage_play(stage, 100);
    assert_int_equal(anna->error, WIRE_ERROR_COORDINATOR_LOAD_IN_PROGRESS);
    stage_set_topic(stage, 0, 4);
    stage_play(stage, 1);
    assert_int_equal(anna->error, WIRE_ERROR_NONE);
    assert_int_equal(anna->epoch, 2);
}

/* ---- Static members ---- */

static void a_static_member_gets_its_partitions_back_without_a_rebalance(void **state)
{
    struct stage *stage = *state;
    struct actor *anna = join(stage, 0, "anna");
    struct actor *bert = join(stage, 1, NULL);
    stage_play(stage, 3);
    uint64_t owned = anna->owned;
    struct actor *next = join(stage, 2, "anna");
    assert_int_equal(next->error, WIRE_ERROR_UNRELEASED_INSTANCE_ID);
    actor_close(anna);
    stage_fail_over(stage, 1, STAGE_COMPACTED_LOG);
    stage_play(stage, 3);
    assert_int_equal(next->owned, owned);
    assert_int_equal(bert->epoch, 3);
    anna->epoch = 3;
    assert_int_equal(actor_ask(anna), WIRE_ERROR_FENCED_INSTANCE_ID);
    assert_int_equal(consumer_leave(stage->table, wire_string_from(STAGE_GROUP),
                                    wire_string_from(""), wire_string_from("anna")),
                     WIRE_ERROR_NONE);
    assert_int_equal(actor_ask(next), WIRE_ERROR_UNKNOWN_MEMBER_ID);
}

static void a_member_id_belongs_to_one_instance(void **state)
{
    struct stage *stage = *state;
    struct actor *anna = join(stage, 0, "anna");
    anna->instance_id = "other";
    assert_int_equal(actor_ask(anna), WIRE_ERROR_UNKNOWN_MEMBER_ID);
    assert_int_equal(actor_ask(anna), WIRE_ERROR_NONE);
    assert_int_equal(anna->owned, ALL);
    assert_int_equal(stats_of(stage).members, 1);
}

/* ---- Topics ---- */

static void only_subscribed_topics_raise_the_epoch(void **state)
{
    struct stage *stage = *state;
    struct actor *anna = join(stage, 0, NULL);
    stage_set_topic(stage, 1, 2);
    stage_play(stage, 3);
    assert_int_equal(stage->log_count, 1);
    stage_set_topic(stage, 0, 0);
    stage_set_topic(stage, 3, 4);
    stage_fail_over(stage, 0, STAGE_APPLIED);
    stage_play(stage, 3);
    assert_int_equal(anna->owned, stage_partitions(stage, 1));
    assert_int_equal(anna->epoch, 3);
}

static void a_pattern_follows_topics_and_rights(void **state)
{
    struct stage *stage = *state;
    struct actor *anna = actor_start(stage, 0, ACTOR_MODERN);
    actor_subscribe(anna, 0, "(");
    assert_int_equal(actor_ask(anna), WIRE_ERROR_INVALID_REGULAR_EXPRESSION);
    assert_int_equal(stats_of(stage).groups, 0);
    actor_subscribe(anna, 0, "t[01]");
    assert_int_equal(actor_ask(anna), WIRE_ERROR_NONE);
    assert_int_equal(anna->owned, ALL);
    stage_play(stage, 5);
    assert_int_equal(stage->matches, 2);
    anna->denied = 1;
    stage_set_topic(stage, 1, 2);
    stage_play(stage, 3);
    assert_int_equal(anna->owned, stage_partitions(stage, 2));
}

static void partitions_follow_the_racks_of_replicas_and_members(void **state)
{
    struct stage *stage = *state;
    struct actor *anna = actor_start(stage, 0, ACTOR_MODERN);
    struct actor *bert = actor_start(stage, 1, ACTOR_MODERN);
    anna->rack = "east";
    bert->rack = "west";
    stage_play(stage, 5);
    assert_int_equal(anna->owned, 0x5);
    stage->rack_shift = 1;
    stage->metadata_version++;
    stage_play(stage, 5);
    assert_int_equal(anna->owned, 0xa);
    anna->rack = "west";
    bert->rack = "east";
    anna->tells_all = bert->tells_all = true;
    stage_play(stage, 5);
    assert_int_equal(anna->owned, 0x5);
}

/* ---- Offsets ---- */

static void an_old_epoch_commits_only_for_partitions_owned_since(void **state)
{
    struct stage *stage = *state;
    struct actor *anna = join(stage, 0, NULL);
    struct actor *bert = join(stage, 1, NULL);
    stage_play(stage, 3);
    uint64_t moved = bert->owned;
    assert_int_equal(commit(anna, 2, moved), WIRE_ERROR_STALE_MEMBER_EPOCH);
    actor_close(bert);
    stage_play(stage, 3);
    stage_fail_over(stage, 0, STAGE_SNAPSHOT);
    assert_int_equal(commit(anna, 2, ALL & ~moved), WIRE_ERROR_NONE);
    assert_int_equal(commit(anna, 2, moved), WIRE_ERROR_STALE_MEMBER_EPOCH);
    assert_int_equal(commit(anna, 4, moved), WIRE_ERROR_NONE);
    assert_int_equal(commit(anna, 5, moved), WIRE_ERROR_STALE_MEMBER_EPOCH);
}

static void a_transaction_commits_nothing_that_its_member_gave_up_in_the_same_epoch(void **state)
{
    struct stage *stage = *state;
    struct actor *anna = join(stage, 0, NULL);
    struct actor *bert = join(stage, 1, NULL);
    assert_int_equal(actor_ask(anna), WIRE_ERROR_NONE);
    actor_revoke(anna);
    uint64_t given_up = ALL & ~anna->owned;
    (void)join(stage, 2, NULL);
    (void)join(stage, 3, NULL);
    assert_int_equal(actor_ask(anna), WIRE_ERROR_NONE); /* the second revocation begins */
    assert_int_equal(actor_ask(bert), WIRE_ERROR_NONE);
    assert_int_equal(anna->epoch, 2);
    assert_int_not_equal(bert->owned & given_up, 0);

    struct consumer_commit request = {
        .member_id = wire_string_from(anna->id), .generation = 2, .is_transactional = true};
    for (int32_t partition = 0; partition < 4; partition++) {
        assert_int_equal(stage_commit(stage, request, partition) == WIRE_ERROR_NONE,
                         (anna->owned >> partition) & 1);
    }
    assert_int_equal(commit(anna, 2, given_up), WIRE_ERROR_NONE); /* as in Kafka */
}

static void commits_and_fetches_check_their_sender(void **state)
{
    struct stage *stage = *state;
    struct wire_string group = wire_string_from(STAGE_GROUP);
    struct wire_string id = wire_string_from(join(stage, 0, NULL)->id);
    struct consumer_commit old_version = {.member_id = id, .generation = 2};
    struct consumer_commit nameless = {.generation = -1};
    assert_int_equal(stage_commit(stage, old_version, 0), WIRE_ERROR_UNSUPPORTED_VERSION);
    assert_int_equal(stage_commit(stage, nameless, 0), WIRE_ERROR_UNKNOWN_MEMBER_ID);
    old_version.is_transactional = nameless.is_transactional = true;
    assert_int_equal(stage_commit(stage, old_version, 0), WIRE_ERROR_NONE);
    assert_int_equal(stage_commit(stage, nameless, 0), WIRE_ERROR_NONE);
    old_version.generation = 1;
    assert_int_equal(stage_commit(stage, old_version, 0), WIRE_ERROR_STALE_MEMBER_EPOCH);
    assert_int_equal(modern_fetch_check(stage->table, group, id, 2), WIRE_ERROR_NONE);
    assert_int_equal(modern_fetch_check(stage->table, group, wire_string_from(NULL), -1),
                     WIRE_ERROR_NONE);
    assert_int_equal(modern_fetch_check(stage->table, group, id, 1), WIRE_ERROR_STALE_MEMBER_EPOCH);
    assert_int_equal(modern_fetch_check(stage->table, group, group, 2),
                     WIRE_ERROR_UNKNOWN_MEMBER_ID);
}

static void expire(struct stage *stage)
{
    consumer_table_expire(stage->table);
    stage_finish_writes(stage);
}

static void retention_begins_when_the_last_member_leaves(void **state)
{
    struct stage *stage = *state;
    struct actor *anna = join(stage, 0, NULL);
    assert_int_equal(commit(anna, 2, ALL), WIRE_ERROR_NONE);
    stage_play(stage, STAGE_RETENTION_MS / 1000 + 1);
    expire(stage);
    actor_close(anna);
    stage_pass(stage, STAGE_RETENTION_MS - 1);
    stage_fail_over(stage, 1, STAGE_SNAPSHOT);
    expire(stage);
    assert_int_equal(stats_of(stage).offsets, 1);
    stage_pass(stage, 1);
    expire(stage);
    assert_int_equal(stats_of(stage).groups, 0);
}

static void deleted(struct consumer_group_delete *deletion)
{
    deletion->context = deletion;
}

static enum wire_error ask_to_delete(struct stage *stage, struct consumer_offset *offset)
{
    struct consumer_group_delete deletion = {.group_id = wire_string_from(STAGE_GROUP),
                                             .offsets = offset,
                                             .offset_count = offset != NULL,
                                             .done = deleted};
    consumer_group_delete(stage->table, &deletion);
    stage_finish_writes(stage);
    assert_non_null(deletion.context);
    return offset != NULL ? offset->error : deletion.error;
}

static void only_unused_groups_and_offsets_can_be_deleted(void **state)
{
    struct stage *stage = *state;
    struct actor *anna = join(stage, 0, NULL);
    struct consumer_offset offset = {.topic = wire_string_from("t0")};
    assert_int_equal(commit(anna, 2, ALL), WIRE_ERROR_NONE);
    assert_int_equal(ask_to_delete(stage, NULL), WIRE_ERROR_NON_EMPTY_GROUP);
    assert_int_equal(ask_to_delete(stage, &offset), WIRE_ERROR_GROUP_SUBSCRIBED_TO_TOPIC);
    actor_subscribe(anna, 2, NULL);
    stage_play(stage, 2);
    assert_int_equal(ask_to_delete(stage, &offset), WIRE_ERROR_NONE);
    assert_int_equal(stats_of(stage).offsets, 0);
    actor_close(anna);
    assert_int_equal(ask_to_delete(stage, NULL), WIRE_ERROR_NONE);
    assert_int_equal(stats_of(stage).groups, 0);
    assert_int_equal(actor_ask(anna), WIRE_ERROR_GROUP_ID_NOT_FOUND);
}

static void a_deletion_is_answered_after_its_last_tombstone(void **state)
{
    struct stage *stage = *state;
    struct consumer_group_delete deletion = {.group_id = wire_string_from(STAGE_GROUP),
                                             .done = deleted};
    actor_close(join(stage, 0, NULL)); /* the journal's tombstones wait for this write */
    consumer_group_delete(stage->table, &deletion);
    stage_finish_write(stage);
    stage_finish_write(stage);
    assert_int_equal(stage->append_count, 1);
    assert_null(deletion.context);
    stage_fail_over(stage, 0, STAGE_APPLIED);
    assert_int_equal(deletion.error, WIRE_ERROR_NOT_COORDINATOR);
    assert_int_equal(ask_to_delete(stage, NULL), WIRE_ERROR_NONE);
    assert_int_equal(stats_of(stage).groups, 0);
}

/* ---- Records ---- */

/* Kafka's tools take a record without the last, tagged field for that of a classic member. */
static void a_member_record_has_kafkas_bytes(void **state)
{
    static const char value[] = "\0\0\0\0\6actor\13/127.0.0.1\2\3t0\1\0\0\xea\x60\0\1\0\1\0";
    struct stage *stage = *state;
    (void)join(stage, 0, NULL);
    const struct buf *batch = stage->log[0];
    int found = 0;
    for (size_t i = 0; i + sizeof value <= batch->length_bytes; i++) {
        found += memcmp(batch->data + i, value, sizeof value - 1) == 0;
    }
    assert_int_equal(found, 1);
}

/* ---- Refusals and limits ---- */

static void a_malformed_heartbeat_leaves_no_trace(void **state)
{
    struct stage *stage = *state;
    struct actor *anna = actor_start(stage, 0, ACTOR_MODERN);
    struct modern_heartbeat *request = &anna->heartbeat;
    struct wire_string *texts[] = {&request->group_id, &request->member_id, &request->instance_id,
                                   &request->rack};
    int32_t *numbers[] = {&request->rebalance_timeout_ms, &request->topic_count,
                          &request->owned.topic_count};
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        (void)actor_prepare_heartbeat(anna);
        *texts[i] = wire_string_from(" ");
        assert_int_equal(send_prepared(anna), WIRE_ERROR_INVALID_REQUEST);
    }
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++) {
        (void)actor_prepare_heartbeat(anna);
        *numbers[i] = -1;
        assert_int_equal(send_prepared(anna), WIRE_ERROR_INVALID_REQUEST);
    }
    for (int32_t epoch = -3; epoch <= MODERN_EPOCH_AWAY; epoch++) {
        actor_prepare_heartbeat(anna)->member_epoch = epoch;
        assert_int_equal(send_prepared(anna), WIRE_ERROR_INVALID_REQUEST);
    }
    anna->assignor = "sticky";
    assert_int_equal(actor_ask(anna), WIRE_ERROR_UNSUPPORTED_ASSIGNOR);
    assert_int_equal(stats_of(stage).groups, 0);
}

static void version_0_gets_an_id(void **state)
{
    struct stage *stage = *state;
    struct actor *anna = actor_start(stage, 0, ACTOR_MODERN);
    anna->id[0] = '\0';
    actor_prepare_heartbeat(anna)->brings_member_id = false;
    assert_int_equal(send_prepared(anna), WIRE_ERROR_NONE);
    assert_int_equal(anna->heartbeat.response_member_id.length, 36);
}

static void a_full_group_takes_only_returning_members(void **state)
{
    struct stage *stage = *state;
    stage->settings.members_max = 1;
    actor_close(join(stage, 0, "anna"));
    assert_int_equal(join(stage, 1, NULL)->error, WIRE_ERROR_GROUP_MAX_SIZE_REACHED);
    assert_int_equal(join(stage, 2, "anna")->error, WIRE_ERROR_NONE);
}

static void a_group_never_outgrows_a_batch(void **state)
{
    struct stage *stage = *state;
    static const char long_name[30000];
    const struct wire_string topic = {long_name, sizeof long_name};
    struct actor *anna = join(stage, 0, NULL);
    struct actor *large = NULL;
    for (size_t bytes = 0; bytes < STAGE_BATCH_BYTES; bytes += sizeof long_name) {
        large = actor_start(stage, 1, ACTOR_MODERN);
        actor_prepare_heartbeat(large)->topics = &topic;
        (void)send_prepared(large);
    }
    assert_int_equal(large->error, WIRE_ERROR_GROUP_MAX_SIZE_REACHED);
    anna->tells_all = true;
    assert_int_equal(actor_ask(anna), WIRE_ERROR_NONE);
}

static void assignments_beyond_a_batch_are_refused_until_their_member_is_gone(void **state)
{
    struct stage *stage = *state;
    struct actor *anna = join(stage, 0, NULL);
    struct actor *large = actor_start(stage, 1, ACTOR_MODERN);
    size_t log_count = stage->log_count;
    stage_set_topic(stage, 1, STAGE_BATCH_BYTES / 12);
    actor_subscribe(large, 2, NULL);
    assert_int_equal(actor_ask(large), WIRE_ERROR_GROUP_MAX_SIZE_REACHED);
    assert_int_equal(stage->log_count, log_count);
    actor_close(large);
    assert_int_equal(actor_ask(anna), WIRE_ERROR_NONE);
    stage_fail_over(stage, 0, STAGE_COMPACTED_LOG);
    assert_int_equal(stats_of(stage).members, 1);
    assert_int_equal(actor_ask(anna), WIRE_ERROR_NONE);
    assert_int_equal(anna->assigned, ALL);
}

enum { MANY_TOPICS = 8192 };

static const char *match_many(struct modern_heartbeat *heartbeat, struct wire_string pattern,
                              modern_topic_found *found, void *collector)
{
    (void)pattern;
    char(*names)[8] = arena_allocate_array(heartbeat->arena, MANY_TOPICS, sizeof names[0]);
    for (int i = 0; i < MANY_TOPICS; i++) {
        snprintf(names[i], sizeof names[i], "n%hu", (unsigned short)i);
        found(collector, wire_string_from(names[i]));
    }
    return NULL;
}

static enum wire_error ask_for_many(struct actor *actor)
{
    actor_subscribe(actor, 1, "n.*");
    actor_prepare_heartbeat(actor)->match_topics = match_many;
    return send_prepared(actor);
}

static void members_times_matched_topics_have_a_limit(void **state)
{
    struct stage *stage = *state;
    for (int i = 0; i < STAGE_BATCH_BYTES / 2 / MANY_TOPICS; i++) {
        assert_int_equal(ask_for_many(actor_start(stage, 0, ACTOR_MODERN)), WIRE_ERROR_NONE);
    }
    assert_int_equal(ask_for_many(actor_start(stage, 1, ACTOR_MODERN)),
                     WIRE_ERROR_GROUP_MAX_SIZE_REACHED);
    stage_set_topic(stage, 1, 1);
    stage_pass(stage, 1000);
    assert_int_equal(ask_for_many(&stage->actors[0]), WIRE_ERROR_NONE);
}

static void a_join_writes_only_what_it_changes(void **state)
{
    struct stage *stage = *state;
    stage_set_topic(stage, 0, 1000);
    for (int i = 1; i < 500; i++) {
        assert_int_equal(join(stage, 0, NULL)->error, WIRE_ERROR_NONE);
    }
    size_t before = stage->log_bytes;
    assert_int_equal(join(stage, 0, NULL)->error, WIRE_ERROR_NONE);
    assert_in_range(stage->log_bytes - before, 1, 600);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        stage_test(a_late_target_belongs_to_the_epoch_of_its_job),
        stage_test(a_job_outlives_its_group_without_effect),
        stage_test(a_partition_moves_only_after_its_owner_has_let_go),
        stage_test(answers_wait_for_the_log_and_share_its_writes),
        stage_test(a_refused_write_is_part_of_the_next),
        stage_test(a_member_survives_many_lost_answers),
        stage_test(a_wrong_epoch_is_fenced),
        stage_test(targets_keep_their_interval_but_unsubscribing_does_not_wait),
        stage_test(a_silent_member_goes_at_the_end_of_its_session),
        stage_test(a_member_that_does_not_let_go_is_removed_also_by_the_next_coordinator),
        stage_test(a_coordinator_without_metadata_judges_nobody),
        stage_test(a_static_member_gets_its_partitions_back_without_a_rebalance),
        stage_test(a_member_id_belongs_to_one_instance),
        stage_test(only_subscribed_topics_raise_the_epoch),
        stage_test(a_pattern_follows_topics_and_rights),
        stage_test(partitions_follow_the_racks_of_replicas_and_members),
        stage_test(an_old_epoch_commits_only_for_partitions_owned_since),
        stage_test(a_transaction_commits_nothing_that_its_member_gave_up_in_the_same_epoch),
        stage_test(commits_and_fetches_check_their_sender),
        stage_test(retention_begins_when_the_last_member_leaves),
        stage_test(only_unused_groups_and_offsets_can_be_deleted),
        stage_test(a_deletion_is_answered_after_its_last_tombstone),
        stage_test(a_member_record_has_kafkas_bytes),
        stage_test(a_malformed_heartbeat_leaves_no_trace),
        stage_test(version_0_gets_an_id),
        stage_test(a_full_group_takes_only_returning_members),
        stage_test(a_group_never_outgrows_a_batch),
        stage_test(assignments_beyond_a_batch_are_refused_until_their_member_is_gone),
        stage_test(members_times_matched_topics_have_a_limit),
        stage_test(a_join_writes_only_what_it_changes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
