/* SPDX-License-Identifier: Apache-2.0
 *
 * broker_shard.h -- the state that a shard of the broker holds: a pointer for each part, of which
 * only the part's own files know the inside.
 *
 * Shard 0 also hosts the controller group, the connections to and from other brokers and the
 * reconciler; every shard has its client listener (same port), its connections, its Raft groups,
 * and its own copy of the metadata, fed with the same records in the same order.
 *
 * Locality: the shard's own thread, except stats.
 */
#ifndef BROKER_STATE_BROKER_SHARD_H
#define BROKER_STATE_BROKER_SHARD_H

#include "base/map.h"
#include "base/shared_limit.h"
#include "base/uuid.h"
#include "broker/clock/age_clock.h"
#include "broker/clock/steady_clock.h"
#include "broker/config/config.h"
#include "broker/config/memory_budget.h"
#include "broker/identity/generations.h"
#include "broker/state/effective_config.h"
#include "broker/state/line_limit.h"
#include "broker/stats/broker_stats.h"
#include "cluster/cluster.h"
#include "io/shard.h"
#include "io/stream.h"
#include "replica/replica.h"

#include <stdbool.h>
#include <stdint.h>

struct broker;

/* Producer ids that a shard may hand out without asking the controller (remote/producer_ids.h). */
struct producer_id_pool {
    int64_t next;
    int64_t end;        /* next == end: none left */
    int64_t skipped_to; /* lower ids may belong to producers that the metadata does not know */
    bool is_fetching;
    bool is_fetch_older; /* the fetch began before the latest skip */
    struct list waiting; /* requests that wait for a block */
};

struct broker_shard {
    struct broker *broker;
    const struct broker_config *config;
    const struct broker_hooks *hooks;
    struct broker_limits limits; /* the config values that can change while the broker runs */
    struct shard *shard;
    struct io_loop *loop;
    struct replica_manager *replicas;
    struct cluster_metadata *metadata; /* this shard's copy */
    uint32_t data_format;              /* of the data directory, durable (data_directory.h) */
    bool is_short_of_space;            /* free disk space is below the reserve (disk_space.h) */
    bool metadata_is_loaded; /* caught up with the controller's commit index once since the start */
    uint64_t metadata_loaded_ns;  /* time at which metadata_is_loaded became true */
    uint64_t topic_deletions;     /* deletions seen in the metadata; a snapshot counts as one */
    uint64_t topic_changes;       /* changes of topics, replicas and racks, counted likewise */
    struct leader_table *leaders; /* known leaders of all groups */
    struct map partitions;      /* group id -> struct partition, for the partitions on this shard */
    struct map stoppable_parts; /* number -> struct scatter_part, of those that wait here */
    uint64_t stoppable_scatters; /* sent from here so far (broker/route/scatter.h) */
    struct connection_table *connections;
    struct fetch_session_table *fetch_sessions; /* sessions of its connections */
    struct listeners *listeners;
    struct generations generations; /* of the other brokers */
    int64_t started_ms;             /* wall clock; 0: the shard has not run */
    bool is_starting;               /* requests of clients wait (controller/start_wait.h) */
    bool is_closing;
    uint32_t held_requests;       /* requests that wait before they begin (request_dispatch.c) */
    uint32_t controller_requests; /* requests for the controller leader that run here */
    struct budget *request_pool;  /* of the process (connection/request.h); NULL: none */
    struct shared_limit *memory;  /* of the process, by enum memory_use; NULL: no limits */
    struct limit_account producer_memory;
    uint32_t assignor_jobs;               /* on the compute thread (coordinator/group_host.c) */
    struct pattern_job *last_pattern_job; /* the end of its queue; NULL: none runs */

