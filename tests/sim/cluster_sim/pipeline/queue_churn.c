/* SPDX-License-Identifier: Apache-2.0
 *
 * queue_churn.c -- a second queue, whose topic grows, loses records and is made anew, while its
 * configs change and its one member comes and goes.  It begins at the latest offset of an empty
 * topic, and so owes every job.
 *
 * - unaccounted: at every moment the jobs of a partition are waiting, held, parked, accepted or
 * dropped.  No more are accepted or dropped by retention than the client has caused, and none is
 * dropped for its attempts before a config has asked for that.
 */
#include "base/memory.h"
#include "cluster_sim/pipeline/pipeline_internal.h"
#include "cluster_sim/pipeline/topic_calls.h"
#include "cluster_sim/rest.h"
#include "replica/replica.h"
#include "wire/create_partitions.h"
#include "wire/delete_records.h"
#include "wire/delete_topics.h"
#include "wire/share_fetch.h"
#include "wire/share_group_heartbeat.h"

#define NAME "churn" /* of the topic and the group */
#define PARTITIONS_MAX 3
#define HELD_MAX 30
#define PAUSE_MS_MAX 200

struct queue_churn {
    struct actor actor;
    bool has_begun; /* the member has had an assignment */
    bool may_drop;  /* share.give.up.action has been drop */
    struct churn_topic {
        struct uuid id;
        int64_t accepted[PARTITIONS_MAX]; /* in all lives of the topic, as the next */
        int64_t deleted[PARTITIONS_MAX];
        bool is_assigned[PARTITIONS_MAX];
    } topic;
    /* The present step: */
    int32_t partition;
    uint32_t leader;
    int32_t held_count;
    struct share_fetch_request_acknowledgement_batch held[HELD_MAX];
};

static void step(struct actor *actor);

static struct queue_churn *churn_of(struct actor *actor)
{
    return container_of(actor, struct queue_churn, actor);
}

static bool go_on(struct actor *actor, int16_t version, struct wire_cursor *body)
{
    (void)version;
    (void)body;
    actor_next(actor, step,
               actor_draw(actor, actor->pipeline->is_quiet ? PAUSE_MS_MAX / 4 : PAUSE_MS_MAX));
    return true;
}

/* ---- The operator ---- */

static void create(struct actor *actor)
{
    struct create_topics_request_creatable_topic_config config = {wire_string_from("retention.ms"),
                                                                  wire_string_from("-1")};
    struct create_topics_request_creatable_topic topic = {.name = wire_string_from(NAME),
                                                          .num_partitions = 1,
                                                          .replication_factor = TOPIC_REPLICAS,
                                                          .configs = &config,
                                                          .configs_count = 1};
    struct wire_writer writer;
    create_topics_request_encode(
        &(struct create_topics_request){.topics = &topic, .topics_count = 1},
        actor_begin(actor, CLIENT_CREATE_TOPICS, &writer), &writer);
    actor_send(actor, client_any_broker(actor->client), &writer, go_on);
}

static void grow(struct actor *actor, uint32_t count)
{
    struct create_partitions_request_create_partitions_topic topic = {wire_string_from(NAME),
                                                                      (int32_t)count, NULL, -1};
    struct wire_writer writer;
    create_partitions_request_encode(
        &(struct create_partitions_request){.topics = &topic, .topics_count = 1},
        actor_begin(actor, CLIENT_CREATE_PARTITIONS, &writer), &writer);
    actor_send(actor, client_any_broker(actor->client), &writer, go_on);
}

static void delete_topic(struct actor *actor)
{
    struct delete_topics_request_delete_topic_state topic = {{NULL, -1}, churn_of(actor)->topic.id};
    struct wire_writer writer;
    delete_topics_request_encode(
        &(struct delete_topics_request){.topics = &topic, .topics_count = 1},
        actor_begin(actor, CLIENT_DELETE_TOPICS, &writer), &writer);
    actor_send(actor, client_any_broker(actor->client), &writer, go_on);
}

static void delete_records(struct actor *actor)
{
    struct queue_churn *churn = churn_of(actor);
    churn->topic.deleted[churn->partition] += 1 + actor_draw(actor, HELD_MAX);
    struct delete_records_request_delete_records_partition partition = {
        churn->partition, churn->topic.deleted[churn->partition]};
    struct delete_records_request_delete_records_topic topic = {wire_string_from(NAME), &partition,
                                                                1};
    struct wire_writer writer;
    delete_records_request_encode(&(struct delete_records_request){&topic, 1, PAUSE_MS_MAX},
                                  actor_begin(actor, CLIENT_DELETE_RECORDS, &writer), &writer);
    actor_send(actor, churn->leader, &writer, go_on);
}

