/* SPDX-License-Identifier: Apache-2.0
 *
 * fault_events.c -- see fault_events.h.
 */
#include "admin/api/fault_events.h"

#include "admin/api/faults.h"
#include "admin/api/topic_client.h"
#include "admin/call/shard_query.h"
#include "base/memory.h"
#include "broker/compaction/partition_compaction.h"
#include "broker/partition/partition.h"
#include "broker/partition/partition_retention.h"
#include "broker/peer/live_brokers.h"
#include "broker/reconcile/leader_transfer.h"
#include "broker/route/coordinator_kind.h"
#include "broker/route/topic_place.h"
#include "broker/state/broker_process.h"
#include "wire/describe_transactions.h"
#include "wire/init_producer_id.h"
#include "wire/leave_group.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#define WAIT_MS 20000
#define PAUSE_NS 20000000
#define LEAVE_GROUP_VERSION 2
#define DESCRIBE_TRANSACTIONS_VERSION 0
#define INIT_PRODUCER_ID_VERSION 4

/* The part of an event that shards work on.  A shard gets a copy, which it may outlive. */
struct errand {
    char name[INT16_MAX + 1]; /* of a topic, or a key of the coordinator */
    enum internal_topic_id coordinator;
    int32_t partition;
    uint32_t broker_id; /* the wanted leader, or the coordinator that was found; 0: none yet */
    enum wire_error error;
    const char *refusal; /* a literal; NULL: none */
};

struct event {
    const struct page_request *request;
    json_t *body;
    json_error_t problem;
    struct errand errand;
    struct broker_call call;
    struct arena arena;
    struct wire_cursor cursor; /* over the call's response */
};

static struct page serve(const struct page_request *request, const char *message,
                         struct page (*cause)(struct event *event))
{
    struct event *event = memory_allocate_zeroed(sizeof *event);
    event->request = request;
    event->body = json_loadb(request->body, request->body_length, JSON_REJECT_DUPLICATES, NULL);
    struct page page = json_is_object(event->body)
                           ? cause(event)
                           : page_of_error(MHD_HTTP_BAD_REQUEST, "The body must be a JSON object.");
    if (page.status == MHD_HTTP_OK) {
        faults_audit(request, message, json_incref(event->body));
    }
    observer_expire(request->observer);
    json_decref(event->body);
    buf_release(event->call.response);
    arena_free(&event->arena);
    memory_free(event);
    return page;
}

static bool take_name(struct event *event, const char *name)
{
    snprintf(event->problem.text, sizeof event->problem.text, "A name is too long.");
    return snprintf(event->errand.name, sizeof event->errand.name, "%s", name) <= INT16_MAX;
}

static struct page refuse_body(const struct event *event)
{
    return page_of_error(MHD_HTTP_BAD_REQUEST, event->problem.text);
}

/* Takes over the result. */
static struct page conclude(const struct errand *errand, json_t *result)
{
    if (errand->refusal == NULL && errand->error == WIRE_ERROR_NONE) {
        return page_of_json(MHD_HTTP_OK, result);
    }
    json_decref(result);
    return errand->refusal != NULL ? page_of_error(MHD_HTTP_CONFLICT, errand->refusal)
                                   : topic_client_error_page(errand->error, wire_string_from(NULL));
}

static void run_on_shard(struct event *event, uint32_t shard_id,
                         void (*run)(struct broker_shard *shard, void *errand))
{
    struct errand *copy = memory_allocate(sizeof *copy);
    *copy = event->errand;
    if (shard_query(broker_shard_at(event->request->broker, shard_id),
                    (struct shard_query){run, memory_free, copy}, WAIT_MS)) {
        event->errand = *copy;
        memory_free(copy);
    } else {
        event->errand.error = WIRE_ERROR_REQUEST_TIMED_OUT;
    }
}

/* Returns true, after a pause, when the step that has left its error in the errand is to be taken
 * again. */
