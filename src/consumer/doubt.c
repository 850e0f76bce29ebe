/* SPDX-License-Identifier: Apache-2.0
 *
 * doubt.c -- see doubt.h.
 */
#include "consumer/doubt.h"

#include "consumer/consumer_private.h"
#include "consumer/pending.h"

void consumer_table_set_doubt(struct consumer_table *table, bool doubts_metadata)
{
    table->doubts_metadata = doubts_metadata;
}

static bool knows_topics_of(const struct consumer_group *group)
{
    size_t position = 0;
    const struct kept_offset *kept;
    struct uuid topic_id;
    while ((kept = map_next(&group->offsets, &position)) != NULL) {
        if (consumer_offset_state(group->table, kept, &topic_id) != CONSUMER_PARTITION_PRESENT) {
            return false;
        }
    }
    return pending_topics_are_known(group);
}

bool consumer_table_knows_all_topics(const struct consumer_table *table)
{
    size_t position = 0;
    const struct consumer_group *group;
    while ((group = map_next(&table->groups, &position)) != NULL) {
        if (!knows_topics_of(group)) {
            return false;
        }
    }
    return true;
}
