/* SPDX-License-Identifier: Apache-2.0
 *
 * mirror_delays.c -- keeps each delay topic behind the topic to which it forwards.
 *
 * The log of a delay topic says which records its target has received (delay/progress.h).  A copy
 * that had this word before the records would never deliver them.
 */
#include "cli/mirror/mirror_steps.h"

#include "cli/client/log_cursor.h"
#include "cli/tool/units.h"
#include "delay/progress.h"

#include <sys/param.h>

void mirror_link_delays(struct mirror *mirror)
{
    const struct admin_client *source = &mirror->source;
    struct mirror_topic *end = mirror->topics + source->topic_count;
    mirror->delay_depth_max = 0;
    for (struct mirror_topic *topic = mirror->topics; topic < end; topic++) {
        const struct admin_topic *found = admin_find_topic(
            source, wire_string_from(config_value(topic->configs, "delay.target")));
        struct mirror_topic *target =
            found != NULL ? &mirror->topics[found - source->topics] : NULL;
        const struct mirror_topic *last = target;
        while (last != NULL && last != topic) {
            last = last->delay_target;
        }
        topic->delay_target = last == NULL ? target : NULL; /* brokers forward nothing in a loop */
    }
    for (struct mirror_topic *topic = mirror->topics; topic < end; topic++) {
        int32_t depth = 0;
        for (struct mirror_topic *at = topic; at != NULL; at = at->delay_target, depth++) {
            at->delay_depth = MAX(at->delay_depth, depth);
            mirror->delay_depth_max = MAX(mirror->delay_depth_max, depth);
        }
    }
}

/* ---- Copying ---- */

bool mirror_topic_has_failed(const struct mirror_topic *topic)
{
    bool has_failed = topic->is_owed && !topic->is_copied;
    for (int32_t i = 0; topic->is_copied && i < topic->from->partition_count; i++) {
        has_failed |= !topic->partitions[i].is_checked;
    }
    return has_failed;
}

static void set_limits(struct mirror *mirror, const struct mirror_topic *topic)
{
    const struct mirror_topic *target = topic->delay_target;
    bool is_parted = target->is_ordinary && !target->is_promoted;
    bool is_blocked = is_parted || mirror_topic_has_failed(target);
    bool has_ends = mirror_topic_has_reached(target, false);
    bool has_held_ends = mirror->held != NULL && mirror_topic_has_reached(target, true);
    if (is_parted) {
        mirror_fail(mirror,
                    "%s is not copied, because its delay.target %s lacks forwarded records: "
                    "promote %s with --force to deliver them",
                    topic->from->name, target->from->name, topic->from->name);
    }
    for (int32_t i = 0; i < topic->from->partition_count; i++) {
        struct mirror_partition *partition = &topic->partitions[i];
        struct offset_range limits = {-1, partition->next_offset};
        if (has_ends) {
            limits =
                (struct offset_range){partition->round_start_offset, partition->round_end_offset};
        } else if (has_held_ends) {
            limits = partition->memory->held;
        }
        partition->limit_start_offset = limits.start;
        partition->limit_offset = limits.end;
        partition->is_checked &= !is_blocked;
    }
}

bool mirror_write_delays(struct mirror *mirror)
{
    for (int32_t depth = mirror->delay_depth_max - 1; depth >= 0; depth--) {
        for (int32_t i = 0; i < mirror->source.topic_count; i++) {
            const struct mirror_topic *topic = &mirror->topics[i];
            if (topic->is_copied && topic->delay_target != NULL && topic->delay_depth == depth) {
                set_limits(mirror, topic);
            }
        }
        mirror_copy(mirror, depth, units_monotonic_ms() + mirror->interval_ms);
    }
    return true;
}

/* ---- Promotion ---- */

/* Returns true for a topic that is promoted already, or that is not to come to the target. */
static bool is_settled(struct mirror *mirror, const char *name)
{
    if (admin_find_topic(mirror->target, wire_string_from(name)) == NULL) {
        return mirror_choice_excludes(&mirror->choice, name);
    }
    json_t *configs = configs_of_topic(mirror->target, name);
    bool is_ordinary =
        json_is_object(configs) && json_object_get(configs, MIRROR_SOURCE_CONFIG) == NULL;
    json_decref(configs);
    return is_ordinary;
}

void mirror_check_delay_pairs(struct mirror *mirror)
{
    for (int32_t i = 0; i < mirror->source.topic_count; i++) {
        const struct mirror_topic *topic = &mirror->topics[i];
        const struct mirror_topic *target = topic->delay_target;
        if (target != NULL && topic->is_copied != target->is_copied &&
            !is_settled(mirror, (topic->is_copied ? target : topic)->from->name)) {
            mirror_fail(mirror, "%s forwards its records to %s: promote both together",
                        topic->from->name, target->from->name);
        }
    }
}

bool mirror_is_forwarded(struct mirror *mirror, const struct mirror_partition *partition,
                         int64_t offset, struct map *forwarders)
{
    struct offset_range range;
    struct log_cursor cursor;
    struct delay_progress progress = DELAY_PROGRESS_NONE;
    if ((partition->topic->delay_target == NULL && partition->topic->delay_depth == 0) ||
        !partition_list_range(&mirror->source, partition->from, &range)) {
        return false;
    }
    range.start = offset;
    log_cursor_open(&cursor, &mirror->source, partition->from, range, MIRROR_FETCH_BYTES);
    while (log_cursor_next_batch(&cursor)) {
        const struct wire_batch *batch = &cursor.records.batch;
        if (wire_batch_is_control(batch) && delay_progress_of_batch(&progress, batch)) {
            map_put(forwarders, (uint64_t)progress.route.producer_id, mirror);
        } else if (batch->producer_id < 0 ||
                   map_get(forwarders, (uint64_t)batch->producer_id) == NULL) {
            break;
        }
    }
    log_cursor_close(&cursor);
    delay_progress_free(&progress);
    return cursor.state == LOG_CURSOR_COMPLETE;
}
