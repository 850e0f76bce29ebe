/* SPDX-License-Identifier: Apache-2.0
 *
 * partition_scatter.h -- the work that partitions do for requests: append a batch, read, find an
 * offset, delete records, report sizes and producers.
 *
 * A handler fills in the items, and sends them with one of the scatter types below.
 *
 * Locality: see broker/route/scatter.h.
 */
#ifndef BROKER_PARTITION_PARTITION_SCATTER_H
#define BROKER_PARTITION_PARTITION_SCATTER_H

#include "base/buf.h"
#include "base/list.h"
#include "broker/partition/partition_hold.h"
#include "broker/partition/time_search.h"
#include "broker/partition/verification_queue.h"
#include "broker/route/scatter.h"
#include "broker/state/shard_service.h"
#include "cluster/topic_rules.h"
#include "io/loop.h"
#include "log/log.h"
#include "wire/record_summary.h"

#include <stdbool.h>
#include <stdint.h>

struct broker_shard;
struct partition;
struct producer_description;

/* ---- Append ---- */

/* The state of a batch's schema validation (partition_schemas.h); in the request's arena. */
struct schema_check {
    const struct schema_demand *demands;           /* a list; NULL: no topic validates the batch */
    struct wire_schema_ids ids[WIRE_RECORD_PARTS]; /* filled with the item's summary */
    uint64_t arrival; /* subject_cache_now() when the batch came to its partition */
    bool is_waiting;  /* for the registry */
};

struct produce_item {
    struct scatter_item head; /* first */
    struct list_node node;    /* in the partition's list of items that wait */
    uint8_t *data;            /* one valid batch, whose header the log stamps */
    struct wire_batch batch;
    /* The handler sums up an uncompressed batch.  If it stays empty, the partition does so. */
    struct wire_record_summary summary;
    const char *message; /* more about the error; static, may be NULL */
    /* The records at fault, when the error concerns single records.  In an arena of the request. */
    struct produce_response_batch_index_and_error_message *record_errors;
    int32_t record_error_count;
    bool needs_keys;       /* by the handler's metadata, which may be newer than the partition's */
    bool has_valid_delays; /* its records have passed the checks of a delay topic */
    bool is_verified;      /* a marker for its transaction is still to come */
    int64_t base_offset;
    int64_t last_offset;
    int64_t append_time_ms; /* -1 unless the topic stamps LogAppendTime */
    int64_t log_start_offset;
    uint64_t received_ns;         /* 0: produce_stages.h does not count the batch */
    struct log_flush_times flush; /* its own, noted while it waits for followers */
    struct buf *recompressed; /* holds data when the topic uses another compression; a reference */
    struct partition *holder; /* the partition in which the item waits for space, else NULL */
    /* Number of the check with a majority whether this broker still leads (partition_append.c),
     * made because the batch does not follow the producer's last one. 0: not checked. */
    uint64_t leader_check_number;
    /* Must judge the batch, even if the partition's rules are older than the handler's; or NULL. */
    const struct partition_feature *feature;
    struct schema_check *schema_check; /* NULL: not demanded, or passed */
    struct pending_write pending;      /* of a transactional batch */
};

/* The request, as all its parts see it.  A batch that is not safe at the deadline fails. */
struct produce_scatter {
    struct scatter scatter;
    struct buf *frame;
    struct wire_string transactional_id;
    uint64_t received_ns; /* of a client's request; 0 for the broker's own appends */
    bool adds_partitions; /* the client speaks transactions v2 */
    enum topic_writer writer;
    int16_t acks; /* -1, 0, 1 */
};

static inline enum topic_writer produce_item_writer(const struct produce_item *item)
{
    return container_of(item->head.part->scatter, struct produce_scatter, scatter)->writer;
}

/* Limit for the decompressed bytes of a batch, unless the batch is large by itself
 * (partition_records.c).  When a request has taken as much on a shard, its further compressed
 * batches get a retriable error.  So other clients do not wait for one client's very compressible
 * data. */
#define PRODUCE_CHECKED_BYTES_MAX (64u * 1024 * 1024)

struct produce_part {
    struct scatter_part part; /* first */
    size_t unpacked_bytes;    /* size of its compressed batches when decompressed for the check */
    size_t repacked_bytes;    /* the same for those that got another compression */
    size_t delayed_bytes;     /* the same for those of delay topics */
};

extern const struct scatter_type produce_scatter_type;

/* ---- Read ---- */

