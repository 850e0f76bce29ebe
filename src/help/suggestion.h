/* SPDX-License-Identifier: Apache-2.0
 *
 * suggestion.h -- finds the known word that is nearest to a mistyped one.
 */
#ifndef HELP_SUGGESTION_H
#define HELP_SUGGESTION_H

#include <stddef.h>

/* Begins as {.typed = word}. */
struct suggestion {
    const char *typed;
    size_t distance; /* edits between the typed word and the best offer */
    char text[300];  /* "; did you mean '...'?", or "" while no offer is near */
};

/* Compares the typed word with a known word.  shown stands for the known word in the text. */
void suggestion_offer(struct suggestion *suggestion, const char *known, const char *shown);

#endif
