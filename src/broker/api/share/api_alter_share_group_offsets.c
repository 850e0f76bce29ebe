/* SPDX-License-Identifier: Apache-2.0
 *
 * api_alter_share_group_offsets.c -- AlterShareGroupOffsets (KIP-932): sets the start offsets of a
 * share group without members.  A restore also gives the state behind them, in a tagged field.
 * With another tagged field, a redrive releases the parked records of any share group.
 *
 * Locality: the shard of the request, except for the section that says otherwise.
 */
#include "broker/access/access.h"
#include "broker/access/audit.h"
#include "broker/api/api.h"
#include "broker/api/group/group_request.h"
#include "broker/coordinator/share_host.h"
#include "broker/coordinator/share_offset_calls.h"
#include "broker/route/topic_place.h"
#include "broker/state/broker_shard.h"
#include "cluster/feature.h"
#include "consumer/share/share.h"
#include "share/records.h"
#include "wire/alter_share_group_offsets.h"

#define NO_START_OFFSET (-1) /* the group begins by share.auto.offset.reset again */

struct alter_work {
    struct coordinator_call call; /* first; an error stands for all partitions */
    struct share_change change;
    struct share_offset_calls calls; /* one for each offset of the change */
    struct alter_share_group_offsets_response response;
    bool unparks;
};

static void respond(struct coordinator_call *call)
{
    struct alter_work *work = container_of(call, struct alter_work, call);
    struct alter_share_group_offsets_response *response = &work->response;
    const struct share_offset_item *item = work->calls.items;
    response->error_code = (int16_t)call->item.head.error;
    response->error_message = wire_string_from(share_host_explain(call->item.head.error));
    if (response->error_code != WIRE_ERROR_NONE) {
        response->responses_count = 0;
    }
    for (int32_t i = 0; i < response->responses_count; i++) {
        struct alter_share_group_offsets_response_topic *topic = &response->responses[i];
        bool is_changed = false;
        for (int32_t j = 0; j < topic->partitions_count; j++, item++) {
            topic->topic_id = item->topic_id;
            topic->partitions[j].error_code = (int16_t)item->error;
            if (item->error == WIRE_ERROR_NONE) {
                topic->partitions[j].unpark_count = item->call.unpark_count;
                is_changed = is_changed || !work->unparks || item->call.unpark_count > 0;
            }
        }
        if (is_changed) {
            audit_change(call->request, "%s share group %.*s in topic %.*s",
                         work->unparks ? "release the parked records of" : "reset",
                         call->item.key.length, call->item.key.data, topic->topic_name.length,
                         topic->topic_name.data);
        }
    }
    alter_share_group_offsets_respond(call->request, response);
}

/* ---- On the coordinator's shard ---- */

static void were_reset(struct share_offset_calls *calls)
{
    coordinator_item_done(&container_of(calls, struct alter_work, calls)->call.item,
                          WIRE_ERROR_NONE);
}

static void claimed(struct share_change *change)
{
    struct alter_work *work = container_of(change, struct alter_work, change);
    if (change->error != WIRE_ERROR_NONE) {
        coordinator_item_done(&work->call.item, change->error);
        return;
    }
    for (int32_t i = 0; i < change->offset_count; i++) {
        const struct consumer_offset *offset = &change->offsets[i];
        bool is_invalid = offset->error == WIRE_ERROR_NONE && offset->offset < NO_START_OFFSET;
        work->calls.items[i] = (struct share_offset_item){
            .call.action = offset->offset >= 0 ? SHARE_OFFSET_RESET : SHARE_OFFSET_DELETE,
            .call.start_offset = offset->offset >= 0 ? offset->offset : 0,
            .call.state = work->calls.items[i].call.state,
            .topic_id = offset->topic_id,
            .partition = offset->partition,
            .error = is_invalid ? WIRE_ERROR_INVALID_REQUEST : offset->error,
        };
    }
    share_offset_calls_start(scatter_item_shard(&work->call.item.head), &work->calls);
}

