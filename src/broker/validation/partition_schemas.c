/* SPDX-License-Identifier: Apache-2.0
 *
 * partition_schemas.c -- see partition_schemas.h.
 */
#include "broker/validation/partition_schemas.h"

#include "base/trace.h"
#include "broker/partition/partition_state.h"
#include "broker/state/broker_shard.h"
#include "broker/validation/subject_cache.h"
#include "wire/produce.h"

#include <string.h>

#define RECORD_ERRORS_MAX 1000 /* keeps a response smaller than its request */

typedef struct produce_response_batch_index_and_error_message record_error;

/* The keys or the values of a batch need the ids of this topic's subject. */
struct schema_demand {
    const struct schema_demand *next;
    const char *topic;
    enum wire_record_part part;
    bool is_of_target; /* the batch is for a delay topic that forwards to this topic */
};

bool schema_check_init(struct schema_check *check, const struct cluster_metadata *metadata,
                       const struct cluster_topic *topic, struct arena *arena)
{
    struct cluster_delay_walk walk = {.topic = topic};
    const struct schema_demand **end = &check->demands;
    *check = (struct schema_check){0};
    do {
        const struct topic_rules *rules = &walk.topic->rules;
        for (enum wire_record_part part = 0; part < WIRE_RECORD_PARTS; part++) {
            if (!(part == WIRE_RECORD_KEY ? rules->validates_keys : rules->validates_values)) {
                continue;
            }
            struct schema_demand *demand = arena_allocate_array(arena, 1, sizeof *demand);
            const char *name = arena_copy_text(arena, walk.topic->name);
            if (demand == NULL || name == NULL) {
                return false;
            }
            *demand = (struct schema_demand){NULL, name, part, walk.topic != topic};
            *end = demand;
            end = &demand->next;
            check->ids[part].is_wanted = true;
        }
    } while (cluster_delay_walk_next(metadata, &walk) && walk.topic != NULL);
    return true;
}

static struct subject_wait *wait_of(const struct partition *partition)
{
    return partition_attached(partition, &validation_feature);
}

/* Returns what is wrong with the key or value, or NULL. */
static const char *fault_of(struct broker_shard *shard, const struct wire_record *record,
                            const struct schema_demand *demand)
{
    struct wire_schema_id id;
    bool is_key = demand->part == WIRE_RECORD_KEY;
    if (wire_record_part(record, demand->part).length < 0) {
        return NULL;
    }
    if (!wire_record_schema_id(record, demand->part, &id)) {
        return is_key ? "The key has no schema id." : "The value has no schema id.";
    }
    if (subject_has(subject_of(shard, demand->topic, demand->part), &id)) {
        return NULL;
    }
    if (demand->is_of_target) {
        return is_key ? "The key's schema is no version of the delay.target's key subject."
                      : "The value's schema is no version of the delay.target's value subject.";
    }
    return is_key ? "The key's schema is no version of the topic's key subject."
                  : "The value's schema is no version of the topic's value subject.";
}

static bool has_ids(const struct subject *subject, const struct produce_item *item,
                    const struct schema_demand *demand)
{
    const struct wire_schema_ids *ids = &item->schema_check->ids[demand->part];
    bool has_all = true;
    for (uint32_t i = 0; has_all && i < ids->count; i++) {
        has_all = subject_has(subject, &ids->ids[i]);
    }
    if (has_all && ids->is_partial) {
        struct wire_record record;
        struct wire_record_reader *reader = wire_record_reader_open(&item->batch, SIZE_MAX);
        while (has_all && wire_record_reader_next(reader, &record)) {
            has_all = fault_of(scatter_item_shard(&item->head), &record, demand) == NULL;
        }
        has_all = has_all && wire_record_reader_error(reader) == NULL;
        wire_record_reader_close(reader);
    }
    return has_all;
}

