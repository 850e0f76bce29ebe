/* SPDX-License-Identifier: Apache-2.0
 *
 * modern_target.c -- raises the epoch of a group, and computes its target assignment.
 *
 * The epoch rises whenever the input of the assignor changes.  A hash stands for the subscribed
 * topics, so that the next coordinator also sees whether they have changed (KIP-1101).
 *
 * Locality: the shard of the partition.
 */
#include "consumer/modern/modern_private.h"

/* ---- The epoch ---- */

enum assignor modern_group_assignor(const struct modern_group *modern)
{
    enum assignor chosen = modern_settings_of(modern->group).default_assignor;
    for (int i = 0; i < ASSIGNOR_COUNT; i++) {
        if (modern->votes[i] > modern->votes[chosen]) {
            chosen = (enum assignor)i;
        }
    }
    return chosen;
}

static uint64_t mix(uint64_t hash, uint64_t value)
{
    hash = (hash ^ value) * 0x9e3779b97f4a7c15u;
    return hash ^ hash >> 29;
}

static uint64_t mix_bytes(uint64_t hash, const void *data, int32_t length)
{
    for (int32_t i = 0; i < length; i++) {
        hash = mix(hash, ((const uint8_t *)data)[i]);
    }
    return mix(hash, 1);
}

/* Sums make the hash independent of the order of replicas and topics. */
static uint64_t hash_topic(struct modern_group *modern, const struct modern_topic *topic)
{
    const struct modern_host *host = modern_host_of(modern);
    uint64_t seed =
        mix_bytes(mix(1, (uint64_t)topic->partition_count), &topic->id, sizeof topic->id);
    uint64_t hash = seed;
    for (int32_t i = 0; modern->rack_count > 0 && i < topic->partition_count; i++) {
        struct wire_string rack;
        for (int32_t j = 0; host->replica_rack(host->owner, topic, i, j, &rack); j++) {
            hash += rack.length > 0 ? mix_bytes(mix(seed, (uint64_t)i), rack.data, rack.length) : 0;
        }
    }
    modern->ignores_racks &= hash == seed;
    return hash;
}

static uint64_t hash_topics(struct modern_group *modern)
{
    const struct modern_host *host = modern_host_of(modern);
    modern->ignores_racks = true;
    uint64_t hash = 0;
    size_t position = 0;
    const struct modern_name *name;
    while ((name = map_next(&modern->names, &position)) != NULL) {
        struct modern_topic topic;
        if (host->topic_by_name(host->owner, consumer_text_view(&name->text), &topic)) {
            hash += hash_topic(modern, &topic);
        }
    }
    return hash;
}

void modern_update_epoch(struct modern_group *modern)
{
    uint64_t version = modern_metadata_version(modern->group->table);
    if (version != 0 && (modern->is_outdated || version != modern->metadata_version)) {
        uint64_t hash = hash_topics(modern);
        if (modern->streams != NULL) {
            modern->steps->follow_topics(modern, hash);
        }
        modern->is_outdated |= hash != modern->metadata_hash;
        modern->metadata_hash = hash;
        modern->metadata_version = version;
    }
    modern_advance_epoch(modern);
}

void modern_advance_epoch(struct modern_group *modern)
{
    if (modern->is_outdated) {
        modern->is_outdated = false;
        modern->epoch = modern->epoch < INT32_MAX ? modern->epoch + 1 : MODERN_EPOCH_FIRST;
        modern->group->journal.has_changes = true;
        if (modern->member_count == 0) {
            modern->target_epoch = modern->epoch; /* there is nothing to assign */
            modern_job_drop(modern);
        }
    }
}

/* ---- The target ---- */

void modern_target_changed(struct modern_group *modern)
{
    struct consumer_group *group = modern->group;
    struct consumer_table *table = group->table;
    modern->target_ms = table->wall_ms;
    modern->next_target_ms = table->now_ms + modern_settings_of(group).assignment_interval_ms;
    group->journal.has_changes = true;
    table->rebalances++;
}

void modern_update_target(struct modern_group *modern)
{
    modern_update_epoch(modern);
    if (modern->job == NULL && modern->target_epoch != modern->epoch &&
        modern->group->table->now_ms >= modern->next_target_ms) {
        modern_job_start(modern);
    }
    if (modern_job_finish(modern)) {
        modern_target_changed(modern);
    }
}
