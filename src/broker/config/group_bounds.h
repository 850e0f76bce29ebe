/* SPDX-License-Identifier: Apache-2.0
 *
 * group_bounds.h -- the defaults and bounds that a broker's config sets for the configs of groups.
 *
 * Locality: any.
 */
#ifndef BROKER_CONFIG_GROUP_BOUNDS_H
#define BROKER_CONFIG_GROUP_BOUNDS_H

#include "cluster/group_config.h"

struct broker_config;

struct group_config_bounds group_bounds_of(const struct broker_config *config);

#endif
