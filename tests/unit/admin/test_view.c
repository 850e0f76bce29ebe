/* SPDX-License-Identifier: Apache-2.0
 *
 * test_view.c -- sums, rates, lag, health, history and permissions, on cluster views of a made-up
 * cluster.
 */
#include "admin/view/view_json.h"
#include "admin/view/view_metrics.h"
#include "delay/obstacle.h"
#include "wire/measure_lag.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define START_MS 1000000000
#define FIRST_GROUP_ID 1001

/* Brokers 1 and 2 hold the two partitions of "orders", and each leads one.  Broker 1 coordinates.
 */
static struct world {
    int64_t now_ms;
    uint32_t leaders[2];
    enum view_report_state answers[2];
    struct survey_broker_response_replica replicas[2][2]; /* by broker and partition */
    struct survey_broker_response_shard shards[2];
    struct survey_broker_response report;
    struct survey_broker_response_position positions[2];
    struct survey_broker_response_member member;
    struct survey_broker_response_group group;
    struct survey_broker_response_share shares[2];
    struct survey_broker_response_delay delays[2];
    int64_t accepted[2];
    const char *delay_target;
    int16_t report_versions[2];
    int reads_left;
    struct cluster_view *view;
    struct history *history;
    uint8_t *permissions;
    char *text;
} world;

static int begin(void **state)
{
    (void)state;
    world = (struct world){
        .now_ms = START_MS,
        .leaders = {1, 2},
        .report_versions = {SURVEY_BROKER_VERSION_MAX - 1,
                            SURVEY_BROKER_VERSION_MAX}, /* two releases */
        .answers = {REPORT_GIVEN, REPORT_GIVEN},
        .report = {.disk_free_bytes = 50,
                   .disk_total_bytes = 100,
                   .certificate_days = 99,
                   .shards_count = 1},
        .group = {.name = wire_string_from("billing"),
                  .has_had_members = true,
                  .members = &world.member,
                  .members_count = 1,
                  .positions = world.positions,
                  .positions_count = 2},
        .shards = {{.groups = &world.group, .groups_count = 1}},
        .reads_left = 1000000,
        .history = history_new(),
    };
    for (int i = 0; i < 2; i++) {
        world.replicas[0][i] = world.replicas[1][i] = (struct survey_broker_response_replica){
            .raft_group_id = FIRST_GROUP_ID + i, .end_offset = 100, .size_bytes = 1000};
        world.positions[i] = (struct survey_broker_response_position){
            .raft_group_id = FIRST_GROUP_ID + i, .offset = 100, .moved_ms = START_MS};
        world.shards[i].replicas = world.replicas[i];
        world.shards[i].replicas_count = 2;
    }
    return 0;
}

static int end(void **state)
{
    (void)state;
    view_free(world.view);
    history_free(world.history);
    free(world.text);
    return 0;
}

static struct cluster_view *lay_out(void)
{
    struct cluster_view *view = view_new();
    view->time_ms = view->clock_ms = world.now_ms;
    view->cluster = "test";
    view->own_id = view->controller = 1;
    view->has_metadata = true;
    view->broker_count = 2;
    view->topic_count = 1;
    view->brokers = view_allocate(view, 2, sizeof *view->brokers);
    view->topics = view_allocate(view, 1, sizeof *view->topics);
    struct view_partition *partitions = view_allocate(view, 2, sizeof *partitions);
    *view->topics = (struct view_topic){.name = "orders",
                                        .cleanup_policy = "delete",
                                        .delay.target = world.delay_target,
                                        .partitions = partitions,
                                        .partition_count = 2};
    for (uint32_t i = 0; i < 2; i++) {
        struct view_replica *replicas = view_allocate(view, 2, sizeof *replicas);
        replicas[0] = (struct view_replica){1, true, NULL, 0};
        replicas[1] = (struct view_replica){2, true, NULL, 0};
        partitions[i] = (struct view_partition){.raft_group_id = FIRST_GROUP_ID + i,
                                                .leader = world.leaders[i],
                                                .replica_count = 2,
                                                .replicas = replicas};
        view->brokers[i] = (struct view_broker){.id = i + 1,
                                                .address = "",
                                                .rack = "",
                                                .is_live = world.answers[i] != REPORT_DOWN,
                                                .report_state = world.answers[i]};
    }
    view_index(view);
    return view;
}

