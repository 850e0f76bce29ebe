/* SPDX-License-Identifier: Apache-2.0
 *
 * record.h -- the records of _schemas, in the JSON of Confluent's registry
 * (docs/internals/design/registry.md).
 *
 * Locality: any; pure.
 */
#ifndef REGISTRY_RECORD_H
#define REGISTRY_RECORD_H

#include "registry/registry.h"
#include "wire/batch.h"

typedef struct call_registry_response_content registry_content;
typedef struct call_registry_response_reference registry_reference;

enum registry_record_kind {
    REGISTRY_RECORD_CONFIG, /* the first two are also the places of a subject's settings */
    REGISTRY_RECORD_MODE,
    REGISTRY_RECORD_SCHEMA,
    REGISTRY_RECORD_DELETE_SUBJECT,
    REGISTRY_RECORD_USED_ID,     /* keeps an id taken when its last version is gone */
    REGISTRY_RECORD_RESERVATION, /* of the ids up to one, for imports */
};
#define REGISTRY_SETTINGS 2

/* The parts of a config beside its level. */
enum registry_option { REGISTRY_NORMALIZE, REGISTRY_POLICY, REGISTRY_OPTIONS };

struct registry_record {
    enum registry_record_kind kind;
    bool is_tombstone;
    bool is_deleted;
    struct wire_string subject; /* empty: the whole registry */
    int32_t version;
    int32_t id;
    struct uuid guid;
    const char *setting;                   /* of registry_setting_find() */
    registry_content content;              /* of a used id: only the type */
    const char *options[REGISTRY_OPTIONS]; /* of registry_option_find() */
    struct wire_string owner;              /* of a version; empty: nobody */
};

/* All return the constant that equals the name, or NULL.  So pointers can be compared. */
const char *registry_setting_find(enum registry_record_kind kind, struct wire_string name);
const char *registry_option_find(enum registry_option option, struct wire_string name);
const char *registry_type_find(struct wire_string name);

static inline bool registry_has_options(const char *const options[REGISTRY_OPTIONS])
{
    return options[REGISTRY_NORMALIZE] != NULL || options[REGISTRY_POLICY] != NULL;
}

/* Returns true for plain text (base/escape.h) of 1 to REGISTRY_NAME_BYTES_MAX bytes. */
bool registry_name_is_valid(struct wire_string name);
/* Checks the type, the size and the references.  The syntax is the caller's matter. */
bool registry_content_is_valid(const registry_content *content);
struct uuid registry_guid_of(const registry_content *content);
/* Returns the GUID that the content would have without its metadata. */
struct uuid registry_bare_guid_of(const registry_content *content);

/* Adds a valid record to the batch.  Returns false when the text of a schema is not UTF-8. */
bool registry_record_write(const struct registry_record *record, struct wire_batch_writer *batch);
/* Calls take with the borrowed record.  Returns false instead for an unknown or invalid one. */
bool registry_record_read(struct wire_bytes key, struct wire_bytes value,
                          void (*take)(void *context, const struct registry_record *record),
                          void *context);

#endif
