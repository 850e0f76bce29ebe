/* SPDX-License-Identifier: Apache-2.0
 *
 * config_alteration.h -- alters configs on the controller leader: plans and commits the resources
 * of a request one after another, each with its own result.
 *
 * Not here: the requests and their responses (api_alter_configs.c).
 *
 * Locality: shard 0.
 */
#ifndef BROKER_API_CONFIG_ALTERATION_H
#define BROKER_API_CONFIG_ALTERATION_H

#include "broker/controller/metadata_wait.h"
#include "broker/controller/proposal_line.h"
#include "cluster/cluster.h"
#include "wire/cursor.h"

#include <stdbool.h>
#include <stdint.h>

struct request;

/* The protocol's numbers for resources that have configs. */
enum config_resource_type {
    CONFIG_RESOURCE_TOPIC = 2,
    CONFIG_RESOURCE_BROKER = 4,
    CONFIG_RESOURCE_BROKER_LOGGER = 8, /* this type and the following ones have no configs here */
    CONFIG_RESOURCE_CLIENT_METRICS = 16,
    CONFIG_RESOURCE_GROUP = 32,
};

/* Checks the request's right on the configs of a resource.  Returns NONE for an unknown type, which
 * the caller refuses anyway. */
enum wire_error config_resource_check_right(const struct request *request, int8_t type,
                                            struct wire_string name);

/* One resource.  The caller fills in the fields before problem. */
struct config_alteration_item {
    int8_t resource_type;
    struct wire_string resource_name;
    struct cluster_config_alteration *alterations;
    uint32_t alteration_count;
    struct cluster_problem problem; /* error and message of the response */
};

/* Embedded in its owner, which lives in the request's arena. */
struct config_alteration {
    struct proposal_line line; /* line.count items */
    struct request *request;
    struct config_alteration_item *items;
    bool replaces;     /* configs that the request does not name go back to their defaults */
    bool is_committed; /* false: the request only validates */
    void (*respond)(struct config_alteration *alteration); /* sends the response; the last call */

    bool is_changed; /* the module's own, as the next field: a change was committed */
    struct metadata_wait wait;
};

/* Makes count empty items in the request's arena.  Returns false when there are too many; the
 * request is dropped then. */
bool config_alteration_init(struct config_alteration *alteration, struct request *request,
                            int32_t count);
/* Allocates the alterations of an item, which the caller fills in.  Returns false as above. */
bool config_alteration_reserve(struct config_alteration *alteration,
                               struct config_alteration_item *item, int32_t count);
void config_alteration_run(struct config_alteration *alteration);

#endif
