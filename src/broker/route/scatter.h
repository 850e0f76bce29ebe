/* SPDX-License-Identifier: Apache-2.0
 *
 * scatter.h -- scatter-gather: sends the items of a request to the shards of their Raft groups, and
 * calls the handler again when all of them are done.
 *
 * An item is a partition, a consumer group or a transactional id.  The items of one shard form a
 * part, which is one shard call.  Items and parts lie in the request's arena, and items point into
 * the request's frame, so no payload is copied.  A handler takes three steps:
 *
 *     struct scatter *scatter = scatter_new(request, body, count, sizeof(struct offset_item));
 *     ... gives each of scatter->items its Raft group or its error ...
 *     scatter_send(scatter, &offset_scatter_type, gathered);
 *
 * A part and its items belong to the performing shard until the part returns.  The shard may also
 * read what the handler does not change meanwhile, such as the struct that embeds the scatter.
 *
 * Locality: the functions of a scatter_type and scatter_item_done() on the performing shard, all
 * else on the shard of the request.
 */
#ifndef BROKER_ROUTE_SCATTER_H
#define BROKER_ROUTE_SCATTER_H

#include "base/arena.h"
#include "broker/route/shard_call.h"
#include "io/loop.h"
#include "wire/error.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct scatter;
struct scatter_part;

/* Limit for the items of a request.  Each needs far more memory here than in the message. */
#define SCATTER_ITEMS_MAX 100000

/* The first member of every item.  An item with an error, or without a Raft group, is not sent. */
struct scatter_item {
    uint64_t raft_group_id;
    enum wire_error error;
    /* With NOT_LEADER_OR_FOLLOWER and errors of the epoch: the leader (0: unknown) and its term. */
    uint32_t leader;
    uint64_t term;
    /* Set by the scatter: */
    struct scatter_part *part; /* NULL: the item was not sent */
    struct scatter_item *next; /* in its part, in the order of the request */
    bool is_done;
};

/* The work that the shards do.  A type has either perform_item or perform_part. */
struct scatter_type {
    /* Begins an item.  Ends with scatter_item_done(), at once or in a later turn. */
    void (*perform_item)(struct scatter_item *item);
    /* Begins all items together.  Ends with scatter_part_done(), at once or in a later turn. */
    void (*perform_part)(struct scatter_part *part);
    /* Ends an item that is not done at the deadline, from inside the call.  May be NULL. */
    void (*expire_item)(struct scatter_item *item);
    /* Hurries a part: the client has left, or another part has returned (stops_with_first_part).
     * Without expire_item, the deadline stops the part too.  NULL: parts are never stopped. */
    void (*stop_part)(struct scatter_part *part);
    bool stops_with_first_part; /* the first part that returns stops the others */
    bool refuses_duplicates;    /* all items that name the same Raft group get INVALID_REQUEST */
    uint64_t timeout_ns;        /* from a part's arrival to its deadline; 0: the scatter's holds */
    size_t part_bytes;          /* of a struct that begins with the part; 0: the part alone */
    size_t arena_bytes_max;     /* of each part, within the request's budget; 0: the budget alone */
};

struct scatter_part {
    struct shard_call call;  /* call.shard performs the part */
    struct scatter *scatter; /* NULL with scatter_send_item() */
    const struct scatter_type *type;
    struct scatter_item *first;
    struct arena arena; /* for results; the scatter frees it after gathered */
    bool is_stopped;
    /* Private: */
    bool is_stoppable;   /* the part is in its shard's stoppable_parts */
    uint8_t to_shard_id; /* the origin's, as is is_away */
    bool is_away;
    uint32_t pending_count; /* items that are not done, and running loops over them */
    struct io_timer timer;
};

/* Lies in the request's arena, and may be embedded in the handler's state. */
struct scatter {
    struct request *request;
    void *context; /* the handler's */
    void *items;
    uint32_t count;       /* the handler may lower it before scatter_send() */
    uint32_t part_count;  /* final before the first part is performed */
    uint64_t deadline_ns; /* set by the handler; 0: none */
    /* Private: */
    void (*gathered)(struct scatter *scatter);
    uint8_t *parts;
    uint64_t number; /* names its parts in a stop; unique in this process */
    uint32_t item_bytes;
    uint32_t part_bytes;
    uint32_t away_count;
    bool is_stopped;
};

#define scatter_for_each_item(part, item)                                                          \
    for (struct scatter_item * (item) = (part)->first; (item) != NULL; (item) = (item)->next)

/* Returns count zeroed items, or NULL after dropping the request. */
void *scatter_init(struct scatter *scatter, struct request *request, uint64_t count,
                   size_t item_bytes);
/* Does the same for a handler without state of its own, and returns the scatter. */
struct scatter *scatter_new(struct request *request, void *context, uint64_t count,
                            size_t item_bytes);
/* Sends the items.  Calls gathered once, perhaps from inside this call, unless the request is
 * dropped for lack of memory.  gathered may end the request, or send the items again. */
void scatter_send(struct scatter *scatter, const struct scatter_type *type,
                  void (*gathered)(struct scatter *scatter));
/* Sends a part without items to every shard, and needs no scatter_init().  The position of a part
 * is the id of its shard. */
void scatter_send_to_all(struct scatter *scatter, struct request *request,
                         const struct scatter_type *type,
                         void (*gathered)(struct scatter *scatter));
struct scatter_part *scatter_part_at(const struct scatter *scatter, uint32_t position);

/* Sends a single item of the broker's own work.  The part has no arena and is never stopped.
 * returned gets the part's call. */
void scatter_send_item(struct scatter_part *part, struct broker_shard *origin,
                       const struct scatter_type *type, struct scatter_item *item,
                       shard_call_function returned);
/* Does the same for a type that reads its scatter.  The caller zeroes the scatter but for the
 * deadline, and the struct that begins with the part. */
void scatter_send_item_of(struct scatter *scatter, struct scatter_part *part,
                          struct broker_shard *origin, const struct scatter_type *type,
                          struct scatter_item *item, shard_call_function returned);

/* The performing shard must not touch an item that is done, nor a part that is done.  While a
 * function of the type runs, the part stays. */
void scatter_item_done(struct scatter_item *item);
void scatter_part_done(struct scatter_part *part);

/* Returns the shard that performs the item. */
static inline struct broker_shard *scatter_item_shard(const struct scatter_item *item)
{
    return item->part->call.shard;
}

#endif
