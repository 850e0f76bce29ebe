/* SPDX-License-Identifier: Apache-2.0
 *
 * fault_rule.c -- see fault_rule.h.
 */
#include "broker/fault/fault_rule.h"

#include "base/memory.h"

#include <string.h>

struct fault_rule *fault_rule_new(void)
{
    struct fault_rule *rule = memory_allocate(sizeof *rule);
    *rule = (struct fault_rule){.partition = -1, .count = UINT64_MAX, .references = 1};
    return rule;
}

void fault_rule_release(struct fault_rule *rule)
{
    if (atomic_fetch_sub(&rule->references, 1) == 1) {
        memory_free(rule->name);
        memory_free(rule->client_id);
        memory_free(rule->transactional_id);
        memory_free(rule->group);
        memory_free(rule->topic);
        memory_free(rule);
    }
}

bool fault_rule_take(struct fault_rule *rule)
{
    uint64_t taken = atomic_load(&rule->taken);
    while (taken < rule->count) {
        if (atomic_compare_exchange_weak(&rule->taken, &taken, taken + 1)) {
            return true;
        }
    }
    return false;
}

struct fault_rule *fault_rules_find(const struct fault_rules *rules, const char *name)
{
    for (size_t i = 0; i < fault_rules_count(rules); i++) {
        if (strcmp(rules->rules[i]->name, name) == 0) {
            return rules->rules[i];
        }
    }
    return NULL;
}

static void append(struct fault_rules *rules, struct fault_rule *rule)
{
    atomic_fetch_add(&rule->references, 1);
    rules->rules[rules->count++] = rule;
}

struct fault_rules *fault_rules_change(const struct fault_rules *rules, const char *name,
                                       struct fault_rule *added)
{
    size_t count = fault_rules_count(rules);
    struct fault_rules *changed =
        memory_allocate_zeroed(sizeof *changed + (count + 1) * sizeof(struct fault_rule *));
    atomic_init(&changed->references, 1);
    for (size_t i = 0; i < count; i++) {
        if (name == NULL || strcmp(rules->rules[i]->name, name) == 0) {
            atomic_store(&rules->rules[i]->is_removed, true);
        } else {
            append(changed, rules->rules[i]);
        }
    }
    if (added != NULL) {
        append(changed, added);
    }
    if (changed->count == 0) {
        memory_free(changed);
        return NULL;
    }
    return changed;
}

struct fault_rules *fault_rules_reference(struct fault_rules *rules)
{
    if (rules != NULL) {
        atomic_fetch_add(&rules->references, 1);
    }
    return rules;
}

void fault_rules_release(struct fault_rules *rules)
{
    if (rules != NULL && atomic_fetch_sub(&rules->references, 1) == 1) {
        for (size_t i = 0; i < rules->count; i++) {
            fault_rule_release(rules->rules[i]);
        }
        memory_free(rules);
    }
}
