/* SPDX-License-Identifier: Apache-2.0
 *
 * schema_id.h -- finds the ids with which records name their schemas, in Confluent's wire format.
 *
 * An id is the byte 0 and a big-endian number of 32 bits, or the byte 1 and a GUID.  It stands in
 * the last header __key_schema_id or __value_schema_id, or else at the start of the key or value.
 *
 * Locality: plain data.
 */
#ifndef WIRE_SCHEMA_ID_H
#define WIRE_SCHEMA_ID_H

#include "base/uuid.h"
#include "wire/batch.h"

#define WIRE_SCHEMA_KEY_HEADER "__key_schema_id"
#define WIRE_SCHEMA_VALUE_HEADER "__value_schema_id"
#define WIRE_SCHEMA_NUMBER_BYTES 5
#define WIRE_SCHEMA_GUID_BYTES 17
#define WIRE_SCHEMA_IDS_MAX 4

enum wire_schema_magic { WIRE_SCHEMA_NUMBER, WIRE_SCHEMA_GUID };
enum wire_record_part { WIRE_RECORD_KEY, WIRE_RECORD_VALUE, WIRE_RECORD_PARTS };

struct wire_schema_id {
    uint8_t bytes[WIRE_SCHEMA_GUID_BYTES]; /* as in the record, and then zeros */
};

struct wire_schema_id wire_schema_id_of_number(int32_t number);
struct wire_schema_id wire_schema_id_of_guid(const struct uuid *guid);

/* Returns the bytes that begin with the id, if there is one: a header's value, or the part. */
struct wire_bytes wire_record_schema_place(const struct wire_record *record,
                                           enum wire_record_part part);
/* Returns false when the key or value, which must not be null, has no id. */
bool wire_record_schema_id(const struct wire_record *record, enum wire_record_part part,
                           struct wire_schema_id *id);

static inline struct wire_bytes wire_record_part(const struct wire_record *record,
                                                 enum wire_record_part part)
{
    return part == WIRE_RECORD_KEY ? record->key : record->value;
}

/* The different ids in the keys or in the values of one batch.  Null ones do not count. */
struct wire_schema_ids {
    bool is_wanted;  /* set by the owner, which zeroes the rest */
    bool is_partial; /* a record has no id, or one for which there is no room here */
    uint8_t count;
    struct wire_schema_id ids[WIRE_SCHEMA_IDS_MAX];
};

void wire_schema_ids_note(struct wire_schema_ids ids[WIRE_RECORD_PARTS],
                          const struct wire_record *record);

#endif
