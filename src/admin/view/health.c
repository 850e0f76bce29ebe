/* SPDX-License-Identifier: Apache-2.0
 *
 * health.c -- the table of problems, and the checks that find them.
 */
#include "admin/view/health.h"

#include "archive/claim.h"
#include "base/text.h"
#include "base/time_units.h"
#include "broker/config/memory_budget.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

/* The alert rules warn earlier.  Scripts wait for a healthy cluster, so these limits mean haste. */
#define DISK_FREE_PARTS 20 /* a twentieth */
#define CERTIFICATE_DAYS_MIN 14
#define UPLOAD_LAG_MINUTES_MAX 30
/* From these on writes crawl, even if all brokers are alike. */
#define SLOW_FLUSH_MS 500
#define SLOW_LINK_MS 250
#define NAMED_MAX 10

enum problem {
    NO_CONTROLLER,
    NO_METADATA,
    LEADERLESS,
    LEADERS_DAMAGED,
    DISK_FULL,
    CERTIFICATE_EXPIRED,
    NO_TOKEN_KEYS,
    BROKER_DOWN,
    BROKER_SILENT,
    UNDER_REPLICATED,
    WITHOUT_VOTE,
    REPLICAS_FAILED,
    REPLICAS_DAMAGED,
    DISK_LOW,
    UPLOADS_BEHIND,
    CERTIFICATE_EXPIRES,
    BACKUP_FAILED,
    BACKUP_OVERDUE,
    DISK_HANGS,
    DISK_SLOW,
    LINK_SLOW,
    LINK_BROKEN,
    CUT_OFF,
    DRAINED,
    CONTROLLERS_IN_ONE_RACK,
    PARTITIONS_IN_ONE_RACK,
    MEMORY_FULL,
    MANY_PRODUCERS,
    CONNECTIONS_FULL,
    UNDER_MIN_ISR,
    UNKNOWN_LEADER_RACK,
    FENCED_FROM_ARCHIVE,
    OTHER_ARCHIVE,
    RETENTION_PAUSED,
    OBJECTS_AHEAD,
    OBJECTS_LOST,
    QUEUE_STALLED,
    QUEUE_PARKS,
    QUEUE_OVERDUE,
    DELAY_STALLED,
    SOLE_CONTROLLER,
    FRAGILE_TOPIC,
    REPLICAS_DIVERGED,
};

#define AWAIT_REFILL                                                                               \
    "The broker's log names the partition. Two other replicas refill it. If it has fewer, delete " \
    "nothing, and follow \"No refill\" in docs/operating/EMERGENCIES.md."
#define MAKE_ROOM                                                                                  \
    "Enlarge the disk, lower retention.ms or retention.bytes of large topics, or add a broker."
#define RENEW "Replace the certificate files; the broker takes new ones without a restart."

