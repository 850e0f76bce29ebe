/* SPDX-License-Identifier: Apache-2.0
 *
 * mirror_check.c -- finds where each partition goes on, and checks that the source still has the
 * history that was copied.
 *
 * A source may have lost records and taken others at their offsets, also while no mirror ran. Three
 * checks notice that, and each finds cases that the others miss:
 *
 *  - The source's end must not be below the target's.
 *  - The target's last record must be the source's record at that offset, unless the source has
 *    compacted it away.  This notices a source that was put back from a copy of its disks.
 *  - Each fetch names the leader epoch of the last batch, which the target stores (mirror_copy.c).
 */
#include "cli/mirror/mirror.h"

#include "base/crc32c.h"
#include "base/memory.h"
#include "cli/client/partitions.h"
#include "wire/batch.h"
#include "wire/fetch.h"

#include <sys/param.h>

#define FETCH_BYTES_MAX (16 << 20)
#define BATCH_BYTES_USUAL (1 << 20) /* a larger batch comes when it is the first of a response */

/* The last record of the target's partition, and then the source's record at its offset. */
struct last_record {
    int64_t offset;
    int32_t batch_bytes;
    bool is_found;
    uint32_t checksum;
};

struct checked_end {
    struct checked_key {
        struct uuid topic_id;
        int64_t index;
    } key;
    int64_t offset;
};

/* ---- The last record ---- */

/* Compaction rewrites batches, so the checksum covers only what a consumer sees. */
static uint32_t checksum_of(const struct wire_record *record)
{
    const struct wire_bytes parts[] = {record->key, record->value, record->headers};
    uint32_t checksum = crc32c(0, &record->timestamp_ms, sizeof record->timestamp_ms);
    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++) {
        checksum = parts[i].length > 0 ? crc32c(checksum, parts[i].data, (size_t)parts[i].length)
                                       : checksum;
    }
    return checksum;
}

/* Takes the batch's last record that is not behind the offset. */
static void take_record(struct last_record *last, const struct wire_batch *batch)
{
    struct wire_record_reader *reader = wire_record_reader_open(batch, SIZE_MAX / 2);
    struct wire_record record;
    int64_t limit = last->offset;
    while (wire_record_reader_next(reader, &record) &&
           batch->base_offset <= limit - record.offset_delta) {
        *last = (struct last_record){batch->base_offset + record.offset_delta,
                                     (int32_t)batch->total_bytes, true, checksum_of(&record)};
    }
    wire_record_reader_close(reader);
}

/* A partition that has found no room in the response keeps its error, and is asked again. */
static void take_data(struct admin_partition *partition, struct last_record *last,
                      const struct fetch_response_partition_data *data)
{
    struct wire_batch batch;
    if (data->error_code != WIRE_ERROR_NONE) {
        partition->error = data->error_code;
    } else if (data->records.length > 0 &&
               wire_batch_read(&batch, data->records.data, (size_t)data->records.length) &&
               batch.data != NULL) {
        partition->error = WIRE_ERROR_NONE;
        if (batch.magic == 2 && batch.base_offset >= 0) {
            take_record(last, &batch);
        }
    }
}

/* context: a last_record for each partition of the client. */
static bool request_records(struct admin_client *admin, struct admin_broker *leader,
                            struct admin_partition **partitions, int32_t count, void *context)
{
    struct last_record *lasts = context;
    struct fetch_request_fetch_topic topics[PARTITIONS_PER_REQUEST_MAX];
    struct fetch_request_fetch_partition places[PARTITIONS_PER_REQUEST_MAX];
    struct fetch_request request;
    struct fetch_response response;
    fetch_request_init(&request);
    request.max_bytes = FETCH_BYTES_MAX;
    request.topics = topics;
    for (int32_t i = 0; i < count; i++) {
        const struct last_record *last = &lasts[partitions[i] - admin->partitions];
        if (i == 0 || partitions[i]->topic != partitions[i - 1]->topic) {
            topics[request.topics_count++] = (struct fetch_request_fetch_topic){
                .topic = wire_string_from(partitions[i]->topic->name), .partitions = &places[i]};
        }
        topics[request.topics_count - 1].partitions_count++;
        fetch_request_fetch_partition_init(&places[i]);
        places[i].partition = partitions[i]->index;
        places[i].fetch_offset = last->offset;
        places[i].partition_max_bytes = last->batch_bytes;
    }
    if (!ADMIN_CALL(admin, leader, fetch, &request, &response)) {
        return false;
    }
    admin_fail(admin, "the leader has not sent the last record yet");
    for (int32_t i = 0; i < response.responses_count; i++) {
        const struct fetch_response_fetchable_topic_response *topic = &response.responses[i];
        for (int32_t j = 0; j < topic->partitions_count; j++) {
            struct admin_partition *partition =
                admin_find_partition(admin, topic->topic, topic->partitions[j].partition_index);
            if (partition != NULL) {
                take_data(partition, &lasts[partition - admin->partitions], &topic->partitions[j]);
            }
        }
    }
    return true;
}

static struct checked_key key_of(const struct mirror_partition *partition)
{
    return (struct checked_key){partition->from->topic->id, partition->from->index};
}