/* The dead-letter topic never exists, so its jobs wait until the config is removed. */
static void configure(struct actor *actor)
{
    bool drops = actor_whim(actor, 10);
    churn_of(actor)->may_drop |= drops;
    const char *const pairs[][2] = {
        {"share.give.up.action", drops ? "drop" : "park"},
        {"errors.deadletterqueue.topic.name", actor_whim(actor, 50) ? "dlq.missing" : ""},
        {"share.retry.backoff.ms", actor_whim(actor, 60) ? "2000" : "0"},
        {"share.retry.backoff.max.ms", "2000"},
        {"share.ordering", actor_whim(actor, 40) ? "key" : "none"}};
    queue_configure(actor, NAME, pairs, sizeof pairs / sizeof pairs[0], go_on);
}

static void produce(struct actor *actor)
{
    struct wire_batch_writer records;
    wire_batch_writer_begin(&records, io_wall_ms(client_loop(actor->client)));
    for (uint32_t key = 1 + actor_draw(actor, HELD_MAX); key > 0; key--) {
        wire_batch_writer_add(&records, &key, sizeof key, NULL, -1);
    }
    topic_produce_at(actor, churn_of(actor)->leader, NAME, churn_of(actor)->partition, &records,
                     go_on);
}

/* ---- The member ---- */

static bool assigned(struct actor *actor, int16_t version, struct wire_cursor *body)
{
    struct queue_churn *churn = churn_of(actor);
    struct share_group_heartbeat_response response;
    if (!share_group_heartbeat_response_decode(&response, version, body)) {
        return false;
    }
    if (response.error_code != WIRE_ERROR_NONE) {
        actor->coordinators[ACTOR_GROUP] = 0;
    }
    for (int32_t i = 0; i < response.assignment.topic_partitions_count; i++) {
        const struct share_group_heartbeat_response_topic_partitions *topic =
            &response.assignment.topic_partitions[i];
        for (int32_t j = 0;
             j < topic->partitions_count && uuid_equal(&topic->topic_id, &churn->topic.id); j++) {
            churn->has_begun = churn->topic.is_assigned[topic->partitions[j]] = true;
        }
    }
    return go_on(actor, version, body);
}

static void beat(struct actor *actor)
{
    queue_beat(actor, NAME, NAME, churn_of(actor)->has_begun && actor_whim(actor, 30) ? -1 : 0,
               assigned);
}

static bool redriven(struct actor *actor, int16_t version, struct wire_cursor *body)
{
    actor->coordinators[ACTOR_GROUP] = 0; /* it may have moved */
    return go_on(actor, version, body);
}

/* Opens a share session, or closes it with the acknowledgements. */
static void fetch(struct actor *actor, bool closes, actor_answer answer)
{
    struct queue_churn *churn = churn_of(actor);
    struct share_fetch_request_fetch_partition partition = {churn->partition, churn->held,
                                                            closes ? churn->held_count : 0};
    struct share_fetch_request_fetch_topic topic = {churn->topic.id, &partition, 1};
    const struct share_fetch_request body = {.group_id = wire_string_from(NAME),
                                             .member_id = wire_string_from(actor->name),
                                             .share_session_epoch = closes ? -1 : 0,
                                             .max_wait_ms = PAUSE_MS_MAX / 4,
                                             .max_bytes = INT32_MAX,
                                             .max_records = HELD_MAX,
                                             .share_acquire_mode = 1,
                                             .topics = &topic,
                                             .topics_count = 1};
    struct wire_writer writer;
    share_fetch_request_encode(&body, actor_begin(actor, CLIENT_SHARE_FETCH, &writer), &writer);
    actor_send(actor, churn->leader, &writer, answer);
}

static void acknowledge(struct actor *actor)
{
    actor->step = step;
    fetch(actor, true, go_on);
}

static bool fetched(struct actor *actor, int16_t version, struct wire_cursor *body)
{
    static int8_t types[] = {SHARE_ACCEPT, SHARE_RELEASE, SHARE_RELEASE, SHARE_REJECT};
    struct queue_churn *churn = churn_of(actor);
    struct share_fetch_response response;
    if (!share_fetch_response_decode(&response, version, body)) {
        return false;
    }
    const struct share_fetch_response_partition_data *data =
        response.responses_count > 0 ? response.responses[0].partitions : NULL;
    churn->held_count = data != NULL ? data->acquired_records_count : 0;
    for (int32_t i = 0; i < churn->held_count; i++) {
        const struct share_fetch_response_acquired_records *range = &data->acquired_records[i];
        int8_t *type = &types[actor->pipeline->is_quiet ? 0 : actor_draw(actor, sizeof types)];
        churn->held[i] = (struct share_fetch_request_acknowledgement_batch){
            range->first_offset, range->last_offset, type, 1};
        churn->topic.accepted[churn->partition] +=
            *type == SHARE_ACCEPT ? range->last_offset - range->first_offset + 1 : 0;
    }
    actor_next(actor, acknowledge, actor_draw(actor, PAUSE_MS_MAX / 4));
    return true;
}

