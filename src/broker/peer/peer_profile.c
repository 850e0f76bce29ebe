/* SPDX-License-Identifier: Apache-2.0
 *
 * peer_profile.c -- see peer_profile.h.
 */
#include "broker/peer/peer_profile.h"

#include "wire/broker_profile.h"

void peer_profile_write(const struct peer_profile *profile, struct wire_writer *writer)
{
    struct broker_profile_record_feature features[CLUSTER_FEATURES];
    struct broker_profile_record_request requests[PEER_PROFILE_REQUESTS_MAX];
    for (enum cluster_feature feature = 0; feature < CLUSTER_FEATURES; feature++) {
        const struct peer_feature *from = &profile->features[feature];
        features[feature] = (struct broker_profile_record_feature){
            .name = wire_string_from(cluster_feature_table[feature].name),
            .level_min = from->level_min,
            .level_max = from->level_max,
            .level = from->level,
            .founding_level = from->founding_level,
        };
    }
    for (uint32_t i = 0; i < profile->request_count; i++) {
        const struct peer_request_versions *from = &profile->requests[i];
        requests[i] = (struct broker_profile_record_request){from->type, from->min, from->max};
    }
    struct broker_profile_record message = {
        .build = wire_string_from(profile->build),
        .admin_host = wire_string_from(profile->admin_host),
        .admin_port = profile->admin_port,
        .admin_has_tls = profile->admin_has_tls,
        .features = features,
        .features_count = CLUSTER_FEATURES,
        .requests = requests,
        .requests_count = (int32_t)profile->request_count,
        .generation = profile->generation,
        .caller_generation = profile->caller_generation,
        .founding = (int8_t)profile->origin.founding,
        .founder_directory = profile->origin.founder_directory_id,
        .founding_id = profile->origin.founding_id,
        .is_sole_controller = profile->is_sole_controller,
    };
    broker_profile_record_encode(&message, BROKER_PROFILE_VERSION_MAX, writer);
}

/* Cuts and cleans the text, which ends up in logs and terminals. */
static void take_text(char *text, size_t size, struct wire_string from)
{
    size_t length = (size_t)from.length < size ? (size_t)from.length : size - 1;
    for (size_t i = 0; i < length; i++) {
        text[i] = from.data[i];
        if (text[i] < ' ' || text[i] > '~') {
            text[i] = '?';
        }
    }
    text[length] = '\0';
}

static void take_feature(struct peer_profile *profile,
                         const struct broker_profile_record_feature *from)
{
    enum cluster_feature feature = cluster_feature_find(from->name);
    int16_t supported = 0;
    if (feature != CLUSTER_FEATURES) {
        supported = cluster_feature_table[feature].level_max;
        profile->features[feature] = (struct peer_feature){from->level_min, from->level_max,
                                                           from->level, from->founding_level};
    }
    if (from->level > supported) {
        take_text(profile->unsupported_feature, sizeof profile->unsupported_feature, from->name);
        profile->unsupported_level = from->level;
    }
}

bool peer_profile_read(struct peer_profile *profile, struct wire_cursor *cursor)
{
    struct broker_profile_record message;
    if (!broker_profile_record_decode(&message, BROKER_PROFILE_VERSION_MAX, cursor) ||
        message.requests_count > PEER_PROFILE_REQUESTS_MAX) {
        return false;
    }
    *profile = (struct peer_profile){
        .admin_port = message.admin_port,
        .admin_has_tls = message.admin_has_tls,
        .generation = message.generation,
        .caller_generation = message.caller_generation,
        .origin = {(enum peer_founding)message.founding, message.founder_directory,
                   message.founding_id},
        .is_sole_controller = message.is_sole_controller,
        .request_count = (uint32_t)message.requests_count,
    };
    take_text(profile->build, sizeof profile->build, message.build);
    take_text(profile->admin_host, sizeof profile->admin_host, message.admin_host);
    for (int32_t i = 0; i < message.features_count; i++) {
        take_feature(profile, &message.features[i]);
    }
    for (int32_t i = 0; i < message.requests_count; i++) {
        const struct broker_profile_record_request *from = &message.requests[i];
        profile->requests[i] =
            (struct peer_request_versions){from->type, from->version_min, from->version_max};
    }
    return true;
}

bool peer_profile_serves(const struct peer_profile *profile, int16_t type, int16_t version)
{
    for (uint32_t i = 0; i < profile->request_count; i++) {
        if (profile->requests[i].type == type) {
            return version >= profile->requests[i].min && version <= profile->requests[i].max;
        }
    }
    return false;
}

int16_t peer_profile_highest(const struct peer_profile *profile, int16_t type, int16_t version_max)
{
    int16_t version = version_max;
    while (version > 0 && !peer_profile_serves(profile, type, version)) {
        version--;
    }
    return version;
}
