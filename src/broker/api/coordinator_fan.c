/* SPDX-License-Identifier: Apache-2.0
 *
 * coordinator_fan.c -- see coordinator_fan.h.
 */
#include "broker/api/coordinator_fan.h"

#include "base/assert.h"
#include "broker/access/access.h"
#include "broker/connection/request.h"
#include "broker/coordinator/coordinator_kind.h"
#include "broker/state/broker_shard.h"

#define RESPONSE_BYTES_TYPICAL 256

struct coordinator_share *coordinator_fan_share(const struct coordinator_fan *fan,
                                                uint32_t position)
{
    require(position < fan->count);
    return (void *)((uint8_t *)fan->shares + (size_t)position * fan->share_bytes);
}

static void coordinator_fan_respond(struct coordinator_fan *fan)
{
    struct request *request = fan->request;
    struct wire_writer writer;
    wire_writer_init(&writer, RESPONSE_BYTES_TYPICAL);
    bool is_encoded = fan->encode(fan, &writer);
    for (uint32_t i = 0; i < fan->count; i++) {
        coordinator_ask_free(&coordinator_fan_share(fan, i)->ask);
    }
    if (is_encoded) {
        request_respond(request, &writer);
    } else {
        wire_writer_free(&writer);
        request_drop(request, "the response needs more memory than a request may have");
    }
}

static void share_is_home(struct coordinator_fan *fan)
{
    ensure(fan->shares_away > 0);
    fan->shares_away--;
    if (fan->shares_away == 0) {
        coordinator_fan_respond(fan);
    }
}

static void coordinator_fan_answered(struct coordinator_ask *ask)
{
    share_is_home(container_of(ask, struct coordinator_share, ask)->fan);
}

bool coordinator_fan_make(struct coordinator_fan *fan, struct request *request, int32_t count,
                          size_t share_bytes)
{
    require(count >= 0 && share_bytes >= sizeof(struct coordinator_share));
    if (!request_names_fit(request, count)) {
        return false;
    }
    request->arena.limit_bytes += (size_t)count * share_bytes + 16;
    fan->shares = arena_allocate_array(&request->arena, (size_t)count, share_bytes);
    if (fan->shares == NULL) {
        request_drop(request, "the request names too many consumer groups");
        return false;
    }
    fan->request = request;
    fan->share_bytes = share_bytes;
    fan->count = (uint32_t)count;
    return true;
}

/* Holds the request until release: a share that is answered at once must not end it before the last
 * one is sent. */
static void hold(struct coordinator_fan *fan)
{
    require(fan->perform != NULL && fan->encode != NULL);
    fan->shares_away = fan->count + 1;
    for (uint32_t i = 0; i < fan->count; i++) {
        struct coordinator_share *share = coordinator_fan_share(fan, i);
        share->fan = fan;
        coordinator_ask_init(&share->ask, fan->request->shard, NULL, fan->perform,
                             coordinator_fan_answered);
    }
}

void coordinator_fan_send(struct coordinator_fan *fan)
{
    hold(fan);
    for (uint32_t i = 0; i < fan->count; i++) {
        struct coordinator_share *share = coordinator_fan_share(fan, i);
        uint64_t raft_group_id = 0;
        if (share->error == WIRE_ERROR_NONE) {
            share->error = access_check(fan->request, ACCESS_GROUP, share->group_id);
        }
        if (share->error == WIRE_ERROR_NONE) {
            raft_group_id = coordinator_raft_group(fan->request->shard, INTERNAL_TOPIC_OFFSETS,
                                                   share->group_id, &share->error);
        }
        if (raft_group_id != 0) {
            coordinator_ask_send(&share->ask, raft_group_id);
        } else {
            share_is_home(fan);
        }
    }
    share_is_home(fan); /* releases the hold */
}

void coordinator_fan_send_to_shards(struct coordinator_fan *fan)
{
    hold(fan);
    for (uint32_t i = 0; i < fan->count; i++) {
        coordinator_ask_send_to_shard(&coordinator_fan_share(fan, i)->ask, i);
    }
    share_is_home(fan); /* releases the hold */
}
