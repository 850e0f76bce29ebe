/* SPDX-License-Identifier: Apache-2.0
 *
 * test_tier_leader.c -- tests the decisions of a tiered partition's leader.  The test plays the
 * log, Raft, the uploads and the store, and so chooses the order of all their answers.
 */
#include "../cluster/cluster_fixture.h"

#include "base/memory.h"
#include "broker/controller/controller.h"
#include "broker/ownership/archive_owner.h"
#include "broker/partition/attachment.h"
#include "broker/partition/partition_hold.h"
#include "broker/partition/partition_retention.h"
#include "broker/state/data_age.h"
#include "broker/tier/orphan_check.h"
#include "broker/tier/range_upload.h"
#include "broker/tier/tier_leader.h"
#include "broker/tier/tier_state.h"

#define TERM 5
#define GRACE_MS 1000
#define ORPHAN_MS 1000000000
#define OBJECT_OFFSETS 10
#define EVENTS_MAX 16

static struct world {
    struct broker_config config;
    struct broker_shard shard;
    struct partition partition;
    uint64_t now_ns;
    struct io_timer *timer;
    uint64_t local_start;
    uint64_t closed_end; /* of the closed segments, which are due for upload */
    uint64_t decided_offset;
    uint64_t proposed_start;
    bool is_raft_full;
    struct archive_note notes[EVENTS_MAX];
    size_t note_count;
    size_t applied_count;
    struct range_upload *uploads[EVENTS_MAX];
    struct archive_object objects[EVENTS_MAX]; /* of the uploads */
    size_t upload_count;
    struct io_store_request *request;
    int64_t modified_ms; /* of a listed object */
    enum archive_ownership ownership;
    uint64_t dropped_end; /* of the segments that retention was allowed to drop */
} world;

/* ---- The surroundings ---- */

const struct remote_reader tier_reader; /* nothing is read */

/* NOLINTBEGIN(misc-unused-parameters) */
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wunused-parameter"

uint64_t io_now_ns(const struct io_loop *loop)
{
    return world.now_ns;
}

int64_t io_wall_ms(const struct io_loop *loop)
{
    return 1;
}

void io_timer_init(struct io_timer *timer, void (*fire)(struct io_timer *timer))
{
    timer->fire = fire;
}

void io_timer_start(struct io_loop *loop, struct io_timer *timer, uint64_t deadline_ns)
{
    world.timer = timer;
    timer->deadline_ns = deadline_ns;
}

void io_timer_stop(struct io_loop *loop, struct io_timer *timer)
{
    world.timer = NULL;
}

void io_store_submit(struct io_store_client *client, struct io_store_request *request)
{
    world.request = request;
}

uint32_t shard_id(const struct shard *shard)
{
    return 0;
}

int64_t data_age_time_ms(struct broker_shard *shard)
{
    return 1;
}

bool data_age_has_lease(const struct broker_shard *shard)
{
    return shard->deletion_lease_ns > 0;
}

int64_t data_age_deletion_time_ms(struct broker_shard *shard)
{
    return 1;
}

enum archive_ownership archive_ownership(const struct broker_shard *shard)
{
    return world.ownership;
}

bool partition_shows_log(const struct partition *partition)
{
    return true;
}

struct log_retention partition_retention(const struct partition *partition,
                                         enum partition_removal removal)
{
    return (struct log_retention){0};
}

void partition_drop_segments(struct partition *partition, int64_t now_ms)
{
    world.dropped_end = tier_feature.hold(partition, PARTITION_LOCAL_RETENTION);
}

void tier_free_followers(struct partition *partition)
{
}

bool controller_is_leader(const struct broker_shard *shard)
{
    return true;
}

struct partition *partition_find(struct broker_shard *shard, uint64_t raft_group_id)
{
    return raft_group_id == world.partition.spec.raft_group_id ? &world.partition : NULL;
}

uint64_t partition_decided_offset(const struct partition *partition)
{
    return world.decided_offset;
}

