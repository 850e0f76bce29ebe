/* SPDX-License-Identifier: Apache-2.0
 *
 * admin_http.h -- reads from and sends to the admin ports of the brokers, and to schema registries.
 *
 * Locality: main thread; blocks.
 */
#ifndef CLI_CLIENT_ADMIN_HTTP_H
#define CLI_CLIENT_ADMIN_HTTP_H

#include "cli/tool/tool.h"

#define ADMIN_HTTP_PATH_BYTES 4096

struct admin_http_error {
    char text[400];
    bool is_refusal; /* TLS or authentication has failed, so another try is useless */
};

/* Reads a JSON document from an admin address.  The caller releases the document.  Returns NULL
 * with an error. */
json_t *admin_http_get(const struct tool_options *options, const char *address, const char *path,
                       struct admin_http_error *error);
/* Does the same for a page of text, which becomes a JSON string. */
json_t *admin_http_get_text(const struct tool_options *options, const char *address,
                            const char *path, struct admin_http_error *error);
/* Sends a request to a route of fault injection, with a body unless that is NULL.  Returns the
 * response, or NULL with an error; is_refusal then tells that the broker has responded. */
json_t *admin_http_send(const struct tool_options *options, const char *address, const char *method,
                        const char *path, const json_t *document, struct admin_http_error *error);
/* Sends a request to a schema registry.  *connection begins as NULL and stays open for the next
 * call.  Returns the HTTP status, with an error unless that is 200, or 0 without a response.  The
 * caller releases *response, which is NULL for a body that is not JSON. */
int admin_http_ask_registry(const struct tool_options *options, void **connection,
                            const char *address, const char *method, const char *path,
                            const json_t *document, json_t **response,
                            struct admin_http_error *error);
void admin_http_close(void *connection);
/* Returns whether a server without TLS answers at "host:port".  Sends no credentials. */
bool admin_http_is_plain(const struct tool_options *options, const char *address);
/* Calls visit for every address that addresses_of_admin() gives. */
void admin_http_each(const struct tool_options *options,
                     void (*visit)(const char *address, void *context), void *context);
/* Reads a JSON document from the first admin address that gives it.  Returns NULL with an error. */
json_t *admin_http_get_any(const struct tool_options *options, const char *path,
                           struct admin_http_error *error);

#endif
