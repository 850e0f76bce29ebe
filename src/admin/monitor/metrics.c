/* SPDX-License-Identifier: Apache-2.0
 *
 * metrics.c -- the table of metrics and its Prometheus text.
 *
 * A row of the table names the counter that it prints, unless a function here computes the value.
 * view_metrics.c has the metrics that need a response from shards or other brokers.
 */
#include "admin/monitor/metrics.h"

#include "admin/view/observer.h"
#include "admin/view/view_metrics.h"
#include "base/assert.h"
#include "base/version.h"
#include "broker/api/request_table.h"
#include "broker/connection/request.h"
#include "broker/fitness/vote_watch.h"
#include "broker/login/jwks_keeper.h"
#include "broker/ownership/archive_store.h"
#include "broker/peer/certificate_watch.h"
#include "broker/state/broker_process.h"
#include "io/process.h"
#include "io/turn_meter.h"

#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

/* Metrics that a function here computes for each request. */
#define FLUSH_SECONDS "flotilla_log_flush_seconds"
#define WAL_THRESHOLD "flotilla_wal_threshold_bytes"
#define DISK_CONGESTED "flotilla_disk_congested"
#define STAGE_SECONDS "flotilla_produce_stage_seconds"
#define TURN_SECONDS "flotilla_shard_turn_seconds"
#define BUSY_SECONDS "flotilla_shard_busy_seconds_total"
#define REPLICAS_WITHOUT_VOTE "flotilla_replicas_without_vote"
#define LAST_SCRUB "flotilla_scrub_last_pass_timestamp_seconds"
#define REQUEST_SECONDS "flotilla_request_duration_seconds"
#define OLD_PEER_REQUESTS "inter_broker_requests_total"
#define OLD_PEER_REQUEST_SECONDS "inter_broker_request_duration_seconds"
#define PEER_REQUESTS "flotilla_" OLD_PEER_REQUESTS
#define PEER_REQUEST_SECONDS "flotilla_" OLD_PEER_REQUEST_SECONDS
#define BUILD_INFO "flotilla_build_info"
#define START_SECONDS "process_start_time_seconds"
#define OPEN_FILES "process_open_fds"
#define OPEN_FILES_MAX "process_max_fds"
#define CERTIFICATE_DAYS "flotilla_certificate_days_left"
#define LISTENER_CERTIFICATE_DAYS "flotilla_listener_certificate_days_left"
#define OAUTH_KEYS "flotilla_oauth_keys"
#define OAUTH_FAILURES "flotilla_oauth_jwks_failures_total"
#define ARCHIVE_MEMORY "flotilla_archive_memory_bytes"
#define MEMORY_USED "flotilla_memory_used_bytes"
#define MEMORY_LIMIT "flotilla_memory_limit_bytes"
#define RESIDENT_BYTES "process_resident_memory_bytes"
#define PROCESSOR_SECONDS "process_cpu_seconds_total"

enum metric_source {
    FROM_BROKER,
    FROM_BROKER_MS,
    FROM_BROKER_MS_MAX,
    FROM_REPLICAS,
    FROM_LOG,
    FROM_ADMIN,
    FROM_LISTENERS,
    FROM_STORE,
    COMPUTED_WHEN_ASKED
};

struct metric_row {
    const char *name;
    const char *labels; /* "" or "role=\"leader\"" */
    const char *kind;   /* Prometheus' type: "counter", "gauge", "histogram" */
    const char *text;
    enum metric_source source;
    size_t offset; /* of the counter in the source's stats */
};

#define BROKER(name, labels, kind, member, text)                                                   \
    {                                                                                              \
        name, labels, kind, text, FROM_BROKER, offsetof(struct broker_stats, member)               \
    }
/* Prints a counter of milliseconds as seconds. */
#define BROKER_MS(name, labels, kind, member, text)                                                \
    {                                                                                              \
        name, labels, kind, text, FROM_BROKER_MS, offsetof(struct broker_stats, member)            \
    }
/* Does the same for the highest gauge of all shards. */
#define BROKER_MS_MAX(name, member, text)                                                          \
    {                                                                                              \
        name, "", "gauge", text, FROM_BROKER_MS_MAX, offsetof(struct broker_stats, member)         \
    }
#define AUTHENTICATIONS(mechanism, member, text)                                                   \
    BROKER("flotilla_authentications_total", "mechanism=\"" mechanism "\",result=\"accepted\"",    \
           "counter", connection.member.accepted, text),                                           \
        BROKER("flotilla_authentications_total", "mechanism=\"" mechanism "\",result=\"refused\"", \
               "counter", connection.member.refused, "")
#define REPLICAS(name, labels, kind, member, text)                                                 \
    {                                                                                              \
        name, labels, kind, text, FROM_REPLICAS, offsetof(struct replica_stats, member)            \
    }
#define LOG(name, labels, kind, member, text)                                                      \
    {                                                                                              \
        name, labels, kind, text, FROM_LOG, offsetof(struct log_stream_stats, member)              \
    }

#define ADMIN(name, labels, member, text)                                                          \
    {                                                                                              \
        name, labels, "counter", text, FROM_ADMIN, offsetof(struct admin_stats, member)            \
    }
#define LISTENERS(name, kind, member, text)                                                        \
    {                                                                                              \
        name, "listener=\"...\"", kind, text, FROM_LISTENERS,                                      \
            offsetof(struct client_listener, member)                                               \
    }

#define STORE(name, labels, member, text)                                                          \
    {                                                                                              \
        name, labels, "counter", text, FROM_STORE, offsetof(struct io_store_stats, member)         \
    }

#define COMPUTED(name, labels, kind, text)                                                         \
    {                                                                                              \
        name, labels, kind, text, COMPUTED_WHEN_ASKED, 0                                           \
    }

