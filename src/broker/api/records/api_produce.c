/* SPDX-License-Identifier: Apache-2.0
 *
 * api_produce.c -- Produce: appends record batches to the partitions that this broker leads.
 *
 * The shard of the connection makes all checks that need no partition: shape, checksums, counts.
 * The shards of the partitions then append the batches, and answer when they are as safe as acks
 * demands (partition_append.c).
 *
 * Locality: the shard of the request.
 */
#include "base/time_units.h"
#include "broker/access/access.h"
#include "broker/api/api.h"
#include "broker/api/leader_endpoints.h"
#include "broker/api/topic/delay_access.h"
#include "broker/partition/partition_scatter.h"
#include "broker/route/coordinator_kind.h"
#include "broker/route/topic_place.h"
#include "broker/state/broker_shard.h"
#include "broker/validation/partition_schemas.h"
#include "wire/produce.h"

#define ZSTD_MIN_VERSION 7
#define ABORTABLE_MIN_VERSION 11
#define ADDS_PARTITIONS_MIN_VERSION 12
#define TOPIC_ID_MIN_VERSION 13
/* Limit for the time that a client may ask the broker to wait. */
#define WAIT_MS_MAX (5 * 60 * 1000)
/* Limit for the decompressed records that a request writes to internal topics. */
#define DECOMPRESSED_BYTES_MAX (16u * 1024 * 1024)

struct produce_work {
    struct produce_scatter produce; /* of struct produce_item, in the order of the request */
    struct request *request;
    const struct produce_request *body;
    size_t internal_bytes; /* decompressed from batches for internal topics */
};

/* ---- The response ---- */

/* Replaces an error of a transaction's coordinator that clients of this version do not expect. */
static enum wire_error error_in_version(enum wire_error error, int16_t version)
{
    if (error == WIRE_ERROR_TRANSACTION_ABORTABLE && version < ABORTABLE_MIN_VERSION) {
        return WIRE_ERROR_INVALID_TXN_STATE;
    }
    if (error == WIRE_ERROR_COORDINATOR_NOT_AVAILABLE ||
        (error == WIRE_ERROR_CONCURRENT_TRANSACTIONS && version < ADDS_PARTITIONS_MIN_VERSION)) {
        return WIRE_ERROR_NOT_ENOUGH_REPLICAS; /* every client retries this one */
    }
    return error;
}

static void describe_partition(const struct request *request, const struct produce_item *item,
                               struct leader_endpoints *endpoints,
                               struct produce_response_partition_produce_response *partition)
{
    partition->error_code = (int16_t)error_in_version(item->head.error, request->version);
    partition->base_offset = item->base_offset;
    partition->log_append_time_ms = item->append_time_ms;
    partition->log_start_offset = item->log_start_offset;
    partition->error_message = wire_string_from(item->message);
    partition->record_errors = item->record_errors;
    partition->record_errors_count = item->record_error_count;
    if (item->head.error == WIRE_ERROR_NOT_LEADER_OR_FOLLOWER) {
        struct topic_place_leader leader = leader_endpoints_add(endpoints, request, &item->head);
        partition->current_leader.leader_id = leader.id;
        partition->current_leader.leader_epoch = leader.epoch;
    }
}

static void produce_describe(const struct produce_work *work, struct produce_response *response,
                             struct leader_endpoints *endpoints)
{
    const struct produce_item *item = work->produce.scatter.items;
    for (int32_t i = 0; i < response->responses_count; i++) {
        struct produce_response_topic_produce_response *topic = &response->responses[i];
        for (int32_t j = 0; j < topic->partition_responses_count; j++) {
            describe_partition(work->request, item++, endpoints, &topic->partition_responses[j]);
        }
    }
}

/* Counts and explains the errors that no partition has seen.  Returns true when any item has an
 * error. */
static bool note_errors(const struct scatter *scatter)
{
    struct produce_item *items = scatter->items;
    bool has_errors = false;
    for (uint32_t i = 0; i < scatter->count; i++) {
        has_errors = has_errors || items[i].head.error != WIRE_ERROR_NONE;
        if (items[i].head.part != NULL) {
            continue;
        }
        counter_add(&scatter->request->shard->stats.produce_errors, 1);
        if (items[i].head.error == WIRE_ERROR_INVALID_REQUEST) {
            items[i].message = "The request names the partition more than once.";
        }
    }
    return has_errors;
}

