/* SPDX-License-Identifier: Apache-2.0
 *
 * view_layout.c -- see view_layout.h.
 */
#include "admin/view/view_layout.h"

#include "admin/call/shard_query.h"
#include "admin/call/shard_report.h"
#include "base/array.h"
#include "base/assert.h"
#include "broker/api/topic/partition_status.h"
#include "broker/controller/controller.h"
#include "broker/controller/own_profile.h"
#include "broker/fitness/vote_watch.h"
#include "broker/peer/live_brokers.h"
#include "broker/peer/peer_link.h"
#include "broker/peer/peer_profile.h"
#include "broker/route/leader_table.h"
#include "cluster/racks.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const char *keep(struct cluster_view *view, const char *text)
{
    return view_text(&view->arena, wire_string_from(text));
}

static const char *keep_address(struct cluster_view *view, const char *host, uint16_t port)
{
    char address[CLUSTER_HOST_BYTES_MAX + 16];
    snprintf(address, sizeof address, strchr(host, ':') != NULL ? "[%s]:%u" : "%s:%u", host, port);
    return keep(view, address);
}

static void lay_profile(struct cluster_view *view, struct view_broker *broker,
                        const struct peer_profile *profile)
{
    broker->version = keep(view, profile->build);
    broker->admin = profile->admin_port != 0
                        ? keep_address(view, profile->admin_host, profile->admin_port)
                        : NULL;
    broker->is_sole_controller = profile->is_sole_controller;
    broker->report_version =
        peer_profile_highest(profile, SURVEY_BROKER_TYPE, SURVEY_BROKER_VERSION_MAX);
}

static void lay_broker(struct broker_shard *shard, struct cluster_view *view,
                       const struct cluster_broker *known)
{
    struct view_broker *broker = &view->brokers[view->broker_count++];
    *broker = (struct view_broker){
        .id = known->id,
        .address = keep_address(view, known->kafka_host, known->kafka_port),
        .rack = keep(view, known->rack),
        .is_live = broker_is_running(shard, known->id),
        .fitness = broker_fitness(shard, known->id),
        .is_leaving = known->is_leaving,
        .is_starting = broker_reported_fitness(shard, known->id) == FITNESS_STARTING,
        .replicas = (int64_t)cluster_broker_replica_count(shard->metadata, known->id),
    };
    if (broker->is_live && broker->fitness == FITNESS_DOWN) {
        broker->fitness = FITNESS_BROKEN_LINK;
    }
    if (known->id == shard->broker_id) {
        struct peer_profile own;
        peer_profile_own(shard, &own);
        lay_profile(view, broker, &own);
        broker->replicas_without_vote = vote_watch_without(shard);
        return;
    }
    const struct peer_profile *profile = peer_link_profile(shard->links, known->id);
    if (profile != NULL) {
        lay_profile(view, broker, profile);
    }
    int32_t without = 0;
    broker->replicas_without_vote =
        peer_link_votes(shard->links, known->id, &without) ? without : UNKNOWN;
}

/* Shows the partition as Metadata shows it to clients.  As in Kafka, a replica that a move adds is
 * not missed. */
static void lay_partition(const struct broker_shard *shard, struct cluster_view *view,
                          const struct cluster_partition *known, struct view_partition *partition,
                          uint32_t spreadable, int64_t in_sync_min)
{
    struct partition_status reported;
    bool fits = partition_status_get(shard, known, &view->arena, &reported);
    ensure(fits);
    partition->raft_group_id = known->raft_group_id;
    partition->leader = reported.leader > 0 ? (uint32_t)reported.leader : 0;
    partition->replica_count = known->replica_count;
    partition->replicas = view_allocate(view, known->replica_count, sizeof *partition->replicas);
    uint32_t voters[CLUSTER_REPLICAS_MAX];
    uint32_t voter_count = 0;
    int32_t next = 0; /* the replicas in sync have the order of all replicas */
    for (uint32_t i = 0; i < known->replica_count; i++) {
        bool is_in_sync =
            next < reported.in_sync_count && reported.in_sync[next] == reported.replicas[i];
        partition->replicas[i] =
            (struct view_replica){known->replicas[i], is_in_sync, NULL, known->states[i]};
        next += is_in_sync;
        voters[voter_count] = known->replicas[i];
        voter_count += known->states[i] == CLUSTER_REPLICA_SETTLED ||
                       known->states[i] == CLUSTER_REPLICA_REMOVING;
    }
    partition->is_moving = cluster_partition_is_moving(known);
    partition->needs_one_rack = (spreadable >> voter_count & 1) != 0 &&
                                cluster_vital_rack(shard->metadata, voters, voter_count) != NULL;
    view->needing_one_rack += partition->needs_one_rack;
    partition->is_under_replicated =
        partition->leader != 0 && reported.in_sync_count < (int32_t)voter_count;
    partition->in_sync_min = cluster_partition_in_sync_min(known, (uint32_t)in_sync_min);
    partition->is_under_min_isr = partition->is_under_replicated &&
                                  reported.in_sync_count < (int32_t)partition->in_sync_min &&
                                  partition->in_sync_min > voter_count / 2 + 1;
    view->under_min_isr += partition->is_under_min_isr;
}

static const char *override_text(struct cluster_view *view, const struct topic_config *config,
                                 const char *name)
{
    const char *value = topic_config_override(config, name);
    return value != NULL ? view_text(&view->arena, wire_string_from(value)) : NULL;
}

