/* SPDX-License-Identifier: Apache-2.0
 *
 * rest_api.c -- the table of routes, and the steps that all routes share.
 */
#include "admin/registry/rest_api.h"

#include "admin/registry/rest_rights.h"
#include "base/assert.h"
#include "base/text.h"
#include "base/trace.h"

#include <stdlib.h>
#include <strings.h>

#define CONTENT_TYPE "application/vnd.schemaregistry.v1+json"
#define DEFAULT_CONTEXT_PATH "/contexts/./"
#define QUOTED_BYTES 400

static json_t *get_root(struct rest_call *call)
{
    (void)call;
    return json_object();
}

static json_t *list_contexts(struct rest_call *call)
{
    (void)call;
    return json_pack("[s]", ".");
}

static json_t *list_types(struct rest_call *call)
{
    (void)call;
    return json_pack("[sss]", schema_type_name(SCHEMA_AVRO), schema_type_name(SCHEMA_JSON),
                     schema_type_name(SCHEMA_PROTOBUF));
}

static const struct rest_route {
    enum page_method method;
    enum acl_operation operation; /* as in rest_rights.h */
    const char *pattern;
    json_t *(*handle)(struct rest_call *call);
} routes[] = {
    {PAGE_GET, ACL_OPERATION_DESCRIBE, "/schemas/ids/N", rest_get_schema},
    {PAGE_GET, ACL_OPERATION_DESCRIBE, "/schemas/ids/N/schema", rest_get_schema_text},
    {PAGE_GET, ACL_OPERATION_DESCRIBE, "/schemas/ids/N/subjects", rest_list_subjects_of_id},
    {PAGE_GET, ACL_OPERATION_DESCRIBE, "/schemas/ids/N/versions", rest_list_versions_of_id},
    {PAGE_GET, ACL_OPERATION_DESCRIBE, "/schemas/guids/G", rest_get_schema},
    {PAGE_GET, ACL_OPERATION_DESCRIBE, "/schemas/guids/G/ids", rest_list_ids_of_guid},
    {PAGE_GET, ACL_OPERATION_DESCRIBE, "/schemas/types", list_types},
    {PAGE_GET, ACL_OPERATION_DESCRIBE, "/schemas", rest_list_schemas},
    {PAGE_GET, ACL_OPERATION_DESCRIBE, "/subjects", rest_list_subjects},
    {PAGE_POST, ACL_OPERATION_DESCRIBE, "/subjects/S", rest_look_up},
    {PAGE_DELETE, ACL_OPERATION_DELETE, "/subjects/S", rest_delete},
    {PAGE_GET, ACL_OPERATION_DESCRIBE, "/subjects/S/versions", rest_list_versions},
    {PAGE_POST, ACL_OPERATION_DESCRIBE, "/subjects/S/versions", rest_register}, /* and Write */
    {PAGE_GET, ACL_OPERATION_DESCRIBE, "/subjects/S/versions/V", rest_get_version},
    {PAGE_DELETE, ACL_OPERATION_DELETE, "/subjects/S/versions/V", rest_delete},
    {PAGE_GET, ACL_OPERATION_DESCRIBE, "/subjects/S/versions/V/schema", rest_get_version_text},
    {PAGE_GET, ACL_OPERATION_DESCRIBE, "/subjects/S/versions/V/referencedby", rest_list_referrers},
    {PAGE_POST, ACL_OPERATION_DESCRIBE, "/compatibility/subjects/S/versions", rest_check},
    {PAGE_POST, ACL_OPERATION_DESCRIBE, "/compatibility/subjects/S/versions/V", rest_check},
    {PAGE_GET, ACL_OPERATION_DESCRIBE, "/config", rest_serve_config},
    {PAGE_PUT, ACL_OPERATION_ALTER, "/config", rest_serve_config},
    {PAGE_DELETE, ACL_OPERATION_ALTER, "/config", rest_serve_config},
    {PAGE_GET, ACL_OPERATION_DESCRIBE, "/config/S", rest_serve_config},
    {PAGE_PUT, ACL_OPERATION_ALTER_CONFIGS, "/config/S", rest_serve_config},
    {PAGE_DELETE, ACL_OPERATION_ALTER_CONFIGS, "/config/S", rest_serve_config},
    {PAGE_GET, ACL_OPERATION_DESCRIBE, "/mode", rest_serve_mode},
    {PAGE_PUT, ACL_OPERATION_ALTER, "/mode", rest_serve_mode},
    {PAGE_DELETE, ACL_OPERATION_ALTER, "/mode", rest_serve_mode},
    {PAGE_GET, ACL_OPERATION_DESCRIBE, "/mode/S", rest_serve_mode},
    {PAGE_PUT, ACL_OPERATION_ALTER, "/mode/S", rest_serve_mode},
    {PAGE_DELETE, ACL_OPERATION_ALTER, "/mode/S", rest_serve_mode},
    {PAGE_GET, ACL_OPERATION_ALTER, "/import", rest_serve_import},
    {PAGE_PUT, ACL_OPERATION_ALTER, "/import", rest_serve_import},
    {PAGE_POST, ACL_OPERATION_ALTER, "/import/check/S", rest_check_import},
    {PAGE_GET, ACL_OPERATION_DESCRIBE, "/contexts", list_contexts},
    {PAGE_GET, ACL_OPERATION_DESCRIBE, "/v1/metadata/id", rest_get_cluster},
    {PAGE_GET, ACL_OPERATION_DESCRIBE, "", get_root},
};

