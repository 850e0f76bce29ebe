/* SPDX-License-Identifier: Apache-2.0
 *
 * mirror_groups.c -- copies the commits of consumer groups, and ACLs.
 *
 * A commit loses its leader epoch, because the target has epochs of its own.  Consumers may move to
 * the target before their topics are promoted; the mirror never sets such a group back.
 */
#include "cli/mirror/mirror.h"

#include "cli/client/acl_request.h"
#include "cli/client/group_offsets.h"
#include "cli/client/groups.h"
#include "cli/tool/document.h"

#include <stdio.h>
#include <sys/param.h>

#define ACLS_PER_REQUEST_MAX 1000

struct commit {
    struct mirror_partition *partition;
    int64_t offset;
    struct wire_string metadata;
    bool has_epoch;
};

/* The commits of a group on one side, in the partitions of the round. */
struct commits {
    struct group group; /* without a document */
    bool has_members;
    struct commit *items;
    int32_t count;
};

/* ---- Reading ---- */

static void take_error(struct mirror *mirror, struct admin_client *side, struct wire_string group,
                       int16_t error)
{
    char subject[300];
    snprintf(subject, sizeof subject, "the group %.*s", (int)group.length, group.data);
    mirror_take_error(mirror, side, subject, error,
                      error == WIRE_ERROR_NETWORK_EXCEPTION ? side->error
                                                            : admin_error_text(error));
}

/* Returns the first error. */
static int16_t take_commits(struct mirror *mirror, struct commits *commits,
                            const struct group_offsets *fetched)
{
    struct admin_client *source = &mirror->source;
    int16_t error = fetched->error;
    commits->items = admin_allocate(source, (size_t)fetched->count, sizeof *commits->items);
    commits->count = 0;
    for (int32_t i = 0; i < fetched->count; i++) {
        const struct group_offset *item = &fetched->items[i];
        int32_t position = partition_set_find(
            &mirror->source_partitions,
            admin_find_partition(source, wire_string_from(item->topic), item->partition));
        if (position < 0 || !mirror->partitions[position].topic->is_copied) {
            continue;
        }
        error = (int16_t)(error != WIRE_ERROR_NONE ? error : item->error);
        if (item->offset >= 0) {
            commits->items[commits->count++] = (struct commit){
                &mirror->partitions[position], item->offset, item->metadata, item->has_epoch};
        }
    }
    return error;
}

/* Asks a coordinator for some of the groups in the map.  Returns false after a failure. */
static bool fetch_commits(struct mirror *mirror, struct admin_client *side, int32_t coordinator,
                          const struct wire_string *names, int32_t count, const struct map *all)
{
    struct group_offsets groups[GROUPS_PER_REQUEST_MAX];
    for (int32_t i = 0; i < count; i++) {
        groups[i].group = names[i];
    }
    if (!group_offsets_fetch(side, admin_find_broker(side, coordinator), groups, count,
                             mirror->needs_stable_commits && side != mirror->target)) {
        take_error(mirror, side, *names, WIRE_ERROR_NETWORK_EXCEPTION);
        return false;
    }
    bool is_whole = true;
    for (int32_t i = 0; i < count; i++) {
        struct commits *commits = map_get_bytes(all, names[i].data, wire_string_bytes(names[i]));
        int16_t error = take_commits(mirror, commits, &groups[i]);
        if (error == WIRE_ERROR_UNSTABLE_OFFSET_COMMIT) {
            mirror->busy_group = commits->group.name;
        } else if (error != WIRE_ERROR_NONE) {
            take_error(mirror, side, names[i], error);
            is_whole &= error == WIRE_ERROR_GROUP_AUTHORIZATION_FAILED;
        }
    }
    return is_whole;
}

/* Fills the map with the groups of a side.  Returns false when commits may be missing. */
static bool read_commits(struct mirror *mirror, struct admin_client *side, struct map *all)
{
    struct groups groups = {0};
    bool is_whole = groups_try_list(side, &groups);
    if (!is_whole) {
        mirror_wait(mirror, "the groups of the %s: %s",
                    side == mirror->target ? "target" : "source", side->error);
    }
    for (size_t i = 0; i < groups.count; i++) {
        const struct group *group = &groups.items[i];
        struct commits *commits = admin_allocate(side, 1, sizeof *commits);
        commits->group = *group;
        commits->group.document = NULL;
        commits->has_members = !member_is(group->document, "state", "Empty") &&
                               !member_is(group->document, "state", "Dead");
        map_put_bytes(all, group->name.data, wire_string_bytes(group->name), commits);
    }
    for (int32_t i = 0; i < side->broker_count; i++) {
        struct wire_string names[GROUPS_PER_REQUEST_MAX];
        int32_t count = 0;
        for (size_t j = 0; j < groups.count; j++) {
            names[count] = groups.items[j].name;
            count += groups.items[j].coordinator == side->brokers[i].id;
            if (count == GROUPS_PER_REQUEST_MAX || (count > 0 && j + 1 == groups.count)) {
                is_whole &= fetch_commits(mirror, side, side->brokers[i].id, names, count, all);
                count = 0;
            }
        }
    }
    groups_free(&groups);
    return is_whole;
}

void mirror_read_commits(struct mirror *mirror)
{
    const struct commits *commits;
    map_free(&mirror->commits);
    map_init(&mirror->commits);
    mirror->busy_group = wire_string_from(NULL);
    read_commits(mirror, &mirror->source, &mirror->commits);
    for (size_t position = 0; (commits = map_next(&mirror->commits, &position)) != NULL;) {
        if (commits->count > 0 && commits->has_members) {
            mirror->busy_group = commits->group.name;
        }
    }
}

