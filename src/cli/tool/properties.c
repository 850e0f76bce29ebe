/* SPDX-License-Identifier: Apache-2.0
 *
 * properties.c -- see properties.h.
 */
#include "cli/tool/properties.h"

#include "auth/secret_line.h"
#include "base/array.h"

#include <stdlib.h>
#include <string.h>

#define BLANKS " \t\f"
#define LINE_ENDS "\r\n"
#define SPACES BLANKS LINE_ENDS
#define SURROGATE_MASK 0xfc00u
#define HIGH_SURROGATE 0xd800u
#define LOW_SURROGATE 0xdc00u

static bool is_among(char character, const char *set)
{
    return character != 0 && strchr(set, character) != NULL;
}

/* Returns the character for which a backslash and this letter stand. */
static char unescaped(char letter)
{
    static const char letters[] = "tnrf";
    return (char)(is_among(letter, letters) ? "\t\n\r\f"[strchr(letters, letter) - letters]
                                            : letter);
}

/* ---- Properties ---- */

/* Joins the continued lines of one entry in place, and ends them with a 0.  Returns the rest. */
static char *cut_entry(char *in)
{
    char *out = in;
    while (*in != 0 && !is_among(*in, LINE_ENDS)) {
        if (*in != '\\') {
            *out++ = *in++;
        } else if (in[1] == 0 || is_among(in[1], LINE_ENDS)) {
            in++;
            in += *in == '\r';
            in += *in == '\n';
            in += strspn(in, BLANKS);
        } else {
            *out++ = *in++;
            *out++ = *in++;
        }
    }
    char *rest = in + (*in != 0);
    *out = 0;
    return rest;
}

/* Reads the escape of a UTF-16 code unit.  Returns 0 when there is none. */
static uint32_t take_code_unit(const char **in)
{
    char digits[5] = "";
    if (strncmp(*in, "\\u", 2) != 0 || strspn(*in + 2, "0123456789abcdefABCDEF") < 4) {
        return 0;
    }
    memcpy(digits, *in + 2, 4);
    *in += 6;
    return (uint32_t)strtoul(digits, NULL, 16);
}

/* Returns 0 for a malformed escape. */
static uint32_t take_code_point(const char **in)
{
    if (**in != '\\') {
        return (unsigned char)*(*in)++;
    }
    if ((*in)[1] != 'u') {
        *in += 2;
        return (unsigned char)unescaped((*in)[-1]);
    }
    uint32_t unit = take_code_unit(in);
    if ((unit & SURROGATE_MASK) != HIGH_SURROGATE) {
        return (unit & SURROGATE_MASK) != LOW_SURROGATE ? unit : 0;
    }
    uint32_t low = take_code_unit(in);
    return (low & SURROGATE_MASK) == LOW_SURROGATE
               ? 0x10000 + ((unit - HIGH_SURROGATE) << 10) + (low - LOW_SURROGATE)
               : 0;
}

static char *put_utf8(char *out, uint32_t point)
{
    static const uint8_t leads[] = {0, 0xc0, 0xe0, 0xf0};
    int following = (point >= 0x80) + (point >= 0x800) + (point >= 0x10000);
    *out++ = (char)(leads[following] | point >> 6 * following);
    while (following-- > 0) {
        *out++ = (char)(0x80 | (point >> 6 * following & 0x3f));
    }
    return out;
}

/* Decodes up to one of the stops, and moves both positions.  Returns NULL for a malformed escape.
 */
static char *take_text(const char **in, const char *stops, char **out)
{
    char *text = *out;
    while (**in != 0 && !is_among(**in, stops)) {
        uint32_t point = take_code_point(in);
        if (point == 0) {
            return NULL;
        }
        *out = put_utf8(*out, point);
    }
    while (*out > text && is_among((*out)[-1], SPACES)) {
        --*out;
    }
    *(*out)++ = 0;
    return text + strspn(text, SPACES);
}

