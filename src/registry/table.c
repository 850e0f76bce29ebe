/* SPDX-License-Identifier: Apache-2.0
 *
 * table.c -- keeps the indexes of the registry, and applies records to them.
 *
 * Compaction can leave a schema before the version that it refers to, so no record depends on
 * another one.
 */
#include "base/assert.h"
#include "base/memory.h"
#include "registry/table_private.h"

#define ENTRY_BYTES (sizeof(struct registry_entry) + 16) /* with the allocator's share */

/* ---- Indexes ---- */

static int compare_numbers(int32_t left, int32_t right)
{
    return (left > right) - (left < right);
}

static int compare(const void *key, const struct ordered_node *node)
{
    const struct registry_place *left = key;
    const struct registry_place *right = &((const struct registry_entry *)node)->place;
    int order = compare_numbers(left->id, right->id);
    order = order != 0 ? order : wire_string_compare(left->name, right->name);
    order = order != 0 ? order : compare_numbers(left->version, right->version);
    return order != 0 ? order : compare_numbers(left->last, right->last);
}

static struct registry_entry *if_beside(struct ordered_node *node, struct registry_place place)
{
    struct registry_entry *entry = (struct registry_entry *)node;
    return entry != NULL && entry->place.id == place.id &&
                   wire_string_same(entry->place.name, place.name)
               ? entry
               : NULL;
}

struct registry_entry *registry_find(const struct registry_table *table, enum registry_index index,
                                     struct registry_place place)
{
    return (struct registry_entry *)ordered_set_find(&table->indexes[index], &place);
}

struct registry_entry *registry_seek(const struct registry_table *table, enum registry_index index,
                                     struct registry_place place)
{
    return (struct registry_entry *)ordered_set_seek(&table->indexes[index], &place);
}

struct registry_entry *registry_first(const struct registry_table *table, enum registry_index index,
                                      struct registry_place place)
{
    return if_beside(ordered_set_seek(&table->indexes[index], &place), place);
}

struct registry_entry *registry_last(const struct registry_table *table, enum registry_index index,
                                     struct registry_place place)
{
    const struct ordered_set *set = &table->indexes[index];
    place.last = INT32_MAX;
    return if_beside(ordered_set_previous(set, ordered_set_seek(set, &place)), place);
}

struct registry_entry *registry_next(const struct registry_table *table, enum registry_index index,
                                     const struct registry_entry *entry)
{
    return (struct registry_entry *)ordered_set_next(&table->indexes[index], &entry->node);
}

struct registry_entry *registry_following(const struct registry_table *table,
                                          enum registry_index index,
                                          const struct registry_entry *entry)
{
    return if_beside(ordered_set_next(&table->indexes[index], &entry->node), entry->place);
}

struct registry_subject *registry_subject_find(const struct registry_table *table,
                                               struct wire_string name)
{
    return (struct registry_subject *)registry_find(table, INDEX_SUBJECTS, registry_at(name, 0));
}

struct registry_schema *registry_schema_find(const struct registry_table *table, int32_t id)
{
    return (struct registry_schema *)registry_find(table, INDEX_IDS,
                                                   (struct registry_place){.id = id});
}

struct registry_entry *registry_version_find(const struct registry_table *table,
                                             enum registry_index index, struct wire_string subject,
                                             int32_t version)
{
    return version == REGISTRY_LATEST ? registry_last(table, index, registry_at(subject, INT32_MAX))
                                      : registry_find(table, index, registry_at(subject, version));
}

int32_t registry_highest_id(const struct registry_table *table)
{
    const struct ordered_node *last = ordered_set_previous(&table->indexes[INDEX_IDS], NULL);
    int32_t given = last != NULL ? ((const struct registry_entry *)last)->place.id : 0;
    return given > table->reserved_id ? given : table->reserved_id;
}

bool registry_is_live(const struct registry_table *table, const struct registry_entry *version)
{
    return registry_find(table, INDEX_LIVE,
                         registry_at(version->place.name, version->place.version)) != NULL;
}

/* Counts the name too, because a snapshot repeats it. */
static size_t bytes_of_entry(enum registry_index index, struct registry_place place)
{
    bool has_name = index == INDEX_SUBJECTS || index == INDEX_VERSIONS || index == INDEX_OWNERS;
    return (index <= INDEX_IDS ? 2 * ENTRY_BYTES : ENTRY_BYTES) +
           (has_name ? (size_t)place.name.length : 0);
}

