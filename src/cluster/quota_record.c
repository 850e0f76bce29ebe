/* SPDX-License-Identifier: Apache-2.0
 *
 * quota_record.c -- applies and writes the records that change quotas.
 *
 * Locality: the shard that owns the copy.
 */
#include "cluster/metadata.h"
#include "cluster/record.h"

#include <math.h>

int32_t quota_entity_to_record(const struct cluster_entity *entity,
                               struct quotas_changed_record_part parts[CLUSTER_ENTITY_TYPES])
{
    int32_t count = 0;
    for (size_t type = 0; type < CLUSTER_ENTITY_TYPES; type++) {
        if (entity->has[type]) {
            parts[count++] = (struct quotas_changed_record_part){(int8_t)type, entity->names[type]};
        }
    }
    return count;
}

/* Returns false when the entity is invalid. */
static bool entity_from_record(struct cluster_entity *entity,
                               const struct quotas_changed_record_change *change)
{
    *entity = (struct cluster_entity){0};
    for (int32_t i = 0; i < change->parts_count; i++) {
        uint8_t type = (uint8_t)change->parts[i].type;
        if (type >= CLUSTER_ENTITY_TYPES || entity->has[type]) {
            return false;
        }
        entity->has[type] = true;
        entity->names[type] = change->parts[i].name;
    }
    return quota_entity_error(entity) == NULL;
}

void quotas_write_record(struct wire_writer *writer, const struct quotas_changed_record *record)
{
    cluster_record_begin(writer, CLUSTER_RECORD_QUOTAS_CHANGED);
    quotas_changed_record_encode(record, CLUSTER_RECORD_VERSION, writer);
}

/* Adds the most by which the change lets the table grow.  Returns false when the change is invalid.
 */
static bool check_change(const struct quota_table *table,
                         const struct quotas_changed_record_change *change, size_t *count,
                         size_t *text_bytes)
{
    struct cluster_entity entity;
    bool sets = false;
    if (!entity_from_record(&entity, change)) {
        return false;
    }
    for (int32_t i = 0; i < change->settings_count; i++) {
        double value = change->settings[i].value;
        if (quota_key_error(&entity, change->settings[i].key) != NULL || !isfinite(value) ||
            value < 0) {
            return false;
        }
        sets = sets || value > 0;
    }
    if (sets) {
        *count += quota_table_find(table, &entity) == NULL ? 1 : 0;
        /* Known entities count too, because an address may return in a longer spelling. */
        *text_bytes += quota_entity_text_bytes(&entity);
    }
    return true;
}

bool quotas_apply(struct cluster_metadata *metadata, struct wire_cursor *cursor, int16_t version,
                  struct cluster_change *change)
{
    struct quota_table *table = &metadata->quotas;
    struct quotas_changed_record record;
    size_t count = table->entries.count;
    size_t text_bytes = table->text_bytes;
    if (!quotas_changed_record_decode(&record, version, cursor)) {
        return false;
    }
    for (int32_t i = 0; i < record.changes_count; i++) {
        if (!check_change(table, &record.changes[i], &count, &text_bytes)) {
            return false;
        }
    }
    if (count > CLUSTER_QUOTAS_MAX || text_bytes > CLUSTER_NAMES_BYTES_MAX) {
        change->error = WIRE_ERROR_POLICY_VIOLATION;
        return true;
    }
    for (int32_t i = 0; i < record.changes_count; i++) {
        struct cluster_entity entity;
        (void)entity_from_record(&entity, &record.changes[i]);
        for (int32_t j = 0; j < record.changes[i].settings_count; j++) {
            const struct quotas_changed_record_setting *setting = &record.changes[i].settings[j];
            quota_table_set(table, &entity, (enum cluster_quota_key)setting->key, setting->value);
        }
    }
    return true;
}

size_t quotas_write_snapshot(struct wire_writer *writer, const struct cluster_metadata *metadata)
{
    const struct cluster_quota *quota = NULL;
    while ((quota = cluster_quota_next(metadata, quota)) != NULL) {
        struct quotas_changed_record_part parts[CLUSTER_ENTITY_TYPES];
        struct quotas_changed_record_setting settings[CLUSTER_QUOTA_KEYS];
        struct quotas_changed_record_change change = {.parts = parts, .settings = settings};
        change.parts_count = quota_entity_to_record(&quota->entity, parts);
        for (size_t key = 0; key < CLUSTER_QUOTA_KEYS; key++) {
            if (quota->values[key] > 0) {
                settings[change.settings_count++] =
                    (struct quotas_changed_record_setting){(int8_t)key, quota->values[key]};
            }
        }
        size_t position = cluster_record_frame_begin(writer);
        quotas_write_record(
            writer, &(struct quotas_changed_record){.changes = &change, .changes_count = 1});
        cluster_record_frame_end(writer, position);
    }
    return cluster_quota_count(metadata);
}
