/* SPDX-License-Identifier: Apache-2.0
 *
 * streams_heartbeat.c -- StreamsGroupHeartbeat: the steps that it adds to modern_heartbeat.c.
 *
 * Locality: the shard of the partition.
 */
#include "consumer/streams/streams_private.h"

typedef struct streams_group_heartbeat_request_task_ids task_ids;

static struct streams_heartbeat *whole(struct modern_heartbeat *common)
{
    return container_of(common, struct streams_heartbeat, common);
}

/* ---- The form of the request ---- */

static const char *find_flaw(const struct streams_group_heartbeat_request *body)
{
    bool joins = body->member_epoch == MODERN_EPOCH_JOIN;
    bool tells_tasks = body->active_tasks_count >= 0;
    if (joins && (body->rebalance_timeout_ms < 0 || !body->topology_present ||
                  body->active_tasks_count != 0 || body->standby_tasks_count != 0 ||
                  body->warmup_tasks_count != 0)) {
        return "A joining member must give its rebalance timeout, its topology, and empty lists of "
               "tasks.";
    }
    if (tells_tasks != (body->standby_tasks_count >= 0) ||
        tells_tasks != (body->warmup_tasks_count >= 0)) {
        return "A member must give all three lists of tasks, or none.";
    }
    if (!joins && body->topology_present) {
        return "Only a joining member may give a topology.";
    }
    for (int32_t i = 0; joins && i < body->topology.subtopologies_count; i++) {
        if (body->topology.subtopologies[i].source_topic_regex_count > 0) {
            return "A streams group cannot subscribe by a pattern. Name the topics, or set "
                   "group.protocol=classic.";
        }
    }
    return NULL;
}

/* ---- The topology ---- */

static bool has_topology(const struct modern_group *modern, const struct streams_topology *topology)
{
    const struct streams_topology *known = modern->streams->topology;
    return known->record.epoch > topology->record.epoch ||
           consumer_text_equal(&known->value, topology->value.data, topology->value.length);
}

/* Returns true when the group takes over the topology.  Otherwise it may refuse the request. */
static bool offer(struct modern_heartbeat *common, struct consumer_group *group,
                  struct streams_topology *topology)
{
    if (group->modern != NULL && has_topology(group->modern, topology)) {
        return false;
    }
    if (group->state != CONSUMER_GROUP_EMPTY) {
        return modern_refuse(common, WIRE_ERROR_INVALID_REQUEST,
                             "The members of the group run another topology. Stop them all first.");
    }
    /* The limit counts the topology, and its topics once more. */
    if (2 * (size_t)topology->value.length > modern_bytes_max(group->table)) {
        return modern_refuse(common, WIRE_ERROR_STREAMS_INVALID_TOPOLOGY,
                             "The topology is too large to store.");
    }
    if (group->modern == NULL) {
        int32_t generation = group->generation;
        group->journal.was_classic |= generation != 0;
        consumer_group_dismiss(group, WIRE_ERROR_REBALANCE_IN_PROGRESS);
        migration_continue_epochs(modern_group_new(group, &streams_kind), generation);
    }
    streams_set_topology(group->modern, topology);
    modern_journal_note_all(group);
    consumer_group_wake_at(group, group->table->now_ms); /* the member may yet be refused */
    return true;
}

static bool prepare(struct modern_heartbeat *common, struct consumer_group *group)
{
    if (consumer_group_is_classic(group) && group->state != CONSUMER_GROUP_EMPTY) {
        return modern_refuse(common, WIRE_ERROR_GROUP_ID_NOT_FOUND,
                             "The group has members of the classic protocol. Stop them all first.");
    }
    const char *flaw = NULL;
    struct streams_topology *topology =
        streams_topology_from_request(&whole(common)->body->topology, &flaw);
    if (topology == NULL) {
        return modern_refuse(common, WIRE_ERROR_STREAMS_INVALID_TOPOLOGY, flaw);
    }
    if (!offer(common, group, topology)) {
        streams_topology_free(topology);
    }
    if (common->error != WIRE_ERROR_NONE) {
        return false;
    }
    if (group->state == CONSUMER_GROUP_EMPTY) {
        group->modern->next_target_ms =
            group->table->now_ms + modern_settings_of(group).initial_delay_ms;
    }
    return true;
}

/* ---- The tasks that the member runs ---- */

static bool read_tasks(struct modern_partitions *set, const struct modern_group *modern,
                       const struct modern_member *member, enum streams_role role,
                       const task_ids *tasks, int32_t count)
{
    bool is_known = true;
    for (int32_t i = 0; is_known && i < count; i++) {
        is_known =
            streams_tasks_add(set, modern->streams->topology, member, role, tasks[i].subtopology_id,
                              tasks[i].partitions, tasks[i].partitions_count);
    }
    return is_known;
}

/* A task that has gone with its partitions exists until its member has given it up. */
static bool exists(const struct streams_topology *topology, const struct modern_member *member,
                   const struct modern_partition *task)
{
    int32_t count = topology->subtopologies[streams_subtopology_of(&task->topic_id)].task_count;
    return topology->status != STREAMS_READY || (task->index >= 0 && task->index < count) ||
           modern_member_holds(member, task) != NULL;
}

/* A client that has lost the promotion of a standby task still names it so.  The task then counts
 * as the active one, unless it is to be a standby task again. */
