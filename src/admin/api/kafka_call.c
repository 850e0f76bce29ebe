/* SPDX-License-Identifier: Apache-2.0
 *
 * kafka_call.c -- see kafka_call.h.
 */
#include "admin/api/kafka_call.h"

#include "broker/state/broker_process.h"

#include <stdarg.h>
#include <stdio.h>

#define WAIT_MS (KAFKA_CALL_TIMEOUT_MS + 2000)

static void forget_response(struct kafka_call *call)
{
    buf_release(call->response);
    arena_free(&call->arena);
}

struct page kafka_call_serve(const struct page_request *request,
                             struct page (*make)(struct kafka_call *call))
{
    struct kafka_call call = {.request = request};
    bool is_change = request->method == PAGE_POST;
    if (is_change) {
        call.body = json_loadb(request->body, request->body_length, JSON_REJECT_DUPLICATES, NULL);
        if (call.body == NULL) {
            return kafka_call_refuse("The body must be a JSON object.");
        }
    }
    wire_writer_init(&call.writer, 0);
    struct page page = make(&call);
    json_decref(call.body);
    wire_writer_free(&call.writer);
    forget_response(&call);
    if (is_change) {
        observer_expire(request->observer);
    }
    return page;
}

bool kafka_call_unpack(struct kafka_call *call, const char *format, ...)
{
    if (call->request->body_length > INT16_MAX) {
        snprintf(call->problem.text, sizeof call->problem.text, "The body exceeds 32 KiB.");
        return false;
    }
    va_list arguments;
    va_start(arguments, format);
    int result = json_vunpack_ex(call->body, &call->problem, JSON_STRICT, format, arguments);
    va_end(arguments);
    return result == 0;
}

enum wire_error kafka_call_send(struct kafka_call *call, uint32_t broker_id, int16_t type,
                                int16_t version)
{
    struct broker *broker = call->request->broker;
    struct broker_call sent = {
        .broker_id = broker_id != 0 ? broker_id : broker->config->broker_id,
        .type = type,
        .version = version,
        .body = wire_writer_take(&call->writer),
    };
    wire_writer_init(&call->writer, 0);
    forget_response(call);
    broker_calls_run(broker, &call->request->client, &sent, 1, WAIT_MS);
    call->response = sent.response;
    call->error = topic_client_read_call(&sent, &call->arena, &call->cursor);
    return call->error;
}

struct page kafka_call_refuse(const char *text)
{
    return page_of_error(MHD_HTTP_BAD_REQUEST, text);
}

struct page kafka_call_fail(enum wire_error error)
{
    return topic_client_error_page(error != WIRE_ERROR_NONE ? error : WIRE_ERROR_NETWORK_EXCEPTION,
                                   wire_string_from(NULL));
}

struct page kafka_call_result(enum wire_error error, struct wire_string message)
{
    return error == WIRE_ERROR_NONE ? page_of_json(MHD_HTTP_OK, json_object())
                                    : topic_client_error_page(error, message);
}
