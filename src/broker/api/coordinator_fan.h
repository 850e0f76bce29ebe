/* SPDX-License-Identifier: Apache-2.0
 *
 * coordinator_fan.h -- sends one ask for each consumer group of a request to the group's
 * coordinator, or one to every shard, and answers the request when all asks are home.
 *
 * Locality: the shard of the request; perform on the coordinator's.
 */
#ifndef BROKER_API_COORDINATOR_FAN_H
#define BROKER_API_COORDINATOR_FAN_H

#include "broker/coordinator/coordinator_ask.h"
#include "wire/cursor.h"
#include "wire/error.h"
#include "wire/writer.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct coordinator_fan;
struct request;

/* One ask.  A handler's own share begins with this struct. */
struct coordinator_share {
    struct coordinator_ask ask; /* first */
    struct coordinator_fan *fan;
    struct wire_string group_id; /* set by the handler before coordinator_fan_send() */
    enum wire_error error;       /* a share that has an error is not sent */
};

/* Embedded in the handler's work, which lives in the request's arena. */
struct coordinator_fan {
    struct request *request;
    /* Called on the coordinator's shard for each share; ends with coordinator_ask_return(). */
    void (*perform)(struct coordinator_ask *ask, struct consumer_table *table);
    /* Writes the response from all shares.  Returns false when the response would need more memory
     * than a request may have. */
    bool (*encode)(struct coordinator_fan *fan, struct wire_writer *writer);
    /* The fan's own: */
    void *shares;
    size_t share_bytes;
    uint32_t count;
    uint32_t shares_away;
};

/* Makes count zeroed shares of share_bytes each.  Returns false when there are too many; the
 * request is dropped then. */
bool coordinator_fan_make(struct coordinator_fan *fan, struct request *request, int32_t count,
                          size_t share_bytes);
struct coordinator_share *coordinator_fan_share(const struct coordinator_fan *fan,
                                                uint32_t position);

/* Sends each share to the coordinator of its group, if the client has the right on the group. */
void coordinator_fan_send(struct coordinator_fan *fan);
/* Sends share i to shard i, which looks at all of its coordinators. */
void coordinator_fan_send_to_shards(struct coordinator_fan *fan);

#endif
