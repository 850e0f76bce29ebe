/* SPDX-License-Identifier: Apache-2.0
 *
 * avro_print.c -- prints an Avro schema byte for byte as Apache Avro's Java library does.  The
 * normalized form also sorts properties, aliases and the keys of defaults.
 */
#include "schema/avro.h"

#include "base/memory.h"

#include <string.h>

/* Keys that are no properties.  Java drops them where they have no meaning. */
static const char *const field_keys[] = {"default", "doc",     "name", "order",
                                         "type",    "aliases", NULL};
static const char *const enum_keys[] = {"default", "doc",       "fields",  "items",
                                        "name",    "namespace", "size",    "symbols",
                                        "values",  "type",      "aliases", NULL};
static const char *const *const type_keys = enum_keys + 1;

struct printer {
    struct schema_output output;
    bool sorted;
    bool resolves;
    bool is_too_deep; /* the types of references can form a chain of any length */
    int depth;
    bool *is_printed; /* by the number of a type */
};

static void put(struct printer *printer, const char *text)
{
    schema_output_text(&printer->output, text);
}

static void put_string(struct printer *printer, const char *before, const char *text)
{
    put(printer, before);
    json_text_string(&printer->output, text, strlen(text));
}

static void put_value(struct printer *printer, const char *before, const json_t *value)
{
    put(printer, before);
    json_text_value(&printer->output, value, printer->sorted);
}

static bool is_among(const char *text, const char *const *list)
{
    while (*list != NULL && strcmp(*list, text) != 0) {
        list++;
    }
    return *list != NULL;
}

static bool is_in_namespace(const char *full_name, const struct avro_type *scope)
{
    const char *dot = strrchr(full_name, '.');
    size_t length = dot != NULL ? (size_t)(dot - full_name) : 0;
    return length == (scope != NULL ? scope->namespace_length : 0) &&
           (length == 0 || memcmp(full_name, scope->name, length) == 0);
}

/* Drops the namespace of the scope, unless the rest would be the name of a kind. */
static const char *shorten(const char *full_name, const struct avro_type *scope)
{
    const char *dot = strrchr(full_name, '.');
    bool is_short = dot != NULL && is_in_namespace(full_name, scope);
    for (size_t kind = 0; is_short && kind < AVRO_KIND_COUNT; kind++) {
        is_short = strcmp(dot + 1, avro_kind_names[kind]) != 0;
    }
    return is_short ? dot + 1 : full_name;
}

/* Returns the number of properties. */
static size_t put_properties(struct printer *printer, const json_t *source,
                             const char *const *reserved)
{
    const char **keys = json_text_keys(source, printer->sorted);
    size_t count = 0;
    for (size_t i = 0; keys[i] != NULL; i++) {
        if (!is_among(keys[i], reserved)) {
            put_string(printer, ",", keys[i]);
            put_value(printer, ":", json_object_get(source, keys[i]));
            count++;
        }
    }
    memory_free(keys);
    return count;
}

static void put_aliases(struct printer *printer, const json_t *aliases,
                        const struct avro_type *owner)
{
    const char **names = json_text_keys(aliases, printer->sorted);
    for (size_t i = 0; names[i] != NULL; i++) {
        put_string(printer, i == 0 ? ",\"aliases\":[" : ",", shorten(names[i], owner));
    }
    put(printer, names[0] != NULL ? "]" : "");
    memory_free(names);
}

static void put_doc(struct printer *printer, const json_t *source)
{
    if (json_is_string(json_object_get(source, "doc"))) {
        put_value(printer, ",\"doc\":", json_object_get(source, "doc"));
    }
}

static void put_type(struct printer *printer, const struct avro_type *type,
                     const struct avro_type *scope);

