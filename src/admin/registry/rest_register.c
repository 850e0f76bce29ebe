/* SPDX-License-Identifier: Apache-2.0
 *
 * rest_register.c -- the routes that take a schema: registration, look-up and compatibility check.
 *
 * This worker parses and compares, and the registry's leader only stores.  A registration names the
 * stamp that the subject had before the comparison.  The leader refuses a stale stamp, and the
 * worker then begins again.
 */
#include "admin/registry/rest_call.h"

#include "admin/registry/rest_rights.h"
#include "base/memory.h"
#include "base/text.h"

#include <stdio.h>
#include <stdlib.h>

/* Imported versions, and those from before normalize=true, are stored in another spelling.  A
 * search prints so many of the newest versions anew. */
#define RESPELLED_VERSIONS_MAX 50

/* The schema of a request. */
struct candidate {
    struct schema *schema;
    enum schema_form form;
    struct schema_bytes printed;
    struct call_registry_request_content content;
    struct call_registry_request_reference references[REGISTRY_REFERENCES_MAX];
    /* The subject, before any version was read: */
    int64_t stamp;
    char level[32];
    bool is_importing;
    bool is_writable;
};

static void candidate_free(struct candidate *candidate)
{
    schema_free(candidate->schema);
    memory_free(candidate->printed.data);
}

static struct wire_string member_string(const json_t *object, const char *name)
{
    return wire_string_from(json_string_value(json_object_get(object, name)));
}

static int32_t member_number(const json_t *object, const char *name)
{
    return (int32_t)json_integer_value(json_object_get(object, name));
}

static bool is_unknown(const struct rest_call *call)
{
    return call->failure.code >= REGISTRY_UNKNOWN_SUBJECT &&
           call->failure.code <= REGISTRY_UNKNOWN_SCHEMA;
}

/* ---- Reading the request ---- */

static bool read_settings(struct rest_call *call, struct candidate *candidate)
{
    const struct call_registry_request request = rest_request(call, REGISTRY_GET_SETTINGS);
    struct registry_answer answer;
    bool is_read = rest_ask(call, &request, &answer);
    if (is_read) {
        candidate->stamp = answer.response.stamp;
        snprintf(candidate->level, sizeof candidate->level, "%.*s", answer.response.level.length,
                 answer.response.level.data);
        candidate->is_importing = wire_string_equal(answer.response.mode, "IMPORT");
        candidate->is_writable = wire_string_equal(answer.response.mode, "READWRITE");
    }
    registry_answer_free(&answer);
    return is_read;
}

/* Replaces the version -1 with a number, and notes the id that the leader must still find. */
static bool pin_reference(struct rest_call *call, json_t *written, enum registry_filter filter,
                          struct call_registry_request_reference *reference)
{
    reference->name = member_string(written, "name");
    reference->subject = member_string(written, "subject");
    if (!rest_rights_check(call, ACL_OPERATION_DESCRIBE, reference->subject.data)) {
        return false;
    }
    const struct call_registry_request request = {.action = REGISTRY_GET_VERSION,
                                                  .subject = reference->subject,
                                                  .version = member_number(written, "version"),
                                                  .filter = (int8_t)filter};
    struct registry_answer answer;
    bool is_found = rest_ask(call, &request, &answer);
    if (is_found) {
        reference->version = answer.response.entries->version;
        reference->id = answer.response.entries->id;
        json_integer_set(json_object_get(written, "version"), reference->version);
    } else if (is_unknown(call)) {
        schema_failure_set(
            &call->failure, REGISTRY_INVALID_SCHEMA,
            "The reference %s names version %d of subject '%s', which does not exist.",
            reference->name.data, request.version, reference->subject.data);
    }
    registry_answer_free(&answer);
    return is_found;
}

static int compare_references(const void *left, const void *right)
{
    return wire_string_compare(((const struct call_registry_request_reference *)left)->name,
                               ((const struct call_registry_request_reference *)right)->name);
}

/* filter: of the versions that references may name.  The caller frees the candidate in every case.
 */
