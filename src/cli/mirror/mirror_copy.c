/* SPDX-License-Identifier: Apache-2.0
 *
 * mirror_copy.c -- fetches batches from the source's leaders, and appends them at the target's.
 *
 * Each broker of the source has one fetch under way.  The next one leaves as soon as the heads of
 * the batches are read, so the source works while the batches go out, straight from the buffer
 * that received them.  Each broker of the target has several appends under way.
 */
#include "cli/mirror/mirror_steps.h"

#include "cli/client/fetch.h"
#include "cli/tool/progress.h"
#include "cli/tool/units.h"
#include "wire/batch.h"

#include <poll.h>
#include <sys/param.h>

#define FETCH_BYTES_MAX (8 << 20)
/* A mirror that has caught up lets the source gather so much, for at most so long. */
#define FETCH_BYTES_MIN (256 << 10)
#define FETCH_WAIT_MS 100
#define LARGE_APPEND_BYTES (2 * FETCH_BYTES_MAX) /* only a single batch is so large */
#define APPENDS_UNDER_WAY_MAX 4
#define BATCH_MAGIC_POSITION 16 /* in all formats */

/* The partitions that one broker of the source leads. */
struct feed {
    struct admin_broker *broker;
    struct mirror_partition **partitions;
    int32_t count;
    int32_t first; /* of the next fetch; a broker fills its response in the order of the request */
    int64_t sent_ms;
};

struct copy {
    struct mirror *mirror;
    int32_t pass;
    int64_t deadline_ms;
    int16_t version; /* of Fetch */
    bool stops_at_ends;
    enum {
        SCHEMAS_UNKNOWN,
        SCHEMAS_CURRENT,
        SCHEMAS_CHANGED
    } schemas;                  /* since the present response has come */
    struct feed *feeds;         /* for each broker of the source */
    struct pollfd *sockets;     /* for each feed; -1 without a fetch under way */
    int32_t *appends_under_way; /* for each broker of the target */
    struct map topics_by_id;
    /* Each has room for all partitions: */
    struct fetch_partition *wanted; /* of the next fetch */
    struct mirror_append *appends;  /* of the present response */
    struct mirror_append *sent;     /* their part for one broker */
    struct buf **mended;            /* batches that stand in for those of the present response */
    int32_t append_count;
    int32_t mended_count;
};

/* ---- Appends ---- */

/* Returns whether the partition is still copied, after the responses that have come. */
static bool goes_on(struct mirror *mirror, struct mirror_partition *partition)
{
    if (mirror_partition_is_copied(partition) &&
        partition->copy->error.code == WIRE_ERROR_OFFSET_OUT_OF_RANGE) {
        /* A batch of the source lies across the target's end. */
        mirror_diverge(mirror, partition, partition->copy->range.end - 1);
    }
    if (mirror_partition_is_copied(partition) && !partition->memory->was_refused &&
        (partition->copy->error.code == WIRE_ERROR_INVALID_RECORD ||
         partition->copy->error.code == WIRE_ERROR_CORRUPT_MESSAGE)) {
        mirror_wait(mirror, "the target refuses a batch of %s", partition->from->topic->name);
        partition->memory->was_refused =
            true; /* in the next round, is_storable() names the batch */
        partition->is_checked = false;
    }
    return mirror_partition_is_copied(partition) &&
           mirror_partition_is_well(mirror, partition, mirror->target, partition->copy->error);
}

static void lose_appends(struct copy *copy, int32_t position)
{
    struct mirror *mirror = copy->mirror;
    struct admin_broker *broker = &mirror->target->brokers[position];
    mirror_wait(mirror, "the target: %s", mirror->target->error);
    channel_close(&broker->channel);
    copy->appends_under_way[position] = 0;
    for (int32_t i = 0; i < mirror->partition_count; i++) {
        mirror->partitions[i].is_checked &= mirror->partitions[i].to->leader != broker->id;
    }
}

/* Waits until no more than so many appends are under way.  Returns false after a failure. */
static bool await_appends(struct copy *copy, int32_t position, int32_t count_max)
{
    struct admin_client *target = copy->mirror->target;
    for (; copy->appends_under_way[position] > count_max; copy->appends_under_way[position]--) {
        if (!mirror_append_receive(target, &target->brokers[position],
                                   &copy->mirror->target_partitions, copy->mirror->copies)) {
            lose_appends(copy, position);
            return false;
        }
    }
    return true;
}

