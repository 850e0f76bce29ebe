/* SPDX-License-Identifier: Apache-2.0
 *
 * cluster_balance.c -- flotilla cluster balance: prints the controller's plan of moves, or has it
 * applied and shows the progress.
 */
#include "cli/command/cluster_balance.h"

#include "base/units.h"
#include "cli/client/controller_call.h"
#include "cli/command/command_table.h"
#include "cli/tool/output.h"
#include "cli/tool/progress.h"
#include "cli/tool/table.h"

#include <stdio.h>

#define POLL_MS 500
#define POLLS_A_LINE 20 /* where no terminal shows the progress */

static int send_request(struct admin_client *admin, void *context)
{
    struct balance_exchange *exchange = context;
    if (ADMIN_CALL_ANY(admin, balance_cluster, &exchange->request, &exchange->response)) {
        return controller_call_check("the balance", exchange->response.error_code,
                                     exchange->response.error_message);
    }
    /* A long balance outlasts the end of the broker that was asked. */
    return exchange->request.action == BALANCE_TELL_PROGRESS
               ? controller_call_check("", WIRE_ERROR_REQUEST_TIMED_OUT, wire_string_from(NULL))
               : admin_report(admin);
}

int cluster_balance_ask(const struct tool_options *options, struct balance_exchange *exchange,
                        enum balance_action action)
{
    exchange->request.action = (int8_t)action;
    return controller_call(options->admin, send_request, exchange);
}

static json_t *describe_plan(const struct balance_cluster_response *plan)
{
    json_t *moves = json_array();
    for (int32_t i = 0; i < plan->moves_count; i++) {
        const struct balance_cluster_response_move *move = &plan->moves[i];
        json_array_append_new(
            moves,
            json_pack("{so si so so sI so so}", "topic", tool_json_view(move->topic), "partition",
                      move->partition, "from", tool_json_ids(move->from, move->from_count), "to",
                      tool_json_ids(move->to, move->to_count), "bytes", (json_int_t)move->bytes,
                      "goal", tool_json_view(move->goal), "reason", tool_json_view(move->reason)));
    }
    return json_pack("{si sI si si so so}", "partitions", plan->move_count, "bytes",
                     (json_int_t)plan->bytes, "running", plan->running_count, "explicit",
                     plan->explicit_count, "awaited_broker",
                     plan->awaited_broker != 0 ? json_integer(plan->awaited_broker) : json_null(),
                     "moves", moves);
}

static void print_plan(const struct balance_cluster_response *plan, const json_t *moves)
{
    static const struct table_column columns[] = {{"TOPIC", .text = "topic"},
                                                  {">PARTITION", .number = "partition"},
                                                  {"FROM", .list = "from"},
                                                  {"TO", .list = "to"},
                                                  {">COPIES", .size = "bytes"},
                                                  {"REASON", .text = "reason"},
                                                  {0}};
    if (plan->move_count > 0) {
        table_print(moves, columns);
    }
    printf("partitions to move %d%s, to copy %s, moving already %d\n", plan->move_count,
           plan->moves_count < plan->move_count ? " (not all are listed)" : "",
           units_size(plan->bytes).text, plan->running_count);
    if (plan->explicit_count > 0) {
        printf("Explicit assignments stay (%d); --include-explicit moves them too.\n",
               plan->explicit_count);
    }
    if (plan->awaited_broker != 0) {
        printf("Nothing is evened out until broker %d is back and has caught up.\n",
               plan->awaited_broker);
    }
    fflush(stdout);
}

int cluster_balance_judge(const struct balance_cluster_response *news)
{
    if (news->state != BALANCE_DONE) {
        return tool_fail(news->state == BALANCE_CANCELLED
                             ? "the balance was cancelled"
                             : "the balance goes on; flotilla cluster balance --cancel ends it");
    }
    if (news->error_message.length > 0) {
        return controller_call_check("a move", WIRE_ERROR_INVALID_REPLICA_ASSIGNMENT,
                                     news->error_message);
    }
    if (news->running_count > 0) {
        return tool_fail(
            "%d moves wait for a broker that is down or full: see flotilla cluster health",
            news->running_count);
    }
    return news->awaited_broker == 0
               ? TOOL_DONE
               : tool_fail("the cluster is not even: run the command again when broker %d is back",
                           news->awaited_broker);
}

/* Waits for the end of the moves.  Repeats the order when a new controller leader knows of none. */
static int follow(const struct tool_options *options, struct balance_exchange *exchange)
{
    const struct balance_cluster_response *news = &exchange->response;
    int status = TOOL_DONE;
    for (uint32_t polls = 1;
         status == TOOL_DONE && news->state < BALANCE_DONE && progress_pause(POLL_MS); polls++) {
        char line[128];
        snprintf(line, sizeof line, "partitions moving %d, waiting %d with %s", news->running_count,
                 news->move_count, units_size(news->bytes).text);
        progress_show("%s", line);
        if (!tool_shows_progress(options) && polls % POLLS_A_LINE == 0) {
            fprintf(stderr, "%s\n", line);
        }
        status = cluster_balance_ask(options, exchange,
                                     news->state == BALANCE_NO_ORDER ? BALANCE_APPLY
                                                                     : BALANCE_TELL_PROGRESS);
    }
    progress_end();
    return status == TOOL_DONE ? cluster_balance_judge(news) : status;
}

static int run_cluster_balance(const struct tool_options *options)
{
    struct balance_exchange exchange = {
        .request = {.includes_explicit = tool_has_flag(options, "--include-explicit"),
                    .repairs_only = tool_has_flag(options, "--repair-only")}};
    bool applies = tool_has_flag(options, "--apply");
    bool cancels = tool_has_flag(options, "--cancel");
    if (applies && cancels) {
        return tool_usage("--apply and --cancel exclude each other");
    }
    int status = cluster_balance_ask(options, &exchange,
                                     cancels   ? BALANCE_CANCEL
                                     : applies ? BALANCE_APPLY
                                               : BALANCE_PLAN);
    if (status != TOOL_DONE) {
        return status;
    }
    if (cancels) {
        int running = exchange.response.running_count;
        return tool_report(options,
                           json_pack("{ss si}", "outcome", "cancelled", "running", running),
                           "cancelled; moves that go on to their end: %d\n", running);
    }
    json_t *plan = describe_plan(&exchange.response);
    if (!options->json) {
        print_plan(&exchange.response, json_object_get(plan, "moves"));
    }
    status = applies ? follow(options, &exchange) : TOOL_DONE;
    if (status != TOOL_DONE) {
        json_decref(plan);
        return status;
    }
    json_object_set_new(plan, "outcome", json_string(applies ? "applied" : "planned"));
    return tool_report(options, plan, "%s", applies ? "applied\n" : "");
}

const struct tool_command command_cluster_balance = {
    .group = "cluster",
    .name = "balance",
    .usage = "",
    .text = "Plans moves of replicas and leaders for racks, disks and an even load.",
    .details = "An assignment is no longer explicit once --include-explicit has moved it.",
    .options =
        TOOL_OPTIONS({"--apply", 0, NULL, "start the moves, and wait for their end"},
                     {"--repair-only", 0, NULL, "move nothing just to even the brokers out"},
                     {"--include-explicit", 0, NULL, "also move what an operator has assigned"},
                     {"--cancel", 0, NULL, "drop the moves that have not begun"}),
    .examples = TOOL_EXAMPLES("flotilla cluster balance", "flotilla cluster balance --apply"),
    .run = run_cluster_balance,
};
