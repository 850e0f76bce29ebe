/* SPDX-License-Identifier: Apache-2.0
 *
 * avro_parse.c -- parses an Avro schema, and checks names and defaults as Apache Avro's Java
 * library does.  A name must be defined before its use, as the specification demands.
 */
#include "schema/avro.h"

#include "base/array.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

const char *const avro_kind_names[AVRO_KIND_COUNT] = {
    "null",   "boolean", "int", "long",  "float",  "double", "bytes",
    "string", "array",   "map", "union", "record", "enum",   "fixed",
};

struct parser {
    struct avro_schema *schema;
    struct schema_error *error;
    struct map named_types;
    bool in_reference;
    size_t steps;
};

const struct avro_member *avro_member_named(const struct avro_type *type, const char *name)
{
    return name != NULL ? map_get_bytes(&type->members_by_name, name, strlen(name)) : NULL;
}

const char *avro_text(const json_t *value)
{
    const char *text = json_string_value(value);
    return text != NULL && strlen(text) == json_string_length(value) ? text : NULL;
}

bool avro_real(const json_t *value, double *real)
{
    const char *text = avro_text(value);
    if (text == NULL) {
        *real = json_number_value(value);
        return json_is_number(value);
    }
    char *end;
    *real = strtod(text, &end);
    return end > text && *end == '\0' &&
           (text[strspn(text, "0123456789+-.eE")] == '\0' || strcmp(text, "NaN") == 0 ||
            strcmp(text + (text[0] == '-'), "Infinity") == 0);
}

bool avro_is_integer(const json_t *value, enum avro_kind kind)
{
    json_int_t number = json_integer_value(value);
    return json_is_integer(value) && (kind == AVRO_LONG || number == (int32_t)number);
}

static bool spend(struct parser *parser, size_t steps)
{
    parser->steps += steps;
    return parser->steps <= SCHEMA_STEPS_MAX ||
           schema_fail_limit(parser->error, "the number of steps for names and defaults",
                             SCHEMA_STEPS_MAX);
}

/* Returns the length of the letter that begins valid UTF-8, or 0.  Java allows every letter of
 * Unicode; these are Latin, Greek, Cyrillic, Hebrew, Arabic, Kana, Han and Hangul. */
static size_t letter_bytes(const uint8_t *text)
{
    static const uint16_t ranges[][2] = {
        {'A', 'Z'},       {'_', '_'},       {'a', 'z'},       {0xc0, 0xd6},     {0xd8, 0xf6},
        {0xf8, 0x2af},    {0x38e, 0x3a1},   {0x3a3, 0x3f5},   {0x400, 0x481},   {0x48a, 0x52f},
        {0x5d0, 0x5ea},   {0x620, 0x64a},   {0x1e00, 0x1eff}, {0x3041, 0x3096}, {0x30a1, 0x30fa},
        {0x30fc, 0x30ff}, {0x4e00, 0x9fef}, {0xac00, 0xd7a3},
    };
    size_t count = text[0] < 0x80 ? 1 : text[0] < 0xe0 ? 2 : 3;
    unsigned character = count == 1 ? text[0] : text[0] & 0x1fu;
    for (size_t i = 1; i < count; i++) {
        character = character << 6 | (text[i] & 0x3fu);
    }
    for (size_t i = 0; i < sizeof ranges / sizeof *ranges; i++) {
        if (character >= ranges[i][0] && character <= ranges[i][1]) {
            return count;
        }
    }
    return 0;
}

static bool name_fits(struct parser *parser, size_t length)
{
    return length <= AVRO_NAME_BYTES_MAX ||
           schema_fail_limit(parser->error, "the length of a name", AVRO_NAME_BYTES_MAX);
}

