/* SPDX-License-Identifier: Apache-2.0
 *
 * acl_words.c -- see acl_words.h.
 */
#include "cli/command/acl_words.h"

#include "base/memory.h"
#include "cli/tool/output.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#define WORD_BYTES 32
#define PRINCIPAL_TYPE "User:"
#define MAY(operation) (1U << ACL_OPERATION_##operation)
#define MAY_CONFIGS (MAY(DESCRIBE_CONFIGS) | MAY(ALTER_CONFIGS))

/* Sets of operations for each type of resource.  The shorthands are those of kafka-acls.sh. */
static const struct kind {
    const char *option;
    const char *prefix_option;
    unsigned meaningful;
    unsigned producer;
    unsigned consumer;
} kinds[] = {
    [ACL_RESOURCE_TOPIC] = {"--topic", "--topic-prefix",
                            MAY(READ) | MAY(WRITE) | MAY(CREATE) | MAY(DELETE) | MAY(ALTER) |
                                MAY(DESCRIBE) | MAY_CONFIGS,
                            .producer = MAY(WRITE) | MAY(DESCRIBE) | MAY(CREATE),
                            .consumer = MAY(READ) | MAY(DESCRIBE)},
    [ACL_RESOURCE_GROUP] = {"--group", "--group-prefix",
                            MAY(READ) | MAY(DELETE) | MAY(DESCRIBE) | MAY_CONFIGS,
                            .consumer = MAY(READ)},
    [ACL_RESOURCE_CLUSTER] = {"--cluster", .meaningful = MAY(CREATE) | MAY(ALTER) | MAY(DESCRIBE) |
                                                         MAY(CLUSTER_ACTION) |
                                                         MAY(IDEMPOTENT_WRITE) | MAY_CONFIGS},
    [ACL_RESOURCE_TRANSACTIONAL_ID] = {"--transactional-id", "--transactional-id-prefix",
                                       MAY(WRITE) | MAY(DESCRIBE) | MAY(TWO_PHASE_COMMIT),
                                       .producer = MAY(WRITE) | MAY(DESCRIBE)},
};

/* Turns Kafka's "DescribeConfigs" into "describe-configs".  Returns word. */
static const char *word_of(const char *name, char word[WORD_BYTES])
{
    size_t used = 0;
    for (const char *at = name; *at != 0 && used + 2 < WORD_BYTES; at++) {
        if (at != name && isupper((unsigned char)*at)) {
            word[used++] = '-';
        }
        word[used++] = (char)tolower((unsigned char)*at);
    }
    word[used] = 0;
    return word;
}

/* ---- User, host and resources ---- */

/* Sets type and pattern.  Returns false for an option that names no resource. */
static bool read_resource_option(struct acl *acl, const char *option)
{
    for (int type = ACL_RESOURCE_TOPIC; type <= ACL_RESOURCE_TRANSACTIONAL_ID; type++) {
        bool is_prefix =
            kinds[type].prefix_option != NULL && strcmp(option, kinds[type].prefix_option) == 0;
        if (is_prefix || strcmp(option, kinds[type].option) == 0) {
            acl->resource_type = (int8_t)type;
            acl->pattern_type = is_prefix ? ACL_PATTERN_PREFIXED : ACL_PATTERN_LITERAL;
            return true;
        }
    }
    return false;
}

static bool read_principal(struct acl_words *words, const char *user)
{
    bool has_type = strncmp(user, PRINCIPAL_TYPE, strlen(PRINCIPAL_TYPE)) == 0;
    size_t length = (size_t)snprintf(words->principal, sizeof words->principal, "%s%s",
                                     has_type ? "" : PRINCIPAL_TYPE, user);
    if (length == strlen(PRINCIPAL_TYPE) || length >= sizeof words->principal) {
        return tool_refuse("the name of the user is empty or too long");
    }
    return true;
}

