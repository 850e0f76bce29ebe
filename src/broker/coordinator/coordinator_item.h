/* SPDX-License-Identifier: Apache-2.0
 *
 * coordinator_item.h -- brings the keys of a request to their coordinators, as the items of a
 * scatter (route/scatter.h).
 *
 * A request about one key is a coordinator_call.  A request about many makes its items with
 * scatter_new(), and routes them with coordinator_items_route().
 *
 * Locality: perform and the functions that end an item on the coordinator's shard, all else on the
 * shard of the request.
 */
#ifndef BROKER_COORDINATOR_COORDINATOR_ITEM_H
#define BROKER_COORDINATOR_COORDINATOR_ITEM_H

#include "broker/route/scatter.h"
#include "cluster/internal_topic.h"

struct coordinator;

/* The first member of a handler's item. */
struct coordinator_item {
    struct scatter_item head; /* an item with an error is not sent */
    struct wire_string key;
    struct coordinator_item *original; /* the first item of this key, in place of this; or NULL */
};

struct coordinator_operation {
    struct scatter_type scatter; /* first: COORDINATOR_SCATTER */
    enum internal_topic_id topic;
    /* Begins the work on the state machine's table, which may be a follower's.  Without a replica
     * on this broker the item gets NOT_COORDINATOR instead. */
    void (*perform)(struct coordinator_item *item, void *table);
    bool confirms_first; /* perform reads, and only for a confirmed coordinator */
};

void coordinator_item_perform(struct scatter_item *head);
#define COORDINATOR_SCATTER                                                                        \
    {                                                                                              \
        .perform_item = coordinator_item_perform                                                   \
    }

/* ---- One key ---- */

/* The first member of a handler's state. */
struct coordinator_call {
    struct coordinator_item item;
    struct request *request;
    const void *body;
    /* Private: */
    struct scatter *scatter;
    void (*respond)(struct coordinator_call *call);
};

/* Returns the zeroed state of a handler, or NULL when the request is dropped. */
void *coordinator_call_new(struct request *request, const void *body, size_t state_bytes);
/* Sends the call to the coordinator of the key, unless its item has an error.  Then calls respond,
 * perhaps from inside this function, unless the request is dropped. */
void coordinator_call_send(struct coordinator_call *call,
                           const struct coordinator_operation *operation, struct wire_string key,
                           void (*respond)(struct coordinator_call *call));

/* ---- Many keys ---- */

/* Checks the client's permission on each key, and finds its Raft group.  An item that repeats a key
 * gets its original instead, and is not sent.  So a repeated key costs no second copy of its data.
 */
void coordinator_items_route(struct scatter *scatter, size_t item_bytes,
                             enum internal_topic_id topic);

/* ---- On the coordinator's shard ---- */

/* Returns NULL when no replica runs here any more. */
struct coordinator *coordinator_of_item(const struct coordinator_item *item);
/* Returns the arena for results, which lives until the handler has responded. */
static inline struct arena *coordinator_item_arena(const struct coordinator_item *item)
{
    return &item->head.part->arena;
}
void coordinator_item_done(struct coordinator_item *item, enum wire_error error);
/* Does the same for a final result that no write has proven.  A coordinator that was replaced
 * without noticing judges by an outdated state, so the item gets NOT_COORDINATOR unless it is
 * confirmed. */
void coordinator_item_done_if_confirmed(struct coordinator_item *item, enum wire_error error);
/* Replaces a text of the table, which may change before the response, by a copy.  Returns false
 * when the arena is exhausted. */
bool coordinator_copy_text(struct arena *arena, struct wire_string *text);

#endif
