/* SPDX-License-Identifier: Apache-2.0
 *
 * security_plan.c -- the life of a security plan, and the steps of security_plan_steps.h.
 *
 * Locality: the shard that owns the copy.
 */
#include "base/array.h"
#include "cluster/plan.h"
#include "cluster/security_plan_steps.h"

#include <stdarg.h>
#include <stdio.h>

#define NOTE_BYTES 384

void security_plan_init(struct security_plan *plan, const struct cluster_metadata *metadata,
                        struct security_outcome refusal)
{
    *plan = (struct security_plan){.metadata = metadata, .refusal = refusal};
    /* A plan is proportional to its decoded request or to the metadata, which both have limits. */
    arena_init(&plan->arena, SIZE_MAX / 2);
    wire_writer_init(&plan->record, 256);
}

void security_plan_free(struct security_plan *plan)
{
    arena_free(&plan->arena);
    wire_writer_free(&plan->record);
    memory_free(plan->notes);
}

struct security_outcome security_plan_judge(const struct security_plan *plan, const char *reason)
{
    if (security_plan_is_refused(plan) || reason == NULL) {
        return plan->refusal;
    }
    return (struct security_outcome){WIRE_ERROR_INVALID_REQUEST, reason};
}

void security_plan_limit(struct security_plan *plan, int64_t item_count)
{
    if (!security_plan_is_refused(plan) && item_count > SECURITY_PLAN_ITEMS_MAX) {
        plan->refusal.error = WIRE_ERROR_POLICY_VIOLATION;
        plan->refusal.message =
            "A request has at most " PLAN_TEXT(SECURITY_PLAN_ITEMS_MAX) " items.";
    }
}

void *security_plan_array(struct security_plan *plan, size_t count, size_t element_bytes)
{
    void *elements = arena_allocate_array(&plan->arena, count, element_bytes);
    ensure(elements != NULL);
    return elements;
}

void security_plan_note(struct security_plan *plan, const char *format, ...)
{
    plan->change_count++;
    if (plan->note_count == SECURITY_PLAN_NOTES_MAX) {
        return;
    }
    char *note = security_plan_array(plan, NOTE_BYTES, 1);
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(note, NOTE_BYTES, format, arguments);
    va_end(arguments);
    array_reserve(plan->notes, plan->note_capacity, plan->note_count + 1);
    plan->notes[plan->note_count++] = note;
}
