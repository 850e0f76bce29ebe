/* SPDX-License-Identifier: Apache-2.0
 *
 * mirror_groups.c -- writes the offsets of consumer groups and share groups, and reads them back.
 *
 * A commit loses its leader epoch, because the target has epochs of its own.  Consumers may move to
 * the target before their topics are promoted.  So the mirror goes back only over its own offsets,
 * and forward over others only when the source has the later commit.
 */
#include "cli/mirror/mirror_steps.h"

#include "base/hash.h"
#include "base/memory.h"

#include <stdio.h>
#include <sys/param.h>

#define REWOUND_ADVICE                                                                             \
    ": delete its offsets in the source if its consumers have moved, or else in the target"

/* The offsets that this process has seen of a group in a partition; -1: unknown. */
struct history {
    int64_t written; /* the last offset that the target got from the source */
    int64_t theirs;  /* the source's offset in the last round */
    int64_t ours;    /* the target's offset in the last round */
    enum { UNSEEN, IN_SOURCE, IN_TARGET } last_commit;
};

/* An offset of a group in the source, and the one that the group has in the target. */
struct pair {
    const struct mirror_partition *partition;
    int64_t source_offset;
    struct group_offset theirs;      /* within the target's log */
    const struct group_offset *ours; /* NULL: none */
    struct history *history;         /* only while writing */
    bool is_ahead; /* the target's offset is above the one that the source has now */
};

struct pairs {
    const struct mirror_group *theirs;
    const struct mirror_group *ours;
    struct pair *items; /* the caller frees them */
    int32_t count;
};

/* ---- Pairs ---- */

/* Returns a map from the partitions of the round to the group's offsets. */
static struct map index_offsets(const struct mirror *mirror, const struct mirror_group *group)
{
    struct map offsets = {0};
    for (int32_t i = 0; i < group->offsets.count; i++) {
        const struct mirror_partition *partition =
            mirror_partition_of(mirror, &group->offsets.items[i]);
        if (partition != NULL && group->offsets.items[i].offset >= 0) {
            map_put(&offsets, (uintptr_t)partition, &group->offsets.items[i]);
        }
    }
    return offsets;
}

static struct pairs pair_offsets(const struct mirror *mirror, const struct mirror_group *group,
                                 const struct mirror_cut *target)
{
    static const struct mirror_group none = {.coordinator = -1};
    const struct group_offsets *offsets = &group->offsets;
    const struct mirror_group *ours = map_get_bytes(
        &target->groups[group->type], offsets->group.data, wire_string_bytes(offsets->group));
    struct pairs pairs = {group, ours != NULL ? ours : &none,
                          memory_allocate((size_t)offsets->count * sizeof *pairs.items), 0};
    struct map index = index_offsets(mirror, pairs.ours);
    for (int32_t i = 0; i < offsets->count; i++) {
        struct pair pair = {.partition = mirror_partition_of(mirror, &offsets->items[i]),
                            .source_offset = offsets->items[i].offset,
                            .theirs = offsets->items[i]};
        if (pair.partition != NULL && pair.partition->is_measured && pair.theirs.offset >= 0) {
            const struct offset_range log = pair.partition->copy->range;
            pair.ours = map_get(&index, (uintptr_t)pair.partition);
            int64_t start =
                mirror->due != NULL ? mirror_due_start(mirror, pair.partition) : log.start;
            pair.theirs.offset = MIN(MAX(pair.theirs.offset, start), log.end);
            pair.theirs.has_mirror_mark = group->type == MIRROR_CONSUMER_GROUPS;
            pair.is_ahead = pair.ours != NULL && pair.ours->offset > pair.theirs.offset;
            pairs.items[pairs.count++] = pair;
        }
    }
    map_free(&index);
    return pairs;
}

/* A second mirror may have written a newer offset since the cut was read. */
static void confirm_ahead(struct mirror *mirror, struct pairs *pairs)
{
    struct mirror_group present = *pairs->theirs;
    struct map index = {0};
    bool is_any = false;
    for (int32_t i = 0; i < pairs->count; i++) {
        is_any |= pairs->items[i].is_ahead;
    }
    if (is_any && mirror_group_read_again(mirror, &present)) {
        index = index_offsets(mirror, &present);
    }
    for (struct pair *pair = pairs->items; pair < pairs->items + pairs->count; pair++) {
        const struct group_offset *now = map_get(&index, (uintptr_t)pair->partition);
        pair->is_ahead =
            pair->is_ahead && now != NULL &&
            MAX(now->offset, pair->partition->source_start_offset) < pair->ours->offset;
    }
    map_free(&index);
}

