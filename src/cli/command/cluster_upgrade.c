/* SPDX-License-Identifier: Apache-2.0
 *
 * cluster_upgrade.c -- `flotilla cluster upgrade`: raises the feature levels of the cluster.
 *
 * The controller makes all checks (cluster/plan_features.c), also for a trial run.
 *
 * Locality: main thread.
 */
#include "cli/client/admin_client.h"
#include "cli/command/command_table.h"
#include "cli/tool/units.h"
#include "cluster/feature.h"
#include "wire/api_versions.h"
#include "wire/update_features.h"

#include <stdio.h>
#include <unistd.h>

#define API_VERSIONS_VERSION 4 /* the first with the features that can be off */
#define FEATURE_NAMES                                                                              \
    "flotilla.version, group.version, transaction.version, share.version or streams.version"
#define RETRY_MS 200
#define TRY_AGAIN (-1) /* in place of an exit status */

struct feature_step {
    const char *name;
    int16_t present;
    int16_t wanted; /* 0: the newest that the broker supports */
};

struct upgrade {
    struct feature_step steps[CLUSTER_FEATURES];
    int32_t step_count;
    bool is_trial;
};

/* Returns false when the broker does not know the feature. */
static bool take_feature(struct feature_step *step, const struct api_versions_response *response)
{
    int16_t newest = 0;
    for (int32_t i = 0; i < response->supported_features_count; i++) {
        if (wire_string_equal(response->supported_features[i].name, step->name)) {
            newest = response->supported_features[i].max_version;
        }
    }
    for (int32_t i = 0; i < response->finalized_features_count; i++) {
        if (wire_string_equal(response->finalized_features[i].name, step->name)) {
            step->present = response->finalized_features[i].max_version_level;
        }
    }
    if (step->wanted == 0) {
        step->wanted = newest;
    }
    return newest > 0;
}

static int take_levels(struct upgrade *upgrade, const struct api_versions_response *response)
{
    for (int32_t i = 0; i < upgrade->step_count; i++) {
        if (!take_feature(&upgrade->steps[i], response)) {
            return tool_fail("cannot upgrade: the broker that answered does not know %s",
                             upgrade->steps[i].name);
        }
    }
    return response->finalized_features_epoch < 0 ? TRY_AGAIN : TOOL_DONE;
}

static int request_levels(struct admin_client *admin, struct upgrade *upgrade)
{
    struct api_versions_response response;
    return admin_request_versions(admin, &admin->bootstrap, API_VERSIONS_VERSION, &response)
               ? take_levels(upgrade, &response)
               : admin_report(admin);
}

static int request_upgrade(struct admin_client *admin, struct upgrade *upgrade)
{
    struct update_features_request_feature_update_key updates[CLUSTER_FEATURES];
    for (int32_t i = 0; i < upgrade->step_count; i++) {
        updates[i] = (struct update_features_request_feature_update_key){
            .feature = wire_string_from(upgrade->steps[i].name),
            .max_version_level = upgrade->steps[i].wanted,
            .upgrade_type = CLUSTER_FEATURE_UPGRADE,
        };
    }
    const struct update_features_request request = {
        .timeout_ms = admin->options->timeout_ms,
        .feature_updates = updates,
        .feature_updates_count = upgrade->step_count,
        .validate_only = upgrade->is_trial,
    };
    struct update_features_response response;
    if (!ADMIN_CALL_ANY(admin, update_features, &request, &response)) {
        return admin_report(admin);
    }
    if (response.error_code == WIRE_ERROR_NOT_CONTROLLER ||
        response.error_code == WIRE_ERROR_REQUEST_TIMED_OUT) {
        return TRY_AGAIN;
    }
    return admin_check_error("cannot upgrade", response.error_code, response.error_message);
}

