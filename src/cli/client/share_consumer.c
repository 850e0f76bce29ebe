/* SPDX-License-Identifier: Apache-2.0
 *
 * share_consumer.c -- see share_consumer.h.
 */
#include "cli/client/share_consumer.h"

#include "base/array.h"
#include "base/list.h"
#include "cli/client/coordinators.h"
#include "cli/client/queues.h"
#include "cli/client/records.h"
#include "cli/tool/document.h"
#include "cli/tool/output.h"
#include "cli/tool/output_pipe.h"
#include "cli/tool/progress.h"
#include "cli/tool/units.h"
#include "wire/share_acknowledge.h"
#include "wire/share_fetch.h"
#include "wire/share_group_heartbeat.h"

#include <openssl/rand.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#define EPOCH_LEAVE (-1)
#define SESSION_CLOSE (-1)
#define TYPE_RENEW 4       /* beside those of enum share_outcome */
#define MODE_EXACT_COUNT 1 /* KIP-1206 */
#define VISIT_WAIT_MS 100
#define VISIT_RECORDS_MAX 500
#define VISIT_BYTES_MAX (8 << 20)
#define RANGE_OFFSETS_MAX (1 << 24)
/* The reader of a pipe gets more records at once only while it takes less for those of a visit. */
#define QUICK_VISIT_MS 100
#define RENEWALS_A_LOCK 3
#define BEAT_RETRY_MS 1000

typedef struct share_acknowledge_request_acknowledge_topic acknowledged_topic;
typedef struct share_acknowledge_request_acknowledge_partition acknowledged_partition;
typedef struct share_acknowledge_request_acknowledgement_batch acknowledged_range;

struct assigned {
    int32_t topic; /* in the member's topics */
    int32_t partition;
};

struct member {
    struct admin_client *admin;
    struct share_reading *reading;
    struct wire_string group;
    char id[33];
    int32_t epoch;
    int32_t coordinator;
    int64_t next_beat_ms;
    struct wire_string *topics;
    struct uuid *topic_ids;
    int32_t topic_count;
    struct assigned *assigned; /* the partitions of a topic stand together */
    size_t assigned_count;
    size_t assigned_capacity;
    struct arena arena; /* of one visit */
    int32_t visit_records_max;
    bool holds;          /* its records until the end */
    struct map sessions; /* while it holds: leader's id -> next epoch */
    struct map held;     /* a set of topic, partition and offset */
    bool has_lost_locks;
    /* The outcome of one round of visits: */
    bool has_records;
    bool has_pending; /* a leader has records that it could not deliver yet */
    int16_t error;    /* a retriable one */
};

/* The records that a visit has acquired in one partition. */
struct acquired {
    struct list_node node;
    const char *topic;
    const acknowledged_partition *partition; /* in the closing request */
    struct wire_bytes batches;               /* in the frame of the response */
};

struct visit {
    struct member *member;
    struct admin_broker *leader;
    int32_t *epoch; /* the next one of the session */
    struct list acquired;
    struct share_acknowledge_request closing;
    struct share_acknowledge_request renewal;
    int64_t renewal_ms; /* when the next one is due */
    int64_t renewal_period_ms;
};

/* ---- The group ---- */

static int32_t find_topic(const struct member *member, const struct uuid *id)
{
    for (int32_t i = 0; i < member->topic_count; i++) {
        if (uuid_equal(&member->topic_ids[i], id)) {
            return i;
        }
    }
    return -1;
}

static void take_assignment(struct member *member,
                            const struct share_group_heartbeat_response_assignment *assignment)
{
    member->assigned_count = 0;
    for (int32_t i = 0; i < assignment->topic_partitions_count; i++) {
        const struct share_group_heartbeat_response_topic_partitions *row =
            &assignment->topic_partitions[i];
        int32_t topic = find_topic(member, &row->topic_id);
        for (int32_t j = 0; topic >= 0 && j < row->partitions_count; j++) {
            array_reserve(member->assigned, member->assigned_capacity, member->assigned_count + 1);
            member->assigned[member->assigned_count++] =
                (struct assigned){topic, row->partitions[j]};
        }
    }
}

