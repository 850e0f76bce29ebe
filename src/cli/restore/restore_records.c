/* SPDX-License-Identifier: Apache-2.0
 *
 * restore_records.c -- appends the batches of a back-up; see restore.h.
 *
 * The partitions take turns in the order of the downloads.  A window holds the checked objects
 * until their batches are committed, and each leader has several requests in flight.  After an
 * error the tool awaits all responses, and goes on from the committed offsets.
 */
#include "cli/restore/restore.h"
#include "cli/tool/progress.h"
#include "cli/tool/units.h"

#include <sys/param.h>

#define WINDOW_OBJECTS 128
#define WINDOW_BYTES (128 << 20) /* the last object may go beyond */
#define IN_FLIGHT_MAX 4
#define REQUEST_BYTES_MAX (4 << 20)
#define REQUEST_BYTES_MIN (32 << 10) /* fits every request_bytes_max */
#define APPEND_BYTES_MAX (1 << 20)
#define APPEND_OVERHEAD_BYTES 400 /* the names and offsets in a request */
/* Full disks need a few of retention_check_ms, and the upload of a segment. */
#define TIER_WAIT_MS (15 * 60 * 1000)

struct restored_partition {
    const manifest_partition *old;
    const char *source;
    struct mirror_state *state;
    const struct admin_partition *target;
    size_t next_object; /* to queue */
    int64_t sent_offset;
    uint64_t request_number; /* of the last request that had the partition */
};

struct window_object {
    struct restored_partition *partition;
    struct buf *body;
    struct restore_batches uncommitted;
    struct restore_batches unsent;
};

struct copy {
    struct restore *restore;
    struct admin_client *admin;
    struct partition_set targets;
    struct restored_partition *partitions; /* for each target, as the next */
    struct mirror_state *states;
    struct map partitions_by_old_group;
    struct backup_downloads *downloads;
    struct window_object window[WINDOW_OBJECTS];
    int32_t window_count;
    size_t window_bytes;
    int32_t in_flight[CLUSTER_BROKERS_MAX]; /* by the position of the broker */
    int32_t request_bytes;
    uint64_t request_number;
    bool has_tiered_topic;
    bool awaits_tier;
    int64_t stalled_ms;       /* of the first error since the last progress; 0: none */
    int64_t lost_connections; /* at the last error */
    int64_t bytes;
    int64_t total_bytes;
};

static struct mirror_append next_append(const struct restored_partition *partition)
{
    struct mirror_append append = mirror_append_nothing(partition->target, partition->source);
    append.from_offset = partition->sent_offset;
    append.log_start_offset = partition->old->start_offset;
    return append;
}

/* ---- The window ---- */

static bool fill_window(struct copy *copy)
{
    const struct backup_download *download;
    while (copy->window_count < WINDOW_OBJECTS && copy->window_bytes < WINDOW_BYTES &&
           (download = backup_downloads_next(copy->downloads)) != NULL) {
        struct window_object *object = &copy->window[copy->window_count];
        object->partition =
            map_get(&copy->partitions_by_old_group, (uint64_t)download->partition->raft_group_id);
        if (!restore_open_batches(download, object->partition->state->range.end, &object->unsent)) {
            return false;
        }
        object->uncommitted = object->unsent;
        object->body = buf_reference(download->request.body);
        copy->window_bytes += object->body->length_bytes;
        copy->window_count++;
    }
    return true;
}

static bool has_batch(struct restore_batches batches)
{
    struct wire_batch batch;
    return restore_take_batch(&batches, &batch);
}

static void release_committed(struct copy *copy)
{
    int64_t bytes_before = copy->bytes;
    int32_t kept = 0;
    for (struct window_object *at = copy->window; at < copy->window + copy->window_count; at++) {
        const uint8_t *first = at->uncommitted.data;
        restore_skip_batches(&at->uncommitted, at->partition->state->range.end);
        copy->bytes += at->uncommitted.data - first;
        if (has_batch(at->uncommitted)) {
            copy->window[kept++] = *at;
        } else {
            copy->window_bytes -= at->body->length_bytes;
            buf_release(at->body);
        }
    }
    copy->window_count = kept;
    if (copy->bytes > bytes_before) {
        copy->stalled_ms = 0;
        progress_show("%s  %s of %s restored",
                      progress_bar((double)copy->bytes / (double)copy->total_bytes),
                      units_size(copy->bytes).text, units_size(copy->total_bytes).text);
    }
}

