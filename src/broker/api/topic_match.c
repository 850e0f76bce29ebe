/* SPDX-License-Identifier: Apache-2.0
 *
 * topic_match.c -- see topic_match.h.
 *
 * A match usually takes one step for each byte, but some expressions take thousands, and the shard
 * waits meanwhile.  Only the clock tells these apart.  It is read after each slice of work.  A
 * slice is charged only up to a limit, so a pause of the whole machine refuses no harmless
 * expression.
 */
#include "broker/api/topic_match.h"

#include "broker/access/access.h"
#include "broker/state/broker_shard.h"
#include "pattern/pattern.h"

enum {
    SLICE_STEPS = 1000000, /* in the worst case */
    SLICE_NS_MAX = 20000000,
    BUDGET_NS = 250000000,
};

struct budget {
    size_t steps; /* of this slice */
    uint64_t slice_began_ns;
    uint64_t spent_ns;
};

static void charge(struct budget *budget, const struct io_loop *loop, size_t steps)
{
    budget->steps += steps;
    if (budget->steps >= SLICE_STEPS) {
        uint64_t slice_ns = io_clock_ns(loop) - budget->slice_began_ns;
        budget->spent_ns += slice_ns < SLICE_NS_MAX ? slice_ns : SLICE_NS_MAX;
        budget->slice_began_ns += slice_ns;
        budget->steps = 0;
    }
}

const char *topic_match(const struct broker_shard *shard, const struct request *request,
                        struct wire_string expression, modern_topic_found *found, void *collector)
{
    const char *problem = NULL;
    struct pattern *pattern =
        pattern_compile(expression.data, (size_t)expression.length, PATTERN_FOR_ASCII, &problem);
    if (pattern == NULL) {
        return problem;
    }
    struct budget budget = {.slice_began_ns = io_clock_ns(shard->loop)};
    size_t position = 0;
    const struct cluster_topic *topic;
    while ((topic = cluster_topic_next(shard->metadata, &position)) != NULL &&
           budget.spent_ns < BUDGET_NS) {
        struct wire_string name = {topic->name, (int32_t)topic->name_length};
        if (pattern_matches(pattern, topic->name, topic->name_length) &&
            access_allows_on(shard, request, ACCESS_TOPIC, name)) {
            found(collector, name);
        }
        charge(&budget, shard->loop, pattern_steps(pattern) * topic->name_length);
    }
    pattern_free(pattern);
    return topic != NULL ? "the expression takes too long to match all topics" : NULL;
}
