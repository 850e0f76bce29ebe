/* SPDX-License-Identifier: Apache-2.0
 *
 * mirror_schemas.c -- gives the target's schema registry the records that only the source's has.
 *
 * The topic _schemas cannot be a mirror topic, because the target's registry writes it.  No record
 * of another topic is copied while a schema is missing: the target would give its id to another
 * one.
 */
#include "cli/mirror/mirror_steps.h"

#include "base/memory.h"
#include "cli/client/log_cursor.h"
#include "cli/client/restore_requests.h"
#include "cli/tool/document.h"

#include <stdlib.h>
#include <string.h>

/* ---- Reading ---- */

static const struct admin_topic *find_topic(const struct admin_client *side)
{
    return admin_find_topic(side, wire_string_from(MIRROR_SCHEMAS_TOPIC));
}

/* Finds the end of a side's registry, which is 0 without one.  Returns false after a failure. */
static bool find_end(struct mirror *mirror, struct admin_client *side, int64_t *end_offset)
{
    const struct admin_topic *topic = find_topic(side);
    *end_offset = 0;
    if (topic != NULL && topic->error != WIRE_ERROR_NONE &&
        topic->error != WIRE_ERROR_UNKNOWN_TOPIC_OR_PARTITION &&
        topic->error != WIRE_ERROR_TOPIC_AUTHORIZATION_FAILED) {
        mirror_take_error(mirror, side, topic->name, topic->error, admin_error_text(topic->error));
        return false;
    }
    if (topic == NULL || !topic->is_internal || topic->partition_count == 0) {
        return true;
    }
    const struct admin_partition *partition = topic->partitions;
    const struct partition_set one = partition_set_of(&partition);
    struct partition_error error;
    *end_offset = *partitions_try_ends(side, &one, &error);
    if (error.code != WIRE_ERROR_NONE) {
        mirror_take_error(mirror, side, topic->name, error.code, partition_error_text(side, error));
    }
    return error.code == WIRE_ERROR_NONE;
}

static bool read_on(struct mirror *mirror, struct admin_client *side,
                    struct mirror_registry *registry)
{
    struct offset_range range;
    struct log_cursor cursor;
    if (!find_end(mirror, side, &range.end)) {
        return false;
    }
    if (range.end < registry->next_offset) { /* the cluster has gone back in time */
        json_object_clear(registry->newest);
        registry->next_offset = mirror->schemas.copied_offset = 0;
    }
    range.start = registry->next_offset;
    if (range.start == range.end) {
        return true;
    }
    log_cursor_open(&cursor, side, find_topic(side)->partitions, range, MIRROR_FETCH_BYTES);
    for (const struct message *record; (record = log_cursor_next(&cursor)) != NULL;) {
        json_object_deln(registry->newest, record->key.data, record->key.length);
        json_object_setn_new_nocheck(
            registry->newest, record->key.data, record->key.length,
            record->value.data != NULL
                ? json_stringn_nocheck(record->value.data, record->value.length)
                : json_null());
    }
    log_cursor_close(&cursor);
    registry->next_offset = cursor.next_offset;
    if (cursor.state != LOG_CURSOR_COMPLETE) {
        mirror_fail(mirror,
                    "the schemas of the %s cannot be read; --exclude " MIRROR_SCHEMAS_TOPIC
                    " does without them",
                    side == mirror->target ? "target" : "source");
    }
    return cursor.state == LOG_CURSOR_COMPLETE;
}

static bool reload_source(struct mirror *mirror)
{
    struct admin_client *source = &mirror->schemas.source;
    source->is_refused = false;
    bool is_loaded =
        (source->broker_count > 0 && admin_reload(source)) || admin_load_metadata(source);
    if (!is_loaded) {
        mirror_wait(mirror, "the source: %s", source->error);
    }
    return is_loaded;
}

