/* SPDX-License-Identifier: Apache-2.0
 *
 * changes.c -- see changes.h.
 */
#include "admin/api/changes.h"

#include "base/memory.h"
#include "base/murmur2.h"
#include "base/trace.h"
#include "broker/access/access.h"
#include "broker/access/denial.h"
#include "broker/partition/partition_scatter.h"
#include "broker/state/broker_process.h"
#include "io/clock.h"
#include "wire/create_topics.h"
#include "wire/offset_commit.h"
#include "wire/produce.h"
#include "wire/schema_id.h"

#include <string.h>

#define CREATE_TOPICS_VERSION 6 /* the first that a quota can refuse */
#define PRODUCE_VERSION 8
#define OFFSET_COMMIT_VERSION 7
#define CONFIGS_MAX 64
#define QUOTED_SIZE 256

static bool fits_protocol(const char *text)
{
    return text != NULL && strlen(text) <= INT16_MAX;
}

void change_audit(const struct page_request *request, const char *message, const char *topic,
                  const char *group)
{
    const struct client *client = &request->client;
    char quoted[3][QUOTED_SIZE];
    char address[IO_ADDRESS_TEXT_SIZE];
    trace_write_fields(
        TRACE_INFO, message, "principal=%s address=%s topic=%s%s%s",
        trace_quote(quoted[0], QUOTED_SIZE, client->principal, strlen(client->principal)),
        io_address_format(&client->address, address),
        trace_quote(quoted[1], QUOTED_SIZE, topic, strlen(topic)), group != NULL ? " group=" : "",
        group != NULL ? trace_quote(quoted[2], QUOTED_SIZE, group, strlen(group)) : "");
}

/* ---- A new topic ---- */

static bool read_configs(struct create_topics_request_creatable_topic *topic, json_t *configs)
{
    const char *name = NULL;
    json_t *value = NULL;
    json_object_foreach(configs, name, value)
    {
        if (topic->configs_count == CONFIGS_MAX || !fits_protocol(name) ||
            !fits_protocol(json_string_value(value))) {
            return false;
        }
        topic->configs[topic->configs_count].name = wire_string_from(name);
        topic->configs[topic->configs_count++].value = wire_string_from(json_string_value(value));
    }
    return configs == NULL || json_is_object(configs);
}

struct page change_create_topic(struct kafka_call *call)
{
    const char *name = NULL;
    json_int_t partitions = -1;
    json_int_t replicas = -1;
    json_t *given_configs = NULL;
    if (json_unpack_ex(call->body, &call->problem, JSON_STRICT, "{ss s?I s?I s?o}", "name", &name,
                       "partitions", &partitions, "replication_factor", &replicas, "configs",
                       &given_configs) != 0) {
        return kafka_call_refuse(call->problem.text);
    }
    struct create_topics_request_creatable_topic_config configs[CONFIGS_MAX];
    struct create_topics_request_creatable_topic topic = {
        .name = wire_string_from(name),
        .num_partitions = (int32_t)partitions,
        .replication_factor = (int16_t)replicas,
        .configs = configs,
    };
    if (!fits_protocol(name) || topic.num_partitions != partitions ||
        topic.replication_factor != replicas) {
        return kafka_call_refuse("The name is too long, or a number too large.");
    }
    if (!read_configs(&topic, given_configs)) {
        return kafka_call_refuse("The configs must be an object of up to 64 strings.");
    }
    const struct create_topics_request request = {
        .topics = &topic, .topics_count = 1, .timeout_ms = KAFKA_CALL_TIMEOUT_MS};
    struct create_topics_response response;
    if (!KAFKA_CALL(call, create_topics, CREATE_TOPICS, &request, &response) ||
        response.topics_count != 1) {
        return kafka_call_fail(call->error);
    }
    if (response.topics->error_code != WIRE_ERROR_NONE) {
        return topic_client_error_page(response.topics->error_code, response.topics->error_message);
    }
    return page_of_json(MHD_HTTP_CREATED, json_pack("{ss}", "name", name));
}

