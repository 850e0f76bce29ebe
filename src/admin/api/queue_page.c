/* SPDX-License-Identifier: Apache-2.0
 *
 * queue_page.c -- see queue_page.h.
 */
#include "admin/api/queue_page.h"

#include "admin/api/topic_client.h"
#include "admin/call/shard_query.h"
#include "base/memory.h"
#include "broker/coordinator/share_host.h"
#include "broker/state/broker_process.h"
#include "share/outcome.h"
#include "wire/describe_share_group_offsets.h"
#include "wire/list_groups.h"
#include "wire/share_group_describe.h"

#include <string.h>
#include <sys/param.h>
#include <time.h>

#define WAIT_MS 1000 /* of each step; the console takes four seconds for a late broker */
#define LIST_VERSION 5
#define DESCRIBE_VERSION 1
#define BROKER_QUEUES_MAX 200
#define ARENA_BYTES (64u << 20)

/* A broker, and the queues that it coordinates. */
struct coordinator_part {
    struct wire_string ids[BROKER_QUEUES_MAX];
    json_t *queues[BROKER_QUEUES_MAX]; /* borrowed from the document */
    int32_t count;
};

struct survey {
    const struct page_request *request;
    const char *name; /* of the only queue, or NULL */
    size_t broker_count;
    uint32_t *broker_ids;
    struct coordinator_part *parts;
    struct arena arena;
    json_t *queues;
    json_int_t omitted;
    bool is_complete;
};

/* ---- The brokers ---- */

struct broker_list {
    uint32_t *ids;
    size_t count; /* 0 while the cluster has no share groups */
};

static void list_brokers(struct broker_shard *shard, void *data)
{
    struct broker_list *list = data;
    list->ids = memory_allocate((cluster_broker_count(shard->metadata) + 1) * sizeof *list->ids);
    const struct cluster_broker *broker;
    size_t position = 0;
    while (share_host_check_feature(shard) == WIRE_ERROR_NONE &&
           (broker = cluster_broker_next(shard->metadata, &position)) != NULL) {
        list->ids[list->count++] = broker->id;
    }
}

static void free_broker_list(void *data)
{
    memory_free(((struct broker_list *)data)->ids);
    memory_free(data);
}

struct step {
    int16_t type;
    int16_t version;
    /* Returns false when this broker needs no request. */
    bool (*write)(struct coordinator_part *part, struct wire_writer *writer);
    bool (*read)(struct survey *survey, struct coordinator_part *part, struct wire_cursor *cursor);
};

/* ACLs bind only users, as on the other pages.  A broker that is down coordinates nothing. */
static void ask_brokers(struct survey *survey, const struct step *step)
{
    const struct page_request *request = survey->request;
    struct broker_call *calls = memory_allocate(survey->broker_count * sizeof *calls);
    size_t *parts = memory_allocate(survey->broker_count * sizeof *parts);
    size_t count = 0;
    for (size_t i = 0; i < survey->broker_count; i++) {
        struct wire_writer writer;
        wire_writer_init(&writer, 0);
        if (step->write(&survey->parts[i], &writer)) {
            parts[count] = i;
            calls[count++] = (struct broker_call){.broker_id = survey->broker_ids[i],
                                                  .type = step->type,
                                                  .version = step->version,
                                                  .body = wire_writer_take(&writer)};
        }
        wire_writer_free(&writer);
    }
    broker_calls_run(request->broker, request->sender.kind == SENDER_USER ? &request->client : NULL,
                     calls, count, WAIT_MS);
    for (size_t i = 0; i < count; i++) {
        struct arena arena;
        struct wire_cursor cursor;
        bool is_read = topic_client_read_call(&calls[i], &arena, &cursor) == WIRE_ERROR_NONE &&
                       step->read(survey, &survey->parts[parts[i]], &cursor);
        survey->is_complete &= is_read || calls[i].error == WIRE_ERROR_BROKER_NOT_AVAILABLE;
        arena_free(&arena);
        buf_release(calls[i].response);
    }
    memory_free(parts);
    memory_free(calls);
}

/* ---- ListGroups ---- */

static bool write_list(struct coordinator_part *part, struct wire_writer *writer)
{
    (void)part;
    struct wire_string type = wire_string_from("share");
    const struct list_groups_request request = {
        .types_filter = &type, .types_filter_count = 1, .wants_exact_ids = true};
    list_groups_request_encode(&request, LIST_VERSION, writer);
    return true;
}

