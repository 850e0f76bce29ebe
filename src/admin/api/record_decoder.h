/* SPDX-License-Identifier: Apache-2.0
 *
 * record_decoder.h -- decodes keys and values that name a schema of the registry.  A decoder lives
 * for one response, and asks for each schema once.
 *
 * Locality: a worker's thread, which may wait for the registry.
 */
#ifndef ADMIN_API_RECORD_DECODER_H
#define ADMIN_API_RECORD_DECODER_H

#include "admin/call/schema_source.h"
#include "schema/schema.h"
#include "wire/schema_id.h"

#include <jansson.h>

#define RECORD_DECODER_SCHEMAS_MAX 32

/* All zero at first, but for the first two fields. */
struct record_decoder {
    struct schema_source *source;
    bool is_readable; /* decodes logical types too */
    size_t count;
    struct known_schema {
        struct schema_key key;
        struct schema *schema; /* NULL: problem says why */
        char problem[SCHEMA_MESSAGE_BYTES];
    } known[RECORD_DECODER_SCHEMAS_MAX];
    const struct known_schema *outage; /* the registry has not answered, and is not asked again */
};

/* A key or a value; all zero if it names no schema. */
struct decoded_part {
    struct schema_key key;
    const struct schema *schema;
    struct schema_bytes json; /* the caller frees its data; NULL: error says why */
    struct schema_error error;
};

/* Fills a zeroed part.  Returns the work in bytes. */
size_t record_decoder_decode(struct record_decoder *decoder, const struct wire_record *record,
                             enum wire_record_part which, struct decoded_part *part);
/* Adds the fields "schema" and "undecoded" to a key or value, where they apply. */
void decoded_part_describe(const struct decoded_part *part, json_t *shown);
void record_decoder_end(struct record_decoder *decoder);

#endif
