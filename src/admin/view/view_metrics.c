/* SPDX-License-Identifier: Apache-2.0
 *
 * view_metrics.c -- the table of the metrics that come from a cluster view.
 *
 * An unknown value has no sample, so that no alert takes it for zero.
 */
#include "admin/view/view_metrics.h"

#include "admin/view/ranked.h"
#include "base/array.h"

#include <inttypes.h>
#include <string.h>

/* The things of which a metric has one sample each. */
enum subject { OF_SUMMARY, OF_BROKERS, OF_TOPICS, OF_READINGS, OF_DROPS };

static const char *const documented_labels[] = {
    [OF_SUMMARY] = "",
    [OF_BROKERS] = "`broker=\"...\"`",
    [OF_TOPICS] = "`topic=\"...\"`",
    [OF_READINGS] = "`group=\"...\",topic=\"...\"`",
    [OF_DROPS] = "`group=\"...\",topic=\"...\",reason=\"...\"`",
};

enum metric {
    REPORTS_COMPLETE,
    BROKERS,
    BROKERS_LIVE,
    BROKER_LIVE,
    CONTROLLER,
    TOPICS,
    PARTITIONS,
    LEADERLESS,
    UNDER_REPLICATED,
    FEATURE_LEVEL,
    FEATURE_LEVEL_MAX,
    DISK_TOTAL,
    DISK_USABLE,
    DISK_FREE,
    DISK_USED,
    TOPIC_BYTES,
    TOPIC_REMOTE_BYTES,
    TOPIC_RECORDS_IN,
    TOPIC_BYTES_IN,
    TOPIC_BYTES_OUT,
    MIRROR_LAG,
    MIRROR_SILENT_SECONDS,
    MIRROR_STOPPED,
    LAG_RECORDS,
    LAG_SECONDS,
    STALLED,
    UNCOMMITTED,
    UNCOMMITTED_RECORDS,
    MEMBERS,
    QUEUE_WAITING,
    QUEUE_HELD,
    QUEUE_RETRYING,
    QUEUE_ARCHIVING,
    QUEUE_PARKED,
    QUEUE_AGE,
    QUEUE_GRACE_LEFT,
    QUEUE_WORKERS,
    QUEUE_STALLED,
    QUEUE_ACCEPTED,
    QUEUE_DEAD_LETTERS,
    QUEUE_DROPPED,
    DELAY_WAITING,
    DELAY_NEXT_DUE,
    DELAY_LATE,
    DELAY_STALLED,
    OMITTED_QUEUES,
    OMITTED_DELAYS,
    OMITTED_TOPICS,
    OMITTED_LAGS,
    METRICS,
};

