/* SPDX-License-Identifier: Apache-2.0
 *
 * test_offsets.c -- committing, fetching, deleting and expiring offsets; snapshots; which partition
 * a group belongs to.
 */
#include "consumer/doubt.h"
#include "coordinator.h"

#include "consumer/consumer_private.h"
#include "consumer/progress.h"
#include "wire/batch.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#define DAY_MS 86400000ll

static struct wire_string text_of(const char *text)
{
    return (struct wire_string){text, (int32_t)strlen(text)};
}

static void one_member(struct coordinator *coordinator, struct client *client)
{
    client_init(client, "anna");
    client_join(coordinator, client);
    struct client *members[] = {client};
    client_assign(coordinator, client, members, 1);
    coordinator_commit(coordinator);
    assert_int_equal(client->sync.error, WIRE_ERROR_NONE);
}

static void leave(struct coordinator *coordinator, struct client *client)
{
    assert_int_equal(client_leave(coordinator, client), WIRE_ERROR_NONE);
    coordinator_commit(coordinator);
}

struct deleted {
    struct consumer_group_delete deletion;
    struct consumer_offset offset;
    int error;
};

static void deletion_done(struct consumer_group_delete *deletion)
{
    ((struct deleted *)deletion->context)->error = deletion->error;
}

/* Returns the number of offsets that OffsetFetch finds for all topics. */
static int32_t count_committed(struct consumer_table *table)
{
    struct arena arena;
    struct consumer_offset *offsets;
    int32_t count;
    arena_init(&arena, 10000);
    assert_int_equal(consumer_fetch_all(table, text_of("readers"), false, &arena, &offsets, &count),
                     WIRE_ERROR_NONE);
    arena_free(&arena);
    return count;
}

static void a_commit_counts_when_it_is_kept(void **state)
{
    (void)state;
    struct coordinator coordinator;
    struct client_commit commit;
    coordinator_init(&coordinator, 0);
    client_commit(&coordinator, NULL, &commit, 5);
    assert_int_equal(committed(coordinator.leader, "payments", 0), -1);
    coordinator_commit(&coordinator);
    assert_int_equal(commit.error, WIRE_ERROR_NONE);
    assert_int_equal(committed(coordinator.leader, "payments", 0), 5);

    client_commit(&coordinator, NULL, &commit, 6);
    coordinator_fail(&coordinator, WIRE_ERROR_NOT_COORDINATOR);
    assert_int_equal(commit.error, WIRE_ERROR_NOT_COORDINATOR);
    assert_int_equal(committed(coordinator.leader, "payments", 0), 5);

    struct arena arena;
    struct consumer_offset *offsets;
    int32_t count;
    arena_init(&arena, 10000);
    assert_int_equal(
        consumer_fetch_all(coordinator.leader, text_of("readers"), false, &arena, &offsets, &count),
        WIRE_ERROR_NONE);
    assert_int_equal(count, 1);
    assert_int_equal(offsets[0].leader_epoch, 3);
    assert_int_equal(offsets[0].metadata.length, 4);
    assert_memory_equal(offsets[0].metadata.data, "note", 4);
    arena_free(&arena);
    coordinator_free(&coordinator);
}

