/* SPDX-License-Identifier: Apache-2.0
 *
 * access.c -- see access.h.
 */
#include "broker/access/access.h"

#include "broker/access/denial.h"
#include "broker/connection/client.h"
#include "broker/connection/request.h"
#include "broker/fault/request_faults.h"
#include "broker/state/broker_shard.h"
#include "cluster/acl.h"
#include "cluster/group_config.h"

#include <stdio.h>
#include <string.h>

#define AUTHOR_SEPARATOR " from "

static const struct wire_string cluster_name = {ACL_CLUSTER_NAME, sizeof ACL_CLUSTER_NAME - 1};

static const enum acl_resource_type resource_types[ACCESS_TARGETS] = {
    [ACCESS_CLUSTER] = ACL_RESOURCE_CLUSTER,
    [ACCESS_TOPIC] = ACL_RESOURCE_TOPIC,
    [ACCESS_NEW_TOPIC] = ACL_RESOURCE_TOPIC,
    [ACCESS_TOPIC_DETAILS] = ACL_RESOURCE_TOPIC,
    [ACCESS_GROUP] = ACL_RESOURCE_GROUP,
    [ACCESS_TRANSACTIONAL_ID] = ACL_RESOURCE_TRANSACTIONAL_ID,
};

bool access_exempts(const struct broker_config *config, const char *principal)
{
    for (size_t i = 0; i < config->super_user_count; i++) {
        if (strcmp(config->super_users[i], principal) == 0) {
            return true;
        }
    }
    return !config->authorization;
}

static bool has_every_permission(const struct request *request)
{
    const struct client *client = request->client;
    return !client->needs_acls &&
           (client->is_broker || access_exempts(request->shard->config, client->principal));
}

bool access_depends_on_acls(const struct request *request)
{
    enum request_class class = request->configuration->class;
    return class != REQUEST_INTER_BROKER && class != REQUEST_CONTROLLER &&
           !request->configuration->is_open && !has_every_permission(request);
}

/* ---- Decisions ---- */

struct acl_decision access_decide(const struct broker_shard *shard,
                                  const struct acl_question *question)
{
    const struct acl_table *acls = cluster_acls(shard->metadata);
    return shard->config->allow_everyone_if_no_acl_found ? acl_decide_or_allow(acls, question)
                                                         : acl_decide(acls, question);
}

static struct acl_question question_about(const struct request *request, enum access_target target,
                                          struct wire_string name)
{
    const struct client *client = request->client;
    return (struct acl_question){
        .principal = wire_string_from(client->principal),
        .address = cluster_address_from(client->address.family, client->address.bytes),
        .operation = request->configuration->permissions[target].operation,
        .resource_type = resource_types[target],
        .resource_name = name.length > 0 ? name : wire_string_from(""),
    };
}

static struct acl_decision decide(const struct broker_shard *shard, const struct request *request,
                                  enum access_target target, struct wire_string name)
{
    if (has_every_permission(request)) {
        return (struct acl_decision){.is_allowed = true};
    }
    struct access_permission needed = request->configuration->permissions[target];
    if (needed.operation == 0) {
        return (struct acl_decision){.is_allowed = false};
    }
    struct acl_question question = question_about(request, target, name);
    struct acl_decision decision = access_decide(shard, &question);
    if (decision.is_allowed || needed.or_on_cluster == 0) {
        return decision;
    }
    question = question_about(request, ACCESS_CLUSTER, cluster_name);
    question.operation = needed.or_on_cluster;
    struct acl_decision on_cluster = access_decide(shard, &question);
    return on_cluster.is_allowed ? on_cluster : decision;
}

bool access_allows(const struct request *request, enum access_target target,
                   struct wire_string name)
{
    return access_allows_on(request->shard, request, target, name);
}

bool access_allows_on(const struct broker_shard *shard, const struct request *request,
                      enum access_target target, struct wire_string name)
{
    return decide(shard, request, target, name).is_allowed;
}

enum wire_error access_check(const struct request *request, enum access_target target,
                             struct wire_string name)
{
    struct acl_decision decision = decide(request->shard, request, target, name);
    if (decision.is_allowed) {
        return fault_check(request, target, name);
    }
    struct acl_question question = question_about(request, target, name);
    return denial_report(request, &question, decision.reason);
}

bool access_will_pass(const struct request *request, enum access_target target,
                      struct wire_string name)
{
    return access_allows(request, target, name) &&
           fault_check(request, target, name) == WIRE_ERROR_NONE;
}

enum wire_error access_check_cluster(const struct request *request)
{
    return access_check(request, ACCESS_CLUSTER, cluster_name);
}

