/* SPDX-License-Identifier: Apache-2.0
 *
 * rest_reads.c -- the routes that list or return subjects and schemas.
 */
#include "admin/registry/rest_call.h"

#include "admin/call/shard_query.h"
#include "admin/registry/rest_indexes.h"
#include "base/assert.h"
#include "base/memory.h"
#include "base/text.h"
#include "broker/controller/advertised_controller.h"
#include "broker/state/broker_process.h"

#include <stdio.h>
#include <stdlib.h>

#define ALL_CONTEXTS ":*:"
#define LISTING_BYTES_MAX ((size_t)32 << 20)
#define ITEM_BYTES 100 /* beside the texts of an entry */
#define SHARD_WAIT_MS 5000

/* ---- Listings ---- */

typedef json_t *item_maker(struct rest_call *call,
                           const struct call_registry_response_entry *entry);

struct listing {
    item_maker *make;
    long long count;
    size_t capacity; /* of the call's listing */
    json_t *last;    /* an equal item behind it is left out */
    long long offset;
    long long limit; /* negative: none */
    size_t bytes;
    char skipped_subject[REGISTRY_NAME_BYTES_MAX + 1]; /* of the last entry before the offset */
    int32_t skipped_version;
};

/* Prints each item at once, so that a listing is in memory only as the text of its response. */
static void append(struct rest_call *call, struct listing *listing, const char *text)
{
    size_t length = strlen(text);
    if (call->listing_length + length >= listing->capacity) {
        listing->capacity = 2 * (call->listing_length + length) + 1;
        char *grown = realloc(call->listing, listing->capacity);
        ensure(grown != NULL);
        call->listing = grown;
    }
    memcpy(call->listing + call->listing_length, text, length + 1);
    call->listing_length += length;
}

static enum rest_step add_item(struct rest_call *call,
                               const struct call_registry_response_entry *entry, void *context)
{
    struct listing *listing = context;
    if (listing->count == listing->limit) {
        return REST_DONE;
    }
    json_t *item = listing->make(call, entry);
    bool is_new = item != NULL && !json_equal(item, listing->last);
    if (is_new && listing->offset > 0) {
        listing->offset--;
    } else if (is_new) {
        char *text = json_dumps(item, JSON_COMPACT | JSON_ENCODE_ANY);
        ensure(text != NULL);
        append(call, listing, listing->count++ > 0 ? "," : "[");
        append(call, listing, text);
        free(text);
        listing->bytes += ITEM_BYTES + wire_string_bytes(entry->subject) +
                          json_string_length(json_object_get(item, "schema"));
        listing->bytes += (size_t)entry->schema.metadata.length;
        for (int32_t i = 0; i < entry->schema.references_count; i++) {
            const struct call_registry_response_reference *reference = &entry->schema.references[i];
            listing->bytes += ITEM_BYTES + wire_string_bytes(reference->name) +
                              wire_string_bytes(reference->subject);
        }
    }
    json_decref(listing->last);
    listing->last = item;
    if (listing->bytes > LISTING_BYTES_MAX) {
        schema_failure_set(&call->failure, REGISTRY_TOO_LARGE,
                           "The listing exceeds 32 MiB. Read it in parts, with offset and limit.");
        return REST_FAILED;
    }
    return item != NULL ? REST_GO_ON : REST_FAILED;
}

static enum rest_step skip_entry(struct rest_call *call,
                                 const struct call_registry_response_entry *entry, void *context)
{
    (void)call;
    struct listing *listing = context;
    snprintf(listing->skipped_subject, sizeof listing->skipped_subject, "%.*s",
             entry->subject.length, entry->subject.data);
    listing->skipped_version = entry->version;
    return --listing->offset > 0 ? REST_GO_ON : REST_DONE;
}

/* Lets a listing of texts begin at its offset, so that the leader sends no text before it. */
static bool skip_texts(struct rest_call *call, struct call_registry_request *request,
                       struct listing *listing)
{
    if (!request->with_texts || listing->offset <= 0) {
        return true;
    }
    struct call_registry_request names = *request;
    names.with_texts = false;
    bool is_skipped = rest_walk(call, names, skip_entry, listing);
    request->after_subject = wire_string_from(listing->skipped_subject);
    request->after_number = listing->skipped_version;
    return is_skipped;
}

static json_t *list(struct rest_call *call, struct call_registry_request request, item_maker *make)
{
    const char *offset = page_parameter(call->request, "offset");
    const char *limit = page_parameter(call->request, "limit");
    struct listing listing = {
        .make = make,
        .offset = offset != NULL ? strtoll(offset, NULL, 10) : 0,
        .limit = limit != NULL && *limit != '\0' ? strtoll(limit, NULL, 10) : -1,
    };
    bool is_whole =
        skip_texts(call, &request, &listing) && rest_walk(call, request, add_item, &listing);
    json_decref(listing.last);
    append(call, &listing, listing.count > 0 ? "]" : "[]");
    return is_whole ? json_null() : NULL;
}

