/* SPDX-License-Identifier: Apache-2.0
 *
 * mirror_cut.c -- reads the progress of groups, and holds it back until its records are copied.
 *
 * A commit says that the group has written its results, into any topic.  So a cut is due when all
 * topics have reached the ends that were read after it.  A mirror that never catches up still
 * reaches the ends of an earlier round, so it holds one such cut.
 */
#include "cli/mirror/mirror_steps.h"

#include "base/assert.h"
#include "base/memory.h"
#include "cli/client/blockers.h"
#include "cli/client/queues.h"
#include "cli/client/transactions.h"
#include "cli/tool/document.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

struct mirror_cut *mirror_cut_new(void)
{
    struct mirror_cut *cut = memory_allocate_zeroed(sizeof *cut);
    arena_init(&cut->arena, SIZE_MAX / 2);
    return cut;
}

void mirror_cut_free(struct mirror_cut *cut)
{
    if (cut != NULL) {
        for (int type = 0; type < MIRROR_GROUP_TYPES; type++) {
            map_free(&cut->groups[type]);
        }
        map_free(&cut->settled_producers);
        arena_free(&cut->arena);
        memory_free(cut);
    }
}

/* ---- Groups ---- */

/* Returns a copy in the cut's memory, with a 0 behind it. */
static void *keep(struct mirror_cut *cut, const void *data, size_t bytes)
{
    void *copy = arena_allocate(&cut->arena, bytes + 1);
    ensure(copy != NULL);
    return bytes > 0 ? memcpy(copy, data, bytes) : copy;
}

static void keep_group(struct mirror_cut *cut, enum mirror_group_type type,
                       const struct group *listed, struct group_offsets offsets)
{
    offsets.group.data = keep(cut, offsets.group.data, wire_string_bytes(offsets.group));
    offsets.items = keep(cut, offsets.items, (size_t)offsets.count * sizeof *offsets.items);
    for (struct group_offset *item = offsets.items; item < offsets.items + offsets.count; item++) {
        item->topic = keep(cut, item->topic, strlen(item->topic));
        item->metadata.data = keep(cut, item->metadata.data, wire_string_bytes(item->metadata));
    }
    const struct mirror_group group = {.type = type,
                                       .offsets = offsets,
                                       .coordinator = listed->coordinator,
                                       .has_members =
                                           !member_is(listed->document, "state", "Empty") &&
                                           !member_is(listed->document, "state", "Dead"),
                                       .has_had_members = listed->has_had_members};
    map_put_bytes(&cut->groups[type], offsets.group.data, wire_string_bytes(offsets.group),
                  keep(cut, &group, sizeof group));
}

void mirror_group_take_error(struct mirror *mirror, struct admin_client *side,
                             struct wire_string group, int16_t error)
{
    char subject[300];
    snprintf(subject, sizeof subject, "the group %.*s", (int)group.length, group.data);
    mirror_take_error(mirror, side, subject, error,
                      error == WIRE_ERROR_NETWORK_EXCEPTION ? side->error
                                                            : admin_error_text(error));
}

static bool fetch(struct mirror *mirror, struct admin_client *side, enum mirror_group_type type,
                  int32_t coordinator, struct group_offsets *groups, int32_t count)
{
    struct admin_broker *broker = admin_find_broker(side, coordinator);
    bool has_response =
        type == MIRROR_SHARE_GROUPS ||
        group_offsets_fetch(side, broker, groups, count,
                            mirror->mode == MIRROR_PROMOTES && side != mirror->target);
    for (int32_t i = 0; type == MIRROR_SHARE_GROUPS && has_response && i < count; i++) {
        has_response = queues_fetch_starts(side, broker, &groups[i]);
    }
    if (!has_response) {
        mirror_group_take_error(mirror, side, groups->group, WIRE_ERROR_NETWORK_EXCEPTION);
    }
    return has_response;
}

/* Comes after the reading of the offsets, which a first member may have moved meanwhile. */
static bool find_unused_queues(struct mirror *mirror, struct group *queues, int32_t count)
{
    struct admin_client *target = mirror->target;
    int16_t error =
        queues_find_unused(target, admin_find_broker(target, queues->coordinator), queues, count);
    if (error != WIRE_ERROR_NONE) {
        mirror_group_take_error(mirror, target, queues->name, error);
    }
    return error == WIRE_ERROR_NONE;
}

