/* SPDX-License-Identifier: Apache-2.0
 *
 * test_acl.c -- decisions of the ACL table: by example, against a model that looks at every ACL,
 * and in a large table.
 */
#include "base/prng.h"
#include "cluster/acl_table.h"
#include "cluster_fixture.h"

#define MODEL_ACLS 40
#define PICK(prng, values) ((values)[prng_below(prng, sizeof(values) / sizeof((values)[0]))])

static void add(struct acl_table *table, int8_t permission, const char *principal, int8_t operation,
                int8_t pattern_type, const char *name)
{
    struct acl acl = {wire_string_from(principal),
                      wire_string_from(name),
                      wire_string_from("*"),
                      ACL_RESOURCE_TOPIC,
                      pattern_type,
                      operation,
                      permission};
    assert_true(acl_table_add(table, &acl));
}

static struct acl_decision decide(const struct acl_table *table, enum acl_operation operation,
                                  const char *topic)
{
    struct acl_question question = {wire_string_from("User:ann"),
                                    {4, {10, 0, 0, 1}},
                                    operation,
                                    ACL_RESOURCE_TOPIC,
                                    wire_string_from(topic)};
    return acl_decide(table, &question);
}

static void test_an_empty_table_allows_nothing(void **state)
{
    (void)state;
    struct acl_table *table = acl_table_new();
    assert_false(decide(table, ACL_OPERATION_DESCRIBE, "orders").is_allowed);
    assert_null(decide(table, ACL_OPERATION_DESCRIBE, "orders").reason);
    acl_table_free(table);
}

static void test_a_broad_deny_beats_an_exact_allow_and_implies_nothing(void **state)
{
    (void)state;
    char text[ACL_TEXT_BYTES];
    struct acl_table *table = acl_table_new();
    add(table, ACL_PERMISSION_ALLOW, "User:ann", ACL_OPERATION_READ, ACL_PATTERN_LITERAL, "orders");
    assert_true(decide(table, ACL_OPERATION_READ, "orders").is_allowed);
    assert_false(decide(table, ACL_OPERATION_READ, "orders2").is_allowed);
    add(table, ACL_PERMISSION_DENY, "User:*", ACL_OPERATION_READ, ACL_PATTERN_PREFIXED, "or");
    struct acl_decision decision = decide(table, ACL_OPERATION_READ, "orders");
    assert_false(decision.is_allowed);
    assert_string_equal(acl_format(decision.reason, text),
                        "deny 'User:*' from '*' to Read Topic with prefix 'or'");
    assert_true(decide(table, ACL_OPERATION_DESCRIBE, "orders").is_allowed);
    acl_table_free(table);
}

static void test_a_remembered_decision_ends_with_its_acl(void **state)
{
    (void)state;
    char name[300] = "";
    struct acl_table *table = acl_table_new();
    for (size_t i = 0; i + 1 < sizeof name; i++) {
        name[i] = 'n';
        assert_false(decide(table, ACL_OPERATION_READ, name).is_allowed);
        add(table, ACL_PERMISSION_ALLOW, "User:ann", ACL_OPERATION_READ, ACL_PATTERN_LITERAL, name);
        assert_true(decide(table, ACL_OPERATION_READ, name).is_allowed);
        assert_true(acl_table_remove(table, acl_table_next(table, NULL)));
        assert_false(decide(table, ACL_OPERATION_READ, name).is_allowed);
    }
    acl_table_free(table);
}

/* ---- The model; its texts end in 0, and its clients are at 10.0.0.1 to 10.0.0.3 ---- */

static const char *const principals[] = {"User:a", "User:ab", "User:*"};
static const char *const hosts[] = {"*", "*", "10.0.0.1", "10.0.0.2/31", "::/0", "name"};
static const char *const names[] = {"*",   "*a",   "a",   "aa", "aab", "ab",
                                    "aba", "abab", "abb", "b",  "ba",  "b\xff"};
static const int8_t operations[] = {ACL_OPERATION_ALL,          ACL_OPERATION_READ,
                                    ACL_OPERATION_WRITE,        ACL_OPERATION_CREATE,
                                    ACL_OPERATION_DELETE,       ACL_OPERATION_ALTER,
                                    ACL_OPERATION_DESCRIBE,     ACL_OPERATION_DESCRIBE_CONFIGS,
                                    ACL_OPERATION_ALTER_CONFIGS};

struct model {
    struct acl acls[MODEL_ACLS];
    bool is_used[MODEL_ACLS];
};

