# Cases for `promtool test rules`, with one sample a minute. Each case also has a healthy series that must stay silent.
rule_files: [alerts.yaml]
tests:
  - interval: 1m
    input_series:
      - {series: 'flotilla_cluster_broker_live{job="flotilla",instance="a",broker="3"}', values: 0x90}
      - {series: 'flotilla_cluster_broker_live{job="flotilla",instance="b",broker="3"}', values: 0x90}
      - {series: 'flotilla_cluster_broker_live{job="flotilla",instance="c",broker="3"}', values: 1x90}
      - {series: 'flotilla_cluster_broker_live{job="flotilla",instance="a",broker="1"}', values: 1x90}
      - {series: 'flotilla_cluster_broker_live{job="flotilla",instance="b",broker="1"}', values: 1x90}
      - {series: 'flotilla_cluster_broker_live{job="flotilla",instance="c",broker="1"}', values: 0x90}
    alert_rule_test:
      - {alertname: FlotillaBrokerDown, eval_time: 0m, exp_alerts: []}
      - alertname: FlotillaBrokerDown
        eval_time: 2m
        exp_alerts:
          - exp_labels: {job: flotilla, severity: warning, broker: "3"}
            exp_annotations: {summary: "Broker 3 is down."}

  - interval: 1m
    input_series:
      - {series: 'up{job="flotilla",instance="a"}', values: 0x90}
      - {series: 'up{job="flotilla",instance="b"}', values: 1x90}
    alert_rule_test:
      - {alertname: FlotillaScrapeFails, eval_time: 1m, exp_alerts: []}
      - alertname: FlotillaScrapeFails
        eval_time: 3m
        exp_alerts:
          - exp_labels: {job: flotilla, severity: warning, instance: "a"}
            exp_annotations: {summary: "Prometheus cannot read the metrics of a."}

  - interval: 1m
    input_series:
      - {series: 'up{job="flotilla",instance="a"}', values: 0x90}
      - {series: 'up{job="flotilla",instance="b"}', values: 0x90}
      - {series: 'up{job="flotilla-calm",instance="z"}', values: 1x90}
    alert_rule_test:
      - {alertname: FlotillaClusterDown, eval_time: 0m, exp_alerts: []}
      - alertname: FlotillaClusterDown
        eval_time: 2m
        exp_alerts:
          - exp_labels: {job: flotilla, severity: critical}
            exp_annotations: {summary: "No broker answers Prometheus."}

  - interval: 1m
    input_series:
      - {series: 'flotilla_cluster_controller{job="flotilla",instance="a"}', values: 0x90}
      - {series: 'flotilla_cluster_controller{job="flotilla",instance="b"}', values: 0x90}
      - {series: 'flotilla_cluster_controller{job="flotilla-calm",instance="z"}', values: 2x90}
    alert_rule_test:
      - {alertname: FlotillaNoController, eval_time: 0m, exp_alerts: []}
      - alertname: FlotillaNoController
        eval_time: 2m
        exp_alerts:
          - exp_labels: {job: flotilla, severity: critical}
            exp_annotations: {summary: "The controllers have no leader."}

  - interval: 1m
    input_series:
      - {series: 'flotilla_cluster_partitions_leaderless{job="flotilla",instance="a"}', values: 4x90}
      - {series: 'flotilla_cluster_partitions_leaderless{job="flotilla",instance="b"}', values: 4x90}
      - {series: 'flotilla_cluster_partitions_leaderless{job="flotilla-calm",instance="z"}', values: 0x90}
    alert_rule_test:
      - {alertname: FlotillaPartitionsLeaderless, eval_time: 0m, exp_alerts: []}
      - alertname: FlotillaPartitionsLeaderless
        eval_time: 2m
        exp_alerts:
          - exp_labels: {job: flotilla, severity: critical}
            exp_annotations: {summary: "Partitions have no leader, and cannot be written or read."}

  - interval: 1m
    input_series:
      - {series: 'flotilla_cluster_partitions_under_replicated{job="flotilla",instance="a"}', values: 4x90}
      - {series: 'flotilla_cluster_partitions_under_replicated{job="flotilla",instance="b"}', values: 0x90}
      - {series: 'flotilla_cluster_partitions_under_replicated{job="flotilla-calm",instance="z"}', values: 0x90}
    alert_rule_test:
      - {alertname: FlotillaPartitionsUnderReplicated, eval_time: 4m, exp_alerts: []}
      - alertname: FlotillaPartitionsUnderReplicated
        eval_time: 6m
        exp_alerts:
          - exp_labels: {job: flotilla, severity: warning}
            exp_annotations: {summary: "Partitions have too few replicas in sync."}

  - interval: 1m
    input_series:
      - {series: 'flotilla_survey_complete{job="flotilla",instance="a"}', values: 0x90}
      - {series: 'flotilla_survey_complete{job="flotilla",instance="b"}', values: 1x90}
    alert_rule_test:
      - {alertname: FlotillaMetricsIncomplete, eval_time: 9m, exp_alerts: []}
      - alertname: FlotillaMetricsIncomplete
        eval_time: 11m
        exp_alerts:
          - exp_labels: {job: flotilla, severity: warning, instance: "a"}
            exp_annotations: {summary: "a cannot tell the state of the cluster."}

  - interval: 1m
    input_series:
      - {series: 'flotilla_replicas_without_vote{job="flotilla",instance="a"}', values: 2x90}
      - {series: 'flotilla_replicas_without_vote{job="flotilla",instance="b"}', values: 0x90}
    alert_rule_test:
      - {alertname: FlotillaReplicasWithoutVote, eval_time: 59m, exp_alerts: []}
      - alertname: FlotillaReplicasWithoutVote
        eval_time: 61m
        exp_alerts:
          - exp_labels: {job: flotilla, severity: warning, instance: "a"}
            exp_annotations: {summary: "a is still filling its replicas."}

  - interval: 1m
    input_series:
      - {series: 'flotilla_raft_groups{job="flotilla",instance="a",role="failed"}', values: 1x90}
      - {series: 'flotilla_raft_groups{job="flotilla",instance="b",role="failed"}', values: 0x90}
    alert_rule_test:
      - {alertname: FlotillaReplicaFailed, eval_time: 4m, exp_alerts: []}
      - alertname: FlotillaReplicaFailed
        eval_time: 6m
        exp_alerts:
          - exp_labels: {job: flotilla, severity: warning, instance: "a", role: "failed"}
            exp_annotations: {summary: "a has stopped a replica after an error."}

  - interval: 1m
    input_series:
      - {series: 'process_start_time_seconds{job="flotilla",instance="a"}', values: 0+60x90}
      - {series: 'process_start_time_seconds{job="flotilla",instance="b"}', values: 7+0x90}
    alert_rule_test:
      - alertname: FlotillaBrokerRestarts
        eval_time: 5m
        exp_alerts:
          - exp_labels: {job: flotilla, severity: warning, instance: "a"}
            exp_annotations: {summary: "a starts again and again."}

  - interval: 1m
    input_series:
      - {series: 'flotilla_broker_unfit{job="flotilla",instance="a"}', values: 1x90}
      - {series: 'flotilla_broker_unfit{job="flotilla",instance="b"}', values: 0x20 1x70}
    alert_rule_test:
      - alertname: FlotillaBrokerUnfit
        eval_time: 35m
        exp_alerts:
          - exp_labels: {job: flotilla, severity: warning, instance: "a"}
            exp_annotations: {summary: "a is not fit to lead."}

  - interval: 1m
    input_series:
      - {series: 'flotilla_disk_free_bytes{job="flotilla",instance="a"}', values: 19x90}
      - {series: 'flotilla_disk_free_bytes{job="flotilla",instance="b"}', values: 21x90}
      - {series: 'flotilla_disk_size_bytes{job="flotilla",instance="a"}', values: 100x90}
      - {series: 'flotilla_disk_size_bytes{job="flotilla",instance="b"}', values: 1000x90}
      - {series: 'flotilla_disk_usable_bytes{job="flotilla",instance="b"}', values: 100x90}
    alert_rule_test:
      - {alertname: FlotillaDiskLow, eval_time: 9m, exp_alerts: []}
      - alertname: FlotillaDiskLow
        eval_time: 11m
        exp_alerts:
          - exp_labels: {job: flotilla, severity: warning, instance: "a"}
            exp_annotations: {summary: "The disk of a has less than 20 % free."}

  - interval: 1m
    input_series:
      - {series: 'flotilla_shards_short_of_disk{job="flotilla",instance="a"}', values: 1x90}
      - {series: 'flotilla_shards_short_of_disk{job="flotilla",instance="b"}', values: 0x90}
    alert_rule_test:
      - alertname: FlotillaDiskFull
        eval_time: 5m
        exp_alerts:
          - exp_labels: {job: flotilla, severity: critical, instance: "a"}
            exp_annotations: {summary: "a takes no new data, because its disk is full."}

  - interval: 1m
    input_series:
      - {series: 'flotilla_shards_with_hung_disk{job="flotilla",instance="a"}', values: 1x90}
      - {series: 'flotilla_shards_with_hung_disk{job="flotilla",instance="b"}', values: 0x90}
    alert_rule_test:
      - {alertname: FlotillaDiskHangs, eval_time: 0m, exp_alerts: []}
      - alertname: FlotillaDiskHangs
        eval_time: 2m
        exp_alerts:
          - exp_labels: {job: flotilla, severity: critical, instance: "a"}
            exp_annotations: {summary: "The disk of a finishes no write."}

  - interval: 1m
    input_series:
      - {series: 'flotilla_log_flush_seconds_bucket{job="flotilla",instance="a",le="0.065536"}', values: 0+90x90}
      - {series: 'flotilla_log_flush_seconds_bucket{job="flotilla",instance="a",le="2.09715"}', values: 0+100x90}
      - {series: 'flotilla_log_flush_seconds_bucket{job="flotilla",instance="a",le="+Inf"}', values: 0+100x90}
      - {series: 'flotilla_log_flush_seconds_bucket{job="flotilla",instance="b",le="0.065536"}', values: 0+100x90}
      - {series: 'flotilla_log_flush_seconds_bucket{job="flotilla",instance="b",le="2.09715"}', values: 0+100x90}
      - {series: 'flotilla_log_flush_seconds_bucket{job="flotilla",instance="b",le="+Inf"}', values: 0+100x90}
    alert_rule_test:
      - {alertname: FlotillaDiskSlow, eval_time: 14m, exp_alerts: []}
      - alertname: FlotillaDiskSlow
        eval_time: 16m
        exp_alerts:
          - exp_labels: {job: flotilla, severity: warning, instance: "a"}
            exp_annotations: {summary: "Flushes of a take more than 100 ms."}

  - interval: 1m
    input_series:
      - {series: 'flotilla_scrub_damage_found_total{job="flotilla",instance="a"}', values: 0+1x90}
      - {series: 'flotilla_scrub_damage_found_total{job="flotilla",instance="b"}', values: 7+0x90}
      - {series: 'flotilla_corrupt_reads_total{job="flotilla",instance="a"}', values: 0+0x90}
      - {series: 'flotilla_corrupt_reads_total{job="flotilla",instance="b"}', values: 7+0x90}
      - {series: 'flotilla_replicas_quarantined_total{job="flotilla",instance="b"}', values: 7+0x90}
      - {series: 'flotilla_replicas_quarantined_total{job="flotilla",instance="c"}', values: 0 0 _ 1x87}
    alert_rule_test:
      - alertname: FlotillaDataDamaged
        eval_time: 5m
        exp_alerts:
          - exp_labels: {job: flotilla, severity: warning, instance: "a"}
            exp_annotations: {summary: "a has found damaged data."}
          - exp_labels: {job: flotilla, severity: warning, instance: "c"}
            exp_annotations: {summary: "c has found damaged data."}

  - interval: 1m
    input_series:
      - {series: 'flotilla_diverged_directories{job="flotilla",instance="a"}', values: 0 0 1 1 0}
    alert_rule_test:
      - alertname: FlotillaReplicaDiverged
        eval_time: 3m
        exp_alerts:
          - exp_labels: {job: flotilla, severity: critical, instance: "a"}
            exp_annotations: {summary: "a keeps the last copy of acknowledged records that the cluster has lost."}
      - {alertname: FlotillaReplicaDiverged, eval_time: 4m, exp_alerts: []}

  - interval: 1m
    input_series:
      - {series: 'flotilla_request_duration_seconds_bucket{job="flotilla",instance="a",request="Produce",le="0.065536"}', values: 0+90x90}
      - {series: 'flotilla_request_duration_seconds_bucket{job="flotilla",instance="a",request="Produce",le="2.09715"}', values: 0+100x90}
      - {series: 'flotilla_request_duration_seconds_bucket{job="flotilla",instance="a",request="Produce",le="+Inf"}', values: 0+100x90}
      - {series: 'flotilla_request_duration_seconds_bucket{job="flotilla",instance="b",request="Produce",le="0.065536"}', values: 0+100x90}
      - {series: 'flotilla_request_duration_seconds_bucket{job="flotilla",instance="b",request="Produce",le="2.09715"}', values: 0+100x90}
      - {series: 'flotilla_request_duration_seconds_bucket{job="flotilla",instance="b",request="Produce",le="+Inf"}', values: 0+100x90}
    alert_rule_test:
      - {alertname: FlotillaProduceSlow, eval_time: 9m, exp_alerts: []}
      - alertname: FlotillaProduceSlow
        eval_time: 11m
        exp_alerts:
          - exp_labels: {job: flotilla, severity: warning, instance: "a", request: "Produce"}
            exp_annotations: {summary: "Producers wait more than 500 ms for a."}

  - interval: 1m
    input_series:
      - {series: 'flotilla_shard_busy_seconds_total{job="flotilla",instance="a",shard="0"}', values: 0+50x90}
      - {series: 'flotilla_shard_busy_seconds_total{job="flotilla",instance="a",shard="1"}', values: 0+58x90}
    alert_rule_test:
      - {alertname: FlotillaShardBusy, eval_time: 14m, exp_alerts: []}
      - alertname: FlotillaShardBusy
        eval_time: 22m
        exp_alerts:
          - exp_labels: {job: flotilla, severity: warning, instance: "a", shard: "1"}
            exp_annotations: {summary: "Shard 1 of a is busy for over 90 % of the time."}

  - interval: 1m
    input_series:
      - {series: 'flotilla_shard_turn_seconds_count{job="flotilla",instance="a"}', values: 0+1000x90}
      - {series: 'flotilla_shard_turn_seconds_count{job="flotilla",instance="b"}', values: 0+1000x90}
      - {series: 'flotilla_shard_turn_seconds_bucket{job="flotilla",instance="a",le="0.524288"}', values: 0+999x90}
      - {series: 'flotilla_shard_turn_seconds_bucket{job="flotilla",instance="b",le="0.524288"}', values: 0+1000x4 4999+1000x85}
    alert_rule_test:
      - {alertname: FlotillaLongTurns, eval_time: 2m, exp_alerts: []}
      - alertname: FlotillaLongTurns
        eval_time: 11m
        exp_alerts:
          - exp_labels: {job: flotilla, severity: warning, instance: "a"}
            exp_annotations: {summary: "Shards of a hold their clients up for over half a second."}

  - interval: 1m
    input_series:
      - {series: 'process_open_fds{job="flotilla",instance="a"}', values: 81x90}
      - {series: 'process_open_fds{job="flotilla",instance="b"}', values: 79x90}
      - {series: 'process_max_fds{job="flotilla",instance="a"}', values: 100x90}
      - {series: 'process_max_fds{job="flotilla",instance="b"}', values: 100x90}
    alert_rule_test:
      - {alertname: FlotillaOpenFilesHigh, eval_time: 9m, exp_alerts: []}
      - alertname: FlotillaOpenFilesHigh
        eval_time: 11m
        exp_alerts:
          - exp_labels: {job: flotilla, severity: warning, instance: "a"}
            exp_annotations: {summary: "a uses more than 80 % of its open files."}

  - interval: 1m
    input_series:
      - {series: 'flotilla_certificate_days_left{job="flotilla",instance="a"}', values: 300x90}
      - {series: 'flotilla_certificate_days_left{job="flotilla",instance="b"}', values: 30x90}
      - {series: 'flotilla_listener_certificate_days_left{job="flotilla",instance="a",listener="clients"}', values: 29x90}
      - {series: 'flotilla_listener_certificate_days_left{job="flotilla",instance="b",listener="clients"}', values: 300x90}
    alert_rule_test:
      - alertname: FlotillaCertificateExpires
        eval_time: 5m
        exp_alerts:
          - exp_labels: {job: flotilla, severity: warning, instance: "a"}
            exp_annotations: {summary: "A certificate of a has less than 30 days left."}

  - interval: 1m
    input_series:
      - {series: 'flotilla_backups_failed_total{job="flotilla",instance="a"}', values: 0x69 1x30}
      - {series: 'flotilla_backup_timestamp_seconds{job="flotilla",instance="a"}', values: 60x79 4800x20}
      - {series: 'flotilla_backup_timestamp_seconds{job="flotilla",instance="b"}', values: 0x100}
      - {series: 'flotilla_backup_overdue{job="flotilla",instance="a"}', values: 0x69 1x9 0x20}
    alert_rule_test:
      - {alertname: FlotillaBackupFailed, eval_time: 69m, exp_alerts: []}
      - alertname: FlotillaBackupFailed
        eval_time: 77m
        exp_alerts:
          - exp_labels: {job: flotilla, severity: warning}
            exp_annotations: {summary: "A backup has failed, and none of the last hour is whole."}
      - {alertname: FlotillaBackupFailed, eval_time: 82m, exp_alerts: []}
      - {alertname: FlotillaBackupOverdue, eval_time: 73m, exp_alerts: []}
      - alertname: FlotillaBackupOverdue
        eval_time: 77m
        exp_alerts:
          - exp_labels: {job: flotilla, severity: warning}
            exp_annotations: {summary: "The schedule has missed a backup."}

  - interval: 1m
    input_series:
      - {series: 'flotilla_archive_requests_total{job="flotilla",instance="a",operation="put"}', values: 0+4x90}
      - {series: 'flotilla_archive_failures_total{job="flotilla",instance="a",operation="put"}', values: 0+4x90}
      - {series: 'flotilla_archive_requests_total{job="flotilla",instance="a",operation="get"}', values: 0+100x90}
      - {series: 'flotilla_archive_failures_total{job="flotilla",instance="a",operation="get"}', values: 0+1x90}
      # One failure of a rare operation fires nothing.
      - {series: 'flotilla_archive_requests_total{job="flotilla",instance="a",operation="delete"}', values: 0 1x89}
      - {series: 'flotilla_archive_failures_total{job="flotilla",instance="a",operation="delete"}', values: 0 1x89}
    alert_rule_test:
      - {alertname: FlotillaArchiveFails, eval_time: 9m, exp_alerts: []}
      - alertname: FlotillaArchiveFails
        eval_time: 11m
        exp_alerts:
          - exp_labels: {job: flotilla, severity: warning, instance: "a", operation: put}
            exp_annotations: {summary: "Most put requests of a to the archive fail."}

  - interval: 1m
    input_series:
      - {series: 'flotilla_partitions_with_late_transactions{job="flotilla",instance="a"}', values: 1x90}
      - {series: 'flotilla_partitions_with_late_transactions{job="flotilla",instance="b"}', values: 0x90}
    alert_rule_test:
      - alertname: FlotillaTransactionLate
        eval_time: 1m
        exp_alerts:
          - exp_labels: {job: flotilla, severity: warning, instance: "a"}
            exp_annotations: {summary: "A transaction blocks consumers at a beyond its timeout."}

  - interval: 1m
    input_series:
      - {series: 'flotilla_delayed_partitions_stalled{job="flotilla",instance="a"}', values: 1x90}
      - {series: 'flotilla_delayed_partitions_stalled{job="flotilla",instance="b"}', values: 0x90}
      - {series: 'flotilla_delayed_limit_refusals_total{job="flotilla",instance="a"}', values: 5x90}
      - {series: 'flotilla_delayed_limit_refusals_total{job="flotilla",instance="b"}', values: 0+1x90}
      - {series: 'flotilla_delayed_partitions_stalled{job="named",instance="b"}', values: 1x90}
      - {series: 'flotilla_delay_topic_stalled{job="named",instance="a",topic="later"}', values: 1x90}
      - {series: 'flotilla_delay_topic_stalled{job="named",instance="a",topic="soon"}', values: 0x90}
    alert_rule_test:
      - alertname: FlotillaDelayedRecordsStalled
        eval_time: 2m
        exp_alerts:
          - exp_labels: {job: flotilla, severity: warning, instance: "a"}
            exp_annotations: {summary: "Delayed records at a are due, and their target does not take them."}
          - exp_labels: {job: named, severity: warning, topic: later}
            exp_annotations: {summary: "Delay topic later cannot forward its due records."}
      - alertname: FlotillaDelayedRecordsRefused
        eval_time: 5m
        exp_alerts:
          - exp_labels: {job: flotilla, severity: warning, instance: "b"}
            exp_annotations: {summary: "b refuses delayed records, because too many wait."}

  - interval: 1m
    input_series:
      - {series: 'flotilla_remote_read_errors_total{job="flotilla",instance="a"}', values: 0 0 0 2+0x20}
      - {series: 'flotilla_remote_read_errors_total{job="flotilla",instance="b"}', values: 7+0x20}
    alert_rule_test:
      - alertname: FlotillaRemoteReadsFailing
        eval_time: 5m
        exp_alerts:
          - exp_labels: {job: flotilla, severity: warning, instance: "a"}
            exp_annotations: {summary: "a cannot read tiered records from the archive, and their consumers wait."}
      - {alertname: FlotillaRemoteReadsFailing, eval_time: 15m}

  - interval: 1m
    input_series:
      - {series: 'flotilla_archive_not_owned{job="flotilla",instance="a"}', values: 1x90}
      - {series: 'flotilla_archive_not_owned{job="flotilla",instance="b"}', values: 0x90}
      - {series: 'flotilla_tier_lost_objects{job="flotilla",instance="a"}', values: 0x5 1x80}
      - {series: 'flotilla_tier_objects_ahead{job="flotilla",instance="a"}', values: 0x90}
    alert_rule_test:
      - alertname: FlotillaArchiveNotOwned
        eval_time: 3m
        exp_alerts:
          - exp_labels: {job: flotilla, severity: warning, instance: "a"}
            exp_annotations: {summary: "a finds that its cluster does not own the archive, and the disks fill."}
      - {alertname: FlotillaRemoteRecordsLost, eval_time: 5m}
      - alertname: FlotillaRemoteRecordsLost
        eval_time: 9m
        exp_alerts:
          - exp_labels: {job: flotilla, severity: critical, instance: "a"}
            exp_annotations: {summary: "Tiered partitions of a differ from the archive: records are lost."}

  - interval: 1m
    input_series:
      - {series: 'flotilla_tier_upload_lag_seconds{job="flotilla",instance="a"}', values: 0+60x90}
      - {series: 'flotilla_tier_upload_lag_seconds{job="flotilla",instance="b"}', values: 30x90}
    alert_rule_test:
      - alertname: FlotillaUploadsBehind
        eval_time: 16m
        exp_alerts:
          - exp_labels: {job: flotilla, severity: warning, instance: "a"}
            exp_annotations: {summary: "Records at a wait for their upload to tiered storage, and the disks fill."}

  - interval: 1m
    input_series:
      - {series: 'flotilla_share_oldest_record_age_seconds{job="flotilla",instance="a"}', values: 3601+60x90}
      - {series: 'flotilla_share_oldest_record_age_seconds{job="flotilla",instance="b"}', values: 0+60x90}
      - {series: 'flotilla_share_oldest_record_age_seconds{job="named",instance="b"}', values: 3601+60x90}
      - {series: 'flotilla_queue_oldest_record_age_seconds{job="named",instance="a",group="workers",topic="jobs"}', values: 3601+60x90}
      - {series: 'flotilla_queue_oldest_record_age_seconds{job="named",instance="a",group="mailers",topic="jobs"}', values: 0x90}
    alert_rule_test:
      - alertname: FlotillaQueueOld
        eval_time: 6m
        exp_alerts:
          - exp_labels: {job: flotilla, severity: warning, instance: "a"}
            exp_annotations: {summary: "A job of a share group at a is unfinished after an hour."}
          - exp_labels: {job: named, severity: warning, group: workers, topic: jobs}
            exp_annotations: {summary: "A job of queue workers of topic jobs is unfinished after an hour."}

  - interval: 1m
    input_series:
      - {series: 'flotilla_share_deliveries_total{job="flotilla",instance="a"}', values: 0+100x90}
      - {series: 'flotilla_share_redeliveries_total{job="flotilla",instance="a"}', values: 0+30x90}
      - {series: 'flotilla_share_deliveries_total{job="flotilla",instance="b"}', values: 0+100x90}
      - {series: 'flotilla_share_redeliveries_total{job="flotilla",instance="b"}', values: 0+20x90}
    alert_rule_test:
      - alertname: FlotillaQueueRetries
        eval_time: 20m
        exp_alerts:
          - exp_labels: {job: flotilla, severity: warning, instance: "a"}
            exp_annotations: {summary: "Over a quarter of the deliveries to share consumers at a are retries."}

  - interval: 1m
    input_series:
      - {series: 'flotilla_share_records{job="flotilla",instance="a",state="archiving"}', values: 3x90}
      - {series: 'flotilla_share_dead_letters_total{job="flotilla",instance="a"}', values: 5x90}
      - {series: 'flotilla_share_records{job="flotilla",instance="b",state="archiving"}', values: 3x90}
      - {series: 'flotilla_share_dead_letters_total{job="flotilla",instance="b"}', values: 0+9x90}
    alert_rule_test:
      - alertname: FlotillaDeadLettersWait
        eval_time: 10m
        exp_alerts:
          - exp_labels: {job: flotilla, severity: warning, instance: "a", state: archiving}
            exp_annotations: {summary: "A dead-letter topic takes no records from a."}

  - interval: 1m
    input_series:
      - {series: 'flotilla_share_records{job="flotilla",instance="a",state="parked"}', values: 3x90}
      - {series: 'flotilla_share_records{job="flotilla",instance="b",state="parked"}', values: 0x90}
      - {series: 'flotilla_share_records{job="named",instance="b",state="parked"}', values: 3x90}
      - {series: 'flotilla_queue_parked_records{job="named",instance="a",group="workers",topic="jobs"}', values: 3x90}
      - {series: 'flotilla_queue_parked_records{job="named",instance="a",group="mailers",topic="jobs"}', values: 0x90}
    alert_rule_test:
      - alertname: FlotillaQueueParksJobs
        eval_time: 2m
        exp_alerts:
          - exp_labels: {job: flotilla, severity: warning, instance: "a"}
            exp_annotations: {summary: "A share group at a has parked jobs that were rejected or are out of attempts."}
          - exp_labels: {job: named, severity: warning, group: workers, topic: jobs}
            exp_annotations: {summary: "Queue workers of topic jobs has parked jobs that were rejected or are out of attempts."}

  - interval: 1m
    input_series:
      - {series: 'flotilla_share_overdue_partitions{job="flotilla",instance="a"}', values: 1x90}
      - {series: 'flotilla_share_overdue_partitions{job="flotilla",instance="b"}', values: 0x90}
      - {series: 'flotilla_share_overdue_partitions{job="named",instance="b"}', values: 2x90}
      - {series: 'flotilla_queue_retention_grace_seconds{job="named",instance="a",group="workers",topic="jobs"}', values: 604800-60x90}
      - {series: 'flotilla_queue_retention_grace_seconds{job="named",instance="a",group="mailers",topic="jobs"}', values: 86500-60x90}
    alert_rule_test:
      - alertname: FlotillaQueueHoldsRetention
        eval_time: 6m
        exp_alerts:
          - exp_labels: {job: flotilla, severity: warning, instance: "a"}
            exp_annotations: {summary: "A share group at a has unfinished jobs that are past their retention, and the topic grows."}
          - exp_labels: {job: named, severity: warning, group: workers, topic: jobs}
            exp_annotations: {summary: "Queue workers of topic jobs has unfinished jobs that are past their retention, and the topic grows."}
          - exp_labels: {job: named, severity: warning, group: mailers, topic: jobs}
            exp_annotations: {summary: "Queue mailers of topic jobs has unfinished jobs that are past their retention, and the topic grows."}
      - {alertname: FlotillaQueueWillLoseJobs, eval_time: 1m, exp_alerts: []}
      - alertname: FlotillaQueueWillLoseJobs
        eval_time: 2m
        exp_alerts:
          - exp_labels: {job: named, severity: critical, group: mailers, topic: jobs}
            exp_annotations: {summary: "Retention will drop unfinished jobs of queue mailers of topic jobs within a day."}

  - interval: 1m
    input_series:
      - {series: 'flotilla_share_dropped_records_total{job="flotilla",instance="a",reason="deleted"}', values: 0 0 7x90}
      - {series: 'flotilla_share_dropped_records_total{job="flotilla",instance="b",reason="given_up"}', values: 0 0 7x90}
      - {series: 'flotilla_share_dropped_records_total{job="flotilla",instance="b",reason="compacted"}', values: 0 0 7x90}
      - {series: 'flotilla_queue_dropped_records_total{job="flotilla",instance="a",group="workers",topic="jobs",reason="compacted"}', values: 0 0 7x90}
      - {series: 'flotilla_queue_dropped_records_total{job="flotilla",instance="a",group="mailers",topic="jobs",reason="given_up"}', values: 5 stale 5x90}
    alert_rule_test:
      - alertname: FlotillaQueueLosesJobs
        eval_time: 3m
        exp_alerts:
          - exp_labels: {job: flotilla, severity: warning, instance: "a", reason: deleted}
            exp_annotations: {summary: "A share group at a has dropped jobs: deleted."}
          - exp_labels: {job: flotilla, severity: warning, instance: "b", reason: given_up}
            exp_annotations: {summary: "A share group at b has dropped jobs: given_up."}
          - exp_labels: {job: flotilla, severity: warning, group: workers, topic: jobs, reason: compacted}
            exp_annotations: {summary: "Queue workers of topic jobs has dropped jobs: compacted."}

  - interval: 1m
    input_series:
      - {series: 'flotilla_queue_stalled{job="flotilla",instance="a",group="workers",topic="jobs"}', values: 1x90}
      - {series: 'flotilla_queue_stalled{job="flotilla",instance="a",group="mailers",topic="jobs"}', values: 0x90}
    alert_rule_test:
      - alertname: FlotillaQueueStalled
        eval_time: 3m
        exp_alerts:
          - exp_labels: {job: flotilla, severity: warning, group: workers, topic: jobs}
            exp_annotations: {summary: "Queue workers of topic jobs cannot go on with some jobs."}

  - interval: 1m
    input_series:
      - {series: 'flotilla_consumer_group_stalled{job="flotilla",instance="a",group="billing",topic="orders"}', values: 1x3 stale}
      - {series: 'flotilla_consumer_group_stalled{job="flotilla",instance="b",group="billing",topic="orders"}', values: _x4 1x90}
      - {series: 'flotilla_consumer_group_stalled{job="flotilla",instance="a",group="audit",topic="orders"}', values: 0x90}
    alert_rule_test:
      - {alertname: FlotillaGroupStalled, eval_time: 4m, exp_alerts: []}
      - alertname: FlotillaGroupStalled
        eval_time: 6m
        exp_alerts:
          - exp_labels: {job: flotilla, severity: warning, group: "billing", topic: "orders"}
            exp_annotations: {summary: "Group billing stands still in topic orders."}

  - interval: 1m
    input_series:
      - {series: 'flotilla_consumer_group_uncommitted_records{job="flotilla",group="billing",topic="orders"}', values: 5+1x30}
      - {series: 'flotilla_consumer_group_uncommitted_records{job="flotilla",group="audit",topic="quiet"}', values: 9 5x30}
    alert_rule_test:
      - {alertname: FlotillaGroupNeverCommits, eval_time: 14m, exp_alerts: []}
      - alertname: FlotillaGroupNeverCommits
        eval_time: 17m
        exp_alerts:
          - exp_labels: {job: flotilla, severity: warning, group: "billing", topic: "orders"}
            exp_annotations: {summary: "Group billing gets records of topic orders and commits none."}

  - interval: 1m
    input_series:
      - {series: 'flotilla_consumer_group_lag_seconds{job="flotilla",instance="a",group="billing",topic="orders"}', values: 901x90}
      - {series: 'flotilla_consumer_group_lag_seconds{job="flotilla",instance="a",group="audit",topic="orders"}', values: 899x90}
    alert_rule_test:
      - {alertname: FlotillaGroupLags, eval_time: 14m, exp_alerts: []}
      - alertname: FlotillaGroupLags
        eval_time: 16m
        exp_alerts:
          - exp_labels: {job: flotilla, severity: warning, group: "billing", topic: "orders"}
            exp_annotations: {summary: "Group billing is more than 15 minutes behind in topic orders."}

  - interval: 1m
    input_series:
      - {series: 'flotilla_mirror_stopped{job="flotilla",instance="a",topic="orders"}', values: 1x90}
      - {series: 'flotilla_mirror_stopped{job="flotilla",instance="b",topic="orders"}', values: 1x90}
      - {series: 'flotilla_mirror_stopped{job="flotilla",instance="a",topic="logs"}', values: 0x90}
    alert_rule_test:
      - alertname: FlotillaMirrorStopped
        eval_time: 3m
        exp_alerts:
          - exp_labels: {job: flotilla, severity: warning, topic: "orders"}
            exp_annotations: {summary: "The mirror has stopped topic orders."}

  - interval: 1m
    input_series:
      - {series: 'flotilla_mirror_silent_seconds{job="flotilla",instance="a",topic="orders"}', values: 0+60x90}
      - {series: 'flotilla_mirror_silent_seconds{job="flotilla",instance="b",topic="orders"}', values: 3x90}
      - {series: 'flotilla_mirror_silent_seconds{job="flotilla",instance="a",topic="logs"}', values: 4x90}
    alert_rule_test:
      - {alertname: FlotillaMirrorSilent, eval_time: 6m, exp_alerts: []}
      - alertname: FlotillaMirrorSilent
        eval_time: 8m
        exp_alerts:
          - exp_labels: {job: flotilla, severity: warning, topic: "orders"}
            exp_annotations: {summary: "No mirror copies topic orders."}

  - interval: 1m
    input_series:
      - {series: 'flotilla_mirror_lag_records{job="flotilla",instance="a",topic="orders"}', values: 60000x90}
      - {series: 'flotilla_mirror_lag_records{job="flotilla",instance="b",topic="orders"}', values: 60000x90}
      - {series: 'flotilla_mirror_lag_records{job="flotilla",instance="a",topic="logs"}', values: 60000x90}
    alert_rule_test:
      - {alertname: FlotillaMirrorLags, eval_time: 14m, exp_alerts: []}
      - alertname: FlotillaMirrorLags
        eval_time: 16m
        exp_alerts:
          - exp_labels: {job: flotilla, severity: warning, topic: "orders"}
            exp_annotations: {summary: "The mirror stays more than 100,000 records behind in topic orders."}

  - interval: 1m
    input_series:
      - {series: 'flotilla_inter_broker_unauthorized_total{job="flotilla",instance="a"}', values: 0+1x90}
      - {series: 'flotilla_inter_broker_unauthorized_total{job="flotilla",instance="b"}', values: 7+0x90}
    alert_rule_test:
      - alertname: FlotillaStrangerAtPeerPort
        eval_time: 5m
        exp_alerts:
          - exp_labels: {job: flotilla, severity: warning, instance: "a"}
            exp_annotations: {summary: "a has refused a caller at its listener for brokers."}

  - interval: 1m
    input_series:
      - {series: 'flotilla_authentications_total{job="flotilla",instance="a",result="refused"}', values: 0+30x90}
      - {series: 'flotilla_authentications_total{job="flotilla",instance="b",result="refused"}', values: 7+1x90}
    alert_rule_test:
      - alertname: FlotillaLoginsRefused
        eval_time: 5m
        exp_alerts:
          - exp_labels: {job: flotilla, severity: warning, instance: "a"}
            exp_annotations: {summary: "a refuses many logins."}

  - interval: 1m
    input_series:
      - {series: 'flotilla_authorization_denials_total{job="flotilla",instance="a"}', values: 0+1x90}
      - {series: 'flotilla_authorization_denials_total{job="flotilla",instance="b"}', values: 7+0x90}
    alert_rule_test:
      - {alertname: FlotillaRightsDenied, eval_time: 14m, exp_alerts: []}
      - alertname: FlotillaRightsDenied
        eval_time: 16m
        exp_alerts:
          - exp_labels: {job: flotilla, severity: warning, instance: "a"}
            exp_annotations: {summary: "Clients of a lack rights."}

  - interval: 1m
    input_series:
      - {series: 'flotilla_connections_total{job="flotilla",instance="a",result="refused"}', values: 0+1x90}
      - {series: 'flotilla_connections_total{job="flotilla",instance="b",result="refused"}', values: 7+0x90}
    alert_rule_test:
      - alertname: FlotillaConnectionsRefused
        eval_time: 5m
        exp_alerts:
          - exp_labels: {job: flotilla, severity: warning, instance: "a", result: "refused"}
            exp_annotations: {summary: "a refuses clients at a limit."}
