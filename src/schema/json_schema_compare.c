/* SPDX-License-Identifier: Apache-2.0
 *
 * json_schema_compare.c -- proves that every value which is valid for the writer is valid for the
 * reader, and refuses whatever it cannot prove.
 *
 * The proof keeps facts: nodes of the writer that all hold for one value.  It splits them into
 * cases by branches, listed values and types, and derives each rule of the reader in each case.
 * For a property or an item it assumes the goal while proving it, which ends recursion; the
 * induction is on the depth of the value.  The one exception from this meaning: the reader may
 * require a property that has a default.
 */
#include "base/arena.h"
#include "base/memory.h"
#include "schema/json_schema.h"

#include <stdlib.h>
#include <string.h>

#define FACTS_MAX 32 /* further ones are dropped, which can only cause a refusal */
#define GOALS_BYTES_MAX (32 << 20)
#define BYTES_PER_STEP 16

struct facts {
    unsigned types;
    unsigned count;
    bool is_described;   /* of a property: the writer lists its name */
    const json_t *value; /* the one value of this case, or NULL */
    const struct node *nodes[FACTS_MAX];
    const struct rule *choices[FACTS_MAX]; /* the anyOf or oneOf whose branch the node is */
};

/* Something that is assumed or proven; its key follows it. */
struct goal {
    struct goal *earlier;
    size_t key_bytes;
};

struct proof {
    struct walk walk;
    struct arena arena;
    struct map goals;
    struct map differing; /* pairs of nodes */
    struct goal *latest;
    bool is_lenient; /* see schema_reads_leniently() */
    char reason[SCHEMA_MESSAGE_BYTES];
};

/* Walks the facts' rules of one kind. */
#define FOR_EACH_FACT(each, facts, wanted)                                                         \
    for (unsigned fact = 0; fact < (facts)->count; fact++)                                         \
        for (const struct rule *(each) = (facts)->nodes[fact]->rules; (each);                      \
             (each) = (each)->next)                                                                \
            if ((each)->kind == (wanted))

__attribute__((format(printf, 2, 3))) static bool refuse(struct proof *proof, const char *format,
                                                         ...)
{
    va_list arguments;
    va_start(arguments, format);
    int length = snprintf(proof->reason, sizeof proof->reason, "$%s: ", proof->walk.path);
    (void)vsnprintf(proof->reason + length, sizeof proof->reason - (size_t)length, format,
                    arguments);
    va_end(arguments);
    return false;
}

static bool pay_for_text(struct proof *proof, const char *text)
{
    return proof->walk.steps >= 0 && walk_spend(&proof->walk, 1 + strlen(text) / BYTES_PER_STEP);
}

/* ---- Goals ---- */

/* Returns NULL when the memory for goals is spent. */
static struct goal *assume(struct proof *proof, const void *key, size_t key_bytes)
{
    struct goal *goal = arena_allocate(&proof->arena, sizeof *goal + key_bytes);
    if (goal == NULL) {
        proof->walk.steps = -1;
        return NULL;
    }
    *goal = (struct goal){proof->latest, key_bytes};
    map_put_bytes(&proof->goals, memcpy(goal + 1, key, key_bytes), key_bytes, goal);
    return proof->latest = goal;
}

/* Drops a failed goal, and the later ones, whose proofs may rest on it. */
static void retract(struct proof *proof, const struct goal *goal)
{
    for (; proof->latest != goal->earlier; proof->latest = proof->latest->earlier) {
        map_take_bytes(&proof->goals, proof->latest + 1, proof->latest->key_bytes);
    }
}

/* ---- Unchanged parts ---- */

static bool is_same(struct proof *proof, const struct node *a, const struct node *b);

static bool is_same_rule(struct proof *proof, const struct rule *a, const struct rule *b)
{
    bool is_equal = a->kind == b->kind && a->kind != RULE_DYNAMIC_REF && a->count == b->count &&
                    a->is_exclusive == b->is_exclusive && strcmp(a->keyword, b->keyword) == 0 &&
                    pay_for_text(proof, a->canonical) && strcmp(a->canonical, b->canonical) == 0;
    for (size_t i = 0; is_equal && i < a->count; i++) {
        is_equal = pay_for_text(proof, a->children[i].name) &&
                   strcmp(a->children[i].name, b->children[i].name) == 0 &&
                   is_same(proof, a->children[i].node, b->children[i].node);
    }
    return is_equal;
}

