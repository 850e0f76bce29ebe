/* SPDX-License-Identifier: Apache-2.0
 *
 * desk.c -- see desk.h.
 */
#include "desk.h"

#include "base/array.h"
#include "wire/batch.h"

void desk_init(struct desk *desk, size_t bytes_max)
{
    *desk = (struct desk){.table = registry_table_new(bytes_max)};
    arena_init(&desk->arena, SIZE_MAX);
}

void desk_free(struct desk *desk)
{
    for (uint32_t i = 0; i < desk->log_count; i++) {
        memory_free((void *)desk->log[i].key.data);
        memory_free((void *)desk->log[i].value.data);
    }
    memory_free(desk->log);
    buf_release(desk->body);
    arena_free(&desk->arena);
    registry_table_free(desk->table);
}

static struct wire_bytes copy(struct wire_bytes bytes)
{
    bytes.data = bytes.length < 0 ? NULL
                                  : memcpy(memory_allocate_zeroed((size_t)bytes.length + 1),
                                           bytes.data, (size_t)bytes.length);
    return bytes;
}

static void commit(struct desk *desk, struct buf *buf)
{
    struct wire_batch batch;
    struct wire_record record;
    assert_true(wire_batch_read(&batch, buf->data, buf->length_bytes));
    struct wire_record_reader *reader = wire_record_reader_open(&batch, SIZE_MAX);
    while (wire_record_reader_next(reader, &record)) {
        array_reserve(desk->log, desk->log_capacity, desk->log_count + 1);
        desk->log[desk->log_count++] =
            (struct call_registry_request_record){copy(record.key), copy(record.value)};
    }
    wire_record_reader_close(reader);
    registry_table_apply(desk->table, buf->data, buf->length_bytes);
    buf_release(buf);
    desk->batches++;
}

int desk_ask(struct desk *desk, request asked)
{
    struct registry_outcome outcome = registry_serve(desk->table, &asked, REGISTRY_CALL_VERSION, 0);
    for (struct buf *batch = outcome.batch; batch != NULL;
         batch = outcome.purges ? registry_purge(desk->table, asked.subject, 0) : NULL) {
        commit(desk, batch);
    }
    buf_release(desk->body);
    arena_reset(&desk->arena);
    desk->body = outcome.response;
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, desk->body->data, desk->body->length_bytes, &desk->arena);
    assert_true(call_registry_response_decode(&desk->response, REGISTRY_CALL_VERSION, &cursor));
    assert_int_equal(desk->response.code != REGISTRY_OK, desk->response.message.length > 0);
    return desk->response.code;
}

struct call_registry_request_content desk_avro(const char *text)
{
    return (struct call_registry_request_content){
        .type = S("AVRO"), .text = {(const uint8_t *)text, (int32_t)strlen(text)}};
}

int desk_register(struct desk *desk, const char *subject,
                  struct call_registry_request_content schema)
{
    (void)ASK(desk, GET_SETTINGS, .subject = S(subject));
    return ASK(desk, REGISTER, .subject = S(subject), .schema = schema,
               .stamp = desk->response.stamp);
}

void desk_apply(struct registry_table *table, const char *key, const char *value)
{
    struct buf *batch = wire_batch_build(key, S(key).length, value, S(value).length, 0);
    registry_table_apply(table, batch->data, batch->length_bytes);
    buf_release(batch);
}

bool desk_keeps(const struct desk *desk, uint32_t place, uint32_t compacted_count)
{
    for (uint32_t later = place + 1; later < compacted_count; later++) {
        if (strcmp((const char *)desk->log[place].key.data,
                   (const char *)desk->log[later].key.data) == 0) {
            return false;
        }
    }
    return place >= compacted_count || desk->log[place].value.length >= 0;
}

void desk_check_same(const struct registry_table *left, const struct registry_table *right)
{
    struct buf *bufs[] = {registry_snapshot_write(left), registry_snapshot_write(right)};
    assert_int_equal(bufs[0]->length_bytes, bufs[1]->length_bytes);
    assert_true(memcmp(bufs[0]->data, bufs[1]->data, bufs[0]->length_bytes) == 0);
    buf_release(bufs[0]);
    buf_release(bufs[1]);
}

void desk_check_replicas(const struct desk *desk, uint32_t compacted_count)
{
    struct registry_table *replica = registry_table_new(SIZE_MAX);
    for (uint32_t i = 0; i < desk->log_count; i++) {
        if (desk_keeps(desk, i, compacted_count)) {
            desk_apply(replica, (const char *)desk->log[i].key.data,
                       (const char *)desk->log[i].value.data);
        }
    }
    desk_check_same(desk->table, replica);
    struct buf *snapshot = registry_snapshot_write(desk->table);
    assert_true(registry_snapshot_restore(replica, snapshot->data, snapshot->length_bytes));
    desk_check_same(desk->table, replica);
    buf_release(snapshot);
    registry_table_free(replica);
}
