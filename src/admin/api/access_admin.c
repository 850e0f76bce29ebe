/* SPDX-License-Identifier: Apache-2.0
 *
 * access_admin.c -- see access_admin.h.
 */
#include "admin/api/access_admin.h"

#include "auth/scram.h"
#include "cluster/quota.h"
#include "wire/alter_client_quotas.h"
#include "wire/alter_user_scram_credentials.h"
#include "wire/create_acls.h"
#include "wire/delete_acls.h"
#include "wire/describe_acls.h"
#include "wire/describe_client_quotas.h"
#include "wire/describe_user_scram_credentials.h"

#include <gnutls/gnutls.h>

#include <gnutls/crypto.h>
#include <string.h>

#define DESCRIBE_USER_SCRAM_CREDENTIALS_VERSION 0
#define ALTER_USER_SCRAM_CREDENTIALS_VERSION 0
#define DESCRIBE_ACLS_VERSION 3
#define CREATE_ACLS_VERSION 3
#define DELETE_ACLS_VERSION 3
#define DESCRIBE_CLIENT_QUOTAS_VERSION 1
#define ALTER_CLIENT_QUOTAS_VERSION 1

/* ---- Users ---- */

struct page access_admin_list_users(struct kafka_call *call)
{
    const struct describe_user_scram_credentials_request request = {.users_count = -1};
    struct describe_user_scram_credentials_response response;
    if (!KAFKA_CALL(call, describe_user_scram_credentials, DESCRIBE_USER_SCRAM_CREDENTIALS,
                    &request, &response)) {
        return kafka_call_fail(call->error);
    }
    if (response.error_code != WIRE_ERROR_NONE) {
        return topic_client_error_page(response.error_code, response.error_message);
    }
    json_t *rows = json_array();
    for (int32_t i = 0; i < response.results_count; i++) {
        json_t *mechanisms = json_array();
        for (int32_t j = 0; j < response.results[i].credential_infos_count; j++) {
            bool is_256 = response.results[i].credential_infos[j].mechanism == SCRAM_SHA_256;
            json_array_append_new(mechanisms,
                                  json_string(is_256 ? "SCRAM-SHA-256" : "SCRAM-SHA-512"));
        }
        json_array_append_new(rows,
                              json_pack("{so so}", "name", page_text(response.results[i].user),
                                        "mechanisms", mechanisms));
    }
    return page_of_json(MHD_HTTP_OK, json_pack("{so}", "users", rows));
}

/* Sets the credential of one mechanism, or deletes it when password is NULL.  Returns the error;
 * its message lives until the next request. */
static enum wire_error alter_credential(struct kafka_call *call, const char *user,
                                        enum scram_hash hash, const char *password,
                                        struct wire_string *message)
{
    uint8_t salted[SCRAM_KEY_BYTES_MAX];
    struct scram_credential credential = {
        .hash = hash, .iterations = SCRAM_ITERATIONS_MIN, .salt_bytes = SCRAM_SALT_BYTES};
    struct alter_user_scram_credentials_request_scram_credential_deletion deletion = {
        wire_string_from(user), (int8_t)hash};
    struct alter_user_scram_credentials_request_scram_credential_upsertion upsertion = {
        .name = deletion.name,
        .mechanism = deletion.mechanism,
        .iterations = SCRAM_ITERATIONS_MIN,
        .salt = {credential.salt, SCRAM_SALT_BYTES},
        .salted_password = {salted, (int32_t)scram_key_bytes(hash)},
    };
    *message = wire_string_from(NULL);
    if (password != NULL) {
        if (gnutls_rnd(GNUTLS_RND_RANDOM, credential.salt, SCRAM_SALT_BYTES) != 0) {
            return WIRE_ERROR_UNKNOWN_SERVER_ERROR;
        }
        scram_salt_password(&credential, password, strlen(password), salted);
    }
    const struct alter_user_scram_credentials_request request = {&deletion, password == NULL,
                                                                 &upsertion, password != NULL};
    struct alter_user_scram_credentials_response response;
    bool has_result = KAFKA_CALL(call, alter_user_scram_credentials, ALTER_USER_SCRAM_CREDENTIALS,
                                 &request, &response) &&
                      response.results_count == 1;
    explicit_bzero(salted, sizeof salted);
    if (!has_result) {
        return call->error != WIRE_ERROR_NONE ? call->error : WIRE_ERROR_NETWORK_EXCEPTION;
    }
    *message = response.results->error_message;
    return response.results->error_code;
}

/* Alters both mechanisms, so that every client works and no old password survives.  The protocol
 * takes one credential of a user in each request. */
static struct page alter_user(struct kafka_call *call, const char *user, const char *password)
{
    struct wire_string message;
    enum wire_error first = alter_credential(call, user, SCRAM_SHA_256, password, &message);
    if (first != WIRE_ERROR_NONE && first != WIRE_ERROR_RESOURCE_NOT_FOUND) {
        return kafka_call_result(first, message);
    }
    enum wire_error second = alter_credential(call, user, SCRAM_SHA_512, password, &message);
    return kafka_call_result(second == WIRE_ERROR_RESOURCE_NOT_FOUND ? first : second, message);
}