/* The record at offset n was written 100 - n seconds before the start. */
static void answer_lag(struct cluster_view *view, const struct lag_question *question)
{
    struct buf *body = lag_question_encode(question);
    struct measure_lag_request request;
    struct measure_lag_response response;
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, body->data, body->length_bytes, &view->arena);
    assert_true(measure_lag_request_decode(&request, MEASURE_LAG_VERSION_MAX, &cursor));
    assert_true(measure_lag_response_init_for(&response, &request, &view->arena));
    assert_int_equal(question->broker->report_state, REPORT_GIVEN);
    for (int32_t i = 0; i < request.places_count; i++) {
        const struct measure_lag_request_place *asked = &request.places[i];
        struct measure_lag_response_place *place = &response.places[i];
        place->start_offset = 0;
        place->end_offset = 100;
        place->was_read = asked->wants_time && asked->offset < 100 && world.reads_left > 0;
        place->record_ms = START_MS - (100 - asked->offset) * 1000;
        world.reads_left -= place->was_read;
    }
    struct wire_writer writer;
    wire_writer_init(&writer, 64);
    measure_lag_response_encode(&response, MEASURE_LAG_VERSION_MAX, &writer);
    view_take_lag(view, question, writer.buf);
    wire_writer_free(&writer);
    buf_release(body);
}

static void look_after(int64_t ms)
{
    world.now_ms += ms;
    struct cluster_view *view = lay_out();
    for (int i = 0; i < 2 && world.answers[i] == REPORT_GIVEN; i++) {
        struct wire_writer writer;
        wire_writer_init(&writer, 64);
        world.report.shards = &world.shards[i];
        view->brokers[i].report_version = world.report_versions[i];
        survey_broker_response_encode(&world.report, view->brokers[i].report_version, &writer);
        view_take_report(view, &view->brokers[i], wire_writer_take(&writer));
    }
    view_sum(view, world.view);
    const struct lag_question *questions = view_ask_lag(view, world.view);
    for (int i = 0; i < 2; i++) {
        if (questions[i].count > 0) {
            answer_lag(view, &questions[i]);
        }
    }
    view_sum_lag(view);
    view_sum_backlogs(view, world.view);
    view_free(world.view);
    world.view = view;
    history_add(world.history, view);
}

/* Returns the page with ' for ", until the next call. */
static const char *page(const char *path, const char *name)
{
    const struct filtered_view filtered = {world.view, world.permissions};
    free(world.text);
    if (strcmp(path, "/metrics") == 0) {
        size_t length = 0;
        FILE *out = open_memstream(&world.text, &length);
        view_metrics_print(out, &filtered);
        fclose(out);
    } else {
        world.text = view_json(&filtered, world.history, path, name);
    }
    for (char *at = world.text; at != NULL && *at != 0; at++) {
        if (*at == '"') {
            *at = '\'';
        }
    }
    return world.text;
}

static void expect(const char *path, const char *part)
{
    if (strstr(page(path, NULL), part) == NULL) {
        fail_msg("%s lacks %s: %.3000s", path, part, world.text);
    }
}

static void rates_ignore_what_a_missing_broker_did_meanwhile(void **state)
{
    (void)state;
    look_after(0);
    expect("/v1/topics", "'records':200,'bytes':2000,'disk_bytes':4000");
    expect("/v1/topics", "'records_in_per_second':null");
    world.replicas[0][0].records_in = 5;
    world.replicas[1][1].records_in = 100;
    look_after(2000);
    expect("/v1/topics", "'records_in_per_second':52.5");
    world.answers[1] = REPORT_SILENT;
    look_after(1000);
    world.answers[1] = REPORT_GIVEN;
    look_after(1000);
    expect("/v1/partitions", "[[1,[1,2],[1,2],0],[2,[1,2],[1,2],null]]");
    look_after(VIEW_RATE_MS_MAX + 1);
    expect("/v1/topics", "'records_in_per_second':null");
}

static void counters_of_topics_never_fall(void **state)
{
    (void)state;
    world.replicas[0][0].records_in = 30;
    world.replicas[0][1].records_in = 12;
    look_after(0);
    world.shards[0].replicas_count = 1;  /* one replica has moved away */
    world.replicas[0][0].records_in = 2; /* the other has started again */
    look_after(1000);
    expect("/metrics", "produce_records_total{topic='orders'} 44\n");
}

