/* SPDX-License-Identifier: Apache-2.0
 *
 * producer_ids.c -- see producer_ids.h.
 */
#include "broker/remote/producer_ids.h"

#include "broker/controller/forward.h"
#include "broker/route/topic_place.h"
#include "broker/state/broker_shard.h"
#include "cluster/producer_ids.h"
#include "wire/allocate_producer_ids.h"

#define BLOCK_IDS 1000
#define ALLOCATE_TIMEOUT_MS 5000
#define ALLOCATE_VERSION 0

static void fetch_block(struct broker_shard *shard);

static bool read_block(struct wire_cursor *cursor, struct allocate_producer_ids_response *block)
{
    return allocate_producer_ids_response_decode(block, ALLOCATE_VERSION, cursor) &&
           block->error_code == WIRE_ERROR_NONE && block->first_id >= 0 && block->count > 0 &&
           block->first_id <= INT64_MAX - block->count;
}

static void fetched(void *context, enum wire_error error, struct wire_cursor *response)
{
    struct broker_shard *shard = context;
    struct producer_id_pool *ids = &shard->producer_ids;
    struct allocate_producer_ids_response block;
    bool is_good = error == WIRE_ERROR_NONE && read_block(response, &block);
    ids->is_fetching = false;
    if (is_good && ids->is_fetch_older && block.first_id < ids->skipped_to) {
        fetch_block(shard);
        return;
    }
    if (is_good) {
        ids->next = block.first_id;
        ids->end = block.first_id + block.count;
    }
    while (!list_is_empty(&ids->waiting) && (!is_good || ids->next < ids->end)) {
        struct list_node *node = list_take_first(&ids->waiting);
        struct producer_id_wait *wait = container_of(node, struct producer_id_wait, node);
        wait->done(wait, is_good ? ids->next++ : -1);
    }
    if (!list_is_empty(&ids->waiting)) {
        fetch_block(shard);
    }
}

static void fetch_block(struct broker_shard *shard)
{
    struct producer_id_pool *ids = &shard->producer_ids;
    if (ids->is_fetching) {
        return;
    }
    ids->is_fetching = true;
    ids->is_fetch_older = false;
    struct allocate_producer_ids_request body;
    allocate_producer_ids_request_init(&body);
    body.broker_id = shard->broker_id;
    body.count = BLOCK_IDS;
    struct wire_writer writer;
    wire_writer_init(&writer, 16);
    allocate_producer_ids_request_encode(&body, ALLOCATE_VERSION, &writer);
    forward_to_controller(shard, ALLOCATE_PRODUCER_IDS_TYPE, ALLOCATE_VERSION, &writer,
                          ALLOCATE_TIMEOUT_MS, fetched, shard);
}

void producer_ids_take(struct broker_shard *shard, struct producer_id_wait *wait)
{
    struct producer_id_pool *ids = &shard->producer_ids;
    if (ids->next < ids->end) {
        wait->done(wait, ids->next++);
    } else if (topic_place_may_reach_controller(shard)) {
        producer_ids_await_block(shard, wait);
    } else {
        wait->done(wait, -1);
    }
}

void producer_ids_await_block(struct broker_shard *shard, struct producer_id_wait *wait)
{
    list_append(&shard->producer_ids.waiting, &wait->node);
    fetch_block(shard);
}

void producer_ids_follow_skip(struct broker_shard *shard)
{
    struct producer_id_pool *ids = &shard->producer_ids;
    ids->skipped_to = cluster_next_producer_id(shard->metadata);
    ids->is_fetch_older = ids->is_fetching;
    if (ids->next < ids->end && ids->next < ids->skipped_to) {
        ids->next = ids->end;
        if (!shard->is_closing) {
            fetch_block(shard); /* now, while the controller is known to work */
        }
    }
}

static void make(struct broker_shard *shard)
{
    list_init(&shard->producer_ids.waiting);
}

static bool is_idle(const struct broker_shard *shard)
{
    return !shard->producer_ids.is_fetching;
}

const struct shard_service producer_id_service = {.make = make, .is_idle = is_idle};
