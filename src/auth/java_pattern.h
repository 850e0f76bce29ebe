/* SPDX-License-Identifier: Apache-2.0
 *
 * java_pattern.h -- rewrites a regular expression of Java for PCRE2.
 *
 * The two differ in character classes, in the names of properties, and in the escape for a code
 * point.  Everything else is copied, so PCRE2 judges whether the pattern is valid.
 *
 * Locality: any thread.
 *
 * Private: for this folder alone.
 */
#ifndef AUTH_JAVA_PATTERN_H
#define AUTH_JAVA_PATTERN_H

#include "auth/span.h"

/* Returns a text that the caller frees with memory_free().  A pattern whose classes Java would
 * refuse comes back unchanged, because it may be one of PCRE2. */
char *java_pattern_translate(struct span pattern);

#endif
