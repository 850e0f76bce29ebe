/* SPDX-License-Identifier: Apache-2.0
 *
 * rest_register.c -- the routes that take a schema: registration, look-up and compatibility check.
 *
 * This worker parses and compares, and the registry's leader only stores.  A registration names the
 * stamp that the subject had before the comparison.  The leader refuses a stale stamp, and the
 * worker then begins again.
 */
#include "admin/registry/rest_call.h"

#include "admin/registry/map_places.h"
#include "admin/registry/rest_indexes.h"
#include "admin/registry/rest_rights.h"
#include "base/crc32c.h"
#include "base/memory.h"
#include "base/text.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

/* Imported versions, and those from before normalize=true, are stored in another spelling.  A
 * search prints so many of the newest versions anew, and older ones unless a digest rules them out.
 */
#define NEWEST_VERSIONS 50
#define DIGEST_SLOTS 16384
#define DIGEST_TEXT_MASK 0xffffffu

/* Each has an id, a form, and a checksum of that schema in that form.  An id never gets another
 * schema, so all workers share them. */
static _Atomic uint64_t digests[DIGEST_SLOTS];

/* The schema of a request. */
struct candidate {
    struct schema *schema; /* NULL: not parsed, and content is as it was sent */
    enum schema_form form; /* in which stored schemas are compared with it */
    bool has_countings;    /* the version may have an id for each way to count message indexes */
    char *metadata;
    struct schema_bytes printed;
    struct call_registry_request_content content;
    struct call_registry_request_reference references[REGISTRY_REFERENCES_MAX];
    struct call_registry_request_content sent;
    struct call_registry_request_reference sent_references[REGISTRY_REFERENCES_MAX];
    /* The subject, before any version was read: */
    int64_t stamp;
    char level[32];
    bool normalizes;
    bool is_importing;
    bool is_writable;
    bool is_lenient;
    bool allows_companions;
};

static void candidate_free(struct candidate *candidate)
{
    schema_free(candidate->schema);
    free(candidate->metadata);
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
        candidate->is_lenient = wire_string_equal(answer.response.policy, "LENIENT");
        candidate->allows_companions =
            strlen(call->path.subject) + REGISTRY_COMPANION_BYTES <= REGISTRY_NAME_BYTES_MAX;
        candidate->normalizes =
            rest_flag(call, "normalize") || wire_string_equal(answer.response.normalize, "true");
        candidate->form = candidate->normalizes ? SCHEMA_NORMALIZED : SCHEMA_PLAIN;
    }
    registry_answer_free(&answer);
    return is_read;
}