static bool read_candidate(struct rest_call *call, struct candidate *candidate,
                           enum registry_filter filter)
{
    *candidate =
        (struct candidate){.form = rest_flag(call, "normalize") ? SCHEMA_NORMALIZED : SCHEMA_PLAIN};
    if (!rest_body_check_schema(call->body, &call->failure) || !read_settings(call, candidate)) {
        return false;
    }
    json_t *references = json_object_get(call->body, "references");
    size_t count = json_array_size(references);
    filter = candidate->is_importing ? REGISTRY_LIVE_OR_DELETED : filter;
    for (size_t i = 0; i < count; i++) {
        if (!pin_reference(call, json_array_get(references, i), filter,
                           &candidate->references[i])) {
            return false;
        }
    }
    candidate->schema = schema_source_parse(call->source, call->body, &call->failure);
    if (candidate->schema == NULL) {
        return false;
    }
    if (candidate->form == SCHEMA_NORMALIZED) {
        qsort(candidate->references, count, sizeof candidate->references[0], compare_references);
    }
    candidate->printed = schema_print(candidate->schema, candidate->form);
    candidate->content = (struct call_registry_request_content){
        .type = member_string(call->body, "schemaType"),
        .text = {(const uint8_t *)candidate->printed.data, (int32_t)candidate->printed.length},
        .references = candidate->references,
        .references_count = (int32_t)count,
    };
    return candidate->printed.length <= REGISTRY_TEXT_BYTES_MAX ||
           schema_failure_set(&call->failure, REGISTRY_TOO_LARGE,
                              "The schema exceeds 1 MiB when it is printed.");
}

static struct schema *parse_entry(struct rest_call *call,
                                  const struct call_registry_response_entry *entry)
{
    json_t *description = schema_source_describe(call->source, entry, SCHEMA_PLAIN, &call->failure);
    struct schema *schema =
        description != NULL ? schema_source_parse(call->source, description, &call->failure) : NULL;
    json_decref(description);
    return schema;
}

/* ---- Look-up ---- */

struct search {
    const struct candidate *candidate;
    json_t *found;
};

static bool has_same_references(const struct call_registry_response_content *stored,
                                const struct call_registry_request_content *wanted)
{
    int32_t same = 0;
    for (int32_t i = 0; i < stored->references_count; i++) {
        const struct call_registry_response_reference *reference = &stored->references[i];
        for (int32_t j = 0; j < wanted->references_count; j++) {
            if (wire_string_same(reference->name, wanted->references[j].name) &&
                wire_string_same(reference->subject, wanted->references[j].subject) &&
                reference->version == wanted->references[j].version) {
                same++;
                break;
            }
        }
    }
    return same == stored->references_count && same == wanted->references_count;
}

static enum rest_step match_respelled(struct rest_call *call,
                                      const struct call_registry_response_entry *entry,
                                      void *context)
{
    struct search *search = context;
    const struct candidate *candidate = search->candidate;
    if (!wire_string_same(entry->schema.type, candidate->content.type) ||
        !has_same_references(&entry->schema, &candidate->content)) {
        return REST_GO_ON;
    }
    struct schema *stored = parse_entry(call, entry);
    if (stored == NULL) { /* a text that does not parse equals no other */
        return call->failure.code < REGISTRY_STORE_FAILED ? REST_GO_ON : REST_FAILED;
    }
    struct schema_bytes printed = schema_print(stored, candidate->form);
    bool is_same = printed.length == candidate->printed.length &&
                   memcmp(printed.data, candidate->printed.data, printed.length) == 0;
    memory_free(printed.data);
    schema_free(stored);
    if (is_same) {
        json_decref(search->found);
        search->found = rest_describe_version(call, entry);
    }
    return is_same && search->found == NULL ? REST_FAILED : REST_GO_ON;
}

