/* SPDX-License-Identifier: Apache-2.0
 *
 * acl_check.c -- flotilla acl check: says whether a user may do something, and which ACL
 * decides that.
 *
 * The command fetches the ACLs and decides with the brokers' own code.  Super users stand in the
 * brokers' config files, so the command cannot know them.
 */
#include "cli/client/acl_request.h"
#include "cli/client/configs.h"
#include "cli/command/acl_words.h"
#include "cli/command/command_table.h"
#include "cli/tool/output.h"

#include <stdio.h>

#define ALLOW_EVERYONE "allow.everyone.if.no.acl.found"

typedef struct acl_decision (*acl_authorizer)(const struct acl_table *table,
                                              const struct acl_question *question);

static struct acl_decision decide(acl_authorizer authorize, const struct acl_table *table,
                                  const struct acl *requested, struct cluster_address address)
{
    struct acl_question question = {.principal = requested->principal,
                                    .address = address,
                                    .operation = (enum acl_operation)requested->operation,
                                    .resource_type =
                                        (enum acl_resource_type)requested->resource_type,
                                    .resource_name = requested->resource_name};
    struct acl_decision decision = authorize(table, &question);
    if (decision.is_allowed || requested->operation != ACL_OPERATION_CREATE) {
        return decision;
    }
    /* Create on the cluster allows every topic, as in Kafka. */
    question.resource_type = ACL_RESOURCE_CLUSTER;
    question.resource_name = wire_string_from(ACL_CLUSTER_NAME);
    struct acl_decision of_cluster = authorize(table, &question);
    return of_cluster.is_allowed ? of_cluster : decision;
}

/* Returns whether an ACL for certain hosts says the opposite of the decision for all others. */
static bool depends_on_host(const struct acl_table *table, const struct acl *requested,
                            bool is_allowed)
{
    struct acl_table *alone = acl_table_new();
    bool depends = false;
    for (const struct acl *acl = acl_table_next(table, NULL); acl != NULL && !depends;
         acl = acl_table_next(table, acl)) {
        struct cluster_block block;
        if (cluster_block_parse(&block, acl->host) &&
            (acl->permission == ACL_PERMISSION_ALLOW) != is_allowed) {
            acl_table_add(alone, acl);
            depends = decide(acl_decide, alone, requested, block.address).reason != NULL;
            acl_table_remove(alone, acl);
        }
    }
    acl_table_free(alone);
    return depends;
}

static json_t *row_of(const struct acl *requested, struct acl_decision decision)
{
    json_t *row = acl_words_row(requested);
    json_object_del(row, "permission");
    json_object_del(row, "pattern");
    json_object_set_new(row, "allowed", json_boolean(decision.is_allowed));
    json_object_set_new(row, "acl",
                        decision.reason != NULL ? acl_words_row(decision.reason) : json_null());
    return row;
}

static void print_decision(const json_t *row)
{
    const json_t *acl = json_object_get(row, "acl");
    printf("%s %s ", member_text(row, "principal"),
           member_is_true(row, "allowed") ? "may" : "may NOT");
    acl_words_print_action(row);
    if (json_is_null(acl) && member_is_true(row, "allowed")) {
        printf("\n  because no ACL guards it, and allow_everyone_if_no_acl_found is set\n");
    } else if (json_is_null(acl)) {
        printf("\n  because no ACL allows it (only super users need none)\n");
    } else {
        printf("\n  because of the ACL: ");
        acl_words_print(acl);
    }
}

static int report_decisions(const struct tool_options *options, const struct acl_words *words,
                            acl_authorizer authorize, const struct acl_table *table,
                            struct cluster_address address)
{
    json_t *rows = json_array();
    int status = TOOL_DONE;
    for (int32_t i = 0; i < words->count; i++) {
        struct acl_decision decision = decide(authorize, table, &words->acls[i], address);
        if (address.family == 0 && depends_on_host(table, &words->acls[i], decision.is_allowed)) {
            json_decref(rows);
            return tool_usage("the answer depends on the client's address: add --host ADDRESS");
        }
        json_array_append_new(rows, row_of(&words->acls[i], decision));
        status = decision.is_allowed ? status : TOOL_FAILED;
    }
    tool_print_rows(options, rows, print_decision, "");
    json_decref(rows);
    return status;
}