static void gathered(struct scatter *scatter)
{
    struct produce_work *work = container_of(scatter, struct produce_work, produce.scatter);
    struct request *request = work->request;
    if (note_errors(scatter) && request->wants_no_response) {
        request_drop(request, "the broker could not append a batch that was sent with acks=0");
        return;
    }

    struct produce_response response;
    struct leader_endpoints endpoints;
    if (!produce_response_init_for(&response, work->body, &request->arena)) {
        request_drop_over_budget(request);
        return;
    }
    leader_endpoints_init(&endpoints, &request->arena);
    produce_describe(work, &response, &endpoints);
    struct produce_response_node_endpoint nodes[LEADER_ENDPOINTS_MAX];
    for (uint32_t i = 0; i < endpoints.count; i++) {
        const struct leader_endpoint *endpoint = &endpoints.nodes[i];
        nodes[i] = (struct produce_response_node_endpoint){endpoint->id, endpoint->host,
                                                           endpoint->port, endpoint->rack};
    }
    response.node_endpoints = nodes;
    response.node_endpoints_count = (int32_t)endpoints.count;
    produce_respond(request, &response);
}

/* ---- Checks ---- */

/* Every replica of an internal topic decompresses a whole batch in one turn to apply it. */
static bool is_too_large_to_apply(struct produce_work *work, const struct wire_batch *batch)
{
    if (wire_batch_compression(batch) == WIRE_COMPRESSION_NONE) {
        return false;
    }
    const char *reason = NULL;
    struct wire_record_summary summary = wire_record_summary_new(NULL);
    enum wire_error error = wire_batch_summarize(
        batch, DECOMPRESSED_BYTES_MAX - work->internal_bytes, &summary, &reason);
    work->internal_bytes += summary.unpacked_bytes;
    return error == WIRE_ERROR_MESSAGE_TOO_LARGE;
}

static enum wire_error check_batch(struct produce_work *work, const struct cluster_topic *topic,
                                   const struct wire_records *records, struct produce_item *item)
{
    if (records->data == NULL || records->length <= 0) {
        item->message = "A request has exactly one record batch for each partition.";
        return WIRE_ERROR_INVALID_RECORD;
    }
    /* The frame belongs to this broker, which will stamp the header of the batch in it. */
    item->data = work->request->body + (records->data - work->request->body);
    item->summary =
        wire_record_summary_new(item->schema_check != NULL ? item->schema_check->ids : NULL);
    enum wire_error error = wire_batch_validate_with_summary(
        &item->batch, item->data, (size_t)records->length, &item->summary, &item->message);
    if (error != WIRE_ERROR_NONE) {
        return error;
    }
    item->message = NULL;
    if (wire_batch_compression(&item->batch) == WIRE_COMPRESSION_ZSTD &&
        work->request->version < ZSTD_MIN_VERSION) {
        item->message = "Zstandard needs Produce version 7 or later.";
        return WIRE_ERROR_UNSUPPORTED_COMPRESSION_TYPE;
    }
    if (wire_batch_is_log_append_time(&item->batch)) {
        /* The client copies batches of another broker.  The records get their own times back, so
         * the partition sums them up again. */
        wire_batch_set_create_time(item->data, item->batch.total_bytes);
        (void)wire_batch_read(&item->batch, item->data, item->batch.total_bytes);
        item->summary = wire_record_summary_new(item->summary.ids);
    }
    if (topic->is_internal && is_too_large_to_apply(work, &item->batch)) {
        item->message = "Internal topics take at most 16 MiB of decompressed records in a request.";
        return WIRE_ERROR_MESSAGE_TOO_LARGE;
    }
    item->needs_keys =
        topic->rules.needs_keys && topic_check_binds(TOPIC_CHECK_KEYS, TOPIC_WRITER_PRODUCER);
    return WIRE_ERROR_NONE;
}

static void check_partition(struct produce_work *work, const struct cluster_topic *topic,
                            const struct produce_request_partition_produce_data *partition,
                            struct produce_item *item)
{
    uint64_t raft_group_id = topic_place_group(topic, partition->index);
    if (raft_group_id == 0) {
        item->head.error = WIRE_ERROR_UNKNOWN_TOPIC_OR_PARTITION;
        return;
    }
    if (!coordinator_lets_write(work->request, topic)) {
        item->head.error = WIRE_ERROR_INVALID_TOPIC_EXCEPTION;
        item->message = "The topic is internal: only brokers write to it.";
        return;
    }
    if (topic->rules.is_mirror) {
        item->head.error = WIRE_ERROR_INVALID_TOPIC_EXCEPTION;
        item->message =
            "The topic is a mirror: it takes producers after `flotilla mirror promote`.";
        return;
    }
    item->head.error = check_batch(work, topic, &partition->records, item);
    /* Kept also with an error, so that a second batch for the partition is found. */
    item->head.raft_group_id = raft_group_id;
}

/* Checks the fields that apply to the whole request.  Each partition gets the error. */
static enum wire_error check_request(const struct produce_request *body, const char **message)
{
    if (body->acks < -1 || body->acks > 1) {
        *message = "acks must be -1, 0 or 1.";
        return WIRE_ERROR_INVALID_REQUIRED_ACKS;
    }
    return WIRE_ERROR_NONE;
}

static bool is_transactional(const struct wire_records *records)
{
    struct wire_batch batch;
    return records->length > 0 && wire_batch_read(&batch, records->data, (size_t)records->length) &&
           wire_batch_is_transactional(&batch);
}

