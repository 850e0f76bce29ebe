/* SPDX-License-Identifier: Apache-2.0
 *
 * config.h -- the broker's configuration as a struct.  The config table (config_table.c) fills the
 * struct and states each key's name, unit, default, range and meaning.  Nothing changes afterwards.
 *
 * Locality: read by every shard.
 */
#ifndef BROKER_CONFIG_CONFIG_H
#define BROKER_CONFIG_CONFIG_H

#include "base/uuid.h"
#include "broker/config/listener_config.h"
#include "cluster/topic_config.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct broker_config_member {
    uint32_t id;
    char *host; /* host of its peer_listener */
    uint16_t port;
};

enum config_sandbox { CONFIG_SANDBOX_OFF, CONFIG_SANDBOX_BASIC, CONFIG_SANDBOX_STRICT };

enum config_migration {
    CONFIG_MIGRATION_DISABLED = 0,
    CONFIG_MIGRATION_UPGRADE = 1,
    CONFIG_MIGRATION_DOWNGRADE = 2,
    CONFIG_MIGRATION_BIDIRECTIONAL = CONFIG_MIGRATION_UPGRADE | CONFIG_MIGRATION_DOWNGRADE,
};

/* A time that a consumer group's own config may replace, within bounds. */
struct config_group_time {
    uint32_t default_ms;
    uint32_t min_ms;
    uint32_t max_ms;
};

/* The same for a count. */
struct config_group_count {
    uint32_t fallback;
    uint32_t min;
    uint32_t max;
};

enum auto_balance { AUTO_BALANCE_OFF, AUTO_BALANCE_REPAIR, AUTO_BALANCE_ALL };

struct broker_config {
    uint32_t broker_id;
    char *cluster_name; /* every broker derives the cluster id from this name */
    char *rack;
    char *data_directory;
    uint32_t shards; /* 0: one for each processor */

    /* broker_config_finish() completes and sorts the list: first the listeners for clients, then
     * the one for brokers, the one for admin, and that of the registry if there is one. */
    struct listener_config listeners[LISTENERS_MAX];
    size_t listener_count;
    size_t client_listener_count;
    const char *displaced_key; /* a key that was set in vain, because of the list; or NULL */

    /* These and peer_tls_... equal the first listener of each purpose. */
    char *kafka_host; /* listen address */
    uint16_t kafka_port;
    char *advertised_host; /* address for clients; default: kafka_host */
    uint16_t advertised_port;
    char *nat_gateway;
    char *peer_host;
    uint16_t peer_port;
    char *peer_advertised_host;    /* address for the other brokers */
    uint16_t peer_advertised_port; /* 0: the port that peer_listener got */
    char *admin_host;
    uint16_t admin_port; /* 0: off */
    char *registry_host;
    uint16_t registry_port; /* 0: this broker serves no schema registry */

    struct broker_config_member *controllers; /* the brokers that found the cluster */
    size_t controller_count;
    uint32_t founding_level; /* feature level of a new cluster; 0: the newest */
    uint32_t founding_transaction_version;
    char *founding_cluster_id_text;
    struct uuid founding_cluster_id; /* the parsed text; zero: a random one */

    char *peer_tls_ca; /* "": no TLS between brokers */
    char *peer_tls_certificate;
    char *peer_tls_key;
    char **peer_allow; /* CIDR blocks from which brokers may connect */
    size_t peer_allow_count;
    bool allow_insecure;
    enum config_sandbox sandbox;
    char *run_as;

    bool authorization;
    bool allow_everyone_if_no_acl_found;
    char **super_users; /* "User:name"; broker_config_finish() adds first_admin */
    size_t super_user_count;
    char *first_admin; /* a user name; "": none */
    char *first_admin_password_file;
    char *admin_tokens_file;
    char **admin_host_names;
    size_t admin_host_name_count;
    bool console_open_messages;
    bool console_open_changes;
    bool fault_injection;
    uint32_t authentication_timeout_ms;
    uint32_t reauthentication_ms; /* 0: only the end of a token ends a session */
    char *oauth_jwks;             /* a path, or an address that begins with https:// or http:// */
    char *oauth_jwks_ca;
    uint32_t oauth_jwks_refresh_ms;
    char *oauth_issuer;
    char *oauth_audience;
    char *oauth_principal_claim;
    uint32_t oauth_clock_skew_ms;

    bool auto_create_topics;
    int32_t default_partitions;
    uint32_t default_replication_factor; /* 0: see replication_factor_default() */
    char **topic_default_texts;          /* "retention.ms=5", as they stand in the config file */
    size_t topic_default_text_count;
    struct topic_config topic_defaults; /* the parsed topic_default_texts */