static const struct view_metric {
    enum subject subject;
    const char *name;
    const char *kind;
    const char *text;
} rows[METRICS] = {
    [REPORTS_COMPLETE] = {OF_SUMMARY, "flotilla_survey_complete", "gauge",
                          "1 when the metrics of cluster, disk, topics and groups are whole; 0 "
                          "without metadata, or when a shard or a live leader has not answered."},
    [BROKERS] = {OF_SUMMARY, "flotilla_cluster_brokers", "gauge",
                 "Brokers that belong to the cluster."},
    [BROKERS_LIVE] = {OF_SUMMARY, "flotilla_cluster_brokers_live", "gauge",
                      "Brokers that answer this one, itself included."},
    [BROKER_LIVE] = {OF_BROKERS, "flotilla_cluster_broker_live", "gauge",
                     "1 when the named broker answers this one, else 0."},
    [CONTROLLER] = {OF_SUMMARY, "flotilla_cluster_controller", "gauge",
                    "Id of the broker that leads the controllers; 0: none."},
    [TOPICS] = {OF_SUMMARY, "flotilla_cluster_topics", "gauge", "Topics of the cluster."},
    [PARTITIONS] = {OF_SUMMARY, "flotilla_cluster_partitions", "gauge",
                    "Partitions of the cluster."},
    [LEADERLESS] = {OF_SUMMARY, "flotilla_cluster_partitions_leaderless", "gauge",
                    "Partitions of the cluster without a live leader."},
    [UNDER_REPLICATED] = {OF_SUMMARY, "flotilla_cluster_partitions_under_replicated", "gauge",
                          "Partitions of the cluster that have a leader, and a replica that is "
                          "down or not in sync."},
    [FEATURE_LEVEL] = {OF_SUMMARY, "flotilla_cluster_feature_level", "gauge",
                       "Level of flotilla.version that is in force."},
    [FEATURE_LEVEL_MAX] = {OF_SUMMARY, "flotilla_feature_level_max", "gauge",
                           "Highest level of flotilla.version that this broker supports."},
    [DISK_TOTAL] = {OF_SUMMARY, "flotilla_disk_size_bytes", "gauge",
                    "Size of the file system under the data directory."},
    [DISK_USABLE] = {OF_SUMMARY, "flotilla_disk_usable_bytes", "gauge",
                     "That size without the blocks reserved for root, or a tighter quota."},
    [DISK_FREE] = {OF_SUMMARY, "flotilla_disk_free_bytes", "gauge",
                   "Space there that the broker may still use, disk_reserve_bytes included."},
    [DISK_USED] = {OF_SUMMARY, "flotilla_disk_used_bytes", "gauge",
                   "Bytes in the logs of this broker's replicas."},
    [TOPIC_BYTES] = {OF_TOPICS, "flotilla_topic_disk_bytes", "gauge",
                     "Bytes in this broker's replicas of the topic."},
    [TOPIC_REMOTE_BYTES] =
        {OF_TOPICS, "flotilla_topic_remote_bytes", "gauge",
         "Bytes in tiered storage of the topic's partitions that this broker leads."},
    [TOPIC_RECORDS_IN] = {OF_TOPICS, "flotilla_topic_produce_records_total", "counter",
                          "Records that producers have appended to the topic at this broker."},
    [TOPIC_BYTES_IN] =
        {OF_TOPICS, "flotilla_topic_produce_bytes_total", "counter",
         "Bytes of record batches that producers have appended to the topic at this broker."},
    [TOPIC_BYTES_OUT] =
        {OF_TOPICS, "flotilla_topic_fetch_bytes_total", "counter",
         "Bytes of the topic's record batches that this broker has sent to consumers."},
    [MIRROR_LAG] = {OF_TOPICS, "flotilla_mirror_lag_records", "gauge",
                    "Offsets of the source that a mirror topic lacks, in the partitions that this "
                    "broker leads."},
    [MIRROR_SILENT_SECONDS] =
        {OF_TOPICS, "flotilla_mirror_silent_seconds", "gauge",
         "Longest time since a mirror has told the source's end of one of those partitions."},
    [MIRROR_STOPPED] =
        {OF_TOPICS, "flotilla_mirror_stopped", "gauge",
         "1 when the mirror has stopped the topic; the topic's config mirror.error says why."},
    [LAG_RECORDS] = {OF_READINGS, "flotilla_consumer_group_lag_records", "gauge",
                     "Offsets between the group's commits and the end of the topic; told by the "
                     "group's coordinator."},
    [LAG_SECONDS] = {OF_READINGS, "flotilla_consumer_group_lag_seconds", "gauge",
                     "Age of the oldest record behind the group's commits, by its timestamp."},
    [STALLED] = {OF_READINGS, "flotilla_consumer_group_stalled", "gauge",
                 "1 when the group has members, and a partition with unread records has not moved "
                 "for a minute."},
    [UNCOMMITTED] = {OF_READINGS, "flotilla_consumer_group_uncommitted_partitions", "gauge",
                     "Assigned partitions that have records and no commit; their lag is unknown."},
    [UNCOMMITTED_RECORDS] =
        {OF_READINGS, "flotilla_consumer_group_uncommitted_records", "gauge",
         "Records in assigned partitions in which the group has never committed."},
    [MEMBERS] = {OF_READINGS, "flotilla_consumer_group_members", "gauge",
                 "Members of the whole group."},
    [QUEUE_WAITING] =
        {OF_READINGS, "flotilla_queue_waiting_records", "gauge",
         "Jobs that wait for a worker or a dead letter. The group's coordinator reports a "
         "queue's metrics, and omits a sum while a partition's figure is missing."},
    [QUEUE_HELD] = {OF_READINGS, "flotilla_queue_held_records", "gauge", "Jobs that workers hold."},
    [QUEUE_RETRYING] = {OF_READINGS, "flotilla_queue_retrying_records", "gauge",
                        "Waiting jobs that have had an attempt, and will get another."},
    [QUEUE_ARCHIVING] = {OF_READINGS, "flotilla_queue_archiving_records", "gauge",
                         "Abandoned jobs that wait for the dead-letter topic."},
    [QUEUE_PARKED] = {OF_READINGS, "flotilla_queue_parked_records", "gauge",
                      "Abandoned jobs that wait for flotilla queue redrive."},
    [QUEUE_GRACE_LEFT] = {OF_READINGS, "flotilla_queue_retention_grace_seconds", "gauge",
                          "Time until retention drops unfinished jobs that are past the topic's "
                          "limits; absent without such jobs."},
    [QUEUE_AGE] = {OF_READINGS, "flotilla_queue_oldest_record_age_seconds", "gauge",
                   "Age of the oldest waiting or held job, by its timestamp."},
    [QUEUE_WORKERS] = {OF_READINGS, "flotilla_queue_workers", "gauge",
                       "Members of the whole share group."},
    [QUEUE_STALLED] =
        {OF_READINGS, "flotilla_queue_stalled", "gauge",
         "1 when a leader cannot go on with some jobs; flotilla cluster health says why."},
    [QUEUE_ACCEPTED] = {OF_READINGS, "flotilla_queue_accepted_records_total", "counter",
                        "Jobs that workers have accepted since the queue began or was reset."},
    [QUEUE_DEAD_LETTERS] = {OF_READINGS, "flotilla_queue_dead_letters_total", "counter",
                            "Jobs that have reached the dead-letter topic since then."},
    [QUEUE_DROPPED] =
        {OF_DROPS, "flotilla_queue_dropped_records_total", "counter",
         "Jobs that were dropped since then: given_up with share.give.up.action=drop, "
         "deleted by retention or DeleteRecords, or compacted."},
    [DELAY_WAITING] = {OF_TOPICS, "flotilla_delay_topic_waiting_records", "gauge",
                       "Records of a delay topic that its target lacks. The leader of partition 0 "
                       "tells the metrics of the whole topic."},
    [DELAY_NEXT_DUE] = {OF_TOPICS, "flotilla_delay_topic_next_due_timestamp_seconds", "gauge",
                        "Earliest due time of these records, since 1970; absent when none waits."},
    [DELAY_LATE] = {OF_TOPICS, "flotilla_delay_topic_late_seconds", "gauge",
                    "Time since that record fell due; 0 when none is due."},
    [DELAY_STALLED] =
        {OF_TOPICS, "flotilla_delay_topic_stalled", "gauge",
         "1 when a leader cannot forward due records; flotilla cluster health says why."},
    [OMITTED_QUEUES] = {OF_SUMMARY, "flotilla_metrics_omitted_queues", "gauge",
                        "Pairs of queue and topic without metrics: beyond the 5,000 longest at "
                        "this broker, or with a name of more than 512 bytes."},
    [OMITTED_DELAYS] = {OF_SUMMARY, "flotilla_metrics_omitted_delay_topics", "gauge",
                        "Delay topics without metrics, beyond the 1,000 fullest at this broker."},
    [OMITTED_TOPICS] = {OF_SUMMARY, "flotilla_metrics_omitted_topics", "gauge",
                        "Topics without metrics, beyond the 1,000 largest on this broker."},
    [OMITTED_LAGS] = {OF_SUMMARY, "flotilla_metrics_omitted_lags", "gauge",
                      "Pairs of group and topic without metrics: beyond the 5,000 largest lags at "
                      "this broker, or with a name of more than 512 bytes."},
};

