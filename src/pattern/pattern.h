/* SPDX-License-Identifier: Apache-2.0
 *
 * pattern.h -- regular expressions from clients, in RE2's language as Kafka's protocol demands.
 *
 * RE2 never backtracks.  A match takes at most pattern_steps() for each byte of the text, and
 * usually one step.
 *
 * Locality: any thread; a pattern has one owner.
 */
#ifndef PATTERN_PATTERN_H
#define PATTERN_PATTERN_H

#include <stdbool.h>
#include <stddef.h>

#ifdef __cplusplus
extern "C" {
#endif

enum {
    PATTERN_BYTES_MAX = 8192,
    PATTERN_REPETITIONS_MAX = 4000, /* sum of the upper counts in braces */
    PATTERN_UNICODE_CLASSES_MAX = 16,
    PATTERN_PROGRAM_BYTES_MAX = 112 << 10, /* about 9,000 steps */
    PATTERN_MEMORY_BYTES_MAX = 2 << 20,    /* program and cached states; most need a few KiB */
};

struct pattern;

/* The texts that a pattern will be matched against.  A dot or a class takes a few steps for ASCII,
 * and up to a thousand for UTF-8. */
enum pattern_alphabet { PATTERN_FOR_ASCII, PATTERN_FOR_UTF8 };

/* Compiles UTF-8 text.  Returns NULL when the text is invalid or beyond a limit.  *problem is then
 * a static phrase that quotes nothing of the text. */
struct pattern *pattern_compile(const char *text, size_t length, enum pattern_alphabet alphabet,
                                const char **problem);
/* Accepts NULL. */
void pattern_free(struct pattern *pattern);

bool pattern_text_is_ascii(const char *text, size_t length);
/* Returns whether the pattern matches the whole text. */
bool pattern_matches(const struct pattern *pattern, const char *text, size_t length);
/* Returns the size of the compiled program, by which callers divide long jobs. */
size_t pattern_steps(const struct pattern *pattern);

#ifdef __cplusplus
}
#endif

#endif