/* Java checks namespaces only since 1.12, so those in use have hyphens, and digits first. */
static bool check_name(struct parser *parser, const char *name, bool may_have_dots)
{
    bool at_start = true;
    const char *next = name;
    const char *last_dot = may_have_dots ? strrchr(name, '.') : NULL;
    for (size_t count = 1; count > 0 && *next != '\0'; next += count) {
        bool is_dot = may_have_dots && *next == '.';
        bool may_follow = is_dot || (*next >= '0' && *next <= '9');
        bool is_spared =
            last_dot != NULL && next < last_dot && !is_dot && *next >= ' ' && *next <= '~';
        count = is_spared || (may_follow && !at_start) ? 1 : letter_bytes((const uint8_t *)next);
        at_start = is_dot;
    }
    return name_fits(parser, strlen(name)) &&
           ((*next == '\0' && !at_start) ||
            schema_fail(
                parser->error,
                "the name '%.100s' is invalid: use letters, digits and '_', and no digit first",
                name));
}

/* Puts the namespace before a name that has no dot. */
static bool make_full_name(struct parser *parser, const char *name, const char *space,
                           size_t space_length, char full[AVRO_NAME_BYTES_MAX + 1])
{
    size_t prefix = strchr(name, '.') == NULL && space_length > 0 ? space_length + 1 : 0;
    name += strrchr(name, '.') == name;
    size_t length = prefix + strlen(name);
    if (!name_fits(parser, length) || !spend(parser, length / 8)) {
        return false;
    }
    if (prefix > 0) {
        memcpy(full, space, space_length);
        full[space_length] = '.';
    }
    memcpy(full + prefix, name, length - prefix + 1);
    return true;
}

static enum avro_kind kind_named(const char *name)
{
    enum avro_kind kind = 0;
    while (kind < AVRO_KIND_COUNT && strcmp(name, avro_kind_names[kind]) != 0) {
        kind++;
    }
    return kind;
}

static struct avro_type *add_type(struct parser *parser, enum avro_kind kind, const char *name,
                                  const json_t *source)
{
    struct avro_schema *schema = parser->schema;
    struct avro_type *type = memory_allocate(sizeof *type);
    *type = (struct avro_type){.kind = kind,
                               .is_from_reference = parser->in_reference,
                               .number = schema->type_count,
                               .name = memory_duplicate_string(name),
                               .logical = avro_logical_of(kind, source),
                               .source = source};
    const char *dot = strrchr(type->name, '.');
    type->short_name = dot != NULL ? dot + 1 : type->name;
    type->namespace_length = dot != NULL ? (size_t)(dot - type->name) : 0;
    array_reserve(schema->types, schema->type_capacity, schema->type_count + 1);
    schema->types[schema->type_count++] = type;
    return type;
}

/* owner: the named type whose aliases these are, or NULL for those of a field. */
static bool parse_aliases(struct parser *parser, const json_t *source, const char *name,
                          const struct avro_type *owner, json_t **aliases)
{
    const json_t *list = json_object_get(source, "aliases");
    if (list != NULL && !json_is_array(list)) {
        return schema_fail(parser->error, "the aliases of '%.100s' are no array", name);
    }
    *aliases = json_array_size(list) > 0 ? json_object() : NULL;
    for (size_t i = 0; i < json_array_size(list); i++) {
        const char *alias = avro_text(json_array_get(list, i));
        char full[AVRO_NAME_BYTES_MAX + 1];
        if (alias == NULL) {
            return schema_fail(parser->error, "an alias of '%.100s' is no string", name);
        }
        if (owner != NULL) {
            const char *dot = strrchr(alias, '.');
            if (!check_name(parser, dot != NULL ? dot + 1 : alias, false) ||
                !make_full_name(parser, alias, owner->name, owner->namespace_length, full)) {
                return false;
            }
            alias = full;
        }
        if (!name_fits(parser, strlen(alias))) {
            return false;
        }
        json_object_set_new(*aliases, alias, json_null());
    }
    return true;
}

static bool is_valid_default(struct parser *parser, const struct avro_type *type,
                             const json_t *value);

