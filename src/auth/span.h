/* SPDX-License-Identifier: Apache-2.0
 *
 * span.h -- borrowed text, which parsers consume from the front.
 *
 * Private: for this folder alone.
 */
#ifndef AUTH_SPAN_H
#define AUTH_SPAN_H

#include <ctype.h>
#include <openssl/crypto.h>
#include <stdbool.h>
#include <string.h>
#include <strings.h>

struct span {
    const char *data; /* never NULL */
    size_t length;
};

static inline struct span span_of(const char *string)
{
    return (struct span){string, strlen(string)};
}

static inline bool span_equals(struct span left, struct span right)
{
    return left.length == right.length && CRYPTO_memcmp(left.data, right.data, left.length) == 0;
}

/* Consumes length bytes, or all if there are fewer, and returns them. */
static inline struct span span_take(struct span *rest, size_t length)
{
    struct span taken = {rest->data, length < rest->length ? length : rest->length};
    rest->data += taken.length;
    rest->length -= taken.length;
    return taken;
}

/* Consumes a prefix.  Returns false, and consumes nothing, when the text begins otherwise. */
static inline bool span_skip(struct span *rest, const char *prefix)
{
    struct span after = *rest;
    if (!span_equals(span_take(&after, strlen(prefix)), span_of(prefix))) {
        return false;
    }
    *rest = after;
    return true;
}

/* Drops white space at both ends. */
static inline void span_trim(struct span *span)
{
    while (span->length > 0 && isspace((unsigned char)span->data[0])) {
        span_take(span, 1);
    }
    while (span->length > 0 && isspace((unsigned char)span->data[span->length - 1])) {
        span->length--;
    }
}

/* Does as span_skip(), but ignores case and trims the rest. */
static inline bool span_skip_scheme(struct span *rest, const char *scheme)
{
    if (rest->length < strlen(scheme) || strncasecmp(rest->data, scheme, strlen(scheme)) != 0) {
        return false;
    }
    span_take(rest, strlen(scheme));
    span_trim(rest);
    return true;
}

/* Consumes a field and the separator behind it.  Returns false when the separator is missing; the
 * field is then the whole rest. */
static inline bool span_cut(struct span *rest, char separator, struct span *field)
{
    const char *end = memchr(rest->data, separator, rest->length);
    *field = span_take(rest, end != NULL ? (size_t)(end - rest->data) : rest->length);
    span_take(rest, 1);
    return end != NULL;
}

/* Returns false when the text holds a 0, or does not fit with its final 0. */
static inline bool span_to_string(struct span span, char *string, size_t size)
{
    if (span.length >= size || memchr(span.data, 0, span.length) != NULL) {
        return false;
    }
    memcpy(string, span.data, span.length);
    string[span.length] = '\0';
    return true;
}

#endif