static uint32_t fewest_replicas(const struct cluster_topic *topic)
{
    uint32_t fewest = CLUSTER_REPLICAS_MAX;
    for (uint32_t i = 0; i < topic->partition_count; i++) {
        uint32_t count = cluster_partition_replication_factor(&topic->partitions[i]);
        fewest = count < fewest ? count : fewest;
    }
    return fewest;
}

static void lay_topic(const struct broker_shard *shard, struct cluster_view *view,
                      const struct cluster_topic *known, uint32_t spreadable)
{
    const struct topic_config *config = &known->config;
    const char *target = override_text(view, config, "delay.target");
    struct view_topic *topic = &view->topics[view->topic_count++];
    *topic = (struct view_topic){
        .name = keep(view, known->name),
        .is_internal = known->is_internal,
        .replication_factor = cluster_partition_replication_factor(&known->partitions[0]),
        .fewest_replicas = fewest_replicas(known),
        .insync_replicas_min =
            strtoll(effective_config_text(shard, config, "min.insync.replicas"), NULL, 10),
        .retention_ms = strtoll(effective_config_text(shard, config, "retention.ms"), NULL, 10),
        .retention_bytes =
            strtoll(effective_config_text(shard, config, "retention.bytes"), NULL, 10),
        .cleanup_policy = keep(view, effective_config_text(shard, config, "cleanup.policy")),
        .mirror = {.source = override_text(view, config, "mirror.source"),
                   .error = override_text(view, config, "mirror.error")},
        .delay.target = target != NULL && target[0] != 0 ? target : NULL,
        .partitions = view_allocate(view, known->partition_count, sizeof *topic->partitions),
        .partition_count = known->partition_count,
    };
    for (uint32_t i = 0; i < known->partition_count; i++) {
        lay_partition(shard, view, &known->partitions[i], &topic->partitions[i], spreadable,
                      topic->is_internal ? 0 : topic->insync_replicas_min);
    }
}

static void lay_controller_group(const struct broker_shard *shard, struct cluster_view *view,
                                 uint32_t spreadable)
{
    const struct replica_group *group =
        replica_group_find(shard->replicas, CLUSTER_CONTROLLER_GROUP_ID);
    const struct leader_in_sync in_sync =
        leader_table_in_sync(shard->leaders, CLUSTER_CONTROLLER_GROUP_ID);
    struct replica_group_view members = {0};
    struct view_partition *laid = &view->controller_group;
    uint32_t voters[RAFT_MEMBERS_MAX] = {0};
    if (group != NULL) {
        replica_group_view(group, &members);
    }
    laid->leader = view->controller;
    laid->replicas = view_allocate(view, members.member_count, sizeof *laid->replicas);
    for (uint32_t i = 0; i < members.member_count && members.members[i].is_voter; i++) {
        voters[i] = members.members[i].node_id;
        laid->replicas[laid->replica_count++] = (struct view_replica){
            .broker_id = voters[i],
            .is_in_sync = array_has_id(in_sync.broker_ids, in_sync.count, voters[i])};
    }
    const char *rack =
        spreadable != 0 ? cluster_vital_rack(shard->metadata, voters, laid->replica_count) : NULL;
    view->controller_rack = rack != NULL ? keep(view, rack) : NULL;
}

void view_layout_fill(struct broker_shard *shard, void *data)
{
    struct cluster_view *view = data;
    const struct cluster_metadata *metadata = shard->metadata;
    view->time_ms = io_wall_ms(shard->loop);
    view->cluster = keep(view, shard->config->cluster_name);
    view->own_id = shard->broker_id;
    view->controller = controller_leader(shard);
    view->has_metadata = shard->metadata_is_loaded;
    view->feature_level = cluster_feature_level(metadata, CLUSTER_FEATURE_FLOTILLA);
    view->feature_level_max = CLUSTER_LEVEL_NEWEST;
    view->brokers = view_allocate(view, cluster_broker_count(metadata), sizeof *view->brokers);
    view->topics = view_allocate(view, cluster_topic_count(metadata), sizeof *view->topics);
    if (!view->has_metadata) {
        return;
    }
    size_t position = 0;
    const struct cluster_broker *broker = NULL;
    const char *leader_rack = shard->config->preferred_leader_rack;
    view->lacks_leader_rack = leader_rack[0] != '\0';
    while ((broker = cluster_broker_next(metadata, &position)) != NULL) {
        lay_broker(shard, view, broker);
        view->lacks_leader_rack = view->lacks_leader_rack && strcmp(broker->rack, leader_rack) != 0;
    }
    uint32_t spreadable = 0; /* bit n: the racks can hold n voters so that any one may fail */
    for (uint32_t count = 3; count <= CLUSTER_REPLICAS_MAX; count++) {
        spreadable |= (uint32_t)cluster_racks_can_spread(metadata, count) << count;
    }
    lay_controller_group(shard, view, spreadable);
    position = 0;
    const struct cluster_topic *topic = NULL;
    while ((topic = cluster_topic_next(metadata, &position)) != NULL) {
        lay_topic(shard, view, topic, spreadable);
    }
}

static void discard(void *view)
{
    view_free(view);
}

struct cluster_view *view_layout(struct broker *broker)
{
    struct cluster_view *view = view_new();
    if (!shard_query(broker_shard_at(broker, 0),
                     (struct shard_query){view_layout_fill, discard, view}, SHARD_REPORT_WAIT_MS)) {
        return NULL;
    }
    view_index(view);
    return view;
}