static void one_partition_that_stands_still_stalls_its_group(void **state)
{
    (void)state;
    look_after(2 * LAG_STILL_MS);
    expect("/v1/groups", "'lag':0,'lag_seconds':0,'progress':'caught_up'");
    world.positions[0].offset = 90;
    world.positions[0].moved_ms = world.now_ms;
    look_after(1000);
    expect("/v1/groups", "'lag':10,'lag_seconds':131,'progress':'moving'");
    world.reads_left = 1;
    world.positions[1].moved_ms = world.now_ms + LAG_STILL_MS;
    look_after(LAG_STILL_MS);
    expect("/v1/groups", "'lag_seconds':191,'progress':'stalled'");
    char since[100]; /* the last move of that partition, although the other has just moved */
    snprintf(since, sizeof since, "'partitions':2,'still_partitions':1,'still_ms':%lld,",
             (long long)world.positions[0].moved_ms);
    expect("/v1/groups", since);
    expect("/metrics", "stalled{group='billing',topic='orders'} 1");
    assert_int_equal(world.reads_left, 1); /* the record's time is remembered */
    world.group.members_count = 0;
    look_after(1000);
    expect("/v1/groups", "'stopped'");
    expect("/metrics", "stalled{group='billing',topic='orders'} 0");
}

static void the_first_record_after_a_quiet_time_stalls_nothing(void **state)
{
    (void)state;
    world.positions[0].offset = 99;
    world.positions[0].moved_ms = 0;
    look_after(0);
    expect("/v1/groups", "'lag':1,'lag_seconds':1,'progress':'moving'");
}

static void positions_take_turns_at_the_reads(void **state)
{
    (void)state;
    world.leaders[1] = 1;
    world.positions[1].offset = 10;
    for (int turn = 0; turn < 2; turn++) {
        world.positions[0].offset = 90 + turn;
        world.reads_left = 1;
        look_after(1000);
    }
    expect("/v1/groups", "'lag_seconds':92,");
}

static void an_unknown_lag_is_not_zero(void **state)
{
    (void)state;
    world.leaders[1] = 0;
    look_after(0);
    expect("/v1/groups", "'lag':null,'lag_seconds':null,'progress':'unknown'");
    assert_null(strstr(page("/metrics", NULL), "lag_records{"));
}

static void a_follower_speaks_for_a_silent_leader(void **state)
{
    (void)state;
    world.answers[1] = REPORT_SILENT;
    world.positions[1].offset = 93;
    look_after(0);
    expect("/v1/groups", "'lag':7,'lag_seconds':7");
    expect("/v1/topics", "'records':200");
    expect("/v1/health", "'complete':false,'missing':[{'broker':2,'reason':'does not answer'}]");
}

static void a_disk_without_a_size_is_not_low(void **state)
{
    (void)state;
    world.report.disk_free_bytes = -1;
    world.report.disk_total_bytes = -1;
    look_after(0);
    expect("/v1/health", "'status':'ok'");
}

static void free_space_is_compared_with_the_quota(void **state)
{
    (void)state;
    world.report_versions[0] = world.report_versions[1] = SURVEY_BROKER_VERSION_MAX;
    world.report.disk_total_bytes = 10000;
    world.report.disk_unusable_bytes = 9900;
    world.report.disk_free_bytes = 5;
    look_after(0);
    expect("/v1/health", "'status':'ok'");
    world.report.disk_free_bytes = 4;
    look_after(0);
    expect("/v1/health", "'code':'disk_low'");
}

static void health_names_the_worst_first(void **state)
{
    (void)state;
    world.report.disk_free_bytes = 4;
    world.report.certificate_days = 1;
    world.shards[0].failed_replicas = 2;
    look_after(0);
    expect("/v1/health", "'status':'warning','problems':[{'code':'disk_low'");
    expect("/v1/health", "expires in 1 day.");
    expect("/v1/health", "Broker 1 has stopped 2 replicas");
    world.shards[1].is_short_of_room = true;
    world.leaders[1] = 0;
    look_after(0);
    expect("/v1/health", "'status':'critical','problems':[{'code':'disk_full'");
    expect("/v1/health", "1 partition has no leader: orders-1.");
    world.report.lacks_token_keys = true;
    look_after(0);
    expect("/v1/health", "'code':'no_token_keys','severity':'critical','text':'Broker 2 has no");
}

