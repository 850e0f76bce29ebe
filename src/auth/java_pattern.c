/* SPDX-License-Identifier: Apache-2.0
 *
 * java_pattern.c -- see java_pattern.h.
 *
 *     Java             PCRE2
 *     [\w-.]           [\w\-.]
 *     \p{Alnum}        [[:alnum:]]
 *     \p{IsLatin}      \p{Latin}
 *     [a-c[x-z]]       (?>(?=[a-c]|[x-z])(?s:.))
 *     [^a-z&&[^x]]     (?>(?!(?=[a-z])(?=[^x]))(?s:.))
 */
#include "auth/java_pattern.h"

#include "base/array.h"

#define CLASS_DEPTH_MAX 16

struct text {
    char *data;
    size_t length;
    size_t capacity;
};

/* Java's classes of ASCII characters.  PCRE2 takes some of these names for all of Unicode. */
static const char *const posix_names[][2] = {
    {"Alnum", "alnum"}, {"Alpha", "alpha"}, {"ASCII", "ascii"},   {"Blank", "blank"},
    {"Cntrl", "cntrl"}, {"Digit", "digit"}, {"Graph", "graph"},   {"Lower", "lower"},
    {"Print", "print"}, {"Punct", "punct"}, {"XDigit", "xdigit"}, {"Space", "space"},
    {"Upper", "upper"},
};

static const char *const unicode_names[][2] = {
    {"IsLetter", "L"},
    {"IsDigit", "Nd"},
    {"IsPunctuation", "P"},
    {"javaLetter", "L"},
    {"javaDigit", "Nd"},
    {"javaLowerCase", "Lowercase"},
    {"javaUpperCase", "Uppercase"},
};

static void put_span(struct text *text, struct span span)
{
    array_reserve(text->data, text->capacity, text->length + span.length + 1);
    memcpy(text->data + text->length, span.data, span.length);
    text->length += span.length;
    text->data[text->length] = '\0';
}

static void put(struct text *text, const char *string)
{
    put_span(text, span_of(string));
}

static bool begins_with(struct span rest, const char *prefix)
{
    return span_skip(&rest, prefix);
}

/* ---- Tokens ---- */

/* Returns the length up to the end of the first `end`, or the whole length if there is none. */
static size_t length_through(struct span rest, const char *end)
{
    size_t whole = rest.length;
    while (rest.length > 0 && !span_skip(&rest, end)) {
        span_take(&rest, 1);
    }
    return whole - rest.length;
}

/* Returns the length of a class such as [:alpha:] at the beginning, or 0.  Only PCRE2 knows these.
 */
static size_t posix_class_length(struct span rest)
{
    size_t whole = rest.length;
    if (!span_skip(&rest, "[:")) {
        return 0;
    }
    span_skip(&rest, "^");
    while (rest.length > 0 && islower((unsigned char)*rest.data)) {
        span_take(&rest, 1);
    }
    return span_skip(&rest, ":]") ? whole - rest.length : 0;
}

/* Consumes an escape, a quoted text, or one byte. */
static struct span take_token(struct span *rest, bool is_in_class)
{
    size_t length = is_in_class ? posix_class_length(*rest) : 0;
    if (length > 0) {
        return span_take(rest, length);
    }
    if (begins_with(*rest, "\\Q")) {
        length = length_through(*rest, "\\E");
    } else if (begins_with(*rest, "\\p{") || begins_with(*rest, "\\P{")) {
        length = length_through(*rest, "}");
    } else if (begins_with(*rest, "\\u")) {
        length = strlen("\\u0000");
    } else if (begins_with(*rest, "\\p") || begins_with(*rest, "\\P") ||
               begins_with(*rest, "\\c")) {
        length = strlen("\\pL");
    } else {
        length = begins_with(*rest, "\\") ? 2 : 1;
    }
    return span_take(rest, length);
}

/* Returns true for a token that stands for many characters, and so cannot begin a range. */
static bool is_set(struct span token)
{
    if (token.length < 2) {
        return false;
    }
    return token.data[0] == '[' || strchr("dDhHpPsSvVwW", token.data[1]) != NULL;
}

static const char *find_name(const char *const names[][2], size_t count, struct span name)
{
    for (size_t i = 0; i < count; i++) {
        if (span_equals(name, span_of(names[i][0]))) {
            return names[i][1];
        }
    }
    return NULL;
}

