/* SPDX-License-Identifier: Apache-2.0
 *
 * habits.c -- see habits.h.
 */
#include "cli/tool/habits.h"

#include <stddef.h>
#include <string.h>

struct habit {
    const char *group; /* "": the word is the first */
    const char *word;
    const char *ours;
};

static const struct habit commands[] = {
    {"", "version", "--version"},
    {"topic", "consume", "consume"},
    {"topic", "produce", "produce"},
    {"topic", "alter", "topic configure"},
    {"topic", "alter-config", "topic configure"},
    {"topic", "trim-prefix", "topic trim"},
    {"group", "offset-delete", "group delete-offsets"},
    {"cluster", "info", "cluster status"},
    {"cluster", "metadata", "cluster status"},
    {0},
};

static const struct habit options[] = {
    {"", "--bootstrap-server", "--brokers"},
    {"", "--bootstrap-servers", "--brokers"},
    {"", "--broker-list", "--brokers"},
    {"", "--consumer.config", "--command-config"},
    {"", "--producer.config", "--command-config"},
    {"", "--from-beginning", "--offset beginning"},
    {"", "--max-messages", "--count"},
    {"", "--compression-codec", "--compression"},
    {0},
};

static const char *find(const struct habit *habit, const char *group, const char *word)
{
    while (habit->word != NULL &&
           (strcmp(habit->group, group) != 0 || strcmp(habit->word, word) != 0)) {
        habit++;
    }
    return habit->ours;
}

const char *habits_command(const char *group, const char *word)
{
    return find(commands, group != NULL ? group : "", word);
}

const char *habits_option(const char *name)
{
    return find(options, "", name);
}
