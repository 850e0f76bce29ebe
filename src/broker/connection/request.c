/* SPDX-License-Identifier: Apache-2.0
 *
 * request.c -- how a request begins, and the ways in which it can end.
 *
 * Locality: the shard of the request.
 */
#include "broker/connection/request.h"

#include "base/assert.h"
#include "broker/state/broker_shard.h"

void request_run(struct request *request)
{
    enum request_class class = request->configuration->class;
    if (class == REQUEST_ON_CONTROLLER || class == REQUEST_CONTROLLER) {
        request->is_counted = true;
        request->shard->controller_requests++;
    }
    request->configuration->handler(request);
}

static void finish(struct request *request, struct wire_writer *body, bool close_connection)
{
    if (request->is_counted) {
        ensure(request->shard->controller_requests > 0);
        request->shard->controller_requests--;
    }
    request->finish(request, body, close_connection);
}

struct wire_cursor request_cursor(struct request *request)
{
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, request->body, request->body_length, &request->arena);
    return cursor;
}

bool request_body_ends(const struct request *request, struct wire_cursor *cursor)
{
    if (request->configuration != NULL && request->configuration->type < REQUEST_FIRST_PEER_TYPE) {
        return cursor->error == NULL;
    }
    return wire_expect_end(cursor);
}

void request_malformed(struct request *request, const struct wire_cursor *cursor)
{
    request->is_malformed = true;
    request_drop(request, cursor->error != NULL ? cursor->error : "malformed body");
}

bool request_names_fit(struct request *request, int64_t count)
{
    if (count > REQUEST_NAMES_MAX) {
        request_drop(request, "more than 100000 names in one request");
        return false;
    }
    return true;
}

void request_respond(struct request *request, struct wire_writer *body)
{
    require(body != NULL);
    finish(request, body, false);
}

void request_end(struct request *request)
{
    finish(request, NULL, false);
}

void request_drop(struct request *request, const char *reason)
{
    require(reason != NULL);
    request->drop_reason = reason;
    finish(request, NULL, true);
}