struct log *replica_group_log(struct replica_group *group)
{
    return NULL;
}

void replica_group_view(const struct replica_group *group, struct replica_group_view *view)
{
    *view = (struct replica_group_view){.last_index = world.note_count,
                                        .applied_index = world.applied_count};
}

uint64_t replica_high_watermark(const struct replica_group *group)
{
    return 1000;
}

enum replica_result replica_propose_start(struct replica_group *group, uint64_t start_offset)
{
    world.proposed_start = start_offset;
    return REPLICA_OK;
}

enum replica_result replica_propose_note(struct replica_group *group, const uint8_t *payload,
                                         size_t length)
{
    if (world.is_raft_full) {
        return REPLICA_FULL;
    }
    assert_true(archive_note_decode(&world.notes[world.note_count++], payload, length));
    return REPLICA_OK;
}

uint64_t log_start_offset(const struct log *log)
{
    return world.local_start;
}

uint64_t log_pending_start_offset(const struct log *log)
{
    return world.proposed_start > world.local_start ? world.proposed_start : world.local_start;
}

uint64_t log_next_offset(const struct log *log)
{
    return 1000;
}

uint64_t log_size_bytes(const struct log *log)
{
    return 0;
}

uint64_t log_size_around(const struct log *log, uint64_t first_offset, uint64_t end_offset)
{
    return 0;
}

uint64_t log_retention_end(const struct log *log, const struct log_retention *retention,
                           int64_t now_ms)
{
    return retention->retention_bytes == 0 ? world.closed_end : 0;
}

void range_upload_start(struct partition *partition, struct range_upload *upload)
{
    upload->job = (struct upload_job *)&world;
    world.uploads[world.upload_count++] = upload;
}

void orphan_check_start(struct orphan_check *check)
{
    check->done(check, ORPHAN_HARMLESS);
}

void range_upload_cancel(struct range_upload *upload)
{
}

#pragma GCC diagnostic pop
/* NOLINTEND(misc-unused-parameters) */

/* ---- Steps ---- */

static void run_timer(void)
{
    struct io_timer *timer = world.timer;
    if (timer != NULL && timer->deadline_ns <= world.now_ns) {
        world.timer = NULL;
        timer->fire(timer);
    }
}

static void look_with(int64_t retention_ms, uint64_t kept_offsets)
{
    const struct log_retention total = {
        .retention_ms = retention_ms, .retention_bytes = -1, .kept_offsets = kept_offsets};
    tier_leader_look(&world.partition, &total, 1000000);
    run_timer();
}

static void look(void)
{
    look_with(-1, 0);
}

static void commit_notes(void)
{
    while (world.applied_count < world.note_count) {
        const struct archive_note *note = &world.notes[world.applied_count++];
        archive_list_apply(&world.partition.tier, note);
        tier_leader_applied(tier_of(&world.partition)->leader, note);
    }
    run_timer();
}

static void end_reading(size_t number)
{
    struct range_upload *upload = world.uploads[number];
    world.objects[number] = upload->object =
        (struct archive_object){.first_offset = upload->first_offset,
                                .end_offset = upload->first_offset + OBJECT_OFFSETS,
                                .term = TERM,
                                .nonce = number + 1,
                                .batch_bytes = 100,
                                .trailer_bytes = 100};
    upload->sending(upload);
    run_timer();
}

static void end_upload(size_t number, enum range_upload_result result)
{
    struct range_upload *upload = world.uploads[number];
    world.uploads[number] = NULL;
    upload->job = NULL;
    upload->done(upload, result, "the test says so");
    run_timer();
}

static void archive_up_to(uint64_t end_offset)
{
    world.closed_end = end_offset;
    look();
    commit_notes();
    while ((uint64_t)archive_list_end(world.partition.tier) < end_offset) {
        size_t number = world.upload_count - 1;
        end_reading(number);
        end_upload(number, RANGE_UPLOAD_OK);
        commit_notes();
    }
}

