/* SPDX-License-Identifier: Apache-2.0
 *
 * group_config.c -- keeps the configs of consumer groups, and reads and writes their record.
 */
#include "cluster/group_config.h"

#include "base/memory.h"
#include "cluster/metadata.h"
#include "cluster/name.h"
#include "cluster/record.h"
#include "wire/group_config_changed.h"

const struct topic_config_row group_config_rows[GROUP_CONFIG_KEYS] = {
    {"consumer.assignment.interval.ms", "group.consumer.assignment.interval.ms", TOPIC_CONFIG_INT,
     "1000", 0, INT32_MAX, "", true, "Least time between two assignments of the group."},
    {"consumer.heartbeat.interval.ms", "group.consumer.heartbeat.interval.ms", TOPIC_CONFIG_INT,
     "5000", 1, INT32_MAX, "", true, "Time between the heartbeats of a member."},
    {"consumer.session.timeout.ms", "group.consumer.session.timeout.ms", TOPIC_CONFIG_INT, "45000",
     1, INT32_MAX, "", true, "Time without a heartbeat after which a member loses its partitions."},
};

static const struct group_config unset = {
    .values_ms = {GROUP_CONFIG_UNSET, GROUP_CONFIG_UNSET, GROUP_CONFIG_UNSET}};

struct entry {
    struct ordered_node node; /* first */
    struct group_config config;
    char group_id[];
};

enum group_config_key group_config_key_of(struct wire_string name)
{
    enum group_config_key key = 0;
    while (key < GROUP_CONFIG_KEYS && !wire_string_equal(name, group_config_rows[key].name)) {
        key++;
    }
    return key;
}

int32_t group_config_value_ms(const struct group_config *config, enum group_config_key key,
                              const struct group_config_bounds *bounds)
{
    const struct group_config_bound *bound = &bounds->of[key];
    int32_t value_ms = config->values_ms[key];
    if (value_ms == GROUP_CONFIG_UNSET) {
        return bound->default_ms;
    }
    value_ms = value_ms > bound->min_ms ? value_ms : bound->min_ms;
    return value_ms < bound->max_ms ? value_ms : bound->max_ms;
}

/* ---- The table ---- */

static const struct group_config *config_of(const struct ordered_node *node)
{
    return &((const struct entry *)node)->config;
}

static int compare(const void *key, const struct ordered_node *node)
{
    return wire_string_compare(*(const struct wire_string *)key, config_of(node)->group_id);
}

void group_configs_init(struct cluster_metadata *metadata)
{
    ordered_set_init(&metadata->group_configs, compare);
}

const struct group_config *cluster_group_config(const struct cluster_metadata *metadata,
                                                struct wire_string group_id)
{
    const struct ordered_node *node = ordered_set_find(&metadata->group_configs, &group_id);
    return node != NULL ? config_of(node) : &unset;
}

const struct group_config *cluster_group_config_next(const struct cluster_metadata *metadata,
                                                     const struct group_config *config)
{
    const struct ordered_node *node =
        config != NULL ? &container_of(config, const struct entry, config)->node : NULL;
    node = ordered_set_next(&metadata->group_configs, node);
    return node != NULL ? config_of(node) : NULL;
}

size_t cluster_group_config_count(const struct cluster_metadata *metadata)
{
    return metadata->group_configs.count;
}

static bool is_empty(const struct group_config *config)
{
    return memcmp(config->values_ms, unset.values_ms, sizeof unset.values_ms) == 0;
}

bool group_configs_can_add(const struct cluster_metadata *metadata,
                           const struct group_config *config)
{
    return metadata->group_configs.count < GROUP_CONFIG_GROUPS_MAX || is_empty(config) ||
           !is_empty(cluster_group_config(metadata, config->group_id));
}

static void put(struct cluster_metadata *metadata, const struct group_config *config)
{
    (void)ordered_set_remove(&metadata->group_configs, &config->group_id);
    if (!is_empty(config)) {
        struct entry *entry =
            memory_allocate_zeroed(sizeof *entry + wire_string_bytes(config->group_id));
        char *space = entry->group_id;
        entry->config = *config;
        entry->config.group_id = name_copy(&space, config->group_id);
        ordered_set_add(&metadata->group_configs, &config->group_id, &entry->node);
    }
}

/* ---- The record ---- */

void group_config_write(struct wire_writer *writer, const struct group_config *config,
                        const bool is_named[GROUP_CONFIG_KEYS])
{
    struct group_config_changed_record_change changes[GROUP_CONFIG_KEYS];
    struct group_config_changed_record record = {.group_id = config->group_id, .changes = changes};
    for (enum group_config_key key = 0; key < GROUP_CONFIG_KEYS; key++) {
        if (is_named != NULL ? is_named[key] : config->values_ms[key] != GROUP_CONFIG_UNSET) {
            changes[record.changes_count++] = (struct group_config_changed_record_change){
                wire_string_from(group_config_rows[key].name), config->values_ms[key]};
        }
    }
    cluster_record_begin(writer, CLUSTER_RECORD_GROUP_CONFIG_CHANGED);
    group_config_changed_record_encode(&record, CLUSTER_RECORD_VERSION, writer);
}

bool group_configs_apply(struct cluster_metadata *metadata, struct wire_cursor *cursor,
                         int16_t version, struct cluster_change *change)
{
    struct group_config_changed_record record;
    if (!group_config_changed_record_decode(&record, version, cursor) ||
        record.group_id.length < 1 || record.group_id.length > GROUP_CONFIG_ID_BYTES_MAX) {
        return false;
    }
    struct group_config config = *cluster_group_config(metadata, record.group_id);
    config.group_id = record.group_id;
    for (int32_t i = 0; i < record.changes_count; i++) {
        enum group_config_key key = group_config_key_of(record.changes[i].name);
        if (key == GROUP_CONFIG_KEYS || record.changes[i].value < GROUP_CONFIG_UNSET) {
            return false;
        }
        config.values_ms[key] = record.changes[i].value;
    }
    if (group_configs_can_add(metadata, &config)) {
        put(metadata, &config);
    } else {
        change->error = WIRE_ERROR_POLICY_VIOLATION;
    }
    return true;
}

size_t group_configs_write_snapshot(struct wire_writer *writer,
                                    const struct cluster_metadata *metadata)
{
    const struct group_config *config = NULL;
    while ((config = cluster_group_config_next(metadata, config)) != NULL) {
        size_t position = cluster_record_frame_begin(writer);
        group_config_write(writer, config, NULL);
        cluster_record_frame_end(writer, position);
    }
    return metadata->group_configs.count;
}
