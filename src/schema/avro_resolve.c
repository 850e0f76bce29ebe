/* SPDX-License-Identifier: Apache-2.0
 *
 * avro_resolve.c -- decides by the schema resolution of Avro's specification whether a reader can
 * read all that a writer can write.  Logical types do not count, as in Java's SchemaCompatibility.
 */
#include "schema/avro.h"

#include <string.h>

enum {
    DEPTH_MAX = 8 * SCHEMA_NESTING_MAX, /* named types nest deeper than their text */
    PAIR_STEPS = 8,                     /* for the memory of a remembered pair */
};

struct comparison {
    struct schema_reasons *reasons;
    struct map pairs; /* of named types: the reader if it reads the writer, else this comparison */
    const struct avro_type *record; /* the reader's innermost record; NULL: none */
    const struct avro_member *field;
    size_t steps;
    size_t depth;
};

/* Adds a reason that begins with the place.  Returns false. */
__attribute__((format(printf, 2, 3))) static bool refuse(struct comparison *comparison,
                                                         const char *format, ...)
{
    if (comparison->reasons->count == SCHEMA_REASONS_MAX) {
        return false;
    }
    char rule[SCHEMA_MESSAGE_BYTES];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(rule, sizeof rule, format, arguments);
    va_end(arguments);
    if (comparison->record == NULL) {
        schema_reason_add(comparison->reasons, "%s", rule);
    } else {
        schema_reason_add(comparison->reasons, "field '%.60s' of '%.80s': %s",
                          comparison->field->name, comparison->record->name, rule);
    }
    return false;
}

static bool spend(struct comparison *comparison, size_t steps)
{
    comparison->steps += steps;
    return comparison->steps <= SCHEMA_STEPS_MAX;
}

/* Returns whether the two match without a look inside: by kind and name, or by a promotion. */
static bool matches(const struct avro_type *reader, const struct avro_type *writer)
{
    if (reader->kind == writer->kind) {
        return strcmp(reader->short_name, writer->short_name) == 0 ||
               json_object_get(reader->aliases, writer->name) != NULL;
    }
    return (writer->kind >= AVRO_INT && writer->kind < reader->kind &&
            reader->kind <= AVRO_DOUBLE) ||
           (reader->kind == AVRO_BYTES && writer->kind == AVRO_STRING) ||
           (reader->kind == AVRO_STRING && writer->kind == AVRO_BYTES);
}

static bool reads(struct comparison *comparison, const struct avro_type *reader,
                  const struct avro_type *writer);

static bool field_reads(struct comparison *comparison, const struct avro_member *field,
                        const struct avro_type *writer)
{
    const struct avro_member *written = avro_member_named(writer, field->name);
    for (void *alias = json_object_iter(field->aliases); alias != NULL && spend(comparison, 1);
         alias = json_object_iter_next(field->aliases, alias)) {
        const struct avro_member *other = avro_member_named(writer, json_object_iter_key(alias));
        if (other != NULL && written != NULL && other != written) {
            return refuse(comparison,
                          "name and aliases match two fields of the writer, '%.60s' and '%.60s'",
                          written->name, other->name);
        }
        written = other != NULL ? other : written;
    }
    if (written != NULL) {
        return reads(comparison, field->type, written->type);
    }
    return field->default_value != NULL ||
           refuse(comparison, "the writer lacks this field, and the reader has no default for it");
}

static bool members_read(struct comparison *comparison, const struct avro_type *reader,
                         const struct avro_type *writer)
{
    bool result = true;
    if (reader->kind == AVRO_ENUM) {
        for (size_t i = 0; i < writer->member_count && spend(comparison, 1); i++) {
            const char *symbol = writer->members[i].name;
            if (reader->default_symbol == NULL && avro_member_named(reader, symbol) == NULL) {
                result = refuse(comparison,
                                "the reader's enum '%.80s' lacks the writer's symbol '%.60s', and "
                                "has no default",
                                reader->name, symbol);
            }
        }
        return result;
    }
    const struct avro_type *outer_record = comparison->record;
    const struct avro_member *outer_field = comparison->field;
    comparison->record = reader;
    for (size_t i = 0; i < reader->member_count && spend(comparison, 1); i++) {
        comparison->field = &reader->members[i];
        result &= field_reads(comparison, &reader->members[i], writer);
    }
    comparison->record = outer_record;
    comparison->field = outer_field;
    return result;
}

