/* SPDX-License-Identifier: Apache-2.0
 *
 * metadata_write.h -- serves a request that changes the metadata.
 *
 * A write has items, such as the topics of a request, and each item has its own result.  Every
 * write takes the same steps:
 *
 *  1. Authorize: check the sender's permission on the cluster, or later on each item.
 *  2. Plan an item: check it against the metadata, and write its controller record.
 *  3. Commit the record.  The next item is planned afterwards, so that placement counts the
 *     replicas that were placed a moment ago.
 *  4. Wait for the work that committed items have started, then until all live brokers have applied
 *     the records (metadata_wait.h).
 *  5. Respond.
 *
 * If no item needs a record, the response only repeats the metadata of this broker.  A leader that
 * was paused may have old metadata.  So a majority must then confirm the leadership, or every item
 * fails with NOT_CONTROLLER.  Requests of brokers skip this: they are repeated until they succeed.
 *
 * Locality: the shard of the request; only shard 0 of the controller leader gets beyond step 1.
 */
#ifndef BROKER_CONTROLLER_METADATA_WRITE_H
#define BROKER_CONTROLLER_METADATA_WRITE_H

#include "base/map.h"
#include "broker/connection/request.h"
#include "broker/controller/metadata_wait.h"
#include "broker/quota/quota.h"
#include "cluster/plan.h"
#include "wire/error.h"
#include "wire/writer.h"

#include <stdbool.h>
#include <stdint.h>

#define METADATA_WRITE_MEMORY_MESSAGE "The request needs too much memory: send fewer changes."

struct metadata_write;

struct metadata_result {
    enum wire_error error;
    bool is_duplicate;   /* an earlier item names the same resource */
    const char *message; /* a literal, or in the request's arena; NULL: none */
};

/* The output of step 2, which begins empty. */
struct metadata_plan {
    struct cluster_problem problem;
    struct wire_writer record; /* empty: the item changes nothing */
    uint32_t partition_count;  /* partitions created or deleted, for the client's quota */
};

/* The parts of a write that depend on the API.  Only plan and respond are required. */
struct metadata_write_type {
    /* Checks the permission on one item.  NULL: a client needs its permission on the cluster. */
    enum wire_error (*authorize)(struct metadata_write *write, uint32_t item);
    /* Called for each item that has no error yet. */
    void (*plan)(struct metadata_write *write, uint32_t item, struct metadata_plan *plan);
    /* Called when the item's record has been applied on this shard. */
    void (*committed)(struct metadata_write *write, uint32_t item,
                      const struct cluster_change *change);
    /* Ends the request, and with it the write. */
    void (*respond)(struct metadata_write *write);
    const char *failure_message; /* of an item that was not committed; NULL: the error's text */
    int16_t throttling_error_version; /* the first with THROTTLING_QUOTA_EXCEEDED; 0: no quota */
    bool has_topic_names; /* the client knows no topic ids, and so no UNKNOWN_TOPIC_ID */
};

/* Lives in the request's arena. */
struct metadata_write {
    struct request *request;
    const void *body; /* the decoded request */
    uint32_t count;
    struct metadata_result *results; /* one for each item */
    struct metadata_result refusal;  /* of the whole request; the items then have it, too */
    struct quota_mutations mutations;

    /* The handler sets these fields before metadata_write_run(). */
    bool validate_only;
    bool awaits_brokers;  /* after a success, the response waits for the live brokers */
    uint64_t deadline_ns; /* of this wait, as in struct metadata_wait */

    const struct metadata_write_type *type; /* private, as are the fields below */
    uint32_t position;                      /* the next item */
    uint32_t holds;                         /* the write has one itself until all items are done */
    bool has_proposed;                      /* a proposal shows whether this broker leads */
    struct delayed_operation next_turn;
    struct metadata_wait wait;
};

/* Prepares a write of count items, and checks the permission on the cluster.  Returns false when
 * the request has been dropped. */
bool metadata_write_init(struct metadata_write *write, const struct metadata_write_type *type,
                         struct request *request, const void *body, int32_t count);
/* Does the same for a handler without state of its own.  Returns NULL instead of false. */
struct metadata_write *metadata_write_new(const struct metadata_write_type *type,
                                          struct request *request, const void *body, int32_t count);
/* Refuses the whole request before metadata_write_run().  The first refusal stays. */
void metadata_write_refuse(struct metadata_write *write, enum wire_error error,
                           const char *message);
/* Sets the result of one item. */
void metadata_write_fail(struct metadata_write *write, uint32_t item, enum wire_error error,
                         const char *message);
/* Adds the item to seen, which borrows the key.  If an earlier item has this key, both fail with
 * INVALID_REQUEST. */
void metadata_write_check_duplicate(struct metadata_write *write, uint32_t item, struct map *seen,
                                    const void *key, size_t key_bytes);
void metadata_write_run(struct metadata_write *write);

/* Returns zeroed memory from the request's arena, or NULL after refusing the plan. */
void *metadata_plan_allocate(struct metadata_write *write, struct metadata_plan *plan,
                             int32_t count, size_t bytes_each);

/* Delays step 4 until metadata_write_release().  Only to be called from committed(). */
void metadata_write_hold(struct metadata_write *write);
void metadata_write_release(struct metadata_write *write);

/* Copies a result into the fields error_code and error_message of a response or of a part of it. */
#define metadata_result_put(response, result)                                                      \
    ((response)->error_code = (int16_t)(result)->error,                                            \
     (response)->error_message = wire_string_from((result)->message))

#endif
