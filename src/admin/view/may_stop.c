/* SPDX-License-Identifier: Apache-2.0
 *
 * may_stop.c -- see may_stop.h.
 */
#include "admin/view/may_stop.h"

#include "base/array.h"
#include "base/memory.h"
#include "cluster/cluster.h"

#include <sys/param.h>

/* The groups that would stop together with one broker. */
struct dependants {
    json_int_t waiting;      /* until their other replicas are in sync */
    json_int_t unreplicated; /* need all their replicas, so waiting does not help */
    uint32_t awaited_broker;
};

static bool votes(const struct view_replica *replica)
{
    return replica->is_in_sync || replica->state == CLUSTER_REPLICA_SETTLED ||
           replica->state == CLUSTER_REPLICA_REMOVING;
}

/* A replica counts as in sync for 30 seconds after it has begun to fall behind. */
static bool lags(const struct view_partition *group, uint32_t broker_id)
{
    for (uint32_t i = 0; i < group->replica_count; i++) {
        const struct survey_broker_response_replica *reported = group->replicas[i].reported;
        if (reported != NULL &&
            array_has_id(reported->lagging, (size_t)reported->lagging_count, broker_id)) {
            return true;
        }
    }
    return false;
}

/* A broken link to the broker that stops does no harm. */
static bool misses_replica(const struct view_partition *group, const struct view_broker *broker,
                           uint32_t stopping)
{
    for (uint32_t i = 0; i < group->replica_count; i++) {
        if (i != stopping && group->replicas[i].broker_id == broker->report.broken_link_to) {
            return true;
        }
    }
    return false;
}

static bool keeps_up(const struct cluster_view *view, const struct view_partition *group,
                     const struct view_replica *replica, uint32_t stopping)
{
    const struct view_broker *broker = view_broker(view, replica->broker_id);
    return replica->is_in_sync && broker != NULL && broker->report_state != REPORT_SILENT &&
           fitness_takes_data(broker->fitness) && !broker->is_starting &&
           broker->fitness != FITNESS_STARTING &&
           (broker->fitness != FITNESS_SLOW_DISK || broker->report.flush_ms < FITNESS_SLOW_MS) &&
           broker->fitness != FITNESS_CUT_OFF && !lags(group, broker->id) &&
           !misses_replica(group, broker, stopping);
}

/* newcomer: a broker that is yet to become the second or third voter; 0: none. */
static void count_group(const struct cluster_view *view, const struct view_partition *group,
                        uint32_t newcomer, struct dependants *all)
{
    for (uint32_t i = 0; i < group->replica_count; i++) {
        const struct view_broker *broker = view_broker(view, group->replicas[i].broker_id);
        uint32_t voters = 0;
        uint32_t left = 0;
        uint32_t awaited = newcomer;
        for (uint32_t j = 0; j < group->replica_count; j++) {
            const struct view_replica *other = &group->replicas[j];
            bool stands_in = j != i && group->leader != 0 && keeps_up(view, group, other, i);
            voters += votes(other);
            left += stands_in;
            awaited = j != i && votes(other) && !stands_in ? other->broker_id : awaited;
        }
        if (broker != NULL && votes(&group->replicas[i])) {
            int64_t needed = MAX(voters / 2 + 1, group->in_sync_min);
            bool waits = newcomer != 0 || (voters >= 3 && left < MIN(needed, voters - 1));
            struct dependants *found = &all[broker - view->brokers];
            found->unreplicated += newcomer == 0 && needed >= voters;
            found->waiting += waits;
            found->awaited_broker = waits ? awaited : found->awaited_broker;
        }
    }
}

/* Returns a broker whose vote the controller group lacks to survive a stop, or 0.  With three or
 * more staying brokers, the group grows to three voters once enough of them run.  So fewer voters
 * are a reason to wait, as in a cluster that has just grown or that is filling a new disk. */
static uint32_t awaited_controller(const struct cluster_view *view)
{
    const struct view_partition *group = &view->controller_group;
    uint32_t staying = 0;
    uint32_t awaited = 0;
    for (size_t i = 0; i < view->broker_count; i++) {
        const struct view_broker *broker = &view->brokers[i];
        staying += !broker->is_leaving;
        if (!broker->is_leaving && view_replica(group, broker->id) == NULL &&
            (awaited == 0 || !broker->is_live)) {
            awaited = broker->id;
        }
    }
    return group->replica_count < 3 && staying >= 3 ? awaited : 0;
}

static json_t *reason_of(const struct dependants *found)
{
    if (found->waiting > 0) {
        return json_sprintf("Raft groups would lose their majority or min.insync.replicas (%lld); "
                            "wait for broker %u",
                            found->waiting, found->awaited_broker);
    }
    return found->unreplicated > 0
               ? json_sprintf(
                     "Raft groups that need all their replicas would take no writes (%lld)",
                     found->unreplicated)
               : json_null();
}

void may_stop_judge(const struct cluster_view *view, json_t *document)
{
    struct dependants *all = memory_allocate_zeroed(view->broker_count * sizeof *all);
    json_t *rows = json_array();
    count_group(view, &view->controller_group, awaited_controller(view), all);
    for (size_t i = 0; i < view->topic_count; i++) {
        const struct view_topic *topic = &view->topics[i];
        for (uint32_t j = 0; j < topic->partition_count; j++) {
            count_group(view, &topic->partitions[j], 0, all);
        }
    }
    for (size_t i = 0; i < view->broker_count; i++) {
        json_array_append_new(rows,
                              json_pack("{sI sb sI sI so}", "id", (json_int_t)view->brokers[i].id,
                                        "may_stop", all[i].waiting + all[i].unreplicated == 0,
                                        "waiting_groups", all[i].waiting, "unreplicated_groups",
                                        all[i].unreplicated, "reason", reason_of(&all[i])));
    }
    json_object_set_new(document, "brokers", rows);
    memory_free(all);
}
