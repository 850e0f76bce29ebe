/* SPDX-License-Identifier: Apache-2.0
 *
 * cluster_add.c -- flotilla cluster add: waits until a new broker has joined the cluster, and has
 * the balancer even the brokers out, as flotilla cluster balance --apply does.
 *
 * The moves go on when the command is interrupted.  The next run orders a plan from the present
 * state.
 */
#include "base/text.h"
#include "cli/client/admin_client.h"
#include "cli/client/cluster_view.h"
#include "cli/command/cluster_balance.h"
#include "cli/command/command_table.h"
#include "cli/tool/output.h"
#include "cli/tool/progress.h"
#include "cli/tool/units.h"

#include <stdio.h>

#define POLL_MS 500
#define SILENT_MS 5000 /* a longer wait is reported, even where no progress is shown */
#define PATIENCE_MS 600000

struct addition {
    const struct tool_options *options;
    int32_t broker_id;
    int64_t patience_ms; /* longest time in which no move begins or ends */
    json_t *lacked;      /* the partitions that had no replica on the broker before the moves */
    json_t *planned;     /* the partitions that the latest plan gives to the broker */
    int64_t moved;       /* lacked ones that the broker has in the end */
    int64_t cancelled;   /* planned ones that it does not have */
};

/* ---- Waiting for the broker ---- */

static void report_wait(long long broker_id, const json_t *view, const char *reason)
{
    if (view == NULL) {
        fprintf(stderr, "waiting for the controller leader: %s\n", tool_shown(reason));
        return;
    }
    fprintf(stderr, "waiting for broker %lld, which is %s\n", broker_id,
            cluster_view_broker(view, broker_id) != NULL ? "down" : "not in the cluster yet");
}