/* Returns whether the target proves that no consumer has written its offset. */
static bool is_from_mirror(const struct pairs *pairs, const struct pair *pair)
{
    return pairs->theirs->type == MIRROR_SHARE_GROUPS ? !pairs->ours->has_had_members
                                                      : pair->ours->has_mirror_mark;
}

/* Returns whether the target shows that a consumer has written its offset.  A missing mark alone
 * does not show that, because the target may still hold commits of an old mirror without marks. */
static bool is_from_consumer(const struct pairs *pairs, const struct pair *pair)
{
    return pair->ours != NULL && !pair->ours->has_mirror_mark &&
           (pair->ours->has_epoch ||
            (pair->theirs.has_mirror_mark && pairs->ours->has_had_members));
}

/* ---- Writing ---- */

/* Returns the history of a pair, and moves it into kept. */
static struct history *history_of(struct mirror *mirror, const struct mirror_group *group,
                                  const struct pair *pair, struct map *kept)
{
    uint64_t key = hash_bytes(group->offsets.group.data, wire_string_bytes(group->offsets.group)) +
                   hash_bytes(&pair->partition->memory->key, sizeof(struct mirror_key));
    struct history *history = map_take(&mirror->written[group->type], key);
    if (history == NULL) {
        history = memory_allocate(sizeof *history);
        *history = (struct history){.written = -1, .theirs = -1, .ours = -1};
    }
    memory_free(map_put(kept, key, history));
    return history;
}

static void update_history(const struct pair *pair)
{
    struct history *history = pair->history;
    int64_t ours = pair->ours != NULL ? pair->ours->offset : history->ours;
    if (history->theirs >= 0 && history->theirs != pair->source_offset) {
        history->last_commit = IN_SOURCE;
    } else if (history->ours >= 0 && history->ours > ours) {
        history->last_commit = IN_TARGET;
    }
    history->theirs = pair->source_offset;
    history->ours = ours;
}

/* Returns whether the mirror may take the target's offset for its own.  The offsets of queues have
 * no marks, so a new process takes them for its own while the queue has had no worker.  The guess
 * may repeat work, but skips none.  A promotion is final, so it makes no such guess. */
static bool is_mirrored(const struct mirror *mirror, const struct pairs *pairs,
                        const struct pair *pair)
{
    if (is_from_mirror(pairs, pair) || pair->ours->has_epoch) {
        return is_from_mirror(pairs, pair);
    }
    if (pair->history->written >= 0) {
        return pair->history->written == pair->ours->offset;
    }
    return !pair->theirs.has_mirror_mark && !pairs->ours->has_had_members &&
           mirror->mode != MIRROR_PROMOTES;
}

/* Returns true, once in a process, for a commit that a mirror may have written before the target
 * had marks. */
static bool lacks_mark(const struct pairs *pairs, const struct pair *pair)
{
    return pair->theirs.has_mirror_mark && !pair->ours->has_mirror_mark &&
           pair->history->written < 0 && !pair->ours->has_epoch && !pairs->ours->has_had_members &&
           pair->ours->offset == pair->theirs.offset &&
           wire_string_same(pair->ours->metadata, pair->theirs.metadata);
}

/* Returns whether the group may have gone back in the target since the source's last commit. */
static bool is_rewound(const struct mirror *mirror, const struct pairs *pairs,
                       const struct pair *pair)
{
    if (pair->ours == NULL || pair->ours->has_mirror_mark ||
        pair->history->last_commit == IN_SOURCE ||
        MAX(pair->ours->offset, mirror_due_start(mirror, pair->partition)) >= pair->theirs.offset) {
        return false;
    }
    if (pair->history->last_commit == IN_TARGET) { /* a second mirror would go forward by itself */
        return true;
    }
    return is_from_consumer(pairs, pair) ||
           (pair->theirs.has_mirror_mark && mirror->mode == MIRROR_PROMOTES);
}

static bool is_change(const struct mirror *mirror, const struct pairs *pairs,
                      const struct pair *pair)
{
    if (pair->ours == NULL || pair->ours->offset < pair->theirs.offset || lacks_mark(pairs, pair)) {
        return !is_rewound(mirror, pairs, pair);
    }
    bool has_other_metadata = pair->ours->offset == pair->theirs.offset &&
                              !wire_string_same(pair->ours->metadata, pair->theirs.metadata);
    return (pair->is_ahead || has_other_metadata) && is_mirrored(mirror, pairs, pair);
}