static bool needs_comparing(const struct mirror *mirror, const struct mirror_partition *partition)
{
    const struct checked_key key = key_of(partition);
    const struct checked_end *checked = map_get_bytes(&mirror->checked, &key, sizeof key);
    return mirror_partition_is_copied(partition) &&
           partition->next_offset >
               MAX(partition->to->offsets[OFFSET_START], partition->source_start_offset) &&
           (checked == NULL || checked->offset != partition->next_offset);
}

static void compare_last_records(struct mirror *mirror)
{
    struct admin_client *source = &mirror->source;
    struct admin_client *target = mirror->target;
    struct last_record *ours =
        admin_allocate(target, (size_t)target->partition_count, sizeof *ours);
    struct last_record *theirs =
        admin_allocate(source, (size_t)source->partition_count, sizeof *theirs);
    struct mirror_partition *end = mirror->partitions + mirror->partition_count;
    for (struct mirror_partition *at = mirror->partitions; at < end; at++) {
        at->to->is_chosen = needs_comparing(mirror, at);
        ours[at->to - target->partitions] =
            (struct last_record){.offset = at->next_offset - 1, .batch_bytes = BATCH_BYTES_USUAL};
    }
    partitions_try_leaders(target, request_records, ours);
    for (struct mirror_partition *at = mirror->partitions; at < end; at++) {
        const struct last_record *our = &ours[at->to - target->partitions];
        at->from->is_chosen = at->to->is_chosen && mirror_partition_is_well(mirror, at, target) &&
                              our->is_found && our->offset >= at->source_start_offset;
        theirs[at->from - source->partitions] =
            (struct last_record){.offset = our->offset, .batch_bytes = our->batch_bytes};
    }
    partitions_try_leaders(source, request_records, theirs);
    for (struct mirror_partition *at = mirror->partitions; at < end; at++) {
        const struct last_record *our = &ours[at->to - target->partitions];
        const struct last_record *their = &theirs[at->from - source->partitions];
        if (at->from->is_chosen && at->topic->is_copied &&
            mirror_partition_is_well(mirror, at, source) && their->is_found &&
            their->offset == our->offset && their->checksum != our->checksum) {
            mirror_diverge(mirror, at, our->offset);
        }
        at->to->error = at->from->error = WIRE_ERROR_NONE;
    }
}

void mirror_keep_checked(struct mirror *mirror)
{
    map_free_with_values(&mirror->checked);
    map_init(&mirror->checked);
    for (int32_t i = 0; i < mirror->partition_count; i++) {
        const struct mirror_partition *partition = &mirror->partitions[i];
        if (mirror_partition_is_copied(partition)) {
            struct checked_end *checked = memory_allocate(sizeof *checked);
            *checked = (struct checked_end){key_of(partition), partition->next_offset};
            memory_free(
                map_put_bytes(&mirror->checked, &checked->key, sizeof checked->key, checked));
        }
    }
}

/* ---- The ends ---- */

static void take_ends(struct mirror *mirror, struct mirror_partition *partition)
{
    const int64_t *from = partition->from->offsets;
    const int64_t *to = partition->to->offsets;
    if (!partition->topic->is_copied ||
        !mirror_partition_is_well(mirror, partition, mirror->target) ||
        !mirror_partition_is_well(mirror, partition, &mirror->source)) {
        return;
    }
    if (from[OFFSET_END] < 0) {
        mirror_wait(mirror, "%s has no leader in the source", partition->from->topic->name);
        return;
    }
    partition->next_offset = to[OFFSET_END];
    partition->epoch = partition->to->mirror.source_epoch;
    partition->source_start_offset = from[OFFSET_START];
    partition->source_end_offset = from[OFFSET_END];
    partition->is_checked = true;
    if (from[OFFSET_END] < to[OFFSET_END]) {
        mirror_diverge(mirror, partition, from[OFFSET_END]);
    } else if (partition->from->leader_epoch < partition->epoch &&
               from[OFFSET_START] < to[OFFSET_END]) {
        mirror_diverge(mirror, partition, to[OFFSET_END] - 1);
    }
}

void mirror_check(struct mirror *mirror)
{
    struct admin_client *target = mirror->target;
    const char **origins = admin_allocate(target, (size_t)target->topic_count, sizeof *origins);
    for (int32_t i = 0; i < mirror->partition_count; i++) {
        const struct mirror_partition *partition = &mirror->partitions[i];
        partition->from->is_chosen = partition->to->is_chosen = true;
        origins[partition->to->topic - target->topics] = partition->topic->origin;
    }
    mirror_query(target, origins); /* first, because a second mirror may be appending */
    partitions_try_offsets(&mirror->source);
    for (int32_t i = 0; i < mirror->partition_count; i++) {
        take_ends(mirror, &mirror->partitions[i]);
    }
    if (mirror->checked_lost_connections != mirror->source.lost_connections) {
        mirror->checked_lost_connections = mirror->source.lost_connections;
        map_free_with_values(&mirror->checked); /* brokers may have come back with other disks */
        map_init(&mirror->checked);
    }
    compare_last_records(mirror);
}
