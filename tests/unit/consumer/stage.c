/* SPDX-License-Identifier: Apache-2.0
 *
 * stage.c -- the host of the table in stage.h.
 */
#include "stage.h"

#include "base/array.h"
#include "base/map.h"
#include "consumer/kinds/kind_table.h"
#include "wire/batch.h"

#include <stdio.h>
#include <string.h>

const char *const stage_names[STAGE_NAMES] = {"t0", "t1", "t2"};

/* ---- Topics ---- */

void stage_set_topic(struct stage *stage, int topic, int32_t partition_count)
{
    stage->partition_counts[topic] = partition_count;
    stage->metadata_version++;
}

void stage_hide_topics(struct stage *stage, uint32_t topics)
{
    stage->metadata_version += topics != stage->hidden_topics;
    stage->hidden_topics = topics;
}

int stage_topic_named(const struct stage *stage, struct wire_string name)
{
    for (int i = 0; i < STAGE_TOPICS; i++) {
        if (stage->partition_counts[i] > 0 &&
            wire_string_equal(name, stage_names[i % STAGE_NAMES])) {
            return i;
        }
    }
    return -1;
}

struct uuid stage_topic_id(int topic)
{
    return (struct uuid){{(uint8_t)topic, 0x70}};
}

uint64_t stage_partitions(const struct stage *stage, uint32_t names)
{
    uint64_t mask = 0;
    for (int i = 0; i < STAGE_TOPICS; i++) {
        if ((names >> i % STAGE_NAMES & 1) != 0) {
            mask |= ((1ull << stage->partition_counts[i]) - 1) << i * STAGE_PARTITIONS;
        }
    }
    return mask;
}

uint64_t stage_mask(const struct modern_assignment *assignment)
{
    uint64_t mask = 0;
    for (int32_t i = 0; i < assignment->topic_count; i++) {
        const struct modern_topic_partitions *topic = &assignment->topics[i];
        for (int32_t j = 0; j < topic->partition_count; j++) {
            uint32_t first = topic->topic_id.bytes[0] * (uint32_t)STAGE_PARTITIONS;
            mask |= 1ull << (first + (uint32_t)topic->partitions[j]) % 64;
        }
    }
    return mask;
}

/* ---- The host ---- */

static bool describe_topic(const struct stage *stage, int index, struct modern_topic *topic)
{
    if (index < 0 || index >= STAGE_TOPICS || stage->partition_counts[index] == 0 ||
        (stage->hidden_topics >> index & 1) != 0) {
        return false;
    }
    *topic = (struct modern_topic){.id = stage_topic_id(index),
                                   .name = wire_string_from(stage_names[index % STAGE_NAMES]),
                                   .partition_count = stage->partition_counts[index]};
    return true;
}

static bool topic_by_name(void *owner, struct wire_string name, struct modern_topic *topic)
{
    ((struct stage *)owner)->topics_found++;
    return describe_topic(owner, stage_topic_named(owner, name), topic);
}

static bool topic_by_id(void *owner, const struct uuid *id, struct modern_topic *topic)
{
    return describe_topic(owner, id->bytes[0], topic) && uuid_equal(id, &topic->id);
}

static enum consumer_partition_state find_partition(void *owner, struct wire_string name,
                                                    int32_t partition, struct uuid *topic_id)
{
    struct modern_topic topic;
    if (!topic_by_name(owner, name, &topic) || partition >= topic.partition_count) {
        return CONSUMER_PARTITION_ABSENT;
    }
    *topic_id = topic.id;
    return CONSUMER_PARTITION_PRESENT;
}

static bool replica_rack(void *owner, const struct modern_topic *topic, int32_t partition,
                         int32_t replica, struct wire_string *rack)
{
    const struct stage *stage = owner;
    require(partition < topic->partition_count);
    *rack = wire_string_from((partition + stage->rack_shift) % 2 == 0 ? "east" : "west");
    return replica == 0;
}

static uint64_t metadata_version(void *owner)
{
    return ((const struct stage *)owner)->metadata_version;
}