/* All metrics, in the order in which they are printed.  Rows of one name differ in their labels. */
static const struct metric_row rows[] = {
    BROKER("flotilla_connections_open", "", "gauge", connections_open, "Open client connections."),
    BROKER("flotilla_connections_total", "result=\"accepted\"", "counter", connections_accepted,
           "Client connections: accepted, refused at a limit, or closed after invalid input."),
    BROKER("flotilla_connections_total", "result=\"refused\"", "counter", connections_refused, ""),
    BROKER("flotilla_connections_total", "result=\"bad_input\"", "counter",
           connections_closed_bad_input, ""),
    LISTENERS("flotilla_listener_connections", "gauge", connections_open,
              "Open client connections, with those in the TLS handshake."),
    LISTENERS("flotilla_listener_connections_accepted_total", "counter", connections_accepted,
              "Client connections accepted."),
    LISTENERS("flotilla_listener_connections_refused_total", "counter", connections_refused,
              "Client connections refused at a limit."),
    LISTENERS("flotilla_listener_tls_handshakes_failed_total", "counter", handshakes_failed,
              "TLS handshakes of clients that have failed."),
    ADMIN("flotilla_admin_authentications_total", "result=\"accepted\"", admin.logins_accepted,
          "Authentications at the admin port; throttled: not checked, after many failures of the "
          "address."),
    ADMIN("flotilla_admin_authentications_total", "result=\"refused\"", admin.logins_refused, ""),
    ADMIN("flotilla_admin_authentications_total", "result=\"throttled\"", admin.logins_throttled,
          ""),
    ADMIN("flotilla_admin_denials_total", "", admin.denials,
          "Requests to the admin port whose sender lacked the permission."),
    ADMIN("flotilla_admin_connections_refused_total", "", admin.connections_refused,
          "Connections to the admin port refused at a limit."),
    ADMIN("flotilla_admin_tls_handshakes_failed_total", "", admin.handshakes_failed,
          "Connections to the admin port that have ended without a complete TLS handshake."),
    ADMIN("flotilla_registry_responses_total", "result=\"ok\"", registry.responses_ok,
          "Responses of the schema registry's REST API; refused: status 4xx; failed: status 5xx."),
    ADMIN("flotilla_registry_responses_total", "result=\"refused\"", registry.responses_refused,
          ""),
    ADMIN("flotilla_registry_responses_total", "result=\"failed\"", registry.responses_failed, ""),
    ADMIN("flotilla_registry_cache_hits_total", "", registry.cache_hits,
          "Requests for a schema by id or GUID that this broker has answered from its cache."),
    ADMIN("flotilla_registry_authentications_total", "result=\"accepted\"",
          registry.logins_accepted,
          "Authentications at the schema registry, with the results of the admin port."),
    ADMIN("flotilla_registry_authentications_total", "result=\"refused\"", registry.logins_refused,
          ""),
    ADMIN("flotilla_registry_authentications_total", "result=\"throttled\"",
          registry.logins_throttled, ""),
    ADMIN("flotilla_registry_connections_refused_total", "", registry.connections_refused,
          "Connections to the schema registry refused at a limit."),
    ADMIN("flotilla_registry_tls_handshakes_failed_total", "", registry.handshakes_failed,
          "Connections to the schema registry that have ended without a complete TLS handshake."),
    AUTHENTICATIONS("PLAIN", sasl[SASL_PLAIN],
                    "Authentications of clients; none: refused before a mechanism was agreed."),
    AUTHENTICATIONS("SCRAM-SHA-256", sasl[SASL_SCRAM_SHA_256], ""),
    AUTHENTICATIONS("SCRAM-SHA-512", sasl[SASL_SCRAM_SHA_512], ""),
    AUTHENTICATIONS("OAUTHBEARER", sasl[SASL_OAUTHBEARER], ""),
    AUTHENTICATIONS("certificate", certificate, ""),
    BROKER("flotilla_authentications_total", "mechanism=\"none\",result=\"refused\"", "counter",
           connection.refused_without_mechanism, ""),
    BROKER("flotilla_reauthentications_total", "", "counter", connection.reauthentications,
           "Accepted authentications that renewed the session of an open connection."),
    BROKER("flotilla_connections_closed_total", "reason=\"authentication_timeout\"", "counter",
           connection.closed_authentication_timeout,
           "Client connections closed at a deadline, at a limit of memory, with their user, or by "
           "a broker that is cut off."),
    BROKER("flotilla_connections_closed_total", "reason=\"unauthenticated_limit\"", "counter",
           connection.closed_unauthenticated_limit, ""),
    BROKER("flotilla_connections_closed_total", "reason=\"session_expired\"", "counter",
           connection.closed_session_expired, ""),
    BROKER("flotilla_connections_closed_total", "reason=\"user_deleted\"", "counter",
           connection.closed_user_deleted, ""),
    BROKER("flotilla_connections_closed_total", "reason=\"request_memory\"", "counter",
           connection.closed_request_memory, ""),
    BROKER("flotilla_connections_closed_total", "reason=\"cut_off\"", "counter",
           connection.closed_cut_off, ""),
    BROKER("flotilla_unauthenticated_connections", "", "gauge", connection.unauthenticated_open,
           "Open connections that have yet to authenticate."),
    BROKER("flotilla_unauthenticated_bytes", "", "gauge", connection.unauthenticated_bytes,
           "Memory charged to unauthenticated_bytes_max."),
    BROKER("flotilla_request_memory_bytes", "", "gauge", connection.request_bytes,
           "Memory charged to requests_bytes_max."),
    BROKER("flotilla_request_memory_waits_total", "", "counter", connection.request_memory_waits,
           "Times that a connection paused because requests_bytes_max was reached."),
    BROKER("flotilla_authorization_denials_total", "resource=\"topic\"", "counter",
           access.denied_topic,
           "Permissions that clients were denied, by the type of the resource."),
    BROKER("flotilla_authorization_denials_total", "resource=\"group\"", "counter",
           access.denied_group, ""),
    BROKER("flotilla_authorization_denials_total", "resource=\"cluster\"", "counter",
           access.denied_cluster, ""),
    BROKER("flotilla_authorization_denials_total", "resource=\"transactional_id\"", "counter",
           access.denied_transactional_id, ""),
    BROKER("flotilla_quota_throttled_requests_total", "quota=\"produce\"", "counter",
           quota.throttled_requests[QUOTA_PRODUCE],
           "Requests whose client was delayed by a quota."),
    BROKER("flotilla_quota_throttled_requests_total", "quota=\"fetch\"", "counter",
           quota.throttled_requests[QUOTA_FETCH], ""),
    BROKER("flotilla_quota_throttled_requests_total", "quota=\"request\"", "counter",
           quota.throttled_requests[QUOTA_REQUEST], ""),
    BROKER("flotilla_quota_throttled_requests_total", "quota=\"mutation\"", "counter",
           quota.throttled_requests[QUOTA_MUTATION], ""),
    BROKER_MS("flotilla_quota_throttled_seconds_total", "quota=\"produce\"", "counter",
              quota.throttled_ms[QUOTA_PRODUCE], "Sum of the delays that quotas gave to clients."),
    BROKER_MS("flotilla_quota_throttled_seconds_total", "quota=\"fetch\"", "counter",
              quota.throttled_ms[QUOTA_FETCH], ""),
    BROKER_MS("flotilla_quota_throttled_seconds_total", "quota=\"request\"", "counter",
              quota.throttled_ms[QUOTA_REQUEST], ""),
    BROKER_MS("flotilla_quota_throttled_seconds_total", "quota=\"mutation\"", "counter",
              quota.throttled_ms[QUOTA_MUTATION], ""),
    BROKER("flotilla_quota_connections_refused_total", "", "counter", quota.connections_refused,
           "Connections closed because their address was above its connection_creation_rate."),
    BROKER("flotilla_quota_accounts_evicted_total", "", "counter", quota.accounts_evicted,
           "Times that a client's use of a quota was forgotten because the table of accounts was "
           "full."),
    BROKER("flotilla_produce_requests_total", "", "counter", produce_requests,
           "Produce requests received."),
    BROKER("flotilla_produce_records_total", "", "counter", produce_records,
           "Records appended to partitions that this broker leads."),
    BROKER("flotilla_produce_bytes_total", "", "counter", produce_bytes,
           "Bytes of record batches appended to partitions that this broker leads."),
    BROKER("flotilla_produce_errors_total", "", "counter", produce_errors,
           "Partitions in Produce requests that were answered with an error."),
    BROKER("flotilla_coordinator_groups", "protocol=\"classic\"", "gauge", classic_groups,
           "Consumer groups that this broker coordinates."),
    BROKER("flotilla_coordinator_groups", "protocol=\"consumer\"", "gauge", modern_groups, ""),
    BROKER("flotilla_coordinator_groups", "protocol=\"streams\"", "gauge", streams_groups, ""),
    BROKER("flotilla_coordinator_groups", "protocol=\"share\"", "gauge", share_groups, ""),
    BROKER("flotilla_coordinator_rebalances_total", "", "counter", rebalances,
           "New generations and new target assignments of consumer groups."),
    BROKER("flotilla_coordinator_members_expelled_total", "", "counter", members_expelled,
           "Members that groups of the consumer protocol have removed after a timeout."),
    BROKER("flotilla_fetch_requests_total", "", "counter", fetch_requests,
           "Fetch requests received."),
    BROKER("flotilla_fetch_bytes_total", "", "counter", fetch_bytes,
           "Bytes of record batches sent to consumers."),
    BROKER("flotilla_fetch_errors_total", "", "counter", fetch_errors,
           "Partitions in Fetch requests that were answered with an error."),
    BROKER("flotilla_remote_read_bytes_total", "", "counter", remote_read_bytes,
           "Bytes downloaded from the archive for readers of tiered topics."),
    BROKER("flotilla_remote_read_errors_total", "", "counter", remote_read_errors,
           "Such downloads that failed, were slow, or met a lost or damaged object."),
    BROKER("flotilla_remote_cache_bytes", "", "gauge", remote_cache_bytes,
           "Memory that holds such downloads."),
    BROKER("flotilla_fetch_sessions", "", "gauge", fetch_sessions,
           "Incremental fetch sessions (KIP-227) that this broker keeps."),
    BROKER("flotilla_fetch_session_partitions", "", "gauge", fetch_session_partitions,
           "Partitions in all fetch sessions."),
    BROKER("flotilla_fetch_sessions_evicted_total", "", "counter", fetch_sessions_evicted,
           "Unused fetch sessions that were removed to make room for new ones."),
    BROKER("flotilla_fetch_sessions_refused_total", "", "counter", fetch_sessions_refused,
           "Fetches that asked for a session and got none, because there was no room."),
    BROKER("flotilla_leaders_handed_over_total", "", "counter", leaders_transferred,
           "Partitions whose leadership this broker transferred to their preferred leader."),
    BROKER("flotilla_inter_broker_unauthorized_total", "", "counter", inter_broker_unauthorized,
           "Inter-broker requests refused because the sender did not prove to be a broker of this "
           "cluster."),
    REPLICAS("flotilla_raft_groups", "role=\"leader\"", "gauge", groups_leading,
             "Raft groups on this broker: led by it, running, or stopped by an error."),
    REPLICAS("flotilla_raft_groups", "role=\"any\"", "gauge", groups_running, ""),
    REPLICAS("flotilla_raft_groups", "role=\"failed\"", "gauge", groups_failed, ""),
    REPLICAS("flotilla_raft_groups_leaderless", "", "gauge", groups_leaderless,
             "Raft groups on this broker that know no leader."),
    REPLICAS("flotilla_raft_elections_won_total", "", "counter", elections_won,
             "Elections won by replicas of this broker."),
    REPLICAS("flotilla_raft_peers_missed_total", "", "counter", peers_missed,
             "Times that another broker was silent for an election timeout."),
    REPLICAS("flotilla_raft_frames_total", "direction=\"sent\"", "counter", frames_sent,
             "Frames exchanged with other brokers; a frame carries Raft messages of many groups."),
    REPLICAS("flotilla_raft_frames_total", "direction=\"received\"", "counter", frames_received,
             ""),
    REPLICAS("flotilla_raft_messages_total", "direction=\"sent\"", "counter", messages_sent,
             "Raft messages in these frames; dropped: there was no connection or no group for "
             "them."),
    REPLICAS("flotilla_raft_messages_total", "direction=\"received\"", "counter", messages_received,
             ""),
    REPLICAS("flotilla_raft_messages_total", "direction=\"dropped\"", "counter", messages_dropped,
             ""),
    REPLICAS("flotilla_corrupt_reads_total", "", "counter", corrupt_reads,
             "Times that damaged data was found in the log of a running Raft group."),
    REPLICAS("flotilla_replicas_quarantined_total", "", "counter", replicas_quarantined,
             "Damaged replicas that were moved aside and replaced by empty ones."),
    REPLICAS("flotilla_diverged_directories", "", "gauge", diverged_directories,
             "Directories groups/*.diverged-*: replicas that were kept aside, because they have "
             "committed records that their partition has lost."),
    REPLICAS("flotilla_replicas_rejoined_total", "", "counter", replicas_rejoined,
             "Replicas that came back empty and have their vote again."),
    REPLICAS("flotilla_scrubbed_bytes_total", "", "counter", scrubbed_bytes,
             "Bytes that the scrubber read from the disk to look for damage."),
    REPLICAS("flotilla_scrub_damage_found_total", "", "counter", scrub_damage_found,
             "Damaged logs, snapshots and group records that the scrubber found."),
    REPLICAS("flotilla_scrub_passes_total", "", "counter", scrub_passes,
             "Passes of the scrubber over all data of a shard."),
    BROKER("flotilla_partition_transactions", "state=\"open\"", "gauge",
           partition_open_transactions,
           "Open transactions in the partitions that this broker leads, and aborted ones that its "
           "replicas hold in memory."),
    BROKER("flotilla_partition_transactions", "state=\"aborted\"", "gauge",
           partition_aborted_transactions, ""),
    BROKER("flotilla_partitions_with_late_transactions", "", "gauge",
           partitions_with_late_transactions,
           "Partitions led here in which a transaction is open a third longer than "
           "transaction_max_timeout_ms."),
    BROKER("flotilla_shards_short_of_disk", "", "gauge", shards_short_of_space,
           "Shards that take no new data, because the disk is nearly full."),
    BROKER("flotilla_broker_unfit", "", "gauge", is_unfit,
           "1 while the broker is not fit to lead; /v1/brokers has the reason."),
    BROKER("flotilla_replicas_catching_up", "", "gauge", replicas_catching_up,
           "Replicas that have not been in sync since the start."),
    BROKER("flotilla_balance_moves_total", "", "counter", balance_moves,
           "Reassignments that the balancer has started."),
    BROKER("flotilla_producers_expired_early_total", "", "counter", producers_expired_early,
           "Idempotent producers that a partition forgot because of producers_bytes_max."),
    BROKER("flotilla_shards_with_hung_disk", "", "gauge", shards_with_hung_disk,
           "Shards whose flush makes no progress; other brokers count this broker as down."),
    BROKER_MS("flotilla_backup_timestamp_seconds", "", "gauge", backup_time_ms,
              "Time of the newest whole backup. 0 without one, and on all brokers but the "
              "controller leader."),
    BROKER("flotilla_backup_bytes", "", "gauge", backup_bytes,
           "Size of the newest whole backup, on the controller leader."),
    BROKER("flotilla_backup_overdue", "", "gauge", backup_is_overdue,
           "1 on the controller leader while a backup is a whole backup_interval_ms late."),
    BROKER("flotilla_archive_not_owned", "", "gauge", archive_is_not_owned,
           "1 while another cluster has claimed the archive, or the archive lacks this cluster's "
           "marker."),
    BROKER("flotilla_backup_unknown_bytes", "", "gauge", backup_unknown_bytes,
           "Size of the objects that no backup names and that are kept for now, on the controller "
           "leader."),
    BROKER("flotilla_backups_failed_total", "", "counter", backups_failed,
           "Backups that this broker has begun as the controller leader, and not completed."),
    BROKER("flotilla_compactions_total", "result=\"ok\"", "counter", compactions,
           "Compactions of partitions."),
    BROKER("flotilla_compactions_total", "result=\"error\"", "counter", compactions_failed, ""),
    BROKER("flotilla_compaction_read_bytes_total", "", "counter", compaction_read_bytes,
           "Bytes of logs read by compaction."),
    BROKER("flotilla_compaction_saved_bytes_total", "", "counter", compaction_saved_bytes,
           "Bytes by which compaction made logs smaller."),
    BROKER("flotilla_compaction_removed_records_total", "", "counter", compaction_records_removed,
           "Records removed by compaction."),
    BROKER("flotilla_compaction_removed_tombstones_total", "", "counter",
           compaction_tombstones_removed, "Tombstones among the records removed by compaction."),
    BROKER("flotilla_compacted_topics_bytes", "part=\"dirty\"", "gauge", compaction_dirty_bytes,
           "Bytes in closed segments of compacted topics, not compacted yet (dirty) and compacted "
           "(clean)."),
    BROKER("flotilla_compacted_topics_bytes", "part=\"clean\"", "gauge", compaction_clean_bytes,
           ""),
    BROKER("flotilla_share_sessions", "", "gauge", share.sessions,
           "Share sessions of share consumers at this broker."),
    BROKER("flotilla_share_partitions", "", "gauge", share.partitions,
           "Pairs of a share group and a partition that this broker leads."),
    BROKER("flotilla_share_waiting_fetches", "", "gauge", share.waiting_fetches,
           "Fetches of share consumers that wait for records, counted in each partition."),
    BROKER("flotilla_share_lag_records", "", "gauge", share.lag,
           "Records of these partitions that their share groups have neither finished nor parked."),
    BROKER_MS_MAX("flotilla_share_oldest_record_age_seconds", share.oldest_age_ms,
                  "Age of the oldest of these records, by its timestamp."),
    BROKER("flotilla_share_records", "state=\"acquired\"", "gauge", share.acquired,
           "Delivered and unfinished records: held by a member, waiting for another attempt or "
           "for the dead-letter topic, or parked."),
    BROKER("flotilla_share_records", "state=\"retrying\"", "gauge", share.retrying, ""),
    BROKER("flotilla_share_records", "state=\"archiving\"", "gauge", share.archiving, ""),
    BROKER("flotilla_share_records", "state=\"parked\"", "gauge", share.parked, ""),
    BROKER("flotilla_share_overdue_partitions", "", "gauge", share.overdue_partitions,
           "Pairs of a share group and a partition with unfinished records that only the group's "
           "grace period keeps from retention."),
    BROKER("flotilla_share_deliveries_total", "", "counter", share.delivered,
           "Records that share consumers have acquired."),
    BROKER("flotilla_share_redeliveries_total", "", "counter", share.redelivered,
           "Deliveries after a failed attempt."),
    BROKER("flotilla_share_attempts_total", "result=\"accepted\"", "counter", share.accepted,
           "Deliveries by their end. A closed share session releases its records."),
    BROKER("flotilla_share_attempts_total", "result=\"released\"", "counter", share.released, ""),
    BROKER("flotilla_share_attempts_total", "result=\"rejected\"", "counter", share.rejected, ""),
    BROKER("flotilla_share_attempts_total", "result=\"timed_out\"", "counter", share.timed_out, ""),
    BROKER("flotilla_share_dead_letters_total", "", "counter", share.dead_letters,
           "Records that share groups have written to their dead-letter topics."),
    BROKER("flotilla_share_dropped_records_total", "reason=\"given_up\"", "counter", share.dropped,
           "Records that ended neither accepted nor as dead letters: abandoned by a group with "
           "share.give.up.action=drop, deleted by retention or DeleteRecords, or removed by "
           "compaction."),
    BROKER("flotilla_share_dropped_records_total", "reason=\"deleted\"", "counter", share.overtaken,
           ""),
    BROKER("flotilla_share_dropped_records_total", "reason=\"compacted\"", "counter",
           share.compacted, ""),
    BROKER("flotilla_share_state_writes_total", "", "counter", share.state_writes,
           "Writes of this broker's leaders to __share_group_state."),
    BROKER("flotilla_delayed_records", "", "gauge", delay.waiting,
           "Records that wait in the partitions of delay topics that this broker leads."),
    BROKER("flotilla_delayed_records_forwarded_total", "", "counter", delay.forwarded,
           "Delayed records that this broker has brought to their target."),
    BROKER("flotilla_delayed_partitions_stalled", "", "gauge", delay.stalled,
           "Partitions led here whose target has taken none of their due records for 30 seconds."),
    BROKER("flotilla_delayed_limit_refusals_total", "", "counter", delay.refused,
           "Batches that this broker refused at delayed_records_max."),
    BROKER("flotilla_tier_uploaded_bytes_total", "", "counter", tier.uploaded_bytes,
           "Bytes that this broker has uploaded to tiered storage."),
    BROKER("flotilla_tier_upload_failures_total", "", "counter", tier.failed_uploads,
           "Uploads to tiered storage that have failed; the broker repeats them."),
    BROKER_MS_MAX("flotilla_tier_upload_lag_seconds", tier.upload_lag_ms,
                  "Time for which the oldest records that are due for tiered storage have waited, "
                  "in the partitions that this broker leads."),
    BROKER("flotilla_tier_deleted_objects_total", "", "counter", tier.deleted_objects,
           "Objects that this broker has deleted from tiered storage."),
    BROKER("flotilla_tier_repaired_objects_total", "", "counter", tier.repaired_objects,
           "Objects that the archive had lost, and that this broker has uploaded again."),
    BROKER("flotilla_tier_unknown_objects", "", "gauge", tier.unknown_objects,
           "Objects that wait for archive_orphan_retention_ms, in the partitions that this broker "
           "leads."),
    BROKER("flotilla_tier_objects_ahead", "", "gauge", tier.objects_ahead,
           "Objects with records that these partitions have lost: beyond their ends, or replaced."),
    BROKER("flotilla_tier_lost_objects", "", "gauge", tier.lost_objects,
           "Objects of these partitions that the archive lacks, and whose records the leader has "
           "dropped."),
    BROKER("flotilla_transactional_ids", "", "gauge", txn.ids,
           "Transactional ids that this broker coordinates."),
    BROKER("flotilla_transactions", "state=\"open\"", "gauge", txn.open,
           "Transactions that this broker coordinates: open, or decided and waiting for their "
           "markers (ending)."),
    BROKER("flotilla_transactions", "state=\"ending\"", "gauge", txn.ending, ""),
    BROKER("flotilla_transactions_ended_total", "result=\"committed\"", "counter", txn.committed,
           "Transactions whose markers were all written."),
    BROKER("flotilla_transactions_ended_total", "result=\"aborted\"", "counter", txn.aborted, ""),
    BROKER("flotilla_transaction_timeouts_total", "", "counter", txn.timed_out,
           "Transactions that the coordinator aborted at their timeout."),
    BROKER("flotilla_transaction_limit_refusals_total", "", "counter", txn.refused,
           "Requests that a transaction coordinator refused at a limit of memory."),
    BROKER("flotilla_transaction_marker_retries_total", "", "counter", txn.marker_retries,
           "Markers that were sent again, because a partition's leader changed or was slow."),
    BROKER("flotilla_transaction_verification_failures_total", "", "counter",
           txn.verifications_failed,
           "First writes of a transaction to a partition that the coordinator did not confirm."),
    LOG("flotilla_log_flushes_total", "", "counter", flushes,
        "Flushes to the disk; each makes writes of one or many Raft groups durable."),
    LOG("flotilla_log_written_bytes_total", "", "counter", bytes_written,
        "Bytes written by these flushes."),
    LOG("flotilla_log_recycled_segments_total", "", "counter", recycled_segments,
        "Segments that began in the file of a deleted one."),
    LOG("flotilla_wal_flushes_total", "", "counter", wal_flushes,
        "Flushes that went through the write-ahead stream."),
    LOG("flotilla_wal_written_bytes_total", "", "counter", wal_bytes,
        "Bytes written to the write-ahead stream."),
    LOG("flotilla_wal_overflows_total", "", "counter", wal_overflows,
        "Flushes that found the write-ahead stream full, and synced each file instead."),
    LOG("flotilla_wal_write_backs_total", "", "counter", wal_write_backs,
        "Times that the files of logs were synced to free space in the write-ahead stream."),
    LOG("flotilla_wal_live_bytes", "", "gauge", wal_live_bytes,
        "Bytes of the write-ahead stream that a start after a crash would replay."),
    COMPUTED(TURN_SECONDS, "", "histogram",
             "Duration of a turn of a shard's event loop; new requests wait for its end."),
    COMPUTED(BUSY_SECONDS, "shard=\"...\"", "counter",
             "Time that a shard has spent in turns; the rate is its busy share."),
    COMPUTED(FLUSH_SECONDS, "", "histogram",
             "Duration of a flush, its wait for the disk included."),
    COMPUTED(WAL_THRESHOLD, "", "gauge",
             "Size up to which an append goes through the write-ahead stream."),
    COMPUTED(DISK_CONGESTED, "", "gauge",
             "1 after flushes have queued in the disk for seconds, and for up to a minute longer."),
    COMPUTED(STAGE_SECONDS, "stage=\"...\"", "histogram",
             "Time of an acknowledged batch in its leader, by stage: queue, write, flush and "
             "replication."),
    COMPUTED(REPLICAS_WITHOUT_VOTE, "", "gauge",
             "Replicas of this broker that should have a vote and have none yet; absent until the "
             "metadata is loaded."),
    COMPUTED(LAST_SCRUB, "", "gauge",
             "Time when the scrubber had last read all data; 0 before its first pass has ended."),
    COMPUTED(PEER_REQUESTS, "request=\"...\",result=\"ok\"", "counter",
             "Requests sent to other brokers."),
    COMPUTED(PEER_REQUESTS, "request=\"...\",result=\"error\"", "counter", ""),
    COMPUTED(PEER_REQUEST_SECONDS, "request=\"...\"", "histogram",
             "Time from sending a request to another broker until its answer."),
    COMPUTED(OLD_PEER_REQUESTS, "request=\"...\",result=\"...\"", "counter",
             "Older name of " PEER_REQUESTS "."),
    COMPUTED(OLD_PEER_REQUEST_SECONDS, "request=\"...\"", "histogram",
             "Older name of " PEER_REQUEST_SECONDS "."),
    COMPUTED(REQUEST_SECONDS, "request=\"...\"", "histogram",
             "Time from the arrival of a client's request until its response is ready; includes a "
             "Fetch's wait for records."),
    COMPUTED(CERTIFICATE_DAYS, "", "gauge",
             "Whole days until the certificate of this broker or of its CA expires; negative "
             "afterwards."),
    COMPUTED(
        LISTENER_CERTIFICATE_DAYS, "listener=\"...\"", "gauge",
        "Whole days until the certificate or the CA certificate of a listener for clients or admin "
        "expires."),
    COMPUTED(OAUTH_KEYS, "", "gauge",
             "Keys of oauth_jwks that can verify tokens; absent without oauth_jwks."),
    COMPUTED(OAUTH_FAILURES, "", "counter", "Reads of oauth_jwks that have failed."),
    STORE("flotilla_archive_requests_total", "operation=\"put\"", requests[IO_STORE_PUT],
          "Requests to the archive that have ended."),
    STORE("flotilla_archive_requests_total", "operation=\"get\"", requests[IO_STORE_GET], ""),
    STORE("flotilla_archive_requests_total", "operation=\"list\"", requests[IO_STORE_LIST], ""),
    STORE("flotilla_archive_requests_total", "operation=\"delete\"", requests[IO_STORE_DELETE], ""),
    STORE("flotilla_archive_failures_total", "operation=\"put\"", failures[IO_STORE_PUT],
          "Requests to the archive that have failed after all retries. A missing object "
          "is no failure."),
    STORE("flotilla_archive_failures_total", "operation=\"get\"", failures[IO_STORE_GET], ""),
    STORE("flotilla_archive_failures_total", "operation=\"list\"", failures[IO_STORE_LIST], ""),
    STORE("flotilla_archive_failures_total", "operation=\"delete\"", failures[IO_STORE_DELETE], ""),
    STORE("flotilla_archive_retries_total", "", retries,
          "Repeated attempts of requests to the bucket."),
    STORE("flotilla_archive_bytes_total", "direction=\"upload\"", uploaded_bytes,
          "Bytes written to the archive, and read from it."),
    STORE("flotilla_archive_bytes_total", "direction=\"download\"", downloaded_bytes, ""),
    COMPUTED(ARCHIVE_MEMORY, "use=\"...\"", "gauge",
             "Memory charged to archive_memory_bytes, for upload and for read."),
    COMPUTED(MEMORY_USED, "use=\"...\"", "gauge",
             "Memory charged to each part of memory_budget_bytes."),
    COMPUTED(MEMORY_LIMIT, "use=\"...\"", "gauge", "Size of each part of memory_budget_bytes."),
    COMPUTED(RESIDENT_BYTES, "", "gauge", "Resident memory of the process."),
    COMPUTED(PROCESSOR_SECONDS, "", "counter", "Processor time used by the process."),
    COMPUTED(START_SECONDS, "", "gauge", "Time when the process started."),
    COMPUTED(OPEN_FILES, "", "gauge", "Open files and connections."),
    COMPUTED(OPEN_FILES_MAX, "", "gauge", "Limit of open files and connections."),
    COMPUTED(BUILD_INFO, "broker=\"...\",version=\"...\",commit=\"...\"", "gauge",
             "Always 1; the labels name this broker and its build."),
};

