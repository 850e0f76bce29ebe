/* SPDX-License-Identifier: Apache-2.0
 *
 * registry_http.h -- a client of the REST API of a schema registry, Flotilla's or another.
 *
 * Locality: main thread; blocks.
 */
#ifndef CLI_CLIENT_REGISTRY_HTTP_H
#define CLI_CLIENT_REGISTRY_HTTP_H

#include "cli/client/admin_http.h"
#include "cli/tool/names.h"
#include "registry/registry.h"

/* Begins as {0}. */
struct registry_http {
    const struct tool_options *options;
    struct names addresses;
    size_t current; /* the address that responded last */
    void *connection;
    int status; /* of the last request's HTTP response; 0: none */
    int code;   /* the error_code of that response, or -1 */
    char error[2000];
};

/* A subject as a segment of a path.  An overlong subject is cut, but stays too long to exist. */
struct registry_segment {
    char text[3 * (REGISTRY_NAME_BYTES_MAX + 1) + 1];
};

/* Takes the addresses from the options or from the brokers, unless the client is open.  Returns
 * false after a message. */
bool registry_http_open(struct registry_http *registry, const struct tool_options *options);
void registry_http_close(struct registry_http *registry);

struct registry_segment registry_segment(const char *subject);
/* Cuts ":VERSION" or ":latest" off a subject.  Returns the version, or "latest". */
const char *registry_cut_version(char *subject);

/* The caller releases the results of these functions.  They return NULL with the client's error. */
/* Sends a request to the addresses in turn; the request must be safe to repeat.  body: or NULL. */
json_t *registry_http_ask(struct registry_http *registry, const char *method, const json_t *body,
                          const char *path, ...) __attribute__((format(printf, 4, 5)));
/* Reads all pages of a listing, and drops the texts of schemas.  The path has a query already. */
json_t *registry_http_list(struct registry_http *registry, const char *path);
/* Reads all versions of a subject.  Each has schemaType, references and deleted, and
 * no empty part of metadata. */
json_t *registry_http_versions(struct registry_http *registry, const char *subject,
                               bool with_deleted);

/* Returns the schemaType of a schema, which registries leave out for Avro. */
const char *registry_type_of(const json_t *schema);

#endif