/* Returns the highest version of the subject with the candidate's schema. */
static json_t *find(struct rest_call *call, const struct candidate *candidate,
                    enum registry_filter filter)
{
    struct call_registry_request request = rest_request(call, REGISTRY_LOOK_UP);
    request.schema = candidate->content;
    request.filter = (int8_t)filter;
    struct registry_answer answer;
    struct search search = {candidate, rest_ask(call, &request, &answer)
                                           ? rest_describe_version(call, answer.response.entries)
                                           : NULL};
    registry_answer_free(&answer);
    if (search.found != NULL || call->failure.code != REGISTRY_UNKNOWN_SCHEMA) {
        return search.found;
    }
    request = (struct call_registry_request){.action = REGISTRY_GET_VERSION,
                                             .subject = request.subject,
                                             .version = REGISTRY_LATEST,
                                             .filter = request.filter};
    bool is_searched = rest_ask(call, &request, &answer);
    int32_t latest = is_searched ? answer.response.entries->version : 0;
    registry_answer_free(&answer);
    request.action = REGISTRY_LIST_VERSIONS;
    request.with_texts = true;
    request.after_number = latest > RESPELLED_VERSIONS_MAX ? latest - RESPELLED_VERSIONS_MAX : 0;
    if (is_searched && rest_walk(call, request, match_respelled, &search) && search.found == NULL) {
        schema_failure_set(&call->failure, REGISTRY_UNKNOWN_SCHEMA,
                           "Schema not found in subject '%s'.", call->path.subject);
    }
    return search.found;
}

json_t *rest_look_up(struct rest_call *call)
{
    struct candidate candidate;
    json_t *version = read_candidate(call, &candidate, REGISTRY_LIVE_OR_DELETED)
                          ? find(call, &candidate, rest_filter(call))
                          : NULL;
    candidate_free(&candidate);
    return version;
}

/* ---- Compatibility ---- */

struct comparison {
    const struct candidate *candidate;
    json_t *messages; /* empty: compatible */
};

static void compare_one_way(const struct comparison *comparison, const struct schema *stored,
                            int32_t version, bool is_backward)
{
    const struct schema *schema = comparison->candidate->schema;
    struct schema_reasons reasons;
    if (schema_reads(is_backward ? schema : stored, is_backward ? stored : schema, &reasons)) {
        return;
    }
    for (size_t i = 0; i < reasons.count; i++) {
        json_array_append_new(
            comparison->messages,
            is_backward ? json_sprintf("The new schema cannot read data of version %d: %s", version,
                                       reasons.messages[i])
                        : json_sprintf("Version %d cannot read data of the new schema: %s", version,
                                       reasons.messages[i]));
    }
}

static enum rest_step compare(struct rest_call *call,
                              const struct call_registry_response_entry *entry, void *context)
{
    const struct comparison *comparison = context;
    const char *level = comparison->candidate->level;
    if (strcmp(level, "NONE") == 0) {
        return REST_DONE;
    }
    struct schema *stored = parse_entry(call, entry);
    if (stored == NULL) {
        return REST_FAILED;
    }
    if (!text_begins_with(level, "FORWARD")) {
        compare_one_way(comparison, stored, entry->version, true);
    }
    if (!text_begins_with(level, "BACKWARD")) {
        compare_one_way(comparison, stored, entry->version, false);
    }
    schema_free(stored);
    return json_array_size(comparison->messages) > 0 ? REST_DONE : REST_GO_ON;
}

/* Returns the reasons against the candidate.  Compares with the version of the path, or else with
 * the versions that the subject's level names. */
static json_t *judge(struct rest_call *call, const struct candidate *candidate)
{
    struct schema_error warning;
    if (schema_warns(candidate->schema, &warning)) {
        schema_failure_set(&call->failure, REGISTRY_INVALID_SCHEMA, "Invalid %s schema: %s",
                           schema_type_name(schema_type_of(candidate->schema)), warning.message);
        return NULL;
    }
    struct comparison comparison = {candidate, json_array()};
    bool is_transitive = call->path.version == 0 && strstr(candidate->level, "_TRANSITIVE") != NULL;
    const struct call_registry_request request = {
        .action = is_transitive ? REGISTRY_LIST_VERSIONS : REGISTRY_GET_VERSION,
        .subject = wire_string_from(call->path.subject),
        .version = call->path.version != 0 ? call->path.version : REGISTRY_LATEST,
        .with_texts = true,
    };
    if (rest_walk(call, request, compare, &comparison) ||
        (call->path.version == 0 && call->failure.code == REGISTRY_UNKNOWN_SUBJECT)) {
        return comparison.messages;
    }
    json_decref(comparison.messages);
    return NULL;
}