static const void *stats_of(const struct broker_shard *shard, enum metric_source source)
{
    switch (source) {
    case FROM_BROKER:
    case FROM_BROKER_MS:
    case FROM_BROKER_MS_MAX:
        return &shard->stats;
    case FROM_REPLICAS:
        return replica_stats(shard->replicas);
    case FROM_LOG:
        return replica_log_stats(shard->replicas);
    case FROM_ADMIN:
    case FROM_LISTENERS:
    case FROM_STORE:
    case COMPUTED_WHEN_ASKED:
        break;
    }
    unreachable_code();
}

static const void *counter_in(const void *stats, const struct metric_row *row)
{
    return (const uint8_t *)stats + row->offset;
}

static uint64_t sum_row(struct broker *broker, const struct metric_row *row)
{
    uint64_t sum = 0;
    for (uint32_t i = 0; i < broker_shard_count(broker); i++) {
        uint64_t value =
            counter_read(counter_in(stats_of(broker_shard_at(broker, i), row->source), row));
        sum = row->source != FROM_BROKER_MS_MAX ? sum + value : value > sum ? value : sum;
    }
    return sum;
}

static const struct metric_row *first_row(const char *name)
{
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        if (strcmp(rows[i].name, name) == 0) {
            return &rows[i];
        }
    }
    unreachable_code();
}

