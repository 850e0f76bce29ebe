/* SPDX-License-Identifier: Apache-2.0
 *
 * group_config.c -- keeps the configs of groups, and reads and writes their record.
 */
#include "cluster/group_config.h"

#include "base/assert.h"
#include "base/memory.h"
#include "cluster/metadata.h"
#include "cluster/name.h"
#include "cluster/record.h"
#include "wire/group_config_changed.h"

#define VALUE_UNSET (-1) /* in records */

static const struct group_config unset;

struct entry {
    struct ordered_node node; /* first */
    struct group_config config;
    char bytes[]; /* of the group's id and its texts */
};

int32_t group_config_number(const struct group_config *config, enum group_config_key key,
                            const struct group_config_bounds *bounds)
{
    require((int)key < GROUP_CONFIG_FIRST_TEXT);
    const struct group_config_bound *bound = &bounds->of[key];
    if (!config->is_set[key]) {
        return bound->fallback;
    }
    int32_t number = config->numbers[key] > bound->min ? config->numbers[key] : bound->min;
    return number < bound->max ? number : bound->max;
}

struct wire_string group_config_text(const struct group_config *config, enum group_config_key key)
{
    require((int)key >= GROUP_CONFIG_FIRST_TEXT && key < GROUP_CONFIG_KEYS);
    return config->is_set[key] ? config->texts[key - GROUP_CONFIG_FIRST_TEXT]
                               : wire_string_from(group_config_rows[key].default_text);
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

int64_t cluster_latest_queue_start_ms(const struct cluster_metadata *metadata)
{
    return metadata->latest_queue_start_ms;
}

static bool is_empty(const struct group_config *config)
{
    return memcmp(config->is_set, unset.is_set, sizeof unset.is_set) == 0;
}

bool group_configs_can_add(const struct cluster_metadata *metadata,
                           const struct group_config *config)
{
    return metadata->group_configs.count < GROUP_CONFIG_GROUPS_MAX || is_empty(config) ||
           !is_empty(cluster_group_config(metadata, config->group_id));
}

static struct entry *entry_new(const struct group_config *config)
{
    enum { TEXTS = GROUP_CONFIG_KEYS - GROUP_CONFIG_FIRST_TEXT };
    size_t bytes = wire_string_bytes(config->group_id);
    for (size_t i = 0; i < TEXTS; i++) {
        bytes += wire_string_bytes(config->texts[i]);
    }
    struct entry *entry = memory_allocate_zeroed(sizeof *entry + bytes);
    char *space = entry->bytes;
    entry->config = *config;
    entry->config.group_id = name_copy(&space, config->group_id);
    for (size_t i = 0; i < TEXTS; i++) {
        entry->config.texts[i] = name_copy(&space, wire_string_or_empty(config->texts[i]));
    }
    return entry;
}

/* The config's texts may lie in the entry that it replaces. */
static void put(struct cluster_metadata *metadata, const struct group_config *config)
{
    int64_t start_ms = 0;
    if (group_config_offset_reset(config, &start_ms) == GROUP_OFFSET_RESET_BY_TIMESTAMP &&
        start_ms > metadata->latest_queue_start_ms) {
        metadata->latest_queue_start_ms = start_ms;
    }
    struct entry *entry = is_empty(config) ? NULL : entry_new(config);
    (void)ordered_set_remove(&metadata->group_configs, &config->group_id);
    if (entry != NULL) {
        ordered_set_add(&metadata->group_configs, &config->group_id, &entry->node);
    }
}

/* ---- The record ---- */

void group_config_write(struct wire_writer *writer, const struct group_config *config,
                        const bool is_named[GROUP_CONFIG_KEYS])
{
    struct group_config_changed_record_change changes[GROUP_CONFIG_KEYS];
    struct group_config_changed_record record = {.group_id = config->group_id, .changes = changes};
    int16_t version = CLUSTER_RECORD_GROUP_CONFIG_VERSION;
    for (enum group_config_key key = 0; key < GROUP_CONFIG_KEYS; key++) {
        if (!(is_named != NULL ? is_named : config->is_set)[key]) {
            continue;
        }
        struct group_config_changed_record_change *change = &changes[record.changes_count++];
        *change = (struct group_config_changed_record_change){
            wire_string_from(group_config_rows[key].name), VALUE_UNSET, wire_string_from("")};
        if (config->is_set[key] && (int)key < GROUP_CONFIG_FIRST_TEXT) {
            change->value = config->numbers[key];
        } else if (config->is_set[key]) {
            change->value = 0;
            change->text = group_config_text(config, key);
        }
    }
    cluster_record_begin_version(writer, CLUSTER_RECORD_GROUP_CONFIG_CHANGED, version);
    group_config_changed_record_encode(&record, version, writer);
}

static bool take_change(struct group_config *config,
                        const struct group_config_changed_record_change *change)
{
    enum group_config_key key = group_config_key_of(change->name);
    if (key == GROUP_CONFIG_KEYS || change->value < VALUE_UNSET) {
        return false;
    }
    config->is_set[key] = change->value != VALUE_UNSET;
    if ((int)key < GROUP_CONFIG_FIRST_TEXT) {
        config->numbers[key] = change->value;
        return true;
    }
    config->texts[key - GROUP_CONFIG_FIRST_TEXT] = change->text;
    return !config->is_set[key] || group_config_text_error(key, change->text) == NULL;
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
        if (!take_change(&config, &record.changes[i])) {
            return false;
        }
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
