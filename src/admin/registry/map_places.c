/* SPDX-License-Identifier: Apache-2.0
 *
 * map_places.c -- see map_places.h.
 */
#include "admin/registry/map_places.h"

#include "base/crc32c.h"
#include "base/map.h"
#include "base/memory.h"
#include "base/text.h"

#include <ctype.h>

#define OPENING "message "
#define ENTRY "Entry"

static const char *after_indent(const char *line)
{
    return line + strspn(line, " \t");
}

static const char *next_line(const char *line)
{
    line += strcspn(line, "\n");
    return *line != '\0' ? line + 1 : line;
}

static size_t name_length(const char *name)
{
    size_t length = 0;
    while (isalnum((unsigned char)name[length]) || name[length] == '_') {
        length++;
    }
    return length;
}

/* Returns the length of Labels in LabelsEntry_, and 0 for the name of no placeholder. */
static size_t stem_length(const char *name)
{
    size_t whole = name_length(name);
    size_t length = whole;
    while (length > 0 && name[length - 1] == '_') {
        length--;
    }
    bool fits = length < whole && length > strlen(ENTRY) &&
                text_begins_with(name + length - strlen(ENTRY), ENTRY);
    return fits ? length - strlen(ENTRY) : 0;
}

/* Returns the same key for a field's name and for its camel case. */
static uint64_t key_of(const char *name, size_t length)
{
    uint32_t key = 0;
    for (size_t i = 0; i < length; i++) {
        char letter = (char)tolower((unsigned char)name[i]);
        key = letter != '_' ? crc32c(key, &letter, 1) : key;
    }
    return key;
}

static char *copy_part(char *out, const char *from, const char *to)
{
    memmove(out, from, (size_t)(to - from));
    return out + (to - from);
}

char *map_places_to_comments(const char *text)
{
    char *result = memory_allocate(2 * strlen(text) + 1); /* a comment is not twice as long */
    char *out = result;
    for (const char *line = text; *line != '\0'; line = next_line(line)) {
        const char *words = after_indent(line);
        if (words > line && text_begins_with(words, OPENING) &&
            stem_length(words + strlen(OPENING)) > 0 && *after_indent(next_line(line)) == '}') {
            const char *name = words + strlen(OPENING);
            out = stpcpy(copy_part(out, line, words), MAP_PLACE_COMMENT);
            out = stpcpy(copy_part(out, name, name + name_length(name)), "\n");
            line = next_line(line);
        } else {
            out = copy_part(out, line, next_line(line));
        }
    }
    *out = '\0';
    return result;
}

char *map_places_to_messages(const char *text)
{
    char *result = memory_allocate(strlen(text) + 1); /* a message is shorter than its comment */
    char *out = result;
    struct map maps;
    map_init(&maps);
    for (const char *at = text; (at = strchr(at, '>')) != NULL;) {
        at = after_indent(at + 1);
        map_put(&maps, key_of(at, name_length(at)), result);
    }
    for (const char *line = text; *line != '\0'; line = next_line(line)) {
        const char *words = after_indent(line);
        const char *name =
            text_begins_with(words, MAP_PLACE_COMMENT) ? words + strlen(MAP_PLACE_COMMENT) : "";
        if (stem_length(name) > 0 && map_get(&maps, key_of(name, stem_length(name))) != NULL) {
            out = stpcpy(copy_part(stpcpy(out, OPENING), name, name + name_length(name)), " {}\n");
        } else {
            out = copy_part(out, line, next_line(line));
        }
    }
    *out = '\0';
    map_free(&maps);
    return result;
}

char *map_places_strip(const char *text, size_t length)
{
    char *result = memory_allocate(length + 1);
    *copy_part(result, text, text + length) = '\0';
    char *out = result;
    for (const char *line = result; *line != '\0';) {
        const char *end = next_line(line);
        if (!text_begins_with(after_indent(line), MAP_PLACE_COMMENT)) {
            out = copy_part(out, line, end);
        }
        line = end;
    }
    *out = '\0';
    return result;
}
