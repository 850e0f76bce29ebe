/* SPDX-License-Identifier: Apache-2.0
 *
 * flotilla.c -- the command-line tool's main: finds the row of the command and runs it.
 *
 * Exit status: 0 done, 1 the cluster refused or could not be reached, 2 the command line is wrong.
 */
#include "cli/output.h"
#include "cli/shared_options.h"
#include "cli/tool.h"

#include <stdio.h>
#include <string.h>

#define VERSION_TEXT "flotilla 0.1.0"

static const struct tool_command commands[] = {
    {"topic", "create",
     "NAME [--partitions N] [--replication-factor N] [--config KEY=VALUE[,KEY=VALUE...]]",
     "Creates a topic and waits until its partitions have leaders.", command_topic_create},
    {"topic", "list", "", "Lists the topics.", command_topic_list},
    {"topic", "describe", "NAME", "Shows partitions, leaders, replicas, offsets and configs.",
     command_topic_describe},
    {"topic", "configure", "NAME [KEY=VALUE ...] [--delete KEY[,KEY...]] [--dry-run]",
     "Sets topic configs; --delete returns them to their defaults.  Other configs stay.",
     command_topic_configure},
    {"topic", "delete", "NAME", "Deletes a topic and its data.", command_topic_delete},
    {"topic", "reassign",
     "NAME --replicas 1,2,3 [--partition N] [--replication-factor N] [--wait]\n"
     "      | NAME --cancel [--partition N] [--wait] | [NAME] --list",
     "Moves the partitions of a topic to other brokers, which take turns as preferred leaders.",
     command_topic_reassign},
    {"topic", "elect", "[NAME [--partition N]]",
     "Gives the leadership of partitions back to their preferred leaders; without NAME, of all "
     "topics.",
     command_topic_elect},
    {"group", "list", "", "Lists the consumer groups and their states.", command_group_list},
    {"group", "describe", "GROUP",
     "Shows the members of a consumer group, their partitions, and the lag.",
     command_group_describe},
    {"group", "delete", "GROUP",
     "Deletes a consumer group without members, and its committed offsets.", command_group_delete},
    {"group", "reset-offsets", "GROUP --topic NAME [--partition N] --to beginning|end|OFFSET",
     "Sets the offsets at which a consumer group without members continues.",
     command_group_reset_offsets},
    {"produce", "",
     "TOPIC [--partition N] [--key-separator TEXT] [--acks all|1|0] [--compression CODEC]",
     "Sends every line of standard input as a message.", command_produce},
    {"consume", "",
     "TOPIC [--partition N | --group NAME] [--offset beginning|end|N] [--count N] [--exit]",
     "Prints messages.  --group continues at the group's committed offsets, --exit stops at the "
     "end.",
     command_consume},
    {"cluster", "add", "BROKER [--no-move] [--patience-ms N]",
     "Waits until a new broker has joined the cluster, and moves a fair share of the replicas to "
     "it.",
     command_cluster_add},
    {"cluster", "decommission", "BROKER [--cancel] [--no-wait]",
     "Moves the replicas of a broker to the others, and removes it from the cluster.",
     command_cluster_decommission},
    {"cluster", "recover", "--lost 2,3 --data-directory DIR [--yes]",
     "The last resort when the data of most brokers is lost for good: the remaining copies "
     "continue\n"
     "without them.  Shows the cost and asks before it changes anything.  Run it on the machine of "
     "a\n"
     "broker that still has its data; DIR is the data_directory of that broker.",
     command_cluster_recover},
    {"cluster", "status", "", "Shows the brokers, the controller and the health of the partitions.",
     command_cluster_status},
    {"raft", "status", "[--group ID]", "Shows every Raft group: leader, term, indexes, lag.",
     command_raft_status},
    {"user", "create", "NAME [--new-password-file FILE] [--iterations N]",
     "Creates a user for SCRAM and PLAIN.  Asks for the password unless a file has it.",
     command_user_create},
    {"user", "password", "NAME [--new-password-file FILE] [--iterations N]",
     "Changes the password of a user.", command_user_password},
    {"user", "list", "", "Lists the users.", command_user_list},
    {"user", "delete", "NAME", "Deletes a user.  The user's ACLs and quotas stay.",
     command_user_delete},
    {"acl", "add", "USER --allow|--deny RIGHT[,RIGHT...] RESOURCE... [--host ADDRESS[/BITS]]",
     "Allows or denies something to a user.  A denial wins.  '*' means every user or name.\n"
     "RIGHT: producer, consumer, all, read, write, create, delete, alter, describe,\n"
     "  describe-configs, alter-configs, idempotent-write, cluster-action\n"
     "RESOURCE: --topic NAME, --topic-prefix TEXT, --group NAME, --group-prefix TEXT,\n"
     "  --transactional-id NAME, --transactional-id-prefix TEXT, --cluster",
     command_acl_add},
    {"acl", "list", "[USER] [RESOURCE...]",
     "Lists the ACLs, or those that name a user or apply to a resource.", command_acl_list},
    {"acl", "remove",
     "USER --allow|--deny RIGHT[,RIGHT...] RESOURCE... [--host ADDRESS[/BITS]]\n"
     "      | USER --all",
     "Removes the ACLs that acl add makes of the same words, or all ACLs of a user.",
     command_acl_remove},
    {"acl", "check", "USER RIGHT[,RIGHT...] RESOURCE... [--host ADDRESS]",
     "Says whether the ACLs allow something, and why.  The exit status is 1 when they do not.",
     command_acl_check},
    {"quota", "set",
     "WHOSE [--produce BYTES] [--fetch BYTES] [--request-time PERCENT]\n"
     "      [--connections N]",
     "Limits what clients may use of each broker in a second, as in --produce 10MiB.\n"
     "WHOSE: --for-user NAME, --for-client-id NAME or both; for --connections,\n"
     "  --for-address ADDRESS.  '*' sets the default.",
     command_quota_set},
    {"quota", "list", "[WHOSE]", "Lists the quotas.", command_quota_list},
    {"quota", "remove", "WHOSE [--produce] [--fetch] [--request-time] [--connections]",
     "Removes the named quotas, or all quotas of a user, client id or address.",
     command_quota_remove},
    {"cert", "listener", "NAME --directory DIR --hosts NAME,... [--days N] [--renew]",
     "Makes or renews the certificate that a listener shows to clients, who trust DIR/ca.pem.",
     command_cert_listener},
    {"cert", "client", "NAME --directory DIR [--days N] [--renew]",
     "Makes or renews the certificate of a client, for listeners that trust DIR/clients-ca.pem.",
     command_cert_client},
    {"cert", "",
     "--directory DIR [--cluster NAME] [--for 1,2,3] [--hosts NAME,...] [--days N] [--renew]",
     "Makes or renews the certificates of brokers, and makes an authority if the directory has "
     "none.\n"
     "--for 4 adds broker 4 to the authority.  See also cert listener and cert client.",
     command_cert},
};

