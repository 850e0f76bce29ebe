/* SPDX-License-Identifier: Apache-2.0
 *
 * registry_http.c -- see registry_http.h.
 */
#include "cli/client/registry_http.h"

#include "cli/client/addresses.h"
#include "cli/tool/document.h"
#include "cli/tool/progress.h"
#include "cli/tool/units.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define RETRY_MS 200
#define PAGE_ITEMS 4096

bool registry_http_open(struct registry_http *registry, const struct tool_options *options)
{
    struct admin_http_error error = {.text = "the address of the schema registry is empty"};
    const char *named = options->registry_addresses;
    if (registry->addresses.count > 0) {
        return true;
    }
    if (named != NULL && strchr(named, '@') != NULL) {
        return tool_refuse(
            "the URL of a registry must hold no login: use --user and --password-file");
    }
    char *found = named == NULL ? addresses_of_registry(options, &error) : NULL;
    names_add_list(&registry->addresses, named != NULL ? named : found != NULL ? found : "");
    free(found);
    for (size_t i = 0; i < registry->addresses.count; i++) {
        char *last = strchr(registry->addresses.items[i], 0) - 1;
        if (*last == '/') {
            *last = 0;
        }
    }
    registry->options = options;
    if (registry->addresses.count == 0) {
        tool_fail("%s", error.text);
    }
    return registry->addresses.count > 0;
}

void registry_http_close(struct registry_http *registry)
{
    if (registry->connection != NULL) {
        admin_http_close(registry->connection);
    }
    names_free(&registry->addresses);
}

struct registry_segment registry_segment(const char *subject)
{
    struct registry_segment segment = {""};
    size_t length = 0;
    for (size_t i = 0; subject[i] != 0 && i <= REGISTRY_NAME_BYTES_MAX; i++) {
        unsigned char byte = (unsigned char)subject[i];
        bool is_plain = isalnum(byte) || strchr("-_.", byte) != NULL;
        length +=
            (size_t)snprintf(segment.text + length, sizeof "%00", is_plain ? "%c" : "%%%02X", byte);
    }
    return segment;
}

const char *registry_cut_version(char *subject)
{
    char *colon = strrchr(subject, ':');
    if (colon == NULL || colon[1] == 0 ||
        (colon[1 + strspn(colon + 1, "0123456789")] != 0 && strcmp(colon, ":latest") != 0)) {
        return "latest";
    }
    *colon = 0;
    return colon + 1;
}

static json_t *ask_current(struct registry_http *registry, const char *method, const json_t *body,
                           const char *path)
{
    const char *address = registry->addresses.items[registry->current];
    struct admin_http_error error;
    json_t *response;
    registry->status = admin_http_ask_registry(registry->options, &registry->connection, address,
                                               method, path, body, &response, &error);
    registry->code = (int)member_number(response, "error_code");
    if (registry->status == 200 && response != NULL) {
        return response;
    }
    const char *message = json_string_value(json_object_get(response, "message"));
    if (registry->status == 200) {
        snprintf(error.text, sizeof error.text,
                 "%.300s is no schema registry: its response is not JSON", address);
    }
    snprintf(registry->error, sizeof registry->error, "%s",
             message != NULL && !error.is_refusal ? message : error.text);
    json_decref(response);
    return NULL;
}

json_t *registry_http_ask(struct registry_http *registry, const char *method, const json_t *body,
                          const char *path, ...)
{
    char text[ADMIN_HTTP_PATH_BYTES];
    va_list arguments;
    va_start(arguments, path);
    vsnprintf(text, sizeof text, path, arguments);
    va_end(arguments);
    int64_t deadline_ms = units_monotonic_ms() + registry->options->timeout_ms;
    bool is_busy; /* a server has responded that it cannot serve now, as during an election */
    do {
        is_busy = false;
        for (size_t i = 0; i < registry->addresses.count; i++) {
            json_t *response = ask_current(registry, method, body, text);
            bool asks_patience = registry->status >= 500 || registry->status == 429;
            if (registry->status != 0 && !asks_patience) {
                return response;
            }
            is_busy = is_busy || asks_patience;
            registry->current = (registry->current + 1) % registry->addresses.count;
        }
    } while (is_busy && units_monotonic_ms() < deadline_ms && progress_pause(RETRY_MS));
    return NULL;
}

