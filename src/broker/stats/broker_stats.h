/* SPDX-License-Identifier: Apache-2.0
 *
 * broker_stats.h -- the counters of a shard.
 *
 * Locality: the shard writes them; src/admin reads them from any thread.
 */
#ifndef BROKER_STATS_BROKER_STATS_H
#define BROKER_STATS_BROKER_STATS_H

#include "base/counter.h"
#include "broker/stats/access_stats.h"
#include "broker/stats/connection_stats.h"
#include "broker/stats/quota_state.h"
#include "broker/stats/request_type.h"
#include "broker/stats/share_stats.h"
#include "broker/stats/txn_stats.h"

/* Requests of one type to other brokers. */
struct broker_peer_request_stats {
    struct counter succeeded;
    struct counter failed;
    struct histogram duration_us; /* from sending to the response, or the failure */
};

/* Counters of the partitions of delay topics that the shard leads. */
struct delay_stats {
    struct counter waiting; /* records now; every shard reads this gauge */
    struct counter stalled; /* partitions now */
    struct counter forwarded;
    struct counter refused;
};

/* Counters of the tiered partitions that the shard leads. */
struct tier_stats {
    struct counter uploaded_bytes;
    struct counter failed_uploads;
    struct counter deleted_objects;
    struct counter repaired_objects; /* by followers too */
    struct counter unknown_objects;  /* gauge, as the next two: see struct sweep_findings */
    struct counter objects_ahead;
    struct counter lost_objects;
    struct counter paused_retentions; /* partitions */
    struct counter upload_lag_ms;     /* gauge: the longest wait of records that are due */
};

/* Above the highest of Kafka's API keys. */
#define BROKER_TIMED_TYPES 96

/* Where a produced batch waits, in the order in which it passes them. */
enum produce_stage {
    PRODUCE_STAGE_QUEUE,       /* until its flush begins */
    PRODUCE_STAGE_WRITE,       /* the flush, except for its syncs */
    PRODUCE_STAGE_FLUSH,       /* the syncs */
    PRODUCE_STAGE_REPLICATION, /* from then until a majority has it */
    PRODUCE_STAGES,
};

struct broker_stats {
    struct counter connections_open;
    struct counter connections_accepted;
    struct counter connections_refused;
    struct counter connections_closed_bad_input;
    struct counter produce_requests;
    struct counter produce_records;
    struct counter produce_bytes;
    struct counter produce_errors;
    struct counter fetch_requests;
    struct counter fetch_bytes;
    struct counter remote_read_bytes;
    struct counter remote_read_errors;
    struct counter remote_cache_bytes; /* gauge */
    struct counter fetch_errors;
    struct counter fetch_sessions; /* held now */
    struct counter fetch_session_partitions;
    struct counter fetch_sessions_evicted;
    struct counter fetch_sessions_refused;
    struct counter leaders_transferred; /* to the replicas that are preferred to lead */
    struct counter inter_broker_unauthorized;
    struct counter inter_broker_handled;
    struct counter shards_short_of_space;
    struct counter lasting_flush_ms; /* see disk_probe.h, as the next */
    struct counter periodic_sync_ms;
    struct counter link_bytes_per_ms;    /* sent to all brokers */
    struct counter slowest_link;         /* its lasting round trip in ms << 32 | the broker id */
    struct counter append_senders;       /* leaders that send to this shard */
    struct counter replicas_catching_up; /* since the start (vote_census.h) */
    struct counter is_unfit;             /* on shard 0 */
    struct counter producers_expired_early;
    struct counter balance_moves;
    struct counter shards_with_hung_disk;
    struct counter partition_open_transactions; /* as last counted, like the next two */
    struct counter partition_aborted_transactions;
    struct counter partitions_with_late_transactions;
    struct counter backups_failed;
    /* These four are 0 unless this broker leads the controller. */
    struct counter backup_time_ms; /* of the newest whole back-up, as is the next */
    struct counter backup_bytes;
    struct counter backup_is_overdue;
    struct counter backup_unknown_bytes;
    struct counter archive_is_not_owned;
    struct counter compactions;
    struct counter compactions_failed;
    struct counter compaction_read_bytes;
    struct counter compaction_saved_bytes;
    struct counter compaction_records_removed;
    struct counter compaction_tombstones_removed; /* among them */
    struct counter compaction_clean_bytes;        /* of compacted topics, as last looked at */
    struct counter compaction_dirty_bytes;
    struct counter classic_groups; /* consumer groups that the shard coordinates now */
    struct counter modern_groups;
    struct counter streams_groups;
    struct counter share_groups;
    struct counter rebalances;
    struct counter members_expelled;
    struct connection_stats connection;
    struct access_stats access;
    struct quota_stats quota;
    struct txn_stats txn;
    struct share_stats share;
    struct delay_stats delay;
    struct tier_stats tier;
    struct broker_peer_request_stats inter_broker_requests[REQUEST_PEER_TYPES]; /* by type */
    struct histogram produce_stage_us[PRODUCE_STAGES];
    struct histogram request_us[BROKER_TIMED_TYPES]; /* clients' requests, by type */
};

/* Records the time from the arrival of a client's request until its response was ready. */
static inline void broker_stats_time_request(struct broker_stats *stats, int16_t type,
                                             uint64_t duration_ns)
{
    if (type < BROKER_TIMED_TYPES) {
        histogram_record(&stats->request_us[type], duration_ns / 1000);
    }
}

#endif
