/* SPDX-License-Identifier: Apache-2.0
 *
 * cluster_add.c -- flotilla cluster add: waits until a new broker has joined the cluster,
 * and moves replicas to it until it has the average number.
 *
 * The command keeps no state.  When it is interrupted, the cluster completes the moves that began;
 * the next run makes a new plan from the present state.
 */
#include "cli/client/cluster_view.h"
#include "cli/client/kafka_exchange.h"
#include "cli/client/reassignment.h"
#include "cli/command/command_table.h"
#include "cli/command/replica_plan.h"
#include "cli/tool/output.h"
#include "cli/tool/progress.h"
#include "cli/tool/units.h"
#include "cluster/cluster.h"

#include <stdio.h>
#include <string.h>

#define POLL_MS 500
#define SILENT_MS 5000 /* a longer wait is reported, even where no progress is shown */
#define UNDER_WAY_MAX 16
#define PATIENCE_MS 600000

struct addition {
    const struct tool_options *options;
    int32_t broker_id;
    struct planned_broker *brokers;
    size_t broker_count;
    const struct admin_partition *listed; /* all partitions at the time of the plan */
    struct planned_partition *partitions; /* the plan for each of them */
    size_t partition_count;
    size_t planned;
    size_t requested_count;
    int64_t free_slots;  /* further moves that may begin now */
    int64_t under_way;   /* at the last poll */
    int64_t patience_ms; /* longest time without a change */
    int64_t change_ms;   /* time of the last change */
    bool is_stalled;     /* nothing has changed for patience_ms */
    bool is_delay_reported;
    size_t moved;
    size_t cancelled; /* moves that somebody cancelled */
};

/* ---- Until it is there ---- */

static void report_wait(long long broker_id, const json_t *view, const char *reason)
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
    bool is_reported = false;
    bool is_reached = false;
    struct admin_http_error reason;
    int64_t begin_ms = units_monotonic_ms();
    for (bool is_over = false; !is_over;) {
        is_over = units_monotonic_ms() - begin_ms > options->timeout_ms;
        json_t *view = cluster_view(options, &reason);
        if (view == NULL && reason.is_refusal) {
            tool_fail("%s", reason.text);
            return NULL;
        }
        json_t *broker = cluster_view_broker(view, broker_id);
        if (member_is_true(broker, "leaving")) {
            json_decref(view);
            tool_fail("broker %lld is leaving the cluster; to keep it, run flotilla cluster "
                      "decommission %lld --cancel",
                      broker_id, broker_id);
            return NULL;
        }
        if (member_is_true(broker, "live")) {
            return view;
        }
        is_reached = is_reached || view != NULL;
        if (!is_reported &&
            (tool_shows_progress(options) || units_monotonic_ms() - begin_ms >= SILENT_MS)) {
            report_wait(broker_id, view, reason.text);
            is_reported = true;
        }
        json_decref(view);
        progress_pause(POLL_MS);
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
    addition->brokers =
        admin_allocate(addition->options->admin, json_array_size(rows), sizeof *addition->brokers);
    FOR_EACH_ITEM (row, rows) {
        addition->brokers[addition->broker_count++] = (struct planned_broker){
            .id = (int32_t)member_or_zero(row, "id"),
            .rack = json_string_value(json_object_get(row, "rack")),
            .takes_part = member_is_true(row, "live") && !member_is_true(row, "leaving")};
    }
}

/* Returns the row of a partition that is being moved, or NULL. */
static json_t *find_moving(const json_t *moving, const struct admin_partition *partition)
{
    FOR_EACH_ITEM (row, moving) {
        if (member_or_zero(row, "partition") == partition->index &&
            strcmp(json_string_value(json_object_get(row, "topic")), partition->topic->name) == 0) {
            return row;
        }
    }
    return NULL;
}