/* A broker closes the connection at a request above its limit, so no other append is under way. */
static void send_alone(struct copy *copy, int32_t position, const struct mirror_append *append)
{
    struct mirror *mirror = copy->mirror;
    struct admin_broker *broker = &mirror->target->brokers[position];
    if (await_appends(copy, position, 0) &&
        !(mirror_append_send(mirror->target, broker, append, 1) &&
          mirror_append_receive(mirror->target, broker, &mirror->target_partitions,
                                mirror->copies))) {
        mirror_fail(mirror,
                    "%s-%d: the target has not taken the batch of %s at offset %lld; is its "
                    "request_bytes_max large enough?",
                    append->partition->topic->name, append->partition->index,
                    units_size(append->records.length).text, (long long)append->from_offset);
        mirror->partitions[partition_set_find(&mirror->target_partitions, append->partition)]
            .is_checked = false;
    }
}

static void send_appends(struct copy *copy, int32_t position)
{
    struct admin_client *target = copy->mirror->target;
    int32_t count = 0;
    for (int32_t i = 0; i < copy->append_count; i++) {
        if (copy->appends[i].partition->leader != target->brokers[position].id) {
            continue;
        }
        if (copy->appends[i].records.length > LARGE_APPEND_BYTES) {
            send_alone(copy, position, &copy->appends[i]);
        } else {
            copy->sent[count++] = copy->appends[i];
        }
    }
    if (count > 0 && await_appends(copy, position, APPENDS_UNDER_WAY_MAX - 1)) {
        copy->appends_under_way[position]++;
        if (!mirror_append_send(target, &target->brokers[position], copy->sent, count)) {
            lose_appends(copy, position);
        }
    }
}

/* ---- Fetches ---- */

static void lose_feed(struct copy *copy, struct feed *feed)
{
    mirror_wait(copy->mirror, "the source: %s", copy->mirror->source.error);
    channel_close(&feed->broker->channel);
    for (int32_t i = 0; i < feed->count; i++) {
        feed->partitions[i]->is_checked = false;
    }
}

static struct fetch_partition next_fetch_of(const struct mirror_partition *partition)
{
    /* Below the source's start the target keeps nothing, so there is no history to compare. */
    bool has_history = partition->next_offset > partition->source_start_offset;
    return (struct fetch_partition){
        .partition = partition->from,
        .start = {.offset = MAX(partition->next_offset, partition->source_start_offset),
                  .bytes_max = FETCH_BYTES_MAX},
        .current_leader_epoch = partition->from->leader_epoch,
        .last_fetched_epoch = has_history ? partition->epoch : -1};
}

static void send_fetch(struct copy *copy, struct feed *feed)
{
    struct mirror *mirror = copy->mirror;
    struct fetch fetch = {
        .version = copy->version, .partitions = copy->wanted, .bytes_max = FETCH_BYTES_MAX};
    bool is_first = false;
    bool is_behind = false;
    for (int32_t i = 0; i < feed->count; i++) {
        struct mirror_partition *partition = feed->partitions[(feed->first + i) % feed->count];
        if (goes_on(mirror, partition) &&
            (!partition->was_fetched || partition->next_offset < partition->limit_offset)) {
            copy->wanted[fetch.count++] = next_fetch_of(partition);
            is_first |= !partition->was_fetched;
            is_behind |= partition->next_offset < partition->round_end_offset;
        }
    }
    feed->sent_ms = units_monotonic_ms();
    bool has_time = feed->sent_ms < copy->deadline_ms && !progress_is_interrupted();
    if (fetch.count == 0 || !has_time || (copy->stops_at_ends && !is_first && !is_behind)) {
        return;
    }
    fetch.bytes_min = is_behind ? 1 : FETCH_BYTES_MIN;
    fetch.wait_ms = is_first ? 0 : (int32_t)MIN(FETCH_WAIT_MS, copy->deadline_ms - feed->sent_ms);
    if (fetch_send(&mirror->source, feed->broker, &fetch)) {
        copy->sockets[feed - copy->feeds].fd = feed->broker->channel.descriptor;
    } else {
        lose_feed(copy, feed);
    }
}

/* Returns false when the source has registered schemas since this round copied them.  A batch that
 * was written after the round began may use such a schema, so the round then stops at
 * round_end_offset. */
static bool has_schemas(struct copy *copy)
{
    if (copy->schemas == SCHEMAS_UNKNOWN) {
        copy->schemas =
            mirror_schemas_are_current(copy->mirror) ? SCHEMAS_CURRENT : SCHEMAS_CHANGED;
        copy->stops_at_ends |= copy->schemas == SCHEMAS_CHANGED;
    }
    return copy->schemas == SCHEMAS_CURRENT;
}