/* One subject: its labels, and its value for each metric of its kind. */
struct sample {
    enum subject subject;
    uint32_t broker_id;
    const char *group;
    const char *topic;
    const char *reason;
    int64_t values[METRICS];
};

struct samples {
    struct sample *all; /* the summary first */
    size_t count;
    size_t capacity;
};

/* ---- Gathering ---- */

static struct sample *add_sample(struct samples *samples, enum subject subject)
{
    array_reserve(samples->all, samples->capacity, samples->count + 1);
    struct sample *sample = &samples->all[samples->count++];
    *sample = (struct sample){.subject = subject};
    for (size_t i = 0; i < METRICS; i++) {
        sample->values[i] = UNKNOWN;
    }
    return sample;
}

static void gather_cluster(struct samples *samples, const struct cluster_view *view)
{
    int64_t *values = samples->all[0].values;
    values[REPORTS_COMPLETE] = view_is_complete(view);
    values[CONTROLLER] = view->controller;
    values[FEATURE_LEVEL_MAX] = view->feature_level_max;
    const struct view_broker *own = view_broker(view, view->own_id);
    if (own == NULL) {
        return;
    }
    values[BROKERS] = (int64_t)view->broker_count;
    values[BROKERS_LIVE] = view->brokers_live;
    values[TOPICS] = (int64_t)view->topic_count;
    values[PARTITIONS] = (int64_t)view->partitions.count;
    values[LEADERLESS] = view->leaderless;
    values[UNDER_REPLICATED] = view->under_replicated;
    values[FEATURE_LEVEL] = view->feature_level;
    values[DISK_TOTAL] = own->report.disk_total_bytes;
    values[DISK_USABLE] = own->report.disk_total_bytes - own->report.disk_unusable_bytes;
    values[DISK_FREE] = own->report.disk_free_bytes;
    values[DISK_USED] = own->size_bytes;
    for (size_t i = 0; i < view->broker_count; i++) {
        struct sample *sample = add_sample(samples, OF_BROKERS);
        sample->broker_id = view->brokers[i].id;
        sample->values[BROKER_LIVE] = view->brokers[i].is_live;
    }
}

