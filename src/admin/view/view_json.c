/* SPDX-License-Identifier: Apache-2.0
 *
 * view_json.c -- see view_json.h.
 */
#include "admin/view/view_json.h"

#include "admin/view/health.h"
#include "admin/view/may_stop.h"
#include "admin/view/ranked.h"
#include "base/assert.h"
#include "base/memory.h"
#include "cluster/cluster.h"

#include <stdio.h>
#include <string.h>

#define HISTORY_GROUPS_MAX 100

static const char *const rate_names[FLOWS] = {"records_in_per_second", "bytes_in_per_second",
                                              "bytes_out_per_second"};

/* The making of one document. */
struct writing {
    const struct filtered_view *filtered;
    const struct cluster_view *view;
    const struct history *history;
    const char *name;
    json_t *document;
};

/* ---- Values ---- */

static json_t *number(int64_t value)
{
    return value >= 0 ? json_integer(value) : json_null();
}

/* Rounds to thousandths.  Whole numbers get no point. */
static json_t *fraction(double value)
{
    if (value < 0 || value > 9e15) {
        return json_null();
    }
    int64_t thousandths = (int64_t)(value * 1e3 + 0.5);
    return thousandths % 1000 == 0 ? json_integer(thousandths / 1000)
                                   : json_real((double)thousandths / 1e3);
}

/* Both take over the value, and return it borrowed. */
static json_t *set(json_t *object, const char *key, json_t *value)
{
    int result = json_object_set_new_nocheck(object, key, value);
    ensure(result == 0);
    return value;
}

static json_t *append(json_t *array, json_t *value)
{
    int result = json_array_append_new(array, value);
    ensure(result == 0);
    return value;
}

static void set_rates(const struct writing *writing, json_t *row, const struct traffic *traffic)
{
    for (enum flow flow = 0; flow < FLOWS; flow++) {
        set(row, rate_names[flow], fraction(view_rate(writing->view, traffic, flow)));
    }
}

static void set_lag(json_t *row, const struct lag *lag)
{
    set(row, "lag", number(lag->records));
    set(row, "lag_seconds", fraction((double)lag_age_ms(lag) / 1e3));
}

/* For the row of a topic or partition in a group. */
static void set_unread(json_t *row, const struct lag *lag)
{
    set_lag(row, lag);
    set(row, "uncommitted_records", number(lag->uncommitted_records));
}

static json_t *named(const char *name)
{
    return json_pack("{ss}", "name", name);
}

static void set_history(const struct writing *writing, const double values[HISTORY_SAMPLES])
{
    json_t *samples = set(writing->document, "history", json_array());
    for (size_t i = 0; i < history_count(writing->history); i++) {
        append(samples, json_pack("[oo]", number(history_time_ms(writing->history, i)),
                                  fraction(values[i])));
    }
}

/* ---- The cluster ---- */

static json_t *begin_document(const struct cluster_view *view)
{
    json_t *document = json_object();
    set(document, "time_ms", number(view->time_ms));
    set(document, "refresh_ms", number(view_refresh_ms(view)));
    set(document, "cluster", json_string(view->cluster));
    set(document, "broker", number(view->own_id));
    set(document, "controller", number(view->controller));
    set(document, "complete", json_boolean(view_is_complete(view)));
    json_t *missing = set(document, "missing", json_array());
    for (size_t i = 0; i < view->broker_count; i++) {
        const char *reason = view_gap(&view->brokers[i]);
        if (reason != NULL) {
            append(missing,
                   json_pack("{so ss}", "broker", number(view->brokers[i].id), "reason", reason));
        }
    }
    return document;
}

static json_t *newest_backup(const struct cluster_view *view)
{
    for (size_t i = 0; i < view->broker_count; i++) {
        const struct survey_broker_response *report = &view->brokers[i].report;
        if (view->brokers[i].report_state == REPORT_GIVEN && report->backup_name.length > 0) {
            return json_pack("{ss% sI sI}", "id", report->backup_name.data,
                             (size_t)report->backup_name.length, "time_ms",
                             (json_int_t)report->backup_ms, "bytes",
                             (json_int_t)report->backup_bytes);
        }
    }
    return json_null();
}

