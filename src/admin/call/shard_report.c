/* SPDX-License-Identifier: Apache-2.0
 *
 * shard_report.c -- asks a shard for a report, which the shard fills in a turn of its loop.
 */
#include "admin/call/shard_report.h"

#include "admin/call/shard_query.h"
#include "base/assert.h"
#include "base/memory.h"
#include "broker/controller/advertised_controller.h"
#include "broker/controller/controller.h"
#include "broker/controller/own_profile.h"
#include "broker/fitness/vote_watch.h"
#include "broker/peer/live_brokers.h"
#include "broker/peer/peer_link.h"
#include "broker/route/leader_table.h"

#include <string.h>

void shard_report_free(struct shard_report *report)
{
    if (report != NULL) {
        memory_free(report->groups);
        memory_free(report->brokers);
        memory_free(report);
    }
}

static void copy_group(const struct broker_shard *shard, const struct replica_group *group,
                       struct group_report *entry)
{
    const struct cluster_topic *topic;
    replica_group_view(group, &entry->view);
    if (cluster_group_find(shard->metadata, entry->view.raft_group_id, &topic, &entry->partition)) {
        memcpy(entry->topic, topic->name, topic->name_length);
    }
}

static void copy_groups(struct broker_shard *shard, struct shard_report *report)
{
    struct replica_group *(*const nexts[])(struct replica_manager *, size_t *) = {
        replica_group_next, replica_group_next_failed};
    size_t count = 0;
    for (size_t i = 0; i < sizeof nexts / sizeof nexts[0]; i++) {
        size_t position = 0;
        while (nexts[i](shard->replicas, &position) != NULL) {
            count++;
        }
    }
    report->groups = memory_allocate_zeroed(count * sizeof *report->groups);
    for (size_t i = 0; i < sizeof nexts / sizeof nexts[0]; i++) {
        size_t position = 0;
        struct replica_group *group;
        while ((group = nexts[i](shard->replicas, &position)) != NULL) {
            ensure(report->group_count < count);
            copy_group(shard, group, &report->groups[report->group_count++]);
        }
    }
}

static bool votes_for_controllers(struct broker_shard *shard, uint32_t broker_id)
{
    struct replica_group_view view;
    const struct replica_group *group =
        replica_group_find(shard->replicas, CLUSTER_CONTROLLER_GROUP_ID);
    if (group == NULL) {
        return false;
    }
    replica_group_view(group, &view);
    for (uint32_t i = 0; i < view.member_count; i++) {
        if (view.members[i].node_id == broker_id) {
            return view.members[i].is_voter;
        }
    }
    return false;
}

static void copy_brokers(struct broker_shard *shard, struct shard_report *report)
{
    size_t count = cluster_broker_count(shard->metadata);
    report->brokers = memory_allocate_zeroed(count * sizeof *report->brokers);
    size_t position = 0;
    const struct cluster_broker *broker;
    while ((broker = cluster_broker_next(shard->metadata, &position)) != NULL) {
        ensure(report->broker_count < count);
        struct broker_report *entry = &report->brokers[report->broker_count++];
        entry->broker = *broker;
        entry->is_live = broker_is_live(shard, broker->id);
        entry->fitness = broker_fitness(shard, broker->id);
        entry->replica_count = cluster_broker_replica_count(shard->metadata, broker->id);
        entry->is_voter = votes_for_controllers(shard, broker->id);
        entry->has_told_votes =
            peer_link_votes(shard->links, broker->id, &entry->replicas_without_vote);
        const struct peer_profile *profile = peer_link_profile(shard->links, broker->id);
        if (broker->id == shard->broker_id) {
            peer_profile_own(shard, &entry->profile);
        } else if (profile != NULL) {
            entry->profile = *profile;
        }
    }
}

static void count_leader(struct shard_report *report, uint32_t leader, bool is_transferable)
{
    for (size_t i = 0; i < report->broker_count; i++) {
        report->brokers[i].leader_count += report->brokers[i].broker.id == leader ? 1 : 0;
        report->brokers[i].transferable_count +=
            report->brokers[i].broker.id == leader && is_transferable;
    }
}

static void count_partitions(struct broker_shard *shard, struct shard_report *report)
{
    size_t position = 0;
    const struct cluster_topic *topic;
    while ((topic = cluster_topic_next(shard->metadata, &position)) != NULL) {
        report->topic_count++;
        report->partition_count += topic->partition_count;
        for (uint32_t i = 0; i < topic->partition_count; i++) {
            uint32_t leader = 0;
            uint64_t term;
            bool known = leader_table_get(shard->leaders, topic->partitions[i].raft_group_id,
                                          &leader, &term);
            report->leaderless_partition_count += !known || leader == 0;
            count_leader(report, leader,
                         topic->partitions[i].replica_count > 1 &&
                             broker_is_running(shard, leader));
        }
    }
}

static void fill(struct broker_shard *shard, void *data)
{
    struct shard_report *report = data;
    report->metadata_is_loaded = shard->metadata_is_loaded;
    report->controller_leader = controller_leader(shard);
    if ((report->parts & REPORT_GROUPS) != 0) {
        copy_groups(shard, report);
    }
    if ((report->parts & REPORT_VOTES) != 0) {
        (void)vote_watch_count(shard, &report->votes);
    }
    if ((report->parts & REPORT_CLUSTER) != 0) {
        report->cluster_id = advertised_cluster_id(shard);
        for (enum cluster_feature feature = 0; feature < CLUSTER_FEATURES; feature++) {
            report->feature_levels[feature] = cluster_feature_level(shard->metadata, feature);
        }
        copy_brokers(shard, report);
        count_partitions(shard, report);
    }
}

static void discard(void *report)
{
    shard_report_free(report);
}

struct shard_report *shard_report_ask(struct broker_shard *shard, unsigned int parts,
                                      uint32_t wait_ms)
{
    struct shard_report *report = memory_allocate_zeroed(sizeof *report);
    report->parts = parts;
    return shard_query(shard, (struct shard_query){fill, discard, report}, wait_ms) ? report : NULL;
}
