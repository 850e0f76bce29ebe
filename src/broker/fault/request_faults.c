/* SPDX-License-Identifier: Apache-2.0
 *
 * request_faults.c -- see request_faults.h.
 */
#include "broker/fault/request_faults.h"

static bool has_names(const struct fault_rule *rule)
{
    return rule->transactional_id != NULL || rule->group != NULL || rule->topic != NULL;
}

static bool may_strike(const struct fault_rule *rule, const struct request *request)
{
    return (rule->api == NULL || rule->api->type == request->configuration->type) &&
           (rule->client_id == NULL || wire_string_equal(request->client_id, rule->client_id)) &&
           atomic_load(&rule->taken) < rule->count;
}

static bool take(struct fault_candidate *candidate)
{
    candidate->has_struck = candidate->has_struck || fault_rule_take(candidate->rule);
    return candidate->has_struck;
}

/* Keeps the candidate and the delays. */
static void leave_to(struct request_faults *faults, const struct fault_candidate *whole)
{
    size_t kept = 0;
    for (size_t i = 0; i < faults->count; i++) {
        if (&faults->candidates[i] == whole || faults->candidates[i].rule->action == FAULT_DELAY) {
            faults->candidates[kept++] = faults->candidates[i];
        }
    }
    faults->count = kept;
}

const struct fault_rule *request_faults_begin(struct request_faults *faults,
                                              const struct fault_rules *rules,
                                              const struct request *request)
{
    const struct fault_candidate *whole = NULL;
    for (size_t i = 0; i < rules->count; i++) {
        struct fault_rule *rule = rules->rules[i];
        if (!may_strike(rule, request)) {
            continue;
        }
        struct fault_candidate *candidate = &faults->candidates[faults->count++];
        *candidate = (struct fault_candidate){rule, rule->transactional_id == NULL,
                                              rule->group == NULL, false};
        if (has_names(rule)) {
            continue;
        }
        /* Such an error counts only when a part gets it: Metadata for all topics has no part. */
        bool needs_part = rule->action == FAULT_ERROR && request->configuration->refuse == NULL;
        if (rule->action == FAULT_DELAY) {
            (void)take(candidate);
        } else if (whole == NULL && (needs_part || take(candidate))) {
            whole = candidate;
        }
    }
    if (whole == NULL) {
        return NULL;
    }
    const struct fault_rule *rule = whole->rule;
    bool ends_request = whole->has_struck && rule->action != FAULT_LOSE_RESPONSE;
    leave_to(faults, whole);
    return ends_request ? rule : NULL;
}

/* Handlers check the transactional id first, then the group, then topics.  A rule with several
 * names selects the part of its last one, in a request that has named the others. */
static bool selects(struct fault_candidate *candidate, enum access_target target,
                    struct wire_string name, int32_t partition)
{
    const struct fault_rule *rule = candidate->rule;
    switch (target) {
    case ACCESS_TRANSACTIONAL_ID:
        if (rule->transactional_id == NULL || !wire_string_equal(name, rule->transactional_id)) {
            return !has_names(rule);
        }
        candidate->has_transactional_id = true;
        return rule->group == NULL && rule->topic == NULL;
    case ACCESS_GROUP:
        if (rule->group == NULL || !wire_string_equal(name, rule->group)) {
            return !has_names(rule);
        }
        candidate->has_group = true;
        return candidate->has_transactional_id && rule->topic == NULL;
    case ACCESS_TOPIC:
        if (rule->topic == NULL || !wire_string_equal(name, rule->topic)) {
            return !has_names(rule);
        }
        return candidate->has_transactional_id && candidate->has_group &&
               (rule->partition < 0 || rule->partition == partition);
    case ACCESS_CLUSTER:
        return !has_names(rule);
    case ACCESS_NEW_TOPIC: /* further permissions on a topic that was checked before */
    case ACCESS_TOPIC_DETAILS:
    case ACCESS_TARGETS:
        break;
    }
    return false;
}

enum wire_error request_faults_strike(struct request_faults *faults, enum access_target target,
                                      struct wire_string name, int32_t partition)
{
    const struct fault_rule *taker = NULL;
    for (size_t i = 0; i < faults->count; i++) {
        struct fault_candidate *candidate = &faults->candidates[i];
        if (!selects(candidate, target, name, partition)) {
            continue;
        }
        if (candidate->rule->action == FAULT_DELAY) {
            (void)take(candidate);
        } else if (taker == NULL && take(candidate)) {
            taker = candidate->rule;
        }
    }
    if (taker == NULL || taker->action == FAULT_LOSE_RESPONSE) {
        return WIRE_ERROR_NONE;
    }
    faults->has_error = true;
    return taker->action == FAULT_ERROR ? taker->error : WIRE_ERROR_NETWORK_EXCEPTION;
}