    uint32_t offsets_topic_partitions;
    uint32_t offsets_topic_replication_factor;
    uint32_t offsets_retention_minutes;
    uint32_t offset_metadata_max_bytes;
    uint32_t group_initial_rebalance_delay_ms;
    uint32_t group_min_session_timeout_ms;
    uint32_t group_max_session_timeout_ms;
    uint32_t group_max_size;
    struct config_group_time consumer_session;
    struct config_group_time consumer_heartbeat;
    struct config_group_time consumer_assignment;
    uint32_t group_consumer_max_size;
    enum config_migration group_consumer_migration_policy;
    char **group_consumer_assignors;
    size_t group_consumer_assignor_count;
    struct config_group_time share_session;
    struct config_group_time share_heartbeat;
    struct config_group_time share_assignment;
    struct config_group_time share_lock;
    struct config_group_count share_deliveries;
    struct config_group_count share_locks;
    uint32_t group_share_max_grace_seconds;
    uint32_t group_share_max_size;
    struct config_group_time streams_session;
    struct config_group_time streams_heartbeat;
    struct config_group_time streams_assignment;
    struct config_group_count streams_standbys;
    uint32_t group_streams_initial_delay_ms;
    uint32_t group_streams_max_size;
    uint32_t producer_id_expiration_ms;

    uint32_t transaction_topic_partitions;
    uint32_t transaction_topic_replication_factor;
    uint32_t transaction_max_timeout_ms;
    uint32_t transactional_id_expiration_ms;
    uint64_t transaction_state_bytes_max;
    uint32_t delayed_records_max;

    uint32_t share_topic_partitions;
    uint32_t share_topic_replication_factor;
    uint32_t share_sessions_max; /* of all shards */
    uint64_t share_state_bytes_max;

    char *archive_url; /* "": no archive */
    char *archive_endpoint;
    char *archive_region;
    bool archive_virtual_host;
    char *archive_ca_file;
    char *archive_credentials;
    char *archive_credentials_file;
    char *archive_credentials_url;
    char *archive_role_arn;
    uint32_t archive_timeout_ms;
    uint32_t archive_delete_delay_ms;
    uint32_t archive_orphan_retention_ms;
    uint64_t archive_memory_bytes;
    uint64_t archive_upload_bytes_per_second; /* 0: no limit */
    uint32_t backup_interval_ms;              /* 0: no schedule */
    uint32_t backup_keep;                     /* 0: all */
    uint32_t backup_retry_ms;
    char *backup_exclude_topics;

    uint32_t heartbeat_ms;
    uint32_t election_ms;
    bool leader_balance;
    uint32_t leader_balance_delay_ms;
    uint64_t request_bytes_max; /* a frame larger than this closes the connection */
    uint32_t connections_max;
    uint32_t connections_per_address_max;
    uint32_t connections_per_second_max;
    uint32_t connections_per_address_per_second_max;
    uint32_t tls_handshakes_max;        /* in progress, on each listener for clients */
    uint64_t unauthenticated_bytes_max; /* memory of all connections before authentication */
    uint64_t memory_budget_bytes;       /* 0: none (memory_budget.h) */
    uint64_t producers_bytes_max;
    enum auto_balance auto_balance;
    uint32_t auto_balance_interval_ms;
    uint32_t dead_broker_ms;
    char *preferred_leader_rack;
    uint64_t requests_bytes_max; /* memory for unanswered requests, of all connections */
    uint32_t response_stall_ms;
    uint32_t connection_idle_ms;
    uint32_t request_partial_ms;         /* time from a request's first byte to its last */
    uint64_t requests_partial_bytes_max; /* memory for incomplete requests, of all connections */
    uint32_t requests_in_flight_max;     /* per connection */
    bool enable_follower_read;
    uint32_t fetch_sessions_max; /* of all shards; 0: no sessions */
    uint32_t retention_check_ms;
    uint32_t compaction_check_ms;
    uint64_t compaction_memory_bytes;     /* for keys, on each shard */
    uint64_t compaction_bytes_per_second; /* on each shard; 0: no limit */
    uint64_t disk_reserve_bytes;          /* 0: no reserve */
    uint64_t catch_up_bytes_per_second;   /* to new replicas, from all shards; 0: no limit */
    uint64_t segment_recycle_ms;          /* 0: no recycling */
    uint64_t wal_threshold_bytes;         /* 0: measured */
    uint64_t page_cache_keep_ms;          /* after a partition's last read; 0: no limit */
    uint64_t scrub_bytes_per_second;      /* reading to find damage, on all shards; 0: no search */
    uint64_t scrub_interval_ms;           /* shortest time between the starts of two searches */
    char *log_level;
};

/* Returns the listener for admin of a finished config.  Its port is 0 when there is no server. */
static inline const struct listener_config *
broker_config_admin_listener(const struct broker_config *config)
{
    return &config->listeners[config->client_listener_count + 1];
}

/* Returns the listener of the schema registry, or NULL when the registry is off. */
static inline const struct listener_config *
broker_config_registry_listener(const struct broker_config *config)
{
    return config->registry_port != 0 ? &config->listeners[config->client_listener_count + 2]
                                      : NULL;
}

/* A frame between brokers may contain a whole client request, or a coordinator's largest batch. */
static inline uint64_t config_peer_frame_bytes_max(const struct broker_config *config)
{
    return config->request_bytes_max + (16u << 20);
}

#endif
