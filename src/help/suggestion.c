/* SPDX-License-Identifier: Apache-2.0
 *
 * suggestion.c -- see suggestion.h.
 */
#include "help/suggestion.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#define WORD_BYTES_MAX 64
#define COMMON_START_BYTES 4 /* words that begin alike are near, whatever follows */

/* Counts the insertions, deletions, changes and swaps of neighbours between two words. */
static size_t count_edits(const char *left, const char *right)
{
    size_t rows[3][WORD_BYTES_MAX + 1] = {0};
    size_t left_length = strlen(left);
    size_t right_length = strlen(right);
    for (size_t i = 0; i <= left_length; i++) {
        size_t *row = rows[i % 3];
        const size_t *above = rows[(i + 2) % 3];
        for (size_t j = 0; j <= right_length; j++) {
            if (i == 0 || j == 0) {
                row[j] = i + j;
                continue;
            }
            row[j] = MIN(above[j], row[j - 1]) + 1;
            row[j] = MIN(row[j], above[j - 1] + (left[i - 1] != right[j - 1]));
            if (i > 1 && j > 1 && left[i - 1] == right[j - 2] && left[i - 2] == right[j - 1]) {
                row[j] = MIN(row[j], rows[(i + 1) % 3][j - 2] + 1);
            }
        }
    }
    return rows[left_length % 3][right_length];
}

void suggestion_offer(struct suggestion *suggestion, const char *known, const char *shown)
{
    size_t length = strlen(suggestion->typed);
    if (*known == 0 || length > WORD_BYTES_MAX || strlen(known) > WORD_BYTES_MAX) {
        return;
    }
    size_t distance = count_edits(suggestion->typed, known);
    bool is_near = distance <= MIN(length / 3, 2) ||
                   strncmp(suggestion->typed, known, COMMON_START_BYTES) == 0;
    if (is_near && (*suggestion->text == 0 || distance < suggestion->distance)) {
        suggestion->distance = distance;
        snprintf(suggestion->text, sizeof suggestion->text, "; did you mean '%s'?", shown);
    }
}