static const struct problem_row {
    const char *code;
    bool is_critical;
    const char *remedy;
} rows[] = {
    [NO_CONTROLLER] = {"no_controller", true,
                       "Start a majority of the controllers with their data, and check that they "
                       "reach each other."},
    [NO_METADATA] =
        {"no_metadata", true,
         "If this lasts, read the broker's log and compare the key controllers on all brokers."},
    [LEADERLESS] = {"leaderless_partitions", true,
                    "Start the brokers that hold the replicas. If their data is lost for good, see "
                    "`flotilla cluster recover --help`."},
    [LEADERS_DAMAGED] = {"leader_damaged", true, AWAIT_REFILL},
    [DISK_FULL] = {"disk_full", true, MAKE_ROOM},
    [CERTIFICATE_EXPIRED] = {"certificate_expired", true, RENEW},
    [NO_TOKEN_KEYS] = {"no_token_keys", true,
                       "The broker's log says why oauth_jwks gives no keys. Restart no other "
                       "broker meanwhile, because it would lose its keys too."},
    [BROKER_DOWN] = {"broker_down", false,
                     "Read the end of its log and start it; if it runs, check its disk and "
                     "network. `flotilla cluster decommission` removes a broker for good."},
    [BROKER_SILENT] = {"broker_silent", false,
                       "If this lasts, check the load of its processors and its network."},
    [UNDER_REPLICATED] = {"under_replicated_partitions", false,
                          "Start the brokers that are down, and stop no other one until the "
                          "replicas have caught up."},
    [WITHOUT_VOTE] = {"replicas_without_vote", false,
                      "Wait until they are filled, and stop no other broker. A higher "
                      "catch_up_bytes_per_second shortens the wait. If a partition has only two "
                      "replicas, and the data of one is lost for good, run `flotilla cluster "
                      "recover --newest-copy` at the other one's broker."},
    [REPLICAS_FAILED] = {"replicas_failed", false,
                         "The broker's log names the Raft group and the cause. If its files are "
                         "damaged or missing, and no other replica refills it, delete nothing, and "
                         "follow \"No refill\" in docs/operating/EMERGENCIES.md."},
    [REPLICAS_DAMAGED] = {"replica_damaged", false, AWAIT_REFILL},
    [BACKUP_FAILED] = {"backup_failed", false,
                       "The broker's log names the cause. Then run `flotilla backup create`."},
    [BACKUP_OVERDUE] = {"backup_overdue", false,
                        "If backups take longer than backup_interval_ms, raise it, or "
                        "archive_upload_bytes_per_second."},
    [DISK_LOW] = {"disk_low", false, MAKE_ROOM},
    [UPLOADS_BEHIND] = {"uploads_behind", false,
                        "The broker's log says why the archive fails; otherwise the archive is too "
                        "slow. The disks fill until the uploads catch up."},
    [FENCED_FROM_ARCHIVE] = {"archive_fenced", false,
                             "If this is the real cluster, stop its copies and run `flotilla "
                             "archive claim`. Give a copy another archive_url."},
    [OTHER_ARCHIVE] = {"archive_replaced", false,
                       "Correct archive_url, or finish copying the archive. To go on with this "
                       "one, run `flotilla archive claim`."},
    [RETENTION_PAUSED] =
        {"retention_paused", false,
         "The broker's log names the reason. Set the configs of these tiered topics again."},
    [OBJECTS_AHEAD] =
        {"archive_ahead", false,
         "The broker's log names the folder. Copy it within archive_orphan_retention_ms: "
         "the objects may be the only copy of their records."},
    [OBJECTS_LOST] = {"remote_records_lost", true,
                      "`flotilla archive verify` names the offsets. Put the objects back, or "
                      "delete the records so that consumers go on."},
    [CERTIFICATE_EXPIRES] = {"certificate_expires", false, RENEW},
    [DISK_HANGS] = {"disk_hangs", false, "Check the disk, and the broker's limit of open files."},
    [DISK_SLOW] = {"disk_slow", false, "Check the disk and its limits of IOPS and throughput."},
    [LINK_SLOW] = {"link_slow", false,
                   "Check the network between the two brokers, and the load of their processors."},
    [LINK_BROKEN] = {"link_broken", false, "Check routes and firewalls between the two brokers."},
    [CUT_OFF] = {"broker_cut_off", false, "Check its network, and read its log."},
    [DRAINED] = {"broker_drained", false, "After the work on it, run `flotilla cluster undrain`."},
    [CONTROLLERS_IN_ONE_RACK] =
        {"controllers_need_one_rack", false,
         "Start the brokers of the other racks; the votes then move by themselves."},
    [PARTITIONS_IN_ONE_RACK] = {"partitions_need_one_rack", false,
                                "Run `flotilla cluster balance`; it moves explicit assignments "
                                "only with --include-explicit."},
    [MEMORY_FULL] = {"memory_full", false,
                     "If disks and network keep up, raise memory_budget_bytes."},
    [MANY_PRODUCERS] = {"many_producers", false,
                        "Let applications reuse their producers, or raise producers_bytes_max and "
                        "memory_budget_bytes."},
    [CONNECTIONS_FULL] = {"connections_full", false,
                          "Find the client that leaks connections, or raise connections_max."},
    [UNKNOWN_LEADER_RACK] = {"unknown_leader_rack", false,
                             "Compare it with the key rack of the brokers."},
    [UNDER_MIN_ISR] = {"under_min_isr_partitions", false,
                       "Writes with acks=all fail. Start the brokers that are down, or lower "
                       "min.insync.replicas."},
    [QUEUE_STALLED] =
        {"queue_stalled", false,
         "The jobs go on once the cause is mended; `flotilla queue describe` shows them."},
    [QUEUE_PARKS] = {"queue_parked_jobs", false,
                     "`flotilla queue peek --parked` shows them. Mend the workers, and run "
                     "`flotilla queue redrive`."},
    [QUEUE_OVERDUE] = {"queue_holds_retention", false,
                       "Run workers, and `flotilla queue redrive` for parked jobs, or raise "
                       "share.retention.grace.seconds. Delete a queue that nobody needs. The topic "
                       "grows meanwhile."},
    [DELAY_STALLED] = {"delay_topic_stalled", false,
                       "The messages go on once the cause is mended; `flotilla topic describe` "
                       "shows the target."},
    [SOLE_CONTROLLER] = {"sole_controller", false,
                         "Add the other brokers to its key controllers, and restart it."},
    [FRAGILE_TOPIC] = {"fragile_topic", false,
                       "Use three brokers, `flotilla topic reassign TOPIC -r 3`, and a "
                       "min.insync.replicas below the number of replicas."},
    [REPLICAS_DIVERGED] = {"diverged_replica", true,
                           "`flotilla salvage` prints the records of groups/*.diverged-* in its "
                           "data directory. Send them again, and remove these directories."},
};

