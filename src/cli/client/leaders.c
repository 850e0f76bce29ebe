/* SPDX-License-Identifier: Apache-2.0
 *
 * leaders.c -- see leaders.h.
 */
#include "cli/client/leaders.h"

#include "base/memory.h"
#include "cli/tool/units.h"

const char *partition_error_text(const struct admin_client *admin, struct partition_error error)
{
    if (error.code == WIRE_ERROR_NETWORK_EXCEPTION) {
        return admin->error;
    }
    return error.message != NULL && *error.message != 0 ? error.message
                                                        : admin_error_text(error.code);
}

bool partition_check_error(const struct admin_client *admin,
                           const struct admin_partition *partition, struct partition_error error)
{
    if (error.code != WIRE_ERROR_NONE) {
        tool_fail("%s-%d: %s", partition->topic->name, partition->index,
                  partition_error_text(admin, error));
    }
    return error.code == WIRE_ERROR_NONE;
}

struct leaders_wait leaders_short_wait(const struct admin_client *admin)
{
    return (struct leaders_wait){.deadline_ms = units_monotonic_ms() + admin->options->reach_ms};
}

struct leaders_wait leaders_long_wait(const struct admin_client *admin)
{
    return (struct leaders_wait){.deadline_ms = units_monotonic_ms() + admin->options->timeout_ms,
                                 .awaits_elections = true};
}

int32_t leaders_take_result(const struct admin_client *admin, const struct leader_part *part,
                            struct wire_string topic, int32_t index, int16_t error)
{
    int32_t found =
        partition_set_find(&part->partitions, admin_find_partition(admin, topic, index));
    if (found < 0) {
        return -1;
    }
    part->errors[part->positions[found]] = (struct partition_error){.code = error};
    return part->positions[found];
}

static bool is_pending(struct partition_error error)
{
    return error.code != WIRE_ERROR_NONE && wire_error_is_retriable((enum wire_error)error.code);
}

static void call_leader(struct admin_client *admin, const struct partition_set *partitions,
                        struct admin_broker *leader, leaders_request *request, void *context,
                        struct partition_error *errors)
{
    const struct admin_partition *led[PARTITIONS_PER_REQUEST_MAX];
    int32_t positions[PARTITIONS_PER_REQUEST_MAX];
    struct leader_part part = {leader, {.items = led}, positions, errors};
    int32_t next = 0;
    do {
        int32_t count = 0;
        for (; next < partitions->count && count < PARTITIONS_PER_REQUEST_MAX; next++) {
            if (partitions->items[next]->leader == leader->id && is_pending(errors[next])) {
                errors[next] = (struct partition_error){.code = WIRE_ERROR_NETWORK_EXCEPTION};
                led[count] = partitions->items[next];
                positions[count++] = next;
            }
        }
        part.partitions.count = count;
    } while (part.partitions.count > 0 && request(admin, &part, context));
}

void leaders_try(struct admin_client *admin, const struct partition_set *partitions,
                 struct leaders_wait wait, leaders_request *request, void *context,
                 struct partition_error *errors)
{
    bool is_any_pending;
    for (int32_t i = 0; i < partitions->count; i++) {
        errors[i] = (struct partition_error){.code = WIRE_ERROR_LEADER_NOT_AVAILABLE};
    }
    do {
        for (int32_t i = 0; i < admin->broker_count; i++) {
            call_leader(admin, partitions, &admin->brokers[i], request, context, errors);
        }
        is_any_pending = false;
        for (int32_t i = 0; i < partitions->count; i++) {
            if (is_pending(errors[i]) && partitions->items[i]->topic->is_deleted) {
                errors[i] = (struct partition_error){.code = WIRE_ERROR_NONE};
            }
            bool is_offline = partitions->items[i]->leader < 0 ||
                              errors[i].code == WIRE_ERROR_KAFKA_STORAGE_ERROR;
            is_any_pending |= is_pending(errors[i]) && (wait.awaits_elections || !is_offline);
        }
    } while (is_any_pending && admin_refresh(admin, wait.deadline_ms));
}

bool leaders_call(struct admin_client *admin, const struct partition_set *partitions,
                  leaders_request *request, void *context, struct partition_error *errors)
{
    struct partition_error *own = NULL;
    bool is_good = true;
    if (errors == NULL) {
        errors = own = memory_allocate((size_t)partitions->count * sizeof *own);
    }
    leaders_try(admin, partitions, leaders_long_wait(admin), request, context, errors);
    for (int32_t i = 0; is_good && i < partitions->count; i++) {
        is_good = partition_check_error(admin, partitions->items[i], errors[i]);
    }
    memory_free(own);
    return is_good;
}
