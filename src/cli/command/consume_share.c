/* SPDX-License-Identifier: Apache-2.0
 *
 * consume_share.c -- flotilla consume --share: prints messages as a member of a share group.
 *
 * A pipe takes hundreds of messages that its reader, such as head, may never see.  So the command
 * writes one message at a time, and waits until the reader has taken it or is gone.
 */
#include "cli/client/share_consumer.h"
#include "cli/command/consumption.h"
#include "cli/tool/output.h"
#include "cli/tool/progress.h"
#include "cli/tool/units.h"

#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

/* For the messages of one fetch.  Their locks run, and a reader may wait for the command's end. */
#define READER_WAIT_MS 2000
#define QUICK_LOOKS 50

struct printer {
    struct consumption *consumption;
    struct share_reading reading;
    bool is_pipe;
    int64_t deadline_ms; /* of the wait for the reader; 0: it has not begun */
};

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
               tool_usage("--acknowledge needs --share") == TOOL_DONE;
    }
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
        if (tool_has_flag(options, others[i])) {
            return tool_usage("%s does not go with --share: the queue chooses the messages",
                              others[i]) == TOOL_DONE;
        }
    }
    if (outcome_of(options) == SHARE_GAP) {
        return tool_usage("--acknowledge takes accept, release or reject") == TOOL_DONE;
    }
    return *group != 0 || tool_usage("--share needs the name of a share group") == TOOL_DONE;
}

static bool is_pipe_empty(void)
{
    int bytes = 0;
    return ioctl(STDOUT_FILENO, FIONREAD, &bytes) != 0 || bytes == 0;
}

static bool is_pipe_closed(long wait_ns)
{
    struct pollfd output = {.fd = STDOUT_FILENO};
    return ppoll(&output, 1, &(struct timespec){.tv_nsec = wait_ns}, NULL) > 0;
}

/* Returns false when the reader has ended without the last message. */
static bool await_reader(struct printer *printer)
{
    if (printer->deadline_ms == 0) {
        printer->deadline_ms = units_monotonic_ms() + READER_WAIT_MS;
    }
    if (fflush(stdout) != 0 || ferror(stdout) != 0) {
        return !is_pipe_closed(0);
    }
    for (long looks = 0; !is_pipe_empty() && units_monotonic_ms() < printer->deadline_ms; looks++) {
        if (is_pipe_closed(looks < QUICK_LOOKS ? 0 : looks * 200)) {
            return is_pipe_empty();
        }
    }
    return true;
}

static bool take(void *context, const struct message *message)
{
    struct printer *printer = context;
    arena_reset(&printer->consumption->arena);
    bool is_shown = consume_show(printer->consumption, message);
    printer->reading.is_gone = printer->is_pipe && !await_reader(printer);
    return is_shown || printer->reading.is_gone;
}

static bool flush(void *context)
{
    struct printer *printer = context;
    if (printer->is_pipe && is_pipe_empty()) {
        printer->deadline_ms = 0;
    }
    return printer->reading.is_gone || tool_output_is_good();
}

int consume_share(struct consumption *consumption, struct admin_client *admin)
{
    struct stat output;
    struct printer printer = {.consumption = consumption,
                              .is_pipe =
                                  fstat(STDOUT_FILENO, &output) == 0 && S_ISFIFO(output.st_mode)};
    printer.reading = (struct share_reading){
        .group = tool_take_option(admin->options, "--share"),
        .topics = consumption->choice.topics,
        .outcome = outcome_of(admin->options),
        .count_left = consumption->count_left,
        .exits = consumption->exits,
        .starts_slowly = printer.is_pipe,
        .take = take,
        .flush = flush,
        .context = &printer,
    };
    if (printer.reading.outcome == SHARE_RELEASE) {
        tool_fail("warning: each release uses up an attempt, and the queue gives a message up "
                  "after the last; flotilla queue peek costs none");
    }
    progress_catch_interrupts();
    sighandler_t handler = signal(SIGPIPE, SIG_IGN); /* until the member has left */
    bool is_good = share_consume(admin, &printer.reading);
    signal(SIGPIPE, handler);
    if (printer.reading.is_gone) {
        raise(SIGPIPE);
    }
    return is_good && !printer.reading.is_gone ? TOOL_DONE : TOOL_FAILED;
}
