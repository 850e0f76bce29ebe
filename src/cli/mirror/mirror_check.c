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
#include "cli/mirror/mirror_steps.h"

#include "base/crc32c.h"
#include "cli/client/fetch.h"
#include "delay/due.h"
#include "delay/progress.h"
#include "wire/batch.h"

#include <sys/param.h>

#define BATCH_BYTES_USUAL (1 << 20) /* a larger batch comes when it is the first of a response */

/* The last record of the target's partition, and then the source's record at its offset. */
struct last_record {
    int64_t offset;
    int32_t batch_bytes;
    bool is_found;
    uint32_t checksum;
    bool is_forwarded; /* has come from a delay topic, or is the progress of one */
};

/* The last records that one side is asked for.  The arrays go with the set. */
struct lookup {
    struct admin_client *side;
    struct partition_set partitions;
    struct fetch_start *starts;
    struct last_record *records;
    struct partition_error *errors;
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

static bool is_forwarded(const struct wire_batch *batch, struct wire_bytes headers)
{
    struct wire_header header;
    while (wire_header_take(&headers, &header)) {
        const struct wire_string key = {(const char *)header.key.data, header.key.length};
        if (wire_string_equal(key, DELAY_HEADER_ORIGIN)) {
            return true;
        }
    }
    return delay_batch_is_progress(batch);
}

/* Takes the first batch's last record that is not behind the fetched offset. */
static void take_record(void *context, int32_t position, struct wire_bytes batches,
                        const struct fetch_response_partition_data *data)
{
    (void)data;
    const struct lookup *lookup = context;
    struct wire_batch batch;
    struct wire_record record;
    if (!wire_batch_read(&batch, batches.data, (size_t)batches.length) || batch.magic != 2 ||
        batch.base_offset < 0) {
        return;
    }
    struct buf *renumbered = wire_batch_renumber(&batch);
    struct wire_record_reader *reader = wire_record_reader_open(&batch, SIZE_MAX / 2);
    while (wire_record_reader_next(reader, &record) &&
           batch.base_offset <= lookup->starts[position].offset - record.offset_delta) {
        lookup->records[position] = (struct last_record){
            batch.base_offset + record.offset_delta, (int32_t)batch.total_bytes, true,
            checksum_of(&record), is_forwarded(&batch, record.headers)};
    }
    wire_record_reader_close(reader);
    buf_release(renumbered);
}

static struct lookup lookup_new(struct admin_client *side)
{
    size_t count = (size_t)side->partition_count;
    return (struct lookup){.side = side,
                           .starts = admin_allocate(side, count, sizeof(struct fetch_start)),
                           .records = admin_allocate(side, count, sizeof(struct last_record)),
                           .errors = admin_allocate(side, count, sizeof(struct partition_error))};
}

/* Takes the partitions in ascending order. */
static void lookup_add(struct lookup *lookup, const struct admin_partition *partition,
                       int64_t offset, int32_t batch_bytes)
{
    lookup->starts[lookup->partitions.count] =
        (struct fetch_start){.offset = offset, .bytes_max = batch_bytes};
    partition_set_add(lookup->side, &lookup->partitions, partition);
}

/* A cursor for each partition would cost a round trip each. */
static void lookup_fetch(struct lookup *lookup)
{
    fetch_batches(lookup->side, &lookup->partitions, lookup->starts,
                  leaders_short_wait(lookup->side), take_record, lookup, lookup->errors);
}

/* Returns NULL without a record.  An error takes the partition out of the round. */
static const struct last_record *lookup_result(struct mirror *mirror, const struct lookup *lookup,
                                               struct mirror_partition *partition)
{
    int32_t position = partition_set_find(
        &lookup->partitions, lookup->side == mirror->target ? partition->to : partition->from);
    bool is_fetched =
        position >= 0 && mirror_partition_is_copied(partition) &&
        mirror_partition_is_well(mirror, partition, lookup->side, lookup->errors[position]);
    return is_fetched && lookup->records[position].is_found ? &lookup->records[position] : NULL;
}

static bool needs_comparing(const struct mirror_partition *partition)
{
    return mirror_partition_is_copied(partition) &&
           partition->next_offset >
               MAX(partition->copy->range.start, partition->source_start_offset) &&
           partition->memory->checked_offset != partition->next_offset;
}

static void compare_last_records(struct mirror *mirror)
{
    struct lookup ours = lookup_new(mirror->target);
    struct lookup theirs = lookup_new(&mirror->source);
    struct mirror_partition *end = mirror->partitions + mirror->partition_count;
    for (struct mirror_partition *at = mirror->partitions; at < end; at++) {
        if (needs_comparing(at)) {
            lookup_add(&ours, at->to, at->next_offset - 1, BATCH_BYTES_USUAL);
        }
    }
    lookup_fetch(&ours);
    for (struct mirror_partition *at = mirror->partitions; at < end; at++) {
        const struct last_record *our = lookup_result(mirror, &ours, at);
        if (our != NULL && our->offset >= at->source_start_offset) {
            lookup_add(&theirs, at->from, our->offset, our->batch_bytes);
            if (mirror_may_lack_end(mirror, at->topic)) {
                theirs.starts[theirs.partitions.count - 1].compacted_end_offset =
                    at->source_end_offset;
            }
        }
    }
    lookup_fetch(&theirs);
    for (struct mirror_partition *at = mirror->partitions; at < end; at++) {
        const struct last_record *our = lookup_result(mirror, &ours, at);
        const struct last_record *their = lookup_result(mirror, &theirs, at);
        if (our != NULL && their != NULL && their->offset == our->offset &&
            their->checksum != our->checksum) {
            mirror_diverge(mirror, at, our->offset);
        }
    }
}

void mirror_keep_checked(struct mirror *mirror)
{
    for (int32_t i = 0; i < mirror->partition_count; i++) {
        const struct mirror_partition *partition = &mirror->partitions[i];
        partition->memory->checked_offset =
            mirror_partition_is_copied(partition) ? partition->next_offset : 0;
    }
}

/* ---- Promoted topics ---- */

static struct mirror_topic *topic_of(const struct mirror *mirror,
                                     const struct admin_partition *from)
{
    return &mirror->topics[from->topic - mirror->source.topics];
}

static void doubt_promotion(struct mirror *mirror, struct mirror_topic *topic)
{
    topic->is_promoted = false;
    topic->is_owed = topic->has_origin; /* the missing records may be the results of a group */
    mirror_fail(mirror,
                "%s is left out, because the target's topic takes producers and lacks records of "
                "the source. %s; --exclude %s accepts that",
                topic->from->name,
                topic->has_origin
                    ? "It was promoted before these were copied"
                    : "It was never a mirror, or the source has got records after the promotion",
                topic->from->name);
}

static void await_leader(struct mirror *mirror, struct mirror_topic *topic)
{
    topic->is_promoted = false;
    topic->is_owed = topic->has_origin;
    mirror_wait(mirror, "%s has a partition whose leader does not answer", topic->from->name);
}

/* Returns whether each cluster forwards the topic's delayed records by itself. */
static bool forwards_apart(const struct mirror *mirror, const struct mirror_topic *topic)
{
    for (int32_t i = 0; i < mirror->source.topic_count; i++) {
        if (mirror->topics[i].delay_target == topic && !mirror->topics[i].has_origin) {
            return false;
        }
    }
    return topic->has_origin && (topic->delay_target != NULL || topic->delay_depth > 0);
}

/* Judges a partition by the source's last record.  Retention or compaction may have removed the
 * copy of that record, and then only the origin can tell. */
static void judge_promoted(struct mirror *mirror, const struct admin_partition *from,
                           const struct last_record *their, const struct last_record *our,
                           int64_t lag)
{
    struct mirror_topic *topic = topic_of(mirror, from);
    bool are_comparable = their->is_found && our->is_found && their->offset == our->offset;
    bool was_whole = topic->has_origin && topic->promoted_end_sum == topic->source_end_sum;
    if (lag <= 0 &&
        (are_comparable ? their->checksum == our->checksum : was_whole || !their->is_found)) {
        mirror_memory_of(mirror, from)->checked_offset = their->offset + 1;
    } else if ((their->is_forwarded || (!their->is_found && topic->delay_target != NULL)) &&
               forwards_apart(mirror, topic)) {
        topic->is_forwarding = true;
    } else {
        doubt_promotion(mirror, topic);
    }
}

/* Returns NULL after an error. */
static const struct last_record *lookup_find(const struct lookup *lookup,
                                             const struct admin_partition *partition)
{
    static const struct last_record none = {.offset = -1};
    int32_t position = partition_set_find(&lookup->partitions, partition);
    if (position >= 0 && lookup->errors[position].code != WIRE_ERROR_NONE) {
        return NULL;
    }
    return position >= 0 && lookup->records[position].is_found ? &lookup->records[position] : &none;
}

static bool is_judged(struct mirror *mirror, const struct admin_partition *from,
                      struct offset_range source, struct offset_range target)
{
    return source.end <= target.end && source.end == mirror_memory_of(mirror, from)->checked_offset;
}

static void measure_promoted(struct mirror *mirror, const struct partition_set *froms,
                             const struct partition_set *tos)
{
    const struct offset_range *sources = partitions_try_ranges(&mirror->source, froms, NULL);
    const struct offset_range *targets = partitions_try_ranges(mirror->target, tos, NULL);
    struct lookup theirs = lookup_new(&mirror->source);
    struct lookup ours = lookup_new(mirror->target);
    for (int32_t i = 0; i < froms->count; i++) {
        int64_t offset = sources[i].end - 1;
        topic_of(mirror, froms->items[i])->source_end_sum += (uint64_t)sources[i].end;
        if (offset >= sources[i].start &&
            !is_judged(mirror, froms->items[i], sources[i], targets[i])) {
            lookup_add(&theirs, froms->items[i], offset, BATCH_BYTES_USUAL);
            if (offset >= targets[i].start && offset < targets[i].end) {
                lookup_add(&ours, tos->items[i], offset, BATCH_BYTES_USUAL);
            }
        }
    }
    lookup_fetch(&theirs);
    lookup_fetch(&ours);
    for (int32_t i = 0; i < froms->count; i++) {
        const struct admin_partition *from = froms->items[i];
        const struct last_record *their = lookup_find(&theirs, from);
        const struct last_record *our = lookup_find(&ours, tos->items[i]);
        if (sources[i].end < 0 || targets[i].end < 0 || their == NULL || our == NULL) {
            await_leader(mirror, topic_of(mirror, from));
        } else if (!is_judged(mirror, from, sources[i], targets[i])) {
            judge_promoted(mirror, from, their, our, sources[i].end - targets[i].end);
        }
    }
}

/* Counts the ordinary topics of the target that have the source's last records, and reports the
 * others. */
static void check_promoted(struct mirror *mirror)
{
    struct partition_set froms = {0};
    struct partition_set tos = {0};
    struct mirror_topic *end = mirror->topics + mirror->source.topic_count;
    for (struct mirror_topic *topic = mirror->topics; topic < end; topic++) {
        topic->is_promoted = topic->is_ordinary;
        if (topic->is_ordinary && topic->to->partition_count < topic->from->partition_count) {
            doubt_promotion(mirror, topic);
        }
        for (int32_t i = 0; topic->is_promoted && i < topic->from->partition_count; i++) {
            partition_set_add(&mirror->source, &froms, &topic->from->partitions[i]);
            partition_set_add(mirror->target, &tos, &topic->to->partitions[i]);
        }
    }
    measure_promoted(mirror, &froms, &tos);
    for (const struct mirror_topic *topic = mirror->topics; topic < end; topic++) {
        if (topic->is_promoted) {
            mirror->promoted_count++;
            mirror_note(mirror, "%s takes producers in the target, and needs no mirror%s",
                        topic->from->name,
                        topic->is_forwarding ? "; both clusters forward delayed records, so the "
                                               "last records were not compared"
                                             : "");
        }
    }
}

/* ---- The ends ---- */

static void take_ends(struct mirror *mirror, struct mirror_partition *partition,
                      struct offset_range from, struct partition_error source_error)
{
    const struct offset_range to = partition->copy->range;
    if (!partition->topic->is_copied ||
        !mirror_partition_is_well(mirror, partition, mirror->target, partition->copy->error) ||
        !mirror_partition_is_well(mirror, partition, &mirror->source, source_error)) {
        return;
    }
    const struct offset_range early = mirror->cut != NULL ? partition->memory->early : from;
    int64_t round_end_offset =
        mirror_has_source_offsets(partition->topic) ? MIN(early.end, from.end) : from.end;
    if (round_end_offset < 0) {
        mirror_wait(mirror, "%s has no leader in the source", partition->from->topic->name);
        return;
    }
    partition->next_offset = to.end;
    partition->epoch = partition->copy->source_epoch;
    partition->source_start_offset = from.start;
    partition->source_end_offset = from.end;
    partition->round_start_offset = MIN(early.start, from.start);
    partition->round_end_offset = round_end_offset;
    partition->is_measured = partition->is_checked = true;
    if (mirror->mode == MIRROR_VERIFIES) {
        return; /* the comparison tells more */
    }
    if (from.end < to.end) {
        mirror_diverge(mirror, partition, from.end);
    } else if (partition->from->leader_epoch < partition->epoch && from.start < to.end) {
        mirror_diverge(mirror, partition, to.end - 1);
    }
}

static void measure_source(struct mirror *mirror, int32_t delay_depth)
{
    struct admin_client *source = &mirror->source;
    struct partition_set set = {0};
    for (int32_t i = 0; i < mirror->partition_count; i++) {
        if (mirror->partitions[i].topic->delay_depth == delay_depth) {
            partition_set_add(source, &set, mirror->partitions[i].from);
        }
    }
    struct partition_error *errors = admin_allocate(source, (size_t)set.count, sizeof *errors);
    const struct offset_range *ranges = partitions_try_ranges(source, &set, errors);
    for (int32_t i = 0; i < set.count; i++) {
        int32_t position = partition_set_find(&mirror->source_partitions, set.items[i]);
        mirror->partitions[position].copy = &mirror->copies[position];
        take_ends(mirror, &mirror->partitions[position], ranges[i], errors[i]);
    }
}

/* Finds the target's ranges without the rights of a mirror. */
static struct mirror_state *list_copies(struct mirror *mirror)
{
    struct admin_client *target = mirror->target;
    size_t count = (size_t)mirror->partition_count;
    struct mirror_state *copies = admin_allocate(target, count, sizeof *copies);
    struct partition_error *errors = admin_allocate(target, count, sizeof *errors);
    const struct offset_range *ranges =
        partitions_try_ranges(target, &mirror->target_partitions, errors);
    for (size_t i = 0; i < count; i++) {
        copies[i] = (struct mirror_state){.error = errors[i], .range = ranges[i]};
    }
    return copies;
}

void mirror_check(struct mirror *mirror)
{
    struct admin_client *source = &mirror->source;
    size_t count = (size_t)mirror->partition_count;
    const char **origins = admin_allocate(source, count, sizeof *origins);
    for (size_t i = 0; i < count; i++) {
        origins[i] = mirror->partitions[i].topic->origin;
    }
    /* The target comes first, because a second mirror may be appending. */
    mirror->copies = mirror->mode == MIRROR_VERIFIES
                         ? list_copies(mirror)
                         : mirror_query(mirror->target, &mirror->target_partitions, origins);
    /* The progress of a delay topic stands for records in its target, whose end is read later. */
    for (int32_t depth = 0; depth <= mirror->delay_depth_max; depth++) {
        measure_source(mirror, depth);
    }
    check_promoted(mirror);
    if (mirror->checked_lost_connections != mirror->source.lost_connections) {
        mirror->checked_lost_connections = mirror->source.lost_connections;
        for (size_t i = 0; i < count; i++) { /* brokers may have come back with other disks */
            mirror->partitions[i].memory->checked_offset = 0;
        }
    }
    if (mirror->mode != MIRROR_VERIFIES) {
        compare_last_records(mirror);
    }
}