struct findings {
    json_t *problems;
    size_t critical_count;
};

__attribute__((format(printf, 3, 4))) static void
add_problem(struct findings *findings, enum problem problem, const char *format, ...)
{
    const struct problem_row *row = &rows[problem];
    va_list arguments;
    va_start(arguments, format);
    json_t *text = json_vsprintf(format, arguments);
    va_end(arguments);
    size_t place =
        row->is_critical ? findings->critical_count++ : json_array_size(findings->problems);
    json_array_insert_new(findings->problems, place,
                          json_pack("{ss ss so ss}", "code", row->code, "severity",
                                    row->is_critical ? "critical" : "warning", "text", text,
                                    "remedy", row->remedy));
}

/* A reason that quotes the archive may be invalid UTF-8. */
static void add_backup_failure(struct findings *findings, const struct view_broker *broker)
{
    const struct wire_string told = broker->report.backup_failure;
    json_t *reason = told.length > 0 ? json_stringn(told.data, (size_t)told.length) : NULL;
    add_problem(findings, BACKUP_FAILED, "The last work of broker %u on backups has failed%s%s.",
                broker->id, reason != NULL ? ": " : "",
                reason != NULL ? json_string_value(reason) : "");
    json_decref(reason);
}

static void check_report(struct findings *findings, const struct view_broker *broker)
{
    const struct survey_broker_response *report = &broker->report;
    if (broker->is_short_of_room) {
        add_problem(findings, DISK_FULL, "Broker %u takes no new data, because its disk is full.",
                    broker->id);
    } else if (report->disk_free_bytes >= 0 &&
               report->disk_free_bytes < report->disk_total_bytes / DISK_FREE_PARTS -
                                             report->disk_unusable_bytes / DISK_FREE_PARTS) {
        add_problem(findings, DISK_LOW, "The disk of broker %u has only %" PRId64 " MB free.",
                    broker->id, report->disk_free_bytes / 1000000);
    }
    if (broker->failed_replicas > 0) {
        add_problem(findings, REPLICAS_FAILED,
                    "Broker %u has stopped %" PRId64 " replica%s after an error.", broker->id,
                    broker->failed_replicas, text_plural(broker->failed_replicas));
    }
    if (broker->stalled_partitions > 0) {
        add_problem(findings, LEADERS_DAMAGED,
                    "Broker %u leads %" PRId64
                    " partition%s that it cannot serve, because of damaged data.",
                    broker->id, broker->stalled_partitions,
                    text_plural(broker->stalled_partitions));
    }
    if (broker->damaged_replicas > 0) {
        add_problem(findings, REPLICAS_DAMAGED,
                    "Broker %u has %" PRId64 " replica%s with data that it cannot read.",
                    broker->id, broker->damaged_replicas, text_plural(broker->damaged_replicas));
    }
    if (broker->diverged_directories > 0) {
        add_problem(findings, REPLICAS_DIVERGED,
                    "Broker %u keeps %" PRId64
                    " replica%s with acknowledged records that the cluster has lost.",
                    broker->id, broker->diverged_directories,
                    text_plural(broker->diverged_directories));
    }
    if (broker->upload_lag_ms / 60000 >= UPLOAD_LAG_MINUTES_MAX) {
        add_problem(findings, UPLOADS_BEHIND,
                    "Records at broker %u have waited %" PRId64
                    " minutes for their upload to tiered storage.",
                    broker->id, broker->upload_lag_ms / 60000);
    }
    if (report->backup_has_failed) {
        add_backup_failure(findings, broker);
    }
    if (report->backup_is_overdue) {
        add_problem(findings, BACKUP_OVERDUE, "The schedule has missed a backup.");
    }
    if (report->lacks_token_keys) {
        add_problem(findings, NO_TOKEN_KEYS,
                    "Broker %u has no keys for tokens, and refuses them all.", broker->id);
    }
    if (report->certificate_days < 0) {
        add_problem(findings, CERTIFICATE_EXPIRED, "A certificate of broker %u has expired.",
                    broker->id);
    } else if (report->certificate_days < CERTIFICATE_DAYS_MIN) {
        add_problem(findings, CERTIFICATE_EXPIRES,
                    "A certificate of broker %u expires in %d day%s.", broker->id,
                    report->certificate_days, text_plural(report->certificate_days));
    }
}

