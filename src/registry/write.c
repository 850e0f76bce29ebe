/* SPDX-License-Identifier: Apache-2.0
 *
 * write.c -- judges the actions of CallRegistry that change the registry, and makes their records.
 */
#include "base/array.h"
#include "registry/table_private.h"

static bool mode_is(const struct registry_work *work, const char *mode)
{
    return wire_string_equal(work->response.mode, mode);
}

static bool check_writable(struct registry_work *work)
{
    return !mode_is(work, "READONLY") ||
           registry_refuse(work, REGISTRY_NOT_PERMITTED,
                           "The mode is READONLY: set it to READWRITE first.");
}

static bool check_room(struct registry_work *work)
{
    return work->table->bytes < work->table->bytes_max ||
           registry_refuse(work, REGISTRY_TOO_LARGE,
                           "The registry holds its limit of %zu MiB: delete schemas permanently.",
                           work->table->bytes_max >> 20);
}

/* Users whose names cannot be stored share one. */
static struct wire_string owner_of(const struct registry_work *work)
{
    struct wire_string name = work->request->owner;
    return name.length == 0 || registry_name_is_valid(name) ? name : wire_string_from("?");
}

/* A user may hold as much as is still free, so every user leaves room for the next one. */
static bool check_share(struct registry_work *work)
{
    const struct registry_owner *owner = (const struct registry_owner *)registry_find(
        work->table, INDEX_OWNERS, registry_at(owner_of(work), 0));
    return owner == NULL || owner->bytes < (size_t)work->response.free_bytes ||
           registry_refuse(work, REGISTRY_TOO_LARGE,
                           "The schemas of user '%.*s' take %zu KiB, more than the registry has "
                           "left for others: delete some permanently.",
                           TEXT(owner->entry.place.name), owner->bytes >> 10);
}

/* ---- Records ---- */

static struct registry_record record_of(const struct registry_entry *version)
{
    return (struct registry_record){.kind = REGISTRY_RECORD_SCHEMA,
                                    .subject = version->place.name,
                                    .version = version->place.version,
                                    .id = registry_id_of(version),
                                    .guid = version->schema->guid,
                                    .owner = registry_owner_of(version),
                                    .content = *version->schema->content};
}

static void write_tombstone(struct wire_batch_writer *batch, enum registry_record_kind kind,
                            struct wire_string subject)
{
    (void)registry_record_write(
        &(struct registry_record){.kind = kind, .subject = subject, .is_tombstone = true}, batch);
}

/* After compaction the record of the used id is all that shows that the id was given. */
static void write_removal(struct wire_batch_writer *batch, const struct registry_entry *version)
{
    struct registry_record record = record_of(version);
    record.kind = REGISTRY_RECORD_USED_ID;
    (void)registry_record_write(&record, batch);
    record.kind = REGISTRY_RECORD_SCHEMA;
    record.is_tombstone = true;
    (void)registry_record_write(&record, batch);
}

/* ---- Companions ---- */

/* Returns true when the request's subject is the companion of a version that exists. */
static bool has_origin(const struct registry_work *work, bool counts_deleted)
{
    const struct registry_origin origin = registry_origin_of(work->request->subject);
    const struct registry_place place = {.id = origin.id, .name = origin.subject};
    registry_for_each(work->table, INDEX_USES, place, use)
    {
        if (counts_deleted || registry_is_live(work->table, use)) {
            return true;
        }
    }
    return false;
}

/* The texts of a companion are not compared with each other, so they need no stamp. */
static bool is_stale(const struct registry_work *work)
{
    if (registry_origin_of(work->request->subject).id != 0) {
        return !has_origin(work, false);
    }
    return work->request->stamp != work->response.stamp &&
           !wire_string_equal(work->response.level, "NONE");
}

/* An import copies the deletions of its source in any order. */
static bool check_no_origin(struct registry_work *work)
{
    return !has_origin(work, work->request->is_permanent) ||
           (work->request->action == REGISTRY_DELETE_VERSION && mode_is(work, "IMPORT")) ||
           registry_refuse(work, REGISTRY_REFERENCED,
                           "Subject '%.*s' is a companion: delete the version that it belongs to.",
                           TEXT(work->request->subject));
}

/* ---- References ---- */

/* Returns true when a version outside the subject has the schema.  An empty subject spares none.
 * A companion does not count, because its version has the same references. */
