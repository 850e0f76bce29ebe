/* SPDX-License-Identifier: Apache-2.0
 *
 * fetch.c -- see fetch.h.
 */
#include "cli/client/fetch.h"

#include "base/memory.h"
#include "wire/batch.h"

#include <sys/param.h>

#define RESPONSE_BYTES_MAX (16 << 20)
#define EMPTY_RESPONSES_MIN 3
#define WAIT_MS_MAX 500

/* ---- One request ---- */

bool fetch_send(struct admin_client *admin, struct admin_broker *leader, const struct fetch *fetch)
{
    struct fetch_request_fetch_partition *rows =
        memory_allocate((size_t)fetch->count * sizeof *rows);
    struct fetch_request request;
    fetch_request_init(&request);
    request.isolation_level =
        (int8_t)(fetch->count > 0 && fetch->partitions->start.reads_committed);
    request.min_bytes = fetch->bytes_min;
    request.max_bytes = fetch->bytes_max;
    request.max_wait_ms = fetch->wait_ms;
    request.topics = memory_allocate((size_t)fetch->count * sizeof *request.topics);
    for (int32_t i = 0; i < fetch->count; i++) {
        const struct fetch_partition *wanted = &fetch->partitions[i];
        const struct admin_topic *topic = wanted->partition->topic;
        if (i == 0 || topic != wanted[-1].partition->topic) {
            request.topics[request.topics_count++] =
                (struct fetch_request_fetch_topic){.topic = wire_string_from(topic->name),
                                                   .topic_id = topic->id,
                                                   .partitions = &rows[i]};
        }
        request.topics[request.topics_count - 1].partitions_count++;
        fetch_request_fetch_partition_init(&rows[i]);
        rows[i].partition = wanted->partition->index;
        rows[i].fetch_offset = wanted->start.offset;
        rows[i].partition_max_bytes = wanted->start.bytes_max;
        rows[i].current_leader_epoch = wanted->current_leader_epoch;
        rows[i].last_fetched_epoch = wanted->last_fetched_epoch;
    }
    fetch_request_encode(&request, fetch->version, admin_begin_request(admin));
    memory_free(request.topics);
    memory_free(rows);
    return admin_send(admin, leader, FETCH_TYPE, fetch->version);
}

bool fetch_receive(struct admin_client *admin, struct admin_broker *leader, int16_t version,
                   struct fetch_response *response)
{
    return admin_receive(admin, leader, FETCH_TYPE) &&
           admin_expect(admin, fetch_response_decode(response, version, &admin->response.cursor)) &&
           admin_take_error(admin, response->error_code, wire_string_from(NULL)) == WIRE_ERROR_NONE;
}

/* ---- Waiting for batches ---- */

struct reader {
    const struct fetch_start *starts;
    fetch_receiver *receive;
    void *context;
    uint8_t
        *empty_counts; /* for each partition: the responses in a row that showed no batch left */
};

/* The code is retriable, so leaders_try() asks again. */
static const struct partition_error not_sent = {WIRE_ERROR_REQUEST_TIMED_OUT,
                                                "the leader has not sent the records in time"};

/* Returns the partition's error for a response that names none. */
static struct partition_error take_data(const struct reader *reader, int32_t position,
                                        const struct fetch_response_partition_data *data)
{
    const struct wire_bytes bytes = {data->records.data, data->records.length};
    struct wire_batch first;
    if (bytes.length > 0 && wire_batch_read(&first, bytes.data, (size_t)bytes.length) &&
        first.data != NULL) {
        reader->receive(reader->context, position, bytes, data);
        return (struct partition_error){.code = WIRE_ERROR_NONE};
    }
    if (reader->starts[position].offset >= data->high_watermark) {
        return (struct partition_error){.code = WIRE_ERROR_OFFSET_OUT_OF_RANGE};
    }
    return not_sent;
}

/* Kafka always has room for the first batch of a response. */
static bool shows_no_batch_left(const struct fetch_start *start,
                                const struct fetch_response_partition_data *data, bool has_room)
{
    return has_room && data->records.length <= 0 && data->preferred_read_replica < 0 &&
           start->offset < start->compacted_end_offset &&
           start->compacted_end_offset <= data->high_watermark;
}

static bool request_batches(struct admin_client *admin, const struct leader_part *part,
                            void *context)
{
    const struct reader *reader = context;
    struct fetch_partition wanted[PARTITIONS_PER_REQUEST_MAX];
    const struct fetch fetch = {.version = admin_version_of_fetch,
                                .partitions = wanted,
                                .count = part->partitions.count,
                                .bytes_min = 1,
                                .bytes_max = RESPONSE_BYTES_MAX,
                                .wait_ms = MIN(WAIT_MS_MAX, admin->options->timeout_ms / 2)};
    struct fetch_response response;
    for (int32_t i = 0; i < fetch.count; i++) {
        wanted[i] = (struct fetch_partition){.partition = part->partitions.items[i],
                                             .start = reader->starts[part->positions[i]],
                                             .current_leader_epoch = -1,
                                             .last_fetched_epoch = -1};
    }
    if (!fetch_send(admin, part->leader, &fetch) ||
        !fetch_receive(admin, part->leader, fetch.version, &response)) {
        return false;
    }
    for (int32_t i = 0; i < fetch.count; i++) {
        part->errors[part->positions[i]] = not_sent; /* a throttled response has no partitions */
    }
    bool has_room = response.throttle_time_ms == 0;
    for (int32_t i = 0; i < response.responses_count; i++) {
        const struct fetch_response_fetchable_topic_response *topic = &response.responses[i];
        for (int32_t j = 0; j < topic->partitions_count; j++) {
            const struct fetch_response_partition_data *data = &topic->partitions[j];
            int32_t position = leaders_take_result(admin, part, topic->topic, data->partition_index,
                                                   data->error_code);
            if (position >= 0 && data->error_code == WIRE_ERROR_NONE) {
                part->errors[position] = take_data(reader, position, data);
                uint8_t *count = &reader->empty_counts[position];
                *count =
                    shows_no_batch_left(&reader->starts[position], data, has_room) ? *count + 1 : 0;
                if (*count == EMPTY_RESPONSES_MIN) {
                    part->errors[position] = (struct partition_error){.code = WIRE_ERROR_NONE};
                }
            }
            has_room &= data->records.length <= 0;
        }
    }
    return true;
}

void fetch_batches(struct admin_client *admin, const struct partition_set *partitions,
                   const struct fetch_start *starts, struct leaders_wait wait,
                   fetch_receiver *receive, void *context, struct partition_error *errors)
{
    struct reader reader = {starts, receive, context,
                            memory_allocate_zeroed((size_t)partitions->count)};
    leaders_try(admin, partitions, wait, request_batches, &reader, errors);
    memory_free(reader.empty_counts);
}
