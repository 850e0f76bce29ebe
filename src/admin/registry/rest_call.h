/* SPDX-License-Identifier: Apache-2.0
 *
 * rest_call.h -- a request to the schema registry while a worker serves it, and the handlers of the
 * routes.  A function that returns NULL or false has filled the call's failure.
 *
 * Private: only for the files of this folder.
 *
 * Locality: a worker of an HTTP port.
 */
#ifndef ADMIN_REGISTRY_REST_CALL_H
#define ADMIN_REGISTRY_REST_CALL_H

#include "admin/api/page.h"
#include "admin/registry/rest_input.h"

struct rest_call {
    const struct page_request *request;
    struct schema_source *source;
    struct rest_path path;
    json_t *body;  /* of a POST or PUT */
    char *listing; /* from malloc(); the text of the response in place of the handler's result */
    size_t listing_length;
    struct schema_failure failure;
};

/* Returns true when the query sets the parameter to true. */
bool rest_flag(const struct rest_call *call, const char *name);
/* Return what the parameters deleted and deletedOnly, and the parameter format ask for. */
enum registry_filter rest_filter(const struct rest_call *call);
enum schema_form rest_form(const struct page_request *request);
/* Returns a request with the subject, version and id of the path. */
struct call_registry_request rest_request(const struct rest_call *call,
                                          enum registry_action action);

/* Returns false when the client has waited so long that it has probably given up. */
bool rest_has_time(struct rest_call *call);
/* Asks the registry's leader.  The caller frees the answer in every case. */
bool rest_ask(struct rest_call *call, const struct call_registry_request *request,
              struct registry_answer *answer);

enum rest_step { REST_GO_ON, REST_DONE, REST_FAILED };
typedef enum rest_step rest_visitor(struct rest_call *call,
                                    const struct call_registry_response_entry *entry,
                                    void *context);
/* Visits the entries of a listing, page by page, except those of subjects that the client may not
 * read. */
bool rest_walk(struct rest_call *call, struct call_registry_request request, rest_visitor *visit,
               void *context);
/* The caller frees the schema. */
struct schema *rest_parse_entry(struct rest_call *call,
                                const struct call_registry_response_entry *entry);
/* Returns the description of an entry, with subject and version. */
json_t *rest_describe_version(struct rest_call *call,
                              const struct call_registry_response_entry *entry);

/* ---- Handlers: each returns the body of its response.  A string is sent bare. ---- */

/* rest_reads.c */
json_t *rest_list_subjects(struct rest_call *call);
json_t *rest_list_versions(struct rest_call *call);
json_t *rest_list_schemas(struct rest_call *call);
json_t *rest_list_referrers(struct rest_call *call);
json_t *rest_list_subjects_of_id(struct rest_call *call);
json_t *rest_list_versions_of_id(struct rest_call *call);
json_t *rest_list_ids_of_guid(struct rest_call *call);
json_t *rest_get_version(struct rest_call *call);
json_t *rest_get_version_text(struct rest_call *call);
json_t *rest_get_schema(struct rest_call *call);
json_t *rest_get_schema_text(struct rest_call *call);
json_t *rest_get_cluster(struct rest_call *call);
/* rest_register.c */
json_t *rest_register(struct rest_call *call);
json_t *rest_look_up(struct rest_call *call);
json_t *rest_check(struct rest_call *call);
json_t *rest_check_import(struct rest_call *call);
/* rest_changes.c */
json_t *rest_delete(struct rest_call *call);
json_t *rest_serve_config(struct rest_call *call);
json_t *rest_serve_mode(struct rest_call *call);
json_t *rest_serve_import(struct rest_call *call);

#endif