static bool tries_again(struct event *event)
{
    enum wire_error error = event->errand.error;
    if (!wire_error_is_retriable(error) || error == WIRE_ERROR_UNKNOWN_TOPIC_OR_PARTITION ||
        page_age_ms(event->request) >= WAIT_MS || event->request->broker->is_stopping) {
        return false;
    }
    nanosleep(&(struct timespec){.tv_nsec = PAUSE_NS}, NULL);
    return true;
}

/* ---- Moving a leader ---- */

/* Returns the wanted broker, or without one the first after the leader.  Returns 0 unless that
 * broker is alive and has a replica. */
static uint32_t choose_leader(const struct broker_shard *shard,
                              const struct cluster_partition *partition, uint32_t leader,
                              uint32_t wanted)
{
    uint32_t first = 0;
    while (first < partition->replica_count && partition->replicas[first] != leader) {
        first++;
    }
    for (uint32_t step = 1; step <= partition->replica_count; step++) {
        uint32_t id = partition->replicas[(first + step) % partition->replica_count];
        if ((wanted != 0 ? id == wanted : id != leader) && broker_is_live(shard, id)) {
            return id;
        }
    }
    return 0;
}

static void pass_lead(struct broker_shard *shard, void *data)
{
    struct errand *errand = data;
    const struct cluster_topic *topic =
        topic_place_by_name(shard, wire_string_from(errand->name), &errand->error);
    uint64_t raft_group_id = topic != NULL ? topic_place_group(topic, errand->partition) : 0;
    if (raft_group_id == 0) {
        errand->error = topic != NULL ? WIRE_ERROR_UNKNOWN_TOPIC_OR_PARTITION : errand->error;
        return;
    }
    int32_t leader = topic_place_leader(shard, raft_group_id).id;
    if (leader <= 0) {
        errand->error = WIRE_ERROR_LEADER_NOT_AVAILABLE;
        return;
    }
    errand->broker_id = choose_leader(shard, &topic->partitions[errand->partition],
                                      (uint32_t)leader, errand->broker_id);
    if (errand->broker_id == 0) {
        errand->refusal = "The new leader must be another live broker with a replica.";
    } else if (errand->broker_id != (uint32_t)leader) {
        leader_transfer_request(shard, raft_group_id, (uint32_t)leader, errand->broker_id);
        errand->error = WIRE_ERROR_REQUEST_TIMED_OUT; /* unless a later look finds it done */
    }
}

static struct page move_leader(struct event *event)
{
    const char *topic = NULL;
    json_int_t partition = 0;
    json_int_t to = 0;
    if (json_unpack_ex(event->body, &event->problem, JSON_STRICT, "{ss s?I s?I}", "topic", &topic,
                       "partition", &partition, "to", &to) != 0 ||
        !take_name(event, topic)) {
        return refuse_body(event);
    }
    if (partition < 0 || partition > INT32_MAX || to < 0 || to > INT32_MAX) {
        return page_of_error(MHD_HTTP_BAD_REQUEST, "A number is out of range.");
    }
    event->errand.partition = (int32_t)partition;
    event->errand.broker_id = (uint32_t)to;
    do {
        run_on_shard(event, 0, pass_lead);
    } while (tries_again(event));
    return conclude(&event->errand,
                    json_pack("{sI}", "leader", (json_int_t)event->errand.broker_id));
}

struct page fault_event_move_leader(const struct page_request *request)
{
    return serve(request, "Fault injection has moved a leader", move_leader);
}

/* ---- Retention and compaction ---- */

static void clean_replicas(struct broker_shard *shard, void *data)
{
    struct errand *errand = data;
    const struct cluster_topic *topic =
        topic_place_by_name(shard, wire_string_from(errand->name), &errand->error);
    for (uint32_t i = 0; topic != NULL && i < topic->partition_count; i++) {
        struct partition *partition = partition_find(shard, topic->partitions[i].raft_group_id);
        if (partition != NULL &&
            !(partition_retain_now(partition) && partition_compact_now(partition))) {
            errand->error = WIRE_ERROR_REQUEST_TIMED_OUT; /* unless a later look finds it done */
        }
    }
}

