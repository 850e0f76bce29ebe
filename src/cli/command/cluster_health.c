/* SPDX-License-Identifier: Apache-2.0
 *
 * cluster_health.c -- flotilla cluster health.
 */
#include "cli/command/cluster_health.h"

#include "cli/command/command_table.h"
#include "cli/tool/output.h"
#include "cli/tool/progress.h"
#include "cli/tool/table.h"
#include "cli/tool/units.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#define TRY_MS_MAX 10000 /* longest wait for a broker, which itself waits for the others */
#define PAUSE_MS 500

json_t *cluster_health_get(const struct tool_options *options, struct admin_http_error *error)
{
    struct tool_options impatient = *options;
    impatient.timeout_ms = MIN(options->timeout_ms, TRY_MS_MAX);
    return admin_http_get_any(&impatient, "/v1/health", error);
}

static void print_level(const char *level, FILE *out)
{
    if (out != stdout) {
        fprintf(out, "%s: ", level);
        return;
    }
    enum colour colour = strcmp(level, "warning") == 0 ? COLOUR_YELLOW : COLOUR_RED;
    printf("%s%s%s: ", colour_code(strcmp(level, "ok") == 0 ? COLOUR_GREEN : colour), level,
           colour_code(COLOUR_NONE));
}

void cluster_health_print_problems(const json_t *health, FILE *out)
{
    const json_t *problems = json_object_get(health, "problems");
    FOR_EACH_ITEM (problem, problems) {
        print_level(member_text(problem, "severity"), out);
        fprintf(out, "%s\n  %s\n", member_text(problem, "text"), member_text(problem, "remedy"));
    }
}

static bool is_well(const json_t *health)
{
    return member_is(health, "status", "ok");
}

/* A broker repeats its verdict for refresh_ms.  In a rolling restart, an early "ok" may thus date
 * from before the last stop. */
static bool ends_wait(const json_t *health, int64_t waited_ms)
{
    return is_well(health) && waited_ms >= member_number(health, "refresh_ms");
}

static const char *first_problem(const json_t *health)
{
    const json_t *problem = json_array_get(json_object_get(health, "problems"), 0);
    return problem != NULL ? member_text(problem, "text") : "the broker looks again";
}

static int run_cluster_health(const struct tool_options *options)
{
    struct admin_http_error error;
    int64_t wait_ms = 0;
    if (!tool_take_duration(options, "--wait", 0, INT32_MAX, &wait_ms)) {
        return TOOL_USAGE;
    }
    int64_t start_ms = units_monotonic_ms();
    int64_t waited_ms = 0; /* before the last request */
    json_t *health = cluster_health_get(options, &error);
    while (!ends_wait(health, waited_ms) && (health != NULL || !error.is_refusal) &&
           units_monotonic_ms() < start_ms + wait_ms && progress_pause(PAUSE_MS)) {
        progress_show("waiting: %s", health != NULL ? first_problem(health) : error.text);
        waited_ms = units_monotonic_ms() - start_ms;
        json_decref(health);
        health = cluster_health_get(options, &error);
    }
    progress_end();
    if (health == NULL) {
        return tool_fail("%s", error.text);
    }
    int status = is_well(health) ? TOOL_DONE : TOOL_UNWELL;
    if (options->json) {
        tool_print_json(health);
        return status;
    }
    print_level(member_text(health, "status"), stdout);
    printf(
        "%lld of %lld brokers live; partitions %lld, without leader %lld, under-replicated %lld\n",
        member_number(health, "brokers_live"), member_number(health, "brokers_expected"),
        member_number(health, "partitions"), member_number(health, "leaderless_partitions"),
        member_number(health, "under_replicated_partitions"));
    cluster_health_print_problems(health, stdout);
    json_decref(health);
    return status;
}

const struct tool_command command_cluster_health = {
    .group = "cluster",
    .name = "health",
    .usage = "",
    .text = "Says whether the cluster is well, and how to mend it.",
    .details = "The exit status is 0 when all is well, 3 with a problem, and 1 without an\n"
               "answer.",
    .options =
        TOOL_OPTIONS({"--wait", 0, "DURATION", "wait up to so long for the cluster to be well"},
                     TOOL_WATCH_OPTION),
    .examples = TOOL_EXAMPLES("flotilla cluster health", "flotilla cluster health --wait 5m"),
    .run = run_cluster_health,
};
