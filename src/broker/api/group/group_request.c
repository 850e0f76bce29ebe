/* SPDX-License-Identifier: Apache-2.0
 *
 * group_request.c -- see group_request.h.
 */
#include "broker/api/group/group_request.h"

#include "broker/access/access.h"
#include "broker/connection/client.h"
#include "broker/connection/request.h"
#include "broker/fault/request_faults.h"
#include "broker/state/broker_shard.h"

#include <stdio.h>
#include <string.h>

/* ---- Members ---- */

void group_member_send(struct coordinator_call *call, const struct coordinator_operation *operation,
                       struct wire_string group_id, void (*respond)(struct coordinator_call *call))
{
    enum wire_error denial = call->item.head.error != WIRE_ERROR_NONE
                                 ? call->item.head.error
                                 : access_check(call->request, ACCESS_GROUP, group_id);
    call->item.head.error =
        denial == WIRE_ERROR_NONE && group_id.length <= 0 ? WIRE_ERROR_INVALID_GROUP_ID : denial;
    coordinator_call_send(call, operation, group_id, respond);
}

void group_member_done(struct coordinator_item *item, enum wire_error error)
{
    if (error == WIRE_ERROR_FENCED_INSTANCE_ID) {
        coordinator_item_done_if_confirmed(item, error);
    } else {
        coordinator_item_done(item, error);
    }
}

void group_heartbeat_done(struct coordinator_item *item, enum wire_error error)
{
    if (error == WIRE_ERROR_NONE || wire_error_is_retriable(error)) {
        coordinator_item_done(item, error);
    } else {
        coordinator_item_done_if_confirmed(item, error);
    }
}

enum wire_error group_heartbeat_check(const struct request *request, struct modern_heartbeat *beat)
{
    enum wire_error error = access_check(request, ACCESS_GROUP, beat->group_id);
    for (int32_t i = 0; error == WIRE_ERROR_NONE && i < beat->topic_count; i++) {
        error = access_check(request, ACCESS_TOPIC, beat->topics[i]);
    }
    if (error == WIRE_ERROR_NONE && beat->group_id.length == 0) {
        beat->error_message = "The request names no group.";
        return WIRE_ERROR_INVALID_REQUEST;
    }
    return error;
}

struct wire_string group_member_host(const struct request *request, char text[IO_ADDRESS_TEXT_SIZE])
{
    char address[IO_ADDRESS_TEXT_SIZE];
    io_address_format(&request->client->address, address);
    const char *colon = strrchr(address, ':');
    snprintf(text, IO_ADDRESS_TEXT_SIZE, "/%.*s", colon != NULL ? (int)(colon - address) : 0,
             address);
    return wire_string_from(text);
}

/* ---- Offsets ---- */

enum wire_error offsets_check_topic_ids(const struct request *request)
{
    return request->version < OFFSETS_BY_TOPIC_ID_MIN_VERSION || request->shard->metadata_is_loaded
               ? WIRE_ERROR_NONE
               : WIRE_ERROR_COORDINATOR_LOAD_IN_PROGRESS;
}

struct wire_string offsets_topic_name(struct request *request, const struct uuid *topic_id)
{
    const struct cluster_topic *topic = cluster_topic_find_id(request->shard->metadata, topic_id);
    if (topic == NULL) {
        return wire_string_from("");
    }
    struct wire_string name = {topic->name, (int32_t)topic->name_length};
    return coordinator_copy_text(&request->arena, &name) ? name : wire_string_from("");
}

bool offsets_topic_is_denied(const struct request *request, struct wire_string topic)
{
    bool is_unknown_id = request->version >= OFFSETS_BY_TOPIC_ID_MIN_VERSION && topic.length <= 0;
    return !is_unknown_id && access_check(request, ACCESS_TOPIC, topic) != WIRE_ERROR_NONE;
}

bool offset_is_struck(const struct request *request, struct wire_string topic, int32_t partition)
{
    return fault_check_partition(request, topic, partition) != WIRE_ERROR_NONE;
}

enum wire_error offset_denial(const struct request *request, const struct consumer_offset *offset)
{
    enum wire_error fault = fault_check_partition(request, offset->topic, offset->partition);
    return fault != WIRE_ERROR_NONE ? fault : WIRE_ERROR_TOPIC_AUTHORIZATION_FAILED;
}

/* ---- Views of groups ---- */

static enum wire_error check_assignment(const struct request *request,
                                        const struct modern_assignment *assignment)
{
    enum wire_error error = WIRE_ERROR_NONE;
    for (int32_t i = 0; error == WIRE_ERROR_NONE && i < assignment->topic_count; i++) {
        error = access_check(request, ACCESS_TOPIC, assignment->topics[i].topic);
    }
    return error;
}

void group_describe_send(struct request *request, const struct group_describe *asked,
                         const struct coordinator_operation *operation,
                         void (*respond)(struct scatter *scatter))
{
    struct group_describe *describe = request_allocate(request, 1, sizeof *describe);
    if (describe == NULL) {
        return;
    }
    *describe = *asked;
    struct group_view_item *items =
        scatter_init(&describe->scatter, request, (uint64_t)asked->id_count, sizeof *items);
    if (items == NULL) {
        return;
    }
    for (int32_t i = 0; i < asked->id_count; i++) {
        items[i].item.key = asked->ids[i];
        items[i].item.head.error = asked->feature_error;
        if (asked->feature_error == WIRE_ERROR_UNSUPPORTED_VERSION) {
            items[i].view.error_message = asked->feature_message;
        } else if (asked->ids[i].length == 0) {
            items[i].item.head.error = WIRE_ERROR_INVALID_GROUP_ID;
        }
    }
    coordinator_items_route(&describe->scatter, sizeof *items, operation->topic);
    scatter_send(&describe->scatter, &operation->scatter, respond);
}

void group_view_check_topics(const struct request *request, struct coordinator_item *item,
                             struct modern_group_view *view)
{
    for (int32_t i = 0; item->head.error == WIRE_ERROR_NONE && i < view->member_count; i++) {
        const struct modern_member_view *member = &view->members[i];
        enum wire_error error = check_assignment(request, &member->assignment);
        item->head.error =
            error != WIRE_ERROR_NONE ? error : check_assignment(request, &member->target);
        if (item->head.error == WIRE_ERROR_TOPIC_AUTHORIZATION_FAILED) {
            view->error_message = "The group reads a topic that this client may not describe.";
        }
    }
}
