/* SPDX-License-Identifier: Apache-2.0
 *
 * ask.h -- work on partitions that may belong to other shards.  A request sends one ask to each
 * shard concerned, with the partitions of that shard, and gets the ask back with the answers.
 *
 * Asks and their items lie in the request's arena.  While an ask is away, it belongs to the shard
 * that performs it, and the request waits until all its asks are back.  Payload is not copied:
 * items point into the request's frame.  On the request's own shard both ways are plain calls.
 *
 * Locality: ask_send() and answered on the home shard, perform and ask_return() on the performing
 * one.
 */
#ifndef BROKER_PARTITION_ASK_H
#define BROKER_PARTITION_ASK_H

#include "base/arena.h"
#include "broker/state/quota_state.h"
#include "io/shard.h"
#include "wire/error.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct broker_shard;

/* Partitions that one request may name.  Each needs far more memory here than in the message. */
#define ASK_ITEMS_MAX 100000

/* The common part of all items: one partition of a request. */
struct ask_item {
    uint64_t group_id; /* 0: answered by the request's shard; no ask */
    enum wire_error error;
    uint32_t leader; /* with NOT_LEADER_OR_FOLLOWER and epoch errors: the leader (0: unknown) and
                        its term */
    uint64_t term;
};

struct ask {
    struct shard_message message; /* first, so that a message is its ask */
    struct broker_shard *home;
    void *context; /* the asking handler's */
    /* Performs the items, at once or in later turns, and ends with ask_return(). */
    void (*perform)(struct broker_shard *shard, struct ask *ask);
    void (*answered)(struct ask *ask);
    struct quota_meter time; /* the quota that pays for the work on another shard */
    struct ask_item **items;
    uint32_t count;
    uint32_t unanswered; /* items the performing shard still works on */
};

/* The items of one shard, in the order of the request. */
struct ask_share {
    uint32_t shard_id;
    uint32_t count;
    struct ask_item **items;
};

/* Splits the items that have a group by the groups' shards.  Returns the number of shares written,
 * at most SHARDS_MAX.  *complete is false when the arena is exhausted. */
uint32_t ask_split(struct arena *arena, struct ask_item *const *items, uint32_t count,
                   uint32_t shards, struct ask_share shares[SHARDS_MAX], bool *complete);

/* Refuses items that name the same partition: each of them gets INVALID_REQUEST.  Sorts the array.
 */
void ask_refuse_copies(struct ask_item **items, uint32_t count);

/* Raises the arena's limit, which is set for decoding, by the further memory that each named
 * partition needs. */
static inline void ask_allow_items(struct arena *arena, uint32_t count, size_t item_bytes)
{
    arena->limit_bytes += (size_t)count * (item_bytes + 2 * sizeof(struct ask_item *) + 16);
}

/* Makes the ask for a share. */
void ask_init(struct ask *ask, const struct ask_share *share, struct broker_shard *home,
              void (*perform)(struct broker_shard *shard, struct ask *ask),
              void (*answered)(struct ask *ask), void *context);
void ask_send(struct ask *ask, uint32_t to);
/* Sends an ask back when all its items are answered.  Its memory no longer belongs to this shard.
 */
void ask_return(struct broker_shard *shard, struct ask *ask);

#endif
