/* SPDX-License-Identifier: Apache-2.0
 *
 * access_stats.h -- counts the permissions that a shard has denied, by the type of the resource.
 *
 * Locality: the shard writes them; src/admin reads them from any thread.
 */
#ifndef BROKER_STATS_ACCESS_STATS_H
#define BROKER_STATS_ACCESS_STATS_H

#include "base/counter.h"

struct access_stats {
    struct counter denied_topic;
    struct counter denied_group;
    struct counter denied_cluster;
    struct counter denied_transactional_id;
};

#endif
