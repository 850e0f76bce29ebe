/* SPDX-License-Identifier: Apache-2.0
 *
 * cluster_bundle.c -- flotilla cluster bundle: writes the state of a cluster into one file for a
 * bug report.
 *
 * The bundle holds no records, users, ACLs or settings of the tool.  Texts of broker configs are
 * left out unless they are known to be harmless, because a URL or a path may hold a secret.
 */
#include "base/version.h"
#include "cli/client/addresses.h"
#include "cli/client/configs.h"
#include "cli/client/groups.h"
#include "cli/client/partitions.h"
#include "cli/command/command_table.h"
#include "cli/command/topic_view.h"
#include "cli/tool/output.h"
#include "cli/tool/progress.h"
#include "cli/tool/units.h"

#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>

#define TRY_MS_MAX 10000 /* longest wait for a broker that hangs */

struct bundle {
    struct tool_options options;
    json_t *document;
};

/* The reason may quote the command line, so only the user sees it. */
static void note_missing(struct bundle *bundle, const char *part, const char *reason)
{
    tool_fail("the bundle lacks %s: %s", part, reason);
    json_array_append_new(json_object_get(bundle->document, "missing"), json_string(part));
}

static bool is_harmless(const char *name, const json_t *config)
{
    static const char *const names[] = {"listeners",
                                        "advertised.listeners",
                                        "listener.security.protocol.map",
                                        "sasl.enabled.mechanisms",
                                        "ssl.client.auth",
                                        "peer_listener",
                                        "peer_advertised",
                                        "peer_allow",
                                        "admin_listener",
                                        "registry_listener",
                                        "cluster_name",
                                        "controller.quorum.voters",
                                        "broker.rack",
                                        "log_level",
                                        "sandbox",
                                        "log.cleanup.policy",
                                        "compression.type"};
    const char *value = member_text(config, "value");
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (strcmp(name, names[i]) == 0) {
            return true;
        }
    }
    return value[strspn(value, "-.0123456789")] == 0 || strcmp(value, "true") == 0 ||
           strcmp(value, "false") == 0;
}

/* Returns {name: value} of the configs that are not defaults, and releases the configs. */
static json_t *changed_configs(json_t *configs, bool hides_texts)
{
    json_t *changed = json_object();
    const char *name;
    json_t *config;
    json_object_foreach(configs, name, config)
    {
        if (!member_is(config, "source", "default")) {
            json_object_set_new(changed, name,
                                hides_texts && !is_harmless(name, config)
                                    ? json_string("(left out)")
                                    : json_incref(json_object_get(config, "value")));
        }
    }
    json_decref(configs);
    return changed;
}

static json_t *gather_configs(struct bundle *bundle, struct admin_client *admin)
{
    json_t *rows = json_array();
    for (int32_t i = 0; i < admin->broker_count; i++) {
        json_t *configs = configs_of_broker(admin, &admin->brokers[i], NULL);
        if (!json_is_object(configs)) {
            note_missing(bundle, "the configs of a broker", admin->error);
        }
        json_array_append_new(rows, json_pack("{si so}", "broker", admin->brokers[i].id, "configs",
                                              changed_configs(configs, true)));
    }
    return rows;
}

static json_t *gather_topics(struct bundle *bundle, struct admin_client *admin)
{
    json_t *rows = json_array();
    bool reads_configs = true;
    struct topic_view view = {0};
    for (int32_t i = 0; i < admin->topic_count; i++) {
        partition_set_add_topic(admin, &view.partitions, &admin->topics[i]);
    }
    admin->skips_deleted = true;
    view.ranges = partitions_try_ranges(admin, &view.partitions, NULL);
    view.sizes = partitions_try_sizes(admin, &view.partitions);
    for (int32_t i = 0; i < admin->topic_count; i++) {
        const struct admin_topic *topic = &admin->topics[i];
        json_t *configs = reads_configs ? configs_of_topic(admin, topic->name) : NULL;
        if (reads_configs && !json_is_object(configs)) {
            note_missing(bundle, "configs of topics", admin->error);
            reads_configs = false;
        }
        progress_show("%d of %d topics", i, admin->topic_count);
        json_array_append_new(rows, json_pack("{so so so}", "topic", tool_json_text(topic->name),
                                              "partitions", topic_view_partitions(&view, topic),
                                              "configs", changed_configs(configs, false)));
    }
    return rows;
}

