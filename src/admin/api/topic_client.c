/* SPDX-License-Identifier: Apache-2.0
 *
 * topic_client.c -- one request to each leader, all side by side.
 */
#include "admin/api/topic_client.h"

#include "admin/call/shard_query.h"
#include "base/memory.h"
#include "broker/partition/partition_scatter.h"
#include "broker/route/coordinator_kind.h"
#include "broker/route/topic_place.h"
#include "broker/state/broker_process.h"
#include "wire/list_offsets.h"

#include <stdio.h>

#define WAIT_MS 4000
#define ARCHIVE_WAIT_MS 2000 /* for records that must come from the archive; others are there */
#define ARENA_BYTES (16u << 20)
#define LIST_OFFSETS_VERSION 5
#define FETCH_VERSION 10 /* the first with zstd */
#define MESSAGE_SIZE 1024

/* ---- Leaders ---- */

struct place_call {
    char *topic;
    char *group;
    int32_t first;
    uint32_t count;
    uint32_t *leaders;
    uint32_t coordinator;
};

static uint32_t leader_or_self(const struct broker_shard *shard, uint64_t raft_group_id)
{
    int32_t leader = raft_group_id != 0 ? topic_place_leader(shard, raft_group_id).id : -1;
    return leader > 0 ? (uint32_t)leader : shard->broker_id;
}

static void find_leaders(struct broker_shard *shard, void *data)
{
    struct place_call *call = data;
    enum wire_error error = WIRE_ERROR_NONE;
    const struct cluster_topic *topic =
        topic_place_by_name(shard, wire_string_from(call->topic), &error);
    bool exists = topic != NULL && (uint32_t)call->first < topic->partition_count;
    uint32_t count = exists ? topic->partition_count - (uint32_t)call->first : 1;
    call->count = count < call->count ? count : call->count;
    call->leaders = memory_allocate(call->count * sizeof *call->leaders);
    for (uint32_t i = 0; i < call->count; i++) {
        call->leaders[i] =
            leader_or_self(shard, exists ? topic->partitions[call->first + i].raft_group_id : 0);
    }
    if (call->group != NULL) {
        call->coordinator =
            leader_or_self(shard, coordinator_raft_group(shard, INTERNAL_TOPIC_OFFSETS,
                                                         wire_string_from(call->group), &error));
    }
}

static void free_place_call(void *data)
{
    struct place_call *call = data;
    memory_free(call->topic);
    memory_free(call->group);
    memory_free(call->leaders);
    memory_free(call);
}

static void open_failed(struct topic_client *client, enum wire_error error)
{
    client->count = 1;
    client->leaders = memory_allocate_zeroed(sizeof *client->leaders);
    client->errors = memory_allocate(sizeof *client->errors);
    client->errors[0] = error;
}

void topic_client_open(struct topic_client *client, const struct page_request *request,
                       const char *topic, const char *group, int32_t first, uint32_t count_max)
{
    *client = (struct topic_client){.request = request, .topic = topic, .first = first};
    if (request->broker->is_stopping) {
        open_failed(client, WIRE_ERROR_LEADER_NOT_AVAILABLE);
        return;
    }
    struct place_call *call = memory_allocate_zeroed(sizeof *call);
    call->topic = memory_duplicate_string(topic);
    call->group = group != NULL ? memory_duplicate_string(group) : NULL;
    call->first = first;
    call->count = count_max;
    if (!shard_query(broker_shard_at(request->broker, 0),
                     (struct shard_query){find_leaders, free_place_call, call}, WAIT_MS)) {
        open_failed(client, WIRE_ERROR_REQUEST_TIMED_OUT);
        return;
    }
    client->count = call->count;
    client->coordinator = call->coordinator;
    client->errors = memory_allocate_zeroed(call->count * sizeof *client->errors);
    client->leaders = call->leaders;
    call->leaders = NULL;
    free_place_call(call);
}

void topic_client_close(struct topic_client *client)
{
    memory_free(client->leaders);
    memory_free(client->errors);
}

/* ---- Errors ---- */

enum wire_error topic_client_read_call(const struct broker_call *call, struct arena *arena,
                                       struct wire_cursor *cursor)
{
    arena_init(arena, ARENA_BYTES);
    if (call->error == WIRE_ERROR_NONE) {
        wire_cursor_init(cursor, call->response->data, call->response->length_bytes, arena);
    }
    return call->error == WIRE_ERROR_BROKER_NOT_AVAILABLE ? WIRE_ERROR_LEADER_NOT_AVAILABLE
                                                          : call->error;
}

