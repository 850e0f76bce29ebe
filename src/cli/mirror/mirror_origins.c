/* SPDX-License-Identifier: Apache-2.0
 *
 * mirror_origins.c -- marks a promoted topic with the source that it came from, and with the sum of
 * its end offsets at the promotion (the config mirror.promoted.from).
 *
 * mirror_check.c uses the mark when it cannot compare the last records of the two topics.  If the
 * source's end offsets still have this sum, the source has taken no record since the promotion.
 */
#include "cli/mirror/mirror.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

int16_t mirror_origins_promote(struct admin_client *target, const struct mirror_logs *logs,
                               const struct admin_topic *topic, const char *origin)
{
    if (origin == NULL) {
        return mirror_topic_promote(target, topic->name);
    }
    uint64_t end_sum = 0;
    for (int32_t i = 0; i < topic->partition_count; i++) {
        int32_t position = partition_set_find(&logs->partitions, &topic->partitions[i]);
        end_sum += (uint64_t)MAX(logs->ranges[position].end, 0); /* an unknown end is -1 */
    }
    size_t size = strlen(origin) + sizeof "@18446744073709551615";
    char *value = admin_allocate(target, size, 1);
    snprintf(value, size, "%s@%llu", origin, (unsigned long long)end_sum);
    const struct config_change changes[] = {
        {MIRROR_SOURCE_CONFIG, NULL}, {MIRROR_ERROR_CONFIG, NULL}, {MIRROR_PROMOTED_CONFIG, value}};
    return configs_change_topic(target, topic->name, changes, sizeof changes / sizeof changes[0]);
}

void mirror_origins_take(struct mirror_topic *topic, const char *value)
{
    size_t length = strlen(topic->origin);
    topic->has_origin =
        value != NULL && strncmp(value, topic->origin, length) == 0 && value[length] == '@';
    topic->promoted_end_sum = topic->has_origin ? strtoull(value + length + 1, NULL, 10) : 0;
}
