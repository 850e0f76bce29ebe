/* SPDX-License-Identifier: Apache-2.0
 *
 * rest_indexes.c -- see rest_indexes.h.
 *
 * A Protobuf record names its type by the index of the message in the file.  The compiler adds a
 * hidden entry message for each map, and clients disagree on whether these entries count.  In
 * `message A { map<string, int32> m = 1; message B {} }`, B is nested message 1 for a client that
 * counts entries, and 0 for one that does not.  So each of them needs the id of a text in which B
 * has its index.
 */
#include "admin/registry/rest_indexes.h"

#include "admin/registry/map_places.h"
#include "admin/registry/rest_rights.h"
#include "base/memory.h"
#include "base/text.h"

#include <stdio.h>
#include <string.h>

#define NAME_BYTES (REGISTRY_NAME_BYTES_MAX + REGISTRY_COMPANION_BYTES)

/* ---- Clients ---- */

/* Older versions of Confluent's clients only have the agent of their HTTP library. */
static bool is_from(const struct rest_call *call, const char *language, const char *library)
{
    const char *client = page_header(call->request, "Confluent-Client-Version");
    const char *agent = page_header(call->request, "User-Agent");
    return client != NULL ? text_begins_with(client, language)
                          : agent != NULL && text_begins_with(agent, library);
}

static bool is_from_go(const struct rest_call *call)
{
    return is_from(call, "go/", "Go-http-client/");
}

static bool is_from_javascript(const struct rest_call *call)
{
    return is_from(call, "javascript/", "axios/");
}

static const char *sent_text(const struct rest_call *call)
{
    return json_string_value(json_object_get(call->body, "schema"));
}

static bool sends_descriptor(const struct rest_call *call)
{
    return strpbrk(sent_text(call), ";{") == NULL;
}

/* Returns true when the request has a .proto text as a person writes it.  Serializers send a
 * descriptor in Base64 or a text with the option map_entry, or are Go's. */
static bool is_written_by_hand(const struct rest_call *call)
{
    return !is_from_go(call) && !sends_descriptor(call) &&
           strstr(sent_text(call), "map_entry") == NULL;
}

/* Two of Confluent's serializers do not count the messages that they send.  Go's sends map<,>
 * and counts its entry.  JavaScript's sends a descriptor and counts no entry. */
enum schema_form rest_indexes_form(const struct rest_call *call, bool normalizes)
{
    if (is_from_go(call)) {
        return normalizes ? SCHEMA_COUNTED_NORMALIZED : SCHEMA_COUNTED;
    }
    if (sends_descriptor(call) && is_from_javascript(call)) {
        return normalizes ? SCHEMA_UNCOUNTED_NORMALIZED : SCHEMA_UNCOUNTED;
    }
    if (rest_flag(call, "normalize")) {
        return SCHEMA_NORMALIZED_BY_CLIENT;
    }
    return normalizes ? SCHEMA_NORMALIZED : SCHEMA_PLAIN;
}

/* ---- Printed texts ---- */

bool rest_indexes_matter(const struct schema *schema)
{
    if (schema_type_of(schema) != SCHEMA_PROTOBUF) {
        return false;
    }
    char *text = schema_print(schema, SCHEMA_PLAIN).data;
    bool has_both = strstr(text, "  map<") != NULL && strstr(text, "  message ") != NULL;
    memory_free(text);
    return has_both;
}

/* Parses another text with the references of the request. */
static struct schema *parse_text(struct rest_call *call, const char *text,
                                 struct schema_failure *failure)
{
    json_t *body = json_copy(call->body);
    json_object_set_new(body, "schema", json_string(text));
    struct schema *schema = schema_source_parse(call->source, body, failure);
    json_decref(body);
    return schema;
}

bool rest_indexes_check(struct rest_call *call, const char *text)
{
    if (strstr(text, "Entry_") == NULL) {
        return true;
    }
    struct schema *schema = parse_text(call, text, &call->failure);
    bool parses = schema != NULL;
    schema_free(schema);
    return parses;
}

