/* SPDX-License-Identifier: Apache-2.0
 *
 * cluster_add.c -- flotilla cluster add: waits until a new broker has joined the cluster,
 * and moves a fair share of the replicas to it.
 *
 * The command keeps no state.  When it is interrupted, the cluster completes the moves that began;
 * the next run makes a new plan from the present state.
 */
#include "base/memory.h"
#include "cli/client/cluster_view.h"
#include "cli/client/kafka_client.h"
#include "cli/client/kafka_request.h"
#include "cli/client/reassignment.h"
#include "cli/command/command_table.h"
#include "cli/command/fair_share.h"
#include "cli/tool/output.h"
#include "wire/error.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#define LOOK_MS 500
#define SILENT_MS 5000   /* a longer wait is reported, even where no progress is shown */
#define UNDER_WAY_MAX 16 /* the same limit as for a broker that leaves */
#define PATIENCE_MS 600000

struct addition {
    const struct tool_options *options;
    int32_t broker_id;
    struct fair_share_broker *brokers;
    size_t broker_count;
    const rd_kafka_metadata_t *metadata;
    struct fair_share_partition *partitions; /* all of them, in the metadata's order */
    size_t partition_count;
    size_t planned;
    size_t asked;
    int64_t room;        /* further moves that may begin now */
    int64_t under_way;   /* at the last look */
    int64_t patience_ms; /* longest time without a change */
    int64_t change_ms;   /* time of the last change */
    bool is_stalled;     /* nothing has changed for patience_ms */
    bool is_delay_told;
    size_t moved;
    size_t cancelled; /* moves that somebody cancelled */
};

static int64_t now_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static void pause_look(void)
{
    const struct timespec pause = {.tv_nsec = LOOK_MS * 1000000L};
    nanosleep(&pause, NULL);
}

/* ---- Until it is there ---- */

static void tell_wait(long long broker_id, const json_t *view, const char *reason)
{
    if (view == NULL) {
        fprintf(stderr, "waiting for the controller leader: %s\n", tool_shown(reason));
        return;
    }
    fprintf(stderr, "waiting for broker %lld, which is %s\n", broker_id,
            cluster_view_broker(view, broker_id) != NULL ? "down" : "not in the cluster yet");
}

/* Waits until the broker is live.  Returns the controller leader's view, or NULL after a message.
 */
static json_t *wait_until_live(const struct tool_options *options, long long broker_id)
{
    bool is_told = false;
    bool is_reached = false;
    struct admin_http_error reason;
    int64_t begin_ms = now_ms();
    for (bool is_over = false; !is_over;) {
        is_over = now_ms() - begin_ms > options->timeout_ms;
        json_t *view = cluster_view(options, &reason);
        if (view == NULL && reason.is_refusal) {
            tool_fail("%s", reason.text);
            return NULL;
        }
        json_t *broker = cluster_view_broker(view, broker_id);
        if (json_is_true(json_object_get(broker, "leaving"))) {
            json_decref(view);
            tool_fail("broker %lld is leaving the cluster; to keep it, run flotilla cluster "
                      "decommission %lld --cancel",
                      broker_id, broker_id);
            return NULL;
        }
        if (json_is_true(json_object_get(broker, "live"))) {
            return view;
        }
        is_reached = is_reached || view != NULL;
        if (!is_told && (tool_shows_progress(options) || now_ms() - begin_ms >= SILENT_MS)) {
            tell_wait(broker_id, view, reason.text);
            is_told = true;
        }
        json_decref(view);
        pause_look();
    }
    if (!is_reached) {
        tool_fail("%s", reason.text);
        return NULL;
    }
    tool_fail("broker %lld is not in the cluster, or down: start flotillad with the cluster's "
              "name, broker_id: %lld, an empty data_directory, a certificate, and controllers that "
              "name a running broker; peer_allow of the other brokers must cover its address",
              broker_id, broker_id);
    return NULL;
}

/* ---- The plan ---- */

/* Takes the brokers from the view, which keeps the names of the racks. */
static void gather_brokers(struct addition *addition, const json_t *view)
{
    const json_t *rows = json_object_get(view, "brokers");
    size_t position;
    json_t *row;
    addition->brokers = memory_allocate(json_array_size(rows) * sizeof *addition->brokers);
    json_array_foreach(rows, position, row)
    {
        addition->brokers[addition->broker_count++] = (struct fair_share_broker){
            .id = (int32_t)json_integer_value(json_object_get(row, "id")),
            .rack = json_string_value(json_object_get(row, "rack")),
            .takes_part = json_is_true(json_object_get(row, "live")) &&
                          !json_is_true(json_object_get(row, "leaving"))};
    }
}

