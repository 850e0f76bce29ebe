/* SPDX-License-Identifier: Apache-2.0
 *
 * completion.c -- flotilla completion: prints a shell's script, and answers that script from the
 * table of commands.  Asks no broker, so the Tab key never waits.
 */
#include "help/completion.h"
#include "cli/command/command_table.h"
#include "cli/tool/command_line.h"
#include "cli/tool/shared_options.h"

#include <string.h>

/* The meaning of the words before the cursor. */
struct position {
    const char *group;
    const struct tool_command *command;
    size_t word_count;                     /* without options and their values */
    const struct tool_option *open_option; /* waits for its value */
};

static const struct tool_option *find_option(const struct tool_option *rows, const char *word)
{
    for (; rows != NULL && rows->name != NULL; rows++) {
        if (strcmp(rows->name, word) == 0 || (strlen(word) == 2 && word[1] == rows->letter)) {
            return rows;
        }
    }
    return NULL;
}

static const struct tool_option *own_options(const struct position *position)
{
    return position->command != NULL ? position->command->options : NULL;
}

static void advance(struct position *position, const char *word)
{
    if (position->open_option != NULL) {
        position->open_option = NULL;
    } else if (word[0] == '-') {
        const struct tool_option *option = find_option(own_options(position), word);
        option = option != NULL ? option : find_option(shared_options, word);
        position->open_option = option != NULL && option->value != NULL ? option : NULL;
    } else if (position->word_count++ == 0) {
        position->group = word;
        position->command = command_line_find(command_table, word, "");
    } else if (position->word_count == 2 &&
               command_line_find(command_table, position->group, word) != NULL) {
        position->command = command_line_find(command_table, position->group, word);
    }
}

static void offer_options(const struct completion *completion, const struct tool_option *rows)
{
    for (; rows != NULL && rows->name != NULL; rows++) {
        completion_offer(completion, rows->name, rows->text);
    }
}

/* --partitioner would stand in the way of --partition where it has no effect. */
static void offer_shared_options(const struct completion *completion,
                                 const struct tool_command *command)
{
    for (int i = 0; i < SHARED_COUNT; i++) {
        if (i != SHARED_PARTITIONER || command == &command_produce ||
            command == &command_profile_set) {
            completion_offer(completion, shared_options[i].name, shared_options[i].text);
        }
    }
}

static void offer_groups(const struct completion *completion)
{
    const char *before = "";
    for (const struct tool_command *const *row = command_table; *row != NULL; row++) {
        if (strcmp((*row)->group, before) != 0) {
            completion_offer(completion, (*row)->group, *(*row)->name == 0 ? (*row)->text : "");
        }
        before = (*row)->group;
    }
}

static void offer_names(const struct completion *completion, const char *group)
{
    for (const struct tool_command *const *row = command_table; *row != NULL; row++) {
        if (strcmp((*row)->group, group) == 0 && *(*row)->name != 0) {
            completion_offer(completion, (*row)->name, (*row)->text);
        }
    }
}

static int response(void)
{
    struct completion completion;
    struct position position = {0};
    if (!completion_read(&completion)) {
        return TOOL_USAGE;
    }
    for (size_t i = 0; i < completion.count; i++) {
        advance(&position, completion.words[i]);
    }
    if (position.open_option != NULL) {
        completion_offer_choices(&completion, position.open_option->value);
    } else if (completion.current[0] == '-') {
        offer_options(&completion, own_options(&position));
        offer_shared_options(&completion, position.command);
    } else if (position.word_count == 0) {
        offer_groups(&completion);
    } else if (position.command == &command_completion) {
        completion_offer_choices(&completion, command_completion.usage);
    } else if (position.word_count == 1) {
        offer_names(&completion, position.group);
    }
    return TOOL_DONE;
}

static int run(const struct tool_options *options)
{
    const char *shell = tool_positional(options, 0);
    if (shell != NULL && strcmp(shell, "words") == 0) {
        return response();
    }
    if (shell == NULL || !completion_print_script(shell, "flotilla", "completion")) {
        return tool_usage("completion needs a shell: bash, zsh or fish");
    }
    return TOOL_DONE;
}

const struct tool_command command_completion = {
    .group = "completion",
    .name = "",
    .usage = "bash|zsh|fish",
    .text = "Prints the completion script for a shell.",
    .examples =
        TOOL_EXAMPLES("flotilla completion bash >> ~/.bashrc", "flotilla completion fish | source"),
    .positionals_max = 1,
    .is_local = true,
    .run = run,
};
