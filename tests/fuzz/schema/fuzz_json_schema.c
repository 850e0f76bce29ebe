/* SPDX-License-Identifier: Apache-2.0
 *
 * fuzz_json_schema.c -- JSON Schema.  The input has three lines: a writer's schema, a reader's,
 * which may refer to the first as "w", and a record.
 *
 * A printed schema must parse and print as the same text.  A record that is valid for the writer
 * must be valid for a reader that was found compatible.
 */
#define _GNU_SOURCE
#include "base/assert.h"
#include "base/memory.h"
#include "fuzz/fuzz.h"
#include "schema/schema.h"

#include <string.h>

static struct schema_text take_line(const char **at, const char *end)
{
    const char *stop = *at < end ? memchr(*at, '\n', (size_t)(end - *at)) : NULL;
    struct schema_text line = {NULL, *at, (size_t)((stop != NULL ? stop : end) - *at)};
    *at = stop != NULL ? stop + 1 : end;
    return line;
}

static void check_printing(const struct schema *schema, enum schema_form form)
{
    struct schema_error error;
    struct schema_bytes text = schema_print(schema, form);
    struct schema *again = schema_parse(
        SCHEMA_JSON, (struct schema_text){NULL, text.data, text.length}, NULL, 0, &error);
    ensure(again != NULL || form == SCHEMA_NORMALIZED); /* the last of two equal ids counts */
    if (again != NULL) {
        struct schema_bytes second = schema_print(again, form);
        ensure(strcmp(text.data, second.data) == 0);
        memory_free(second.data);
    }
    memory_free(text.data);
    schema_free(again);
}

/* Returns false also when a limit has prevented the answer, and then sets *is_open. */
static bool is_valid(const struct schema *schema, struct schema_text record, bool *is_open)
{
    struct schema_error error;
    struct schema_bytes payload;
    bool is_encoded = schema_encode(schema, NULL, record.text, record.length, &payload, &error);
    memory_free(is_encoded ? payload.data : NULL);
    *is_open = *is_open || error.too_large;
    return is_encoded;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t length)
{
    /* A default excuses a required property, and the others may leave a validation undecided. */
    static const char *const excuses[] = {"default", "pattern", "uneval", "Ref", "\\u"};
    const char *at = length > 0 ? (const char *)data : "";
    const char *end = at + length;
    bool is_open = false;
    for (size_t i = 0; i < sizeof excuses / sizeof *excuses; i++) {
        is_open = is_open || memmem(at, length, excuses[i], strlen(excuses[i])) != NULL;
    }
    struct schema_error error;
    struct schema_text first = take_line(&at, end);
    struct schema *writer = schema_parse(SCHEMA_JSON, first, NULL, 0, &error);
    if (writer == NULL) {
        return 0;
    }
    check_printing(writer, SCHEMA_PLAIN);
    check_printing(writer, SCHEMA_NORMALIZED);
    first.name = "w";
    struct schema *reader = schema_parse(SCHEMA_JSON, take_line(&at, end), &first, 1, &error);
    struct schema_text record = take_line(&at, end);
    struct schema_reasons reasons;
    bool is_written = is_valid(writer, record, &is_open);
    if (reader != NULL && schema_reads(reader, writer, &reasons) && is_written) {
        bool is_read = is_valid(reader, record, &is_open);
        ensure(is_read || is_open);
    }
    schema_free(reader);
    schema_free(writer);
    return 0;
}