static bool is_used_outside(const struct registry_table *table,
                            const struct registry_schema *schema, struct wire_string subject,
                            bool counts_deleted)
{
    if (!counts_deleted && schema->live_count == 0) {
        return false;
    }
    for (const struct registry_entry *use = registry_seek(table, INDEX_USES, schema->entry.place);
         use != NULL && use->schema == schema; use = registry_next(table, INDEX_USES, use)) {
        if (!wire_string_same(use->place.name, subject) &&
            registry_origin_of(use->place.name).id == 0 &&
            (counts_deleted || registry_is_live(table, use))) {
            return true;
        }
    }
    return false;
}

/* Returns a reference to a version of the request's subject, or with 0 to any of them from another
 * subject.  A soft-deleted schema stays readable by id, so it counts against a hard deletion. */
static const struct registry_entry *find_referrer(const struct registry_work *work, int32_t version,
                                                  bool is_permanent)
{
    struct wire_string subject = work->request->subject;
    struct wire_string spared = version == 0 ? subject : wire_string_from("");
    registry_for_each(work->table, INDEX_REFERRERS, registry_at(subject, version), referrer)
    {
        if (version != 0 && referrer->place.version != version) {
            break;
        }
        if (is_used_outside(work->table, referrer->schema, spared, is_permanent)) {
            return referrer;
        }
    }
    return NULL;
}

static bool check_unreferenced(struct registry_work *work, int32_t version)
{
    const struct registry_entry *referrer =
        find_referrer(work, version, work->request->is_permanent);
    return referrer == NULL ||
           registry_refuse(
               work, REGISTRY_REFERENCED,
               "Schema %d refers to version %d of subject '%.*s': delete that schema%s first.",
               registry_id_of(referrer), referrer->place.version, TEXT(referrer->place.name),
               work->request->is_permanent ? " permanently" : "");
}

/* A version with a referrer cannot go, so the references of references need no check. */
static bool check_references(struct registry_work *work)
{
    enum registry_index index = mode_is(work, "IMPORT") ? INDEX_VERSIONS : INDEX_LIVE;
    for (int32_t i = 0; i < work->content.references_count; i++) {
        const struct call_registry_request_reference *reference =
            &work->request->schema.references[i];
        const struct registry_entry *target =
            registry_version_find(work->table, index, reference->subject, reference->version);
        if (target == NULL) {
            return registry_refuse(
                work, REGISTRY_INVALID_SCHEMA,
                "Reference '%.*s' names version %d of subject '%.*s', which does not exist.",
                TEXT(reference->name), reference->version, TEXT(reference->subject));
        }
        if (registry_id_of(target) != reference->id) {
            return registry_refuse(work, REGISTRY_STALE,
                                   "A referenced version has changed: try again.");
        }
    }
    return true;
}

/* ---- Registering ---- */

/* Returns the number after the highest id or version, or 0 after refusing the request. */
static int32_t after(struct registry_work *work, int32_t highest, const char *noun)
{
    if (highest == INT32_MAX) {
        (void)registry_refuse(work, REGISTRY_NOT_PERMITTED, "No %s is left above %d.", noun,
                              highest);
        return 0;
    }
    return highest + 1;
}

static int32_t next_version(struct registry_work *work)
{
    const struct registry_entry *highest =
        registry_version_find(work->table, INDEX_VERSIONS, work->request->subject, REGISTRY_LATEST);
    return after(work, highest != NULL ? highest->place.version : 0, "version");
}

/* Returns the id that the schema has in any subject, or else a new one. */
static int32_t choose_id(struct registry_work *work)
{
    registry_for_each(work->table, INDEX_GUIDS, registry_at_guid(&work->guid), known)
    {
        if (registry_content_same(known->schema->content, &work->content)) {
            return registry_id_of(known);
        }
    }
    return after(work, registry_highest_id(work->table), "id");
}

static bool check_fit(struct registry_work *work, const struct registry_record *record)
{
    if (!registry_record_fits(work->table, record)) {
        return registry_refuse(work, REGISTRY_NOT_PERMITTED,
                               "Id %d was given to another schema, and cannot be given again.",
                               record->id);
    }
    const struct registry_entry *old =
        record->kind == REGISTRY_RECORD_SCHEMA
            ? registry_version_find(work->table, INDEX_VERSIONS, record->subject, record->version)
            : NULL;
    return old == NULL || registry_id_of(old) == record->id ||
           registry_refuse(work, REGISTRY_OTHER_ID,
                           "Version %d of subject '%.*s' has id %d, not %d.", record->version,
                           TEXT(record->subject), registry_id_of(old), record->id);
}

