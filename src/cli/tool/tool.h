/* SPDX-License-Identifier: Apache-2.0
 *
 * tool.h -- options, output and errors of all commands of the command-line tool.
 *
 * The tool is a client like any other: it reaches brokers by Kafka's protocol, and their status
 * through the admin port.
 *
 * Locality: main thread.
 */
#ifndef CLI_TOOL_TOOL_H
#define CLI_TOOL_TOOL_H

#include "cli/tool/security.h"

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Between the items of a list as people type it: "1, 2,3". */
#define TOOL_LIST_SEPARATORS ", \t\n"

/* Exit statuses. */
enum tool_status {
    TOOL_DONE = 0,
    TOOL_FAILED = 1, /* the cluster refused or could not be reached */
    TOOL_USAGE = 2,  /* the command line is wrong */
    TOOL_UNWELL = 3, /* cluster health has found a problem */
};

/* Errors of librdkafka's connections. */
struct tool_problem {
    char text[256];       /* the last error; "" for none */
    bool reports_refusal; /* the next failure of TLS or SASL is printed */
};

/* An option with its value, or an argument that is no option. */
struct tool_argument {
    const char *option; /* the long name, as in "--topic"; NULL: not an option */
    const char *value;  /* "true" for an option that takes none */
};

/* The hash that chooses the partition of a key. */
enum partitioner {
    PARTITIONER_DEFAULT, /* CRC-32, as the user has chosen none */
    PARTITIONER_CRC32,
    PARTITIONER_MURMUR2,
};

struct tool_options {
    const char *brokers;            /* bootstrap list */
    const char *admin_addresses;    /* separated by commas; NULL: the brokers name them */
    const char *registry_addresses; /* the same for the schema registry */
    bool has_default_brokers;       /* the user has not named any */
    bool json;
    bool prefers_tables; /* where a command also has plain lines for scripts */
    int timeout_ms;      /* longest wait for a response */
    int reach_ms;        /* longest wait for the first broker that responds */
    bool tries_once;     /* an address without a broker is not tried again */
    enum partitioner partitioner;
    json_t *profiles; /* the file of profiles, which owns some of these texts; or NULL */
    struct security *security;
    struct tool_problem *problem;
    struct admin_client *admin; /* for one run of the command, without connections at first */
    /* The shared options of the command line, by their row in shared_options[]; NULL: not given. */
    const char *const *shared;
    /* The arguments after the words of the command, without the shared options. */
    int argument_count;
    struct tool_argument *arguments;
};

struct tool_option {
    const char *name;  /* "--partitions" */
    char letter;       /* 'p' for -p, or 0 */
    const char *value; /* "N", or choices such as "all|1|0"; NULL: the option takes none */
    const char *text;  /* one line */
};

#define TOOL_OPTIONS(...) ((const struct tool_option[]){__VA_ARGS__, {0}})
#define TOOL_EXAMPLES(...) ((const char *const[]){__VA_ARGS__, NULL})
#define TOOL_ANY_COUNT INT32_MAX
/* A command with this row is run again and again. */
/* clang-format off */
#define TOOL_WATCH_OPTION {"--watch", 'w', NULL, "show it again every two seconds"}
/* clang-format on */

/* A command.  Parser, help, manual and completion all read these rows. */
struct tool_command {
    const char *group;                 /* "topic" */
    const char *name;                  /* "create"; "" when the group word is the whole command */
    const char *alias;                 /* a second word for the name, or NULL */
    const char *usage;                 /* the arguments, and the options that must be given */
    const char *text;                  /* one sentence */
    const char *details;               /* further lines, or NULL */
    const struct tool_option *options; /* TOOL_OPTIONS(), or NULL */
    const char *const *examples;       /* TOOL_EXAMPLES(), or NULL */
    int positionals_max;
    bool is_local; /* works on files alone, so it must not ask for a password */
    int (*run)(const struct tool_options *options);
};

/* Returns the first value of an option, or NULL. */
const char *tool_take_option(const struct tool_options *options, const char *name);
bool tool_has_flag(const struct tool_options *options, const char *name);
/* Returns the position-th argument that is no option, or NULL. */
const char *tool_positional(const struct tool_options *options, int position);
/* Returns the next value of a repeated option, or NULL after the last.  *cursor begins at 0.  The
 * name NULL gives the arguments that are no options. */
const char *tool_next_value(const struct tool_options *options, const char *name, int *cursor);
/* Checks that at most one option of a list, separated by blanks, is given.  Returns false after a
 * message. */
bool tool_check_exclusive(const struct tool_options *options, const char *names);
/* Checks that no option of the list stands twice, as only the first would count.  Returns false
 * after a message. */
bool tool_check_once(const struct tool_options *options, const char *names);
/* Reads a number in [min, max].  Returns false after a message that names option and range. */
bool tool_parse_number(const char *name, const char *text, int64_t min, int64_t max,
                       int64_t *number);

/* Read the value of an option in [min, max], in the forms of units.h.  The result stays as it is
 * when the option is not given.  Return false after a message. */
bool tool_take_number(const struct tool_options *options, const char *name, int64_t min,
                      int64_t max, int64_t *number);
bool tool_take_duration(const struct tool_options *options, const char *name, int64_t min,
                        int64_t max, int64_t *duration_ms);
bool tool_take_size(const struct tool_options *options, const char *name, int64_t min, int64_t max,
                    int64_t *bytes);
bool tool_take_time(const struct tool_options *options, const char *name, int64_t *time_ms);

/* Print "flotilla: ..." on standard error and return TOOL_FAILED or TOOL_USAGE. */
int tool_fail(const char *format, ...) __attribute__((format(printf, 1, 2)));
int tool_usage(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Prints in the same way, for a function that returns false after a message. */
bool tool_refuse(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* Prints and releases the document. */
void tool_print_json(json_t *document);
/* Prints the document as JSON, or else through print.  Releases the document. */
void tool_print(const struct tool_options *options, json_t *document,
                void (*print)(const json_t *document));
/* Prints the document as JSON, or else the text.  Releases the document, and returns TOOL_DONE. */
int tool_report(const struct tool_options *options, json_t *document, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Replaces a file in one step; only the user may read it.  Returns false after a message. */
bool tool_save_json(const json_t *document, const char *path);
/* Prints an array as JSON, or else row by row; `none` stands for an array without rows. */
void tool_print_rows(const struct tool_options *options, json_t *rows,
                     void (*print)(const json_t *row), const char *none);

/* Returns whether to show progress: standard error is a terminal, and output is not JSON. */
bool tool_shows_progress(const struct tool_options *options);

#endif