/* Changes a config in the metadata, and gives the partition its new rules. */
static void configure(const char *name, const char *value)
{
    const struct cluster_config_alteration alteration = {
        {name, (int32_t)strlen(name), value, (int32_t)strlen(value)}, CLUSTER_CONFIG_SET};
    struct cluster_problem problem;
    struct wire_writer record;
    wire_writer_init(&record, 64);
    cluster_plan_alter_topic_config(world.shard.metadata, &world.partition.spec.topic_id,
                                    &alteration, 1, false, &record, &problem);
    world.partition.rules = fixture_apply(world.shard.metadata, &record).topic->rules;
    attachments_add_wanted(&world.partition);
    tier_feature.configured(&world.partition);
}

static void switch_off(void)
{
    configure("remote.log.delete.on.disable", "true");
    configure("remote.storage.enable", "false");
}

/* Answers the requests of the running sweep for a folder with one object.  Returns true when the
 * sweep has deleted it. */
static bool sweep_deletes_key(const char *key)
{
    bool has_deleted = false;
    while (world.request != NULL) {
        struct io_store_request *request = world.request;
        world.request = NULL;
        if (request->operation == IO_STORE_LIST) {
            request->page =
                memory_allocate_zeroed(sizeof *request->page + sizeof request->page->entries[0]);
            request->page->count = 1;
            request->page->entries[0].modified_ms = world.modified_ms;
            (void)snprintf(request->page->entries[0].key, IO_STORE_KEY_SIZE, "%s", key);
        }
        has_deleted = has_deleted || request->operation == IO_STORE_DELETE;
        request->done(request);
    }
    return has_deleted;
}

static bool sweep_deletes(const struct archive_object *object)
{
    char key[ARCHIVE_KEY_BYTES];
    const struct archive_folder folder = partition_tier_folder(&world.partition);
    assert_non_null(world.request);
    return sweep_deletes_key(archive_key(key, &folder, object));
}

static bool next_sweep_deletes(const struct archive_object *object)
{
    look();
    if (world.request != NULL && sweep_deletes(object)) {
        return true;
    }
    world.now_ns += 100 * NS_PER_MS * GRACE_MS;
    look();
    return sweep_deletes(object);
}

static bool is_swept_after_days(const struct archive_object *object)
{
    assert_false(next_sweep_deletes(object));
    assert_false(next_sweep_deletes(object));
    world.now_ns += ORPHAN_MS * NS_PER_MS;
    return next_sweep_deletes(object);
}

static void answer_probe(enum io_store_result result)
{
    struct io_store_request *request = world.request;
    world.request = NULL;
    request->result = result;
    request->object_bytes = archive_object_bytes(&world.objects[0]);
    request->done(request);
}

static int set_up(void **state)
{
    (void)state;
    static const struct partition_feature *const features[] = {&tier_feature, NULL};
    static const struct broker_hooks hooks = {.partition_features = features};
    world = (struct world){
        .config = {.archive_delete_delay_ms = GRACE_MS, .archive_orphan_retention_ms = ORPHAN_MS},
        .ownership = ARCHIVE_OWNED,
        .shard = {.config = &world.config,
                  .hooks = &hooks,
                  .metadata = fixture_cluster(1, NULL),
                  .metadata_is_loaded = true,
                  .deletion_lease_ns = UINT64_MAX,
                  .store = (struct io_store_client *)&world},
        .partition = {.shard = &world.shard,
                      .spec = {.raft_group_id = 1001, .topic_id = fixture_id(1)},
                      .leadership = {.is_leader = true, .term = TERM}},
        .now_ns = 1,
        .decided_offset = 1000,
    };
    const struct cluster_topic_request request = fixture_request("t", 1, 1, 1, 1);
    world.shard.metadata->raised_levels[CLUSTER_FEATURE_FLOTILLA] = CLUSTER_LEVEL_FLOOR;
    cluster_set_owner(world.shard.metadata, &(struct cluster_owner){.has_archive = true});
    (void)fixture_create(world.shard.metadata, &request);
    configure("remote.storage.enable", "true");
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    attachments_free(&world.partition);
    for (size_t i = 0; i < world.upload_count; i++) {
        if (world.uploads[i] != NULL) {
            end_upload(i, RANGE_UPLOAD_GONE);
        }
    }
    (void)sweep_deletes_key("");
    assert_true(tier_service.is_idle(&world.shard));
    tier_service.free(&world.shard);
    cluster_metadata_free(world.shard.metadata);
    return 0;
}

