/* SPDX-License-Identifier: Apache-2.0
 *
 * base64.h -- bytes as text (RFC 4648).  Decoding is strict: a sequence of bytes has one text.
 *
 * Locality: any thread.
 */
#ifndef AUTH_BASE64_H
#define AUTH_BASE64_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The size of the text for so many bytes, with the final 0. */
#define BASE64_TEXT_SIZE(bytes) (((bytes) + 2) / 3 * 4 + 1)

/* Writes padded text and a final 0.  text: BASE64_TEXT_SIZE(length) bytes.  Returns text. */
char *base64_encode(const uint8_t *bytes, size_t length, char *text);

/* Reads padded text.  Returns false when the text is malformed or holds more than capacity bytes.
 */
bool base64_decode(const char *text, size_t text_length, uint8_t *bytes, size_t capacity,
                   size_t *length);
/* Does the same for the alphabet of URLs, without padding. */
bool base64_decode_url(const char *text, size_t text_length, uint8_t *bytes, size_t capacity,
                       size_t *length);

#endif
