/* SPDX-License-Identifier: Apache-2.0
 *
 * quota.h -- holds clients to their quotas of bytes, request time, new connections and created or
 * deleted partitions (KIP-13, 124, 219, 599, 612).
 *
 * A client above its quota gets its response at once, with the delay in throttle_time_ms.  Its
 * connection is muted for that time, so a client that ignores the field gains nothing.
 *
 * Not here: which quota applies to whom (src/cluster), muting (broker/connection).
 *
 * Locality: the shard that is passed.
 */
#ifndef BROKER_QUOTA_QUOTA_H
#define BROKER_QUOTA_QUOTA_H

#include "broker/stats/quota_state.h"
#include "wire/cursor.h"
#include "wire/writer.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct broker_shard;
struct io_address;

/* The quotas of one request.  All zero: none applies. */
struct quota_use {
    enum quota_kind bytes_kind;
    struct quota_meter bytes; /* Produce, Fetch and ShareFetch only */
    struct quota_meter time;
    uint32_t bytes_delay_ms; /* the delay that was found before the response */
};

/* Finds the quotas of a client's request and charges the bytes of a Produce.  principal:
 * "User:name".  Returns the milliseconds for which the connection is to be muted. */
uint32_t quota_request_begin(struct broker_shard *shard, struct quota_use *use, int16_t type,
                             struct wire_string principal, struct wire_string client_id,
                             size_t frame_bytes);
/* Charges the bytes of a Fetch response, and writes throttle_time_ms into any response that has the
 * field.  A delay that stands there already is the controller leader's, and holds if it is longer.
 * response NULL: none is sent.  Returns the milliseconds for which the connection is to be muted.
 */
uint32_t quota_request_end(struct broker_shard *shard, const struct quota_use *use,
                           struct wire_writer *response);

/* Charge the time between the two calls to the meter.  The request may end in between. */
void quota_work_begin(struct broker_shard *shard, struct quota_meter time);
void quota_work_end(struct broker_shard *shard);

/* Lowers the size that a Fetch asks for to the bytes that its quota can save up. */
uint64_t quota_fetch_bytes_max(const struct quota_use *use, uint64_t requested_bytes);
/* Returns true when the response to a Fetch must be empty, because the client is above its quota.
 */
bool quota_withholds_fetch(const struct broker_shard *shard, struct quota_use *use);

/* The controller_mutation_rate of one request on the controller leader, which so keeps one account
 * for a client of all brokers. */
struct quota_mutations {
    struct quota_meter meter;
    bool may_refuse;       /* the request's version knows THROTTLING_QUOTA_EXCEEDED */
    uint64_t delay_end_ns; /* 0: the client gets no delay */
};

#define QUOTA_MUTATIONS_MESSAGE "The client is above its controller_mutation_rate: try again later."

/* principal: "User:name"; a broker has none, and so no quota. */
struct quota_mutations quota_mutations_find(const struct broker_shard *shard,
                                            struct wire_string principal,
                                            struct wire_string client_id, bool may_refuse);
/* Charges the partitions that one topic gains or loses.  Returns false, and charges nothing, when
 * the quota is used up and the request may be refused. */
bool quota_mutations_charge(struct broker_shard *shard, struct quota_mutations *mutations,
                            uint32_t partition_count);
/* Returns the response's throttle_time_ms. */
int32_t quota_mutations_delay_ms(const struct broker_shard *shard,
                                 const struct quota_mutations *mutations);

/* Charges a new connection.  Returns false, and charges nothing, when the address is above its
 * connection_creation_rate. */
bool quota_admits_connection(struct broker_shard *shard, const struct io_address *address);

#endif
