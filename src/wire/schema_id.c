/* SPDX-License-Identifier: Apache-2.0
 *
 * schema_id.c -- see schema_id.h.
 */
#include "wire/schema_id.h"

#include "base/big_endian.h"

#include <string.h>

struct wire_schema_id wire_schema_id_of_number(int32_t number)
{
    struct wire_schema_id id = {{WIRE_SCHEMA_NUMBER}};
    big_endian_put(id.bytes + 1, (uint32_t)number, sizeof number);
    return id;
}

struct wire_schema_id wire_schema_id_of_guid(const struct uuid *guid)
{
    struct wire_schema_id id = {{WIRE_SCHEMA_GUID}};
    memcpy(id.bytes + 1, guid->bytes, sizeof guid->bytes);
    return id;
}

struct wire_bytes wire_record_schema_place(const struct wire_record *record,
                                           enum wire_record_part part)
{
    const char *name = part == WIRE_RECORD_KEY ? WIRE_SCHEMA_KEY_HEADER : WIRE_SCHEMA_VALUE_HEADER;
    struct wire_bytes place = wire_record_part(record, part);
    struct wire_header header;
    for (struct wire_bytes headers = record->headers; wire_header_take(&headers, &header);) {
        if (header.value.length >= 0 && (size_t)header.key.length == strlen(name) &&
            memcmp(header.key.data, name, strlen(name)) == 0) {
            place = header.value;
        }
    }
    return place;
}

bool wire_record_schema_id(const struct wire_record *record, enum wire_record_part part,
                           struct wire_schema_id *id)
{
    struct wire_bytes place = wire_record_schema_place(record, part);
    *id = (struct wire_schema_id){0};
    if (place.length >= WIRE_SCHEMA_NUMBER_BYTES && place.data[0] == WIRE_SCHEMA_NUMBER) {
        memcpy(id->bytes, place.data, WIRE_SCHEMA_NUMBER_BYTES);
        return true;
    }
    if (place.length >= WIRE_SCHEMA_GUID_BYTES && place.data[0] == WIRE_SCHEMA_GUID) {
        memcpy(id->bytes, place.data, WIRE_SCHEMA_GUID_BYTES);
        return true;
    }
    return false;
}

/* Returns false when the id is new and finds no room. */
static bool add(struct wire_schema_ids *ids, const struct wire_schema_id *id)
{
    for (uint32_t i = 0; i < ids->count; i++) {
        if (memcmp(&ids->ids[i], id, sizeof *id) == 0) {
            return true;
        }
    }
    if (ids->count == WIRE_SCHEMA_IDS_MAX) {
        return false;
    }
    ids->ids[ids->count++] = *id;
    return true;
}

void wire_schema_ids_note(struct wire_schema_ids ids[WIRE_RECORD_PARTS],
                          const struct wire_record *record)
{
    for (enum wire_record_part part = 0; part < WIRE_RECORD_PARTS; part++) {
        struct wire_schema_id id;
        if (ids[part].is_wanted && wire_record_part(record, part).length >= 0 &&
            !(wire_record_schema_id(record, part, &id) && add(&ids[part], &id))) {
            ids[part].is_partial = true;
        }
    }
}