/* Compares the rules of one kind, or all rules for RULE_NONE. */
static bool are_same_rules(struct proof *proof, const struct rule *a, const struct rule *b,
                           enum rule_kind kind)
{
    while (a != NULL || b != NULL) {
        if (a != NULL && kind != RULE_NONE && a->kind != kind) {
            a = a->next;
        } else if (b != NULL && kind != RULE_NONE && b->kind != kind) {
            b = b->next;
        } else if (a == NULL || b == NULL || !is_same_rule(proof, a, b)) {
            return false;
        } else {
            a = a->next;
            b = b->next;
        }
    }
    return true;
}

static bool is_same(struct proof *proof, const struct node *a, const struct node *b)
{
    const struct node *key[] = {a, b};
    if (!walk_spend(&proof->walk, 1) || a->types != b->types ||
        map_get_bytes(&proof->differing, key, sizeof key) != NULL) {
        return false;
    }
    if (map_get_bytes(&proof->goals, key, sizeof key) != NULL) {
        return true;
    }
    struct goal *goal = assume(proof, key, sizeof key);
    if (goal == NULL || !walk_descend(&proof->walk)) {
        return false;
    }
    bool is_equal = are_same_rules(proof, a->rules, b->rules, RULE_NONE);
    proof->walk.depth--;
    if (!is_equal) {
        retract(proof, goal);
        map_put_bytes(&proof->differing, goal + 1, sizeof key, goal);
    }
    return is_equal;
}

/* Returns whether a fact has the same rules of this kind as the reader. */
static bool is_kept(struct proof *proof, const struct node *reader, enum rule_kind kind,
                    const struct facts *facts)
{
    for (unsigned i = 0; i < facts->count; i++) {
        if (are_same_rules(proof, reader->rules, facts->nodes[i]->rules, kind)) {
            return true;
        }
    }
    return false;
}

/* ---- Facts ---- */

static void add_fact(struct proof *proof, struct facts *facts, const struct node *node,
                     const struct rule *choice)
{
    bool is_new = node != NULL && facts->count < FACTS_MAX && walk_spend(&proof->walk, 1);
    for (unsigned i = 0; is_new && choice == NULL && i < facts->count; i++) {
        is_new = facts->nodes[i] != node;
    }
    if (!is_new) {
        return;
    }
    facts->types &= node->types;
    facts->choices[facts->count] = choice;
    facts->nodes[facts->count++] = node;
    for (const struct rule *rule = node->rules; rule != NULL; rule = rule->next) {
        for (size_t i = 0; rule->kind == RULE_ALL_OF && i < rule->count && i < FACTS_MAX; i++) {
            add_fact(proof, facts, rule->children[i].node, NULL);
        }
    }
}

static struct facts facts_of(struct proof *proof, const struct node *node)
{
    struct facts facts = {.types = TYPE_ANY};
    add_fact(proof, &facts, node, NULL);
    return facts;
}

static const struct node *only_child(const struct node *node, enum rule_kind kind)
{
    const struct rule *rule = node_rule(node, kind);
    return rule != NULL ? rule->children->node : NULL;
}

static struct facts facts_of_property(struct proof *proof, const struct facts *object,
                                      const char *name)
{
    struct facts facts = {.types = TYPE_ANY};
    for (unsigned i = 0; i < object->count && pay_for_text(proof, name); i++) {
        const struct node *node = object->nodes[i];
        const struct rule *patterns = node_rule(node, RULE_PATTERN_PROPERTIES);
        const struct node *other = only_child(node, RULE_OTHER_PROPERTIES);
        const struct node *described = rule_child(node_rule(node, RULE_PROPERTIES), name);
        facts.is_described |= described != NULL;
        add_fact(proof, &facts, described, NULL);
        for (size_t j = 0; patterns != NULL && j < patterns->count && proof->walk.steps >= 0; j++) {
            if (walk_matches(&proof->walk, patterns->children[j].name, name, strlen(name)) ==
                VERDICT_YES) {
                add_fact(proof, &facts, patterns->children[j].node, NULL);
            }
        }
        if (other != NULL && walk_is_other_property(&proof->walk, node, name) == VERDICT_YES) {
            add_fact(proof, &facts, other, NULL);
        }
    }
    return facts;
}

