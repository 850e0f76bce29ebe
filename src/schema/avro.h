/* SPDX-License-Identifier: Apache-2.0
 *
 * avro.h -- a parsed Avro schema, for the files that print it, compare it and convert its records.
 *
 * Locality: any thread; nothing changes after the parse.
 */
#ifndef SCHEMA_AVRO_H
#define SCHEMA_AVRO_H

#include "base/map.h"
#include "base/uuid.h"
#include "schema/format.h"
#include "schema/json_text.h"

enum { AVRO_NAME_BYTES_MAX = 512 }; /* with the namespace */
enum { AVRO_DECIMAL_BYTES_MAX = 128 };

enum avro_kind {
    AVRO_NULL,
    AVRO_BOOLEAN,
    AVRO_INT, /* the four numbers stand in the order of their promotion */
    AVRO_LONG,
    AVRO_FLOAT,
    AVRO_DOUBLE,
    AVRO_BYTES,
    AVRO_STRING, /* the last primitive */
    AVRO_ARRAY,
    AVRO_MAP,
    AVRO_UNION,
    AVRO_RECORD, /* the first kind with a name */
    AVRO_ENUM,
    AVRO_FIXED,
    AVRO_KIND_COUNT,
};

enum avro_meaning {
    AVRO_PLAIN,
    AVRO_DECIMAL,
    AVRO_UUID,
    AVRO_DATE,
    AVRO_TIME,
    AVRO_TIMESTAMP,
    AVRO_LOCAL_TIMESTAMP,
};

struct avro_logical {
    enum avro_meaning meaning;
    const char *name;
    int64_t scale;     /* digits behind the point, of a decimal or a second */
    int64_t precision; /* of a decimal */
};

/* A field of a record, a symbol of an enum, or a branch of a union. */
struct avro_member {
    const char *name;
    const struct avro_type *type; /* NULL for a symbol */
    const json_t *source;
    const json_t *default_value; /* NULL: none, or one that does not fit the type */
    const char *order;           /* NULL: ascending */
    json_t *aliases;             /* the keys of an object; NULL: none */
};

struct avro_type {
    enum avro_kind kind;
    bool is_complete;       /* of a named type: its definition has ended */
    bool is_from_reference; /* defined in another text */
    uint32_t number;        /* unique in its schema */
    char *name;             /* the full name, or the name of the kind */
    const char *short_name;
    size_t namespace_length; /* of the beginning of name; 0: no namespace */
    const json_t *source;
    json_t *aliases;               /* full names, as the keys of an object; NULL: none */
    const struct avro_type *items; /* of an array or a map */
    size_t size_bytes;             /* of a fixed */
    const char *default_symbol;    /* NULL: none */
    struct avro_member *members;
    size_t member_count;
    struct map members_by_name;
    struct avro_logical logical;
};

struct avro_schema {
    const struct avro_type *root;
    json_t *sources;
    struct avro_type **types;
    uint32_t type_count;
    uint32_t type_capacity;
    struct schema_error warning;
};

/* Floats and doubles are copied as they lie in memory. */
_Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "Avro's numbers are little-endian");

extern const char *const avro_kind_names[AVRO_KIND_COUNT];

/* Returns NULL when the type has no such member. */
const struct avro_member *avro_member_named(const struct avro_type *type, const char *name);
/* Returns NULL unless the value is a string without the character 0. */
const char *avro_text(const json_t *value);
/* Reads a number, or a string that holds a number, NaN, Infinity or -Infinity. */
bool avro_real(const json_t *value, double *real);
/* Returns whether the value is an integer in the range of the kind. */
bool avro_is_integer(const json_t *value, enum avro_kind kind);

static inline bool avro_is_real(const struct avro_type *type)
{
    return type->kind == AVRO_FLOAT || type->kind == AVRO_DOUBLE;
}

/* Returns false and fills *error when a conversion has reached a limit. */
static inline bool avro_record_fits(size_t steps, int depth, struct schema_error *error)
{
    return (steps <= SCHEMA_STEPS_MAX ||
            schema_fail_limit(error, "the number of steps for the record", SCHEMA_STEPS_MAX)) &&
           (depth < SCHEMA_JSON_NESTING_MAX ||
            schema_fail_limit(error, "the nesting of the record", SCHEMA_JSON_NESTING_MAX));
}

struct avro_logical avro_logical_of(enum avro_kind kind, const json_t *source);
/* Both append the readable form of a logical type, or return false when the value has none. */
bool avro_show_bytes(const struct avro_logical *logical, const uint8_t *bytes, size_t length,
                     struct schema_output *output);
bool avro_show_time(const struct avro_logical *logical, int64_t number,
                    struct schema_output *output);
/* Reads an int or a long from a value of json_exact.h: a whole number, or the text of a time. */
bool avro_integer_read(const struct avro_type *type, const json_t *value, int64_t *number);
/* Returns false for a text of another form. */
bool avro_uuid_read(const char *text, size_t length, struct uuid *uuid);
/* Converts the spelling of a number.  Returns the count of bytes, or 0 when it does not fit. */
size_t avro_decimal_read(const struct avro_type *type, const char *number,
                         uint8_t bytes[AVRO_DECIMAL_BYTES_MAX]);
bool avro_decimal_fits(const struct avro_type *type, const uint8_t *bytes, size_t length);
/* The bytes of 0.53 are the character 5.  Such bytes are written as escapes, which tells them
 * from an amount in quotes, such as "5", "1,50" or "N/A". */
bool avro_looks_like_text(const uint8_t *bytes, size_t length);
bool avro_looks_like_number(const char *text, size_t length);

/* The functions of struct schema_format. */
struct schema_bytes avro_print(const void *parsed, enum schema_form form);
void avro_reads(const void *reader, const void *writer, struct schema_reasons *reasons);
bool avro_decode(const void *parsed, const uint8_t *payload, size_t length,
                 struct schema_bytes *json, struct schema_error *error);
bool avro_decode_readable(const void *parsed, const uint8_t *payload, size_t length,
                          struct schema_bytes *json, struct schema_error *error);
bool avro_encode(const void *parsed, const char *message, const char *json, size_t length,
                 struct schema_bytes *payload, struct schema_error *error);

#endif
