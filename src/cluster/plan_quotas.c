/* SPDX-License-Identifier: Apache-2.0
 *
 * plan_quotas.c -- serves DescribeClientQuotas and plans AlterClientQuotas.
 *
 * The quotas of one entity change together or not at all.
 *
 * Locality: the shard that owns the copy.
 */
#include "cluster/metadata.h"
#include "cluster/plan.h"
#include "cluster/security_plan_steps.h"

#include <math.h>
#include <stdio.h>

#define FRACTION_MAX 1e-6 /* of a whole number, as in Kafka */
#define ENTITY_TEXT_BYTES ((size_t)CLUSTER_ENTITY_TYPES * (PLAN_QUOTE_BYTES + 16))

/* The numbers are those of the protocol. */
enum match_type { MATCH_EXACT, MATCH_DEFAULT, MATCH_SPECIFIED };

struct filter {
    struct cluster_entity entity;
    bool takes_any_name[CLUSTER_ENTITY_TYPES];
    bool is_strict; /* an entity may have no further parts */
};

/* Kafka's order in responses.  The protocol promises none, but libraries hand out these lists. */
static const enum cluster_entity_type listed_types[] = {CLUSTER_ENTITY_CLIENT_ID,
                                                        CLUSTER_ENTITY_USER, CLUSTER_ENTITY_IP};
static const enum cluster_quota_key listed_keys[] = {
    CLUSTER_QUOTA_CONSUMER_BYTE_RATE,       CLUSTER_QUOTA_CONTROLLER_MUTATION_RATE,
    CLUSTER_QUOTA_REQUEST_PERCENTAGE,       CLUSTER_QUOTA_PRODUCER_BYTE_RATE,
    CLUSTER_QUOTA_CONNECTION_CREATION_RATE,
};
_Static_assert(sizeof listed_keys / sizeof listed_keys[0] == CLUSTER_QUOTA_KEYS,
               "every key is told");

static const char unknown_type[] = "The entity types are user, client-id and ip.";
static const char type_twice[] = "An entity type occurs more than once.";

/* Returns CLUSTER_ENTITY_TYPES for an unknown name. */
static enum cluster_entity_type find_type(struct wire_string name)
{
    enum cluster_entity_type type = CLUSTER_ENTITY_USER;
    while (type < CLUSTER_ENTITY_TYPES &&
           !wire_string_equal(name, cluster_entity_type_name(type))) {
        type++;
    }
    return type;
}

/* Returns CLUSTER_QUOTA_KEYS for an unknown name. */
static enum cluster_quota_key find_key(struct wire_string name)
{
    enum cluster_quota_key key = CLUSTER_QUOTA_PRODUCER_BYTE_RATE;
    while (key < CLUSTER_QUOTA_KEYS && !wire_string_equal(name, cluster_quota_key_name(key))) {
        key++;
    }
    return key;
}

/* ---- Describing ---- */

static struct security_outcome read_filter(const struct security_plan *plan,
                                           const struct describe_client_quotas_request *request,
                                           struct filter *filter)
{
    bool *has = filter->entity.has;
    for (int32_t i = 0; i < request->components_count && !security_plan_is_refused(plan); i++) {
        const struct describe_client_quotas_request_component_data *requested =
            &request->components[i];
        enum cluster_entity_type type = find_type(requested->entity_type);
        if (requested->entity_type.length == 0) {
            return security_plan_judge(plan, unknown_type);
        }
        if (type == CLUSTER_ENTITY_TYPES) {
            return (struct security_outcome){WIRE_ERROR_UNSUPPORTED_VERSION, unknown_type};
        }
        if (has[type]) {
            return security_plan_judge(plan, type_twice);
        }
        if (requested->match_type < MATCH_EXACT || requested->match_type > MATCH_SPECIFIED ||
            (requested->match_type == MATCH_EXACT) != (requested->match.length >= 0)) {
            return security_plan_judge(plan, "Match type 0 needs a name; 1 and 2 take none.");
        }
        has[type] = true;
        filter->entity.names[type] = requested->match;
        filter->takes_any_name[type] = requested->match_type == MATCH_SPECIFIED;
    }
    bool is_mixed =
        has[CLUSTER_ENTITY_IP] && (has[CLUSTER_ENTITY_USER] || has[CLUSTER_ENTITY_CLIENT_ID]);
    return security_plan_judge(plan, is_mixed ? "An ip cannot go with a user or client id." : NULL);
}

static bool is_same_address(struct wire_string left_text, struct wire_string right_text)
{
    struct cluster_address left;
    struct cluster_address right;
    return cluster_address_parse(&left, left_text) && cluster_address_parse(&right, right_text) &&
           memcmp(&left, &right, sizeof left) == 0;
}

static bool part_matches(const struct filter *filter, const struct cluster_entity *entity,
                         enum cluster_entity_type type)
{
    struct wire_string wanted = filter->entity.names[type];
    if (!filter->entity.has[type]) {
        return !filter->is_strict || !entity->has[type];
    }
    return entity->has[type] &&
           (filter->takes_any_name[type] || wire_string_same(wanted, entity->names[type]) ||
            (type == CLUSTER_ENTITY_IP && is_same_address(wanted, entity->names[type])));
}