json_t *rest_check(struct rest_call *call)
{
    struct candidate candidate;
    json_t *messages =
        read_candidate(call, &candidate, REGISTRY_LIVE) ? judge(call, &candidate) : NULL;
    candidate_free(&candidate);
    json_t *verdict = messages == NULL
                          ? NULL
                          : json_pack("{sb sO*}", "is_compatible", json_array_size(messages) == 0,
                                      "messages", rest_flag(call, "verbose") ? messages : NULL);
    json_decref(messages);
    return verdict;
}

/* ---- Registration ---- */

static bool is_compatible(struct rest_call *call, const struct candidate *candidate)
{
    json_t *messages = judge(call, candidate);
    size_t count = json_array_size(messages);
    if (count > 0) {
        schema_failure_set(&call->failure, MHD_HTTP_CONFLICT,
                           "Schema being registered is incompatible with an earlier schema for "
                           "subject '%s', whose level is %s.",
                           call->path.subject, candidate->level);
    }
    for (size_t i = 0; i < count; i++) {
        size_t length = strlen(call->failure.message);
        snprintf(call->failure.message + length, sizeof call->failure.message - length, "%s %s",
                 i > 0 ? ";" : "", json_string_value(json_array_get(messages, i)));
    }
    bool is_judged = messages != NULL;
    json_decref(messages);
    return is_judged && count == 0;
}

static bool satisfies(const json_t *version, const struct call_registry_request *request)
{
    return (request->id <= 0 || request->id == member_number(version, "id")) &&
           (request->version <= 0 || request->version == member_number(version, "version"));
}

static json_t *register_candidate(struct rest_call *call, const struct candidate *candidate)
{
    struct call_registry_request request = rest_request(call, REGISTRY_REGISTER);
    request.id = member_number(call->body, "id");
    request.version = member_number(call->body, "version");
    request.schema = candidate->content;
    request.stamp = candidate->stamp;
    if (candidate->is_importing && request.id > 0) {
        struct wire_string text = member_string(call->body, "schema"); /* its bytes make the GUID */
        request.schema.text = (struct wire_bytes){(const uint8_t *)text.data, text.length};
    } else {
        /* Serializers register at every start, also with the right to read alone. */
        json_t *found = find(call, candidate, REGISTRY_LIVE);
        if (found != NULL ? satisfies(found, &request) : !is_unknown(call)) {
            return found;
        }
        json_decref(found);
    }
    /* The leader takes an id only in mode IMPORT, which may have begun meanwhile. */
    enum acl_operation operation = request.id > 0 ? ACL_OPERATION_ALTER : ACL_OPERATION_WRITE;
    if (!rest_rights_check(call, operation, call->path.subject) ||
        (candidate->is_writable && request.id <= 0 && !is_compatible(call, candidate))) {
        return NULL;
    }
    struct registry_answer answer;
    json_t *version = rest_ask(call, &request, &answer)
                          ? rest_describe_version(call, answer.response.entries)
                          : NULL;
    registry_answer_free(&answer);
    return version;
}

json_t *rest_register(struct rest_call *call)
{
    json_t *version = NULL;
    do {
        struct candidate candidate;
        version = read_candidate(call, &candidate, REGISTRY_LIVE)
                      ? register_candidate(call, &candidate)
                      : NULL;
        candidate_free(&candidate);
    } while (version == NULL && call->failure.code == REGISTRY_STALE);
    /* Python's client would keep a text of this response as the serialized form of the id. */
    json_t *result =
        json_pack("{sO sO sO}", "id", json_object_get(version, "id"), "guid",
                  json_object_get(version, "guid"), "version", json_object_get(version, "version"));
    json_decref(version);
    return result;
}
