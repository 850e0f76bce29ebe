/* SPDX-License-Identifier: Apache-2.0
 *
 * place.c -- keeps the place of a redrive in the consumer group QUEUE.redrive.
 *
 * The committed offset is the first letter that may not have gone back.  The commit's metadata is
 *
 *     redrive1 OFFSET RECENT_OFFSET END_OFFSET PRODUCER_ID EPOCH SEARCH_OFFSET PARTITION TOPIC_ID
 *
 * with the fields of struct run_place.  Any other metadata, as after a reset, means a bare offset.
 */
#include "redrive/run.h"
#include "wire/join_group.h"
#include "wire/leave_group.h"
#include "wire/offset_commit.h"
#include "wire/offset_fetch.h"
#include "wire/sync_group.h"

#include <stdio.h>
#include <stdlib.h>

#define JOIN_GROUP_VERSION 6
#define SYNC_GROUP_VERSION 4
#define LEAVE_GROUP_VERSION 4
#define OFFSET_COMMIT_VERSION 8
#define OFFSET_FETCH_VERSION 7
#define INSTANCE "redrive"
#define FORMAT "redrive1"
#define COMMIT_INTERVAL_MS 2000
/* Bounds both the group's initial delay and the time for SyncGroup, so each try doubles it. */
#define REBALANCE_MS_MIN 100
#define REBALANCE_MS_MAX 6400

static struct redrive_route coordinator_of(const struct run *run)
{
    return (struct redrive_route){.group = run->group};
}

static bool has_lost_membership(const struct run *run)
{
    return run->error == WIRE_ERROR_UNKNOWN_MEMBER_ID ||
           run->error == WIRE_ERROR_ILLEGAL_GENERATION ||
           run->error == WIRE_ERROR_REBALANCE_IN_PROGRESS;
}

static bool check_member(struct run *run)
{
    if (run->error == WIRE_ERROR_FENCED_INSTANCE_ID || has_lost_membership(run)) {
        return run_fail(run, WIRE_ERROR_UNKNOWN_MEMBER_ID,
                        "%s: another redrive has taken over, or this one has stalled", run->group);
    }
    if (run->error == WIRE_ERROR_INCONSISTENT_GROUP_PROTOCOL) {
        return run_fail(run, WIRE_ERROR_UNKNOWN_MEMBER_ID,
                        "%s: the group is not empty: stop its members first", run->group);
    }
    return run_check(run, run->group);
}

/* ---- The member ---- */

static void try_join(struct run *run, int32_t session_ms, int32_t rebalance_ms)
{
    static const uint8_t no_topics[10] = {0}; /* a subscription of version 0 */
    struct join_group_request_join_group_request_protocol protocol = {
        wire_string_from(INSTANCE), {no_topics, sizeof no_topics}};
    const struct join_group_request join = {.group_id = wire_string_from(run->group),
                                            .session_timeout_ms = session_ms,
                                            .rebalance_timeout_ms = rebalance_ms,
                                            .member_id = wire_string_from(""),
                                            .group_instance_id = wire_string_from(INSTANCE),
                                            .protocol_type = wire_string_from("consumer"),
                                            .protocols = &protocol,
                                            .protocols_count = 1};
    struct join_group_response joined;
    if (!RUN_CALL(run, coordinator_of(run), join_group, JOIN_GROUP, &join, &joined)) {
        return;
    }
    run->error = joined.error_code;
    if (run->error != WIRE_ERROR_NONE) {
        return;
    }
    run->member_id = run_copy_text(run, joined.member_id);
    run->generation = joined.generation_id;
    const struct sync_group_request sync = {.group_id = join.group_id,
                                            .generation_id = run->generation,
                                            .member_id = wire_string_from(run->member_id),
                                            .group_instance_id = join.group_instance_id};
    struct sync_group_response synced;
    if (RUN_CALL(run, coordinator_of(run), sync_group, SYNC_GROUP, &sync, &synced)) {
        run->error = synced.error_code;
    }
}

bool run_join(struct run *run)
{
    static const int32_t sessions_ms[] = {45000, 10000, 300000}; /* brokers have their bounds */
    int32_t rebalance_ms = REBALANCE_MS_MIN;
    int64_t deadline_ms = 0;
    for (size_t i = 0; i < sizeof sessions_ms / sizeof sessions_ms[0]; i++) {
        do {
            try_join(run, sessions_ms[i], rebalance_ms);
            rebalance_ms = (int32_t)min_i64(2 * rebalance_ms, REBALANCE_MS_MAX);
        } while (has_lost_membership(run) ? run->host->pause(run->host->context, &deadline_ms)
                                          : run_retries(run, &deadline_ms));
        if (run->error != WIRE_ERROR_INVALID_SESSION_TIMEOUT) {
            break;
        }
    }
    run->commit_ms = run->host->wall_ms();
    return check_member(run);
}

/* After a failure the session ends by itself. */
void run_leave(struct run *run)
{
    struct leave_group_request_member_identity member = {
        .member_id = wire_string_from(run->member_id),
        .group_instance_id = wire_string_from(INSTANCE)};
    const struct leave_group_request request = {
        .group_id = wire_string_from(run->group), .members = &member, .members_count = 1};
    struct leave_group_response response;
    if (run->member_id != NULL) {
        (void)RUN_CALL(run, coordinator_of(run), leave_group, LEAVE_GROUP, &request, &response);
    }
}