struct explanation {
    enum wire_error error;
    unsigned int status;
    const char *text;
};

static struct explanation explain(enum wire_error error)
{
    static const struct explanation known[] = {
        {WIRE_ERROR_UNKNOWN_TOPIC_OR_PARTITION, MHD_HTTP_NOT_FOUND,
         "The topic or the partition does not exist."},
        {WIRE_ERROR_TOPIC_AUTHORIZATION_FAILED, MHD_HTTP_FORBIDDEN,
         "You lack a right on the topic. The log of its leader names the right."},
        {WIRE_ERROR_GROUP_AUTHORIZATION_FAILED, MHD_HTTP_FORBIDDEN,
         "You lack the right Read on the group."},
        {WIRE_ERROR_CLUSTER_AUTHORIZATION_FAILED, MHD_HTTP_FORBIDDEN,
         "You lack a right on the cluster. The broker's log names the right."},
        {WIRE_ERROR_RESOURCE_NOT_FOUND, MHD_HTTP_NOT_FOUND, "Nothing of this name exists."},
        {WIRE_ERROR_SASL_AUTHENTICATION_FAILED, MHD_HTTP_FORBIDDEN,
         "The leader serves only clients that log in."},
        {WIRE_ERROR_SECURITY_DISABLED, MHD_HTTP_CONFLICT, "ACLs are off."},
        {WIRE_ERROR_TOPIC_ALREADY_EXISTS, MHD_HTTP_CONFLICT, "The topic exists already."},
        {WIRE_ERROR_UNKNOWN_MEMBER_ID, MHD_HTTP_CONFLICT,
         "The group has members. Stop its consumers first."},
        {WIRE_ERROR_NOT_LEADER_OR_FOLLOWER, MHD_HTTP_SERVICE_UNAVAILABLE,
         "The partition has no leader now."},
        {WIRE_ERROR_REQUEST_TIMED_OUT, MHD_HTTP_GATEWAY_TIMEOUT,
         "A broker has not answered in time. It may still carry out the request."},
    };
    for (size_t i = 0; i < sizeof known / sizeof known[0]; i++) {
        if (known[i].error == error) {
            return known[i];
        }
    }
    unsigned int status =
        wire_error_is_retriable(error) ? MHD_HTTP_SERVICE_UNAVAILABLE : MHD_HTTP_BAD_REQUEST;
    return (struct explanation){error, status, wire_error_text(error)};
}

const char *topic_client_error_text(enum wire_error error)
{
    return explain(error).text;
}

struct page topic_client_error_page(enum wire_error error, struct wire_string message)
{
    struct explanation explanation = explain(error);
    if (message.length <= 0) {
        return page_of_error(explanation.status, explanation.text);
    }
    char text[MESSAGE_SIZE];
    snprintf(text, sizeof text, "%.*s", (int)message.length, message.data);
    return page_of_error(explanation.status, text);
}

enum wire_error topic_client_common_error(const struct topic_client *client)
{
    enum wire_error error = client->errors[0];
    for (uint32_t i = 0; i < client->count; i++) {
        if (client->errors[i] == WIRE_ERROR_TOPIC_AUTHORIZATION_FAILED) {
            return client->errors[i];
        }
        error = client->errors[i] == WIRE_ERROR_NONE ? WIRE_ERROR_NONE : error;
    }
    return error;
}

/* ---- One request to each leader ---- */

static bool is_asked(const struct topic_question *question, uint32_t position, uint32_t leader)
{
    return question->client->leaders[position] == leader &&
           question->client->errors[position] == WIRE_ERROR_NONE &&
           (question->offsets == NULL || question->offsets[position] >= 0);
}

static void read_response(const struct topic_question *question, const struct broker_call *call)
{
    struct arena arena;
    struct wire_cursor cursor;
    enum wire_error error = topic_client_read_call(call, &arena, &cursor);
    if (error == WIRE_ERROR_NONE && !question->read(question, &cursor)) {
        error = WIRE_ERROR_NETWORK_EXCEPTION;
    }
    for (uint32_t i = 0; i < question->client->count; i++) {
        if (is_asked(question, i, call->broker_id)) {
            question->client->errors[i] = error;
        }
    }
    arena_free(&arena);
}