static void no_page_names_what_the_http_client_may_not_describe(void **state)
{
    (void)state;
    static const char *const paths[] = {"/metrics",       "/v1/health", "/v1/topics",
                                        "/v1/partitions", "/v1/groups", "/v1/history"};
    world.leaders[1] = 0;
    look_after(0);
    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++) {
        world.permissions = (uint8_t[]){0, VIEW_MAY_DESCRIBE};
        assert_null(strstr(page(paths[i], NULL), "orders"));
        assert_true(world.group.is_queue ||
                    strstr(page("/v1/groups", "billing"), "orders") == NULL);
        assert_null(page("/v1/topics", "orders"));
        world.permissions = (uint8_t[]){VIEW_MAY_DESCRIBE, 0};
        assert_null(strstr(page(paths[i], NULL), "billing"));
        assert_null(page("/v1/groups", "billing"));
    }
}

static void names_of_any_bytes_stay_text(void **state)
{
    (void)state;
    world.group.name = (struct wire_string){"a\xff\0%", 4};
    look_after(0);
    assert_non_null(page("/v1/groups", "a%FF%00%25"));
    world.group.name = wire_string_from("a\"\n\\");
    look_after(0);
    expect("/metrics", "{group='a\\'\\n\\\\',");
}

static void an_escaped_name_hides_no_other_group(void **state)
{
    (void)state;
    static const char *const names[] = {"%FF", "\xff", "%FF%", "\xff", "%FF!", "\xff%"};
    static const char *const shown[] = {"%FF", "%FF%%", "%FF%", "%FF%%", "%FF!", "%FF%25"};
    enum { COUNT = sizeof names / sizeof names[0] };
    static struct survey_broker_response_group groups[COUNT];
    for (int i = 0; i < COUNT; i++) {
        groups[i] = world.group;
        groups[i].name = wire_string_from(names[i]);
    }
    world.shards[0].groups = groups;
    world.shards[0].groups_count = COUNT;
    look_after(0);
    assert_int_equal(world.view->group_count, COUNT - 1);
    for (int i = 0; i < COUNT; i++) {
        const struct view_group *group = view_group(world.view, shown[i]);
        assert_true(group != NULL && wire_string_equal(group->reported->name, names[i]));
    }
}

static void history_keeps_ten_minutes(void **state)
{
    (void)state;
    for (int second = 0; second < 1000; second++) {
        world.positions[0].offset = 100 - second / 10;
        look_after(1000);
    }
    assert_int_equal(history_count(world.history), HISTORY_SAMPLES);
    expect("/v1/history", "'lag':[40,40,41,");
    world.shards[0].groups_count = 0;
    look_after(590000);
    world.shards[0].groups_count = 1;
    look_after(5000);
    expect("/v1/history", "'lag':[99,null,99]");
}

static void metrics_keep_the_largest_lags(void **state)
{
    (void)state;
    enum { COUNT = METRICS_READINGS_MAX + 3 };
    static struct survey_broker_response_group groups[COUNT];
    static char names[COUNT][16];
    world.positions[1].offset = 1;
    for (int i = 0; i < COUNT; i++) {
        snprintf(names[i], sizeof names[i], "%04d", i);
        groups[i] = world.group;
        groups[i].name = wire_string_from(names[i]);
        groups[i].positions_count = i == COUNT - 1 ? 2 : 1;
    }
    world.shards[0].groups = groups;
    world.shards[0].groups_count = COUNT;
    look_after(0);
    expect("/metrics", "lag_records{group='5002',topic='orders'} 99");
    expect("/metrics", "\nflotilla_metrics_omitted_lags 3");
}

/* Makes a queue of "billing", and a delay topic of "orders". */
static void add_backlogs(void)
{
    world.group.is_queue = true;
    world.delay_target = "reminders";
    for (int i = 0; i < 2; i++) {
        world.report_versions[i] = SURVEY_BROKER_VERSION_MAX;
        world.accepted[i] = 50;
        world.shares[i] = (struct survey_broker_response_share){.group_id = world.group.name,
                                                                .raft_group_id = FIRST_GROUP_ID + i,
                                                                .lag = 10,
                                                                .acquired = 3,
                                                                .grace_left_ms = -1,
                                                                .oldest_ms = START_MS - 1000 * i,
                                                                .outcomes = &world.accepted[i],
                                                                .outcomes_count = 1};
        world.delays[i] = (struct survey_broker_response_delay){
            .raft_group_id = FIRST_GROUP_ID + i, .waiting = 4, .next_due_ms = START_MS - 2000 * i};
        world.shards[i].shares = &world.shares[i];
        world.shards[i].delays = &world.delays[i];
        world.shards[i].shares_count = world.shards[i].delays_count = 1;
    }
}

