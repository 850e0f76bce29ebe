/* SPDX-License-Identifier: Apache-2.0
 *
 * message_json.h -- a record as one line of JSON, and back, without loss.
 *
 * The fields are partition, offset, key, value, topic, timestamp and headers: [{key, value}].  JSON
 * holds only text, so other bytes stand in key_base64 or value_base64.
 */
#ifndef CLI_TOOL_MESSAGE_JSON_H
#define CLI_TOOL_MESSAGE_JSON_H

#include "cli/tool/line_reader.h"
#include "cli/tool/message.h"

#include <jansson.h>

#define MESSAGE_ERROR_BYTES 256

/* The caller releases the result.  The arena is for temporary memory. */
json_t *message_to_json(const struct message *message, struct arena *arena);
/* Reads an object, in which only the value is required.  Key and value may be objects or arrays.
 * The message borrows from the arena.  Returns false with an error. */
bool message_from_json(struct message *message, struct line line, struct arena *arena,
                       char error[MESSAGE_ERROR_BYTES]);
/* Returns whether a text looks like one of message_to_json(), even a damaged one, or one without
 * partition and offset. */
bool message_json_is_exported(struct line line);
/* Returns whether a record comes from a release that wrote no timestamp, and a placeholder alone
 * for bytes that are not UTF-8. */
bool message_json_lacks_bytes(const struct message *message);

#endif
