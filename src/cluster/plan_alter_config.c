/* SPDX-License-Identifier: Apache-2.0
 *
 * plan_alter_config.c -- checks alterations of a topic's or a broker's configs and writes the
 * record with the values they come to.
 *
 * Alterations are carried out on a copy of the configs; the record holds what differs.
 *
 * Locality: the shard that owns the copy.
 */
#include "cluster/dynamic_config.h"
#include "cluster/metadata.h"
#include "cluster/plan.h"
#include "cluster/record.h"

#include "base/assert.h"
#include "base/memory.h"
#include "wire/broker_config_changed.h"
#include "wire/topic_config_changed.h"

#include <string.h>

/* ---- Lists: texts with commas ---- */

static bool next_element(const char **rest, size_t *element_length, const char **element)
{
    if (*rest == NULL) {
        return false;
    }
    const char *comma = strchr(*rest, ',');
    *element = *rest;
    *element_length = comma == NULL ? strlen(*rest) : (size_t)(comma - *rest);
    *rest = comma == NULL ? NULL : comma + 1;
    return true;
}

/* Appends the elements of from that are not in except.  list has room for both texts and a comma.
 */
static void add_elements(char *list, const char *from, const char *except)
{
    const char *element;
    size_t length;
    size_t end = strlen(list);
    struct map excepted;
    map_init(&excepted);
    while (next_element(&except, &length, &element)) {
        map_put_bytes(&excepted, element, length, list);
    }
    while (next_element(&from, &length, &element)) {
        if (length > 0 && map_get_bytes(&excepted, element, length) == NULL) {
            if (end > 0) {
                list[end++] = ',';
            }
            memcpy(&list[end], element, length);
            end += length;
            list[end] = '\0';
        }
    }
    map_free(&excepted);
}

/* present with operand's elements added or taken away, in new memory. */
static char *combine_lists(const struct topic_config_row *row, const char *present,
                           const struct topic_config_entry *operand,
                           enum cluster_config_operation operation)
{
    char *operand_text = topic_config_trimmed(row, operand->value, (size_t)operand->value_length);
    char *combined = memory_allocate_zeroed(strlen(present) + strlen(operand_text) + 2);
    if (operation == CLUSTER_CONFIG_APPEND) {
        add_elements(combined, present, "");
        add_elements(combined, operand_text, present);
    } else {
        add_elements(combined, present, operand_text);
    }
    memory_free(operand_text);
    return combined;
}

/* ---- Alterations ---- */

/* Topics and brokers know a config under different names: the row of one, or NULL when refused. */
typedef const struct topic_config_row *(*find_row)(const struct topic_config_entry *entry,
                                                   struct cluster_problem *problem);

static const struct topic_config_row *find_broker_config(const struct topic_config_entry *entry,
                                                         struct cluster_problem *problem)
{
    char name[PLAN_QUOTE_BYTES];
    const struct topic_config_row *row =
        dynamic_config_find(entry->name, (size_t)entry->name_length);
    if (row == NULL) {
        plan_refuse(problem, WIRE_ERROR_INVALID_CONFIG,
                    "there is no broker config %s that can be changed while brokers run",
                    plan_quote(name, entry->name, (size_t)entry->name_length));
    }
    return row;
}

/* Sets the row to what it has with the operand's elements added or taken away. */
static bool set_combined(struct topic_config *config, const struct topic_config_row *row,
                         const struct cluster_config_alteration *alteration,
                         struct cluster_problem *problem)
{
    if (row->type != TOPIC_CONFIG_LIST) {
        plan_refuse(problem, WIRE_ERROR_INVALID_CONFIG,
                    "config %.*s is no list to append to or subtract from",
                    alteration->entry.name_length, alteration->entry.name);
        return false;
    }
    const char *present = topic_config_override_of(config, row);
    char *combined = combine_lists(row, present != NULL ? present : row->default_text,
                                   &alteration->entry, alteration->operation);
    struct topic_config_entry entry = {
        .name = alteration->entry.name,
        .name_length = alteration->entry.name_length,
        .value = combined,
        .value_length = (int32_t)strlen(combined),
    };
    bool good = plan_check_value(row, &entry, problem);
    if (good) {
        topic_config_set(config, row, combined, (size_t)entry.value_length);
    }
    memory_free(combined);
    return good;
}