static bool are_valid_defaults(struct parser *parser, const struct avro_type *type,
                               const json_t *value)
{
    bool valid = true;
    for (size_t i = 0; valid && i < json_array_size(value); i++) {
        valid = is_valid_default(parser, type->items, json_array_get(value, i));
    }
    for (void *entry = type->kind == AVRO_MAP ? json_object_iter((json_t *)value) : NULL;
         valid && entry != NULL; entry = json_object_iter_next((json_t *)value, entry)) {
        valid = is_valid_default(parser, type->items, json_object_iter_value(entry));
    }
    for (size_t i = 0; valid && i < type->member_count; i++) {
        const struct avro_member *field = &type->members[i];
        const json_t *given = json_object_get(value, field->name);
        valid = given != NULL ? is_valid_default(parser, field->type, given)
                              : field->default_value != NULL && spend(parser, 1);
    }
    return valid;
}

/* Like Java, takes any string for an enum or a fixed, and any branch of a union. */
static bool is_valid_default(struct parser *parser, const struct avro_type *type,
                             const json_t *value)
{
    enum avro_kind kind = type->kind;
    if (!spend(parser, 1)) {
        return false;
    }
    if (kind == AVRO_UNION) {
        for (size_t i = 0; i < type->member_count && parser->steps <= SCHEMA_STEPS_MAX; i++) {
            if (is_valid_default(parser, type->members[i].type, value)) {
                return true;
            }
        }
        return false;
    }
    if (kind == AVRO_ARRAY || kind == AVRO_MAP || kind == AVRO_RECORD) {
        return (kind == AVRO_ARRAY ? json_is_array(value) : json_is_object(value)) &&
               (kind != AVRO_RECORD || type->is_complete) &&
               are_valid_defaults(parser, type, value);
    }
    return kind == AVRO_NULL      ? json_is_null(value)
           : kind == AVRO_BOOLEAN ? json_is_boolean(value)
           : kind <= AVRO_LONG    ? avro_is_integer(value, kind)
           : avro_is_real(type)   ? json_is_number(value)
                                  : json_is_string(value);
}

/* scope: the innermost record, whose namespace holds for short names; NULL: none. */
static const struct avro_type *parse_type(struct parser *parser, const json_t *source,
                                          const struct avro_type *scope);

/* A default that does not fit counts as none, and gives the schema a warning. */
static bool parse_default(struct parser *parser, const struct avro_type *record,
                          struct avro_member *field)
{
    const json_t *value = json_object_get(field->source, "default");
    double real;
    if (value == NULL ||
        (avro_is_real(field->type) ? avro_real(value, &real)
                                   : is_valid_default(parser, field->type, value))) {
        field->default_value = value;
    } else if (!parser->in_reference) {
        schema_fail(&parser->schema->warning,
                    "the default of field '%.100s' of '%.100s' does not fit its type %.100s",
                    field->name, record->name, field->type->name);
    }
    return !parser->error->too_large;
}

static bool parse_field(struct parser *parser, const struct avro_type *record,
                        struct avro_member *field)
{
    static const char *const orders[] = {"ascending", "descending", "ignore"};
    const json_t *type = json_object_get(field->source, "type");
    field->name = avro_text(json_object_get(field->source, "name"));
    if (field->name == NULL || type == NULL) {
        return schema_fail(parser->error, "a field of '%.100s' lacks \"name\" or \"type\"",
                           record->name);
    }
    if (!check_name(parser, field->name, false) ||
        (field->type = parse_type(parser, type, record)) == NULL) {
        return false;
    }
    if (!parse_default(parser, record, field)) {
        return false;
    }
    const json_t *order = json_object_get(field->source, "order");
    size_t index = 0;
    while (order != NULL &&
           (!avro_text(order) || strcasecmp(avro_text(order), orders[index]) != 0)) {
        if (++index == 3) {
            return schema_fail(parser->error,
                               "the order of field '%.100s' is not ascending, descending or ignore",
                               field->name);
        }
    }
    field->order = index > 0 ? orders[index] : NULL;
    return parse_aliases(parser, field->source, field->name, NULL, &field->aliases);
}

