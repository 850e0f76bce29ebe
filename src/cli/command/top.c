/* SPDX-License-Identifier: Apache-2.0
 *
 * top.c -- `flotilla top`: the cluster, its busiest topics and its slowest groups and queues, live.
 */
#include "cli/client/admin_http.h"
#include "cli/command/command_table.h"
#include "cli/tool/output.h"
#include "cli/tool/progress.h"
#include "cli/tool/table.h"
#include "cli/tool/units.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <termios.h>
#include <unistd.h>

#define INTERVAL_MS_MAX 60000
#define PROBLEMS_SHOWN 4
#define TABLE_EXTRA_LINES 3 /* a blank line, the headings, and the count of the rows left out */

/* Lines that are too long are cut while a frame is drawn. */
#define FRAME_BEGIN "\033[H\033[J\033[?7l"
#define FRAME_END "\033[?7h"

struct top {
    const struct tool_options *options;
    int64_t interval_ms;
    int64_t frames_left;
    bool fills_screen;
    bool reads_keys;
};

/* ---- Values ---- */

/* Returns -1 for null. */
static double value_of(const json_t *row, const char *key)
{
    const json_t *value = json_object_get(row, key);
    return json_is_number(value) ? json_number_value(value) : -1;
}

static int64_t rounded(double value)
{
    return value >= 0 && value < 9e18 ? (int64_t)(value + 0.5) : -1;
}

static struct units_text count_of(const json_t *row, const char *key)
{
    return units_count(member_number(row, key));
}

static const char *text_of(const json_t *row, const char *key)
{
    const char *text = json_string_value(json_object_get(row, key));
    return text != NULL ? text : "-";
}

static enum colour colour_of(const char *state)
{
    static const struct {
        const char *state;
        enum colour colour;
    } colours[] = {{"ok", COLOUR_GREEN},       {"up", COLOUR_GREEN},
                   {"warning", COLOUR_YELLOW}, {"leaving", COLOUR_YELLOW},
                   {"stopped", COLOUR_YELLOW}, {"critical", COLOUR_RED},
                   {"DOWN", COLOUR_RED},       {"stalled", COLOUR_RED}};
    for (size_t i = 0; i < sizeof colours / sizeof colours[0]; i++) {
        if (strcmp(state, colours[i].state) == 0) {
            return colours[i].colour;
        }
    }
    return COLOUR_NONE;
}

/* ---- Tables ---- */

static struct table_cell state_cell(const json_t *row)
{
    const char *state = member_is_true(row, "leaving") ? "leaving" : "up";
    state = member_is_true(row, "live") ? state : "DOWN";
    return table_cell(colour_of(state), "%s", state);
}

static enum colour leaderless_colour(const json_t *row)
{
    return member_number(row, "leaderless_partitions") > 0 ? COLOUR_RED : COLOUR_NONE;
}

static struct table_cell behind_cell(const json_t *row)
{
    return table_cell(COLOUR_NONE, "%s",
                      units_duration(rounded(value_of(row, "lag_seconds") * 1e3)).text);
}

static struct table_cell progress_cell(const json_t *row)
{
    const char *progress = text_of(row, "progress");
    return table_cell(colour_of(progress), "%s",
                      strcmp(progress, "caught_up") == 0 ? "caught up" : progress);
}

/* clang-format off */
#define RATE_COLUMNS \
    {">RECORDS/S", .count = "records_in_per_second"}, {">IN/S", .size = "bytes_in_per_second"}, \
    {">OUT/S", .size = "bytes_out_per_second"}

static const struct table_column broker_columns[] = {
    {"BROKER", .number = "id"}, {"STATE", .cell = state_cell}, {">LEADS", .count = "leaders"},
    RATE_COLUMNS, {">DATA", .size = "bytes"}, {">FREE", .size = "disk_free_bytes"}, {0}};
static const struct table_column topic_columns[] = {
    {"TOPIC", .text = "name", .colour = leaderless_colour}, {">PARTITIONS", .count = "partitions"},
    RATE_COLUMNS, {">SIZE", .size = "bytes"}, {0}};
static const struct table_column group_columns[] = {
    {"GROUP", .text = "name"}, {">MEMBERS", .count = "members"}, {">LAG", .count = "lag"},
    {">BEHIND", .cell = behind_cell}, {"PROGRESS", .cell = progress_cell},
    {">UNCOMMITTED", .count = "uncommitted_records"}, {0}};
