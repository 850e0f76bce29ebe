/* SPDX-License-Identifier: Apache-2.0
 *
 * queue_letters.c -- carries the requests of a redrive (redrive/redrive.h) for the admin port.
 */
#include "admin/api/queue_letters.h"

#include "admin/api/changes.h"
#include "broker/state/broker_process.h"
#include "io/clock.h"
#include "redrive/redrive.h"

#include <sys/param.h>
#include <time.h>

#define LIST_MS 2000
#define REDRIVE_MS 8000
#define GRACE_MS 4000 /* for the last batch and commit */
#define RETRY_MS 2000
#define PAUSE_NS 100000000
#define ROWS_MAX 100
#define SHOWN_BYTES 200
#define BATCH_BYTES_MAX (32 << 20)

struct visit {
    struct kafka_call *call;
    uint64_t end_ms; /* as an age of the request */
    bool is_list;
    enum wire_error error; /* of a search for partitions, which ends the run */
    json_t *rows;
};

/* ---- The host ---- */

static bool is_past(const struct visit *visit, uint64_t age_ms)
{
    return visit->call->request->broker->is_stopping || page_age_ms(visit->call->request) >= age_ms;
}

static enum wire_error send_call(void *context, struct redrive_call *sent)
{
    struct visit *visit = context;
    struct kafka_call *call = visit->call;
    const struct redrive_route *route = &sent->route;
    struct topic_client client;
    if (visit->error != WIRE_ERROR_NONE || is_past(visit, visit->end_ms + GRACE_MS)) {
        return WIRE_ERROR_REQUEST_TIMED_OUT;
    }
    topic_client_open(&client, call->request, route->topic != NULL ? route->topic : "",
                      route->group, route->partition, 1);
    enum wire_error error = client.errors[0];
    if (error == WIRE_ERROR_NONE) {
        wire_write_raw(&call->writer, sent->request.data, (size_t)sent->request.length);
        error = kafka_call_send(call, route->group != NULL ? client.coordinator : client.leaders[0],
                                sent->type, sent->version);
    }
    if (error == WIRE_ERROR_NONE) {
        sent->frame = buf_reference(call->response);
        sent->response = (struct wire_bytes){sent->frame->data, (int32_t)sent->frame->length_bytes};
    }
    topic_client_close(&client);
    return error;
}

static bool wait_briefly(void *context, int64_t *deadline_ms)
{
    const struct visit *visit = context;
    if (*deadline_ms == 0) {
        *deadline_ms =
            (int64_t)MIN(page_age_ms(visit->call->request) + RETRY_MS, visit->end_ms + GRACE_MS);
    }
    nanosleep(&(struct timespec){.tv_nsec = PAUSE_NS}, NULL);
    return !is_past(visit, (uint64_t)*deadline_ms);
}

/* A missing topic counts one partition, so that a handler chooses the error for this client. */
static int32_t count_partitions(void *context, const char *topic)
{
    struct visit *visit = context;
    struct topic_client client;
    topic_client_open(&client, visit->call->request, topic, NULL, 0, UINT32_MAX);
    int32_t count = (int32_t)client.count;
    if (client.errors[0] != WIRE_ERROR_NONE) {
        visit->error = client.errors[0];
    }
    topic_client_close(&client);
    return count;
}

static bool is_over(void *context)
{
    const struct visit *visit = context;
    return is_past(visit, visit->end_ms) ||
           (visit->is_list && json_array_size(visit->rows) == ROWS_MAX);
}

static json_t *start_of(const void *data, int32_t length)
{
    return page_text((struct wire_string){data, MIN(length, SHOWN_BYTES)});
}

/* Takes over the row.  Only a list shows the contents of letters, since the console may hide them.
 */
