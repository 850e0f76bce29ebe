/* SPDX-License-Identifier: Apache-2.0
 *
 * topic_calls.h -- the plain requests with which an actor creates, writes and reads a topic.
 * Topics are numbered as in the pipeline's history.  Each request ends the actor's step.
 */
#ifndef TESTS_SIM_CLUSTER_SIM_PIPELINE_TOPIC_CALLS_H
#define TESTS_SIM_CLUSTER_SIM_PIPELINE_TOPIC_CALLS_H

#include "cluster/cluster.h"
#include "cluster_sim/pipeline/actor.h"
#include "wire/batch.h"
#include "wire/fetch.h"
#include "wire/produce.h"

#define TOPIC_REPLICAS 3

/* Returns the topic if the controller leader has it now, and then notes its id in the history. */
const struct cluster_topic *topic_look_for(struct actor *actor, uint32_t number);
/* Repeats the step afterwards, whatever the answer says. */
void topic_create(struct actor *actor, uint32_t number,
                  struct create_topics_request_creatable_topic_config *configs, int32_t count);

/* Sets the versions for the next three functions. */
void topic_speak(struct actor *actor);
/* Finishes the batch and sends it.  The actor must know the leader. */
void topic_produce(struct actor *actor, uint32_t number, uint32_t partition,
                   struct wire_batch_writer *records, actor_answer answer);
void topic_produce_at(struct actor *actor, uint32_t broker, const char *name, int32_t partition,
                      struct wire_batch_writer *records, actor_answer answer);
/* Reads partition 0 at its leader. */
void topic_fetch(struct actor *actor, uint32_t number, int64_t offset, actor_answer answer);
/* Walks fetched batches from *at = 0 on.  Returns false at their end, or at a damaged batch. */
bool topic_next_batch(struct wire_records records, size_t *at, struct wire_batch *batch);
/* Forgets the leader after a temporary error, and fails the run after any other. */
void topic_take_error(struct actor *actor, uint32_t number, uint32_t partition, int16_t error);

#endif
