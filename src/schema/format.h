/* SPDX-License-Identifier: Apache-2.0
 *
 * format.h -- the functions that each format provides to schema.c.
 *
 * schema.c has checked the sizes of texts, records and lists of references, and has zeroed *error
 * and *reasons.  Afterwards it makes all messages safe to print.  A format checks nesting and
 * steps.  This header needs no symbol of the program, so a shared object in C++ can include it.
 *
 * Locality: any thread; several threads may use one parsed schema at once.
 */
#ifndef SCHEMA_FORMAT_H
#define SCHEMA_FORMAT_H

#include "schema/schema.h"

#include <stdarg.h>
#include <stdio.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Each function does what schema.h says of its namesake, on the format's own object. */
struct schema_format {
    void *(*parse)(struct schema_text text, const struct schema_text *references,
                   size_t reference_count, struct schema_error *error);
    void (*release)(void *parsed);
    struct schema_bytes (*print)(const void *parsed, enum schema_form form);
    /* Adds no reason when the two are compatible. */
    void (*reads)(const void *reader, const void *writer, struct schema_reasons *reasons);
    bool (*decode)(const void *parsed, const uint8_t *payload, size_t length,
                   struct schema_bytes *json, struct schema_error *error);
    bool (*encode)(const void *parsed, const char *message, const char *json, size_t length,
                   struct schema_bytes *payload, struct schema_error *error);
    /* Frees a result of print, decode or encode.  NULL: these use base/memory.h. */
    void (*release_bytes)(struct schema_bytes bytes);
    /* May be NULL.  The result has an empty message when there is no warning. */
    const struct schema_error *(*warning)(const void *parsed);
    /* Both may be NULL. */
    bool (*decode_readable)(const void *parsed, const uint8_t *payload, size_t length,
                            struct schema_bytes *json, struct schema_error *error);
    const char *(*message_of)(const void *parsed, const uint8_t *payload, size_t length);
};

extern const struct schema_format schema_avro_format;
extern const struct schema_format schema_json_format;

void json_schema_reads_leniently(const void *reader, const void *writer,
                                 struct schema_reasons *reasons);

/* Provides a format that is not linked into the program.  Until then, schema_parse() refuses the
 * type.  The table must stay valid. */
void schema_format_install(enum schema_type type, const struct schema_format *format);

/* Writes the message, unless *error has one already.  Returns false. */
__attribute__((format(printf, 2, 3))) static inline bool schema_fail(struct schema_error *error,
                                                                     const char *format, ...)
{
    if (error->message[0] == '\0') {
        va_list arguments;
        va_start(arguments, format);
        (void)vsnprintf(error->message, sizeof error->message, format, arguments);
        va_end(arguments);
    }
    return false;
}

/* Fails with "<what> exceeds the limit of <limit>", and sets too_large. */
static inline bool schema_fail_limit(struct schema_error *error, const char *what, size_t limit)
{
    error->too_large = true;
    return schema_fail(error, "%s exceeds the limit of %zu", what, limit);
}

__attribute__((format(printf, 2, 3))) static inline void
schema_reason_add(struct schema_reasons *reasons, const char *format, ...)
{
    if (reasons->count < SCHEMA_REASONS_MAX) {
        va_list arguments;
        va_start(arguments, format);
        (void)vsnprintf(reasons->messages[reasons->count++], SCHEMA_MESSAGE_BYTES, format,
                        arguments);
        va_end(arguments);
    }
}

#ifdef __cplusplus
}
#endif

#endif