static struct facts facts_of_item(struct proof *proof, const struct facts *array, size_t index)
{
    struct facts facts = {.types = TYPE_ANY};
    for (unsigned i = 0; i < array->count; i++) {
        const struct rule *tuple = node_rule(array->nodes[i], RULE_TUPLE);
        add_fact(proof, &facts,
                 tuple != NULL && index < tuple->count ? tuple->children[index].node
                                                       : only_child(array->nodes[i], RULE_ITEMS),
                 NULL);
    }
    FOR_EACH_FACT (bound, array, RULE_MAXIMUM) {
        if (bound->types == TYPE_ARRAY &&
            strtod(json_exact_text(bound->value, NULL), NULL) <= (double)index) {
            facts.types = 0;
        }
    }
    return facts;
}

/* ---- Cases ---- */

/* Splits facts into cases; all zero at first. */
struct cases {
    const struct rule *rule; /* the anyOf, oneOf or enum that splits; NULL: the types do */
    size_t index;
    struct facts facts; /* of the present case */
};

/* Returns false when the facts are one case. */
static bool find_cases(struct cases *cases, const struct facts *facts)
{
    if (facts->value != NULL) {
        return false;
    }
    for (unsigned i = 0; i < facts->count; i++) {
        for (const struct rule *rule = facts->nodes[i]->rules; rule != NULL; rule = rule->next) {
            bool is_open = (rule->kind == RULE_ANY_OF || rule->kind == RULE_ONE_OF) &&
                           facts->count < FACTS_MAX;
            for (unsigned j = 0; is_open && j < facts->count; j++) {
                is_open = facts->choices[j] != rule;
            }
            if (is_open || (rule->kind == RULE_ENUM && cases->rule == NULL)) {
                cases->rule = rule;
            }
        }
    }
    bool has_one_type = (facts->types & (facts->types - 1)) == 0;
    return cases->rule != NULL || !has_one_type || (facts->types & (TYPE_NULL | TYPE_BOOLEAN));
}

/* Leaves no type when the facts exclude the value. */
static void take_value(struct proof *proof, struct facts *facts, const json_t *value)
{
    facts->value = value;
    facts->types &= json_exact_type(value);
    for (unsigned i = 0; facts->types != 0 && i < facts->count; i++) {
        if (json_schema_validate(&proof->walk, facts->nodes[i], value) == VERDICT_NO) {
            facts->types = 0;
        }
    }
}

/* Returns false behind the last case, and may do so once the steps are spent. */
static bool next_case(struct proof *proof, struct cases *cases, const struct facts *facts)
{
    const json_t *const constants[] = {json_null(), json_true(), json_false()};
    const struct rule *rule = cases->rule;
    size_t i = cases->index++;
    cases->facts = *facts;
    if (rule == NULL && i < 3) {
        take_value(proof, &cases->facts, constants[i]);
    } else if (rule == NULL && (TYPE_INTEGER << (i - 3)) <= TYPE_OBJECT) {
        cases->facts.types &= (unsigned)TYPE_INTEGER << (i - 3);
    } else if (rule != NULL && i < rule->count) {
        add_fact(proof, &cases->facts, rule->children[i].node, rule);
    } else if (rule != NULL && rule->kind == RULE_ENUM) {
        const json_t *value = strcmp(rule->keyword, "enum") == 0 ? json_array_get(rule->value, i)
                              : i == 0                           ? rule->value
                                                                 : NULL;
        take_value(proof, &cases->facts, value);
        return value != NULL && (cases->facts.types != 0 || walk_spend(&proof->walk, 1));
    } else {
        return false;
    }
    return true;
}

/* Returns true when no value fits the facts.  Looks into required properties, some levels deep. */
static bool is_impossible(struct proof *proof, const struct facts *facts, unsigned levels)
{
    if (facts->types == 0 || !walk_descend(&proof->walk)) {
        return facts->types == 0;
    }
    struct cases cases = {0};
    bool is_proven = find_cases(&cases, facts);
    while (is_proven && next_case(proof, &cases, facts)) {
        is_proven = is_impossible(proof, &cases.facts, levels);
    }
    if (cases.index == 0 && facts->types == TYPE_OBJECT && levels > 0) {
        FOR_EACH_FACT (required, facts, RULE_REQUIRED) {
            for (size_t i = 0;
                 !is_proven && i < json_array_size(required->value) && proof->walk.steps >= 0;
                 i++) {
                const char *name = json_string_value(json_array_get(required->value, i));
                cases.facts = facts_of_property(proof, facts, name);
                is_proven = is_impossible(proof, &cases.facts, levels - 1);
            }
        }
    }
    proof->walk.depth--;
    return is_proven;
}