static int16_t send_changes(struct mirror *mirror, const struct pairs *pairs,
                            struct group_offsets *changes)
{
    int32_t coordinator = pairs->ours->coordinator;
    bool is_queue = pairs->theirs->type == MIRROR_SHARE_GROUPS;
    int16_t error = group_offsets_try_change(
        mirror->target, is_queue ? GROUP_OFFSETS_ALTER_SHARE : GROUP_OFFSETS_COMMIT, changes,
        &coordinator);
    bool has_members = error == WIRE_ERROR_NON_EMPTY_GROUP; /* since the groups were listed */
    if (error != WIRE_ERROR_NONE && !has_members) {
        mirror_group_take_error(mirror, mirror->target, changes->group, error);
    }
    return error;
}

/* Names the cases in which the mirror may misjudge a reset. */
static void note_own_progress(struct mirror *mirror, const struct pairs *pairs,
                              const struct pair *pair)
{
    const char *group = pairs->theirs->offsets.group.data;
    if (pair->ours == NULL || (is_from_mirror(pairs, pair) && !is_rewound(mirror, pairs, pair))) {
        return;
    }
    if (is_rewound(mirror, pairs, pair)) {
        mirror_fail(mirror,
                    "the group %s is behind in the target's %s, and stays there" REWOUND_ADVICE,
                    group, pair->theirs.topic);
    } else if (pairs->theirs->type == MIRROR_SHARE_GROUPS && pair->is_ahead &&
               pair->history->written < 0) {
        mirror_note(mirror,
                    "the queue %s is ahead in the target's %s, and stays there: reset it unless "
                    "its workers have moved",
                    group, pair->theirs.topic);
    } else if ((pair->theirs.has_mirror_mark || pairs->ours->has_had_members) &&
               pair->history->written != pair->ours->offset &&
               pair->ours->offset < pair->theirs.offset) {
        mirror_note(mirror,
                    "the group %s goes forward in %s, to its offsets in the source: delete it "
                    "there if its consumers have moved",
                    group, pair->theirs.topic);
    }
}

/* Returns false after a failure that the next group would meet too. */
static bool write_group(struct mirror *mirror, struct pairs *pairs)
{
    struct group_offsets changes = {
        .group = pairs->theirs->offsets.group,
        .items = admin_allocate(mirror->target, (size_t)pairs->count, sizeof *changes.items)};
    struct pair *end = pairs->items + pairs->count;
    for (struct pair *pair = pairs->items; pair < end; pair++) {
        note_own_progress(mirror, pairs, pair);
        pair->is_ahead = pair->is_ahead && is_mirrored(mirror, pairs, pair);
    }
    confirm_ahead(mirror, pairs);
    for (const struct pair *pair = pairs->items; pair < end; pair++) {
        int64_t start = mirror_due_start(mirror, pair->partition);
        if (is_change(mirror, pairs, pair)) {
            changes.items[changes.count++] = pair->theirs;
        } else if (is_rewound(mirror, pairs, pair) && pair->ours->offset < start) {
            /* A consumer would drop the offset.  The epoch shows the next mirror whose it is. */
            struct group_offset *raised = &changes.items[changes.count++];
            *raised = *pair->ours;
            raised->offset = start;
            raised->new_epoch = &pair->partition->to->leader_epoch;
            pair->history->last_commit = IN_TARGET;
        }
    }
    int16_t error =
        (int16_t)(changes.count > 0 ? send_changes(mirror, pairs, &changes) : WIRE_ERROR_NONE);
    for (const struct pair *pair = pairs->items; error == WIRE_ERROR_NONE && pair < end; pair++) {
        if (pair->is_ahead) {
            mirror_note(mirror, "the group %s goes back in %s, to its offsets in the source",
                        changes.group.data, pair->theirs.topic);
        }
        if (is_change(mirror, pairs, pair) || pair->ours->offset == pair->theirs.offset) {
            pair->history->written = pair->history->ours = pair->theirs.offset;
            pair->history->last_commit = IN_SOURCE;
        }
    }
    return error == WIRE_ERROR_NONE || !wire_error_is_retriable((enum wire_error)error);
}

static bool is_behind(const struct pairs *pairs, const struct pair *pair)
{
    if (pair->ours == NULL) {
        return true;
    }
    /* A queue goes on from the start of the log, but a new consumer drops a commit below it. */
    bool goes_on = pairs->theirs->type == MIRROR_SHARE_GROUPS ||
                   (pairs->ours->has_members && !pair->ours->has_mirror_mark);
    int64_t floor = goes_on ? pair->partition->copy->range.start : 0;
    return MAX(pair->ours->offset, floor) < pair->theirs.offset;
}

