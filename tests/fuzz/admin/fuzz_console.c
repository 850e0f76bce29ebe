/* SPDX-License-Identifier: Apache-2.0
 *
 * fuzz_console.c -- all that the console's routes parse themselves.
 *
 * Input: bytes, read as record batches, as a header, and as parameters (name, 0, value, 0, ...).
 */
#include "admin/api/record_query.h"
#include "admin/api/record_range.h"
#include "admin/guard/console_rules.h"
#include "base/assert.h"
#include "base/memory.h"
#include "fuzz/fuzz.h"

#include <string.h>

static const char *find(const void *context, const char *name)
{
    for (const char *each = context; *each != '\0'; each += strlen(each) + 1) {
        if (strcmp(each, name) == 0) {
            return each + strlen(each) + 1;
        }
    }
    return NULL;
}

static void take_batches(struct wire_bytes bytes, struct record_filter filter)
{
    struct record_budget budget = {10, 16, 1 << 20, 1 << 20, 1 << 20, filter, NULL};
    struct record_range range = {.to = 100, .records = json_array()};
    struct fetch_response_aborted_transaction aborted[] = {{1, 5}, {0, 0}, {1, 2}};
    record_range_take(&range, &budget, (struct record_batches){bytes, false, aborted, 3});
    ensure(range.next >= 0 && range.next <= range.to && json_array_size(range.records) <= 10);
    ensure(json_dumpb(range.records, NULL, 0, 0) > 0);
    json_decref(range.records);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t length)
{
    const struct wire_bytes bytes = {data, (int32_t)length};
    take_batches(bytes, (struct record_filter){0});
    take_batches(bytes, (struct record_filter){.key = ""});
    take_batches(bytes, (struct record_filter){.contains = "a", .header = "a=b"});

    char *text = memory_allocate_zeroed(length + 2);
    memcpy(text, data, length);
    struct record_query query;
    if (record_query_read(&query, find, text) == NULL) {
        ensure(query.partition_count >= 1 && query.partition_count <= RECORD_QUERY_PARTITIONS_MAX);
        ensure(query.limit >= 1 && query.limit * query.shown_bytes <= 1 << 20);
    }
    static const struct broker_config config = {.console_open_changes = true};
    struct sender sender = {.host = text, .content_type = text};
    ensure(console_refuses_messages(&config, &sender) != NULL); /* no header makes a sender local */
    ensure(console_refuses_change(&config, &sender, true) != NULL);
    memory_free(text);
    return 0;
}
