/* SPDX-License-Identifier: Apache-2.0
 *
 * fuzz_groups.c -- reads any bytes as records of __consumer_offsets, or as a snapshot, and then
 * serves the groups that they make.
 *
 * The first byte chooses: odd for a snapshot without its checksum, even for steps.  A step is its
 * kind (1) and two fields, each with its length (1).
 */
#include "base/assert.h"
#include "base/crc32c.h"
#include "consumer/share/share.h"
#include "fuzz/fuzz.h"
#include "unit/consumer/stage.h"
#include "wire/marker.h"

enum step_kind {
    RECORD,
    TOMBSTONE,
    PENDING_RECORD,
    COMMIT_MARKER,
    ABORT_MARKER,
    SUBSCRIPTION,
    STEP_KINDS
};

static struct wire_bytes read_field(struct wire_cursor *cursor)
{
    uint8_t length = (uint8_t)wire_read_int8(cursor);
    return (struct wire_bytes){wire_read_raw(cursor, length), length};
}

static struct buf *build(enum step_kind kind, int64_t producer_id, struct wire_bytes key,
                         struct wire_bytes value)
{
    if (kind == COMMIT_MARKER || kind == ABORT_MARKER) {
        const struct wire_marker marker = {.producer_id = producer_id,
                                           .is_commit = kind == COMMIT_MARKER};
        return wire_marker_build(&marker, 0);
    }
    if (kind == TOMBSTONE) {
        value = (struct wire_bytes){NULL, -1};
    }
    struct buf *batch = wire_batch_build(key.data, key.length, value.data, value.length, 0);
    if (kind == PENDING_RECORD) {
        wire_batch_set_transactional(batch, producer_id, 0);
    }
    return batch;
}

/* Returns the last subscription among the steps. */
static struct wire_bytes apply_steps(struct stage *stage, const uint8_t *data, size_t length)
{
    struct wire_bytes subscription = {NULL, 0};
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, data, length, NULL);
    for (;;) {
        uint8_t head = (uint8_t)wire_read_int8(&cursor);
        struct wire_bytes key = read_field(&cursor);
        struct wire_bytes value = read_field(&cursor);
        enum step_kind kind = (enum step_kind)(head % STEP_KINDS);
        if (cursor.error != NULL) {
            return subscription;
        }
        if (kind == SUBSCRIPTION) {
            subscription = value;
        } else {
            stage_apply(stage, build(kind, head >> 6, key, value));
        }
    }
}

static void restore(struct stage *stage, const uint8_t *data, size_t length)
{
    struct wire_writer writer;
    wire_writer_init(&writer, length + 4);
    wire_write_raw(&writer, data, length);
    wire_write_uint32(&writer, crc32c(0, data, length));
    (void)consumer_table_snapshot_restore(stage->table, writer.buf->data, length + 4);
    wire_writer_free(&writer);
}

static void perform_task(void *owner, struct share_task *task)
{
    (void)owner;
    for (int32_t i = 0; i < task->partition_count; i++) {
        task->partitions[i].is_done = true;
    }
    share_task_return(task);
}

static void ignore_response(struct modern_heartbeat *heartbeat)
{
    (void)heartbeat;
}

/* Joins only a group that the input has made a share group. */
static void join_share_group(struct stage *stage)
{
    const struct wire_string topic = wire_string_from(stage_names[0]);
    struct modern_heartbeat heartbeat = {.group_id = wire_string_from(STAGE_GROUP),
                                         .member_id = wire_string_from("worker"),
                                         .rack = wire_string_from(NULL),
                                         .topics = &topic,
                                         .topic_count = 1,
                                         .arena = &stage->arena,
                                         .done = ignore_response};
    if (stage_view(stage).type == CONSUMER_TYPE_SHARE) {
        share_heartbeat(stage->table, &heartbeat);
        stage_finish_writes(stage);
    }
}

static void serve(struct stage *stage, struct wire_bytes subscription)
{
    join_share_group(stage);
    (void)stage_modern_view(stage);
    struct actor *classic = actor_start(stage, 0, ACTOR_COOPERATIVE);
    actor_prepare_join(classic)->requires_member_id = false;
    classic->protocol.metadata = subscription;
    consumer_join(stage->table, &classic->join);
    struct actor *modern = actor_start(stage, 1, ACTOR_MODERN);
    stage_play(stage, 3);
    actor_close(modern);
    stage_play(stage, 3);
    stage_fail_over(stage, 0, STAGE_SNAPSHOT);
    stage_pass(stage, STAGE_RETENTION_MS);
    consumer_table_expire(stage->table);
    stage_finish_writes(stage);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t length)
{
    if (length == 0) {
        return 0;
    }
    struct stage *stage = stage_new();
    struct wire_bytes subscription = {NULL, 0};
    consumer_table_follow(stage->table);
    share_set_host(stage->table, &(struct share_host){.start_task = perform_task});
    if (data[0] % 2 == 1) {
        restore(stage, data + 1, length - 1);
    } else {
        subscription = apply_steps(stage, data + 1, length - 1);
    }
    consumer_table_lead(stage->table);
    struct consumer_stats before;
    struct consumer_stats after;
    consumer_table_stats(stage->table, &before);
    stage_fail_over(stage, 0, STAGE_SNAPSHOT);
    consumer_table_stats(stage->table, &after);
    ensure(after.groups == before.groups && after.members == before.members &&
           after.offsets == before.offsets);
    serve(stage, subscription);
    stage_free(stage);
    return 0;
}