/* Every heartbeat names the topics, so every response has the assignment. */
static int16_t request_beat(struct admin_client *admin, struct admin_broker *coordinator,
                            void *context)
{
    struct member *member = context;
    const struct share_group_heartbeat_request request = {.group_id = member->group,
                                                          .member_id = wire_string_from(member->id),
                                                          .member_epoch = member->epoch,
                                                          .rack_id = wire_string_from(NULL),
                                                          .subscribed_topic_names = member->topics,
                                                          .subscribed_topic_names_count =
                                                              member->topic_count};
    struct share_group_heartbeat_response response;
    if (!ADMIN_CALL(admin, coordinator, share_group_heartbeat, &request, &response)) {
        return WIRE_ERROR_NETWORK_EXCEPTION;
    }
    int16_t error = response.error_code;
    if (member->epoch != 0 &&
        (error == WIRE_ERROR_UNKNOWN_MEMBER_ID || error == WIRE_ERROR_FENCED_MEMBER_EPOCH ||
         error == WIRE_ERROR_GROUP_ID_NOT_FOUND)) {
        member->epoch = 0;
        member->assigned_count = 0;
        return WIRE_ERROR_NONE;
    }
    if (error == WIRE_ERROR_NONE) {
        member->epoch = response.member_epoch;
        member->next_beat_ms = units_monotonic_ms() + response.heartbeat_interval_ms;
    } else if (!wire_error_is_retriable((enum wire_error)error) &&
               response.error_message.length > 0) {
        (void)admin_check_error(member->group.data, error, response.error_message);
    }
    if (response.assignment_present) {
        take_assignment(member, &response.assignment);
    }
    return error;
}

static bool beat(struct member *member)
{
    return coordinators_call(member->admin, COORDINATORS_OF_GROUPS, member->group,
                             &member->coordinator, request_beat, member);
}

static void subscribe(struct member *member)
{
    struct admin_client *admin = member->admin;
    const struct topic_list *topics = &member->reading->topics;
    require(admin->loads_topic_ids);
    member->topic_count = topics->count;
    member->topics = admin_allocate(admin, (size_t)topics->count, sizeof *member->topics);
    member->topic_ids = admin_allocate(admin, (size_t)topics->count, sizeof *member->topic_ids);
    for (int32_t i = 0; i < topics->count; i++) {
        member->topics[i] = wire_string_from(topics->items[i]->name);
        member->topic_ids[i] = topics->items[i]->id;
    }
}

/* ---- A visit at one leader ---- */

/* Returns false after a message for an error that does not pass. */
static bool check(struct member *member, const char *subject, int16_t error,
                  struct wire_string message)
{
    if (error == WIRE_ERROR_NONE) {
        return true;
    }
    if (wire_error_is_retriable((enum wire_error)error)) {
        member->error = error;
        return true;
    }
    return admin_check_error(subject, error, message) == TOOL_DONE;
}

/* Returns false for a record that a holding member gets again. */
static bool note_held(struct member *member, const struct message *message)
{
    const int64_t key[] = {(int64_t)(intptr_t)message->topic, message->partition, message->offset};
    void *kept = memcpy(admin_allocate(member->admin, 1, sizeof key), key, sizeof key);
    bool is_new = map_put_bytes(&member->held, kept, sizeof key, kept) == NULL;
    member->has_lost_locks |= !is_new;
    return is_new;
}

/* Returns false after a warning.  The command goes on, because the records come again. */
static bool acknowledge(struct member *member, struct admin_broker *leader,
                        const struct share_acknowledge_request *request)
{
    struct share_acknowledge_response response = {0};
    bool has_response = ADMIN_CALL(member->admin, leader, share_acknowledge, request, &response);
    int16_t error = (int16_t)(has_response ? response.error_code : WIRE_ERROR_NETWORK_EXCEPTION);
    for (int32_t i = 0; has_response && i < response.responses_count; i++) {
        for (int32_t j = 0; error == WIRE_ERROR_NONE && j < response.responses[i].partitions_count;
             j++) {
            error = response.responses[i].partitions[j].error_code;
        }
    }
    if (error != WIRE_ERROR_NONE) {
        tool_fail("%s: %s has failed, so messages may come again: %s", member->group.data,
                  request->is_renew_ack ? "the renewal of a lock" : "an acknowledgement",
                  admin_error_text(error));
    }
    return error == WIRE_ERROR_NONE;
}

