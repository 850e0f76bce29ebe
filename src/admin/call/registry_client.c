/* SPDX-License-Identifier: Apache-2.0
 *
 * registry_client.c -- see registry_client.h.  Each attempt goes to this broker, which passes it on
 * to the leader (broker/remote/registry_call.h).
 */
#include "admin/call/registry_client.h"

#include "admin/call/broker_call.h"
#include "broker/state/broker_process.h"
#include "io/clock.h"

#include <time.h>

#define PATIENCE_MS 10000
#define ATTEMPT_MS 3000 /* a leader that hangs has a successor by then */
#define PAUSE_NS 20000000
#define DECODED_BYTES_MAX (16u << 20)

static enum registry_code fail(struct registry_answer *answer, enum registry_code code,
                               const char *message)
{
    answer->response =
        (struct call_registry_response){.code = code, .message = wire_string_from(message)};
    return code;
}

/* Returns the error of the way to the leader. */
static enum wire_error attempt(struct broker *broker, struct buf *body, uint32_t wait_ms,
                               struct registry_answer *answer)
{
    struct broker_call call = {.broker_id = broker->config->broker_id,
                               .type = CALL_REGISTRY_TYPE,
                               .version = REGISTRY_CALL_VERSION,
                               .body = buf_reference(body)};
    broker_calls_run(broker, NULL, &call, 1, wait_ms);
    buf_release(answer->body);
    arena_reset(&answer->arena);
    answer->body = call.response;
    if (call.response == NULL) {
        return WIRE_ERROR_REQUEST_TIMED_OUT;
    }
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, call.response->data, call.response->length_bytes, &answer->arena);
    return call_registry_response_decode(&answer->response, REGISTRY_CALL_VERSION, &cursor)
               ? (enum wire_error)answer->response.error_code
               : WIRE_ERROR_REQUEST_TIMED_OUT;
}

/* may_repeat: also after an attempt that may have taken effect. */
static enum registry_code ask(struct broker *broker, struct buf *body, bool may_repeat,
                              struct registry_answer *answer)
{
    int64_t deadline_ms = io_monotonic_ms() + PATIENCE_MS;
    bool was_silent = false;
    while (!broker->is_stopping) {
        enum wire_error error =
            attempt(broker, body, may_repeat ? ATTEMPT_MS : PATIENCE_MS, answer);
        if (error == WIRE_ERROR_NONE) {
            return (enum registry_code)answer->response.code;
        }
        was_silent = was_silent || error == WIRE_ERROR_REQUEST_TIMED_OUT;
        bool is_over = io_monotonic_ms() >= deadline_ms;
        if (was_silent && (is_over || !may_repeat)) {
            return fail(answer, REGISTRY_TIMED_OUT, REGISTRY_SILENCE);
        }
        if (is_over || error == WIRE_ERROR_POLICY_VIOLATION) {
            answer->response.code =
                error == WIRE_ERROR_POLICY_VIOLATION ? REGISTRY_STORE_FAILED : REGISTRY_NO_LEADER;
            return (enum registry_code)answer->response.code;
        }
        nanosleep(&(struct timespec){.tv_nsec = PAUSE_NS}, NULL);
    }
    return fail(answer, was_silent ? REGISTRY_TIMED_OUT : REGISTRY_NO_LEADER,
                "The broker is stopping: ask another one.");
}

enum registry_code registry_ask(struct broker *broker, const struct call_registry_request *request,
                                struct registry_answer *answer)
{
    *answer = (struct registry_answer){0};
    arena_init(&answer->arena, DECODED_BYTES_MAX);
    struct wire_string too_long = {0};
    struct wire_writer writer;
    wire_writer_init(&writer, 256);
    writer.too_long = &too_long;
    call_registry_request_encode(request, REGISTRY_CALL_VERSION, &writer);
    /* The late copy of another write could undo what its client did next. */
    bool may_repeat =
        !registry_action_writes(request->action) || request->action == REGISTRY_REGISTER;
    enum registry_code code = too_long.length > 0 ? fail(answer, REGISTRY_INVALID_SUBJECT,
                                                         "A name in the request is too long.")
                                                  : ask(broker, writer.buf, may_repeat, answer);
    wire_writer_free(&writer);
    return code;
}

void registry_answer_free(struct registry_answer *answer)
{
    buf_release(answer->body);
    arena_free(&answer->arena);
}
