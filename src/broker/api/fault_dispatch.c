/* SPDX-License-Identifier: Apache-2.0
 *
 * fault_dispatch.c -- see fault_dispatch.h.
 */
#include "broker/api/fault_dispatch.h"

#include "base/time_units.h"
#include "broker/connection/client.h"
#include "broker/connection/login.h"
#include "broker/fault/request_faults.h"
#include "broker/fault/spared_client.h"
#include "broker/route/delayed_operation.h"
#include "broker/state/broker_process.h"

#define CLOSE_REASON "a rule of fault injection closes the connection"

/* Lives in the request's arena. */
struct faulty_request {
    struct request_faults faults;
    struct request *request;
    struct fault_rules *rules; /* a reference, which keeps the rules of the candidates */
    void (*finish)(struct request *request, struct wire_writer *body, bool close_connection);
    struct wire_writer response;
    bool has_response;
    bool closes;
    struct delayed_operation delay;
    const struct fault_rule *longest; /* of the delays that have struck; NULL: none */
    struct fault_candidate candidates[];
};

static void pass_on(struct faulty_request *faulty)
{
    struct wire_writer response = faulty->response; /* finish frees the arena */
    fault_rules_release(faulty->rules);
    faulty->request->faults = NULL;
    faulty->finish(faulty->request, faulty->has_response ? &response : NULL, faulty->closes);
}

static bool delay_is_pointless(struct delayed_operation *delay)
{
    const struct faulty_request *faulty = container_of(delay, struct faulty_request, delay);
    return faulty->request->connection_is_gone || atomic_load(&faulty->longest->is_removed) ||
           atomic_load(&delay->shard->broker->is_stopping);
}

static void delayed(struct delayed_operation *delay, bool in_time)
{
    (void)in_time;
    pass_on(container_of(delay, struct faulty_request, delay));
}

static void apply(struct faulty_request *faulty, const struct fault_rule *rule)
{
    if (rule->action == FAULT_DELAY) {
        if (faulty->longest == NULL || rule->delay_ms > faulty->longest->delay_ms) {
            faulty->longest = rule;
        }
    } else if (rule->action != FAULT_ERROR) {
        if (faulty->has_response) {
            request_response_free(&faulty->response);
        }
        faulty->has_response = false;
        faulty->closes = true;
        faulty->request->drop_reason = CLOSE_REASON;
    }
}

/* Counts the hits before the client can notice them, and after the request has had its effect. */
static void finish(struct request *request, struct wire_writer *body, bool close_connection)
{
    struct faulty_request *faulty = container_of(request->faults, struct faulty_request, faults);
    request->abandoned = NULL; /* the handler has ended */
    faulty->closes = close_connection;
    faulty->has_response = body != NULL;
    if (body != NULL) {
        faulty->response = *body;
    }
    for (size_t i = 0; i < faulty->faults.count; i++) {
        if (faulty->candidates[i].has_struck) {
            atomic_fetch_add(&faulty->candidates[i].rule->hits, 1);
            apply(faulty, faulty->candidates[i].rule);
        }
    }
    if (faulty->longest == NULL) {
        pass_on(faulty);
        return;
    }
    faulty->delay.holds = delay_is_pointless;
    faulty->delay.done = delayed;
    delayed_operation_start(request->shard, &faulty->delay,
                            io_clock_ns(request->shard->loop) +
                                faulty->longest->delay_ms * NS_PER_MS);
}

/* Rules spare brokers, the console's reads and writes of records, and `flotilla fault`.  A change
 * of the metadata reaches the controller leader by no listener. */
static bool is_spared(const struct request *request)
{
    bool is_of_client =
        request->came_by_listener ||
        (request->configuration->class == REQUEST_ON_CONTROLLER && !request->client->is_broker);
    return !is_of_client || request->version == LOGIN_BARE_VERSION ||
           wire_string_equal(request->client_id, FAULT_SPARED_CLIENT_ID);
}

void fault_dispatch(struct request *request)
{
    struct fault_rules *rules = request->shard->fault_rules;
    if (is_spared(request)) {
        request->configuration->handler(request);
        return;
    }
    struct faulty_request *faulty =
        request_allocate(request, 1, sizeof *faulty + rules->count * sizeof faulty->candidates[0]);
    if (faulty == NULL) {
        return;
    }
    faulty->faults.candidates = faulty->candidates;
    faulty->request = request;
    faulty->rules = fault_rules_reference(rules);
    faulty->finish = request->finish;
    request->finish = finish;
    request->faults = &faulty->faults;
    const struct fault_rule *ending = request_faults_begin(&faulty->faults, rules, request);
    if (ending == NULL) {
        request->configuration->handler(request);
    } else if (ending->action == FAULT_ERROR) {
        request->configuration->refuse(request, (int16_t)ending->error, FAULT_MESSAGE);
    } else {
        request_drop(request, CLOSE_REASON);
    }
}
