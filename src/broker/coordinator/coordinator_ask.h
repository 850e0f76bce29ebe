/* SPDX-License-Identifier: Apache-2.0
 *
 * coordinator_ask.h -- a request to the coordinator of a consumer group, which may belong to
 * another shard.
 *
 * The ask is embedded in the state of the request's handler, in the request's arena, which belongs
 * to the performing shard while the ask is away.  The answer lies in the ask's own arena.
 *
 * Locality: coordinator_ask_send() and answered on the home shard, perform,
 * coordinator_ask_confirm() and coordinator_ask_return...() on the performing one.
 */
#ifndef BROKER_COORDINATOR_COORDINATOR_ASK_H
#define BROKER_COORDINATOR_COORDINATOR_ASK_H

#include "base/arena.h"
#include "consumer/consumer.h"
#include "io/shard.h"

#include <stdint.h>

struct broker_shard;

/* Memory limit of an answer, which may describe everything about one consumer group. */
#define COORDINATOR_ANSWER_BYTES_MAX (512u << 20)

struct coordinator_ask {
    struct shard_message message; /* private */
    struct broker_shard *home;
    struct broker_shard *performing;
    uint64_t raft_group_id;
    struct arena arena;
    void *context; /* the handler's */
    /* Performs the request, and ends with coordinator_ask_return(), now or later.  table NULL: no
     * replica of that partition runs here. */
    void (*perform)(struct coordinator_ask *ask, struct consumer_table *table);
    void (*confirmed)(struct coordinator_ask *ask, struct consumer_table *table); /* private */
    enum wire_error *member_error;                                                /* private */
    void (*answered)(struct coordinator_ask *ask);
};

void coordinator_ask_init(struct coordinator_ask *ask, struct broker_shard *home, void *context,
                          void (*perform)(struct coordinator_ask *ask,
                                          struct consumer_table *table),
                          void (*answered)(struct coordinator_ask *ask));
/* Sends the ask to the coordinator of the partition that this Raft group serves. */
void coordinator_ask_send(struct coordinator_ask *ask, uint64_t raft_group_id);
/* Sends the ask to a shard, for all coordinators there (coordinator_next()).  perform gets no
 * table. */
void coordinator_ask_send_to_shard(struct coordinator_ask *ask, uint32_t shard_id);
/* Returns the table as perform gets it, for a later turn of the performing shard. */
struct consumer_table *coordinator_ask_table(const struct coordinator_ask *ask);
/* Confirms that this broker still coordinates, before an answer that must not be outdated.  Called
 * from perform.  confirmed is called, perhaps from inside this call, with the table of a
 * coordinator that was in office after the call, or with NULL.  A leader that was replaced without
 * noticing would otherwise leave out data that the next leader has acknowledged. */
void coordinator_ask_confirm(struct coordinator_ask *ask,
                             void (*confirmed)(struct coordinator_ask *ask,
                                               struct consumer_table *table));
void coordinator_ask_return(struct coordinator_ask *ask);
/* Returns an answer to a member.  A client ends when it gets FENCED_INSTANCE_ID, and a replaced
 * coordinator may not know a member's newest id.  So only a confirmed coordinator answers with this
 * error; otherwise *error becomes NOT_COORDINATOR.  *error belongs to the ask until then. */
void coordinator_ask_return_to_member(struct coordinator_ask *ask, enum wire_error *error);
void coordinator_ask_free(struct coordinator_ask *ask);

#endif