/* Returns the row of a partition that is being moved, or NULL. */
static json_t *find_moving(const json_t *moving, const char *topic, int32_t partition)
{
    size_t position;
    json_t *row;
    json_array_foreach(moving, position, row)
    {
        if (json_integer_value(json_object_get(row, "partition")) == partition &&
            strcmp(json_string_value(json_object_get(row, "topic")), topic) == 0) {
            return row;
        }
    }
    return NULL;
}

static bool is_removed(const json_t *row, int32_t broker_id)
{
    size_t position;
    json_t *id;
    json_array_foreach(json_object_get(row, "removing"), position, id)
    {
        if (json_integer_value(id) == broker_id) {
            return true;
        }
    }
    return false;
}

/* Copies the replicas without those that are being removed, which the metadata lists as well. */
static void gather_partition(struct fair_share_partition *to,
                             const rd_kafka_metadata_partition_t *from, const json_t *row)
{
    to->is_moving = row != NULL || from->replica_cnt > FAIR_SHARE_REPLICAS_MAX;
    for (int i = 0; i < from->replica_cnt && to->replica_count < FAIR_SHARE_REPLICAS_MAX; i++) {
        if (!is_removed(row, from->replicas[i])) {
            to->replicas[to->replica_count++] = from->replicas[i];
        }
    }
}

static void gather_partitions(struct addition *addition, const json_t *moving)
{
    const rd_kafka_metadata_t *metadata = addition->metadata;
    size_t count = 0;
    for (int i = 0; i < metadata->topic_cnt; i++) {
        count += (size_t)metadata->topics[i].partition_cnt;
    }
    addition->partitions = memory_allocate((count + 1) * sizeof *addition->partitions);
    for (int i = 0; i < metadata->topic_cnt; i++) {
        const rd_kafka_metadata_topic_t *topic = &metadata->topics[i];
        for (int j = 0; j < topic->partition_cnt; j++) {
            const rd_kafka_metadata_partition_t *from = &topic->partitions[j];
            struct fair_share_partition *to = &addition->partitions[addition->partition_count++];
            *to = (struct fair_share_partition){.topic = (uint32_t)i};
            gather_partition(to, from, find_moving(moving, topic->topic, from->id));
        }
    }
}

/* ---- The moves ---- */

static int judge(const struct alter_partition_reassignments_response *response, void *context)
{
    const char *place = context;
    if (response->error_code != WIRE_ERROR_NONE) {
        return kafka_request_status(place, response->error_code, response->error_message);
    }
    for (int32_t i = 0; i < response->responses_count; i++) {
        for (int32_t j = 0; j < response->responses[i].partitions_count; j++) {
            const struct alter_partition_reassignments_response_reassignable_partition_response
                *row = &response->responses[i].partitions[j];
            if (row->error_code != WIRE_ERROR_NONE) {
                return kafka_request_status(place, row->error_code, row->error_message);
            }
        }
    }
    return TOOL_DONE;
}

static int ask_for(const struct addition *addition, const char *topic, int32_t number,
                   struct fair_share_partition *planned)
{
    char place[300];
    struct reassignment_partition partition = {.partition_index = number,
                                               .replicas = planned->replicas,
                                               .replicas_count = planned->replica_count};
    snprintf(place, sizeof place, "%s-%d", topic, number);
    return reassignment_ask(addition->options, topic, &partition, 1, judge, place);
}

/* Returns how many partitions are being moved to the broker, or -1 after a message. */
static int64_t count_under_way(const struct addition *addition)
{
    json_t *moving = reassignment_list(addition->options, NULL);
    if (moving == NULL) {
        return -1;
    }
    int64_t count = 0;
    size_t position;
    json_t *row;
    json_array_foreach(moving, position, row)
    {
        size_t place;
        json_t *id;
        json_array_foreach(json_object_get(row, "adding"), place, id)
        {
            count += json_integer_value(id) == addition->broker_id;
        }
    }
    json_decref(moving);
    return count;
}

static void show_progress(const struct addition *addition)
{
    size_t ended = addition->asked > (size_t)addition->under_way
                       ? addition->asked - (size_t)addition->under_way
                       : 0;
    if (tool_shows_progress(addition->options)) {
        fprintf(stderr, "\r\033[Kbroker %d: %zu of %zu replicas to move", addition->broker_id,
                addition->planned - ended, addition->planned);
    }
}

