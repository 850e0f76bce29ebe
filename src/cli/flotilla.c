/* SPDX-License-Identifier: Apache-2.0
 *
 * flotilla.c -- the command-line tool's main: finds the row of the command and runs it.
 */
#include "base/hash.h"
#include "base/version.h"
#include "cli/client/admin_client.h"
#include "cli/command/command_table.h"
#include "cli/tool/command_line.h"
#include "cli/tool/help.h"
#include "cli/tool/output.h"
#include "cli/tool/progress.h"
#include "cli/tool/units.h"
#include "io/standard_streams.h"

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#define WATCH_MS 2000

static int run_once(const struct tool_command *command, const struct tool_options *options)
{
    admin_init(options->admin, options);
    int status = command->run(options);
    admin_free(options->admin);
    return status;
}

static int run_or_watch(const struct tool_command *command, const struct tool_options *options)
{
    int status;
    if (!tool_has_flag(options, "--watch")) {
        return run_once(command, options);
    }
    progress_catch_interrupts();
    do {
        if (!options->json) {
            printf("%s%s\n", tool_output_is_terminal() ? "\033[H\033[J" : "",
                   units_time(units_now_ms()).text);
        }
        status = run_once(command, options);
    } while (status != TOOL_USAGE && tool_output_is_good() && progress_pause(WATCH_MS));
    return status;
}

static int run(const struct command_line *line)
{
    struct tool_problem problem = {0};
    struct security security = {0};
    struct admin_client admin;
    struct tool_options options = {.security = &security,
                                   .problem = &problem,
                                   .admin = &admin,
                                   .shared = line->shared,
                                   .arguments = line->arguments,
                                   .argument_count = line->argument_count};
    bool is_ready = shared_options_take(&options, !line->command->is_local) &&
                    (line->command->is_local || security_prepare(&security));
    int status = is_ready ? run_or_watch(line->command, &options) : TOOL_USAGE;
    progress_end();
    security_wipe(&security);
    json_decref(options.profiles);
    return status;
}

static int obey(const struct command_line *line)
{
    bool asks_help = line->shared[SHARED_HELP] != NULL;
    if (line->asks_version) {
        printf("flotilla %s\n", version_text());
        return TOOL_DONE;
    }
    if (line->command == NULL) {
        help_print_commands(asks_help ? stdout : stderr, command_table, line->group);
        return asks_help ? TOOL_DONE : TOOL_USAGE;
    }
    if (asks_help) {
        help_print_command(stdout, line->command);
        return TOOL_DONE;
    }
    return run(line);
}

int main(int count, char **arguments)
{
    standard_streams_fill(O_PATH);
    struct hash_secret secret;
    if (getentropy(&secret, sizeof secret) ==
        0) { /* otherwise the tool works with a known secret */
        hash_install(secret);
    }
    struct command_line line;
    int status =
        command_line_read(&line, command_table, count - 1, (const char *const *)arguments + 1)
            ? obey(&line)
            : tool_usage("%s", line.error);
    command_line_free(&line);
    return tool_output_end() || status != TOOL_DONE ? status : TOOL_FAILED;
}