/* ---- Uploads ---- */

static void notes_follow_their_objects_in_order(void **state)
{
    (void)state;
    archive_up_to(10);
    world.closed_end = 30;
    look();
    end_reading(1);
    end_reading(2); /* while the store sends the one before */
    end_upload(2, RANGE_UPLOAD_OK);
    assert_int_equal(world.note_count, world.applied_count);
    world.is_raft_full = true;
    end_upload(1, RANGE_UPLOAD_OK);
    world.is_raft_full = false;
    world.now_ns += NS_PER_SECOND;
    run_timer();
    commit_notes();
    assert_int_equal(archive_list_end(world.partition.tier), 30);
    assert_int_equal(world.upload_count, 3);
}

static void a_failed_upload_is_repeated_with_all_later_ones(void **state)
{
    (void)state;
    archive_up_to(10);
    world.closed_end = 30;
    look();
    end_reading(1);
    end_reading(2);
    end_upload(2, RANGE_UPLOAD_OK);
    end_upload(1, RANGE_UPLOAD_FAILED);
    assert_int_equal(world.upload_count, 3);
    world.now_ns += NS_PER_SECOND;
    run_timer();
    assert_int_equal(world.note_count, world.applied_count);
    assert_int_equal(world.uploads[3]->first_offset, 10);
    assert_true(is_swept_after_days(&world.objects[2]));
}

static void uploads_wait_for_the_first_verdict(void **state)
{
    (void)state;
    world.ownership = ARCHIVE_UNPROVEN;
    world.closed_end = 20;
    look();
    commit_notes();
    assert_int_equal(world.upload_count, 0);
    world.ownership = ARCHIVE_OWNED;
    look();
    world.ownership = ARCHIVE_UNPROVEN;
    end_reading(0);
    assert_int_equal(world.upload_count, 2);
}

static void uploads_end_at_the_last_stable_offset(void **state)
{
    (void)state;
    archive_up_to(10);
    world.closed_end = 30;
    world.decided_offset = 15;
    look();
    assert_int_equal(world.uploads[1]->limit_offset, 15);
}

static void the_list_begins_behind_a_deletion_that_is_not_committed_yet(void **state)
{
    (void)state;
    world.proposed_start = 7;
    archive_up_to(17);
    assert_int_equal(partition_log_start(&world.partition), 7);
}

/* ---- Retention ---- */

static void replicas_keep_all_that_is_not_archived(void **state)
{
    (void)state;
    assert_int_equal(tier_feature.hold(&world.partition, PARTITION_LOCAL_RETENTION), 0);
    archive_up_to(20);
    assert_int_equal(tier_feature.hold(&world.partition, PARTITION_LOCAL_RETENTION), 0);
    world.closed_end = 30;
    tier_probe(&world.partition, 1);
    answer_probe(IO_STORE_OK);
    assert_int_equal(world.dropped_end, 10);
    answer_probe(IO_STORE_OK);
    assert_int_equal(world.dropped_end, 20);
    assert_null(world.request);
    assert_int_equal(tier_feature.hold(&world.partition, PARTITION_LOCAL_RETENTION), 0);
    switch_off(); /* or this broker has old metadata */
    assert_true(partition_is_tiered(&world.partition));
}

static void a_missing_object_is_uploaded_again_and_keeps_its_segments(void **state)
{
    (void)state;
    archive_up_to(30);
    tier_probe(&world.partition, 1);
    answer_probe(IO_STORE_OK);
    answer_probe(IO_STORE_MISSING);
    assert_int_equal(world.upload_count, 4);
    assert_int_equal(world.uploads[3]->original->nonce, world.objects[1].nonce);
    end_upload(3, RANGE_UPLOAD_OK);
    answer_probe(IO_STORE_OK);
    assert_int_equal(world.dropped_end, 10);
}

