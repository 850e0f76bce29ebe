/* SPDX-License-Identifier: Apache-2.0
 *
 * rest_rights.c -- see rest_rights.h.
 */
#include "admin/registry/rest_rights.h"

#include "admin/call/shard_query.h"
#include "base/memory.h"
#include "broker/access/access.h"
#include "broker/access/denial.h"
#include "broker/state/broker_process.h"

#include <stdio.h>
#include <string.h>

#define SHARD_WAIT_MS 5000

/* Holds copies, because a late shard may outlive the request. */
struct rights_query {
    struct client client;
    bool is_user;
    bool reports_denials;
    bool is_decided;
    enum acl_operation operation;
    bool is_first_version;
    char shared_subject[REGISTRY_NAME_BYTES_MAX + 1]; /* of a change; "": none */
    size_t count;
    struct {
        char topic[REGISTRY_NAME_BYTES_MAX + 1]; /* "": the subject has none */
        bool is_allowed;
    } items[];
};

static bool is_exempt(const struct page_request *request)
{
    return access_exempts(request->broker->config, request->client.principal);
}

bool rest_rights_allow_ids(const struct page_request *request)
{
    return request->sender.kind == SENDER_USER || is_exempt(request);
}

struct wire_string rest_rights_owner(const struct page_request *request)
{
    bool is_open = request->sender.kind != SENDER_USER && is_exempt(request);
    return wire_string_from(is_open ? "" : client_user(&request->client));
}

static void copy_topic(char topic[REGISTRY_NAME_BYTES_MAX + 1], struct wire_string subject)
{
    static const char *const suffixes[] = {"-key", "-value"};
    size_t length = wire_string_bytes(subject);
    for (size_t i = 0; i < sizeof suffixes / sizeof suffixes[0]; i++) {
        size_t suffix_length = strlen(suffixes[i]);
        if (length > suffix_length && length <= REGISTRY_NAME_BYTES_MAX &&
            memcmp(subject.data + length - suffix_length, suffixes[i], suffix_length) == 0) {
            memcpy(topic, subject.data, length - suffix_length);
        }
    }
}

/* Only ACLs that exist count here, and a denial of either name wins. */
static struct acl_decision decide_shared(const struct broker_shard *shard,
                                         const struct rights_query *query,
                                         struct acl_question question)
{
    const struct acl_table *acls = cluster_acls(shard->metadata);
    const char *subject = query->shared_subject;
    const char *hyphen = strrchr(subject, '-');
    const char *dot = strrchr(subject, '.');
    bool names_topic = hyphen != NULL && (dot == NULL || strcmp(dot, ".proto") != 0);
    struct acl_decision own = acl_decide(acls, &question);
    if (!own.is_allowed && own.reason != NULL) {
        return own;
    }
    if (names_topic) {
        question.resource_name.length = (int32_t)(hyphen - subject);
        struct acl_decision of_topic = acl_decide(acls, &question);
        return of_topic.reason != NULL ? of_topic : own;
    }
    return !own.is_allowed && query->is_first_version ? acl_decide_any(acls, &question) : own;
}

static bool allows(struct broker_shard *shard, const struct rights_query *query, const char *topic)
{
    const struct client *client = &query->client;
    struct acl_question question = {
        .principal = wire_string_from(client->principal),
        .address = cluster_address_from(client->address.family, client->address.bytes),
        .operation = ACL_OPERATION_ALTER,
        .resource_type = ACL_RESOURCE_CLUSTER,
        .resource_name = wire_string_from(ACL_CLUSTER_NAME),
    };
    struct acl_decision decision = access_decide(shard, &question);
    bool reads = query->operation == ACL_OPERATION_DESCRIBE;
    if (decision.is_allowed || (*topic == '\0' && reads && query->is_user)) {
        return true;
    }
    if (*topic != '\0' && query->operation != ACL_OPERATION_ALTER) {
        question.resource_type = ACL_RESOURCE_TOPIC;
        question.resource_name = wire_string_from(topic);
    }
    if (reads || question.resource_type == ACL_RESOURCE_TOPIC) {
        question.operation = query->operation;
        decision = access_decide(shard, &question);
    }
    if (*query->shared_subject != '\0') {
        question.operation = query->operation;
        question.resource_type = ACL_RESOURCE_TOPIC;
        question.resource_name = wire_string_from(query->shared_subject);
        decision = decide_shared(shard, query, question);
    }
    if (!decision.is_allowed && query->reports_denials) {
        (void)denial_report_of(shard, client, "SchemaRegistry", &question, decision.reason);
    }
    return decision.is_allowed;
}

