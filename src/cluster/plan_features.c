/* SPDX-License-Identifier: Apache-2.0
 *
 * plan_features.c -- checks a request to change feature levels and writes its record.
 *
 * Locality: the shard that owns the copy.
 */
#include "cluster/feature.h"
#include "cluster/plan.h"

#define REFUSAL WIRE_ERROR_INVALID_UPDATE_VERSION

/* Returns true when the registered process of the broker has told its levels.  The profile of an
 * earlier process does not count, because the broker may have gone back to an older build since. */
static bool has_responded(const struct cluster_feature_request *request,
                          const struct cluster_broker *broker)
{
    for (size_t i = 0; i < request->support_count; i++) {
        if (request->supports[i].broker_id == broker->id) {
            return uuid_equal(&request->supports[i].incarnation, &broker->incarnation);
        }
    }
    return false;
}

static void check_brokers(const struct cluster_metadata *metadata,
                          const struct cluster_feature_request *request,
                          enum cluster_feature feature, int16_t level,
                          struct cluster_problem *problem)
{
    const char *name = cluster_feature_table[feature].name;
    for (size_t i = 0; i < request->support_count; i++) {
        const struct cluster_feature_support *support = &request->supports[i];
        if (support->level_max[feature] < level) {
            plan_refuse(problem, REFUSAL,
                        "broker %u supports %s only up to level %d; start it with a newer build",
                        support->broker_id, name, support->level_max[feature]);
            return;
        }
    }
    const struct cluster_broker *broker = NULL;
    size_t position = 0;
    while ((broker = cluster_broker_next(metadata, &position)) != NULL) {
        if (!has_responded(request, broker)) {
            plan_refuse(problem, REFUSAL,
                        "broker %u is down or still starting, and has not shown that it supports "
                        "%s %d; start it, or remove it from the cluster",
                        broker->id, name, level);
            return;
        }
    }
}

static void check_level(const struct cluster_feature_row *row, int16_t present,
                        const struct cluster_feature_update *update,
                        struct cluster_problem *problem)
{
    if (update->level < row->level_min || update->level > row->level_max) {
        plan_refuse(problem, REFUSAL, "the controller supports levels %d to %d of %s, not %d",
                    row->level_min, row->level_max, row->name, update->level);
    } else if (update->level < present) {
        plan_refuse(problem, REFUSAL,
                    "%s cannot go back from level %d to %d, because brokers have written data in "
                    "the newer format",
                    row->name, present, update->level);
    } else if (update->level > present && update->direction != CLUSTER_FEATURE_UPGRADE) {
        plan_refuse(problem, REFUSAL, "a downgrade cannot raise %s from level %d to %d", row->name,
                    present, update->level);
    }
}

static void take_update(const struct cluster_metadata *metadata,
                        const struct cluster_feature_update *update,
                        int16_t levels[CLUSTER_FEATURES], struct cluster_problem *problem)
{
    enum cluster_feature feature = cluster_feature_find(update->name);
    char quoted[PLAN_QUOTE_BYTES];
    if (update->direction < CLUSTER_FEATURE_UPGRADE ||
        update->direction > CLUSTER_FEATURE_UNSAFE_DOWNGRADE) {
        plan_refuse(problem, REFUSAL, "upgrade type %d is unknown", update->direction);
    } else if (feature != CLUSTER_FEATURES) {
        check_level(&cluster_feature_table[feature], cluster_feature_level(metadata, feature),
                    update, problem);
        levels[feature] = update->level;
    } else {
        plan_refuse(problem, REFUSAL, "the cluster has no feature %s; its formats follow %s",
                    plan_quote(quoted, update->name.data, (size_t)update->name.length),
                    cluster_feature_table[CLUSTER_FEATURE_FLOTILLA].name);
    }
}

void cluster_plan_update_features(const struct cluster_metadata *metadata,
                                  const struct cluster_feature_request *request,
                                  struct wire_writer *record, struct cluster_problem *problem)
{
    int16_t levels[CLUSTER_FEATURES] = {0};
    plan_accept(problem);
    for (size_t i = 0; i < request->update_count && problem->error == WIRE_ERROR_NONE; i++) {
        take_update(metadata, &request->updates[i], levels, problem);
    }
    for (enum cluster_feature feature = 0;
         feature < CLUSTER_FEATURES && problem->error == WIRE_ERROR_NONE; feature++) {
        if (levels[feature] > cluster_feature_level(metadata, feature)) {
            check_brokers(metadata, request, feature, levels[feature], problem);
        }
    }
    if (problem->error == WIRE_ERROR_NONE) {
        (void)cluster_features_write_raise(metadata, levels, record);
    }
}
