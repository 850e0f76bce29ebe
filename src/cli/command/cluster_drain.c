/* SPDX-License-Identifier: Apache-2.0
 *
 * cluster_drain.c -- flotilla cluster drain and undrain: take the leaderships from a broker, and
 * let it lead again.
 */
#include "cli/client/cluster_view.h"
#include "cli/client/controller_call.h"
#include "cli/command/command_table.h"
#include "cli/tool/output.h"
#include "cli/tool/progress.h"
#include "cli/tool/units.h"
#include "wire/drain_broker.h"

#define POLL_MS 200
#define WAIT_MS 60000

static int send_request(struct admin_client *admin, void *request)
{
    struct drain_broker_response response;
    return ADMIN_CALL_ANY(admin, drain_broker, request, &response)
               ? controller_call_check("the drain", response.error_code, response.error_message)
               : admin_report(admin);
}

static int await_transfers(const struct tool_options *options, long long broker_id, int64_t wait_ms)
{
    int64_t end_ms = units_monotonic_ms() + wait_ms;
    struct admin_http_error error;
    long long left = -1; /* unknown */
    do {
        json_t *view = cluster_view(options, &error);
        const json_t *broker = cluster_view_broker(view, broker_id);
        bool leads_others = member_or_zero(view, "controller") == broker_id &&
                            json_array_size(json_object_get(view, "brokers")) > 1;
        left = view != NULL ? member_or_zero(broker, "transferable_leaders") + leads_others : -1;
        json_decref(view);
        if (left > 0) {
            progress_show("broker %lld: %lld leaderships to transfer", broker_id, left);
        }
    } while (left != 0 && (left > 0 || !error.is_refusal) && units_monotonic_ms() < end_ms &&
             progress_pause(POLL_MS));
    progress_end();
    if (left < 0) {
        return tool_fail("broker %lld is marked as drained, but its progress cannot be shown: %s",
                         broker_id, tool_shown(error.text));
    }
    return left == 0
               ? TOOL_DONE
               : tool_fail("broker %lld is marked as drained, but still leads %lld Raft groups in "
                           "which no fitter replica is in sync: see flotilla cluster health",
                           broker_id, left);
}

static int run(const struct tool_options *options, bool is_drained)
{
    int64_t broker_id = 0;
    int64_t wait_ms = is_drained ? WAIT_MS : 0;
    if (!cluster_view_take_broker_id(options, is_drained ? "drain" : "undrain", &broker_id) ||
        (is_drained && !tool_take_duration(options, "--wait", 0, INT32_MAX, &wait_ms))) {
        return TOOL_USAGE;
    }
    struct drain_broker_request request = {
        .broker_id = (int32_t)broker_id,
        .is_drained = is_drained,
        .ends_at_restart = is_drained && tool_has_flag(options, "--until-restart")};
    int status = controller_call(options->admin, send_request, &request);
    if (status == TOOL_DONE && wait_ms > 0) {
        status = await_transfers(options, broker_id, wait_ms);
    }
    if (status != TOOL_DONE) {
        return status;
    }
    const char *outcome = !is_drained ? "undrained" : wait_ms > 0 ? "drained" : "draining";
    return tool_report(options,
                       json_pack("{sI ss}", "broker", (json_int_t)broker_id, "outcome", outcome),
                       "broker %lld: %s\n", (long long)broker_id, outcome);
}

static int run_cluster_drain(const struct tool_options *options)
{
    return run(options, true);
}

static int run_cluster_undrain(const struct tool_options *options)
{
    return run(options, false);
}

const struct tool_command command_cluster_drain = {
    .group = "cluster",
    .name = "drain",
    .usage = "BROKER",
    .text = "Moves the leaderships of a broker to the others, and keeps them away.",
    .details = "The broker keeps its replicas, and leads partitions that have no other one.",
    .options = TOOL_OPTIONS(
        {"--until-restart", 0, NULL, "end the drain with the broker's next start"},
        {"--wait", 0, "DURATION", "wait up to so long for the transfers (default 1m)"}),
    .examples = TOOL_EXAMPLES("flotilla cluster drain 3"),
    .positionals_max = 1,
    .run = run_cluster_drain,
};

const struct tool_command command_cluster_undrain = {
    .group = "cluster",
    .name = "undrain",
    .usage = "BROKER",
    .text = "Lets a drained broker lead again.",
    .examples = TOOL_EXAMPLES("flotilla cluster undrain 3"),
    .positionals_max = 1,
    .run = run_cluster_undrain,
};