struct page access_admin_set_password(struct kafka_call *call)
{
    const char *name = NULL;
    const char *password = NULL;
    if (!kafka_call_unpack(call, "{ss ss}", "name", &name, "password", &password)) {
        return kafka_call_refuse(call->problem.text);
    }
    return password[0] != '\0' ? alter_user(call, name, password)
                               : kafka_call_refuse("The password is empty.");
}

struct page access_admin_delete_user(struct kafka_call *call)
{
    const char *name = NULL;
    return kafka_call_unpack(call, "{ss}", "name", &name) ? alter_user(call, name, NULL)
                                                          : kafka_call_refuse(call->problem.text);
}

/* ---- ACLs ---- */

static const char *permission_name(int permission)
{
    return permission == ACL_PERMISSION_ALLOW ? "Allow" : "Deny";
}

static const char *pattern_name(int pattern)
{
    return pattern == ACL_PATTERN_PREFIXED ? "Prefixed" : "Literal";
}

struct page access_admin_list_acls(struct kafka_call *call)
{
    const struct wire_string any = wire_string_from(NULL);
    const struct describe_acls_request request = {
        ACL_RESOURCE_ANY, any, ACL_PATTERN_ANY, any, any, ACL_OPERATION_ANY, ACL_PERMISSION_ANY};
    struct describe_acls_response response;
    if (!KAFKA_CALL(call, describe_acls, DESCRIBE_ACLS, &request, &response)) {
        return kafka_call_fail(call->error);
    }
    bool is_enforced = response.error_code != WIRE_ERROR_SECURITY_DISABLED;
    if (is_enforced && response.error_code != WIRE_ERROR_NONE) {
        return topic_client_error_page(response.error_code, response.error_message);
    }
    json_t *rows = json_array();
    for (int32_t i = 0; i < response.resources_count; i++) {
        const struct describe_acls_response_describe_acls_resource *resource =
            &response.resources[i];
        for (int32_t j = 0; j < resource->acls_count; j++) {
            const struct describe_acls_response_acl_description *acl = &resource->acls[j];
            json_array_append_new(
                rows, json_pack("{ss so so ss ss ss so}", "permission",
                                permission_name(acl->permission_type), "principal",
                                page_text(acl->principal), "host", page_text(acl->host),
                                "operation", acl_operation_name(acl->operation), "resource_type",
                                acl_resource_type_name(resource->resource_type), "pattern",
                                pattern_name(resource->pattern_type), "name",
                                page_text(resource->resource_name)));
        }
    }
    return page_of_json(MHD_HTTP_OK, json_pack("{so sb}", "acls", rows, "enforced", is_enforced));
}

/* Returns the number from first to before end that has the name, or else 0, which no ACL has. */
static int8_t number_of(const char *name, const char *(*name_of)(int), int first, int end)
{
    for (int number = first; number < end; number++) {
        if (strcmp(name, name_of(number)) == 0) {
            return (int8_t)number;
        }
    }
    return 0;
}

/* Returns NULL, or what is wrong.  As a filter, the ACL matches itself alone. */
static const char *read_acl(struct kafka_call *call, struct acl *acl)
{
    struct {
        const char *permission, *principal, *host, *operation, *type, *pattern, *name;
    } given = {.host = ACL_WILDCARD, .pattern = pattern_name(ACL_PATTERN_LITERAL)};
    if (!kafka_call_unpack(call, "{ss ss s?s ss ss s?s ss}", "permission", &given.permission,
                           "principal", &given.principal, "host", &given.host, "operation",
                           &given.operation, "resource_type", &given.type, "pattern",
                           &given.pattern, "name", &given.name)) {
        return call->problem.text;
    }
    *acl = (struct acl){
        .principal = wire_string_from(given.principal),
        .resource_name = wire_string_from(given.name),
        .host = wire_string_from(given.host),
        .resource_type =
            number_of(given.type, acl_resource_type_name, ACL_RESOURCE_TOPIC, ACL_RESOURCE_END),
        .pattern_type =
            number_of(given.pattern, pattern_name, ACL_PATTERN_LITERAL, ACL_PATTERN_END),
        .operation =
            number_of(given.operation, acl_operation_name, ACL_OPERATION_ALL, ACL_OPERATION_END),
        .permission =
            number_of(given.permission, permission_name, ACL_PERMISSION_DENY, ACL_PERMISSION_END),
    };
    return acl_error(acl);
}

struct page access_admin_create_acl(struct kafka_call *call)
{
    struct acl acl;
    const char *problem = read_acl(call, &acl);
    if (problem != NULL) {
        return kafka_call_refuse(problem);
    }
    struct create_acls_request_acl_creation creation = {
        acl.resource_type, acl.resource_name, acl.pattern_type, acl.principal,
        acl.host,          acl.operation,     acl.permission};
    const struct create_acls_request request = {&creation, 1};
    struct create_acls_response response;
    if (!KAFKA_CALL(call, create_acls, CREATE_ACLS, &request, &response) ||
        response.results_count != 1) {
        return kafka_call_fail(call->error);
    }
    return kafka_call_result(response.results->error_code, response.results->error_message);
}

