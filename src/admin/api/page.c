/* SPDX-License-Identifier: Apache-2.0
 *
 * page.c -- see page.h.
 */
#include "admin/api/page.h"

#include "admin/view/view.h"
#include "io/clock.h"

#include <string.h>

const char *page_header(const struct page_request *request, const char *name)
{
    return MHD_lookup_connection_value(request->connection, MHD_HEADER_KIND, name);
}

const char *page_parameter(const struct page_request *request, const char *name)
{
    return MHD_lookup_connection_value(request->connection, MHD_GET_ARGUMENT_KIND, name);
}

uint64_t page_age_ms(const struct page_request *request)
{
    return (io_monotonic_ns() - request->now_ns) / NS_PER_MS;
}

json_t *page_text(struct wire_string text)
{
    return text.length >= 0 ? view_json_text(text) : json_null();
}

json_t *page_number(int64_t number)
{
    return number >= 0 ? json_integer(number) : json_null();
}

struct page page_of_json(unsigned int status, json_t *document)
{
    char *text = json_dumps(document, JSON_COMPACT);
    json_decref(document);
    return (struct page){text, text != NULL ? strlen(text) : 0, status, "application/json"};
}

struct page page_of_error(unsigned int status, const char *text)
{
    json_t *error = json_string(text); /* NULL: the text quotes bytes that are not UTF-8 */
    if (error == NULL) {
        error = json_string(MHD_get_reason_phrase_for(status));
    }
    return page_of_json(status, json_pack("{so}", "error", error));
}
