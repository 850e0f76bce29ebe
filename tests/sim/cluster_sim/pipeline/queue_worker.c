/* SPDX-License-Identifier: Apache-2.0
 *
 * queue_worker.c -- a share consumer that holds the jobs of one fetch at a time.
 *
 * Leaders do not ask for membership, so a worker joins no group and goes from leader to leader.
 */
#include "cluster_sim/cluster_sim.h"
#include "cluster_sim/pipeline/pipeline_internal.h"
#include "cluster_sim/pipeline/topic_calls.h"
#include "cluster_sim/rest.h"
#include "replica/replica.h"
#include "wire/share_acknowledge.h"
#include "wire/share_fetch.h"

#define POISON_ONE_IN 9
#define STRAY_PERCENT 10
#define STRAY_TO_PAUSED_PERCENT 40 /* such a broker may wake up as a replaced leader */
#define RECORDS_MAX 6
#define WAIT_MS_MAX 400
#define WORK_MS_MAX 100

static void fetch(struct actor *actor);
static void work(struct actor *actor);

static struct queue_worker *worker_of(struct actor *actor)
{
    return container_of(actor, struct queue_worker, actor);
}

static struct queue *queue_of(const struct queue_worker *worker)
{
    return worker->actor.pipeline->queue;
}

static uint64_t reign_of(const struct queue_worker *worker, uint32_t partition)
{
    struct sim_host *host = worker->actor.pipeline->sim->hosts[worker->broker];
    struct broker *broker = sim_host_broker(host);
    struct replica_group *group =
        broker != NULL ? rest_find_group(broker, queue_of(worker)->group_ids[partition]) : NULL;
    return group == NULL
               ? 0
               : replica_leadership(group).term << 32 | sim_host_starts(host) << 4 | worker->broker;
}

static void let_all_go(struct queue_worker *worker)
{
    for (uint32_t i = 0; i < worker->held_count; i++) {
        job_let_go(queue_of(worker), worker, &worker->held[i]);
    }
}

/* ---- Answers ---- */

/* Returns false when the session is gone.  A session serves any connection, so each request that
 * the worker has given up on may arrive late, and use an epoch of the worker's next session. */
static bool take_session_error(struct queue_worker *worker, int16_t error)
{
    int32_t *epoch = &worker->epochs[worker->broker];
    uint32_t *unanswered = &worker->unanswered[worker->broker];
    --*unanswered;
    if (error == WIRE_ERROR_NONE) {
        job_session_lasted(worker);
        *epoch = worker->is_closing ? 0 : *epoch + 1;
        return true;
    }
    if (error == WIRE_ERROR_INVALID_SHARE_SESSION_EPOCH && *unanswered > 0) {
        --*unanswered;
    } else if (error != WIRE_ERROR_SHARE_SESSION_NOT_FOUND) {
        actor_reject(&worker->actor, error);
    }
    actor_retry(&worker->actor);
    return false;
}

static void take_error(struct queue_worker *worker, uint32_t partition, int16_t error)
{
    topic_take_error(&worker->actor, queue_of(worker)->topics[QUEUE_JOBS], partition, error);
}

/* The lock may have run out. */
static void take_outcome(struct queue_worker *worker, uint32_t partition, int16_t error)
{
    if (error != WIRE_ERROR_INVALID_RECORD_STATE) {
        take_error(worker, partition, error);
    }
    for (uint32_t i = 0; i < worker->held_count && error == WIRE_ERROR_NONE; i++) {
        if (worker->held[i].partition == partition) {
            job_acknowledged(queue_of(worker), &worker->held[i], worker->asked_ms);
        }
    }
}

/* Returns 0 when the batches have no such record. */
static uint32_t value_at(struct wire_records records, int64_t offset)
{
    struct wire_batch batch;
    struct wire_record record;
    uint32_t value = 0;
    for (size_t at = 0; wire_batch_read(&batch, records.data + at, (size_t)records.length - at);
         at += batch.total_bytes) {
        struct wire_record_reader *reader = wire_record_reader_open(&batch, 0);
        while (wire_record_reader_next(reader, &record)) {
            if (batch.base_offset + record.offset_delta == offset) {
                memcpy(&value, record.value.data, sizeof value);
            }
        }
        wire_record_reader_close(reader);
    }
    return value;
}

