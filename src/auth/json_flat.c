/* SPDX-License-Identifier: Apache-2.0
 *
 * json_flat.c -- counts the brackets of a text before jansson sees it.
 */
#include "auth/json_flat.h"

json_t *json_flat_parse(struct span text)
{
    size_t depth = 0;
    bool is_in_string = false;
    for (size_t i = 0; i < text.length && depth <= JSON_FLAT_DEPTH_MAX; i++) {
        char letter = text.data[i];
        if (letter == '"') {
            is_in_string = !is_in_string;
        } else if (is_in_string) {
            i += letter == '\\' ? 1 : 0;
        } else if (letter == '[' || letter == '{') {
            depth++;
        } else if ((letter == ']' || letter == '}') && depth > 0) {
            depth--;
        }
    }
    if (depth > 0) {
        return NULL;
    }
    return json_loadb(text.data, text.length, JSON_REJECT_DUPLICATES | JSON_DECODE_INT_AS_REAL,
                      NULL);
}
