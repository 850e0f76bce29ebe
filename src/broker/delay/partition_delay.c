/* SPDX-License-Identifier: Apache-2.0
 *
 * partition_delay.c -- admits batches to a delay topic, and keeps the progress on every replica.
 *
 * The leader refuses now whatever a target would refuse later.  A record that can never be
 * forwarded would otherwise hold up all others.
 */
#include "broker/delay/partition_delay.h"

#include "base/trace.h"
#include "broker/delay/delay_status.h"
#include "broker/peer/cluster_time.h"
#include "broker/state/broker_shard.h"
#include "delay/headers.h"

#include <string.h>

/* Limits for decompressing on the event loop: one batch, and all of a request. */
#define BATCH_BYTES_MAX (16u * 1024 * 1024)
#define REQUEST_BYTES_MAX (64u * 1024 * 1024)
#define COMPRESSION_COST 4 /* of a byte, in decompressed bytes */

/* ---- Admission ---- */

static uint64_t waiting_on_broker(const struct broker_shard *shard)
{
    uint64_t count = 0;
    for (uint32_t i = 0; i < shard_count(shard->shard); i++) {
        count += counter_read(&broker_shard_at(shard->broker, i)->stats.delay.waiting);
    }
    return count;
}

/* Due records of a chain may be what fills the broker, so they get as much room again.  Beyond this
 * they wait only for a partition that has records itself, until those have left. */
static bool has_room(const struct partition *partition, enum topic_writer writer)
{
    uint64_t count = waiting_on_broker(partition->shard);
    uint64_t count_max = partition->shard->config->delayed_records_max;
    struct delay_status status;
    if (writer != TOPIC_WRITER_DELAY) {
        return count < count_max;
    }
    return count / 2 < count_max ||
           (delay_status_of(partition, &status) && status.is_complete && status.waiting_count == 0);
}

