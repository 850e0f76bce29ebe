/* SPDX-License-Identifier: Apache-2.0
 *
 * http_port.h -- an HTTP server on one listener, with its TLS, logins and limits.
 *
 * Locality: started and stopped by the main thread.  The port has a thread of its own, which calls
 * the functions of the setup.
 */
#ifndef ADMIN_HTTP_PORT_H
#define ADMIN_HTTP_PORT_H

#include "admin/page_worker.h"

struct http_port;

/* All that the pointers name outlives the port. */
struct http_port_setup {
    const char *key; /* of the config, for errors */
    const struct listener_config *listener;
    struct page_request blank; /* the members that all requests share */
    struct http_port_stats *stats;
    struct page_worker *const *workers; /* by enum page_thread */
    uint32_t connections_max;
    bool keeps_alive_unasked; /* otherwise only with the header "Connection: keep-alive" */
    size_t body_bytes_max;
    const char *too_large_text;
    const char *busy_text;
    /* As in pages.h. */
    bool (*takes_any_user)(const struct page_request *request);
    const struct route *(*route)(const struct page_request *request, struct page *refusal);
    /* Makes an error in the form that the port's clients read. */
    struct page (*refuse)(unsigned int status, const char *text);
    /* Returns false when the request needs its worker.  May be NULL. */
    bool (*serve_from_cache)(const struct page_request *request, struct page *page);
};

/* Returns NULL when the listener cannot be opened; error then names address and cause. */
struct http_port *http_port_start(const struct http_port_setup *setup, char *error,
                                  size_t error_size);
/* The caller has stopped the workers.  Accepts NULL. */
void http_port_stop(struct http_port *port);

#endif