static void add(struct registry_table *table, enum registry_index index,
                struct registry_entry *entry)
{
    ordered_set_add(&table->indexes[index], &entry->place, &entry->node);
    table->bytes += bytes_of_entry(index, entry->place);
}

/* Makes the index have the place, or lack it.  Returns false when that was so before. */
static bool set(struct registry_table *table, enum registry_index index,
                struct registry_place place, struct registry_schema *schema, bool is_present)
{
    if ((registry_find(table, index, place) != NULL) == is_present) {
        return false;
    }
    if (is_present) {
        struct registry_entry *entry = memory_allocate(sizeof *entry);
        *entry = (struct registry_entry){.place = place, .schema = schema};
        add(table, index, entry);
    } else {
        table->bytes -= bytes_of_entry(index, place);
        (void)ordered_set_remove(&table->indexes[index], &place);
    }
    return true;
}

/* ---- Schemas ---- */

size_t registry_content_bytes(const registry_content *content)
{
    size_t bytes =
        sizeof *content + (size_t)content->text.length + (size_t)content->metadata.length;
    for (int32_t i = 0; i < content->references_count; i++) {
        const registry_reference *reference = &content->references[i];
        bytes += sizeof *reference + (size_t)(reference->name.length + reference->subject.length);
    }
    return bytes;
}

static void *copy_to(char **end, const void *data, size_t length)
{
    void *copy = *end;
    *end += length;
    return length > 0 ? memcpy(copy, data, length) : copy;
}

static registry_content *copy_content(const registry_content *content)
{
    char *end = memory_allocate(registry_content_bytes(content));
    registry_content *copy = copy_to(&end, content, sizeof *content);
    copy->type.data = registry_type_find(content->type);
    copy->references = copy_to(&end, content->references,
                               (size_t)content->references_count * sizeof *content->references);
    copy->text.data = copy_to(&end, content->text.data, (size_t)content->text.length);
    copy->metadata.data = copy_to(&end, content->metadata.data, (size_t)content->metadata.length);
    for (int32_t i = 0; i < copy->references_count; i++) {
        registry_reference *reference = &copy->references[i];
        reference->name.data = copy_to(&end, reference->name.data, (size_t)reference->name.length);
        reference->subject.data =
            copy_to(&end, reference->subject.data, (size_t)reference->subject.length);
    }
    return copy;
}

static bool are_same_bytes(struct wire_bytes left, struct wire_bytes right)
{
    return left.length == right.length && (left.length == 0 || left.data == right.data ||
                                           memcmp(left.data, right.data, (size_t)left.length) == 0);
}

bool registry_content_same(const registry_content *left, const registry_content *right)
{
    bool is_same = wire_string_same(left->type, right->type) &&
                   left->references_count == right->references_count &&
                   are_same_bytes(left->text, right->text) &&
                   are_same_bytes(left->metadata, right->metadata);
    for (int32_t i = 0; is_same && i < left->references_count; i++) {
        is_same = wire_string_same(left->references[i].name, right->references[i].name) &&
                  wire_string_same(left->references[i].subject, right->references[i].subject) &&
                  left->references[i].version == right->references[i].version;
    }
    return is_same;
}

bool registry_record_fits(const struct registry_table *table, const struct registry_record *record)
{
    bool has_id = record->kind == REGISTRY_RECORD_SCHEMA || record->kind == REGISTRY_RECORD_USED_ID;
    const struct registry_schema *schema =
        has_id && !record->is_tombstone ? registry_schema_find(table, record->id) : NULL;
    if (schema != NULL && schema->content != NULL && record->kind == REGISTRY_RECORD_SCHEMA) {
        return registry_content_same(schema->content, &record->content);
    }
    return schema == NULL || (uuid_equal(&schema->guid, &record->guid) &&
                              wire_string_equal(record->content.type, schema->type));
}