static void write_health(const struct writing *writing)
{
    const struct cluster_view *view = writing->view;
    json_t *document = writing->document;
    set(document, "brokers_live", number(view->brokers_live));
    set(document, "brokers_expected", number((int64_t)view->broker_count));
    set(document, "topics", number((int64_t)view->topic_count));
    set(document, "partitions", number((int64_t)view->partitions.count));
    set(document, "leaderless_partitions", number(view->leaderless));
    set(document, "under_replicated_partitions", number(view->under_replicated));
    set(document, "backup", newest_backup(view));
    health_judge(writing->filtered, document);
}

static json_t *if_reported(const struct view_broker *broker, int64_t value)
{
    return number(broker->report_state == REPORT_GIVEN ? value : UNKNOWN);
}

static void write_brokers(const struct writing *writing)
{
    set_rates(writing, writing->document, &writing->view->traffic);
    json_t *rows = set(writing->document, "brokers", json_array());
    for (size_t i = 0; i < writing->view->broker_count; i++) {
        const struct view_broker *broker = &writing->view->brokers[i];
        json_t *row = append(rows, json_object());
        set(row, "id", number(broker->id));
        set(row, "kafka", json_string(broker->address));
        set(row, "rack", json_string(broker->rack));
        set(row, "live", json_boolean(broker->is_live));
        set(row, "leaving", json_boolean(broker->is_leaving));
        set(row, "fitness", json_string(fitness_row(broker->fitness)->word));
        set(row, "version", json_pack("s?", broker->version));
        set(row, "admin", json_pack("s?", broker->admin));
        set(row, "started_ms", if_reported(broker, broker->report.started_ms));
        set(row, "replicas", number(broker->replicas));
        set(row, "leaders", number(broker->leaders));
        set(row, "bytes", if_reported(broker, broker->size_bytes));
        set(row, "disk_free_bytes", if_reported(broker, broker->report.disk_free_bytes));
        set(row, "disk_total_bytes", if_reported(broker, broker->report.disk_total_bytes));
        set(row, "connections", if_reported(broker, broker->connections));
        set_rates(writing, row, &broker->traffic);
    }
}

static void write_may_stop(const struct writing *writing)
{
    may_stop_judge(writing->view, writing->document);
}

static void write_move(json_t *row, const struct view_partition *partition)
{
    int64_t size_bytes = partition->reported != NULL ? partition->reported->size_bytes : UNKNOWN;
    int64_t bytes = 0;
    int64_t copied_bytes = 0;
    set(row, "topic", json_string(partition->topic->name));
    set(row, "partition", number(view_partition_number(partition)));
    json_t *adding = set(row, "adding", json_array());
    json_t *removing = set(row, "removing", json_array());
    for (uint32_t i = 0; i < partition->replica_count; i++) {
        const struct view_replica *replica = &partition->replicas[i];
        if (replica->state == CLUSTER_REPLICA_ADDING) {
            append(adding, number(replica->broker_id));
            add_known(&bytes, size_bytes);
            add_known(&copied_bytes, replica->reported != NULL ? replica->reported->size_bytes : 0);
        } else if (replica->state != CLUSTER_REPLICA_SETTLED) {
            append(removing, number(replica->broker_id));
        }
    }
    set(row, "bytes", number(size_bytes != UNKNOWN ? bytes : UNKNOWN));
    set(row, "copied_bytes", number(copied_bytes));
}

static void write_moves(const struct writing *writing)
{
    json_t *rows = set(writing->document, "moves", json_array());
    for (size_t i = 0; i < writing->view->topic_count; i++) {
        const struct view_topic *topic = &writing->view->topics[i];
        for (uint32_t j = 0; j < topic->partition_count; j++) {
            if (topic->partitions[j].is_moving &&
                filtered_view_has_topic(writing->filtered, topic, VIEW_MAY_DESCRIBE)) {
                write_move(append(rows, json_object()), &topic->partitions[j]);
            }
        }
    }
}

/* ---- Topics ---- */

static void set_tiers(json_t *row, int64_t local_bytes, int64_t remote_bytes)
{
    if (remote_bytes >= 0) {
        set(row, "local_bytes", number(local_bytes));
        set(row, "remote_bytes", number(remote_bytes));
    }
}