static json_t *gather_groups(struct bundle *bundle, struct admin_client *admin)
{
    json_t *rows = json_array();
    struct groups groups = {0};
    bool is_listed = groups_list(admin, &groups);
    if (!groups_describe(admin, &groups) || !is_listed) {
        note_missing(bundle, "some groups", "their coordinator did not answer");
    }
    groups_add_lag(admin, &groups);
    for (size_t i = 0; i < groups.count; i++) {
        json_array_append(rows, groups.items[i].document);
    }
    groups_free(&groups);
    return rows;
}

static void gather_pages(const char *address, void *context)
{
    static const char *const paths[] = {"/v1/cluster", "/v1/raft", "/metrics", "/v1/health"};
    struct bundle *bundle = context;
    json_t *pages = json_object();
    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++) {
        struct admin_http_error error;
        json_t *page = (strcmp(paths[i], "/metrics") == 0 ? admin_http_get_text : admin_http_get)(
            &bundle->options, address, paths[i], &error);
        if (page == NULL) {
            note_missing(bundle, "pages of an admin port", error.text);
            break;
        }
        json_object_set_new(pages, strrchr(paths[i], '/') + 1, page);
    }
    if (json_object_size(pages) > 0) {
        json_array_append(json_object_get(bundle->document, "brokers"), pages);
    }
    json_decref(pages);
}

/* Returns false when nothing has responded.  A broken cluster is the usual reason for a bundle. */
static bool gather(struct bundle *bundle)
{
    struct admin_client admin;
    struct admin_http_error error;
    admin_init(&admin, &bundle->options);
    bool is_reached = admin_load_metadata(&admin);
    if (is_reached) {
        json_object_set_new(bundle->document, "configs", gather_configs(bundle, &admin));
        json_object_set_new(bundle->document, "topics", gather_topics(bundle, &admin));
        json_object_set_new(bundle->document, "groups", gather_groups(bundle, &admin));
    } else {
        note_missing(bundle, "configs, topics and groups", admin.error);
    }
    admin_free(&admin);
    if (addresses_of_admin(&bundle->options, &error) != NULL) {
        admin_http_each(&bundle->options, gather_pages, bundle);
    }
    if (*error.text != 0) {
        note_missing(bundle, "pages of an admin port", error.text);
    }
    progress_end();
    return is_reached || member_length(bundle->document, "brokers") > 0;
}

static int run_cluster_bundle(const struct tool_options *options)
{
    const char *path = tool_positional(options, 0);
    struct stat existing;
    path = path != NULL ? path : "flotilla-bundle.json";
    if (lstat(path, &existing) == 0) {
        return tool_fail("%s exists already; name another file, or - for standard output", path);
    }
    struct bundle bundle = {*options,
                            json_pack("{ss ss s[] s[]}", "tool", version_text(), "time",
                                      units_time(units_now_ms()).text, "missing", "brokers")};
    bundle.options.timeout_ms = MIN(options->timeout_ms, TRY_MS_MAX);
    int status = TOOL_DONE;
    if (!gather(&bundle)) {
        status = tool_fail("no broker answered, so no bundle was written");
    } else if (strcmp(path, "-") == 0) {
        tool_print_json(json_incref(bundle.document));
    } else if (!tool_save_json(bundle.document, path)) {
        status = TOOL_FAILED;
    } else {
        tool_report(options,
                    json_pack("{so sO}", "file", tool_json_text(path), "missing",
                              json_object_get(bundle.document, "missing")),
                    "wrote %s, with names and addresses but no records or secrets\n",
                    tool_shown(path));
    }
    json_decref(bundle.document);
    return status;
}

const struct tool_command command_cluster_bundle = {
    .group = "cluster",
    .name = "bundle",
    .usage = "[FILE]",
    .text = "Writes the state of the cluster into a file for a bug report.",
    .details = "The file, by default flotilla-bundle.json, holds versions, health, metrics,\n"
               "configs, topics and groups.  Records, secrets and logs stay out.",
    .examples = TOOL_EXAMPLES("flotilla cluster bundle"),
    .positionals_max = 1,
    .run = run_cluster_bundle,
};