/* Prints a text with six blanks before each line. */
static void print_indented(FILE *out, const char *text)
{
    for (const char *end = strchr(text, '\n'); end != NULL; end = strchr(text, '\n')) {
        fprintf(out, "      %.*s\n", (int)(end - text), text);
        text = end + 1;
    }
    fprintf(out, "      %s\n", text);
}

/* Prints the commands of a group, or all.  Returns their number. */
static int print_commands(FILE *out, const char *group)
{
    int count = 0;
    for (size_t i = 0; i < sizeof commands / sizeof commands[0]; i++) {
        const struct tool_command *command = &commands[i];
        if (group != NULL && strcmp(command->group, group) != 0) {
            continue;
        }
        count++;
        fprintf(out, "  %s%s%s%s%s\n", command->group, *command->name != 0 ? " " : "",
                command->name, *command->usage != 0 ? " " : "", command->usage);
        print_indented(out, command->text);
    }
    return count;
}

static void print_help(FILE *out)
{
    fprintf(out, "Usage: flotilla COMMAND [ARGUMENTS] [OPTIONS]\n\nCommands:\n");
    print_commands(out, NULL);
    fprintf(out, "\nOptions of every command:\n");
    shared_options_print_help(out);
    fprintf(out,
            "\nflotilla COMMAND --help prints one command's arguments, --version the version.\n");
}

/* Returns false for the commands that work on files alone, which must not ask for a password. */
static bool connects(const struct tool_command *command)
{
    return strcmp(command->group, "cert") != 0 && command->run != command_cluster_recover;
}

static const struct tool_command *find_command(int count, char **arguments, int *words)
{
    for (size_t i = 0; i < sizeof commands / sizeof commands[0]; i++) {
        bool has_name = *commands[i].name != 0;
        *words = has_name ? 2 : 1;
        if (count >= *words && strcmp(arguments[0], commands[i].group) == 0 &&
            (!has_name || strcmp(arguments[1], commands[i].name) == 0)) {
            return &commands[i];
        }
    }
    return NULL;
}

/* Reports a command that does not exist, or prints the help of its group. */
static int refuse_words(const struct tool_options *options)
{
    const char *first = options->arguments[0];
    const char *second = options->argument_count > 1 ? options->arguments[1] : NULL;
    bool asks_help = second == NULL || strcmp(second, "--help") == 0 || strcmp(second, "-h") == 0;
    if (asks_help && print_commands(second == NULL ? stderr : stdout, first) > 0) {
        return second == NULL ? TOOL_USAGE : TOOL_DONE;
    }
    return tool_usage("unknown command '%s%s%s'; flotilla --help lists them", first,
                      second != NULL ? " " : "", second != NULL ? second : "");
}

static int run(struct tool_options *options)
{
    if (options->argument_count == 0) {
        print_help(stderr);
        return TOOL_USAGE;
    }
    const char *first = options->arguments[0];
    if (strcmp(first, "--help") == 0 || strcmp(first, "-h") == 0 || strcmp(first, "help") == 0) {
        print_help(stdout);
        return TOOL_DONE;
    }
    if (strcmp(first, "--version") == 0) {
        puts(VERSION_TEXT);
        return TOOL_DONE;
    }
    int words;
    const struct tool_command *command =
        find_command(options->argument_count, options->arguments, &words);
    if (command == NULL) {
        return refuse_words(options);
    }
    options->arguments += words;
    options->argument_count -= words;
    if (tool_has_flag(options, "--help") || tool_has_flag(options, "-h")) {
        printf("Usage: flotilla %s%s%s%s%s\n%s\n", command->group, *command->name != 0 ? " " : "",
               command->name, *command->usage != 0 ? " " : "", command->usage, command->text);
        return TOOL_DONE;
    }
    if (connects(command) && !security_prepare(options->security)) {
        return TOOL_USAGE;
    }
    return command->run(options);
}

int main(int count, char **arguments)
{
    struct tool_problem problem = {0};
    struct security security = {0};
    struct tool_options options = {.security = &security, .problem = &problem};
    if (!shared_options_take(&options, count - 1, arguments + 1)) {
        return TOOL_USAGE;
    }
    int status = run(&options);
    security_wipe(&security);
    return tool_output_end() || status != TOOL_DONE ? status : TOOL_FAILED;
}
