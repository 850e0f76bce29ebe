/* SPDX-License-Identifier: Apache-2.0
 *
 * feature.c -- see feature.h.  Holds the table of features, and writes and applies their record.
 */
#include "cluster/feature.h"

#include "cluster/metadata.h"
#include "cluster/record.h"
#include "wire/features_raised.h"

/* Clients interpret the levels of Kafka's metadata.version, so our formats have their own name. */
const struct cluster_feature_row cluster_feature_table[CLUSTER_FEATURES] = {
    [CLUSTER_FEATURE_FLOTILLA] = {"flotilla.version", CLUSTER_LEVEL_FLOOR, CLUSTER_LEVEL_NEWEST},
    [CLUSTER_FEATURE_GROUP] = {"group.version", 0, CLUSTER_GROUP_CONSUMER_PROTOCOL},
    [CLUSTER_FEATURE_TRANSACTION] = {"transaction.version", 0, CLUSTER_TRANSACTIONS_V2},
    [CLUSTER_FEATURE_SHARE] = {"share.version", 0, CLUSTER_SHARE_DEAD_LETTERS},
    [CLUSTER_FEATURE_STREAMS] = {"streams.version", 0, CLUSTER_STREAMS_GROUPS},
};

enum cluster_feature cluster_feature_find(struct wire_string name)
{
    enum cluster_feature feature = 0;
    while (feature < CLUSTER_FEATURES &&
           !wire_string_equal(name, cluster_feature_table[feature].name)) {
        feature++;
    }
    return feature;
}

int16_t cluster_feature_level(const struct cluster_metadata *metadata, enum cluster_feature feature)
{
    if (metadata->raised_levels[feature] < cluster_feature_table[feature].level_min) {
        return cluster_feature_table[feature].level_min;
    }
    return metadata->raised_levels[feature];
}

int16_t cluster_feature_recorded_level(const struct cluster_metadata *metadata,
                                       enum cluster_feature feature)
{
    return metadata->raised_levels[feature];
}

bool cluster_group_predates_true_times(const struct cluster_metadata *metadata,
                                       uint64_t raft_group_id)
{
    return metadata->first_group_id_of_level_17 == 0 ||
           raft_group_id < metadata->first_group_id_of_level_17;
}

int64_t cluster_features_epoch(const struct cluster_metadata *metadata)
{
    int64_t sum = 0;
    for (enum cluster_feature feature = 0; feature < CLUSTER_FEATURES; feature++) {
        sum += metadata->raised_levels[feature];
    }
    return sum;
}

/* Leaves out the features with level 0, which another build may not know. */
static void write_record(const int16_t levels[CLUSTER_FEATURES],
                         uint64_t first_group_id_of_level_17, struct wire_writer *writer)
{
    struct features_raised_record_feature features[CLUSTER_FEATURES];
    struct features_raised_record record = {
        .features = features, .first_group_id_of_level17 = (int64_t)first_group_id_of_level_17};
    for (enum cluster_feature feature = 0; feature < CLUSTER_FEATURES; feature++) {
        if (levels[feature] > 0) {
            features[record.features_count++] = (struct features_raised_record_feature){
                .name = wire_string_from(cluster_feature_table[feature].name),
                .level = levels[feature],
            };
        }
    }
    int16_t version = first_group_id_of_level_17 > 0 ? CLUSTER_RECORD_FEATURES_SNAPSHOT_VERSION
                                                     : CLUSTER_RECORD_VERSION;
    cluster_record_begin_version(writer, CLUSTER_RECORD_FEATURES_RAISED, version);
    features_raised_record_encode(&record, version, writer);
}

bool cluster_features_write_raise(const struct cluster_metadata *metadata,
                                  const int16_t levels[CLUSTER_FEATURES],
                                  struct wire_writer *record)
{
    int16_t higher[CLUSTER_FEATURES] = {0};
    bool rises = false;
    for (enum cluster_feature feature = 0; feature < CLUSTER_FEATURES; feature++) {
        if (levels[feature] > metadata->raised_levels[feature]) {
            higher[feature] = levels[feature];
            rises = true;
        }
    }
    if (rises) {
        write_record(higher, 0, record);
    }
    return rises;
}

size_t features_write_snapshot(struct wire_writer *writer, const struct cluster_metadata *metadata)
{
    size_t position = cluster_record_frame_begin(writer);
    write_record(metadata->raised_levels, metadata->first_group_id_of_level_17, writer);
    cluster_record_frame_end(writer, position);
    return 1;
}

bool features_apply(struct cluster_metadata *metadata, struct wire_cursor *cursor, int16_t version,
                    struct cluster_change *change)
{
    struct features_raised_record record;
    (void)change;
    if (!features_raised_record_decode(&record, version, cursor)) {
        return false;
    }
    for (int32_t i = 0; i < record.features_count; i++) {
        enum cluster_feature feature = cluster_feature_find(record.features[i].name);
        if (feature == CLUSTER_FEATURES ||
            record.features[i].level > cluster_feature_table[feature].level_max) {
            return false;
        }
    }
    for (int32_t i = 0; i < record.features_count; i++) {
        enum cluster_feature feature = cluster_feature_find(record.features[i].name);
        if (record.features[i].level > metadata->raised_levels[feature]) {
            metadata->raised_levels[feature] = record.features[i].level;
        }
    }
    if (metadata->first_group_id_of_level_17 == 0 &&
        cluster_feature_level(metadata, CLUSTER_FEATURE_FLOTILLA) >= CLUSTER_LEVEL_SAFE_DEFAULTS) {
        metadata->first_group_id_of_level_17 = record.first_group_id_of_level17 > 0
                                                   ? (uint64_t)record.first_group_id_of_level17
                                                   : metadata->next_group_id;
    }
    return true;
}
