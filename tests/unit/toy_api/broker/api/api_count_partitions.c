/* SPDX-License-Identifier: Apache-2.0
 *
 * api_count_partitions.c -- the handler of the toy API.
 */
#include "broker/access/access.h"
#include "broker/api/api.h"
#include "broker/state/broker_shard.h"
#include "wire/count_partitions.h"

void api_count_partitions(struct request *request, struct count_partitions_request *body)
{
    struct count_partitions_response response;
    if (!count_partitions_response_init_for(&response, body, &request->arena)) {
        request_drop_over_budget(request);
        return;
    }
    for (int32_t i = 0; i < response.topics_count; i++) {
        struct count_partitions_response_topic *row = &response.topics[i];
        const struct cluster_topic *topic =
            cluster_topic_find(request->shard->metadata, row->name.data, (size_t)row->name.length);
        row->error_code = (int16_t)access_check(request, ACCESS_TOPIC, row->name);
        if (row->error_code == WIRE_ERROR_NONE && topic != NULL) {
            row->partitions = (int32_t)topic->partition_count;
        }
    }
    count_partitions_respond(request, &response);
}
