/* SPDX-License-Identifier: Apache-2.0
 *
 * fetch.h -- builds the tool's Fetch requests, all without a session.
 *
 * A command that reads a range of offsets uses log_cursor.h.
 *
 * Locality: main thread; blocks.
 */
#ifndef CLI_CLIENT_FETCH_H
#define CLI_CLIENT_FETCH_H

#include "cli/client/leaders.h"
#include "wire/fetch.h"

#define FETCH_VERSION_WITH_IDS 13 /* the first that names topics by id, from Kafka 3.1 on */

/* ---- Waiting for batches ---- */

struct fetch_start {
    int64_t offset;
    int32_t bytes_max; /* the first batch comes even if it is larger */
    /* The log's end, if compaction may have left no batch up to there; else 0.  Only for a log of
     * Apache Kafka without remote segments. */
    int64_t compacted_end_offset;
    bool reads_committed; /* the same for all partitions of a request */
};

/* Gets at least one whole batch, in the client's present response.  position: in the set. */
typedef void fetch_receiver(void *context, int32_t position, struct wire_bytes batches,
                            const struct fetch_response_partition_data *data);

/* Asks until each partition has either batches or an error.  A response without records proves
 * nothing: the broker may be downloading them, throttling the client, or out of room.  An offset at
 * or beyond the high watermark gets OFFSET_OUT_OF_RANGE.  With compacted_end_offset, a partition
 * ends with neither after several empty responses in a row that have none of these reasons. */
void fetch_batches(struct admin_client *admin, const struct partition_set *partitions,
                   const struct fetch_start *starts, struct leaders_wait wait,
                   fetch_receiver *receive, void *context, struct partition_error *errors);

/* ---- The halves of one request, for fetches that overlap ---- */

struct fetch_partition {
    const struct admin_partition *partition;
    struct fetch_start start;
    int32_t current_leader_epoch; /* -1: the broker does not check it, as with the next field */
    int32_t last_fetched_epoch;
};

struct fetch {
    int16_t version;
    const struct fetch_partition *partitions; /* a broker fills its response in this order */
    int32_t count;
    int32_t bytes_min;
    int32_t bytes_max;
    int32_t wait_ms;
};

/* Both return false with the client's error. */
bool fetch_send(struct admin_client *admin, struct admin_broker *leader, const struct fetch *fetch);
bool fetch_receive(struct admin_client *admin, struct admin_broker *leader, int16_t version,
                   struct fetch_response *response);

#endif