/* Keeps the membership and the locks of a visit, while the reader of the pipe is busy. */
static void keep_alive(void *context)
{
    struct visit *visit = context;
    struct member *member = visit->member;
    if (units_monotonic_ms() >= member->next_beat_ms) {
        /* Unlike beat(), this never reloads the metadata, which would end the session. */
        member->next_beat_ms = units_monotonic_ms() + BEAT_RETRY_MS;
        (void)request_beat(member->admin, admin_find_broker(member->admin, member->coordinator),
                           member);
    }
    if (units_monotonic_ms() >= visit->renewal_ms) {
        visit->renewal.share_session_epoch = (*visit->epoch)++;
        visit->renewal_ms = acknowledge(member, visit->leader, &visit->renewal)
                                ? units_monotonic_ms() + visit->renewal_period_ms
                                : INT64_MAX;
    }
}

/* Returns false after a message.  *is_taken: the reader has the record. */
static bool hand_over(struct visit *visit, const struct message *message, bool *is_taken)
{
    struct share_reading *reading = visit->member->reading;
    bool is_printed = reading->print(reading->context, message);
    *is_taken = !reading->is_piped || output_pipe_await_reader(keep_alive, visit);
    reading->count_left = *is_taken ? reading->count_left - (reading->count_left > 0) : 0;
    return is_printed || !*is_taken;
}

/* Gives the acquired records to the reader, and notes the outcome of each offset. */
static bool take_records(struct visit *visit, const struct acquired *acquired)
{
    struct member *member = visit->member;
    const acknowledged_partition *partition = acquired->partition;
    struct records records;
    records_open(&records, acquired->topic, partition->partition_index, acquired->batches);
    const acknowledged_range *range = partition->acknowledgement_batches;
    const acknowledged_range *end = range + partition->acknowledgement_batches_count;
    bool is_good = true;
    while (is_good && range < end && records_next(&records)) {
        int64_t offset = records.message.offset;
        while (range < end && range->last_offset < offset) {
            range++;
        }
        if (range < end && offset >= range->first_offset) {
            bool is_wanted = member->reading->count_left != 0 &&
                             (!member->holds || note_held(member, &records.message));
            bool is_taken = false;
            is_good = !is_wanted || hand_over(visit, &records.message, &is_taken);
            range->acknowledge_types[offset - range->first_offset] =
                (int8_t)(is_taken ? member->reading->outcome : SHARE_RELEASE);
        }
    }
    if (records.error != NULL) {
        is_good =
            tool_refuse("%s-%d: %s", acquired->topic, partition->partition_index, records.error);
    }
    records_close(&records);
    return is_good;
}

/* Names the acquired offsets of a partition in a request.  Unless the request renews them, each is
 * a gap until take_records() finds its record. */
static acknowledged_partition *add_ranges(struct arena *arena, acknowledged_topic *topic,
                                          const struct share_fetch_response_partition_data *data,
                                          bool renews)
{
    acknowledged_range *ranges =
        arena_allocate_array(arena, (size_t)data->acquired_records_count, sizeof *ranges);
    for (int32_t i = 0; i < data->acquired_records_count; i++) {
        int64_t first = data->acquired_records[i].first_offset;
        int64_t last = data->acquired_records[i].last_offset;
        int32_t count = renews ? 1 : (int32_t)(last - first + 1);
        ranges[i] =
            (acknowledged_range){first, last, arena_allocate_array(arena, (size_t)count, 1), count};
        ranges[i].acknowledge_types[0] = renews ? TYPE_RENEW : SHARE_GAP;
    }
    acknowledged_partition *partition = &topic->partitions[topic->partitions_count++];
    *partition =
        (acknowledged_partition){data->partition_index, ranges, data->acquired_records_count};
    return partition;
}