static void decide(struct broker_shard *shard, void *data)
{
    struct rights_query *query = data;
    query->is_decided = shard->metadata_is_loaded;
    for (size_t i = 0; query->is_decided && i < query->count; i++) {
        query->items[i].is_allowed = allows(shard, query, query->items[i].topic);
    }
}

static struct rights_query *query_new(const struct rest_call *call, enum acl_operation operation,
                                      size_t count)
{
    struct rights_query *query =
        memory_allocate_zeroed(sizeof *query + count * sizeof query->items[0]);
    query->client = call->request->client;
    query->is_user = call->request->sender.kind == SENDER_USER;
    query->operation = operation;
    query->count = count;
    return query;
}

/* Takes over the query. */
static bool run(struct rest_call *call, struct rights_query *query, bool *is_allowed)
{
    bool is_decided = false;
    if (shard_query(broker_shard_at(call->request->broker, 0),
                    (struct shard_query){decide, memory_free, query}, SHARD_WAIT_MS)) {
        is_decided = query->is_decided;
        for (size_t i = 0; i < query->count; i++) {
            is_allowed[i] = query->items[i].is_allowed;
        }
        memory_free(query);
    }
    return is_decided || schema_failure_set(&call->failure, REST_UNAVAILABLE,
                                            "The broker cannot check rights now. Try again.");
}

static struct rights_query *query_about(const struct rest_call *call, enum acl_operation operation,
                                        const char *subject)
{
    struct rights_query *query = query_new(call, operation, 1);
    copy_topic(query->items[0].topic, wire_string_from(subject));
    if (*query->items[0].topic == '\0' && operation != ACL_OPERATION_DESCRIBE &&
        operation != ACL_OPERATION_ALTER) {
        snprintf(query->shared_subject, sizeof query->shared_subject, "%s", subject);
    }
    return query;
}

bool rest_rights_allow_first_version(struct rest_call *call)
{
    if (is_exempt(call->request)) {
        return false;
    }
    bool is_allowed = false;
    struct rights_query *query = query_about(call, ACL_OPERATION_WRITE, call->path.subject);
    query->is_first_version = true;
    return run(call, query, &is_allowed) && is_allowed;
}

bool rest_rights_check(struct rest_call *call, enum acl_operation operation, const char *subject)
{
    if (is_exempt(call->request)) {
        return true;
    }
    bool is_allowed = false;
    struct rights_query *query = query_about(call, operation, subject);
    query->reports_denials = true;
    return run(call, query, &is_allowed) &&
           (is_allowed ||
            schema_failure_set(&call->failure, REST_FORBIDDEN, ACCESS_DENIAL_MESSAGE));
}

bool rest_rights_filter(struct rest_call *call, const struct call_registry_response *page,
                        bool *is_readable)
{
    size_t count = (size_t)page->entries_count;
    if (is_exempt(call->request) || *call->path.subject != '\0') {
        memset(is_readable, true, count);
        return true;
    }
    struct rights_query *query = query_new(call, ACL_OPERATION_DESCRIBE, count);
    for (size_t i = 0; i < count; i++) {
        copy_topic(query->items[i].topic, page->entries[i].subject);
    }
    return run(call, query, is_readable);
}