/* Returns true when no value of the case is valid for the node. */
static bool excludes(struct proof *proof, const struct facts *facts, const struct node *node)
{
    if (facts->value != NULL) {
        return json_schema_validate(&proof->walk, node, facts->value) == VERDICT_NO;
    }
    struct facts together = *facts;
    add_fact(proof, &together, node, NULL);
    return is_impossible(proof, &together, 1) || is_impossible(proof, &together, 2);
}

/* Returns true when the node is a branch of the writer's oneOf beside the one of this case. */
static bool is_other_branch(struct proof *proof, const struct facts *facts, const struct node *node)
{
    for (unsigned i = 0; i < facts->count; i++) {
        const struct rule *choice = facts->choices[i];
        for (size_t j = 0; choice != NULL && choice->kind == RULE_ONE_OF && j < choice->count;
             j++) {
            const struct node *branch = choice->children[j].node;
            if (branch == facts->nodes[i]) { /* all branches "true" are one node */
                walk_spend(&proof->walk, 1);
            } else if (is_same(proof, node, branch)) {
                return true;
            }
        }
    }
    return false;
}

/* ---- Rules ---- */

static bool accepts(struct proof *proof, const struct node *reader, const struct facts *facts);

/* Refuses a case, which the reason names by its value or type. */
static bool refuse_case(struct proof *proof, const struct facts *facts, const char *keyword)
{
    static const char *const names[] = {"null",     "a boolean", "an integer", "a fraction",
                                        "a string", "an array",  "an object"};
    if (proof->walk.steps < 0) {
        return false;
    }
    char *value =
        facts->value != NULL ? json_exact_print(facts->value, JSON_AS_WRITTEN).data : NULL;
    pay_for_text(proof, value != NULL ? value : "");
    refuse(proof, "the writer allows %.80s, which may break the reader's \"%s\"",
           value != NULL ? value : names[__builtin_ctz(facts->types)], keyword);
    memory_free(value);
    return false;
}

/* Proves the reader's node for a property, or for an item if name is NULL. */
static bool accepts_part(struct proof *proof, const struct node *reader, struct facts facts,
                         const char *name, size_t index)
{
    bool is_any = facts.count == 0 || (facts.count == 1 && facts.nodes[0]->rules == NULL);
    if (proof->is_lenient && name != NULL &&
        (reader->types == 0 || (is_any && facts.types == TYPE_ANY && !facts.is_described))) {
        return walk_spend(&proof->walk, 1);
    }
    uintptr_t key[FACTS_MAX + 3] = {(uintptr_t)reader, facts.types, facts.count};
    size_t key_bytes = (3 + facts.count) * sizeof *key;
    memcpy(key + 3, facts.nodes, facts.count * sizeof *key);
    if (!walk_spend(&proof->walk, 1) || map_get_bytes(&proof->goals, key, key_bytes) != NULL) {
        return proof->walk.steps >= 0;
    }
    const struct goal *goal = assume(proof, key, key_bytes);
    if (goal == NULL) {
        return false;
    }
    char *end = walk_enter(&proof->walk, name, index);
    bool is_proven = accepts(proof, reader, &facts);
    if (!is_proven && reader->types == 0) {
        refuse(proof, "the writer allows this %s, and the reader forbids it",
               name != NULL ? "property" : "item");
    } else if (!is_proven && is_any && facts.types == TYPE_ANY && name != NULL) {
        refuse(proof, "the reader restricts this property, but the writer allows any value in it; "
                      "only an object with \"additionalProperties\": false can gain properties");
    }
    *end = '\0';
    if (!is_proven) {
        retract(proof, goal);
    }
    return is_proven;
}

/* Proves the reader's node for the properties that the writer's node does not name: those that
 * match a pattern of the reader, or its other ones if pattern is NULL. */