static void add_row(struct visit *visit, const struct redrive_letter *letter, json_t *row)
{
    json_object_update_new(row, json_pack("{si sI}", "partition", letter->partition, "offset",
                                          (json_int_t)letter->offset));
    if (visit->is_list) {
        json_object_update_new(row,
                               json_pack("{so so so}", "time_ms", page_number(letter->timestamp_ms),
                                         "attempts", page_number(letter->attempts), "message",
                                         start_of(letter->message.data, letter->message.length)));
    }
    if (json_array_size(visit->rows) < ROWS_MAX) {
        json_array_append(visit->rows, row);
    }
    json_decref(row);
}

static void leave_out(void *context, const struct redrive_letter *letter, const char *reason)
{
    add_row(context, letter, json_pack("{so}", "problem", page_text(wire_string_from(reason))));
}

static void show(void *context, const struct redrive_letter *letter, const struct wire_record *job)
{
    add_row(context, letter,
            json_pack("{s{so si so so so}}", "job", "topic", page_text(letter->job_topic),
                      "partition", letter->job_partition, "offset", page_number(letter->job_offset),
                      "key", start_of(job->key.data, job->key.length), "value",
                      start_of(job->value.data, job->value.length)));
}

/* Returns the rows, or NULL with the result's error. */
static json_t *run(struct kafka_call *call, const struct redrive_order *order,
                   struct redrive_result *result)
{
    struct visit visit = {.call = call,
                          .end_ms = page_age_ms(call->request) +
                                    (order->is_dry_run ? LIST_MS : REDRIVE_MS),
                          .is_list = order->is_dry_run,
                          .rows = json_array()};
    const struct redrive_host host = {.call = send_call,
                                      .pause = wait_briefly,
                                      .count_partitions = count_partitions,
                                      .wall_ms = io_realtime_ms,
                                      .is_over = is_over,
                                      .leave_out = leave_out,
                                      .show = show,
                                      .batch_bytes_max = BATCH_BYTES_MAX,
                                      .timeout_ms = KAFKA_CALL_TIMEOUT_MS,
                                      .context = &visit};
    if (!redrive_run(&host, order, result)) {
        json_decref(visit.rows);
        return NULL;
    }
    return visit.rows;
}

/* ---- The pages ---- */

struct page queue_letters_list(struct kafka_call *call)
{
    const struct redrive_order order = {.queue = page_parameter(call->request, "queue"),
                                        .count_max = ROWS_MAX,
                                        .is_dry_run = true,
                                        .skips_failed = true};
    struct redrive_result result;
    if (order.queue == NULL) {
        return kafka_call_refuse("The parameter queue must name a queue.");
    }
    json_t *rows = run(call, &order, &result);
    if (rows == NULL) {
        return topic_client_error_page(result.error, wire_string_from(result.problem));
    }
    return page_of_json(MHD_HTTP_OK,
                        json_pack("{so so sb}", "topic", page_text(wire_string_from(result.topic)),
                                  "letters", rows, "more", result.has_more));
}

struct page queue_letters_redrive(struct kafka_call *call)
{
    const char *queue = NULL;
    json_int_t count = INT64_MAX;
    int skips_failed = 0;
    if (!kafka_call_unpack(call, "{ss s?I s?b}", "queue", &queue, "count", &count, "skip_failed",
                           &skips_failed)) {
        return kafka_call_refuse(call->problem.text);
    }
    if (count < 1) {
        return kafka_call_refuse("The count must be at least 1.");
    }
    const struct redrive_order order = {
        .queue = queue, .count_max = count, .skips_failed = skips_failed != 0};
    struct redrive_result result;
    json_t *rows = run(call, &order, &result);
    if (result.sent + result.skipped > 0) {
        change_audit(call->request, "The console has sent dead letters back", result.topic, queue);
    }
    if (rows == NULL) {
        return topic_client_error_page(result.error, wire_string_from(result.problem));
    }
    return page_of_json(MHD_HTTP_OK,
                        json_pack("{sI sI sI sI so sb}", "released", result.released, "sent",
                                  result.sent, "skipped", result.skipped, "repeated",
                                  result.repeated, "left_out", rows, "more", result.has_more));
}
