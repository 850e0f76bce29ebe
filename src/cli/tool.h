/* SPDX-License-Identifier: Apache-2.0
 *
 * tool.h -- options, output and errors of all commands of the command-line tool.
 *
 * The tool is a client like any other: it reaches brokers through librdkafka, and their status
 * through the admin port.
 *
 * Locality: main thread.
 */
#ifndef CLI_TOOL_H
#define CLI_TOOL_H

#include "cli/security.h"

#include <jansson.h>
#include <librdkafka/rdkafka.h>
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
};

/* Errors of librdkafka's connections. */
struct tool_problem {
    char text[256];     /* the last error; "" for none */
    bool tells_refusal; /* the next failure of TLS or SASL is printed */
};

struct tool_options {
    const char *brokers; /* bootstrap list */
    const char *admin;   /* admin addresses, separated by commas */
    bool json;
    int timeout_ms; /* longest wait for an answer */
    int reach_ms;   /* longest wait for the first broker that answers */
    struct security *security;
    struct tool_problem *problem;
    /* The arguments after the words of the command, without the options above. */
    int argument_count;
    char **arguments;
};

struct tool_command {
    const char *group; /* "topic" */
    const char *name;  /* "create"; "" when the group word is the whole command */
    const char *usage; /* arguments, for the help */
    const char *text;  /* one sentence */
    int (*run)(const struct tool_options *options);
};

int command_topic_create(const struct tool_options *options);
int command_topic_list(const struct tool_options *options);
int command_topic_describe(const struct tool_options *options);
int command_topic_configure(const struct tool_options *options);
int command_topic_delete(const struct tool_options *options);
int command_topic_elect(const struct tool_options *options);
int command_topic_reassign(const struct tool_options *options);
int command_group_list(const struct tool_options *options);
int command_group_describe(const struct tool_options *options);
int command_group_delete(const struct tool_options *options);
int command_group_reset_offsets(const struct tool_options *options);
int command_produce(const struct tool_options *options);
int command_consume(const struct tool_options *options);
int command_cluster_add(const struct tool_options *options);
int command_cluster_decommission(const struct tool_options *options);
int command_cluster_recover(const struct tool_options *options);
int command_cluster_status(const struct tool_options *options);
int command_raft_status(const struct tool_options *options);
int command_user_create(const struct tool_options *options);
int command_user_password(const struct tool_options *options);
int command_user_list(const struct tool_options *options);
int command_user_delete(const struct tool_options *options);
int command_acl_add(const struct tool_options *options);
int command_acl_list(const struct tool_options *options);
int command_acl_remove(const struct tool_options *options);
int command_acl_check(const struct tool_options *options);
int command_quota_set(const struct tool_options *options);
int command_quota_list(const struct tool_options *options);
int command_quota_remove(const struct tool_options *options);
int command_cert(const struct tool_options *options);
int command_cert_listener(const struct tool_options *options);
int command_cert_client(const struct tool_options *options);

/* Returns the value of "--name value", or NULL. */
const char *tool_take_option(const struct tool_options *options, const char *name);
bool tool_has_flag(const struct tool_options *options, const char *name);
/* Returns the position-th argument that is neither an option nor its value, or NULL.  flags lists
 * the options without a value, separated by blanks. */
const char *tool_positional(const struct tool_options *options, int position, const char *flags);
/* Checks that every option is in one of the two lists, which are separated by blanks.  Returns
 * false after a message. */
bool tool_check_options(const struct tool_options *options, const char *with_value,
                        const char *flags, int positionals_max);
/* Checks that no option of the list stands twice, as only the first would count.  Returns false
 * after a message. */
bool tool_check_once(const struct tool_options *options, const char *names);
/* Reads a number in [min, max].  Returns false after a message that names option and range. */
bool tool_parse_number(const char *name, const char *text, int64_t min, int64_t max,
                       int64_t *number);

/* Print "flotilla: ..." on standard error and return TOOL_FAILED or TOOL_USAGE. */
int tool_fail(const char *format, ...) __attribute__((format(printf, 1, 2)));
int tool_usage(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* Prints and releases the document. */
void tool_print_json(json_t *document);
/* Prints an array as JSON, or else row by row; `none` stands for an array without rows. */
void tool_print_rows(const struct tool_options *options, json_t *rows,
                     void (*print)(const json_t *row), const char *none);

/* Returns a client that has reached the cluster, or NULL after a message.  set: pairs of config
 * names and values with a final NULL, or NULL.  on_delivery: for a producer's messages, or NULL.
 * The options must outlive the client. */
rd_kafka_t *tool_client(const struct tool_options *options, rd_kafka_type_t type,
                        const char *const *set,
                        void (*on_delivery)(rd_kafka_t *client, const rd_kafka_message_t *message,
                                            void *context));

/* Reports a topic that the metadata does not list.  Returns TOOL_FAILED. */
int tool_fail_unlisted_topic(const struct tool_options *options, const char *topic);
/* Returns the number of partitions of a topic, or -1 after a message. */
int tool_count_partitions(const struct tool_options *options, const char *topic);

/* Returns options for an admin request with the timeout of the tool's options.  The caller destroys
 * them. */
rd_kafka_AdminOptions_t *tool_admin_options(rd_kafka_t *client, rd_kafka_admin_op_t operation,
                                            const struct tool_options *options);
/* Waits for the result, which the caller destroys, and shows the wait on a terminal.  Returns NULL
 * after the timeout. */
rd_kafka_event_t *tool_wait_for_result(rd_kafka_t *client, rd_kafka_queue_t *queue,
                                       const struct tool_options *options);

struct tool_admin_error {
    char text[400];
    bool is_refusal; /* TLS or authentication has failed, so another try is useless */
};

/* Reads a JSON document from an admin address.  The caller releases the document.  Returns NULL
 * with an error. */
json_t *tool_admin_get(const struct tool_options *options, const char *address, const char *path,
                       struct tool_admin_error *error);
/* Calls visit for every admin address of the options. */
void tool_admin_each(const struct tool_options *options,
                     void (*visit)(const char *address, void *context), void *context);

/* Returns whether to show progress: standard error is a terminal, and output is not JSON. */
bool tool_shows_progress(const struct tool_options *options);

#endif
