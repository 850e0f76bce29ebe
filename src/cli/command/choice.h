/* SPDX-License-Identifier: Apache-2.0
 *
 * choice.h -- chooses the topics, partitions and offsets of an admin client that a command line
 * names.
 *
 * Functions that return false have printed a message.
 *
 * Locality: main thread.
 */
#ifndef CLI_COMMAND_CHOICE_H
#define CLI_COMMAND_CHOICE_H

#include "cli/client/group_offsets.h"
#include "cli/client/partitions.h"

/* clang-format off */
#define CHOICE_REGEX_OPTION {"--regex", 'r', NULL, "names are regular expressions for whole names"}
#define CHOICE_PARTITION_OPTION {"--partition", 'p', "N[,N...]", "only these partitions"}
/* clang-format on */

/* Lies in the admin client's memory. */
struct choice {
    struct topic_list topics; /* by name */
    struct partition_set partitions;
};

/* Checks --partition, and with --regex the values of the option, before anything connects. */
bool choice_check(const struct tool_options *options, const char *option);
/* Chooses the topics that an option names, or all when it names none, and their partitions. Follows
 * --regex, --partition and --if-exists.  The option NULL stands for the arguments that are no
 * options. */
bool choice_take(struct admin_client *admin, const char *option, struct choice *choice);

/* Returns NULL after a message. */
const struct admin_topic *choice_find_topic(const struct admin_client *admin, const char *name);
/* Loads the metadata.  Returns the number of partitions of a topic, or -1 after a message. */
int choice_count_partitions(struct admin_client *admin, const char *topic);

/* A place in each partition. */
struct position {
    enum { POSITION_BEGINNING, POSITION_BEFORE_END, POSITION_OFFSET, POSITION_TIME } kind;
    int64_t number; /* offsets before the end, an offset, or milliseconds since 1970 */
};

/* Reads "beginning", "end", "N", "-N" or a time.  The position stays when the option is not given.
 */
bool choice_read_position(const struct tool_options *options, const char *option,
                          struct position *position);

/* An offset in each of some partitions. */
struct targets {
    struct partition_set partitions;
    struct offset_range *ranges; /* of their logs */
    int64_t *offsets;
};

/* Finds a position in the partitions.  Only a POSITION_OFFSET can lie outside of a log. */
bool choice_locate(struct admin_client *admin, const struct partition_set *partitions,
                   struct position position, struct targets *targets);
/* Checks that every target lies in its log. */
bool choice_check_targets(const struct targets *targets);
/* Returns the targets as new offsets of a group, at the same positions. */
struct group_offsets choice_group_offsets(struct admin_client *admin, struct wire_string group,
                                          const struct targets *targets);

#endif
