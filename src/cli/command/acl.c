/* SPDX-License-Identifier: Apache-2.0
 *
 * acl.c -- flotilla acl add, list and remove.
 */
#include "cli/client/acl_request.h"
#include "cli/command/acl_words.h"
#include "cli/command/command_table.h"

#include <stdio.h>
#include <string.h>

/* clang-format off */
#define RESOURCE_OPTIONS ACL_WORDS_NAMES, \
    {"--topic-prefix", 0, "TEXT", "resource: the topics that begin with this text"}, \
    {"--group-prefix", 0, "TEXT", "resource: the groups that begin with this text"}, \
    {"--transactional-id-prefix", 0, "TEXT", "resource: the ids that begin with this text"}
#define RULE_OPTIONS \
    {"--allow", 0, "RIGHTS", "the allowed rights, separated by commas"}, \
    {"--deny", 0, "RIGHTS", "the denied rights, separated by commas"}, \
    {"--host", 0, "ADDRESS[/BITS]", "only for clients at these addresses"}, \
    RESOURCE_OPTIONS
/* clang-format on */

struct acl_command {
    /* Talks to the cluster, and puts the ACLs to print into the table. */
    int (*act)(const struct tool_options *options, struct acl_words *words,
               struct acl_table *table);
    void (*print)(const json_t *row);
};

static int run(const struct tool_options *options, const struct acl_command *command)
{
    struct acl_words words;
    struct acl_table *table = acl_table_new();
    json_t *rows = json_array();
    int status = acl_words_read(&words, options, tool_positional(options, 0))
                     ? command->act(options, &words, table)
                     : TOOL_USAGE;
    for (const struct acl *acl = acl_table_next(table, NULL); acl != NULL;
         acl = acl_table_next(table, acl)) {
        json_array_append_new(rows, acl_words_row(acl));
    }
    if (status == TOOL_DONE || json_array_size(rows) > 0) {
        tool_print_rows(options, rows, command->print, "no ACLs");
    }
    json_decref(rows);
    acl_table_free(table);
    acl_words_free(&words);
    return status;
}

/* Completes the ACLs with --allow or --deny.  Returns false after a message. */
static bool read_rule(const struct tool_options *options, struct acl_words *words)
{
    const char *allowed = tool_take_option(options, "--allow");
    const char *denied = tool_take_option(options, "--deny");
    if (*words->principal == 0 || (allowed == NULL) == (denied == NULL)) {
        return tool_refuse(
            "the command needs a user and either --allow or --deny, as in: alice --allow "
            "read --topic orders");
    }
    if (words->count > 0 && words->acls->host.length > ACL_HOST_BYTES_MAX) {
        return tool_refuse("--host is longer than %d bytes", ACL_HOST_BYTES_MAX);
    }
    return allowed != NULL ? acl_words_spread(words, allowed, ACL_PERMISSION_ALLOW)
                           : acl_words_spread(words, denied, ACL_PERMISSION_DENY);
}

/* ---- add ---- */

/* Refuses an ACL that brokers would store but never apply: a denial would only seem to hold. */
static int check_can_apply(const struct acl *acl)
{
    struct cluster_block block;
    const char *name = acl->resource_name.data; /* an argument, so it has a final 0 */
    if (!wire_string_equal(acl->host, ACL_WILDCARD) && !cluster_block_parse(&block, acl->host)) {
        return tool_usage("--host takes an address or a block such as 10.0.0.0/8, not '%s'",
                          acl->host.data);
    }
    bool is_wildcard = acl->pattern_type == ACL_PATTERN_LITERAL && strcmp(name, ACL_WILDCARD) == 0;
    if (acl->resource_type == ACL_RESOURCE_TOPIC && !is_wildcard && strpbrk(name, "*?, ") != NULL) {
        return tool_usage("no topic can be named '%s': repeat --topic for several, or use "
                          "--topic-prefix without a star",
                          name);
    }
    return TOOL_DONE;
}

static int add(const struct tool_options *options, struct acl_words *words, struct acl_table *added)
{
    int status = read_rule(options, words) ? TOOL_DONE : TOOL_USAGE;
    for (int32_t i = 0; i < words->count && status == TOOL_DONE; i++) {
        status = check_can_apply(&words->acls[i]);
    }
    return status == TOOL_DONE
               ? acl_request_create(options->admin, words->acls, words->count, added)
               : status;
}