static bool note_partition(struct visit *visit, const char *topic,
                           const struct share_fetch_response_partition_data *data)
{
    struct member *member = visit->member;
    if (data->error_code != WIRE_ERROR_NONE || data->acquired_records_count <= 0) {
        return check(member, topic, data->error_code, data->error_message);
    }
    for (int32_t i = 0; i < data->acquired_records_count; i++) {
        int64_t first = data->acquired_records[i].first_offset;
        int64_t last = data->acquired_records[i].last_offset;
        if (!admin_expect(member->admin,
                          first >= 0 && last >= first && last - first < RANGE_OFFSETS_MAX)) {
            return admin_report(member->admin) == TOOL_DONE;
        }
    }
    int32_t place = visit->closing.topics_count;
    (void)add_ranges(&member->arena, &visit->renewal.topics[place], data, true);
    struct acquired *acquired = arena_allocate(&member->arena, sizeof *acquired);
    *acquired = (struct acquired){
        .topic = topic,
        .partition = add_ranges(&member->arena, &visit->closing.topics[place], data, false),
        .batches = {data->records.data, data->records.length}};
    list_append(&visit->acquired, &acquired->node);
    return true;
}

/* Copies all that the visit needs but the batches, because a renewal replaces the response. */
static bool note_response(struct visit *visit, const struct share_fetch_response *response)
{
    struct member *member = visit->member;
    struct arena *arena = &member->arena;
    size_t count = (size_t)response->responses_count;
    visit->closing.topics = arena_allocate_array(arena, count, sizeof(acknowledged_topic));
    visit->renewal.topics = arena_allocate_array(arena, count, sizeof(acknowledged_topic));
    for (int32_t i = 0; i < response->responses_count; i++) {
        const struct share_fetch_response_share_fetchable_topic_response *row =
            &response->responses[i];
        int32_t topic = find_topic(member, &row->topic_id);
        int32_t place = visit->closing.topics_count;
        count = (size_t)row->partitions_count;
        visit->closing.topics[place] = (acknowledged_topic){
            row->topic_id, arena_allocate_array(arena, count, sizeof(acknowledged_partition)), 0};
        visit->renewal.topics[place] = (acknowledged_topic){
            row->topic_id, arena_allocate_array(arena, count, sizeof(acknowledged_partition)), 0};
        for (int32_t j = 0; topic >= 0 && j < row->partitions_count; j++) {
            if (!note_partition(visit, member->topics[topic].data, &row->partitions[j])) {
                return false;
            }
        }
        visit->closing.topics_count += visit->closing.topics[place].partitions_count > 0;
    }
    visit->renewal.topics_count = visit->closing.topics_count;
    visit->renewal_period_ms = response->acquisition_lock_timeout_ms / RENEWALS_A_LOCK;
    visit->renewal_ms = units_monotonic_ms() + visit->renewal_period_ms;
    return check(member, member->group.data, response->error_code, response->error_message);
}

static bool take_all(struct visit *visit)
{
    struct buf *frame = buf_reference(visit->member->admin->response.frame);
    bool is_good = true;
    list_for_each(&visit->acquired, node)
    {
        is_good = is_good && take_records(visit, container_of(node, struct acquired, node));
    }
    buf_release(frame);
    return is_good && (visit->member->reading->is_piped || tool_output_is_good());
}

static int32_t leader_of(const struct member *member, const struct assigned *assigned)
{
    const struct admin_partition *partition =
        admin_find_partition(member->admin, member->topics[assigned->topic], assigned->partition);
    return partition != NULL ? partition->leader : -1;
}

static void list_partitions(struct member *member, int32_t leader,
                            struct share_fetch_request *request)
{
    struct share_fetch_request_fetch_partition *next =
        arena_allocate_array(&member->arena, member->assigned_count, sizeof *next);
    request->topics =
        arena_allocate_array(&member->arena, member->assigned_count, sizeof *request->topics);
    int32_t topic = -1;
    for (const struct assigned *at = member->assigned;
         at < member->assigned + member->assigned_count; at++) {
        if (leader_of(member, at) != leader) {
            continue;
        }
        if (at->topic != topic) {
            topic = at->topic;
            request->topics[request->topics_count++] =
                (struct share_fetch_request_fetch_topic){member->topic_ids[topic], next, 0};
        }
        request->topics[request->topics_count - 1].partitions_count++;
        (next++)->partition_index = at->partition;
    }
}