static bool add_entry(struct properties *properties, const char *in, char **out)
{
    const char *key = take_text(&in, BLANKS "=:", out);
    in += strspn(in, BLANKS);
    in += is_among(*in, "=:");
    char *value = key != NULL ? take_text(&in, "", out) : NULL;
    if (value != NULL) {
        array_reserve(properties->entries, properties->capacity, properties->count + 1);
        properties->entries[properties->count++] = (struct property){.key = key, .value = value};
    }
    return value != NULL;
}

const char *properties_parse(struct properties *properties, struct line text)
{
    *properties = (struct properties){0};
    if (memchr(text.data, 0, text.length) != NULL) {
        return "the file is binary or UTF-16, but must be a properties file";
    }
    byte_order_mark_skip(&text.data, &text.length);
    /* A copy of the text, and behind it the decoded entries, where a byte may become two. */
    properties->texts_bytes = 3 * (text.length + 1);
    properties->texts = memory_allocate_zeroed(properties->texts_bytes);
    char *in = memcpy(properties->texts, text.data, text.length);
    char *out = in + text.length + 1;
    for (in += strspn(in, SPACES); *in != 0; in += strspn(in, SPACES)) {
        const char *entry = in;
        bool is_comment = is_among(*in, "#!");
        in = is_comment ? in + strcspn(in, LINE_ENDS) : cut_entry(in);
        if (!is_comment && !add_entry(properties, entry, &out)) {
            return "the file has a malformed \\u escape; write a backslash twice";
        }
    }
    return NULL;
}

void properties_free(struct properties *properties)
{
    if (properties->texts != NULL) {
        explicit_bzero(properties->texts, properties->texts_bytes);
    }
    memory_free(properties->texts);
    memory_free(properties->entries);
    *properties = (struct properties){0};
}

char *properties_take(struct properties *properties, const char *key)
{
    char *value = NULL;
    for (size_t i = 0; i < properties->count; i++) {
        if (strcmp(properties->entries[i].key, key) == 0) {
            properties->entries[i].is_taken = true;
            value = properties->entries[i].value;
        }
    }
    return value != NULL && *value != 0 ? value : NULL;
}

/* ---- JAAS ---- */

/* Moves behind a word and the spaces after it.  Returns the length of the word. */
static size_t skip_word(char **in)
{
    size_t length = strcspn(*in, SPACES "=;\"'");
    *in += length + strspn(*in + length, SPACES);
    return length;
}

/* Decodes a word or a quoted text to out, which lies before it.  Returns false for neither. */
static bool take_option_value(char **in, char *out)
{
    const char *first = *in;
    const char quote = *first;
    if (!is_among(quote, "\"'")) {
        size_t length = skip_word(in);
        memmove(out, first, length);
        out[length] = 0;
        return length > 0;
    }
    for (++*in; **in != quote; ++*in) {
        bool is_escape = **in == '\\';
        *in += is_escape;
        if (**in == 0) {
            return false;
        }
        *out++ = (char)(is_escape ? unescaped(**in) : **in);
    }
    *out = 0;
    *in += 1 + strspn(*in + 1, SPACES);
    return true;
}

static bool is_word(const char *text, size_t length, const char *word)
{
    return length == strlen(word) && memcmp(text, word, length) == 0;
}

bool properties_parse_jaas(char *text, struct jaas_login *login)
{
    *login = (struct jaas_login){0};
    size_t module_length = skip_word(&text);
    size_t flag_length = skip_word(&text);
    while (*text != ';') {
        const char *name = text;
        size_t length = skip_word(&text);
        if (length == 0 || *text != '=') {
            return false;
        }
        char *value = text;
        text += 1 + strspn(text + 1, SPACES);
        if (!take_option_value(&text, value)) {
            return false;
        }
        if (is_word(name, length, "username")) {
            login->user = value;
        } else if (is_word(name, length, "password")) {
            login->password = value;
        } else {
            login->has_other_options = true;
        }
    }
    return module_length > 0 && flag_length > 0 && text[1] == 0;
}
