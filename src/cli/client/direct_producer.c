/* SPDX-License-Identifier: Apache-2.0
 *
 * direct_producer.c -- see direct_producer.h.
 */
#include "cli/client/direct_producer.h"

#include "base/memory.h"
#include "base/murmur2.h"
#include "cli/client/leaders.h"
#include "cli/client/transactions.h"
#include "cli/tool/units.h"
#include "wire/batch.h"
#include "wire/produce.h"

#include <librdkafka/rdkafka.h>
#include <string.h>

#define BATCH_BYTES (256U << 10) /* only a single record makes a batch larger */
#define FRAME_BYTES 16           /* of the lengths and numbers around a record or header */
#define COMPRESSION_LEVEL 3      /* lies in the range of every codec */

struct direct_producer {
    struct admin_client admin;
    enum wire_compression compression;
    bool has_failed;
    int64_t id;
    int16_t epoch;
    int32_t *sequences;                      /* the next of each partition of the admin client */
    const struct admin_partition *partition; /* of the batch; NULL: there is no batch */
    struct wire_batch_writer batch;
};

struct direct_producer *direct_producer_new(const struct tool_options *options, const char *codec)
{
    static const char *const codecs[] = {"none", "gzip", "snappy", "lz4", "zstd"};
    struct direct_producer *producer = memory_allocate_zeroed(sizeof *producer);
    admin_init(&producer->admin, options);
    for (size_t i = 0; i < sizeof codecs / sizeof codecs[0]; i++) {
        if (strcmp(codec, codecs[i]) == 0) {
            producer->compression = (enum wire_compression)i;
        }
    }
    return producer;
}

void direct_producer_free(struct direct_producer *producer)
{
    if (producer == NULL) {
        return;
    }
    if (producer->partition != NULL) {
        wire_batch_writer_drop(&producer->batch);
    }
    admin_free(&producer->admin);
    memory_free(producer);
}

/* ---- Sending ---- */

static bool request_produce(struct admin_client *admin, const struct leader_part *part,
                            void *context)
{
    const struct admin_partition *partition = part->partitions.items[0];
    const struct buf *batch = context;
    struct produce_request_partition_produce_data data = {
        partition->index, {.data = batch->data, .length = (int32_t)batch->length_bytes}};
    struct produce_request_topic_produce_data topic = {.name =
                                                           wire_string_from(partition->topic->name),
                                                       .partition_data = &data,
                                                       .partition_data_count = 1};
    const struct produce_request request = {.transactional_id = wire_string_from(NULL),
                                            .acks = -1,
                                            .timeout_ms = admin->options->timeout_ms,
                                            .topic_data = &topic,
                                            .topic_data_count = 1};
    struct produce_response response;
    if (!ADMIN_CALL(admin, part->leader, produce, &request, &response) ||
        !admin_expect(admin, response.responses_count == 1 &&
                                 response.responses->partition_responses_count == 1)) {
        return false;
    }
    leaders_take_result(admin, part, topic.name, partition->index,
                        response.responses->partition_responses->error_code);
    return true;
}

static struct buf *finish_batch(struct direct_producer *producer)
{
    struct buf *plain = wire_batch_writer_finish(&producer->batch);
    struct wire_batch batch;
    size_t unpacked_bytes = 0;
    const char *reason;
    if (producer->compression == WIRE_COMPRESSION_NONE ||
        !wire_batch_read(&batch, plain->data, plain->length_bytes)) {
        return plain;
    }
    struct buf *packed = wire_batch_recompress(&batch, producer->compression, COMPRESSION_LEVEL,
                                               plain->length_bytes, &unpacked_bytes, &reason);
    if (packed == NULL) {
        return plain;
    }
    buf_release(plain);
    return packed;
}

bool direct_producer_flush(struct direct_producer *producer, long long *acknowledged)
{
    const struct admin_partition *partition = producer->partition;
    if (partition == NULL) {
        return !producer->has_failed;
    }
    const int32_t count = producer->batch.record_count;
    int32_t *sequence = &producer->sequences[partition - producer->admin.partitions];
    wire_batch_writer_set_producer(&producer->batch, producer->id, producer->epoch, *sequence);
    *sequence = (int32_t)(((int64_t)*sequence + count) & INT32_MAX);
    struct buf *batch = finish_batch(producer);
    producer->partition = NULL;
    const struct partition_set one = partition_set_of(&partition);
    producer->has_failed = !leaders_call(&producer->admin, &one, request_produce, batch, NULL);
    buf_release(batch);
    *acknowledged += producer->has_failed ? 0 : count;
    return !producer->has_failed;
}