/* Replaces the version -1 with a number, and notes the id that the leader must still find. */
static bool pin_reference(struct rest_call *call, json_t *written, enum registry_filter filter,
                          struct call_registry_request_reference *reference)
{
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

static struct wire_bytes bytes_of(const char *text)
{
    return (struct wire_bytes){(const uint8_t *)text, text != NULL ? (int32_t)strlen(text) : 0};
}

/* The caller frees the candidate in every case. */
static bool read_sent(struct rest_call *call, struct candidate *candidate)
{
    *candidate = (struct candidate){0};
    if (!rest_body_check_schema(call->body, &call->failure)) {
        return false;
    }
    const json_t *references = json_object_get(call->body, "references");
    for (size_t i = 0; i < json_array_size(references); i++) {
        const json_t *written = json_array_get(references, i);
        candidate->sent_references[i] =
            (struct call_registry_request_reference){.name = member_string(written, "name"),
                                                     .subject = member_string(written, "subject"),
                                                     .version = member_number(written, "version")};
    }
    const json_t *metadata = json_object_get(call->body, "metadata");
    if (json_object_size(metadata) > 0) {
        candidate->metadata = json_dumps(metadata, JSON_COMPACT | JSON_SORT_KEYS);
    }
    candidate->content = candidate->sent = (struct call_registry_request_content){
        .type = member_string(call->body, "schemaType"),
        .text = bytes_of(member_string(call->body, "schema").data),
        .references = candidate->sent_references,
        .references_count = (int32_t)json_array_size(references),
        .metadata = bytes_of(candidate->metadata),
    };
    return true;
}

/* Does the same, and reads the subject.  filter: of the versions that references may name. */
static bool read_candidate(struct rest_call *call, struct candidate *candidate,
                           enum registry_filter filter)
{
    if (!read_sent(call, candidate) || !read_settings(call, candidate)) {
        return false;
    }
    json_t *references = json_object_get(call->body, "references");
    filter = candidate->is_importing ? REGISTRY_LIVE_OR_DELETED : filter;
    for (size_t i = 0; i < json_array_size(references); i++) {
        if (!pin_reference(call, json_array_get(references, i), filter,
                           &candidate->sent_references[i])) {
            return false;
        }
    }
    return true;
}

static enum schema_form former_form(const struct candidate *candidate)
{
    return candidate->normalizes ? SCHEMA_FORMER_NORMALIZED : SCHEMA_FORMER;
}

static bool parse_candidate(struct rest_call *call, struct candidate *candidate)
{
    candidate->schema = schema_source_parse(call->source, call->body, &call->failure);
    if (candidate->schema == NULL) {
        return false;
    }
    if (candidate->normalizes) {
        candidate->content.references =
            memcpy(candidate->references, candidate->sent_references, sizeof candidate->references);
        qsort(candidate->references, (size_t)candidate->content.references_count,
              sizeof candidate->references[0], compare_references);
    }
    if (rest_indexes_matter(candidate->schema)) {
        candidate->has_countings = candidate->allows_companions;
        candidate->form = candidate->has_countings ? candidate->form : former_form(candidate);
    }
    candidate->printed = candidate->has_countings
                             ? rest_indexes_print(call, candidate->schema, candidate->normalizes)
                             : schema_print(candidate->schema, candidate->form);
    candidate->content.text = (struct wire_bytes){(const uint8_t *)candidate->printed.data,
                                                  (int32_t)candidate->printed.length};
    return candidate->printed.length <= REGISTRY_TEXT_BYTES_MAX
               ? !candidate->has_countings || (rest_indexes_check_comments(call) &&
                                               rest_indexes_check(call, candidate->printed.data))
               : schema_failure_set(&call->failure, REGISTRY_TOO_LARGE,
                                    "The schema exceeds 1 MiB when it is printed.");
}

/* ---- Look-up ---- */

struct search {
    const struct candidate *candidate;
    json_t *found;
    int32_t seen_count;
    int32_t oldest_seen;
    uint32_t checksum; /* of the candidate's text */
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

static bool has_wanted_metadata(const struct call_registry_response_content *stored,
                                const struct candidate *candidate)
{
    const struct wire_string text = {(const char *)stored->metadata.data, stored->metadata.length};
    return candidate->metadata == NULL || wire_string_equal(text, candidate->metadata);
}

/* Takes over an Avro schema.  Returns it with the types of its references, or NULL when too large.
 */
static struct schema *resolve(struct schema *schema)
{
    struct schema_bytes text = schema_print(schema, SCHEMA_RESOLVED);
    struct schema_error error;
    schema_free(schema);
    schema = schema_parse(SCHEMA_AVRO, (struct schema_text){NULL, text.data, text.length}, NULL, 0,
                          &error);
    memory_free(text.data);
    return schema;
}

static bool prints_as(const struct schema *schema, enum schema_form form, struct wire_bytes text)
{
    struct schema_bytes printed = schema_print(schema, form);
    bool is_same = printed.length == (size_t)text.length &&
                   memcmp(printed.data, text.data, printed.length) == 0;
    memory_free(printed.data);
    return is_same;
}

static enum rest_step match_respelled(struct rest_call *call,
                                      const struct call_registry_response_entry *entry,
                                      void *context)
{
    struct search *search = context;
    const struct candidate *candidate = search->candidate;
    /* The class of a Java record has its schema with all types written out. */
    bool resolves = schema_type_of(candidate->schema) == SCHEMA_AVRO &&
                    candidate->content.references_count == 0 && entry->schema.references_count > 0;
    if (!wire_string_same(entry->schema.type, candidate->content.type) ||
        !has_wanted_metadata(&entry->schema, candidate) ||
        !(resolves || has_same_references(&entry->schema, &candidate->content))) {
        return REST_GO_ON;
    }
    struct schema *stored = rest_parse_entry(call, entry);
    if (stored == NULL) { /* a text that does not parse equals no other */
        return call->failure.code < REGISTRY_STORE_FAILED ? REST_GO_ON : REST_FAILED;
    }
    stored = resolves ? resolve(stored) : stored;
    if (stored == NULL) {
        return REST_GO_ON;
    }
    bool is_same = prints_as(stored, candidate->form, candidate->content.text);
    schema_free(stored);
    if (is_same) {
        json_decref(search->found);
        search->found = rest_describe_version(call, entry);
    }
    return is_same && search->found == NULL ? REST_FAILED : REST_GO_ON;
}

static enum rest_step match_newest(struct rest_call *call,
                                   const struct call_registry_response_entry *entry, void *context)
{
    struct search *search = context;
    if (search->seen_count++ == 0) {
        search->oldest_seen = entry->version;
    }
    return match_respelled(call, entry, search);
}

static enum rest_step match_older(struct rest_call *call,
                                  const struct call_registry_response_entry *entry, void *context)
{
    struct search *search = context;
    const struct candidate *candidate = search->candidate;
    if (entry->version >= search->oldest_seen) {
        return REST_DONE;
    }
    if (!wire_string_same(entry->schema.type, candidate->content.type) ||
        !has_same_references(&entry->schema, &candidate->content)) {
        return match_respelled(call, entry, search);
    }
    uint64_t key = (uint64_t)entry->id << 32 | (uint64_t)candidate->form << 24;
    _Atomic uint64_t *slot =
        &digests[((uint32_t)entry->id + candidate->form * (DIGEST_SLOTS / 16u)) % DIGEST_SLOTS];
    uint64_t digest = atomic_load(slot);
    if ((digest ^ key) > DIGEST_TEXT_MASK) {
        struct schema *stored = rest_parse_entry(call, entry);
        if (stored == NULL) {
            return call->failure.code < REGISTRY_STORE_FAILED ? REST_GO_ON : REST_FAILED;
        }
        struct schema_bytes printed = schema_print(stored, candidate->form);
        digest = key | (crc32c(0, printed.data, printed.length) & DIGEST_TEXT_MASK);
        atomic_store(slot, digest);
        memory_free(printed.data);
        schema_free(stored);
    }
    return ((digest ^ search->checksum) & DIGEST_TEXT_MASK) == 0
               ? match_respelled(call, entry, search)
               : REST_GO_ON;
}

static json_t *find_exactly(struct rest_call *call, struct call_registry_request_content content,
                            enum registry_filter filter)
{
    struct call_registry_request request = rest_request(call, REGISTRY_LOOK_UP);
    request.schema = content;
    request.filter = (int8_t)filter;
    struct registry_answer answer;
    json_t *found = rest_ask(call, &request, &answer)
                        ? rest_describe_version(call, answer.response.entries)
                        : NULL;
    registry_answer_free(&answer);
    return found;
}

/* Follows a failure, and finds an imported text that need not parse.  Otherwise the failure stays.
 */
static json_t *find_as_sent(struct rest_call *call, const struct candidate *candidate,
                            enum registry_filter filter)
{
    const struct schema_failure former = call->failure;
    json_t *found =
        former.code < REGISTRY_STORE_FAILED ? find_exactly(call, candidate->sent, filter) : NULL;
    if (call->failure.code < REGISTRY_STORE_FAILED) {
        call->failure = former;
    }
    return found;
}

/* Returns the highest version of the subject with the candidate's schema. */
static json_t *find_printed(struct rest_call *call, const struct candidate *candidate,
                            enum registry_filter filter)
{
    struct search search = {.candidate = candidate,
                            .found = find_exactly(call, candidate->content, filter)};
    if (search.found != NULL || call->failure.code != REGISTRY_UNKNOWN_SCHEMA) {
        return search.found;
    }
    struct call_registry_request request = {.action = REGISTRY_LIST_VERSIONS,
                                            .subject = wire_string_from(call->path.subject),
                                            .filter = (int8_t)filter,
                                            .with_texts = true,
                                            .newest_count = NEWEST_VERSIONS};
    bool is_walked = rest_walk(call, request, match_newest, &search);
    if (is_walked && search.found == NULL && search.seen_count >= NEWEST_VERSIONS) {
        request.newest_count = 0;
        search.checksum = crc32c(0, candidate->printed.data, candidate->printed.length);
        is_walked = rest_walk(call, request, match_older, &search);
    }
    if (!is_walked || search.found != NULL) {
        return search.found;
    }
    schema_failure_set(&call->failure, REGISTRY_UNKNOWN_SCHEMA, "Schema not found in subject '%s'.",
                       call->path.subject);
    return find_as_sent(call, candidate, filter);
}

/* Does the same whatever the message indexes are.  An imported or older subject may have the file
 * in several versions, so the closest form comes first. */
static json_t *find(struct rest_call *call, const struct candidate *candidate,
                    enum registry_filter filter)
{
    if (!candidate->has_countings) {
        return find_printed(call, candidate, filter);
    }
    const enum schema_form forms[] = {candidate->form, former_form(candidate),
                                      candidate->normalizes ? SCHEMA_WITHOUT_PLACEHOLDERS_NORMALIZED
                                                            : SCHEMA_WITHOUT_PLACEHOLDERS};
    bool counts_entries = strstr(candidate->printed.data, MAP_PLACE_COMMENT) == NULL &&
                          !prints_as(candidate->schema, forms[2], candidate->content.text);
    json_t *found = NULL;
    for (size_t i = counts_entries ? 0 : 1; i < sizeof forms / sizeof forms[0]; i++) {
        struct candidate other = *candidate;
        other.form = forms[i];
        other.printed = schema_print(
            candidate->schema, i == 0 ? rest_indexes_form(call, candidate->normalizes) : forms[i]);
        other.content.text = bytes_of(other.printed.data);
        found = find_printed(call, &other, filter);
        memory_free(other.printed.data);
        if (found != NULL || call->failure.code != REGISTRY_UNKNOWN_SCHEMA) {
            break;
        }
    }
    return found;
}

/* Takes over a version or NULL, and gives it the id for the candidate's sender. */
static json_t *adapt(struct rest_call *call, const struct candidate *candidate, json_t *version,
                     enum rest_occasion occasion)
{
    const struct rest_offer offer = {candidate->schema, candidate->content, candidate->normalizes,
                                     occasion};
    return version != NULL && candidate->has_countings ? rest_indexes_adapt(call, version, &offer)
                                                       : version;
}

json_t *rest_look_up(struct rest_call *call)
{
    struct candidate candidate;
    json_t *version = NULL;
    if (read_candidate(call, &candidate, REGISTRY_LIVE_OR_DELETED)) {
        version =
            parse_candidate(call, &candidate)
                ? adapt(call, &candidate, find(call, &candidate, rest_filter(call)), REST_LOOKED_UP)
                : find_as_sent(call, &candidate, rest_filter(call));
    }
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
    const struct schema *reader = is_backward ? schema : stored;
    const struct schema *writer = is_backward ? stored : schema;
    if (comparison->candidate->is_lenient ? schema_reads_leniently(reader, writer, &reasons)
                                          : schema_reads(reader, writer, &reasons)) {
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
    struct schema *stored = rest_parse_entry(call, entry);
    if (stored == NULL && call->failure.code < REGISTRY_STORE_FAILED) {
        const struct schema_failure cause = call->failure;
        schema_failure_set(
            &call->failure, cause.code,
            "Version %d cannot be compared, so only the level NONE takes a new version. %s",
            entry->version, cause.message);
    }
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
        (request.version == REGISTRY_LATEST && call->failure.code == REGISTRY_UNKNOWN_SUBJECT)) {
        return comparison.messages;
    }
    json_decref(comparison.messages);
    return NULL;
}

json_t *rest_check(struct rest_call *call)
{
    struct candidate candidate;
    json_t *messages =
        read_candidate(call, &candidate, REGISTRY_LIVE) && parse_candidate(call, &candidate)
            ? judge(call, &candidate)
            : NULL;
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

/* Any producer may add a shared subject, as serializers do for the files that a schema imports. */
static bool may_add_subject(struct rest_call *call)
{
    if (!rest_rights_allow_first_version(call)) {
        return false;
    }
    const struct call_registry_request request = {.action = REGISTRY_GET_VERSION,
                                                  .subject = wire_string_from(call->path.subject),
                                                  .version = REGISTRY_LATEST,
                                                  .filter = REGISTRY_LIVE_OR_DELETED};
    struct registry_answer answer;
    /* The leader decides about a live version that has come meanwhile. */
    bool is_new = rest_ask(call, &request, &answer)
                      ? !answer.response.entries->is_deleted
                      : call->failure.code == REGISTRY_UNKNOWN_SUBJECT;
    registry_answer_free(&answer);
    return is_new;
}

/* is_new: the subject had no live version. */
static json_t *add_version(struct rest_call *call, const struct candidate *candidate,
                           struct call_registry_request request, bool is_new)
{
    bool is_first = is_new && candidate->is_writable && request.id <= 0 && request.version <= 1 &&
                    wire_string_equal(candidate->content.type, schema_type_name(SCHEMA_PROTOBUF)) &&
                    may_add_subject(call);
    /* The leader takes an id only in mode IMPORT, which may have begun meanwhile. */
    bool is_allowed = request.id > 0
                          ? rest_rights_check(call, ACL_OPERATION_ALTER, call->path.subject)
                          : is_first || rest_rights_check_write(call, candidate->schema);
    if (!is_allowed ||
        (candidate->is_writable && request.id <= 0 && !is_compatible(call, candidate))) {
        return NULL;
    }
    request.schema = candidate->content;
    request.stamp = candidate->stamp;
    request.version = is_first ? 1 : request.version;
    request.owner = request.id > 0 ? wire_string_from("") : rest_rights_owner(call->request);
    struct registry_answer answer;
    json_t *version = rest_ask(call, &request, &answer)
                          ? rest_describe_version(call, answer.response.entries)
                          : NULL;
    if (is_first && answer.response.code == REGISTRY_NOT_PERMITTED &&
        answer.response.stamp != candidate->stamp) {
        call->failure.code = REGISTRY_STALE; /* another client was first */
    }
    registry_answer_free(&answer);
    return version;
}

static struct call_registry_request registration_of(const struct rest_call *call)
{
    struct call_registry_request request = rest_request(call, REGISTRY_REGISTER);
    request.id = member_number(call->body, "id");
    request.version = member_number(call->body, "version");
    return request;
}

static json_t *register_candidate(struct rest_call *call, struct candidate *candidate)
{
    const struct call_registry_request request = registration_of(call);
    if (candidate->is_importing && request.id > 0) { /* any text; its bytes make the GUID */
        return add_version(call, candidate, request, false);
    }
    if (registry_origin_of(request.subject).id != 0) {
        schema_failure_set(&call->failure, REGISTRY_INVALID_SUBJECT,
                           "Only the registry and an import add to a companion subject.");
        return NULL;
    }
    /* Serializers register at every start, also with the right to read alone. */
    bool is_parsed = parse_candidate(call, candidate);
    json_t *found = is_parsed ? find(call, candidate, REGISTRY_LIVE)
                              : find_as_sent(call, candidate, REGISTRY_LIVE);
    if (found != NULL ? satisfies(found, &request) : !is_unknown(call)) {
        return is_parsed && request.id <= 0 ? adapt(call, candidate, found, REST_REGISTERED_AGAIN)
                                            : found;
    }
    json_decref(found);
    bool is_new = call->failure.code == REGISTRY_UNKNOWN_SUBJECT;
    json_t *added = is_parsed ? add_version(call, candidate, request, is_new) : NULL;
    return adapt(call, candidate, added, REST_REGISTERED_FIRST);
}

json_t *rest_check_import(struct rest_call *call)
{
    struct candidate candidate;
    struct registry_answer answer = {0};
    bool fits = read_sent(call, &candidate);
    struct call_registry_request request = registration_of(call);
    request.schema = candidate.sent;
    request.is_dry_run = true;
    if (fits && (request.id <= 0 || request.version <= 0)) {
        fits = schema_failure_set(&call->failure, REGISTRY_INVALID_SCHEMA,
                                  "An imported schema needs an id and a version above 0.");
    }
    fits = fits && rest_ask(call, &request, &answer);
    registry_answer_free(&answer);
    candidate_free(&candidate);
    return fits ? json_object() : NULL;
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
