/* SPDX-License-Identifier: Apache-2.0
 *
 * json_schema.c -- the format JSON Schema: builds the graph of json_schema.h from texts.
 *
 * A first pass compiles every text and notes its ids, anchors and $refs; a second links the $refs.
 * A text without $schema is read as draft 2020-12 that also knows the older spellings.
 */
#include "schema/json_schema.h"

#include "base/arena.h"
#include "base/memory.h"
#include "base/text.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#define GRAPH_BYTES_MAX (64 << 20)
#define STEPS_PER_RECORD_BYTE 16

enum draft {
    DRAFT_4 = 1,
    DRAFT_6 = 2,
    DRAFT_7 = 4,
    DRAFT_2019 = 8,
    DRAFT_2020 = 16,
    DRAFT_ANY = 31
};
#define BEFORE(draft) ((draft)-1)

enum shape { ANYTHING, TEXT, FLAG, NUMBER, COUNT, VALUES, NAMES, SCHEMA, SCHEMAS, NAMED_SCHEMAS };

static const struct keyword {
    const char *name;
    enum rule_kind kind;
    enum shape shape;
    unsigned types;
    unsigned lacking_drafts;
} keywords[] = {
    {"$anchor", RULE_NONE, TEXT, 0, 0},
    {"$comment", RULE_NONE, ANYTHING, 0, 0},
    {"$defs", RULE_NONE, NAMED_SCHEMAS, 0, 0},
    {"$dynamicAnchor", RULE_NONE, TEXT, 0, 0},
    {"$dynamicRef", RULE_DYNAMIC_REF, TEXT, TYPE_ANY, 0},
    {"$id", RULE_NONE, TEXT, 0, 0},
    {"$recursiveRef", RULE_DYNAMIC_REF, TEXT, TYPE_ANY, 0},
    {"$ref", RULE_ALL_OF, TEXT, TYPE_ANY, 0},
    {"$schema", RULE_NONE, TEXT, 0, 0},
    {"additionalItems", RULE_ITEMS, SCHEMA, TYPE_ARRAY, 0},
    {"additionalProperties", RULE_OTHER_PROPERTIES, SCHEMA, TYPE_OBJECT, 0},
    {"allOf", RULE_ALL_OF, SCHEMAS, TYPE_ANY, 0},
    {"anyOf", RULE_ANY_OF, SCHEMAS, TYPE_ANY, 0},
    {"const", RULE_ENUM, ANYTHING, TYPE_ANY, BEFORE(DRAFT_6)},
    {"contains", RULE_CONTAINS, SCHEMA, TYPE_ARRAY, BEFORE(DRAFT_6)},
    {"contentEncoding", RULE_FORMAT, TEXT, TYPE_STRING, 0},
    {"contentMediaType", RULE_FORMAT, TEXT, TYPE_STRING, 0},
    {"default", RULE_NONE, ANYTHING, 0, 0},
    {"definitions", RULE_NONE, NAMED_SCHEMAS, 0, 0},
    {"dependencies", RULE_DEPENDENT, NAMED_SCHEMAS, TYPE_OBJECT, DRAFT_2019 | DRAFT_2020},
    {"dependentRequired", RULE_DEPENDENT, NAMED_SCHEMAS, TYPE_OBJECT, BEFORE(DRAFT_2019)},
    {"dependentSchemas", RULE_DEPENDENT, NAMED_SCHEMAS, TYPE_OBJECT, BEFORE(DRAFT_2019)},
    {"deprecated", RULE_NONE, ANYTHING, 0, 0},
    {"description", RULE_NONE, ANYTHING, 0, 0},
    {"discriminator", RULE_NONE, ANYTHING, 0, 0}, /* OpenAPI's hint beside a oneOf */
    {"else", RULE_CONDITION, SCHEMA, TYPE_ANY, BEFORE(DRAFT_7)},
    {"enum", RULE_ENUM, VALUES, TYPE_ANY, 0},
    {"example", RULE_NONE, ANYTHING, 0, 0},
    {"examples", RULE_NONE, ANYTHING, 0, 0},
    {"exclusiveMaximum", RULE_MAXIMUM, NUMBER, TYPE_NUMBER, 0},
    {"exclusiveMinimum", RULE_MINIMUM, NUMBER, TYPE_NUMBER, 0},
    {"format", RULE_FORMAT, TEXT, TYPE_STRING | TYPE_NUMBER, 0},
    {"id", RULE_NONE, ANYTHING, 0, 0},
    {"if", RULE_CONDITION, SCHEMA, TYPE_ANY, BEFORE(DRAFT_7)},
    {"items", RULE_ITEMS, SCHEMA, TYPE_ARRAY, 0},
    {"maxContains", RULE_CONTAINS, COUNT, TYPE_ARRAY, BEFORE(DRAFT_2019)},
    {"maxItems", RULE_MAXIMUM, COUNT, TYPE_ARRAY, 0},
    {"maxLength", RULE_MAXIMUM, COUNT, TYPE_STRING, 0},
    {"maxProperties", RULE_MAXIMUM, COUNT, TYPE_OBJECT, 0},
    {"maximum", RULE_MAXIMUM, NUMBER, TYPE_NUMBER, 0},
    {"minContains", RULE_CONTAINS, COUNT, TYPE_ARRAY, BEFORE(DRAFT_2019)},
    {"minItems", RULE_MINIMUM, COUNT, TYPE_ARRAY, 0},
    {"minLength", RULE_MINIMUM, COUNT, TYPE_STRING, 0},
    {"minProperties", RULE_MINIMUM, COUNT, TYPE_OBJECT, 0},
    {"minimum", RULE_MINIMUM, NUMBER, TYPE_NUMBER, 0},
    {"multipleOf", RULE_MULTIPLE, NUMBER, TYPE_NUMBER, 0},
    {"not", RULE_NOT, SCHEMA, TYPE_ANY, 0},
    {"oneOf", RULE_ONE_OF, SCHEMAS, TYPE_ANY, 0},
    {"pattern", RULE_PATTERN, TEXT, TYPE_STRING, 0},
    {"patternProperties", RULE_PATTERN_PROPERTIES, NAMED_SCHEMAS, TYPE_OBJECT, 0},
    {"prefixItems", RULE_TUPLE, SCHEMAS, TYPE_ARRAY, BEFORE(DRAFT_2020)},
    {"properties", RULE_PROPERTIES, NAMED_SCHEMAS, TYPE_OBJECT, 0},
    {"propertyNames", RULE_PROPERTY_NAMES, SCHEMA, TYPE_OBJECT, BEFORE(DRAFT_6)},
    {"readOnly", RULE_NONE, ANYTHING, 0, 0},
    {"required", RULE_REQUIRED, NAMES, TYPE_OBJECT, 0},
    {"then", RULE_CONDITION, SCHEMA, TYPE_ANY, BEFORE(DRAFT_7)},
    {"title", RULE_NONE, ANYTHING, 0, 0},
    {"type", RULE_NONE, ANYTHING, 0, 0},
    {"unevaluatedItems", RULE_UNEVALUATED, SCHEMA, TYPE_ARRAY, BEFORE(DRAFT_2019)},
    {"unevaluatedProperties", RULE_UNEVALUATED, SCHEMA, TYPE_OBJECT, BEFORE(DRAFT_2019)},
    {"uniqueItems", RULE_UNIQUE, FLAG, TYPE_ARRAY, 0},
    {"writeOnly", RULE_NONE, ANYTHING, 0, 0},
}; /* sorted by name */

