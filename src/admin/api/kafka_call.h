/* SPDX-License-Identifier: Apache-2.0
 *
 * kafka_call.h -- a page that becomes a Kafka request in the name of its HTTP client.
 *
 * The ordinary handler serves the request, so it checks the ACLs and writes the audit line.  No
 * request is repeated, because a broker that has not answered may have carried it out.
 *
 * Locality: a worker of the admin port.
 */
#ifndef ADMIN_API_KAFKA_CALL_H
#define ADMIN_API_KAFKA_CALL_H

#include "admin/api/topic_client.h"

#define KAFKA_CALL_TIMEOUT_MS 10000

struct kafka_call {
    const struct page_request *request;
    json_t *body; /* of a POST */
    json_error_t problem;
    struct wire_writer writer; /* of the Kafka request */
    enum wire_error error;     /* the reason why there is no response */
    struct wire_cursor cursor; /* over the response, until the next request */
    struct buf *response;
    struct arena arena;
};

/* Reads the body, lets make() make the page, and frees the call. */
struct page kafka_call_serve(const struct page_request *request,
                             struct page (*make)(struct kafka_call *call));

/* Reads the body as json_unpack() does.  Returns false, with the cause in problem, also for a
 * member that the format lacks, and for a body so large that a string might not fit the protocol.
 */
bool kafka_call_unpack(struct kafka_call *call, const char *format, ...);

/* Sends what the writer holds, and returns the error.  broker_id 0: this broker. */
enum wire_error kafka_call_send(struct kafka_call *call, uint32_t broker_id, int16_t type,
                                int16_t version);

/* Sends a request to this broker, which forwards a metadata write.  Is true when the response is
 * decoded.  The caller defines NAME_VERSION. */
#define KAFKA_CALL(call, name, NAME, request, response)                                            \
    (name##_request_encode((request), NAME##_VERSION, &(call)->writer),                            \
     kafka_call_send((call), 0, NAME##_TYPE, NAME##_VERSION) == WIRE_ERROR_NONE &&                 \
         name##_response_decode((response), NAME##_VERSION, &(call)->cursor))

/* Returns the page for a wrong HTTP request. */
struct page kafka_call_refuse(const char *text);
/* Returns the page for a call without a result.  error NONE: the response was malformed. */
struct page kafka_call_fail(enum wire_error error);
/* Returns the page for the result of a change: {}, or the error. */
struct page kafka_call_result(enum wire_error error, struct wire_string message);

#endif