/* Returns a partition of the window with an error, a lasting one if there is any, or NULL. */
static const struct restored_partition *find_failed(const struct copy *copy)
{
    const struct restored_partition *failed = NULL;
    for (int32_t i = 0; i < copy->window_count; i++) {
        enum wire_error error = (enum wire_error)copy->window[i].partition->state->error.code;
        if (error != WIRE_ERROR_NONE && (failed == NULL || !wire_error_is_retriable(error))) {
            failed = copy->window[i].partition;
        }
    }
    return failed;
}

/* ---- Requests ---- */

static void lose_connection(struct copy *copy, int32_t position)
{
    struct admin_broker *broker = &copy->admin->brokers[position];
    channel_close(&broker->channel);
    copy->in_flight[position] = 0;
    for (int32_t i = 0; i < copy->window_count; i++) {
        const struct restored_partition *partition = copy->window[i].partition;
        if (partition->target->leader == broker->id &&
            partition->state->error.code == WIRE_ERROR_NONE) {
            partition->state->error.code = WIRE_ERROR_NETWORK_EXCEPTION;
        }
    }
}

static void receive(struct copy *copy, int32_t position)
{
    copy->in_flight[position]--;
    if (!mirror_append_receive(copy->admin, &copy->admin->brokers[position], &copy->targets,
                               copy->states)) {
        lose_connection(copy, position);
    }
}

/* Takes batches up to this size.  The first batch of a request may be larger. */
static struct mirror_append take_append(struct window_object *object, int32_t bytes_max,
                                        bool is_first)
{
    struct mirror_append append = next_append(object->partition);
    struct restore_batches rest = object->unsent;
    struct wire_batch batch;
    append.records.data = rest.data;
    while (restore_take_batch(&rest, &batch) && (rest.data - append.records.data <= bytes_max ||
                                                 (is_first && append.records.length == 0))) {
        append.records.length += (int32_t)batch.total_bytes;
        object->unsent = rest;
        object->partition->sent_offset = batch.base_offset + batch.last_offset_delta + 1;
    }
    return append;
}

/* Returns false when nothing was sent. */
static bool send_request(struct copy *copy, int32_t position)
{
    struct admin_broker *broker = &copy->admin->brokers[position];
    struct mirror_append appends[WINDOW_OBJECTS];
    int32_t count = 0;
    int32_t room = copy->request_bytes;
    copy->request_number++;
    for (struct window_object *at = copy->window; at < copy->window + copy->window_count; at++) {
        struct restored_partition *partition = at->partition;
        if (partition->target->leader != broker->id ||
            partition->request_number == copy->request_number) {
            continue;
        }
        /* Objects may overlap, and a request whose response was lost may have moved the end. */
        partition->sent_offset = MAX(partition->sent_offset, partition->state->range.end);
        restore_skip_batches(&at->unsent, partition->sent_offset);
        if (has_batch(at->unsent)) {
            partition->request_number = copy->request_number;
            appends[count] = take_append(at, MIN(room, APPEND_BYTES_MAX), count == 0);
            room -= appends[count].records.length + APPEND_OVERHEAD_BYTES;
            count += appends[count].records.length > 0;
        }
    }
    if (count > 0 && !mirror_append_send(copy->admin, broker, appends, count)) {
        lose_connection(copy, position);
        return false;
    }
    copy->in_flight[position] += count > 0;
    return count > 0;
}

static int32_t broker_count(const struct copy *copy)
{
    return MIN(copy->admin->broker_count, CLUSTER_BROKERS_MAX);
}

/* Takes a response of each broker.  Returns false when no request was in flight. */
static bool receive_from_all(struct copy *copy)
{
    bool is_any = false;
    for (int32_t i = 0; i < broker_count(copy); i++) {
        if (copy->in_flight[i] > 0) {
            is_any = true;
            receive(copy, i);
        }
    }
    return is_any;
}