bool acl_words_read(struct acl_words *words, const struct tool_options *options, const char *user)
{
    const char *host = tool_take_option(options, "--host");
    *words = (struct acl_words){
        .acls = memory_allocate((size_t)options->argument_count * sizeof *words->acls)};
    if (!tool_check_once(options, "--host --allow --deny") ||
        (user != NULL && !read_principal(words, user))) {
        return false;
    }
    struct acl acl = {.principal = wire_string_from(user != NULL ? words->principal : NULL),
                      .host = wire_string_from(host != NULL ? host : ACL_WILDCARD),
                      .operation = ACL_OPERATION_ANY,
                      .permission = ACL_PERMISSION_ANY};
    for (int i = 0; i < options->argument_count; i++) {
        const char *option = options->arguments[i].option;
        if (option == NULL || !read_resource_option(&acl, option)) {
            continue;
        }
        const char *name = ACL_CLUSTER_NAME;
        if (acl.resource_type != ACL_RESOURCE_CLUSTER) {
            name = options->arguments[i].value;
        }
        if (*name == 0 || strlen(name) > ACL_NAME_BYTES_MAX) {
            return tool_refuse("%s takes a name of 1 to %d bytes", option, ACL_NAME_BYTES_MAX);
        }
        acl.resource_name = wire_string_from(name);
        words->acls[words->count++] = acl;
    }
    return true;
}

void acl_words_free(struct acl_words *words)
{
    memory_free(words->acls);
}

/* ---- Operations ---- */

/* Returns the operations that a name means for a kind of resource; none for an unknown name. */
static unsigned operations_of(const char *operation_name, const struct kind *kind, bool is_question)
{
    char word[WORD_BYTES];
    if (strcasecmp(operation_name, "producer") ==
        0) { /* works without Create, once the topic exists */
        return is_question ? kind->producer & ~MAY(CREATE) : kind->producer;
    }
    if (strcasecmp(operation_name, "consumer") == 0) {
        return kind->consumer;
    }
    if (strcasecmp(operation_name, "all") == 0) {
        return is_question ? kind->meaningful : MAY(ALL);
    }
    for (int operation = ACL_OPERATION_READ; operation < ACL_OPERATION_END; operation++) {
        const char *name = acl_operation_name(operation);
        if (strcasecmp(operation_name, name) == 0 ||
            strcasecmp(operation_name, word_of(name, word)) == 0) {
            return kind->meaningful & 1U << operation;
        }
    }
    return 0;
}

static bool refuse_operations(const char *operation_list, const struct kind *kind)
{
    char list[256] = "all";
    char word[WORD_BYTES];
    for (int operation = ACL_OPERATION_READ; operation < ACL_OPERATION_END; operation++) {
        size_t used = strlen(list);
        if ((kind->meaningful & 1U << operation) != 0) {
            snprintf(list + used, sizeof list - used, ", %s",
                     word_of(acl_operation_name(operation), word));
        }
    }
    return tool_refuse("'%s' is no right for %s, which takes: %s%s%s", operation_list, kind->option,
                       kind->producer != 0 ? "producer, " : "",
                       kind->consumer != 0 ? "consumer, " : "", list);
}

static bool names_type(const struct acl_words *words, enum acl_resource_type type)
{
    for (int32_t i = 0; i < words->count; i++) {
        if (words->acls[i].resource_type == (int8_t)type) {
            return true;
        }
    }
    return false;
}

/* Adds the operations of one name to the set of each type of resource. */
static bool take_operation(const struct acl_words *words, const char *operation_name,
                           enum acl_permission permission, unsigned operations[ACL_RESOURCE_END])
{
    bool is_consumer = strcasecmp(operation_name, "consumer") == 0;
    if (permission == ACL_PERMISSION_DENY &&
        (is_consumer || strcasecmp(operation_name, "producer") == 0)) {
        return tool_refuse("--deny %s would hide the topic as well: deny %s", operation_name,
                           is_consumer ? "read" : "write");
    }
    if (is_consumer &&
        !(names_type(words, ACL_RESOURCE_TOPIC) && names_type(words, ACL_RESOURCE_GROUP))) {
        return tool_refuse(
            "a consumer needs a --topic and a --group; for one of them alone, use read");
    }
    unsigned found = 0;
    for (int32_t i = 0; i < words->count; i++) {
        int8_t type = words->acls[i].resource_type;
        unsigned meant =
            operations_of(operation_name, &kinds[type], permission == ACL_PERMISSION_ANY);
        operations[type] |= meant;
        found |= meant;
    }
    return found != 0 || refuse_operations(operation_name, &kinds[words->acls->resource_type]);
}