/* The leaders are not asked about a group without state, so made-up ids cost them nothing. */
static void unpark(struct alter_work *work, const struct consumer_table *table)
{
    struct coordinator_item *item = &work->call.item;
    struct broker_shard *shard = scatter_item_shard(&item->head);
    struct modern_assignment known;
    enum wire_error error =
        share_list_partitions(table, item->key, coordinator_item_arena(item), &known);
    if (error != WIRE_ERROR_NONE || known.topic_count == 0) {
        coordinator_item_done(item,
                              error != WIRE_ERROR_NONE ? error : WIRE_ERROR_GROUP_ID_NOT_FOUND);
        return;
    }
    for (int32_t i = 0; i < work->change.offset_count; i++) {
        const struct consumer_offset *offset = &work->change.offsets[i];
        struct share_offset_item *each = &work->calls.items[i];
        each->error = offset->error;
        const struct cluster_topic *topic =
            each->error == WIRE_ERROR_NONE ? topic_place_by_name(shard, offset->topic, &each->error)
                                           : NULL;
        each->call.action = SHARE_OFFSET_UNPARK;
        each->topic_id = topic != NULL ? topic->id : (struct uuid){{0}};
        each->partition = offset->partition;
    }
    share_offset_calls_start(shard, &work->calls);
}

/* The resets bypass this coordinator's log, so only a confirmed one may find the group empty. */
static void perform(struct coordinator_item *item, void *table)
{
    struct alter_work *work = container_of(item, struct alter_work, call.item);
    if (!work->unparks) {
        share_claim_partitions(table, &work->change);
    } else if (cluster_feature_level(scatter_item_shard(&item->head)->metadata,
                                     CLUSTER_FEATURE_FLOTILLA) >= CLUSTER_LEVEL_SAFE_DEFAULTS) {
        unpark(work, table);
    } else { /* either no record is parked, or this broker's metadata lags */
        coordinator_item_done(item, WIRE_ERROR_COORDINATOR_LOAD_IN_PROGRESS);
    }
}

/* ---- The request ---- */

void api_alter_share_group_offsets(struct request *request,
                                   struct alter_share_group_offsets_request *body)
{
    static const struct coordinator_operation operation = {GROUP_OPERATION, .perform = perform,
                                                           .confirms_first = true};
    size_t count = alter_share_group_offsets_request_partitions(body);
    struct consumer_offset *offsets = request_allocate(request, count, sizeof *offsets);
    struct share_offset_item *items =
        offsets != NULL ? request_allocate(request, count, sizeof *items) : NULL;
    struct alter_work *work =
        items != NULL ? coordinator_call_new(request, body, sizeof *work) : NULL;
    if (work == NULL) {
        return;
    }
    if (!alter_share_group_offsets_response_init_for(&work->response, body, &request->arena)) {
        request_drop_over_budget(request);
        return;
    }
    work->change =
        (struct share_change){.group_id = body->group_id, .offsets = offsets, .done = claimed};
    work->calls = (struct share_offset_calls){
        .group_id = body->group_id, .items = items, .count = count, .done = were_reset};
    work->unparks = body->unparks_records;
    bool is_allowed = access_will_pass(request, ACCESS_GROUP, body->group_id);
    for (int32_t i = 0; is_allowed && i < body->topics_count; i++) {
        const struct alter_share_group_offsets_request_topic *topic = &body->topics[i];
        enum wire_error denial = access_check(request, ACCESS_TOPIC, topic->topic_name);
        for (int32_t k = 0; k < topic->partitions_count; k++) {
            const struct alter_share_group_offsets_request_partition *given = &topic->partitions[k];
            bool is_invalid = denial == WIRE_ERROR_NONE && given->state.length > 0 &&
                              !share_state_starts_at(given->state, given->start_offset);
            items[work->change.offset_count].call.state = given->state;
            items[work->change.offset_count].call.unpark_count = given->unpark_count;
            items[work->change.offset_count].call.unpark_id = given->unpark_id;
            offsets[work->change.offset_count++] =
                (struct consumer_offset){.topic = topic->topic_name,
                                         .partition = given->partition_index,
                                         .offset = given->start_offset,
                                         .error = is_invalid ? WIRE_ERROR_INVALID_REQUEST : denial};
        }
    }
    work->call.item.head.error = share_host_check_feature(request->shard);
    group_member_send(&work->call, &operation, body->group_id, respond);
}