static void send_to_all(struct copy *copy)
{
    for (int32_t i = 0; i < broker_count(copy); i++) {
        while (copy->in_flight[i] < IN_FLIGHT_MAX && send_request(copy, i)) {
        }
    }
    for (int32_t i = 0; i < copy->window_count; i++) {
        const struct restored_partition *partition = copy->window[i].partition;
        if (admin_find_broker(copy->admin, partition->target->leader) == NULL) {
            partition->state->error.code = WIRE_ERROR_LEADER_NOT_AVAILABLE;
        }
    }
}

/* ---- Errors ---- */

/* A full leader refuses an append, and full followers let it time out. */
static int64_t retry_deadline_ms(struct copy *copy, const struct restored_partition *failed)
{
    const struct partition_error error = failed->state->error;
    if (copy->has_tiered_topic && !copy->awaits_tier &&
        (error.code == WIRE_ERROR_KAFKA_STORAGE_ERROR ||
         error.code == WIRE_ERROR_REQUEST_TIMED_OUT)) {
        copy->awaits_tier = true;
        (void)tool_fail("%s-%d: waiting up to %d minutes for tiered storage to free disk space: %s",
                        failed->target->topic->name, failed->target->index, TIER_WAIT_MS / 60000,
                        partition_error_text(copy->admin, error));
    }
    return copy->stalled_ms +
           MAX(copy->admin->options->timeout_ms, copy->awaits_tier ? TIER_WAIT_MS : 0);
}

/* A broker closes the connection at a request above its request_bytes_max, which not every user may
 * read. */
static void note_stall(struct copy *copy)
{
    if (copy->stalled_ms == 0) {
        copy->stalled_ms = units_monotonic_ms();
    } else if (copy->admin->lost_connections > copy->lost_connections &&
               copy->request_bytes > REQUEST_BYTES_MIN) {
        copy->request_bytes /= 2;
    }
    copy->lost_connections = copy->admin->lost_connections;
}

static bool prepare_retry(struct copy *copy)
{
    while (receive_from_all(copy)) {
    }
    const struct restored_partition *failed = find_failed(copy);
    const struct partition_error error = failed->state->error;
    release_committed(copy);
    note_stall(copy);
    if (!wire_error_is_retriable((enum wire_error)error.code) ||
        !admin_refresh(copy->admin, retry_deadline_ms(copy, failed))) {
        if (copy->request_bytes == REQUEST_BYTES_MIN) {
            admin_fail(copy->admin,
                       "%s; is request_bytes_max large enough for the batch at offset %lld?",
                       copy->admin->error, (long long)failed->state->range.end);
        }
        return partition_check_error(copy->admin, failed->target, error);
    }
    for (int32_t i = 0; i < copy->targets.count; i++) {
        copy->states[i].error = (struct partition_error){0};
        copy->partitions[i].sent_offset = copy->states[i].range.end;
    }
    for (int32_t i = 0; i < copy->window_count; i++) {
        copy->window[i].unsent = copy->window[i].uncommitted;
    }
    return true;
}

/* ---- Steps ---- */

static bool list_targets(struct copy *copy)
{
    struct restore *restore = copy->restore;
    const struct config_values *configs = restore_read_configs(restore);
    for (int32_t i = 0; configs != NULL && i < restore->topic_count; i++) {
        const struct admin_topic *topic = restore_find(restore, &restore->topics[i]);
        int32_t count = (int32_t)restore->topics[i].old->partition_count;
        if (topic->partition_count < count) {
            return tool_refuse("topic %s has lost partition %d", topic->name, count - 1);
        }
        for (int32_t index = 0; index < count; index++) {
            partition_set_add(copy->admin, &copy->targets, &topic->partitions[index]);
        }
        copy->has_tiered_topic |= config_rules(&configs[topic - copy->admin->topics]).tiers;
    }
    return configs != NULL;
}