enum wire_error access_check_topic(const struct request *request, enum acl_operation operation,
                                   struct wire_string name)
{
    if (has_every_permission(request)) {
        return WIRE_ERROR_NONE;
    }
    struct acl_question question = question_about(request, ACCESS_TOPIC, name);
    question.operation = operation;
    struct acl_decision decision = access_decide(request->shard, &question);
    return decision.is_allowed ? WIRE_ERROR_NONE
                               : denial_report(request, &question, decision.reason);
}

struct wire_string access_author_of(const struct request *request, char *text, size_t size)
{
    const struct client *client = request->client;
    char host[IO_ADDRESS_TEXT_SIZE];
    if (!client->needs_acls && (client->is_broker || !request->shard->config->authorization)) {
        return wire_string_from("");
    }
    snprintf(text, size, "%s" AUTHOR_SEPARATOR "%s", client->principal,
             io_address_format_host(&client->address, host));
    return wire_string_from(text);
}

bool access_allows_author(const struct broker_shard *shard, struct wire_string author,
                          enum acl_operation operation, struct wire_string topic)
{
    char principal[GROUP_CONFIG_TEXT_BYTES_MAX + 1];
    struct acl_question question = {
        .operation = operation, .resource_type = ACL_RESOURCE_TOPIC, .resource_name = topic};
    snprintf(principal, sizeof principal, "%.*s", author.length, author.data);
    char *last = NULL; /* a user's name may contain the separator too */
    for (char *at = principal; (at = strstr(at, AUTHOR_SEPARATOR)) != NULL; at++) {
        last = at;
    }
    if (last != NULL && cluster_address_parse(&question.address,
                                              wire_string_from(last + strlen(AUTHOR_SEPARATOR)))) {
        *last = '\0';
    }
    question.principal = wire_string_from(principal);
    return author.length == 0 || access_exempts(shard->config, principal) ||
           access_decide(shard, &question).is_allowed;
}

bool access_administers(const struct request *request)
{
    struct acl_question question = question_about(request, ACCESS_CLUSTER, cluster_name);
    question.operation = ACL_OPERATION_ALTER;
    return has_every_permission(request) || access_decide(request->shard, &question).is_allowed;
}

enum wire_error access_check_some_topic(const struct request *request)
{
    if (access_allows(request, ACCESS_CLUSTER, cluster_name)) {
        return WIRE_ERROR_NONE;
    }
    /* The empty name stands for the topics that only a wildcard can cover. */
    struct acl_question question = question_about(request, ACCESS_TOPIC, wire_string_from(""));
    if (access_decide(request->shard, &question).is_allowed ||
        acl_decide_any(cluster_acls(request->shard->metadata), &question).is_allowed) {
        return WIRE_ERROR_NONE;
    }
    return access_check_cluster(request);
}

const char *access_denial_message(const struct request *request)
{
    return request->faults != NULL && request->faults->has_error ? FAULT_MESSAGE
                                                                 : ACCESS_DENIAL_MESSAGE;
}

/* ---- Authorized operations ---- */

#define BIT(operation) (1u << ACL_OPERATION_##operation)
#define COMMON_BITS (BIT(DESCRIBE) | BIT(DESCRIBE_CONFIGS) | BIT(ALTER_CONFIGS))

/* bits: the operations that exist for the target. */
static int32_t allowed_among(const struct request *request, enum access_target target,
                             struct wire_string name, uint32_t bits)
{
    if (has_every_permission(request)) {
        return (int32_t)bits;
    }
    struct acl_question question = question_about(request, target, name);
    for (uint32_t operation = ACL_OPERATION_READ; operation < ACL_OPERATION_END; operation++) {
        question.operation = operation;
        if ((bits & 1u << operation) != 0 && !access_decide(request->shard, &question).is_allowed) {
            bits &= ~(1u << operation);
        }
    }
    return (int32_t)bits;
}

int32_t access_topic_operations(const struct request *request, struct wire_string name)
{
    return allowed_among(request, ACCESS_TOPIC, name,
                         COMMON_BITS | BIT(READ) | BIT(WRITE) | BIT(CREATE) | BIT(DELETE) |
                             BIT(ALTER));
}

int32_t access_group_operations(const struct request *request, struct wire_string name)
{
    return allowed_among(request, ACCESS_GROUP, name, COMMON_BITS | BIT(READ) | BIT(DELETE));
}

int32_t access_cluster_operations(const struct request *request)
{
    if (!access_allows(request, ACCESS_CLUSTER, cluster_name)) {
        return 0;
    }
    return allowed_among(request, ACCESS_CLUSTER, cluster_name,
                         COMMON_BITS | BIT(CREATE) | BIT(ALTER) | BIT(CLUSTER_ACTION) |
                             BIT(IDEMPOTENT_WRITE));
}