static void get_settings(void *owner, struct wire_string group_id, enum consumer_group_type type,
                         struct modern_settings *settings)
{
    (void)group_id;
    (void)type;
    *settings = ((const struct stage *)owner)->settings;
}

void stage_finish_job(struct stage *stage)
{
    if (stage->job != NULL) {
        modern_job_run(stage->job);
        modern_job_return(stage->job);
        stage->job = NULL;
    }
}

static bool start_job(void *owner, struct modern_job *job, size_t size)
{
    (void)size;
    struct stage *stage = owner;
    stage_finish_job(stage);
    stage->job = stage->delays_jobs ? job : NULL;
    return stage->delays_jobs;
}

static void member_expelled(void *owner, struct wire_string group_id, struct wire_string member_id,
                            const char *reason)
{
    require(owner != NULL && group_id.length >= 0 && member_id.length > 0 && reason != NULL);
}

static void unique_id(void *owner, char text[37])
{
    snprintf(text, 37, "%036d", ++((struct stage *)owner)->ids);
}

static void append(void *owner, struct buf *batch, struct coordinator_write *write)
{
    struct stage *stage = owner;
    array_reserve(stage->appends, stage->append_capacity, stage->append_count + 1);
    stage->appends[stage->append_count++] =
        (struct stage_append){batch, write, stage->refuses_appends};
}

/* ---- The log ---- */

void stage_apply(struct stage *stage, struct buf *batch)
{
    consumer_table_apply(stage->table, batch->data, batch->length_bytes);
    array_reserve(stage->log, stage->log_capacity, stage->log_count + 1);
    stage->log[stage->log_count++] = batch;
    stage->log_bytes += batch->length_bytes;
}

static void end_write(struct stage *stage, size_t index, bool is_committed, enum wire_error error)
{
    struct stage_append ended = stage->appends[index];
    stage->append_count--;
    memmove(&stage->appends[index], &stage->appends[index + 1],
            (stage->append_count - index) * sizeof ended);
    if (is_committed && !ended.is_refused) {
        stage_apply(stage, ended.batch);
    } else {
        buf_release(ended.batch);
    }
    ended.write->done(ended.write, error);
}

/* A refusal overtakes earlier writes, as in the broker. */
void stage_finish_write(struct stage *stage)
{
    for (size_t i = 0; i < stage->append_count; i++) {
        if (stage->appends[i].is_refused) {
            end_write(stage, i, false, WIRE_ERROR_COORDINATOR_NOT_AVAILABLE);
            return;
        }
    }
    if (stage->append_count > 0) {
        end_write(stage, 0, true, WIRE_ERROR_NONE);
    }
}

void stage_finish_writes(struct stage *stage)
{
    while (stage->append_count > 0) {
        stage_finish_write(stage);
    }
}

/* Applies the newest record of each key without tombstones, and the newest batch first. */
static void replay_compacted(struct stage *stage)
{
    struct map seen;
    map_init(&seen);
    consumer_table_reset(stage->table);
    for (size_t i = stage->log_count; i-- > 0;) {
        struct wire_batch batch;
        struct wire_record record;
        bool is_batch = wire_batch_read(&batch, stage->log[i]->data, stage->log[i]->length_bytes);
        ensure(is_batch);
        struct wire_record_reader *reader = wire_record_reader_open(&batch, SIZE_MAX);
        while (wire_record_reader_next(reader, &record)) {
            if (map_put_bytes(&seen, record.key.data, (size_t)record.key.length, stage) == NULL &&
                record.value.length >= 0) {
                struct buf *single = wire_batch_build(record.key.data, record.key.length,
                                                      record.value.data, record.value.length, 0);
                consumer_table_apply(stage->table, single->data, single->length_bytes);
                buf_release(single);
            }
        }
        wire_record_reader_close(reader);
    }
    map_free(&seen);
}

static void resign(struct stage *stage, size_t survivors)
{
    for (size_t i = 0; stage->append_count > 0; i++) {
        end_write(stage, 0, i < survivors, WIRE_ERROR_NOT_COORDINATOR);
    }
    consumer_table_follow(stage->table);
}

