/* SPDX-License-Identifier: Apache-2.0
 *
 * api_update_features.c -- UpdateFeatures (57): an operator raises feature levels, or asks whether
 * that would work.
 *
 * All updates succeed or none, as in Kafka 4.  The response leaves when the live brokers know the
 * new levels.
 *
 * Locality: shard 0 of the controller leader; other brokers refuse.
 */
#include "base/memory.h"
#include "base/trace.h"
#include "broker/api/api.h"
#include "broker/connection/client.h"
#include "broker/controller/feature_levels.h"
#include "broker/controller/metadata_write.h"
#include "broker/state/broker_shard.h"
#include "wire/update_features.h"

#define UPDATES_MAX 64

static void plan_levels(struct metadata_write *write, uint32_t item, struct metadata_plan *plan)
{
    const struct update_features_request *body = write->body;
    struct broker_shard *shard = write->request->shard;
    struct cluster_feature_update updates[UPDATES_MAX];
    struct cluster_feature_request request = {
        .updates = updates,
        .update_count = (size_t)body->feature_updates_count,
    };
    (void)item;
    for (size_t i = 0; i < request.update_count; i++) {
        const struct update_features_request_feature_update_key *from = &body->feature_updates[i];
        updates[i] = (struct cluster_feature_update){from->feature, from->max_version_level,
                                                     from->upgrade_type};
        if (from->allow_downgrade) {
            updates[i].direction = CLUSTER_FEATURE_SAFE_DOWNGRADE;
        }
    }
    struct cluster_feature_support *supports =
        feature_levels_supported(shard, &request.support_count);
    request.supports = supports;
    cluster_plan_update_features(shard->metadata, &request, &plan->record, &plan->problem);
    memory_free(supports);
}

static void log_levels(struct metadata_write *write, uint32_t item,
                       const struct cluster_change *change)
{
    const struct request *request = write->request;
    (void)item;
    (void)change;
    for (enum cluster_feature feature = 0; feature < CLUSTER_FEATURES; feature++) {
        trace_info(
            "The cluster is at %s %d after an upgrade by %s", cluster_feature_table[feature].name,
            cluster_feature_level(request->shard->metadata, feature), request->client->principal);
    }
}

static void respond(struct metadata_write *write)
{
    const struct update_features_request *body = write->body;
    struct update_features_response_updatable_feature_result results[UPDATES_MAX];
    struct update_features_response response = {.results = results};
    metadata_result_put(&response, &write->results[0]);
    if (response.error_code == WIRE_ERROR_NONE) {
        response.results_count = body->feature_updates_count;
    }
    for (int32_t i = 0; i < response.results_count; i++) {
        results[i].feature = body->feature_updates[i].feature;
        metadata_result_put(&results[i], &write->results[0]);
    }
    update_features_respond(write->request, &response);
}

void api_update_features(struct request *request, struct update_features_request *body)
{
    static const struct metadata_write_type type = {
        .plan = plan_levels,
        .committed = log_levels,
        .respond = respond,
        .failure_message = "the controller may not have committed the change: try again",
    };
    struct metadata_write *write = metadata_write_new(&type, request, body, 1);
    if (write == NULL) {
        return;
    }
    if (body->feature_updates_count > UPDATES_MAX) {
        metadata_write_refuse(write, WIRE_ERROR_INVALID_REQUEST,
                              "a request may name at most 64 features");
    }
    write->validate_only = body->validate_only;
    write->awaits_brokers = true;
    metadata_write_run(write);
}
