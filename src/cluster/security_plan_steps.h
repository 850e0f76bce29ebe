/* SPDX-License-Identifier: Apache-2.0
 *
 * security_plan_steps.h -- steps that the functions of security_plan.h share.
 *
 * Private: for this folder alone.
 */
#ifndef CLUSTER_SECURITY_PLAN_STEPS_H
#define CLUSTER_SECURITY_PLAN_STEPS_H

#include "cluster/security_plan.h"

/* Sets the error code and the message of a response, or of one of its results. */
#define security_plan_set_result(result, outcome)                                                  \
    do {                                                                                           \
        struct security_outcome decided = (outcome);                                               \
        (result)->error_code = (int16_t)decided.error;                                             \
        (result)->error_message = wire_string_from(decided.message);                               \
    } while (0)

static inline bool security_plan_is_refused(const struct security_plan *plan)
{
    return plan->refusal.error != WIRE_ERROR_NONE;
}

/* Returns the plan's refusal if there is one, else INVALID_REQUEST unless the reason is NULL. */
struct security_outcome security_plan_judge(const struct security_plan *plan, const char *reason);
/* Refuses the plan when the request has too many items. */
void security_plan_limit(struct security_plan *plan, int64_t item_count);
/* Returns zeroed memory that lives as long as the plan; never NULL. */
void *security_plan_array(struct security_plan *plan, size_t count, size_t element_bytes);
/* Counts a change and describes it for the log. */
void security_plan_note(struct security_plan *plan, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

#endif
