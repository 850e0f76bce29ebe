/* SPDX-License-Identifier: Apache-2.0
 *
 * api_fetch.c -- Fetch: sends record batches to consumers, as references to the file or memory
 * that holds them.
 *
 * The request names the partitions to read.  In a fetch session, it names only what has changed
 * since the previous fetch.  Each shard reads its partitions, and waits until the
 * response is worth sending (partition_read.c).  When one shard is ready, the others return
 * what they have.
 *
 * With several shards, each waits for its part of min_bytes but may return max_bytes.
 * fetch_result.c drops partitions beyond max_bytes from the response.
 *
 * Not here: sessions (fetch_session.c), the response (fetch_result.c).
 *
 * Locality: the shard of the request.
 */
#include "base/assert.h"
#include "base/time_units.h"
#include "broker/access/access.h"
#include "broker/api/api.h"
#include "broker/api/records/fetch_result.h"
#include "broker/api/records/fetch_session.h"
#include "broker/connection/client.h"
#include "broker/partition/partition_scatter.h"
#include "broker/quota/quota.h"
#include "broker/route/topic_place.h"
#include "broker/state/broker_shard.h"
#include "cluster/acl.h"
#include "wire/fetch.h"

#define BYTES_MAX (55 * 1024 * 1024)
/* A client that asks for a longer wait gets an empty response and asks again. */
#define WAIT_MS_MAX 30000
#define READ_COMMITTED 1
/* Session epochs of a full fetch: one that begins a session, and one without a session. */
#define EPOCH_BEGIN 0
#define EPOCH_NONE (-1)

struct fetch_work {
    struct fetch_scatter fetch; /* of struct fetch_row */
    const struct fetch_request *body;
    struct fetch_result result;
    bool is_denied;       /* the client poses as a replica without the permission to do so */
    uint64_t acl_changes; /* the count at the time when the permissions were checked */
};

static struct broker_shard *shard_of(const struct fetch_work *work)
{
    return work->result.request->shard;
}

static void publish_sessions(struct broker_shard *shard)
{
    struct fetch_session_stats stats = fetch_session_table_stats(shard->fetch_sessions);
    counter_set(&shard->stats.fetch_sessions, stats.sessions);
    counter_set(&shard->stats.fetch_session_partitions, stats.partitions);
    counter_set(&shard->stats.fetch_sessions_evicted, stats.evicted);
    counter_set(&shard->stats.fetch_sessions_refused, stats.refused);
}

/* ---- The response ---- */

/* Withholds the partitions whose permission was revoked while the fetch waited. */
static void check_permissions_again(struct fetch_work *work)
{
    for (uint32_t i = 0; i < work->result.row_count; i++) {
        struct fetch_item *item = &work->result.rows[i].item;
        const struct cluster_topic *topic = NULL;
        uint32_t number = 0;
        if (item->head.raft_group_id == 0) {
            continue;
        }
        enum wire_error error =
            cluster_group_find(shard_of(work)->metadata, item->head.raft_group_id, &topic, &number)
                ? access_check(work->result.request, ACCESS_TOPIC, topic_place_name(topic))
                : WIRE_ERROR_UNKNOWN_TOPIC_OR_PARTITION;
        if (error != WIRE_ERROR_NONE) {
            fetch_result_withhold(item, error);
        }
    }
}

static void gathered(struct scatter *scatter)
{
    struct fetch_work *work = container_of(scatter, struct fetch_work, fetch.scatter);
    struct broker_shard *shard = shard_of(work);
    if (work->acl_changes != cluster_acl_changes(shard->metadata)) {
        check_permissions_again(work);
    }
    fetch_result_respond(&work->result); /* frees the request, and work with it */
    publish_sessions(shard);
}

/* ---- What is to be read ---- */

static uint64_t count_partitions(const struct fetch_request *body)
{
    uint64_t count = 0;
    for (int32_t i = 0; i < body->topics_count; i++) {
        count += (uint64_t)body->topics[i].partitions_count;
    }
    return count;
}

static struct fetch_session_request
request_of(const struct fetch_request_fetch_partition *requested)
{
    return (struct fetch_session_request){
        .offset = requested->fetch_offset,
        .bytes_max = requested->partition_max_bytes,
        .current_leader_epoch = requested->current_leader_epoch,
        .last_fetched_epoch = requested->last_fetched_epoch,
    };
}

static void fill_row(struct fetch_row *row, int32_t partition,
                     const struct fetch_session_request *requested)
{
    row->partition = partition;
    row->item.offset = requested->offset;
    row->item.bytes_max = requested->bytes_max;
    row->item.current_leader_epoch = requested->current_leader_epoch;
    row->item.last_fetched_epoch = requested->last_fetched_epoch;
    row->item.high_watermark = -1;
    row->item.last_stable_offset = -1;
    row->item.log_start_offset = -1;
}