static void print_head(FILE *out, const char *name)
{
    const struct metric_row *row = first_row(name);
    fprintf(out, "# HELP %s %s\n# TYPE %s %s\n", name, row->text, name, row->kind);
}

static void print_value(FILE *out, const struct metric_row *row, uint64_t value)
{
    bool has_labels = *row->labels != 0;
    fprintf(out, "%s%s%s%s ", row->name, has_labels ? "{" : "", row->labels, has_labels ? "}" : "");
    if (row->source == FROM_BROKER_MS || row->source == FROM_BROKER_MS_MAX) {
        fprintf(out, "%.3f\n", (double)value / 1e3);
    } else {
        fprintf(out, "%" PRIu64 "\n", value);
    }
}

/* The names of listeners have no character that a label must escape. */
static void print_listeners(FILE *out, const struct metric_row *row, const struct broker *broker)
{
    for (size_t i = 0; i < broker->config->client_listener_count; i++) {
        const struct client_listener *listener = &broker->client_listeners[i];
        const _Atomic uint64_t *value = counter_in(listener, row);
        fprintf(out, "%s{listener=\"%s\"} %" PRIu64 "\n", row->name, listener->config->name,
                atomic_load(value));
    }
}

static void print_counters(FILE *out, struct broker *broker, const struct admin_stats *admin)
{
    const struct io_store_stats store =
        broker->store != NULL ? io_store_read_stats(broker->store) : (struct io_store_stats){0};
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const struct metric_row *row = &rows[i];
        if (row->source == COMPUTED_WHEN_ASKED) {
            continue;
        }
        if (row == first_row(row->name)) {
            print_head(out, row->name);
        }
        if (row->source == FROM_LISTENERS) {
            print_listeners(out, row, broker);
        } else if (row->source == FROM_STORE) {
            print_value(out, row, *(const uint64_t *)counter_in(&store, row));
        } else if (row->source == FROM_ADMIN) {
            print_value(out, row, counter_read(counter_in(admin, row)));
        } else {
            print_value(out, row, sum_row(broker, row));
        }
    }
}

