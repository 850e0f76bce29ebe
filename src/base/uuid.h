/* SPDX-License-Identifier: Apache-2.0
 *
 * uuid.h -- 128-bit identities (topics, clusters).  The text form is Kafka's: 22 characters of
 * URL-safe base64 without padding.
 *
 * Locality: any thread.
 */
#ifndef BASE_UUID_H
#define BASE_UUID_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define UUID_TEXT_LENGTH 22
#define UUID_HEX_LENGTH 36

struct uuid {
    uint8_t bytes[16];
};

bool uuid_is_zero(const struct uuid *uuid);
bool uuid_equal(const struct uuid *left, const struct uuid *right);

/* Writes the text form and returns text, which has at least UUID_TEXT_LENGTH + 1 bytes. */
char *uuid_format(const struct uuid *uuid, char *text);

/* Returns false when the text does not have 22 characters of the alphabet. */
bool uuid_parse(struct uuid *uuid, const char *text, size_t length);

/* Do the same with the form of RFC 4122, in which the schema registry writes GUIDs. */
char *uuid_format_hex(const struct uuid *uuid, char text[UUID_HEX_LENGTH + 1]);
bool uuid_parse_hex(struct uuid *uuid, const char *text);

/* Returns a version 4 uuid made from 128 random bits.  Its text never begins with '-'. */
struct uuid uuid_from_random(uint64_t high, uint64_t low);

#endif
