/* SPDX-License-Identifier: Apache-2.0
 *
 * schema_source.h -- reads schemas from the registry's leader, caches them by id and GUID, and
 * parses them with their references.  Callers check the rights.
 *
 * A description is a schema in the JSON of the REST API: {id, guid, schemaType, references,
 * schema, metadata}. Only the leader says that a schema is unknown.
 *
 * Locality: any thread that may block.
 */
#ifndef ADMIN_CALL_SCHEMA_SOURCE_H
#define ADMIN_CALL_SCHEMA_SOURCE_H

#include "admin/call/registry_client.h"
#include "admin/call/schema_cache.h"
#include "schema/schema.h"

#include <jansson.h>

struct schema_source;

/* A function that returns NULL or false has filled its failure. */
struct schema_failure {
    int code; /* the error_code of the REST API */
    char message[(SCHEMA_REASONS_MAX + 1) * SCHEMA_MESSAGE_BYTES]; /* may be invalid UTF-8 */
};

/* Returns false. */
bool schema_failure_set(struct schema_failure *failure, int code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

struct schema_source *schema_source_new(struct broker *broker);
/* Accepts NULL. */
void schema_source_free(struct schema_source *source);

/* Calls registry_ask().  The caller frees the answer in every case. */
bool schema_source_ask(struct schema_source *source, const struct call_registry_request *request,
                       struct registry_answer *answer, struct schema_failure *failure);

/* Returns the description of an entry.  form SCHEMA_SERIALIZED converts a Protobuf text,
 * and SCHEMA_RESOLVED replaces the references of an Avro text with their types. */
json_t *schema_source_describe(struct schema_source *source,
                               const struct call_registry_response_entry *entry,
                               enum schema_form form, struct schema_failure *failure);
/* Returns the text of a description, which the caller frees with free(). */
char *schema_source_get(struct schema_source *source, struct schema_key key,
                        struct schema_failure *failure);
/* Does the same from the cache alone, and never blocks. */
char *schema_source_peek(struct schema_source *source, struct schema_key key);

/* Return a parsed schema, which the caller frees with schema_free().  The description needs no id
 * and no GUID. */
struct schema *schema_source_parse(struct schema_source *source, const json_t *description,
                                   struct schema_failure *failure);
struct schema *schema_source_load(struct schema_source *source, struct schema_key key,
                                  struct schema_failure *failure);

#endif