static void retention_moves_the_start_and_spares_kept_offsets(void **state)
{
    (void)state;
    archive_up_to(30);
    world.local_start = 30;
    look();
    assert_int_equal(world.proposed_start, 0);
    look_with(1, 980);
    assert_int_equal(world.proposed_start, 20);
    look_with(1, 0);
    assert_int_equal(world.proposed_start, 30);
}

static void a_gap_behind_the_list_ends_it(void **state)
{
    (void)state;
    archive_up_to(10);
    world.local_start = 15;
    world.closed_end = 30;
    look();
    assert_int_equal(world.proposed_start, 15);
    assert_int_equal(world.upload_count, 1);
}

static void old_configs_delete_nothing(void **state)
{
    (void)state;
    archive_up_to(10);
    switch_off();
    /* An earlier leader has seen the next change. */
    world.partition.tier->config_version = world.shard.metadata->tiering.config_version + 1;
    look_with(1, 0);
    assert_int_equal(world.note_count, world.applied_count);
    assert_int_equal(world.proposed_start, 0);
    configure("remote.log.delete.on.disable", "true");
    look();
    commit_notes();
    assert_int_equal(archive_list_count(world.partition.tier), 0);
}

static void switching_off_outlasts_the_removal_of_its_permission(void **state)
{
    (void)state;
    archive_up_to(10);
    switch_off();
    configure("remote.log.delete.on.disable", "false");
    look();
    commit_notes();
    assert_int_equal(archive_list_count(world.partition.tier), 0);
}

static void switching_on_again_waits_for_the_empty_list(void **state)
{
    (void)state;
    archive_up_to(20);
    world.local_start = 10;
    switch_off();
    look();
    configure("remote.storage.enable", "true");
    world.closed_end = 30;
    look();
    commit_notes();
    assert_int_equal(world.uploads[2]->first_offset, 10);
}

/* ---- Sweeps ---- */

static void a_sweep_spares_all_that_counts_or_still_may(void **state)
{
    (void)state;
    archive_up_to(10);
    world.closed_end = 20;
    look();
    end_reading(1);
    assert_false(is_swept_after_days(&world.objects[0]));
    assert_false(is_swept_after_days(&world.objects[1]));
    end_upload(1, RANGE_UPLOAD_OK);
    assert_false(is_swept_after_days(&world.objects[1]));
    struct archive_object other = {
        .first_offset = 20, .end_offset = 30, .term = TERM + 1, .nonce = 99};
    assert_false(is_swept_after_days(&other));
    other.term = TERM - 1;
    assert_true(is_swept_after_days(&other));
}

static void a_sweep_spares_a_replacement_until_its_note_is_applied(void **state)
{
    (void)state;
    archive_up_to(10);
    tier_probe(&world.partition, 1);
    answer_probe(IO_STORE_MISSING);
    struct archive_object replacement = world.objects[0];
    replacement.nonce = 99;
    world.uploads[1]->object = replacement;
    assert_false(is_swept_after_days(&replacement));
    end_upload(1, RANGE_UPLOAD_OK);
    assert_false(is_swept_after_days(&replacement));
    commit_notes();
    assert_true(is_swept_after_days(&world.objects[0]));
}

static void each_unknown_object_gets_the_whole_retention(void **state)
{
    (void)state;
    archive_up_to(10);
    assert_false(next_sweep_deletes(&(struct archive_object){.end_offset = 10, .nonce = 98}));
    world.now_ns += ORPHAN_MS * NS_PER_MS;
    world.modified_ms++;
    assert_true(is_swept_after_days(&(struct archive_object){.end_offset = 10, .nonce = 99}));
}