static bool is_storable(struct mirror *mirror, struct mirror_partition *partition,
                        const struct wire_batch *batch)
{
    struct wire_batch checked;
    const char *reason;
    if (!partition->memory->was_refused ||
        wire_batch_validate_stored(&checked, batch->data, batch->total_bytes, &reason) ==
            WIRE_ERROR_NONE) {
        return true;
    }
    mirror_fail(mirror,
                "%s-%d: the target refuses the batch at offset %lld (%s). The partition goes on "
                "when the source's log starts behind that batch",
                partition->from->topic->name, partition->from->index, (long long)batch->base_offset,
                reason);
    partition->is_checked = false;
    return false;
}

/* Returns whether all that the batch depends on is in the target.  Otherwise the partition has
 * reached its limit, or has failed. */
static bool may_copy(struct copy *copy, struct mirror_partition *partition,
                     const struct wire_batch *batch)
{
    bool has_gap = batch->base_offset > partition->next_offset ||
                   batch->record_count <= batch->last_offset_delta;
    if (has_gap && !mirror_gaps_allow(partition)) {
        partition->limit_offset = partition->next_offset;
        copy->stops_at_ends = true;
        return false;
    }
    if (has_gap && partition->topic->is_compacted &&
        partition->next_offset < partition->limit_offset) {
        partition->memory->replaced_offset = partition->source_end_offset;
    }
    if (batch->base_offset >= partition->limit_offset ||
        (batch->base_offset >= partition->round_end_offset && !has_schemas(copy))) {
        /* The source has no record before the batch. */
        partition->limit_offset = MIN(partition->limit_offset, partition->round_end_offset);
        partition->next_offset = MAX(partition->next_offset, partition->limit_offset);
        return false;
    }
    return is_storable(copy->mirror, partition, batch) &&
           mirror_avoid_producer_id(copy->mirror, batch->producer_id);
}

/* Moves the partition behind the whole batches, and returns them.  The target checks them. */
static struct wire_bytes accept_batches(struct copy *copy, struct mirror_partition *partition,
                                        const struct wire_records *records)
{
    struct wire_batch batch;
    int32_t length = 0;
    while (records->length - length > BATCH_MAGIC_POSITION) {
        const uint8_t *data = records->data + length;
        if (data[BATCH_MAGIC_POSITION] != 2) {
            mirror_stop(copy->mirror, partition->topic,
                        "partition %d of the source has records in the format of Kafka 0.10 or "
                        "older, which Flotilla does not store",
                        partition->from->index);
            break;
        }
        int64_t end_offset;
        if (!wire_batch_read(&batch, data, (size_t)(records->length - length)) ||
            batch.data == NULL ||
            __builtin_add_overflow(batch.base_offset, batch.last_offset_delta + 1LL, &end_offset) ||
            !may_copy(copy, partition, &batch)) {
            break;
        }
        length += (int32_t)batch.total_bytes;
        partition->next_offset = MAX(partition->next_offset, end_offset);
        partition->epoch = batch.leader_epoch;
    }
    return (struct wire_bytes){records->data, length};
}

/* Returns true when the source's log continues the copy.  Returns false after an error, or when
 * diverging_epoch says that the two logs differ. */
static bool continues(struct mirror *mirror, struct mirror_partition *partition,
                      const struct fetch_response_partition_data *data)
{
    const struct partition_error error = {.code = data->error_code};
    if (!mirror_partition_is_well(mirror, partition, &mirror->source, error)) {
        return false;
    }
    if (data->diverging_epoch.end_offset >= partition->next_offset) {
        /* The logs agree up to next_offset, and only the epoch was wrong.  The target stores an
         * epoch before the first batch of that epoch, and a crash may have lost the batch. */
        partition->epoch = data->diverging_epoch.epoch;
    } else if (data->diverging_epoch.end_offset >= 0) {
        mirror_diverge(mirror, partition, data->diverging_epoch.end_offset);
    }
    return data->diverging_epoch.end_offset < 0;
}