static bool accepts_unnamed(struct proof *proof, const struct node *reader, const struct node *part,
                            const char *pattern, const struct node *writer)
{
    const struct rule *patterns = node_rule(writer, RULE_PATTERN_PROPERTIES);
    const struct node *twin = pattern != NULL ? rule_child(patterns, pattern) : NULL;
    for (size_t i = 0; twin == NULL && patterns != NULL && i < patterns->count; i++) {
        const struct child *each = &patterns->children[i];
        bool has_own_rule =
            pattern == NULL && rule_child(node_rule(reader, RULE_PATTERN_PROPERTIES), each->name);
        if (!pay_for_text(proof, each->name) ||
            (!has_own_rule && !accepts_part(proof, part, facts_of(proof, each->node), "*", 0))) {
            return false;
        }
    }
    const struct node *rest = twin != NULL ? twin : only_child(writer, RULE_OTHER_PROPERTIES);
    return accepts_part(proof, part, facts_of(proof, rest), "*", 0);
}

/* Proves one of the reader's patternProperties, or its additionalProperties if pattern is NULL. */
static bool accepts_others(struct proof *proof, const struct node *reader, const struct node *part,
                           const char *pattern, const struct facts *facts)
{
    FOR_EACH_FACT (named, facts, RULE_PROPERTIES) {
        for (size_t i = 0; i < named->count; i++) {
            const char *name = named->children[i].name;
            enum verdict applies = pattern != NULL
                                       ? walk_matches(&proof->walk, pattern, name, strlen(name))
                                       : walk_is_other_property(&proof->walk, reader, name);
            if (!pay_for_text(proof, name) ||
                (applies != VERDICT_NO &&
                 !accepts_part(proof, part, facts_of_property(proof, facts, name), name, 0))) {
                return false;
            }
        }
    }
    for (unsigned i = 0; i < facts->count; i++) {
        if (accepts_unnamed(proof, reader, part, pattern, facts->nodes[i])) {
            return true;
        }
    }
    return facts->count == 0 && accepts_part(proof, part, facts_of(proof, NULL), "*", 0);
}

static bool accepts_items(struct proof *proof, const struct node *reader, const struct node *part,
                          const struct facts *facts)
{
    const struct rule *own = node_rule(reader, RULE_TUPLE);
    size_t first = own != NULL ? own->count : 0;
    size_t last = first; /* stands for all items behind the tuples */
    FOR_EACH_FACT (tuple, facts, RULE_TUPLE) {
        last = tuple->count > last ? tuple->count : last;
    }
    for (size_t i = first; i <= last; i++) {
        if (!accepts_part(proof, part, facts_of_item(proof, facts, i), NULL,
                          i < last ? i : SIZE_MAX)) {
            return false;
        }
    }
    return true;
}

static bool accepts_child(struct proof *proof, const struct node *reader, const struct rule *rule,
                          size_t index, const struct facts *facts)
{
    const struct node *node = rule->children[index].node;
    const char *name = rule->children[index].name;
    if (rule->kind == RULE_ALL_OF) {
        return accepts(proof, node, facts);
    }
    if (rule->kind == RULE_TUPLE) {
        return accepts_part(proof, node, facts_of_item(proof, facts, index), NULL, index);
    }
    if (rule->kind == RULE_ITEMS) {
        return accepts_items(proof, reader, node, facts);
    }
    if (rule->kind == RULE_PROPERTIES) {
        return accepts_part(proof, node, facts_of_property(proof, facts, name), name, 0);
    }
    if (rule->kind != RULE_PROPERTY_NAMES) {
        return accepts_others(proof, reader, node,
                              rule->kind == RULE_PATTERN_PROPERTIES ? name : NULL, facts);
    }
    struct facts names = {.types = TYPE_STRING};
    FOR_EACH_FACT (own, facts, RULE_PROPERTY_NAMES) {
        add_fact(proof, &names, own->children->node, NULL);
    }
    return accepts(proof, node, &names) || refuse_case(proof, facts, rule->keyword);
}

