/* SPDX-License-Identifier: Apache-2.0
 *
 * fuzz_streams.c -- reads any bytes as heartbeats of streams groups, with their topologies.
 * Afterwards a new coordinator must restore every member.
 *
 * A step is a length (1) and a StreamsGroupHeartbeat of version 1.  The length 0 is a failover.
 */
#include "base/assert.h"
#include "fuzz/fuzz.h"
#include "unit/consumer/stream_thread.h"

static void fail_over(struct stage *stage)
{
    struct consumer_stats before;
    struct consumer_stats after;
    stage_pass(stage, 1000);
    stage_finish_writes(stage);
    consumer_table_stats(stage->table, &before);
    stage_fail_over(stage, 0, STAGE_SNAPSHOT);
    consumer_table_stats(stage->table, &after);
    ensure(after.members == before.members && after.records_unknown == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t length)
{
    struct stage *stage = stage_new();
    struct stream_thread thread = {0};
    struct wire_cursor steps;
    stage_set_topic(stage, 1, 4);
    stage_set_topic(stage, 2, 4);
    stage->settings.standby_count = 1;
    wire_cursor_init(&steps, data, length, NULL);
    for (;;) {
        uint8_t size = (uint8_t)wire_read_int8(&steps);
        const uint8_t *body = wire_read_raw(&steps, size);
        if (steps.error != NULL) {
            break;
        }
        struct wire_cursor cursor;
        thread_start(&thread, stage, "");
        wire_cursor_init(&cursor, body, size, &thread.arena);
        if (size == 0) {
            fail_over(stage);
        } else if (streams_group_heartbeat_request_decode(&thread.body, 1, &cursor)) {
            (void)thread_finish(&thread);
            (void)stage_streams_view(stage);
        }
    }
    fail_over(stage);
    stage_free(stage);
    thread_free(&thread);
    return 0;
}