static struct registry_record new_version(const struct registry_work *work, int32_t id,
                                          int32_t version)
{
    return (struct registry_record){.kind = REGISTRY_RECORD_SCHEMA,
                                    .subject = work->request->subject,
                                    .version = version,
                                    .id = id,
                                    .guid = work->guid,
                                    .owner = owner_of(work),
                                    .content = work->content};
}

static bool write_version(struct registry_work *work, int32_t id, int32_t version)
{
    const struct registry_record record = new_version(work, id, version);
    if (id == 0 || version == 0 || !check_references(work) || !check_fit(work, &record) ||
        !check_room(work) || !check_share(work)) {
        return false;
    }
    if (!registry_record_write(&record, &work->batch)) {
        return registry_refuse(work, REGISTRY_INVALID_SCHEMA, "The schema is not valid UTF-8.");
    }
    work->response.entries = memory_allocate(sizeof *work->response.entries);
    work->response.entries[work->response.entries_count++] =
        (struct call_registry_response_entry){.subject = record.subject,
                                              .version = version,
                                              .id = id,
                                              .guid = record.guid,
                                              .schema = record.content};
    return true;
}

static void import(struct registry_work *work)
{
    const struct call_registry_request *request = work->request;
    const struct registry_entry *old =
        request->version > 0
            ? registry_version_find(work->table, INDEX_LIVE, request->subject, request->version)
            : registry_look_up(work, REGISTRY_LIVE);
    if (old != NULL && (request->id <= 0 || registry_id_of(old) == request->id) &&
        registry_content_same(old->schema->content, &work->content)) {
        (void)registry_answer_with(work, old);
    } else if (request->id <= 0) {
        (void)registry_refuse(work, REGISTRY_NOT_PERMITTED,
                              "The mode is IMPORT: give an id, or set the mode to READWRITE.");
    } else {
        (void)write_version(work, request->id,
                            request->version > 0 ? request->version : next_version(work));
    }
}

static void reserve_ids(struct registry_work *work)
{
    const struct registry_record record = {.kind = REGISTRY_RECORD_RESERVATION,
                                           .id = work->request->id};
    if (record.id > work->response.highest_id) {
        work->response.highest_id = record.id;
        (void)registry_record_write(&record, &work->batch);
    }
}

static void register_schema(struct registry_work *work)
{
    const struct call_registry_request *request = work->request;
    const struct registry_entry *live = registry_look_up(work, REGISTRY_LIVE);
    if (live != NULL && request->id > 0 && request->id != registry_id_of(live)) {
        (void)registry_refuse(work, REGISTRY_OTHER_ID,
                              "The schema has id %d in this subject, not %d.", registry_id_of(live),
                              request->id);
    } else if (live != NULL) {
        (void)registry_answer_with(work, live);
    } else if (request->id > 0 ||
               (request->version > 0 && request->version != next_version(work))) {
        (void)registry_refuse(work, REGISTRY_NOT_PERMITTED,
                              "Only the mode IMPORT takes an id or a version from the request.");
    } else if (is_stale(work)) {
        (void)registry_refuse(work, REGISTRY_STALE, "The subject has changed: try again.");
    } else if (write_version(work, choose_id(work), next_version(work))) {
        const struct registry_entry *deleted = registry_look_up(work, REGISTRY_DELETED);
        if (deleted != NULL && find_referrer(work, deleted->place.version, true) == NULL) {
            write_removal(&work->batch, deleted);
        }
    }
}

/* ---- Deleting ---- */

static void answer_with_version(struct registry_work *work, int32_t version)
{
    struct call_registry_response *response = &work->response;
    array_reserve(response->versions, work->versions_capacity,
                  (uint32_t)response->versions_count + 1);
    response->versions[response->versions_count++] = version;
}

static void delete_version(struct registry_work *work)
{
    const struct call_registry_request *request = work->request;
    bool means_live = request->version == REGISTRY_LATEST && !request->is_permanent;
    const struct registry_entry *entry =
        registry_need_version(work, means_live ? INDEX_LIVE : INDEX_VERSIONS, request->version);
    if (entry == NULL) {
        return;
    }
    struct registry_record record = record_of(entry);
    if (registry_is_live(work->table, entry) == request->is_permanent) {
        (void)registry_refuse(
            work, request->is_permanent ? REGISTRY_VERSION_IS_LIVE : REGISTRY_VERSION_IS_DELETED,
            "Version %d of subject '%.*s' %s.", record.version, TEXT(record.subject),
            request->is_permanent ? "must be soft-deleted first" : "is soft-deleted already");
    } else if (check_no_origin(work) && check_unreferenced(work, record.version)) {
        answer_with_version(work, record.version);
        record.is_deleted = true;
        if (request->is_permanent) {
            write_removal(&work->batch, entry);
        } else {
            (void)registry_record_write(&record, &work->batch);
        }
    }
}

