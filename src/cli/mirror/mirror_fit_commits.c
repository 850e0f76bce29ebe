/* SPDX-License-Identifier: Apache-2.0
 *
 * mirror_fit_commits.c -- moves mirrored commits into their logs before a promotion.
 *
 * A mirror may end between a commit and the move of the log's start that belongs to it.  A consumer
 * drops a commit outside the log, or skips the records that come to lie below it.
 */
#include "cli/mirror/mirror.h"

#include "cli/client/groups.h"

#include <sys/param.h>

static bool fit_group(struct admin_client *target, const struct mirror_logs *logs,
                      struct group *group, struct mirror_fitted *fitted)
{
    struct group_offsets offsets = {.group = group->name};
    if (!group_offsets_fetch(target, admin_find_broker(target, group->coordinator), &offsets, 1,
                             false)) {
        return false;
    }
    struct group_offsets changes = {.group = group->name, .items = offsets.items};
    for (int32_t i = 0; i < offsets.count; i++) {
        struct group_offset item = offsets.items[i];
        int32_t position = partition_set_find(
            &logs->partitions,
            admin_find_partition(target, wire_string_from(item.topic), item.partition));
        if (position < 0 || item.offset < 0 || !item.has_mirror_mark) {
            continue;
        }
        const struct offset_range log = logs->ranges[position];
        if (log.end < 0) {
            return false;
        }
        fitted->commits++;
        if (item.offset < log.start || item.offset > log.end) {
            item.offset = MIN(MAX(item.offset, log.start), log.end);
            changes.items[changes.count++] = item;
        }
    }
    if (changes.count > 0) {
        return group_offsets_change_all(target, GROUP_OFFSETS_COMMIT, &changes,
                                        &group->coordinator);
    }
    if (offsets.error == WIRE_ERROR_GROUP_AUTHORIZATION_FAILED) {
        tool_fail(
            "the offsets of the group %s were not examined, because the user lacks Describe on it",
            group->name.data);
        fitted->lacks_rights = true;
        return true;
    }
    return offsets.error == WIRE_ERROR_NONE;
}

struct mirror_fitted mirror_fit_commits(struct admin_client *target, const struct mirror_logs *logs)
{
    struct groups groups = {0};
    target->reads_mirror_marks = true;
    struct mirror_fitted fitted = {.has_failed = !groups_list(target, &groups)};
    for (size_t i = 0; i < groups.count; i++) {
        struct group *group = &groups.items[i];
        if (!fit_group(target, logs, group, &fitted)) {
            tool_fail("the group %s may have offsets outside the logs", group->name.data);
            fitted.has_failed = true;
        }
    }
    groups_free(&groups);
    if (fitted.has_failed) {
        tool_fail("run flotilla mirror promote --commits-only for the same topics before their "
                  "clients start");
    }
    return fitted;
}