static struct acl random_acl(struct prng *prng)
{
    struct acl acl;
    acl.principal = wire_string_from(PICK(prng, principals));
    acl.resource_name = wire_string_from(PICK(prng, names));
    acl.host = wire_string_from(PICK(prng, hosts));
    acl.resource_type = prng_below(prng, 5) > 0 ? ACL_RESOURCE_TOPIC : ACL_RESOURCE_GROUP;
    acl.pattern_type = prng_below(prng, 2) > 0 ? ACL_PATTERN_LITERAL : ACL_PATTERN_PREFIXED;
    acl.operation = PICK(prng, operations);
    acl.permission = prng_below(prng, 3) > 0 ? ACL_PERMISSION_ALLOW : ACL_PERMISSION_DENY;
    return acl;
}

static bool model_covers(const struct acl *acl, const struct acl_question *question)
{
    const char *name = question->resource_name.data;
    bool has_name = acl->pattern_type == ACL_PATTERN_PREFIXED
                        ? strncmp(name, acl->resource_name.data, acl->resource_name.length) == 0
                        : wire_string_equal(acl->resource_name, name) ||
                              wire_string_equal(acl->resource_name, "*");
    return has_name && acl->resource_type == (int)question->resource_type;
}

static bool model_is_covered(const struct model *model, const struct acl_question *question)
{
    bool is_covered = false;
    for (size_t i = 0; i < MODEL_ACLS && !is_covered; i++) {
        is_covered = model->is_used[i] && model_covers(&model->acls[i], question);
    }
    return is_covered;
}

static bool model_applies(const struct acl *acl, const struct acl_question *question)
{
    static const int implied[ACL_OPERATION_END] = {
        [ACL_OPERATION_READ] = ACL_OPERATION_DESCRIBE,
        [ACL_OPERATION_WRITE] = ACL_OPERATION_DESCRIBE,
        [ACL_OPERATION_DELETE] = ACL_OPERATION_DESCRIBE,
        [ACL_OPERATION_ALTER] = ACL_OPERATION_DESCRIBE,
        [ACL_OPERATION_ALTER_CONFIGS] = ACL_OPERATION_DESCRIBE_CONFIGS,
    };
    int operation = question->operation;
    const char *host = question->address.bytes[3] == 1 ? "10.0.0.1" : "10.0.0.2/31";
    return model_covers(acl, question) &&
           (wire_string_equal(acl->principal, question->principal.data) ||
            wire_string_equal(acl->principal, "User:*")) &&
           (wire_string_equal(acl->host, host) || wire_string_equal(acl->host, "*")) &&
           (acl->operation == operation || acl->operation == ACL_OPERATION_ALL ||
            (acl->permission == ACL_PERMISSION_ALLOW && implied[acl->operation] == operation));
}

/* Returns ALLOW, DENY, or 0 when no ACL applies. */
static int model_decide(const struct model *model, const struct acl_question *question)
{
    int permission = 0;
    for (size_t i = 0; i < MODEL_ACLS && permission != ACL_PERMISSION_DENY; i++) {
        if (model->is_used[i] && model_applies(&model->acls[i], question)) {
            permission = (uint8_t)model->acls[i].permission;
        }
    }
    return permission;
}

/* Asks for every name that the ACLs can tell apart: their own, longer ones, and an unrelated one.
 */
static void check_decisions(const struct acl_table *table, const struct model *model,
                            struct acl_question question, size_t *outcomes)
{
    size_t count = sizeof names / sizeof names[0];
    bool allows_some = false;
    char name[8];
    for (size_t i = 0; i < 2 * (count + 1); i++) {
        snprintf(name, sizeof name, "%s%s", i / 2 < count ? names[i / 2] : "", i % 2 ? "z" : "");
        question.resource_name = wire_string_from(name);
        int expected = model_decide(model, &question);
        struct acl_decision decision = acl_decide(table, &question);
        assert_int_equal(decision.is_allowed, expected == ACL_PERMISSION_ALLOW);
        assert_int_equal(decision.reason != NULL ? decision.reason->permission : 0, expected);
        assert_true(decision.reason == NULL || model_applies(decision.reason, &question));
        allows_some = allows_some || decision.is_allowed;
        outcomes[expected]++;
        bool is_open = !model_is_covered(model, &question);
        assert_int_equal(acl_decide_or_allow(table, &question).is_allowed,
                         decision.is_allowed || is_open);
        outcomes[ACL_PERMISSION_ANY] += is_open;
    }
    assert_int_equal(acl_decide_any(table, &question).is_allowed, allows_some);
}