struct page access_admin_delete_acl(struct kafka_call *call)
{
    struct acl acl;
    const char *problem = read_acl(call, &acl);
    if (problem != NULL) {
        return kafka_call_refuse(problem);
    }
    struct delete_acls_request_delete_acls_filter filter = {
        acl.resource_type, acl.resource_name, acl.pattern_type, acl.principal,
        acl.host,          acl.operation,     acl.permission};
    const struct delete_acls_request request = {&filter, 1};
    struct delete_acls_response response;
    if (!KAFKA_CALL(call, delete_acls, DELETE_ACLS, &request, &response) ||
        response.filter_results_count != 1) {
        return kafka_call_fail(call->error);
    }
    const struct delete_acls_response_delete_acls_filter_result *result = response.filter_results;
    if (result->error_code != WIRE_ERROR_NONE) {
        return topic_client_error_page(result->error_code, result->error_message);
    }
    return result->matching_acls_count > 0
               ? kafka_call_result(result->matching_acls->error_code,
                                   result->matching_acls->error_message)
               : page_of_error(MHD_HTTP_NOT_FOUND, "There is no such ACL.");
}

/* ---- Quotas ---- */

static void set_member(json_t *object, struct wire_string name, json_t *value)
{
    json_object_setn_new(object, name.data, (size_t)name.length, value);
}

struct page access_admin_list_quotas(struct kafka_call *call)
{
    const struct describe_client_quotas_request request = {0};
    struct describe_client_quotas_response response;
    if (!KAFKA_CALL(call, describe_client_quotas, DESCRIBE_CLIENT_QUOTAS, &request, &response)) {
        return kafka_call_fail(call->error);
    }
    if (response.error_code != WIRE_ERROR_NONE) {
        return topic_client_error_page(response.error_code, response.error_message);
    }
    json_t *rows = json_array();
    for (int32_t i = 0; i < response.entries_count; i++) {
        const struct describe_client_quotas_response_entry_data *entry = &response.entries[i];
        json_t *entity = json_object();
        json_t *quotas = json_object();
        for (int32_t j = 0; j < entry->entity_count; j++) {
            set_member(entity, entry->entity[j].entity_type,
                       page_text(entry->entity[j].entity_name));
        }
        for (int32_t j = 0; j < entry->values_count; j++) {
            set_member(quotas, entry->values[j].key, json_real(entry->values[j].value));
        }
        json_array_append_new(rows, json_pack("{so so}", "entity", entity, "quotas", quotas));
    }
    return page_of_json(MHD_HTTP_OK, json_pack("{so}", "entries", rows));
}

struct page access_admin_alter_quotas(struct kafka_call *call)
{
    json_t *entity = NULL;
    json_t *quotas = NULL;
    if (!kafka_call_unpack(call, "{so so}", "entity", &entity, "quotas", &quotas)) {
        return kafka_call_refuse(call->problem.text);
    }
    struct alter_client_quotas_request_entity_data parts[CLUSTER_ENTITY_TYPES];
    struct alter_client_quotas_request_op_data changes[CLUSTER_QUOTA_KEYS];
    struct alter_client_quotas_request_entry_data entry = {.entity = parts, .ops = changes};
    const char *key = NULL;
    json_t *value = NULL;
    json_object_foreach(entity, key, value)
    {
        if (entry.entity_count < CLUSTER_ENTITY_TYPES &&
            (json_is_string(value) || json_is_null(value))) {
            parts[entry.entity_count++] = (struct alter_client_quotas_request_entity_data){
                wire_string_from(key), wire_string_from(json_string_value(value))};
        }
    }
    json_object_foreach(quotas, key, value)
    {
        if (entry.ops_count < CLUSTER_QUOTA_KEYS &&
            (json_is_number(value) || json_is_null(value))) {
            changes[entry.ops_count++] = (struct alter_client_quotas_request_op_data){
                wire_string_from(key), json_number_value(value), json_is_null(value)};
        }
    }
    if ((size_t)entry.entity_count != json_object_size(entity) || entry.ops_count == 0 ||
        (size_t)entry.ops_count != json_object_size(quotas)) {
        return kafka_call_refuse("The entity must be an object of names, and the quotas one of "
                                 "numbers; null is the default.");
    }
    const struct alter_client_quotas_request request = {.entries = &entry, .entries_count = 1};
    struct alter_client_quotas_response response;
    if (!KAFKA_CALL(call, alter_client_quotas, ALTER_CLIENT_QUOTAS, &request, &response) ||
        response.entries_count != 1) {
        return kafka_call_fail(call->error);
    }
    return kafka_call_result(response.entries->error_code, response.entries->error_message);
}
