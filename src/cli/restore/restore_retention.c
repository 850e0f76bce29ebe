/* SPDX-License-Identifier: Apache-2.0
 *
 * restore_retention.c -- finds restored records that retention would delete; see restore.h.
 */
#include "cli/client/partitions.h"
#include "cli/restore/restore.h"
#include "cli/tool/units.h"

/* Sets *is_exceeded when a partition begins with a record that is older than the limit. */
static bool check_age(struct admin_client *admin, const struct admin_topic *topic, int64_t limit_ms,
                      bool *is_exceeded)
{
    struct partition_set partitions = {0};
    struct offset_range *ranges;
    int64_t *firsts;
    int64_t *first_kept;
    partition_set_add_topic(admin, &partitions, topic);
    if (!partitions_list_ranges(admin, &partitions, &ranges) ||
        !partitions_search_time(admin, &partitions, ranges, 0, &firsts) ||
        !partitions_search_time(admin, &partitions, ranges, units_now_ms() - limit_ms,
                                &first_kept)) {
        return false;
    }
    for (int32_t i = 0; i < partitions.count; i++) {
        *is_exceeded = *is_exceeded || first_kept[i] > firsts[i];
    }
    return true;
}

static bool exceeds_size(const struct restore *restore, const struct cluster_topic *old,
                         int64_t limit_bytes)
{
    bool is_exceeded = false;
    for (uint32_t i = 0; limit_bytes >= 0 && i < old->partition_count; i++) {
        int64_t bytes = restore_partition_bytes(restore_old_partition(restore, old, i));
        is_exceeded = is_exceeded || bytes > limit_bytes;
    }
    return is_exceeded;
}

/* Tells what becomes of the records beyond one limit of a topic. */
static bool announce(struct restore *restore, const char *topic, const char *config, int64_t limit,
                     enum restore_expiry expiry)
{
    static const char *const outcomes[] = {
        [RESTORE_EXPIRY_STOPS] = "would delete restored records at once",
        [RESTORE_EXPIRY_KEEPS] = "would delete restored records, and is now -1",
        [RESTORE_EXPIRY_DELETES] = "deletes restored records from now on"};
    if (expiry == RESTORE_EXPIRY_KEEPS &&
        !restore_is_done(restore, topic,
                         configs_change_topic(restore->admin, topic,
                                              &(struct config_change){config, "-1"}, 1))) {
        return false;
    }
    (void)tool_fail("%s: %s=%lld %s", topic, config, (long long)limit, outcomes[expiry]);
    return true;
}

bool restore_check_retention(struct restore *restore, enum restore_expiry expiry)
{
    struct admin_client *admin = restore->admin;
    const struct config_values *all =
        restore_await_topics(restore) ? restore_read_configs(restore) : NULL;
    bool is_any = false;
    for (int32_t i = 0; all != NULL && i < restore->topic_count; i++) {
        const struct admin_topic *topic = restore_find(restore, &restore->topics[i]);
        const struct topic_limits limits = config_rules(&all[topic - admin->topics]).retention;
        int64_t limit_ms = limits.ms;
        int64_t limit_bytes = limits.bytes;
        bool is_old = false;
        bool is_large = exceeds_size(restore, restore->topics[i].old, limit_bytes);
        if ((limit_ms >= 0 && limit_ms < units_now_ms() &&
             !check_age(admin, topic, limit_ms, &is_old)) ||
            (is_old && !announce(restore, topic->name, "retention.ms", limit_ms, expiry)) ||
            (is_large && !announce(restore, topic->name, "retention.bytes", limit_bytes, expiry))) {
            return false;
        }
        is_any = is_any || is_old || is_large;
    }
    if (is_any && expiry == RESTORE_EXPIRY_STOPS) {
        return tool_refuse("add --expired keep to lift these limits, or --expired delete to let "
                           "retention run");
    }
    return all != NULL;
}
