/* SPDX-License-Identifier: Apache-2.0
 *
 * broker_process.h -- the state that the shards of a broker share.
 *
 * Locality: written by the main thread before the shards run and read-only from then on, except
 * what is atomic and what says which shard writes it.
 */
#ifndef BROKER_STATE_BROKER_PROCESS_H
#define BROKER_STATE_BROKER_PROCESS_H

#include "base/budget.h"
#include "broker/identity/data_directory.h"
#include "broker/identity/own_generations.h"
#include "broker/state/broker_shard.h"
#include "broker/state/client_listener.h"

#include <stdatomic.h>

struct admission;
struct certificate_watch;
struct first_admin;
struct given_up_directories;
struct io_tls;
struct jwks_keeper;
struct peer_guard_policy;
struct quota_ledger;
struct vote_watch;

/* The shards that wait for the memory of archive reads, by ticket (tier/remote_cache.c). */
struct archive_read_queue {
    _Atomic uint64_t next_ticket;
    _Atomic uint64_t first_ticket; /* equal to next_ticket: no shard waits */
    _Atomic size_t wanted_bytes;   /* by the first shard */
};

struct broker {
    const struct broker_config *config;
    struct data_directory directory;
    struct cluster_directory own_directory; /* the description that other brokers get */
    struct given_up_directories *given_up;  /* as read at the start */
    struct uuid incarnation;                /* of this process */
    struct peer_guard_policy *guard;
    struct io_tls *peer_tls;         /* NULL: no TLS between brokers */
    struct io_tls *admin_tls;        /* only checks and watches the files; NULL: none */
    struct io_tls *registry_tls;     /* the same */
    struct jwks_keeper *token_keys;  /* NULL: no oauth_jwks */
    struct first_admin *first_admin; /* NULL: the config names none */
    struct certificate_watch *certificates;
    struct admission *admission; /* limits of connections */
    struct quota_ledger *quota_ledger;
    struct shared_limit memory[MEMORY_USE_COUNT];
    struct log_disk_costs disk_costs;
    _Atomic uint32_t fetch_session_count;
    _Atomic uint64_t share_sessions_opened;
    _Atomic uint64_t learner_due_ns; /* of catch_up_bytes_per_second (replica.h) */
    struct budget request_pool;      /* for the requests of all clients */
    struct io_store *store;          /* NULL: no archive_url */
    struct budget archive_memory[2]; /* by enum archive_use */
    struct archive_read_queue archive_read_queue;
    _Atomic uint8_t archive_ownership; /* enum archive_ownership; shard 0 writes it */
    struct client_listener client_listeners[CLIENT_LISTENERS_MAX]; /* as in config->listeners */
    struct cluster_endpoint endpoints[CLUSTER_ENDPOINTS_MAX];      /* to be registered */
    size_t endpoint_count;
    uint16_t kafka_port; /* of the first listener for clients */
    uint16_t peer_port;
    struct shards *shards;
    uint32_t shard_count;
    struct broker_shard *shard_states; /* one for each shard */
    struct vote_watch *vote_watches[SHARDS_MAX];
    /* A replica joins groups with a lower id instead of founding them (data_directory.h).  Shard 0
     * writes this. */
    _Atomic uint64_t first_founded_group_id;
    struct own_generations own_generations;
    _Atomic bool lacks_controller;          /* shard 0 writes this */
    _Atomic uint8_t fitness;                /* enum fitness; shard 0 writes this */
    _Atomic uint32_t hot_trip_ms;           /* HotTripMs of PeerPing */
    _Atomic uint32_t shards_with_hung_disk; /* disk_probe.h */

    /* Shard 0 writes the first three once, before it sets the last (peer/peer_origin.h). */
    struct uuid founder_directory_id;
    struct uuid logged_founding_id;
    bool is_founder;
    _Atomic bool knows_origin;

    /* The admin port's worker for faults owns these, and gives each shard the first two: */
    struct fault_rules *fault_rules;
    int64_t age_lead_ms;
    uint64_t fault_names; /* given to rules so far */

    struct shard_message stop; /* from broker_request_stop() to shard 0 */
    _Atomic bool is_returning; /* the stop is for broker_request_return() */
    _Atomic bool has_joined; /* shard 0 writes it: the metadata contains this start, or did once */
    bool is_raising_format;  /* shard 0's: the new format is being written */
    /* Shard 0's: the progress of the shutdown. */
    _Atomic bool is_stopping; /* the admin port reads this too */
    uint32_t shards_awaited;  /* shards that have not finished the current step */
};

#endif
