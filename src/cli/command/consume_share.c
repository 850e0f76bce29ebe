/* SPDX-License-Identifier: Apache-2.0
 *
 * consume_share.c -- flotilla consume --share: prints messages as a member of a share group.
 */
#include "cli/client/share_consumer.h"
#include "cli/command/consumption.h"
#include "cli/tool/output.h"
#include "cli/tool/output_pipe.h"
#include "cli/tool/progress.h"

#include <string.h>

/* Returns SHARE_GAP for an unknown word. */
static enum share_outcome outcome_of(const struct tool_options *options)
{
    static const char *const words[] = {
        [SHARE_ACCEPT] = "accept", [SHARE_RELEASE] = "release", [SHARE_REJECT] = "reject"};
    const char *word = tool_take_option(options, "--acknowledge");
    for (enum share_outcome outcome = SHARE_ACCEPT; outcome <= SHARE_REJECT; outcome++) {
        if (word == NULL || strcmp(word, words[outcome]) == 0) {
            return outcome;
        }
    }
    return SHARE_GAP;
}

bool consume_check_share(const struct tool_options *options)
{
    static const char *const others[] = {"--group", "--partition", "--offset", "--since",
                                         "--until", "--last",      "--follow", "--uncommitted",
                                         "--key",   "--contains"};
    const char *group = tool_take_option(options, "--share");
    if (group == NULL) {
        return !tool_has_flag(options, "--acknowledge") ||
               tool_refuse("--acknowledge needs --share");
    }
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
        if (tool_has_flag(options, others[i])) {
            return tool_refuse("%s does not go with --share: the queue chooses the messages",
                               others[i]);
        }
    }
    if (outcome_of(options) == SHARE_GAP) {
        return tool_refuse("--acknowledge takes accept, release or reject");
    }
    return *group != 0 || tool_refuse("--share needs the name of a share group");
}

static bool print(void *context, const struct message *message)
{
    struct consumption *consumption = context;
    arena_reset(&consumption->arena);
    return consume_show(consumption, message);
}

int consume_share(struct consumption *consumption, struct admin_client *admin)
{
    struct share_reading reading = {
        .group = tool_take_option(admin->options, "--share"),
        .topics = consumption->choice.topics,
        .outcome = outcome_of(admin->options),
        .count_left = consumption->count_left,
        .exits = consumption->exits,
        .is_piped = output_pipe_begin(),
        .print = print,
        .context = consumption,
    };
    if (reading.outcome == SHARE_RELEASE) {
        tool_fail("warning: each release uses up an attempt, and the queue abandons a message "
                  "after the last; flotilla queue peek costs none");
    }
    progress_catch_interrupts();
    bool is_good = share_consume(admin, &reading);
    return output_pipe_end() && is_good ? TOOL_DONE : TOOL_FAILED;
}