/* Copies the replicas without those that are being removed, which the metadata lists as well. */
static void gather_partitions(struct addition *addition, const json_t *moving)
{
    struct admin_client *admin = addition->options->admin;
    addition->listed = admin->partitions;
    addition->partition_count = (size_t)admin->partition_count;
    addition->partitions =
        admin_allocate(admin, addition->partition_count, sizeof *addition->partitions);
    for (size_t i = 0; i < addition->partition_count; i++) {
        const struct admin_ids *replicas = &addition->listed[i].replicas;
        const json_t *row = find_moving(moving, &addition->listed[i]);
        struct planned_partition *to = &addition->partitions[i];
        to->topic = (uint32_t)(addition->listed[i].topic - admin->topics);
        to->is_moving = row != NULL || replicas->count > PLANNED_REPLICAS_MAX;
        for (int32_t j = 0; j < replicas->count && to->replica_count < PLANNED_REPLICAS_MAX; j++) {
            if (!member_contains(row, "removing", replicas->ids[j])) {
                to->replicas[to->replica_count++] = replicas->ids[j];
            }
        }
    }
}

/* ---- The moves ---- */

/* A topic may have been deleted since the plan was made. */
static int check_response(const struct alter_partition_reassignments_response *response,
                          const char *place)
{
    if (response->error_code != WIRE_ERROR_NONE) {
        return admin_check_error(place, response->error_code, response->error_message);
    }
    for (int32_t i = 0; i < response->responses_count; i++) {
        for (int32_t j = 0; j < response->responses[i].partitions_count; j++) {
            const struct alter_partition_reassignments_response_reassignable_partition_response
                *row = &response->responses[i].partitions[j];
            if (row->error_code != WIRE_ERROR_NONE &&
                row->error_code != WIRE_ERROR_UNKNOWN_TOPIC_OR_PARTITION) {
                return admin_check_error(place, row->error_code, row->error_message);
            }
        }
    }
    return TOOL_DONE;
}

static int request_move(struct admin_client *admin, const struct admin_partition *listed,
                        struct planned_partition *planned)
{
    char place[300];
    struct reassignment_partition partition = {.partition_index = listed->index,
                                               .replicas = planned->replicas,
                                               .replicas_count = planned->replica_count};
    struct alter_partition_reassignments_response response;
    snprintf(place, sizeof place, "%s-%d", listed->topic->name, listed->index);
    return reassignment_alter(admin, listed->topic->name, &partition, 1, &response)
               ? check_response(&response, place)
               : TOOL_FAILED;
}

/* Returns how many partitions are being moved to the broker, or -1 after a message. */
static int64_t count_under_way(const struct addition *addition)
{
    json_t *moving = reassignment_list(addition->options->admin, NULL);
    if (moving == NULL) {
        return -1;
    }
    int64_t count = 0;
    FOR_EACH_ITEM (row, moving) {
        count += member_contains(row, "adding", addition->broker_id);
    }
    json_decref(moving);
    return count;
}

static void show_progress(const struct addition *addition)
{
    size_t ended = addition->requested_count > (size_t)addition->under_way
                       ? addition->requested_count - (size_t)addition->under_way
                       : 0;
    if (tool_shows_progress(addition->options)) {
        fprintf(stderr, "\r\033[Kbroker %d: %zu of %zu replicas to move", addition->broker_id,
                addition->planned - ended, addition->planned);
    }
}

