/* SPDX-License-Identifier: Apache-2.0
 *
 * api_recover_groups.c -- RecoverGroups (1019): an operator has told another broker that brokers
 * are lost for good, or that groups go on from their newest copy (lost_brokers.h).  The groups here
 * follow that order, too.
 *
 * Locality: shard 0.
 */
#include "base/trace.h"
#include "broker/api/api.h"
#include "broker/controller/lost_brokers.h"
#include "wire/recover_groups.h"

#include <inttypes.h>

void api_recover_groups(struct request *request, struct recover_groups_request *body)
{
    if (body->broker_ids_count < (body->from_newest_copy ? 0 : 1) ||
        body->broker_ids_count > LOST_BROKERS_MAX) {
        request_drop_malformed(request, "a wrong number of lost brokers");
        return;
    }
    struct lost_brokers_order order = {.is_from_newest = body->from_newest_copy,
                                       .count = (uint32_t)body->broker_ids_count};
    for (uint32_t i = 0; i < order.count; i++) {
        order.ids[i] = body->broker_ids[i];
    }
    trace_info("Broker %" PRIu32 " was told that %" PRIu32
               " brokers are lost for good: groups without a majority go on with %s",
               request->peer_broker_id, order.count,
               order.is_from_newest ? "their newest copy" : "the copies that are left");
    lost_brokers_follow(request->shard, &order);
    request_end(request);
}
