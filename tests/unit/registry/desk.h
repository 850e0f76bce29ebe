/* SPDX-License-Identifier: Apache-2.0
 *
 * desk.h -- a registry's leader for tests: commits every batch at once, and keeps the records.
 */
#ifndef TESTS_UNIT_REGISTRY_DESK_H
#define TESTS_UNIT_REGISTRY_DESK_H

#include "registry/table.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

typedef struct call_registry_request request;

struct desk {
    struct registry_table *table;
    struct call_registry_response response; /* the last one */
    struct buf *body;
    struct arena arena;
    struct call_registry_request_record *log; /* each key and value ends with a zero */
    uint32_t log_count;
    uint32_t log_capacity;
    uint32_t batches;
};

#define S(text) wire_string_from(text)
#define ASK(desk, name, ...) desk_ask(desk, (request){.action = REGISTRY_##name, __VA_ARGS__})

void desk_init(struct desk *desk, size_t bytes_max);
void desk_free(struct desk *desk);
/* Returns the code of the response. */
int desk_ask(struct desk *desk, request asked);
struct call_registry_request_content desk_avro(const char *text);
/* Reads the subject's stamp, and registers with it. */
int desk_register(struct desk *desk, const char *subject,
                  struct call_registry_request_content schema);
/* value NULL: a tombstone. */
void desk_apply(struct registry_table *table, const char *key, const char *value);
/* Returns true unless compaction of the log's first records removes the record at this place. */
bool desk_keeps(const struct desk *desk, uint32_t place, uint32_t compacted_count);
/* Asserts that the snapshot, and the log after such a compaction, give the same table again. */
void desk_check_replicas(const struct desk *desk, uint32_t compacted_count);
void desk_check_same(const struct registry_table *left, const struct registry_table *right);

#endif
