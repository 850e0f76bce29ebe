/* SPDX-License-Identifier: Apache-2.0
 *
 * responses.c -- delays callbacks to the end of the turn, so that none runs inside the call that it
 * completes; and holds the sentences for results.
 */
#include "base/assert.h"
#include "base/memory.h"
#include "replica/manager.h"

static const char *const result_texts[] = {
    [REPLICA_OK] = "ok",
    [REPLICA_INVALID_GROUP_ID] = "invalid raft group ID",
    [REPLICA_ALREADY_RUNNING] = "Raft group already running",
    [REPLICA_NOT_RUNNING] = "Raft group not running",
    [REPLICA_DELETED] = "Raft group was deleted",
    [REPLICA_SUPERSEDED] = "a later replica of the Raft group runs here",
    [REPLICA_FOREIGN] = "Raft group directory belongs to another cluster or broker",
    [REPLICA_DAMAGED] = "Raft group data is damaged",
    [REPLICA_DISK_FAILED] = "disk failed",
    [REPLICA_NO_FILES] = "the broker may open no more files",
    [REPLICA_NOT_LEADER] = "not the leader of the Raft group",
    [REPLICA_NOT_READY] = "leader of the Raft group is not ready",
    [REPLICA_FULL] = "too much is uncommitted in the Raft group",
    [REPLICA_BUSY] = "Raft group is busy with another change",
    [REPLICA_BAD_REQUEST] = "invalid request for the Raft group",
    [REPLICA_TOO_LARGE] = "the record batch is too large to store and replicate",
};

const char *replica_result_text(enum replica_result result)
{
    require((size_t)result < sizeof result_texts / sizeof result_texts[0]);
    return result_texts[result];
}

static struct replica_response *new_response(struct replica_manager *manager, void *context,
                                             enum replica_result result)
{
    struct replica_response *response = memory_allocate_zeroed(sizeof *response);
    response->context = context;
    response->result = result;
    list_node_init(&response->node);
    list_append(&manager->responses, &response->node);
    replica_manager_wake(manager);
    return response;
}

void replica_respond_start(struct replica_manager *manager,
                           void (*done)(void *context, enum replica_result result,
                                        struct replica_group *group),
                           void *context, enum replica_result result, struct replica_group *group)
{
    require(done != NULL);
    struct replica_response *response = new_response(manager, context, result);
    response->start_done = done;
    response->group = group;
}

void replica_respond_stop(struct replica_manager *manager,
                          void (*done)(void *context, enum replica_result result), void *context,
                          enum replica_result result)
{
    require(done != NULL);
    new_response(manager, context, result)->stop_done = done;
}

void replica_responses_give(struct replica_manager *manager)
{
    struct list_node *node;
    while ((node = list_take_first(&manager->responses)) != NULL) {
        struct replica_response *response = container_of(node, struct replica_response, node);
        ensure((response->start_done != NULL) != (response->stop_done != NULL));
        if (response->start_done != NULL) {
            response->start_done(response->context, response->result, response->group);
        } else {
            response->stop_done(response->context, response->result);
        }
        memory_free(response);
    }
}
