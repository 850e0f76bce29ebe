/* SPDX-License-Identifier: Apache-2.0
 *
 * queue_redrive.c -- flotilla queue redrive: releases the parked jobs of a queue, or sends its dead
 * letters back to its topics.
 */
#include "base/text.h"
#include "cli/client/queues.h"
#include "cli/client/redrive_client.h"
#include "cli/command/command_table.h"
#include "cli/tool/output.h"
#include "cli/tool/progress.h"

static void report(const struct tool_options *options, const struct redrive_order *order,
                   const struct redrive_result *result)
{
    json_t *row = json_pack("{so sI sI sI sI sb}", "queue", tool_json_text(order->queue), "sent",
                            result->sent, "skipped", result->skipped, "repeated", result->repeated,
                            "released", result->released, "dry_run", order->is_dry_run);
    if (*result->topic == 0) {
        tool_report(options, row, "%s %lld parked message%s of %s\n",
                    order->is_dry_run ? "would release" : "released", result->released,
                    text_plural(result->released), tool_shown(order->queue));
    } else {
        tool_report(options, row, "%s %lld dead letter%s of %s back\n",
                    order->is_dry_run ? "would send" : "sent", result->sent,
                    text_plural(result->sent), tool_shown(order->queue));
    }
}

static int redrive(struct admin_client *admin, const struct redrive_order *order)
{
    struct redrive_client client = {.admin = admin};
    const struct redrive_host host = redrive_client_host(&client);
    const char *done = order->is_dry_run ? "would send" : "sent";
    struct redrive_result result;
    progress_catch_interrupts();
    if (!redrive_run(&host, order, &result)) {
        tool_fail("%s", result.problem);
        if (result.released > 0) {
            report(admin->options, order, &result);
        }
        if (result.sent > 0 || result.may_skip) {
            tool_fail("%s %lld back before that; the next run goes on from there%s", done,
                      result.sent,
                      result.may_skip ? ", and --skip-failed leaves such letters out" : "");
        }
        return TOOL_FAILED;
    }
    if (result.repeated > 0 && !admin->options->json) {
        tool_fail("%lld of the letters only repeated earlier ones", result.repeated);
    }
    report(admin->options, order, &result);
    return result.skipped == 0 && !progress_is_interrupted() ? TOOL_DONE : TOOL_FAILED;
}

static int run_queue_redrive(const struct tool_options *options)
{
    struct redrive_order order = {.queue = tool_positional(options, 0),
                                  .count_max = INT64_MAX,
                                  .is_dry_run = tool_has_flag(options, "--dry-run"),
                                  .skips_failed = tool_has_flag(options, "--skip-failed")};
    if (order.queue == NULL) {
        return tool_usage("queue redrive needs a queue");
    }
    if (!tool_take_number(options, "--count", 1, INT64_MAX, &order.count_max)) {
        return TOOL_USAGE;
    }
    struct groups queues = {0};
    bool exists = admin_connect(options->admin) &&
                  queues_describe_existing(options->admin,
                                           groups_add(&queues, wire_string_from(order.queue)));
    groups_free(&queues);
    return exists ? redrive(options->admin, &order) : TOOL_FAILED;
}

const struct tool_command command_queue_redrive = {
    .group = "queue",
    .name = "redrive",
    .usage = "QUEUE",
    .text = "Gives a queue's parked messages or dead letters new attempts.",
    .details = "A queue without a dead-letter topic parks the messages that it abandons.  They\n"
               "are released in place, also while workers run.\n"
               "Dead letters go back to their partitions as new messages, which other readers\n"
               "get too.  Each goes back once: the consumer group QUEUE.redrive keeps the place.",
    .options =
        TOOL_OPTIONS({"--count", 'n', "N", "stop after N messages"},
                     {"--skip-failed", 0, NULL, "leave out letters that are damaged or refused"},
                     {"--dry-run", 0, NULL, "show what would happen, and change nothing"}),
    .examples = TOOL_EXAMPLES("flotilla queue redrive workers --count 10"),
    .positionals_max = 1,
    .run = run_queue_redrive,
};
