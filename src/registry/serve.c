/* SPDX-License-Identifier: Apache-2.0
 *
 * serve.c -- checks the fields of a CallRegistry, has it read or planned, and encodes the response.
 */
#include "base/memory.h"
#include "registry/table_private.h"

#include <stdarg.h>
#include <stdio.h>

bool registry_refuse(struct registry_work *work, enum registry_code code, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(work->message, sizeof work->message, format, arguments);
    va_end(arguments);
    work->response.code = code;
    work->response.message = wire_string_from(work->message);
    return false;
}

/* ---- Checks ---- */

static bool check_subject(struct registry_work *work)
{
    struct wire_string subject = work->request->subject;
    int action = (uint8_t)work->request->action;
    bool needs_subject = action == REGISTRY_GET_VERSION || action == REGISTRY_LOOK_UP ||
                         action == REGISTRY_LIST_VERSIONS ||
                         (action >= REGISTRY_LIST_REFERRERS && action <= REGISTRY_DELETE_SUBJECT);
    if ((needs_subject || subject.length != 0) && !registry_name_is_valid(subject)) {
        return registry_refuse(work, REGISTRY_INVALID_SUBJECT,
                               "A subject has 1 to %d bytes of UTF-8 without control characters.",
                               REGISTRY_NAME_BYTES_MAX);
    }
    if (subject.length >= 2 && memcmp(subject.data, ":.", 2) == 0) {
        return registry_refuse(
            work, REGISTRY_INVALID_SUBJECT,
            "Subject '%.*s' names a context, and this registry has only the default one.",
            TEXT(subject));
    }
    return true;
}

static bool take_schema(struct registry_work *work)
{
    const struct call_registry_request_content *given = &work->request->schema;
    if (given->text.length > REGISTRY_TEXT_BYTES_MAX ||
        given->references_count > REGISTRY_REFERENCES_MAX) {
        return registry_refuse(work, REGISTRY_TOO_LARGE,
                               "A schema has at most %d bytes and %d references.",
                               REGISTRY_TEXT_BYTES_MAX, REGISTRY_REFERENCES_MAX);
    }
    work->content = (registry_content){.type = given->type,
                                       .text = given->text,
                                       .metadata = given->metadata,
                                       .references = work->references,
                                       .references_count = given->references_count};
    for (int32_t i = 0; i < given->references_count; i++) {
        work->references[i] = (registry_reference){
            given->references[i].name, given->references[i].subject, given->references[i].version};
    }
    if (!registry_content_is_valid(&work->content)) {
        return registry_refuse(work, REGISTRY_INVALID_SCHEMA,
                               "A schema is AVRO, JSON or PROTOBUF, and each reference has a name, "
                               "a subject and a version above 0.");
    }
    work->guid = registry_guid_of(&work->content);
    return true;
}

static bool check(struct registry_work *work)
{
    int action = (uint8_t)work->request->action;
    if (action >= REGISTRY_ACTIONS) {
        return registry_refuse(work, REGISTRY_STORE_FAILED,
                               "The registry's leader does not know action %d.", action);
    }
    return check_subject(work) &&
           ((action != REGISTRY_LOOK_UP && action != REGISTRY_REGISTER) || take_schema(work));
}

/* ---- The response ---- */

static struct wire_string setting_of(const struct registry_work *work,
                                     enum registry_record_kind kind, bool *is_own)
{
    static const char *const defaults[] = {"BACKWARD", "READWRITE"};
    const struct registry_subject *own = registry_subject_find(work->table, work->request->subject);
    *is_own = own != NULL && own->settings[kind] != NULL;
    const struct registry_origin origin = registry_origin_of(work->request->subject);
    if (!*is_own && origin.id != 0) {
        own = registry_subject_find(work->table, origin.subject);
    }
    const struct registry_subject *owner =
        own != NULL && own->settings[kind] != NULL
            ? own
            : registry_subject_find(work->table, wire_string_from(""));
    return wire_string_from(owner != NULL && owner->settings[kind] != NULL ? owner->settings[kind]
                                                                           : defaults[kind]);
}

static struct wire_string option_of(const struct registry_work *work, enum registry_option option,
                                    bool *is_own)
{
    const struct registry_subject *own = registry_subject_find(work->table, work->request->subject);
    *is_own = own != NULL && own->options[option] != NULL;
    const struct registry_subject *owner =
        *is_own ? own : registry_subject_find(work->table, wire_string_from(""));
    return wire_string_or_empty(wire_string_from(owner != NULL ? owner->options[option] : NULL));
}

static uint64_t mix_text(uint64_t hash, struct wire_string text)
{
    for (int32_t i = 0; i < text.length; i++) {
        hash = registry_mix(hash + (uint8_t)text.data[i]);
    }
    return hash;
}

/* The stamp is a hash of the state, not a counter, so it holds across leaders and snapshots. */
static void describe_subject(struct registry_work *work)
{
    struct call_registry_response *response = &work->response;
    const struct registry_subject *subject =
        registry_subject_find(work->table, work->request->subject);
    response->level = setting_of(work, REGISTRY_RECORD_CONFIG, &response->has_own_level);
    response->mode = setting_of(work, REGISTRY_RECORD_MODE, &response->has_own_mode);
    response->normalize = option_of(work, REGISTRY_NORMALIZE, &response->has_own_normalize);
    response->policy = option_of(work, REGISTRY_POLICY, &response->has_own_policy);
    uint64_t hash = mix_text(subject != NULL ? subject->live_sum : 0, response->level);
    hash = mix_text(mix_text(hash, response->normalize), response->policy);
    response->stamp = (int64_t)mix_text(hash, response->mode);
}

struct registry_outcome registry_serve(const struct registry_table *table,
                                       const struct call_registry_request *request, int16_t version,
                                       int64_t wall_ms)
{
    struct registry_work work = {.table = table, .request = request};
    work.response.is_extended = true;
    work.response.highest_id = registry_highest_id(table);
    size_t free_bytes = table->bytes < table->bytes_max ? table->bytes_max - table->bytes : 0;
    work.response.free_bytes = free_bytes < INT64_MAX ? (int64_t)free_bytes : INT64_MAX;
    struct registry_outcome outcome = {0};
    describe_subject(&work);
    if (!check(&work)) {
        /* refused */
    } else if (registry_action_writes(request->action)) {
        wire_batch_writer_begin(&work.batch, wall_ms);
        registry_write(&work);
        if (work.response.code == REGISTRY_OK && work.batch.record_count > 0) {
            outcome.batch = wire_batch_writer_finish(&work.batch);
            outcome.purges = work.purges;
        } else {
            wire_batch_writer_drop(&work.batch);
        }
    } else {
        registry_read(&work);
    }
    struct wire_writer writer;
    wire_writer_init(&writer, 256);
    call_registry_response_encode(&work.response, version, &writer);
    outcome.response = wire_writer_take(&writer);
    memory_free(work.response.entries);
    memory_free(work.response.versions);
    return outcome;
}