struct json_schema {
    struct arena arena;
    json_t *owned; /* the text's own document first, then those of references, and sets */
    const struct node *root;
};

/* A document, or a part of it with an id of its own. */
struct resource {
    const json_t *root;
    const char *uri;
    unsigned drafts;
};

struct link {
    const char *target;
    const struct resource *resource;
    struct child *child;
    struct link *next;
};

struct compiler {
    struct json_schema *schema;
    struct schema_error *error;
    struct map nodes;     /* by the address of their JSON */
    struct map resources; /* by URI, and by the name of a reference */
    struct map anchors;   /* nodes by "<address of the resource's root>#<name>" */
    struct link *links;
    size_t base_bytes; /* of the URIs that resolve_uri() has searched */
};

const struct rule *node_rule(const struct node *node, enum rule_kind kind)
{
    const struct rule *rule = node->rules;
    while (rule != NULL && rule->kind != kind) {
        rule = rule->next;
    }
    return rule;
}

const struct node *rule_child(const struct rule *rule, const char *name)
{
    const struct child *child = rule != NULL ? bsearch(&name, rule->children, rule->count,
                                                       sizeof *child, text_compare_first)
                                             : NULL;
    return child != NULL ? child->node : NULL;
}

static void *allocate(struct compiler *compiler, size_t size)
{
    void *memory = arena_allocate(&compiler->schema->arena, size);
    if (memory == NULL) {
        schema_fail_limit(compiler->error, "the memory of the parsed schema", GRAPH_BYTES_MAX);
    }
    return memory;
}