static json_t *list_by_prefix(struct rest_call *call, struct call_registry_request request,
                              item_maker *make)
{
    const char *prefix = page_parameter(call->request, "subjectPrefix");
    prefix = prefix != NULL ? prefix : "";
    prefix = rest_subject_read(
        prefix + (text_begins_with(prefix, ALL_CONTEXTS) ? strlen(ALL_CONTEXTS) : 0),
        &call->failure);
    request.subject = wire_string_from(prefix);
    return prefix != NULL ? list(call, request, make) : NULL;
}

static json_t *make_subject(struct rest_call *call,
                            const struct call_registry_response_entry *entry)
{
    (void)call;
    return page_text(entry->subject);
}

static json_t *make_version(struct rest_call *call,
                            const struct call_registry_response_entry *entry)
{
    (void)call;
    return json_integer(entry->version);
}

static json_t *make_id(struct rest_call *call, const struct call_registry_response_entry *entry)
{
    (void)call;
    return json_integer(entry->id);
}

static json_t *make_use(struct rest_call *call, const struct call_registry_response_entry *entry)
{
    return json_pack("{so si}", "subject", make_subject(call, entry), "version", entry->version);
}

json_t *rest_list_subjects(struct rest_call *call)
{
    return list_by_prefix(call, rest_request(call, REGISTRY_LIST_SUBJECTS), make_subject);
}

json_t *rest_list_schemas(struct rest_call *call)
{
    struct call_registry_request request = rest_request(
        call, rest_flag(call, "latestOnly") ? REGISTRY_LIST_SUBJECTS : REGISTRY_LIST_SCHEMAS);
    request.with_texts = true;
    return list_by_prefix(call, request, rest_describe_version);
}

json_t *rest_list_versions(struct rest_call *call)
{
    return list(call, rest_request(call, REGISTRY_LIST_VERSIONS), make_version);
}

json_t *rest_list_referrers(struct rest_call *call)
{
    return list(call, rest_request(call, REGISTRY_LIST_REFERRERS), make_id);
}

json_t *rest_list_subjects_of_id(struct rest_call *call)
{
    return list(call, rest_request(call, REGISTRY_LIST_USES), make_subject);
}

json_t *rest_list_versions_of_id(struct rest_call *call)
{
    return list(call, rest_request(call, REGISTRY_LIST_USES), make_use);
}

/* ---- Single schemas ---- */

/* Takes over the description. */
static json_t *text_in(json_t *description)
{
    json_t *text = json_incref(json_object_get(description, "schema"));
    json_decref(description);
    return text;
}

json_t *rest_get_version(struct rest_call *call)
{
    const struct call_registry_request request = rest_request(call, REGISTRY_GET_VERSION);
    struct registry_answer answer;
    item_maker *describe =
        request.version == REGISTRY_LATEST ? rest_indexes_describe_latest : rest_describe_version;
    json_t *version =
        rest_ask(call, &request, &answer) ? describe(call, answer.response.entries) : NULL;
    registry_answer_free(&answer);
    return version;
}

json_t *rest_get_version_text(struct rest_call *call)
{
    return text_in(rest_get_version(call));
}

json_t *rest_get_schema(struct rest_call *call)
{
    char *text = rest_has_time(call)
                     ? schema_source_get(call->source, call->path.key, &call->failure)
                     : NULL;
    json_t *description = text != NULL ? json_loads(text, JSON_ALLOW_NUL, NULL) : NULL;
    free(text);
    if (description != NULL && rest_flag(call, "fetchMaxId")) {
        const struct call_registry_request request = {.action = REGISTRY_GET_SETTINGS};
        struct registry_answer answer;
        if (!rest_ask(call, &request, &answer)) {
            json_decref(description);
            description = NULL;
        } else {
            json_object_set_new(description, "maxId", json_integer(answer.response.highest_id));
        }
        registry_answer_free(&answer);
    }
    return description;
}

json_t *rest_get_schema_text(struct rest_call *call)
{
    return text_in(rest_get_schema(call));
}

json_t *rest_list_ids_of_guid(struct rest_call *call)
{
    json_t *description = rest_get_schema(call);
    json_t *ids = json_pack("[{ss sO}]", "context", ".", "id", json_object_get(description, "id"));
    json_decref(description);
    return ids;
}

/* ---- The cluster ---- */

static void copy_cluster_id(struct broker_shard *shard, void *text)
{
    if (shard->metadata_is_loaded) {
        struct uuid id = advertised_cluster_id(shard);
        uuid_format(&id, text);
    }
}

json_t *rest_get_cluster(struct rest_call *call)
{
    json_t *scope = NULL;
    char *id = memory_allocate_zeroed(UUID_TEXT_LENGTH + 1);
    if (shard_query(broker_shard_at(call->request->broker, 0),
                    (struct shard_query){copy_cluster_id, memory_free, id}, SHARD_WAIT_MS)) {
        scope = *id == '\0'
                    ? NULL
                    : json_pack("{s{s[] s{ss ss}}}", "scope", "path", "clusters", "kafka-cluster",
                                id, "schema-registry-cluster", "schema-registry");
        memory_free(id);
    }
    if (scope == NULL) {
        schema_failure_set(&call->failure, REGISTRY_NO_LEADER,
                           "The broker does not know its cluster yet. Try again.");
    }
    return scope;
}