static void fill_rows_from_request(struct fetch_work *work)
{
    struct fetch_row *row = work->result.rows;
    for (int32_t i = 0; i < work->body->topics_count; i++) {
        const struct fetch_request_fetch_topic *topic = &work->body->topics[i];
        for (int32_t j = 0; j < topic->partitions_count; j++, row++) {
            struct fetch_session_request wanted = request_of(&topic->partitions[j]);
            fill_row(row, topic->partitions[j].partition, &wanted);
            row->topic = topic->topic;
            row->topic_id = topic->topic_id;
            row->topic_number = (uint32_t)i;
        }
    }
}

static void fill_rows_from_session(struct fetch_work *work, struct fetch_session *session)
{
    struct fetch_row *row = work->result.rows;
    list_for_each(&session->partitions, node)
    {
        struct fetch_session_partition *kept =
            container_of(node, struct fetch_session_partition, node);
        fill_row(row, kept->partition, &kept->requested);
        row->topic = kept->topic->name;
        row->topic_id = kept->topic->id;
        row->topic_number = kept->topic->number;
        row->kept = kept;
        row++;
    }
    ensure(row == work->result.rows + work->result.row_count);
}

/* Checks the permission for each row, also within a session, and finds the row's group.
 * Neighbouring rows of one topic share the look-up. */
static void place_rows(struct fetch_work *work)
{
    const struct request *request = work->result.request;
    bool has_ids = request->version >= 13;
    const struct cluster_topic *topic = NULL;
    enum wire_error error = WIRE_ERROR_TOPIC_AUTHORIZATION_FAILED;
    work->acl_changes = cluster_acl_changes(request->shard->metadata);
    for (uint32_t i = 0; i < work->result.row_count; i++) {
        struct fetch_row *row = &work->result.rows[i];
        if (!work->is_denied && (i == 0 || row->topic_number != row[-1].topic_number)) {
            topic = has_ids ? topic_place_allowed_by_id(request, &row->topic_id, &error)
                            : topic_place_allowed(request, row->topic, &error);
        }
        /* Java's consumer ends at LEADER_NOT_AVAILABLE, which Kafka never gives to a fetch. */
        error =
            error == WIRE_ERROR_LEADER_NOT_AVAILABLE ? WIRE_ERROR_NOT_LEADER_OR_FOLLOWER : error;
        topic_place_item(&row->item.head, topic, error, row->partition);
    }
}

/* ---- Sessions ---- */

/* Applies the changes in the request to the session.  Returns false when the session has become too
 * large. */
static bool change_session(const struct fetch_request *body, struct fetch_session_table *table,
                           struct fetch_session *session)
{
    for (int32_t i = 0; i < body->topics_count; i++) {
        const struct fetch_request_fetch_topic *topic = &body->topics[i];
        for (int32_t j = 0; j < topic->partitions_count; j++) {
            struct fetch_session_request wanted = request_of(&topic->partitions[j]);
            if (fetch_session_put(table, session, &topic->topic_id, topic->topic,
                                  topic->partitions[j].partition, &wanted) == NULL) {
                return false;
            }
        }
    }
    for (int32_t i = 0; i < body->forgotten_topics_data_count; i++) {
        const struct fetch_request_forgotten_topic *topic = &body->forgotten_topics_data[i];
        for (int32_t j = 0; j < topic->partitions_count; j++) {
            fetch_session_forget(table, session, &topic->topic_id, topic->topic,
                                 topic->partitions[j]);
        }
    }
    return true;
}

/* Ends a session that has become too large; its client then begins again with a full fetch.  Also
 * ends a session without partitions, and serves this request as a full fetch. */
static enum wire_error enter_session(struct fetch_work *work, struct fetch_session **session)
{
    struct fetch_session_table *table = shard_of(work)->fetch_sessions;
    const struct fetch_request *body = work->body;
    enum wire_error error = fetch_session_advance(table, body->session_id, body->session_epoch,
                                                  work->result.request->version >= 13,
                                                  work->result.request->received_ns, session);
    if (error != WIRE_ERROR_NONE) {
        return error;
    }
    bool fits = change_session(body, table, *session);
    if (!fits || (*session)->partition_count == 0) {
        fetch_session_close(table, body->session_id);
        *session = NULL;
    }
    return fits ? WIRE_ERROR_NONE : WIRE_ERROR_FETCH_SESSION_ID_NOT_FOUND;
}

/* ---- The request ---- */

