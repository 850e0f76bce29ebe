/* SPDX-License-Identifier: Apache-2.0
 *
 * coordinators.c -- see coordinators.h.
 */
#include "cli/client/coordinators.h"

#include "cli/tool/units.h"
#include "cluster/internal_topic.h"
#include "wire/find_coordinator.h"

static const char *error_text(const struct admin_client *admin, int16_t error)
{
    return error == WIRE_ERROR_NETWORK_EXCEPTION ? admin->error : admin_error_text(error);
}

static int16_t find(struct admin_client *admin, enum coordinators_kind kind, struct wire_string key,
                    int32_t *coordinator)
{
    const struct find_coordinator_request request = {.key = key, .key_type = (int8_t)kind};
    struct find_coordinator_response response;
    for (int32_t i = -1; i < admin->broker_count; i++) {
        if (ADMIN_CALL(admin, i < 0 ? &admin->bootstrap : &admin->brokers[i], find_coordinator,
                       &request, &response)) {
            *coordinator = response.node_id;
            return response.error_code;
        }
    }
    return WIRE_ERROR_NETWORK_EXCEPTION;
}

int16_t coordinators_try(struct admin_client *admin, enum coordinators_kind kind,
                         struct wire_string key, int32_t *coordinator, coordinators_request *call,
                         void *context)
{
    int64_t deadline_ms = units_monotonic_ms() + admin->options->timeout_ms;
    int16_t error;
    do {
        error = WIRE_ERROR_NONE;
        if (*coordinator < 0) {
            error = find(admin, kind, key, coordinator);
        }
        if (error == WIRE_ERROR_NONE) {
            error = call(admin, admin_find_broker(admin, *coordinator), context);
        }
        if (error == WIRE_ERROR_NONE) {
            return error;
        }
        *coordinator = -1;
    } while (wire_error_is_retriable((enum wire_error)error) && admin_refresh(admin, deadline_ms));
    return error;
}

bool coordinators_call(struct admin_client *admin, enum coordinators_kind kind,
                       struct wire_string key, int32_t *coordinator, coordinators_request *call,
                       void *context)
{
    int16_t error = coordinators_try(admin, kind, key, coordinator, call, context);
    return coordinators_check_error(admin, key, error);
}

bool coordinators_check_error(const struct admin_client *admin, struct wire_string key,
                              int16_t error)
{
    if (error != WIRE_ERROR_NONE) {
        tool_fail("%.*s: %s", (int)key.length, key.data, error_text(admin, error));
    }
    return error == WIRE_ERROR_NONE;
}

/* No broker speaks for the keys of a partition without a leader. */
static int16_t list_once(struct admin_client *admin, const struct admin_topic *topic,
                         coordinators_request *call, void *context)
{
    int16_t error = WIRE_ERROR_NONE;
    for (int32_t i = 0; topic != NULL && i < topic->partition_count; i++) {
        if (topic->partitions[i].leader < 0) {
            error = WIRE_ERROR_COORDINATOR_NOT_AVAILABLE;
        }
    }
    for (int32_t i = 0; i < admin->broker_count; i++) {
        int16_t result = call(admin, &admin->brokers[i], context);
        if (result != WIRE_ERROR_NONE) {
            error = result;
        }
    }
    return error;
}

bool coordinators_try_list(struct admin_client *admin, enum coordinators_kind kind,
                           coordinators_request *call, void (*clear)(void *context), void *context)
{
    const char *name = internal_topics[kind == COORDINATORS_OF_GROUPS ? INTERNAL_TOPIC_OFFSETS
                                                                      : INTERNAL_TOPIC_TRANSACTIONS]
                           .name.data;
    int64_t deadline_ms = units_monotonic_ms() + admin->options->reach_ms;
    int16_t error;
    do {
        clear(context);
        error = list_once(admin, admin_find_topic(admin, wire_string_from(name)), call, context);
    } while (error != WIRE_ERROR_NONE && admin_refresh(admin, deadline_ms));
    return error == WIRE_ERROR_NONE || admin_fail(admin, "%s", error_text(admin, error));
}

bool coordinators_list(struct admin_client *admin, enum coordinators_kind kind,
                       coordinators_request *call, void (*clear)(void *context), void *context)
{
    bool is_complete = coordinators_try_list(admin, kind, call, clear, context);
    if (!is_complete) {
        tool_fail("the list is not complete, because a broker did not answer: %s", admin->error);
    }
    return is_complete;
}
