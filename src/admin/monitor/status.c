/* SPDX-License-Identifier: Apache-2.0
 *
 * status.c -- shard reports put into JSON.
 */
#include "admin/monitor/status.h"

#include "admin/call/shard_report.h"
#include "admin/monitor/readiness.h"
#include "broker/config/config.h"
#include "broker/fitness/vote_watch.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

/* Returns null for a number that this broker does not know. */
static json_t *format_votes(const struct broker_report *report)
{
    bool is_known = report->has_told_votes && report->replicas_without_vote != VOTES_UNKNOWN;
    return is_known ? json_integer(report->replicas_without_vote) : json_null();
}

/* Returns the text as JSON.  A text that is not UTF-8 gets '?' for each byte that is not ASCII. */
static json_t *format_rack(const char *rack)
{
    char shown[CLUSTER_HOST_BYTES_MAX + 1];
    json_t *text = json_string(rack);
    if (text != NULL) {
        return text;
    }
    size_t length = 0;
    for (; rack[length] != 0 && length < CLUSTER_HOST_BYTES_MAX; length++) {
        shown[length] = (unsigned char)rack[length] < 0x80 ? rack[length] : '?';
    }
    return json_stringn(shown, length);
}

static void add_profile(json_t *row, const struct peer_profile *profile)
{
    int16_t level_max = profile->features[CLUSTER_FEATURE_FLOTILLA].level_max;
    bool is_ipv6 = strchr(profile->admin_host, ':') != NULL;
    json_object_set_new(row, "version",
                        profile->build[0] != 0 ? json_string(profile->build) : json_null());
    json_object_set_new(row, "level_max", level_max > 0 ? json_integer(level_max) : json_null());
    json_object_set_new(row, "admin",
                        profile->admin_port == 0
                            ? json_null()
                            : json_sprintf(is_ipv6 ? "[%s]:%u" : "%s:%u", profile->admin_host,
                                           profile->admin_port));
}

static json_t *format_broker(const struct broker_report *report)
{
    char kafka[CLUSTER_HOST_BYTES_MAX + 16];
    char peer[CLUSTER_HOST_BYTES_MAX + 16];
    snprintf(kafka, sizeof kafka, "%s:%u", report->broker.kafka_host, report->broker.kafka_port);
    snprintf(peer, sizeof peer, "%s:%u", report->broker.peer_host, report->broker.peer_port);
    return json_pack("{sI ss ss so sb sb sb sI sI so ss sI}", "id", (json_int_t)report->broker.id,
                     "kafka", kafka, "peer", peer, "rack", format_rack(report->broker.rack), "live",
                     report->is_live, "leaving", report->broker.is_leaving, "controller_voter",
                     report->is_voter, "replicas", (json_int_t)report->replica_count, "leaders",
                     (json_int_t)report->leader_count, "replicas_without_vote",
                     format_votes(report), "fitness", fitness_row(report->fitness)->word,
                     "transferable_leaders", (json_int_t)report->transferable_count);
}

/* Counts the replicas without a vote of this broker itself. */
static void take_own_votes(struct shard_report *report, uint32_t broker_id,
                           const struct readiness *readiness)
{
    for (size_t i = 0; i < report->broker_count; i++) {
        struct broker_report *row = &report->brokers[i];
        if (row->broker.id == broker_id) {
            row->has_told_votes = readiness->are_votes_known;
            row->replicas_without_vote = (int32_t)vote_census_without(&readiness->votes);
        }
    }
}

static void add_levels(json_t *document, const int16_t levels[CLUSTER_FEATURES])
{
    json_t *features = json_object();
    for (enum cluster_feature feature = 0; feature < CLUSTER_FEATURES; feature++) {
        json_object_set_new(features, cluster_feature_table[feature].name,
                            json_integer(levels[feature]));
    }
    json_object_set_new(document, "feature_level", json_integer(levels[CLUSTER_FEATURE_FLOTILLA]));
    json_object_set_new(document, "features", features);
}