static void gather_topics(struct samples *samples, const struct filtered_view *filtered)
{
    const struct cluster_view *view = filtered->view;
    struct ranked *ranks = memory_allocate(view->topic_count * sizeof *ranks);
    size_t count = 0;
    for (size_t i = 0; i < view->topic_count; i++) {
        const struct view_topic *topic = &view->topics[i];
        if (topic->disk_bytes >= 0 && filtered_view_has_topic(filtered, topic, VIEW_MAY_DESCRIBE)) {
            ranks[count++] = (struct ranked){topic, topic->disk_bytes};
        }
    }
    size_t kept = ranked_keep(ranks, count, METRICS_TOPICS_MAX);
    samples->all[0].values[OMITTED_TOPICS] = (int64_t)(count - kept);
    for (size_t i = 0; i < kept; i++) {
        const struct view_topic *topic = ranks[i].item;
        struct sample *sample = add_sample(samples, OF_TOPICS);
        sample->topic = topic->name;
        sample->values[TOPIC_BYTES] = topic->disk_bytes;
        sample->values[TOPIC_REMOTE_BYTES] = topic->own_remote_bytes;
        sample->values[MIRROR_LAG] = topic->mirror.lag;
        sample->values[MIRROR_SILENT_SECONDS] = topic->mirror.silent_ms;
        sample->values[MIRROR_STOPPED] =
            topic->mirror.source != NULL ? topic->mirror.error != NULL : UNKNOWN;
        sample->values[TOPIC_RECORDS_IN] = topic->totals[FLOW_RECORDS_IN];
        sample->values[TOPIC_BYTES_IN] = topic->totals[FLOW_BYTES_IN];
        sample->values[TOPIC_BYTES_OUT] = topic->totals[FLOW_BYTES_OUT];
    }
    memory_free(ranks);
}

static int64_t weight_of(const struct lag *lag)
{
    int64_t records = lag->records;
    add_known(&records, lag->uncommitted_records);
    return records;
}