static bool read_list(struct survey *survey, struct coordinator_part *part,
                      struct wire_cursor *cursor)
{
    struct list_groups_response response;
    if (!list_groups_response_decode(&response, LIST_VERSION, cursor)) {
        return false;
    }
    for (int32_t i = 0; i < response.groups_count; i++) {
        struct wire_string id = response.groups[i].group_id;
        json_t *name = page_text(id);
        bool is_wanted = survey->name == NULL || strcmp(survey->name, json_string_value(name)) == 0;
        char *copy = is_wanted && part->count < BROKER_QUEUES_MAX
                         ? arena_allocate(&survey->arena, (size_t)id.length + 1)
                         : NULL;
        if (copy != NULL) {
            part->ids[part->count] =
                (struct wire_string){memcpy(copy, id.data, (size_t)id.length), id.length};
            part->queues[part->count] = json_pack(
                "{sO so sn sn sn sn sn sn sn sn sn sn sn sn sn sn sn sn}", "name", name, "state",
                page_text(response.groups[i].group_state), "members", "lag", "in_flight",
                "retrying", "dead_letters_waiting", "oldest_seconds", "waiting", "accepted",
                "dead_letters", "dropped", "dropped_by_attempts", "dropped_by_retention",
                "dropped_by_compaction", "obstacle", "parked", "grace_seconds");
            json_array_append_new(survey->queues, part->queues[part->count++]);
        }
        survey->omitted += is_wanted && copy == NULL;
        json_decref(name);
    }
    return response.error_code == WIRE_ERROR_NONE;
}

/* ---- ShareGroupDescribe ---- */

static bool write_members(struct coordinator_part *part, struct wire_writer *writer)
{
    share_group_describe_request_encode(
        &(struct share_group_describe_request){.group_ids = part->ids,
                                               .group_ids_count = part->count},
        DESCRIBE_VERSION, writer);
    return part->count > 0;
}

static json_t *list_members(const struct share_group_describe_response_described_group *group)
{
    json_t *members = json_array();
    for (int32_t i = 0; i < group->members_count; i++) {
        const struct share_group_describe_response_member *member = &group->members[i];
        json_array_append_new(members, json_pack("{so so so}", "id", page_text(member->member_id),
                                                 "client_id", page_text(member->client_id), "host",
                                                 page_text(member->client_host)));
    }
    return members;
}

static void forget_queue(struct survey *survey, const json_t *queue)
{
    for (size_t i = 0; i < json_array_size(survey->queues); i++) {
        if (json_array_get(survey->queues, i) == queue) {
            json_array_remove(survey->queues, i);
            return;
        }
    }
}

/* ListGroups names all groups to a user who may describe the cluster, but the pages do not. */
static bool read_members(struct survey *survey, struct coordinator_part *part,
                         struct wire_cursor *cursor)
{
    struct share_group_describe_response response;
    if (!share_group_describe_response_decode(&response, DESCRIBE_VERSION, cursor) ||
        response.groups_count != part->count) {
        return false;
    }
    part->count = 0;
    for (int32_t i = 0; i < response.groups_count; i++) {
        if (response.groups[i].error_code == WIRE_ERROR_GROUP_AUTHORIZATION_FAILED) {
            forget_queue(survey, part->queues[i]);
            continue;
        }
        part->ids[part->count] = part->ids[i];
        part->queues[part->count++] = part->queues[i];
        if (response.groups[i].error_code == WIRE_ERROR_NONE) {
            json_object_set_new(part->queues[i], "members",
                                json_integer(response.groups[i].members_count));
        }
        if (survey->name != NULL) {
            json_object_set_new(part->queues[i], "workers", list_members(&response.groups[i]));
        }
    }
    return true;
}

/* ---- DescribeShareGroupOffsets ---- */

static bool write_offsets(struct coordinator_part *part, struct wire_writer *writer)
{
    struct describe_share_group_offsets_request_group groups[BROKER_QUEUES_MAX];
    for (int32_t i = 0; i < part->count; i++) {
        groups[i] = (struct describe_share_group_offsets_request_group){part->ids[i], NULL, -1};
    }
    describe_share_group_offsets_request_encode(
        &(struct describe_share_group_offsets_request){
            .groups = groups, .groups_count = part->count, .with_progress = true},
        DESCRIBE_VERSION, writer);
    return part->count > 0;
}

enum total { SUM, LARGEST, SMALLEST };

/* Gives the partition its figure, and adds it to the queue's. */
static void add_figure(json_t *queue, json_t *partition, const char *name, int64_t number,
                       enum total total)
{
    const json_t *known = json_object_get(queue, name);
    json_int_t before = json_integer_value(known);
    json_object_set_new(partition, name, page_number(number));
    if (number >= 0) {
        json_object_set_new(queue, name,
                            json_integer(!json_is_integer(known) ? number
                                         : total == SUM          ? before + number
                                         : total == LARGEST      ? MAX(before, number)
                                                                 : MIN(before, number)));
    }
}