/* Returns false when offsets of chosen topics may be missing. */
static bool is_whole(struct mirror *mirror, struct admin_client *side,
                     const struct group_offsets *offsets)
{
    int16_t error = offsets->error;
    for (int32_t i = 0; error == WIRE_ERROR_NONE && i < offsets->count; i++) {
        const struct group_offset *item = &offsets->items[i];
        if (item->error != WIRE_ERROR_NONE && item->error != WIRE_ERROR_UNSTABLE_OFFSET_COMMIT &&
            mirror_choice_has(&mirror->choice, &(struct admin_topic){.name = item->topic})) {
            error = item->error;
        }
    }
    bool is_denied = error == WIRE_ERROR_GROUP_AUTHORIZATION_FAILED;
    if (is_denied && side != mirror->target) {
        mirror_note(mirror,
                    "the group %s is left out, because the user lacks Describe on it in the source",
                    offsets->group.data);
    } else if (!is_denied && error != WIRE_ERROR_NONE) {
        mirror_group_take_error(mirror, side, offsets->group, error);
    }
    return is_denied || error == WIRE_ERROR_NONE;
}

void mirror_cut_read(struct mirror *mirror, struct admin_client *side, enum mirror_group_type type,
                     struct mirror_cut *cut)
{
    struct groups groups = {.are_share_groups = type == MIRROR_SHARE_GROUPS};
    struct group_offsets offsets[GROUPS_PER_REQUEST_MAX];
    /* A broker that has not answered for the other type would delay the round again. */
    if (cut->lacks_groups) {
        return;
    }
    if (!groups_try_list(side, &groups)) {
        mirror_wait(mirror, "the groups of the %s: %s",
                    side == mirror->target ? "target" : "source", side->error);
        cut->lacks_groups = true;
    }
    for (size_t next = 0; next < groups.count;) { /* the list has one coordinator after the other */
        struct group *first = &groups.items[next];
        int32_t count = 0;
        while (next < groups.count && count < GROUPS_PER_REQUEST_MAX &&
               groups.items[next].coordinator == first->coordinator) {
            offsets[count++].group = groups.items[next++].name;
        }
        bool has_response = fetch(mirror, side, type, first->coordinator, offsets, count);
        if (has_response && type == MIRROR_SHARE_GROUPS && side == mirror->target) {
            has_response = find_unused_queues(mirror, first, count);
        }
        cut->lacks_groups |= !has_response;
        for (int32_t i = 0; has_response && i < count; i++) {
            cut->lacks_groups |= !is_whole(mirror, side, &offsets[i]);
            keep_group(cut, type, &first[i], offsets[i]);
        }
    }
    groups_free(&groups);
}

struct mirror_cut *mirror_cut_of(struct mirror *mirror, struct admin_client *side)
{
    struct mirror_cut *cut = mirror_cut_new();
    mirror_cut_read(mirror, side, MIRROR_SHARE_GROUPS, cut);
    mirror_cut_read(mirror, side, MIRROR_CONSUMER_GROUPS, cut);
    return cut;
}

bool mirror_group_read_again(struct mirror *mirror, struct mirror_group *group)
{
    return fetch(mirror, &mirror->source, group->type, group->coordinator, &group->offsets, 1) &&
           is_whole(mirror, &mirror->source, &group->offsets);
}

bool mirror_group_is_concerned(const struct mirror *mirror, const struct mirror_group *group)
{
    for (int32_t i = 0; i < group->offsets.count; i++) {
        if (mirror_partition_of(mirror, &group->offsets.items[i]) != NULL) {
            return true;
        }
    }
    return false;
}

static bool has_progress(const struct mirror *mirror, const struct mirror_cut *cut)
{
    const struct mirror_group *group;
    for (int type = 0; type < MIRROR_GROUP_TYPES; type++) {
        for (size_t position = 0; (group = map_next(&cut->groups[type], &position)) != NULL;) {
            if (mirror_group_is_concerned(mirror, group)) {
                return true;
            }
        }
    }
    return false;
}

/* ---- Transactions ---- */

/* A group may show the commit of a transaction whose other markers are still under way.  Only the
 * coordinator can deny that.  Without its word, a cut waits for the end of the transaction. */
