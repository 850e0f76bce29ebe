/* SPDX-License-Identifier: Apache-2.0
 *
 * api_measure_lag.c -- MeasureLag (1021): tells the admin port of a broker what lies behind
 * committed offsets.
 *
 * Locality: shard 0.
 */
#include "broker/api/api.h"
#include "broker/report/broker_report.h"

static void gathered(struct scatter *scatter)
{
    measure_lag_respond(scatter->request, scatter->context);
}

void api_measure_lag(struct request *request, struct measure_lag_request *body)
{
    struct measure_lag_response *response = arena_allocate(&request->arena, sizeof *response);
    if (response == NULL || !measure_lag_response_init_for(response, body, &request->arena)) {
        request_drop_over_budget(request);
        return;
    }
    struct scatter *scatter =
        scatter_new(request, response, (uint64_t)body->places_count, sizeof(struct lag_item));
    if (scatter == NULL) {
        return;
    }
    struct lag_item *items = scatter->items;
    for (int32_t i = 0; i < body->places_count; i++) {
        items[i].head.raft_group_id = (uint64_t)body->places[i].raft_group_id;
        items[i].requested = &body->places[i];
        items[i].response = &response->places[i];
    }
    scatter_send(scatter, &lag_scatter_type, gathered);
}