/* ---- The partition of a message ---- */

/* New metadata has new partitions, so the sequences begin anew under another id. */
static bool begin_session(struct direct_producer *producer)
{
    struct admin_client *admin = &producer->admin;
    struct init_producer_id_response response;
    int64_t deadline_ms = units_monotonic_ms() + admin->options->timeout_ms;
    if (!admin_connect(admin)) {
        return false;
    }
    do {
        if (!transactions_init_producer(admin, &admin->bootstrap, wire_string_from(NULL), 0,
                                        &response)) {
            admin_report(admin);
            return false;
        }
    } while (response.error_code != WIRE_ERROR_NONE &&
             wire_error_is_retriable((enum wire_error)response.error_code) &&
             admin_refresh(admin, deadline_ms));
    producer->id = response.producer_id;
    producer->epoch = response.producer_epoch;
    producer->sequences =
        admin_allocate(admin, (size_t)admin->partition_count, sizeof *producer->sequences);
    return admin_check_error("no producer id", response.error_code, wire_string_from(NULL)) ==
           TOOL_DONE;
}

/* Chooses as librdkafka does, but keeps messages without a key together. */
static const struct admin_partition *find_partition(const struct admin_client *admin,
                                                    const struct message *message)
{
    const struct wire_string name = wire_string_from(message->topic);
    const struct admin_topic *topic = admin_find_topic(admin, name);
    const struct message_bytes key = message->key;
    int32_t index = message->partition;
    if (index == MESSAGE_ANY_PARTITION && topic != NULL && topic->partition_count > 0) {
        index = admin->options->partitioner == PARTITIONER_MURMUR2
                    ? murmur2_partition(key.data, key.length, topic->partition_count)
                    : rd_kafka_msg_partitioner_consistent(NULL, key.data, key.length,
                                                          topic->partition_count, NULL, NULL);
    }
    return admin_find_partition(admin, name, index);
}

/* Returns NULL after a message. */
static const struct admin_partition *place(struct direct_producer *producer,
                                           const struct message *message, long long *acknowledged)
{
    const struct admin_partition *partition = find_partition(&producer->admin, message);
    if (partition != NULL) {
        return partition;
    }
    if (!direct_producer_flush(producer, acknowledged) || !begin_session(producer)) {
        return NULL;
    }
    partition = find_partition(&producer->admin, message);
    if (partition == NULL) {
        tool_fail("%s: there is no such topic or partition, and the timestamp 0 creates none",
                  message->topic);
    }
    return partition;
}

/* ---- The batch ---- */

static struct wire_bytes bytes_of(struct message_bytes bytes)
{
    return (struct wire_bytes){(const uint8_t *)bytes.data,
                               bytes.data != NULL ? (int32_t)bytes.length : -1};
}

static size_t size_of(const struct message *message)
{
    size_t bytes = FRAME_BYTES + message->key.length + message->value.length;
    for (size_t i = 0; i < message->header_count; i++) {
        bytes += FRAME_BYTES + message->headers[i].key.length + message->headers[i].value.length;
    }
    return bytes;
}

static void write_record(struct wire_batch_writer *batch, const struct message *message)
{
    const struct wire_record record = {.key = bytes_of(message->key),
                                       .value = bytes_of(message->value)};
    struct wire_header *headers = memory_allocate((message->header_count + 1) * sizeof *headers);
    for (size_t i = 0; i < message->header_count; i++) {
        headers[i] = (struct wire_header){bytes_of(message->headers[i].key),
                                          bytes_of(message->headers[i].value)};
    }
    wire_batch_writer_add_record(batch, &record, headers, (int32_t)message->header_count);
    memory_free(headers);
}

bool direct_producer_add(struct direct_producer *producer, const struct message *message,
                         long long *acknowledged)
{
    const struct admin_partition *partition =
        producer->has_failed ? NULL : place(producer, message, acknowledged);
    if (partition == NULL) {
        producer->has_failed = true;
        return false;
    }
    if (partition != producer->partition ||
        wire_writer_length(&producer->batch.writer) + size_of(message) > BATCH_BYTES) {
        if (!direct_producer_flush(producer, acknowledged)) {
            return false;
        }
        producer->partition = partition;
        wire_batch_writer_begin(&producer->batch, 0);
    }
    write_record(&producer->batch, message);
    return true;
}