static const struct table_column queue_columns[] = {
    {"QUEUE", .text = "name"}, {"TOPIC", .text = "topic"}, {">WORKERS", .count = "members"},
    {">LAG", .count = "lag"}, {">HELD", .count = "in_flight"}, {">BEHIND", .cell = behind_cell},
    {"PROGRESS", .cell = progress_cell}, {0}};
/* clang-format on */

static double weigh_broker(const json_t *row)
{
    return member_is_true(row, "live") ? 0 : 1;
}

static double weigh_topic(const json_t *row)
{
    if (member_is_true(row, "internal")) {
        return -3; /* below two unknown rates */
    }
    return value_of(row, "bytes_in_per_second") + value_of(row, "bytes_out_per_second");
}

static double weigh_group(const json_t *row)
{
    return value_of(row, "lag") + (double)member_or_zero(row, "uncommitted_records");
}

static const struct section {
    const char *key;
    const char *path; /* NULL: that of the section before */
    const struct table_column *columns;
    double (*weigh)(const json_t *row); /* the heaviest row comes first */
} sections[] = {
    {"brokers", "/v1/brokers", broker_columns, weigh_broker},
    {"topics", "/v1/topics", topic_columns, weigh_topic},
    {"groups", "/v1/groups", group_columns, weigh_group},
    {"queues", NULL, queue_columns, weigh_group},
};
#define SECTIONS (sizeof sections / sizeof sections[0])

static void print_section(const struct section *section, const json_t *rows, size_t shown)
{
    json_t *sorted = document_sort_rows(rows, section->weigh);
    while (json_array_size(sorted) > shown) {
        json_array_remove(sorted, json_array_size(sorted) - 1);
    }
    putchar('\n');
    table_print(sorted, section->columns);
    json_decref(sorted);
    if (shown < json_array_size(rows)) {
        printf("and %zu more\n", json_array_size(rows) - shown);
    }
}

/* ---- Frames ---- */

/* Returns the number of lines. */
static size_t print_health(const json_t *health)
{
    const json_t *problems = json_object_get(health, "problems");
    printf("%s: %s%s%s, %s of %s brokers, %s partitions, %s\n", member_text(health, "cluster"),
           colour_code(colour_of(text_of(health, "status"))), member_text(health, "status"),
           colour_code(COLOUR_NONE), count_of(health, "brokers_live").text,
           count_of(health, "brokers_expected").text, count_of(health, "partitions").text,
           units_time(member_number(health, "time_ms")).text);
    size_t lines = 1;
    for (size_t i = 0; i < json_array_size(problems) && i < PROBLEMS_SHOWN; i++, lines++) {
        printf("%s\n", member_text(json_array_get(problems, i), "text"));
    }
    const json_t *missing = json_array_get(json_object_get(health, "missing"), 0);
    if (missing != NULL) {
        printf("Numbers may be incomplete: broker %.0f %s.\n", value_of(missing, "broker"),
               member_text(missing, "reason"));
        lines++;
    }
    return lines;
}

static size_t screen_lines(const struct top *top)
{
    struct winsize size = {0};
    if (!top->fills_screen) {
        return SIZE_MAX;
    }
    return ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_row > 0 ? size.ws_row : 24;
}

/* The tables take the free lines in turn. */
static void print_tables(const struct top *top, const json_t *frame)
{
    size_t used = print_health(json_object_get(frame, "health")) + 1;
    for (size_t i = 0; i < SECTIONS; i++) {
        used +=
            json_array_size(json_object_get(frame, sections[i].key)) > 0 ? TABLE_EXTRA_LINES : 0;
    }
    size_t lines = screen_lines(top);
    size_t shown[SECTIONS] = {0};
    for (size_t before = 0; before < used;) {
        before = used;
        for (size_t i = 0; i < SECTIONS && used < lines; i++) {
            if (shown[i] < json_array_size(json_object_get(frame, sections[i].key))) {
                shown[i]++;
                used++;
            }
        }
    }
    for (size_t i = 0; i < SECTIONS; i++) {
        if (shown[i] > 0) {
            print_section(&sections[i], json_object_get(frame, sections[i].key), shown[i]);
        }
    }
}

/* frame NULL: shows the error in its place. */
static void print_frame(const struct top *top, const json_t *frame, const char *error)
{
    if (top->options->json) {
        tool_write_json(frame, JSON_COMPACT | JSON_REAL_PRECISION(15));
        putchar('\n');
    } else if (!top->fills_screen) {
        print_tables(top, frame);
        fputs(top->frames_left > 1 ? "\n" : "", stdout);
    } else if (frame != NULL) {
        fputs(FRAME_BEGIN, stdout);
        print_tables(top, frame);
        fputs(FRAME_END, stdout);
    } else {
        printf(FRAME_BEGIN FRAME_END "%s\nTrying again; q ends.\n", tool_shown(error));
    }
    fflush(stdout);
}