/* labels: "" or "request=\"...\"," with the comma. */
static void print_histogram(FILE *out, const char *name, const char *labels,
                            const struct histogram *const *parts, size_t part_count)
{
    uint64_t below = 0;
    uint64_t sum_us = 0;
    for (uint32_t bucket = 0; bucket < HISTOGRAM_BUCKETS; bucket++) {
        for (size_t i = 0; i < part_count; i++) {
            below += counter_read(&parts[i]->buckets[bucket]);
        }
        if (bucket < HISTOGRAM_BUCKETS - 1) {
            fprintf(out, "%s_bucket{%sle=\"%g\"} %" PRIu64 "\n", name, labels,
                    (double)(1ull << bucket) / 1e6, below);
        }
    }
    for (size_t i = 0; i < part_count; i++) {
        sum_us += counter_read(&parts[i]->sum_us);
    }
    fprintf(out, "%s_bucket{%sle=\"+Inf\"} %" PRIu64 "\n", name, labels, below);
    char bare[128];
    snprintf(bare, sizeof bare, "%.*s", *labels != 0 ? (int)strlen(labels) - 1 : 0, labels);
    fprintf(out, "%s_sum%s%s%s %.6f\n%s_count%s%s%s %" PRIu64 "\n", name, *bare ? "{" : "", bare,
            *bare ? "}" : "", (double)sum_us / 1e6, name, *bare ? "{" : "", bare, *bare ? "}" : "",
            below);
}

