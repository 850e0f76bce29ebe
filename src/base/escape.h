/* SPDX-License-Identifier: Apache-2.0
 *
 * escape.h -- decides which characters of foreign text may reach a log or a terminal.
 *
 * Valid UTF-8 is plain, except for control characters, the separators of lines and paragraphs, and
 * the characters that override the direction of the text behind them.
 *
 * Locality: any thread.
 */
#ifndef BASE_ESCAPE_H
#define BASE_ESCAPE_H

#include <stddef.h>

#define ESCAPE_BYTES_MAX 4 /* of one escaped byte, and of one plain character */

/* Returns the length of the text's first character in bytes, or 0 when the first byte must be
 * escaped.  length: above 0. */
size_t escape_plain_bytes(const void *text, size_t length);

/* Writes the byte as \n or \x1b, without a final 0.  Returns the length. */
size_t escape_byte(char escaped[ESCAPE_BYTES_MAX], unsigned char byte);

/* Writes a question mark over each byte that is no part of a character, as after a cut inside one.
 * The text is then valid UTF-8, as strings of the protocol must be. */
void escape_mend_utf8(char *text, size_t length);

#endif