static int wait_until_live(const struct tool_options *options, long long broker_id)
{
    bool is_reported = false;
    bool is_reached = false;
    struct admin_http_error reason;
    int64_t begin_ms = units_monotonic_ms();
    for (bool is_over = false; !is_over;) {
        is_over = units_monotonic_ms() - begin_ms > options->timeout_ms;
        json_t *view = cluster_view(options, &reason);
        if (view == NULL && reason.is_refusal) {
            return tool_fail("%s", reason.text);
        }
        json_t *broker = cluster_view_broker(view, broker_id);
        if (member_is_true(broker, "leaving")) {
            json_decref(view);
            return tool_fail("broker %lld is leaving the cluster; to keep it, run flotilla cluster "
                             "decommission %lld --cancel",
                             broker_id, broker_id);
        }
        if (member_is_true(broker, "live")) {
            json_decref(view);
            return TOOL_DONE;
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
        return tool_fail("%s", reason.text);
    }
    return tool_fail(
        "broker %lld is not in the cluster, or down: start flotillad with the cluster's "
        "name, broker_id: %lld, an empty data_directory, a certificate, and controllers that "
        "name a running broker; peer_allow of the other brokers must cover its address",
        broker_id, broker_id);
}

/* ---- Counting moves ---- */

static void append_partition(json_t *list, struct wire_string topic, int32_t index)
{
    json_array_append_new(list,
                          json_pack("{so si}", "topic", tool_json_view(topic), "index", index));
}

static void note_lacked(const struct addition *addition)
{
    const struct admin_client *admin = addition->options->admin;
    for (int32_t i = 0; i < admin->partition_count; i++) {
        const struct admin_partition *partition = &admin->partitions[i];
        if (!admin_ids_have(partition->replicas, addition->broker_id)) {
            append_partition(addition->lacked, wire_string_from(partition->topic->name),
                             partition->index);
        }
    }
}

static void note_planned(const struct addition *addition,
                         const struct balance_cluster_response *plan)
{
    json_array_clear(addition->planned);
    for (int32_t i = 0; i < plan->moves_count; i++) {
        const struct balance_cluster_response_move *move = &plan->moves[i];
        if (admin_ids_have((struct admin_ids){move->to, move->to_count}, addition->broker_id)) {
            append_partition(addition->planned, move->topic, move->partition);
        }
    }
}

/* Leaves out the partitions of topics that were deleted meanwhile. */
static int64_t count_partitions(const struct addition *addition, const json_t *list,
                                bool is_on_broker)
{
    int64_t count = 0;
    FOR_EACH_ITEM (item, list) {
        const struct admin_partition *partition = admin_find_partition(
            addition->options->admin, wire_string_from(member_text(item, "topic")),
            (int32_t)member_number(item, "index"));
        count += partition != NULL &&
                 admin_ids_have(partition->replicas, addition->broker_id) == is_on_broker;
    }
    return count;
}

/* ---- Moving replicas ---- */

/* Orders the moves.  The balancer evens nothing out while a broker starts, as the new one may still
 * do, so this function repeats the order until the tool's timeout. */
static int order_moves(const struct addition *addition, struct balance_exchange *exchange)
{
    const struct tool_options *options = addition->options;
    int64_t end_ms = units_monotonic_ms() + options->timeout_ms;
    int status = TOOL_DONE;
    do {
        status = cluster_balance_ask(options, exchange, BALANCE_APPLY);
    } while (status == TOOL_DONE && exchange->response.awaited_broker != 0 &&
             units_monotonic_ms() < end_ms && progress_pause(POLL_MS));
    if (status == TOOL_DONE) {
        note_planned(addition, &exchange->response);
    }
    return status;
}

static int follow_moves(const struct addition *addition, struct balance_exchange *exchange)
{
    const struct balance_cluster_response *news = &exchange->response;
    int32_t planned = news->move_count + news->running_count;
    int32_t left = planned;
    int64_t change_ms = units_monotonic_ms();
    bool is_reported = false;
    int status = TOOL_DONE;
    while (status == TOOL_DONE && news->state < BALANCE_DONE && progress_pause(POLL_MS)) {
        int64_t quiet_ms = units_monotonic_ms() - change_ms;
        if (quiet_ms > addition->patience_ms) {
            progress_end();
            return tool_fail("broker %d: %d replicas are being moved, and none has arrived for "
                             "%lld s; flotilla topic reassign --list shows them. The moves "
                             "continue; run flotilla cluster add %d again to wait for them",
                             addition->broker_id, news->running_count,
                             (long long)addition->patience_ms / 1000, addition->broker_id);
        }
        if (quiet_ms >= SILENT_MS && !is_reported) {
            is_reported = true;
            progress_end();
            fprintf(stderr,
                    "broker %d: waiting for %d replica%s to be filled; flotilla topic reassign "
                    "--list shows them\n",
                    addition->broker_id, news->running_count, text_plural(news->running_count));
        }
        progress_show("broker %d: %d of %d replicas to move", addition->broker_id, left, planned);
        status = news->state == BALANCE_NO_ORDER /* the controller leader has changed */
                     ? order_moves(addition, exchange)
                     : cluster_balance_ask(addition->options, exchange, BALANCE_TELL_PROGRESS);
        if (left != news->move_count + news->running_count) {
            left = news->move_count + news->running_count;
            change_ms = units_monotonic_ms();
        }
    }
    progress_end();
    return status == TOOL_DONE ? cluster_balance_judge(news) : status;
}

static int move_replicas(struct addition *addition)
{
    struct balance_exchange exchange = {0};
    if (!admin_connect(addition->options->admin)) {
        return TOOL_FAILED;
    }
    note_lacked(addition);
    if (order_moves(addition, &exchange) != TOOL_DONE ||
        follow_moves(addition, &exchange) != TOOL_DONE) {
        return TOOL_FAILED;
    }
    progress_pause(POLL_MS); /* the broker that responds may learn of the last move later */
    if (!admin_connect(addition->options->admin)) {
        return TOOL_FAILED;
    }
    addition->moved = count_partitions(addition, addition->lacked, true);
    addition->cancelled = count_partitions(addition, addition->planned, false);
    return TOOL_DONE;
}

static void print_outcome(const struct addition *addition)
{
    if (addition->options->json) {
        tool_print_json(json_pack("{sI ss sI sI}", "broker", (json_int_t)addition->broker_id,
                                  "outcome", "added", "moved", (json_int_t)addition->moved,
                                  "cancelled", (json_int_t)addition->cancelled));
        return;
    }
    printf("broker %d: added, %lld replicas moved", addition->broker_id,
           (long long)addition->moved);
    if (addition->cancelled > 0) {
        printf(", %lld moves cancelled", (long long)addition->cancelled);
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
    addition.broker_id = (int32_t)broker_id;
    int status = wait_until_live(options, broker_id);
    if (status == TOOL_DONE && !tool_has_flag(options, "--no-move")) {
        addition.lacked = json_array();
        addition.planned = json_array();
        status = move_replicas(&addition);
        json_decref(addition.lacked);
        json_decref(addition.planned);
    }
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
    .details =
        "The moves are those of flotilla cluster balance --apply, so explicit assignments stay.",
    .options = TOOL_OPTIONS(
        {"--no-move", 0, NULL, "only wait until the broker has joined"},
        {"--patience-ms", 0, "N", "fail when no replica arrives for so long (default 600000)"}),
    .examples = TOOL_EXAMPLES("flotilla cluster add 4"),
    .positionals_max = 1,
    .run = run_cluster_add,
};
