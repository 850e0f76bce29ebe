/* SPDX-License-Identifier: Apache-2.0
 *
 * fault_rule.h -- the rules of fault injection, and the lists in which shards hold them
 * (docs/guides/TESTING_WITH_FLOTILLA.md).
 *
 * Locality: any thread.  A list never changes, and a rule only in its atomic fields.
 */
#ifndef BROKER_FAULT_FAULT_RULE_H
#define BROKER_FAULT_FAULT_RULE_H

#include "broker/stats/request_type.h"
#include "wire/error.h"

#include <stdatomic.h>
#include <stddef.h>

#define FAULT_RULES_MAX 256

enum fault_action {
    FAULT_ERROR,         /* the selected parts have no effect, and get the error */
    FAULT_CLOSE,         /* the selected parts have no effect, and the connection closes */
    FAULT_LOSE_RESPONSE, /* the request takes effect, and the connection closes */
    FAULT_DELAY,         /* the request takes effect, and its response comes late */
};

/* A selector that is NULL or -1 selects everything.  The rule owns its texts. */
struct fault_rule {
    char *name;
    const struct request_configuration *api;
    char *client_id;
    char *transactional_id;
    char *group;
    char *topic;
    int32_t partition;
    enum fault_action action;
    enum wire_error error;
    uint32_t delay_ms;
    uint64_t count; /* of the requests to strike; UINT64_MAX: no limit */

    _Atomic uint64_t taken; /* requests that the rule has struck; never above count */
    _Atomic uint64_t hits;  /* struck requests whose handler has ended */
    _Atomic bool is_removed;
    _Atomic uint32_t references;
};

/* NULL stands for the empty list. */
struct fault_rules {
    _Atomic uint32_t references;
    size_t count;
    struct fault_rule *rules[]; /* the oldest first */
};

/* Returns a rule that selects everything, with one reference. */
struct fault_rule *fault_rule_new(void);
void fault_rule_release(struct fault_rule *rule);
/* Takes one request from the rule's count.  Returns false when the count is used up. */
bool fault_rule_take(struct fault_rule *rule);

/* Returns NULL when no rule has the name. */
struct fault_rule *fault_rules_find(const struct fault_rules *rules, const char *name);
/* Returns a new list without the rule of this name (NULL: without any), and with the added rule
 * (NULL: none).  Marks the rules that it leaves out as removed. */
struct fault_rules *fault_rules_change(const struct fault_rules *rules, const char *name,
                                       struct fault_rule *added);
struct fault_rules *fault_rules_reference(struct fault_rules *rules);
void fault_rules_release(struct fault_rules *rules);

static inline size_t fault_rules_count(const struct fault_rules *rules)
{
    return rules != NULL ? rules->count : 0;
}

#endif