static struct registry_schema *take_id(struct registry_table *table,
                                       const struct registry_record *record)
{
    struct registry_schema *schema = registry_schema_find(table, record->id);
    if (schema == NULL) {
        schema = memory_allocate(sizeof *schema);
        *schema = (struct registry_schema){.entry = {.place.id = record->id, .schema = schema},
                                           .guid = record->guid,
                                           .type = registry_type_find(record->content.type)};
        add(table, INDEX_IDS, &schema->entry);
    }
    return schema;
}

static void index_content(struct registry_table *table, struct registry_schema *schema,
                          bool is_present)
{
    struct registry_place place = registry_at_guid(&schema->guid);
    place.last = schema->entry.place.id;
    (void)set(table, INDEX_GUIDS, place, schema, is_present);
    place.name = registry_at_guid(&schema->bare_guid).name;
    (void)set(table, INDEX_GUIDS, place, schema, is_present);
    for (int32_t i = 0; i < schema->content->references_count; i++) {
        place.name = schema->content->references[i].subject;
        place.version = schema->content->references[i].version;
        (void)set(table, INDEX_REFERRERS, place, schema, is_present);
    }
    size_t bytes = registry_content_bytes(schema->content);
    table->bytes += is_present ? bytes : 0 - bytes;
}

/* ---- Owners ---- */

/* Each version counts as if it had its subject and schema alone, so the order of records is free.
 */
static size_t owned_bytes(const struct registry_entry *version)
{
    const registry_content *content = version->schema->content;
    return (size_t)(INDEXES + 2 + content->references_count) * ENTRY_BYTES +
           2 * (size_t)version->place.name.length +
           (size_t)version->owner->entry.place.name.length + registry_content_bytes(content);
}

static void disown(struct registry_table *table, struct registry_entry *version)
{
    struct registry_owner *owner = version->owner;
    if (owner == NULL) {
        return;
    }
    table->bytes -= (size_t)owner->entry.place.name.length;
    owner->bytes -= owned_bytes(version);
    version->owner = NULL;
    if (owner->bytes == 0) {
        (void)set(table, INDEX_OWNERS, owner->entry.place, NULL, false);
    }
}

static void set_owner(struct registry_table *table, struct registry_entry *version,
                      struct wire_string name)
{
    disown(table, version);
    if (name.length == 0) {
        return;
    }
    struct registry_owner *owner =
        (struct registry_owner *)registry_find(table, INDEX_OWNERS, registry_at(name, 0));
    if (owner == NULL) {
        owner = memory_allocate_zeroed(sizeof *owner + (size_t)name.length);
        owner->entry.place.name =
            (struct wire_string){memcpy(owner->name, name.data, (size_t)name.length), name.length};
        add(table, INDEX_OWNERS, &owner->entry);
    }
    version->owner = owner;
    owner->bytes += owned_bytes(version);
    table->bytes += (size_t)name.length; /* a snapshot repeats the name */
}

/* ---- Versions ---- */

static void set_live(struct registry_table *table, struct registry_subject *subject,
                     const struct registry_entry *version, bool is_live)
{
    if (set(table, INDEX_LIVE, version->place, version->schema, is_live)) {
        uint64_t hash = registry_mix((uint64_t)version->place.version << 32 |
                                     (uint32_t)registry_id_of(version));
        subject->live_sum += is_live ? hash : 0 - hash;
        version->schema->live_count += is_live ? 1 : (uint32_t)-1;
    }
}

static void remove_version(struct registry_table *table, struct registry_subject *subject,
                           struct registry_entry *version)
{
    struct registry_schema *schema = version->schema;
    struct registry_place place = version->place;
    set_live(table, subject, version, false);
    disown(table, version);
    (void)set(table, INDEX_VERSIONS, place, NULL, false);
    place.id = schema->entry.place.id;
    (void)set(table, INDEX_USES, place, NULL, false);
    subject->version_count--;
    if (--schema->version_count == 0) {
        index_content(table, schema, false);
        memory_free(schema->content);
        schema->content = NULL;
    }
}