/* The word of a majority on whether this broker still leads. */
enum fetch_lead { FETCH_LEAD_UNKNOWN, FETCH_LEAD_CONFIRMED, FETCH_LEAD_LOST };

struct fetch_item {
    struct scatter_item head; /* first */
    struct list_node watch;   /* in the partition's list of fetches that wait for data */
    int64_t offset;
    int32_t bytes_max;
    int32_t current_leader_epoch; /* -1: unknown */
    int32_t last_fetched_epoch;   /* -1: unknown */
    int64_t high_watermark;
    int64_t last_stable_offset;
    int64_t log_start_offset;
    bool diverges; /* the client must go back to the epoch and offset below */
    int32_t diverging_epoch;
    int64_t diverging_end_offset;
    enum wire_error put_off;     /* error, unless the wait ends its cause */
    bool is_follower;            /* this replica is a follower that may serve the client */
    uint32_t preferred_replica;  /* broker from which the client should read instead; 0: none */
    bool is_full;                /* the partition has more data than the limit allows */
    struct log_fetched *fetched; /* NULL: no data; holds references; in the part's arena */
    /* The aborted transactions that overlap the data, for read_committed; in the part's arena. */
    struct fetch_response_aborted_transaction *aborted;
    int32_t aborted_count;
    struct log_wait wait; /* used by the log while is_loading */
    bool is_loading;      /* the item waits for data from disk, or for its lead */
    enum fetch_lead lead;
};

/* The request, as all its parts see it. */
struct fetch_scatter {
    struct scatter scatter;
    uint64_t bytes_min; /* of all parts together */
    uint64_t bytes_max; /* of each part */
    bool is_read_committed;
    bool may_read_follower;  /* the client supports it (version 11) */
    struct wire_string rack; /* of the client; borrowed from the request */
};

/* A part waits until it is worth sending: it has its fraction of bytes_min, an error or a full
 * partition, its deadline has come, or another part has returned. */
struct fetch_part {
    struct scatter_part part; /* first */
    struct list_node node;    /* in the list of parts to read again at the end of the turn */
    uint32_t loading;         /* items with is_loading; the part cannot return before them */
};

extern const struct scatter_type fetch_scatter_type;
/* Reads the parts again whose partitions have changed in a turn. */
extern const struct shard_service fetch_service;

/* ---- Offsets ---- */

#define OFFSET_LATEST (-1)
#define OFFSET_EARLIEST (-2)
#define OFFSET_MAX_TIMESTAMP (-3)
#define OFFSET_EARLIEST_LOCAL (-4)
#define OFFSET_LATEST_TIERED (-5)
#define OFFSET_EARLIEST_PENDING_UPLOAD (-6)
#define OFFSET_OF_EPOCH_END (-100) /* not in Kafka's ListOffsets: the end of a leader epoch */

struct offset_item {
    struct scatter_item head; /* first */
    /* In the partition's list while its leader takes over, or in the part's searches. */
    struct list_node node;
    int64_t timestamp_ms; /* a timestamp, or one of the above */
    bool is_read_committed;
    int32_t current_leader_epoch;
    int32_t epoch;              /* with OFFSET_OF_EPOCH_END */
    int64_t found_timestamp_ms; /* -1 where there is none */
    int64_t found_offset;       /* -1: no such record */
    int32_t found_epoch;        /* -1: unknown */
    struct time_search find;
};

extern const struct scatter_type offset_scatter_type;

/* ---- Deletion of records ---- */

#define DELETE_TO_HIGH_WATERMARK (-1)

struct delete_item {
    struct scatter_item head; /* first */
    struct list_node node;    /* in the partition's list of deletions */
    int64_t offset;           /* deletes the records before it; or DELETE_TO_HIGH_WATERMARK */
    int64_t low_watermark;    /* new start of the log; -1 with an error */
};

/* A deletion that is not committed at the scatter's deadline gets REQUEST_TIMED_OUT. */
extern const struct scatter_type delete_scatter_type;

/* ---- Sizes ---- */

struct size_item {
    struct scatter_item head; /* first */
    int32_t partition;
    bool is_here; /* this broker has a replica of the partition */
    uint64_t size_bytes;
    bool wants_hold;
    struct partition_hold hold; /* partition_held_back() */
};

extern const struct scatter_type size_scatter_type;

/* ---- Producers ---- */

struct producers_item {
    struct scatter_item head;               /* first */
    struct producer_description *producers; /* in the part's arena; NULL: no memory for them */
    size_t producer_count;
};

extern const struct scatter_type producers_scatter_type;

#endif