static struct page clean(struct event *event)
{
    const char *topic = NULL;
    if (json_unpack_ex(event->body, &event->problem, JSON_STRICT, "{ss}", "topic", &topic) != 0 ||
        !take_name(event, topic)) {
        return refuse_body(event);
    }
    uint32_t shard_count = event->request->broker->shard_count;
    for (uint32_t i = 0; i < shard_count && event->errand.error == WIRE_ERROR_NONE; i++) {
        do {
            run_on_shard(event, i, clean_replicas);
        } while (tries_again(event));
    }
    return conclude(&event->errand, json_pack("{ss}", "topic", topic));
}

struct page fault_event_clean(const struct page_request *request)
{
    return serve(request, "Fault injection has run retention and compaction", clean);
}

/* ---- Requests to a coordinator ---- */

static void find_coordinator(struct broker_shard *shard, void *data)
{
    struct errand *errand = data;
    uint64_t raft_group_id = coordinator_raft_group(shard, errand->coordinator,
                                                    wire_string_from(errand->name), &errand->error);
    int32_t leader = raft_group_id != 0 ? topic_place_leader(shard, raft_group_id).id : -1;
    errand->broker_id = (uint32_t)leader;
    errand->error = leader > 0 ? WIRE_ERROR_NONE : WIRE_ERROR_COORDINATOR_NOT_AVAILABLE;
    if (raft_group_id == 0 && shard->metadata_is_loaded) {
        errand->error = WIRE_ERROR_RESOURCE_NOT_FOUND; /* no client has needed the coordinator */
    }
}

/* Sends the request in the name of the HTTP client, until read() finds an error that is final, or
 * none.  Leaves that in the errand.  Takes over the request. */
static void ask_coordinator(struct event *event, int16_t type, int16_t version,
                            struct wire_writer *request,
                            enum wire_error (*read)(struct event *event, void *response),
                            void *response)
{
    struct errand *errand = &event->errand;
    struct buf *body = wire_writer_take(request);
    do {
        run_on_shard(event, 0, find_coordinator);
        if (errand->error != WIRE_ERROR_NONE) {
            continue;
        }
        buf_release(event->call.response);
        arena_free(&event->arena);
        event->call = (struct broker_call){.broker_id = errand->broker_id,
                                           .type = type,
                                           .version = version,
                                           .body = buf_reference(body)};
        broker_calls_run(event->request->broker, &event->request->client, &event->call, 1, WAIT_MS);
        errand->error = topic_client_read_call(&event->call, &event->arena, &event->cursor);
        if (errand->error == WIRE_ERROR_NONE) {
            errand->error = read(event, response);
        } else if (errand->error == WIRE_ERROR_UNSUPPORTED_VERSION) {
            errand->refusal = "The coordinator is a broker without fault_injection.";
        }
    } while (tries_again(event));
    buf_release(body);
}

static enum wire_error read_leave(struct event *event, void *data)
{
    struct leave_group_response *response = data;
    return leave_group_response_decode(response, LEAVE_GROUP_VERSION, &event->cursor)
               ? response->error_code
               : WIRE_ERROR_UNKNOWN_SERVER_ERROR;
}

static struct page expire_member(struct event *event)
{
    const char *group = NULL;
    const char *member = NULL;
    if (json_unpack_ex(event->body, &event->problem, JSON_STRICT, "{ss ss}", "group", &group,
                       "member", &member) != 0 ||
        !take_name(event, member) || !take_name(event, group)) {
        return refuse_body(event);
    }
    const struct leave_group_request request = {.group_id = wire_string_from(group),
                                                .member_id = wire_string_from(member)};
    struct leave_group_response response;
    struct wire_writer writer;
    wire_writer_init(&writer, 0);
    leave_group_request_encode(&request, LEAVE_GROUP_VERSION, &writer);
    event->errand.coordinator = INTERNAL_TOPIC_OFFSETS;
    ask_coordinator(event, LEAVE_GROUP_TYPE, LEAVE_GROUP_VERSION, &writer, read_leave, &response);
    if (event->errand.error == WIRE_ERROR_UNKNOWN_MEMBER_ID ||
        event->errand.error == WIRE_ERROR_RESOURCE_NOT_FOUND) {
        return page_of_error(MHD_HTTP_NOT_FOUND, "The group has no such member.");
    }
    return conclude(&event->errand, json_incref(event->body));
}

