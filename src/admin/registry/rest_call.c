/* SPDX-License-Identifier: Apache-2.0
 *
 * rest_call.c -- see rest_call.h.
 */
#include "admin/registry/rest_call.h"

#include "admin/registry/rest_rights.h"
#include "base/memory.h"

#include <string.h>
#include <strings.h>

#define CALL_MS_MAX 20000 /* Confluent's clients wait 30 or 60 seconds */

bool rest_flag(const struct rest_call *call, const char *name)
{
    const char *value = page_parameter(call->request, name);
    return value != NULL && strcasecmp(value, "true") == 0;
}

enum registry_filter rest_filter(const struct rest_call *call)
{
    if (rest_flag(call, "deletedOnly")) {
        return REGISTRY_DELETED;
    }
    return rest_flag(call, "deleted") ? REGISTRY_LIVE_OR_DELETED : REGISTRY_LIVE;
}

enum schema_form rest_form(const struct page_request *request)
{
    const char *format = page_parameter(request, "format");
    if (format != NULL && strcasecmp(format, "resolved") == 0) {
        return SCHEMA_RESOLVED;
    }
    return format != NULL && strcasecmp(format, "serialized") == 0 ? SCHEMA_SERIALIZED
                                                                   : SCHEMA_PLAIN;
}

struct call_registry_request rest_request(const struct rest_call *call, enum registry_action action)
{
    return (struct call_registry_request){
        .action = (int8_t)action,
        .subject = wire_string_from(call->path.subject),
        .version = call->path.version,
        .id = call->path.key.id,
        .filter = (int8_t)rest_filter(call),
    };
}

bool rest_has_time(struct rest_call *call)
{
    return page_age_ms(call->request) < CALL_MS_MAX ||
           schema_failure_set(&call->failure, REGISTRY_TIMED_OUT,
                              "The request has taken %d seconds. Try again.", CALL_MS_MAX / 1000);
}

bool rest_ask(struct rest_call *call, const struct call_registry_request *request,
              struct registry_answer *answer)
{
    *answer = (struct registry_answer){0};
    return rest_has_time(call) && schema_source_ask(call->source, request, answer, &call->failure);
}

static enum rest_step visit_page(struct rest_call *call, const struct call_registry_response *page,
                                 rest_visitor *visit, void *context)
{
    bool *is_readable = memory_allocate((size_t)page->entries_count * sizeof *is_readable);
    enum rest_step step = rest_rights_filter(call, page, is_readable) ? REST_GO_ON : REST_FAILED;
    for (int32_t i = 0; step == REST_GO_ON && i < page->entries_count; i++) {
        if (is_readable[i]) {
            step = rest_has_time(call) ? visit(call, &page->entries[i], context) : REST_FAILED;
        }
    }
    memory_free(is_readable);
    return step == REST_GO_ON && !page->has_more ? REST_DONE : step;
}

bool rest_walk(struct rest_call *call, struct call_registry_request request, rest_visitor *visit,
               void *context)
{
    struct registry_answer previous = {0}; /* the request points into it */
    enum rest_step step = REST_GO_ON;
    while (step == REST_GO_ON) {
        struct registry_answer answer;
        step = rest_ask(call, &request, &answer)
                   ? visit_page(call, &answer.response, visit, context)
                   : REST_FAILED;
        request.after_subject = answer.response.after_subject;
        request.after_number = answer.response.after_number;
        registry_answer_free(&previous);
        previous = answer;
    }
    registry_answer_free(&previous);
    return step == REST_DONE;
}

struct schema *rest_parse_entry(struct rest_call *call,
                                const struct call_registry_response_entry *entry)
{
    json_t *description = schema_source_describe(call->source, entry, SCHEMA_PLAIN, &call->failure);
    struct schema *schema =
        description != NULL ? schema_source_parse(call->source, description, &call->failure) : NULL;
    json_decref(description);
    return schema;
}

json_t *rest_describe_version(struct rest_call *call,
                              const struct call_registry_response_entry *entry)
{
    json_t *description =
        schema_source_describe(call->source, entry, rest_form(call->request), &call->failure);
    if (description == NULL) {
        return NULL;
    }
    json_t *version =
        json_pack("{so si}", "subject", page_text(entry->subject), "version", entry->version);
    json_object_update_new(version, description);
    if (entry->is_deleted) {
        json_object_set_new(version, "deleted", json_true());
    }
    return version;
}