/* Returns the first bytes of one text with another behind them. */
static char *join(struct compiler *compiler, const char *head, size_t length, const char *tail)
{
    char *text = allocate(compiler, length + strlen(tail) + 1);
    if (text != NULL) {
        memcpy(text, head, length);
        memcpy(text + length, tail, strlen(tail) + 1);
    }
    return text;
}

static json_t *own(struct compiler *compiler, json_t *value)
{
    json_array_append_new(compiler->schema->owned, value);
    return value;
}

/* Returns NULL for anything but a string without the character 0. */
static const char *text_of(const json_t *value)
{
    const char *text = json_string_value(value);
    return text != NULL && strlen(text) == json_string_length(value) ? text : NULL;
}

/* ---- Ids and anchors ---- */

/* Returns the URI that a relative one means, without its fragment. */
static char *resolve_uri(struct compiler *compiler, const char *base, const char *relative)
{
    compiler->base_bytes += strlen(base);
    if (compiler->base_bytes > GRAPH_BYTES_MAX) {
        schema_fail_limit(compiler->error, "the effort to resolve ids and $refs", GRAPH_BYTES_MAX);
        return NULL;
    }
    const char *host = strstr(base, "://");
    size_t origin = host != NULL ? (size_t)(host + 3 - base) + strcspn(host + 3, "/") : 0;
    bool has_scheme = relative[strcspn(relative, ":/#")] == ':';
    size_t kept = has_scheme ? 0 : relative[0] == '/' ? origin : strlen(base);
    for (relative += strncmp(relative, "./", 2) == 0 ? 2 : 0;; relative += 3, kept--) {
        while (kept > origin && base[kept - 1] != '/') {
            kept--;
        }
        if (kept <= origin + 1 || strncmp(relative, "../", 3) != 0) {
            break;
        }
    }
    char *uri = join(compiler, base, kept, relative);
    if (uri != NULL) {
        uri[strcspn(uri, "#")] = '\0';
    }
    return uri;
}

static char *anchor_key(struct compiler *compiler, const struct resource *resource,
                        const char *name)
{
    char root[32];
    (void)snprintf(root, sizeof root, "%p#", (const void *)resource->root);
    return join(compiler, root, strlen(root), name);
}

static unsigned drafts_of(const char *uri)
{
    static const char *const names[] = {"/draft-04/", "/draft-06/", "/draft-07/", "/2019-09/",
                                        "/2020-12/"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        if (strstr(uri, names[i]) != NULL) {
            return 1u << i;
        }
    }
    /* A user's own meta-schema is never fetched, and counts as none. */
    return strstr(uri, "json-schema.org/draft-0") == NULL ? DRAFT_ANY : 0;
}