/* Source and error are configs, which not every HTTP client may see. */
static json_t *mirror_row(const struct cluster_view *view, const struct view_mirror *mirror,
                          bool has_configs)
{
    bool is_heard = !mirror->is_unheard && mirror->silent_ms >= 0;
    json_t *row = json_object();
    set(row, "source", has_configs ? json_string(mirror->source) : json_null());
    set(row, "lag", number(is_heard ? mirror->lag : UNKNOWN));
    set(row, "heard_ms", number(is_heard ? view->time_ms - mirror->silent_ms : UNKNOWN));
    set(row, "error",
        mirror->error == NULL ? json_null() : json_string(has_configs ? mirror->error : "stopped"));
    return row;
}

/* The target is a config too. */
static json_t *delay_row(const struct view_delay *delay, bool has_configs)
{
    return json_pack("{ss? so so ss?}", "target", has_configs ? delay->target : NULL, "waiting",
                     number(delay->waiting), "next_due_ms", number(delay->next_due_ms), "obstacle",
                     delay->obstacle);
}

static void append_backlogs(const struct writing *writing, json_t *rows,
                            const struct view_topic *topic)
{
    for (const struct view_backlog *each = topic->backlogs; each != NULL; each = each->next) {
        if (!filtered_view_has_backlog(writing->filtered, each)) {
            continue;
        }
        json_t *row = append(rows, named(each->queue->name));
        set(row, "topic", json_string(topic->name));
        set(row, "members", number(each->queue->reported->workers));
        set(row, "lag", number(backlog_figure(each, each->lag)));
        set(row, "lag_seconds", fraction((double)backlog_age_ms(each) / 1e3));
        set(row, "in_flight", number(backlog_figure(each, each->held)));
        set(row, "retrying", number(backlog_figure(each, each->retrying)));
        set(row, "parked", number(backlog_figure(each, each->parked)));
        set(row, "progress", json_string(backlog_progress(each)));
        set(row, "obstacle", json_pack("s?", each->obstacle));
    }
}

static json_t *topic_row(const struct writing *writing, const struct view_topic *topic)
{
    bool has_configs = filtered_view_has_topic(writing->filtered, topic, VIEW_MAY_DESCRIBE_CONFIGS);
    json_t *row = named(topic->name);
    set(row, "internal", json_boolean(topic->is_internal));
    set(row, "partitions", number(topic->partition_count));
    set(row, "replication_factor", number(topic->replication_factor));
    set(row, "leaderless_partitions", number(topic->leaderless));
    set(row, "under_replicated_partitions", number(topic->under_replicated));
    set(row, "records", number(topic->records));
    set(row, "bytes", number(topic->size_bytes));
    set(row, "disk_bytes", number(topic->disk_bytes));
    set_tiers(row, topic->size_bytes, topic->remote_bytes);
    if (topic->mirror.source != NULL) {
        set(row, "mirror", mirror_row(writing->view, &topic->mirror, has_configs));
    }
    if (topic->delay.target != NULL) {
        set(row, "delay", delay_row(&topic->delay, has_configs));
    }
    set(row, "retention_ms", has_configs ? json_integer(topic->retention_ms) : json_null());
    set(row, "retention_bytes", has_configs ? json_integer(topic->retention_bytes) : json_null());
    set(row, "cleanup_policy", has_configs ? json_string(topic->cleanup_policy) : json_null());
    set_rates(writing, row, &topic->traffic);
    json_t *groups = set(row, "groups", json_array());
    for (const struct view_reading *each = topic->readings; each != NULL; each = each->next) {
        if (filtered_view_has_reading(writing->filtered, each)) {
            set_unread(append(groups, named(each->group->name)), &each->lag);
        }
    }
    append_backlogs(writing, set(row, "queues", json_array()), topic);
    return row;
}

static void write_topics(const struct writing *writing)
{
    json_t *rows = set(writing->document, "topics", json_array());
    for (size_t i = 0; i < writing->view->topic_count; i++) {
        if (filtered_view_has_topic(writing->filtered, &writing->view->topics[i],
                                    VIEW_MAY_DESCRIBE)) {
            append(rows, topic_row(writing, &writing->view->topics[i]));
        }
    }
}

