/* SPDX-License-Identifier: Apache-2.0
 *
 * quota.h -- holds clients to their quotas of bytes, request time and new connections (KIP-13, 124,
 * 219, 612).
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

#include "broker/state/quota_state.h"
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
    struct quota_meter bytes; /* Produce and Fetch only */
    struct quota_meter time;
    uint32_t bytes_delay_ms; /* the delay that was found before the response */
};

/* Finds the quotas of a client's request and charges the bytes of a Produce.  principal:
 * "User:name".  Returns the milliseconds for which the connection is to be muted. */
uint32_t quota_request_begin(struct broker_shard *shard, struct quota_use *use, int16_t type,
                             struct wire_string principal, struct wire_string client_id,
                             size_t frame_bytes);
/* Charges the bytes of a Fetch response, and writes throttle_time_ms into any response that has the
 * field.  response NULL: none is sent.  Returns the milliseconds for which the connection is to be
 * muted. */
uint32_t quota_request_end(struct broker_shard *shard, const struct quota_use *use,
                           struct wire_writer *response);

/* Charge the time between the two calls to the meter.  The request may end in between. */
void quota_work_begin(struct broker_shard *shard, struct quota_meter time);
void quota_work_end(struct broker_shard *shard);

/* Lowers the size that a Fetch asks for to the bytes that its quota can save up. */
uint64_t quota_fetch_bytes_max(const struct quota_use *use, uint64_t asked_bytes);
/* Returns true when the response to a Fetch must be empty, because the client is above its quota.
 */
bool quota_withholds_fetch(const struct broker_shard *shard, struct quota_use *use);

/* Charges a new connection.  Returns false, and charges nothing, when the address is above its
 * connection_creation_rate. */
bool quota_admits_connection(struct broker_shard *shard, const struct io_address *address);

#endif