static void print_turns(FILE *out, struct broker *broker)
{
    const struct histogram *parts[SHARDS_MAX];
    uint32_t count = broker_shard_count(broker);
    print_head(out, BUSY_SECONDS);
    for (uint32_t i = 0; i < count; i++) {
        const struct io_turn_stats *stats = io_loop_turn_stats(broker_shard_at(broker, i)->loop);
        parts[i] = &stats->length_us;
        fprintf(out, BUSY_SECONDS "{shard=\"%" PRIu32 "\"} %.6f\n", i,
                (double)counter_read(&stats->busy_ns) / 1e9);
    }
    print_head(out, TURN_SECONDS);
    print_histogram(out, TURN_SECONDS, "", parts, count);
}

static void print_flush_times(FILE *out, struct broker *broker)
{
    const struct histogram *parts[SHARDS_MAX];
    uint32_t count = broker_shard_count(broker);
    for (uint32_t i = 0; i < count; i++) {
        parts[i] = &replica_log_stats(broker_shard_at(broker, i)->replicas)->flush_us;
    }
    print_head(out, FLUSH_SECONDS);
    print_histogram(out, FLUSH_SECONDS, "", parts, count);
    print_head(out, WAL_THRESHOLD);
    fprintf(out, WAL_THRESHOLD " %" PRIu32 "\n", log_wal_threshold(&broker->disk_costs));
    print_head(out, DISK_CONGESTED);
    uint64_t now_ns = io_clock_ns(broker_shard_at(broker, 0)->loop);
    fprintf(out, DISK_CONGESTED " %d\n", log_disk_is_congested_at(&broker->disk_costs, now_ns));
}

