/* SPDX-License-Identifier: Apache-2.0
 *
 * transactions.c -- see transactions.h.
 */
#include "cli/client/transactions.h"

#include "base/array.h"
#include "cli/client/coordinators.h"
#include "wire/describe_transactions.h"
#include "wire/list_transactions.h"

#include <stdlib.h>
#include <string.h>

typedef struct describe_transactions_response_transaction_state described_state;

bool transactions_is_open(const struct transaction *transaction)
{
    const char *state = transaction->state;
    return state != NULL &&
           (strcmp(state, "Ongoing") == 0 || strncmp(state, "Prepare", strlen("Prepare")) == 0);
}

static int compare_partitions(const void *left, const void *right)
{
    const struct transaction_partition *first = left;
    const struct transaction_partition *second = right;
    int order = strcmp(first->topic, second->topic);
    return order != 0 ? order : (first->index > second->index) - (first->index < second->index);
}

bool transactions_includes(const struct transaction *transaction,
                           const struct admin_partition *partition)
{
    const struct transaction_partition wanted = {partition->topic->name, partition->index};
    return transaction->partition_count > 0 &&
           bsearch(&wanted, transaction->partitions, (size_t)transaction->partition_count,
                   sizeof wanted, compare_partitions) != NULL;
}

/* ---- The list ---- */

static int16_t list_at(struct admin_client *admin, struct admin_broker *broker, void *context)
{
    struct transactions *transactions = context;
    const struct list_transactions_request request = {.duration_filter = -1,
                                                      .wants_exact_ids = true};
    struct list_transactions_response response;
    if (!ADMIN_CALL(admin, broker, list_transactions, &request, &response)) {
        return WIRE_ERROR_NETWORK_EXCEPTION;
    }
    for (int32_t i = 0; i < response.transaction_states_count; i++) {
        const struct list_transactions_response_transaction_state *listed =
            &response.transaction_states[i];
        array_reserve(transactions->items, transactions->capacity, transactions->count + 1);
        transactions->items[transactions->count++] =
            (struct transaction){.id = {admin_copy_string(admin, listed->transactional_id),
                                        listed->transactional_id.length},
                                 .coordinator = broker->id,
                                 .producer_id = listed->producer_id,
                                 .state = admin_copy_string(admin, listed->transaction_state)};
    }
    return response.error_code;
}

static void clear_list(void *context)
{
    transactions_free(context);
}

static int compare_ids(const void *left, const void *right)
{
    return strcmp(((const struct transaction *)left)->id.data,
                  ((const struct transaction *)right)->id.data);
}

bool transactions_try_list(struct admin_client *admin, struct transactions *transactions)
{
    return coordinators_try_list(admin, COORDINATORS_OF_TRANSACTIONS, list_at, clear_list,
                                 transactions);
}

bool transactions_list(struct admin_client *admin, struct transactions *transactions)
{
    bool is_complete =
        coordinators_list(admin, COORDINATORS_OF_TRANSACTIONS, list_at, clear_list, transactions);
    if (transactions->count > 0) {
        qsort(transactions->items, transactions->count, sizeof *transactions->items, compare_ids);
    }
    return is_complete;
}

void transactions_free(struct transactions *transactions)
{
    memory_free(transactions->items);
    *transactions = (struct transactions){0};
}

/* ---- A single id ---- */

static void take_partitions(struct admin_client *admin, struct transaction *transaction,
                            const described_state *described)
{
    size_t count = 0;
    for (int32_t i = 0; i < described->topics_count; i++) {
        count += (size_t)described->topics[i].partitions_count;
    }
    transaction->partitions = admin_allocate(admin, count, sizeof *transaction->partitions);
    for (int32_t i = 0; i < described->topics_count; i++) {
        const char *topic = admin_copy_string(admin, described->topics[i].topic);
        for (int32_t j = 0; j < described->topics[i].partitions_count; j++) {
            transaction->partitions[transaction->partition_count++] =
                (struct transaction_partition){topic, described->topics[i].partitions[j]};
        }
    }
    qsort(transaction->partitions, count, sizeof *transaction->partitions, compare_partitions);
}

static int16_t request_state(struct admin_client *admin, struct admin_broker *coordinator,
                             void *context)
{
    struct transaction *transaction = context;
    const struct describe_transactions_request request = {.transactional_ids = &transaction->id,
                                                          .transactional_ids_count = 1};
    struct describe_transactions_response response;
    if (!ADMIN_CALL(admin, coordinator, describe_transactions, &request, &response) ||
        !admin_expect(admin, response.transaction_states_count == 1)) {
        return WIRE_ERROR_NETWORK_EXCEPTION;
    }
    const described_state *described = response.transaction_states;
    transaction->state = NULL;
    transaction->partition_count = 0;
    if (described->error_code == WIRE_ERROR_TRANSACTIONAL_ID_NOT_FOUND) {
        return WIRE_ERROR_NONE;
    }
    if (described->error_code == WIRE_ERROR_NONE) {
        transaction->state = admin_copy_string(admin, described->transaction_state);
        transaction->producer_id = described->producer_id;
        transaction->producer_epoch = described->producer_epoch;
        transaction->timeout_ms = described->transaction_timeout_ms;
        transaction->start_ms =
            transactions_is_open(transaction) ? described->transaction_start_time_ms : -1;
        take_partitions(admin, transaction, described);
    }
    return described->error_code;
}

bool transactions_describe(struct admin_client *admin, struct transaction *transaction)
{
    return coordinators_call(admin, COORDINATORS_OF_TRANSACTIONS, transaction->id,
                             &transaction->coordinator, request_state, transaction);
}

bool transactions_init_producer(struct admin_client *admin, struct admin_broker *broker,
                                struct wire_string id, int32_t timeout_ms,
                                struct init_producer_id_response *response)
{
    const struct init_producer_id_request request = {.transactional_id = id,
                                                     .transaction_timeout_ms = timeout_ms,
                                                     .producer_id = -1,
                                                     .producer_epoch = -1};
    return ADMIN_CALL(admin, broker, init_producer_id, &request, response);
}

static int16_t request_epoch(struct admin_client *admin, struct admin_broker *coordinator,
                             void *context)
{
    const struct transaction *transaction = context;
    struct init_producer_id_response response;
    if (!transactions_init_producer(admin, coordinator, transaction->id, transaction->timeout_ms,
                                    &response)) {
        return WIRE_ERROR_NETWORK_EXCEPTION;
    }
    return response.error_code;
}

bool transactions_fence(struct admin_client *admin, struct transaction *transaction)
{
    return coordinators_call(admin, COORDINATORS_OF_TRANSACTIONS, transaction->id,
                             &transaction->coordinator, request_epoch, transaction);
}
