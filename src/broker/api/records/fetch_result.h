/* SPDX-License-Identifier: Apache-2.0
 *
 * fetch_result.h -- makes the response to a Fetch from the partitions that were read.
 *
 * The response to a full fetch has all its partitions, and begins a session if there is space for
 * one.  Within a session, the response has only the partitions with something new.
 *
 * Locality: the shard of the request.
 */
#ifndef BROKER_API_RECORDS_FETCH_RESULT_H
#define BROKER_API_RECORDS_FETCH_RESULT_H

#include "base/uuid.h"
#include "broker/api/records/fetch_session.h"
#include "broker/connection/request.h"
#include "broker/partition/partition_scatter.h"
#include "wire/cursor.h"
#include "wire/error.h"

#include <stdbool.h>
#include <stdint.h>

/* One partition of a fetch. */
struct fetch_row {
    struct fetch_item item;
    struct wire_string topic; /* by name, or */
    struct uuid topic_id;     /* by id; both borrowed from the request or its session */
    uint32_t topic_number;    /* the same for neighbours of one topic */
    int32_t partition;
    struct fetch_session_partition *kept; /* valid while the session keeps its epoch */
    bool is_included;                     /* the response contains it */
};

enum fetch_kind {
    FETCH_FULL,           /* without a session, or ending one */
    FETCH_BEGINS_SESSION, /* also a full fetch */
    FETCH_WITHIN_SESSION, /* the response has only changes */
};

struct fetch_result {
    struct request *request;
    enum fetch_kind kind;
    int32_t session_id;    /* with FETCH_WITHIN_SESSION */
    int32_t session_epoch; /* as in the request */
    struct fetch_row *rows;
    uint32_t row_count;
    uint64_t bytes_max;
    bool is_read_committed;
};

/* Replaces all that was read of a partition by an error. */
void fetch_result_withhold(struct fetch_item *item, enum wire_error error);
/* Sends the response.  Passes on or releases the log references of the rows. */
void fetch_result_respond(struct fetch_result *result);
/* Refuses the whole request. */
void fetch_result_refuse(struct request *request, enum wire_error error);

#endif