/* Notes the node's id and anchor.  Returns the resource of its keywords, or NULL. */
static const struct resource *identify(struct compiler *compiler, const json_t *object,
                                       struct node *node, const struct resource *resource)
{
    const char *id = text_of(json_object_get(object, "$id"));
    id = id == NULL && (resource->drafts & DRAFT_4) ? text_of(json_object_get(object, "id")) : id;
    if (id != NULL && id[0] != '#' && id[0] != '\0') {
        struct resource *inner = allocate(compiler, sizeof *inner);
        const char *uri = resolve_uri(compiler, resource->uri, id);
        if (inner == NULL || uri == NULL) {
            return NULL;
        }
        *inner = (struct resource){object, uri, resource->drafts};
        map_put_bytes(&compiler->resources, uri, strlen(uri), inner);
        resource = inner;
    }
    const char *anchor =
        id != NULL && id[0] == '#' ? id + 1 : text_of(json_object_get(object, "$anchor"));
    if (anchor != NULL) {
        const char *key = anchor_key(compiler, resource, anchor);
        if (key == NULL) {
            return NULL;
        }
        map_put_bytes(&compiler->anchors, key, strlen(key), node);
    }
    return resource;
}

/* ---- Nodes and rules ---- */

static struct node *compile(struct compiler *compiler, const json_t *value,
                            const struct resource *resource);

/* Returns 0 when the value is neither the name of a type nor a list of such. */
static unsigned types_of(const json_t *value)
{
    static const char *const names[] = {"null",   "boolean", "integer", "number",
                                        "string", "array",   "object"};
    unsigned types = 0;
    for (size_t i = 0; i < json_array_size(value); i++) {
        unsigned more =
            json_is_string(json_array_get(value, i)) ? types_of(json_array_get(value, i)) : 0;
        if (more == 0) {
            return 0;
        }
        types |= more;
    }
    for (size_t i = 0; text_of(value) != NULL && i < sizeof names / sizeof *names; i++) {
        types |= strcmp(text_of(value), names[i]) == 0 ? 1u << i : 0;
    }
    return types & TYPE_FRACTION ? types | TYPE_INTEGER : types;
}

/* Returns what the value should be, or NULL when it has the shape. */
static const char *misfit(const json_t *value, enum shape shape)
{
    unsigned type = json_exact_type(value);
    bool is_list = type == TYPE_ARRAY;
    switch (shape) {
    case TEXT:
        return text_of(value) != NULL ? NULL : "a string";
    case FLAG:
        return type == TYPE_BOOLEAN ? NULL : "true or false";
    case NUMBER:
        return type & TYPE_NUMBER ? NULL : "a number";
    case COUNT:
        return type == TYPE_INTEGER && *json_exact_text(value, NULL) != '-' ? NULL : "a count";
    case NAMES:
        for (size_t i = 0; i < json_array_size(value); i++) {
            is_list = is_list && text_of(json_array_get(value, i)) != NULL;
        }
        return is_list ? NULL : "a list of names";
    case VALUES:
    case SCHEMAS:
        return is_list ? NULL : "a list";
    case NAMED_SCHEMAS:
        return type == TYPE_OBJECT ? NULL : "an object";
    case ANYTHING:
    case SCHEMA:
        break;
    }
    return NULL;
}