bool rest_indexes_check_comments(struct rest_call *call)
{
    char *text = map_places_to_messages(sent_text(call));
    bool fits = !is_written_by_hand(call) || strstr(text, MAP_PLACE_COMMENT) == NULL;
    memory_free(text);
    return fits || schema_failure_set(&call->failure, REGISTRY_INVALID_SCHEMA,
                                      "A comment \"" MAP_PLACE_COMMENT
                                      "...\" names no map. Rename or remove it with its map: the "
                                      "map order_tags has OrderTagsEntry_.");
}

static bool differ_only_in_places(const struct schema *left, const struct schema *right)
{
    char *left_text = schema_print(left, SCHEMA_WITHOUT_PLACEHOLDERS).data;
    char *right_text = schema_print(right, SCHEMA_WITHOUT_PLACEHOLDERS).data;
    bool is_same = strcmp(left_text, right_text) == 0;
    memory_free(left_text);
    memory_free(right_text);
    return is_same;
}

/* Prints the request's schema with all entries counted, also those that only a comment places. */
static char *print_counted(struct rest_call *call, const struct schema *schema, bool normalizes)
{
    struct schema *placed = NULL;
    if (strstr(sent_text(call), MAP_PLACE_COMMENT) != NULL) {
        struct schema_failure ignored;
        char *text = map_places_to_messages(sent_text(call));
        placed = parse_text(call, text, &ignored);
        memory_free(text);
    }
    char *counted =
        schema_print(placed != NULL && differ_only_in_places(placed, schema) ? placed : schema,
                     normalizes ? SCHEMA_COUNTED_NORMALIZED : SCHEMA_COUNTED)
            .data;
    schema_free(placed);
    return counted;
}

struct schema_bytes rest_indexes_print(struct rest_call *call, const struct schema *schema,
                                       bool normalizes)
{
    struct schema_bytes text = schema_print(schema, rest_indexes_form(call, normalizes));
    char *counted = print_counted(call, schema, normalizes);
    char *commented = map_places_to_comments(counted);
    char *stripped = map_places_strip(commented, strlen(commented));
    bool counts_none = strcmp(stripped, text.data) == 0;
    memory_free(counted);
    memory_free(stripped);
    memory_free(counts_none ? text.data : commented);
    return counts_none ? (struct schema_bytes){commented, strlen(commented)} : text;
}

/* Takes the lines up to the next that opens a message.  Returns that line, or an empty one. */
static struct wire_string next_message_line(struct wire_string *text)
{
    static const char word[] = "message ";
    const char *end;
    while (text->length > 0 && (end = memchr(text->data, '\n', (size_t)text->length)) != NULL) {
        const struct wire_string line = {text->data, (int32_t)(end - text->data)};
        *text = (struct wire_string){end + 1, text->length - line.length - 1};
        const char *start = line.data;
        while (*start == ' ') {
            start++;
        }
        if ((size_t)(end - start) > strlen(word) && memcmp(start, word, strlen(word)) == 0) {
            return line;
        }
    }
    return wire_string_from("");
}

/* Returns whether two prints have the same messages in the same order. */
static bool count_alike(struct wire_string text, const char *other_text)
{
    struct wire_string other = wire_string_from(other_text);
    struct wire_string line;
    do {
        line = next_message_line(&text);
        if (!wire_string_same(line, next_message_line(&other))) {
            return false;
        }
    } while (line.length > 0);
    return true;
}

static struct wire_string text_of(const struct call_registry_response_entry *entry)
{
    return (struct wire_string){(const char *)entry->schema.text.data, entry->schema.text.length};
}

/* Returns false for a text without the word "map", which need not be parsed. */
static bool mentions_map(struct wire_string text)
{
    for (int32_t i = 0; i + 3 <= text.length; i++) {
        if (memcmp(text.data + i, "map", 3) == 0) {
            return true;
        }
    }
    return false;
}