static bool parse_member(struct parser *parser, const struct avro_type *type,
                         const struct avro_type *scope, struct avro_member *member)
{
    if (type->kind == AVRO_RECORD) {
        return parse_field(parser, type, member);
    }
    if (type->kind == AVRO_ENUM) {
        member->name = avro_text(member->source);
        return member->name != NULL
                   ? check_name(parser, member->name, false)
                   : schema_fail(parser->error, "a symbol of '%.100s' is no string", type->name);
    }
    member->type = parse_type(parser, member->source, scope);
    if (member->type == NULL) {
        return false;
    }
    member->name = member->type->name;
    return member->type->kind != AVRO_UNION ||
           schema_fail(parser->error, "a union cannot be a branch of a union");
}

static bool parse_members(struct parser *parser, struct avro_type *type, const json_t *list,
                          const struct avro_type *scope)
{
    if (!json_is_array(list)) {
        return schema_fail(parser->error, "'%.100s' lacks the array \"%s\"", type->name,
                           type->kind == AVRO_ENUM ? "symbols" : "fields");
    }
    type->members = memory_allocate_zeroed(json_array_size(list) * sizeof *type->members);
    while (type->member_count < json_array_size(list)) {
        struct avro_member *member = &type->members[type->member_count];
        member->source = json_array_get(list, type->member_count++);
        if (!parse_member(parser, type, scope, member)) {
            return false;
        }
        if (map_put_bytes(&type->members_by_name, member->name, strlen(member->name), member)) {
            return schema_fail(parser->error, "'%.100s' occurs twice in '%.100s'", member->name,
                               type->name);
        }
    }
    return true;
}

static bool parse_body(struct parser *parser, struct avro_type *type)
{
    if (type->kind == AVRO_RECORD) {
        return parse_members(parser, type, json_object_get(type->source, "fields"), type);
    }
    if (type->kind == AVRO_ENUM) {
        const json_t *symbol = json_object_get(type->source, "default");
        type->default_symbol = avro_text(symbol);
        return parse_members(parser, type, json_object_get(type->source, "symbols"), type) &&
               (!json_is_string(symbol) || avro_member_named(type, type->default_symbol) != NULL ||
                schema_fail(parser->error, "the default of '%.100s' is none of its symbols",
                            type->name));
    }
    const json_t *size = json_object_get(type->source, "size");
    type->size_bytes = (size_t)json_integer_value(size);
    return (json_is_integer(size) &&
            type->size_bytes <= INT32_MAX - 8) || /* Java's largest array */
           schema_fail(parser->error, "'%.100s' lacks a valid \"size\"", type->name);
}

static const struct avro_type *parse_named(struct parser *parser, enum avro_kind kind,
                                           const json_t *source, const struct avro_type *scope)
{
    const char *name = avro_text(json_object_get(source, "name"));
    const json_t *space = json_object_get(source, "namespace");
    bool inherits = !json_is_string(space) && scope != NULL;
    char full[AVRO_NAME_BYTES_MAX + 1];
    if (name == NULL || (json_is_string(space) && avro_text(space) == NULL)) {
        schema_fail(parser->error, "a type %s lacks a valid \"name\"", avro_kind_names[kind]);
        return NULL;
    }
    if (!make_full_name(parser, name, inherits ? scope->name : avro_text(space),
                        inherits ? scope->namespace_length : json_string_length(space), full) ||
        !check_name(parser, full, true)) {
        return NULL;
    }
    const struct avro_type *known = map_get_bytes(&parser->named_types, full, strlen(full));
    if (known != NULL && known->is_complete && json_equal(known->source, source)) {
        return known;
    }
    if (known != NULL || kind_named(full) <= AVRO_STRING) {
        schema_fail(parser->error, "the type '%.100s' is defined already", full);
        return NULL;
    }
    struct avro_type *type = add_type(parser, kind, full, source);
    map_put_bytes(&parser->named_types, type->name, strlen(full), type);
    type->is_complete =
        parse_body(parser, type) && parse_aliases(parser, source, full, type, &type->aliases);
    return type->is_complete ? type : NULL;
}