void mirror_write_groups(struct mirror *mirror, enum mirror_group_type type)
{
    if (mirror->due == NULL) {
        return;
    }
    const struct map *groups = &mirror->due->groups[type];
    const struct mirror_group *group;
    struct mirror_cut *target = mirror_cut_new();
    struct map kept = {0}; /* leaves out the groups that the source has deleted */
    if (groups->count > 0) {
        mirror_cut_read(mirror, mirror->target, type, target);
    }
    bool goes_on = !target->lacks_groups;
    for (size_t position = 0; (group = map_next(groups, &position)) != NULL;) {
        struct pairs pairs = pair_offsets(mirror, group, target);
        for (struct pair *pair = pairs.items; pair < pairs.items + pairs.count; pair++) {
            pair->history = history_of(mirror, group, pair,
                                       mirror->due->lacks_groups ? &mirror->written[type] : &kept);
            update_history(pair);
            if (pairs.ours->has_members && is_behind(&pairs, pair)) {
                mirror_note(mirror,
                            "the group %s gets no offsets in %s while it has members in the target",
                            group->offsets.group.data, pair->theirs.topic);
            }
        }
        goes_on = goes_on && (pairs.ours->has_members || write_group(mirror, &pairs));
        memory_free(pairs.items);
    }
    if (!mirror->due->lacks_groups) {
        map_free_with_values(&mirror->written[type]);
        mirror->written[type] = kept;
    }
    mirror_cut_free(target);
}

/* ---- Groups that the target lacks ---- */

/* Returns whether the partition is about to get records long before a cut, or its first ones. */
static bool runs_ahead(const struct mirror *mirror, const struct mirror_partition *partition)
{
    const struct offset_range log = partition->copy->range;
    return mirror_partition_is_copied(partition) &&
           (!mirror->has_written_cut || !mirror->copies_first_records || mirror->held != NULL ||
            (log.start == log.end && log.end < partition->round_end_offset));
}

static int16_t begin_group(struct mirror *mirror, const struct pairs *pairs)
{
    struct group_offsets changes = {
        .group = pairs->theirs->offsets.group,
        .items = admin_allocate(mirror->target, (size_t)pairs->count, sizeof *changes.items)};
    for (const struct pair *pair = pairs->items; pair < pairs->items + pairs->count; pair++) {
        const struct mirror_partition *partition = pair->partition;
        /* The log is about to start there, and a consumer drops a commit below the start. */
        bool skips = pair->ours == NULL && pairs->theirs->type == MIRROR_CONSUMER_GROUPS &&
                     partition->copy->range.end < partition->source_start_offset;
        int64_t start = skips ? partition->source_start_offset : partition->copy->range.start;
        bool lacks_offset =
            pair->ours == NULL || (pair->ours->has_mirror_mark && pair->ours->offset < start);
        if (lacks_offset && runs_ahead(mirror, partition)) {
            struct group_offset *first = &changes.items[changes.count++];
            *first = pair->theirs;
            first->offset = start;
            first->metadata = wire_string_from("");
            struct history *history =
                history_of(mirror, pairs->theirs, pair, &mirror->written[pairs->theirs->type]);
            history->written = history->ours = start;
        }
    }
    return (int16_t)(changes.count > 0 ? send_changes(mirror, pairs, &changes) : WIRE_ERROR_NONE);
}

/* Returns whether all groups of the type have their offsets, or members in the target. */
static bool begin_groups_of(struct mirror *mirror, enum mirror_group_type type,
                            struct mirror_cut *target)
{
    const struct map *groups = &mirror->cut->groups[type];
    const struct mirror_group *group;
    if (groups->count > 0) {
        mirror_cut_read(mirror, mirror->target, type, target);
    }
    bool goes_on = !target->lacks_groups;
    bool is_whole = goes_on;
    for (size_t position = 0; goes_on && (group = map_next(groups, &position)) != NULL;) {
        const struct pairs pairs = pair_offsets(mirror, group, target);
        enum wire_error error = pairs.ours->has_members
                                    ? WIRE_ERROR_NONE
                                    : (enum wire_error)begin_group(mirror, &pairs);
        is_whole &= error == WIRE_ERROR_NONE || error == WIRE_ERROR_NON_EMPTY_GROUP;
        goes_on = !wire_error_is_retriable(error);
        memory_free(pairs.items);
    }
    return is_whole;
}

static bool is_empty_copy(const struct mirror_topic *topic)
{
    for (int32_t i = 0; topic->is_copied && i < topic->from->partition_count; i++) {
        if (topic->partitions[i].copy->range.start < topic->partitions[i].copy->range.end) {
            return false;
        }
    }
    return topic->is_copied;
}