/* ---- A version and its companion ---- */

struct origin {
    const struct call_registry_response_entry *entry;
    struct schema *schema;
    char *plain;
    char *uncounted;
    bool is_foreign;   /* imported, or stored by an earlier release */
    bool is_ambiguous; /* with map<,> in front of a message, where runtimes count differently */
    /* Clients go on getting the version's own id.  A key's bytes contain the id, so another id
     * would send the key to another partition.  And beside imported schemas, a new id could be the
     * one that their source gives next. */
    bool keeps_id;
    char companion[NAME_BYTES];
};

/* Returns whether an earlier release has stored the text for the values of a topic. */
static bool is_former_value(const struct rest_call *call, const struct schema *schema,
                            const char *text)
{
    const char *suffix = strrchr(call->path.subject, '-');
    char *former = schema_print(schema, SCHEMA_FORMER).data;
    bool is_former = strcmp(text, former) == 0;
    memory_free(former);
    return is_former && suffix != NULL && strcmp(suffix, "-value") == 0;
}

/* The caller frees the origin in every case. */
static bool origin_read(struct rest_call *call, struct origin *origin,
                        const struct call_registry_response_entry *entry)
{
    *origin = (struct origin){.entry = entry, .schema = rest_parse_entry(call, entry)};
    if (origin->schema == NULL) {
        return false;
    }
    origin->plain = schema_print(origin->schema, SCHEMA_PLAIN).data;
    char *counted = schema_print(origin->schema, SCHEMA_COUNTED).data;
    origin->uncounted = schema_print(origin->schema, SCHEMA_WITHOUT_PLACEHOLDERS).data;
    char *stored = map_places_strip(text_of(entry).data, wire_string_bytes(text_of(entry)));
    origin->is_foreign = strcmp(stored, origin->plain) != 0;
    origin->keeps_id = origin->is_foreign && !is_former_value(call, origin->schema, stored);
    memory_free(stored);
    origin->is_ambiguous = strcmp(origin->plain, counted) != 0;
    memory_free(counted);
    snprintf(origin->companion, sizeof origin->companion, "%s" REGISTRY_COMPANION_MARK "%d",
             call->path.subject, entry->id);
    return true;
}

static void origin_free(struct origin *origin)
{
    schema_free(origin->schema);
    memory_free(origin->plain);
    memory_free(origin->uncounted);
}

struct choice {
    const struct origin *origin;
    const char *text;
    bool is_alike;
    json_t *found;
};

static enum rest_step consider(struct rest_call *call,
                               const struct call_registry_response_entry *entry, void *context)
{
    struct choice *choice = context;
    if (count_alike(text_of(entry), choice->text) != choice->is_alike) {
        return REST_GO_ON;
    }
    struct call_registry_response_entry shown = *choice->origin->entry;
    shown.id = entry->id;
    shown.guid = entry->guid;
    shown.schema = entry->schema;
    choice->found = rest_describe_version(call, &shown);
    return choice->found != NULL ? REST_DONE : REST_FAILED;
}

/* Describes the version with its first text that counts like the given one, or unlike it. */
static json_t *choose(struct rest_call *call, const struct origin *origin, const char *text,
                      bool is_alike)
{
    if (!origin->is_ambiguous && count_alike(wire_string_from(origin->plain), text) == is_alike) {
        return rest_describe_version(call, origin->entry);
    }
    struct choice choice = {origin, text, is_alike, NULL};
    const struct call_registry_request request = {
        .action = REGISTRY_LIST_VERSIONS,
        .subject = wire_string_from(origin->companion),
        .filter = origin->entry->is_deleted ? REGISTRY_LIVE_OR_DELETED : REGISTRY_LIVE,
        .with_texts = true};
    if (rest_walk(call, request, consider, &choice) ? choice.found == NULL
                                                    : call->failure.code < REGISTRY_STORE_FAILED) {
        schema_failure_set(&call->failure, REGISTRY_UNKNOWN_SCHEMA,
                           "Schema not found. Version %d has its maps in other places among the "
                           "nested messages: register the file of this client.",
                           origin->entry->version);
    }
    return choice.found;
}

