/* SPDX-License-Identifier: Apache-2.0
 *
 * classic_static_member.c -- a restarted static member takes the place of its predecessor
 * (KIP-345).
 *
 * In a stable group no other member notices this if the group would choose the same protocol again.
 * Otherwise the group rebalances.  In both cases the member gets its new id only after the log has
 * it: another coordinator would know only the old id and fence the member for good.  If the write
 * fails, the predecessor gets its place back.
 *
 * Locality: the shard of the partition.
 */
#include "base/memory.h"
#include "consumer/classic/classic_private.h"
#include "wire/batch.h"

/* The new id of a static member, while the log does not have it yet. */
struct static_return {
    struct coordinator_write write;
    struct consumer_group *group;
    struct consumer_text id;
    struct consumer_join *join;
    struct consumer_member *predecessor; /* detached from the group; NULL: its session had ended */
};

/* ---- Taking the place ---- */

static struct consumer_member *put_in_place(struct consumer_group *group,
                                            struct consumer_member *predecessor,
                                            const struct consumer_join *join, struct wire_string id)
{
    bool is_leader = group->leader == predecessor;
    consumer_member_detach(group, predecessor);
    struct consumer_member *member = consumer_member_new(group, join, id);
    consumer_text_set(&member->assignment, predecessor->assignment.data,
                      predecessor->assignment.length);
    member->is_new = predecessor->is_new;
    member->has_synced = predecessor->has_synced;
    group->leader = is_leader ? member : group->leader;
    return member;
}

static bool shares_protocol(const struct consumer_group *group,
                            const struct consumer_member *detached)
{
    for (int32_t i = 0; i < detached->protocol_count; i++) {
        if (consumer_group_all_support(group, consumer_text_view(&detached->protocols[i].name))) {
            return true;
        }
    }
    return false;
}

static void give_place_back(struct consumer_group *group, struct consumer_member *member,
                            struct consumer_member *predecessor)
{
    bool is_leader = group->leader == member;
    consumer_member_remove(group, member);
    /* Other members may have agreed with the successor on a protocol that the predecessor lacks. */
    if (predecessor == NULL || !shares_protocol(group, predecessor)) {
        consumer_member_free(predecessor);
        return;
    }
    consumer_member_attach(group, predecessor);
    consumer_member_touch(group, predecessor);
    group->leader = is_leader ? predecessor : group->leader;
}

/* ---- Through the log ---- */

static void respond(struct consumer_group *group, struct consumer_member *member,
                    struct consumer_join *join, const struct consumer_member *predecessor)
{
    bool is_leader = member == group->leader;
    join->skip_assignment = is_leader && join->can_skip_assignment;
    /* A client that cannot skip the assignment must not believe that it leads.  It would send new
     * assignments, which the group ignores. */
    bool may_know_leader = !is_leader || join->skip_assignment;
    consumer_respond_generation(group, member,
                                may_know_leader ? &group->leader->id : &predecessor->id);
}

static void written(struct coordinator_write *write, enum wire_error error)
{
    struct static_return *returned = container_of(write, struct static_return, write);
    struct consumer_group *group = returned->group;
    struct consumer_member *member = consumer_member_find(group, consumer_text_view(&returned->id));
    bool waits =
        member != NULL && member->join == returned->join; /* no later instance has joined */
    group->returns--;
    if (waits && error != WIRE_ERROR_NONE) {
        consumer_respond_join(member, error);
        give_place_back(group, member, returned->predecessor);
        returned->predecessor = NULL;
    } else if (waits && group->state == CONSUMER_GROUP_STABLE) {
        respond(group, member, returned->join, returned->predecessor);
    }
    consumer_group_complete_if_joined(
        group); /* a rebalance responds to those that it found waiting */
    (void)consumer_group_drop_if_idle(group);
    consumer_member_free(returned->predecessor);
    consumer_text_free(&returned->id);
    memory_free(returned);
}

/* Takes the batch, and the predecessor. */
static void keep(struct consumer_group *group, struct consumer_member *member,
                 struct consumer_join *join, struct consumer_member *predecessor,
                 struct wire_batch_writer *batch)
{
    struct static_return *returned = memory_allocate_zeroed(sizeof *returned);
    returned->write.done = written;
    returned->group = group;
    returned->id = consumer_text_of(consumer_text_view(&member->id));
    returned->join = join;
    returned->predecessor = predecessor;
    group->returns++;
    group->table->host.append(group->table->host.owner, wire_batch_writer_finish(batch),
                              &returned->write);
}

/* The same, unless another coordinator knows no id that it could fence the new one for. */
static void keep_if_needed(struct consumer_group *group, struct consumer_member *member,
                           struct consumer_join *join, struct consumer_member *predecessor,
                           struct wire_batch_writer *batch)
{
    if (consumer_write_present_ids(group, batch)) {
        keep(group, member, join, predecessor, batch);
    } else {
        wire_batch_writer_drop(batch);
        consumer_member_free(predecessor);
    }
}

void consumer_replace_static(struct consumer_group *group, struct consumer_member *predecessor,
                             struct consumer_join *join, struct wire_string id)
{
    struct wire_batch_writer batch;
    consumer_refuse_waiting(predecessor, WIRE_ERROR_FENCED_INSTANCE_ID);
    struct consumer_member *member = put_in_place(group, predecessor, join, id);
    wire_batch_writer_begin(&batch, group->table->wall_ms);
    if (group->state == CONSUMER_GROUP_STABLE && consumer_group_keeps_protocol(group)) {
        consumer_write_metadata(group, &batch);
        consumer_member_set_join(member, join);
        keep(group, member, join, predecessor, &batch);
        return;
    }
    keep_if_needed(group, member, join, predecessor, &batch);
    consumer_rebalance_and_wait(group, member, join);
}

void consumer_add_static(struct consumer_group *group, struct consumer_member *member,
                         struct consumer_join *join)
{
    struct wire_batch_writer batch;
    wire_batch_writer_begin(&batch, group->table->wall_ms);
    keep_if_needed(group, member, join, NULL, &batch);
}