/* Asks one broker after another.  Returns false too when the user may not read configs. */
static bool brokers_allow_everyone(struct admin_client *admin)
{
    json_t *configs = NULL;
    bool is_open = admin_load_metadata(admin);
    for (int32_t i = 0; is_open && configs == NULL && i < admin->broker_count; i++) {
        configs = configs_of_broker(admin, &admin->brokers[i], ALLOW_EVERYONE);
    }
    if (!json_is_object(configs)) {
        (void)tool_fail("the answer assumes that allow_everyone_if_no_acl_found is not set, "
                        "because the brokers' config cannot be read: %s",
                        admin->error);
    }
    const json_t *config = json_object_get(configs, ALLOW_EVERYONE);
    bool allows = member_is(config, "value", "true");
    json_decref(configs);
    return allows;
}

/* Returns true when allow_everyone_if_no_acl_found could change a decision. */
static bool leaves_open(const struct acl_table *table, const struct acl_words *words,
                        struct cluster_address address)
{
    for (int32_t i = 0; i < words->count; i++) {
        const struct acl *requested = &words->acls[i];
        struct acl_decision decision = decide(acl_decide, table, requested, address);
        if (decision.is_allowed !=
            decide(acl_decide_or_allow, table, requested, address).is_allowed) {
            return true;
        }
    }
    return false;
}

static int check(const struct tool_options *options, const struct acl_words *words,
                 struct cluster_address address)
{
    const struct acl of_user = acl_request_filter(words->principal);
    const struct acl of_everybody = acl_request_filter(ACL_WILDCARD_PRINCIPAL);
    struct acl_table *table = acl_table_new();
    int status = TOOL_FAILED;
    if (acl_request_describe(options->admin, &of_user, table) == TOOL_DONE &&
        acl_request_describe(options->admin, &of_everybody, table) == TOOL_DONE) {
        const struct acl of_all = acl_request_filter(NULL);
        if (!leaves_open(table, words, address) || !brokers_allow_everyone(options->admin)) {
            status = report_decisions(options, words, acl_decide, table, address);
        } else if (acl_request_describe(options->admin, &of_all, table) == TOOL_DONE) {
            status = report_decisions(options, words, acl_decide_or_allow, table, address);
        }
    }
    acl_table_free(table);
    return status;
}

static int run_acl_check(const struct tool_options *options)
{
    const char *operation_list = tool_positional(options, 1);
    const char *host = tool_take_option(options, "--host");
    struct cluster_address address = {0};
    if (operation_list == NULL) {
        return tool_usage("acl check needs a user and rights, as in: alice read --topic orders");
    }
    if (host != NULL && !cluster_address_parse(&address, wire_string_from(host))) {
        return tool_usage("--host takes the address of the client, not '%s'", host);
    }
    struct acl_words words;
    bool is_read = acl_words_read(&words, options, tool_positional(options, 0)) &&
                   acl_words_spread(&words, operation_list, ACL_PERMISSION_ANY);
    int status = is_read ? check(options, &words, address) : TOOL_USAGE;
    acl_words_free(&words);
    return status;
}

const struct tool_command command_acl_check = {
    .group = "acl",
    .name = "check",
    .usage = "USER RIGHTS RESOURCE...",
    .text = "Says whether the ACLs allow something, and why.",
    .details = "The exit status is 1 for a denial.",
    .options = TOOL_OPTIONS(ACL_WORDS_NAMES, {"--host", 0, "ADDRESS", "the client's address"}),
    .examples = TOOL_EXAMPLES("flotilla acl check alice write --topic orders"),
    .positionals_max = 2,
    .run = run_acl_check,
};
