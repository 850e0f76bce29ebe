/* SPDX-License-Identifier: Apache-2.0
 *
 * api_api_versions.c -- ApiVersions: lists what the broker serves to clients, from the request
 * table, and the levels of its features.
 *
 * Locality: the shard of the request.
 */
#include "broker/api/api.h"
#include "broker/api/request_table.h"
#include "broker/controller/advertised_controller.h"
#include "broker/state/broker_shard.h"
#include "cluster/feature.h"
#include "wire/api_versions.h"
#include "wire/error.h"

#define SOFTWARE_MIN_VERSION 3
/* Older clients fail on a feature whose lowest level is 0. */
#define LEVEL_ZERO_MIN_VERSION 4

/* Names the levels in force only when the metadata is loaded: they may be higher than known. */
static void describe_features(const struct broker_shard *shard, int16_t version,
                              struct api_versions_response *response)
{
    for (enum cluster_feature feature = 0; feature < CLUSTER_FEATURES; feature++) {
        const struct cluster_feature_row *row = &cluster_feature_table[feature];
        if (row->level_min == 0 && version < LEVEL_ZERO_MIN_VERSION) {
            continue;
        }
        response->supported_features[response->supported_features_count++] =
            (struct api_versions_response_supported_feature_key){wire_string_from(row->name),
                                                                 row->level_min, row->level_max};
    }
    if (!shard->metadata_is_loaded) {
        return;
    }
    response->finalized_features_epoch = cluster_features_epoch(shard->metadata);
    for (enum cluster_feature feature = 0; feature < CLUSTER_FEATURES; feature++) {
        int16_t level = cluster_feature_level(shard->metadata, feature);
        if (level > 0) {
            response->finalized_features[response->finalized_features_count++] =
                (struct api_versions_response_finalized_feature_key){
                    wire_string_from(cluster_feature_table[feature].name), level, level};
        }
    }
}

/* only: the single type to list, or -1 for all. */
static void respond(struct request *request, enum wire_error error, int16_t only)
{
    struct api_versions_response response;
    struct api_versions_response_supported_feature_key supported[CLUSTER_FEATURES];
    struct api_versions_response_finalized_feature_key finalized[CLUSTER_FEATURES];
    api_versions_response_init(&response);
    response.supported_features = supported;
    response.finalized_features = finalized;
    describe_features(request->shard, request->version, &response);
    response.error_code = (int16_t)error;
    response.api_keys = request_allocate(request, request_table_rows, sizeof(*response.api_keys));
    if (response.api_keys == NULL) {
        return;
    }
    for (size_t i = 0; i < request_table_rows; i++) {
        const struct request_configuration *configuration = &request_table[i];
        if (configuration->type < REQUEST_FIRST_PEER_TYPE &&
            (only < 0 || only == configuration->type)) {
            response.api_keys[response.api_keys_count++] =
                (struct api_versions_response_api_version){
                    .api_key = configuration->type,
                    .min_version = configuration->version_advertised_min,
                    .max_version = configuration->version_max,
                };
        }
    }
    api_versions_respond(request, &response);
}

static bool is_alphanumeric(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
}

/* Allows letters and digits, with dots and dashes in between, because the text goes into logs. */
static bool software_text_is_good(struct wire_string text)
{
    if (text.length < 1 || !is_alphanumeric(text.data[0]) ||
        !is_alphanumeric(text.data[text.length - 1])) {
        return false;
    }
    for (int32_t i = 0; i < text.length; i++) {
        if (!is_alphanumeric(text.data[i]) && text.data[i] != '.' && text.data[i] != '-') {
            return false;
        }
    }
    return true;
}

/* A client may name the broker that it expects: the address may belong to another broker by now. */
static enum wire_error check_destination(const struct request *request,
                                         const struct api_versions_request *body)
{
    char cluster_id[UUID_TEXT_LENGTH + 1];
    bool names_cluster = body->cluster_id.length >= 0;
    if (names_cluster != (body->node_id >= 0)) {
        return WIRE_ERROR_INVALID_REQUEST;
    }
    struct uuid id = advertised_cluster_id(request->shard);
    bool is_id_known = advertised_controller(request->shard) >= 0;
    bool is_meant =
        !names_cluster ||
        (body->node_id == (int32_t)request->shard->broker_id &&
         (!is_id_known || wire_string_equal(body->cluster_id, uuid_format(&id, cluster_id))));
    return is_meant ? WIRE_ERROR_NONE : WIRE_ERROR_REBOOTSTRAP_REQUIRED;
}

void api_api_versions(struct request *request, struct api_versions_request *body)
{
    if (request->is_version_unsupported) {
        respond(request, WIRE_ERROR_UNSUPPORTED_VERSION, API_VERSIONS_TYPE);
        return;
    }
    bool is_good = request->version < SOFTWARE_MIN_VERSION ||
                   (software_text_is_good(body->client_software_name) &&
                    software_text_is_good(body->client_software_version));
    respond(request, is_good ? check_destination(request, body) : WIRE_ERROR_INVALID_REQUEST, -1);
}