static bool has_errors(const struct fetch_work *work)
{
    for (uint32_t i = 0; i < work->result.row_count; i++) {
        if (work->result.rows[i].item.head.error != WIRE_ERROR_NONE) {
            return true;
        }
    }
    return false;
}

static uint64_t deadline_of(const struct fetch_work *work)
{
    int64_t wait_ms = work->body->max_wait_ms;
    wait_ms = wait_ms < 0 ? 0 : wait_ms > WAIT_MS_MAX ? WAIT_MS_MAX : wait_ms;
    if (work->body->min_bytes <= 0 || has_errors(work)) {
        wait_ms = 0; /* errors do not wait */
    }
    return work->result.request->received_ns + (uint64_t)wait_ms * NS_PER_MS;
}

/* Makes the rows, from the session or from the request, and sends them to their shards. */
static void read_rows(struct fetch_work *work, struct fetch_session *session)
{
    struct request *request = work->result.request;
    struct fetch_scatter *fetch = &work->fetch;
    uint64_t count = session != NULL ? session->partition_count : count_partitions(work->body);
    struct fetch_row *rows = scatter_init(&fetch->scatter, request, count, sizeof *rows);
    if (rows == NULL) {
        return;
    }
    work->result.rows = rows;
    work->result.row_count = (uint32_t)count;
    if (session != NULL) {
        fill_rows_from_session(work, session);
    } else {
        fill_rows_from_request(work);
    }
    place_rows(work);
    fetch->scatter.deadline_ns = deadline_of(work);
    fetch->bytes_min = work->body->min_bytes > 0 ? (uint64_t)work->body->min_bytes : 0;
    fetch->bytes_max = work->result.bytes_max;
    fetch->is_read_committed = work->result.is_read_committed;
    fetch->may_read_follower = request->version >= 11;
    fetch->rack = work->body->rack_id;
    scatter_send(&fetch->scatter, &fetch_scatter_type, gathered);
}

static void fetch_refuse(struct request *request, enum wire_error error)
{
    if (request->version >= 7) {
        fetch_result_refuse(request, error);
        return;
    }
    counter_add(&request->shard->stats.fetch_errors, 1);
    request_drop(request, "a client fetches as a replica, which only brokers may do");
}

/* Finds the kind of the fetch and its session.  An error refuses the whole request. */
static enum wire_error find_kind(struct fetch_work *work, struct fetch_session **session)
{
    const struct fetch_request *body = work->body;
    struct fetch_result *result = &work->result;
    int32_t replica_id =
        result->request->version >= 15 ? body->replica_state.replica_id : body->replica_id;
    if (replica_id >= 0) { /* Flotilla's replicas do not fetch, and no client may act as one */
        work->is_denied = access_check_cluster(result->request) != WIRE_ERROR_NONE;
        return work->is_denied ? WIRE_ERROR_NONE : WIRE_ERROR_INVALID_REQUEST;
    }
    bool is_foreign = fetch_session_is_foreign(shard_of(work)->fetch_sessions, body->session_id,
                                               result->request->client->principal);
    if (body->session_epoch == EPOCH_BEGIN || body->session_epoch == EPOCH_NONE) {
        if (!is_foreign) {
            fetch_session_close(shard_of(work)->fetch_sessions, body->session_id);
        }
        result->kind = body->session_epoch == EPOCH_BEGIN && result->request->version >= 7
                           ? FETCH_BEGINS_SESSION
                           : FETCH_FULL;
        return WIRE_ERROR_NONE;
    }
    enum wire_error error =
        is_foreign ? WIRE_ERROR_FETCH_SESSION_ID_NOT_FOUND : enter_session(work, session);
    if (*session != NULL) {
        result->kind = FETCH_WITHIN_SESSION;
        result->session_id = body->session_id;
        result->session_epoch = body->session_epoch;
    }
    return error;
}

void api_fetch(struct request *request, struct fetch_request *body)
{
    struct fetch_work *work = request_allocate(request, 1, sizeof *work);
    if (work == NULL) {
        return;
    }
    counter_add(&request->shard->stats.fetch_requests, 1);
    int32_t bytes_max = body->max_bytes < BYTES_MAX ? body->max_bytes : BYTES_MAX;
    work->body = body;
    work->result.request = request;
    work->result.bytes_max =
        quota_fetch_bytes_max(&request->quota, bytes_max > 0 ? (uint64_t)bytes_max : 0);
    work->result.is_read_committed = body->isolation_level == READ_COMMITTED;
    struct fetch_session *session = NULL;
    enum wire_error error = find_kind(work, &session);
    publish_sessions(request->shard);
    if (error != WIRE_ERROR_NONE) {
        fetch_refuse(request, error);
        return;
    }
    read_rows(work, session);
}