static json_t *replica_ids(const struct view_partition *partition, bool only_in_sync)
{
    json_t *ids = json_array();
    for (uint32_t i = 0; i < partition->replica_count; i++) {
        if (!only_in_sync || partition->replicas[i].is_in_sync) {
            append(ids, number(partition->replicas[i].broker_id));
        }
    }
    return ids;
}

static bool write_topic(const struct writing *writing)
{
    const struct view_topic *topic = view_topic(writing->view, writing->name);
    if (topic == NULL || !filtered_view_has_topic(writing->filtered, topic, VIEW_MAY_DESCRIBE)) {
        return false;
    }
    set(writing->document, "topic", topic_row(writing, topic));
    json_t *rows = set(writing->document, "partitions", json_array());
    for (uint32_t i = 0; i < topic->partition_count; i++) {
        const struct view_partition *partition = &topic->partitions[i];
        const struct survey_broker_response_replica *reported = partition->reported;
        json_t *row = append(rows, json_object());
        set(row, "partition", number(i));
        set(row, "leader", number(partition->leader));
        set(row, "replicas", replica_ids(partition, false));
        set(row, "in_sync", replica_ids(partition, true));
        set(row, "start_offset", number(reported != NULL ? reported->start_offset : UNKNOWN));
        set(row, "end_offset", number(reported != NULL ? reported->end_offset : UNKNOWN));
        set(row, "bytes", number(reported != NULL ? reported->size_bytes : UNKNOWN));
        if (reported != NULL) {
            set_tiers(row, reported->size_bytes, reported->remote_bytes);
        }
        if (reported != NULL && reported->holder.length > 0) {
            set(row, "held_by", view_json_text(reported->holder));
            set(row, "held_offset", number(reported->held_offset));
        }
        set_rates(writing, row, &partition->traffic);
    }
    double values[HISTORY_SAMPLES];
    history_of_topic(writing->history, topic, values);
    set_history(writing, values);
    return true;
}

/* ---- All partitions: printed, because a tree of them costs several times as much ---- */

static void print_ids(FILE *out, const struct view_partition *partition, bool only_in_sync)
{
    const char *comma = "";
    for (uint32_t i = 0; i < partition->replica_count; i++) {
        if (!only_in_sync || partition->replicas[i].is_in_sync) {
            fprintf(out, "%s%u", comma, partition->replicas[i].broker_id);
            comma = ",";
        }
    }
}

static void print_partition(FILE *out, const struct cluster_view *view,
                            const struct view_partition *partition)
{
    double rate = view_rate(view, &partition->traffic, FLOW_RECORDS_IN);
    fprintf(out, "%s[%u,[", view_partition_number(partition) > 0 ? "," : "", partition->leader);
    print_ids(out, partition, false);
    fputs("],[", out);
    print_ids(out, partition, true);
    if (rate > 0) {
        fprintf(out, "],%.2f]", rate);
    } else {
        fputs(rate < 0 ? "],null]" : "],0]", out);
    }
}

/* The names of topics have no character that JSON must escape. */
static void print_partitions(FILE *out, const struct filtered_view *filtered)
{
    const char *comma = "";
    fputs(",\"topics\":[", out);
    for (size_t i = 0; i < filtered->view->topic_count; i++) {
        const struct view_topic *topic = &filtered->view->topics[i];
        if (!filtered_view_has_topic(filtered, topic, VIEW_MAY_DESCRIBE)) {
            continue;
        }
        fprintf(out, "%s{\"name\":\"%s\",\"internal\":%s,\"partitions\":[", comma, topic->name,
                topic->is_internal ? "true" : "false");
        for (uint32_t j = 0; j < topic->partition_count; j++) {
            print_partition(out, filtered->view, &topic->partitions[j]);
        }
        fputs("]}", out);
        comma = ",";
    }
    fputc(']', out);
}

/* ---- Consumer groups ---- */

