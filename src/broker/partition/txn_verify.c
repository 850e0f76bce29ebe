/* SPDX-License-Identifier: Apache-2.0
 *
 * txn_verify.c -- see txn_verify.h.
 */
#include "broker/partition/txn_verify.h"

#include "base/assert.h"
#include "base/memory.h"
#include "base/time_units.h"
#include "broker/route/leader_call.h"
#include "broker/state/broker_shard.h"
#include "cluster/internal_topic.h"
#include "wire/tell_transactions.h"

#include <string.h>

#define WAIT_NS (4500 * NS_PER_MS) /* outlasts the election of a coordinator */

struct verify_call {
    struct leader_call call;
    struct txn_verify *verify;
    struct wire_string id; /* empty when the client's is unusable */
    struct wire_string topic;
    char names[];
};

static void finish_verify(struct leader_call *call, enum wire_error error)
{
    struct txn_verify *verify = container_of(call, struct verify_call, call)->verify;
    counter_add(&call->shard->stats.txn.verifications_failed, error != WIRE_ERROR_NONE);
    txn_verify_cancel(verify);
    verify->done(verify, error);
}

static bool route_to_coordinator(struct leader_call *call)
{
    struct wire_string id = container_of(call, struct verify_call, call)->id;
    if (id.length == 0) {
        finish_verify(call, WIRE_ERROR_INVALID_PRODUCER_ID_MAPPING);
        return false;
    }
    call->raft_group_id =
        internal_topic_raft_group(call->shard->metadata, INTERNAL_TOPIC_TRANSACTIONS, id);
    if (call->raft_group_id == 0 || io_now_ns(call->shard->loop) - call->started_ns >= WAIT_NS) {
        finish_verify(call, WIRE_ERROR_COORDINATOR_NOT_AVAILABLE);
        return false;
    }
    return true;
}

static void write_verification(const struct leader_call *call,
                               struct tell_transactions_request *message)
{
    const struct verify_call *own = container_of(call, struct verify_call, call);
    message->verifications[message->verifications_count++] =
        (struct tell_transactions_request_verification){
            .call_id = call->id,
            .raft_group_id = (int64_t)call->raft_group_id,
            .transactional_id = own->id,
            .producer_id = own->verify->producer_id,
            .producer_epoch = own->verify->producer_epoch,
            .topic = own->topic,
            .partition = own->verify->partition,
            .partition_group_id = (int64_t)own->verify->raft_group_id,
            .adds = own->verify->adds,
        };
}

static void verification_responded(struct leader_call *call, enum wire_error error)
{
    switch ((int)error) {
    case WIRE_ERROR_NONE:
    case WIRE_ERROR_INVALID_PRODUCER_ID_MAPPING:
    case WIRE_ERROR_TRANSACTION_ABORTABLE:
    case WIRE_ERROR_CONCURRENT_TRANSACTIONS:
        finish_verify(call, error);
        break;
    case WIRE_ERROR_PRODUCER_FENCED:
        finish_verify(call, WIRE_ERROR_INVALID_PRODUCER_EPOCH);
        break;
    case WIRE_ERROR_POLICY_VIOLATION:
        finish_verify(call, WIRE_ERROR_TRANSACTION_ABORTABLE);
        break;
    default:
        break; /* the coordinator moves: the call is repeated */
    }
}

void txn_verify_start(struct broker_shard *shard, struct txn_verify *verify)
{
    static const struct leader_call_type type = {.route = route_to_coordinator,
                                                 .write = write_verification,
                                                 .responded = verification_responded};
    require(verify->raft_group_id != 0 && verify->topic.length > 0);
    struct wire_string id = verify->transactional_id;
    if (id.length <= 0 || id.length > INT16_MAX) {
        id = wire_string_from("");
    }
    struct verify_call *own =
        memory_allocate(sizeof *own + (size_t)id.length + (size_t)verify->topic.length);
    memcpy(own->names, id.data, (size_t)id.length);
    memcpy(own->names + id.length, verify->topic.data, (size_t)verify->topic.length);
    own->id = (struct wire_string){own->names, id.length};
    own->topic = (struct wire_string){own->names + id.length, verify->topic.length};
    own->verify = verify;
    verify->call = &own->call;
    leader_call_start(shard, &own->call, &type);
}

void txn_verify_cancel(struct txn_verify *verify)
{
    if (verify->call != NULL) {
        leader_call_end(verify->call);
        memory_free(container_of(verify->call, struct verify_call, call));
        verify->call = NULL;
    }
}