void stage_fail_over(struct stage *stage, size_t survivors, enum stage_source source)
{
    resign(stage, survivors);
    if (source == STAGE_SNAPSHOT) {
        struct buf *content;
        consumer_table_snapshot_write(stage->table, &content);
        bool is_valid =
            consumer_table_snapshot_restore(stage->table, content->data, content->length_bytes);
        ensure(is_valid);
        buf_release(content);
    } else if (source == STAGE_COMPACTED_LOG) {
        replay_compacted(stage);
    }
    consumer_table_lead(stage->table);
}

/* ---- Life ---- */

void stage_pass(struct stage *stage, int64_t ms)
{
    stage_finish_job(stage);
    stage->now_ms += ms;
    consumer_table_set_time(stage->table, stage->now_ms, stage->now_ms);
    consumer_table_tick(stage->table);
}

struct stage *stage_new(void)
{
    struct stage *stage = memory_allocate_zeroed(sizeof *stage);
    const struct consumer_host host = {append, unique_id, find_partition, stage};
    const struct consumer_limits limits = {.session_timeout_max_ms = STAGE_SESSION_MS,
                                           .members_max = 1000,
                                           .offsets_retention_ms = STAGE_RETENTION_MS,
                                           .record_bytes_max = STAGE_BATCH_BYTES};
    const struct modern_host modern_host = {.metadata_version = metadata_version,
                                            .get_settings = get_settings,
                                            .topic_by_name = topic_by_name,
                                            .topic_by_id = topic_by_id,
                                            .replica_rack = replica_rack,
                                            .member_expelled = member_expelled,
                                            .start_job = start_job,
                                            .owner = stage};
    stage->settings = (struct modern_settings){.session_timeout_ms = STAGE_SESSION_MS,
                                               .heartbeat_interval_ms = 5000,
                                               .members_max = 1000,
                                               .may_upgrade = true,
                                               .may_downgrade = true};
    arena_init(&stage->arena, 16u << 20);
    stage->table = consumer_table_new(&host, &limits);
    modern_set_host(stage->table, &modern_host);
    stage_set_topic(stage, 0, 4);
    stage_pass(stage, 1000);
    consumer_table_lead(stage->table);
    return stage;
}

void stage_free(struct stage *stage)
{
    resign(stage, 0);
    consumer_table_free(stage->table);
    stage_finish_job(stage);
    for (int i = 0; i < STAGE_ACTORS; i++) {
        ensure(!stage->actors[i].is_waiting);
        arena_free(&stage->actors[i].arena);
    }
    for (size_t i = 0; i < stage->log_count; i++) {
        buf_release(stage->log[i]);
    }
    arena_free(&stage->arena);
    memory_free(stage->log);
    memory_free(stage->appends);
    memory_free(stage);
}

int stage_set_up(void **state)
{
    *state = stage_new();
    return 0;
}

int stage_tear_down(void **state)
{
    stage_free(*state);
    return 0;
}

/* ---- Requests of tools ---- */

struct consumer_group_view stage_view(struct stage *stage)
{
    struct consumer_group_view view;
    arena_reset(&stage->arena);
    bool fits =
        consumer_group_describe(stage->table, wire_string_from(STAGE_GROUP), &stage->arena, &view);
    ensure(fits);
    return view;
}

struct modern_group_view stage_modern_view(struct stage *stage)
{
    struct modern_group_view view;
    arena_reset(&stage->arena);
    (void)modern_describe(stage->table, wire_string_from(STAGE_GROUP), &stage->arena, &view);
    return view;
}

static void committed(struct consumer_commit *commit)
{
    commit->context = commit;
}

enum wire_error stage_commit(struct stage *stage, struct consumer_commit commit, int32_t partition)
{
    struct consumer_offset offset = {
        .topic = wire_string_from("t0"), .partition = partition, .offset = 7};
    commit.group_id = wire_string_from(STAGE_GROUP);
    commit.offsets = &offset;
    commit.offset_count = 1;
    commit.done = committed;
    consumer_commit(stage->table, &commit);
    stage_finish_writes(stage);
    ensure(commit.context != NULL);
    return offset.error;
}
