/* SPDX-License-Identifier: Apache-2.0
 *
 * group_bounds.c -- see group_bounds.h.
 */
#include "broker/config/group_bounds.h"

#include "broker/config/config.h"

static struct group_config_bound of_time(struct config_group_time time)
{
    return (struct group_config_bound){(int32_t)time.default_ms, (int32_t)time.min_ms,
                                       (int32_t)time.max_ms};
}

static struct group_config_bound of_count(struct config_group_count count)
{
    return (struct group_config_bound){(int32_t)count.fallback, (int32_t)count.min,
                                       (int32_t)count.max};
}

struct group_config_bounds group_bounds_of(const struct broker_config *config)
{
    struct group_config_bounds bounds = {{
        [GROUP_CONFIG_ASSIGNMENT_INTERVAL] = of_time(config->consumer_assignment),
        [GROUP_CONFIG_HEARTBEAT_INTERVAL] = of_time(config->consumer_heartbeat),
        [GROUP_CONFIG_SESSION_TIMEOUT] = of_time(config->consumer_session),
        [GROUP_CONFIG_SHARE_ASSIGNMENT_INTERVAL] = of_time(config->share_assignment),
        [GROUP_CONFIG_SHARE_HEARTBEAT_INTERVAL] = of_time(config->share_heartbeat),
        [GROUP_CONFIG_SHARE_SESSION_TIMEOUT] = of_time(config->share_session),
        [GROUP_CONFIG_SHARE_LOCK_DURATION] = of_time(config->share_lock),
        [GROUP_CONFIG_SHARE_DELIVERY_LIMIT] = of_count(config->share_deliveries),
        [GROUP_CONFIG_SHARE_LOCKS_MAX] = of_count(config->share_locks),
        [GROUP_CONFIG_STREAMS_ASSIGNMENT_INTERVAL] = of_time(config->streams_assignment),
        [GROUP_CONFIG_STREAMS_HEARTBEAT_INTERVAL] = of_time(config->streams_heartbeat),
        [GROUP_CONFIG_STREAMS_SESSION_TIMEOUT] = of_time(config->streams_session),
        [GROUP_CONFIG_STREAMS_INITIAL_DELAY] = {(int32_t)config->group_streams_initial_delay_ms, 0,
                                                INT32_MAX},
        [GROUP_CONFIG_STREAMS_STANDBYS] = of_count(config->streams_standbys),
    }};
    for (enum group_config_key key = 0; (int)key < GROUP_CONFIG_FIRST_TEXT; key++) {
        if (group_config_rows[key].broker_name[0] == '\0') {
            bounds.of[key] = group_config_row_bound(key);
        }
    }
    struct group_config_bound *grace = &bounds.of[GROUP_CONFIG_SHARE_GRACE];
    grace->max = (int32_t)config->group_share_max_grace_seconds;
    grace->fallback = grace->fallback < grace->max ? grace->fallback : grace->max;
    return bounds;
}