static void only_who_may_commits(void **state)
{
    (void)state;
    struct coordinator coordinator;
    struct client anna;
    struct client_commit commit;
    coordinator_init(&coordinator, 0);
    one_member(&coordinator, &anna);
    client_commit(&coordinator, NULL, &commit, 1);
    assert_int_equal(commit.error, WIRE_ERROR_UNKNOWN_MEMBER_ID);
    anna.generation++;
    client_commit(&coordinator, &anna, &commit, 1);
    assert_int_equal(commit.error, WIRE_ERROR_ILLEGAL_GENERATION);
    anna.generation--;
    coordinator.is_topic_gone = true;
    client_commit(&coordinator, &anna, &commit, 1);
    assert_int_equal(commit.error, WIRE_ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    coordinator.is_topic_gone = false;
    client_commit(&coordinator, &anna, &commit, 1);
    coordinator_commit(&coordinator);
    assert_int_equal(commit.error, WIRE_ERROR_NONE);

    client_join(&coordinator, &anna); /* the leader asks for a new generation */
    client_commit(&coordinator, &anna, &commit, 2);
    assert_int_equal(commit.error, WIRE_ERROR_REBALANCE_IN_PROGRESS);
    coordinator_free(&coordinator);
    client_free(&anna);
}

static void the_first_commit_makes_a_group_unless_it_names_a_generation(void **state)
{
    (void)state;
    struct coordinator coordinator;
    struct client anna;
    struct client_commit commit;
    struct consumer_stats stats;
    coordinator_init(&coordinator, 0);
    client_init(&anna, "anna");
    anna.generation = 0;
    client_commit(&coordinator, &anna, &commit, 1);
    assert_int_equal(commit.error, WIRE_ERROR_ILLEGAL_GENERATION);
    commit.commit.knows_missing_groups = true;
    consumer_commit(coordinator.leader, &commit.commit);
    assert_int_equal(commit.error, WIRE_ERROR_GROUP_ID_NOT_FOUND);

    anna.generation = -1; /* partitions assigned by hand */
    anna.instance_id = "pod-1";
    client_commit(&coordinator, &anna, &commit, 1);
    coordinator_fail(&coordinator, WIRE_ERROR_COORDINATOR_NOT_AVAILABLE);
    consumer_table_stats(coordinator.leader, &stats);
    assert_int_equal(stats.groups, 0); /* nothing of it was kept */
    client_commit(&coordinator, &anna, &commit, 1);
    coordinator_commit(&coordinator);
    assert_int_equal(commit.error, WIRE_ERROR_NONE);
    assert_int_equal(committed(coordinator.leader, "payments", 0), 1);
    coordinator_free(&coordinator);
    client_free(&anna);
}

/* Old clients commit without a group id. */
static void the_empty_group_id_is_one_for_commits(void **state)
{
    (void)state;
    struct coordinator coordinator;
    struct client_commit commit;
    struct consumer_offset offset = {.topic = text_of("payments")};
    struct consumer_group_delete deletion = {.group_id = text_of(""), .done = deletion_done};
    struct deleted deleted = {.error = -1000};
    coordinator_init(&coordinator, 0);
    client_commit(&coordinator, NULL, &commit, 1);
    coordinator_fail(&coordinator, WIRE_ERROR_NOT_COORDINATOR);
    commit.commit.group_id = text_of("");
    consumer_commit(coordinator.leader, &commit.commit);
    coordinator_commit(&coordinator);
    assert_int_equal(commit.error, WIRE_ERROR_NONE);
    coordinator_fail_over(&coordinator);
    assert_int_equal(consumer_fetch(coordinator.leader, text_of(""), &offset, 1), WIRE_ERROR_NONE);
    assert_int_equal(offset.offset, 1);
    assert_int_equal(consumer_heartbeat(coordinator.leader, text_of(""), text_of("a"),
                                        (struct wire_string){NULL, -1}, 1),
                     WIRE_ERROR_INVALID_GROUP_ID);
    deletion.context = &deleted;
    consumer_group_delete(coordinator.leader, &deletion);
    coordinator_commit(&coordinator);
    assert_int_equal(deleted.error, WIRE_ERROR_NONE);
    coordinator_free(&coordinator);
}

static void notes_are_as_long_as_java_counts(void **state)
{
    (void)state;
    enum { MAX = 4096, SMILE_BYTES = 4, SMILE_UNITS = 2 };
    static char note[(MAX / SMILE_UNITS + 1) * SMILE_BYTES];
    for (size_t i = 0; i < sizeof note; i += SMILE_BYTES) {
        memcpy(note + i, "\xf0\x9f\x98\x80", SMILE_BYTES);
    }
    struct coordinator coordinator;
    struct client_commit commit;
    coordinator_init(&coordinator, 0);
    client_commit(&coordinator, NULL, &commit, 1);
    coordinator_commit(&coordinator);
    commit.offset.metadata = (struct wire_string){note, sizeof note};
    consumer_commit(coordinator.leader, &commit.commit);
    assert_int_equal(commit.error, WIRE_ERROR_OFFSET_METADATA_TOO_LARGE);
    commit.offset.metadata.length -= SMILE_BYTES;
    consumer_commit(coordinator.leader, &commit.commit);
    coordinator_commit(&coordinator);
    assert_int_equal(commit.error, WIRE_ERROR_NONE);
    coordinator_free(&coordinator);
}

/* KafkaJS commits -2 when its offset is out of range, and reads it back as "the earliest". */
static void a_negative_offset_is_kept_as_it_is(void **state)
{
    (void)state;
    struct coordinator coordinator;
    struct client_commit commit;
    coordinator_init(&coordinator, 0);
    client_commit(&coordinator, NULL, &commit, -2);
    coordinator_commit(&coordinator);
    assert_int_equal(commit.error, WIRE_ERROR_NONE);
    assert_int_equal(committed(coordinator.leader, "payments", 0), -2);
    coordinator_free(&coordinator);
}

static void delete (struct coordinator *coordinator, struct deleted *deleted, const char *topic)
{
    *deleted = (struct deleted){
        .deletion = {.group_id = text_of("readers"), .done = deletion_done, .context = deleted},
        .error = -1000};
    if (topic != NULL) {
        deleted->offset.topic = text_of(topic);
        deleted->deletion.offsets = &deleted->offset;
        deleted->deletion.offset_count = 1;
    }
    consumer_group_delete(coordinator->leader, &deleted->deletion);
}

static void groups_are_deleted_when_nobody_is_in_them(void **state)
{
    (void)state;
    struct coordinator coordinator;
    struct client anna;
    struct client_commit commit;
    struct deleted deleted;
    struct consumer_stats stats;
    coordinator_init(&coordinator, 0);
    delete (&coordinator, &deleted, NULL);
    assert_int_equal(deleted.error, WIRE_ERROR_GROUP_ID_NOT_FOUND);
    one_member(&coordinator, &anna);
    client_commit(&coordinator, &anna, &commit, 9);
    coordinator_commit(&coordinator);
    delete (&coordinator, &deleted, NULL);
    assert_int_equal(deleted.error, WIRE_ERROR_NON_EMPTY_GROUP);
    leave(&coordinator, &anna);

    delete (&coordinator, &deleted, NULL); /* the log refuses: nothing has happened */
    coordinator_fail(&coordinator, WIRE_ERROR_COORDINATOR_NOT_AVAILABLE);
    assert_int_equal(deleted.error, WIRE_ERROR_COORDINATOR_NOT_AVAILABLE);
    assert_string_equal(group_state_text(coordinator.leader), "Empty");

    delete (&coordinator, &deleted, NULL);
    assert_string_equal(group_state_text(coordinator.leader), "Dead");
    coordinator_commit(&coordinator);
    assert_int_equal(deleted.error, WIRE_ERROR_NONE);
    consumer_table_stats(coordinator.leader, &stats);
    assert_int_equal(stats.groups, 0);
    assert_int_equal(stats.offsets, 0);
    consumer_table_stats(coordinator.follower, &stats);
    assert_int_equal(stats.groups, 0);
    coordinator_free(&coordinator);
    client_free(&anna);
}

static void promised_ids_do_not_keep_a_group(void **state)
{
    (void)state;
    struct coordinator coordinator;
    struct client anna;
    struct deleted deleted;
    struct consumer_stats stats;
    coordinator_init(&coordinator, 0);
    client_init(&anna, "anna");
    anna.requires_member_id = true;
    client_join(&coordinator, &anna);
    assert_int_equal(anna.join.error, WIRE_ERROR_MEMBER_ID_REQUIRED);
    delete (&coordinator, &deleted, NULL);
    coordinator_commit(&coordinator);
    assert_int_equal(deleted.error, WIRE_ERROR_NONE);
    consumer_table_stats(coordinator.leader, &stats);
    assert_int_equal(stats.groups, 0);
    client_join(&coordinator, &anna);
    assert_int_equal(anna.join.error, WIRE_ERROR_UNKNOWN_MEMBER_ID);
    coordinator_free(&coordinator);
    client_free(&anna);
}

/* Tools delete the offsets of one partition after the other. */
static void a_group_outlives_its_last_deleted_offset(void **state)
{
    (void)state;
    struct coordinator coordinator;
    struct client_commit commit;
    struct deleted deleted;
    struct consumer_stats stats;
    coordinator_init(&coordinator, 0);
    client_commit(&coordinator, NULL, &commit, 9);
    coordinator_commit(&coordinator);
    delete (&coordinator, &deleted, "payments");
    coordinator_commit(&coordinator);
    assert_int_equal(deleted.error, WIRE_ERROR_NONE);
    delete (&coordinator, &deleted, "refunds");
    assert_int_equal(deleted.error, WIRE_ERROR_NONE);
    assert_string_equal(group_state_text(coordinator.leader), "Empty");
    consumer_table_expire(coordinator.leader);
    consumer_table_stats(coordinator.leader, &stats);
    assert_int_equal(stats.groups, 0);
    delete (&coordinator, &deleted, "payments");
    assert_int_equal(deleted.error, WIRE_ERROR_GROUP_ID_NOT_FOUND);
    coordinator_free(&coordinator);
}

static void an_offset_in_use_is_not_deleted(void **state)
{
    (void)state;
    struct coordinator coordinator;
    struct client anna;
    struct client_commit commit;
    struct deleted deleted;
    coordinator_init(&coordinator, 0);
    one_member(&coordinator, &anna);
    client_commit(&coordinator, &anna, &commit, 9);
    coordinator_commit(&coordinator);
    delete (&coordinator, &deleted, "payments");
    assert_int_equal(deleted.error, WIRE_ERROR_NONE);
    assert_int_equal(deleted.offset.error, WIRE_ERROR_GROUP_SUBSCRIBED_TO_TOPIC);
    leave(&coordinator, &anna);
    delete (&coordinator, &deleted, "payments");
    coordinator_commit(&coordinator);
    assert_int_equal(deleted.offset.error, WIRE_ERROR_NONE);
    assert_int_equal(committed(coordinator.leader, "payments", 0), -1);
    coordinator_free(&coordinator);
    client_free(&anna);
}

static void deleting_what_was_never_committed_is_no_error(void **state)
{
    (void)state;
    struct coordinator coordinator;
    struct client_commit commit;
    struct deleted deleted;
    coordinator_init(&coordinator, 0);
    client_commit(&coordinator, NULL, &commit, 9);
    coordinator_commit(&coordinator);
    delete (&coordinator, &deleted, "refunds");
    assert_int_equal(deleted.error, WIRE_ERROR_NONE);
    assert_int_equal(deleted.offset.error, WIRE_ERROR_NONE);
    coordinator.is_topic_gone = true;
    delete (&coordinator, &deleted, "payments");
    assert_int_equal(deleted.error, WIRE_ERROR_NONE);
    assert_int_equal(deleted.offset.error, WIRE_ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    coordinator_free(&coordinator);
}

static void what_nobody_reads_expires(void **state)
{
    (void)state;
    struct coordinator coordinator;
    struct client anna;
    struct client_commit commit;
    struct consumer_stats stats;
    coordinator_init(&coordinator, 0);
    one_member(&coordinator, &anna);
    client_commit(&coordinator, &anna, &commit, 9);
    coordinator_commit(&coordinator);
    coordinator.now_ms += 30 * DAY_MS; /* in use all the time */
    consumer_table_set_time(coordinator.leader, coordinator.now_ms, coordinator.now_ms);
    consumer_table_expire(coordinator.leader);
    coordinator_commit(&coordinator);
    assert_int_equal(committed(coordinator.leader, "payments", 0), 9);
    leave(&coordinator, &anna);

    coordinator.now_ms += 6 * DAY_MS; /* counted from when it lost its last member */
    consumer_table_set_time(coordinator.leader, coordinator.now_ms, coordinator.now_ms);
    consumer_table_expire(coordinator.leader);
    coordinator_commit(&coordinator);
    assert_int_equal(committed(coordinator.leader, "payments", 0), 9);

    coordinator.now_ms += DAY_MS;
    consumer_table_set_time(coordinator.leader, coordinator.now_ms, coordinator.now_ms);
    consumer_table_expire(coordinator.leader);
    coordinator_commit(&coordinator);
    consumer_table_stats(coordinator.leader, &stats);
    assert_int_equal(stats.groups, 0);
    consumer_table_stats(coordinator.follower, &stats);
    assert_int_equal(stats.groups, 0);
    coordinator_free(&coordinator);
    client_free(&anna);
}

static void offsets_of_deleted_topics_go(void **state)
{
    (void)state;
    struct coordinator coordinator;
    struct client_commit commit;
    coordinator_init(&coordinator, 0);
    client_commit(&coordinator, NULL, &commit, 9);
    coordinator_commit(&coordinator);
    coordinator.is_topic_gone = true;
    consumer_table_expire(coordinator.leader);
    coordinator_commit(&coordinator);
    assert_int_equal(committed(coordinator.leader, "payments", 0), -1);
    coordinator_free(&coordinator);
}

static void a_topic_made_anew_starts_without_commits(void **state)
{
    (void)state;
    struct coordinator coordinator;
    struct client_commit commit;
    coordinator_init(&coordinator, 0);
    client_commit(&coordinator, NULL, &commit, 9);
    coordinator_commit(&coordinator);
    coordinator.topic_incarnation++;
    assert_int_equal(committed(coordinator.leader, "payments", 0), -1); /* before any sweep */
    assert_int_equal(count_committed(coordinator.leader), 0);

    consumer_table_forget_topics(coordinator.leader);
    coordinator_commit(&coordinator);
    struct consumer_stats stats;
    consumer_table_stats(coordinator.follower, &stats);
    assert_int_equal(stats.offsets, 0);
    coordinator_free(&coordinator);
}

static void commit_for_group(struct coordinator *coordinator, char name)
{
    /* An offset record of version 4, of the topic with the coordinator's present id. */
    uint8_t key[] = "\0\1\0\1?\0\10payments\0\0\0\0";
    uint8_t value[23 + 2 + 1 + 16] = {0, 4, [14] = 1, [23] = 1, 0, 16, 0x70};
    key[4] = (uint8_t)name;
    value[27] = coordinator->topic_incarnation;
    struct wire_batch_writer writer;
    wire_batch_writer_begin(&writer, coordinator->now_ms);
    wire_batch_writer_add(&writer, key, sizeof key - 1, value, sizeof value);
    struct buf *batch = wire_batch_writer_finish(&writer);
    consumer_table_apply(coordinator->leader, batch->data, batch->length_bytes);
    buf_release(batch);
}

/* A tick that visits a group replaces its past deadline, so the deadlines count the visits. */
static void a_tick_visits_no_group_that_only_keeps_offsets(void **state)
{
    (void)state;
    struct coordinator coordinator;
    struct consumer_group *group;
    size_t position = 0;
    coordinator_init(&coordinator, 0);
    for (int name = 'a'; name <= 'z'; name++) {
        commit_for_group(&coordinator, (char)name);
    }
    coordinator_pass(&coordinator, 1000);
    while ((group = map_next(&coordinator.leader->groups, &position)) != NULL) {
        group->due_ms = 1;
    }
    consumer_table_tick(coordinator.leader);
    size_t unvisited = 0;
    for (position = 0; (group = map_next(&coordinator.leader->groups, &position)) != NULL;) {
        unvisited += group->due_ms == 1;
    }
    assert_int_equal(unvisited, 26);
    coordinator_free(&coordinator);
}

static void a_deleted_topic_costs_only_its_own_groups(void **state)
{
    (void)state;
    struct coordinator coordinator;
    struct consumer_stats stats;
    coordinator_init(&coordinator, 0);
    commit_for_group(&coordinator, '0');
    coordinator.topic_incarnation++;
    for (int name = 'a'; name <= 'z'; name++) {
        commit_for_group(&coordinator, (char)name);
    }
    consumer_table_forget_topics(coordinator.leader);
    assert_int_equal(coordinator.partitions_found, 3); /* two topics, and the one old offset */
    coordinator_commit(&coordinator);
    consumer_table_stats(coordinator.leader, &stats);
    assert_int_equal(stats.offsets, 26);
    coordinator_free(&coordinator);
}

/* Otherwise the group's next generation would be 1 again. */
static void an_empty_group_outlives_the_topic_of_its_last_offset(void **state)
{
    (void)state;
    struct coordinator coordinator;
    struct client anna;
    struct client_commit commit;
    struct consumer_stats stats;
    coordinator_init(&coordinator, 0);
    one_member(&coordinator, &anna);
    client_commit(&coordinator, &anna, &commit, 9);
    coordinator_commit(&coordinator);
    leave(&coordinator, &anna);
    coordinator_pass(&coordinator, anna.rebalance_timeout_ms + anna.session_timeout_ms);
    coordinator.topic_incarnation++;
    consumer_table_forget_topics(coordinator.leader);
    coordinator_commit(&coordinator);
    consumer_table_stats(coordinator.leader, &stats);
    assert_int_equal(stats.offsets, 0);
    assert_int_equal(coordinator.leader->groups.count, 1);
    coordinator_free(&coordinator);
    client_free(&anna);
}

static void ticks_pass_over_groups_without_members(void **state)
{
    (void)state;
    struct coordinator coordinator;
    struct client anna;
    coordinator_init(&coordinator, 0);
    commit_for_group(&coordinator, 'a');
    one_member(&coordinator, &anna);
    coordinator_pass(&coordinator, 1000);
    assert_false(list_is_empty(&coordinator.leader->awake));
    leave(&coordinator, &anna);
    coordinator_pass(&coordinator, anna.rebalance_timeout_ms + anna.session_timeout_ms);
    assert_int_equal(coordinator.leader->groups.count, 2);
    assert_true(list_is_empty(&coordinator.leader->awake));
    coordinator_free(&coordinator);
    client_free(&anna);
}

/* Every day another coordinator takes over, from a snapshot. */
static void offsets_expire_on_time_under_failovers(void **state)
{
    (void)state;
    struct coordinator coordinator;
    struct client anna;
    struct client_commit commit;
    coordinator_init(&coordinator, 0);
    one_member(&coordinator, &anna);
    client_commit(&coordinator, &anna, &commit, 9);
    coordinator_commit(&coordinator);
    coordinator.now_ms += DAY_MS;
    consumer_table_set_time(coordinator.leader, coordinator.now_ms, coordinator.now_ms);
    leave(&coordinator, &anna);
    for (int day = 1; day <= 7; day++) {
        struct buf *content;
        coordinator.now_ms += DAY_MS;
        consumer_table_set_time(coordinator.follower, coordinator.now_ms, coordinator.now_ms);
        consumer_table_snapshot_write(coordinator.leader, &content);
        assert_true(consumer_table_snapshot_restore(coordinator.follower, content->data,
                                                    content->length_bytes));
        buf_release(content);
        coordinator_fail_over(&coordinator);
        consumer_table_expire(coordinator.leader);
        coordinator_commit(&coordinator);
        assert_int_equal(committed(coordinator.leader, "payments", 0), day < 7 ? 9 : -1);
    }
    coordinator_free(&coordinator);
    client_free(&anna);
}

static void an_empty_group_outlives_its_topics(void **state)
{
    (void)state;
    struct coordinator coordinator;
    struct client anna;
    struct consumer_stats stats;
    coordinator_init(&coordinator, 0);
    one_member(&coordinator, &anna);
    leave(&coordinator, &anna);
    consumer_table_forget_topics(coordinator.leader);
    coordinator_commit(&coordinator);
    consumer_table_stats(coordinator.leader, &stats);
    assert_int_equal(stats.groups, 1); /* its next generation is not 1 again */
    coordinator_free(&coordinator);
    client_free(&anna);
}

static void a_coordinator_that_was_away_finds_out(void **state)
{
    (void)state;
    struct coordinator coordinator;
    struct client_commit commit;
    struct buf *content;
    coordinator_init(&coordinator, 0);
    client_commit(&coordinator, NULL, &commit, 9);
    coordinator_commit(&coordinator);
    consumer_table_snapshot_write(coordinator.follower, &content);
    assert_true(consumer_table_snapshot_restore(coordinator.follower, content->data,
                                                content->length_bytes));
    buf_release(content);
    coordinator.topic_incarnation++;
    coordinator_fail_over(&coordinator);
    assert_int_equal(committed(coordinator.leader, "payments", 0), -1);
    coordinator_free(&coordinator);
}

static void a_sweep_spares_what_is_committed_meanwhile(void **state)
{
    (void)state;
    struct coordinator coordinator;
    struct client_commit commit;
    coordinator_init(&coordinator, 0);
    client_commit(&coordinator, NULL, &commit, 9);
    coordinator_commit(&coordinator);
    coordinator.topic_incarnation++;
    client_commit(&coordinator, NULL, &commit, 3); /* for the new topic, not in the log yet */
    consumer_table_forget_topics(coordinator.leader);
    coordinator_commit(&coordinator);
    assert_int_equal(committed(coordinator.leader, "payments", 0), 3);
    coordinator_free(&coordinator);
}

/* As earlier versions wrote it: an offset record of version 3. */
static void apply_commit_without_id(struct coordinator *coordinator)
{
    static const uint8_t key[] = "\0\1\0\7readers\0\10payments\0\0\0\0";
    static const uint8_t value[] = "\0\3\0\0\0\0\0\0\0\11\377\377\377\377\0\0\0\0\0\0\0\0\3\350";
    struct wire_batch_writer writer;
    wire_batch_writer_begin(&writer, coordinator->now_ms);
    wire_batch_writer_add(&writer, key, sizeof key - 1, value, sizeof value - 1);
    struct buf *batch = wire_batch_writer_finish(&writer);
    consumer_table_apply(coordinator->leader, batch->data, batch->length_bytes);
    consumer_table_apply(coordinator->follower, batch->data, batch->length_bytes);
    buf_release(batch);
}

static void an_old_commit_belongs_to_the_topic_that_is_there(void **state)
{
    (void)state;
    struct coordinator coordinator;
    coordinator_init(&coordinator, 0);
    apply_commit_without_id(&coordinator);
    assert_int_equal(committed(coordinator.leader, "payments", 0), 9);
    consumer_table_forget_topics(coordinator.leader); /* from here on the log knows whose it is */
    coordinator_commit(&coordinator);
    coordinator_fail_over(&coordinator);
    assert_int_equal(committed(coordinator.leader, "payments", 0), 9);
    coordinator.topic_incarnation++;
    assert_int_equal(committed(coordinator.leader, "payments", 0), -1);
    coordinator_free(&coordinator);
}

static void nothing_is_judged_before_the_metadata_is_there(void **state)
{
    (void)state;
    struct coordinator coordinator;
    struct client_commit commit;
    struct consumer_offset offset = {.topic = text_of("payments")};
    coordinator_init(&coordinator, 0);
    client_commit(&coordinator, NULL, &commit, 9);
    coordinator_commit(&coordinator);
    coordinator.is_metadata_missing = true;
    consumer_table_forget_topics(coordinator.leader);
    assert_int_equal(coordinator.append_count, 0);
    assert_int_equal(consumer_fetch(coordinator.leader, text_of("readers"), &offset, 1),
                     WIRE_ERROR_COORDINATOR_LOAD_IN_PROGRESS);
    client_commit(&coordinator, NULL, &commit, 10);
    assert_int_equal(commit.error, WIRE_ERROR_COORDINATOR_LOAD_IN_PROGRESS);
    coordinator.is_metadata_missing = false;
    assert_int_equal(committed(coordinator.leader, "payments", 0), 9);
    coordinator_free(&coordinator);
}

static void lagging_metadata_neither_hides_nor_deletes(void **state)
{
    (void)state;
    struct coordinator coordinator;
    struct client_commit commit;
    struct consumer_offset offset = {.topic = text_of("payments")};
    coordinator_init(&coordinator, 0);
    coordinator.topic_incarnation = 1;
    client_commit(&coordinator, NULL, &commit, 9);
    coordinator_commit(&coordinator);
    coordinator_fail_over(&coordinator);
    consumer_table_set_doubt(coordinator.leader, true);
    coordinator.topic_incarnation = 0;
    for (int is_gone = 0; is_gone <= 1; is_gone++) {
        coordinator.is_topic_gone = is_gone;
        assert_false(consumer_table_knows_all_topics(coordinator.leader));
        assert_int_equal(consumer_fetch(coordinator.leader, text_of("readers"), &offset, 1),
                         WIRE_ERROR_COORDINATOR_LOAD_IN_PROGRESS);
        consumer_table_expire(coordinator.leader);
        assert_int_equal(coordinator.append_count, 0);
    }
    coordinator.is_topic_gone = false;
    coordinator.topic_incarnation = 1;
    assert_true(consumer_table_knows_all_topics(coordinator.leader));
    assert_int_equal(committed(coordinator.leader, "payments", 0), 9);
    coordinator_free(&coordinator);
}

static void a_snapshot_brings_everything_back(void **state)
{
    (void)state;
    struct coordinator coordinator;
    struct client anna;
    struct client_commit commit;
    struct buf *content;
    coordinator_init(&coordinator, 0);
    one_member(&coordinator, &anna);
    client_commit(&coordinator, &anna, &commit, 9);
    coordinator_commit(&coordinator);
    consumer_table_snapshot_write(coordinator.follower, &content);
    consumer_table_reset(coordinator.follower);

    for (size_t i = 0; i < content->length_bytes; i++) { /* every damaged byte is noticed */
        content->data[i] ^= 0x10;
        assert_false(consumer_table_snapshot_restore(coordinator.follower, content->data,
                                                     content->length_bytes));
        content->data[i] ^= 0x10;
        assert_false(consumer_table_snapshot_restore(coordinator.follower, content->data, i));
    }
    assert_true(consumer_table_snapshot_restore(coordinator.follower, content->data,
                                                content->length_bytes));
    buf_release(content);
    coordinator_fail_over(&coordinator);
    assert_int_equal(client_heartbeat(&coordinator, &anna), WIRE_ERROR_NONE);
    assert_int_equal(committed(coordinator.leader, "payments", 0), 9);
    coordinator_free(&coordinator);
    client_free(&anna);
}

static bool note_position(void *context, const struct consumer_position *position)
{
    *(struct consumer_position *)context = *position;
    return true;
}

static void the_same_offset_again_is_no_progress(void **state)
{
    (void)state;
    static const struct consumer_progress_visitor visitor = {.committed = note_position};
    static const int64_t offsets[] = {5, 5, 5, 6};
    static const int64_t still_ms[] = {0, 1000, 2000, 0};
    struct coordinator coordinator;
    coordinator_init(&coordinator, 0);
    for (size_t i = 0; i < 4; i++) {
        struct client_commit commit;
        struct consumer_position position = {0};
        coordinator_pass(&coordinator, 1000);
        client_commit(&coordinator, NULL, &commit, offsets[i]);
        coordinator_commit(&coordinator);
        assert_true(
            consumer_progress_walk(coordinator.follower, text_of("readers"), &visitor, &position));
        assert_int_equal(position.offset, offsets[i]);
        assert_int_equal(position.commit_ms - position.moved_ms, still_ms[i]);
    }
    coordinator_free(&coordinator);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_commit_counts_when_it_is_kept),
        cmocka_unit_test(only_who_may_commits),
        cmocka_unit_test(the_first_commit_makes_a_group_unless_it_names_a_generation),
        cmocka_unit_test(the_empty_group_id_is_one_for_commits),
        cmocka_unit_test(notes_are_as_long_as_java_counts),
        cmocka_unit_test(a_negative_offset_is_kept_as_it_is),
        cmocka_unit_test(groups_are_deleted_when_nobody_is_in_them),
        cmocka_unit_test(promised_ids_do_not_keep_a_group),
        cmocka_unit_test(a_group_outlives_its_last_deleted_offset),
        cmocka_unit_test(an_offset_in_use_is_not_deleted),
        cmocka_unit_test(deleting_what_was_never_committed_is_no_error),
        cmocka_unit_test(what_nobody_reads_expires),
        cmocka_unit_test(offsets_of_deleted_topics_go),
        cmocka_unit_test(lagging_metadata_neither_hides_nor_deletes),
        cmocka_unit_test(a_topic_made_anew_starts_without_commits),
        cmocka_unit_test(a_tick_visits_no_group_that_only_keeps_offsets),
        cmocka_unit_test(a_deleted_topic_costs_only_its_own_groups),
        cmocka_unit_test(an_empty_group_outlives_the_topic_of_its_last_offset),
        cmocka_unit_test(ticks_pass_over_groups_without_members),
        cmocka_unit_test(offsets_expire_on_time_under_failovers),
        cmocka_unit_test(an_empty_group_outlives_its_topics),
        cmocka_unit_test(a_coordinator_that_was_away_finds_out),
        cmocka_unit_test(a_sweep_spares_what_is_committed_meanwhile),
        cmocka_unit_test(an_old_commit_belongs_to_the_topic_that_is_there),
        cmocka_unit_test(nothing_is_judged_before_the_metadata_is_there),
        cmocka_unit_test(a_snapshot_brings_everything_back),
        cmocka_unit_test(the_same_offset_again_is_no_progress),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