/* Outlasts the election of a controller.  Both requests may be repeated without harm. */
static int call_until_known(struct admin_client *admin, struct upgrade *upgrade,
                            int (*call)(struct admin_client *admin, struct upgrade *upgrade))
{
    int64_t deadline_ms = units_now_ms() + admin->options->timeout_ms;
    int status = call(admin, upgrade);
    while (status == TRY_AGAIN && units_now_ms() < deadline_ms) {
        usleep(RETRY_MS * 1000);
        status = call(admin, upgrade);
    }
    if (status == TRY_AGAIN) {
        return tool_fail(
            "no controller has answered: check `flotilla cluster status`, and try again");
    }
    return status;
}

static json_t *step_json(const struct feature_step *step)
{
    return json_pack("{ss si si}", "feature", step->name, "from", step->present, "to",
                     step->wanted);
}

static void print_json(const struct upgrade *upgrade)
{
    json_t *document = step_json(&upgrade->steps[0]);
    json_t *others = json_array();
    for (int32_t i = 1; i < upgrade->step_count; i++) {
        json_array_append_new(others, step_json(&upgrade->steps[i]));
    }
    json_object_set_new(document, "dry_run", json_boolean(upgrade->is_trial));
    json_object_set_new(document, "others", others);
    tool_print_json(document);
}

static void print_lines(const struct upgrade *upgrade)
{
    for (int32_t i = 0; i < upgrade->step_count; i++) {
        const struct feature_step *step = &upgrade->steps[i];
        if (step->present == step->wanted) {
            printf("%s is at level %d already\n", step->name, step->present);
        } else if (upgrade->is_trial) {
            printf("%s can be raised from level %d to %d, with no way back; nothing was changed\n",
                   step->name, step->present, step->wanted);
        } else {
            printf("%s was raised from level %d to %d\n", step->name, step->present, step->wanted);
        }
    }
}

static int run_cluster_upgrade(const struct tool_options *options)
{
    int64_t level = 0;
    if (!tool_check_once(options, "--feature") ||
        !tool_take_number(options, "--level", 1, INT16_MAX, &level)) {
        return TOOL_USAGE;
    }
    const char *name = tool_take_option(options, "--feature");
    enum cluster_feature chosen =
        name != NULL ? cluster_feature_find(wire_string_from(name)) : CLUSTER_FEATURE_FLOTILLA;
    if (chosen == CLUSTER_FEATURES) {
        return tool_usage("--feature takes " FEATURE_NAMES);
    }
    struct upgrade upgrade = {.is_trial = tool_has_flag(options, "--dry-run")};
    for (enum cluster_feature feature = 0; feature < CLUSTER_FEATURES; feature++) {
        if (feature == chosen || (name == NULL && level == 0)) {
            upgrade.steps[upgrade.step_count++] = (struct feature_step){
                .name = cluster_feature_table[feature].name, .wanted = (int16_t)level};
        }
    }
    int status = call_until_known(options->admin, &upgrade, request_levels);
    if (status == TOOL_DONE) {
        status = call_until_known(options->admin, &upgrade, request_upgrade);
    }
    if (status == TOOL_DONE && options->json) {
        print_json(&upgrade);
    } else if (status == TOOL_DONE) {
        print_lines(&upgrade);
    }
    return status;
}

const struct tool_command command_cluster_upgrade = {
    .group = "cluster",
    .name = "upgrade",
    .usage = "",
    .text = "Raises the feature levels, which enable the newest formats and protocols.",
    .details = "Every broker must be running, with a build that supports the level.\n"
               "Older builds cannot be started afterwards.\n"
               "A feature is " FEATURE_NAMES ".",
    .options = TOOL_OPTIONS({"--feature", 0, "NAME", "raise only this feature"},
                            {"--level", 0, "N", "its level, or that of flotilla.version alone"},
                            {"--dry-run", 0, NULL, "make all checks, and change nothing"}),
    .examples = TOOL_EXAMPLES("flotilla cluster upgrade --dry-run", "flotilla cluster upgrade",
                              "flotilla cluster upgrade --feature group.version"),
    .run = run_cluster_upgrade,
};