static const struct cluster_quota *next_match(const struct security_plan *plan,
                                              const struct filter *filter,
                                              const struct cluster_quota *quota)
{
    do {
        quota = cluster_quota_next(plan->metadata, quota);
    } while (quota != NULL && !(part_matches(filter, &quota->entity, CLUSTER_ENTITY_USER) &&
                                part_matches(filter, &quota->entity, CLUSTER_ENTITY_CLIENT_ID) &&
                                part_matches(filter, &quota->entity, CLUSTER_ENTITY_IP)));
    return quota;
}

static void describe_quota(struct security_plan *plan, const struct cluster_quota *quota,
                           struct describe_client_quotas_response_entry_data *entry)
{
    entry->entity = security_plan_array(plan, CLUSTER_ENTITY_TYPES, sizeof *entry->entity);
    entry->values = security_plan_array(plan, CLUSTER_QUOTA_KEYS, sizeof *entry->values);
    for (size_t i = 0; i < CLUSTER_ENTITY_TYPES; i++) {
        enum cluster_entity_type type = listed_types[i];
        if (quota->entity.has[type]) {
            entry->entity[entry->entity_count].entity_type =
                wire_string_from(cluster_entity_type_name(type));
            entry->entity[entry->entity_count++].entity_name = quota->entity.names[type];
        }
    }
    for (size_t i = 0; i < CLUSTER_QUOTA_KEYS; i++) {
        enum cluster_quota_key key = listed_keys[i];
        if (quota->values[key] > 0) {
            entry->values[entry->values_count].key = wire_string_from(cluster_quota_key_name(key));
            entry->values[entry->values_count++].value = quota->values[key];
        }
    }
}

void cluster_describe_quotas(struct security_plan *plan,
                             const struct describe_client_quotas_request *request,
                             struct describe_client_quotas_response *response)
{
    struct filter filter = {.is_strict = request->strict};
    const struct cluster_quota *quota = NULL;
    size_t count = 0;
    describe_client_quotas_response_init(response);
    security_plan_set_result(response, read_filter(plan, request, &filter));
    if (response->error_code != WIRE_ERROR_NONE) {
        response->entries_count = -1;
        return;
    }
    while ((quota = next_match(plan, &filter, quota)) != NULL) {
        count++;
    }
    response->entries = security_plan_array(plan, count, sizeof *response->entries);
    while ((quota = next_match(plan, &filter, quota)) != NULL) {
        describe_quota(plan, quota, &response->entries[response->entries_count++]);
    }
}

/* ---- Altering; a returned text says why an entry is invalid ---- */

static const char *read_entity(const struct alter_client_quotas_request_entry_data *requested,
                               struct cluster_entity *entity)
{
    *entity = (struct cluster_entity){0};
    for (int32_t i = 0; i < requested->entity_count; i++) {
        enum cluster_entity_type type = find_type(requested->entity[i].entity_type);
        if (type == CLUSTER_ENTITY_TYPES) {
            return unknown_type;
        }
        if (entity->has[type]) {
            return type_twice;
        }
        entity->has[type] = true;
        entity->names[type] = requested->entity[i].entity_name;
    }
    return quota_entity_error(entity);
}

static const char *value_error(enum cluster_quota_key key, double value)
{
    if (!isfinite(value) || value <= 0) {
        return "A quota is a finite number above 0.";
    }
    if (key == CLUSTER_QUOTA_REQUEST_PERCENTAGE || key == CLUSTER_QUOTA_CONTROLLER_MUTATION_RATE) {
        return NULL;
    }
    if (value > (key == CLUSTER_QUOTA_CONNECTION_CREATION_RATE ? INT32_MAX : (double)INT64_MAX)) {
        return "The quota is too large.";
    }
    bool is_whole = value >= 1 && value - (double)(uint64_t)value <= FRACTION_MAX;
    return is_whole ? NULL : "A rate of bytes or connections is a whole number.";
}

static const char *read_settings(const struct alter_client_quotas_request_entry_data *requested,
                                 const struct cluster_entity *entity,
                                 struct quotas_changed_record_change *change)
{
    bool is_named[CLUSTER_QUOTA_KEYS] = {false};
    for (int32_t i = 0; i < requested->ops_count; i++) {
        const struct alter_client_quotas_request_op_data *operation = &requested->ops[i];
        enum cluster_quota_key key = find_key(operation->key);
        const char *reason = quota_key_error(entity, key);
        if (operation->remove && reason != NULL) {
            continue; /* such a quota is absent, as the client wants */
        }
        if (!operation->remove && reason == NULL) {
            reason = value_error(key, operation->value);
        }
        if (reason != NULL) {
            return reason;
        }
        if (is_named[key]) {
            return "A quota occurs more than once for the entity.";
        }
        is_named[key] = true;
        change->settings[change->settings_count].key = (int8_t)key;
        change->settings[change->settings_count++].value = operation->remove ? 0 : operation->value;
    }
    return NULL;
}