static void take_version(struct registry_table *table, struct registry_subject *subject,
                         const struct registry_record *record)
{
    struct registry_place place = registry_at(subject->entry.place.name, record->version);
    struct registry_entry *old = registry_find(table, INDEX_VERSIONS, place);
    if (old != NULL && (record->is_tombstone || registry_id_of(old) != record->id)) {
        remove_version(table, subject, old);
    }
    if (record->is_tombstone) {
        return;
    }
    struct registry_schema *schema = take_id(table, record);
    if (schema->content == NULL) {
        schema->content = copy_content(&record->content);
        schema->bare_guid = record->content.metadata.length > 0
                                ? registry_bare_guid_of(&record->content)
                                : schema->guid;
        index_content(table, schema, true);
    }
    if (set(table, INDEX_VERSIONS, place, schema, true)) {
        (void)set(table, INDEX_USES,
                  (struct registry_place){record->id, place.name, place.version, 0}, schema, true);
        subject->version_count++;
        schema->version_count++;
    }
    struct registry_entry *version = registry_find(table, INDEX_VERSIONS, place);
    set_live(table, subject, version, !record->is_deleted);
    set_owner(table, version, record->owner);
}

/* ---- Records ---- */

static struct registry_subject *take_subject(struct registry_table *table, struct wire_string name)
{
    struct registry_subject *subject = registry_subject_find(table, name);
    if (subject == NULL) {
        subject = memory_allocate_zeroed(sizeof *subject + (size_t)name.length);
        char *end = subject->name;
        subject->entry.place.name =
            (struct wire_string){copy_to(&end, name.data, (size_t)name.length), name.length};
        add(table, INDEX_SUBJECTS, &subject->entry);
    }
    return subject;
}

void registry_take(struct registry_table *table, const struct registry_record *record)
{
    if (!registry_record_fits(table, record)) {
        return;
    }
    if (record->kind == REGISTRY_RECORD_USED_ID) {
        (void)take_id(table, record);
        return;
    }
    if (record->kind == REGISTRY_RECORD_RESERVATION) {
        table->reserved_id = record->id > table->reserved_id ? record->id : table->reserved_id;
        return;
    }
    struct registry_subject *subject = take_subject(table, record->subject);
    if (record->kind == REGISTRY_RECORD_SCHEMA) {
        take_version(table, subject, record);
    } else if (record->kind == REGISTRY_RECORD_DELETE_SUBJECT) {
        struct registry_entry *live;
        while ((live = registry_last(table, INDEX_LIVE,
                                     registry_at(record->subject, record->version))) != NULL) {
            struct registry_entry version = *live;
            set_live(table, subject, &version, false);
        }
    } else {
        subject->settings[record->kind] = record->setting;
        if (record->kind == REGISTRY_RECORD_CONFIG) {
            memcpy(subject->options, record->options, sizeof subject->options);
        }
    }
    if (subject->version_count == 0 && subject->settings[REGISTRY_RECORD_CONFIG] == NULL &&
        subject->settings[REGISTRY_RECORD_MODE] == NULL &&
        !registry_has_options(subject->options)) {
        (void)set(table, INDEX_SUBJECTS, subject->entry.place, NULL, false);
    }
}

static void take(void *table, const struct registry_record *record)
{
    registry_take(table, record);
}

void registry_table_apply(struct registry_table *table, const uint8_t *data, size_t length)
{
    struct wire_batch batch;
    bool is_batch = wire_batch_read(&batch, data, length);
    require(is_batch);
    struct wire_record_reader *reader = wire_record_reader_open(&batch, SIZE_MAX);
    struct wire_record record;
    while (wire_record_reader_next(reader, &record)) {
        (void)registry_record_read(record.key, record.value, take, table);
    }
    wire_record_reader_close(reader);
}

/* ---- The table ---- */

struct registry_table *registry_table_new(size_t bytes_max)
{
    struct registry_table *table = memory_allocate_zeroed(sizeof *table);
    table->bytes_max = bytes_max;
    for (size_t i = 0; i < INDEXES; i++) {
        ordered_set_init(&table->indexes[i], compare);
    }
    return table;
}

void registry_table_clear(struct registry_table *table)
{
    list_for_each(&table->indexes[INDEX_IDS].nodes, link)
    {
        memory_free(container_of(link, struct registry_schema, entry.node.link)->content);
    }
    for (size_t i = 0; i < INDEXES; i++) {
        ordered_set_clear(&table->indexes[i]);
    }
    table->bytes = 0;
    table->reserved_id = 0;
}

void registry_table_free(struct registry_table *table)
{
    registry_table_clear(table);
    memory_free(table);
}
