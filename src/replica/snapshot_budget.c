/* SPDX-License-Identifier: Apache-2.0
 *
 * snapshot_budget.c -- see snapshot_budget.h.
 */
#include "replica/snapshot_budget.h"

#include "replica/manager.h"

#define BUSY_PAUSE_NS 50000000ull
#define CALM_PAUSE_NS 2000000ull
#define BUSY_BYTES (16u << 10) /* applied since the last look */

/* A snapshot that is larger than the entries behind it would cost more than it saves. */
static bool counts(const struct replica_group *group)
{
    return group->snapshot_bytes > 0 && group->bytes_since_snapshot > group->snapshot_size_bytes;
}

static void look(struct io_timer *timer)
{
    struct replica_manager *manager =
        container_of(timer, struct replica_manager, snapshot_budget.timer);
    struct replica_snapshot_budget *budget = &manager->snapshot_budget;
    struct replica_group *largest = NULL;
    struct replica_group *group;
    size_t position = 0;
    budget->counted_bytes = 0;
    budget->applied_bytes = 0;
    while ((group = replica_group_next(manager, &position)) != NULL) {
        if (!counts(group) || !replica_snapshot_is_useful(group)) {
            continue;
        }
        budget->counted_bytes += group->bytes_since_snapshot;
        if (largest == NULL || group->bytes_since_snapshot > largest->bytes_since_snapshot) {
            largest = group;
        }
    }
    if (largest != NULL && budget->counted_bytes > REPLICA_SNAPSHOT_BUDGET_BYTES &&
        !manager->is_stopping) {
        replica_take_snapshot(largest);
    }
}

void replica_snapshot_budget_check(struct replica_manager *manager)
{
    struct replica_snapshot_budget *budget = &manager->snapshot_budget;
    if (budget->counted_bytes + budget->applied_bytes <= REPLICA_SNAPSHOT_BUDGET_BYTES ||
        budget->running > 0 || io_timer_is_running(&budget->timer)) {
        return;
    }
    bool is_calm =
        budget->applied_bytes < BUSY_BYTES && budget->counted_bytes > REPLICA_SNAPSHOT_BUDGET_BYTES;
    io_timer_start(manager->loop, &budget->timer,
                   io_now_ns(manager->loop) + (is_calm ? CALM_PAUSE_NS : BUSY_PAUSE_NS));
}

void replica_snapshot_budget_begin(struct replica_manager *manager)
{
    io_timer_init(&manager->snapshot_budget.timer, look);
}

void replica_snapshot_budget_end(struct replica_manager *manager)
{
    io_timer_stop(manager->loop, &manager->snapshot_budget.timer);
}