static bool compile_children(struct compiler *compiler, struct rule *rule, enum shape shape,
                             const struct resource *resource)
{
    json_t *value = (json_t *)rule->value;
    rule->count = shape == SCHEMA ? 1 : json_array_size(value) + json_object_size(value);
    rule->children = allocate(compiler, rule->count * sizeof *rule->children);
    void *at = shape == NAMED_SCHEMAS ? json_object_iter(value) : NULL;
    for (size_t i = 0; rule->children != NULL && i < rule->count; i++) {
        const char *name = at != NULL ? json_object_iter_key(at) : "";
        json_t *part = shape == SCHEMA ? value
                       : at != NULL    ? json_object_iter_value(at)
                                       : json_array_get(value, i);
        if (rule->kind == RULE_DEPENDENT && json_is_array(part)) {
            part = own(compiler, json_pack("{sO}", "required", part));
        }
        rule->children[i] = (struct child){name, compile(compiler, part, resource)};
        if (rule->children[i].node == NULL) {
            return schema_fail(compiler->error,
                               "\"%s\"%s%.80s must be a schema: an object, true or false",
                               rule->keyword, at != NULL ? " of " : "", name);
        }
        at = json_object_iter_next(value, at);
    }
    if (rule->children != NULL && shape == NAMED_SCHEMAS) {
        qsort(rule->children, rule->count, sizeof *rule->children, text_compare_first);
    }
    return rule->children != NULL;
}

static bool compile_value(struct compiler *compiler, struct rule *rule, enum shape shape)
{
    bool is_set = rule->kind == RULE_ENUM || rule->kind == RULE_REQUIRED;
    rule->set = is_set ? own(compiler, json_object()) : NULL;
    for (size_t i = 0; is_set && i < (shape == ANYTHING ? 1 : json_array_size(rule->value)); i++) {
        json_t *member = shape == ANYTHING ? (json_t *)rule->value : json_array_get(rule->value, i);
        char *text = json_exact_print(member, JSON_CANONICAL).data;
        json_object_set(rule->set, shape == NAMES ? text_of(member) : text, member);
        memory_free(text);
    }
    char *text = json_exact_print(rule->value, JSON_CANONICAL).data;
    rule->canonical = join(compiler, "", 0, text);
    memory_free(text);
    return rule->canonical != NULL;
}

static bool compile_ref(struct compiler *compiler, struct rule *rule,
                        const struct resource *resource)
{
    struct link *link = allocate(compiler, sizeof *link);
    rule->children = allocate(compiler, sizeof *rule->children);
    if (link == NULL || rule->children == NULL) {
        return false;
    }
    rule->count = 1;
    rule->children->name = "";
    *link = (struct link){text_of(rule->value), resource, rule->children, compiler->links};
    compiler->links = link;
    return true;
}

/* Reads the spellings of older drafts, and drops rules without an effect. */
static void adapt(struct keyword *keyword, const json_t *object, const json_t *value)
{
    const char *name = keyword->name;
    if (strcmp(name, "items") == 0 && json_is_array(value)) {
        *keyword = (struct keyword){name, RULE_TUPLE, SCHEMAS, TYPE_ARRAY, 0};
    } else if (strncmp(name, "exclusive", strlen("exclusive")) == 0 && json_is_boolean(value)) {
        *keyword = (struct keyword){name, RULE_NONE, FLAG, 0, 0};
    } else if ((strcmp(name, "additionalItems") == 0 &&
                !json_is_array(json_object_get(object, "items"))) ||
               (keyword->kind == RULE_UNIQUE && json_is_false(value)) ||
               (keyword->kind == RULE_MINIMUM && keyword->shape == COUNT &&
                misfit(value, COUNT) == NULL && strcmp(json_exact_text(value, NULL), "0") == 0)) {
        keyword->kind = RULE_NONE;
    }
}