static void check_archive(struct findings *findings, const struct view_broker *broker)
{
    if (broker->report.archive_ownership == ARCHIVE_FENCED) {
        add_problem(findings, FENCED_FROM_ARCHIVE,
                    "A copy of this cluster, or a later state of it, owns the archive.");
    } else if (broker->report.archive_ownership == ARCHIVE_REPLACED) {
        add_problem(findings, OTHER_ARCHIVE,
                    "The archive of broker %u is not the one that this cluster has claimed.",
                    broker->id);
    }
    if (broker->paused_retentions > 0) {
        add_problem(findings, RETENTION_PAUSED,
                    "Retention has stopped in %" PRId64 " tiered partition%s that broker %u leads.",
                    broker->paused_retentions, text_plural(broker->paused_retentions), broker->id);
    }
    if (broker->objects_ahead > 0) {
        add_problem(findings, OBJECTS_AHEAD,
                    "The archive has %" PRId64
                    " object%s from another history of the partitions that broker %u leads.",
                    broker->objects_ahead, text_plural(broker->objects_ahead), broker->id);
    }
    if (broker->lost_objects > 0) {
        add_problem(findings, OBJECTS_LOST,
                    "The archive lacks %" PRId64
                    " object%s of the partitions that broker %u leads.",
                    broker->lost_objects, text_plural(broker->lost_objects), broker->id);
    }
}

/* A connection that lacks bandwidth is much slower than all that the other end has made. */
static bool has_slow_link(const struct cluster_view *view,
                          const struct survey_broker_response *report)
{
    const struct view_broker *other = view_broker(view, report->slowest_link_to);
    return report->slowest_link_ms >= SLOW_LINK_MS ||
           (report->slowest_link_ms >= FITNESS_SLOW_MS && other != NULL &&
            other->report_state == REPORT_GIVEN &&
            report->slowest_link_ms / FITNESS_SLOW_TIMES >= other->report.slowest_link_ms);
}