static void print_added(const json_t *row)
{
    printf("added: ");
    acl_words_print(row);
}

static int run_acl_add(const struct tool_options *options)
{
    return run(options, &(struct acl_command){add, print_added});
}

/* ---- list ---- */

static int list(const struct tool_options *options, struct acl_words *words,
                struct acl_table *found)
{
    struct acl filter = acl_request_filter(*words->principal != 0 ? words->principal : NULL);
    int status =
        words->count == 0 ? acl_request_describe(options->admin, &filter, found) : TOOL_DONE;
    for (int32_t i = 0; i < words->count && status == TOOL_DONE; i++) {
        const struct acl *resource = &words->acls[i];
        filter.resource_type = resource->resource_type;
        filter.resource_name = resource->resource_name;
        filter.pattern_type = resource->pattern_type == ACL_PATTERN_LITERAL ? ACL_PATTERN_MATCH
                                                                            : ACL_PATTERN_PREFIXED;
        status = acl_request_describe(options->admin, &filter, found);
    }
    return status;
}

static int run_acl_list(const struct tool_options *options)
{
    return run(options, &(struct acl_command){list, acl_words_print});
}

/* ---- remove ---- */

static int remove_named(const struct tool_options *options, struct acl_words *words,
                        struct acl_table *removed)
{
    if (!read_rule(options, words)) {
        return TOOL_USAGE;
    }
    int status = acl_request_delete(options->admin, words->acls, words->count, removed);
    if (status == TOOL_DONE && acl_table_count(removed) == 0) {
        return tool_fail(
            "%s has no such ACL; name it as flotilla acl list shows it, with its --host",
            words->principal);
    }
    return status;
}

static int remove_all(const struct tool_options *options, struct acl_words *words,
                      struct acl_table *removed)
{
    if (*words->principal == 0 || options->argument_count != 2) {
        return tool_usage("--all removes every ACL of one user, and takes nothing but the user");
    }
    const struct acl filter = acl_request_filter(words->principal);
    return acl_request_delete(options->admin, &filter, 1, removed);
}

static void print_removed(const json_t *row)
{
    printf("removed: ");
    acl_words_print(row);
}

static int run_acl_remove(const struct tool_options *options)
{
    return run(options,
               &(struct acl_command){tool_has_flag(options, "--all") ? remove_all : remove_named,
                                     print_removed});
}

const struct tool_command command_acl_add = {
    .group = "acl",
    .name = "add",
    .usage = "USER --allow|--deny RIGHTS RESOURCE...",
    .text = "Allows or denies something to a user.",
    .details = "A denial wins.  '*' means every user or name.\n"
               "RIGHTS: producer, consumer, all, read, write, create, delete, alter, describe,\n"
               "describe-configs, alter-configs, idempotent-write, cluster-action",
    .options = TOOL_OPTIONS(RULE_OPTIONS),
    .examples =
        TOOL_EXAMPLES("flotilla acl add alice --allow consumer --topic orders --group billing"),
    .positionals_max = 1,
    .run = run_acl_add,
};

const struct tool_command command_acl_list = {
    .group = "acl",
    .name = "list",
    .alias = "ls",
    .usage = "[USER] [RESOURCE...]",
    .text = "Lists the ACLs, or those of a user or resource.",
    .options = TOOL_OPTIONS(RESOURCE_OPTIONS),
    .examples = TOOL_EXAMPLES("flotilla acl list --topic orders"),
    .positionals_max = 1,
    .run = run_acl_list,
};

const struct tool_command command_acl_remove = {
    .group = "acl",
    .name = "remove",
    .alias = "rm",
    .usage = "USER --allow|--deny RIGHTS RESOURCE... | USER --all",
    .text = "Removes the ACLs that acl add makes of the same words.",
    .options = TOOL_OPTIONS(RULE_OPTIONS, {"--all", 0, NULL, "remove every ACL of the user"}),
    .examples = TOOL_EXAMPLES("flotilla acl remove alice --allow read --topic orders"),
    .positionals_max = 1,
    .run = run_acl_remove,
};
