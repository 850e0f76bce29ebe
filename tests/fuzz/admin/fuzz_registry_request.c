/* SPDX-License-Identifier: Apache-2.0
 *
 * fuzz_registry_request.c -- the paths and bodies of the schema registry's REST API.
 *
 * Input: bytes, read as a path and as a body.
 */
#include "admin/registry/rest_input.h"
#include "base/assert.h"
#include "base/memory.h"
#include "base/text.h"
#include "fuzz/fuzz.h"

static void read_path(const char *target)
{
    static const char *const patterns[] = {"", "/subjects/S/versions/V", "/schemas/ids/N",
                                           "/schemas/guids/G/ids"};
    for (size_t i = 0; i < sizeof patterns / sizeof patterns[0]; i++) {
        struct rest_path path;
        struct schema_failure failure = {0};
        if (!rest_path_matches(target, patterns[i])) {
            continue;
        }
        if (rest_path_read(&path, target, patterns[i], &failure)) {
            ensure(!text_begins_with(path.subject, ":.") && path.version >= REGISTRY_LATEST &&
                   path.key.id >= 0);
        } else {
            ensure(failure.code >= REGISTRY_UNKNOWN_SUBJECT);
        }
    }
}

/* The handlers rely on the types of these members. */
static void check_description(const json_t *body)
{
    ensure(json_is_string(json_object_get(body, "schema")) &&
           json_is_string(json_object_get(body, "schemaType")));
    const json_t *references = json_object_get(body, "references");
    ensure(json_array_size(references) <= REGISTRY_REFERENCES_MAX);
    for (size_t i = 0; i < json_array_size(references); i++) {
        const json_t *reference = json_array_get(references, i);
        ensure(json_is_string(json_object_get(reference, "name")) &&
               json_is_string(json_object_get(reference, "subject")) &&
               json_is_integer(json_object_get(reference, "version")));
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t length)
{
    char *target = memory_allocate_zeroed(length + 1);
    memcpy(target, data, length);
    read_path(target);
    memory_free(target);

    struct schema_failure failure = {0};
    json_t *body = rest_body_read((const char *)data, length, &failure);
    if (body != NULL && rest_body_check_schema(body, &failure)) {
        check_description(body);
    } else {
        ensure(failure.code != 0);
    }
    json_decref(body);
    return 0;
}
