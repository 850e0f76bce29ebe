/* SPDX-License-Identifier: Apache-2.0
 *
 * table_private.h -- the indexes of the registry's table, and the state of a request on it.
 *
 * Every index is an ordered set of places, so a look-up takes logarithmic time and a listing can go
 * on from any place.
 *
 * Private: for this folder alone.
 */
#ifndef REGISTRY_TABLE_PRIVATE_H
#define REGISTRY_TABLE_PRIVATE_H

#include "base/ordered_set.h"
#include "registry/record.h"
#include "registry/table.h"

/* The comments name the parts of a place that the index uses. */
enum registry_index {
    INDEX_SUBJECTS,  /* name: a registry_subject; the empty name has the global settings */
    INDEX_IDS,       /* id: a registry_schema, for ever */
    INDEX_VERSIONS,  /* name of the subject, version */
    INDEX_LIVE,      /* the same, without soft-deleted versions */
    INDEX_USES,      /* id, name of the subject, version */
    INDEX_GUIDS,     /* either GUID as name, last: the id; only schemas with content */
    INDEX_REFERRERS, /* name and version that a reference names, last: the id of its schema */
    INDEX_OWNERS,    /* name: a registry_owner */
    INDEXES,
};

/* Ordered by its members from the first to the last. */
struct registry_place {
    int32_t id;
    struct wire_string name; /* lies in a subject or a schema that outlives the entry */
    int32_t version;
    int32_t last;
};

struct registry_entry {
    struct ordered_node node;
    struct registry_place place;
    struct registry_schema *schema; /* NULL for a subject or an owner */
    struct registry_owner *owner;   /* only in INDEX_VERSIONS; NULL: nobody */
};

/* A user, while versions that this user has registered exist. */
struct registry_owner {
    struct registry_entry entry;
    size_t bytes;
    char name[];
};

struct registry_subject {
    struct registry_entry entry;
    const char *settings[REGISTRY_SETTINGS]; /* NULL: none of its own */
    const char *options[REGISTRY_OPTIONS];   /* the same */
    uint32_t version_count;
    uint64_t live_sum; /* of a hash of each live version and its id */
    char name[];
};

/* An id keeps its type and GUID after its last version, so that it never gets another schema. */
struct registry_schema {
    struct registry_entry entry;
    struct uuid guid;
    struct uuid bare_guid; /* without the metadata; only with content */
    const char *type;
    uint32_t version_count;
    uint32_t live_count;
    registry_content *content; /* one allocation; NULL without a version */
};

struct registry_table {
    struct ordered_set indexes[INDEXES];
    size_t bytes;
    size_t bytes_max;
    int32_t reserved_id; /* new schemas get higher ids */
};

/* ---- table.c ---- */

/* These return NULL when there is no such entry.  first and last return the nearest entry at or
 * after, and at or before the place, if its id and name are those of the place. */
struct registry_entry *registry_find(const struct registry_table *table, enum registry_index index,
                                     struct registry_place place);
struct registry_entry *registry_seek(const struct registry_table *table, enum registry_index index,
                                     struct registry_place place);
struct registry_entry *registry_first(const struct registry_table *table, enum registry_index index,
                                      struct registry_place place);
struct registry_entry *registry_last(const struct registry_table *table, enum registry_index index,
                                     struct registry_place place);
struct registry_entry *registry_next(const struct registry_table *table, enum registry_index index,
                                     const struct registry_entry *entry);
struct registry_subject *registry_subject_find(const struct registry_table *table,
                                               struct wire_string name);
struct registry_schema *registry_schema_find(const struct registry_table *table, int32_t id);
/* Returns the version in INDEX_VERSIONS or INDEX_LIVE; REGISTRY_LATEST gives the highest. */
struct registry_entry *registry_version_find(const struct registry_table *table,
                                             enum registry_index index, struct wire_string subject,
                                             int32_t version);
/* Returns the highest id that is given or reserved, or 0. */
int32_t registry_highest_id(const struct registry_table *table);
/* Takes an entry whose place names a version. */
bool registry_is_live(const struct registry_table *table, const struct registry_entry *version);

/* Walks the entries that have the id and the name of a place, from this place on. */
#define registry_for_each(table, index, from, entry)                                               \
    for (const struct registry_entry *(entry) = registry_first(table, index, from);                \
         (entry) != NULL; (entry) = registry_following(table, index, entry))
struct registry_entry *registry_following(const struct registry_table *table,
                                          enum registry_index index,
                                          const struct registry_entry *entry);

static inline struct registry_place registry_at(struct wire_string name, int32_t version)
{
    return (struct registry_place){.name = name, .version = version};
}

static inline struct registry_place registry_at_guid(const struct uuid *guid)
{
    return registry_at((struct wire_string){(const char *)guid->bytes, sizeof *guid}, 0);
}

static inline int32_t registry_id_of(const struct registry_entry *entry)
{
    return entry->schema->entry.place.id;
}

static inline struct wire_string registry_owner_of(const struct registry_entry *version)
{
    return version->owner != NULL ? version->owner->entry.place.name : wire_string_from("");
}

/* Spreads the bits, alike on every broker: the finalizer of SplitMix64. */
static inline uint64_t registry_mix(uint64_t value)
{
    value = (value ^ value >> 30) * 0xbf58476d1ce4e5b9u;
    value = (value ^ value >> 27) * 0x94d049bb133111ebu;
    return value ^ value >> 31;
}

/* Returns false when the record gives its id another schema than the table does. */
bool registry_record_fits(const struct registry_table *table, const struct registry_record *record);
size_t registry_content_bytes(const registry_content *content);
bool registry_content_same(const registry_content *left, const registry_content *right);
/* Skips a record that does not fit. */
void registry_take(struct registry_table *table, const struct registry_record *record);

/* ---- serve.c, read.c, write.c ---- */

struct registry_work {
    const struct registry_table *table;
    const struct call_registry_request *request;
    registry_content content; /* of the request, as are the next two */
    registry_reference references[REGISTRY_REFERENCES_MAX];
    struct uuid guid;
    struct call_registry_response response; /* points into the table and the request */
    uint32_t entries_capacity;
    uint32_t versions_capacity;
    struct wire_batch_writer batch; /* of a write */
    bool purges;
    char message[2 * REGISTRY_NAME_BYTES_MAX + 256];
};

/* Gives the response an error, and returns false. */
bool registry_refuse(struct registry_work *work, enum registry_code code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
#define TEXT(string) (string).length, (string).data /* for %.*s */

/* Adds a version to the response. */
struct call_registry_response_entry *registry_answer_with(struct registry_work *work,
                                                          const struct registry_entry *version);
/* Returns a version of the request's subject, or NULL after refusing the request. */
const struct registry_entry *registry_need_version(struct registry_work *work,
                                                   enum registry_index index, int32_t version);
/* Returns the subject's highest version with the schema of the request, or NULL.  A look-up
 * without metadata finds a version with any. */
const struct registry_entry *registry_look_up(const struct registry_work *work,
                                              enum registry_filter filter);
void registry_read(struct registry_work *work);
void registry_write(struct registry_work *work);

#endif
