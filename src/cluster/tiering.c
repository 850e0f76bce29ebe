/* SPDX-License-Identifier: Apache-2.0
 *
 * tiering.c -- see tiering.h.
 */
#include "cluster/tiering.h"

#include "base/memory.h"
#include "cluster/metadata.h"
#include "cluster/record.h"
#include "wire/tiering_state.h"

#include <string.h>

#define FIRST_TIERING_LEVEL 5 /* below it, brokers ignored remote.storage.enable */

uint64_t cluster_tier_config_version(const struct cluster_metadata *metadata)
{
    return metadata->tiering.config_version;
}

bool cluster_tiered_topic_is_deleted(const struct cluster_metadata *metadata, const struct uuid *id)
{
    const struct tiering_state *state = &metadata->tiering;
    if (cluster_topic_find_id(metadata, id) != NULL) {
        return false;
    }
    for (size_t i = state->deleted_count; i > 0; i--) {
        if (uuid_equal(&state->deleted[i - 1], id)) {
            return true;
        }
    }
    return false;
}

struct uuid cluster_last_deleted_tiered_topic(const struct cluster_metadata *metadata)
{
    const struct tiering_state *state = &metadata->tiering;
    return state->deleted_count > 0 ? state->deleted[state->deleted_count - 1] : (struct uuid){0};
}

/* ---- Changes ---- */

/* Goes by the recorded level, because this runs while records are applied: every broker must get
 * the same state from an old log, whichever build replays it. */
static bool has_tiering(const struct cluster_metadata *metadata)
{
    return cluster_feature_recorded_level(metadata, CLUSTER_FEATURE_FLOTILLA) >=
           FIRST_TIERING_LEVEL;
}

/* Switching tiering off takes remote.log.delete.on.disable, and objects may outlast that. */
static bool may_have_objects(const struct cluster_metadata *metadata,
                             const struct cluster_topic *topic)
{
    return has_tiering(metadata) &&
           (topic_config_boolean(&topic->config, "remote.storage.enable") ||
            topic_config_boolean(&topic->config, "remote.log.delete.on.disable"));
}

void tiering_note_configs(struct cluster_metadata *metadata, const struct cluster_topic *topic)
{
    metadata->tiering.config_version += may_have_objects(metadata, topic);
}

static void add_deleted(struct tiering_state *state, const struct uuid *id)
{
    if (state->deleted_count == CLUSTER_DELETED_TIERED_TOPICS_MAX) {
        memmove(state->deleted, state->deleted + 1, --state->deleted_count * sizeof *id);
    }
    state->deleted = memory_reallocate(state->deleted, (state->deleted_count + 1) * sizeof *id);
    state->deleted[state->deleted_count++] = *id;
}

/* A tier that comes from topic_defaults shows only in the rules.  Brokers with other config files
 * may then know of fewer deletions, which is safe. */
void tiering_note_deletion(struct cluster_metadata *metadata, const struct cluster_topic *topic)
{
    if (may_have_objects(metadata, topic) ||
        (has_tiering(metadata) && topic->rules.tier.is_enabled)) {
        add_deleted(&metadata->tiering, &topic->id);
    }
}

/* ---- Snapshots ---- */

size_t tiering_write_snapshot(struct wire_writer *writer, const struct cluster_metadata *metadata)
{
    const struct tiering_state *state = &metadata->tiering;
    if (state->config_version == 0 && state->deleted_count == 0) {
        return 0;
    }
    const struct tiering_state_record record = {
        .config_version = (int64_t)state->config_version,
        .deleted_topic_ids = state->deleted,
        .deleted_topic_ids_count = (int32_t)state->deleted_count,
    };
    size_t position = cluster_record_frame_begin(writer);
    cluster_record_begin(writer, CLUSTER_RECORD_TIERING_STATE);
    tiering_state_record_encode(&record, CLUSTER_RECORD_VERSION, writer);
    cluster_record_frame_end(writer, position);
    return 1;
}

bool tiering_restore(struct cluster_metadata *metadata, struct wire_cursor *cursor, int16_t version)
{
    struct tiering_state_record record;
    if (!tiering_state_record_decode(&record, version, cursor) || record.config_version < 0 ||
        record.deleted_topic_ids_count > CLUSTER_DELETED_TIERED_TOPICS_MAX) {
        return false;
    }
    metadata->tiering.config_version = (uint64_t)record.config_version;
    for (int32_t i = 0; i < record.deleted_topic_ids_count; i++) {
        add_deleted(&metadata->tiering, &record.deleted_topic_ids[i]);
    }
    return true;
}