/* ---- A test message ---- */

static bool is_text_or_null(const json_t *value)
{
    return json_is_string(value) || json_is_null(value);
}

/* A key or value as it was typed, and as it is sent. */
struct typed_part {
    json_t *text;
    json_int_t schema_id; /* 0: the text is sent as it is */
    const char *message;  /* of Protobuf, or NULL */
    struct wire_string bytes;
    char *encoded; /* owns the bytes that a schema has made */
};

/* Every user may read a schema by its id, as at the registry's own port. */
static bool encode_part(const struct page_request *request, const char *name,
                        struct typed_part *part, struct schema_failure *failure)
{
    part->bytes = wire_string_from(json_string_value(part->text));
    if (part->schema_id == 0 || json_is_null(part->text)) {
        return true;
    }
    if (request->schemas == NULL || part->schema_id < 0 || part->schema_id > INT32_MAX ||
        (request->sender.kind != SENDER_USER &&
         !access_exempts(request->broker->config, request->client.principal))) {
        return schema_failure_set(failure, REGISTRY_UNKNOWN_SCHEMA,
                                  "The schema of the %s is not available at this broker.", name);
    }
    const struct schema_key key = {.id = (int32_t)part->schema_id};
    struct schema *schema = schema_source_load(request->schemas, key, failure);
    if (schema == NULL) {
        return false;
    }
    struct schema_bytes payload;
    struct schema_error error;
    bool fits = schema_encode(schema, part->message, part->bytes.data, (size_t)part->bytes.length,
                              &payload, &error);
    schema_free(schema);
    if (!fits) {
        return schema_failure_set(failure, REGISTRY_INVALID_SCHEMA,
                                  "The %s does not fit schema %d: %s", name, key.id, error.message);
    }
    const struct wire_schema_id id = wire_schema_id_of_number(key.id);
    part->encoded = memory_allocate(WIRE_SCHEMA_NUMBER_BYTES + payload.length);
    memcpy(part->encoded, id.bytes, WIRE_SCHEMA_NUMBER_BYTES);
    memcpy(part->encoded + WIRE_SCHEMA_NUMBER_BYTES, payload.data, payload.length);
    part->bytes =
        (struct wire_string){part->encoded, (int32_t)(WIRE_SCHEMA_NUMBER_BYTES + payload.length)};
    memory_free(payload.data);
    return true;
}

static void write_produce(struct wire_writer *writer, const struct topic_client *client,
                          struct wire_string key, struct wire_string value)
{
    struct buf *batch =
        wire_batch_build(key.data, key.length, value.data, value.length, io_realtime_ms());
    struct produce_request_partition_produce_data partition = {
        client->first, {.data = batch->data, .length = (int32_t)batch->length_bytes}};
    struct produce_request_topic_produce_data topic = {
        .name = wire_string_from(client->topic),
        .partition_data = &partition,
        .partition_data_count = 1,
    };
    const struct produce_request request = {
        .transactional_id = wire_string_from(NULL),
        .acks = -1,
        .timeout_ms = KAFKA_CALL_TIMEOUT_MS,
        .topic_data = &topic,
        .topic_data_count = 1,
    };
    produce_request_encode(&request, PRODUCE_VERSION, writer);
    buf_release(batch);
}

/* Returns the partition that Java's producer would choose, or -1 when the shard does not respond.
 * A missing topic gives 0, so the produce names the error. */
static int32_t partition_of_key(const struct kafka_call *call, const char *topic,
                                struct wire_string key)
{
    struct topic_client client;
    if (key.length < 0) {
        return 0;
    }
    topic_client_open(&client, call->request, topic, NULL, 0, UINT32_MAX);
    int32_t partition =
        client.errors[0] != WIRE_ERROR_NONE
            ? -1
            : murmur2_partition(key.data, (size_t)key.length, (int32_t)client.count);
    topic_client_close(&client);
    return partition;
}

