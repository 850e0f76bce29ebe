/* SPDX-License-Identifier: Apache-2.0
 *
 * cluster_may_stop.c -- flotilla cluster may-stop: says whether writes go on when a broker stops
 * now.
 */
#include "cli/client/cluster_view.h"
#include "cli/command/command_table.h"
#include "cli/tool/output.h"
#include "cli/tool/progress.h"
#include "cli/tool/units.h"

#define PAUSE_MS 1000

static int report(const struct tool_options *options, json_t *verdict)
{
    bool may_stop =
        member_is_true(verdict, "may_stop") || (member_or_zero(verdict, "waiting_groups") == 0 &&
                                                tool_has_flag(options, "--allow-unreplicated"));
    json_object_set_new(verdict, "may_stop", json_boolean(may_stop));
    (void)tool_report(
        options, json_incref(verdict), "broker %lld: %s%s\n", member_or_zero(verdict, "id"),
        may_stop ? "may stop" : "must not stop: ", may_stop ? "" : member_text(verdict, "reason"));
    return may_stop ? TOOL_DONE : TOOL_UNWELL;
}

static int run_cluster_may_stop(const struct tool_options *options)
{
    int64_t broker_id = 0;
    int64_t wait_ms = 0;
    if (!cluster_view_take_broker_id(options, "may-stop", &broker_id) ||
        !tool_take_duration(options, "--wait", 0, INT32_MAX, &wait_ms)) {
        return TOOL_USAGE;
    }
    int64_t end_ms = units_monotonic_ms() + wait_ms;
    struct admin_http_error error;
    json_t *document = NULL;
    json_t *verdict = NULL;
    bool may_change = false;
    do {
        json_decref(document);
        document = admin_http_get_any(options, "/v1/may-stop", &error);
        verdict = cluster_view_broker(document, broker_id);
        /* A broker lists none while it has no metadata. */
        may_change = document == NULL
                         ? !error.is_refusal
                         : member_or_zero(verdict, "waiting_groups") > 0 ||
                               json_array_size(json_object_get(document, "brokers")) == 0;
        if (may_change && verdict != NULL) {
            progress_show("waiting: %s", member_text(verdict, "reason"));
        }
    } while (may_change && units_monotonic_ms() < end_ms && progress_pause(PAUSE_MS));
    progress_end();
    int status = document == NULL  ? tool_fail("%s", error.text)
                 : verdict == NULL ? tool_fail("broker %lld is not known to be part of the cluster",
                                               (long long)broker_id)
                                   : report(options, verdict);
    json_decref(document);
    return status;
}

const struct tool_command command_cluster_may_stop = {
    .group = "cluster",
    .name = "may-stop",
    .usage = "BROKER",
    .text = "Says whether all partitions go on when a broker stops now.",
    .details = "The exit status is 0 when it may stop, 3 when not, and 1 without an answer.",
    .options = TOOL_OPTIONS({"--wait", 0, "DURATION", "wait up to so long for the other replicas"},
                            {"--allow-unreplicated", 0, NULL,
                             "accept the stop of groups that need all their replicas"}),
    .examples = TOOL_EXAMPLES("flotilla cluster may-stop 2 --wait 10m"),
    .positionals_max = 1,
    .run = run_cluster_may_stop,
};