static bool alter(struct topic_config *config, const struct topic_config_row *row,
                  const struct cluster_config_alteration *alteration,
                  struct cluster_problem *problem)
{
    const struct topic_config_entry *entry = &alteration->entry;
    if (alteration->operation == CLUSTER_CONFIG_DELETE) {
        topic_config_unset(config, row);
        return true;
    }
    if (entry->value_length < 0) {
        plan_refuse(problem, WIRE_ERROR_INVALID_REQUEST, "config %.*s has no value",
                    entry->name_length, entry->name);
        return false;
    }
    switch (alteration->operation) {
    case CLUSTER_CONFIG_SET:
        if (!plan_check_value(row, entry, problem)) {
            return false;
        }
        topic_config_set(config, row, entry->value, (size_t)entry->value_length);
        return true;
    case CLUSTER_CONFIG_APPEND:
    case CLUSTER_CONFIG_SUBTRACT:
        return plan_check_value(row, entry, problem) &&
               set_combined(config, row, alteration, problem);
    case CLUSTER_CONFIG_DELETE:
        break;
    }
    plan_refuse(problem, WIRE_ERROR_INVALID_REQUEST, "there is no config operation %d",
                (int)alteration->operation);
    return false;
}

/* Kafka takes it that a topic config which does not exist is to be unset: tools that restore a
 * topic's configs name those of the release that they come from. */
static bool unsets_nothing(find_row find, const struct cluster_config_alteration *alteration)
{
    struct cluster_problem ignored;
    return find == plan_find_config && alteration->operation == CLUSTER_CONFIG_DELETE &&
           find(&alteration->entry, &ignored) == NULL;
}

/* All of them, on configs that are dropped when one is refused. */
static bool alter_all(struct topic_config *config, find_row find,
                      const struct cluster_config_alteration *alterations, size_t count,
                      struct cluster_problem *problem)
{
    const struct topic_config_row *seen[TOPIC_CONFIG_ROWS_MAX]; /* none twice, so they fit */
    size_t seen_count = 0;
    for (size_t i = 0; i < count; i++) {
        if (unsets_nothing(find, &alterations[i])) {
            continue;
        }
        const struct topic_config_row *row = find(&alterations[i].entry, problem);
        if (row == NULL) {
            return false;
        }
        for (size_t j = 0; j < seen_count; j++) {
            if (seen[j] == row) {
                plan_refuse(problem, WIRE_ERROR_INVALID_REQUEST, "config %.*s is given twice",
                            alterations[i].entry.name_length, alterations[i].entry.name);
                return false;
            }
        }
        ensure(seen_count < TOPIC_CONFIG_ROWS_MAX);
        seen[seen_count++] = row;
        if (!alter(config, row, &alterations[i], problem)) {
            return false;
        }
    }
    return true;
}

/* ---- The records ---- */

static void write_topic_record(const struct cluster_topic *topic,
                               const struct topic_config *altered, struct wire_writer *writer)
{
    size_t rows = topic_config_row_count();
    struct topic_config_changed_record record = {
        .topic_id = topic->id,
        .changes = memory_allocate_zeroed(rows * sizeof record.changes[0]),
    };
    for (size_t i = 0; i < rows; i++) {
        const char *name = topic_config_row(i)->name;
        const char *after = topic_config_override(altered, name);
        if (plan_values_differ(topic_config_override(&topic->config, name), after)) {
            record.changes[record.changes_count].name = wire_string_from(name);
            record.changes[record.changes_count].value = wire_string_from(after);
            record.changes_count++;
        }
    }
    cluster_record_begin(writer, CLUSTER_RECORD_TOPIC_CONFIG_CHANGED);
    topic_config_changed_record_encode(&record, CLUSTER_RECORD_VERSION, writer);
    memory_free(record.changes);
}

