/* SPDX-License-Identifier: Apache-2.0
 *
 * text.c -- byte strings that a group owns, and their copies in responses.
 *
 * Locality: plain data.
 */
#include "base/assert.h"
#include "base/memory.h"
#include "consumer/consumer_private.h"

#include <string.h>

struct consumer_text consumer_text_copy(const void *data, int32_t length)
{
    require(length >= -1 && (data != NULL || length <= 0));
    struct consumer_text text = {NULL, length};
    if (length > 0) {
        text.data = memory_allocate((size_t)length);
        memcpy(text.data, data, (size_t)length);
    }
    return text;
}

struct consumer_text consumer_text_of(struct wire_string string)
{
    return consumer_text_copy(string.data, string.length);
}

void consumer_text_free(struct consumer_text *text)
{
    memory_free(text->data);
    *text = (struct consumer_text){NULL, -1};
}

void consumer_text_set(struct consumer_text *text, const void *data, int32_t length)
{
    struct consumer_text copy = consumer_text_copy(data, length);
    consumer_text_free(text);
    *text = copy;
}

bool consumer_text_equal(const struct consumer_text *text, const void *data, int32_t length)
{
    return text->length >= 0 && text->length == length &&
           (length == 0 || memcmp(text->data, data, (size_t)length) == 0);
}

static const void *copy_into(struct arena *arena, struct wire_string string)
{
    void *copy = arena_allocate(arena, (size_t)string.length);
    if (copy != NULL && string.length > 0) {
        memcpy(copy, string.data, (size_t)string.length);
    }
    return copy;
}

struct wire_string consumer_text_export(struct arena *arena, const struct consumer_text *text)
{
    struct wire_string copy;
    (void)consumer_string_export(arena, consumer_text_view(text), &copy);
    return copy;
}

struct wire_bytes consumer_text_export_bytes(struct arena *arena, const struct consumer_text *text)
{
    const uint8_t *copy = text->length >= 0 ? copy_into(arena, consumer_text_view(text)) : NULL;
    return (struct wire_bytes){copy, copy != NULL ? text->length : -1};
}

bool consumer_string_export(struct arena *arena, struct wire_string string,
                            struct wire_string *copy)
{
    const char *data = string.length >= 0 ? copy_into(arena, string) : NULL;
    *copy = (struct wire_string){data, data != NULL ? string.length : -1};
    return copy->length == string.length;
}