/* Names all that holds up writes at a broker that runs. */
static void check_delays(struct findings *findings, const struct cluster_view *view,
                         const struct view_broker *broker)
{
    const struct survey_broker_response *report = &broker->report;
    if (broker->fitness == FITNESS_SLOW_DISK || report->flush_ms >= SLOW_FLUSH_MS) {
        add_problem(findings, DISK_SLOW,
                    "The disk of broker %u has lately been slow; a flush takes %u ms.", broker->id,
                    report->flush_ms);
    }
    if (has_slow_link(view, report)) {
        add_problem(findings, LINK_SLOW, "A round trip from broker %u to broker %u takes %u ms.",
                    broker->id, report->slowest_link_to, report->slowest_link_ms);
    } else if (broker->fitness == FITNESS_SLOW_NETWORK) {
        add_problem(findings, LINK_SLOW, "The round trips of broker %u have lately been slow.",
                    broker->id);
    }
    if (report->broken_link_to != 0) {
        add_problem(findings, LINK_BROKEN,
                    "Broker %u does not reach broker %u, although others do.", broker->id,
                    report->broken_link_to);
    }
    for (enum memory_use use = 0; use < MEMORY_USE_COUNT; use++) {
        if ((report->full_memory_uses >> use & 1) != 0) {
            add_problem(findings, MEMORY_FULL,
                        "Senders wait at broker %u, whose memory for %s is full.", broker->id,
                        memory_use_label(use));
        }
    }
    if (report->has_many_producers) {
        add_problem(findings, MANY_PRODUCERS,
                    "Broker %u has so many idempotent producers that it forgets silent ones after "
                    "15 minutes.",
                    broker->id);
    }
    if (report->refuses_connections) {
        add_problem(findings, CONNECTIONS_FULL, "Broker %u refuses further connections.",
                    broker->id);
    }
}

static void check_broker(struct findings *findings, const struct cluster_view *view,
                         const struct view_broker *broker, bool has_controller)
{
    enum fitness fitness = broker->fitness;
    if (fitness == FITNESS_DISK_HANGS || fitness == FITNESS_DRAINED ||
        (fitness == FITNESS_CUT_OFF && has_controller)) {
        add_problem(findings,
                    fitness == FITNESS_DISK_HANGS ? DISK_HANGS
                    : fitness == FITNESS_DRAINED  ? DRAINED
                                                  : CUT_OFF,
                    "Broker %u %s.", broker->id, fitness_row(fitness)->text);
    }
    if (!broker->is_live) {
        add_problem(findings, BROKER_DOWN, "Broker %u is down.", broker->id);
        return;
    }
    if (broker->replicas_without_vote > 0) {
        add_problem(findings, WITHOUT_VOTE, "Broker %u has %" PRId64 " replica%s without a vote.",
                    broker->id, broker->replicas_without_vote,
                    text_plural(broker->replicas_without_vote));
    }
    if (broker->report_state == REPORT_GIVEN) {
        check_report(findings, broker);
        check_archive(findings, broker);
        check_delays(findings, view, broker);
    } else if (broker->report_state == REPORT_SILENT) {
        add_problem(findings, BROKER_SILENT, "Broker %u has not told its state in time.",
                    broker->id);
    }
}

/* Returns the first partition with the problem that the HTTP client may see, or NULL. */
static const struct view_partition *find_example(const struct filtered_view *filtered,
                                                 enum problem problem)
{
    const struct view_partition *internal = NULL;
    for (size_t i = 0; i < filtered->view->topic_count; i++) {
        const struct view_topic *topic = &filtered->view->topics[i];
        for (uint32_t j = 0; filtered_view_has_topic(filtered, topic, VIEW_MAY_DESCRIBE) &&
                             j < topic->partition_count;
             j++) {
            const struct view_partition *partition = &topic->partitions[j];
            if (problem == LEADERLESS               ? partition->leader != 0
                : problem == UNDER_MIN_ISR          ? !partition->is_under_min_isr
                : problem == PARTITIONS_IN_ONE_RACK ? !partition->needs_one_rack
                                                    : !partition->is_under_replicated) {
                continue;
            }
            if (!topic->is_internal) {
                return partition;
            }
            internal = partition;
        }
    }
    return internal;
}