static void handle_partition(struct copy *copy, struct mirror_partition *partition,
                             const struct fetch_response_partition_data *data)
{
    struct mirror *mirror = copy->mirror;
    if (!mirror_partition_is_copied(partition) ||
        MAX(copy->append_count, copy->mended_count) == mirror->partition_count ||
        !continues(mirror, partition, data)) {
        return;
    }
    int64_t fetch_offset = MAX(partition->next_offset, partition->source_start_offset);
    struct mirror_append append = {.partition = partition->to,
                                   .source = partition->topic->origin,
                                   .from_offset = partition->next_offset,
                                   .log_start_offset = -1,
                                   .source_end_offset = data->high_watermark};
    bool has_new_end = data->high_watermark != partition->source_end_offset;
    partition->source_end_offset = data->high_watermark;
    struct wire_records records = data->records;
    if (partition->memory->was_refused) {
        copy->mended[copy->mended_count++] = mirror_mend_batches(mirror, partition, &records);
    }
    append.records = accept_batches(copy, partition, &records);
    if (data->log_start_offset == data->high_watermark) {
        partition->next_offset =
            MAX(partition->next_offset, MIN(data->high_watermark, partition->limit_offset));
    }
    append.to_offset = partition->next_offset;
    /* A delay topic deletes what it has forwarded, so its start is progress and goes with the
     * records.  Any other topic moves its start here only when the source has deleted records that
     * the target never got.  Otherwise mirror_log_starts.c moves the start after the commits of
     * groups, because a consumer drops a commit below the start. */
    if (partition->topic->delay_target != NULL) {
        append.log_start_offset = partition->limit_start_offset;
    } else if (data->log_start_offset > append.from_offset) {
        append.log_start_offset = data->log_start_offset;
    }
    mirror->copied_offsets += MAX(partition->next_offset - fetch_offset, 0);
    mirror->copied_bytes += append.records.length;
    if (!partition->was_fetched || partition->next_offset > append.from_offset || has_new_end) {
        copy->appends[copy->append_count++] = append;
    }
    partition->source_start_offset = data->log_start_offset;
    partition->was_fetched = true;
}

/* Begins the next fetch with the first partition that this one has left behind.  The partition that
 * came first has had its turn. */
static void rotate(struct feed *feed)
{
    for (int32_t i = 1; i < feed->count; i++) {
        const struct mirror_partition *partition =
            feed->partitions[(feed->first + i) % feed->count];
        if (mirror_partition_is_copied(partition) &&
            partition->next_offset < partition->source_end_offset) {
            feed->first = (feed->first + i) % feed->count;
            return;
        }
    }
}

static void receive_fetch(struct copy *copy, struct feed *feed)
{
    struct admin_client *source = &copy->mirror->source;
    struct fetch_response response;
    if (!fetch_receive(source, feed->broker, copy->version, &response)) {
        lose_feed(copy, feed);
        return;
    }
    copy->append_count = 0;
    copy->schemas = copy->schemas == SCHEMAS_CHANGED ? SCHEMAS_CHANGED : SCHEMAS_UNKNOWN;
    for (int32_t i = 0; i < response.responses_count; i++) {
        const struct fetch_response_fetchable_topic_response *row = &response.responses[i];
        const struct admin_topic *named =
            admin_find_topic(source, row->topic); /* before Kafka 3.1 */
        struct mirror_topic *topic = map_get_bytes(
            &copy->topics_by_id, named != NULL ? &named->id : &row->topic_id, sizeof row->topic_id);
        for (int32_t j = 0; topic != NULL && j < row->partitions_count; j++) {
            int32_t index = row->partitions[j].partition_index;
            if (index >= 0 && index < topic->from->partition_count) {
                handle_partition(copy, &topic->partitions[index], &row->partitions[j]);
            }
        }
    }
    struct kafka_response batches = source->response; /* the next request would free them */
    source->response.frame = NULL;
    rotate(feed);
    send_fetch(copy, feed);
    for (int32_t i = 0; i < copy->mirror->target->broker_count; i++) {
        send_appends(copy, i);
    }
    kafka_response_free(&batches);
    while (copy->mended_count > 0) {
        buf_release(copy->mended[--copy->mended_count]);
    }
}

/* ---- The loop ---- */

static void show_progress(const struct mirror *mirror)
{
    int64_t lag = mirror_lag(mirror);
    double share =
        lag > 0 ? (double)mirror->copied_offsets / (double)(mirror->copied_offsets + lag) : 1;
    progress_show("%s  %s copied, lag %s", progress_bar(share),
                  units_size(mirror->copied_bytes).text, units_count(lag).text);
}

int32_t mirror_pass_of(const struct mirror_topic *topic)
{
    if (topic->delay_target != NULL) {
        return topic->delay_depth;
    }
    return mirror_has_source_offsets(topic) ? MIRROR_PASS_SOURCE_OFFSETS : MIRROR_PASS_RECORDS;
}

