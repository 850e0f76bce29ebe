/* SPDX-License-Identifier: Apache-2.0
 *
 * api_delete_records.c -- DeleteRecords (KIP-107): deletes the records before an offset, on the
 * leaders of the partitions.
 *
 * Locality: the shard of the request.
 */
#include "base/time_units.h"
#include "broker/access/audit.h"
#include "broker/api/api.h"
#include "broker/partition/partition_scatter.h"
#include "broker/route/topic_place.h"
#include "broker/state/broker_shard.h"
#include "wire/delete_records.h"

#define WAIT_MS_MAX 60000

static void gathered(struct scatter *scatter)
{
    const struct delete_item *item = scatter->items;
    struct delete_records_response response;
    if (!delete_records_response_init_for(&response, scatter->context, &scatter->request->arena)) {
        request_drop_over_budget(scatter->request);
        return;
    }
    for (int32_t i = 0; i < response.topics_count; i++) {
        for (int32_t j = 0; j < response.topics[i].partitions_count; j++, item++) {
            response.topics[i].partitions[j].error_code = (int16_t)item->head.error;
            response.topics[i].partitions[j].low_watermark = item->low_watermark;
            if (item->head.error == WIRE_ERROR_NONE) {
                struct wire_string name = response.topics[i].name;
                audit_change(scatter->request, "deleted the records of %.*s-%d before offset %lld",
                             name.length, name.data,
                             response.topics[i].partitions[j].partition_index,
                             (long long)item->low_watermark);
            }
        }
    }
    delete_records_respond(scatter->request, &response);
}

void api_delete_records(struct request *request, struct delete_records_request *body)
{
    struct scatter *scatter = scatter_new(request, body, delete_records_request_partitions(body),
                                          sizeof(struct delete_item));
    if (scatter == NULL) {
        return;
    }
    struct delete_item *item = scatter->items;
    for (int32_t i = 0; i < body->topics_count; i++) {
        const struct delete_records_request_delete_records_topic *requested = &body->topics[i];
        enum wire_error error = WIRE_ERROR_NONE;
        const struct cluster_topic *topic = topic_place_allowed(request, requested->name, &error);
        for (int32_t j = 0; j < requested->partitions_count; j++, item++) {
            item->offset = requested->partitions[j].offset;
            item->low_watermark = -1;
            topic_place_item(&item->head, topic, error, requested->partitions[j].partition_index);
        }
    }
    int32_t wait_ms = body->timeout_ms < WAIT_MS_MAX ? body->timeout_ms : WAIT_MS_MAX;
    scatter->deadline_ns = request->received_ns + (wait_ms > 0 ? (uint64_t)wait_ms * NS_PER_MS : 0);
    scatter_send(scatter, &delete_scatter_type, gathered);
}