/* Writes the configs that return to their defaults, then the overrides. */
static void write_broker_record(uint32_t broker_id, const struct topic_config *before,
                                const struct topic_config *altered, struct wire_writer *writer)
{
    struct broker_config_changed_record record = {
        .broker_id = broker_id,
        .changes =
            memory_allocate_zeroed((before->count + altered->count) * sizeof record.changes[0]),
    };
    for (size_t i = 0; i < before->count; i++) {
        const struct topic_config_row *row = before->overrides[i].row;
        if (topic_config_override_of(altered, row) == NULL) {
            record.changes[record.changes_count].name = wire_string_from(row->broker_name);
            record.changes[record.changes_count].value = wire_string_from(NULL);
            record.changes_count++;
        }
    }
    for (size_t i = 0; i < altered->count; i++) {
        const struct topic_config_row *row = altered->overrides[i].row;
        record.changes[record.changes_count].name = wire_string_from(row->broker_name);
        record.changes[record.changes_count].value = wire_string_from(altered->overrides[i].value);
        record.changes_count++;
    }
    cluster_record_begin(writer, CLUSTER_RECORD_BROKER_CONFIG_CHANGED);
    broker_config_changed_record_encode(&record, CLUSTER_RECORD_VERSION, writer);
    memory_free(record.changes);
}

/* ---- Replacing all configs ---- */

/* AlterConfigs resets every config that it does not name, and many of its users mean to change only
 * one.  Their tools know none of the configs that Kafka lacks, so these stay.  A reset would
 * promote a mirror topic, end schema validation, or strand the records of a delay topic. */
static void keep_extensions(const struct topic_config *before, struct topic_config *altered)
{
    for (size_t i = 0; i < before->count; i++) {
        const struct topic_config_override *override = &before->overrides[i];
        if (topic_config_traits_of(override->row).is_extension) {
            topic_config_set(altered, override->row, override->value, strlen(override->value));
        }
    }
}

static bool adds_policy(const struct topic_config *before, const struct topic_config *after,
                        const char *policy)
{
    return strstr(topic_config_text(after, "cleanup.policy"), policy) != NULL &&
           strstr(topic_config_text(before, "cleanup.policy"), policy) == NULL;
}

/* Returns true when the config's value in after lets the log delete records that before keeps. */
static bool keeps_less(const char *name, const struct topic_config *before,
                       const struct topic_config *after)
{
    static const char *const limits[] = {"retention.ms", "retention.bytes", "delete.retention.ms",
                                         "min.compaction.lag.ms"};
    for (size_t i = 0; i < sizeof limits / sizeof limits[0]; i++) {
        if (strcmp(name, limits[i]) == 0) {
            int64_t old_limit = topic_config_number(before, name); /* negative: no limit */
            int64_t new_limit = topic_config_number(after, name);
            return new_limit >= 0 && (old_limit < 0 || new_limit < old_limit);
        }
    }
    return strcmp(name, "cleanup.policy") == 0 &&
           (adds_policy(before, after, "delete") || adds_policy(before, after, "compact"));
}

/* Refuses a replacement that would delete records by the reset of a config that it does not name.
 * Consumes the defaults to which the configs return. */