char *status_cluster(struct broker *broker)
{
    struct readiness readiness;
    readiness_look(broker, &readiness);
    struct broker_shard *shard = broker_shard_at(broker, 0);
    struct shard_report *report = shard_report_ask(shard, REPORT_CLUSTER, SHARD_REPORT_WAIT_MS);
    if (report == NULL) {
        return NULL;
    }
    take_own_votes(report, shard->broker_id, &readiness);
    json_t *brokers = json_array();
    for (size_t i = 0; i < report->broker_count; i++) {
        json_t *row = format_broker(&report->brokers[i]);
        add_profile(row, &report->brokers[i].profile);
        json_array_append_new(brokers, row);
    }
    char cluster_id[UUID_TEXT_LENGTH + 1] = "";
    if (report->broker_count > 0) { /* the first registration brings the id */
        uuid_format(&report->cluster_id, cluster_id);
    }
    json_t *document = json_pack(
        "{ss ss sI sI so sI sI sI}", "cluster", shard->config->cluster_name, "cluster_id",
        cluster_id, "broker", (json_int_t)shard->broker_id, "controller",
        (json_int_t)report->controller_leader, "brokers", brokers, "topics",
        (json_int_t)report->topic_count, "partitions", (json_int_t)report->partition_count,
        "leaderless_partitions", (json_int_t)report->leaderless_partition_count);
    add_levels(document, report->feature_levels);
    shard_report_free(report);
    json_object_set_new(document, "waits_for",
                        readiness.is_ready ? json_null() : json_string(readiness.waits_for));
    char *text = json_dumps(document, JSON_COMPACT);
    json_decref(document);
    return text;
}

static json_t *format_member(const struct replica_member_view *member)
{
    return json_pack("{sI sb sb sI sI}", "broker", (json_int_t)member->node_id, "voter",
                     member->is_voter, "active", member->is_active, "match_index",
                     (json_int_t)member->match_index, "lag", (json_int_t)member->lag_indexes);
}

static json_t *format_group(const struct group_report *report)
{
    const struct replica_group_view *view = &report->view;
    json_t *members = json_array();
    for (uint32_t i = 0; i < view->member_count; i++) {
        json_array_append_new(members, format_member(&view->members[i]));
    }
    json_t *group = json_pack(
        "{sI ss ss sI sI sI sI sI sI sI}", "group", (json_int_t)view->raft_group_id, "kind",
        view->applier_name, "role", view->role, "leader", (json_int_t)view->leader, "term",
        (json_int_t)view->term, "first_index", (json_int_t)view->first_index, "last_index",
        (json_int_t)view->last_index, "saved_index", (json_int_t)view->saved_index, "commit_index",
        (json_int_t)view->commit_index, "applied_index", (json_int_t)view->applied_index);
    json_object_set_new(group, "start_offset", json_integer((json_int_t)view->log_start_offset));
    json_object_set_new(group, "high_watermark", json_integer((json_int_t)view->high_watermark));
    json_object_set_new(group, "end_offset", json_integer((json_int_t)view->log_end_offset));
    json_object_set_new(group, "bytes", json_integer((json_int_t)view->size_bytes));
    json_object_set_new(group, "members", members);
    if (report->topic[0] != 0) {
        json_object_set_new(group, "topic", json_string(report->topic));
        json_object_set_new(group, "partition", json_integer(report->partition));
    }
    return group;
}

char *status_raft(struct broker *broker)
{
    json_t *groups = json_array();
    bool answered = true;
    for (uint32_t i = 0; i < broker_shard_count(broker) && answered; i++) {
        struct shard_report *report =
            shard_report_ask(broker_shard_at(broker, i), REPORT_GROUPS, SHARD_REPORT_WAIT_MS);
        answered = report != NULL;
        for (size_t j = 0; answered && j < report->group_count; j++) {
            json_array_append_new(groups, format_group(&report->groups[j]));
        }
        shard_report_free(report);
    }
    json_t *document = json_pack(
        "{sI so}", "broker", (json_int_t)broker_shard_at(broker, 0)->broker_id, "groups", groups);
    char *text = answered ? json_dumps(document, JSON_COMPACT) : NULL;
    json_decref(document);
    return text;
}

bool status_is_healthy(struct broker *broker)
{
    bool answered = true;
    for (uint32_t i = 0; i < broker_shard_count(broker) && answered; i++) {
        struct shard_report *report =
            shard_report_ask(broker_shard_at(broker, i), 0, SHARD_REPORT_WAIT_MS);
        answered = report != NULL;
        shard_report_free(report);
    }
    return answered;
}
