/* SPDX-License-Identifier: Apache-2.0
 *
 * schema_codec.h -- converts keys and values between JSON and the wire format of Confluent's
 * serializers, with the schemas of a registry.
 *
 * A key or value begins with a schema's id: byte 0 and 4 bytes, or byte 1 and a GUID of 16 bytes.
 * The id may stand in the header __key_schema_id or __value_schema_id instead.
 *
 * Locality: main thread; blocks.
 */
#ifndef CLI_CLIENT_SCHEMA_CODEC_H
#define CLI_CLIENT_SCHEMA_CODEC_H

#include "base/map.h"
#include "cli/client/registry_http.h"
#include "cli/tool/message.h"
#include "schema/schema.h"

#define SCHEMA_ID_BYTES 48

enum schema_part { SCHEMA_KEY, SCHEMA_VALUE, SCHEMA_PARTS };

/* Begins as {0}.  The caller opens the registry. */
struct schema_codec {
    struct registry_http registry;
    struct map readers; /* by the bytes of an id */
    struct schema_writer {
        struct schema *schema; /* NULL: the part is sent as it is */
        const char *message;
        uint32_t id;
    } writers[SCHEMA_PARTS];
    bool is_readable;        /* decodes logical types too */
    long long failure_count; /* of parts that have an id but were not decoded */
    char problem[SCHEMA_MESSAGE_BYTES + 100];
};

void schema_codec_free(struct schema_codec *codec);

/* Replaces a part of a message by JSON in the arena, and writes the schema's id or GUID as JSON.  A
 * part without an id stays as it is.  So does one that cannot be decoded; it is counted, and
 * reported once for each id.  Returns false after a message when the registry fails. */
bool schema_codec_decode(struct schema_codec *codec, struct message *message, enum schema_part part,
                         char id[SCHEMA_ID_BYTES], struct arena *arena);

/* Chooses the schema in which a part is written: SUBJECT, SUBJECT:VERSION or an id.  message: of
 * Protobuf, or NULL.  Returns false after a message. */
bool schema_codec_choose(struct schema_codec *codec, enum schema_part part, const char *name,
                         const char *message);
/* Replaces the JSON of the chosen parts by bytes in the arena.  A decoded part without a choice
 * returns to its own schema.  Returns NULL, or what does not fit. */
const char *schema_codec_encode(struct schema_codec *codec, struct message *message,
                                struct arena *arena);

#endif