/* Reports a long wait, also to a log file. */
static void tell_delay(struct addition *addition)
{
    if (!addition->is_delay_told && now_ms() - addition->change_ms >= SILENT_MS) {
        addition->is_delay_told = true;
        fprintf(stderr,
                "%sbroker %d: waiting for %lld replica%s to be filled; flotilla topic reassign "
                "--list shows them\n",
                tool_shows_progress(addition->options) ? "\r\033[K" : "", addition->broker_id,
                (long long)addition->under_way, addition->under_way == 1 ? "" : "s");
    }
}

static int give_up(struct addition *addition)
{
    addition->is_stalled = true;
    if (tool_shows_progress(addition->options)) {
        fprintf(stderr, "\r\033[K");
    }
    return tool_fail("broker %d: %lld replicas are being moved, and none has arrived for %lld s; "
                     "flotilla topic reassign --list shows them. The moves continue; run flotilla "
                     "cluster add %d again to move the rest",
                     addition->broker_id, (long long)addition->under_way,
                     (long long)addition->patience_ms / 1000, addition->broker_id);
}

/* Waits until fewer than bound partitions are being moved. */
static int wait_for_room(struct addition *addition, int64_t bound)
{
    addition->change_ms = now_ms(); /* a move was requested a moment ago, or none yet */
    for (;;) {
        int64_t count = count_under_way(addition);
        if (count < 0) {
            return TOOL_FAILED;
        }
        if (count != addition->under_way) {
            addition->under_way = count;
            addition->change_ms = now_ms();
        }
        show_progress(addition);
        if (count < bound) {
            addition->room = UNDER_WAY_MAX - count;
            return TOOL_DONE;
        }
        tell_delay(addition);
        if (now_ms() - addition->change_ms > addition->patience_ms) {
            return give_up(addition);
        }
        pause_look();
    }
}

static int carry_out(struct addition *addition)
{
    int status = TOOL_DONE;
    size_t position = 0;
    for (int i = 0; i < addition->metadata->topic_cnt; i++) {
        const rd_kafka_metadata_topic_t *topic = &addition->metadata->topics[i];
        for (int j = 0; j < topic->partition_cnt; j++) {
            struct fair_share_partition *planned = &addition->partitions[position++];
            if (!planned->is_planned || status != TOOL_DONE) {
                continue;
            }
            if (addition->room == 0) { /* moves of an earlier run may still be under way */
                status = wait_for_room(addition, UNDER_WAY_MAX);
            }
            if (status == TOOL_DONE) {
                status = ask_for(addition, topic->topic, topic->partitions[j].id, planned);
                addition->asked += status == TOOL_DONE;
                addition->room--;
            }
        }
    }
    if (addition->is_stalled) {
        return status;
    }
    int ended =
        wait_for_room(addition, 1); /* wait for the moves that began, also after a refusal */
    if (!addition->is_stalled && tool_shows_progress(addition->options)) {
        fprintf(stderr, "\r\033[K");
    }
    return status != TOOL_DONE ? status : ended;
}

/* ---- What has come of it ---- */

static const rd_kafka_metadata_partition_t *find_partition(const rd_kafka_metadata_t *metadata,
                                                           const char *topic, int32_t number)
{
    for (int i = 0; i < metadata->topic_cnt; i++) {
        const rd_kafka_metadata_topic_t *row = &metadata->topics[i];
        if (strcmp(row->topic, topic) != 0) {
            continue;
        }
        for (int j = 0; j < row->partition_cnt; j++) {
            if (row->partitions[j].id == number) {
                return &row->partitions[j];
            }
        }
    }
    return NULL;
}

/* Returns whether the broker holds a replica that is not being removed. */
static bool is_held(const struct addition *addition, const rd_kafka_metadata_partition_t *partition,
                    const json_t *row)
{
    bool is_listed = false;
    for (int i = 0; i < partition->replica_cnt; i++) {
        is_listed = is_listed || partition->replicas[i] == addition->broker_id;
    }
    return is_listed && !is_removed(row, addition->broker_id);
}

/* Counts completed and cancelled moves.  The moves of a deleted topic count as neither. */
static void count_ends(struct addition *addition, const rd_kafka_metadata_t *now,
                       const json_t *moving)
{
    size_t position = 0;
    for (int i = 0; i < addition->metadata->topic_cnt; i++) {
        const rd_kafka_metadata_topic_t *topic = &addition->metadata->topics[i];
        for (int j = 0; j < topic->partition_cnt; j++) {
            int32_t number = topic->partitions[j].id;
            const rd_kafka_metadata_partition_t *partition =
                find_partition(now, topic->topic, number);
            if (!addition->partitions[position++].is_planned || partition == NULL) {
                continue;
            }
            if (is_held(addition, partition, find_moving(moving, topic->topic, number))) {
                addition->moved++;
            } else {
                addition->cancelled++;
            }
        }
    }
}