/* Demands that every name fits some resource, and that every resource gets some operation. */
static bool take_operations(const struct acl_words *words, const char *operation_list,
                            enum acl_permission permission, unsigned operations[ACL_RESOURCE_END])
{
    char *copy = memory_duplicate_string(operation_list);
    char *rest = copy;
    bool good = true;
    for (char *operation_name = strtok_r(copy, TOOL_LIST_SEPARATORS, &rest);
         operation_name != NULL && good;
         operation_name = strtok_r(NULL, TOOL_LIST_SEPARATORS, &rest)) {
        good = take_operation(words, operation_name, permission, operations);
    }
    memory_free(copy);
    for (int32_t i = 0; i < words->count && good; i++) {
        int8_t type = words->acls[i].resource_type;
        good = operations[type] != 0 || refuse_operations(operation_list, &kinds[type]);
    }
    return good;
}

bool acl_words_spread(struct acl_words *words, const char *operation_list,
                      enum acl_permission permission)
{
    unsigned operations[ACL_RESOURCE_END] = {0};
    if (words->count == 0) {
        return tool_refuse(
            "the command needs a resource, such as --topic NAME, --group NAME or --cluster");
    }
    if (!take_operations(words, operation_list, permission, operations)) {
        return false;
    }
    struct acl *acls = memory_allocate((size_t)words->count * ACL_OPERATION_END * sizeof *acls);
    int32_t count = 0;
    for (int32_t i = 0; i < words->count; i++) {
        struct acl acl = words->acls[i];
        acl.permission = (int8_t)permission;
        for (acl.operation = ACL_OPERATION_ALL; acl.operation < ACL_OPERATION_END;
             acl.operation++) {
            if ((operations[acl.resource_type] & 1U << acl.operation) != 0) {
                acls[count++] = acl;
            }
        }
    }
    memory_free(words->acls);
    words->acls = acls;
    words->count = count;
    return true;
}

/* ---- Output ---- */

json_t *acl_words_row(const struct acl *acl)
{
    char operation[WORD_BYTES];
    char type[WORD_BYTES];
    return json_pack("{ss so ss ss ss so so}", "permission",
                     acl->permission == ACL_PERMISSION_ALLOW ? "allow" : "deny", "principal",
                     tool_json_view(acl->principal), "operation",
                     word_of(acl_operation_name(acl->operation), operation), "resource_type",
                     word_of(acl_resource_type_name(acl->resource_type), type), "pattern",
                     acl->pattern_type == ACL_PATTERN_PREFIXED ? "prefixed" : "literal", "name",
                     tool_json_view(acl->resource_name), "host", tool_json_view(acl->host));
}

void acl_words_print_action(const json_t *row)
{
    const char *type = member_text(row, "resource_type");
    printf("%s ",
           member_is(row, "operation", "all") ? "do anything with" : member_text(row, "operation"));
    if (member_is(row, "pattern", "prefixed")) {
        printf("every %s that begins with %s", type, member_text(row, "name"));
    } else if (member_is(row, "resource_type", "cluster")) {
        printf("the cluster");
    } else if (member_is(row, "name", ACL_WILDCARD)) {
        printf("every %s", type);
    } else {
        printf("%s %s", type, member_text(row, "name"));
    }
    if (!member_is(row, "host", ACL_WILDCARD)) {
        printf(" from %s", member_text(row, "host"));
    }
}

void acl_words_print(const json_t *row)
{
    printf("%s %s to ", member_text(row, "permission"), member_text(row, "principal"));
    acl_words_print_action(row);
    printf("\n");
}