static int32_t *session_epoch(struct member *member, const struct admin_broker *leader)
{
    int32_t *epoch = map_get(&member->sessions, (uint64_t)leader->id);
    if (epoch == NULL) {
        epoch = admin_allocate(member->admin, 1, sizeof *epoch);
        map_put(&member->sessions, (uint64_t)leader->id, epoch);
    }
    return epoch;
}

/* After a failure the end of the connection releases the records. */
static bool visit_leader(struct member *member, struct admin_broker *leader)
{
    const struct share_reading *reading = member->reading;
    int32_t count = reading->count_left < 0
                        ? member->visit_records_max
                        : (int32_t)MIN(reading->count_left, member->visit_records_max);
    int32_t *epoch = session_epoch(member, leader);
    struct share_fetch_request request = {.group_id = member->group,
                                          .member_id = wire_string_from(member->id),
                                          .share_session_epoch = *epoch,
                                          .max_wait_ms = VISIT_WAIT_MS,
                                          .min_bytes = 1,
                                          .max_bytes = VISIT_BYTES_MAX,
                                          .max_records = count,
                                          .batch_size = count,
                                          .share_acquire_mode = MODE_EXACT_COUNT,
                                          .with_pending = true};
    struct visit visit = {.member = member,
                          .leader = leader,
                          .epoch = epoch,
                          .closing = {.group_id = request.group_id,
                                      .member_id = request.member_id,
                                      .share_session_epoch = SESSION_CLOSE},
                          .renewal = {.group_id = request.group_id,
                                      .member_id = request.member_id,
                                      .is_renew_ack = true}};
    struct share_fetch_response response;
    list_init(&visit.acquired);
    arena_reset(&member->arena);
    list_partitions(member, leader->id, &request);
    if (request.topics_count == 0) {
        return true;
    }
    if (!ADMIN_CALL(member->admin, leader, share_fetch, &request, &response)) {
        member->error = WIRE_ERROR_NETWORK_EXCEPTION;
        *epoch = 0;
        return true;
    }
    *epoch = response.error_code == WIRE_ERROR_NONE ? *epoch + 1 : 0;
    member->has_pending |= response.has_pending;
    int64_t started_ms = units_monotonic_ms();
    bool is_good = note_response(&visit, &response) && take_all(&visit);
    *epoch = member->holds ? *epoch : 0;
    if (!is_good || list_is_empty(&visit.acquired)) {
        return is_good;
    }
    /* A record that waits for a slow reader is kept from other workers, and loses an attempt if
     * that reader ends. */
    bool is_slow = reading->is_piped && units_monotonic_ms() - started_ms > QUICK_VISIT_MS;
    member->visit_records_max = is_slow ? 1 : MIN(2 * member->visit_records_max, VISIT_RECORDS_MAX);
    member->has_records = true;
    if (!member->holds) {
        (void)acknowledge(member, leader, &visit.closing);
    }
    return true;
}

/* ---- Rounds ---- */

static bool visit_all(struct member *member)
{
    struct admin_client *admin = member->admin;
    member->has_records = false;
    member->has_pending = false;
    member->error = WIRE_ERROR_NONE;
    for (size_t i = 0; i < member->assigned_count; i++) {
        if (admin_find_broker(admin, leader_of(member, &member->assigned[i])) == NULL) {
            member->error = WIRE_ERROR_LEADER_NOT_AVAILABLE;
        }
    }
    for (int32_t i = 0;
         i < admin->broker_count && member->reading->count_left != 0 && !progress_is_interrupted();
         i++) {
        if (!visit_leader(member, &admin->brokers[i])) {
            return false;
        }
    }
    return true;
}

static bool has_new_partition(const struct member *member)
{
    for (const struct assigned *at = member->assigned;
         at < member->assigned + member->assigned_count; at++) {
        if (admin_find_partition(member->admin, member->topics[at->topic], at->partition) == NULL) {
            return true;
        }
    }
    return false;
}