/* Begins with the highest versions, which may refer to lower ones. */
static void write_purge(const struct registry_table *table, struct wire_string subject,
                        struct wire_batch_writer *batch)
{
    const struct registry_entry *version =
        registry_version_find(table, INDEX_VERSIONS, subject, REGISTRY_LATEST);
    while (version != NULL && batch->record_count < REGISTRY_PAGE_ENTRIES) {
        write_removal(batch, version);
        version =
            registry_last(table, INDEX_VERSIONS, registry_at(subject, version->place.version - 1));
    }
    if (version == NULL) {
        write_tombstone(batch, REGISTRY_RECORD_DELETE_SUBJECT, subject);
    }
}

struct buf *registry_purge(const struct registry_table *table, struct wire_string subject,
                           int64_t wall_ms)
{
    if (registry_version_find(table, INDEX_VERSIONS, subject, REGISTRY_LATEST) == NULL) {
        return NULL;
    }
    struct wire_batch_writer batch;
    wire_batch_writer_begin(&batch, wall_ms);
    write_purge(table, subject, &batch);
    return wire_batch_writer_finish(&batch);
}

static void delete_subject(struct registry_work *work)
{
    struct wire_string subject = work->request->subject;
    bool is_permanent = work->request->is_permanent;
    const struct registry_entry *highest =
        registry_need_version(work, INDEX_VERSIONS, REGISTRY_LATEST);
    if (highest == NULL) {
        return;
    }
    if ((registry_version_find(work->table, INDEX_LIVE, subject, REGISTRY_LATEST) != NULL) ==
        is_permanent) {
        (void)registry_refuse(
            work, is_permanent ? REGISTRY_SUBJECT_IS_LIVE : REGISTRY_SUBJECT_IS_DELETED,
            "Subject '%.*s' %s.", TEXT(subject),
            is_permanent ? "must be soft-deleted first" : "is soft-deleted already");
        return;
    }
    if (!check_no_origin(work) || !check_unreferenced(work, 0)) {
        return;
    }
    enum registry_index index = is_permanent ? INDEX_VERSIONS : INDEX_LIVE;
    registry_for_each(work->table, index, registry_at(subject, 0), version)
    {
        answer_with_version(work, version->place.version);
    }
    if (registry_has_own_config(&work->response)) {
        write_tombstone(&work->batch, REGISTRY_RECORD_CONFIG, subject);
    }
    work->purges = is_permanent;
    if (is_permanent) {
        write_purge(work->table, subject, &work->batch);
    } else {
        const struct registry_record record = {.kind = REGISTRY_RECORD_DELETE_SUBJECT,
                                               .subject = subject,
                                               .version = highest->place.version};
        (void)registry_record_write(&record, &work->batch);
    }
}

/* ---- Settings ---- */

static bool may_begin_import(const struct registry_work *work)
{
    struct wire_string subject = work->request->subject;
    bool is_empty = subject.length == 0
                        ? work->table->indexes[INDEX_LIVE].count == 0
                        : registry_first(work->table, INDEX_LIVE, registry_at(subject, 0)) == NULL;
    return is_empty || work->request->is_forced || mode_is(work, "IMPORT");
}

/* Gives a config the options of the request, and the former parts that the request lacks. */
static bool complete_config(struct registry_work *work, struct registry_record *record)
{
    const struct registry_subject *old = registry_subject_find(work->table, record->subject);
    const struct wire_string given[] = {work->request->normalize, work->request->policy};
    if (old != NULL) {
        memcpy(record->options, old->options, sizeof record->options);
        record->setting = record->setting != NULL ? record->setting : old->settings[record->kind];
    } else if (record->subject.length > 0 && work->request->owner.length > 0 &&
               work->table->bytes > work->table->bytes_max / 4 * 3) {
        return registry_refuse(
            work, REGISTRY_TOO_LARGE,
            "The registry is nearly full: register a schema in the subject first.");
    }
    for (enum registry_option i = 0; i < REGISTRY_OPTIONS; i++) {
        if (given[i].length == 0) {
            continue;
        }
        record->options[i] = registry_option_find(i, given[i]);
        if (record->options[i] == NULL) {
            return registry_refuse(
                work, REGISTRY_INVALID_LEVEL,
                "normalize is true or false, and compatibilityPolicy is STRICT or LENIENT.");
        }
    }
    return true;
}