/* Lists the records at fault in the item, if there is memory for that.  Returns the first fault. */
static const char *list_faults(struct broker_shard *shard, struct produce_item *item)
{
    int32_t capacity =
        item->batch.record_count < RECORD_ERRORS_MAX ? item->batch.record_count : RECORD_ERRORS_MAX;
    record_error *errors =
        arena_allocate_array(&item->head.part->arena, (size_t)capacity, sizeof *errors);
    const char *first = NULL;
    int32_t count = 0;
    struct wire_record record;
    struct wire_record_reader *reader = wire_record_reader_open(&item->batch, SIZE_MAX);
    for (int32_t i = 0; count < capacity && wire_record_reader_next(reader, &record); i++) {
        const char *fault = NULL;
        for (const struct schema_demand *demand = item->schema_check->demands;
             fault == NULL && demand != NULL; demand = demand->next) {
            fault = fault_of(shard, &record, demand);
        }
        first = first != NULL ? first : fault;
        if (fault != NULL && errors != NULL) {
            errors[count++] = (record_error){i, wire_string_from(fault)};
        }
    }
    wire_record_reader_close(reader);
    item->record_errors = errors;
    item->record_error_count = count;
    return first != NULL ? first : "The records cannot be read.";
}

/* librdkafka shows its user only the error's name, and not the message of the response. */
static void log_refusal(const struct partition *partition, const char *message)
{
    struct broker_shard *shard = partition->shard;
    const char *topic = partition->spec.topic;
    if (line_limit_allows_refusal(&shard->schema_lines, io_now_ns(shard->loop), topic, message)) {
        trace_warn("schema validation has refused a batch for topic %s: %s", topic, message);
    }
}

static bool judge(struct partition *partition, struct produce_item *item, enum wire_error *error,
                  const char **message)
{
    struct schema_check *check = item->schema_check;
    if (check->is_waiting && list_is_linked(&wait_of(partition)->node)) {
        return false;
    }
    *error = WIRE_ERROR_NOT_ENOUGH_REPLICAS; /* every client retries this one */
    bool is_valid = true;
    check->is_waiting = false;
    for (const struct schema_demand *demand = check->demands; demand != NULL;
         demand = demand->next) {
        if (check->ids[demand->part].count == 0) {
            is_valid = is_valid && !check->ids[demand->part].is_partial;
            continue;
        }
        struct subject *subject = subject_of(partition->shard, demand->topic, demand->part);
        bool has_all = has_ids(subject, item, demand);
        enum subject_state state = subject_state(subject, check->arrival, has_all);
        if (state == SUBJECT_UNREACHABLE) {
            *message = "Schema validation cannot reach the schema registry.";
            return true;
        }
        if (state == SUBJECT_UNKNOWN) {
            check->is_waiting = true;
            subject_await(subject, wait_of(partition));
            return false;
        }
        is_valid = is_valid && has_all;
    }
    *error = is_valid ? WIRE_ERROR_NONE : WIRE_ERROR_INVALID_RECORD;
    if (is_valid) {
        item->schema_check = NULL;
    } else {
        *message = list_faults(partition->shard, item);
        log_refusal(partition, *message);
    }
    return true;
}

/* ---- The feature ---- */

static void attach(struct partition *partition)
{
    wait_of(partition)->partition = partition;
    list_node_init(&wait_of(partition)->node);
}

static void end_wait(struct partition *partition)
{
    list_remove(&wait_of(partition)->node);
}

static void arrived(struct partition *partition, struct produce_item *item)
{
    if (item->schema_check != NULL) {
        item->schema_check->arrival = subject_cache_now(partition->shard);
    }
}

static bool admit(struct partition *partition, struct produce_item *item, enum wire_error *error,
                  const char **message)
{
    if (item->schema_check != NULL && !judge(partition, item, error, message)) {
        *message = "The schema registry did not answer in time.";
        return false;
    }
    return true;
}

const struct partition_feature validation_feature = {
    .name = "validation",
    .state_bytes = sizeof(struct subject_wait),
    .attach = attach,
    .fail_requests = end_wait,
    .arrived = arrived,
    .admit = admit,
};
