/* SPDX-License-Identifier: Apache-2.0
 *
 * acl_words.h -- turns the words of flotilla acl into ACLs, and ACLs into words.
 *
 * Locality: main thread.
 */
#ifndef CLI_COMMAND_ACL_WORDS_H
#define CLI_COMMAND_ACL_WORDS_H

#include "cli/tool/tool.h"
#include "cluster/acl.h"

/* Rows for TOOL_OPTIONS(): the options that name single resources. */
/* clang-format off */
#define ACL_WORDS_NAMES \
    {"--topic", 't', "NAME", "resource: a topic"}, \
    {"--group", 'g', "NAME", "resource: a consumer group"}, \
    {"--transactional-id", 0, "NAME", "resource: a transactional id"}, \
    {"--cluster", 0, NULL, "resource: the cluster"}
/* clang-format on */

/* The ACLs borrow their strings from the arguments and from this struct. */
struct acl_words {
    char principal[ACL_NAME_BYTES_MAX + 1]; /* "": not given */
    struct acl *acls;
    int32_t count;
};

/* Reads the user, --host and the resources.  Makes one ACL for each resource, with ANY as operation
 * and permission.  Returns false after a message.  The caller frees the words in both cases. */
bool acl_words_read(struct acl_words *words, const struct tool_options *options, const char *user);
/* Replaces each of these ACLs by one for each right in a list such as "read,describe" or
 * "producer".  The permission ANY makes questions: "all" then gives each single operation.  Returns
 * false after a message. */
bool acl_words_spread(struct acl_words *words, const char *operation_list,
                      enum acl_permission permission);
void acl_words_free(struct acl_words *words);

/* Returns {permission, principal, operation, resource_type, pattern, name, host}. */
json_t *acl_words_row(const struct acl *acl);
/* Prints a row as a line: "allow User:alice to read topic orders from 10.0.0.0/8". */
void acl_words_print(const json_t *row);
/* Prints the part "read topic orders from 10.0.0.0/8". */
void acl_words_print_action(const json_t *row);

#endif
