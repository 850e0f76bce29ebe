/* SPDX-License-Identifier: Apache-2.0
 *
 * streams_group.c -- the topology of a streams group, and what its members say about themselves.
 *
 * Locality: the shard of the partition.
 */
#include "base/assert.h"
#include "base/hash.h"
#include "base/memory.h"
#include "consumer/streams/streams_private.h"

enum {
    OFFSETS_MAX = 4096, /* of a member; they only guide the assignor */
    TEXT_HEAD_BYTES = 4,
};

/* ---- The group ---- */

void streams_set_topology(struct modern_group *modern, struct streams_topology *topology)
{
    require(modern->member_count == 0);
    struct streams_group *streams = modern->streams;
    if (streams == NULL) {
        streams = modern->streams = memory_allocate_zeroed(sizeof *streams);
        modern->steps = &streams_steps;
        streams->stopper.length = -1;
    } else {
        modern->bytes -= (size_t)streams->topology->value.length;
        streams_topology_free(streams->topology);
    }
    struct wire_string *names = memory_allocate((size_t)topology->topic_count * sizeof names[0]);
    for (int32_t i = 0; i < topology->topic_count; i++) {
        names[i] = topology->topics[i].name;
    }
    (void)modern_names_set(modern, &streams->names, names, topology->topic_count);
    memory_free(names);
    modern_job_drop(modern);
    modern->bytes += (size_t)topology->value.length;
    modern->is_outdated = true;
    streams->topology = topology;
    streams->is_configured = false;
    streams->validated_epoch = -1;
}

void streams_group_free(struct modern_group *modern)
{
    struct streams_group *streams = modern->streams;
    (void)modern_names_set(modern, &streams->names, NULL, 0);
    modern->bytes -= (size_t)streams->topology->value.length;
    streams_topology_free(streams->topology);
    consumer_text_free(&streams->stopper);
    memory_free(streams);
}

void streams_follow_topics(struct modern_group *modern, uint64_t hash)
{
    const struct modern_host *host = modern_host_of(modern);
    struct streams_group *streams = modern->streams;
    struct streams_topology *topology = streams->topology;
    if (streams->is_configured && hash == modern->metadata_hash) {
        return;
    }
    for (int32_t i = 0; i < topology->topic_count; i++) {
        struct modern_topic found;
        bool exists = host->topic_by_name(host->owner, topology->topics[i].name, &found);
        topology->topics[i].existing = exists ? found.partition_count : 0;
    }
    streams_configure(topology);
    streams->is_configured = true;
    streams->validated_epoch = topology->status == STREAMS_READY ? topology->record.epoch : -1;
    streams_touch_endpoints(modern);
}

/* Clients only compare this epoch, and the log does not keep it.  It begins with the clock, so that
 * a client does not take the first one of a new coordinator for the last one of the old. */
void streams_touch_endpoints(struct modern_group *modern)
{
    int32_t *epoch = &modern->streams->endpoints_epoch;
    int64_t last = *epoch != 0 ? *epoch : modern->group->table->wall_ms;
    *epoch = (int32_t)((uint64_t)last % INT32_MAX) + 1;
}

/* ---- Members ---- */

size_t streams_profile_bytes(const struct streams_member *member,
                             const struct streams_group_heartbeat_request *body)
{
    bool is_known = member != NULL && body->member_epoch != MODERN_EPOCH_JOIN;
    size_t bytes =
        wire_string_bytes(is_known ? consumer_text_view(&member->process_id) : body->process_id);
    if (body->user_endpoint_present || is_known) {
        bytes += wire_string_bytes(body->user_endpoint_present ? body->user_endpoint.host
                                                               : consumer_text_view(&member->host));
    }
    for (int32_t i = 0; i < body->client_tags_count; i++) {
        bytes += wire_string_bytes(body->client_tags[i].key) +
                 wire_string_bytes(body->client_tags[i].value) + (size_t)2 * TEXT_HEAD_BYTES;
    }
    for (int32_t i = 0; is_known && body->client_tags_count < 0 && i < 2 * member->tag_count; i++) {
        bytes += (size_t)member->tags[i].length + TEXT_HEAD_BYTES;
    }
    return bytes;
}

/* A joining client runs no task yet.  Its new process may hold the same tasks in other members, and
 * lacks the state of its standby tasks. */