void topic_client_ask(struct topic_question *question)
{
    const struct topic_client *client = question->client;
    struct broker_call *calls = memory_allocate_zeroed(client->count * sizeof *calls);
    uint32_t count = 0;
    for (uint32_t i = 0; i < client->count; i++) {
        uint32_t j = 0;
        while (j < count && calls[j].broker_id != client->leaders[i]) {
            j++;
        }
        if (j == count && is_asked(question, i, client->leaders[i])) {
            calls[count++].broker_id = client->leaders[i];
        }
    }
    question->leader_count = count;
    for (uint32_t i = 0; i < count; i++) {
        struct wire_writer writer;
        wire_writer_init(&writer, 0);
        question->write(question, calls[i].broker_id, &writer);
        calls[i].type = question->type;
        calls[i].version = question->version;
        calls[i].body = wire_writer_take(&writer);
    }
    broker_calls_run(client->request->broker, &client->request->client, calls, count, WAIT_MS);
    for (uint32_t i = 0; i < count; i++) {
        read_response(question, &calls[i]);
        buf_release(calls[i].response);
    }
    memory_free(calls);
}

/* Notes the error of a partition in a response.  Returns false unless the partition has a result.
 */
static bool take_result(struct topic_client *client, int32_t partition, int16_t error_code)
{
    if (partition < client->first || (uint32_t)(partition - client->first) >= client->count) {
        return false;
    }
    client->errors[partition - client->first] = (enum wire_error)error_code;
    return error_code == WIRE_ERROR_NONE;
}

/* ---- ListOffsets ---- */

struct offset_search {
    int64_t time_ms;
    bool is_read_committed;
    int64_t *found;
};

static void write_list_offsets(const struct topic_question *question, uint32_t leader,
                               struct wire_writer *writer)
{
    const struct topic_client *client = question->client;
    const struct offset_search *search = question->context;
    struct list_offsets_request_list_offsets_topic topic = {.name =
                                                                wire_string_from(client->topic)};
    topic.partitions = memory_allocate(client->count * sizeof *topic.partitions);
    for (uint32_t i = 0; i < client->count; i++) {
        if (is_asked(question, i, leader)) {
            struct list_offsets_request_list_offsets_partition *partition =
                &topic.partitions[topic.partitions_count++];
            list_offsets_request_list_offsets_partition_init(partition);
            partition->partition_index = client->first + (int32_t)i;
            partition->timestamp = search->time_ms;
        }
    }
    const struct list_offsets_request request = {.replica_id = -1,
                                                 .isolation_level =
                                                     search->is_read_committed ? 1 : 0,
                                                 .topics = &topic,
                                                 .topics_count = 1};
    list_offsets_request_encode(&request, question->version, writer);
    memory_free(topic.partitions);
}

static bool read_list_offsets(const struct topic_question *question, struct wire_cursor *cursor)
{
    const struct offset_search *search = question->context;
    struct list_offsets_response response;
    if (!list_offsets_response_decode(&response, question->version, cursor) ||
        response.topics_count != 1) {
        return false;
    }
    for (int32_t i = 0; i < response.topics->partitions_count; i++) {
        const struct list_offsets_response_list_offsets_partition_response *result =
            &response.topics->partitions[i];
        if (take_result(question->client, result->partition_index, result->error_code)) {
            search->found[result->partition_index - question->client->first] = result->offset;
        }
    }
    return true;
}

static void find_offsets(struct topic_client *client, struct offset_search search)
{
    for (uint32_t i = 0; i < client->count; i++) {
        search.found[i] = -1;
    }
    topic_client_ask(&(struct topic_question){
        .client = client,
        .type = LIST_OFFSETS_TYPE,
        .version = LIST_OFFSETS_VERSION,
        .write = write_list_offsets,
        .read = read_list_offsets,
        .context = &search,
    });
}

void topic_client_find_offsets(struct topic_client *client, int64_t time_ms, int64_t *offsets)
{
    find_offsets(client, (struct offset_search){time_ms, false, offsets});
}

void topic_client_find_stable_offsets(struct topic_client *client, int64_t *offsets)
{
    find_offsets(client, (struct offset_search){OFFSET_LATEST, true, offsets});
}

/* ---- Fetch ---- */

