/* SPDX-License-Identifier: Apache-2.0
 *
 * api_describe_transactions.c -- DescribeTransactions (KIP-664): reports every transactional id as
 * unknown, because the broker refuses transactions.
 *
 * Locality: the shard of the request.
 */
#include "broker/access/access.h"
#include "broker/api/api.h"
#include "wire/describe_transactions.h"
#include "wire/error.h"

void api_describe_transactions(struct request *request)
{
    struct wire_cursor cursor = request_cursor(request);
    struct describe_transactions_request body;
    if (!describe_transactions_request_decode(&body, request->version, &cursor) ||
        !request_body_ends(request, &cursor)) {
        request_malformed(request, &cursor);
        return;
    }
    struct describe_transactions_response response;
    request->arena.limit_bytes +=
        (size_t)body.transactional_ids_count * sizeof(response.transaction_states[0]) + 16;
    if (!describe_transactions_response_init_for(&response, &body, &request->arena)) {
        request_drop(request, "the response needs more memory than a request may have");
        return;
    }
    for (int32_t i = 0; i < response.transaction_states_count; i++) {
        enum wire_error denial =
            access_check(request, ACCESS_TRANSACTIONAL_ID, body.transactional_ids[i]);
        response.transaction_states[i].error_code =
            (int16_t)(denial != WIRE_ERROR_NONE ? denial : WIRE_ERROR_TRANSACTIONAL_ID_NOT_FOUND);
    }
    struct wire_writer writer;
    wire_writer_init(&writer, 64);
    describe_transactions_response_encode(&response, request->version, &writer);
    request_respond(request, &writer);
}