static bool begins_batch(struct wire_records records, int64_t offset)
{
    struct wire_batch batch;
    for (size_t at = 0; wire_batch_read(&batch, records.data + at, (size_t)records.length - at);
         at += batch.total_bytes) {
        if (batch.base_offset == offset) {
            return true;
        }
    }
    return false;
}

/* Only the rest of a batch may exceed MaxRecords. */
static bool hold(struct queue_worker *worker,
                 const struct share_fetch_response_partition_data *data)
{
    uint32_t partition = (uint32_t)data->partition_index;
    uint64_t reign = reign_of(worker, partition);
    int32_t records_left = worker->records_max;
    for (int32_t i = 0; i < data->acquired_records_count; i++) {
        const struct share_fetch_response_acquired_records *range = &data->acquired_records[i];
        for (int64_t offset = range->first_offset; offset <= range->last_offset; offset++) {
            bool is_excess = --records_left < 0 &&
                             (!worker->takes_whole_batches || begins_batch(data->records, offset));
            if (is_excess || worker->held_count == QUEUE_HELD_MAX) {
                return false;
            }
            struct delivery *delivery = &worker->held[worker->held_count++];
            *delivery = (struct delivery){.partition = partition,
                                          .offset = offset,
                                          .count = range->delivery_count,
                                          .value = value_at(data->records, offset),
                                          .asked_ms = worker->asked_ms,
                                          .reign = reign == worker->reigns[partition] ? reign : 0};
            actor_trace(&worker->actor, "gets %u@%ld, attempt %d, from broker %u", partition,
                        (long)offset, range->delivery_count, worker->broker);
            job_delivered(queue_of(worker), worker, delivery);
        }
    }
    return true;
}

static bool fetched(struct actor *actor, int16_t version, struct wire_cursor *body)
{
    struct queue_worker *worker = worker_of(actor);
    struct share_fetch_response response;
    if (!share_fetch_response_decode(&response, version, body) || response.responses_count > 1) {
        return false;
    }
    if (!take_session_error(worker, response.error_code)) {
        return true;
    }
    int32_t count = response.responses_count > 0 ? response.responses[0].partitions_count : 0;
    for (int32_t i = 0; i < count; i++) {
        const struct share_fetch_response_partition_data *data =
            &response.responses[0].partitions[i];
        take_outcome(worker, (uint32_t)data->partition_index, data->acknowledge_error_code);
        take_error(worker, (uint32_t)data->partition_index, data->error_code);
    }
    worker->held_count = 0;
    for (int32_t i = 0; i < count; i++) {
        if (!hold(worker, &response.responses[0].partitions[i])) {
            return false;
        }
    }
    uint32_t work_ms = actor_whim(actor, 4) ? 2 * actor->plan->queue.lock_ms : WORK_MS_MAX;
    actor_next(actor, worker->held_count > 0 ? work : fetch, actor_draw(actor, work_ms));
    return true;
}

static bool acknowledged(struct actor *actor, int16_t version, struct wire_cursor *body)
{
    struct queue_worker *worker = worker_of(actor);
    struct share_acknowledge_response response;
    if (!share_acknowledge_response_decode(&response, version, body) ||
        response.responses_count > 1) {
        return false;
    }
    if (!take_session_error(worker, response.error_code)) {
        return true;
    }
    for (int32_t i = 0; response.responses_count > 0 && i < response.responses[0].partitions_count;
         i++) {
        const struct share_acknowledge_response_partition_data *data =
            &response.responses[0].partitions[i];
        take_outcome(worker, (uint32_t)data->partition_index, data->error_code);
    }
    bool has_renewed = worker->held_count > 0 && worker->held[0].verdict == SHARE_RENEW;
    worker->held_count = has_renewed ? worker->held_count : 0;
    actor_next(actor, has_renewed ? work : fetch, actor_draw(actor, WORK_MS_MAX));
    return true;
}