/* Passes a response on if it has the form that the API promises. */
static json_t *demand(struct registry_http *registry, json_t *response, bool is_well_formed)
{
    if (response == NULL || is_well_formed) {
        return response;
    }
    snprintf(registry->error, sizeof registry->error,
             "%s is no schema registry: its response has another form",
             registry->addresses.items[registry->current]);
    json_decref(response);
    return NULL;
}

/* Some registries cut a listing without a sign, and others ignore the offset. */
json_t *registry_http_list(struct registry_http *registry, const char *path)
{
    json_t *all = json_array();
    size_t limit = PAGE_ITEMS;
    for (bool has_more = true; has_more;) {
        json_t *page = registry_http_ask(registry, "GET", NULL, "%s&offset=%zu&limit=%zu", path,
                                         json_array_size(all), limit);
        if (page == NULL && registry->code == REGISTRY_TOO_LARGE && limit > 1) {
            limit /= 16;
            continue;
        }
        FOR_EACH_ITEM (item, page) {
            json_object_del(item, "schema");
        }
        if (demand(registry, page, json_is_array(page)) == NULL) {
            json_decref(all);
            return NULL;
        }
        has_more = json_array_size(page) > 0 &&
                   !json_equal(json_array_get(page, 0), json_array_get(all, 0));
        if (has_more) {
            json_array_extend(all, page);
        }
        json_decref(page);
    }
    return all;
}

/* Returns the numbers of a subject's versions as the keys of an object. */
static json_t *read_numbers(struct registry_http *registry, const char *segment, bool with_deleted)
{
    json_t *list = registry_http_ask(registry, "GET", NULL, "/subjects/%s/versions%s", segment,
                                     with_deleted ? "?deleted=true" : "");
    if (demand(registry, list, json_is_array(list)) == NULL) {
        return NULL;
    }
    json_t *numbers = json_object();
    FOR_EACH_ITEM (number, list) {
        char key[24];
        snprintf(key, sizeof key, "%lld", json_integer_value(number));
        json_object_set(numbers, key, number);
    }
    json_decref(list);
    return numbers;
}

static void trim_metadata(json_t *version)
{
    json_t *metadata = json_object_get(version, "metadata");
    for (void *at = json_object_iter(metadata); at != NULL;) {
        const char *name = json_object_iter_key(at);
        const json_t *part = json_object_iter_value(at);
        at = json_object_iter_next(metadata, at);
        if (json_is_null(part) || ((json_is_object(part) || json_is_array(part)) &&
                                   json_object_size(part) + json_array_size(part) == 0)) {
            json_object_del(metadata, name);
        }
    }
}

static json_t *read_version(struct registry_http *registry, const char *subject, const char *number,
                            bool is_deleted)
{
    json_t *version =
        registry_http_ask(registry, "GET", NULL, "/subjects/%s/versions/%s?deleted=true",
                          registry_segment(subject).text, number);
    if (demand(registry, version,
               json_is_string(json_object_get(version, "schema")) &&
                   member_number(version, "id") >= 0 && member_number(version, "version") > 0) ==
        NULL) {
        return NULL;
    }
    trim_metadata(version);
    json_object_set_new(version, "subject", json_string(subject));
    json_object_set_new(version, "schemaType", json_string(registry_type_of(version)));
    json_object_set_new(version, "deleted", json_boolean(is_deleted));
    if (member_length(version, "references") == 0) {
        json_object_set_new(version, "references", json_array());
    }
    return version;
}

json_t *registry_http_versions(struct registry_http *registry, const char *subject,
                               bool with_deleted)
{
    const struct registry_segment segment = registry_segment(subject);
    json_t *all = read_numbers(registry, segment.text, with_deleted);
    json_t *live = all != NULL && with_deleted ? read_numbers(registry, segment.text, false)
                                               : json_incref(all);
    /* A subject with only soft-deleted versions is unknown without deleted=true. */
    json_t *versions =
        all != NULL && (live != NULL || registry->status == 404) ? json_array() : NULL;
    for (void *at = json_object_iter(all); at != NULL && versions != NULL;
         at = json_object_iter_next(all, at)) {
        const char *number = json_object_iter_key(at);
        json_t *version =
            read_version(registry, subject, number, json_object_get(live, number) == NULL);
        if (json_array_append_new(versions, version) != 0) {
            json_decref(versions);
            versions = NULL;
        }
    }
    json_decref(live);
    json_decref(all);
    return versions;
}

const char *registry_type_of(const json_t *schema)
{
    const char *type = json_string_value(json_object_get(schema, "schemaType"));
    return type != NULL ? type : "AVRO";
}