/* ---- The place ---- */

static struct wire_string take_word(struct wire_string *text)
{
    struct wire_string word = {text->data, 0};
    while (word.length < text->length && word.data[word.length] != ' ') {
        word.length++;
    }
    int32_t taken = (int32_t)min_i64(word.length + 1, text->length);
    *text = (struct wire_string){text->data + taken, text->length - taken};
    return word;
}

static struct run_place parse_place(int64_t offset, struct wire_string text)
{
    struct run_place place = {0};
    struct run_intent *intent = &place.intent;
    int64_t *fields[] = {&place.offset,        &place.recent_offset, &intent->end_offset,
                         &intent->producer_id, &intent->epoch,       &intent->search_offset,
                         &intent->partition};
    bool is_valid = text.length > 0 && wire_string_equal(take_word(&text), FORMAT);
    for (size_t i = 0; is_valid && i < sizeof fields / sizeof fields[0]; i++) {
        *fields[i] = run_parse_number(take_word(&text), INT64_MAX);
        is_valid = *fields[i] >= 0;
    }
    is_valid = is_valid && uuid_parse(&intent->topic_id, text.data, (size_t)text.length) &&
               place.offset == offset && place.recent_offset <= offset &&
               intent->epoch <= INT16_MAX &&
               (intent->end_offset == 0 || intent->end_offset > offset);
    return is_valid ? place : (struct run_place){.offset = offset, .recent_offset = offset};
}

bool run_load_place(struct run *run)
{
    struct run_partition *letters = run->letters;
    struct offset_fetch_request_offset_fetch_request_topic topic = {
        wire_string_from(letters->topic), &letters->index, 1};
    const struct offset_fetch_request request = {
        .group_id = wire_string_from(run->group), .topics = &topic, .topics_count = 1};
    struct offset_fetch_response response;
    int64_t deadline_ms = 0;
    do {
        if (!RUN_CALL(run, coordinator_of(run), offset_fetch, OFFSET_FETCH, &request, &response)) {
            continue;
        }
        if (response.error_code != WIRE_ERROR_NONE) {
            run->error = response.error_code;
        } else if (response.topics_count == 1 && response.topics->partitions_count == 1) {
            run->error = response.topics->partitions->error_code;
            run->place = parse_place(response.topics->partitions->committed_offset,
                                     response.topics->partitions->metadata);
        }
    } while (run_retries(run, &deadline_ms));
    /* Another run may have seen a later end. */
    int64_t reach = max_i64(run->place.offset, run->place.intent.end_offset);
    if (!run_check(run, run->group) ||
        (reach > letters->end_offset && !run_list_range(run, letters))) {
        return false;
    }
    /* An offset beyond the end belongs to an earlier topic of this name. */
    if (run->place.offset < 0 || run->place.offset > letters->end_offset) {
        run->place = (struct run_place){.offset = letters->start_offset,
                                        .recent_offset = letters->start_offset};
    }
    run->place.intent.end_offset = min_i64(run->place.intent.end_offset, letters->end_offset);
    return true;
}

bool run_commit(struct run *run)
{
    const struct run_place *place = &run->place;
    const struct run_intent *intent = &place->intent;
    char id[UUID_TEXT_LENGTH + 1];
    char text[256];
    run->commit_ms = run->host->wall_ms();
    if (run->order->is_dry_run) {
        return true;
    }
    snprintf(text, sizeof text, FORMAT " %lld %lld %lld %lld %lld %lld %lld %s",
             (long long)place->offset, (long long)min_i64(place->recent_offset, place->offset),
             (long long)intent->end_offset, (long long)intent->producer_id,
             (long long)intent->epoch, (long long)intent->search_offset,
             (long long)intent->partition, uuid_format(&intent->topic_id, id));
    struct offset_commit_request_offset_commit_request_partition row = {
        .partition_index = run->letters->index,
        .committed_offset = place->offset,
        .committed_leader_epoch = -1,
        .committed_metadata = wire_string_from(text)};
    struct offset_commit_request_offset_commit_request_topic topic = {
        .name = wire_string_from(run->letters->topic), .partitions = &row, .partitions_count = 1};
    const struct offset_commit_request request = {.group_id = wire_string_from(run->group),
                                                  .generation_id_or_member_epoch = run->generation,
                                                  .member_id = wire_string_from(run->member_id),
                                                  .group_instance_id = wire_string_from(INSTANCE),
                                                  .topics = &topic,
                                                  .topics_count = 1};
    struct offset_commit_response response;
    int64_t deadline_ms = 0;
    do {
        if (RUN_CALL(run, coordinator_of(run), offset_commit, OFFSET_COMMIT, &request, &response) &&
            response.topics_count == 1 && response.topics->partitions_count == 1) {
            run->error = response.topics->partitions->error_code;
        }
    } while (run_retries(run, &deadline_ms));
    return check_member(run);
}

bool run_is_commit_due(const struct run *run)
{
    return llabs(run->host->wall_ms() - run->commit_ms) >= COMMIT_INTERVAL_MS;
}