static void check_partitions(struct findings *findings, const struct filtered_view *filtered,
                             enum problem problem, int64_t count, const char *lack)
{
    if (count == 0) {
        return;
    }
    const struct view_partition *partition = find_example(filtered, problem);
    char example[320] = "";
    if (partition != NULL) {
        snprintf(example, sizeof example, "%s %s-%u", count == 1 ? ":" : ", such as",
                 partition->topic->name, view_partition_number(partition));
    }
    add_problem(findings, problem, "%" PRId64 " %s %s%s.", count,
                count == 1 ? "partition has" : "partitions have", lack, example);
}

static const char *full_stop(const char *text)
{
    const char *last = strrchr(text, '.');
    return last != NULL && last[1] == 0 ? "" : ".";
}

static bool has_problem(const struct view_backlog *backlog, enum problem problem)
{
    return problem == QUEUE_STALLED ? backlog->obstacle != NULL
           : problem == QUEUE_PARKS ? backlog->parked > 0
                                    : backlog->grace_left_ms != UNKNOWN;
}

static void name_queue(struct findings *findings, const struct view_backlog *backlog,
                       enum problem problem)
{
    const char *queue = backlog->queue->name;
    const char *topic = backlog->topic->name;
    if (problem == QUEUE_STALLED) {
        add_problem(findings, problem, "In queue %s of topic %s, %s%s", queue, topic,
                    backlog->obstacle, full_stop(backlog->obstacle));
    } else if (problem == QUEUE_PARKS) {
        add_problem(findings, problem, "Queue %s of topic %s has parked %" PRId64 " job%s.", queue,
                    topic, backlog->parked, text_plural(backlog->parked));
    } else {
        int64_t hours = backlog->grace_left_ms / MS_PER_HOUR + 1;
        add_problem(findings, problem,
                    "Queue %s has unfinished jobs that are past the retention of topic %s, and "
                    "will drop them within %" PRId64 " hour%s.",
                    queue, topic, hours, text_plural(hours));
    }
}

/* Hidden queues count without their names.  state: what their jobs are. */
static void check_queues(struct findings *findings, const struct filtered_view *filtered,
                         enum problem problem, const char *state)
{
    int64_t count = 0;
    int64_t named = 0;
    for (size_t i = 0; i < filtered->view->topic_count; i++) {
        const struct view_topic *topic = &filtered->view->topics[i];
        for (const struct view_backlog *each = topic->backlogs; each != NULL; each = each->next) {
            count += has_problem(each, problem);
            if (has_problem(each, problem) && named < NAMED_MAX &&
                filtered_view_has_backlog(filtered, each)) {
                named++;
                name_queue(findings, each, problem);
            }
        }
    }
    if (count > named) {
        add_problem(findings, problem, "Jobs are %s in %" PRId64 " %squeue%s.", state,
                    count - named, named > 0 ? "more " : "", text_plural(count - named));
    }
}

static void check_delay_topics(struct findings *findings, const struct filtered_view *filtered)
{
    int64_t count = 0;
    int64_t named = 0;
    for (size_t i = 0; i < filtered->view->topic_count; i++) {
        const struct view_topic *topic = &filtered->view->topics[i];
        const char *obstacle = topic->delay.obstacle;
        count += obstacle != NULL;
        if (obstacle != NULL && named < NAMED_MAX &&
            filtered_view_has_topic(filtered, topic, VIEW_MAY_DESCRIBE)) {
            named++;
            add_problem(findings, DELAY_STALLED, "In delay topic %s, %s%s", topic->name, obstacle,
                        full_stop(obstacle));
        }
    }
    if (count > named) {
        add_problem(findings, DELAY_STALLED, "Messages are stalled in %" PRId64 " %sdelay topic%s.",
                    count - named, named > 0 ? "more " : "", text_plural(count - named));
    }
}

