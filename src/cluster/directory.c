/* SPDX-License-Identifier: Apache-2.0
 *
 * directory.c -- recognizes outdated data directories of brokers
 * (docs/internals/design/identity.md).
 *
 * A broker registers with the id of its directory and the starts recorded there (cluster.h).  The
 * metadata keeps the directory and last start of every registered broker, and the directories that
 * were given up because a broker left or came with another one.  The metadata forgets the oldest
 * given-up directories when there are too many; a broker with such a directory then counts as new.
 *
 * A new disk may have displaced a directory that was only not mounted, and that holds the only
 * replica of a partition.  Such a directory may return (docs/internals/design/identity.md).
 *
 * Invariant: no broker is registered with a given-up directory of its own.
 *
 * Locality: the shard that owns the copy.
 */
#include "cluster/metadata.h"

#include "base/assert.h"
#include "base/memory.h"
#include "cluster/feature.h"

#include <string.h>

#define LINEAGE_BYTES 8 /* the beginning of a directory id, which a renewal keeps */

static const struct given_up_directory *find_given_up(const struct cluster_metadata *metadata,
                                                      uint32_t broker_id,
                                                      const struct uuid *directory_id)
{
    for (size_t i = 0; i < metadata->given_up_count; i++) {
        const struct given_up_directory *given_up = &metadata->given_up[i];
        if (given_up->broker_id == broker_id && uuid_equal(&given_up->directory_id, directory_id)) {
            return given_up;
        }
    }
    return NULL;
}

struct uuid cluster_directory_renewed_id(const struct uuid *id, const struct uuid *fresh_id)
{
    struct uuid renewed = *fresh_id;
    memcpy(renewed.bytes, id->bytes, LINEAGE_BYTES);
    return renewed;
}

bool cluster_directory_take(struct cluster_directory *directory, const struct uuid *id,
                            int64_t first_start, const struct uuid *starts, int32_t start_count)
{
    if (first_start < 0 || start_count < 0 || start_count > CLUSTER_DIRECTORY_STARTS_MAX) {
        return false;
    }
    *directory = (struct cluster_directory){
        .id = *id, .first_start = (uint64_t)first_start, .start_count = (uint32_t)start_count};
    for (uint32_t i = 0; i < directory->start_count; i++) {
        directory->starts[i] = starts[i];
    }
    return true;
}

/* Returns true when the directory contains the last known start, or begins after it.  The second
 * case arises when this broker's metadata is behind and knows only an earlier start. */
static bool goes_on(const struct cluster_directory *known,
                    const struct cluster_directory *directory)
{
    if (known->start_count == 0) {
        return true;
    }
    uint64_t number = known->first_start + known->start_count - 1;
    uint64_t position = number - directory->first_start;
    return number < directory->first_start ||
           (position < directory->start_count &&
            uuid_equal(&directory->starts[position], &known->starts[known->start_count - 1]));
}

enum cluster_directory_verdict cluster_directory_judge(const struct cluster_metadata *metadata,
                                                       uint32_t broker_id,
                                                       const struct cluster_directory *directory)
{
    const struct cluster_broker *known = cluster_broker_find(metadata, broker_id);
    if (uuid_is_zero(&directory->id)) {
        return CLUSTER_DIRECTORY_CURRENT; /* an earlier version, which sends no id */
    }
    const struct given_up_directory *given_up = find_given_up(metadata, broker_id, &directory->id);
    if (given_up != NULL) {
        if (known == NULL) {
            return CLUSTER_DIRECTORY_LEFT;
        }
        if (given_up->may_return) {
            return CLUSTER_DIRECTORY_DISPLACED;
        }
        return uuid_is_zero(&known->directory.id) ? CLUSTER_DIRECTORY_LOST
                                                  : CLUSTER_DIRECTORY_REPLACED;
    }
    bool is_known = known != NULL && uuid_equal(&known->directory.id, &directory->id);
    return !is_known || goes_on(&known->directory, directory) ? CLUSTER_DIRECTORY_CURRENT
                                                              : CLUSTER_DIRECTORY_OLD_COPY;
}

enum wire_error cluster_directory_error(enum cluster_directory_verdict verdict)
{
    switch (verdict) {
    case CLUSTER_DIRECTORY_CURRENT:
        return WIRE_ERROR_NONE;
    case CLUSTER_DIRECTORY_LEFT:
        return WIRE_ERROR_BROKER_ID_NOT_REGISTERED;
    case CLUSTER_DIRECTORY_REPLACED:
    case CLUSTER_DIRECTORY_LOST:
    case CLUSTER_DIRECTORY_OLD_COPY:
        return WIRE_ERROR_STALE_BROKER_EPOCH;
    case CLUSTER_DIRECTORY_DISPLACED:
        return WIRE_ERROR_DUPLICATE_BROKER_REGISTRATION;
    }
    unreachable_code();
}

