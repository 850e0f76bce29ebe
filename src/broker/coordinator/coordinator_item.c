/* SPDX-License-Identifier: Apache-2.0
 *
 * coordinator_item.c -- see coordinator_item.h.
 */
#include "broker/coordinator/coordinator_item.h"

#include "base/map.h"
#include "broker/connection/request.h"
#include "broker/coordinator/coordinator.h"
#include "broker/route/coordinator_kind.h"
#include "broker/state/broker_shard.h"

#include <string.h>

/* ---- The shard of the request ---- */

static void route(struct coordinator_item *item, const struct request *request,
                  enum internal_topic_id topic)
{
    if (item->head.error == WIRE_ERROR_NONE) {
        item->head.raft_group_id =
            coordinator_raft_group(request->shard, topic, item->key, &item->head.error);
    }
}

void *coordinator_call_new(struct request *request, const void *body, size_t state_bytes)
{
    struct scatter *scatter = scatter_new(request, NULL, 1, state_bytes);
    if (scatter == NULL) {
        return NULL;
    }
    struct coordinator_call *call = scatter->items;
    *call = (struct coordinator_call){.request = request, .body = body, .scatter = scatter};
    return call;
}

static void call_returned(struct scatter *scatter)
{
    struct coordinator_call *call = scatter->items;
    call->respond(call);
}

void coordinator_call_send(struct coordinator_call *call,
                           const struct coordinator_operation *operation, struct wire_string key,
                           void (*respond)(struct coordinator_call *call))
{
    call->item.key = key;
    call->respond = respond;
    route(&call->item, call->request, operation->topic);
    scatter_send(call->scatter, &operation->scatter, call_returned);
}

void coordinator_items_route(struct scatter *scatter, size_t item_bytes,
                             enum internal_topic_id topic)
{
    struct map firsts;
    map_init(&firsts);
    for (uint32_t i = 0; i < scatter->count; i++) {
        struct coordinator_item *item = (void *)((char *)scatter->items + i * item_bytes);
        item->original = map_get_bytes(&firsts, item->key.data, (size_t)item->key.length);
        if (item->original != NULL) {
            continue;
        }
        if (i + 1 < scatter->count) {
            map_put_bytes(&firsts, item->key.data, (size_t)item->key.length, item);
        }
        if (item->head.error == WIRE_ERROR_NONE) {
            item->head.error =
                access_check(scatter->request, coordinator_kinds[topic].key_target, item->key);
        }
        route(item, scatter->request, topic);
    }
    map_free(&firsts);
}

/* ---- The coordinator's shard ---- */

static const struct coordinator_operation *operation_of(const struct coordinator_item *item)
{
    return (const struct coordinator_operation *)item->head.part->type;
}

struct coordinator *coordinator_of_item(const struct coordinator_item *item)
{
    return coordinator_find(scatter_item_shard(&item->head), operation_of(item)->topic,
                            item->head.raft_group_id);
}

void coordinator_item_done(struct coordinator_item *item, enum wire_error error)
{
    item->head.error = error;
    scatter_item_done(&item->head);
}

static void perform(struct coordinator_item *item, struct coordinator *coordinator)
{
    if (coordinator == NULL) {
        coordinator_item_done(item, WIRE_ERROR_NOT_COORDINATOR);
        return;
    }
    operation_of(item)->perform(item, coordinator_enter(coordinator));
    coordinator_leave(coordinator);
}

/* A confirmation mostly comes in a later turn, in which the client's quota pays again. */
static void perform_if_confirmed(void *context, bool is_confirmed)
{
    struct coordinator_item *item = context;
    struct broker_shard *shard = scatter_item_shard(&item->head);
    bool is_paid = shard->quota_stopwatch.meter.account != 0;
    if (!is_paid) {
        quota_work_begin(shard, item->head.part->scatter->request->quota.time);
    }
    perform(item, is_confirmed ? coordinator_of_item(item) : NULL);
    if (!is_paid) {
        quota_work_end(shard);
    }
}

void coordinator_item_perform(struct scatter_item *head)
{
    struct coordinator_item *item = container_of(head, struct coordinator_item, head);
    if (operation_of(item)->confirms_first) {
        coordinator_confirm(coordinator_of_item(item), perform_if_confirmed, item);
    } else {
        perform(item, coordinator_of_item(item));
    }
}

static void end_if_confirmed(void *context, bool is_confirmed)
{
    struct coordinator_item *item = context;
    coordinator_item_done(item, is_confirmed ? item->head.error : WIRE_ERROR_NOT_COORDINATOR);
}

void coordinator_item_done_if_confirmed(struct coordinator_item *item, enum wire_error error)
{
    item->head.error = error;
    coordinator_confirm(coordinator_of_item(item), end_if_confirmed, item);
}

bool coordinator_copy_text(struct arena *arena, struct wire_string *text)
{
    if (text->length <= 0) {
        text->data = text->length == 0 ? "" : NULL;
        return true;
    }
    char *copy = arena_allocate(arena, (size_t)text->length);
    if (copy != NULL) {
        text->data = memcpy(copy, text->data, (size_t)text->length);
    }
    return copy != NULL;
}