static void check_sole_controller(struct findings *findings, const struct cluster_view *view)
{
    for (size_t i = 0; i < view->broker_count; i++) {
        if (view->brokers[i].is_sole_controller && view->broker_count > 1) {
            add_problem(findings, SOLE_CONTROLLER,
                        "Broker %u would found a second cluster on a new disk.",
                        view->brokers[i].id);
        }
    }
}

/* Returns what the failure of a single broker would do to the topic, or NULL. */
static const char *fragility_of(const struct view_topic *topic)
{
    if (topic->fewest_replicas == 1) {
        return "has one replica, so a restart stops it and a lost disk loses it";
    }
    if (topic->fewest_replicas == 2) {
        return "has two replicas, so the restart of either broker stops it";
    }
    return topic->insync_replicas_min >= topic->fewest_replicas
               ? "demands all replicas in min.insync.replicas, so a restart stops writes with "
                 "acks=all"
               : NULL;
}

/* On a single broker this would name every topic, and no change of a topic would help. */
static void check_fragile_topics(struct findings *findings, const struct filtered_view *filtered)
{
    int64_t count = 0;
    int64_t named = 0;
    for (size_t i = 0; filtered->view->broker_count > 1 && i < filtered->view->topic_count; i++) {
        const struct view_topic *topic = &filtered->view->topics[i];
        const char *fragility = fragility_of(topic);
        count += fragility != NULL;
        if (fragility != NULL && named < NAMED_MAX &&
            filtered_view_has_topic(filtered, topic, VIEW_MAY_DESCRIBE)) {
            named++;
            add_problem(findings, FRAGILE_TOPIC, "Topic %s %s.", topic->name, fragility);
        }
    }
    if (count > named) {
        add_problem(findings, FRAGILE_TOPIC,
                    "The failure of one broker would stop %" PRId64 " %stopic%s.", count - named,
                    named > 0 ? "more " : "", text_plural(count - named));
    }
}

void health_judge(const struct filtered_view *filtered, json_t *document)
{
    const struct cluster_view *view = filtered->view;
    struct findings findings = {.problems = json_array()};
    if (view->controller == 0) {
        add_problem(&findings, NO_CONTROLLER, "The controllers have no leader.");
    }
    if (!view->has_metadata) {
        add_problem(&findings, NO_METADATA, "Broker %u has not loaded the metadata of the cluster.",
                    view->own_id);
    }
    for (size_t i = 0; i < view->broker_count; i++) {
        check_broker(&findings, view, &view->brokers[i], view->controller != 0);
    }
    check_partitions(&findings, filtered, LEADERLESS, view->leaderless, "no leader");
    check_partitions(&findings, filtered, UNDER_REPLICATED, view->under_replicated,
                     "too few replicas in sync");
    check_partitions(&findings, filtered, UNDER_MIN_ISR, view->under_min_isr,
                     "fewer replicas in sync than min.insync.replicas");
    if (view->lacks_leader_rack) {
        add_problem(&findings, UNKNOWN_LEADER_RACK, "No broker is in preferred_leader_rack.");
    }
    if (view->controller_rack != NULL) {
        add_problem(&findings, CONTROLLERS_IN_ONE_RACK,
                    "The controllers have no majority without rack %s.", view->controller_rack);
    }
    check_partitions(&findings, filtered, PARTITIONS_IN_ONE_RACK, view->needing_one_rack,
                     "no majority without one of the racks");
    const char *status = json_array_size(findings.problems) > 0 ? "warning" : "ok";
    check_queues(&findings, filtered, QUEUE_STALLED, "stalled");
    check_queues(&findings, filtered, QUEUE_OVERDUE, "past their retention");
    check_queues(&findings, filtered, QUEUE_PARKS, "parked");
    check_delay_topics(&findings, filtered);
    check_sole_controller(&findings, view);
    check_fragile_topics(&findings, filtered);
    json_object_set_new(document, "status",
                        json_string(findings.critical_count > 0 ? "critical" : status));
    json_object_set_new(document, "problems", findings.problems);
}