static void change_setting(struct registry_work *work, enum registry_record_kind kind)
{
    const struct call_registry_request *request = work->request;
    bool is_mode = kind == REGISTRY_RECORD_MODE;
    bool is_new =
        request->subject.length > 0 &&
        !(is_mode ? work->response.has_own_mode : registry_has_own_config(&work->response));
    bool has_options = !is_mode && (request->normalize.length > 0 || request->policy.length > 0);
    struct registry_record record = {.kind = kind,
                                     .subject = request->subject,
                                     .is_tombstone = request->setting.length == 0 && !has_options,
                                     .setting = registry_setting_find(kind, request->setting)};
    if (record.is_tombstone && is_new) {
        (void)registry_refuse(work, is_mode ? REGISTRY_NO_OWN_MODE : REGISTRY_NO_OWN_LEVEL,
                              "Subject '%.*s' has no %s of its own.", TEXT(request->subject),
                              is_mode ? "mode" : "compatibility level");
    } else if (request->setting.length > 0 && record.setting == NULL) {
        (void)registry_refuse(work, is_mode ? REGISTRY_INVALID_MODE : REGISTRY_INVALID_LEVEL, "%s",
                              is_mode ? "A mode is READWRITE, READONLY or IMPORT."
                                      : "A compatibility level is NONE, or BACKWARD, FORWARD or "
                                        "FULL with or without _TRANSITIVE.");
    } else if (wire_string_equal(request->setting, "IMPORT") && !may_begin_import(work)) {
        (void)registry_refuse(work, REGISTRY_NOT_PERMITTED,
                              "The mode IMPORT needs force=true where schemas exist.");
    } else if ((!is_new || check_room(work)) &&
               (is_mode || record.is_tombstone || complete_config(work, &record))) {
        (void)registry_record_write(&record, &work->batch);
    }
}

/* ---- Restoring ---- */

static void restore_record(void *context, const struct registry_record *record)
{
    struct registry_work *work = context;
    if (!(record->is_tombstone || check_fit(work, record)) || work->request->is_dry_run) {
        return;
    }
    const struct registry_entry *removed =
        record->is_tombstone && record->kind == REGISTRY_RECORD_SCHEMA
            ? registry_version_find(work->table, INDEX_VERSIONS, record->subject, record->version)
            : NULL;
    if (removed != NULL) {
        write_removal(&work->batch, removed);
    } else {
        (void)registry_record_write(record, &work->batch);
    }
}

static void restore(struct registry_work *work)
{
    const struct call_registry_request *request = work->request;
    if (request->records_count > REGISTRY_PAGE_ENTRIES) {
        (void)registry_refuse(work, REGISTRY_TOO_LARGE, "A call restores at most %d records.",
                              REGISTRY_PAGE_ENTRIES);
    }
    for (int32_t i = 0; i < request->records_count && work->response.code == REGISTRY_OK; i++) {
        const struct call_registry_request_record *given = &request->records[i];
        const struct wire_bytes value =
            given->value.length > 0 ? given->value : (struct wire_bytes){NULL, -1};
        if (check_room(work) && !registry_record_read(given->key, value, restore_record, work)) {
            (void)registry_refuse(work, REGISTRY_INVALID_SCHEMA,
                                  "Record %d is no valid record of the registry.", i);
        }
    }
}

void registry_write(struct registry_work *work)
{
    int action = (uint8_t)work->request->action;
    if (action == REGISTRY_SET_MODE) {
        change_setting(work, REGISTRY_RECORD_MODE);
    } else if (action == REGISTRY_RESTORE) {
        restore(work); /* may have restored the mode READONLY before */
    } else if (action == REGISTRY_RESERVE_IDS) {
        reserve_ids(work);
    } else if (action == REGISTRY_REGISTER && work->request->is_dry_run) {
        const struct registry_record record =
            new_version(work, work->request->id, work->request->version);
        (void)check_fit(work, &record);
    } else if (!check_writable(work)) {
        return;
    } else if (action == REGISTRY_SET_LEVEL) {
        change_setting(work, REGISTRY_RECORD_CONFIG);
    } else if (action == REGISTRY_DELETE_VERSION) {
        delete_version(work);
    } else if (action == REGISTRY_DELETE_SUBJECT) {
        delete_subject(work);
    } else if (mode_is(work, "IMPORT")) {
        import(work);
    } else {
        register_schema(work);
    }
}