static bool add_rule(struct compiler *compiler, struct node *node, struct keyword keyword,
                     const json_t *object, const json_t *value, const struct resource *resource)
{
    adapt(&keyword, object, value);
    const char *wanted = misfit(value, keyword.shape);
    if (wanted != NULL) {
        return schema_fail(compiler->error, "\"%s\" must be %s", keyword.name, wanted);
    }
    if (keyword.kind == RULE_NONE && keyword.shape < SCHEMA) {
        return true;
    }
    struct rule *rule = allocate(compiler, sizeof *rule);
    if (rule == NULL) {
        return false;
    }
    *rule =
        (struct rule){keyword.name, keyword.kind, keyword.types, .value = value, .canonical = ""};
    if (keyword.shape == NUMBER && keyword.kind != RULE_MULTIPLE) {
        const char *flag = keyword.kind == RULE_MINIMUM ? "exclusiveMinimum" : "exclusiveMaximum";
        rule->is_exclusive =
            strcmp(keyword.name, flag) == 0 || json_is_true(json_object_get(object, flag));
    }
    struct rule **place = &node->rules;
    while (*place != NULL && text_compare_first(*place, rule) < 0) {
        place = &(*place)->next;
    }
    if (keyword.kind != RULE_NONE) {
        rule->next = *place;
        *place = rule;
    }
    return keyword.shape >= SCHEMA       ? compile_children(compiler, rule, keyword.shape, resource)
           : keyword.kind == RULE_ALL_OF ? compile_ref(compiler, rule, resource)
                                         : compile_value(compiler, rule, keyword.shape);
}

static bool compile_keywords(struct compiler *compiler, struct node *node, json_t *object,
                             const struct resource *resource)
{
    json_t *unknown = NULL;
    for (void *at = json_object_iter(object); at != NULL; at = json_object_iter_next(object, at)) {
        const char *name = json_object_iter_key(at);
        const struct keyword *keyword = bsearch(&name, keywords, sizeof keywords / sizeof *keywords,
                                                sizeof *keywords, text_compare_first);
        if (keyword != NULL && (resource->drafts & ~keyword->lacking_drafts) != 0) {
            if (!add_rule(compiler, node, *keyword, object, json_object_iter_value(at), resource)) {
                return false;
            }
        } else if (keyword != NULL) { /* any other keyword is an annotation */
            unknown = unknown != NULL ? unknown : own(compiler, json_object());
            json_object_set(unknown, name, json_object_iter_value(at));
        }
    }
    if (json_is_array(json_object_get(object, "items")) && json_object_get(object, "prefixItems")) {
        return schema_fail(compiler->error, "\"items\" must be a schema beside \"prefixItems\"");
    }
    const struct keyword others = {"~", RULE_UNKNOWN, ANYTHING, TYPE_ANY, 0};
    return unknown == NULL || add_rule(compiler, node, others, object, unknown, resource);
}

/* Returns NULL when the value is invalid, and without a message when it is no schema at all. */
static struct node *compile(struct compiler *compiler, const json_t *value,
                            const struct resource *resource)
{
    struct node *node = map_get(&compiler->nodes, (uintptr_t)value);
    if (node != NULL || !(json_is_object(value) || json_is_boolean(value))) {
        return node;
    }
    node = allocate(compiler, sizeof *node);
    resource = node != NULL ? identify(compiler, value, node, resource) : NULL;
    if (resource == NULL || !compile_keywords(compiler, node, (json_t *)value, resource)) {
        return NULL;
    }
    map_put(&compiler->nodes, (uintptr_t)value, node);
    const json_t *type = json_object_get(value, "type");
    node->types = type != NULL ? types_of(type) : json_is_false(value) ? 0 : TYPE_ANY;
    node->has_default = json_object_get(value, "default") != NULL;
    if (type != NULL && node->types == 0) {
        schema_fail(compiler->error, "\"type\" must be null, boolean, integer, number, string, "
                                     "array or object, or a list of these");
        return NULL;
    }
    if (resource->drafts < DRAFT_2019 && json_object_get(value, "$ref") != NULL) {
        node->types = TYPE_ANY; /* these drafts ignore all beside a $ref */
        node->rules = (struct rule *)node_rule(node, RULE_ALL_OF);
        node->rules->next = NULL;
    }
    return node;
}

/* ---- Links ---- */

static void decode_percents(char *text)
{
    for (const char *from = text; (*text = *from) != '\0'; text++, from++) {
        if (from[0] == '%' && isxdigit((unsigned char)from[1]) &&
            isxdigit((unsigned char)from[2])) {
            *text = (char)strtol((char[]){from[1], from[2], '\0'}, NULL, 16);
            from += 2;
        }
    }
}