/* Counts the results after all planned moves have ended. */
static int take_stock(struct addition *addition, rd_kafka_t *client)
{
    const struct tool_options *options = addition->options;
    const rd_kafka_metadata_t *now = NULL;
    if (addition->planned == 0) {
        return TOOL_DONE;
    }
    pause_look(); /* the broker that answers may learn of the last move a moment later */
    json_t *moving = reassignment_list(options, NULL);
    if (moving == NULL) {
        return TOOL_FAILED;
    }
    int status = TOOL_DONE;
    rd_kafka_resp_err_t error = rd_kafka_metadata(client, 1, NULL, &now, options->timeout_ms);
    if (error != RD_KAFKA_RESP_ERR_NO_ERROR) {
        status = tool_fail("no metadata from %s: %s", options->brokers, rd_kafka_err2str(error));
    } else {
        count_ends(addition, now, moving);
        rd_kafka_metadata_destroy(now);
    }
    json_decref(moving);
    return status;
}

static int move_share(struct addition *addition, const json_t *view)
{
    const struct tool_options *options = addition->options;
    json_t *moving = reassignment_list(options, NULL);
    rd_kafka_t *client =
        moving == NULL ? NULL : tool_client(options, RD_KAFKA_PRODUCER, NULL, NULL);
    int status = TOOL_FAILED;
    if (client != NULL) {
        rd_kafka_resp_err_t error =
            rd_kafka_metadata(client, 1, NULL, &addition->metadata, options->timeout_ms);
        if (error != RD_KAFKA_RESP_ERR_NO_ERROR) {
            tool_fail("no metadata from %s: %s", options->brokers, rd_kafka_err2str(error));
        } else {
            gather_brokers(addition, view);
            gather_partitions(addition, moving);
            addition->planned =
                fair_share_plan(addition->partitions, addition->partition_count, addition->brokers,
                                addition->broker_count, addition->broker_id);
            status = carry_out(addition);
            if (status == TOOL_DONE) {
                status = take_stock(addition, client);
            }
            rd_kafka_metadata_destroy(addition->metadata);
        }
        rd_kafka_destroy(client);
    }
    json_decref(moving);
    memory_free(addition->brokers);
    memory_free(addition->partitions);
    return status;
}

static void print_outcome(const struct addition *addition)
{
    if (addition->options->json) {
        tool_print_json(json_pack("{sI ss sI sI}", "broker", (json_int_t)addition->broker_id,
                                  "outcome", "added", "moved", (json_int_t)addition->moved,
                                  "cancelled", (json_int_t)addition->cancelled));
        return;
    }
    printf("broker %d: added, %zu replicas moved", addition->broker_id, addition->moved);
    if (addition->cancelled > 0) {
        printf(", %zu moves cancelled", addition->cancelled);
    }
    printf("\n");
}

static int run_cluster_add(const struct tool_options *options)
{
    int64_t broker_id;
    struct addition addition = {.options = options, .patience_ms = PATIENCE_MS};
    const char *patience = tool_take_option(options, "--patience-ms");
    const char *text = tool_positional(options, 0);
    if (text == NULL) {
        return tool_usage("cluster add needs the id of a broker");
    }
    if (!tool_parse_number("the broker's id", text, 1, INT32_MAX, &broker_id) ||
        (patience != NULL &&
         !tool_parse_number("--patience-ms", patience, 1, INT32_MAX, &addition.patience_ms))) {
        return TOOL_USAGE;
    }
    json_t *view = wait_until_live(options, broker_id);
    if (view == NULL) {
        return TOOL_FAILED;
    }
    addition.broker_id = (int32_t)broker_id;
    int status = tool_has_flag(options, "--no-move") ? TOOL_DONE : move_share(&addition, view);
    json_decref(view);
    if (status == TOOL_DONE) {
        print_outcome(&addition);
    }
    return status;
}

const struct tool_command command_cluster_add = {
    .group = "cluster",
    .name = "add",
    .usage = "BROKER",
    .text = "Waits for a new broker, and moves a fair share of the replicas to it.",
    .options = TOOL_OPTIONS(
        {"--no-move", 0, NULL, "only wait until the broker has joined"},
        {"--patience-ms", 0, "N", "give up when no replica arrives for so long (default 600000)"}),
    .examples = TOOL_EXAMPLES("flotilla cluster add 4"),
    .positionals_max = 1,
    .run = run_cluster_add,
};
