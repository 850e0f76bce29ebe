/* SPDX-License-Identifier: Apache-2.0
 *
 * schema.h -- schemas of Avro, JSON Schema and Protobuf behind one interface: parsing, printing,
 * compatibility, and records to and from JSON.
 *
 * Every call has limits of time and memory, and refuses what it does not understand.  No call
 * fetches a reference.  Errors and reasons are valid UTF-8 without control characters; they quote
 * users' text, so a page must still treat them as text.
 *
 * Locality: any thread but a shard, because a call may take tenths of a second.  A parsed schema
 * never changes, and threads may share it.
 */
#ifndef SCHEMA_SCHEMA_H
#define SCHEMA_SCHEMA_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

enum {
    SCHEMA_TEXT_BYTES_MAX = 1 << 20,    /* of one text */
    SCHEMA_TOTAL_BYTES_MAX = 4 << 20,   /* of a text and its references */
    SCHEMA_NESTING_MAX = 64,            /* of Protobuf, and of a chain of $refs */
    SCHEMA_JSON_NESTING_MAX = 256,      /* of schemas and records in Avro and JSON */
    SCHEMA_REFERENCES_MAX = 100,        /* direct and indirect ones */
    SCHEMA_STEPS_MAX = 2000000,         /* of one comparison */
    SCHEMA_RECORD_BYTES_MAX = 16 << 20, /* of a record, as payload and as JSON */
    SCHEMA_REASONS_MAX = 10,
    SCHEMA_MESSAGE_BYTES = 400, /* with the final 0 */
};

enum schema_type { SCHEMA_AVRO, SCHEMA_JSON, SCHEMA_PROTOBUF, SCHEMA_TYPE_COUNT };

enum schema_form {
    SCHEMA_PLAIN,      /* the text that a registry stores */
    SCHEMA_NORMALIZED, /* the same under normalize=true */
    SCHEMA_SERIALIZED, /* Protobuf: a FileDescriptorProto in base64; others: as SCHEMA_PLAIN */
    SCHEMA_RESOLVED,   /* Avro: with the types of references written out; others: as SCHEMA_PLAIN */
    /* Replaces SCHEMA_NORMALIZED for the schema of a request with normalize=true in its query, but
     * not for a stored schema or a config.  A Java client that asks so leaves the map entries of
     * its Protobuf text out of the message indexes. */
    SCHEMA_NORMALIZED_BY_CLIENT,
    /* Only for Protobuf: the texts that earlier releases stored, with map<,> in the place of each
     * map entry.  The records of exactly such a text count the entries in their message indexes. */
    SCHEMA_FORMER,
    SCHEMA_FORMER_NORMALIZED,
    /* Only for Protobuf: the texts for a client whose message indexes count all map entries, or
     * none, in whichever form it sends them. */
    SCHEMA_COUNTED,
    SCHEMA_COUNTED_NORMALIZED,
    SCHEMA_UNCOUNTED,
    SCHEMA_UNCOUNTED_NORMALIZED,
    /* Only for Protobuf: a text that is equal for schemas that only count differently. */
    SCHEMA_WITHOUT_PLACEHOLDERS,
    SCHEMA_WITHOUT_PLACEHOLDERS_NORMALIZED,
};

struct schema_text {
    const char *name; /* of a reference: the type, $ref or import that it satisfies; else NULL */
    const char *text; /* needs no final 0 */
    size_t length;
};

/* The result of a call.  The caller frees data with memory_free(). */
struct schema_bytes {
    char *data; /* a 0 follows the last byte */
    size_t length;
};

struct schema_error {
    bool too_large; /* a limit was met; otherwise the input is wrong */
    char message[SCHEMA_MESSAGE_BYTES];
};

/* Each reason names a place and the rule that it breaks.  Further reasons are dropped. */
struct schema_reasons {
    size_t count;
    char messages[SCHEMA_REASONS_MAX][SCHEMA_MESSAGE_BYTES];
};

struct schema;

/* Returns "AVRO", "JSON" or "PROTOBUF". */
const char *schema_type_name(enum schema_type type);
/* Returns false when the name is none of these three. */
bool schema_type_from_name(const char *name, enum schema_type *type);

/* Parses a text.  references: all that the text needs, indirect ones too, each once and behind
 * those that it needs itself.  The schema keeps no pointer to an argument.  Returns NULL and fills
 * *error when a text is invalid or beyond a limit. */
struct schema *schema_parse(enum schema_type type, struct schema_text text,
                            const struct schema_text *references, size_t reference_count,
                            struct schema_error *error);
/* Accepts NULL. */
void schema_free(struct schema *schema);
enum schema_type schema_type_of(const struct schema *schema);
/* Returns true and fills *warning when the text has a mistake that other registries let pass.  Such
 * a schema can be imported and used, but should not be registered. */
bool schema_warns(const struct schema *schema, struct schema_error *warning);

/* Prints the schema without its references.  Equal forms mean the same schema. */
struct schema_bytes schema_print(const struct schema *schema, enum schema_form form);

/* Returns whether the reader can read all that the writer can write.  Otherwise *reasons has at
 * least one reason.  Different types, and a comparison beyond SCHEMA_STEPS_MAX, are incompatible.
 */
bool schema_reads(const struct schema *reader, const struct schema *writer,
                  struct schema_reasons *reasons);
/* Does the same under compatibilityPolicy LENIENT, which differs only for JSON Schema: a writer
 * sends only properties that it describes, a reader skips others, and oneOf counts as anyOf. */
bool schema_reads_leniently(const struct schema *reader, const struct schema *writer,
                            struct schema_reasons *reasons);

/* Converts a payload to one line of JSON.  The payload is what follows the schema's id in a key or
 * value; for Protobuf it begins with the message indexes.  Returns false and fills *error when the
 * payload does not fit the schema. */
bool schema_decode(const struct schema *schema, const void *payload, size_t length,
                   struct schema_bytes *json, struct schema_error *error);
/* Does the same, with Avro's decimals as numbers, and its dates, times and UUIDs as text. */
bool schema_decode_readable(const struct schema *schema, const void *payload, size_t length,
                            struct schema_bytes *json, struct schema_error *error);
/* Returns the name of a payload's Protobuf message, which the schema owns, or NULL for the first.
 */
const char *schema_message_of(const struct schema *schema, const void *payload, size_t length);
/* Converts either JSON back.  message: the name of a Protobuf message, or NULL for the first. */
bool schema_encode(const struct schema *schema, const char *message, const char *json,
                   size_t length, struct schema_bytes *payload, struct schema_error *error);

#ifdef __cplusplus
}
#endif

#endif
