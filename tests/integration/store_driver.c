/* SPDX-License-Identifier: Apache-2.0
 *
 * store_driver.c -- lets tests in Python use the object store as a shard does (stores.py).
 *
 * The first line of input holds the options.  Each further line is a list of requests, which run
 * side by side on a loop.  Every line gets one line of JSON back.
 */
#include "base/assert.h"
#include "base/memory.h"
#include "io/file.h"
#include "io/loop.h"
#include "io/store.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct round {
    struct io_loop *loop;
    struct io_store_client *client;
    size_t pending;
};

struct call {
    struct io_store_request request;
    struct round *round;
    struct io_timer cancel;
    struct buf *content;
    struct buf_slice slices[3];
    bool ends_round; /* its end cancels the others */
};

static const char *text_of(const json_t *object, const char *name)
{
    return json_string_value(json_object_get(object, name));
}

static uint64_t number_of(const json_t *object, const char *name)
{
    return (uint64_t)json_integer_value(json_object_get(object, name));
}

static void print(json_t *document)
{
    json_dumpf(document, stdout, JSON_COMPACT);
    printf("\n");
    fflush(stdout);
    json_decref(document);
}

static void done(struct io_store_request *request)
{
    struct call *call = container_of(request, struct call, request);
    io_timer_stop(call->round->loop, &call->cancel);
    if (call->ends_round) {
        io_store_client_stop(call->round->client);
    }
    if (--call->round->pending == 0) {
        io_loop_stop(call->round->loop);
    }
}

static void cancel(struct io_timer *timer)
{
    struct call *call = container_of(timer, struct call, cancel);
    io_store_cancel(call->round->client, &call->request);
}

static void submit(struct call *call, const json_t *order)
{
    struct io_store_request *request = &call->request;
    struct io_loop *loop = call->round->loop;
    request->operation = (enum io_store_operation)number_of(order, "operation");
    snprintf(request->key, sizeof request->key, "%s", text_of(order, "key"));
    request->position = number_of(order, "position");
    request->length_bytes = number_of(order, "length");
    request->body = number_of(order, "own_buf") ? buf_new(request->length_bytes) : NULL;
    request->cursor = text_of(order, "cursor");
    request->is_shallow = number_of(order, "shallow");
    request->done = done;
    call->ends_round = number_of(order, "ends_round");
    if (request->operation == IO_STORE_PUT) {
        ensure(io_path_read(text_of(order, "file"), SIZE_MAX, &call->content) == 0);
        size_t length = call->content->length_bytes;
        call->slices[0] = (struct buf_slice){NULL, call->content->data, length / 3};
        call->slices[2] =
            (struct buf_slice){NULL, call->content->data + length / 3, length - length / 3};
        request->slices = call->slices;
        request->slice_count = 3;
    }
    io_timer_init(&call->cancel, cancel);
    if (json_object_get(order, "cancel_ms") != NULL) {
        io_timer_start(loop, &call->cancel,
                       io_clock_ns(loop) + number_of(order, "cancel_ms") * NS_PER_MS);
    }
    io_store_submit(call->round->client, request);
}

static json_t *report(struct call *call, const json_t *order)
{
    static const char *const results[] = {"ok", "missing", "retriable", "refused", "cancelled"};
    struct io_store_request *request = &call->request;
    json_t *entries = json_array();
    for (uint32_t i = 0; request->page != NULL && i < request->page->count; i++) {
        const struct io_store_entry *entry = &request->page->entries[i];
        json_array_append_new(entries, json_pack("[sII]", entry->key, (json_int_t)entry->size_bytes,
                                                 (json_int_t)entry->modified_ms));
    }
    if (request->operation == IO_STORE_GET && request->result == IO_STORE_OK &&
        text_of(order, "file") != NULL) {
        FILE *file = fopen(text_of(order, "file"), "w");
        ensure(file != NULL);
        fwrite(request->body->data, 1, request->body->length_bytes, file);
        fclose(file);
    }
    json_t *result =
        json_pack("{ss ss sI so ss}", "result", results[request->result], "error", request->error,
                  "object_bytes", (json_int_t)request->object_bytes, "entries", entries, "cursor",
                  request->page != NULL ? request->page->cursor : "");
    memory_free(request->page);
    buf_release(request->body);
    buf_release(call->content);
    return result;
}

static void run_round(struct io_store *store, const json_t *orders)
{
    size_t count = json_array_size(orders);
    struct round round = {.loop = io_loop_new(0), .pending = count};
    struct call *calls = memory_allocate_zeroed(count * sizeof *calls);
    json_t *results = json_array();
    round.client = io_store_client_new(store, round.loop);
    for (size_t i = 0; i < count; i++) {
        calls[i].round = &round;
        submit(&calls[i], json_array_get(orders, i));
    }
    io_loop_run(round.loop);
    for (size_t i = 0; i < count; i++) {
        json_array_append_new(results, report(&calls[i], json_array_get(orders, i)));
    }
    io_store_client_free(round.client);
    io_loop_free(round.loop);
    memory_free(calls);
    print(results);
}

static json_t *read_line(void)
{
    char *line = NULL;
    size_t size = 0;
    json_t *document = getline(&line, &size, stdin) > 0 ? json_loads(line, 0, NULL) : NULL;
    free(line);
    return document;
}

int main(void)
{
    char error[IO_STORE_ERROR_SIZE] = "";
    json_t *line = read_line();
    const struct io_store_options options = {
        .url = text_of(line, "archive_url"),
        .endpoint = text_of(line, "archive_endpoint"),
        .region = text_of(line, "archive_region"),
        .is_virtual_host = json_is_true(json_object_get(line, "archive_virtual_host")),
        .ca_path = text_of(line, "archive_ca_file"),
        .credentials = text_of(line, "archive_credentials"),
        .credentials_file = text_of(line, "archive_credentials_file"),
        .credentials_url = text_of(line, "archive_credentials_url"),
        .role_arn = text_of(line, "archive_role_arn"),
        .timeout_ms = (uint32_t)number_of(line, "archive_timeout_ms"),
        .upload_bytes_per_second = number_of(line, "archive_upload_bytes_per_second"),
    };
    if (io_store_directory(options.url) != NULL) {
        ensure(io_store_directory_found(io_store_directory(options.url)) == 0);
    }
    struct io_store *store = io_store_open(&options, error, sizeof error);
    print(json_pack("[s]", store != NULL ? "" : error));
    json_decref(line);
    while (store != NULL && (line = read_line()) != NULL) {
        run_round(store, line);
        json_decref(line);
    }
    io_store_close(store);
    return 0;
}