/* ---- Steps ---- */

static const struct cluster_topic *find_topic(struct queue_churn *churn)
{
    const struct cluster_metadata *metadata = rest_metadata(churn->actor.pipeline->sim);
    const struct cluster_topic *topic =
        metadata != NULL ? cluster_topic_find(metadata, NAME, sizeof NAME - 1) : NULL;
    if (topic != NULL && !uuid_equal(&topic->id, &churn->topic.id)) {
        churn->topic.id = topic->id;
        memset(churn->topic.is_assigned, 0, sizeof churn->topic.is_assigned);
    }
    return topic;
}

/* Returns true when every job has ended. */
static bool check(struct queue_churn *churn, const struct cluster_topic *topic)
{
    bool have_ended = true;
    for (uint32_t i = 0; i < topic->partition_count; i++) {
        struct share_progress progress;
        const int64_t *counts = progress.outcomes.of;
        int64_t missing =
            job_counts_of(&churn->actor, NAME, topic->partitions[i].raft_group_id, &progress);
        if (missing > 0 || counts[SHARE_ACCEPTED] > churn->topic.accepted[i] ||
            counts[SHARE_DROPPED_RETENTION] > churn->topic.deleted[i] ||
            (counts[SHARE_DROPPED_ATTEMPTS] > 0 && !churn->may_drop) ||
            counts[SHARE_DEAD_LETTER] + counts[SHARE_DROPPED_COMPACTION] + counts[SHARE_SKIPPED] >
                0) {
            sim_world_fail(client_world(churn->actor.client),
                           "unaccounted: " NAME "-%u lacks %ld jobs, or counts some wrongly", i,
                           (long)missing);
        }
        have_ended = have_ended && progress.lag == 0 && progress.parked == 0;
    }
    return have_ended;
}

static void act(struct actor *actor, const struct cluster_topic *topic)
{
    const struct queue_churn *churn = churn_of(actor);
    if (actor_whim(actor, 1)) {
        delete_topic(actor);
    } else if (topic->partition_count < PARTITIONS_MAX && actor_whim(actor, 4)) {
        grow(actor, topic->partition_count + 1);
    } else if (actor_draw(actor, 12) == 0) {
        configure(actor);
    } else if (actor_draw(actor, actor->pipeline->is_quiet ? 6 : 20) == 0) {
        queue_redrive(actor, NAME, NAME, churn->partition,
                      actor_whim(actor, 50) ? HELD_MAX : INT32_MAX, redriven);
    } else if (actor_whim(actor, 4)) {
        delete_records(actor);
    } else if (actor_whim(actor, 35)) {
        produce(actor);
    } else if (churn->topic.is_assigned[churn->partition] && !actor_whim(actor, 10)) {
        fetch(actor, false, fetched);
    } else {
        beat(actor);
    }
}

static void step(struct actor *actor)
{
    struct queue_churn *churn = churn_of(actor);
    const struct cluster_topic *topic = find_topic(churn);
    struct replica_group_view view;
    if (topic == NULL) {
        create(actor);
        return;
    }
    if (check(churn, topic) && actor->pipeline->is_quiet) {
        actor_retry(actor);
        return;
    }
    churn->partition = (int32_t)actor_draw(actor, topic->partition_count);
    churn->leader = rest_find_leader(actor->pipeline->sim,
                                     topic->partitions[churn->partition].raft_group_id, &view);
    if (churn->has_begun && churn->leader != 0) {
        act(actor, topic);
    } else {
        beat(actor);
    }
}

struct queue_churn *queue_churn_new(struct pipeline *pipeline)
{
    struct queue_churn *churn = memory_allocate_zeroed(sizeof *churn);
    actor_start(&churn->actor, pipeline, NAME, 0, step);
    topic_speak(&churn->actor);
    client_speak(churn->actor.client, CLIENT_DELETE_TOPICS, DELETE_TOPICS_VERSION_MAX);
    client_speak(churn->actor.client, CLIENT_SHARE_FETCH, SHARE_FETCH_VERSION_MAX);
    return churn;
}

void queue_churn_free(struct queue_churn *churn)
{
    actor_stop(&churn->actor);
    memory_free(churn);
}

const char *queue_churn_finish(struct queue_churn *churn)
{
    const struct cluster_topic *topic = find_topic(churn);
    return topic != NULL && check(churn, topic) ? NULL
                                                : "the member does not empty the queue " NAME;
}
