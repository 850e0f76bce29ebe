/* SPDX-License-Identifier: Apache-2.0
 *
 * rest_rights.c -- see rest_rights.h.
 */
#include "admin/registry/rest_rights.h"

#include "admin/call/shard_query.h"
#include "base/memory.h"
#include "base/text.h"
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
    size_t topic_length; /* of T, if the shared subject is T- and the name of the new schema */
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
    size_t length = wire_string_bytes(registry_origin_of(subject).subject);
    for (size_t i = 0; i < sizeof suffixes / sizeof suffixes[0]; i++) {
        size_t suffix_length = strlen(suffixes[i]);
        if (length > suffix_length && length <= REGISTRY_NAME_BYTES_MAX &&
            memcmp(subject.data + length - suffix_length, suffixes[i], suffix_length) == 0) {
            memcpy(topic, subject.data, length - suffix_length);
        }
    }
}

/* Returns whether another user is granted the subject by a name longer than T-.  Only a writer
 * reserves a file that has no version yet. */
static bool is_claimed(const struct acl_table *acls, const struct rights_query *query)
{
    const char *subject = query->shared_subject;
    size_t subject_length = strlen(subject);
    size_t own_length = query->topic_length > 0 ? query->topic_length + 1 : 0;
    for (const struct acl *acl = NULL; (acl = acl_table_next(acls, acl)) != NULL;) {
        size_t length = wire_string_bytes(acl->resource_name);
        if (acl->resource_type == ACL_RESOURCE_TOPIC && acl->permission == ACL_PERMISSION_ALLOW &&
            length > own_length && length <= subject_length &&
            memcmp(subject, acl->resource_name.data, length) == 0 &&
            (acl->pattern_type == ACL_PATTERN_PREFIXED || length == subject_length) &&
            (!query->is_first_version || acl->operation == ACL_OPERATION_WRITE ||
             acl->operation == ACL_OPERATION_ALL) &&
            !wire_string_equal(acl->principal, query->client.principal)) {
            return true;
        }
    }
    return false;
}

/* Only ACLs that exist count here, and a denial of either name wins. */
static struct acl_decision decide_shared(const struct broker_shard *shard,
                                         const struct rights_query *query,
                                         struct acl_question question)
{
    const struct acl_table *acls = cluster_acls(shard->metadata);
    struct acl_decision own = acl_decide(acls, &question);
    if (!own.is_allowed && own.reason != NULL) {
        return own;
    }
    struct acl_decision derived = {0};
    if (query->topic_length > 0) {
        question.resource_name.length = (int32_t)query->topic_length;
        derived = acl_decide(acls, &question);
    } else if (query->is_first_version && !own.is_allowed) {
        derived = acl_decide_any(acls, &question);
    }
    return derived.reason == NULL || (derived.is_allowed && is_claimed(acls, query)) ? own
                                                                                     : derived;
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
        snprintf(query->shared_subject, sizeof query->shared_subject, "%.*s",
                 registry_origin_of(wire_string_from(subject)).subject.length, subject);
    }
    return query;
}

bool rest_rights_allow_first_version(struct rest_call *call)
{
    const char *dot = strrchr(call->path.subject, '.');
    if (is_exempt(call->request) || dot == NULL || strcmp(dot, ".proto") != 0) {
        return false;
    }
    bool is_allowed = false;
    struct rights_query *query = query_about(call, ACL_OPERATION_WRITE, call->path.subject);
    query->is_first_version = true;
    return run(call, query, &is_allowed) && is_allowed;
}

/* Takes over the query. */
static bool demand(struct rest_call *call, struct rights_query *query)
{
    bool is_allowed = false;
    query->reports_denials = true;
    return run(call, query, &is_allowed) &&
           (is_allowed ||
            schema_failure_set(&call->failure, REST_FORBIDDEN, ACCESS_DENIAL_MESSAGE));
}

bool rest_rights_check(struct rest_call *call, enum acl_operation operation, const char *subject)
{
    return is_exempt(call->request) || demand(call, query_about(call, operation, subject));
}

/* Returns whether the name consists of the package and of messages of a printed Protobuf file. */
static bool names_message(const char *text, const char *name)
{
    const char *package = strstr(text, "\npackage ");
    if (package != NULL) {
        package += strlen("\npackage ");
        size_t length = strcspn(package, ";");
        if (strncmp(name, package, length) != 0 || name[length] != '.') {
            return false;
        }
        name += length + 1;
    }
    do {
        char opening[REGISTRY_NAME_BYTES_MAX + 16];
        size_t length = strcspn(name, ".");
        snprintf(opening, sizeof opening, "message %.*s {", (int)length, name);
        text = strstr(text, opening);
        name += length;
    } while (text != NULL && *name++ != '\0');
    return text != NULL;
}

/* Returns whether the name is the full name of a printed Avro type, or a JSON Schema's title. */
static bool names_root(const json_t *root, bool is_avro, const char *name)
{
    const char *space = json_string_value(json_object_get(root, "namespace"));
    const char *own = json_string_value(json_object_get(root, is_avro ? "name" : "title"));
    if (is_avro && space != NULL) {
        if (!text_begins_with(name, space) || name[strlen(space)] != '.') {
            return false;
        }
        name += strlen(space) + 1;
    }
    return own != NULL && strcmp(name, own) == 0;
}

/* Returns the length of T in a subject of TopicRecordNameStrategy, and otherwise 0.  T ends at the
 * last hyphen, or else the sender's schema could choose whose topic the subject belongs to. */
static size_t topic_length_of(const char *subject, const struct schema *schema)
{
    const char *hyphen = strrchr(subject, '-');
    if (hyphen == NULL) {
        return 0;
    }
    struct schema_bytes text = schema_print(schema, SCHEMA_PLAIN);
    bool is_named;
    if (schema_type_of(schema) == SCHEMA_PROTOBUF) {
        is_named = names_message(text.data, hyphen + 1);
    } else {
        json_t *root =
            json_loadb(text.data, text.length, JSON_ALLOW_NUL | JSON_DECODE_INT_AS_REAL, NULL);
        is_named = names_root(root, schema_type_of(schema) == SCHEMA_AVRO, hyphen + 1);
        json_decref(root);
    }
    memory_free(text.data);
    return is_named ? (size_t)(hyphen - subject) : 0;
}

bool rest_rights_check_write(struct rest_call *call, const struct schema *schema)
{
    if (is_exempt(call->request)) {
        return true;
    }
    struct rights_query *query = query_about(call, ACL_OPERATION_WRITE, call->path.subject);
    if (schema != NULL && *query->shared_subject != '\0') {
        query->topic_length = topic_length_of(query->shared_subject, schema);
    }
    return demand(call, query);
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
