/* SPDX-License-Identifier: Apache-2.0
 *
 * validator.h -- a client that sends good and bad schema ids to a topic with schema validation, and
 * reads that topic at the end.  Values take the registrar's kept subject, and keys the deleted one.
 *
 * - valid-refused: a batch gets INVALID_RECORD, though its ids were registered before it was sent.
 * - invalid-taken: a batch is acknowledged or stored, though it was refused, or though a record has
 *   no id, an unknown one, one of another subject, or one that was deleted 30 seconds before.
 * - valid-lost: an acknowledged batch is not in the topic, or a calm cluster takes no valid batch.
 */
#ifndef TESTS_SIM_CLUSTER_SIM_PIPELINE_VALIDATOR_H
#define TESTS_SIM_CLUSTER_SIM_PIPELINE_VALIDATOR_H

#include "cluster_sim/pipeline/actor.h"

#define VALIDATOR_TOPIC "checked"
#define VALIDATOR_BATCHES_MAX 2000

enum validator_verdict { VALIDATOR_VALID, VALIDATOR_EITHER, VALIDATOR_INVALID };

struct validator_batch {
    enum validator_verdict verdict;
    bool is_unread; /* though it is acknowledged */
};

struct validator {
    struct actor actor;
    uint32_t topic; /* in the pipeline's history */
    bool has_topic;
    bool has_last_batch; /* one was acknowledged after the faults */
    int64_t position;
    uint32_t unread_count;
    uint32_t refused_count;
    uint32_t batch_count; /* the last batch is under way */
    struct validator_batch batches[VALIDATOR_BATCHES_MAX];
};

void validator_start(struct validator *validator, struct pipeline *pipeline);
bool validator_is_done(const struct validator *validator);

#endif
