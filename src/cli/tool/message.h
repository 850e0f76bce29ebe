/* SPDX-License-Identifier: Apache-2.0
 *
 * message.h -- a record as the tool prints and sends it, and its bytes as text.
 */
#ifndef CLI_TOOL_MESSAGE_H
#define CLI_TOOL_MESSAGE_H

#include "base/arena.h"

#include <stdbool.h>
#include <stdint.h>

#define MESSAGE_ANY_PARTITION (-1)
#define MESSAGE_NOW INT64_MIN

struct message_bytes {
    const char *data; /* NULL: null, which differs from no bytes */
    size_t length;
};

struct message_header {
    struct message_bytes key;
    struct message_bytes value;
};

/* The origin of a key or value that has been decoded to JSON. */
struct message_schema {
    const char *id;      /* as JSON: a number, or a GUID in quotes; NULL: not decoded */
    const char *message; /* of Protobuf; NULL: the first */
    const char *guid;    /* of the schema with that number; NULL: unknown */
};

/* Borrows all that it points to. */
struct message {
    const char *topic;
    int32_t partition;
    int64_t offset;
    int64_t timestamp_ms; /* -1: the record has none */
    struct message_bytes key;
    struct message_bytes value;
    struct message_header *headers;
    size_t header_count;
    struct message_schema key_schema;
    struct message_schema value_schema;
};

enum encoding { ENCODING_TEXT, ENCODING_HEX, ENCODING_BASE64 };

/* Returns false for an unknown name.  NULL is "text". */
bool message_parse_encoding(const char *name, enum encoding *encoding);
/* Both may give memory of the arena, and leave null as it is.  Decoding returns false for malformed
 * text. */
struct message_bytes message_encode(struct message_bytes bytes, enum encoding encoding,
                                    struct arena *arena);
bool message_decode(struct message_bytes *bytes, enum encoding encoding, struct arena *arena);
/* Returns the next byte of a text, and passes it.  Knows \n, \r, \t, \0, \\ and \xHH. */
char message_unescape(const char **text);

/* Prepares an arena for the parts of one message at a time; the size of the message limits it. */
void message_arena_init(struct arena *arena);

#endif