static void move_to_process(struct modern_group *modern, struct modern_member *member,
                            struct wire_string id)
{
    consumer_text_set(&member->streams->process_id, id.data, id.length);
    member->streams->process = hash_bytes(id.data, (size_t)id.length);
    modern_member_hold(modern, member, (struct modern_partitions){0},
                       (struct modern_partitions){0});
    streams_drop_standbys(&member->target);
    modern_journal_note(modern, member, MODERN_RECORD_TARGET);
    modern->is_outdated = true;
}

static void set_endpoint(struct modern_group *modern, struct streams_member *own,
                         const struct streams_group_heartbeat_request *body)
{
    struct wire_string host =
        body->user_endpoint_present ? body->user_endpoint.host : wire_string_from(NULL);
    if (!wire_string_same(host, consumer_text_view(&own->host)) ||
        own->port != body->user_endpoint.port) {
        consumer_text_set(&own->host, host.data, host.length);
        own->port = body->user_endpoint.port;
        streams_touch_endpoints(modern);
    }
}

static void set_tags(struct streams_member *own,
                     const struct streams_group_heartbeat_request_key_value *tags, int32_t count)
{
    for (int32_t i = 0; i < 2 * own->tag_count; i++) {
        consumer_text_free(&own->tags[i]);
    }
    memory_free(own->tags);
    own->tag_count = count > 0 ? count : 0;
    own->tags = count > 0 ? memory_allocate((size_t)count * 2 * sizeof own->tags[0]) : NULL;
    for (size_t i = 0; i < (size_t)own->tag_count; i++) {
        own->tags[2 * i] = consumer_text_of(tags[i].key);
        own->tags[2 * i + 1] = consumer_text_of(tags[i].value);
    }
}

/* Leaves out the offsets of unknown subtopologies: a client reports every directory that it has. */
static void set_offsets(struct streams_offsets *offsets, const struct streams_topology *topology,
                        const struct streams_group_heartbeat_request_task_offset *given,
                        int32_t count)
{
    if (count < 0) {
        return;
    }
    count = count < OFFSETS_MAX ? count : OFFSETS_MAX;
    memory_free(offsets->items);
    *offsets =
        (struct streams_offsets){memory_allocate((size_t)count * sizeof offsets->items[0]), 0};
    for (int32_t i = 0; i < count; i++) {
        int32_t subtopology = streams_subtopology_find(topology, given[i].subtopology_id);
        if (subtopology >= 0) {
            offsets->items[offsets->count++] =
                (struct streams_offset){subtopology, given[i].partition, given[i].offset};
        }
    }
}

void streams_member_update(struct modern_group *modern, struct modern_member *member,
                           const struct streams_group_heartbeat_request *body)
{
    bool joins = body->member_epoch == MODERN_EPOCH_JOIN;
    bool is_new = member->streams == NULL;
    if (is_new) {
        member->streams = memory_allocate_zeroed(sizeof *member->streams);
        member->streams->host.length = -1;
    }
    struct streams_member *own = member->streams;
    if (joins || body->user_endpoint_present || body->client_tags_count >= 0) {
        size_t bytes = streams_profile_bytes(own, body);
        modern->bytes += bytes - own->bytes;
        own->bytes = bytes;
        modern_journal_note(modern, member, MODERN_RECORD_MEMBER);
    }
    if (joins) {
        struct wire_string process_id = wire_string_or_empty(body->process_id);
        own->topology_epoch = body->topology.epoch;
        if (is_new || !wire_string_same(process_id, consumer_text_view(&own->process_id))) {
            move_to_process(modern, member, process_id);
        }
    }
    if (joins || body->user_endpoint_present) {
        set_endpoint(modern, own, body);
    }
    if (joins || body->client_tags_count >= 0) {
        set_tags(own, body->client_tags, body->client_tags_count);
    }
    const struct streams_topology *topology = modern->streams->topology;
    set_offsets(&own->offsets, topology, body->task_offsets, body->task_offsets_count);
    set_offsets(&own->end_offsets, topology, body->task_end_offsets, body->task_end_offsets_count);
}

void streams_member_free(struct modern_group *modern, struct modern_member *member)
{
    struct streams_member *own = member->streams;
    if (own->host.length >= 0) {
        streams_touch_endpoints(modern);
    }
    if (modern->member_count == 0) {
        consumer_text_free(&modern->streams->stopper);
    }
    modern->bytes -= own->bytes;
    set_tags(own, NULL, 0);
    consumer_text_free(&own->process_id);
    consumer_text_free(&own->host);
    memory_free(own->offsets.items);
    memory_free(own->end_offsets.items);
    memory_free(own);
}
