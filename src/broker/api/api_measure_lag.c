/* SPDX-License-Identifier: Apache-2.0
 *
 * api_measure_lag.c -- MeasureLag (1021): tells the admin port of a broker what lies behind
 * committed offsets.
 *
 * Locality: shard 0.
 */
#include "broker/api/api.h"
#include "broker/report/survey.h"

struct lag_work {
    struct scatter scatter; /* of struct lag_item */
    struct measure_lag_request body;
    struct measure_lag_response response;
};

static void measure_lag_respond(struct scatter *scatter)
{
    const struct lag_work *work = container_of(scatter, struct lag_work, scatter);
    struct wire_writer writer;
    wire_writer_init(&writer, 256);
    measure_lag_response_encode(&work->response, scatter->request->version, &writer);
    request_respond(scatter->request, &writer);
}

void api_measure_lag(struct request *request)
{
    struct wire_cursor cursor = request_cursor(request);
    struct lag_work *work = arena_allocate(&request->arena, sizeof *work);
    if (work == NULL || !measure_lag_request_decode(&work->body, request->version, &cursor) ||
        !request_body_ends(request, &cursor)) {
        request_malformed(request, &cursor);
        return;
    }
    if (scatter_init(&work->scatter, request, (uint64_t)work->body.places_count,
                     sizeof(struct lag_item)) == NULL) {
        return;
    }
    if (!measure_lag_response_init_for(&work->response, &work->body, &request->arena)) {
        request_drop(request, "the response needs more memory than a request may have");
        return;
    }
    struct lag_item *items = work->scatter.items;
    for (int32_t i = 0; i < work->body.places_count; i++) {
        items[i].head.raft_group_id = (uint64_t)work->body.places[i].group_id;
        items[i].asked = &work->body.places[i];
        items[i].answer = &work->response.places[i];
    }
    scatter_send(&work->scatter, &lag_scatter_type, measure_lag_respond);
}