static const char *obstacle_of(const struct member *member)
{
    return member->error != WIRE_ERROR_NONE ? admin_error_text(member->error)
           : member->has_pending
               ? "a broker has not delivered its records in time; raise --timeout-ms"
               : "the group has assigned no partition";
}

/* Only a reader that is to end gives up when it gets nowhere. */
static bool read_rounds(struct member *member)
{
    struct admin_client *admin = member->admin;
    const struct share_reading *reading = member->reading;
    int64_t deadline_ms = units_monotonic_ms() + admin->options->timeout_ms;
    while (reading->count_left != 0 && !progress_is_interrupted()) {
        if ((units_monotonic_ms() >= member->next_beat_ms && !beat(member)) || !visit_all(member)) {
            return false;
        }
        if (member->has_lost_locks) {
            return tool_refuse("%s: locks have ended before the last message; flotilla queue peek "
                               "needs none",
                               member->group.data);
        }
        bool is_stuck = member->error != WIRE_ERROR_NONE || member->assigned_count == 0;
        /* Other workers wait for the held records. */
        bool has_held_enough =
            !reading->exits && member->held.count > 0 && units_monotonic_ms() >= deadline_ms;
        if (member->has_records) {
            deadline_ms = units_monotonic_ms() + admin->options->timeout_ms;
        } else if (has_held_enough || (reading->exits && !is_stuck && !member->has_pending)) {
            return true;
        } else if (reading->exits && units_monotonic_ms() >= deadline_ms) {
            return tool_refuse("%s: %s", member->group.data, obstacle_of(member));
        }
        if (has_new_partition(member)) {
            (void)admin_load_metadata(admin);
        }
        if (is_stuck && !admin_refresh(admin, INT64_MAX) && admin->is_refused) {
            return admin_report(admin) == TOOL_DONE;
        }
    }
    return true;
}

/* A full window, a back-off or the order of keys keeps records from a member that holds. */
static void warn_of_unseen(struct member *member)
{
    struct group queue = {.name = member->group, .coordinator = member->coordinator};
    if (queues_describe(member->admin, &queue) && member_number(queue.document, "waiting") > 0) {
        tool_fail("%s has %lld more messages, which flotilla queue peek shows", member->group.data,
                  member_number(queue.document, "waiting"));
    }
    json_decref(queue.document);
}

/* The end of a session releases its records. */
static void close_sessions(struct member *member)
{
    const struct share_acknowledge_request closing = {.group_id = member->group,
                                                      .member_id = wire_string_from(member->id),
                                                      .share_session_epoch = SESSION_CLOSE};
    for (int32_t i = 0; i < member->admin->broker_count; i++) {
        if (*session_epoch(member, &member->admin->brokers[i]) > 0) {
            (void)acknowledge(member, &member->admin->brokers[i], &closing);
        }
    }
}

bool share_consume(struct admin_client *admin, struct share_reading *reading)
{
    struct member member = {.admin = admin,
                            .reading = reading,
                            .group = wire_string_from(reading->group),
                            .coordinator = -1,
                            .visit_records_max = reading->is_piped ? 1 : VISIT_RECORDS_MAX,
                            .holds = (reading->exits || reading->count_left >= 0) &&
                                     reading->outcome == SHARE_RELEASE};
    unsigned long long random[2];
    if (RAND_bytes((unsigned char *)random, sizeof random) != 1) {
        return tool_refuse("OpenSSL has no random numbers");
    }
    snprintf(member.id, sizeof member.id, "%016llx%016llx", random[0], random[1]);
    message_arena_init(&member.arena);
    subscribe(&member);
    map_init(&member.sessions);
    map_init(&member.held);
    bool is_good = read_rounds(&member);
    if (is_good && member.holds && reading->count_left != 0) {
        warn_of_unseen(&member);
    }
    close_sessions(&member);
    map_free(&member.sessions);
    map_free(&member.held);
    if (member.epoch > 0) {
        member.epoch = EPOCH_LEAVE;
        (void)beat(&member);
    }
    arena_free(&member.arena);
    memory_free(member.assigned);
    return is_good;
}