static void prepare_feed(struct copy *copy, int32_t position, struct mirror_partition **room)
{
    struct mirror *mirror = copy->mirror;
    struct feed *feed = &copy->feeds[position];
    *feed = (struct feed){.broker = &mirror->source.brokers[position], .partitions = room};
    copy->sockets[position] = (struct pollfd){.fd = -1, .events = POLLIN};
    for (int32_t i = 0; i < mirror->partition_count; i++) {
        if (mirror->partitions[i].from->leader == feed->broker->id &&
            mirror_pass_of(mirror->partitions[i].topic) == copy->pass) {
            feed->partitions[feed->count++] = &mirror->partitions[i];
        }
    }
    feed->first =
        feed->count > 0 ? (int32_t)(mirror->copied_offsets % feed->count) : 0; /* varies */
}

static void prepare(struct copy *copy)
{
    struct mirror *mirror = copy->mirror;
    struct admin_client *source = &mirror->source;
    size_t count = (size_t)mirror->partition_count;
    copy->feeds = admin_allocate(source, (size_t)source->broker_count, sizeof *copy->feeds);
    copy->sockets = admin_allocate(source, (size_t)source->broker_count, sizeof *copy->sockets);
    copy->appends_under_way =
        admin_allocate(source, (size_t)mirror->target->broker_count, sizeof(int32_t));
    copy->wanted = admin_allocate(source, count, sizeof *copy->wanted);
    copy->appends = admin_allocate(source, count, sizeof *copy->appends);
    copy->sent = admin_allocate(source, count, sizeof *copy->sent);
    copy->mended = admin_allocate(source, count, sizeof(struct buf *));
    for (size_t i = 0; i < count; i++) {
        struct mirror_partition *partition = &mirror->partitions[i];
        map_put_bytes(&copy->topics_by_id, &partition->from->topic->id, sizeof(struct uuid),
                      partition->topic);
        if (partition->is_checked &&
            (admin_find_broker(source, partition->from->leader) == NULL ||
             admin_find_broker(mirror->target, partition->to->leader) == NULL)) {
            mirror_wait(mirror, "%s has a partition without a leader",
                        partition->from->topic->name);
            partition->is_checked = false;
        }
    }
    for (int32_t i = 0; i < source->broker_count; i++) {
        prepare_feed(copy, i, admin_allocate(source, count, sizeof(struct mirror_partition *)));
    }
}

/* Waits for responses, and takes them.  Returns false when no fetch is under way. */
static bool receive_responses(struct copy *copy)
{
    struct admin_client *source = &copy->mirror->source;
    bool is_any = false;
    for (int32_t i = 0; i < source->broker_count; i++) {
        is_any |= copy->sockets[i].fd >= 0;
    }
    int64_t polled_ms = units_monotonic_ms();
    if (!is_any || poll(copy->sockets, (nfds_t)source->broker_count, FETCH_WAIT_MS) < 0) {
        return is_any;
    }
    for (int32_t i = 0; i < source->broker_count; i++) {
        struct feed *feed = &copy->feeds[i];
        if (copy->sockets[i].revents != 0) {
            copy->sockets[i].fd = -1;
            receive_fetch(copy, feed);
        } else if (copy->sockets[i].fd >= 0 &&
                   polled_ms - feed->sent_ms > source->options->timeout_ms) {
            copy->sockets[i].fd = -1;
            admin_fail(source, "%s: no answer in time", feed->broker->address);
            lose_feed(copy, feed);
        }
    }
    return true;
}

void mirror_copy(struct mirror *mirror, int32_t pass, int64_t deadline_ms)
{
    struct copy copy = {.mirror = mirror,
                        .pass = pass,
                        .deadline_ms = deadline_ms,
                        .version =
                            ADMIN_VERSION_UP_TO(&mirror->source, fetch, FETCH_VERSION_WITH_IDS),
                        .stops_at_ends = mirror->stops_at_ends};
    prepare(&copy);
    for (int32_t i = 0; i < mirror->source.broker_count; i++) {
        send_fetch(&copy, &copy.feeds[i]);
    }
    while (receive_responses(&copy)) {
        if (*mirror->wait_reason != 0) {
            copy.deadline_ms = MIN(copy.deadline_ms, units_monotonic_ms() + mirror->retry_ms);
        }
        if (tool_shows_progress(mirror->target->options)) {
            show_progress(mirror);
        }
    }
    for (int32_t i = 0; i < mirror->target->broker_count; i++) {
        await_appends(&copy, i, 0);
    }
    for (int32_t i = 0; i < mirror->partition_count; i++) {
        goes_on(mirror, &mirror->partitions[i]);
    }
    map_free(&copy.topics_by_id);
}