/* Returns NULL with an error. */
static json_t *fetch_frame(const struct tool_options *options, struct admin_http_error *error)
{
    json_t *frame = json_pack("{so}", "health", admin_http_get_any(options, "/v1/health", error));
    json_t *document = NULL;
    for (size_t i = 0; frame != NULL && i < SECTIONS; i++) {
        if (sections[i].path != NULL) {
            json_decref(document);
            document = admin_http_get_any(options, sections[i].path, error);
        }
        if (document == NULL) {
            json_decref(frame);
            return NULL;
        }
        json_object_set(frame, sections[i].key, json_object_get(document, sections[i].key));
    }
    json_decref(document);
    return frame;
}

/* ---- The loop ---- */

/* Returns false when the user ends the command.  Any other key ends only the pause. */
static bool pause_for(const struct top *top, int64_t duration_ms)
{
    if (!top->reads_keys || progress_is_interrupted()) {
        return progress_pause((int)duration_ms);
    }
    struct pollfd keyboard = {.fd = STDIN_FILENO, .events = POLLIN};
    char key = 0;
    if (poll(&keyboard, 1, (int)duration_ms) > 0 &&
        (read(STDIN_FILENO, &key, 1) != 1 || key == 'q')) {
        return false;
    }
    return !progress_is_interrupted();
}

static int show_frames(struct top *top)
{
    for (bool is_first = true;; is_first = false) {
        struct admin_http_error error = {0};
        json_t *frame = fetch_frame(top->options, &error);
        if (frame == NULL && (is_first || error.is_refusal || !top->fills_screen)) {
            return tool_fail("%s", error.text);
        }
        int64_t wait_ms = member_number(json_object_get(frame, "health"), "refresh_ms");
        /* Rates need two samples, so a script never gets the first one. */
        if (top->fills_screen || !is_first) {
            print_frame(top, frame, error.text);
            top->frames_left--;
        }
        json_decref(frame);
        if (wait_ms < 0 || wait_ms > INTERVAL_MS_MAX || (!is_first && wait_ms < top->interval_ms)) {
            wait_ms = top->interval_ms;
        }
        if (!tool_output_is_good()) {
            return TOOL_FAILED;
        }
        if (top->frames_left == 0 || !pause_for(top, wait_ms)) {
            return TOOL_DONE;
        }
    }
}

static int run_top(const struct tool_options *options)
{
    const char *terminal = getenv("TERM");
    struct top top = {.options = options, .interval_ms = 2000};
    top.fills_screen = tool_output_is_terminal() && !options->json &&
                       tool_take_option(options, "--count") == NULL &&
                       (terminal == NULL || strcmp(terminal, "dumb") != 0);
    top.frames_left = top.fills_screen ? INT64_MAX : 1;
    if (!tool_take_duration(options, "--interval", 1000, INTERVAL_MS_MAX, &top.interval_ms) ||
        !tool_take_number(options, "--count", 1, INT32_MAX, &top.frames_left)) {
        return TOOL_USAGE;
    }
    struct termios before;
    progress_catch_interrupts();
    setvbuf(stdout, NULL, _IOFBF, 0); /* a frame that arrives line by line flickers */
    top.reads_keys = top.fills_screen && tcgetattr(STDIN_FILENO, &before) == 0;
    if (top.reads_keys) {
        struct termios single_keys = before;
        single_keys.c_lflag &= ~(tcflag_t)(ICANON | ECHO);
        tcsetattr(STDIN_FILENO, TCSANOW, &single_keys);
    }
    int status = show_frames(&top);
    if (top.reads_keys) {
        tcsetattr(STDIN_FILENO, TCSANOW, &before);
    }
    return status;
}

const struct tool_command command_top = {
    .group = "top",
    .name = "",
    .usage = "",
    .text = "Shows brokers, busy topics, and the groups and queues that lag, live.",
    .details = "The key q ends the view. In a pipe or with -o json, the command prints one frame.",
    .options =
        TOOL_OPTIONS({"--interval", 'i', "DURATION", "time between frames, 1s to 1m (default 2s)"},
                     {"--count", 'n', "N", "print N frames one below the other"}),
    .examples = TOOL_EXAMPLES("flotilla top", "flotilla top -n 10 -i 5s -o json"),
    .run = run_top,
};
