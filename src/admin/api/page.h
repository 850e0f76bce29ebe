/* SPDX-License-Identifier: Apache-2.0
 *
 * page.h -- a request to the admin port or the schema registry, and its response.
 *
 * Locality: the thread that serves the request.
 */
#ifndef ADMIN_API_PAGE_H
#define ADMIN_API_PAGE_H

#include "admin/call/schema_source.h"
#include "admin/guard/console_rules.h"
#include "admin/guard/gate.h"
#include "admin/view/observer.h"

#include <jansson.h>
#include <microhttpd.h>

/* The last response to an unauthenticated client about readiness. */
struct told_readiness {
    bool is_ready;
    uint64_t stale_ns;
};

enum page_method { PAGE_GET /* or HEAD */, PAGE_POST, PAGE_PUT, PAGE_DELETE, PAGE_OTHER_METHOD };

struct page_request {
    struct broker *broker;
    const struct admin_stats *stats;
    struct observer *observer;       /* NULL: there is no admin port */
    struct schema_source *schemas;   /* NULL: the schema registry is off */
    struct told_readiness *reported; /* only for the admin thread */
    struct MHD_Connection *connection;
    uint64_t now_ns;
    enum page_method method;
    const char *path;
    const char *target; /* path and query as they came, not decoded */
    const char *body;
    size_t body_length;
    enum gate_verdict verdict;
    struct sender sender;
    struct client client; /* the sender as a Kafka client; anonymous unless it is a user */
};

/* The status of a worker's page that waits for something: the worker calls the route again soon. */
#define PAGE_NOT_YET 0

struct page {
    char *text; /* the caller frees it with free() */
    size_t length;
    unsigned int status;
    const char *content_type;
};

/* Return NULL when the request has no such header, or its query no such parameter. */
const char *page_header(const struct page_request *request, const char *name);
const char *page_parameter(const struct page_request *request, const char *name);

/* Returns the time since the request's headers came. */
uint64_t page_age_ms(const struct page_request *request);

/* Returns a client's text as a JSON string, as view_text() spells it, or null. */
json_t *page_text(struct wire_string text);
/* Returns null for a negative number, which is unknown. */
json_t *page_number(int64_t number);

/* Takes over the document. */
struct page page_of_json(unsigned int status, json_t *document);
/* Returns {"error": text}. */
struct page page_of_error(unsigned int status, const char *text);

#endif