static void expect_unknown_backlogs(void)
{
    look_after(1000);
    assert_null(strstr(page("/metrics", NULL), "waiting_records{"));
    assert_null(strstr(world.text, "accepted_records_total{"));
    assert_null(strstr(world.text, "stalled{"));
    expect("/v1/topics", "'waiting':null,'next_due_ms':null");
    expect("/v1/groups",
           "'groups':[],'queues':[{'name':'billing','topic':'orders','members':0,'lag':null");
}

static void a_backlog_is_whole_or_unknown(void **state)
{
    (void)state;
    add_backlogs();
    look_after(0);
    expect("/metrics", "queue_waiting_records{group='billing',topic='orders'} 14\n");
    expect("/metrics", "record_age_seconds{group='billing',topic='orders'} 1.000\n");
    expect("/metrics", "delay_topic_waiting_records{topic='orders'} 8\n");
    expect("/metrics", "late_seconds{topic='orders'} 2.000\n");
    expect("/v1/health", "'status':'ok'");
    world.leaders[1] = 1; /* the former leader still reports */
    expect_unknown_backlogs();
    world.leaders[1] = 2;
    add_backlogs();
    world.shards[1].shares_count = 0; /* the leader loads */
    world.delays[1].waiting = -1;
    expect_unknown_backlogs();
}

static void counters_of_queues_fall_only_at_a_reset(void **state)
{
    (void)state;
    add_backlogs();
    look_after(0);
    world.answers[1] = REPORT_SILENT;
    expect_unknown_backlogs();
    world.answers[1] = REPORT_GIVEN;
    world.accepted[1] = 45;
    world.shares[1].leader_epoch++;
    look_after(1000);
    expect("/metrics", "accepted_records_total{group='billing',topic='orders'} 100\n");
    world.accepted[1] = 0;
    look_after(1000);
    expect("/metrics", "accepted_records_total{group='billing',topic='orders'} 50\n");
}

static void stalled_backlogs_are_named_only_with_the_rights(void **state)
{
    add_backlogs();
    world.shares[0].obstacle = SHARE_OBSTACLE_LETTER_TOPIC_MISSING;
    world.delays[0].obstacle = DELAY_OBSTACLE_TARGET_MISSING;
    world.shares[0].parked = 2;
    world.shares[0].grace_left_ms = 90000;
    world.leaders[1] = 0;
    look_after(0);
    expect("/v1/health", "Queue billing of topic orders has parked 2 jobs.");
    expect("/metrics", "retention_grace_seconds{group='billing',topic='orders'} 90.000\n");
    expect("/v1/health", "In queue billing of topic orders, dead letters wait");
    expect("/metrics", "queue_stalled{group='billing',topic='orders'} 1\n");
    world.permissions = (uint8_t[]){VIEW_MAY_DESCRIBE, 0};
    expect("/v1/health", "Jobs are stalled in 1 queue.");
    expect("/v1/health", "Jobs are parked in 1 queue.");
    expect("/v1/health", "Jobs are past their retention in 1 queue.");
    expect("/v1/topics", "'delay':{'target':null");
    no_page_names_what_the_http_client_may_not_describe(state);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(rates_ignore_what_a_missing_broker_did_meanwhile),
        TEST(counters_of_topics_never_fall),
        TEST(one_partition_that_stands_still_stalls_its_group),
        TEST(the_first_record_after_a_quiet_time_stalls_nothing),
        TEST(positions_take_turns_at_the_reads),
        TEST(an_unknown_lag_is_not_zero),
        TEST(a_follower_speaks_for_a_silent_leader),
        TEST(a_disk_without_a_size_is_not_low),
        TEST(free_space_is_compared_with_the_quota),
        TEST(health_names_the_worst_first),
        TEST(no_page_names_what_the_http_client_may_not_describe),
        TEST(names_of_any_bytes_stay_text),
        TEST(an_escaped_name_hides_no_other_group),
        TEST(history_keeps_ten_minutes),
        TEST(metrics_keep_the_largest_lags),
        TEST(a_backlog_is_whole_or_unknown),
        TEST(counters_of_queues_fall_only_at_a_reset),
        TEST(stalled_backlogs_are_named_only_with_the_rights),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