static void note_change(struct security_plan *plan,
                        const struct quotas_changed_record_change *change)
{
    char entity[ENTITY_TEXT_BYTES] = "";
    for (int32_t i = 0; i < change->parts_count; i++) {
        char quoted[PLAN_QUOTE_BYTES];
        struct wire_string name = change->parts[i].name;
        size_t length = strlen(entity);
        snprintf(&entity[length], sizeof entity - length, " %s %s",
                 cluster_entity_type_name(change->parts[i].type),
                 name.length < 0 ? "<default>"
                                 : plan_quote(quoted, name.data, wire_string_bytes(name)));
    }
    for (int32_t i = 0; i < change->settings_count; i++) {
        const char *key = cluster_quota_key_name(change->settings[i].key);
        if (change->settings[i].value > 0) {
            security_plan_note(plan, "set the quota %s of%s to %.15g", key, entity,
                               change->settings[i].value);
        } else {
            security_plan_note(plan, "removed the quota %s of%s", key, entity);
        }
    }
}

/* Fills a table whose first value of each entity tells how often the request names the entity. */
static void count_mentions(const struct alter_client_quotas_request *request,
                           struct quota_table *mentions)
{
    for (int32_t i = 0; i < request->entries_count; i++) {
        struct cluster_entity entity;
        if (read_entity(&request->entries[i], &entity) == NULL) {
            const struct cluster_quota *known = quota_table_find(mentions, &entity);
            quota_table_set(mentions, &entity, 0, known == NULL ? 1 : known->values[0] + 1);
        }
    }
}

static const char *plan_entry(struct security_plan *plan, const struct quota_table *mentions,
                              const struct alter_client_quotas_request_entry_data *requested,
                              struct quotas_changed_record_change *change)
{
    struct cluster_entity entity;
    const char *reason = read_entity(requested, &entity);
    if (reason != NULL) {
        return reason;
    }
    if (quota_table_find(mentions, &entity)->values[0] > 1) {
        return "The request names the entity more than once.";
    }
    change->parts = security_plan_array(plan, CLUSTER_ENTITY_TYPES, sizeof *change->parts);
    change->parts_count = quota_entity_to_record(&entity, change->parts);
    change->settings = security_plan_array(plan, CLUSTER_QUOTA_KEYS, sizeof *change->settings);
    return read_settings(requested, &entity, change);
}

static void plan_entries(struct security_plan *plan,
                         const struct alter_client_quotas_request *request,
                         struct alter_client_quotas_response *response)
{
    struct quota_table mentions;
    struct quotas_changed_record record = {0};
    record.changes = security_plan_array(plan, request->entries_count, sizeof *record.changes);
    quota_table_init(&mentions);
    count_mentions(request, &mentions);
    for (int32_t i = 0; i < request->entries_count; i++) {
        struct quotas_changed_record_change change = {0};
        const char *reason = plan_entry(plan, &mentions, &request->entries[i], &change);
        security_plan_set_result(&response->entries[i], security_plan_judge(plan, reason));
        if (reason == NULL && change.settings_count > 0 && !request->validate_only) {
            record.changes[record.changes_count++] = change;
            note_change(plan, &change);
        }
    }
    ordered_set_clear(&mentions.entries);
    if (record.changes_count > 0) {
        quotas_write_record(&plan->record, &record);
    }
}

/* Repeats the parts of the entity, valid or not, with the client id first. */
static void repeat_entity(struct security_plan *plan,
                          const struct alter_client_quotas_request_entry_data *requested,
                          struct alter_client_quotas_response_entry_data *entry)
{
    entry->entity = security_plan_array(plan, requested->entity_count, sizeof *entry->entity);
    for (int pass = 0; pass < 2; pass++) {
        for (int32_t i = 0; i < requested->entity_count; i++) {
            const struct alter_client_quotas_request_entity_data *part = &requested->entity[i];
            if ((find_type(part->entity_type) == CLUSTER_ENTITY_CLIENT_ID) == (pass == 0)) {
                entry->entity[entry->entity_count].entity_type = part->entity_type;
                entry->entity[entry->entity_count++].entity_name = part->entity_name;
            }
        }
    }
}

void cluster_plan_alter_quotas(struct security_plan *plan,
                               const struct alter_client_quotas_request *request,
                               struct alter_client_quotas_response *response)
{
    security_plan_limit(plan, request->entries_count);
    alter_client_quotas_response_init(response);
    response->entries =
        security_plan_array(plan, request->entries_count, sizeof *response->entries);
    response->entries_count = request->entries_count;
    for (int32_t i = 0; i < request->entries_count; i++) {
        repeat_entity(plan, &request->entries[i], &response->entries[i]);
        security_plan_set_result(&response->entries[i], plan->refusal);
    }
    if (!security_plan_is_refused(plan)) {
        plan_entries(plan, request, response);
    }
}