/* ---- Requests ---- */

static void send_to_leader(struct queue_worker *worker, struct wire_writer *writer,
                           actor_answer answer)
{
    worker->asked_ms = actor_now_ms(&worker->actor);
    for (uint32_t i = 0; i < worker->actor.plan->partitions; i++) {
        worker->reigns[i] = reign_of(worker, i);
    }
    worker->unanswered[worker->broker]++;
    actor_expose(&worker->actor, worker->broker, 2);
    actor_send(&worker->actor, worker->broker, writer, answer);
}

static void send_fetch(struct queue_worker *worker)
{
    struct actor *actor = &worker->actor;
    struct share_fetch_request_acknowledgement_batch batches[QUEUE_HELD_MAX];
    struct share_fetch_request_fetch_partition partitions[PIPELINE_PARTITIONS_MAX];
    int32_t others[PIPELINE_PARTITIONS_MAX];
    uint32_t jobs = queue_of(worker)->topics[QUEUE_JOBS];
    struct share_fetch_request_fetch_topic topic = {actor_topic(actor, jobs)->id, partitions, 0};
    struct share_fetch_request_forgotten_topic forgotten = {topic.topic_id, others, 0};
    for (uint32_t partition = 0, i = 0; partition < actor->plan->partitions; partition++) {
        struct share_fetch_request_fetch_partition *named = &partitions[topic.partitions_count++];
        *named = (struct share_fetch_request_fetch_partition){(int32_t)partition, &batches[i], 0};
        for (; i < worker->held_count && worker->held[i].partition == partition; i++) {
            struct delivery *held = &worker->held[i];
            batches[i] = (struct share_fetch_request_acknowledgement_batch){
                held->offset, held->offset, &held->verdict, 1};
            named->acknowledgement_batches_count++;
        }
        if (!worker->is_straying &&
            client_leader(actor->client, jobs, partition) != worker->broker) {
            others[forgotten.partitions_count++] = (int32_t)partition;
        }
    }
    const struct share_fetch_request body = {
        .group_id = wire_string_from(QUEUE_GROUP),
        .member_id = wire_string_from(actor->name),
        .share_session_epoch = worker->epochs[worker->broker],
        .max_wait_ms = (int32_t)actor_draw(actor, WAIT_MS_MAX),
        .min_bytes = actor_whim(actor, 10) ? 300 : 1,
        .max_bytes = actor_whim(actor, 10) ? 100 : INT32_MAX,
        .max_records = 1 + (int32_t)actor_draw(actor, RECORDS_MAX),
        .share_acquire_mode = (int8_t)actor_draw(actor, 2),
        .topics = &topic,
        .topics_count = 1,
        .forgotten_topics_data = &forgotten,
        .forgotten_topics_data_count = 1,
    };
    struct wire_writer writer;
    worker->is_closing = false;
    int16_t version = actor_begin(actor, CLIENT_SHARE_FETCH, &writer);
    share_fetch_request_encode(&body, version, &writer);
    worker->records_max = body.max_records;
    worker->takes_whole_batches = body.share_acquire_mode == 0 || version < 2;
    send_to_leader(worker, &writer, fetched);
}