static bool list_partitions(struct copy *copy)
{
    const struct restore *restore = copy->restore;
    struct offset_range *ranges;
    if (!list_targets(copy) || !partitions_list_ranges(copy->admin, &copy->targets, &ranges)) {
        return false;
    }
    copy->partitions =
        admin_allocate(copy->admin, (size_t)copy->targets.count, sizeof *copy->partitions);
    copy->states = admin_allocate(copy->admin, (size_t)copy->targets.count, sizeof *copy->states);
    for (const struct restored_topic *topic = restore->topics;
         topic < restore->topics + restore->topic_count; topic++) {
        int32_t at = partition_set_find(&copy->targets, restore_find(restore, topic)->partitions);
        for (uint32_t i = 0; i < topic->old->partition_count; i++, at++) {
            copy->states[at].range = ranges[at];
            copy->partitions[at] =
                (struct restored_partition){.old = restore_old_partition(restore, topic->old, i),
                                            .source = topic->source,
                                            .state = &copy->states[at],
                                            .target = copy->targets.items[at],
                                            .sent_offset = ranges[at].end};
            map_put(&copy->partitions_by_old_group, topic->old->partitions[i].raft_group_id,
                    &copy->partitions[at]);
        }
    }
    return true;
}

/* Returns false when the partition needs no further object. */
static bool queue_object(struct copy *copy, struct restored_partition *partition)
{
    const manifest_partition *old = partition->old;
    while (partition->sent_offset < old->end_offset &&
           partition->next_object < manifest_object_count(old)) {
        const struct archive_object object = manifest_object_at(old, partition->next_object++);
        if (object.end_offset > partition->sent_offset) {
            backup_downloads_add_object(copy->downloads, old, partition->next_object - 1);
            copy->total_bytes += object.batch_bytes;
            return true;
        }
    }
    return false;
}

static void queue_objects(struct copy *copy)
{
    int32_t count = copy->targets.count;
    int32_t *unfinished = admin_allocate(copy->admin, (size_t)count, sizeof *unfinished);
    for (int32_t i = 0; i < count; i++) {
        unfinished[i] = i;
    }
    for (int32_t kept = 0; count > 0; count = kept, kept = 0) {
        for (int32_t i = 0; i < count; i++) {
            if (queue_object(copy, &copy->partitions[unfinished[i]])) {
                unfinished[kept++] = unfinished[i];
            }
        }
    }
}

static bool append_objects(struct copy *copy)
{
    bool is_good = true;
    queue_objects(copy);
    while (is_good && (is_good = fill_window(copy)) && copy->window_count > 0) {
        send_to_all(copy);
        receive_from_all(copy);
        is_good = find_failed(copy) == NULL || prepare_retry(copy);
        release_committed(copy);
    }
    while (receive_from_all(copy)) { /* an earlier response may have told the same end */
    }
    return is_good;
}

/* An append without batches covers the gap up to the cut, and an empty partition. */
static bool append_ends(struct copy *copy)
{
    bool is_good = true;
    for (int32_t i = 0; is_good && i < copy->targets.count; i++) {
        const manifest_partition *old = copy->partitions[i].old;
        struct offset_range *range = &copy->states[i].range;
        struct mirror_append append = next_append(&copy->partitions[i]);
        append.to_offset = old->end_offset;
        if (range->start > old->start_offset) {
            return tool_refuse(
                "%s has lost restored records: delete the topic, and repeat the restore",
                append.partition->topic->name);
        }
        is_good = (range->end == old->end_offset && range->start == old->start_offset) ||
                  mirror_append(copy->admin, &append, range);
    }
    return is_good;
}

bool restore_records(struct restore *restore)
{
    struct copy copy = {.restore = restore,
                        .admin = restore->admin,
                        .downloads = backup_downloads_new(restore->store, restore->backup),
                        .request_bytes = REQUEST_BYTES_MAX};
    map_init(&copy.partitions_by_old_group);
    bool is_good = list_partitions(&copy) && append_objects(&copy) && append_ends(&copy);
    for (int32_t i = 0; i < copy.window_count; i++) {
        buf_release(copy.window[i].body);
    }
    map_free(&copy.partitions_by_old_group);
    backup_downloads_free(copy.downloads);
    return is_good;
}
