/* SPDX-License-Identifier: Apache-2.0
 *
 * broker_shard.c -- finds the state of a shard in its process.
 */
#include "base/assert.h"
#include "broker/state/broker_process.h"

uint32_t broker_shard_count(const struct broker *broker)
{
    return broker->shard_count;
}

struct broker_shard *broker_shard_at(struct broker *broker, uint32_t position)
{
    require(position < broker->shard_count);
    return &broker->shard_states[position];
}

void broker_shard_own_metadata(struct broker_shard *state)
{
    const struct cluster_owner owner = {.broker_id = state->broker_id,
                                        .defaults = state->topic_defaults,
                                        .has_archive = *state->config->archive_url != '\0'};
    cluster_set_owner(state->metadata, &owner);
}
