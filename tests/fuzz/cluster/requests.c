/* SPDX-License-Identifier: Apache-2.0
 *
 * requests.c -- see requests.h.
 */
#include "fuzz/cluster/requests.h"

#include "base/assert.h"
#include "fuzz/fuzz.h"

#include <string.h>

#define REQUESTS_MAX 4
#define DECODED_BYTES_MAX 1024 /* some dozen items; more would only slow the search */

void fuzz_request_commit(struct fuzz_request *request)
{
    const struct security_plan *plan = &request->plan;
    size_t length = wire_writer_length(&plan->record);
    struct cluster_change change = {0};
    ensure((length > 0) == (plan->change_count > 0));
    ensure(length == 0 ||
           cluster_apply(request->metadata, plan->record.buf->data, length, &change));
    ensure(change.error == WIRE_ERROR_NONE);
    for (size_t i = 0; i < plan->note_count; i++) {
        ensure(strpbrk(plan->notes[i], "\n\r\x1b") == NULL);
    }
}

static void check_snapshot(struct cluster_metadata *metadata)
{
    struct buf *once = NULL;
    struct buf *twice = NULL;
    cluster_snapshot_write(metadata, &once);
    ensure(cluster_snapshot_restore(metadata, once->data, once->length_bytes));
    cluster_snapshot_write(metadata, &twice);
    ensure(once->length_bytes == twice->length_bytes);
    ensure(memcmp(once->data, twice->data, once->length_bytes) == 0);
    buf_release(once);
    buf_release(twice);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t length)
{
    struct arena arena;
    struct wire_cursor cursor;
    struct wire_writer response;
    struct fuzz_request request = {
        .body = &cursor, .metadata = cluster_metadata_new(), .response = &response};
    bool is_changed = false;
    arena_init(&arena, DECODED_BYTES_MAX);
    wire_cursor_init(&cursor, data, length, &arena);
    wire_writer_init(&response, 512);
    for (int i = 0; i < REQUESTS_MAX && cursor.error == NULL && wire_remaining(&cursor) > 0; i++) {
        request.kind = (uint8_t)wire_read_int8(&cursor);
        request.version = (uint8_t)wire_read_int8(&cursor);
        security_plan_init(&request.plan, request.metadata, (struct security_outcome){0});
        fuzz_request_serve(&request);
        ensure(request.plan.arena.used_bytes <= 65536 + 32 * length);
        is_changed = is_changed || request.plan.change_count > 0;
        security_plan_free(&request.plan);
    }
    if (is_changed && cursor.error == NULL) {
        check_snapshot(request.metadata);
    }
    wire_writer_free(&response);
    arena_free(&arena);
    cluster_metadata_free(request.metadata);
    return 0;
}