struct page fault_event_expire_member(const struct page_request *request)
{
    return serve(request, "Fault injection has expired a member", expire_member);
}

static enum wire_error read_state(struct event *event, void *data)
{
    struct describe_transactions_response *response = data;
    return describe_transactions_response_decode(response, DESCRIBE_TRANSACTIONS_VERSION,
                                                 &event->cursor) &&
                   response->transaction_states_count == 1
               ? response->transaction_states->error_code
               : WIRE_ERROR_UNKNOWN_SERVER_ERROR;
}

static enum wire_error read_epoch(struct event *event, void *data)
{
    struct init_producer_id_response *response = data;
    return init_producer_id_response_decode(response, INIT_PRODUCER_ID_VERSION, &event->cursor)
               ? response->error_code
               : WIRE_ERROR_UNKNOWN_SERVER_ERROR;
}

/* The coordinator aborts the transaction before it grants a new epoch. */
static void fence(struct event *event, int32_t timeout_ms)
{
    const struct init_producer_id_request request = {
        .transactional_id = wire_string_from(event->errand.name),
        .transaction_timeout_ms = timeout_ms,
        .producer_id = -1,
        .producer_epoch = -1,
    };
    struct init_producer_id_response response;
    struct wire_writer writer;
    wire_writer_init(&writer, 0);
    init_producer_id_request_encode(&request, INIT_PRODUCER_ID_VERSION, &writer);
    ask_coordinator(event, INIT_PRODUCER_ID_TYPE, INIT_PRODUCER_ID_VERSION, &writer, read_epoch,
                    &response);
}

static struct page abort_transaction(struct event *event)
{
    const char *id = NULL;
    if (json_unpack_ex(event->body, &event->problem, JSON_STRICT, "{ss}", "transactional_id",
                       &id) != 0 ||
        !take_name(event, id)) {
        return refuse_body(event);
    }
    struct wire_string wanted = wire_string_from(id);
    const struct describe_transactions_request request = {&wanted, 1};
    struct describe_transactions_response response = {0};
    struct wire_writer writer;
    wire_writer_init(&writer, 0);
    describe_transactions_request_encode(&request, DESCRIBE_TRANSACTIONS_VERSION, &writer);
    event->errand.coordinator = INTERNAL_TOPIC_TRANSACTIONS;
    ask_coordinator(event, DESCRIBE_TRANSACTIONS_TYPE, DESCRIBE_TRANSACTIONS_VERSION, &writer,
                    read_state, &response);
    enum wire_error error = event->errand.error;
    if (error == WIRE_ERROR_TRANSACTIONAL_ID_NOT_FOUND || error == WIRE_ERROR_RESOURCE_NOT_FOUND) {
        return page_of_error(MHD_HTTP_NOT_FOUND, "There is no such transactional id.");
    }
    if (error == WIRE_ERROR_NONE &&
        !wire_string_equal(response.transaction_states->transaction_state, "Ongoing")) {
        event->errand.refusal = "The transactional id has no undecided transaction.";
    } else if (error == WIRE_ERROR_NONE) {
        fence(event, response.transaction_states->transaction_timeout_ms);
    }
    return conclude(&event->errand, json_incref(event->body));
}

struct page fault_event_abort_transaction(const struct page_request *request)
{
    return serve(request, "Fault injection has aborted a transaction", abort_transaction);
}