static void gather_readings(struct samples *samples, const struct filtered_view *filtered)
{
    struct ranked *ranks = NULL;
    size_t capacity = 0;
    size_t count = 0;
    size_t seen = 0;
    for (size_t i = 0; i < filtered->view->group_count; i++) {
        const struct view_group *group = &filtered->view->groups[i];
        bool name_fits = group->reported->name.length <= METRICS_GROUP_NAME_BYTES_MAX;
        for (size_t j = 0; j < group->reading_count; j++) {
            bool is_seen = filtered_view_has_reading(filtered, &group->readings[j]);
            seen += is_seen;
            if (is_seen && name_fits) {
                array_reserve(ranks, capacity, count + 1);
                ranks[count++] =
                    (struct ranked){&group->readings[j], weight_of(&group->readings[j].lag)};
            }
        }
    }
    size_t kept = ranked_keep(ranks, count, METRICS_READINGS_MAX);
    samples->all[0].values[OMITTED_LAGS] = (int64_t)(seen - kept);
    for (size_t i = 0; i < kept; i++) {
        const struct view_reading *reading = ranks[i].item;
        struct sample *sample = add_sample(samples, OF_READINGS);
        sample->group = reading->group->name;
        sample->topic = reading->topic->name;
        sample->values[LAG_RECORDS] = reading->lag.records;
        sample->values[LAG_SECONDS] = lag_age_ms(&reading->lag);
        sample->values[STALLED] = lag_is_stalled(reading->group, &reading->lag);
        sample->values[UNCOMMITTED] = reading->lag.uncommitted;
        sample->values[UNCOMMITTED_RECORDS] = reading->lag.uncommitted_records;
        sample->values[MEMBERS] = reading->group->reported->members_count;
    }
    memory_free(ranks);
}

static int64_t stalled_value(const char *obstacle, bool is_partial)
{
    return obstacle == NULL && is_partial ? UNKNOWN : obstacle != NULL;
}

static void add_backlog(struct samples *samples, const struct view_backlog *backlog)
{
    static const char *const reasons[SHARE_OUTCOMES] = {[SHARE_DROPPED_ATTEMPTS] = "given_up",
                                                        [SHARE_DROPPED_RETENTION] = "deleted",
                                                        [SHARE_DROPPED_COMPACTION] = "compacted"};
    struct sample *sample = add_sample(samples, OF_READINGS);
    sample->group = backlog->queue->name;
    sample->topic = backlog->topic->name;
    sample->values[QUEUE_WORKERS] = backlog->queue->reported->workers;
    sample->values[QUEUE_STALLED] = stalled_value(backlog->obstacle, backlog->is_partial);
    sample->values[QUEUE_GRACE_LEFT] = backlog->grace_left_ms;
    if (backlog->is_partial) {
        return;
    }
    sample->values[QUEUE_WAITING] = backlog->lag - backlog->held;
    sample->values[QUEUE_HELD] = backlog->held;
    sample->values[QUEUE_RETRYING] = backlog->retrying;
    sample->values[QUEUE_ARCHIVING] = backlog->archiving;
    sample->values[QUEUE_PARKED] = backlog->parked;
    sample->values[QUEUE_AGE] = backlog_age_ms(backlog);
    sample->values[QUEUE_ACCEPTED] = backlog->outcomes.of[SHARE_ACCEPTED];
    sample->values[QUEUE_DEAD_LETTERS] = backlog->outcomes.of[SHARE_DEAD_LETTER];
    for (int i = 0; i < SHARE_OUTCOMES; i++) {
        if (reasons[i] != NULL) {
            sample = add_sample(samples, OF_DROPS);
            sample->group = backlog->queue->name;
            sample->topic = backlog->topic->name;
            sample->reason = reasons[i];
            sample->values[QUEUE_DROPPED] = backlog->outcomes.of[i];
        }
    }
}

static void gather_backlogs(struct samples *samples, const struct filtered_view *filtered)
{
    struct ranked *ranks = NULL;
    size_t capacity = 0;
    size_t count = 0;
    size_t seen = 0;
    for (size_t i = 0; i < filtered->view->topic_count; i++) {
        const struct view_topic *topic = &filtered->view->topics[i];
        for (const struct view_backlog *each = topic->backlogs; each != NULL; each = each->next) {
            bool is_seen = filtered_view_has_backlog(filtered, each);
            seen += is_seen;
            if (is_seen && each->queue->reported->name.length <= METRICS_GROUP_NAME_BYTES_MAX) {
                array_reserve(ranks, capacity, count + 1);
                ranks[count++] = (struct ranked){each, each->lag + each->parked};
            }
        }
    }
    size_t kept = ranked_keep(ranks, count, METRICS_READINGS_MAX);
    samples->all[0].values[OMITTED_QUEUES] = (int64_t)(seen - kept);
    for (size_t i = 0; i < kept; i++) {
        add_backlog(samples, ranks[i].item);
    }
    memory_free(ranks);
}

