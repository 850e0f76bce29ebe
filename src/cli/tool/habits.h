/* SPDX-License-Identifier: Apache-2.0
 *
 * habits.h -- the words of Kafka's scripts and of rpk, and this tool's words for them.
 */
#ifndef CLI_TOOL_HABITS_H
#define CLI_TOOL_HABITS_H

/* Both return NULL for words that are not known.  group: the word before, or NULL. */
const char *habits_command(const char *group, const char *word);
const char *habits_option(const char *name);

#endif
