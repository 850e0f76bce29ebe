/* SPDX-License-Identifier: Apache-2.0
 *
 * reassignment.c -- see reassignment.h.
 */
#include "cli/client/reassignment.h"

#include "cli/tool/output.h"
#include "wire/list_partition_reassignments.h"

typedef struct list_partition_reassignments_response_ongoing_topic_reassignment listed_topic;
typedef struct list_partition_reassignments_response_ongoing_partition_reassignment
    listed_partition;

json_t *reassignment_list(struct admin_client *admin, const char *topic)
{
    const struct list_partition_reassignments_request request = {
        .timeout_ms = admin->options->timeout_ms, .topics_count = -1};
    struct list_partition_reassignments_response response;
    if (!ADMIN_CALL_ANY(admin, list_partition_reassignments, &request, &response)) {
        admin_report(admin);
        return NULL;
    }
    if (admin_check_error("the cluster", response.error_code, response.error_message) !=
        TOOL_DONE) {
        return NULL;
    }
    json_t *rows = json_array();
    for (int32_t i = 0; i < response.topics_count; i++) {
        const listed_topic *listed = &response.topics[i];
        if (topic != NULL && !wire_string_equal(listed->name, topic)) {
            continue;
        }
        for (int32_t j = 0; j < listed->partitions_count; j++) {
            const listed_partition *row = &listed->partitions[j];
            json_array_append_new(
                rows,
                json_pack("{so si so so so}", "topic",
                          json_stringn(listed->name.data, (size_t)listed->name.length), "partition",
                          row->partition_index, "replicas",
                          tool_json_ids(row->replicas, row->replicas_count), "adding",
                          tool_json_ids(row->adding_replicas, row->adding_replicas_count),
                          "removing",
                          tool_json_ids(row->removing_replicas, row->removing_replicas_count)));
        }
    }
    return rows;
}

bool reassignment_alter(struct admin_client *admin, const char *topic,
                        struct reassignment_partition *partitions, int32_t count,
                        struct alter_partition_reassignments_response *response)
{
    struct alter_partition_reassignments_request_reassignable_topic moves = {
        .name = wire_string_from(topic), .partitions = partitions, .partitions_count = count};
    struct alter_partition_reassignments_request request;
    alter_partition_reassignments_request_init(&request);
    request.timeout_ms = admin->options->timeout_ms;
    request.topics = &moves;
    request.topics_count = 1;
    if (!ADMIN_CALL_ANY(admin, alter_partition_reassignments, &request, response)) {
        admin_report(admin);
        return false;
    }
    return true;
}
