/* SPDX-License-Identifier: Apache-2.0
 *
 * streams_kind.c -- streams groups as a kind of group (kind.h).
 *
 * Locality: the shard of the partition.
 */
#include "consumer/assignor/sticky.h"
#include "consumer/streams/streams_private.h"

static bool subscribes(const struct consumer_group *group, struct wire_string topic)
{
    const struct streams_topic *found = streams_topic_find(group->modern->streams->topology, topic);
    return group->modern->member_count > 0 && found != NULL && found->reader >= 0;
}

static void view_head(const struct consumer_group *group, struct consumer_group_view *view)
{
    modern_view_head(group, view);
    view->protocol = wire_string_from(STICKY_NAME);
    if (view->member_count > 0 && group->modern->streams->validated_epoch < 0) {
        view->state = "NotReady";
    }
}

/* A member reads the inputs of its active tasks. */
static bool walk_inputs(const struct streams_topology *topology, const struct modern_member *member,
                        const struct consumer_progress_visitor *visitor, void *context)
{
    for (uint32_t i = 0; i < member->assigned.count; i++) {
        const struct modern_partition *task = &member->assigned.items[i];
        if (streams_role_of(&task->topic_id) != STREAMS_ACTIVE) {
            break; /* only standby tasks follow */
        }
        const struct streams_subtopology *of =
            &topology->subtopologies[streams_subtopology_of(&task->topic_id)];
        for (int32_t j = 0; j < of->input_count; j++) {
            if (task->index < of->inputs[j]->existing &&
                !visitor->assigned(context, of->inputs[j]->name, task->index)) {
                return false;
            }
        }
    }
    return true;
}

static bool walk_members(const struct consumer_group *group,
                         const struct consumer_progress_visitor *visitor, void *context)
{
    list_for_each(&group->modern->members, node)
    {
        const struct modern_member *member = modern_member_at(node);
        const struct consumer_reader reader = modern_member_reader(group->table, member);
        if (!visitor->member(context, &reader) ||
            !walk_inputs(group->modern->streams->topology, member, visitor, context)) {
            return false;
        }
    }
    return true;
}

const struct streams_steps streams_steps = {
    .follow_topics = streams_follow_topics,
    .task_is_taken = streams_task_is_taken,
    .task_is_promoted = streams_task_is_promoted,
    .change_roles = streams_change_roles,
    .task_reading = streams_task_reading,
    .job_new = streams_job_new,
    .job_run = streams_job_run,
    .job_adapt = streams_job_adapt,
    .member_free = streams_member_free,
    .group_free = streams_group_free,
};

const struct group_kind streams_kind = {
    .type = CONSUMER_TYPE_STREAMS,
    .name = "streams",
    .protocol_type = "streams",
    .takes_offsets = true,
    .group_keys = 1u << STREAMS_RECORD_EPOCH | 1u << STREAMS_RECORD_TARGET_EPOCH |
                  1u << STREAMS_RECORD_TOPOLOGY,
    .named_keys =
        1u << STREAMS_RECORD_MEMBER | 1u << STREAMS_RECORD_TARGET | 1u << STREAMS_RECORD_CURRENT,
    .restore = streams_restore,
    .destroy = modern_group_free,
    .check_deadlines = modern_check_deadlines,
    .check_commit = modern_commit_check,
    .subscribes = subscribes,
    .downgrade_empty = migration_downgrade_empty,
    .view_head = view_head,
    .walk_members = walk_members,
    .write_changes = streams_write_changes,
    .note_all = modern_journal_note_all,
    .is_live = modern_is_live,
};