/* Reports a long wait, also to a log file. */
static void report_delay(struct addition *addition)
{
    if (!addition->is_delay_reported && units_monotonic_ms() - addition->change_ms >= SILENT_MS) {
        addition->is_delay_reported = true;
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
static int wait_for_slot(struct addition *addition, int64_t bound)
{
    addition->change_ms = units_monotonic_ms(); /* a move was requested a moment ago, or none yet */
    for (;;) {
        int64_t count = count_under_way(addition);
        if (count < 0) {
            return TOOL_FAILED;
        }
        if (count != addition->under_way) {
            addition->under_way = count;
            addition->change_ms = units_monotonic_ms();
        }
        show_progress(addition);
        if (count < bound) {
            addition->free_slots = UNDER_WAY_MAX - count;
            return TOOL_DONE;
        }
        report_delay(addition);
        if (units_monotonic_ms() - addition->change_ms > addition->patience_ms) {
            return give_up(addition);
        }
        progress_pause(POLL_MS);
    }
}

static int move_partitions(struct addition *addition)
{
    int status = TOOL_DONE;
    for (size_t i = 0; i < addition->partition_count && status == TOOL_DONE; i++) {
        if (!addition->partitions[i].is_planned) {
            continue;
        }
        if (addition->free_slots == 0) { /* moves of an earlier run may still be under way */
            status = wait_for_slot(addition, UNDER_WAY_MAX);
        }
        if (status == TOOL_DONE) {
            status = request_move(addition->options->admin, &addition->listed[i],
                                  &addition->partitions[i]);
            addition->requested_count += status == TOOL_DONE;
            addition->free_slots--;
        }
    }
    if (addition->is_stalled) {
        return status;
    }
    /* The command waits for the moves that began, also after a refusal. */
    int ended = wait_for_slot(addition, 1);
    if (!addition->is_stalled && tool_shows_progress(addition->options)) {
        fprintf(stderr, "\r\033[K");
    }
    return status != TOOL_DONE ? status : ended;
}

/* ---- What has come of it ---- */

/* Returns whether the broker holds a replica that is not being removed. */
static bool is_held(int32_t broker_id, const struct admin_partition *partition,
                    const json_t *moving)
{
    bool is_listed = false;
    for (int32_t i = 0; i < partition->replicas.count; i++) {
        is_listed = is_listed || partition->replicas.ids[i] == broker_id;
    }
    return is_listed && !member_contains(find_moving(moving, partition), "removing", broker_id);
}

/* Loads the metadata anew.  Returns the moves under way, or NULL after a message. */
static json_t *load_state(struct admin_client *admin)
{
    json_t *moving = reassignment_list(admin, NULL);
    if (moving != NULL && !admin_connect(admin)) {
        json_decref(moving);
        return NULL;
    }
    return moving;
}

/* Counts completed and cancelled moves, after all planned moves have ended.  The moves of a deleted
 * topic count as neither. */
static int count_results(struct addition *addition)
{
    struct admin_client *admin = addition->options->admin;
    /* The broker that responds may learn of the last move a moment later. */
    progress_pause(POLL_MS);
    json_t *moving = load_state(admin);
    if (moving == NULL) {
        return TOOL_FAILED;
    }
    for (size_t i = 0; i < addition->partition_count; i++) {
        const struct admin_partition *before = &addition->listed[i];
        const struct admin_partition *now =
            admin_find_partition(admin, wire_string_from(before->topic->name), before->index);
        if (addition->partitions[i].is_planned && now != NULL) {
            bool is_moved = is_held(addition->broker_id, now, moving);
            addition->moved += is_moved;
            addition->cancelled += !is_moved;
        }
    }
    json_decref(moving);
    return TOOL_DONE;
}

static int move_replicas(struct addition *addition, const json_t *view)
{
    json_t *moving = load_state(addition->options->admin);
    if (moving == NULL) {
        return TOOL_FAILED;
    }
    gather_brokers(addition, view);
    gather_partitions(addition, moving);
    json_decref(moving);
    addition->planned =
        replica_plan_add_broker(addition->partitions, addition->partition_count, addition->brokers,
                                addition->broker_count, addition->broker_id);
    int status = move_partitions(addition);
    return status == TOOL_DONE && addition->planned > 0 ? count_results(addition) : status;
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
    if (!cluster_view_take_broker_id(options, "add", &broker_id) ||
        !tool_take_number(options, "--patience-ms", 1, INT32_MAX, &addition.patience_ms)) {
        return TOOL_USAGE;
    }
    json_t *view = wait_until_live(options, broker_id);
    if (view == NULL) {
        return TOOL_FAILED;
    }
    addition.broker_id = (int32_t)broker_id;
    kafka_exchange_use_client_id(CLUSTER_PLANNER_CLIENT_ID);
    int status = tool_has_flag(options, "--no-move") ? TOOL_DONE : move_replicas(&addition, view);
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
