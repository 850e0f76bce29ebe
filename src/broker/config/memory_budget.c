/* SPDX-License-Identifier: Apache-2.0
 *
 * memory_budget.c -- see memory_budget.h.
 */
#include "broker/config/memory_budget.h"

#include "base/min_max.h"
#include "broker/config/config_table.h"

#define NO_BUDGET_BYTES (1ULL << 50)

static const struct {
    const char *label;
    uint32_t parts;
} uses[] = {
#define X(name, label, parts) {label, parts},
    MEMORY_USES(X)
#undef X
};

const char *memory_use_label(enum memory_use use)
{
    return uses[use].label;
}

static uint64_t part_of(const struct broker_config *config, enum memory_use use)
{
    uint64_t budget =
        config->memory_budget_bytes != 0 ? config->memory_budget_bytes : NO_BUDGET_BYTES;
    return budget / MEMORY_BUDGET_PARTS * uses[use].parts;
}

uint64_t memory_budget_limit(const struct broker_config *config, enum memory_use use)
{
    return use == MEMORY_REQUESTS           ? config->requests_bytes_max
           : use == MEMORY_PARTIAL_REQUESTS ? config->requests_partial_bytes_max
           : use == MEMORY_ARCHIVE          ? config->archive_memory_bytes
                                            : part_of(config, use);
}

/* These keys are older than the budget, so a default budget keeps a value that was changed. */
static uint64_t capped_key(const struct broker_config *config, enum memory_use use,
                           bool is_default_budget)
{
    struct broker_config defaults;
    broker_config_init(&defaults);
    uint64_t bytes = memory_budget_limit(config, use);
    bool is_kept = is_default_budget && bytes != memory_budget_limit(&defaults, use);
    broker_config_free(&defaults);
    return is_kept ? bytes : min_u64(bytes, part_of(config, use));
}

void memory_budget_apply(struct broker_config *config, uint64_t machine_bytes,
                         uint64_t control_group_bytes)
{
    bool is_default = config->memory_budget_bytes == 0;
    if (is_default) {
        config->memory_budget_bytes = min_u64(machine_bytes / 2, control_group_bytes / 4 * 3);
    }
    if (config->memory_budget_bytes < MEMORY_BUDGET_BYTES_MIN) {
        config->memory_budget_bytes = MEMORY_BUDGET_BYTES_MIN;
    }
    config->requests_bytes_max = capped_key(config, MEMORY_REQUESTS, is_default);
    config->requests_partial_bytes_max = capped_key(config, MEMORY_PARTIAL_REQUESTS, is_default);
    config->archive_memory_bytes = capped_key(config, MEMORY_ARCHIVE, is_default);
    config->producers_bytes_max =
        min_u64(config->producers_bytes_max, memory_budget_limit(config, MEMORY_PRODUCERS) / 4 * 3);
}