static bool check_resets(const struct topic_config *before, const struct topic_config *altered,
                         struct topic_config defaults, bool is_of_topic,
                         struct cluster_problem *problem)
{
    bool is_safe = true;
    for (size_t i = 0; is_safe && i < before->count; i++) {
        const struct topic_config_row *row = before->overrides[i].row;
        is_safe = topic_config_override_of(altered, row) != NULL ||
                  !keeps_less(row->name, before, &defaults);
        if (!is_safe) {
            plan_refuse(problem, WIRE_ERROR_INVALID_CONFIG,
                        "AlterConfigs would reset %s to %s, which deletes records: name that "
                        "config too, or use IncrementalAlterConfigs",
                        is_of_topic ? row->name : row->broker_name,
                        topic_config_text(&defaults, row->name));
        }
    }
    topic_config_clear(&defaults);
    return is_safe;
}

/* A topic that stops taking dead letters loses its unlimited defaults (topic_rules_own_default()).
 * They become its own configs, or retention would delete the letters that it holds. */
static void keep_own_defaults(const struct topic_config *before, struct topic_config *altered)
{
    for (size_t i = 0; i < topic_config_row_count(); i++) {
        const struct topic_config_row *row = topic_config_row(i);
        const char *value = topic_rules_own_default(before, row);
        if (value != NULL && topic_rules_own_default(altered, row) == NULL &&
            topic_config_override_of(before, row) == NULL &&
            topic_config_override_of(altered, row) == NULL) {
            topic_config_set(altered, row, value, strlen(value));
        }
    }
}

/* Returns a copy of the values that a broker's configs override; broker_id 0: those of all. */
static struct topic_config defaults_below(const struct cluster_metadata *metadata,
                                          uint32_t broker_id)
{
    struct topic_config defaults;
    topic_config_copy(&defaults, &metadata->owner.defaults);
    if (broker_id != 0) {
        topic_config_add(&defaults, cluster_broker_config(metadata, 0));
    }
    return defaults;
}

/* ---- The plans ---- */

void cluster_plan_alter_topic_config(const struct cluster_metadata *metadata, const struct uuid *id,
                                     const struct cluster_config_alteration *alterations,
                                     size_t alteration_count, bool replace,
                                     struct wire_writer *record, struct cluster_problem *problem)
{
    const struct cluster_topic *topic = cluster_topic_find_id(metadata, id);
    if (topic == NULL) {
        plan_refuse(problem, WIRE_ERROR_UNKNOWN_TOPIC_ID, "there is no topic with this id");
        return;
    }
    struct topic_config altered = {0};
    if (replace) {
        keep_extensions(&topic->config, &altered);
    } else {
        topic_config_copy(&altered, &topic->config);
    }
    bool is_valid = alter_all(&altered, plan_find_config, alterations, alteration_count, problem);
    keep_own_defaults(&topic->config, &altered);
    if (is_valid &&
        (!replace ||
         check_resets(&topic->config, &altered, cluster_topic_defaults(metadata), true, problem)) &&
        plan_check_topic_rules(metadata, wire_string_from(topic->name), &altered, problem)) {
        write_topic_record(topic, &altered, record);
        plan_accept(problem);
    }
    topic_config_clear(&altered);
}

void cluster_plan_alter_broker_config(const struct cluster_metadata *metadata, uint32_t broker_id,
                                      const struct cluster_config_alteration *alterations,
                                      size_t alteration_count, bool replace,
                                      struct wire_writer *record, struct cluster_problem *problem)
{
    if (broker_id != 0 && cluster_broker_find(metadata, broker_id) == NULL) {
        plan_refuse(problem, WIRE_ERROR_BROKER_ID_NOT_REGISTERED, "no broker %u is registered",
                    broker_id);
        return;
    }
    const struct topic_config *before = cluster_broker_config(metadata, broker_id);
    struct topic_config altered = {0};
    if (!replace) {
        topic_config_copy(&altered, before);
    }
    if (alter_all(&altered, find_broker_config, alterations, alteration_count, problem) &&
        (!replace ||
         check_resets(before, &altered, defaults_below(metadata, broker_id), false, problem)) &&
        plan_check_defaults(metadata, &altered, problem)) {
        write_broker_record(broker_id, before, &altered, record);
        plan_accept(problem);
    }
    topic_config_clear(&altered);
}