/* Opens the fields of the filter that the bits name, and expects the search to skip no match. */
static void check_filter(const struct acl_table *table, const struct model *model,
                         struct acl filter, uint64_t bits)
{
    int8_t *numbers[] = {&filter.resource_type, &filter.pattern_type, &filter.operation,
                         &filter.permission};
    struct wire_string *texts[] = {&filter.principal, &filter.resource_name, &filter.host};
    for (size_t i = 0; i < 4; i++, bits /= 2) {
        *numbers[i] = (int8_t)(bits % 2 ? ACL_PATTERN_ANY : *numbers[i]);
    }
    for (size_t i = 0; i < 3; i++, bits /= 2) {
        *texts[i] = bits % 2 ? wire_string_from(NULL) : *texts[i];
    }
    if (bits % 4 == 0) {
        filter.pattern_type = ACL_PATTERN_MATCH;
    }
    int missed = 0;
    for (size_t i = 0; i < MODEL_ACLS; i++) {
        missed += model->is_used[i] && acl_filter_matches(&filter, &model->acls[i]);
    }
    const struct acl *acl = NULL;
    while ((acl = acl_table_next_candidate(table, &filter, acl)) != NULL) {
        missed -= acl_filter_matches(&filter, acl);
    }
    assert_int_equal(missed, 0);
}

static void test_the_table_agrees_with_the_model(void **state)
{
    (void)state;
    struct acl_table *table = acl_table_new();
    struct model model = {0};
    size_t outcomes[ACL_PERMISSION_END] = {0};
    struct prng prng;
    prng_init(&prng, 1);
    for (int step = 0; step < 20000; step++) {
        size_t slot = prng_below(&prng, MODEL_ACLS);
        if (step % 200 < 100) { /* the other steps meet a filling cache */
            assert_true(!model.is_used[slot] || acl_table_remove(table, &model.acls[slot]));
            model.acls[slot] = random_acl(&prng);
            model.is_used[slot] = acl_table_add(table, &model.acls[slot]);
        }
        struct acl asked = random_acl(&prng);
        struct acl_question question = {
            .principal = asked.principal,
            .address = {4, {10, 0, 0, (uint8_t)(1 + step % 3)}},
            .operation = asked.operation,
            .resource_type = asked.resource_type,
        };
        check_decisions(table, &model, question, outcomes);
        check_filter(table, &model, model.is_used[slot] ? model.acls[slot] : asked,
                     prng_next(&prng));
    }
    assert_true(outcomes[ACL_PERMISSION_ANY] > 10000); /* resources without an ACL */
    assert_true(outcomes[0] > 10000 && outcomes[ACL_PERMISSION_ALLOW] > 10000 &&
                outcomes[ACL_PERMISSION_DENY] > 10000);
    acl_table_free(table);
}

/* ---- Cost ---- */

static ordered_compare table_compare;
static size_t comparisons;

static int counting_compare(const void *key, const struct ordered_node *node)
{
    comparisons++;
    return table_compare(key, node);
}

static void test_a_decision_among_100000_acls_takes_few_comparisons(void **state)
{
    (void)state;
    struct acl_table *table = acl_table_new();
    char name[32];
    for (int i = 0; i < 100000; i++) {
        snprintf(name, sizeof name, "team-%05d", i);
        add(table, ACL_PERMISSION_ALLOW, "User:ann", ACL_OPERATION_READ,
            i % 2 ? ACL_PATTERN_PREFIXED : ACL_PATTERN_LITERAL, name);
    }
    table_compare = table->entries.compare;
    table->entries.compare = counting_compare;
    for (int i = 0; i < 100000; i += 7) {
        snprintf(name, sizeof name, "team-%05d.orders", i);
        comparisons = 0;
        assert_int_equal(decide(table, ACL_OPERATION_READ, name).is_allowed, i % 2);
        assert_in_range(comparisons, 1, 250);
        comparisons = 0;
        assert_int_equal(decide(table, ACL_OPERATION_READ, name).is_allowed, i % 2);
        assert_int_equal(comparisons, 0);
    }
    acl_table_free(table);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_empty_table_allows_nothing),
        cmocka_unit_test(test_a_broad_deny_beats_an_exact_allow_and_implies_nothing),
        cmocka_unit_test(test_a_remembered_decision_ends_with_its_acl),
        cmocka_unit_test(test_the_table_agrees_with_the_model),
        cmocka_unit_test(test_a_decision_among_100000_acls_takes_few_comparisons),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
