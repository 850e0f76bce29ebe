/* SPDX-License-Identifier: Apache-2.0
 *
 * token_list.h -- secret tokens from a file: one on each line, beside empty lines and comments that
 * begin with #.  The list keeps only their hashes.
 *
 * Locality: any thread.
 */
#ifndef AUTH_TOKEN_LIST_H
#define AUTH_TOKEN_LIST_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define TOKEN_LIST_COUNT_MAX 64
#define TOKEN_LIST_TOKEN_BYTES_MIN 24
#define TOKEN_LIST_HASH_BYTES 32

struct token_list {
    size_t count;
    uint8_t hashes[TOKEN_LIST_COUNT_MAX][TOKEN_LIST_HASH_BYTES];
};

/* Returns false, with an empty list, when a line is wrong.  error names the line's number, never
 * its text. */
bool token_list_parse(struct token_list *list, const char *text, size_t length, char *error,
                      size_t error_size);
/* Compares in a time that tells nothing about the listed tokens. */
bool token_list_holds(const struct token_list *list, const char *token, size_t length);

/* Returns true when the text has only the characters of a bearer token (RFC 6750). */
bool token_is_well_formed(const char *token, size_t length);

#endif
