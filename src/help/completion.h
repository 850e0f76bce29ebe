/* SPDX-License-Identifier: Apache-2.0
 *
 * completion.h -- completion in bash, zsh and fish.
 *
 * The scripts know no commands.  A script gives the words up to the cursor to the program, one in
 * each line of standard input, and the program answers from its tables.  Without an offer, the
 * shell completes the name of a file.
 *
 * Locality: main thread.
 */
#ifndef HELP_COMPLETION_H
#define HELP_COMPLETION_H

#include <stdbool.h>
#include <stddef.h>

#define COMPLETION_WORDS_MAX 128
#define COMPLETION_LINE_BYTES_MAX 8192

struct completion {
    const char *words[COMPLETION_WORDS_MAX]; /* between the program's name and current */
    size_t count;
    const char *current; /* the word under the cursor */
    char text[COMPLETION_LINE_BYTES_MAX];
};

/* Prints a script that calls `program command words`.  Returns false for an unknown shell. */
bool completion_print_script(const char *shell, const char *program, const char *command);
/* Reads the words from standard input.  Returns false when there are none or too many. */
bool completion_read(struct completion *completion);
/* Prints the word with the first sentence of help, if the current word is its beginning. */
void completion_offer(const struct completion *completion, const char *word, const char *help);
/* Offers the words of "a|b|c".  Words in capitals stand for a value, and are left out. */
void completion_offer_choices(const struct completion *completion, const char *choices);

#endif