static enum wire_error check_records(const struct partition *partition, struct produce_item *item,
                                     bool *has_printed_times, const char **message)
{
    const struct cluster_delay_limits limits =
        cluster_delay_limits(partition->shard->metadata, &partition->spec.topic_id);
    enum wire_error error = WIRE_ERROR_INVALID_RECORD;
    struct wire_record record;
    struct wire_writer headers;
    wire_writer_init(&headers, 256);
    struct wire_record_reader *reader = wire_record_reader_open(&item->batch, BATCH_BYTES_MAX);
    while (*message == NULL && wire_record_reader_next(reader, &record)) {
        int64_t due_ms;
        if (record.encoded.length + WIRE_BATCH_HEAD_BYTES > limits.message_bytes_max) {
            error = WIRE_ERROR_MESSAGE_TOO_LARGE;
            *message = "A record is larger than max.message.bytes of a topic behind delay.target.";
        } else if (limits.needs_key && record.key.length < 0) {
            *message = "A topic behind delay.target is compacted, so every record needs a key.";
        } else {
            struct delay_normalized normalized = delay_headers_normalize(&record, &headers);
            *has_printed_times |= normalized.has_changed;
            *message = normalized.mistake != NULL
                           ? normalized.mistake
                           : delay_record_due(&item->batch, &record, &due_ms);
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
    wire_writer_free(&headers);
    return *message != NULL ? error : WIRE_ERROR_NONE;
}

/* Writes a checked batch anew, with its times in the stored forms. */
static void normalize(struct produce_item *item)
{
    struct wire_batch_writer writer;
    struct wire_record record;
    struct wire_writer headers;
    struct wire_record_reader *reader = wire_record_reader_open(&item->batch, BATCH_BYTES_MAX);
    wire_writer_init(&headers, 256);
    wire_batch_writer_begin_like(&writer, &item->batch);
    while (wire_record_reader_next(reader, &record)) {
        (void)delay_headers_normalize(&record, &headers);
        wire_batch_writer_add_record(&writer, &record, NULL, 0);
    }
    wire_record_reader_close(reader);
    wire_writer_free(&headers);
    enum wire_compression codec = (enum wire_compression)wire_batch_compression(&item->batch);
    if (codec != WIRE_COMPRESSION_NONE) {
        container_of(item->head.part, struct produce_part, part)->delayed_bytes +=
            COMPRESSION_COST * wire_writer_length(&writer.writer);
    }
    produce_item_replace_batch(item, wire_batch_writer_compress_fast(&writer, codec));
}

/* librdkafka shows its user only the error's name, and not the message of the response. */
static void log_refusal(const struct partition *partition, const char *message)
{
    struct broker_shard *shard = partition->shard;
    const char *topic = partition->spec.topic;
    if (line_limit_allows_refusal(&shard->delay_lines, io_now_ns(shard->loop), topic, message)) {
        trace_warn("delay topic %s has refused a batch: %s", topic, message);
    }
}

static enum wire_error take_records(struct partition *partition, struct produce_item *item,
                                    const char **message)
{
    bool has_printed_times = false;
    enum wire_error error = check_records(partition, item, &has_printed_times, message);
    if (error != WIRE_ERROR_NONE) {
        log_refusal(partition, *message);
        return error;
    }
    item->has_valid_delays = true;
    if (has_printed_times) {
        normalize(item);
    }
    return WIRE_ERROR_NONE;
}

/* A jump of a single broker's clock mostly means that its virtual machine was paused, and no other
 * clock could end the doubt.  So such a broker goes on: its records are late, and never early. */
bool delay_doubts_time(const struct broker_shard *shard, struct time_range time)
{
    return time.latest_ms - time.earliest_ms > DELAY_DOUBT_MS_MAX &&
           cluster_broker_count(shard->metadata) > 1;
}

/* Stamps the batch with its times (delay/due.h), and checks its records. */
static enum wire_error stamp(struct partition *partition, struct produce_item *item,
                             const char **message)
{
    struct broker_shard *shard = partition->shard;
    bool is_checked = topic_check_binds(TOPIC_CHECK_DELAY, produce_item_writer(item));
    struct time_range time;
    bool is_known = cluster_time(shard, &time);
    if (!is_known || delay_doubts_time(shard, time)) {
        *message = "The brokers do not agree on the time yet: compare their clocks.";
        if (is_known) {
            log_refusal(partition, *message);
            delay_forwarder_follow(partition); /* which tells health */
        }
        return WIRE_ERROR_NOT_ENOUGH_REPLICAS;
    }
    if (!has_room(partition, produce_item_writer(item))) {
        counter_add(&shard->stats.delay.refused, 1);
        *message = "As many delayed records wait on the leader as delayed_records_max allows.";
        log_refusal(partition, *message);
        return is_checked ? WIRE_ERROR_POLICY_VIOLATION : DELAY_ERROR_FULL;
    }
    int64_t stamp_ms = delay_next_stamp(delay_of(partition)->stamp_ms, time.latest_ms);
    item->append_time_ms = delay_of(partition)->stamp_ms = stamp_ms;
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
    return take_records(partition, item, message);
}

static bool admit(struct partition *partition, struct produce_item *item, enum wire_error *error,
                  const char **message)
{
    if (partition->rules.delays) {
        *error = stamp(partition, item, message);
    }
    return true;
}

/* ---- The applied progress ---- */

static void apply(struct partition *partition, const struct wire_batch *batch)
{
    struct partition_delay *delay = delay_of(partition);
    if (!wire_batch_is_control(batch)) {
        if (partition->rules.delays && !partition->leadership.is_leader) {
            delay->stamp_ms = batch->max_timestamp; /* the next leader continues from it */
        }
    } else if (delay_progress_of_batch(&delay->progress, batch)) {
        delay->has_progress = true;
    }
}

/* The records of unfinished rounds are forwarded anew, with a producer and a target of this
 * cluster. */
static void forget_route(struct partition *partition)
{
    struct delay_progress *progress = &delay_of(partition)->progress;
    progress->is_open = false;
    progress->route = DELAY_PROGRESS_NONE.route;
    for (uint32_t i = 0; i < progress->straggler_count; i++) {
        progress->stragglers[i].is_stuck = false;
    }
}

static struct buf *snapshot_write(struct partition *partition)
{
    const struct partition_delay *delay = delay_of(partition);
    return delay->has_progress ? delay_progress_encode(&delay->progress) : NULL;
}

static bool snapshot_restore(struct partition *partition, struct wire_cursor *cursor)
{
    struct partition_delay *delay = delay_of(partition);
    delay->has_progress =
        delay_progress_decode(&delay->progress, cursor->position, wire_remaining(cursor));
    return delay->has_progress;
}

static void reset(struct partition *partition)
{
    delay_of(partition)->has_progress = false;
    delay_progress_free(&delay_of(partition)->progress);
}

/* ---- The feature ---- */

static bool is_wanted(const struct partition *partition)
{
    return partition->rules.delays;
}

static void detach(struct partition *partition)
{
    delay_forwarder_end(delay_of(partition)->forwarder);
    reset(partition);
}

/* Keeps the oldest waiting record, and all later ones. */
static uint64_t hold(const struct partition *partition, enum partition_removal removal)
{
    (void)removal;
    return partition->rules.delays ? (uint64_t)delay_of(partition)->progress.oldest_offset
                                   : PARTITION_NO_HOLD;
}

const struct partition_feature delay_feature = {
    .name = "delay",
    .state_bytes = sizeof(struct partition_delay),
    .is_wanted = is_wanted,
    .owns_control_batch = delay_batch_is_progress,
    .snapshot_mark = PARTITION_SNAPSHOT_TAIL,
    .attach = reset,
    .detach = detach,
    .apply = apply,
    .adopted = forget_route,
    .snapshot_write = snapshot_write,
    .snapshot_restore = snapshot_restore,
    .reset = reset,
    .configured = delay_forwarder_follow,
    .advance = delay_forwarder_follow,
    .admit = admit,
    .hold = hold,
};
