/* SPDX-License-Identifier: Apache-2.0
 *
 * api_mirror_append.c -- MirrorAppend (1026): appends the batches of another cluster to mirror
 * topics, at the offsets that they have there.
 *
 * The shard of the connection checks the batches, and the partitions append them
 * (mirror/partition_mirror.h).  The topic's rules for producers do not apply, because the source
 * has accepted the batches already.  But the source may be a back-up or a broker that has believed
 * the timestamp in a batch's header, so every header is corrected by its records.
 *
 * Locality: the shard of the request.
 */
#include "broker/access/access.h"
#include "broker/api/api.h"
#include "broker/mirror/partition_mirror.h"
#include "broker/route/topic_place.h"
#include "broker/state/broker_shard.h"
#include "io/file.h"
#include "wire/mirror_append.h"
#include "wire/record_summary.h"

#define WAIT_MS_MAX (5 * 60 * 1000)
#define OFFSET_MAX (INT64_MAX / 2) /* so that no sum of offsets overflows */

static void gathered(struct scatter *scatter)
{
    const struct mirror_item *item = scatter->items;
    struct mirror_append_response response;
    if (!mirror_append_response_init_for(&response, scatter->context, &scatter->request->arena)) {
        request_drop_over_budget(scatter->request);
        return;
    }
    for (int32_t i = 0; i < response.topics_count; i++) {
        for (int32_t j = 0; j < response.topics[i].partitions_count; j++, item++) {
            struct mirror_append_response_partition_result *result =
                &response.topics[i].partitions[j];
            result->error_code = (int16_t)item->head.error;
            result->error_message = wire_string_from(item->message);
            if (item->end_offset >= 0) {
                result->log_start_offset = item->log_start_offset;
                result->end_offset = item->end_offset;
                result->source_epoch = item->source_epoch;
                result->source_end_offset = item->source_end_offset;
                result->silent_ms = item->silent_ms;
            }
        }
    }
    mirror_append_respond(scatter->request, &response);
}

/* Also raises the item's to_offset to the end of the batches. */
static enum wire_error check_batches(struct mirror_item *item)
{
    struct wire_batch batch;
    int64_t end_offset = 0;
    for (size_t at = 0; at < item->length_bytes; at += batch.total_bytes) {
        enum wire_error error = wire_batch_validate_stored(&batch, item->batches + at,
                                                           item->length_bytes - at, &item->message);
        if (error != WIRE_ERROR_NONE) {
            return error;
        }
        if (batch.base_offset < end_offset || batch.base_offset > OFFSET_MAX) {
            item->message = "The offsets of the batches do not ascend from 0 to at most 2^62.";
            return WIRE_ERROR_INVALID_RECORD;
        }
        end_offset = batch.base_offset + batch.last_offset_delta + 1;
    }
    item->to_offset = item->to_offset > end_offset ? item->to_offset : end_offset;
    return WIRE_ERROR_NONE;
}

static void fill_item(const struct request *request, const struct cluster_topic *topic,
                      enum wire_error error,
                      const struct mirror_append_request_partition *requested,
                      struct mirror_item *item)
{
    const struct wire_records *records = &requested->records;
    item->frame = request->frame;
    item->from_offset = requested->from_offset;
    item->to_offset = requested->to_offset;
    item->source_start_offset = requested->log_start_offset;
    item->source_end_offset = requested->source_end_offset;
    item->end_offset = -1;
    if (records->length > 0) {
        /* The frame belongs to this broker, which will stamp the headers of the batches in it. */
        item->batches = request->body + (records->data - request->body);
        item->length_bytes = (size_t)records->length;
    }
    topic_place_item(&item->head, topic, error, requested->index);
    if (item->head.error == WIRE_ERROR_NONE) {
        item->head.error = check_batches(item);
    }
}

/* Returns NULL with an error, and perhaps a message, unless the topic mirrors the named source. */
static const struct cluster_topic *find_mirror(const struct request *request,
                                               const struct mirror_append_request_topic *requested,
                                               enum wire_error *error, const char **message)
{
    const struct cluster_topic *topic = topic_place_allowed(request, requested->name, error);
    const char *source = topic != NULL ? cluster_mirror_source(topic) : NULL;
    if (topic == NULL || (source != NULL && wire_string_equal(requested->source, source))) {
        return topic;
    }
    *error = WIRE_ERROR_INVALID_TOPIC_EXCEPTION;
    *message = source != NULL ? "The topic has another mirror.source."
                              : "The topic is no mirror, or has been promoted.";
    return NULL;
}

/* ---- Timestamps ---- */

/* A copy cannot refuse a batch that decompresses to gigabytes.  So the worker thread reads
 * the records, without a limit.  An unreadable batch keeps its header, as it does in the source. */
struct time_correction {
    struct io_work work;
    struct scatter *scatter;
    int64_t now_ms;
};

static void correct_times(struct io_work *work)
{
    const struct time_correction *correction = container_of(work, struct time_correction, work);
    const struct scatter *scatter = correction->scatter;
    struct mirror_item *items = scatter->items;
    for (uint32_t i = 0; i < scatter->count; i++) {
        struct mirror_item *item = &items[i];
        struct wire_batch batch;
        for (size_t at = 0; item->head.error == WIRE_ERROR_NONE && at < item->length_bytes &&
                            wire_batch_read(&batch, item->batches + at, item->length_bytes - at);
             at += batch.total_bytes) {
            const char *reason = NULL;
            struct wire_record_summary summary = wire_record_summary_new(NULL);
            if (wire_batch_summarize(&batch, SIZE_MAX, &summary, &reason) == WIRE_ERROR_NONE) {
                wire_batch_correct_time(&batch, item->batches + at, &summary, correction->now_ms);
            }
        }
    }
}

static void send_corrected(struct io_work *work)
{
    scatter_send(container_of(work, struct time_correction, work)->scatter, &mirror_scatter_type,
                 gathered);
}

/* ---- The request ---- */

void api_mirror_append(struct request *request, struct mirror_append_request *body)
{
    struct scatter *scatter = scatter_new(request, body, mirror_append_request_partitions(body),
                                          sizeof(struct mirror_item));
    if (scatter == NULL) {
        return;
    }
    enum wire_error denial = access_check_cluster(request);
    struct mirror_item *item = scatter->items;
    for (int32_t i = 0; i < body->topics_count; i++) {
        enum wire_error error = denial;
        const char *message = NULL;
        const struct cluster_topic *topic =
            denial == WIRE_ERROR_NONE ? find_mirror(request, &body->topics[i], &error, &message)
                                      : NULL;
        for (int32_t j = 0; j < body->topics[i].partitions_count; j++, item++) {
            item->message = message;
            fill_item(request, topic, error, &body->topics[i].partitions[j], item);
        }
    }
    int32_t wait_ms = body->timeout_ms < WAIT_MS_MAX ? body->timeout_ms : WAIT_MS_MAX;
    scatter->deadline_ns = request->received_ns + (wait_ms > 0 ? (uint64_t)wait_ms * NS_PER_MS : 0);
    struct time_correction *correction = request_allocate(request, 1, sizeof *correction);
    if (correction != NULL) {
        *correction = (struct time_correction){{.run = correct_times, .done = send_corrected},
                                               scatter,
                                               io_wall_ms(request->shard->loop)};
        list_node_init(&correction->work.node);
        io_work_submit(request->shard->loop, &correction->work);
    }
}
