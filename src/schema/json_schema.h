/* SPDX-License-Identifier: Apache-2.0
 *
 * json_schema.h -- a JSON Schema as a graph of nodes and rules, in which all drafts look alike.
 *
 * json_schema.c builds the graph, json_schema_validate.c checks a value against it, and
 * json_schema_compare.c compares two graphs.  Annotations leave no trace in it.
 *
 * Private: for this folder alone.
 */
#ifndef SCHEMA_JSON_SCHEMA_H
#define SCHEMA_JSON_SCHEMA_H

#include "base/map.h"
#include "schema/format.h"
#include "schema/json_exact.h"

enum rule_kind {
    RULE_NONE,
    RULE_ALL_OF, /* also $ref */
    RULE_ANY_OF,
    RULE_ONE_OF,
    RULE_NOT,
    RULE_CONDITION, /* if, then, else */
    RULE_ENUM,      /* also const */
    RULE_MINIMUM,   /* of a number, a length or a count, as the rule's types say */
    RULE_MAXIMUM,
    RULE_MULTIPLE,
    RULE_PATTERN,
    RULE_FORMAT,
    RULE_TUPLE,
    RULE_ITEMS, /* the items behind the tuple */
    RULE_UNIQUE,
    RULE_CONTAINS, /* with its minimum and maximum */
    RULE_PROPERTIES,
    RULE_PATTERN_PROPERTIES,
    RULE_OTHER_PROPERTIES,
    RULE_PROPERTY_NAMES,
    RULE_REQUIRED,
    RULE_DEPENDENT,
    RULE_UNEVALUATED,
    RULE_DYNAMIC_REF,
    RULE_UNKNOWN, /* the keywords of other drafts, which some validators obey */
};

struct child {
    const char *name; /* of a property or pattern; else empty */
    struct node *node;
};

struct rule {
    const char *keyword;
    enum rule_kind kind;
    unsigned types; /* of the values that the rule concerns */
    bool is_exclusive;
    const json_t *value;
    json_t *set;            /* enum: the values by their canonical text; required: the names */
    const char *canonical;  /* the value's text; empty when the value consists of children */
    struct child *children; /* sorted by name, or else in the order of the text */
    size_t count;
    struct rule *next; /* sorted by keyword */
};

struct node {
    unsigned types; /* 0 for the schema false */
    bool has_default;
    enum { NODE_UNSEEN, NODE_ENTERED, NODE_LEFT } loop_search;
    struct rule *rules;
};

/* Returns the node's first rule of this kind, or NULL. */
const struct rule *node_rule(const struct node *node, enum rule_kind kind);
/* Returns the child of this name, or NULL.  Accepts NULL. */
const struct node *rule_child(const struct rule *rule, const char *name);

/* A validation or a comparison under way; all zero at first, but for the steps. */
struct walk {
    int64_t steps; /* left; negative once a limit was met, and nothing is proven from then on */
    unsigned depth;
    struct map patterns;         /* compiled ones, by their text */
    struct map refused_patterns; /* likewise */
    size_t pattern_bytes;        /* the memory that the compiled ones may have taken */
    char path[160];              /* the place in a record, behind the "$" */
    struct schema_error *error;  /* gets the rule that a value breaks; may be NULL */
};

/* The order makes the minimum a conjunction, and the maximum a disjunction. */
enum verdict { VERDICT_NO, VERDICT_UNKNOWN, VERDICT_YES };

/* Both return false when a limit is met.  After a successful descent, the caller lowers depth. */
bool walk_spend(struct walk *walk, size_t steps);
bool walk_descend(struct walk *walk);
/* Appends a property to the path, or an index if name is NULL.  Returns the former end. */
char *walk_enter(struct walk *walk, const char *name, size_t index);
/* Searches the text for the pattern.  The verdict is unknown for a pattern that RE2 lacks. */
enum verdict walk_matches(struct walk *walk, const char *pattern, const char *text, size_t length);
/* Tells whether the node's additionalProperties applies to the name. */
enum verdict walk_is_other_property(struct walk *walk, const struct node *node, const char *name);
void walk_end(struct walk *walk);

enum verdict json_schema_validate(struct walk *walk, const struct node *node, const json_t *value);
/* Checks one rule of the node, which concerns the value's type. */
enum verdict json_schema_validate_rule(struct walk *walk, const struct node *node,
                                       const struct rule *rule, const json_t *value);

void json_schema_compare(const struct node *reader, const struct node *writer, bool is_lenient,
                         struct schema_reasons *reasons);

#endif