static void gather_delays(struct samples *samples, const struct filtered_view *filtered)
{
    const struct cluster_view *view = filtered->view;
    struct ranked *ranks = memory_allocate(view->topic_count * sizeof *ranks);
    size_t count = 0;
    for (size_t i = 0; i < view->topic_count; i++) {
        const struct view_topic *topic = &view->topics[i];
        if (view_speaks_for_delay(view, topic) &&
            filtered_view_has_topic(filtered, topic, VIEW_MAY_DESCRIBE)) {
            ranks[count++] = (struct ranked){topic, topic->delay.waiting};
        }
    }
    size_t kept = ranked_keep(ranks, count, METRICS_TOPICS_MAX);
    samples->all[0].values[OMITTED_DELAYS] = (int64_t)(count - kept);
    for (size_t i = 0; i < kept; i++) {
        const struct view_topic *topic = ranks[i].item;
        const struct view_delay *delay = &topic->delay;
        struct sample *sample = add_sample(samples, OF_TOPICS);
        sample->topic = topic->name;
        sample->values[DELAY_WAITING] = delay->waiting;
        sample->values[DELAY_NEXT_DUE] = delay->next_due_ms;
        sample->values[DELAY_STALLED] = stalled_value(delay->obstacle, delay->waiting < 0);
        if (delay->waiting >= 0) {
            bool is_due = delay->next_due_ms >= 0 && delay->next_due_ms < view->time_ms;
            sample->values[DELAY_LATE] = is_due ? view->time_ms - delay->next_due_ms : 0;
        }
    }
    memory_free(ranks);
}

/* ---- Printing ---- */

static void print_label(FILE *out, const char *text)
{
    for (;; text++) {
        size_t length = strcspn(text, "\"\\\n");
        fwrite(text, 1, length, out);
        text += length;
        if (*text == 0) {
            return;
        }
        fputc('\\', out);
        fputc(*text == '\n' ? 'n' : *text, out);
    }
}

static void print_sample(FILE *out, enum metric metric, const struct sample *sample)
{
    int64_t value = sample->values[metric];
    fputs(rows[metric].name, out);
    if (sample->subject == OF_BROKERS) {
        fprintf(out, "{broker=\"%" PRIu32 "\"}", sample->broker_id);
    } else if (sample->subject == OF_TOPICS) {
        fprintf(out, "{topic=\"%s\"}", sample->topic);
    } else if (sample->subject != OF_SUMMARY) {
        fputs("{group=\"", out);
        print_label(out, sample->group);
        fprintf(out, "\",topic=\"%s\"", sample->topic);
        if (sample->subject == OF_DROPS) {
            fprintf(out, ",reason=\"%s\"", sample->reason);
        }
        fputc('}', out);
    }
    if (metric == LAG_SECONDS || metric == MIRROR_SILENT_SECONDS || metric == QUEUE_AGE ||
        metric == QUEUE_GRACE_LEFT || metric == DELAY_NEXT_DUE || metric == DELAY_LATE) {
        fprintf(out, " %" PRId64 ".%03" PRId64 "\n", value / 1000, value % 1000);
    } else {
        fprintf(out, " %" PRId64 "\n", value);
    }
}

void view_metrics_print(FILE *out, const struct filtered_view *filtered)
{
    struct samples samples = {0};
    add_sample(&samples, OF_SUMMARY)->values[REPORTS_COMPLETE] = 0;
    if (filtered != NULL) {
        gather_cluster(&samples, filtered->view);
        gather_topics(&samples, filtered);
        gather_readings(&samples, filtered);
        gather_backlogs(&samples, filtered);
        gather_delays(&samples, filtered);
    }
    for (enum metric metric = 0; metric < METRICS; metric++) {
        const struct view_metric *row = &rows[metric];
        fprintf(out, "# HELP %s %s\n# TYPE %s %s\n", row->name, row->text, row->name, row->kind);
        for (size_t i = 0; i < samples.count; i++) {
            if (samples.all[i].values[metric] >= 0) {
                print_sample(out, metric, &samples.all[i]);
            }
        }
    }
    memory_free(samples.all);
}

void view_metrics_print_markdown(FILE *out)
{
    for (size_t i = 0; i < METRICS; i++) {
        fprintf(out, "| `%s` | %s | %s | %s |\n", rows[i].name, rows[i].kind,
                documented_labels[rows[i].subject], rows[i].text);
    }
}
