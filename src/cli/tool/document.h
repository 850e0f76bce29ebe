/* SPDX-License-Identifier: Apache-2.0
 *
 * document.h -- reads the JSON documents from which commands print their lines and tables.
 *
 * Every function takes NULL, or a value of another type, as an empty object or array.
 *
 * Locality: main thread.
 */
#ifndef CLI_TOOL_DOCUMENT_H
#define CLI_TOOL_DOCUMENT_H

#include <jansson.h>
#include <stdbool.h>

/* Declares item, and runs the following block for each item of an array. */
/* NOLINTBEGIN(bugprone-macro-parentheses): item is the name in a declaration. */
#define FOR_EACH_ITEM(item, array)                                                                 \
    for (json_t * item, *item##_once = json_null(); item##_once != NULL; item##_once = NULL)       \
        for (size_t item##_index = 0; (item = json_array_get(array, item##_index)) != NULL;        \
             item##_index++)
/* NOLINTEND(bugprone-macro-parentheses) */

/* Returns a string as tool_shown() does; "" when the member is missing. */
const char *member_text(const json_t *object, const char *key);
bool member_is(const json_t *object, const char *key, const char *text);
bool member_is_true(const json_t *object, const char *key);
/* Rounds a fraction.  Returns -1, the unknown number, for a member that is missing or null. */
long long member_number(const json_t *object, const char *key);
/* Returns a whole number, or 0 for any other member. */
long long member_or_zero(const json_t *object, const char *key);
/* Returns the length of an array. */
size_t member_length(const json_t *object, const char *key);
/* Returns an array of numbers as "1,2,3".  The text is valid until the fourth call after this one.
 */
const char *member_list(const json_t *object, const char *key);

/* Returns a new array of the rows, the heaviest first.  Rows of equal weight keep their order. */
json_t *document_sort_rows(const json_t *rows, double (*weigh)(const json_t *row));
/* Returns the values of an object as a new array, sorted by their keys. */
json_t *document_sort_values(json_t *object);

#endif