static json_t *group_row(const struct writing *writing, const struct view_group *group)
{
    struct lag lag = filtered_view_lag(writing->filtered, group);
    json_t *row = named(group->name);
    set(row, "state", view_json_text(group->reported->state));
    set(row, "coordinator", number(group->coordinator));
    set(row, "members", number(group->reported->members_count));
    set_lag(row, &lag);
    set(row, "progress", json_string(lag_progress(group, &lag)));
    set(row, "moved_ms", number(lag.moved_ms));
    set(row, "committed_ms", number(lag.committed_ms));
    set(row, "uncommitted_partitions", number(lag.uncommitted));
    set(row, "uncommitted_records", number(lag.uncommitted_records));
    bool is_stalled = lag_is_stalled(group, &lag);
    set(row, "partitions", number(lag.partitions));
    set(row, "still_partitions", number(is_stalled ? lag.still_partitions : 0));
    set(row, "still_ms", number(is_stalled ? lag.still_ms : UNKNOWN));
    set(row, "held_back_partitions", number(lag.held_partitions));
    json_t *topics = set(row, "topics", json_array());
    for (size_t i = 0; i < group->reading_count; i++) {
        const struct view_reading *reading = &group->readings[i];
        if (filtered_view_has_reading(writing->filtered, reading)) {
            set_unread(append(topics, named(reading->topic->name)), &reading->lag);
        }
    }
    return row;
}

static void write_groups(const struct writing *writing)
{
    set(writing->document, "omitted_groups", number(writing->view->omitted_groups));
    json_t *rows = set(writing->document, "groups", json_array());
    for (size_t i = 0; i < writing->view->group_count; i++) {
        if (filtered_view_has_group(writing->filtered, &writing->view->groups[i])) {
            append(rows, group_row(writing, &writing->view->groups[i]));
        }
    }
    json_t *queues = set(writing->document, "queues", json_array());
    for (size_t i = 0; i < writing->view->topic_count; i++) {
        append_backlogs(writing, queues, &writing->view->topics[i]);
    }
}

static json_t *position_row(const struct view_position *position, const json_t *members)
{
    json_t *member =
        json_object_get(json_array_get(members, (size_t)position->reported->member), "id");
    json_t *row = json_object();
    set(row, "topic", json_string(position->partition->topic->name));
    set(row, "partition", number(view_partition_number(position->partition)));
    set(row, "member", member != NULL ? json_incref(member) : json_null());
    set(row, "committed", number(position->reported->offset));
    set(row, "committed_ms", number(position->reported->committed_ms));
    set(row, "moved_ms", number(position->reported->moved_ms));
    set(row, "end_offset", number(position->end_offset));
    set(row, "held_back", json_boolean(position->lag.held_partitions > 0));
    set_unread(row, &position->lag);
    return row;
}

static void sum_history(const struct writing *writing, const struct view_group *group,
                        double sums[HISTORY_SAMPLES])
{
    for (size_t i = 0; i < HISTORY_SAMPLES; i++) {
        sums[i] = UNKNOWN;
    }
    for (size_t i = 0; i < group->reading_count; i++) {
        double values[HISTORY_SAMPLES];
        if (!filtered_view_has_reading(writing->filtered, &group->readings[i])) {
            continue;
        }
        history_of_reading(writing->history, &group->readings[i], values);
        for (size_t j = 0; j < history_count(writing->history); j++) {
            if (values[j] >= 0) {
                sums[j] = (sums[j] > 0 ? sums[j] : 0) + values[j];
            }
        }
    }
}

static bool write_group(const struct writing *writing)
{
    const struct view_group *group = view_group(writing->view, writing->name);
    if (group == NULL || !filtered_view_has_group(writing->filtered, group)) {
        return false;
    }
    set(writing->document, "group", group_row(writing, group));
    json_t *members = set(writing->document, "members", json_array());
    for (int32_t i = 0; i < group->reported->members_count; i++) {
        const struct survey_broker_response_member *member = &group->reported->members[i];
        json_t *row = append(members, json_object());
        set(row, "id", view_json_text(member->id));
        set(row, "client_id", view_json_text(member->client_id));
        set(row, "host", view_json_text(member->host));
        set(row, "heard_ms", number(member->heard_ms));
    }
    json_t *rows = set(writing->document, "partitions", json_array());
    for (size_t i = 0; i < group->position_count; i++) {
        if (filtered_view_has_topic(writing->filtered, group->positions[i].partition->topic,
                                    VIEW_MAY_DESCRIBE)) {
            append(rows, position_row(&group->positions[i], members));
        }
    }
    double values[HISTORY_SAMPLES];
    sum_history(writing, group, values);
    set_history(writing, values);
    return true;
}

