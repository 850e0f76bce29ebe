/* SPDX-License-Identifier: Apache-2.0
 *
 * progress.c -- see progress.h.
 */
#include "cli/tool/progress.h"

#include "cli/tool/output.h"
#include "cli/tool/units.h"

#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#define REDRAW_MS 100
#define CLEAR_LINE "\r\033[K"

static bool is_shown;
static volatile sig_atomic_t is_interrupted;

void progress_show(const char *format, ...)
{
    static int64_t next_ms;
    int64_t now_ms = units_monotonic_ms();
    if (now_ms < next_ms) {
        return;
    }
    next_ms = now_ms + REDRAW_MS;
    if (isatty(STDERR_FILENO) == 1) {
        char text[80]; /* a line that wraps cannot be replaced */
        va_list arguments;
        va_start(arguments, format);
        vsnprintf(text, sizeof text, format, arguments);
        va_end(arguments);
        fprintf(stderr, CLEAR_LINE "%s", tool_shown(text));
        is_shown = true;
    }
}

const char *progress_bar(double share)
{
    static const char full[] = "####################";
    static char text[sizeof full + 16];
    const int width = sizeof full - 1;
    snprintf(text, sizeof text, "[%-*.*s] %3d%%", width, (int)(share * width), full,
             (int)(share * 100));
    return text;
}

void progress_end(void)
{
    if (is_shown) {
        fputs(CLEAR_LINE, stderr);
        is_shown = false;
    }
}

static void on_interrupt(int signal_number)
{
    (void)signal_number;
    is_interrupted = 1;
}

void progress_catch_interrupts(void)
{
    signal(SIGINT, on_interrupt);
    signal(SIGTERM, on_interrupt);
}

bool progress_is_interrupted(void)
{
    return is_interrupted != 0;
}

bool progress_pause(int duration_ms)
{
    if (!progress_is_interrupted()) {
        poll(NULL, 0, duration_ms);
    }
    return !progress_is_interrupted();
}