static void add_owned(const struct modern_member *member, const struct modern_partition *task,
                      struct modern_partitions *owned)
{
    bool was_promoted = modern_member_holds(member, task) == NULL &&
                        (streams_task_is_promoted(task, &member->assigned) ||
                         streams_task_is_promoted(task, &member->revoking));
    if (!was_promoted) {
        modern_partitions_add(owned, *task);
    } else if (modern_partitions_find(&member->target, task) == NULL) {
        int32_t subtopology = streams_subtopology_of(&task->topic_id);
        modern_partitions_add(owned, streams_task(STREAMS_ACTIVE, subtopology, task->index, 0));
    }
}

static bool read_owned(struct modern_heartbeat *common, const struct modern_group *modern,
                       const struct modern_member *member, struct modern_partitions *owned)
{
    const struct streams_group_heartbeat_request *body = whole(common)->body;
    if (body->process_id.length >= 0 &&
        !wire_string_same(body->process_id, consumer_text_view(&member->streams->process_id))) {
        return modern_refuse(common, WIRE_ERROR_INVALID_REQUEST,
                             "Only a joining member may give another process id.");
    }
    struct modern_partitions named = {0};
    bool is_valid = read_tasks(&named, modern, member, STREAMS_ACTIVE, body->active_tasks,
                               body->active_tasks_count) &&
                    read_tasks(&named, modern, member, STREAMS_STANDBY, body->standby_tasks,
                               body->standby_tasks_count);
    modern_partitions_sort(&named);
    for (uint32_t i = 0; is_valid && i < named.count; i++) {
        is_valid = exists(modern->streams->topology, member, &named.items[i]);
        add_owned(member, &named.items[i], owned);
    }
    whole(common)->is_behind =
        body->active_tasks_count >= 0 && !modern_partitions_equal(&named, &member->assigned);
    modern_partitions_free(&named);
    return is_valid || modern_refuse(common, WIRE_ERROR_INVALID_REQUEST,
                                     "The member names a task that the topology does not have.");
}

/* ---- The member ---- */

static size_t growth(struct modern_heartbeat *common, const struct modern_member *member)
{
    const struct streams_member *own = member != NULL ? member->streams : NULL;
    size_t before = own != NULL ? own->bytes : 0;
    size_t after = streams_profile_bytes(own, whole(common)->body);
    return after > before ? after - before : 0;
}

static void note_shutdown(struct modern_heartbeat *common, struct modern_group *modern)
{
    if (whole(common)->body->shutdown_application && modern->streams->stopper.length < 0) {
        modern->streams->stopper = consumer_text_of(common->member_id);
    }
}

static void update(struct modern_heartbeat *common, struct modern_group *modern,
                   struct modern_member *member)
{
    int32_t standby_count = modern_settings_of(modern->group).standby_count;
    modern->is_outdated |= standby_count != modern->streams->standby_count;
    modern->streams->standby_count = standby_count;
    streams_member_update(modern, member, whole(common)->body);
    note_shutdown(common, modern);
}

static bool respond(struct modern_heartbeat *common, struct modern_group *modern,
                    const struct modern_member *member, bool has_new_tasks, bool sends_tasks)
{
    struct streams_heartbeat *heartbeat = whole(common);
    enum streams_status status = modern->streams->topology->status;
    if (has_new_tasks && member->streams->host.length >= 0) {
        streams_touch_endpoints(modern);
    }
    if (status == STREAMS_MISSING_SOURCE_TOPICS) { /* a client ends after two such intervals */
        common->interval_ms = modern_settings_of(modern->group).heartbeat_interval_ms;
    } else if (status == STREAMS_MISSING_INTERNAL_TOPICS &&
               common->interval_ms > MODERN_WAITING_INTERVAL_MS) {
        common->interval_ms = MODERN_WAITING_INTERVAL_MS;
    }
    heartbeat->response.member_epoch = member->epoch;
    heartbeat->response.heartbeat_interval_ms = common->interval_ms;
    return streams_respond(modern, member, sends_tasks || heartbeat->is_behind, heartbeat);
}

void streams_heartbeat(struct consumer_table *table, struct streams_heartbeat *heartbeat)
{
    static const struct modern_variant variant = {&streams_kind, prepare,       read_owned, growth,
                                                  update,        note_shutdown, respond};
    const struct streams_group_heartbeat_request *body = heartbeat->body;
    struct modern_heartbeat *common = &heartbeat->common;
    common->group_id = body->group_id;
    common->member_id = body->member_id;
    common->member_epoch = body->member_epoch;
    common->instance_id = body->instance_id;
    common->rack = body->rack_id;
    common->rebalance_timeout_ms = body->rebalance_timeout_ms;
    common->topic_count = body->topology_present ? 0 : -1;
    common->pattern = wire_string_from(NULL);
    common->assignor = wire_string_from(NULL);
    common->owned.topic_count = body->active_tasks_count >= 0 ? 0 : -1;
    common->brings_member_id = true;
    heartbeat->is_behind = false;
    create_topics_request_init(&heartbeat->creation);
    streams_group_heartbeat_response_init(&heartbeat->response);
    heartbeat->response.member_id = body->member_id;
    heartbeat->response.member_epoch = body->member_epoch;
    const char *flaw = find_flaw(body);
    if (flaw != NULL) {
        (void)modern_refuse(common, WIRE_ERROR_INVALID_REQUEST, flaw);
        common->done(common);
    } else {
        modern_heartbeat_as(table, common, &variant);
    }
}