static void put_property(struct text *text, struct span name, bool is_negated, bool is_in_class)
{
    const char *posix = find_name(posix_names, sizeof posix_names / sizeof posix_names[0], name);
    if (posix != NULL) {
        put(text, is_in_class ? "[:" : "[[:");
        put(text, is_negated ? "^" : "");
        put(text, posix);
        put(text, is_in_class ? ":]" : ":]]");
        return;
    }
    const char *unicode =
        find_name(unicode_names, sizeof unicode_names / sizeof unicode_names[0], name);
    span_skip(&name, "Is");
    put(text, is_negated ? "\\P{" : "\\p{");
    put_span(text, unicode != NULL ? span_of(unicode) : name);
    put(text, "}");
}

static void put_token(struct text *text, struct span token, bool is_in_class)
{
    struct span rest = token;
    struct span name;
    if (span_skip(&rest, "\\u") && rest.length == strlen("0000")) {
        put(text, "\\x{");
        put_span(text, rest);
        put(text, "}");
    } else if ((span_skip(&rest, "\\p{") || span_skip(&rest, "\\P{")) &&
               span_cut(&rest, '}', &name)) {
        put_property(text, name, token.data[1] == 'P', is_in_class);
    } else {
        put_span(text, token);
    }
}

/* ---- Classes ---- */

static bool is_at_nested_class(struct span rest)
{
    return begins_with(rest, "[") && posix_class_length(rest) == 0;
}

static bool is_at_end_of_members(struct span rest)
{
    return rest.length == 0 || begins_with(rest, "]") || begins_with(rest, "&&") ||
           is_at_nested_class(rest);
}

/* Consumes at least one member of a class, and writes the members in brackets. */
static void translate_members(struct span *rest, struct text *text, bool is_negated)
{
    put(text, is_negated ? "[^" : "[");
    if (strchr("^:.=", *rest->data) != NULL) {
        put(text, "\\"); /* these have a meaning after a bracket */
    }
    bool follows_set = false;
    do {
        struct span token = take_token(rest, true);
        put(text, follows_set && begins_with(token, "-") ? "\\" : "");
        put_token(text, token, true);
        follows_set = is_set(token);
    } while (!is_at_end_of_members(*rest));
    put(text, "]");
}

/* Returns true when a class has neither a nested class nor an intersection.  A bracket as its first
 * member does not close a class. */
static bool is_plain(struct span members)
{
    if (members.length == 0 || is_at_nested_class(members)) {
        return false;
    }
    do {
        take_token(&members, true);
    } while (!is_at_end_of_members(members));
    return begins_with(members, "]");
}

/* The classes that have begun and not ended.  PCRE2 has no operations on classes, so each operand
 * of an intersection becomes a lookahead, and its parts become alternatives. */
struct nesting {
    size_t depth;
    bool is_negated[CLASS_DEPTH_MAX];
    bool has_part; /* the innermost operand is not empty */
};

/* Consumes a plain class, or the beginning of another.  Returns false when that lies too deep. */
static bool open_class(struct span *rest, struct text *text, struct nesting *nesting)
{
    span_skip(rest, "[");
    bool is_negated = span_skip(rest, "^");
    nesting->has_part = is_plain(*rest);
    if (nesting->has_part) {
        translate_members(rest, text, is_negated);
        return span_skip(rest, "]");
    }
    if (nesting->depth == CLASS_DEPTH_MAX) {
        return false;
    }
    nesting->is_negated[nesting->depth++] = is_negated;
    put(text, is_negated ? "(?>(?!(?=" : "(?>(?=");
    return true;
}

/* Consumes a class.  Returns false when it has no end. */
static bool translate_class(struct span *rest, struct text *text)
{
    struct nesting nesting = {0};
    bool is_good = open_class(rest, text, &nesting);
    while (is_good && nesting.depth > 0 && rest->length > 0) {
        if (span_skip(rest, "]")) {
            put(text, nesting.is_negated[--nesting.depth] ? "))(?s:.))" : ")(?s:.))");
            nesting.has_part = true;
        } else if (span_skip(rest, "&&")) {
            put(text, ")(?=");
            nesting.has_part = false;
        } else {
            put(text, nesting.has_part ? "|" : "");
            nesting.has_part = true;
            if (is_at_nested_class(*rest)) {
                is_good = open_class(rest, text, &nesting);
            } else {
                translate_members(rest, text, false);
            }
        }
    }
    return is_good && nesting.depth == 0;
}

char *java_pattern_translate(struct span pattern)
{
    struct text text = {0};
    struct span rest = pattern;
    put(&text, "");
    while (rest.length > 0) {
        if (!begins_with(rest, "[")) {
            put_token(&text, take_token(&rest, false), false);
        } else if (!translate_class(&rest, &text)) {
            text.length = 0;
            put_span(&text, pattern);
            break;
        }
    }
    return text.data;
}