/* A failed branch leaves its reason, unless it plainly stands for other values. */
static bool accepts_choice(struct proof *proof, const struct rule *rule, const struct facts *facts)
{
    size_t taken = 0;
    refuse_case(proof, facts, rule->keyword);
    while (taken < rule->count && (excludes(proof, facts, rule->children[taken].node) ||
                                   !accepts(proof, rule->children[taken].node, facts))) {
        taken = proof->walk.steps >= 0 ? taken + 1 : rule->count;
    }
    if (proof->is_lenient && taken < rule->count) {
        return true;
    }
    for (size_t i = 0; rule->kind == RULE_ONE_OF && taken < rule->count && i < rule->count; i++) {
        const struct node *other = rule->children[i].node;
        if (i != taken && !excludes(proof, facts, other) && !is_other_branch(proof, facts, other)) {
            return refuse(proof,
                          "a value of the writer may fit branches %zu and %zu of the "
                          "reader's \"oneOf\", which allows one",
                          taken, i);
        }
    }
    return taken < rule->count || is_impossible(proof, facts, 2);
}

static bool accepts_required(struct proof *proof, const struct node *reader,
                             const struct rule *rule, const struct facts *facts)
{
    for (size_t i = 0; i < json_array_size(rule->value); i++) {
        const char *name = json_string_value(json_array_get(rule->value, i));
        const struct node *property = rule_child(node_rule(reader, RULE_PROPERTIES), name);
        bool is_present = property != NULL && property->has_default;
        FOR_EACH_FACT (required, facts, RULE_REQUIRED) {
            is_present = is_present || json_object_get(required->set, name) != NULL;
        }
        if (!pay_for_text(proof, name) || !is_present) {
            return refuse(proof,
                          "the reader has \"%.80s\" in \"required\" without a default, and "
                          "the writer may omit it",
                          name);
        }
    }
    return true;
}

/* Proves a minimum, a maximum or a multipleOf. */
static bool accepts_number(struct proof *proof, const struct rule *rule, const struct facts *facts)
{
    const char *wanted = json_exact_text(rule->value, NULL);
    bool is_multiple = rule->kind == RULE_MULTIPLE;
    FOR_EACH_FACT (own, facts, rule->kind) {
        const char *given = json_exact_text(own->value, NULL);
        int margin = json_number_compare(given, wanted) * (rule->kind == RULE_MINIMUM ? 1 : -1);
        if (own->types == rule->types &&
            (is_multiple ? json_number_is_multiple(given, wanted)
                         : margin >= (rule->is_exclusive && !own->is_exclusive))) {
            return true;
        }
    }
    return (is_multiple && facts->types == TYPE_INTEGER && json_number_is_multiple("1", wanted)) ||
           refuse(proof, "the reader's \"%s\" of %.40s is new or stricter than the writer's",
                  rule->keyword, wanted);
}

/* Returns an unknown keyword of the first rule that the second lacks or has otherwise, or NULL. */
static const char *changed_keyword(struct proof *proof, const struct rule *a, const struct rule *b)
{
    json_t *object = a != NULL && pay_for_text(proof, a->canonical) ? (json_t *)a->value : NULL;
    for (void *at = json_object_iter(object); at != NULL; at = json_object_iter_next(object, at)) {
        const char *name = json_object_iter_key(at);
        if (b == NULL || !json_equal(json_object_iter_value(at), json_object_get(b->value, name))) {
            return name;
        }
    }
    return NULL;
}

/* Keywords of other drafts must not change.  A node may move into a $ref or a branch, so only nodes
 * with a type tell that such a keyword has gone. */
static bool keeps_unknown(struct proof *proof, const struct node *reader, const struct facts *facts)
{
    const struct rule *own = node_rule(reader, RULE_UNKNOWN);
    const struct rule *former = NULL;
    for (unsigned i = 0; i < facts->count; i++) {
        const struct rule *rule = node_rule(facts->nodes[i], RULE_UNKNOWN);
        bool are_typed = reader->types != TYPE_ANY && facts->nodes[i]->types != TYPE_ANY;
        if (are_typed && own == NULL && rule == NULL) {
            return true;
        }
        former = rule != NULL && (are_typed || own != NULL) ? rule : former;
    }
    const char *name = changed_keyword(proof, own, former);
    name = name != NULL ? name : changed_keyword(proof, former, own);
    return name == NULL || (own != NULL && is_kept(proof, reader, RULE_UNKNOWN, facts)) ||
           refuse(proof, "the keyword \"%.80s\" has changed, and belongs to another draft", name);
}

