/* SPDX-License-Identifier: Apache-2.0
 *
 * filtered_view.c -- lets shard 0 decide on the names of a cluster view, some in each turn.
 */
#include "admin/view/filtered_view.h"

#include "admin/call/shard_query.h"
#include "admin/call/shard_report.h"
#include "base/memory.h"
#include "broker/access/access.h"
#include "broker/connection/client.h"
#include "cluster/acl.h"

#include <string.h>

#define TURN_NAMES 1024

/* Holds copies, because a late shard may outlive the view. */
struct filtered_view_call {
    struct client http_client;
    struct wire_writer names; /* resource type, length, bytes */
    uint8_t permissions[TURN_NAMES];
    bool is_decided;
};

static void free_call(void *data)
{
    struct filtered_view_call *call = data;
    wire_writer_free(&call->names);
    memory_free(call);
}

static void decide(struct broker_shard *shard, void *data)
{
    struct filtered_view_call *call = data;
    struct acl_question question = {
        .principal = wire_string_from(call->http_client.principal),
        .address =
            cluster_address_from(call->http_client.address.family, call->http_client.address.bytes),
    };
    struct wire_cursor names;
    wire_cursor_init(&names, call->names.buf->data, wire_writer_length(&call->names), NULL);
    for (size_t i = 0; wire_remaining(&names) > 0; i++) {
        question.resource_type = (enum acl_resource_type)wire_read_int32(&names);
        int32_t length = wire_read_int32(&names);
        question.resource_name =
            (struct wire_string){(const char *)wire_read_raw(&names, (size_t)length), length};
        question.operation = ACL_OPERATION_DESCRIBE;
        if (access_decide(shard, &question).is_allowed) {
            question.operation = ACL_OPERATION_DESCRIBE_CONFIGS;
            call->permissions[i] =
                VIEW_MAY_DESCRIBE |
                (access_decide(shard, &question).is_allowed ? VIEW_MAY_DESCRIBE_CONFIGS : 0);
        }
    }
    call->is_decided = shard->metadata_is_loaded;
}

static void write_name(struct wire_writer *names, const struct cluster_view *view, size_t place)
{
    bool is_topic = place < view->topic_count;
    struct wire_string name = is_topic ? wire_string_from(view->topics[place].name)
                                       : view->groups[place - view->topic_count].reported->name;
    wire_write_int32(names, is_topic ? ACL_RESOURCE_TOPIC : ACL_RESOURCE_GROUP);
    wire_write_int32(names, name.length);
    wire_write_raw(names, name.data, (size_t)name.length);
}

bool filtered_view_decide(struct filtered_view *filtered, const struct cluster_view *view,
                          struct broker *broker, const struct client *http_client)
{
    struct broker_shard *shard = broker_shard_at(broker, 0);
    *filtered = (struct filtered_view){.view = view};
    if (http_client == NULL || access_exempts(shard->config, http_client->principal)) {
        return true;
    }
    size_t total = view->topic_count + view->group_count + view->queue_count;
    filtered->permissions = memory_allocate_zeroed(total);
    bool is_decided = true;
    for (size_t first = 0; is_decided && first < total; first += TURN_NAMES) {
        size_t count = total - first < TURN_NAMES ? total - first : TURN_NAMES;
        struct filtered_view_call *call = memory_allocate_zeroed(sizeof *call);
        call->http_client = *http_client;
        wire_writer_init(&call->names, 4096);
        for (size_t i = 0; i < count; i++) {
            write_name(&call->names, view, first + i);
        }
        if (!shard_query(shard, (struct shard_query){decide, free_call, call},
                         SHARD_REPORT_WAIT_MS)) {
            return false;
        }
        memcpy(filtered->permissions + first, call->permissions, count);
        is_decided = call->is_decided;
        free_call(call);
    }
    return is_decided;
}