    /* The state of the services (shard_service.h): */
    struct service_slot *services;
    struct age_clock age_clock;
    struct steady_clock steady_clock;
    /* The terms on which this shard deletes by itself (controller/deletion_lease.h): */
    uint64_t deletion_lease_ns; /* monotonic time at which the lease ends */
    int64_t majority_lead_ms;   /* of most clocks over the monotonic one; 0: unknown */
    int64_t majority_spread_ms; /* by which that may be too low, while some clocks are unknown */
    int64_t
        settled_ms; /* time of the monotonic clock, with age_lead_ms, from which they are settled */
    struct topic_config topic_defaults; /* of the config file, with the brokers' common cleanup */
    struct disk_space *disk_space;
    struct disk_probe *disk_probe;
    struct io_store_client *store;   /* NULL: no archive (archive_store.h) */
    struct peer_links *links;        /* connections to the other brokers */
    struct leader_feed *leader_feed; /* leader changes to announce */
    struct leader_calls *leader_calls;
    struct appender *appender;      /* NULL until it has lent a producer */
    struct subject_cache *subjects; /* NULL until a topic has validated a schema id */
    struct list due_fetches;        /* parts of fetches to read again at the end of this turn */
    uint64_t fetch_pass;            /* numbers the readings of such parts */
    struct time_auditor *time_auditor;
    struct list record_reads;          /* reads that have exceeded the budget of a turn */
    size_t record_read_budget_bytes;   /* left in this turn */
    struct share_shard *shares;        /* NULL until it has led a share-partition */
    struct map share_sessions;         /* opened by connections of this shard (share_session.h) */
    struct list share_visits;          /* requests that may acquire records for a session */
    struct remote_cache *remote_cache; /* NULL until it has read from the archive */
    struct list delayed_operations;
    size_t retention_position; /* in partitions */
    struct tier_shard *tiers;  /* NULL until tiered storage needs it */
    struct partition_compactor *compactor;
    struct tombstone_rounds *tombstone_rounds;
    struct producer_id_pool producer_ids;
    struct reconciler *reconciler;
    struct leader_balance *leader_balance;
    struct leader_drain *leader_drain;
    struct repairs *repairs;
    struct backup_pins *backup_pins; /* NULL until a back-up has called */
    /* On shard 0 only, else NULL: */
    struct controller *controller;
    struct alive_mark *alive_mark;
    struct call_pool *calls;
    struct forwarder *forwarder;
    struct generation_keeper *generation_keeper;
    struct metadata_waits *metadata_waits;
    struct deleted_names *deleted_names;
    struct founding *founding;
    struct controller_maintenance *controller_maintenance;
    struct peer_presence *presence; /* brokers connected to this one */
    struct raft_group_flows *flows;
    struct registration *registration;
    struct fitness_watch *fitness_watch;
    struct balancer *balancer;
    struct archive_owner *archive_owner; /* NULL without an archive */
    struct backup_keeper *backup_keeper; /* NULL without an archive */

    /* Fault injection; the admin port sets both (admin/api/faults.h): */
    struct fault_rules *fault_rules; /* a reference; NULL: none */
    int64_t age_lead_ms;             /* by which the clock of ages was advanced */

    struct quota_stopwatch quota_stopwatch;
    struct line_limit denial_lines;
    struct line_limit delay_lines;
    struct line_limit schema_lines;
    struct line_limit rewind_lines;
    struct line_limit txn_lines;
    struct line_limit expulsion_lines;
    struct line_limit unauthorized_lines;
    /* When the log last explained why a topic was not created; 0: never. */
    uint64_t creation_logged_ns;
    struct shard_end *end; /* only for shard_end.c */
    struct uuid cluster_id;
    uint32_t broker_id;
    struct broker_stats stats;
};

uint32_t broker_shard_count(const struct broker *broker);
struct broker_shard *broker_shard_at(struct broker *broker, uint32_t position);

/* Tells the shard's metadata the facts on which the rules of topics depend on this broker. */
void broker_shard_own_metadata(struct broker_shard *state);

static inline struct shared_limit *broker_memory_limit(const struct broker_shard *state,
                                                       enum memory_use use)
{
    return state->memory != NULL ? &state->memory[use] : NULL;
}

static inline uint32_t broker_shard_id(const struct broker_shard *state)
{
    return shard_id(state->shard);
}

#endif
