/* SPDX-License-Identifier: Apache-2.0
 *
 * api_list_transactions.c -- ListTransactions (KIP-664): the transactional ids that this broker
 * coordinates and the client may see, filtered by state, producer id, duration and pattern.
 *
 * Locality: the shard of the request; collect() on every shard.
 */
#include "broker/access/access.h"
#include "broker/api/api.h"
#include "broker/coordinator/coordinator.h"
#include "broker/coordinator/coordinator_item.h"
#include "broker/coordinator/pattern_job.h"
#include "broker/state/broker_shard.h"
#include "txn/txn.h"
#include "wire/list_transactions.h"

#include <stdlib.h>

typedef struct list_transactions_response_transaction_state listed_id; /* begins with the id */

/* The ids of one shard. */
struct listing_part {
    struct scatter_part part; /* first */
    listed_id *ids;           /* NULL: the arena is exhausted */
    size_t count;
    bool is_loading;
};

struct listing {
    struct scatter scatter;
    const struct list_transactions_request *body; /* producer ids sorted */
    struct list_transactions_response response;
    uint32_t statuses; /* a bit for each wanted one */
    struct pattern_job match;
};

/* ---- On every shard ---- */

static int compare_producer_ids(const void *left, const void *right)
{
    int64_t left_id = *(const int64_t *)left;
    int64_t right_id = *(const int64_t *)right;
    return (left_id > right_id) - (left_id < right_id);
}

static bool passes_filters(const struct listing *listing, const struct txn_summary *summary,
                           int64_t wall_ms)
{
    const struct list_transactions_request *body = listing->body;
    return (listing->statuses >> summary->status & 1) != 0 &&
           (body->duration_filter < 0 || wall_ms - summary->start_ms > body->duration_filter) &&
           (body->producer_id_filters_count == 0 ||
            bsearch(&summary->producer_id, body->producer_id_filters,
                    (size_t)body->producer_id_filters_count, sizeof(int64_t),
                    compare_producer_ids) != NULL);
}

/* Returns the number of ids that pass the filters, and lists them if the part has room. */
static size_t walk_ids(struct listing_part *part)
{
    const struct listing *listing = container_of(part->part.scatter, struct listing, scatter);
    struct broker_shard *shard = part->part.call.shard;
    struct coordinator *coordinator;
    size_t count = 0;
    for (size_t at = 0; (coordinator = coordinator_next(shard, INTERNAL_TOPIC_TRANSACTIONS, &at,
                                                        &part->is_loading)) != NULL;) {
        const struct txn_table *table = coordinator_enter(coordinator);
        const struct txn_summary *summary;
        for (size_t position = 0; (summary = txn_table_next(table, &position)) != NULL;) {
            if (!passes_filters(listing, summary, io_wall_ms(shard->loop))) {
                continue;
            }
            listed_id id = {summary->id, summary->producer_id,
                            wire_string_from(txn_status_name(summary->status))};
            if (part->ids != NULL &&
                coordinator_copy_text(&part->part.arena, &id.transactional_id)) {
                part->ids[count] = id;
            } else {
                part->ids = NULL;
            }
            count++;
        }
    }
    return count;
}

static void collect(struct scatter_part *base)
{
    struct listing_part *part = container_of(base, struct listing_part, part);
    part->count = walk_ids(part);
    part->ids = arena_allocate_array(&base->arena, part->count, sizeof *part->ids);
    (void)walk_ids(part);
    scatter_part_done(base);
}

/* ---- The response ---- */

static void respond(struct pattern_job *match)
{
    struct listing *listing = container_of(match, struct listing, match);
    struct list_transactions_response *response = &listing->response;
    if (match->problem != NULL) {
        response->error_code = WIRE_ERROR_INVALID_REGULAR_EXPRESSION;
    }
    response->transaction_states = match->items;
    response->transaction_states_count =
        response->error_code == WIRE_ERROR_NONE ? (int32_t)match->count : 0;
    listing->scatter.request->mends_strings = !listing->body->wants_exact_ids;
    list_transactions_respond(listing->scatter.request, response);
}

/* Adds the ids that the client may see.  A match outlives the parts, so it needs copies.  Returns
 * false when the arena is exhausted. */
static bool take_part(struct listing *listing, const struct listing_part *part)
{
    struct request *request = listing->scatter.request;
    struct pattern_job *match = &listing->match;
    bool fits = part->ids != NULL;
    if (part->is_loading) {
        listing->response.error_code = WIRE_ERROR_COORDINATOR_LOAD_IN_PROGRESS;
    }
    for (size_t i = 0; fits && i < part->count; i++) {
        listed_id id = part->ids[i];
        if (access_allows(request, ACCESS_TRANSACTIONAL_ID, id.transactional_id)) {
            fits = match->expression.length <= 0 ||
                   coordinator_copy_text(&request->arena, &id.transactional_id);
            ((listed_id *)match->items)[match->count++] = id;
        }
    }
    return fits;
}

static void gathered(struct scatter *scatter)
{
    struct listing *listing = container_of(scatter, struct listing, scatter);
    struct request *request = scatter->request;
    size_t total = 0;
    for (uint32_t i = 0; i < scatter->part_count; i++) {
        total += container_of(scatter_part_at(scatter, i), struct listing_part, part)->count;
    }
    listing->match = (struct pattern_job){
        .expression = listing->body->transactional_id_pattern,
        .items = arena_allocate_array(&request->arena, total, sizeof(listed_id)),
        .item_bytes = sizeof(listed_id),
        .done = respond,
    };
    bool fits = listing->match.items != NULL;
    for (uint32_t i = 0; fits && i < scatter->part_count; i++) {
        fits = take_part(listing,
                         container_of(scatter_part_at(scatter, i), struct listing_part, part));
    }
    if (!fits) {
        request_drop_over_budget(request);
    } else if (listing->match.expression.length > 0) {
        pattern_job_start(request->shard, &listing->match);
    } else {
        respond(&listing->match);
    }
}

/* ---- The request ---- */

/* The response names the unknown states, and takes over the request's array for them. */
static void read_state_filters(struct listing *listing)
{
    struct wire_string *names = listing->body->state_filters;
    listing->statuses = listing->body->state_filters_count == 0 ? UINT32_MAX : 0;
    listing->response.unknown_state_filters = names;
    for (int32_t i = 0; i < listing->body->state_filters_count; i++) {
        enum txn_status status = TXN_EMPTY;
        while (status < TXN_STATUSES && !wire_string_equal(names[i], txn_status_name(status))) {
            status++;
        }
        if (status < TXN_STATUSES) {
            listing->statuses |= 1u << status;
        } else {
            names[listing->response.unknown_state_filters_count++] = names[i];
        }
    }
}

void api_list_transactions(struct request *request, struct list_transactions_request *body)
{
    static const struct scatter_type type = {.perform_part = collect,
                                             .part_bytes = sizeof(struct listing_part)};
    struct listing *listing = request_allocate(request, 1, sizeof *listing);
    if (listing == NULL) {
        return;
    }
    listing->body = body;
    read_state_filters(listing);
    if (body->producer_id_filters_count > 0) {
        qsort(body->producer_id_filters, (size_t)body->producer_id_filters_count, sizeof(int64_t),
              compare_producer_ids);
    }
    scatter_send_to_all(&listing->scatter, request, &type, gathered);
}