const char *cluster_directory_text(enum cluster_directory_verdict verdict)
{
    switch (verdict) {
    case CLUSTER_DIRECTORY_CURRENT:
        return "the data directory is the newest that is known";
    case CLUSTER_DIRECTORY_LEFT:
        return "this broker was removed from the cluster; to add it again, start it with a new "
               "data directory (flotillad --init)";
    case CLUSTER_DIRECTORY_REPLACED:
        return "this broker has been started with another data directory since; start it with that "
               "one, and delete neither before you have read \"A disk comes back\" in "
               "docs/operating/EMERGENCIES.md";
    case CLUSTER_DIRECTORY_LOST:
        return "this data directory was declared lost, and the cluster went on without it; "
               "move it aside, because it may hold records that the cluster lacks, and start the "
               "broker with a new one (flotillad --init)";
    case CLUSTER_DIRECTORY_DISPLACED:
        return "this broker has run on a new disk while this data directory was away";
    case CLUSTER_DIRECTORY_OLD_COPY:
        return "the data directory is an older copy of itself, which has forgotten what the broker "
               "promised since; start the broker with the newest one, or remove the file meta from "
               "this one, and it is filled again";
    }
    unreachable_code();
}

bool cluster_directory_next_given_up(const struct cluster_metadata *metadata, size_t *position,
                                     uint32_t *broker_id, struct uuid *directory_id)
{
    while (*position < metadata->given_up_count) {
        const struct given_up_directory *given_up = &metadata->given_up[(*position)++];
        if (cluster_broker_find(metadata, given_up->broker_id) != NULL) {
            *broker_id = given_up->broker_id;
            *directory_id = given_up->directory_id;
            return true;
        }
    }
    return false;
}

bool cluster_knows_other_directory(const struct cluster_metadata *metadata, uint32_t broker_id,
                                   const struct uuid *directory_id)
{
    for (size_t i = 0; i < metadata->given_up_count; i++) {
        if (metadata->given_up[i].broker_id == broker_id) {
            return true;
        }
    }
    const struct cluster_broker *broker = cluster_broker_find(metadata, broker_id);
    return broker != NULL && !uuid_equal(&broker->directory.id, directory_id);
}

void metadata_give_up_directory(struct cluster_metadata *metadata, uint32_t broker_id,
                                const struct uuid *directory_id, bool may_return)
{
    if (uuid_is_zero(directory_id) || find_given_up(metadata, broker_id, directory_id) != NULL) {
        return;
    }
    if (metadata->given_up == NULL) {
        metadata->given_up = memory_allocate(METADATA_GIVEN_UP_MAX * sizeof metadata->given_up[0]);
    }
    if (metadata->given_up_count == METADATA_GIVEN_UP_MAX) {
        metadata->given_up_count--;
        memmove(&metadata->given_up[0], &metadata->given_up[1],
                metadata->given_up_count * sizeof metadata->given_up[0]);
    }
    metadata->given_up[metadata->given_up_count++] = (struct given_up_directory){
        .broker_id = broker_id, .directory_id = *directory_id, .may_return = may_return};
}

void metadata_replace_directory(struct cluster_metadata *metadata,
                                const struct cluster_broker *broker, const struct uuid *new_id)
{
    bool may_return =
        cluster_feature_level(metadata, CLUSTER_FEATURE_FLOTILLA) >= CLUSTER_LEVEL_SAFE_DEFAULTS;
    metadata_give_up_directory(metadata, broker->id, &broker->directory.id, may_return);
    /* A directory with an earlier id of the new one is an older copy of it. */
    for (size_t i = 0; i < metadata->given_up_count; i++) {
        struct given_up_directory *given_up = &metadata->given_up[i];
        if (memcmp(given_up->directory_id.bytes, new_id->bytes, LINEAGE_BYTES) == 0) {
            given_up->may_return = false;
        }
    }
}

void metadata_forbid_returns(struct cluster_metadata *metadata, uint32_t broker_id)
{
    for (size_t i = 0; i < metadata->given_up_count; i++) {
        if (broker_id == 0 || metadata->given_up[i].broker_id == broker_id) {
            metadata->given_up[i].may_return = false;
        }
    }
}
