/* SPDX-License-Identifier: Apache-2.0
 *
 * rest_api.h -- the REST API of the schema registry, as Confluent's serializers expect it.
 *
 * Locality: a worker of an HTTP port, unless a function says otherwise.
 */
#ifndef ADMIN_REGISTRY_REST_API_H
#define ADMIN_REGISTRY_REST_API_H

#include "admin/api/page.h"

#define REST_API_CONSOLE_PATH "/v1/registry"

/* Serve a request that has passed the gate: at the registry's port, and below REST_API_CONSOLE_PATH
 * at the admin port. */
struct page rest_api_serve(const struct page_request *request);
struct page rest_api_serve_console(const struct page_request *request);

/* Answers a request for a schema by id or GUID, if the cache has it.  Never blocks. */
bool rest_api_serve_from_cache(const struct page_request *request, struct page *page);
/* Returns an error of the HTTP server in the API's form.  Never blocks. */
struct page rest_api_refuse(unsigned int status, const char *text);

#endif
