/* SPDX-License-Identifier: Apache-2.0
 *
 * redrive_client.c -- see redrive_client.h.
 */
#include "cli/client/redrive_client.h"

#include "cli/client/coordinators.h"
#include "cli/tool/progress.h"
#include "cli/tool/units.h"

static int16_t exchange(struct admin_client *admin, struct admin_broker *broker, void *context)
{
    struct redrive_call *call = context;
    wire_write_raw(admin_begin_request(admin), call->request.data, (size_t)call->request.length);
    if (!(broker != NULL ? admin_exchange(admin, broker, call->type, call->version)
                         : admin_exchange_any(admin, call->type, call->version))) {
        return WIRE_ERROR_NETWORK_EXCEPTION;
    }
    size_t length = wire_remaining(&admin->response.cursor);
    call->frame = buf_reference(admin->response.frame);
    call->response = (struct wire_bytes){call->frame->data + call->frame->length_bytes - length,
                                         (int32_t)length};
    return WIRE_ERROR_NONE;
}

static enum wire_error send_call(void *context, struct redrive_call *call)
{
    struct redrive_client *client = context;
    struct admin_client *admin = client->admin;
    const struct redrive_route *route = &call->route;
    if (route->group != NULL) {
        client->coordinator = client->group == route->group ? client->coordinator : -1;
        client->group = route->group;
        return coordinators_try(admin, COORDINATORS_OF_GROUPS, wire_string_from(route->group),
                                &client->coordinator, exchange, call);
    }
    if (route->topic == NULL) {
        return exchange(admin, NULL, call);
    }
    const struct admin_partition *partition =
        admin_find_partition(admin, wire_string_from(route->topic), route->partition);
    struct admin_broker *leader =
        partition != NULL ? admin_find_broker(admin, partition->leader) : NULL;
    return leader != NULL ? exchange(admin, leader, call) : WIRE_ERROR_LEADER_NOT_AVAILABLE;
}

static bool refresh(void *context, int64_t *deadline_ms)
{
    struct redrive_client *client = context;
    if (*deadline_ms == 0) {
        *deadline_ms = units_monotonic_ms() + client->admin->options->timeout_ms;
    }
    client->group = NULL;
    return admin_refresh(client->admin, *deadline_ms);
}

static int32_t count_partitions(void *context, const char *name)
{
    const struct redrive_client *client = context;
    const struct admin_topic *topic = admin_find_topic(client->admin, wire_string_from(name));
    return topic != NULL ? topic->partition_count : 0;
}

static bool is_over(void *context)
{
    (void)context;
    return progress_is_interrupted();
}

static void leave_out(void *context, const struct redrive_letter *letter, const char *reason)
{
    (void)context;
    tool_fail("%s-%d: the letter at offset %lld is left out: %s", letter->topic, letter->partition,
              (long long)letter->offset, reason);
}

struct redrive_host redrive_client_host(struct redrive_client *client)
{
    return (struct redrive_host){.call = send_call,
                                 .pause = refresh,
                                 .count_partitions = count_partitions,
                                 .wall_ms = units_now_ms,
                                 .is_over = is_over,
                                 .leave_out = leave_out,
                                 .batch_bytes_max = SIZE_MAX / 2,
                                 .timeout_ms = client->admin->options->timeout_ms,
                                 .context = client};
}