static bool is_missing(const struct rest_call *call, const json_t *chosen)
{
    return chosen == NULL && call->failure.code == REGISTRY_UNKNOWN_SCHEMA;
}

/* Describes the version for a client that asks for the latest one, and so sends no text of its own.
 * `counts` says whether the client's language counts map entries.  Without a text of that kind, the
 * client gets the version's own id. */
static json_t *choose_by_language(struct rest_call *call, const struct origin *origin, bool counts)
{
    json_t *chosen = choose(call, origin, origin->uncounted, !counts);
    return is_missing(call, chosen) ? rest_describe_version(call, origin->entry) : chosen;
}

/* Python's serializer sends only top-level messages with the latest version, so any id serves. */
json_t *rest_indexes_describe_latest(struct rest_call *call,
                                     const struct call_registry_response_entry *entry)
{
    bool counts = is_from_go(call);
    bool follows_text = is_from(call, "java/", "Java/");
    if (!(counts || follows_text || is_from_javascript(call)) ||
        !wire_string_equal(entry->schema.type, schema_type_name(SCHEMA_PROTOBUF)) ||
        !mentions_map(text_of(entry))) {
        return rest_describe_version(call, entry);
    }
    struct origin origin;
    json_t *version = NULL;
    bool is_read = origin_read(call, &origin, entry);
    if (is_read && !origin.keeps_id &&
        (follows_text ? origin.is_ambiguous : rest_indexes_matter(origin.schema))) {
        version = choose_by_language(call, &origin, counts);
    } else if (is_read || call->failure.code < REGISTRY_STORE_FAILED) {
        version = rest_describe_version(call, entry);
    }
    origin_free(&origin);
    return version;
}

/* ---- Look-up and registration ---- */

/* Stores the text in the companion, unless the version has one that counts alike. */
static bool provide(struct rest_call *call, const struct origin *origin,
                    const struct rest_offer *offer, const char *text)
{
    json_t *known = choose(call, origin, text, true);
    if (known != NULL) {
        json_decref(known);
        return true;
    }
    if (!is_missing(call, known) || (offer->occasion != REST_REGISTERED_FIRST &&
                                     !rest_rights_check_write(call, offer->schema))) {
        return false;
    }
    if (!rest_indexes_check(call, text)) { /* no client could register this text either */
        return call->failure.code < REGISTRY_STORE_FAILED;
    }
    struct call_registry_request request = {.action = REGISTRY_REGISTER,
                                            .subject = wire_string_from(origin->companion),
                                            .schema = offer->content,
                                            .owner = rest_rights_owner(call->request)};
    request.schema.text = (struct wire_bytes){(const uint8_t *)text, (int32_t)strlen(text)};
    request.schema.metadata = origin->entry->schema.metadata;
    struct registry_answer answer;
    bool is_stored = rest_ask(call, &request, &answer);
    registry_answer_free(&answer);
    return is_stored;
}

static bool provide_all(struct rest_call *call, const struct origin *origin,
                        const struct rest_offer *offer)
{
    char *counted =
        print_counted(call, origin->is_foreign ? origin->schema : offer->schema, offer->normalizes);
    char *uncounted = map_places_to_comments(counted);
    bool is_whole = provide(call, origin, offer, counted) &&
                    provide(call, origin, offer, uncounted) &&
                    provide(call, origin, offer, (const char *)offer->content.text.data);
    memory_free(counted);
    memory_free(uncounted);
    return is_whole;
}

/* Returns true when the version was imported or stored by an earlier release, and that release took
 * the schema for the same one.  Clients with this schema then already use the version's own id. */