static struct page send_bytes(struct kafka_call *call, const char *topic, const json_t *place,
                              struct wire_string key, struct wire_string value)
{
    bool is_by_key = wire_string_equal(wire_string_from(json_string_value(place)), "by_key");
    json_int_t partition = json_integer_value(place);
    if (place != NULL && !json_is_integer(place) && !is_by_key) {
        return kafka_call_refuse("The partition must be a number or by_key.");
    }
    if (!fits_protocol(topic) || partition < 0 || partition > INT32_MAX) {
        return kafka_call_fail(WIRE_ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    }
    if (is_by_key && (partition = partition_of_key(call, topic, key)) < 0) {
        return kafka_call_fail(WIRE_ERROR_LEADER_NOT_AVAILABLE);
    }
    struct topic_client client;
    topic_client_open(&client, call->request, topic, NULL, (int32_t)partition, 1);
    write_produce(&call->writer, &client, key, value);
    enum wire_error error =
        client.errors[0] != WIRE_ERROR_NONE
            ? client.errors[0]
            : kafka_call_send(call, client.leaders[0], PRODUCE_TYPE, PRODUCE_VERSION);
    topic_client_close(&client);
    struct produce_response response;
    if (error != WIRE_ERROR_NONE ||
        !produce_response_decode(&response, PRODUCE_VERSION, &call->cursor) ||
        response.responses_count != 1 || response.responses->partition_responses_count != 1) {
        return kafka_call_fail(error);
    }
    const struct produce_response_partition_produce_response *result =
        response.responses->partition_responses;
    if (result->error_code != WIRE_ERROR_NONE) {
        return topic_client_error_page(result->error_code, result->error_message);
    }
    change_audit(call->request, "The console has sent a message", topic, NULL);
    return page_of_json(MHD_HTTP_CREATED, json_pack("{sI sI}", "partition", partition, "offset",
                                                    (json_int_t)result->base_offset));
}

struct page change_send_record(struct kafka_call *call)
{
    const char *topic = NULL;
    json_t *place = NULL;
    struct typed_part key = {.text = json_null()};
    struct typed_part value = {0};
    if (json_unpack_ex(call->body, &call->problem, JSON_STRICT, "{ss s?o s?o so s?I s?I s?s s?s}",
                       "topic", &topic, "partition", &place, "key", &key.text, "value", &value.text,
                       "key_schema_id", &key.schema_id, "value_schema_id", &value.schema_id,
                       "key_message", &key.message, "value_message", &value.message) != 0) {
        return kafka_call_refuse(call->problem.text);
    }
    if (!is_text_or_null(key.text) || !is_text_or_null(value.text)) {
        return kafka_call_refuse("Key and value must be strings or null.");
    }
    struct schema_failure failure = {0};
    bool fits = encode_part(call->request, "key", &key, &failure) &&
                encode_part(call->request, "value", &value, &failure);
    unsigned status =
        failure.code >= REGISTRY_STORE_FAILED ? MHD_HTTP_SERVICE_UNAVAILABLE : MHD_HTTP_BAD_REQUEST;
    struct page page = fits ? send_bytes(call, topic, place, key.bytes, value.bytes)
                            : page_of_error(status, failure.message);
    memory_free(key.encoded);
    memory_free(value.encoded);
    return page;
}

/* ---- New offsets for a group ---- */

static bool read_target(const json_t *target, int64_t *time_ms)
{
    if (json_is_integer(target)) {
        *time_ms = json_integer_value(target);
        return *time_ms >= 0;
    }
    struct wire_string word = wire_string_from(json_string_value(target));
    *time_ms = wire_string_equal(word, "earliest") ? OFFSET_EARLIEST : OFFSET_LATEST;
    return *time_ms == OFFSET_EARLIEST || wire_string_equal(word, "latest");
}

/* A partition without a record from that time on gets its end.  The ends are found first, so a
 * record that arrives meanwhile is not skipped. */
static enum wire_error find_targets(struct topic_client *client, int64_t time_ms, int64_t *offsets)
{
    int64_t *found = memory_allocate(client->count * sizeof *found);
    topic_client_find_offsets(client, OFFSET_LATEST, offsets);
    topic_client_find_offsets(client, time_ms, found);
    enum wire_error error = WIRE_ERROR_NONE;
    for (uint32_t i = 0; i < client->count && error == WIRE_ERROR_NONE; i++) {
        offsets[i] = found[i] >= 0 ? found[i] : offsets[i];
        error = client->errors[i];
    }
    memory_free(found);
    return error;
}

/* Commits as no member, which a coordinator allows only while the group has none. */
static enum wire_error commit(struct kafka_call *call, const struct topic_client *client,
                              const char *group, const int64_t *offsets)
{
    struct offset_commit_request_offset_commit_request_topic topic = {
        .name = wire_string_from(client->topic), .partitions_count = (int32_t)client->count};
    topic.partitions = memory_allocate(client->count * sizeof *topic.partitions);
    for (int32_t i = 0; i < topic.partitions_count; i++) {
        offset_commit_request_offset_commit_request_partition_init(&topic.partitions[i]);
        topic.partitions[i].partition_index = i;
        topic.partitions[i].committed_offset = offsets[i];
    }
    struct offset_commit_request request;
    offset_commit_request_init(&request);
    request.group_id = wire_string_from(group);
    request.generation_id_or_member_epoch = -1;
    request.topics = &topic;
    request.topics_count = 1;
    offset_commit_request_encode(&request, OFFSET_COMMIT_VERSION, &call->writer);
    memory_free(topic.partitions);

    enum wire_error error =
        kafka_call_send(call, client->coordinator, OFFSET_COMMIT_TYPE, OFFSET_COMMIT_VERSION);
    if (error != WIRE_ERROR_NONE) {
        return error;
    }
    struct offset_commit_response response;
    if (!offset_commit_response_decode(&response, OFFSET_COMMIT_VERSION, &call->cursor) ||
        response.topics_count != 1) {
        return WIRE_ERROR_NETWORK_EXCEPTION;
    }
    for (int32_t i = 0; i < response.topics->partitions_count && error == WIRE_ERROR_NONE; i++) {
        error = response.topics->partitions[i].error_code;
    }
    return error;
}

struct page change_rewind_group(struct kafka_call *call)
{
    const char *group = NULL;
    const char *topic = NULL;
    json_t *target = NULL;
    int64_t time_ms = 0;
    if (json_unpack_ex(call->body, &call->problem, JSON_STRICT, "{ss ss so}", "group", &group,
                       "topic", &topic, "to", &target) != 0) {
        return kafka_call_refuse(call->problem.text);
    }
    if (!fits_protocol(group) || !fits_protocol(topic)) {
        return kafka_call_refuse("A name is too long.");
    }
    if (!read_target(target, &time_ms)) {
        return kafka_call_refuse("The target must be earliest, latest or a time.");
    }
    struct topic_client client;
    topic_client_open(&client, call->request, topic, group, 0, UINT32_MAX);
    int64_t *offsets = memory_allocate(client.count * sizeof *offsets);
    enum wire_error error = find_targets(&client, time_ms, offsets);
    if (error == WIRE_ERROR_NONE) {
        error = commit(call, &client, group, offsets);
    }
    json_t *committed = json_array();
    for (uint32_t i = 0; i < client.count; i++) {
        json_array_append_new(committed, json_integer(offsets[i]));
    }
    memory_free(offsets);
    topic_client_close(&client);
    if (error != WIRE_ERROR_NONE) {
        json_decref(committed);
        return kafka_call_fail(error);
    }
    change_audit(call->request, "The console has set the offsets of a group", topic, group);
    return page_of_json(MHD_HTTP_OK, json_pack("{so}", "offsets", committed));
}