static void write_fetch(const struct topic_question *question, uint32_t leader,
                        struct wire_writer *writer)
{
    const struct topic_client *client = question->client;
    const struct topic_fetch *fetch = question->context;
    struct fetch_request_fetch_topic topic = {.topic = wire_string_from(client->topic)};
    topic.partitions = memory_allocate(client->count * sizeof *topic.partitions);
    /* Only the first partition is sure of a batch, so the clock chooses which one that is. */
    uint64_t turn = client->request->now_ns / 1000000;
    for (uint32_t step = 0; step < client->count; step++) {
        uint32_t i = (uint32_t)((turn + step) % client->count);
        if (is_asked(question, i, leader)) {
            struct fetch_request_fetch_partition *partition =
                &topic.partitions[topic.partitions_count++];
            fetch_request_fetch_partition_init(partition);
            partition->partition = client->first + (int32_t)i;
            partition->fetch_offset = fetch->offsets[i];
            partition->partition_max_bytes = fetch->partition_bytes_max;
        }
    }
    struct fetch_request request;
    fetch_request_init(&request);
    request.replica_id = -1;
    request.session_epoch = -1;
    request.isolation_level = fetch->is_read_committed ? 1 : 0;
    request.min_bytes = 1;
    request.max_wait_ms = ARCHIVE_WAIT_MS;
    request.max_bytes = fetch->bytes_max / (int32_t)question->leader_count;
    request.topics = &topic;
    request.topics_count = 1;
    fetch_request_encode(&request, question->version, writer);
    memory_free(topic.partitions);
}

static bool read_fetch(const struct topic_question *question, struct wire_cursor *cursor)
{
    const struct topic_fetch *fetch = question->context;
    struct fetch_response response;
    if (!fetch_response_decode(&response, question->version, cursor) ||
        response.responses_count != 1) {
        return false;
    }
    for (int32_t i = 0; i < response.responses->partitions_count; i++) {
        struct fetch_response_partition_data *result = &response.responses->partitions[i];
        if (take_result(question->client, result->partition_index, result->error_code) &&
            result->records.length > 0) {
            fetch->take(fetch->context,
                        (uint32_t)(result->partition_index - question->client->first), result);
        }
    }
    return true;
}

void topic_client_fetch(struct topic_client *client, struct topic_fetch *fetch)
{
    topic_client_ask(&(struct topic_question){
        .client = client,
        .type = FETCH_TYPE,
        .version = FETCH_VERSION,
        .write = write_fetch,
        .read = read_fetch,
        .offsets = fetch->offsets,
        .context = fetch,
    });
}

/* ---- DescribeProducers ---- */

static void write_describe_producers(const struct topic_question *question, uint32_t leader,
                                     struct wire_writer *writer)
{
    const struct topic_client *client = question->client;
    struct describe_producers_request_topic_request topic = {.name =
                                                                 wire_string_from(client->topic)};
    topic.partition_indexes = memory_allocate(client->count * sizeof *topic.partition_indexes);
    for (uint32_t i = 0; i < client->count; i++) {
        if (is_asked(question, i, leader)) {
            topic.partition_indexes[topic.partition_indexes_count++] = client->first + (int32_t)i;
        }
    }
    const struct describe_producers_request request = {.topics = &topic, .topics_count = 1};
    describe_producers_request_encode(&request, question->version, writer);
    memory_free(topic.partition_indexes);
}

static bool read_describe_producers(const struct topic_question *question,
                                    struct wire_cursor *cursor)
{
    const struct topic_transactions *search = question->context;
    struct describe_producers_response response;
    if (!describe_producers_response_decode(&response, question->version, cursor) ||
        response.topics_count != 1) {
        return false;
    }
    for (int32_t i = 0; i < response.topics->partitions_count; i++) {
        const struct describe_producers_response_partition_response *result =
            &response.topics->partitions[i];
        if (!take_result(question->client, result->partition_index, result->error_code)) {
            continue;
        }
        for (int32_t j = 0; j < result->active_producers_count; j++) {
            if (result->active_producers[j].current_txn_start_offset >= 0) {
                search->take(search->context,
                             (uint32_t)(result->partition_index - question->client->first),
                             &result->active_producers[j]);
            }
        }
    }
    return true;
}

void topic_client_find_transactions(struct topic_client *client, struct topic_transactions *search)
{
    topic_client_ask(&(struct topic_question){
        .client = client,
        .type = DESCRIBE_PRODUCERS_TYPE,
        .write = write_describe_producers,
        .read = read_describe_producers,
        .offsets = search->offsets,
        .context = search,
    });
}