/* ---- Writing ---- */

/* Keeps the commits that change the target, clamped to its records.  held: the target's commit for
 * each partition of the round, or NULL.  Returns whether a commit would set the group back. */
static bool choose_changes(const struct mirror *mirror, struct commits *commits,
                           const struct commit **held, bool may_go_back)
{
    bool goes_back = false;
    int32_t count = 0;
    for (int32_t i = 0; i < commits->count; i++) {
        struct commit commit = commits->items[i];
        const struct commit *old = held[commit.partition - mirror->partitions];
        const struct offset_range range = commit.partition->copy->range;
        bool is_reset =
            old != NULL && commit.offset < old->offset && may_go_back && !old->has_epoch;
        commit.offset = MIN(MAX(commit.offset, range.start), range.end);
        bool is_change = old == NULL || commit.offset > old->offset ||
                         (commit.offset < old->offset
                              ? is_reset
                              : may_go_back && !wire_string_same(commit.metadata, old->metadata));
        if (is_change && mirror_partition_is_copied(commit.partition) &&
            commit.partition->was_fetched) {
            commits->items[count++] = commit;
            goes_back |= is_reset;
        }
    }
    commits->count = count;
    return goes_back;
}

static int16_t send_commits(struct admin_client *target, const struct commits *commits,
                            int32_t coordinator)
{
    if (commits->count == 0) {
        return WIRE_ERROR_NONE;
    }
    struct group_offsets offsets = {
        .group = commits->group.name,
        .items = admin_allocate(target, (size_t)commits->count, sizeof *offsets.items),
        .count = commits->count};
    for (int32_t i = 0; i < commits->count; i++) {
        const struct commit *commit = &commits->items[i];
        offsets.items[i] = (struct group_offset){.topic = commit->partition->to->topic->name,
                                                 .partition = commit->partition->to->index,
                                                 .offset = commit->offset,
                                                 .metadata = commit->metadata};
    }
    int16_t error = group_offsets_try_change(target, GROUP_OFFSETS_COMMIT, &offsets, &coordinator);
    bool has_members = error == WIRE_ERROR_NON_EMPTY_GROUP; /* since the groups were listed */
    return (int16_t)(has_members ? WIRE_ERROR_NONE : error);
}

/* Returns false after a failure that the next group would meet too. */
static bool write_group(struct mirror *mirror, struct commits *commits, const struct commits *old,
                        const struct commit **held)
{
    struct group *group = &commits->group;
    bool may_go_back = !old->group.has_had_members;
    for (int32_t i = 0; i < old->count; i++) {
        held[old->items[i].partition - mirror->partitions] = &old->items[i];
    }
    /* A second mirror may have written a newer commit since this one was read. */
    if (choose_changes(mirror, commits, held, may_go_back)) {
        bool is_read = fetch_commits(mirror, &mirror->source, group->coordinator, &group->name, 1,
                                     &mirror->commits);
        commits->count = is_read ? commits->count : 0;
        choose_changes(mirror, commits, held, may_go_back);
    }
    for (int32_t i = 0; i < old->count; i++) {
        held[old->items[i].partition - mirror->partitions] = NULL;
    }
    int16_t error = send_commits(mirror->target, commits, old->group.coordinator);
    if (error != WIRE_ERROR_NONE) {
        take_error(mirror, mirror->target, group->name, error);
    }
    return !wire_error_is_retriable((enum wire_error)error);
}

void mirror_write_commits(struct mirror *mirror)
{
    const struct commits none = {.group.coordinator = -1};
    const struct commit **held =
        admin_allocate(&mirror->source, (size_t)mirror->partition_count, sizeof(struct commit *));
    struct commits *commits;
    struct map olds = {0};
    bool goes_on = mirror->commits.count > 0 && read_commits(mirror, mirror->target, &olds);
    for (size_t position = 0;
         goes_on && (commits = map_next(&mirror->commits, &position)) != NULL;) {
        const struct commits *old =
            map_get_bytes(&olds, commits->group.name.data, wire_string_bytes(commits->group.name));
        if (old == NULL || !old->has_members) {
            goes_on = write_group(mirror, commits, old != NULL ? old : &none, held);
        }
    }
    map_free(&olds);
}

/* ---- ACLs ---- */

/* Adds, and never removes: the target's own ACLs include those that let the mirror in. */
void mirror_copy_acls(struct mirror *mirror)
{
    if (!mirror->copies_acls) {
        return;
    }
    const struct acl filter = acl_request_filter(NULL);
    struct acl_table *theirs = acl_table_new();
    struct acl_table *ours = acl_table_new();
    struct acl missing[ACLS_PER_REQUEST_MAX];
    bool has_source = acl_request_describe(&mirror->source, &filter, theirs) == TOOL_DONE;
    bool is_good = has_source && acl_request_describe(mirror->target, &filter, ours) == TOOL_DONE;
    int32_t count = 0;
    for (const struct acl *acl = acl_table_next(theirs, NULL); is_good && acl != NULL;) {
        missing[count] = *acl;
        count += !acl_table_contains(ours, acl);
        acl = acl_table_next(theirs, acl);
        if (count == ACLS_PER_REQUEST_MAX || (count > 0 && acl == NULL)) {
            is_good = acl_request_create(mirror->target, missing, count, ours) == TOOL_DONE;
            count = 0;
        }
    }
    if (!is_good) {
        mirror_fail(mirror, "the ACLs are not copied, because of this error of the %s",
                    has_source ? "target" : "source");
    }
    acl_table_free(theirs);
    acl_table_free(ours);
}