static void an_object_beyond_the_end_of_the_log_stays(void **state)
{
    (void)state;
    archive_up_to(10);
    assert_false(is_swept_after_days(&(struct archive_object){.end_offset = 1001}));
    tier_service.tick(&world.shard);
    assert_int_equal(counter_read(&world.shard.stats.tier.objects_ahead), 1);
}

static void only_a_proven_owner_deletes(void **state)
{
    (void)state;
    archive_up_to(20);
    archive_list_move_start(world.partition.tier, 10);
    tier_probe(&world.partition, 1);
    world.ownership = ARCHIVE_UNPROVEN;
    answer_probe(IO_STORE_OK);
    assert_int_equal(world.dropped_end, 0);
    assert_false(is_swept_after_days(&world.objects[0]));
    world.ownership = ARCHIVE_OWNED;
    assert_true(next_sweep_deletes(&world.objects[0]));
}

static void a_deleted_object_gets_a_whole_grace_period(void **state)
{
    (void)state;
    archive_up_to(20);
    look();
    world.now_ns += NS_PER_MS * (GRACE_MS - 1);
    archive_list_move_start(world.partition.tier, 10);
    world.now_ns += NS_PER_MS;
    look();
    assert_false(sweep_deletes(&world.objects[0]));
    world.now_ns += NS_PER_MS * GRACE_MS;
    look();
    assert_true(sweep_deletes(&world.objects[0]));
}

static bool controller_deletes(uint64_t topic_number)
{
    char key[ARCHIVE_KEY_BYTES];
    struct archive_folder folder = partition_tier_folder(&world.partition);
    folder.topic_id = fixture_id(topic_number);
    tier_service.tick(&world.shard);
    world.now_ns += 100 * NS_PER_MS * GRACE_MS;
    tier_service.tick(&world.shard);
    return sweep_deletes_key(archive_key(key, &folder, &(struct archive_object){.end_offset = 1}));
}

static void the_controller_sweeps_only_topics_that_it_has_deleted(void **state)
{
    (void)state;
    struct cluster_problem problem;
    struct wire_writer record;
    struct buf *snapshot = NULL;
    assert_false(controller_deletes(1));
    wire_writer_init(&record, 64);
    cluster_plan_delete_topic(world.shard.metadata, &world.partition.spec.topic_id, 0, &record,
                              &problem);
    (void)fixture_apply(world.shard.metadata, &record);
    cluster_snapshot_write(world.shard.metadata, &snapshot);
    assert_true(
        cluster_snapshot_restore(world.shard.metadata, snapshot->data, snapshot->length_bytes));
    buf_release(snapshot);
    assert_int_equal(world.shard.metadata->tiering.config_version, 1);
    assert_true(controller_deletes(1));
    assert_false(controller_deletes(2)); /* of another cluster with this name */
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(notes_follow_their_objects_in_order),
        TEST(a_failed_upload_is_repeated_with_all_later_ones),
        TEST(uploads_wait_for_the_first_verdict),
        TEST(uploads_end_at_the_last_stable_offset),
        TEST(the_list_begins_behind_a_deletion_that_is_not_committed_yet),
        TEST(replicas_keep_all_that_is_not_archived),
        TEST(a_missing_object_is_uploaded_again_and_keeps_its_segments),
        TEST(retention_moves_the_start_and_spares_kept_offsets),
        TEST(a_gap_behind_the_list_ends_it),
        TEST(old_configs_delete_nothing),
        TEST(switching_off_outlasts_the_removal_of_its_permission),
        TEST(switching_on_again_waits_for_the_empty_list),
        TEST(a_sweep_spares_all_that_counts_or_still_may),
        TEST(a_sweep_spares_a_replacement_until_its_note_is_applied),
        TEST(each_unknown_object_gets_the_whole_retention),
        TEST(an_object_beyond_the_end_of_the_log_stays),
        TEST(only_a_proven_owner_deletes),
        TEST(a_deleted_object_gets_a_whole_grace_period),
        TEST(the_controller_sweeps_only_topics_that_it_has_deleted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