static json_t *add_partition(json_t *queue, struct wire_string topic,
                             const struct describe_share_group_offsets_response_partition *from)
{
    int64_t oldest_ms = from->oldest_timestamp_ms;
    json_t *partition =
        json_pack("{so si so}", "topic", page_text(topic), "partition", from->partition_index,
                  "start_offset", page_number(from->start_offset));
    add_figure(queue, partition, "lag", from->lag, SUM);
    add_figure(queue, partition, "in_flight", from->acquired, SUM);
    add_figure(queue, partition, "retrying", from->retrying, SUM);
    add_figure(queue, partition, "dead_letters_waiting", from->archiving, SUM);
    add_figure(queue, partition, "oldest_seconds",
               oldest_ms >= 0 ? MAX(time(NULL) - oldest_ms / 1000, 0) : -1, LARGEST);
    add_figure(queue, partition, "waiting", from->acquired >= 0 ? from->lag - from->acquired : -1,
               SUM);
    add_figure(queue, partition, "parked", from->parked, SUM);
    add_figure(queue, partition, "grace_seconds",
               from->grace_left_ms >= 0 ? from->grace_left_ms / 1000 : -1, SMALLEST);
    add_figure(queue, partition, "accepted", from->accepted, SUM);
    add_figure(queue, partition, "dead_letters", from->dead_letters, SUM);
    add_figure(queue, partition, "dropped",
               from->dropped_by_attempts + from->dropped_by_retention + from->dropped_by_compaction,
               SUM);
    add_figure(queue, partition, "dropped_by_attempts", from->dropped_by_attempts, SUM);
    add_figure(queue, partition, "dropped_by_retention", from->dropped_by_retention, SUM);
    add_figure(queue, partition, "dropped_by_compaction", from->dropped_by_compaction, SUM);
    json_object_set_new(partition, "obstacle", json_null());
    if (from->obstacle != SHARE_OBSTACLE_NONE) {
        json_t *text = json_string(share_obstacle_text(from->obstacle));
        json_object_set(partition, "obstacle", text);
        json_object_set_new(queue, "obstacle", text);
    }
    return partition;
}

static bool read_offsets(struct survey *survey, struct coordinator_part *part,
                         struct wire_cursor *cursor)
{
    struct describe_share_group_offsets_response response;
    if (!describe_share_group_offsets_response_decode(&response, DESCRIBE_VERSION, cursor) ||
        response.groups_count != part->count) {
        return false;
    }
    for (int32_t i = 0; i < part->count; i++) {
        json_t *partitions = json_array();
        survey->is_complete &= response.groups[i].error_code == WIRE_ERROR_NONE;
        for (int32_t j = 0; j < response.groups[i].topics_count; j++) {
            const struct describe_share_group_offsets_response_topic *topic =
                &response.groups[i].topics[j];
            for (int32_t k = 0; k < topic->partitions_count; k++) {
                survey->is_complete &= topic->partitions[k].error_code == WIRE_ERROR_NONE;
                json_array_append_new(partitions, add_partition(part->queues[i], topic->topic_name,
                                                                &topic->partitions[k]));
            }
        }
        if (survey->name != NULL) {
            json_object_set(part->queues[i], "partitions", partitions);
        }
        json_decref(partitions);
    }
    return true;
}

/* ---- The page ---- */

struct page queue_page_serve(const struct page_request *request)
{
    static const struct step steps[] = {
        {LIST_GROUPS_TYPE, LIST_VERSION, write_list, read_list},
        {SHARE_GROUP_DESCRIBE_TYPE, DESCRIBE_VERSION, write_members, read_members},
        {DESCRIBE_SHARE_GROUP_OFFSETS_TYPE, DESCRIBE_VERSION, write_offsets, read_offsets},
    };
    if (request->broker->is_stopping) {
        return page_of_error(MHD_HTTP_SERVICE_UNAVAILABLE, "The broker is stopping.");
    }
    struct broker_list *brokers = memory_allocate_zeroed(sizeof *brokers);
    if (!shard_query(broker_shard_at(request->broker, 0),
                     (struct shard_query){list_brokers, free_broker_list, brokers}, WAIT_MS)) {
        return page_of_error(MHD_HTTP_SERVICE_UNAVAILABLE, "A shard does not answer.");
    }
    struct survey survey = {.request = request,
                            .name = page_parameter(request, "name"),
                            .broker_count = brokers->count,
                            .broker_ids = brokers->ids,
                            .parts =
                                memory_allocate_zeroed((brokers->count + 1) * sizeof *survey.parts),
                            .queues = json_array(),
                            .is_complete = true};
    arena_init(&survey.arena, ARENA_BYTES);
    for (size_t i = 0; brokers->count > 0 && i < sizeof steps / sizeof steps[0]; i++) {
        ask_brokers(&survey, &steps[i]);
    }
    arena_free(&survey.arena);
    memory_free(survey.parts);
    free_broker_list(brokers);
    if (survey.name != NULL && survey.is_complete && json_array_size(survey.queues) == 0) {
        json_decref(survey.queues);
        return page_of_error(MHD_HTTP_NOT_FOUND, "There is no such queue.");
    }
    return page_of_json(MHD_HTTP_OK,
                        json_pack("{so sI sb}", "queues", survey.queues, "omitted_queues",
                                  survey.omitted, "complete", survey.is_complete));
}
