/* SPDX-License-Identifier: Apache-2.0
 *
 * config_resource.h -- the resources that have configs, and the permission on their configs.
 *
 * Locality: the shard of the request.
 */
#ifndef BROKER_API_TOPIC_CONFIG_RESOURCE_H
#define BROKER_API_TOPIC_CONFIG_RESOURCE_H

#include "broker/access/access.h"

#define CONFIG_RESOURCE_TYPE_MESSAGE "Only topics (2), brokers (4) and groups (32) have configs."

/* The protocol's numbers for resources that have configs. */
enum config_resource_type {
    CONFIG_RESOURCE_TOPIC = 2,
    CONFIG_RESOURCE_BROKER = 4,
    CONFIG_RESOURCE_BROKER_LOGGER = 8, /* this type and the following ones have no configs here */
    CONFIG_RESOURCE_CLIENT_METRICS = 16,
    CONFIG_RESOURCE_GROUP = 32,
};

/* Checks the request's permission on the configs of a resource.  Returns NONE for an unknown type,
 * which the caller refuses anyway. */
static inline enum wire_error config_resource_authorize(const struct request *request, int8_t type,
                                                        struct wire_string name)
{
    switch (type) {
    case CONFIG_RESOURCE_TOPIC:
        return access_check(request, ACCESS_TOPIC, name);
    case CONFIG_RESOURCE_GROUP:
        return access_check(request, ACCESS_GROUP, name);
    case CONFIG_RESOURCE_BROKER:
    case CONFIG_RESOURCE_BROKER_LOGGER:
    case CONFIG_RESOURCE_CLIENT_METRICS:
        return access_check_cluster(request);
    default:
        return WIRE_ERROR_NONE;
    }
}

#endif
