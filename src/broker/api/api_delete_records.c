/* SPDX-License-Identifier: Apache-2.0
 *
 * api_delete_records.c -- DeleteRecords (KIP-107): deletes the records before an offset, on the
 * leaders of the partitions.
 *
 * Locality: the shard of the request.
 */
#include "broker/api/api.h"
#include "broker/api/audit.h"
#include "broker/partition/partition_scatter.h"
#include "broker/route/topic_place.h"
#include "broker/state/broker_shard.h"
#include "wire/delete_records.h"

#define WAIT_MS_MAX 60000

struct delete_work {
    struct scatter scatter; /* of struct delete_item */
    struct delete_records_request body;
};

static void delete_records_respond(struct scatter *scatter)
{
    const struct delete_work *work = container_of(scatter, struct delete_work, scatter);
    const struct delete_item *item = scatter->items;
    struct delete_records_response response;
    if (!delete_records_response_init_for(&response, &work->body, &scatter->request->arena)) {
        request_drop(scatter->request, "the response needs more memory than a request may have");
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
    struct wire_writer writer;
    wire_writer_init(&writer, 256);
    delete_records_response_encode(&response, scatter->request->version, &writer);
    request_respond(scatter->request, &writer);
}

static void delete_records_fill_items(struct delete_work *work)
{
    struct delete_item *item = work->scatter.items;
    for (int32_t i = 0; i < work->body.topics_count; i++) {
        const struct delete_records_request_delete_records_topic *asked = &work->body.topics[i];
        enum wire_error error = WIRE_ERROR_NONE;
        const struct cluster_topic *topic =
            topic_place_allowed(work->scatter.request, asked->name, &error);
        for (int32_t j = 0; j < asked->partitions_count; j++, item++) {
            item->offset = asked->partitions[j].offset;
            item->low_watermark = -1;
            topic_place_item(&item->head, topic, error, asked->partitions[j].partition_index);
        }
    }
}

void api_delete_records(struct request *request)
{
    struct wire_cursor cursor = request_cursor(request);
    struct delete_work *work = arena_allocate(&request->arena, sizeof(*work));
    if (work == NULL || !delete_records_request_decode(&work->body, request->version, &cursor) ||
        !request_body_ends(request, &cursor)) {
        request_malformed(request, &cursor);
        return;
    }
    if (scatter_init(&work->scatter, request, delete_records_request_partitions(&work->body),
                     sizeof(struct delete_item)) == NULL) {
        return;
    }
    delete_records_fill_items(work);
    int32_t wait_ms = work->body.timeout_ms < WAIT_MS_MAX ? work->body.timeout_ms : WAIT_MS_MAX;
    work->scatter.deadline_ns =
        request->received_ns + (wait_ms > 0 ? (uint64_t)wait_ms * 1000000u : 0);
    scatter_send(&work->scatter, &delete_scatter_type, delete_records_respond);
}
