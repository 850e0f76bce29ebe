/* SPDX-License-Identifier: Apache-2.0
 *
 * exchange.h -- passes requests to handlers as a connection does, keeps the responses, and builds
 * record batches.
 */
#ifndef TESTS_EXCHANGE_H
#define TESTS_EXCHANGE_H

#include "broker/broker.h"
#include "broker/connection/request.h"
#include "wire/batch.h"

#include <stdbool.h>
#include <stdint.h>

struct exchange;

/* Makes and starts the services that partitions and handlers need. */
void shard_start_partition_services(struct broker_shard *shard);
/* Runs one turn of the shard's loop. */
void shard_turn(struct broker_shard *shard);
/* Runs turns until the exchange is answered.  The test fails when that takes seconds. */
void shard_turn_until_answered(struct broker_shard *shard, struct exchange *exchange);
/* Turns until the worker thread has finished all that was submitted so far. */
void shard_finish_works(struct broker_shard *shard);

/* A request and its response. */
struct exchange {
    struct request request;
    struct wire_writer answer;
    bool is_answered; /* answered or dropped */
    bool is_dropped;
    struct arena arena; /* for decoding the response */
};

/* Takes over the body's contents and runs the handler of the type.  version -1: a version of
 * ApiVersions that the broker does not serve. */
void exchange_run(struct exchange *exchange, struct broker_shard *shard, int16_t type,
                  int16_t version, struct wire_writer *body);
/* Only makes the request, for a test that starts it in another way. */
void exchange_prepare(struct exchange *exchange, struct broker_shard *shard, int16_t type,
                      int16_t version, struct wire_writer *body);
/* Returns a cursor over the response, with spliced payload in place. */
struct wire_cursor exchange_answer(struct exchange *exchange);
void exchange_free(struct exchange *exchange);

/* Describes a batch. */
struct batch_spec {
    int32_t record_count; /* default 1 */
    int64_t timestamp_ms; /* of the first record; each later one is step_ms later */
    int64_t step_ms;
    bool is_compressed;  /* gzip */
    int64_t producer_id; /* 0: none */
    int16_t producer_epoch;
    int32_t base_sequence;
    uint32_t value_bytes; /* default 10 */
    bool has_null_key;
    int32_t null_key_every; /* every nth record has a null key; 0: as has_null_key says */
};
struct buf *batch_make(const struct batch_spec *spec);
/* Appends one batch to partition 0 of the topic with acks=0.  This shard must lead the
 * partition. */
void exchange_produce(struct broker_shard *shard, const char *topic_name,
                      const struct batch_spec *spec);

#endif
