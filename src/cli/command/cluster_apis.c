/* SPDX-License-Identifier: Apache-2.0
 *
 * cluster_apis.c -- flotilla cluster apis: the versions of Kafka's requests that each broker
 * serves.
 */
#include "cli/client/admin_client.h"
#include "cli/command/command_table.h"
#include "cli/tool/output.h"
#include "cli/tool/table.h"

#include <stdio.h>

#define NAME_ROW(name, type, version) {type, #name},

/* Returns NULL for a request that the tool never sends. */
static const char *name_of(int16_t type)
{
    static const struct {
        int16_t type;
        const char *name;
    } rows[] = {ADMIN_APIS(NAME_ROW)};
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        if (rows[i].type == type) {
            return rows[i].name;
        }
    }
    return NULL;
}

static json_t *describe_broker(const struct admin_broker *broker,
                               const struct api_versions_response *response)
{
    json_t *apis = json_array();
    for (int32_t i = 0; i < response->api_keys_count; i++) {
        int16_t key = response->api_keys[i].api_key;
        json_array_append_new(apis, json_pack("{si ss? si si}", "key", key, "name", name_of(key),
                                              "min_version", response->api_keys[i].min_version,
                                              "max_version", response->api_keys[i].max_version));
    }
    return json_pack("{si so so so}", "id", broker->id, "kafka", tool_json_text(broker->address),
                     "rack", tool_json_text(broker->rack), "apis", apis);
}

static void print_lines(const json_t *cluster)
{
    printf("cluster %s\n", member_text(cluster, "cluster_id"));
    FOR_EACH_ITEM (broker, json_object_get(cluster, "brokers")) {
        printf("broker %lld  kafka %s", member_number(broker, "id"), member_text(broker, "kafka"));
        if (json_string_length(json_object_get(broker, "rack")) > 0) {
            printf("  rack %s", member_text(broker, "rack"));
        }
        putchar('\n');
        FOR_EACH_ITEM (api, json_object_get(broker, "apis")) {
            const char *name = json_string_value(json_object_get(api, "name"));
            printf("  api %lld  versions %lld to %lld%s%s\n", member_number(api, "key"),
                   member_number(api, "min_version"), member_number(api, "max_version"),
                   name != NULL ? "  " : "", name != NULL ? name : "");
        }
    }
}

static int run_cluster_apis(const struct tool_options *options)
{
    struct admin_client *admin = options->admin;
    int status = TOOL_DONE;
    admin->skips_topics = true;
    if (!admin_connect(admin)) {
        return TOOL_FAILED;
    }
    json_t *brokers = json_array();
    for (int32_t i = 0; i < admin->broker_count; i++) {
        struct admin_broker *broker = &admin->brokers[i];
        struct api_versions_response response;
        /* A lone broker may advertise an address that only its clients reach. */
        if (admin_request_versions(admin, admin->broker_count == 1 ? &admin->bootstrap : broker,
                                   admin_version_of_api_versions, &response)) {
            json_array_append_new(brokers, describe_broker(broker, &response));
        } else {
            status = tool_fail("broker %d: %s", broker->id, admin->error);
        }
    }
    tool_print(
        options,
        json_pack("{so so}", "cluster_id", tool_json_text(admin->cluster_id), "brokers", brokers),
        print_lines);
    return status;
}

const struct tool_command command_cluster_apis = {
    .group = "cluster",
    .name = "apis",
    .usage = "",
    .text = "Shows the versions of Kafka's requests that each broker serves.",
    .details = "The command needs no admin port and no permission.",
    .examples = TOOL_EXAMPLES("flotilla cluster apis"),
    .run = run_cluster_apis,
};
