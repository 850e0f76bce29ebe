# Alert rules for Prometheus. docs/operating/MONITORING.md says what to do about each alert.
# A job stands for one cluster. `promtool test rules alerts_test.yaml` checks a change.
# Some rules on queues and delay topics fall back on a broker's sum, for those that have no metrics of their own.
groups:
  - name: flotilla
    rules:
      - alert: FlotillaBrokerDown
        expr: avg by (job, broker) (flotilla_cluster_broker_live) <= 0.5
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Broker {{ $labels.broker }} is down."

      - alert: FlotillaScrapeFails
        expr: up{job=~"flotilla.*"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Prometheus cannot read the metrics of {{ $labels.instance }}."

      - alert: FlotillaClusterDown
        expr: max by (job) (up{job=~"flotilla.*"}) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No broker answers Prometheus."

      - alert: FlotillaNoController
        expr: max by (job) (flotilla_cluster_controller) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The controllers have no leader."

      - alert: FlotillaPartitionsLeaderless
        expr: min by (job) (flotilla_cluster_partitions_leaderless) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Partitions have no leader, and cannot be written or read."

      - alert: FlotillaPartitionsUnderReplicated
        expr: max by (job) (flotilla_cluster_partitions_under_replicated) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Partitions have too few replicas in sync."

      - alert: FlotillaMetricsIncomplete
        expr: flotilla_survey_complete == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot tell the state of the cluster."

      - alert: FlotillaReplicasWithoutVote
        expr: flotilla_replicas_without_vote > 0
        for: 60m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is still filling its replicas."

      - alert: FlotillaReplicaFailed
        expr: flotilla_raft_groups{role="failed"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has stopped a replica after an error."

      - alert: FlotillaBrokerRestarts
        expr: changes(process_start_time_seconds{job=~"flotilla.*"}[30m]) > 3
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} starts again and again."

      - alert: FlotillaBrokerUnfit
        expr: flotilla_broker_unfit > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is not fit to lead."

      - alert: FlotillaDiskLow
        expr: flotilla_disk_free_bytes / (flotilla_disk_usable_bytes or flotilla_disk_size_bytes) < 0.2
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} has less than 20 % free."

      - alert: FlotillaDiskFull
        expr: flotilla_shards_short_of_disk > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} takes no new data, because its disk is full."

      - alert: FlotillaDiskHangs
        expr: flotilla_shards_with_hung_disk > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} finishes no write."

      - alert: FlotillaDiskSlow
        expr: histogram_quantile(0.99, rate(flotilla_log_flush_seconds_bucket[5m])) > 0.1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Flushes of {{ $labels.instance }} take more than 100 ms."

      - alert: FlotillaDataDamaged
        expr: increase(flotilla_scrub_damage_found_total[1d]) + increase(flotilla_corrupt_reads_total[1d]) > 0 or increase(flotilla_replicas_quarantined_total[1d]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has found damaged data."

      - alert: FlotillaReplicaDiverged
        expr: flotilla_diverged_directories > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} keeps the last copy of acknowledged records that the cluster has lost."

      - alert: FlotillaProduceSlow
        expr: histogram_quantile(0.99, rate(flotilla_request_duration_seconds_bucket{request="Produce"}[5m])) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Producers wait more than 500 ms for {{ $labels.instance }}."

      - alert: FlotillaShardBusy
        expr: rate(flotilla_shard_busy_seconds_total[5m]) > 0.9
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Shard {{ $labels.shard }} of {{ $labels.instance }} is busy for over 90 % of the time."

      - alert: FlotillaLongTurns
        expr: increase(flotilla_shard_turn_seconds_count[10m]) - ignoring (le) increase(flotilla_shard_turn_seconds_bucket{le="0.524288"}[10m]) > 3
        labels: {severity: warning}
        annotations:
          summary: "Shards of {{ $labels.instance }} hold their clients up for over half a second."

      - alert: FlotillaOpenFilesHigh
        expr: process_open_fds{job=~"flotilla.*"} / process_max_fds > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses more than 80 % of its open files."

      - alert: FlotillaCertificateExpires
        expr: min by (job, instance) (flotilla_certificate_days_left or flotilla_listener_certificate_days_left) < 30
        labels: {severity: warning}
        annotations:
          summary: "A certificate of {{ $labels.instance }} has less than 30 days left."

      - alert: FlotillaBackupFailed
        expr: >-
          sum by (job) (increase(flotilla_backups_failed_total[1h])) > 0
          and time() - max by (job) (flotilla_backup_timestamp_seconds) > 3600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A backup has failed, and none of the last hour is whole."

      - alert: FlotillaBackupOverdue
        expr: max by (job) (flotilla_backup_overdue) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The schedule has missed a backup."

      - alert: FlotillaArchiveFails
        expr: increase(flotilla_archive_failures_total[10m]) > 0.5 * increase(flotilla_archive_requests_total[10m])
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Most {{ $labels.operation }} requests of {{ $labels.instance }} to the archive fail."

      - alert: FlotillaTransactionLate
        expr: flotilla_partitions_with_late_transactions > 0
        labels: {severity: warning}
        annotations:
          summary: "A transaction blocks consumers at {{ $labels.instance }} beyond its timeout."

      - alert: FlotillaDelayedRecordsStalled
        expr: max by (job, topic) (flotilla_delay_topic_stalled) == 1 or on (job) flotilla_delayed_partitions_stalled > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ if $labels.topic }}Delay topic {{ $labels.topic }} cannot forward its due records.{{ else }}Delayed records at {{ $labels.instance }} are due, and their target does not take them.{{ end }}"

      - alert: FlotillaDelayedRecordsRefused
        expr: increase(flotilla_delayed_limit_refusals_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refuses delayed records, because too many wait."

      - alert: FlotillaRemoteReadsFailing
        expr: increase(flotilla_remote_read_errors_total[5m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot read tiered records from the archive, and their consumers wait."

      - alert: FlotillaArchiveNotOwned
        expr: flotilla_archive_not_owned > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} finds that its cluster does not own the archive, and the disks fill."

      - alert: FlotillaRemoteRecordsLost
        expr: flotilla_tier_lost_objects + flotilla_tier_objects_ahead > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Tiered partitions of {{ $labels.instance }} differ from the archive: records are lost."

      - alert: FlotillaUploadsBehind
        expr: flotilla_tier_upload_lag_seconds > 900
        labels: {severity: warning}
        annotations:
          summary: "Records at {{ $labels.instance }} wait for their upload to tiered storage, and the disks fill."

      - alert: FlotillaQueueOld
        expr: max by (job, group, topic) (flotilla_queue_oldest_record_age_seconds) > 3600 or on (job) flotilla_share_oldest_record_age_seconds > 3600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A job of {{ if $labels.group }}queue {{ $labels.group }} of topic {{ $labels.topic }}{{ else }}a share group at {{ $labels.instance }}{{ end }} is unfinished after an hour."

      - alert: FlotillaQueueRetries
        expr: rate(flotilla_share_redeliveries_total[10m]) > 0.25 * rate(flotilla_share_deliveries_total[10m])
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Over a quarter of the deliveries to share consumers at {{ $labels.instance }} are retries."

      - alert: FlotillaDeadLettersWait
        expr: flotilla_share_records{state="archiving"} > 0 unless ignoring (state) increase(flotilla_share_dead_letters_total[2m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A dead-letter topic takes no records from {{ $labels.instance }}."

      - alert: FlotillaQueueParksJobs
        expr: max by (job, group, topic) (flotilla_queue_parked_records) > 0 or on (job) sum by (job, instance) (flotilla_share_records{state="parked"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ if $labels.group }}Queue {{ $labels.group }} of topic {{ $labels.topic }}{{ else }}A share group at {{ $labels.instance }}{{ end }} has parked jobs that were rejected or are out of attempts."

      - alert: FlotillaQueueHoldsRetention
        expr: min by (job, group, topic) (flotilla_queue_retention_grace_seconds) or on (job) flotilla_share_overdue_partitions > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ if $labels.group }}Queue {{ $labels.group }} of topic {{ $labels.topic }}{{ else }}A share group at {{ $labels.instance }}{{ end }} has unfinished jobs that are past their retention, and the topic grows."

      - alert: FlotillaQueueWillLoseJobs
        expr: min by (job, group, topic) (flotilla_queue_retention_grace_seconds) < 86400
        labels: {severity: critical}
        annotations:
          summary: "Retention will drop unfinished jobs of queue {{ $labels.group }} of topic {{ $labels.topic }} within a day."

      - alert: FlotillaQueueLosesJobs
        expr: max by (job, group, topic, reason) (increase(flotilla_queue_dropped_records_total[10m])) > 0 or on (job, reason) increase(flotilla_share_dropped_records_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ if $labels.group }}Queue {{ $labels.group }} of topic {{ $labels.topic }}{{ else }}A share group at {{ $labels.instance }}{{ end }} has dropped jobs: {{ $labels.reason }}."

      - alert: FlotillaQueueStalled
        expr: max by (job, group, topic) (flotilla_queue_stalled) == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Queue {{ $labels.group }} of topic {{ $labels.topic }} cannot go on with some jobs."

      - alert: FlotillaGroupStalled
        expr: max by (job, group, topic) (flotilla_consumer_group_stalled) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} stands still in topic {{ $labels.topic }}."

      # A consumer that began at the end of a quiet topic has nothing to commit, so only a change counts.
      - alert: FlotillaGroupNeverCommits
        expr: >-
          max by (job, group, topic) (flotilla_consumer_group_uncommitted_records > 0
          and changes(flotilla_consumer_group_uncommitted_records[10m]) > 0)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} gets records of topic {{ $labels.topic }} and commits none."

      - alert: FlotillaGroupLags
        expr: max by (job, group, topic) (flotilla_consumer_group_lag_seconds{group!~".+[.]redrive"}) > 900
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} is more than 15 minutes behind in topic {{ $labels.topic }}."

      - alert: FlotillaMirrorStopped
        expr: max by (job, topic) (flotilla_mirror_stopped) == 1
        for: 2m  # a restore marks a topic as stopped while it promotes the others
        labels: {severity: warning}
        annotations:
          summary: "The mirror has stopped topic {{ $labels.topic }}."

      - alert: FlotillaMirrorSilent
        expr: max by (job, topic) (flotilla_mirror_silent_seconds) > 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "No mirror copies topic {{ $labels.topic }}."

      - alert: FlotillaMirrorLags
        expr: sum by (job, topic) (flotilla_mirror_lag_records) > 100000
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The mirror stays more than 100,000 records behind in topic {{ $labels.topic }}."

      - alert: FlotillaStrangerAtPeerPort
        expr: increase(flotilla_inter_broker_unauthorized_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has refused a caller at its listener for brokers."

      - alert: FlotillaLoginsRefused
        expr: sum by (job, instance) (increase(flotilla_authentications_total{result="refused"}[10m])) > 100
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refuses many logins."

      - alert: FlotillaRightsDenied
        expr: sum by (job, instance) (increase(flotilla_authorization_denials_total[10m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Clients of {{ $labels.instance }} lack rights."

      - alert: FlotillaConnectionsRefused
        expr: increase(flotilla_connections_total{result="refused"}[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refuses clients at a limit."