/* ---- History ---- */

static void write_lag_history(const struct writing *writing)
{
    const struct cluster_view *view = writing->view;
    struct ranked *ranks = memory_allocate(view->group_count * sizeof *ranks);
    size_t count = 0;
    for (size_t i = 0; i < view->group_count; i++) {
        const struct view_group *group = &view->groups[i];
        if (filtered_view_has_group(writing->filtered, group)) {
            ranks[count++] =
                (struct ranked){group, filtered_view_lag(writing->filtered, group).records};
        }
    }
    count = ranked_keep(ranks, count, HISTORY_GROUPS_MAX);
    json_t *rows = set(writing->document, "groups", json_array());
    for (size_t i = 0; i < count; i++) {
        const struct view_group *group = ranks[i].item;
        json_t *lags = set(append(rows, named(group->name)), "lag", json_array());
        double values[HISTORY_SAMPLES];
        sum_history(writing, group, values);
        for (size_t j = 0; j < history_count(writing->history); j++) {
            append(lags, fraction(values[j]));
        }
    }
    memory_free(ranks);
}

static void write_history(const struct writing *writing)
{
    json_t *times = set(writing->document, "times_ms", json_array());
    for (size_t i = 0; i < history_count(writing->history); i++) {
        append(times, number(history_time_ms(writing->history, i)));
    }
    for (enum flow flow = 0; flow < FLOWS; flow++) {
        json_t *rates = set(writing->document, rate_names[flow], json_array());
        for (size_t i = 0; i < history_count(writing->history); i++) {
            append(rates, fraction(history_rate(writing->history, i, flow)));
        }
    }
    write_lag_history(writing);
}

/* ---- The paths ---- */

static const struct document_row {
    const char *path;
    void (*write_all)(const struct writing *writing);
    bool (*write_one)(const struct writing *writing);
    void (*print_rest)(FILE *out, const struct filtered_view *filtered);
} documents[] = {
    {"/v1/health", write_health, NULL, NULL},
    {"/v1/brokers", write_brokers, NULL, NULL},
    {"/v1/may-stop", write_may_stop, NULL, NULL},
    {"/v1/moves", write_moves, NULL, NULL},
    {"/v1/topics", write_topics, write_topic, NULL},
    {"/v1/partitions", NULL, NULL, print_partitions},
    {"/v1/groups", write_groups, write_group, NULL},
    {"/v1/history", write_history, NULL, NULL},
};

static const struct document_row *find_document(const char *path)
{
    for (size_t i = 0; i < sizeof documents / sizeof documents[0]; i++) {
        if (strcmp(documents[i].path, path) == 0) {
            return &documents[i];
        }
    }
    return NULL;
}

static char *print_document(const struct writing *writing, const struct document_row *row)
{
    char *text = NULL;
    size_t length = 0;
    FILE *out = open_memstream(&text, &length);
    ensure(out != NULL);
    fputc('{', out);
    json_dumpf(writing->document, out, JSON_COMPACT | JSON_EMBED | JSON_REAL_PRECISION(15));
    if (row->print_rest != NULL) {
        row->print_rest(out, writing->filtered);
    }
    fputc('}', out);
    fclose(out);
    return text;
}

char *view_json(const struct filtered_view *filtered, const struct history *history,
                const char *path, const char *name)
{
    const struct document_row *row = find_document(path);
    require(row != NULL);
    const struct writing writing = {filtered, filtered->view, history, name,
                                    begin_document(filtered->view)};
    bool is_found = true;
    if (name != NULL && row->write_one != NULL) {
        is_found = row->write_one(&writing);
    } else if (row->write_all != NULL) {
        row->write_all(&writing);
    }
    char *text = is_found ? print_document(&writing, row) : NULL;
    json_decref(writing.document);
    return text;
}