static void hold_first_records(struct mirror *mirror, struct mirror_partition *partition)
{
    const struct offset_range log = partition->copy->range;
    partition->limit_offset = MIN(partition->limit_offset, partition->round_end_offset);
    if (MAX(log.end, partition->source_start_offset) < partition->round_end_offset) {
        partition->is_checked = false;
        mirror_note(mirror, "the first records of topics wait until all groups have offsets in "
                            "the target; mirror run --records-first copies them at once");
    }
}

void mirror_begin_groups(struct mirror *mirror)
{
    bool is_due = false;
    bool has_all_partitions = true;
    for (int32_t i = 0; i < mirror->partition_count; i++) {
        is_due |= runs_ahead(mirror, &mirror->partitions[i]);
        has_all_partitions &= mirror->partitions[i].is_checked;
    }
    if (!is_due) {
        return;
    }
    struct mirror_cut *target = mirror_cut_new();
    bool is_whole = !mirror->cut->lacks_groups;
    for (enum mirror_group_type type = 0; type < MIRROR_GROUP_TYPES; type++) {
        is_whole &= begin_groups_of(mirror, type, target);
    }
    mirror_cut_free(target);
    for (int32_t i = 0; i < mirror->source.topic_count; i++) {
        const struct mirror_topic *topic = &mirror->topics[i];
        bool is_held = !is_whole && !mirror->copies_first_records && is_empty_copy(topic);
        for (int32_t j = 0; is_held && j < topic->from->partition_count; j++) {
            hold_first_records(mirror, &topic->partitions[j]);
        }
    }
    /* In a later outage of a coordinator, the standby needs the records of a new topic more. */
    mirror->copies_first_records |= is_whole && has_all_partitions;
}

/* ---- Reading back ---- */

/* Returns whether the mirror has yet to bring the source's offset, or its reset. */
static bool is_outdated(const struct pairs *pairs, const struct pair *pair)
{
    return is_behind(pairs, pair) || (pair->is_ahead && is_from_mirror(pairs, pair));
}

static void report_difference(struct mirror *mirror, const struct pairs *pairs,
                              const struct pair *pair)
{
    char ours[24] = "none";
    const char *advice = pairs->ours->has_members
                             ? ": stop its members in the target, so that the mirror can write"
                             : "";
    if (is_from_consumer(pairs, pair)) {
        advice = REWOUND_ADVICE;
    }
    if (pair->ours != NULL) {
        snprintf(ours, sizeof ours, "%lld", (long long)pair->ours->offset);
    }
    (is_outdated(pairs, pair) ? mirror_fail : mirror_note)(
        mirror, "%s-%d: the group %s has the offset %lld in the source and %s in the target%s",
        pair->theirs.topic, pair->theirs.partition, pairs->theirs->offsets.group.data,
        (long long)pair->theirs.offset, ours,
        is_outdated(pairs, pair) ? advice
                                 : ", which it keeps: reset it unless its consumers have moved");
}

static void compare_group(struct mirror *mirror, struct pairs *pairs, bool reports,
                          struct mirror_group_counts *counts)
{
    confirm_ahead(mirror, pairs);
    for (const struct pair *pair = pairs->items; pair < pairs->items + pairs->count; pair++) {
        struct mirror_group_counts *of_topic = &counts[pair->partition->topic - mirror->topics];
        of_topic->compared++;
        of_topic->behind += is_outdated(pairs, pair);
        if (reports && (is_behind(pairs, pair) || pair->is_ahead)) {
            report_difference(mirror, pairs, pair);
        }
    }
}

struct mirror_group_counts *mirror_compare_groups(struct mirror *mirror,
                                                  const struct mirror_cut *cut, bool reports)
{
    struct mirror_group_counts *counts =
        admin_allocate(&mirror->source, (size_t)mirror->source.topic_count, sizeof *counts);
    struct mirror_cut *target = mirror_cut_of(mirror, mirror->target);
    const struct mirror_group *group;
    for (int type = 0; type < MIRROR_GROUP_TYPES; type++) {
        for (size_t position = 0; (group = map_next(&cut->groups[type], &position)) != NULL;) {
            struct pairs pairs = pair_offsets(mirror, group, target);
            compare_group(mirror, &pairs, reports && !target->lacks_groups, counts);
            memory_free(pairs.items);
        }
    }
    for (int32_t i = 0; i < mirror->source.topic_count; i++) {
        counts[i].lacks_groups = cut->lacks_groups || target->lacks_groups;
    }
    if (reports && (cut->lacks_groups || target->lacks_groups)) {
        mirror_fail(mirror, "the groups could not be compared");
    }
    mirror_cut_free(target);
    return counts;
}