/* Checks the permission on the transactional id.  The flags of the batches decide whether the
 * request needs this permission, because a client could leave the id out. */
static enum wire_error check_transactional_id(const struct produce_work *work)
{
    const struct produce_request *body = work->body;
    for (int32_t i = 0; i < body->topic_data_count; i++) {
        for (int32_t j = 0; j < body->topic_data[i].partition_data_count; j++) {
            if (is_transactional(&body->topic_data[i].partition_data[j].records)) {
                return body->transactional_id.length < 0
                           ? WIRE_ERROR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED
                           : access_check(work->request, ACCESS_TRANSACTIONAL_ID,
                                          body->transactional_id);
            }
        }
    }
    return WIRE_ERROR_NONE;
}

static const struct cluster_topic *
find_topic(const struct request *request,
           const struct produce_request_topic_produce_data *requested, enum wire_error *error)
{
    const struct cluster_topic *topic =
        request->version >= TOPIC_ID_MIN_VERSION
            ? topic_place_allowed_by_id(request, &requested->topic_id, error)
            : topic_place_allowed(request, requested->name, error);
    if (topic != NULL && topic->rules.delays) {
        *error = delay_access_check_targets(request, topic);
    }
    return topic;
}

/* Gives the items of a topic with schema validation their checks.  Returns false after dropping the
 * request. */
static bool demand_schemas(struct request *request, const struct cluster_topic *topic,
                           struct produce_item *items, int32_t count)
{
    if (topic == NULL || count == 0 ||
        !topic_check_binds(TOPIC_CHECK_SCHEMAS, TOPIC_WRITER_PRODUCER)) {
        return true;
    }
    struct schema_check check;
    if (!schema_check_init(&check, request->shard->metadata, topic, &request->arena)) {
        request_drop_over_budget(request);
        return false;
    }
    if (check.demands == NULL) {
        return true;
    }
    struct schema_check *checks = request_allocate(request, (size_t)count, sizeof *checks);
    for (int32_t i = 0; checks != NULL && i < count; i++) {
        checks[i] = check;
        items[i].feature = &validation_feature;
        items[i].schema_check = &checks[i];
    }
    return checks != NULL;
}

/* Returns false after dropping the request. */
static bool check_items(struct produce_work *work)
{
    const struct produce_request *body = work->body;
    struct produce_item *item = work->produce.scatter.items;
    const char *message = NULL;
    enum wire_error request_error = check_request(body, &message);
    enum wire_error denial = check_transactional_id(work);
    for (int32_t i = 0; i < body->topic_data_count; i++) {
        enum wire_error error = denial;
        const struct cluster_topic *topic =
            denial == WIRE_ERROR_NONE ? find_topic(work->request, &body->topic_data[i], &error)
                                      : NULL;
        if (!demand_schemas(work->request, topic, item, body->topic_data[i].partition_data_count)) {
            return false;
        }
        bool is_denied =
            denial != WIRE_ERROR_NONE || error == WIRE_ERROR_TOPIC_AUTHORIZATION_FAILED;
        for (int32_t j = 0; j < body->topic_data[i].partition_data_count; j++, item++) {
            item->base_offset = -1;
            item->append_time_ms = -1;
            item->log_start_offset = -1;
            item->message = is_denied ? NULL : message;
            item->head.error =
                is_denied || request_error == WIRE_ERROR_NONE ? error : request_error;
            if (item->head.error == WIRE_ERROR_NONE) {
                check_partition(work, topic, &body->topic_data[i].partition_data[j], item);
            }
        }
    }
    return true;
}

/* ---- The request ---- */

void api_produce(struct request *request, struct produce_request *body)
{
    struct produce_work *work = request_allocate(request, 1, sizeof *work);
    if (work == NULL) {
        return;
    }
    counter_add(&request->shard->stats.produce_requests, 1);
    work->request = request;
    work->body = body;
    request->wants_no_response = body->acks == 0;
    struct produce_scatter *produce = &work->produce;
    if (scatter_init(&produce->scatter, request, produce_request_partitions(body),
                     sizeof(struct produce_item)) == NULL) {
        return;
    }
    if (!check_items(work)) {
        return;
    }
    int64_t timeout_ms = body->timeout_ms;
    timeout_ms = timeout_ms < 0 ? 0 : timeout_ms > WAIT_MS_MAX ? WAIT_MS_MAX : timeout_ms;
    produce->received_ns = request->received_ns;
    produce->scatter.deadline_ns = request->received_ns + (uint64_t)timeout_ms * NS_PER_MS;
    produce->frame = request->frame;
    produce->transactional_id = body->transactional_id;
    produce->adds_partitions = request->version >= ADDS_PARTITIONS_MIN_VERSION;
    produce->writer = TOPIC_WRITER_PRODUCER;
    produce->acks = body->acks;
    scatter_send(&produce->scatter, &produce_scatter_type, gathered);
}
