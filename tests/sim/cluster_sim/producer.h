/* SPDX-License-Identifier: Apache-2.0
 *
 * producer.h -- a producing client.  It sends batches of unique values at random times to random
 * partitions of live topics.
 *
 * An idempotent producer behaves as Kafka's own.  It repeats a batch until an acknowledgement or a
 * final error.  After an error it waits for all answers of the partition and sends the rest again
 * in order.  A plain producer sends each batch once.  All answers go into the history.
 */
#ifndef TESTS_SIM_CLUSTER_SIM_PRODUCER_H
#define TESTS_SIM_CLUSTER_SIM_PRODUCER_H

#include "cluster_sim/client.h"

struct producer_options {
    bool is_idempotent;
    bool is_timeless;  /* records have no timestamp */
    bool changes_ids;  /* partitions get ever new producer ids, which their leaders do not know */
    bool has_sleepers; /* a replaced id sleeps, and writes again later */
    int8_t acks;       /* an idempotent producer takes -1 */
    uint32_t mean_ms;
    uint32_t burst_ms; /* duration of load, followed by */
    uint32_t lull_ms;  /* a pause of all producers, in which groups quiesce; 0: no pauses */
    uint32_t records_max;
    uint32_t record_bytes_max;
    uint32_t window;     /* maximum of batches in flight to a partition */
    uint32_t timeout_ms; /* timeout of a request, here and at the broker */
};

struct sim_producer;

/* client outlives the producer. */
struct sim_producer *sim_producer_new(struct client *client,
                                      const struct producer_options *options);
void sim_producer_free(struct sim_producer *producer);
/* Sends no new values.  An idempotent producer still repeats unfinished batches, and each sleeper
 * writes a last one. */
void sim_producer_quiet(struct sim_producer *producer);
/* Returns whether the producer can send; an idempotent one needs its id. */
bool sim_producer_is_ready(const struct sim_producer *producer);
/* Sends one value to a partition at once, whatever the load. */
void sim_producer_send_one(struct sim_producer *producer, uint32_t topic, uint32_t partition);
/* Does the same with a value that is so many bytes longer. */
void sim_producer_send_padded(struct sim_producer *producer, uint32_t topic, uint32_t partition,
                              uint32_t extra_bytes);
/* Returns an id that has fallen asleep since the last call; -1: none.  No request of such an id is
 * on its way. */
int64_t sim_producer_new_sleeper(struct sim_producer *producer);
/* Returns whether no batch for a live topic is unfinished. */
bool sim_producer_is_done(const struct sim_producer *producer);

#endif