bool mirror_read_transactions(struct mirror *mirror)
{
    struct mirror_cut *cut = mirror->cut;
    struct transactions listed = {0};
    if (!cut->lacks_groups && ADMIN_SERVES(&mirror->source, list_transactions, 0)) {
        (void)transactions_try_list(&mirror->source, &listed);
    }
    for (size_t i = 0; i < listed.count; i++) {
        if (strcmp(listed.items[i].state, "PrepareCommit") != 0) {
            map_put(&cut->settled_producers, (uint64_t)listed.items[i].producer_id, cut);
        }
    }
    transactions_free(&listed);
    return true;
}

/* ---- The cut that is due ---- */

static int64_t end_of(const struct mirror_partition *partition, bool is_held)
{
    return is_held ? partition->memory->held.end : partition->round_end_offset;
}

bool mirror_topic_has_reached(const struct mirror_topic *topic, bool is_held)
{
    for (int32_t i = 0; topic->is_copied && i < topic->from->partition_count; i++) {
        const struct mirror_partition *partition = &topic->partitions[i];
        int64_t replaced_offset =
            MIN(partition->memory->replaced_offset, partition->source_end_offset);
        if (!partition->is_checked || !partition->was_fetched ||
            partition->copy->range.end < MAX(end_of(partition, is_held), replaced_offset)) {
            return false;
        }
    }
    return topic->is_copied || !topic->is_owed;
}

static bool hold(struct mirror *mirror, const char *awaited, const char *place)
{
    snprintf(mirror->hold_reason, sizeof mirror->hold_reason,
             "the offsets of groups wait for %s %s", awaited, place);
    return false;
}

static bool is_due(struct mirror *mirror, const struct mirror_cut *cut)
{
    bool is_held = cut == mirror->held;
    bool has_offsets = cut->lacks_groups || has_progress(mirror, cut);
    for (int32_t i = 0; i < mirror->source.topic_count; i++) {
        if (!mirror_topic_has_reached(&mirror->topics[i], is_held)) {
            return has_offsets && hold(mirror, "the records of", mirror->topics[i].from->name);
        }
    }
    struct blockers open = {0};
    bool is_settled = !has_offsets ||
                      blockers_find(mirror->target, &mirror->target_partitions, &open) ||
                      hold(mirror, "the leaders of", "the target");
    for (size_t i = 0; is_settled && i < open.count; i++) {
        const struct blocker *blocker = &open.items[i];
        int32_t position = partition_set_find(&mirror->target_partitions, blocker->partition);
        is_settled = blocker->start_offset >= end_of(&mirror->partitions[position], is_held) ||
                     map_get(&cut->settled_producers, (uint64_t)blocker->producer_id) != NULL ||
                     hold(mirror, "the end of a transaction in", blocker->partition->topic->name);
    }
    blockers_free(&open);
    return is_settled;
}

bool mirror_write_transactions(struct mirror *mirror)
{
    if (is_due(mirror, mirror->cut)) {
        mirror->due = mirror->cut;
    } else if (mirror->held != NULL && is_due(mirror, mirror->held)) {
        mirror->due = mirror->held;
        *mirror->hold_reason = 0;
    }
    return true;
}

static bool knows_all_ends(const struct mirror *mirror)
{
    bool knows = mirror->partition_count > 0;
    for (int32_t i = 0; knows && i < mirror->source.topic_count; i++) {
        knows = mirror->topics[i].is_copied || !mirror->topics[i].is_owed;
    }
    for (int32_t i = 0; knows && i < mirror->partition_count; i++) {
        knows = mirror->partitions[i].is_measured;
    }
    return knows;
}

void mirror_cut_hand_on(struct mirror *mirror)
{
    bool is_written = mirror->due == mirror->cut;
    mirror->has_written_cut = mirror->due != NULL;
    if (mirror->has_written_cut) {
        mirror_cut_free(mirror->held);
        mirror->held = NULL;
    }
    if (!is_written && mirror->held == NULL && !mirror->cut->lacks_groups &&
        knows_all_ends(mirror)) {
        mirror->held = mirror->cut;
        for (int32_t i = 0; i < mirror->partition_count; i++) {
            const struct mirror_partition *partition = &mirror->partitions[i];
            partition->memory->held =
                (struct offset_range){partition->round_start_offset, partition->round_end_offset};
        }
    } else {
        mirror_cut_free(mirror->cut);
    }
    mirror->due = mirror->cut = NULL;
}
