/* SPDX-License-Identifier: Apache-2.0
 *
 * transactions.h -- lists, describes and fences transactional ids.
 *
 * Functions that ask return false after a message.
 *
 * Locality: main thread; blocks.
 */
#ifndef CLI_CLIENT_TRANSACTIONS_H
#define CLI_CLIENT_TRANSACTIONS_H

#include "cli/client/admin_client.h"
#include "wire/init_producer_id.h"

struct transaction_partition {
    const char *topic;
    int32_t index;
};

/* Borrows from the admin client. */
struct transaction {
    struct wire_string id;
    int32_t coordinator; /* -1: unknown */
    int64_t producer_id;
    const char *state; /* Kafka's name; NULL: the coordinator does not know the id */

    /* Set by transactions_describe(). */
    int16_t producer_epoch;
    int32_t timeout_ms;
    int64_t start_ms;                         /* since 1970; -1: no transaction is open */
    struct transaction_partition *partitions; /* sorted; a partition leaves with its marker */
    int32_t partition_count;
};

/* Begins as {0}. */
struct transactions {
    struct transaction *items;
    size_t count;
    size_t capacity;
};

/* Lists the ids that the user may describe, sorted by name.  Keeps what it has after a failure. */
bool transactions_list(struct admin_client *admin, struct transactions *transactions);
/* Does the same in any order, and returns false with the admin client's error. */
bool transactions_try_list(struct admin_client *admin, struct transactions *transactions);
void transactions_free(struct transactions *transactions);
/* Fills a transaction of which id and coordinator are set. */
bool transactions_describe(struct admin_client *admin, struct transaction *transaction);
/* Gives a described id a new epoch.  The coordinator aborts an ongoing transaction before that. */
bool transactions_fence(struct admin_client *admin, struct transaction *transaction);

/* Sends InitProducerId; the id is null for a producer without transactions.  Returns false with the
 * admin client's error, and prints nothing. */
bool transactions_init_producer(struct admin_client *admin, struct admin_broker *broker,
                                struct wire_string id, int32_t timeout_ms,
                                struct init_producer_id_response *response);

/* Returns whether a transaction has begun, and not all of its markers are written. */
bool transactions_is_open(const struct transaction *transaction);
bool transactions_includes(const struct transaction *transaction,
                           const struct admin_partition *partition);

#endif
