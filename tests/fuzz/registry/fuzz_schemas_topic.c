/* SPDX-License-Identifier: Apache-2.0
 *
 * fuzz_schemas_topic.c -- a snapshot of _schemas, or its records as lines of key, tab and value.
 * Everything that the table takes must survive a snapshot, and a leader must be able to delete it.
 */
#include "base/assert.h"
#include "fuzz/fuzz.h"
#include "registry/table.h"
#include "wire/batch.h"

static void apply(struct registry_table *table, struct buf *batch)
{
    if (batch != NULL) {
        registry_table_apply(table, batch->data, batch->length_bytes);
        buf_release(batch);
    }
}

static void apply_lines(struct registry_table *table, const uint8_t *at, const uint8_t *end)
{
    const uint8_t *line_end;
    for (; at < end && (line_end = memchr(at, '\n', (size_t)(end - at))) != NULL;
         at = line_end + 1) {
        const uint8_t *tab = memchr(at, '\t', (size_t)(line_end - at));
        apply(table, tab != NULL ? wire_batch_build(at, (int32_t)(tab - at), tab + 1,
                                                    (int32_t)(line_end - tab - 1), 0)
                                 : wire_batch_build(at, (int32_t)(line_end - at), NULL, -1, 0));
    }
}

static void check_snapshot(struct registry_table *table)
{
    struct buf *first = registry_snapshot_write(table);
    ensure(registry_snapshot_restore(table, first->data, first->length_bytes));
    struct buf *second = registry_snapshot_write(table);
    ensure(first->length_bytes == second->length_bytes);
    ensure(memcmp(first->data, second->data, first->length_bytes) == 0);
    buf_release(first);
    buf_release(second);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t length)
{
    struct registry_table *table = registry_table_new(SIZE_MAX);
    if (!registry_snapshot_restore(table, data, length) && length > 0) {
        apply_lines(table, data, data + length);
    }
    check_snapshot(table);
    for (int action = 0; action < 2 * REGISTRY_ACTIONS; action++) {
        const struct call_registry_request request = {.action = (int8_t)(action / 2),
                                                      .subject = wire_string_from("a"),
                                                      .version = 1,
                                                      .id = 1,
                                                      .filter = (int8_t)(action % 2),
                                                      .is_permanent = action % 2 == 1,
                                                      .with_texts = true,
                                                      .schema.type = wire_string_from("AVRO")};
        struct registry_outcome outcome = registry_serve(table, &request, REGISTRY_CALL_VERSION, 0);
        apply(table, outcome.batch);
        buf_release(outcome.response);
    }
    check_snapshot(table);
    registry_table_free(table);
    return 0;
}