bool mirror_read_schemas(struct mirror *mirror)
{
    struct admin_client *source = &mirror->schemas.source;
    mirror->schemas.is_followed = mirror->source.is_flotilla &&
                                  (mirror->topic_count > 0 || mirror->mode == MIRROR_PREVIEWS) &&
                                  !mirror_choice_excludes(&mirror->choice, MIRROR_SCHEMAS_TOPIC);
    if (!mirror->schemas.is_followed) {
        return true;
    }
    if (!reload_source(mirror) || !read_on(mirror, source, &mirror->schemas.theirs)) {
        return mirror_hold_records(mirror);
    }
    if (find_topic(source) != NULL &&
        find_topic(source)->error == WIRE_ERROR_TOPIC_AUTHORIZATION_FAILED) {
        mirror_note(mirror,
                    "any schemas are left out, because the user lacks Read on " MIRROR_SCHEMAS_TOPIC
                    " in the source");
        mirror->schemas.is_followed = false;
    }
    return true;
}

bool mirror_schemas_are_current(struct mirror *mirror)
{
    int64_t end_offset;
    return !mirror->schemas.is_followed ||
           ((mirror->schemas.copied_offset > 0 || reload_source(mirror)) &&
            find_end(mirror, &mirror->schemas.source, &end_offset) &&
            end_offset == mirror->schemas.copied_offset);
}

/* ---- Differences ---- */

/* The changes of the target, in their order.  Each is an object like the newest of a registry. */
enum change {
    USED_IDS,         /* the registry refuses these if it has other schemas under them */
    REMOVED_VERSIONS, /* have one of the used ids; the source may have given their numbers anew */
    VALUES,
    REMOVED_SETTINGS,
    CHANGES
};

static bool has_type(const char *key, const char *type)
{
    json_t *parsed = json_loads(key, 0, NULL);
    bool has = member_is(parsed, "keytype", type);
    json_decref(parsed);
    return has;
}

/* Returns 0 for a value without an id. */
static uint64_t id_of(const json_t *value)
{
    json_t *parsed =
        json_is_string(value) ? json_loads(json_string_value(value), JSON_ALLOW_NUL, NULL) : NULL;
    long long id = member_or_zero(parsed, "id");
    json_decref(parsed);
    return (uint64_t)id;
}

/* Ignores the owner of a version, which an earlier mirror may not have copied. */
static bool are_alike(const json_t *left, const json_t *right)
{
    bool is_alike = json_equal(left, right);
    if (!is_alike && json_is_string(left) && json_is_string(right)) {
        json_t *first = json_loads(json_string_value(left), JSON_ALLOW_NUL, NULL);
        json_t *second = json_loads(json_string_value(right), JSON_ALLOW_NUL, NULL);
        json_object_del(first, "owner");
        json_object_del(second, "owner");
        is_alike = json_equal(first, second);
        json_decref(first);
        json_decref(second);
    }
    return is_alike;
}

/* The source's tombstones expire, but its record of each hard deletion stays. */
static void find_changes(json_t *theirs, json_t *ours, json_t *changes[CHANGES])
{
    struct map used_ids = {0};
    const char *key;
    json_t *value;
    json_object_foreach(theirs, key, value)
    {
        bool is_used_id = has_type(key, "NOOP");
        if (is_used_id && id_of(value) != 0) { /* a reservation has no id */
            map_put(&used_ids, id_of(value), value);
        }
        if (json_is_string(value) && !are_alike(value, json_object_get(ours, key))) {
            json_object_set_nocheck(changes[is_used_id ? USED_IDS : VALUES], key, value);
        }
    }
    json_object_foreach(ours, key, value)
    {
        const json_t *their = json_object_get(theirs, key);
        if (!json_is_string(value) || are_alike(value, their)) {
            continue;
        }
        bool is_version = has_type(key, "SCHEMA");
        if (is_version ? id_of(value) != id_of(their) && map_get(&used_ids, id_of(value)) != NULL
                       : json_is_null(their)) {
            json_object_set_nocheck(changes[is_version ? REMOVED_VERSIONS : REMOVED_SETTINGS], key,
                                    json_null());
        }
    }
    map_free(&used_ids);
}

