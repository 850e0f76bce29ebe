/* SPDX-License-Identifier: Apache-2.0
 *
 * partition_delay.c -- admits batches to a delay topic, and keeps the progress on every replica.
 *
 * The leader refuses now whatever a target would refuse later.  A record that can never be
 * forwarded would otherwise hold up all others.
 */
#include "broker/partition/partition_delay.h"

#include "base/memory.h"
#include "base/trace.h"
#include "broker/peer/cluster_time.h"
#include "broker/state/broker_shard.h"
#include "delay/due.h"

#include <string.h>

/* Limits for decompressing on the event loop: one batch, and all of a request. */
#define BATCH_BYTES_MAX (16u * 1024 * 1024)
#define REQUEST_BYTES_MAX (64u * 1024 * 1024)
/* With clocks further apart, a stamp would be a guess. */
#define DOUBT_MS_MAX 60000

/* ---- Admission ---- */

static uint64_t waiting_on_broker(const struct broker_shard *shard)
{
    uint64_t count = 0;
    for (uint32_t i = 0; i < shard_count(shard->shard); i++) {
        count += counter_read(&broker_shard_at(shard->broker, i)->stats.delay.waiting);
    }
    return count;
}

static enum wire_error check_records(const struct partition *partition, struct produce_item *item,
                                     const char **message)
{
    const struct cluster_delay_limits limits =
        cluster_delay_limits(partition->shard->metadata, &partition->spec.topic_id);
    enum wire_error error = WIRE_ERROR_INVALID_RECORD;
    struct wire_record record;
    struct wire_record_reader *reader = wire_record_reader_open(&item->batch, BATCH_BYTES_MAX);
    while (*message == NULL && wire_record_reader_next(reader, &record)) {
        int64_t due_ms;
        if (record.encoded.length + WIRE_BATCH_HEAD_BYTES > limits.message_bytes_max) {
            error = WIRE_ERROR_MESSAGE_TOO_LARGE;
            *message = "A record is larger than max.message.bytes of a topic behind delay.target.";
        } else if (limits.needs_key && record.key.length < 0) {
            *message = "A topic behind delay.target is compacted, so every record needs a key.";
        } else {
            *message = delay_record_due(&item->batch, &record, &due_ms);
        }
    }
    if (wire_record_reader_at_limit(reader)) {
        error = WIRE_ERROR_MESSAGE_TOO_LARGE;
        *message = "A batch for a delay topic has at most 16 MiB when it is decompressed.";
    }
    *message = *message != NULL ? *message : wire_record_reader_error(reader);
    container_of(item->head.part, struct produce_part, part)->delayed_bytes +=
        wire_record_reader_bytes(reader);
    wire_record_reader_close(reader);
    return *message != NULL ? error : WIRE_ERROR_NONE;
}

/* librdkafka shows its user only the error's name, and not the message of the response. */
static void log_refusal(const struct partition *partition, const char *message)
{
    struct broker_shard *shard = partition->shard;
    const char *topic = partition->spec.topic;
    uint64_t source = line_limit_source(line_limit_source(LINE_LIMIT_SOURCE, topic, strlen(topic)),
                                        message, strlen(message));
    uint64_t suppressed = 0;
    if (line_limit_allows_source(&shard->delay_lines, io_now_ns(shard->loop), source,
                                 &suppressed)) {
        trace_warn("delay topic %s has refused a batch: %s", topic, message);
    }
}

enum wire_error partition_delay_admit(struct partition *partition, struct produce_item *item,
                                      enum topic_writer writer, const char **message)
{
    struct broker_shard *shard = partition->shard;
    bool is_checked = topic_check_binds(TOPIC_CHECK_DELAY, writer);
    struct time_range time;
    if (!cluster_time(shard, &time) || time.latest_ms - time.earliest_ms > DOUBT_MS_MAX) {
        *message = "The brokers do not agree on the time yet: compare their clocks.";
        return WIRE_ERROR_NOT_ENOUGH_REPLICAS;
    }
    if (waiting_on_broker(shard) >= shard->config->delayed_records_max) {
        counter_add(&shard->stats.delay.refused, 1);
        *message = "As many delayed records wait on the leader as delayed_records_max allows.";
        return is_checked ? WIRE_ERROR_POLICY_VIOLATION : WIRE_ERROR_NOT_ENOUGH_REPLICAS;
    }
    int64_t stamp_ms = delay_next_stamp(partition->delay_stamp_ms, time.latest_ms);
    item->append_time_ms = partition->delay_stamp_ms = stamp_ms;
    wire_batch_set_base_time(item->data, stamp_ms + partition->rules.delay_ms);
    wire_batch_set_append_time(item->data, item->batch.total_bytes, stamp_ms);
    (void)wire_batch_read(&item->batch, item->data, item->batch.total_bytes);
    if (!is_checked || item->has_valid_delays) {
        return WIRE_ERROR_NONE;
    }
    if (container_of(item->head.part, struct produce_part, part)->delayed_bytes >=
        REQUEST_BYTES_MAX) {
        *message = "The request has too much compressed data for delay topics.";
        return WIRE_ERROR_NOT_ENOUGH_REPLICAS;
    }
    enum wire_error error = check_records(partition, item, message);
    item->has_valid_delays = error == WIRE_ERROR_NONE;
    if (error != WIRE_ERROR_NONE) {
        log_refusal(partition, *message);
    }
    return error;
}

/* ---- The applied progress ---- */

static void keep(struct partition *partition, const struct delay_progress *progress)
{
    if (partition->delay_progress == NULL) {
        partition->delay_progress = memory_allocate(sizeof *progress);
    }
    *partition->delay_progress = *progress;
}

void partition_delay_apply(struct partition *partition, const struct wire_batch *batch)
{
    struct delay_progress progress;
    if (delay_progress_of_batch(&progress, batch)) {
        keep(partition, &progress);
    }
}

bool partition_delay_restore(struct partition *partition, const uint8_t *content, size_t length)
{
    struct delay_progress progress;
    bool is_valid = delay_progress_decode(&progress, content, length);
    if (is_valid) {
        keep(partition, &progress);
    }
    return is_valid;
}

void partition_delay_forget_route(struct partition *partition)
{
    if (partition->delay_progress != NULL) {
        partition->delay_progress->is_open = false;
        partition->delay_progress->route = DELAY_PROGRESS_NONE.route;
    }
}

void partition_delay_reset(struct partition *partition)
{
    memory_free(partition->delay_progress);
    partition->delay_progress = NULL;
}