/* Follows a JSON pointer, which it overwrites.  Returns NULL when the place does not exist. */
static const json_t *follow_pointer(const json_t *value, char *pointer)
{
    while (value != NULL && *pointer == '/') {
        char *token = pointer++;
        size_t length = 0;
        for (; *pointer != '\0' && *pointer != '/'; pointer++) {
            bool is_escape = pointer[0] == '~' && (pointer[1] == '0' || pointer[1] == '1');
            token[length++] = is_escape ? "~/"[pointer[1] - '0'] : *pointer;
            pointer += is_escape;
        }
        token[length] = '\0';
        bool is_index = json_is_array(value) && length > 0 && strspn(token, "0123456789") == length;
        value = is_index ? json_array_get(value, strtoul(token, NULL, 10))
                         : json_object_get(value, token);
    }
    return value;
}

static struct node *find_target(struct compiler *compiler, const struct link *link)
{
    size_t length = strcspn(link->target, "#");
    const struct resource *resource =
        length == 0 ? link->resource : map_get_bytes(&compiler->resources, link->target, length);
    if (resource == NULL) {
        const char *uri = resolve_uri(compiler, link->resource->uri, link->target);
        resource = uri != NULL ? map_get_bytes(&compiler->resources, uri, strlen(uri)) : NULL;
    }
    char *fragment = join(compiler, "", 0, link->target + length + (link->target[length] == '#'));
    if (resource == NULL || fragment == NULL) {
        return NULL;
    }
    decode_percents(fragment);
    if (fragment[0] == '/' || fragment[0] == '\0') {
        return compile(compiler, follow_pointer(resource->root, fragment), resource);
    }
    const char *key = anchor_key(compiler, resource, fragment);
    return key != NULL ? map_get_bytes(&compiler->anchors, key, strlen(key)) : NULL;
}

/* Returns false when $refs lead back to a node without entering a property or an item. */
static bool check_loops(struct compiler *compiler, struct node *node, unsigned depth)
{
    if (node->loop_search != NODE_UNSEEN) {
        return node->loop_search == NODE_LEFT ||
               schema_fail(compiler->error, "a $ref leads back to itself for the same value");
    }
    if (depth > SCHEMA_NESTING_MAX) {
        return schema_fail_limit(compiler->error, "a chain of $refs", SCHEMA_NESTING_MAX);
    }
    node->loop_search = NODE_ENTERED;
    for (const struct rule *rule = node->rules; rule != NULL; rule = rule->next) {
        for (size_t i = 0; rule->types == TYPE_ANY && i < rule->count; i++) {
            if (!check_loops(compiler, rule->children[i].node, depth + 1)) {
                return false;
            }
        }
    }
    node->loop_search = NODE_LEFT;
    return true;
}

static bool link_refs(struct compiler *compiler)
{
    struct link *linked = NULL;
    while (compiler->links != NULL) {
        struct link *link = compiler->links;
        compiler->links = link->next;
        link->next = linked;
        linked = link;
        link->child->node = find_target(compiler, link);
        if (link->child->node == NULL) {
            return schema_fail(compiler->error,
                               "the $ref \"%.200s\" names no schema in the text or its "
                               "references, and nothing is fetched",
                               link->target);
        }
    }
    while (linked != NULL && check_loops(compiler, linked->child->node, 0)) {
        linked = linked->next;
    }
    return linked == NULL;
}

/* ---- The format ---- */