static const struct rest_route *find_route(struct rest_call *call, const char *target)
{
    bool has_path = false;
    for (size_t i = 0; i < sizeof routes / sizeof routes[0]; i++) {
        if (rest_path_matches(target, routes[i].pattern)) {
            if (routes[i].method == call->request->method) {
                return &routes[i];
            }
            has_path = true;
        }
    }
    if (has_path) {
        schema_failure_set(&call->failure, MHD_HTTP_METHOD_NOT_ALLOWED,
                           "The route does not take this method.");
    } else if (text_begins_with(target, "/contexts/")) {
        schema_failure_set(&call->failure, REGISTRY_INVALID_SUBJECT,
                           "This registry has only the default context.");
    } else {
        schema_failure_set(&call->failure, MHD_HTTP_NOT_FOUND,
                           "The schema registry has no such route.");
    }
    return NULL;
}

/* Finds the route, and reads the path. */
static const struct rest_route *begin(struct rest_call *call, const struct page_request *request,
                                      const char *target)
{
    *call = (struct rest_call){.request = request, .source = request->schemas};
    target += text_begins_with(target, DEFAULT_CONTEXT_PATH) ? strlen(DEFAULT_CONTEXT_PATH) - 1 : 0;
    const struct rest_route *route = find_route(call, target);
    /* Beside an id, a subject only names the context.  A record may have come from another topic.
     */
    const char *subject = page_parameter(request, "subject");
    if (route == NULL || !rest_path_read(&call->path, target, route->pattern, &call->failure) ||
        (subject != NULL && rest_subject_read(subject, &call->failure) == NULL)) {
        return NULL;
    }
    call->path.key.form = (int32_t)rest_form(request);
    return route;
}

/* No HTML form has one of these types, and a foreign script needs a consent that is never given. */
static bool read_body(struct rest_call *call)
{
    static const char *const types[] = {CONTENT_TYPE, "application/vnd.schemaregistry+json",
                                        "application/json", "application/octet-stream"};
    const struct page_request *request = call->request;
    if (request->method != PAGE_POST && request->method != PAGE_PUT) {
        return true;
    }
    const char *type = request->sender.content_type != NULL ? request->sender.content_type : "";
    for (size_t i = 0; i < sizeof types / sizeof types[0]; i++) {
        if (strcspn(type, "; ") == strlen(types[i]) &&
            strncasecmp(type, types[i], strlen(types[i])) == 0) {
            call->body = rest_body_read(request->body, request->body_length, &call->failure);
            return call->body != NULL;
        }
    }
    return schema_failure_set(&call->failure, MHD_HTTP_UNSUPPORTED_MEDIA_TYPE,
                              "The body needs the header Content-Type: " CONTENT_TYPE ".");
}

/* Takes over the document. */
static struct page make_page(unsigned int status, json_t *document)
{
    char *text = json_is_string(document) ? strdup(json_string_value(document))
                                          : json_dumps(document, JSON_COMPACT | JSON_ENCODE_ANY);
    json_decref(document);
    return (struct page){text, text != NULL ? strlen(text) : 0, status, CONTENT_TYPE};
}

static struct page make_error(int code, struct wire_string message)
{
    return make_page((unsigned int)(code >= 1000 ? code / 100 : code),
                     json_pack("{si so}", "error_code", code, "message", page_text(message)));
}

/* Registrations are not logged, because _schemas keeps them. */
static void log_change(const struct page_request *request, const struct page *page)
{
    char principal[QUOTED_BYTES];
    char target[QUOTED_BYTES];
    char result[QUOTED_BYTES];
    char address[IO_ADDRESS_TEXT_SIZE];
    trace_write_fields(TRACE_INFO, "A client has changed the schema registry",
                       "principal=%s method=%s path=%s result=%s address=%s",
                       trace_quote(principal, sizeof principal, request->client.principal,
                                   strlen(request->client.principal)),
                       request->method == PAGE_PUT ? "PUT" : "DELETE",
                       trace_quote(target, sizeof target, request->target, strlen(request->target)),
                       trace_quote(result, sizeof result, page->text, page->length),
                       io_address_format(&request->client.address, address));
}

static struct page serve(const struct page_request *request, const char *target)
{
    struct rest_call call;
    const struct rest_route *route = begin(&call, request, target);
    json_t *result = route != NULL &&
                             rest_rights_check(&call, route->operation, call.path.subject) &&
                             read_body(&call)
                         ? route->handle(&call)
                         : NULL;
    json_decref(call.body);
    if (result == NULL) {
        free(call.listing);
        ensure(call.failure.code >= MHD_HTTP_BAD_REQUEST);
        return make_error(call.failure.code, wire_string_from(call.failure.message));
    }
    if (call.listing != NULL) {
        return (struct page){call.listing, call.listing_length, MHD_HTTP_OK, CONTENT_TYPE};
    }
    struct page page = make_page(MHD_HTTP_OK, result);
    if (request->method == PAGE_PUT || request->method == PAGE_DELETE) {
        log_change(request, &page);
    }
    return page;
}

struct page rest_api_serve(const struct page_request *request)
{
    return serve(request, request->target);
}

struct page rest_api_serve_console(const struct page_request *request)
{
    return serve(request, request->target + strlen(REST_API_CONSOLE_PATH));
}

bool rest_api_serve_from_cache(const struct page_request *request, struct page *page)
{
    struct rest_call call;
    const struct rest_route *route = begin(&call, request, request->target);
    char *text = route != NULL && route->handle == rest_get_schema &&
                         rest_rights_allow_ids(request) && !rest_flag(&call, "fetchMaxId")
                     ? schema_source_peek(call.source, call.path.key)
                     : NULL;
    if (text != NULL) {
        *page = (struct page){text, strlen(text), MHD_HTTP_OK, CONTENT_TYPE};
    }
    return text != NULL;
}

struct page rest_api_refuse(unsigned int status, const char *text)
{
    return make_error((int)status * 100 + 1,
                      (struct wire_string){text, (int32_t)strcspn(text, "\n")});
}