static bool has_clients_with_own_id(const struct origin *origin, const struct schema *schema)
{
    if (!origin->is_foreign) {
        return false;
    }
    char *stored = schema_print(origin->schema, SCHEMA_FORMER_NORMALIZED).data;
    char *sent = schema_print(schema, SCHEMA_FORMER_NORMALIZED).data;
    bool is_same = strcmp(stored, sent) == 0;
    memory_free(stored);
    memory_free(sent);
    return is_same;
}

static json_t *adapt(struct rest_call *call, const struct origin *origin,
                     const struct rest_offer *offer)
{
    bool is_old_use = has_clients_with_own_id(origin, offer->schema);
    if (is_old_use && origin->keeps_id) {
        return rest_describe_version(call, origin->entry);
    }
    bool is_refused = offer->occasion != REST_LOOKED_UP && !provide_all(call, origin, offer);
    const struct schema_failure refusal = call->failure;
    if (is_refused &&
        (offer->occasion == REST_REGISTERED_FIRST || refusal.code >= REGISTRY_STORE_FAILED)) {
        return NULL;
    }
    if (is_old_use && origin->is_ambiguous && is_written_by_hand(call)) {
        return rest_describe_version(call, origin->entry);
    }
    json_t *chosen = choose(call, origin, (const char *)offer->content.text.data, true);
    if (!is_missing(call, chosen)) {
        return chosen;
    }
    if (is_refused) {
        call->failure = refusal;
    }
    return is_old_use ? rest_describe_version(call, origin->entry) : NULL;
}

json_t *rest_indexes_adapt(struct rest_call *call, json_t *version, const struct rest_offer *offer)
{
    const struct call_registry_request request = {
        .action = REGISTRY_GET_VERSION,
        .subject = wire_string_from(call->path.subject),
        .version = (int32_t)json_integer_value(json_object_get(version, "version")),
        .filter = REGISTRY_LIVE_OR_DELETED};
    json_int_t id = json_integer_value(json_object_get(version, "id"));
    json_decref(version);
    struct registry_answer answer;
    struct origin origin = {0};
    bool is_read = rest_ask(call, &request, &answer) &&
                   (answer.response.entries->id == id ||
                    schema_failure_set(&call->failure, REST_UNAVAILABLE,
                                       "The subject has changed. Try again.")) &&
                   origin_read(call, &origin, answer.response.entries);
    json_t *adapted = is_read ? adapt(call, &origin, offer) : NULL;
    origin_free(&origin);
    registry_answer_free(&answer);
    return adapted;
}

/* ---- Deletion ---- */

/* Deletes a companion subject, softly and then permanently if the request says so.  The registry's
 * leader refuses a step that the companion's version has not gone through, and that is no error. */
static enum rest_step sweep_companion(struct rest_call *call,
                                      const struct call_registry_response_entry *entry,
                                      void *context)
{
    (void)context;
    bool goes_on =
        wire_string_equal(registry_origin_of(entry->subject).subject, call->path.subject);
    for (int is_permanent = entry->is_deleted;
         goes_on && is_permanent <= rest_flag(call, "permanent"); is_permanent++) {
        const struct call_registry_request request = {.action = REGISTRY_DELETE_SUBJECT,
                                                      .subject = entry->subject,
                                                      .is_permanent = is_permanent};
        struct registry_answer answer;
        goes_on = rest_ask(call, &request, &answer);
        registry_answer_free(&answer);
        if (!goes_on && call->failure.code >= REGISTRY_STORE_FAILED) {
            return REST_FAILED;
        }
    }
    return REST_GO_ON;
}

bool rest_indexes_sweep(struct rest_call *call)
{
    char prefix[NAME_BYTES];
    snprintf(prefix, sizeof prefix, "%s" REGISTRY_COMPANION_MARK, call->path.subject);
    const struct call_registry_request request = {.action = REGISTRY_LIST_SUBJECTS,
                                                  .subject = wire_string_from(prefix),
                                                  .filter = REGISTRY_LIVE_OR_DELETED};
    return strlen(prefix) > REGISTRY_NAME_BYTES_MAX ||
           rest_walk(call, request, sweep_companion, NULL);
}