static void print_produce_stages(FILE *out, struct broker *broker)
{
    static const char *const labels[PRODUCE_STAGES] = {
        [PRODUCE_STAGE_QUEUE] = "stage=\"queue\",",
        [PRODUCE_STAGE_WRITE] = "stage=\"write\",",
        [PRODUCE_STAGE_FLUSH] = "stage=\"flush\",",
        [PRODUCE_STAGE_REPLICATION] = "stage=\"replication\",",
    };
    uint32_t count = broker_shard_count(broker);
    print_head(out, STAGE_SECONDS);
    for (size_t stage = 0; stage < PRODUCE_STAGES; stage++) {
        const struct histogram *parts[SHARDS_MAX];
        for (uint32_t i = 0; i < count; i++) {
            parts[i] = &broker_shard_at(broker, i)->stats.produce_stage_us[stage];
        }
        print_histogram(out, STAGE_SECONDS, labels[stage], parts, count);
    }
}

/* Prints the oldest time of all shards; 0 while a shard has not finished its first pass. */
static void print_last_scrub(FILE *out, struct broker *broker)
{
    uint64_t oldest_ms = UINT64_MAX;
    for (uint32_t i = 0; i < broker_shard_count(broker); i++) {
        const struct replica_stats *stats = replica_stats(broker_shard_at(broker, i)->replicas);
        uint64_t last_ms = counter_read(&stats->scrub_last_pass_ms);
        oldest_ms = last_ms < oldest_ms ? last_ms : oldest_ms;
    }
    print_head(out, LAST_SCRUB);
    fprintf(out, LAST_SCRUB " %.3f\n", (double)oldest_ms / 1e3);
}

/* Sums all shards.  The replica manager, which builds Raft frames, counts them. */
static void print_peer_request_count(FILE *out, struct broker *broker, const char *name,
                                     const struct request_configuration *request)
{
    uint64_t succeeded = 0;
    uint64_t failed = 0;
    for (uint32_t i = 0; i < broker_shard_count(broker); i++) {
        const struct broker_shard *shard = broker_shard_at(broker, i);
        const struct broker_peer_request_stats *sent =
            &shard->stats.inter_broker_requests[request->type - REQUEST_FIRST_PEER_TYPE];
        succeeded += request->type == RAFT_FRAME_TYPE
                         ? counter_read(&replica_stats(shard->replicas)->frames_sent)
                         : counter_read(&sent->succeeded);
        failed += counter_read(&sent->failed);
    }
    fprintf(out, "%s{request=\"%s\",result=\"ok\"} %" PRIu64 "\n", name, request->name, succeeded);
    fprintf(out, "%s{request=\"%s\",result=\"error\"} %" PRIu64 "\n", name, request->name, failed);
}

static void print_peer_request_counts(FILE *out, struct broker *broker, const char *name)
{
    print_head(out, name);
    for (size_t i = 0; i < request_table_rows; i++) {
        const struct request_configuration *request = &request_table[i];
        /* These two travel inside Forward, and count as that. */
        bool is_inner = request->type == SURVEY_BROKER_TYPE || request->type == MEASURE_LAG_TYPE;
        if (request->type >= REQUEST_FIRST_PEER_TYPE && request->class != REQUEST_DATA &&
            !is_inner) {
            print_peer_request_count(out, broker, name, request);
        }
    }
}

/* Prints the histograms of the types from first to before end that have at least count_min values.
 */
static void print_request_times(FILE *out, struct broker *broker, const char *name, int16_t first,
                                int16_t end, uint64_t count_min)
{
    print_head(out, name);
    for (int16_t type = first; type < end; type++) {
        const struct request_configuration *request = request_configuration_find(type);
        const struct histogram *parts[SHARDS_MAX];
        uint32_t part_count = broker_shard_count(broker);
        uint64_t count = 0;
        for (uint32_t i = 0; i < part_count; i++) {
            const struct broker_stats *stats = &broker_shard_at(broker, i)->stats;
            parts[i] =
                type < REQUEST_FIRST_PEER_TYPE
                    ? &stats->request_us[type]
                    : &stats->inter_broker_requests[type - REQUEST_FIRST_PEER_TYPE].duration_us;
            count += counter_read(&parts[i]->count);
        }
        if (request != NULL && count >= count_min) {
            char labels[96];
            snprintf(labels, sizeof labels, "request=\"%s\",", request->name);
            print_histogram(out, name, labels, parts, part_count);
        }
    }
}

static void print_requests(FILE *out, struct broker *broker)
{
    print_peer_request_counts(out, broker, PEER_REQUESTS);
    print_request_times(out, broker, PEER_REQUEST_SECONDS, REQUEST_FIRST_PEER_TYPE,
                        REQUEST_TYPES_END, 1);
    print_peer_request_counts(out, broker, OLD_PEER_REQUESTS);
    print_request_times(out, broker, OLD_PEER_REQUEST_SECONDS, REQUEST_FIRST_PEER_TYPE,
                        REQUEST_TYPES_END, 0);
    print_request_times(out, broker, REQUEST_SECONDS, 0, BROKER_TIMED_TYPES, 1);
}

static void print_listener_days(FILE *out, const char *name, const struct io_tls *tls)
{
    if (tls != NULL) {
        fprintf(out, LISTENER_CERTIFICATE_DAYS "{listener=\"%s\"} %" PRId64 "\n", name,
                certificate_days_left(tls, (int64_t)time(NULL)));
    }
}

static void print_certificates(FILE *out, const struct broker *broker)
{
    if (broker->peer_tls != NULL) {
        print_head(out, CERTIFICATE_DAYS);
        fprintf(out, CERTIFICATE_DAYS " %" PRId64 "\n",
                certificate_days_left(broker->peer_tls, (int64_t)time(NULL)));
    }
    print_head(out, LISTENER_CERTIFICATE_DAYS);
    for (size_t i = 0; i < broker->config->client_listener_count; i++) {
        print_listener_days(out, broker->config->listeners[i].name,
                            broker->client_listeners[i].tls);
    }
    print_listener_days(out, broker_config_admin_listener(broker->config)->name, broker->admin_tls);
    const struct listener_config *registry = broker_config_registry_listener(broker->config);
    if (registry != NULL) {
        print_listener_days(out, registry->name, broker->registry_tls);
    }
}