bool mirror_compare_schemas(struct mirror *mirror)
{
    const char *key;
    json_t *value;
    if (!mirror->schemas.is_followed || mirror->schemas.theirs.next_offset == 0) {
        return true;
    }
    bool has_all = read_on(mirror, mirror->target, &mirror->schemas.ours);
    json_object_foreach(mirror->schemas.theirs.newest, key, value)
    {
        has_all &= json_is_null(value) ||
                   are_alike(value, json_object_get(mirror->schemas.ours.newest, key));
    }
    return has_all;
}

/* ---- Writing ---- */

static bool send_change(struct mirror *mirror, json_t *change, bool is_removal)
{
    struct admin_client *target = mirror->target;
    struct restore_schemas_request_record *records =
        memory_allocate(json_object_size(change) * sizeof *records);
    size_t count = 0;
    const char *key;
    json_t *value;
    json_object_foreach(change, key, value)
    {
        records[count++] = (struct restore_schemas_request_record){
            {(const uint8_t *)key, (int32_t)strlen(key)},
            {(const uint8_t *)(is_removal ? "" : json_string_value(value)),
             (int32_t)json_string_length(value)}};
    }
    int16_t error = restore_request_schemas(target, records, count);
    memory_free(records);
    if (error == WIRE_ERROR_POLICY_VIOLATION) {
        mirror_fail(mirror,
                    "no records are copied, because the target's registry refuses the source's "
                    "schemas (%s). Add --exclude " MIRROR_SCHEMAS_TOPIC
                    " if the topics use no schemas",
                    target->error);
    } else if (error != WIRE_ERROR_NONE) {
        mirror_take_error(mirror, target, "schemas", error, target->error);
    }
    return error == WIRE_ERROR_NONE;
}

bool mirror_write_schemas(struct mirror *mirror)
{
    if (!mirror->schemas.is_followed ||
        mirror->schemas.copied_offset == mirror->schemas.theirs.next_offset) {
        return true;
    }
    json_t *changes[CHANGES] = {json_object(), json_object(), json_object(), json_object()};
    bool is_good = read_on(mirror, mirror->target, &mirror->schemas.ours);
    find_changes(mirror->schemas.theirs.newest, mirror->schemas.ours.newest, changes);
    for (int i = 0; i < CHANGES; i++) {
        is_good = is_good &&
                  send_change(mirror, changes[i], i == REMOVED_VERSIONS || i == REMOVED_SETTINGS);
        json_decref(changes[i]);
    }
    if (is_good) {
        mirror->schemas.copied_offset = mirror->schemas.theirs.next_offset;
    }
    return is_good || mirror_hold_records(mirror);
}

/* ---- The topic of another registry ---- */

static bool has_registry_listener(struct admin_client *target)
{
    bool has = false;
    for (int32_t i = 0; !has && i < target->broker_count; i++) {
        char host[CHANNEL_HOST_BYTES];
        json_t *configs = configs_of_broker(target, &target->brokers[i], "registry_listener");
        const char *listener = member_text(json_object_get(configs, "registry_listener"), "value");
        has = *listener != 0 && strtol(channel_split_address(listener, host), NULL, 10) != 0;
        json_decref(configs);
    }
    return has;
}

bool mirror_leaves_out_registry(struct mirror *mirror, const struct admin_topic *from)
{
    const struct admin_topic *to = find_topic(mirror->target);
    if (strcmp(from->name, MIRROR_SCHEMAS_TOPIC) != 0 || (to != NULL && !to->is_internal)) {
        return false;
    }
    bool is_named = mirror->choice.names.count > 0;
    if (to == NULL && (is_named || !has_registry_listener(mirror->target))) {
        mirror_note(mirror,
                    "%s belongs to another schema registry, and its copy keeps Flotilla's registry "
                    "from working; --exclude %s leaves it out",
                    from->name, from->name);
        return false;
    }
    (is_named ? mirror_fail
              : mirror_note)(mirror,
                             "%s is left out, because the target has a schema registry of its own: "
                             "copy the schemas with flotilla schema import before producers move",
                             from->name);
    return true;
}