static void send_acknowledge(struct queue_worker *worker, bool renews)
{
    struct actor *actor = &worker->actor;
    struct share_acknowledge_request_acknowledgement_batch batches[QUEUE_HELD_MAX];
    struct share_acknowledge_request_acknowledge_partition partitions[PIPELINE_PARTITIONS_MAX];
    struct share_acknowledge_request_acknowledge_topic topic = {
        actor_topic(actor, queue_of(worker)->topics[QUEUE_JOBS])->id, partitions, 0};
    for (uint32_t i = 0; i < worker->held_count; i++) {
        struct delivery *held = &worker->held[i];
        if (i == 0 || held[-1].partition != held->partition) {
            partitions[topic.partitions_count++] =
                (struct share_acknowledge_request_acknowledge_partition){(int32_t)held->partition,
                                                                         &batches[i], 0};
        }
        batches[i] = (struct share_acknowledge_request_acknowledgement_batch){
            held->offset, held->offset, &held->verdict, 1};
        partitions[topic.partitions_count - 1].acknowledgement_batches_count++;
    }
    const struct share_acknowledge_request body = {
        .group_id = wire_string_from(QUEUE_GROUP),
        .member_id = wire_string_from(actor->name),
        .share_session_epoch = worker->is_closing ? -1 : worker->epochs[worker->broker],
        .is_renew_ack = renews,
        .topics = &topic,
        .topics_count = 1,
    };
    struct wire_writer writer;
    share_acknowledge_request_encode(&body, actor_begin(actor, CLIENT_SHARE_ACKNOWLEDGE, &writer),
                                     &writer);
    send_to_leader(worker, &writer, acknowledged);
}

/* ---- Steps ---- */

static int8_t judge(struct actor *actor, const struct delivery *delivery)
{
    const struct queue *queue = actor->pipeline->queue;
    if (queue->has_defaults && actor->pipeline->is_quiet) {
        return SHARE_ACCEPT;
    }
    if (delivery->value % POISON_ONE_IN == 0 || actor_now_ms(actor) < queue->outage_end_ms ||
        actor_whim(actor, 15)) {
        return SHARE_RELEASE;
    }
    return actor_whim(actor, 5) ? SHARE_REJECT : SHARE_ACCEPT;
}

/* The step after a request without an answer. */
static void give_up(struct actor *actor)
{
    struct queue_worker *worker = worker_of(actor);
    worker->epochs[worker->broker] = 0;
    worker->held_count = 0;
    worker->is_robbed = false;
    actor_next(actor, fetch, 0);
}

static void work(struct actor *actor)
{
    struct queue_worker *worker = worker_of(actor);
    bool renews = actor_whim(actor, 5);
    worker->is_closing = !renews && actor_whim(actor, 8);
    bool abandons = worker->is_closing && actor_whim(actor, 50);
    for (uint32_t i = 0; i < worker->held_count; i++) {
        worker->held[i].verdict =
            (int8_t)(renews || abandons ? SHARE_RENEW : judge(actor, &worker->held[i]));
    }
    let_all_go(worker);
    worker->held_count = abandons ? 0 : worker->held_count;
    actor->step = give_up;
    if (renews || worker->is_closing || actor_draw(actor, 2) == 0) {
        send_acknowledge(worker, renews);
    } else {
        send_fetch(worker);
    }
}

static void fetch(struct actor *actor)
{
    struct queue_worker *worker = worker_of(actor);
    uint32_t leader = actor_leader(actor, queue_of(worker)->topics[QUEUE_JOBS],
                                   actor_draw(actor, actor->plan->partitions));
    if (leader != 0) {
        uint32_t other = 1 + actor_draw(actor, actor->pipeline->sim->swarm.brokers);
        bool is_paused = sim_host_is_paused(actor->pipeline->sim->hosts[other]);
        worker->is_straying =
            actor_whim(actor, is_paused ? STRAY_TO_PAUSED_PERCENT : STRAY_PERCENT);
        worker->broker = worker->is_straying ? other : leader;
        actor->request_ms = worker->is_straying ? ACTOR_REQUEST_MS : actor->plan->queue.request_ms;
        actor->step = give_up;
        send_fetch(worker);
    }
}

void queue_worker_start(struct queue_worker *worker, struct pipeline *pipeline, uint32_t number)
{
    actor_start(&worker->actor, pipeline, "worker", number, fetch);
    actor_speak(&worker->actor, CLIENT_SHARE_FETCH, 1, SHARE_FETCH_VERSION_MAX);
}