static void print_token_keys(FILE *out, const struct jwks_keeper *keeper)
{
    if (keeper != NULL) {
        print_head(out, OAUTH_KEYS);
        fprintf(out, OAUTH_KEYS " %" PRIu64 "\n", jwks_keeper_key_count(keeper));
        print_head(out, OAUTH_FAILURES);
        fprintf(out, OAUTH_FAILURES " %" PRIu64 "\n", jwks_keeper_failures(keeper));
    }
}

static void print_memory(FILE *out, const struct broker *broker)
{
    print_head(out, MEMORY_USED);
    for (enum memory_use use = 0; use < MEMORY_USE_COUNT; use++) {
        uint64_t bytes = use == MEMORY_ARCHIVE
                             ? budget_used_bytes(&broker->archive_memory[ARCHIVE_UPLOAD]) +
                                   budget_used_bytes(&broker->archive_memory[ARCHIVE_READ])
                             : shared_limit_used(&broker->memory[use]);
        fprintf(out, MEMORY_USED "{use=\"%s\"} %" PRIu64 "\n", memory_use_label(use), bytes);
    }
    print_head(out, MEMORY_LIMIT);
    for (enum memory_use use = 0; use < MEMORY_USE_COUNT; use++) {
        fprintf(out, MEMORY_LIMIT "{use=\"%s\"} %" PRIu64 "\n", memory_use_label(use),
                broker->memory[use].bytes_max);
    }
}

static void print_archive_memory(FILE *out, const struct broker *broker)
{
    print_head(out, ARCHIVE_MEMORY);
    fprintf(out, ARCHIVE_MEMORY "{use=\"upload\"} %zu\n" ARCHIVE_MEMORY "{use=\"read\"} %zu\n",
            budget_used_bytes(&broker->archive_memory[ARCHIVE_UPLOAD]),
            budget_used_bytes(&broker->archive_memory[ARCHIVE_READ]));
}

/* Prints no value until the metadata, which says how many replicas should vote, is loaded. */
static void print_votes(FILE *out, struct broker *broker)
{
    int32_t without = vote_watch_without(broker_shard_at(broker, 0));
    print_head(out, REPLICAS_WITHOUT_VOTE);
    if (without != VOTES_UNKNOWN) {
        fprintf(out, REPLICAS_WITHOUT_VOTE " %" PRId32 "\n", without);
    }
}

static void print_process(FILE *out)
{
    struct rusage usage;
    long pages = 0;
    FILE *statm = fopen("/proc/self/statm", "re");
    if (statm != NULL) {
        if (fscanf(statm, "%*s %ld", &pages) != 1) {
            pages = 0;
        }
        fclose(statm);
    }
    getrusage(RUSAGE_SELF, &usage);
    double seconds = (double)usage.ru_utime.tv_sec + (double)usage.ru_stime.tv_sec +
                     (double)(usage.ru_utime.tv_usec + usage.ru_stime.tv_usec) / 1e6;
    print_head(out, RESIDENT_BYTES);
    fprintf(out, RESIDENT_BYTES " %ld\n", pages * sysconf(_SC_PAGESIZE));
    print_head(out, PROCESSOR_SECONDS);
    fprintf(out, PROCESSOR_SECONDS " %.6f\n", seconds);
}

/* Returns -1 without /proc.  Since Linux 6.2 the size of the directory is the count, which saves a
 * walk over thousands of entries. */
static long count_open_files(void)
{
    struct stat status;
    if (stat("/proc/self/fd", &status) == 0 && status.st_size > 0) {
        return status.st_size;
    }
    DIR *directory = opendir("/proc/self/fd");
    if (directory == NULL) {
        return errno == EMFILE ? (long)io_process_descriptors_max() : -1;
    }
    long count = -3; /* ".", ".." and the directory's own descriptor */
    while (readdir(directory) != NULL) {
        count++;
    }
    closedir(directory);
    return count;
}

static void print_open_files(FILE *out)
{
    long count = count_open_files();
    print_head(out, OPEN_FILES);
    if (count >= 0) {
        fprintf(out, OPEN_FILES " %ld\n", count);
    }
    print_head(out, OPEN_FILES_MAX);
    fprintf(out, OPEN_FILES_MAX " %" PRIu32 "\n", io_process_descriptors_max());
}

static void print_identity(FILE *out, const struct broker *broker, const struct observer *observer)
{
    print_head(out, START_SECONDS);
    fprintf(out, START_SECONDS " %lld\n", (long long)observer_start_time(observer));
    print_head(out, BUILD_INFO);
    fprintf(out, BUILD_INFO "{broker=\"%" PRIu32 "\",version=\"%s\",commit=\"%s\"} 1\n",
            broker->config->broker_id, version_text(), version_commit());
}

char *metrics_format(struct broker *broker, const struct admin_stats *admin,
                     struct observer *observer, const struct client *http_client, size_t *length)
{
    char *text = NULL;
    *length = 0;
    FILE *out = open_memstream(&text, length);
    ensure(out != NULL);
    observer_print_metrics(observer, http_client, out);
    print_counters(out, broker, admin);
    print_turns(out, broker);
    print_flush_times(out, broker);
    print_produce_stages(out, broker);
    print_votes(out, broker);
    print_last_scrub(out, broker);
    print_requests(out, broker);
    print_certificates(out, broker);
    print_token_keys(out, broker->token_keys);
    print_archive_memory(out, broker);
    print_memory(out, broker);
    print_process(out);
    print_open_files(out);
    print_identity(out, broker, observer);
    fclose(out);
    return text;
}

void metrics_print_markdown(FILE *out)
{
    size_t count = sizeof rows / sizeof rows[0];
    fprintf(out, "# Metrics\n\n"
                 "Made by `build/flotillad --help-metrics-markdown` from the table of metrics.\n\n"
                 "Every broker serves these metrics as Prometheus text at `/metrics` on its "
                 "[admin "
                 "port](../operating/security/admin-port.md).\n[Monitoring](../operating/"
                 "MONITORING.md) says "
                 "which of them call "
                 "for an alert.\n\n"
                 "| metric | type | labels | meaning |\n|---|---|---|---|\n");
    view_metrics_print_markdown(out);
    for (size_t i = 0; i < count; i++) {
        const struct metric_row *row = &rows[i];
        const char *quote = *row->labels != 0 ? "`" : "";
        if (row != first_row(row->name)) {
            continue;
        }
        fprintf(out, "| `%s` | %s | %s%s%s", row->name, row->kind, quote, row->labels, quote);
        for (size_t j = i + 1; j < count && strcmp(rows[j].name, row->name) == 0; j++) {
            fprintf(out, ", `%s`", rows[j].labels);
        }
        fprintf(out, " | %s |\n", row->text);
    }
}