static const struct avro_type *find_named(struct parser *parser, const char *name,
                                          const struct avro_type *scope)
{
    char full[AVRO_NAME_BYTES_MAX + 1];
    if (!make_full_name(parser, name, scope != NULL ? scope->name : "",
                        scope != NULL ? scope->namespace_length : 0, full)) {
        return NULL;
    }
    const struct avro_type *type =
        name[0] != '.' ? map_get_bytes(&parser->named_types, full, strlen(full)) : NULL;
    if (type == NULL) { /* Java falls back to the finished types without a namespace */
        type = map_get_bytes(&parser->named_types, name, strlen(name));
        type = type != NULL && type->is_complete ? type : NULL;
    }
    if (type == NULL) {
        schema_fail(parser->error,
                    "the type '%.100s' is unknown: define it before its use, or add a reference",
                    name);
    }
    return type;
}

static const struct avro_type *parse_type(struct parser *parser, const json_t *source,
                                          const struct avro_type *scope)
{
    if (json_is_array(source)) {
        struct avro_type *type = add_type(parser, AVRO_UNION, "union", source);
        return parse_members(parser, type, source, scope) ? type : NULL;
    }
    const char *name = avro_text(json_is_object(source) ? json_object_get(source, "type") : source);
    if (name == NULL) {
        schema_fail(parser->error,
                    "a type must be a name, an array, or an object with a name in \"type\"");
        return NULL;
    }
    enum avro_kind kind = strcmp(name, "error") == 0 ? AVRO_RECORD : kind_named(name);
    if (kind <= AVRO_STRING) {
        return add_type(parser, kind, name, source);
    }
    if (json_is_string(source) || kind == AVRO_UNION || kind == AVRO_KIND_COUNT) {
        return find_named(parser, name, scope);
    }
    if (kind >= AVRO_RECORD) {
        return parse_named(parser, kind, source, scope);
    }
    const char *key = kind == AVRO_ARRAY ? "items" : "values";
    if (json_object_get(source, key) == NULL) {
        schema_fail(parser->error, "a type %s lacks \"%s\"", name, key);
        return NULL;
    }
    struct avro_type *type = add_type(parser, kind, name, source);
    type->items = parse_type(parser, json_object_get(source, key), scope);
    return type->items != NULL ? type : NULL;
}

static void avro_free(void *parsed)
{
    struct avro_schema *schema = parsed;
    for (size_t i = 0; i < schema->type_count; i++) {
        struct avro_type *type = schema->types[i];
        for (size_t j = 0; j < type->member_count; j++) {
            json_decref(type->members[j].aliases);
        }
        json_decref(type->aliases);
        map_free(&type->members_by_name);
        memory_free(type->members);
        memory_free(type->name);
        memory_free(type);
    }
    json_decref(schema->sources);
    memory_free(schema->types);
    memory_free(schema);
}

static void *avro_parse(struct schema_text text, const struct schema_text *references,
                        size_t reference_count, struct schema_error *error)
{
    struct avro_schema *schema = memory_allocate_zeroed(sizeof *schema);
    struct parser parser = {.schema = schema, .error = error};
    schema->sources = json_array();
    for (size_t i = 0; i <= reference_count && (i == 0 || schema->root != NULL); i++) {
        parser.in_reference = i < reference_count;
        struct schema_text each = parser.in_reference ? references[i] : text;
        json_t *source = json_text_parse(each.text, each.length, error);
        bool is_json = json_array_append_new(schema->sources, source) == 0;
        schema->root = is_json ? parse_type(&parser, source, NULL) : NULL;
    }
    map_free(&parser.named_types);
    if (schema->root == NULL) {
        avro_free(schema);
        return NULL;
    }
    return schema;
}

static const struct schema_error *avro_warning(const void *parsed)
{
    return &((const struct avro_schema *)parsed)->warning;
}

const struct schema_format schema_avro_format = {
    .parse = avro_parse,
    .warning = avro_warning,
    .release = avro_free,
    .print = avro_print,
    .reads = avro_reads,
    .decode = avro_decode,
    .decode_readable = avro_decode_readable,
    .encode = avro_encode,
};