static bool accepts_rule(struct proof *proof, const struct node *reader, const struct rule *rule,
                         const struct facts *facts)
{
    enum rule_kind kind = rule->kind;
    if (facts->value != NULL && kind > RULE_ONE_OF && kind != RULE_FORMAT) {
        enum verdict verdict = json_schema_validate_rule(&proof->walk, reader, rule, facts->value);
        return verdict == VERDICT_YES ||
               (kind == RULE_PATTERN && is_kept(proof, reader, kind, facts)) ||
               refuse_case(proof, facts, rule->keyword);
    }
    switch (kind) {
    case RULE_ALL_OF:
    case RULE_TUPLE:
    case RULE_ITEMS:
    case RULE_PROPERTIES:
    case RULE_PATTERN_PROPERTIES:
    case RULE_OTHER_PROPERTIES:
    case RULE_PROPERTY_NAMES:
        for (size_t i = 0; i < rule->count; i++) {
            if (!accepts_child(proof, reader, rule, i, facts)) {
                return false;
            }
        }
        return true;
    case RULE_ANY_OF:
    case RULE_ONE_OF:
        return is_kept(proof, reader, kind, facts) || accepts_choice(proof, rule, facts);
    case RULE_REQUIRED:
        return accepts_required(proof, reader, rule, facts);
    case RULE_MINIMUM:
    case RULE_MAXIMUM:
    case RULE_MULTIPLE:
        return accepts_number(proof, rule, facts);
    case RULE_ENUM:
        return refuse_case(proof, facts, rule->keyword);
    case RULE_UNEVALUATED:
    case RULE_DYNAMIC_REF:
        return refuse(proof, "the effect of the reader's \"%s\" cannot be compared", rule->keyword);
    case RULE_NOT:
    case RULE_CONDITION:
    case RULE_PATTERN:
    case RULE_FORMAT:
    case RULE_UNIQUE:
    case RULE_CONTAINS:
    case RULE_DEPENDENT:
        return is_kept(proof, reader, kind, facts) ||
               (kind == RULE_NOT && excludes(proof, facts, rule->children->node)) ||
               refuse(proof, "the reader's \"%s\" is new or has changed; it may only stay or go",
                      rule->keyword);
    case RULE_NONE:
    case RULE_UNKNOWN:
        break;
    }
    return true;
}

static bool accepts_case(struct proof *proof, const struct node *reader, const struct facts *facts)
{
    if ((reader->types & facts->types) == 0) {
        return refuse_case(proof, facts, "type");
    }
    for (const struct rule *rule = reader->rules; rule != NULL; rule = rule->next) {
        if ((rule->types & facts->types) != 0 && !accepts_rule(proof, reader, rule, facts)) {
            return false;
        }
    }
    return keeps_unknown(proof, reader, facts);
}

static bool accepts(struct proof *proof, const struct node *reader, const struct facts *facts)
{
    bool is_proven = facts->types == 0 || (reader->types == TYPE_ANY && reader->rules == NULL &&
                                           walk_spend(&proof->walk, 1));
    for (unsigned i = 0; !is_proven && i < facts->count; i++) {
        is_proven = is_same(proof, reader, facts->nodes[i]);
    }
    if (is_proven || !walk_descend(&proof->walk)) {
        return is_proven;
    }
    struct cases cases = {0};
    bool has_cases = find_cases(&cases, facts);
    is_proven = has_cases || accepts_case(proof, reader, facts);
    while (has_cases && is_proven && next_case(proof, &cases, facts)) {
        is_proven = accepts(proof, reader, &cases.facts);
    }
    proof->walk.depth--;
    return is_proven;
}

void json_schema_compare(const struct node *reader, const struct node *writer, bool is_lenient,
                         struct schema_reasons *reasons)
{
    struct proof proof = {.walk.steps = SCHEMA_STEPS_MAX, .is_lenient = is_lenient};
    arena_init(&proof.arena, GOALS_BYTES_MAX);
    struct facts facts = facts_of(&proof, writer);
    bool is_proven = accepts(&proof, reader, &facts);
    if (proof.walk.steps < 0) {
        schema_reason_add(reasons, "$: the comparison exceeds its limit of steps or of depth");
    } else if (!is_proven) {
        schema_reason_add(reasons, "%s", proof.reason);
    }
    walk_end(&proof.walk);
    map_free(&proof.goals);
    map_free(&proof.differing);
    arena_free(&proof.arena);
}
