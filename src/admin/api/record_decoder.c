/* SPDX-License-Identifier: Apache-2.0
 *
 * record_decoder.c -- see record_decoder.h.
 */
#include "admin/api/record_decoder.h"

#include "admin/api/page.h"
#include "base/big_endian.h"
#include "base/memory.h"
#include "registry/registry.h"

#include <stdio.h>
#include <string.h>

/* Returns NULL when the decoder has no room for another schema. */
static const struct known_schema *find_schema(struct record_decoder *decoder, struct schema_key key)
{
    for (size_t i = 0; i < decoder->count; i++) {
        if (decoder->known[i].key.id == key.id &&
            uuid_equal(&decoder->known[i].key.guid, &key.guid)) {
            return &decoder->known[i];
        }
    }
    if (decoder->count == RECORD_DECODER_SCHEMAS_MAX) {
        return NULL;
    }
    struct known_schema *known = &decoder->known[decoder->count++];
    if (decoder->outage != NULL) {
        *known = *decoder->outage;
    } else {
        struct schema_failure failure = {0};
        known->schema = schema_source_load(decoder->source, key, &failure);
        (void)snprintf(known->problem, sizeof known->problem, "%.*s", SCHEMA_MESSAGE_BYTES - 1,
                       failure.message);
        decoder->outage =
            known->schema == NULL && failure.code >= REGISTRY_STORE_FAILED ? known : NULL;
    }
    known->key = key;
    return known;
}

/* An id in a header has Protobuf's message indexes behind it, which belong before the payload. */
static void decode_payload(struct decoded_part *part, struct wire_bytes place,
                           struct wire_bytes bytes, size_t id_bytes, bool is_readable)
{
    size_t head = (size_t)place.length - id_bytes;
    size_t rest = place.data != bytes.data ? (size_t)bytes.length : 0;
    uint8_t *payload = memory_allocate(head + rest);
    memcpy(payload, place.data + id_bytes, head);
    if (rest > 0) {
        memcpy(payload + head, bytes.data, rest);
    }
    if (!(is_readable ? schema_decode_readable : schema_decode)(part->schema, payload, head + rest,
                                                                &part->json, &part->error)) {
        part->json = (struct schema_bytes){0};
    }
    memory_free(payload);
}

size_t record_decoder_decode(struct record_decoder *decoder, const struct wire_record *record,
                             enum wire_record_part which, struct decoded_part *part)
{
    struct wire_bytes bytes = wire_record_part(record, which);
    struct wire_schema_id id;
    if (bytes.length < 0 || !wire_record_schema_id(record, which, &id)) {
        return 0;
    }
    bool is_guid = id.bytes[0] == WIRE_SCHEMA_GUID;
    struct schema_key key = {.id = is_guid ? 0 : (int32_t)big_endian_get(id.bytes + 1, 4)};
    memcpy(key.guid.bytes, id.bytes + 1, is_guid ? sizeof key.guid.bytes : 0);
    if (key.id <= 0 && uuid_is_zero(&key.guid)) {
        return 0; /* a plain number, as Java's LongSerializer writes it */
    }
    const struct known_schema *known = find_schema(decoder, key);
    part->key = key;
    part->schema = known != NULL ? known->schema : NULL;
    if (part->schema == NULL) {
        (void)snprintf(part->error.message, sizeof part->error.message, "%s",
                       known != NULL ? known->problem
                                     : "the records of this page name too many schemas");
        return 0;
    }
    decode_payload(part, wire_record_schema_place(record, which), bytes,
                   is_guid ? WIRE_SCHEMA_GUID_BYTES : WIRE_SCHEMA_NUMBER_BYTES,
                   decoder->is_readable);
    return part->error.too_large ? SCHEMA_RECORD_BYTES_MAX : part->json.length;
}

void decoded_part_describe(const struct decoded_part *part, json_t *shown)
{
    const struct schema_key *key = &part->key;
    if (key->id == 0 && uuid_is_zero(&key->guid)) {
        return;
    }
    char guid[UUID_HEX_LENGTH + 1];
    const char *type = part->schema != NULL ? schema_type_name(schema_type_of(part->schema)) : NULL;
    json_object_set_new(shown, "schema",
                        key->id > 0 ? json_pack("{si ss?}", "id", key->id, "type", type)
                                    : json_pack("{ss ss?}", "guid",
                                                uuid_format_hex(&key->guid, guid), "type", type));
    if (part->json.data == NULL) {
        json_object_set_new(shown, "undecoded", page_text(wire_string_from(part->error.message)));
    }
}

void record_decoder_end(struct record_decoder *decoder)
{
    for (size_t i = 0; i < decoder->count; i++) {
        schema_free(decoder->known[i].schema);
    }
}