/* Compares each pair once.  A pair counts as compatible while it is compared, which ends recursion.
 */
static bool pair_reads(struct comparison *comparison, const struct avro_type *reader,
                       const struct avro_type *writer)
{
    uint64_t pair = (uint64_t)reader->number << 32 | writer->number;
    const void *known = map_get(&comparison->pairs, pair);
    if (known != NULL) {
        return known == reader ||
               refuse(comparison, "the reader's '%.80s' cannot read the writer's", reader->name);
    }
    map_put(&comparison->pairs, pair, (void *)reader);
    if (spend(comparison, PAIR_STEPS) && members_read(comparison, reader, writer)) {
        return true;
    }
    map_put(&comparison->pairs, pair, comparison);
    return false;
}

static bool some_branch_reads(struct comparison *comparison, const struct avro_type *reader,
                              const struct avro_type *writer)
{
    size_t reasons_before = comparison->reasons->count;
    bool has_match = false;
    for (size_t i = 0; i < reader->member_count && spend(comparison, 1); i++) {
        if (matches(reader->members[i].type, writer)) {
            has_match = true;
            if (reads(comparison, reader->members[i].type, writer)) {
                comparison->reasons->count = reasons_before;
                return true;
            }
        }
    }
    return !has_match &&
           refuse(comparison, "the reader's union has no branch for the writer's %.80s",
                  writer->name);
}

static bool kinds_read(struct comparison *comparison, const struct avro_type *reader,
                       const struct avro_type *writer)
{
    if (writer->kind == AVRO_UNION) {
        bool result = true;
        for (size_t i = 0; i < writer->member_count && spend(comparison, 1); i++) {
            result &= reads(comparison, reader, writer->members[i].type);
        }
        return result;
    }
    if (reader->kind == AVRO_UNION) {
        return some_branch_reads(comparison, reader, writer);
    }
    if (!matches(reader, writer)) {
        return refuse(comparison, "the reader's %.80s cannot read the writer's %.80s%s",
                      reader->name, writer->name,
                      reader->kind == writer->kind ? " without an alias for that name" : "");
    }
    if (reader->kind == AVRO_RECORD || reader->kind == AVRO_ENUM) {
        return pair_reads(comparison, reader, writer);
    }
    if (reader->items != NULL) {
        return reads(comparison, reader->items, writer->items);
    }
    return reader->size_bytes == writer->size_bytes ||
           refuse(comparison,
                  "the reader's fixed '%.80s' has the size %zu, but the writer's has %zu",
                  reader->name, reader->size_bytes, writer->size_bytes);
}

static bool reads(struct comparison *comparison, const struct avro_type *reader,
                  const struct avro_type *writer)
{
    comparison->depth++;
    bool result = spend(comparison, comparison->depth > DEPTH_MAX ? SCHEMA_STEPS_MAX : 1) &&
                  kinds_read(comparison, reader, writer);
    comparison->depth--;
    return result;
}

void avro_reads(const void *reader, const void *writer, struct schema_reasons *reasons)
{
    struct comparison comparison = {.reasons = reasons};
    reads(&comparison, ((const struct avro_schema *)reader)->root,
          ((const struct avro_schema *)writer)->root);
    map_free(&comparison.pairs);
    if (comparison.steps > SCHEMA_STEPS_MAX) { /* the loops ended early, so no verdict holds */
        reasons->count = 0;
        schema_reason_add(reasons, "the comparison exceeds the limit of %d steps or %d levels",
                          SCHEMA_STEPS_MAX, DEPTH_MAX);
    }
}