static void put_field(struct printer *printer, const struct avro_member *field,
                      const struct avro_type *record)
{
    put_string(printer, field == record->members ? "{\"name\":" : ",{\"name\":", field->name);
    put(printer, ",\"type\":");
    put_type(printer, field->type, record);
    put_doc(printer, field->source);
    double real;
    if (avro_is_real(field->type) && json_is_string(field->default_value) &&
        avro_real(field->default_value, &real)) {
        put(printer, ",\"default\":");
        json_text_real(&printer->output, real, false);
    } else if (json_object_get(field->source, "default") != NULL) {
        put_value(printer, ",\"default\":", json_object_get(field->source, "default"));
    }
    if (field->order != NULL) {
        put_string(printer, ",\"order\":", field->order);
    }
    put_aliases(printer, field->aliases, NULL);
    put_properties(printer, field->source, field_keys);
    put(printer, "}");
}

static void put_definition(struct printer *printer, const struct avro_type *type,
                           const struct avro_type *scope)
{
    put_value(printer, "{\"type\":", json_object_get(type->source, "type"));
    put_string(printer, ",\"name\":", type->short_name);
    if (!is_in_namespace(type->name, scope)) {
        put(printer, ",\"namespace\":");
        json_text_string(&printer->output, type->name, type->namespace_length);
    }
    put_doc(printer, type->source);
    if (type->kind == AVRO_RECORD) {
        put(printer, ",\"fields\":[");
        for (size_t i = 0; i < type->member_count; i++) {
            put_field(printer, &type->members[i], type);
        }
        put(printer, "]");
    } else if (type->kind == AVRO_ENUM) {
        put_value(printer, ",\"symbols\":", json_object_get(type->source, "symbols"));
    } else {
        put_value(printer, ",\"size\":", json_object_get(type->source, "size"));
    }
    if (type->default_symbol != NULL) {
        put_string(printer, ",\"default\":", type->default_symbol);
    }
    put_properties(printer, type->source, type->kind == AVRO_ENUM ? enum_keys : type_keys);
    put_aliases(printer, type->aliases, type);
    put(printer, "}");
}

static void put_type(struct printer *printer, const struct avro_type *type,
                     const struct avro_type *scope)
{
    if (++printer->depth > SCHEMA_JSON_NESTING_MAX && printer->resolves) {
        printer->is_too_deep = true;
    } else if ((type->is_from_reference && !printer->resolves) ||
               printer->is_printed[type->number]) {
        put_string(printer, "", shorten(type->name, scope));
    } else if (type->kind >= AVRO_RECORD) {
        printer->is_printed[type->number] = true;
        put_definition(printer, type, scope);
    } else if (type->kind == AVRO_UNION) {
        put(printer, "[");
        for (size_t i = 0; i < type->member_count; i++) {
            put(printer, i > 0 ? "," : "");
            put_type(printer, type->members[i].type, scope);
        }
        put(printer, "]");
    } else {
        size_t start = printer->output.bytes.length;
        put_string(printer, "{\"type\":", type->name);
        if (type->items != NULL) {
            put(printer, type->kind == AVRO_ARRAY ? ",\"items\":" : ",\"values\":");
            put_type(printer, type->items, scope);
        }
        if (put_properties(printer, type->source, type_keys) > 0 || type->items != NULL) {
            put(printer, "}");
        } else { /* a primitive without properties is only its name */
            printer->output.bytes.length = start;
            put_string(printer, "", type->name);
        }
    }
    printer->depth--;
}

struct schema_bytes avro_print(const void *parsed, enum schema_form form)
{
    const struct avro_schema *schema = parsed;
    struct printer printer = {
        .sorted = form == SCHEMA_NORMALIZED,
        .resolves = form == SCHEMA_RESOLVED,
        .is_printed = memory_allocate_zeroed(schema->type_count * sizeof(bool)),
    };
    put_type(&printer, schema->root, NULL);
    memory_free(printer.is_printed);
    if (printer.is_too_deep) {
        memory_free(printer.output.bytes.data);
        return avro_print(parsed, SCHEMA_PLAIN);
    }
    return printer.output.bytes;
}
