/* SPDX-License-Identifier: Apache-2.0
 *
 * cluster_decommission.c -- flotilla cluster decommission: removes a broker from the cluster and
 * shows the progress, or cancels the removal.
 */
#include "base/text.h"
#include "cli/client/cluster_view.h"
#include "cli/client/controller_call.h"
#include "cli/command/command_table.h"
#include "cli/tool/output.h"
#include "cli/tool/progress.h"
#include "wire/recommission_broker.h"
#include "wire/unregister_broker.h"

#include <stdio.h>

#define POLL_MS 500
#define MISSED_POLLS_REPORTED 10 /* longer than an election takes */

static int check_result(long long broker_id, int16_t error, struct wire_string message)
{
    char subject[32];
    snprintf(subject, sizeof subject, "broker %lld", broker_id);
    return controller_call_check(subject, error, message);
}

static int unregister(struct admin_client *admin, void *context)
{
    int32_t broker_id = *(const int32_t *)context;
    const struct unregister_broker_request request = {.broker_id = broker_id};
    struct unregister_broker_response response;
    return ADMIN_CALL_ANY(admin, unregister_broker, &request, &response)
               ? check_result(broker_id, response.error_code, response.error_message)
               : admin_report(admin);
}

static int recommission(struct admin_client *admin, void *context)
{
    int32_t broker_id = *(const int32_t *)context;
    const struct recommission_broker_request request = {.broker_id = broker_id};
    struct recommission_broker_response response;
    return ADMIN_CALL_ANY(admin, recommission_broker, &request, &response)
               ? check_result(broker_id, response.error_code, response.error_message)
               : admin_report(admin);
}

/* ---- Progress ---- */

/* Only a leader can move a replica.  Returns true after naming a partition that has none. */
static bool report_leaderless(struct admin_client *admin, long long broker_id)
{
    if (!admin_reload(admin)) {
        return false;
    }
    for (int32_t i = 0; i < admin->partition_count; i++) {
        const struct admin_partition *partition = &admin->partitions[i];
        if (partition->leader < 0 && admin_ids_have(partition->replicas, (int32_t)broker_id)) {
            fprintf(stderr,
                    "broker %lld: waiting for partitions without a leader, such as %s-%d; start "
                    "their brokers, or delete the topics of which no copy is left\n",
                    broker_id, tool_shown(partition->topic->name), partition->index);
            return true;
        }
    }
    return false;
}

static int follow(const struct tool_options *options, long long broker_id)
{
    long long shown = -1;
    struct admin_http_error reason;
    bool is_reported = false;
    for (int missed = 0, polls = 1;; polls++, progress_pause(POLL_MS)) {
        json_t *view = cluster_view(options, &reason);
        if (view == NULL && reason.is_refusal) {
            return tool_fail("broker %lld is leaving, but its progress cannot be shown: %s",
                             broker_id, tool_shown(reason.text));
        }
        if (view == NULL && ++missed == MISSED_POLLS_REPORTED) {
            fprintf(stderr, "broker %lld is leaving, but its progress cannot be shown: %s\n",
                    broker_id, reason.text);
        }
        json_t *broker = cluster_view_broker(view, broker_id);
        bool is_gone = view != NULL && broker == NULL;
        bool stays = broker != NULL && !member_is_true(broker, "leaving");
        long long replicas = member_or_zero(broker, "replicas");
        if (broker != NULL && !stays && replicas != shown && tool_shows_progress(options)) {
            fprintf(stderr, "broker %lld: %lld replica%s to move\n", broker_id, replicas,
                    text_plural(replicas));
            shown = replicas;
        }
        json_decref(view);
        if (is_gone) {
            return TOOL_DONE;
        }
        if (stays) {
            return tool_fail("broker %lld stays in the cluster: its removal was cancelled",
                             broker_id);
        }
        if (!is_reported && polls % MISSED_POLLS_REPORTED == 0) {
            is_reported = report_leaderless(options->admin, broker_id);
        }
    }
}

static int run_cluster_decommission(const struct tool_options *options)
{
    int64_t broker_id;
    if (!cluster_view_take_broker_id(options, "decommission", &broker_id)) {
        return TOOL_USAGE;
    }
    bool is_cancel = tool_has_flag(options, "--cancel");
    int status = controller_call(options->admin, is_cancel ? recommission : unregister,
                                 &(int32_t){(int32_t)broker_id});
    bool waits = !is_cancel && !tool_has_flag(options, "--no-wait");
    if (status == TOOL_DONE && waits) {
        status = follow(options, broker_id);
    }
    if (status != TOOL_DONE) {
        return status;
    }
    const char *outcome = is_cancel ? "staying" : waits ? "left" : "leaving";
    return tool_report(options,
                       json_pack("{sI ss}", "broker", (json_int_t)broker_id, "outcome", outcome),
                       "broker %lld: %s\n", (long long)broker_id, outcome);
}

const struct tool_command command_cluster_decommission = {
    .group = "cluster",
    .name = "decommission",
    .usage = "BROKER",
    .text = "Moves the replicas of a broker to the others, and removes the broker.",
    .options = TOOL_OPTIONS({"--cancel", 0, NULL, "keep the broker after all"},
                            {"--no-wait", 0, NULL, "end as soon as the removal has begun"}),
    .examples = TOOL_EXAMPLES("flotilla cluster decommission 3"),
    .positionals_max = 1,
    .run = run_cluster_decommission,
};
