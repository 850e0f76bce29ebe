/* SPDX-License-Identifier: Apache-2.0
 *
 * fetch_session.h -- fetch sessions (KIP-227): the broker remembers what a client reads, so that a
 * fetch names only changes and a response has only news.
 *
 * The response to a full fetch creates a session.  Each fetch advances the session's epoch by one;
 * a fetch at another epoch is refused, because one side has missed something.  A session serves
 * its partitions in order.  A partition that returned records goes to the end, so that the limits
 * of a response starve none.
 *
 * The table limits the number of sessions and their memory.  A new session replaces one that was
 * unused for two minutes.  If there is none, the client continues with full fetches, which cost
 * more but are correct.
 *
 * Not here: reading partitions, and the messages (api_fetch.c, fetch_result.c).
 *
 * Invariants: a session's id is above 0 and contains its shard, so that no other shard mistakes it
 * for one of its own; its epoch is above 0; each partition has a topic, and each topic a
 * partition; pointers to a session or its parts are valid while the session keeps its epoch.
 *
 * Locality: one table per shard, for the connections of that shard; a client that reconnects to
 * another shard begins a new session.
 */
#ifndef BROKER_API_RECORDS_FETCH_SESSION_H
#define BROKER_API_RECORDS_FETCH_SESSION_H

#include "base/list.h"
#include "base/map.h"
#include "base/shared_limit.h"
#include "base/uuid.h"
#include "wire/cursor.h"
#include "wire/error.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* A client that reads more partitions from one broker gets no session. */
#define FETCH_SESSION_PARTITIONS_MAX 10000
/* Limit for the memory of all sessions in a table. */
#define FETCH_SESSION_TABLE_BYTES_MAX ((size_t)64 * 1024 * 1024)
/* After this time without use, another session may replace a session. */
#define FETCH_SESSION_IDLE_NS 120000000000ull

struct fetch_session_table;

struct fetch_session_topic {
    struct uuid id;          /* for a session by ids, else zero */
    struct wire_string name; /* for a session by names, else empty */
    uint32_t number;         /* within the session, never used twice */
    uint32_t partition_count;
};

/* The position and limits with which the client reads a partition. */
struct fetch_session_request {
    int64_t offset;
    int32_t bytes_max;
    int32_t current_leader_epoch; /* -1: unknown */
    int32_t last_fetched_epoch;   /* -1: unknown */
};

struct fetch_session_partition {
    struct list_node node;
    struct fetch_session_topic *topic;
    int32_t partition;
    struct fetch_session_request requested;
    int64_t high_watermark; /* last value sent to the client; -1: none that is still valid */
    int64_t log_start_offset;
};

struct fetch_session {
    struct list_node node; /* in the table's order of use */
    int32_t id;
    int32_t epoch; /* of the next fetch */
    bool has_topic_ids;
    uint64_t used_ns;
    size_t bytes;
    uint32_t partition_count;
    struct list partitions;
    struct map topics; /* id or name -> struct fetch_session_topic */
    struct map places; /* topic's number and partition -> struct fetch_session_partition */
    uint32_t topic_numbers;
    char principal[]; /* of the client that began the session */
};

/* One partition of a response. */
struct fetch_session_news {
    enum wire_error error;
    int64_t high_watermark;
    int64_t log_start_offset;
    bool has_records;
    bool is_parting; /* has a diverging epoch, or another replica to read from */
};

struct fetch_session_limits {
    uint32_t sessions_max; /* 0: the table keeps none */
    size_t bytes_max;
    /* Sums over the tables of all shards; NULL: this table is alone. */
    _Atomic uint32_t *shared_count;
    struct shared_limit *shared_bytes;
    uint32_t shard_id;
    uint64_t seed; /* makes the ids hard to guess */
};

struct fetch_session_stats {
    uint64_t sessions;
    uint64_t partitions; /* of all sessions */
    uint64_t bytes;
    uint64_t evicted; /* since the start, as the next field */
    uint64_t refused; /* full fetches that got no session because the table was full */
};

struct fetch_session_table *fetch_session_table_new(const struct fetch_session_limits *limits);
void fetch_session_table_free(struct fetch_session_table *table);
struct fetch_session_stats fetch_session_table_stats(const struct fetch_session_table *table);

/* Makes a session without partitions at epoch 1, with space for this many.  Returns NULL when the
 * table is full. */
struct fetch_session *fetch_session_create(struct fetch_session_table *table, const char *principal,
                                           bool has_topic_ids, uint32_t partition_count,
                                           uint64_t now_ns);
/* Returns true when another principal began the session.  A client that guesses an id must neither
 * learn the session's topics nor end it. */
bool fetch_session_is_foreign(const struct fetch_session_table *table, int32_t id,
                              const char *principal);
/* Finds the session for a fetch at this epoch and advances it.  Returns NONE,
 * FETCH_SESSION_ID_NOT_FOUND, INVALID_FETCH_SESSION_EPOCH or FETCH_SESSION_TOPIC_ID_ERROR. */
enum wire_error fetch_session_advance(struct fetch_session_table *table, int32_t id, int32_t epoch,
                                      bool has_topic_ids, uint64_t now_ns,
                                      struct fetch_session **session);
/* Returns the session if no later fetch has advanced it, else NULL with the error. */
struct fetch_session *fetch_session_find(const struct fetch_session_table *table, int32_t id,
                                         int32_t epoch, enum wire_error *error);
/* Ignores an unknown id. */
void fetch_session_close(struct fetch_session_table *table, int32_t id);

/* Adds the partition or changes how the client reads it.  Copies topic_id or name, whichever the
 * session uses.  Returns NULL when the session or the table is full. */
struct fetch_session_partition *fetch_session_put(struct fetch_session_table *table,
                                                  struct fetch_session *session,
                                                  const struct uuid *topic_id,
                                                  struct wire_string name, int32_t partition,
                                                  const struct fetch_session_request *requested);
/* Removes the partition, if it is there. */
void fetch_session_forget(struct fetch_session_table *table, struct fetch_session *session,
                          const struct uuid *topic_id, struct wire_string name, int32_t partition);

/* Notes the state of a partition.  Returns true when the client must be told, because it knows
 * another one. */
bool fetch_session_note(struct fetch_session *session, struct fetch_session_partition *partition,
                        const struct fetch_session_news *news);

#endif
