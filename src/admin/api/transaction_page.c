/* SPDX-License-Identifier: Apache-2.0
 *
 * transaction_page.c -- asks the leaders of the topic for the producers with an open transaction,
 * and then all transaction coordinators for the ids of these producers.
 */
#include "admin/api/transaction_page.h"

#include "admin/api/topic_client.h"
#include "cluster/cluster.h"
#include "wire/list_transactions.h"

#include <string.h>

#define TRANSACTIONS_MAX 200
#define COORDINATORS_TOPIC "__transaction_state"

struct listing {
    int64_t producer_ids[TRANSACTIONS_MAX]; /* of the rows */
    json_t *rows;
    bool is_cut;
};

static void add_row(void *context, uint32_t position,
                    const struct describe_producers_response_producer_state *producer)
{
    struct listing *listing = context;
    if (json_array_size(listing->rows) == TRANSACTIONS_MAX) {
        listing->is_cut = true;
        return;
    }
    listing->producer_ids[json_array_size(listing->rows)] = producer->producer_id;
    json_array_append_new(listing->rows,
                          json_pack("{sI sI sI sI sn}", "partition", (json_int_t)position,
                                    "start_offset", (json_int_t)producer->current_txn_start_offset,
                                    "producer_id", (json_int_t)producer->producer_id, "written_ms",
                                    (json_int_t)producer->last_timestamp, "transactional_id"));
}

static void write_list(const struct topic_question *question, uint32_t leader,
                       struct wire_writer *writer)
{
    (void)leader;
    struct listing *listing = question->context;
    const struct list_transactions_request request = {
        .producer_id_filters = listing->producer_ids,
        .producer_id_filters_count = (int32_t)json_array_size(listing->rows),
        .wants_exact_ids = true,
    };
    list_transactions_request_encode(&request, question->version, writer);
}

static bool read_list(const struct topic_question *question, struct wire_cursor *cursor)
{
    const struct listing *listing = question->context;
    struct list_transactions_response response;
    if (!list_transactions_response_decode(&response, question->version, cursor)) {
        return false;
    }
    for (int32_t i = 0; i < response.transaction_states_count; i++) {
        const struct list_transactions_response_transaction_state *state =
            &response.transaction_states[i];
        for (size_t j = 0; j < json_array_size(listing->rows); j++) {
            if (listing->producer_ids[j] == state->producer_id) {
                json_object_set_new(json_array_get(listing->rows, j), "transactional_id",
                                    page_text(state->transactional_id));
            }
        }
    }
    return true;
}

/* An id stays null when the HTTP client may not describe it, or its coordinator is silent. */
static void find_ids(const struct page_request *request, struct listing *listing)
{
    struct topic_client coordinators;
    topic_client_open(&coordinators, request, COORDINATORS_TOPIC, NULL, 0, UINT32_MAX);
    topic_client_ask(&(struct topic_question){
        .client = &coordinators,
        .type = LIST_TRANSACTIONS_TYPE,
        .write = write_list,
        .read = read_list,
        .context = listing,
    });
    topic_client_close(&coordinators);
}

struct page transaction_page_serve(const struct page_request *request)
{
    const char *topic = page_parameter(request, "topic");
    if (topic == NULL || strlen(topic) > CLUSTER_TOPIC_NAME_BYTES_MAX) {
        return page_of_error(MHD_HTTP_BAD_REQUEST, "The parameter topic must name a topic.");
    }
    struct listing listing = {.rows = json_array()};
    struct topic_client client;
    topic_client_open(&client, request, topic, NULL, 0, UINT32_MAX);
    topic_client_find_transactions(&client, &(struct topic_transactions){NULL, add_row, &listing});
    enum wire_error error = topic_client_common_error(&client);
    bool is_complete = !listing.is_cut;
    for (uint32_t i = 0; i < client.count; i++) {
        is_complete = is_complete && client.errors[i] == WIRE_ERROR_NONE;
    }
    topic_client_close(&client);
    if (error != WIRE_ERROR_NONE) {
        json_decref(listing.rows);
        return topic_client_error_page(error, wire_string_from(NULL));
    }
    if (json_array_size(listing.rows) > 0) {
        find_ids(request, &listing);
    }
    return page_of_json(
        MHD_HTTP_OK, json_pack("{so sb}", "transactions", listing.rows, "complete", is_complete));
}