static const struct node *compile_text(struct compiler *compiler, struct schema_text text)
{
    json_t *root = json_exact_parse(text.text, text.length, compiler->error);
    if (root == NULL) {
        return NULL;
    }
    const char *dialect = text_of(json_object_get(own(compiler, root), "$schema"));
    unsigned drafts = dialect != NULL ? drafts_of(dialect) : DRAFT_ANY;
    if (drafts == 0) {
        schema_fail(compiler->error, "\"$schema\" names none of the drafts 4 to 2020-12: %.200s",
                    dialect);
        return NULL;
    }
    struct resource *resource = allocate(compiler, sizeof *resource);
    if (resource == NULL) {
        return NULL;
    }
    *resource = (struct resource){root, text.name != NULL ? text.name : "", drafts};
    const struct node *node = compile(compiler, root, resource);
    if (node == NULL) {
        schema_fail(compiler->error, "a schema must be an object, true or false");
    }
    map_put_bytes(&compiler->resources, resource->uri, strcspn(resource->uri, "#"), resource);
    return node;
}

static void free_schema(void *parsed)
{
    struct json_schema *schema = parsed;
    arena_free(&schema->arena);
    json_decref(schema->owned);
    memory_free(schema);
}

static void *parse(struct schema_text text, const struct schema_text *references,
                   size_t reference_count, struct schema_error *error)
{
    struct json_schema *schema = memory_allocate(sizeof *schema);
    arena_init(&schema->arena, GRAPH_BYTES_MAX);
    schema->owned = json_array();
    struct compiler compiler = {.schema = schema, .error = error};
    schema->root = compile_text(&compiler, text);
    bool is_valid = schema->root != NULL;
    for (size_t i = 0; is_valid && i < reference_count; i++) {
        is_valid = compile_text(&compiler, references[i]) != NULL;
    }
    is_valid = is_valid && link_refs(&compiler);
    map_free(&compiler.nodes);
    map_free(&compiler.resources);
    map_free(&compiler.anchors);
    if (!is_valid) {
        free_schema(schema);
    }
    return is_valid ? schema : NULL;
}

static struct schema_bytes print(const void *parsed, enum schema_form form)
{
    return json_exact_print(json_array_get(((const struct json_schema *)parsed)->owned, 0),
                            form == SCHEMA_NORMALIZED ? JSON_SORTED : JSON_AS_WRITTEN);
}

static void reads(const void *reader, const void *writer, struct schema_reasons *reasons)
{
    json_schema_compare(((const struct json_schema *)reader)->root,
                        ((const struct json_schema *)writer)->root, false, reasons);
}

void json_schema_reads_leniently(const void *reader, const void *writer,
                                 struct schema_reasons *reasons)
{
    json_schema_compare(((const struct json_schema *)reader)->root,
                        ((const struct json_schema *)writer)->root, true, reasons);
}

/* Prints a record on one line, after its validation if there is a root. */
static bool convert(const struct node *root, const char *text, size_t length,
                    struct schema_bytes *line, struct schema_error *error)
{
    json_t *value = json_exact_parse(text, length, error);
    size_t steps = SCHEMA_STEPS_MAX + STEPS_PER_RECORD_BYTE * length;
    struct walk walk = {.steps = (int64_t)steps, .error = error};
    bool is_valid =
        value != NULL && (root == NULL || json_schema_validate(&walk, root, value) != VERDICT_NO);
    if (walk.steps < 0) {
        is_valid = schema_fail_limit(error, "the work of the record's validation", steps);
    }
    if (is_valid) {
        *line = json_exact_print(value, JSON_AS_WRITTEN);
    }
    walk_end(&walk);
    json_decref(value);
    return is_valid;
}

/* A reader also wants to see a record that breaks its schema. */
static bool decode(const void *parsed, const uint8_t *payload, size_t length,
                   struct schema_bytes *json, struct schema_error *error)
{
    (void)parsed;
    return convert(NULL, (const char *)payload, length, json, error);
}

static bool encode(const void *parsed, const char *message, const char *json, size_t length,
                   struct schema_bytes *payload, struct schema_error *error)
{
    (void)message;
    return convert(((const struct json_schema *)parsed)->root, json, length, payload, error);
}

const struct schema_format schema_json_format = {
    .parse = parse,
    .release = free_schema,
    .print = print,
    .reads = reads,
    .decode = decode,
    .encode = encode,
};
